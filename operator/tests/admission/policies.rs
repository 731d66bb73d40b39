//! The layers behind the webhook, alone: where it is not called, an object without a stamp is refused all the same.

use confman_crds::PublishRequest;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::world::{DIGEST, World, assert_refused, refusal, spec};
use serde_json::{Value, json};

fn requested_by(username: &str) -> Value {
    json!({"username": username, "clusterId": "c", "specDigest": DIGEST, "nonce": "n", "time": "t", "keyId": "k",
        "signature": "AAAA"})
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_needs_a_stamp_in_the_callers_name_and_one_value() {
    let world = World::without_webhook().await;
    let mut forged = spec();
    forged["requestedBy"] = requested_by("bob");
    let refused = world.create("ada", "publishrequests", "forged", forged.clone()).await;
    assert_refused(refused, "spec.requestedBy must name you, ada");
    forged["requestedBy"] = json!({"username": "ada"});
    let refused = world.create("ada", "publishrequests", "forged", forged.clone()).await;
    assert_refused(refused, "carries no stamp");
    forged["requestedBy"] = requested_by("ada");
    forged["value"] = json!({"a": 1});
    let refused = world.create("ada", "publishrequests", "forged", forged).await;
    assert_refused(refused, "exactly one of value, json, text, binary, secretRef and draft");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_review_needs_a_stamp_in_the_callers_name_and_the_verb() {
    let world = World::without_webhook().await;
    let mut made = spec();
    made["requestedBy"] = requested_by("ada");
    let made = world
        .create("ada", "publishrequests", "asked", made)
        .await
        .expect("only the cluster can tell");
    let uid = made["metadata"]["uid"].clone();
    let stamp = |username: &str, uid: &Value| {
        json!({"stamp": {"username": username, "clusterId": "c", "objectUid": uid, "requester": "ada", "time": "t",
            "keyId": "k", "signature": "AAAA"}})
    };
    world
        .say("asked", json!({"state": "PendingReview", "digest": DIGEST}))
        .await;
    let refused = world.review("bob", "asked", json!({})).await;
    assert_refused(refused, "carries no stamp for this object");
    refusal(world.review("bob", "asked", stamp("cleo", &uid)).await);
    refusal(world.review("bob", "asked", stamp("bob", &json!("another"))).await);
    let mut others = stamp("cleo", &uid);
    others["reviewer"] = json!("cleo");
    assert_refused(world.review("bob", "asked", others).await, "only in your own name, bob");
    let refused = world.review("dan", "asked", stamp("dan", &uid)).await;
    assert_refused(refused, "dan may not approve for config namespace payments");
    let refused = world.review("ada", "asked", stamp("ada", &uid)).await;
    assert_refused(refused, "nobody reviews their own request");
    let api = world.api::<PublishRequest>("bob").await;
    let lie = json!({"status": {"state": "Published"}});
    assert_refused(api.merge_status("asked", &lie).await, "written by the operator");

    // Once it is published, only an undo is added, and only where there is a window.
    let undo = |user: &str| {
        let mut review = stamp(user, &uid);
        review["decision"] = json!("Undo");
        review
    };
    world.say("asked", json!({"state": "Published"})).await;
    assert_refused(world.review("bob", "asked", undo("bob")).await, "is decided");
    world.say("asked", json!({"undoUntil": "2999-01-01T00:00:00Z"})).await;
    assert_refused(world.review("bob", "asked", stamp("bob", &uid)).await, "is decided");
    assert_refused(world.review("dan", "asked", undo("dan")).await, "dan may not approve");
    world.review("bob", "asked", undo("bob")).await.expect("bob may");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_declaration_needs_a_stamp() {
    let world = World::without_webhook().await;
    let made = world
        .create("platform", "confignamespaces", "payments", World::payments())
        .await;
    assert_refused(made, "confman.io/governance-stamp is missing");
}
