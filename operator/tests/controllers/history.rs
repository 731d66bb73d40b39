//! Finished and refused requests cost nothing while nothing happens, and are still reached when something does.

use confman_api::internal::Decision;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::core::v1::Secret;
use serde_json::json;

use crate::governance::set_governance_reviews;
use crate::proxy::{Proxy, ProxyMode};
use crate::world::{CLUSTER, World, request_for};

async fn wait_archived(world: &World, name: &str) {
    let is_archived = |request: &PublishRequest| request.status.as_ref().is_some_and(|status| status.archived);
    world.api().wait_until(name, "it is archived", is_archived).await;
}

/// Publishes the request `orphan`, and deletes its `ConfigNamespace`.
async fn leave_orphan(world: &World) {
    world.create_namespace("retired", "/teams/retired", "platform").await;
    world.wait_namespace("retired", "Ready").await;
    let mut spec = request_for("colour");
    "retired".clone_into(&mut spec.namespace_ref.name);
    world.submit("orphan", "ada", spec).await;
    world.wait_state("orphan", "PendingReview").await;
    world.decide("orphan", "bob", Decision::Approve).await;
    world.wait_state("orphan", "Published").await;
    world.api::<ConfigNamespace>().must_delete("retired").await;
}

fn calls_about(proxy: &Proxy, name: &str) -> usize {
    proxy.call_log().iter().filter(|call| call.contains(name)).count()
}

async fn reconcile_states(world: &World, kind: &str) -> Vec<serde_json::Value> {
    let page = world.debug_page().await;
    let objects = page["objects"].as_array().cloned().expect("a list");
    objects.into_iter().filter(|it| it["kind"] == kind).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn restart_makes_no_call_about_finished_requests() {
    let mut world = World::serving(1).await;
    world.publish("published", "v1").await;
    leave_orphan(&world).await;
    world.submit_pending("waiting", "v2").await;
    for name in ["published", "orphan"] {
        wait_archived(&world, name).await;
    }
    let is_checked = |cluster: &ConfmanCluster| cluster.status.iter().any(|status| status.archive_check.is_some());
    let before = world
        .api()
        .wait_until(CLUSTER, "the archive is checked", is_checked)
        .await;

    world.stop_operator().await;
    world.decide("waiting", "bob", Decision::Approve).await;
    let proxy = world.restart_operator_behind(ProxyMode::Passthrough, "again").await;
    // By then the background tasks have had their first turn too.
    wait_archived(&world, "waiting").await;

    assert_eq!(["published", "orphan"].map(|name| calls_about(&proxy, name)), [0, 0]);
    for list in ["GET publishrequests", "GET confignamespaces"] {
        assert_eq!(proxy.calls(list), 1, "{list}");
    }
    let checks = [before, world.cluster().await].map(|cluster| cluster.status.unwrap_or_default().archive_check);
    assert_eq!(checks[0], checks[1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn archived_request_expires_without_its_namespace() {
    let world = World::serving(1).await;
    leave_orphan(&world).await;
    wait_archived(&world, "orphan").await;

    let ttl = json!({"spec": {"requests": {"ttlAfterFinished": "1s"}}});
    let patched = world.api::<ConfmanCluster>().merge(CLUSTER, &ttl).await;
    patched.expect("it can be edited");
    world.api::<PublishRequest>().wait_gone("orphan").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn archived_request_stops_being_ready_when_its_cluster_is_replaced() {
    let mut world = World::serving(1).await;
    world.publish("published", "v1").await;
    wait_archived(&world, "published").await;

    world.stop_operator().await;
    world.api::<ConfmanCluster>().must_delete(CLUSTER).await;
    world.nodes.reset();
    let secrets = world.api::<Secret>();
    secrets.wait_gone("demo-nodes").await;
    for kept in ["demo-ca", "demo-courier"] {
        secrets.must_delete(kept).await;
    }
    world.restart_operator().await;
    world.create_cluster(json!({})).await;
    world.start_nodes().await;
    world.wait_cluster("Ready", "True").await;
    world.restamp("payments", "platform").await;

    world.wait_reason("published", "OfAnotherCluster").await;
    assert!(!world.request("published").await.status.unwrap_or_default().archived);
}

#[tokio::test(flavor = "multi_thread")]
async fn parent_edit_retries_refusals_only_if_it_can_clear_them() {
    let mut world = World::bootstrapped(1, json!({"rootAdmins": ["user:platform", "user:deputy"]})).await;
    world.create_namespace("teams", "/teams", "platform").await;
    world.wait_namespace("teams", "Ready").await;
    world.declare_payments(json!({})).await;
    world.submit("refused", "eve", request_for("colour")).await;
    world.wait_reason("refused", "Forbidden").await;
    let proxy = world.restart_operator_behind(ProxyMode::Passthrough, "again").await;
    let nodes = world.operator_client().await;
    let last_index = async || nodes.get_status().await.expect("a status").last_log_index;
    eventually(
        "the request and both namespaces were last reconciled a while ago",
        async || {
            let mut states = reconcile_states(&world, "PublishRequest").await;
            states.extend(reconcile_states(&world, "ConfigNamespace").await);
            let ages: Vec<_> = states.iter().map(|it| it["endedSecondsAgo"].as_u64()).collect();
            ensure(ages.len() == 3 && ages.iter().all(|age| *age >= Some(4)), ages)
        },
    )
    .await;

    let (index, calls) = (last_index().await, calls_about(&proxy, "publishrequests/refused"));
    let namespaces = world.api::<ConfigNamespace>();
    let described = json!({"spec": {"description": "All teams"}});
    namespaces.merge("teams", &described).await.expect("it can be edited");
    let edited_at = std::time::Instant::now();
    eventually("the parent has been at rest since its edit", async || {
        // While the edit's reconcile runs, the parent still reports the age of the one before it.
        let is_declared = last_index().await > index && edited_at.elapsed().as_secs() >= 2;
        let states = reconcile_states(&world, "ConfigNamespace").await;
        let ages: Vec<_> = states.iter().map(|it| it["endedSecondsAgo"].as_u64()).collect();
        ensure(is_declared && ages.iter().all(|age| *age >= Some(2)), ages)
    })
    .await;
    assert_eq!(last_index().await, index + 1, "only the declaration is logged");
    assert_eq!(calls_about(&proxy, "publishrequests/refused"), calls);
    let states = reconcile_states(&world, "ConfigNamespace").await;
    let child = states
        .iter()
        .find(|it| it["name"] == "payments")
        .expect("it was reconciled");
    assert!(child["endedSecondsAgo"].as_u64() >= Some(5), "{child}");

    let roles = json!({"roles": {"editor": ["user:ada", "user:eve"], "publisher": ["user:bob", "user:cleo"]}});
    world.change_namespace("teams", "platform", roles).await;
    set_governance_reviews(&world, "teams", &[("deputy", Decision::Approve)]).await;
    world.wait_state("refused", "PendingReview").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_at_rest_wait_for_the_end_of_an_outage() {
    let mut world = World::serving(1).await;
    world.submit_pending("waiting", "v1").await;
    world.nodes.stop(0);
    world.wait_cluster("Available", "False").await;
    world.decide("waiting", "bob", Decision::Approve).await;
    world.restart_operator().await;

    for kind in ["ConfigNamespace", "PublishRequest"] {
        eventually("it waits, and is not in backoff", async || {
            let states = reconcile_states(&world, kind).await;
            let is_waiting = |it: &serde_json::Value| it["tries"] == 0 && it["endedSecondsAgo"].as_u64() >= Some(2);
            ensure(states.first().is_some_and(is_waiting), states)
        })
        .await;
    }
    world.nodes.start(0, &world.cluster_id().await);
    world.wait_state("waiting", "Published").await;
}
