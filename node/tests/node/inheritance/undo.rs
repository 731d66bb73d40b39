//! Tests that an undo restores only what the request's reviewers approved.

use serde_json::{Value, json};

use super::tree::{
    Tree, assert_rejected, assert_violates, encrypted, frozen, merged, reviewed, schema, undoable, warnings,
};

fn modern_tls() -> Value {
    schema(json!({"properties": {"tls": {"const": "1.3"}}}))
}

fn immutable_id() -> Value {
    schema(json!({"properties": {"id": {"x-confman-immutable": true}}}))
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_is_unavailable_after_namespace_is_recreated() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.child, json!({"db": "old"})).await;
    let deletion = tree.publish_undoable(&tree.child, json!({"db": null})).await;
    let deleted = tree.user("ada").delete(&format!("/namespaces{}", tree.child)).await;
    deleted.assert_status(204);
    let created = tree.create(&tree.child, merged(reviewed(2), frozen())).await;
    created.assert_status(200);
    assert_rejected(&tree.undo(&deletion).await, "undoUnavailable");
    assert_eq!(tree.effective(&tree.child, "db").await, Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn undoing_override_reveals_only_originally_replaced_value() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    tree.publish(&tree.parent, json!({"changed": 80, "same": 80})).await;
    let changed = tree.publish_undoable(&tree.child, json!({"changed": 443})).await;
    let appeared = tree.publish_undoable(&tree.child, json!({"appeared": 443})).await;
    let same = tree.publish_undoable(&tree.child, json!({"same": 443})).await;
    tree.publish(&tree.parent, json!({"changed": 81, "appeared": 81})).await;
    assert_rejected(&tree.undo(&changed).await, "undoUnavailable");
    assert_rejected(&tree.undo(&appeared).await, "undoUnavailable");
    tree.undo(&same).await.assert_status(200);
    assert_eq!(tree.effective(&tree.child, "same").await, 80);
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_with_child_approvals_bypasses_child_freeze() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    let request = tree.publish_undoable(&tree.parent, json!({"port": 81})).await;
    tree.govern(&tree.child, frozen()).await;
    tree.undo(&request).await.assert_status(200);
    assert_eq!(tree.effective(&tree.child, "port").await, 80);
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_is_rejected_when_child_needs_more_approvals() {
    let tree = Tree::parent(json!({})).await;
    let request = tree.publish_undoable(&tree.parent, json!({"port": 81})).await;
    tree.create(&tree.child, reviewed(2)).await.assert_status(200);
    assert_rejected(&tree.undo(&request).await, "undoUnavailable");
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_ignores_workflow_of_unprotected_child() {
    let tree = Tree::unprotected(json!({"workflow": {"minApprovers": 2, "maxUndoWindow": "0s"}})).await;
    let request = tree.publish_undoable(&tree.parent, json!({"port": 81})).await;
    tree.undo(&request).await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_is_rejected_after_protected_child_window() {
    let tree = Tree::new(json!({}), json!({"workflow": {"maxUndoWindow": "0s"}})).await;
    let request = tree.publish_undoable(&tree.parent, json!({"port": 81})).await;
    assert_rejected(&tree.undo(&request).await, "undoUnavailable");
    let refusals = tree.read(&request).await["review"]["refusals"].take();
    assert_eq!(refusals["undo"]["code"], "undoUnavailable", "{refusals}");
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_never_restores_plaintext_secret() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"pw": "plain"})).await;
    tree.govern(&tree.parent, encrypted("pw")).await;
    let open = tree.open(&tree.parent, undoable(json!({"pw": "sealed"}))).await;
    let request = tree.approve_by(&open, &["pat"]).await;
    assert_rejected(&tree.undo(&request).await, "notSealed");
    assert_eq!(warnings(&open), ["UndoViolatesSchema"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_never_reveals_inherited_plaintext_secret() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"pw": "plain"})).await;
    tree.govern(&tree.child, encrypted("pw")).await;
    let request = tree.publish_undoable(&tree.child, json!({"pw": "sealed"})).await;
    tree.undo(&request).await.assert_status(422);
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_cannot_delete_key_that_became_immutable() {
    let tree = Tree::parent(json!({})).await;
    let request = tree.publish_undoable(&tree.parent, json!({"id": 1})).await;
    tree.govern(&tree.parent, immutable_id()).await;
    assert_violates(&tree.undo(&request).await, "x-confman-immutable");
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_cannot_delete_immutable_key_set_by_request() {
    let tree = Tree::new(json!({}), immutable_id()).await;
    let open = tree.open(&tree.parent, undoable(json!({"id": 1}))).await;
    let request = tree.approve_by(&open, &["pat"]).await;
    assert_violates(&tree.undo(&request).await, "x-confman-immutable");
    assert_eq!(warnings(&open), ["UndoViolatesSchema"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn exact_undo_restores_violation_after_warning() {
    let tree = Tree::parent(json!({"workflow": {"warnings": "deny"}})).await;
    tree.publish(&tree.parent, json!({"tls": "1.0"})).await;
    tree.govern(&tree.parent, modern_tls()).await;
    let open = tree.open(&tree.parent, undoable(json!({"tls": "1.3"}))).await;
    assert_eq!(warnings(&open), ["UndoViolatesSchema"]);
    let request = tree.approve_by(&open, &["pat"]).await;
    let rejected = tree.submit(&tree.parent, json!({"reverts": request["id"]})).await;
    assert_violates(&rejected, "const");
    tree.undo(&request).await.assert_status(200);
    assert_eq!(tree.effective(&tree.parent, "tls").await, "1.0");
}

#[tokio::test(flavor = "multi_thread")]
async fn valid_undo_has_no_warning() {
    let tree = Tree::new(json!({}), modern_tls()).await;
    let open = tree.open(&tree.parent, undoable(json!({"tls": "1.3"}))).await;
    assert_eq!(open.get("warnings"), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_is_validated_against_newer_child_schema() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"tls": "1.0"})).await;
    let request = tree.publish_undoable(&tree.parent, json!({"tls": "1.3"})).await;
    tree.govern(&tree.child, modern_tls()).await;
    assert_violates(&tree.undo(&request).await, "const");
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_is_inexact_after_parent_or_child_change() {
    for is_above in [true, false] {
        let tree = Tree::new(json!({}), json!({})).await;
        let (own, other) = if is_above {
            (&tree.child, &tree.parent)
        } else {
            (&tree.parent, &tree.child)
        };
        tree.publish(own, json!({"tls": "1.0"})).await;
        tree.govern(&tree.child, modern_tls()).await;
        let request = tree.publish_undoable(own, json!({"tls": "1.3"})).await;
        tree.publish(other, json!({"other": 1})).await;
        assert_violates(&tree.undo(&request).await, "const");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn inbox_shows_requested_undo_window() {
    let tree = Tree::parent(json!({"workflow": {"rollback": "reviewed"}})).await;
    tree.open(&tree.parent, undoable(json!({"port": 80}))).await;
    let inbox = format!("/publish-requests?waiting-for=me&namespace={}", tree.parent);
    assert_eq!(tree.user("pat").get(&inbox).await.item_fields("undoWindow"), ["7d"]);
}
