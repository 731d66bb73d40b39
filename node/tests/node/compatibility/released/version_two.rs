//! Additional data recorded for releases at cluster version 2 or later: change sets, undo, schedules, freezes and
//! inherited values.

use std::collections::BTreeMap;

use confman_launcher::wait::eventually;
use confman_node::cli::dev::DevUsers;
use reqwest::Method;
use serde_json::{Value, json};

use super::record::{create, reviewed, send};
use super::{Recording, Release};
use crate::harness::bodies::request_path;
use crate::harness::cluster::Cluster;
use crate::harness::http::{ApiClient, HttpResponse};
use crate::storage::recovery::value;

pub(super) const REQUESTS_FILE: &str = "requests.json";
const FAR_FUTURE: &str = "2200-01-01T00:00:00Z";

/// Clients for Ada, who submits requests, and Bob, who approves them.
pub(super) struct Team {
    pub(super) ada: ApiClient,
    pub(super) bob: ApiClient,
}

impl Team {
    pub(super) fn new(cluster: &Cluster, people: &DevUsers) -> Self {
        let [ada, bob] = ["ada", "bob"]
            .map(|name| ApiClient::anonymous(cluster.http_address(0)).with_token(&people.issue_token(name)));
        Self { ada, bob }
    }

    pub(super) async fn submit(&self, body: Value) -> Value {
        let submitted = self.ada.post("/publish-requests", body).await;
        submitted.assert_status(201);
        submitted.json()
    }

    pub(super) async fn approve(&self, request: &Value) -> Value {
        let approved = self.bob.decide(request, "approve").await;
        approved.assert_status(200);
        approved.json()
    }

    pub(super) async fn submit_and_approve(&self, body: Value) -> Value {
        self.approve(&self.submit(body).await).await
    }

    pub(super) async fn approve_governance(&self, accepted: HttpResponse) {
        accepted.assert_status(202);
        let request = json!({"id": accepted.json()["requestId"]});
        self.approve(&self.read(&request).await).await;
    }

    pub(super) async fn read(&self, request: &Value) -> Value {
        self.ada.get(&request_path(request)).await.json()
    }
}

/// Creates the version 2 data and returns its requests, keyed by purpose.
pub(super) async fn record(cluster: &Cluster, people: &DevUsers, release: Release) -> Value {
    // An undo window lasts at most a week. Log time never goes back, so a window opened in the future stays open in
    // tests.
    let year = jiff::Timestamp::now().to_zoned(jiff::tz::TimeZone::UTC).year();
    assert!(year >= 2090, "record under faketime, as e2e/testdata/README.md shows");
    let team = Team::new(cluster, people);
    if release.cluster_version == 2 {
        write_hierarchy(cluster, &team).await;
    }

    create(cluster, "/shop", json!({"governance": {"workflow": reviewed()}})).await;
    let changes = json!([{"key": "host", "value": "db-1"}, {"key": "port", "value": 5432},
        {"key": "legacy", "value": true}, {"key": "servers[0].größe", "value": 1}]);
    team.submit_and_approve(json!({"namespace": "/shop", "changes": changes}))
        .await;
    let changes = json!([{"key": "host", "value": "db-2"}, {"key": "pool", "value": 8}, {"key": "legacy", "operation": "Delete"}]);
    let undoable = json!({"namespace": "/shop", "changes": changes, "undoWindow": "7d", "autoUndo": true});
    let undone = team.submit_and_approve(undoable.clone()).await;
    team.ada.decide(&undone, "undo").await.assert_status(200);
    let undoable = team.submit_and_approve(undoable).await;
    let scheduled = json!({"namespace": "/shop", "key": "port", "value": 6432, "publishAt": FAR_FUTURE});
    let scheduled = team.submit_and_approve(scheduled).await;
    let changes = json!([{"key": "user", "value": "shop"}, {"key": "tls", "value": true}]);
    let pending = team.submit(json!({"namespace": "/shop", "changes": changes})).await;

    create(cluster, "/sale", json!({"governance": {"workflow": reviewed()}})).await;
    let freeze = json!({"freeze": {"until": FAR_FUTURE, "reason": "Black Friday"}});
    team.ada.put("/namespaces/sale:freeze", freeze).await.assert_status(200);
    let discount = json!({"namespace": "/sale", "key": "discount", "value": 20});
    let frozen = team.submit_and_approve(discount).await;

    let requests = [
        ("undone", undone),
        ("undoable", undoable),
        ("scheduled", scheduled),
        ("pending", pending),
        ("frozen", frozen),
    ];
    Value::from_iter(requests.map(|(name, it)| (name, json!({"id": it["id"], "digest": it["digest"]}))))
}

/// Creates an unreviewed parent above a reviewed child with a schema, including writes that cluster version 3 would
/// reject.
async fn write_hierarchy(cluster: &Cluster, team: &Team) {
    let put =
        async |key: &str, value: Value| send(cluster, Method::PUT, &format!("/config/env/{key}"), Some(value)).await;
    create(cluster, "/env", json!({"governance": {}})).await;
    let schema = json!({"properties": {"replicas": {"maximum": 10}, "token": {"x-confman-encrypted": true}}});
    let governance = json!({"workflow": reviewed(), "schema": {"inline": schema.to_string()}});
    create(cluster, "/env/prod", json!({"governance": governance})).await;
    put("timeout", json!(30)).await;
    put("region", json!("eu")).await;
    let changes = json!([{"key": "timeout", "value": 3}, {"key": "region", "value": "us"}]);
    team.submit_and_approve(json!({"namespace": "/env/prod", "changes": changes}))
        .await;
    // Both violate the child's schema: one is too large, and the other is stored in plain text.
    put("replicas", json!(999)).await;
    put("token", json!("plain")).await;

    let marked = team.ada.patch("/config/env/region:meta", json!({"final": true})).await;
    team.approve_governance(marked).await;
    send(cluster, Method::DELETE, "/config/env/region", None).await;
    put("region", json!("ap")).await;
    let effective = send(cluster, Method::GET, "/effective/env/prod", None)
        .await
        .to_string();
    assert!(effective.contains("\"ap\"") && effective.contains("999"), "{effective}");
}

/// Corrects the recorded responses for `/env/token`, which the child's schema marks. The release did not report it as a
/// secret, because it is stored in plain text.
pub(super) fn flag_plain_secret(responses: &mut BTreeMap<String, Value>) {
    for path in ["/effective/env", "/effective/env/prod", "/history/env/token"] {
        let items = responses.get_mut(path).and_then(|page| page["items"].as_array_mut());
        let mut items = items.expect("a recorded page").iter_mut();
        let token = items.find(|item| item["key"] == "token" || item["key"].is_null());
        token.expect("the recorded value")["sensitive"] = json!(true);
    }
}

/// Undoes, approves and unfreezes the requests that the release left open. The scheduled request stays waiting.
pub(super) async fn finish(recording: &Recording, cluster: &Cluster) {
    let requests: Value = serde_json::from_str(&recording.read(REQUESTS_FILE)).expect("JSON");
    let team = Team::new(cluster, &recording.people());

    team.bob.decide(&requests["undone"], "undo").await.assert_status(409);
    team.ada.decide(&requests["undoable"], "undo").await.assert_status(200);
    assert_eq!(team.approve(&requests["pending"]).await["state"], "Published");

    let frozen = &requests["frozen"];
    assert_eq!(team.read(frozen).await["review"]["waiting"]["reason"], "Frozen");
    let lifted = team.ada.put("/namespaces/sale:freeze", json!({"freeze": null})).await;
    team.approve_governance(lifted).await;
    eventually("the request that waited for the freeze is published", async || {
        let request = team.read(frozen).await;
        (request["state"] == "Published").then_some(()).ok_or(request)
    })
    .await;

    let scheduled = team.read(&requests["scheduled"]).await;
    assert_eq!(scheduled["state"], "Approved");
    assert_eq!(scheduled["review"]["waiting"]["reason"], "Scheduled");

    if recording.release.cluster_version == 2 {
        // The upgrade has protected the child from its parent's direct writes.
        let written = cluster.api(0).put("/config/env/colour", "blue").await;
        written.assert_status(409);
    }

    for (key, expected) in [
        ("shop/host", Some(json!("db-1"))),
        ("shop/legacy", Some(json!(true))),
        ("shop/pool", None),
        ("shop/port", Some(json!(5432))),
        ("shop/tls", Some(json!(true))),
        ("sale/discount", Some(json!(20))),
    ] {
        assert_eq!(value(cluster, key).await, expected, "{key}");
    }
}
