//! Tests that audit pages and exports leave nothing out, whatever the request says about its sender.

use std::process::Command;

use confman_launcher::processes::workspace_binary;
use confman_node::cli::audit::verify;
use serde_json::{Value, json};

use crate::approval::unreviewed::{owned, published};
use crate::harness::cluster::Settings;
use crate::harness::http::ApiClient;
use crate::inheritance::tree::merged;
use crate::storage::recovery::assert_succeeded;

/// Publishes without review, undoes a change beneath a temporary one, and erases a reason.
async fn write_history(owner: &ApiClient) {
    let publish = |value: &str, options: Value| {
        let body = merged(json!({"namespace": "/app", "key": "mode", "value": value}), options);
        published(owner.post("/publish-requests", body))
    };
    let explained = publish("good", json!({"reason": "the password is hunter2"})).await;
    let harmful = publish("bad", json!({"undoWindow": "1h"})).await;
    publish("off", json!({"expiresAfter": "1h"})).await;
    owner.decide(&harmful, "undo").await.assert_status(200);

    let erasure = json!({"namespace": "/app", "targets": [{"kind": "reason", "requestId": explained["id"]}]});
    owner.post("/erasures", erasure).await.assert_status(202);
    let newest = owner.get("/audit?limit=1&consistency=linearizable");
    newest.retry_until(200, "has finished").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn request_without_user_agent_or_parameters_gets_every_event_whole() {
    let (cluster, _, ada) = owned(Settings::nodes(1)).await;
    write_history(&ada).await;
    let export = |path: &str| {
        let request = ada.get(path).without_user_agent();
        request.header("accept", "application/x-ndjson")
    };

    let whole = export("/audit").await;
    for part in [r#""filtered":false}"#, r#""restsOn""#, r#""undoes""#, "[erased in "] {
        whole.assert_contains(part);
    }
    whole.assert_omits("hunter2");
    let summary = verify(whole.text.as_bytes(), None).expect("the export verifies");
    assert!(summary.is_complete() && summary.hidden == 0, "{summary:?}");

    let file = cluster.path("export.jsonl");
    std::fs::write(&file, &whole.text).expect("the export can be written");
    let verifier = workspace_binary("audit-verifier").expect("the independent verifier");
    let output = Command::new(verifier).arg(file).output().expect("it runs");
    assert_succeeded(&output);
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(report.contains("unreviewed requests: "), "{report}");

    // The verifiers have checked the hashes of these events.
    let lines = whole.text.lines().rev();
    let lines = lines.map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let events: Vec<_> = lines.filter(|line| line.get("hash").is_some()).collect();
    let page = ada.get("/audit").without_user_agent().await;
    assert_eq!(page.json()["items"], Value::from(events));

    for query in ["erased=true&full=true&allTimes=true&allRequests=true", "full=false"] {
        assert_eq!(export(&format!("/audit?{query}")).await.text, whole.text, "{query}");
    }
    export("/audit?full=maybe").await.assert_field("full");
}
