//! The handover of projections' rollouts to the nodes' ledger.
//!
//! Each test sets the namespace up over HTTP before an object claims it. The nodes then await the handover, as they do
//! for a namespace from before release 0.5.

use std::collections::BTreeMap;

use confman_api::client::{AuditOrder, AuditQuery};
use confman_api::ids::NamespacePath;
use confman_api::listing::Paging;
use confman_crds::{
    ConfigNamespace, PROJECTION_LABEL, PROJECTION_OWNER_ANNOTATION, PublishRequest, ROLLOUT_RETRY_ANNOTATION,
};
use confman_operator_testing::api::{ApiExt as _, assert_contains};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::digest_of_files;
use confman_translate::text::short_digest;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde_json::{Value, json};

use crate::rbac::{self, ROLLOUT_ROLE};
use crate::rollouts::apply_opted_in_deployment;
use crate::world::{CLUSTER, World, merge};

const KEY: &str = "api-version";
/// The names of both the workloads and their `ConfigMap`s.
const STAGES: [&str; 2] = ["shop-main-canary", "shop-main"];

fn path() -> NamespacePath {
    NamespacePath::parse("/teams/payments").expect("a path")
}

/// The name of the stage that has this `ConfigMap`.
fn stage_name(config_map: &str) -> &str {
    config_map.rsplit('-').next().expect("a name")
}

fn rollout() -> Value {
    let stage = |name| json!({"name": stage_name(name), "workloads": [{"kind": "Deployment", "name": name}]});
    json!({"stages": STAGES.map(stage)})
}

fn digest(value: &str) -> String {
    let files = BTreeMap::from([(KEY.to_owned(), value.to_owned())]);
    digest_of_files(&files, &BTreeMap::<String, String>::new())
}

fn snapshot() -> String {
    CopyKind::Snapshot.name(STAGES[1], &short_digest(&digest("v1")))
}

/// Claims a path that has a projection's rollout and the `settings`. With `existing`, the `ConfigMap`s have that value.
async fn claim(settings: Value, existing: Option<&str>) -> World {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy", "key:reader"]})).await;
    let namespace = &world.namespace;
    rbac::bind(&world.client, namespace, namespace, "ClusterRole", ROLLOUT_ROLE).await;
    for name in STAGES {
        apply_opted_in_deployment(&world, name).await;
        if let Some(value) = existing {
            create_config_map(&world, name, value).await;
        }
    }

    let mut spec = json!({"clusterRef": {"name": CLUSTER}, "path": path(), "workflow": {"minApprovers": 1},
        "roles": {"viewer": ["key:reader"], "editor": ["user:ada"], "publisher": ["user:bob", "user:cleo"]},
        "projections": [{"configMapName": STAGES[1], "format": "keys", "rollout": rollout()}]});
    merge(&mut spec, settings);
    let typed = serde_json::from_value(spec.clone()).expect("a spec");
    let settings = confman_translate::namespace_settings(&typed).expect("it is valid");
    let created = world.http_client().set_namespace(&path(), &settings, Some(0)).await;
    created.expect("it is created");
    world.create_payments(spec).await;
    world
}

async fn create_config_map(world: &World, name: &str, value: &str) {
    let metadata = json!({"name": name, "labels": {PROJECTION_LABEL: "true"},
        "annotations": {PROJECTION_OWNER_ANNOTATION: "payments"}});
    let map = json!({"metadata": metadata, "data": {KEY: value}});
    world.api::<ConfigMap>().must_create(map).await;
}

async fn publish(world: &World, name: &str, value: &str) -> i64 {
    world.publish(name, value).await;
    let recorded = world.request(name).await.status.expect("a status").recorded;
    recorded.iter().map(|step| step.index).max().expect("a step")
}

/// Restarts the operator on what a release before 0.5 has left: `v1` is good. With `canary`, the request `bad` has
/// published `v2`, which has failed, and the first stage's `ConfigMap` has this value.
async fn upgrade(canary: Option<&str>) -> World {
    // These files are never published, and keep the handover from happening early.
    let mut world = claim(json!({}), Some("v0")).await;
    let blocked = world.wait_namespace_reason("payments", "Projected", "HandoverBlocked");
    assert_contains(&blocked.await, "have not passed the stages of ConfigMap shop-main");
    let good = publish(&world, "good", "v1").await;
    let stage = |name: &str, value: &str| {
        json!({"name": stage_name(name), "configMapName": name, "digest": digest(value), "revision": good,
            "deliveredRevision": good, "workloads": []})
    };
    let outcome = json!({"revision": good, "reason": "Delivered", "message": "seen before the upgrade",
        "endedAt": "2026-01-02T03:04:05Z"});
    let values = [canary.unwrap_or("v1"), "v1"];
    let mut rollout = json!({"configMapName": STAGES[1], "digest": digest("v1"), "revision": good, "firstRevision": 1,
        "lastGood": {"digest": digest("v1"), "revision": good}, "pendingOutcomes": [outcome],
        "stages": [stage(STAGES[0], values[0]), stage(STAGES[1], values[1])]});
    if canary.is_some() {
        let bad = publish(&world, "bad", "v2").await;
        merge(
            &mut rollout,
            json!({"digest": digest("v2"), "revision": bad, "changes": [bad]}),
        );
        rollout["stages"][0]["failure"] = json!("pods crash");
    }

    world.stop_operator().await;
    for (name, value) in STAGES.into_iter().zip(values) {
        let written = world
            .api::<ConfigMap>()
            .merge(name, &json!({"data": {KEY: value}}))
            .await;
        written.expect("it is written");
    }
    create_config_map(&world, &snapshot(), "v1").await;
    let status = json!({"status": {"rollouts": [rollout]}});
    let written = world.api::<ConfigNamespace>().merge_status("payments", &status).await;
    written.expect("it is written");
    world.restart_operator().await;
    world
}

async fn wait_adopted(world: &World) {
    let is_adopted =
        |object: &ConfigNamespace| json!(object)["status"]["watchProgress"]["rollout"]["coversAll"] == true;
    world.api().wait_until("payments", "adopted", is_adopted).await;
}

/// Returns each stage's value, and how often its workload was restarted.
async fn stages(world: &World) -> Vec<String> {
    let mut found = Vec::new();
    for name in STAGES {
        let data = world.api::<ConfigMap>().must_get(name).await.data.unwrap_or_default();
        let generation = world.api::<Deployment>().must_get(name).await.metadata.generation;
        found.push(format!("{} {}", data[KEY], generation.expect("a generation") - 1));
    }
    found
}

async fn wait_canary_restarted(world: &World) {
    let is_restarted = |found: &Deployment| found.metadata.generation > Some(1);
    world.api().wait_until(STAGES[0], "restarted", is_restarted).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_at_rest_is_adopted_without_a_change() {
    let world = Box::pin(upgrade(None)).await;
    wait_adopted(&world).await;
    world.wait_namespace("payments", "Ready").await;
    world.api::<ConfigMap>().wait_gone(&snapshot()).await;
    assert_eq!(stages(&world).await, ["v1 0", "v1 0"]);

    let (client, query, paging) = (world.http_client(), AuditQuery::default(), Paging::default());
    let events = client
        .list_audit_events(&path(), &query, AuditOrder::NewestFirst, &paging)
        .await;
    assert_contains(&format!("{:?}", events.expect("a page")), "seen before the upgrade");
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_change_reaches_no_further_stage_until_it_is_reverted() {
    let world = Box::pin(upgrade(Some("v2"))).await;
    let message = world.wait_reason("bad", "RolloutFailed").await;
    assert_contains(&message, "pods crash; request bad did not finish");

    // Neither a later change nor the loss of a `ConfigMap` has anything written.
    let maps = world.api::<ConfigMap>();
    maps.must_delete(STAGES[1]).await;
    world.publish("later", "v3").await;
    let names_it =
        |found: &Condition| found.reason == "RolloutBlocked" && found.message.contains("request later did not finish");
    let requests = world.api::<PublishRequest>();
    requests.wait_message("later", "blocked", names_it).await;
    assert!(maps.find(STAGES[1]).await.is_none() && maps.find(&snapshot()).await.is_some());
    create_config_map(&world, STAGES[1], "v1").await;
    assert_eq!(stages(&world).await, ["v2 0", "v1 0"]);

    world.publish("revert", "v1").await;
    wait_adopted(&world).await;
    wait_canary_restarted(&world).await;
    assert_eq!(stages(&world).await, ["v1 1", "v1 0"]);
    world.wait_reason("bad", "Replaced").await;
    maps.wait_gone(&snapshot()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn accepted_change_goes_to_the_first_stage_only() {
    let world = Box::pin(upgrade(Some("v1"))).await;
    let message = world.wait_reason("bad", "RolloutFailed").await;
    assert_eq!(stages(&world).await, ["v1 0", "v1 0"]);

    let (_, value) = message.rsplit_once('=').expect("a command");
    let patch = json!({"metadata": {"annotations": {ROLLOUT_RETRY_ANNOTATION: value}}});
    let annotated = world.api::<ConfigNamespace>().merge("payments", &patch).await;
    annotated.expect("it is annotated");
    wait_adopted(&world).await;
    wait_canary_restarted(&world).await;
    assert_contains(
        &world.wait_reason("bad", "RollingOut").await,
        "ConfigMap shop-main waits",
    );
    assert_eq!(stages(&world).await, ["v2 1", "v1 0"]);
}

/// The nodes of release 0.2 stored no rollout settings, and its status has no `lastGood`.
#[tokio::test(flavor = "multi_thread")]
async fn failed_change_that_the_nodes_know_nothing_of_reaches_no_further_stage() {
    let mut world = World::bootstrapped(1, json!({})).await;
    let namespace = &world.namespace;
    rbac::bind(&world.client, namespace, namespace, "ClusterRole", ROLLOUT_ROLE).await;
    let roles = json!({"viewer": ["key:reader"], "editor": ["user:ada"], "publisher": ["user:bob", "user:cleo"]});
    // Any projection lets the operator read, so that the one with the rollout needs no approval.
    let unstaged = json!([{"configMapName": "other", "format": "keys"}]);
    world
        .declare_payments(json!({"workflow": {"minApprovers": 1}, "roles": roles, "projections": unstaged}))
        .await;
    let good = publish(&world, "good", "v1").await;
    let bad = publish(&world, "bad", "v2").await;

    world.stop_operator().await;
    for name in STAGES {
        apply_opted_in_deployment(&world, name).await;
        create_config_map(&world, name, "v1").await;
    }
    let projections = json!([{"configMapName": STAGES[1], "format": "keys", "rollout": rollout()}]);
    let objects = world.api::<ConfigNamespace>();
    let spec = json!({"projections": projections});
    world.change_namespace("payments", "platform", spec).await;
    let stages_at_good = STAGES.map(|name| {
        json!({"name": stage_name(name), "configMapName": name, "digest": digest("v1"), "revision": good,
            "deliveredRevision": good, "workloads": []})
    });
    let mut record = json!({"configMapName": STAGES[1], "digest": digest("v2"), "revision": bad, "firstRevision": 1,
        "stages": stages_at_good});
    record["stages"][0]["failure"] = json!("pods crash");
    let status = json!({"status": {"projections": projections, "rollouts": [record]}});
    objects.merge_status("payments", &status).await.expect("it is written");
    world.restart_operator().await;

    let message = world.wait_reason("bad", "RolloutBlocked").await;
    let is_blocked = |object: &ConfigNamespace| json!(object)["status"]["rollouts"][0]["blocked"].is_string();
    objects.wait_until("payments", "blocked", is_blocked).await;
    assert_eq!(stages(&world).await, ["v1 0", "v1 0"], "{message}");

    let found = json!(objects.must_get("payments").await);
    let blocked = found["status"]["rollouts"][0]["blocked"].as_str().expect("a message");
    let (_, value) = blocked.rsplit_once('=').expect("a command");
    let patch = json!({"metadata": {"annotations": {ROLLOUT_RETRY_ANNOTATION: value}}});
    objects.merge("payments", &patch).await.expect("it is annotated");
    wait_adopted(&world).await;
    wait_canary_restarted(&world).await;
    assert_eq!(stages(&world).await, ["v2 1", "v1 0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn claimed_path_without_config_maps_is_adopted_by_itself() {
    let world = claim(json!({}), None).await;
    wait_adopted(&world).await;
    world.wait_namespace("payments", "Ready").await;
    world.publish("first", "v1").await;
    let has_value = |map: &ConfigMap| map.data.is_some();
    world.api().wait_until(STAGES[0], "it has the change", has_value).await;
    assert_eq!(world.api::<ConfigMap>().must_get(STAGES[1]).await.data, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn claimed_path_is_adopted_once_its_readers_have_the_change() {
    let readers = json!([{"name": "readers", "readers": ["key:reader"], "soak": "1s"}]);
    let world = claim(json!({"rollout": {"stages": readers, "bake": "1s"}}), Some("v1")).await;
    world
        .wait_namespace_reason("payments", "Projected", "HandoverBlocked")
        .await;
    world.publish("first", "v1").await;
    world
        .wait_namespace_reason("payments", "Projected", "AwaitingValues")
        .await;
    let is_waiting = |object: &ConfigNamespace| {
        json!(object)["status"]["watchProgress"]["rollout"]["message"] == "waiting for key:reader to fetch the change"
    };
    world.api().wait_until("payments", "it waits", is_waiting).await;
    assert_eq!(world.read(KEY).await.expect("the reader has it")["value"], "v1");
    wait_adopted(&world).await;
    assert_eq!(stages(&world).await, ["v1 0", "v1 0"]);
}
