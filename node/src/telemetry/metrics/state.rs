//! Object counts from the replicated state, limited to those that are cheap to compute.

use confman_core::causes::with_causes;
use confman_core::publish_request::RequestState;

use super::ScrapeInputs;
use super::register::{IntGauge, RegistryBuilder, set};

/// Maximum number of open requests counted, to keep scrapes cheap.
const MAX_COUNTED_REQUESTS: usize = 10_000;

pub(super) struct StateMetrics {
    namespaces: IntGauge,
    open_requests: IntGauge,
    api_keys: IntGauge,
}

impl StateMetrics {
    pub(super) fn new(builder: &mut RegistryBuilder) -> Self {
        Self {
            namespaces: builder.gauge("namespaces", "Config namespaces."),
            open_requests: builder.gauge(
                "publish_requests_open",
                "Publish requests pending review; counted up to 10000.",
            ),
            api_keys: builder.gauge("api_keys", "API keys loaded from files, excluding issued keys."),
        }
    }

    pub(super) fn sample(&self, sample: &ScrapeInputs<'_>) {
        let state = sample.state;
        set(&self.namespaces, state.namespaces().len() as u64);
        set(&self.api_keys, sample.api_keys as u64);
        match state.read(|view| view.count_requests(RequestState::PendingReview, MAX_COUNTED_REQUESTS)) {
            Ok(open) => set(&self.open_requests, open as u64),
            Err(error) => tracing::warn!(error = with_causes(&error), "open requests cannot be counted"),
        }
    }
}
