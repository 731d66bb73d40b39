//! Who may promote or abort a rollout, or change its stages.

use confman_api::problem::ProblemType;
use confman_api::rollout::RolloutStep;
use serde_json::{Value, json};

use super::{Staged, assert_refused, fail, roles, set_stages};
use crate::delivery::temporary::{activate, with_options};
use crate::inheritance::tree::{Tree, assert_rejected, frozen, reviewed};

fn promote() -> Value {
    json!({"action": "promote"})
}

#[tokio::test(flavor = "multi_thread")]
async fn skipping_soak_takes_two_publishers_and_is_audited() {
    let staged = Staged::new(json!({})).await;
    staged.tree.publish(&staged.path, json!({"colour": "red"})).await;
    staged.decide("eve", promote()).await.assert_status(403);
    for (name, other) in [("pat", "blue"), ("pat", "blue"), ("pat", "blue"), ("pam", "red")] {
        staged.decide(name, promote()).await.assert_status(200);
        assert_eq!(staged.served("colour").await, ["red", other], "after {name}");
    }
    let audit = staged.tree.user("ada").get(&format!("/audit{}", staged.path)).await;
    audit.assert_contains("promoted by user:corp/pat and user:corp/pam");
}

#[tokio::test(flavor = "multi_thread")]
async fn people_see_soak_as_nodes_time_it_and_operator_as_it_reported() {
    let tree = Tree::new(roles(), json!({})).await;
    let rules = json!([{"name": "canary", "readers": ["key:reader"], "soak": "0s"}]);
    let path = tree.parent.clone();
    let staged = Staged::enable(tree, path, rules).await;
    staged.start(json!({"colour": "red"})).await;
    let shown = staged.tree.user("pat").get(&format!("/rollouts{}", staged.path)).await;
    let soak = shown.json()["attempt"].take();
    assert_eq!(soak["hasSoaked"], true, "{soak}");
    assert_eq!(soak["endsAt"], soak["since"]);
    let reported = staged.state().await.view.attempt.expect("it runs");
    assert_eq!((reported.ends_at, reported.has_soaked), (None, false));

    let bake = staged.decide("pat", promote()).await.json()["attempt"].take();
    assert!(bake["stage"].is_null() && bake["endsAt"].is_string(), "{bake}");
    assert_eq!(bake["hasSoaked"], false);
}

#[tokio::test(flavor = "multi_thread")]
async fn machine_may_abort_but_not_promote() {
    let mut governance = roles();
    governance["roles"]["publisher"] = json!(["user:corp/pat", "user:corp/pam", "key:reader"]);
    let staged = Staged::new(governance).await;
    staged.start(json!({"colour": "red"})).await;
    let decide = |body| staged.canary().post(&format!("/rollouts{}", staged.path), body);
    assert_rejected(&decide(promote()).await, "notHuman");
    decide(json!({"action": "abort"})).await.assert_status(200);
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn aborted_change_stays_held_until_retried_and_abort_ends_with_bake() {
    let staged = Staged::new(json!({})).await;
    let abort = || staged.decide("pat", json!({"action": "abort"}));
    staged.start(json!({"colour": "red"})).await;
    staged.step(RolloutStep::Advance).await;
    abort().await.assert_status(200);
    staged.start(json!({"size": 1})).await;
    staged.finish().await;
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
    assert_eq!(staged.tree.effective(&staged.path, "colour").await, "red");
    staged.decide("pat", promote()).await.assert_contains("retry them");

    let retry = json!({"action": "promote", "retry": true});
    staged.decide("pat", retry).await.assert_status(200);
    assert_eq!(staged.served("colour").await, ["red", "blue"]);
    staged.finish().await;
    abort().await.assert_problem(ProblemType::Conflict);
    assert_eq!(staged.served("colour").await, ["red", "red"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn abort_spares_only_readers_that_never_had_the_change() {
    let staged = Staged::new(json!({})).await;
    staged.start(json!({"colour": "red"})).await;
    for application in [staged.canary(), staged.other()] {
        application
            .get(&format!("/effective{}", staged.path))
            .await
            .assert_status(200);
    }
    staged
        .decide("pat", json!({"action": "abort"}))
        .await
        .assert_status(200);
    let readers = staged.state().await.view.readers;
    let is_spared = |name: &str| readers.iter().find(|it| it.principal == name).map(|it| it.is_spared);
    assert_eq!(["key:reader", "key:stranger"].map(is_spared), [Some(false), Some(true)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn abort_works_during_freeze() {
    let staged = Staged::new(json!({})).await;
    staged.start(json!({"colour": "red"})).await;
    let mut settings = staged.tree.namespace(&staged.path).await["settings"].take();
    settings["governance"]["freeze"] = frozen()["freeze"].take();
    let (ada, path) = (staged.tree.user("ada"), format!("/namespaces{}", staged.path));
    ada.put(&path, settings).await.assert_status(200);
    staged
        .decide("pat", json!({"action": "abort"}))
        .await
        .assert_status(200);
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_cannot_pass_manual_stage_and_stale_decision_is_refused() {
    let tree = Tree::new(roles(), json!({})).await;
    let rules = json!([{"name": "canary", "readers": ["key:reader"], "soak": "0s", "isManual": true}]);
    let path = tree.parent.clone();
    let staged = Staged::enable(tree, path, rules).await;
    let revision = staged.state().await.view.revision;
    staged.start(json!({"colour": "red"})).await;
    let advanced = staged.try_step_in(&staged.path, RolloutStep::Advance).await;
    assert_refused(advanced, "waits for a reviewer");
    let stale = staged.decide("pat", json!({"action": "promote", "revision": revision}));
    stale.await.assert_contains("has moved meanwhile");
    staged.decide("pat", promote()).await.assert_status(200);
    assert_eq!(staged.served("colour").await, ["red", "red"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn widening_or_removing_rollout_needs_approval() {
    let staged = Staged::new(reviewed(1)).await;
    staged.start(json!({"colour": "red"})).await;
    let wider = json!([{"name": "canary", "readers": ["key:reader", "key:stranger"], "soak": "1h"}]);
    set_stages(&staged.tree, &staged.path, wider).await.assert_status(202);
    let removal = staged.tree.update(&staged.path, json!({})).await;
    removal.assert_status(202);
    assert_eq!(staged.served("colour").await, ["red", "blue"]);
    staged.tree.approve_if_pending(removal).await;
    assert_eq!(staged.served("colour").await, ["red", "red"]);
}

async fn approve_switch(staged: &Staged) -> Value {
    let body = with_options(json!({"payments": false}), json!({"standby": "payments-off"}));
    staged.tree.submit_and_approve(&staged.path, body).await
}

#[tokio::test(flavor = "multi_thread")]
async fn abort_and_retry_name_their_change_and_leave_activation_alone() {
    let staged = Staged::new(reviewed(1)).await;
    let standby = approve_switch(&staged).await;
    let harm = staged.start(json!({"colour": "red"})).await;
    staged.step(RolloutStep::Advance).await;
    activate(&staged.tree, "pat", &standby, json!({}))
        .await
        .assert_status(200);
    let aborted = staged.decide("pat", json!({"action": "abort"})).await.json();
    assert_eq!(aborted["decided"], json!([harm["id"]]), "{aborted}");
    assert_eq!(aborted["changes"][1]["isActivation"], true);
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);

    staged.step(fail()).await;
    let retried = staged
        .decide("pat", json!({"action": "retry", "request": harm["id"]}))
        .await;
    assert_eq!(retried.json()["decided"], json!([harm["id"]]), "{}", retried.text);
    retried.assert_contains("stays with the readers that it has reached");
    assert_eq!(staged.served("payments").await, [json!(false), Value::Null]);
}

#[tokio::test(flavor = "multi_thread")]
async fn activations_of_withdrawn_standby_change_are_listed_and_ended_by_name() {
    let staged = Staged::new(reviewed(1)).await;
    let tree = &staged.tree;
    let old = approve_switch(&staged).await;
    for _ in 0..2 {
        activate(tree, "pat", &old, json!({})).await.assert_status(200);
    }
    tree.decide("eve", &old, "withdraw").await.assert_status(200);
    let new = approve_switch(&staged).await;
    let path = format!("/publish-requests?state=active&namespace={}", staged.path);
    let listed = tree.user("pat").get(&path).await.json();
    assert_eq!(listed["items"].as_array().map(Vec::len), Some(1), "{listed}");
    assert_eq!(tree.read(&new).await["temporary"]["isActive"], true);

    activate(tree, "eve", &new, json!({"end": true}))
        .await
        .assert_status(403);
    activate(tree, "pat", &new, json!({"end": true}))
        .await
        .assert_status(200);
    assert_eq!(staged.served("payments").await, [Value::Null, Value::Null]);
    assert_eq!(tree.read(&new).await["temporary"]["isActive"], false);
    assert_eq!(tree.user("pat").get(&path).await.json()["items"], json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_change_beneath_temporary_one_is_listed_as_covered() {
    let staged = Staged::new(json!({})).await;
    staged.start(json!({"colour": "red"})).await;
    staged.step(fail()).await;
    let failed = staged.state().await.view.changes;
    let fix = with_options(
        json!({"colour": "green"}),
        json!({"expiresAfter": "1h", "urgent": true}),
    );
    let fix = staged.tree.publish_body(&staged.path, fix).await;
    staged.finish().await;
    assert_eq!(staged.state().await.view.covered, failed);
    staged.tree.undo(&fix).await.assert_status(200);
    assert_eq!(staged.state().await.view.changes, failed);
}
