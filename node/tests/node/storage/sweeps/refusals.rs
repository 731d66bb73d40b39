//! Tests what the routes for erasure and re-encryption refuse, and how erased values appear to clients.

use confman_api::history::VersionView;
use confman_api::listing::Page;
use confman_api::problem::ProblemType;
use confman_api::publish_request::{PublishRequestItem, PublishRequestView};
use confman_core::audit::AuditEvent;
use serde_json::{Value, json};

use super::{Admins, start, version};
use crate::harness::bodies::{changes, request_path, schema};
use crate::harness::cluster::Settings;
use crate::harness::http::{ApiClient, HttpResponse};

fn erasure(target: &Value) -> Value {
    json!({"namespace": "/app", "targets": [target]})
}

#[track_caller]
fn assert_conflict(response: &HttpResponse, way_out: &str) {
    response.assert_problem(ProblemType::Conflict);
    assert!(response.problem().detail.contains(way_out), "{}", response.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn value_in_use_is_refused_with_way_out() {
    let (cluster, tokens) = start(Settings::nodes(1)).await;
    let admins = Admins::new(&cluster, &tokens, 0);
    admins.govern("/app", json!({})).await;
    admins
        .publish("/app", json!({"live": "hunter2", "replaced": "hunter3"}))
        .await;
    let temporary = json!({"key": "replaced", "value": "for now", "expiresAfter": "1h"});
    admins.approve(&admins.submit("/app", temporary).await).await;
    let open = admins.submit("/app", changes(json!({"new": "hunter4"}))).await;
    let proposed = json!({"kind": "values", "requestId": open["id"]});
    for (target, way_out) in [
        (version("/app", "live", 1), "publish another value or delete the key"),
        (version("/app", "replaced", 1), "when a temporary change ends"),
        (proposed, "withdraw or reject that first"),
    ] {
        for path in ["/erasures", "/erasures?dryRun=true"] {
            let refused = admins.ada.post(path, erasure(&target)).await;
            assert_conflict(&refused, way_out);
            refused.assert_omits("hunter");
        }
    }

    // The value is live again by the time of the approval.
    admins.publish("/app", json!({"live": "clean"})).await;
    let requested = admins.ada.post("/erasures", erasure(&version("/app", "live", 1))).await;
    let request = admins.pending(&requested).await;
    admins.publish("/app", json!({"live": "hunter2"})).await;
    assert_conflict(&admins.bob.decide(&request, "approve").await, "it is the live value");
    assert_eq!(admins.ada.get("/config/app/live").await.json()["value"], "hunter2");
}

#[tokio::test(flavor = "multi_thread")]
async fn erased_version_cannot_be_read_or_restored_under_schema() {
    let (cluster, tokens) = start(Settings::nodes(1).direct_writes()).await;
    let admins = Admins::new(&cluster, &tokens, 0);
    let ada = &admins.ada;
    let properties = json!({"pin": {"type": "integer"}, "db": {"type": "object", "required": ["url"]}});
    let mut governance = schema(json!({"properties": properties}));
    governance["workflow"] = json!({});
    admins.govern("/app", governance.clone()).await;
    let first = admins.publish("/app", json!({"pin": 4711, "db": {"url": "a"}})).await;
    let mut undoable = changes(json!({"pin": 1, "db": {"url": "b"}}));
    undoable["undoWindow"] = json!("1h");
    let second = admins.approve(&admins.submit("/app", undoable).await).await;
    let targets = json!([{"kind": "values", "requestId": first["id"]}]);
    admins.erase("/app", targets).await;
    admins.wait_finished().await;

    // The versions after the erased ones are no secrets.
    let id = second["id"].as_str().expect("an ID");
    let shown = ada.get(&format!("/publish-requests/{id}")).await.json();
    assert_eq!(shown["review"]["diff"], json!(null), "{shown}");
    let activity = ada.get("/activity/app?key=pin").await.item_fields("keys");
    let mut keys = activity.iter().map(|keys| &keys[0]);
    let pin = keys.find(|it| it["after"]["version"] == 2).expect("a change");
    assert_eq!(pin["before"]["erased"], true, "{pin}");
    assert_eq!(pin["after"]["value"], 1, "{pin}");

    let way_out = "was erased, and cannot be restored; submit the value that you want";
    assert_conflict(&ada.decide(&second, "undo").await, way_out);
    for mut body in [
        json!({"key": "pin", "operation": "Rollback", "toVersion": 1}),
        json!({"reverts": second["id"]}),
        json!({"restoreTo": first["steps"][2]["at"]}),
    ] {
        body["namespace"] = json!("/app");
        for path in ["/publish-requests", "/publish-requests?dryRun=true"] {
            assert_conflict(&ada.post(path, &body).await, way_out);
        }
    }
    let rollback = ada.post("/rollback/app/db", json!({"toVersion": 1}));
    assert_conflict(&rollback.clone().await, way_out);
    governance["workflow"] = json!({"requireApproval": false, "rollback": "instant"});
    admins.govern("/app", governance).await;
    assert_conflict(&rollback.await, way_out);
    let read = ada.get("/config/app/pin?version=1").await;
    read.assert_problem(ProblemType::NotFound);
    read.assert_contains("version 1 of pin was erased");
    assert_eq!(ada.get("/history/app/db:diff").await.json()["diff"]["masked"], true);
    assert_eq!(ada.get("/config/app/pin").await.json()["value"], 1);
    ada.put("/config/app/pin", 2).await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_bodies_and_other_roles_are_refused() {
    let (cluster, tokens) = start(Settings::nodes(1)).await;
    let admins = Admins::new(&cluster, &tokens, 0);
    let ada = &admins.ada;
    let roles = json!({"roles": {"publisher": ["user:corp/pat"]}});
    admins.govern("/app", roles).await;
    let first = admins.publish("/app", json!({"pw": "hunter2"})).await;
    admins.publish("/app", json!({"pw": "clean"})).await;
    let target = version("/app", "pw", 1);
    for body in [
        json!({"targets": [target]}),
        json!({"namespace": "/app", "targets": []}),
        json!({"namespace": "/app", "targets": vec![target.clone(); 33]}),
        erasure(&json!({"kind": "everything"})),
        erasure(&json!({"kind": "version", "namespace": "/app", "key": "pw"})),
        erasure(&json!({"kind": "event", "id": "7"})),
        erasure(&json!({"kind": "reason", "requestId": first["id"]})),
        erasure(&json!({"kind": "comment", "requestId": first["id"], "number": 1})),
        erasure(&version("/other", "pw", 1)),
    ] {
        let refused = ada.post("/erasures", body).await;
        refused.assert_problem(ProblemType::InvalidBody);
    }
    for missing in [version("/app", "pw", 9), json!({"kind": "values", "requestId": "pr-0"})] {
        ada.post("/erasures", erasure(&missing)).await.assert_status(404);
    }
    let reencrypt = "/admin/encryption-keys:reencrypt";
    let empty = ada.post(reencrypt, json!({})).await;
    empty.assert_problem(ProblemType::InvalidBody);
    let unknown = ada.post(reencrypt, json!({"namespace": "/other"})).await;
    unknown.assert_status(404);
    let malformed = ada.get("/admin/encryption-keys?namespace=a//b").await;
    malformed.assert_field("namespace");

    let requested = ada.post("/erasures", erasure(&target)).await;
    requested.assert_contains("Rotate the secret");
    let request = admins.pending(&requested).await;
    let own = ada.decide(&request, "approve").await;
    own.assert_problem(ProblemType::SelfApproval);
    let [pat, zoe] = ["pat", "zoe"].map(|name| tokens.api(&cluster, name));
    let anonymous = ApiClient::anonymous(cluster.http_address(0));
    for (api, status) in [(pat, 403), (zoe, 404), (anonymous, 401)] {
        for call in [
            api.post("/erasures", erasure(&target)),
            api.post("/erasures?dryRun=true", erasure(&target)),
            api.decide(&request, "approve"),
            api.post(reencrypt, json!({"namespace": "/app"})),
            api.get("/admin/encryption-keys?namespace=/app"),
        ] {
            call.await.assert_status(status);
        }
    }
    admins.bob.decide(&request, "reject").await.assert_status(200);
    assert_eq!(ada.get("/config/app/pw?version=1").await.json()["value"], "hunter2");
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_mark_erasures_and_omit_their_record() {
    let (cluster, tokens) = start(Settings::nodes(1)).await;
    let admins = Admins::new(&cluster, &tokens, 0);
    admins.govern("/app", json!({})).await;
    let body = json!({"key": "pw", "value": "hunter2", "reason": "it is hunter2"});
    let first = admins.approve(&admins.submit("/app", body).await).await;
    admins.publish("/app", json!({"pw": "clean"})).await;
    let targets = json!([version("/app", "pw", 1), {"kind": "reason", "requestId": first["id"]}]);
    let erasure = admins.erase("/app", targets).await;
    admins.wait_finished().await;

    let read = async |path: &str| {
        let response = admins.ada.get(path).await;
        response.assert_status(200);
        response.assert_omits("hunter2");
        response.text
    };
    let view: PublishRequestView = serde_json::from_str(&read(&request_path(&erasure)).await).expect("a request");
    assert!(view.governance.is_none() && view.erasure.is_some(), "{view:?}");
    let view: PublishRequestView = serde_json::from_str(&read(&request_path(&first)).await).expect("a request");
    assert!(view.sensitive && view.value.is_none(), "{view:?}");
    let requests = read("/publish-requests?namespace=/app").await;
    assert!(!requests.contains(r#""governance""#), "{requests}");
    let requests: Page<PublishRequestItem> = serde_json::from_str(&requests).expect("requests");
    assert_eq!(json!(requests.items[0].operation), "Govern");
    let history = read("/history/app/pw?values=true").await;
    let history: Page<VersionView> = serde_json::from_str(&history).expect("versions");
    assert!(history.items[1].erased && history.items[1].sensitive);
    // An event rejects unknown members, so an erasure must not add any.
    let events: Page<AuditEvent> = serde_json::from_str(&read("/audit/app").await).expect("events");
    assert!(events.items.iter().any(|event| event.erased_in().is_some()));
}
