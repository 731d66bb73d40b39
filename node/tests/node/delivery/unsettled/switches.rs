//! Law 5: a kill switch stays on.

use confman_api::rollout::RolloutStep;
use serde_json::{Value, json};

use super::site::{PARENT, PROD, Site, auto_undo, refused_for};
use crate::delivery::rollouts::fail;
use crate::delivery::temporary::activate;
use crate::inheritance::tree::{changes, schema};

/// Returns a parent with a rollout, and its standby change that turns `payments` off.
async fn with_switch(governance: Value) -> (Site, Value) {
    let site = Site::staged(json!({"payments": true, "mode": "old"}), governance).await;
    let standby = site.standby(PARENT, json!({"payments": false})).await;
    (site, standby)
}

async fn bake_new_mode(site: &Site) -> Value {
    let request = site.publish(PARENT, json!({"mode": "new"})).await;
    site.decide(PARENT, "promote", &request).await;
    site.decide(PARENT, "promote", &request).await;
    assert_eq!(site.state(PARENT, &request).await, "Baking");
    request
}

#[tokio::test(flavor = "multi_thread")]
async fn unnamed_abort_removes_baking_change_and_spares_switch() {
    let (site, standby) = with_switch(json!({})).await;
    let harm = bake_new_mode(&site).await;
    let switch = site.activate(&standby).await;

    let aborted = site
        .post_decision("pat", PARENT, &json!({"action": "abort"}))
        .await
        .expect("the abort works");
    assert_eq!(site.served("mode").await, ["old", "old"]);
    assert_eq!(site.served("payments").await[0], false);
    assert_eq!(aborted["decided"], json!([harm["id"]]));
    assert_eq!(site.tree.read(&standby).await["temporary"]["isActive"], true);
    site.deliver(PARENT, &switch).await;
    assert_eq!(site.served("payments").await, [false, false]);
    assert_eq!(site.served("mode").await, ["old", "old"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn switch_overtakes_canary_although_schema_relates_keys() {
    let (site, standby) = with_switch(schema(json!({"required": ["mode"]}))).await;
    let other = site.publish(PARENT, json!({"mode": "new"})).await;
    site.decide(PARENT, "promote", &other).await;
    let switch = site.activate(&standby).await;
    assert_eq!(site.served("payments").await, [false, true]);

    site.deliver(PARENT, &switch).await;
    assert_eq!(site.served("payments").await, [false, false]);
    assert_eq!(site.served("mode").await[1], "old");
    site.deliver(PARENT, &other).await;
    assert_eq!(site.served("mode").await, ["new", "new"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn parents_aborted_change_does_not_delay_childs_switch() {
    for aborted_key in ["mode", "payments"] {
        let site = Site::staged(
            json!({"payments": "on", "mode": "old"}),
            schema(json!({"required": ["mode"]})),
        )
        .await;
        site.publish_and_abort(PARENT, json!({aborted_key: "bad"})).await;
        let standby = site.standby(PROD, json!({"payments": "off"})).await;
        let switch = site.activate(&standby).await;
        assert_eq!(site.served("payments").await, ["off", "off"]);
        assert_eq!(site.state(PARENT, &switch).await, Value::Null);

        site.undo(&switch).await;
        assert_eq!(site.served("payments").await, ["on", "on"]);
        assert_eq!(site.served("mode").await, ["old", "old"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn switch_is_ended_through_standby_change_that_replaced_its_own() {
    let (site, standby) = with_switch(json!({})).await;
    site.activate(&standby).await;
    let edited = site.standby(PARENT, json!({"payments": false, "mode": "closed"})).await;
    assert_eq!(site.served("payments").await[0], false);
    activate(&site.tree, "pam", &edited, json!({"end": true}))
        .await
        .assert_status(200);
    assert_eq!(site.served("payments").await, [true, true]);
}

#[tokio::test(flavor = "multi_thread")]
async fn switch_is_active_until_ended_although_its_standby_change_is_withdrawn() {
    let (site, standby) = with_switch(json!({})).await;
    let switch = site.activate(&standby).await;
    site.tree.decide("eve", &standby, "withdraw").await.assert_status(200);
    assert_eq!(site.tree.read(&switch).await["temporary"]["isActive"], true);
    activate(&site.tree, "pam", &standby, json!({"end": true}))
        .await
        .assert_status(200);
    assert_eq!(site.served("payments").await, [true, true]);
    assert_ne!(site.tree.read(&switch).await["temporary"]["isActive"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn switch_that_fails_on_its_pods_stays_there_until_promoted_by_name() {
    let (site, standby) = with_switch(auto_undo()).await;
    let switch = site.activate(&standby).await;
    let undos = site.operator_state(PARENT).await.undos;
    site.operate(PARENT, fail()).await.expect("the stage fails");
    assert_eq!(site.served("payments").await, [false, true]);
    assert!(undos.is_empty(), "{undos:?}");

    for step in [RolloutStep::Start, RolloutStep::Advance] {
        let moved = site.operate(PARENT, step).await;
        assert_eq!(site.served("payments").await, [false, true], "{moved:?}");
    }
    site.publish_and_deliver(PARENT, changes(json!({"mode": "new"}))).await;
    assert_eq!(site.served("payments").await, [false, true]);
    site.deliver(PARENT, &switch).await;
    assert_eq!(site.served("payments").await, [false, false]);
}

#[tokio::test(flavor = "multi_thread")]
async fn baking_change_steps_back_from_switch_that_is_invalid_beside_it() {
    let new_mode_needs_payments = schema(json!({
        "if": {"properties": {"mode": {"const": "new"}}},
        "then": {"properties": {"payments": {"const": true}}},
    }));
    let (site, standby) = with_switch(new_mode_needs_payments).await;
    let baking = bake_new_mode(&site).await;
    let switch = site.activate(&standby).await;
    assert_eq!(site.served("payments").await[0], false);
    assert_eq!(site.served("mode").await, ["old", "old"]);
    assert_eq!(site.state(PARENT, &baking).await, "Queued");

    site.deliver(PARENT, &switch).await;
    site.follow(&refused_for(site.try_decide(PARENT, "promote", &baking).await, &switch))
        .await;
    site.deliver(PARENT, &baking).await;
    assert_eq!(site.served("payments").await, [true, true]);
    assert_eq!(site.served("mode").await, ["new", "new"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn extended_switch_is_delivered_and_ended_as_one() {
    let (site, standby) = with_switch(json!({})).await;
    let first = site.activate(&standby).await;
    site.activate(&standby).await;
    site.deliver(PARENT, &first).await;
    assert_eq!(site.served("payments").await, [false, false]);
    site.undo(&first).await;
    assert_eq!(site.served("payments").await, [true, true]);
}
