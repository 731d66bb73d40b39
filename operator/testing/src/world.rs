//! The test fixture: a Kubernetes namespace with a cluster, a config namespace, and users with different permissions.
//!
//! - ada, bob and cleo may edit and approve. ada is the usual requester.
//! - dan may only edit.
//! - mallory may do nothing.
//! - platform governs.

use confman_api::internal::StampKey;
use confman_api::stamp::{Signed, Statement};
use confman_crds::{ConfmanCluster, PublishRequest};
use confman_operator::node_client::command_result::CommandResult;
use confman_operator::runtime::admission_client::AdmissionClient;
use confman_operator::runtime::args::RunArgs;
use confman_operator::signing_api::SignRequest;
use k8s_openapi::api::authorization::v1::SubjectAccessReview;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace};
use k8s_openapi::api::rbac::v1::{Role, RoleBinding};
use kube::api::{PatchParams, PostParams};
use kube::{Api, Client};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::api::{ApiExt as _, assert_contains, json_patch};
use crate::nodes::LocalNodes;
use crate::service::{WITHOUT_WEBHOOK, ensure_serving, service_account_config};
use crate::wait::eventually;

/// A well-formed digest that matches nothing.
pub const DIGEST: &str = "sha256:00000000000000000000000000000000000000000000000000000000000000aa";

/// The fixture of one test: its own Kubernetes namespace, with admission installed and roles bound.
pub struct World {
    pub namespace: String,
}

/// Returns the message with which the API server denied a request. Panics if the request succeeded.
pub fn expect_denial<T: std::fmt::Debug>(result: kube::Result<T>) -> String {
    let error = result.expect_err("it must be refused");
    let kube::Error::Api(status) = &error else {
        return format!("no refusal, but {error:?}");
    };
    status.message.clone()
}

#[track_caller]
pub fn assert_denied<T: std::fmt::Debug>(result: kube::Result<T>, fragment: &str) {
    assert_contains(&expect_denial(result), fragment);
}

/// Builds an approval of [`DIGEST`] by `user`, with the fields in `overrides` replaced.
pub fn review_json(user: &str, overrides: &Value) -> Value {
    let mut review = json!({"reviewer": user, "decision": "Approve", "reviewedDigest": DIGEST});
    for (field, value) in overrides.as_object().expect("fields") {
        review[field] = value.clone();
    }
    review
}

pub fn valid_request_spec() -> Value {
    json!({"namespaceRef": {"name": "payments"}, "key": "api-version", "operation": "Put", "text": "v2"})
}

impl World {
    /// Creates a fixture with cluster `demo` and config namespace `payments`.
    pub async fn new() -> Self {
        let world = Self::empty().await;
        world.create_cluster().await;
        world.create_payments().await;
        world
    }

    /// Creates a fixture with role bindings only.
    pub async fn empty() -> Self {
        ensure_serving().await;
        let client = crate::kubernetes::client("admin").await;
        let namespace = crate::kubernetes::create_namespace(&client).await;
        let world = Self { namespace };
        world.bind_role("confman-edit", &["ada", "bob", "cleo", "dan"]).await;
        world.bind_role("confman-reviewer", &["ada", "bob", "cleo"]).await;
        world.wait_for_permission("dan", "create", "publishrequests").await;
        world.wait_for_permission("cleo", "approve", "confignamespaces").await;
        world
    }

    /// Waits until `user` may `verb` the Confman `resource` here. RBAC takes effect shortly after a binding is stored.
    async fn wait_for_permission(&self, user: &str, verb: &str, resource: &str) {
        let access_review = json!({"metadata": {}, "spec": {"user": user, "resourceAttributes": {
            "namespace": self.namespace, "group": "confman.io", "resource": resource, "verb": verb}}});
        let access_review: SubjectAccessReview = serde_json::from_value(access_review).expect("an access review");
        let api = Api::all(crate::kubernetes::client("admin").await);
        eventually(&format!("{user} may {verb} {resource}"), async || {
            let response = api.create(&PostParams::default(), &access_review).await;
            let status = response.expect("a response").status.unwrap_or_default();
            if status.allowed { Ok(()) } else { Err(status) }
        })
        .await;
    }

    /// Creates an empty fixture in which the API server skips the webhook.
    pub async fn without_webhook() -> Self {
        let world = Self::empty().await;
        world.bypass_webhook().await;
        world
    }

    /// Turns the webhook off here, and waits until the API server has noticed: a policy then denies unstamped requests.
    pub async fn bypass_webhook(&self) {
        self.label(WITHOUT_WEBHOOK, json!("true")).await;
        let probe = json!({"metadata": {"name": "probe"}, "spec": valid_request_spec()}).to_string();
        eventually("the webhook is not called", async || {
            match self.post("ada", "publishrequests", probe.clone(), "dryRun=All").await {
                Err(kube::Error::Api(status)) if status.message.contains("must name you") => Ok(()),
                other => Err(format!("{other:?}")),
            }
        })
        .await;
    }

    /// Turns the webhook on again. The API server notices a moment later.
    pub async fn enable_webhook(&self) {
        self.label(WITHOUT_WEBHOOK, Value::Null).await;
    }

    pub async fn label(&self, name: &str, value: Value) {
        let api = Api::<Namespace>::all(crate::kubernetes::client("admin").await);
        let label = json!({"metadata": {"labels": {name: value}}});
        api.merge(&self.namespace, &label).await.expect("it can be labelled");
    }

    /// Binds the `ClusterRole` `role` to `users` in this namespace.
    pub async fn bind_role(&self, role: &str, users: &[&str]) {
        let subjects: Vec<_> = users
            .iter()
            .map(|name| json!({"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": name}))
            .collect();
        let binding = json!({"metadata": {"name": role}, "subjects": subjects,
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": role}});
        self.api::<RoleBinding>("admin").await.must_create(binding).await;
    }

    /// Lets `user` write config namespaces and clusters here, including status, but without the verbs `govern` and
    /// `manage`.
    pub async fn grant_write_access(&self, user: &str) {
        let role = json!({"metadata": {"name": "writer"}, "rules": [{"apiGroups": ["confman.io"], "verbs": ["get", "create",
            "update", "patch", "delete"], "resources": ["confignamespaces", "confignamespaces/status", "confmanclusters",
            "confmanclusters/status"]}]});
        let binding = json!({"metadata": {"name": "writer"},
            "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": user}],
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "writer"}});
        self.api::<Role>("admin").await.must_create(role).await;
        self.api::<RoleBinding>("admin").await.must_create(binding).await;
        self.wait_for_permission(user, "delete", "confignamespaces").await;
    }

    pub async fn create_cluster(&self) {
        let spec = json!({"replicas": 1, "image": "localhost/confman-node:dev", "rootAdmins": ["user:platform"]});
        let created = self.create("platform", "confmanclusters", "demo", spec).await;
        created.expect("platform may make clusters");
    }

    pub fn payments_spec() -> Value {
        json!({"clusterRef": {"name": "demo"}, "path": "/teams/payments",
            "roles": {"editor": ["user:ada"], "publisher": ["user:bob", "user:cleo"]},
            "workflow": {"requireApproval": true, "minApprovers": 1}})
    }

    pub async fn api<K>(&self, user: &str) -> Api<K>
    where
        K: kube::Resource<DynamicType = (), Scope = k8s_openapi::NamespaceResourceScope>,
    {
        Api::namespaced(crate::kubernetes::client(user).await, &self.namespace)
    }

    pub async fn operator_api<K>(&self) -> Api<K>
    where
        K: kube::Resource<DynamicType = (), Scope = k8s_openapi::NamespaceResourceScope>,
    {
        let client = Client::try_from(service_account_config("confman-operator").await).expect("a client can be built");
        Api::namespaced(client, &self.namespace)
    }

    /// Runs an operator for this Kubernetes namespace, with the installed operator's permissions, until the handle is
    /// dropped.
    pub async fn run_operator(&self, nodes: &LocalNodes, unguarded: bool) -> AbortOnDropHandle<anyhow::Result<()>> {
        let operator = "system:serviceaccount:confman-system:confman-operator";
        self.bind_role("confman-cluster-host", &[operator]).await;
        self.run_operator_for(self, nodes, unguarded).await
    }

    /// Like [`Self::run_operator`], for objects that refer to the cluster of `host`. It binds no role here.
    pub async fn run_operator_for(
        &self,
        host: &Self,
        nodes: &LocalNodes,
        unguarded: bool,
    ) -> AbortOnDropHandle<anyhow::Result<()>> {
        let args = RunArgs {
            namespace: "confman-system".to_owned(),
            watch_namespace: Some(self.namespace.clone()),
            identity: "one".to_owned(),
            observe_address: ([127, 0, 0, 1], 0).into(),
            unguarded,
            nodes: vec![nodes.address_overrides(&host.namespace, "demo")],
        };
        let config = service_account_config("confman-operator").await;
        let operating = confman_operator::cli::run::run_with_config(config, args, CancellationToken::new());
        AbortOnDropHandle::new(tokio::spawn(operating))
    }

    /// Starts the only node of cluster `demo`, once the operator has created its Secrets.
    pub async fn start_node(&self, nodes: &LocalNodes) {
        let cluster = self.api::<ConfmanCluster>("admin").await.must_get("demo").await;
        let client = crate::kubernetes::client("admin").await;
        nodes.mount_secrets(&client, &self.namespace, "demo").await;
        nodes.start(0, &cluster.metadata.uid.expect("it is stored"));
    }

    /// Creates the sample `ConfigNamespace` as platform.
    pub async fn create_payments(&self) {
        let created = self.create("platform", "confignamespaces", "payments", Self::payments_spec());
        created.await.expect("platform governs");
    }

    /// Creates an object as `user` from raw JSON, bypassing the typed client.
    pub async fn create(&self, user: &str, plural: &str, name: &str, spec: Value) -> kube::Result<Value> {
        let text = json!({"metadata": {"name": name}, "spec": spec}).to_string();
        self.post(user, plural, text, "").await
    }

    /// Posts the JSON `text` of an object as `user`, adding `apiVersion` and `kind`.
    pub async fn post(&self, user: &str, plural: &str, text: String, query: &str) -> kube::Result<Value> {
        let kind = match plural {
            "confmanclusters" => "ConfmanCluster",
            "confignamespaces" => "ConfigNamespace",
            "configsets" => "ConfigSet",
            _ => "PublishRequest",
        };
        let head = format!(r#"{{"apiVersion":"confman.io/v1alpha1","kind":"{kind}","#);
        let body = text.replacen('{', &head, 1).into_bytes();
        let path = format!(
            "/apis/confman.io/v1alpha1/namespaces/{}/{plural}?{query}",
            self.namespace
        );
        let request = http::Request::post(path).header("content-type", "application/json");
        let client = crate::kubernetes::client(user).await;
        client.request(request.body(body).expect("a request")).await
    }

    /// Creates the object `text` as `user`, and returns the warnings of the API server.
    pub async fn create_with_warnings(&self, user: &str, plural: &str, text: String) -> String {
        let path = format!("/apis/confman.io/v1alpha1/namespaces/{}/{plural}", self.namespace);
        let request = http::Request::post(path).header("content-type", "application/json");
        let request = request.body(text.into_bytes().into()).expect("a request");
        let response = crate::kubernetes::client(user).await.send(request).await;
        let response = response.expect("an answer");
        assert_eq!(response.status(), 201);
        let warnings = response.headers().get_all("warning").iter();
        warnings.map(|text| text.to_str().expect("text")).collect()
    }

    pub async fn submit(&self, user: &str, name: &str) -> PublishRequest {
        let created = self.create(user, "publishrequests", name, valid_request_spec()).await;
        serde_json::from_value(created.expect("it is admitted")).expect("a request")
    }

    /// Creates a request as ada, and sets its status as if the cluster had accepted it.
    pub async fn create_accepted_request(&self, name: &str) -> PublishRequest {
        self.submit("ada", name).await;
        self.set_status(name, json!({"state": "PendingReview", "digest": DIGEST}))
            .await
    }

    /// Merges `status` into a request's status, as the operator.
    pub async fn set_status(&self, name: &str, status: Value) -> PublishRequest {
        let api = self.operator_api().await;
        let written = api.merge_status(name, &json!({"status": status})).await;
        written.expect("the operator may write status")
    }

    /// Applies a JSON patch to a request's status, as `user`.
    pub async fn patch_status(&self, user: &str, name: &str, patch: Value) -> kube::Result<PublishRequest> {
        let api = self.api::<PublishRequest>(user).await;
        api.patch_status(name, &PatchParams::default(), &json_patch(patch))
            .await
    }

    /// Adds an approval as `user`, with the fields in `overrides` replaced.
    pub async fn add_review(&self, user: &str, name: &str, overrides: Value) -> kube::Result<PublishRequest> {
        let api = self.api::<PublishRequest>(user).await;
        api.add_review(name, review_json(user, &overrides)).await
    }

    /// Asks admission to sign a stamp of object `name`, as the operator does. Returns the signed stamp or the rejection
    /// message, and asserts that only the signed stamp verifies.
    pub async fn sign<S: Statement + Clone>(
        &self,
        resource: &str,
        name: &str,
        stored: &Signed<S>,
    ) -> Result<Signed<S>, String> {
        let key = self.stamp_key().await;
        stored.verify(&key).expect_err("the webhook writes no signature");
        let client = Client::try_from(service_account_config("confman-operator").await).expect("a client can be built");
        let request = SignRequest {
            resource: resource.to_owned(),
            namespace: self.namespace.clone(),
            name: name.to_owned(),
            mac: stored.signature.clone(),
        };
        let result = AdmissionClient::new(client).sign(&request).await;
        let signature = match result.map_err(|error| format!("{error:#}"))? {
            CommandResult::Accepted(response) => response.signature,
            CommandResult::Refused(_, message) => return Err(message),
        };
        let signed = Signed {
            signature,
            ..stored.clone()
        };
        signed.verify(&key).expect("the signature holds");
        Ok(signed)
    }

    /// Like [`Self::sign`], but panics if admission rejects the stamp.
    pub async fn must_sign<S: Statement + Clone>(&self, resource: &str, name: &str, stored: &Signed<S>) -> Signed<S> {
        self.sign(resource, name, stored).await.expect("the stamp is signed")
    }

    pub async fn stamp_key(&self) -> StampKey {
        let client = crate::kubernetes::client("admin").await;
        let api = Api::<ConfigMap>::namespaced(client, "confman-system");
        let map = api.get("confman-stamp-keys").await.expect("admission has published it");
        let text = map.data.expect("data").remove("keys.json").expect("the entry");
        let mut keys: Vec<StampKey> = serde_json::from_str(&text).expect("keys");
        assert_eq!(keys.len(), 1, "two replicas begin with one key");
        keys.remove(0)
    }
}
