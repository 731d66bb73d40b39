//! Tests `workflow.protectInherited`: a change in an ancestor needs the approvals of the descendants that it affects,
//! and waits for their freezes.

use confman_api::problem::ProblemType;
use serde_json::{Value, json};

use super::tree::{Tree, assert_rejected, changes, field_values, frozen, merged, reviewed, unfrozen, users, warnings};

#[tokio::test(flavor = "multi_thread")]
async fn direct_write_above_reviewed_child_is_rejected() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    for rejected in [
        tree.write(&tree.parent, "port", json!(81)).await,
        tree.write(&tree.parent, "new", json!(1)).await,
        tree.delete(&tree.parent, "port").await,
    ] {
        rejected.assert_problem(ProblemType::ApprovalRequired);
        assert!(rejected.problem().detail.contains(&tree.child), "{}", rejected.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_write_above_frozen_child_is_rejected() {
    let tree = Tree::new(json!({}), frozen()).await;
    let rejected = tree.write(&tree.parent, "port", json!(81)).await;
    assert_rejected(&rejected, "frozen");
    assert!(rejected.problem().detail.contains(&tree.child), "{}", rejected.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn write_changing_no_protected_value_needs_no_approval() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    let isolated = merged(merged(reviewed(3), frozen()), json!({"inherit": false}));
    let created = tree.create(&format!("{}/isolated", tree.parent), isolated).await;
    created.assert_status(200);
    tree.publish(&tree.child, json!({"port": 443})).await;
    tree.govern(&tree.child, frozen()).await;
    let written = tree.write(&tree.parent, "port", json!(80)).await;
    written.assert_status(200);
    assert_eq!(written.json().get("warnings"), None);
    let request = tree.publish(&tree.parent, json!({"port": 81})).await;
    assert_eq!(request["requiredApprovals"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn write_changing_only_origin_needs_no_approval() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    let created = tree.create(&format!("{}/leaf", tree.child), reviewed(2)).await;
    created.assert_status(200);
    tree.write(&tree.child, "port", json!(80)).await.assert_status(200);
    tree.delete(&tree.child, "port").await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn request_needs_approvals_of_strictest_affected_descendant() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    let strict = format!("{}/gap/strict", tree.parent);
    tree.create(&strict, reviewed(3)).await.assert_status(200);
    tree.publish(&strict, json!({"port": 443})).await;
    let planned = tree
        .dry_run(&tree.parent, changes(json!({"port": 80, "host": "a"})))
        .await;
    assert_eq!(planned.json()["review"]["approvalsNeeded"], 3);
    let request = tree.open(&tree.parent, changes(json!({"port": 80}))).await;
    assert_eq!(request["review"]["approvalsNeeded"], 2);
    assert_eq!(tree.approve_by(&request, &["pat"]).await["state"], "PendingReview");
    assert_eq!(tree.approve_by(&request, &["pam"]).await["state"], "Published");
}

#[tokio::test(flavor = "multi_thread")]
async fn api_key_request_needs_one_extra_approval() {
    let tree = Tree::new(json!({"roles": {"editor": ["key:reader"]}}), reviewed(2)).await;
    let body = json!({"namespace": tree.parent, "key": "port", "value": 80});
    let submitted = tree.cluster().api(0).post("/publish-requests", body).await;
    assert_eq!(submitted.json()["requiredApprovals"], 3, "{}", submitted.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn child_created_during_review_raises_required_approvals() {
    let tree = Tree::parent(json!({})).await;
    let request = tree.open(&tree.parent, changes(json!({"port": 80}))).await;
    tree.create(&tree.child, reviewed(2)).await.assert_status(200);
    let approved = tree.approve_by(&request, &["pat"]).await;
    assert_eq!(approved["state"], "PendingReview");
    assert_eq!(approved["review"]["approvalsNeeded"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn held_request_needs_more_approval_when_child_raises_approvals() {
    let tree = Tree::new(frozen(), json!({})).await;
    let body = changes(json!({"port": 80}));
    let request = tree.submit_and_approve(&tree.parent, body).await;
    tree.govern(&tree.child, reviewed(2)).await;
    tree.govern(&tree.parent, unfrozen()).await;
    tree.wait_in_review(&request).await;
    assert_eq!(tree.approve_by(&request, &["pam"]).await["state"], "Published");
}

#[tokio::test(flavor = "multi_thread")]
async fn approved_and_scheduled_requests_wait_for_child_freeze() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.child, json!({"overridden": 0})).await;
    tree.govern(&tree.child, frozen()).await;
    let at_once = tree.submit_and_approve(&tree.parent, changes(json!({"a": 1}))).await;
    assert_eq!(at_once["state"], "Approved");
    let later = tree.schedule(&tree.parent, changes(json!({"b": 1}))).await;
    // This request is due after the previous one and does not affect the child.
    let body = changes(json!({"overridden": 1}));
    let control = tree.schedule(&tree.parent, body).await;
    assert_eq!(tree.wait_finished(&control).await["state"], "Published");
    for request in [&at_once, &later] {
        let held = tree.read(request).await;
        assert_eq!(held["state"], "Approved");
        assert_eq!(held["review"]["waiting"]["reason"], "Frozen");
    }
    tree.govern(&tree.child, unfrozen()).await;
    for request in [&at_once, &later] {
        assert_eq!(tree.wait_finished(request).await["state"], "Published");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn manual_publish_is_rejected_during_child_freeze() {
    let tree = Tree::new(json!({"workflow": {"publish": "manual"}}), frozen()).await;
    let body = changes(json!({"port": 80}));
    let request = tree.submit_and_approve(&tree.parent, body).await;
    assert_rejected(&tree.decide("pat", &request, "publish").await, "frozen");
}

#[tokio::test(flavor = "multi_thread")]
async fn other_child_workflow_settings_do_not_constrain_parent() {
    let workflow = json!({"publish": "manual", "warnings": "deny", "maxKeysPerRequest": 1});
    let tree = Tree::new(json!({}), json!({"workflow": workflow})).await;
    tree.publish(&tree.parent, json!({"a": 1, "broken.json": "{"})).await;
    assert_eq!(tree.effective(&tree.child, "a").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn instant_rollback_becomes_request_unless_child_allows_it() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    for port in [80, 81] {
        tree.publish(&tree.parent, json!({"port": port})).await;
    }
    tree.enable_instant_rollback().await;
    tree.roll_back(&tree.parent, "port", 1).await.assert_status(200);

    let workflow = json!({"minApprovers": 2, "rollback": "reviewed"});
    tree.govern(&tree.child, json!({"workflow": workflow})).await;
    let rollback = tree.roll_back(&tree.parent, "port", 2).await;
    let request = tree.pending_request(&rollback).await;
    assert_eq!(request["review"]["approvalsNeeded"], 2);
    assert_eq!(tree.effective(&tree.child, "port").await, 80);
}

#[tokio::test(flavor = "multi_thread")]
async fn instant_rollback_is_rejected_during_child_freeze() {
    let tree = Tree::new(json!({}), json!({})).await;
    for port in [80, 81] {
        tree.publish(&tree.parent, json!({"port": port})).await;
    }
    tree.enable_instant_rollback().await;
    tree.govern(&tree.child, frozen()).await;
    assert_rejected(&tree.roll_back(&tree.parent, "port", 1).await, "frozen");
}

#[tokio::test(flavor = "multi_thread")]
async fn changing_inherit_respects_approvals_and_descendant_freeze() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    let leaf = format!("{}/leaf", tree.child);
    tree.create(&leaf, frozen()).await.assert_status(200);
    let request = tree.request_inherit(false).await;
    assert_eq!(tree.approve_by(&request, &["bob"]).await["state"], "PendingReview");
    let held = tree.approve_by(&request, &["amy"]).await;
    assert_eq!(held["review"]["waiting"]["reason"], "Frozen", "{held}");
    assert_eq!(tree.effective(&leaf, "port").await, 80);
    tree.govern(&leaf, unfrozen()).await;
    assert_eq!(tree.wait_finished(&request).await["state"], "Published");
    assert_eq!(tree.effective(&leaf, "port").await, Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn loosening_in_same_request_keeps_inherit_approvals() {
    let tree = Tree::new(json!({}), merged(reviewed(2), json!({"inherit": false}))).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    let both = json!({"inherit": true, "workflow": null});
    let request = tree.pending_request(&tree.update(&tree.child, both).await).await;
    assert_eq!(tree.approve_by(&request, &["bob"]).await["state"], "PendingReview");
}

#[tokio::test(flavor = "multi_thread")]
async fn protection_defaults_on_and_disabling_needs_approval() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    let effective = async || tree.namespace(&tree.child).await["effective"].take();
    let set = |is_on: bool| json!({"workflow": {"minApprovers": 2, "protectInherited": is_on}});
    assert_eq!(effective().await["protectInherited"], true);
    assert_eq!(effective().await["workflow"].get("protectInherited"), None);

    let request = tree.pending_request(&tree.update(&tree.child, set(false)).await).await;
    assert_eq!(effective().await["protectInherited"], true);
    tree.approve_by(&request, &["bob"]).await;
    assert_eq!(effective().await["protectInherited"], false);
    tree.write(&tree.parent, "port", json!(80)).await.assert_status(200);

    tree.update(&tree.child, set(true)).await.assert_status(200);
    let written = tree.write(&tree.parent, "port", json!(81)).await;
    written.assert_problem(ProblemType::ApprovalRequired);
}

#[tokio::test(flavor = "multi_thread")]
async fn child_cannot_disable_protection_set_by_parent() {
    let tree = Tree::new(json!({"workflow": {"protectInherited": true}}), json!({})).await;
    let off = json!({"workflow": {"protectInherited": false}});
    assert_rejected(&tree.update(&tree.child, off).await, "belowFloor");
}

#[tokio::test(flavor = "multi_thread")]
async fn inserting_namespace_cannot_disable_protection() {
    let tree = Tree::parent(json!({})).await;
    let leaf = format!("{}/leaf", tree.child);
    tree.create(&leaf, reviewed(2)).await.assert_status(200);
    let off = json!({"workflow": {"requireApproval": false, "protectInherited": false}});
    tree.create(&tree.child, off).await;
    assert_eq!(tree.namespace(&leaf).await["effective"]["protectInherited"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn change_above_unprotected_child_passes_with_warning() {
    let tree = Tree::unprotected(merged(reviewed(2), frozen())).await;
    let written = tree.write(&tree.parent, "port", json!(80)).await;
    written.assert_status(200);
    assert_eq!(warnings(&written.json()), ["UnprotectedDescendant"]);
    let deleted = tree.delete(&tree.parent, "port").await;
    deleted.assert_status(200);
    assert_eq!(warnings(&deleted.json()), ["UnprotectedDescendant"]);

    let workflow = json!({"requireApproval": false, "protectInherited": false, "warnings": "deny"});
    tree.govern(&tree.parent, json!({"workflow": workflow})).await;
    let request = tree.open(&tree.parent, changes(json!({"port": 81}))).await;
    assert_eq!(warnings(&request), ["UnprotectedDescendant"]);
    assert_eq!(tree.approve_by(&request, &["pat"]).await["state"], "Published");
    assert_eq!(tree.effective(&tree.child, "port").await, 81);
}

async fn assert_audit_shows_inherited_changes(tree: Tree) {
    tree.publish(&tree.child, json!({"overridden": 0})).await;
    tree.publish(&tree.parent, json!({"overridden": 1, "reviewed": 1}))
        .await;
    tree.write(&tree.parent, "direct", json!(1)).await.assert_status(200);
    let audit = tree.user("kim").get(&format!("/audit{}", tree.child)).await;
    let mut resources = audit.item_fields("resource");
    resources.retain(|resource| resource["namespace"] == tree.parent);
    let resources = Value::from(resources);
    let mut keys = field_values(&resources, "key");
    keys.sort_unstable();
    assert_eq!(keys, ["direct", "reviewed"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn child_audit_shows_inherited_changes() {
    let child = json!({"roles": {"viewer": users(&["kim"])}});
    assert_audit_shows_inherited_changes(Tree::new(json!({}), child).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn child_audit_shows_inherited_changes_without_protection() {
    let child = merged(reviewed(2), json!({"roles": {"viewer": users(&["kim"])}}));
    assert_audit_shows_inherited_changes(Tree::unprotected(child).await).await;
}
