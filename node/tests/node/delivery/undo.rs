//! Tests undo, scheduled publishing and freezes over HTTP, and how the operator sees them.

use confman_api::problem::ProblemType;
use confman_api::projection::FailedRollout;
use confman_core::ids::{NamespacePath, Period};
use confman_launcher::timer::ahead_of_timer;
use confman_launcher::wait::eventually;
use confman_node::time::now;
use serde_json::{Value, json};

use crate::access::identity::{TokenIssuer, cluster_with_admins, cluster_with_settings};
use crate::harness::bodies::request_path;
use crate::harness::cluster::Settings;
use crate::harness::http::ApiClient;

/// Submits `body` as Ada, approves it as Bob and returns the updated request.
async fn submit_and_approve(ada: &ApiClient, bob: &ApiClient, body: Value) -> Value {
    let submitted = ada.post("/publish-requests", body).await;
    submitted.assert_status(201);
    let response = bob.decide(&submitted.json(), "approve").await;
    response.assert_status(200);
    response.json()
}

async fn wait_for_state(api: &ApiClient, request: &Value, state: &str) -> Value {
    let found = eventually(state, async || {
        let found = api.get(&request_path(request)).await.json();
        if found["state"] == state { Ok(found) } else { Err(found) }
    });
    found.await
}

#[tokio::test(flavor = "multi_thread")]
async fn undo_bypasses_freeze_and_held_request_publishes_afterwards() {
    let (cluster, ada, bob) = cluster_with_admins().await;
    let schema = json!({"properties": {"password": {"x-confman-encrypted": true}, "port": {"maximum": 65535}}});
    let governance = json!({"roles": {"viewer": ["key:reader"]}, "schema": {"inline": schema.to_string()}});
    ada.put_namespace("/app", governance).await;
    let body = json!({"namespace": "/app", "key": "password", "text": "old"});
    submit_and_approve(&ada, &bob, body).await;
    for (field, value) in [
        ("undoWindow", json!("an hour")),
        ("undoWindow", json!("8d")),
        ("autoUndo", json!(true)),
        ("publishAt", json!("2020-01-01T00:00:00Z")),
        ("publishAt", json!("2999-01-01 10:00")),
    ] {
        let body = json!({"namespace": "/app", "key": "a", "value": 1, field: value});
        let rejected = ada.post("/publish-requests", body).await;
        rejected.assert_problem(ProblemType::InvalidBody);
        rejected.assert_field(field);
    }
    let changes = json!([{"key": "password", "text": "new"}, {"key": "port", "value": 80}]);
    let body = json!({"namespace": "/app", "changes": changes, "undoWindow": "90m"});
    let bad = submit_and_approve(&ada, &bob, body).await;
    assert_eq!(bad["undoWindow"], "1h30m");
    let shown = ada.get(&request_path(&bad)).await.json();
    assert_eq!(shown["review"]["refusals"].get("undo"), None);

    for nothing in [json!({}), json!({"freeze": {"until": "2020-01-01T00:00:00Z"}})] {
        ada.put("/namespaces/app:freeze", nothing)
            .await
            .assert_problem(ProblemType::InvalidBody);
    }
    let freeze = json!({"freeze": {"reason": "Black Friday"}});
    ada.put("/namespaces/app:freeze", freeze).await.assert_status(200);
    let body = json!({"namespace": "/app", "key": "colour", "text": "blue"});
    let waiting = submit_and_approve(&ada, &bob, body).await;
    let held = wait_for_state(&ada, &waiting, "Approved").await;
    assert_eq!(held["review"]["waiting"]["reason"], "Frozen");
    let namespace = ada.get("/namespaces/app").await.json();
    assert_eq!(namespace["effective"]["freeze"]["reason"], "Black Friday");

    ada.post(&format!("{}/undo", request_path(&bad)), json!({}))
        .await
        .assert_field("digest");
    assert_eq!(ada.decide(&bad, "undo").await.json()["undone"]["by"], "user:corp/ada");
    assert_eq!(cluster.api(0).get("/config/app/password").await.json()["value"], "old");
    ada.get("/config/app/port").await.assert_status(404);
    bob.decide(&bad, "undo").await.assert_problem(ProblemType::Conflict);

    let lift = ada.put("/namespaces/app:freeze", json!({"freeze": null})).await;
    lift.assert_status(202);
    let pending = json!({"id": lift.json()["requestId"]});
    let lift = ada.get(&request_path(&pending)).await.json();
    bob.decide(&lift, "approve").await.assert_status(200);
    wait_for_state(&ada, &waiting, "Published").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn new_leader_revalidates_and_publishes_scheduled_requests_once() {
    let (_cluster, ada, good, broken) = ahead_of_timer(5, async |timer| {
        let tokens = TokenIssuer::new();
        let mut cluster = cluster_with_settings(&tokens, Settings::nodes(3).fast_elections()).await;
        let (leader, follower) = (cluster.leader().await, cluster.follower().await);
        let [ada, bob] = ["ada", "bob"].map(|name| tokens.api_for_node(&cluster, follower, name));
        ada.put_namespace("/app", json!({})).await;
        let due = Period::from_secs(timer.start_seconds()).end_from(now());
        let body = |key| json!({"namespace": "/app", "key": key, "value": 1, "publishAt": due});
        let good = submit_and_approve(&ada, &bob, body("good")).await;
        let broken = submit_and_approve(&ada, &bob, body("broken")).await;
        let schema = json!({"schema": {"inline": json!({"properties": {"broken": false}}).to_string()}});
        ada.put("/namespaces/app:schema", schema).await.assert_status(200);
        cluster.kill(leader);
        (cluster, ada, good, broken)
    })
    .await;
    let published = wait_for_state(&ada, &good, "Published").await;
    let at = published["steps"][2]["at"].as_str();
    assert!(at >= good["publishAt"].as_str(), "{published}");
    assert_eq!(published["publishedVersion"], 1);
    let ended = wait_for_state(&ada, &broken, "Superseded").await;
    assert!(
        ended["steps"][2]["comment"].to_string().contains("violates the schema"),
        "{ended}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_lists_projected_publications_and_undoes_one() {
    let (cluster, ada, bob) = cluster_with_admins().await;
    ada.put_namespace("/app", json!({})).await;
    let projected = json!({"governance": {"roles": {"viewer": ["user:system:confman-courier"]}}});
    ada.put("/namespaces/app/eu", projected).await.assert_status(200);
    let publish = async |namespace: &str, key: &str| {
        let body = json!({"namespace": namespace, "key": key, "text": namespace, "undoWindow": "1h", "autoUndo": true});
        submit_and_approve(&ada, &bob, body).await
    };
    let own = publish("/app/eu", "size").await;
    let inherited = publish("/app", "colour").await;
    let added = publish("/app/eu", "rate").await;
    publish("/app", "size").await;

    let node_client = cluster.operator_client(0);
    let eu = NamespacePath::parse("/app/eu").expect("a path");
    let listed = async |effective, after| {
        let found = node_client.list_publications(&eu, effective, after, u64::MAX).await;
        found.expect("a list")
    };
    let all = listed(true, 0).await;
    let ids: Vec<_> = all.iter().map(|it| json!(it.request_id)).collect();
    assert_eq!(
        ids,
        [&own, &inherited, &added].map(|it| it["id"].clone()),
        "without the overridden one"
    );
    assert_eq!(listed(false, all[0].index).await, all[2..]);

    let undo = async |at: usize| {
        let rollout = FailedRollout {
            namespace: eu.clone(),
            digest: all[at].digest.expect("a digest"),
            cause: "pod canary-0 is in CrashLoopBackOff".to_owned(),
        };
        let id = all[at].request_id.as_ref().expect("an ID");
        node_client.undo_after_failed_rollout(id, rollout).await
    };
    undo(1).await.expect_err("it is the parent's");
    undo(2).await.expect("it is its own");
    let flags: Vec<_> = listed(true, all[1].index)
        .await
        .iter()
        .map(|it| [it.is_undone, it.is_replaced, it.is_undo, it.auto_undo])
        .collect();
    assert_eq!(flags, [[true, true, false, true], [false, false, true, false]]);
    let event = &ada.get("/audit?action=config.rolled-back").await.json()["items"][0];
    assert_eq!(event["comment"], "pod canary-0 is in CrashLoopBackOff");
    let undone = &ada.get("/now").await.json()["undone"];
    assert_eq!(undone.as_array().map(Vec::len), Some(1), "{undone}");
    assert_eq!(undone[0]["request"], added["id"]);
    assert_eq!(undone[0]["keys"], json!(["rate"]));
    assert_eq!(
        undone[0]["message"],
        "undone by the operator: pod canary-0 is in CrashLoopBackOff"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn auto_undo_without_rollout_or_watch_warns() {
    let (_cluster, ada, _) = cluster_with_admins().await;
    let settings = json!({"governance": {"workflow": {"warnings": "deny"}}});
    ada.put("/namespaces/app", settings).await.assert_status(200);
    for (auto_undo, code) in [(true, json!("AutoUndoWithoutTrigger")), (false, Value::Null)] {
        let body = json!({"namespace": "/app", "key": "size", "text": "1", "undoWindow": "1h", "autoUndo": auto_undo});
        let submitted = ada.post("/publish-requests", body).await;
        submitted.assert_status(201);
        assert_eq!(submitted.json()["warnings"][0]["code"], code);
    }
}
