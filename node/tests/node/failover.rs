//! Nodes die, stop and come back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Instant;

use confman_node::raft::wire::Frame;
use confman_store::codec::wire;
use confman_store::types::{SnapshotMeta, StoredMembership, Vote};
use confman_store::{SnapshotFile, SnapshotManifest};
use futures::StreamExt as _;

use crate::catch_up;
use crate::cluster::{Cluster, Settings};
use crate::http::Api;
use crate::renewal::{connections, id};
use crate::wait::{DEADLINE, eventually};
use crate::workflow::{declare_apps, publish, read_value};

#[tokio::test(flavor = "multi_thread")]
async fn reads_and_writes_go_on_after_the_leader_was_killed() {
    let mut cluster = Cluster::running(Settings::nodes(3)).await;
    declare_apps(&cluster).await;
    let (_, index) = publish(&cluster, &cluster.courier_for_all(), "request-1", "colour", "\"blue\"").await;
    let leader = cluster.leader().await;
    cluster.wait_all_applied(index).await;
    cluster.kill(leader);

    // The survivors answer stale reads all the time, also while nobody leads.
    let survivors: Vec<u8> = cluster.running_nodes().collect();
    let deadline = Instant::now() + DEADLINE;
    loop {
        for node in &survivors {
            assert_colour(&cluster, *node, "stale", "blue").await;
        }
        let status = cluster.status(survivors[0]).await.expect("the status is served");
        let own = status
            .leader
            .filter(|id| status.members.iter().any(|member| member.node_id == *id));
        let old = status
            .members
            .iter()
            .find(|member| member.address == cluster.peer_address(leader));
        if own.is_some() && own != old.map(|member| member.node_id.clone()) {
            break;
        }
        assert!(Instant::now() < deadline, "no new leader");
    }
    let (_, index) = publish(&cluster, &cluster.courier_for_all(), "request-2", "colour", "\"green\"").await;
    for node in survivors {
        assert_colour(&cluster, node, "linearizable", "green").await;
    }

    cluster.start_node(leader);
    cluster.wait_applied(leader, index).await;
    assert_colour(&cluster, leader, "stale", "green").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_is_told_to_stop_hands_over_first() {
    let mut cluster = Cluster::running(Settings::nodes(3)).await;
    declare_apps(&cluster).await;
    let leader = cluster.leader().await;
    // The follower that forwards a write keeps its stream to the leader open.
    let follower = cluster.courier(cluster.follower().await);
    publish(&cluster, &follower, "request-0", "size", "\"large\"").await;
    assert_stops_at_once(&mut cluster, leader).await;
    let log = cluster.log(leader);
    assert!(log.contains("leadership was transferred"), "{log}");
    cluster.kill(leader);
    // A handover leaves no gap that a write could not wait out.
    let courier = cluster.courier(cluster.running_nodes().next().expect("two nodes run"));
    publish(&cluster, &courier, "request-1", "colour", "\"red\"").await;

    cluster.start_ready(leader).await;
    assert_colour(&cluster, leader, "linearizable", "red").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_is_told_to_stop_does_not_wait_for_the_next_append() {
    let mut cluster = Cluster::running(Settings::nodes(3)).await;
    declare_apps(&cluster).await;
    let (_, index) = publish(&cluster, &cluster.courier_for_all(), "request-1", "size", "\"large\"").await;
    // From now on the leader has nothing to say on the stream of appends, and keeps it open.
    let follower = cluster.follower().await;
    cluster.wait_applied(follower, index).await;
    assert_stops_at_once(&mut cluster, follower).await;
}

async fn assert_stops_at_once(cluster: &mut Cluster, node: u8) {
    let status = cluster.process(node).stop("-TERM").await;
    assert_eq!(status.code(), Some(0));
    let log = cluster.log(node);
    assert!(
        !log.contains("did not stop in time"),
        "everything stops when it is told to: {log}"
    );
}

/// Asserts that `node` answers a read of `colour` at this consistency with the text `colour`.
async fn assert_colour(cluster: &Cluster, node: u8, consistency: &str, colour: &str) {
    let read = read_value(cluster, node, "colour", consistency).await;
    assert_eq!(read, Some(format!("\"{colour}\"")), "node {node}, {consistency}");
}

/// Of a snapshot that is one file of `length` bytes.
fn manifest_of(length: u64) -> SnapshotManifest {
    SnapshotManifest {
        meta: SnapshotMeta {
            last_log_id: None,
            last_membership: StoredMembership::default(),
        },
        files: vec![SnapshotFile {
            name: "000001.sst".to_owned(),
            length,
            crc32c: 0,
        }],
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_that_does_not_fit_is_refused_before_it_fills_the_volume() {
    let cluster = Cluster::running(Settings::nodes(3)).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let mut client = connections(&cluster, id(&cluster, leader).await, leader, follower)
        .await
        .snapshot;
    let offer = |bytes| Frame::new(wire::encode_snapshot_manifest(&manifest_of(bytes)));
    client.offer_snapshot(offer(1 << 20)).await.expect("it fits");
    let refused = client.offer_snapshot(offer(1 << 60)).await.expect_err("it does not");
    assert!(refused.message().contains("give it a larger volume"), "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_is_told_to_stop_does_not_wait_for_the_rest_of_a_snapshot() {
    let mut cluster = Cluster::running(Settings::nodes(3)).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let (id, term) = (
        id(&cluster, leader).await,
        cluster.status(leader).await.expect("it answers").term,
    );
    let begin = [
        wire::encode_vote(&Vote::new_committed(term, id)),
        wire::encode_snapshot_manifest(&manifest_of(1 << 30)),
    ];
    let frames = futures::stream::iter(begin.map(Frame::new)).chain(futures::stream::pending());
    let mut connections = connections(&cluster, id, leader, follower).await;
    let sending = tokio::spawn(async move { connections.snapshot.snapshot(frames).await.map(drop) });
    cluster.wait_logged(follower, "receiving a snapshot").await;
    assert_stops_at_once(&mut cluster, follower).await;
    sending.await.expect("no panic").expect_err("it was not received");
}

#[tokio::test(flavor = "multi_thread")]
async fn everything_acknowledged_is_there_after_all_nodes_were_killed() {
    let mut cluster = Cluster::running(Settings::nodes(3)).await;
    declare_apps(&cluster).await;
    let courier = cluster.courier_for_all();
    for number in 0..10 {
        let id = format!("request-{number}");
        publish(&cluster, &courier, &id, &format!("key-{number}"), &number.to_string()).await;
    }
    for node in 0..3 {
        cluster.kill(node);
    }
    for node in 0..3 {
        cluster.start_node(node);
    }
    for node in 0..3 {
        cluster.wait_ready(node).await;
        for number in 0..10 {
            let value = read_value(&cluster, node, &format!("key-{number}"), "linearizable").await;
            assert_eq!(value, Some(number.to_string()), "node {node}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_quorum_writes_are_refused_and_stale_reads_served() {
    let mut cluster = Cluster::running(Settings::nodes(3)).await;
    declare_apps(&cluster).await;
    publish(&cluster, &cluster.courier_for_all(), "request-1", "colour", "\"blue\"").await;
    let survivor = cluster.follower().await;
    assert_colour(&cluster, survivor, "linearizable", "blue").await;
    for node in (0..3).filter(|node| *node != survivor) {
        cluster.kill(node);
    }
    let readiness = cluster.health(survivor, "/ready?level=linearizable");
    readiness.until(503, "").await;
    let path = "/config/apps/colour?consistency=linearizable";
    let problem = cluster.api(survivor).get(path).await.problem();
    assert_eq!(problem.status, 503, "{problem:?}");
    assert_colour(&cluster, survivor, "stale", "blue").await;
    let alive = cluster.health(survivor, "").await;
    assert_eq!(alive.status, 200, "liveness never depends on a quorum");
    let refused = cluster
        .courier(survivor)
        .submit(&cluster.stamper.submit("late", "ada", "apps", "colour", "1"))
        .await;
    let error = refused.expect_err("nothing can be committed");
    assert!(error.is_transient(), "{error}");
}

/// What the writers of a test share.
struct Load {
    /// Where each node takes writes.
    apis: Vec<Api>,
    acknowledged: AtomicUsize,
    stop: AtomicBool,
}

impl Load {
    fn on(cluster: &Cluster) -> Arc<Self> {
        Arc::new(Self {
            apis: cluster.running_nodes().map(|node| cluster.api(node)).collect(),
            acknowledged: AtomicUsize::new(0),
            stop: AtomicBool::new(false),
        })
    }

    async fn wait_for(&self, count: usize) {
        eventually("writes are acknowledged", async || {
            let acknowledged = self.acknowledged.load(Ordering::Relaxed);
            (acknowledged >= count).then_some(()).ok_or(acknowledged)
        })
        .await;
    }

    /// Writes numbers to keys of its own, to the next node when one does not answer, and keeps what came of each; none
    /// where nothing did.
    async fn write(self: Arc<Self>, writer: usize) -> BTreeMap<String, Option<u16>> {
        let mut answers = BTreeMap::new();
        let mut node = writer % self.apis.len();
        for number in 0.. {
            if self.stop.load(Ordering::Relaxed) {
                break;
            }
            let key = format!("w{writer}-{number}");
            let call = self.apis[node].put_text(&format!("/config/apps/{key}"), key.clone());
            let status = call.send().await.ok().map(|answer| answer.status);
            match status {
                Some(200) => {
                    self.acknowledged.fetch_add(1, Ordering::Relaxed);
                }
                Some(_) => {}
                None => node = (node + 1) % self.apis.len(),
            }
            answers.insert(key, status);
        }
        answers
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_acknowledged_write_is_lost_when_the_leader_dies_under_load() {
    let mut cluster = crate::catch_up::cluster(Settings::nodes(3)).await;
    let load = Load::on(&cluster);
    let writers: Vec<_> = (0..8).map(|writer| tokio::spawn(load.clone().write(writer))).collect();
    load.wait_for(100).await;
    // Who led before the load may not lead any more. The leader dies while writes are on their way to it.
    let leader = cluster.leader().await;
    let term = cluster.status(leader).await.expect("the status is served").term;
    cluster.kill(leader);
    // More than the answers that were on their way when it died: the others go on.
    let acknowledged = load.acknowledged.load(Ordering::Relaxed);
    load.wait_for(acknowledged + 100).await;
    load.stop.store(true, Ordering::Relaxed);
    let survivor = cluster.leader().await;
    let status = cluster.status(survivor).await.expect("the status is served");
    assert!(status.term > term, "it was the leader that died");

    for writer in writers {
        for (key, status) in writer.await.expect("the writer ends") {
            let value = read_value(&cluster, survivor, &key, "linearizable").await;
            let written = Some(format!("\"{key}\""));
            match status {
                Some(200) => assert_eq!(value, written, "{key} was acknowledged"),
                Some(503) => assert_eq!(value, None, "{key} was refused"),
                None | Some(504) => assert!(value.is_none() || value == written, "{key} is unknown"),
                Some(other) => unreachable!("{key}: {other}"),
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_wait_for_a_silent_leader_only_until_there_is_another() {
    let mut cluster = catch_up::cluster(Settings::nodes(3)).await;
    let leader = cluster.leader().await;
    let (connected, fresh) = ((leader + 1) % 3, (leader + 2) % 3);
    cluster.kill(fresh);
    cluster.start_ready(fresh).await;
    catch_up::write(&cluster, connected, "word", "before").await;
    cluster.process(leader).signal("-STOP");
    let (sent, never_sent) = tokio::join!(
        catch_up::try_write(&cluster, connected, "word", "sent"),
        catch_up::try_write(&cluster, fresh, "word", "never sent"),
    );
    assert!(sent.text.contains("replaced before it answered"), "{}", sent.text);
    assert!(!never_sent.text.contains("outcome-unknown"), "{}", never_sent.text);
    catch_up::write(&cluster, connected, "word", "after").await;
}
