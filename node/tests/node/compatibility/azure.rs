//! Tests the Azure App Configuration protocol. `make clients` runs the real providers.

use confman_api::problem::ProblemType;
use reqwest::Method;
use serde_json::{Value, json};

use crate::api::views::AppsTree;
use crate::harness::http::HttpRequest;
use crate::inheritance::tree::Tree;

#[tokio::test(flavor = "multi_thread")]
async fn labels_filters_and_entity_tags_follow_effective_views() {
    let tree = AppsTree::new().await;
    let get = |path: &str| {
        let url = format!("http://{}/azure/apps-web/{path}", tree.cluster.http_address(0));
        let signed = format!(
            "HMAC-SHA256 Credential={}&SignedHeaders=host&Signature=AA==",
            tree.cluster.stranger_key
        );
        HttpRequest::new(Method::GET, url, None).header("authorization", signed)
    };
    let selection = "kv?label=EU&key=vat,l*,limit&api-version=2023-11-01";
    let list = get(selection).await;
    assert_eq!(list.item_fields("value"), ["10", r#"{"rate":0.25}"#]);
    assert_eq!(list.item_fields("label"), ["EU", "EU"]);
    assert_eq!(get("kv?key=colour").await.item_fields("label"), ["eu"]);
    assert_eq!(
        get("kv?label=eu&key=.appconfig.featureflag/*").await.json()["items"],
        json!([])
    );
    get("kv/none?label=eu").await.assert_status(404);
    get("snapshots/one").await.assert_status(400);
    for hidden in ["kv?label=%00", "kv?label=eu,us", "kv?label=u*", "kv/colour"] {
        get(hidden).await.assert_problem(ProblemType::Forbidden);
    }

    let item_tag = list.item_fields("etag")[0].to_string();
    for (path, value, status) in [
        ("/apps/db:password", "\"keyvault://shop/db\"", 304),
        ("/apps/limit", "11", 200),
    ] {
        tree.put(path, value).await;
        get(selection)
            .header("if-none-match", list.header("etag"))
            .await
            .assert_status(status);
        get("kv/limit?label=EU")
            .header("if-none-match", &item_tag)
            .await
            .assert_status(status);
    }
    let reference = get("kv/db%3Apassword?label=eu").await;
    assert_eq!(
        reference.json()["value"],
        r#"{"uri":"https://shop.vault.azure.net/secrets/db"}"#
    );
    reference.assert_contains("keyvaultref+json");
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_never_split_change_set() {
    let tree = Tree::new(json!({}), json!({})).await;
    tree.publish(
        &tree.parent,
        (100..700).map(|number| (format!("k{number}"), number)).collect(),
    )
    .await;
    let get = |link: &str| tree.user("pat").get_from_root(&format!("/azure{}{link}", tree.parent));
    let first = get("/kv?key=k*").await;
    let link = first.json()["@nextLink"].as_str().expect("a link").to_owned();
    let unchanged = get("/kv?key=k*").header("if-none-match", first.header("etag")).await;
    assert_eq!(
        (unchanged.status, unchanged.header("link")),
        (304, format!("<{link}>; rel=\"next\"").as_str())
    );
    let second = get(&link).await;
    let expected: Vec<_> = (100..700).chain(100..700).map(|number| format!("k{number}")).collect();
    assert_eq!([first.item_fields("key"), second.item_fields("key")].concat(), expected);
    assert_eq!(second.json()["@nextLink"], Value::Null);
    tree.publish(&tree.child, json!({"k100": 0, "k699": 0})).await;
    get(&link).await.assert_problem(ProblemType::TooStale);
}
