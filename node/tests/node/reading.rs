//! What programs see that read their settings: when an inherited value changes, which key is on its way out, and what may be kept.

use reqwest::Method;
use serde_json::json;

use crate::http::Answer;
use crate::writing::Dev;

/// `/shop` and `/shop/web`, which inherits.
async fn shop() -> Dev {
    let dev = Dev::start().await;
    dev.namespace("/shop", json!({"inherit": true})).await;
    dev.namespace("/shop/web", json!({"inherit": true})).await;
    dev
}

impl Dev {
    async fn put(&self, path: &str, value: &str) {
        self.api.put(&format!("/config{path}"), value).await.assert_status(200);
    }

    async fn get_unless(&self, path: &str, tag: &str) -> Answer {
        self.api.get(path).header("if-none-match", tag).await
    }
}

const VIEW: &str = "/effective/shop/web";

#[tokio::test(flavor = "multi_thread")]
async fn whoever_waits_for_a_view_is_told_when_an_inherited_value_changes() {
    let dev = shop().await;
    dev.put("/shop/colour", "blue").await;
    let before = dev.api.get(VIEW).await;
    let index = before.header("confman-index").to_owned();
    let unchanged = dev.api.get(&format!("{VIEW}?wait=100ms&index={index}")).await;
    unchanged.assert_status(304);
    let (path, of_key) = (
        format!("{VIEW}?wait=60s&index={index}"),
        format!("{VIEW}/colour?wait=60s&index={index}"),
    );
    let change = async {
        dev.put("/elsewhere", "x").await;
        dev.put("/shop/colour", "red").await;
    };
    let (view, value, ()) = tokio::join!(dev.api.get(&path), dev.api.get(&of_key), change);
    for answer in [&view, &value] {
        answer.assert_status(200);
    }
    let at_once = dev.api.get(&path).await;
    assert_eq!(at_once.json()["items"][0]["value"], "red", "{}", at_once.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_tag_of_a_view_is_another_as_soon_as_what_it_shows_is() {
    let dev = shop().await;
    dev.put("/shop/colour", "blue").await;
    dev.put("/shop/web/colour", "red").await;
    let mut tag = dev.api.get(VIEW).await.header("etag").to_owned();
    dev.get_unless(VIEW, &tag).await.assert_status(304);
    assert_eq!(
        dev.get_unless(&format!("{VIEW}?limit=1"), &tag).await.status,
        200,
        "another page"
    );
    let changes = [
        (Method::PUT, "/config/shop/size", json!(1)),
        (Method::DELETE, "/config/shop/size", json!({})),
        (Method::DELETE, "/config/shop/web/colour", json!({})),
        (Method::PATCH, "/config/shop/colour:meta", json!({"final": true})),
        (
            Method::PUT,
            "/namespaces/shop/web:roles",
            json!({"roles": {"viewer": []}}),
        ),
    ];
    for (method, path, body) in changes {
        let answer = dev.api.call(method, path).json(body).await;
        assert!((200..300).contains(&answer.status), "{path}: {}", answer.text);
        let view = dev.get_unless(VIEW, &tag).await;
        assert_eq!(view.status, 200, "{path}");
        view.header("etag").clone_into(&mut tag);
    }
    assert_eq!(
        dev.api.get(VIEW).await.json()["items"][0]["value"],
        "blue",
        "that of the namespace above"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deprecated_key_says_what_to_use_instead_and_a_secret_is_kept_by_no_cache() {
    let dev = shop().await;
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
        assert_eq!(
            dev.api.get(path).await.header("confman-deprecated"),
            "use timeout",
            "{path}"
        );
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
async fn a_draft_that_cannot_be_submitted_says_why() {
    let dev = Dev::start().await;
    let schema = json!({"properties": {"retries": {"type": "integer"}}}).to_string();
    dev.namespace("/shop", json!({"inherit": true, "schema": {"inline": schema}}))
        .await;
    let written = dev.api.put("/drafts/shop/retries", "many").await;
    written.assert_status(200);
    for answer in [written, dev.api.get("/drafts/shop/retries").await] {
        assert_eq!(answer.json()["violations"][0]["pointer"], "/retries", "{}", answer.text);
    }
    let mended = dev.api.put("/drafts/shop/retries", 3).await;
    assert_eq!(mended.json()["violations"], json!([]), "{}", mended.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_may_encode_the_slashes_and_colons_of_a_path() {
    let dev = shop().await;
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
