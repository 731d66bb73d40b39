//! One publish that many projections inherit: the number and order of API calls, fairness, conflicts, restarts,
//! and rollouts that are added while a write is in flight.

use confman_api::internal::Decision;
use confman_crds::ConfigNamespace;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use crate::governance::set_governance_reviews;
use crate::projections::wait_data;
use crate::proxy::{Proxy, ProxyMode};
use crate::world::{World, request_for};

/// More than the operator writes or reconciles at once.
const CHILDREN: usize = 18;
const CHILD_WRITE: &str = "PUT configmaps/child-";
const CHILD_STATUS: &str = "PATCH confignamespaces/child-";

fn children() -> impl Iterator<Item = String> {
    (0..CHILDREN).map(|number| format!("child-{number}"))
}

async fn create_projected(world: &World, parent: &str, name: &str) {
    let spec = json!({"projections": [{"configMapName": name, "format": "dotenv", "effective": true}]});
    world
        .create_namespace_with(name, &format!("{parent}/{name}"), "platform", spec)
        .await;
}

async fn publish(world: &World, namespace: &str, key: &str) {
    let (name, mut spec) = (key.to_lowercase(), request_for(key));
    namespace.clone_into(&mut spec.namespace_ref.name);
    world.submit(&name, "ada", spec).await;
    world.wait_state(&name, "PendingReview").await;
    world.decide(&name, "bob", Decision::Approve).await;
}

/// Publishes in the namespace `other`, and waits for its `ConfigMap` and for a status that counts `keys`.
async fn publish_unrelated(world: &World, keys: i64) {
    let key = format!("unrelated{keys}");
    publish(world, "other", &key).await;
    wait_data(world, "other", "config.env", &key).await;
    let is_counted = |it: &ConfigNamespace| it.status.as_ref().is_some_and(|status| status.keys == Some(keys));
    world.api().wait_until("other", "the key is counted", is_counted).await;
}

async fn wait_call(proxy: &Proxy, skipped: usize, prefix: &str) {
    let is_made = || proxy.call_log()[skipped..].iter().any(|call| call.starts_with(prefix));
    eventually(prefix, async || ensure(is_made(), "not called")).await;
}

async fn wait_children(world: &World, reason: &str) {
    for name in children() {
        world.wait_namespace_reason(&name, "Projected", reason).await;
    }
}

/// Creates `payments` with its children, and checks that they neither cause lists nor block `other`.
async fn create_tree(world: &World, proxy: &Proxy) {
    create_projected(world, "/teams", "other").await;
    world.declare_payments(json!({})).await;
    let is_watching = async || ensure(proxy.counts().contains_key("WATCH GET configmaps"), "not yet");
    eventually("ConfigMaps are watched", is_watching).await;
    publish_unrelated(world, 1).await;
    // The first sweep lists them for deleted paths, and again for abandoned copies. The other call is the watch's.
    let has_swept = async || ensure(proxy.calls("GET configmaps") > 2, "not yet");
    eventually("the first sweep has listed ConfigMaps", has_swept).await;
    let lists = || ["GET configmaps", "GET confignamespaces"].map(|call| proxy.calls(call));
    let (lists_before, held) = (lists(), proxy.hold("GET configmaps/child-"));
    for name in children() {
        create_projected(world, "/teams/payments", &name).await;
    }
    publish_unrelated(world, 2).await;
    let ca_writes = || proxy.calls("PUT configmaps/confman.io-server-ca");
    let ca_writes_before = ca_writes();
    drop(held);
    wait_children(world, "Projected").await;
    assert_eq!(
        ca_writes(),
        ca_writes_before,
        "new objects do not rewrite the CA's copy"
    );
    assert_eq!(lists(), lists_before);
}

#[tokio::test(flavor = "multi_thread")]
async fn inherited_publish_writes_each_config_map_once_without_blocking_others() {
    let lenient = json!({"defaults": {"workflow": {"warnings": "warn"}}});
    let mut world = World::bootstrapped(1, lenient).await;
    let proxy = world.restart_operator_behind(ProxyMode::Passthrough, "counted").await;
    create_tree(&world, &proxy).await;
    // This follows the children's creation in the change stream, so their reconciles are over afterwards.
    publish_unrelated(&world, 3).await;

    let (skipped, held) = (proxy.call_log().len(), proxy.hold(CHILD_WRITE));
    proxy.throttle("PUT configmaps/child-0");
    // dotenv renders this key as a comment, which changes both the content and the status of every child.
    publish(&world, "payments", "UID").await;
    wait_call(&proxy, skipped, CHILD_WRITE).await;
    publish_unrelated(&world, 4).await;
    drop(held);
    wait_children(&world, "NotRenderable").await;

    let mut calls = proxy.call_log().split_off(skipped);
    calls.retain(|call| call.contains("/child-"));
    let (writes, rest) = calls.split_at(CHILDREN + 1);
    assert!(writes.iter().all(|call| call.starts_with(CHILD_WRITE)), "{calls:#?}");
    // A status write reads its object again if the cache was behind.
    let is_status = |call: &String| call.starts_with(CHILD_STATUS) || call.starts_with("GET confignamespaces/");
    assert!(rest.iter().all(is_status), "{calls:#?}");
    assert_eq!(
        proxy.calls("PUT configmaps/child-0"),
        2,
        "the throttled write is resent"
    );
    for name in children() {
        wait_data(&world, &name, "config.env", "UID").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stale_cache_never_overwrites_foreign_config_map_and_status_survives_restart() {
    let mut world = World::serving(1).await;
    let proxy = world.restart_operator_behind(ProxyMode::Passthrough, "same").await;
    for name in children().take(2) {
        create_projected(&world, "/teams/payments", &name).await;
        world.wait_namespace(&name, "Projected").await;
    }
    let held = proxy.hold(CHILD_WRITE);
    publish(&world, "payments", "colour").await;
    wait_call(&proxy, 0, "PUT configmaps/child-0").await;
    let maps = world.api::<ConfigMap>();
    maps.must_delete("child-0").await;
    let foreign = maps
        .must_create(json!({"metadata": {"name": "child-0"}, "data": {"mine": "1"}}))
        .await;
    let _held_status = proxy.hold(CHILD_STATUS);
    let skipped = proxy.call_log().len();
    drop(held);
    wait_data(&world, "child-1", "config.env", "colour").await;
    wait_call(&proxy, skipped, "PATCH confignamespaces/child-0").await;

    // Replacing the operator aborts the old one, between its writes and the status.
    let successor = world.start_operator("same").await;
    world.set_operator(successor);
    world.wait_namespace_reason("child-0", "Projected", "NameTaken").await;
    assert_eq!(maps.must_get("child-0").await, foreign);

    // A new object finds what an earlier one of the same name has left behind.
    world.api::<ConfigNamespace>().must_delete("child-1").await;
    let renamed = json!({"projections": [{"configMapName": "renamed", "format": "keys"}]});
    world
        .create_namespace_with("child-1", "/teams/renamed", "platform", renamed)
        .await;
    maps.wait_gone("child-1").await;
}

const FIRST_WRITE: &str = "PUT configmaps/first";

/// A spec with the projections `first` and `second`. The rollout of `second` never gets past its first stage, because
/// the operator may not restart workloads.
fn two_projections(has_rollout: bool) -> Value {
    let stage = |name: &str| json!({"name": name, "workloads": [{"kind": "Deployment", "name": name}]});
    let rollout = has_rollout.then(|| json!({"stages": [stage("canary"), stage("main")]}));
    json!({"projections": [
        {"configMapName": "first", "format": "dotenv", "effective": true},
        {"configMapName": "second", "format": "dotenv", "effective": true, "rollout": rollout}]})
}

/// Starts a world in which `child` has two projections without a rollout, and inherits from `payments`.
async fn world_with_child() -> (World, Proxy) {
    let mut world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    let proxy = world.restart_operator_behind(ProxyMode::Passthrough, "held").await;
    world.declare_payments(json!({})).await;
    world
        .create_namespace_with("child", "/teams/payments/child", "platform", two_projections(false))
        .await;
    world.wait_namespace("child", "Projected").await;
    publish(&world, "payments", "initial").await;
    wait_data(&world, "second", "config.env", "initial").await;
    create_projected(&world, "/teams", "other").await;
    // This follows the publish in the change stream, so the child's reconciles are over afterwards.
    publish_unrelated(&world, 1).await;
    (world, proxy)
}

/// Adds the rollout to `child`, and waits until the operator's cache has it.
async fn add_rollout(world: &World) {
    let spec = two_projections(true);
    world.change_namespace("child", "platform", spec).await;
    // One watch delivers both objects, in order.
    world.create_namespace("later", "/teams/later", "platform").await;
    world.wait_namespace("later", "Ready").await;
}

/// Publishes a value while `held` delays the operator, and checks that it is left to the rollout.
async fn assert_next_publish_is_staged(world: &World, held: impl Send) {
    publish(world, "payments", "staged").await;
    world.wait_state("staged", "Published").await;
    drop(held);
    world.wait_namespace_reason("child", "Stalled", "RolloutBlocked").await;
    wait_data(world, "first", "config.env", "staged").await;
    let last_stage = json!(world.api::<ConfigMap>().must_get("second").await.data).to_string();
    assert!(!last_stage.contains("staged"), "{last_stage}");
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_added_during_fan_out_is_not_bypassed() {
    let (world, proxy) = world_with_child().await;
    let (skipped, held) = (proxy.call_log().len(), proxy.hold(FIRST_WRITE));
    publish(&world, "payments", "early").await;
    wait_call(&proxy, skipped, FIRST_WRITE).await;
    add_rollout(&world).await;
    assert_next_publish_is_staged(&world, held).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_added_during_reconcile_is_not_bypassed() {
    let (world, proxy) = world_with_child().await;
    let (skipped, held) = (proxy.call_log().len(), proxy.hold(FIRST_WRITE));
    let edit = json!({"data": {"manual": "edit"}});
    let edited = world.api::<ConfigMap>().merge("first", &edit).await;
    edited.expect("it can be edited");
    wait_call(&proxy, skipped, FIRST_WRITE).await;
    add_rollout(&world).await;
    assert_next_publish_is_staged(&world, held).await;
}

/// Has the spec `looser` approved just as a reconcile begins, and checks that `second` is then left to its rollout.
async fn assert_approved_rollout_is_not_bypassed(mut world: World, proxy: Proxy, mut looser: Value) {
    looser["roles"] = json!({"publisher": ["user:bob", "user:cleo", "user:dan"]});
    world.change_namespace("child", "platform", looser).await;
    world.wait_namespace("child", "GovernancePending").await;
    publish(&world, "payments", "pending").await;
    wait_data(&world, "second", "config.env", "pending").await;

    // The first reconcile of a new operator relays the approval, and then reads the `ConfigMap`s.
    world.stop_operator().await;
    set_governance_reviews(&world, "child", &[("deputy", Decision::Approve)]).await;
    let (skipped, held) = (proxy.call_log().len(), proxy.hold("GET configmaps/first"));
    world.set_operator(world.start_operator_with_config(proxy.config(), "again"));
    wait_call(&proxy, skipped, "GET configmaps/first").await;
    assert_next_publish_is_staged(&world, held).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_approved_during_reconcile_is_not_bypassed() {
    let (world, proxy) = world_with_child().await;
    assert_approved_rollout_is_not_bypassed(world, proxy, two_projections(true)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn stage_approved_during_reconcile_is_not_bypassed() {
    let (world, proxy) = world_with_child().await;
    let mut third = two_projections(true)["projections"][1].clone();
    third["configMapName"] = json!("third");
    let mut spec = two_projections(false);
    spec["projections"].as_array_mut().expect("a list").push(third.clone());
    world.change_namespace("child", "platform", spec.clone()).await;
    wait_data(&world, "third", "config.env", "initial").await;

    third["rollout"]["stages"][1]["configMapName"] = json!("second");
    let looser = json!({"projections": [spec["projections"][0], third]});
    assert_approved_rollout_is_not_bypassed(world, proxy, looser).await;
}
