//! Promoting a request carries only its change, and only if that stands at its source.

use serde_json::{Value, json};

use super::site::{PARENT, Site};
use crate::harness::bodies::schema;
use crate::harness::http::HttpResponse;
use crate::inheritance::tree::{Tree, changes, field_values, merged};

async fn source(tree: &Tree, request: &Value) -> HttpResponse {
    let body = json!({"namespace": tree.parent, "request": request["id"]});
    tree.user("eve").post("/promotion/source", body).await
}

pub(super) async fn plan(from: &Tree, request: &Value, to: &str) -> Value {
    let found = source(from, request).await;
    found.assert_status(200);
    let body = json!({"namespace": to, "edits": found.json()["edits"]});
    let planned = from.user("eve").post("/promotion/plan", body).await;
    planned.assert_status(200);
    planned.json()
}

pub(super) async fn assert_refused(tree: &Tree, request: &Value, why: &str) {
    let refused = source(tree, request).await;
    refused.assert_status(409);
    assert!(refused.text.contains(why), "{}", refused.text);
}

fn temporary(values: Value) -> Value {
    merged(changes(values), json!({"expiresAfter": "1h"}))
}

#[tokio::test(flavor = "multi_thread")]
async fn target_keeps_its_own_lines_and_conflicts_are_shown() {
    let (staging, prod) = (Tree::parent(json!({})).await, Tree::new(json!({}), json!({})).await);
    staging
        .publish(
            &staging.parent,
            json!({"app": "url: staging\npool: 5\n", "extra": 1, "size": 1}),
        )
        .await;
    prod.publish(&prod.parent, json!({"app": "url: prod\npool: 5\n", "size": 9}))
        .await;
    let pool = staging
        .publish(&staging.parent, json!({"app": "url: staging\npool: 8\n"}))
        .await;
    let rest = staging
        .publish(
            &staging.parent,
            json!({"app": "url: other\npool: 8\n", "extra": 2, "size": 2}),
        )
        .await;

    let after = json!({"type": "string", "value": "url: prod\npool: 8\n"});
    for (target, version) in [(&prod.parent, 1), (&prod.child, 0)] {
        let planned = plan(&staging, &pool, target).await;
        assert_eq!(
            planned["changes"],
            json!([{"key": "app", "after": after, "expectedVersion": version}])
        );
    }
    let planned = plan(&staging, &rest, &prod.parent).await;
    assert_eq!(field_values(&planned["conflicts"], "key"), ["app", "extra", "size"]);
    assert!(
        field_values(&planned["conflicts"], "excerpt")[0].contains("url: prod"),
        "{planned}"
    );

    prod.publish(&prod.parent, json!({"app": after["value"]})).await;
    assert_eq!(
        plan(&staging, &pool, &prod.parent).await,
        json!({"changes": [], "conflicts": [], "secrets": []})
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn deletion_removes_only_the_same_own_permanent_value() {
    let (staging, prod) = (Tree::parent(json!({})).await, Tree::new(json!({}), json!({})).await);
    staging
        .publish(&staging.parent, json!({"same": 1, "other": 1, "switch": 1}))
        .await;
    prod.publish(&prod.parent, json!({"same": 1, "other": 2, "switch": 1}))
        .await;
    prod.publish_body(&prod.parent, temporary(json!({"switch": 0}))).await;
    let deletions = ["same", "other", "switch"].map(|key| json!({"key": key, "operation": "Delete"}));
    let request = staging
        .publish_body(&staging.parent, json!({"changes": deletions}))
        .await;

    let planned = plan(&staging, &request, &prod.parent).await;
    assert_eq!(planned["changes"], json!([{"key": "same", "expectedVersion": 1}]));
    assert_eq!(field_values(&planned["conflicts"], "key"), ["other", "switch"]);
    assert_eq!(plan(&staging, &request, &prod.child).await["changes"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_of_either_side_are_neither_shown_nor_compared() {
    let secret = |key: &str| schema(json!({"properties": {key: {"x-confman-sensitive": true}}}));
    let (staging, prod) = (Tree::parent(secret("pin")).await, Tree::parent(secret("token")).await);
    prod.publish(&prod.parent, json!({"token": "guess"})).await;
    let request = staging
        .publish(&staging.parent, json!({"pin": "swordfish", "token": "guess"}))
        .await;

    assert!(!source(&staging, &request).await.text.contains("swordfish"));
    assert_eq!(
        plan(&staging, &request, &prod.parent).await,
        json!({"changes": [], "conflicts": [], "secrets": ["pin", "token"]})
    );
    assert_refused(&prod, &request, "has no publish request").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn undone_and_temporary_requests_are_refused() {
    let tree = Tree::parent(json!({})).await;
    let undone = tree.publish_undoable(&tree.parent, json!({"pool": 1})).await;
    tree.undo(&undone).await.assert_status(200);
    assert_refused(&tree, &undone, "was undone").await;
    let expiring = tree.publish_body(&tree.parent, temporary(json!({"pool": 2}))).await;
    assert_refused(&tree, &expiring, "is a temporary change").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reverted_request_is_refused_and_a_followed_up_one_is_not() {
    let file = |timeout: u32, level: &str| json!({"app": format!("timeout {timeout};\nlevel {level};\n")});
    for (edit, follow_up) in [
        (file(1, "info"), file(2, "info")),
        (json!({"pool": 1}), json!({"pool": 2})),
        (json!({"new": 1}), json!({"new": 2})),
    ] {
        let tree = Tree::parent(json!({})).await;
        tree.publish(&tree.parent, merged(file(20, "info"), json!({"pool": 20})))
            .await;
        let reverted = tree.publish(&tree.parent, edit.clone()).await;
        tree.publish_body(&tree.parent, json!({"reverts": reverted["id"]}))
            .await;
        assert_refused(&tree, &reverted, "was reverted").await;

        let followed_up = tree.publish(&tree.parent, edit).await;
        tree.publish(&tree.parent, follow_up).await;
        source(&tree, &followed_up).await.assert_status(200);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn source_tells_how_far_each_value_got() {
    let site = Site::staged(json!({"host": "a", "pool": 1}), json!({})).await;
    site.publish_and_deliver(PARENT, changes(json!({"port": 1}))).await;
    let request = site.publish(PARENT, json!({"pool": 2})).await;
    site.decide(PARENT, "promote", &request).await;
    let body = json!({"namespace": site.tree.parent, "keys": ["host", "pool", "port"]});
    let found = site.tree.user("eve").post("/promotion/source", body).await.json();
    assert_eq!(
        found["summary"],
        "delivered (1 key), published, not monitored (1 key), rolling out (1 key)"
    );

    site.decide(PARENT, "abort", &request).await;
    assert_refused(&site.tree, &request, "failed or was aborted").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_plan_merges_only_a_few_of_the_longest_files() {
    let (tree, prod) = (Tree::parent(json!({})).await, Tree::parent(json!({})).await);
    let files = |first: u8, last: u8| {
        let text = format!("{first}{}{last}", "\n".repeat(9_999));
        json!({"a": text, "b": text, "c": text, "d": text, "e": text})
    };
    tree.publish(&tree.parent, files(1, 5)).await;
    let request = tree.publish(&tree.parent, files(2, 5)).await;
    prod.publish(&prod.parent, files(1, 6)).await;
    let planned = plan(&tree, &request, &prod.parent).await;
    assert_eq!(field_values(&planned["conflicts"], "key"), ["e"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn planned_revert_is_recorded_until_it_is_reverted() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"pool": 1})).await;
    let request = tree.publish(&tree.parent, json!({"pool": 2})).await;
    let planned = merged(changes(json!({"pool": 1})), json!({"reverts": request["id"]}));
    let revert = tree.publish_body(&tree.parent, planned).await;
    assert_refused(&tree, &request, "was reverted").await;
    tree.publish_body(&tree.parent, json!({"reverts": revert["id"]})).await;
    source(&tree, &request).await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn fix_is_promoted_whole_onto_last_good_values() {
    let values = json!({"host": "old", "pool": 5});
    let staging = Site::staged(values.clone(), json!({})).await;
    let prod = Site::staged(values, json!({})).await;
    for site in [&staging, &prod] {
        site.publish_and_abort(PARENT, json!({"host": "new", "pool": 500}))
            .await;
    }
    let fix = staging
        .publish_and_deliver(PARENT, changes(json!({"host": "new", "pool": 50})))
        .await;
    let planned = plan(&staging.tree, &fix, &prod.tree.parent).await;
    assert_eq!(field_values(&planned["changes"], "key"), ["host", "pool"], "{planned}");
}

#[tokio::test(flavor = "multi_thread")]
async fn aborted_revert_does_not_count_and_an_unrecorded_one_is_named() {
    let site = Site::staged(json!({"pool": 1}), json!({})).await;
    let request = site.publish_and_deliver(PARENT, changes(json!({"pool": 2}))).await;
    let revert = site.publish_body(PARENT, json!({"reverts": request["id"]})).await;
    site.decide(PARENT, "abort", &revert).await;
    source(&site.tree, &request).await.assert_status(200);
    assert!(!source(&site.tree, &request).await.text.contains("no longer has"));

    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"pool": 1})).await;
    let request = tree.publish(&tree.parent, json!({"pool": 2})).await;
    tree.publish(&tree.parent, json!({"pool": 1})).await;
    let found = source(&tree, &request).await.json();
    assert!(found["summary"].to_string().contains("no longer has"), "{found}");
}
