//! Tests the search of keys and values.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

use crate::inheritance::tree::{Tree, encrypted, field_values, schema, users};
use crate::observability::activity::all_items;

async fn search(tree: &Tree, user: &str, path: &str, text: &str) -> Value {
    all_items(&tree.user(user), &format!("/search{path}?limit=2&q={text}"))
        .await
        .into()
}

#[tokio::test(flavor = "multi_thread")]
async fn search_matches_parts_of_live_keys_and_values_in_any_case() {
    let tree = Tree::new(json!({}), json!({})).await;
    let large = format!("{}TimeOut{}", "ŉ".repeat(5000), "x".repeat(5000));
    let mut values = json!({"gone": "timeout", "json": {"timeout": 1}, "large file": large, "place": "Zürich", "smtp.timeout": 4711});
    // More than one batch without a match.
    for number in 0..300 {
        values[format!("a{number}")] = json!(true);
    }
    tree.publish(&tree.child, values).await;
    tree.delete(&tree.child, "gone").await.assert_status(200);
    let found = search(&tree, "eve", &tree.parent, "timeOUT").await;
    assert_eq!(field_values(&found, "key"), ["json", "large file", "smtp.timeout"]);
    let excerpt = format!("…{}TimeOut{}…", "ŉ".repeat(60), "x".repeat(253));
    assert_eq!(field_values(&found, "excerpt"), [r#"{"timeout":1}"#, &excerpt, "4711"]);
    for (text, key) in [("ZÜR", "place"), ("471", "smtp.timeout"), (".*", ""), ("child", "")] {
        let found = search(&tree, "eve", &tree.parent, text).await;
        assert_eq!(field_values(&found, "key").concat(), key, "{text}");
    }
    for query in ["", "?q=", &format!("?q={}", "x".repeat(257))] {
        tree.user("eve").get(&format!("/search{query}")).await.assert_field("q");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn search_sees_through_json_escapes_and_normal_forms() {
    let tree = Tree::new(json!({}), json!({})).await;
    let values =
        json!({"json": {"dir": r"C:\logs", "a\"b": 1}, "text": r"D:\\share", "menu": "cafe\u{301}", "th\u{e9}": 1});
    tree.publish(&tree.child, values).await;
    let (escaped, unescaped) = (r#"{"a\"b":1,"dir":"C:\\logs"}"#, r#"{"a"b":1,"dir":"C:\logs"}"#);
    for (text, excerpt) in [
        ("c:%5Clogs", unescaped),
        ("a%22b", unescaped),
        ("c:%5C%5Clogs", escaped),
        ("d:%5Cshare", ""),
        ("caf%C3%A9", "cafe\u{301}"),
        ("the%CC%81", "1"),
    ] {
        let found = search(&tree, "eve", &tree.parent, text).await;
        assert_eq!(field_values(&found, "excerpt").concat(), excerpt, "{text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn search_covers_only_readable_and_inherited_values() {
    let tree = Tree::new(json!({}), json!({"roles": {"viewer": users(&["search-viewer"])}})).await;
    let hidden = format!("{}-2", tree.child);
    tree.create(&hidden, json!({})).await.assert_status(200);
    tree.publish(&tree.parent, json!({"a": "db-shared", "b": "db-overridden"}))
        .await;
    tree.publish(&tree.child, json!({"b": "db-own"})).await;
    tree.publish(&hidden, json!({"c": "db-hidden"})).await;
    for (user, path) in [("search-viewer", ""), ("ada", &tree.child)] {
        let found = search(&tree, user, path, "db-").await;
        assert_eq!(field_values(&found, "excerpt"), ["db-shared", "db-own"]);
        assert_eq!(field_values(&found, "inheritedBy"), [tree.child.as_str(), ""]);
    }
    tree.user("search-viewer")
        .get(&format!("/search{hidden}?q=db"))
        .await
        .assert_status(404);
}

#[tokio::test(flavor = "multi_thread")]
async fn cursor_does_not_stop_at_overridden_match() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(&tree.parent, json!({"a": "db-overridden", "b": "db-shared"}))
        .await;
    tree.publish(&tree.child, json!({"a": "own"})).await;
    let page = tree
        .user("eve")
        .get(&format!("/search{}?limit=1&q=db-", tree.child))
        .await;
    assert!(page.item_fields("key").iter().all(|key| key == "b"), "{}", page.text);
    let body = page.json();
    let cursor = URL_SAFE_NO_PAD.decode(body["pagination"]["nextCursor"].as_str().expect("a cursor"));
    assert!(!cursor.expect("Base64").ends_with(b" a"));
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_match_only_by_key() {
    let tree = Tree::new(encrypted("db.token"), json!({})).await;
    tree.publish(&tree.parent, json!({"db.pin": "hunter1", "db.token": "hunter2"}))
        .await;
    assert_eq!(search(&tree, "ada", &tree.parent, "hunter").await[0]["key"], "db.pin");
    tree.govern(
        &tree.child,
        schema(json!({"properties": {"db.pin": {"x-confman-sensitive": true}}})),
    )
    .await;
    tree.publish(&tree.child, json!({"db.pin": "hunter3"})).await;
    assert_eq!(search(&tree, "ada", &tree.parent, "hunter").await, json!([]));
    let found = search(&tree, "ada", &tree.parent, "db.").await;
    assert_eq!(field_values(&found, "excerpt"), ["", "", ""]);
    assert_eq!(found[0]["sensitive"], true);
}
