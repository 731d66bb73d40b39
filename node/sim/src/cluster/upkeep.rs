//! Membership changes: the node's decisions, carried out in the simulation.

use std::collections::BTreeSet;

use confman_replication::membership::{
    self as plan, Admission, CHANGE_TIMEOUT, INTERVAL, QUORUM_WAIT, Removal, Replacement, Step,
};
use confman_replication::progress::has_quorum;
use openraft::{ChangeMembers, RaftMetrics};

use crate::cluster::{Cluster, Process};
use crate::model::{LogId, Member, NodeId, TypeConfig};
use crate::runtime::{now, sleep, timeout};

type View = plan::View<LogId>;

/// Looks after the membership while `process` leads.
pub(crate) async fn tend(cluster: Cluster, process: Process) {
    loop {
        sleep(INTERVAL).await;
        if let Some(view) = view(&process) {
            step(&cluster, &process, &view).await;
        }
    }
}

async fn step(cluster: &Cluster, process: &Process, view: &View) {
    match view.next() {
        Step::Rest => {}
        Step::FinishJoint { voters } => {
            if submit(process, view, ChangeMembers::ReplaceAllVoters(voters)).await {
                process.record.count("joint changes finished by another leader");
            }
        }
        Step::Forget { learner } => {
            submit(process, view, ChangeMembers::RemoveNodes([learner].into())).await;
        }
        Step::Promote { learner, voters } => {
            let replaced = view.voters().iter().any(|id| !voters.contains(id));
            if change_voters(process, view, voters).await {
                process.record.count("learners promoted");
                process.record.count_many("lost volumes replaced", u64::from(replaced));
                debug_assert!(view.members.contains_key(&learner));
            }
        }
        Step::AskSilent { members } => {
            for (id, address) in members {
                let Some(found) = cluster.who_is_at(&address) else {
                    continue;
                };
                let was_removed = |id| !view.members.contains_key(&id) && cluster.record.was_member(id);
                let change = match view.replacement(id, found.id, view.counts_as_empty(found, was_removed)) {
                    Replacement::Member | Replacement::NotEmpty => continue,
                    Replacement::AddLearner => ChangeMembers::AddNodes([(found.id, Member { address })].into()),
                    Replacement::RemoveLost => ChangeMembers::RemoveNodes([id].into()),
                };
                submit(process, view, change).await;
                return;
            }
        }
    }
}

/// Lets `id` at `address` join as a learner, if `process` leads and nobody else joins.
pub(crate) async fn add(process: &Process, id: NodeId, address: &str) -> bool {
    let Some(view) = view(process).filter(|view| view.admission(id, address, true, usize::MAX) == Admission::Add)
    else {
        return false;
    };
    let address = address.to_owned();
    submit(
        process,
        &view,
        ChangeMembers::AddNodes([(id, Member { address })].into()),
    )
    .await
}

/// Ends the membership of `id`, if `process` leads and the others have a majority that answers.
pub(crate) async fn remove(process: &Process, id: NodeId) -> bool {
    let Some(view) = view(process).filter(|view| view.configs.len() == 1) else {
        return false;
    };
    match view.removal(id) {
        Removal::NotFound | Removal::Leader(_) => false,
        Removal::Learner => submit(process, &view, ChangeMembers::RemoveNodes([id].into())).await,
        Removal::Voter(voters) => change_voters(process, &view, voters).await,
    }
}

/// The membership as the leader sees it; none if this process does not lead.
fn view(process: &Process) -> Option<View> {
    plan::view(&process.metrics(), |member| member.address.clone())
}

/// Changes the voters if a majority of the new ones answers a heartbeat.
async fn change_voters(process: &Process, view: &View, voters: BTreeSet<NodeId>) -> bool {
    let (asked, wait) = (now(), process.raft.wait(Some(QUORUM_WAIT)));
    let quorum = |metrics: &RaftMetrics<TypeConfig>| has_quorum(metrics, &voters, now() - asked);
    let has_answered =
        process.raft.trigger().heartbeat().await.is_ok() && wait.metrics(quorum, "a quorum").await.is_ok();
    has_answered && submit(process, view, ChangeMembers::ReplaceAllVoters(voters)).await
}

/// Changes the membership, if it still is the one that was looked at.
async fn submit(process: &Process, view: &View, change: ChangeMembers<NodeId, Member>) -> bool {
    let change = process
        .raft
        .change_membership_if(change, false, [plan::unchanged(view)]);
    matches!(timeout(CHANGE_TIMEOUT, change).await, Ok(Ok(_)))
}
