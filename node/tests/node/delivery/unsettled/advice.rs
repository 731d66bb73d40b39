//! What the nodes show and recommend around a failure leads away from it.

use serde_json::{Value, json};

use super::site::{PARENT, PROD, Site, assert_warns, diff_replaces, items, refused_for, temporary, urgent, way_back};
use crate::inheritance::tree::{changes, undoable, warnings};

const FILE: &str = "app.yaml";

fn file(pool: u32, level: &str) -> Value {
    json!({FILE: format!("server:\n  pool: {pool}\n  level: {level}\n")})
}

async fn assert_served(site: &Site, values: Value) {
    for (key, value) in values.as_object().expect("an object") {
        assert_eq!(site.served(key).await, [value.clone(), value.clone()]);
    }
}

async fn delivery(site: &Site, request: &Value) -> Value {
    site.on_screen(request).await["delivery"]["state"].take()
}

/// Takes the first way back that is offered, which must be `expected`.
async fn take_back(site: &Site, request: &Value, expected: &str) -> Value {
    let page = site.on_screen(request).await;
    let action = way_back(&page).expect("a way back is offered");
    assert_eq!(action["action"], expected);
    Box::pin(site.take(action)).await.expect("the action is accepted")
}

async fn action_in_now(site: &Site, request: &Value) -> Value {
    let now = site.tree.user("pat").get("/now").await.json();
    let item = items(&now["items"])
        .iter()
        .find(|item| item["request"] == request["id"]);
    item.expect("Now lists the request")["action"].clone()
}

async fn failed_versions(site: &Site, key: &str) -> Vec<Value> {
    let history = site
        .tree
        .user("pat")
        .get(&format!("/history{}/{key}", site.paths[PARENT]))
        .await
        .json();
    let failed = items(&history["items"])
        .iter()
        .filter(|version| version["failure"].is_object());
    failed.map(|version| version["version"].clone()).collect()
}

async fn in_canary(site: &Site, body: Value) -> Value {
    let request = site.publish_body(PARENT, body).await;
    site.decide(PARENT, "promote", &request).await;
    request
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_of_fix_returns_to_last_good_value() {
    let site = Site::staged(json!({"mode": "good"}), json!({})).await;
    let bad = site.publish_and_abort(PARENT, json!({"mode": "bad"})).await;
    let fix = site.publish_and_deliver(PARENT, changes(json!({"mode": "fix"}))).await;

    take_back(&site, &fix, "revert").await;
    site.deliver_all(PARENT).await;
    assert_served(&site, json!({"mode": "good"})).await;
    assert_eq!(delivery(&site, &bad).await, "Failed");
    assert_eq!(failed_versions(&site, "mode").await, [2]);
    let rollback = json!({"changes": [{"key": "mode", "operation": "Rollback", "toVersion": 2}]});
    assert_warns(&site.open(PARENT, rollback).await, "FailedBefore");
}

#[tokio::test(flavor = "multi_thread")]
async fn failure_outlives_its_undo_until_the_line_is_delivered() {
    let site = Site::staged(file(5, "info"), json!({})).await;
    let bad = site.publish_and_abort(PARENT, file(0, "info")).await;
    site.undo(&bad).await;

    assert_warns(&site.open(PROD, changes(file(0, "warn"))).await, "FailedBefore");
    assert!(warnings(&site.open(PARENT, changes(file(5, "warn"))).await).is_empty());
    let again = site.open(PARENT, changes(file(0, "warn"))).await;
    assert_warns(&again, "FailedBefore");

    site.approve(again).await.expect("it is published");
    site.deliver_all(PARENT).await;
    assert_eq!(failed_versions(&site, FILE).await, [2]);
    assert!(warnings(&site.open(PARENT, changes(file(0, "debug"))).await).is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn failure_outlives_its_rollout_and_warns_a_direct_write() {
    let site = Site::staged(json!({"mode": "good"}), json!({"workflow": {"requireApproval": false}})).await;
    let bad = site.publish_and_abort(PARENT, json!({"mode": "bad"})).await;
    site.undo(&bad).await;
    site.set_rollout(PARENT, false).await.expect("the rollout is removed");

    let written = site.tree.write(&site.paths[PARENT], "mode", json!("bad")).await;
    assert_warns(&written.json(), "FailedBefore");
    assert_eq!(failed_versions(&site, "mode").await, [2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn override_that_copies_aborted_line_warns_and_shows_it() {
    let site = Site::staged(file(5, "info"), json!({})).await;
    site.publish_and_abort(PARENT, file(0, "info")).await;

    let copy = site.open(PROD, changes(file(0, "debug"))).await;
    assert_warns(&copy, "FailedBefore");
    assert!(diff_replaces(&copy, &file(5, "info")[FILE]), "{copy}");
}

#[tokio::test(flavor = "multi_thread")]
async fn change_beneath_switch_stays_unfinished_and_can_be_taken_back() {
    for way in ["undo", "abort", "none"] {
        let site = Site::staged(json!({"app": {"on": true, "n": 1}}), json!({})).await;
        let standby = site.standby(PARENT, json!({"app": {"on": false, "n": 1}})).await;
        let values = json!({"app": {"on": true, "n": 0}});
        let harm = in_canary(
            &site,
            if way == "undo" {
                undoable(values)
            } else {
                changes(values)
            },
        )
        .await;
        site.decide(PARENT, "promote", &harm).await;
        let switch = site.activate(&standby).await;
        site.deliver_all(PARENT).await;

        assert_eq!(delivery(&site, &harm).await, "Queued");
        if way != "none" {
            assert_eq!(action_in_now(&site, &harm).await["action"], way);
            take_back(&site, &harm, way).await;
        }
        assert_served(&site, json!({"app": {"on": false, "n": 1}})).await;
        site.undo(&switch).await;
        assert_served(&site, json!({"app": {"on": true, "n": 1}})).await;
        assert_eq!(site.advance(PARENT).await, way == "none");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_beneath_temporary_values_keeps_them_and_outdates_requests() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, json!({"pool": 5, "level": "info"})).await;
    let harm = site.publish(PARENT, json!({"pool": 0, "level": "off"})).await;
    let based_on_harm = site.open(PARENT, changes(json!({"level": "error"}))).await;
    let debug = site.publish_body(PARENT, temporary(json!({"level": "debug"}))).await;
    let trace = site.publish_body(PARENT, temporary(json!({"level": "trace"}))).await;

    site.undo(&harm).await;
    assert_served(&site, json!({"pool": 5, "level": "trace"})).await;
    site.undo(&trace).await;
    assert_served(&site, json!({"level": "debug"})).await;
    site.undo(&debug).await;
    assert_served(&site, json!({"pool": 5, "level": "info"})).await;
    assert!(site.approve(based_on_harm).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn fix_that_keeps_only_a_heading_does_not_wait() {
    let site = Site::staged(json!({FILE: "port: 1\n"}), json!({})).await;
    let bad = in_canary(&site, changes(json!({FILE: "port: 1\ncache:\n  size: 0\n"}))).await;
    let fixed = json!({FILE: "port: 1\ncache:\n  size: 100\n"});
    site.publish(PARENT, fixed.clone()).await;
    site.decide(PARENT, "abort", &bad).await;

    site.deliver_all(PARENT).await;
    assert_served(&site, fixed).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn fix_that_keeps_part_of_the_failure_starts_with_one_command() {
    let keys = |pool: u32, level: &str| json!({"pool": pool, "level": level});
    for values in [file, keys] {
        let site = Site::staged(values(5, "info"), json!({})).await;
        site.add_rollout(PROD).await;
        let bad = in_canary(&site, changes(values(0, "debug"))).await;
        let fix = site.publish(PARENT, values(9, "debug")).await;
        let aborted = site.try_decide(PARENT, "abort", &bad).await.expect("it is aborted");

        assert_eq!(aborted["carriers"][0]["request"], fix["id"]);
        refused_for(
            site.post_decision("pat", PARENT, &json!({"action": "retry"})).await,
            &fix,
        );
        let action = action_in_now(&site, &bad).await;
        Box::pin(site.take(&action)).await.expect("the fix starts");
        assert_eq!(
            json!(site.views(PARENT).await),
            json!([values(9, "debug"), values(5, "info")])
        );
        site.deliver_all(PARENT).await;
        site.deliver_all(PROD).await;
        assert_served(&site, values(9, "debug")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rest_of_half_fixed_failure_is_reverted_rather_than_retried() {
    let site = Site::staged(json!({"a": 1, "b": 1}), json!({})).await;
    let bad = site.publish_and_abort(PARENT, json!({"a": 0, "b": 0})).await;
    site.publish_and_deliver(PARENT, changes(json!({"a": 2}))).await;

    assert_eq!(action_in_now(&site, &bad).await["action"], "revert");
    take_back(&site, &bad, "revert").await;
    site.deliver_all(PARENT).await;
    assert_served(&site, json!({"a": 2, "b": 1})).await;
    assert!(site.unfinished(PARENT).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_stops_and_names_request_that_lists_its_value() {
    let site = Site::staged(json!({"host": "old", "port": 1}), json!({})).await;
    let host = in_canary(&site, undoable(json!({"host": "new"}))).await;
    let both = site.publish(PARENT, json!({"host": "new", "port": 2})).await;
    site.decide(PARENT, "abort", &host).await;

    let undone = site.try_undo(&host).await.expect("it is undone");
    site.deliver_all(PARENT).await;
    assert_served(&site, json!({"host": "old", "port": 1})).await;
    assert_eq!(undone["delivery"]["carriers"][0]["request"], both["id"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn abort_stops_urgent_change_and_names_standby_change_with_its_line() {
    let site = Site::staged(file(5, "info"), json!({})).await;
    let bad = in_canary(&site, changes(file(0, "info"))).await;
    let standby = site.standby(PARENT, file(0, "off")).await;
    let carrying = site.publish_body(PARENT, urgent(file(0, "debug"))).await;

    let aborted = site.try_decide(PARENT, "abort", &bad).await.expect("it is aborted");
    site.deliver_all(PARENT).await;
    assert_served(&site, file(5, "info")).await;
    assert_eq!(aborted["decided"], json!([bad["id"], carrying["id"]]));
    assert_eq!(aborted["carriers"][0]["request"], standby["id"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn line_is_reverted_out_of_later_edits_and_a_childs_copy() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, file(5, "info")).await;
    let harm = site.publish(PARENT, file(0, "info")).await;
    site.publish(PARENT, file(0, "warn")).await;
    site.publish(PROD, file(0, "debug")).await;
    assert_eq!(delivery(&site, &harm).await, "Delivered");

    take_back(&site, &harm, "revert").await;
    take_back(&site, &harm, "revert").await;
    assert_eq!(json!(site.views(PARENT).await[1]), file(5, "warn"));
    assert_served(&site, file(5, "debug")).await;
    assert_eq!(delivery(&site, &harm).await, "Replaced");
}

#[tokio::test(flavor = "multi_thread")]
async fn team_takes_its_override_back_although_the_parents_change_has_failed() {
    let site = Site::staged(json!({"mode": "good"}), json!({})).await;
    let harm = site.publish(PROD, json!({"mode": "harm"})).await;
    site.publish_and_abort(PARENT, json!({"mode": "bad"})).await;

    refused_for(site.try_undo(&harm).await, &harm);
    take_back(&site, &harm, "revert").await;
    assert_served(&site, json!({"mode": "good"})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn value_beneath_aborted_or_temporary_one_is_not_replaced() {
    let site = Site::staged(json!({"mode": 0}), json!({})).await;
    let served = site.publish_and_deliver(PARENT, changes(json!({"mode": 1}))).await;
    site.publish_and_abort(PARENT, json!({"mode": 2})).await;
    assert_eq!(delivery(&site, &served).await, "Delivered");
    site.publish_and_deliver(PARENT, temporary(json!({"mode": 3}))).await;
    assert_eq!(delivery(&site, &served).await, "Delivered");
    site.publish_and_deliver(PARENT, changes(json!({"mode": 4}))).await;
    assert_eq!(delivery(&site, &served).await, "Replaced");
}

#[tokio::test(flavor = "multi_thread")]
async fn ended_temporary_change_does_not_use_up_retention() {
    let site = Site::new(json!({"historyRetention": {"versions": 3, "days": 0}}), json!({})).await;
    site.publish(PARENT, json!({"mode": "good"})).await;
    let harm = site.publish(PARENT, json!({"mode": "harm"})).await;
    let passing = site.publish_body(PARENT, temporary(json!({"mode": "passing"}))).await;
    site.undo(&passing).await;

    site.undo(&harm).await;
    assert_served(&site, json!({"mode": "good"})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn now_offers_to_promote_where_no_operator_does() {
    let site = Site::staged(json!({"mode": "old"}), json!({})).await;
    let request = site.publish(PARENT, json!({"mode": "new"})).await;
    for _ in 0..2 {
        let action = action_in_now(&site, &request).await;
        assert_eq!(action["action"], "promote");
        Box::pin(site.take(&action)).await.expect("it is promoted");
    }
    assert_served(&site, json!({"mode": "new"})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_keeps_line_that_failed_only_in_a_child() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, file(5, "info")).await;
    site.add_rollout(PROD).await;
    let larger = site.publish(PARENT, file(50, "info")).await;
    site.decide(PROD, "abort", &larger).await;
    let harm = site.publish_body(PARENT, changes(file(50, "off"))).await;

    take_back(&site, &harm, "revert").await;
    assert_eq!(json!(site.views(PARENT).await[1]), file(50, "info"));
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_of_aborted_line_lets_the_next_edit_soak_as_usual() {
    let site = Site::staged(file(5, "info"), json!({})).await;
    let bad = in_canary(&site, changes(file(0, "info"))).await;
    site.publish(PARENT, file(0, "warn")).await;
    site.decide(PARENT, "abort", &bad).await;

    take_back(&site, &bad, "revert").await;
    assert_served(&site, file(5, "info")).await;
    site.deliver_all(PARENT).await;
    assert_served(&site, file(5, "warn")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn conflicting_revert_is_offered_and_its_resolution_is_reviewed() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, json!({FILE: "a: 1\nb: 1\n"})).await;
    let harm = site.publish(PARENT, json!({FILE: "a: 2\nb: 2\n"})).await;
    site.publish(PARENT, json!({FILE: "a: 2 # why\nb: 2\n"})).await;
    let page = site.on_screen(&harm).await;
    let command = way_back(&page).expect("a way back is offered")["command"].to_string();
    assert!(command.contains(" --resolve"), "{command}");

    let refused = site
        .tree
        .dry_run(&site.paths[PARENT], json!({"reverts": harm["id"]}))
        .await;
    refused.assert_status(409);
    let mut resolved = refused.json()["conflicts"].clone();
    resolved[0]["text"] = json!("anything\n");
    let revert = site
        .open(PARENT, json!({"reverts": harm["id"], "resolved": resolved}))
        .await;
    let ordinary = site.open(PARENT, changes(json!({FILE: "anything else\n"}))).await;
    assert_eq!(revert["state"], ordinary["state"]);
    assert_served(&site, json!({FILE: "a: 2 # why\nb: 2\n"})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn failure_outlives_an_activation_that_has_its_line() {
    let site = Site::staged(file(5, "info"), json!({})).await;
    let bad = in_canary(&site, changes(file(0, "info"))).await;
    let standby = site.standby(PARENT, file(0, "off")).await;
    site.decide(PARENT, "abort", &bad).await;
    assert_warns(&site.on_screen(&standby).await, "FailedBefore");

    let switch = site.activate(&standby).await;
    site.deliver_all(PARENT).await;
    site.undo(&switch).await;
    assert!(failed_versions(&site, FILE).await.contains(&json!(2)));
    let fix = site.publish_and_deliver(PARENT, changes(file(9, "info"))).await;
    take_back(&site, &fix, "revert").await;
    site.deliver_all(PARENT).await;
    assert_served(&site, file(5, "info")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn failure_outlives_a_temporary_repeat_without_a_rollout() {
    let site = Site::staged(json!({"mode": "good"}), json!({})).await;
    let bad = site.publish_and_abort(PARENT, json!({"mode": "bad"})).await;
    site.undo(&bad).await;
    site.set_rollout(PARENT, false).await.expect("the rollout is removed");

    let repeat = site.publish_body(PARENT, temporary(json!({"mode": "bad"}))).await;
    site.undo(&repeat).await;
    assert_warns(
        &site.open(PARENT, changes(json!({"mode": "bad"}))).await,
        "FailedBefore",
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_keeps_urgent_change_that_was_stopped_only_for_its_line() {
    for is_aborted_itself in [false, true] {
        let site = Site::staged(file(5, "info"), json!({})).await;
        let bad = in_canary(&site, changes(file(0, "info"))).await;
        let carrying = site.publish_body(PARENT, urgent(file(0, "debug"))).await;
        if is_aborted_itself {
            site.decide(PARENT, "abort", &carrying).await;
        }
        site.decide(PARENT, "abort", &bad).await;

        take_back(&site, &bad, "revert").await;
        site.deliver_all(PARENT).await;
        assert_served(&site, file(5, if is_aborted_itself { "info" } else { "debug" })).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hidden_change_is_finished_once_its_switch_is_replaced() {
    let app = |on: bool, n: u32| json!({"app": {"on": on, "n": n}});
    for (is_aborted, permanent) in [(true, app(true, 1)), (false, app(true, 1)), (false, app(false, 1))] {
        let site = Site::staged(app(true, 1), json!({})).await;
        let standby = site.standby(PARENT, app(false, 1)).await;
        let harm = in_canary(&site, changes(app(true, 0))).await;
        site.decide(PARENT, "promote", &harm).await;
        site.activate(&standby).await;
        site.deliver_all(PARENT).await;
        if is_aborted {
            take_back(&site, &harm, "abort").await;
        }

        let replacement = site.publish(PARENT, permanent.clone()).await;
        site.deliver_all(PARENT).await;
        assert_served(&site, permanent).await;
        let now = site.tree.user("pat").get("/now").await.json();
        assert!(items(&now["items"]).iter().all(|item| item["request"] != harm["id"]));
        assert_ne!(delivery(&site, &harm).await, "Queued");

        site.undo(&replacement).await;
        assert_served(&site, app(false, 1)).await;
        assert_eq!(
            delivery(&site, &harm).await,
            if is_aborted { "Failed" } else { "Queued" }
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_names_the_value_that_a_later_edit_has_changed() {
    let line = |host: &str, port: u32, rate: u32| format!("server: {host}.svc:{port}\n\nrate: {rate}\n");
    let in_file = |host, port, rate| json!({FILE: line(host, port, rate)});
    let beside_file = |host, port, rate| json!({FILE: line(host, port, 1), "rate": rate});
    let in_key = |host, port, rate| json!({"url": format!("{host}.svc:{port}"), "rate": rate});
    let in_member = |host, port, rate| json!({"app": {"url": format!("{host}.svc:{port}"), "rate": rate}});
    let shapes: [&(dyn Fn(&'static str, u32, u32) -> Value + Sync); 4] = [&in_file, &beside_file, &in_key, &in_member];
    for values in shapes {
        let site = Site::new(json!({}), json!({})).await;
        site.publish(PARENT, values("prod", 80, 20)).await;
        let harm = site.publish_body(PARENT, changes(values("staging", 80, 2))).await;
        site.publish(PARENT, values("staging", 90, 2)).await;
        assert_warns(&take_back(&site, &harm, "revert").await, "NotReverted");
        assert_served(&site, values("staging", 90, 20)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn request_names_only_the_unfinished_change_that_it_replaces() {
    let site = Site::staged(file(5, "info"), json!({})).await;
    let harm = site.publish_and_deliver(PARENT, changes(file(0, "info"))).await;
    let first_fix = site.publish(PARENT, file(8, "info")).await;
    assert!(warnings(&site.open(PARENT, changes(file(8, "warn"))).await).is_empty());
    let second_fix = site.publish(PARENT, file(9, "info")).await;

    let shown = take_back(&site, &harm, "revert").await;
    assert_eq!(warnings(&shown), ["ReplacesUnfinished"]);
    let message = shown["warnings"][0]["message"].as_str().expect("a message");
    let names = |request: &Value| message.split(' ').any(|word| request["id"] == word);
    assert!(names(&second_fix) && !names(&first_fix), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn abort_names_later_edit_of_its_setting_without_stopping_it() {
    let text = |hosts: &str| json!({"app.properties": format!("db.hosts={hosts}\nport=1\n")});
    let object = |hosts: &str| json!({"db": {"hosts": hosts}});
    for values in [text, object] {
        let site = Site::staged(values("a"), json!({})).await;
        let bad = in_canary(&site, changes(values("a,bad"))).await;
        let later = site.publish(PARENT, values("a,bad,c")).await;
        let aborted = site.try_decide(PARENT, "abort", &bad).await.expect("it is aborted");
        assert_eq!(aborted["carriers"][0]["request"], later["id"]);
        site.deliver_all(PARENT).await;
        assert_served(&site, values("a,bad,c")).await;
    }
}
