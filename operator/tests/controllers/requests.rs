//! A request's way from its object to a value that pods read.

use confman_api::ids::RequestId;
use confman_api::internal::{Decision, RequestState};
use confman_crds::PublishRequest;
use confman_operator_testing::api::{ApiExt as _, has};
use confman_operator_testing::wait::{ensure, eventually};
use k8s_openapi::api::events::v1::Event;
use kube::ResourceExt as _;
use serde_json::json;

use crate::world::{World, steps};

#[tokio::test(flavor = "multi_thread")]
async fn an_approved_request_is_published_and_read() {
    let world = World::serving(3).await;
    let pending = world.pending("first", "v2").await;
    let status = pending.status.clone().unwrap_or_default();
    assert_eq!(
        (status.required_approvals, status.counted_approvals),
        (Some(1), Some(0))
    );
    assert!(has(&status.conditions, "Accepted", "True"));
    assert!(
        !has(&status.conditions, "Reconciling", "True"),
        "waiting for people is not work"
    );
    assert_eq!(world.read("api-version").await, None);

    world.decide("first", "bob", Decision::Approve).await;
    let published = world.wait_state("first", "Published").await;
    let status = published.status.clone().unwrap_or_default();
    assert_eq!((status.published_version, status.counted_approvals), (Some(1), Some(1)));
    assert!(has(&status.conditions, "Ready", "True"));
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

    let told = eventually("all events", async || {
        let events = world.events().await;
        let of_it =
            |event: &Event| event.regarding.as_ref().and_then(|it| it.uid.as_deref()) == published.uid().as_deref();
        let notes: Vec<_> = events
            .into_iter()
            .filter(of_it)
            .filter_map(|event| event.note)
            .collect();
        if notes.len() >= 3 { Ok(notes) } else { Err(notes) }
    })
    .await;
    assert!(
        told.iter()
            .any(|note| note.starts_with("approved by user:bob (1 of 1)")),
        "{told:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejected_request_is_stalled_and_changes_nothing() {
    let world = World::serving(1).await;
    world.pending("no", "v2").await;
    world.decide("no", "bob", Decision::Reject).await;
    let status = world.wait_state("no", "Rejected").await.status.unwrap_or_default();
    assert!(has(&status.conditions, "Stalled", "True"));
    assert_eq!(world.read("api-version").await, None);

    world.pending("mine", "v3").await;
    world
        .review("mine", "ada", Decision::Withdraw)
        .await
        .expect("one takes one's own back");
    world.wait_state("mine", "Withdrawn").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_object_made_again_is_another_request() {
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

    // The first one was withdrawn by comparison: its object is gone.
    let id = RequestId::parse(&first.uid().expect("it was stored")).expect("an id");
    let courier = world.courier().await;
    eventually("the first request is withdrawn", async || {
        let known = courier
            .publish_request(&id)
            .await
            .expect("the cluster answers")
            .map(|known| known.state);
        ensure(known == Some(RequestState::Withdrawn), known)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_manifest_applied_again_does_not_bring_an_old_value_back() {
    let world = World::serving(1).await;

    world.publish("first", "v1").await;
    world.publish("second", "v2").await;
    let api = world.api::<PublishRequest>();
    api.must_delete("first").await;
    world.create_request("first", "ada", "v1").await;
    let again = world.wait_state("first", "Superseded").await.status.unwrap_or_default();
    assert!(has(&again.conditions, "Ready", "True"), "{:?}", again.conditions);
    assert!(!has(&again.conditions, "Stalled", "True"), "{:?}", again.conditions);
    assert_eq!(again.published_version, Some(1));
    assert_eq!(world.read("api-version").await.expect("it can be read")["value"], "v2");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_waits_for_its_namespace() {
    let world = World::serving(1).await;
    let mut spec = crate::world::request_spec("v1");
    spec.namespace_ref.name = "later".to_owned();
    world.ask("early", "ada", spec).await;
    let message = world.wait_reason("early", "NamespaceMissing").await;
    assert!(
        message.starts_with("spec.namespaceRef.name: there is no ConfigNamespace later"),
        "{message}"
    );
    world.create_namespace("later", "/teams/later", "platform").await;
    world.wait_state("early", "PendingReview").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lower_undo_limit_and_the_start_of_a_freeze_reach_requests_without_a_resync() {
    let world = World::bootstrapped(1, json!({})).await;
    world
        .declare_payments(json!({"workflow": {"defaultUndoWindow": "1h"}}))
        .await;
    world.publish("published", "v1").await;
    world.pending("open", "v2").await;
    let undo_until = |request: &PublishRequest| request.status.as_ref().and_then(|status| status.undo_until.clone());
    let before = undo_until(&world.request("published").await);
    let from = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(5);
    let edit = json!({"workflow": {"maxUndoWindow": "30m"}, "freeze": {"from": format!("{from:.0}")}});
    world.change_namespace("payments", "platform", edit).await;
    let api = world.api::<PublishRequest>();
    let is_shorter = |request: &PublishRequest| undo_until(request).is_some() && undo_until(request) < before;
    api.wait("published", "its undo window ends earlier", is_shorter).await;
    let is_frozen = |request: &PublishRequest| json!(request.status)["conditions"].to_string().contains("is frozen");
    api.wait("open", "it names the freeze", is_frozen).await;
}
