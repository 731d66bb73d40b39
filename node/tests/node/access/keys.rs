//! Tests API keys issued by the cluster: scope, expiry, listing and revocation.

use confman_api::listing::Paging;
use confman_api::problem::ProblemType;
use confman_core::ids::{Period, Timestamp};
use confman_launcher::timer::ahead_of_timer;
use confman_node::time::now;
use serde_json::{Value, json};

use crate::api::writing::DevNode;
use crate::harness::http::{streaming_client, typed_client};

/// Starts a node with `/teams/a` and `/teams/b`, where `key:bot` and `key:teams/a/bot` are editors.
async fn setup() -> DevNode {
    let dev = DevNode::start().await;
    for path in ["/teams", "/teams/a", "/teams/b"] {
        let governance = json!({"inherit": true, "roles": {"editor": ["key:bot", "key:teams/a/bot"]}});
        dev.create_namespace(path, governance).await;
    }
    dev
}

impl DevNode {
    /// Returns the key's secret.
    async fn issue(&self, name: &str, scope: Value, expires_at: Option<Timestamp>) -> String {
        let body = json!({"name": name, "environment": "test", "scope": scope, "expiresAt": expires_at});
        let issued = self.api.post("/keys", body).await;
        issued.assert_status(201);
        assert_eq!(issued.header("cache-control"), "no-store");
        assert_eq!(issued.header("location"), format!("/api/v1/keys/{name}"));
        assert_eq!(issued.json()["principal"], format!("key:{name}"));
        issued.json()["key"].as_str().expect("the text").to_owned()
    }

    /// Creates `/shop` and returns the key of an admin whose scope is only that namespace.
    async fn shop_admin_key(&self) -> String {
        let governance = json!({"inherit": true, "roles": {"admin": ["key:shop/lead"]}});
        self.create_namespace("/shop", governance).await;
        self.issue("shop/lead", json!({"namespace": "/shop"}), None).await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn issued_key_works_only_within_its_scope() {
    let dev = setup().await;
    let key = dev.issue("teams/a/bot", json!({"namespace": "/teams/a"}), None).await;
    let bot = dev.api.with_key(&key);
    assert!(key.starts_with("confman_test_"), "{key}");
    let draft = |path: &str| format!("/drafts{path}/colour");
    bot.put(&draft("/teams/a"), "blue").await.assert_status(200);
    for outside in ["/teams", "/teams/b"] {
        let rejected = bot.put(&draft(outside), "blue").await;
        assert_eq!(rejected.status, 404, "{outside}: {}", rejected.text);
        let hidden = bot.get(&format!("/config{outside}")).await;
        assert_eq!(hidden.status, 404, "{outside}: {}", hidden.text);
    }
    let whoami = bot.get("/whoami").await.json();
    assert_eq!(whoami["principal"], "key:teams/a/bot");
    assert_eq!(whoami["credential"], "apiKey");
    assert_eq!(whoami["scope"]["namespace"], "/teams/a");
    assert_eq!(whoami["roles"], json!([{"namespace": "/teams/a", "role": "editor"}]));
}

#[tokio::test(flavor = "multi_thread")]
async fn read_only_key_cannot_write_despite_roles() {
    let dev = setup().await;
    let key = dev.issue("bot", json!({"readOnly": true}), None).await;
    let bot = dev.api.with_key(&key);
    bot.get("/config/teams/a").await.assert_status(200);
    let rejected = bot.put("/drafts/teams/a/colour", "blue").await;
    rejected.assert_problem(ProblemType::Forbidden);
}

#[tokio::test(flavor = "multi_thread")]
async fn key_is_rejected_after_expiry() {
    let (dev, bot, expiry) = ahead_of_timer(4, async |timer| {
        let dev = setup().await;
        let expiry = Period::from_secs(timer.start_seconds()).end_from(now());
        let key = dev.issue("bot", json!({}), Some(expiry)).await;
        let bot = dev.api.with_key(&key);
        let before = bot.get("/whoami").await;
        before.assert_status(200);
        assert_eq!(before.json()["expiresAt"], json!(expiry));
        (dev, bot, expiry)
    })
    .await;
    let expired = bot.get("/whoami").retry_until(401, "").await;
    assert!(expired.problem().detail.contains("expired"), "{}", expired.text);
    let body = json!({"name": "late", "environment": "test", "expiresAt": expiry});
    dev.api.post("/keys", body).await.assert_field("expiresAt");
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_are_listed_without_hashes_and_revoked_permanently() {
    let dev = setup().await;
    let key = dev.issue("teams/a/bot", json!({"namespace": "/teams/a"}), None).await;
    let bot = dev.api.with_key(&key);
    dev.issue("other", json!({}), None).await;
    assert_eq!(bot.get("/keys").await.status, 404, "an editor administers nothing");
    bot.get("/whoami").await.assert_status(200);
    let listed = dev.api.get("/keys").await;
    let names = listed.item_fields("name");
    assert_eq!(names, ["other", "teams/a/bot"]);
    assert!(listed.json()["items"][1]["lastUsedAt"].is_string(), "{}", listed.text);
    assert!(listed.json()["items"][0].get("lastUsedAt").is_none(), "{}", listed.text);
    listed.assert_omits("sha256");
    listed.assert_omits(&key);

    for taken in ["other", "dev"] {
        let body = json!({"name": taken, "environment": "test"});
        let again = dev.api.post("/keys", body).await;
        again.assert_problem(ProblemType::Conflict);
    }
    let url = format!("http://{}", dev.node.addresses().http);
    let client = typed_client(&[url], &dev.key, std::time::Duration::from_mins(1));
    client.revoke_key("teams/a/bot").await.expect("it is revoked");
    let rejected = bot.get("/whoami").await;
    rejected.assert_status(401);
    assert!(rejected.problem().detail.contains("revoked"), "{}", rejected.text);
    let page = client.list_api_keys(&Paging::default()).await.expect("a page");
    let bot = page.items.iter().find(|item| item.name == "teams/a/bot");
    assert!(bot.expect("it is still listed").revoked_at.is_some());
    let unknown = client.revoke_key("nobody").await;
    assert!(unknown.expect_err("there is no such key").is_not_found());
}

#[tokio::test(flavor = "multi_thread")]
async fn long_poll_with_revoked_key_returns_unauthorized() {
    let dev = setup().await;
    let put = |value: &'static str| dev.api.put("/config/teams/a/colour", value);
    let written = put("blue").await;
    written.assert_status(200);
    let key = dev.issue("teams/a/bot", json!({"namespace": "/teams/a"}), None).await;
    let bot = dev.api.with_key(&key);
    let path = format!("/config/teams/a/colour?wait=30s&index={}", written.index());
    let waiting = bot.get(&path);
    let revoking = async {
        confman_launcher::wait::eventually("it waits", async || {
            let metrics =
                crate::harness::http::get(&format!("http://{}/metrics", dev.node.addresses().metrics), None).await;
            let metrics = metrics.expect("an answer").text;
            let waits = metrics.lines().any(|line| line == "confman_watchers 1");
            waits.then_some(()).ok_or("nobody waits")
        })
        .await;
        let revoked = dev.api.delete("/keys/teams/a/bot").json(json!({})).await;
        assert!((200..300).contains(&revoked.status), "{}", revoked.text);
        put("red").await
    };
    let (response, _) = tokio::join!(waiting, revoking);
    response.assert_status(401);
}

#[tokio::test(flavor = "multi_thread")]
async fn stream_of_revoked_key_gets_no_later_value() {
    let dev = setup().await;
    let key = dev.issue("teams/a/bot", json!({"namespace": "/teams/a"}), None).await;
    let url = format!("http://{}/api/v1/watch/teams/a?values=true", dev.node.addresses().http);
    let stream = streaming_client().get(url).bearer_auth(key).send().await;
    let stream = stream.expect("an answer");
    let put = |value: &'static str| dev.api.put("/config/teams/a/colour", value);

    let revoked = dev.api.delete("/keys/teams/a/bot").json(json!({})).await;
    assert!((200..300).contains(&revoked.status), "{}", revoked.text);
    put("crimson").await.assert_status(200);

    let events = stream.text().await.expect("the stream ends");
    assert!(
        events.contains("unauthorized") && !events.contains("crimson"),
        "{events}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn key_listing_hides_keys_outside_caller_scope() {
    let dev = setup().await;
    let admin_key = dev.shop_admin_key().await;
    dev.issue("other", json!({}), None).await;
    let page = dev.api.with_key(&admin_key).get("/keys?limit=1").await;
    let names = page.item_fields("name");
    assert_eq!(names, ["shop/lead"], "{}", page.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn unreadable_schema_cannot_be_bound_or_dry_run() {
    let dev = setup().await;
    let schema = json!({"properties": {"colour": {"const": "what only /teams/b knows"}}});
    dev.api.put("/schemas/teams/b", schema).await.assert_status(200);
    let admin_key = dev.shop_admin_key().await;
    let binding = json!({"schema": {"stored": {"path": "/teams/b", "revision": 1}}});
    for path in ["/namespaces/shop:schema?dryRun=true", "/namespaces/shop:schema"] {
        let rejected = dev.api.with_key(&admin_key).put(path, binding.clone()).await;
        assert_eq!(rejected.status, 404, "{path}: {}", rejected.text);
    }
    let tried = dev.api.put("/namespaces/shop:schema?dryRun=true", binding);
    assert_eq!(tried.await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_command_issues_lists_revokes_and_reports_errors() {
    let dev = setup().await;
    let file = dev.dir.path().join("admin");
    std::fs::write(&file, format!("{}\n", dev.key)).expect("the file can be written");
    let url = format!("http://{}", dev.node.addresses().http);
    let keys = async |arguments: &[&str]| {
        let mut command = tokio::process::Command::new(crate::harness::cluster::NODE_BINARY);
        command.arg("keys").args(arguments).args(["--server", &url]);
        let output = command.arg("--api-key-file").arg(&file).output().await;
        let output = output.expect("the program runs");
        let text = |bytes| String::from_utf8(bytes).expect("text");
        (output.status.success(), text(output.stdout), text(output.stderr))
    };
    let issue = [
        "issue",
        "teams/a/bot",
        "--environment",
        "test",
        "--namespace",
        "/teams/a",
        "--read-only",
    ];
    let (issued, key, errors) = keys(&issue).await;
    assert!(issued, "{errors}");
    let read = dev.api.with_key(key.trim()).get("/config/teams/a").await;
    read.assert_status(200);
    let (_, listed, _) = keys(&["list"]).await;
    assert_eq!(listed, "teams/a/bot\t/teams/a\tread\tforever\n");

    let (again, _, errors) = keys(&issue).await;
    assert!(!again && errors.contains("teams/a/bot"), "{errors}");
    let (revoked, _, errors) = keys(&["revoke", "teams/a/bot"]).await;
    assert!(revoked, "{errors}");
    dev.api.with_key(key.trim()).get("/whoami").await.assert_status(401);
    let (_, listed, _) = keys(&["list"]).await;
    assert!(listed.contains("revoked"), "{listed}");
    std::fs::write(&file, &key).expect("the file can be written");
    let (rejected, _, errors) = keys(&["list"]).await;
    assert!(!rejected && errors.contains("revoked"), "{errors}");
}

#[tokio::test(flavor = "multi_thread")]
async fn unsupported_request_options_are_rejected_not_ignored() {
    let dev = setup().await;
    let age = dev.api.get("/config/teams/a?maxAge=5s").await;
    assert_eq!(age.status, 200, "a node that is alone is never behind: {}", age.text);

    let positional = dev.api.post("/namespaces", json!(["/teams/c", []])).await;
    positional.assert_problem(ProblemType::InvalidBody);
    let conditional = dev.api.post("/rollback/teams/a/colour", json!({"toVersion": 1}));
    conditional.header("if-match", "\"1\"").await.assert_field("If-Match");
    let write = dev.api.put("/config/teams/a/colour", 1);
    let once = write.header("idempotency-key", "one");
    let twice = once.header("idempotency-key", "two").await;
    twice.assert_field("Idempotency-Key");

    for (body, status) in [(1, 200), (1, 200), (2, 409)] {
        let request = dev.api.put("/config/teams/a/colour", body);
        let response = request.header("idempotency-key", "same").await;
        response.assert_status(status);
        if status == 409 {
            response.assert_problem(ProblemType::IdempotencyKeyReused);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn approving_superseded_request_explains_how_to_resubmit() {
    let dev = setup().await;
    let governance = json!({"inherit": true, "roles": {"editor": ["key:bot"]}, "workflow": {"requireApproval": true, "minApprovers": 1}});
    dev.create_namespace("/shop", governance).await;
    let [ada, bob] = ["ada", "bob"].map(|name| dev.user(name));
    // Null is a value, not a missing field.
    let body = json!({"namespace": "/shop", "key": "colour", "value": null});
    let first = ada.post("/publish-requests", &body).await;
    let second = ada.post("/publish-requests", &body).await;
    first.assert_status(201);
    second.assert_status(201);
    assert_eq!(bob.decide(&first.json(), "approve").await.json()["state"], "Published");
    let superseded = bob.decide(&second.json(), "approve").await;
    superseded.assert_status(409);
    superseded.assert_problem(ProblemType::Superseded);
    let detail = superseded.problem().detail;
    assert!(detail.contains("ask again for colour"), "{detail}");
}
