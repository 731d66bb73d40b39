//! The next step towards `spec.replicas` members.

use crate::controllers::cluster::members::{Members, wanted};
use crate::controllers::cluster::model::{Act, Change, Observed};
use crate::names::Names;

/// Reason of the condition while members come and go.
const SCALING: &str = "Scaling";

/// The next step towards as many members as are wanted; none if they are there.
pub(crate) fn next(observed: &Observed, members: Option<&Members<'_>>) -> Option<Change> {
    let wanted = wanted(observed);
    let members = members?;
    let how_far = format!("{} of {wanted} members vote", members.voters());
    let change = |acts, what: String| Some(Change::new(SCALING, acts, format!("{how_far}; {what}")));
    let surplus = (wanted..observed.nodes.len()).rev().find_map(|ordinal| {
        let member = members.at(ordinal)?;
        Some((observed.nodes[ordinal].pod.clone(), member.node_id.clone()))
    });
    if let Some((pod, node_id)) = surplus {
        let what = format!("{pod} leaves");
        return change(vec![Act::RemoveMember { pod, node_id }], what);
    }
    if let Some(learner) = members.learner() {
        let joins = observed.nodes.iter().find(|node| node.peer_address == learner.address);
        let pod = joins.map_or(learner.address.as_str(), |node| node.pod.as_str());
        return change(Vec::new(), format!("{pod} catches up"));
    }
    let missing: Vec<_> = (0..wanted).filter(|ordinal| members.at(*ordinal).is_none()).collect();
    let first = *missing.first()?;
    // All of them first: a cluster must not stay with an even number because the last one cannot start.
    let silent = missing.iter().filter(|ordinal| observed.answers[**ordinal].is_none());
    let silent: Vec<_> = silent.map(|ordinal| observed.nodes[*ordinal].pod.as_str()).collect();
    if !silent.is_empty() {
        return change(Vec::new(), format!("waiting for {} to start", silent.join(", ")));
    }
    if let Some(ill) = (0..wanted).find(|ordinal| members.votes(*ordinal) && !members.is_well(*ordinal)) {
        let pod = &observed.nodes[ill].pod;
        return change(Vec::new(), format!("waiting until {pod} has caught up"));
    }
    let node = &observed.nodes[first];
    if let Some(old) = old_volume(observed, first) {
        let what = format!(
            "the volume of {} belongs to a removed member and is being recreated",
            node.pod
        );
        return change(vec![old], what);
    }
    let join = Act::AddMember {
        pod: node.pod.clone(),
        address: node.peer_address.clone(),
    };
    change(vec![join], format!("{} joins", node.pod))
}

/// What removed members still have on their volumes may not come back: their log is not that of the cluster any more.
fn old_volume(observed: &Observed, ordinal: usize) -> Option<Act> {
    let answer = observed.answers.get(ordinal)?.as_ref()?;
    if answer.last_log_index == 0 && answer.members.is_empty() {
        return None;
    }
    let pod = observed.pods.get(ordinal)?.as_ref()?;
    Some(Act::RenewVolume {
        pod: observed.nodes.get(ordinal)?.pod.clone(),
        uid: pod.uid.clone(),
        claim: Names::of(&observed.cluster).claim(ordinal),
        stranger: Some(answer.node_id.clone()),
    })
}
