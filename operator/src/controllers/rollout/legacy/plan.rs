//! The state machine of a rollout: which stage is active, when the bake ends, and which stages revert to the last good
//! content.
//!
//! *Content* is the rendered files of one projection, identified by a digest. `status.digest` is the content being
//! rolled out, and each stage's `digest` is the content that its `ConfigMap` should have. A stage is *behind* while the
//! two differ, and *due* once it may get the new content. A stage's `restart` is set from then until it has passed its
//! soak. A *publication* is one change or undo in the nodes' log, and a `revision` is a log index.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::controllers::rollout::model::facts::STALLED_POLL_INTERVAL;
use crate::controllers::rollout::plan::config_maps::to_problem;
use confman_api::ids::Period;
use confman_api::projection::{Projection as Files, Publication};
use confman_api::publish_request::PublishingOptions;
use confman_crds::{DeliveryState, GoodContent, RolloutStatus, StageStatus, WorkloadRef};

use super::history::History;
use super::observed::Observed;
use super::stage::{self, StageTarget};
use super::target::{self, last_good_content};
use super::{contents, failed};
use crate::config_map::DENIAL_REASONS;
use crate::controllers::rollout::model::facts::{Actions, Facts};
use crate::controllers::rollout::plan::health::{self, HealthSignal};
use crate::reason::{Cause, Reason};
use crate::rollout_phase::{RolloutPhase, has_passed, last_good_revision, phase, saturating_i64};

/// Limit on the soak of a new change that is rolled out together with an undo, so that later stages get the undo soon.
const MAX_SOAK_WITH_UNDO: Period = Period::from_secs(30);
/// Returns the next status of one projection's rollout, and the writes that lead to it.
///
/// It chooses the content, advances the stages, and then reverts them after a failure or finishes the rollout. Either
/// changes what the stages should have, so their steps are discarded and planned again.
pub(super) fn plan(observed: &Observed<'_>, facts: &Facts) -> (RolloutStatus, Actions) {
    // The contents that can be written, by digest: the published one, and those that a `ConfigMap` or snapshot has.
    let contents = contents::available_contents(observed);
    let mut status = target::starting_status(observed, &contents);
    let mut actions = Actions::default();
    let signal = plan_stages(observed, facts, &mut status, &mut actions);
    failed::record_failed(observed, &mut status);
    if revert_failed_stages(observed, facts, &contents, &mut status)
        || try_finish_rollout(observed, facts, signal, &mut status, &mut actions)
    {
        actions.steps.clear();
        plan_stages(observed, facts, &mut status, &mut actions);
        // Reconcile again at once, since a queued publish may be able to start now.
        actions.requeue_within(Duration::ZERO);
    }
    failed::forget_resolved(observed, &mut status);
    let (writes, mut failures) = contents::plan_writes(observed, &status, &contents);
    failures.splice(..0, observed.render_failure.clone());
    // A denied write is retried, and the denial stays in the status until it succeeds.
    let problem = status.problem.as_ref();
    let is_denied = problem.is_some_and(|it| DENIAL_REASONS.contains(&Reason::from(it.reason.as_str())));
    if !is_denied || writes.is_empty() {
        // Lost content does not block the rollout: the stage is written again at its next turn.
        let blocking = failures.iter().find(|cause| cause.reason != Reason::ContentLost);
        status.blocked = blocking.map(|cause| cause.message.clone());
        status.problem = Cause::combine(&failures).map(to_problem);
    }
    // The writes go first, so that restarted pods find their content.
    actions.steps.splice(..0, writes);
    if status.problem.is_some() || matches!(phase(&status), RolloutPhase::Failed | RolloutPhase::Blocked) {
        actions.requeue_within(STALLED_POLL_INTERVAL);
    }
    (status, actions)
}

/// Whether the content that is being rolled out results only from undos, with no new change.
fn is_pure_undo(observed: &Observed<'_>, status: &RolloutStatus) -> bool {
    let history = History::between(&observed.publications, last_good_revision(status), status.revision);
    // If the range holds only changes and their own undos, the content must equal the last good one. Any difference has
    // another cause, such as a key that became final, and is a new change.
    history.has_only_undos() && (history.undoes_earlier_change() || status.digest == last_good_content(status).digest)
}

/// Advances every stage, and returns the combined health of those that run the change.
fn plan_stages(
    observed: &Observed<'_>,
    facts: &Facts,
    status: &mut RolloutStatus,
    actions: &mut Actions,
) -> HealthSignal {
    let (last_good, is_undo_only) = (last_good_content(status), is_pure_undo(observed, status));
    // These changes reach no pod, since they alter no file or have only secrets, and so cannot be blamed.
    let unprojected_changes = [status.unprojected.as_slice(), &status.withheld].concat();
    let is_behind = |stage: &StageStatus| stage.digest != status.digest;
    // Whether the stage still runs a change that the new content undoes.
    let has_undone_change = |stage: &StageStatus| {
        let newer = History::between(&observed.publications, stage.revision, status.revision);
        is_behind(stage) && newer.undoes_earlier_change()
    };

    let is_urgent = |it: &Publication| it.is_urgent && status.changes.contains(&saturating_i64(it.index));
    let urgent_soak = observed
        .publications
        .iter()
        .any(is_urgent)
        .then_some(PublishingOptions::URGENT_SOAK);

    let mut stages = status.stages.clone();
    // A failed stage that lacks the new content, as after its revert, keeps all stages from getting that content.
    let is_halted = stages.iter().any(|stage| stage.failure.is_some() && is_behind(stage));
    let (mut earlier_have_passed, mut signal) = (true, HealthSignal::Healthy);
    for (index, spec) in observed.stages.iter().enumerate() {
        let (stage_status, later_stages) = (&stages[index], &stages[index + 1..]);
        // A full soak would leave an undone change in the later stages for longer. A pure undo also needs no soak once
        // no later stage waits for it.
        let shortens_soak =
            later_stages.iter().any(has_undone_change) || (is_undo_only && !later_stages.iter().any(is_behind));
        // An undo does not wait for earlier stages to pass, unless a new change comes with it.
        let is_undone = status.digest == last_good.digest
            || (is_undo_only && (has_undone_change(stage_status) || !is_behind(stage_status)));
        let soak_with_undo = shortens_soak.then_some(if is_undo_only { Period::ZERO } else { MAX_SOAK_WITH_UNDO });

        let target = StageTarget {
            digest: &status.digest,
            revision: status.revision,
            retries: status.retries,
            last_good: &last_good,
            is_due: !is_halted && (earlier_have_passed || is_undone),
            max_soak: urgent_soak.into_iter().chain(soak_with_undo).min(),
            earlier_health: signal,
            unprojected_changes: &unprojected_changes,
            write_failure: contents::plan_config_map_write(observed, &spec.config_map, &observed.live_content).err(),
        };

        signal = signal.max(stage::plan(observed, facts, spec, &target, &mut stages[index], actions));
        earlier_have_passed &= has_passed(status, &stages[index]) && stages[index].failure.is_none();
    }

    status.stages = stages;
    signal
}

/// After a failure, reverts stages to the last good content, and returns whether any was reverted. If the change is to
/// blame, all stages are reverted. Otherwise only a stage that failed while active is, or one whose pods crash on
/// content that has since been superseded.
fn revert_failed_stages(
    observed: &Observed<'_>,
    facts: &Facts,
    contents: &BTreeMap<String, Files>,
    status: &mut RolloutStatus,
) -> bool {
    let last_good = last_good_content(status);
    // Nothing can be reverted without a copy of the last good content. An undo is never reverted, as that would bring
    // back the change that was undone.
    if !contents.contains_key(&last_good.digest) || is_pure_undo(observed, status) {
        return false;
    }

    let is_blamed = status.stages.iter().any(|stage| stage.change_blamed);
    let annotation = stage::restart_annotation(status.revision, &last_good.digest, status.retries);
    let is_activation = |index: &i64| failed::is_activation(&observed.publications, *index);
    let has_only_activations = !status.changes.is_empty() && status.changes.iter().all(is_activation);

    let mut has_reverted = false;
    for (stage, spec) in status.stages.iter_mut().zip(observed.stages) {
        // An activation stays in the stages that it has reached.
        if has_only_activations && stage.digest == status.digest {
            continue;
        }

        // `was_down` means that a workload had no healthy pod before the restart, so reverting would not help it.
        let was_down = stage.workloads.iter().any(|workload| workload.was_down);
        let has_failed_while_active = stage.failure.is_some() && stage.restart.is_some() && !was_down;
        let has_crashed = stage.workloads.iter().any(|it| it.state == DeliveryState::Failed);
        let crashes_on_superseded_content = stage.digest != status.digest && has_crashed;
        if stage.digest == last_good.digest || !(is_blamed || has_failed_while_active || crashes_on_superseded_content)
        {
            continue;
        }

        (stage.digest, stage.restart) = (last_good.digest.clone(), Some(annotation.clone()));
        (stage.revision, stage.delivered_revision) = (last_good.revision, last_good.revision);
        stage.restored_at = Some(facts.now.to_string());
        stage::reset_monitoring(stage);

        // The change is not blamed, so the stage tries again after the revert. Noting the present template lets `stage`
        // retry as soon as that changes.
        let will_retry = has_failed_while_active && !is_blamed;
        for (workload_status, name) in stage.workloads.iter_mut().zip(&spec.workloads).filter(|_| will_retry) {
            let found = facts.workloads.get(name).and_then(|found| found.as_ref().ok());
            (workload_status.was_healthy, workload_status.template) =
                (false, found.map(|found| found.template_digest.clone()));
        }
        has_reverted = true;
    }

    if has_reverted {
        (status.baking_since, status.retries) = (None, status.retries.saturating_add(1));
    }
    has_reverted
}

/// Promotes the content to last good once all stages have passed and the bake is over. Returns whether it did.
fn try_finish_rollout(
    observed: &Observed<'_>,
    facts: &Facts,
    signal: HealthSignal,
    status: &mut RolloutStatus,
    actions: &mut Actions,
) -> bool {
    let content = GoodContent {
        digest: status.digest.clone(),
        revision: status.revision,
    };
    let last_good = last_good_content(status);
    let is_done = |stage: &StageStatus| has_passed(status, stage) && stage.failure.is_none();
    // Either nothing is being rolled out, or a stage has yet to pass.
    if last_good == content || !status.stages.iter().all(is_done) {
        status.baking_since = None;
        return false;
    }
    // There is no bake if the files are unchanged, if no pod runs them, or if they only undo changes.
    let is_untested = status.stages.iter().all(|stage| stage.untested);
    let needs_bake = last_good.digest != content.digest && !is_untested && !is_pure_undo(observed, status);
    if needs_bake && !signal.advance_timer(observed.bake, &mut status.baking_since, facts.now, actions) {
        return false;
    }
    (status.last_good, status.baking_since) = (Some(content), None);
    for stage in &mut status.stages {
        stage.failed_revision = None;
    }
    true
}

/// Records whether the API server denied the restart of `workload`.
pub(super) fn record_restart(status: &mut RolloutStatus, workload: &WorkloadRef, denial: Option<&str>) {
    let all = status.stages.iter_mut().flat_map(|stage| &mut stage.workloads);
    for workload_status in all.filter(|it| it.reference() == *workload) {
        health::record_denial(workload_status, denial.map(str::to_owned));
    }
}

pub(super) fn record_undo(status: &mut RolloutStatus, id: &str, rejection: Option<&str>) {
    for stage in &mut status.stages {
        crate::controllers::rollout::plan::blame::record_undo(
            &mut stage.pending_undos,
            &mut stage.failure,
            id,
            id,
            rejection,
        );
    }
}
