//! Additional data recorded for releases at cluster version 7 or later: deploys, changes that can be undone after their
//! undo window, a recorded revert, and two commands of the operator that later cluster versions decide differently.

use std::path::Path;
use std::time::Duration;

use confman_api::deploy::{DEPLOYS_LABEL, DeployProgress, DeployRequest, DeployVerdict, DeployedFile, FileContent};
use confman_api::rollout::RolloutStep;
use confman_core::access::Role;
use confman_core::digest::Digest;
use confman_core::ids::{NamespacePath, RequestId};
use confman_core::namespace::{RollbackMode, Workflow};
use confman_core::proposal::{FailedRollout, RolloutResult};
use confman_core::publish_request::{Decision, Operation};
use confman_node::cli::dev::DevUsers;
use serde_json::{Value, json};

use super::Recording;
use super::record::{create, export_audit, reviewed};
use super::version_four::{enable_rollout, move_as_operator, publish};
use super::version_two::Team;
use crate::approval::workflow::expect_request;
use crate::harness::cluster::Cluster;
use crate::storage::recovery::value;

/// Selects an audit export that hides no event from the verifiers of earlier releases.
pub(super) const FULL_EXPORT: &str = "/audit?full=true&allTimes=true&allRequests=true";
pub(super) const FULL_EXPORT_FILE: &str = "audit-full.jsonl";
/// Holds the reverted and the untested request.
const REQUESTS_FILE: &str = "version-seven.json";
const APPLIED_DEPLOY: &str = "000000000001";
const WITHDRAWN_DEPLOY: &str = "000000000002";
const STAGED_DEPLOY: &str = "000000000003";
const CAUSE: &str = "pod web-0 crashes";

pub(super) async fn record(cluster: &Cluster, people: &DevUsers, out: &Path) {
    let team = Team::new(cluster, people);
    Box::pin(record_deploys(cluster, &team)).await;
    Box::pin(record_stamped_rollback(cluster)).await;
    Box::pin(record_parent_after_child(cluster)).await;
    let reverted = Box::pin(record_revert(cluster, &team)).await;
    let untested = Box::pin(record_late_undo(cluster, &team)).await;
    let requests = json!({"reverted": reverted, "untested": untested});
    std::fs::write(out.join(REQUESTS_FILE), requests.to_string()).expect("the file can be written");
    let export = export_audit(cluster, FULL_EXPORT).await;
    std::fs::write(out.join(FULL_EXPORT_FILE), export).expect("the file can be written");
}

fn path(text: &str) -> NamespacePath {
    NamespacePath::parse(text).expect("a path")
}

/// Creates a namespace with `settings` that may need a second admin.
async fn create_approved(cluster: &Cluster, team: &Team, namespace: &str, settings: Value) {
    create(cluster, namespace, json!({"governance": {"workflow": reviewed()}})).await;
    let updated = team.ada.put(&format!("/namespaces{namespace}"), settings).await;
    if updated.status != 200 {
        team.approve_governance(updated).await;
    }
}

async fn record_deploys(cluster: &Cluster, team: &Team) {
    let health = json!({"workloads": ["Deployment web"]});
    let stage = json!({"name": "one", "pods": {"number": 1}, "restart": true, "health": health});
    let labels = json!({DEPLOYS_LABEL: r#"{"web":{"folder":"web"}}"#});
    let governance = json!({"workflow": reviewed(), "roles": {"viewer": ["user:system:confman-courier"]}});
    create_approved(
        cluster,
        team,
        "/deployed",
        json!({"labels": labels, "rollout": {"stages": [stage]}, "governance": governance}),
    )
    .await;
    deploy(cluster, APPLIED_DEPLOY, None, "good").await;
    deploy(cluster, WITHDRAWN_DEPLOY, Some("good"), "bad").await;
    withdraw(cluster, WITHDRAWN_DEPLOY).await;
    deploy(cluster, STAGED_DEPLOY, Some("good"), "new").await;
}

async fn deploy(cluster: &Cluster, id: &str, before: Option<&str>, after: &str) {
    let file = DeployedFile {
        before: before.map(|text| Digest::of(text.as_bytes())),
        content: Some(FileContent::Text(after.to_owned())),
    };
    let request = DeployRequest {
        namespace: path("/deployed"),
        config_map: "web".to_owned(),
        id: id.to_owned(),
        user: Some("ada".to_owned()),
        files: [("mode".to_owned(), file)].into(),
        is_applied: id == APPLIED_DEPLOY,
        has_other_readers: None,
    };
    let verdict = cluster.operator_client(0).publish_deploy(&request).await;
    assert_eq!(verdict.expect("a verdict"), DeployVerdict::Accepted);
}

async fn withdraw(cluster: &Cluster, id: &str) {
    let operator = cluster.operator_client(0);
    let withdrawn = operator.withdraw_deploy(&path("/deployed"), id, CAUSE).await;
    withdrawn.expect("it is withdrawn");
}

/// At cluster version 7, this rollback waits for review despite `rollback: instant`. A replay must not publish it.
async fn record_stamped_rollback(cluster: &Cluster) {
    let (operator, stamper) = (cluster.operator_client(0), &cluster.stamper);
    let roles = [(Role::Editor, "user:ada"), (Role::Publisher, "user:bob")];
    let workflow = Workflow {
        rollback: Some(RollbackMode::Instant),
        ..Workflow::REVIEWED
    };
    let declaration = stamper.declare("instant", "/instant", &roles, Some(workflow));
    operator.declare_namespace(&declaration).await.expect("root declares");
    for (id, rate) in [("first-rate", "1"), ("second-rate", "2")] {
        let submitted = operator
            .submit(&stamper.submit(id, "ada", "instant", "rate", rate))
            .await;
        let request = expect_request(submitted.expect("ada submits").outcome);
        let review = stamper.review(&request, "bob", Decision::Approve);
        operator.review(&review).await.expect("bob approves");
    }
    let mut spec = stamper.submit("rollback", "bob", "instant", "rate", "1").spec;
    (spec.operation, spec.value, spec.to_version) = (Operation::Rollback, None, Some(1));
    let rollback = stamper.submit_spec("rollback", "bob", spec);
    operator.submit(&rollback).await.expect("bob submits");
}

/// Cluster version 7 refuses this parent. A replay must not create it, which the recorded audit events would show.
async fn record_parent_after_child(cluster: &Cluster) {
    let (operator, stamper) = (cluster.operator_client(0), &cluster.stamper);
    let child = stamper.declare("child", "/parent/child", &[], Some(Workflow::REVIEWED));
    operator.declare_namespace(&child).await.expect("root declares");
    let parent = stamper.declare("parent", "/parent", &[(Role::Publisher, "user:bob")], None);
    if let Err(error) = operator.declare_namespace(&parent).await {
        assert!(!error.is_transient(), "{error}");
    }
}

/// Returns a request whose line of a file was reverted after a change of another line.
async fn record_revert(cluster: &Cluster, team: &Team) -> Value {
    create(cluster, "/reverted", json!({"governance": {"workflow": reviewed()}})).await;
    publish(team, "/reverted", "app.yaml", "pool: 1\nhost: a\nport: 80\n").await;
    let reverted = publish(team, "/reverted", "app.yaml", "pool: 2\nhost: a\nport: 80\n").await;
    publish(team, "/reverted", "app.yaml", "pool: 2\nhost: a\nport: 81\n").await;
    team.submit_and_approve(json!({"namespace": "/reverted", "reverts": reverted["id"]}))
        .await;
    reverted
}

/// Lets two changes pass their rollout untested. Undoes one after its undo window, and returns the other.
async fn record_late_undo(cluster: &Cluster, team: &Team) -> Value {
    let workflow = json!({"requireApproval": true, "minApprovers": 1, "autoUndo": true, "defaultUndoWindow": "1s"});
    create_approved(cluster, team, "/late", json!({"governance": {"workflow": workflow}})).await;
    for key in ["undone", "untested"] {
        publish(team, "/late", key, "old").await;
    }
    enable_rollout(team, "/late").await;
    let undone = publish(team, "/late", "undone", "new").await;
    pass_untested(cluster).await;
    let untested = publish(team, "/late", "untested", "new").await;
    pass_untested(cluster).await;
    tokio::time::sleep(Duration::from_millis(1100)).await;
    undo_as_operator(cluster, &undone).await;
    untested
}

async fn pass_untested(cluster: &Cluster) {
    move_as_operator(cluster, "/late", RolloutStep::Start).await;
    let state = cluster.operator_client(0).get_rollout(&path("/late")).await;
    let index = state.expect("it is read").expect("there is a rollout").view.changes[0].index;
    move_as_operator(cluster, "/late", RolloutStep::Advance).await;
    let results = vec![(index, RolloutResult::Untested)];
    move_as_operator(cluster, "/late", RolloutStep::Finish { results }).await;
}

async fn undo_as_operator(cluster: &Cluster, request: &Value) {
    let id = RequestId::parse(request["id"].as_str().expect("an ID")).expect("it is valid");
    let failure = FailedRollout {
        namespace: path("/late"),
        digest: serde_json::from_value(request["digest"].clone()).expect("a digest"),
        cause: CAUSE.to_owned(),
    };
    let undone = cluster.operator_client(0).undo_after_failed_rollout(&id, failure).await;
    undone.expect("it is undone");
}

/// Uses what no recorded response shows: the progress of each deploy, and which requests are untested or reverted.
pub(super) async fn finish(recording: &Recording, cluster: &Cluster) {
    let cause = CAUSE.to_owned();
    for (id, expected) in [
        (APPLIED_DEPLOY, DeployProgress::Delivered),
        (WITHDRAWN_DEPLOY, DeployProgress::Failed { cause }),
        (STAGED_DEPLOY, DeployProgress::RollingOut),
    ] {
        let progress = cluster.operator_client(0).get_deploy(&path("/deployed"), id).await;
        assert_eq!(progress.expect("an answer"), expected, "{id}");
    }
    withdraw(cluster, STAGED_DEPLOY).await;
    assert_eq!(value(cluster, "deployed/web¦mode").await, Some(json!("good")));
    deploy(cluster, "000000000004", Some("good"), "newer").await;

    let requests: Value = serde_json::from_str(&recording.read(REQUESTS_FILE)).expect("JSON");
    undo_as_operator(cluster, &requests["untested"]).await;
    assert_eq!(value(cluster, "late/untested").await, Some(json!("old")));

    let source = json!({"namespace": "/reverted", "request": requests["reverted"]["id"]});
    let refused = Team::new(cluster, &recording.people())
        .ada
        .post("/promotion/source", source)
        .await;
    refused.assert_status(409);
    refused.assert_contains("was reverted");
}

/// The recorded cluster has `rollback: instant`, so from cluster version 8 on, a revert of one key may need no approval.
pub(super) fn forget_approvals_of_reverts(response: &mut Value) {
    let actions = response.get_mut("actions").and_then(Value::as_array_mut);
    for action in actions.into_iter().flatten().filter_map(Value::as_object_mut) {
        if action["action"] == "revert" {
            action.remove("needs");
            action.remove("approvals");
        }
    }
}
