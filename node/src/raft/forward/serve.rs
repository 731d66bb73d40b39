//! The leader's side of forwarded writes.

use std::sync::Arc;

use confman_core::proposal::Proposal;
use confman_replication::write::{WriteAttempt, WriteResult};
use confman_store::codec::wire;
use confman_store::types::NodeId;
use confman_store::{EncodedProposal, EntryResult};
use futures::{Stream, StreamExt as _};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming};

use crate::auth::authenticator::Authenticator;
use crate::raft::membership::MembershipManager;
use crate::raft::propose::Proposer;
use crate::raft::wire::{ForwardAnswer, ForwardFailure, ForwardItem, ForwardRequest, ForwardResponse, Frame};
use crate::shares::Shares;
use crate::telemetry::spans::Span;
use crate::telemetry::trace;

/// Frames that wait for the connection.
const FRAME_QUEUE_LEN: usize = 16;
/// Most answers in one frame.
const MAX_RESULTS_PER_FRAME: usize = 256;

/// What the leader writes with.
#[derive(Clone)]
pub(crate) struct ForwardHandler {
    pub(crate) proposer: Proposer,
    pub(crate) authenticator: Arc<Authenticator>,
    pub(crate) membership: MembershipManager,
    /// Bytes of forwarded writes in flight. A follower whose share is used up is not read from until some are answered.
    pub(crate) budget: Shares<NodeId>,
    /// Ends the streams of others, who keep them open for as long as they run.
    pub(crate) stop: CancellationToken,
}

/// Writes what comes `from` a member, as long as it is one, and answers in the order of the log; frames do not wait for each other.
pub(crate) fn serve(
    handler: ForwardHandler,
    from: NodeId,
    mut frames: Streaming<Frame>,
) -> impl Stream<Item = Result<Frame, Status>> {
    let (responses, outgoing) = mpsc::channel(FRAME_QUEUE_LEN);
    tokio::spawn(async move {
        while let Some(Some(Ok(frame))) = handler.stop.run_until_cancelled(frames.next()).await {
            let request: ForwardRequest = match frame.read() {
                Ok(request) => request,
                Err(status) => {
                    // The follower is gone if nobody takes it.
                    let _ = responses.send(Err(status)).await;
                    return;
                }
            };
            // Who was removed still has its certificate, and may have a stream from before. A node that does not know its members yet
            // does not lead either.
            if handler.membership.contains(from) {
                let bytes: usize = request.items.iter().map(|item| item.proposal.len()).sum();
                let share = handler
                    .budget
                    .take_when_free(from, bytes.min(handler.budget.total()))
                    .await;
                let task = handle_frame(handler.clone(), request, responses.clone());
                tokio::spawn(async move {
                    task.await;
                    drop(share);
                });
            } else {
                let rejected = request
                    .items
                    .iter()
                    .map(|item| encode_failure(item.id, ForwardFailure::NotLeader, String::new()));
                send_results(&responses, rejected.collect()).await;
            }
        }
    });
    ReceiverStream::new(outgoing)
}

async fn handle_frame(
    handler: ForwardHandler,
    request: ForwardRequest,
    responses: mpsc::Sender<Result<Frame, Status>>,
) {
    let mut ids = Vec::with_capacity(request.items.len());
    let mut writes = Vec::with_capacity(request.items.len());
    let mut rejected = Vec::new();
    for item in request.items {
        let id = item.id;
        let parent = item.traceparent.as_deref().and_then(trace::parse);
        match handler.authenticate(item).await {
            Ok(proposal) => {
                ids.push(id);
                // Without the caller's context it would be a trace of its own, which nobody looks for.
                let span = parent.map(|ids| Span::server(|| "forwarded write".to_owned(), Some(ids), &[]));
                writes.push((proposal, span.unwrap_or_default()));
            }
            Err((failure, detail)) => rejected.push(encode_failure(id, failure, detail)),
        }
    }
    let mut sent = rejected.is_empty() || send_results(&responses, rejected).await;
    let mut attempts = handler
        .proposer
        .append_forwarded(writes)
        .ready_chunks(MAX_RESULTS_PER_FRAME);
    let mut ids = ids.into_iter();
    while sent && let Some(ready) = attempts.next().await {
        let items = ids
            .by_ref()
            .take(ready.len())
            .zip(ready)
            .map(|(id, attempt)| encode_attempt(id, attempt));
        sent = send_results(&responses, items.collect()).await;
    }
}

impl ForwardHandler {
    /// The proposal, in the name of whoever its credential belongs to.
    async fn authenticate(&self, item: ForwardItem) -> Result<Proposal, (ForwardFailure, String)> {
        let credential = item.credential();
        let decoded = EncodedProposal::from_bytes(item.proposal).and_then(|encoded| encoded.decode());
        let proposal = decoded.map_err(|error| (ForwardFailure::Unspecified, error.to_string()))?;
        let command = credential.authenticate(&self.authenticator, proposal.command).await;
        let command = command.map_err(|error| {
            tracing::warn!(%error, "a node forwarded a write that this one does not accept");
            (ForwardFailure::Unauthorized, error.to_string())
        })?;
        Ok(Proposal { command, ..proposal })
    }
}

async fn send_results(responses: &mpsc::Sender<Result<Frame, Status>>, items: Vec<ForwardAnswer>) -> bool {
    responses
        .send(Ok(Frame::from_message(&ForwardResponse { items })))
        .await
        .is_ok()
}

fn encode_attempt(id: u64, attempt: WriteAttempt) -> ForwardAnswer {
    match attempt {
        WriteAttempt::Answered(result) => encode_result(id, result),
        WriteAttempt::NotLeader => encode_failure(id, ForwardFailure::NotLeader, String::new()),
        WriteAttempt::Overloaded => encode_failure(id, ForwardFailure::Overloaded, String::new()),
        WriteAttempt::StorageFull => encode_failure(id, ForwardFailure::StorageFull, String::new()),
        WriteAttempt::Unauthorized(detail) => encode_failure(id, ForwardFailure::Unauthorized, detail),
        WriteAttempt::Unknown(detail) => encode_failure(id, ForwardFailure::Unknown, detail),
    }
}

fn encode_result(id: u64, WriteResult { position, verdict }: WriteResult) -> ForwardAnswer {
    let verdict = Some(verdict);
    ForwardAnswer {
        id,
        answer: Some(wire::encode_answer(&EntryResult { position, verdict })),
        failure: ForwardFailure::Unspecified.into(),
        detail: String::new(),
    }
}

fn encode_failure(id: u64, failure: ForwardFailure, detail: String) -> ForwardAnswer {
    ForwardAnswer {
        id,
        answer: None,
        failure: failure.into(),
        detail,
    }
}
