//! Batches the writes of all callers into the Raft log: writes queue up for the next group while the current one is
//! committed and applied. A busier leader thus needs fewer syncs, messages and wake-ups per write, and a lone write
//! does not wait.

use confman_api::limits;
use confman_replication::write::WriteAttempt;
use confman_store::{EncodedProposal, EntryResult};
use futures::{StreamExt as _, TryFutureExt as _};
use openraft::raft::WriteOption;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::raft::Raft;

struct PendingWrite {
    proposal: EncodedProposal,
    responder: oneshot::Sender<WriteAttempt>,
}

/// A handle to the task that appends writes in groups. The task ends when this is dropped.
pub(super) struct GroupCommit {
    queue: mpsc::UnboundedSender<PendingWrite>,
}

impl GroupCommit {
    /// Spawns the task. The queue is unbounded, so the caller must limit the writes in flight.
    pub(super) fn new(raft: Raft) -> Self {
        let (queue, receiver) = mpsc::unbounded_channel();
        tokio::spawn(run(raft, receiver));
        Self { queue }
    }

    /// Queues a write immediately, and returns a future of its result. Writes enter the log in call order.
    pub(super) fn submit(&self, proposal: EncodedProposal) -> impl Future<Output = WriteAttempt> + Send + use<> {
        let (responder, receiver) = oneshot::channel();
        // If the task has ended, the responder is dropped, and the returned future reports an unknown outcome.
        let _ = self.queue.send(PendingWrite { proposal, responder });
        let stopping = |_| WriteAttempt::Unknown("the node is stopping".to_owned());
        receiver.unwrap_or_else(stopping)
    }
}

async fn run(raft: Raft, mut pending: mpsc::UnboundedReceiver<PendingWrite>) {
    let limit = limits::WRITE_TIMEOUT.duration();
    let mut group = Vec::new();
    while pending.recv_many(&mut group, limits::PENDING_WRITES.value).await > 0 {
        // Callers that timed out were told that the outcome is unknown, so their writes can be dropped.
        group.retain(|pending| !pending.responder.is_closed());
        let mut committed = Box::pin(commit_group(raft.clone(), std::mem::take(&mut group)));
        // A group that cannot reach a quorum must not block the next one forever.
        if timeout(limit, &mut committed).await.is_err() {
            tokio::spawn(committed);
        }
    }
}

async fn commit_group(raft: Raft, group: Vec<PendingWrite>) {
    let (proposals, responders): (Vec<_>, Vec<_>) = group
        .into_iter()
        .map(|pending| (pending.proposal, pending.responder))
        .unzip();
    let mut results = match raft.client_write_many(proposals, WriteOption::default()).await {
        Ok(results) => results,
        Err(fatal) => {
            for responder in responders {
                let _ = responder.send(WriteAttempt::Unknown(fatal.to_string()));
            }
            return;
        }
    };
    for responder in responders {
        let Some(result) = results.next().await else {
            return;
        };
        let result = WriteAttempt::from_raft_result(result, |EntryResult { position, verdict }| {
            WriteAttempt::from_applied_entry(position, verdict)
        });
        // The caller may have timed out.
        let _ = responder.send(result);
    }
}
