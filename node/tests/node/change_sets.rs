//! Change sets over HTTP: validated together, published together, undone together.

use std::time::Duration;

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::problem::ProblemType;
use serde_json::{Value, json};

use crate::cluster::Cluster;
use crate::http::{Answer, Api, typed_client};
use crate::identity::{Tokens, cluster};
use crate::streams::Request;

/// Ada and Bob are root admins; `/db` has a schema, and the reader key may read it.
struct Team {
    cluster: Cluster,
    ada: Api,
    bob: Api,
}

impl Team {
    async fn start(schema: Value) -> Self {
        let tokens = Tokens::new();
        let cluster = cluster(&tokens).await;
        let (ada, bob) = (tokens.api(&cluster, "ada"), tokens.api(&cluster, "bob"));
        let roles = json!({"viewer": ["key:reader"]});
        let governance = json!({"inherit": true, "roles": roles, "schema": {"inline": schema.to_string()}});
        ada.put("/namespaces/db", json!({"governance": governance}))
            .await
            .assert_status(200);
        Self { cluster, ada, bob }
    }

    async fn submit(&self, query: &str, mut body: Value) -> Answer {
        if body.get("namespace").is_none() {
            body["namespace"] = json!("/db");
        }
        self.ada.post(&format!("/publish-requests{query}"), body).await
    }

    async fn publish(&self, body: Value) -> Value {
        let opened = self.submit("", body).await;
        opened.assert_status(201);
        let opened = opened.json();
        let approve = format!("/publish-requests/{}/approve", opened["id"].as_str().expect("an ID"));
        let approved = self.bob.post(&approve, json!({"digest": opened["digest"]})).await;
        approved.assert_status(200);
        approved.json()
    }

    async fn dotenv(&self) -> String {
        self.ada
            .get("/effective/db")
            .header("accept", "text/x-dotenv")
            .await
            .text
    }
}

fn changes(values: &Value) -> Value {
    let values = values.as_object().expect("an object").iter();
    let changes = values.map(|(key, value)| match value {
        Value::Null => json!({"key": key, "operation": "Delete"}),
        Value::Bool(_) | Value::Number(_) | Value::String(_) | Value::Array(_) | Value::Object(_) => {
            json!({"key": key, "value": value})
        }
    });
    json!({"changes": changes.collect::<Vec<_>>()})
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_that_require_each_other_are_published_reverted_and_restored_together() {
    let team = Team::start(json!({"dependentRequired": {"host": ["port"], "port": ["host"]}})).await;
    let alone = team.submit("", json!({"key": "host", "value": "a"})).await;
    alone.assert_problem(ProblemType::ValidationFailed);
    let first = team.publish(changes(&json!({"host": "a", "port": 1}))).await;
    assert_eq!(team.dotenv().await, "host=a\nport=1\n");

    let second = team
        .publish(changes(&json!({"host": null, "port": null, "url": "b"})))
        .await;
    assert_eq!(team.dotenv().await, "url=b\n");
    let outdated = team.submit("", json!({"reverts": first["id"]})).await;
    assert_eq!(outdated.status, 409, "{}", outdated.text);
    team.publish(json!({"reverts": second["id"]})).await;
    assert_eq!(team.dotenv().await, "host=a\nport=1\n");

    team.publish(changes(&json!({"port": 2, "tls": true}))).await;
    let restore = json!({"restoreTo": second["steps"][2]["at"]});
    team.publish(restore.clone()).await;
    assert_eq!(team.dotenv().await, "url=b\n");
    team.submit("", restore).await.assert_field("restoreTo");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_reports_the_diff_the_impact_and_every_violation_and_submits_nothing() {
    let rules =
        json!({"port": {"type": "integer"}, "tls": {"type": "boolean"}, "password": {"x-confman-encrypted": true}});
    let team = Team::start(json!({"properties": rules})).await;
    for (below, inherit) in [("eu", true), ("own", true), ("apart", false)] {
        let settings = json!({"governance": {"inherit": inherit}});
        team.ada
            .put(&format!("/namespaces/db/{below}"), settings)
            .await
            .assert_status(200);
    }
    let wanted = changes(&json!({"port": 1, "password": "open sesame"}));
    let mut overriding = wanted.clone();
    overriding["namespace"] = json!("/db/own");
    let published = team.publish(overriding).await;
    assert!(!published.to_string().contains("sesame"), "{published}");
    assert_eq!(
        team.ada.get("/config/db/own/password").await.json()["value"],
        "open sesame"
    );

    let plan = team.submit("?dryRun=true", wanted).await;
    plan.assert_status(200);
    let review = &plan.json()["review"];
    let diff = json!([{"op": "add", "path": "/password"}, {"op": "add", "path": "/port", "value": 1}]);
    assert_eq!(review["diff"]["entries"], diff);
    assert_eq!(review["impact"], json!({"namespaces": ["/db/eu"], "hidden": 0}));
    assert_eq!(review["approvalsNeeded"], 1);
    let open = team.ada.get("/publish-requests?state=PendingReview").await;
    assert_eq!(open.json()["items"], json!([]));

    let wrong = team
        .submit("?dryRun=true", changes(&json!({"port": "x", "tls": "y"})))
        .await;
    wrong.assert_problem(ProblemType::ValidationFailed);
    assert!(
        wrong.text.contains("/port") && wrong.text.contains("/tls"),
        "{}",
        wrong.text
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_change_sets_are_refused_with_the_field_and_the_limit() {
    let team = Team::start(json!({})).await;
    let put = |key: &str| json!({"key": key, "value": 1});
    let too_many: Vec<_> = (0..2001).map(|number| put(&format!("k{number}"))).collect();
    for (body, said) in [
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
        (json!({"changes": [put("a")], "reverts": "pr-1"}), "exactly one"),
    ] {
        let refused = team.submit("", body).await;
        assert!(
            refused.status == 400 && refused.text.contains(said),
            "{said}: {}",
            refused.text
        );
    }
    let as_list = team.submit("?dryRun=true", json!({"changes": [put("a")]})).await.json();
    let as_key = team.submit("?dryRun=true", put("a")).await.json();
    assert_eq!((&as_list["digest"], &as_list["key"]), (&as_key["digest"], &json!("a")));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_reader_takes_half_of_a_large_change_set_for_the_whole() {
    let team = Team::start(json!({"additionalProperties": {"type": "string"}})).await;
    let set = |text: &str| {
        let changes = (0..1000).map(|number| json!({"key": format!("key-{number:03}"), "text": text.repeat(1049)}));
        json!({"changes": changes.collect::<Vec<_>>()})
    };
    team.publish(set("a")).await;
    let page = team.ada.get("/effective/db?limit=500").await.json();
    let next = format!(
        "/effective/db?limit=500&cursor={}",
        page["pagination"]["nextCursor"].as_str().expect("more")
    );
    team.ada.get(&next).await.assert_status(200);
    let page = team.ada.get("/config/db?values=true").await.json();
    let cursor = page["pagination"]["nextCursor"].as_str().expect("more");
    let listed = format!("/config/db?values=true&cursor={cursor}");
    team.publish(json!({"key": "single", "text": "x"})).await;
    team.ada.get(&listed).await.assert_status(200);
    let (mut stream, _) = Request::new(&team.cluster, "/db").open(&team.cluster).await;

    let published = team.publish(set("b")).await;
    let stale = team.ada.get(&next).await;
    stale.assert_problem(ProblemType::Conflict);
    team.ada.get(&listed).await.assert_problem(ProblemType::Conflict);
    for number in 0..1000 {
        let event = stream.next().await.expect("a value");
        assert_eq!(event.data["request"]["remaining"], 999 - number);
    }
    let end = stream.next().await.expect("the end");
    assert_eq!(
        (end.name.as_str(), &end.data["request"]),
        ("change-set-end", &published["id"])
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn real_key_names_are_published_listed_and_read_back() {
    let team = Team::start(json!({})).await;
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
    team.publish(changes(&values)).await;

    let url = format!("http://{}", team.cluster.http_address(0));
    let client = typed_client(&[url], &team.cluster.reader_key, Duration::from_secs(20));
    let db = NamespacePath::parse("/db").expect("a path");
    for name in names {
        let key = ConfigKey::parse(name).expect("a key");
        let found = client.effective_value(&db, &key).await.expect("an answer");
        assert_eq!(found.expect(name).value.get(), json!(name).to_string());
    }
    for (route, suffix) in [("config", ":key"), ("config", ":meta"), ("history", ":key")] {
        let path = format!("/{route}/db/site:meta{suffix}");
        team.ada.get(&path).await.assert_status(200);
    }
    team.ada.get("/config/db/site%3Ameta").await.assert_status(404);
    for route in ["config", "effective"] {
        let (mut listed, mut query) = (Vec::new(), "limit=1".to_owned());
        loop {
            let page = team.ada.get(&format!("/{route}/db?{query}")).await;
            listed.extend(page.of_items("key"));
            match page.json()["pagination"]["nextCursor"].as_str() {
                Some(cursor) => query = format!("limit=1&cursor={cursor}"),
                None => break,
            }
        }
        assert_eq!(listed, names, "{route}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_open_request_says_what_the_caller_may_not_do() {
    let team = Team::start(json!({})).await;
    let opened = team.submit("", changes(&json!({"a": 1}))).await.json();
    let path = format!("/publish-requests/{}", opened["id"].as_str().expect("an ID"));
    let refused = async |api: &Api| {
        let refusals = api.get(&path).await.json()["review"]["refusals"].take();
        ["approve", "reject", "publish", "withdraw"].map(|decision| refusals[decision]["code"].clone())
    };
    assert_eq!(
        json!(refused(&team.ada).await),
        json!(["selfApproval", "selfApproval", "requestNotPending", null])
    );
    assert_eq!(
        json!(refused(&team.bob).await),
        json!([null, null, "requestNotPending", "notRequester"])
    );
    let effective = team.ada.get("/namespaces/db").await.json()["effective"].take();
    assert_eq!(effective["inheritsFrom"], json!(["/"]));
    assert_eq!(
        effective["workflow"]["channels"],
        json!({"kubernetes": false, "http": true})
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_parsed_file_is_a_change_set_once_its_messages_are_settled() {
    let team = Team::start(json!({})).await;
    let parse = |query: &str| {
        let call = team
            .ada
            .call(reqwest::Method::POST, &format!("/parse?fileName=db.yaml{query}"));
        call.body("application/octet-stream", "db:\n  port: 5432\n  version: 16.10\n")
    };
    let asked = parse("&flatten=_").await.json();
    assert_eq!(asked["changes"], json!([]));
    let message = &asked["messages"][0];
    assert_eq!(
        json!([
            message["severity"],
            message["line"],
            message["key"],
            message["options"][0]["name"]
        ]),
        json!(["error", 3, "db_version", "numbers"])
    );
    parse("&numbers=maybe").await.assert_field("numbers");

    let parsed = parse("&flatten=_&numbers=text").await.json();
    team.publish(json!({"changes": parsed["changes"]})).await;
    assert_eq!(team.dotenv().await, "db_port=5432\ndb_version=16.10\n");
}
