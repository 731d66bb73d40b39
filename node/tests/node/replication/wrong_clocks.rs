//! Tests with libfaketime that a wrong wall clock on every node does no lasting damage.

use confman_api::problem::ProblemType;
use confman_core::ids::{Period, Timestamp};
use confman_node::time::now;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::access::identity::{TokenIssuer, cluster_with_settings};
use crate::delivery::temporary::with_options;
use crate::harness::bodies::request_path;
use crate::harness::cluster::{Cluster, Settings};

const YEAR: u32 = 365 * 86_400;

/// The wall clock that all nodes share. Their monotonic clocks stay accurate.
struct FakeClock(TempDir);

impl FakeClock {
    fn set_ahead(&self, seconds: u32) {
        let next = self.0.path().join("next");
        std::fs::write(&next, format!("+{seconds}\n")).expect("the offset can be written");
        std::fs::rename(next, self.0.path().join("offset")).expect("the offset can be replaced");
    }
}

async fn start(tokens: &TokenIssuer, nodes: u8) -> (Cluster, FakeClock) {
    let clock = FakeClock(tempfile::tempdir().expect("a temporary folder"));
    clock.set_ahead(0);
    let folders = std::fs::read_dir("/usr/lib").expect("system libraries").flatten();
    let mut libraries = folders.map(|folder| folder.path().join("faketime/libfaketimeMT.so.1"));
    let library = libraries
        .find(|path| path.exists())
        .expect("the Debian package faketime is installed");
    let settings = Settings::nodes(nodes)
        .direct_writes()
        .fast_elections()
        .with_env("LD_PRELOAD", library.to_string_lossy())
        .with_env(
            "FAKETIME_TIMESTAMP_FILE",
            clock.0.path().join("offset").to_string_lossy(),
        )
        .with_env("FAKETIME_DONT_FAKE_MONOTONIC", "1")
        .with_env("FAKETIME_NO_CACHE", "1")
        .with_env("NO_FAKE_STAT", "1");
    let cluster = cluster_with_settings(tokens, settings).await;
    let governance = json!({"inherit": true, "roles": {"publisher": ["key:reader"]}});
    tokens.api(&cluster, "ada").put_namespace("/apps", governance).await;
    (cluster, clock)
}

/// Writes `value`, and returns whether its audit event is dated in the future.
async fn is_written_ahead(cluster: &Cluster, value: u8) -> bool {
    let api = cluster.api(0);
    let written = api.put("/config/apps/rate", value).await;
    assert!(written.status < 300, "{}", written.text);
    cluster.wait_all_applied(written.index()).await;
    let times = api.get("/audit/apps?limit=1").await.item_fields("time");
    let time = Timestamp::parse(times[0].as_str().expect("a text")).expect("a time");
    time > Period::from_secs(60).end_from(now())
}

#[tokio::test(flavor = "multi_thread")]
async fn brief_jump_stays_out_of_the_log() {
    for nodes in [1, 3] {
        let (cluster, clock) = Box::pin(start(&TokenIssuer::new(), nodes)).await;
        clock.set_ahead(YEAR);
        assert!(!is_written_ahead(&cluster, 1).await);
        cluster
            .wait_logged(cluster.leader().await, "the clock jumped ahead")
            .await;
        clock.set_ahead(0);
        assert!(!is_written_ahead(&cluster, 2).await);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn time_from_a_wrong_start_is_reported_keeps_freezes_and_can_be_reset() {
    for nodes in [1, 3] {
        let tokens = TokenIssuer::new();
        let (mut cluster, clock) = Box::pin(start(&tokens, nodes)).await;
        for node in 0..nodes {
            cluster.kill(node);
        }
        clock.set_ahead(2 * YEAR);
        for node in 0..nodes {
            cluster.start_node(node);
        }
        cluster.wait_ready(0).await;
        assert!(is_written_ahead(&cluster, 1).await, "a restart is no jump");
        clock.set_ahead(0);

        let (ada, bob) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "bob"));
        ada.get("/admin/status").await.assert_contains("logTimeAheadSeconds");
        tokens
            .api(&cluster, "pat")
            .get("/now")
            .await
            .assert_contains("logTimeAheadSeconds");
        ada.put_namespace("/apps/sale", json!({"inherit": true})).await;
        // With a value of its own, its freeze does not stop the writes to its parent.
        let own = cluster.api(0).put("/config/apps/sale/rate", 0).await;
        assert!(own.status < 300, "{}", own.text);
        let freeze = json!({"freeze": {"until": Period::from_secs(3600).end_from(now())}});
        ada.put("/namespaces/apps/sale:freeze", freeze).await.assert_status(200);
        let refused = cluster.api(0).put("/config/apps/sale/rate", 1).await;
        refused.assert_problem(ProblemType::Conflict);
        refused.assert_contains("is frozen until");

        for (admin, done) in [(&ada, false), (&bob, true)] {
            let answer = admin.post("/admin/reset-time", json!({"time": now()})).await;
            assert_eq!(answer.json(), json!({"done": done}));
        }
        let restore = json!({"namespace": "/apps", "restoreTo": now()});
        let restored = ada.post("/publish-requests", restore).await;
        restored.assert_contains("already has the values");
        assert!(!is_written_ahead(&cluster, 2).await);
        ada.get("/admin/status").await.assert_omits("logTimeAheadSeconds");
        for (query, is_sorted) in [("?from=2000-01-01T00:00:00Z", true), ("", false)] {
            let export = ada
                .get(&format!("/audit{query}"))
                .header("accept", "application/x-ndjson")
                .await;
            export.assert_contains(&format!(r#""filtered":{is_sorted}}}"#));
            let lines = export
                .text
                .lines()
                .map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
            let times = lines.filter_map(|line| line["time"].as_str().map(str::to_owned));
            assert_eq!(times.is_sorted(), is_sorted, "only a whole export has the wrong times");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn activation_after_a_jump_warns_that_it_ends_early() {
    let tokens = TokenIssuer::new();
    let (cluster, clock) = Box::pin(start(&tokens, 1)).await;
    let (ada, bob) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "bob"));
    let body = with_options(json!({"pay": false}), json!({"namespace": "/apps", "standby": "off"}));
    let submitted = ada.post("/publish-requests", body).await;
    submitted.assert_status(201);
    let standby = submitted.json();
    if standby["state"] == "PendingReview" {
        bob.decide(&standby, "approve").await.assert_status(200);
    }
    let path = format!("{}/activate", request_path(&standby));
    ada.post(&path, json!({"for": "10m"})).await.assert_omits("EndsEarly");
    // The tokens outlast this jump.
    clock.set_ahead(240);
    ada.post(&path, json!({"for": "20m"}))
        .await
        .assert_contains("EndsEarly");
}
