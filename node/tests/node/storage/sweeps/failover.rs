//! Tests that a new leader finishes the sweep during which the old one was killed.

use std::time::Instant;

use confman_launcher::wait::DEADLINE;
use serde_json::{Value, json};

use super::files::{wait_gone, wait_stored};
use super::{Admins, start, version, wait_purged};
use crate::harness::bodies::schema;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::disk::marker;
use crate::observability::metrics::metric;
use crate::storage::recovery::assert_audit_chain_valid;

/// With two versions each, a sweep takes more than fifteen steps.
const KEYS: usize = 1000;
const STEPS_METRIC: &str = "confman_apply_duration_seconds_count{command=\"sweep-rows\"}";

/// Three nodes on which every key of `/app` had the marker, and now has another value.
struct Fixture {
    cluster: Cluster,
    /// Clients of a follower.
    admins: Admins,
    leader: u8,
    served: String,
}

impl Fixture {
    async fn start() -> Self {
        let settings = Settings::nodes(3).fast_elections();
        let (cluster, tokens) = start(settings.with_env("CONFMAN_ELECTION_TIMEOUT_MILLISECONDS", "1500")).await;
        let (leader, follower) = (cluster.leader().await, cluster.follower().await);
        let admins = Admins::new(&cluster, &tokens, follower);
        admins.govern("/app", json!({})).await;
        for value in [marker("old"), "clean".to_owned()] {
            let values = (0..KEYS).map(|number| (format!("k{number:03}"), value.clone()));
            admins.publish("/app", values.collect::<Value>()).await;
        }
        wait_stored(&cluster.data_dir(leader), "log", &marker("old")).await;
        let served = read_served(&cluster, leader).await;
        assert_eq!(served.matches("=clean").count(), KEYS);
        Self {
            cluster,
            admins,
            leader,
            served,
        }
    }

    /// Kills the leader after the first step of the sweep, and restarts it once the sweep has finished.
    async fn interrupt(&mut self) {
        let (cluster, leader) = (&mut self.cluster, self.leader);
        let term = cluster.status(leader).await.expect("a status").term;
        let deadline = Instant::now() + DEADLINE;
        // Polls without a pause, to come before the last step.
        while metric(cluster, leader, STEPS_METRIC).await.unwrap_or(0) == 0 {
            assert!(Instant::now() < deadline, "the sweep does not start");
        }
        cluster.kill(leader);
        let end = self.admins.wait_finished().await;
        assert!(end["term"].as_u64() > Some(term), "it ended before the kill: {end}");
        cluster.start_ready(leader).await;
        wait_purged(cluster, &end).await;
        wait_gone(cluster, &[marker("old")]).await;
        for node in 0..3 {
            assert_eq!(read_served(cluster, node).await, self.served, "node {node}");
        }
        assert_audit_chain_valid(cluster).await;
    }
}

async fn read_served(cluster: &Cluster, node: u8) -> String {
    let read = cluster.api(node).get("/effective/app?consistency=linearizable");
    read.header("accept", "text/x-dotenv").await.text
}

#[tokio::test(flavor = "multi_thread")]
async fn new_leader_finishes_interrupted_erasure() {
    let mut fixture = Fixture::start().await;
    let targets = json!([version("/app", "k000", 1)]);
    fixture.admins.erase("/app", targets.clone()).await;
    fixture.interrupt().await;

    let restarted = fixture.cluster.api(fixture.leader);
    let body = json!({"namespace": "/app", "targets": targets});
    let left = restarted.post("/erasures?dryRun=true", body).await;
    assert_eq!(left.json()["copies"], json!([]), "{}", left.text);
    for key in ["k000", "k500", "k999"] {
        let history = restarted.get(&format!("/history/app/{key}")).await;
        assert_eq!(history.item_fields("erased"), [Value::Null, json!(true)], "{key}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn new_leader_finishes_interrupted_reencryption() {
    let mut fixture = Fixture::start().await;
    let marked = schema(json!({"patternProperties": {"^k": {"x-confman-encrypted": true}}}));
    fixture.admins.grant_secrets().await;
    fixture.admins.govern("/app", marked).await;
    fixture.admins.reencrypt("/app").await;
    fixture.interrupt().await;

    let restarted = fixture.cluster.api(fixture.leader);
    let keys = restarted.get("/admin/encryption-keys").await.json();
    assert_eq!(keys["plain"], json!({"versions": 0, "otherCopies": 0}), "{keys}");
    assert_eq!(keys["items"][0]["usage"]["versions"], 2 * KEYS, "{keys}");
    for key in ["k000", "k500", "k999"] {
        let old = restarted.get(&format!("/config/app/{key}?version=1")).await;
        assert_eq!(old.json()["value"], marker("old"), "{key}");
    }
}
