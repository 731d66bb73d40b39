//! The delivery state of a change, the actions that the nodes offer, and `/now`.

use confman_api::rollout::{RolloutResult, RolloutStep};
use serde_json::{Value, json};

use super::{Staged, canary_stage, fail, roles, set_stages};
use crate::approval::attention::attention;
use crate::delivery::temporary::{activate, wait_for, with_options};
use crate::inheritance::tree::{Tree, changes, field_values, frozen, request_path, reviewed, users};

async fn get(tree: &Tree, name: &str, path: &str) -> Value {
    let response = tree.user(name).get(path).await;
    response.assert_status(200);
    response.json()
}

/// The items of `/now` in this tree. Other tests share the node.
async fn now(tree: &Tree, name: &str) -> Value {
    let found = get(tree, name, "/now").await;
    let is_own = |item: &&Value| item["namespace"] == tree.parent || item["namespace"] == tree.child;
    found["items"]
        .as_array()
        .expect("items")
        .iter()
        .filter(is_own)
        .cloned()
        .collect()
}

/// Asserts that the request, its listing and the activity feed agree.
async fn assert_state(tree: &Tree, request: &Value, state: &str) {
    assert_eq!(
        get(tree, "pat", &request_path(request)).await["delivery"]["state"],
        state
    );
    for path in ["/publish-requests?namespace=", "/activity"] {
        let page = get(tree, "pat", &format!("{path}{}", tree.parent)).await;
        let is_wanted = |item: &&Value| item["id"] == request["id"] || item["request"]["id"] == request["id"];
        let item = page["items"].as_array().expect("items").iter().rfind(is_wanted);
        assert_eq!(item.expect("it is listed")["delivery"]["state"], state, "{path}");
    }
}

/// Returns the delivery state of the newest row that `request` has in the activity feed, such as its undo.
async fn newest_state(tree: &Tree, request: &Value) -> Value {
    let page = get(tree, "pat", &format!("/activity{}", tree.parent)).await;
    let mut newest_first = page["items"].as_array().expect("items").iter();
    let row = newest_first.find(|item| item["request"]["id"] == request["id"]);
    row.expect("it is listed")["delivery"]["state"].clone()
}

/// Does what the nodes offer `name` for `request`, and returns who else they said it needs.
async fn take(tree: &Tree, name: &str, request: &Value, kind: &str) -> Value {
    let shown = get(tree, name, &request_path(request)).await;
    let mut actions = shown["actions"].as_array().expect("actions").iter();
    let action = actions.find(|action| action["action"] == kind).expect(kind);
    let path = action["namespace"].as_str().expect("a path");
    let response = match kind {
        "abort" | "promote" | "retry" => {
            let body = json!({"action": kind, "request": action["request"], "comment": "checkout is slow"});
            tree.user(name).post(&format!("/rollouts{path}"), body).await
        }
        "revert" => {
            let body = json!({"namespace": path, "reverts": action["request"]});
            tree.user(name).post("/publish-requests", body).await
        }
        "activate" | "deactivate" => activate(tree, name, request, json!({"end": kind == "deactivate"})).await,
        _ => tree.decide(name, request, kind).await,
    };
    response.assert_status(if kind == "revert" { 201 } else { 200 });
    action["needs"].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn state_and_timeline_follow_offered_actions() {
    let staged = Staged::new(reviewed(1)).await;
    let tree = &staged.tree;
    let request = tree.open(&tree.parent, changes(json!({"colour": "red"}))).await;
    assert_eq!(take(tree, "pat", &request, "approve").await, "nobody");
    assert_state(tree, &request, "Queued").await;
    assert_eq!(take(tree, "pat", &request, "promote").await, "nobody");
    assert_state(tree, &request, "RollingOut").await;
    for (name, expected) in [("pat", vec!["abort", "revert", "promote"]), ("eve", vec!["revert"])] {
        let shown = get(tree, name, &request_path(&request)).await;
        assert_eq!(field_values(&shown["actions"], "action"), expected);
    }

    take(tree, "pat", &request, "abort").await;
    assert_state(tree, &request, "Failed").await;
    let shown = get(tree, "eve", &request_path(&request)).await;
    let steps = field_values(&shown["delivery"]["steps"], "message");
    assert_eq!(steps.len(), 2, "{steps:?}");
    assert!(
        steps[1].ends_with("aborted by user:corp/pat: checkout is slow"),
        "{steps:?}"
    );
    assert_eq!(
        attention(tree).await[0]["text"],
        "aborted by user:corp/pat: checkout is slow"
    );
    assert_eq!(field_values(&now(tree, "pat").await, "kind"), ["failure"]);

    take(tree, "pat", &request, "retry").await;
    assert_eq!(take(tree, "pat", &request, "promote").await, "secondPublisher");
    assert_eq!(field_values(&now(tree, "pat").await, "kind"), ["rollout"]);
    assert_eq!(field_values(&now(tree, "pam").await, "kind"), ["promotion"]);
    assert_eq!(take(tree, "pam", &request, "promote").await, "nobody");
    assert_state(tree, &request, "Baking").await;
    staged.step(RolloutStep::Advance).await;
    assert_state(tree, &request, "Delivered").await;
    assert_eq!(take(tree, "eve", &request, "revert").await, "approvals");
}

#[tokio::test(flavor = "multi_thread")]
async fn change_is_not_delivered_while_descendant_withholds_it() {
    let tree = Tree::new(roles(), json!({})).await;
    tree.approve_if_pending(set_stages(&tree, &tree.child, canary_stage()).await)
        .await;
    let request = tree.publish_undoable(&tree.parent, json!({"colour": "red"})).await;
    assert_state(&tree, &request, "Queued").await;
    take(&tree, "pat", &request, "undo").await;
    assert_state(&tree, &request, "Ended").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_is_delivered_only_with_the_value_that_it_restores() {
    let staged = Staged::new(json!({})).await;
    let tree = &staged.tree;
    tree.publish(&tree.parent, json!({"colour": "red"})).await;
    let values = json!({"banner": true, "colour": "green", "size": 2});
    let later = tree.publish_undoable(&tree.parent, values).await;
    tree.undo(&later).await.assert_status(200);
    assert_eq!(staged.served("colour").await, ["blue", "blue"]);
    assert_eq!(newest_state(tree, &later).await, "Queued");

    staged.step(RolloutStep::Start).await;
    staged.finish().await;
    assert_eq!(staged.served("colour").await, ["red", "red"]);
    assert_eq!(newest_state(tree, &later).await, "Delivered");
}

#[tokio::test(flavor = "multi_thread")]
async fn end_of_override_is_delivered_only_with_the_inherited_value() {
    for ending in ["undo", "expiry"] {
        let staged = Staged::new(json!({})).await;
        let tree = &staged.tree;
        let green = json!({"colour": "green"});
        tree.publish(&tree.parent, json!({"colour": "red"})).await;
        let request = if ending == "undo" {
            let request = tree.publish_undoable(&tree.child, green).await;
            tree.undo(&request).await.assert_status(200);
            request
        } else {
            let body = with_options(green, json!({"expiresAfter": "1s"}));
            tree.publish_body(&tree.child, body).await
        };
        wait_for(tree, &request, "/undone").await;
        assert_eq!(staged.served("colour").await, ["blue", "blue"], "{ending}");
        assert_eq!(newest_state(tree, &request).await, "Queued", "{ending}");

        staged.step(RolloutStep::Start).await;
        staged.finish().await;
        assert_eq!(staged.served("colour").await, ["red", "red"], "{ending}");
        assert_eq!(newest_state(tree, &request).await, "Delivered", "{ending}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn viewer_of_child_learns_only_state_of_parents_rollout() {
    let tree = Tree::new(roles(), json!({"roles": {"viewer": users(&["delivery-viewer"])}})).await;
    // The child's change joins the parent's rollout only if it may depend on a change that is withheld there.
    tree.govern(
        &tree.parent,
        crate::harness::bodies::schema(json!({"dependentRequired": {"host": ["port"]}})),
    )
    .await;
    let path = tree.parent.clone();
    let staged = Staged::enable(tree, path, canary_stage()).await;
    let tree = &staged.tree;
    tree.publish(&tree.parent, json!({"port": 80})).await;
    let request = tree.publish(&tree.child, json!({"colour": "red"})).await;
    for step in [
        RolloutStep::Start,
        RolloutStep::Advance,
        RolloutStep::Advance,
        RolloutStep::Start,
        fail(),
    ] {
        staged.step(step).await;
    }
    let message = "its rollout has failed or was aborted";
    let shown = get(tree, "delivery-viewer", &request_path(&request)).await;
    assert_eq!(shown["delivery"], json!({"state": "Failed", "message": message}));
    assert_eq!(shown.get("actions"), None);
    assert_eq!(field_values(&now(tree, "delivery-viewer").await, "message"), [message]);
}

#[tokio::test(flavor = "multi_thread")]
async fn standby_change_names_overriding_child_and_is_listed_while_active() {
    let tree = Tree::new(reviewed(1), json!({})).await;
    tree.publish(&tree.child, json!({"payments": true})).await;
    let body = with_options(
        json!({"payments": false, "banner": true}),
        json!({"standby": "payments-off", "expiresAfter": "2h"}),
    );
    let standby = tree.open(&tree.parent, body).await;
    take(&tree, "pam", &standby, "approve").await;
    let shown = get(&tree, "pat", &request_path(&standby)).await;
    assert_eq!(
        shown["unreached"],
        json!([{"namespace": tree.child, "keys": ["payments"]}])
    );
    take(&tree, "pat", &standby, "activate").await;
    tree.govern(&tree.parent, frozen()).await;
    assert_eq!(field_values(&now(&tree, "pat").await, "kind"), ["switch", "freeze"]);
    take(&tree, "pat", &standby, "deactivate").await;
    assert_eq!(field_values(&now(&tree, "pat").await, "kind"), ["freeze"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn revert_during_freeze_is_urgent_and_needs_two_admins() {
    let tree = Tree::parent(reviewed(1)).await;
    let request = tree.open(&tree.parent, changes(json!({"colour": "red"}))).await;
    take(&tree, "pat", &request, "approve").await;
    tree.govern(&tree.parent, frozen()).await;
    let shown = get(&tree, "eve", &request_path(&request)).await;
    let id = request["id"].as_str().expect("an ID");
    assert_eq!(
        shown["actions"][0]["command"],
        format!("kubectl confman revert {id} --urgent")
    );
    assert_eq!(shown["actions"][0]["approvals"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn skipped_change_is_not_delivered() {
    let staged = Staged::new(json!({})).await;
    let tree = &staged.tree;
    let request = staged.start(json!({"colour": "red"})).await;
    let id = request["id"].as_str().expect("an ID");
    let audit = format!("/audit{}?request={id}", staged.path);
    let published = get(tree, "ada", &audit).await;
    let index = published["items"][0]["position"]["index"].as_u64().expect("an index");
    staged.step(RolloutStep::Advance).await;
    let results = vec![(index, RolloutResult::Skipped)];
    staged.step(RolloutStep::Finish { results }).await;
    assert_state(tree, &request, "Skipped").await;
    tree.user("ada")
        .get(&audit)
        .await
        .assert_contains("no workload uses them");
}

fn report(blocked: Option<&str>) -> RolloutStep {
    RolloutStep::Report {
        ends_at: None,
        has_soaked: false,
        blocked: blocked.map(str::to_owned),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn idle_blocked_rollout_shows_in_now_and_in_its_changes() {
    let staged = Staged::new(json!({})).await;
    let tree = &staged.tree;
    let request = staged.start(json!({"colour": "red"})).await;
    staged.finish().await;
    staged.step(report(Some("web is disconnected"))).await;
    assert_eq!(
        field_values(&now(tree, "pat").await, "message"),
        ["blocked: web is disconnected"]
    );
    assert_state(tree, &request, "Blocked").await;

    staged.step(report(None)).await;
    assert_eq!(now(tree, "pat").await, json!([]));
    assert_state(tree, &request, "Delivered").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn activation_in_blocked_rollout_is_not_delivered() {
    let staged = Staged::new(reviewed(1)).await;
    let tree = &staged.tree;
    let body = with_options(
        json!({"colour": "red"}),
        json!({"standby": "alarm", "expiresAfter": "2h"}),
    );
    let standby = tree.open(&tree.parent, body).await;
    take(tree, "pam", &standby, "approve").await;
    take(tree, "pat", &standby, "activate").await;
    staged.step(report(Some("web is disconnected"))).await;
    let items = now(tree, "pat").await;
    assert_eq!(items[0]["message"], "alarm is active; blocked: web is disconnected");
    assert_ne!(
        newest_state(tree, &json!({"id": items[0]["request"]})).await,
        "Delivered"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_names_the_rollout_that_would_withhold_the_change() {
    let staged = Staged::new(json!({})).await;
    let dry_run = staged.tree.dry_run(&staged.path, changes(json!({"colour": "red"})));
    assert_eq!(dry_run.await.json()["review"]["rollouts"], json!([staged.path]));
}
