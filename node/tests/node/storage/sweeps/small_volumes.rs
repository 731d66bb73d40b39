//! Tests sweeps on three nodes with little free space, while writes go on. With `CONFMAN_RELEASED` set, the tests run
//! against that release's node.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::problem::ProblemType;
use confman_launcher::wait::{ensure, eventually};
use reqwest::Method;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tempfile::TempDir;

use super::files::{large_value, wait_stored};
use super::volume::Volume;
use super::{Admins, bootstrap, version};
use crate::compatibility::released::released_node;
use crate::harness::bodies::schema;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::disk::{files_with, marker};
use crate::harness::http::HttpRequest;
use crate::observability::metrics::metric;
use crate::storage::recovery::file_url;

const NODES: [u8; 3] = [0, 1, 2];
/// The state has this many values of 192 KiB.
const VALUES: u32 = 144;
/// As on a real volume, the reserve is small beside the state.
const SMALL_RESERVE: u64 = 3 << 20;
const MISSING: &str = "confman_purge_missing_bytes";

#[derive(Clone, Copy, Debug)]
enum Maintenance {
    Erasure,
    Reencryption,
    Retention,
}

struct Site {
    cluster: Cluster,
    volumes: Vec<Volume>,
    admins: Admins,
    leader: u8,
    backups: TempDir,
}

impl Site {
    /// Starts a cluster with the secret in a blob file of each state and snapshot.
    async fn start(reserve: u64) -> Self {
        let backups = tempfile::tempdir().expect("a temporary folder");
        let settings = Settings::nodes(3)
            .direct_writes()
            .with_env("CONFMAN_BACKUP_URL", file_url(backups.path()))
            .with_env("CONFMAN_DISK_RESERVE_BYTES", reserve.to_string());
        let mut cluster = Cluster::prepare(settings);
        if std::env::var_os("CONFMAN_RELEASED").is_some() {
            cluster.set_binary_and_env(&released_node().0, "CONFMAN_LOG", "info");
        }
        let mut volumes = Vec::new();
        for node in NODES {
            volumes.push(Volume::mount(&cluster.data_dir(node)).await);
            cluster.start_node(node);
        }
        let (cluster, tokens) = Box::pin(bootstrap(cluster)).await;
        let leader = cluster.leader().await;
        let admins = Admins::new(&cluster, &tokens, leader);
        let site = Self {
            cluster,
            volumes,
            admins,
            leader,
            backups,
        };
        site.write_state().await;
        site
    }

    fn put_bytes(&self, key: &str, bytes: Vec<u8>) -> HttpRequest {
        let request = self.admins.ada.request(Method::PUT, &format!("/config/app/{key}"));
        request.body("application/octet-stream", bytes)
    }

    async fn write_state(&self) {
        self.admins.govern("/app", json!({})).await;
        self.put_bytes("secret", large_value(&marker("secret")))
            .await
            .assert_status(200);
        // Each blob is compressed alone, so the values may be equal.
        let blocks = (0..6144_u32).map(|number| Sha256::digest(number.to_le_bytes()).to_vec());
        let noise = blocks.collect::<Vec<_>>().concat();
        for number in 0..VALUES {
            self.put_bytes(&format!("bulk-{number}"), noise.clone())
                .await
                .assert_status(200);
        }
        for value in ["second", "third"] {
            let written = self.put_bytes("secret", value.into()).await;
            written.assert_status(200);
            self.cluster.wait_all_applied(written.index()).await;
        }
        for node in NODES {
            self.post(node, "/admin/snapshot").await.assert_status(200);
        }
        wait_stored(&self.cluster.data_dir(0).join("snapshots"), "blob", &marker("secret")).await;
    }

    fn post(&self, node: u8, path: &str) -> HttpRequest {
        self.cluster.api(node).request(Method::POST, path)
    }

    /// The report of `node` in the leader's admin status.
    async fn report(&self, node: u8) -> Value {
        let address = self.cluster.peer_address(node);
        eventually("the member answers", async || {
            let status = self.admins.ada.get("/admin/status").await.json();
            let mut members = status["members"].as_array().into_iter().flatten();
            let member = members.find(|member| member["address"] == address);
            let report = member.map(|member| member["report"].clone());
            report.filter(Value::is_object).ok_or("no report")
        })
        .await
    }

    /// Leaves `percent` of the state's size free on `node`, plus `extra` bytes.
    async fn fill(&self, node: u8, percent: u64, extra: u64) {
        let state = self.report(node).await["disk"]["stateBytes"].as_u64().expect("a size");
        let free = state * percent / 100 + extra;
        self.volumes[usize::from(node)].leave_free(free);
        eventually("the node has measured its volume", async || {
            let measured = self.report(node).await["disk"]["freeBytes"].as_u64();
            ensure(measured < Some(free + (1 << 20)), measured)
        })
        .await;
    }

    async fn begin(&self, maintenance: Maintenance) {
        match maintenance {
            Maintenance::Erasure => {
                self.admins.erase("/app", json!([version("/app", "secret", 1)])).await;
            }
            Maintenance::Reencryption => {
                let bulk = (0..VALUES / 4).map(|number| format!("bulk-{number}"));
                let keys = bulk.chain(["secret".to_owned()]);
                let properties: Value = keys.map(|key| (key, json!({"x-confman-encrypted": true}))).collect();
                self.admins
                    .govern("/app", schema(json!({"properties": properties})))
                    .await;
                self.admins.reencrypt("/app").await;
            }
            Maintenance::Retention => {
                let retention = json!({"historyRetention": {"versions": 2, "days": 0}});
                self.admins.govern("/app", retention).await;
            }
        }
        // A node that has not heard of the sweep has nothing pending either.
        let written = self.admins.ada.put("/config/begun", true).await;
        self.cluster.wait_all_applied(written.index()).await;
    }

    /// Awaits `wait` beside a steady stream of writes, all of which must succeed.
    async fn while_writing(&self, wait: impl Future<Output = ()>) {
        let mut ticks = tokio::time::interval(Duration::from_millis(50));
        let writer = async {
            for number in 0..u32::MAX {
                ticks.tick().await;
                let value = STANDARD.encode(Sha256::digest(number.to_le_bytes()));
                self.admins.ada.put("/config/busy", value).await.assert_status(200);
            }
        };
        tokio::select! {
            () = Box::pin(writer) => {}
            () = Box::pin(wait) => {}
        }
    }

    async fn is_purged(&self, node: u8) -> bool {
        let pending = metric(&self.cluster, node, "confman_sweeps_pending").await;
        pending.expect("the node runs") == 0
    }

    async fn lacks_space(&self, node: u8) -> bool {
        metric(&self.cluster, node, MISSING).await.is_ok_and(|bytes| bytes > 0)
    }

    fn assert_lacks_secret(&self, node: u8) {
        let found = files_with(&self.cluster.data_dir(node), &[marker("secret")]);
        assert!(found.is_empty(), "node {node} reports a purge, but has {found:?}");
    }

    async fn assert_all_purge(&self) {
        for node in NODES {
            let purged = eventually("the node has purged", async || ensure(self.is_purged(node).await, node));
            self.while_writing(purged).await;
            self.assert_lacks_secret(node);
        }
    }

    async fn assert_backup_is_clean(&self, node: u8) {
        let backup = self.post(node, "/admin/backup").retry_until(200, "").await.json();
        let name = backup["name"].as_str().expect("a name");
        let dir = self.backups.path().join(self.cluster.id.as_str()).join(name);
        let found = files_with(&dir, &[marker("secret")]);
        assert!(dir.exists() && found.is_empty(), "{found:?}");
    }

    /// Waits until every node has a snapshot after index `before` and has purged, or, with `may_wait`, one lacks space.
    /// The snapshot shows that a retention has run, which is not counted as pending before its purge.
    async fn wait_settled(&self, before: Option<u64>, may_wait: bool) {
        let settled = eventually("the sweep has ended or says why it waits", async || {
            let mut is_done = true;
            for node in NODES {
                if may_wait && self.lacks_space(node).await {
                    return Ok(());
                }
                is_done &= self.report(node).await["snapshotIndex"].as_u64() > before && self.is_purged(node).await;
            }
            ensure(is_done, "pending")
        });
        self.while_writing(settled).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn follower_without_room_reports_it_refuses_backups_and_resumes_after_restart() {
    let mut site = Box::pin(Site::start(SMALL_RESERVE)).await;
    let tight = site.cluster.follower().await;
    site.fill(tight, 60, 0).await;
    site.begin(Maintenance::Erasure).await;
    let reported = eventually("the follower says what it lacks", async || {
        if site.is_purged(tight).await {
            site.assert_lacks_secret(tight);
        }
        ensure(site.lacks_space(tight).await, "nothing")
    });
    site.while_writing(reported).await;
    let erased = site.cluster.api(tight).get("/config/app/secret?version=1");
    eventually("the value is hidden meanwhile", async || {
        let response = erased.clone().await;
        ensure(response.text.contains("was erased"), response.status)
    })
    .await;

    let report = site.report(tight).await;
    assert_eq!(report["isPurgePending"], true);
    assert!(report["purgeMissingBytes"].as_u64() > Some(0), "{report}");
    let shortage = format!("{} lacks", site.cluster.peer_address(tight));
    for node in [tight, site.leader] {
        // A refusal leaves out a member whose report is late.
        eventually("the refusal names the follower", async || {
            let refused = site.post(node, "/admin/backup").await;
            refused.assert_problem(ProblemType::Conflict);
            ensure(refused.text.contains(&shortage), refused.text)
        })
        .await;
    }

    site.cluster.kill(tight);
    site.volumes[usize::from(tight)].expand();
    site.cluster.start_ready(tight).await;
    let written = site.admins.ada.put("/config/restarted", true).await;
    site.cluster.wait_all_applied(written.index()).await;
    site.assert_all_purge().await;
    site.assert_backup_is_clean(tight).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn erasure_of_large_values_needs_room_for_only_one_copy() {
    let site = Box::pin(Site::start(SMALL_RESERVE)).await;
    for node in NODES {
        site.fill(node, 130, SMALL_RESERVE).await;
    }
    site.begin(Maintenance::Erasure).await;
    site.assert_all_purge().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes minutes; run `make suite NAME=small-volumes`"]
async fn maintenance_ends_or_waits_at_each_fill_level() {
    const RESERVE: u64 = 32 << 20;
    for maintenance in [Maintenance::Erasure, Maintenance::Reencryption, Maintenance::Retention] {
        for percent in [60, 100, 140, 200, 400] {
            eprintln!("{maintenance:?} with the reserve and {percent}% of the state free");
            let site = Box::pin(Site::start(RESERVE)).await;
            for node in NODES {
                site.fill(node, percent, RESERVE).await;
            }
            let before = site.report(site.leader).await["lastLogIndex"].as_u64();
            site.begin(maintenance).await;
            site.wait_settled(before, percent < 400).await;
            for volume in &site.volumes {
                volume.expand();
            }
            site.wait_settled(before, false).await;
            site.assert_all_purge().await;
            site.assert_backup_is_clean(site.leader).await;
        }
    }
}
