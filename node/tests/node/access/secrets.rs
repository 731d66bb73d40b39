//! Tests that secrets appear in listings and views only for authorized readers, and never in histories, diffs or
//! drafts.

use confman_api::problem::ProblemType;
use confman_core::namespace::{Governance, SchemaBinding};
use reqwest::Method;
use serde_json::json;

use crate::api::views::AppsTree;
use crate::api::writing::DevNode;
use crate::inheritance::tree::{Tree, encrypted, users};

/// Creates `/vault` with an encrypted and a sensitive key, each written twice. The stranger key is a viewer.
async fn setup() -> AppsTree {
    let tree = AppsTree::new().await;
    let schema = r#"{"properties":{"token":{"x-confman-encrypted":true},"pin":{"x-confman-sensitive":true}}}"#;
    let roles = json!({"publisher": ["key:reader"], "viewer": ["key:stranger"]});
    let governance = Governance {
        roles: serde_json::from_value(roles).expect("roles"),
        schema: Some(SchemaBinding::Inline(schema.to_owned())),
        ..Governance::inherited()
    };
    let body = tree.cluster.stamper.declare_governed("vault", "/vault", governance);
    let declared = tree.cluster.operator_client(0).declare_namespace(&body).await;
    declared.expect("root may declare");
    for (path, json) in [
        ("/vault/token", "\"hunter1\""),
        ("/vault/token", "\"hunter2\""),
        ("/vault/pin", "\"swordfish1\""),
        ("/vault/pin", "\"swordfish2\""),
    ] {
        tree.put(path, json).await;
    }
    tree
}

#[tokio::test(flavor = "multi_thread")]
async fn listings_and_views_decrypt_like_single_reads() {
    let tree = setup().await;
    let single = tree.get("/config/vault/token", "application/json").await.json();
    assert_eq!(single["value"], "hunter2");
    let listed = tree.get("/config/vault?values=true", "application/json").await.json();
    assert_eq!(listed["items"][1], single);
    assert_eq!(listed["items"][0]["value"], "swordfish2");
    let view = tree.get("/effective/vault", "application/json").await.json();
    let secrets: Vec<_> = (view["items"].as_array().expect("items").iter())
        .filter(|item| item["sensitive"] == true)
        .map(|item| (item["key"].clone(), item["value"].clone()))
        .collect();
    assert_eq!(
        secrets,
        [("pin".into(), "swordfish2".into()), ("token".into(), "hunter2".into())]
    );
    let file = tree.get("/effective/vault", "text/x-dotenv").await;
    file.assert_contains("pin=swordfish2\ntoken=hunter2\n");
    let one = tree.get("/effective/vault/token", "text/plain").await;
    assert_eq!(one.text, "hunter2");
}

#[tokio::test(flavor = "multi_thread")]
async fn machine_with_only_a_stronger_role_is_refused_also_from_caches() {
    let tree = setup().await;
    let publisher = tree.cluster.api(0);
    let viewer = publisher.with_key(&tree.cluster.stranger_key);
    for path in [
        "/api/v1/config/vault/pin",
        "/api/v1/config/vault/token?version=1",
        "/api/v1/config/vault?values=true",
        "/api/v1/effective/vault/token",
        "/api/v1/effective/vault",
        "/api/v1/effective/vault?plain=true",
        "/v1/kv/vault/?recurse",
        "/azure/vault/kv?api-version=1.0",
        "/spring/-/vault/default",
    ] {
        let granted = viewer.get_from_root(path).await;
        granted.assert_status(200);
        let mut refused = vec![publisher.get_from_root(path).await];
        let etag = granted.header("etag");
        if !etag.is_empty() {
            refused.push(publisher.get_from_root(path).header("if-none-match", etag).await);
        }
        for response in refused {
            assert_eq!(response.status, 403, "{path}: {}", response.text);
            response.assert_contains("secretReader");
        }
    }
    for path in [
        "/api/v1/effective/vault?secrets=masked",
        "/api/v1/config/vault",
        "/v1/kv/vault/?keys",
    ] {
        let response = publisher.get_from_root(path).await;
        response.assert_contains("token");
        response.assert_omits("hunter");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn person_gets_inherited_secret_only_as_secret_reader() {
    let tree = Tree::new(encrypted("pw"), json!({})).await;
    tree.publish(&tree.parent, json!({"pw": "swordfish", "port": 80})).await;
    let roles = json!({"viewer": users(&["vic"]), "secretReader": users(&["sam", "eve"])});
    tree.govern(&tree.child, json!({"roles": roles})).await;
    for (name, status) in [("sam", 200), ("eve", 200), ("vic", 403), ("amy", 403), ("bob", 403)] {
        let read = |key: &str| tree.user(name).get(&format!("/effective{}/{key}", tree.child));
        assert_eq!(read("pw").await.status, status, "{name}");
        assert_eq!(tree.spring(name).await.status, status, "{name}");
        read("port").await.assert_status(200);
    }
    let in_parent = tree.user("eve").get(&format!("/effective{}/pw", tree.parent)).await;
    in_parent.assert_problem(ProblemType::Forbidden);
    tree.user("eve").get("/whoami").await.assert_contains("secretReader");
}

#[tokio::test(flavor = "multi_thread")]
async fn history_and_diff_mask_sensitive_values() {
    let tree = setup().await;
    for key in ["token", "pin"] {
        let versions = tree.get(&format!("/history/vault/{key}?values=true"), "*/*").await;
        let difference = tree.get(&format!("/history/vault/{key}:diff"), "*/*").await;
        for response in [&versions, &difference] {
            response.assert_status(200);
            response.assert_omits("hunter");
            response.assert_omits("swordfish");
        }
        let newest = &versions.json()["items"][0];
        assert_eq!(newest["version"], 2);
        assert_eq!(newest["sensitive"], true);
        assert_eq!(newest["type"], "string");
        let difference = difference.json();
        assert_eq!((&difference["from"], &difference["to"]), (&1.into(), &2.into()));
        assert_eq!(difference["diff"]["masked"], true, "the change is reported");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn drafts_are_visible_to_editors_but_not_viewers() {
    let tree = setup().await;
    for (key, json) in [("colour", "\"green\""), ("pin", "\"swordfish3\"")] {
        let path = format!("/drafts/vault/{key}");
        let request = tree.cluster.api(0).request(Method::PUT, &path);
        request.body("application/json", json).await.assert_status(200);
    }
    let as_editor = |query: &str| tree.cluster.api(0).get(&format!("/drafts/vault{query}"));
    let first = as_editor("?limit=1").await.json();
    assert_eq!(first["items"][0]["value"], "green");
    let cursor = first["pagination"]["nextCursor"].as_str().expect("there is more");
    let rest = as_editor(&format!("?limit=1&cursor={cursor}")).await;
    let pin = &rest.json()["items"][0];
    assert_eq!((&pin["key"], &pin["sensitive"]), (&"pin".into(), &true.into()));
    rest.assert_omits("swordfish");
    for path in ["/drafts/vault", "/drafts/vault/colour", "/drafts/vault/none"] {
        assert_eq!(tree.get(path, "*/*").await.problem().status, 404, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_encryption_key_rejects_secrets_but_allows_references() {
    let mut tree = setup().await;
    tree.cluster.kill(0);
    std::fs::remove_file(tree.cluster.encryption_keys_path()).expect("the keys were there");
    tree.cluster.start_ready(0).await;
    let api = tree.cluster.api(0);
    let plain = api.put("/config/vault/token", "hunter3").await;
    plain.assert_problem(ProblemType::ValidationFailed);
    assert!(plain.text.contains("sealing"), "it says which setting: {}", plain.text);
    plain.assert_omits("hunter");
    let path = "/config/vault/token?type=secret-ref";
    let reference = api.put_text(path, "vault://payments/stripe#key").await;
    reference.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn new_encryption_key_is_loaded_without_restart() {
    let mut tree = setup().await;
    let file = tree.cluster.encryption_keys_path();
    let old = std::fs::read_to_string(&file).expect("the keys are there");
    let next = "next:HxwdGhsYGRYXFBUSExAREA8ODQwLCgkIBwYFBAMCAQA=\n";
    std::fs::write(&file, format!("{next}{old}")).expect("the keys can be written");
    tree.cluster
        .wait_logged(0, "the encryption key for secret values has changed")
        .await;
    // After a kill, a stale read may precede the replay of the last write.
    let path = "/config/vault/token?consistency=linearizable";
    let token = async |tree: &AppsTree| tree.get(path, "text/plain").await.text;
    assert_eq!(token(&tree).await, "hunter2", "of the key before");
    tree.put("/vault/token", "\"hunter3\"").await;
    // The new key alone decrypts the value that was written after the reload.
    tree.cluster.kill(0);
    std::fs::write(&file, next).expect("the keys can be written");
    tree.cluster.start_ready(0).await;
    assert_eq!(token(&tree).await, "hunter3");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_op_request_hides_secret_reference() {
    let dev = DevNode::start().await;
    let schema = json!({"properties": {"pin": {"x-confman-sensitive": true}}});
    dev.create_namespace("/vault", json!({"schema": {"inline": schema.to_string()}}))
        .await;
    for path in ["/config/vault/pin", "/drafts/vault/pin"] {
        let path = format!("{path}?type=secret-ref");
        let written = dev.api.put_text(&path, "vault://team/swordfish").await;
        written.assert_status(200);
    }
    let body = json!({"namespace": "/vault", "key": "pin"});
    let opened = dev.api.post("/publish-requests", body).await;
    assert_eq!(opened.json()["state"], "Published", "{}", opened.text);
    opened.assert_omits("swordfish");
}
