//! A backup destination of a cluster of its own, recorded for releases at cluster version 10 or later. It has one full
//! backup, and the log that the leader shipped after it.

use std::path::Path;

use confman_core::principal::Principal;
use confman_launcher::wait::{ensure, eventually};
use confman_node::cli::dev::DevUsers;
use reqwest::Method;
use serde_json::{Value, json};

use super::record::{create, send};
use super::{CLUSTER_ID, Recording, Release, version_ten};
use crate::harness::cluster::{Cluster, Settings};
use crate::storage::recovery::{
    assert_audit_chain_valid, assert_succeeded, back_up, file_url, new_cluster, put, run_node_command, start, value,
    verify_backups,
};

const DESTINATION: &str = "shipped";
/// Holds the backup's name, a log index between two segments, and the API keys.
const FACTS_FILE: &str = "shipped.json";
/// In a namespace of its own, because a write to `/` needs approval once a child does.
const STEP_KEY: &str = "progress/step";

/// Runs the released `node`, and writes its destination to `out`.
pub(super) async fn record(node: &Path, people: &DevUsers, out: &Path) {
    let destination = out.join(DESTINATION);
    let mut cluster = Cluster::prepare_with_id(Settings::nodes(1).direct_writes(), CLUSTER_ID);
    cluster.set_binary_and_env(node, "CONFMAN_BACKUP_URL", &file_url(&destination));
    cluster.start_node(0);
    let mut body = cluster.bootstrap_request();
    body.root_admins.push(Principal::api_key("reader"));
    body.root_admins.extend(DevUsers::principals());
    body.identity = people.identity();
    cluster.bootstrap(&body).await;
    cluster.wait_ready(0).await;

    let mut facts = json!({});
    for name in ["kept", "revoked"] {
        let key = json!({"name": name, "environment": "test"});
        facts[name] = send(&cluster, Method::POST, "/keys", Some(key)).await["key"].take();
    }
    create(&cluster, "/progress", json!({"governance": {}})).await;
    send(&cluster, Method::POST, "/admin/snapshot", None).await;
    put(&cluster, STEP_KEY, "backed up").await;
    let backup = back_up(&cluster).await;
    assert!(backup.snapshot_index > 0, "{backup:?}");
    facts["backup"] = json!(backup.name);

    // With a schedule from the start, the only backup would be that of the empty cluster.
    assert!(cluster.process(0).stop("TERM").await.success());
    cluster.set_binary_and_env(node, "CONFMAN_BACKUP_INTERVAL_SECONDS", "86400");
    start(&mut cluster).await;
    facts["earlier"] = json!(ship(&cluster, &destination, "earlier").await);
    Box::pin(version_ten::record(&cluster, people)).await;
    send(&cluster, Method::DELETE, "/keys/revoked", None).await;
    ship(&cluster, &destination, "newest").await;
    cluster.kill(0);

    let folders = file_names(&destination.join(CLUSTER_ID));
    assert_eq!(folders.len(), 2, "one backup and the log: {folders:?}");
    std::fs::write(out.join(FACTS_FILE), facts.to_string()).expect("the file can be written");
}

fn file_names(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).into_iter().flatten();
    let names = entries.map(|entry| entry.expect("an entry").file_name());
    names.map(|name| name.to_string_lossy().into_owned()).collect()
}

/// Writes `step`, and returns its log index once a segment has it.
async fn ship(cluster: &Cluster, destination: &Path, step: &str) -> u64 {
    let index = put(cluster, STEP_KEY, step).await;
    eventually("the log is shipped", async || {
        let names = file_names(&destination.join(CLUSTER_ID).join("log"));
        // A segment's name starts with its last index. An unfinished one has an extension.
        let finished = names.iter().filter(|name| !name.contains('.'));
        let ends = finished.filter_map(|name| name.split('-').next()?.parse::<u64>().ok());
        ensure(ends.max() >= Some(index), names)
    })
    .await;
    index
}

fn recordings() -> impl Iterator<Item = Recording> {
    let releases = Release::all().filter(|release| release.cluster_version >= 10);
    releases.map(Recording::unpack)
}

fn read_facts(recording: &Recording) -> Value {
    serde_json::from_str(&recording.read(FACTS_FILE)).expect("JSON")
}

/// Restores the point that `options` name, which must be that of `step`. The last segment's revocation holds at any point.
async fn restore(recording: &Recording, options: &[&str], step: &str) -> Cluster {
    let mut cluster = new_cluster();
    let url = file_url(&recording.path(DESTINATION));
    let arguments = [&["restore", "--backup-url", url.as_str()], options].concat();
    assert_succeeded(&run_node_command(&cluster, &arguments, &[]));
    start(&mut cluster).await;
    assert_eq!(value(&cluster, STEP_KEY).await, Some(json!(step)));
    assert_audit_chain_valid(&cluster).await;

    let facts = read_facts(recording);
    for (name, status) in [("kept", 200), ("revoked", 401)] {
        let holder = cluster.api(0).with_key(facts[name].as_str().expect("a key"));
        holder.get("/whoami").await.assert_status(status);
    }
    cluster
}

#[tokio::test(flavor = "multi_thread")]
async fn released_shipped_log_restores_the_changes_after_its_backup() {
    for recording in recordings() {
        assert_succeeded(&verify_backups(&file_url(&recording.path(DESTINATION))));
        let cluster = restore(&recording, &[], "newest").await;
        Box::pin(version_ten::finish(&cluster, &recording.people())).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn released_shipped_log_restores_an_earlier_point_with_later_revocations() {
    for recording in recordings() {
        let facts = read_facts(&recording);
        let (backup, index) = (facts["backup"].as_str().expect("a name"), facts["earlier"].to_string());
        for (options, step) in [
            (["--backup", backup], "backed up"),
            (["--at-index", index.as_str()], "earlier"),
        ] {
            let cluster = restore(&recording, &options, step).await;
            cluster.api(0).get("/namespaces/granted").await.assert_status(404);
        }
    }
}
