//! Writes on their way from a follower to the leader: one stream a leader, many writes a frame, answers as they come.

mod leader_stream;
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

use self::request::ForwardedWrite;
use super::peers::Peers;

/// The documented limits of a write.
pub(crate) fn timeouts() -> Timeouts {
    Timeouts {
        leader_wait: limits::LEADER_WAIT.duration(),
        commit: limits::WRITE_TIME.duration(),
    }
}

/// One write that waits to be sent.
struct QueuedWrite {
    write: ForwardedWrite,
    responder: oneshot::Sender<WriteAttempt>,
    /// Set by whoever comes first: the stream that sends it, or the writer that takes it back.
    is_claimed: Arc<AtomicBool>,
}

/// The stream to each leader there was, by its id and address.
type LeaderQueues = HashMap<(NodeId, String), mpsc::Sender<QueuedWrite>>;

/// Sends writes to whoever leads. Cheap to clone.
#[derive(Clone)]
pub struct Forwarder {
    peers: Peers,
    queues: Arc<Mutex<LeaderQueues>>,
    tasks: TaskTracker,
    stop: CancellationToken,
}

impl Forwarder {
    /// No stream yet; each is opened with the first write for its leader and runs until `stop`.
    pub fn new(peers: Peers, tasks: TaskTracker, stop: CancellationToken) -> Self {
        Self {
            peers,
            queues: Arc::default(),
            tasks,
            stop,
        }
    }

    /// Asks the leader `id` to write. One that has lost its power closes no connection, so the wait ends too once it `is_replaced`.
    pub(crate) async fn send(
        &self,
        id: NodeId,
        member: &Member,
        write: ForwardedWrite,
        is_replaced: impl Fn() -> bool,
    ) -> WriteAttempt {
        let Some(queue) = self.queue_for(id, member) else {
            return WriteAttempt::NotLeader;
        };
        let (responder, mut receiver) = oneshot::channel();
        let is_claimed = Arc::<AtomicBool>::default();
        let queued = QueuedWrite {
            write,
            responder,
            is_claimed: Arc::clone(&is_claimed),
        };
        if queue.send(queued).await.is_err() {
            return WriteAttempt::NotLeader;
        }
        let mut forwarding = ForwardWait::new(timeouts());
        loop {
            if let Ok(responder) = tokio::time::timeout(FORWARD_GRACE, &mut receiver).await {
                return responder.unwrap_or_else(|_| WriteAttempt::Unknown("the node is stopping".to_owned()));
            }
            if let Some(attempt) = forwarding.tick(is_replaced(), || !is_claimed.swap(true, Ordering::Relaxed)) {
                return attempt;
            }
        }
    }

    fn queue_for(&self, id: NodeId, member: &Member) -> Option<mpsc::Sender<QueuedWrite>> {
        let mut queues = self.queues.lock();
        let key = (id, member.address.clone());
        if let Some(existing) = queues.get(&key) {
            return Some(existing.clone());
        }
        let client = self.peers.member(id, member)?.forward;
        let (sender, queue) = mpsc::channel(limits::WRITES.value);
        self.tasks.spawn(leader_stream::run(client, queue, self.stop.clone()));
        queues.insert(key, sender.clone());
        Some(sender)
    }
}
