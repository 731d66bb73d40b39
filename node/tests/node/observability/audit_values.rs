//! Tests audit pages requested with `values=true`.

use std::time::Duration;

use confman_api::audit::{ActorType, AuditValue};
use confman_api::client::{AuditOrder, AuditQuery};
use confman_api::listing::Paging;
use confman_api::problem::ProblemType;
use confman_core::audit::AuditEvent;
use confman_core::ids::NamespacePath;
use reqwest::Method;
use serde_json::{Value, json};

use crate::access::identity::cluster_with_admins;
use crate::api::views::AppsTree;
use crate::api::writing::DevNode;
use crate::harness::http::{ApiClient, typed_client};

fn schema(properties: &Value) -> Value {
    json!({"inline": json!({"properties": properties}).to_string()})
}

async fn put(dev: &DevNode, path: &str, value: impl serde::Serialize) {
    dev.api.put(&format!("/config{path}"), value).await.assert_status(200);
}

async fn approve_latest(approver: &ApiClient) {
    let page = approver.get("/publish-requests").await.json();
    let response = approver.decide(&page["items"][0], "approve").await;
    assert_eq!(response.json()["state"], "Published", "{}", response.text);
}

/// The `change` of each direct write of `key`, oldest first, without version numbers and digests.
async fn changes(dev: &DevNode, key: &str) -> Value {
    let query = format!("/audit?values=true&order=oldest&action=config.unreviewed&key={key}");
    let page = dev.api.get(&query).await;
    page.assert_status(200);
    let mut changes = page.item_fields("change");
    for change in &mut changes {
        let fields = change.as_object_mut().expect("an object");
        fields.retain(|name, _| !name.ends_with("Version") && !name.ends_with("Digest"));
    }
    changes.into()
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_and_deletions_show_null_and_binary_values() {
    let dev = DevNode::start().await;
    put(&dev, "/rate", 500).await;
    put(&dev, "/rate", Value::Null).await;
    let binary = dev.api.request(Method::PUT, "/config/rate");
    binary.body("application/octet-stream", [255]).await.assert_status(200);
    dev.api.delete("/config/rate").await.assert_status(200);
    put(&dev, "/rate", "again").await;
    let expected = json!([
        {"newValue": 500, "newType": "number"},
        {"previousValue": 500, "previousType": "number", "newValue": null, "newType": "null"},
        {"previousValue": null, "previousType": "null", "newValue": "/w==", "newType": "binary"},
        {"previousValue": "/w==", "previousType": "binary"},
        {"newValue": "again", "newType": "string"},
    ]);
    assert_eq!(changes(&dev, "rate").await, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn change_set_shows_values_when_published_and_undone() {
    let (_cluster, ada, bob) = cluster_with_admins().await;
    ada.put_namespace("/app", json!({})).await;
    let set = json!({"namespace": "/app", "changes": [{"key": "a", "text": "one"}, {"key": "b", "text": "two"}],
        "undoWindow": "1h"});
    let request = ada.post("/publish-requests", set).await.json();
    approve_latest(&bob).await;

    let page = ada.get("/audit?values=true&order=oldest").await;
    page.assert_status(200);
    let page = page.json();
    let events = page["items"].as_array().expect("items");
    assert_eq!(events[0]["actor"]["type"], "system");
    let summary = |event: &Value| {
        let value = event["change"].get("newValue")?;
        Some(json!([event["action"], event["actor"]["type"], value]))
    };
    let with_values: Vec<_> = events.iter().filter_map(summary).collect();
    let published = |value| json!(["config.published", "user", value]);
    assert_eq!(with_values, [published("one"), published("two")]);

    ada.decide(&request, "undo").await.assert_status(200);
    let page = ada.get("/admin/audit/app?values=true&limit=1").await.json();
    let event = &page["items"][0];
    assert_eq!(event["action"], "config.rolled-back");
    assert_eq!(event["change"]["previousValue"], "two");
    assert_eq!(event["change"].get("newValue"), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_and_draft_events_gain_only_actor_type() {
    let dev = DevNode::start().await;
    dev.create_namespace("/shop", json!({"inherit": true})).await;
    dev.api.put("/schemas/shop", json!({})).await.assert_status(200);
    dev.api.put("/drafts/shop/rate", 1).await.assert_status(200);
    dev.api.delete("/drafts/shop/rate").await.assert_status(204);
    // The namespace's creation, which is older, gains its settings.
    let query = "/audit/shop?order=oldest&after=evt_3_0";
    let plain = dev.api.get(query).await;
    assert_eq!(plain.item_fields("action").len(), 3);
    let with_values = dev.api.get(&format!("{query}&values=true")).await;
    assert_eq!(with_values.text.replace("\"type\":\"service\",", ""), plain.text);
    assert_ne!(with_values.text, plain.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn page_without_values_has_only_hashed_fields() {
    let dev = DevNode::start().await;
    put(&dev, "/rate", 500).await;
    let plain = dev.api.get("/audit").await;
    let events: Result<Vec<AuditEvent>, _> = serde_json::from_value(plain.json()["items"].clone());
    let events = serde_json::to_string(&events.expect("no unknown fields")).expect("JSON");
    plain.assert_contains(&events);
    assert_eq!(dev.api.get("/audit?values=false").await.text, plain.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_versions_are_masked() {
    let dev = DevNode::start().await;
    let schema = schema(&json!({"token": {"x-confman-encrypted": true}, "pin": {"x-confman-sensitive": true}}));
    dev.create_namespace("/vault", json!({"inherit": true, "schema": schema}))
        .await;
    let expected = json!([
        {"newValueOmitted": "secret"},
        {"previousValueOmitted": "secret", "newValueOmitted": "secret"},
    ]);
    for key in ["token", "pin"] {
        put(&dev, &format!("/vault/{key}"), "hunter1").await;
        put(&dev, &format!("/vault/{key}"), "hunter2").await;
        assert_eq!(changes(&dev, key).await, expected, "{key}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_versions_stay_masked_after_schema_removal() {
    let (_cluster, ada, bob) = cluster_with_admins().await;
    let schema = schema(&json!({"pin": {"x-confman-sensitive": true}}));
    let created = ada.put("/namespaces/app", json!({"governance": {"schema": schema}}));
    created.await.assert_status(200);
    let request = json!({"namespace": "/app", "key": "pin", "text": "hunter1"});
    ada.post("/publish-requests", request).await.assert_status(201);
    approve_latest(&bob).await;
    let removal = ada.put("/namespaces/app:schema", json!({"schema": null})).await;
    removal.assert_status(202);
    approve_latest(&bob).await;
    let page = ada.get("/audit/app?values=true&action=config.published").await;
    assert_eq!(page.item_fields("change")[0]["newValueOmitted"], "secret");
}

#[tokio::test(flavor = "multi_thread")]
async fn typed_client_preserves_values_and_hashed_event() {
    let dev = DevNode::start().await;
    put(&dev, "/rate", Value::Null).await;
    put(&dev, "/rate", json!({"a": [0.1, 9_007_199_254_740_991_u64]})).await;
    let url = format!("http://{}", dev.node.addresses().http);
    let client = typed_client(&[url], &dev.key, Duration::from_secs(30));
    let (root, query, paging) = (NamespacePath::root(), AuditQuery::default(), Paging::default());
    let plain = client.list_audit_events(&root, &query, AuditOrder::NewestFirst, &paging);
    let plain = plain.await.expect("a page").items;
    let page = client.list_audit_events_with_values(&root, &query, AuditOrder::NewestFirst, &paging);
    let items = page.await.expect("a page").items;
    let hashed = items.iter().map(|item| &item.event);
    assert!(hashed.eq(plain.iter().map(|view| &view.0)));
    let shown = |side: &Option<AuditValue>| match side {
        Some(AuditValue::Shown { value, .. }) => Some(value.get().to_owned()),
        Some(AuditValue::Omitted(_)) | None => None,
    };
    assert_eq!(items[0].actor_type, ActorType::Service);
    assert_eq!(shown(&items[0].previous).as_deref(), Some("null"));
    assert_eq!(shown(&items[0].new).as_deref(), Some(r#"{"a":[0.1,9007199254740991]}"#));
    assert!(items[1].previous.is_none());
}

#[tokio::test(flavor = "multi_thread")]
async fn plain_versions_are_masked_once_key_becomes_secret() {
    let dev = DevNode::start().await;
    for path in ["/shop", "/shop/eu", "/shop-two"] {
        dev.create_namespace(path, json!({"inherit": true})).await;
    }
    for path in ["/shop/own", "/shop/inherited", "/shop/public"] {
        put(&dev, path, "hunter1").await;
    }
    for (namespace, key) in [("/shop", "own"), ("/shop/eu", "inherited"), ("/shop-two", "public")] {
        let binding = json!({"schema": schema(&json!({key: {"x-confman-sensitive": true}}))});
        let bound = dev.api.put(&format!("/namespaces{namespace}:schema"), binding).await;
        bound.assert_status(200);
    }
    let masked = json!([{"newValueOmitted": "secret"}]);
    assert_eq!(changes(&dev, "own").await, masked);
    assert_eq!(changes(&dev, "inherited").await, masked);
    assert_eq!(changes(&dev, "public").await[0]["newValue"], "hunter1");
}

#[tokio::test(flavor = "multi_thread")]
async fn versions_dropped_by_retention_are_marked_expired() {
    let dev = DevNode::start().await;
    let governance = json!({"inherit": true, "historyRetention": {"versions": 2, "days": 0}});
    dev.create_namespace("/shop", governance).await;
    put(&dev, "/shop/rate", 1).await;
    dev.api.delete("/config/shop/rate").await.assert_status(200);
    for value in 2..=4 {
        put(&dev, "/shop/rate", value).await;
    }
    let expected = json!([
        {"newValueOmitted": "expired"},
        {"previousValueOmitted": "expired"},
        {"newValueOmitted": "expired"},
        {"previousValueOmitted": "expired", "newValue": 3, "newType": "number"},
        {"previousValue": 3, "previousType": "number", "newValue": 4, "newType": "number"},
    ]);
    assert_eq!(changes(&dev, "rate").await, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn large_values_shorten_pages_without_losing_events() {
    let dev = DevNode::start().await;
    for digit in 1..=6 {
        put(&dev, "/big", digit.to_string().repeat(1_000_000)).await;
    }
    for (order, expected) in [("oldest", [1, 2, 3, 4, 5, 6]), ("newest", [6, 5, 4, 3, 2, 1])] {
        let query = format!("/audit?values=true&key=big&order={order}");
        let (mut versions, mut next) = (Vec::new(), Some(query.clone()));
        while let Some(path) = next {
            let page = dev.api.get(&path).await;
            page.assert_status(200);
            assert!(page.text.len() < 6 << 20, "{} bytes", page.text.len());
            let page = page.json();
            for event in page["items"].as_array().expect("items") {
                assert!(event["change"]["newValue"].is_string());
                versions.push(event["change"]["newVersion"].clone());
            }
            let cursor = page["pagination"]["nextCursor"].as_str();
            next = cursor.map(|cursor| format!("{query}&cursor={cursor}"));
        }
        assert_eq!(versions, expected, "{order}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn values_require_viewer_role_in_event_namespace() {
    let tree = AppsTree::new().await;
    let page = tree.cluster.api(0).get("/audit/apps?values=true&key=colour").await;
    page.assert_status(200);
    let changes = page.item_fields("change");
    let values: Vec<_> = changes.iter().map(|change| &change["newValue"]).collect();
    assert_eq!(values, ["red", "blue"]);
    tree.get("/audit/apps?values=true", "*/*").await.assert_status(404);
}

#[tokio::test(flavor = "multi_thread")]
async fn export_with_values_is_rejected() {
    let dev = DevNode::start().await;
    let export = |query: &str| dev.api.get(query).header("accept", "application/x-ndjson");
    let rejected = export("/audit?values=true").await;
    rejected.assert_problem(ProblemType::InvalidParameter);
    rejected.assert_field("values");
    rejected.assert_contains("export");
    assert_eq!(export("/audit?values=false").await.text, export("/audit").await.text);
    dev.api.get("/audit?values=yes").await.assert_field("values");
}
