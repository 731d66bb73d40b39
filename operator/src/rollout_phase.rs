//! Derives the phases of a `ConfigNamespace`'s rollouts and of its `spec.watch` (health monitoring after a publish)
//! from the object's status. Used by planners, conditions and metrics.
//!
//! The status fields have similar names. `rollout` and `watch` are the accepted copies of `spec.rollout` and
//! `spec.watch`. `watchProgress` is the progress of both, so a `watch: &WatchProgress` here may describe a rollout.
//! `watchProgress.rollout` is the operator's record of the nodes' ledger. `rollouts` has an entry for each projection
//! that is rolled out, which only mirrors that once the ledger has taken those rollouts over.

mod handover;
mod workloads;

use confman_crds::{ConfigNamespaceStatus, DeliveryState, ReaderProgress, WatchProgress, WorkloadStatus};

pub(crate) use self::handover::{
    is_undeclared, is_unproven, last_good_revision, unadopted_rollouts, unproven_revisions,
};
pub(crate) use self::workloads::{
    describe_workload, describe_workloads_in_state, has_old_pods, is_among, is_restarting, is_returning, is_watched,
};
pub(crate) use crate::telemetry::metrics::RolloutPhase;

/// Begins the sentence of a failure that says why no change is undone.
pub(crate) const NOTHING_UNDONE: &str = "Nothing is undone";

/// Cuts `message` off before that sentence. A status stores a failure as one text, and has no field for its parts.
pub(crate) fn without_undo_note(message: &str) -> &str {
    let parts = message.split_once(&format!(". {NOTHING_UNDONE}"));
    parts.map_or(message, |(cause, _)| cause)
}

/// Converts a log index, term or version to the signed integer that a status stores, saturating at `i64::MAX`.
pub(crate) fn saturating_i64(index: u64) -> i64 {
    i64::try_from(index).unwrap_or(i64::MAX)
}

/// Whether `status` records an active watch, a projection with a rollout, or the progress of a rollout.
pub(crate) fn has_rollouts(status: &ConfigNamespaceStatus) -> bool {
    status.watch.is_some()
        || status.rollout.is_some()
        || !status.rollouts.is_empty()
        || status.projections.iter().any(|it| it.rollout.is_some())
}

/// Returns what the operator has observed of the namespace's ledger, if it has one.
pub(crate) fn ledger_progress(status: &ConfigNamespaceStatus) -> Option<&ReaderProgress> {
    status.watch_progress.as_ref()?.rollout.as_ref()
}

/// Whether `watchProgress` covers all rollouts and the watch, so that `rollouts` only mirrors it.
pub(crate) fn covers_all(status: &ConfigNamespaceStatus) -> bool {
    ledger_progress(status).is_some_and(|rollout| rollout.covers_all)
}

/// Whether the accepted settings have a watch and no rollout, so that nothing is withheld.
pub(crate) fn is_only_watched(status: &ConfigNamespaceStatus) -> bool {
    status.watch.is_some() && status.projections.iter().all(|projection| projection.rollout.is_none())
}

/// Returns the workloads that a rollout or the watch lists, and that do not exist.
pub(crate) fn missing_workloads(status: &ConfigNamespaceStatus) -> &[String] {
    ledger_progress(status).map_or(&[], |rollout| &rollout.missing)
}

/// Names the missing workloads and the way out; `None` if there are none.
pub(crate) fn describe_missing(status: &ConfigNamespaceStatus) -> Option<String> {
    match missing_workloads(status) {
        [] => None,
        [name] => Some(format!(
            "{name} does not exist, so it tests no change: create it, or correct its name in the spec"
        )),
        names => Some(format!(
            "{} do not exist, so they test no change: create them, or correct their names in the spec",
            names.join(", ")
        )),
    }
}

/// Names what `watch` is monitoring: the watch, or the stage or bake of a rollout.
pub(crate) fn watch_name(watch: &WatchProgress) -> String {
    match &watch.rollout {
        None => "watch".to_owned(),
        Some(rollout) => match &rollout.stage {
            Some(stage) => format!("stage {stage}"),
            None if !watch.workloads.is_empty() && watch.workloads.iter().all(is_watched) => "watch".to_owned(),
            None if rollout.attempt > 0 => "bake".to_owned(),
            None => "rollout".to_owned(),
        },
    }
}

pub(crate) fn watch_blockers(watch: &WatchProgress) -> Vec<String> {
    named_blockers(watch, &watch_name(watch))
}

/// Lists what blocks `watch`, whose running part is called `name`.
pub(crate) fn named_blockers(watch: &WatchProgress, name: &str) -> Vec<String> {
    // In a first install, the configuration comes before the workload.
    let installing = watch.rollout.as_ref().filter(|rollout| !rollout.missing_blocks);
    let is_blocked = |workload: &&WorkloadStatus| {
        workload.state == DeliveryState::Waiting
            && !installing.is_some_and(|rollout| is_among(workload, &rollout.missing))
    };
    let check = watch.blocked.as_ref().map(|why| format!("{name}: {why}"));
    let workloads = watch.workloads.iter().filter(is_blocked);
    workloads.map(describe_workload).chain(check).collect()
}

fn watch_phase(watch: &WatchProgress) -> RolloutPhase {
    let mut changes = watch.rollout.iter().flat_map(|it| &it.changes);
    let lacks_workloads = |rollout: &ReaderProgress| rollout.missing_blocks && !rollout.missing.is_empty();
    if watch.failure.is_some() || changes.any(|it| it.failed && !it.fixed) {
        RolloutPhase::Failed
    } else if !watch_blockers(watch).is_empty() || watch.rollout.as_ref().is_some_and(lacks_workloads) {
        RolloutPhase::Blocked
    } else if watch.delivered_revision < watch.revision || watch.workloads.iter().any(is_restarting) {
        RolloutPhase::Running
    } else {
        RolloutPhase::Complete
    }
}

/// Returns the worst phase of all rollouts and the watch in `status`; `None` if there are none.
pub(crate) fn worst_phase(status: &ConfigNamespaceStatus) -> Option<RolloutPhase> {
    let is_unwritable = status.rollouts.iter().any(|rollout| rollout.blocked.is_some());
    let phases = status.watch_progress.iter().map(watch_phase);
    phases.chain(is_unwritable.then_some(RolloutPhase::Blocked)).max()
}
