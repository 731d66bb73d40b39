//! Tests `Accept` content negotiation on listing routes.

use serde_json::{Value, json};

use crate::api::writing::DevNode;

const LISTINGS: [&str; 15] = [
    "/config",
    "/config/shop",
    "/config/shop?values=true",
    "/config?recursive=true&limit=1",
    "/config/shop?prefix=none",
    "/history/shop/rate?values=true",
    "/drafts",
    "/drafts/shop",
    "/publish-requests",
    "/namespaces",
    "/keys",
    "/audit",
    "/admin/audit/shop",
    "/admin/backups",
    "/admin/stamp-keys",
];

async fn setup() -> DevNode {
    let dev = DevNode::start().await;
    dev.create_namespace("/shop", json!({"inherit": true})).await;
    for (path, value) in [
        ("/config/shop/rate", json!(1000)),
        ("/config/shop/country", json!("no")),
        ("/config/shop/nested", json!({"a": [null, "two\nlines"]})),
        ("/drafts/shop/colour", json!("blue")),
    ] {
        dev.api.put(path, value).await.assert_status(200);
    }
    dev
}

#[tokio::test(flavor = "multi_thread")]
async fn yaml_listing_matches_json_listing() {
    let dev = setup().await;
    for path in LISTINGS {
        let json = dev.api.get(path).await;
        json.assert_status(200);
        let yaml = dev.api.get(path).header("accept", "application/yaml").await;
        assert_eq!(yaml.header("content-type"), "application/yaml", "{path}");
        assert!(yaml.text.starts_with("items:"), "{path}: {}", yaml.text);
        let parsed: Value = serde_yaml::from_str(&yaml.text).expect("YAML");
        assert_eq!(parsed, json.json(), "{path}");
        assert_eq!(yaml.header("cache-control"), json.header("cache-control"), "{path}");
        for response in [&json, &yaml] {
            assert_eq!(response.header("vary"), "accept", "{path}");
            assert_eq!(response.header("etag"), "", "{path}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn listing_is_json_unless_yaml_is_preferred() {
    let dev = setup().await;
    let browser = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";
    for path in LISTINGS {
        let json = dev.api.get(path).await;
        for accept in [
            browser,
            "text/plain",
            "text/*",
            "image/png",
            "",
            "application/yaml, application/json",
        ] {
            let response = dev.api.get(path).header("accept", accept).await;
            assert_eq!(response.header("content-type"), "application/json", "{path} {accept}");
            assert_eq!(response.text, json.text, "{path} {accept}");
        }
    }
    for accept in ["text/yaml", "application/json;q=0.5, application/x-yaml"] {
        let response = dev.api.get("/config/shop").header("accept", accept).await;
        assert_eq!(response.header("content-type"), "application/yaml", "{accept}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn long_polls_and_audit_exports_vary_by_accept() {
    let dev = setup().await;
    let index = dev.api.get("/config/shop").await.index();
    let unchanged = dev.api.get(&format!("/config/shop?wait=1ms&index={index}")).await;
    assert_eq!((unchanged.status, unchanged.header("vary")), (304, "accept"));
    let export = dev.api.get("/audit").header("accept", "application/x-ndjson").await;
    assert_eq!((export.status, export.header("vary")), (200, "accept"));
}
