//! A tree on a real node. Ada makes every change, and Bob approves whatever asks for it.

use confman_node::cli::dev::DevUsers;
use serde_json::{Map, Value, json};

use super::model::{Action, Change, Model};
use crate::harness::bodies::{changes, request_path};
use crate::harness::cluster::Cluster;
use crate::harness::http::{ApiClient, HttpResponse};

const TOP: &str = "/law";

#[derive(Debug, PartialEq)]
pub(super) enum Outcome {
    Unreviewed,
    Approved,
    /// With the status and its text. A request that was not published counts as 409, and has been withdrawn.
    Refused(u16, String),
}

impl Outcome {
    pub(super) fn refusal(&self) -> Option<(u16, &str)> {
        match self {
            Self::Unreviewed | Self::Approved => None,
            Self::Refused(status, text) => Some((*status, text.as_str())),
        }
    }
}

/// What the applications of one namespace get.
pub(super) struct Reading {
    pub(super) body: Value,
    pub(super) index: u64,
    /// Spring's property sources, of which the first that has a property wins.
    pub(super) sources: Vec<Value>,
}

pub(super) struct Admins {
    ada: ApiClient,
    bob: ApiClient,
}

impl Admins {
    /// Creates the parent of all trees, which allows direct writes whatever `/` does.
    pub(super) async fn prepare(cluster: &Cluster, users: &DevUsers) -> Self {
        let [ada, bob] = ["ada", "bob"].map(|name| cluster.api(0).with_token(&users.issue_token(name)));
        let workflow = json!({"requireApproval": false, "minApprovers": 1});
        let governance = json!({"roles": {"admin": ["user:dev/bob"]}, "workflow": workflow});
        ada.put_namespace(TOP, governance).await;
        Self { ada, bob }
    }

    async fn govern(&self, path: &str, governance: Value) -> Outcome {
        let (url, body) = (format!("/namespaces{path}"), json!({"governance": governance}));
        let outcome = self.settle(self.ada.put(&url, body).await).await;
        assert_eq!(outcome.refusal(), None, "the settings of {path}");
        outcome
    }

    /// Approves the request that `response` names, if any. No request stays open, so nothing takes effect later.
    async fn settle(&self, response: HttpResponse) -> Outcome {
        match response.status {
            200 => return Outcome::Unreviewed,
            201 | 202 => {}
            status => return Outcome::Refused(status, response.text),
        }
        let body = response.json();
        let path = request_path(&json!({"id": body.get("requestId").unwrap_or(&body["id"])}));
        let mut request = self.ada.get(&path).await.json();
        if request["state"] == "Published" {
            return Outcome::Unreviewed;
        }
        let mut refusal = None;
        if request["state"] == "PendingReview" {
            let decided = self.bob.decide(&request, "approve").await;
            if decided.status == 200 {
                request = decided.json();
            } else {
                refusal = Some(Outcome::Refused(decided.status, decided.text));
            }
        }
        if request["state"] == "Published" {
            return Outcome::Approved;
        }
        if request["state"] == "PendingReview" || request["state"] == "Approved" {
            self.ada.decide(&request, "withdraw").await.assert_status(200);
        }
        refusal.unwrap_or_else(|| Outcome::Refused(409, format!("the request is {}", request["state"])))
    }
}

pub(super) struct Site<'a> {
    admins: &'a Admins,
    paths: Vec<String>,
}

impl<'a> Site<'a> {
    /// Creates the namespaces of `model`, with their rules and without values. `name` must have no hyphen.
    pub(super) async fn create(admins: &'a Admins, name: &str, model: &Model) -> Self {
        let mut paths = Vec::new();
        for namespace in &model.namespaces {
            let mut governance = json!({});
            if namespace.is_reviewed {
                governance["workflow"] = json!({"requireApproval": true, "minApprovers": 1});
            }
            if namespace.path.is_empty() && model.only_warns {
                governance["workflow"] = json!({"warnings": "warn"});
            }
            if namespace.path.is_empty() && model.has_retention {
                governance["historyRetention"] = json!({"versions": 2, "days": 0});
            }
            let path = format!("{TOP}/{name}{}", namespace.path);
            admins.govern(&path, governance).await;
            paths.push(path);
        }
        Self { admins, paths }
    }

    pub(super) async fn apply(&self, change: &Change) -> Outcome {
        let (admins, path) = (self.admins, &self.paths[change.namespace]);
        match &change.action {
            Action::Write(key, value) => self.write(change.namespace, key, value).await,
            Action::Request(values) => {
                let values: Map<_, _> = values.iter().map(|(key, it)| (stored(key), it.clone())).collect();
                let mut body = changes(Value::Object(values));
                body["namespace"] = json!(path);
                admins.settle(admins.ada.post("/publish-requests", body).await).await
            }
            Action::Final(key, is_on) => {
                let url = format!("/config{path}/{}:meta", stored(key));
                let response = admins.ada.patch(&url, json!({"final": is_on})).await;
                admins.settle(response).await
            }
            Action::Freeze(is_on) => {
                let mut current = admins.ada.get(&format!("/namespaces{path}")).await.json();
                let mut governance = current["settings"]["governance"].take();
                governance["freeze"] = if *is_on { json!({}) } else { Value::Null };
                admins.govern(path, governance).await
            }
        }
    }

    /// Writes directly. Null deletes the key.
    async fn write(&self, namespace: usize, key: &str, value: &Value) -> Outcome {
        let url = format!("/config{}/{}", self.paths[namespace], stored(key));
        let request = if value.is_null() {
            self.admins.ada.delete(&url)
        } else {
            self.admins.ada.put(&url, value)
        };
        self.admins.settle(request.await).await
    }

    /// Reads every namespace.
    pub(super) async fn read(&self) -> Vec<Reading> {
        let (ada, mut readings) = (&self.admins.ada, Vec::new());
        for path in &self.paths {
            let plain = ada.get(&format!("/effective{path}?plain=true")).await;
            plain.assert_status(200);
            let (parent, application) = path[1..].rsplit_once('/').expect("a parent");
            let url = format!("/spring/{}/{application}/default", parent.replace('/', "-"));
            let spring = ada.get_from_root(&url).await;
            spring.assert_status(200);
            let environment = spring.json();
            let sources = environment["propertySources"].as_array().expect("a list");
            readings.push(Reading {
                body: plain.json(),
                index: plain.index(),
                sources: sources.iter().map(|it| it["source"].clone()).collect(),
            });
        }
        readings
    }

    pub(super) async fn poll(&self, namespace: usize, index: u64) -> HttpResponse {
        let url = format!("/effective{}?plain=true&wait=1s&index={index}", self.paths[namespace]);
        self.admins.ada.get(&url).await
    }
}

fn stored(key: &str) -> String {
    key.replace('/', "¦")
}
