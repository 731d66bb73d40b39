//! Tests rolling upgrades and rollbacks under load: from a release to this build, and from this build to a simulated
//! next cluster version, which writes values with a command that this build does not know. A release below the floor
//! starts cold instead.

use std::ops::Range;
use std::path::{Path, PathBuf};

use confman_api::cluster::TransferBody;
use confman_core::cluster_version::MIN_SERVING_VERSION;
use confman_core::principal::Principal;
use confman_launcher::wait::{ensure, eventually};
use confman_store::codec::SUPPORTED_CLUSTER_VERSION as SUPPORTED;
use serde_json::json;

use crate::access::identity::{TokenIssuer, bootstrap_with_admins};
use crate::compatibility::released::released_node;
use crate::harness::cluster::{Cluster, NODE_BINARY, Settings};
use crate::inheritance::tree::{assert_violates, merged, request_path, schema, warnings};
use crate::observability::metrics::metric;
use crate::replication::membership::{BackgroundWriter, assert_reads, status};
use crate::replication::status::{bootstrap_with_admin_key, start_admin_cluster};
use crate::storage::recovery::assert_audit_chain_valid;

/// Names the environment variable that holds the path of the next version's binary.
const NEXT_BINARY_ENV_VAR: &str = "CONFMAN_NEXT_PROGRAM";
const ROLLBACK_WINDOW_ENV_VAR: &str = "CONFMAN_ROLLBACK_WINDOW_SECONDS";
/// Counts the applied commands that only the next version knows.
const NEW_COMMANDS_METRIC: &str = "confman_apply_duration_seconds_count{command=\"next-put-entry\"}";
const COMPARISONS_METRIC: &str = "confman_apply_duration_seconds_count{command=\"compare-replicas\"}";

async fn rolling_restart(cluster: &mut Cluster, binary: &Path, rollback_window: &str) {
    cluster.set_binary_and_env(binary, ROLLBACK_WINDOW_ENV_VAR, rollback_window);
    for node in 0..3 {
        assert!(cluster.process(node).stop("TERM").await.success(), "node {node} stops");
        cluster.start_ready(node).await;
    }
}

/// Waits until the cluster is at `version` and every member reports that its binary supports `supported`.
async fn wait_for_versions(cluster: &Cluster, version: u16, supported: u16) {
    eventually("the versions are as expected", async || {
        let status = status(cluster, 0).await;
        let reports = status.members.iter().map(|member| member.report.as_ref());
        let reported: Vec<_> = reports
            .map(|report| report.map(|report| report.cluster_version))
            .collect();
        let found = (status.cluster_version, reported);
        ensure(found == (version, vec![Some(supported); 3]), found)
    })
    .await;
}

/// Waits for `node` to exit with an error and returns its log from byte offset `from`.
async fn wait_for_failure_log(cluster: &mut Cluster, node: u8, from: usize) -> String {
    let exit_status = cluster.process(node).wait_exit().await;
    assert!(!exit_status.success());
    cluster.log(node).split_off(from)
}

/// Waits for three more comparison entries on every node (start, finish and confirm a hash), then asserts that none
/// diverged.
async fn assert_no_divergence(cluster: &Cluster) {
    for node in 0..3 {
        let before = metric(cluster, node, COMPARISONS_METRIC).await.unwrap_or(0);
        eventually("replicas are compared", async || {
            let count = metric(cluster, node, COMPARISONS_METRIC).await?;
            (count >= before + 3).then_some(()).ok_or(format!("{count} times"))
        })
        .await;
        let log = cluster.log(node);
        assert!(
            !log.contains("replicas have diverged") && !log.contains("has diverged"),
            "{log}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binary, which `make upgrades` builds"]
async fn previous_release_upgrades_and_rolls_back_without_divergence() {
    let (released, release) = released_node();
    let settings = Settings::nodes(3).fast_elections().direct_writes().early_snapshots();
    let mut cluster = Cluster::prepare(settings);
    cluster.set_binary_and_env(&released, "CONFMAN_COMPARE_INTERVAL_SECONDS", "1");
    (0..3).for_each(|node| cluster.start_node(node));
    let mut cluster = bootstrap_with_admin_key(cluster).await;
    let writer = BackgroundWriter::start(&cluster);

    let current = (Path::new(NODE_BINARY), env!("CARGO_PKG_VERSION"));
    for (binary, version) in [current, (released.as_path(), release.version)] {
        cluster.set_binary_and_env(binary, ROLLBACK_WINDOW_ENV_VAR, "3600");
        for node in 0..3 {
            assert!(cluster.process(node).stop("TERM").await.success(), "node {node} stops");
            // The first node rejoins empty, from a snapshot that the other version wrote.
            if node == 0 {
                std::fs::remove_dir_all(cluster.data_dir(node)).expect("the folder was there");
            }
            cluster.start_ready(node).await;
            assert_eq!(cluster.status(node).await.expect("a status").version, version);
            assert_no_divergence(&cluster).await;
        }
    }
    let written = writer.stop().await;
    assert!(written > 50, "only {written} writes");
    for node in 0..3 {
        assert_reads(&cluster, node, written).await;
    }
}

/// Transfers leadership, and asserts that `to` wins its first election. Had it waited for a lease, it would have needed
/// a second one, in a later term.
async fn assert_prompt_transfer(cluster: &Cluster, from: u8, to: u8) {
    let term = cluster.status(from).await.expect("a status").term;
    let successor = cluster.status(to).await.expect("a status").node_id;
    let (client, transfer) = (cluster.operator_client(from), TransferBody { to: Some(successor) });
    // The leader refuses until a restarted successor has responded to it.
    eventually("the transfer completes", async || {
        client.transfer_leader(&transfer).await
    })
    .await;
    assert_eq!(cluster.leader().await, to);
    assert_eq!(cluster.status(to).await.expect("a status").term, term + 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binary, which `make upgrades` builds"]
async fn previous_release_transfers_leadership_without_waiting_for_a_lease() {
    let (released, _) = released_node();
    let mut cluster = Cluster::prepare(Settings::nodes(3).fast_elections());
    // The longest timeout allowed, so that a slow machine causes no other election.
    cluster.set_binary_and_env(&released, "CONFMAN_ELECTION_TIMEOUT_MILLISECONDS", "10000");
    (0..3).for_each(|node| cluster.start_node(node));
    let mut cluster = bootstrap_with_admin_key(cluster).await;
    let upgraded = cluster.leader().await;
    let old = (upgraded + 1) % 3;
    // Without the third voter, a successor needs the leader's vote, which a lease yields only to a transfer.
    cluster.kill((upgraded + 2) % 3);
    assert_prompt_transfer(&cluster, upgraded, old).await;

    cluster.kill(upgraded);
    cluster.set_binary_and_env(Path::new(NODE_BINARY), ROLLBACK_WINDOW_ENV_VAR, "3600");
    cluster.start_ready(upgraded).await;
    assert_prompt_transfer(&cluster, old, upgraded).await;
    assert_prompt_transfer(&cluster, upgraded, old).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binary, which `make upgrades` builds"]
async fn previous_release_undoes_what_this_build_published() {
    let (released, release) = released_node();
    let tokens = TokenIssuer::new();
    let mut cluster = Cluster::prepare(Settings::nodes(3).fast_elections().direct_writes().early_snapshots());
    cluster.set_binary_and_env(&released, "CONFMAN_COMPARE_INTERVAL_SECONDS", "1");
    (0..3).for_each(|node| cluster.start_node(node));
    let admins = ["user:corp/ada", "user:corp/bob", "key:reader"];
    let admins = admins.map(|subject| Principal::parse(subject).expect("a subject"));
    let ready = cluster.ready(|body| {
        body.identity.issuers = vec![tokens.issuer()];
        body.root_admins = admins.to_vec();
    });
    let mut cluster = ready.await;
    let (ada, bob) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "bob"));
    // The cluster would refuse the writer's changes of `/` if this namespace inherited them.
    let governance = json!({"inherit": false, "workflow": {"requireApproval": true, "minApprovers": 1}});
    ada.put_namespace("/db", governance).await;
    let writer = BackgroundWriter::start(&cluster);
    let set =
        json!({"namespace": "/db", "changes": [{"key": "host", "value": "db-1"}, {"key": "port", "value": 5432}]});

    rolling_restart(&mut cluster, Path::new(NODE_BINARY), "3600").await;
    wait_for_versions(&cluster, release.cluster_version, SUPPORTED).await;

    // After a rollback, the release undoes a change set that this build published.
    let mut undoable = set.clone();
    undoable["undoWindow"] = json!("1h");
    let opened = ada.post("/publish-requests", &undoable).await.json();
    bob.decide(&opened, "approve").await.assert_status(200);
    rolling_restart(&mut cluster, &released, "3600").await;
    ada.decide(&opened, "undo").await.assert_status(200);
    ada.get("/config/db/host?consistency=linearizable")
        .await
        .assert_status(404);

    rolling_restart(&mut cluster, Path::new(NODE_BINARY), "0").await;
    wait_for_versions(&cluster, SUPPORTED, SUPPORTED).await;
    let opened = ada.post("/publish-requests", &set).await;
    opened.assert_status(201);
    bob.decide(&opened.json(), "approve").await.assert_status(200);
    assert_no_divergence(&cluster).await;

    let written = writer.stop().await;
    assert!(written > 50, "only {written} writes");
    for node in 0..3 {
        assert_reads(&cluster, node, written).await;
        for (key, value) in [("host", json!("db-1")), ("port", json!(5432))] {
            let path = format!("/config/db/{key}?consistency=linearizable");
            let response = cluster.api(node).get(&path).await;
            assert_eq!(response.json()["value"], value, "{key} on node {node}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the next version's binary, which `make upgrades` builds"]
async fn upgrade_can_roll_back_until_version_is_raised() {
    let next = PathBuf::from(std::env::var_os(NEXT_BINARY_ENV_VAR).expect("CONFMAN_NEXT_PROGRAM is set"));
    let current = Path::new(NODE_BINARY);
    // Run frequent consistency checks, so that a diverged replica would exit.
    let settings = Settings::nodes(3).fast_elections().direct_writes().early_snapshots();
    let mut cluster = start_admin_cluster(settings.with_env("CONFMAN_COMPARE_INTERVAL_SECONDS", "1")).await;
    let writer = BackgroundWriter::start(&cluster);

    rolling_restart(&mut cluster, &next, "3600").await;
    wait_for_versions(&cluster, SUPPORTED, SUPPORTED + 1).await;
    rolling_restart(&mut cluster, current, "3600").await;
    wait_for_versions(&cluster, SUPPORTED, SUPPORTED).await;
    rolling_restart(&mut cluster, &next, "0").await;
    eventually("what is new is used everywhere", async || {
        for node in 0..3 {
            metric(&cluster, node, NEW_COMMANDS_METRIC).await?;
        }
        Ok::<_, String>(())
    })
    .await;
    wait_for_versions(&cluster, SUPPORTED + 1, SUPPORTED + 1).await;

    assert!(cluster.process(2).stop("TERM").await.success());
    cluster.set_binary_and_env(current, ROLLBACK_WINDOW_ENV_VAR, "0");
    let log_offset = cluster.log(2).len();
    cluster.start_node(2);
    let rejected = wait_for_failure_log(&mut cluster, 2, log_offset).await;
    assert!(rejected.contains("members cannot be downgraded"), "{rejected}");
    assert!(
        rejected.contains("Run the same Confman version as the other members"),
        "it says what to do: {rejected}"
    );
    std::fs::remove_dir_all(cluster.path("data-2")).expect("the folder was there");
    cluster.start_node(2);
    let body = json!({"add": cluster.peer_address(2)});
    let joining = cluster.api(0).post("/admin/membership", body);
    joining
        .retry_until(409, &format!("supports cluster version {SUPPORTED}"))
        .await;

    cluster.kill(2);
    cluster.set_binary_and_env(&next, ROLLBACK_WINDOW_ENV_VAR, "0");
    cluster.start_ready(2).await;
    let written = writer.stop().await;
    assert!(written > 50, "only {written} writes");
    for node in 0..3 {
        assert_reads(&cluster, node, written).await;
    }
}

/// Writes the keys that `assert_reads` expects.
async fn write_keys(cluster: &Cluster, node: u8, keys: Range<usize>) {
    for key in keys {
        let write = cluster.api(node).put(&format!("/config/key-{key}"), 1);
        write.await.assert_status(200);
    }
}

/// Returns a cluster of the released binary whose nodes were killed one after another, and its nodes from the shortest
/// log to the longest. The last one has an entry that was never committed.
async fn killed_with_unequal_logs(keys: usize) -> (Cluster, [u8; 3]) {
    let (released, _) = released_node();
    let mut cluster = Cluster::prepare(Settings::nodes(3).direct_writes());
    cluster.set_binary_and_env(&released, "CONFMAN_COMPARE_INTERVAL_SECONDS", "1");
    (0..3).for_each(|node| cluster.start_node(node));
    let mut cluster = bootstrap_with_admin_key(cluster).await;
    let leader = cluster.leader().await;
    let (first, second) = ((leader + 1) % 3, (leader + 2) % 3);

    write_keys(&cluster, leader, 0..keys / 2).await;
    cluster.kill(first);
    write_keys(&cluster, leader, keys / 2..keys).await;
    cluster.kill(second);

    let committed = cluster.status(leader).await.expect("a status").last_log_index;
    let unanswered = tokio::spawn(cluster.api(leader).put("/config/unanswered", 1).send());
    eventually("the leader has an entry that no other node has", async || {
        let status = cluster.status(leader).await.expect("a status");
        ensure(status.last_log_index > committed, status.last_log_index)
    })
    .await;
    cluster.kill(leader);
    unanswered.abort();

    cluster.set_binary_and_env(Path::new(NODE_BINARY), ROLLBACK_WINDOW_ENV_VAR, "3600");
    (cluster, [first, second, leader])
}

async fn assert_cold_start(loses_volume: bool) {
    let keys = 100;
    let (mut cluster, [shortest, longer, longest]) = killed_with_unequal_logs(keys).await;

    // A quorum elects a leader and replays, but the third member could still run the old binary.
    cluster.start_node(shortest);
    cluster.start_node(longer);
    for node in [shortest, longer] {
        eventually("the node has replayed its log", async || {
            let readiness = cluster.health(node, "/ready").send().await?;
            let is_too_old = readiness.status == 503 && readiness.text.contains("the cluster version is too old");
            ensure(is_too_old, readiness.text)
        })
        .await;
        cluster.api(node).get("/config/key-0").await.assert_status(503);
        cluster.api(node).put("/config/early", 1).await.assert_status(503);
    }

    if loses_volume {
        std::fs::remove_dir_all(cluster.data_dir(longest)).expect("the folder was there");
    }
    cluster.start_node(longest);
    for node in 0..3 {
        cluster.wait_ready(node).await;
    }
    wait_for_versions(&cluster, MIN_SERVING_VERSION, SUPPORTED).await;

    write_keys(&cluster, shortest, keys..keys + 1).await;
    for node in 0..3 {
        assert_reads(&cluster, node, keys + 1).await;
        for key in ["unanswered", "early"] {
            cluster
                .api(node)
                .get(&format!("/config/{key}"))
                .await
                .assert_status(404);
        }
    }
    assert_audit_chain_valid(&cluster).await;

    // An idle cluster compares no replicas.
    let writer = BackgroundWriter::start(&cluster);
    assert_no_divergence(&cluster).await;
    writer.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binary, which `make upgrades` builds"]
async fn old_release_starts_cold_with_unequal_logs() {
    assert_cold_start(false).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binary, which `make upgrades` builds"]
async fn old_release_starts_cold_with_a_lost_volume() {
    assert_cold_start(true).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binary, which `make upgrades` builds"]
async fn old_release_binding_keeps_its_meaning_until_bound_again() {
    let (released, release) = released_node();
    if release.cluster_version != 4 {
        return;
    }
    let tokens = TokenIssuer::new();
    let mut cluster = Cluster::prepare(Settings::nodes(1).direct_writes());
    cluster.set_binary_and_env(&released, ROLLBACK_WINDOW_ENV_VAR, "0");
    cluster.start_node(0);
    let mut cluster = bootstrap_with_admins(&tokens, cluster).await;
    let rate = json!({"contentMediaType": "application/json", "contentSchema": {"maximum": 100}});
    let binding = |comment: &str| schema(json!({"$comment": comment, "properties": {"rate": rate}}));
    let ada = tokens.api(&cluster, "ada");
    for path in ["/namespaces/kept", "/namespaces/replaced"] {
        ada.put(path, json!({"governance": binding("old")}))
            .await
            .assert_status(200);
    }
    let pending = ada.put("/namespaces/replaced:schema", binding("new")).await;
    pending.assert_status(202);

    assert!(cluster.process(0).stop("TERM").await.success());
    cluster.set_binary_and_env(Path::new(NODE_BINARY), ROLLBACK_WINDOW_ENV_VAR, "0");
    cluster.start_ready(0).await;
    let ada = tokens.api(&cluster, "ada");
    eventually("the cluster version rises", async || {
        let report = ada.put("/namespaces/kept:schema?dryRun=true", binding("new")).await;
        ensure(report.status == 200 && warnings(&report.json()).is_empty(), report.text)
    })
    .await;
    let governance = merged(binding("old"), json!({"owner": "shop"}));
    ada.put("/namespaces/kept", json!({"governance": governance}))
        .await
        .assert_status(200);
    let kept = ada.get("/namespaces/kept").await.json();
    assert_eq!(warnings(&kept["effective"]), ["OldSchemaBinding"]);
    let written = ada.put("/config/kept/rate", json!("100000")).await;
    assert!(written.status < 300, "{}", written.text);

    let bob = tokens.api(&cluster, "bob");
    let request = bob
        .get(&request_path(&json!({"id": pending.json()["requestId"]})))
        .await
        .json();
    bob.decide(&request, "approve").await.assert_status(200);
    assert_violates(&ada.put("/config/replaced/rate", json!("100000")).await, "maximum");
}
