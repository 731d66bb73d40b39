//! Plans rolling updates: finds the pods that were created from an earlier spec, and decides when each may be replaced.

use k8s_openapi::api::apps::v1::StatefulSet;

use crate::controllers::cluster::members::Membership;
use crate::controllers::cluster::model::{Observed, ObservedPod, Operation, PendingChange};
use crate::controllers::cluster::resources::pod::cluster_id_from_pod;
use crate::controllers::cluster::resources::settings;
use crate::reason::Reason;

pub(crate) fn template_has_cluster_id(observed: &Observed, id: &str) -> bool {
    let spec = synced_stateful_set(observed).and_then(|set| set.spec.as_ref()?.template.spec.as_ref());
    spec.and_then(cluster_id_from_pod).as_deref() == Some(id)
}

/// Returns the `StatefulSet` if its controller has observed the latest generation, so that new pods use its template.
fn synced_stateful_set(observed: &Observed) -> Option<&StatefulSet> {
    let set = observed.stateful_set.as_ref()?;
    let observed_generation = set.status.as_ref().and_then(|status| status.observed_generation);
    (observed_generation >= set.metadata.generation).then_some(set)
}

/// Pods, each with its ordinal.
type PodsWithOrdinals<'a> = Vec<(usize, &'a ObservedPod)>;

/// Returns the pods with an outdated settings digest or from before a `kubectl rollout restart`, split into terminating
/// and remaining ones.
pub(super) fn outdated_pods(observed: &Observed) -> (PodsWithOrdinals<'_>, PodsWithOrdinals<'_>) {
    let desired_digest = settings::digest(&observed.cluster.spec);
    let set = observed.stateful_set.as_ref();
    let restart = set.and_then(|set| settings::template_annotation(set, settings::RESTARTED_AT_ANNOTATION));
    let is_outdated = |pod: &ObservedPod| {
        let awaits_restart = restart.is_some() && pod.restarted_at.as_ref() != restart;
        awaits_restart || pod.settings_digest.as_ref() != Some(&desired_digest)
    };
    let pods = observed.pods.iter().enumerate();
    let pods = pods.filter_map(|(ordinal, pod)| Some((ordinal, pod.as_ref()?)));
    pods.filter(|(_, pod)| is_outdated(pod))
        .partition(|(_, pod)| pod.is_terminating)
}

/// Whether a pod created now would have the current spec's settings.
pub(super) fn is_template_current(observed: &Observed) -> bool {
    synced_stateful_set(observed).is_some_and(|set| settings::template_matches_spec(&observed.cluster.spec, set))
}

pub(super) fn replace_operation(observed: &Observed, ordinal: usize, pod: &ObservedPod) -> Operation {
    Operation::ReplacePod {
        pod: observed.nodes[ordinal].pod.clone(),
        uid: pod.uid.clone(),
    }
}

/// Replaces, all at once, the outdated pods that serve no traffic: those that are not running or, before bootstrap, all
/// of them.
pub(crate) fn replace_idle_pods(observed: &Observed) -> Option<PendingChange> {
    let is_idle = |pod: &ObservedPod| !pod.is_running || !observed.is_bootstrapped();
    let (_, remaining) = outdated_pods(observed);
    let idle: Vec<_> = remaining.into_iter().filter(|(_, pod)| is_idle(pod)).collect();
    let names: Vec<_> = idle
        .iter()
        .map(|(ordinal, _)| observed.nodes[*ordinal].pod.as_str())
        .collect();
    if names.is_empty() || !is_template_current(observed) {
        return None;
    }
    let operations = idle
        .iter()
        .map(|(ordinal, pod)| replace_operation(observed, *ordinal, pod))
        .collect();
    let message = format!("{} did not run, and is replaced by the new settings", names.join(", "));
    Some(PendingChange::new(Reason::RollingUpdate, operations, message))
}

/// Replaces one outdated pod, if all other voters are healthy. Non-voters go first, and the leader last, after a
/// leadership transfer.
pub(crate) fn plan_rolling_update(observed: &Observed, members: Option<&Membership<'_>>) -> Option<PendingChange> {
    let (terminating, outdated) = outdated_pods(observed);
    let pod_count = observed.pods.len();
    let updated = pod_count - outdated.len() - terminating.len();
    let progress = format!("{updated} of {pod_count} pods have the new settings");
    let change = |operations, detail: String| {
        let message = format!("{progress}; {detail}");
        Some(PendingChange::new(Reason::RollingUpdate, operations, message))
    };

    if outdated.is_empty() {
        // The update is not over until the last old pod, which still serves, has terminated.
        let (last, _) = terminating.first()?;
        return change(Vec::new(), format!("{} stops", observed.nodes[*last].pod));
    }
    let Some(members) = members else {
        return change(Vec::new(), "waiting for a quorum to elect a leader".to_owned());
    };
    if !is_template_current(observed) {
        return change(Vec::new(), "the StatefulSet is being updated".to_owned());
    }

    let pod = |ordinal: usize| observed.nodes[ordinal].pod.as_str();
    let is_present = |ordinal: usize| observed.pods[ordinal].as_ref().is_some_and(|pod| !pod.is_terminating);
    let is_healthy =
        |ordinal: usize| !members.is_voter(ordinal) || (is_present(ordinal) && members.is_healthy(ordinal));
    let unhealthy: Vec<usize> = (0..pod_count).filter(|ordinal| !is_healthy(*ordinal)).collect();

    let replacement_order = |(ordinal, _): &&(usize, &ObservedPod)| {
        (
            members.is_leader(*ordinal),
            members.is_voter(*ordinal),
            std::cmp::Reverse(*ordinal),
        )
    };
    // If exactly one voter is unhealthy, only that voter may be replaced, since all the others are healthy.
    let candidate = match unhealthy.as_slice() {
        [] => outdated.iter().min_by_key(replacement_order),
        [unhealthy] => outdated.iter().find(|(ordinal, _)| ordinal == unhealthy),
        [_, _, ..] => None,
    };
    let Some((next_ordinal, observed_pod)) = candidate else {
        let unhealthy: Vec<_> = unhealthy.into_iter().map(pod).collect();
        let detail = format!("waiting until {} has caught up", unhealthy.join(", "));
        return change(Vec::new(), detail);
    };

    let has_other_voter = (0..pod_count).any(|ordinal| ordinal != *next_ordinal && members.is_voter(ordinal));
    if members.is_leader(*next_ordinal) && has_other_voter {
        let leader = pod(*next_ordinal).to_owned();
        let detail = format!("{leader} is transferring leadership");
        return change(vec![Operation::TransferLeadership { pod: leader }], detail);
    }

    let replace = replace_operation(observed, *next_ordinal, observed_pod);
    change(vec![replace], format!("{} is replaced", pod(*next_ordinal)))
}
