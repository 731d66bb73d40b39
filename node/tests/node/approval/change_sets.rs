//! Tests that change sets submitted over HTTP are validated, published and reverted atomically.

use std::time::Duration;

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::problem::ProblemType;
use serde_json::{Value, json};

use crate::access::identity::cluster_with_admins;
use crate::harness::bodies::{changes, request_path};
use crate::harness::cluster::Cluster;
use crate::harness::http::{ApiClient, HttpResponse, typed_client};
use crate::harness::streams::WatchRequest;

/// A cluster whose root admins are Ada and Bob. `/db` has a schema and is readable by the reader key.
struct Fixture {
    cluster: Cluster,
    ada: ApiClient,
    bob: ApiClient,
}

impl Fixture {
    async fn start(schema: Value) -> Self {
        let (cluster, ada, bob) = cluster_with_admins().await;
        let roles = json!({"viewer": ["key:reader"]});
        let governance = json!({"inherit": true, "roles": roles, "schema": {"inline": schema.to_string()}});
        ada.put_namespace("/db", governance).await;
        Self { cluster, ada, bob }
    }

    async fn submit(&self, query: &str, mut body: Value) -> HttpResponse {
        if body.get("namespace").is_none() {
            body["namespace"] = json!("/db");
        }
        self.ada.post(&format!("/publish-requests{query}"), body).await
    }

    async fn publish(&self, body: Value) -> Value {
        let opened = self.submit("", body).await;
        opened.assert_status(201);
        let approved = self.bob.decide(&opened.json(), "approve").await;
        approved.assert_status(200);
        approved.json()
    }

    async fn dotenv(&self) -> String {
        let view = self.ada.get("/effective/db");
        view.header("accept", "text/x-dotenv").await.text
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dependent_keys_publish_revert_and_restore_together() {
    let fixture = Fixture::start(json!({"dependentRequired": {"host": ["port"], "port": ["host"]}})).await;
    let alone = fixture.submit("", json!({"key": "host", "value": "a"})).await;
    alone.assert_problem(ProblemType::ValidationFailed);
    let first = fixture.publish(changes(json!({"host": "a", "port": 1}))).await;
    assert_eq!(fixture.dotenv().await, "host=a\nport=1\n");

    let replacement = changes(json!({"host": null, "port": null, "url": "b"}));
    let second = fixture.publish(replacement).await;
    assert_eq!(fixture.dotenv().await, "url=b\n");
    let outdated = fixture.submit("", json!({"reverts": first["id"]})).await;
    assert_eq!(outdated.status, 409, "{}", outdated.text);
    fixture.publish(json!({"reverts": second["id"]})).await;
    assert_eq!(fixture.dotenv().await, "host=a\nport=1\n");

    fixture.publish(changes(json!({"port": 2, "tls": true}))).await;
    let restore = json!({"restoreTo": second["steps"][2]["at"]});
    fixture.publish(restore.clone()).await;
    assert_eq!(fixture.dotenv().await, "url=b\n");
    fixture.submit("", restore).await.assert_field("restoreTo");
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_reports_diff_impact_and_violations_only() {
    let rules =
        json!({"port": {"type": "integer"}, "tls": {"type": "boolean"}, "password": {"x-confman-encrypted": true}});
    let fixture = Fixture::start(json!({"properties": rules})).await;
    for (below, inherit) in [("eu", true), ("own", true), ("apart", false)] {
        let governance = json!({"inherit": inherit});
        fixture.ada.put_namespace(&format!("/db/{below}"), governance).await;
    }
    let wanted = changes(json!({"port": 1, "password": "open sesame"}));
    let mut overriding = wanted.clone();
    overriding["namespace"] = json!("/db/own");
    let published = fixture.publish(overriding).await;
    assert!(!published.to_string().contains("sesame"), "{published}");
    let password = fixture.cluster.api(0).get("/config/db/own/password").await.json();
    assert_eq!(password["value"], "open sesame");

    let plan = fixture.submit("?dryRun=true", wanted).await;
    plan.assert_status(200);
    let review = &plan.json()["review"];
    let diff = json!([{"op": "add", "path": "/password"}, {"op": "add", "path": "/port", "value": 1}]);
    assert_eq!(review["diff"]["entries"], diff);
    assert_eq!(review["impact"], json!({"namespaces": ["/db/eu"], "hidden": 0}));
    assert_eq!(review["approvalsNeeded"], 1);
    let open = fixture.ada.get("/publish-requests?state=PendingReview").await;
    assert_eq!(open.json()["items"], json!([]));

    let invalid = changes(json!({"port": "x", "tls": "y"}));
    let wrong = fixture.submit("?dryRun=true", invalid).await;
    wrong.assert_problem(ProblemType::ValidationFailed);
    wrong.assert_contains("/port");
    wrong.assert_contains("/tls");
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_change_set_reports_field_and_limit() {
    let fixture = Fixture::start(json!({})).await;
    let put = |key: &str| json!({"key": key, "value": 1});
    let too_many: Vec<_> = (0..2001).map(|number| put(&format!("k{number}"))).collect();
    for (body, expected) in [
        (json!({"changes": []}), "empty"),
        (
            json!({"changes": [put("a"), put("b"), put("a"), put("b")]}),
            "duplicate keys: a, b",
        ),
        (json!({"changes": too_many}), "2000 keys"),
        (
            json!({"changes": [put("a"), {"key": "b", "binary": "?"}]}),
            "changes[1].binary",
        ),
        (
            json!({"changes": [put("a"), {"key": "b", "operation": "Rollback"}]}),
            "changes[1].toVersion",
        ),
        (json!({"changes": [put("a")], "key": "b"}), "unknown field"),
        (
            json!({"changes": [put("a")], "restoreTo": "2020-01-01T00:00:00Z"}),
            "exactly one",
        ),
    ] {
        let rejected = fixture.submit("", body).await;
        rejected.assert_status(400);
        rejected.assert_contains(expected);
    }
    let list = json!({"changes": [put("a")]});
    let as_list = fixture.submit("?dryRun=true", list).await.json();
    let as_key = fixture.submit("?dryRun=true", put("a")).await.json();
    assert_eq!((&as_list["digest"], &as_list["key"]), (&as_key["digest"], &json!("a")));
}

#[tokio::test(flavor = "multi_thread")]
async fn readers_never_see_partial_change_set() {
    let fixture = Fixture::start(json!({"additionalProperties": {"type": "string"}})).await;
    let set = |text: &str| {
        let changes = (0..1000).map(|number| json!({"key": format!("key-{number:03}"), "text": text.repeat(1049)}));
        json!({"changes": changes.collect::<Vec<_>>()})
    };
    fixture.publish(set("a")).await;
    let page = fixture.ada.get("/effective/db?limit=500").await.json();
    let cursor = page["pagination"]["nextCursor"].as_str().expect("more");
    let next = format!("/effective/db?limit=500&cursor={cursor}");
    fixture.ada.get(&next).await.assert_status(200);
    let page = fixture.ada.get("/config/db?values=true").await.json();
    let cursor = page["pagination"]["nextCursor"].as_str().expect("more");
    let listed = format!("/config/db?values=true&cursor={cursor}");
    fixture.publish(json!({"key": "single", "text": "x"})).await;
    fixture.ada.get(&listed).await.assert_status(200);
    let (mut stream, _) = WatchRequest::new(&fixture.cluster, "/db").open(&fixture.cluster).await;

    let published = fixture.publish(set("b")).await;
    let stale = fixture.ada.get(&next).await;
    stale.assert_problem(ProblemType::Conflict);
    fixture.ada.get(&listed).await.assert_problem(ProblemType::Conflict);
    for number in 0..1000 {
        let event = stream.next().await.expect("a value");
        assert_eq!(event.data["request"]["remaining"], 999 - number);
    }
    let end = stream.next().await.expect("the end");
    assert_eq!(end.name.as_str(), "change-set-end");
    assert_eq!(end.data["request"], published["id"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn unusual_key_names_round_trip() {
    let fixture = Fixture::start(json!({})).await;
    let long = "spring.security.oauth2.client.registration.shop.authorization-grant-type";
    let names = [
        ".env",
        "Logging:LogLevel",
        "a \"b\" 1",
        "größe?#%",
        "routes[0].id",
        "site:meta",
        long,
    ];
    let values: Value = names.iter().map(|name| ((*name).to_owned(), json!(name))).collect();
    fixture.publish(changes(values)).await;

    let url = format!("http://{}", fixture.cluster.http_address(0));
    let client = typed_client(&[url], &fixture.cluster.reader_key, Duration::from_secs(20));
    let db = NamespacePath::parse("/db").expect("a path");
    for name in names {
        let key = ConfigKey::parse(name).expect("a key");
        let found = client.get_effective_value(&db, &key).await.expect("an answer");
        assert_eq!(found.expect(name).value.get(), json!(name).to_string());
    }
    for (route, suffix) in [("config", ":key"), ("config", ":meta"), ("history", ":key")] {
        let path = format!("/{route}/db/site:meta{suffix}");
        fixture.ada.get(&path).await.assert_status(200);
    }
    fixture.ada.get("/config/db/site%3Ameta").await.assert_status(404);
    for route in ["config", "effective"] {
        let (mut listed, mut query) = (Vec::new(), "limit=1".to_owned());
        loop {
            let page = fixture.ada.get(&format!("/{route}/db?{query}")).await;
            listed.extend(page.item_fields("key"));
            match page.json()["pagination"]["nextCursor"].as_str() {
                Some(cursor) => query = format!("limit=1&cursor={cursor}"),
                None => break,
            }
        }
        assert_eq!(listed, names, "{route}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn open_request_lists_actions_denied_to_caller() {
    let fixture = Fixture::start(json!({})).await;
    let opened = fixture.submit("", changes(json!({"a": 1}))).await.json();
    let path = request_path(&opened);
    let rejected = async |api: &ApiClient| {
        let denials = api.get(&path).await.json()["review"]["refusals"].take();
        ["approve", "reject", "publish", "withdraw"].map(|decision| denials[decision]["code"].clone())
    };
    assert_eq!(
        json!(rejected(&fixture.ada).await),
        json!(["selfApproval", "selfApproval", "requestNotPending", null])
    );
    assert_eq!(
        json!(rejected(&fixture.bob).await),
        json!([null, null, "requestNotPending", "notRequester"])
    );
    let effective = fixture.ada.get("/namespaces/db").await.json()["effective"].take();
    assert_eq!(effective["inheritsFrom"], json!(["/"]));
    assert_eq!(
        effective["workflow"]["channels"],
        json!({"kubernetes": false, "http": true})
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn parsed_file_becomes_change_set_once_ambiguity_is_resolved() {
    let fixture = Fixture::start(json!({})).await;
    let parse = |query: &str| {
        let path = format!("/parse?fileName=db.yaml{query}");
        let request = fixture.ada.request(reqwest::Method::POST, &path);
        request.body("application/octet-stream", "db:\n  port: 5432\n  version: 16.10\n")
    };
    let ambiguous = parse("&flatten=_").await.json();
    assert_eq!(ambiguous["changes"], json!([]));
    let message = &ambiguous["messages"][0];
    assert_eq!(message["severity"], "error");
    assert_eq!(message["line"], 3);
    assert_eq!(message["key"], "db_version");
    assert_eq!(message["options"][0]["name"], "numbers");
    parse("&numbers=maybe").await.assert_field("numbers");

    let parsed = parse("&flatten=_&numbers=text").await.json();
    fixture.publish(json!({"changes": parsed["changes"]})).await;
    assert_eq!(fixture.dotenv().await, "db_port=5432\ndb_version=16.10\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn kubectl_list_and_azure_reference_are_imported() {
    const LIST: &str = "apiVersion: v1\nkind: List\nitems:\n- {kind: ConfigMap, data: {pool: '5'}}\n";
    const AZURE: &str = r#"{"login": {"uri": "https://shop.vault.azure.net/secrets/db"}}"#;
    const ORDINARY: &str = r#"{"api": {"uri": "https://shop.example/secrets/db"}}"#;
    let fixture = Fixture::start(json!({})).await;
    for (file, key, expected) in [
        (LIST, "pool", json!("5")),
        (AZURE, "login", json!("keyvault://shop.vault.azure.net/secrets/db")),
        (ORDINARY, "api", json!({"uri": "https://shop.example/secrets/db"})),
    ] {
        let request = fixture.ada.request(reqwest::Method::POST, "/parse?fileName=a.yaml");
        let parsed = request.body("application/octet-stream", file).await.json();
        assert_eq!(parsed["changes"].as_array().map(Vec::len), Some(1), "{parsed}");
        fixture.publish(json!({"changes": parsed["changes"]})).await;
        let stored = fixture.ada.get(&format!("/config/db/{key}")).await.json();
        assert_eq!(stored["value"], expected, "{parsed}");
    }
}
