//! Tests of the idle and stall timeouts, of long-lived responses and long polls, and of responses that precede the request body.

use axum::Router;
use axum::body::Body;
use axum::routing::{get, put};
use futures::{Stream, StreamExt as _, stream};
use http::header::CONNECTION;
use http::{Request, StatusCode};
use http_body_util::{BodyExt as _, Empty};
use hyper::client::conn::http2::{self, SendRequest};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;

use super::responder::Client;
use super::takeover::LongLived;
use super::*;

const SHORT_TIMEOUT: Duration = Duration::from_millis(100);
/// The client's flow control window: how much of a response it buffers without reading.
const CLIENT_WINDOW_BYTES: u32 = 1000;

fn connect(router: &Router) -> DuplexStream {
    connect_until(router, CancellationToken::new())
}

fn connect_until(router: &Router, stop: CancellationToken) -> DuplexStream {
    connect_with_timeout(router, stop, SHORT_TIMEOUT)
}

fn connect_with_timeout(router: &Router, stop: CancellationToken, timeout: Duration) -> DuplexStream {
    accept(router, stop, timeout).0
}

/// Returns the client's end of a new connection, and the server's handle to it.
fn accept(router: &Router, stop: CancellationToken, timeout: Duration) -> (DuplexStream, Connection) {
    let (server_side, client_side) = duplex(1 << 16);
    let address = std::net::Ipv4Addr::LOCALHOST.into();
    let is_proxy = false;
    let pool = ConnectionPool::new(ConnectionLimits::default());
    let connection = Connection::new(&pool, Peer { address, is_proxy });
    let client = ClientInfo {
        remote: address,
        proxies: TrustedProxies::default(),
        connection: connection.clone(),
        is_tls: false,
        certificates: None,
        idle_timeout: timeout,
    };
    let router = Arc::new(router.clone());
    tokio::spawn(async move {
        let protocols = Arc::new(Protocols::new(timeout, FlowControlWindows::WIDE));
        serve_http(server_side, protocols, router, client, stop).await;
    });
    (client_side, connection)
}

/// Returns an HTTP/2 client, and a task that ends when its connection closes.
async fn connect_http2(router: &Router) -> (SendRequest<Empty<bytes::Bytes>>, JoinHandle<hyper::Result<()>>) {
    start_http2(connect(router)).await
}

async fn start_http2(stream: DuplexStream) -> (SendRequest<Empty<bytes::Bytes>>, JoinHandle<hyper::Result<()>>) {
    let stream = TokioIo::new(stream);
    let mut client = http2::Builder::new(TokioExecutor::new());
    let client = client
        .initial_stream_window_size(CLIENT_WINDOW_BYTES)
        .handshake(stream)
        .await;
    let (sender, connection) = client.expect("the other side speaks HTTP/2");
    (sender, tokio::spawn(connection))
}

fn get_request(path: &str) -> Request<Empty<bytes::Bytes>> {
    let request = Request::get(format!("http://node{path}"));
    request.body(Empty::new()).expect("a request")
}

/// A body that cancels `dropped` when it is dropped.
fn tracked_body(chunks: impl Stream<Item = Vec<u8>> + Send + 'static, dropped: CancellationToken) -> Body {
    let guard = dropped.drop_guard();
    Body::from_stream(chunks.map(move |chunk| {
        let _ = &guard;
        Ok::<_, axum::Error>(chunk)
    }))
}

#[tokio::test]
async fn idle_connection_closes_but_busy_one_stays() {
    let response = CancellationToken::new();
    let response_ready = response.clone();
    let slow = move || async move {
        response_ready.cancelled().await;
        "at last"
    };
    let router = Router::new().route("/", get(slow));
    let (mut busy, _connection) = connect_http2(&router).await;
    let pending = tokio::spawn(busy.send_request(get_request("/")));

    let (_idle, connection) = connect_http2(&router).await;
    let ended = connection.await.expect("it does not panic");
    assert!(ended.is_ok(), "it closes gracefully: {ended:?}");
    for sent in ["", "PRI * HTT", "GET / HT"] {
        let mut stream = connect(&router);
        stream.write_all(sent.as_bytes()).await.expect("it is open");
        let closed = stream.read_to_end(&mut Vec::new()).await;
        assert!(closed.is_ok(), "{sent:?}");
    }

    response.cancel();
    let response = pending.await.expect("it does not panic").expect("an answer");
    let body = response.into_body().collect().await.expect("a whole answer");
    assert_eq!(body.to_bytes(), "at last");
}

#[tokio::test]
async fn unread_response_is_dropped_but_quiet_stream_stays() {
    let dropped = [CancellationToken::new(), CancellationToken::new()];
    let [large, quiet] = dropped.clone();
    let large = move || async move { tracked_body(stream::once(async { vec![0; 1 << 20] }), large) };
    let quiet = move || async move { tracked_body(stream::pending(), quiet) };
    let router = Router::new().route("/large", get(large)).route("/quiet", get(quiet));
    let (mut client, _connection) = connect_http2(&router).await;
    let [dropped, quiet_dropped] = dropped;
    let _quiet = client.send_request(get_request("/quiet")).await.expect("an answer");
    let large = client.send_request(get_request("/large")).await.expect("an answer");
    dropped.cancelled().await;
    assert!(!quiet_dropped.is_cancelled());
    assert!(large.into_body().collect().await.is_err(), "the stream is reset");
}

/// Reads a response of `size` bytes so slowly that it takes longer than `timeout`, and returns how many have arrived.
async fn read_slowly(size: usize, timeout: Duration) -> usize {
    let router = Router::new().route("/", get(move || async move { vec![0_u8; size] }));
    let stream = connect_with_timeout(&router, CancellationToken::new(), timeout);
    let (mut client, _connection) = start_http2(stream).await;
    let Ok(response) = client.send_request(get_request("/")).await else {
        return 0;
    };
    let mut chunks = response.into_body().into_data_stream();
    let (mut received, mut next_pause) = (0, 0);
    while let Some(Ok(chunk)) = chunks.next().await {
        received += chunk.len();
        // Frames can be much smaller than the window, so the pauses follow the bytes.
        if received >= next_pause {
            next_pause += CLIENT_WINDOW_BYTES as usize;
            tokio::time::sleep(timeout / 100).await;
        }
    }
    received
}

#[tokio::test]
async fn client_that_keeps_reading_outlasts_the_stall_timeout() {
    let size = 250 * CLIENT_WINDOW_BYTES as usize;
    // A busy machine can stall the client itself, so an incomplete read is repeated with a longer timeout.
    let mut received = 0;
    for factor in [2, 10, 50] {
        received = read_slowly(size, SHORT_TIMEOUT * factor).await;
        if received == size {
            break;
        }
    }
    assert_eq!(received, size);
}

fn long_lived(body: Body) -> http::Response<Body> {
    let response = http::Response::builder().header(CONNECTION, "close");
    response.extension(LongLived).body(body).expect("a response")
}

#[tokio::test]
async fn long_lived_response_is_framed_for_its_request() {
    let events = async || {
        let chunks = ["first event", "", "second"].map(|text| text.as_bytes().to_vec());
        long_lived(tracked_body(stream::iter(chunks), CancellationToken::new()))
    };
    let router = Router::new()
        .route("/", get(events))
        .route("/large", get(async || "~".repeat(200_000)));
    let chunked = "\r\n\r\nB\r\nfirst event\r\n6\r\nsecond\r\n0\r\n\r\n";
    for (request, earlier_bytes, end) in [
        ("GET / HTTP/1.1\r\n\r\n", 0, chunked),
        ("GET /large HTTP/1.1\r\n\r\nGET / HTTP/1.1\r\n\r\n", 200_000, chunked),
        ("GET / HTTP/1.0\r\n\r\n", 0, "\r\n\r\nfirst eventsecond"),
        ("HEAD / HTTP/1.1\r\n\r\n", 0, "GMT\r\n\r\n"),
    ] {
        let (mut stream, mut response) = (connect(&router), String::new());
        stream.write_all(request.as_bytes()).await.expect("it is open");
        stream.read_to_string(&mut response).await.expect("a response");
        assert_eq!(response.matches('~').count(), earlier_bytes);
        assert!(response.ends_with(end), "{request:?}: {:?}", response.replace('~', ""));
    }
}

#[tokio::test]
async fn long_lived_response_outlasts_idle_timeout_until_disconnect() {
    let dropped = CancellationToken::new();
    let tracker = dropped.clone();
    let quiet = move || async move { long_lived(tracked_body(stream::pending(), tracker)) };
    let router = Router::new().route("/", get(quiet));
    let mut stream = connect(&router);
    stream.write_all(b"GET / HTTP/1.1\r\n\r\n").await.expect("it is open");
    stream.read_u8().await.expect("a response");
    stream.write_all(b"\r\n").await.expect("it is open");
    connect(&router)
        .read_to_end(&mut Vec::new())
        .await
        .expect("a later idle connection closes");
    assert!(!dropped.is_cancelled());
    drop(stream);
    dropped.cancelled().await;
}

/// `/poll` parks its connection, and answers once `events` has a permit. It cancels `ended` when it stops waiting.
fn long_poll_router(events: &Arc<Semaphore>, ended: &CancellationToken) -> Router {
    let (events, ended) = (Arc::clone(events), ended.clone());
    let poll = async move |head: http::request::Parts| {
        let _parked = head.extensions.get::<Client>().map(|client| client.connection.park());
        let _ended = ended.drop_guard();
        events.acquire().await.expect("it is open").forget();
        format!("[{}]", head.uri)
    };
    Router::new()
        .route("/poll", get(poll))
        .route("/now", get(async || "[now]"))
        .route("/large", get(async || format!("{}[large]", "~".repeat(200_000))))
}

async fn await_idle_timeout() {
    let closed = connect(&Router::new()).read_to_end(&mut Vec::new()).await;
    closed.expect("a later idle connection closes");
}

#[tokio::test]
async fn long_polls_keep_their_connection_and_the_order_of_responses() {
    let request = |target: &str| format!("GET {target} HTTP/1.1\r\n\r\n");
    let last = "GET /poll?index=2 HTTP/1.1\r\nconnection: TE, Close\r\n\r\n";
    let all = ["/large", "/poll?index=1", "/now"].map(request).concat() + last;
    // The rest arrives with the first poll, while it waits, or partly with it.
    let first_poll_end = all.find("GET /now").expect("it is there");
    for split in [all.len(), first_poll_end, first_poll_end + 5] {
        let events = Arc::new(Semaphore::new(0));
        let (mut reader, mut writer) = tokio::io::split(connect(&long_poll_router(&events, &CancellationToken::new())));
        let send = async {
            for part in [&all[..split], &all[split..]] {
                writer.write_all(part.as_bytes()).await.expect("it is open");
                await_idle_timeout().await;
            }
            events.add_permits(1);
            await_idle_timeout().await;
            events.add_permits(1);
        };
        let mut text = String::new();
        tokio::join!(reader.read_to_string(&mut text), send)
            .0
            .expect("responses");
        let bodies = text.split('[').skip(1).filter_map(|it| Some(it.split_once(']')?.0));
        assert_eq!(
            bodies.collect::<Vec<_>>(),
            ["large", "/poll?index=1", "now", "/poll?index=2"]
        );
        assert_eq!(text.matches('~').count(), 200_000);
        assert_eq!(text.matches("connection: close").count(), 1);
    }
}

/// Requests `path` with hyper's client, and answers once the long poll has been taken over.
async fn poll_with_hyper(
    client: &mut hyper::client::conn::http1::SendRequest<Empty<bytes::Bytes>>,
    events: &Semaphore,
    path: &str,
) -> http::Response<bytes::Bytes> {
    client.ready().await.expect("it is open");
    let wake = async {
        await_idle_timeout().await;
        events.add_permits(1);
    };
    let (response, ()) = tokio::join!(client.send_request(get_request(path)), wake);
    let (head, body) = response.expect("a response").into_parts();
    http::Response::from_parts(head, body.collect().await.expect("a whole body").to_bytes())
}

#[tokio::test]
async fn long_poll_responses_are_framed_like_any_other() {
    let events = Arc::new(Semaphore::new(0));
    let awaited = Arc::clone(&events);
    let poll = async move |head: http::request::Parts| {
        let _parked = head.extensions.get::<Client>().map(|client| client.connection.park());
        awaited.acquire().await.expect("it is open").forget();
        let chunks = stream::iter([b"a".to_vec(), b"b".to_vec()]);
        match head.uri.path() {
            "/unchanged" => (StatusCode::NOT_MODIFIED, Body::empty()),
            "/missing" => (StatusCode::NOT_FOUND, Body::empty()),
            "/large" => (StatusCode::OK, Body::from(vec![b'~'; 200_000])),
            _ => (StatusCode::OK, tracked_body(chunks, CancellationToken::new())),
        }
    };
    let stream = TokioIo::new(connect(&Router::new().route("/{name}", get(poll))));
    let (mut client, connection) = hyper::client::conn::http1::handshake(stream).await.expect("it is open");
    let connection = tokio::spawn(connection);
    for (path, status, length_header, length) in [
        ("/unchanged", 304, None, 0),
        ("/missing", 404, Some("0"), 0),
        ("/large", 200, Some("200000"), 200_000),
        ("/streamed", 200, None, 2),
    ] {
        let response = poll_with_hyper(&mut client, &events, &format!("{path}?index=1")).await;
        let header = |name| response.headers().get(name).and_then(|it| it.to_str().ok());
        let found = (
            response.status().as_u16(),
            header("content-length"),
            response.body().len(),
        );
        assert_eq!(found, (status, length_header, length), "{path}");
        assert!(header("date").is_some_and(|date| date.ends_with(" GMT")), "{path}");
    }
    connection.await.expect("it does not panic").expect("it ends cleanly");
}

#[tokio::test]
async fn connection_closes_when_idle_after_a_long_poll() {
    let events = Arc::new(Semaphore::new(0));
    let mut stream = connect(&long_poll_router(&events, &CancellationToken::new()));
    let sent = stream.write_all(b"GET /poll?index=1 HTTP/1.1\r\n\r\n").await;
    sent.expect("it is open");
    await_idle_timeout().await;
    events.add_permits(1);
    let mut text = String::new();
    stream.read_to_string(&mut text).await.expect("a response");
    assert!(!text.contains("close") && text.ends_with("[/poll?index=1]"), "{text}");
}

#[tokio::test]
async fn long_poll_ends_when_its_client_disconnects() {
    let ended = CancellationToken::new();
    let mut stream = connect(&long_poll_router(&Arc::new(Semaphore::new(0)), &ended));
    let sent = stream.write_all(b"GET /poll?index=1 HTTP/1.1\r\n\r\n").await;
    sent.expect("it is open");
    await_idle_timeout().await;
    assert!(!ended.is_cancelled());
    drop(stream);
    ended.cancelled().await;
}

#[tokio::test]
async fn long_poll_is_answered_during_shutdown() {
    let (events, stop) = (Arc::new(Semaphore::new(0)), CancellationToken::new());
    let mut stream = connect_until(&long_poll_router(&events, &CancellationToken::new()), stop.clone());
    let sent = stream.write_all(b"GET /poll?index=1 HTTP/1.1\r\n\r\n").await;
    sent.expect("it is open");
    await_idle_timeout().await;
    stop.cancel();
    events.add_permits(1);
    let mut text = String::new();
    stream.read_to_string(&mut text).await.expect("a response");
    assert!(
        text.contains("connection: close") && text.ends_with("[/poll?index=1]"),
        "{text}"
    );
}

#[tokio::test]
async fn new_connection_serves_its_first_request_before_it_is_evicted() {
    let router = Router::new().route("/", get(async || "blue"));
    let (mut stream, connection) = accept(&router, CancellationToken::new(), Duration::from_mins(10));
    connection.eviction_token().cancel();
    // This runtime has one thread, so the connection's task sees the eviction before the request.
    tokio::task::yield_now().await;
    stream.write_all(b"GET / HTTP/1.1\r\n\r\n").await.expect("it is open");
    let mut text = String::new();
    stream.read_to_string(&mut text).await.expect("a response");
    assert!(text.starts_with("HTTP/1.1 200") && text.ends_with("blue"), "{text}");
}

const LARGE_BODY_BYTES: usize = 20 << 20;

/// Rejects uploads: `/` without reading the body, and `/partly` after reading some of it.
fn rejecting_router() -> Router {
    let read_partly = async |mut body: Body| {
        body.frame().await;
        StatusCode::PAYLOAD_TOO_LARGE
    };
    Router::new()
        .route("/", put(async || StatusCode::PAYLOAD_TOO_LARGE))
        .route("/partly", put(read_partly))
}

async fn send_head(path: &str, headers: &str) -> DuplexStream {
    let mut stream = connect(&rejecting_router());
    let head = format!("PUT {path} HTTP/1.1\r\n{headers}\r\n\r\n");
    stream.write_all(head.as_bytes()).await.expect("it is open");
    stream
}

async fn read_head(stream: &mut DuplexStream) -> String {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(stream.read_u8().await.expect("a response").into());
    }
    head
}

async fn assert_rejected_with_close(stream: &mut DuplexStream) {
    let head = read_head(stream).await;
    assert!(head.starts_with("HTTP/1.1 413"), "{head}");
    assert!(head.contains("connection: close\r\n"), "{head}");
}

#[tokio::test]
async fn early_response_precedes_body_and_drain_outlasts_idle_timeout() {
    let mut stream = send_head("/", &format!("content-length: {LARGE_BODY_BYTES}")).await;
    assert_rejected_with_close(&mut stream).await;
    for _ in 0..4 {
        let closed = connect(&Router::new()).read_to_end(&mut Vec::new()).await;
        closed.expect("a later idle connection closes");
        let sent = stream.write_all(&vec![0; LARGE_BODY_BYTES / 4]).await;
        sent.expect("the body is drained");
    }
    assert_eq!(stream.read(&mut [0]).await.expect("it closes"), 0);
}

#[tokio::test]
async fn early_response_reaches_client_that_sends_whole_body_first() {
    let (sized, body) = (
        format!("content-length: {LARGE_BODY_BYTES}"),
        "0".repeat(LARGE_BODY_BYTES),
    );
    let chunked = format!("{LARGE_BODY_BYTES:X}\r\n{body}\r\n0\r\n\r\n");
    for (headers, body) in [(sized.as_str(), &body), ("transfer-encoding: chunked", &chunked)] {
        for path in ["/", "/partly"] {
            let mut stream = send_head(path, headers).await;
            stream.write_all(body.as_bytes()).await.expect("the body is drained");
            assert_rejected_with_close(&mut stream).await;
        }
    }
}

#[tokio::test]
async fn early_response_skips_100_continue_but_drains_after_it() {
    let mut stream = send_head("/", "expect: 100-continue\r\ncontent-length: 5").await;
    assert_rejected_with_close(&mut stream).await;
    assert_eq!(stream.read(&mut [0]).await.expect("it closes"), 0);

    let headers = format!("expect: 100-continue\r\ncontent-length: {LARGE_BODY_BYTES}");
    let mut stream = send_head("/partly", &headers).await;
    assert!(read_head(&mut stream).await.starts_with("HTTP/1.1 100"));
    let sent = stream.write_all(&vec![0; LARGE_BODY_BYTES]).await;
    sent.expect("the body is drained");
    assert_rejected_with_close(&mut stream).await;
}

#[tokio::test]
async fn early_response_to_small_body_keeps_connection() {
    let mut stream = send_head("/", "content-length: 5").await;
    let head = read_head(&mut stream).await;
    assert!(head.starts_with("HTTP/1.1 413") && !head.contains("close"), "{head}");
    let sent = stream.write_all(b"12345GET /missing HTTP/1.1\r\n\r\n").await;
    sent.expect("it is open");
    assert!(read_head(&mut stream).await.starts_with("HTTP/1.1 404"));
}
