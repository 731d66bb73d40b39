//! Plans scaling: adds or removes one Raft member at a time until there are `spec.replicas`.

use crate::controllers::cluster::members::{Membership, desired_member_count};
use crate::controllers::cluster::model::{Observed, Operation, PendingChange};
use crate::names::ClusterNames;
use crate::reason::Reason;

/// Returns the next scaling step, or `None` if the membership matches the spec or there is no leader.
pub(crate) fn next_change(observed: &Observed, members: Option<&Membership<'_>>) -> Option<PendingChange> {
    let desired = desired_member_count(observed);
    let members = members?;
    let progress = format!("{} of {desired} members vote", members.voter_count());
    let change = |operations, detail: String| {
        let message = format!("{progress}; {detail}");
        Some(PendingChange::new(Reason::Scaling, operations, message))
    };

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

    // Add no member until all new nodes respond. Otherwise a node that cannot start would leave an even number of
    // voters.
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
    if let Some(discard_volume) = discard_stale_volume(observed, first) {
        let detail = format!(
            "the volume of {} belongs to a removed member and is being recreated",
            node.pod
        );
        return change(vec![discard_volume], detail);
    }

    let join = Operation::AddMember {
        pod: node.pod.clone(),
        address: node.peer_address.clone(),
    };
    change(vec![join], format!("{} joins", node.pod))
}

/// Returns the operation that discards the volume at `ordinal` if it holds the log of a removed member; `None` if the
/// volume is empty.
fn discard_stale_volume(observed: &Observed, ordinal: usize) -> Option<Operation> {
    let status = observed.node_statuses.get(ordinal)?.as_ref()?;
    if status.last_log_index == 0 && status.members.is_empty() {
        return None;
    }
    let pod = observed.pods.get(ordinal)?.as_ref()?;
    Some(Operation::RecreateVolume {
        pod: observed.nodes.get(ordinal)?.pod.clone(),
        uid: pod.uid.clone(),
        claim: ClusterNames::for_cluster(&observed.cluster).claim(ordinal),
        removed_node_id: Some(status.node_id.clone()),
    })
}
