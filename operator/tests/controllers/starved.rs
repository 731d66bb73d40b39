//! An operator that gets little CPU, or renews its lease late, keeps its controllers and still undoes a crash.

use std::time::Duration;

use confman_crds::ROLLOUT_OPT_IN_ANNOTATION;
use confman_operator_testing::api::ApiExt as _;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{ConfigMap, Pod};
use kube::ResourceExt as _;
use kube::api::ListParams;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::process::OperatorProcess;
use crate::projections::wait_data;
use crate::proxy::{Proxy, ProxyMode};
use crate::rbac::{self, ROLLOUT_ROLE};
use crate::world::World;

/// Longer than a leader may act without a renewal.
const STALL: Duration = Duration::from_secs(12);

/// The controllers list their objects when they start.
fn controller_starts(proxy: &Proxy) -> usize {
    proxy.calls("GET configsets")
}

/// Stalls `operator`, and then lets it run for a tenth of the time.
async fn starve(operator: &OperatorProcess) {
    operator.signal("STOP");
    sleep(STALL).await;
    loop {
        operator.signal("CONT");
        sleep(Duration::from_millis(50)).await;
        operator.signal("STOP");
        sleep(Duration::from_millis(450)).await;
    }
}

fn pod_status(crashes: bool) -> Value {
    let now = jiff::Timestamp::now().to_string();
    let mut container = json!({"name": "app", "image": "app", "imageID": "", "ready": !crashes, "restartCount": 0,
        "state": {"running": {"startedAt": now}}});
    if crashes {
        container["restartCount"] = json!(2);
        container["state"] = json!({"waiting": {"reason": "CrashLoopBackOff"}});
        container["lastState"] = json!({"terminated": {"exitCode": 1, "startedAt": now, "finishedAt": now}});
    }
    let ready = if crashes { "False" } else { "True" };
    let conditions =
        ["Ready", "ContainersReady"].map(|name| json!({"type": name, "status": ready, "lastTransitionTime": now}));
    json!({"status": {"phase": "Running", "conditions": conditions, "containerStatuses": [container]}})
}

/// Plays the kubelet of a program that crashes if it starts with the value `bad`.
async fn run_pods(world: &World) {
    let pods = world.api::<Pod>();
    let pending = ListParams::default().labels("app=shop").fields("status.phase=Pending");
    loop {
        for pod in pods.list(&pending).await.expect("a list") {
            let map = world.api::<ConfigMap>().find("shop").await;
            let status = pod_status(json!(map)["data"]["api-version"] == "bad");
            if let Err(error) = pods.merge_status(&pod.name_any(), &status).await {
                eprintln!("a pod did not start: {error}");
            }
        }
        sleep(Duration::from_millis(250)).await;
    }
}

async fn install_shop(world: &World) {
    let namespace = world.namespace.as_str();
    rbac::bind(&world.client, namespace, namespace, "ClusterRole", ROLLOUT_ROLE).await;
    let labels = json!({"app": "shop"});
    let container = json!({"name": "app", "image": "app", "envFrom": [{"configMapRef": {"name": "shop"}}]});
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [container]}});
    let deployment = json!({"metadata": {"name": "shop", "annotations": {ROLLOUT_OPT_IN_ANNOTATION: "payments"}},
        "spec": {"selector": {"matchLabels": labels}, "template": template}});
    world.api::<Deployment>().must_create(deployment).await;
    let stage = json!({"name": "main", "soak": "1s", "workloads": [{"kind": "Deployment", "name": "shop"}]});
    let projection = json!({"configMapName": "shop", "format": "keys", "rollout": {"stages": [stage], "bake": "1s"}});
    let spec = json!({"projections": [projection], "workflow": {"minApprovers": 1, "autoUndo": true}});
    world.declare_payments(spec).await;
    world.publish("good", "good").await;
    world.wait_reason("good", "Delivered").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn starved_operator_undoes_a_crash_without_losing_its_lease() {
    let mut world = World::bootstrapped(1, json!({})).await;
    world.stop_operator().await;
    let proxy = world.proxy(ProxyMode::Passthrough).await;
    let operator = OperatorProcess::start(&world, &proxy);
    tokio::select! {
        () = Box::pin(run_pods(&world)) => unreachable!("it runs forever"),
        () = Box::pin(install_shop(&world)) => {}
    }
    let starts = controller_starts(&proxy);
    assert!(starts > 0);

    // No pod starts with it before the operator is starved.
    world.publish("bad", "bad").await;
    let undone = Box::pin(async {
        world.wait_reason("bad", "Undone").await;
        wait_data(&world, "shop", "api-version", "good").await;
    });
    tokio::select! {
        () = starve(&operator) => unreachable!("it runs forever"),
        () = Box::pin(run_pods(&world)) => unreachable!("it runs forever"),
        () = undone => {}
    }
    assert_eq!(controller_starts(&proxy), starts);
}

#[tokio::test(flavor = "multi_thread")]
async fn late_renewal_pauses_the_controllers_without_restarting_them() {
    let mut world = World::serving(1).await;
    let proxy = world.restart_operator_behind(ProxyMode::Passthrough, "late").await;
    world.submit_pending("before", "v1").await;
    let starts = controller_starts(&proxy);

    let held = proxy.hold("PUT leases");
    world.operator().wait_until_standby().await;
    world.create_request("during", "ada", "v2").await;
    sleep(Duration::from_secs(3)).await;
    assert_eq!(
        world.request("during").await.status.and_then(|status| status.state),
        None
    );

    drop(held);
    world.wait_state("during", "PendingReview").await;
    assert_eq!(controller_starts(&proxy), starts);
}
