//! Additional data recorded for releases at cluster version 3 or later: protected inherited values, approver rules,
//! comments, drafts of deletions, and the evidence of a pull request.

use std::path::Path;

use confman_api::problem::ProblemType;
use confman_core::identity::Identity;
use confman_launcher::wait::eventually;
use confman_node::cli::dev::DevUsers;
use reqwest::Method;
use serde_json::{Value, json};

use super::Recording;
use super::record::{create, reviewed, send};
use super::version_two::Team;
use crate::approval::pull_requests::github::{Github, TOKEN};
use crate::approval::pull_requests::repository::{MergeMethod, Repository};
use crate::harness::bodies::request_path;
use crate::harness::cluster::Cluster;

pub(super) const REQUEST_FILE: &str = "ruled-request.json";

/// Starts the stand-in for GitHub, writes its token to `secrets`, and adds it to `identity`. Bob is its account `pat`.
pub(super) async fn start_forge(secrets: &Path, identity: &mut Identity) -> Github {
    let github = Github::start().await;
    std::fs::create_dir(secrets.join("github")).expect("the directory can be made");
    std::fs::write(secrets.join("github/token"), TOKEN).expect("the file can be written");
    let mut extended = json!(identity);
    extended["aliases"] = json!({"user:github/1": subject("ada"), "user:github/2": subject("bob")});
    extended["forges"] = json!([{"name": "github", "type": "github", "url": github.url, "caPem": github.ca_pem}]);
    *identity = serde_json::from_value(extended).expect("valid settings");
    github
}

fn subject(name: &str) -> String {
    let principal = DevUsers::principals().find(|principal| principal.name == name);
    principal.expect("a user of dev mode").to_string()
}

/// Creates the version 3 data, and returns the request that still waits for the approver of a rule.
pub(super) async fn record(cluster: &Cluster, people: &DevUsers, github: &Github) -> Value {
    let team = Team::new(cluster, people);
    record_pull_request(cluster, &team, github).await;
    record_hierarchy(cluster, &team).await;

    let rule = json!({"keys": ["db.*"], "subjects": [subject("ada")], "count": 1});
    create(
        cluster,
        "/ruled",
        json!({"governance": {"workflow": {"requireApproval": true, "approvers": [rule]}}}),
    )
    .await;
    let port = json!({"namespace": "/ruled", "key": "port", "value": 5432});
    team.submit_and_approve(port).await;
    send(
        cluster,
        Method::PUT,
        "/drafts/ruled/port?deleted=true&expectedVersion=1",
        None,
    )
    .await;

    let host = json!({"namespace": "/ruled", "key": "db.host", "value": "db-1"});
    let request = cluster.api(0).post("/publish-requests", host).await.json();
    let comments = format!("{}/comments", request_path(&request));
    let question = json!({"comment": "Why größer?\nSee <b>the ticket</b>.", "key": "db.host"});
    team.bob.post(&comments, question).await.assert_status(201);
    let answer = json!({"comment": "The old host is retired."});
    team.ada.post(&comments, answer).await.assert_status(201);
    assert_eq!(team.approve(&request).await["state"], "PendingReview");
    json!({"id": request["id"], "digest": request["digest"]})
}

/// Creates an unreviewed parent whose changes need the review of its protected child, which also makes a key secret.
async fn record_hierarchy(cluster: &Cluster, team: &Team) {
    create(cluster, "/env", json!({"governance": {}})).await;
    let schema = json!({"properties": {"timeout": {"maximum": 60}, "token": {"x-confman-encrypted": true}}});
    let governance = json!({"workflow": reviewed(), "schema": {"inline": schema.to_string()}});
    create(cluster, "/env/prod", json!({"governance": governance})).await;
    let changes = json!([{"key": "timeout", "value": 30}, {"key": "region", "value": "eu"},
        {"key": "token", "value": "secret"}]);
    team.submit_and_approve(json!({"namespace": "/env", "changes": changes}))
        .await;
    let changes = json!([{"key": "timeout", "value": 3}, {"key": "region", "value": "us"}]);
    team.submit_and_approve(json!({"namespace": "/env/prod", "changes": changes}))
        .await;
    let marked = team.ada.patch("/config/env/region:meta", json!({"final": true})).await;
    team.approve_governance(marked).await;
}

/// Publishes a machine's request through a pull request that Bob approved.
async fn record_pull_request(cluster: &Cluster, team: &Team, github: &Github) {
    github.state.lock().repositories.push(Repository::new(1));
    let source = json!({"forge": "github", "repository": "acme/config-1", "repositoryId": 1, "branch": "main",
        "files": ["config/shop.yaml"]});
    let settings = json!({"governance": {"workflow": {"requireApproval": true, "pullRequests": source}}});
    team.approve_governance(team.ada.put("/namespaces/shop-1", settings).await)
        .await;
    {
        let repository = &mut github.state.lock().repositories[0];
        let number = repository.open_approved(&[("workers", 4)]);
        repository.merge(&[number], MergeMethod::Squash);
    }
    let body = json!({"namespace": "/shop-1", "changes": [{"key": "workers", "value": 4}]});
    let request = cluster.api(0).post("/publish-requests", body).await.json();
    eventually("the pull request publishes the request", async || {
        let request = team.read(&request).await;
        (request["state"] == "Published").then_some(()).ok_or(request)
    })
    .await;
}

/// Checks that the recorded rules still bind new changes, and completes the request that waits for one.
pub(super) async fn finish(recording: &Recording, cluster: &Cluster) {
    let request: Value = serde_json::from_str(&recording.read(REQUEST_FILE)).expect("JSON");
    let team = Team::new(cluster, &recording.people());
    let inherited = cluster.api(0).put("/config/env/colour", "blue").await;
    inherited.assert_problem(ProblemType::ApprovalRequired);

    let comments = format!("{}/comments", request_path(&request));
    let added = team.bob.post(&comments, json!({"comment": "Thanks."})).await;
    assert_eq!(added.json()["id"], 3, "{}", added.text);

    let other = json!({"namespace": "/ruled", "key": "db.user", "value": "shop"});
    let other = cluster.api(0).post("/publish-requests", other).await.json();
    assert_eq!(team.approve(&other).await["state"], "PendingReview");
    let approved = team.ada.decide(&request, "approve").await;
    assert_eq!(approved.json()["state"], "Published", "{}", approved.text);

    let published = team
        .ada
        .get("/publish-requests?namespace=/shop-1&state=Published")
        .await;
    let mut found = Vec::new();
    for id in published.item_fields("id") {
        found.push(team.read(&json!({"id": id})).await["pullRequests"]["items"][0]["approvers"].clone());
    }
    assert!(found.contains(&json!([subject("bob")])), "{found:?}");
}
