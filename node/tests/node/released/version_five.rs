//! Additional data recorded for releases at cluster version 5 or later: a request that waits for a machine, and a
//! schema binding that sees inside text.

use confman_node::cli::dev::DevUsers;
use reqwest::Method;
use serde_json::json;

use super::post_as;
use super::record::{create, reviewed, send};
use crate::cluster::Cluster;

const VALIDATED_KEY: &str = "/config/content/limits";

pub(super) async fn record(cluster: &Cluster, people: &DevUsers) {
    let mut workflow = reviewed();
    workflow["approvers"] = json!([{"keys": ["*"], "subjects": ["key:stranger"], "machines": true}]);
    let governance = json!({"roles": {"viewer": ["key:stranger"]}, "workflow": workflow});
    create(cluster, "/linted", json!({"governance": governance})).await;
    let request = json!({"namespace": "/linted", "key": "rate", "value": 1, "reason": "recorded"});
    post_as(cluster, &people.issue_token("ada"), "/publish-requests", &request).await;

    let limits = json!({"contentMediaType": "application/json", "contentSchema": {"required": ["burst"]}});
    let schema = json!({"inline": json!({"properties": {"limits": limits}}).to_string()});
    create(cluster, "/content", json!({"governance": {"schema": schema}})).await;
    send(cluster, Method::PUT, VALIDATED_KEY, Some(json!(r#"{"burst":5}"#))).await;
}

/// A binding that had lost its cluster version would ignore the content keywords.
pub(super) async fn assert_content_is_validated(cluster: &Cluster) {
    let rejected = cluster.api(0).put(VALIDATED_KEY, json!("{}")).await;
    rejected.assert_status(422);
}
