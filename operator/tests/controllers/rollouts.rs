//! What the API server allows a rollout to do to workloads. No pods run here; `make rollouts` tests with real ones.

use confman_api::internal::Decision;
use confman_crds::{ConfigNamespace, ROLLOUT_OPT_IN_ANNOTATION, ROLLOUT_RESTART_ANNOTATION};
use confman_operator_testing::api::{ApiExt as _, assert_contains};
use confman_operator_testing::kubernetes;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::assert_denied;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{ConfigMap, Pod, ResourceQuota};
use kube::api::{
    ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, Patch, PatchParams, PostParams,
};
use kube::{Api, Client};
use serde_json::{Value, json};

use crate::governance::set_governance_reviews;
use crate::rbac::{self, ROLLOUT_ROLE};
use crate::world::{CLUSTER, World};

fn pod_spec(config_map: &str) -> Value {
    json!({"containers": [{"name": "app", "image": "app", "envFrom": [{"configMapRef": {"name": config_map}}]}]})
}

/// A schema reference that cannot be resolved, which keeps the spec from reaching the nodes.
fn missing_schema() -> Value {
    json!({"configMapRef": {"name": "none", "key": "schema", "digest": format!("sha256:{}", "0".repeat(64))}})
}

pub(crate) fn stage(name: &str) -> Value {
    json!({"name": name, "workloads": [{"kind": "Deployment", "name": format!("shop-{name}")}]})
}

fn workloads(client: &Client, namespace: &str, kind: &str) -> Api<DynamicObject> {
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("apps", "v1", kind));
    Api::namespaced_with(client.clone(), namespace, &resource)
}

/// Applies a workload that uses the `ConfigMap` of the same name, as Argo CD or Flux would. Returns its generation.
async fn apply_workload(client: &Client, namespace: &str, kind: &str, name: &str, annotations: Value) -> Option<i64> {
    let labels = json!({"app": name});
    let object = json!({"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name, "annotations": annotations},
        "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod_spec(name)}}});
    let (api, params) = (workloads(client, namespace, kind), PatchParams::apply("gitops"));
    let applied = api.patch(name, &params, &Patch::Apply(object)).await;
    applied.expect("it conflicts with nobody").metadata.generation
}

pub(crate) async fn apply_opted_in_deployment(world: &World, name: &str) -> Option<i64> {
    let opted_in = json!({ROLLOUT_OPT_IN_ANNOTATION: "payments"});
    apply_workload(&world.client, &world.namespace, "Deployment", name, opted_in).await
}

fn restart_patch(value: &str) -> Value {
    json!({"spec": {"template": {"metadata": {"annotations": {ROLLOUT_RESTART_ANNOTATION: value}}}}})
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_may_only_restart_opted_in_workloads() {
    let world = World::bootstrapped(1, json!({})).await;
    let (client, namespace) = (&world.client, world.namespace.as_str());
    rbac::limit_rollouts(client, namespace).await;
    let rollout = json!({"stages": [stage("canary"), stage("main")]});
    let projections = json!({"projections": [{"configMapName": "shop", "format": "keys", "rollout": rollout}]});
    world.create_payments(projections).await;
    world.wait_namespace_reason("payments", "Projected", "Projected").await;
    let message = world
        .wait_namespace_reason("payments", "Delivered", "RolloutBlocked")
        .await;
    assert_contains(&message, "stages[0].workloads");
    assert_contains(&message, "create rolebinding confman-rollout");

    rbac::bind(client, namespace, namespace, "ClusterRole", ROLLOUT_ROLE).await;
    let opted_in = json!({ROLLOUT_OPT_IN_ANNOTATION: "payments"});
    apply_opted_in_deployment(&world, "shop-canary").await;
    world.publish("first", "v1").await;
    world.wait_reason("first", "RollingOut").await;
    let deployments = world.api::<Deployment>();
    let is_restarted = |found: &Deployment| {
        json!(found)["spec"]["template"]["metadata"]["annotations"][ROLLOUT_RESTART_ANNOTATION].is_string()
    };
    let restarted = deployments.wait_until("shop-canary", "restarted", is_restarted).await;
    let maps = world.api::<ConfigMap>();
    assert!(maps.must_get("shop-canary").await.data.is_some() && maps.must_get("shop").await.data.is_none());
    let delivery = world.request("first").await.status.expect("a status").delivery;
    let states: Vec<_> = delivery
        .iter()
        .map(|it| format!("{} {:?}", it.name, it.state))
        .collect();
    assert_eq!(states, ["shop-canary RollingOut", "shop-main Waiting"]);
    let generation = apply_opted_in_deployment(&world, "shop-canary").await;
    assert_eq!(
        generation, restarted.metadata.generation,
        "applying it again changes nothing"
    );

    // A team's Kubernetes namespace, where the operator has only this role.
    let team = kubernetes::create_namespace(client).await;
    rbac::bind(client, &team, namespace, "ClusterRole", ROLLOUT_ROLE).await;
    let operator = Client::try_from(rbac::config(namespace).await).expect("a client can be built");
    for kind in ["Deployment", "StatefulSet", "DaemonSet"] {
        apply_workload(client, &team, kind, "in", opted_in.clone()).await;
        apply_workload(client, &team, kind, "out", json!({})).await;
        let api = workloads(&operator, &team, kind);
        eventually("the policy is in force", async || {
            let response = api.merge("out", &restart_patch("1")).await.map(drop);
            let is_denied = |error: &kube::Error| error.to_string().contains("restarts only workloads with");
            ensure(response.as_ref().is_err_and(is_denied), response)
        })
        .await;
        for value in ["1", "2"] {
            api.merge("in", &restart_patch(value))
                .await
                .expect("it may be restarted");
        }
        let platform = json!({"metadata": {"annotations": {"autopilot.gke.io/warden-version": "33"}}});
        api.merge("in", &platform).await.expect("the platform may annotate it");
        for other in [
            json!({"spec": {"minReadySeconds": 9}}),
            json!({"metadata": {"annotations": {"example.com/more": "x"}}}),
            json!({"spec": {"template": {"spec": {"serviceAccountName": "other"}}}}),
            json!({"spec": {"template": {"metadata": {"labels": {"more": "x"}}}}}),
            json!({"spec": {"template": {"metadata": {"annotations": {"more": "x"}}}}}),
            json!({"metadata": {"finalizers": ["example.com/keep"]}}),
            json!({"metadata": {"annotations": {ROLLOUT_OPT_IN_ANNOTATION: null}}}),
        ] {
            assert_denied(api.merge("in", &other).await, "changes nothing but");
        }
    }
    assert_deletes_only_stuck_pods(client, &operator, &team).await;
    let own = workloads(&operator, namespace, "StatefulSet");
    let change = json!({"spec": {"minReadySeconds": 9}});
    own.merge(CLUSTER, &change)
        .await
        .expect("it still manages its own nodes");
}

async fn assert_deletes_only_stuck_pods(admin: &Client, operator: &Client, namespace: &str) {
    let pods = |client: &Client| Api::<Pod>::namespaced(client.clone(), namespace);
    let set = workloads(admin, namespace, "StatefulSet").must_get("in").await;
    let owners = json!([{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "in", "uid": set.metadata.uid}]);
    let restarted = json!({ROLLOUT_RESTART_ANNOTATION: "1"});
    for (name, annotations, owners, ready) in [
        ("stuck", &restarted, &owners, "False"),
        ("ready", &restarted, &owners, "True"),
        ("bare", &restarted, &json!([]), "False"),
        ("never-restarted", &json!({}), &owners, "False"),
    ] {
        let pod = json!({"metadata": {"name": name, "annotations": annotations, "ownerReferences": owners}, "spec": pod_spec("in")});
        let pod: Pod = serde_json::from_value(pod).expect("a pod");
        let params = kube::api::PostParams::default();
        eventually("the default ServiceAccount exists", async || {
            pods(admin).create(&params, &pod).await
        })
        .await;
        let status = json!({"status": {"conditions": [{"type": "Ready", "status": ready}]}});
        pods(admin).merge_status(name, &status).await.expect("it is written");
        let deleted = pods(operator).delete(name, &DeleteParams::default()).await;
        if name == "stuck" {
            deleted.expect("it may be deleted");
        } else {
            assert_denied(deleted, "deletes only unready StatefulSet pods");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_removal_requires_two_admins() {
    let world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    let (client, namespace) = (&world.client, world.namespace.as_str());
    rbac::bind(client, namespace, namespace, "ClusterRole", ROLLOUT_ROLE).await;
    apply_opted_in_deployment(&world, "shop-canary").await;
    let projections = |rollout: Value| json!([{"configMapName": "shop", "format": "keys", "rollout": rollout}]);
    let staged = projections(json!({"stages": [stage("canary"), stage("main")]}));
    world.create_payments(json!({"projections": staged})).await;
    world.wait_namespace_reason("payments", "Projected", "Projected").await;
    world
        .wait_namespace_reason("payments", "Stalled", "RolloutBlocked")
        .await;

    let maps = world.api::<ConfigMap>();
    for (value, author, schema, condition, reason) in [
        ("v1", "bob", Value::Null, "Stalled", "Forbidden"),
        ("v2", "platform", missing_schema(), "Reconciling", "SchemaMissing"),
        ("v3", "platform", Value::Null, "GovernancePending", "WaitingForReviews"),
    ] {
        let removal = json!({"projections": projections(Value::Null), "schema": schema});
        world.change_namespace("payments", author, removal).await;
        world.wait_namespace_reason("payments", condition, reason).await;
        world.publish(value, value).await;
        let has_value = |map: &ConfigMap| map.data.iter().flatten().any(|(_, found)| found == value);
        maps.wait_until("shop-canary", "the canary has it", has_value).await;
        assert_eq!(maps.must_get("shop").await.data, None, "{reason}");
    }
    set_governance_reviews(&world, "payments", &[("deputy", Decision::Approve)]).await;
    maps.wait_until("shop", "it is projected directly", |map| map.data.is_some())
        .await;
    eventually("the stages are forgotten", async || {
        let status = world.api::<ConfigNamespace>().must_get("payments").await.status;
        let names = maps.list(&ListParams::default()).await.expect("a list").items;
        let names: Vec<_> = names.iter().filter_map(|map| map.metadata.name.clone()).collect();
        // The canary's Deployment still uses its `ConfigMap`.
        let is_clean = names
            .iter()
            .filter(|name| name.starts_with("shop-"))
            .eq(["shop-canary"]);
        ensure(is_clean && status.is_some_and(|it| it.rollouts.is_empty()), names)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replaced_change_and_its_retry_are_not_delivered() {
    let world = World::bootstrapped(1, json!({})).await;
    let (client, namespace) = (&world.client, world.namespace.as_str());
    rbac::bind(client, namespace, namespace, "ClusterRole", ROLLOUT_ROLE).await;
    apply_opted_in_deployment(&world, "shop").await;
    let rollout = json!({"stages": [{"name": "main", "workloads": [{"kind": "Deployment", "name": "shop"}]}]});
    let projections = json!({"projections": [{"configMapName": "shop", "format": "keys", "rollout": rollout}]});
    world.declare_payments(projections).await;
    world.publish("first", "v1").await;
    world.create_request("retry", "ada", "v1").await;
    world.wait_reason("retry", "RollingOut").await;
    world.publish("second", "v2").await;
    for name in ["first", "retry"] {
        world.wait_reason(name, "Replaced").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn check_without_prometheus_blocks_watch() {
    let world = World::bootstrapped(1, json!({})).await;
    let watch = json!({"checks": [{"name": "errors", "query": "up", "min": 0.5}]});
    world.declare_payments(json!({"watch": watch})).await;
    world.publish("first", "v1").await;
    world.wait_reason("first", "Baking").await;
    let is_explained = |object: &ConfigNamespace| {
        let check = &json!(object)["status"]["watchProgress"]["checks"][0];
        check["threshold"] == "min 0.5" && check["error"] == format!("ConfmanCluster {CLUSTER} has no spec.prometheus")
    };
    world
        .api()
        .wait_until("payments", "the check says why", is_explained)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_unknown_to_nodes_has_no_effect() {
    let world = World::bootstrapped(1, json!({})).await;
    let projections = |rollout: Value| json!([{"configMapName": "shop", "format": "keys", "rollout": rollout}]);
    world
        .declare_payments(json!({"projections": projections(Value::Null)}))
        .await;
    let rollout = json!({"stages": [{"name": "main", "workloads": [{"kind": "Deployment", "name": "shop"}]}]});
    let edit = json!({"projections": projections(rollout), "schema": missing_schema()});
    world.change_namespace("payments", "bob", edit).await;
    world
        .wait_namespace_reason("payments", "Reconciling", "SchemaMissing")
        .await;
    let status = world.api::<ConfigNamespace>().must_get("payments").await.status;
    assert_eq!(status.expect("a status").projections[0].rollout, None);
}

/// The API server reads quotas from a cache, so it enforces a new one only after a moment.
async fn wait_until_quota_applies(maps: &Api<ConfigMap>) {
    let probe: ConfigMap = serde_json::from_value(json!({"metadata": {"name": "probe"}})).expect("a ConfigMap");
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    eventually("the quota refuses a new ConfigMap", async || {
        let result = maps.create(&dry_run, &probe).await;
        let answer = format!("{result:?}");
        ensure(answer.contains("exceeded quota"), answer)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn denied_config_map_blocks_rollout_until_allowed() {
    let world = World::bootstrapped(1, json!({})).await;
    let (client, namespace) = (&world.client, world.namespace.as_str());
    rbac::bind(client, namespace, namespace, "ClusterRole", ROLLOUT_ROLE).await;
    let rollout = json!({"stages": [{"name": "main", "workloads": [{"kind": "Deployment", "name": "shop"}]}]});
    let projections = json!({"projections": [{"configMapName": "shop", "format": "keys", "rollout": rollout}]});
    world.declare_payments(projections).await;
    let maps = world.api::<ConfigMap>();
    maps.wait_until("shop", "it is projected", |_| true).await;
    apply_opted_in_deployment(&world, "shop").await;
    let (quotas, full) = (world.api::<ResourceQuota>(), json!({"count/configmaps": "1"}));
    let quota = json!({"metadata": {"name": "full"}, "spec": {"hard": full}});
    quotas.must_create(quota).await;
    let used = json!({"status": {"hard": full, "used": full}});
    quotas.merge_status("full", &used).await.expect("it is written");
    wait_until_quota_applies(&maps).await;
    maps.must_delete("shop").await;
    world.publish("first", "v1").await;
    let message = world.wait_reason("first", "RolloutBlocked").await;
    assert!(
        message.contains("exceeded quota") && !message.contains("RBAC"),
        "{message}"
    );
    let deployment = world.api::<Deployment>().must_get("shop").await;
    assert_eq!(deployment.metadata.generation, Some(1));
    quotas.must_delete("full").await;
    world.wait_reason("first", "RollingOut").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn stage_of_readers_passes_only_once_they_have_fetched() {
    let world = World::bootstrapped(1, json!({})).await;
    let stages = json!([{"name": "canary", "readers": ["key:reader"], "soak": "1s"}]);
    world
        .declare_payments(json!({"rollout": {"stages": stages, "bake": "1s"}}))
        .await;
    world.publish("first", "v1").await;
    let is_waiting = |object: &ConfigNamespace| {
        json!(object)["status"]["watchProgress"]["rollout"]["message"] == "waiting for key:reader to fetch the change"
    };
    world.api().wait_until("payments", "it waits", is_waiting).await;
    world.wait_reason("first", "RollingOut").await;
    let key = json!(world.request("first").await)["spec"]["key"].take();
    let value = world.read(key.as_str().expect("a key")).await;
    assert_eq!(value.expect("the canary has it")["value"], "v1");
    world.wait_reason("first", "Delivered").await;
}
