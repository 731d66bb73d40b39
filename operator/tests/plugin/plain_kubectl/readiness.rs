//! `Ready` means that readers have what the manifests say. Each test asks the nodes what a reader gets.

use confman_operator_testing::api::{ApiExt as _, assert_contains};
use confman_operator_testing::wait::{ensure, eventually};
use confman_operator_testing::world::World;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use super::{Kubectl, PAYMENTS, manifest, put};
use crate::cluster::{Cluster, OPS_API_KEY};
use crate::reviews::assert_shows;

const SHOP: &str = "ConfigSet/shop";

impl Kubectl {
    /// Applies a `ConfigSet` on the server, as Flux does, and returns what kubectl prints.
    fn sync(&self, set: &str, mut spec: Value) -> String {
        spec["namespaceRef"] = json!({"name": "payments"});
        let manifest = manifest(set, "spec", &spec);
        self.run("ada", &format!("apply --server-side -f - <<<'{manifest}'"))
    }

    /// Waits until the status of the set's current generation has this reason.
    async fn wait_reason(&self, set: &str, reason: &str) -> Value {
        eventually(&format!("{set} is {reason}"), async || {
            let object: Value = serde_json::from_str(&self.run("ada", &format!("get {set} -o json"))).expect("JSON");
            let status = &object["status"];
            let is_current = status["observedGeneration"] == object["metadata"]["generation"];
            ensure(is_current && status["summary"]["reason"] == reason, status.clone()).map(|()| status.clone())
        })
        .await
    }

    async fn approve_edit(&self, set: &str) {
        let status = self.wait_reason(set, "WaitingForReviews").await;
        let request = status["request"].as_str().expect("a request");
        self.review("bob", &format!("PublishRequest/{request}"), "Approve");
        self.wait_reason(set, "Published").await;
    }

    async fn publish(&self, request: &str, spec: &Value) {
        self.apply("ada", request, spec);
        self.wait_row(request, "PendingReview").await;
        self.review("bob", request, "Approve");
        self.wait_row(request, "Published").await;
    }

    /// The body that an application gets for `path`: its values, or a refusal.
    fn read_as_application(&self, path: &str) -> Value {
        let url = format!("$CONFMAN_URL/api/v1/effective{path}?plain=true");
        let body = self.shell(&format!("curl -sS -H 'X-API-Key: {OPS_API_KEY}' \"{url}\""));
        serde_json::from_str(&body).expect("JSON")
    }

    /// The values that a reader of `path` gets.
    fn view(&self, path: &str) -> Value {
        let view: Value = serde_json::from_str(&self.http_get(&format!("effective{path}"))).expect("JSON");
        let items = view["items"].as_array().expect("a list").iter();
        let entry = |item: &Value| (item["key"].as_str().expect("a key").to_owned(), item["value"].clone());
        Value::Object(items.map(entry).collect())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dropped_key_is_named_until_a_renamed_set_prunes_it() {
    let cluster = Cluster::serving().await;
    let (kubectl, renamed) = (Kubectl(cluster.terminal()), "ConfigSet/renamed");
    kubectl
        .publish("PublishRequest/hotfix", &put("payments", "hotfix", "on"))
        .await;
    let both = json!({"values": {"rate": 1, "debug": true}});
    kubectl.sync(SHOP, both.clone());
    kubectl.approve_edit(SHOP).await;
    kubectl.sync(renamed, both);
    kubectl.wait_row(renamed, "True KeyClaimedTwice").await;
    kubectl.run("ada", &format!("delete {SHOP}"));
    kubectl
        .wait_output(
            "ada",
            &format!("get {renamed} -o jsonpath={{.status.publishedKeys}}"),
            "debug",
        )
        .await;

    let note = "still live, but not in the spec: debug. Set spec.prune to true";
    kubectl.sync(renamed, json!({"values": {"rate": 1}, "prune": false}));
    kubectl.wait_reason(renamed, "Published").await;
    kubectl.wait_row(renamed, note).await;
    assert_eq!(kubectl.view("/teams/payments")["debug"], true);

    kubectl.sync(renamed, json!({"values": {"rate": 1}}));
    kubectl.approve_edit(renamed).await;
    assert_eq!(kubectl.view("/teams/payments"), json!({"rate": 1, "hotfix": "on"}));
    assert!(!kubectl.run("ada", &format!("get {renamed}")).contains("debug"));
}

#[tokio::test(flavor = "multi_thread")]
async fn application_starts_only_on_all_of_its_first_values() {
    let cluster = Cluster::serving().await;
    let (kubectl, own, child) = (Kubectl(cluster.terminal()), "ConfigSet/eu", "ConfigNamespace/eu");
    let projections = json!([{"configMapName": "whole", "format": "json"},
        {"configMapName": "own", "format": "json", "effective": false}]);
    let spec = json!({"clusterRef": {"name": "demo"}, "path": "/teams/payments/eu", "projections": projections});
    let set = |values: Value| json!({"namespaceRef": {"name": "eu"}, "values": values});
    kubectl.sync(SHOP, json!({"values": {"timeout": 30}}));
    kubectl.apply("ada", own, &set(json!({"region": "eu"})));
    kubectl.apply("bob", child, &spec);

    let read = || kubectl.read_as_application("/teams/payments/eu");
    let maps = cluster.world.api::<ConfigMap>("admin").await;
    let file = async |name: &str| {
        let data = maps.find(name).await?.data?;
        serde_json::from_str::<Value>(data.get("config.json")?).ok()
    };
    let wait_file = async |name: &str, expected: &Value| {
        eventually("the ConfigMap has its values", async || {
            let found = file(name).await;
            ensure(found.as_ref() == Some(expected), found)
        })
        .await;
    };

    kubectl.approve_edit(own).await;
    wait_file("own", &json!({"region": "eu"})).await;
    assert_contains(&read().to_string(), "approve the ConfigSet of /teams/payments,");
    assert_eq!(file("whole").await, None);

    kubectl.approve_edit(SHOP).await;
    let whole = json!({"region": "eu", "timeout": 30});
    assert_eq!(read(), whole);
    wait_file("whole", &whole).await;

    // Neither a second set nor a reconcile takes a complete view away.
    kubectl.apply("ada", "ConfigSet/second", &set(json!({"tier": "gold"})));
    kubectl.wait_reason("ConfigSet/second", "WaitingForReviews").await;
    kubectl.edit("bob", child, &json!({"description": "Europe"}));
    kubectl.run(
        "bob",
        &format!("wait {child} --for=jsonpath={{.status.acceptedGeneration}}=2"),
    );
    assert_eq!(read(), whole);
}

#[tokio::test(flavor = "multi_thread")]
async fn set_that_arrives_just_after_the_first_values_takes_no_view_away() {
    let cluster = Cluster::serving().await;
    let (kubectl, child) = (Kubectl(cluster.terminal()), "ConfigNamespace/eu");
    let read = || kubectl.read_as_application("/teams/payments/eu");
    kubectl.sync(SHOP, json!({"values": {"timeout": 30}}));
    kubectl.wait_reason(SHOP, "WaitingForReviews").await;
    let spec = json!({"clusterRef": {"name": "demo"}, "path": "/teams/payments/eu"});
    kubectl.apply("bob", child, &spec);
    kubectl.run("bob", &format!("wait {child} --for=condition=Ready"));
    assert_contains(&read().to_string(), "awaits its first values");

    // The nodes publish on a schedule, so that the operator finds the second set before it has seen the wait end.
    let soon = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(10);
    let soon = soon.strftime("%Y-%m-%dT%H:%M:%SZ").to_string();
    kubectl.sync(SHOP, json!({"values": {"timeout": 30}, "publishAt": soon}));
    let status = kubectl.wait_reason(SHOP, "WaitingForReviews").await;
    let request = format!("PublishRequest/{}", status["request"].as_str().expect("a request"));
    kubectl.review("bob", &request, "Approve");
    kubectl.run("bob", &format!("wait {request} --for=condition=Approved"));

    let whole = json!({"timeout": 30});
    let second = json!({"namespaceRef": {"name": "eu"}, "values": {"tier": "gold"}});
    let publish_and_add_set = async {
        eventually("the view is complete", async || ensure(read() == whole, read())).await;
        kubectl.apply("ada", "ConfigSet/second", &second);
        kubectl.edit("bob", child, &json!({"description": "Europe"}));
    };
    cluster.without_operator(publish_and_add_set).await;
    kubectl.wait_reason("ConfigSet/second", "WaitingForReviews").await;
    let accepted = format!("wait {child} --for=jsonpath={{.status.acceptedGeneration}}=2");
    kubectl.run("bob", &accepted);

    assert_eq!(read(), whole);
}

#[tokio::test(flavor = "multi_thread")]
async fn key_that_a_new_set_finds_live_does_not_end_the_wait_for_its_others() {
    let cluster = Cluster::serving().await;
    let (kubectl, child) = (Kubectl(cluster.terminal()), "ConfigNamespace/eu");
    kubectl
        .publish("PublishRequest/early", &put("payments", "audit", "on"))
        .await;
    let deploy = async {
        kubectl.sync(SHOP, json!({"values": {"audit": "on", "timeout": 30}}));
        let spec = json!({"clusterRef": {"name": "demo"}, "path": "/teams/payments/eu"});
        kubectl.apply("bob", child, &spec);
    };
    cluster.without_operator(deploy).await;
    kubectl.wait_reason(SHOP, "WaitingForReviews").await;
    kubectl.edit("bob", child, &json!({"description": "Europe"}));
    let accepted = format!("wait {child} --for=jsonpath={{.status.acceptedGeneration}}=2");
    kubectl.run("bob", &accepted);

    eventually("applications wait for the set", async || {
        let view = kubectl.read_as_application("/teams/payments/eu");
        ensure(view.to_string().contains("awaits its first values"), view)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn emptied_objects_and_a_past_schedule_are_published() {
    let cluster = Cluster::serving().await;
    let kubectl = Kubectl(cluster.terminal());
    let spec = |values: Value| json!({"values": values, "publishAt": "2020-01-01T00:00:00Z"});
    let created = kubectl.sync(SHOP, spec(json!({"flags": {"x": true}, "nested": {"c": {"d": 1}}})));
    assert_contains(&created, "has passed, so this edit is published on approval");
    kubectl.approve_edit(SHOP).await;

    let emptied = json!({"flags": {}, "nested": {"c": {}}});
    kubectl.sync(SHOP, spec(emptied.clone()));
    kubectl.approve_edit(SHOP).await;
    assert_eq!(kubectl.view("/teams/payments"), emptied);
    let request = kubectl.status(SHOP)["request"].clone();
    kubectl.sync(SHOP, spec(emptied));
    assert_eq!(kubectl.wait_reason(SHOP, "Published").await["request"], request);

    kubectl.sync(SHOP, spec(json!({})));
    kubectl.approve_edit(SHOP).await;
    assert_eq!(kubectl.view("/teams/payments"), json!({}));
}

#[tokio::test(flavor = "multi_thread")]
async fn request_without_an_effect_is_not_ready() {
    let cluster = Cluster::serving().await;
    let kubectl = Kubectl(cluster.terminal());
    let (on, typo) = (put("payments", "maintenance", "on"), "PublishRequest/typo");
    kubectl.publish("PublishRequest/on", &on).await;
    kubectl
        .publish("PublishRequest/off", &put("payments", "maintenance", "off"))
        .await;
    kubectl.run("ada", "delete PublishRequest/on");
    kubectl.apply("ada", "PublishRequest/on", &on);
    let ready = r#"get PublishRequest/on -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}'"#;
    kubectl.wait_output("ada", ready, "False").await;
    assert_contains(&kubectl.message("PublishRequest/on"), "with a different name");
    kubectl.publish("PublishRequest/on-again", &on).await;
    assert_eq!(kubectl.view("/teams/payments"), json!({"maintenance": "on"}));

    let deletion = json!({"namespaceRef": {"name": "payments"}, "key": "maintainance", "operation": "Delete"});
    kubectl.apply("ada", typo, &deletion);
    kubectl.wait_row(typo, "Refused ada KeyNotFound").await;
    let planned = manifest("PublishRequest/planned", "spec", &deletion);
    let diff = format!("kubectl confman diff -f - <<<'{planned}'");
    for dry_run in [&diff, "kubectl confman submit payments/maintainance --delete --dry-run"] {
        assert_shows(&kubectl.0.capture(dry_run), 3, &["has no key maintainance"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn plugin_repeats_a_change_whose_request_was_deleted() {
    let cluster = Cluster::serving().await;
    let kubectl = Kubectl(cluster.terminal());
    for value in ["on", "off", "on"] {
        kubectl.run("ada", &format!("confman submit payments/maintenance {value} --text"));
        assert_shows(
            &kubectl.0.capture_confirmed("kubectl confman approve --context bob"),
            0,
            &[],
        );
        assert_eq!(kubectl.view("/teams/payments"), json!({"maintenance": value}));
        kubectl.run("ada", "delete publishrequests --all");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn corrected_path_closes_open_requests_and_its_sets_publish_again() {
    let cluster = Cluster::serving().await;
    let (kubectl, open) = (Kubectl(cluster.terminal()), "PublishRequest/open");
    kubectl.sync(SHOP, json!({"values": {"rate": 1}}));
    kubectl.approve_edit(SHOP).await;
    kubectl.apply("ada", open, &put("payments", "quota", "3"));
    kubectl.wait_row(open, "PendingReview").await;

    kubectl.run("platform", &format!("delete {PAYMENTS}"));
    let mut corrected = World::payments_spec();
    corrected["path"] = json!("/teams/pay");
    kubectl.apply("platform", PAYMENTS, &corrected);
    kubectl.wait_row(open, "PathChanged").await;
    kubectl.wait_reason(SHOP, "PathChanged").await;

    let message = kubectl.message(SHOP);
    assert_contains(&message, "published to /teams/payments");
    kubectl.run("ada", "confman resubmit shop");
    kubectl.approve_edit(SHOP).await;
    for path in ["/teams/pay", "/teams/payments"] {
        assert_eq!(kubectl.view(path), json!({"rate": 1}));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_that_undoes_a_hotfix_during_a_review_is_marked() {
    let cluster = Cluster::serving().await;
    let kubectl = Kubectl(cluster.terminal());
    kubectl.sync(SHOP, json!({"values": {"rate": 1, "host": "a"}}));
    kubectl.approve_edit(SHOP).await;
    kubectl.sync(SHOP, json!({"values": {"rate": 2, "host": "a"}}));
    kubectl.wait_reason(SHOP, "WaitingForReviews").await;
    kubectl
        .publish("PublishRequest/hotfix", &put("payments", "host", "standby"))
        .await;
    let drifted = format!("get {SHOP} -o jsonpath={{.status.driftedKeys}}");
    kubectl.wait_output("ada", &drifted, r#"["host"]"#).await;

    let applied = kubectl.sync(SHOP, json!({"values": {"rate": 3, "host": "a"}}));
    assert_contains(&applied, "changed from elsewhere");
    let reason = kubectl.run("ada", &format!("get {SHOP} -o jsonpath={{.spec.edit.reason}}"));
    assert_contains(&reason, "[overwrites changes from elsewhere: host]");
}

#[tokio::test(flavor = "multi_thread")]
async fn freeze_has_a_field_manager_that_flux_leaves_alone() {
    let cluster = Cluster::serving().await;
    let kubectl = Kubectl(cluster.terminal());
    kubectl.run("platform", "confman freeze payments");
    let fields = r#"-o 'jsonpath={.metadata.managedFields[?(@.manager=="confman")].fieldsV1}'"#;
    assert_contains(&kubectl.run("ada", &format!("get {PAYMENTS} {fields}")), "f:freeze");
}
