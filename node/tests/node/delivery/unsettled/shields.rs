//! Law 1: an unsettled change shields no namespace from its rules, and hides no value from them.

use serde_json::{Value, json};

use super::site::{PARENT, PROD, Site, refused_for, temporary, with_dba};
use crate::inheritance::tree::{assert_violates, changes, encrypted, frozen, merged, schema, unfrozen, users};

#[tokio::test(flavor = "multi_thread")]
async fn aborted_override_lifts_neither_schema_nor_approvers_nor_freeze() {
    let limit = schema(json!({"properties": {"db.pool": {"maximum": 50}}}));
    let site = Site::new(json!({}), merged(with_dba(), limit)).await;
    site.publish(PARENT, json!({"db.pool": 10})).await;
    site.add_rollout(PROD).await;
    let aborted = site.publish_and_abort(PROD, json!({"db.pool": 20})).await;
    site.govern(PROD, frozen()).await.expect("production is frozen");

    let too_large = site
        .tree
        .submit(&site.paths[PARENT], changes(json!({"db.pool": 999})))
        .await;
    assert_violates(&too_large, "maximum");
    let valid = site.open(PARENT, changes(json!({"db.pool": 30}))).await;
    for (name, state) in [("pat", "PendingReview"), ("pam", "PendingReview"), ("pia", "Approved")] {
        assert_eq!(
            site.tree.approve_by(&valid, &[name]).await["state"],
            state,
            "after {name}"
        );
    }
    assert_eq!(site.served("db.pool").await, [10, 10]);
    site.tree.decide("eve", &valid, "withdraw").await.assert_status(200);

    site.govern(PROD, unfrozen()).await.expect("the freeze is lifted");
    site.decide(PROD, "retry", &aborted).await;
    site.deliver(PROD, &aborted).await;
    let shielded = site.publish(PARENT, json!({"db.pool": 999})).await;
    assert_eq!(shielded["approvers"], users(&["pat"]));
    assert_eq!(site.served("db.pool").await, [20, 20]);
}

#[tokio::test(flavor = "multi_thread")]
async fn override_is_deleted_only_once_parents_rollout_serves_reviewed_value() {
    let site = Site::new(
        json!({}),
        schema(json!({"properties": {"env": {"enum": ["prod", "shared"]}}})),
    )
    .await;
    site.publish(PROD, json!({"env": "prod"})).await;
    site.publish(PARENT, json!({"env": "dev"})).await;
    site.add_rollout(PARENT).await;
    let withheld = site.publish(PARENT, json!({"env": "shared"})).await;

    let deletion = site.try_publish(PROD, changes(json!({"env": null}))).await;
    assert_eq!(site.served("env").await, ["prod", "prod"]);
    site.follow(&refused_for(deletion, &withheld)).await;
    site.publish(PROD, json!({"env": null})).await;
    assert_eq!(site.served("env").await, ["shared", "shared"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn new_viewer_needs_second_admin_while_deletion_of_secret_is_withheld() {
    let site = Site::new(encrypted("pw"), json!({})).await;
    site.publish(PARENT, json!({"pw": "swordfish"})).await;
    site.add_rollout(PARENT).await;
    let deletion = site.publish(PARENT, json!({"pw": null})).await;
    assert_eq!(site.served("pw").await, ["swordfish", "swordfish"]);

    let outsider = json!({"roles": {"viewer": ["key:outsider"]}});
    let early = format!("{}/early", site.paths[PARENT]);
    site.tree.create(&early, outsider.clone()).await.assert_status(202);
    site.deliver(PARENT, &deletion).await;
    let late = format!("{}/late", site.paths[PARENT]);
    site.tree.create(&late, outsider).await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn parents_change_behind_temporary_override_passes_childs_stages() {
    let site = Site::new(json!({}), json!({})).await;
    site.publish(PARENT, json!({"level": "info"})).await;
    site.add_rollout(PROD).await;
    let fix = site
        .publish_and_deliver(PROD, temporary(json!({"level": "debug"})))
        .await;
    let hidden = site.publish(PARENT, json!({"level": "warn"})).await;

    site.undo(&fix).await;
    assert_eq!(site.served("level").await, ["info", "info"]);
    site.decide(PROD, "promote", &hidden).await;
    assert_eq!(site.served("level").await, ["warn", "info"]);
    site.deliver(PROD, &hidden).await;
    assert_eq!(site.served("level").await, ["warn", "warn"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn key_that_schema_requires_after_expiry_cannot_be_deleted() {
    let needs_cert = schema(json!({"if": {"properties": {"mode": {"const": "tls"}}}, "then": {"required": ["cert"]}}));
    let site = Site::staged(json!({"mode": "tls", "cert": "old"}), needs_cert).await;
    let plain = site
        .publish_and_deliver(PARENT, temporary(json!({"mode": "plain"})))
        .await;

    let deletion = site.try_publish(PARENT, changes(json!({"cert": null}))).await;
    site.follow(&refused_for(deletion, &plain)).await;
    assert_eq!(site.served("mode").await, ["tls", "tls"]);
    assert_eq!(site.served("cert").await, ["old", "old"]);
    site.publish_and_deliver(PARENT, changes(json!({"mode": "plain", "cert": null})))
        .await;
    assert_eq!(site.served("cert").await, [Value::Null, Value::Null]);
}

#[tokio::test(flavor = "multi_thread")]
async fn override_is_deleted_only_once_parents_value_is_permanent() {
    let site = Site::new(json!({}), with_dba()).await;
    site.publish(PROD, json!({"db.pool": 20})).await;
    site.publish(PARENT, json!({"db.pool": 40})).await;
    let fix = site.publish_body(PARENT, temporary(json!({"db.pool": 30}))).await;

    let deletion = site.try_publish(PROD, changes(json!({"db.pool": null}))).await;
    site.follow(&refused_for(deletion, &fix)).await;
    let deletion = site.open(PROD, changes(json!({"db.pool": null}))).await;
    assert_eq!(deletion["review"]["effective"][0]["after"]["value"], 40, "{deletion}");
    site.approve(deletion).await.expect("the override is deleted");
    assert_eq!(site.served("db.pool").await, [40, 40]);
}
