//! Law 4: reviewers see what will change, and a request is served whole.

use serde_json::json;

use super::site::{PARENT, Site, assert_warns, diff_replaces, temporary};
use crate::inheritance::tree::{changes, field_values, schema, warnings};

#[tokio::test(flavor = "multi_thread")]
async fn request_that_repeats_aborted_value_is_served_whole() {
    let site = Site::staged(json!({"host": "old", "port": 1}), json!({})).await;
    site.publish_and_abort(PARENT, json!({"host": "new"})).await;
    let shown = site.open(PARENT, changes(json!({"host": "new", "port": 2}))).await;
    let both = site.approve(shown.clone()).await.expect("the request is published");

    site.decide(PARENT, "promote", &both).await;
    assert_eq!(site.served("port").await, [2, 1]);
    assert_eq!(site.served("host").await, ["new", "old"]);
    site.deliver(PARENT, &both).await;
    assert_eq!(site.served("host").await, ["new", "new"]);
    assert_warns(&shown, "FailedBefore");
}

#[tokio::test(flavor = "multi_thread")]
async fn request_that_repeats_value_of_active_switch_shows_it_as_change() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, json!({"auth": true, "pool": 1})).await;
    let standby = site.standby(PARENT, json!({"auth": false})).await;
    let switch = site.activate(&standby).await;

    let import = site.open(PARENT, changes(json!({"auth": false, "pool": 2}))).await;
    assert!(diff_replaces(&import, &json!(true)), "{import}");
    assert_warns(&import, "ReplacesActivation");
    let unsettled = &import["review"]["unsettled"];
    assert_eq!(field_values(unsettled, "key"), ["auth"]);
    assert_eq!(unsettled[0]["requestId"], switch["id"]);

    site.publish(PARENT, json!({"pool": 2})).await;
    assert_eq!(site.served("auth").await, [false, false]);
    site.undo(&switch).await;
    assert_eq!(site.served("auth").await, [true, true]);
    assert_eq!(site.served("pool").await, [2, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_and_restore_propose_permanent_value_instead_of_ended_one() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, json!({"level": "info", "pool": 1})).await;
    let fix = site
        .publish_body(PARENT, temporary(json!({"level": "debug", "pool": 2})))
        .await;
    let later = site.publish(PARENT, json!({"level": "warn"})).await;
    site.undo(&fix).await;

    for body in [
        json!({"reverts": later["id"]}),
        json!({"restoreTo": fix["steps"][2]["at"]}),
    ] {
        let request = site.open(PARENT, body).await;
        assert_eq!(
            field_values(&request["review"]["diff"]["entries"], "value"),
            ["info"],
            "{request}"
        );
    }
    let rollback = site.tree.roll_back(&site.paths[PARENT], "level", 2).await;
    assert_warns(&site.tree.pending_request(&rollback).await, "WasTemporary");
}

#[tokio::test(flavor = "multi_thread")]
async fn temporary_change_that_could_never_expire_warns() {
    let site = Site::new(
        schema(json!({"properties": {"region": {"x-confman-immutable": true}}})),
        json!({}),
    )
    .await;
    assert_warns(
        &site.open(PARENT, temporary(json!({"region": "eu"}))).await,
        "UndoViolatesSchema",
    );
    let permanent = site.open(PARENT, changes(json!({"region": "eu"}))).await;
    assert!(warnings(&permanent).is_empty(), "{permanent}");
}
