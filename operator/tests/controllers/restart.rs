//! Operator restarts and leader election.

use confman_api::internal::Decision;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::coordination::v1::Lease;
use serde_json::json;

use crate::process::OperatorProcess;
use crate::proxy::ProxyMode;
use crate::world::{RunningOperator, World};

async fn lease_holder(world: &World) -> Option<String> {
    let lease = world.api::<Lease>().find("confman-operator").await;
    lease.and_then(|lease| lease.spec?.holder_identity)
}

async fn wait_holder(world: &World, name: &str) {
    eventually(&format!("{name} leads"), async || {
        let holder = lease_holder(world).await;
        ensure(holder.as_deref() == Some(name), holder)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restart_during_bootstrap_bootstraps_once() {
    let mut world = World::empty(1).await;
    world.write_keys().await;
    let first = world.start_operator("one").await;
    world.create_cluster(json!({})).await;
    world.start_nodes().await;
    // The operator dies between the first Secret and the last status, and its Lease remains until it expires.
    first.kill();
    world.restart_operator_as("two").await;
    let cluster = world.wait_cluster("Ready", "True").await;
    assert_eq!(
        cluster.status.unwrap_or_default().cluster_id,
        Some(world.cluster_id().await)
    );
    world.declare_payments(json!({})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restart_neither_loses_requests_nor_recounts_approvals() {
    let mut world = World::serving(1).await;
    world.submit_pending("during", "v2").await;
    world.stop_operator().await;
    world.create_request("meanwhile", "ada", "v3").await;
    world.decide("during", "bob", Decision::Approve).await;
    world.restart_operator().await;
    let status = world.wait_state("during", "Published").await.status.unwrap_or_default();
    assert_eq!((status.counted_approvals, status.published_version), (Some(1), Some(1)));
    world.wait_state("meanwhile", "PendingReview").await;
    world.restart_operator().await;
    world.submit_pending("after", "v4").await;
    let again = world.request("during").await.status.unwrap_or_default();
    assert_eq!(again.recorded, status.recorded);
}

#[tokio::test(flavor = "multi_thread")]
async fn standby_operator_is_idle_until_leader_stops() {
    let mut world = World::empty(1).await;
    world.write_keys().await;
    let first = world.start_operator("one").await;
    wait_holder(&world, "one").await;
    let proxy = world.proxy(ProxyMode::Passthrough).await;
    let second = world.start_operator_with_config(proxy.config(), "two");
    world.create_cluster(json!({})).await;
    world.start_nodes().await;
    world.wait_cluster("Ready", "True").await;
    assert_eq!(lease_holder(&world).await.as_deref(), Some("one"));
    assert!(
        proxy.counts().contains_key("GET leases"),
        "the other one waits for its turn"
    );
    assert_eq!(proxy.writes(), [""; 0], "and changes nothing");
    let leads = async |operator: &RunningOperator| operator.debug_page().await["leads"].clone();
    assert_eq!([leads(&first).await, leads(&second).await], [true, false]);
    first.stop().await;
    wait_holder(&world, "two").await;
    world.set_operator(second);
    world.declare_payments(json!({})).await;
    assert!(!proxy.writes().is_empty(), "now it does");
}

#[tokio::test(flavor = "multi_thread")]
async fn resumed_former_leader_undoes_nothing() {
    let mut world = World::serving(1).await;
    world.stop_operator().await;
    let proxy = world.proxy(ProxyMode::Passthrough).await;
    let sleeper = OperatorProcess::start(&world, &proxy);
    let approve = async |name: &str| {
        world.wait_state(name, "PendingReview").await;
        world.decide(name, "bob", Decision::Approve).await;
    };
    world.create_request("older", "ada", "v1").await;
    approve("older").await;
    sleeper.signal("STOP");

    let _successor = world.start_operator("two").await;
    wait_holder(&world, "two").await;
    let older = world.wait_state("older", "Published").await;
    world.create_request("newer", "ada", "v2").await;
    approve("newer").await;
    let newer = world.wait_state("newer", "Published").await;
    let value = world.read("api-version").await;

    // The paused operator has seen none of this, and still believes that it leads.
    let lease_reads = || proxy.calls("GET leases/confman-operator");
    let before = lease_reads();
    sleeper.signal("CONT");
    eventually("it waits for its turn", async || {
        (lease_reads() >= before + 3).then_some(()).ok_or("not yet")
    })
    .await;
    assert_eq!(lease_holder(&world).await.as_deref(), Some("two"));
    assert_eq!(world.request("older").await.status, older.status);
    assert_eq!(world.request("newer").await.status, newer.status);
    assert_eq!(world.read("api-version").await, value);
}
