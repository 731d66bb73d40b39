//! Tests the JSON form of approver rules and `workflow.pullRequests`, and the cluster version that they need. Their
//! behaviour is in the scenarios `approver-rules.txt` and `pull-request*.txt`.

use confman_core::namespace::Governance;
use confman_core::review_rules::PullRequestSource;
use confman_testing::builders::{put_namespace_command, result_label, settings};
use confman_testing::forge::source;
use confman_testing::world::World;
use serde_json::{Value, json};

fn helm_source(path: &str) -> PullRequestSource {
    PullRequestSource {
        values_path: Some(path.to_owned()),
        ..source()
    }
}

fn with_workflow(workflow: &Value) -> Result<Governance, serde_json::Error> {
    serde_json::from_value(json!({ "workflow": workflow }))
}

fn rule() -> Value {
    json!({"keys": ["db.*"], "subjects": ["group:dba"]})
}

/// Digests and stamps hash this form, so settings without rules must keep it.
#[test]
fn rules_are_members_of_workflow_and_absent_when_unset() {
    let plain = json!({"requireApproval": true, "minApprovers": 1});
    let mut full = plain.clone();
    full["approvers"] = json!([{"keys": ["db.*"], "subjects": ["group:dba"], "count": 1}]);
    full["pullRequests"] = json!({
        "forge": "git", "repository": "acme/config", "repositoryId": 7, "branch": "main",
        "files": ["payments.yaml"], "minNativeApprovals": 0,
    });
    for (given, written) in [
        (Value::Null, Value::Null),
        (json!({"minApprovers": 1}), plain),
        (json!({"approvers": [], "pullRequests": null}), json!({})),
        (
            json!({"minApprovers": 1, "approvers": [rule()], "pullRequests": source()}),
            full,
        ),
    ] {
        let governance = with_workflow(&given).expect("valid settings");
        let expected = json!({"owner": null, "inherit": true, "roles": {}, "workflow": written});
        assert_eq!(json!(governance), expected);
        assert_eq!(with_workflow(&written).expect("valid settings"), governance);
    }
}

#[test]
fn misspelt_or_missing_fields_are_rejected() {
    for (given, expected) in [
        (json!({"approver": [rule()]}), "unknown field `approver`"),
        (json!({"approvers": [{"key": "a"}]}), "unknown field `key`"),
        (json!({"approvers": [{"keys": ["a"]}]}), "missing field `subjects`"),
        (json!({"pullRequests": {"forge": "git"}}), "missing field `repository`"),
    ] {
        let error = with_workflow(&given).expect_err("invalid settings").to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn rules_without_workflow_are_rejected() {
    let mut governance = with_workflow(&json!({"approvers": [rule()]})).expect("valid settings");
    governance.workflow = None;
    let result = World::new().apply(put_namespace_command("root", "/web", settings(governance)));
    assert_eq!(result_label(&result), "InvalidField");
}

#[test]
fn values_path_splits_at_unescaped_dots() {
    let keys = helm_source(r"a.example\.com.b\\.c").values_keys().expect("keys");
    assert_eq!(keys, ["a", "example.com", r"b\", "c"]);
    assert_eq!(source().values_keys(), None);
    assert_eq!(json!(source()).get("valuesPath"), None, "earlier digests must stay");
}
