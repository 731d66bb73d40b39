//! The HTTPS server of the admission service: `/review`, `/workloads`, `/deploys` and `/deletions` for the API server,
//! and `/sign` for the operator. Body sizes, connection counts and durations are all bounded.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, FromRequest as _, State};
use axum::http::{StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Extension, Router};
use confman_api::access_log::{self, Entry, Event};
use confman_crds::WorkloadKind;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use hyper_util::service::TowerToHyperService;
use kube::core::admission::Operation;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;

use super::review::{AdmissionRequest, AdmissionResult, AdmissionReview, Denial, Mutation, response_json};
use super::state::Admission;
use super::{
    ServingCertificate, config_map, config_namespace, config_set, confman_cluster, deletion, emptied, login, marks,
    pod, publish_request, refusals, stored,
};
use crate::signing_api::{self, SignRequest};

/// Size limit for `/review`. A review contains the old and the new object, each up to about 3 MiB with `managedFields`.
const MAX_REVIEW_BODY_BYTES: usize = 8 * 1024 * 1024;
const MAX_SIGN_BODY_BYTES: usize = 4096;
const MAX_CONNECTIONS: u16 = 512;
/// Delay after a failed `accept`, most likely for lack of file descriptors, so that other connections can close.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for handling a review or a signing request. It is below the API server's 10 s limit, so that the user
/// sees admission's error rather than a generic timeout.
const HANDLER_TIMEOUT: Duration = Duration::from_secs(8);

/// How long to keep accepting after the stop signal, because kube-proxy briefly still routes connections here.
const SHUTDOWN_DELAY: Duration = Duration::from_secs(5);
/// Interval between HTTP/2 keep-alive pings, and also the timeout for the reply.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(20);
const MAX_HTTP2_STREAMS: u32 = 64;

#[derive(Clone, Copy)]
struct ConnectionLimits {
    /// A connection without requests is closed after this long.
    idle_timeout: Duration,
    /// Any connection is closed at this age; the API server then opens a new one.
    max_age: Duration,
    /// Time for in-flight requests to finish once the connection is closing. Also the time limit of each request.
    grace_period: Duration,
}

const CONNECTION_LIMITS: ConnectionLimits = ConnectionLimits {
    idle_timeout: Duration::from_mins(2),
    max_age: Duration::from_mins(10),
    grace_period: Duration::from_secs(10),
};

/// Serves until `stop` is cancelled, then briefly keeps accepting connections and drains in-flight requests.
pub async fn serve(
    listener: TcpListener,
    certificate: ServingCertificate,
    admission: Admission,
    stop: CancellationToken,
) {
    access_log::flush_during(serve_and_drain(listener, certificate, admission, stop)).await;
}

async fn serve_and_drain(
    listener: TcpListener,
    certificate: ServingCertificate,
    admission: Admission,
    stop: CancellationToken,
) {
    let router = Router::new()
        .route("/review", post(handle_review))
        // During an upgrade, a replica denies an unknown resource at `/review`. For a new path it fails, which is ignored.
        .route("/workloads", post(handle_review))
        .route("/deploys", post(handle_review))
        .route("/deletions", post(handle_review))
        .layer(DefaultBodyLimit::max(MAX_REVIEW_BODY_BYTES))
        .route(
            signing_api::PATH,
            post(handle_sign).layer(DefaultBodyLimit::max(MAX_SIGN_BODY_BYTES)),
        )
        .with_state(admission);
    let closing = CancellationToken::new();
    let connections = Arc::new(Semaphore::new(MAX_CONNECTIONS.into()));
    let accepting = accept_connections(listener, certificate, router, &connections, &closing);
    let shutdown = async {
        stop.cancelled().await;
        tokio::time::sleep(SHUTDOWN_DELAY).await;
    };
    tokio::select! {
        () = accepting => {}
        () = shutdown => {}
    }
    closing.cancel();
    let all_closed = connections.acquire_many(MAX_CONNECTIONS.into());
    let drain_timeout = CONNECTION_LIMITS.grace_period + HANDSHAKE_TIMEOUT;
    if tokio::time::timeout(drain_timeout, all_closed).await.is_err() {
        tracing::warn!("some connections did not close in time");
    }
}

async fn accept_connections(
    listener: TcpListener,
    certificate: ServingCertificate,
    router: Router,
    connections: &Arc<Semaphore>,
    closing: &CancellationToken,
) {
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!(%error, "a connection could not be accepted");
                tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        let Ok(permit) = Arc::clone(connections).try_acquire_owned() else {
            // Too many connections: drop this one. The API server retries, possibly on another replica.
            continue;
        };
        let (acceptor, router, closing) = (certificate.acceptor(), router.clone(), closing.clone());
        let has_client_ca = certificate.has_client_ca();
        // Disable Nagle's algorithm, which can delay a small response by 40 ms. A failure costs only that delay.
        let _ = stream.set_nodelay(true);
        tokio::spawn(async move {
            match tokio::time::timeout(HANDSHAKE_TIMEOUT, acceptor.accept(stream)).await {
                Ok(Ok(stream)) => {
                    let may_review = CanReview(!has_client_ca || stream.get_ref().1.peer_certificates().is_some());
                    serve_connection(stream, router.layer(Extension(may_review)), closing, CONNECTION_LIMITS).await;
                }
                Ok(Err(error)) => tracing::debug!(%error, "a handshake failed"),
                Err(_) => tracing::debug!("a TLS handshake timed out"),
            }
            drop(permit);
        });
    }
}

async fn serve_connection<S>(stream: S, router: Router, closing: CancellationToken, limits: ConnectionLimits)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let (in_flight_tx, in_flight_rx) = watch::channel(0);
    let router = router.layer(middleware::from_fn(move |request, next| {
        track_request(in_flight_tx.clone(), request, next)
    }));
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder.http1().timer(TokioTimer::new());
    builder
        .http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_INTERVAL)
        .max_concurrent_streams(MAX_HTTP2_STREAMS);
    let connection = builder.serve_connection(TokioIo::new(stream), TowerToHyperService::new(router));
    let mut connection = std::pin::pin!(connection);
    let should_close = async {
        tokio::select! {
            () = closing.cancelled() => {}
            () = tokio::time::sleep(limits.max_age) => {}
            () = wait_until_idle(in_flight_rx, limits.idle_timeout) => {}
        }
    };
    tokio::select! {
        result = connection.as_mut() => {
            if let Err(error) = result {
                tracing::debug!(%error, "a connection ended early");
            }
        }
        () = should_close => {
            connection.as_mut().graceful_shutdown();
            let _ = tokio::time::timeout(limits.grace_period, connection).await;
        }
    }
}

/// Completes once no request has been in flight for `idle_timeout`.
async fn wait_until_idle(mut in_flight: watch::Receiver<usize>, idle_timeout: Duration) {
    loop {
        let is_busy = *in_flight.borrow_and_update() > 0;
        if is_busy {
            if in_flight.changed().await.is_err() {
                return;
            }
        } else if tokio::time::timeout(idle_timeout, in_flight.changed()).await.is_err() {
            return;
        }
    }
}

struct InFlightGuard(watch::Sender<usize>);

impl Drop for InFlightGuard {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}

/// Middleware that counts a request as in flight, and limits its duration, including reading the body.
async fn track_request(in_flight: watch::Sender<usize>, request: axum::extract::Request, next: Next) -> Response {
    in_flight.send_modify(|count| *count += 1);
    let _guard = InFlightGuard(in_flight);
    let response = tokio::time::timeout(CONNECTION_LIMITS.grace_period, next.run(request)).await;
    response.unwrap_or_else(|_| StatusCode::REQUEST_TIMEOUT.into_response())
}

/// Whether the peer may call `/review`: it presented the API server's client certificate, or none is required.
#[derive(Clone, Copy)]
struct CanReview(bool);

async fn handle_sign(State(admission): State<Admission>, body: Bytes) -> Response {
    let request: SignRequest = match serde_json::from_slice(&body) {
        Ok(request) => request,
        Err(error) => return (StatusCode::BAD_REQUEST, format!("not a signing request: {error}")).into_response(),
    };
    let started = Instant::now();
    let result = tokio::time::timeout(HANDLER_TIMEOUT, stored::sign(&admission, &request)).await;
    let result = result.unwrap_or_else(|_| Err(timeout_denial()));
    admission.metrics.record_signing(&result, started.elapsed());
    match result {
        Ok(response) => json_response(&serde_json::json!(response)),
        Err(denial) => (denial.status(), denial.message().to_owned()).into_response(),
    }
}

fn timeout_denial() -> Denial {
    Denial::internal("the Kubernetes API server is slow; try again")
}

fn json_response(body: &serde_json::Value) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], body.to_string()).into_response()
}

async fn handle_review(
    State(admission): State<Admission>,
    Extension(CanReview(may_review)): Extension<CanReview>,
    http_request: axum::extract::Request,
) -> Response {
    if !may_review {
        let message = "reviews need the API server's client certificate";
        let entry = Entry {
            request: Some("POST /review".to_owned()),
            reason: Some("no-certificate".to_owned()),
            ..Entry::default()
        };
        access_log::record(Event::Unauthenticated, entry);
        return (StatusCode::FORBIDDEN, message).into_response();
    }

    let body = match Bytes::from_request(http_request, &()).await {
        Ok(body) => body,
        Err(rejection) => return rejection.into_response(),
    };
    let review: AdmissionReview<'_> = match serde_json::from_slice(&body) {
        Ok(review) => review,
        Err(error) => return (StatusCode::BAD_REQUEST, format!("not an AdmissionReview: {error}")).into_response(),
    };

    let (request, started) = (review.request, Instant::now());
    if let Some(result) = Box::pin(dispatch_team_object(&admission, &request)).await {
        return json_response(&respond_failing_open(&request, result));
    }

    let (repaired, repairs, mut extra_warnings) = match emptied::repair(&request) {
        Some(repaired) => (Some(repaired.object), repaired.patch, repaired.warnings),
        None => Default::default(),
    };
    let request = AdmissionRequest {
        object: repaired.as_deref().or(request.object),
        ..request
    };

    let timed_result = tokio::time::timeout(HANDLER_TIMEOUT, dispatch(&admission, &request)).await;
    let result = timed_result.unwrap_or_else(|_| Err(timeout_denial()));
    let result = result.map(|patch| repairs.into_iter().chain(patch).collect());
    admission.metrics.record_review(&result, started.elapsed());
    if let Err(denial) = &result {
        denial.log(&request);
    }

    extra_warnings.append(&mut request.warnings.lock());
    extra_warnings.extend(confman_cluster::root_admins_warning(&request));
    extra_warnings.extend(confman_cluster::restore_warning(&request));
    extra_warnings.extend(config_namespace::expired_freeze_warning(&request));
    extra_warnings.extend(config_namespace::rollout_warnings(&request));
    let mut warnings: Vec<&str> = publish_request::rounding_warnings(&request);
    warnings.extend(extra_warnings.iter().map(String::as_str));

    json_response(&response_json(&request.uid, &result, &warnings))
}

/// Handles the objects of teams and deletions. Returns `None` for the rest.
async fn dispatch_team_object(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
) -> Option<Result<Mutation, Denial>> {
    Some(match request.resource.resource.as_str() {
        "configmaps" => Box::pin(config_map::on_update(admission, request)).await,
        "confignamespaces" if matches!(request.operation, Operation::Delete) => deletion::on_delete(request),
        "pods" => Box::pin(pod::on_create(admission, request)).await,
        "deployments" => admit_workload(admission, request, WorkloadKind::Deployment).await,
        "statefulsets" => admit_workload(admission, request, WorkloadKind::StatefulSet).await,
        "daemonsets" => admit_workload(admission, request, WorkloadKind::DaemonSet).await,
        "rollouts" => admit_workload(admission, request, WorkloadKind::Rollout).await,
        "services" => refusals::check_service(&admission.lookup, request)
            .await
            .map(|()| Mutation::default()),
        "namespaces" => marks::on_namespace_update(&admission.lookup, request).await,
        _ => return None,
    })
}

async fn admit_workload(
    admission: &Admission,
    request: &AdmissionRequest<'_>,
    kind: WorkloadKind,
) -> Result<Mutation, Denial> {
    if matches!(request.operation, Operation::Create) {
        return marks::on_workload_create(&admission.lookup, request, kind).await;
    }
    refusals::check_workload(&admission.lookup, request).await?;
    marks::on_workload_update(&admission.lookup, request, kind).await
}

/// Denies only what a handler forbids. After any other error, the object passes unchanged.
fn respond_failing_open(request: &AdmissionRequest<'_>, result: Result<Mutation, Denial>) -> serde_json::Value {
    match result {
        Ok(Mutation { patch, warning }) => response_json(&request.uid, &Ok(patch), warning.as_deref().as_slice()),
        Err(denial) if denial.is_forbidden() => {
            // The cause can quote a value, which the access log must not have.
            Denial::forbidden("the deploy is refused").log(request);
            response_json(&request.uid, &Err(denial), &[])
        }
        Err(denial) => {
            // Other messages can quote a value from the object.
            let error = denial.is_internal().then(|| denial.message());
            tracing::warn!(
                error,
                request.namespace,
                request.name,
                "an object is admitted unchanged"
            );
            response_json(&request.uid, &Ok(Vec::new()), &[])
        }
    }
}

async fn dispatch(admission: &Admission, request: &AdmissionRequest<'_>) -> AdmissionResult {
    let resource = (request.resource.resource.as_str(), request.sub_resource.as_str());
    let result = match (resource, &request.operation) {
        (("publishrequests", ""), Operation::Create) => publish_request::on_create(admission, request).await,
        (("publishrequests", "status"), Operation::Update) => publish_request::on_review(admission, request).await,
        (("configsets", ""), Operation::Create | Operation::Update) => config_set::on_write(admission, request).await,
        (("confignamespaces", ""), Operation::Create | Operation::Update) => {
            config_namespace::on_write(admission, request).await
        }
        (("confignamespaces", "status"), Operation::Update) => config_namespace::on_review(admission, request).await,
        (("confmanclusters", ""), Operation::Create) => confman_cluster::on_create(request),
        (("confmanclusters", ""), Operation::Update) => confman_cluster::on_update(admission, request).await,
        (("confmanclusters", "status"), Operation::Update) => confman_cluster::on_review(admission, request).await,
        (("confmanlogins", ""), Operation::Create) => login::on_create(admission, request).await,
        (("confmanlogins", "status"), Operation::Update) => login::on_status_update(admission, request).await,
        _ => Err(Denial::internal(
            "this webhook is registered for a resource that it does not know",
        )),
    };
    // kubectl answers any 409 of a server-side apply with advice on field conflicts. The plugin names no field manager.
    let is_applied_review = request.sub_resource == "status" && request.field_manager().is_some();
    match result {
        Err(denial) if is_applied_review && denial.is_conflict() => Err(denial.into_invalid()),
        result => result,
    }
}

#[cfg(test)]
mod tests {
    use axum::routing::get;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    const SHORT: Duration = Duration::from_millis(50);
    const LONG: Duration = Duration::from_mins(10);

    fn limits(idle_timeout: Duration, max_age: Duration) -> ConnectionLimits {
        ConnectionLimits {
            idle_timeout,
            max_age,
            grace_period: SHORT,
        }
    }

    #[tokio::test]
    async fn idle_or_old_connection_is_closed() {
        for (limits, sent) in [
            (limits(SHORT, LONG), &b""[..]),
            (limits(SHORT, LONG), &b"GET / HTTP/1.1\r\nhost: here\r\n\r\n"[..]),
            (limits(LONG, SHORT), &b"GET / HTTP/1.1\r\nhost: here\r\n\r\n"[..]),
            (limits(SHORT, LONG), &b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"[..]),
        ] {
            let (mut peer, stream) = tokio::io::duplex(4096);
            let router = Router::new().route("/", get(|| async { "ok" }));
            let served = tokio::spawn(serve_connection(stream, router, CancellationToken::new(), limits));
            peer.write_all(sent).await.expect("a write");
            served.await.expect("the connection closes");
            let mut responses = Vec::new();
            peer.read_to_end(&mut responses).await.expect("end of stream");
            assert_eq!(responses.ends_with(b"ok"), sent.starts_with(b"GET"));
        }
    }

    #[tokio::test]
    async fn in_flight_request_completes_during_shutdown() {
        let (mut peer, stream) = tokio::io::duplex(4096);
        let (closing, received) = (CancellationToken::new(), CancellationToken::new());
        let (closes, on_received) = (closing.clone(), received.clone());
        let handler = async move || {
            on_received.cancel();
            closes.cancelled().await;
            "in the end"
        };
        let router = Router::new().route("/", get(handler));
        let served = tokio::spawn(serve_connection(stream, router, closing.clone(), CONNECTION_LIMITS));
        let request = b"GET / HTTP/1.1\r\nhost: here\r\n\r\n";
        peer.write_all(request).await.expect("a write");
        received.cancelled().await;
        closing.cancel();
        let mut responses = Vec::new();
        peer.read_to_end(&mut responses).await.expect("end of stream");
        assert!(responses.ends_with(b"in the end"));
        served.await.expect("the connection closes");
    }
}
