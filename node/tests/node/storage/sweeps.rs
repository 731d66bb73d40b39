//! Tests erasure, re-encryption and retention on real nodes, and provides the steps that those tests share.

mod erasure;
mod failover;
mod files;
mod refusals;
mod retention;
mod rotation;
mod search;
mod small_volumes;
mod volume;

use confman_core::principal::Principal;
use serde_json::{Value, json};

use crate::access::identity::TokenIssuer;
use crate::harness::bodies::{changes, request_path};
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::grants::grant;
use crate::harness::http::{ApiClient, HttpResponse};
use crate::observability::metrics::wait_metric;

/// Starts a cluster whose root admins are Ada, Bob and the reader key.
async fn start(settings: Settings) -> (Cluster, TokenIssuer) {
    Box::pin(bootstrap(Cluster::start(settings))).await
}

async fn bootstrap(cluster: Cluster) -> (Cluster, TokenIssuer) {
    let tokens = TokenIssuer::new();
    let admins = ["user:corp/ada", "user:corp/bob", "key:reader"].map(|it| Principal::parse(it).expect("a subject"));
    let ready = cluster.ready(|body| {
        body.identity.issuers = vec![tokens.issuer()];
        body.root_admins = admins.to_vec();
    });
    let cluster = ready.await;
    (cluster, tokens)
}

/// Ada asks, and Bob approves.
pub(crate) struct Admins {
    pub(crate) ada: ApiClient,
    pub(crate) bob: ApiClient,
}

impl Admins {
    fn new(cluster: &Cluster, tokens: &TokenIssuer, node: u8) -> Self {
        let [ada, bob] = ["ada", "bob"].map(|name| tokens.api_for_node(cluster, node, name));
        Self { ada, bob }
    }

    async fn submit(&self, namespace: &str, mut body: Value) -> Value {
        body["namespace"] = json!(namespace);
        let submitted = self.ada.post("/publish-requests", body).await;
        submitted.assert_status(201);
        submitted.json()
    }

    async fn approve(&self, request: &Value) -> Value {
        let approved = self.bob.decide(request, "approve").await;
        assert_eq!(approved.json()["state"], "Published", "{}", approved.text);
        approved.json()
    }

    async fn publish(&self, namespace: &str, values: Value) -> Value {
        self.approve(&self.submit(namespace, changes(values)).await).await
    }

    /// Reads the request that a 202 names.
    async fn pending(&self, response: &HttpResponse) -> Value {
        response.assert_status(202);
        let path = request_path(&json!({"id": response.json()["requestId"]}));
        self.bob.get(&format!("{path}?consistency=linearizable")).await.json()
    }

    /// Approves a change of settings if it needs that.
    async fn settle(&self, response: HttpResponse) {
        assert!(response.status < 300, "{}", response.text);
        if response.status == 202 {
            self.approve(&self.pending(&response).await).await;
        }
    }

    async fn govern(&self, namespace: &str, governance: Value) {
        let (path, body) = (format!("/namespaces{namespace}"), json!({"governance": governance}));
        self.settle(self.ada.put(&path, body).await).await;
    }

    /// Lets Ada and the reader key read every secret.
    async fn grant_secrets(&self) {
        let subjects = ["user:corp/ada", "key:reader"];
        Box::pin(grant([&self.ada, &self.bob], "/", "secretReader", &subjects)).await;
    }

    /// Returns the approved request. The sweep goes on afterwards.
    pub(crate) async fn erase(&self, namespace: &str, targets: Value) -> Value {
        let body = json!({"namespace": namespace, "targets": targets});
        let requested = self.ada.post("/erasures", body).await;
        self.approve(&self.pending(&requested).await).await
    }

    async fn reencrypt(&self, namespace: &str) {
        let body = json!({"namespace": namespace});
        let started = self.ada.post("/admin/encryption-keys:reencrypt", body).await;
        started.assert_status(200);
    }

    /// Waits until the newest audit event is the end of a sweep that has left nothing, and returns its position.
    pub(crate) async fn wait_finished(&self) -> Value {
        let newest = self.ada.get("/audit?limit=1&consistency=linearizable");
        let finished = newest.retry_until(200, "has finished").await;
        finished.assert_omits("has finished;");
        finished.json()["items"][0]["position"].take()
    }
}

pub(crate) fn version(namespace: &str, key: &str, number: u64) -> Value {
    json!({"kind": "version", "namespace": namespace, "key": key, "version": number})
}

/// Waits until every running node reports that its files are free of the sweep that ended at `position`.
async fn wait_purged(cluster: &Cluster, position: &Value) {
    // A node that has not heard of the sweep has nothing pending either.
    cluster
        .wait_all_applied(position["index"].as_u64().expect("an index"))
        .await;
    for node in cluster.running_nodes() {
        wait_metric(cluster, node, "confman_sweeps_pending", |pending| pending == 0).await;
    }
}
