//! The leader's side of write forwarding: authenticates each forwarded write, appends it, and streams back the results.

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

const FRAME_QUEUE_LEN: usize = 16;
const MAX_RESULTS_PER_FRAME: usize = 256;

#[derive(Clone)]
pub(crate) struct ForwardHandler {
    pub(crate) proposer: Proposer,
    pub(crate) authenticator: Arc<Authenticator>,
    pub(crate) membership: MembershipManager,
    /// Limits the bytes of forwarded writes in flight. Once a follower has used up its share, its stream is not read
    /// until some of its writes complete.
    pub(crate) budget: Shares<NodeId>,
    /// Ends the followers' streams, which would otherwise stay open as long as the followers run.
    pub(crate) stop: CancellationToken,
}

/// Handles the writes that member `from` forwards, for as long as it stays a member. Frames are processed concurrently.
/// Within a frame, authentication failures are sent first, then the other results in request order.
pub(crate) fn serve(
    handler: ForwardHandler,
    from: NodeId,
    mut frames: Streaming<Frame>,
) -> impl Stream<Item = Result<Frame, Status>> {
    let (responses, outgoing) = mpsc::channel(FRAME_QUEUE_LEN);
    tokio::spawn(async move {
        while let Some(Some(Ok(frame))) = handler.stop.run_until_cancelled(frames.next()).await {
            let request: ForwardRequest = match frame.into_message() {
                Ok(request) => request,
                Err(status) => {
                    // A failed send means that the follower has disconnected.
                    let _ = responses.send(Err(status)).await;
                    return;
                }
            };
            // A removed member still has its certificate, and may have an open stream. A node that does not know the
            // membership yet is not the leader, so `NotLeader` is right for that case too.
            if handler.membership.contains(from) {
                let bytes: usize = request.items.iter().map(|item| item.proposal.len()).sum();
                let budget = &handler.budget;
                let share = budget.take_when_free(from, bytes.min(budget.total())).await;
                let task = handle_frame(handler.clone(), request, responses.clone());
                tokio::spawn(async move {
                    task.await;
                    drop(share);
                });
            } else {
                let reject = |item: &ForwardItem| encode_failure(item.id, ForwardFailure::NotLeader, String::new());
                send_results(&responses, request.items.iter().map(reject).collect()).await;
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
        let parent = item.traceparent.as_deref().and_then(trace::parse_traceparent);
        match handler.authenticate(item).await {
            Ok(proposal) => {
                ids.push(id);
                // Without the caller's context, the span would start a separate trace that nobody would find.
                let span = parent.map(|ids| Span::server(|| "forwarded write".to_owned(), Some(ids), &[]));
                writes.push((proposal, span.unwrap_or_default()));
            }
            Err((failure, detail)) => rejected.push(encode_failure(id, failure, detail)),
        }
    }
    let mut sent = rejected.is_empty() || send_results(&responses, rejected).await;
    let results = handler.proposer.append_forwarded(writes);
    let (mut ids, mut results) = (ids.into_iter(), results.ready_chunks(MAX_RESULTS_PER_FRAME));
    while sent && let Some(ready) = results.next().await {
        let items = ids.by_ref().take(ready.len()).zip(ready);
        let items = items.map(|(id, result)| encode_result(id, result));
        sent = send_results(&responses, items.collect()).await;
    }
}

impl ForwardHandler {
    /// Decodes the proposal, and replaces its actor with the caller that its credential authenticates.
    async fn authenticate(&self, item: ForwardItem) -> Result<Proposal, (ForwardFailure, String)> {
        let credential = item.credential();
        let decoded = EncodedProposal::from_bytes(item.proposal).and_then(|encoded| encoded.decode());
        let proposal = decoded.map_err(|error| (ForwardFailure::Unspecified, error.to_string()))?;
        let command = credential
            .authenticate_command(&self.authenticator, proposal.command)
            .await;
        let command = command.map_err(|error| {
            tracing::warn!(%error, "a node forwarded a write that this one does not accept");
            (ForwardFailure::Unauthorized, error.to_string())
        })?;
        Ok(Proposal { command, ..proposal })
    }
}

/// Sends `items` as one frame. Returns `false` if the follower has disconnected.
async fn send_results(responses: &mpsc::Sender<Result<Frame, Status>>, items: Vec<ForwardAnswer>) -> bool {
    let frame = Frame::from_message(&ForwardResponse { items });
    responses.send(Ok(frame)).await.is_ok()
}

fn encode_result(id: u64, result: WriteAttempt) -> ForwardAnswer {
    match result {
        WriteAttempt::Answered(WriteResult { position, verdict }) => {
            let verdict = Some(verdict);
            ForwardAnswer {
                id,
                answer: Some(wire::encode_answer(&EntryResult { position, verdict })),
                ..ForwardAnswer::default()
            }
        }
        WriteAttempt::NotLeader => encode_failure(id, ForwardFailure::NotLeader, String::new()),
        WriteAttempt::Overloaded => encode_failure(id, ForwardFailure::Overloaded, String::new()),
        WriteAttempt::StorageFull => encode_failure(id, ForwardFailure::StorageFull, String::new()),
        WriteAttempt::Unauthorized(detail) => encode_failure(id, ForwardFailure::Unauthorized, detail),
        WriteAttempt::Unknown(detail) => encode_failure(id, ForwardFailure::Unknown, detail),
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
