//! Undo, scheduled publishing and freezes over HTTP, and what the operator learns of them.

use confman_api::problem::ProblemType;
use confman_api::projection::FailedRollout;
use confman_core::ids::{NamespacePath, Timestamp};
use confman_node::time::now;
use serde_json::{Value, json};

use crate::cluster::Settings;
use crate::http::{Answer, Api};
use crate::identity::{Tokens, cluster, cluster_of};
use crate::wait::eventually;

fn path(request: &Value) -> String {
    format!("/publish-requests/{}", request["id"].as_str().expect("an ID"))
}

async fn decide(by: &Api, request: &Value, action: &str) -> Answer {
    by.post(
        &format!("{}/{action}", path(request)),
        json!({"digest": request["digest"]}),
    )
    .await
}

/// The request as it is after its approval.
async fn approved(ada: &Api, bob: &Api, body: Value) -> Value {
    let submitted = ada.post("/publish-requests", body).await;
    submitted.assert_status(201);
    let answer = decide(bob, &submitted.json(), "approve").await;
    answer.assert_status(200);
    answer.json()
}

async fn when(api: &Api, request: &Value, state: &str) -> Value {
    let found = eventually(state, async || {
        let found = api.get(&path(request)).await.json();
        if found["state"] == state { Ok(found) } else { Err(found) }
    });
    found.await
}

fn in_seconds(seconds: i64) -> Timestamp {
    Timestamp::from_millis(now().as_millis() + seconds * 1000)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_restores_secrets_during_a_freeze_and_what_waited_follows_when_it_is_lifted() {
    let tokens = Tokens::new();
    let cluster = cluster(&tokens).await;
    let (ada, bob) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "bob"));
    let schema = json!({"properties": {"password": {"x-confman-encrypted": true}, "port": {"maximum": 65535}}});
    let governance = json!({"schema": {"inline": schema.to_string()}});
    ada.put("/namespaces/app", json!({"governance": governance}))
        .await
        .assert_status(200);
    approved(
        &ada,
        &bob,
        json!({"namespace": "/app", "key": "password", "text": "old"}),
    )
    .await;
    for (field, value) in [
        ("undoWindow", json!("an hour")),
        ("undoWindow", json!("8d")),
        ("autoUndo", json!(true)),
        ("publishAt", json!("2020-01-01T00:00:00Z")),
        ("publishAt", json!("2999-01-01 10:00")),
    ] {
        let refused = ada
            .post(
                "/publish-requests",
                json!({"namespace": "/app", "key": "a", "value": 1, field: value}),
            )
            .await;
        refused.assert_problem(ProblemType::InvalidBody);
        refused.assert_field(field);
    }
    let changes = json!([{"key": "password", "text": "new"}, {"key": "port", "value": 80}]);
    let bad = approved(
        &ada,
        &bob,
        json!({"namespace": "/app", "changes": changes, "undoWindow": "90m"}),
    )
    .await;
    assert_eq!(bad["undoWindow"], "1h30m");
    assert_eq!(
        ada.get(&path(&bad)).await.json()["review"]["refusals"].get("undo"),
        None
    );

    for nothing in [json!({}), json!({"freeze": {"until": "2020-01-01T00:00:00Z"}})] {
        ada.put("/namespaces/app:freeze", nothing)
            .await
            .assert_problem(ProblemType::InvalidBody);
    }
    let freeze = json!({"freeze": {"reason": "Black Friday"}});
    ada.put("/namespaces/app:freeze", freeze).await.assert_status(200);
    let waiting = approved(
        &ada,
        &bob,
        json!({"namespace": "/app", "key": "colour", "text": "blue"}),
    )
    .await;
    assert_eq!(
        when(&ada, &waiting, "Approved").await["review"]["waiting"]["reason"],
        "Frozen"
    );
    assert_eq!(
        ada.get("/namespaces/app").await.json()["effective"]["freeze"]["reason"],
        "Black Friday"
    );

    ada.post(&format!("{}/undo", path(&bad)), json!({}))
        .await
        .assert_field("digest");
    assert_eq!(decide(&ada, &bad, "undo").await.json()["undone"]["by"], "user:corp/ada");
    assert_eq!(ada.get("/config/app/password").await.json()["value"], "old");
    ada.get("/config/app/port").await.assert_status(404);
    decide(&bob, &bad, "undo").await.assert_problem(ProblemType::Conflict);

    let lift = ada.put("/namespaces/app:freeze", json!({"freeze": null})).await;
    lift.assert_status(202);
    let lift = ada.get(&path(&json!({"id": lift.json()["requestId"]}))).await.json();
    decide(&bob, &lift, "approve").await.assert_status(200);
    when(&ada, &waiting, "Published").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_leader_publishes_what_is_scheduled_once_and_validates_it_again() {
    let tokens = Tokens::new();
    let mut cluster = cluster_of(&tokens, Settings::nodes(3)).await;
    let (leader, follower) = (cluster.leader().await, cluster.follower().await);
    let [ada, bob] = ["ada", "bob"].map(|name| tokens.api_of(&cluster, follower, name));
    ada.put("/namespaces/app", json!({"governance": {}}))
        .await
        .assert_status(200);
    let body = |key| json!({"namespace": "/app", "key": key, "value": 1, "publishAt": in_seconds(5)});
    let (good, broken) = (
        approved(&ada, &bob, body("good")).await,
        approved(&ada, &bob, body("broken")).await,
    );
    let schema = json!({"schema": {"inline": json!({"properties": {"broken": false}}).to_string()}});
    ada.put("/namespaces/app:schema", schema).await.assert_status(200);
    cluster.kill(leader);

    let published = when(&ada, &good, "Published").await;
    let at = published["steps"][2]["at"].as_str();
    assert!(at >= good["publishAt"].as_str(), "{published}");
    assert_eq!(published["publishedVersion"], 1);
    let ended = when(&ada, &broken, "Superseded").await;
    assert!(
        ended["steps"][2]["comment"].to_string().contains("violates the schema"),
        "{ended}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_operator_learns_whose_changes_a_projection_shows_and_undoes_one() {
    let tokens = Tokens::new();
    let cluster = cluster(&tokens).await;
    let (ada, bob) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "bob"));
    ada.put("/namespaces/app", json!({"governance": {}}))
        .await
        .assert_status(200);
    let projected = json!({"governance": {"roles": {"viewer": ["user:system:confman-courier"]}}});
    ada.put("/namespaces/app/eu", projected).await.assert_status(200);
    let publish = async |namespace: &str, key: &str| {
        let body = json!({"namespace": namespace, "key": key, "text": namespace, "undoWindow": "1h", "autoUndo": true});
        approved(&ada, &bob, body).await
    };
    let own = publish("/app/eu", "size").await;
    let inherited = publish("/app", "colour").await;
    let added = publish("/app/eu", "rate").await;
    publish("/app", "size").await;

    let (courier, eu) = (cluster.courier(0), NamespacePath::parse("/app/eu").expect("a path"));
    let listed = async |effective, after| {
        courier
            .publications(&eu, effective, after, u64::MAX)
            .await
            .expect("a list")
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
        courier
            .undo_rollout(all[at].request_id.as_ref().expect("an ID"), rollout)
            .await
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
}

#[tokio::test(flavor = "multi_thread")]
async fn auto_undo_without_a_rollout_or_watch_is_warned_about() {
    let tokens = Tokens::new();
    let cluster = cluster(&tokens).await;
    let ada = tokens.api(&cluster, "ada");
    let settings = json!({"governance": {"workflow": {"warnings": "deny"}}});
    ada.put("/namespaces/app", settings).await.assert_status(200);
    for (auto_undo, code) in [(true, json!("AutoUndoWithoutTrigger")), (false, Value::Null)] {
        let body = json!({"namespace": "/app", "key": "size", "text": "1", "undoWindow": "1h", "autoUndo": auto_undo});
        let submitted = ada.post("/publish-requests", body).await;
        submitted.assert_status(201);
        assert_eq!(submitted.json()["warnings"][0]["code"], code);
    }
}
