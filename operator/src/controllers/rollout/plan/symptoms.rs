//! Adds up the crashes and the unready time of a change's pods. A `ReplicaSet` that scales down deletes unready pods first, so an
//! autoscaler would otherwise erase every failing canary.
//!
//! For example, a canary's container exits once, the autoscaler deletes the pod, and the next canary's container exits
//! too. Neither pod shows a crash loop, but together they fail the change. In `Symptoms`, the fields that begin with
//! `pod` describe the one unwell pod that is being followed. They are added to `exits` and `unready_seconds` when that
//! pod is gone. `revision` is the log index of the change that they count against.

use confman_crds::{DeliveryState, ReaderProgress, Symptoms, WorkloadStatus};
use jiff::Timestamp;

use super::health::{describe_pod, is_unready};
use super::members::Member;
use super::values::Exposure;
use super::{deadline, unused};
use crate::controllers::rollout::model::facts::{Pod, PodState, to_time};
use crate::controllers::rollout::model::observed::Observed;
use crate::rollout_phase::saturating_i64;

/// A change fails once containers have exited in this many pods, just as two exits of one container are a crash loop.
const MAX_EXITS: i32 = 2;
/// Unready time is stored in steps of this, since each change of the status causes a reconcile.
const STEP_SECONDS: i64 = 5;

/// Updates the symptoms in `status`, and returns the state and message that they call for, if any.
pub(super) fn judge(
    observed: &Observed<'_>,
    member: &Member<'_>,
    own: &ReaderProgress,
    status: &mut WorkloadStatus,
    now: Timestamp,
) -> Option<(DeliveryState, String)> {
    // Symptoms are forgotten once their change has finished or failed.
    let is_open = |revision| {
        own.changes
            .iter()
            .any(|change| change.revision == revision && !change.failed)
    };
    status.symptoms.take_if(|symptoms| !is_open(symptoms.revision));

    let tested: Vec<_> = observed
        .tested()
        .filter(|change| unused::may_reach(own, change, &member.name))
        .map(|change| saturating_i64(change.index))
        .collect();
    // If an urgent change has overtaken their change, the symptoms are kept as they are for its next attempt.
    let are_of_other_change = status
        .symptoms
        .iter()
        .any(|symptoms| !tested.contains(&symptoms.revision));
    if member.exposure() == Exposure::None || are_of_other_change {
        return None;
    }

    let workload = member.workload.as_ref().ok()?;
    let revision = *tested.iter().max()?;
    // A newer change may be the fix, so it starts without symptoms, unless there is no replica to show that.
    let stored = status
        .symptoms
        .take()
        .filter(|symptoms| symptoms.revision == revision || workload.desired == 0);
    let mut symptoms = stored.unwrap_or(Symptoms {
        revision,
        ..Symptoms::default()
    });

    let pods: Vec<_> = workload
        .active_pods()
        .filter(|pod| member.has_change(pod) && !pod.is_in(&own.excluded))
        .collect();
    let since = to_time(observed.attempt()?.since);
    let unwell = follow(&mut symptoms, &pods, since, now);
    let Symptoms {
        unready_seconds,
        exits,
        pod_unready_seconds,
        pod_has_exited,
        ..
    } = symptoms;
    let has_earlier = unready_seconds > 0 || exits > 0;
    status.symptoms = (has_earlier || unwell.is_some()).then_some(symptoms);

    let deadline = deadline::of(member);
    match unwell {
        Some(pod) if pod_has_exited && exits + 1 >= MAX_EXITS => Some((
            DeliveryState::Failed,
            format!(
                "containers have exited in {MAX_EXITS} pods with the change, last in pod {}",
                pod.name
            ),
        )),
        // The deadline of a single pod is checked in `health`, so this applies only together with earlier pods.
        Some(pod)
            if is_unready(pod) && has_earlier && unready_seconds + pod_unready_seconds > deadline.as_secs().into() =>
        {
            Some((
                DeliveryState::Failed,
                format!(
                    "its pods together were not ready within the deadline of {deadline}; {}",
                    describe_pod(pod)
                ),
            ))
        }
        // Without replicas, the change would otherwise pass its stage despite the symptoms.
        None if has_earlier && workload.desired == 0 && !observed.is_urgent() => Some((
            DeliveryState::Waiting,
            "it was scaled to zero while its pod with the change was unhealthy. Scale it up, or abort or promote the \
             change"
                .to_owned(),
        )),
        Some(_) | None => None,
    }
}

/// Follows one unwell pod among `pods` at a time, and returns it. Nothing counts from before `since`.
fn follow<'p>(symptoms: &mut Symptoms, pods: &[&'p Pod], since: Timestamp, now: Timestamp) -> Option<&'p Pod> {
    let is_followed = |pod: &Pod| symptoms.pod == Some(pod.short_uid());
    let has_exited = |pod: &Pod| {
        pod.last_exit
            .iter()
            .any(|exit| exit.started_at.as_second() >= since.as_second())
    };
    let unwell = pods
        .iter()
        .copied()
        .filter(|pod| is_unready(pod) || (has_exited(pod) && pod.state != PodState::Ready));
    let unwell = unwell.min_by_key(|pod| (!is_followed(pod), pod.changed_at));
    // The followed pod is gone, so what it has shown moves into the totals.
    if !pods.iter().any(|pod| is_followed(pod)) {
        symptoms.unready_seconds += symptoms.pod_unready_seconds;
        symptoms.exits += i32::from(symptoms.pod_has_exited);
    }
    if pods.iter().any(|pod| pod.state == PodState::Ready) {
        // The earlier pods were only slow to start.
        symptoms.unready_seconds = 0;
    }
    symptoms.pod = unwell.map(Pod::short_uid);
    symptoms.pod_has_exited = unwell.is_some_and(has_exited);
    let seconds = unwell.map_or(0, |pod| now.duration_since(pod.changed_at).as_secs().max(0));
    symptoms.pod_unready_seconds = seconds - seconds % STEP_SECONDS;
    unwell
}
