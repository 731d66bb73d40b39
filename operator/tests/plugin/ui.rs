//! `kubectl confman ui`: access control, and that submissions and reviews go through the API server.

use std::process::Stdio;

use confman_crds::PublishRequest;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::wait::{ensure, eventually};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Child;

use crate::cluster::Cluster;
use crate::enable_review::start_owned_shop;
use crate::failures::{add_rollout, publish, wait_for_rollout};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

const NAMESPACE: &str = "/teams/payments";

pub(crate) struct Console {
    link: String,
    origin: String,
    secret: String,
    _process: Child,
}

impl Console {
    pub(crate) async fn start(terminal: &Terminal, user: &str) -> Self {
        let command = format!("exec kubectl-confman ui --no-browser --context {user}");
        let mut process = terminal.start_with(&command, Stdio::piped());
        let mut output = BufReader::new(process.stdout.as_mut().expect("it is piped")).lines();
        let link = output.next_line().await.expect("text").expect("it prints a link");
        let (origin, secret) = link.split_once("/ui/#token=").expect("a link with a secret");
        Self {
            origin: origin.to_owned(),
            secret: secret.to_owned(),
            link,
            _process: process,
        }
    }

    fn request(&self, method: Method, path: &str) -> reqwest::RequestBuilder {
        let _ = confman_api::client::crypto_provider().install_default();
        let client = reqwest::Client::builder().no_proxy().build().expect("a client");
        client.request(method, format!("{}{path}", self.origin))
    }

    async fn call(&self, path: &str, body: Option<Value>, status: u16) -> Value {
        let request = match body {
            Some(body) => self.request(Method::POST, path).json(&body),
            None => self.request(Method::GET, path),
        };
        let response = request.bearer_auth(&self.secret).send().await.expect("an answer");
        let (found, text) = (response.status(), response.text().await.expect("text"));
        assert_eq!(found, status, "{path}: {text}");
        serde_json::from_str(&text).expect("JSON")
    }

    pub(crate) async fn put(&self, path: &str, body: &Value) {
        let request = self.request(Method::PUT, path).json(body).bearer_auth(&self.secret);
        let response = request.send().await.expect("an answer");
        let (status, text) = (response.status(), response.text().await.expect("text"));
        assert!(status.is_success(), "{path}: {text}");
    }

    async fn submit(&self, mut body: Value) -> Value {
        body["namespace"] = json!(NAMESPACE);
        self.call("/api/v1/publish-requests", Some(body), 201).await
    }

    async fn decide(&self, request: &Value, action: &str, status: u16) -> Value {
        let id = request["id"].as_str().expect("an ID");
        let path = format!("/api/v1/publish-requests/{id}/{action}");
        self.call(&path, Some(json!({"digest": request["digest"]})), status)
            .await
    }
}

/// Ada applies a `ConfigSet` with the key `owned`.
fn apply_config_set(terminal: &Terminal) {
    let set = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "metadata": {"name": "app"},
        "spec": {"namespaceRef": {"name": "payments"}, "values": {"owned": 1}}});
    assert_shows(&terminal.capture(&format!("echo '{set}' | kubectl apply -f -")), 0, &[]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Node.js and Chromium; make test-long runs it"]
async fn two_users_review_in_browser() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    apply_config_set(&terminal);
    // Both are publishers, so only the two-person rule rejects a self-approval.
    let first = Console::start(&terminal, "cleo").await;
    let second = Console::start(&terminal, "bob").await;
    // The browser test applies the console's YAML with this terminal's kubectl.
    let variable = |name: &str| terminal.capture(&format!("printenv {name}")).0.trim().to_owned();
    let status = tokio::process::Command::new("../e2e/build/console")
        .args(["test-kubectl", "kubectl.spec.ts", "kubectl-admin.spec.ts"])
        .env("PATH", variable("PATH"))
        .env("CONFMAN_UI_KUBECONFIG", variable("KUBECONFIG"))
        .env("CONFMAN_UI_ADA", &first.link)
        .env("CONFMAN_UI_BOB", &second.link)
        .env("CONFMAN_UI_NAMESPACE", NAMESPACE)
        .status()
        .await;
    assert!(status.expect("the script runs").success());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Node.js and Chromium; make test-long runs it"]
async fn change_is_taken_back_in_browser_during_its_rollout() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    publish(&terminal, "submit payments/pool small");
    add_rollout(&terminal).await;
    let name = publish(&terminal, "submit payments/pool huge --undo-window 1h");
    wait_for_rollout(&terminal, "stage canary").await;

    let bob = Console::start(&terminal, "bob").await;
    // A run empties its output directory, and the other browser test may run at the same time.
    let status = tokio::process::Command::new("../e2e/build/console")
        .args(["test-kubectl", "kubectl-rollout.spec.ts"])
        .arg("--output=test-results/kubectl-rollout")
        .env("CONFMAN_UI_BOB", &bob.link)
        .env("CONFMAN_UI_ROLLOUT", NAMESPACE)
        .status()
        .await;
    assert!(status.expect("the script runs").success());

    wait_for_rollout(&terminal, "idle").await;
    let value = bob.call("/api/v1/config/teams/payments/pool", None, 200).await;
    assert_eq!(value["value"], "small");
    let object = cluster.world.api::<PublishRequest>("admin").await.must_get(&name).await;
    let reviews = object.status.expect("a status").reviews;
    assert!(reviews.iter().any(|review| review.decision == "Undo"), "{reviews:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_tells_owner_that_submitting_publishes() {
    let cluster = start_owned_shop().await;
    let terminal = cluster.terminal();
    for (user, approvals, state) in [("platform", 0, "Published"), ("ada", 1, "PendingReview")] {
        let console = Console::start(&terminal, user).await;
        let identity = console.call("/api/v1/whoami", None, 200).await;
        assert_eq!(identity["clusterOwner"], "user:platform");
        let body = json!({"namespace": "/shop", "changes": [{"key": user, "value": 1}]});
        let plan = console
            .call("/api/v1/publish-requests?dryRun=true", Some(body.clone()), 200)
            .await;
        assert_eq!(plan["requiredApprovals"], approvals, "{user}");
        let submitted = console.call("/api/v1/publish-requests", Some(body), 201).await;
        assert_eq!(submitted["state"], state, "{user}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn console_acts_as_kubeconfig_user_for_link_holder() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let ada = Console::start(&terminal, "ada").await;
    let bob = Console::start(&terminal, "bob").await;

    let whoami = || ada.request(Method::GET, "/api/v1/whoami");
    for (request, status) in [
        (whoami(), 401),
        (whoami().bearer_auth(&bob.secret), 401),
        (ada.request(Method::GET, "/ui/config-sets?namespace=/"), 401),
        (whoami().bearer_auth(&ada.secret).header("host", "site.example"), 403),
        (whoami().bearer_auth(&ada.secret).header("origin", &bob.origin), 403),
        (whoami().bearer_auth(&ada.secret).header("origin", &ada.origin), 200),
        (ada.request(Method::GET, "/ui/").header("host", "site.example"), 403),
        (ada.request(Method::GET, "/ui/requests/any"), 200),
    ] {
        assert_eq!(request.send().await.expect("an answer").status(), status);
    }
    assert_ne!(ada.link, bob.link);
    let config = ada.call("/ui/config.json", None, 200).await;
    assert_eq!(config, json!({"mode": "kubectl", "context": "ada"}));

    let changes = json!([{"key": "a:meta", "value": {"kept": null}}, {"key": "b", "text": "x"}]);
    let request = ada.submit(json!({"changes": changes, "undoWindow": "1h"})).await;
    let name = request["object"]["name"].as_str().expect("it has an object");
    ada.decide(&request, "approve", 403).await;
    let stale = json!({"id": request["id"], "digest": confman_operator_testing::world::DIGEST});
    bob.decide(&stale, "approve", 409).await;
    assert_eq!(bob.decide(&request, "approve", 200).await["state"], "Published");
    let object = cluster.world.api::<PublishRequest>("admin").await.must_get(name).await;
    assert_eq!(object.status.expect("a status").reviews[0].reviewer, "bob");
    let value = ada.call("/api/v1/config/teams/payments/a%3Ameta:key", None, 200).await;
    assert_eq!(value["value"], json!({"kept": null}));

    let revert = ada.submit(json!({"reverts": request["id"]})).await;
    assert_eq!(revert["operation"], "Delete");

    // The same change under the same name has the same digest, but is another request.
    let (deleted, name) = (&revert, revert["object"]["name"].as_str().expect("it has an object"));
    let output = terminal.capture(&format!("kubectl delete publishrequest {name}"));
    assert_shows(&output, 0, &[]);
    let revert = ada.submit(json!({"reverts": request["id"]})).await;
    assert_eq!(revert["object"], deleted["object"]);
    assert_eq!(revert["digest"], deleted["digest"]);
    bob.decide(deleted, "approve", 409).await;
    assert_eq!(ada.decide(&revert, "withdraw", 200).await["state"], "Withdrawn");

    let restore = ada.submit(json!({"restoreTo": "2020-01-01T00:00:00Z"})).await;
    assert!(restore["expectedRevision"].is_u64(), "{restore}");
    assert_eq!(ada.decide(&restore, "withdraw", 200).await["state"], "Withdrawn");

    // Neither a dry run nor the digest of another one undoes anything.
    let id = request["id"].as_str().expect("an ID");
    let plan = ada.decide(&request, "undo?dryRun=true", 200).await;
    let other = format!("undo?digest={}", confman_operator_testing::world::DIGEST);
    ada.decide(&request, &other, 412).await;
    let unchanged = ada.call(&format!("/api/v1/publish-requests/{id}"), None, 200).await;
    assert_eq!(unchanged["undone"], Value::Null);

    let undo = format!("undo?digest={}", plan["digest"].as_str().expect("a digest"));
    assert_eq!(ada.decide(&request, &undo, 200).await["undone"]["by"], "user:ada");
    let name = request["object"]["name"].as_str().expect("it has an object");
    let object = cluster.world.api::<PublishRequest>("admin").await.must_get(name).await;
    assert_eq!(object.status.expect("a status").reviews[1].decision, "Undo");

    let loosen = r#"kubectl --context platform patch confignamespace/payments --type merge \
        --patch '{"spec": {"roles": {"editor": ["user:ada", "user:dan"]}}}' &&
        kubectl --context platform wait --for condition=GovernancePending --timeout 60s confignamespace/payments"#;
    assert_shows(&terminal.capture(loosen), 0, &[]);
    let waiting = bob.call("/api/v1/publish-requests?waiting-for=me", None, 200).await;
    let approved = bob.decide(&waiting["items"][0], "approve", 200).await;
    assert_eq!(approved["state"], "Published");

    apply_config_set(&terminal);
    let sets = ada
        .call("/ui/config-sets?namespace=%2Fteams%2Fpayments", None, 200)
        .await;
    let kubernetes_namespace = &cluster.world.namespace;
    assert_eq!(
        sets["items"],
        json!([{"kubernetesNamespace": kubernetes_namespace, "name": "app", "keys": ["owned"]}])
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn console_requests_and_approves_erasure_with_kubernetes_logins() {
    let cluster = Cluster::serving().await;
    let terminal = cluster.terminal();
    let ada = Console::start(&terminal, "ada").await;
    let platform = Console::start(&terminal, "platform").await;
    let bob = Console::start(&terminal, "bob").await;
    let changes = json!([{"key": "a", "text": "x"}]);
    let pasted = ada
        .submit(json!({"changes": changes, "reason": "pasted-hunter2"}))
        .await;
    let path_of = |id: &Value| format!("/api/v1/publish-requests/{}", id.as_str().expect("an ID"));

    let body = json!({"namespace": NAMESPACE, "targets": [{"kind": "reason", "requestId": pasted["id"]}]});
    let plan = platform
        .call("/api/v1/erasures?dryRun=true", Some(body.clone()), 200)
        .await;
    assert_eq!(plan["copies"][0]["namespace"], NAMESPACE);
    let opened = platform.call("/api/v1/erasures", Some(body), 202).await;
    let erasure = bob.call(&path_of(&opened["requestId"]), None, 200).await;
    assert_eq!(bob.decide(&erasure, "approve", 200).await["state"], "Published");
    eventually("the reason is erased", async || {
        let reason = bob.call(&path_of(&pasted["id"]), None, 200).await["reason"].to_string();
        ensure(reason.contains("[erased by pr-"), reason)
    })
    .await;
}
