//! Decides which values each pod has. Restarts, health, blame and the status all read the answers from here.
//!
//! [`track`] keeps the lasting records in the status, from a pod's spec, its reads or its containers' starts. [`decide`]
//! turns them into the table in [`Member::evidence`]: at the start of a pass, and again once its restarts have changed them.
//!
//! There are two records. *Exposed* pods have started with the canary's values or, over HTTP, were chosen for them.
//! *Spared* pods are certain to have had no running change, and can stay if it is taken back. A pod can be in neither
//! list: if a container restarts while a shared `ConfigMap` has the change, the pod is no longer spared, even before it
//! is known to be exposed.
//!
//! `values` is what the pods should have now, and `status` is what the operator has acted on so far. Both identify sets
//! of values by a digest: `values.all` and `status.values` for all pods, `values.canary` and `status.canary_values` for
//! the canaries. A canary gets its values from one `Source`: over HTTP, from a copy of the `ConfigMap` that only
//! canaries use, or from the shared `ConfigMap`. `own.fetched` lists the pods that have read the changes over HTTP.

use confman_crds::{ReaderProgress, RestartStatus, SparedPods};
use jiff::{SignedDuration, Timestamp};

use super::members::{Evidence, Member};
use super::values::{Exposure, Source, Values};
use crate::controllers::rollout::model::facts::{Pod, PodState, Workload, parse_time, to_time};
use crate::controllers::rollout::model::observed::Observed;

/// An application may read several times while it starts, so a read without the changes is a miss only after this time.
const MISS_DELAY: SignedDuration = SignedDuration::from_secs(2);

/// Whether `time` is no earlier than the newest values. Kubernetes records whole seconds.
pub(super) fn is_recent(status: &RestartStatus, time: Timestamp) -> bool {
    parse_time(status.since.as_ref()).is_some_and(|since| time.as_second() >= since.as_second())
}

pub(super) fn is_spared(spared: &SparedPods, pod: &Pod) -> bool {
    pod.run_id().is_some_and(|run| spared.runs.contains(&run))
}

/// Updates which pods have the canary's values, and which are certain to have had no running change.
///
/// Over HTTP, the restart planner adds the pods that it chooses, and this only removes those that then read without
/// getting the changes. With `ConfigMap`s, a pod is added once it has started with them, and stays listed. Each new
/// canary resets `tries`, the count of replacements that have missed the values.
pub(super) fn track(
    observed: &Observed<'_>,
    own: &ReaderProgress,
    workload: &Workload,
    values: &Values,
    status: &mut RestartStatus,
    now: Timestamp,
) {
    let mut exposed = Vec::new();
    for pod in workload.undeleted_pods().chain(&workload.evicted) {
        let was_exposed = pod.is_in(&status.exposed);
        let (is_exposed, is_first_success) = if values.source == Source::Http {
            let has_fetched = observed.reads_of(pod).any(|read| read.has_changes);
            let has_read = observed
                .reads_of(pod)
                .any(|read| now.duration_since(to_time(read.last_read)) > MISS_DELAY);
            // Once the values are withdrawn, the nodes no longer tell who has fetched them.
            let is_tested = values.exposure != Exposure::None && values.canary == status.canary_values;
            let has_missed = is_tested && has_read && !has_fetched && !pod.is_in(&own.fetched);
            (
                was_exposed && !has_missed,
                was_exposed && has_fetched && !pod.is_in(&own.fetched),
            )
        } else {
            let has_started = has_started_as_canary(values, status, pod);
            let is_new =
                values.source == Source::Copies || Some(pod.created_at) > parse_time(status.confirmed_at.as_ref());
            (was_exposed || has_started, has_started && is_new && !was_exposed)
        };
        exposed.extend(is_exposed.then(|| pod.short_uid()));
        if is_first_success {
            status.tries = 0;
        }
    }
    status.exposed = exposed;
    track_spared(observed, workload, values, status);
}

fn has_started_as_canary(values: &Values, status: &RestartStatus, pod: &Pod) -> bool {
    let Some(canary) = &status.canary_values else {
        return false;
    };
    // The copy of a pod from an earlier attempt has held other values in between.
    let has_copy = values.copied_for(pod) == Some(canary) && !pod.is_in(&status.evicting);
    let has_started = pod
        .started_at
        .is_some_and(|at| is_recent(status, at.max(pod.created_at)));
    has_copy || (values.source == Source::Shared && has_started)
}

/// Lists the running pods before a shared `ConfigMap` changes, and from then on only strikes pods off. The kubelet can
/// report a start late and by another clock, so every pod that is not on the list may have the change.
fn track_spared(observed: &Observed<'_>, workload: &Workload, values: &Values, status: &mut RestartStatus) {
    let is_unexposed = |pod: &&Pod| !pod.is_in(&status.exposed) && !pod.is_in(&status.evicting);
    let unexposed = workload.undeleted_pods().filter(is_unexposed);
    let has_canary = values.canary.is_some() || status.canary_values.is_some();
    // No canary runs, and no other values are due for all pods.
    let is_settled = !has_canary && status.values == values.all;
    // The `ConfigMap`s or their copies do not have the new values yet.
    let is_unwritten = values.available_since.is_none();
    // Only copies have the changes, so a pod that starts without a copy is certain to lack them. This is the one case
    // in which pods can still join the list.
    let is_isolated = values.source == Source::Copies && (is_unwritten || status.values == values.all);
    if let Some(spared) = &mut status.spared {
        let may_join = |pod: &Pod| {
            is_isolated && spared.values == status.values && pod.restart_annotation.as_ref() == Some(&spared.annotation)
        };
        let pods = unexposed.filter(|pod| may_join(pod) || is_spared(spared, pod));
        spared.runs = pods.filter_map(Pod::run_id).collect();
        spared.runs.sort();
        // The list is kept for as long as a running change could be taken back, and some pod could then stay.
        let is_obsolete = if spared.values == status.values {
            is_settled
        } else {
            spared.runs.is_empty() || (is_settled && observed.attempt().is_none())
        };
        status.spared.take_if(|_| is_obsolete);
    } else if let Some(attempt) = observed.attempt()
        && !is_settled
        && status.annotation.is_none()
        && status.outdated.is_empty()
    {
        // A list begins only while no restart of all pods is running. If the shared `ConfigMap` may have the changes
        // already, it takes only the pods that started before this stage.
        let is_earlier = |pod: &&Pod| {
            is_unwritten || is_isolated || pod.started_at.max(Some(pod.created_at)) < Some(to_time(attempt.since))
        };
        status.spared = Some(SparedPods {
            values: status.values.clone(),
            annotation: workload.restart_annotation.clone().unwrap_or_default(),
            runs: unexposed.filter(is_earlier).filter_map(Pod::run_id).collect(),
        });
    }
}

/// Lists the pods that have, or may have, the canary's values in `status`.
pub(super) fn possible_canaries(workload: &Workload, values: &Values, status: &RestartStatus) -> Vec<String> {
    let spared = status
        .spared
        .as_ref()
        .filter(|_| values.source == Source::Shared && status.canary_values.is_some());
    let may_have = |pod: &&Pod| pod.is_in(&status.exposed) || spared.is_some_and(|spared| !is_spared(spared, pod));
    workload.undeleted_pods().filter(may_have).map(Pod::short_uid).collect()
}

/// Fills in the table of `member`.
pub(super) fn decide(observed: &Observed<'_>, own: &ReaderProgress, member: &mut Member<'_>) {
    let evicted = member.workload.iter().flat_map(|workload| &workload.evicted);
    let pods = member.pods().iter().chain(evicted);
    let table = pods
        .map(|pod| (pod.uid.clone(), weigh(observed, own, member, pod)))
        .collect();
    member.evidence = table;
}

/// Decides whether `pod` has the running changes: first as a reader that gets them over HTTP while it runs, and
/// otherwise by what it has started with.
fn weigh(observed: &Observed<'_>, own: &ReaderProgress, member: &Member<'_>, pod: &Pod) -> Evidence {
    // A pod that the kubelet has evicted for its storage limit counts without a recorded read.
    let has_fetched = pod.is_in(&own.fetched) || pod.state == PodState::Evicted;
    if member.live == Exposure::All || (member.live == Exposure::Selected && observed.is_selected(pod) && has_fetched) {
        return Evidence::Has;
    }
    let available = member.values.as_ref().filter(|values| values.available_since.is_some());
    let Some((values, status)) = available.zip(member.status.restart.as_ref()) else {
        return Evidence::Lacks;
    };
    // Whether no restart of all pods is still waiting to replace this pod.
    let is_replaced =
        (status.annotation.is_none() || pod.restart_annotation == status.annotation) && !pod.is_in(&status.outdated);
    // An old pod reads the new values when one of its containers restarts. It must have the annotation of the last good
    // values, since a pod from an abandoned restart may be crashing for the values of that restart.
    let has_restarted = pod.restart_annotation == status.good_annotation
        && pod
            .last_exit
            .iter()
            .any(|exit| Some(exit.started_at) > parse_time(status.since.as_ref()));
    match values.exposure {
        Exposure::Selected if member.is_exposed(pod) && (has_fetched || values.source != Source::Http) => Evidence::Has,
        Exposure::All if is_replaced || values.copied_for(pod) == Some(&values.all) => Evidence::Has,
        Exposure::All if has_restarted => Evidence::Restarted,
        Exposure::All if values.is_mounted => Evidence::Mounted,
        Exposure::None | Exposure::Selected | Exposure::All => Evidence::Lacks,
    }
}
