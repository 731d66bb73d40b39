//! Tests that the native API takes nested keys with slashes, and has slashes in its messages.

use serde_json::json;

use crate::harness::bodies::request_path;
use crate::inheritance::tree::Tree;

#[tokio::test(flavor = "multi_thread")]
async fn slashes_name_stored_key_in_bodies_rules_and_queries() {
    let rule = json!({"keys": ["db/*"], "subjects": ["user:corp/pia"]});
    let tree = Tree::parent(json!({"workflow": {"approvers": [rule]}})).await;
    let path = &tree.parent;
    let request = tree.open(path, json!({"key": "db/url", "value": "a¦b"})).await;
    assert_eq!(request["key"], "db¦url");
    assert_eq!(
        request["review"]["unmetRules"][0]["message"],
        "1 approval from user:corp/pia for db/*"
    );
    let ada = tree.user("ada");
    let comments = format!("{}/comments", request_path(&request));
    let commented = ada.post(&comments, json!({"key": "db/url", "comment": "why?"})).await;
    assert!(commented.status < 300, "{}", commented.text);
    assert_eq!(tree.approve_by(&request, &["pia"]).await["state"], "Published");

    for query in [
        format!("/config{path}?prefix=db/"),
        format!("/search{path}?q=DB/u"),
        format!("/search{path}?q=db%C2%A6u"),
        format!("/audit{path}?key=db/url"),
        format!("/activity{path}?key=db/url"),
        "/publish-requests?q=db/url".to_owned(),
    ] {
        ada.get(&query).await.assert_contains("db¦url");
    }
    let in_value = ada.get(&format!("/search{path}?q=a/b")).await;
    assert_eq!(in_value.json()["items"], json!([]));

    let both = json!({"changes": [{"key": "db/url", "value": 1}, {"key": "db¦url", "value": 2}]});
    tree.submit(path, both).await.assert_contains("duplicate keys: db/url");
}
