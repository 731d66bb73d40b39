//! HTTP metrics: request rate, errors and latency by route, and saturation.

use std::time::Duration;

use confman_api::limits;
use confman_api::problem::ProblemType;

use super::ScrapeInputs;
use super::register::{CounterVec, GaugeVec, HistogramVec, IntGauge, RegistryBuilder, set};

pub(super) struct HttpMetrics {
    requests: CounterVec<3>,
    duration: HistogramVec<2>,
    problems: CounterVec<1>,
    in_flight: GaugeVec<1>,
    limit: GaugeVec<1>,
    watchers: IntGauge,
}

impl HttpMetrics {
    pub(super) fn new(builder: &mut RegistryBuilder) -> Self {
        Self {
            requests: builder.counter_vec(
                "http_requests",
                ["method", "route", "status"],
                "HTTP requests by route pattern and status class.",
            ),
            duration: builder.histogram_vec(
                "http_request_duration",
                ["method", "route"],
                "HTTP latency from request headers to response headers, excluding long-poll waits.",
            ),
            problems: builder.counter_vec("http_problems", ["problem"], "HTTP error responses by problem type."),
            in_flight: builder.gauge_vec(
                "http_requests_in_flight",
                ["port"],
                "HTTP requests in flight; at the limit new ones are rejected.",
            ),
            limit: builder.gauge_vec("http_requests_limit", ["port"], "Maximum concurrent HTTP requests."),
            watchers: builder.gauge("watchers", "Open watch streams and long polls."),
        }
    }

    pub(super) fn sample(&self, sample: &ScrapeInputs<'_>) {
        let ports = [
            ("public", sample.public_requests),
            ("internal", sample.internal_requests),
        ];
        for (port, requests) in ports {
            self.in_flight.set([port], requests as u64);
            self.limit.set([port], limits::CONCURRENT_REQUESTS.value as u64);
        }
        set(&self.watchers, sample.watchers as u64);
    }
}

impl super::Metrics {
    /// Records a completed HTTP request. `route` is a route pattern, never a concrete path.
    pub(crate) fn record_request(&self, method: &'static str, route: &'static str, status: u16, elapsed: Duration) {
        self.inner.http.requests.inc([method, route, status_class(status)]);
        self.inner.http.duration.observe([method, route], elapsed);
    }

    /// Counts an error response.
    pub(crate) fn record_problem(&self, kind: ProblemType) {
        self.inner.http.problems.inc([kind.name()]);
    }
}

fn status_class(status: u16) -> &'static str {
    match status / 100 {
        1 => "1xx",
        2 => "2xx",
        3 => "3xx",
        4 => "4xx",
        _ => "5xx",
    }
}
