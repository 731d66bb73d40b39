//! Tests that deleting a namespace and creating it again needs what `inherit: false` needs.

use serde_json::json;

use super::tree::{Tree, frozen, summaries, unfrozen};

#[tokio::test(flavor = "multi_thread")]
async fn one_admin_cannot_shed_inherited_values_by_recreating_namespace() {
    let tree = Tree::new(json!({}), json!({})).await;
    let path = format!("/namespaces{}", tree.child);
    tree.publish(&tree.parent, json!({"tls": "1.3"})).await;
    tree.govern(&tree.parent, frozen()).await;

    let request = tree.pending_request(&tree.user("ada").delete(&path).await).await;
    assert_eq!(request["deletesNamespace"], true);
    assert!(summaries(&request).concat().contains("1.3"), "{request}");
    assert_eq!(tree.approve_by(&request, &["amy"]).await["state"], "Approved");
    assert_eq!(tree.effective(&tree.child, "tls").await, "1.3");
    tree.govern(&tree.parent, unfrozen()).await;
    assert_eq!(tree.wait_finished(&request).await["state"], "Published");
    tree.user("ada").get(&path).await.assert_status(404);

    let created = tree.create(&tree.child, json!({"inherit": false})).await;
    created.assert_status(202);
    assert_eq!(tree.effective(&tree.child, "tls").await, "1.3");
    tree.approve_if_pending(created).await;
    assert_eq!(tree.effective(&tree.child, "tls").await, json!(null));
}
