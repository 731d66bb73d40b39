//! A fault-injecting proxy between the operator and the API server. It counts requests and can lose responses, reject
//! or delay requests, hang, serve stale lists and repeat watch events.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Response};
use futures::{StreamExt as _, TryStreamExt as _};
use http::{Method, StatusCode, header};
use kube::{Client, Config};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::AbortOnDropHandle;

const MAX_BODY_BYTES: usize = 64 << 20;

/// Stops on drop.
pub(crate) struct Proxy {
    pub(crate) url: String,
    state: Arc<ProxyState>,
    _task: AbortOnDropHandle<()>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ProxyMode {
    Passthrough,
    /// Fails one request in every few.
    Faulty,
    /// Answers the first N writes to each path with 409 Conflict.
    Conflicts(usize),
    /// Hangs all connections from a given request on, which simulates a crash of the operator.
    CrashAt(CrashPoint),
}

/// The request at which the operator is cut off.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CrashPoint {
    /// 1-based position among the matching requests.
    pub(crate) position: usize,
    /// Whether that request still reaches the API server.
    pub(crate) is_forwarded: bool,
    /// Only requests whose path contains this text match.
    pub(crate) path_fragment: String,
    pub(crate) only_writes: bool,
}

struct ProxyState {
    client: Client,
    mode: ProxyMode,
    /// Cancelling this makes all currently open connections hang.
    connections: Mutex<CancellationToken>,
    matched: AtomicUsize,
    watched: AtomicUsize,
    listed: AtomicUsize,
    /// Index of the next fault, for each path and for reads and writes separately.
    next_fault: Mutex<BTreeMap<String, usize>>,
    counts: Mutex<BTreeMap<String, usize>>,
    /// Every request other than watches, in order of arrival.
    calls: Mutex<Vec<String>>,
    /// Calls that start with this text wait until the token is cancelled.
    held: Mutex<Option<(String, CancellationToken)>>,
    /// The next call that equals this text gets a 429 with `Retry-After`.
    throttled: Mutex<Option<String>>,
    lists: Mutex<BTreeMap<String, Bytes>>,
}

/// A fault for one request. Tests match on the variant names in `Proxy::counts`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// The request is forwarded, but the response is lost.
    AnswerLost,
    Refused(StatusCode),
    Slow,
    /// A list request gets the previous response.
    Stale,
    /// The response never arrives.
    Frozen,
}

/// List requests are rare, so they have their own, denser fault cycle.
const LIST_FAULTS: [Option<Fault>; 4] = [
    None,
    Some(Fault::Stale),
    Some(Fault::Refused(StatusCode::GONE)),
    Some(Fault::Stale),
];

/// The fault cycle for each path, with at most two failures in a row regardless of other traffic. Each path starts at a
/// different offset, so that every fault occurs.
const FAULTS: [Option<Fault>; 13] = [
    None,
    Some(Fault::AnswerLost),
    None,
    Some(Fault::Refused(StatusCode::CONFLICT)),
    None,
    Some(Fault::Refused(StatusCode::TOO_MANY_REQUESTS)),
    None,
    Some(Fault::AnswerLost),
    Some(Fault::Refused(StatusCode::INTERNAL_SERVER_ERROR)),
    None,
    Some(Fault::Slow),
    None,
    Some(Fault::Frozen),
];

impl Proxy {
    pub(crate) async fn start(mut config: Config, mode: ProxyMode) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
        let url = format!("http://{}", listener.local_addr().expect("it is bound"));
        config.default_retry = false;
        let state = Arc::new(ProxyState {
            client: Client::try_from(config).expect("a client can be built"),
            mode,
            connections: Mutex::default(),
            matched: AtomicUsize::new(0),
            watched: AtomicUsize::new(0),
            listed: AtomicUsize::new(0),
            next_fault: Mutex::default(),
            counts: Mutex::default(),
            calls: Mutex::default(),
            held: Mutex::default(),
            throttled: Mutex::default(),
            lists: Mutex::default(),
        });
        let router = Router::new().fallback(handle).with_state(Arc::clone(&state));
        let task = tokio::spawn(async move {
            axum::serve(listener, router).await.expect("it serves until the end");
        });
        Self {
            url,
            state,
            _task: AbortOnDropHandle::new(task),
        }
    }

    pub(crate) fn config(&self) -> Config {
        Config::new(self.url.parse().expect("a URL"))
    }

    /// Returns the number of requests so far by method and resource, and of faults by name.
    pub(crate) fn counts(&self) -> BTreeMap<String, usize> {
        self.state.counts.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns the kinds of write requests so far, other than to the Lease.
    pub(crate) fn writes(&self) -> Vec<String> {
        let counts = self.counts().into_keys();
        let verbs = ["POST ", "PUT ", "PATCH ", "DELETE "];
        let is_write = |call: &String| verbs.iter().any(|verb| call.starts_with(verb));
        counts
            .filter(|call| is_write(call) && !call.ends_with(" leases"))
            .collect()
    }

    /// Returns how often exactly this request was made, such as `GET configmaps/one`.
    pub(crate) fn calls(&self, call: &str) -> usize {
        self.call_log().iter().filter(|made| *made == call).count()
    }

    pub(crate) fn call_log(&self) -> Vec<String> {
        self.state.calls.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Delays the calls that start with `prefix` until the guard is dropped.
    pub(crate) fn hold(&self, prefix: &str) -> DropGuard {
        let released = CancellationToken::new();
        *self.state.held.lock().unwrap_or_else(PoisonError::into_inner) = Some((prefix.to_owned(), released.clone()));
        released.drop_guard()
    }

    /// Rejects the next such call as priority and fairness would.
    pub(crate) fn throttle(&self, call: &str) {
        *self.state.throttled.lock().unwrap_or_else(PoisonError::into_inner) = Some(call.to_owned());
    }

    pub(crate) async fn wait_for_crash(&self) {
        self.state.connection_token().cancelled_owned().await;
    }

    /// Makes the currently open connections hang without closing them. New connections work.
    pub(crate) fn freeze(&self) {
        let mut open = self.state.connections.lock().unwrap_or_else(PoisonError::into_inner);
        std::mem::take(&mut *open).cancel();
    }
}

impl ProxyState {
    fn connection_token(&self) -> CancellationToken {
        self.connections.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn is_faulty(&self) -> bool {
        self.mode == ProxyMode::Faulty
    }

    /// If `request` is the crash point, returns whether it is still forwarded.
    fn check_crash_point(&self, request: &Request) -> Option<bool> {
        let ProxyMode::CrashAt(crash_point) = &self.mode else {
            return None;
        };
        let path = request.uri().path();
        let is_read = request.method() == Method::GET;
        // Lease requests match only if the crash point is about leases.
        let fits = path.contains(&crash_point.path_fragment)
            && path.contains("/leases") == crash_point.path_fragment.contains("/leases");
        let counts = fits && !(crash_point.only_writes && is_read);
        let is_last = counts && self.matched.fetch_add(1, Ordering::Relaxed) + 1 == crash_point.position;
        is_last.then_some(crash_point.is_forwarded)
    }

    fn record_call(&self, request: &Request) -> String {
        let namespaced = request.uri().path().split("/namespaces/").nth(1);
        let (_, object) = namespaced.and_then(|rest| rest.split_once('/')).unwrap_or_default();
        let mut calls = self.calls.lock().unwrap_or_else(PoisonError::into_inner);
        let call = format!("{} {object}", request.method());
        calls.push(call.clone());
        call
    }

    fn take_throttle(&self, call: &str) -> bool {
        let mut throttled = self.throttled.lock().unwrap_or_else(PoisonError::into_inner);
        throttled.take_if(|throttled| throttled == call).is_some()
    }

    fn count(&self, what: String) {
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        *counts.entry(what).or_default() += 1;
    }

    /// Picks the fault for `request`, if any. Lease requests are spared, because leader election has its own tests.
    fn pick_fault(&self, request: &Request) -> Option<Fault> {
        let is_read = request.method() == Method::GET;
        if request.uri().path().contains("/leases") {
            return None;
        }
        if let ProxyMode::Conflicts(max_conflicts) = self.mode {
            let mut next = self.next_fault.lock().unwrap_or_else(PoisonError::into_inner);
            let calls = next.entry(request.uri().path().to_owned()).or_default();
            *calls += usize::from(!is_read);
            return (!is_read && *calls <= max_conflicts).then_some(Fault::Refused(StatusCode::CONFLICT));
        }
        if !self.is_faulty() {
            return None;
        }
        if is_list(request) {
            return LIST_FAULTS[self.listed.fetch_add(1, Ordering::Relaxed) % LIST_FAULTS.len()];
        }
        let key = format!("{is_read} {}", request.uri().path());
        let mut next = self.next_fault.lock().unwrap_or_else(PoisonError::into_inner);
        let first = next.len();
        let next = next.entry(key).or_insert(first);
        let fault = FAULTS[*next % FAULTS.len()];
        *next += 1;
        let fault = fault?;
        let fits = fault != Fault::Refused(StatusCode::CONFLICT) || !is_read;
        fits.then_some(fault)
    }
}

fn is_list(request: &Request) -> bool {
    request.uri().query().is_some_and(|query| query.contains("limit="))
}

/// Labels a request, such as `PATCH publishrequests/status` for
/// `/apis/confman.io/v1alpha1/namespaces/apps/publishrequests/one/status`.
fn request_label(request: &Request) -> String {
    let segments = request.uri().path().split('/');
    let mut parts = segments.skip_while(|part| *part != "namespaces").skip(2);
    let (resource, subresource) = (parts.next().unwrap_or("other"), parts.nth(1));
    let below = subresource.map_or_default(|name| format!("/{name}"));
    format!("{} {resource}{below}", request.method())
}

async fn handle(State(state): State<Arc<ProxyState>>, request: Request) -> Response {
    let open = state.connection_token();
    match open.run_until_cancelled(respond(&state, request, &open)).await {
        Some(response) => response,
        None => std::future::pending().await,
    }
}

async fn respond(state: &ProxyState, request: Request, open: &CancellationToken) -> Response {
    if request.uri().query().is_some_and(|query| query.contains("watch=true")) {
        return watch(state, request, open.clone()).await;
    }
    state.count(request_label(&request));
    let call = state.record_call(&request);
    let held = state.held.lock().unwrap_or_else(PoisonError::into_inner).clone();
    if let Some((_, released)) = held.filter(|(prefix, _)| call.starts_with(prefix)) {
        released.cancelled().await;
    }
    if state.take_throttle(&call) {
        return (
            [(header::RETRY_AFTER, "1")],
            error_response(StatusCode::TOO_MANY_REQUESTS),
        )
            .into_response();
    }
    if let Some(is_forwarded) = state.check_crash_point(&request) {
        if is_forwarded {
            drop(forward(state, request).await);
        }
        open.cancel();
        return std::future::pending().await;
    }
    let (fault, path) = (state.pick_fault(&request), request.uri().to_string());
    if let Some(fault) = fault.filter(|fault| *fault != Fault::Stale) {
        state.count(format!("{fault:?}"));
    }
    match fault {
        Some(Fault::Refused(status)) => return error_response(status),
        Some(Fault::Slow) => tokio::time::sleep(Duration::from_millis(1500)).await,
        Some(Fault::Stale) => {
            let lists = state.lists.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some(old) = lists.get(&path) {
                state.count("Stale".to_owned());
                return ([(header::CONTENT_TYPE, "application/json")], old.clone()).into_response();
            }
        }
        Some(Fault::Frozen) => return std::future::pending().await,
        Some(Fault::AnswerLost) | None => {}
    }
    let is_listing = is_list(&request);
    let (status, body) = forward(state, request).await;
    if fault == Some(Fault::AnswerLost) {
        let broken = futures::stream::iter([Err::<Bytes, _>(std::io::Error::other("the connection broke"))]);
        return Body::from_stream(broken).into_response();
    }
    let bytes = to_bytes(body, MAX_BODY_BYTES).await.unwrap_or_default();
    if is_listing && status == StatusCode::OK {
        let mut lists = state.lists.lock().unwrap_or_else(PoisonError::into_inner);
        lists.insert(path, bytes.clone());
    }
    (status, [(header::CONTENT_TYPE, "application/json")], bytes).into_response()
}

fn error_response(status: StatusCode) -> Response {
    (status, axum::Json(failure_status(status))).into_response()
}

fn failure_status(status: StatusCode) -> Value {
    json!({"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": status.as_u16(),
        "reason": status.canonical_reason().unwrap_or_default().replace(' ', ""), "message": "the proxy says no"})
}

async fn forward(state: &ProxyState, request: Request) -> (StatusCode, Body) {
    let (parts, body) = request.into_parts();
    let bytes = to_bytes(body, MAX_BODY_BYTES).await.unwrap_or_default();
    let mut passed = http::Request::builder().method(parts.method).uri(parts.uri);
    for name in [header::ACCEPT, header::CONTENT_TYPE] {
        if let Some(value) = parts.headers.get(&name) {
            passed = passed.header(name, value);
        }
    }
    let passed = passed.body(kube::client::Body::from(bytes)).expect("a request");
    match state.client.send(passed).await {
        Ok(response) => (response.status(), Body::new(response.into_body())),
        Err(error) => (StatusCode::BAD_GATEWAY, Body::from(error.to_string())),
    }
}

/// Proxies a watch. In faulty mode, every third watch fails with 410 Gone, and the others repeat each event and replay
/// the previous one.
async fn watch(state: &ProxyState, request: Request, open: CancellationToken) -> Response {
    state.count(format!("WATCH {}", request_label(&request)));
    if state.is_faulty() && state.watched.fetch_add(1, Ordering::Relaxed) % 3 == 2 {
        state.count("WatchGone".to_owned());
        // Like the API server: the watch starts, and its only event is the error.
        let event = json!({"type": "ERROR", "object": failure_status(StatusCode::GONE)});
        return format!("{event}\n").into_response();
    }
    let (status, body) = forward(state, request).await;
    if !state.is_faulty() {
        let events = futures::stream::unfold((body.into_data_stream(), open), |(mut events, open)| async move {
            let next = open.run_until_cancelled(events.next()).await;
            match next {
                Some(next) => next.map(|chunk| (chunk, (events, open))),
                // A hung watch does not end either.
                None => std::future::pending().await,
            }
        });
        return (status, Body::from_stream(events)).into_response();
    }
    let (mut rest, mut last) = (Vec::new(), Vec::new());
    let events = body.into_data_stream().map_ok(move |chunk| {
        rest.extend_from_slice(&chunk);
        let mut events = Vec::new();
        while let Some(end) = rest.iter().position(|byte| *byte == b'\n') {
            let event: Vec<u8> = rest.drain(..=end).collect();
            for again in [&event, &event, &last, &event] {
                events.extend_from_slice(again);
            }
            last = event;
        }
        Bytes::from(events)
    });
    (status, Body::from_stream(events.boxed())).into_response()
}
