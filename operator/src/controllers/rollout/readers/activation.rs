//! Keeps an activation from being blamed for the outage that it is meant to end. It is judged only by the pods that were
//! healthy before they got it.

use confman_api::rollout::{AttemptView, RolloutChangeState, RolloutChangeView, RolloutView};
use confman_crds::{ReaderProgress, WorkloadStatus};
use jiff::{SignedDuration, Timestamp};

use super::is_running;
use super::pods::{Members, is_listed, short_uid, to_time};
use crate::controllers::rollout::facts::{Pod, PodState, Workload};
use crate::controllers::rollout::health;

/// A pod counts as healthy again this long after a restart, which is also when the kubelet resets its back-off.
const RESTART_MEMORY: SignedDuration = SignedDuration::from_mins(10);

/// Lists the changes that a failure of `attempt` is blamed on. As in the nodes, those are activations only if nothing else
/// is running.
pub(super) fn suspects<'v>(view: &'v RolloutView, attempt: &AttemptView) -> Vec<&'v RolloutChangeView> {
    // A change whose bake waits for an urgent one is not to blame for that one's stages.
    let state = if attempt.stage.is_some() {
        RolloutChangeState::RollingOut
    } else {
        RolloutChangeState::Baking
    };
    let running = view.changes.iter().filter(|change| change.state == state);
    let (activations, others): (Vec<_>, Vec<_>) = running.partition(|change| change.is_activation);
    if others.is_empty() { activations } else { others }
}

/// Returns whether `attempt` has only activations.
pub(super) fn runs_alone(view: &RolloutView, attempt: &AttemptView) -> bool {
    suspects(view, attempt).iter().any(|change| change.is_activation)
}

fn is_troubled(pod: &Pod, now: Timestamp) -> bool {
    pod.state != PodState::Ready || (pod.last_exit.is_some() && now.duration_since(pod.changed_at) < RESTART_MEMORY)
}

/// Updates which pods of `workload` do not count, if `attempt` has an activation.
pub(super) fn update_excluded(
    members: &Members<'_>,
    attempt: &AttemptView,
    (status, workload): (&WorkloadStatus, &Workload),
    has_change: impl Fn(&Pod) -> bool,
    own: &mut ReaderProgress,
) {
    let view = &members.observed.state.view;
    let stored = members.observed.stored_progress.rollout.as_ref();
    let now = members.facts.now;
    if runs_alone(view, attempt) {
        let is_first_look = stored.is_none_or(|stored| stored.attempt != own.attempt);
        for pod in workload.pods() {
            let was_troubled = (is_first_look || !has_change(pod)) && is_troubled(pod, now);
            let began_in_outage = !own.excluded.is_empty() && pod.created_at > to_time(attempt.since);
            if (was_troubled || began_in_outage) && !is_listed(&own.excluded, pod) {
                own.excluded.push(short_uid(pod).to_owned());
            }
        }
        return;
    }
    // The changes that join an activation for the bake are judged by the ordinary rule.
    let enters_bake = attempt.stage.is_none() && stored.is_some_and(|stored| stored.stage.is_some());
    if enters_bake
        && view
            .changes
            .iter()
            .any(|change| change.is_activation && is_running(change))
    {
        for pod in workload.pods() {
            if status.was_down || !health::is_failing(pod, now) {
                own.excluded.retain(|uid| uid != short_uid(pod));
            }
        }
    }
}
