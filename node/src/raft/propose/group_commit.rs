//! Writes of all callers on their way into the log: while one group is committed and applied, the next one gathers. So the
//! busier a leader is, the fewer syncs, messages and wake-ups each write costs, and a lone write waits for nobody.

use confman_api::limits;
use confman_replication::write::WriteAttempt;
use confman_store::{EncodedProposal, EntryResult};
use futures::{StreamExt as _, TryFutureExt as _};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::raft::Raft;

/// A write that waits for its group.
struct PendingWrite {
    proposal: EncodedProposal,
    responder: oneshot::Sender<WriteAttempt>,
}

/// Puts writes into the log in groups, until it is dropped.
pub(super) struct GroupCommit {
    queue: mpsc::UnboundedSender<PendingWrite>,
}

impl GroupCommit {
    /// Over `raft`. Whoever offers bounds how many writes wait.
    pub(super) fn new(raft: Raft) -> Self {
        let (queue, receiver) = mpsc::unbounded_channel();
        tokio::spawn(run(raft, receiver));
        Self { queue }
    }

    /// Offers a write at once; the future says what came of it. Writes enter the log in the order in which they were offered.
    pub(super) fn submit(&self, proposal: EncodedProposal) -> impl Future<Output = WriteAttempt> + Send + use<> {
        let (responder, receiver) = oneshot::channel();
        // If nobody takes it, the answer that never comes says so.
        let _ = self.queue.send(PendingWrite { proposal, responder });
        let stopping = |_| WriteAttempt::Unknown("the node is stopping".to_owned());
        receiver.unwrap_or_else(stopping)
    }
}

async fn run(raft: Raft, mut pending: mpsc::UnboundedReceiver<PendingWrite>) {
    let limit = limits::WRITE_TIME.duration();
    let mut group = Vec::new();
    while pending.recv_many(&mut group, limits::WRITES.value).await > 0 {
        // Who has given up by now was told that it may be written; it need not be.
        group.retain(|pending| !pending.responder.is_closed());
        let committed = tokio::spawn(commit(raft.clone(), std::mem::take(&mut group)));
        // A group that finds no majority must not hold up the next one for ever.
        let _ = timeout(limit, committed).await;
    }
}

async fn commit(raft: Raft, group: Vec<PendingWrite>) {
    let (proposals, responders): (Vec<_>, Vec<_>) = group
        .into_iter()
        .map(|pending| (pending.proposal, pending.responder))
        .unzip();
    let mut results = match raft.client_write_many(proposals).await {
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
        let attempt = WriteAttempt::from_raft_result(result, |EntryResult { position, verdict }| {
            WriteAttempt::applied(position, verdict)
        });
        // Whoever has given up needs no answer.
        let _ = responder.send(attempt);
    }
}
