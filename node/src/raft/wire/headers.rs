//! The headers that say who speaks to whom, and in which protocol.

use confman_core::ids::ClusterId;
use confman_store::types::NodeId;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::{Request, Status};

/// Version of the protocol between peers; a peer that speaks another is refused.
pub const PROTOCOL: u32 = 1;

const PROTOCOL_HEADER: &str = "confman-protocol";
const CLUSTER_HEADER: &str = "confman-cluster";
const FROM_HEADER: &str = "confman-from";
const TO_HEADER: &str = "confman-to";

/// Who this node is, as every call says and every answer checks.
#[derive(Clone, Debug)]
pub struct LocalPeer {
    /// The cluster.
    pub cluster_id: ClusterId,
    /// This node.
    pub node_id: NodeId,
}

/// The headers of calls to one peer, made once and added to each.
#[derive(Clone, Debug)]
pub struct CallHeaders {
    cluster: MetadataValue<Ascii>,
    from: MetadataValue<Ascii>,
    to: MetadataValue<Ascii>,
}

impl CallHeaders {
    /// Headers of calls from `speaker` to `to`; 0 when its id is what is asked for.
    ///
    /// # Panics
    /// Never: a cluster id is made of letters, digits, `_` and `-`.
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
        metadata.insert(PROTOCOL_HEADER, MetadataValue::from(PROTOCOL));
        metadata.insert(CLUSTER_HEADER, self.cluster.clone());
        metadata.insert(FROM_HEADER, self.from.clone());
        metadata.insert(TO_HEADER, self.to.clone());
        Ok(request)
    }
}

/// Refuses calls for another cluster, node or protocol before their body is looked at.
#[derive(Clone, Debug)]
pub struct CheckHeaders {
    local_peer: LocalPeer,
    /// The bootstrap service is asked for its id, so it takes calls to no id in particular.
    any_target: bool,
}

impl CheckHeaders {
    /// For calls that mean exactly this node.
    pub fn exact(local_peer: LocalPeer) -> Self {
        Self {
            local_peer,
            any_target: false,
        }
    }

    /// For the call that asks which node this is.
    pub fn any_target(local_peer: LocalPeer) -> Self {
        Self {
            local_peer,
            any_target: true,
        }
    }
}

impl tonic::service::Interceptor for CheckHeaders {
    fn call(&mut self, request: Request<()>) -> Result<Request<()>, Status> {
        let metadata = request.metadata();
        let protocol = header(metadata, PROTOCOL_HEADER)?;
        if protocol != PROTOCOL.to_string() {
            return Err(mismatch("protocol version", protocol, &PROTOCOL.to_string()));
        }
        let cluster = header(metadata, CLUSTER_HEADER)?;
        if cluster != self.local_peer.cluster_id.as_str() {
            return Err(mismatch("cluster", cluster, self.local_peer.cluster_id.as_str()));
        }
        let to = header(metadata, TO_HEADER)?;
        if !self.any_target && to.parse() != Ok(self.local_peer.node_id) {
            return Err(mismatch("node id", to, &self.local_peer.node_id.to_string()));
        }
        let from = header(metadata, FROM_HEADER)?;
        if from.parse::<NodeId>().is_err() {
            return Err(mismatch("sender", from, "a node id"));
        }
        Ok(request)
    }
}

/// The node that a call whose headers were checked comes from.
pub fn sender(metadata: &MetadataMap) -> Option<NodeId> {
    header(metadata, FROM_HEADER).ok()?.parse().ok()
}

fn header<'a>(metadata: &'a MetadataMap, name: &'static str) -> Result<&'a str, Status> {
    metadata
        .get(name)
        .and_then(|value| value.to_str().ok())
        .ok_or_else(|| Status::failed_precondition(format!("the header {name} is missing")))
}

fn mismatch(what: &str, given: &str, expected: &str) -> Status {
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
        checker
            .call(request)
            .map(drop)
            .map_err(|status| status.message().to_owned())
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
