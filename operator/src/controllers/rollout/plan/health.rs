//! Assesses from a workload's pods whether a change is healthy in that workload.
//!
//! A workload fails only on evidence from a pod that ran the change. Anything that keeps pods from running blocks the
//! workload instead.
//!
//! A workload is `RollingOut` until all pods with the change are ready, and then `Soaking`. It is `Waiting` while it is
//! blocked. It is `Failed` if such a pod crash-loops or stays unready beyond the deadline, or after three
//! *interruptions*, which are container restarts or losses of readiness. `status.ready_pods` is set during the soak,
//! and has the pod timestamps against which interruptions are detected. The `was_*` fields and `template` say how the
//! workload was doing before the change.

use std::sync::LazyLock;
use std::time::Duration;

use confman_api::ids::Period;
use confman_crds::{DeliveryState as State, ReadyPods, WorkloadRef, WorkloadStatus};
use confman_translate::workload::Replicas;
use jiff::{SignedDuration, Timestamp};

use crate::controllers::rollout::model::facts::{
    Actions, Pod, PodState, Workload, elapsed_or_start, parse_time, to_duration,
};

/// A workload fails after this many restarts or losses of readiness.
const MAX_INTERRUPTIONS: i32 = 3;
/// Pods that lose readiness within this window count as one interruption.
const INTERRUPTION_WINDOW: SignedDuration = SignedDuration::from_secs(30);
/// How long pods may be unable to run before that is reported as blocking. Adding a Kubernetes node takes about this
/// long.
const BLOCKED_GRACE_PERIOD: Period = Period::from_secs(120);
/// A pod may be unready for this long without making its workload unhealthy.
const UNREADY_GRACE_PERIOD: SignedDuration = SignedDuration::from_mins(1);
const POD_REPLACEMENT_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Poll interval during a soak or bake.
pub(crate) const SOAK_POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How long a failure must stay absent before it is cleared, since a crash-looping pod is intermittently ready.
pub(crate) const RECOVERY_PERIOD: Period = Period::from_secs(60);

/// An empty, healthy workload that stands in for every listed workload while none of them exists yet. The rollout must
/// pass in that case, because Argo CD and Flux install an application only once its configuration is healthy.
pub(crate) static NOT_INSTALLED_WORKLOAD: LazyLock<Workload> = LazyLock::new(|| Workload {
    is_generation_observed: true,
    pods: Some(Vec::new()),
    ..Workload::default()
});

/// The effect of one observation on the timer of a soak or bake. Ordered so that `max` yields the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum HealthSignal {
    /// The timer starts, continues or completes.
    Healthy,
    /// A running timer continues, but cannot start or complete.
    Unconfirmed,
    /// The timer is reset.
    Unhealthy,
}

impl HealthSignal {
    /// Applies this signal to the soak or bake timer whose start time is `since`, and returns whether the timer has now
    /// run for `period`.
    pub(crate) fn advance_timer(
        self,
        period: Period,
        since: &mut Option<String>,
        now: Timestamp,
        actions: &mut Actions,
    ) -> bool {
        match self {
            Self::Unhealthy => *since = None,
            Self::Unconfirmed => {}
            Self::Healthy => {
                let remaining = to_duration(period) - elapsed_or_start(since, now);
                if !remaining.is_positive() {
                    return true;
                }
                actions.requeue_within(remaining.unsigned_abs());
            }
        }
        false
    }
}

/// Identifies the pods that run a change, and how long they may take to become ready.
pub(crate) struct ChangeScope<'a> {
    /// The restart annotation of the pods that run the change; `None` if all pods do.
    pub(crate) restart_annotation: Option<&'a str>,
    /// Whether a pod without that annotation has run the change too, because one of its containers restarted and
    /// re-read the `ConfigMap`.
    pub(crate) has_reloaded: &'a dyn Fn(&Pod) -> bool,
    pub(crate) deadline: Period,
    pub(crate) now: Timestamp,
}

impl ChangeScope<'_> {
    /// Returns the pods of `workload` that run the change and are not terminating.
    pub(crate) fn pods_with_change<'w>(&self, workload: &'w Workload) -> Vec<&'w Pod> {
        let pods = workload.pods().iter().filter(|pod| self.has_change(pod));
        pods.filter(|pod| pod.state != PodState::Terminating).collect()
    }

    fn has_change(&self, pod: &Pod) -> bool {
        self.restart_annotation.is_none() || pod.restart_annotation.as_deref() == self.restart_annotation
    }

    /// Whether the pod template of `workload` already has the change's restart annotation.
    fn is_restarted(&self, workload: &Workload) -> bool {
        self.restart_annotation.is_none() || workload.restart_annotation.as_deref() == self.restart_annotation
    }
}

/// Returns how long a problem that the change did not cause may last before it is reported as blocking.
pub(crate) fn grace_period(deadline: Period) -> SignedDuration {
    to_duration(deadline.min(BLOCKED_GRACE_PERIOD))
}

pub(crate) fn stored_or_new_status(all: &[WorkloadStatus], name: &WorkloadRef) -> WorkloadStatus {
    let found = all.iter().find(|it| it.reference() == *name);
    found.cloned().unwrap_or_else(|| WorkloadStatus {
        kind: name.kind,
        name: name.name.clone(),
        state: State::RollingOut,
        ..WorkloadStatus::default()
    })
}

/// Clears the pod history that was recorded for the previous content.
pub(crate) fn reset_pod_history(status: &mut WorkloadStatus) {
    (status.interruptions, status.interrupted_at, status.ready_pods) = (0, None, None);
    (status.unready_since, status.crash_loop) = (None, None);
}

/// Whether `pod` is crash-looping, or running but unready beyond the grace period.
pub(crate) fn is_failing(pod: &Pod, now: Timestamp) -> bool {
    pod.state == PodState::Crashing || (is_unready(pod) && now.duration_since(pod.changed_at) > UNREADY_GRACE_PERIOD)
}

/// Whether `pod` is failing or, in a `workload` that is down, is overdue to become ready for the first time.
pub(super) fn is_stuck(pod: &Pod, workload: &Workload, now: Timestamp) -> bool {
    let is_overdue = matches!(pod.state, PodState::Waiting | PodState::Starting)
        && now.duration_since(pod.created_at) > UNREADY_GRACE_PERIOD;
    is_failing(pod, now) || (is_overdue && is_down(workload))
}

/// Whether `workload` is fully updated, has a ready pod (unless it is scaled to zero) and has no failing pod. Only then
/// can a later failure be blamed on a change.
pub(crate) fn is_healthy(workload: &Workload, now: Timestamp) -> bool {
    is_fully_updated(workload) && !is_down(workload) && !workload.pods().iter().any(|pod| is_failing(pod, now))
}

pub(crate) fn is_fully_updated(workload: &Workload) -> bool {
    let replicas = Replicas {
        is_observed: workload.is_generation_observed,
        total: workload.total,
        updated: workload.updated,
        ..Replicas::default()
    };
    !replicas.is_updating()
}

/// Whether `workload` should have pods, but none is ready.
pub(crate) fn is_down(workload: &Workload) -> bool {
    workload.desired > 0 && !workload.pods().iter().any(|pod| pod.state == PodState::Ready)
}

/// Returns an explanation other than the change for a failure of `workload`, if there is one.
pub(crate) fn find_other_cause(status: &WorkloadStatus, workload: &Workload) -> Option<&'static str> {
    if !status.was_healthy && status.was_updating {
        Some("the workload was still replacing its pods, as for a new image")
    } else if !status.was_healthy {
        Some("the workload was unhealthy before")
    } else if status.template.as_ref() != Some(&workload.template_digest) {
        Some("its pod template was changed during the rollout")
    } else {
        None
    }
}

/// Sets `status` to its idle state, for a workload in which no change is being monitored. A crash loop is still
/// reported.
pub(crate) fn set_resting_status(status: &mut WorkloadStatus, workload: Result<&Workload, &String>) {
    let crash_loop = status.crash_loop.take();
    reset_pod_history(status);
    (status.state, status.desired, status.message) = match workload {
        Ok(workload) => {
            let crashing = workload.pods().iter().find(|pod| pod.state == PodState::Crashing);
            status.crash_loop = workload
                .pods
                .as_ref()
                .map_or(crash_loop, |_| crashing.map(describe_pod));
            (State::Delivered, workload.desired, no_replicas_message(workload))
        }
        Err(why) => (State::Waiting, 0, Some(why.clone())),
    };
    status.updated = status.desired;
    status.denial = None;
}

/// Updates `status` from the pods of `workload`, and returns the signal for the soak timer. If `workload` is an error,
/// which says why it cannot be used, the status becomes `Waiting`.
pub(crate) fn assess_workload(
    status: &mut WorkloadStatus,
    workload: Result<&Workload, &String>,
    scope: &ChangeScope<'_>,
    actions: &mut Actions,
) -> HealthSignal {
    actions.requeue_within(SOAK_POLL_INTERVAL);
    let workload = match workload {
        // The pods have not been listed yet. The planner runs again once they are.
        Ok(workload) if workload.pods.is_none() => return HealthSignal::Unconfirmed,
        Ok(workload) => workload,
        Err(why) => {
            (status.state, status.updated, status.message) = (State::Waiting, 0, Some(why.clone()));
            (status.ready_pods, status.unready_since) = (None, None);
            return HealthSignal::Unhealthy;
        }
    };

    let has_replaced_pods = update_pod_counts(status, workload, scope);
    let pods = scope.pods_with_change(workload);
    if let Some(why) =
        find_immediate_failure(workload, &pods, scope).or_else(|| count_interruption(status, workload, &pods, scope))
    {
        (status.state, status.message) = (State::Failed, Some(why));
        (status.ready_pods, status.unready_since) = (None, None);
        return HealthSignal::Unhealthy;
    }

    // `count_interruption` has cleared this if the soak must begin anew. Otherwise the soak goes on even while not all
    // pods are ready, as when an autoscaler adds one.
    let was_soaking = status.ready_pods.is_some();
    let has_all_pods = usize::try_from(workload.desired).is_ok_and(|desired| pods.len() >= desired);
    let is_ready = has_replaced_pods
        && has_all_pods
        && workload.available >= workload.desired
        && pods.iter().all(|pod| pod.state == PodState::Ready);
    if is_ready {
        status.ready_pods = ready_pod_timestamps(&pods);
    } else if !was_soaking {
        (status.state, status.message) = classify_unready_workload(status, workload, &pods, has_replaced_pods, scope);
        if status.state == State::RollingOut {
            actions.requeue_within(POD_REPLACEMENT_POLL_INTERVAL);
        }
        return HealthSignal::Unhealthy;
    }

    let interruption_message = match status.interruptions {
        0 => None,
        count => Some(format!(
            "restarts or lost readiness began the soak anew ({count} of {MAX_INTERRUPTIONS} that fail it)"
        )),
    };
    (status.state, status.unready_since) = (State::Soaking, None);
    status.message = no_replicas_message(workload).or(interruption_message);

    if !was_soaking && !pods.is_empty() {
        // All pods have only just become ready. Start the timer at the next observation, so that it never includes the
        // time before.
        actions.requeue_within(Duration::ZERO);
        HealthSignal::Unhealthy
    } else if pods.iter().any(|pod| is_unready(pod)) {
        HealthSignal::Unconfirmed
    } else {
        HealthSignal::Healthy
    }
}

pub(super) fn is_unready(pod: &Pod) -> bool {
    matches!(pod.state, PodState::Starting | PodState::LostReadiness)
}

pub(crate) fn describe_pod(pod: &Pod) -> String {
    format!("pod {}: {}", pod.name, pod.message)
}

fn no_replicas_message(workload: &Workload) -> Option<String> {
    (workload.desired == 0).then(|| "it has no replicas, so no pod has tested the change".to_owned())
}

/// Records the pod counts, and returns whether the workload has replaced all of its pods.
fn update_pod_counts(status: &mut WorkloadStatus, workload: &Workload, scope: &ChangeScope<'_>) -> bool {
    status.desired = workload.desired;
    if scope.restart_annotation.is_none() {
        status.updated = workload.desired;
        return true;
    }
    if !scope.is_restarted(workload) {
        (status.updated, status.unready_since) = (0, None);
        return false;
    }
    if !workload.is_generation_observed {
        return false;
    }
    // Each further replaced pod is progress, and restarts the wait after which the workload counts as blocked.
    if workload.updated > status.updated {
        status.unready_since = None;
    }
    status.updated = workload.updated;
    workload.updated >= workload.desired.max(workload.total)
}

/// Returns a failure that is evident from one observation: a crash loop, or a running pod unready beyond the deadline.
fn find_immediate_failure(workload: &Workload, pods: &[&Pod], scope: &ChangeScope<'_>) -> Option<String> {
    let reloaded = workload.pods().iter().filter(|pod| (scope.has_reloaded)(pod));
    let mut all = pods.iter().copied().chain(reloaded);
    if let Some(crashing) = all.find(|pod| pod.state == PodState::Crashing) {
        return Some(describe_pod(crashing));
    }
    let deadline = scope.deadline;
    let is_late = |pod: &&&Pod| is_unready(pod) && scope.now.duration_since(pod.changed_at) > to_duration(deadline);
    let late = pods.iter().find(is_late)?;
    Some(format!(
        "not ready within the deadline of {deadline}; {}",
        describe_pod(late)
    ))
}

/// Counts a restart or loss of readiness since the last observation, which restarts the soak. Returns the failure
/// message on reaching `MAX_INTERRUPTIONS`.
fn count_interruption(
    status: &mut WorkloadStatus,
    workload: &Workload,
    pods: &[&Pod],
    scope: &ChangeScope<'_>,
) -> Option<String> {
    let ready_pods = status.ready_pods.as_ref();
    let soak_timestamps =
        ready_pods.and_then(|it| parse_time(Some(&it.created_at)).zip(parse_time(Some(&it.changed_at))));
    let last_interruption = parse_time(status.interrupted_at.as_ref());
    let is_interrupted = |pod: &&&Pod| match soak_timestamps {
        // It waits for something other than its configuration, such as a node or an image.
        _ if pod.state == PodState::Waiting => false,
        // The pod was ready when the timestamps were recorded, so any later change is an interruption.
        Some((newest_created_at, latest_changed_at)) if pod.created_at <= newest_created_at => {
            pod.state != PodState::Ready || pod.changed_at > latest_changed_at
        }
        // The pod has joined during the soak, and may take its time to become ready.
        Some(_) => pod.state == PodState::LostReadiness || pod.last_exit.is_some(),
        // No soak is running. Pods that lose readiness at about the same time count once.
        None => {
            pod.state == PodState::LostReadiness
                && last_interruption.is_none_or(|last_interruption| {
                    pod.changed_at.duration_since(last_interruption) > INTERRUPTION_WINDOW
                })
        }
    };

    // Evicted pods stay listed, so count only evictions after the last counted time. Without a restart annotation, that
    // time is also the only evidence that an evicted pod ran the change.
    let counted_until = last_interruption.max(soak_timestamps.map(|(_, latest_changed_at)| latest_changed_at));
    let is_new = |pod: &&Pod| {
        scope.has_change(pod) && counted_until.map_or(scope.restart_annotation.is_some(), |at| pod.changed_at > at)
    };
    let evicted = workload.evicted.iter().filter(is_new).max_by_key(|pod| pod.changed_at);

    let Some(pod) = evicted.or_else(|| pods.iter().find(is_interrupted).copied()) else {
        // If all soaking pods were replaced, as by a drain, the new ones have proved nothing yet, so restart the soak.
        let has_soaked =
            |pod: &&Pod| pod.state == PodState::Ready && soak_timestamps.is_some_and(|(at, _)| pod.created_at <= at);
        if !pods.iter().any(has_soaked) {
            status.ready_pods = None;
        }
        return None;
    };

    (status.ready_pods, status.interrupted_at) = (None, Some(pod.changed_at.to_string()));
    status.interruptions += 1;
    if status.interruptions < MAX_INTERRUPTIONS {
        return None;
    }
    status.interruptions = 0;

    let exit = pod.last_exit.as_ref().map(|exit| &exit.message);
    let exit = evicted.map(|pod| &pod.message).or(exit).map(|why| format!("; {why}"));
    Some(format!(
        "pods restarted or lost readiness {MAX_INTERRUPTIONS} times, last pod {}{}",
        pod.name,
        exit.unwrap_or_default()
    ))
}

/// Returns the newest creation and change times among `pods`, against which later interruptions are detected.
fn ready_pod_timestamps(pods: &[&Pod]) -> Option<ReadyPods> {
    Some(ReadyPods {
        created_at: pods.iter().map(|pod| pod.created_at).max()?.to_string(),
        changed_at: pods.iter().map(|pod| pod.changed_at).max()?.to_string(),
    })
}

/// Returns the state and message for a workload whose pods are not all ready with the change: `RollingOut`, or
/// `Waiting` if it is blocked.
fn classify_unready_workload(
    status: &mut WorkloadStatus,
    workload: &Workload,
    pods: &[&Pod],
    has_replaced_pods: bool,
    scope: &ChangeScope<'_>,
) -> (State, Option<String>) {
    // The deadline starts only once the workload has been restarted, since the operator may have been down until then.
    if !scope.is_restarted(workload) {
        return (State::RollingOut, None);
    }

    if let Some(blocker) = workload
        .update_blocker
        .filter(|_| workload.is_generation_observed && !has_replaced_pods)
    {
        status.unready_since = None;
        return (State::Waiting, Some(blocker.to_owned()));
    }

    let waited = elapsed_or_start(&mut status.unready_since, scope.now);
    if let Some(pod) = pods.iter().find(|pod| is_unready(pod)) {
        return (State::RollingOut, Some(describe_pod(pod)));
    }

    let state = |is_blocked| if is_blocked { State::Waiting } else { State::RollingOut };
    if let Some(error) = &workload.create_error {
        let message = format!("its pods cannot be created: {error}");
        return (state(waited > grace_period(scope.deadline)), Some(message));
    }
    if let Some(pod) = find_blocking_pod(workload, pods) {
        // Count only this pod's own wait, since the workload may have waited for other pods before.
        let waited = waited.min(scope.now.duration_since(pod.changed_at));
        return (state(waited > grace_period(scope.deadline)), Some(describe_pod(pod)));
    }

    // No pod with the change explains the delay, but an old one may.
    let mut all_pods = workload.pods().iter();
    let unready = all_pods.find(|pod| !pod.is_ready && pod.state != PodState::Terminating);
    let why = unready.map(|pod| format!("old {}", describe_pod(pod)));
    if waited <= to_duration(scope.deadline) {
        return (State::RollingOut, why);
    }
    let why = why.unwrap_or_else(|| "see the Events of the workload".to_owned());
    let message = format!("no progress for {}; {why}", scope.deadline);
    (State::Waiting, Some(message))
}

/// Returns a pod that holds up the change: one that cannot start, or a terminating one whose replacement is missing.
fn find_blocking_pod<'w>(workload: &'w Workload, pods: &[&'w Pod]) -> Option<&'w Pod> {
    let waiting = pods.iter().copied().find(|pod| pod.state == PodState::Waiting);
    let (terminating, others): (Vec<_>, Vec<_>) = workload
        .pods()
        .iter()
        .partition(|pod| pod.state == PodState::Terminating);
    let lacks_pods = usize::try_from(workload.desired).is_ok_and(|desired| others.len() < desired);
    let oldest = terminating.into_iter().min_by_key(|pod| pod.changed_at);
    waiting.or(oldest.filter(|_| lacks_pods))
}

/// Records whether the API server denied the restart of a workload. A denial sets the workload to `Waiting`, unless it
/// has already failed.
pub(crate) fn record_denial(status: &mut WorkloadStatus, denial: Option<String>) {
    if denial.is_some() && status.state != State::Failed {
        (status.state, status.message, status.unready_since) = (State::Waiting, denial.clone(), None);
    }
    status.denial = denial;
}
