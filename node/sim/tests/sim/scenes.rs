//! Scenes that other clusters have played badly, by name in `docs/development/testing.md`; each with five members and nothing else that
//! disturbs them.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};
use confman_core::proposal::{Command, CompareReplicas, Proposal};
use confman_replication::snapshot::install;
use confman_sim::cluster::network::Links;
use confman_sim::cluster::{Cluster, Process};
use confman_sim::invariants::Violation;
use confman_sim::model::{Freshness, NodeId, Read, Verdict};
use confman_sim::planted::{Mistake, plant};
use confman_sim::reader::read;
use confman_sim::run::play;
use confman_sim::runtime::{new_owner, sleep, spawn_for};
use confman_sim::writer::{Attempt, propose};
use openraft::raft::AppendEntriesRequest;

/// Longer than any lease and several elections.
const LONG: Duration = Duration::from_secs(15);

/// Who leads, and everybody else.
fn cast(cluster: &Cluster) -> (Process, [NodeId; 4]) {
    let leader = cluster
        .leader()
        .and_then(|id| cluster.process(id))
        .expect("somebody leads");
    let others: Vec<NodeId> = cluster.places().into_keys().filter(|id| *id != leader.id).collect();
    (leader, others.try_into().expect("there are five"))
}

/// Only members of one group see each other.
fn separate(cluster: &Cluster, groups: &[&[NodeId]]) {
    let everybody: BTreeSet<NodeId> = cluster.places().into_keys().collect();
    cluster.with_links(|links| {
        for from in &everybody {
            for to in &everybody {
                if !groups.iter().any(|group| group.contains(from) && group.contains(to)) {
                    links.cut(*from, *to);
                }
            }
        }
    });
}

/// Has `member` write something that changes nothing; true if it says that it is written.
async fn writes(cluster: &Cluster, member: &Process) -> bool {
    verdict(cluster, member).await.is_some()
}

/// The verdict on such a write; none without an answer.
async fn verdict(cluster: &Cluster, member: &Process) -> Option<Verdict> {
    let proposal = Proposal {
        proposed_at: Timestamp::default(),
        trace_id: None,
        idempotency: None,
        command: Command::CompareReplicas(CompareReplicas::default()),
    };
    match propose(cluster, member, proposal).await {
        Attempt::Answered(answer) => answer.verdict,
        Attempt::NotLeader | Attempt::Unknown => None,
    }
}

async fn reads(cluster: &Cluster, member: &Process) -> Option<Read> {
    let place = (
        NamespacePath::parse("/direct").expect("a path"),
        ConfigKey::parse("rate").expect("a key"),
    );
    read(cluster, member, &place, Freshness::Linearizable).await
}

#[test]
fn two_of_five_commit_nothing_and_the_others_go_on() {
    let (played, violated) = play(5, async |cluster: Cluster| {
        let (leader, [near, others @ ..]) = cast(&cluster);
        separate(&cluster, &[&[leader.id, near], &others]);
        let committed = leader.metrics().cluster_committed;
        let written = writes(&cluster, &leader).await;
        sleep(LONG).await;
        let is_committed = leader.metrics().cluster_committed != committed;
        let go_on = others.contains(&cluster.leader().unwrap_or_default());
        (written, is_committed, go_on)
    });
    assert_eq!((played, violated), (Some((false, false, true)), vec![]));
}

#[test]
fn a_connected_majority_elects_a_leader_though_one_of_it_still_hears_the_old_one() {
    let (played, violated) = play(5, async |cluster: Cluster| {
        let (old, [bridge, one, other, lost]) = cast(&cluster);
        separate(&cluster, &[&[old.id, bridge], &[bridge, one, other], &[lost]]);
        sleep(LONG).await;
        let leader = cluster.leader().unwrap_or_default();
        [bridge, one, other].contains(&leader)
    });
    assert_eq!((played, violated), (Some(true), vec![]));
}

#[test]
fn a_leader_that_is_cut_off_answers_nobody_and_follows_when_it_is_back() {
    let (played, violated) = play(5, async |cluster: Cluster| {
        let (old, others) = cast(&cluster);
        separate(&cluster, &[&[old.id], &others]);
        sleep(LONG).await;
        let answers = writes(&cluster, &old).await || reads(&cluster, &old).await.is_some();
        cluster.with_links(|links| *links = Links::default());
        sleep(LONG).await;
        (answers, old.metrics().state.is_leader())
    });
    assert_eq!((played, violated), (Some((false, false)), vec![]));
}

#[test]
fn writes_go_on_though_who_was_offered_the_leadership_never_takes_it_and_reads_never_stop() {
    let (played, violated) = play(5, async |cluster: Cluster| {
        let (leader, [successor, ..]) = cast(&cluster);
        cluster.set_paused(successor, true);
        let offered = leader.raft.trigger().transfer_leader(successor).await.is_ok();
        let (read_by, reader) = (cluster.clone(), leader.clone());
        drop(spawn_for(new_owner(), async move {
            loop {
                let _ = reads(&read_by, &reader).await;
                sleep(Duration::from_millis(20)).await;
            }
        }));
        sleep(LONG).await;
        let mut is_accepted = true;
        for member in cluster.processes().iter().filter(|member| member.id != successor) {
            is_accepted &= verdict(&cluster, member).await.is_some_and(|verdict| verdict.is_ok());
        }
        (offered, is_accepted)
    });
    assert_eq!((played, violated), (Some((true, true)), vec![]));
}

#[test]
fn a_snapshot_that_ends_inside_the_log_does_not_hold_back_the_entries_after_it() {
    let (applied_all, violated) = play(5, async |cluster: Cluster| {
        let (leader, [behind, a, b, c]) = cast(&cluster);
        let behind = cluster.process(behind).expect("it runs");
        sleep(Duration::from_secs(1)).await;
        separate(&cluster, &[&[leader.id, a, b, c]]);
        let prev_log_id = behind.metrics().last_applied;
        assert!(writes(&cluster, &leader).await);
        leader.raft.trigger().snapshot().await.expect("it runs");
        sleep(Duration::from_millis(500)).await;
        let snapshot = leader.raft.get_snapshot().await.expect("it runs").expect("a snapshot");
        assert!(writes(&cluster, &leader).await);

        // The follower has both entries, and the leader does not know it.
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
            && install(&behind.raft, vote, snapshot).await.is_ok()
            && append(last, Vec::new(), last).await;
        sleep(Duration::from_millis(500)).await;
        runs && behind.metrics().last_applied == last
    });
    assert_eq!((applied_all, violated), (Some(true), vec![]));
}

/// A deposed leader truncates a long uncommitted tail, applies fewer new entries than that, and restarts.
pub(crate) fn restart_after_truncation() -> (Option<bool>, Vec<Violation>) {
    play(5, async |cluster: Cluster| {
        let (old, others) = cast(&cluster);
        separate(&cluster, &[&[old.id], &others]);
        for _ in 0..60 {
            let (cluster, old) = (cluster.clone(), old.clone());
            drop(spawn_for(old.owner, async move { writes(&cluster, &old).await }));
        }
        sleep(LONG).await;
        cluster.with_links(|links| *links = Links::default());
        sleep(LONG).await;
        for _ in 0..40 {
            writes(&cluster, &old).await;
        }
        sleep(Duration::from_secs(1)).await;
        cluster.crash(old.id);
        let address = cluster.places()[&old.id].clone();
        cluster.start(&address).await
    })
}

#[test]
fn a_deposed_leader_restarts_only_if_its_truncation_was_durable() {
    assert_eq!(restart_after_truncation(), (Some(true), vec![]));
    plant(Some(Mistake::TruncationNotKept));
    let (started, violated) = restart_after_truncation();
    plant(None);
    assert_eq!(started, Some(false));
    assert!(
        violated.iter().any(|found| found.invariant == "members-run"),
        "{violated:?}"
    );
}
