//! Tests that an encryption key can be retired without any reader noticing.

use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value, json};

use super::files::{Decoded, wait_gone, wait_stored};
use super::{Admins, start, wait_purged};
use crate::harness::bodies::{changes, schema};
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::disk::marker;
use crate::harness::streams::WatchRequest;
use crate::storage::recovery::assert_audit_chain_valid;

const NEXT_KEY: &str = "next:HxwdGhsYGRYXFBUSExAREA8ODQwLCgkIBwYFBAMCAQA=\n";

fn encrypting(keys: &[&str]) -> Value {
    let properties = keys.iter().map(|key| (*key, json!({"x-confman-encrypted": true})));
    schema(json!({"properties": properties.collect::<Value>()}))
}

/// Writes two encrypted versions, two that stay plain after their key is marked, a draft, and the open request that it
/// returns.
async fn write_secrets(admins: &Admins) -> Value {
    let keys = ["password", "proposed", "drafted", "late"];
    admins.govern("/vault", encrypting(&keys[..3])).await;
    for name in ["old", "live"] {
        let values = json!({"password": name, "late": marker(name)});
        admins.publish("/vault", values).await;
    }
    admins.govern("/vault", encrypting(&keys)).await;
    let draft = admins.ada.put("/drafts/vault/drafted", "a draft").await;
    draft.assert_status(200);
    let proposal = changes(json!({"proposed": "a proposal"}));
    admins.submit("/vault", proposal).await
}

/// The entity tags and bodies that readers get.
async fn read_all(cluster: &Cluster) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for (path, accept) in [
        ("/config/vault/password", "application/json"),
        ("/config/vault/password?version=1", "application/json"),
        ("/config/vault/late", "text/plain"),
        ("/config/vault/late?version=1", "text/plain"),
        ("/effective/vault", "text/x-dotenv"),
        ("/history/vault/password", "application/json"),
        ("/history/vault/late", "application/json"),
    ] {
        let response = cluster.api(0).get(path).header("accept", accept).once().await;
        response.assert_status(200);
        found.push((response.header("etag").to_owned(), response.text));
    }
    found
}

/// The usage of the next key and of the first one, and the plain values.
async fn count(admins: &Admins) -> [Value; 3] {
    let listed = admins.ada.get("/admin/encryption-keys?namespace=/vault").await;
    assert_eq!(listed.item_fields("name"), ["next", "first"]);
    assert_eq!(listed.item_fields("current"), [true, false]);
    let keys = listed.json();
    assert_eq!(keys["reencrypting"], false);
    [&keys["items"][0]["usage"], &keys["items"][1]["usage"], &keys["plain"]].map(Value::clone)
}

async fn reencrypt_while_reading(cluster: &Cluster, admins: &Admins) {
    let before = read_all(cluster).await;
    let is_done = AtomicBool::new(false);
    let reader = async {
        while !is_done.load(Ordering::Relaxed) {
            assert_eq!(read_all(cluster).await, before);
        }
    };
    let rotation = async {
        admins.reencrypt("/vault").await;
        wait_purged(cluster, &admins.wait_finished().await).await;
        is_done.store(true, Ordering::Relaxed);
    };
    tokio::join!(reader, rotation);
    assert_eq!(read_all(cluster).await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn old_key_can_be_removed_after_unnoticed_reencryption() {
    let (mut cluster, tokens) = start(Settings::nodes(1)).await;
    let admins = Admins::new(&cluster, &tokens, 0);
    admins.grant_secrets().await;
    let open = write_secrets(&admins).await;
    let plain = ["old", "live"].map(marker);
    for marker in &plain {
        wait_stored(&cluster.data_dir(0), "log", marker).await;
    }
    let file = cluster.encryption_keys_path();
    let first = std::fs::read_to_string(&file).expect("the keys are there");
    std::fs::write(&file, format!("{NEXT_KEY}{first}")).expect("the keys can be written");
    cluster
        .wait_logged(0, "the encryption key for secret values has changed")
        .await;
    let before = count(&admins).await;
    assert_eq!(before.each_ref().map(|it| it["versions"].clone()), [0, 2, 2]);
    assert!(before[1]["otherCopies"].as_u64() >= Some(4), "{before:?}");

    let (mut watch, _) = WatchRequest::new(&cluster, "/vault").open(&cluster).await;
    reencrypt_while_reading(&cluster, &admins).await;
    admins.publish("/vault", json!({"last": true})).await;
    assert_eq!(watch.next().await.expect("an event").data["key"], "last");
    let [next, first, unencrypted] = count(&admins).await;
    let none = json!({"versions": 0, "otherCopies": 0});
    assert_eq!((&next["versions"], &first, &unencrypted), (&json!(4), &none, &none));
    wait_gone(&cluster, &plain).await;

    let served = read_all(&cluster).await;
    cluster.kill(0);
    let decoded = Decoded::volume(&cluster, 0).await;
    assert!(decoded.has(r#"key_id: "next""#) && !decoded.has(r#"key_id: "first""#));
    assert!(!plain.iter().any(|marker| decoded.has(marker)));
    std::fs::write(&file, NEXT_KEY).expect("the keys can be written");
    cluster.start_ready(0).await;
    // Waits until the log has been replayed.
    admins.ada.get("/config?consistency=linearizable").await;
    assert_eq!(read_all(&cluster).await, served);

    admins.approve(&open).await;
    let rollback = json!({"key": "password", "operation": "Rollback", "toVersion": 1});
    for body in [json!({"key": "drafted"}), rollback] {
        admins.approve(&admins.submit("/vault", body).await).await;
    }
    for (key, value) in [("proposed", "a proposal"), ("drafted", "a draft"), ("password", "old")] {
        let read = admins.ada.get(&format!("/config/vault/{key}")).await;
        assert_eq!(read.json()["value"], value, "{}", read.text);
    }
    assert_audit_chain_valid(&cluster).await;
}
