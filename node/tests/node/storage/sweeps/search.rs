//! Tests erasing a text wherever it was pasted, and that the search for it reveals nothing.

use confman_core::digest::Digest;
use serde_json::{Value, json};

use super::files::{Decoded, wait_gone};
use super::{Admins, start, wait_purged};
use crate::harness::bodies::{changes, request_path, schema};
use crate::harness::cluster::Settings;
use crate::harness::disk::{files_with, marker};
use crate::harness::http::ApiClient;
use crate::storage::recovery::{
    assert_audit_chain_valid, assert_succeeded, back_up, file_url, new_cluster, run_node_command,
};

async fn search(api: &ApiClient, text: &str) -> Value {
    let found = api
        .post("/erasures:search", json!({"namespace": "/app", "text": text}))
        .await;
    found.assert_status(200);
    found.assert_omits(text);
    found.json()
}

fn nothing() -> Value {
    json!({"targets": [], "truncated": false})
}

async fn paste_everywhere(admins: &Admins, secret: &str) {
    admins.govern("/app", json!({})).await;
    admins.govern("/app/eu", json!({})).await;
    for size in 1..=3 {
        admins
            .publish("/app", json!({"file": format!("size={size}\npassword={secret}\n")}))
            .await;
    }
    admins
        .publish("/app/eu", json!({"db": {"password": secret}, "colour": marker("kept")}))
        .await;
    admins
        .ada
        .put("/drafts/app/next", format!("try {secret}"))
        .await
        .assert_status(200);
    let body =
        json!({"namespace": "/app", "key": "token", "value": secret, "reason": format!("activates {secret}: OPS-1")});
    let submitted = admins
        .ada
        .post("/publish-requests", body)
        .header("idempotency-key", "once")
        .await;
    submitted.assert_status(201);
    let request = submitted.json();
    let path = request_path(&request);
    admins
        .ada
        .post(&format!("{path}/comments"), json!({"comment": secret}))
        .await
        .assert_status(201);
    let rejection = json!({"digest": request["digest"], "comment": format!("{secret} is a password")});
    admins
        .bob
        .post(&format!("{path}/reject"), rejection)
        .await
        .assert_status(200);
    admins.publish("/app/eu", json!({"db": {}})).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pasted_text_and_its_digest_are_on_no_member_and_in_no_new_backup() {
    let backups = tempfile::tempdir().expect("a temporary folder");
    let url = file_url(backups.path());
    let (mut cluster, tokens) = start(Settings::nodes(3).with_env("CONFMAN_BACKUP_URL", url.clone())).await;
    let admins = Admins::new(&cluster, &tokens, cluster.follower().await);
    let markers = [marker("pasted")];
    let secret = format!("{}\"!", markers[0]);
    paste_everywhere(&admins, &secret).await;

    let targets = search(&admins.ada, &secret).await["targets"].take();
    let body = json!({"namespace": "/app", "targets": targets});
    let plan = admins.ada.post("/erasures?dryRun=true", body).await;
    for part in [
        "version 1 of file",
        "version 2 of file",
        "version 1 of db",
        "the draft of next",
        "comment 1",
        "audit event",
        "kept for retries",
        "live value of /app/file; publish another value",
    ] {
        plan.assert_contains(part);
    }
    admins.publish("/app", json!({"file": "clean"})).await;
    admins.erase("/app", targets).await;
    wait_purged(&cluster, &admins.wait_finished().await).await;
    assert_eq!(search(&admins.ada, &secret).await, nothing());
    wait_gone(&cluster, &markers).await;
    assert_audit_chain_valid(&cluster).await;

    let name = back_up(&cluster).await.name;
    assert!(files_with(backups.path(), &markers).is_empty());
    let restored = new_cluster();
    assert_succeeded(&run_node_command(
        &restored,
        &["restore", "--backup-url", &url, "--backup", &name],
        &[],
    ));
    let mut volumes = vec![Decoded::volume(&restored, 0).await];
    for node in 0..3 {
        assert!(!cluster.log(node).contains(&markers[0]));
        cluster.kill(node);
        volumes.push(Decoded::volume(&cluster, node).await);
    }
    let digest = format!("{:?}", Digest::of(secret.as_bytes()));
    for volume in volumes {
        assert!(volume.has(&marker("kept")));
        assert!(!volume.has(&markers[0]));
        assert!(!volume.has(&digest));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn search_confirms_no_guess_of_masked_or_foreign_value() {
    let (cluster, tokens) = start(Settings::nodes(1)).await;
    let admins = Admins::new(&cluster, &tokens, 0);
    let ada = &admins.ada;
    for namespace in ["/app", "/other"] {
        admins.govern(namespace, json!({})).await;
        admins.publish(namespace, json!({"pin": "hunter2-long"})).await;
    }
    ada.put("/drafts/app/pin", "hunter2-long too").await.assert_status(200);
    assert_ne!(search(ada, "hunter2-long").await, nothing());
    admins
        .govern(
            "/app",
            schema(json!({"properties": {"pin": {"x-confman-sensitive": true}}})),
        )
        .await;
    for guess in ["hunter2-long", "hunt", "wrong"] {
        assert_eq!(search(ada, guess).await, nothing(), "{guess}");
    }

    // Nor does the plan lead from a guess that the admin has stored to the values that equal it.
    ada.put("/drafts/app/guess", "hunter2-long").await.assert_status(200);
    let body = json!({"namespace": "/app", "targets": search(ada, "hunter2-long").await["targets"]});
    let plan = ada.post("/erasures?dryRun=true", body).await.json();
    assert_eq!(
        plan["copies"],
        json!([{"namespace": "/app", "place": "the draft of guess"}])
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn search_is_bounded() {
    let (cluster, tokens) = start(Settings::nodes(1)).await;
    let admins = Admins::new(&cluster, &tokens, 0);
    admins.govern("/app", json!({})).await;
    for batch in 0..5 {
        let values = (0..60).map(|number| (format!("k{batch}-{number}"), json!("hunter2-long")));
        admins.submit("/app", changes(Value::Object(values.collect()))).await;
    }
    let found = search(&admins.ada, "hunter2-long").await;
    assert_eq!(found["truncated"], true);
    assert_eq!(found["targets"].as_array().map(Vec::len), Some(256));
    let body = json!({"namespace": "/app", "targets": found["targets"]});
    admins.ada.post("/erasures", body).await.assert_status(202);
    let short = admins
        .ada
        .post("/erasures:search", json!({"namespace": "/app", "text": "a"}))
        .await;
    short.assert_contains("4 to 16384 bytes");
}

#[tokio::test(flavor = "multi_thread")]
async fn past_description_and_tag_of_a_key_are_erased() {
    let (cluster, tokens) = start(Settings::nodes(1)).await;
    let admins = Admins::new(&cluster, &tokens, 0);
    let (ada, secret) = (&admins.ada, "hunter2-long");
    admins.govern("/app", json!({})).await;
    admins.publish("/app", json!({"db": "one"})).await;
    for text in [secret, "primary"] {
        let meta = json!({"description": format!("use {text}"), "tags": [text]});
        admins.settle(ada.patch("/config/app/db:meta", meta).await).await;
    }
    ada.get("/audit/app?values=true").await.assert_contains(secret);
    let targets = search(ada, secret).await["targets"].take();
    admins.erase("/app", targets).await;
    admins.wait_finished().await;
    let audit = ada.get("/audit/app?values=true").await;
    audit.assert_omits(secret);
    audit.assert_contains("use primary");
    assert_audit_chain_valid(&cluster).await;
}
