//! Tests the write routes against a single node over a real socket: drafts, publish requests, rollback, namespaces,
//! schemas and secrets.

use confman_api::problem::ProblemType;
use confman_node::node::Node;
use confman_node::tasks::webhooks::Options;
use serde_json::{Value, json};

use crate::harness::bodies::request_path;
use crate::harness::http::ApiClient;

/// A single node in dev mode, with an API key that has every permission.
pub(crate) struct DevNode {
    pub(crate) dir: tempfile::TempDir,
    pub(crate) node: Node,
    pub(crate) key: String,
    pub(crate) api: ApiClient,
}

impl DevNode {
    pub(crate) async fn start() -> Self {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let key = confman_node::auth::api_keys::generate("test").expect("a random key");
        let started = confman_node::cli::dev::start(dir.path(), 0, &key, Options::default());
        let node = started.await.expect("it starts");
        let api = ApiClient::anonymous(node.addresses().http).with_key(&key);
        Self { dir, node, key, api }
    }

    /// Returns a client that authenticates as the dev-mode user `name`.
    pub(crate) fn user(&self, name: &str) -> ApiClient {
        let people = confman_node::cli::dev::DevUsers::load(self.dir.path()).expect("the people are there");
        self.api.with_token(&people.issue_token(name))
    }

    /// Creates a namespace with the given governance. The API key is a publisher there by inheritance from `/`.
    pub(crate) async fn create_namespace(&self, path: &str, governance: Value) {
        let body = json!({"path": path, "settings": {"governance": governance}});
        self.api.post("/namespaces", body).await.assert_status(201);
    }
}

fn approval_required() -> Value {
    json!({"inherit": true, "workflow": {"requireApproval": true, "minApprovers": 1}})
}

#[tokio::test(flavor = "multi_thread")]
async fn draft_supports_create_conditional_update_and_delete() {
    let dev = DevNode::start().await;
    let absent = dev.api.get("/drafts/colour").await;
    assert_eq!(absent.status, 404);
    let written = dev.api.put("/drafts/colour", "blue").await;
    written.assert_status(200);
    let etag = written.header("etag").to_owned();
    let read = dev.api.get("/drafts/colour").await;
    assert_eq!(read.json()["value"].as_str(), Some("blue"));
    assert_eq!(read.header("etag"), etag.as_str());
    assert_eq!(read.json()["contributors"], json!(["key:dev"]));
    let other = "\"sha256:0000000000000000000000000000000000000000000000000000000000000000\"";
    let update = dev.api.put_text("/drafts/colour", "red");
    let stale = update.clone().header("if-match", other).await;
    stale.assert_problem(ProblemType::PreconditionFailed);
    update.header("if-match", etag).await.assert_status(200);
    dev.api.delete("/drafts/colour").await.assert_status(204);
    dev.api.get("/drafts/colour").await.assert_status(404);
    assert_eq!(dev.api.get("/config/colour").await.status, 404, "a draft is not public");
}

#[tokio::test(flavor = "multi_thread")]
async fn request_from_draft_rejects_machine_approval() {
    let dev = DevNode::start().await;
    dev.create_namespace("/payments", approval_required()).await;
    let direct = dev.api.put("/config/payments/rate", 1).await;
    direct.assert_problem(ProblemType::ApprovalRequired);
    dev.api.put("/drafts/payments/rate", 1000).await;
    let body = json!({"namespace": "/payments", "key": "rate", "reason": "launch"});
    let opened = dev.api.post("/publish-requests", body).await;
    opened.assert_status(201);
    let request = opened.json();
    assert_eq!(request["state"], "PendingReview");
    assert_eq!(request["value"], 1000);
    assert_eq!(request["requiredApprovals"], 2, "one more for an API key");
    let path = request_path(&request);
    assert_eq!(opened.header("location"), format!("/api/v1{path}"));
    dev.api.decide(&request, "approve").await.assert_status(403);
    let without_digest = dev.api.post(&format!("{path}/approve"), json!({})).await;
    without_digest.assert_field("digest");
    let comment = json!({"comment": "too early"});
    let withdrawn = dev.api.post(&format!("{path}/withdraw"), comment).await;
    assert_eq!(withdrawn.json()["state"], "Withdrawn", "{}", withdrawn.text);
    let resubmitted = json!({"namespace": "/payments", "key": "rate", "resubmits": request["id"]});
    let resubmitted = dev.api.post("/publish-requests", resubmitted).await;
    assert_eq!(resubmitted.status, 201);
    assert_eq!(resubmitted.json()["resubmits"], request["id"]);
    let live = dev.api.get("/config/payments/rate").await;
    assert_eq!(live.status, 404, "nothing was published");
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_idempotency_key_returns_first_result() {
    let dev = DevNode::start().await;
    dev.create_namespace("/payments", approval_required()).await;
    let submit = |reason: &str| {
        let body = json!({"namespace": "/payments", "key": "rate", "text": "1", "reason": reason});
        dev.api
            .post("/publish-requests", body)
            .header("idempotency-key", "\"launch-1\"")
    };
    let first = submit("launch").await;
    first.assert_status(201);
    let second = submit("launch").await;
    assert_eq!(second.json()["id"], first.json()["id"], "no second request");
    submit("another reason").await.assert_status(409);
    let draft = dev.api.put("/drafts/payments/rate", 1);
    let too_long = draft.header("idempotency-key", "k".repeat(200)).await;
    too_long.assert_field("Idempotency-Key");
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_is_created_updated_and_deleted_when_empty() {
    let dev = DevNode::start().await;
    dev.create_namespace("/teams", json!({"inherit": true})).await;
    let read = dev.api.get("/namespaces/teams").await;
    assert_eq!(read.json()["path"], "/teams", "{}", read.text);
    let duplicate = json!({"path": "/teams", "settings": {"governance": {"inherit": true}}});
    let problem = dev.api.post("/namespaces", duplicate).await.problem();
    assert_eq!(problem.status, 412);
    assert!(
        problem.detail.starts_with("/teams exists already"),
        "{}",
        problem.detail
    );
    let tighter = json!({"workflow": {"requireApproval": true, "minApprovers": 2}});
    let changed = dev.api.put("/namespaces/teams:workflow", tighter).await;
    changed.assert_status(200);
    let looser = json!({"workflow": {"requireApproval": true, "minApprovers": 1}});
    let pending = dev.api.put("/namespaces/teams:workflow", looser).await;
    pending.assert_status(202);
    let request = pending.json()["requestId"].as_str().expect("an id").to_owned();
    let request = dev.api.get(&format!("/publish-requests/{request}")).await;
    assert_eq!(request.json()["operation"], "Govern", "{}", request.text);
    let unchanged = dev.api.get("/namespaces/teams:workflow").await;
    assert_eq!(unchanged.json()["workflow"]["minApprovers"], 2, "the old rules hold");
    let with_open_request = dev.api.delete("/namespaces/teams").await;
    with_open_request.assert_problem(ProblemType::Conflict);
    let id = request.json()["id"].as_str().expect("an id").to_owned();
    dev.api
        .post(&format!("/publish-requests/{id}/withdraw"), json!({}))
        .await;
    // Deleting the namespace would remove its stricter workflow.
    let strict = dev.api.delete("/namespaces/teams").await;
    strict.assert_status(202);
    dev.create_namespace("/plain", json!({"inherit": true})).await;
    dev.api.delete("/namespaces/plain").await.assert_status(204);
    let listed = dev.api.get("/namespaces").await;
    assert_eq!(listed.item_fields("path"), [json!("/"), json!("/teams")]);
}

#[tokio::test(flavor = "multi_thread")]
async fn schema_rejects_invalid_value_and_lists_violations() {
    let dev = DevNode::start().await;
    dev.create_namespace("/shop", json!({"inherit": true})).await;
    let schema = json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "properties": {
            "colour": {"x-confman-allowed-values": {"red": "warm", "blue": "cold"}},
            "retries": {"type": "integer", "minimum": 0, "multipleOf": 2},
        },
    });
    let stored = dev.api.put("/schemas/shop", schema).await;
    assert_eq!(stored.status, 200, "{}", stored.text);
    assert_eq!(stored.json()["revision"], 1, "{}", stored.text);
    dev.api.put("/config/shop/retries", -3).await.assert_status(200);
    let binding = json!({"schema": {"stored": {"path": "/shop", "revision": 1}}});
    let report = dev
        .api
        .put("/namespaces/shop:schema?dryRun=true", &binding)
        .await
        .json();
    assert_eq!(report["live"].as_array().map(Vec::len), Some(2), "{report}");
    let bound = dev.api.put("/namespaces/shop:schema", binding).await;
    bound.assert_status(200);
    let rejected = dev.api.put("/config/shop/colour", "green").await;
    rejected.assert_problem(ProblemType::ValidationFailed);
    let violation = &rejected.json()["violations"][0];
    assert_eq!(violation["pointer"], "/colour");
    assert_eq!(violation["choices"]["red"], "warm");
    dev.api.put("/config/shop/colour", "blue").await.assert_status(200);
    let misspelt = json!({"properties": {"a": {"x-confman-imutable": true}}});
    dev.api.put("/schemas/shop", misspelt).await.assert_status(400);
    let unknown = json!({"schema": {"stored": {"path": "/shop", "revision": 9}}});
    dev.api.put("/namespaces/shop:schema", unknown).await.assert_status(404);
}

#[tokio::test(flavor = "multi_thread")]
async fn rollback_creates_new_version_with_old_value() {
    let dev = DevNode::start().await;
    for value in ["one", "two"] {
        dev.api.put("/config/word", value).await.assert_status(200);
    }
    let deleted = dev.api.delete("/config/word").await;
    assert_eq!(deleted.status, 200, "{}", deleted.text);
    assert_eq!(deleted.json()["version"], 3, "{}", deleted.text);
    assert_eq!(deleted.json().get("digest"), None, "a deletion has no digest");
    dev.api.get("/config/word").await.assert_status(404);
    // A rollback is reviewed unless the workflow makes it instant, even where direct writes are allowed.
    let body = json!({"toVersion": 1, "comment": "oops"});
    let rollback = dev.user("ada").post("/rollback/word", body).await;
    rollback.assert_status(202);
    dev.api.get("/config/word").await.assert_status(404);
    let approved = dev.user("bob").decide(&rollback.json(), "approve").await;
    assert_eq!(approved.json()["state"], "Published", "{}", approved.text);
    let read = dev.api.get("/config/word").await.json();
    assert_eq!((&read["value"], &read["version"]), (&json!("one"), &json!(4)));
    let unknown = dev.api.post("/rollback/word", json!({"toVersion": 17})).await;
    unknown.assert_status(404);
}

#[tokio::test(flavor = "multi_thread")]
async fn patch_updates_key_metadata() {
    let dev = DevNode::start().await;
    dev.api.put("/config/word", "one").await;
    let patch = json!({"description": "a word", "tags": ["text"], "pins": [1]});
    dev.api.patch("/config/word:meta", patch).await.assert_status(200);
    let read = dev.api.get("/config/word:meta").await;
    assert_eq!(read.json()["description"], "a word");
    let cleared = dev.api.patch("/config/word:meta", json!({"pins": []})).await;
    assert_eq!(cleared.status, 202, "a pin is cleared by others: {}", cleared.text);
    dev.create_namespace("/words", json!({"inherit": true})).await;
    let namespace_meta = dev.api.get("/config/words:meta").await;
    namespace_meta.assert_problem(ProblemType::NotFound);
    let value = dev.api.patch("/config/word", json!({})).await;
    value.assert_problem(ProblemType::InvalidPath);
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_metadata_patches_are_all_applied() {
    let dev = DevNode::start().await;
    dev.api.put("/config/word", "one").await;
    for round in 0..10 {
        let (description, tag) = (format!("round {round}"), format!("tag-{round}"));
        let patch = |body| dev.api.patch("/config/word:meta", body);
        let (described, tagged) = tokio::join!(
            patch(json!({"description": description})),
            patch(json!({"tags": [tag]}))
        );
        assert_eq!((described.status, tagged.status), (200, 200), "{}", described.text);
        let meta = dev.api.get("/config/word:meta").await.json();
        assert_eq!(meta["description"], json!(description));
        assert_eq!(meta["tags"], json!([tag]));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn request_for_missing_draft_returns_not_found() {
    let dev = DevNode::start().await;
    dev.create_namespace("/teams", approval_required()).await;
    let body = json!({"namespace": "/teams", "key": "colour"});
    let rejected = dev.api.post("/publish-requests", body).await;
    rejected.assert_status(404);
    assert_eq!(rejected.problem().detail, "colour has no such draft in /teams");
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_key_accepts_plaintext_or_reference() {
    let dev = DevNode::start().await;
    let schema = json!({"properties": {"token": {"x-confman-encrypted": true}}}).to_string();
    dev.create_namespace("/vaulted", json!({"inherit": true, "schema": {"inline": schema}}))
        .await;
    let plain = dev.api.put("/config/vaulted/token", "hunter2").await;
    plain.assert_status(200);
    assert_eq!(dev.api.get("/config/vaulted/token").await.json()["value"], "hunter2");
    let path = "/config/vaulted/token?type=secret-ref";
    let reference = dev.api.put_text(path, "vault://payments/stripe#key").await;
    reference.assert_status(200);
    let read = dev.api.get("/config/vaulted/token").await;
    assert_eq!(read.json()["value"], "vault://payments/stripe#key");
    assert_eq!(read.json()["type"], "secret-ref");
}
