//! The simulated network, which delays, drops, reorders and duplicates messages between members.

use std::collections::BTreeSet;
use std::future::Future;
use std::time::Duration;

use futures::channel::oneshot;
use futures::future::{Either, select};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, StreamAppendError, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{RaftNetworkFactory, RaftNetworkV2};
use rand::RngExt as _;
use rand::rngs::SmallRng;

use crate::cluster::{Cluster, Process};
use crate::model::{Member, NodeId, Snapshot, StoredState, TypeConfig, Vote};
use crate::runtime::{self, GLOBAL_OWNER, sleep, spawn_for, timeout};

const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeliveryError {
    /// The target is not running.
    #[error("nobody is there")]
    NobodyThere,
    /// The RPC timed out.
    #[error("no answer in time")]
    NoAnswer,
}

impl From<DeliveryError> for RPCError<TypeConfig> {
    fn from(lost: DeliveryError) -> Self {
        match lost {
            DeliveryError::NobodyThere => Self::Unreachable(Unreachable::new(&lost)),
            DeliveryError::NoAnswer => Self::Network(NetworkError::new(&lost)),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Route {
    pub from: NodeId,
    pub to: NodeId,
    /// Whether the network may deliver the message twice.
    pub may_repeat: bool,
}

/// The faults currently applied to the network.
#[derive(Clone, Debug, Default)]
pub struct Links {
    cut: BTreeSet<(NodeId, NodeId)>,
    /// Maximum extra latency, in milliseconds.
    pub delay: u64,
    /// Percentage of messages that are dropped.
    pub loss: u32,
    /// Percentage of messages that are duplicated.
    pub repeats: u32,
}

impl Links {
    pub fn cut(&mut self, from: NodeId, to: NodeId) {
        self.cut.insert((from, to));
    }

    pub fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.cut.contains(&(from, to))
    }

    /// `None` if the message is dropped.
    pub fn sample_latency(&self, from: NodeId, to: NodeId, random: &mut SmallRng) -> Option<Duration> {
        if self.is_cut(from, to) || random.random_range(0..100) < self.loss {
            return None;
        }
        let micros = random.random_range(100..1_000) + random.random_range(0..=self.delay * 1_000);
        Some(Duration::from_micros(micros))
    }
}

impl Cluster {
    /// Sends an RPC: runs `handle` on the target of `route` and waits up to `limit` for the result.
    pub async fn call<R, F, W>(&self, route: Route, limit: Duration, handle: F) -> Result<R, DeliveryError>
    where
        R: Send + 'static,
        F: Fn(Process) -> W + Clone + Send + 'static,
        W: Future<Output = R> + Send + 'static,
    {
        if route.may_repeat && self.should_duplicate() {
            let (unused, _) = oneshot::channel();
            self.clone().send(route, handle.clone(), unused);
        }
        let (sender, response) = oneshot::channel();
        self.clone().send(route, handle, sender);
        match timeout(limit, response).await {
            Ok(Ok(response)) => Ok(response),
            Ok(Err(_)) => Err(DeliveryError::NobodyThere),
            Err(_) => Err(DeliveryError::NoAnswer),
        }
    }

    /// Sends one message. Once in flight, it is delivered even if its sender crashes.
    fn send<R, F, W>(self, route: Route, handle: F, reply: oneshot::Sender<R>)
    where
        R: Send + 'static,
        F: Fn(Process) -> W + Send + 'static,
        W: Future<Output = R> + Send + 'static,
    {
        let request_latency = self.sample_latency(route.from, route.to);
        drop(spawn_for(GLOBAL_OWNER, async move {
            let Some(request_latency) = request_latency else {
                return hold_open(reply).await;
            };
            sleep(request_latency).await;
            let Some(process) = self.process(route.to) else {
                // Connection refused: dropping the channel tells the sender that the target is not running.
                return;
            };
            let owner = process.owner;
            drop(spawn_for(owner, async move {
                let response = handle(process).await;
                let response_latency = self.sample_latency(route.to, route.from);
                drop(spawn_for(GLOBAL_OWNER, async move {
                    let Some(response_latency) = response_latency else {
                        return hold_open(reply).await;
                    };
                    sleep(response_latency).await;
                    // The sender may have stopped waiting.
                    drop(reply.send(response));
                }));
            }));
        }));
    }
}

/// Keeps the reply channel open while the sender waits, so that a dropped message causes a timeout.
async fn hold_open<R>(mut response: oneshot::Sender<R>) {
    response.cancellation().await;
}

pub struct Network {
    pub cluster: Cluster,
    pub from: NodeId,
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Peer;

    async fn new_client(&mut self, target: NodeId, _node: &Member) -> Peer {
        let route = Route {
            from: self.from,
            to: target,
            may_repeat: true,
        };
        Peer {
            cluster: self.cluster.clone(),
            route,
        }
    }
}

pub struct Peer {
    cluster: Cluster,
    route: Route,
}

type RpcError = RPCError<TypeConfig>;

fn to_unreachable<E: std::error::Error + 'static>(error: E) -> RpcError {
    RPCError::Unreachable(Unreachable::new(&error))
}

impl RaftNetworkV2<TypeConfig> for Peer {
    type SnapshotData = std::sync::Arc<StoredState>;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RpcError> {
        let handle = move |process: Process| {
            let request = request.clone();
            async move { process.raft.append_entries(request).await }
        };
        let response = self.cluster.call(self.route, option.soft_ttl(), handle).await?;
        // Like a node, drop the conflict hint.
        let without_hint = |error| StreamAppendError::from(error).into();
        Ok(response.map_err(to_unreachable)?.map_err(without_hint))
    }

    async fn vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        let handle = move |process: Process| {
            let request = request.clone();
            async move { process.raft.vote(request).await }
        };
        let response = self.cluster.call(self.route, option.soft_ttl(), handle).await?;
        response.map_err(to_unreachable)
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        let handle = move |process: Process| {
            let request = request.clone();
            async move { process.raft.pre_vote(request).await }
        };
        let response = self.cluster.call(self.route, option.soft_ttl(), handle).await?;
        response.map_err(to_unreachable)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + openraft::OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let handle = move |process: Process| {
            let snapshot = snapshot.clone();
            async move {
                let millis = runtime::random().random_range(10..300);
                sleep(Duration::from_millis(millis)).await;
                process.raft.install_full_snapshot(vote, snapshot).await
            }
        };
        let once = Route {
            may_repeat: false,
            ..self.route
        };
        let sending = Box::pin(self.cluster.call(once, SNAPSHOT_TIMEOUT, handle));
        match select(sending, Box::pin(cancel)).await {
            Either::Left((Ok(Ok(response)), _)) => Ok(response),
            Either::Left((Ok(Err(fatal)), _)) => Err(StreamingError::Unreachable(Unreachable::new(&fatal))),
            Either::Left((Err(lost), _)) => Err(StreamingError::Unreachable(Unreachable::new(&lost))),
            Either::Right((closed, _)) => Err(StreamingError::Closed(closed)),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RpcError> {
        let handle = move |process: Process| {
            let request = request.clone();
            async move { process.raft.handle_transfer_leader(request).await }
        };
        let response = self.cluster.call(self.route, option.soft_ttl(), handle).await?;
        response.map_err(to_unreachable)
    }
}
