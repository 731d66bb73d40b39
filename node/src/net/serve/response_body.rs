//! Detects HTTP/2 clients that stop reading a response. Flow control is per stream, so each response needs its own
//! stall timeout; `write_timeout` covers the connection as a whole.

use std::cell::Cell;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use http::Version;
use hyper::body::{Frame, SizeHint};
use hyper::rt::Executor;
use tokio::time::{Sleep, sleep};

use super::connections::InFlightRequest;

/// Largest chunk passed to hyper at once. hyper buffers each chunk until the client reads it.
const MAX_CHUNK_BYTES: usize = 16 * 1024;

thread_local! {
    /// Whether the response body that was last polled on this thread was ready; `None` if no body was polled. This lets
    /// `with_stall_timeout` observe a body inside hyper's opaque stream future.
    static BODY_WAS_READY: Cell<Option<bool>> = const { Cell::new(None) };
}

/// A response body that is split into chunks for HTTP/2. Its request counts as in flight until it is dropped.
pub(super) struct ResponseBody {
    body: Body,
    /// The unsent part of the current frame.
    unsent: Bytes,
    chunk_size: usize,
    _in_flight: InFlightRequest,
}

impl ResponseBody {
    pub(super) fn new(body: Body, version: Version, in_flight: InFlightRequest) -> Self {
        Self {
            body,
            unsent: Bytes::new(),
            chunk_size: if version >= Version::HTTP_2 {
                MAX_CHUNK_BYTES
            } else {
                usize::MAX
            },
            _in_flight: in_flight,
        }
    }

    fn poll_body(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if self.unsent.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.unsent = data,
                    Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
                },
                ended => return Poll::Ready(ended),
            }
        }
        let chunk = self.unsent.split_to(self.unsent.len().min(self.chunk_size));
        Poll::Ready(Some(Ok(Frame::data(chunk))))
    }
}

impl HttpBody for ResponseBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let polled = self.poll_body(context);
        BODY_WAS_READY.set(Some(polled.is_ready()));
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.unsent.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        if self.unsent.is_empty() {
            self.body.size_hint()
        } else {
            SizeHint::default()
        }
    }
}

/// Spawns the task of each HTTP/2 stream, and cancels it if the client reads none of its response for the given
/// duration.
#[derive(Clone, Copy, Debug)]
pub(super) struct StreamExecutor(pub(super) Duration);

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for StreamExecutor {
    fn execute(&self, stream: F) {
        tokio::spawn(with_stall_timeout(stream, self.0));
    }
}

async fn with_stall_timeout(stream: impl Future<Output = ()>, limit: Duration) {
    let mut stream = pin!(stream);
    // The timer runs while a chunk is waiting for the client to read it.
    let mut stall_timer: Option<Pin<Box<Sleep>>> = None;
    std::future::poll_fn(|context| {
        BODY_WAS_READY.set(None);
        if stream.as_mut().poll(context).is_ready() {
            return Poll::Ready(());
        }
        match BODY_WAS_READY.get() {
            Some(true) => stall_timer = Some(Box::pin(sleep(limit))),
            // The stream is waiting for the node, not for the client.
            Some(false) => stall_timer = None,
            None => {}
        }
        match &mut stall_timer {
            Some(stall_timer) => stall_timer.as_mut().poll(context),
            None => Poll::Pending,
        }
    })
    .await;
}
