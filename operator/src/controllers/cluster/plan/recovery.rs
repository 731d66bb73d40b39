//! Recovery from permanent quorum loss. It can lose writes, so a user must consent with an annotation. The surviving
//! volume with the longest log then seeds a new cluster, and all other nodes rejoin with empty volumes.
//!
//! The decision is written atomically to the CA Secret, which outlives everything else, and every reconcile resumes
//! from there. The new cluster has its own ID, so that nodes of the lost one cannot join it.

use confman_api::internal::{MemberStatus, NodeStatus};
use confman_crds::{ConfmanCluster, ConfmanClusterStatus};
use kube::ResourceExt as _;

use super::{pods, volumes};
use crate::controllers::cluster::members::{self, has_quorum, most_current_status};
use crate::controllers::cluster::model::{
    ClusterPhase, Observed, ObservedPod, Operation, PendingChange, Recovery, Step, UNREACHABLE_GRACE_PERIOD,
};
use crate::names::{self, ClusterNames};
use crate::reason::{Cause, Reason};
use crate::runtime::conditions::ConditionSpec;
use crate::runtime::context::EventSpec;

/// Annotation by which a user consents to a recovery; its value is the ID of the cluster that lost quorum.
pub(crate) const CONSENT_ANNOTATION: &str = "confman.io/recover-quorum";

/// Condition type: the consent annotation is set but is being ignored.
const RECOVERY_REFUSED: &str = "RecoveryRefused";

/// The last known voters, and those of them that still respond.
struct Survivors<'a> {
    voters: Vec<&'a MemberStatus>,
    /// The voters that respond, with their pod ordinals.
    reachable: Vec<(usize, &'a NodeStatus)>,
}

impl<'a> Survivors<'a> {
    fn from_observed(observed: &'a Observed) -> Option<Self> {
        let most_current = most_current_status(&observed.node_statuses)?;
        let voters: Vec<_> = members::voters(most_current).collect();
        let is_voter = |status: &NodeStatus| voters.iter().any(|voter| voter.node_id == status.node_id);
        let statuses = observed.node_statuses.iter().enumerate();
        let statuses = statuses.filter_map(|(ordinal, status)| Some((ordinal, status.as_ref()?)));
        Some(Self {
            reachable: statuses.filter(|(_, status)| is_voter(status)).collect(),
            voters,
        })
    }

    fn is_majority(&self) -> bool {
        self.reachable.len() * 2 > self.voters.len()
    }

    /// Returns the ordinal of the survivor with the most up-to-date log, which has every committed entry that any
    /// survivor has.
    fn most_up_to_date_ordinal(&self) -> Option<usize> {
        let reachable = self.reachable.iter();
        let latest = reachable.max_by_key(|(_, status)| (status.last_log_term, status.last_log_index));
        latest.map(|(ordinal, _)| *ordinal)
    }
}

fn consented_cluster_id(cluster: &ConfmanCluster) -> Option<&String> {
    cluster.annotations().get(CONSENT_ANNOTATION)
}

/// Returns the step that starts a recovery, if a user has consented and quorum is still lost.
pub(crate) fn start_step(observed: &Observed) -> Option<Step> {
    if consented_cluster_id(&observed.cluster)? != &observed.id || rejection_condition(observed).is_some() {
        return None;
    }
    // Wait until every unreachable node has been down for the grace period: one that is only briefly unreachable may
    // still be leading the others.
    let mut downtimes = observed.unreachable_for.iter().flatten();
    if downtimes.any(|downtime| *downtime < UNREACHABLE_GRACE_PERIOD) {
        return None;
    }
    let source = Survivors::from_observed(observed)?.most_up_to_date_ordinal()?;
    Some(Step::Recover {
        recovery: Recovery {
            lost_cluster_id: observed.id.clone(),
            pod: observed.nodes[source].pod.clone(),
        },
        new_cluster_id: names::next_cluster_id(&observed.id, &names::original_uid(&observed.cluster)),
    })
}

pub(crate) fn started_event(recovery: &Recovery, new_cluster_id: &str) -> EventSpec {
    let Recovery { lost_cluster_id, pod } = recovery;
    let note = format!("cluster {lost_cluster_id} has lost quorum; recovering {new_cluster_id} from the data of {pod}");
    EventSpec::warning("RecoveryBegun", format!("Recover {lost_cluster_id}"), note)
}

/// Returns an Event if `status` has a `RecoveryRefused` message that the stored status does not have yet.
pub(crate) fn rejection_event(cluster: &ConfmanCluster, status: &ConfmanClusterStatus) -> Option<EventSpec> {
    let message_in = |status: &ConfmanClusterStatus| {
        let mut conditions = status.conditions.iter();
        conditions
            .find(|condition| condition.type_ == RECOVERY_REFUSED)
            .map(|condition| condition.message.clone())
    };
    let note = message_in(status)?;
    let is_new = cluster.status.as_ref().and_then(message_in).as_ref() != Some(&note);
    let action = format!("Recover {}", consented_cluster_id(cluster).map_or("", String::as_str));
    is_new.then(|| EventSpec::warning(RECOVERY_REFUSED, action, note))
}

/// Returns the `RecoveryRefused` condition if the consent annotation is being ignored; `None` if the annotation is
/// valid, already acted on, or absent.
pub(crate) fn rejection_condition(observed: &Observed) -> Option<ConditionSpec> {
    let consented_id = consented_cluster_id(&observed.cluster)?;
    let recovery = observed.recovery.as_ref();
    if recovery.is_some_and(|recovery| recovery.lost_cluster_id == *consented_id) {
        return None;
    }

    let reject = |reason: Reason, message: String| Some(Cause { reason, message }.condition(RECOVERY_REFUSED, "True"));
    if *consented_id != observed.id {
        let message = format!(
            "the annotation {CONSENT_ANNOTATION} names cluster {consented_id}, and this is {}",
            observed.id
        );
        return reject(Reason::OtherCluster, message);
    }

    // Once refused, the annotation stays refused until it is removed. Otherwise consent that was given too early could
    // start a recovery during a brief outage months later.
    let status = observed.cluster.status.as_ref();
    let was_rejected = |reason: Reason| {
        let mut conditions = status.into_iter().flat_map(|status| &status.conditions);
        conditions.any(|condition| condition.type_ == RECOVERY_REFUSED && condition.reason == reason)
    };
    let ClusterNames { namespace, cluster } = ClusterNames::for_cluster(&observed.cluster);
    let remove_command = format!("kubectl -n {namespace} annotate confmancluster {cluster} {CONSENT_ANNOTATION}-");

    let survivors = Survivors::from_observed(observed);
    if was_rejected(Reason::NothingLost)
        || has_quorum(&observed.node_statuses)
        || survivors.as_ref().is_some_and(Survivors::is_majority)
    {
        let message = format!(
            "the cluster had quorum when the annotation {CONSENT_ANNOTATION} was set, so it is ignored. Remove it, and set \
             it again if quorum is lost: {remove_command}"
        );
        return reject(Reason::NothingLost, message);
    }

    // This refusal also persists, so that consent given while all nodes were down does not recover from whichever node
    // happens to return first.
    if was_rejected(Reason::NothingLeft) || survivors.is_none() {
        let message = format!(
            "no member with data responded, so the annotation {CONSENT_ANNOTATION} is ignored. Restore a backup into a new \
             cluster (docs/operations/backup-and-recovery.md), or remove it, and set it again once every recoverable member is back: {remove_command}"
        );
        return reject(Reason::NothingLeft, message);
    }

    None
}

/// Returns the `QuorumLost` stall with instructions if too many voters lost their volume or host for a quorum.
pub(crate) fn quorum_loss_phase(observed: &Observed) -> Option<ClusterPhase> {
    if has_quorum(&observed.node_statuses) {
        return None;
    }

    let survivors = Survivors::from_observed(observed);
    // If the membership is unknown, assume that every node is a voter.
    let is_missing_voter = |ordinal: usize| {
        let address = &observed.nodes[ordinal].peer_address;
        survivors.as_ref().is_none_or(|survivors| {
            let is_voter = survivors.voters.iter().any(|voter| voter.address == *address);
            is_voter && !survivors.reachable.iter().any(|(reachable, _)| *reachable == ordinal)
        })
    };

    let loss = |ordinal: usize| {
        let pod = &observed.nodes[ordinal].pod;
        match (&observed.node_losses[ordinal], &observed.node_statuses[ordinal]) {
            (Some(loss), _) => Some(loss.describe(pod)),
            // The node restarted with an empty volume, and cannot rejoin without a quorum.
            (None, Some(status)) if status.cluster_id.is_none() => {
                Some(format!("{pod} has lost the data on its volume"))
            }
            (None, Some(_) | None) => None,
        }
    };
    let causes: Vec<_> = (0..observed.nodes.len())
        .filter(|ordinal| is_missing_voter(*ordinal))
        .filter_map(loss)
        .collect();

    // Quorum can still return if the voters that are not known to be lost form a majority.
    let voters = survivors
        .as_ref()
        .map_or(observed.nodes.len(), |survivors| survivors.voters.len());
    if voters.saturating_sub(causes.len()) * 2 > voters {
        return None;
    }

    let causes = causes.join("; ");
    let Some(source) = survivors.and_then(|survivors| survivors.most_up_to_date_ordinal()) else {
        let message = format!(
            "no member is left: {causes}. Restore a backup into a new cluster: docs/operations/backup-and-recovery.md"
        );
        return Some(ClusterPhase::Stalled(Reason::QuorumLost.with(message)));
    };

    let (pod, id) = (&observed.nodes[source].pod, &observed.id);
    let ClusterNames { namespace, cluster } = ClusterNames::for_cluster(&observed.cluster);
    let message = format!(
        "quorum is lost among the {voters} members: {causes}. Nothing can be published; {pod} still answers stale reads. If the \
         others come back, the cluster recovers automatically. If they never will, recover a new cluster from the data of {pod}; writes that only \
         the others had are lost, and open requests are withdrawn: kubectl -n {namespace} annotate confmancluster {cluster} \
         {CONSENT_ANNOTATION}={id} --overwrite. Or restore a backup that is newer: docs/operations/backup-and-recovery.md"
    );
    Some(ClusterPhase::Stalled(Reason::QuorumLost.with(message)))
}

/// Continues a recovery until the new cluster responds, by recreating the pod of the surviving volume with the
/// `recover` init container. Returns `None` if no recovery is in progress.
pub(crate) fn continue_recovery(observed: &Observed, steps: &mut Vec<Step>) -> Option<ClusterPhase> {
    let Recovery { lost_cluster_id, pod } = observed.recovery.as_ref().filter(|_| !observed.is_bootstrapped())?;
    let ordinal = observed.nodes.iter().position(|node| node.pod == *pod);
    let source_pod = ordinal.and_then(|ordinal| observed.pods.get(ordinal)?.as_ref());
    let is_old =
        |source_pod: &&ObservedPod| !source_pod.is_terminating && source_pod.cluster_id.as_ref() != Some(&observed.id);
    if let Some(source_pod) = source_pod.filter(is_old)
        && pods::template_has_cluster_id(observed, &observed.id)
    {
        let (pod, uid) = (pod.clone(), source_pod.uid.clone());
        steps.push(Step::Change(Operation::ReplacePod { pod, uid }));
    } else if source_pod.is_some_and(|source_pod| !source_pod.is_running) {
        // Replace the pod if its settings are outdated: it may be failing because of an image or memory limit that the
        // spec has since corrected.
        let idle_replacements = pods::replace_idle_pods(observed)
            .into_iter()
            .flat_map(|change| change.operations);
        let source_replacement = idle_replacements
            .filter(|operation| matches!(operation, Operation::ReplacePod { pod: replaced, .. } if replaced == pod));
        steps.extend(source_replacement.map(Step::Change));
    }
    let expansion = volumes::plan_expansion(observed);
    steps.extend(expansion.into_iter().flat_map(PendingChange::into_steps));
    let namespace = ClusterNames::for_cluster(&observed.cluster).namespace;
    let message = format!(
        "the volume of {pod} becomes the first of cluster {}, made of what is left of {lost_cluster_id}: kubectl -n {namespace} logs {pod} -c \
         recover",
        observed.id
    );
    Some(ClusterPhase::Changing(Reason::Recovering.with(message)))
}

/// Once the new cluster has a quorum, replaces the pods that still have the lost cluster's ID, so that their nodes
/// rejoin without data.
pub(crate) fn replace_old_cluster_pods(observed: &Observed) -> Option<PendingChange> {
    let recovery = observed.recovery.as_ref();
    let recovery = recovery.filter(|_| has_quorum(&observed.node_statuses))?;
    let lost_id = &recovery.lost_cluster_id;
    let nodes = observed.nodes.iter().zip(&observed.pods);
    let old_pods = nodes.filter_map(|(node, pod)| {
        let pod = pod
            .as_ref()
            .filter(|pod| !pod.is_terminating && pod.cluster_id.as_ref() == Some(lost_id))?;
        Some((node.pod.clone(), pod.uid.clone()))
    });
    let operations: Vec<_> = old_pods.map(|(pod, uid)| Operation::ReplacePod { pod, uid }).collect();
    let message = "the other nodes start empty and join".to_owned();
    (!operations.is_empty()).then(|| PendingChange::new(Reason::Recovering, operations, message))
}

#[cfg(test)]
mod tests;
