//! Samples gauges from the node's components for each Prometheus scrape.

use super::App;
use crate::telemetry::metrics::{Metrics, ScrapeInputs};

impl Metrics {
    /// Renders all metrics in the exposition format, with current gauge values.
    pub(crate) fn render_for_scrape(&self, app: &App) -> Result<String, std::fmt::Error> {
        self.render(&ScrapeInputs {
            raft: &app.raft,
            state: app.reader.state(),
            state_age: app.reader.state_age(),
            stats: &app.stats,
            free_bytes: app.disk_space.free_bytes(),
            is_storage_full: app.disk_space.is_low(),
            public_requests: app.public_limiter.slots_in_use(),
            internal_requests: app.internal_limiter.slots_in_use(),
            writes_in_flight: app.proposer.writes_in_flight(),
            watchers: app.feed.watcher_count(),
            api_keys: app.authenticator.file_key_count(),
        })
    }
}
