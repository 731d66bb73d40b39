//! Takes an HTTP/1.1 connection over from hyper while it only waits. This frees hyper's buffers and state, which are
//! most of the memory of an idle stream or a long poll.
//!
//! - A stream is taken over once the head of its response is sent. Its body is then written directly.
//! - A long poll is taken over while its handler waits. The connection then goes to a new instance of hyper, which
//!   reads a placeholder request and answers it with the handler's response.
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
use futures::future::BoxFuture;
use futures::{FutureExt as _, StreamExt as _};
use http::header::CONNECTION;
use http::{HeaderValue, Request, Response, Uri};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadBuf};

use super::connections::Connection;
use super::response_body::ResponseBody;

/// Frames that are ready together are sent in one write, until it has this size.
const BATCH_BYTES: usize = 16 << 10;
/// A client has nothing to send during the response, and is disconnected once it has sent this much.
const MAX_IGNORED_BYTES: usize = 64 << 10;
const PLACEHOLDER_REQUEST: &[u8] = b"GET / HTTP/1.1\r\n\r\n";
const LAST_PLACEHOLDER_REQUEST: &[u8] = b"GET / HTTP/1.1\r\nconnection: close\r\n\r\n";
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
    /// The answer to the placeholder request.
    resumed: Mutex<Option<Box<Response<ResponseBody>>>>,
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
        self.request(Waiting::LongPoll { response, is_last });
        std::future::pending().await
    }

    /// Returns the response of a long poll, if the request that hyper has just read is its placeholder.
    pub(super) fn take_resumed(&self) -> Option<Box<Response<ResponseBody>>> {
        self.resumed.lock().take()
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

/// Sends `body` in chunked encoding until it ends or the client disconnects.
pub(super) async fn send_body(mut socket: impl AsyncRead + AsyncWrite + Unpin, body: Body) -> io::Result<()> {
    let mut frames = body.into_data_stream().fuse();
    let (mut ignored, mut ignored_bytes) = ([0; 32], 0);
    while !frames.is_done() {
        let mut next = tokio::select! {
            frame = frames.next() => frame,
            read = socket.read(&mut ignored) => match read? {
                count if count == 0 || ignored_bytes > MAX_IGNORED_BYTES => return Ok(()),
                count => {
                    ignored_bytes += count;
                    continue;
                }
            },
        };
        let mut batch = Vec::new();
        while let Some(frame) = next.take() {
            append_chunk(&mut batch, &frame.map_err(io::Error::other)?)?;
            if batch.len() < BATCH_BYTES {
                next = frames.next().now_or_never().flatten();
            }
        }
        if frames.is_done() {
            batch.extend_from_slice(b"0\r\n\r\n");
        }
        socket.write_all(&batch).await?;
        socket.flush().await?;
    }
    socket.shutdown().await
}

fn append_chunk(batch: &mut Vec<u8>, data: &[u8]) -> io::Result<()> {
    // An empty chunk would end the body.
    if !data.is_empty() {
        batch.reserve(data.len() + 16);
        io::Write::write_fmt(batch, format_args!("{:X}\r\n", data.len()))?;
        batch.extend_from_slice(data);
        batch.extend_from_slice(b"\r\n");
    }
    Ok(())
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

    /// Completes if the client disconnects. Like hyper, it stops reading once the client has begun its next request.
    pub(super) async fn disconnected(&mut self) {
        if self.unread.is_empty() {
            let mut next = [0; 1];
            if !matches!(self.socket.read(&mut next).await, Ok(1)) {
                return;
            }
            self.unread = Bytes::copy_from_slice(&next);
        }
        std::future::pending::<()>().await;
    }

    /// Makes `response` the first thing that the next instance of hyper sends.
    pub(super) fn resume(&mut self, response: Response<ResponseBody>, is_last: bool) {
        let request = if is_last {
            LAST_PLACEHOLDER_REQUEST
        } else {
            PLACEHOLDER_REQUEST
        };
        self.unread = [request, &self.unread].concat().into();
        *self.takeover.resumed.lock() = Some(Box::new(response));
    }
}

impl<S> Drop for LentSocket<S> {
    /// A long poll refers to its `Takeover`, so one that was never taken over would stay there for good.
    fn drop(&mut self) {
        let waiting = self.takeover.waiting.lock().take();
        drop(waiting);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_poll_ends_with_a_connection_that_broke_before_the_takeover() {
        let takeover = Arc::<Takeover>::default();
        let socket = LentSocket::new(tokio::io::empty(), Arc::clone(&takeover));
        let own = Arc::clone(&takeover);
        let response = async move {
            let _own = own;
            std::future::pending().await
        };
        takeover.request(Waiting::LongPoll {
            response: response.boxed(),
            is_last: false,
        });
        drop(socket);
        assert_eq!(Arc::strong_count(&takeover), 1);
    }
}
