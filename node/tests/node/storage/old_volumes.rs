//! Tests volumes restored from an old copy. Such a volume is consistent but has forgotten entries that its node
//! acknowledged, so only the other members can detect it.

use confman_launcher::wait::eventually;
use serde_json::json;

use crate::harness::cluster::{Cluster, Settings};
use crate::replication::membership::{post, put};
use crate::replication::status::{start_admin_cluster, start_with_compare_interval};

/// Copies the volume of `node`, then replicates more writes to it. Returns the log index of the last write.
async fn copy_volume_then_write(cluster: &mut Cluster, node: u8) -> u64 {
    assert_eq!(put(cluster, node, "before").await.status, 200);
    cluster.kill(node);
    cluster.copy_volume(node, &cluster.path("copy"));
    cluster.start_ready(node).await;
    let mut index = 0;
    // Write several entries, since the others may not learn that the node had the last one.
    for key in ["after", "one", "more", "entry"] {
        let written = put(cluster, node, key).await;
        index = written.index();
        cluster.wait_applied(node, index).await;
    }
    index
}

fn start_with_copy(cluster: &mut Cluster, node: u8) {
    let volume = cluster.data_dir(node);
    std::fs::remove_dir_all(&volume).expect("the folder was there");
    std::fs::rename(cluster.path("copy"), &volume).expect("the copy takes its place");
    cluster.start_node(node);
}

async fn assert_old_volume_rejected(cluster: &mut Cluster, node: u8) {
    let status = cluster.process(node).wait_exit().await;
    assert!(!status.success());
    let log = cluster.log(node);
    assert!(log.contains("the volume was restored from an old copy"), "{log}");
}

/// Waits until every node has applied a consistency check after `index`, then kills them all.
async fn compare_and_kill_all(cluster: &mut Cluster, index: u64) {
    cluster.wait_all_applied(index + 2).await;
    (0..3).for_each(|node| cluster.kill(node));
}

fn remaining_node(one: u8, other: u8) -> u8 {
    (0..3).find(|node| ![one, other].contains(node)).expect("a third node")
}

#[tokio::test(flavor = "multi_thread")]
async fn old_volume_copy_is_rejected() {
    let mut cluster = start_admin_cluster(Settings::nodes(3).direct_writes()).await;
    let node = cluster.follower().await;
    copy_volume_then_write(&mut cluster, node).await;
    cluster.kill(node);
    start_with_copy(&mut cluster, node);
    assert_old_volume_rejected(&mut cluster, node).await;

    cluster.lose_volume(node);
    cluster.start_ready(node).await;
    assert_eq!(put(&cluster, node, "new").await.status, 200, "it is a new member");
}

#[tokio::test(flavor = "multi_thread")]
async fn old_volume_is_rejected_by_new_leader() {
    let mut cluster = start_admin_cluster(Settings::nodes(3).direct_writes()).await;
    let (leader, node) = (cluster.leader().await, cluster.follower().await);
    copy_volume_then_write(&mut cluster, node).await;
    cluster.kill(node);
    let transferred = post(&cluster, leader, "/admin/transfer-leader", &json!({})).await;
    transferred.assert_status(200);
    start_with_copy(&mut cluster, node);
    assert_old_volume_rejected(&mut cluster, node).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn old_volume_is_rejected_without_leader() {
    let mut cluster = start_with_compare_interval("1").await;
    let (leader, node) = (cluster.leader().await, cluster.follower().await);
    let index = copy_volume_then_write(&mut cluster, node).await;
    let third = remaining_node(leader, node);
    // Wait for a consistency check and its confirmation, which record each member's progress.
    cluster.wait_applied(third, index + 2).await;
    cluster.kill(leader);
    cluster.kill(node);
    start_with_copy(&mut cluster, node);
    assert_old_volume_rejected(&mut cluster, node).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn old_volume_is_rejected_when_started_first() {
    let mut cluster = start_with_compare_interval("1").await;
    let node = cluster.follower().await;
    let index = copy_volume_then_write(&mut cluster, node).await;
    compare_and_kill_all(&mut cluster, index).await;
    start_with_copy(&mut cluster, node);
    eventually("it answers", async || cluster.health(node, "").send().await).await;
    for other in (0..3).filter(|other| *other != node) {
        cluster.start_node(other);
    }
    assert_old_volume_rejected(&mut cluster, node).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn old_volume_cannot_vote_while_peers_are_down() {
    let mut cluster = start_with_compare_interval("1").await;
    let (leader, node) = (cluster.leader().await, cluster.follower().await);
    let index = copy_volume_then_write(&mut cluster, node).await;
    compare_and_kill_all(&mut cluster, index).await;
    // An empty node at a member's address cannot confirm that a volume is current.
    std::fs::remove_dir_all(cluster.data_dir(leader)).expect("the folder was there");
    cluster.start_node(leader);
    start_with_copy(&mut cluster, node);
    cluster.wait_logged(node, "may not vote yet").await;
    let third = remaining_node(leader, node);
    cluster.start_node(third);
    assert_old_volume_rejected(&mut cluster, node).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restarted_member_may_vote_once_peer_returns() {
    let mut cluster = start_admin_cluster(Settings::nodes(3).fast_elections().direct_writes()).await;
    for every in 0..3 {
        cluster.kill(every);
    }
    cluster.start_node(0);
    cluster.wait_logged(0, "may not vote yet").await;
    // Nodes 0 and 1 form a quorum only if node 0 votes.
    cluster.start_node(1);
    cluster.wait_ready(0).await;
    assert_eq!(put(&cluster, 0, "key").await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn old_volume_of_former_leader_is_rejected() {
    let mut cluster = start_with_compare_interval("1").await;
    let node = cluster.follower().await;
    copy_volume_then_write(&mut cluster, node).await;
    let id = cluster.status(node).await.expect("it answers").node_id;
    let transferred = post(&cluster, node, "/admin/transfer-leader", &json!({"to": id})).await;
    transferred.assert_status(200);
    let written = put(&cluster, node, "as-leader").await;
    compare_and_kill_all(&mut cluster, written.index()).await;
    cluster.start_node((node + 1) % 3);
    start_with_copy(&mut cluster, node);
    assert_old_volume_rejected(&mut cluster, node).await;
}
