//! What an object loosens waits for others, who agree in its status.

use confman_crds::ConfigNamespace;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::wait::eventually;
use crate::world::{World, has};

#[tokio::test(flavor = "multi_thread")]
async fn looser_governance_holds_once_another_admin_agrees_in_the_status() {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    world.create_namespace("payments", "/teams/payments", "platform").await;
    world.wait_namespace("payments", "Ready").await;
    // Whoever reads ConfigMaps here would read the values: a reader more.
    let projections = json!({"projections": [{"configMapName": "files", "format": "json"}]});
    world.change_namespace("payments", "platform", projections).await;
    let waiting = world.wait_namespace("payments", "GovernancePending").await;
    let status = waiting.status.clone().unwrap_or_default();
    let pending = status.governance.clone().expect("it is shown");
    assert_eq!(pending.requested_by, "user:platform");
    assert!(pending.loosens.contains("becomes viewer"), "{}", pending.loosens);
    assert!(
        !has(&status.conditions, "Reconciling", "True"),
        "waiting for people is not work"
    );
    let maps = world.api::<ConfigMap>();
    assert!(maps.get_opt("files").await.expect("it can be read").is_none());

    let api = world.api::<ConfigNamespace>();
    let (cluster_id, uid) = (world.cluster_id().await, waiting.uid().expect("it is stored"));
    let review = |reviewer: &str| world.stamper.agreement(&cluster_id, &uid, &pending, reviewer);
    for reviewer in ["platform", "deputy"] {
        let patch = json!([{"op": "add", "path": "/status/reviews/-", "value": review(reviewer)}]);
        let patch = Patch::Json::<()>(serde_json::from_value(patch).expect("a JSON patch"));
        let added = api.patch_status("payments", &PatchParams::default(), &patch).await;
        added.expect("without admission it is stored");
        if reviewer == "platform" {
            eventually("who asked does not count", async || {
                let status = api
                    .get("payments")
                    .await
                    .expect("it is there")
                    .status
                    .unwrap_or_default();
                let refused = status.refused_reviews.first().map(|refused| refused.reason.clone());
                if refused.as_deref() == Some("SelfApproval") {
                    Ok(())
                } else {
                    Err(status)
                }
            })
            .await;
        }
    }
    let ready = world.wait_namespace("payments", "Ready").await;
    assert_eq!(ready.status.and_then(|status| status.governance), None);
    eventually("the projection is there", async || {
        let found = maps.get_opt("files").await.expect("it can be read");
        found.ok_or("not yet")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tree_that_is_applied_at_once_is_declared_from_its_top() {
    let mut world = World::bootstrapped(1, json!({})).await;
    world.stop_operator().await;
    // Each has roles, and put above others later they would loosen what holds there.
    for (name, path) in [
        ("payments", "/teams/payments"),
        ("cards", "/teams/payments/cards"),
        ("teams", "/teams"),
    ] {
        world.create_namespace(name, path, "platform").await;
    }
    world.restart_operator().await;
    for name in ["teams", "payments", "cards"] {
        world.wait_namespace(name, "Ready").await;
    }
}
