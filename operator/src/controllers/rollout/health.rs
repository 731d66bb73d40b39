//! Assesses from a workload's pods whether a change is healthy there.
//!
//! A workload fails only on evidence from a pod that ran the change. Anything that keeps pods from running blocks it
//! instead.

use std::sync::LazyLock;
use std::time::Duration;

use confman_api::ids::Period;
use confman_crds::{DeliveryState as State, ReadyPods, WorkloadRef, WorkloadStatus};
use jiff::{SignedDuration, Timestamp};

use super::facts::{Actions, Pod, PodState, Workload, elapsed_or_start, parse_time, to_duration};

/// A workload fails after this many restarts or losses of readiness.
const MAX_INTERRUPTIONS: i32 = 3;
/// Pods that lose readiness within this window count as one interruption.
const INTERRUPTION_WINDOW: SignedDuration = SignedDuration::from_secs(30);
/// How long pods may be unable to run before that is reported as blocking. Adding a node takes about this long.
const BLOCKED_GRACE_PERIOD: Period = Period::from_secs(120);
/// A pod may be unready for this long without making its workload unhealthy.
const UNREADY_GRACE_PERIOD: SignedDuration = SignedDuration::from_mins(1);
const ROLLING_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Poll interval during a soak or bake.
pub(super) const SOAK_POLL_INTERVAL: Duration = Duration::from_secs(5);
/// How long a failure must stay absent before it is cleared, since a crash-looping pod is intermittently ready.
pub(super) const RECOVERY_PERIOD: Period = Period::from_secs(60);

/// Placeholder for every workload while none of them exists. The rollout must pass then, because Argo CD and Flux
/// install an application only once its configuration is healthy.
pub(super) static NOT_INSTALLED: LazyLock<Workload> = LazyLock::new(|| Workload {
    is_observed: true,
    pods: Some(Vec::new()),
    ..Workload::default()
});

/// The effect of one observation on the timer of a soak or bake. Ordered so that `max` yields the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum HealthSignal {
    Healthy,
    /// A running timer continues, but cannot start or complete.
    Unconfirmed,
    /// The timer is reset.
    Unhealthy,
}

impl HealthSignal {
    /// Updates the timer that started at `since`, and returns whether it has now run for `period`.
    pub(super) fn advance_timer(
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

/// Selects the pods that run a change, and sets their readiness deadline.
pub(super) struct ChangeScope<'a> {
    /// The restart annotation of the pods that run the change; `None` if all pods do.
    pub(super) restart: Option<&'a str>,
    /// Whether a pod without that annotation has run the change too, because one of its containers restarted.
    pub(super) has_reloaded: &'a dyn Fn(&Pod) -> bool,
    pub(super) deadline: Period,
    pub(super) now: Timestamp,
}

impl ChangeScope<'_> {
    /// Returns the pods of `workload` that run the change and are not terminating.
    pub(super) fn pods<'w>(&self, workload: &'w Workload) -> Vec<&'w Pod> {
        let pods = workload.pods().iter().filter(|pod| self.has_change(pod));
        pods.filter(|pod| pod.state != PodState::Terminating).collect()
    }

    fn has_change(&self, pod: &Pod) -> bool {
        self.restart.is_none() || pod.restart.as_deref() == self.restart
    }

    fn is_restarted(&self, workload: &Workload) -> bool {
        self.restart.is_none() || workload.restart.as_deref() == self.restart
    }
}

/// Returns how long a problem that the change did not cause may last before it is reported as blocking.
pub(super) fn grace_period(deadline: Period) -> SignedDuration {
    to_duration(deadline.min(BLOCKED_GRACE_PERIOD))
}

pub(super) fn stored_or_new_status(all: &[WorkloadStatus], name: &WorkloadRef) -> WorkloadStatus {
    let found = all.iter().find(|it| it.kind == name.kind && it.name == name.name);
    found.cloned().unwrap_or_else(|| WorkloadStatus {
        kind: name.kind,
        name: name.name.clone(),
        state: State::RollingOut,
        updated: 0,
        desired: 0,
        message: None,
        was_healthy: false,
        was_down: false,
        interruptions: 0,
        interrupted_at: None,
        ready_pods: None,
        crash_loop: None,
        template: None,
        unready_since: None,
        denial: None,
    })
}

/// Clears the pod history that was recorded for the previous content.
pub(super) fn reset(status: &mut WorkloadStatus) {
    (status.interruptions, status.interrupted_at, status.ready_pods) = (0, None, None);
    (status.unready_since, status.crash_loop) = (None, None);
}

/// Whether `pod` is crash-looping, or running but unready beyond the grace period.
pub(super) fn is_failing(pod: &Pod, now: Timestamp) -> bool {
    pod.state == PodState::Crashing || (is_unready(pod) && now.duration_since(pod.changed_at) > UNREADY_GRACE_PERIOD)
}

/// Whether `workload` is fully updated, up and has no failing pod, so that a later failure would be new.
pub(super) fn is_healthy(workload: &Workload, now: Timestamp) -> bool {
    is_fully_updated(workload) && !is_down(workload) && !workload.pods().iter().any(|pod| is_failing(pod, now))
}

pub(super) fn is_fully_updated(workload: &Workload) -> bool {
    workload.is_observed && workload.updated >= workload.total
}

pub(super) fn is_down(workload: &Workload) -> bool {
    workload.desired > 0 && !workload.pods().iter().any(|pod| pod.state == PodState::Ready)
}

/// Returns an explanation other than the change for a failure of `workload`, if there is one.
pub(super) fn other_cause(status: &WorkloadStatus, workload: &Workload) -> Option<&'static str> {
    if !status.was_healthy {
        Some("the workload was unhealthy before")
    } else if status.template.as_ref() != Some(&workload.template_digest) {
        Some("its pod template was changed during the rollout")
    } else {
        None
    }
}

/// Updates `status` for a workload in which no change is being monitored.
pub(super) fn record_idle(status: &mut WorkloadStatus, workload: Result<&Workload, &String>) {
    let crash_loop = status.crash_loop.take();
    reset(status);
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
    (status.updated, status.was_healthy, status.was_down) = (status.desired, false, false);
    (status.template, status.denial) = (None, None);
}

/// Updates `status` from the pods of `workload`, or from why it is unusable, and returns the signal for the soak timer.
pub(super) fn assess_workload(
    status: &mut WorkloadStatus,
    workload: Result<&Workload, &String>,
    scope: &ChangeScope<'_>,
    actions: &mut Actions,
) -> HealthSignal {
    actions.requeue_within(SOAK_POLL_INTERVAL);
    let workload = match workload {
        Ok(workload) if workload.pods.is_none() => return HealthSignal::Unconfirmed,
        Ok(workload) => workload,
        Err(why) => {
            (status.state, status.updated, status.message) = (State::Waiting, 0, Some(why.clone()));
            (status.ready_pods, status.unready_since) = (None, None);
            return HealthSignal::Unhealthy;
        }
    };
    let is_replaced = count_progress(status, workload, scope);
    let pods = scope.pods(workload);
    if let Some(why) =
        immediate_failure(workload, &pods, scope).or_else(|| count_interruption(status, workload, &pods, scope))
    {
        (status.state, status.message) = (State::Failed, Some(why));
        (status.ready_pods, status.unready_since) = (None, None);
        return HealthSignal::Unhealthy;
    }
    let was_soaking = status.ready_pods.is_some();
    let is_complete = usize::try_from(workload.desired).is_ok_and(|desired| pods.len() >= desired);
    let is_ready = is_replaced
        && is_complete
        && workload.available >= workload.desired
        && pods.iter().all(|pod| pod.state == PodState::Ready);
    if is_ready {
        status.ready_pods = ready_pods(&pods);
    } else if !was_soaking {
        (status.state, status.message) = unready_state(status, workload, &pods, is_replaced, scope);
        if status.state == State::RollingOut {
            actions.requeue_within(ROLLING_POLL_INTERVAL);
        }
        return HealthSignal::Unhealthy;
    }
    let restarted = match status.interruptions {
        0 => None,
        count => Some(format!(
            "restarts or lost readiness began the soak anew ({count} of {MAX_INTERRUPTIONS} that fail it)"
        )),
    };
    (status.state, status.unready_since) = (State::Soaking, None);
    status.message = no_replicas_message(workload).or(restarted);
    if !was_soaking && !pods.is_empty() {
        // Start the timer at the next observation, so that it never spans the interruption.
        actions.requeue_within(Duration::ZERO);
        HealthSignal::Unhealthy
    } else if pods.iter().any(|pod| is_unready(pod)) {
        HealthSignal::Unconfirmed
    } else {
        HealthSignal::Healthy
    }
}

fn is_unready(pod: &Pod) -> bool {
    matches!(pod.state, PodState::Starting | PodState::LostReadiness)
}

fn describe_pod(pod: &Pod) -> String {
    format!("pod {}: {}", pod.name, pod.message)
}

fn no_replicas_message(workload: &Workload) -> Option<String> {
    (workload.desired == 0).then(|| "it has no replicas, so no pod has tested the change".to_owned())
}

/// Records the pod counts, and returns whether the workload has replaced all of its pods.
fn count_progress(status: &mut WorkloadStatus, workload: &Workload, scope: &ChangeScope<'_>) -> bool {
    status.desired = workload.desired;
    if scope.restart.is_none() {
        status.updated = workload.desired;
        return true;
    }
    if !scope.is_restarted(workload) {
        (status.updated, status.unready_since) = (0, None);
        return false;
    }
    if !workload.is_observed {
        return false;
    }
    if workload.updated > status.updated {
        status.unready_since = None;
    }
    status.updated = workload.updated;
    workload.updated >= workload.desired.max(workload.total)
}

/// Returns a failure that is evident from one observation: a crash loop, or a running pod unready beyond the deadline.
fn immediate_failure(workload: &Workload, pods: &[&Pod], scope: &ChangeScope<'_>) -> Option<String> {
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
    let ready = status.ready_pods.as_ref();
    let soak_marks = ready.and_then(|it| parse_time(Some(&it.created_at)).zip(parse_time(Some(&it.changed_at))));
    let last = parse_time(status.interrupted_at.as_ref());
    let is_interrupted = |pod: &&&Pod| match soak_marks {
        _ if pod.state == PodState::Waiting => false,
        Some((created, changed)) if pod.created_at <= created => {
            pod.state != PodState::Ready || pod.changed_at > changed
        }
        Some(_) => pod.state == PodState::LostReadiness || pod.last_exit.is_some(),
        None => {
            pod.state == PodState::LostReadiness
                && last.is_none_or(|last| pod.changed_at.duration_since(last) > INTERRUPTION_WINDOW)
        }
    };
    // Evicted pods stay listed, so count each once. Without a restart annotation, only the time shows that it ran the
    // change.
    let counted = last.max(soak_marks.map(|(_, changed)| changed));
    let is_new =
        |pod: &&Pod| scope.has_change(pod) && counted.map_or(scope.restart.is_some(), |at| pod.changed_at > at);
    let evicted = workload.evicted.iter().filter(is_new).max_by_key(|pod| pod.changed_at);
    let Some(pod) = evicted.or_else(|| pods.iter().find(is_interrupted).copied()) else {
        // If all soaking pods were replaced, as by a drain, the new ones have proved nothing yet, so restart the soak.
        let has_soaked =
            |pod: &&Pod| pod.state == PodState::Ready && soak_marks.is_some_and(|(at, _)| pod.created_at <= at);
        status.ready_pods.take_if(|_| !pods.iter().any(has_soaked));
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

fn ready_pods(pods: &[&Pod]) -> Option<ReadyPods> {
    Some(ReadyPods {
        created_at: pods.iter().map(|pod| pod.created_at).max()?.to_string(),
        changed_at: pods.iter().map(|pod| pod.changed_at).max()?.to_string(),
    })
}

/// Classifies a workload whose pods are not all ready with the change as rolling out or blocked, with a message.
fn unready_state(
    status: &mut WorkloadStatus,
    workload: &Workload,
    pods: &[&Pod],
    is_replaced: bool,
    scope: &ChangeScope<'_>,
) -> (State, Option<String>) {
    // The deadline does not run before the restart, since the operator may have been down.
    if !scope.is_restarted(workload) {
        return (State::RollingOut, None);
    }
    if let Some(blocker) = workload.update_blocker.filter(|_| workload.is_observed && !is_replaced) {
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
    if let Some(pod) = blocking_pod(workload, pods) {
        let waited = waited.min(scope.now.duration_since(pod.changed_at));
        return (state(waited > grace_period(scope.deadline)), Some(describe_pod(pod)));
    }
    let mut old = workload.pods().iter();
    let unready = old.find(|pod| !pod.is_ready && pod.state != PodState::Terminating);
    let why = unready.map(|pod| format!("old {}", describe_pod(pod)));
    if waited <= to_duration(scope.deadline) {
        return (State::RollingOut, why);
    }
    let why = why.unwrap_or_else(|| "see the Events of the workload".to_owned());
    let message = format!("no progress for {}; {why}", scope.deadline);
    (State::Waiting, Some(message))
}

/// Returns a pod that holds up the change: one that cannot start, or a terminating one whose replacement is missing.
fn blocking_pod<'w>(workload: &'w Workload, pods: &[&'w Pod]) -> Option<&'w Pod> {
    let waiting = pods.iter().copied().find(|pod| pod.state == PodState::Waiting);
    let (terminating, others): (Vec<_>, Vec<_>) = workload
        .pods()
        .iter()
        .partition(|pod| pod.state == PodState::Terminating);
    let lacks_pods = usize::try_from(workload.desired).is_ok_and(|desired| others.len() < desired);
    let oldest = terminating.into_iter().min_by_key(|pod| pod.changed_at);
    waiting.or(oldest.filter(|_| lacks_pods))
}
