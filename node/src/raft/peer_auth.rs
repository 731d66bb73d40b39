//! Authenticates peer RPCs against the membership: the connection's certificate must be for the host of the member that
//! the call claims to come from. A certificate is therefore useless under another member's ID, and under its own once
//! that member has been removed.

use std::time::Duration;

use confman_store::StateReader;
use confman_store::types::NodeId;
use openraft::Instant as _;
use openraft::async_runtime::WatchReceiver as _;
use rustls::pki_types::CertificateDer;
use tonic::service::Interceptor;
use tonic::{Request, Status};

use super::Raft;
use super::channel::without_brackets;
use super::freshness::Freshness;
use super::peer_ips::PeerIps;
use super::wire::sender_id;
use crate::net::serve::responder::Client;
use crate::net::tls::is_for_host;
use crate::telemetry::metrics::Metrics;

/// A node that has not heard from a leader for this long may have missed a membership change. This exceeds the longest
/// default election timeout; with a longer timeout configured, elections start later still.
const MAX_MEMBERSHIP_AGE: Duration = Duration::from_secs(3);

/// A gRPC interceptor that checks each sender against the membership. Cheap to clone.
#[derive(Clone)]
pub(crate) struct PeerAuthInterceptor {
    raft: Raft,
    state: StateReader,
    freshness: Freshness,
    metrics: Metrics,
    peer_ips: PeerIps,
}

impl PeerAuthInterceptor {
    pub(crate) fn new(raft: Raft, state: StateReader, freshness: Freshness, metrics: Metrics) -> Self {
        Self {
            raft,
            state,
            freshness,
            metrics,
            peer_ips: PeerIps::default(),
        }
    }

    /// Records in `peer_ips` where each authenticated member calls from.
    pub(crate) fn with_peer_ips(self, peer_ips: PeerIps) -> Self {
        Self { peer_ips, ..self }
    }

    /// Returns the reason to reject a call that claims to come from node `from` and presents the certificate `leaf`, or
    /// `None` to accept it.
    fn rejection_reason(&self, from: NodeId, leaf: &CertificateDer<'_>, client: &Client) -> Option<String> {
        match self.host_of(from) {
            Some(host) if is_for_host(leaf, &host) => {
                self.peer_ips.record(&host, client.address.to_canonical());
                None
            }
            Some(host) => Some(format!(
                "the certificate is not that of node {from}, which is at {host}"
            )),
            None if self.state.was_removed(from) => Some(format!(
                "node {from} is no member: it was removed from the cluster; empty its data directory, so that it can join as a new member"
            )),
            // A lagging node may first hear of a new member when that member leads or campaigns, and must not reject
            // it.
            None if !self.has_current_membership(from) => None,
            None => Some(format!("node {from} is no member")),
        }
    }

    fn host_of(&self, id: NodeId) -> Option<String> {
        let metrics = self.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let address = &metrics.membership_config.get_node(&id)?.address;
        let host = address.rsplit_once(':').map_or(address.as_str(), |(host, _)| host);
        Some(without_brackets(host).to_owned())
    }

    /// Returns `true` if this node knows every committed membership change: it leads with a recently confirmed quorum,
    /// or it recently heard from a leader other than `from`.
    fn has_current_membership(&self, from: NodeId) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let age = match metrics.current_leader {
            None => return false,
            Some(leader) if leader == from => return false,
            Some(leader) if leader == metrics.id => metrics.last_quorum_acked.map(|at| at.elapsed()),
            Some(_) => self
                .freshness
                .age(metrics.last_applied.map_or(0, |applied| applied.index)),
        };
        age.is_some_and(|age| age < MAX_MEMBERSHIP_AGE)
    }
}

impl Interceptor for PeerAuthInterceptor {
    /// Must run after `CheckHeaders`, which validates the sender header.
    fn call(&mut self, request: Request<()>) -> Result<Request<()>, Status> {
        // A call has no certificate only if TLS is off, which is allowed only for a single node on loopback.
        let client = request.extensions().get::<Client>();
        let certified = client.and_then(|client| Some((client, client.certificates.as_ref()?.first()?)));
        let Some((client, leaf)) = certified else {
            return Ok(request);
        };
        let rejection = sender_id(request.metadata()).and_then(|from| self.rejection_reason(from, leaf, client));
        let Some(rejection) = rejection else {
            return Ok(request);
        };
        self.metrics.record_tls_rejection("peer", "no-member");
        Err(Status::failed_precondition(rejection))
    }
}
