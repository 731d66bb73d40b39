//! Tests that a refusal names its field or key in the manual's words, whatever was wrong with the input.

use reqwest::Method;
use serde_json::{Value, json};

use super::writing::DevNode;

/// Parts of regular expressions, parser positions, routes and Rust types.
const JARGON: [&str; 12] = [
    "[a-z",
    "[A-Z",
    "[0-9",
    "{1,",
    "at line",
    "column",
    "/api/v1",
    "POST ",
    "PUT ",
    "expected struct",
    "expected u",
    "for is invalid",
];

/// Bodies that are accepted as they are.
fn valid_requests() -> [(Method, &'static str, Value); 4] {
    let changes = json!([{"key": "a", "secretRef": "env://A"}, {"key": "b", "binary": "AA=="}]);
    let request = json!({"namespace": "/shop", "changes": changes, "expiresAfter": "1h", "standby": "kill"});
    let scope = json!({"namespace": "/shop", "readOnly": true});
    let webhook = json!({"name": "chat", "url": "https://chat.invalid/", "secret": "chat", "format": "slack"});
    let governance = json!({
        "roles": {"viewer": ["user:ada"]},
        "workflow": {"requireApproval": true, "minApprovers": 1, "maxUndoWindow": "1h"},
    });
    [
        (Method::POST, "/publish-requests?dryRun=true", request),
        (
            Method::POST,
            "/keys",
            json!({"name": "shop/bot", "environment": "test", "scope": scope, "expiresAt": null}),
        ),
        (
            Method::PUT,
            "/namespaces/hooks:webhooks",
            json!({"webhooks": [webhook]}),
        ),
        (
            Method::POST,
            "/namespaces",
            json!({"path": "/new", "settings": {"governance": governance}}),
        ),
    ]
}

/// Lists the JSON pointer of everything inside `value`.
fn pointers(value: &Value, prefix: &str) -> Vec<String> {
    let children: Vec<(String, &Value)> = match value {
        Value::Object(members) => members
            .iter()
            .map(|(name, it)| (format!("{prefix}/{name}"), it))
            .collect(),
        Value::Array(items) => items
            .iter()
            .enumerate()
            .map(|(at, it)| (format!("{prefix}/{at}"), it))
            .collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => Vec::new(),
    };
    let mut all = Vec::new();
    for (pointer, child) in children {
        all.extend(pointers(child, &pointer));
        all.push(pointer);
    }
    all
}

fn assert_plain(text: &str) {
    assert!(!JARGON.iter().any(|quote| text.contains(quote)), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn refusal_of_any_bad_member_is_in_plain_words() {
    let dev = DevNode::start().await;
    let reviewed = json!({"workflow": {"requireApproval": true, "minApprovers": 1}});
    dev.create_namespace("/shop", reviewed).await;
    dev.create_namespace("/hooks", json!({})).await;

    let (ada, mut refused) = (dev.user("ada"), 0);
    for (method, path, valid) in valid_requests() {
        for pointer in pointers(&valid, "") {
            for bad in [json!("/Not Valid!"), json!(-1), json!([{}]), json!({"x": 1})] {
                let mut body = valid.clone();
                *body.pointer_mut(&pointer).expect("a member") = bad;
                let response = ada.request(method.clone(), path).json(&body).await;
                if response.status < 400 {
                    continue;
                }

                refused += 1;
                let problem = response.problem();
                assert_plain(&format!("{} {}", problem.detail, problem.limit.unwrap_or_default()));
                let field = problem.field.unwrap_or_default();
                let names_key = problem.detail.starts_with("a: ") || problem.detail.starts_with("b: ");
                assert!(
                    names_key || problem.detail.contains(&field),
                    "{body}: {}",
                    response.text
                );
            }
        }
        let accepted = ada.request(method, path).json(&valid).await;
        assert!(accepted.status < 300, "{path}: {}", accepted.text);
    }
    assert!(refused > 100, "{refused}");

    let broken = ada
        .request(Method::POST, "/keys")
        .body("application/json", "{\"name\": ");
    for response in [
        broken.await,
        ada.put("/config/shop/colour", "red").await,
        ada.get("/config/Shop/colour").await,
        ada.get("/publish-requests/no!id").await,
        ada.get("/audit/shop?from=yesterday").await,
    ] {
        let problem = response.problem();
        assert_plain(&format!("{} {}", problem.detail, problem.limit.unwrap_or_default()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_value_among_many_is_named_by_its_key() {
    let dev = DevNode::start().await;
    let changes = json!([{"key": "colour", "value": "red"}, {"key": "logo", "binary": "not base64"}]);
    let body = json!({"namespace": "/", "changes": changes});
    let refused = dev.api.post("/publish-requests", body).await;
    assert!(refused.problem().detail.starts_with("logo: "), "{}", refused.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn node_without_webhook_secrets_names_its_missing_flag() {
    let dev = DevNode::start().await;
    dev.create_namespace("/shop", json!({})).await;
    let webhook = json!({"name": "chat", "url": "https://chat.invalid/", "secret": "chat"});
    let (ada, path) = (dev.user("ada"), "/namespaces/shop:webhooks");
    ada.put(path, json!({"webhooks": [webhook]})).await.assert_status(200);
    ada.get(path).await.assert_contains("without --webhook-secrets-dir");
}

#[tokio::test(flavor = "multi_thread")]
async fn audit_log_of_deleted_namespace_is_read_with_a_role_above_it() {
    let dev = DevNode::start().await;
    dev.create_namespace("/shop", json!({"roles": {"viewer": ["key:bot"]}}))
        .await;
    let issued = dev
        .api
        .post("/keys", json!({"name": "bot", "environment": "test"}))
        .await;
    let bot = dev.api.with_key(issued.json()["key"].as_str().expect("a key"));
    bot.get("/audit/shop").await.assert_status(200);

    let deleted = dev.api.delete("/namespaces/shop").await;
    assert!(deleted.status < 300, "{}", deleted.text);
    dev.api.get("/audit/shop").await.assert_contains("namespace.deleted");
    bot.get("/audit/shop").await.assert_status(404);
    dev.api.get("/audit/never").await.assert_status(404);
}
