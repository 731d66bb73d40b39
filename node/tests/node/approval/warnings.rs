//! Tests warnings on publish requests, `workflow.warnings: deny`, and keys that the dotenv view cannot render.

use confman_api::problem::ProblemType;
use serde_json::{Value, json};

use crate::access::identity::cluster_with_admins;
use crate::api::writing::DevNode;
use crate::harness::bodies::{changes, request_path};
use crate::harness::cluster::Cluster;
use crate::harness::http::{ApiClient, HttpResponse};

/// A cluster whose root admins are Ada and Bob. `/app` has a secret key, and `/app/eu` inherits from it.
struct Fixture {
    cluster: Cluster,
    ada: ApiClient,
    bob: ApiClient,
}

impl Fixture {
    async fn start() -> Self {
        let (cluster, ada, bob) = cluster_with_admins().await;
        let fixture = Self { cluster, ada, bob };
        fixture.govern(Value::Null).await.assert_status(200);
        let labels = json!({"confman.io/effective-projections": "keys,dotenv-docker"});
        let child = fixture
            .ada
            .put("/namespaces/app/eu", json!({"labels": labels, "governance": {}}));
        child.await.assert_status(200);
        fixture
    }

    async fn govern(&self, workflow: Value) -> HttpResponse {
        let schema = json!({"properties": {"secret.toml": {"x-confman-encrypted": true}}});
        let governance = json!({"schema": {"inline": schema.to_string()}, "workflow": workflow});
        self.ada.put("/namespaces/app", json!({"governance": governance})).await
    }

    /// Like `start`, with `workflow.warnings: warn`, which needs a second admin.
    async fn allowing_breaks() -> Self {
        let fixture = Self::start().await;
        let pending = fixture.govern(json!({"warnings": "warn"})).await;
        pending.assert_status(202);
        let path = request_path(&json!({"id": pending.json()["requestId"]}));
        let request = fixture.bob.get(&path).await.json();
        fixture.approve(&request).await.assert_status(200);
        fixture
    }

    /// Submits a change set of `values`, where null means deletion.
    async fn submit(&self, query: &str, namespace: &str, values: Value) -> HttpResponse {
        let mut body = changes(values);
        body["namespace"] = json!(namespace);
        self.ada.post(&format!("/publish-requests{query}"), body).await
    }

    async fn approve(&self, request: &Value) -> HttpResponse {
        self.bob.decide(request, "approve").await
    }

    async fn publish(&self, namespace: &str, values: Value) {
        let request = self.submit("", namespace, values).await;
        request.assert_status(201);
        self.approve(&request.json()).await.assert_status(200);
    }

    async fn dry_run_warnings(&self, namespace: &str, values: Value) -> Vec<String> {
        let response = self.submit("?dryRun=true", namespace, values).await;
        response.assert_status(200);
        warnings(&response)
    }
}

fn warnings(response: &HttpResponse) -> Vec<String> {
    let json = response.json();
    let line = |it: &Value| {
        ["code", "key", "message"]
            .map(|name| it[name].as_str().expect("text"))
            .join(" | ")
    };
    json["warnings"].as_array().into_iter().flatten().map(line).collect()
}

#[track_caller]
fn assert_single_warning(found: &[String], parts: &[&str]) {
    let is_expected = matches!(found, [only] if parts.iter().all(|part| only.contains(part)));
    assert!(is_expected, "{parts:?} in {found:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn syntax_and_type_warnings_never_reveal_secrets() {
    let fixture = Fixture::start().await;
    fixture.publish("/app", json!({"port": 80, "hosts": ["a"]})).await;
    let clean = fixture.submit("", "/app", json!({"port": 81, "ok.yaml": "a: 1"})).await;
    assert_eq!(clean.json().get("warnings"), None);

    let opened = fixture.submit("", "/app", json!({"app.yaml": "a: b: c"})).await;
    assert_single_warning(
        &warnings(&opened),
        &["InvalidSyntax | app.yaml | the value is not valid YAML: line 1"],
    );
    let read = fixture.bob.get(&opened.header("location")["/api/v1".len()..]).await;
    assert_eq!(warnings(&read), warnings(&opened));
    fixture.approve(&opened.json()).await.assert_status(200);

    let changed = fixture
        .dry_run_warnings("/app", json!({"port": "80", "app.yaml": "a: b: c"}))
        .await;
    assert_single_warning(&changed, &["TypeChanged | port", "from number to string"]);
    let overridden = fixture.dry_run_warnings("/app/eu", json!({"hosts": {"a": 1}})).await;
    assert_single_warning(&overridden, &["from array (inherited from /app) to object"]);

    let secret = fixture
        .submit("", "/app", json!({"secret.toml": "sesame = 1\nsesame = 2"}))
        .await;
    assert_eq!(
        warnings(&secret),
        ["InvalidSyntax | secret.toml | the value is not valid TOML"]
    );

    let many = (0..60).map(|number| (format!("{number}.json"), json!("{")));
    let many = fixture.dry_run_warnings("/app", Value::Object(many.collect())).await;
    assert_eq!(many.len(), 50);
    assert_single_warning(&many[49..], &["TooManyWarnings", "11 more"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn simple_replacement_warns_like_its_dry_run() {
    let fixture = Fixture::allowing_breaks().await;
    let old = json!({"name": "a", "port": 80, "app.json": "{}", "motd": "a", "vault": "a"});
    fixture.publish("/app/eu", old).await;
    let clean = fixture.submit("", "/app/eu", json!({"name": "b"})).await;
    clean.assert_status(201);
    assert_eq!(clean.json().get("warnings"), None);
    for (values, code) in [
        (json!({"port": "80"}), "TypeChanged"),
        (json!({"app.json": "{"}), "InvalidSyntax"),
        (json!({"motd": "a\nb"}), "NotRenderable"),
        (json!({"vault": "keyvault://"}), "InvalidReference"),
    ] {
        let expected = fixture.dry_run_warnings("/app/eu", values.clone()).await;
        assert_single_warning(&expected, &[code]);
        assert_eq!(warnings(&fixture.submit("", "/app/eu", values).await), expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unrenderable_key_warns_and_spares_other_keys() {
    let fixture = Fixture::allowing_breaks().await;
    fixture
        .publish("/app", json!({"log.level": "info", "shop": "Corner Shop"}))
        .await;
    fixture.publish("/app/eu", json!({"tax.rate": 1})).await;
    for (namespace, values, parts) in [
        (
            "/app",
            json!({"UID": 1}),
            ["NotRenderable | UID", "affects the dotenv view of /app"],
        ),
        (
            "/app",
            json!({"log-level": "a"}),
            ["so log-level cannot", "dotenv-docker projection of /app/eu"],
        ),
        (
            "/app/eu",
            json!({"log-level": "a"}),
            ["so log-level cannot", "the dotenv view of /app/eu"],
        ),
        (
            "/app",
            json!({"tax_rate": 2}),
            ["so tax_rate cannot", "the dotenv view of /app/eu"],
        ),
        (
            "/app",
            json!({"a.b": 1, "a-b": 2}),
            ["a-b and a.b", "the dotenv view of /app"],
        ),
        (
            "/app",
            json!({"shop": "a\nb"}),
            ["line break", "dotenv-docker projection of /app/eu"],
        ),
        (
            "/app",
            json!({"a b": 1}),
            ["ConfigMap key", "the keys projection of /app/eu"],
        ),
    ] {
        assert_single_warning(&fixture.dry_run_warnings(namespace, values).await, &parts);
    }
    let renamed = json!({"log.level": null, "log-level": "info", "Logging:LogLevel": "a", "routes[0].id": 1});
    assert_eq!(fixture.dry_run_warnings("/app", renamed).await, [""; 0]);

    // The operator shows warnings to users who may have no role at all.
    let opened = fixture.submit("", "/app", json!({"tax_rate": 2})).await.json();
    let id = confman_core::ids::RequestId::parse(opened["id"].as_str().expect("an ID")).expect("an ID");
    let relayed = fixture.cluster.operator_client(0).get_publish_request(&id).await;
    let relayed = relayed.expect("an answer").into_iter().flat_map(|it| it.warnings);
    let relayed: Vec<_> = relayed.map(|it| it.message).collect();
    assert_single_warning(&relayed, &["same name as another key", "a namespace below"]);
    assert!(
        !relayed[0].contains("tax.rate") && !relayed[0].contains("/eu"),
        "{relayed:?}"
    );

    fixture.publish("/app", json!({"UID": 1})).await;
    assert_eq!(fixture.dry_run_warnings("/app", json!({"UID": 2})).await, [""; 0]);
    let dotenv = |query: &str| {
        let view = fixture.ada.get(&format!("/effective/app{query}"));
        view.header("accept", "text/x-dotenv")
    };
    dotenv("").await.assert_problem(ProblemType::NotAcceptable);
    let partial = dotenv("?partial=true").await;
    let expected = "log_level=info\nshop='Corner Shop'\n# left out UID: ";
    assert!(partial.text.starts_with(expected), "{}", partial.text);
    let docker = dotenv("?dialect=docker")
        .header("if-none-match", partial.header("etag"))
        .await;
    assert_eq!(docker.text, "UID=1\nlog_level=info\nshop=Corner Shop\n");
    dotenv("?dialect=fish").await.assert_field("dialect");
    let as_json = fixture.ada.get("/effective/app?dialect=node").await;
    as_json.assert_field("dialect");
}

#[tokio::test(flavor = "multi_thread")]
async fn nearer_key_gets_variable_name_on_collision() {
    let fixture = Fixture::allowing_breaks().await;
    fixture.publish("/app/eu", json!({"db_host": "deleted"})).await;
    fixture.publish("/app/eu", json!({"db_host": null})).await;
    fixture.publish("/app", json!({"db.host": "first"})).await;
    fixture
        .publish("/app/eu", json!({"db_host": "new", "db-host": "new"}))
        .await;
    fixture.publish("/app", json!({"db.host": "updated"})).await;
    let view = fixture.ada.get("/effective/app/eu?partial=true");
    let text = view.header("accept", "text/x-dotenv").await.text;
    assert!(text.starts_with("db_host=new\n# left out db_host: "), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn deny_rejects_requests_dry_runs_rollbacks_and_approvals() {
    let fixture = Fixture::start().await;
    fixture.publish("/app", json!({"port": "http"})).await;
    fixture.publish("/app", json!({"port": 80})).await;
    let earlier = fixture.submit("", "/app", json!({"app.json": "{"})).await.json();
    fixture.govern(json!({"warnings": "deny"})).await.assert_status(200);
    let one = fixture.submit("", "/app", json!({"a.b": 1})).await;
    let other = fixture.submit("", "/app", json!({"a-b": 1})).await;
    fixture.approve(&one.json()).await.assert_status(200);
    for (rejected, code) in [
        (fixture.approve(&earlier).await, "InvalidSyntax"),
        (fixture.approve(&other.json()).await, "NotRenderable"),
        (
            fixture.submit("", "/app/eu", json!({"port": "80", "fine": 1})).await,
            "TypeChanged",
        ),
        (
            fixture.submit("?dryRun=true", "/app", json!({"UID": 1})).await,
            "NotRenderable",
        ),
        (
            fixture.submit("", "/app", json!({"secret.toml": "="})).await,
            "InvalidSyntax",
        ),
        (
            fixture.ada.post("/rollback/app/port", json!({"toVersion": 1})).await,
            "TypeChanged",
        ),
    ] {
        rejected.assert_problem(ProblemType::ValidationFailed);
        assert_single_warning(&warnings(&rejected), &[code]);
    }
    fixture
        .publish("/app", json!({"port": null, "secret.toml": "a = 1"}))
        .await;
    fixture.publish("/app", json!({"port": "http"})).await;
    fixture.govern(json!({"warnings": "warn"})).await.assert_status(202);
}

#[tokio::test(flavor = "multi_thread")]
async fn break_is_refused_at_submission_and_at_approval() {
    let fixture = Fixture::start().await;
    let values = json!({"app.json": "{}", "secret.toml": "a = 1"});
    fixture.publish("/app", values).await;
    let one = fixture.submit("", "/app", json!({"a.b": 1})).await;
    let other = fixture.submit("", "/app", json!({"a-b": 1})).await;
    fixture.approve(&one.json()).await.assert_status(200);
    let secret = fixture.submit("", "/app", json!({"secret.toml": "sesame"})).await;
    secret.assert_omits("sesame");
    let planned = fixture.submit("?dryRun=true", "/app/eu", json!({"app.json": "{"}));
    for (refused, code) in [
        (fixture.approve(&other.json()).await, "NotRenderable"),
        (planned.await, "InvalidSyntax"),
        (secret, "InvalidSyntax"),
    ] {
        refused.assert_problem(ProblemType::ValidationFailed);
        refused.assert_contains("workflow.warnings: warn");
        assert_single_warning(&warnings(&refused), &[code]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_write_cannot_break_a_file_but_a_rollback_can() {
    let dev = DevNode::start().await;
    for text in ["{{ template }}", "{}"] {
        dev.api.put_text("/config/app.json", text).await.assert_status(200);
    }
    let refused = dev.api.put_text("/config/app.json", "{").await;
    refused.assert_problem(ProblemType::ValidationFailed);
    let body = json!({"toVersion": 1});
    let rollback = dev.user("ada").post("/rollback/app.json", body).await;
    rollback.assert_status(202);
    let approved = dev.user("bob").decide(&rollback.json(), "approve").await;
    assert_eq!(approved.json()["state"], "Published", "{}", approved.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn deny_rejects_direct_writes_including_concurrent_collisions() {
    let dev = DevNode::start().await;
    let workflow = json!({"requireApproval": false, "warnings": "deny"});
    dev.create_namespace("/app", json!({"workflow": workflow})).await;
    let broken = dev.api.put_text("/config/app/app.toml", "a =").await;
    assert_single_warning(&warnings(&broken), &["InvalidSyntax"]);
    dev.api.put_text("/drafts/app/app.toml", "a =").await.assert_status(200);
    let keys = (0..6).flat_map(|number| ["-", ".", "_"].map(|separator| format!("/config/app/a{separator}{number}")));
    let writes = keys.map(|path| dev.api.put(&path, 1).into_future());
    let responses = futures::future::join_all(writes).await;
    for colliding in responses.chunks(3) {
        let mut statuses: Vec<_> = colliding.iter().map(|response| response.status).collect();
        statuses.sort_unstable();
        assert_eq!(statuses, [200, 422, 422]);
    }
    dev.api.put("/config/app/port", 80).await.assert_status(200);
    let retyped = dev.api.put("/config/app/port", "80").await;
    assert_single_warning(&warnings(&retyped), &["TypeChanged"]);
    dev.api.delete("/config/app/port").await.assert_status(200);
    dev.api.put("/config/app/port", "80").await.assert_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn shorter_list_replaces_own_items_and_warns_about_inherited_ones() {
    let fixture = Fixture::start().await;
    fixture.govern(json!({"warnings": "deny"})).await.assert_status(200);
    fixture.publish("/app", json!({"a[0]": 1, "a[1]": 2, "B:0": 1})).await;
    fixture.publish("/app/eu", json!({"a[0]": 1, "a[1]": 3})).await;
    let list_warnings = async |namespace, values| {
        let mut warnings = fixture.dry_run_warnings(namespace, values).await;
        warnings.retain(|warning| !warning.starts_with("OwnKeyRemoved"));
        warnings
    };
    for (namespace, values, expected) in [
        ("/app/eu", json!({"B": []}), ["MixedList | B |", "also get B:0;"]),
        (
            "/app/eu",
            json!({"a[1]": null}),
            ["MixedList | a[1] |", "also get a[1];"],
        ),
        ("/app", json!({"a[2]": 3}), ["MixedList | a[2] |", "in /app/eu,"]),
        (
            "/app",
            json!({"db": "keyvault://shop"}),
            ["InvalidReference | db |", "VAULT/SECRET"],
        ),
    ] {
        assert_single_warning(&list_warnings(namespace, values).await, &expected);
    }
    let harmless = json!({"a[0]": null, "a[1]": null, "B:0": 2, "db": "keyvault://shop/db"});
    assert_eq!(list_warnings("/app/eu", harmless).await, [""; 0]);

    let path = "/parse?fileName=a.yml&flatten=.&arrays=brackets&namespace=/app/eu";
    let parse = fixture.ada.request(reqwest::Method::POST, path);
    let parsed = parse.body("application/octet-stream", "a: [5]").await.json();
    assert_eq!(parsed["changes"][1], json!({"key": "a[1]", "operation": "Delete"}));
    let missing = fixture.ada.request(reqwest::Method::POST, &format!("{path}/missing"));
    missing
        .body("application/octet-stream", "a: [5]")
        .await
        .assert_status(404);
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_writes_warn_about_mixed_lists_and_invalid_references() {
    let dev = DevNode::start().await;
    for path in ["/app", "/app/eu"] {
        dev.create_namespace(path, json!({"workflow": {"requireApproval": false}}))
            .await;
    }
    for key in ["a.0", "a.1"] {
        assert_eq!(warnings(&dev.api.put(&format!("/config/app/{key}"), 1).await), [""; 0]);
    }
    assert_single_warning(&warnings(&dev.api.put("/config/app/eu/a.0", 2).await), &["MixedList"]);
    assert_eq!(warnings(&dev.api.put("/config/app/eu/a.1", 2).await), [""; 0]);
    assert_single_warning(&warnings(&dev.api.delete("/config/app/eu/a.1").await), &["MixedList"]);
    let reference = dev
        .api
        .put_text("/config/app/eu/db?type=secret-ref", "keyvault://shop/a_b");
    assert_single_warning(&warnings(&reference.await), &["InvalidReference"]);
    dev.api.delete("/config/app/eu/db").await.assert_status(200);
    let rollback = dev.api.post("/rollback/app/eu/db", json!({"toVersion": 1}));
    assert_single_warning(&warnings(&rollback.await), &["InvalidReference"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn added_spelling_warns_and_names_the_existing_key() {
    let fixture = Fixture::start().await;
    fixture.govern(json!({"warnings": "deny"})).await.assert_status(200);
    fixture
        .publish("/app", json!({"db¦url": 1, "mq": {"host": 1}, "mq¦port": 1}))
        .await;
    fixture.publish("/app/eu", json!({"tax¦rate": 1})).await;
    for (namespace, values, existing) in [
        ("/app", json!({"db.url": 2}), "| the key db/url in /app is"),
        ("/app/eu", json!({"Db:Url": 2}), "| the key db/url in /app is"),
        ("/app", json!({"db": {"url": 2}}), "| the key db/url in /app is"),
        ("/app", json!({"mq": {"host": 1, "port": 2}}), "| the key mq/port in"),
        ("/app/eu", json!({"mq¦host": 2}), "| a member of the key mq in /app is"),
        ("/app", json!({"tax.rate": 2}), "| the key tax/rate in /app/eu is"),
        ("/app", json!({"a.b": 1, "a¦b": 2}), "in this request"),
    ] {
        assert_single_warning(
            &fixture.dry_run_warnings(namespace, values).await,
            &["OtherSpelling", existing],
        );
    }
    for (namespace, values) in [
        ("/app", json!({"db¦url": null, "db.url": 1})),
        ("/app", json!({"mq": {"user": 1}, "mq¦host": 1})),
        ("/app/eu", json!({"db¦url": 2, "db": {"user": 1}, "mq¦": ""})),
    ] {
        assert_eq!(fixture.dry_run_warnings(namespace, values).await, [""; 0]);
    }

    let opened = fixture.submit("", "/app", json!({"tax.rate": 2})).await.json();
    let id = confman_core::ids::RequestId::parse(opened["id"].as_str().expect("an ID")).expect("an ID");
    let relayed = fixture.cluster.operator_client(0).get_publish_request(&id).await;
    let relayed = relayed
        .expect("an answer")
        .into_iter()
        .flat_map(|request| request.warnings);
    let relayed: Vec<_> = relayed.map(|warning| warning.message).collect();
    assert_single_warning(&relayed, &["a key in a namespace below is"]);
}
