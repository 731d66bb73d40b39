//! Answers on their way out. On a connection that carries several (HTTP/2) each client decides how much of which answer it
//! takes, so each answer has a time of its own in which something of it must be taken.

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

/// Most of an answer that is handed over at once: what is handed over is kept until the client takes it.
const MAX_CHUNK_BYTES: usize = 16 * 1024;

thread_local! {
    /// Whether the last answer that was asked for a piece had one; none while no answer was asked.
    static BODY_WAS_READY: Cell<Option<bool>> = const { Cell::new(None) };
}

/// The body of an answer. Its request is under way until it is dropped.
pub(super) struct ResponseBody {
    body: Body,
    /// What is left of the last frame.
    rest: Bytes,
    chunk_size: usize,
    _in_flight: InFlightRequest,
}

impl ResponseBody {
    pub(super) fn new(body: Body, version: Version, in_flight: InFlightRequest) -> Self {
        Self {
            body,
            rest: Bytes::new(),
            chunk_size: if version >= Version::HTTP_2 {
                MAX_CHUNK_BYTES
            } else {
                usize::MAX
            },
            _in_flight: in_flight,
        }
    }

    fn poll_body(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if self.rest.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.rest = data,
                    Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
                },
                ended => return Poll::Ready(ended),
            }
        }
        let chunk = self.rest.split_to(self.rest.len().min(self.chunk_size));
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
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        if self.rest.is_empty() {
            self.body.size_hint()
        } else {
            SizeHint::default()
        }
    }
}

/// Runs the streams of HTTP/2 connections, and ends one whose client takes nothing of its answer for so long.
#[derive(Clone, Copy, Debug)]
pub(super) struct StreamExecutor(pub(super) Duration);

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for StreamExecutor {
    fn execute(&self, stream: F) {
        tokio::spawn(with_stall_timeout(stream, self.0));
    }
}

async fn with_stall_timeout(stream: impl Future<Output = ()>, limit: Duration) {
    let mut stream = pin!(stream);
    // Runs while a piece waits for the client.
    let mut stall_timer: Option<Pin<Box<Sleep>>> = None;
    std::future::poll_fn(|context| {
        BODY_WAS_READY.set(None);
        if stream.as_mut().poll(context).is_ready() {
            return Poll::Ready(());
        }
        match BODY_WAS_READY.get() {
            Some(true) => stall_timer = Some(Box::pin(sleep(limit))),
            // It is the node that has nothing to say.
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
