//! Tests comments over HTTP, and how they appear to watchers and auditors.

use confman_api::problem::ProblemType;
use serde_json::json;

use crate::access::identity::{TokenIssuer, cluster};
use crate::harness::bodies::request_path;
use crate::harness::http::ApiClient;
use crate::harness::streams::WatchRequest;

#[tokio::test(flavor = "multi_thread")]
async fn comments_are_listed_watched_and_audited() {
    let tokens = TokenIssuer::new();
    let cluster = cluster(&tokens).await;
    let [ada, vic, zoe] = ["ada", "vic", "zoe"].map(|name| tokens.api(&cluster, name));
    ada.put_namespace("/app", json!({"roles": {"viewer": ["user:corp/vic", "key:reader"]}}))
        .await;
    let body = json!({"namespace": "/app", "changes": [{"key": "a", "value": 1}, {"key": "b", "value": 2}]});
    let request = ada.post("/publish-requests", body).await.json();
    let path = format!("{}/comments", request_path(&request));
    let (mut watch, _) = WatchRequest::new(&cluster, "/app?types=workflow").open(&cluster).await;

    let question = json!({"comment": "<b>Why</b>\n2?", "key": "b"});
    for _ in 0..2 {
        let added = vic.post(&path, &question).header("idempotency-key", "once").await;
        added.assert_status(201);
        assert_eq!(added.json()["id"], 1);
    }
    ada.post(&path, json!({"comment": "é".repeat(1024)}))
        .await
        .assert_status(201);
    for (body, field) in [
        (json!({"comment": " \n"}), "comment"),
        (json!({"comment": "é".repeat(1025)}), "comment"),
        (json!({"comment": "x", "key": "c"}), "key"),
    ] {
        let rejected = ada.post(&path, body).await;
        rejected.assert_problem(ProblemType::InvalidBody);
        rejected.assert_field(field);
    }
    zoe.post(&path, &question).await.assert_status(404);
    zoe.get(&path).await.assert_status(404);
    let anonymous = ApiClient::anonymous(cluster.http_address(0));
    anonymous.post(&path, &question).await.assert_status(401);

    let first = vic.get(&format!("{path}?limit=1")).await.json();
    assert_eq!(first["items"][0]["comment"], question["comment"]);
    let cursor = first["pagination"]["nextCursor"].as_str().expect("a second page");
    let second = vic.get(&format!("{path}?limit=1&cursor={cursor}")).await;
    assert_eq!(second.item_fields("author"), ["user:corp/ada"]);

    let event = watch.next().await.expect("an event");
    assert_eq!(event.name, "comment");
    assert_eq!(event.data["key"], "b");
    for (actor, count) in [
        ("user:corp/vic", 1),
        ("corp/vic", 1),
        ("vic", 1),
        ("other/vic", 0),
        ("user:vic", 0),
    ] {
        let events = ada.get(&format!("/audit/app?actor={actor}")).await;
        assert_eq!(events.item_fields("action"), vec!["request.commented"; count]);
    }
    for accept in ["application/json", "application/x-ndjson"] {
        let audit = ada.get("/audit").header("accept", accept).await;
        audit.assert_contains("request.commented");
    }
}
