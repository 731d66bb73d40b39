//! Rules and reviews across a parent and its child, from the command line through admission and the operator to a node.

use confman_crds::{ConfigNamespace, ConfigSet, PublishRequest};
use confman_operator_testing::api::{ApiExt as _, assert_contains};
use confman_operator_testing::wait::{ensure, eventually};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::rbac::v1::RoleBinding;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::Api;
use serde_json::{Value, json};

use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

type CommandOutput = (String, Option<i32>);

/// Fixture with `payments` at `/teams/payments` and, once created, its child `eu`.
struct Hierarchy {
    cluster: Cluster,
    terminal: Terminal,
    namespaces: Api<ConfigNamespace>,
    requests: Api<PublishRequest>,
    sets: Api<ConfigSet>,
}

impl Hierarchy {
    async fn new(cluster: Cluster) -> Self {
        Self {
            terminal: cluster.terminal(),
            namespaces: cluster.world.api("platform").await,
            requests: cluster.world.api("admin").await,
            sets: cluster.world.api("ada").await,
            cluster,
        }
    }

    fn run(&self, command: &str) -> CommandOutput {
        self.terminal.capture(&format!("kubectl confman {command}"))
    }

    fn confirm(&self, command: &str) -> CommandOutput {
        self.terminal.capture_confirmed(&format!("kubectl confman {command}"))
    }

    fn approve(&self, name: &str, user: &str) -> CommandOutput {
        self.confirm(&format!("approve {name} --context {user}"))
    }

    /// Submits as Ada, and returns the name of the request.
    fn submit(&self, arguments: &str, output: &[&str]) -> String {
        let screen = self.run(&format!("submit {arguments}"));
        assert_shows(&screen, 0, output);
        let line = screen.0.lines().find(|line| line.contains(" approvals"));
        line.and_then(|line| line.split(':').next()).expect("a name").to_owned()
    }

    fn publish(&self, arguments: &str) {
        let name = self.submit(arguments, &[]);
        assert_shows(&self.approve(&name, "bob"), 0, &["published"]);
    }

    async fn create_child(&self, mut spec: Value) {
        (spec["clusterRef"], spec["path"]) = (json!({"name": "demo"}), json!("/teams/payments/eu"));
        let created = self.cluster.world.create("platform", "confignamespaces", "eu", spec);
        created.await.expect("platform governs");
    }

    /// Changes the spec of a namespace, waits for a condition with `reason` for that generation, and returns its
    /// message.
    async fn change(&self, name: &str, spec: Value, reason: &str) -> String {
        let changed = self.namespaces.merge(name, &json!({"spec": spec})).await;
        let generation = changed.expect("platform governs").metadata.generation;
        let is_current = |it: &Condition| it.reason == reason && it.observed_generation == generation;
        self.namespaces.wait_message(name, reason, is_current).await
    }

    async fn create_set(&self, name: &str, namespace: &str, values: Value) {
        let spec = json!({"namespaceRef": {"name": namespace}, "values": values});
        self.sets
            .must_create(json!({"metadata": {"name": name}, "spec": spec}))
            .await;
    }

    /// Waits until the request of a `ConfigSet` can be reviewed, and returns its name and `status.effective`.
    async fn wait_set_request(&self, set: &str) -> (String, Vec<String>) {
        self.sets.wait_reason(set, "WaitingForReviews").await;
        let status = self.sets.must_get(set).await.status.expect("a status");
        (status.request.expect("a request"), status.effective)
    }
}

fn schema(key: &str, rules: &Value) -> Value {
    json!({"schema": {"inline": json!({"properties": {key: rules}}).to_string()}})
}

#[tokio::test(flavor = "multi_thread")]
async fn namespace_inheriting_secret_waits_for_second_admin() {
    const PENDING: &str = "WaitingForReviews";
    let tree = Hierarchy::new(Cluster::serving().await).await;
    let sensitive = schema("token", &json!({"x-confman-sensitive": true}));
    tree.change("payments", sensitive, "Declared").await;
    tree.publish("payments/token env://OLD_TOKEN --secret-ref");
    let viewers = |names: &[&str]| json!({"roles": {"viewer": names}});

    tree.create_child(viewers(&["user:dan"])).await;
    let message = tree.namespaces.wait_reason("eu", PENDING).await;
    assert_contains(&message, "it inherits secrets: user:dan becomes viewer");
    let output = tree.run("review namespace/eu --context bob");
    assert_shows(&output, 0, &["it inherits secrets", "user:dan becomes viewer"]);

    let message = tree.change("eu", viewers(&["user:mallory"]), PENDING).await;
    assert!(
        message.contains("user:mallory") && !message.contains("user:dan"),
        "{message}"
    );
    assert_shows(&tree.confirm("reject namespace/eu --context bob"), 0, &["rejected"]);
    tree.namespaces.wait_condition("eu", "Stalled", "True").await;
    tree.change("eu", viewers(&["user:eve"]), PENDING).await;

    tree.namespaces.must_delete("eu").await;
    tree.namespaces.wait_gone("eu").await;
    tree.create_child(viewers(&["user:dan"])).await;
    tree.namespaces.wait_reason("eu", PENDING).await;
    assert_shows(&tree.run("get eu/token --context dan"), 4, &[]);
    assert_shows(&tree.approve("namespace/eu", "bob"), 0, &["its spec is applied"]);
    tree.namespaces.wait_condition("eu", "Ready", "True").await;
    for (line, code, shown) in [
        ("get eu", 0, "(secret)"),
        ("get eu/token", 2, "--show-secrets"),
        ("get eu -o json", 2, "--mask-secrets"),
        ("get eu/token --show-secrets", 3, "secretReader"),
        ("export eu --effective", 2, "--show-secrets"),
        ("export eu --effective --mask-secrets", 0, "<confman-masked-secret>"),
    ] {
        let output = tree.run(&format!("{line} --context dan"));
        assert_shows(&output, code, &[shown]);
        assert!(!output.0.contains("OLD_TOKEN"), "{line}: {}", output.0);
    }
    tree.change("eu", json!({"roles": {"secretReader": ["user:dan"]}}), PENDING)
        .await;
    assert_shows(&tree.approve("namespace/eu", "bob"), 0, &["its spec is applied"]);
    tree.namespaces.wait_condition("eu", "Ready", "True").await;
    for line in ["get eu/token", "export eu --effective"] {
        let output = tree.run(&format!("{line} --show-secrets --context dan"));
        assert_shows(&output, 0, &["OLD_TOKEN"]);
    }

    let name = tree.submit(
        "eu/token env://NEW_TOKEN --secret-ref",
        &["(secret) (from /teams/payments) → (secret)"],
    );
    let stored = json!(tree.requests.must_get(&name).await.status).to_string();
    assert!(!stored.contains("_TOKEN"), "{stored}");
}

#[tokio::test(flavor = "multi_thread")]
async fn child_schema_validates_parent_values() {
    let tree = Hierarchy::new(Cluster::serving().await).await;
    tree.publish("payments/limit 999");
    tree.create_child(schema("limit", &json!({"maximum": 10}))).await;
    tree.namespaces.wait_condition("eu", "SchemaValid", "False").await;
    tree.publish("payments/limit 5");
    tree.namespaces.wait_condition("eu", "SchemaValid", "True").await;

    let spec = json!({"namespaceRef": {"name": "payments"}, "key": "limit", "operation": "Put", "value": 50});
    let created = tree.cluster.world.create("ada", "publishrequests", "high", spec).await;
    created.expect("ada submits");
    tree.create_set("app", "payments", json!({"limit": 60, "host": "db"}))
        .await;
    tree.requests.wait_reason("high", "ValidationFailed").await;
    tree.sets.wait_reason("app", "ValidationFailed").await;
    let statuses = json!([
        tree.requests.must_get("high").await.status,
        tree.sets.must_get("app").await.status
    ]);
    let statuses = statuses.to_string();
    assert!(!statuses.contains("/eu") && !statuses.contains("maximum"), "{statuses}");

    // Both are submitted again once the child overrides the key.
    tree.publish("eu/limit 7");
    tree.requests.wait_reason("high", "WaitingForReviews").await;
    tree.sets.wait_reason("app", "WaitingForReviews").await;

    // An approval that the schema rejected counts once the schema allows the value.
    let name = tree.submit("payments/retries 9", &[]);
    tree.change("eu", schema("retries", &json!({"maximum": 3})), "WaitingForReviews")
        .await;
    assert_shows(&tree.approve("namespace/eu", "bob"), 0, &["its spec is applied"]);
    assert_shows(&tree.approve(&name, "bob"), 3, &["does not count"]);
    tree.change("eu", json!({"schema": null}), "WaitingForReviews").await;
    assert_shows(&tree.approve("namespace/eu", "bob"), 0, &["its spec is applied"]);
    tree.requests.wait_reason(&name, "Published").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn reviews_show_inherited_values_and_detect_outdated_pruning() {
    const OVERRIDE: &str = "port: 80 (from /teams/payments) → 443";
    let tree = Hierarchy::new(Cluster::serving().await).await;
    tree.create_child(json!({})).await;
    tree.namespaces.wait_condition("eu", "Ready", "True").await;
    tree.publish("payments/port 80");

    let set = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigSet", "metadata": {"name": "app"},
        "spec": {"namespaceRef": {"name": "eu"}, "values": {"port": 443}}});
    let files = format!("echo '{set}' > set.json; echo 'port: 443' > port.yaml; echo 'host: db' > host.yaml");
    assert_shows(&tree.terminal.capture(&files), 0, &[]);
    for preview in [
        "diff -f set.json",
        "diff -f set.json -o markdown",
        "import eu --from-file port.yaml --dry-run",
    ] {
        assert_shows(&tree.run(preview), 0, &["-80\n+443", OVERRIDE]);
    }
    tree.create_set("app", "eu", json!({"port": 443, "host": "db"})).await;
    let (name, effective) = tree.wait_set_request("app").await;
    assert_eq!(effective, [OVERRIDE]);
    let id = tree.requests.must_get(&name).await.metadata.uid.expect("a UID");
    let direct = format!("review {id} --no-kubernetes --api-key {OPS_API_KEY}");
    assert_shows(&tree.run(&direct), 0, &[OVERRIDE]);
    assert_shows(&tree.approve(&name, "bob"), 0, &[OVERRIDE]);
    tree.sets.wait_reason("app", "Published").await;
    let pruned = tree.run("import eu --from-file host.yaml --prune --dry-run");
    assert_shows(&pruned, 0, &["port: 443 → 80 (from /teams/payments)"]);

    let edit = json!({"spec": {"values": {"port": null}}});
    tree.sets.merge("app", &edit).await.expect("ada edits");
    let (pruning, _) = tree.wait_set_request("app").await;
    let single = tree.submit("eu/port --delete", &["port: 443 → 80 (from /teams/payments)"]);
    tree.publish("payments/port 8080");
    let message = tree.requests.wait_reason(&single, "Outdated").await;
    assert!(message.starts_with("deleting port would now reveal"), "{message}");
    assert!(tree.sets.wait_reason("app", "Outdated").await.contains("resubmit app"));
    assert_shows(&tree.approve(&pruning, "bob"), 3, &["would now reveal another value"]);
    assert_contains(&tree.sets.wait_reason("app", "Superseded").await, "resubmit app");
    assert_shows(&tree.run("resubmit app"), 0, &["0 of 1 approvals"]);
    let (name, _) = tree.wait_set_request("app").await;
    let output = tree.approve(&name, "bob");
    assert_shows(&output, 0, &["port: 443 → 8080 (from /teams/payments)"]);
    tree.sets.wait_reason("app", "Published").await;

    // A diff that is too long for the status is still computed against the inherited value.
    assert_shows(&tree.terminal.capture("seq 1 5000 > old; seq 5001 10000 > new"), 0, &[]);
    tree.publish("payments/numbers --text --file old");
    let name = tree.submit("eu/numbers --text --file new", &[]);
    assert_shows(&tree.run(&format!("diff {name}")), 0, &["-5000\n", "+10000\n"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn parent_change_obeys_child_approvals_and_freeze() {
    let tree = Hierarchy::new(Cluster::serving().await).await;
    tree.create_child(json!({"workflow": {"minApprovers": 2}})).await;
    tree.namespaces.wait_condition("eu", "Ready", "True").await;
    let name = tree.submit("payments/limit 1", &["0 of 2 approvals"]);
    tree.change("eu", json!({"freeze": {"reason": "sale"}}), "Declared")
        .await;
    let is_frozen = |it: &Condition| it.message.contains("frozen");
    let message = tree.requests.wait_message(&name, "the freeze shows", is_frozen).await;
    assert!(!message.contains("/eu") && !message.contains("sale"), "{message}");
    assert_shows(&tree.approve(&name, "bob"), 0, &["1 of 2 approvals"]);
    assert_shows(&tree.approve(&name, "cleo"), 0, &["approved; ", "frozen"]);
    assert_shows(&tree.run(&format!("explain {name}")), 0, &["frozen"]);

    tree.change("eu", json!({"freeze": null}), "WaitingForReviews").await;
    assert_shows(&tree.approve("namespace/eu", "bob"), 0, &["its spec is applied"]);
    tree.requests.wait_reason(&name, "Published").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn approved_inherit_change_waits_for_freeze() {
    let tree = Hierarchy::new(Cluster::serving().await).await;
    tree.publish("payments/limit 1");
    let until = Timestamp::now() + SignedDuration::from_hours(1);
    tree.create_child(json!({"freeze": {"until": until.to_string()}, "workflow": {"minApprovers": 2}}))
        .await;
    tree.namespaces.wait_condition("eu", "Ready", "True").await;
    let message = tree.change("eu", json!({"inherit": false}), "WaitingForReviews").await;
    assert_contains(&message, "0 of 2 approvals; reviewers count");
    assert_contains(&message, "is frozen");
    // Cleo is a reviewer, but reviewing a ConfigNamespace also needs its own Kubernetes permission.
    let bindings = tree.cluster.world.api::<RoleBinding>("admin").await;
    let role = json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "confman-governor"});
    let binding =
        json!({"metadata": {"name": "cleo"}, "subjects": [{"kind": "User", "name": "cleo"}], "roleRef": role});
    bindings.must_create(binding).await;
    let output = tree.approve("namespace/eu", "cleo");
    assert_shows(&output, 0, &["0 of 2 approvals", "you approved"]);
    let output = [
        "limit: 1 (from /teams/payments) → (none)",
        "is approved; /teams/payments/eu is frozen",
    ];
    assert_shows(&tree.approve("namespace/eu", "bob"), 0, &output);
    assert_shows(&tree.run("review --all"), 0, &["(approved, frozen)"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn doctor_finds_idle_keywords_and_unprotected_inherited_values() {
    let defaults = json!({"workflow": {"protectInherited": false}});
    let tree = Hierarchy::new(Cluster::with_defaults(defaults).await).await;
    let schema = json!({"properties": {"rate": {"type": "string", "maximum": 1}}}).to_string();
    tree.create_child(json!({"workflow": {"minApprovers": 2}, "schema": {"inline": schema}}))
        .await;
    tree.namespaces.wait_condition("eu", "Ready", "True").await;
    let name = tree.submit("payments/limit 1", &["0 of 1 approvals", "warning: limit: "]);

    let (screen, _) = tree.run("doctor --context bob");
    assert_contains(&screen, "maximum never applies");
    let warning = "/teams/payments/eu needs 2 approvals, but inherits from /teams/payments, which needs 1";
    let fix = screen
        .split_once(warning)
        .and_then(|(_, rest)| rest.split_once("Fix: kubectl "));
    let fix = fix.and_then(|(_, rest)| rest.lines().next()).expect(&screen);
    let output = tree.terminal.capture(&format!("kubectl --context platform {fix}"));
    assert_shows(&output, 0, &[]);
    eventually("the open request needs the child's approvals", async || {
        let status = tree.requests.must_get(&name).await.status.unwrap_or_default();
        ensure(status.required_approvals == Some(2), status)
    })
    .await;
    let (screen, _) = tree.run("doctor --context bob");
    assert_contains(&screen, "ok       approvals and freezes cover inherited values");

    // No object manages `/`, so its fix is this HTTP request.
    let _ = confman_api::client::crypto_provider().install_default();
    let http = reqwest::Client::builder().no_proxy().build().expect("a client");
    let url = format!("{}/api/v1/namespaces/:workflow", tree.cluster.nodes.http_url(0));
    let body = json!({"workflow": {"requireApproval": true, "minApprovers": 1, "protectInherited": true}});
    let request = http.put(url).header("x-api-key", OPS_API_KEY).json(&body);
    let response = request.send().await.expect("an answer");
    assert_eq!(response.status(), 200, "{:?}", response.text().await);
}

#[tokio::test(flavor = "multi_thread")]
async fn status_counts_the_approvals_of_a_child_that_came_after_the_request() {
    let tree = Hierarchy::new(Cluster::serving().await).await;
    let name = tree.submit("payments/limit 1", &[]);
    assert_shows(&tree.run("status --context bob"), 0, &["needs nobody else"]);

    tree.create_child(json!({"workflow": {"minApprovers": 2}})).await;
    tree.namespaces.wait_condition("eu", "Ready", "True").await;
    let review = tree.run(&format!("review {name} --context bob"));
    assert_shows(&review, 0, &["1 other person must approve"]);
    assert_shows(&tree.run("status --context bob"), 0, &["(needs 1 approval)"]);
}
