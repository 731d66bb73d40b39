//! Plans for nodes that cannot come back by themselves, because their volume or their Kubernetes node is gone.

use crate::controllers::cluster::members::Membership;
use crate::controllers::cluster::model::{NodeLoss, Observed, Operation, PendingChange, volume_loss_timeout};
use crate::names::ClusterNames;
use crate::reason::Reason;

/// Gives a node with a lost volume an empty one, once all other voters are healthy. The node rejoins as a new member,
/// which the leader swaps for the old one. A missing or unready host is only reported. Returns `None` without a quorum.
pub(crate) fn replace_lost_volume(observed: &Observed, members: Option<&Membership<'_>>) -> Option<PendingChange> {
    let members = members?;
    let mut nodes = observed.node_losses.iter().enumerate();
    let (ordinal, loss) = nodes.find_map(|(ordinal, loss)| Some((ordinal, loss.as_ref()?)))?;
    let pod = &observed.nodes[ordinal].pod;
    let cause = loss.describe(pod);

    match loss {
        NodeLoss::HostNotReady(host) => {
            let message = format!(
                "{cause}. If it will not come back, let Kubernetes know, and {pod} starts elsewhere: kubectl delete node {host}"
            );
            return Some(PendingChange::new(Reason::KubernetesNodeNotReady, Vec::new(), message));
        }
        NodeLoss::HostMissing(_) => {
            let names = ClusterNames::for_cluster(&observed.cluster);
            let (namespace, claim) = (&names.namespace, names.claim(ordinal));
            let seconds = volume_loss_timeout(&observed.cluster).as_secs();
            let message = format!(
                "{cause}. The volume counts as lost once {pod} has been silent for spec.volumes.lostAfterSeconds ({seconds}). If you \
                 know that it is: kubectl -n {namespace} delete pvc {claim} --wait=false && kubectl -n {namespace} delete pod {pod}"
            );
            return Some(PendingChange::new(Reason::KubernetesNodeMissing, Vec::new(), message));
        }
        NodeLoss::VolumeLost => {}
    }

    // Do not wait for a voter that has lost its volume too: it can never catch up, and is replaced next.
    let has_volume = |other: usize| !matches!(observed.node_losses[other], Some(NodeLoss::VolumeLost));
    let others = (0..observed.nodes.len()).filter(|other| has_volume(*other) && members.is_voter(*other));
    let mut unhealthy = others.filter(|other| !members.is_healthy(*other));
    if let Some(unhealthy) = unhealthy.next() {
        let unhealthy = &observed.nodes[unhealthy].pod;
        let message = format!("{cause}; it gets an empty one once {unhealthy} has caught up");
        return Some(PendingChange::new(Reason::VolumeLost, Vec::new(), message));
    }

    let recreate_volume = Operation::RecreateVolume {
        pod: pod.clone(),
        uid: observed.pods[ordinal].as_ref()?.uid.clone(),
        claim: ClusterNames::for_cluster(&observed.cluster).claim(ordinal),
        removed_node_id: None,
    };
    let message = format!("{cause}, and it gets an empty one");
    Some(PendingChange::new(Reason::VolumeLost, vec![recreate_volume], message))
}
