//! A majority that is lost for ever. Nothing brings it back, so somebody has to say that a new cluster is to be made of what one
//! member has left. Then that member's volume becomes the first of the new cluster, and all others begin with empty ones.
//!
//! What was consented to is written to the Secret with the CA, in one step: it outlives everything else, and each look goes on
//! from there. The new cluster has an id of its own, so that no node of the lost one can mix with it.

use confman_api::internal::{MemberStatus, NodeStatus};
use confman_crds::{ConfmanCluster, ConfmanClusterStatus};
use kube::ResourceExt as _;

use super::{pods, volumes};
use crate::controllers::cluster::members::{self, best_informed, is_available};
use crate::controllers::cluster::model::{Act, Change, Observed, PodSeen, Recovery, SILENT, Standing, Step};
use crate::names::{self, Names};
use crate::runtime::conditions::Wanted;
use crate::runtime::context::Happened;

/// Annotation by which somebody consents; its value is the id of the lost cluster.
pub(crate) const CONSENT: &str = "confman.io/recover-quorum";

/// Type of the condition that says why nothing is recovered although somebody consented.
const REFUSED: &str = "RecoveryRefused";
/// Its reason where there was nothing to recover.
const NOTHING_LOST: &str = "NothingLost";
const NOTHING_LEFT: &str = "NothingLeft";
/// Reason of the condition while it goes on.
const RECOVERING: &str = "Recovering";

/// The members as those know them that are left.
struct Rest<'a> {
    /// Who votes.
    voters: Vec<&'a MemberStatus>,
    /// Voters that answer, by ordinal.
    left: Vec<(usize, &'a NodeStatus)>,
}

impl<'a> Rest<'a> {
    fn of(observed: &'a Observed) -> Option<Self> {
        let best = best_informed(&observed.answers)?;
        let voters: Vec<_> = members::voters(best).collect();
        let is_voter = |answer: &NodeStatus| voters.iter().any(|voter| voter.node_id == answer.node_id);
        let answers = observed.answers.iter().enumerate();
        let answers = answers.filter_map(|(ordinal, answer)| Some((ordinal, answer.as_ref()?)));
        Some(Self {
            left: answers.filter(|(_, answer)| is_voter(answer)).collect(),
            voters,
        })
    }

    fn is_majority(&self) -> bool {
        self.left.len() * 2 > self.voters.len()
    }

    /// The one whose log goes furthest: everything that a majority had is in it, if it is in any.
    fn furthest(&self) -> Option<usize> {
        let left = self.left.iter();
        let furthest = left.max_by_key(|(_, answer)| (answer.last_log_term, answer.last_log_index));
        furthest.map(|(ordinal, _)| *ordinal)
    }
}

fn consent(cluster: &ConfmanCluster) -> Option<&String> {
    cluster.annotations().get(CONSENT)
}

/// Begins a recovery that was consented to, while no majority is left.
pub(crate) fn begin(observed: &Observed) -> Option<Step> {
    if consent(&observed.cluster)? != &observed.id || refused(observed).is_some() {
        return None;
    }
    // Who is silent for a moment may lead the others.
    if observed.silent.iter().flatten().any(|silence| *silence < SILENT) {
        return None;
    }
    let furthest = Rest::of(observed)?.furthest()?;
    Some(Step::Recover {
        recovery: Recovery {
            lost: observed.id.clone(),
            pod: observed.nodes[furthest].pod.clone(),
        },
        next: names::next_id(&observed.id, &names::first_uid(&observed.cluster)),
    })
}

/// Tells of a recovery that begins.
pub(crate) fn begun(recovery: &Recovery, next: &str) -> Happened {
    let Recovery { lost, pod } = recovery;
    Happened {
        is_warning: true,
        reason: "RecoveryBegun".to_owned(),
        action: format!("Recover {lost}"),
        note: format!("cluster {lost} has lost quorum; recovering {next} from the data of {pod}"),
    }
}

/// Tells of a consent that counts nothing, when `status` says so for the first time.
pub(crate) fn newly_refused(cluster: &ConfmanCluster, status: &ConfmanClusterStatus) -> Option<Happened> {
    let said = |status: &ConfmanClusterStatus| {
        let mut conditions = status.conditions.iter();
        conditions
            .find(|condition| condition.type_ == REFUSED)
            .map(|condition| condition.message.clone())
    };
    let note = said(status)?;
    let is_new = cluster.status.as_ref().and_then(said).as_ref() != Some(&note);
    is_new.then(|| Happened {
        is_warning: true,
        reason: REFUSED.to_owned(),
        action: format!("Recover {}", consent(cluster).map_or("", String::as_str)),
        note,
    })
}

/// Why a consent counts nothing; none if it counts, has been used, or there is none.
pub(crate) fn refused(observed: &Observed) -> Option<Wanted> {
    let given = consent(&observed.cluster)?;
    if observed
        .recovery
        .as_ref()
        .is_some_and(|recovery| recovery.lost == *given)
    {
        return None;
    }
    let say = |reason, message: String| Some(Wanted::new(REFUSED, "True", reason, message));
    if *given != observed.id {
        let message = format!(
            "the annotation {CONSENT} names cluster {given}, and this is {}",
            observed.id
        );
        return say("OtherCluster", message);
    }
    // A consent that was given too early must not count when a majority is away for a moment, months later.
    let status = observed.cluster.status.as_ref();
    let was_refused = |reason: &str| {
        let mut conditions = status.into_iter().flat_map(|status| &status.conditions);
        conditions.any(|condition| condition.type_ == REFUSED && condition.reason == reason)
    };
    let Names { namespace, cluster } = Names::of(&observed.cluster);
    let remove = format!("kubectl -n {namespace} annotate confmancluster {cluster} {CONSENT}-");
    let rest = Rest::of(observed);
    if was_refused(NOTHING_LOST) || is_available(&observed.answers) || rest.as_ref().is_some_and(Rest::is_majority) {
        let message = format!(
            "the cluster had quorum when the annotation {CONSENT} was set, so it is ignored. Remove it, and set \
             it again if quorum is lost: {remove}"
        );
        return say(NOTHING_LOST, message);
    }
    // Nor for whoever happens to be the first to come back.
    if was_refused(NOTHING_LEFT) || rest.is_none() {
        let message = format!(
            "no member with data responded, so the annotation {CONSENT} is ignored. Restore a backup into a new \
             cluster (docs/operations/backup-and-recovery.md), or remove it, and set it again once every recoverable member is back: {remove}"
        );
        return say(NOTHING_LEFT, message);
    }
    None
}

/// What to do about a majority that does not come back by itself; none while there is one, or it may.
pub(crate) fn standing(observed: &Observed) -> Option<Standing> {
    if is_available(&observed.answers) {
        return None;
    }
    let rest = Rest::of(observed);
    // Where nobody knows who votes, all do.
    let is_gone = |ordinal: usize| {
        let address = &observed.nodes[ordinal].peer_address;
        rest.as_ref().is_none_or(|rest| {
            let votes = rest.voters.iter().any(|voter| voter.address == *address);
            votes && !rest.left.iter().any(|(left, _)| *left == ordinal)
        })
    };
    let loss = |ordinal: usize| {
        let pod = &observed.nodes[ordinal].pod;
        match (&observed.lost[ordinal], &observed.answers[ordinal]) {
            (Some(loss), _) => Some(loss.of(pod)),
            // It has begun anew, and nobody can let it in.
            (None, Some(answer)) if answer.cluster_id.is_none() => {
                Some(format!("{pod} has lost the data on its volume"))
            }
            (None, Some(_) | None) => None,
        }
    };
    let gone: Vec<_> = (0..observed.nodes.len())
        .filter(|ordinal| is_gone(*ordinal))
        .filter_map(loss)
        .collect();
    let voters = rest.as_ref().map_or(observed.nodes.len(), |rest| rest.voters.len());
    if voters.saturating_sub(gone.len()) * 2 > voters {
        return None;
    }
    let gone = gone.join("; ");
    let Some(furthest) = rest.and_then(|rest| rest.furthest()) else {
        let message = format!(
            "no member is left: {gone}. Restore a backup into a new cluster: docs/operations/backup-and-recovery.md"
        );
        return Some(Standing::Stalled("QuorumLost", message));
    };
    let (pod, id) = (&observed.nodes[furthest].pod, &observed.id);
    let Names { namespace, cluster } = Names::of(&observed.cluster);
    let message = format!(
        "quorum is lost among the {voters} members: {gone}. Nothing can be published; {pod} still answers stale reads. If the \
         others come back, the cluster recovers automatically. If they never will, recover a new cluster from the data of {pod}; writes that only \
         the others had are lost, and open requests are withdrawn: kubectl -n {namespace} annotate confmancluster {cluster} \
         {CONSENT}={id} --overwrite. Or restore a backup that is newer: docs/operations/backup-and-recovery.md"
    );
    Some(Standing::Stalled("QuorumLost", message))
}

/// The next step while the new cluster does not answer yet: the pod with the volume is replaced by one that recovers it first.
pub(crate) fn go_on(observed: &Observed, steps: &mut Vec<Step>) -> Option<Standing> {
    let Recovery { lost, pod } = observed.recovery.as_ref().filter(|_| !observed.is_bootstrapped())?;
    let ordinal = observed.nodes.iter().position(|node| node.pod == *pod);
    let seen = ordinal.and_then(|ordinal| observed.pods.get(ordinal)?.as_ref());
    let is_old = |seen: &&PodSeen| !seen.is_going && seen.cluster_id.as_ref() != Some(&observed.id);
    if let Some(seen) = seen.filter(is_old)
        && pods::are_made_for(observed, &observed.id)
    {
        let (pod, uid) = (pod.clone(), seen.uid.clone());
        steps.push(Step::Change(Act::ReplacePod { pod, uid }));
    } else if seen.is_some_and(|seen| !seen.is_running) {
        // It may fail for its image or its memory, which the spec has put right by now.
        let idle = pods::replace_idle(observed).into_iter().flat_map(|change| change.acts);
        let own = idle.filter(|act| matches!(act, Act::ReplacePod { pod: replaced, .. } if replaced == pod));
        steps.extend(own.map(Step::Change));
    }
    steps.extend(volumes::grow(observed).into_iter().flat_map(Change::into_steps));
    let namespace = Names::of(&observed.cluster).namespace;
    let message = format!(
        "the volume of {pod} becomes the first of cluster {}, made of what is left of {lost}: kubectl -n {namespace} logs {pod} -c \
         recover",
        observed.id
    );
    Some(Standing::Changing(RECOVERING, message))
}

/// Once the new cluster works, the nodes that still run for the lost one begin anew and join it.
pub(crate) fn renew_others(observed: &Observed) -> Option<Change> {
    let lost = &observed
        .recovery
        .as_ref()
        .filter(|_| is_available(&observed.answers))?
        .lost;
    let nodes = observed.nodes.iter().zip(&observed.pods);
    let old = nodes.filter_map(|(node, pod)| {
        let pod = pod
            .as_ref()
            .filter(|pod| !pod.is_going && pod.cluster_id.as_ref() == Some(lost))?;
        Some((node.pod.clone(), pod.uid.clone()))
    });
    let acts: Vec<_> = old.map(|(pod, uid)| Act::ReplacePod { pod, uid }).collect();
    let message = "the other nodes start empty and join".to_owned();
    (!acts.is_empty()).then(|| Change::new(RECOVERING, acts, message))
}

#[cfg(test)]
mod tests;
