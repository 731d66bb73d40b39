//! Admission makes as many new pods canaries as a rollout offers, and changes nothing else.

use confman_crds::ConfigNamespace;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use confman_translate::pod_template;
use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{Pod, ServiceAccount};
use kube::Api;
use serde_json::json;

const UNCHANGED: &str = "web other web";
const REDIRECTED: &str = "web-canary-0123456789ab other web-canary-0123456789ab";

async fn offer(world: &World, pods: usize, lifetime_minutes: i64) {
    let expires_at = Timestamp::now() + SignedDuration::from_mins(lifetime_minutes);
    let restart = json!({"values": "a", "canaryValues": "0123456789ab",
        "offer": {"configMaps": ["web"], "pods": pods, "expiresAt": expires_at}});
    let workload = json!({"kind": "DaemonSet", "name": "web", "state": "RollingOut", "updated": 0, "desired": 9, "restart": restart});
    let progress = json!({"clusterId": "c", "firstRevision": 1, "revision": 1, "deliveredRevision": 1, "suspectsAfter": 0, "workloads": [workload]});
    let namespaces = world.operator_api::<ConfigNamespace>().await;
    let stored = namespaces
        .merge_status("payments", &json!({"status": {"watchProgress": progress}}))
        .await;
    stored.expect("the operator writes the status");
}

/// Creates a pod of the `DaemonSet` `owner`, and returns the `ConfigMap`s that it refers to.
async fn create_pod(pods: &Api<Pod>, owner: &str) -> String {
    let owner = json!({"apiVersion": "apps/v1", "kind": "DaemonSet", "name": owner, "uid": "u", "controller": true});
    let variables = ["web", "other"].map(|name| json!({"configMapRef": {"name": name}}));
    let spec = json!({"serviceAccountName": "web", "automountServiceAccountToken": false,
        "containers": [{"name": "a", "image": "a", "envFrom": variables}], "volumes": [{"name": "v", "configMap": {"name": "web"}}]});
    let pod = pods
        .must_create(json!({"metadata": {"generateName": "web-", "ownerReferences": [owner]}, "spec": spec}))
        .await;
    let names: Vec<_> = pod_template::config_maps(&json!(pod))
        .into_iter()
        .map(|reference| reference.name)
        .collect();
    names.join(" ")
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_offered_number_of_pods_get_copies() {
    let world = World::new().await;
    world
        .api::<ServiceAccount>("admin")
        .await
        .must_create(json!({"metadata": {"name": "web"}}))
        .await;
    let pods = world.api::<Pod>("admin").await;
    offer(&world, 1000, 60).await;
    assert_eq!(
        create_pod(&pods, "web").await,
        UNCHANGED,
        "the namespace has not opted in"
    );
    world.label("confman.io/canary", json!("true")).await;
    eventually("the API server has seen the label", async || {
        let names = create_pod(&pods, "web").await;
        ensure(names == REDIRECTED, names)
    })
    .await;
    assert_eq!(create_pod(&pods, "another").await, UNCHANGED);

    offer(&world, 2, 60).await;
    let created = join_all((0..8).map(|_| create_pod(&pods, "web"))).await;
    // There can be fewer on a busy machine, where the API server gives up on admission.
    assert!(
        created.iter().filter(|names| *names == REDIRECTED).count() <= 2,
        "{created:?}"
    );
    offer(&world, 1000, -1).await;
    assert_eq!(create_pod(&pods, "web").await, UNCHANGED, "the offer has expired");
}
