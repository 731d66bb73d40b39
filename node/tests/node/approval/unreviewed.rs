//! Tests that the nodes publish an unreviewed request before they answer, in a cluster with an owner.

use confman_api::problem::ProblemType;
use confman_core::principal::Principal;
use futures::future::join_all;
use serde_json::{Value, json};

use crate::access::identity::TokenIssuer;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{ApiClient, HttpRequest};
use crate::storage::recovery::{assert_succeeded, file_url, new_cluster, output_text, run_node_command, start};

/// Starts a cluster that Ada owns, with the namespace `/app`.
pub(crate) async fn owned(settings: Settings) -> (Cluster, TokenIssuer, ApiClient) {
    let tokens = TokenIssuer::new();
    let owner = Principal::parse("user:corp/ada").expect("a subject");
    let ready = Cluster::start(settings).ready(|body| {
        body.identity.issuers = vec![tokens.issuer()];
        body.identity.owner = Some(owner.clone());
        body.root_admins = vec![owner];
    });
    let cluster = ready.await;
    let ada = tokens.api(&cluster, "ada");
    let created = ada.put("/namespaces/app", json!({"governance": {}})).await;
    created.assert_status(200);
    cluster.wait_all_applied(created.index()).await;
    (cluster, tokens, ada)
}

fn submit(api: &ApiClient, key: &str, value: impl Into<Value>) -> HttpRequest {
    let value: Value = value.into();
    api.post(
        "/publish-requests",
        json!({"namespace": "/app", "key": key, "value": value}),
    )
}

pub(crate) async fn published(request: HttpRequest) -> Value {
    let response = request.await;
    response.assert_status(201);
    assert_eq!(response.json()["state"], "Published", "{}", response.text);
    response.json()
}

async fn read(api: &ApiClient, key: &str) -> Value {
    api.get(&format!("/config/app/{key}?consistency=linearizable"))
        .await
        .json()
}

#[tokio::test(flavor = "multi_thread")]
async fn request_is_published_once_through_any_node() {
    let (cluster, tokens, _) = owned(Settings::nodes(3)).await;
    for node in 0..3 {
        let (ada, key) = (tokens.api_for_node(&cluster, node, "ada"), format!("key-{node}"));
        let request = submit(&ada, &key, 7).header("Idempotency-Key", key.clone());
        let first = published(request.clone()).await;
        assert_eq!(read(&ada, &key).await["value"], 7);
        assert_eq!(published(request).await["id"], first["id"]);
        assert_eq!(read(&ada, &key).await["version"], 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_forwarded_requests_get_their_own_answers() {
    let (cluster, tokens, _) = owned(Settings::nodes(3)).await;
    let ada = tokens.api_for_node(&cluster, cluster.follower().await, "ada");
    let keys: Vec<_> = (0..16).map(|number| format!("key-{number}")).collect();
    let answers = join_all(keys.iter().map(|key| published(submit(&ada, key, 1)))).await;
    for (key, answer) in keys.iter().zip(answers) {
        assert_eq!(answer["key"], *key);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn request_that_loses_a_race_is_answered_as_superseded() {
    let (_cluster, _, ada) = owned(Settings::nodes(3)).await;
    for response in join_all((0..16).map(|value| submit(&ada, "rate", value).into_future())).await {
        if response.status == 201 {
            assert_ne!(response.json()["state"], "Superseded");
        } else {
            response.assert_status(409);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_refuses_violations_and_encrypts_secrets() {
    let (cluster, _, ada) = owned(Settings::nodes(1)).await;
    let schema = json!({"properties": {"port": {"type": "integer"}, "token": {"x-confman-encrypted": true}}});
    ada.put_namespace("/app", json!({"schema": {"inline": schema.to_string()}}))
        .await;
    submit(&ada, "port", "http")
        .await
        .assert_problem(ProblemType::ValidationFailed);
    let request = published(submit(&ada, "token", "hunter2")).await;
    assert!(!request.to_string().contains("hunter2"), "{request}");
    ada.get("/config/app/token").await.assert_status(403);
    let roles = json!({"roles": {"secretReader": ["user:corp/ada"]}});
    let granted = ada.put("/namespaces/app:roles", roles).await;
    assert!(granted.status < 300, "{}", granted.text);
    assert_eq!(
        read(&ada, "token").await["value"],
        "hunter2",
        "the owner needs no approval"
    );
    published(submit(&ada, "plain", "swordfish")).await;
    let is_on_disk = |text: &str| {
        let mut grep = std::process::Command::new("grep");
        grep.args(["-rqa", text]).arg(cluster.data_dir(0));
        grep.status().expect("grep runs").success()
    };
    assert!(is_on_disk("swordfish") && !is_on_disk("hunter2"));
}

#[tokio::test(flavor = "multi_thread")]
async fn published_request_and_rollback_keep_their_warnings() {
    let (_cluster, _, ada) = owned(Settings::nodes(1)).await;
    published(submit(&ada, "port", 80)).await;
    let request = published(submit(&ada, "port", "http")).await;
    assert_eq!(request["warnings"][0]["code"], "TypeChanged");
    let rollback = ada.post("/rollback/app/port", json!({"toVersion": 1})).await;
    if rollback.status == 202 {
        rollback.assert_contains("TypeChanged");
    }
    assert_eq!(read(&ada, "port").await["value"], 80);
}

#[tokio::test(flavor = "multi_thread")]
async fn owners_governance_changes_are_answered_as_applied() {
    let (cluster, tokens, ada) = owned(Settings::nodes(1)).await;
    ada.put_namespace("/app", json!({"roles": {"publisher": ["user:corp/bob"]}}))
        .await;
    published(submit(&tokens.api(&cluster, "bob"), "rate", 1)).await;
    for (inherit, status) in [(true, 200), (false, 404), (true, 200)] {
        ada.put_namespace("/app/eu", json!({"inherit": inherit})).await;
        ada.get("/effective/app/eu/rate").await.assert_status(status);
    }
    ada.put_namespace("/app/eu", json!({"workflow": {"maxKeysPerRequest": 2}}))
        .await;
    ada.delete("/namespaces/app/eu").await.assert_status(204);
    ada.get("/namespaces/app/eu").await.assert_status(404);
}

#[tokio::test(flavor = "multi_thread")]
async fn owners_loosening_names_the_request_that_it_withdrew() {
    let (cluster, tokens, ada) = owned(Settings::nodes(1)).await;
    let with_publisher =
        |name: &str| json!({"governance": {"roles": {"admin": ["user:corp/bob"], "publisher": [name]}}});
    ada.put("/namespaces/app", with_publisher("user:corp/cy"))
        .await
        .assert_status(200);
    let bob = tokens.api(&cluster, "bob");
    bob.put("/namespaces/app", with_publisher("user:corp/dan"))
        .await
        .assert_status(202);
    let applied = ada.put("/namespaces/app", with_publisher("user:corp/dan")).await;
    applied.assert_status(200);
    applied.assert_contains("this withdrew request");
}

#[tokio::test(flavor = "multi_thread")]
async fn restore_for_two_root_admins_turns_review_on() {
    let backups = tempfile::tempdir().expect("a temporary folder");
    let url = file_url(backups.path());
    let (_old, tokens, ada) = owned(Settings::nodes(1).with_env("CONFMAN_BACKUP_URL", &url)).await;
    published(submit(&ada, "rate", 1)).await;
    ada.get("/whoami").await.assert_contains("clusterOwner");
    ada.request(reqwest::Method::POST, "/admin/backup")
        .await
        .assert_status(200);

    let mut new = new_cluster();
    let arguments = [
        "restore",
        "--backup-url",
        &url,
        "--root-admin=user:corp/ada",
        "--root-admin=user:corp/bob",
    ];
    let for_one = output_text(&run_node_command(&new_cluster(), &arguments[..4], &[]));
    assert!(for_one.contains("brings back its owner user:corp/ada"), "{for_one}");

    let restored = run_node_command(&new, &arguments, &[]);
    assert_succeeded(&restored);
    let for_two = output_text(&restored);
    for expected in ["user:corp/bob replace the owner user:corp/ada", "and three days"] {
        assert!(for_two.contains(expected), "{for_two}");
    }
    start(&mut new).await;
    let ada = tokens.api(&new, "ada");
    ada.get("/whoami").await.assert_omits("clusterOwner");
    let request = submit(&ada, "rate", 2).await.json();
    assert_eq!(request["state"], "PendingReview");
    tokens
        .api(&new, "bob")
        .decide(&request, "approve")
        .await
        .assert_status(200);
    assert_eq!(read(&ada, "rate").await["value"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn operator_gets_the_warnings_of_a_published_request() {
    let ready = Cluster::start(Settings::nodes(1)).ready(|body| body.identity.owner = Some(Principal::user("root")));
    let cluster = ready.await;
    cluster.declare("app", "/app", &[]).await;
    let operator = cluster.operator_client(0);
    for (id, value, expected) in [("first", "80", 0), ("second", "true", 1)] {
        let command = cluster.stamper.submit(id, "root", "app", "port", value);
        let response = operator.submit_with_warnings(&command).await.expect("root may submit");
        assert_eq!(response.warnings.len(), expected, "{response:?}");
    }
}
