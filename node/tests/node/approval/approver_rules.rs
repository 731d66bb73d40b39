//! Tests `workflow.approvers` over HTTP.
//!
//! Ada and Bob are root admins. In `/shop`, Eve is an editor, and Pat, Pam and Dee are publishers. Only Dee's token has
//! the group `dba`.

use confman_api::problem::ProblemType;
use confman_core::identity::Issuer;
use confman_core::ids::RequestId;
use confman_core::principal::Principal;
use confman_oidc_testing::Signer;
use serde_json::{Value, json};

use crate::access::identity::{TokenIssuer, cluster_with_settings};
use crate::harness::bodies::request_path;
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{ApiClient, HttpResponse};

const WORKFLOW: &str = "/namespaces/shop:workflow";

pub(super) struct Shop {
    tokens: TokenIssuer,
    pub(super) cluster: Cluster,
}

impl Shop {
    pub(super) async fn start(workflow: Value) -> Self {
        let tokens = TokenIssuer::new();
        let admins = ["user:corp/ada", "user:corp/bob"].map(|subject| Principal::parse(subject).expect("a subject"));
        let ready = Cluster::start(Settings::nodes(1).direct_writes()).ready(|body| {
            body.identity.issuers = vec![Issuer {
                groups_claim: Some("groups".to_owned()),
                ..tokens.issuer()
            }];
            body.root_admins = admins.to_vec();
        });
        let cluster = ready.await;
        let shop = Self { tokens, cluster };
        let publishers = ["user:corp/pat", "user:corp/pam", "user:corp/dee"];
        let roles = json!({"editor": ["user:corp/eve"], "publisher": publishers});
        let governance = json!({"roles": roles, "workflow": workflow});
        shop.user("ada").put_namespace("/shop", governance).await;
        shop
    }

    pub(super) fn user(&self, name: &str) -> ApiClient {
        let groups = if name == "dee" { json!(["dba"]) } else { json!([]) };
        let token = self.tokens.token(json!({"sub": name, "groups": groups}));
        self.cluster.api(0).with_token(&token)
    }

    async fn submit(&self, query: &str, namespace: &str, key: &str) -> HttpResponse {
        let body = json!({"namespace": namespace, "key": key, "value": 1});
        self.user("eve").post(&format!("/publish-requests{query}"), body).await
    }

    async fn inbox(&self, name: &str) -> Vec<Value> {
        let listed = self.user(name).get("/publish-requests?waiting-for=me").await;
        listed.item_fields("approvals")
    }
}

fn rule() -> Value {
    json!({"keys": ["db.*"], "subjects": ["group:corp/dba"], "count": 1})
}

fn unmet_rules(response: &HttpResponse) -> Value {
    response.json()["review"]["unmetRules"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn request_matching_rule_waits_for_member_of_group() {
    let shop = Shop::start(json!({"approvers": [rule()]})).await;
    let unmet = json!([{"namespace": "/shop", "keys": ["db.*"], "subjects": ["group:corp/dba"], "count": 1,
        "approvers": [], "message": "1 approval from group:corp/dba for db.*"}]);
    assert_eq!(
        unmet_rules(&shop.submit("?dryRun=true", "/shop", "port").await),
        Value::Null
    );
    assert_eq!(
        unmet_rules(&shop.submit("?dryRun=true", "/shop", "db.host").await),
        unmet
    );
    let submitted = shop.submit("", "/shop", "db.host").await;
    assert_eq!(unmet_rules(&submitted), unmet);

    let request = submitted.json();
    let approved = shop.user("pat").decide(&request, "approve").await;
    assert_eq!(approved.json()["state"], "PendingReview");
    assert_eq!(unmet_rules(&approved), unmet);
    let count = json!({"counted": 1, "needed": 1, "unmetRules": 1});
    for (name, inbox) in [("pat", vec![]), ("pam", vec![]), ("dee", vec![count])] {
        assert_eq!(shop.inbox(name).await, inbox, "{name}");
    }

    let approved = shop.user("dee").decide(&request, "approve").await;
    assert_eq!(approved.json()["state"], "Published");
}

#[tokio::test(flavor = "multi_thread")]
async fn ancestors_rule_applies_without_inheritance_and_refuses_direct_write() {
    let shop = Shop::start(json!({"requireApproval": false, "approvers": [rule()]})).await;
    let ada = shop.user("ada");
    ada.put_namespace("/shop/eu", json!({"inherit": false})).await;
    assert_eq!(
        ada.get("/namespaces/shop/eu").await.json()["effective"]["approverRules"],
        json!([{"namespace": "/shop", "keys": ["db.*"], "subjects": ["group:corp/dba"], "count": 1}])
    );
    for namespace in ["/shop", "/shop/eu"] {
        ada.put(&format!("/config{namespace}/port"), 1).await.assert_status(200);
        let refused = ada.put(&format!("/config{namespace}/db.host"), 1).await;
        refused.assert_problem(ProblemType::ApprovalRequired);
        refused.assert_contains("1 approval from group:corp/dba for db.*");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rule_of_descendant_applies_but_operator_does_not_see_its_path() {
    let shop = Shop::start(json!({})).await;
    let ada = shop.user("ada");
    ada.put_namespace("/shop/hidden", json!({"workflow": {"approvers": [rule()]}}))
        .await;
    let request = shop.submit("", "/shop", "db.host").await.json();
    let read = ada.get(&request_path(&request)).await;
    assert_eq!(unmet_rules(&read)[0]["namespace"], "/shop/hidden");

    // The operator shows its answer to everyone who can read the request's object.
    let id = RequestId::parse(request["id"].as_str().expect("an ID")).expect("a valid ID");
    let view = shop.cluster.operator_client(0).get_publish_request(&id).await;
    let view = json!(view.expect("an answer"));
    assert_eq!(view["review"]["unmetRules"][0]["keys"], json!(["db.*"]));
    assert!(!view.to_string().contains("/shop/hidden"), "{view}");
}

#[tokio::test(flavor = "multi_thread")]
async fn rule_survives_other_edits_and_its_removal_needs_approval() {
    let shop = Shop::start(json!({"approvers": [rule()]})).await;
    let ada = shop.user("ada");
    let workflow = ada.get(WORKFLOW).await.json();
    assert_eq!(workflow["workflow"]["approvers"], json!([rule()]));
    for (part, body) in [
        ("roles", json!({"roles": {"editor": ["user:corp/eve"]}})),
        ("schema", json!({"schema": {"inline": "{}"}})),
        ("freeze", json!({"freeze": {}})),
        ("webhooks", json!({"webhooks": []})),
        ("workflow", workflow.clone()),
    ] {
        let written = ada.put(&format!("/namespaces/shop:{part}"), body).await;
        written.assert_status(200);
        assert_eq!(ada.get(WORKFLOW).await.json(), workflow, "{part}");
    }

    let pending = ada.put(WORKFLOW, json!({"workflow": {}})).await;
    pending.assert_status(202);
    assert_eq!(ada.get(WORKFLOW).await.json(), workflow);
    let request = ada
        .get(&request_path(&json!({"id": pending.json()["requestId"]})))
        .await;
    request.assert_contains("workflow.approvers no longer requires 1 approval from group:corp/dba for db.*");
    let approved = shop.user("bob").decide(&request.json(), "approve").await;
    approved.assert_status(200);
    ada.get(WORKFLOW).await.assert_omits("approvers");
}

#[tokio::test(flavor = "multi_thread")]
async fn values_path_needs_approval_and_is_named_to_reviewers() {
    let shop = Shop::start(json!({})).await;
    let ada = shop.user("ada");
    let source = json!({"forge": "git", "repository": "acme/config", "repositoryId": 1, "branch": "main",
        "files": ["values.yaml"], "valuesPath": "confman.values"});
    let pending = ada.put(WORKFLOW, json!({"workflow": {"pullRequests": source}})).await;
    pending.assert_status(202);
    let path = request_path(&json!({"id": pending.json()["requestId"]}));
    let request = ada.get(&path).await.json();
    let change = request["governance"].to_string();
    assert!(change.contains("Helm values at confman.values"), "{change}");
    shop.user("bob").decide(&request, "approve").await.assert_status(200);
    let stored = ada.get(WORKFLOW).await.json();
    assert_eq!(stored["workflow"]["pullRequests"]["valuesPath"], "confman.values");
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_review_rules_are_rejected_with_their_field() {
    let shop = Shop::start(json!({})).await;
    let rule = |keys: Value, subject: &str| json!({"approvers": [{"keys": keys, "subjects": [subject]}]});
    let source = |repository: &str, id: Value| {
        json!({"pullRequests": {"forge": "git", "repository": repository, "repositoryId": id, "branch": "main",
            "files": ["shop.yaml"]}})
    };
    for (workflow, field) in [
        (rule(json!("db.*"), "group:dba"), "approvers[0].keys"),
        (rule(json!([]), "group:dba"), "approvers[0].keys"),
        (rule(json!(["*"]), "dba"), "approvers[0].subjects[0]"),
        (rule(json!(["*"]), "key:ci"), "approvers[0].subjects"),
        (source("acme/config", json!("1")), "pullRequests.repositoryId"),
        (source("config", json!(1)), "pullRequests.repository"),
        (json!({"approver": []}), "approver"),
    ] {
        let rejected = shop.user("ada").put(WORKFLOW, json!({"workflow": workflow})).await;
        rejected.assert_field(&format!("workflow.{field}"));
    }
}

/// Gives `/shop/web` a rule for its own API key, ahead of a rule for people, and returns a client with that key.
async fn add_linter(shop: &Shop) -> ApiClient {
    let ada = shop.user("ada");
    let lint = json!({"keys": ["*.conf"], "subjects": ["key:shop/web/lint"], "machines": true});
    let governance = json!({"roles": {"viewer": ["key:shop/web/lint"]}, "workflow": {"approvers": [lint, rule()]}});
    ada.put_namespace("/shop/web", governance).await;
    let key = json!({"name": "shop/web/lint", "environment": "test", "scope": {"namespace": "/shop/web"}});
    let issued = ada.post("/keys", key).await.json();
    shop.cluster.api(0).with_key(issued["key"].as_str().expect("a key"))
}

#[tokio::test(flavor = "multi_thread")]
async fn machine_finds_and_approves_own_and_inherited_changes() {
    const INBOX: &str = "/publish-requests?waiting-for=me";
    let shop = Shop::start(json!({})).await;
    let linter = add_linter(&shop).await;
    let unrelated = shop.submit("", "/shop", "port").await.json();
    linter.get(&request_path(&unrelated)).await.assert_status(404);
    let body = json!({"namespace": "/shop/web", "key": "own.conf", "value": 1});
    let by_issuer = shop.user("ada").post("/publish-requests", body).await;
    assert_eq!(unmet_rules(&by_issuer)[0]["unmeetable"], true);

    for (namespace, key) in [("/shop/web", "site.conf"), ("/shop", "base.conf")] {
        let request = shop.submit("", namespace, key).await.json();
        assert_eq!(request["review"]["unmetRules"][0]["machines"], true);
        assert_eq!(linter.get(INBOX).await.item_fields("id"), vec![request["id"].clone()]);
        let approved = linter.decide(&request, "approve").await.json();
        assert_eq!(approved["state"], "PendingReview");
        assert!(linter.get(INBOX).await.item_fields("id").is_empty());
        let published = shop.user("pat").decide(&request, "approve").await.json();
        assert_eq!(published["state"], "Published");
        assert_eq!(published["approvers"], json!(["user:corp/pat"]));
        assert_eq!(published["steps"][1]["machine"], true);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn service_account_reviews_with_its_token() {
    let signer = Signer::es256("one");
    let issuer = confman_oidc_testing::Server::start(&[&signer]).await;
    let dir = tempfile::tempdir().expect("a directory");
    std::fs::write(dir.path().join("issuer"), issuer.url()).expect("a file");
    std::fs::write(dir.path().join("jwks"), json!({"keys": [signer.jwk()]}).to_string()).expect("a file");
    let settings = Settings::nodes(1)
        .direct_writes()
        .with_env("CONFMAN_SERVICE_ACCOUNT_ISSUER_DIR", dir.path().display().to_string());
    let tokens = TokenIssuer::new();
    let cluster = cluster_with_settings(&tokens, settings).await;
    let ada = tokens.api(&cluster, "ada");
    let lint = json!({"keys": ["*"], "subjects": ["serviceaccount:ci/lint"], "machines": true});
    let governance = json!({"roles": {"viewer": ["serviceaccount:ci/lint"]}, "workflow": {"approvers": [lint]}});
    ada.put_namespace("/web", governance).await;
    let body = json!({"namespace": "/web", "key": "site", "value": "proposed"});
    let request = ada.post("/publish-requests", body).await.json();
    let waiting = tokens.api(&cluster, "bob").decide(&request, "approve").await.json();
    assert_eq!(waiting["state"], "PendingReview");

    let mut claims = issuer.claims();
    claims["sub"] = json!("system:serviceaccount:ci:lint");
    let linter = cluster.api(0).with_token(&signer.token(&claims));
    let id = request["id"].as_str().expect("an ID");
    linter
        .get("/publish-requests?waiting-for=me")
        .retry_until(200, id)
        .await;
    let preview = linter.get(&format!("/effective/web/site?request={id}")).await;
    assert_eq!(preview.json()["value"], "proposed");
    let published = linter.decide(&request, "approve").await.json();
    assert_eq!(published["state"], "Published");
    assert_eq!(published["approvers"], json!(["user:corp/bob"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn request_returns_to_its_approver_when_its_unmet_rule_is_removed() {
    let shop = Shop::start(json!({"approvers": [rule()]})).await;
    let request = shop.submit("", "/shop", "db.host").await.json();
    shop.user("pat").decide(&request, "approve").await.assert_status(200);
    assert!(shop.inbox("pat").await.is_empty());
    let pending = shop
        .user("ada")
        .put(WORKFLOW, json!({"workflow": {"approvers": []}}))
        .await
        .json();
    let bob = shop.user("bob");
    let removal = bob
        .get(&request_path(&json!({"id": pending["requestId"]})))
        .await
        .json();
    bob.decide(&removal, "approve").await.assert_status(200);
    assert_eq!(shop.inbox("pat").await.len(), 1);
    assert_eq!(
        shop.user("pat").decide(&request, "approve").await.json()["state"],
        "Published"
    );
}
