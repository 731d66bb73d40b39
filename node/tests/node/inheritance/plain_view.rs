//! `/effective?plain=true`: a whole view as one object.

use reqwest::Method;
use serde_json::json;

use super::tree::{Tree, schema};

#[tokio::test(flavor = "multi_thread")]
async fn plain_view_nests_own_and_inherited_keys_and_follows_changes() {
    let tree = Tree::new(json!({}), json!({})).await;
    let shared = json!({"db¦url": "postgres", "db¦pool¦size": 5, "log.level": "no"});
    tree.publish(&tree.parent, shared).await;
    tree.publish(&tree.child, json!({"db¦pool¦size": 9})).await;
    let (client, url) = (tree.user("ada"), format!("/effective{}?plain=true", tree.child));
    let first = client.get(&url).await;
    let mut expected = json!({"db": {"url": "postgres", "pool": {"size": 9}}, "log.level": "no"});
    assert_eq!(first.json(), expected);
    let yaml = client.request(Method::GET, &url).header("accept", "application/yaml");
    let text = "db:\n  pool:\n    size: 9\n  url: postgres\nlog.level: \"no\"\n";
    assert_eq!(yaml.await.text, text);

    let if_changed = |url: &str| {
        client
            .request(Method::GET, url)
            .header("if-none-match", first.header("etag"))
    };
    if_changed(&url).await.assert_status(304);
    if_changed(&format!("/effective{}", tree.child))
        .await
        .assert_status(200);

    let poll = format!("{url}&wait=30s&index={}", first.header("confman-index"));
    let (changed, _) = tokio::join!(
        async { client.get(&poll).await },
        tree.publish(&tree.parent, json!({"db": {"user": "shop", "pool": {"size": 1}}}))
    );
    expected["db"]["user"] = json!("shop");
    assert_eq!(changed.json(), expected);

    for parameter in ["limit=5", "secrets=masked", "failures=true"] {
        client.get(&format!("{url}&{parameter}")).await.assert_status(400);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn preview_has_the_shape_of_the_published_view() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"db¦url": "postgres"})).await;
    let request = tree
        .open(
            &tree.parent,
            json!({"changes": [{"key": "db", "value": {"user": "shop"}}]}),
        )
        .await;
    let id = request["id"].as_str().expect("an ID");
    let url = format!("/effective{}?plain=true&request={id}", tree.parent);
    let preview = tree.user("ada").get(&url).await;
    assert_eq!(preview.json(), json!({"db": {"url": "postgres", "user": "shop"}}));
}

#[tokio::test(flavor = "multi_thread")]
async fn nested_key_with_slashes_is_answered_with_its_path() {
    let tree = Tree::parent(json!({})).await;
    tree.publish(&tree.parent, json!({"db¦pool¦size": 5})).await;
    for route in ["config", "effective"] {
        let url = format!("/{route}{}/db/pool/size", tree.parent);
        let missing = tree.user("ada").get(&url).await.json();
        let detail = missing["detail"].as_str().expect("a problem");
        let (_, path) = detail.split_once("its path is ").expect(detail);
        let found = tree.user("ada").get(&format!("/{route}{path}")).await;
        assert_eq!(found.json()["value"], 5);

        let refused = tree.user("stranger").get(&url).await;
        assert!(!refused.text.contains("nested key"), "{}", refused.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn plain_view_has_no_pages_and_no_limit_on_depth() {
    let tree = Tree::parent(json!({})).await;
    let mut values: serde_json::Map<_, _> = (0..150).map(|number| (format!("k{number}"), json!(number))).collect();
    let deep_value = (0..31).fold(json!(1), |inner, _| json!([inner]));
    values.insert(["a"; 60].join("¦"), deep_value);
    tree.publish(&tree.parent, values.into()).await;
    let (client, url) = (tree.user("ada"), format!("/effective{}?plain=true", tree.parent));
    assert_eq!(
        client.get(&url).await.json().as_object().map(serde_json::Map::len),
        Some(151)
    );
    let yaml = client.request(Method::GET, &url).header("accept", "application/yaml");
    yaml.await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn plain_view_with_a_secret_is_not_stored() {
    let marked = schema(json!({"properties": {"password": {"x-confman-encrypted": true}}}));
    let tree = Tree::parent(marked).await;
    tree.publish(&tree.parent, json!({"password": "hunter2"})).await;
    let view = tree
        .user("ada")
        .get(&format!("/effective{}?plain=true", tree.parent))
        .await;
    assert_eq!(view.json(), json!({"password": "hunter2"}));
    assert_eq!(view.header("cache-control"), "no-store");
}

#[tokio::test(flavor = "multi_thread")]
async fn last_value_may_not_exceed_the_limit_of_a_whole_view() {
    let tree = Tree::new(json!({}), json!({})).await;
    let (client, child) = (tree.user("pat"), &tree.child);
    let urls = [
        format!("/api/v1/effective{child}?plain=true"),
        format!("/v1/kv{child}/?recurse"),
        format!("/spring/-{child}"),
    ];
    for (keys, status) in [(0..4, 200), (4..5, 406)] {
        for number in keys {
            let (key, value) = (format!("k{number}"), json!("x".repeat(900_000)));
            tree.write(child, &key, value).await.assert_status(200);
        }
        for url in &urls {
            client.get_from_root(url).await.assert_status(status);
        }
    }
    client.get(&format!("/effective{child}")).await.assert_status(200);
}
