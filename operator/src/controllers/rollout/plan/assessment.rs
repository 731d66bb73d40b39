//! Judges one workload by those of its pods that have the running changes.
//!
//! `health` judges a whole workload, so this module hands it a reduced one. With one canary among ten pods, that is a
//! workload of one replica. Two further checks can then fail it: many pods that lose readiness together
//! (`find_outage`), and failures that add up over replaced pods (`symptoms`).
//!
//! A member's `quota` is the number of canaries wanted. `own.excluded` lists the pods that were failing before they got
//! the changes, which never count.

use confman_crds::{DeliveryState, ReaderProgress};
use jiff::{SignedDuration, Timestamp};

use super::evidence::is_recent;
use super::health::{self, ChangeScope, HealthSignal};
use super::members::{Evidence, Member};
use super::values::Exposure;
use super::{deadline, symptoms};
use crate::controllers::rollout::model::facts::{Actions, Pod, PodState, Workload, to_time};
use crate::controllers::rollout::model::observed::Observed;

/// How long pods that were ready may stay unready with a change, whatever time a start may take.
const MAX_READINESS_LOSS: SignedDuration = SignedDuration::from_secs(30);

/// Updates the status of `member`, and returns the signal for the timer.
///
/// It reduces the workload to the pods that count, has `health` judge those, and restores the real pod counts in the
/// status. It then overrides that verdict if a further check fails, or if pods still await their values.
pub(super) fn assess_member(
    observed: &Observed<'_>,
    member: &mut Member<'_>,
    own: &ReaderProgress,
    now: Timestamp,
    actions: &mut Actions,
) -> HealthSignal {
    let exposure = member.exposure();
    let is_reached = Some(member.group.position) <= observed.position();
    let mut status = member.status.clone();
    // Whether a container that starts now gets the values that it should have.
    let is_written = member.values.iter().all(|values| values.available_since.is_some());
    // With an annotation, `health` expects a rolling restart of all pods. A canary gets none, even if a rolling restart
    // has created it.
    let scope = ChangeScope {
        restart_annotation: member
            .annotation()
            .map(String::as_str)
            .filter(|_| exposure != Exposure::Selected && is_written),
        has_reloaded: &|pod| member.evidence(pod) == Evidence::Restarted,
        deadline: deadline::of(member),
        now,
    };

    let exposed = member
        .pods()
        .iter()
        .filter(|pod| member.has_change(pod) && pod.state != PodState::Terminating);
    let updated = i32::try_from(exposed.count()).unwrap_or(i32::MAX);
    let lacked_canaries = usize::try_from(status.updated).is_ok_and(|before| before < member.quota);
    if updated > status.updated && exposure == Exposure::Selected && lacked_canaries {
        // A pod that has joined is compared with its own timestamps, not with those of the others.
        status.ready_pods = None;
    }

    // During a rolling restart, the pods that lack the change are judged too.
    let is_rolling = scope.restart_annotation.is_some();
    let surplus = surplus_pods(member);
    let counts =
        |pod: &Pod| (is_rolling || member.has_change(pod)) && !pod.is_in(&own.excluded) && !pod.is_in(&surplus);
    let judged = match &member.workload {
        Ok(workload) => Ok(with_pods(
            workload,
            counts,
            is_rolling || (exposure == Exposure::All && is_written),
        )),
        // An unusable workload, such as a missing one, holds up an attempt only from its own stage on.
        Err(why) if is_reached || observed.attempt().is_none() => Err(why),
        Err(_) => Ok(health::NOT_INSTALLED_WORKLOAD.clone()),
    };
    let mut signal = health::assess_workload(&mut status, judged.as_ref().map_err(|why| *why), &scope, actions);

    // Only the reduced workload is empty, so the message that it has no replicas would be wrong.
    if status.state == DeliveryState::Soaking && status.desired == 0 && member.replicas() > 0 {
        status.message = None;
    }
    status.desired = member.workload.as_ref().map_or(0, |workload| workload.desired);
    if !is_rolling {
        status.updated = updated.min(status.desired);
    }

    let awaited = awaited_update(member).filter(|_| exposure != Exposure::Selected);
    let outage = find_outage(observed, member, own, now).map(|outage| (DeliveryState::Failed, outage));
    let verdict = outage.or(symptoms::judge(observed, member, own, &mut status, now));
    if let Some((state, message)) = verdict.filter(|_| status.state != DeliveryState::Failed) {
        status.state = state;
        status.message = Some(message);
        signal = HealthSignal::Unhealthy;
    } else if status.state == DeliveryState::Soaking {
        // The judged pods are healthy, but some still await their values or none has the changes, so this is no soak
        // yet.
        if awaited.is_some() || (updated == 0 && (status.desired > 0 || !is_reached)) {
            signal = if awaited.is_some() {
                HealthSignal::Unhealthy
            } else {
                signal
            };
            status.state = DeliveryState::RollingOut;
            status.message = awaited.map(str::to_owned);
        } else if exposure == Exposure::Selected && member.reads_config_map() {
            status
                .message
                .get_or_insert_with(|| format!("pods that have started with the change: {updated}"));
        }
    }

    // The verdicts above have overwritten the state and message that report a denied restart or eviction.
    health::record_denial(&mut status, member.status.denial.clone());
    member.status = status;

    // A workload that is returning from an earlier change does not hold up the others.
    if exposure == Exposure::None && member.workload.is_ok() {
        HealthSignal::Healthy
    } else {
        signal
    }
}

/// Says what the pods wait for, if they get their values other than by a rolling restart.
fn awaited_update(member: &Member<'_>) -> Option<&'static str> {
    let restart = member.status.restart.as_ref()?;
    if restart.refreshed_by.is_some() {
        return Some("the kubelet is updating its mounted files");
    }
    (!restart.outdated.is_empty()).then_some("its pods are being replaced")
}

/// Lists the exposed pods beyond the stage's number, unless they crash. They come and go with drains and autoscalers, and
/// the soak is timed by the others.
fn surplus_pods(member: &Member<'_>) -> Vec<String> {
    let Some(restart) = member
        .status
        .restart
        .as_ref()
        .filter(|_| member.exposure() == Exposure::Selected)
    else {
        return Vec::new();
    };
    let mut exposed: Vec<_> = member.pods().iter().filter(|pod| member.has_change(pod)).collect();
    exposed.sort_by_key(|pod| (!is_recent(restart, pod.created_at), pod.created_at, &pod.name));
    let surplus = exposed.into_iter().skip(member.quota.max(1));
    surplus
        .filter(|pod| pod.state != PodState::Crashing)
        .map(Pod::short_uid)
        .collect()
}

/// Reports if a quarter of the pods that could have the changes have lost readiness since. A pod that is starting,
/// even after a container's restart, has until the deadline.
fn find_outage(observed: &Observed<'_>, member: &Member<'_>, own: &ReaderProgress, now: Timestamp) -> Option<String> {
    let began_at = to_time(observed.attempt()?.since).as_second();
    let pods = member.workload.as_ref().ok()?.active_pods();
    let reached: Vec<_> = pods
        .filter(|pod| member.evidence(pod) != Evidence::Lacks && !pod.is_in(&own.excluded))
        .collect();
    let has_lost_readiness = |pod: &&&Pod| {
        pod.state == PodState::LostReadiness
            && pod.changed_at.as_second() >= began_at
            && pod.started_at < Some(pod.changed_at)
    };
    let unready = reached.iter().filter(has_lost_readiness);
    let count = unready.clone().count();
    let first = unready.min_by_key(|pod| pod.changed_at)?;

    let is_outage = count >= reached.len().div_ceil(4) && now.duration_since(first.changed_at) > MAX_READINESS_LOSS;
    is_outage.then(|| {
        format!(
            "{count} of {} pods have lost readiness with the change, first pod {}",
            reached.len(),
            first.name
        )
    })
}

/// Returns `workload` as if it had only the pods that satisfy `counts`. If it `is_whole`, missing pods still count.
fn with_pods(workload: &Workload, counts: impl Fn(&Pod) -> bool, is_whole: bool) -> Workload {
    let (counted, others): (Vec<_>, Vec<_>) = workload.active_pods().partition(|pod| counts(pod));
    let desired = if is_whole {
        workload.replicas().saturating_sub(others.len())
    } else {
        counted.len()
    };
    let desired = i32::try_from(desired).unwrap_or(i32::MAX);
    Workload {
        desired,
        // The controller's count cannot be split by pod, so only the states of the counted pods decide on readiness.
        available: workload.available.max(desired),
        evicted: workload.evicted.iter().filter(|pod| counts(pod)).cloned().collect(),
        pods: Some(workload.pods().iter().filter(|pod| counts(pod)).cloned().collect()),
        ..workload.clone()
    }
}
