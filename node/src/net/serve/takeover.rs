//! Takes an HTTP/1.1 connection over from hyper while it only waits. This frees hyper's buffers and state, which are
//! most of the memory of an idle stream or a long poll.
//!
//! - A stream is taken over once the head of its response is sent. Its body is then written directly.
//! - A long poll is taken over while its handler waits. Its response is written directly, and a new instance of hyper
//!   gets the connection once the next request has arrived.
//!
//! Meanwhile hyper waits for a body or response that never comes. It flushes the socket only when its own buffer is
//! empty, so the next flush is the moment to take over. That flush fails, which ends hyper's connection future.

use std::convert::Infallible;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use http::header::CONNECTION;
use http::{HeaderValue, Request, Response, Uri};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf};

use super::connections::Connection;
use super::response_body::ResponseBody;

/// How much of a request is read between two instances of hyper.
const MAX_READ_AHEAD_BYTES: usize = 8 << 10;
/// How every HTTP/2 connection begins.
const HTTP2_PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// A response extension for a mostly idle body of unknown length. The response must have `Connection: close`.
#[derive(Clone, Copy)]
pub(crate) struct LongLived;

/// What a connection waits for when it is taken over.
pub(super) enum Waiting {
    Stream(Body),
    LongPoll {
        response: BoxFuture<'static, Response<ResponseBody>>,
        /// Whether the request has `Connection: close`.
        is_last: bool,
    },
}

/// Passes work between a connection's task and the service that hyper calls.
#[derive(Default)]
pub(super) struct Takeover {
    is_requested: AtomicBool,
    waiting: Mutex<Option<Waiting>>,
}

impl Takeover {
    fn request(&self, waiting: Waiting) {
        *self.waiting.lock() = Some(waiting);
        self.is_requested.store(true, Ordering::Relaxed);
    }

    /// Keeps `body`, and returns the one to give to hyper, which must get the response before it flushes again.
    pub(super) fn take_stream(&self, body: Body) -> Body {
        self.request(Waiting::Stream(body));
        Body::from_stream(futures::stream::pending::<Result<Bytes, Infallible>>())
    }

    /// Awaits `response`, unless its handler parks `connection`: the connection is then taken over, and this never
    /// completes.
    pub(super) async fn take_if_parked(
        &self,
        connection: &Connection,
        mut response: BoxFuture<'static, Response<ResponseBody>>,
        is_last: bool,
    ) -> Response<ResponseBody> {
        let until_parked = std::future::poll_fn(|context| match response.poll_unpin(context) {
            Poll::Pending if connection.is_parked() => Poll::Ready(None),
            Poll::Pending => Poll::Pending,
            Poll::Ready(response) => Poll::Ready(Some(response)),
        });
        if let Some(response) = until_parked.await {
            return response;
        }
        connection.expect_next_poll();
        self.request(Waiting::LongPoll { response, is_last });
        std::future::pending().await
    }
}

/// Whether `request`, a GET, may be a long poll. All protocols name the index to wait for alike.
pub(super) fn may_be_long_poll(request: &Request<impl HttpBody>) -> bool {
    request.uri().query().is_some_and(|query| query.contains("index=")) && request.body().is_end_stream()
}

pub(super) fn is_last_request<B>(request: &Request<B>) -> bool {
    let values = request.headers().get_all(CONNECTION).into_iter();
    let mut options = values.flat_map(|value| value.as_bytes().split(|byte| *byte == b','));
    options.any(|option| option.trim_ascii().eq_ignore_ascii_case(b"close"))
}

/// Copies the URI and headers of `request`. They are slices of hyper's read buffer, and would keep all of it alive.
pub(super) fn copy_head<B>(request: &mut Request<B>) {
    if let Ok(uri) = Uri::try_from(request.uri().to_string().as_str()) {
        *request.uri_mut() = uri;
    }
    for value in request.headers_mut().values_mut() {
        if let Ok(copy) = HeaderValue::from_bytes(value.as_bytes()) {
            *value = copy;
        }
    }
}

/// A socket that hyper uses between takeovers.
pub(super) struct LentSocket<S> {
    socket: S,
    /// Bytes to give to hyper before reading from `socket` again.
    unread: Bytes,
    takeover: Arc<Takeover>,
    is_taken: bool,
}

impl<S: AsyncRead + Unpin> LentSocket<S> {
    pub(super) fn new(socket: S, takeover: Arc<Takeover>) -> Self {
        Self {
            socket,
            unread: Bytes::new(),
            takeover,
            is_taken: false,
        }
    }

    /// Reads just enough of a new connection to tell whether it speaks HTTP/2.
    pub(super) async fn is_http2(&mut self) -> io::Result<bool> {
        let (mut start, mut length) = ([0; HTTP2_PREFACE.len()], 0);
        while length < start.len() && HTTP2_PREFACE.starts_with(&start[..length]) {
            match self.socket.read(&mut start[length..]).await? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                count => length += count,
            }
        }
        self.unread = Bytes::copy_from_slice(&start[..length]);
        Ok(self.unread == HTTP2_PREFACE)
    }

    /// Returns what the connection waits for, if hyper has given it up. `buffered` is what hyper has read ahead.
    pub(super) fn take_over(&mut self, buffered: &[u8]) -> Option<Waiting> {
        if !std::mem::take(&mut self.is_taken) {
            return None;
        }
        self.takeover.is_requested.store(false, Ordering::Relaxed);
        self.unread = [buffered, &self.unread].concat().into();
        self.takeover.waiting.lock().take()
    }

    /// Waits for the first byte of the next request. Returns `false` if the client disconnects instead.
    async fn has_next_request(&mut self) -> bool {
        if self.unread.is_empty() {
            let mut next = [0; 1];
            if !matches!(self.socket.read(&mut next).await, Ok(1)) {
                return false;
            }
            self.unread = Bytes::copy_from_slice(&next);
        }
        true
    }

    /// Waits for the whole head of the next request, or for [`MAX_READ_AHEAD_BYTES`] of it. Returns whether it is whole,
    /// or `None` if the client disconnects.
    pub(super) async fn read_next_head(&mut self) -> Option<bool> {
        self.has_next_request().await.then_some(())?;
        let mut head = Vec::with_capacity(MAX_READ_AHEAD_BYTES.max(self.unread.len()));
        head.extend_from_slice(&self.unread);
        // Like hyper, accept lines that end without a carriage return.
        let is_whole = |head: &[u8]| {
            let mut lines = head.trim_ascii_start().split_inclusive(|byte| *byte == b'\n');
            lines.any(|line| matches!(line, b"\r\n" | b"\n"))
        };
        while !is_whole(&head) && head.len() < MAX_READ_AHEAD_BYTES {
            self.socket.read_buf(&mut head).await.ok().filter(|count| *count > 0)?;
        }
        self.unread = Bytes::copy_from_slice(&head);
        Some(is_whole(&head))
    }

    /// Completes if the client disconnects. Like hyper, it stops reading once the client has begun its next request.
    pub(super) async fn disconnected(&mut self) {
        if self.has_next_request().await {
            std::future::pending::<()>().await;
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for LentSocket<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.unread.is_empty() {
            return Pin::new(&mut self.socket).poll_read(context, buffer);
        }
        let length = self.unread.len().min(buffer.remaining());
        buffer.put_slice(&self.unread.split_to(length));
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for LentSocket<S> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(Pin::new(&mut self.socket).poll_flush(context))?;
        if self.takeover.is_requested.load(Ordering::Relaxed) {
            self.is_taken = true;
            return Poll::Ready(Err(io::ErrorKind::NotConnected.into()));
        }
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}
