//! Tests that a change is validated against the effective view of its namespace and of every affected descendant.

use confman_api::problem::ProblemType;
use serde_json::{Value, json};

use super::tree::{Tree, assert_violates, changes, field_values, frozen, merged, reviewed, schema, unfrozen};

fn small_pool() -> Value {
    schema(json!({"properties": {"pool": {"maximum": 10}}}))
}

fn required_pool() -> Value {
    schema(json!({"required": ["pool"]}))
}

fn no_debug_in_prod() -> Value {
    schema(json!({
        "if": {"required": ["env"], "properties": {"env": {"const": "prod"}}},
        "then": {"properties": {"debug": {"const": false}}},
    }))
}

fn immutable_region() -> Value {
    schema(json!({"properties": {"region": {"x-confman-immutable": true}}}))
}

#[tokio::test(flavor = "multi_thread")]
async fn parent_cannot_publish_value_violating_child_schema() {
    let tree = Tree::new(json!({"workflow": {"warnings": "deny"}}), small_pool()).await;
    for rejected in [
        tree.submit(&tree.parent, json!({"key": "pool", "value": 999})).await,
        tree.submit(&tree.parent, changes(json!({"a": 1, "pool": 5000}))).await,
        tree.dry_run(&tree.parent, changes(json!({"pool": 999}))).await,
    ] {
        assert_violates(&rejected, "maximum");
        let body = rejected.json();
        let messages = field_values(&body["violations"], "message");
        assert!(messages[0].starts_with(&format!("in {}: ", tree.child)), "{body}");
    }
    tree.publish(&tree.parent, json!({"pool": 10})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_writes_and_rollbacks_respect_grandchild_schema() {
    let tree = Tree::new(json!({}), json!({})).await;
    for value in [999, 5] {
        tree.write(&tree.parent, "pool", json!(value)).await.assert_status(200);
    }
    let grandchild = format!("{}/gap/leaf", tree.child);
    tree.create(&grandchild, small_pool()).await.assert_status(200);
    assert_violates(&tree.write(&tree.parent, "pool", json!(11)).await, "maximum");
    assert_violates(&tree.roll_back(&tree.parent, "pool", 1).await, "maximum");
    tree.enable_instant_rollback().await;
    assert_violates(&tree.roll_back(&tree.parent, "pool", 1).await, "maximum");
    assert_eq!(tree.effective(&grandchild, "pool").await, 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn child_schema_applies_without_protection() {
    let tree = Tree::unprotected(merged(reviewed(2), small_pool())).await;
    assert_violates(&tree.write(&tree.parent, "pool", json!(11)).await, "maximum");
}

#[tokio::test(flavor = "multi_thread")]
async fn draft_violating_child_schema_cannot_be_submitted() {
    let tree = Tree::new(json!({}), small_pool()).await;
    let draft = tree.user("eve").put(&format!("/drafts{}/pool", tree.parent), 999).await;
    draft.assert_status(200);
    assert_violates(&tree.submit(&tree.parent, json!({"key": "pool"})).await, "maximum");
    assert_eq!(field_values(&draft.json()["violations"], "keyword"), ["maximum"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn overriding_or_isolated_child_does_not_constrain_parent() {
    let tree = Tree::new(json!({}), small_pool()).await;
    let isolated = merged(small_pool(), json!({"inherit": false}));
    let created = tree.create(&format!("{}/isolated", tree.parent), isolated).await;
    created.assert_status(200);
    tree.publish(&tree.child, json!({"pool": 5})).await;
    tree.write(&tree.parent, "pool", json!(999)).await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn deleting_override_cannot_reveal_invalid_value() {
    let tree = Tree::new(json!({}), small_pool()).await;
    tree.publish(&tree.child, json!({"pool": 5})).await;
    tree.publish(&tree.parent, json!({"pool": 999})).await;
    assert_violates(&tree.delete(&tree.child, "pool").await, "maximum");
    let rejected = tree.submit(&tree.child, changes(json!({"pool": null}))).await;
    assert_violates(&rejected, "maximum");
}

#[tokio::test(flavor = "multi_thread")]
async fn parent_cannot_delete_key_required_by_child() {
    let tree = Tree::new(json!({}), required_pool()).await;
    tree.publish(&tree.parent, json!({"pool": 5})).await;
    assert_violates(&tree.delete(&tree.parent, "pool").await, "required");
    let rejected = tree.submit(&tree.parent, changes(json!({"pool": null}))).await;
    assert_violates(&rejected, "required");
}

#[tokio::test(flavor = "multi_thread")]
async fn cross_key_rule_sees_inherited_values() {
    let tree = Tree::new(json!({}), no_debug_in_prod()).await;
    tree.publish(&tree.parent, json!({"env": "prod"})).await;
    let rejected = tree.submit(&tree.child, changes(json!({"debug": true}))).await;
    assert_violates(&rejected, "const");
    tree.publish(&tree.child, json!({"debug": true, "env": "test"})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn parent_cross_key_rule_sees_child_values() {
    let tree = Tree::new(no_debug_in_prod(), json!({})).await;
    tree.publish(&tree.child, json!({"debug": true})).await;
    assert_violates(&tree.write(&tree.parent, "env", json!("prod")).await, "const");
}

#[tokio::test(flavor = "multi_thread")]
async fn child_cannot_override_inherited_immutable_key() {
    let tree = Tree::new(immutable_region(), json!({})).await;
    tree.publish(&tree.parent, json!({"region": "eu"})).await;
    let written = tree.write(&tree.child, "region", json!("us")).await;
    assert_violates(&written, "x-confman-immutable");
}

#[tokio::test(flavor = "multi_thread")]
async fn parent_cannot_change_key_immutable_in_child() {
    let tree = Tree::new(json!({}), immutable_region()).await;
    tree.publish(&tree.parent, json!({"region": "eu"})).await;
    let written = tree.write(&tree.parent, "region", json!("us")).await;
    assert_violates(&written, "x-confman-immutable");
    assert_violates(&tree.delete(&tree.parent, "region").await, "x-confman-immutable");
}

#[tokio::test(flavor = "multi_thread")]
async fn key_deprecated_in_child_stays_writable_in_parent() {
    let deprecated = schema(json!({"properties": {"old": {"x-confman-deprecated": "use new"}}}));
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.child, json!({"old": 0})).await;
    tree.govern(&tree.child, deprecated).await;
    tree.publish(&tree.parent, json!({"old": 1})).await;
    tree.publish(&tree.child, json!({"old": null})).await;
    tree.publish(&tree.parent, json!({"old": 2})).await;
    assert_violates(&tree.write(&tree.child, "old", json!(3)).await, "x-confman-deprecated");
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_dry_run_reports_inherited_values() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"pool": 999})).await;
    let path = format!("/namespaces{}:schema?dryRun=true", tree.child);
    let invalid = tree.user("ada").put(&path, small_pool()).await.json();
    assert_eq!(field_values(&invalid["live"], "keyword"), ["maximum"]);
    let satisfied = tree.user("ada").put(&path, required_pool()).await.json();
    assert_eq!(satisfied["live"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn existing_violation_does_not_block_unrelated_changes() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"pool": 999})).await;
    tree.update(&tree.child, small_pool()).await.assert_status(200);
    let created = tree.create(&format!("{}/new", tree.parent), small_pool()).await;
    created.assert_status(200);
    tree.publish(&tree.parent, json!({"other": 1})).await;
    tree.publish(&tree.child, json!({"other": 2})).await;
    tree.publish(&tree.parent, json!({"pool": 5})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn override_of_required_key_can_be_deleted() {
    let tree = Tree::new(schema(json!({"required": ["api-version"]})), json!({})).await;
    tree.publish(&tree.parent, json!({"api-version": "v1"})).await;
    tree.publish(&tree.child, json!({"api-version": "v2"})).await;
    tree.publish(&tree.child, json!({"api-version": null})).await;
    assert_eq!(tree.effective(&tree.child, "api-version").await, "v1");
    tree.delete_namespace(&tree.child).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_removes_override_of_required_key() {
    let tree = Tree::new(schema(json!({"required": ["api-version"]})), json!({})).await;
    let first = tree.publish(&tree.parent, json!({"api-version": "v1"})).await;
    tree.publish(&tree.child, json!({"api-version": "v2"})).await;
    let restore = json!({"restoreTo": first["steps"][2]["at"]});
    tree.publish_body(&tree.child, restore).await;
    assert_eq!(tree.effective(&tree.child, "api-version").await, "v1");
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_bound_during_review_applies_at_publish() {
    let tree = Tree::new(reviewed(1), json!({})).await;
    let pending = tree.open(&tree.parent, changes(json!({"pool": 998}))).await;
    tree.govern(&tree.child, small_pool()).await;
    assert_violates(&tree.decide("pat", &pending, "approve").await, "maximum");

    let tree = Tree::new(json!({"workflow": {"publish": "manual"}}), json!({})).await;
    let body = changes(json!({"pool": 999}));
    let approved = tree.submit_and_approve(&tree.parent, body).await;
    tree.govern(&tree.child, small_pool()).await;
    assert_violates(&tree.decide("pat", &approved, "publish").await, "maximum");
}

#[tokio::test(flavor = "multi_thread")]
async fn schedule_violating_child_schema_is_superseded_without_details() {
    // The freeze delays publishing until the schema is bound, however slow the machine is.
    let tree = Tree::new(frozen(), json!({})).await;
    let body = changes(json!({"pool": 999}));
    let request = tree.schedule(&tree.parent, body).await;
    tree.govern(&tree.child, small_pool()).await;
    tree.govern(&tree.parent, unfrozen()).await;
    let ended = tree.wait_finished(&request).await;
    assert_eq!(ended["state"], "Superseded");
    let cause = ended["steps"][2]["comment"].to_string();
    assert!(cause.contains("descendant-schema"), "{cause}");
    assert!(!cause.contains("child") && !cause.contains("maximum"), "{cause}");
}

#[tokio::test(flavor = "multi_thread")]
async fn enabling_inherit_cannot_reveal_invalid_value() {
    let tree = Tree::new(json!({}), merged(small_pool(), json!({"inherit": false}))).await;
    tree.publish(&tree.parent, json!({"pool": 999})).await;
    let request = tree.request_inherit(true).await;
    assert_violates(&tree.decide("bob", &request, "approve").await, "maximum");
    assert_eq!(tree.effective(&tree.child, "pool").await, Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn disabling_inherit_is_validated_against_remaining_schemas() {
    let tree = Tree::new(required_pool(), required_pool()).await;
    tree.publish(&tree.parent, json!({"pool": 5})).await;
    let request = tree.request_inherit(false).await;
    let approved = tree.decide("bob", &request, "approve").await;
    approved.assert_problem(ProblemType::ValidationFailed);
    tree.govern(&tree.child, json!({"inherit": false, "schema": null}))
        .await;
    assert_eq!(tree.effective(&tree.child, "pool").await, Value::Null);
}
