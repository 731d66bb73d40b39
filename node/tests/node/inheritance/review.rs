//! Tests that reviewers see and approve the effective value that a request will produce.

use serde_json::{Value, json};

use super::tree::{
    Tree, assert_rejected, changes, field_values, frozen, request_path, reviewed, summaries, unfrozen, users, warnings,
};

/// The parent has port 80, and the child overrides it with 443.
async fn with_override(child: Value) -> Tree {
    let tree = Tree::new(json!({}), child).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    tree.publish(&tree.child, json!({"port": 443})).await;
    tree
}

#[tokio::test(flavor = "multi_thread")]
async fn override_is_shown_as_replacing_inherited_value() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"timeout": 30})).await;
    let body = json!({"key": "timeout", "value": 3});
    let planned = tree.dry_run(&tree.child, body.clone()).await.json();
    let open = tree.open(&tree.child, body).await;
    let published = tree.approve_by(&open, &["pat"]).await;
    tree.publish(&tree.parent, json!({"timeout": 31})).await;
    for request in [planned, open, tree.read(&published).await] {
        let diff = json!([{"op": "replace", "path": "", "before": 30, "value": 3}]);
        assert_eq!(request["review"]["diff"]["entries"], diff);
        assert_eq!(summaries(&request), [format!("30 (from {}) → 3", tree.parent)]);
        let change = &request["review"]["effective"][0];
        let (before, after) = (&change["before"], &change["after"]);
        assert_eq!(
            json!([change["key"], change["namespace"]]),
            json!(["timeout", tree.child])
        );
        assert_eq!(
            json!([before["namespace"], before["version"], before["value"]]),
            json!([tree.parent, 1, 30])
        );
        assert_eq!(json!([after["namespace"], after["value"]]), json!([tree.child, 3]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deleting_override_shows_revealed_value() {
    let tree = with_override(reviewed(2)).await;
    let request = tree.open(&tree.child, changes(json!({"port": null}))).await;
    let diff = json!([{"op": "replace", "path": "", "before": 443, "value": 80}]);
    assert_eq!(request["review"]["diff"]["entries"], diff);
    assert_eq!(summaries(&request), [format!("443 → 80 (from {})", tree.parent)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn change_set_review_lists_only_keys_involving_inheritance() {
    let tree = with_override(json!({})).await;
    tree.publish(&tree.parent, json!({"motd": "x".repeat(2000)})).await;
    let values = json!({"motd": "hello", "own": 1, "port": null});
    let request = tree.open(&tree.child, changes(values)).await;
    let effective = &request["review"]["effective"];
    assert_eq!(field_values(effective, "key"), ["motd", "port"]);
    assert_eq!(effective[0]["before"].get("value"), None, "it is over 1 KiB");
    assert!(summaries(&request)[0].len() < 120, "{effective}");
    let operations = field_values(&request["review"]["diff"]["entries"], "op");
    assert_eq!(operations, ["replace", "add", "replace"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn deletion_is_superseded_when_revealed_value_changes() {
    let tree = with_override(reviewed(2)).await;
    let request = tree.open(&tree.child, changes(json!({"port": null}))).await;
    tree.approve_by(&request, &["pat"]).await;
    tree.write(&tree.parent, "port", json!("unseen"))
        .await
        .assert_status(200);
    let outdated = tree.read(&request).await;
    tree.assert_superseded("pam", &request).await;
    assert_eq!(outdated["review"]["outdatedKeys"], json!(["port"]));
    assert_eq!(tree.effective(&tree.child, "port").await, 443);
}

#[tokio::test(flavor = "multi_thread")]
async fn deletion_is_superseded_when_parent_key_appears_or_disappears() {
    let tree = with_override(json!({})).await;
    tree.publish(&tree.child, json!({"host": "own"})).await;
    let appears = tree.open(&tree.child, changes(json!({"host": null, "a": 1}))).await;
    let disappears = tree.open(&tree.child, changes(json!({"port": null}))).await;
    tree.publish(&tree.parent, json!({"host": "unseen", "port": null}))
        .await;
    for request in [appears, disappears] {
        tree.assert_superseded("pat", &request).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rollback_to_deletion_is_superseded_when_revealed_value_changes() {
    let tree = with_override(reviewed(1)).await;
    tree.publish(&tree.child, json!({"port": null})).await;
    tree.publish(&tree.child, json!({"port": 444})).await;
    let rollback = tree.roll_back(&tree.child, "port", 2).await;
    let request = tree.pending_request(&rollback).await;
    tree.publish(&tree.parent, json!({"port": 81})).await;
    tree.assert_superseded("pam", &request).await;
    assert_eq!(summaries(&request), [format!("444 → 80 (from {})", tree.parent)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn held_deletion_is_superseded_when_revealed_value_changes() {
    let tree = with_override(reviewed(1)).await;
    tree.govern(&tree.child, frozen()).await;
    let body = changes(json!({"port": null}));
    let request = tree.submit_and_approve(&tree.child, body).await;
    tree.write(&tree.parent, "port", json!(81)).await.assert_status(200);
    tree.govern(&tree.child, unfrozen()).await;
    assert_eq!(tree.wait_finished(&request).await["state"], "Superseded");
    assert_eq!(tree.effective(&tree.child, "port").await, 443);
}

#[tokio::test(flavor = "multi_thread")]
async fn unrelated_parent_change_does_not_supersede_request() {
    let tree = with_override(json!({})).await;
    let body = changes(json!({"port": null, "host": "own"}));
    let request = tree.open(&tree.child, body).await;
    tree.publish(&tree.parent, json!({"host": "above", "other": 1})).await;
    assert_eq!(tree.approve_by(&request, &["pat"]).await["state"], "Published");
}

#[tokio::test(flavor = "multi_thread")]
async fn revealing_different_type_warns_and_deny_rejects() {
    let tree = with_override(json!({})).await;
    tree.publish(&tree.parent, json!({"port": "unseen"})).await;
    let planned = tree.dry_run(&tree.child, changes(json!({"port": null}))).await;
    assert_eq!(warnings(&planned.json()), ["OwnKeyRemoved", "TypeChanged"]);
    tree.govern(&tree.child, json!({"workflow": {"warnings": "deny"}}))
        .await;
    let rejected = tree.submit(&tree.child, changes(json!({"port": null}))).await;
    assert_rejected(&rejected, "warningsDenied");
}

#[tokio::test(flavor = "multi_thread")]
async fn enabling_inherit_is_superseded_when_effect_changes() {
    let tree = Tree::new(json!({}), json!({"inherit": false})).await;
    let leaf = format!("{}/leaf", tree.child);
    tree.create(&leaf, json!({})).await.assert_status(200);
    tree.publish(&tree.parent, json!({"port": 80})).await;
    let request = tree.request_inherit(true).await;
    tree.write(&tree.parent, "port", json!(81)).await.assert_status(200);
    tree.assert_superseded("bob", &request).await;
    let namespaces = field_values(&request["review"]["effective"], "namespace");
    assert_eq!(namespaces, [&tree.child]);
    let impact = request["review"]["impact"]["namespaces"].as_array();
    assert!(impact.is_some_and(|all| all.contains(&json!(leaf))), "{request}");
    assert_eq!(summaries(&request)[0], format!("(none) → 80 (from {})", tree.parent));
}

#[tokio::test(flavor = "multi_thread")]
async fn inherit_request_hides_values_of_unreadable_parent() {
    let isolated = json!({"inherit": false, "roles": {"admin": users(&["kim"])}});
    let tree = Tree::new(json!({}), isolated).await;
    tree.publish(&tree.parent, json!({"plan": "confidential"})).await;
    let request = tree.request_inherit(true).await;
    assert!(request.to_string().contains("confidential"), "{request}");
    let read = tree.user("kim").get(&request_path(&request)).await;
    read.assert_status(200);
    read.assert_omits("confidential");
}
