//! Writes on their way from a follower to the leader: one stream a leader, many writes a frame, answers as they come.

mod lane;
pub(crate) mod request;
pub(crate) mod serve;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use confman_api::limits;
use confman_replication::write::{FORWARD_GRACE, ForwardWait, Timeouts, WriteAttempt};
use confman_store::Member;
use confman_store::types::NodeId;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::request::Forwarded;
use super::peers::Peers;

/// The documented limits of a write.
pub(crate) fn timeouts() -> Timeouts {
    Timeouts {
        leader_wait: limits::LEADER_WAIT.duration(),
        commit: limits::WRITE_TIME.duration(),
    }
}

/// One write that waits to be sent.
struct Job {
    write: Forwarded,
    answer: oneshot::Sender<WriteAttempt>,
    /// Set by whoever comes first: the stream that sends it, or the writer that takes it back.
    is_taken: Arc<AtomicBool>,
}

/// The stream to each leader there was, by its id and address.
type Lanes = HashMap<(NodeId, String), mpsc::Sender<Job>>;

/// Sends writes to whoever leads. Cheap to clone.
#[derive(Clone)]
pub struct Forwarder {
    peers: Peers,
    lanes: Arc<Mutex<Lanes>>,
    tasks: TaskTracker,
    stop: CancellationToken,
}

impl Forwarder {
    /// No stream yet; each is opened with the first write for its leader and runs until `stop`.
    pub fn new(peers: Peers, tasks: TaskTracker, stop: CancellationToken) -> Self {
        Self {
            peers,
            lanes: Arc::default(),
            tasks,
            stop,
        }
    }

    /// Asks the leader `id` to write. One that has lost its power closes no connection, so the wait ends too once it `is_replaced`.
    pub(crate) async fn send(
        &self,
        id: NodeId,
        member: &Member,
        write: Forwarded,
        is_replaced: impl Fn() -> bool,
    ) -> WriteAttempt {
        let Some(lane) = self.lane(id, member) else {
            return WriteAttempt::NotLeader;
        };
        let (answer, mut wait) = oneshot::channel();
        let is_taken = Arc::<AtomicBool>::default();
        let job = Job {
            write,
            answer,
            is_taken: Arc::clone(&is_taken),
        };
        if lane.send(job).await.is_err() {
            return WriteAttempt::NotLeader;
        }
        let mut forwarding = ForwardWait::new(timeouts());
        loop {
            if let Ok(answer) = tokio::time::timeout(FORWARD_GRACE, &mut wait).await {
                return answer.unwrap_or_else(|_| WriteAttempt::Unknown("the node is stopping".to_owned()));
            }
            if let Some(attempt) = forwarding.tick(is_replaced(), || !is_taken.swap(true, Ordering::Relaxed)) {
                return attempt;
            }
        }
    }

    fn lane(&self, id: NodeId, member: &Member) -> Option<mpsc::Sender<Job>> {
        let mut lanes = self.lanes.lock();
        let key = (id, member.address.clone());
        if let Some(lane) = lanes.get(&key) {
            return Some(lane.clone());
        }
        let client = self.peers.member(id, member)?.forward;
        let (jobs, queue) = mpsc::channel(limits::WRITES.value);
        self.tasks.spawn(lane::run(client, queue, self.stop.clone()));
        lanes.insert(key, jobs.clone());
        Some(jobs)
    }
}
