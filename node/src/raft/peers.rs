//! Caches this node's connections to its peers for the life of the process, and tracks each peer's health.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use confman_store::Member;
use confman_store::types::NodeId;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;

use super::call_error::PeerCallError;
use super::channel::{Connector, PeerChannels};
use super::service::bootstrap_client::BootstrapClient;
use super::service::peer_client::PeerClient;
use super::wire::{CallHeaders, Frame, HelloRequest, HelloResponse, LocalPeer, MAX_FRAME_BYTES};

/// Timeout of one `Hello` RPC. During bootstrap, the operator's next request retries the call.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);

pub type PeerRpcClient = PeerClient<InterceptedService<Channel, CallHeaders>>;

/// The connection pool for all peers. Cheap to clone.
#[derive(Clone)]
pub struct Peers {
    local_node: LocalPeer,
    connector: Connector,
    entries: Arc<Mutex<HashMap<(NodeId, String), PeerEntry>>>,
    unreadable_snapshot: Arc<Notify>,
}

#[derive(Clone)]
struct PeerEntry {
    channels: PeerChannels,
    health: Arc<PeerHealth>,
}

/// The gRPC clients for one member, one per connection.
#[derive(Clone)]
pub struct MemberClients {
    pub append: PeerRpcClient,
    /// Carries heartbeats, votes, read index requests and leadership transfers.
    pub control: PeerRpcClient,
    pub snapshot: PeerRpcClient,
    pub forward: PeerRpcClient,
    pub health: Arc<PeerHealth>,
}

impl Peers {
    /// Connections are opened on first use.
    pub fn new(local_node: LocalPeer, connector: Connector) -> Self {
        Self {
            local_node,
            connector,
            entries: Arc::default(),
            unreadable_snapshot: Arc::default(),
        }
    }

    pub(crate) fn local_node(&self) -> &LocalPeer {
        &self.local_node
    }

    pub(crate) fn connector(&self) -> &Connector {
        &self.connector
    }

    /// Returns the signal that fires whenever this node fails to read its snapshot for a peer that needs it.
    pub(crate) fn unreadable_snapshot_signal(&self) -> Arc<Notify> {
        Arc::clone(&self.unreadable_snapshot)
    }

    /// Returns the gRPC clients for member `id`, or `None` if its address is invalid.
    pub fn clients_for(&self, id: NodeId, member: &Member) -> Option<MemberClients> {
        let PeerEntry { channels, health } = self.get_or_create_entry(id, member)?;
        let headers = CallHeaders::new(&self.local_node, id);
        let client = |channel| {
            PeerClient::with_interceptor(channel, headers.clone())
                .max_decoding_message_size(MAX_FRAME_BYTES)
                .max_encoding_message_size(MAX_FRAME_BYTES)
        };
        Some(MemberClients {
            append: client(channels.append),
            control: client(channels.control),
            snapshot: client(channels.snapshot),
            forward: client(channels.forward),
            health,
        })
    }

    /// The highest committed index that `id` acknowledged while this node led; 0 if it has not led since startup.
    pub(crate) fn acked_index(&self, id: NodeId) -> u64 {
        let entries = self.entries.lock();
        let matching = entries.iter().filter(|((peer, _), _)| *peer == id);
        let acked = matching.map(|(_, entry)| entry.health.acked_index.load(Ordering::Relaxed));
        acked.max().unwrap_or(0)
    }

    fn get_or_create_entry(&self, id: NodeId, member: &Member) -> Option<PeerEntry> {
        let mut entries = self.entries.lock();
        let key = (id, member.address.clone());
        if let Some(found) = entries.get(&key) {
            return Some(found.clone());
        }
        match self.connector.channels(&member.address) {
            Ok(channels) => {
                let health = Arc::new(PeerHealth::new(id, &member.address));
                let entry = PeerEntry { channels, health };
                entries.insert(key, entry.clone());
                Some(entry)
            }
            Err(error) => {
                tracing::error!(peer = id, address = member.address, %error, "the address of a member is not usable");
                None
            }
        }
    }
}

/// Tracks whether a peer responds, and how much of the log it has. Logs only when the peer's health changes, not on
/// every heartbeat.
#[derive(Debug)]
pub struct PeerHealth {
    node_id: NodeId,
    address: String,
    /// The `PeerCallError::kind` of the last failure; 0 while the peer responds.
    failure_kind: AtomicU8,
    /// Index of the last committed entry that the peer is known to have.
    acked_index: AtomicU64,
}

/// Sends a `Hello` RPC, which returns the ID of the node at `address`, and whether it is empty and has this token.
pub(super) async fn send_hello(peers: &Peers, address: &str, token_sha256: Bytes) -> Result<HelloResponse, String> {
    let channel = peers.connector().channel(address).map_err(|error| error.to_string())?;
    let headers = CallHeaders::new(peers.local_node(), 0);
    let mut client = BootstrapClient::with_interceptor(channel, headers);
    let frame = Frame::from_message(&HelloRequest {
        token_sha256,
        node_id: peers.local_node().node_id,
    });
    let result = tokio::time::timeout(HELLO_TIMEOUT, client.hello(frame)).await;
    let result = result.map_err(|_| format!("no answer within {} ms", HELLO_TIMEOUT.as_millis()))?;
    let response = result.and_then(|frame| frame.into_inner().into_message());
    response.map_err(|status| status.message().to_owned())
}

impl PeerHealth {
    fn new(node_id: NodeId, address: &str) -> Self {
        Self {
            node_id,
            address: address.to_owned(),
            failure_kind: AtomicU8::new(0),
            acked_index: AtomicU64::new(0),
        }
    }

    pub(crate) fn record_success(&self) {
        // Usually already 0; a plain load avoids taking the cache line from other threads.
        if self.failure_kind.load(Ordering::Relaxed) != 0 && self.failure_kind.swap(0, Ordering::Relaxed) != 0 {
            tracing::info!(peer = self.node_id, address = self.address, "a peer answers again");
        }
    }

    /// Records that the peer has the log up to the committed entry `index`. Uncommitted entries do not count, because
    /// they may be truncated.
    pub(crate) fn record_acked(&self, index: u64) {
        self.acked_index.fetch_max(index, Ordering::Relaxed);
    }

    pub(crate) fn record_failure(&self, error: &PeerCallError) {
        let kind = error.kind();
        if self.failure_kind.swap(kind, Ordering::Relaxed) != kind {
            tracing::warn!(peer = self.node_id, address = self.address, %error, "a peer does not answer");
        }
    }
}
