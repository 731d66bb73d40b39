//! The life cycle of a `ConfigSet`, and the commands that plan and copy changes.

use confman_crds::{ConfigNamespace, ConfigSet, ConfigSetStatus, PublishRequest};
use confman_operator_testing::api::{ApiExt as _, assert_contains};
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use k8s_openapi::api::rbac::v1::RoleBinding;
use serde_json::json;

use crate::cluster::Cluster;
use crate::reviews::assert_shows;
use crate::terminal::Terminal;

type CommandOutput = (String, Option<i32>);

struct Fixture {
    cluster: Cluster,
    terminal: Terminal,
}

impl Fixture {
    async fn new() -> Self {
        let cluster = Cluster::serving().await;
        let terminal = cluster.terminal();
        Self { cluster, terminal }
    }

    fn run(&self, line: &str) -> CommandOutput {
        self.terminal.capture(line)
    }

    fn confirm(&self, command: &str) -> CommandOutput {
        self.terminal.capture_confirmed(&format!("kubectl confman {command}"))
    }

    fn write_manifest(&self, name: &str, spec: &str) {
        let manifest = format!(
            "apiVersion: confman.io/v1alpha1\nkind: ConfigSet\nmetadata: {{name: {name}}}\nspec: {{namespaceRef: {{name: payments}}, {spec}}}"
        );
        let output = self.run(&format!("mkdir -p config && echo '{manifest}' > config/{name}.yaml"));
        assert_shows(&output, 0, &[]);
    }

    /// Applies `app` as `user`, and waits until `Ready` has this reason.
    async fn apply(&self, user: &str, spec: &str, reason: &str) -> ConfigSetStatus {
        self.write_manifest("app", spec);
        let output = self.run(&format!("kubectl --context {user} apply -f config/app.yaml"));
        assert_shows(&output, 0, &[]);
        self.wait_ready_reason(reason).await
    }

    async fn wait_ready_reason(&self, reason: &str) -> ConfigSetStatus {
        let sets = self.cluster.world.api::<ConfigSet>("admin").await;
        let predicate = |set: &ConfigSet| {
            let mut conditions = set.status.iter().flat_map(|status| &status.conditions);
            conditions.any(|it| {
                it.type_ == "Ready" && it.reason == reason && it.observed_generation == set.metadata.generation
            })
        };
        let set = sets.wait_until("app", reason, predicate).await;
        set.status.expect("a status")
    }

    async fn publish(&self, expected: &[&str]) -> ConfigSetStatus {
        assert_shows(&self.confirm("approve --context cleo"), 0, expected);
        self.wait_ready_reason("Published").await
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn warnings_appear_from_plan_to_approval() {
    const BROKEN: &str = "warning: app.json: the value is not valid JSON: line 1";
    let fixture = Fixture::new().await;
    let spec = r#"values: {app.json: "[1"}"#;
    fixture.write_manifest("app", spec);
    for format in ["", "-o markdown"] {
        let (screen, _) = fixture.run(&format!("kubectl confman diff -f config {format}"));
        assert!(screen.contains(BROKEN), "{screen}");
    }
    let status = fixture.apply("ada", spec, "WaitingForReviews").await;
    assert_eq!(
        status.warnings.iter().map(|it| &it.code).collect::<Vec<_>>(),
        ["InvalidSyntax"]
    );
    let review = format!("kubectl confman review {}", status.request.expect("a request"));
    assert_shows(&fixture.run(&review), 0, &[BROKEN]);
    fixture.publish(&[BROKEN]).await;
    let submitted = fixture.run("kubectl confman submit payments/UID 1");
    assert_shows(&submitted, 0, &["warning: UID: the key UID would be named UID"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn edits_drift_and_pruning_each_create_one_request() {
    const WAITING: &str = "WaitingForReviews";
    let fixture = Fixture::new().await;
    let requests = fixture.cluster.world.api::<PublishRequest>("admin").await;
    assert_shows(&fixture.run("kubectl confman submit payments/adopted 1"), 0, &[]);
    assert_shows(&fixture.confirm("approve --context cleo"), 0, &[]);
    // Dan has no role, so he must not learn that his guess of the live value is right.
    fixture.write_manifest("guess", "values: {adopted: 1}");
    assert_shows(&fixture.run("kubectl --context dan apply -f config/guess.yaml"), 0, &[]);
    let sets = fixture.cluster.world.api::<ConfigSet>("admin").await;
    sets.wait_condition("guess", "Stalled", "True").await;
    let refused = fixture.run("kubectl --context dan get configset guess -o json");
    assert_shows(&refused, 0, &["An editor can submit it instead", "resubmit guess"]);
    sets.must_delete("guess").await;
    let adopted = fixture.apply("ada", "values: {adopted: 1}", "Published").await;
    assert_eq!(adopted.published_keys, ["adopted"]);

    // A newer edit withdraws the request, and the earlier author still cannot approve.
    let bobs = fixture
        .apply("bob", "values: {adopted: 1, host: db-0, port: 5432}", WAITING)
        .await;
    let good = "values: {adopted: 1, host: db-1, port: 5432}";
    let adas = fixture.apply("ada", good, WAITING).await.request.expect("a request");
    requests.wait_gone(&bobs.request.expect("a request")).await;
    let output = fixture.confirm(&format!("approve {adas} --context bob"));
    assert_shows(&output, 3, &["on behalf of bob"]);
    let again = fixture.apply("bob", &format!("{good}, reason: again"), WAITING).await;
    assert_eq!(again.request, Some(adas));
    let published = fixture.publish(&["+\"db-1\"", "+5432"]).await;
    assert_eq!(published.published_keys, ["adopted", "host", "port"]);

    fixture
        .apply("ada", "values: {adopted: 1, host: bad, port: 5432}", WAITING)
        .await;
    fixture.publish(&["+\"bad\""]).await;
    fixture.apply("ada", good, WAITING).await;
    fixture.publish(&["-\"bad\"", "+\"db-1\""]).await;
    assert_shows(&fixture.run("kubectl confman get payments/host"), 0, &["db-1"]);

    // A change from elsewhere stays until someone resubmits, and a rejection is final.
    assert_shows(&fixture.run("kubectl confman submit payments/port 1"), 0, &[]);
    assert_shows(&fixture.confirm("approve --context cleo"), 0, &[]);
    assert_eq!(fixture.wait_ready_reason("Drifted").await.drifted_keys, ["port"]);
    assert_shows(&fixture.run("kubectl confman resubmit app"), 0, &["0 of 1 approvals"]);
    assert_shows(&fixture.confirm("reject --context cleo"), 0, &["+5432"]);
    let rejected = fixture.wait_ready_reason("Rejected").await.request.expect("a request");
    requests.must_delete(&rejected).await;
    sets.wait_message("app", "gone", |it| {
        it.reason == "Rejected" && it.message.contains("is gone")
    })
    .await;

    fixture.apply("ada", "values: {host: db-1}", WAITING).await;
    fixture.publish(&["/adopted", "/port"]).await;
    assert_shows(&fixture.run("kubectl confman get payments/port"), 4, &[]);

    fixture.write_manifest("rival", "values: {host: db-1}");
    assert_shows(&fixture.run("kubectl apply -f config/rival.yaml"), 0, &[]);
    assert_contains(&sets.wait_reason("app", "KeyClaimedTwice").await, "host (in rival)");
    // A key that moves to the other set is not pruned.
    fixture.apply("ada", "values: {other: 1}", WAITING).await;
    fixture.publish(&["/other"]).await;
    assert_shows(&fixture.run("kubectl delete configset app rival"), 0, &[]);
    assert_shows(&fixture.run("kubectl confman get payments"), 0, &["other", "db-1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn view_role_suffices_to_plan_config_set() {
    let fixture = Fixture::new().await;
    let bindings = fixture.cluster.world.api::<RoleBinding>("admin").await;
    for role in ["confman-edit", "confman-reviewer"] {
        bindings.must_delete(role).await;
    }
    eventually("ada has only confman-view", async || {
        let rights = ["create configsets", "approve confignamespaces"];
        let answers = rights.map(|right| fixture.run(&format!("kubectl auth can-i {right}")));
        ensure(answers.iter().all(|(_, code)| *code == Some(1)), answers)
    })
    .await;
    fixture.write_manifest("app", r#"values: {"routes[0].id": db-1}"#);
    let output = fixture.run("kubectl confman diff -f config");
    assert_shows(&output, 0, &["routes[0].id", "+\"db-1\""]);
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_are_planned_edited_compared_and_promoted() {
    let fixture = Fixture::new().await;
    let world = &fixture.cluster.world;
    let namespaces = world.api::<ConfigNamespace>("platform").await;
    let schema = json!({"properties": {"port": {"type": "integer"}, "token": {"x-confman-sensitive": true}}, "dependentRequired": {"host": ["port"], "port": ["host"]}});
    let bound = namespaces
        .merge("payments", &json!({"spec": {"schema": {"inline": schema.to_string()}}}))
        .await;
    let generation = bound.expect("platform governs").metadata.generation;
    for (name, path) in [("eu", "/teams/payments/eu"), ("shop", "/teams/shop")] {
        let mut spec = World::payments_spec();
        spec["path"] = json!(path);
        if name == "eu" {
            spec.as_object_mut().expect("fields").remove("roles");
        }
        let created = world.create("platform", "confignamespaces", name, spec).await;
        created.expect("platform governs");
        namespaces.wait_condition(name, "Ready", "True").await;
    }
    let is_bound = |it: &ConfigNamespace| it.status.iter().any(|it| it.observed_generation == generation);
    namespaces.wait_until("payments", "the schema is bound", is_bound).await;

    fixture.write_manifest("app", "values: {host: db-1, port: many}");
    let output = fixture.run("kubectl confman diff -f config");
    assert_shows(&output, 3, &["would be refused", "/port: "]);
    fixture.write_manifest("app", "values: {token: hunter2}");
    let output = fixture.run("kubectl confman diff -f config");
    assert_shows(&output, 3, &["token is a secret"]);
    fixture.write_manifest("app", "value: {host: db-1}");
    let output = fixture.run("kubectl confman diff -f config");
    assert_shows(&output, 3, &["spec.value: unknown field"]);
    fixture.write_manifest("app", "values: {host: db-1, port: 5432, tls: no}");
    let plan = fixture.run("kubectl confman diff -f - -o markdown --exit-code < config/app.yaml");
    assert_shows(&plan, 7, &["needs 1 approval", "```diff", "+false"]);
    assert_shows(&plan, 7, &["Also changes: `/teams/payments/eu`"]);
    assert_shows(&fixture.run("kubectl apply -f config"), 0, &[]);
    fixture.wait_ready_reason("WaitingForReviews").await;
    fixture.publish(&["+false", "/teams/payments/eu"]).await;
    let output = fixture.run("kubectl confman diff -f config --exit-code");
    assert_shows(&output, 0, &["no changes"]);

    let output = fixture.run("kubectl confman compare payments shop --exit-code");
    assert_shows(&output, 7, &["@ host", "-5432"]);
    let output = fixture.run("kubectl confman promote payments shop");
    assert_shows(&output, 0, &["0 of 1 approvals"]);
    assert_shows(&fixture.confirm("approve --context bob"), 0, &["3 keys"]);
    let output = fixture.run("kubectl confman compare payments shop --exit-code");
    assert_shows(&output, 0, &["the same values", "--recursive includes those"]);
    let output = fixture.run("kubectl confman compare payments shop -R --exit-code");
    assert_shows(&output, 7, &["Only below /teams/payments: eu"]);
    let mut spec = World::payments_spec();
    spec["path"] = json!("/teams/shop/eu");
    spec.as_object_mut().expect("fields").remove("roles");
    let created = world.create("platform", "confignamespaces", "shop-eu", spec).await;
    created.expect("platform governs");
    namespaces.wait_condition("shop-eu", "Ready", "True").await;
    let output = fixture.run("kubectl confman compare payments shop -R --exit-code");
    assert_shows(&output, 0, &["below them, see the same values"]);
    assert_shows(
        &fixture.run("kubectl confman submit shop-eu/zone west -r Closer"),
        0,
        &[],
    );
    assert_shows(&fixture.confirm("approve --context bob"), 0, &["published"]);
    let output = fixture.run("kubectl confman compare payments shop -R --exit-code");
    assert_shows(&output, 7, &["+++ /teams/shop/eu", "@ zone"]);
    let output = fixture.run("kubectl confman history shop-eu/zone");
    assert_shows(&output, 0, &["user:ada", "user:bob", "Closer"]);

    let edit = |script: &str| {
        fixture.run(&format!(
            "TMPDIR=. EDITOR=\"sed -i '{script}'\" kubectl confman edit shop"
        ))
    };
    assert_shows(&edit("s/^tls/host/"), 2, &["duplicate", "Your edit is kept in"]);
    assert_shows(&edit("s/5432/6432/; /^tls/d"), 0, &["0 of 1 approvals"]);
    assert_shows(&fixture.confirm("approve --context bob"), 0, &["+6432", "-false"]);
}
