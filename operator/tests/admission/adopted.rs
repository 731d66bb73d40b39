//! An adopted `ConfigMap` keeps its published values, whichever way a deployer writes it.

use confman_crds::ConfigNamespace;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::{World, assert_denied};
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, ResourceExt as _};
use serde_json::json;

fn manifest(value: &str) -> ConfigMap {
    let map = json!({"metadata": {"name": "web", "labels": {"chart": value}}, "data": {"a": value}});
    serde_json::from_value(map).expect("a ConfigMap")
}

fn value(map: kube::Result<ConfigMap>) -> String {
    map.expect("the write succeeds").data.expect("text")["a"].clone()
}

/// The chart has `v1`, and `v2` is published.
async fn adopted() -> (World, Api<ConfigMap>) {
    let world = World::new().await;
    let projections = json!({"spec": {"projections": [{"configMapName": "web", "format": "keys", "folder": "web"}]}});
    let namespaces = world.api::<ConfigNamespace>("platform").await;
    namespaces
        .merge("payments", &projections)
        .await
        .expect("platform governs");
    let mut map = manifest("v1");
    adoption::adopt(&mut map, "payments");
    map.data = manifest("v2").data;
    let maps = world.api::<ConfigMap>("admin").await;
    maps.must_create(&map).await;
    (world, maps)
}

#[tokio::test(flavor = "multi_thread")]
async fn every_way_to_deploy_succeeds_and_keeps_published_values() {
    let (_world, maps) = adopted().await;
    assert_eq!(value(maps.merge("web", &json!(manifest("v1"))).await), "v2");
    assert_eq!(
        value(maps.replace("web", &PostParams::default(), &manifest("v1")).await),
        "v2"
    );
    // Without force, as Helm 4 applies.
    let applied = maps
        .patch("web", &PatchParams::apply("helm"), &Patch::Apply(manifest("v1")))
        .await;
    assert_eq!(value(applied), "v2");
    assert!(adoption::ignored_changes(&maps.must_get("web").await.metadata).is_empty());

    assert_eq!(value(maps.merge("web", &json!(manifest("v3"))).await), "v2");
    let stored = maps.must_get("web").await;
    assert_eq!(stored.labels()["chart"], "v3");
    assert_eq!(stored.annotations()["helm.sh/resource-policy"], "keep");
    assert_eq!(
        adoption::ignored_changes(&stored.metadata)["a"].text.as_deref(),
        Some("v3")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn paused_or_abandoned_config_map_can_be_edited() {
    let (world, maps) = adopted().await;
    let edit = |paused: Option<&str>, value: &str| json!({"metadata": {"annotations": {"confman.io/paused": paused}}, "data": {"a": value}});
    assert_eq!(
        value(maps.merge("web", &edit(Some("true"), "by hand")).await),
        "by hand"
    );
    assert_eq!(
        value(maps.merge("web", &edit(Some("true"), "v1")).await),
        "by hand",
        "a stale deploy is no edit"
    );
    assert_eq!(value(maps.merge("web", &edit(None, "v3")).await), "by hand");
    world
        .api::<ConfigNamespace>("platform")
        .await
        .must_delete("payments")
        .await;
    // Velero restores the field managers like this, before it restores the `ConfigNamespace`.
    let owner = json!({"manager": "helm", "operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1",
        "fieldsV1": {"f:metadata": {"f:labels": {"f:chart": {}}}}});
    let restored = maps
        .merge("web", &json!({"metadata": {"managedFields": [owner]}}))
        .await;
    assert!(adoption::is_adopted(&restored.expect("the write succeeds").metadata));
    // Admission keeps the values if it cannot look the owner up within a second.
    eventually("the edit takes effect", async || {
        let stored = value(maps.merge("web", &edit(None, "v1")).await);
        ensure(stored == "v1", stored)
    })
    .await;
    assert!(maps.must_get("web").await.annotations().keys().eq(["confman.io/adopt"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn client_that_drops_the_folder_is_denied() {
    let (world, _) = adopted().await;
    let projections = json!({"spec": {"projections": [{"configMapName": "web", "format": "keys"}]}});
    let namespaces = world.api::<ConfigNamespace>("platform").await;
    assert_denied(namespaces.merge("payments", &projections).await, "folder cannot change");
}

#[tokio::test(flavor = "multi_thread")]
async fn unreadable_deploys_stay_until_they_are_removed() {
    const DEPLOYS: &str = "confman.io/deploys";
    let (_world, maps) = adopted().await;
    let mut map = maps.must_get("web").await;
    maps.must_delete("web").await;
    map.metadata.resource_version = None;
    map.annotations_mut().insert(DEPLOYS.to_owned(), "damaged".to_owned());
    maps.must_create(&map).await;

    assert_eq!(
        value(maps.replace("web", &PostParams::default(), &manifest("v3")).await),
        "v2"
    );
    assert_eq!(maps.must_get("web").await.annotations()[DEPLOYS], "damaged");
    let removal = json!({"metadata": {"annotations": {DEPLOYS: null}}});
    let stored = maps.merge("web", &removal).await.expect("the write succeeds");
    assert!(adoption::is_adopted(&stored.metadata) && !stored.annotations().contains_key(DEPLOYS));
    assert_eq!(stored.annotations()["confman.io/adopted-content"], "unknown");
}
