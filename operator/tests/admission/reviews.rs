//! Adding reviews: only in the caller's own name, only to an accepted request by someone else, and without later
//! removal.

use confman_crds::PublishRequest;
use confman_operator_testing::api::{ApiExt as _, json_patch};
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::{DIGEST, World, assert_denied, expect_denial};
use confman_translate as translate;
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::api::PatchParams;
use serde_json::json;

fn stamped_reviewers(object: &PublishRequest) -> Vec<&str> {
    let reviews = object.status.iter().flat_map(|status| &status.reviews);
    let stamps = reviews.filter_map(|review| review.stamp.as_ref());
    stamps.map(|stamp| stamp.username.as_str()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn each_review_is_stamped_with_its_author() {
    let world = World::new().await;
    world.create_accepted_request("good").await;
    let result = world.add_review("bob", "good", json!({"comment": "fine"})).await;
    result.expect("bob may");
    let result = world.add_review("cleo", "good", json!({"decision": "Reject"})).await;
    let object = result.expect("cleo may");
    assert_eq!(stamped_reviewers(&object), ["bob", "cleo"]);
    for review in &object.status.as_ref().expect("a status").reviews {
        let stamp = review.stamp.as_ref().expect("a stamp");
        let signed = translate::to_signed_review(review, stamp).expect("a stamp");
        world.must_sign("publishrequests", "good", &signed).await;
        assert_eq!(Some(signed.statement.object_uid), object.metadata.uid);
        assert_eq!(signed.statement.requester, "ada");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn self_review_is_denied() {
    let world = World::new().await;
    world.create_accepted_request("own").await;
    let result = world.add_review("ada", "own", json!({})).await;
    assert_denied(result, "nobody reviews their own request");
    let result = world.add_review("ada", "own", json!({"decision": "Reject"})).await;
    assert_denied(result, "nobody reviews their own request");
    let whole = json!([{"op": "replace", "path": "/status", "value": {"state": "PendingReview", "digest": DIGEST,
        "reviews": [{"reviewer": "ada", "decision": "Approve", "reviewedDigest": DIGEST}]}}]);
    expect_denial(world.patch_status("ada", "own", whole).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn forged_reviewer_or_stamp_is_denied() {
    let world = World::new().await;
    world.create_accepted_request("forged").await;
    let result = world.add_review("ada", "forged", json!({"reviewer": "bob"})).await;
    assert_denied(result, "you can review only in your own name, ada");
    let result = world.add_review("admin", "forged", json!({"reviewer": "bob"})).await;
    assert_denied(result, "you can review only in your own name, admin");
    world.add_review("bob", "forged", json!({})).await.expect("bob may");
    let object = world.api::<PublishRequest>("admin").await.must_get("forged").await;
    let status = object.status.expect("a status");
    let mut stamp = status.reviews[0].stamp.clone().expect("a stamp");
    stamp.username = "cleo".to_owned();
    let result = world.add_review("cleo", "forged", json!({"stamp": stamp})).await;
    assert_denied(result, "stamps are written by admission only");
}

#[tokio::test(flavor = "multi_thread")]
async fn review_requires_approve_verb() {
    let world = World::new().await;
    world.create_accepted_request("right").await;
    let result = world.add_review("dan", "right", json!({})).await;
    assert_denied(
        result,
        "dan may not approve for config namespace payments: the verb `approve` on confignamespaces/payments is missing. \
         The ClusterRole confman-reviewer has it",
    );
    assert_denied(world.add_review("mallory", "right", json!({})).await, "mallory");
}

#[tokio::test(flavor = "multi_thread")]
async fn review_requires_accepted_request_and_valid_fields() {
    let world = World::new().await;
    world.submit("ada", "early").await;
    let result = world.add_review("bob", "early", json!({})).await;
    assert_denied(result, "has not accepted this request yet; try again");
    world.create_accepted_request("other").await;
    let other = format!("sha256:{}", "b".repeat(64));
    let result = world.add_review("bob", "other", json!({"reviewedDigest": other})).await;
    assert_denied(result, "reviewedDigest");
    let result = world.add_review("bob", "other", json!({"decision": "Perhaps"})).await;
    assert_denied(result, "Approve, Reject, Publish or Withdraw");
    let result = world
        .add_review("bob", "other", json!({"comment": "x".repeat(2049)}))
        .await;
    assert_denied(result, "comment: it has 2049 bytes, the limit is 2048");
    world.set_status("other", json!({"state": "Published"})).await;
    let result = world.add_review("bob", "other", json!({})).await;
    assert_denied(result, "is Published; it can no longer be reviewed");
}

#[tokio::test(flavor = "multi_thread")]
async fn reviews_cannot_be_removed_or_altered_by_others() {
    let world = World::new().await;
    world.create_accepted_request("stay").await;
    let result = world.add_review("bob", "stay", json!({"decision": "Reject"})).await;
    let before = result.expect("bob may");
    for wipe in [
        json!([{"op": "remove", "path": "/status/reviews/0"}]),
        json!([{"op": "replace", "path": "/status/reviews", "value": []}]),
        json!([{"op": "remove", "path": "/status/reviews"}]),
        json!([{"op": "remove", "path": "/status"}]),
        json!([{"op": "replace", "path": "/status", "value": null}]),
        json!([{"op": "replace", "path": "/status/reviews", "value": null}]),
        json!([{"op": "replace", "path": "/status/reviews/0/decision", "value": "Approve"}]),
        json!([{"op": "replace", "path": "/status/reviews/0/stamp/time", "value": "2026-01-01T00:00:00Z"}]),
    ] {
        for user in ["ada", "cleo", "admin"] {
            expect_denial(world.patch_status(user, "stay", wipe.clone()).await);
        }
    }
    for wipe in [json!({"status": null}), json!({"status": {"reviews": null}})] {
        for user in ["ada", "cleo", "admin"] {
            let api = world.api::<PublishRequest>(user).await;
            assert_denied(api.merge_status("stay", &wipe).await, "removed");
        }
    }
    let after = world.api::<PublishRequest>("admin").await.must_get("stay").await;
    assert_eq!(after.status, before.status);
}

#[tokio::test(flavor = "multi_thread")]
async fn author_can_change_approval_to_rejection() {
    let world = World::new().await;
    world.create_accepted_request("turned").await;
    world.add_review("bob", "turned", json!({})).await.expect("bob may");
    let turn = json!([{"op": "replace", "path": "/status/reviews/0/decision", "value": "Reject"}]);
    expect_denial(world.patch_status("cleo", "turned", turn.clone()).await);
    let result = world.patch_status("bob", "turned", turn).await;
    let object = result.expect("bob may change his review");
    let review = &object.status.as_ref().expect("a status").reviews[0];
    let signed = translate::to_signed_review(review, review.stamp.as_ref().expect("a stamp")).expect("a stamp");
    world.must_sign("publishrequests", "turned", &signed).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_requester_can_withdraw() {
    let world = World::new().await;
    world.create_accepted_request("withdrawn").await;
    let result = world
        .add_review("bob", "withdrawn", json!({"decision": "Withdraw"}))
        .await;
    assert_denied(result, "only the requester withdraws");
    let object = world
        .add_review("ada", "withdrawn", json!({"decision": "Withdraw"}))
        .await;
    assert_eq!(stamped_reviewers(&object.expect("ada may")), ["ada"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn published_request_accepts_only_undo_within_window() {
    let world = World::new().await;
    let undo = || json!({"decision": "Undo"});
    world.create_accepted_request("undo").await;
    world.add_review("bob", "undo", json!({})).await.expect("bob may");
    assert_denied(world.add_review("cleo", "undo", undo()).await, "only a published one");
    world.set_status("undo", json!({"state": "Published"})).await;
    assert_denied(world.add_review("cleo", "undo", undo()).await, "has no undo window");
    world
        .set_status("undo", json!({"undoUntil": "2020-01-01T00:00:00Z"}))
        .await;
    assert_denied(world.add_review("cleo", "undo", undo()).await, "window ended");

    world
        .set_status("undo", json!({"undoUntil": "2999-01-01T00:00:00Z"}))
        .await;
    assert_denied(world.add_review("dan", "undo", undo()).await, "dan may not approve");
    let result = world.add_review("cleo", "undo", json!({})).await;
    assert_denied(result, "no longer be reviewed");
    let turn = |decision: &str| json!([{"op": "replace", "path": "/status/reviews/0/decision", "value": decision}]);
    expect_denial(world.patch_status("cleo", "undo", turn("Undo")).await);
    let result = world.patch_status("bob", "undo", turn("Undo")).await;
    result.expect("its approver may");
    expect_denial(world.patch_status("bob", "undo", turn("Approve")).await);
    let remove = |path: &str| json!([{"op": "remove", "path": path}]);
    let result = world.patch_status("bob", "undo", remove("/status/reviews/0")).await;
    assert_denied(result, "removed");
    // The requester needs no `approve` permission to undo.
    let bindings = world.api::<RoleBinding>("admin").await;
    bindings.must_delete("confman-reviewer").await;
    eventually("the binding is gone", async || {
        let patch = remove("/status/reviews/0/stamp");
        let result = world.patch_status("bob", "undo", patch).await;
        result.map_or(Ok(()), |_| Err("the binding still holds"))
    })
    .await;
    let result = world.add_review("ada", "undo", undo()).await;
    let object = result.expect("its requester may");
    assert_eq!(stamped_reviewers(&object), ["bob", "ada"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn reviewers_cannot_write_other_status_fields() {
    let world = World::new().await;
    world.create_accepted_request("fields").await;
    for forged_status in [
        json!({"state": "Published"}),
        json!({"digest": format!("sha256:{}", "b".repeat(64))}),
        json!({"countedApprovals": 5}),
        json!({"conditions": [{"type": "Ready", "status": "True", "reason": "Lie", "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z"}]}),
        json!({"digest": null}),
    ] {
        for user in ["ada", "bob"] {
            let api = world.api::<PublishRequest>(user).await;
            let patch = json!({"status": forged_status});
            assert_denied(api.merge_status("fields", &patch).await, "are written by the operator");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_review_is_not_signed() {
    let world = World::new().await;
    world.create_accepted_request("dry").await;
    let api = world.api::<PublishRequest>("bob").await;
    let review = json!({"reviewer": "bob", "decision": "Approve", "reviewedDigest": DIGEST});
    let patch = json_patch(json!([{"op": "add", "path": "/status/reviews/-", "value": review}]));
    let params = PatchParams {
        dry_run: true,
        ..PatchParams::default()
    };
    let shown = api.patch_status("dry", &params, &patch).await.expect("it is shown");
    let review = &shown.status.as_ref().expect("a status").reviews[0];
    let signed = translate::to_signed_review(review, review.stamp.as_ref().expect("a stamp")).expect("its shape");
    let result = world.sign("publishrequests", "dry", &signed).await;
    result.expect_err("a dry run is not signed");
}
