//! Tests that the inheritance rules never disclose anything that the caller may not read.

use serde_json::json;

use super::tree::{Tree, assert_rejected, encrypted, merged, reviewed, users, warnings};

#[tokio::test(flavor = "multi_thread")]
async fn recreated_namespace_hides_previously_inherited_events() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.write(&tree.parent, "k", json!("canary")).await.assert_status(200);
    tree.delete_namespace(&tree.child).await;
    let isolated = json!({"inherit": false, "roles": {"viewer": users(&["kim"])}});
    tree.approve_if_pending(tree.create(&tree.child, isolated).await).await;
    let audit = tree.user("kim").get(&format!("/audit{}?values=true", tree.child)).await;
    let resources = audit.item_fields("resource");
    assert!(resources.iter().all(|it| it["namespace"] == tree.child));
    assert!(audit.text.contains("namespace.created") && !audit.text.contains("canary"));
}

#[tokio::test(flavor = "multi_thread")]
async fn exposing_secret_stored_before_schema_needs_approval() {
    let tree = Tree::parent(json!({})).await;
    tree.write(&tree.parent, "pw", json!("plain")).await.assert_status(200);
    tree.govern(&tree.parent, encrypted("pw")).await;
    let viewer = json!({"roles": {"viewer": users(&["kim"])}});
    let created = tree.create(&tree.child, viewer).await;
    assert_rejected(&created, "looseningNeedsApproval");
    tree.create(&tree.child, json!({})).await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn inherit_request_does_not_reveal_parent_keys() {
    let isolated = json!({"inherit": false, "roles": {"admin": users(&["kim"])}});
    let tree = Tree::unprotected(merged(reviewed(3), isolated)).await;
    let written = tree.write(&tree.parent, "canary-key", json!("canary-value")).await;
    written.assert_status(200);
    let request = tree.request_inherit(true).await;
    assert_eq!(warnings(&request), ["UnprotectedDescendant"]);
    let seen = tree.user("kim").get(&super::tree::request_path(&request)).await;
    seen.assert_status(200);
    seen.assert_omits("canary");
}
