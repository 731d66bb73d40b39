//! Fixture that gives each test its own parent and child namespace on a node shared by concurrent tests.
//!
//! `/` requires no approval, and Ada and Bob are its admins. Ada also reads secrets. In the parent, Amy and Abe are
//! admins, Pat, Pam and Pia are publishers, and Eve is an editor.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};

use confman_api::problem::ProblemType;
use confman_core::ids::Timestamp;
use confman_launcher::wait::eventually;
use confman_node::time::now;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::access::identity::{TokenIssuer, cluster_with_settings};
pub(crate) use crate::harness::bodies::{changes, request_path, schema};
use crate::harness::cluster::{Cluster, Settings};
use crate::harness::grants::grant;
use crate::harness::http::{ApiClient, HttpRequest, HttpResponse};

static SHARED_NODE: Mutex<Weak<(TokenIssuer, Cluster)>> = Mutex::const_new(Weak::new());
static NEXT_TREE_ID: AtomicU32 = AtomicU32::new(0);

pub(crate) struct Tree {
    node: Arc<(TokenIssuer, Cluster)>,
    pub(crate) parent: String,
    pub(crate) child: String,
}

impl Tree {
    /// Creates the parent only.
    pub(crate) async fn parent(governance: Value) -> Self {
        let mut shared = SHARED_NODE.lock().await;
        let node = if let Some(node) = shared.upgrade() {
            node
        } else {
            let tokens = TokenIssuer::new();
            let cluster = cluster_with_settings(&tokens, Settings::nodes(1).direct_writes()).await;
            Box::pin(let_ada_read_secrets(&tokens, &cluster)).await;
            Arc::new((tokens, cluster))
        };
        *shared = Arc::downgrade(&node);
        drop(shared);
        Self::parent_on(node, governance).await
    }

    /// Like `parent`, on a node that the caller has started.
    pub(crate) async fn parent_on(node: Arc<(TokenIssuer, Cluster)>, governance: Value) -> Self {
        let parent = format!("/tree{}", NEXT_TREE_ID.fetch_add(1, Ordering::Relaxed));
        let child = format!("{parent}/child");
        let tree = Self { node, parent, child };
        let roles = json!({"roles": {
            "admin": users(&["amy", "abe"]),
            "publisher": users(&["pat", "pam", "pia"]),
            "editor": users(&["eve"]),
        }});
        let created = tree.create(&tree.parent, merged(roles, governance)).await;
        created.assert_status(200);
        tree
    }

    pub(crate) async fn new(parent: Value, child: Value) -> Self {
        let tree = Self::parent(parent).await;
        tree.create(&tree.child, child).await.assert_status(200);
        tree
    }

    /// Creates the child under an unreviewed parent that has `protectInherited` turned off.
    pub(crate) async fn unprotected(child: Value) -> Self {
        let tree = Self::parent(json!({})).await;
        let workflow = json!({"requireApproval": false, "protectInherited": false});
        tree.govern(&tree.parent, json!({"workflow": workflow})).await;
        tree.create(&tree.child, child).await.assert_status(200);
        tree
    }

    pub(crate) fn cluster(&self) -> &Cluster {
        &self.node.1
    }

    pub(crate) fn user(&self, name: &str) -> ApiClient {
        self.node.0.api(self.cluster(), name)
    }

    pub(crate) fn token(&self, name: &str) -> String {
        self.node.0.token(json!({"sub": name}))
    }

    pub(crate) async fn create(&self, path: &str, governance: Value) -> HttpResponse {
        let body = json!({"governance": governance});
        self.user("ada").put(&format!("/namespaces{path}"), body).await
    }

    pub(crate) async fn namespace(&self, path: &str) -> Value {
        self.user("ada").get(&format!("/namespaces{path}")).await.json()
    }

    /// Submits new values for some governance fields, as Ada.
    pub(crate) async fn update(&self, path: &str, fields: Value) -> HttpResponse {
        let current = self.namespace(path).await["settings"]["governance"].take();
        self.create(path, merged(current, fields)).await
    }

    /// Changes governance fields, collecting admin approvals if needed.
    pub(crate) async fn govern(&self, path: &str, fields: Value) {
        self.approve_if_pending(self.update(path, fields).await).await;
    }

    /// Makes the user `name` a secret reader of the parent.
    pub(crate) async fn grant_secrets(&self, name: &str) {
        let (admins, subject) = (
            ["ada", "bob"].map(|admin| self.user(admin)),
            format!("user:corp/{name}"),
        );
        Box::pin(grant(admins.each_ref(), &self.parent, "secretReader", &[&subject])).await;
    }

    pub(crate) async fn delete_namespace(&self, path: &str) {
        let response = self.user("ada").delete(&format!("/namespaces{path}")).await;
        self.approve_if_pending(response).await;
    }

    /// Requests a change to the child's `inherit` flag and returns the pending request.
    pub(crate) async fn request_inherit(&self, inherit: bool) -> Value {
        let response = self.update(&self.child, json!({"inherit": inherit})).await;
        self.pending_request(&response).await
    }

    pub(crate) async fn enable_instant_rollback(&self) {
        let workflow = json!({"requireApproval": false, "rollback": "instant"});
        self.govern(&self.parent, json!({"workflow": workflow})).await;
    }

    /// Asserts that an approval by user `name` finds the request superseded.
    pub(crate) async fn assert_superseded(&self, name: &str, request: &Value) {
        let approved = self.decide(name, request, "approve").await;
        approved.assert_problem(ProblemType::Superseded);
    }

    pub(crate) async fn set_final(&self, key: &str, is_final: bool) -> HttpResponse {
        let path = format!("/config{}/{key}:meta", self.parent);
        self.user("ada").patch(&path, json!({"final": is_final})).await
    }

    pub(crate) async fn approve_if_pending(&self, response: HttpResponse) {
        if response.status != 200 {
            let request = self.pending_request(&response).await;
            let decided = self.approve_by(&request, &["bob", "amy", "abe"]).await;
            assert_eq!(decided["state"], "Published", "{decided}");
        }
    }

    /// Fetches the publish request named in a 202 response.
    pub(crate) async fn pending_request(&self, response: &HttpResponse) -> Value {
        response.assert_status(202);
        let body = response.json();
        self.read(&json!({"id": body.get("requestId").unwrap_or(&body["id"])}))
            .await
    }

    pub(crate) async fn read(&self, request: &Value) -> Value {
        let response = self.user("ada").get(&request_path(request)).await;
        response.assert_status(200);
        response.json()
    }

    /// Writes a value directly, as Pat.
    pub(crate) async fn write(&self, namespace: &str, key: &str, value: Value) -> HttpResponse {
        self.user("pat").put(&format!("/config{namespace}/{key}"), value).await
    }

    pub(crate) async fn delete(&self, namespace: &str, key: &str) -> HttpResponse {
        self.user("pat").delete(&format!("/config{namespace}/{key}")).await
    }

    pub(crate) async fn roll_back(&self, namespace: &str, key: &str, version: u64) -> HttpResponse {
        let path = format!("/rollback{namespace}/{key}");
        self.user("pat").post(&path, json!({"toVersion": version})).await
    }

    /// Submits `body` as Eve.
    pub(crate) async fn submit(&self, namespace: &str, body: Value) -> HttpResponse {
        let body = merged(json!({"namespace": namespace}), body);
        self.user("eve").post("/publish-requests", body).await
    }

    pub(crate) async fn dry_run(&self, namespace: &str, body: Value) -> HttpResponse {
        let body = merged(json!({"namespace": namespace}), body);
        self.user("eve").post("/publish-requests?dryRun=true", body).await
    }

    pub(crate) async fn open(&self, namespace: &str, body: Value) -> Value {
        let response = self.submit(namespace, body).await;
        response.assert_status(201);
        self.read(&response.json()).await
    }

    pub(crate) async fn decide(&self, name: &str, request: &Value, action: &str) -> HttpResponse {
        self.user(name).decide(request, action).await
    }

    /// Approves as each of `names` in turn, until the request is no longer pending.
    pub(crate) async fn approve_by(&self, request: &Value, names: &[&str]) -> Value {
        for name in names {
            let response = self.decide(name, request, "approve").await;
            response.assert_status(200);
            if response.json()["state"] != "PendingReview" {
                break;
            }
        }
        self.read(request).await
    }

    /// Submits `body` and approves it as the publishers.
    pub(crate) async fn submit_and_approve(&self, namespace: &str, body: Value) -> Value {
        let request = self.open(namespace, body).await;
        self.approve_by(&request, &["pat", "pam", "pia"]).await
    }

    /// Like `submit_and_approve`, with a `publishAt` that is about to come, or has come on a slow machine.
    pub(crate) async fn schedule(&self, namespace: &str, body: Value) -> Value {
        let submitted = loop {
            let soon = Timestamp::from_millis(now().as_millis() + 3000);
            let scheduled = merged(body.clone(), json!({"publishAt": soon}));
            let response = self.submit(namespace, scheduled).await;
            let is_too_late = (400..500).contains(&response.status) && now() >= soon;
            if !is_too_late {
                break response;
            }
        };
        submitted.assert_status(201);
        let request = self.read(&submitted.json()).await;
        self.approve_by(&request, &["pat", "pam", "pia"]).await
    }

    pub(crate) async fn publish_body(&self, namespace: &str, body: Value) -> Value {
        let request = self.submit_and_approve(namespace, body).await;
        assert_eq!(request["state"], "Published", "{request}");
        request
    }

    pub(crate) async fn publish(&self, namespace: &str, values: Value) -> Value {
        self.publish_body(namespace, changes(values)).await
    }

    pub(crate) async fn publish_undoable(&self, namespace: &str, values: Value) -> Value {
        self.publish_body(namespace, undoable(values)).await
    }

    /// Undoes the request as Eve, its requester, without further approval.
    pub(crate) async fn undo(&self, request: &Value) -> HttpResponse {
        self.decide("eve", request, "undo").await
    }

    pub(crate) async fn wait_in_review(&self, request: &Value) {
        eventually("the request returns to review", async || {
            let found = self.read(request).await;
            (found["state"] == "PendingReview").then_some(()).ok_or(found)
        })
        .await;
    }

    pub(crate) async fn wait_finished(&self, request: &Value) -> Value {
        eventually("the request is finished", async || {
            let found = self.read(request).await;
            let is_open = found["state"] == "Approved" || found["state"] == "PendingReview";
            if is_open { Err(found) } else { Ok(found) }
        })
        .await
    }

    /// JSON null if there is none.
    pub(crate) async fn effective(&self, namespace: &str, key: &str) -> Value {
        let response = self.user("ada").get(&format!("/effective{namespace}/{key}")).await;
        if response.status == 404 {
            return Value::Null;
        }
        response.assert_status(200);
        response.json()["value"].take()
    }

    /// Fetches the Spring environment as user `name`, with the parent as the application and the child as its profile.
    pub(crate) async fn spring(&self, name: &str) -> HttpResponse {
        let url = format!("http://{}/spring/-{}", self.cluster().http_address(0), self.child);
        let token = self.node.0.token(json!({"sub": name}));
        HttpRequest::new(Method::GET, url, None)
            .header("authorization", format!("Bearer {token}"))
            .await
    }
}

pub(crate) async fn let_ada_read_secrets(tokens: &TokenIssuer, cluster: &Cluster) {
    let admins = ["ada", "bob"].map(|name| tokens.api(cluster, name));
    grant(admins.each_ref(), "/", "secretReader", &["user:corp/ada"]).await;
}

pub(crate) fn users(names: &[&str]) -> Value {
    names.iter().map(|name| format!("user:corp/{name}")).collect()
}

pub(crate) fn merged(mut base: Value, fields: Value) -> Value {
    if let (Some(base), Value::Object(fields)) = (base.as_object_mut(), fields) {
        base.extend(fields);
    }
    base
}

pub(crate) fn undoable(values: Value) -> Value {
    merged(changes(values), json!({"undoWindow": "7d"}))
}

pub(crate) fn reviewed(approvers: u8) -> Value {
    json!({"workflow": {"minApprovers": approvers}})
}

pub(crate) fn frozen() -> Value {
    json!({"freeze": {}})
}

pub(crate) fn unfrozen() -> Value {
    json!({"freeze": null})
}

pub(crate) fn encrypted(key: &str) -> Value {
    schema(json!({"properties": {key: {"x-confman-encrypted": true}}}))
}

pub(crate) fn field_values<'a>(list: &'a Value, member: &str) -> Vec<&'a str> {
    let items = list.as_array().into_iter().flatten();
    items.map(|item| item[member].as_str().unwrap_or("")).collect()
}

pub(crate) fn warnings(body: &Value) -> Vec<&str> {
    field_values(&body["warnings"], "code")
}

pub(crate) fn summaries(request: &Value) -> Vec<&str> {
    field_values(&request["review"]["effective"], "summary")
}

#[track_caller]
pub(crate) fn assert_rejected(response: &HttpResponse, code: &str) {
    let is_expected = response.status >= 400 && response.json()["rejection"].get(code).is_some();
    assert!(is_expected, "expected {code}: {} {}", response.status, response.text);
}

#[track_caller]
pub(crate) fn assert_violates(response: &HttpResponse, keyword: &str) {
    response.assert_problem(ProblemType::ValidationFailed);
    let found = field_values(&response.json()["violations"], "keyword").contains(&keyword);
    assert!(found, "expected {keyword}: {}", response.text);
}
