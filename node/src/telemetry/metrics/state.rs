//! What the replicated state holds, as far as that is cheap to know.

use confman_core::causes::with_causes;
use confman_core::publish_request::RequestState;

use super::Sample;
use super::register::{Level, Register, set};

/// Open requests are counted up to here, so that reading the metrics stays cheap.
const MOST_COUNTED: usize = 10_000;

pub(super) struct StateMetrics {
    namespaces: Level,
    open_requests: Level,
    api_keys: Level,
}

impl StateMetrics {
    pub(super) fn new(register: &mut Register) -> Self {
        Self {
            namespaces: register.level("namespaces", "Config namespaces."),
            open_requests: register.level(
                "publish_requests_open",
                "Publish requests pending review; counted up to 10000.",
            ),
            api_keys: register.level("api_keys", "API keys loaded from files, excluding issued keys."),
        }
    }

    pub(super) fn sample(&self, sample: &Sample<'_>) {
        let state = sample.state;
        set(&self.namespaces, state.namespaces().len() as u64);
        set(&self.api_keys, sample.api_keys as u64);
        match state.read(|view| view.count_requests(RequestState::PendingReview, MOST_COUNTED)) {
            Ok(open) => set(&self.open_requests, open as u64),
            Err(error) => tracing::warn!(error = with_causes(&error), "open requests cannot be counted"),
        }
    }
}
