//! Additional data recorded for releases at cluster version 4 or later: an erasure, changes in each state of a rollout,
//! a temporary change and an active standby change.

use confman_api::rollout::{MoveRollout, RolloutStep};
use confman_core::ids::NamespacePath;
use confman_node::cli::dev::DevUsers;
use serde_json::{Value, json};

use super::record::{create, reviewed};
use super::version_two::Team;
use super::{Recording, assert_contains};
use crate::harness::bodies::request_path;
use crate::harness::cluster::Cluster;
use crate::observability::metrics::wait_metric;
use crate::storage::recovery::value;
use crate::storage::sweeps::{Admins, version};

/// Holds the unfinished requests, the rollouts, and what each kind of reader was served.
pub(super) const DELIVERY_FILE: &str = "delivery.json";
/// An audit export that shows the erased event instead of a stub.
pub(super) const ERASED_EXPORT_FILE: &str = "audit-erased.jsonl";
const SECRET: &str = "pasted-hunter2";
const STAGED_KEYS: [&str; 4] = ["failed", "aborted", "running", "queued"];

/// Erases a value and a comment, and returns the path of the comments. This purges the log, so whatever should be
/// replayed from the recording must be written afterwards.
pub(super) async fn record_erasure(cluster: &Cluster, people: &DevUsers) -> String {
    let team = Team::new(cluster, people);
    create(cluster, "/leak", json!({"governance": {"workflow": reviewed()}})).await;
    let pasted = publish(&team, "/leak", "password", SECRET).await;
    let comments = format!("{}/comments", request_path(&pasted));
    team.ada
        .post(&comments, json!({"comment": SECRET}))
        .await
        .assert_status(201);
    publish(&team, "/leak", "password", "clean").await;

    let admins = Admins {
        ada: team.ada,
        bob: team.bob,
    };
    let comment = json!({"kind": "comment", "requestId": pasted["id"], "number": 1});
    admins
        .erase("/leak", json!([version("/leak", "password", 1), comment]))
        .await;
    admins.wait_finished().await;
    wait_metric(cluster, 0, "confman_sweeps_pending", |pending| pending == 0).await;
    comments
}

/// Leaves changes unfinished, and returns the content of [`DELIVERY_FILE`].
pub(super) async fn record(cluster: &Cluster, people: &DevUsers) -> Value {
    let team = Team::new(cluster, people);
    record_rollouts(cluster, &team).await;

    create_with_old_values(cluster, &team, "/on-call", &["level", "payments"]).await;
    let temporary = json!({"namespace": "/on-call", "key": "level", "value": "new", "expiresAfter": "7d"});
    let temporary = team.submit_and_approve(temporary).await;
    let standby = json!({"namespace": "/on-call", "key": "payments", "value": "new", "standby": "payments-off",
        "expiresAfter": "7d"});
    let standby = team.submit_and_approve(standby).await;
    activate(&team, &standby, json!({})).await;
    json!({"temporary": temporary, "standby": standby, "served": read_delivery(cluster, &team).await})
}

async fn record_rollouts(cluster: &Cluster, team: &Team) {
    create_with_old_values(cluster, team, "/staged", &STAGED_KEYS).await;
    enable_rollout(team, "/staged").await;
    start_rollout(cluster, team, "/staged", "failed").await;
    let cause = "pod web-0 crashes".to_owned();
    move_as_operator(cluster, "/staged", RolloutStep::Fail { cause }).await;
    start_rollout(cluster, team, "/staged", "aborted").await;
    decide(team, "/staged", json!({"action": "abort", "comment": "errors rise"})).await;
    start_rollout(cluster, team, "/staged", "running").await;
    publish(team, "/staged", "queued", "new").await;

    create_with_old_values(cluster, team, "/baking", &["colour"]).await;
    enable_rollout(team, "/baking").await;
    start_rollout(cluster, team, "/baking", "colour").await;
    move_as_operator(cluster, "/baking", RolloutStep::Advance).await;
}

async fn create_with_old_values(cluster: &Cluster, team: &Team, namespace: &str, keys: &[&str]) {
    let governance = json!({"workflow": reviewed(), "roles": {"viewer": ["key:stranger"]}});
    create(cluster, namespace, json!({"governance": governance})).await;
    for key in keys {
        publish(team, namespace, key, "old").await;
    }
}

pub(super) async fn publish(team: &Team, namespace: &str, key: &str, value: &str) -> Value {
    team.submit_and_approve(json!({"namespace": namespace, "key": key, "value": value}))
        .await
}

/// Makes `key:reader` the canary. `key:stranger` stands for the other applications.
pub(super) async fn enable_rollout(team: &Team, namespace: &str) {
    let path = format!("/namespaces{namespace}");
    let mut settings = team.ada.get(&path).await.json()["settings"].take();
    let stage = json!({"name": "canary", "readers": ["key:reader"], "soak": "1h"});
    settings["rollout"] = json!({"stages": [stage], "bake": "1h"});
    let updated = team.ada.put(&path, settings).await;
    if updated.status != 200 {
        team.approve_governance(updated).await;
    }
}

async fn start_rollout(cluster: &Cluster, team: &Team, namespace: &str, key: &str) {
    publish(team, namespace, key, "new").await;
    move_as_operator(cluster, namespace, RolloutStep::Start).await;
}

pub(super) async fn move_as_operator(cluster: &Cluster, namespace: &str, step: RolloutStep) {
    let operator = cluster.operator_client(0);
    let namespace = NamespacePath::parse(namespace).expect("a path");
    let state = operator.get_rollout(&namespace).await.expect("it is read");
    let revision = state.expect("there is a rollout").view.revision;
    let command = MoveRollout {
        namespace,
        revision,
        step,
        batch: None,
    };
    operator.move_rollout(&command).await.expect("it moves");
}

async fn decide(team: &Team, namespace: &str, decision: Value) {
    let decided = team.ada.post(&format!("/rollouts{namespace}"), decision).await;
    decided.assert_status(200);
}

/// Ends the running soak or bake early, which takes two people.
async fn skip_wait(team: &Team, namespace: &str) {
    for person in [&team.ada, &team.bob] {
        let promotion = person.post(&format!("/rollouts{namespace}"), json!({"action": "promote"}));
        promotion.await.assert_status(200);
    }
}

async fn activate(team: &Team, standby: &Value, body: Value) {
    let path = format!("{}/activate", request_path(standby));
    team.bob.post(&path, body).await.assert_status(200);
}

/// Reads the rollouts, and the views of the canary, of another application and of a person.
async fn read_delivery(cluster: &Cluster, team: &Team) -> Value {
    let canary = cluster.api(0);
    let other = canary.with_key(&cluster.stranger_key);
    let mut delivery = json!({});
    for namespace in ["/staged", "/baking", "/on-call"] {
        for (name, reader) in [("canary", &canary), ("other", &other), ("person", &team.ada)] {
            let view = reader.get(&format!("/effective{namespace}")).await;
            view.assert_status(200);
            delivery[namespace][name] = view.json();
        }
    }
    for namespace in ["/staged", "/baking"] {
        let rollout = team.ada.get(&format!("/rollouts{namespace}")).await;
        rollout.assert_status(200);
        // The list of recent readers is left out, because every read changes it.
        for member in ["stages", "changes", "attempt"] {
            delivery[namespace][member] = rollout.json()[member].take();
        }
    }
    delivery
}

fn recorded(recording: &Recording) -> Value {
    serde_json::from_str(&recording.read(DELIVERY_FILE)).expect("JSON")
}

/// Checks that every reader gets what the release served it, and that nothing erased has returned.
pub(super) async fn assert_served_alike(recording: &Recording, cluster: &Cluster) {
    let team = Team::new(cluster, &recording.people());
    let delivery = read_delivery(cluster, &team).await;
    assert_contains(&delivery, &recorded(recording)["served"], DELIVERY_FILE);
    for path in ["/history/leak/password", "/audit/leak?values=true"] {
        let response = team.ada.get(path).await;
        response.assert_contains("erased");
        response.assert_omits(SECRET);
    }
}

/// Returns the values that the canary and the other application get.
async fn served(cluster: &Cluster, key: &str) -> [Value; 2] {
    let path = format!("/effective/{key}");
    let canary = cluster.api(0).get(&path).await;
    let other = cluster.api(0).with_key(&cluster.stranger_key).get(&path).await;
    [canary, other].map(|response| response.json()["value"].take())
}

async fn change_states(team: &Team, namespace: &str) -> Vec<Value> {
    let rollout = team.ada.get(&format!("/rollouts{namespace}")).await.json();
    let changes = rollout["changes"].as_array().expect("a list");
    changes.iter().map(|change| change["state"].clone()).collect()
}

/// Delivers the held changes, and ends the temporary ones.
pub(super) async fn finish(recording: &Recording, cluster: &Cluster) {
    let team = Team::new(cluster, &recording.people());
    finish_rollouts(cluster, &team).await;

    let requests = recorded(recording);
    assert_eq!(value(cluster, "on-call/level").await, Some(json!("new")));
    team.ada.decide(&requests["temporary"], "undo").await.assert_status(200);
    assert_eq!(value(cluster, "on-call/level").await, Some(json!("old")));

    assert_eq!(value(cluster, "on-call/payments").await, Some(json!("new")));
    for (body, expected) in [(json!({"end": true}), "old"), (json!({}), "new")] {
        activate(&team, &requests["standby"], body).await;
        assert_eq!(value(cluster, "on-call/payments").await, Some(json!(expected)));
    }
}

async fn finish_rollouts(cluster: &Cluster, team: &Team) {
    assert_eq!(change_states(team, "/baking").await, ["Baking"]);
    skip_wait(team, "/baking").await;
    assert_eq!(change_states(team, "/baking").await, [""; 0]);
    assert_eq!(served(cluster, "baking/colour").await, ["new", "new"]);

    assert_eq!(
        change_states(team, "/staged").await,
        ["Failed", "Failed", "RollingOut", "Queued"]
    );
    pass_stage_and_bake(cluster, team, "staged/running").await;
    for (key, is_retry) in [("staged/queued", false), ("staged/failed", true)] {
        assert_eq!(served(cluster, key).await, ["old", "old"], "{key}");
        decide(team, "/staged", json!({"action": "promote", "retry": is_retry})).await;
        pass_stage_and_bake(cluster, team, key).await;
    }
    assert_eq!(served(cluster, "staged/aborted").await, ["new", "new"]);
    assert_eq!(change_states(team, "/staged").await, [""; 0]);
}

async fn pass_stage_and_bake(cluster: &Cluster, team: &Team, key: &str) {
    assert_eq!(served(cluster, key).await, ["new", "old"], "{key}");
    for phase in ["stage", "bake"] {
        skip_wait(team, "/staged").await;
        assert_eq!(served(cluster, key).await, ["new", "new"], "{key} after its {phase}");
    }
}
