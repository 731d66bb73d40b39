//! Tests that a secret leaves a node only in a secret reader's read of the value, whenever and wherever its key was marked.
//!
//! Every `GET` route of the route table is called with each of its parameters, so a new route needs no entry here
//! unless it serves values to applications.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::routes::{Method, Port, ROUTES, Route, RouteId};
use confman_core::ids::RequestId;
use serde_json::{Value, json};

use crate::access::identity::cluster_with_admins;
use crate::harness::bodies::request_path;
use crate::harness::cluster::Cluster;
use crate::harness::grants::grant;
use crate::harness::http::{ApiClient, HttpResponse};
use crate::harness::streams::WatchRequest;
use crate::observability::access_log::access_lines;
use crate::observability::metrics::scrape;
use crate::storage::sweeps::{Admins, version};

/// Starts every secret value. Its length is a multiple of three, so that its base64 form starts theirs.
const MARKER: &str = "hunter2-mark";

fn has_marker(text: &str) -> bool {
    text.contains(MARKER) || text.contains(&STANDARD.encode(MARKER))
}

/// When the key is marked, relative to its requests.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Marked {
    Before,
    During,
    After,
}

/// `/top/app` owns the key `pw`. Its child `own` overrides it with a value that is no secret, and `other` inherits it.
struct World {
    cluster: Cluster,
    ada: ApiClient,
    bob: ApiClient,
    requests: Vec<Value>,
    /// The responses to writes since the key was marked.
    written: Vec<HttpResponse>,
    is_marked: bool,
}

impl World {
    async fn start() -> Self {
        let (cluster, ada, bob) = cluster_with_admins().await;
        ada.put_namespace("/top", json!({"roles": {"viewer": ["key:reader"]}}))
            .await;
        Box::pin(grant([&ada, &bob], "/top", "secretReader", &["user:corp/ada"])).await;
        for path in ["/top/app", "/top/app/own", "/top/app/other"] {
            ada.put_namespace(path, json!({})).await;
        }
        Self {
            cluster,
            ada,
            bob,
            requests: Vec::new(),
            written: Vec::new(),
            is_marked: false,
        }
    }

    async fn mark(&mut self, namespace: &str) {
        let schema = json!({"properties": {"pw": {"x-confman-encrypted": true}}});
        let body = json!({"schema": {"inline": schema.to_string()}});
        let path = format!("/namespaces{namespace}:schema");
        self.is_marked = true;
        self.record(self.ada.put(&format!("{path}?dryRun=true"), &body).await, 200);
        self.record(self.ada.put(&path, &body).await, 200);
    }

    fn record(&mut self, response: HttpResponse, status: u16) -> Value {
        response.assert_status(status);
        let body = response.json();
        if self.is_marked {
            self.written.push(response);
        }
        body
    }

    async fn submit(&mut self, body: Value) -> Value {
        self.record(self.ada.post("/publish-requests?dryRun=true", &body).await, 200);
        let request = self.record(self.ada.post("/publish-requests", &body).await, 201);
        self.requests.push(request.clone());
        request
    }

    async fn publish(&mut self, body: Value) {
        let request = self.submit(body).await;
        self.record(self.bob.decide(&request, "approve").await, 200);
    }

    /// Leaves published, rejected, withdrawn, superseded and open requests, and a draft.
    async fn write(&mut self, marked_in: &str, when: Marked) {
        let put = |number: u8| json!({"namespace": "/top/app", "key": "pw", "value": format!("{MARKER}-{number}")});
        if when == Marked::Before {
            self.mark(marked_in).await;
        }
        self.publish(json!({"namespace": "/top/app/own", "key": "pw", "value": "own"}))
            .await;
        self.publish(put(1)).await;
        let outdated = self.submit(put(2)).await;
        self.publish(put(3)).await;
        self.record(self.ada.put("/drafts/top/app/pw", format!("{MARKER}-4")).await, 200);
        let changes = json!([{"key": "pw", "value": format!("{MARKER}-5")}, {"key": "port", "value": 1}]);
        let rejected = self.submit(json!({"namespace": "/top/app", "changes": changes})).await;
        let withdrawn = self.submit(put(6)).await;
        let rollback = json!({"namespace": "/top/app", "key": "pw", "operation": "Rollback", "toVersion": 1});
        self.submit(rollback).await;
        if when == Marked::During {
            self.mark(marked_in).await;
        }
        self.record(self.bob.decide(&rejected, "reject").await, 200);
        self.record(self.ada.decide(&withdrawn, "withdraw").await, 200);
        let approved = self.bob.decide(&outdated, "approve").await;
        self.written.extend(self.is_marked.then_some(approved));
        if when == Marked::After {
            // Fills the caches.
            self.read_all(serves_values).await;
            self.mark(marked_in).await;
        }
        // Reveals the inherited value, which is refused where that would break the schema of `own` itself.
        let deletion = json!({"namespace": "/top/app/own", "key": "pw", "operation": "Delete"});
        let tried = self.ada.post("/publish-requests?dryRun=true", &deletion).await;
        if tried.status == 200 {
            self.submit(deletion).await;
        }
        self.written.push(tried);
        self.publish(json!({"namespace": "/top/app", "key": "last", "value": true}))
            .await;
    }

    /// The paths to try for `route`.
    fn example_paths(&self, route: &Route) -> Vec<String> {
        let Some((prefix, variables)) = route.pattern.split_once('{') else {
            return vec![route.pattern.to_owned()];
        };
        let mut examples = Vec::new();
        if let Some(rest) = variables.strip_prefix("id}") {
            let ids = self.requests.iter().filter_map(|request| request["id"].as_str());
            examples.extend(ids.map(|id| format!("{id}{rest}")));
        } else if variables.starts_with('*') {
            examples.extend(["top/app", "top/app/pw", "top/app/pw:meta", "top/app/pw:diff"].map(str::to_owned));
            examples.extend(["top/app/other/", "top/app/other/pw"].map(str::to_owned));
        } else {
            let azure = ["top-app/kv", "top-app/kv/pw", "top-app-other/kv"];
            let spring = ["top/app/default", "top/app/other/main", "top/app-default.yml"];
            examples.extend(azure.into_iter().chain(spring).map(str::to_owned));
            examples.retain(|example| example.matches('/').count() == variables.matches('/').count());
        }
        examples.iter().map(|example| format!("{prefix}{example}")).collect()
    }

    /// Calls the selected `GET` routes of the public port, except streams. Returns each URL and its response.
    async fn read_all(&self, is_selected: fn(&Route) -> bool) -> Vec<(&'static Route, String, HttpResponse)> {
        let mut found = Vec::new();
        let is_stream = |route: &Route| matches!(route.id, RouteId::Watch | RouteId::WatchRoot);
        let is_read = |route: &Route| route.method == Method::Get && route.port == Port::Public && !is_stream(route);
        for route in ROUTES.iter().filter(|route| is_read(route) && is_selected(route)) {
            for path in self.example_paths(route) {
                for query in queries(route) {
                    let url = format!("{path}?{query}");
                    for accept in ["*/*", "application/x-ndjson"]
                        .iter()
                        .take(1 + usize::from(query.is_empty()))
                    {
                        let response = self.ada.get_from_root(&url).header("accept", *accept).await;
                        found.push((route, url.clone(), response));
                    }
                }
            }
        }
        found
    }

    /// Returns where the marker appears although it may not.
    async fn find_leaks(&self) -> BTreeSet<String> {
        let mut leaks = BTreeSet::new();
        let mut served = BTreeSet::new();
        let responses = self.read_all(|_| true).await;
        let logged = access_lines(&self.cluster, "secret-read");
        for (route, url, response) in responses {
            if !has_marker(&format!("{:?} {}", response.headers, response.text)) {
                continue;
            }
            let request = format!("GET {}", url.split('?').next().unwrap_or_default());
            if !logged.iter().any(|line| line["request"] == request) {
                leaks.insert(format!("{url} is not in the access log"));
            }
            let is_uncached = response.headers.get("cache-control").is_some_and(|it| it == "no-store");
            if serves_values(route) && is_uncached && !url.contains("secrets=masked") {
                served.insert(format!("{:?}", route.id));
            } else {
                leaks.insert(url);
            }
        }
        for route in [
            "ReadConfig",
            "Effective",
            "ConsulKv",
            "AzureList",
            "AzureKey",
            "Spring",
            "SpringFile",
        ] {
            if !served.contains(route) {
                leaks.insert(format!("no uncached read of the secret through {route}"));
            }
        }
        let mut texts: Vec<_> = self.written.iter().map(|it| ("a write", it.text.clone())).collect();
        for request in &self.requests {
            let id = RequestId::parse(request["id"].as_str().expect("an ID")).expect("an ID");
            let status = self.cluster.operator_client(0).get_publish_request(&id).await;
            texts.push(("a status", json!(status.expect("the node answers")).to_string()));
            assert_eq!(self.ada.get(&request_path(request)).await.status, 200);
        }
        texts.push(("a stream", self.replay_stream().await));
        texts.push(("the log", self.cluster.log(0)));
        texts.push(("the metrics", scrape(&self.cluster, 0).await.expect("metrics").text));
        leaks.extend(
            texts
                .iter()
                .filter(|(_, text)| has_marker(text))
                .map(|(name, text)| format!("{name}: {text}")),
        );
        leaks
    }

    async fn replay_stream(&self) -> String {
        let request = WatchRequest {
            last_id: Some("1".to_owned()),
            ..WatchRequest::new(&self.cluster, "/top?recursive=true&values=true")
        };
        let (mut stream, _) = request.open(&self.cluster).await;
        let mut events = Vec::new();
        while events.last().is_none_or(|data: &Value| data["key"] != "last") {
            events.push(stream.next().await.expect("an event").data);
        }
        assert!(events.iter().any(|data| data["value"] == true), "other values are sent");
        json!(events).to_string()
    }
}

/// No parameter, each parameter alone, and the combinations that select values.
fn queries(route: &Route) -> Vec<String> {
    let example = |name: &str| match name {
        "secrets" => Some("masked"),
        "q" => Some(MARKER.split_once('-').map_or("", |(_, rest)| rest)),
        "version" | "from" | "to" => Some("1"),
        "namespace" => Some("/top/app"),
        // These would wait for a change.
        "wait" | "index" => None,
        _ => Some("true"),
    };
    let names = route.query.iter().map(|parameter| parameter.name);
    let mut queries: Vec<_> = names
        .filter_map(|name| Some(format!("{name}={}", example(name)?)))
        .collect();
    for combined in ["q=pw", "recursive=true&values=true"] {
        let is_known = |pair: &str| route.query.iter().any(|it| pair.starts_with(&format!("{}=", it.name)));
        queries.extend(combined.split('&').all(is_known).then(|| combined.to_owned()));
    }
    queries.push(String::new());
    queries
}

fn serves_values(route: &Route) -> bool {
    matches!(
        route.id,
        RouteId::ListRoot
            | RouteId::ReadConfig
            | RouteId::EffectiveRoot
            | RouteId::Effective
            | RouteId::ConsulRoot
            | RouteId::ConsulKv
            | RouteId::AzureList
            | RouteId::AzureKey
            | RouteId::Spring
            | RouteId::SpringLabelled
            | RouteId::SpringFile
    )
}

async fn assert_no_leak(marked_in: &str) {
    let mut found = Vec::new();
    for when in [Marked::Before, Marked::During, Marked::After] {
        let mut world = World::start().await;
        world.write(marked_in, when).await;
        found.extend(world.find_leaks().await.iter().map(|leak| format!("{when:?}: {leak}")));
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[tokio::test(flavor = "multi_thread")]
async fn key_marked_by_own_schema_leaves_only_in_uncached_reads() {
    assert_no_leak("/top/app").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn key_marked_by_ancestor_leaves_only_in_uncached_reads() {
    assert_no_leak("/top").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn key_marked_by_descendant_leaves_only_in_uncached_reads() {
    assert_no_leak("/top/app/other").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn key_marked_by_sibling_is_flagged_and_hidden_from_violations_and_new_viewers() {
    let mut world = World::start().await;
    let value = json!({format!("{MARKER}-1"): 1});
    world
        .publish(json!({"namespace": "/top/app", "key": "pw", "value": value}))
        .await;
    let masked = || world.ada.get("/effective/top/app/pw?secrets=masked");
    let etag = masked().await.header("etag").to_owned();
    let masked = masked().header("if-none-match", etag);
    world.mark("/top/app/other").await;

    masked.await.assert_contains(r#""sensitive":true"#);
    for path in ["/effective/top/app/own", "/effective/top/app/own/pw"] {
        world.ada.get(path).await.assert_contains(r#""sensitive":true"#);
    }

    let schema = json!({"properties": {"pw": {"additionalProperties": {"type": "string"}}}});
    let body = json!({"schema": {"inline": schema.to_string()}});
    let tried = world.ada.put("/namespaces/top/app/own:schema?dryRun=true", body).await;
    tried.assert_contains("does not satisfy type; the value is hidden");
    tried.assert_omits(MARKER);

    let settings = json!({"governance": {"roles": {"viewer": ["user:corp/eve"]}}});
    let created = world.ada.put("/namespaces/top/app/new", settings).await;
    created.assert_contains("would show the secret /top/app/pw to new subjects");
}

#[tokio::test(flavor = "multi_thread")]
async fn erased_value_and_reason_neither_leave_nor_break_any_route() {
    let mut world = World::start().await;
    let pasted =
        json!({"namespace": "/top/app", "key": "pw", "value": {"url": MARKER}, "reason": format!("{MARKER}-1")});
    world.publish(pasted).await;
    for (key, value) in [("pw", json!({"url": "clean"})), ("last", json!(true))] {
        let body = json!({"namespace": "/top/app", "key": key, "value": value, "undoWindow": "1h"});
        world.publish(body).await;
    }
    // Also fills the caches.
    let before = world.read_all(|_| true).await;
    assert!(before.iter().any(|(_, _, response)| has_marker(&response.text)));
    assert!(has_marker(&world.replay_stream().await));

    let (ada, bob) = (world.ada.clone(), world.bob.clone());
    let admins = Admins { ada, bob };
    let targets = json!([version("/top/app", "pw", 1), {"kind": "reason", "requestId": world.requests[0]["id"]}]);
    world.requests.push(admins.erase("/top", targets).await);
    admins.wait_finished().await;
    for (_, url, response) in world.read_all(|_| true).await {
        let is_sound = response.status != 500 && !has_marker(&response.text);
        assert!(is_sound, "{url}: {}", response.text);
    }
    assert!(!has_marker(&world.replay_stream().await));
}
