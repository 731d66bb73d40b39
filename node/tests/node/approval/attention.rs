//! Tests the requests that wait for their author.

use serde_json::{Value, json};

use crate::inheritance::tree::{Tree, changes, request_path};
use crate::observability::activity::all_items;

/// Returns what Eve's requests need from her, newest request first.
pub(crate) async fn attention(tree: &Tree) -> Vec<Value> {
    let query = format!("/publish-requests?waiting-for=author&limit=1&namespace={}", tree.parent);
    let items = all_items(&tree.user("eve"), &query).await;
    let notes = items.iter().flat_map(|it| it["attention"].as_array().expect("a list"));
    notes.cloned().collect()
}

async fn kinds(tree: &Tree) -> Value {
    attention(tree).await.iter().map(|it| it["kind"].clone()).collect()
}

async fn comment(tree: &Tree, name: &str, request: &Value, text: &str) {
    let path = format!("{}/comments", request_path(request));
    let added = tree.user(name).post(&path, json!({"comment": text})).await;
    added.assert_status(201);
}

#[tokio::test(flavor = "multi_thread")]
async fn question_waits_until_it_is_answered_or_its_asker_approves() {
    let tree = Tree::parent(json!({"workflow": {"minApprovers": 2}})).await;
    let request = tree.open(&tree.parent, changes(json!({"a": 1}))).await;
    assert_eq!(kinds(&tree).await, json!([]));
    comment(&tree, "pat", &request, "Why?").await;
    let found = attention(&tree).await;
    assert_eq!(found[0]["text"], "Why?");
    assert_eq!(found[0]["by"], "user:corp/pat");
    let query = format!("/publish-requests?waiting-for=author&namespace={}", tree.parent);
    assert!(all_items(&tree.user("pam"), &query).await.is_empty());
    comment(&tree, "eve", &request, "Load").await;
    assert_eq!(kinds(&tree).await, json!([]));
    comment(&tree, "pat", &request, "Sure?").await;
    assert_eq!(kinds(&tree).await, json!(["question"]));
    tree.decide("pat", &request, "approve").await.assert_status(200);
    assert_eq!(kinds(&tree).await, json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn rejection_and_conflict_wait_until_author_acts() {
    let tree = Tree::parent(json!({"workflow": {"minApprovers": 1}})).await;
    let open = async |values: Value| tree.open(&tree.parent, changes(values)).await;
    let (first, second) = (open(json!({"a": 1})).await, open(json!({"b": 1})).await);
    for request in [&first, &second] {
        tree.decide("pat", request, "reject").await.assert_status(200);
    }
    assert_eq!(kinds(&tree).await, json!(["rejected", "rejected"]));
    comment(&tree, "eve", &second, "Fair enough").await;
    assert_eq!(kinds(&tree).await, json!(["rejected"]));
    let again = open(json!({"a": 2})).await;
    assert_eq!(kinds(&tree).await, json!([]));
    tree.publish(&tree.parent, json!({"a": 3})).await;
    assert_eq!(kinds(&tree).await, json!(["outdated"]));
    tree.decide("eve", &again, "withdraw").await.assert_status(200);
    assert_eq!(kinds(&tree).await, json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_by_someone_else_waits_for_the_author() {
    let tree = Tree::parent(json!({"workflow": {"minApprovers": 1}})).await;
    for (key, name, expected) in [("a", "eve", json!([])), ("b", "pam", json!(["undone"]))] {
        let body = json!({"key": key, "value": 1, "undoWindow": "1h"});
        let request = tree.submit_and_approve(&tree.parent, body).await;
        tree.decide(name, &request, "undo").await.assert_status(200);
        assert_eq!(kinds(&tree).await, expected, "{name}");
    }
    assert_eq!(attention(&tree).await[0]["by"], "user:corp/pam");
}
