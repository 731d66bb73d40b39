//! Additional data recorded for releases at cluster version 8 or later: a refusal that the nodes have stored in a hashed
//! audit event. The commands of `version_seven` give such a release an instant rollback and a late parent, too.

use std::path::Path;
use std::time::Duration;

use confman_launcher::wait::eventually;
use confman_node::cli::dev::DevUsers;
use serde_json::{Value, json};

use super::Recording;
use super::record::{create, reviewed};
use super::version_four::publish;
use super::version_two::Team;
use crate::harness::cluster::Cluster;

const REQUEST_FILE: &str = "version-eight.json";
const STORED_REFUSAL: &str = "not published when due: /refused/db has become a namespace";

pub(super) async fn record(cluster: &Cluster, people: &DevUsers, out: &Path) {
    let team = Team::new(cluster, people);
    create(cluster, "/refused", json!({"governance": {"workflow": reviewed()}})).await;
    publish(&team, "/refused", "rate", "old").await;
    let due = jiff::Timestamp::now() + Duration::from_secs(5);
    let scheduled = json!({"namespace": "/refused", "key": "db", "value": 1, "publishAt": due});
    let scheduled = team.submit_and_approve(scheduled).await;
    create(cluster, "/refused/db", json!({"governance": {}})).await;

    eventually("the request is superseded", async || {
        let request = team.read(&scheduled).await;
        (request["state"] == "Superseded").then_some(()).ok_or(request)
    })
    .await;
    std::fs::write(out.join(REQUEST_FILE), scheduled.to_string()).expect("the file can be written");
}

pub(super) async fn finish(recording: &Recording, cluster: &Cluster) {
    let scheduled: Value = serde_json::from_str(&recording.read(REQUEST_FILE)).expect("JSON");
    let request = Team::new(cluster, &recording.people()).read(&scheduled).await;
    assert!(request.to_string().contains(STORED_REFUSAL), "{request}");
    assert!(recording.read("audit.jsonl").contains(STORED_REFUSAL));
}
