//! Tests the conversation and the diff over a request's revisions, and the three-way merge.

use serde_json::{Value, json};

use crate::inheritance::tree::{Tree, changes, encrypted, merged, request_path};

async fn merge(tree: &Tree, key: &str, base: u64, value: Value) -> Value {
    let body = json!({"namespace": tree.parent, "key": key, "baseVersion": base, "value": value});
    let response = tree.user("eve").post("/merge", body).await;
    response.assert_status(200);
    response.json()
}

async fn amend(tree: &Tree, request: &Value, text: &Value) -> Value {
    let body = json!({"key": "file", "value": text, "expectedVersion": 2, "amends": request["id"]});
    tree.open(&tree.parent, body).await
}

async fn comment(tree: &Tree, name: &str, request: &Value, text: &str) {
    let path = format!("{}/comments", request_path(request));
    tree.user(name)
        .post(&path, json!({"comment": text}))
        .await
        .assert_status(201);
}

async fn revisions(tree: &Tree, name: &str, request: &Value) -> Value {
    let path = format!("{}/revisions", request_path(request));
    tree.user(name).get(&path).await.json()
}

#[tokio::test(flavor = "multi_thread")]
async fn revisions_keep_conversation_and_show_a_change_that_is_taken_back() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"file": "a\nb\nc\n"})).await;
    let first = tree.open(&tree.parent, changes(json!({"file": "A\nb\nc\n"}))).await;
    comment(&tree, "pat", &first, "Why?").await;
    tree.publish(&tree.parent, json!({"file": "a\nb\nC\n"})).await;
    let result = merge(&tree, "file", 1, json!("A\nb\nc\n")).await;
    assert_eq!(
        (&result["outcome"], &result["value"]),
        (&json!("Merged"), &json!("A\nb\nC\n"))
    );
    assert_eq!(result["liveVersion"], 2);

    let second = amend(&tree, &first, &result["value"]).await;
    assert_eq!(tree.read(&first).await["revisedBy"], second["id"]);
    assert_eq!(revisions(&tree, "pat", &second).await["since"]["keys"], json!([]));
    let third = amend(&tree, &second, &json!("A\nb\nc\n")).await;
    comment(&tree, "eve", &third, "Because").await;
    let seen = revisions(&tree, "pat", &third).await;
    assert_eq!(seen["revisions"].as_array().map(Vec::len), Some(3));
    assert_eq!(
        (&seen["since"]["id"], &seen["since"]["seen"]),
        (&first["id"], &json!(true))
    );
    assert_eq!(seen["since"]["keys"][0]["diff"]["entries"][0]["before"], "A\nb\nC\n");
    assert_eq!(revisions(&tree, "pam", &third).await["since"]["id"], second["id"]);

    let (pat, path) = (tree.user("pat"), request_path(&second));
    let all = pat.get(&format!("{path}/comments?allRevisions=true")).await;
    assert_eq!(all.item_fields("requestId"), [first["id"].clone(), third["id"].clone()]);
    assert!(pat.get(&format!("{path}/comments")).await.item_fields("id").is_empty());
    pat.get(&format!("{path}/revisions?since=pr-0"))
        .await
        .assert_status(400);
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_is_neither_merged_nor_compared_nor_shown() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"file": "hunter1\nb\nc\n"})).await;
    tree.publish(&tree.parent, json!({"file": "hunter2\nb\nc\n"})).await;
    let first = tree.open(&tree.parent, changes(json!({"file": "hunter3"}))).await;
    let body = merged(changes(json!({"file": "hunter4"})), json!({"amends": first["id"]}));
    let second = tree.open(&tree.parent, body).await;
    tree.govern(&tree.parent, encrypted("file")).await;
    for guess in ["hunter2\nb\nc\n", "hunter1\nb\nC\n"] {
        let result = merge(&tree, "file", 1, json!(guess)).await;
        assert_eq!(result["outcome"], "Conflict");
        assert!(!result.to_string().contains("hunter"), "{result}");
    }
    let seen = revisions(&tree, "pat", &second).await;
    assert_eq!(seen["since"]["keys"][0]["diff"]["masked"], true);
    assert!(!seen.to_string().contains("hunter"), "{seen}");
}
