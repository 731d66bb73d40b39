//! The four golden signals of the HTTP ports: rate, errors and latency by route, and how full the node is.

use std::time::Duration;

use confman_api::limits;
use confman_api::problem::ProblemType;

use super::Sample;
use super::register::{Counters, Latencies, Level, Levels, Register, set};

pub(super) struct HttpMetrics {
    requests: Counters<3>,
    duration: Latencies<2>,
    problems: Counters<1>,
    in_flight: Levels<1>,
    limit: Levels<1>,
    watchers: Level,
}

impl HttpMetrics {
    pub(super) fn new(register: &mut Register) -> Self {
        Self {
            requests: register.counters(
                "http_requests",
                ["method", "route", "status"],
                "HTTP requests by route pattern and status class.",
            ),
            duration: register.latencies(
                "http_request_duration",
                ["method", "route"],
                "HTTP latency from request headers to response headers, excluding long-poll waits.",
            ),
            problems: register.counters("http_problems", ["problem"], "HTTP error responses by problem type."),
            in_flight: register.levels(
                "http_requests_in_flight",
                ["port"],
                "HTTP requests in flight; at the limit new ones are rejected.",
            ),
            limit: register.levels("http_requests_limit", ["port"], "Maximum concurrent HTTP requests."),
            watchers: register.level("watchers", "Open watch streams and long polls."),
        }
    }

    pub(super) fn sample(&self, sample: &Sample<'_>) {
        let ports = [
            ("public", sample.public_requests),
            ("internal", sample.internal_requests),
        ];
        for (port, requests) in ports {
            self.in_flight.set([port], requests as u64);
            self.limit.set([port], limits::REQUESTS.value as u64);
        }
        set(&self.watchers, sample.watchers as u64);
    }
}

impl super::Metrics {
    /// Counts one request. `route` is a pattern of the route table.
    pub fn request(&self, method: &'static str, route: &'static str, status: u16, took: Duration) {
        self.inner.http.requests.count([method, route, class(status)]);
        self.inner.http.duration.observe([method, route], took);
    }

    /// Counts one answer that is no success.
    pub fn problem(&self, kind: ProblemType) {
        self.inner.http.problems.count([kind.name()]);
    }
}

fn class(status: u16) -> &'static str {
    match status / 100 {
        1 => "1xx",
        2 => "2xx",
        3 => "3xx",
        4 => "4xx",
        _ => "5xx",
    }
}
