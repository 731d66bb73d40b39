//! Tests that a namespace's rules also protect what its Spring clients receive. Unlike Confman, Spring merges
//! overridden values and ignores differences in key spelling.

use confman_api::problem::ProblemType;
use confman_launcher::wait::eventually;
use serde_json::json;

use super::tree::{Tree, changes, field_values, frozen, reviewed, unfrozen, warnings};

#[tokio::test(flavor = "multi_thread")]
async fn property_merged_by_spring_needs_child_approvals() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    let values = |size: u8| json!({"pool": {"size": size}, "application.yml": format!("port: {size}\n")});
    tree.publish(&tree.parent, values(1)).await;
    tree.publish(&tree.child, values(5)).await;
    for (key, value) in [
        ("pool", json!({"size": 1, "debug": true})),
        ("application.yml", json!("port: 1\nmail.host: unreviewed\n")),
    ] {
        let written = tree.write(&tree.parent, key, value).await;
        written.assert_problem(ProblemType::ApprovalRequired);
    }
    let served = tree.spring("ada").await;
    served.assert_status(200);
    assert!(!served.text.contains("debug") && !served.text.contains("unreviewed"));

    let overridden = tree.write(&tree.parent, "pool", json!({"size": 2})).await;
    overridden.assert_status(200);
    let merged = changes(json!({"pool": {"size": 2, "debug": true}}));
    let request = tree.open(&tree.parent, merged).await;
    assert_eq!(request["review"]["approvalsNeeded"], 2);
    assert_eq!(request["review"]["impact"]["namespaces"], json!([tree.child]));
    assert_eq!(tree.approve_by(&request, &["pat", "pam"]).await["state"], "Published");
    assert!(tree.spring("ada").await.text.contains("pool.debug"));
    let removed = tree.delete(&tree.parent, "pool").await;
    removed.assert_problem(ProblemType::ApprovalRequired);
}

#[tokio::test(flavor = "multi_thread")]
async fn other_spelling_below_final_key_gets_warning() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"DB.URL": "fixed"})).await;
    tree.set_final("DB.URL", true).await.assert_status(200);
    let body = changes(json!({"db.url": "ignored", "db.user": "used"}));
    let request = tree.open(&tree.child, body).await;
    assert_eq!(warnings(&request), ["OverriddenByFinal"]);
    assert_eq!(field_values(&request["warnings"], "key"), ["db.url"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn held_final_waits_for_freeze_via_other_spelling() {
    let tree = Tree::new(json!({}), json!({})).await;
    let later = format!("{}/later", tree.parent);
    tree.create(&later, json!({})).await.assert_status(200);
    tree.publish(&tree.parent, json!({"DB.URL": "fixed"})).await;
    tree.publish(&tree.child, json!({"db.url": "own"})).await;
    tree.govern(&tree.child, frozen()).await;
    let request = tree.pending_request(&tree.set_final("DB.URL", true).await).await;
    assert_eq!(tree.approve_by(&request, &["bob"]).await["state"], "Approved");

    tree.publish(&later, json!({"db.url": "own"})).await;
    tree.govern(&later, frozen()).await;
    tree.govern(&tree.child, unfrozen()).await;
    eventually("the request names the other freeze", async || {
        let found = tree.read(&request).await;
        let message = found["review"]["waiting"]["message"].as_str().unwrap_or("");
        message.contains(&later).then_some(()).ok_or(found)
    })
    .await;
    tree.govern(&later, unfrozen()).await;
    assert_eq!(tree.wait_finished(&request).await["state"], "Published");
}
