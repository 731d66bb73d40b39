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

use super::connections::UnderWay;

/// Most of an answer that is handed over at once: what is handed over is kept until the client takes it.
const PIECE: usize = 16 * 1024;

thread_local! {
    /// Whether the last answer that was asked for a piece had one; none while no answer was asked.
    static HAD_PIECE: Cell<Option<bool>> = const { Cell::new(None) };
}

/// The body of an answer. Its request is under way until it is dropped.
pub(super) struct Answer {
    body: Body,
    /// What is left of the last frame.
    rest: Bytes,
    piece: usize,
    _under_way: UnderWay,
}

impl Answer {
    pub(super) fn new(body: Body, version: Version, under_way: UnderWay) -> Self {
        Self {
            body,
            rest: Bytes::new(),
            piece: if version >= Version::HTTP_2 { PIECE } else { usize::MAX },
            _under_way: under_way,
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
        let piece = self.rest.split_to(self.rest.len().min(self.piece));
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }
}

impl HttpBody for Answer {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let polled = self.poll_body(context);
        HAD_PIECE.set(Some(polled.is_ready()));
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
pub(super) struct Streams(pub(super) Duration);

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for Streams {
    fn execute(&self, stream: F) {
        tokio::spawn(attended(stream, self.0));
    }
}

async fn attended(stream: impl Future<Output = ()>, limit: Duration) {
    let mut stream = pin!(stream);
    // Runs while a piece waits for the client.
    let mut standstill: Option<Pin<Box<Sleep>>> = None;
    std::future::poll_fn(|context| {
        HAD_PIECE.set(None);
        if stream.as_mut().poll(context).is_ready() {
            return Poll::Ready(());
        }
        match HAD_PIECE.get() {
            Some(true) => standstill = Some(Box::pin(sleep(limit))),
            // It is the node that has nothing to say.
            Some(false) => standstill = None,
            None => {}
        }
        match &mut standstill {
            Some(standstill) => standstill.as_mut().poll(context),
            None => Poll::Pending,
        }
    })
    .await;
}
