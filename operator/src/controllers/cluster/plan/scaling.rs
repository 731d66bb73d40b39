//! The next step towards `spec.replicas` members.

use crate::controllers::cluster::members::{Membership, desired_members};
use crate::controllers::cluster::model::{Observed, Operation, PendingChange};
use crate::names::ClusterNames;

/// Reason of the condition while members come and go.
const SCALING: &str = "Scaling";

/// The next step towards as many members as are wanted; none if they are there.
pub(crate) fn next_change(observed: &Observed, members: Option<&Membership<'_>>) -> Option<PendingChange> {
    let desired = desired_members(observed);
    let members = members?;
    let progress = format!("{} of {desired} members vote", members.voter_count());
    let change =
        |operations, detail: String| Some(PendingChange::new(SCALING, operations, format!("{progress}; {detail}")));
    let surplus = (desired..observed.nodes.len()).rev().find_map(|ordinal| {
        let member = members.member_at(ordinal)?;
        Some((observed.nodes[ordinal].pod.clone(), member.node_id.clone()))
    });
    if let Some((pod, node_id)) = surplus {
        let detail = format!("{pod} leaves");
        return change(vec![Operation::RemoveMember { pod, node_id }], detail);
    }
    if let Some(learner) = members.learner() {
        let joining = observed.nodes.iter().find(|node| node.peer_address == learner.address);
        let pod = joining.map_or(learner.address.as_str(), |node| node.pod.as_str());
        return change(Vec::new(), format!("{pod} catches up"));
    }
    let missing: Vec<_> = (0..desired)
        .filter(|ordinal| members.member_at(*ordinal).is_none())
        .collect();
    let first = *missing.first()?;
    // All of them first: a cluster must not stay with an even number because the last one cannot start.
    let unreachable = missing
        .iter()
        .filter(|ordinal| observed.node_statuses[**ordinal].is_none());
    let unreachable: Vec<_> = unreachable
        .map(|ordinal| observed.nodes[*ordinal].pod.as_str())
        .collect();
    if !unreachable.is_empty() {
        return change(Vec::new(), format!("waiting for {} to start", unreachable.join(", ")));
    }
    if let Some(unhealthy) = (0..desired).find(|ordinal| members.is_voter(*ordinal) && !members.is_healthy(*ordinal)) {
        let pod = &observed.nodes[unhealthy].pod;
        return change(Vec::new(), format!("waiting until {pod} has caught up"));
    }
    let node = &observed.nodes[first];
    if let Some(old) = discard_stale_volume(observed, first) {
        let detail = format!(
            "the volume of {} belongs to a removed member and is being recreated",
            node.pod
        );
        return change(vec![old], detail);
    }
    let join = Operation::AddMember {
        pod: node.pod.clone(),
        address: node.peer_address.clone(),
    };
    change(vec![join], format!("{} joins", node.pod))
}

/// What removed members still have on their volumes may not come back: their log is not that of the cluster any more.
fn discard_stale_volume(observed: &Observed, ordinal: usize) -> Option<Operation> {
    let status = observed.node_statuses.get(ordinal)?.as_ref()?;
    if status.last_log_index == 0 && status.members.is_empty() {
        return None;
    }
    let pod = observed.pods.get(ordinal)?.as_ref()?;
    Some(Operation::RenewVolume {
        pod: observed.nodes.get(ordinal)?.pod.clone(),
        uid: pod.uid.clone(),
        claim: ClusterNames::for_cluster(&observed.cluster).claim(ordinal),
        removed_node_id: Some(status.node_id.clone()),
    })
}
