//! Scripted scenarios that have broken other Raft systems; `docs/development/testing.md` names them. Each runs five
//! members with no random faults.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};
use confman_core::proposal::{Command, CompareReplicas, Proposal};
use confman_sim::cluster::network::Links;
use confman_sim::cluster::{Cluster, Process};
use confman_sim::invariants::Violation;
use confman_sim::model::{Consistency, NodeId, ReadResult, Verdict};
use confman_sim::mutation::{Mutation, enable_mutation};
use confman_sim::reader::read;
use confman_sim::run::run_scenario;
use confman_sim::runtime::{new_owner, sleep, spawn_for};
use confman_sim::writer::{WriteOutcome, propose};
use openraft::raft::AppendEntriesRequest;

use crate::is_violated;

/// Longer than any leader lease plus several elections.
const SETTLE_TIME: Duration = Duration::from_secs(15);

fn leader_and_followers(cluster: &Cluster) -> (Process, [NodeId; 4]) {
    let leader = cluster.leader().and_then(|id| cluster.process(id));
    let leader = leader.expect("a leader");
    let others: Vec<NodeId> = cluster.hosts().into_keys().filter(|id| *id != leader.id).collect();
    (leader, others.try_into().expect("four followers"))
}

/// Partitions the network, so that two members can communicate only if they share a group.
fn partition(cluster: &Cluster, groups: &[&[NodeId]]) {
    let members: BTreeSet<NodeId> = cluster.hosts().into_keys().collect();
    cluster.with_links(|links| {
        for from in &members {
            for to in &members {
                if !groups.iter().any(|group| group.contains(from) && group.contains(to)) {
                    links.cut(*from, *to);
                }
            }
        }
    });
}

async fn can_write(cluster: &Cluster, member: &Process) -> bool {
    write_noop(cluster, member).await.is_some()
}

/// `None` if the write was not acknowledged.
async fn write_noop(cluster: &Cluster, member: &Process) -> Option<Verdict> {
    let proposal = Proposal {
        proposed_at: Timestamp::default(),
        trace_id: None,
        idempotency: None,
        command: Command::CompareReplicas(CompareReplicas::default()),
    };
    match propose(cluster, member, proposal).await {
        WriteOutcome::Answered(result) => result.verdict,
        WriteOutcome::NotLeader | WriteOutcome::Unknown => None,
    }
}

async fn linearizable_read(cluster: &Cluster, member: &Process) -> Option<ReadResult> {
    let namespace = NamespacePath::parse("/direct").expect("a path");
    let key = ConfigKey::parse("rate").expect("a key");
    read(cluster, member, &(namespace, key), Consistency::Linearizable).await
}

#[test]
fn minority_partition_commits_nothing_while_majority_continues() {
    let (result, violations) = run_scenario(5, async |cluster: Cluster| {
        let (leader, [near, others @ ..]) = leader_and_followers(&cluster);
        partition(&cluster, &[&[leader.id, near], &others]);
        let committed = leader.metrics().cluster_committed;
        let written = can_write(&cluster, &leader).await;
        sleep(SETTLE_TIME).await;
        let is_committed = leader.metrics().cluster_committed != committed;
        let majority_leads = others.contains(&cluster.leader().unwrap_or_default());
        (written, is_committed, majority_leads)
    });
    assert_eq!((result, violations), (Some((false, false, true)), vec![]));
}

#[test]
fn majority_elects_leader_despite_bridge_to_old_leader() {
    let (result, violations) = run_scenario(5, async |cluster: Cluster| {
        let (old, [bridge, one, other, lost]) = leader_and_followers(&cluster);
        partition(&cluster, &[&[old.id, bridge], &[bridge, one, other], &[lost]]);
        sleep(SETTLE_TIME).await;
        let leader = cluster.leader().unwrap_or_default();
        [bridge, one, other].contains(&leader)
    });
    assert_eq!((result, violations), (Some(true), vec![]));
}

#[test]
fn isolated_leader_serves_nothing_and_steps_down() {
    let (result, violations) = run_scenario(5, async |cluster: Cluster| {
        let (old, others) = leader_and_followers(&cluster);
        partition(&cluster, &[&[old.id], &others]);
        sleep(SETTLE_TIME).await;
        let serves = can_write(&cluster, &old).await || linearizable_read(&cluster, &old).await.is_some();
        cluster.with_links(|links| *links = Links::default());
        sleep(SETTLE_TIME).await;
        (serves, old.metrics().state.is_leader())
    });
    assert_eq!((result, violations), (Some((false, false)), vec![]));
}

#[test]
fn writes_resume_after_failed_transfer_under_reads() {
    let (result, violations) = run_scenario(5, async |cluster: Cluster| {
        let (leader, [successor, ..]) = leader_and_followers(&cluster);
        cluster.set_paused(successor, true);
        let offered = leader.raft.trigger().transfer_leader(successor).await.is_ok();
        let (read_by, reader) = (cluster.clone(), leader.clone());
        drop(spawn_for(new_owner(), async move {
            loop {
                let _ = linearizable_read(&read_by, &reader).await;
                sleep(Duration::from_millis(20)).await;
            }
        }));
        sleep(SETTLE_TIME).await;
        let mut is_accepted = true;
        for member in cluster.processes().iter().filter(|member| member.id != successor) {
            is_accepted &= matches!(write_noop(&cluster, member).await, Some(Ok(_)));
        }
        (offered, is_accepted)
    });
    assert_eq!((result, violations), (Some((true, true)), vec![]));
}

#[test]
fn snapshot_inside_log_does_not_stall_apply() {
    let (applied_all, violations) = run_scenario(5, async |cluster: Cluster| {
        let (leader, [behind, a, b, c]) = leader_and_followers(&cluster);
        let behind = cluster.process(behind).expect("a process");
        sleep(Duration::from_secs(1)).await;
        partition(&cluster, &[&[leader.id, a, b, c]]);
        let prev_log_id = behind.metrics().last_applied;
        assert!(can_write(&cluster, &leader).await);
        leader.raft.trigger().snapshot().await.expect("running");
        sleep(Duration::from_millis(500)).await;
        let snapshot = leader.raft.get_snapshot().await.expect("running").expect("a snapshot");
        assert!(can_write(&cluster, &leader).await);

        // The follower has both entries, but the leader does not know that.
        let (vote, last) = (leader.metrics().vote, leader.metrics().last_applied);
        let mut entries = cluster.record.log();
        entries.retain(|entry| Some(entry.log_id) > prev_log_id);
        let append = async |prev_log_id, entries, leader_commit| {
            let request = AppendEntriesRequest {
                vote,
                prev_log_id,
                entries,
                leader_commit,
            };
            behind.raft.append_entries(request).await.is_ok()
        };
        let runs = append(prev_log_id, entries, prev_log_id).await
            && behind.raft.install_full_snapshot(vote, snapshot).await.is_ok()
            && append(last, Vec::new(), last).await;
        sleep(Duration::from_millis(500)).await;
        runs && behind.metrics().last_applied == last
    });
    assert_eq!((applied_all, violations), (Some(true), vec![]));
}

/// A deposed leader truncates a long uncommitted tail, applies fewer new entries than that, and restarts.
pub(crate) fn restart_after_truncation() -> (Option<bool>, Vec<Violation>) {
    run_scenario(5, async |cluster: Cluster| {
        let (old, others) = leader_and_followers(&cluster);
        partition(&cluster, &[&[old.id], &others]);
        for _ in 0..60 {
            let (cluster, old) = (cluster.clone(), old.clone());
            drop(spawn_for(old.owner, async move { can_write(&cluster, &old).await }));
        }
        sleep(SETTLE_TIME).await;
        cluster.with_links(|links| *links = Links::default());
        sleep(SETTLE_TIME).await;
        for _ in 0..40 {
            can_write(&cluster, &old).await;
        }
        sleep(Duration::from_secs(1)).await;
        cluster.crash(old.id);
        let address = cluster.hosts()[&old.id].clone();
        cluster.start(&address).await
    })
}

#[test]
fn deposed_leader_restart_needs_durable_truncation() {
    assert_eq!(restart_after_truncation(), (Some(true), vec![]));
    enable_mutation(Some(Mutation::TruncationNotKept));
    let (started, violations) = restart_after_truncation();
    enable_mutation(None);
    assert_eq!(started, Some(false));
    assert!(is_violated(&violations, "members-run"), "{violations:?}");
}
