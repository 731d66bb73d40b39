//! Tests that overriding a descendant's value with a `final` key is a governance change, whatever the route or
//! spelling.

use confman_api::problem::ProblemType;
use serde_json::json;

use super::tree::{
    Tree, assert_rejected, assert_violates, changes, field_values, frozen, reviewed, schema, summaries, unfrozen,
};

/// Marks the parent's `db` final and deletes it, leaving the flag dormant, then publishes the child's own `db`.
async fn with_dormant_final(tree: Tree) -> Tree {
    tree.publish(&tree.parent, json!({"db": "first"})).await;
    tree.set_final("db", true).await.assert_status(200);
    tree.publish(&tree.parent, json!({"db": null})).await;
    tree.publish(&tree.child, json!({"db": "reviewed"})).await;
    tree
}

#[tokio::test(flavor = "multi_thread")]
async fn dormant_final_cannot_override_frozen_child() {
    let tree = with_dormant_final(Tree::new(json!({}), reviewed(2)).await).await;
    tree.govern(&tree.child, frozen()).await;
    let path = format!("/config{}/db", tree.parent);
    tree.user("ada").put(&path, "unreviewed").await.assert_status(409);
    assert_eq!(tree.effective(&tree.child, "db").await, "reviewed");
}

#[tokio::test(flavor = "multi_thread")]
async fn writing_dormant_final_above_unreviewed_child_needs_approval() {
    let tree = with_dormant_final(Tree::new(json!({}), json!({})).await).await;
    let written = tree.write(&tree.parent, "db", json!("unreviewed")).await;
    written.assert_problem(ProblemType::ApprovalRequired);
}

#[tokio::test(flavor = "multi_thread")]
async fn writing_dormant_final_needs_approval_without_protection() {
    let tree = with_dormant_final(Tree::unprotected(reviewed(2)).await).await;
    let written = tree.write(&tree.parent, "db", json!("unreviewed")).await;
    written.assert_problem(ProblemType::ApprovalRequired);
}

#[tokio::test(flavor = "multi_thread")]
async fn reviving_final_needs_namespace_and_parent_admins() {
    let tree = with_dormant_final(Tree::new(reviewed(1), json!({})).await).await;
    let request = tree.open(&tree.parent, changes(json!({"db": "new", "other": 1}))).await;
    let approved = tree.approve_by(&request, &["pat", "amy"]).await;
    assert_eq!(approved["state"], "PendingReview", "no admin of / has approved");
    assert_eq!(request["review"]["needsAdmin"], true);
    assert_eq!(request["operation"], "Put");
    assert_eq!(tree.approve_by(&request, &["bob"]).await["state"], "Published");
    assert_eq!(tree.effective(&tree.child, "db").await, "new");
}

#[tokio::test(flavor = "multi_thread")]
async fn child_override_during_review_requires_admin() {
    let tree = Tree::new(reviewed(1), json!({})).await;
    tree.publish(&tree.parent, json!({"db": "first"})).await;
    tree.set_final("db", true).await.assert_status(200);
    tree.publish(&tree.parent, json!({"db": null})).await;
    let request = tree.open(&tree.parent, changes(json!({"db": "new"}))).await;
    assert_ne!(request["review"]["needsAdmin"], true);
    tree.publish(&tree.child, json!({"db": "reviewed"})).await;
    tree.decide("pat", &request, "approve").await;
    assert_eq!(tree.effective(&tree.child, "db").await, "reviewed");
}

#[tokio::test(flavor = "multi_thread")]
async fn held_request_cannot_revive_final_over_later_override() {
    let tree = Tree::new(json!({"workflow": {"publish": "manual"}}), json!({})).await;
    let publish = async |namespace: &str, values| {
        let request = tree.submit_and_approve(namespace, changes(values)).await;
        tree.decide("pat", &request, "publish").await.assert_status(200);
    };
    publish(&tree.parent, json!({"db": "first"})).await;
    tree.set_final("db", true).await.assert_status(200);
    publish(&tree.parent, json!({"db": null})).await;
    let body = changes(json!({"db": "new"}));
    let request = tree.submit_and_approve(&tree.parent, body).await;
    publish(&tree.child, json!({"db": "reviewed"})).await;
    tree.decide("pat", &request, "publish").await.assert_status(409);
    assert_eq!(tree.effective(&tree.child, "db").await, "reviewed");
}

#[tokio::test(flavor = "multi_thread")]
async fn undoing_final_key_deletion_cannot_override_child() {
    let tree = Tree::new(reviewed(1), reviewed(2)).await;
    tree.publish(&tree.parent, json!({"db": "first"})).await;
    tree.set_final("db", true).await.assert_status(200);
    let deletion = tree.publish_undoable(&tree.parent, json!({"db": null})).await;
    tree.publish(&tree.child, json!({"db": "reviewed"})).await;
    assert_rejected(&tree.undo(&deletion).await, "undoUnavailable");
    assert_eq!(tree.effective(&tree.child, "db").await, "reviewed");
}

#[tokio::test(flavor = "multi_thread")]
async fn instant_rollback_reviving_final_becomes_request() {
    let tree = with_dormant_final(Tree::new(json!({}), json!({})).await).await;
    tree.enable_instant_rollback().await;
    let request = tree.pending_request(&tree.roll_back(&tree.parent, "db", 1).await).await;
    assert_eq!(request["review"]["needsAdmin"], true);
    assert_eq!(request["operation"], "Rollback");
    assert_eq!(tree.effective(&tree.child, "db").await, "reviewed");
}

#[tokio::test(flavor = "multi_thread")]
async fn marking_final_in_another_spring_spelling_needs_approval() {
    let tree = Tree::new(json!({}), json!({})).await;
    let own = json!({"db.url": "reviewed", "pool": {"size": 5}, "application.yml": "mail:\n  host: reviewed\n"});
    tree.publish(&tree.child, own).await;
    let mut statuses = Vec::new();
    for key in ["DB.URL", "pool.size", "mail.host", "mail.port"] {
        let written = tree.write(&tree.parent, key, json!(format!("unreviewed {key}"))).await;
        written.assert_status(200);
        statuses.push(tree.set_final(key, true).await.status);
    }
    assert_eq!(statuses, [202, 202, 202, 200]);
    let effective = tree.spring("ada").await.json();
    let first = &effective["propertySources"][0]["source"];
    assert_eq!(
        json!([first["db.url"], first["pool.size"]]),
        json!(["reviewed", 5]),
        "{effective}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn reviving_final_in_another_spring_spelling_needs_admin() {
    let tree = Tree::new(json!({}), json!({})).await;
    let keys = ["DB.URL", "pool.size", "mail.host"];
    for key in keys {
        tree.write(&tree.parent, key, json!("first")).await.assert_status(200);
        tree.set_final(key, true).await.assert_status(200);
        tree.delete(&tree.parent, key).await.assert_status(200);
    }
    let own = json!({"db.url": "reviewed", "pool": {"size": 5}, "application.yml": "mail:\n  host: reviewed\n"});
    tree.publish(&tree.child, own).await;
    for key in keys {
        let written = tree.write(&tree.parent, key, json!("unreviewed")).await;
        written.assert_problem(ProblemType::ApprovalRequired);
        let request = tree.open(&tree.parent, changes(json!({key: "new"}))).await;
        assert_eq!(request["review"]["needsAdmin"], true, "{key}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn final_object_over_child_property_needs_approval() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.child, json!({"pool.size": 5})).await;
    tree.publish(&tree.parent, json!({"pool": {"size": 50}})).await;
    tree.set_final("pool", true).await.assert_status(202);
}

#[tokio::test(flavor = "multi_thread")]
async fn final_key_overriding_nothing_needs_no_admin() {
    let tree = Tree::new(json!({}), json!({"inherit": false})).await;
    tree.publish(&tree.parent, json!({"db": "first"})).await;
    let own = format!("/config{}/db", tree.child);
    tree.user("ada").put(&own, "own").await.assert_status(200);
    tree.set_final("db", true).await.assert_status(200);
    tree.write(&tree.parent, "db", json!("second")).await.assert_status(200);
    assert_eq!(tree.effective(&tree.child, "db").await, "own");
}

#[tokio::test(flavor = "multi_thread")]
async fn marking_final_is_validated_against_child_schema() {
    let tree = Tree::new(json!({}), schema(json!({"properties": {"pool": {"maximum": 10}}}))).await;
    tree.publish(&tree.child, json!({"pool": 5})).await;
    tree.publish(&tree.parent, json!({"pool": 999})).await;
    assert_violates(&tree.set_final("pool", true).await, "maximum");
}

#[tokio::test(flavor = "multi_thread")]
async fn marking_final_is_validated_again_on_approval() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.child, json!({"pool": 5})).await;
    tree.publish(&tree.parent, json!({"pool": 999})).await;
    let request = tree.pending_request(&tree.set_final("pool", true).await).await;
    let limit = schema(json!({"properties": {"pool": {"maximum": 10}}}));
    tree.govern(&tree.child, limit).await;
    assert_violates(&tree.decide("bob", &request, "approve").await, "maximum");
    assert_eq!(tree.effective(&tree.child, "pool").await, 5);
}

#[tokio::test(flavor = "multi_thread")]
async fn clearing_final_validates_revealed_value() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.child, json!({"pool": 999})).await;
    tree.publish(&tree.parent, json!({"pool": 5})).await;
    tree.approve_if_pending(tree.set_final("pool", true).await).await;
    let limit = schema(json!({"properties": {"pool": {"maximum": 10}}}));
    tree.govern(&tree.child, limit).await;
    assert_violates(&tree.set_final("pool", false).await, "maximum");
    assert_violates(&tree.delete(&tree.parent, "pool").await, "maximum");
}

#[tokio::test(flavor = "multi_thread")]
async fn marking_final_respects_child_approvals_and_freeze() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    tree.publish(&tree.child, json!({"db": "reviewed"})).await;
    tree.publish(&tree.parent, json!({"db": "final"})).await;
    tree.govern(&tree.child, frozen()).await;
    let request = tree.pending_request(&tree.set_final("db", true).await).await;
    assert_eq!(tree.approve_by(&request, &["bob"]).await["state"], "PendingReview");
    let held = tree.approve_by(&request, &["pat"]).await;
    assert_eq!(held["review"]["waiting"]["reason"], "Frozen", "{held}");
    assert_eq!(tree.effective(&tree.child, "db").await, "reviewed");
    tree.govern(&tree.child, unfrozen()).await;
    assert_eq!(tree.wait_finished(&request).await["state"], "Published");
    assert_eq!(tree.effective(&tree.child, "db").await, "final");
}

#[tokio::test(flavor = "multi_thread")]
async fn publishers_alone_cannot_approve_marking_final() {
    let tree = Tree::new(json!({}), reviewed(2)).await;
    tree.publish(&tree.child, json!({"db": "reviewed"})).await;
    tree.publish(&tree.parent, json!({"db": "final"})).await;
    let request = tree.pending_request(&tree.set_final("db", true).await).await;
    for publisher in ["pat", "pam", "pia"] {
        tree.decide(publisher, &request, "approve").await;
    }
    assert_eq!(tree.read(&request).await["state"], "PendingReview");
    assert_eq!(tree.approve_by(&request, &["bob"]).await["state"], "Published");
}

#[tokio::test(flavor = "multi_thread")]
async fn final_request_is_superseded_when_value_changes() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.child, json!({"port": 443})).await;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    let request = tree.pending_request(&tree.set_final("port", true).await).await;
    tree.write(&tree.parent, "port", json!(81)).await.assert_status(200);
    tree.assert_superseded("bob", &request).await;
    let effective = &request["review"]["effective"];
    assert_eq!(field_values(effective, "namespace"), [&tree.child]);
    assert_eq!(
        field_values(effective, "summary"),
        [format!("443 → 80 (from {})", tree.parent)]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn review_shows_descendant_values_replaced_or_revealed() {
    let tree = with_dormant_final(Tree::new(json!({}), json!({})).await).await;
    let inherited = format!("\"new\" (from {})", tree.parent);
    let revival = tree.open(&tree.parent, changes(json!({"db": "new"}))).await;
    assert_eq!(summaries(&revival), [format!("\"reviewed\" → {inherited}")]);
    assert_eq!(tree.approve_by(&revival, &["bob"]).await["state"], "Published");

    let deletion = tree.open(&tree.parent, changes(json!({"db": null}))).await;
    assert_eq!(summaries(&deletion), [format!("{inherited} → \"reviewed\"")]);
    tree.delete(&tree.child, "db").await.assert_status(200);
    assert_eq!(tree.read(&deletion).await["review"]["outdatedKeys"], json!(["db"]));
    tree.assert_superseded("pat", &deletion).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn publisher_approvals_count_towards_final_request() {
    let tree = Tree::new(json!({}), reviewed(3)).await;
    tree.publish(&tree.child, json!({"db": "reviewed"})).await;
    tree.write(&tree.parent, "db", json!("fixed")).await.assert_status(200);
    let request = tree.pending_request(&tree.set_final("db", true).await).await;
    assert_eq!(request["review"]["needsAdmin"], true);
    let without_admin = tree.approve_by(&request, &["pat", "pam", "pia"]).await;
    assert_eq!(without_admin["state"], "PendingReview");
    assert_eq!(tree.approve_by(&request, &["bob"]).await["state"], "Published");
}
