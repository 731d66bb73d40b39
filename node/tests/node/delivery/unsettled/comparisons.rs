//! Comparing a value with an earlier change recognises a fix, and confirms no guess of a secret.

use serde_json::{Value, json};

use super::site::{PARENT, PROD, Site, assert_warns};
use crate::harness::bodies::schema;
use crate::inheritance::tree::{changes, warnings};

fn sensitive_pin() -> Value {
    schema(json!({"properties": {"pin": {"x-confman-sensitive": true}}}))
}

#[tokio::test(flavor = "multi_thread")]
async fn fix_that_sets_a_removed_setting_to_a_new_value_does_not_wait() {
    let texts = ["port: 1\npool: 5\n", "port: 1\n", "port: 1\npool: 9\n"].map(Value::from);
    let objects = [
        json!({"port": 1, "pool": 5}),
        json!({"port": 1}),
        json!({"port": 1, "pool": 9}),
    ];
    for [good, removed, fixed] in [texts, objects] {
        let site = Site::staged(json!({"app": good}), json!({})).await;
        let bad = site.publish(PARENT, json!({"app": removed})).await;
        site.decide(PARENT, "promote", &bad).await;
        site.publish(PARENT, json!({"app": fixed})).await;
        site.decide(PARENT, "abort", &bad).await;

        site.deliver_all(PARENT).await;
        assert_eq!(site.served("app").await, [fixed.clone(), fixed]);
        assert_warns(
            &site.open(PARENT, changes(json!({"app": removed}))).await,
            "FailedBefore",
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_secret_is_not_compared_after_its_mark_is_gone() {
    let site = Site::new(sensitive_pin(), json!({})).await;
    site.publish(PARENT, json!({"pin": "good"})).await;
    site.add_rollout(PARENT).await;
    let bad = site.publish_and_abort(PARENT, json!({"pin": "swordfish"})).await;
    site.undo(&bad).await;
    site.govern(PARENT, schema(json!({"type": "object"})))
        .await
        .expect("the mark is removed");

    let guess = site.open(PARENT, changes(json!({"pin": "swordfish"}))).await;
    assert!(!warnings(&guess).contains(&"FailedBefore"), "{guess}");
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_revert_nor_delivery_state_confirms_a_guess() {
    let site = Site::new(sensitive_pin(), json!({})).await;
    let secret = site.publish(PARENT, json!({"pin": "sword\nfish\n"})).await;
    site.publish(PROD, json!({"pin": "sword\nfish\n"})).await;
    let revert = site
        .tree
        .dry_run(&site.paths[PROD], json!({"reverts": secret["id"]}))
        .await;
    revert.assert_status(409);

    site.publish(PARENT, json!({"pin": "sword\n"})).await;
    assert_eq!(site.on_screen(&secret).await["delivery"]["state"], "Replaced");
}
