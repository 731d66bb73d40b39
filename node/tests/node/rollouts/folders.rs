//! The handover of a Consul folder under a rollout.

use confman_api::rollout::RolloutStep;
use serde_json::json;

use super::{Staged, canary_stage, fail, roles};
use crate::inheritance::tree::Tree;

#[tokio::test(flavor = "multi_thread")]
async fn handover_reaches_the_canary_first_and_returns_when_it_fails() {
    let tree = Tree::parent(roles()).await;
    tree.publish(&tree.parent, json!({"child¦limit": 1})).await;
    tree.create(&tree.child, json!({})).await.assert_status(200);
    tree.publish(&tree.child, json!({"limit": 2})).await;
    let path = format!("/v1/kv{}/limit?raw", tree.child);
    let parent = tree.parent.clone();
    let staged = Staged::enable(tree, parent, canary_stage()).await;
    let limits = async || {
        let canary = staged.canary().get_from_root(&path).await;
        [canary.text, staged.other().get_from_root(&path).await.text]
    };
    staged.tree.publish(&staged.path, json!({"child¦limit": null})).await;
    assert_eq!(limits().await, ["1", "1"]);
    staged.step(RolloutStep::Start).await;
    assert_eq!(limits().await, ["2", "1"]);
    staged.step(fail()).await;
    assert_eq!(limits().await, ["1", "1"]);
}
