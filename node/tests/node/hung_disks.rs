//! Disks that take nothing for a long time: who works goes on, and clients are sent there.

use std::process::Command;
use std::time::{Duration, Instant};

use confman_api::cluster::TransferBody;
use futures::future::join_all;

use crate::catch_up::try_write;
use crate::cluster::{Cluster, Settings};
use crate::http::Answer;
use crate::metrics::metric;
use crate::pressure::assert_sent_away;
use crate::process::Process;
use crate::wait::eventually;
use crate::workflow::read_value;

/// Holds back every sync of a node while it lives: strace, attached to the node.
struct HungDisk(Process);

impl HungDisk {
    async fn of(cluster: &mut Cluster, node: u8) -> Self {
        let mut command = Command::new("strace");
        command.args(["-f", "-e", "trace=fsync,fdatasync"]);
        command.args(["-e", "inject=fsync,fdatasync:delay_enter=600000000"]);
        command.args(["-p", &cluster.process(node).child().id().to_string()]);
        let log = cluster.path(&format!("strace-{node}"));
        let tracer = Process::start(command, &log);
        eventually("the tracer is attached", async || {
            let log = std::fs::read_to_string(&log).unwrap_or_default();
            log.contains("attached").then_some(()).ok_or(log)
        })
        .await;
        Self(tracer)
    }

    async fn goes_on(mut self) {
        self.0.stop("-INT").await;
    }
}

/// Writes `key`; the answer, and how long it took.
async fn put(cluster: &Cluster, node: u8, key: &str, value: &str) -> (Answer, Duration) {
    let began = Instant::now();
    let answer = try_write(cluster, node, key, value).await;
    (answer, began.elapsed())
}

async fn wait_written(cluster: &Cluster, node: u8, key: &str, value: &str) {
    let path = format!("/config/apps/{key}");
    cluster.api(node).put_text(&path, value).until(200, "").await;
}

/// Waits until clients are sent to the other nodes because of the disk of this one.
async fn wait_left_out(cluster: &Cluster, node: u8) {
    let readiness = cluster.health(node, "/ready");
    readiness.until(503, "the disk of this node is stalled").await;
    for other in (0..3).filter(|other| *other != node) {
        cluster.wait_ready(other).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_disk_hangs_sends_writes_away_and_then_lets_another_node_lead() {
    let mut cluster = crate::catch_up::cluster(Settings::nodes(3)).await;
    let leader = cluster.leader().await;
    let disk = HungDisk::of(&mut cluster, leader).await;
    // The others commit what the leader only keeps in memory.
    let large = "v".repeat(1 << 20);
    let (refused, took) = eventually("a write is refused", async || {
        let answers = join_all((0..8).map(|_| put(&cluster, leader, "large", &large))).await;
        let refused = answers.into_iter().find(|(answer, _)| answer.status != 200);
        let queued = metric(&cluster, leader, "confman_log_queued_bytes").await;
        refused.ok_or(queued)
    })
    .await;
    assert_sent_away(&refused, took);
    assert_eq!(
        read_value(&cluster, leader, "colour", "stale").await,
        None,
        "reads go on"
    );
    // What the others are asked to write goes to the leader, so another one leads now.
    let other = (leader + 1) % 3;
    wait_written(&cluster, other, "colour", "blue").await;
    // The old one cannot even save that it leads no more.
    wait_left_out(&cluster, leader).await;
    let path = "/config/apps/colour?consistency=linearizable";
    let read = cluster.api(leader).get(path).await;
    assert_eq!(read.status, 503, "it does not know of the last write: {}", read.text);

    disk.goes_on().await;
    wait_written(&cluster, leader, "colour", "green").await;
    cluster.wait_ready(leader).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_whose_disk_hangs_is_left_out_though_it_misses_the_change_of_the_leader() {
    let mut cluster = crate::catch_up::cluster(Settings::nodes(3)).await;
    let leader = cluster.leader().await;
    let (next, hung) = ((leader + 1) % 3, (leader + 2) % 3);
    let disk = HungDisk::of(&mut cluster, hung).await;
    let next_id = cluster.status(next).await.expect("the status is served").node_id;
    let transfer = TransferBody { to: Some(next_id) };
    let led = cluster.courier(leader).transfer_leader(&transfer).await;
    led.expect("it is handed over");
    wait_written(&cluster, next, "colour", "blue").await;
    wait_left_out(&cluster, hung).await;

    disk.goes_on().await;
    cluster.wait_ready(hung).await;
    wait_written(&cluster, hung, "colour", "green").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reads_go_on_when_every_disk_hangs() {
    let mut cluster = crate::catch_up::cluster(Settings::nodes(3)).await;
    let leader = cluster.leader().await;
    wait_written(&cluster, leader, "colour", "blue").await;
    let mut disks = Vec::new();
    for node in 0..3 {
        disks.push(HungDisk::of(&mut cluster, node).await);
    }
    // It waits for longer than a disk may take.
    let (unknown, _) = put(&cluster, leader, "colour", "green").await;
    unknown.assert_status(504);
    let mut ready = 0;
    for node in 0..3 {
        ready += usize::from(cluster.health(node, "/ready").await.status == 200);
    }
    // One may lack what the others had written when their disks hung.
    assert!(ready >= 2, "only {ready} nodes are ready");
    for node in 0..3 {
        let read = read_value(&cluster, node, "colour", "stale").await;
        assert!(read.is_some(), "node {node} reads");
    }
    for disk in disks {
        disk.goes_on().await;
    }
    wait_written(&cluster, leader, "colour", "green").await;
}
