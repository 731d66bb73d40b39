//! Tests divergence detection: a replica whose state differs from the majority's logs the reason and exits.

use std::path::Path;

use confman_core::proposal::Command;
use confman_core::value::ConfigValue;
use confman_launcher::wait::eventually;
use confman_store::EncodedProposal;
use confman_store::types::Entry;
use futures::stream;
use openraft::EntryPayload;
use openraft::storage::{RaftLogReader as _, RaftStateMachine as _};

use crate::harness::cluster::Cluster;
use crate::harness::http::HttpResponse;
use crate::replication::status::start_with_compare_interval;

/// Exit code of a node that stops because its state cannot be trusted.
const FAULT_EXIT_CODE: i32 = 70;

async fn put(cluster: &Cluster, node: u8) -> HttpResponse {
    cluster.api(node).put("/config/victim", "sound").await
}

/// Replays the log of the stopped replica in `dir`, altering the value of the last write. Returns `false` if the last
/// command is not that write, e.g. a consistency check, which would expose the change immediately.
async fn corrupt_state(dir: &Path) -> bool {
    let store = confman_store::open(dir, &confman_store::Options::default());
    let mut store = store.expect("the folder of a stopped node opens");
    let state = store.state_machine.applied_state().await;
    let (applied, _) = state.expect("the state is readable");
    let first = applied.map_or(0, |applied| applied.index + 1);
    let entries = store.log.try_get_log_entries(first..).await;
    let mut entries = entries.expect("the log is readable");
    let command = |entry: &Entry| match &entry.payload {
        EntryPayload::Normal(encoded) => Some(encoded.decode().expect("a sound proposal")),
        EntryPayload::Blank | EntryPayload::Membership(_) => None,
    };
    let last = entries
        .iter()
        .rev()
        .find_map(|entry| Some((entry.log_id, command(entry)?)));
    let Some((log_id, mut proposal)) = last else {
        return false;
    };
    let Command::PutEntry(put) = &mut proposal.command else {
        return false;
    };
    put.value = ConfigValue::from_text("damaged").expect("a value");
    for entry in entries.iter_mut().filter(|entry| entry.log_id == log_id) {
        entry.payload = EntryPayload::Normal(EncodedProposal::encode(&proposal));
    }
    let replayed = entries.into_iter().map(|entry: Entry| Ok((entry, None)));
    let replayed = store.state_machine.apply(stream::iter(replayed)).await;
    replayed.expect("the damage is not noticed yet");
    true
}

/// Stops a follower, makes its state diverge and returns its index.
async fn corrupt_follower(cluster: &mut Cluster) -> u8 {
    let victim = cluster.follower().await;
    loop {
        assert_eq!(put(cluster, victim).await.status, 200);
        cluster.kill(victim);
        if corrupt_state(&cluster.data_dir(victim)).await {
            return victim;
        }
        cluster.start_ready(victim).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn diverged_replica_exits_and_others_continue() {
    let mut cluster = start_with_compare_interval("2").await;
    let victim = corrupt_follower(&mut cluster).await;
    cluster.start_node(victim);
    assert_eq!(cluster.process(victim).wait_exit().await.code(), Some(FAULT_EXIT_CODE));
    let log = cluster.log(victim);
    assert!(log.contains("has diverged from the majority"), "{log}");
    assert!(log.contains("joins as a new member"), "it says what to do: {log}");

    // Restarting with the same volume also fails.
    cluster.start_node(victim);
    assert!(!cluster.process(victim).wait_exit().await.success());
    let leader = (0..3).find(|node| *node != victim).expect("two nodes are left");
    assert_eq!(put(&cluster, leader).await.status, 200, "the others go on");

    cluster.lose_volume(victim);
    cluster.start_ready(victim).await;
    assert_eq!(put(&cluster, victim).await.status, 200, "it is a new member");
}

#[tokio::test(flavor = "multi_thread")]
async fn divergence_without_majority_waits_for_third_replica() {
    let mut cluster = start_with_compare_interval("2").await;
    let offline = cluster.follower().await;
    cluster.kill(offline);
    let victim = corrupt_follower(&mut cluster).await;
    cluster.start_node(victim);
    eventually("the leader says that replicas differ", async || {
        let has_logged = |node| cluster.log(node).contains("no quorum agrees on a state");
        (0..3).any(has_logged).then_some(()).ok_or("nobody does")
    })
    .await;
    cluster.start_node(offline);
    assert_eq!(cluster.process(victim).wait_exit().await.code(), Some(FAULT_EXIT_CODE));
}
