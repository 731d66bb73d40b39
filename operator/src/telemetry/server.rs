//! The HTTP server for probes and Prometheus: `/healthz`, `/readyz`, `/metrics`, and any extra routes of the caller.

use std::net::SocketAddr;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use axum::routing::get;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::metrics::{self, MetricsRegistry};

/// Serves `/healthz`, `/readyz`, `/metrics` and `extra_routes` until `stop` is cancelled. Both probes succeed whether
/// or not this replica is the leader.
pub(crate) async fn serve(
    listener: TcpListener,
    metrics: MetricsRegistry,
    extra_routes: Router,
    stop: CancellationToken,
) {
    serve_routes(listener, metrics, extra_routes, CancellationToken::new(), stop).await;
}

/// Serves the probes and metrics until `stop` is cancelled. Once `draining` is cancelled, `/readyz` fails while
/// `/healthz` still succeeds.
pub(crate) async fn serve_with_drain(
    listener: TcpListener,
    metrics: MetricsRegistry,
    draining: CancellationToken,
    stop: CancellationToken,
) {
    serve_routes(listener, metrics, Router::new(), draining, stop).await;
}

async fn serve_routes(
    listener: TcpListener,
    metrics: MetricsRegistry,
    extra_routes: Router,
    draining: CancellationToken,
    stop: CancellationToken,
) {
    let ready = async move || {
        if draining.is_cancelled() {
            (StatusCode::SERVICE_UNAVAILABLE, "leaving\n")
        } else {
            (StatusCode::OK, "ok\n")
        }
    };
    let router = Router::new()
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
        .route("/metrics", get(get_metrics))
        .with_state(metrics)
        .merge(extra_routes);
    let service = router.into_make_service_with_connect_info::<SocketAddr>();
    let served = axum::serve(listener, service).with_graceful_shutdown(stop.cancelled_owned());
    if let Err(error) = served.await {
        tracing::error!(%error, "the server for health probes and metrics failed");
    }
}

async fn get_metrics(State(metrics): State<MetricsRegistry>) -> impl IntoResponse {
    ([(CONTENT_TYPE, metrics::CONTENT_TYPE)], metrics.render())
}
