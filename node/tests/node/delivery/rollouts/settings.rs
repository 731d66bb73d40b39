//! Tests rollout rules as a field of a namespace's settings, beside their label.

use confman_core::namespace::NamespaceSettings;
use serde_json::json;

use super::{Staged, canary_stage, roles};
use crate::inheritance::tree::Tree;

#[tokio::test(flavor = "multi_thread")]
async fn rollout_field_is_validated_and_governed() {
    let tree = Tree::parent(roles()).await;
    let (ada, path) = (tree.user("ada"), format!("/namespaces{}", tree.parent));
    let mut settings = tree.namespace(&tree.parent).await["settings"].take();
    for (rollout, field) in [
        (json!({"stages": []}), "rollout.stages"),
        (json!({"stage": []}), "rollout.stage"),
    ] {
        settings["rollout"] = rollout;
        ada.put(&path, &settings).await.assert_field(field);
    }
    settings["rollout"] = json!({"stages": canary_stage()});
    ada.put(&path, &settings).await.assert_status(200);
    ada.put(&path, &settings).await.assert_status(200);

    let mut shown = tree.namespace(&tree.parent).await["settings"].take();
    assert_eq!(shown["rollout"]["stages"][0]["soak"], "1h");
    assert!(shown["labels"]["confman.io/safeguards"].is_string());
    shown["rollout"]["stages"][0]["soak"] = json!("1m");
    ada.put(&path, &shown).await.assert_status(202);

    let child = json!({"path": tree.child, "settings": {"governance": {}, "rollout": settings["rollout"]}});
    ada.post("/namespaces", child).await.assert_status(201);
    let created = tree.namespace(&tree.child).await;
    assert_eq!(created["settings"]["rollout"]["stages"][0]["name"], "canary");
}

#[tokio::test(flavor = "multi_thread")]
async fn released_client_sees_only_the_label_and_keeps_the_rules() {
    const AGENT: &str = "confman-client/0.4.0";
    let staged = Staged::new(json!({})).await;
    let (ada, path) = (staged.tree.user("ada"), format!("/namespaces{}", staged.path));
    let listed = ada.get("/namespaces").header("user-agent", AGENT).await;
    listed.assert_status(200);
    listed.assert_omits("safeguardsDigest");
    let mut view = ada.get(&path).header("user-agent", AGENT).await.json();
    let mut settings: NamespaceSettings = serde_json::from_value(view["settings"].take()).expect("no new member");
    settings.description = Some("the shop".to_owned());
    ada.put(&path, &settings)
        .header("user-agent", AGENT)
        .await
        .assert_status(200);
    let stored = ada.get(&path).await.json();
    assert_eq!(stored["settings"]["rollout"]["stages"][0]["name"], "canary");
}
