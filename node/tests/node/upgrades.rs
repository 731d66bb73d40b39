//! Rolling upgrades and rollbacks under load: from a release to this build, and from this build to a stand-in for the next
//! cluster version, which writes values by a command that this one does not know.

use std::path::{Path, PathBuf};

use confman_core::principal::Principal;
use confman_store::codec::SUPPORTED_CLUSTER_VERSION as SUPPORTED;
use serde_json::{Value, json};

use crate::cluster::{Cluster, Settings};
use crate::http::Api;
use crate::identity::Tokens;
use crate::membership::{Writer, assert_reads, post, status};
use crate::metrics::metric;
use crate::process::PROGRAM;
use crate::released::released_node;
use crate::status::{initialised, running};
use crate::wait::eventually;

/// Where the program of the next version is.
const NEXT: &str = "CONFMAN_NEXT_PROGRAM";
const WINDOW: &str = "CONFMAN_ROLLBACK_WINDOW_SECONDS";
/// How often a node has applied the command that only the next version knows.
const NEW_COMMANDS: &str = "confman_apply_duration_seconds_count{command=\"next-put-entry\"}";
const COMPARISONS: &str = "confman_apply_duration_seconds_count{command=\"compare-replicas\"}";

/// Stops one node after the other and starts it as `program`.
async fn roll(cluster: &mut Cluster, program: &Path, rollback_window: &str) {
    cluster.run_from_now_on(program, WINDOW, rollback_window);
    for node in 0..3 {
        assert!(cluster.process(node).stop("-TERM").await.success(), "node {node} stops");
        cluster.start_node(node);
        cluster.wait_ready(node).await;
    }
}

/// Waits until every member answers, with a program that supports `supported`, in a cluster of version `version`.
async fn expect_versions(cluster: &Cluster, version: u16, supported: u16) {
    eventually("the versions are as expected", async || {
        let status = status(cluster, 0).await;
        let reports = status.members.iter().map(|member| member.report.as_ref());
        let reported: Vec<_> = reports
            .map(|report| report.map(|report| report.cluster_version))
            .collect();
        let found = (status.cluster_version, reported);
        (found == (version, vec![Some(supported); 3]))
            .then_some(())
            .ok_or(found)
    })
    .await;
}

/// Waits until `node` has ended by itself, and returns what it has said since `from`.
async fn refusal(cluster: &mut Cluster, node: u8, from: usize) -> String {
    let ended = cluster.process(node).end().await;
    assert!(!ended.success());
    cluster.log(node).split_off(from)
}

/// Waits until every node has applied three more replica comparisons: one starts a hash, one ends it, one confirms it.
async fn expect_replicas_to_agree(cluster: &Cluster) {
    for node in 0..3 {
        let before = metric(cluster, node, COMPARISONS).await.unwrap_or(0);
        eventually("replicas are compared", async || {
            let count = metric(cluster, node, COMPARISONS).await?;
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
async fn the_release_is_upgraded_and_rolled_back_under_load_without_a_divergence_alarm() {
    let (released, release) = released_node();
    let settings = Settings::nodes(3).direct_writes().early_snapshots();
    let mut cluster = Cluster::prepare(settings);
    cluster.run_from_now_on(&released, "CONFMAN_COMPARE_INTERVAL_SECONDS", "1");
    (0..3).for_each(|node| cluster.start_node(node));
    let mut cluster = initialised(cluster).await;
    let writer = Writer::start(&cluster);

    let this = (Path::new(PROGRAM), env!("CARGO_PKG_VERSION"));
    for (program, version) in [this, (released.as_path(), release.version)] {
        cluster.run_from_now_on(program, WINDOW, "3600");
        for node in 0..3 {
            assert!(cluster.process(node).stop("-TERM").await.success(), "node {node} stops");
            // The first node joins empty, from a snapshot that the other version wrote.
            if node == 0 {
                std::fs::remove_dir_all(cluster.data_folder(node)).expect("the folder was there");
            }
            cluster.start_node(node);
            cluster.wait_ready(node).await;
            assert_eq!(cluster.status(node).await.expect("a status").version, version);
            expect_replicas_to_agree(&cluster).await;
        }
    }
    let written = writer.stop().await;
    assert!(written > 50, "only {written} writes");
    for node in 0..3 {
        assert_reads(&cluster, node, written).await;
    }
}

async fn decide(by: &Api, request: &Value, action: &str) {
    let path = format!("/publish-requests/{}/{action}", request["id"].as_str().expect("an ID"));
    by.post(&path, json!({"digest": request["digest"]}))
        .await
        .assert_status(200);
}

/// Release 0.1.0 could not apply a change set, an undo or a schedule, so none is accepted while a rollback is possible.
async fn expect_version_two_to_be_refused(requester: &Api, change_set: &Value) {
    let with = |field: &str, value: &str| json!({"namespace": "/db", "key": "host", "value": "db-1", field: value});
    for request in [
        change_set,
        &with("undoWindow", "1h"),
        &with("publishAt", "2100-01-01T00:00:00Z"),
    ] {
        let refused = requester.post("/publish-requests", request).await;
        refused.assert_status(409);
        assert!(refused.text.contains("cluster version"), "{}", refused.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binary, which `make upgrades` builds"]
async fn the_release_is_upgraded_under_load_and_takes_change_sets_once_its_version_is_raised() {
    let (released, release) = released_node();
    let tokens = Tokens::new();
    let mut cluster = Cluster::prepare(Settings::nodes(3).direct_writes().early_snapshots());
    cluster.run_from_now_on(&released, "CONFMAN_COMPARE_INTERVAL_SECONDS", "1");
    (0..3).for_each(|node| cluster.start_node(node));
    let admins = ["user:corp/ada", "user:corp/bob", "key:reader"];
    let admins = admins.map(|subject| Principal::parse(subject).expect("a subject"));
    let ready = cluster.ready(|body| {
        body.identity.issuers = vec![tokens.issuer()];
        body.root_admins = admins.to_vec();
    });
    let mut cluster = ready.await;
    let (ada, bob) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "bob"));
    let governance = json!({"inherit": true, "workflow": {"requireApproval": true, "minApprovers": 1}});
    let declared = ada.put("/namespaces/db", json!({"governance": governance})).await;
    declared.assert_status(200);
    let writer = Writer::start(&cluster);
    let set =
        json!({"namespace": "/db", "changes": [{"key": "host", "value": "db-1"}, {"key": "port", "value": 5432}]});

    roll(&mut cluster, Path::new(PROGRAM), "3600").await;
    expect_versions(&cluster, release.cluster_version, SUPPORTED).await;
    if release.cluster_version == 1 {
        expect_version_two_to_be_refused(&ada, &set).await;
    } else {
        // After a rollback, the release undoes a change set that this build published.
        let mut undoable = set.clone();
        undoable["undoWindow"] = json!("1h");
        let opened = ada.post("/publish-requests", &undoable).await.json();
        decide(&bob, &opened, "approve").await;
        roll(&mut cluster, &released, "3600").await;
        decide(&ada, &opened, "undo").await;
        ada.get("/config/db/host?consistency=linearizable")
            .await
            .assert_status(404);
    }

    roll(&mut cluster, Path::new(PROGRAM), "0").await;
    expect_versions(&cluster, SUPPORTED, SUPPORTED).await;
    let opened = ada.post("/publish-requests", &set).await;
    opened.assert_status(201);
    decide(&bob, &opened.json(), "approve").await;
    expect_replicas_to_agree(&cluster).await;

    let written = writer.stop().await;
    assert!(written > 50, "only {written} writes");
    for node in 0..3 {
        assert_reads(&cluster, node, written).await;
        for (key, value) in [("host", json!("db-1")), ("port", json!(5432))] {
            let path = format!("/config/db/{key}?consistency=linearizable");
            let answer = cluster.api(node).get(&path).await;
            assert_eq!(answer.json()["value"], value, "{key} on node {node}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the program of the next version, which `make upgrades` builds"]
async fn a_cluster_is_upgraded_under_load_and_goes_back_until_its_version_is_raised() {
    let next = PathBuf::from(std::env::var_os(NEXT).expect("CONFMAN_NEXT_PROGRAM says where the next version is"));
    let this = Path::new(PROGRAM);
    // Replicas that differ would stop.
    let settings = Settings::nodes(3).direct_writes().early_snapshots();
    let mut cluster = running(settings.with_variable("CONFMAN_COMPARE_INTERVAL_SECONDS", "1")).await;
    let writer = Writer::start(&cluster);

    roll(&mut cluster, &next, "3600").await;
    expect_versions(&cluster, SUPPORTED, SUPPORTED + 1).await;
    roll(&mut cluster, this, "3600").await;
    expect_versions(&cluster, SUPPORTED, SUPPORTED).await;
    roll(&mut cluster, &next, "0").await;
    eventually("what is new is used everywhere", async || {
        for node in 0..3 {
            metric(&cluster, node, NEW_COMMANDS).await?;
        }
        Ok::<_, String>(())
    })
    .await;
    expect_versions(&cluster, SUPPORTED + 1, SUPPORTED + 1).await;

    assert!(cluster.process(2).stop("-TERM").await.success());
    cluster.run_from_now_on(this, WINDOW, "0");
    let said = cluster.log(2).len();
    cluster.start_node(2);
    let refused = refusal(&mut cluster, 2, said).await;
    assert!(refused.contains("members cannot be downgraded"), "{refused}");
    assert!(
        refused.contains("Run the same Confman version as the other members"),
        "it says what to do: {refused}"
    );
    std::fs::remove_dir_all(cluster.path("data-2")).expect("the folder was there");
    cluster.start_node(2);
    let body = json!({"add": cluster.peer_address(2)});
    eventually("an old program is refused as a new member too", async || {
        let answer = post(&cluster, 0, "/admin/membership", &body).await;
        let is_refused = answer.status == 409 && answer.text.contains(&format!("supports cluster version {SUPPORTED}"));
        is_refused.then_some(()).ok_or(answer.text)
    })
    .await;

    cluster.kill(2);
    cluster.run_from_now_on(&next, WINDOW, "0");
    cluster.start_node(2);
    cluster.wait_ready(2).await;
    let written = writer.stop().await;
    assert!(written > 50, "only {written} writes");
    for node in 0..3 {
        assert_reads(&cluster, node, written).await;
    }
}
