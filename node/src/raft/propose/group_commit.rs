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
struct Offered {
    proposal: EncodedProposal,
    answer: oneshot::Sender<WriteAttempt>,
}

/// Puts writes into the log in groups, until it is dropped.
pub(super) struct GroupCommit {
    queue: mpsc::UnboundedSender<Offered>,
}

impl GroupCommit {
    /// Over `raft`. Whoever offers bounds how many writes wait.
    pub(super) fn new(raft: Raft) -> Self {
        let (queue, offered) = mpsc::unbounded_channel();
        tokio::spawn(run(raft, offered));
        Self { queue }
    }

    /// Offers a write at once; the future says what came of it. Writes enter the log in the order in which they were offered.
    pub(super) fn offer(&self, proposal: EncodedProposal) -> impl Future<Output = WriteAttempt> + Send + use<> {
        let (answer, wait) = oneshot::channel();
        // If nobody takes it, the answer that never comes says so.
        let _ = self.queue.send(Offered { proposal, answer });
        let stopping = |_| WriteAttempt::Unknown("the node is stopping".to_owned());
        wait.unwrap_or_else(stopping)
    }
}

async fn run(raft: Raft, mut offered: mpsc::UnboundedReceiver<Offered>) {
    let limit = limits::WRITE_TIME.duration();
    let mut group = Vec::new();
    while offered.recv_many(&mut group, limits::WRITES.value).await > 0 {
        // Who has given up by now was told that it may be written; it need not be.
        group.retain(|offered| !offered.answer.is_closed());
        let committed = tokio::spawn(commit(raft.clone(), std::mem::take(&mut group)));
        // A group that finds no majority must not hold up the next one for ever.
        let _ = timeout(limit, committed).await;
    }
}

async fn commit(raft: Raft, group: Vec<Offered>) {
    let (proposals, answers): (Vec<_>, Vec<_>) = group
        .into_iter()
        .map(|offered| (offered.proposal, offered.answer))
        .unzip();
    let mut results = match raft.client_write_many(proposals).await {
        Ok(results) => results,
        Err(fatal) => {
            for answer in answers {
                let _ = answer.send(WriteAttempt::Unknown(fatal.to_string()));
            }
            return;
        }
    };
    for answer in answers {
        let Some(result) = results.next().await else {
            return;
        };
        let attempt = WriteAttempt::from_raft_result(result, |EntryResult { position, verdict }| {
            WriteAttempt::applied(position, verdict)
        });
        // Whoever has given up needs no answer.
        let _ = answer.send(attempt);
    }
}
