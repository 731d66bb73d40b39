//! gRPC headers that identify the protocol version, cluster, sender and recipient of each peer request, and the
//! interceptors that add and check them.

use confman_core::ids::ClusterId;
use confman_store::types::NodeId;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::{Request, Status};

/// Version of the peer protocol. Requests with any other version are rejected.
pub(crate) const PROTOCOL_VERSION: u32 = 1;

const PROTOCOL_HEADER: &str = "confman-protocol";
const CLUSTER_HEADER: &str = "confman-cluster";
const FROM_HEADER: &str = "confman-from";
const TO_HEADER: &str = "confman-to";

/// This node's identity, sent with every outgoing peer request and checked against every incoming one.
#[derive(Clone, Debug)]
pub struct LocalPeer {
    pub cluster_id: ClusterId,
    pub node_id: NodeId,
}

/// Client interceptor that adds the identity headers to each outgoing peer request.
#[derive(Clone, Debug)]
pub struct CallHeaders {
    cluster: MetadataValue<Ascii>,
    from: MetadataValue<Ascii>,
    to: MetadataValue<Ascii>,
}

impl CallHeaders {
    /// Creates headers for requests to node `to`. Pass 0 when the peer's ID is not yet known.
    ///
    /// # Panics
    /// Never: cluster IDs contain only letters, digits, `_` and `-`.
    pub fn new(local_peer: &LocalPeer, to: NodeId) -> Self {
        Self {
            cluster: MetadataValue::try_from(local_peer.cluster_id.as_str()).expect("cluster ids are ASCII"),
            from: MetadataValue::from(local_peer.node_id),
            to: MetadataValue::from(to),
        }
    }
}

impl tonic::service::Interceptor for CallHeaders {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let metadata = request.metadata_mut();
        metadata.insert(PROTOCOL_HEADER, MetadataValue::from(PROTOCOL_VERSION));
        metadata.insert(CLUSTER_HEADER, self.cluster.clone());
        metadata.insert(FROM_HEADER, self.from.clone());
        metadata.insert(TO_HEADER, self.to.clone());
        Ok(request)
    }
}

/// Server interceptor that rejects requests for another cluster, node or protocol version before decoding the body.
#[derive(Clone, Debug)]
pub(crate) struct CheckHeaders {
    local_peer: LocalPeer,
    /// Skips the recipient check. Set for the bootstrap service, whose callers do not know this node's ID yet.
    any_target: bool,
}

impl CheckHeaders {
    /// Accepts only requests addressed to this node's ID.
    pub(crate) fn exact(local_peer: LocalPeer) -> Self {
        Self {
            local_peer,
            any_target: false,
        }
    }

    /// Accepts any recipient ID, for the request that discovers this node's ID.
    pub(crate) fn any_target(local_peer: LocalPeer) -> Self {
        Self {
            local_peer,
            any_target: true,
        }
    }
}

impl tonic::service::Interceptor for CheckHeaders {
    fn call(&mut self, request: Request<()>) -> Result<Request<()>, Status> {
        let metadata = request.metadata();
        let protocol = required_header(metadata, PROTOCOL_HEADER)?;
        if protocol != PROTOCOL_VERSION.to_string() {
            return Err(mismatch_status(
                "protocol version",
                protocol,
                &PROTOCOL_VERSION.to_string(),
            ));
        }
        let cluster = required_header(metadata, CLUSTER_HEADER)?;
        if cluster != self.local_peer.cluster_id.as_str() {
            return Err(mismatch_status("cluster", cluster, self.local_peer.cluster_id.as_str()));
        }
        let to = required_header(metadata, TO_HEADER)?;
        if !self.any_target && to.parse() != Ok(self.local_peer.node_id) {
            return Err(mismatch_status("node id", to, &self.local_peer.node_id.to_string()));
        }
        let from = required_header(metadata, FROM_HEADER)?;
        if from.parse::<NodeId>().is_err() {
            return Err(mismatch_status("sender", from, "a node id"));
        }
        Ok(request)
    }
}

/// Returns the sender's node ID from headers that `CheckHeaders` has accepted.
pub(crate) fn sender_id(metadata: &MetadataMap) -> Option<NodeId> {
    required_header(metadata, FROM_HEADER).ok()?.parse().ok()
}

fn required_header<'a>(metadata: &'a MetadataMap, name: &'static str) -> Result<&'a str, Status> {
    metadata
        .get(name)
        .and_then(|value| value.to_str().ok())
        .ok_or_else(|| Status::failed_precondition(format!("the header {name} is missing")))
}

fn mismatch_status(what: &str, given: &str, expected: &str) -> Status {
    Status::failed_precondition(format!("{what} {given:?} is not {expected:?}"))
}

#[cfg(test)]
mod tests {
    use tonic::service::Interceptor as _;

    use super::*;

    fn peer(cluster: &str, node_id: NodeId) -> LocalPeer {
        LocalPeer {
            cluster_id: ClusterId::parse(cluster).expect("a valid id"),
            node_id,
        }
    }

    fn check(headers: &CallHeaders, mut checker: CheckHeaders) -> Result<(), String> {
        let request = headers.clone().call(Request::new(())).expect("headers can be added");
        let result = checker.call(request);
        result.map(drop).map_err(|status| status.message().to_owned())
    }

    #[test]
    fn matching_cluster_and_node_is_accepted() {
        let headers = CallHeaders::new(&peer("c1", 1), 2);
        assert_eq!(check(&headers, CheckHeaders::exact(peer("c1", 2))), Ok(()));
    }

    #[test]
    fn wrong_cluster_or_node_is_rejected() {
        let headers = CallHeaders::new(&peer("c1", 1), 2);
        let other_cluster = check(&headers, CheckHeaders::exact(peer("c2", 2)));
        assert_eq!(other_cluster, Err("cluster \"c1\" is not \"c2\"".to_owned()));
        let other_node = check(&headers, CheckHeaders::exact(peer("c1", 3)));
        assert_eq!(other_node, Err("node id \"2\" is not \"3\"".to_owned()));
        assert_eq!(check(&headers, CheckHeaders::any_target(peer("c1", 3))), Ok(()));
    }

    #[test]
    fn missing_headers_are_rejected() {
        let rejected = CheckHeaders::exact(peer("c1", 1)).call(Request::new(()));
        assert!(rejected.is_err());
    }
}
