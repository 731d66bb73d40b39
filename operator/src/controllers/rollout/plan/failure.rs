//! Decides what a failed workload or check means for the changes: which of them fail, or whether none is to blame.
//!
//! A failure has one of three outcomes. If nothing else explains it, the *suspects*, which are the changes that it
//! counts against, fail, and are undone if they allow that. If something else may be the cause, such as a new image,
//! the changes are requeued without blame. They stay with their readers instead, and the rollout is reported as
//! blocked, if the workload was down before, every reader has them already, or they are urgent.

use confman_api::rollout::{AttemptView, RolloutChangeState, RolloutChangeView};
use confman_crds::DeliveryState;

use super::blame::{self, HealthFailure, Source};
use super::members::{Evidence, Member};
use super::pass::Pass;
use super::values::Exposure;
use super::{baseline, health, unused};
use crate::controllers::rollout::model::facts::PodState;
use crate::controllers::rollout::model::observed::Observed;
use crate::rollout_phase::{NOTHING_UNDONE, saturating_i64};

/// Handles a failure of the rollout's own workloads or checks, and returns whether it ends the attempt.
pub(super) fn handle(pass: &mut Pass<'_>, attempt: &AttemptView, mut failure: HealthFailure) -> bool {
    let observed = pass.observed;
    let suspects = find_suspects(pass, &failure);

    // A failure that has another possible cause is not blamed on the changes.
    if pass.own.began_in_outage && suspects.iter().all(|change| change.is_urgent) {
        failure.other_cause.get_or_insert("pods were failing before it");
    }
    if is_of_watch(pass, &failure) && has_live_failure(observed) {
        failure.other_cause.get_or_insert(blame::EARLIER_FAILURE_MESSAGE);
    }
    if pass.members.iter().any(is_cured) {
        failure
            .other_cause
            .get_or_insert("another workload was down without it");
    }

    let Some(why) = failure.other_cause else {
        record(pass, &failure, &suspects);
        return true;
    };

    // Readers keep the changes where returning would not help, or would hold up an incident's fix.
    let was_down = pass
        .members
        .iter()
        .any(|member| member.status.was_down && member.status.updated > 0);
    if was_down || attempt.is_for_everyone || attempt.is_urgent {
        pass.progress.blocked = Some(format!("{}. The change stays, since {why}", failure.message));
        return false;
    }

    let cause = format!(
        "{} failed: {}. {NOTHING_UNDONE}: {why}",
        name(pass, &failure),
        failure.message
    );
    for member in &mut pass.members {
        member.status.template = member
            .workload
            .iter()
            .next()
            .map(|workload| workload.template_digest.clone());
    }
    pass.own.outage = Some(cause.clone());
    pass.requeue(&cause);
    true
}

/// Whether `member` was down on the last good values, and serves only from pods that have the changes.
fn is_cured(member: &Member<'_>) -> bool {
    let mut serving = member
        .pods()
        .iter()
        .filter(|pod| pod.state == PodState::Ready)
        .peekable();
    let is_serving = serving.peek().is_some();
    member.status.was_down && is_serving && serving.all(|pod| member.evidence(pod) != Evidence::Lacks)
}

/// Whether watched applications still have a change that has failed, since a watch withholds nothing.
fn has_live_failure(observed: &Observed<'_>) -> bool {
    let mut failed = observed
        .state
        .view
        .changes
        .iter()
        .filter(|change| change.state == RolloutChangeState::Failed);
    failed.any(|change| observed.publication(change).is_some_and(|found| !found.is_replaced))
}

fn is_of_watch(pass: &Pass<'_>, failure: &HealthFailure) -> bool {
    let Some(watch) = &pass.observed.plan.watch else {
        return false;
    };
    if failure.is_of_pods {
        return pass
            .members
            .iter()
            .any(|member| member.is_watched && member.status.state == DeliveryState::Failed);
    }
    let mut breaching = pass.progress.checks.iter().filter(|check| check.breaches > 0);
    breaching.any(|check| watch.checks.values().any(|rule| rule.query == check.query))
}

fn name(pass: &Pass<'_>, failure: &HealthFailure) -> String {
    match &pass.own.stage {
        _ if is_of_watch(pass, failure) => "watch".to_owned(),
        Some(stage) => format!("stage {stage}"),
        None => "bake".to_owned(),
    }
}

/// Lists the changes that `failure` counts against, oldest first.
///
/// Where ordinary and urgent changes run together, the ordinary ones fail first, and activations last. The others go on,
/// and fail in their turn if pods do not recover.
pub(super) fn find_suspects<'a>(pass: &Pass<'a>, failure: &HealthFailure) -> Vec<&'a RolloutChangeView> {
    let observed = pass.observed;
    let watched = observed.watched();
    let mut suspects: Vec<_> = if is_of_watch(pass, failure) && !watched.is_empty() {
        watched.into_iter().map(|(change, _)| change).collect()
    } else if !are_only_canaries_failing(pass, failure) {
        observed.running().collect()
    } else {
        observed.tested().collect()
    };
    let failed: Vec<_> = pass
        .members
        .iter()
        .filter(|member| failure.is_of_pods && has_failed_on_changes(member))
        .collect();
    let is_read = |change: &&RolloutChangeView| {
        failed
            .iter()
            .any(|member| unused::may_reach(&pass.own, change, &member.name))
    };
    if suspects.iter().any(is_read) {
        suspects.retain(is_read);
    } else if observed.running().any(|change| is_read(&change)) {
        suspects = observed.running().filter(is_read).collect();
    }
    let rank = |change: &RolloutChangeView| {
        let reaches_no_pod = pass.own.secret.contains(&saturating_i64(change.index));
        (reaches_no_pod, change.is_activation, change.is_urgent)
    };
    let first = suspects.iter().map(|change| rank(change)).min();
    suspects.retain(|change| Some(rank(change)) == first);
    suspects
}

fn has_failed_on_changes(member: &Member<'_>) -> bool {
    let is_blamed = member
        .workload
        .iter()
        .any(|workload| health::find_other_cause(&member.status, workload).is_none());
    member.status.state == DeliveryState::Failed && member.exposure() != Exposure::None && is_blamed
}

/// Whether some pods lack the tested changes, and all of those pods are healthy. If so, a change that every pod has is
/// not to blame.
fn are_only_canaries_failing(pass: &Pass<'_>, failure: &HealthFailure) -> bool {
    if !failure.is_of_pods {
        // In `spec.rollout`, a query without `$pods` is about the whole service.
        let groups = pass
            .observed
            .reached_groups()
            .filter(|group| group.pod_count().is_some());
        let mut rules = groups.flat_map(|group| group.health.checks.values());
        return !rules.any(|rule| {
            pass.progress
                .checks
                .iter()
                .any(|check| check.breaches > 0 && check.query == rule.query)
        });
    }

    // The pods without the change are the control group: there must be some, and all of them healthy.
    let mut others = Vec::new();
    for member in &pass.members {
        let without_change = member
            .pods()
            .iter()
            .filter(|pod| member.evidence(pod) == Evidence::Lacks);
        others.extend(without_change.filter(|pod| !pod.is_in(&pass.own.excluded)));
    }
    let is_any_troubled = others
        .iter()
        .any(|pod| baseline::is_troubled(pod, &pass.own, pass.facts.now));
    !pass.own.began_in_outage && !others.is_empty() && !is_any_troubled
}

/// Records that `suspects` have failed, and which of them to undo.
pub(super) fn record(pass: &mut Pass<'_>, failure: &HealthFailure, suspects: &[&RolloutChangeView]) {
    let state = &pass.observed.state;
    let path = state.view.namespace.as_str();
    let is_blamed = failure.other_cause.is_none();

    // A hidden change may be harmless, so it is only withheld. A watch cannot withhold it.
    let (hidden, exposed): (Vec<&RolloutChangeView>, Vec<_>) = suspects
        .iter()
        .copied()
        .partition(|change| pass.observed.plan.watch.is_none() && pass.observed.is_hidden_from_everyone(change));
    let undos = state
        .undos
        .iter()
        .filter(|undo| is_blamed && exposed.iter().any(|change| change.index == undo.index));
    let undos: Vec<_> = undos.map(|undo| undo.id.to_string()).collect();

    let mut sentences = vec![format!("{} failed: {}", name(pass, failure), failure.message)];
    if suspects.len() > 1 {
        sentences.push(blame::explain_shared_failure(suspects, &undos, path));
    }
    if pass.observed.running().any(|change| change.is_urgent) && suspects.iter().all(|change| !change.is_urgent) {
        sentences.push("An urgent change ran beside it, and goes on alone unless it repeats failed values".to_owned());
    }
    for change in &hidden {
        let source = Source::of(change).describe(path);
        sentences.push(format!(
            "Temporary values hide {source}, so it is withheld but not undone"
        ));
    }

    if undos.is_empty() && (hidden.is_empty() || !exposed.is_empty()) {
        let sources = exposed.iter().rev().map(|change| Source::of(change));
        let why = failure
            .other_cause
            .map_or_else(|| blame::explain_no_undo(sources, path), str::to_owned);
        sentences.push(format!("{NOTHING_UNDONE}: {why}"));
    }

    pass.progress.failure = Some(sentences.join(". "));
    pass.progress.pending_undos = undos;
    pass.progress.change_blamed = is_blamed;
    pass.progress.failed_pods = failure.is_of_pods;
    pass.progress.failed = suspects.iter().map(|change| saturating_i64(change.index)).collect();
    pass.own.failed_attempt = pass.own.attempt;
    pass.own.failed_at = Some(pass.facts.now.to_string());
}
