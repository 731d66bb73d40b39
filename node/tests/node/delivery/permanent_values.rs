//! Tests that diffs, warnings, reverts and merges start from the permanent values, and name what is unsettled.

use confman_api::rollout::{MoveRollout, RolloutStep};
use confman_core::ids::NamespacePath;
use serde_json::{Value, json};

use crate::delivery::temporary::{activate, with_options};
use crate::inheritance::tree::{Tree, changes, encrypted, field_values, schema, summaries, warnings};

pub(crate) fn expiring(values: Value) -> Value {
    with_options(values, json!({"expiresAfter": "1h"}))
}

async fn publish_temporary(tree: &Tree, values: Value) -> Value {
    tree.publish_body(&tree.parent, expiring(values)).await
}

async fn plan(tree: &Tree, body: Value) -> Value {
    let response = tree.dry_run(&tree.parent, body).await;
    response.assert_status(200);
    response.json()
}

async fn enable_rollout(tree: &Tree, path: &str) {
    let mut settings = tree.namespace(path).await["settings"].take();
    let stages = json!([{"name": "canary", "readers": ["key:reader"], "soak": "1h"}]);
    settings["rollout"] = json!({"stages": stages});
    let response = tree.user("ada").put(&format!("/namespaces{path}"), settings).await;
    tree.approve_if_pending(response).await;
}

/// Publishes `values` in the parent, and lets them fail in a new rollout there.
pub(crate) async fn publish_failed(tree: &Tree, values: Value) {
    enable_rollout(tree, &tree.parent).await;
    tree.publish(&tree.parent, values).await;
    let operator = tree.cluster().operator_client(0);
    let namespace = NamespacePath::parse(&tree.parent).expect("a path");
    let cause = "pod web-0 crashes".to_owned();
    for step in [RolloutStep::Start, RolloutStep::Fail { cause }] {
        let state = operator.get_rollout(&namespace).await.expect("it is read");
        let command = MoveRollout {
            namespace: namespace.clone(),
            revision: state.expect("there is a rollout").view.revision,
            step,
            batch: None,
        };
        operator.move_rollout(&command).await.expect("it moves");
    }
}

/// Lists the entries of a request's diff as path, old value and new value.
fn diff(request: &Value) -> Value {
    let entries = request["review"]["diff"]["entries"].as_array().expect("a diff");
    entries
        .iter()
        .map(|entry| json!([entry["path"], entry["before"], entry["value"]]))
        .collect()
}

#[track_caller]
fn assert_warns(body: &Value, code: &str, part: &str) {
    assert_eq!(warnings(body), [code], "{body}");
    assert!(body["warnings"].to_string().contains(part), "{body}");
}

#[tokio::test(flavor = "multi_thread")]
async fn reviewer_sees_what_becomes_of_active_switch() {
    let tree = Tree::new(json!({"workflow": {"warnings": "deny"}}), json!({})).await;
    tree.publish(&tree.parent, json!({"auth": true, "pool": 1})).await;
    let switch = with_options(json!({"auth": false}), json!({"standby": "auth-off"}));
    let standby = tree.submit_and_approve(&tree.parent, switch).await;
    let activated = activate(&tree, "pat", &standby, json!({})).await;
    assert!(activated.status < 300, "{}", activated.text);

    let kept = plan(&tree, changes(json!({"auth": false, "pool": 2}))).await;
    assert_eq!(diff(&kept), json!([["/auth", true, false], ["/pool", 1, 2]]));
    assert_eq!(warnings(&kept), ["DisarmsStandby", "ReplacesActivation"]);
    assert!(
        kept["warnings"]
            .to_string()
            .contains("makes a temporary value permanent")
    );
    let ended = plan(&tree, changes(json!({"auth": true}))).await;
    assert_warns(&ended, "ReplacesActivation", "ends a temporary value");
    let beside = plan(&tree, changes(json!({"auth": true, "pool": 2}))).await;
    assert_eq!(diff(&beside), json!([["/pool", 1, 2]]));
    assert_warns(&beside, "ReplacesActivation", "ends a temporary value");
    assert!(beside["review"]["unsettled"].to_string().contains("true → false"));

    let below = tree.open(&tree.child, changes(json!({"auth": false}))).await;
    assert_eq!(summaries(&below), [format!("true (from {}) → false", tree.parent)]);
    assert_eq!(field_values(&below["review"]["unsettled"], "key"), ["auth"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn temporary_secret_stays_masked() {
    let tree = Tree::parent(encrypted("pin")).await;
    tree.publish(&tree.parent, json!({"pin": "hunter1"})).await;
    publish_temporary(&tree, json!({"pin": "hunter2"})).await;
    let request = plan(&tree, changes(json!({"pin": "hunter3"}))).await;
    assert_warns(&request, "ReplacesTemporary", "for good");
    assert_eq!(field_values(&request["review"]["unsettled"], "key"), ["pin"]);
    assert!(!request.to_string().contains("hunter"), "{request}");
}

#[tokio::test(flavor = "multi_thread")]
async fn carried_failure_is_shown_and_warned_of() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"file": "a=1\nb=1\n"})).await;
    publish_failed(&tree, json!({"file": "a=bad\nb=1\n"})).await;
    let carrying = plan(&tree, changes(json!({"file": "a=bad\nb=2\n"}))).await;
    assert_eq!(diff(&carrying), json!([["", "a=1\nb=1\n", "a=bad\nb=2\n"]]));
    assert_warns(&carrying, "FailedBefore", "rollout retry");
    let fix = plan(&tree, changes(json!({"file": "a=2\nb=1\n"}))).await;
    assert_warns(&fix, "FailedBefore", "may be the fix");
    let written = tree.write(&tree.parent, "file", json!("a=bad\nb=3\n")).await;
    assert_warns(&written.json(), "FailedBefore", "failed change");
}

#[tokio::test(flavor = "multi_thread")]
async fn denied_warnings_allow_last_good_type() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    publish_failed(&tree, json!({"port": "http"})).await;
    let mut settings = tree.namespace(&tree.parent).await["settings"].take();
    settings["governance"]["workflow"] = json!({"warnings": "deny"});
    let response = tree
        .user("ada")
        .put(&format!("/namespaces{}", tree.parent), settings)
        .await;
    tree.approve_if_pending(response).await;
    for (port, status) in [(json!(80), 200), (json!(81), 200), (json!(true), 422)] {
        let planned = tree.dry_run(&tree.parent, changes(json!({"port": port}))).await;
        planned.assert_status(status);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn keeping_fix_with_further_keys_warns_of_its_expiry() {
    let tree = Tree::parent(json!({})).await;
    publish_temporary(&tree, json!({"pool": 5})).await;
    enable_rollout(&tree, &tree.parent).await;
    let alone = plan(&tree, changes(json!({"pool": 5}))).await;
    assert!(!alone["warnings"].to_string().contains("readers lose"), "{alone}");
    let with_more = plan(&tree, changes(json!({"pool": 5, "size": 1}))).await;
    assert_warns(&with_more, "ReplacesTemporary", "readers lose");
}

#[tokio::test(flavor = "multi_thread")]
async fn change_that_cannot_expire_warns() {
    let tree = Tree::parent(schema(json!({"properties": {"id": {"x-confman-immutable": true}}}))).await;
    let request = plan(&tree, expiring(json!({"id": 1}))).await;
    assert_warns(&request, "UndoViolatesSchema", "can never expire");
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_and_restore_look_past_temporary_values() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"level": "info"})).await;
    let temporary = publish_temporary(&tree, json!({"level": "debug"})).await;
    let bad = tree.publish(&tree.parent, json!({"level": "off"})).await;
    let later = publish_temporary(&tree, json!({"level": "trace"})).await;
    tree.undo(&later).await.assert_status(200);
    for body in [
        json!({"reverts": bad["id"]}),
        json!({"restoreTo": temporary["steps"][2]["at"]}),
    ] {
        assert_eq!(diff(&plan(&tree, body).await), json!([["", "off", "info"]]));
    }
    let rollback = plan(&tree, json!({"key": "level", "operation": "Rollback", "toVersion": 2})).await;
    assert_warns(&rollback, "WasTemporary", "version 2");
}

#[tokio::test(flavor = "multi_thread")]
async fn merge_and_conflicts_ignore_temporary_values() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"pool": {"min": 1, "max": 2}})).await;
    let edited = json!({"min": 1, "max": 3});
    let request = tree
        .open(&tree.parent, changes(json!({"pool": edited, "size": 1})))
        .await;
    publish_temporary(&tree, json!({"pool": {"min": 0, "max": 2}})).await;
    let body = json!({"namespace": tree.parent, "key": "pool", "baseVersion": 1, "value": edited});
    let merged = tree.user("eve").post("/merge", body).await.json();
    assert_eq!(merged["outcome"], "Current", "{merged}");
    assert_eq!(merged["liveVersion"], 2);
    tree.publish(&tree.parent, json!({"size": 2})).await;
    let outdated = tree.read(&request).await;
    assert_eq!(field_values(&outdated["review"]["conflicts"], "key"), ["size"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn permanent_view_lacks_temporary_changes() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"changed": 1, "deleted": 2})).await;
    publish_temporary(&tree, json!({"added": 3, "changed": 4, "deleted": null})).await;
    for (query, values) in [("", [3, 4]), ("?permanent=true", [1, 2]), ("", [3, 4])] {
        let view = tree.user("ada").get(&format!("/effective{}{query}", tree.child)).await;
        assert_eq!(view.item_fields("value"), values.map(Value::from), "{query}");
    }
}
