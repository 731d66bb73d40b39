//! Tests that a lagging node catches up from the log, or from a snapshot if the log has been purged. Also provides
//! helpers for direct writes.

use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use confman_core::access::Role;
use confman_launcher::wait::{ensure, eventually};
use serde_json::json;

use crate::approval::workflow::APPS;
use crate::harness::cluster::{Cluster, NODE_BINARY, Settings};
use crate::harness::http::{HttpRequest, HttpResponse};
use crate::observability::metrics::{metric, wait_metric};

fn write_request(cluster: &Cluster, index: u8, key: &str, text: &str) -> HttpRequest {
    cluster.api(index).put_text(&format!("/config/apps/{key}"), text)
}

/// Writes `key` in `/apps` directly, without a retry or a check of the response.
pub(crate) async fn try_write(cluster: &Cluster, index: u8, key: &str, text: &str) -> HttpResponse {
    write_request(cluster, index, key, text).once().await
}

/// Writes `key` in `/apps` directly and returns the log index of the write.
pub(crate) async fn write(cluster: &Cluster, index: u8, key: &str, text: &str) -> u64 {
    let written = write_request(cluster, index, key, text).await;
    written.assert_status(200);
    written.index()
}

/// Starts a cluster in which the reader key may write directly to `/apps`.
pub(crate) async fn cluster(settings: Settings) -> Cluster {
    let cluster = Cluster::running(settings.direct_writes()).await;
    cluster.declare(APPS, "/apps", &[(Role::Publisher, "key:reader")]).await;
    cluster
}

#[tokio::test(flavor = "multi_thread")]
async fn lagging_node_catches_up_from_log() {
    let mut cluster = cluster(Settings::nodes(3)).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    cluster.kill(follower);
    let mut last = 0;
    for number in 0..100 {
        last = write(&cluster, leader, &format!("key-{number}"), "x").await;
    }
    cluster.start_node(follower);
    cluster.wait_applied(follower, last).await;
    let snapshot = metric(&cluster, follower, "confman_raft_snapshot_index").await;
    assert_eq!(snapshot, Ok(0), "no snapshot was needed");
}

#[tokio::test(flavor = "multi_thread")]
async fn lagging_node_installs_snapshot_when_log_is_purged() {
    let mut cluster = cluster(Settings::nodes(3).early_snapshots()).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    cluster.kill(follower);
    let missed = write(&cluster, leader, "marker", "begin").await;
    let value = "v".repeat(4000);
    let mut last = 0;
    let mut number = 0;
    eventually("the log is purged behind what the follower has", async || {
        number += 1;
        last = write(&cluster, leader, &format!("key-{number}"), &value).await;
        let purged = metric(&cluster, leader, "confman_raft_purged_index").await?;
        ensure(purged > missed, format!("purged up to {purged}, missed is {missed}"))
    })
    .await;
    cluster.start_node(follower);
    cluster.wait_applied(follower, last).await;
    let snapshot = metric(&cluster, follower, "confman_raft_snapshot_index").await;
    let snapshot = snapshot.expect("the metric exists");
    assert!(snapshot > missed, "it came by snapshot: {snapshot}");

    for key in ["marker", "key-1", &format!("key-{number}")] {
        let path = format!("/config/apps/{key}");
        let read = async |node| cluster.api(node).get(&path).await.text;
        assert_eq!(read(leader).await, read(follower).await, "{key} is the same on both");
    }
    // The installed snapshot survives a restart, and replication continues from it.
    cluster.kill(follower);
    let last = write(&cluster, leader, "after", "x").await;
    cluster.start_node(follower);
    cluster.wait_applied(follower, last).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn write_on_follower_sees_preceding_write_on_leader() {
    let cluster = Cluster::running(Settings::nodes(3).direct_writes()).await;
    cluster.declare(APPS, "/apps", &[(Role::Admin, "key:reader")]).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    for number in 0..5 {
        let body = json!({"path": format!("/apps/n{number}"), "settings": {"governance": {"inherit": true}}});
        cluster.api(leader).post("/namespaces", body).await.assert_status(201);
        let workflow = json!({"workflow": {"requireApproval": true, "minApprovers": 2}});
        let path = format!("/namespaces/apps/n{number}:workflow");
        cluster.api(follower).put(&path, workflow).await.assert_status(200);
    }
}

async fn wait_purged(cluster: &Cluster, node: u8, index: u64) {
    wait_metric(cluster, node, "confman_raft_purged_index", |purged| purged > index).await;
}

/// Corrupts one byte of each snapshot in a data directory, leaving the live state intact.
fn corrupt_snapshots(dir: &Path) {
    for snapshot in fs::read_dir(dir.join("snapshots")).expect("there are snapshots") {
        let path = snapshot.expect("it can be listed").path().join("files/CURRENT");
        let file = fs::File::options().write(true).open(path).expect("it exists");
        file.write_all_at(b"?", 0).expect("it can be written");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_with_corrupt_snapshot_transfers_leadership() {
    let mut cluster = cluster(Settings::nodes(3).early_snapshots()).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    cluster.kill(follower);
    let missed = write(&cluster, leader, "marker", "begin").await;
    for number in 0..10 {
        write(&cluster, leader, &format!("key-{number}"), "x").await;
    }
    // Only this write triggers a snapshot, so no later one replaces the corrupted snapshot.
    let last = write(&cluster, leader, "large", &"v".repeat(70_000)).await;
    wait_purged(&cluster, leader, missed).await;
    corrupt_snapshots(&cluster.data_dir(leader));
    cluster.start_node(follower);
    cluster.wait_applied(follower, last).await;
    assert_ne!(cluster.leader().await, leader);
    assert!(cluster.log(leader).contains("CURRENT is damaged"));
}

#[tokio::test(flavor = "multi_thread")]
async fn oversized_log_is_purged_after_restart() {
    let mut cluster = cluster(Settings::nodes(1)).await;
    let first = write(&cluster, 0, "marker", "begin").await;
    write(&cluster, 0, "large", &"v".repeat(900_000)).await;
    // An entry's commit is persisted only with the next entry.
    write(&cluster, 0, "marker", "end").await;
    cluster.kill(0);
    cluster.set_binary_and_env(Path::new(NODE_BINARY), "CONFMAN_SNAPSHOT_LOG_BYTES", "65536");
    cluster.start_node(0);
    wait_purged(&cluster, 0, first).await;
}
