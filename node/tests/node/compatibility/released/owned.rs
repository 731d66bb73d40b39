//! A second cluster, recorded for releases at cluster version 7 or later. Ada owns it, so its requests are unreviewed.

use std::collections::BTreeMap;
use std::path::Path;

use confman_core::principal::Principal;
use confman_launcher::wait::eventually;
use confman_node::cli::dev::DevUsers;
use serde_json::{Value, json};

use super::record::copy;
use super::version_seven::FULL_EXPORT;
use super::version_two::Team;
use super::{CLUSTER_ID, Recording, Release, assert_contains};
use crate::harness::bodies::request_path;
use crate::harness::cluster::{Cluster, Settings};
use crate::storage::recovery::start;

pub(super) const EXPORT_FILE: &str = "audit-owned.jsonl";
const RESPONSES_FILE: &str = "owned-responses.json";
const KILLED_VOLUME: &str = "owned-killed";
const STOPPED_VOLUME: &str = "owned-stopped";

/// Runs the released `node`, and writes its volumes, responses and audit export to `out`.
pub(super) async fn record(node: &Path, people: &DevUsers, out: &Path) {
    let mut cluster = Cluster::prepare_with_id(Settings::nodes(1), CLUSTER_ID);
    cluster.set_binary_and_env(node, "CONFMAN_BACKUP_INTERVAL_SECONDS", "0");
    cluster.start_node(0);
    let owner = Principal::parse("user:dev/ada").expect("a subject");
    let mut body = cluster.bootstrap_request();
    body.identity = people.identity();
    body.identity.owner = Some(owner.clone());
    body.root_admins = vec![owner];
    cluster.bootstrap(&body).await;
    cluster.wait_ready(0).await;

    let team = Team::new(&cluster, people);
    team.ada.put_namespace("/app", json!({})).await;
    publish_alone(&team, 1).await;
    grant_alone(&team, "publisher").await;
    let request = request_path(&publish_alone(&team, 2).await);
    let mut responses = BTreeMap::new();
    for path in [
        "/admin/identity",
        "/audit",
        "/history/app/rate",
        "/namespaces/app",
        "/publish-requests",
        request.as_str(),
    ] {
        let response = team.ada.get(path).await;
        response.assert_status(200);
        responses.insert(path, response.json());
    }
    let export = team.ada.get(FULL_EXPORT).header("accept", "application/x-ndjson").await;
    export.assert_status(200);
    std::fs::write(out.join(EXPORT_FILE), &export.text).expect("the file can be written");
    std::fs::write(out.join(RESPONSES_FILE), json!(responses).to_string()).expect("the file can be written");

    cluster.kill(0);
    copy(&cluster.data_dir(0), &out.join(KILLED_VOLUME));
    start(&mut cluster).await;
    await_replay(&team).await;
    let snapshot = team.ada.request(reqwest::Method::POST, "/admin/snapshot").await;
    assert!(snapshot.status < 300, "{}", snapshot.text);
    assert!(cluster.process(0).stop("TERM").await.success());
    copy(&cluster.data_dir(0), &out.join(STOPPED_VOLUME));
}

async fn publish_alone(team: &Team, rate: u8) -> Value {
    let request = team
        .submit(json!({"namespace": "/app", "key": "rate", "value": rate}))
        .await;
    assert_eq!(request["state"], "Published");
    request
}

async fn grant_alone(team: &Team, role: &str) {
    let governance = json!({"roles": {role: ["user:dev/bob"]}});
    team.ada.put_namespace("/app", governance).await;
}

async fn await_replay(team: &Team) {
    eventually("the log is replayed", async || {
        let rate = team.ada.get("/config/app/rate?consistency=linearizable").await.json();
        (rate["value"] == 2).then_some(()).ok_or(rate)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn released_cluster_keeps_its_owner_and_unreviewed_requests() {
    for release in Release::all().filter(|release| release.cluster_version >= 7) {
        let recording = Recording::unpack(release);
        let responses: BTreeMap<String, Value> = serde_json::from_str(&recording.read(RESPONSES_FILE)).expect("JSON");
        for volume in [KILLED_VOLUME, STOPPED_VOLUME] {
            let cluster = recording.open(volume, Settings::nodes(1)).await;
            let team = Team::new(&cluster, &recording.people());
            await_replay(&team).await;
            for (path, recorded) in &responses {
                assert_contains(&team.ada.get(path).await.json(), recorded, path);
            }
            publish_alone(&team, 3).await;
            grant_alone(&team, "admin").await;
            assert_eq!(team.ada.get("/audit:verify").await.json()["ok"], true);
        }
    }
}
