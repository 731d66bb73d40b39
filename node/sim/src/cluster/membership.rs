//! Executes the membership plans of `confman-replication` in the simulation, as the node does in production.

use std::collections::BTreeSet;

use confman_replication::membership::{
    self as plan, CHANGE_TIMEOUT, JoinDecision, MembershipAction, QUORUM_TIMEOUT, RECONCILE_INTERVAL, RemovalPlan,
    ReplacementAction,
};
use confman_replication::progress::Probe;
use openraft::{ChangeMembers, RaftMetrics};

use crate::cluster::{Cluster, Process};
use crate::model::{LogId, Member, NodeId, TypeConfig};
use crate::runtime::{sleep, timeout};

type View = plan::ObservedMembership<LogId>;

/// Reconciles the membership periodically while `process` is the leader.
pub(crate) async fn reconcile_loop(cluster: Cluster, process: Process) {
    loop {
        sleep(RECONCILE_INTERVAL).await;
        if let Some(view) = observe(&process) {
            reconcile(&cluster, &process, &view).await;
        }
    }
}

async fn reconcile(cluster: &Cluster, process: &Process, view: &View) {
    match view.next_action() {
        MembershipAction::Rest => {}
        MembershipAction::FinishJoint { voters } => {
            if submit(process, view, ChangeMembers::ReplaceAllVoters(voters)).await {
                process.record.count("joint changes finished by another leader");
            }
        }
        MembershipAction::Forget { learner } => {
            submit(process, view, ChangeMembers::RemoveNodes([learner].into())).await;
        }
        MembershipAction::Promote { learner, voters } => {
            let replaced = view.voters().iter().any(|id| !voters.contains(id));
            if change_voters(process, view, voters).await {
                process.record.count("learners promoted");
                process.record.count_many("lost volumes replaced", u64::from(replaced));
                debug_assert!(view.members.contains_key(&learner));
            }
        }
        MembershipAction::AskSilent { members } => {
            for (id, address) in members {
                let Some(volume) = cluster.probe(&address) else {
                    continue;
                };
                let was_removed = |id| !view.members.contains_key(&id) && cluster.record.was_member(id);
                let change = match view.plan_replacement(id, volume.id, view.counts_as_empty(volume, was_removed)) {
                    ReplacementAction::Member | ReplacementAction::NotEmpty => continue,
                    ReplacementAction::AddLearner => ChangeMembers::AddNodes([(volume.id, Member { address })].into()),
                    ReplacementAction::RemoveLost => ChangeMembers::RemoveNodes([id].into()),
                };
                submit(process, view, change).await;
                return;
            }
        }
    }
}

/// Adds `id` at `address` as a learner, if `process` is the leader and no other node is joining.
pub(crate) async fn add(process: &Process, id: NodeId, address: &str) -> bool {
    let may_join = |view: &View| view.check_join(id, address, true, usize::MAX) == JoinDecision::Add;
    let Some(view) = observe(process).filter(may_join) else {
        return false;
    };
    let address = address.to_owned();
    let change = ChangeMembers::AddNodes([(id, Member { address })].into());
    submit(process, &view, change).await
}

/// Removes `id`, if `process` is the leader and a majority of the remaining voters responds.
pub(crate) async fn remove(process: &Process, id: NodeId) -> bool {
    let Some(view) = observe(process).filter(|view| view.configs.len() == 1) else {
        return false;
    };
    match view.plan_removal(id) {
        RemovalPlan::NotFound | RemovalPlan::Leader(_) => false,
        RemovalPlan::Learner => submit(process, &view, ChangeMembers::RemoveNodes([id].into())).await,
        RemovalPlan::Voter(voters) => change_voters(process, &view, voters).await,
    }
}

fn observe(process: &Process) -> Option<View> {
    plan::observe(&process.metrics(), |member| member.address.clone())
}

/// Changes the voters if a majority of the new set passes a probe.
async fn change_voters(process: &Process, view: &View, voters: BTreeSet<NodeId>) -> bool {
    let (probe, wait) = (
        Probe::start(&process.metrics()),
        process.raft.wait(Some(QUORUM_TIMEOUT)),
    );
    let quorum = |metrics: &RaftMetrics<TypeConfig>| probe.has_quorum(metrics, &voters);
    let has_responded =
        process.raft.trigger().heartbeat().await.is_ok() && wait.metrics(quorum, "a quorum").await.is_ok();
    has_responded && submit(process, view, ChangeMembers::ReplaceAllVoters(voters)).await
}

/// Submits `change`, on condition that the membership is still the one in `view`.
async fn submit(process: &Process, view: &View, change: ChangeMembers<NodeId, Member>) -> bool {
    let preconditions = [plan::unchanged_precondition(view)];
    let change = process.raft.change_membership_if(change, false, preconditions);
    matches!(timeout(CHANGE_TIMEOUT, change).await, Ok(Ok(_)))
}
