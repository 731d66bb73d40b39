//! Tests that one admin cannot bypass two-admin approval by creating a namespace.

use serde_json::{Value, json};

use super::tree::{Tree, encrypted, merged, reviewed, users};

fn role(role: &str, name: &str) -> Value {
    json!({"roles": {role: users(&[name])}})
}

async fn with_secret() -> Tree {
    let tree = Tree::parent(encrypted("pw")).await;
    tree.publish(&tree.parent, json!({"pw": "swordfish"})).await;
    tree
}

/// Creates a Spring application with review, one key and a viewer. Its child namespaces are Spring profiles.
async fn application() -> Tree {
    let roles = json!({"viewer": users(&["app"]), "editor": users(&["eve"]), "publisher": users(&["pat"])});
    let tree = Tree::parent(merged(reviewed(1), json!({"roles": roles}))).await;
    tree.publish(&tree.parent, json!({"db.url": "reviewed"})).await;
    tree
}

#[tokio::test(flavor = "multi_thread")]
async fn exposing_inherited_secret_needs_second_admin() {
    let tree = with_secret().await;
    let created = tree.create(&tree.child, role("secretReader", "kim")).await;
    let read = async || tree.user("kim").get(&format!("/effective{}/pw", tree.child)).await;
    read().await.assert_status(404);
    tree.spring("kim").await.assert_status(404);

    let request = tree.pending_request(&created).await;
    assert_eq!(request["operation"], "Govern");
    assert_eq!(tree.namespace(&tree.child).await["path"], tree.child);
    tree.decide("ada", &request, "approve").await.assert_status(403);
    assert_eq!(tree.approve_by(&request, &["amy"]).await["state"], "Published");
    assert_eq!(read().await.json()["value"], "swordfish");
}

#[tokio::test(flavor = "multi_thread")]
async fn nested_namespace_below_secret_needs_second_admin() {
    let tree = with_secret().await;
    tree.create(&tree.child, json!({})).await.assert_status(200);
    let body = json!({"path": format!("{}/gap/leaf", tree.child), "settings": {"governance": role("editor", "kim")}});
    tree.user("amy").post("/namespaces", body).await.assert_status(202);
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_declared_by_sibling_needs_second_admin() {
    let tree = Tree::new(json!({}), encrypted("pw")).await;
    tree.publish(&tree.parent, json!({"pw": "swordfish"})).await;
    let sandbox = format!("{}/sandbox", tree.parent);
    let created = tree.create(&sandbox, role("viewer", "kim")).await;
    created.assert_status(202);
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_exposing_no_secret_is_created_immediately() {
    let tree = with_secret().await;
    let isolated = merged(role("viewer", "kim"), json!({"inherit": false}));
    let operator = json!({"roles": {"viewer": ["user:system:confman-courier"]}});
    for (name, governance) in [
        ("known", role("viewer", "eve")),
        ("isolated", isolated),
        ("projected", operator),
    ] {
        let created = tree.create(&format!("{}/{name}", tree.parent), governance).await;
        created.assert_status(200);
    }
    let plain = Tree::parent(json!({})).await;
    plain.publish(&plain.parent, json!({"port": 80})).await;
    let created = plain.create(&plain.child, role("admin", "kim")).await;
    created.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn spring_profile_with_new_publisher_needs_second_admin() {
    let tree = application().await;
    let created = tree.create(&tree.child, role("publisher", "kim")).await;
    let body = json!({"key": "db.url", "value": "unreviewed"});
    let request = tree.open(&tree.child, body).await;
    tree.decide("kim", &request, "approve").await;
    let effective = tree.spring("app").await;
    effective.assert_status(200);
    effective.assert_omits("unreviewed");
    created.assert_status(202);
}

#[tokio::test(flavor = "multi_thread")]
async fn isolated_spring_profile_needs_second_admin() {
    let tree = application().await;
    let isolated = merged(role("admin", "kim"), json!({"inherit": false}));
    tree.create(&tree.child, isolated).await.assert_status(202);
}

#[tokio::test(flavor = "multi_thread")]
async fn spring_profile_without_new_publisher_is_created_immediately() {
    let tree = application().await;
    for (name, governance) in [("edited", role("editor", "kim")), ("known", role("publisher", "pat"))] {
        let created = tree.create(&format!("{}/{name}", tree.parent), governance).await;
        created.assert_status(200);
    }
}
