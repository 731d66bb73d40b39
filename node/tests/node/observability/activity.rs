//! Tests the activity feed.

use serde_json::{Value, json};

use crate::harness::http::ApiClient;
use crate::inheritance::tree::{Tree, changes, encrypted, frozen, merged, schema, undoable, users};

/// Returns the items of all pages of `query`, which has a `?`.
pub(crate) async fn all_items(api: &ApiClient, query: &str) -> Vec<Value> {
    let (mut items, mut next) = (Vec::new(), Some(query.to_owned()));
    while let Some(path) = next {
        let page = api.get(&path).await;
        page.assert_status(200);
        let page = page.json();
        items.extend_from_slice(page["items"].as_array().expect("items"));
        next = page["pagination"]["nextCursor"]
            .as_str()
            .map(|cursor| format!("{query}&cursor={cursor}"));
    }
    items
}

/// Returns the changes, each in one piece.
async fn feed(tree: &Tree, user: &str, path: &str, query: &str) -> Vec<Value> {
    let mut items = all_items(&tree.user(user), &format!("/activity{path}?limit=2{query}")).await;
    items.dedup_by(|rest, first| {
        let is_same = rest["index"] == first["index"];
        if is_same {
            first["keys"] = keys(rest).chain(keys(first)).cloned().collect();
        }
        is_same
    });
    items
}

fn keys(item: &Value) -> impl Iterator<Item = &Value> {
    item["keys"].as_array().expect("keys").iter()
}

/// Formats each change as `KEY OLD NEW, …`.
fn summaries(items: &[Value]) -> Vec<String> {
    let side = |side: &Value| side.get("value").unwrap_or(&side["omitted"]).to_string();
    let key = |key: &Value| format!("{} {} {}", key["key"], side(&key["before"]), side(&key["after"])).replace('"', "");
    items
        .iter()
        .map(|item| keys(item).map(key).collect::<Vec<_>>().join(", "))
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn feed_has_one_item_per_change_with_people_and_effective_values() {
    let tree = Tree::new(json!({}), json!({})).await;
    let (parent, child) = (&tree.parent, &tree.child);
    for (path, value) in [(parent, 20), (parent, 30), (child, 5), (parent, 40)] {
        tree.write(path, "timeout", json!(value)).await.assert_status(200);
    }
    tree.delete(child, "timeout").await.assert_status(200);
    let body = merged(undoable(json!({"pool": 8, "timeout": 3})), json!({"reason": "Faster"}));
    let request = tree.publish_body(child, body).await;
    tree.open(child, changes(json!({"pending": 1}))).await;
    assert_eq!(
        feed(&tree, "eve", child, "").await[0]["request"]["undoUntil"],
        request["undoUntil"]
    );
    tree.govern(child, frozen()).await;
    tree.decide("pam", &request, "undo").await.assert_status(200);

    let items = feed(&tree, "eve", child, "").await;
    let expected = [
        "pool 8 null, timeout 3 40",
        "",
        "pool null 8, timeout 40 3",
        "timeout 5 40",
        "timeout 30 5",
        "timeout 20 30",
        "timeout null 20",
    ];
    assert_eq!(summaries(&items), expected);
    let facts = |it: &Value| json!([it["author"], it["approvers"], it["reason"], it["keys"][0]["replaced"]]);
    assert_eq!(facts(&items[0]), json!(["user:corp/pam", [], null, false]));
    assert_eq!(
        facts(&items[2]),
        json!(["user:corp/eve", ["user:corp/pat"], "Faster", true])
    );
    assert_eq!(items[1]["action"], "namespace.updated");
    assert_eq!(items[2]["request"], json!({"id": request["id"], "undone": true}));
    assert_eq!([&items[4]["inherited"], &items[5]["inherited"]], [false, true]);

    for time in items.iter().map(|item| item["time"].as_str().expect("a time")) {
        let (newer, older): (Vec<_>, Vec<_>) = items.iter().cloned().partition(|it| it["time"].as_str() >= Some(time));
        assert_eq!(feed(&tree, "eve", child, &format!("&from={time}")).await, newer);
        assert_eq!(feed(&tree, "eve", child, &format!("&to={time}")).await, older);
    }
    assert_eq!(feed(&tree, "eve", child, "&to=2999-01-01T00:00:00Z").await, items);
    for (query, field) in [
        ("from=yesterday", "from"),
        ("from=2026-01-02T00:00:00Z&to=2026-01-01T00:00:00Z", "to"),
        ("cursor=x", "cursor"),
    ] {
        tree.user("eve")
            .get(&format!("/activity?{query}"))
            .await
            .assert_field(field);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn feed_merges_readable_subtrees_and_what_they_inherit() {
    let viewer = json!({"roles": {"viewer": users(&["feed-viewer"])}});
    let tree = Tree::new(json!({}), viewer.clone()).await;
    let [second, hidden] = ["child-2", "hidden"].map(|name| format!("{}/{name}", tree.parent));
    tree.create(&second, viewer).await.assert_status(200);
    tree.create(&hidden, json!({})).await.assert_status(200);
    for (value, path) in [&tree.child, &second, &hidden, &tree.child].into_iter().enumerate() {
        tree.write(path, "own", json!(value)).await.assert_status(200);
    }
    let body = merged(changes(json!({"own": 9, "shared": 1})), json!({"reason": "Private"}));
    tree.publish_body(&tree.parent, body).await;
    let items = feed(&tree, "feed-viewer", "", "").await;
    assert_eq!(
        summaries(&items),
        ["shared null 1", "own 0 3", "own null 1", "own null 0"]
    );
    assert_eq!(items[0].get("reason").or(items[0].get("request")), None);
    tree.user("feed-viewer")
        .get(&format!("/activity{hidden}"))
        .await
        .assert_status(404);

    tree.approve_if_pending(tree.set_final("own", true).await).await;
    assert_eq!(feed(&tree, "feed-viewer", "", "").await[0]["action"], "entry.described");
}

#[tokio::test(flavor = "multi_thread")]
async fn large_change_continues_on_next_page() {
    let tree = Tree::parent(json!({})).await;
    let names: Vec<String> = (0..1001).map(|number| format!("k{number:04}")).collect();
    tree.publish(&tree.parent, names.iter().map(|name| (name.clone(), 1)).collect())
        .await;
    let first = tree.user("eve").get(&format!("/activity{}", tree.parent)).await;
    assert_eq!(first.json()["pagination"]["hasMore"], true);
    let items = feed(&tree, "eve", &tree.parent, "").await;
    assert!(keys(&items[0]).map(|key| &key["key"]).eq(&names));
}

#[tokio::test(flavor = "multi_thread")]
async fn feed_masks_secrets_and_their_earlier_plain_versions() {
    let tree = Tree::new(encrypted("token"), json!({})).await;
    tree.publish(&tree.parent, json!({"pin": "one", "token": "two"})).await;
    tree.publish(&tree.child, json!({"pin": "three"})).await;
    tree.govern(
        &tree.child,
        schema(json!({"properties": {"pin": {"x-confman-sensitive": true}}})),
    )
    .await;
    let items = feed(&tree, "ada", &tree.parent, "").await;
    assert_eq!(
        summaries(&items),
        ["", "pin secret secret", "pin null secret, token null secret"]
    );

    tree.publish(&tree.child, json!({"pin": "four"})).await;
    tree.govern(&tree.child, json!({"schema": null})).await;
    let items = feed(&tree, "ada", &tree.child, "").await;
    assert_eq!(
        summaries(&items)[..4],
        ["", "pin secret secret", "", "pin secret secret"]
    );
}
