//! Records how a workload was doing before it got a change, so that the change is not blamed for an outage that began
//! earlier, for a new image, or for what a change that was taken back has left behind.
//!
//! A *workload's baseline* is `was_healthy`, `was_down`, `was_updating` and `template` in the workload's status, from
//! which `health::find_other_cause` later decides on blame. It is refreshed while no pod has a running change, and kept
//! once one does. Single pods that were already failing are *excluded* instead, so that the others can still test the
//! change. A workload is *returning* while its pods are being replaced, usually to take a change from them.
//!
//! `member.live` is the exposure of pods that read over HTTP while they run. `member.values` is set for a workload that
//! must be restarted instead. `own.failed_at` is when changes were last taken back from the pods.

use confman_api::rollout_settings::DEFAULT_HEALTH_DEADLINE;
use confman_crds::{DeliveryState, ReaderProgress};
use jiff::{SignedDuration, Timestamp};

use super::health;
use super::members::Member;
use super::values::Exposure;
use crate::controllers::rollout::model::facts::{Pod, PodState, parse_time, to_duration, to_time};
use crate::controllers::rollout::model::observed::Observed;

/// A pod counts as healthy again this long after a restart, which is also when the kubelet resets its back-off.
const RESTART_MEMORY: SignedDuration = SignedDuration::from_mins(10);
/// A container that starts this soon after a change was taken back may still have got it.
const RETURN_DELAY: SignedDuration = SignedDuration::from_secs(3);
/// If a change is noticed later than this, the pod template from the last poll before it is the baseline.
const MAX_BASELINE_DELAY: SignedDuration = SignedDuration::from_secs(15);
/// Stands for the digest of a pod template that was replaced, so that rolling the image back does not shift the blame.
pub(super) const REPLACED_TEMPLATE: &str = "replaced";
const RECOVERING: &str = "it is recovering from earlier values";

/// The last time at which a container could start with a change that was then taken back.
fn returned_at(own: &ReaderProgress) -> Option<Timestamp> {
    parse_time(own.failed_at.as_ref())?.checked_add(RETURN_DELAY).ok()
}

/// Whether `pod` is failing or has restarted recently, other than for a change that was taken back.
pub(super) fn is_troubled(pod: &Pod, own: &ReaderProgress, now: Timestamp) -> bool {
    let has_exited = pod
        .last_exit
        .as_ref()
        .is_some_and(|exit| Some(exit.started_at) > returned_at(own));
    health::is_failing(pod, now) || (has_exited && now.duration_since(pod.changed_at) < RESTART_MEMORY)
}

/// Stops counting the crashes of containers that started no later than `until`, since those ran other values.
/// An unready pod gets a new deadline from then on.
fn forgive_crashes(member: &mut Member<'_>, until: Option<Timestamp>) {
    let pods = member
        .workload
        .iter_mut()
        .flat_map(|workload| workload.pods.iter_mut().flatten());
    for pod in pods {
        if matches!(pod.state, PodState::Starting | PodState::LostReadiness) {
            pod.changed_at = until.map_or(pod.changed_at, |until| until.max(pod.changed_at));
        } else if pod.state == PodState::Crashing
            && pod
                .last_exit
                .as_ref()
                .is_some_and(|exit| Some(exit.started_at) <= until)
        {
            pod.state = if pod.is_ready {
                PodState::Ready
            } else {
                PodState::Waiting
            };
            pod.is_recovering = true;
            RECOVERING.clone_into(&mut pod.message);
        }
    }
}

/// Whether the pods of `member` are being replaced to get other values, or are about to be, so that their health is no
/// baseline yet.
pub(super) fn is_returning(member: &Member<'_>, own: &ReaderProgress, now: Timestamp) -> bool {
    // Right after an undo, the status is still that of the failed change, and the restart is yet to be planned.
    let is_on_its_way = if follows_undo(member, own, now) {
        member.is_restarting() || has_withdrawn_values(member)
    } else {
        member.is_restarting() && member.status.state != DeliveryState::Failed
    };
    is_on_its_way && !fails_on_last_good_values(member, own, now)
}

fn deadline(member: &Member<'_>) -> SignedDuration {
    to_duration(member.group.health.deadline.unwrap_or(DEFAULT_HEALTH_DEADLINE))
}

/// Whether `member` was healthy until a change that has just been taken back.
fn follows_undo(member: &Member<'_>, own: &ReaderProgress, now: Timestamp) -> bool {
    let is_recent = returned_at(own).is_some_and(|at| now.duration_since(at) < deadline(member));
    is_recent && member.status.was_healthy && member.exposure() == Exposure::None
}

/// Whether the restarts planned so far are for other values than all pods should have now, or for a canary.
fn has_withdrawn_values(member: &Member<'_>) -> bool {
    let pair = member.values.as_ref().zip(member.status.restart.as_ref());
    pair.is_some_and(|(values, restart)| restart.values != values.all || restart.canary_values.is_some())
}

/// Whether a pod that already has the last good values crashes or stays unready with them, so that the restart cannot
/// finish.
fn fails_on_last_good_values(member: &Member<'_>, own: &ReaderProgress, now: Timestamp) -> bool {
    let (Ok(workload), Some(values), Some(restart)) = (&member.workload, &member.values, &member.status.restart) else {
        return false;
    };
    let is_available = values.available_since.is_some() && restart.refreshed_by.is_none();
    if member.exposure() != Exposure::None || !is_available || has_withdrawn_values(member) {
        return false;
    }
    let has_arrived = |pod: &&Pod| {
        (restart.annotation.is_none() || pod.restart_annotation == restart.annotation)
            && !pod.is_in(&restart.evicting)
            && !pod.is_in(&restart.outdated)
    };
    // A slow starter gets its full deadline while other pods serve, or if an undo is giving it values that it has run
    // on before.
    let is_outage = health::is_down(workload) && !follows_undo(member, own, now);
    let is_late = |pod: &Pod| is_outage || now.duration_since(pod.changed_at) > deadline(member);
    let mut arrived = workload.active_pods().filter(has_arrived);
    arrived.any(|pod| pod.state == PodState::Crashing || (health::is_stuck(pod, workload, now) && is_late(pod)))
}

/// Updates the baseline of `member`. `began_at` is set when the planner first sees that it may have new changes.
///
/// A baseline is recorded if there is none. It is renewed while the workload has no running change, and once more when
/// new changes begin, but not while its pods are returning. Otherwise only a new pod template is noted.
pub(super) fn update(
    observed: &Observed<'_>,
    member: &mut Member<'_>,
    began_at: Option<Timestamp>,
    own: &mut ReaderProgress,
    now: Timestamp,
) {
    forgive_crashes(member, returned_at(own));
    // Some running changes are not under test: an urgent one has interrupted their bake, and the pods still have them.
    let has_overtaken = observed.running().count() > observed.tested().count();
    let is_unexposed = member.exposure() == Exposure::None && !has_overtaken;
    // An outage that ends during a restart must not excuse the next change.
    let is_known = !is_returning(member, own, now) || (is_unexposed && member.status.was_down);
    if member.status.template.is_none() || ((is_unexposed || began_at.is_some()) && is_known) {
        record(member, began_at.filter(|_| member.live == Exposure::All), own, now);
    } else if member
        .workload
        .iter()
        .any(|workload| member.status.template.as_ref() != Some(&workload.template_digest))
    {
        member.status.template = Some(REPLACED_TEMPLATE.to_owned());
    }
    if is_unexposed || (member.live == Exposure::Selected && member.values.is_none() && !has_overtaken) {
        // These pods do not have the change yet. One that is already failing must not count against the change later.
        for pod in member
            .pods()
            .iter()
            .filter(|pod| !observed.is_selected(pod) && !member.is_exposed(pod))
        {
            set_excluded(own, pod, !member.status.was_down && health::is_failing(pod, now));
        }
    }
    exclude_for_activation(observed, member, own, now);
    // In a workload that was unhealthy before, crashes from before this stage say nothing about the changes.
    if let Some(attempt) = observed
        .attempt()
        .filter(|_| !member.status.was_healthy && !is_unexposed)
    {
        forgive_crashes(member, Some(to_time(attempt.since)));
    }
}

fn set_excluded(own: &mut ReaderProgress, pod: &Pod, is_excluded: bool) {
    if is_excluded != pod.is_in(&own.excluded) {
        own.excluded.retain(|uid| *uid != pod.short_uid());
        own.excluded.extend(is_excluded.then(|| pod.short_uid()));
    }
}

/// Records the health of `member` now or, if its pods have had a change since `exposed_at`, as it was until then.
fn record(member: &mut Member<'_>, exposed_at: Option<Timestamp>, own: &ReaderProgress, now: Timestamp) {
    let Ok(workload) = &member.workload else {
        member.status.template = None;
        return;
    };
    let status = &mut member.status;
    // Whether the pod's present state dates from before the change, and so belongs to the baseline. That is assumed of
    // all pods if the workload was not healthy at the last look.
    let is_earlier = |pod: &Pod| {
        // A pod in a crash loop had exited before its last run began.
        let loop_run = pod.last_exit.as_ref().filter(|_| pod.state == PodState::Crashing);
        let began_at = loop_run.map_or(pod.changed_at, |exit| exit.started_at);
        !status.was_healthy || exposed_at.is_none_or(|at| began_at.as_second() < at.as_second())
    };
    let troubled: Vec<_> = workload
        .active_pods()
        .filter(|pod| is_earlier(pod) && is_troubled(pod, own, now))
        .collect();
    // The workload is unhealthy if half of its pods are troubled. A single failing pod is excluded instead, unless it
    // is about to be replaced by one that would fail like it.
    let has_outage = troubled.len() * 2 >= workload.active_pods().count().max(1)
        || (member.values.is_some() && troubled.iter().any(|pod| health::is_failing(pod, now)));
    let was_down = health::is_down(workload) && workload.active_pods().all(is_earlier);
    // A restart that leaves the template's digest as it is, as by Reloader, is no new image.
    let has_same_template = status.template.as_ref() == Some(&workload.template_digest);
    status.was_updating = !health::is_fully_updated(workload) && (status.was_updating || !has_same_template);
    status.was_down = was_down;
    status.was_healthy = !(has_outage || was_down || status.was_updating);
    if status.template.is_none() || exposed_at.is_none_or(|at| now.duration_since(at) < MAX_BASELINE_DELAY) {
        status.template = Some(workload.template_digest.clone());
    }
}

/// An activation is meant to end an outage, so it is judged only by the pods that were healthy before they got it.
fn exclude_for_activation(observed: &Observed<'_>, member: &Member<'_>, own: &mut ReaderProgress, now: Timestamp) {
    let Some((attempt, stored)) = observed.attempt().zip(observed.stored_progress.rollout.as_ref()) else {
        return;
    };
    let enters_bake = attempt.stage.is_none() && stored.stage.is_some();
    for pod in member.pods() {
        if observed.tests_only_activations() {
            let is_new = pod.created_at.as_second() >= to_time(attempt.since).as_second();
            let lacks_it =
                !is_new && member.exposure() != Exposure::All && !observed.is_selected(pod) && !member.is_exposed(pod);
            let is_unwell = pod.state != PodState::Ready || is_troubled(pod, own, now);
            // Exclude a pod that is unwell when the attempt is first seen or while it lacks the activation, and any pod
            // that is created during an outage.
            if ((stored.attempt != own.attempt || lacks_it) && is_unwell) || (is_new && own.began_in_outage) {
                set_excluded(own, pod, true);
            }
        } else if enters_bake && observed.running().any(|change| change.is_activation) && !health::is_failing(pod, now)
        {
            // The changes that join it for the bake are judged by the ordinary rule.
            set_excluded(own, pod, false);
        }
    }
}
