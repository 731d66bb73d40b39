//! A cluster below the floor serves nothing until every member supports the floor.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use confman_api::routes::{Method, Port, ROUTES, RouteId};
use confman_launcher::wait::{ensure, eventually};
use confman_store::types::{Entry, LogId, Membership};
use confman_store::{Member, Options, TypeConfig};
use openraft::EntryPayload;
use openraft::storage::{IOFlushed, RaftLogStorage as _};
use openraft::type_config::TypeConfigExt as _;
use serde_json::json;

use super::{CLUSTER_ID, Recording, Release, assert_unchanged_and_usable};
use crate::harness::cluster::{Cluster, Settings};
use crate::replication::membership::status;

const LOST_MEMBER: u64 = 7;

/// Appends an entry to the log of node 0 that adds a learner at the address of node 1, which never runs.
async fn add_lost_member(cluster: &Cluster, volume: &Path) {
    let mut store = confman_store::open(volume, &Options::default()).expect("the volume opens");
    let own = store.identity.get().node_id;
    let members = [(own, 0), (LOST_MEMBER, 1)].map(|(id, node)| {
        let address = cluster.peer_address(node);
        (id, Member { address })
    });
    let membership = Membership::new(vec![BTreeSet::from([own])], BTreeMap::from(members)).expect("a membership");

    let state = store.log.get_log_state().await.expect("the log is readable");
    let last = state.last_log_id.expect("an entry");
    let entry = Entry {
        log_id: LogId {
            index: last.index + 1,
            ..last
        },
        payload: EntryPayload::Membership(membership),
    };
    let (flushed, done) = TypeConfig::oneshot();
    store
        .log
        .append([entry], IOFlushed::signal(flushed))
        .await
        .expect("accepted");
    done.await.expect("a response").expect("durable");
    store.log.close().await.expect("the log closes");
}

async fn last_log_index(volume: &Path) -> u64 {
    let mut store = confman_store::open(volume, &Options::default()).expect("the volume opens");
    let state = store.log.get_log_state().await.expect("the log is readable");
    store.log.close().await.expect("the log closes");
    state.last_log_id.expect("an entry").index
}

/// From cluster version 10, an object and the keys below it merge, which changes a response without a write.
#[tokio::test(flavor = "multi_thread")]
async fn waiting_reader_gets_a_new_body_only_after_the_raise_that_merges_keys() {
    for (cluster_version, expected_status) in [(9, 200), (10, 304)] {
        let release = Release::all().find(|release| release.cluster_version == cluster_version);
        let recording = Recording::unpack(release.expect("a release"));
        let seen = last_log_index(&recording.path("stopped")).await;
        let cluster = recording.open("stopped", Settings::nodes(1)).await;

        let path = format!("/effective/open/child?plain=true&wait=1s&index={seen}");
        cluster.api(0).get(&path).await.assert_status(expected_status);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn old_cluster_serves_nothing_until_its_lost_member_is_removed() {
    let release = Release::all().find(|release| release.cluster_version == 3);
    let recording = Recording::unpack(release.expect("release 0.3.0"));
    let mut cluster = Cluster::prepare_with_id(Settings::nodes(1).with_spares(1), CLUSTER_ID);
    add_lost_member(&cluster, &recording.path("killed")).await;
    std::fs::rename(recording.path("killed"), cluster.data_dir(0)).expect("the volume was recorded");
    cluster.start_node(0);
    cluster.leader().await;
    eventually("the node has replayed its log", async || {
        let readiness = cluster.health(0, "/ready").send().await?;
        let is_too_old = readiness.status == 503 && readiness.text.contains("the cluster version is too old");
        ensure(is_too_old, readiness.text)
    })
    .await;

    cluster.health(0, "").await.assert_status(200);
    let open = [RouteId::ClusterStatus, RouteId::ListBackups];
    let reads = ROUTES
        .iter()
        .filter(|it| it.port == Port::Public && it.method == Method::Get && !open.contains(&it.id));
    for path in reads.filter_map(|it| it.pattern.strip_prefix("/api/v1")) {
        let response = cluster.api(0).get(&path.replace(['{', '*', '}'], "")).await;
        assert_eq!(response.status, 503, "{path}: {}", response.text);
    }
    cluster.api(0).put("/config/open/text", 1).await.assert_status(503);
    assert_eq!(status(&cluster, 0).await.cluster_version, 3);

    let removal = json!({"remove": LOST_MEMBER.to_string()});
    cluster
        .api(0)
        .post("/admin/membership", removal)
        .retry_until(200, "")
        .await;
    cluster.wait_ready(0).await;
    assert_unchanged_and_usable(&recording, &cluster).await;
}
