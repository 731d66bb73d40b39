//! Tests `historyRetention.allCopies` as a setting of a namespace.

use serde_json::json;

use crate::inheritance::tree::Tree;

#[tokio::test(flavor = "multi_thread")]
async fn released_client_neither_sees_nor_erases_all_copies() {
    let tree = Tree::parent(json!({})).await;
    let retention = json!({"versions": 2, "days": 30, "allCopies": true});
    tree.govern(&tree.parent, json!({"historyRetention": retention})).await;
    let (ada, agent) = (tree.user("ada"), "confman-client/0.3.0");
    let path = format!("/namespaces{}", tree.parent);
    let listed = ada.get("/namespaces").header("user-agent", agent).await;
    listed.assert_omits("allCopies");
    let released = ada.get(&path).header("user-agent", agent).await;
    released.assert_omits("allCopies");
    let mut settings = released.json()["settings"].take();
    settings["governance"]["historyRetention"]["days"] = json!(60);
    let update = ada.put(&path, &settings).header("user-agent", agent);
    update.await.assert_status(200);
    let stored = ada.get(&path).await.json();
    assert_eq!(
        stored["settings"]["governance"]["historyRetention"],
        json!({"versions": 2, "days": 60, "allCopies": true})
    );

    ada.put(&path, &settings).await.assert_status(200);
    ada.get(&path).await.assert_omits("allCopies");
}
