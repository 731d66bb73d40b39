//! Tests that history, audit and activity say who changed what and why, for values and for settings.

use serde_json::{Value, json};

use crate::inheritance::tree::{Tree, merged, undoable, users};
use crate::observability::activity::all_items;

#[tokio::test(flavor = "multi_thread")]
async fn history_and_key_filters_name_author_approver_and_reason() {
    let tree = Tree::parent(json!({})).await;
    let (path, eve) = (&tree.parent, tree.user("eve"));
    tree.write(path, "a", json!(0)).await.assert_status(200);
    let body = merged(undoable(json!({"a": 1, "b": 1})), json!({"reason": "Sale"}));
    let request = tree.publish_body(path, body).await;
    tree.publish(path, json!({"c": 1, "d": 1})).await;
    tree.decide("pam", &request, "undo").await.assert_status(200);

    let history = eve.get(&format!("/history{path}/a")).await;
    assert_eq!(json!(history.item_fields("author")), users(&["pam", "eve", "pat"]));
    assert_eq!(history.item_fields("reason")[1], "Sale");
    assert_eq!(history.item_fields("approvers")[1], users(&["pat"]));

    let events = eve.get(&format!("/audit{path}?key=b&order=oldest")).await;
    let expected = [
        "request.submitted",
        "request.approved",
        "config.published",
        "config.rolled-back",
    ];
    assert_eq!(events.item_fields("action"), expected);
    let export = eve.get(&format!("/audit{path}?key=b"));
    let export = export.header("accept", "application/x-ndjson").await;
    export.assert_contains("request.approved");

    let by_key = eve.get(&format!("/activity{path}?key=b")).await;
    assert_eq!(json!(by_key.item_fields("author")), users(&["pam", "eve"]));
    let by_author = all_items(&eve, &format!("/activity{path}?author=eve&key=a&limit=1")).await;
    assert_eq!(by_author.len(), 1);
    assert_eq!(by_author[0]["keys"][0]["after"]["value"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_differ_by_meaning_also_after_request_is_closed() {
    let schema = |maximum: u8| json!({"properties": {"a": {"type": "integer", "maximum": maximum}}});
    let tree = Tree::parent(json!({"schema": {"inline": schema(5).to_string()}})).await;
    let only = |it: u8| json!({"governance": {"schema": {"inline": {"properties": {"a": {"maximum": it}}}}}});
    let expected = json!({"before": only(5), "after": only(6)});
    for decision in ["reject", "approve"] {
        let reformatted = json!({"schema": {"inline": format!("{:#}", schema(6))}});
        let request = tree
            .pending_request(&tree.update(&tree.parent, reformatted).await)
            .await;
        assert_eq!(request["review"]["settings"], expected);
        tree.decide("bob", &request, decision).await.assert_status(200);
        assert_eq!(tree.read(&request).await["review"]["settings"], expected, "{decision}");
    }
    let (path, eve) = (&tree.parent, tree.user("eve"));
    let audit = format!("/audit{path}?action=namespace.updated");
    for query in [format!("/activity{path}"), format!("{audit}&values=true")] {
        assert_eq!(eve.get(&query).await.item_fields("settings")[0], expected, "{query}");
    }
    eve.get(&audit).await.assert_omits("maximum");

    // A freeze needs no approval.
    let frozen = tree.update(path, json!({"freeze": {"reason": "Sale"}})).await;
    frozen.assert_status(200);
    let latest = eve.get(&format!("/activity{path}")).await.item_fields("settings");
    assert_eq!(latest[0]["after"]["governance"]["freeze"]["reason"], "Sale");
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_and_descendants_that_caller_may_not_read_stay_hidden() {
    let tree = Tree::new(json!({}), json!({"roles": {"viewer": users(&["vic"])}})).await;
    tree.write(&tree.parent, "a", json!(1)).await.assert_status(200);
    tree.write(&tree.child, "a", json!(2)).await.assert_status(200);
    tree.approve_if_pending(tree.set_final("a", true).await).await;
    for (name, is_final) in [("eve", json!(true)), ("vic", Value::Null)] {
        let feed = tree.user(name).get(&format!("/activity{}", tree.child)).await;
        assert_eq!(feed.item_fields("action")[0], "entry.described");
        assert_eq!(feed.json()["items"][0]["settings"]["after"]["final"], is_final);
    }

    let sealed = json!({"inherit": false, "roles": {"admin": users(&["amy", "abe"])}});
    let created = tree.create(&format!("{}/sealed", tree.parent), sealed).await;
    tree.approve_if_pending(created).await;
    for (name, hidden) in [("eve", json!(1)), ("amy", Value::Null)] {
        let namespace = tree.user(name).get(&format!("/namespaces{}", tree.parent)).await;
        assert_eq!(namespace.json()["effective"]["hiddenDescendants"], hidden);
    }
}
