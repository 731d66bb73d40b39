//! What people see and do with kubectl itself. ada, bob, cleo and dan have only the chart's `ClusterRole`s.

mod readiness;

use std::collections::BTreeSet;

use confman_operator_testing::api::assert_contains;
use confman_operator_testing::wait::{ensure, eventually};
use serde_json::{Value, json};

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

const ENCRYPTION_KEYS: &str = "one:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n";
const PAYMENTS: &str = "ConfigNamespace/payments";
const DEMO: &str = "ConfmanCluster/demo";

/// Runs kubectl. An `object` is written `Kind/name`.
struct Kubectl(Terminal);

impl Kubectl {
    #[track_caller]
    fn shell(&self, line: &str) -> String {
        let (screen, code) = self.0.capture(line);
        assert_eq!(code, Some(0), "{line}: {screen}");
        screen
    }

    #[track_caller]
    fn run(&self, user: &str, arguments: &str) -> String {
        self.shell(&format!("kubectl {arguments} --context {user}"))
    }

    fn apply(&self, user: &str, object: &str, spec: &Value) {
        self.run(user, &format!("apply -f - <<<'{}'", manifest(object, "spec", spec)));
    }

    fn edit(&self, user: &str, object: &str, spec: &Value) {
        self.run(
            user,
            &format!("patch {object} --type merge -p '{}'", json!({"spec": spec})),
        );
    }

    fn status(&self, object: &str) -> Value {
        serde_json::from_str(&self.run("ada", &format!("get {object} -o jsonpath={{.status}}"))).expect("a status")
    }

    fn message(&self, object: &str) -> String {
        self.run(
            "ada",
            &format!("get {object} -o 'jsonpath={{.status.conditions[0].message}}'"),
        )
    }

    /// Waits until `user` sees `text`, in which one space stands for any gap between columns.
    async fn wait_output(&self, user: &str, arguments: &str, text: &str) {
        eventually(&format!("{arguments} shows {text}"), async || {
            let (screen, _) = self.0.capture(&format!("kubectl --context {user} {arguments}"));
            let words: Vec<_> = screen.split_whitespace().collect();
            ensure(words.join(" ").contains(text), screen.clone())
        })
        .await;
    }

    async fn wait_row(&self, object: &str, cells: &str) {
        self.wait_output("ada", &format!("get {object}"), cells).await;
    }

    fn review_entry(&self, user: &str, object: &str, decision: &str) -> Value {
        let status = self.status(object);
        let pending = status.get("governance").unwrap_or(&status);
        json!({"reviewer": user, "decision": decision, "reviewedDigest": pending["digest"]})
    }

    /// The recipe of `docs/resources/publish-request.md`.
    fn review_command(&self, user: &str, object: &str, decision: &str) -> String {
        let status = json!({"reviews": [self.review_entry(user, object, decision)]});
        format!(
            "kubectl --context {user} apply --server-side --subresource=status --field-manager={user} \
             --force-conflicts -f - <<<'{}'",
            manifest(object, "status", &status)
        )
    }

    fn review(&self, user: &str, object: &str, decision: &str) {
        self.shell(&self.review_command(user, object, decision));
    }

    /// Calls the nodes as the root admin `key:ops`.
    fn http_get(&self, path: &str) -> String {
        self.shell(&format!(
            "curl -sS --fail-with-body -H 'X-API-Key: {OPS_API_KEY}' \"$CONFMAN_URL/api/v1/{path}\""
        ))
    }
}

fn manifest(object: &str, section: &str, content: &Value) -> Value {
    let (kind, name) = object.split_once('/').expect("Kind/name");
    json!({"apiVersion": "confman.io/v1alpha1", "kind": kind, "metadata": {"name": name}, section: content})
}

/// The spec of a request that leaves out `operation`.
fn put(namespace: &str, key: &str, text: &str) -> Value {
    json!({"namespaceRef": {"name": namespace}, "key": key, "text": text})
}

/// The command with which a condition's `message` ends.
fn final_command(message: &str) -> &str {
    message.rsplit_once(": kubectl ").expect("a command").1.trim()
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_and_events_say_why_a_change_waits_or_is_refused() {
    let cluster = Cluster::with_encryption_keys(ENCRYPTION_KEYS).await;
    cluster.world.bind_role("confman-cluster-admin", &["mallory"]).await;
    let kubectl = Kubectl(cluster.terminal());
    let (invalid, secret, set) = ("PublishRequest/invalid", "PublishRequest/secret", "ConfigSet/shop");
    kubectl.apply("ada", invalid, &put("shop", "limit", "many"));
    kubectl.apply(
        "ada",
        set,
        &json!({"namespaceRef": {"name": "shop"}, "values": {"limit": "few"}}),
    );
    kubectl.wait_row(invalid, "Waiting ada NamespaceMissing").await;
    kubectl.wait_row(set, "False NamespaceMissing").await;

    let schema = json!({"properties": {"limit": {"type": "number"},
        "token": {"maxLength": 8, "x-confman-encrypted": true}}});
    let shop = json!({"clusterRef": {"name": "demo"}, "path": "/shop", "roles": {"editor": ["user:ada"]},
        "schema": {"inline": schema.to_string()}});
    kubectl.apply("bob", "ConfigNamespace/shop", &shop);
    kubectl.wait_row(invalid, "Refused ada ValidationFailed").await;
    kubectl.wait_row(set, "False ValidationFailed").await;
    assert_eq!(kubectl.status(invalid).get("state"), None, "the nodes do not have it");
    for object in [invalid, set] {
        assert_contains(&kubectl.message(object), "the first: /limit ");
    }
    for user in ["cleo", "dan"] {
        kubectl
            .wait_output(user, &format!("describe {invalid}"), "Warning ValidationFailed")
            .await;
    }

    kubectl.apply("ada", secret, &put("shop", "token", "hunter2"));
    kubectl.wait_row(secret, "Refused ada PlainSecretInObject").await;
    kubectl.wait_output("mallory", "events", "It stays readable").await;
    kubectl.apply("ada", "PublishRequest/long", &put("shop", "token", "hunter2-and-more"));
    kubectl
        .wait_output("cleo", "events --for PublishRequest/long", "Warning")
        .await;
    let reported = kubectl.run("cleo", "get publishrequests,events -o jsonpath={..status}{..message}");
    assert!(!reported.contains("hunter2"), "{reported}");
    assert_contains(&kubectl.run("ada", final_command(&kubectl.message(secret))), "deleted");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_recipe_approves_repeats_and_rejects_requests() {
    let cluster = Cluster::serving().await;
    let kubectl = Kubectl(cluster.terminal());
    kubectl.edit("bob", PAYMENTS, &json!({"workflow": {"minApprovers": 2}}));
    kubectl.run(
        "bob",
        &format!("wait {PAYMENTS} --for=jsonpath={{.status.acceptedGeneration}}=2"),
    );
    let (blue, red) = ("PublishRequest/blue", "PublishRequest/red");
    kubectl.apply("ada", blue, &put("payments", "colour", "blue"));
    kubectl.wait_row(blue, "PendingReview 0 2 ada WaitingForReviews").await;
    // kubectl sends this twice, and logs both responses.
    let log = kubectl.shell(&format!("{} -v=10", kubectl.review_command("bob", blue, "Approve")));
    let stamps = log.split(r#""requester":"ada","signature":""#).skip(1);
    let signatures: BTreeSet<_> = stamps.filter_map(|rest| rest.split('"').next()).collect();
    assert_eq!(signatures.len(), 1, "{signatures:?}");
    kubectl.wait_row(blue, "PendingReview 1 2").await;
    kubectl.run("platform", "confman dismiss blue user:bob");
    kubectl.wait_row(blue, "PendingReview 0 2").await;
    eventually("the same review counts again, once it cannot be a resend", async || {
        kubectl.review("bob", blue, "Approve");
        let status = kubectl.status(blue);
        ensure(status["countedApprovals"] == 1, status)
    })
    .await;
    let copied = kubectl
        .review_command("cleo", blue, "Approve")
        .replace("manager=cleo", "manager=bob");
    assert_shows(&kubectl.0.capture(&copied), 1, &["a --field-manager of their own"]);
    kubectl.review("cleo", blue, "Approve");
    kubectl.wait_row(blue, "Published 2 2").await;

    kubectl.apply("ada", red, &put("payments", "colour", "red"));
    kubectl.wait_row(red, "PendingReview").await;
    let digest = &kubectl.status(red)["digest"];
    kubectl.run(
        "bob",
        &format!("confman approve red --yes --digest {digest} --comment Lovely"),
    );
    kubectl.review("bob", red, "Reject");
    kubectl.wait_row(red, "Rejected").await;
    assert_eq!(
        kubectl.message(red).trim(),
        "rejected by user:bob",
        "the approval's comment is gone"
    );
    assert_contains(&kubectl.http_get("config/teams/payments/colour"), "\"blue\"");

    let published = "audit/teams/payments?action=config.published";
    assert!(
        !kubectl.http_get(published).contains("requestName"),
        "events stay as they are hashed"
    );
    for values in [false, true] {
        let page = kubectl.http_get(&format!("{published}&detail=true&values={values}"));
        assert_contains(&page, r#""requestName":"blue""#);
    }
}

/// Has three changes of `object` reviewed. `grant` gives the spec that makes a subject an admin of `path`.
async fn review_successive_changes(object: &str, path: &str, settled: &str, grant: fn(&str) -> Value) {
    let admins = json!({"rootAdmins": ["user:platform", "user:bob", "user:cleo", "key:ops"]});
    let cluster = Box::pin(Cluster::with_spec(admins, None)).await;
    let kubectl = Kubectl(cluster.terminal());
    kubectl.run(
        "admin",
        "create rolebinding cleo --clusterrole=confman-governor --user=cleo",
    );
    let is_admin = |subject: &str| kubectl.http_get(&format!("namespaces{path}:roles")).contains(subject);

    kubectl.edit("platform", object, &grant("user:first"));
    kubectl.wait_row(object, "WaitingForReviews").await;
    let entry = kubectl.review_entry("bob", object, "Approve");
    let addition = json!([{"op": "add", "path": "/status/reviews/-", "value": entry}]);
    kubectl.run(
        "bob",
        &format!("patch {object} --subresource=status --type=json -p '{addition}'"),
    );
    kubectl.wait_row(object, settled).await;

    kubectl.edit("platform", object, &grant("user:second"));
    kubectl.wait_row(object, "WaitingForReviews").await;
    kubectl.review("bob", object, "Reject");
    kubectl.wait_row(object, "False LooseningNeedsApproval").await;
    assert!(!is_admin("user:second"));
    kubectl.run("platform", final_command(&kubectl.message(object)));
    kubectl.wait_row(object, "WaitingForReviews").await;
    kubectl.review("cleo", object, "Approve");
    kubectl.wait_row(object, settled).await;
    assert!(is_admin("user:second"));

    kubectl.edit("platform", object, &grant("user:third"));
    kubectl.wait_row(object, "WaitingForReviews").await;
    kubectl.review("bob", object, "Approve");
    kubectl.wait_row(object, settled).await;
    assert!(is_admin("user:third"));
}

#[tokio::test(flavor = "multi_thread")]
async fn one_recipe_reviews_successive_changes_of_a_namespace() {
    let grant = |subject: &str| json!({"roles": {"admin": [subject]}});
    Box::pin(review_successive_changes(
        PAYMENTS,
        "/teams/payments",
        "True Declared",
        grant,
    ))
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_recipe_reviews_successive_changes_of_a_cluster() {
    let grant = |subject: &str| json!({"rootAdmins": ["user:platform", "user:bob", "user:cleo", "key:ops", subject]});
    Box::pin(review_successive_changes(DEMO, "/", "True Serving", grant)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn root_admin_takes_over_an_installers_change_as_the_message_says() {
    let cluster = Cluster::serving().await;
    let kubectl = Kubectl(cluster.terminal());
    let spec = json!({"rootAdmins": ["user:platform", "user:bob", "key:ops", "user:newcomer"]});
    kubectl.edit("kubernetes-admin", DEMO, &spec);
    kubectl.wait_row(DEMO, "False Forbidden").await;
    let message = kubectl.message(DEMO);
    let bind = message.split('`').nth(1).expect("a command").replace("ADMIN", "bob");
    kubectl.shell(&format!("{bind} --context kubernetes-admin"));
    kubectl.wait_output("bob", final_command(&message), "annotated").await;
    kubectl.run("kubernetes-admin", "delete rolebinding confman-cluster-admin-bob");
    kubectl.wait_row(DEMO, "True WaitingForReviews").await;
    kubectl.review("platform", DEMO, "Approve");
    kubectl.wait_row(DEMO, "True Serving").await;
    assert_contains(&kubectl.http_get("namespaces/:roles"), "user:newcomer");
}
