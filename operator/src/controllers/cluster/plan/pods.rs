//! Which pods run with other settings than the spec has now, and when each may be replaced.

use k8s_openapi::api::apps::v1::StatefulSet;

use crate::controllers::cluster::members::Members;
use crate::controllers::cluster::model::{Act, Change, Observed, PodSeen};
use crate::controllers::cluster::resources::pod::cluster_of;
use crate::controllers::cluster::resources::settings;

/// Reason of the condition while pods are replaced.
const ROLLING: &str = "RollingUpdate";

/// Whether pods that are made now are of the cluster `id`.
pub(crate) fn are_made_for(observed: &Observed, id: &str) -> bool {
    let spec = current_set(observed).and_then(|set| set.spec.as_ref()?.template.spec.as_ref());
    spec.and_then(cluster_of).as_deref() == Some(id)
}

/// The `StatefulSet`, once its last change holds for new pods.
fn current_set(observed: &Observed) -> Option<&StatefulSet> {
    let set = observed.stateful_set.as_ref()?;
    let seen = set.status.as_ref().and_then(|status| status.observed_generation);
    (seen >= set.metadata.generation).then_some(set)
}

/// Pods by ordinal.
type Pods<'a> = Vec<(usize, &'a PodSeen)>;

/// Pods that were made with other settings: those on their way out, and those that stay.
fn outdated(observed: &Observed) -> (Pods<'_>, Pods<'_>) {
    let wanted = settings::digest(&observed.cluster.spec);
    let pods = observed.pods.iter().enumerate();
    let pods = pods.filter_map(|(ordinal, pod)| Some((ordinal, pod.as_ref()?)));
    pods.filter(|(_, pod)| pod.settings.as_ref() != Some(&wanted))
        .partition(|(_, pod)| pod.is_going)
}

/// Whether pods that are made now have the settings of now.
fn is_template_current(observed: &Observed) -> bool {
    current_set(observed).is_some_and(|set| settings::are_applied(&observed.cluster.spec, set))
}

fn replace(observed: &Observed, ordinal: usize, pod: &PodSeen) -> Act {
    Act::ReplacePod {
        pod: observed.nodes[ordinal].pod.clone(),
        uid: pod.uid.clone(),
    }
}

/// Replaces, all at once, outdated pods that nobody would miss: their container does not run, or there is no cluster yet.
pub(crate) fn replace_idle(observed: &Observed) -> Option<Change> {
    let is_idle = |pod: &PodSeen| !pod.is_running || !observed.is_bootstrapped();
    let (_, staying) = outdated(observed);
    let idle: Vec<_> = staying.into_iter().filter(|(_, pod)| is_idle(pod)).collect();
    let names: Vec<_> = idle
        .iter()
        .map(|(ordinal, _)| observed.nodes[*ordinal].pod.as_str())
        .collect();
    if names.is_empty() || !is_template_current(observed) {
        return None;
    }
    let acts = idle
        .iter()
        .map(|(ordinal, pod)| replace(observed, *ordinal, pod))
        .collect();
    let message = format!("{} did not run, and is replaced by the new settings", names.join(", "));
    Some(Change::new(ROLLING, acts, message))
}

/// Replaces one pod, while every other voter does well: those that are no voters first, the leader last, once another leads.
pub(crate) fn roll(observed: &Observed, members: Option<&Members<'_>>) -> Option<Change> {
    let (going, outdated) = outdated(observed);
    let all = observed.pods.len();
    let how_far = format!(
        "{} of {all} pods have the new settings",
        all - outdated.len() - going.len()
    );
    let change = |acts, what: String| Some(Change::new(ROLLING, acts, format!("{how_far}; {what}")));
    if outdated.is_empty() {
        // The last one still serves while it stops.
        let (last, _) = going.first()?;
        return change(Vec::new(), format!("{} stops", observed.nodes[*last].pod));
    }
    let Some(members) = members else {
        return change(Vec::new(), "waiting for a quorum to elect a leader".to_owned());
    };
    if !is_template_current(observed) {
        return change(Vec::new(), "the StatefulSet is being updated".to_owned());
    }
    let pod = |ordinal: usize| observed.nodes[ordinal].pod.as_str();
    let is_there = |ordinal: usize| observed.pods[ordinal].as_ref().is_some_and(|pod| !pod.is_going);
    let is_well = |ordinal: usize| !members.votes(ordinal) || (is_there(ordinal) && members.is_well(ordinal));
    let ill: Vec<usize> = (0..all).filter(|ordinal| !is_well(*ordinal)).collect();
    let rank =
        |(ordinal, _): &&(usize, &PodSeen)| (members.leads(*ordinal), members.votes(*ordinal), usize::MAX - ordinal);
    // The one that does not do well may be replaced, since every other does.
    let candidate = match ill.as_slice() {
        [] => outdated.iter().min_by_key(rank),
        [ill] => outdated.iter().find(|(ordinal, _)| ordinal == ill),
        [_, _, ..] => None,
    };
    let Some((next, seen)) = candidate else {
        let ill: Vec<_> = ill.into_iter().map(pod).collect();
        return change(Vec::new(), format!("waiting until {} has caught up", ill.join(", ")));
    };
    let others_vote = (0..all).any(|ordinal| ordinal != *next && members.votes(ordinal));
    if members.leads(*next) && others_vote {
        let leader = pod(*next).to_owned();
        let what = format!("{leader} is transferring leadership");
        return change(vec![Act::MoveLeader { pod: leader }], what);
    }
    change(
        vec![replace(observed, *next, seen)],
        format!("{} is replaced", pod(*next)),
    )
}
