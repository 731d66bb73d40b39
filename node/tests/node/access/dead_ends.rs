//! Tests the ways out of a lost role, approval or root admin.

use std::process::Command;

use confman_api::problem::ProblemType;
use confman_core::ids::Timestamp;
use confman_node::time::now;
use serde_json::{Value, json};

use crate::access::identity::{TokenIssuer, cluster_with_settings};
use crate::harness::cluster::{Cluster, NODE_BINARY, Settings};
use crate::inheritance::tree::{Tree, changes, merged, request_path, users, warnings};
use crate::storage::recovery::output_text;

fn rule(name: &str) -> Value {
    json!({"workflow": {"approvers": [{"keys": ["*"], "subjects": users(&[name])}]}})
}

async fn is_in_inbox(tree: &Tree, name: &str, request: &Value) -> bool {
    let listed = tree.user(name).get("/publish-requests?waiting-for=me").await;
    listed.item_fields("id").contains(&request["id"])
}

#[tokio::test(flavor = "multi_thread")]
async fn revoking_rules_only_subject_applies_and_warns_everywhere() {
    let tree = Tree::parent(rule("pia")).await;
    let request = tree.open(&tree.parent, changes(json!({"rate": 1}))).await;
    let roles = json!({"roles": {"publisher": users(&["pat", "zoe"]), "editor": users(&["eve"])}});
    let replaced = tree.update(&tree.parent, roles).await;
    replaced.assert_status(202);
    assert_eq!(warnings(&replaced.json()), ["UnmeetableRule"]);
    assert_eq!(
        warnings(&tree.namespace(&tree.parent).await["effective"]),
        ["UnmeetableRule"]
    );
    assert_eq!(tree.read(&request).await["review"]["unmetRules"][0]["unmeetable"], true);
    tree.decide("pia", &request, "approve").await.assert_status(404);

    let roles = json!({"roles": {"publisher": users(&["pat"]), "viewer": users(&["zoe"])}});
    let again = tree.update(&tree.parent, roles).await;
    assert_eq!(warnings(&again.json()), ["RequestWithdrawn", "UnmeetableRule"]);
    tree.govern(&tree.parent, json!({"workflow": null})).await;
    assert_eq!(tree.approve_by(&request, &["pat"]).await["state"], "Published");
}

#[tokio::test(flavor = "multi_thread")]
async fn subject_of_descendants_rule_reviews_only_that_request_of_ancestor() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.child, json!({"overridden": 0})).await;
    let roles = json!({"roles": {"publisher": users(&["kim"])}});
    let request = tree.open(&tree.parent, changes(json!({"rate": 1}))).await;
    tree.govern(&tree.child, merged(roles, rule("kim"))).await;
    let other = tree.open(&tree.parent, changes(json!({"overridden": 1}))).await;
    let kim = tree.user("kim");
    kim.get(&request_path(&other)).await.assert_status(404);
    assert!(is_in_inbox(&tree, "kim", &request).await);
    let review = kim.get(&request_path(&request)).await.json()["review"].take();
    assert_eq!(
        review["ownApproval"],
        json!({"given": false, "wouldCount": true, "missingAfter": 1})
    );
    assert_eq!(tree.approve_by(&request, &["kim", "pat"]).await["state"], "Published");
}

#[tokio::test(flavor = "multi_thread")]
async fn scheduled_request_returns_to_inbox_when_approval_stops_counting() {
    let tree = Tree::parent(json!({})).await;
    let tomorrow = Timestamp::from_millis(now().as_millis() + 86_400_000);
    let body = json!({"key": "rate", "value": 1, "publishAt": tomorrow});
    let request = tree.submit_and_approve(&tree.parent, body).await;
    assert!(!is_in_inbox(&tree, "pam", &request).await);
    let roles = json!({"publisher": users(&["pam", "pia"]), "editor": users(&["eve"])});
    tree.govern(&tree.parent, json!({"roles": roles})).await;
    tree.wait_in_review(&request).await;
    assert!(is_in_inbox(&tree, "pam", &request).await);

    assert_eq!(tree.approve_by(&request, &["pam"]).await["state"], "Approved");
    let (path, body) = (
        request_path(&request) + "/dismiss",
        json!({"approver": "user:corp/pam"}),
    );
    tree.user("eve")
        .post(&path, &body)
        .await
        .assert_problem(ProblemType::Forbidden);
    let dismissed = tree.user("pia").post(&path, &body).await.json();
    assert_eq!(dismissed["state"], "PendingReview");
    assert_eq!(tree.read(&request).await["review"]["approvalsMissing"], 1);
    assert!(dismissed["steps"][2]["dismissedAt"].is_string(), "{dismissed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn pending_grant_shows_settings_that_approving_it_now_would_leave() {
    let tree = Tree::new(json!({}), json!({})).await;
    let grant = async |name| {
        tree.update(&tree.child, json!({"roles": {"viewer": users(&[name])}}))
            .await
    };
    let (first, second) = (grant("una").await, grant("vic").await);
    tree.approve_if_pending(first).await;
    let shown = tree.pending_request(&second).await["governance"].to_string();
    assert!(shown.contains("una") && shown.contains("vic"), "{shown}");
}

fn recover_admins(cluster: &Cluster, node: u8, admin: &str) -> String {
    let mut command = Command::new(NODE_BINARY);
    command.args([
        "recover-admins",
        "--admin",
        admin,
        "--reason",
        "Bob has left",
        "--data-dir",
    ]);
    output_text(&command.arg(cluster.data_dir(node)).output().expect("the program runs"))
}

#[tokio::test(flavor = "multi_thread")]
async fn recovery_of_root_admins_starts_on_any_node_and_can_be_rejected() {
    let tokens = TokenIssuer::new();
    let cluster = cluster_with_settings(&tokens, Settings::nodes(3)).await;
    let (ada, follower) = (tokens.api(&cluster, "ada"), cluster.follower().await);
    let refused = recover_admins(&cluster, follower, "key:reader");
    assert!(refused.contains("name a person"), "{refused}");
    let output = recover_admins(&cluster, follower, "user:corp/zoe");
    let inbox = ada
        .get("/publish-requests?waiting-for=me&consistency=linearizable")
        .await;
    let id = inbox.item_fields("id").pop().expect(&output);
    assert!(output.contains(id.as_str().expect("an ID")), "{output}");
    let request = ada.get(&request_path(&json!({"id": id}))).await;
    request.assert_contains("Bob has left");
    assert_eq!(request.json()["recoversAdmins"], true);
    ada.decide(&request.json(), "publish")
        .await
        .assert_problem(ProblemType::Conflict);
    assert_eq!(ada.decide(&request.json(), "reject").await.json()["state"], "Rejected");
}
