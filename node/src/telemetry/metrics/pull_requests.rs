//! Metrics for approval through pull requests.

use super::register::{CounterVec, RegistryBuilder};

pub(super) struct PullRequestMetrics {
    checks: CounterVec<1>,
    forge_requests: CounterVec<1>,
}

impl PullRequestMetrics {
    pub(super) fn new(builder: &mut RegistryBuilder) -> Self {
        let checks = builder.counter_vec(
            "pull_request_checks",
            ["result"],
            "On the leader: checks and rechecks of pending requests by result: verified, not-covered, \
             forge-unavailable or error.",
        );
        for result in ["verified", "not-covered", "forge-unavailable", "error"] {
            checks.init([result]);
        }
        let forge_requests = builder.counter_vec(
            "forge_requests",
            ["outcome"],
            "On the leader: HTTP requests to forges by outcome: ok, not-modified, not-found, denied, rate-limited, \
             too-large, timeout, tls, unreachable or error.",
        );
        forge_requests.init(["ok"]);
        Self { checks, forge_requests }
    }
}

impl super::Metrics {
    pub(crate) fn record_pull_request_check(&self, result: &'static str) {
        self.inner.pull_requests.checks.inc([result]);
    }

    pub(crate) fn record_forge_request(&self, outcome: &'static str) {
        self.inner.pull_requests.forge_requests.inc([outcome]);
    }
}
