//! Tests the read routes other than `/config`: effective views, key history and publish requests.

use std::time::Duration;

use confman_api::client::{Client, OperatorClient, RequestFilter};
use confman_api::listing::Paging;
use confman_api::reading::ViewRepresentation;
use confman_core::access::Role;
use confman_core::ids::RequestId;
use confman_core::principal::Principal;
use confman_core::publish_request::{Decision, RequestState};
use confman_testing::builders::{key, path};
use reqwest::Method;

use crate::approval::workflow::{APPS, declare_apps, expect_request, publish, reader_client};
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::http::{HttpRequest, typed_client};

/// A cluster with `/apps`, `/apps/web` and `/apps/web/eu`, none requiring approval. The reader key can publish in all
/// three, and the stranger key can view only the last.
pub(crate) struct AppsTree {
    pub(crate) cluster: Cluster,
}

impl AppsTree {
    pub(crate) async fn new() -> Self {
        let cluster = Cluster::running(Settings::nodes(1).direct_writes()).await;
        cluster.declare(APPS, "/apps", &[(Role::Publisher, "key:reader")]).await;
        cluster.declare("web", "/apps/web", &[]).await;
        cluster
            .declare("eu", "/apps/web/eu", &[(Role::Viewer, "key:stranger")])
            .await;
        let tree = Self { cluster };
        for (path, json) in [
            ("/apps/colour", "\"blue\""),
            ("/apps/limit", "10"),
            ("/apps/web/colour", "\"red\""),
            ("/apps/web/eu/vat", "{\"rate\": 0.25}"),
            ("/apps/web-key", "true"),
        ] {
            tree.put(path, json).await;
        }
        tree
    }

    pub(crate) async fn put(&self, path: &str, json: &str) {
        let call = self.cluster.api(0).request(Method::PUT, &format!("/config{path}"));
        call.body("application/json", json).await.assert_status(200);
    }

    /// Builds a GET request as the stranger key, which may read only `/apps/web/eu`.
    pub(crate) fn get(&self, path: &str, accept: &str) -> HttpRequest {
        let stranger = self.cluster.api(0).with_key(&self.cluster.stranger_key);
        stranger.get(path).header("accept", accept)
    }

    fn client(&self) -> Client {
        let url = format!("http://{}", self.cluster.http_address(0));
        typed_client(&[url], &self.cluster.stranger_key, Duration::from_secs(30))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn effective_view_lists_inherited_values_with_origin() {
    let tree = AppsTree::new().await;
    let page = tree
        .client()
        .list_effective_values(&path("/apps/web/eu"), &Paging::default())
        .await;
    let page = page.expect("the stranger may view /apps/web/eu");
    let items: Vec<_> = page
        .items
        .iter()
        .map(|item| (item.key.as_str(), item.origin.as_str(), item.value.get()))
        .collect();
    let expected = [
        ("colour", "/apps/web", "\"red\""),
        ("limit", "/apps", "10"),
        ("vat", "/apps/web/eu", "{\"rate\":0.25}"),
        ("web-key", "/apps", "true"),
    ];
    assert_eq!(items, expected);
    let one = tree
        .client()
        .get_effective_value(&path("/apps/web/eu"), &key("limit"))
        .await;
    let one = one.expect("an answer").expect("it is inherited");
    assert_eq!((one.origin.as_str(), one.version), ("/apps", 1));
    for (path, why) in [
        ("/effective/apps/web", "no role there"),
        ("/config/apps/limit", "nor by its own name"),
        ("/effective/apps/web/eu/none", "no such key"),
        ("/effective/apps/web/eu/later/colour", "no such namespace"),
    ] {
        assert_eq!(tree.get(path, "*/*").await.problem().status, 404, "{why}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn effective_view_is_paged_json_or_whole_file() {
    let tree = AppsTree::new().await;
    let first = tree
        .get("/effective/apps/web/eu?limit=3", "application/json")
        .await
        .json();
    let cursor = first["pagination"]["nextCursor"].as_str().expect("there is more");
    let next_page = format!("/effective/apps/web/eu?limit=3&cursor={cursor}");
    let rest = tree.get(&next_page, "*/*").await.json();
    assert_eq!(rest["items"][0]["key"], "web-key");
    assert_eq!(rest["items"].as_array().map(Vec::len), Some(1));
    assert_eq!(rest["pagination"]["hasMore"], false);

    let dotenv = tree.get("/effective/apps/web/eu", "text/x-dotenv").await;
    assert_eq!(dotenv.header("content-type"), "text/x-dotenv; charset=utf-8");
    assert_eq!(
        dotenv.text,
        "colour=red\nlimit=10\nvat='{\"rate\":0.25}'\nweb_key=true\n"
    );
    let properties = tree.get("/effective/apps/web/eu", "text/x-java-properties").await;
    properties.assert_contains("web-key");
    let yaml = tree
        .client()
        .get_effective_file(&path("/apps/web/eu"), ViewRepresentation::Yaml)
        .await;
    assert!(
        yaml.expect("the view").contains("origin: /apps/web"),
        "each value names its origin"
    );
    let paged = tree.get("/effective/apps/web/eu?limit=3", "text/x-dotenv").await;
    paged.assert_field("limit");

    let text = tree.get("/effective/apps/web/eu/colour", "text/plain").await;
    assert_eq!((text.text.as_str(), text.header("confman-version")), ("red", "1"));
    let call = tree.get("/effective/apps/web/eu/colour", "*/*");
    let unchanged = call.header("if-none-match", text.header("etag")).await;
    assert_eq!(unchanged.status, 304);
}

#[tokio::test(flavor = "multi_thread")]
async fn history_lists_newest_first_and_diffs_versions() {
    let tree = AppsTree::new().await;
    for rate in ["0.2", "0.21", "0.22"] {
        tree.put("/apps/web/eu/vat", &format!("{{\"rate\": {rate}, \"since\": 2026}}"))
            .await;
    }
    let client = tree.client();
    let (eu, vat) = (path("/apps/web/eu"), key("vat"));
    let history = client.list_versions(&eu, &vat, true, &Paging::default()).await;
    let versions = history.expect("an answer").expect("the key exists").items;
    let shown: Vec<_> = versions
        .iter()
        .map(|it| (it.version, it.live, it.value.as_ref().map(|value| value.get())))
        .collect();
    assert_eq!(shown[0], (4, true, Some("{\"rate\":0.22,\"since\":2026}")));
    assert_eq!(shown[3], (1, false, Some("{\"rate\":0.25}")));
    let page = tree.get("/history/apps/web/eu/vat?limit=3", "*/*").await.json();
    assert_eq!(page["items"][0]["value"], serde_json::Value::Null);
    assert_eq!(page["items"][0]["deleted"], false);
    let cursor = page["pagination"]["nextCursor"].as_str().expect("there is more");
    let next_page = format!("/history/apps/web/eu/vat?limit=3&cursor={cursor}");
    let rest = tree.get(&next_page, "*/*").await.json();
    assert_eq!(rest["items"][0]["version"], 1);

    let diff = async |from, to| {
        let response = client.diff_versions(&eu, &vat, (from, to)).await;
        response.expect("an answer").expect("a difference")
    };
    let last = diff(None, None).await;
    assert_eq!((last.from, last.to, last.diff.entries.len()), (3, 4, 1));
    assert_eq!(last.diff.entries[0].pointer, "/rate");
    let all = diff(Some(1), Some(4)).await;
    assert_eq!(all.diff.entries.len(), 2);
    let first = diff(None, Some(1)).await;
    assert_eq!((first.from, first.diff.entries[0].op.as_str()), (0, "add"));
    let gone = tree.get("/history/apps/web/eu/vat:diff?from=9", "*/*").await.problem();
    assert_eq!((gone.status, gone.field.as_deref()), (404, Some("from")));
    assert_eq!(tree.get("/history/apps/web/eu/none", "*/*").await.problem().status, 404);
    let foreign = tree.get("/history/apps/limit", "*/*").await.problem();
    assert_eq!(foreign.status, 404, "another tenant's");
    let misplaced = tree.get("/history/apps/web/eu/vat?from=1", "*/*").await.problem();
    assert_eq!((misplaced.status, misplaced.field.as_deref()), (400, Some("from")));
}

/// Declares `/apps` with required approval and creates four requests: one published, one rejected and two pending.
async fn create_requests(cluster: &Cluster) -> OperatorClient {
    declare_apps(cluster).await;
    let node_client = cluster.operator_client(0);
    publish(cluster, &node_client, "r1", "colour", "{\"a\":1,\"b\":2}").await;
    for (id, who, json) in [
        ("r2", "ada", "1"),
        ("r3", "bob", "{\"a\":1,\"b\":3}"),
        ("r4", "ada", "4"),
    ] {
        let key = if id == "r3" { "colour" } else { id };
        let submission = cluster.stamper.submit(id, who, APPS, key, json);
        let submitted = node_client.submit(&submission).await.expect("editors may submit");
        if id == "r2" {
            let request = expect_request(submitted.outcome);
            let review = cluster.stamper.review(&request, "cyd", Decision::Reject);
            node_client.review(&review).await.expect("cyd may reject");
        }
    }
    node_client
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_are_filtered_and_listed_newest_first() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    create_requests(&cluster).await;
    let client = reader_client(&cluster, 0);
    let listed = async |filter: RequestFilter| {
        let page = client.list_publish_requests(&filter, &Paging::default()).await;
        let items = page.expect("the list is served").items;
        items.iter().map(|item| item.id.to_string()).collect::<Vec<_>>()
    };
    let all = RequestFilter::default;
    assert_eq!(listed(all()).await, ["r4", "r3", "r2", "r1"]);
    let pending = RequestFilter {
        state: Some(RequestState::PendingReview),
        ..all()
    };
    assert_eq!(listed(pending).await, ["r4", "r3"]);
    let rejected_of_ada = RequestFilter {
        state: Some(RequestState::Rejected),
        submitter: Some(Principal::user("ada")),
        namespace: Some(path("/apps")),
        ..all()
    };
    assert_eq!(listed(rejected_of_ada).await, ["r2"]);
    let waiting = RequestFilter {
        waiting_for_me: true,
        ..all()
    };
    assert_eq!(listed(waiting).await, [""; 0], "an API key cannot approve");

    let api = cluster.api(0);
    let get = |query: &str, key: &str| api.with_key(key).get(&format!("/publish-requests{query}"));
    let first = get("?limit=3", &cluster.reader_key).await.json();
    let cursor = first["pagination"]["nextCursor"].as_str().expect("there is more");
    let rest = get(&format!("?limit=3&cursor={cursor}"), &cluster.reader_key)
        .await
        .json();
    assert_eq!(rest["items"][0]["id"], "r1");
    let foreign = get(&format!("?state=Rejected&cursor={cursor}"), &cluster.reader_key).await;
    foreign.assert_field("cursor");
    let hidden = get("", &cluster.stranger_key).await.json();
    assert_eq!(hidden["items"], serde_json::json!([]), "another tenant");
    let denied = get("?namespace=/apps", &cluster.stranger_key).await.problem();
    assert_eq!(denied.status, 404);
    for (query, field) in [
        ("?state=Done", "state"),
        ("?submitter=ada", "submitter"),
        ("?waiting-for=bob", "waiting-for"),
        ("?namespace=apps", "namespace"),
    ] {
        let problem = get(query, &cluster.reader_key).await.problem();
        assert_eq!(problem.status, 400, "{query}");
        assert_eq!(problem.field.as_deref(), Some(field), "{query}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn request_shows_diff_approvals_and_eligible_approvers() {
    let cluster = Cluster::running(Settings::nodes(1)).await;
    create_requests(&cluster).await;
    let client = reader_client(&cluster, 0);
    let review = async |id: &str| {
        let id = RequestId::parse(id).expect("an id");
        let request = client.get_publish_request(&id).await.expect("an answer");
        request.expect("it exists").review.expect("it has review details")
    };
    let names = |people: Vec<&Principal>| people.iter().map(ToString::to_string).collect::<Vec<_>>();
    let open = review("r3").await;
    let diff = open.diff.expect("the version it was made against is retained");
    assert_eq!(
        (diff.entries.len(), diff.entries[0].pointer.as_str(), diff.masked),
        (1, "/b", false)
    );
    assert_eq!((open.last_version, open.approvals_needed), (Some(1), 1));
    assert_eq!(
        names(open.eligible_approvers.iter().collect()),
        ["user:cyd", "user:root"],
        "bob asked for it"
    );
    assert_eq!(open.approvals_counted, []);
    let done = review("r1").await;
    assert_eq!(names(done.approvals_counted.iter().collect()), ["user:bob"]);
    assert!(done.eligible_approvers.is_empty(), "the request is finished");
}
