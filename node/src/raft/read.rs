//! The only read path. `Reader::wait_for` delays a read until the local state meets the requested consistency, and
//! reports how fresh it is. The caller then reads from the local state.
//!
//! A stale read waits only on a restarted node that is behind a leader. A read at an index waits until that index is
//! applied. A linearizable read first gets a read index from the leader.

mod startup;

use std::time::Duration;

use confman_api::limits;
use confman_api::reading::Consistency;
use confman_replication::leader::{Leader, leader_retry_delay, wait_for_metrics_change};
use confman_replication::read::{INDEX_TIMEOUT, POLICY, can_serve};
use confman_store::types::NodeId;
use confman_store::{Member, StateReader, TypeConfig};
use openraft::Instant as _;
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use self::startup::PeerLeader;
use crate::raft::Raft;
use crate::raft::freshness::Freshness;
use crate::raft::peers::Peers;
use crate::raft::wire::Frame;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// No leader confirmed a read index in time.
    #[error("no leader confirmed the read within {} ms", limits::LEADER_WAIT_TIMEOUT.value)]
    NoLeader,
    /// This node did not apply the index in time.
    #[error("index {index} was not applied here within {} ms", limits::INDEX_WAIT_TIMEOUT.value)]
    Lagging { index: u64 },
    /// The entry at `index` was lost when the cluster was recovered.
    #[error("log index {index} was lost when this cluster was recovered from an older one: read the current state")]
    Lost { index: u64 },
    /// The local state is older than `max_age`.
    #[error("{}", too_stale_message(.age.as_ref(), .max_age))]
    TooStale {
        /// `None` if no leader has been heard from since startup.
        age: Option<Duration>,
        max_age: Duration,
    },
}

fn too_stale_message(age: Option<&Duration>, max_age: &Duration) -> String {
    let allowed = max_age.as_millis();
    match age.map(Duration::as_millis) {
        Some(age) => format!("the state of this node is {age} ms old, maxAge allows {allowed} ms"),
        None => format!("this node has not heard a leader yet: its state may be older than the {allowed} ms of maxAge"),
    }
}

/// The log position and staleness of the state that a read uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadPoint {
    /// The state includes at least every entry up to this log index.
    pub index: u64,
    /// Time since the state was last known to include all committed entries; `None` if no leader has been heard from.
    pub age: Option<Duration>,
}

impl ReadPoint {
    /// Fails if the state is older than `max_age`, or of unknown age.
    pub(crate) fn check_max_age(self, max_age: Option<Duration>) -> Result<Self, ReadError> {
        match max_age {
            Some(max_age) if self.age.is_none_or(|age| age > max_age) => {
                Err(ReadError::TooStale { age: self.age, max_age })
            }
            Some(_) | None => Ok(self),
        }
    }
}

/// Gives a waiting read its read index, or `None` if no leader confirmed one.
type IndexResponder = oneshot::Sender<Option<u64>>;

/// Gives access to the local state at a chosen consistency. Cheap to clone.
#[derive(Clone)]
pub struct Reader {
    raft: Raft,
    state: StateReader,
    freshness: Freshness,
    read_index_requests: mpsc::Sender<IndexResponder>,
    peer_leader: watch::Receiver<PeerLeader>,
}

impl Reader {
    /// Returns the reader, and the task that fetches read indexes for it until `stop` is cancelled. The caller must
    /// spawn the task.
    pub fn new(
        raft: Raft,
        state: StateReader,
        freshness: Freshness,
        peers: Peers,
        stop: CancellationToken,
    ) -> (Self, impl Future<Output = ()> + Send + 'static) {
        let (read_index_requests, receiver) = mpsc::channel(limits::CONCURRENT_REQUESTS.value);
        let serving = serve_read_indexes(raft.clone(), peers.clone(), receiver, stop.clone());
        let (answer, peer_leader) = watch::channel(PeerLeader::NotAskedYet);
        let reader = Self {
            raft,
            state,
            freshness,
            read_index_requests,
            peer_leader,
        };
        let asking = stop.run_until_cancelled_owned(startup::ask_until_caught_up(reader.clone(), peers, answer));
        let task = async {
            tokio::join!(serving, asking);
        };
        (reader, task)
    }

    /// The local state. Call [`Self::wait_for`] first.
    pub fn state(&self) -> &StateReader {
        &self.state
    }

    /// Waits until the local state meets `consistency`. Reads made afterwards are at least that fresh.
    pub async fn wait_for(&self, consistency: Consistency) -> Result<ReadPoint, ReadError> {
        match consistency {
            Consistency::Stale => match self.read_point() {
                ReadPoint { age: None, .. } => Box::pin(self.catch_up_after_start()).await,
                read_point => Ok(read_point),
            },
            Consistency::AtLeast(index) => {
                self.wait_until_applied(index).await?;
                if self
                    .state
                    .cluster()
                    .is_some_and(|cluster| cluster.has_lost_entry(index))
                {
                    return Err(ReadError::Lost { index });
                }
                Ok(self.read_point())
            }
            Consistency::Linearizable => {
                // Boxed, so that stale reads keep a small future.
                let index = Box::pin(self.read_index()).await?;
                self.wait_until_applied(index).await?;
                Ok(ReadPoint {
                    index: self.applied_index(),
                    age: Some(Duration::ZERO),
                })
            }
        }
    }

    /// Time since the state was last known to include all committed entries; `None` if no leader has been heard from.
    pub(crate) fn state_age(&self) -> Option<Duration> {
        self.read_point().age
    }

    /// Whether the other members have a leader that this node has not caught up with since it started.
    pub(crate) fn is_behind_since_start(&self) -> bool {
        let is_confirmed = self.peer_leader.borrow().required_index().is_some();
        is_confirmed && self.state_age().is_none()
    }

    /// Waits for what the other members' leader has committed. Without such a leader, the stored state is served.
    async fn catch_up_after_start(&self) -> Result<ReadPoint, ReadError> {
        let mut peer_leader = self.peer_leader.clone();
        let answer = peer_leader.wait_for(|answer| *answer != PeerLeader::NotAskedYet);
        let required_index = answer.await.ok().and_then(|answer| answer.required_index());
        if let Some(index) = required_index {
            self.wait_until_applied(index).await?;
        }
        Ok(self.read_point())
    }

    /// The highest commit index known to this node, as a follower or as the leader.
    pub fn committed_index(&self) -> u64 {
        let metrics = self.raft.metrics();
        let known = metrics
            .borrow_watched()
            .cluster_committed
            .map_or(0, |log_id| log_id.index);
        known.max(self.freshness.max_commit_index())
    }

    fn applied_index(&self) -> u64 {
        self.state.applied_position().map_or(0, |position| position.index)
    }

    fn read_point(&self) -> ReadPoint {
        let index = self.applied_index();
        ReadPoint {
            index,
            age: self.age(index),
        }
    }

    fn age(&self, applied: u64) -> Option<Duration> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        // Until it has applied an entry of its own term, a new leader may lack writes that its predecessor
        // acknowledged.
        let is_caught_up = self
            .state
            .applied_position()
            .is_some_and(|at| at.term == metrics.current_term);
        if metrics.state.is_leader() && is_caught_up {
            // A sole voter needs no acknowledgements. `voter_ids` would build a set for every read.
            let mut voters = metrics.membership_config.get_joint_config().iter().flatten();
            let first = voters.next();
            let is_alone = first.is_some() && voters.all(|voter| Some(voter) == first);
            let acked = metrics.last_quorum_acked.map(|acked| acked.elapsed());
            if is_alone { Some(Duration::ZERO) } else { acked }
        } else {
            self.freshness.age(applied)
        }
    }

    /// Returns an index that covers every write acknowledged before this call. It is never cached for later reads.
    async fn read_index(&self) -> Result<u64, ReadError> {
        let began = Instant::now();
        loop {
            if let Some(index) = self.request_read_index().await {
                return Ok(index);
            }
            let delay = leader_retry_delay(began.elapsed(), limits::LEADER_WAIT_TIMEOUT.duration())
                .ok_or(ReadError::NoLeader)?;
            wait_for_metrics_change::<TypeConfig>(self.raft.server_metrics(), delay).await;
        }
    }

    async fn request_read_index(&self) -> Option<u64> {
        let (responder, receiver) = oneshot::channel();
        self.read_index_requests.send(responder).await.ok()?;
        receiver.await.ok()?
    }

    async fn wait_until_applied(&self, index: u64) -> Result<(), ReadError> {
        let reached = |position: &Option<confman_core::ids::LogPosition>| {
            can_serve(position.map(|position| position.index), index)
        };
        if reached(&self.state.applied_position()) {
            return Ok(());
        }
        let mut applied = self.state.watch_applied_position();
        let limit = limits::INDEX_WAIT_TIMEOUT.duration();
        match timeout(limit, applied.wait_for(reached)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(_)) | Err(_) => Err(ReadError::Lagging { index }),
        }
    }
}

/// Returns a read index if this node leads, after confirming its leadership with a round of heartbeats.
async fn local_read_index(raft: &Raft) -> Option<u64> {
    let linearizer = timeout(INDEX_TIMEOUT, raft.get_read_linearizer(POLICY));
    let linearizer = linearizer.await.ok()?.ok()?;
    Some(linearizer.read_log_id().index())
}

/// Fetches one read index for all waiting reads. Reads that arrive during a fetch wait for the next one, because an
/// index from before they began could miss writes acknowledged in between.
async fn serve_read_indexes(
    raft: Raft,
    peers: Peers,
    mut requests: mpsc::Receiver<IndexResponder>,
    stop: CancellationToken,
) {
    let mut waiting = Vec::new();
    loop {
        let count = tokio::select! {
            count = requests.recv_many(&mut waiting, limits::CONCURRENT_REQUESTS.value) => count,
            () = stop.cancelled() => return,
        };
        if count == 0 {
            return;
        }
        gather_ready_reads(&mut requests, &mut waiting).await;
        let index = fetch_read_index(&raft, &peers).await;
        for responder in waiting.drain(..) {
            // The reader may have been cancelled.
            let _ = responder.send(index);
        }
    }
}

/// Lets the requests that have already reached this node join `waiting`, so that they share one round of heartbeats.
/// On an idle node this returns at once.
async fn gather_ready_reads(requests: &mut mpsc::Receiver<IndexResponder>, waiting: &mut Vec<IndexResponder>) {
    /// Without a limit, a steady flow of new reads would delay the first one forever.
    const MAX_YIELDS: usize = 4;
    for _ in 0..MAX_YIELDS {
        tokio::task::yield_now().await;
        if requests.is_empty() {
            return;
        }
        requests.recv_many(waiting, limits::CONCURRENT_REQUESTS.value).await;
    }
}

async fn fetch_read_index(raft: &Raft, peers: &Peers) -> Option<u64> {
    let leader = Leader::for_read(&raft.server_metrics().borrow_watched());
    match leader {
        Leader::Here => local_read_index(raft).await,
        Leader::There(id, member) => remote_read_index(peers, id, &member).await,
        Leader::Unknown => None,
    }
}

/// Returns a read index if the member `id` leads a quorum.
async fn remote_read_index(peers: &Peers, id: NodeId, member: &Member) -> Option<u64> {
    let mut clients = peers.clients_for(id, member)?;
    let response = timeout(INDEX_TIMEOUT, clients.control.read_index(Frame::default()));
    let frame = response.await.ok()?.ok()?.into_inner();
    let log_id = confman_store::codec::wire::decode_log_id(frame.body).ok()?;
    Some(log_id.index)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_age_exceeds_any_max_age() {
        let read_point = |age: Option<u64>| ReadPoint {
            index: 1,
            age: age.map(Duration::from_millis),
        };
        let second = Some(Duration::from_secs(1));
        assert_eq!(read_point(None).check_max_age(None), Ok(read_point(None)));
        assert_eq!(
            read_point(Some(1_000)).check_max_age(second),
            Ok(read_point(Some(1_000)))
        );
        for age in [None, Some(1_001)] {
            let error = read_point(age).check_max_age(second).expect_err("too old");
            assert!(error.to_string().contains("1000 ms"), "{error}");
        }
    }
}
