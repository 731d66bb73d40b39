//! Tests what an open request says about who must still approve it, and about who loses a role by it.

use serde_json::{Value, json};

use super::attention::attention;
use crate::inheritance::tree::{Tree, changes};

/// Submits new values for some governance fields of `path`, as Amy, and returns the pending request.
async fn request_as_amy(tree: &Tree, path: &str, edit: impl FnOnce(&mut Value)) -> Value {
    let mut governance = tree.namespace(path).await["settings"]["governance"].take();
    edit(&mut governance);
    let body = json!({"governance": governance});
    let response = tree.user("amy").put(&format!("/namespaces{path}"), body).await;
    tree.pending_request(&response).await
}

#[tokio::test(flavor = "multi_thread")]
async fn grant_names_the_missing_admin_of_the_parent() {
    let tree = Tree::parent(json!({})).await;
    let request = request_as_amy(&tree, &tree.parent, |it| {
        it["roles"]["viewer"] = json!(["user:corp/vic"]);
    })
    .await;
    let unmet = json!([{"namespace": "/", "keys": [], "subjects": ["user:corp/ada", "user:corp/bob"], "count": 1,
        "approvers": [], "message": "1 approval from an admin of /, such as user:corp/ada or user:corp/bob"}]);
    assert_eq!(request["review"]["unmetRules"], unmet);

    let approved = tree.decide("abe", &request, "approve").await.json();
    assert_eq!(approved["state"], "PendingReview");
    assert_eq!(approved["review"]["unmetRules"], unmet);
    let query = format!("/publish-requests?state=open&namespace={}", tree.parent);
    let counts = tree.user("amy").get(&query).await.item_fields("approvals");
    assert_eq!(counts, [json!({"counted": 1, "needed": 1, "unmetRules": 1})]);
    assert_eq!(tree.approve_by(&request, &["bob"]).await["state"], "Published");
}

#[tokio::test(flavor = "multi_thread")]
async fn request_that_stops_inheriting_names_who_loses_a_role() {
    for field in ["inherit", "inheritRoles"] {
        let roles = json!({"admin": ["user:corp/abe", "user:corp/cat"], "viewer": ["user:corp/eve"]});
        let tree = Tree::new(json!({}), json!({"roles": roles})).await;
        let request = request_as_amy(&tree, &tree.child, |it| it[field] = json!(false)).await;
        let warnings = request["warnings"].as_array().expect("warnings");
        let warning = warnings.iter().find(|it| it["code"] == "RolesLost").expect("a warning");
        assert_eq!(warning["key"], field);
        let message = warning["message"].as_str().expect("a message");
        for loss in [
            ": the requester user:corp/amy (admin)",
            "user:corp/eve (editor, remains viewer)",
        ] {
            assert!(message.contains(loss), "{message}");
        }
        assert!(!message.contains("abe") && !message.contains("bob"), "{message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn deletion_does_not_pass_for_the_end_of_inheritance() {
    let tree = Tree::new(json!({}), json!({})).await;
    let path = format!("/namespaces{}?recursive=true", tree.child);
    let request = tree.pending_request(&tree.user("amy").delete(&path).await).await;
    assert!(!request.to_string().contains("RolesLost"), "{request}");
}

#[tokio::test(flavor = "multi_thread")]
async fn amendment_tells_the_author_and_says_if_too_few_can_approve() {
    // Seven people can approve: two root admins, two admins and three publishers.
    let tree = Tree::parent(json!({"workflow": {"minApprovers": 5}})).await;
    let mut request = tree.open(&tree.parent, changes(json!({"a": 1}))).await;
    for name in ["pat", "pam", "pia"] {
        assert_eq!(tree.read(&request).await["review"]["unmetRules"], Value::Null, "{name}");
        let body = json!({"namespace": tree.parent, "key": "a", "value": name, "amends": request["id"]});
        let amended = tree.user(name).post("/publish-requests", body).await;
        amended.assert_status(201);
        request = amended.json();
    }
    assert_eq!(tree.read(&request).await["review"]["unmetRules"][0]["unmeetable"], true);

    let notes = attention(&tree).await;
    assert_eq!(notes.len(), 1, "{notes:?}");
    assert_eq!([&notes[0]["kind"], &notes[0]["by"]], ["amended", "user:corp/pia"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn user_of_another_realm_is_not_listed_as_approver() {
    let roles = json!({"publisher": ["user:corp/cat", "user:kim"]});
    let tree = Tree::new(json!({}), json!({"roles": roles, "workflow": {"minApprovers": 1}})).await;
    let request = tree.open(&tree.child, changes(json!({"a": 1}))).await;
    let eligible = request["review"]["eligibleApprovers"].as_array().expect("a list");
    assert!(eligible.contains(&json!("user:corp/cat")), "{request}");
    assert!(!eligible.contains(&json!("user:kim")), "{request}");
}

#[tokio::test(flavor = "multi_thread")]
async fn grant_to_a_key_is_outdated_once_the_key_is_revoked() {
    let tree = Tree::parent(json!({})).await;
    let (amy, name) = (tree.user("amy"), format!("{}/reader", &tree.parent[1..]));
    let key = json!({"name": name, "environment": "test", "scope": {"namespace": tree.parent}});
    amy.post("/keys", key).await.assert_status(201);
    let request = request_as_amy(&tree, &tree.parent, |it| {
        it["roles"]["viewer"] = json!([format!("key:{name}")]);
    })
    .await;
    assert_eq!(request["review"]["outdated"], Value::Null);

    amy.delete(&format!("/keys/{name}")).await.assert_status(204);
    let outdated = format!("it grants a role to key:{name}, which has been revoked since");
    assert_eq!(tree.read(&request).await["review"]["outdated"], outdated);
    tree.assert_superseded("bob", &request).await;
}
