//! `workflow.protectInherited`: a change above needs the approvals of the namespaces that it affects, and waits for their freezes.

use confman_api::problem::ProblemType;
use serde_json::{Value, json};

use super::tree::{
    Tree, assert_rejected, changes, each, frozen, merged, reviewed, scheduled, unfrozen, users, warnings,
};

#[tokio::test(flavor = "multi_thread")]
async fn direct_writes_above_a_reviewed_child_are_refused_and_name_it() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    for refused in [
        tree.write(&tree.parent, "port", json!(81)).await,
        tree.write(&tree.parent, "new", json!(1)).await,
        tree.delete(&tree.parent, "port").await,
    ] {
        refused.assert_problem(ProblemType::ApprovalRequired);
        assert!(refused.problem().detail.contains(&tree.child), "{}", refused.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_direct_write_above_a_frozen_child_is_refused_and_names_it() {
    let tree = Tree::new(json!({}), frozen()).await;
    let refused = tree.write(&tree.parent, "port", json!(81)).await;
    assert_rejected(&refused, "frozen");
    assert!(refused.problem().detail.contains(&tree.child), "{}", refused.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_write_that_changes_no_protected_value_needs_no_approval() {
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
async fn a_write_that_changes_only_the_origin_of_a_value_needs_no_approval() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    let created = tree.create(&format!("{}/leaf", tree.child), reviewed(2)).await;
    created.assert_status(200);
    tree.write(&tree.child, "port", json!(80)).await.assert_status(200);
    tree.delete(&tree.child, "port").await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_needs_the_approvals_of_the_strictest_affected_descendant() {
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
async fn a_machine_needs_one_approval_more_than_the_child() {
    let tree = Tree::new(json!({"roles": {"editor": ["key:reader"]}}), reviewed(2)).await;
    let body = json!({"namespace": tree.parent, "key": "port", "value": 80});
    let submitted = tree.cluster().api(0).post("/publish-requests", body).await;
    assert_eq!(submitted.json()["requiredApprovals"], 3, "{}", submitted.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_child_created_during_review_raises_the_approvals() {
    let tree = Tree::parent(json!({})).await;
    let request = tree.open(&tree.parent, changes(json!({"port": 80}))).await;
    tree.create(&tree.child, reviewed(2)).await.assert_status(200);
    let approved = tree.approve_by(&request, &["pat"]).await;
    assert_eq!(approved["state"], "PendingReview");
    assert_eq!(approved["review"]["approvalsNeeded"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_held_request_is_not_published_once_a_child_needs_more_approvals() {
    let tree = Tree::new(frozen(), json!({})).await;
    let request = tree.approved(&tree.parent, changes(json!({"port": 80}))).await;
    tree.govern(&tree.child, reviewed(2)).await;
    tree.govern(&tree.parent, unfrozen()).await;
    assert_eq!(tree.finished(&request).await["state"], "Superseded");
}

#[tokio::test(flavor = "multi_thread")]
async fn approved_and_scheduled_requests_wait_for_the_childs_freeze() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.child, json!({"overridden": 0})).await;
    tree.govern(&tree.child, frozen()).await;
    let at_once = tree.approved(&tree.parent, changes(json!({"a": 1}))).await;
    assert_eq!(at_once["state"], "Approved");
    let later = tree.approved(&tree.parent, scheduled(json!({"b": 1}))).await;
    // It is due after the other one, and does not affect the child.
    let control = tree.approved(&tree.parent, scheduled(json!({"overridden": 1}))).await;
    assert_eq!(tree.finished(&control).await["state"], "Published");
    for request in [&at_once, &later] {
        let held = tree.read(request).await;
        assert_eq!(held["state"], "Approved");
        assert_eq!(held["review"]["waiting"]["reason"], "Frozen");
    }
    tree.govern(&tree.child, unfrozen()).await;
    for request in [&at_once, &later] {
        assert_eq!(tree.finished(request).await["state"], "Published");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn manual_publishing_is_refused_during_the_childs_freeze() {
    let tree = Tree::new(json!({"workflow": {"publish": "manual"}}), frozen()).await;
    let request = tree.approved(&tree.parent, changes(json!({"port": 80}))).await;
    assert_rejected(&tree.decide("pat", &request, "publish").await, "frozen");
}

#[tokio::test(flavor = "multi_thread")]
async fn other_workflow_settings_of_a_child_do_not_bind_its_parent() {
    let workflow = json!({"publish": "manual", "warnings": "deny", "maxKeysPerRequest": 1});
    let tree = Tree::new(json!({}), json!({"workflow": workflow})).await;
    tree.publish(&tree.parent, json!({"a": 1, "broken.json": "{"})).await;
    assert_eq!(tree.effective(&tree.child, "a").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instant_rollback_becomes_a_request_unless_the_child_allows_it() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    for port in [80, 81] {
        tree.publish(&tree.parent, json!({"port": port})).await;
    }
    let workflow = json!({"requireApproval": false, "rollback": "instant"});
    tree.govern(&tree.parent, json!({"workflow": workflow})).await;
    tree.roll_back(&tree.parent, "port", 1).await.assert_status(200);

    let workflow = json!({"minApprovers": 2, "rollback": "reviewed"});
    tree.govern(&tree.child, json!({"workflow": workflow})).await;
    let request = tree.pending(&tree.roll_back(&tree.parent, "port", 2).await).await;
    assert_eq!(request["review"]["approvalsNeeded"], 2);
    assert_eq!(tree.effective(&tree.child, "port").await, 80);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instant_rollback_does_not_pass_the_childs_freeze() {
    let tree = Tree::new(json!({}), json!({})).await;
    for port in [80, 81] {
        tree.publish(&tree.parent, json!({"port": port})).await;
    }
    let workflow = json!({"requireApproval": false, "rollback": "instant"});
    tree.govern(&tree.parent, json!({"workflow": workflow})).await;
    tree.govern(&tree.child, frozen()).await;
    assert_rejected(&tree.roll_back(&tree.parent, "port", 1).await, "frozen");
}

#[tokio::test(flavor = "multi_thread")]
async fn changing_inherit_needs_the_namespaces_approvals_and_waits_for_a_freeze_below() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    let leaf = format!("{}/leaf", tree.child);
    tree.create(&leaf, frozen()).await.assert_status(200);
    let request = tree
        .pending(&tree.update(&tree.child, json!({"inherit": false})).await)
        .await;
    assert_eq!(tree.approve_by(&request, &["bob"]).await["state"], "PendingReview");
    let held = tree.approve_by(&request, &["amy"]).await;
    assert_eq!(held["review"]["waiting"]["reason"], "Frozen", "{held}");
    assert_eq!(tree.effective(&leaf, "port").await, 80);
    tree.govern(&leaf, unfrozen()).await;
    assert_eq!(tree.finished(&request).await["state"], "Published");
    assert_eq!(tree.effective(&leaf, "port").await, Value::Null);
}

#[tokio::test(flavor = "multi_thread")]
async fn loosening_in_the_same_request_does_not_lower_the_approvals_for_inherit() {
    let tree = Tree::new(json!({}), merged(reviewed(2), json!({"inherit": false}))).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    let both = json!({"inherit": true, "workflow": null});
    let request = tree.pending(&tree.update(&tree.child, both).await).await;
    assert_eq!(tree.approve_by(&request, &["bob"]).await["state"], "PendingReview");
}

#[tokio::test(flavor = "multi_thread")]
async fn protection_is_on_by_default_and_only_turning_it_off_needs_approval() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    let effective = async || tree.namespace(&tree.child).await["effective"].take();
    let set = |is_on: bool| json!({"workflow": {"minApprovers": 2, "protectInherited": is_on}});
    assert_eq!(effective().await["protectInherited"], true);
    assert_eq!(effective().await["workflow"].get("protectInherited"), None);

    let request = tree.pending(&tree.update(&tree.child, set(false)).await).await;
    assert_eq!(effective().await["protectInherited"], true);
    tree.approve_by(&request, &["bob"]).await;
    assert_eq!(effective().await["protectInherited"], false);
    tree.write(&tree.parent, "port", json!(80)).await.assert_status(200);

    tree.update(&tree.child, set(true)).await.assert_status(200);
    let written = tree.write(&tree.parent, "port", json!(81)).await;
    written.assert_problem(ProblemType::ApprovalRequired);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_child_cannot_turn_off_protection_that_its_parent_sets() {
    let tree = Tree::new(json!({"workflow": {"protectInherited": true}}), json!({})).await;
    let off = json!({"workflow": {"protectInherited": false}});
    assert_rejected(&tree.update(&tree.child, off).await, "belowFloor");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_admin_cannot_turn_protection_off_by_inserting_a_namespace() {
    let tree = Tree::parent(json!({})).await;
    let leaf = format!("{}/leaf", tree.child);
    tree.create(&leaf, reviewed(2)).await.assert_status(200);
    let off = json!({"workflow": {"requireApproval": false, "protectInherited": false}});
    tree.create(&tree.child, off).await;
    assert_eq!(tree.namespace(&leaf).await["effective"]["protectInherited"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn with_protection_off_changes_above_pass_with_a_warning() {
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
    let mut resources = audit.of_items("resource");
    resources.retain(|resource| resource["namespace"] == tree.parent);
    let resources = Value::from(resources);
    let mut keys = each(&resources, "key");
    keys.sort_unstable();
    assert_eq!(keys, ["direct", "reviewed"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_childs_audit_shows_changes_of_inherited_values() {
    let child = json!({"roles": {"viewer": users(&["kim"])}});
    assert_audit_shows_inherited_changes(Tree::new(json!({}), child).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_childs_audit_shows_changes_of_inherited_values_with_protection_off() {
    let child = merged(reviewed(2), json!({"roles": {"viewer": users(&["kim"])}}));
    assert_audit_shows_inherited_changes(Tree::unprotected(child).await).await;
}
