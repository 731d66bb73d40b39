//! The follower's side of the forwarding stream to one leader. If the stream breaks, writes already sent have an
//! unknown outcome, while those still queued have not been written.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use confman_replication::write::WriteAttempt;
use confman_store::codec::wire;
use futures::StreamExt as _;
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::Streaming;

use super::QueuedWrite;
use crate::raft::call_error::PeerCallError;
use crate::raft::peers::PeerRpcClient;
use crate::raft::wire::{ForwardAnswer, ForwardFailure, ForwardItem, ForwardRequest, ForwardResponse, Frame};

const SETUP_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_WRITES_PER_FRAME: usize = 256;
/// Limit on the total size of a frame's proposals.
const MAX_BATCH_BYTES: usize = 1 << 20;
const FRAME_QUEUE_LEN: usize = 16;

/// Sends queued writes until `stop` is cancelled. Reopens a broken stream when there is something to send.
pub(super) async fn run(client: PeerRpcClient, mut queue: mpsc::Receiver<QueuedWrite>, stop: CancellationToken) {
    let mut batch = Vec::new();
    loop {
        if batch.is_empty() && !receive_batch(&mut queue, &mut batch, &stop).await {
            return;
        }
        match open_stream(client.clone()).await {
            Ok((frames, responses)) => {
                let in_flight = InFlightWrites::default();
                let broken = CancellationToken::new();
                // Each half stops the other: the reader cancels `broken`, and the writer closes the sending half of the
                // stream.
                let reading = read_responses(responses, &in_flight, &broken);
                let writing = send_frames(frames, &mut queue, &mut batch, &in_flight, &broken);
                tokio::select! {
                    _ = futures::future::join(reading, writing) => {}
                    () = stop.cancelled() => return,
                }
            }
            // Nothing was sent, so the callers can safely look for the leader again.
            Err(_) => batch
                .drain(..)
                .for_each(|queued| reply(queued.responder, WriteAttempt::NotLeader)),
        }
    }
}

/// Waits for queued writes and moves them into `batch`. Returns `false` if the queue is closed or `stop` is cancelled.
async fn receive_batch(
    queue: &mut mpsc::Receiver<QueuedWrite>,
    batch: &mut Vec<QueuedWrite>,
    stop: &CancellationToken,
) -> bool {
    tokio::select! {
        count = queue.recv_many(batch, MAX_WRITES_PER_FRAME) => count > 0,
        () = stop.cancelled() => false,
    }
}

async fn open_stream(mut client: PeerRpcClient) -> Result<(mpsc::Sender<Frame>, Streaming<Frame>), PeerCallError> {
    let (frames, outgoing) = mpsc::channel(FRAME_QUEUE_LEN);
    let opening = client.forward(ReceiverStream::new(outgoing));
    match tokio::time::timeout(SETUP_TIMEOUT, opening).await {
        Ok(Ok(response)) => Ok((frames, response.into_inner())),
        Ok(Err(status)) => Err(status.into()),
        Err(_) => Err(PeerCallError::NotConnected("no answer".to_owned())),
    }
}

/// The writes that were sent and have no response yet.
#[derive(Default)]
struct InFlightWrites {
    state: Mutex<InFlightState>,
}

#[derive(Default)]
struct InFlightState {
    responders: BTreeMap<u64, oneshot::Sender<WriteAttempt>>,
    next_id: u64,
    /// Set once the stream has ended, after which new writes would never get a response.
    closed: bool,
}

impl InFlightWrites {
    /// Builds a frame from the first writes in `batch` and marks them as in flight, skipping cancelled ones. Returns
    /// `None` if the stream has ended.
    fn take_frame(&self, batch: &mut Vec<QueuedWrite>) -> Option<Frame> {
        let mut state = self.state.lock();
        if state.closed {
            return None;
        }
        let count = count_for_frame(batch);
        let mut items = Vec::with_capacity(count);
        let claimed = batch
            .drain(..count)
            .filter(|queued| !queued.is_claimed.swap(true, Ordering::Relaxed));
        for QueuedWrite { write, responder, .. } in claimed {
            let id = state.next_id;
            state.next_id += 1;
            state.responders.insert(id, responder);
            items.push(ForwardItem::new(id, write));
        }
        Some(Frame::from_message(&ForwardRequest { items }))
    }

    fn complete(&self, response: ForwardResponse) {
        let mut state = self.state.lock();
        for item in response.items {
            if let Some(responder) = state.responders.remove(&item.id) {
                reply(responder, decode_result(item));
            }
        }
    }

    fn close(&self, reason: &str) {
        let mut state = self.state.lock();
        state.closed = true;
        for (_, responder) in std::mem::take(&mut state.responders) {
            reply(responder, WriteAttempt::Unknown(reason.to_owned()));
        }
    }
}

/// Returns how many writes fit in one frame; at least one, so that an oversized proposal is sent alone.
fn count_for_frame(batch: &[QueuedWrite]) -> usize {
    let mut bytes = 0;
    let fits = |queued: &&QueuedWrite| {
        bytes += queued.write.proposal.len();
        bytes <= MAX_BATCH_BYTES
    };
    batch.iter().take_while(fits).count().max(1).min(batch.len())
}

/// Sends frames until the stream or the queue closes.
async fn send_frames(
    frames: mpsc::Sender<Frame>,
    queue: &mut mpsc::Receiver<QueuedWrite>,
    batch: &mut Vec<QueuedWrite>,
    in_flight: &InFlightWrites,
    broken: &CancellationToken,
) {
    loop {
        while !batch.is_empty() {
            let Some(frame) = in_flight.take_frame(batch) else {
                return;
            };
            let sent = tokio::select! {
                sent = frames.send(frame) => sent.is_ok(),
                () = broken.cancelled() => false,
            };
            if !sent {
                return;
            }
        }
        if !receive_batch(queue, batch, broken).await {
            return;
        }
    }
}

/// Delivers responses to the waiting callers until the stream ends, then fails the remaining writes.
async fn read_responses(mut responses: Streaming<Frame>, in_flight: &InFlightWrites, broken: &CancellationToken) {
    let reason = loop {
        match responses.next().await {
            Some(Ok(frame)) => match frame.into_message() {
                Ok(response) => in_flight.complete(response),
                Err(status) => break status.message().to_owned(),
            },
            Some(Err(status)) => break PeerCallError::from(status).to_string(),
            None => break "the leader closed the stream".to_owned(),
        }
    };
    in_flight.close(&reason);
    broken.cancel();
}

fn decode_result(item: ForwardAnswer) -> WriteAttempt {
    let failure = item.failure();
    match (item.answer, failure) {
        (Some(result), _) => match wire::decode_answer(result) {
            Ok(result) => WriteAttempt::from_applied_entry(result.position, result.verdict),
            Err(error) => WriteAttempt::Unknown(error.to_string()),
        },
        (None, ForwardFailure::NotLeader) => WriteAttempt::NotLeader,
        (None, ForwardFailure::Overloaded) => WriteAttempt::Overloaded,
        (None, ForwardFailure::StorageFull) => WriteAttempt::StorageFull,
        (None, ForwardFailure::Unauthorized) => WriteAttempt::Unauthorized(item.detail),
        (None, ForwardFailure::Unknown | ForwardFailure::Unspecified) => WriteAttempt::Unknown(item.detail),
    }
}

fn reply(responder: oneshot::Sender<WriteAttempt>, result: WriteAttempt) {
    // The caller may have timed out.
    let _ = responder.send(result);
}
