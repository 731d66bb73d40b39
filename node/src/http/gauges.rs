//! Collects the gauges of a node's parts for a scrape.

use super::App;
use crate::telemetry::metrics::{Metrics, ScrapeInputs};

impl Metrics {
    /// The exposition, with gauges as of now.
    pub fn expose(&self, app: &App) -> Result<String, std::fmt::Error> {
        self.render(&ScrapeInputs {
            raft: &app.raft,
            state: app.reader.state(),
            state_age: app.reader.state_age(),
            stats: &app.stats,
            free_bytes: app.room.free_bytes(),
            is_storage_full: app.room.is_low(),
            public_requests: app.public_places.taken(),
            internal_requests: app.internal_places.taken(),
            writes_in_flight: app.proposer.in_flight(),
            watchers: app.feed.watchers(),
            api_keys: app.authenticator.key_count(),
        })
    }
}
