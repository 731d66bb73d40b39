//! The life cycle of a request, from its object to a value that pods read.

use confman_api::cluster_version::MIN_SERVING_VERSION;
use confman_api::ids::RequestId;
use confman_api::internal::{Decision, RequestState};
use confman_crds::{ConfmanCluster, PublishRequest};
use confman_operator_testing::api::{ApiExt as _, assert_contains, has_condition};
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::events::v1::Event;
use kube::ResourceExt as _;
use serde_json::json;

use crate::world::{CLUSTER, World, request_for, steps};

#[tokio::test(flavor = "multi_thread")]
async fn approved_request_is_published_and_readable() {
    let world = World::serving(3).await;
    let pending = world.submit_pending("first", "v2").await;
    let status = pending.status.clone().unwrap_or_default();
    assert_eq!(
        (status.required_approvals, status.counted_approvals),
        (Some(1), Some(0))
    );
    assert!(has_condition(&status.conditions, "Accepted", "True"));
    assert!(
        !has_condition(&status.conditions, "Reconciling", "True"),
        "waiting for people is not work"
    );
    assert_eq!(world.read("api-version").await, None);

    world.decide("first", "bob", Decision::Approve).await;
    let published = world.wait_state("first", "Published").await;
    let status = published.status.clone().unwrap_or_default();
    assert_eq!((status.published_version, status.counted_approvals), (Some(1), Some(1)));
    assert!(has_condition(&status.conditions, "Ready", "True"));
    assert_eq!(
        steps(&status),
        [
            ("Submitted", "user:ada"),
            ("Approved", "user:bob"),
            ("Published", "user:bob")
        ]
    );
    assert!(status.recorded.iter().all(|step| step.term > 0 && step.index > 0));
    assert_eq!(status.reviews.len(), 1, "the operator leaves reviews alone");
    let read = world.read("api-version").await.expect("it can be read");
    assert_eq!(read["value"], "v2");

    let event_notes = eventually("all events", async || {
        let events = world.events().await;
        let is_about_request =
            |event: &Event| event.regarding.as_ref().and_then(|it| it.uid.as_deref()) == published.uid().as_deref();
        let events = events.into_iter().filter(is_about_request);
        let notes: Vec<_> = events.filter_map(|event| event.note).collect();
        if notes.len() >= 3 { Ok(notes) } else { Err(notes) }
    })
    .await;
    let is_approval = |note: &String| note.starts_with("approved by user:bob (1 of 1)");
    assert!(event_notes.iter().any(is_approval), "{event_notes:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_request_is_stalled_and_changes_nothing() {
    let world = World::serving(1).await;
    world.submit_pending("no", "v2").await;
    world.decide("no", "bob", Decision::Reject).await;
    let status = world.wait_state("no", "Rejected").await.status.unwrap_or_default();
    assert!(has_condition(&status.conditions, "Stalled", "True"));
    assert_eq!(world.read("api-version").await, None);

    world.submit_pending("mine", "v3").await;
    world.decide("mine", "ada", Decision::Withdraw).await;
    world.wait_state("mine", "Withdrawn").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn recreated_object_is_new_request() {
    let world = World::serving(1).await;
    let first = world.create_request("same", "ada", "v1").await;
    world.wait_state("same", "PendingReview").await;
    let api = world.api::<PublishRequest>();
    api.must_delete("same").await;
    let second = world.create_request("same", "ada", "v2").await;
    assert_ne!(first.uid(), second.uid());
    world.wait_state("same", "PendingReview").await;
    world.decide("same", "bob", Decision::Approve).await;
    world.wait_state("same", "Published").await;
    assert_eq!(world.read("api-version").await.expect("it can be read")["value"], "v2");

    // The sweep withdraws the first request, because its object is gone.
    let id = RequestId::parse(&first.uid().expect("it was stored")).expect("an id");
    let client = world.operator_client().await;
    eventually("the first request is withdrawn", async || {
        let request = client.get_publish_request(&id).await.expect("the nodes respond");
        let state = request.map(|request| request.state);
        ensure(state == Some(RequestState::Withdrawn), state)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reapplied_manifest_does_not_restore_old_value() {
    let world = World::serving(1).await;

    world.publish("first", "v1").await;
    world.publish("second", "v2").await;
    let api = world.api::<PublishRequest>();
    api.must_delete("first").await;
    world.create_request("first", "ada", "v1").await;
    let again = world.wait_state("first", "Superseded").await.status.unwrap_or_default();
    assert!(has_condition(&again.conditions, "Ready", "False"), "{again:?}");
    assert!(!has_condition(&again.conditions, "Stalled", "True"), "{again:?}");
    assert_eq!(again.published_version, Some(1));
    assert_eq!(world.read("api-version").await.expect("it can be read")["value"], "v2");
}

#[tokio::test(flavor = "multi_thread")]
async fn request_waits_for_missing_namespace() {
    let world = World::serving(1).await;
    let mut spec = crate::world::request_spec("v1");
    spec.namespace_ref.name = "later".to_owned();
    world.submit("early", "ada", spec).await;
    let message = world.wait_reason("early", "NamespaceMissing").await;
    assert!(
        message.starts_with("spec.namespaceRef.name: there is no ConfigNamespace later"),
        "{message}"
    );
    world.create_namespace("later", "/teams/later", "platform").await;
    world.wait_state("early", "PendingReview").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_limit_and_freeze_reach_requests_without_resync() {
    let world = World::bootstrapped(1, json!({})).await;
    world
        .declare_payments(json!({"workflow": {"defaultUndoWindow": "1h"}}))
        .await;
    world.publish("published", "v1").await;
    world.submit_pending("open", "v2").await;
    let undo_until = |request: &PublishRequest| request.status.as_ref().and_then(|status| status.undo_until.clone());
    let before = undo_until(&world.request("published").await);
    let from = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(5);
    let edit = json!({"workflow": {"maxUndoWindow": "30m"}, "freeze": {"from": format!("{from:.0}")}});
    world.change_namespace("payments", "platform", edit).await;
    let api = world.api::<PublishRequest>();
    let is_shorter = |request: &PublishRequest| undo_until(request).is_some() && undo_until(request) < before;
    api.wait_until("published", "its undo window ends earlier", is_shorter)
        .await;
    let is_frozen = |request: &PublishRequest| json!(request.status)["conditions"].to_string().contains("is frozen");
    api.wait_until("open", "it names the freeze", is_frozen).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_wait_while_their_cluster_is_below_the_floor() {
    let mut world = World::serving(1).await;
    // While no node responds, the operator keeps the cluster version that the status has.
    world.stop_operator().await;
    world.nodes.stop(0);
    let older = json!({"status": {"clusterVersion": MIN_SERVING_VERSION - 1}});
    let written = world.api::<ConfmanCluster>().merge_status(CLUSTER, &older).await;
    written.expect("it is written");
    world.restart_operator().await;

    world.submit("waiting", "ada", request_for("colour")).await;
    let message = world.wait_reason("waiting", "ClusterVersionTooOld").await;
    assert_contains(&message, "describe confmancluster");
    world
        .wait_namespace_reason("payments", "Ready", "ClusterVersionTooOld")
        .await;

    world.nodes.start(0, &world.cluster_id().await);
    world.wait_state("waiting", "PendingReview").await;
    world.wait_namespace("payments", "Ready").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_request_and_standby_change_are_ready() {
    let world = World::serving(1).await;
    world.publish("first", "v1").await;

    let mut standby = crate::world::request_spec("off");
    standby.standby = Some("api-off".to_owned());
    world.submit("standby", "ada", standby).await;
    world.wait_state("standby", "PendingReview").await;
    world.decide("standby", "bob", Decision::Approve).await;
    assert_contains(&world.wait_reason("standby", "Standby").await, "activate api-off");

    let mut expiring = crate::world::request_spec("v2");
    expiring.expires_after = Some("2s".to_owned());
    world.submit("brief", "ada", expiring).await;
    world.wait_state("brief", "PendingReview").await;
    world.decide("brief", "bob", Decision::Approve).await;
    assert_contains(&world.wait_reason("brief", "Expired").await, "Expired at");
    assert_eq!(world.read("api-version").await.expect("it can be read")["value"], "v1");

    for (name, state) in [("standby", "Approved"), ("brief", "Published")] {
        let status = world.request(name).await.status.unwrap_or_default();
        assert_eq!(status.state.as_deref(), Some(state));
        assert!(has_condition(&status.conditions, "Ready", "True"), "{status:?}");
        assert_eq!(status.available_until.is_some(), name == "standby");
        assert_eq!(status.expires_at.is_some(), name == "brief");
    }
}
