//! Compatibility tests: this build must open the volumes, backup and audit export recorded from each release, and
//! return the same responses.

mod floor;
mod owned;
mod record;
mod shipped_log;
mod version_eight;
mod version_five;
mod version_four;
mod version_nine;
mod version_seven;
mod version_six;
mod version_ten;
mod version_three;
mod version_two;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use confman_core::cluster_version::MIN_SERVING_VERSION;
use confman_core::rollout_settings::{RolloutSettings, SAFEGUARDS_LABEL};
use confman_launcher::processes::workspace_binary;
use confman_launcher::wait::eventually;
use confman_node::cli::dev::DevUsers;
use confman_node::tasks::webhooks::Options;
use confman_store::codec::SUPPORTED_CLUSTER_VERSION;
use serde_json::{Map, Value, json};
use tempfile::TempDir;

use crate::harness::cluster::{Cluster, NODE_BINARY, Settings};
use crate::harness::grants::grant;
use crate::harness::http::HttpResponse;
use crate::observability::metrics::scrape;
use crate::replication::membership::status;
use crate::storage::recovery::{assert_audit_chain_valid, file_url, new_cluster, output_text, run_node_command, start};

const TESTDATA: &str = "../e2e/testdata";
const CLUSTER_ID: &str = "00000000-0000-4000-8000-000000075f58";

/// A line of `e2e/testdata/releases.txt`.
#[derive(Clone, Copy)]
pub(crate) struct Release {
    pub(crate) version: &'static str,
    pub(crate) cluster_version: u16,
}

impl Release {
    /// Oldest first.
    fn all() -> impl Iterator<Item = Self> {
        include_str!("../../../../e2e/testdata/releases.txt")
            .lines()
            .map(|line| {
                let words: Vec<_> = line.split(' ').collect();
                Self {
                    version: words[0],
                    cluster_version: words[2].parse().expect("a cluster version"),
                }
            })
    }

    fn archive(self) -> String {
        format!("{TESTDATA}/{}/data.tar.gz", self.version)
    }
}

/// Returns the binary in `CONFMAN_RELEASED`, built by `e2e/suites/released`, and its release.
pub(crate) fn released_node() -> (PathBuf, Release) {
    let directory = std::env::var_os("CONFMAN_RELEASED").expect("CONFMAN_RELEASED is set");
    let node = Path::new(&directory).join("confman-node");
    let printed = output_text(&Command::new(&node).arg("--version").output().expect("the node runs"));
    let release = Release::all().find(|release| printed.split_whitespace().last() == Some(release.version));
    (node, release.expect("releases.txt lists it"))
}

fn run(command: &mut Command) {
    let output = command.output().expect("the command starts");
    assert!(output.status.success(), "{command:?}: {}", output_text(&output));
}

async fn idempotent_write(cluster: &Cluster) -> HttpResponse {
    let request = cluster.api(0).put("/config/open/once", 1);
    request.header("idempotency-key", "recorded-once").await
}

async fn post_as(cluster: &Cluster, token: &str, path: &str, body: &Value) -> Value {
    let response = cluster.api(0).with_token(token).post(path, body).await;
    assert!(response.status < 300, "{path}: {}", response.text);
    response.json()
}

struct Recording {
    release: Release,
    directory: TempDir,
}

impl Recording {
    fn all() -> impl Iterator<Item = Self> {
        Release::all().map(Self::unpack)
    }

    fn unpack(release: Release) -> Self {
        // Identifies the release in the output of a failed test.
        eprintln!("recording of release {}", release.version);
        let directory = tempfile::tempdir().expect("a temporary directory");
        run(Command::new("tar")
            .args(["-xzf", &release.archive(), "-C"])
            .arg(directory.path()));
        Self { release, directory }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn people(&self) -> DevUsers {
        DevUsers::load(self.directory.path()).expect("the key was recorded")
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).expect("the file was recorded")
    }

    /// Returns the release's recorded responses by path.
    fn responses(&self) -> BTreeMap<String, Value> {
        let mut responses = serde_json::from_str(&self.read("responses.json")).expect("JSON");
        if self.release.cluster_version == 2 {
            version_two::flag_plain_secret(&mut responses);
        }
        if self.release.cluster_version == 5 {
            version_five::correct_replaced(&mut responses);
        }
        if self.release.cluster_version == 7 {
            responses
                .values_mut()
                .for_each(version_seven::forget_approvals_of_reverts);
        }
        responses
    }

    async fn open(&self, volume: &str, settings: Settings) -> Cluster {
        let mut cluster = Cluster::prepare_with_id(settings, CLUSTER_ID);
        std::fs::rename(self.path(volume), cluster.data_dir(0)).expect("the volume was recorded");
        start(&mut cluster).await;
        cluster
    }

    async fn assert_responses(&self, cluster: &Cluster, applies: impl Fn(&str) -> bool) {
        // Waits until the log has been replayed.
        cluster.api(0).get("/config?consistency=linearizable").await;
        let responses = self.responses();
        assert!(responses.len() > 50, "{} responses", responses.len());
        for (path, recorded) in responses.iter().filter(|(path, _)| applies(path)) {
            let response = cluster.api(0).get(path).await;
            // The key is only an admin, and granting it secrets would change other responses.
            let is_refused_secret = response.status == 403 && response.text.contains("secretReader");
            if is_refused_secret {
                continue;
            }
            assert_contains(&response.json(), recorded, path);
        }
        if self.release.cluster_version >= 4 {
            Box::pin(version_four::assert_served_alike(self, cluster)).await;
        }
        assert_audit_chain_valid(cluster).await;
        let issued = cluster.api(0).with_key(&self.read("issued-key"));
        let read = issued.get("/config/open/text").await;
        assert_eq!(read.status, 200, "an issued API key still works");
    }
}

/// Asserts that `found` equals `recorded`, except that objects may have gained fields.
fn assert_contains(found: &Value, recorded: &Value, at: &str) {
    match (found, recorded) {
        (Value::Object(found), Value::Object(recorded)) => {
            for (name, value) in &without_rollout_label(found, recorded, at) {
                // From cluster version 5 on, a machine that is a publisher may reject any request but its own.
                let was_refused_as_machine = name == "reject" && value["code"] == "notHuman";
                if was_refused_as_machine && found.get(name).is_none_or(|now| now["code"] == "selfApproval") {
                    continue;
                }
                // Releases up to 0.9 masked the diff from an erased version as a secret's. Now its old side is unknown.
                if name == "diff" && value["masked"] == true && !found.contains_key(name) {
                    continue;
                }
                assert!(found.contains_key(name), "{at}: {name} is missing from {found:?}");
                let mut value = value.clone();
                // Releases up to 0.9 worded the last step of a rollout otherwise.
                if let (Some(text), "message") = (value.as_str(), name.as_str())
                    && let Some(changes) = text.strip_prefix("delivered ")
                {
                    value = json!(format!("every reader can now get {changes}"));
                }
                // Releases up to 0.9 also listed the users of another realm, who cannot approve.
                if let (Value::Array(subjects), "eligibleApprovers") = (&mut value, name.as_str()) {
                    let is_of_dev = |subject: &Value| subject.as_str().is_some_and(|it| it.starts_with("user:dev/"));
                    let now = found[name].as_array().expect("a list");
                    subjects.retain(|subject| now.iter().any(|listed| is_of_dev(listed) == is_of_dev(subject)));
                }
                assert_contains(&found[name], &value, &format!("{at} .{name}"));
            }
        }
        (Value::Array(found), Value::Array(recorded)) if found.len() == recorded.len() => {
            for (index, (found, recorded)) in found.iter().zip(recorded).enumerate() {
                assert_contains(found, recorded, &format!("{at}[{index}]"));
            }
        }
        _ => assert_eq!(found, recorded, "{at}"),
    }
}

/// If `recorded` has the label of the rollout settings and `found` does not, asserts that the fields of `found` hold the
/// same rules. Returns the members that are left to compare.
fn without_rollout_label(found: &Map<String, Value>, recorded: &Map<String, Value>, at: &str) -> Map<String, Value> {
    let label = |settings: &Map<String, Value>| settings.get("labels")?.get(SAFEGUARDS_LABEL).cloned();
    let mut rest = recorded.clone();
    if let (Some(Value::String(text)), None) = (label(recorded), label(found)) {
        let in_label: RolloutSettings = serde_json::from_str(&text).expect("rules in the label");
        let in_fields: RolloutSettings = serde_json::from_value(json!(found)).expect("rules in the fields");
        assert_eq!(in_fields, in_label, "{at}");
        let labels = rest["labels"].as_object_mut().expect("labels");
        labels.remove(SAFEGUARDS_LABEL);
        if labels.is_empty() {
            rest.remove("labels");
        }
        rest.remove("safeguardsDigest");
    }
    rest
}

/// Checks every recorded response, then completes the requests that the release left open.
async fn assert_unchanged_and_usable(recording: &Recording, cluster: &Cluster) {
    recording.assert_responses(cluster, |_| true).await;
    let webhooks = cluster.api(0).get("/namespaces/open:webhooks").await;
    let target = &webhooks.json()["status"][0];
    let deliveries = ["pending", "dead"].map(|state| target[state].as_u64().expect("a count"));
    assert_eq!(deliveries.iter().sum::<u64>(), 1, "{target}");

    let path = format!("/publish-requests/{}", recording.read("open-request"));
    let digest = &recording.responses()[&path]["digest"];
    let bob = recording.people().issue_token("bob");
    let approved = post_as(cluster, &bob, &format!("{path}/approve"), &json!({"digest": digest})).await;
    assert_eq!(approved["state"], "Published");
    let admins = ["ada", "bob"].map(|name| cluster.api(0).with_token(&recording.people().issue_token(name)));
    Box::pin(grant(admins.each_ref(), "/vault", "viewer", &["key:reader"])).await;
    let secret = cluster.api(0).get("/config/vault/password").await.json();
    assert_eq!((&secret["value"], &secret["version"]), (&json!("second"), &json!(2)));
    if recording.release.cluster_version >= 2 {
        version_two::finish(recording, cluster).await;
    }
    if recording.release.cluster_version >= 3 {
        version_three::finish(recording, cluster).await;
    }
    if recording.release.cluster_version >= 4 {
        Box::pin(version_four::finish(recording, cluster)).await;
    }
    if recording.release.cluster_version >= 5 {
        Box::pin(version_five::assert_content_is_validated(cluster)).await;
    }
    if recording.release.cluster_version >= 6 {
        Box::pin(version_six::finish(recording, cluster)).await;
    }
    if recording.release.cluster_version >= 7 {
        Box::pin(version_seven::finish(recording, cluster)).await;
    }
    if recording.release.cluster_version >= 8 {
        Box::pin(version_eight::finish(recording, cluster)).await;
    }
    if recording.release.cluster_version >= 9 {
        version_nine::finish(cluster).await;
    }
    if recording.release.cluster_version >= 10 {
        Box::pin(version_ten::finish(cluster, &recording.people())).await;
    }
    assert_audit_chain_valid(cluster).await;

    let metrics = scrape(cluster, 0).await.expect("metrics").text;
    for declaration in recording.read("metrics.txt").lines() {
        assert!(metrics.lines().any(|line| line == declaration), "{declaration}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn released_volume_state_reads_unchanged() {
    for recording in Recording::all() {
        let cluster = recording.open("stopped", Settings::nodes(1)).await;
        assert_unchanged_and_usable(&recording, &cluster).await;
        let version = status(&cluster, 0).await.cluster_version;
        assert_eq!(version, recording.release.cluster_version.max(MIN_SERVING_VERSION));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn released_log_replays_to_same_state_at_newest_cluster_version() {
    for recording in Recording::all() {
        let settings = Settings::nodes(1).with_env("CONFMAN_ROLLBACK_WINDOW_SECONDS", "0");
        let mut cluster = recording.open("killed", settings).await;
        eventually("the cluster version is raised", async || {
            let version = status(&cluster, 0).await.cluster_version;
            (version == SUPPORTED_CLUSTER_VERSION).then_some(()).ok_or(version)
        })
        .await;
        recording.assert_responses(&cluster, |_| true).await;
        // Restart to replay the release's entries together with the one that raised the version.
        cluster.kill(0);
        start(&mut cluster).await;
        assert_unchanged_and_usable(&recording, &cluster).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dev_mode_opens_released_volume() {
    for recording in Recording::all() {
        std::fs::rename(recording.path("stopped"), recording.path("node")).expect("the volume was recorded");
        std::fs::write(recording.path("cluster-id"), CLUSTER_ID).expect("a writable directory");
        let key = "confman_test_0123456789abcdef0123456789abcdef";
        let started = confman_node::cli::dev::start(recording.directory.path(), 0, key, Options::default()).await;
        let node = started.expect("the node starts");
        let cluster = node.app().reader.state().cluster().expect("the recorded cluster");
        assert_eq!(cluster.cluster_id.as_str(), CLUSTER_ID);
        // Recorded from cluster version 3 on, and not raised by an upgrade.
        let created_at = Some(recording.release.cluster_version).filter(|version| *version >= 3);
        assert_eq!(cluster.initial_version, created_at);
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn released_backup_restores() {
    for recording in Recording::all() {
        let mut cluster = new_cluster();
        let backup_url = file_url(&recording.path("backups"));
        let restored = run_node_command(&cluster, &["restore", "--backup-url", &backup_url], &[]);
        assert!(restored.status.success(), "{}", output_text(&restored));
        start(&mut cluster).await;
        // A restore withdraws open requests and audits the withdrawal, so those responses differ.
        let is_kept = |path: &str| !path.starts_with("/publish-requests") && !path.starts_with("/audit");
        recording.assert_responses(&cluster, is_kept).await;
    }
}

#[test]
fn released_audit_export_verifies() {
    let independent = workspace_binary("audit-verifier").expect("the independent verifier");
    for recording in Recording::all() {
        let mut exports = vec![recording.path("audit.jsonl")];
        if recording.release.cluster_version >= 4 {
            exports.push(recording.path(version_four::ERASED_EXPORT_FILE));
        }
        if recording.release.cluster_version >= 7 {
            exports.extend([version_seven::FULL_EXPORT_FILE, owned::EXPORT_FILE].map(|name| recording.path(name)));
        }
        for export in &exports {
            run(Command::new(NODE_BINARY).args(["audit", "verify"]).arg(export));
            run(Command::new(&independent).arg(export));
        }
    }
}
