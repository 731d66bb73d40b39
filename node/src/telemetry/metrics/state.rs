//! Object counts from the replicated state, limited to those that are cheap to compute.

use confman_core::causes::with_causes;
use confman_core::ids::NamespacePath;
use confman_core::publish_request::{RequestState, StandbyProblem};
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};

use super::ScrapeInputs;
use super::register::{IntGauge, RegistryBuilder, set};

/// Maximum number of open requests counted, to keep scrapes cheap.
const MAX_COUNTED_REQUESTS: usize = 10_000;

pub(super) struct StateMetrics {
    namespaces: IntGauge,
    open_requests: IntGauge,
    api_keys: IntGauge,
    overdue_expiries: IntGauge,
    invalid_standby_changes: IntGauge,
    lapsing_standby_changes: IntGauge,
    pending_sweeps: IntGauge,
    log_time_ahead: IntGauge,
    purge_missing_bytes: IntGauge,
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
            overdue_expiries: builder.gauge("expiries_overdue", "Expired changes that have not been taken back."),
            invalid_standby_changes: builder.gauge(
                "standby_changes_invalid",
                "Standby changes that were approved, and cannot be activated.",
            ),
            lapsing_standby_changes: builder.gauge(
                "standby_changes_expiring",
                "Standby changes whose availability ends within 14 days.",
            ),
            log_time_ahead: builder.gauge(
                "log_time_ahead_seconds",
                "How far the log's time is ahead of this node's clock; 0 up to a minute.",
            ),
            pending_sweeps: builder.gauge(
                "sweeps_pending",
                "Unfinished erasures and re-encryptions, plus 1 while this node's files have what the last one \
                 replaced.",
            ),
            purge_missing_bytes: builder.gauge(
                "purge_missing_bytes",
                "Free space that this node lacks to purge its files after an erasure, re-encryption or retention.",
            ),
        }
    }

    pub(super) fn sample(&self, sample: &ScrapeInputs<'_>) {
        let state = sample.state;
        set(&self.namespaces, state.namespaces().len() as u64);
        let running = state.cluster().map_or(0, |it| it.sweeps.pending.len() as u64);
        let is_purged = matches!(sample.stats.pending_purge(), Ok(None));
        set(&self.pending_sweeps, running + u64::from(!is_purged));
        set(&self.purge_missing_bytes, sample.stats.purge_missing_bytes());
        set(&self.api_keys, sample.api_keys as u64);
        match state.read(|view| view.count_requests(RequestState::PendingReview, MAX_COUNTED_REQUESTS)) {
            Ok(open) => set(&self.open_requests, open as u64),
            Err(error) => tracing::warn!(error = with_causes(&error), "open requests cannot be counted"),
        }
        match state.read(crate::time::log_seconds_ahead) {
            Ok(seconds) => set(&self.log_time_ahead, seconds.unwrap_or(0)),
            Err(error) => tracing::warn!(error = with_causes(&error), "the log's time cannot be read"),
        }
        match state.read(count_stuck_requests) {
            Ok([overdue, invalid, lapsing]) => {
                set(&self.overdue_expiries, overdue);
                set(&self.invalid_standby_changes, invalid);
                set(&self.lapsing_standby_changes, lapsing);
            }
            Err(error) => tracing::warn!(error = with_causes(&error), "temporary changes cannot be counted"),
        }
    }
}

/// Counts the overdue expiries, and the standby changes that are invalid or about to lapse.
fn count_stuck_requests(view: &SnapshotView<'_>) -> Result<[u64; 3], ReadError> {
    let now = crate::time::now();
    let overdue = view.count_overdue_expiries(now) as u64;
    let [mut invalid, mut lapsing] = [0_u64; 2];
    for id in &view.standby_ids_in_subtree(&NamespacePath::root()) {
        match view
            .request(id)?
            .as_ref()
            .and_then(|standby| standby.standby_problem(now))
        {
            Some(StandbyProblem::Invalid(_) | StandbyProblem::BackInReview) => invalid += 1,
            Some(StandbyProblem::Lapsing(_)) => lapsing += 1,
            None => {}
        }
    }
    Ok([overdue, invalid, lapsing])
}
