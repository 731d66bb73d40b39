//! Drains an unread request body after an early response, so that a client that is still sending can receive it.
//!
//! Closing an HTTP/1 connection while the client is still sending makes it see a connection reset instead of the
//! response (RFC 9112, section 9.6). HTTP/2 resets only the stream, and needs no draining.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use http::header::EXPECT;
use http::{Request, Version};
use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Frame, SizeHint};
use tokio::sync::oneshot;
use tokio::time::timeout;

/// Maximum wait for the next chunk of the body.
const STALL_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum wait for the whole body. Its size is not limited, because draining takes no memory.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
/// Largest unread body that leaves the connection open for the next request. Beyond it, reconnecting is cheaper for the
/// client than sending the rest.
const MAX_KEEP_ALIVE_BYTES: u64 = 64 << 10;

/// The part of a request body that the handler did not read.
pub(crate) struct UnreadBody {
    receiver: Option<oneshot::Receiver<Body>>,
    expects_continue: bool,
}

impl UnreadBody {
    /// Returns `None` if nothing is left to read. Call this after the handler has dropped the request.
    pub(super) fn into_drain(self) -> Option<Drain> {
        let body = self.receiver?.try_recv().ok().filter(|body| !body.is_end_stream())?;
        let is_small = body
            .size_hint()
            .upper()
            .is_some_and(|bytes| bytes <= MAX_KEEP_ALIVE_BYTES);
        Some(Drain {
            body,
            // A client that waits for `100 Continue` may send its next request instead of the body.
            should_close_connection: !is_small || self.expects_continue,
        })
    }
}

/// The rest of a request body. hyper keeps the connection open until it is read or dropped.
pub(super) struct Drain {
    body: Body,
    /// Whether the response needs `Connection: close`, which tells the client to stop sending.
    pub(super) should_close_connection: bool,
}

impl Drain {
    pub(super) async fn run(mut self) {
        let discarded = async { while let Ok(Some(Ok(_))) = timeout(STALL_TIMEOUT, self.body.frame()).await {} };
        if timeout(DRAIN_TIMEOUT, discarded).await.is_err() {
            tracing::debug!("timed out draining the body of an answered request");
        }
    }
}

/// Wraps the body so that its unread part is handed back when the handler drops it. Skipped for HTTP/2.
pub(crate) fn track_unread_body(request: Request<Body>) -> (Request<Body>, UnreadBody) {
    let mut unread = UnreadBody {
        receiver: None,
        expects_continue: false,
    };
    if request.version() > Version::HTTP_11 || request.body().is_end_stream() {
        return (request, unread);
    }
    let (sender, receiver) = oneshot::channel();
    unread.receiver = Some(receiver);
    unread.expects_continue = request.headers().contains_key(EXPECT);
    let wrapped = request.map(|body| {
        Body::new(ReturnOnDrop {
            body,
            sender: Some(sender),
        })
    });
    (wrapped, unread)
}

/// A request body that hands its unread part to the matching `UnreadBody` when it is dropped.
struct ReturnOnDrop {
    body: Body,
    sender: Option<oneshot::Sender<Body>>,
}

impl hyper::body::Body for ReturnOnDrop {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        if !matches!(frame, Some(Ok(_))) {
            self.sender = None;
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for ReturnOnDrop {
    fn drop(&mut self) {
        if let Some(sender) = self.sender.take() {
            // The receiver is gone if the connection has closed.
            let _ = sender.send(std::mem::take(&mut self.body));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use futures::{FutureExt as _, StreamExt as _, stream};

    use super::*;

    async fn drain(frames: impl futures::Stream<Item = Result<Bytes, axum::Error>> + Send + 'static) {
        let (request, unread) = track_unread_body(Request::new(Body::from_stream(frames)));
        drop(request);
        unread.into_drain().expect("the body is unread").run().await;
    }

    #[tokio::test]
    async fn drains_body_far_over_the_size_limit() {
        let (sent, chunk) = (Arc::new(AtomicUsize::new(0)), Bytes::from(vec![0; 1 << 20]));
        let counted = Arc::clone(&sent);
        let chunks = stream::iter(0..200).map(move |_| {
            counted.fetch_add(1, Ordering::SeqCst);
            Ok(chunk.clone())
        });
        drain(chunks).await;
        assert_eq!(sent.load(Ordering::SeqCst), 200);
    }

    #[tokio::test]
    async fn drain_waits_for_slow_but_not_stalled_client() {
        let sent = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&sent);
        let slow = stream::iter(0..5).then(move |_| {
            counted.fetch_add(1, Ordering::SeqCst);
            // A slow client, well within the stall timeout.
            tokio::time::sleep(STALL_TIMEOUT / 4).map(|()| Ok(Bytes::from_static(b"x")))
        });
        let stopped = stream::iter([Ok(Bytes::from_static(b"x"))]).chain(stream::pending());
        let both = futures::future::join(drain(slow), drain(stopped));
        let ended = timeout(DRAIN_TIMEOUT, both).await;
        assert!(ended.is_ok(), "a stalled client is abandoned");
        assert_eq!(sent.load(Ordering::SeqCst), 5, "the slow client is drained");
    }
}
