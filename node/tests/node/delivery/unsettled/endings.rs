//! Law 2: a change that has ended leaves no trace.

use confman_api::rollout::RolloutStep;
use confman_core::proposal::FailedRollout;
use serde_json::json;

use super::site::{PARENT, PROD, Site, auto_undo, temporary, with_dba};
use crate::delivery::rollouts::{fail, parse};
use crate::inheritance::tree::{changes, reviewed};

#[tokio::test(flavor = "multi_thread")]
async fn fix_that_was_made_permanent_stays_with_everyone_when_its_time_ends() {
    let site = Site::staged(json!({"pool": 1, "level": "info"}), json!({})).await;
    let fix = site
        .publish_and_deliver(PARENT, temporary(json!({"pool": 2, "level": "debug"})))
        .await;
    let permanent = site.publish(PARENT, json!({"pool": 2})).await;
    if site.state(PARENT, &permanent).await == "Queued" {
        site.decide(PARENT, "promote", &permanent).await;
    }
    site.undo(&fix).await;
    assert_eq!(site.served("pool").await, [2, 2]);
    assert_eq!(site.served("level").await, ["info", "info"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn temporary_override_ends_above_inherited_value_that_its_approver_approved() {
    let site = Site::new(reviewed(2), with_dba()).await;
    site.publish(PARENT, json!({"db.pool": 10})).await;
    let fix = site.publish_body(PROD, temporary(json!({"db.pool": 20}))).await;
    let inherited = site.open(PARENT, changes(json!({"db.pool": 30}))).await;
    assert_eq!(
        site.tree.approve_by(&inherited, &["pia", "pat"]).await["state"],
        "Published"
    );
    site.undo(&fix).await;
    assert_eq!(site.served("db.pool").await, [30, 30]);
}

#[tokio::test(flavor = "multi_thread")]
async fn ended_temporary_change_blocks_neither_undo_nor_revert() {
    for is_revert in [false, true] {
        let site = Site::new(json!({}), json!({})).await;
        site.publish(PARENT, json!({"mode": "good"})).await;
        let bad = site.publish(PARENT, json!({"mode": "bad"})).await;
        let fix = site.publish_body(PARENT, temporary(json!({"mode": "fix"}))).await;
        site.undo(&fix).await;
        if is_revert {
            site.publish_body(PARENT, json!({"reverts": bad["id"]})).await;
        } else {
            site.undo(&bad).await;
        }
        assert_eq!(site.served("mode").await, ["good", "good"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_beneath_temporary_change_leaves_that_until_it_ends() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, json!({"mode": "good"})).await;
    let bad = site.publish(PARENT, json!({"mode": "bad"})).await;
    let fix = site.publish_body(PARENT, temporary(json!({"mode": "fix"}))).await;
    site.undo(&bad).await;
    assert_eq!(site.served("mode").await, ["fix", "fix"]);
    site.undo(&fix).await;
    assert_eq!(site.served("mode").await, ["good", "good"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_of_one_key_that_fail_together_are_both_undone() {
    let site = Site::staged(json!({"mode": "good"}), auto_undo()).await;
    for value in ["bad", "worse"] {
        site.publish_body(PARENT, changes(json!({"mode": value}))).await;
    }
    site.operate(PARENT, RolloutStep::Start).await.expect("both start");
    let undos = site.operator_state(PARENT).await.undos;
    assert_eq!(undos.len(), 2, "{undos:?}");
    site.operate(PARENT, fail()).await.expect("both fail");
    for undo in undos {
        let failure = FailedRollout {
            namespace: parse(&site.paths[PARENT]),
            digest: undo.digest,
            cause: "pod web-0 crashes".to_owned(),
        };
        site.operator
            .undo_after_failed_rollout(&undo.id, failure)
            .await
            .expect("the change is undone");
    }
    assert_eq!(site.published(PARENT).await["mode"], "good");
    assert_eq!(site.served("mode").await, ["good", "good"]);
    assert!(site.unfinished(PARENT).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn standby_override_is_invalid_while_inherited_object_differs() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, json!({"db": {"host": "old", "writable": true}}))
        .await;
    let stale = site
        .standby(PROD, json!({"db": {"host": "old", "writable": false}}))
        .await;
    site.publish(PARENT, json!({"db": {"host": "new", "writable": true}}))
        .await;
    let refusal = site
        .try_activate(&stale)
        .await
        .expect_err("the old database stays away");
    assert_eq!(refusal["field"], "standby", "{refusal}");

    let read_only = json!({"host": "new", "writable": false});
    let renewed = site.standby(PROD, json!({"db": read_only})).await;
    site.activate(&renewed).await;
    assert_eq!(site.served("db").await, [read_only.clone(), read_only]);
}

#[tokio::test(flavor = "multi_thread")]
async fn overlapping_temporary_changes_each_last_for_their_own_time() {
    for (first_to_end, remaining) in [(0, "trace"), (1, "debug")] {
        let site = Site::staged(json!({"level": "info"}), json!({})).await;
        let fixes = [
            site.publish_and_deliver(PARENT, temporary(json!({"level": "debug"})))
                .await,
            site.publish_and_deliver(PARENT, temporary(json!({"level": "trace"})))
                .await,
        ];
        site.undo(&fixes[first_to_end]).await;
        assert_eq!(site.served("level").await, [remaining, remaining]);
        site.undo(&fixes[1 - first_to_end]).await;
        assert_eq!(site.served("level").await, ["info", "info"]);
    }
}
