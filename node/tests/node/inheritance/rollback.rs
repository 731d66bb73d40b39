//! Tests that an instant rollback restores only values that were approved under a protected namespace's rules.

use serde_json::json;

use super::tree::{Tree, reviewed};

/// An unreviewed parent with instant rollback, which its reviewed child inherits.
async fn with_instant_rollback() -> Tree {
    let tree = Tree::parent(json!({})).await;
    tree.enable_instant_rollback().await;
    tree.create(&tree.child, reviewed(1)).await.assert_status(200);
    tree
}

#[tokio::test(flavor = "multi_thread")]
async fn parent_rollback_to_unreviewed_version_needs_approval() {
    let tree = with_instant_rollback().await;
    tree.publish(&tree.child, json!({"k": "own"})).await;
    let written = tree.write(&tree.parent, "k", json!("unreviewed")).await;
    written.assert_status(200);
    tree.publish(&tree.parent, json!({"k": "reviewed"})).await;
    tree.publish(&tree.parent, json!({"k": "latest"})).await;
    tree.publish(&tree.child, json!({"k": null})).await;

    tree.roll_back(&tree.parent, "k", 1).await.assert_status(202);
    assert_eq!(tree.effective(&tree.child, "k").await, "latest");
    tree.roll_back(&tree.parent, "k", 2).await.assert_status(200);
    assert_eq!(tree.effective(&tree.child, "k").await, "reviewed");
}

#[tokio::test(flavor = "multi_thread")]
async fn rollback_revealing_inherited_value_needs_approval() {
    let tree = with_instant_rollback().await;
    for value in [json!(1), json!(null), json!(3)] {
        tree.publish(&tree.child, json!({"k": value, "alone": value})).await;
    }
    let written = tree.write(&tree.parent, "k", json!("unreviewed")).await;
    written.assert_status(200);
    tree.roll_back(&tree.child, "k", 2).await.assert_status(202);
    assert_eq!(tree.effective(&tree.child, "k").await, 3);
    tree.roll_back(&tree.child, "alone", 2).await.assert_status(200);
}
