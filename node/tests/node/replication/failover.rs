//! Tests availability and durability when nodes crash, shut down or restart.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Instant;

use confman_launcher::wait::{DEADLINE, eventually};
use confman_node::raft::wire::Frame;
use confman_store::codec::wire;
use confman_store::types::{SnapshotMeta, StoredMembership, Vote};
use confman_store::{SnapshotFile, SnapshotManifest};
use futures::StreamExt as _;
use futures::future::join_all;

use crate::access::renewal::{peer_clients, raft_node_id};
use crate::approval::workflow::{APPS, declare_apps, publish, publish_via_any_node, read_value};
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::ApiClient;
use crate::replication::catch_up;

#[tokio::test(flavor = "multi_thread")]
async fn reads_and_writes_continue_after_leader_crash() {
    let mut cluster = Cluster::running(Settings::nodes(3).fast_elections()).await;
    declare_apps(&cluster).await;
    let index = publish_via_any_node(&cluster, "request-1", "colour", "\"blue\"").await;
    let leader = cluster.leader().await;
    cluster.wait_all_applied(index).await;
    cluster.kill(leader);

    // The survivors serve stale reads throughout, even while there is no leader.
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
    let index = publish_via_any_node(&cluster, "request-2", "colour", "\"green\"").await;
    for node in survivors {
        assert_colour(&cluster, node, "linearizable", "green").await;
    }

    cluster.start_node(leader);
    cluster.wait_applied(leader, index).await;
    assert_colour(&cluster, leader, "stale", "green").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_transfers_leadership_on_sigterm() {
    let mut cluster = Cluster::running(Settings::nodes(3)).await;
    declare_apps(&cluster).await;
    let leader = cluster.leader().await;
    // Forward a write, so that this follower holds an open stream to the leader during the shutdown.
    let follower = cluster.operator_client(cluster.follower().await);
    publish(&cluster, &follower, "request-0", "size", "\"large\"").await;
    assert_stops_promptly(&mut cluster, leader).await;
    let log = cluster.log(leader);
    assert!(log.contains("leadership was transferred"), "{log}");
    cluster.kill(leader);
    // After a leadership transfer, the next write succeeds without a retry.
    let node_client = cluster.operator_client(cluster.running_nodes().next().expect("two nodes run"));
    let next = cluster.stamper.submit("next", "ada", APPS, "shape", "1");
    node_client.submit(&next).await.expect("a new leader is ready");
    publish(&cluster, &node_client, "request-1", "colour", "\"red\"").await;

    cluster.start_ready(leader).await;
    assert_colour(&cluster, leader, "linearizable", "red").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn follower_shutdown_ignores_idle_append_stream() {
    let mut cluster = Cluster::running(Settings::nodes(3)).await;
    declare_apps(&cluster).await;
    let index = publish_via_any_node(&cluster, "request-1", "size", "\"large\"").await;
    // The leader's append stream is now idle but still open.
    let follower = cluster.follower().await;
    cluster.wait_applied(follower, index).await;
    assert_stops_promptly(&mut cluster, follower).await;
}

async fn assert_stops_promptly(cluster: &mut Cluster, node: u8) {
    let status = cluster.process(node).stop("TERM").await;
    assert_eq!(status.code(), Some(0));
    let log = cluster.log(node);
    assert!(!log.contains("did not stop in time"), "{log}");
}

async fn assert_colour(cluster: &Cluster, node: u8, consistency: &str, colour: &str) {
    let read = read_value(cluster, node, "colour", consistency).await;
    assert_eq!(read, Some(format!("\"{colour}\"")), "node {node}, {consistency}");
}

fn snapshot_manifest(length: u64) -> SnapshotManifest {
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
async fn snapshot_larger_than_free_space_is_rejected() {
    let cluster = Cluster::running(Settings::nodes(3)).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let mut client = peer_clients(&cluster, raft_node_id(&cluster, leader).await, leader, follower)
        .await
        .snapshot;
    let offer = |bytes| Frame::new(wire::encode_snapshot_manifest(&snapshot_manifest(bytes)));
    client.offer_snapshot(offer(1 << 20)).await.expect("it fits");
    let rejected = client.offer_snapshot(offer(1 << 60)).await.expect_err("it does not");
    assert!(rejected.message().contains("give it a larger volume"), "{rejected}");
}

#[tokio::test(flavor = "multi_thread")]
async fn follower_shutdown_aborts_snapshot_transfer() {
    let mut cluster = Cluster::running(Settings::nodes(3)).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let id = raft_node_id(&cluster, leader).await;
    let term = cluster.status(leader).await.expect("the status is served").term;
    let begin = [
        wire::encode_vote(&Vote::new_committed(term, id)),
        wire::encode_snapshot_manifest(&snapshot_manifest(1 << 30)),
    ];
    let frames = futures::stream::iter(begin.map(Frame::new)).chain(futures::stream::pending());
    let mut connections = peer_clients(&cluster, id, leader, follower).await;
    let sending = tokio::spawn(async move { connections.snapshot.snapshot(frames).await.map(drop) });
    cluster.wait_logged(follower, "receiving a snapshot").await;
    assert_stops_promptly(&mut cluster, follower).await;
    sending.await.expect("no panic").expect_err("it was not received");
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_writes_survive_crash_of_all_nodes() {
    let mut cluster = Cluster::running(Settings::nodes(3).fast_elections()).await;
    declare_apps(&cluster).await;
    let node_client = cluster.operator_client_for_all();
    for number in 0..10 {
        let (id, key) = (format!("request-{number}"), format!("key-{number}"));
        publish(&cluster, &node_client, &id, &key, &number.to_string()).await;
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
async fn quorum_loss_rejects_writes_but_serves_stale_reads() {
    let mut cluster = Cluster::running(Settings::nodes(3).fast_elections()).await;
    declare_apps(&cluster).await;
    publish_via_any_node(&cluster, "request-1", "colour", "\"blue\"").await;
    let survivor = cluster.follower().await;
    assert_colour(&cluster, survivor, "linearizable", "blue").await;
    for node in (0..3).filter(|node| *node != survivor) {
        cluster.kill(node);
    }
    let readiness = cluster.health(survivor, "/ready?level=linearizable");
    readiness.retry_until(503, "").await;
    let path = "/config/apps/colour?consistency=linearizable";
    let problem = cluster.api(survivor).get(path).once().await.problem();
    assert_eq!(problem.status, 503, "{problem:?}");
    assert_colour(&cluster, survivor, "stale", "blue").await;
    let alive = cluster.health(survivor, "").await;
    assert_eq!(alive.status, 200, "liveness never depends on a quorum");
    let late = cluster.stamper.submit("late", "ada", "apps", "colour", "1");
    let rejected = cluster.operator_client(survivor).submit(&late).await;
    let error = rejected.expect_err("nothing can be committed");
    assert!(error.is_transient(), "{error}");
}

/// State shared by concurrent writer tasks.
struct WriteLoad {
    /// One client per node.
    apis: Vec<ApiClient>,
    acknowledged: AtomicUsize,
    stop: AtomicBool,
}

impl WriteLoad {
    fn new(cluster: &Cluster) -> Arc<Self> {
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

    /// Writes unique keys until stopped, switching nodes on connection errors. Returns each key's HTTP status, or
    /// `None` if there was no response.
    async fn write(self: Arc<Self>, writer: usize) -> BTreeMap<String, Option<u16>> {
        let mut responses = BTreeMap::new();
        let mut node = writer % self.apis.len();
        for number in 0.. {
            if self.stop.load(Ordering::Relaxed) {
                break;
            }
            let key = format!("w{writer}-{number}");
            let request = self.apis[node].put_text(&format!("/config/apps/{key}"), key.clone());
            let status = request.send().await.ok().map(|response| response.status);
            match status {
                Some(200) => {
                    self.acknowledged.fetch_add(1, Ordering::Relaxed);
                }
                Some(_) => {}
                None => node = (node + 1) % self.apis.len(),
            }
            responses.insert(key, status);
        }
        responses
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn leader_crash_under_load_loses_no_acknowledged_write() {
    let mut cluster = crate::replication::catch_up::cluster(Settings::nodes(3).fast_elections()).await;
    let load = WriteLoad::new(&cluster);
    let writers: Vec<_> = (0..8).map(|writer| tokio::spawn(load.clone().write(writer))).collect();
    load.wait_for(100).await;
    // Look the leader up now, since it may have changed under load, and kill it with writes in flight.
    let (leader, term) = cluster.leader_and_term().await;
    cluster.kill(leader);
    // Wait for more writes than could have been in flight, to prove that the survivors make progress.
    let acknowledged = load.acknowledged.load(Ordering::Relaxed);
    load.wait_for(acknowledged + 100).await;
    load.stop.store(true, Ordering::Relaxed);
    let responses = join_all(writers).await;
    let (survivor, new_term) = cluster.leader_and_term().await;
    assert!(new_term > term, "it was the leader that died");

    // After one linearizable read, the node's own state has every write that ended before it.
    read_value(&cluster, survivor, "w0-0", "linearizable").await;
    for responses in responses {
        for (key, status) in responses.expect("the writer ends") {
            let value = read_value(&cluster, survivor, &key, "stale").await;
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
async fn writes_to_hung_leader_return_after_new_election() {
    let mut cluster = catch_up::cluster(Settings::nodes(3).fast_elections()).await;
    let leader = cluster.leader().await;
    let (connected, fresh) = ((leader + 1) % 3, (leader + 2) % 3);
    cluster.kill(fresh);
    cluster.start_ready(fresh).await;
    catch_up::write(&cluster, connected, "word", "before").await;
    cluster.process(leader).signal("STOP").expect("the signal is sent");
    let (sent, never_sent) = tokio::join!(
        catch_up::try_write(&cluster, connected, "word", "sent"),
        catch_up::try_write(&cluster, fresh, "word", "never sent"),
    );
    sent.assert_contains("replaced before it answered");
    never_sent.assert_omits("outcome-unknown");
    catch_up::write(&cluster, connected, "word", "after").await;
}
