//! Tests reading and directly writing values: representations, conditional requests, versions and listings.

use confman_core::access::Role;
use reqwest::Method;

use crate::approval::workflow::APPS;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{ApiClient, HttpResponse};

/// Creates `/apps`, `/apps/web` and `/apps-other`, directly writable by the reader key, and returns a client with that
/// key.
async fn setup() -> (Cluster, ApiClient) {
    let cluster = Cluster::running(Settings::nodes(1).direct_writes()).await;

    let roles = [(Role::Publisher, "key:reader")];
    for (name, path) in [(APPS, "/apps"), ("web", "/apps/web"), ("other", "/apps-other")] {
        cluster.declare(name, path, &roles).await;
    }
    let api = cluster.api(0);
    (cluster, api)
}

#[tokio::test(flavor = "multi_thread")]
async fn body_is_decoded_by_bom_or_charset() {
    let (_cluster, api) = setup().await;
    let put = async |media_type, body: &[u8]| api.request(Method::PUT, "/config/apps/v").body(media_type, body).await;
    for (media_type, body, expected) in [
        (
            "application/json",
            &b"\xef\xbb\xbf{\"limit\": 1000}\r\n"[..],
            r#"{"limit":1000}"#,
        ),
        ("application/json", b"\xff\xfe[\x001\x00]\x00", "[1]"),
        ("text/plain; charset=utf-16le", b"h\0i\0", "hi"),
        ("text/plain;Charset=\"ISO-8859-1\"", b"Z\xfcrich", "Zürich"),
        ("text/plain", b"\xef\xbb\xbfplain", "plain"),
    ] {
        put(media_type, body).await.assert_status(200);
        let read = api.get("/config/apps/v").header("accept", "text/plain").await;
        assert_eq!(read.text, expected, "{media_type}");
    }
    put("text/plain; charset=klingon", b"h\0i\0").await.assert_status(415);
    put("text/plain; charset=utf-16le", b"odd").await.assert_status(400);
    put("application/octet-stream", b"\xef\xbb\xbf")
        .await
        .assert_status(200);
    assert_eq!(api.get("/config/apps/v").await.json()["value"], "77u/");
}

#[tokio::test(flavor = "multi_thread")]
async fn value_representations_share_one_digest() {
    let (_cluster, api) = setup().await;
    let call = api.request(Method::PUT, "/config/apps/limits");
    let written = call.body("application/json", r#"{"b": 1.0, "a": [true, null]}"#).await;
    written.assert_status(200);
    let etag = written.header("etag").to_owned();
    assert!(etag.starts_with("\"sha256:"), "{etag}");

    let json = api.get("/config/apps/limits").await;
    assert_eq!(json.json()["value"], serde_json::json!({"a": [true, null], "b": 1}));
    assert_eq!(json.header("etag"), etag.as_str());
    assert_eq!(json.header("confman-version"), "1");
    assert!(!json.header("confman-index").is_empty() && !json.header("confman-age-ms").is_empty());
    assert!(!json.header("traceparent").is_empty() && !json.header("x-correlation-id").is_empty());

    let yaml = api
        .get("/config/apps/limits")
        .header("accept", "application/yaml")
        .await;
    let document: serde_json::Value = serde_yaml::from_str(&yaml.text).expect("YAML");
    assert_eq!(document, json.json(), "the same document");
    assert_eq!(yaml.header("content-type"), "application/yaml");
    assert_eq!(yaml.header("etag"), etag.as_str());

    let text = api.get("/config/apps/limits").header("accept", "text/plain").await;
    assert_eq!(
        text.text, "{\"a\":[true,null],\"b\":1}",
        "canonical JSON and nothing else"
    );
    assert_eq!(text.header("content-type"), "text/plain; charset=utf-8");

    let head = api.request(Method::HEAD, "/config/apps/limits").await;
    assert_eq!(head.status, 200);
    assert_eq!(head.text, "");
    assert_eq!(head.header("etag"), etag.as_str());

    let unchanged = api.get("/config/apps/limits").header("if-none-match", &etag).await;
    assert_eq!(unchanged.status, 304);
    assert_eq!(unchanged.text, "");
    assert_eq!(unchanged.header("etag"), etag.as_str());

    let image = api.get("/config/apps/limits").header("accept", "image/png").await;
    assert_eq!(image.problem().status, 406);
}

#[tokio::test(flavor = "multi_thread")]
async fn binary_values_round_trip() {
    let (_cluster, api) = setup().await;
    let bytes = [0, 159, 146, 150, 255];
    let call = api.request(Method::PUT, "/config/apps/blob");
    call.body("application/octet-stream", bytes).await.assert_status(200);
    assert_eq!(api.get("/config/apps/blob").await.json()["value"], "AJ+Slv8=");
    let text = api.get("/config/apps/blob").header("accept", "text/plain").await;
    assert_eq!(text.problem().status, 406, "binary has no text form");
}

#[tokio::test(flavor = "multi_thread")]
async fn conditional_write_detects_conflicts_and_skips_no_ops() {
    let (_cluster, api) = setup().await;
    let first = api.put_text("/config/apps/colour", "blue").await;
    let etag = first.header("etag").to_owned();
    let equal = api.put_text("/config/apps/colour", "blue").await;
    assert_eq!(equal.json()["version"], 1);

    let write = api.put_text("/config/apps/colour", "green");
    let second = write.header("if-match", &etag).await;
    assert_eq!((second.status, second.header("confman-version")), (200, "2"));
    let write = api.put_text("/config/apps/colour", "red");
    let stale = write.header("if-match", &etag).await;
    assert_eq!(stale.problem().status, 412);

    let write = api.put_text("/config/apps/size", "large");
    let made = write.header("if-none-match", "*").await;
    assert_eq!((made.status, made.header("confman-version")), (200, "1"));
    let write = api.put_text("/config/apps/size", "small");
    let again = write.header("if-none-match", "*").await;
    assert_eq!(again.problem().status, 412);
    assert_eq!(api.get("/config/apps/size").await.json()["value"], "large");

    let index = second.header("confman-index").to_owned();
    let read = api.get(&format!("/config/apps/colour?consistency=index={index}")).await;
    assert_eq!(read.json()["value"], "green");
    assert_eq!(api.get("/config/apps/colour?version=1").await.json()["value"], "blue");
    api.get("/config/apps/colour?version=3").await.assert_status(404);
}

#[tokio::test(flavor = "multi_thread")]
async fn listings_paginate_filter_and_bind_cursors_to_query() {
    let (_cluster, api) = setup().await;
    for key in ["/apps/a-1", "/apps/a-2", "/apps/b-1", "/apps/web/port", "/apps-other/x"] {
        api.put_text(&format!("/config{key}"), "v").await.assert_status(200);
    }
    let keys = |response: &HttpResponse| {
        let json = response.json();
        let items = json["items"].as_array().expect("items").clone();
        let name = |item: &serde_json::Value| item["key"].as_str().expect("a key").to_owned();
        (
            items.iter().map(name).collect::<Vec<_>>(),
            json["pagination"]["nextCursor"].as_str().map(str::to_owned),
        )
    };
    let (all, next) = keys(&api.get("/config/apps").await);
    assert_eq!(all, ["a-1", "a-2", "b-1"]);
    assert_eq!(next, None);
    let (prefixed, _) = keys(&api.get("/config/apps?prefix=a-").await);
    assert_eq!(prefixed, ["a-1", "a-2"]);
    let (below, _) = keys(&api.get("/config/apps?recursive=true").await);
    assert_eq!(below, ["a-1", "a-2", "b-1", "port"], "namespaces below, not beside");

    let mut seen = Vec::new();
    let mut query = "limit=1&recursive=true".to_owned();
    loop {
        let (page, next) = keys(&api.get(&format!("/config/apps?{query}")).await);
        seen.extend(page);
        match next {
            Some(cursor) => query = format!("limit=1&recursive=true&cursor={cursor}"),
            None => break,
        }
    }
    assert_eq!(seen, below);
    let cursor = keys(&api.get("/config/apps?limit=1").await).1.expect("a next page");
    let path = format!("/config/apps?prefix=b&cursor={cursor}");
    let foreign = api.get(&path).await.problem();
    assert_eq!((foreign.status, foreign.field.as_deref()), (400, Some("cursor")));

    let values = api.get("/config/apps?values=true&limit=1").await.json();
    assert_eq!(values["items"][0]["value"], "v");
    assert_eq!(values["pagination"]["hasMore"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn recursive_page_is_bounded_in_bytes() {
    let (_cluster, api) = setup().await;
    let value = vec![b'v'; 1_000_000];
    let keys = [
        "/apps/a",
        "/apps/b",
        "/apps/c",
        "/apps/web/d",
        "/apps/web/e",
        "/apps/web/f",
    ];
    for key in keys {
        api.put_text(&format!("/config{key}"), value.clone())
            .await
            .assert_status(200);
    }
    let (mut pages, mut cursor) = (Vec::new(), String::new());
    loop {
        let query = format!("recursive=true&values=true&limit=1000{cursor}");
        let page = api.get(&format!("/config/apps?{query}")).await.json();
        pages.push(page["items"].as_array().expect("items").len());
        match page["pagination"]["nextCursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => break,
        }
    }
    assert_eq!(pages, [5, 1], "a page ends with the value that passes 4 MiB");
    let without = api.get("/config/apps?recursive=true").await.json();
    assert_eq!(without["items"].as_array().map(Vec::len), Some(keys.len()));
}

#[tokio::test(flavor = "multi_thread")]
async fn unauthorized_caller_gets_immediate_not_found() {
    let (cluster, api) = setup().await;
    api.put_text("/config/apps/colour", "blue").await.assert_status(200);
    let queries = [
        // Invalid for a namespace or for a key. The response must not reveal which of the two the path is.
        "/config/apps?version=1",
        "/config/apps?cursor=nonsense",
        "/config/apps/colour?prefix=c",
        "/config/apps/colour?version=x",
        // An index that will never be reached.
        "/config/apps?consistency=index=99999999999",
        "/config/apps/colour?consistency=index=99999999999",
        "/audit/apps?consistency=index=99999999999",
        "/publish-requests/none?consistency=index=99999999999",
    ];
    let stranger = api.with_key(&cluster.stranger_key);
    for query in queries {
        let response = stranger.get(query).await;
        assert_eq!(response.problem().status, 404, "{query}");
    }
    let written = stranger.put_text("/config/apps/colour", "green").await;
    assert_eq!(written.problem().status, 404);
}
