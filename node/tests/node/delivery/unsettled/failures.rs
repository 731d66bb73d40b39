//! Laws 3 and 6: a failed change returns only when people ask for it, and never stands in the way of a fix.

use confman_api::rollout::RolloutStep;
use confman_launcher::timer::ahead_of_timer;
use serde_json::json;

use super::site::{PARENT, PROD, Site, assert_warns, refused_for, temporary, urgent};
use crate::delivery::temporary::{wait_for, with_options};
use crate::inheritance::tree::{changes, schema, warnings};

#[tokio::test(flavor = "multi_thread")]
async fn expiry_above_aborted_value_returns_to_last_good_one() {
    let (site, bad, fix) = ahead_of_timer(6, async |timer| {
        let site = Site::staged(json!({"mode": "good"}), json!({})).await;
        let bad = site.publish_and_abort(PARENT, json!({"mode": "bad"})).await;
        let body = with_options(json!({"mode": "fix"}), json!({"expiresAfter": timer.start()}));
        let fix = site.publish_and_deliver(PARENT, body).await;
        (site, bad, fix)
    })
    .await;
    wait_for(&site.tree, &fix, "/undone").await;
    assert_eq!(site.served("mode").await, ["good", "good"]);
    site.follow(&refused_for(site.try_decide(PARENT, "promote", &bad).await, &bad))
        .await;
    assert_eq!(site.served("mode").await, ["bad", "bad"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn child_that_aborts_parents_fix_does_not_start_parents_aborted_value() {
    let site = Site::staged(json!({"mode": "good"}), json!({})).await;
    site.add_rollout(PROD).await;
    site.publish_and_abort(PARENT, json!({"mode": "bad"})).await;
    let fix = site.publish(PARENT, json!({"mode": "fix"})).await;
    site.decide(PARENT, "promote", &fix).await;
    site.decide(PARENT, "promote", &fix).await;
    site.decide(PROD, "promote", &fix).await;
    site.decide(PROD, "abort", &fix).await;
    site.deliver(PARENT, &fix).await;

    let started = site.operate(PROD, RolloutStep::Start).await;
    assert_eq!(site.served("mode").await, ["good", "good"], "{started:?}");
    assert_eq!(site.views(PARENT).await[1]["mode"], "fix");
    site.decide(PROD, "retry", &fix).await;
    site.deliver(PROD, &fix).await;
    assert_eq!(site.served("mode").await, ["fix", "fix"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn rollout_is_removed_only_once_its_failed_change_is_undone_or_retried() {
    for outcome in ["good", "bad"] {
        let site = Site::staged(json!({"mode": "good"}), json!({})).await;
        let bad = site.publish_and_abort(PARENT, json!({"mode": "bad"})).await;
        let removal = site.set_rollout(PARENT, false).await;
        assert_eq!(site.served("mode").await, ["good", "good"]);
        let refusal = refused_for(removal, &bad);
        if outcome == "good" {
            site.undo(&bad).await;
        } else {
            site.follow(&refusal).await;
        }
        site.set_rollout(PARENT, false).await.expect("the rollout is removed");
        assert_eq!(site.served("mode").await, [outcome, outcome]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_that_carries_aborted_line_of_file_warns() {
    let file = |mode: &str, pool: u32| json!({"app.conf": format!("mode={mode}\nname=shop\npool={pool}\n")});
    let site = Site::staged(file("good", 1), json!({})).await;
    site.publish_and_abort(PARENT, file("bad", 1)).await;
    assert_warns(&site.open(PARENT, changes(file("bad", 2))).await, "FailedBefore");

    let clean = site.open(PARENT, changes(file("good", 2))).await;
    assert!(!warnings(&clean).contains(&"FailedBefore"), "{clean}");
    let clean = site.approve(clean).await.expect("the edit is published");
    site.deliver(PARENT, &clean).await;
    assert_eq!(site.served("app.conf").await[1], file("good", 2)["app.conf"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn request_that_lists_value_which_fails_later_waits_for_its_retry() {
    let site = Site::staged(json!({"host": "old", "port": 1}), json!({})).await;
    let host = site.publish(PARENT, json!({"host": "new"})).await;
    site.decide(PARENT, "promote", &host).await;
    let both = site.publish(PARENT, json!({"host": "new", "port": 2})).await;
    site.decide(PARENT, "abort", &host).await;

    let started = site.try_decide(PARENT, "promote", &both).await;
    assert_eq!(site.served("port").await, [1, 1]);
    site.follow(&refused_for(started, &host)).await;
    site.deliver(PARENT, &both).await;
    assert_eq!(site.served("host").await, ["new", "new"]);
    assert_eq!(site.served("port").await, [2, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn urgent_fix_that_needs_failed_change_is_told_which_keys_to_include() {
    let site = Site::staged(
        json!({"name": "shop"}),
        schema(json!({"dependentRequired": {"port": ["host"]}})),
    )
    .await;
    let failed = site.publish_and_abort(PARENT, json!({"host": "db"})).await;
    let refusal = refused_for(site.submit(PARENT, urgent(json!({"port": 2}))).await, &failed);
    assert!(refusal.to_string().contains("host"), "{refusal}");

    site.publish_and_deliver(PARENT, urgent(json!({"host": "db", "port": 2})))
        .await;
    assert_eq!(site.served("host").await, ["db", "db"]);
    assert_eq!(site.served("port").await, [2, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn end_of_fix_does_not_deliver_edit_that_carries_aborted_line() {
    let file = |mode: &str, pool: u32| format!("mode={mode}\npool={pool}\n");
    for (has_second_key, is_urgent) in [(false, false), (true, false), (true, true)] {
        let site = Site::staged(json!({"app.conf": file("good", 1)}), json!({})).await;
        let bad = site.publish(PARENT, json!({"app.conf": file("bad", 1)})).await;
        let mut values = json!({"app.conf": file("bad", 2)});
        if has_second_key {
            values["port"] = json!(2);
        }
        let carrying = site.publish(PARENT, values).await;
        site.decide(PARENT, "abort", &bad).await;
        let options = json!({"expiresAfter": "1h", "urgent": is_urgent});
        let fix = site
            .publish_body(PARENT, with_options(json!({"app.conf": file("fix", 1)}), options))
            .await;
        site.deliver_all(PARENT).await;
        if is_urgent {
            site.deliver(PARENT, &carrying).await;
        }
        site.undo(&fix).await;
        site.deliver_all(PARENT).await;
        assert_eq!(site.served("app.conf").await, [file("good", 1), file("good", 1)]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn value_that_its_own_batch_overwrote_passes_the_stages_later() {
    let site = Site::staged(json!({"mode": "good"}), json!({})).await;
    site.publish(PARENT, json!({"mode": "untested"})).await;
    let later = site.publish_body(PARENT, temporary(json!({"mode": "later"}))).await;
    site.deliver_all(PARENT).await;
    site.undo(&later).await;
    assert_eq!(site.served("mode").await, ["good", "good"]);
    site.deliver_all(PARENT).await;
    assert_eq!(site.served("mode").await, ["untested", "untested"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn abort_of_temporary_value_also_stops_its_permanent_copy() {
    let site = Site::staged(json!({"mode": "good"}), json!({})).await;
    let bad = site.publish_body(PARENT, temporary(json!({"mode": "bad"}))).await;
    site.decide(PARENT, "promote", &bad).await;
    site.publish(PARENT, json!({"mode": "bad"})).await;
    site.decide(PARENT, "abort", &bad).await;
    site.undo(&bad).await;
    site.deliver_all(PARENT).await;
    assert_eq!(site.served("mode").await, ["good", "good"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_write_that_carries_line_waits_once_that_line_is_aborted() {
    let file = |mode: &str, pool: u32| json!(format!("mode={mode}\npool={pool}\n"));
    let site = Site::staged(
        json!({"app.conf": file("good", 1)}),
        json!({"workflow": {"requireApproval": false}}),
    )
    .await;
    let write = async |value| site.tree.write(&site.paths[PARENT], "app.conf", value).await;
    write(file("bad", 1)).await.assert_status(200);
    site.operate(PARENT, RolloutStep::Start).await.expect("it starts");
    write(file("bad", 2)).await.assert_status(200);
    site.operate(PARENT, crate::delivery::rollouts::fail())
        .await
        .expect("it fails");
    site.deliver_all(PARENT).await;
    assert_eq!(site.served("app.conf").await[1], file("good", 1));
    write(file("good", 2)).await.assert_status(200);
    site.deliver_all(PARENT).await;
    assert_eq!(site.served("app.conf").await[1], file("good", 2));
}

#[tokio::test(flavor = "multi_thread")]
async fn removing_parents_rollout_does_not_release_its_replaced_failure_to_child() {
    let site = Site::staged(json!({"mode": "good"}), json!({})).await;
    site.add_rollout(PROD).await;
    let bad = site.publish_and_abort(PARENT, json!({"mode": "bad"})).await;
    let fix = site.publish_and_deliver(PARENT, changes(json!({"mode": "fix"}))).await;
    site.decide(PROD, "abort", &fix).await;
    site.set_rollout(PARENT, false).await.expect("the rollout is removed");
    site.follow(&refused_for(site.try_decide(PROD, "promote", &bad).await, &fix))
        .await;
    assert_eq!(site.served("mode").await, ["fix", "fix"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn child_cannot_stop_inheriting_while_its_change_has_failed_in_parents_rollout() {
    let site = Site::staged(json!({"mode": "good"}), schema(json!({"required": ["mode"]}))).await;
    site.publish(PARENT, json!({"port": 1})).await;
    let bad = site.publish(PROD, json!({"mode": "bad"})).await;
    site.decide(PARENT, "abort", &bad).await;
    refused_for(site.govern(PROD, json!({"inherit": false})).await, &bad);
    site.undo(&bad).await;
    site.govern(PROD, json!({"inherit": false}))
        .await
        .expect("it stops inheriting");
}
