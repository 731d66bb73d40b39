//! A volume from an old copy is whole, and has forgotten what its node acknowledged since: the others must tell.

use std::process::Command;

use serde_json::json;

use crate::cluster::{Cluster, Settings};
use crate::membership::{post, put};
use crate::status::{start_admin_cluster, start_with_compare_interval};
use crate::wait::eventually;

/// Writes one value, copies the volume of `node`, and writes others, which `node` has too; log index of the last.
async fn copy_volume_then_write(cluster: &mut Cluster, node: u8) -> u64 {
    assert_eq!(put(cluster, node, "before").await.status, 200);
    cluster.kill(node);
    let copied = Command::new("cp")
        .arg("-a")
        .arg(cluster.data_dir(node))
        .arg(cluster.path("copy"))
        .status();
    assert!(copied.expect("cp runs").success());
    cluster.start_ready(node).await;
    let mut index = 0;
    // Of the last entry before a member stops the others may not know that it had it.
    for key in ["after", "one", "more", "entry"] {
        let written = put(cluster, node, key).await;
        index = written.index();
        cluster.wait_applied(node, index).await;
    }
    index
}

/// Starts `node`, which was killed, with the copy instead of its volume.
fn start_with_copy(cluster: &mut Cluster, node: u8) {
    let volume = cluster.data_dir(node);
    std::fs::remove_dir_all(&volume).expect("the folder was there");
    std::fs::rename(cluster.path("copy"), &volume).expect("the copy takes its place");
    cluster.start_node(node);
}

/// `node`, which was started with an old copy, must not run.
async fn assert_old_volume_rejected(cluster: &mut Cluster, node: u8) {
    let status = cluster.process(node).wait_exit().await;
    assert!(!status.success());
    let log = cluster.log(node);
    assert!(log.contains("the volume was restored from an old copy"), "{log}");
}

/// Waits until the replicas were compared after `index` and all know it, and kills them.
async fn compare_and_kill_all(cluster: &mut Cluster, index: u64) {
    cluster.wait_all_applied(index + 2).await;
    (0..3).for_each(|node| cluster.kill(node));
}

fn remaining_node(one: u8, other: u8) -> u8 {
    (0..3)
        .find(|node| ![one, other].contains(node))
        .expect("there are three")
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
    // The replicas are compared, and once more to confirm it; that says how far everybody was.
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
    // The word of an empty node in a member's place counts nothing.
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
    let mut cluster = start_admin_cluster(Settings::nodes(3).direct_writes()).await;
    for every in 0..3 {
        cluster.kill(every);
    }
    cluster.start_node(0);
    cluster.wait_logged(0, "may not vote yet").await;
    // Without its vote there is no majority.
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
