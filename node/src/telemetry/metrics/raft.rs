//! Raft metrics: leadership, log positions and quorum health.

use std::time::Duration;

use confman_replication::progress::time_since_last_response;
use confman_store::TypeConfig;
use confman_store::types::LogId;
use openraft::async_runtime::WatchReceiver as _;
use openraft::{Instant as _, RaftMetrics as Snapshot, ServerState};
use prometheus_client::metrics::counter::Counter;
use tokio_util::sync::CancellationToken;

use super::register::{DurationGauge, GaugeVec, IntGauge, RegistryBuilder, set, set_age};
use super::{Raft, ScrapeInputs};

/// A voter counts as reachable if it has responded within this time, which exceeds the maximum election timeout.
const REACHABILITY_TIMEOUT: Duration = Duration::from_secs(3);
const STATES: [ServerState; 5] = [
    ServerState::Leader,
    ServerState::Follower,
    ServerState::Candidate,
    ServerState::Learner,
    ServerState::Shutdown,
];

pub(super) struct RaftMetrics {
    state: GaugeVec<1>,
    is_leader: IntGauge,
    has_leader: IntGauge,
    leader_changes: Counter,
    pub(super) disputed_comparisons: Counter,
    term: IntGauge,
    last_log_index: IntGauge,
    committed_index: IntGauge,
    applied_index: IntGauge,
    snapshot_index: IntGauge,
    purged_index: IntGauge,
    voters: IntGauge,
    learners: IntGauge,
    reachable_voters: IntGauge,
    quorum_margin: IntGauge,
    quorum_ack_age: DurationGauge,
    replication_lag: IntGauge,
    state_age: DurationGauge,
}

impl RaftMetrics {
    pub(super) fn new(builder: &mut RegistryBuilder) -> Self {
        Self {
            state: builder.gauge_vec("raft_state", ["state"], "1 for this node's current Raft state."),
            is_leader: builder.gauge("raft_is_leader", "1 on the leader."),
            has_leader: builder.gauge("raft_has_leader", "1 if this node knows a leader."),
            leader_changes: builder.counter("raft_leader_changes", "Leader changes seen by this node."),
            disputed_comparisons: builder.counter(
                "raft_disputed_comparisons",
                "Consistency checks in which this node, as leader, found divergence and no quorum agreed on a state.",
            ),
            term: builder.gauge("raft_term", "Current term."),

            last_log_index: builder.gauge("raft_last_log_index", "Last entry in the log."),
            committed_index: builder.gauge("raft_committed_index", "Last entry known to be committed."),
            applied_index: builder.gauge("raft_applied_index", "Last applied entry."),
            snapshot_index: builder.gauge("raft_snapshot_index", "Last entry in the snapshot."),
            purged_index: builder.gauge("raft_purged_index", "Last entry purged from the log."),

            voters: builder.gauge("raft_voters", "Voting members."),
            learners: builder.gauge("raft_learners", "Non-voting members (learners)."),
            reachable_voters: builder.gauge(
                "raft_voters_heard",
                "On the leader: voters, itself included, that responded within 3 s. 0 elsewhere.",
            ),
            quorum_margin: builder.gauge(
                "raft_quorum_margin",
                "On the leader: voters that may still fail before writes stop; negative without a quorum. 0 elsewhere.",
            ),
            quorum_ack_age: builder.duration_gauge(
                "raft_quorum_acknowledged_age",
                "On the leader: time since a quorum last acknowledged it. NaN elsewhere.",
            ),
            replication_lag: builder.gauge(
                "raft_replication_lag_entries",
                "On the leader: replication lag of the slowest member, in log entries. 0 elsewhere.",
            ),

            state_age: builder.duration_gauge(
                "state_age",
                "Staleness: time since this node was last known to be up to date. NaN until it hears from a leader.",
            ),
        }
    }

    pub(super) fn sample(&self, sample: &ScrapeInputs<'_>) {
        set_age(&self.state_age, sample.state_age);
        let metrics = sample.raft.metrics();
        let metrics = metrics.borrow_watched();
        let index = |log_id: Option<LogId>| log_id.map_or(0, |log_id| log_id.index);
        for state in STATES {
            self.state.set([state_name(state)], u64::from(metrics.state == state));
        }
        set(&self.is_leader, u64::from(metrics.state.is_leader()));
        set(&self.has_leader, u64::from(metrics.current_leader.is_some()));
        set(&self.term, metrics.current_term);
        set(&self.last_log_index, metrics.last_log_index.unwrap_or(0));
        set(&self.committed_index, index(metrics.local_committed));
        set(&self.applied_index, index(metrics.last_applied));
        set(&self.snapshot_index, index(metrics.snapshot));
        set(&self.purged_index, index(metrics.purged));
        let voters = metrics.membership_config.voter_ids().count();
        let members = metrics.membership_config.membership().nodes().count();
        set(&self.voters, voters as u64);
        set(&self.learners, members.saturating_sub(voters) as u64);
        self.sample_quorum(&metrics, voters);
    }

    fn sample_quorum(&self, metrics: &Snapshot<TypeConfig>, voters: usize) {
        let reachable = reachable_voters(metrics);
        set(&self.reachable_voters, reachable as u64);
        let quorum = voters / 2 + 1;
        let margin = i64::try_from(reachable).unwrap_or(0) - i64::try_from(quorum).unwrap_or(0);
        self.quorum_margin
            .set(if metrics.state.is_leader() { margin } else { 0 });
        let acknowledged = metrics.last_quorum_acked.as_ref().map(|at| at.elapsed());
        set_age(&self.quorum_ack_age, acknowledged);
        set(&self.replication_lag, replication_lag(metrics));
    }
}

fn reachable_voters(metrics: &Snapshot<TypeConfig>) -> usize {
    if !metrics.state.is_leader() {
        return 0;
    }
    let is_reachable = |id: &u64| {
        *id == metrics.id || time_since_last_response(metrics, *id).is_some_and(|ago| ago <= REACHABILITY_TIMEOUT)
    };
    metrics.membership_config.voter_ids().filter(is_reachable).count()
}

fn replication_lag(metrics: &Snapshot<TypeConfig>) -> u64 {
    let last = metrics.last_log_index.unwrap_or(0);
    let matched = metrics.replication.iter().flatten();
    matched
        .filter(|(id, _)| **id != metrics.id)
        .map(|(_, matched)| last.saturating_sub(matched.as_ref().map_or(0, |log_id| log_id.index)))
        .max()
        .unwrap_or(0)
}

fn state_name(state: ServerState) -> &'static str {
    match state {
        ServerState::Leader => "leader",
        ServerState::Follower => "follower",
        ServerState::Candidate => "candidate",
        ServerState::Learner => "learner",
        ServerState::Shutdown => "shutdown",
    }
}

impl super::Metrics {
    pub(crate) async fn count_leader_changes(self, raft: Raft, stop: CancellationToken) {
        let mut metrics = raft.server_metrics();
        let mut last_leader = None;
        loop {
            let leader = metrics.borrow_watched().current_leader;
            if let Some(leader) = leader
                && last_leader.replace(leader) != Some(leader)
            {
                self.inner.raft.leader_changes.inc();
            }
            tokio::select! {
                changed = metrics.changed() => if changed.is_err() { return },
                () = stop.cancelled() => return,
            }
        }
    }
}
