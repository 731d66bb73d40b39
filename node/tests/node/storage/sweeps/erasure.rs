//! Tests that an erasure leaves no copy on any member or in a new backup, and changes nothing else.

use std::path::Path;
use std::process::Command;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_launcher::processes::workspace_binary;
use reqwest::Method;
use serde_json::{Value, json};

use super::files::{Decoded, large_value, wait_gone, wait_stored};
use super::{Admins, start, version, wait_purged};
use crate::harness::bodies::request_path;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::disk::{files_with, marker};
use crate::harness::http::HttpRequest;
use crate::observability::audit::assert_verify;
use crate::storage::recovery::{
    self, assert_audit_chain_valid, assert_succeeded, back_up, file_url, new_cluster, run_node_command,
};

const ERASED: [&str; 5] = ["small", "large", "reason", "rejected", "comment"];

/// Submits and decides with idempotency keys, so that the stored responses are copies too.
async fn decide_once(admins: &Admins, name: &str, mut body: Value, action: &str) -> Value {
    body["namespace"] = json!("/app");
    let submission = admins.ada.post("/publish-requests", body);
    let submitted = submission.header("idempotency-key", name).await;
    submitted.assert_status(201);
    let decision = admins.bob.decide(&submitted.json(), action);
    let decided = decision.header("idempotency-key", name).await;
    decided.assert_status(200);
    decided.json()
}

fn add_comment(admins: &Admins, request: &Value) -> HttpRequest {
    let path = format!("{}/comments", request_path(request));
    let comment = admins.ada.post(&path, json!({"comment": marker("comment")}));
    comment.header("idempotency-key", "comment-once")
}

/// Writes the markers before and after a snapshot. Returns the targets, and the request with the reason and comment.
async fn paste_secrets(cluster: &Cluster, admins: &Admins) -> (Value, Value) {
    admins.govern("/app", json!({})).await;
    let small = json!({"key": "password", "value": marker("small")});
    decide_once(admins, "small", small, "approve").await;
    let large = json!({"key": "keystore", "binary": STANDARD.encode(large_value(&marker("large")))});
    decide_once(admins, "large", large, "approve").await;
    let explained = json!({"key": "colour", "value": marker("kept"), "reason": marker("reason")});
    let explained = decide_once(admins, "reason", explained, "approve").await;
    let draft = admins.ada.put("/drafts/app/copy", marker("small")).await;
    draft.assert_status(200);
    cluster.wait_all_applied(draft.index()).await;
    for node in 0..3 {
        let snapshot = cluster.api(node).request(Method::POST, "/admin/snapshot").await;
        snapshot.assert_status(200);
    }

    let rejected = json!({"key": "token", "value": marker("rejected")});
    let rejected = decide_once(admins, "rejected", rejected, "reject").await;
    add_comment(admins, &explained).await.assert_status(201);
    admins
        .publish("/app", json!({"password": "clean", "keystore": null}))
        .await;
    let targets = json!([
        version("/app", "password", 1),
        version("/app", "keystore", 1),
        {"kind": "values", "requestId": rejected["id"]},
        {"kind": "reason", "requestId": explained["id"]},
        {"kind": "comment", "requestId": explained["id"], "number": 1},
    ]);
    (targets, explained)
}

/// Shows that the search of the bytes finds the markers in each kind of file.
async fn assert_bytes_are_found(cluster: &Cluster, backups: &Path) {
    for dir in (0..3).map(|node| cluster.data_dir(node)) {
        for name in ERASED {
            wait_stored(&dir.join("log"), "log", &marker(name)).await;
        }
        for folder in ["state", "snapshots"] {
            for (extension, name) in [("sst", "small"), ("sst", "reason"), ("blob", "large")] {
                wait_stored(&dir.join(folder), extension, &marker(name)).await;
            }
        }
    }
    let backup = backups.join(back_up(cluster).await.name);
    for name in ERASED {
        assert!(!files_with(&backup, &[marker(name)]).is_empty(), "{name}");
    }
}

async fn assert_decoded_lacks_markers(cluster: &Cluster, node: u8) {
    let decoded = Decoded::volume(cluster, node).await;
    assert!(decoded.has(&marker("kept")), "node {node}");
    for name in ERASED {
        assert!(!decoded.has(&marker(name)), "node {node} has {name}");
    }
}

/// What an erasure must leave as it is: the served values, and who changed what, and when.
async fn read_record(cluster: &Cluster, node: u8) -> Vec<Value> {
    let read = |path: &str| cluster.api(node).get(&format!("{path}?consistency=linearizable"));
    let mut record = vec![read("/effective/app").await.json()["items"].take()];
    for key in ["password", "keystore", "colour"] {
        let history = read(&format!("/history/app/{key}")).await;
        let fields = ["version", "digest", "type", "live", "publishedAt", "publishedBy"];
        record.extend(fields.map(|field| json!(history.item_fields(field))));
    }
    record
}

async fn read_event_hashes(cluster: &Cluster, node: u8) -> Vec<Value> {
    let path = "/audit?order=oldest&limit=100&consistency=linearizable";
    cluster.api(node).get(path).await.item_fields("hash")
}

async fn assert_exports_verify(cluster: &Cluster, markers: &[String]) {
    assert_audit_chain_valid(cluster).await;
    let verifier = workspace_binary("audit-verifier").expect("the independent verifier");
    for query in ["", "?erased=true"] {
        let export = cluster.api(0).get(&format!("/audit{query}"));
        let export = export.header("accept", "application/jsonl").await;
        export.assert_status(200);
        for marker in markers {
            export.assert_omits(marker);
        }
        assert_verify(&["-"], &export.text, 0, "have an erased comment");
        let file = cluster.path("export.jsonl");
        std::fs::write(&file, &export.text).expect("the export can be written");
        assert_succeeded(&Command::new(&verifier).arg(file).output().expect("it runs"));
    }
}

async fn assert_backup_is_clean_and_restores(cluster: &Cluster, backups: &Path, record: &[Value]) {
    let (name, url) = (back_up(cluster).await.name, file_url(backups));
    let files = backups.join(cluster.id.as_str()).join(&name);
    assert!(!files_with(&files, &[marker("kept")]).is_empty());
    let found = files_with(&files, &ERASED.map(marker));
    assert!(found.is_empty(), "{found:?}");

    let mut new = new_cluster();
    let arguments = ["restore", "--backup-url", &url, "--backup", &name];
    assert_succeeded(&run_node_command(&new, &arguments, &[]));
    assert_decoded_lacks_markers(&new, 0).await;
    recovery::start(&mut new).await;
    assert_eq!(read_record(&new, 0).await, record);
    assert_audit_chain_valid(&new).await;
    let erased = new.api(0).get("/config/app/password?version=1").await;
    erased.assert_contains("was erased");
    let body = json!({"namespace": "/app", "key": "size", "value": 1});
    let submitted = new.api(0).post("/publish-requests", body).await;
    submitted.assert_status(201);
    wait_purged(&new, &json!({"index": submitted.index()})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn erasure_leaves_no_copy_on_any_member_or_in_new_backup() {
    let backups = tempfile::tempdir().expect("a temporary folder");
    let settings = Settings::nodes(3).with_env("CONFMAN_BACKUP_URL", file_url(backups.path()));
    let (mut cluster, tokens) = start(settings).await;
    let (leader, down) = (cluster.leader().await, cluster.follower().await);
    let admins = Admins::new(&cluster, &tokens, leader);
    let (targets, explained) = paste_secrets(&cluster, &admins).await;
    assert_bytes_are_found(&cluster, &backups.path().join(cluster.id.as_str())).await;
    let (record, hashes) = (
        read_record(&cluster, leader).await,
        read_event_hashes(&cluster, leader).await,
    );
    cluster.kill(down);
    let decoded = Decoded::volume(&cluster, down).await;
    for name in ERASED {
        assert!(decoded.has(&marker(name)), "decoding finds {name}");
    }

    let erasure = admins.erase("/app", targets).await;
    let end = admins.wait_finished().await;
    let markers = ERASED.map(marker);
    // The others do not wait for the member that is down.
    wait_purged(&cluster, &end).await;
    wait_gone(&cluster, &markers).await;
    cluster.start_ready(down).await;
    wait_purged(&cluster, &end).await;
    wait_gone(&cluster, &markers).await;

    let replacement = format!("[erased by {}]", erasure["id"].as_str().expect("an ID"));
    for node in 0..3 {
        assert_eq!(read_record(&cluster, node).await, record, "node {node}");
        assert!(read_event_hashes(&cluster, node).await.starts_with(&hashes));
        let request = cluster.api(node).get(&request_path(&explained)).await.json();
        assert_eq!(request["reason"], replacement);
        assert_eq!(request["value"], marker("kept"));
        cluster.api(node).get("/drafts/app/copy").await.assert_status(404);
        assert!(!markers.iter().any(|it| cluster.log(node).contains(it.as_str())));
    }
    assert_exports_verify(&cluster, &markers).await;
    assert_backup_is_clean_and_restores(&cluster, backups.path(), &record).await;
    for node in 0..3 {
        cluster.kill(node);
        assert_decoded_lacks_markers(&cluster, node).await;
    }
}
