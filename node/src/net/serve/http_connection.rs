//! Serves HTTP/1 or HTTP/2 on one accepted connection, until it ends, idles or must close.

use std::convert::Infallible;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use confman_api::limits;
use futures::FutureExt as _;
use futures::future::Either;
use http::header::CONNECTION;
use http::{HeaderValue, Method, Request, Response, Version};
use hyper::body::Incoming;
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _};
use tokio_util::sync::CancellationToken;

use super::FlowControlWindows;
use super::connections::Connection;
use super::direct_response::{send_body, send_response};
use super::responder::{Client, Responder};
use super::response_body::{ResponseBody, StreamExecutor};
use super::takeover::{self, LentSocket, LongLived, Takeover, Waiting};
use super::write_timeout::WriteTimeout;
use crate::auth::certificates::CertificateChain;
use crate::net::linger;
use crate::net::proxies::TrustedProxies;

/// Size of an HTTP/1 connection's read buffer. Headers that exceed [`limits::HEADER`] but fit in the buffer get a
/// problem response.
const READ_BUFFER_BYTES: usize = 64 * 1024;
/// How long a client may go without reading any of a response.
pub(super) const STALL_TIMEOUT: Duration = limits::STALL_TIMEOUT.duration();
/// How long a connection may stay open without a request.
pub(super) const IDLE_TIMEOUT: Duration = limits::HEADER_TIMEOUT.duration();

/// The HTTP settings of a port.
pub(super) struct Protocols {
    http1: http1::Builder,
    http2: http2::Builder<StreamExecutor>,
}

impl Protocols {
    pub(super) fn new(stall_timeout: Duration, windows: FlowControlWindows) -> Self {
        let setting = |value: usize| u32::try_from(value).unwrap_or(u32::MAX);
        let mut http1 = http1::Builder::new();
        http1
            .timer(TokioTimer::new())
            .header_read_timeout(IDLE_TIMEOUT)
            .max_buf_size(READ_BUFFER_BYTES);
        let mut http2 = http2::Builder::new(StreamExecutor(stall_timeout));
        http2
            .timer(TokioTimer::new())
            .initial_stream_window_size(setting(windows.stream))
            .initial_connection_window_size(setting(windows.connection))
            .max_concurrent_streams(setting(limits::STREAMS_PER_CONNECTION.value))
            .max_header_list_size(setting(READ_BUFFER_BYTES))
            .keep_alive_interval(Duration::from_secs(10))
            .keep_alive_timeout(Duration::from_secs(10));
        Self { http1, http2 }
    }
}

/// What a connection knows about its other end.
pub(super) struct ClientInfo {
    pub(super) remote: IpAddr,
    pub(super) proxies: TrustedProxies,
    pub(super) connection: Connection,
    pub(super) is_tls: bool,
    pub(super) certificates: Option<CertificateChain>,
    /// How long the connection may stay idle. Does not apply to clients that presented a certificate.
    pub(super) idle_timeout: Duration,
}

/// What the task of a connection shares with its requests.
struct Session {
    router: Arc<dyn Responder>,
    client: ClientInfo,
    takeover: Arc<Takeover>,
    stop: CancellationToken,
}

pub(super) fn serve_http<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    stream: S,
    protocols: Arc<Protocols>,
    router: Arc<dyn Responder>,
    client: ClientInfo,
    stop: CancellationToken,
) -> impl Future<Output = ()> {
    let takeover = Arc::<Takeover>::default();
    let socket = LentSocket::new(WriteTimeout::new(stream, STALL_TIMEOUT), Arc::clone(&takeover));
    let session = Arc::new(Session {
        router,
        client,
        takeover,
        stop,
    });
    // Not an `async fn`, whose future would keep room for its arguments as long as the connection lasts.
    serve_session(Box::new(socket), protocols, session).map(|result| {
        if let Err(error) = result {
            tracing::debug!(%error, "a connection broke");
        }
    })
}

/// The futures that only an active connection needs are boxed, so that they take no room while it waits.
async fn serve_session<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    mut socket: Box<LentSocket<S>>,
    protocols: Arc<Protocols>,
    session: Arc<Session>,
) -> Result<(), axum::BoxError> {
    let Some(is_http2) = Box::pin(session.wait_for_first_bytes(socket.is_http2())).await else {
        return Ok(());
    };

    let service = || {
        let session = Arc::clone(&session);
        service_fn(move |request| session.call(request).map(Ok::<_, Infallible>))
    };
    if is_http2? {
        let mut served = Box::pin(protocols.http2.serve_connection(TokioIo::new(socket), service()));
        return Ok(Box::pin(session.run(served.as_mut(), http2::Connection::graceful_shutdown)).await?);
    }

    loop {
        let mut served = Box::new(protocols.http1.serve_connection(TokioIo::new(socket), service()));
        let result = Box::pin(session.run(Pin::new(&mut *served), http1::Connection::graceful_shutdown)).await;
        let waiting;
        (socket, waiting) = take_over(served.into_parts());

        match waiting {
            None => return Ok(result?),
            Some(Waiting::Stream(body)) => return Ok(Box::pin(send_body(socket, body)).await?),
            Some(Waiting::LongPoll { response, is_last }) => {
                drop(result);
                let response = tokio::select! {
                    biased;
                    response = response => response,
                    () = socket.disconnected() => return Ok(()),
                };

                let is_last = is_last || session.stop.is_cancelled();
                if !Box::pin(send_response(&mut socket, response, is_last)).await?
                    || !Box::pin(session.wait_for_request(&mut socket)).await
                {
                    return Ok(());
                }
            }
        }
    }
}

fn take_over<S: AsyncRead + Unpin, H>(
    parts: http1::Parts<TokioIo<Box<LentSocket<S>>>, H>,
) -> (Box<LentSocket<S>>, Option<Waiting>) {
    let mut socket = parts.io.into_inner();
    let waiting = socket.take_over(&parts.read_buf);
    (socket, waiting)
}

impl Session {
    async fn should_close(&self) {
        tokio::select! {
            () = self.client.connection.eviction_token().cancelled() => {}
            () = self.wait_until_idle() => {}
        }
    }

    /// Never completes for a client that presented a certificate.
    async fn wait_until_idle(&self) {
        let client = &self.client;
        if client.certificates.is_some() {
            std::future::pending::<()>().await;
        }
        client.connection.wait_until_idle(client.idle_timeout).await;
    }

    /// Waits for `first_bytes`, unless the port stops or the client stays idle. An eviction does not end the wait,
    /// because clients retry a request on a reused connection that closes, but not on a new one.
    async fn wait_for_first_bytes<T>(&self, first_bytes: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            // A request that has arrived is answered even if the port stops at the same time.
            biased;
            output = first_bytes => Some(output),
            () = self.stop.cancelled() => None,
            () = self.wait_until_idle() => None,
        }
    }

    /// Returns `true` once the next request has arrived, or else closes `socket`.
    async fn wait_for_request<S: AsyncRead + AsyncWrite + Unpin>(&self, socket: &mut LentSocket<S>) -> bool {
        let has_request = tokio::select! {
            biased;
            head = socket.read_next_head() => head.is_some_and(|is_whole| is_whole || self.client.connection.has_slot()),
            () = self.stop.cancelled() => false,
            () = self.client.connection.eviction_token().cancelled() => false,
            () = tokio::time::sleep(self.client.idle_timeout) => false,
        };
        if !has_request {
            // The client may be gone already.
            let _ = socket.shutdown().await;
        }
        has_request
    }

    /// Runs hyper's connection `served` to its end, and calls `shut_down` once it should close.
    async fn run<C: Future<Output = hyper::Result<()>>>(
        &self,
        mut served: Pin<&mut C>,
        shut_down: fn(Pin<&mut C>),
    ) -> hyper::Result<()> {
        tokio::select! {
            // A connection that is shut down before it has read a request that has begun would not answer it.
            biased;
            result = served.as_mut() => result,
            () = self.stop.cancelled() => {
                shut_down(served.as_mut());
                served.await
            }
            () = self.should_close() => {
                shut_down(served.as_mut());
                // Give the client `idle_timeout` to read its remaining responses, then close the connection.
                tokio::time::timeout(self.client.idle_timeout, served).await.unwrap_or(Ok(()))
            }
        }
    }

    fn call(&self, mut request: Request<Incoming>) -> impl Future<Output = Response<ResponseBody>> + use<> {
        // Responses to HEAD and to other versions are not chunked.
        if request.version() != Version::HTTP_11 || request.method() != Method::GET {
            return Either::Left(self.respond(request, None));
        }
        let takeover = Arc::clone(&self.takeover);
        if !takeover::may_be_long_poll(&request) {
            return Either::Left(self.respond(request, Some(takeover)));
        }
        takeover::copy_head(&mut request);
        let (connection, is_last) = (self.client.connection.clone(), takeover::is_last_request(&request));
        let response = self.respond(request, None).boxed();
        Either::Right(async move { takeover.take_if_parked(&connection, response, is_last).await }.boxed())
    }

    fn respond(
        &self,
        request: Request<Incoming>,
        takeover: Option<Arc<Takeover>>,
    ) -> impl Future<Output = Response<ResponseBody>> + use<> {
        let (info, version) = (&self.client, request.version());
        // Unlike a wrapped body, an empty one needs no allocation.
        let request = request.map(|body| {
            if body.is_end_stream() {
                Body::empty()
            } else {
                Body::new(body)
            }
        });
        let (request, unread) = linger::track_unread_body(request);
        let in_flight = info.connection.begin_request();
        let client = Client {
            address: info.proxies.client_address(info.remote, request.headers()),
            connection: info.connection.clone(),
            is_tls: info.is_tls,
            certificates: info.certificates.clone(),
        };

        self.router.respond(request, client).map(move |mut response| {
            let drain = unread.into_drain();
            let should_close = drain.as_ref().is_some_and(|drain| drain.should_close_connection);
            if version < Version::HTTP_2 && (should_close || in_flight.should_close_connection()) {
                response
                    .headers_mut()
                    .insert(CONNECTION, HeaderValue::from_static("close"));
            }

            // hyper reads the body that is being drained, so it must keep the connection.
            if let Some(drain) = drain {
                let still_in_flight = in_flight.extend();
                tokio::spawn(async move {
                    drain.run().await;
                    drop(still_in_flight);
                });
            } else if let Some(takeover) = takeover
                && response.extensions().get::<LongLived>().is_some()
            {
                response = response.map(|body| takeover.take_stream(body));
            }

            response.map(|body| ResponseBody::new(body, version, in_flight))
        })
    }
}
