//! Instruments each request: records its metrics and span, and logs it if it was slow.

use std::time::{Duration, Instant};

use axum::body::Body;
use confman_api::problem::Problem;
use http::{HeaderMap, Response};

use crate::telemetry::metrics::Metrics;
use crate::telemetry::trace::Trace;

const SLOW_REQUEST_THRESHOLD: Duration = Duration::from_secs(1);

/// Measures one request, from receiving its headers to producing the response headers.
pub(in crate::http) struct RequestObserver {
    method: &'static str,
    route: &'static str,
    started: Instant,
    trace: Trace,
}

impl RequestObserver {
    pub(in crate::http) fn begin(method: &'static str, route: &'static str, headers: &HeaderMap) -> Self {
        Self {
            method,
            route,
            started: Instant::now(),
            trace: Trace::from_headers(headers, method, route),
        }
    }

    pub(in crate::http) fn trace(&self) -> &Trace {
        &self.trace
    }

    pub(in crate::http) fn record_problem(&self, metrics: &Metrics, problem: &Problem) {
        let (status, route) = (problem.status, self.route);
        tracing::debug!(status, kind = problem.type_uri, route, "request refused");
        if let Some(kind) = problem.kind() {
            metrics.record_problem(kind);
            if problem.status >= 500 {
                self.trace.span().set_error(kind.name());
            }
        }
    }

    /// Records the finished request, excluding the time `waited` in a long poll, and adds the trace headers to
    /// `response`.
    pub(in crate::http) fn end(self, metrics: &Metrics, waited: Duration, response: &mut Response<Body>) {
        let elapsed = self.started.elapsed().saturating_sub(waited);
        let status = response.status().as_u16();
        self.trace.add_response_headers(response.headers_mut());
        self.trace
            .span()
            .set_attribute("http.response.status_code", i64::from(status));
        let (method, route) = (self.method, self.route);
        metrics.record_request(method, route, status, elapsed);
        if elapsed >= SLOW_REQUEST_THRESHOLD {
            let took_ms = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX);
            tracing::warn!(method, route, status, took_ms, "slow request");
        }
    }
}
