//! Tests that a revert or restore is never published over changes made after it was computed.

use serde_json::{Value, json};

use super::tree::{Tree, assert_violates, changes, frozen, merged, schema, unfrozen};

/// Publishes `{a: 1, b: 1}` and then `a: 2`, and submits a restore of the first state.
async fn open_restore(tree: &Tree) -> Value {
    let first = tree.publish(&tree.parent, json!({"a": 1, "b": 1})).await;
    tree.publish(&tree.parent, json!({"a": 2})).await;
    tree.open(&tree.parent, json!({"restoreTo": first["steps"][2]["at"]}))
        .await
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_is_superseded_when_other_keys_change() {
    let tree = Tree::parent(json!({})).await;
    let restore = open_restore(&tree).await;
    tree.publish(&tree.parent, json!({"b": 2, "c": 3})).await;
    assert_eq!(tree.read(&restore).await["review"]["outdatedKeys"], json!(["c", "b"]));
    tree.assert_superseded("pat", &restore).await;
    assert_eq!(tree.effective(&tree.parent, "a").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_survives_freeze_and_changes_in_other_namespaces() {
    let tree = Tree::new(json!({}), json!({})).await;
    let restore = open_restore(&tree).await;
    assert!(restore["expectedRevision"].is_u64(), "{restore}");
    tree.publish(&tree.child, json!({"c": 3})).await;
    tree.govern(&tree.parent, frozen()).await;
    tree.approve_by(&restore, &["pat"]).await;
    tree.govern(&tree.parent, unfrozen()).await;
    assert_eq!(tree.wait_finished(&restore).await["state"], "Published");
}

#[tokio::test(flavor = "multi_thread")]
async fn change_set_with_outdated_revision_is_rejected() {
    let tree = Tree::parent(json!({})).await;
    let revision = open_restore(&tree).await["expectedRevision"].take();
    let body = merged(changes(json!({"c": 3})), json!({"expectedRevision": revision}));
    let request = tree.open(&tree.parent, body.clone()).await;
    tree.publish(&tree.parent, json!({"d": 4})).await;
    tree.submit(&tree.parent, body).await.assert_status(412);
    tree.assert_superseded("pat", &request).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_is_rejected_after_delete_write_delete() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"a": "oldest"})).await;
    let first = tree.publish(&tree.parent, json!({"a": null})).await;
    tree.publish(&tree.parent, json!({"a": "newer"})).await;
    let second = tree.publish(&tree.parent, json!({"a": null})).await;
    let rejected = tree.submit(&tree.parent, json!({"reverts": first["id"]})).await;
    rejected.assert_status(409);
    tree.publish_body(&tree.parent, json!({"reverts": second["id"]})).await;
    assert_eq!(tree.effective(&tree.parent, "a").await, "newer");
}

#[tokio::test(flavor = "multi_thread")]
async fn expected_version_may_name_last_deletion() {
    let tree = Tree::parent(json!({})).await;
    for value in [json!(1), Value::Null, json!(2), Value::Null] {
        tree.publish(&tree.parent, json!({"a": value})).await;
    }
    let mut statuses = Vec::new();
    for version in [0, 2, 4] {
        let body = json!({"key": "a", "value": 3, "expectedVersion": version});
        statuses.push(tree.submit(&tree.parent, body).await.status);
    }
    assert_eq!(statuses, [201, 409, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_and_restore_are_validated_against_child_schema() {
    let tree = Tree::new(json!({}), json!({})).await;
    let first = tree.publish(&tree.parent, json!({"pool": 999})).await;
    let second = tree.publish(&tree.parent, json!({"pool": 5})).await;
    tree.govern(&tree.child, schema(json!({"properties": {"pool": {"maximum": 10}}})))
        .await;
    for body in [
        json!({"reverts": second["id"]}),
        json!({"restoreTo": first["steps"][2]["at"]}),
    ] {
        assert_violates(&tree.submit(&tree.parent, body).await, "maximum");
    }
}
