//! Canary test for secret leaks: writes known secrets through every write route, then searches all outputs and files
//! for them.

use base64::Engine as _;
use confman_core::access::Role;
use confman_launcher::wait::eventually;
use serde_json::{Value, json};

use crate::approval::workflow::APPS;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::disk::is_on_disk;
use crate::harness::streams::WatchRequest;
use crate::observability::metrics::scrape;
use crate::storage::recovery::{back_up, new_cluster, output_text, run_node_command, start, start_with_backups};

/// Encrypted before it enters the log.
const ENCRYPTED: &str = "canary-kestrel-7f3a";
/// Stored in plain text, but returned only by a read of its key.
const SENSITIVE: &str = "canary-merlin-19be";
/// Values that violate the schema: one for the encrypted key, one for the sensitive key.
const REJECTED: [&str; 2] = ["canary-hobby-c0d4", "canary-harrier-5e11"];

async fn setup() -> Cluster {
    let mut cluster = Cluster::prepare(Settings::nodes(1).direct_writes().early_snapshots());
    set_encryption_key(&cluster, "first", 7);
    cluster.start_node(0);
    let cluster = cluster.ready(|_| {}).await;
    cluster.declare(APPS, "/apps", &[(Role::Admin, "key:reader")]).await;
    cluster
}

/// Replaces the cluster's encryption keys with one key made of `byte` repeated 32 times.
fn set_encryption_key(cluster: &Cluster, name: &str, byte: u8) {
    let key = base64::engine::general_purpose::STANDARD.encode([byte; 32]);
    std::fs::write(cluster.encryption_keys_path(), format!("{name}:{key}\n")).expect("the key can be written");
}

/// Creates a namespace whose schema marks `sealed` as encrypted and `masked` as sensitive.
async fn create_vault(cluster: &Cluster, path: &str, workflow: Value) {
    let schema = json!({"properties": {
        "sealed": {"x-confman-encrypted": true, "type": "string", "pattern": "^canary-kestrel"},
        "masked": {"x-confman-sensitive": true, "type": "string", "pattern": "^canary-merlin"},
    }});
    let governance = json!({"inherit": true, "roles": {"viewer": ["key:reader"]}, "workflow": workflow,
        "schema": {"inline": schema.to_string()}});
    let body = json!({"path": path, "settings": {"governance": governance}});
    cluster.api(0).post("/namespaces", body).await.assert_status(201);
}

fn assert_no_secrets(outputs: &[(String, String)]) {
    for (output, text) in outputs {
        assert!(!text.is_empty(), "{output} is empty");
        for secret in [ENCRYPTED, SENSITIVE, REJECTED[0], REJECTED[1]] {
            assert!(!text.contains(secret), "{output} leaks {secret}: {text}");
            let coded = base64::engine::general_purpose::STANDARD.encode(secret);
            assert!(
                !text.contains(coded.trim_end_matches('=')),
                "{output} leaks {secret} in base64"
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn secrets_never_leak_into_outputs_or_files() {
    let cluster = setup().await;
    let api = cluster.api(0);
    let open = json!({"requireApproval": false, "minApprovers": 1});
    let reviewed = json!({"requireApproval": true, "minApprovers": 1});
    create_vault(&cluster, "/apps/open", open).await;
    create_vault(&cluster, "/apps/reviewed", reviewed).await;
    let watched = "/apps?recursive=true&types=values,workflow,governance&values=true";
    let (mut stream, _) = WatchRequest::new(&cluster, watched).open(&cluster).await;

    let mut outputs: Vec<(String, String)> = Vec::new();
    for (key, secret, wrong) in [("sealed", ENCRYPTED, REJECTED[0]), ("masked", SENSITIVE, REJECTED[1])] {
        let path = format!("/config/apps/open/{key}");
        for secret in [format!("{secret}-first"), secret.to_owned()] {
            let written = api.put(&path, secret).await;
            assert_eq!(written.status, 200, "{key}: {}", written.text);
            outputs.push((format!("write of {key}"), written.text));
        }
        assert_eq!(api.get(&path).await.json()["value"], secret, "a read returns it");
        let again = json!({"namespace": "/apps/open", "key": key, "value": secret});
        let again = api.post("/publish-requests", again).await;
        again.assert_status(201);
        assert_eq!(again.json()["sensitive"], true, "{}", again.text);
        outputs.push((format!("request for the {key} that is live"), again.text));
        // Rejections must not echo the secret either: first a schema violation, then a missing approval.
        let rejected = api.put(&path, wrong).await;
        rejected.assert_status(422);
        outputs.push((format!("violation of {key}"), rejected.text));
        let direct = api.put(&format!("/config/apps/reviewed/{key}"), secret).await;
        direct.assert_status(409);
        outputs.push((format!("direct write of {key}"), direct.text));

        let draft = api.put(&format!("/drafts/apps/reviewed/{key}"), secret).await;
        draft.assert_status(200);
        let body = json!({"namespace": "/apps/reviewed", "key": key, "reason": "because"});
        let submitted = api.post("/publish-requests", body).await;
        submitted.assert_status(201);
        let id = submitted.json()["id"].as_str().expect("an id").to_owned();
        let approved = api.post(&format!("/publish-requests/{id}/approve"), json!({})).await;
        assert!(approved.status >= 400, "a key approves nothing: {}", approved.text);
        let request = api.get(&format!("/publish-requests/{id}")).await;
        outputs.push((format!("request for {key}"), request.text));
        outputs.push((format!("submission of {key}"), submitted.text));
        outputs.push((format!("approval of {key}"), approved.text));
    }
    for path in [
        "/audit/apps?limit=1000",
        "/config/apps/open/masked:meta",
        "/config/apps?recursive=true",
        "/config/apps/open",
        "/namespaces",
        "/namespaces/apps/open",
        "/namespaces/apps/open:schema",
        "/schemas/apps",
        "/whoami",
        "/openapi.json",
    ] {
        outputs.push((path.to_owned(), api.get(path).await.text));
    }
    let metrics = scrape(&cluster, 0).await;
    outputs.push(("metrics".to_owned(), metrics.expect("an answer").text));
    // Read six events, as many as the four writes and two submissions produce.
    for _ in 0..6 {
        let event = stream.next().await.expect("the stream goes on");
        outputs.push(("watch".to_owned(), event.data.to_string()));
    }
    outputs.push(("log".to_owned(), cluster.log(0)));
    assert_no_secrets(&outputs);
    // Search the log, state and snapshots. Finding the merely sensitive value proves that the search works.
    let dir = cluster.data_dir(0);
    eventually("the state is on disk", async || {
        is_on_disk(&dir, SENSITIVE).then_some(()).ok_or("not yet")
    })
    .await;
    for secret in [ENCRYPTED, REJECTED[0]] {
        assert!(!is_on_disk(&dir, secret), "{secret} is on disk");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_stays_encrypted_and_needs_original_key() {
    let (backups, backup_url, old) = start_with_backups(Settings::nodes(1)).await;
    create_vault(&old, "/vault", json!({"requireApproval": false, "minApprovers": 1})).await;
    // Put one version in the snapshot and one in the log after it.
    for when in ["early", "late"] {
        for (key, secret) in [("sealed", ENCRYPTED), ("masked", SENSITIVE)] {
            let value = json!(format!("{secret}-{when}"));
            let written = old.api(0).put(&format!("/config/vault/{key}"), value).await;
            written.assert_status(200);
        }
        if when == "early" {
            old.api(0).post("/admin/snapshot", json!({})).await.assert_status(200);
        }
    }
    let backup = back_up(&old).await;
    let dir = backups.path().join(old.id.as_str()).join(backup.name);
    assert!(!is_on_disk(&dir, ENCRYPTED), "the backup leaks a secret");
    for part in ["snapshot", "log"] {
        // Finding the merely sensitive value proves that the search works.
        assert!(is_on_disk(&dir.join(part), SENSITIVE), "{part}");
    }

    let mut new = new_cluster();
    let restored = run_node_command(&new, &["restore", "--backup-url", &backup_url], &[]);
    assert!(restored.status.success(), "{}", output_text(&restored));
    start(&mut new).await;
    let response = async |part: &str| {
        let response = new.api(0).get("/config/vault/sealed").await.text;
        response.contains(part).then_some(()).ok_or(response)
    };
    for (name, expected_error) in [
        ("second", "is not among the encryption keys"),
        (
            "first",
            "it was encrypted with a different encryption key of the same name",
        ),
    ] {
        set_encryption_key(&new, name, 8);
        eventually("another key does not open it", async || response(expected_error).await).await;
    }
    std::fs::copy(old.encryption_keys_path(), new.encryption_keys_path()).expect("the keys can be copied");
    eventually("the same key opens it", async || {
        response("canary-kestrel-7f3a-late").await
    })
    .await;
}
