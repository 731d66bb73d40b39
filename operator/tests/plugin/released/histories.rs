//! The histories that released tools must still read. Add a test here for each new kind of event or setting.

use confman_operator_testing::wait::{ensure, eventually};
use serde_json::{Value, json};

use super::assert_no_new_complaint;
use super::shop::Shop;

const IMITATIONS: [&str; 6] = [
    "dismissed the approval of user:bob",
    "returned to review",
    "expired at 2026-03-01T02:43:10.000Z",
    "rollout failed: revision 42, HTTP readers, at 2026-03-01T02:43:10.000Z: it crashes",
    "erased the comment of evt_3_0",
    "[erased in evt_3_0]",
];

async fn wait_for_event(shop: &Shop, text: &str) {
    eventually(text, async || {
        let export = shop.export_audit().await;
        ensure(export.contains(text), export)
    })
    .await;
}

async fn wait_until_expired(shop: &Shop, request: &Value) {
    let path = format!("/publish-requests/{}", request["id"].as_str().expect("an ID"));
    eventually("the change expires", async || {
        let found = shop.ada.get(&path).await;
        ensure(found.get("undone").is_some(), found)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_rollout_with_abort_and_retry() {
    assert_no_new_complaint(async |shop: &Shop| {
        shop.enable_rollout().await;
        shop.submit_and_approve(json!({"value": "red"})).await;
        for decision in [
            json!({"action": "promote"}),
            json!({"action": "abort", "comment": "errors rise"}),
            json!({"action": "promote", "retry": true}),
        ] {
            shop.bob.post("/rollouts/shop", decision).await;
        }
        // It takes both of them to skip the soak, and again to skip the bake.
        for person in [&shop.ada, &shop.bob, &shop.ada, &shop.bob] {
            person.post("/rollouts/shop", json!({"action": "promote"})).await;
        }
        wait_for_event(shop, "rollout succeeded").await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_undo() {
    assert_no_new_complaint(async |shop: &Shop| {
        let request = shop
            .submit_and_approve(json!({"value": "red", "undoWindow": "1h"}))
            .await;
        shop.ada.decide(&request, "undo").await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_expiry() {
    assert_no_new_complaint(async |shop: &Shop| {
        let request = shop
            .submit_and_approve(json!({"value": "red", "expiresAfter": "1s"}))
            .await;
        wait_until_expired(shop, &request).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_overlapping_temporary_changes() {
    assert_no_new_complaint(async |shop: &Shop| {
        let earlier = shop
            .submit_and_approve(json!({"value": "red", "expiresAfter": "5s"}))
            .await;
        let later = shop
            .submit_and_approve(json!({"value": "green", "expiresAfter": "1h"}))
            .await;
        wait_until_expired(shop, &earlier).await;
        shop.ada.decide(&later, "undo").await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_repeated_activation() {
    assert_no_new_complaint(async |shop: &Shop| {
        let standby = shop
            .submit_and_approve(json!({"value": "red", "standby": "alarm"}))
            .await;
        for body in [json!({}), json!({"for": "30m"}), json!({"end": true}), json!({})] {
            shop.bob.act(&standby, "activate", body).await;
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_dismissal() {
    assert_no_new_complaint(async |shop: &Shop| {
        let mut settings = shop.settings().await;
        settings["governance"]["workflow"]["publish"] = json!("manual");
        shop.set_settings(settings).await;
        let request = shop.submit_and_approve(json!({"value": "red"})).await;
        let body = json!({"approver": "user:bob", "comment": "too early"});
        let dismissed = shop.bob.act(&request, "dismiss", body).await;
        assert_eq!(dismissed["state"], "PendingReview");
        shop.bob.decide(&request, "approve").await;
        shop.bob.decide(&request, "publish").await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_comments_that_imitate_the_nodes() {
    assert_no_new_complaint(async |shop: &Shop| {
        let request = shop.submit(json!({"value": "red"})).await;
        for text in IMITATIONS {
            shop.ada.act(&request, "comments", json!({"comment": text})).await;
        }
        shop.bob.decide(&request, "approve").await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_reasons_that_imitate_the_nodes() {
    assert_no_new_complaint(async |shop: &Shop| {
        for text in IMITATIONS {
            let request = shop.submit(json!({"value": text, "reason": text})).await;
            let approval = json!({"digest": request["digest"], "comment": text});
            shop.bob.act(&request, "approve", approval).await;
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_erasure() {
    assert_no_new_complaint(async |shop: &Shop| {
        let request = shop.submit_and_approve(json!({"value": "red"})).await;
        shop.ada.act(&request, "comments", json!({"comment": "hunter2"})).await;
        let value = json!({"kind": "version", "namespace": "/shop", "key": "colour", "version": 1});
        let comment = json!({"kind": "comment", "requestId": request["id"], "number": 1});
        let body = json!({"namespace": "/shop", "targets": [value, comment]});
        let requested = shop.ada.post("/erasures", body).await;
        shop.approve_if_pending(&requested).await;
        wait_for_event(shop, "the erasure has finished").await;
    })
    .await;
}
