//! While review is off, the owner's edit does not publish what someone else left in the same object.

use confman_crds::{ConfigNamespace, ConfigSet, ConfmanCluster, GOVERNANCE_STAMP_ANNOTATION, RESTAMP_VALUE};
use confman_operator_testing::api::{ApiExt as _, has_condition};
use confman_operator_testing::wait::{ensure, eventually};
use serde_json::{Value, json};

use crate::enable_review::start_owned_shop;
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

#[track_caller]
fn as_owner(terminal: &Terminal, arguments: &str, code: i32, parts: &[&str]) -> String {
    let output = terminal.capture(&format!("kubectl confman --context platform {arguments}"));
    assert_shows(&output, code, parts);
    output.0
}

#[tokio::test(flavor = "multi_thread")]
async fn owner_edit_of_config_set_waits_until_the_editor_value_is_reverted() {
    let cluster = start_owned_shop().await;
    let spec = json!({"namespaceRef": {"name": "shop"}, "values": {"quota": "plenty", "colour": "red"}});
    let created = cluster.world.create("platform", "configsets", "app", spec).await;
    created.expect("platform edits");
    let owner = cluster.world.api::<ConfigSet>("platform").await;
    let editor = cluster.world.api::<ConfigSet>("ada").await;
    owner.wait_condition("app", "Ready", "True").await;
    let edit = |values: Value| json!({"spec": {"values": values}});

    let edited = editor.merge("app", &edit(json!({"quota": "nothing"}))).await;
    edited.expect("ada edits");
    owner.wait_reason("app", "WaitingForReviews").await;
    let carried = owner.merge("app", &edit(json!({"colour": "blue"}))).await;
    carried.expect("platform edits");
    let way_out = owner.wait_message("app", "it names ada", |it| it.message.contains("user:ada wrote"));
    assert!(way_out.await.contains("revert their edits"));
    as_owner(&cluster.terminal(), "get shop/quota", 0, &["plenty"]);

    let reverted = owner.merge("app", &edit(json!({"quota": "plenty"}))).await;
    reverted.expect("platform edits");
    owner.wait_condition("app", "Ready", "True").await;
    as_owner(&cluster.terminal(), "get shop/colour", 0, &["blue"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_grant_is_not_taken_over_by_owner_edit_or_onboarding() {
    let cluster = start_owned_shop().await;
    let owner = cluster.world.api::<ConfigNamespace>("platform").await;
    let without_role = cluster.world.api::<ConfigNamespace>("admin").await;
    let grant = json!({"spec": {"roles": {"admin": ["user:eve"]}}});
    without_role.merge("shop", &grant).await.expect("Kubernetes allows it");
    owner.wait_reason("shop", "Forbidden").await;

    let unrelated = json!({"spec": {"owner": "ops@example.com"}});
    owner.merge("shop", &unrelated).await.expect("platform governs");
    let way_out = owner.wait_reason("shop", "StaleGovernanceStamp").await;
    assert!(way_out.contains("Read the spec first"), "{way_out}");
    as_owner(&cluster.terminal(), "onboard /shop --apply", 3, &["not in effect"]);

    let renewed = json!({"metadata": {"annotations": {GOVERNANCE_STAMP_ANNOTATION: RESTAMP_VALUE}},
        "spec": {"roles": {"admin": null}}});
    owner.merge("shop", &renewed).await.expect("platform governs");
    owner.wait_condition("shop", "Ready", "True").await;
    as_owner(&cluster.terminal(), "whoami --as user:eve", 0, &["No roles"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn unreviewed_standby_change_is_listed_with_the_command_that_dismisses_it() {
    let cluster = start_owned_shop().await;
    let terminal = &cluster.terminal();
    as_owner(terminal, "submit shop/limit 1 --standby throttle", 0, &[]);
    let screen = as_owner(terminal, "whoami --as user:platform", 0, &["UNREVIEWED REQUEST"]);
    let mut lines = screen.lines();
    let (_, arguments) = lines
        .find_map(|line| line.split_once("confman dismiss "))
        .expect("a command");
    let dismiss = format!("dismiss {arguments}");
    as_owner(terminal, &dismiss, 0, &["DisarmsStandby", "PendingReview"]);
    as_owner(terminal, "whoami --as user:platform", 0, &["No unreviewed requests"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn reverted_edit_of_the_cluster_does_not_stop_the_owner() {
    let cluster = start_owned_shop().await;
    let without_role = cluster.world.api::<ConfmanCluster>("admin").await;
    for (admins, stalled) in [(json!(["user:eve", "user:mia"]), true), (json!([]), false)] {
        let edit = json!({"spec": {"rootAdmins": admins}});
        without_role.merge("demo", &edit).await.expect("Kubernetes allows it");
        eventually("the operator has judged the edit", async || {
            let object = without_role.must_get("demo").await;
            let status = object.status.unwrap_or_default();
            let is_current = status.observed_generation == object.metadata.generation;
            let is_stalled = has_condition(&status.conditions, "Stalled", "True");
            ensure(is_current && is_stalled == stalled, status.conditions)
        })
        .await;
    }
    as_owner(
        &cluster.terminal(),
        "enable-review --admins dan",
        0,
        &["out of user:dan"],
    );
}
