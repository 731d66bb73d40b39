//! Additional data recorded for releases at cluster version 6 or later: a change that was undone beneath a temporary
//! value, and a schema binding that knows the spellings in a Spring file.

use confman_node::cli::dev::DevUsers;
use reqwest::Method;
use serde_json::{Value, json};

use super::Recording;
use super::record::{create, reviewed, send};
use super::version_two::Team;
use crate::harness::cluster::Cluster;
use crate::storage::recovery::value;

/// Holds the request of the temporary value.
pub(super) const TEMPORARY_FILE: &str = "temporary.json";
const SPRING_FILE: &str = "/config/spring/application.yml";

/// Returns the content of [`TEMPORARY_FILE`].
pub(super) async fn record(cluster: &Cluster, people: &DevUsers) -> Value {
    let content = json!({"required": ["db"], "properties": {"db": {"required": ["url"]}}});
    let file = json!({"contentMediaType": "application/yaml", "contentSchema": content});
    let schema = json!({"inline": json!({"properties": {"application.yml": file}}).to_string()});
    create(cluster, "/spring", json!({"governance": {"schema": schema}})).await;
    send(cluster, Method::PUT, SPRING_FILE, Some(json!("db.url: a"))).await;

    let team = Team::new(cluster, people);
    create(cluster, "/beneath", json!({"governance": {"workflow": reviewed()}})).await;
    team.submit_and_approve(json!({"namespace": "/beneath", "key": "rate", "value": "good"}))
        .await;
    let bad = json!({"namespace": "/beneath", "key": "rate", "value": "bad", "undoWindow": "1h"});
    let bad = team.submit_and_approve(bad).await;
    let temporary = json!({"namespace": "/beneath", "key": "rate", "value": "off", "expiresAfter": "7d"});
    let temporary = team.submit_and_approve(temporary).await;
    team.ada.decide(&bad, "undo").await.assert_status(200);
    temporary
}

/// Checks that the end of the temporary value skips the undone one, and that a dotted name still satisfies the schema.
pub(super) async fn finish(recording: &Recording, cluster: &Cluster) {
    let team = Team::new(cluster, &recording.people());
    let temporary = serde_json::from_str(&recording.read(TEMPORARY_FILE)).expect("JSON");
    assert_eq!(value(cluster, "beneath/rate").await, Some(json!("off")));
    team.ada.decide(&temporary, "undo").await.assert_status(200);
    assert_eq!(value(cluster, "beneath/rate").await, Some(json!("good")));

    for (text, status) in [("db.host: b", 422), ("db.url: b", 200)] {
        cluster.api(0).put(SPRING_FILE, json!(text)).await.assert_status(status);
    }
}
