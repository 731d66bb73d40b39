//! Crashes the operator just before and just after each request to the API server or a node. The next operator must
//! finish the work, with the same result as without the crash.

use confman_api::internal::Decision;
use confman_crds::{ConfigNamespace, PublishRequest};
use confman_operator_testing::api::{ApiExt as _, conditions, has_condition};
use confman_operator_testing::wait::eventually;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::ResourceExt as _;
use serde_json::json;

use crate::day_two::{check_settled, patch_cluster_spec, scale, start_cluster};
use crate::kubelet::Kubelet;
use crate::process::OperatorProcess;
use crate::proxy::{CrashPoint, ProxyMode};
use crate::relay::Relay;
use crate::world::{CLUSTER, World, request_spec, steps};

/// Reconciles of one object that an operator may need after its predecessor crashed.
const MAX_RECOVERY_RECONCILES: usize = 3;

/// Runs an operator until it hits `crash_point` or `reached` returns true. Returns whether it crashed.
async fn run_until_crash(world: &World, crash_point: CrashPoint, reached: impl AsyncFn() -> bool) -> bool {
    let proxy = world.proxy(ProxyMode::CrashAt(crash_point)).await;
    let operator = world.start_operator_with_config(proxy.config(), "mortal");
    let goal_reached = eventually("the awaited state", async || {
        if reached().await { Ok(()) } else { Err("not yet") }
    });
    // The operator may still hit the crash point after the awaited state is reached.
    let completed = async {
        goal_reached.await;
        operator.stop().await;
    };
    tokio::select! {
        biased;
        () = proxy.wait_for_crash() => true,
        () = completed => false,
    }
}

/// Runs an operator until `reached` returns true, and asserts that it sent `reconcile_request` only a few times.
async fn recover(world: &World, reconcile_request: &str, reached: impl AsyncFn() -> bool) {
    let proxy = world.proxy(ProxyMode::Passthrough).await;
    let operator = world.start_operator_with_config(proxy.config(), "mortal");
    eventually("the next operator finishes the work", async || {
        if reached().await { Ok(()) } else { Err("not yet") }
    })
    .await;
    // A reconcile reads an uncached `ConfigMap` twice: to audit hand edits, and to bring it up to date.
    let calls_each = if reconcile_request.starts_with("GET configmaps/") {
        2
    } else {
        1
    };
    let reconciles = proxy.calls(reconcile_request).div_ceil(calls_each);
    assert!(
        reconciles <= MAX_RECOVERY_RECONCILES,
        "{reconciles} times {reconcile_request}"
    );
    operator.stop().await;
}

/// Yields the crash points before and after each request whose path contains `name`, in order.
fn crash_points(name: &str, only_writes: bool) -> impl Iterator<Item = CrashPoint> {
    (2..).map(move |half| CrashPoint {
        position: half / 2,
        is_forwarded: half % 2 == 1,
        path_fragment: name.to_owned(),
        only_writes,
    })
}

/// Creates a fixture with the operator stopped and a namespace `careful` that requires two approvals.
async fn two_approval_world() -> World {
    let mut world = World::serving(1).await;
    let two = json!({"workflow": {"minApprovers": 2}});
    world
        .create_namespace_with("careful", "/teams/careful", "platform", two)
        .await;
    world.wait_namespace("careful", "Ready").await;
    world.stop_operator().await;
    world
}

async fn submit_needing_two_approvals(world: &World, name: &str) {
    let mut spec = request_spec("v1");
    (spec.namespace_ref.name, spec.key) = ("careful".to_owned(), name.to_owned());
    world.submit(name, "ada", spec).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn request_is_decided_once_despite_operator_crashes() {
    let world = two_approval_world().await;
    let mut crashes = 0;
    for number in 0.. {
        let name = format!("crashed-{number}");
        let at = |part: usize| {
            crash_points(&format!("/publishrequests/{name}"), false)
                .nth(part)
                .expect("the iterator is infinite")
        };
        let reconcile_request = format!("PATCH publishrequests/{name}/status");
        submit_needing_two_approvals(&world, &name).await;
        let status = async || world.request(&name).await.status.unwrap_or_default();
        let is_in = async |state: &str| status().await.state.as_deref() == Some(state);
        let mut has_crashed = run_until_crash(&world, at(number), async || is_in("PendingReview").await).await;
        recover(&world, &reconcile_request, async || is_in("PendingReview").await).await;
        // One approval exists when the operator crashes; the other arrives before the next one starts.
        world.decide(&name, "bob", Decision::Approve).await;
        let is_counted = async || status().await.counted_approvals == Some(1);
        has_crashed |= run_until_crash(&world, at(number), is_counted).await;
        world.decide(&name, "cleo", Decision::Approve).await;
        recover(&world, &reconcile_request, async || is_in("Published").await).await;
        assert_published_once(&world.request(&name).await);
        if !has_crashed {
            break;
        }
        crashes += 1;
    }
    // Each reconcile makes one request (the status patch), which gives two crash points.
    assert!(crashes >= 2, "only {crashes} crashes");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "restarts the operator dozens of times: `make suite NAME=slow-tests`"]
async fn long_request_is_decided_once_despite_crashes_during_node_calls() {
    let world = two_approval_world().await;
    let proxy = world.proxy(ProxyMode::Passthrough).await;
    let mut crashes = 0;
    for chunks in 1.. {
        let name = format!("crashed-{chunks}");
        let reconcile_request = format!("PATCH publishrequests/{name}/status");
        let crashes_before = async |state: &str| {
            let mut nodes = world.nodes.address_overrides(&world.namespace, CLUSTER);
            let relay = Relay::intercept(&mut nodes.nodes[0], chunks).await;
            let operator = OperatorProcess::start_with_nodes(&world, &proxy, &nodes);
            let has_crashed = tokio::select! {
                () = relay.wait_for_hang() => true,
                _ = world.wait_state(&name, state) => false,
            };
            drop(operator);
            let status = async || world.request(&name).await.status.unwrap_or_default();
            recover(&world, &reconcile_request, async || {
                status().await.state.as_deref() == Some(state)
            })
            .await;
            has_crashed
        };
        submit_needing_two_approvals(&world, &name).await;
        let mut has_crashed = crashes_before("PendingReview").await;
        for reviewer in ["bob", "cleo"] {
            world.decide(&name, reviewer, Decision::Approve).await;
        }
        has_crashed |= crashes_before("Published").await;
        assert_published_once(&world.request(&name).await);
        if !has_crashed {
            break;
        }
        crashes += 1;
        // Otherwise each operator would have more requests to reconcile than the last, which shifts the crash points.
        world.api::<PublishRequest>().must_delete(&name).await;
    }
    assert!(crashes >= 4, "only {crashes} crashes");
}

fn assert_published_once(object: &PublishRequest) {
    let (name, status) = (object.name_any(), object.status.clone().unwrap_or_default());
    let expected = [
        ("Submitted", "user:ada"),
        ("Approved", "user:bob"),
        ("Approved", "user:cleo"),
        ("Published", "user:cleo"),
    ];
    assert_eq!(steps(&status), expected, "{name}");
    assert_eq!(status.counted_approvals, Some(2), "{name}");
    assert_eq!(status.published_version, Some(1), "{name}");
    assert!(status.refused_reviews.is_empty(), "{name}: {status:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_is_declared_and_projected_despite_operator_crashes() {
    let mut world = World::serving(1).await;
    world.stop_operator().await;
    let mut crashes = 0;
    for (number, mut crash_point) in crash_points("", false).enumerate() {
        let name = format!("crashed-{number}");
        crash_point.path_fragment = format!("/{name}");
        let projections = json!({"projections": [{"configMapName": &name, "format": "json"}]});
        world
            .create_namespace_with(&name, &format!("/teams/{name}"), "platform", projections)
            .await;
        let is_done = async || {
            let object = world.api::<ConfigNamespace>().must_get(&name).await;
            let conditions = object.status.unwrap_or_default().conditions;
            has_condition(&conditions, "Ready", "True") && has_condition(&conditions, "Projected", "True")
        };
        let has_crashed = run_until_crash(&world, crash_point, &is_done).await;
        recover(&world, &format!("GET configmaps/{name}"), &is_done).await;
        let map = world.api::<ConfigMap>().get(&name).await;
        map.expect("it is projected");
        let namespaces = world.node_namespaces().await;
        let declared = namespaces.iter().filter(|known| known.path.as_str().ends_with(&name));
        assert_eq!(declared.count(), 1);
        if !has_crashed {
            break;
        }
        crashes += 1;
    }
    assert!(crashes >= 4, "only {crashes} crashes");
}

#[tokio::test(flavor = "multi_thread")]
async fn cluster_is_created_once_despite_operator_crashes() {
    let world = World::empty(1).await;
    world.write_keys().await;
    world.create_cluster(json!({})).await;
    let is_ready = async || has_condition(&conditions(&world.cluster().await), "Ready", "True");
    let secret_uid = async |name: &str| world.api::<Secret>().find(name).await?.uid();
    let (mut crashes, mut authority) = (0, None);
    let bootstrap = async {
        // Each operator gets one write further than its predecessor, starting from what that one left.
        for crash_point in crash_points("/namespaces/", true) {
            if !run_until_crash(&world, crash_point, &is_ready).await {
                break;
            }
            crashes += 1;
            let found = secret_uid("demo-ca").await;
            assert!(authority.is_none() || authority == found, "there is one CA, for ever");
            authority = found;
        }
    };
    tokio::join!(bootstrap, world.start_nodes());
    assert!(crashes >= 10, "only {crashes} crashes");
    let set = world.api::<StatefulSet>().must_get(CLUSTER).await;
    assert_eq!(set.metadata.generation, Some(1), "no pod has a reason to restart");
}

/// Runs operators that each crash one write later than the last, until the latest spec is applied. Returns the number
/// of crashes.
async fn apply_with_crashes(world: &World, members: usize) -> usize {
    let is_done = async || check_settled(world, members).await.is_ok();
    let mut crashes = 0;
    for crash_point in crash_points("/namespaces/", true) {
        if !run_until_crash(world, crash_point, &is_done).await {
            break;
        }
        crashes += 1;
    }
    crashes
}

/// Returns the sorted ordinals of the started pods, once per start.
fn sorted_starts(kubelet: &Kubelet) -> Vec<u8> {
    let mut started = kubelet.take_started();
    started.sort_unstable();
    started
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "restarts the operator dozens of times: `make suite NAME=slow-tests`"]
async fn long_settings_change_restarts_pods_once_despite_crashes() {
    let (mut world, kubelet) = start_cluster(3, 3).await;
    world.stop_operator().await;
    kubelet.take_started();
    patch_cluster_spec(&world, json!({"image": "localhost/confman-node:next"})).await;
    let crashes = apply_with_crashes(&world, 3).await;
    assert!(crashes >= 5, "only {crashes} crashes");
    assert_eq!(sorted_starts(&kubelet), [0, 1, 2]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "restarts the operator dozens of times: `make suite NAME=slow-tests`"]
async fn long_cluster_scales_up_and_down_despite_crashes() {
    let (mut world, kubelet) = start_cluster(3, 1).await;
    world.stop_operator().await;
    kubelet.take_started();
    for replicas in [3, 1] {
        scale(&world, replicas).await.expect("it is an odd number");
        let members = usize::try_from(replicas).expect("it is a small number");
        let crashes = apply_with_crashes(&world, members).await;
        assert!(crashes >= 3, "only {crashes} crashes on the way to {replicas}");
    }
    assert_eq!(sorted_starts(&kubelet), [1, 2], "nobody restarts for it");
    assert!(world.read("api-version").await.is_some(), "what was published is there");
}
