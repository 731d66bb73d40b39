//! Implements openraft's network traits over gRPC: the client side of appends, votes, snapshots and leader transfers.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use confman_store::codec::wire;
use confman_store::types::{
    AppendRequest, AppendResult, NodeId, Snapshot, TransferRequest, Vote, VoteRequest, VoteResponse,
};
use confman_store::{Member, SnapshotDir, TypeConfig};
use futures::channel::mpsc::{UnboundedSender, unbounded};
use futures::{Stream, StreamExt as _};
use openraft::OptionalSend;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{SnapshotResponse, TransferLeaderResponse};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tonic::{Status, Streaming};

use super::call_error::PeerCallError;
use super::peers::{MemberClients, PeerHealth, Peers};
use super::wire::{Frame, SnapshotFilesThere};

/// An append stream is abandoned if it stays silent for two of these windows while a response is outstanding.
const IDLE_WINDOW: Duration = Duration::from_secs(3);
/// Timeout for opening a stream, which includes connecting and the TLS handshake.
const SETUP_TIMEOUT: Duration = Duration::from_secs(3);
/// A heartbeat is abandoned after this many heartbeat intervals. openraft sends the next one only after that, and a
/// follower starts an election after five and a half at the earliest. Before 0.4.0, a follower responds only once its
/// disk has synced.
const HEARTBEAT_TIMEOUT_INTERVALS: u32 = 3;
const SNAPSHOT_CHUNK_BYTES: usize = 1 << 20;

type RpcError = RPCError<TypeConfig>;
type AppendOutcome = Result<openraft::raft::AppendResult<TypeConfig>, RpcError>;

impl RaftNetworkFactory<TypeConfig> for Peers {
    type Network = PeerNetwork;

    async fn new_client(&mut self, target: NodeId, node: &Member) -> PeerNetwork {
        PeerNetwork {
            clients: self.clients_for(target, node),
            is_for_heartbeats: false,
            heartbeats: Mutex::default(),
            unreadable_snapshot: self.unreadable_snapshot_signal(),
        }
    }

    async fn new_heartbeat_client(&mut self, target: NodeId, node: &Member) -> PeerNetwork {
        let clients = self.clients_for(target, node).map(|clients| MemberClients {
            append: clients.control.clone(),
            ..clients
        });
        PeerNetwork {
            clients,
            is_for_heartbeats: true,
            heartbeats: Mutex::default(),
            unreadable_snapshot: self.unreadable_snapshot_signal(),
        }
    }
}

/// openraft's client for one peer.
pub struct PeerNetwork {
    /// `None` if the member's address is invalid.
    clients: Option<MemberClients>,
    is_for_heartbeats: bool,
    /// The stream of the last heartbeat, if the peer accepted it. The mutex only makes this type `Sync`.
    heartbeats: Mutex<Option<HeartbeatStream>>,
    unreadable_snapshot: Arc<Notify>,
}

/// An append stream that stays open between heartbeats, because each batch of linearizable reads needs a heartbeat.
struct HeartbeatStream {
    requests: UnboundedSender<AppendRequest>,
    responses: BoxStream<'static, AppendOutcome>,
}

impl PeerNetwork {
    fn clients(&mut self) -> Result<&mut MemberClients, PeerCallError> {
        let unusable = || PeerCallError::NotConnected("the member's address is not usable".to_owned());
        self.clients.as_mut().ok_or_else(unusable)
    }

    async fn open_append_stream(
        &mut self,
        input: impl Stream<Item = AppendRequest> + Send + 'static,
    ) -> Result<BoxStream<'static, AppendOutcome>, RpcError> {
        let MemberClients { append, health, .. } = self.clients()?;
        let progress = Arc::new(AppendProgress::new(Arc::clone(health)));
        let tracker = Arc::clone(&progress);
        let outgoing = input.map(move |request| {
            tracker.record_request(&request);
            Frame::new(wire::encode_append_request(&request))
        });
        let incoming = with_timeout(SETUP_TIMEOUT, append.append(outgoing)).await;
        let incoming = incoming.inspect_err(|error| health.record_failure(error))?.into_inner();
        Ok(response_stream(incoming, progress))
    }

    /// Sends one heartbeat and waits for its response. The stream is kept only after that response has arrived, so a
    /// late response can never confirm a later heartbeat, even if this future is dropped.
    async fn send_heartbeat(&mut self, heartbeat: AppendRequest) -> AppendOutcome {
        let kept = self.heartbeats.get_mut().take();
        let mut stream = if let Some(stream) = kept.filter(|stream| !stream.requests.is_closed()) {
            stream.requests.unbounded_send(heartbeat).map_err(|_| ended_error())?;
            stream
        } else {
            let (requests, later) = unbounded();
            let input = futures::stream::iter([heartbeat]).chain(later);
            let responses = self.open_append_stream(input).await?;
            HeartbeatStream { requests, responses }
        };
        let response = stream.responses.next().await.ok_or_else(ended_error)??;
        if response.is_ok() {
            *self.heartbeats.get_mut() = Some(stream);
        }
        Ok(response)
    }

    /// Requests a vote or pre-vote. An unreachable peer is an error: counting it as granted would let a partitioned
    /// minority elect a leader.
    async fn request_vote(
        &mut self,
        request: VoteRequest,
        pre_vote: bool,
        option: RPCOption,
    ) -> Result<VoteResponse, RpcError> {
        let client = &mut self.clients()?.control;
        let frame = Frame::new(wire::encode_vote_request(&request));
        let call = async {
            if pre_vote {
                client.pre_vote(frame).await
            } else {
                client.vote(frame).await
            }
        };
        let response = with_timeout(option.soft_ttl(), call).await?;
        Ok(wire::decode_vote_response(response.into_inner().body).map_err(PeerCallError::from)?)
    }
}

impl RaftNetworkV2<TypeConfig> for PeerNetwork {
    type SnapshotData = SnapshotDir;

    async fn append_entries(&mut self, request: AppendRequest, option: RPCOption) -> AppendOutcome {
        // Send a single append as a stream of one.
        let single = futures::stream::once(std::future::ready(request));
        let response = self.stream_append(single, option).await?.next().await;
        response.ok_or_else(ended_error)?
    }

    fn stream_append<S>(
        &mut self,
        mut input: S,
        option: RPCOption,
    ) -> BoxFuture<'_, Result<BoxStream<'_, AppendOutcome>, RpcError>>
    where
        S: Stream<Item = AppendRequest> + OptionalSend + Unpin + 'static,
    {
        Box::pin(async move {
            if !self.is_for_heartbeats {
                return self.open_append_stream(input).await;
            }
            let limit = option.hard_ttl() * HEARTBEAT_TIMEOUT_INTERVALS;
            let mut responses = Vec::new();
            while let Some(heartbeat) = input.next().await {
                let response = tokio::time::timeout(limit, self.send_heartbeat(heartbeat)).await;
                responses.push(response.map_err(|_| timeout_error(limit))??);
            }
            Ok(futures::stream::iter(responses).map(Ok).boxed())
        })
    }

    async fn vote(&mut self, request: VoteRequest, option: RPCOption) -> Result<VoteResponse, RpcError> {
        self.request_vote(request, false, option).await
    }

    async fn pre_vote(&mut self, request: VoteRequest, option: RPCOption) -> Result<VoteResponse, RpcError> {
        self.request_vote(request, true, option).await
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let MemberClients {
            snapshot: client,
            health,
            ..
        } = self.clients()?;
        let offer = Frame::new(wire::encode_snapshot_manifest(snapshot.snapshot.manifest()));
        let existing = with_timeout(SETUP_TIMEOUT, client.offer_snapshot(offer)).await;
        let existing = existing.inspect_err(|error| health.record_failure(error))?.into_inner();
        let SnapshotFilesThere { numbers: existing } = existing.into_message().map_err(PeerCallError::from)?;
        let (frames, reading) = snapshot_frames(vote, snapshot.snapshot, existing);
        let sending = client.snapshot(tokio_stream::wrappers::ReceiverStream::new(frames));
        let result = tokio::select! {
            // A receiver whose disk hangs still responds to keepalives, so a timeout is needed.
            result = tokio::time::timeout(option.hard_ttl(), sending) => {
                result.map_err(|_| PeerCallError::Broken("the snapshot was not taken in time".to_owned()))?
            }
            closed = cancel => return Err(StreamingError::Closed(closed)),
        };
        // The receiver only sees a local read error as a truncated stream, so report the local error instead.
        if let Ok(Err(error)) = reading.await {
            tracing::error!(%error, "the snapshot of this node cannot be read");
            self.unreadable_snapshot.notify_waiters();
            return Err(PeerCallError::Broken(format!("the snapshot cannot be read: {error}")).into());
        }
        let response = result.map_err(PeerCallError::from)?;
        let vote = wire::decode_vote(response.into_inner().body).map_err(PeerCallError::from)?;
        Ok(SnapshotResponse::new(vote))
    }

    async fn transfer_leader(
        &mut self,
        request: TransferRequest,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RpcError> {
        let client = &mut self.clients()?.control;
        let frame = Frame::new(wire::encode_transfer_request(&request));
        with_timeout(option.soft_ttl(), client.transfer_leader(frame)).await?;
        Ok(Ok(()))
    }
}

/// Tracks the requests and responses of one append stream. A stream belongs to a single leader and term.
struct AppendProgress {
    health: Arc<PeerHealth>,
    /// Number of requests that have no response yet.
    outstanding: AtomicUsize,
    /// The highest commit index sent to the peer.
    committed: AtomicU64,
    /// The index up to which the peer's log matches the leader's.
    matched: AtomicU64,
}

impl AppendProgress {
    fn new(health: Arc<PeerHealth>) -> Self {
        Self {
            health,
            outstanding: AtomicUsize::new(0),
            committed: AtomicU64::new(0),
            matched: AtomicU64::new(0),
        }
    }

    fn record_request(&self, request: &AppendRequest) {
        self.outstanding.fetch_add(1, Ordering::Relaxed);
        let committed = request.leader_commit.map_or(0, |log_id| log_id.index);
        self.committed.fetch_max(committed, Ordering::Relaxed);
        self.publish_acked_index();
    }

    fn record_response(&self, response: &Result<AppendResult, PeerCallError>) {
        self.outstanding.fetch_sub(1, Ordering::Relaxed);
        match response {
            Ok(response) => {
                let matched = response.as_ref().ok().copied().flatten();
                let matched = matched.map_or(0, |log_id| log_id.index);
                self.matched.fetch_max(matched, Ordering::Relaxed);
                self.publish_acked_index();
                self.health.record_success();
            }
            Err(error) => self.health.record_failure(error),
        }
    }

    fn publish_acked_index(&self) {
        let matched = self.matched.load(Ordering::Relaxed);
        self.health
            .record_acked(matched.min(self.committed.load(Ordering::Relaxed)));
    }
}

/// Yields the responses in order, until the first error or rejection. Yields an error if outstanding appends time out.
fn response_stream(incoming: Streaming<Frame>, progress: Arc<AppendProgress>) -> BoxStream<'static, AppendOutcome> {
    let stream = futures::stream::unfold(Some(incoming), move |state| {
        let progress = Arc::clone(&progress);
        async move {
            let mut incoming = state?;
            let response = match next_frame(&mut incoming, &progress.outstanding).await? {
                Ok(frame) => wire::decode_append_result(frame.body).map_err(PeerCallError::from),
                Err(error) => Err(error),
            };
            progress.record_response(&response);
            let should_continue = matches!(response, Ok(Ok(_)));
            let response = response.map(|result| result.map_err(Into::into));
            Some((response.map_err(RpcError::from), should_continue.then_some(incoming)))
        }
    });
    Box::pin(stream)
}

async fn next_frame(
    incoming: &mut Streaming<Frame>,
    outstanding: &AtomicUsize,
) -> Option<Result<Frame, PeerCallError>> {
    let mut silent_windows = 0;
    loop {
        match tokio::time::timeout(IDLE_WINDOW, incoming.next()).await {
            Ok(next) => return next.map(|frame| frame.map_err(PeerCallError::from)),
            Err(_) if outstanding.load(Ordering::Relaxed) == 0 => silent_windows = 0,
            // The outstanding append may have been sent at the very end of the first window.
            Err(_) if silent_windows == 0 => silent_windows = 1,
            Err(_) => return Some(Err(PeerCallError::Broken("appends are not answered".to_owned()))),
        }
    }
}

type SnapshotFrames = tokio::sync::mpsc::Receiver<Frame>;

/// Streams a snapshot as frames: the vote, the manifest, then chunks of the files that are not in `existing`. The files
/// are read on a blocking thread while they are sent.
fn snapshot_frames(
    vote: Vote,
    files: SnapshotDir,
    existing: Vec<u32>,
) -> (SnapshotFrames, tokio::task::JoinHandle<Result<(), std::io::Error>>) {
    let (sender, receiver) = tokio::sync::mpsc::channel(4);
    let reading = tokio::task::spawn_blocking(move || {
        let head = [
            wire::encode_vote(&vote),
            wire::encode_snapshot_manifest(files.manifest()),
        ];
        for body in head {
            if sender.blocking_send(Frame::new(body)).is_err() {
                return Ok(());
            }
        }
        for chunk in files.chunks(SNAPSHOT_CHUNK_BYTES, &existing) {
            let frame = Frame::new(wire::encode_snapshot_chunk(&chunk?));
            // The receiver is gone if the peer rejected the snapshot or the transfer was cancelled.
            if sender.blocking_send(frame).is_err() {
                return Ok(());
            }
        }
        Ok(())
    });
    (receiver, reading)
}

async fn with_timeout<T>(limit: Duration, call: impl Future<Output = Result<T, Status>>) -> Result<T, PeerCallError> {
    let result = tokio::time::timeout(limit, call).await;
    result.map_err(|_| timeout_error(limit))?.map_err(PeerCallError::from)
}

fn ended_error() -> PeerCallError {
    PeerCallError::Broken("the stream ended without an answer".to_owned())
}

fn timeout_error(limit: Duration) -> PeerCallError {
    PeerCallError::Broken(format!("no answer within {} ms", limit.as_millis()))
}

#[cfg(test)]
mod tests;
