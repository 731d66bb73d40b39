//! `workflow.autoUndo`, and how an undo reaches held readers.

use std::process::Command;
use std::time::Duration;

use confman_api::client::ClientError;
use confman_api::rollout::RolloutStep;
use confman_core::ids::RequestId;
use confman_core::proposal::{FailedRollout, RolloutResult};
use confman_launcher::processes::workspace_binary;
use serde_json::{Value, json};

use super::{Staged, assert_refused, fail, parse};
use crate::inheritance::tree::{changes, encrypted, merged, warnings};
use crate::storage::recovery::assert_succeeded;

fn auto_undo(require_approval: bool) -> Value {
    json!({"workflow": {"requireApproval": require_approval, "autoUndo": true}})
}

/// Undoes the running changes as the operator does after a failure, and returns their number.
async fn undo_running(staged: &Staged) -> usize {
    let undos = staged.state().await.undos;
    staged.step(fail()).await;
    for undo in &undos {
        let body = json!({"id": undo.id, "digest": undo.digest});
        undo_as_operator(staged, &body).await.expect("it is undone");
    }
    undos.len()
}

async fn undo_as_operator(staged: &Staged, request: &Value) -> Result<(), ClientError> {
    let id = RequestId::parse(request["id"].as_str().expect("an ID")).expect("it is valid");
    let failure = FailedRollout {
        namespace: parse(&staged.path),
        digest: serde_json::from_value(request["digest"].clone()).expect("a digest"),
        cause: "pod web-0 crashes".to_owned(),
    };
    let operator = staged.tree.cluster().operator_client(0);
    operator.undo_after_failed_rollout(&id, failure).await.map(drop)
}

#[tokio::test(flavor = "multi_thread")]
async fn request_is_undone_by_default_and_resubmission_is_warned() {
    let staged = Staged::new(auto_undo(true)).await;
    staged.start(json!({"colour": "red"})).await;
    assert_eq!(undo_running(&staged).await, 1);
    assert_eq!(staged.tree.effective(&staged.path, "colour").await, "blue");
    assert_eq!(staged.state().await.view.changes, []);
    assert_eq!(
        crate::approval::attention::attention(&staged.tree).await[0]["kind"],
        "undone"
    );
    let again = staged.tree.dry_run(&staged.path, changes(json!({"colour": "red"})));
    assert_eq!(warnings(&again.await.json()), ["FailedBefore"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn reviewers_can_approve_opting_out() {
    let staged = Staged::new(auto_undo(true)).await;
    let body = merged(changes(json!({"colour": "red"})), json!({"undoWindow": "0s"}));
    let request = staged.tree.publish_body(&staged.path, body).await;
    staged.step(RolloutStep::Start).await;
    assert_eq!(undo_running(&staged).await, 0);
    assert_refused(undo_as_operator(&staged, &request).await, "undo");
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_write_is_undone_only_with_auto_undo() {
    for (governance, count, live) in [(auto_undo(false), 1, "blue"), (json!({}), 0, "red")] {
        let staged = Staged::new(governance).await;
        let written = staged.tree.write(&staged.path, "colour", json!("red")).await;
        staged.step(RolloutStep::Start).await;
        assert_eq!(undo_running(&staged).await, count);
        let named = json!({"id": format!("write-{}", written.index()), "digest": format!("sha256:{}", "0".repeat(64))});
        if count == 0 {
            assert_refused(undo_as_operator(&staged, &named).await, "autoUndo is off");
        }
        assert_eq!(staged.tree.effective(&staged.path, "colour").await, live);
        assert_eq!(staged.served("colour").await, ["blue", "blue"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_is_never_restored_automatically() {
    let staged = Staged::new(merged(auto_undo(true), encrypted("colour"))).await;
    let request = staged.start(json!({"colour": "red"})).await;
    staged.step(fail()).await;
    assert!(undo_as_operator(&staged, &request).await.is_err());
    assert_eq!(staged.tree.effective(&staged.path, "colour").await, "red");
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_of_good_change_passes_unproven_one() {
    let staged = Staged::new(auto_undo(true)).await;
    let request = staged.start(json!({"colour": "red"})).await;
    staged.finish().await;
    staged.start(json!({"size": 1})).await;
    staged.tree.undo(&request).await.assert_status(200);
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
    assert_eq!(staged.served("size").await, [json!(1), Value::Null]);
}

#[tokio::test(flavor = "multi_thread")]
async fn turning_auto_undo_off_needs_approval() {
    let staged = Staged::new(auto_undo(true)).await;
    let (ada, path) = (staged.tree.user("ada"), format!("/namespaces{}", staged.path));
    let mut settings = ada.get(&path).await.json()["settings"].take();
    settings["governance"]["workflow"]["autoUndo"] = json!(false);
    ada.put(&path, &settings).await.assert_status(202);
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_does_not_reveal_value_that_no_stage_has_tested() {
    let staged = Staged::new(auto_undo(true)).await;
    staged.tree.publish(&staged.path, json!({"colour": "untested"})).await;
    let request = staged.start(json!({"colour": "red"})).await;
    staged.step(RolloutStep::Advance).await;
    staged.tree.undo(&request).await.assert_status(200);
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn automatic_undo_outlasts_its_window_until_the_change_is_tested() {
    for is_reviewed in [true, false] {
        let workflow = json!({"requireApproval": is_reviewed, "autoUndo": true, "defaultUndoWindow": "1s"});
        let staged = Staged::new(json!({"workflow": workflow})).await;
        for result in [RolloutResult::Failed, RolloutResult::Untested, RolloutResult::Succeeded] {
            let colour = <&str>::from(result);
            if is_reviewed {
                staged.tree.publish(&staged.path, json!({"colour": colour})).await;
            } else {
                staged
                    .tree
                    .write(&staged.path, "colour", json!(colour))
                    .await
                    .assert_status(200);
            }
            tokio::time::sleep(Duration::from_millis(1100)).await;
            staged.step(RolloutStep::Start).await;
            let undo = staged.state().await.undos.remove(0);
            if result == RolloutResult::Failed {
                staged.step(fail()).await;
            } else {
                staged.step(RolloutStep::Advance).await;
                let results = vec![(undo.index, result)];
                staged.step(RolloutStep::Finish { results }).await;
            }
            let undone = undo_as_operator(&staged, &json!({"id": undo.id, "digest": undo.digest})).await;
            if result == RolloutResult::Succeeded {
                assert_refused(undone, "window ended");
                continue;
            }
            undone.expect("it is undone");
            assert_eq!(staged.tree.effective(&staged.path, "colour").await, "blue");
            assert_eq!(staged.served("colour").await, ["blue", "blue"]);
            let again = staged.tree.dry_run(&staged.path, changes(json!({"colour": colour})));
            assert_eq!(warnings(&again.await.json()), ["FailedBefore"], "{colour}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn export_shows_a_late_undo() {
    let workflow = json!({"requireApproval": true, "autoUndo": true, "defaultUndoWindow": "1s"});
    let staged = Staged::new(json!({"workflow": workflow})).await;
    staged.start(json!({"colour": "red"})).await;
    tokio::time::sleep(Duration::from_millis(1100)).await;
    assert_eq!(undo_running(&staged).await, 1);
    staged.tree.publish(&staged.path, json!({"colour": "green"})).await;
    let export = staged.tree.user("ada").get(&format!("/audit{}", staged.path));
    let export = export.header("accept", "application/x-ndjson").await;
    export.assert_contains(r#""filtered":false}"#);
    export.assert_contains("config.rolled-back");
    let file = staged.tree.cluster().path("late-undo.jsonl");
    std::fs::write(&file, &export.text).expect("the export can be written");
    let verifier = workspace_binary("audit-verifier").expect("the independent verifier");
    assert_succeeded(&Command::new(verifier).arg(file).output().expect("it runs"));
}

#[tokio::test(flavor = "multi_thread")]
async fn other_change_stays_in_its_stage_when_one_is_blamed_and_undone() {
    let staged = Staged::new(auto_undo(true)).await;
    staged.tree.publish(&staged.path, json!({"size": 1})).await;
    let bad = staged.start(json!({"colour": "red"})).await;
    let blame = RolloutStep::Blame {
        changes: [staged.state().await.view.changes[1].index].into(),
        cause: "pod web-0 crashes".to_owned(),
    };
    staged.step(blame).await;
    undo_as_operator(&staged, &bad).await.expect("it is undone");
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
    assert_eq!(staged.served("size").await, [json!(1), Value::Null]);
    staged.finish().await;
    assert_eq!(staged.served("size").await, [1, 1]);
}
