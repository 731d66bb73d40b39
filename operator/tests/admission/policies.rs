//! The admission policies and CRD rules on their own: unstamped objects are denied even where the webhook is not
//! called.

use confman_crds::PublishRequest;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::world::{DIGEST, World, assert_denied, expect_denial, valid_request_spec};
use serde_json::{Value, json};

fn requested_by(username: &str) -> Value {
    json!({"username": username, "clusterId": "c", "specDigest": DIGEST, "nonce": "n", "time": "t", "keyId": "k",
        "signature": "AAAA"})
}

#[tokio::test(flavor = "multi_thread")]
async fn request_requires_own_stamp_and_one_value() {
    let world = World::without_webhook().await;
    let mut forged = valid_request_spec();
    forged["requestedBy"] = requested_by("bob");
    let result = world.create("ada", "publishrequests", "forged", forged.clone()).await;
    assert_denied(result, "spec.requestedBy must name you, ada");
    forged["requestedBy"] = json!({"username": "ada"});
    let result = world.create("ada", "publishrequests", "forged", forged.clone()).await;
    assert_denied(result, "carries no stamp");
    forged["requestedBy"] = requested_by("ada");
    forged["value"] = json!({"a": 1});
    let result = world.create("ada", "publishrequests", "forged", forged).await;
    assert_denied(result, "exactly one of value, json, text, binary, secretRef and draft");
}

#[tokio::test(flavor = "multi_thread")]
async fn review_requires_own_stamp_and_approve_verb() {
    let world = World::without_webhook().await;
    let mut created = valid_request_spec();
    created["requestedBy"] = requested_by("ada");
    let result = world.create("ada", "publishrequests", "asked", created).await;
    let created = result.expect("only the cluster can tell");
    let uid = created["metadata"]["uid"].clone();
    let stamp = |username: &str, uid: &Value| {
        json!({"stamp": {"username": username, "clusterId": "c", "objectUid": uid, "requester": "ada", "time": "t",
            "keyId": "k", "signature": "AAAA"}})
    };
    world
        .set_status("asked", json!({"state": "PendingReview", "digest": DIGEST}))
        .await;
    let result = world.add_review("bob", "asked", json!({})).await;
    assert_denied(result, "carries no stamp for this object");
    expect_denial(world.add_review("bob", "asked", stamp("cleo", &uid)).await);
    expect_denial(world.add_review("bob", "asked", stamp("bob", &json!("another"))).await);
    let mut others = stamp("cleo", &uid);
    others["reviewer"] = json!("cleo");
    let result = world.add_review("bob", "asked", others).await;
    assert_denied(result, "only in your own name, bob");
    let result = world.add_review("dan", "asked", stamp("dan", &uid)).await;
    assert_denied(result, "dan may not approve for config namespace payments");
    let result = world.add_review("ada", "asked", stamp("ada", &uid)).await;
    assert_denied(result, "nobody reviews their own request");
    let api = world.api::<PublishRequest>("bob").await;
    let forged_status = json!({"status": {"state": "Published"}});
    let result = api.merge_status("asked", &forged_status).await;
    assert_denied(result, "written by the operator");

    // After publication only an undo may be added, and only if there is an undo window.
    let undo = |user: &str| {
        let mut review = stamp(user, &uid);
        review["decision"] = json!("Undo");
        review
    };
    world.set_status("asked", json!({"state": "Published"})).await;
    assert_denied(world.add_review("bob", "asked", undo("bob")).await, "is decided");
    world
        .set_status("asked", json!({"undoUntil": "2999-01-01T00:00:00Z"}))
        .await;
    assert_denied(world.add_review("bob", "asked", stamp("bob", &uid)).await, "is decided");
    let result = world.add_review("dan", "asked", undo("dan")).await;
    assert_denied(result, "dan may not approve");
    world.add_review("bob", "asked", undo("bob")).await.expect("bob may");
}

#[tokio::test(flavor = "multi_thread")]
async fn config_namespace_requires_governance_stamp() {
    let world = World::without_webhook().await;
    let created = world
        .create("platform", "confignamespaces", "payments", World::payments_spec())
        .await;
    assert_denied(created, "confman.io/governance-stamp is missing");
}
