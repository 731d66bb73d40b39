//! The handover of a Consul folder under a rollout.

use serde_json::{Value, json};

use super::{Staged, canary_stage, fail, roles};
use crate::inheritance::tree::{Tree, warnings};

/// Returns the parent's rollout, and the handover that has failed in it.
async fn fail_handover() -> (Staged, Value) {
    let tree = Tree::parent(roles()).await;
    tree.publish(&tree.parent, json!({"child¦limit": 1, "child¦size": 1}))
        .await;
    tree.create(&tree.child, json!({})).await.assert_status(200);
    let copy = tree.publish(&tree.child, json!({"limit": 1, "size": 1})).await;
    assert_eq!(tree.read(&copy).await["delivery"]["state"], "Skipped");
    let parent = tree.parent.clone();
    let staged = Staged::enable(tree, parent, canary_stage()).await;
    let handover = staged.start(json!({"child¦limit": null, "child¦size": null})).await;
    assert_eq!(read_consul(&staged, "limit").await, ["1", "1"]);
    staged.step(fail()).await;
    (staged, handover)
}

/// What the canary and the other application get.
async fn read_consul(staged: &Staged, key: &str) -> [String; 2] {
    let path = format!("/v1/kv{}/{key}?raw", staged.tree.child);
    let canary = staged.canary().get_from_root(&path).await;
    [canary.text, staged.other().get_from_root(&path).await.text]
}

#[tokio::test(flavor = "multi_thread")]
async fn change_of_the_child_is_not_delivered_after_a_failed_handover() {
    let (staged, _) = Box::pin(fail_handover()).await;
    let tree = &staged.tree;
    let request = tree.open(&tree.child, json!({"key": "limit", "value": 9})).await;
    assert!(warnings(&request).contains(&"SharedFolder"), "{request}");
    tree.approve_by(&request, &["pat", "pam", "pia"]).await;
    assert_eq!(read_consul(&staged, "limit").await, ["1", "1"]);
    assert_eq!(tree.read(&request).await["delivery"]["state"], "Skipped");
}

#[tokio::test(flavor = "multi_thread")]
async fn parent_can_fix_and_revert_after_a_failed_handover() {
    let (staged, handover) = Box::pin(fail_handover()).await;
    staged.start(json!({"child¦limit": 3})).await;
    staged.finish().await;
    let retry = json!({"action": "promote", "retry": true});
    staged
        .decide("pat", retry)
        .await
        .assert_contains("kubectl confman revert");
    staged
        .tree
        .publish_body(&staged.path, json!({"reverts": handover["id"]}))
        .await;
    assert_eq!(read_consul(&staged, "limit").await, ["3", "3"]);
    assert_eq!(read_consul(&staged, "size").await, ["1", "1"]);
}
