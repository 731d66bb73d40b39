//! Tests `/effective?request=ID`: a view as it would be after an open request.

use confman_api::problem::ProblemType;
use serde_json::{Map, Value, json};

use crate::delivery::temporary::with_options;
use crate::inheritance::tree::{Tree, changes, encrypted, users};

fn after(path: &str, request: &Value) -> String {
    format!("/effective{path}?request={}", request["id"].as_str().expect("an ID"))
}

/// Reads a view in pages of two, so that new and deleted keys fall on their edges.
async fn read_all(tree: &Tree, url: &str) -> Value {
    let mut values = Map::new();
    let mut cursor = String::new();
    loop {
        let response = tree.user("ada").get(&format!("{url}&limit=2{cursor}")).await;
        response.assert_status(200);
        let keys = response.item_fields("key");
        assert!(keys.len() <= 2, "{}", response.text);
        for (key, value) in keys.iter().zip(response.item_fields("value")) {
            assert_eq!(values.insert(key.as_str().expect("a key").to_owned(), value), None);
        }
        match response.json()["pagination"]["nextCursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => return Value::Object(values),
        }
    }
}

/// Asserts that the child's preview is `expected`, that it leaves other reads alone, and that publishing gives the same.
async fn assert_previews(tree: &Tree, request: &Value, expected: Value) {
    let permanent = format!("/effective{}?permanent=true", tree.child);
    let before = read_all(tree, &permanent).await;
    assert_eq!(read_all(tree, &after(&tree.child, request)).await, expected);
    assert_eq!(read_all(tree, &permanent).await, before);
    tree.approve_by(request, &["bob", "amy", "abe"]).await;
    assert_eq!(read_all(tree, &permanent).await, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_equals_view_after_publishing() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"b": 1, "c": 1, "d": 1, "e": 1}))
        .await;
    tree.publish(&tree.child, json!({"d": 2, "e": 2})).await;
    let above = tree
        .open(
            &tree.parent,
            changes(json!({"a": 3, "b": 3, "c": null, "d": 3, "z": 3})),
        )
        .await;
    assert_previews(&tree, &above, json!({"a": 3, "b": 3, "d": 2, "e": 2, "z": 3})).await;
    let deletion = tree.open(&tree.child, changes(json!({"e": null}))).await;
    assert_previews(&tree, &deletion, json!({"a": 3, "b": 3, "d": 2, "e": 1, "z": 3})).await;
    let lock = tree.pending_request(&tree.set_final("d", true).await).await;
    assert_previews(&tree, &lock, json!({"a": 3, "b": 3, "d": 3, "e": 1, "z": 3})).await;
    assert_previews(&tree, &tree.request_inherit(false).await, json!({"d": 2})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_lacks_temporary_values_and_is_not_cached() {
    let tree = Tree::parent(json!({})).await;
    let temporary = with_options(json!({"debug": true}), json!({"expiresAfter": "1h"}));
    tree.publish_body(&tree.parent, temporary).await;
    for size in [1, 2] {
        let request = tree.open(&tree.parent, changes(json!({"size": size}))).await;
        let response = tree.user("eve").get(&after(&tree.parent, &request)).await;
        assert_eq!(response.item_fields("value"), [json!(size)]);
        assert_eq!(response.header("cache-control"), "no-store");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_withholds_secrets_that_request_sets_or_uncovers() {
    let tree = Tree::new(encrypted("pin"), json!({})).await;
    tree.grant_secrets("eve").await;
    let eve = tree.user("eve");
    tree.publish(&tree.parent, json!({"pin": "hunter1"})).await;
    tree.publish(&tree.child, json!({"pin": "hunter2"})).await;
    let beside = tree.open(&tree.child, changes(json!({"size": 1}))).await;
    eve.get(&after(&tree.child, &beside)).await.assert_contains("hunter2");
    for pin in [json!("hunter3"), Value::Null] {
        let request = tree.open(&tree.child, changes(json!({"pin": pin, "size": 2}))).await;
        for path in [tree.child.clone(), format!("{}/pin", tree.child)] {
            let url = after(&path, &request);
            eve.get(&url).await.assert_problem(ProblemType::Forbidden);
            let masked = eve.get(&format!("{url}&secrets=masked")).await;
            masked.assert_status(200);
            masked.assert_omits("hunter");
        }
        let size = eve.get(&after(&format!("{}/size", tree.child), &request)).await;
        assert_eq!(size.json()["value"], 2);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_needs_access_to_request_and_to_new_ancestors() {
    let tree = Tree::new(
        json!({}),
        json!({"roles": {"viewer": users(&["val"]), "admin": users(&["amy", "abe"])}}),
    )
    .await;
    let viewer = tree.user("val");
    tree.publish(&tree.parent, json!({"size": 1})).await;
    let above = tree.open(&tree.parent, changes(json!({"size": 2}))).await;
    viewer
        .get(&after(&tree.child, &above))
        .await
        .assert_problem(ProblemType::NotFound);
    tree.govern(&tree.child, json!({"inherit": false})).await;
    let url = after(&tree.child, &tree.request_inherit(true).await);
    viewer.get(&url).await.assert_problem(ProblemType::Forbidden);
    assert_eq!(read_all(&tree, &url).await, json!({"size": 1}));
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_of_unrelated_closed_or_outdated_request_is_refused() {
    let tree = Tree::new(json!({}), json!({})).await;
    let eve = tree.user("eve");
    let first = tree.open(&tree.child, changes(json!({"size": 1}))).await;
    for url in [
        after(&tree.parent, &first),
        after(&tree.child, &first) + "&wait=1s&index=1",
    ] {
        eve.get(&url).await.assert_problem(ProblemType::InvalidParameter);
    }
    let second = tree.publish(&tree.child, json!({"size": 2})).await;
    for request in [first, second] {
        eve.get(&after(&tree.child, &request))
            .await
            .assert_problem(ProblemType::Conflict);
    }
}
