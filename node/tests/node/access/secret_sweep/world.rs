//! The namespaces and values that the sweep asks for.
//!
//! Each site has one secret, so that a refusal for one mark cannot hide a leak for another:
//!
//! ```text
//! /teams/SITE          the ancestor
//! /teams/SITE/app      owns the secret `pin`, and the control value `colour`
//! /teams/SITE/app/eu   inherits both
//! /teams/SITE/app/us   overrides `pin`
//! ```

use std::fmt::{self, Display, Formatter};

use confman_node::cli::dev::DevUsers;
use proptest::prelude::Rng as _;
use proptest::test_runner::TestRng;
use serde_json::{Value, json};

use super::marker::{CONTROL, has_marker, secret};
use crate::harness::bodies::{request_path, schema};
use crate::harness::http::{ApiClient, HttpRequest, HttpResponse};

pub(super) const TOP: &str = "/teams";
/// A namespace without secrets, to which an API key can be scoped.
pub(super) const ELSEWHERE: &str = "/elsewhere";
/// The key that is written last, at which a reader of a stream can stop.
pub(super) const LAST_KEY: &str = "done";
const ENCRYPTED: &str = "x-confman-encrypted";
const SENSITIVE: &str = "x-confman-sensitive";

pub(super) fn pick<T: Copy>(random: &mut TestRng, among: &[T]) -> T {
    among[random.next_u32() as usize % among.len()]
}

pub(super) fn shuffle<T>(random: &mut TestRng, items: &mut [T]) {
    for last in 1..items.len() {
        items.swap(last, random.next_u32() as usize % (last + 1));
    }
}

#[derive(Clone, Default)]
pub(super) struct Site {
    pub(super) folder: String,
    pub(super) app: String,
    /// The namespace whose schema marks the key.
    marked_in: String,
    keyword: &'static str,
    /// Whether the key is marked only after everything was written.
    is_late: bool,
    /// A log index before the secret's first version.
    pub(super) start: u64,
    /// A time at which the first version was live.
    pub(super) earlier: Value,
    pub(super) published: Value,
    pub(super) withdrawn: Value,
    /// The earlier revision of `open`.
    pub(super) amended: Value,
    pub(super) open: Value,
}

/// Ada makes all changes, and Bob approves them. Neither is granted secrets.
pub(crate) struct World {
    pub(crate) ada: ApiClient,
    bob: ApiClient,
    pub(super) sites: Vec<Site>,
    /// The responses that showed a secret to Ada or Bob while they wrote it.
    pub(crate) echoes: Vec<String>,
}

impl Display for World {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        let marks = self
            .sites
            .iter()
            .map(|it| format!("{} in {}", it.keyword, it.marked_in));
        formatter.write_str(&marks.collect::<Vec<_>>().join(", "))
    }
}

impl World {
    /// Creates the namespaces on the node at `address`. Ada must be a root admin.
    pub(crate) async fn create(address: &str, admins: &DevUsers, random: &mut TestRng) -> Self {
        let log_in = |name| ApiClient::anonymous(address).with_token(&admins.issue_token(name));
        let (ada, bob) = (log_in("ada"), log_in("bob"));
        let workflow = json!({"requireApproval": false, "minApprovers": 1});
        let governance = json!({"roles": {"admin": ["user:dev/bob"]}, "workflow": workflow});
        ada.put_namespace(TOP, governance).await;
        ada.put_namespace(ELSEWHERE, json!({})).await;

        let mut keywords = [ENCRYPTED, ENCRYPTED, SENSITIVE, SENSITIVE];
        shuffle(random, &mut keywords);
        let late = pick(random, &["", "/app", "/app/eu"]);
        let marks = [("above", ""), ("own", "/app"), ("below", "/app/eu"), ("late", late)];
        let mut sites = Vec::new();
        for ((name, marked_in), keyword) in marks.into_iter().zip(keywords) {
            let folder = format!("{TOP}/{name}");
            for path in ["", "/app", "/app/eu", "/app/us"] {
                ada.put_namespace(&format!("{folder}{path}"), json!({})).await;
            }
            sites.push(Site {
                app: format!("{folder}/app"),
                marked_in: format!("{folder}{marked_in}"),
                folder,
                keyword,
                is_late: name == "late",
                ..Site::default()
            });
        }
        Self {
            ada,
            bob,
            sites,
            echoes: Vec::new(),
        }
    }

    pub(super) fn late_site(&self) -> &Site {
        self.sites.iter().find(|site| site.is_late).expect("a late site")
    }

    /// Replaces the settings at `path`, with Bob's approval if they need it.
    pub(super) async fn govern(&self, path: &str, settings: &Value) {
        let response = self.ada.put(path, settings).await;
        if response.status == 200 {
            return;
        }
        assert_eq!(response.status, 202, "{path}: {}", response.text);
        let pending = request_path(&json!({"id": response.json()["requestId"]}));
        let request = self.bob.get(&pending).await.json();
        let approved = self.bob.decide(&request, "approve").await;
        assert_eq!(approved.json()["state"], "Published", "{path}: {}", approved.text);
    }

    /// Writes to every site, and marks the key of each but the late one.
    pub(crate) async fn write_values(&mut self) {
        for mut site in std::mem::take(&mut self.sites) {
            let echoes = self.echoes.len();
            if !site.is_late {
                self.mark(&site).await;
            }
            Box::pin(self.write_site(&mut site)).await;
            if site.is_late {
                self.echoes.truncate(echoes);
            }
            self.sites.push(site);
        }
    }

    pub(crate) async fn mark_late_site(&self) {
        self.mark(self.late_site()).await;
    }

    async fn mark(&self, site: &Site) {
        let mark = json!({"pin": {site.keyword: true}});
        // Writing `trap` causes a violation at the secret, which the writer has not sent.
        let mut own = json!({"dependentSchemas": {"trap": {"properties": {"pin": {"maxLength": 1}}}}});
        if site.marked_in == site.app {
            own["properties"] = mark;
        } else {
            self.bind(&site.marked_in, json!({"properties": mark})).await;
        }
        self.bind(&site.app, own).await;
    }

    async fn bind(&self, namespace: &str, rules: Value) {
        let path = format!("/namespaces{namespace}:schema");
        self.govern(&path, &schema(rules)).await;
    }

    /// Leaves two versions, an override, a draft, and published, withdrawn, amended and open requests.
    async fn write_site(&mut self, site: &mut Site) {
        let app = site.app.clone();
        site.start = self.write(&format!("/config{app}/colour"), CONTROL).await;
        self.write(&format!("/config{app}/pin"), &secret("old")).await;
        site.earlier = json!(confman_node::time::now());
        site.published = self.publish(&app, "pin", &secret("live")).await;
        self.write(&format!("/config{app}/us/pin"), "overridden").await;

        let changes = json!([{"key": "pin", "value": secret("withdrawn")}, {"key": "port", "value": 1}]);
        site.withdrawn = self.submit(&json!({"namespace": app, "changes": changes})).await;
        self.send(self.ada.decide(&site.withdrawn, "withdraw"), 200).await;

        let mut body = json!({"namespace": app, "key": "pin", "value": secret("amended"), "expectedVersion": 2});
        site.amended = self.submit(&body).await;
        body["value"] = json!(secret("open"));
        body["amends"] = site.amended["id"].clone();
        site.open = self.submit(&body).await;

        self.write(&format!("/drafts{app}/pin"), &secret("draft")).await;
        self.write(&format!("/config{app}/{LAST_KEY}"), "yes").await;
    }

    /// Gives the root the secret `rootpin`, which a descendant marks.
    pub(super) async fn write_root_values(&mut self) {
        let keyword = self.late_site().keyword;
        self.bind(TOP, json!({"properties": {"rootpin": {keyword: true}}}))
            .await;
        self.write("/config/colour", CONTROL).await;
        self.write("/config/rootpin", &secret("live")).await;
        self.write("/drafts/rootpin", &secret("draft")).await;
        self.write(&format!("/config/{LAST_KEY}"), "yes").await;
    }

    /// Comments on, rejects, approves, writes and rolls back each secret. Also publishes the control value.
    pub(crate) async fn change_secrets(&mut self) {
        for site in self.sites.clone() {
            let (app, comments) = (&site.app, format!("{}/comments", request_path(&site.open)));
            self.send(self.bob.post(&comments, json!({"comment": "Why?"})), 201)
                .await;
            self.send(self.bob.decide(&site.open, "reject"), 200).await;
            self.publish(app, "pin", &secret("third")).await;
            self.write(&format!("/config{app}/pin"), &secret("fourth")).await;
            let rollback = json!({"namespace": app, "key": "pin", "operation": "Rollback", "toVersion": 3});
            let rollback = self.submit(&rollback).await;
            self.send(self.bob.decide(&rollback, "approve"), 200).await;
            self.publish(app, "shade", CONTROL).await;
        }
    }

    /// Returns the log index of the write.
    async fn write(&mut self, path: &str, value: &str) -> u64 {
        self.send(self.ada.put(path, value), 200).await.index()
    }

    async fn publish(&mut self, namespace: &str, key: &str, value: &str) -> Value {
        let body = json!({"namespace": namespace, "key": key, "value": value});
        let request = self.submit(&body).await;
        self.send(self.bob.decide(&request, "approve"), 200).await;
        request
    }

    async fn submit(&mut self, body: &Value) -> Value {
        self.send(self.ada.post("/publish-requests", body), 201).await.json()
    }

    async fn send(&mut self, request: HttpRequest, status: u16) -> HttpResponse {
        let response = request.await;
        response.assert_status(status);
        let whole = format!("{response:?}");
        if has_marker(&whole) {
            self.echoes.push(format!("Leak in the response to a write: {whole}"));
        }
        response
    }
}
