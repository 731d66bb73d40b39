//! Tests what the console needs around a request: search, outdated and held requests, and drafts.

use confman_core::ids::Timestamp;
use confman_node::time::now;
use serde_json::{Value, json};

use crate::access::identity::cluster_with_admins;
use crate::harness::bodies::request_path;
use crate::harness::http::ApiClient;

async fn submit(api: &ApiClient, body: Value) -> Value {
    let submitted = api.post("/publish-requests", body).await;
    submitted.assert_status(201);
    submitted.json()
}

/// Returns one member of each listed request, newest first.
async fn listed(api: &ApiClient, query: &str, member: &str) -> Value {
    api.get(&format!("/publish-requests?{query}"))
        .await
        .item_fields(member)
        .into()
}

fn sensitive_token() -> Value {
    json!({"schema": {"inline": json!({"properties": {"token": {"x-confman-sensitive": true}}}).to_string()}})
}

#[tokio::test(flavor = "multi_thread")]
async fn outdated_request_is_marked_and_names_winner() {
    let (_cluster, ada, bob) = cluster_with_admins().await;
    ada.put_namespace("/app", sensitive_token()).await;
    ada.put_namespace("/app/eu", json!({})).await;
    let body = |namespace: &str, timeout: u8, reason: &str| {
        json!({"namespace": namespace, "reason": reason, "undoWindow": "1h",
            "changes": [{"key": "timeout", "value": timeout}, {"key": "token", "text": "hunter2"}]})
    };
    let loser = submit(&ada, body("/app/eu", 3, "Café")).await;
    let winner = submit(&ada, body("/app/eu", 8, "Sale")).await;
    bob.decide(&winner, "approve").await.assert_status(200);
    assert_eq!(listed(&bob, "namespace=/app", "outdated").await, json!([null, true]));
    assert_eq!(listed(&bob, "waiting-for=me", "id").await, json!([]));
    assert_eq!(
        listed(&bob, "state=open&keys=true", "changedKeys").await,
        json!([["timeout", "token"]])
    );
    assert_eq!(
        listed(&bob, "q=CAF%C3%89%20meou%20ada", "id").await,
        json!([loser["id"]])
    );
    assert_eq!(listed(&bob, "q=cafe%CC%81", "id").await, json!([loser["id"]]));
    assert_eq!(listed(&bob, "q=hunter2", "id").await, json!([]));
    assert!(listed(&bob, "q=sale", "undoUntil").await[0].is_string());

    let shown = bob.get(&request_path(&loser)).await;
    shown.assert_omits("hunter2");
    let review = shown.json()["review"].take();
    assert_eq!(review["refusals"]["approve"]["code"], "outdated");
    assert_eq!(review["conflicts"][0]["live"]["value"], 8);
    assert_eq!(review["conflicts"][0]["request"], winner["id"]);
    bob.decide(&loser, "approve").await.assert_status(409);
    let closed = bob.get(&request_path(&loser)).await.json();
    assert_eq!(closed["review"]["conflicts"], review["conflicts"]);

    // A deletion is also outdated once it would reveal another inherited value.
    submit(
        &ada,
        json!({"namespace": "/app/eu", "key": "timeout", "operation": "Delete"}),
    )
    .await;
    assert_eq!(listed(&bob, "state=open", "outdated").await, json!([null]));
    let parent = submit(&ada, body("/app", 30, "Defaults")).await;
    bob.decide(&parent, "approve").await.assert_status(200);
    assert_eq!(listed(&bob, "state=open", "outdated").await, json!([true]));
    let later = submit(&ada, body("/app/eu", 9, "Later")).await;
    bob.decide(&later, "approve").await.assert_status(200);
    assert_eq!(listed(&bob, "q=sale", "undoUntil").await, json!([null]));
}

#[tokio::test(flavor = "multi_thread")]
async fn scheduled_or_frozen_request_leaves_inbox_once_approved() {
    let (_cluster, ada, bob) = cluster_with_admins().await;
    let tomorrow = Timestamp::from_millis(now().as_millis() + 86_400_000);
    let inbox = async || listed(&bob, "waiting-for=me", "id").await;
    ada.put_namespace("/auto", json!({})).await;
    let request = submit(
        &ada,
        json!({"namespace": "/auto", "key": "a", "value": 1, "publishAt": tomorrow}),
    )
    .await;
    assert_eq!(inbox().await, json!([request["id"]]));
    bob.decide(&request, "approve").await.assert_status(200);
    assert_eq!(inbox().await, json!([]));
    assert_eq!(listed(&bob, "state=open", "waiting").await[0]["until"], json!(tomorrow));

    ada.put_namespace("/manual", json!({"workflow": {"publish": "manual"}}))
        .await;
    let request = submit(&ada, json!({"namespace": "/manual", "key": "b", "value": 1})).await;
    bob.decide(&request, "approve").await.assert_status(200);
    assert_eq!(inbox().await, json!([request["id"]]));
    let freeze = json!({"freeze": {"reason": "Sale"}});
    ada.put("/namespaces/manual:freeze", freeze).await.assert_status(200);
    assert_eq!(inbox().await, json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn drafts_with_deletion_and_secret_are_submitted_together() {
    let (_cluster, ada, bob) = cluster_with_admins().await;
    ada.put_namespace("/app", json!({})).await;
    ada.put_namespace("/app/eu", sensitive_token()).await;
    let first = submit(&ada, json!({"namespace": "/app", "key": "old", "value": 1})).await;
    bob.decide(&first, "approve").await.assert_status(200);
    let deletion = "/drafts/app/old?deleted=true&expectedVersion=1";
    ada.put_text(deletion, "x").await.assert_field("deleted");
    ada.put_text(deletion, "").await.assert_status(200);
    ada.put("/drafts/app/size?expectedVersion=0", 5)
        .await
        .assert_status(200);
    ada.put("/drafts/app/token", "hunter2").await.assert_status(200);
    bob.put("/drafts/app/old", 2)
        .header("if-none-match", "*")
        .await
        .assert_status(412);

    let drafts = ada.get("/drafts/app?secrets=masked").await;
    assert_eq!(json!(drafts.item_fields("value")), json!([null, 5, null]));
    assert_eq!(json!(drafts.item_fields("deleted")), json!([true, null, null]));
    assert_eq!(json!(drafts.item_fields("expectedVersion")), json!([1, 0, null]));
    let changes = json!([{"key": "old", "operation": "Delete"}, {"key": "size"}, {"key": "token"}]);
    let request = submit(&ada, json!({"namespace": "/app", "changes": changes})).await;
    assert_eq!(
        ada.get("/drafts/app").await.item_fields("submittedIn"),
        vec![request["id"].clone(); 3]
    );
    bob.decide(&request, "approve").await.assert_status(200);
    assert_eq!(ada.get("/drafts/app").await.json()["items"], json!([]));
    assert_eq!(ada.get("/config/app").await.item_fields("key"), ["size", "token"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn request_is_masked_once_its_key_becomes_secret() {
    let (_cluster, ada, bob) = cluster_with_admins().await;
    ada.put_namespace("/app", json!({})).await;
    let (token, other) = (
        json!({"key": "token", "text": "hunter2"}),
        json!({"key": "zone", "text": "west"}),
    );
    let single = submit(&ada, json!({"namespace": "/app", "changes": [token]})).await;
    let set = submit(&ada, json!({"namespace": "/app", "changes": [other, token]})).await;
    ada.put("/namespaces/app:schema", sensitive_token())
        .await
        .assert_status(200);
    bob.get(&request_path(&set)).await.assert_contains("west");
    for request in [single, set] {
        for response in [
            bob.get(&request_path(&request)).await,
            bob.decide(&request, "reject").await,
        ] {
            response.assert_status(200);
            response.assert_omits("hunter2");
        }
    }
}
