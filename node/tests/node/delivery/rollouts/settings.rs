//! Tests rollout rules as a field of a namespace's settings.

use serde_json::json;

use super::{canary_stage, roles};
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
    shown["rollout"]["stages"][0]["soak"] = json!("1m");
    ada.put(&path, &shown).await.assert_status(202);

    let child = json!({"path": tree.child, "settings": {"governance": {}, "rollout": settings["rollout"]}});
    ada.post("/namespaces", child).await.assert_status(201);
    let created = tree.namespace(&tree.child).await;
    assert_eq!(created["settings"]["rollout"]["stages"][0]["name"], "canary");
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_settings_round_trip_only_as_fields() {
    let tree = Tree::parent(roles()).await;
    let (ada, path) = (tree.user("ada"), format!("/namespaces{}", tree.parent));
    let read = async || {
        let settings = tree.namespace(&tree.parent).await["settings"].take();
        assert!(!settings.to_string().contains("safeguards"), "{settings}");
        settings
    };
    let mut settings = read().await;
    let rollout = json!({"stages": canary_stage()});
    let mut labelled = settings.clone();
    labelled["labels"] = json!({"confman.io/safeguards": json!({"rollout": rollout}).to_string()});
    let refused = ada.put(&path, &labelled).await;
    refused.assert_field("labels");
    refused.assert_contains("rollout, rollouts and watch");

    settings["rollout"] = rollout;
    ada.put(&path, &settings).await.assert_status(200);
    settings = read().await;
    settings["rollout"]["stages"][0]["soak"] = json!("2h");
    ada.put(&path, &settings).await.assert_status(200);
    assert_eq!(read().await, settings);

    settings.as_object_mut().expect("settings").remove("rollout");
    let removal = ada.put(&path, &settings).await;
    removal.assert_status(202);
    tree.approve_if_pending(removal).await;
    assert_eq!(read().await, settings);
}
