//! Write path metrics: proposal results, rejection reasons and the latency of each stage.

use std::time::Duration;

use confman_api::limits;
use confman_core::audit::AuditAction;
use confman_core::proposal::Command;
use confman_replication::write::{ProposeError, WriteResult};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;

use super::register::{CounterVec, HistogramVec, IntGauge, Labels, RegistryBuilder, set};

const NO_LEADER: &str = "no-leader";
const OVERLOADED: &str = "overloaded";
const STORAGE_FULL: &str = "storage-full";
const UNAUTHORIZED: &str = "unauthorized";
const OUTCOME_UNKNOWN: &str = "outcome-unknown";
const FAULT_CAUSES: [&str; 5] = [NO_LEADER, OVERLOADED, STORAGE_FULL, UNAUTHORIZED, OUTCOME_UNKNOWN];

pub(super) struct WriteMetrics {
    proposals: CounterVec<2>,
    faults: CounterVec<1>,
    rejections: Family<Labels<1>, Counter>,
    propose_duration: HistogramVec<1>,
    forward_duration: Histogram,
    commit_duration: Histogram,
    apply_duration: HistogramVec<1>,
    apply_batch_duration: Histogram,
    audit_events: Family<Labels<1>, Counter>,
    in_flight: IntGauge,
    limit: IntGauge,
}

impl WriteMetrics {
    pub(super) fn new(builder: &mut RegistryBuilder) -> Self {
        let faults = builder.counter_vec("proposal_faults", ["cause"], "Failed or timed-out writes, by cause.");
        for cause in FAULT_CAUSES {
            faults.init([cause]);
        }

        Self {
            faults,
            proposals: builder.counter_vec(
                "proposals",
                ["command", "result"],
                "Writes submitted to this node, by result: accepted, refused (by a rule) or fault (failed).",
            ),
            rejections: builder.variant_counter(
                "proposal_refusals",
                "rejection",
                "Writes rejected by a rule, by reason.",
            ),

            propose_duration: builder.histogram_vec(
                "propose_duration",
                ["command"],
                "Write latency, including waiting for a leader and forwarding.",
            ),
            forward_duration: builder.histogram("forward_duration", "Latency of writes forwarded to the leader."),
            commit_duration: builder.histogram(
                "raft_commit_duration",
                "On the leader: commit latency, from proposing an entry until apply begins.",
            ),

            apply_duration: builder.histogram_vec(
                "apply_duration",
                ["command"],
                "Time to apply one committed command, on every node.",
            ),
            apply_batch_duration: builder.histogram(
                "apply_batch_duration",
                "Time from the first command of a batch until the batch is written and visible.",
            ),
            audit_events: builder.variant_counter(
                "audit_events",
                "action",
                "Audit events that this node has applied since it started.",
            ),

            in_flight: builder.gauge(
                "writes_in_flight",
                "Writes waiting to commit; at the limit new ones are rejected.",
            ),
            limit: builder.gauge("writes_limit", "Maximum writes waiting to commit."),
        }
    }

    pub(super) fn sample(&self, in_flight: u64) {
        set(&self.in_flight, in_flight);
        set(&self.limit, limits::PENDING_WRITES.value as u64);
    }
}

impl super::Metrics {
    /// Records a write submitted to this node. Returns its `result` label: `accepted`, `refused` or `fault`.
    pub(crate) fn record_proposal(
        &self,
        command: &'static str,
        result: &Result<WriteResult, ProposeError>,
        elapsed: Duration,
    ) -> &'static str {
        let label = match result {
            Ok(WriteResult { verdict: Ok(_), .. }) => "accepted",
            Ok(WriteResult {
                verdict: Err(rejection),
                ..
            }) => {
                let name: &'static str = rejection.into();
                self.inner.writes.rejections.get_or_create(&[("rejection", name)]).inc();
                "refused"
            }
            Err(error) => {
                self.inner.writes.faults.inc([cause_label(error)]);
                "fault"
            }
        };
        self.inner.writes.proposals.inc([command, label]);
        self.inner.writes.propose_duration.observe([command], elapsed);
        label
    }

    pub(crate) fn record_forward(&self, elapsed: Duration) {
        self.inner.writes.forward_duration.observe(elapsed.as_secs_f64());
    }

    pub(crate) fn record_commit(&self, elapsed: Duration) {
        self.inner.writes.commit_duration.observe(elapsed.as_secs_f64());
    }

    /// Records the time taken to evaluate one committed command.
    pub(crate) fn record_apply(&self, command: &'static str, elapsed: Duration) {
        self.inner.writes.apply_duration.observe([command], elapsed);
    }

    pub(crate) fn record_apply_batch(&self, elapsed: Duration) {
        self.inner.writes.apply_batch_duration.observe(elapsed.as_secs_f64());
    }

    pub(crate) fn record_audit_event(&self, action: AuditAction) {
        let labels: Labels<1> = [("action", action.into())];
        self.inner.writes.audit_events.get_or_create(&labels).inc();
    }
}

pub(crate) fn command_name(command: &Command) -> &'static str {
    command.into()
}

fn cause_label(error: &ProposeError) -> &'static str {
    match error {
        ProposeError::NoLeader => NO_LEADER,
        ProposeError::Overloaded => OVERLOADED,
        ProposeError::StorageFull => STORAGE_FULL,
        ProposeError::Unauthorized(_) => UNAUTHORIZED,
        ProposeError::OutcomeUnknown(_) => OUTCOME_UNKNOWN,
    }
}
