//! Nodes that do not come back by themselves: their volume, or the machine that they were on, is gone.

use crate::controllers::cluster::members::Members;
use crate::controllers::cluster::model::{Act, Change, Loss, Observed, lost_after};
use crate::names::Names;

/// Gives a node whose volume is lost an empty one, while all others do well: it comes back as a new member, and the leader
/// lets that take the place of the old one. Without a majority nothing is replaced.
pub(crate) fn replace(observed: &Observed, members: Option<&Members<'_>>) -> Option<Change> {
    let members = members?;
    let mut nodes = observed.lost.iter().enumerate();
    let (ordinal, loss) = nodes.find_map(|(ordinal, loss)| Some((ordinal, loss.as_ref()?)))?;
    let pod = &observed.nodes[ordinal].pod;
    let what = loss.of(pod);
    match loss {
        Loss::Machine(machine) => {
            let message = format!(
                "{what}. If it will not come back, let Kubernetes know, and {pod} starts elsewhere: kubectl delete node {machine}"
            );
            return Some(Change::new("KubernetesNodeNotReady", Vec::new(), message));
        }
        Loss::Away(_) => {
            let names = Names::of(&observed.cluster);
            let (namespace, claim) = (&names.namespace, names.claim(ordinal));
            let seconds = lost_after(&observed.cluster).as_secs();
            let message = format!(
                "{what}. The volume counts as lost once {pod} has been silent for spec.volumes.lostAfterSeconds ({seconds}). If you \
                 know that it is: kubectl -n {namespace} delete pvc {claim} --wait=false && kubectl -n {namespace} delete pod {pod}"
            );
            return Some(Change::new("KubernetesNodeMissing", Vec::new(), message));
        }
        Loss::Volume => {}
    }
    let reason = "VolumeLost";
    // Who has lost its volume too will never catch up: it is next.
    let has_volume = |other: usize| !matches!(observed.lost[other], Some(Loss::Volume));
    let others = (0..observed.nodes.len()).filter(|other| has_volume(*other) && members.votes(*other));
    let mut ill = others.filter(|other| !members.is_well(*other));
    if let Some(ill) = ill.next() {
        let ill = &observed.nodes[ill].pod;
        let message = format!("{what}; it gets an empty one once {ill} has caught up");
        return Some(Change::new(reason, Vec::new(), message));
    }
    let renew = Act::RenewVolume {
        pod: pod.clone(),
        uid: observed.pods[ordinal].as_ref()?.uid.clone(),
        claim: Names::of(&observed.cluster).claim(ordinal),
        stranger: None,
    };
    Some(Change::new(
        reason,
        vec![renew],
        format!("{what}, and it gets an empty one"),
    ))
}
