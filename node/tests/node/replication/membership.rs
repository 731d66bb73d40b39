//! Tests membership changes: growing, shrinking and replacing lost volumes while writes continue.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use confman_api::cluster::{ClusterStatusView, MembershipBody, MembershipState, MembershipView, TransferBody};
use confman_api::internal::MemberRole;
use confman_api::problem::ProblemType;
use confman_launcher::wait::{DEADLINE, ensure, eventually, poll};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::approval::workflow::reader_client;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::HttpResponse;
use crate::replication::status::{member_at, start_admin_cluster};

const MEMBERSHIP: &str = "/admin/membership";

pub(crate) async fn post(cluster: &Cluster, node: u8, path: &str, body: &Value) -> HttpResponse {
    cluster.api(node).post(path, body).await
}

pub(crate) async fn put(cluster: &Cluster, node: u8, key: &str) -> HttpResponse {
    cluster.api(node).put(&format!("/config/{key}"), 1).await
}

pub(crate) async fn status(cluster: &Cluster, node: u8) -> ClusterStatusView {
    let status = reader_client(cluster, node).get_cluster_status().await;
    status.expect("the status is served")
}

async fn member_id(cluster: &Cluster, via: u8, node: u8) -> String {
    let status = status(cluster, via).await;
    member_at(&status, &cluster.peer_address(node)).node_id.clone()
}

pub(crate) async fn join(cluster: &mut Cluster, via: u8, node: u8) {
    cluster.start_node(node);
    let body = json!({"add": cluster.peer_address(node)});
    cluster.api(via).post(MEMBERSHIP, body).retry_until(200, "").await;
    cluster.wait_ready(node).await;
}

/// Tries to add `node` until the cluster rejects it and asks for an empty volume.
async fn wait_join_rejected(cluster: &Cluster, node: u8) {
    let body = json!({"add": cluster.peer_address(node)});
    let joining = cluster.api(0).post(MEMBERSHIP, body);
    joining.retry_until(409, "empty its data directory").await;
}

async fn leave(cluster: &mut Cluster, via: u8, node: u8) {
    let id = member_id(cluster, via, node).await;
    let body = json!({"remove": id});
    let response = post(cluster, via, MEMBERSHIP, &body).await;
    response.assert_status(200);
    let view: MembershipView = serde_json::from_value(response.json()).expect("the view");
    assert_eq!((view.node_id, view.state), (id, MembershipState::Removed));
    cluster.kill(node);
}

/// A background task that writes sequential keys, switches nodes on failure and counts the acknowledged writes.
pub(crate) struct BackgroundWriter {
    stop: Arc<AtomicBool>,
    task: JoinHandle<usize>,
}

impl BackgroundWriter {
    pub(crate) fn start(cluster: &Cluster) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let apis: Vec<_> = cluster.running_nodes().map(|node| cluster.api(node)).collect();
        let stopped = Arc::clone(&stop);
        let task = tokio::spawn(async move {
            let mut acknowledged = 0;
            let mut apis = apis.iter().cycle();
            let mut api = apis.next().expect("a node runs");
            while !stopped.load(Ordering::Relaxed) {
                let request = api.put(&format!("/config/key-{acknowledged}"), 1);
                // An unacknowledged write is retried with the same key.
                if request.send().await.is_ok_and(|response| response.status == 200) {
                    acknowledged += 1;
                } else {
                    api = apis.next().expect("it begins anew");
                }
            }
            acknowledged
        });
        Self { stop, task }
    }

    pub(crate) async fn stop(self) -> usize {
        self.stop.store(true, Ordering::Relaxed);
        self.task.await.expect("the writer does not fail")
    }
}

pub(crate) async fn assert_reads(cluster: &Cluster, node: u8, keys: usize) {
    for key in 0..keys {
        // After one linearizable read, the node's own state has every write that ended before it.
        let consistency = if key == 0 { "linearizable" } else { "stale" };
        let path = format!("/config/key-{key}?consistency={consistency}");
        let response = cluster.api(node).get(&path).await;
        assert_eq!(response.status, 200, "key-{key} on node {node}: {}", response.text);
        assert_eq!(response.json()["value"], 1, "key-{key} on node {node}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn joining_node_is_ready_only_when_it_has_the_published_values() {
    let mut cluster = start_admin_cluster(Settings::nodes(1).with_spares(1).direct_writes()).await;
    // Fewer entries than a member may lag by while it stays ready.
    let keys = 300;
    for key in 0..keys {
        put(&cluster, 0, &format!("key-{key}")).await.assert_status(200);
    }
    cluster.start_node(1);
    let body = json!({"add": cluster.peer_address(1)});
    let joining = cluster.api(0).post(MEMBERSHIP, body).retry_until(200, "");
    let first_read = async {
        // No pause between the probes, because the log is applied within milliseconds.
        while !cluster
            .health(1, "/ready")
            .send()
            .await
            .is_ok_and(|probe| probe.status == 200)
        {}
        cluster.api(1).get(&format!("/config/key-{}", keys - 1)).await
    };
    let (_, first_read) = tokio::join!(joining, tokio::time::timeout(DEADLINE, first_read));
    first_read.expect("the node becomes ready").assert_status(200);
}

/// The volume of a removed member still lists it, and names a leader. A scale-up starts a pod on that volume.
#[tokio::test(flavor = "multi_thread")]
async fn removed_member_does_not_start_ready_with_its_old_values() {
    let mut cluster = start_admin_cluster(Settings::nodes(3).direct_writes()).await;
    let removed = cluster.follower().await;
    let remaining = (removed + 1) % 3;
    let id = member_id(&cluster, remaining, removed).await;
    // A clean shutdown keeps the applied state.
    assert!(cluster.process(removed).stop("TERM").await.success());
    let removal = cluster.api(remaining).post(MEMBERSHIP, json!({"remove": id}));
    removal.retry_until(200, "").await;
    put(&cluster, remaining, "later").await.assert_status(200);

    let started = Instant::now();
    cluster.start_node(removed);
    eventually("it answers", async || cluster.health(removed, "").send().await).await;
    for _ in 0..100 {
        let probe = cluster.health(removed, "/ready").await;
        // After this delay, a node serves without a leader unless the operator tells it to stay out of the Service.
        let may_be_ready = started.elapsed() >= Duration::from_secs(15);
        assert!(probe.status == 503 || may_be_ready, "{}", probe.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_grows_and_shrinks_under_write_load() {
    let mut cluster = start_admin_cluster(Settings::nodes(3).with_spares(2).direct_writes()).await;
    let writer = BackgroundWriter::start(&cluster);
    join(&mut cluster, 1, 3).await;
    join(&mut cluster, 2, 4).await;
    assert_eq!(status(&cluster, 0).await.members.len(), 5);

    let four = member_id(&cluster, 0, 4).await;
    let transferred = post(&cluster, 0, "/admin/transfer-leader", &json!({"to": four})).await;
    assert_eq!(transferred.status, 200);
    assert_eq!(transferred.json()["leader"], four);
    // This includes the leader, which transfers leadership first.
    for node in [4, 3, 2, 1] {
        leave(&mut cluster, 0, node).await;
    }
    let alone = status(&cluster, 0).await;
    assert_eq!((alone.members.len(), alone.members[0].role), (1, MemberRole::Leader));

    // A removed member cannot rejoin with its old volume.
    cluster.start_node(1);
    wait_join_rejected(&cluster, 1).await;
    cluster.lose_volume(1);
    join(&mut cluster, 0, 1).await;
    std::fs::remove_dir_all(cluster.data_dir(2)).expect("the folder was there");
    join(&mut cluster, 0, 2).await;

    let written = writer.stop().await;
    assert!(written > 20, "only {written} writes");
    for node in 0..3 {
        assert_reads(&cluster, node, written).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_adds_members_transfers_leadership_and_removes() {
    let mut cluster = start_admin_cluster(Settings::nodes(1).with_spares(2)).await;
    let node_client = cluster.operator_client(0);
    for node in [1, 2] {
        cluster.start_node(node);
        let add = MembershipBody {
            add: Some(cluster.peer_address(node)),
            remove: None,
        };
        eventually(&format!("node {node} votes"), async || {
            let joined = node_client.change_membership(&add).await;
            let state = joined.map_err(|error| error.to_string())?.state;
            ensure(state == MembershipState::Voter, format!("{state:?}"))
        })
        .await;
    }
    let second = member_id(&cluster, 0, 1).await;
    let transfer = TransferBody {
        to: Some(second.clone()),
    };
    let transferred = node_client.transfer_leader(&transfer).await.expect("it is handed over");
    assert_eq!(transferred.leader, second);
    let remove = MembershipBody {
        add: None,
        remove: Some(second),
    };
    let left = node_client.change_membership(&remove).await.expect("it leaves");
    assert_eq!(left.state, MembershipState::Removed);
    assert_eq!(status(&cluster, 0).await.members.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn removed_member_cannot_rejoin_from_pre_join_volume() {
    let mut cluster = start_admin_cluster(Settings::nodes(1).with_spares(1).direct_writes()).await;
    cluster.start_node(1);
    eventually("the spare node answers", async || cluster.status(1).await).await;
    cluster.kill(1);
    let (volume, copy) = (cluster.data_dir(1), cluster.path("copy"));
    cluster.copy_volume(1, &copy);
    join(&mut cluster, 0, 1).await;
    leave(&mut cluster, 0, 1).await;
    std::fs::remove_dir_all(&volume).expect("the folder was there");
    std::fs::rename(&copy, &volume).expect("the copy takes its place");

    cluster.start_node(1);
    // The cluster remembers the removal across a restart.
    cluster.kill(0);
    cluster.start_ready(0).await;
    wait_join_rejected(&cluster, 1).await;
    assert_eq!(status(&cluster, 0).await.members.len(), 1);
    cluster.lose_volume(1);
    join(&mut cluster, 0, 1).await;
}

/// Asks a `leader` without a quorum to add `spare`, and returns whether that node soon has log entries.
async fn begin_to_join(cluster: &Cluster, leader: u8, spare: u8) -> bool {
    // Use the operator's route, since the admin API would check for a quorum first.
    let (node_client, add) = (cluster.operator_client(leader), Some(cluster.peer_address(spare)));
    let add = MembershipBody { add, remove: None };
    let uncommitted = tokio::spawn(async move { node_client.change_membership(&add).await.is_ok() });
    let has_entries = async || ensure(cluster.status(spare).await.is_ok_and(|it| it.last_log_index > 0), ());
    let has_begun = poll(Duration::from_secs(10), has_entries).await.is_ok();
    uncommitted.abort();
    has_begun
}

#[tokio::test(flavor = "multi_thread")]
async fn node_rejoins_after_first_join_lost_quorum() {
    let mut cluster = start_admin_cluster(Settings::nodes(3).fast_elections().with_spares(1)).await;
    cluster.start_node(3);
    eventually("the spare node answers", async || cluster.status(3).await).await;
    let started = Instant::now();
    let (leader, followers) = loop {
        let leader = cluster.leader().await;
        let followers = [(leader + 1) % 3, (leader + 2) % 3];
        for node in followers {
            cluster.kill(node);
        }
        if begin_to_join(&cluster, leader, 3).await {
            break (leader, followers);
        }

        // The leader's lease ended first, so it appended nothing.
        assert!(started.elapsed() < DEADLINE, "the spare node gets no log entries");
        for node in followers {
            cluster.start_node(node);
        }
        for node in followers {
            cluster.wait_ready(node).await;
        }
    };
    cluster.kill(leader);
    for node in followers {
        cluster.start_node(node);
    }
    cluster.wait_ready(followers[0]).await;
    let add = json!({"add": cluster.peer_address(3)});
    let joining = cluster.api(followers[0]).post(MEMBERSHIP, add);
    joining.retry_until(200, "").await;
    cluster.wait_ready(3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_with_conflicting_history_cannot_join() {
    let mut cluster = start_admin_cluster(Settings::nodes(1).with_spares(1)).await;
    let mut other = Cluster::prepare_with_id(Settings::nodes(1), cluster.id.as_str());
    other.start_node(0);
    let mut other = other.ready(|_| {}).await;
    other.kill(0);
    other.copy_volume(0, &cluster.data_dir(1));
    cluster.start_node(1);
    wait_join_rejected(&cluster, 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn member_with_lost_volume_rejoins_under_new_id() {
    let mut cluster = start_admin_cluster(Settings::nodes(3).direct_writes().early_snapshots()).await;
    let writer = BackgroundWriter::start(&cluster);
    let lost = member_id(&cluster, 0, 2).await;
    cluster.lose_volume(2);
    cluster.start_node(2);
    let address = cluster.peer_address(2);
    eventually("the member is replaced", async || {
        let status = status(&cluster, 0).await;
        let member = member_at(&status, &address);
        let votes = matches!(member.role, MemberRole::Follower | MemberRole::Leader);
        let is_replaced = status.members.len() == 3 && member.node_id != lost && votes;
        is_replaced.then_some(()).ok_or(format!("{status:?}"))
    })
    .await;
    cluster.wait_ready(2).await;
    // The node can restart from the snapshot that it received.
    cluster.kill(2);
    cluster.start_ready(2).await;
    // Its vote counts: writes continue with another member down.
    cluster.kill(1);
    cluster.api(2).put("/config/after", 1).retry_until(200, "").await;
    let written = writer.stop().await;
    assert_reads(&cluster, 2, written).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_or_unsafe_membership_change_is_rejected() {
    let mut cluster = start_admin_cluster(Settings::nodes(3).direct_writes()).await;
    let rejected = async |body: Value| post(&cluster, 0, MEMBERSHIP, &body).await.problem();
    let nobody = rejected(json!({"add": "127.0.0.1:1"})).await;
    assert_eq!(nobody.kind(), Some(ProblemType::Conflict));
    assert!(nobody.detail.contains("127.0.0.1:1 cannot join"), "{}", nobody.detail);
    for (body, field) in [
        (json!({}), "add"),
        (json!({"add": "a:1", "remove": "1"}), "add"),
        (json!({"add": "no-port"}), "add"),
        (json!({"remove": "first"}), "remove"),
    ] {
        let problem = rejected(body).await;
        assert_eq!(problem.kind(), Some(ProblemType::InvalidBody));
        assert_eq!(problem.field.as_deref(), Some(field));
    }
    let missing = rejected(json!({"remove": "17"})).await;
    assert_eq!(missing.kind(), Some(ProblemType::NotFound));
    let member = post(&cluster, 1, MEMBERSHIP, &json!({"add": cluster.peer_address(2)})).await;
    assert_eq!((member.status, member.json()["state"].clone()), (200, json!("voter")));
    let unknown = post(&cluster, 0, "/admin/transfer-leader", &json!({"to": "17"})).await;
    unknown.assert_problem(ProblemType::NotFound);

    let leader = cluster.leader().await;
    let (dead, alive) = ((leader + 1) % 3, (leader + 2) % 3);
    let other = member_id(&cluster, leader, alive).await;
    let dead_id = member_id(&cluster, leader, dead).await;
    cluster.kill(dead);
    // Send this immediately: a recent heartbeat from the dead node must not count as proof that it is alive.
    let removal = post(&cluster, leader, MEMBERSHIP, &json!({"remove": other})).await;
    let problem = removal.problem();
    assert_eq!(problem.kind(), Some(ProblemType::Conflict), "{}", problem.detail);
    assert!(problem.detail.contains("would lose quorum"), "{}", problem.detail);
    // A dead node cannot become the leader.
    let transfer = post(&cluster, leader, "/admin/transfer-leader", &json!({"to": dead_id})).await;
    transfer.assert_status(409);
    assert_eq!(status(&cluster, leader).await.members.len(), 3);
    let written = put(&cluster, leader, "after").await;
    assert_eq!(written.status, 200, "the cluster goes on: {}", written.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn leadership_is_not_transferred_to_voter_that_just_died() {
    for names_dead_voter in [false, true] {
        let mut cluster = start_admin_cluster(Settings::nodes(3)).await;
        let leader = cluster.leader().await;
        let mut followers = Vec::new();
        for node in (0..3).filter(|node| *node != leader) {
            let id: u64 = member_id(&cluster, leader, node).await.parse().expect("a number");
            followers.push((id, node));
        }
        // Of two voters with equal logs, the leader prefers the higher ID.
        followers.sort_unstable();
        let ((alive_id, _), (dead_id, dead)) = (followers[0], followers[1]);
        cluster.kill(dead);
        let body = json!({"to": names_dead_voter.then(|| dead_id.to_string())});
        let transfer = post(&cluster, leader, "/admin/transfer-leader", &body).await;
        if names_dead_voter {
            transfer.assert_status(409);
            assert_eq!(cluster.leader().await, leader);
        } else {
            transfer.assert_status(200);
            assert_eq!(transfer.json()["leader"], alive_id.to_string());
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn admin_can_trigger_snapshot() {
    let cluster = start_admin_cluster(Settings::nodes(1)).await;
    let taken = post(&cluster, 0, "/admin/snapshot", &json!({})).await;
    taken.assert_status(200);
    let index = taken.json()["snapshotIndex"].as_u64().expect("an index");
    let status = status(&cluster, 0).await;
    let report = status.members[0].report.as_ref().expect("it answers");
    assert!(index > 0 && report.snapshot_index == index, "{status:?}");
}
