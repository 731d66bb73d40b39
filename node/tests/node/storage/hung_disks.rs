//! Tests stalled disks: the healthy nodes keep working, and the stalled node reports itself unready.

use std::process::Command;

use confman_api::cluster::{MembershipBody, TransferBody};
use confman_launcher::processes::Process;
use confman_launcher::wait::eventually;
use futures::future::join_all;

use crate::api::pressure::assert_overloaded;
use crate::approval::workflow::read_value;
use crate::harness::cluster::{Cluster, Settings};
use crate::observability::metrics::metric;
use crate::replication::catch_up::try_write;

/// Blocks every `fsync` of a node until dropped, by attaching `strace` with delay injection.
struct HungDisk(Process);

impl HungDisk {
    async fn attach(cluster: &mut Cluster, node: u8) -> Self {
        let mut command = Command::new("strace");
        command.args(["-f", "-e", "trace=fsync,fdatasync"]);
        command.args(["-e", "inject=fsync,fdatasync:delay_enter=600000000"]);
        command.args(["-p", &cluster.process(node).id().to_string()]);
        let log = cluster.path(&format!("strace-{node}"));
        let tracer = Process::spawn(command, &log);
        eventually("the tracer is attached", async || {
            let log = std::fs::read_to_string(&log).unwrap_or_default();
            log.contains("attached").then_some(()).ok_or(log)
        })
        .await;
        Self(tracer)
    }

    async fn release(mut self) {
        self.0.stop("INT").await;
    }
}

async fn wait_written(cluster: &Cluster, node: u8, key: &str, value: &str) {
    let path = format!("/config/apps/{key}");
    cluster.api(node).put_text(&path, value).retry_until(200, "").await;
}

/// Waits until `node` is unready because of its disk and the other nodes are ready.
async fn wait_unready(cluster: &Cluster, node: u8) {
    let readiness = cluster.health(node, "/ready");
    readiness.retry_until(503, "the disk of this node is stalled").await;
    for other in (0..3).filter(|other| *other != node) {
        cluster.wait_ready(other).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_with_hung_disk_sheds_writes_and_is_replaced() {
    let mut cluster = crate::replication::catch_up::cluster(Settings::nodes(3).fast_elections()).await;
    let leader = cluster.leader().await;
    let disk = HungDisk::attach(&mut cluster, leader).await;
    // The followers commit entries that the leader has only queued in memory.
    let large = "v".repeat(1 << 20);
    let rejected = eventually("a write is refused", async || {
        let responses = join_all((0..8).map(|_| try_write(&cluster, leader, "large", &large))).await;
        let rejected = responses.into_iter().find(|response| response.status != 200);
        let queued = metric(&cluster, leader, "confman_log_queued_bytes").await;
        rejected.ok_or(queued)
    })
    .await;
    assert_overloaded(&rejected);
    let stale = read_value(&cluster, leader, "colour", "stale").await;
    assert_eq!(stale, None, "reads go on");
    // Followers forward writes to the leader, so a successful write implies a new leader.
    let other = (leader + 1) % 3;
    wait_written(&cluster, other, "colour", "blue").await;
    // The old leader cannot even persist that it has stepped down.
    wait_unready(&cluster, leader).await;
    let path = "/config/apps/colour?consistency=linearizable";
    let read = cluster.api(leader).get(path).once().await;
    assert_eq!(read.status, 503, "it does not know of the last write: {}", read.text);

    disk.release().await;
    wait_written(&cluster, leader, "colour", "green").await;
    cluster.wait_ready(leader).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn follower_with_hung_disk_is_unready_despite_leader_change() {
    let mut cluster = crate::replication::catch_up::cluster(Settings::nodes(3).fast_elections()).await;
    let leader = cluster.leader().await;
    let (next, hung) = ((leader + 1) % 3, (leader + 2) % 3);
    let disk = HungDisk::attach(&mut cluster, hung).await;
    let next_id = cluster.status(next).await.expect("the status is served").node_id;
    let transfer = TransferBody { to: Some(next_id) };
    let transferred = cluster.operator_client(leader).transfer_leader(&transfer).await;
    transferred.expect("it is handed over");
    wait_written(&cluster, next, "colour", "blue").await;
    wait_unready(&cluster, hung).await;

    disk.release().await;
    cluster.wait_ready(hung).await;
    wait_written(&cluster, hung, "colour", "green").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn follower_with_hung_disk_counts_neither_for_a_new_quorum_nor_as_successor() {
    let mut cluster = crate::replication::catch_up::cluster(Settings::nodes(3).fast_elections()).await;
    let leader = cluster.leader().await;
    let (healthy, hung) = ((leader + 1) % 3, (leader + 2) % 3);
    let healthy_id = cluster.status(healthy).await.expect("the status is served").node_id;
    let hung_id = cluster.status(hung).await.expect("the status is served").node_id;
    let disk = HungDisk::attach(&mut cluster, hung).await;
    wait_written(&cluster, leader, "colour", "blue").await;

    // The node still responds to heartbeats.
    let client = cluster.operator_client(leader);
    let removal = MembershipBody {
        add: None,
        remove: Some(healthy_id),
    };
    let refused = client.change_membership(&removal).await.expect_err("a refusal");
    assert!(refused.to_string().contains("would lose quorum"), "{refused}");
    let refused = client.transfer_leader(&TransferBody { to: Some(hung_id) }).await;
    let refused = refused.expect_err("a refusal");
    assert!(refused.to_string().contains("the leadership stays"), "{refused}");
    wait_written(&cluster, leader, "colour", "green").await;

    disk.release().await;
    cluster.wait_ready(hung).await;
    let removed = client.change_membership(&removal).await;
    removed.expect("the same change has a quorum now");
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_continue_when_every_disk_hangs() {
    let mut cluster = crate::replication::catch_up::cluster(Settings::nodes(3).fast_elections()).await;
    let leader = cluster.leader().await;
    wait_written(&cluster, leader, "colour", "blue").await;
    let mut disks = Vec::new();
    for node in 0..3 {
        disks.push(HungDisk::attach(&mut cluster, node).await);
    }
    // This write waits longer than the disk stall threshold.
    let unknown = try_write(&cluster, leader, "colour", "green").await;
    unknown.assert_status(504);
    let mut ready = 0;
    for node in 0..3 {
        ready += usize::from(cluster.health(node, "/ready").await.status == 200);
    }
    // One node may lack entries that the others wrote before their disks hung.
    assert!(ready >= 2, "only {ready} nodes are ready");
    for node in 0..3 {
        let read = read_value(&cluster, node, "colour", "stale").await;
        assert!(read.is_some(), "node {node} reads");
    }
    for disk in disks {
        disk.release().await;
    }
    wait_written(&cluster, leader, "colour", "green").await;
}
