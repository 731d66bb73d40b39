//! Deploys of a `ConfigMap` that accepts them. No admission runs here, so each one overwrites it, and the operator merges.

use std::time::Duration;

use confman_api::ids::NamespacePath;
use confman_api::internal::Decision;
use confman_api::projection::{ProjectionFormat, ProjectionQuery};
use confman_crds::{ConfigNamespace, ConfigNamespaceStatus, DeployState};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use confman_translate::adoption;
use k8s_openapi::api::batch::v1::CronJob;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::PostParams;
use serde_json::{Value, json};

use crate::governance::set_governance_reviews;
use crate::projections::wait_data;
use crate::world::World;

const NAME: &str = "web";
/// The key that `World::publish` sets.
const FILE: &str = "api-version";
/// Longer than the operator waits before it creates a deleted `ConfigMap` again.
const TIME_TO_RECREATE: Duration = Duration::from_secs(5);

fn file(port: u32, pool: u32) -> String {
    format!("port = {port}\npool = {pool}\n")
}

fn manifest(text: &str) -> ConfigMap {
    let manifest = json!({"metadata": {"name": NAME, "labels": {"app": "web"}}, "data": {FILE: text}});
    serde_json::from_value(manifest).expect("a ConfigMap")
}

/// Applies the `ConfigMap` and a namespace with `spec` to an empty cluster, as after a rebuild from Git.
async fn install(mut spec: Value) -> World {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    let mut map = manifest(&file(80, 1));
    map.annotations_mut()
        .insert("confman.io/adopt".to_owned(), "payments".to_owned());
    world.api::<ConfigMap>().must_create(map).await;
    spec["projections"] = json!([{"configMapName": NAME, "format": "keys", "files": [FILE], "acceptDeploys": true}]);
    world.create_payments(spec).await;
    set_governance_reviews(&world, "payments", &[("deputy", Decision::Approve)]).await;
    wait_status(&world, "it is adopted", |status| status.adopted_config_maps == [NAME]).await;
    wait_backed_up(&world, &file(80, 1)).await;
    world
}

async fn deploy(world: &World, text: &str) {
    let patched = world.api::<ConfigMap>().merge(NAME, &json!(manifest(text))).await;
    patched.expect("a deploy passes");
}

async fn wait_backed_up(world: &World, text: &str) {
    wait_data(world, &adoption::backup_name(NAME), FILE, text).await;
}

async fn wait_status(world: &World, what: &str, predicate: impl Fn(&ConfigNamespaceStatus) -> bool) {
    let is_reached = |object: &ConfigNamespace| {
        object
            .status
            .iter()
            .any(|status| status.observed_generation == object.metadata.generation && predicate(status))
    };
    world.api().wait_until("payments", what, is_reached).await;
}

async fn wait_reported(world: &World, state: DeployState, cause: &str) {
    wait_status(world, cause, |status| {
        status
            .deploys
            .iter()
            .any(|deploy| deploy.state == state && deploy.message.contains(cause))
    })
    .await;
}

async fn stored(world: &World) -> String {
    world.api::<ConfigMap>().must_get(NAME).await.data.expect("files")[FILE].clone()
}

async fn published(world: &World) -> String {
    let query = ProjectionQuery {
        namespace: NamespacePath::parse("/teams/payments").expect("a path"),
        format: ProjectionFormat::Keys,
        effective: false,
        folder: None,
    };
    let files = world.operator_client().await.get_projection(&query).await;
    files.expect("it is projected").data.remove(FILE).unwrap_or_default()
}

async fn wait_recorded(world: &World, text: &str) {
    eventually(&format!("{text} is published"), async || {
        let found = Box::pin(published(world)).await;
        ensure(found == text, found)
    })
    .await;
    wait_data(world, NAME, FILE, text).await;
    wait_status(world, "no deploy is listed", |status| status.deploys.is_empty()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rebuilt_cluster_records_the_first_content() {
    let world = Box::pin(install(json!({}))).await;
    wait_recorded(&world, &file(80, 1)).await;
    world.wait_namespace("payments", "Ready").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn overwritten_config_map_is_merged_over_a_hotfix_and_recorded() {
    let mut world = Box::pin(install(json!({}))).await;
    world.publish("hotfix", &file(80, 2)).await;
    wait_data(&world, NAME, FILE, &file(80, 2)).await;
    deploy(&world, &file(81, 1)).await;
    wait_recorded(&world, &file(81, 2)).await;

    // A forced deploy also removes every mark.
    world.stop_operator().await;
    let forced = manifest(&file(82, 1));
    let replaced = world
        .api::<ConfigMap>()
        .replace(NAME, &PostParams::default(), &forced)
        .await;
    replaced.expect("a deploy passes");
    world.restart_operator().await;
    wait_recorded(&world, &file(82, 2)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deploy_that_the_schema_refuses_stays_and_holds_up_no_hotfix() {
    let schema = json!({"properties": {FILE: {"type": "string", "maxLength": file(80, 1).len()}}});
    let world = Box::pin(install(json!({"schema": {"inline": schema.to_string()}}))).await;
    deploy(&world, &file(8080, 1)).await;
    wait_reported(&world, DeployState::Refused, "maxLength").await;
    assert_eq!(stored(&world).await, file(8080, 1));

    world.publish("hotfix", &file(80, 2)).await;
    eventually("the hotfix arrives", async || {
        let text = stored(&world).await;
        assert!(text.contains("8080"), "the deploy was reverted: {text}");
        ensure(text == file(8080, 2), text)
    })
    .await;
    assert_eq!(published(&world).await, file(80, 2));
    deploy(&world, &file(81, 1)).await;
    wait_recorded(&world, &file(81, 2)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deploy_during_a_freeze_is_recorded_when_that_ends() {
    let world = Box::pin(install(json!({}))).await;
    world
        .change_namespace("payments", "platform", json!({"freeze": {"reason": "a sale"}}))
        .await;
    wait_status(&world, "it is frozen", |_| true).await;
    deploy(&world, &file(81, 1)).await;
    wait_reported(&world, DeployState::Unrecorded, "frozen").await;
    assert_eq!(stored(&world).await, file(81, 1));
    assert_eq!(published(&world).await, file(80, 1));

    world
        .change_namespace("payments", "platform", json!({"freeze": null}))
        .await;
    set_governance_reviews(&world, "payments", &[("deputy", Decision::Approve)]).await;
    wait_recorded(&world, &file(81, 1)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deleted_config_map_returns_with_its_labels_only_while_it_is_used() {
    let world = Box::pin(install(json!({}))).await;
    let (maps, jobs) = (world.api::<ConfigMap>(), world.api::<CronJob>());
    let container = json!({"name": "a", "image": "a", "envFrom": [{"configMapRef": {"name": NAME}}]});
    let pod = json!({"restartPolicy": "Never", "containers": [container]});
    let spec = json!({"schedule": "@daily", "suspend": true, "jobTemplate": {"spec": {"template": {"spec": pod}}}});
    jobs.must_create(json!({"metadata": {"name": "report"}, "spec": spec}))
        .await;
    world.publish("hotfix", &file(80, 2)).await;
    wait_backed_up(&world, &file(80, 2)).await;
    maps.must_delete(NAME).await;
    let restored = wait_data(&world, NAME, FILE, &file(80, 2)).await;
    assert_eq!(restored.labels()["app"], "web");
    assert!(adoption::is_adopted(&restored.metadata));

    jobs.must_delete("report").await;
    maps.must_delete(NAME).await;
    tokio::time::sleep(TIME_TO_RECREATE).await;
    assert_eq!(maps.find(NAME).await, None);
    maps.must_create(manifest(&file(81, 1))).await;
    wait_recorded(&world, &file(81, 2)).await;
}
