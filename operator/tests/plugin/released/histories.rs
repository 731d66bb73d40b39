//! The histories that released tools must still read. Add a test here for each new kind of event or setting.
//!
//! The baseline skips the steps that its node refuses, so those may add no complaint at all.

use confman_launcher::timer::ahead_of_timer;
use confman_operator_testing::wait::{ensure, eventually};
use serde_json::{Value, json};

use super::shop::{Person, Shop};
use super::{assert_no_new_complaint, assert_no_new_complaint_about};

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
    assert_no_new_complaint_about(async |binary| {
        let (shop, earlier, later) = ahead_of_timer(5, async |timer| {
            let shop = Shop::start(binary.clone()).await;
            let earlier = shop
                .submit_and_approve(json!({"value": "red", "expiresAfter": timer.start()}))
                .await;
            let later = shop
                .submit_and_approve(json!({"value": "green", "expiresAfter": "1h"}))
                .await;
            (shop, earlier, later)
        })
        .await;
        wait_until_expired(&shop, &earlier).await;
        shop.ada.decide(&later, "undo").await;
        shop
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

/// Adds ordinary events of the same key, which a verifier must accept although it has missed a version.
async fn continue_after_stub(shop: &Shop) {
    shop.submit_and_approve(json!({"value": "white"})).await;
    let request = shop
        .submit_and_approve(json!({"value": "black", "undoWindow": "1h"}))
        .await;
    shop.ada.decide(&request, "undo").await;
    let export = shop.export_audit().await;
    assert_eq!(export.contains(r#"{"hidden":"#), !shop.is_baseline, "{export}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_undo_after_ended_change() {
    assert_no_new_complaint(async |shop: &Shop| {
        let earlier = shop
            .submit_and_approve(json!({"value": "red", "undoWindow": "1h"}))
            .await;
        let later = shop
            .submit_and_approve(json!({"value": "green", "undoWindow": "1h"}))
            .await;
        shop.ada.decide(&later, "undo").await;
        if !shop.is_baseline {
            shop.ada.decide(&earlier, "undo").await;
        }
        continue_after_stub(shop).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_temporary_value_that_returns() {
    assert_no_new_complaint(async |shop: &Shop| {
        let earlier = shop
            .submit_and_approve(json!({"value": "red", "expiresAfter": "1h"}))
            .await;
        let later = shop
            .submit_and_approve(json!({"value": "green", "expiresAfter": "1h"}))
            .await;
        shop.ada.decide(&later, "undo").await;
        if !shop.is_baseline {
            shop.ada.decide(&earlier, "undo").await;
        }
        continue_after_stub(shop).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_request_after_undone_one() {
    assert_no_new_complaint(async |shop: &Shop| {
        let waiting = shop.submit(json!({"value": "red"})).await;
        let undone = shop
            .submit_and_approve(json!({"value": "green", "undoWindow": "1h"}))
            .await;
        shop.ada.decide(&undone, "undo").await;
        if !shop.is_baseline {
            shop.bob.decide(&waiting, "approve").await;
        }
        continue_after_stub(shop).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_activation_over_unfinished_change() {
    assert_no_new_complaint(async |shop: &Shop| {
        shop.enable_rollout().await;
        let standby = shop
            .submit_and_approve(json!({"value": "red", "standby": "alarm"}))
            .await;
        shop.submit_and_approve(json!({"value": "green"})).await;
        if !shop.is_baseline {
            shop.bob.act(&standby, "activate", json!({})).await;
        }
        continue_after_stub(shop).await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_ending_a_covered_change() {
    assert_no_new_complaint_about(async |binary| {
        let (shop, earlier, later) = ahead_of_timer(5, async |timer| {
            let shop = Shop::start(binary.clone()).await;
            let period = if shop.is_baseline {
                timer.start()
            } else {
                "1h".to_owned()
            };
            let earlier = shop
                .submit_and_approve(json!({"value": "red", "expiresAfter": period}))
                .await;
            let later = shop
                .submit_and_approve(json!({"value": "green", "expiresAfter": "1h"}))
                .await;
            (shop, earlier, later)
        })
        .await;
        // The baseline can close a covered change only at its expiry.
        if shop.is_baseline {
            wait_until_expired(&shop, &earlier).await;
        } else {
            shop.ada.decide(&earlier, "undo").await;
            wait_for_event(&shop, "ended early by").await;
        }
        shop.ada.decide(&later, "undo").await;
        shop
    })
    .await;
}

/// Released tools take a machine's approval for a comment, so the baseline gets one in its place.
async fn approve_or_comment(shop: &Shop, machine: Option<&Person>, request: &Value) {
    if let Some(machine) = machine {
        machine.decide(request, "approve").await;
    } else {
        shop.bob.act(request, "comments", json!({"comment": "checked"})).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_reviews_by_machine() {
    assert_no_new_complaint(async |shop: &Shop| {
        let machine = shop.require_machine().await;
        let good = shop.submit_and_approve(json!({"value": "red"})).await;
        approve_or_comment(shop, machine.as_ref(), &good).await;
        shop.bob.decide(&good, "publish").await;

        let bad = shop.submit(json!({"value": "plaid"})).await;
        let rejection = json!({"digest": bad["digest"], "comment": "no colour"});
        machine
            .as_ref()
            .unwrap_or(&shop.bob)
            .act(&bad, "reject", rejection)
            .await;
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the released binaries, which `make upgrades` builds"]
async fn no_new_complaint_about_passed_machine_and_checked_standby_change() {
    assert_no_new_complaint(async |shop: &Shop| {
        let machine = shop.require_machine().await;
        let urgent = shop
            .submit_and_approve(json!({"value": "red", "urgent": true, "reason": "outage"}))
            .await;
        if shop.is_baseline {
            shop.bob.act(&urgent, "comments", json!({"comment": "passed"})).await;
        }
        shop.bob.decide(&urgent, "publish").await;

        let standby = shop.submit(json!({"value": "green", "standby": "alarm"})).await;
        approve_or_comment(shop, machine.as_ref(), &standby).await;
        shop.bob.decide(&standby, "approve").await;
        shop.bob.act(&standby, "activate", json!({})).await;
    })
    .await;
}
