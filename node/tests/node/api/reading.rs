//! Tests reads as applications use them: long polls on inherited values, deprecation notices and cache headers.

use reqwest::Method;
use serde_json::json;

use crate::api::writing::DevNode;
use crate::harness::http::HttpResponse;

/// Creates `/shop` and its inheriting child `/shop/web`.
async fn setup() -> DevNode {
    let dev = DevNode::start().await;
    dev.create_namespace("/shop", json!({"inherit": true})).await;
    dev.create_namespace("/shop/web", json!({"inherit": true})).await;
    dev
}

impl DevNode {
    async fn put(&self, path: &str, value: &str) {
        self.api.put(&format!("/config{path}"), value).await.assert_status(200);
    }

    async fn get_if_none_match(&self, path: &str, tag: &str) -> HttpResponse {
        self.api.get(path).header("if-none-match", tag).await
    }
}

const VIEW: &str = "/effective/shop/web";

#[tokio::test(flavor = "multi_thread")]
async fn view_long_poll_returns_when_inherited_value_changes() {
    let dev = setup().await;
    dev.put("/shop/colour", "blue").await;
    let before = dev.api.get(VIEW).await;
    let index = before.header("confman-index").to_owned();
    let unchanged = dev.api.get(&format!("{VIEW}?wait=100ms&index={index}")).await;
    unchanged.assert_status(304);
    let path = format!("{VIEW}?wait=60s&index={index}");
    let key_path = format!("{VIEW}/colour?wait=60s&index={index}");
    let change = async {
        dev.put("/elsewhere", "x").await;
        dev.put("/shop/colour", "red").await;
    };
    let (view, value, ()) = tokio::join!(dev.api.get(&path), dev.api.get(&key_path), change);
    for response in [&view, &value] {
        response.assert_status(200);
    }
    let at_once = dev.api.get(&path).await;
    assert_eq!(at_once.json()["items"][0]["value"], "red", "{}", at_once.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn view_etag_changes_with_view_content() {
    let dev = setup().await;
    dev.put("/shop/colour", "blue").await;
    dev.put("/shop/web/colour", "red").await;
    let mut tag = dev.api.get(VIEW).await.header("etag").to_owned();
    dev.get_if_none_match(VIEW, &tag).await.assert_status(304);
    let page = dev.get_if_none_match(&format!("{VIEW}?limit=1"), &tag).await;
    assert_eq!(page.status, 200, "another page");
    let changes = [
        (Method::PUT, "/config/shop/size", json!(1), 200),
        (Method::DELETE, "/config/shop/size", json!({}), 200),
        (Method::DELETE, "/config/shop/web/colour", json!({}), 200),
        (Method::PATCH, "/config/shop/colour:meta", json!({"final": true}), 304),
        (
            Method::PUT,
            "/namespaces/shop/web:roles",
            json!({"roles": {"viewer": []}}),
            304,
        ),
    ];
    for (method, path, body, status) in changes {
        let response = dev.api.request(method, path).json(body).await;
        assert!((200..300).contains(&response.status), "{path}: {}", response.text);
        let view = dev.get_if_none_match(VIEW, &tag).await;
        assert_eq!(view.status, status, "{path}");
        view.header("etag").clone_into(&mut tag);
    }
    let view = dev.api.get(VIEW).await.json();
    assert_eq!(view["items"][0]["value"], "blue", "the parent's value");
}

#[tokio::test(flavor = "multi_thread")]
async fn deprecated_key_shows_advice_and_secrets_are_uncacheable() {
    let dev = setup().await;
    dev.put("/shop/time-out", "5").await;
    let open = dev.api.get("/config/shop/time-out").await;
    assert_eq!(open.header("cache-control"), "private, no-cache");
    assert_eq!(open.header("confman-deprecated"), "");
    assert_eq!(dev.api.get(VIEW).await.header("cache-control"), "private, no-cache");
    let schema = json!({"properties": {
        "time-out": {"x-confman-deprecated": "use timeout"},
        "token": {"x-confman-sensitive": true},
    }});
    let binding = json!({"schema": {"inline": schema.to_string()}});
    let bound = dev.api.put("/namespaces/shop:schema", binding).await;
    bound.assert_status(200);
    for path in ["/config/shop/time-out", "/effective/shop/web/time-out"] {
        let read = dev.api.get(path).await;
        assert_eq!(read.header("confman-deprecated"), "use timeout", "{path}");
    }
    let view = dev.api.get(VIEW).await.json();
    assert_eq!(view["items"][0]["deprecated"], "use timeout", "{view}");
    dev.put("/shop/token", "hunter2").await;
    for path in [
        "/config/shop/token",
        "/config/shop?values=true",
        "/effective/shop/web/token",
        VIEW,
    ] {
        assert_eq!(dev.api.get(path).await.header("cache-control"), "no-store", "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_draft_lists_its_violations() {
    let dev = DevNode::start().await;
    let schema = json!({"properties": {"retries": {"type": "integer"}}}).to_string();
    dev.create_namespace("/shop", json!({"inherit": true, "schema": {"inline": schema}}))
        .await;
    let written = dev.api.put("/drafts/shop/retries", "many").await;
    written.assert_status(200);
    for response in [written, dev.api.get("/drafts/shop/retries").await] {
        let draft = response.json();
        assert_eq!(draft["violations"][0]["pointer"], "/retries", "{draft}");
    }
    let fixed = dev.api.put("/drafts/shop/retries", 3).await;
    assert_eq!(fixed.json()["violations"], json!([]), "{}", fixed.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn path_may_percent_encode_slashes_and_colons() {
    let dev = setup().await;
    let written = dev.api.put("/config/shop%2Fweb%2Fcolour", "blue").await;
    written.assert_status(200);
    for (path, member, value) in [
        ("/config/shop%2fweb%2fcolour", "value", json!("blue")),
        ("/effective/shop%2Fweb%2Fcolour", "origin", json!("/shop/web")),
        ("/namespaces/shop%2Fweb", "path", json!("/shop/web")),
        ("/namespaces/%3Asettings", "path", json!("/")),
        ("/namespaces/shop%2Fweb%3Aroles", "roles", json!({})),
    ] {
        let read = dev.api.get(path).await;
        assert_eq!(read.json()[member], value, "{path}: {}", read.text);
    }
}
