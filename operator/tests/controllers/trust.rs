//! Without admission, forged and invalid input reaches the nodes. The state machine must reject it, and the status must
//! show why.

use confman_api::internal::Decision;
use confman_crds::{PublishRequest, PublishRequestSpec};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::eventually;
use serde_json::{Value, json};

use crate::stamper::Stamper;
use crate::world::World;

async fn store_review(world: &World, object: &PublishRequest, review: Value) {
    let stored = world.add_review(object, review).await;
    stored.expect("without admission it is stored");
}

async fn assert_request_rejected(world: &World, name: &str, spec: PublishRequestSpec, reason: &str) {
    let stored = world.create_raw_request(name, spec).await;
    stored.expect("without admission it is stored");
    world.wait_reason(name, reason).await;
}

async fn wait_review_rejection(world: &World, name: &str) -> String {
    eventually("the review is refused", async || {
        let status = world.request(name).await.status.unwrap_or_default();
        let reason = status.refused_reviews.first().map(|refused| refused.reason.clone());
        reason.ok_or(status)
    })
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn self_approval_is_rejected() {
    let world = World::serving(1).await;
    world.create_request("own", "bob", "v2").await;
    let object = world.wait_state("own", "PendingReview").await;
    let result = world.review("own", "bob", Decision::Approve).await;
    let error = result.expect_err("the CRD rejects it");
    assert!(error.to_string().contains("their own request"), "{error}");

    // The same person under another name in `reviewer`: the stamp reveals who it was.
    let stamp = world.stamper.review(&object, "bob", Decision::Approve);
    let masked = json!({"reviewer": "cleo", "decision": "Approve", "stamp": stamp});
    store_review(&world, &object, masked).await;
    assert_eq!(wait_review_rejection(&world, "own").await, "InvalidStamp");
    assert_eq!(world.read("api-version").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn forged_published_status_is_corrected() {
    let world = World::serving(1).await;
    world.submit_pending("claims", "v2").await;
    let forged_status = json!({"status": {"state": "Published", "countedApprovals": 5, "publishedVersion": 9}});
    let api = world.api::<PublishRequest>();
    api.merge_status("claims", &forged_status)
        .await
        .expect("without policy it is stored");
    let corrected = world.wait_state("claims", "PendingReview").await;
    let status = corrected.status.unwrap_or_default();
    assert_eq!((status.counted_approvals, status.published_version), (Some(0), None));
    assert_eq!(world.read("api-version").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn forged_stamp_is_rejected_and_valid_one_counts() {
    let world = World::serving(1).await;
    let object = world.submit_pending("forged", "v2").await;
    let forged = Stamper::new().review(&object, "bob", Decision::Approve);
    let review = json!({"reviewer": "bob", "decision": "Approve", "stamp": forged});
    store_review(&world, &object, review).await;
    assert_eq!(wait_review_rejection(&world, "forged").await, "InvalidStamp");
    let unstamped = json!({"reviewer": "dan", "decision": "Approve"});
    store_review(&world, &object, unstamped).await;
    world.decide("forged", "cleo", Decision::Approve).await;
    let status = world.wait_state("forged", "Published").await.status.unwrap_or_default();
    let reasons: Vec<_> = status.refused_reviews.iter().map(|it| it.reason.as_str()).collect();
    assert_eq!(reasons, ["InvalidStamp", "NotStamped"]);
    assert_eq!(status.counted_approvals, Some(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn request_without_valid_requester_stamp_is_rejected() {
    let world = World::serving(1).await;
    let id = world.cluster_id().await;
    let mut spec = crate::world::request_spec("v2");
    assert_request_rejected(&world, "bare", spec.clone(), "NotStamped").await;

    // Ada's stamp, with the username overwritten.
    let mut by = world.stamper.requester(&id, &world.namespace, "renamed", &spec, "ada");
    by.username = "platform".to_owned();
    spec.requested_by = Some(by);
    assert_request_rejected(&world, "renamed", spec.clone(), "InvalidStamp").await;

    // Ada's stamp on different content.
    let by = world.stamper.requester(&id, &world.namespace, "changed", &spec, "ada");
    let mut changed = crate::world::request_spec("something else");
    changed.requested_by = Some(by);
    assert_request_rejected(&world, "changed", changed, "InvalidStamp").await;

    // Ada's stamp from before a restore.
    let stamper = &world.stamper;
    spec.requested_by = Some(stamper.requester("earlier", &world.namespace, "lost", &spec, "ada"));
    assert_request_rejected(&world, "lost", spec, "OfAnotherCluster").await;

    // A person without the role.
    world.create_request("mallorys", "mallory", "v9").await;
    let message = world.wait_reason("mallorys", "Forbidden").await;
    let expected = "user:mallory may not submit changes in /teams/payments. An admin must add that subject to \
                    spec.roles.editor of ConfigNamespace payments";
    assert!(message.starts_with(expected), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn approval_is_bound_to_immutable_content() {
    let world = World::serving(1).await;
    world.submit_pending("edited", "v2").await;
    let edit = json!({"spec": {"text": "evil"}});
    let api = world.api::<PublishRequest>();
    let error = api.merge("edited", &edit).await.expect_err("refused");
    assert!(error.to_string().contains("spec is immutable"), "{error}");

    // A review of a digest other than the request's.
    let object = world.request("edited").await;
    let mut other = object.clone();
    if let Some(status) = &mut other.status {
        status.digest = Some(format!("sha256:{}", "0".repeat(64)));
    }
    let stamp = world.stamper.review(&other, "bob", Decision::Approve);
    let digest = other.status.as_ref().and_then(|status| status.digest.clone());
    let review = json!({"reviewer": "bob", "decision": "Approve", "stamp": stamp, "reviewedDigest": digest});
    store_review(&world, &object, review).await;
    assert_eq!(wait_review_rejection(&world, "edited").await, "DigestMismatch");
    assert_eq!(world.read("api-version").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn stamp_is_valid_for_one_object_only() {
    let world = World::serving(1).await;
    let first = world.submit_pending("first", "v1").await;
    let approval = world.stamper.review(&first, "bob", Decision::Approve);

    // The approval of one request, moved to another with identical content.
    let second = world.submit_pending("second", "v1").await;
    let moved = json!({"reviewer": "bob", "decision": "Approve", "stamp": approval});
    store_review(&world, &second, moved.clone()).await;
    assert_eq!(wait_review_rejection(&world, "second").await, "InvalidStamp");

    // Likewise for a new object with the same name. The first object has also used up the requester's stamp.
    let api = world.api::<PublishRequest>();
    let delete = async || api.must_delete("first").await;
    delete().await;
    assert_request_rejected(&world, "first", first.spec.clone(), "StampReplayed").await;
    delete().await;
    let again = world.submit_pending("first", "v1").await;
    store_review(&world, &again, moved).await;
    assert_eq!(wait_review_rejection(&world, "first").await, "InvalidStamp");
    assert_eq!(world.read("api-version").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn aliased_requester_and_machine_cannot_approve() {
    let known = json!({"identity": {"aliases": {"user:bob": "user:ada"}}});
    let world = World::bootstrapped(1, known).await;
    world.declare_payments(json!({})).await;
    let object = world.submit_pending("alone", "v2").await;
    let status = object.status.unwrap_or_default();
    assert_eq!(status.eligible_approvers, ["user:cleo", "user:platform"]);
    let robot = "system:serviceaccount:ci:robot";
    for (reviewer, reason) in [("bob", "SelfApproval"), (robot, "NotHuman")] {
        world.decide("alone", reviewer, Decision::Approve).await;
        eventually("it is refused", async || {
            let status = world.request("alone").await.status.unwrap_or_default();
            let mut refused = status.refused_reviews.iter();
            let found = refused.any(|refused| refused.reviewer == reviewer && refused.reason == reason);
            if found { Ok(()) } else { Err(status) }
        })
        .await;
    }
    assert_eq!(world.read("api-version").await, None);
}
