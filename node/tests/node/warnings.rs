//! Warnings before approval, `workflow.warnings: deny`, and the dotenv view of keys that it cannot render.

use confman_api::problem::ProblemType;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::http::{Answer, Api};
use crate::identity::{Tokens, cluster};
use crate::writing::Dev;

/// Ada and Bob are root admins; `/app` has a secret key, and `/app/eu` inherits from it.
struct Team {
    cluster: Cluster,
    ada: Api,
    bob: Api,
}

impl Team {
    async fn start() -> Self {
        let tokens = Tokens::new();
        let cluster = cluster(&tokens).await;
        let (ada, bob) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "bob"));
        let team = Self { cluster, ada, bob };
        team.govern(Value::Null).await.assert_status(200);
        let labels = json!({"confman.io/effective-projections": "keys,dotenv-docker"});
        let child = team
            .ada
            .put("/namespaces/app/eu", json!({"labels": labels, "governance": {}}));
        child.await.assert_status(200);
        team
    }

    async fn govern(&self, workflow: Value) -> Answer {
        let schema = json!({"properties": {"secret.toml": {"x-confman-encrypted": true}}});
        let governance = json!({"schema": {"inline": schema.to_string()}, "workflow": workflow});
        self.ada.put("/namespaces/app", json!({"governance": governance})).await
    }

    /// Asks for `values`, where null is a deletion.
    async fn submit(&self, query: &str, namespace: &str, values: Value) -> Answer {
        let changes = values.as_object().expect("an object").iter().map(|(key, value)| {
            if value.is_null() {
                return json!({"key": key, "operation": "Delete"});
            }
            json!({"key": key, "value": value})
        });
        let body = json!({"namespace": namespace, "changes": changes.collect::<Vec<_>>()});
        self.ada.post(&format!("/publish-requests{query}"), body).await
    }

    async fn approve(&self, request: &Value) -> Answer {
        let path = format!("/publish-requests/{}/approve", request["id"].as_str().expect("an ID"));
        self.bob.post(&path, json!({"digest": request["digest"]})).await
    }

    async fn publish(&self, namespace: &str, values: Value) {
        let request = self.submit("", namespace, values).await;
        request.assert_status(201);
        self.approve(&request.json()).await.assert_status(200);
    }

    async fn planned(&self, namespace: &str, values: Value) -> Vec<String> {
        let answer = self.submit("?dryRun=true", namespace, values).await;
        answer.assert_status(200);
        warnings(&answer)
    }
}

fn warnings(answer: &Answer) -> Vec<String> {
    let json = answer.json();
    let line = |it: &Value| {
        ["code", "key", "message"]
            .map(|name| it[name].as_str().expect("text"))
            .join(" | ")
    };
    json["warnings"].as_array().into_iter().flatten().map(line).collect()
}

#[track_caller]
fn assert_one(found: &[String], parts: &[&str]) {
    let is_it = matches!(found, [only] if parts.iter().all(|part| only.contains(part)));
    assert!(is_it, "{parts:?} in {found:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn submitters_and_reviewers_see_broken_files_and_changed_types_and_no_secret() {
    let team = Team::start().await;
    team.publish("/app", json!({"port": 80, "hosts": ["a"]})).await;
    let clean = team.submit("", "/app", json!({"port": 81, "ok.yaml": "a: 1"})).await;
    assert_eq!(clean.json().get("warnings"), None);

    let opened = team.submit("", "/app", json!({"app.yaml": "a: b: c"})).await;
    assert_one(
        &warnings(&opened),
        &["InvalidSyntax | app.yaml | the value is not valid YAML: line 1"],
    );
    let read = team.bob.get(&opened.header("location")["/api/v1".len()..]).await;
    assert_eq!(warnings(&read), warnings(&opened));
    team.approve(&opened.json()).await.assert_status(200);

    let changed = team.planned("/app", json!({"port": "80", "app.yaml": "a: b: c"})).await;
    assert_one(&changed, &["TypeChanged | port", "from number to string"]);
    let overridden = team.planned("/app/eu", json!({"hosts": {"a": 1}})).await;
    assert_one(&overridden, &["from array (inherited from /app) to object"]);

    let secret = team
        .submit("", "/app", json!({"secret.toml": "sesame = 1\nsesame = 2"}))
        .await;
    assert_eq!(
        warnings(&secret),
        ["InvalidSyntax | secret.toml | the value is not valid TOML"]
    );

    let many = (0..60).map(|number| (format!("{number}.json"), json!("{")));
    let many = team.planned("/app", Value::Object(many.collect())).await;
    assert_eq!(many.len(), 50);
    assert_one(&many[49..], &["TooManyWarnings", "11 more"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_that_cannot_be_rendered_is_named_before_approval_and_costs_no_other_key() {
    let team = Team::start().await;
    team.publish("/app", json!({"log.level": "info", "shop": "Corner Shop"}))
        .await;
    team.publish("/app/eu", json!({"tax.rate": 1})).await;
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
        assert_one(&team.planned(namespace, values).await, &parts);
    }
    let renamed = json!({"log.level": null, "log-level": "info", "Logging:LogLevel": "a", "routes[0].id": 1});
    assert_eq!(team.planned("/app", renamed).await, [""; 0]);

    // The operator shows warnings to people who may have no role at all.
    let opened = team.submit("", "/app", json!({"tax_rate": 2})).await.json();
    let id = confman_core::ids::RequestId::parse(opened["id"].as_str().expect("an ID")).expect("an ID");
    let relayed = team.cluster.courier(0).publish_request(&id).await.expect("an answer");
    let relayed: Vec<_> = relayed
        .into_iter()
        .flat_map(|it| it.warnings)
        .map(|it| it.message)
        .collect();
    assert_one(&relayed, &["same name as another key", "a namespace below"]);
    assert!(
        !relayed[0].contains("tax.rate") && !relayed[0].contains("/eu"),
        "{relayed:?}"
    );

    team.publish("/app", json!({"UID": 1})).await;
    assert_eq!(team.planned("/app", json!({"UID": 2})).await, [""; 0]);
    let dotenv = |query: &str| {
        team.ada
            .get(&format!("/effective/app{query}"))
            .header("accept", "text/x-dotenv")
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
    team.ada
        .get("/effective/app?dialect=node")
        .await
        .assert_field("dialect");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_key_does_not_take_the_variable_of_an_older_one() {
    let team = Team::start().await;
    team.publish("/app/eu", json!({"db_host": "deleted"})).await;
    team.publish("/app/eu", json!({"db_host": null})).await;
    team.publish("/app", json!({"db.host": "first"})).await;
    team.publish("/app/eu", json!({"db_host": "new", "db-host": "new"}))
        .await;
    team.publish("/app", json!({"db.host": "updated"})).await;
    let view = team.ada.get("/effective/app/eu?partial=true");
    let text = view.header("accept", "text/x-dotenv").await.text;
    assert!(text.starts_with("db_host=updated\n# left out db-host: "), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn deny_refuses_requests_dry_runs_rollbacks_and_the_approval_of_earlier_requests() {
    let team = Team::start().await;
    team.publish("/app", json!({"port": "http"})).await;
    team.publish("/app", json!({"port": 80})).await;
    let earlier = team.submit("", "/app", json!({"app.json": "{"})).await.json();
    team.govern(json!({"warnings": "deny"})).await.assert_status(200);
    let (one, other) = (json!({"a.b": 1}), json!({"a-b": 1}));
    let (one, other) = (team.submit("", "/app", one).await, team.submit("", "/app", other).await);
    team.approve(&one.json()).await.assert_status(200);
    for (refused, code) in [
        (team.approve(&earlier).await, "InvalidSyntax"),
        (team.approve(&other.json()).await, "NotRenderable"),
        (
            team.submit("", "/app/eu", json!({"port": "80", "fine": 1})).await,
            "TypeChanged",
        ),
        (
            team.submit("?dryRun=true", "/app", json!({"UID": 1})).await,
            "NotRenderable",
        ),
        (
            team.submit("", "/app", json!({"secret.toml": "="})).await,
            "InvalidSyntax",
        ),
        (
            team.ada.post("/rollback/app/port", json!({"toVersion": 1})).await,
            "TypeChanged",
        ),
    ] {
        refused.assert_problem(ProblemType::ValidationFailed);
        assert_one(&warnings(&refused), &[code]);
    }
    team.publish("/app", json!({"port": null, "secret.toml": "a = 1"}))
        .await;
    team.publish("/app", json!({"port": "http"})).await;
    team.govern(json!({"warnings": "warn"})).await.assert_status(202);
}

#[tokio::test(flavor = "multi_thread")]
async fn deny_refuses_direct_writes_also_when_colliding_keys_arrive_at_once() {
    let dev = Dev::start().await;
    let workflow = json!({"requireApproval": false, "warnings": "deny"});
    dev.namespace("/app", json!({"workflow": workflow})).await;
    let broken = dev.api.put_text("/config/app/app.toml", "a =").await;
    assert_one(&warnings(&broken), &["InvalidSyntax"]);
    dev.api.put_text("/drafts/app/app.toml", "a =").await.assert_status(200);
    let keys = (0..6).flat_map(|number| ["-", ".", "_"].map(|between| format!("/config/app/a{between}{number}")));
    let writes = keys.map(|path| dev.api.put(&path, 1).into_future());
    let answers = futures::future::join_all(writes).await;
    for alike in answers.chunks(3) {
        let mut statuses: Vec<_> = alike.iter().map(|answer| answer.status).collect();
        statuses.sort_unstable();
        assert_eq!(statuses, [200, 422, 422]);
    }
    dev.api.put("/config/app/port", 80).await.assert_status(200);
    assert_one(
        &warnings(&dev.api.put("/config/app/port", "80").await),
        &["TypeChanged"],
    );
    dev.api.delete("/config/app/port").await.assert_status(200);
    dev.api.put("/config/app/port", "80").await.assert_status(200);
}
