//! Additional data recorded for releases at cluster version 5 or later: a request that waits for a machine, and a
//! schema binding that sees inside text.

use std::collections::BTreeMap;

use confman_node::cli::dev::DevUsers;
use reqwest::Method;
use serde_json::{Value, json};

use super::post_as;
use super::record::{create, reviewed, send};
use crate::harness::cluster::Cluster;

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

/// Release 0.5.0 called a request replaced although applications still have its value, or return to it.
pub(super) fn correct_replaced(responses: &mut BTreeMap<String, Value>) {
    let beneath_rollout = ["pr-98", "pr-100", "pr-102", "pr-104", "pr-121"];
    let beneath_temporary = ["pr-129", "pr-131"];
    for id in beneath_rollout.into_iter().chain(beneath_temporary) {
        let alone = responses.get_mut(&format!("/publish-requests/{id}"));
        mark_delivered(alone.expect("a recorded request"));
        let page = responses.get_mut("/publish-requests").expect("a recorded page");
        let items = page["items"].as_array_mut().expect("a list");
        mark_delivered(
            items
                .iter_mut()
                .find(|item| item["id"] == id)
                .expect("a listed request"),
        );
    }
}

fn mark_delivered(request: &mut Value) {
    assert_eq!(request["delivery"]["state"], "Replaced");
    request["delivery"] = json!({"state": "Delivered", "message": "delivered"});
}
