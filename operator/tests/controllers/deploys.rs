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
use k8s_openapi::api::core::v1::{ConfigMap, Pod, ServiceAccount};
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams, PostParams};
use serde_json::{Value, json};

use crate::governance::set_governance_reviews;
use crate::projections::wait_data;
use crate::world::World;

const NAME: &str = "web";
const DEPLOY_COPY: &str = "web-deploy-0123456789ab";
const CANARY_COPY: &str = "web-canary-0123456789ab";
const DEPLOYS_ANNOTATION: &str = "confman.io/deploys";
/// `{"version":2}`, compressed.
const OF_VERSION_2: &str = "H4sIAAAAAAACA6tWKkstKs7Mz1OyMqoFAPDJHVoNAAAA";
/// The key that `World::publish` sets.
const FILE: &str = "api-version";
/// Longer than the operator waits before it creates a deleted `ConfigMap` again, if that accepts no deploys.
const TIME_TO_RECREATE: Duration = Duration::from_secs(5);

fn file(port: u32, pool: u32) -> String {
    format!("port = {port}\npool = {pool}\n")
}

fn manifest(text: &str) -> ConfigMap {
    let manifest = json!({"metadata": {"name": NAME, "labels": {"app": "web"}}, "data": {FILE: text}});
    serde_json::from_value(manifest).expect("a ConfigMap")
}

async fn empty_cluster() -> World {
    World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await
}

/// Applies the `ConfigMap` and a namespace with `spec` to an empty cluster, as after a rebuild from Git.
async fn install(spec: Value) -> World {
    Box::pin(install_in(empty_cluster().await, spec)).await
}

async fn install_in(world: World, mut spec: Value) -> World {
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
    // Any other writer's patch would be an edit by hand, which overwrites a hotfix.
    let params = PatchParams {
        field_manager: Some("helm".to_owned()),
        ..PatchParams::default()
    };
    let (maps, patch) = (world.api::<ConfigMap>(), Patch::Merge(manifest(text)));
    maps.patch(NAME, &params, &patch).await.expect("a deploy passes");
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
async fn deleted_config_map_is_left_to_its_deployer_and_gets_its_hotfix_back() {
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
    tokio::time::sleep(TIME_TO_RECREATE).await;
    assert_eq!(maps.find(NAME).await, None);
    maps.must_create(manifest(&file(81, 1))).await;
    wait_recorded(&world, &file(81, 2)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn unreadable_deploys_are_reported_and_left_alone() {
    let world = Box::pin(install(json!({}))).await;
    let maps = world.api::<ConfigMap>();
    let annotate = |value: Value| json!({"metadata": {"annotations": {DEPLOYS_ANNOTATION: value}}});
    maps.merge(NAME, &annotate(json!(OF_VERSION_2)))
        .await
        .expect("it is annotated");
    wait_reported(&world, DeployState::Refused, "version 2").await;
    world.publish("hotfix", &file(80, 2)).await;
    world.wait_namespace_reason("payments", "Projected", "Unreadable").await;
    assert_eq!(stored(&world).await, file(80, 1));
    assert_eq!(
        maps.must_get(NAME).await.annotations()[DEPLOYS_ANNOTATION],
        OF_VERSION_2
    );

    maps.merge(NAME, &annotate(Value::Null)).await.expect("it is discarded");
    wait_recorded(&world, &file(80, 2)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_follows_an_edit_despite_unreadable_deploys() {
    let world = Box::pin(install(json!({}))).await;
    create_copies(&world).await;
    let update = json!({"metadata": {"annotations": {DEPLOYS_ANNOTATION: OF_VERSION_2}}, "data": {FILE: file(81, 1)}});
    let maps = world.api::<ConfigMap>();
    maps.merge(NAME, &update).await.expect("it is edited");
    wait_data(&world, DEPLOY_COPY, FILE, &file(81, 1)).await;
}

/// Creates a deploy's copy with a pod that mounts it, and a canary's copy that nothing uses.
async fn create_copies(world: &World) {
    let maps = world.api::<ConfigMap>();
    let account = json!({"metadata": {"name": "web"}});
    world.api::<ServiceAccount>().must_create(account).await;
    let spec = json!({"serviceAccountName": "web", "automountServiceAccountToken": false,
        "containers": [{"name": "a", "image": "a"}], "volumes": [{"name": "v", "configMap": {"name": DEPLOY_COPY}}]});
    world
        .api::<Pod>()
        .must_create(json!({"metadata": {"name": "web"}, "spec": spec}))
        .await;
    for (name, labels) in [
        (DEPLOY_COPY, json!({})),
        (CANARY_COPY, json!({"confman.io/projection": "true"})),
    ] {
        let metadata =
            json!({"name": name, "labels": labels, "annotations": {"confman.io/config-namespace": "payments"}});
        maps.must_create(json!({"metadata": metadata, "data": {FILE: file(80, 1)}}))
            .await;
    }
}

async fn assert_copies_follow_until_unused(world: &World) {
    let maps = world.api::<ConfigMap>();
    deploy(world, &file(81, 1)).await;
    wait_data(world, DEPLOY_COPY, FILE, &file(81, 1)).await;
    maps.wait_gone(CANARY_COPY).await;
    world.api::<Pod>().must_delete("web").await;
    maps.wait_gone(DEPLOY_COPY).await;
    assert_eq!(stored(world).await, file(81, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_are_released_with_a_projection_that_ends_before_the_next_sweep() {
    let world = empty_cluster().await;
    // Only a sweep sets this gauge.
    let swept = r#"confman_operator_objects{kind="ConfmanCluster",state="Ready"} 1"#;
    world.operator().wait_metric(swept).await;
    let world = Box::pin(install_in(world, json!({}))).await;
    create_copies(&world).await;
    world
        .change_namespace("payments", "platform", json!({"projections": []}))
        .await;
    let is_released = |map: &ConfigMap| !adoption::is_adopted(&map.metadata);
    world.api().wait_until(NAME, "it is handed back", is_released).await;
    Box::pin(assert_copies_follow_until_unused(&world)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn copies_are_released_with_their_config_namespace_even_after_a_restart() {
    let mut world = Box::pin(install(json!({}))).await;
    create_copies(&world).await;
    world.api::<ConfigNamespace>().must_delete("payments").await;
    world.api::<ConfigMap>().wait_gone(CANARY_COPY).await;
    world.stop_operator().await;
    world.restart_operator().await;
    Box::pin(assert_copies_follow_until_unused(&world)).await;
}
