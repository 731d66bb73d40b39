//! Reviewing: in one's own name, of what the cluster accepted, of another's request, and for good.

use confman_crds::PublishRequest;
use confman_operator::translate;
use confman_operator_testing::api::{ApiExt as _, json_patch};
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::{DIGEST, World, assert_refused, refusal};
use k8s_openapi::api::rbac::v1::RoleBinding;
use kube::api::PatchParams;
use serde_json::json;

fn stamps(object: &PublishRequest) -> Vec<&str> {
    let reviews = object.status.as_ref().map(|status| status.reviews.as_slice());
    let stamps = reviews
        .unwrap_or_default()
        .iter()
        .filter_map(|review| review.stamp.as_ref());
    stamps.map(|stamp| stamp.username.as_str()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn each_review_is_stamped_with_its_author() {
    let world = World::new().await;
    world.accepted("good").await;
    world
        .review("bob", "good", json!({"comment": "fine"}))
        .await
        .expect("bob may");
    let object = world
        .review("cleo", "good", json!({"decision": "Reject"}))
        .await
        .expect("cleo may");
    assert_eq!(stamps(&object), ["bob", "cleo"]);
    for review in &object.status.as_ref().expect("a status").reviews {
        let stamp = review.stamp.as_ref().expect("a stamp");
        let signed = translate::signed_review(review, stamp).expect("a stamp");
        world
            .sign("publishrequests", "good", &signed)
            .await
            .expect("it is signed");
        assert_eq!(Some(signed.statement.object_uid), object.metadata.uid);
        assert_eq!(signed.statement.requester, "ada");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_approves_their_own_request() {
    let world = World::new().await;
    world.accepted("own").await;
    let refused = world.review("ada", "own", json!({})).await;
    assert_refused(refused, "nobody reviews their own request");
    let refused = world.review("ada", "own", json!({"decision": "Reject"})).await;
    assert_refused(refused, "nobody reviews their own request");
    let whole = json!([{"op": "replace", "path": "/status", "value": {"state": "PendingReview", "digest": DIGEST,
        "reviews": [{"reviewer": "ada", "decision": "Approve", "reviewedDigest": DIGEST}]}}]);
    refusal(world.patch("ada", "own", whole).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn nobody_reviews_in_another_name_or_with_a_stamp_of_their_own() {
    let world = World::new().await;
    world.accepted("forged").await;
    let refused = world.review("ada", "forged", json!({"reviewer": "bob"})).await;
    assert_refused(refused, "you can review only in your own name, ada");
    let refused = world.review("admin", "forged", json!({"reviewer": "bob"})).await;
    assert_refused(refused, "you can review only in your own name, admin");
    world.review("bob", "forged", json!({})).await.expect("bob may");
    let object = world.api::<PublishRequest>("admin").await.must_get("forged").await;
    let mut stamp = object.status.expect("a status").reviews[0]
        .stamp
        .clone()
        .expect("a stamp");
    stamp.username = "cleo".to_owned();
    let refused = world.review("cleo", "forged", json!({"stamp": stamp})).await;
    assert_refused(refused, "stamps are written by admission only");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_review_needs_the_verb_approve() {
    let world = World::new().await;
    world.accepted("right").await;
    let refused = world.review("dan", "right", json!({})).await;
    assert_refused(
        refused,
        "dan may not approve for config namespace payments: the verb `approve`",
    );
    assert_refused(world.review("mallory", "right", json!({})).await, "mallory");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_review_is_of_what_the_cluster_accepted() {
    let world = World::new().await;
    world.ask("ada", "early").await;
    let refused = world.review("bob", "early", json!({})).await;
    assert_refused(refused, "has not accepted this request yet; try again");
    world.accepted("other").await;
    let other = format!("sha256:{}", "b".repeat(64));
    let refused = world.review("bob", "other", json!({"reviewedDigest": other})).await;
    assert_refused(refused, "reviewedDigest");
    let refused = world.review("bob", "other", json!({"decision": "Perhaps"})).await;
    assert_refused(refused, "Approve, Reject, Publish or Withdraw");
    let refused = world.review("bob", "other", json!({"comment": "x".repeat(2049)})).await;
    assert_refused(refused, "comment: it has 2049 bytes, the limit is 2048");
    world.say("other", json!({"state": "Published"})).await;
    let refused = world.review("bob", "other", json!({})).await;
    assert_refused(refused, "is Published; it can no longer be reviewed");
}

#[tokio::test(flavor = "multi_thread")]
async fn reviews_stay() {
    let world = World::new().await;
    world.accepted("stay").await;
    let before = world
        .review("bob", "stay", json!({"decision": "Reject"}))
        .await
        .expect("bob may");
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
            refusal(world.patch(user, "stay", wipe.clone()).await);
        }
    }
    for wipe in [json!({"status": null}), json!({"status": {"reviews": null}})] {
        for user in ["ada", "cleo", "admin"] {
            let api = world.api::<PublishRequest>(user).await;
            assert_refused(api.merge_status("stay", &wipe).await, "removed");
        }
    }
    let after = world.api::<PublishRequest>("admin").await.must_get("stay").await;
    assert_eq!(after.status, before.status);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_approval_can_be_turned_into_a_rejection_by_its_author() {
    let world = World::new().await;
    world.accepted("turned").await;
    world.review("bob", "turned", json!({})).await.expect("bob may");
    let turn = json!([{"op": "replace", "path": "/status/reviews/0/decision", "value": "Reject"}]);
    refusal(world.patch("cleo", "turned", turn.clone()).await);
    let object = world.patch("bob", "turned", turn).await.expect("bob has thought again");
    let review = &object.status.as_ref().expect("a status").reviews[0];
    let signed = translate::signed_review(review, review.stamp.as_ref().expect("a stamp")).expect("a stamp");
    world
        .sign("publishrequests", "turned", &signed)
        .await
        .expect("it is signed");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_requester_withdraws() {
    let world = World::new().await;
    world.accepted("withdrawn").await;
    let refused = world.review("bob", "withdrawn", json!({"decision": "Withdraw"})).await;
    assert_refused(refused, "only the requester withdraws");
    let object = world.review("ada", "withdrawn", json!({"decision": "Withdraw"})).await;
    assert_eq!(stamps(&object.expect("ada may")), ["ada"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_published_request_takes_an_undo_within_its_window_and_nothing_else() {
    let world = World::new().await;
    let undo = || json!({"decision": "Undo"});
    world.accepted("undo").await;
    world.review("bob", "undo", json!({})).await.expect("bob may");
    assert_refused(world.review("cleo", "undo", undo()).await, "only a published one");
    world.say("undo", json!({"state": "Published"})).await;
    assert_refused(world.review("cleo", "undo", undo()).await, "has no undo window");
    world.say("undo", json!({"undoUntil": "2020-01-01T00:00:00Z"})).await;
    assert_refused(world.review("cleo", "undo", undo()).await, "window ended");

    world.say("undo", json!({"undoUntil": "2999-01-01T00:00:00Z"})).await;
    assert_refused(world.review("dan", "undo", undo()).await, "dan may not approve");
    assert_refused(world.review("cleo", "undo", json!({})).await, "no longer be reviewed");
    let turn = |decision: &str| json!([{"op": "replace", "path": "/status/reviews/0/decision", "value": decision}]);
    refusal(world.patch("cleo", "undo", turn("Undo")).await);
    world
        .patch("bob", "undo", turn("Undo"))
        .await
        .expect("its approver may");
    refusal(world.patch("bob", "undo", turn("Approve")).await);
    assert_refused(
        world
            .patch("bob", "undo", json!([{"op": "remove", "path": "/status/reviews/0"}]))
            .await,
        "removed",
    );
    // The requester needs no right to approve.
    world
        .api::<RoleBinding>("admin")
        .await
        .must_delete("confman-reviewer")
        .await;
    eventually("the binding is gone", async || {
        let refused = world
            .patch(
                "bob",
                "undo",
                json!([{"op": "remove", "path": "/status/reviews/0/stamp"}]),
            )
            .await;
        refused.map_or(Ok(()), |_| Err("the binding still holds"))
    })
    .await;
    let object = world.review("ada", "undo", undo()).await.expect("its requester may");
    assert_eq!(stamps(&object), ["bob", "ada"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn reviewers_write_reviews_and_nothing_else() {
    let world = World::new().await;
    world.accepted("fields").await;
    for lie in [
        json!({"state": "Published"}),
        json!({"digest": format!("sha256:{}", "b".repeat(64))}),
        json!({"countedApprovals": 5}),
        json!({"conditions": [{"type": "Ready", "status": "True", "reason": "Lie", "message": "",
            "lastTransitionTime": "2026-01-01T00:00:00Z"}]}),
        json!({"digest": null}),
    ] {
        for user in ["ada", "bob"] {
            let api = world.api::<PublishRequest>(user).await;
            let patch = json!({"status": lie});
            let message = refusal(api.merge_status("fields", &patch).await);
            assert!(message.contains("are written by the operator"), "{lie}: {message}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_of_a_review_is_not_signed() {
    let world = World::new().await;
    world.accepted("dry").await;
    let api = world.api::<PublishRequest>("bob").await;
    let review = json!({"reviewer": "bob", "decision": "Approve", "reviewedDigest": DIGEST});
    let patch = json_patch(json!([{"op": "add", "path": "/status/reviews/-", "value": review}]));
    let params = PatchParams {
        dry_run: true,
        ..PatchParams::default()
    };
    let shown = api.patch_status("dry", &params, &patch).await.expect("it is shown");
    let review = &shown.status.as_ref().expect("a status").reviews[0];
    let signed = translate::signed_review(review, review.stamp.as_ref().expect("a stamp")).expect("its shape");
    world
        .sign("publishrequests", "dry", &signed)
        .await
        .expect_err("nothing is signed");
}
