//! The fixture of the controller tests: a Kubernetes namespace, an operator for it, node processes, and a `Stamper` in
//! place of admission.

use std::net::SocketAddr;

use confman_api::client::OperatorClient;
use confman_api::digest::Digest;
use confman_api::internal::Decision;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest, PublishRequestSpec, PublishRequestStatus};
use confman_operator::node_client::clients::NodeClients;
use confman_operator::runtime::args::RunArgs;
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::nodes::LocalNodes;
use confman_operator_testing::wait::eventually;
use futures::TryFutureExt as _;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use k8s_openapi::api::events::v1::Event;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{ListParams, PostParams};
use kube::{Api, Client, Config, ResourceExt as _};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::kubelet::Kubelet;
use crate::proxy::{Proxy, ProxyMode};
use crate::rbac;
use crate::reader::READER_API_KEY;
use crate::stamper::Stamper;

pub(crate) const CLUSTER: &str = "demo";

pub(crate) struct World {
    pub(crate) client: Client,
    pub(crate) namespace: String,
    pub(crate) nodes: LocalNodes,
    pub(crate) stamper: Stamper,
    count: u8,
    operator: Option<RunningOperator>,
}

/// An operator running in this process until dropped.
pub(crate) struct RunningOperator {
    /// Address of its probe, metrics and debug endpoints.
    observe: SocketAddr,
    stop: CancellationToken,
    task: AbortOnDropHandle<anyhow::Result<()>>,
}

impl RunningOperator {
    fn client(&self) -> Client {
        let url = format!("http://{}", self.observe).parse().expect("a URL");
        Client::try_from(Config::new(url)).expect("a client can be built")
    }

    /// Waits until the metrics have the line `sample`.
    pub(crate) async fn wait_metric(&self, sample: &str) {
        let client = self.client();
        eventually(sample, async || {
            let request = http::Request::get("/metrics").body(Vec::new()).expect("a request");
            let page = client.request_text(request).await.unwrap_or_default();
            let is_found = page.lines().any(|line| line == sample);
            is_found.then_some(()).ok_or(page)
        })
        .await;
    }

    pub(crate) async fn debug_page(&self) -> Value {
        let client = self.client();
        eventually("the debug page is served", async || {
            let request = http::Request::get("/debug").body(Vec::new()).expect("a request");
            client.request(request).await
        })
        .await
    }

    /// Shuts the operator down gracefully, like SIGTERM, and waits for it.
    pub(crate) async fn stop(self) {
        self.stop.cancel();
        self.task.await.expect("it does not panic").expect("it exits cleanly");
    }

    /// Waits until the operator is no longer the leader.
    pub(crate) async fn wait_until_standby(&self) {
        eventually("the operator does not lead", async || {
            let page = self.debug_page().await;
            if page["leads"] == false { Ok(()) } else { Err(page) }
        })
        .await;
    }

    /// Aborts the operator without cleanup.
    pub(crate) fn kill(self) {
        drop(self);
    }
}

impl World {
    /// Creates a Kubernetes namespace in which an operator may run clusters, without starting one.
    pub(crate) async fn empty(count: u8) -> Self {
        let world = Self::without_host_role(count).await;
        rbac::grant_host_role(&world.client, &world.namespace).await;
        world
    }

    /// Creates a Kubernetes namespace in which the operator lacks the host role.
    pub(crate) async fn without_host_role(count: u8) -> Self {
        let client = confman_operator_testing::kubernetes::client("admin").await;
        let namespace = confman_operator_testing::kubernetes::create_namespace(&client).await;
        rbac::install(&client, &namespace).await;
        Self {
            client,
            namespace,
            nodes: LocalNodes::new(count),
            stamper: Stamper::new(),
            count,
            operator: None,
        }
    }

    /// Starts a cluster with the config namespace `/teams/payments`, where ada edits and bob and cleo publish.
    pub(crate) async fn serving(count: u8) -> Self {
        let world = Self::bootstrapped(count, json!({})).await;
        world.declare_payments(json!({})).await;
        world
    }

    /// Writes the keys and starts an operator, without creating a cluster.
    pub(crate) async fn with_operator(count: u8) -> Self {
        let mut world = Self::empty(count).await;
        world.write_keys().await;
        world.restart_operator_as("one").await;
        world
    }

    /// Starts a cluster with `overrides` in its spec, and waits until it is ready.
    pub(crate) async fn bootstrapped(count: u8, overrides: Value) -> Self {
        let world = Self::with_operator(count).await;
        world.create_cluster(overrides).await;
        world.start_nodes().await;
        world.wait_cluster("Ready", "True").await;
        world
    }

    /// Writes the public stamp keys, as admission would, and the Secret with API keys.
    pub(crate) async fn write_keys(&self) {
        let map = json!({"metadata": {"name": "confman-stamp-keys"},
            "data": {"keys.json": json!([self.stamper.public_key()]).to_string()}});
        self.api::<ConfigMap>().must_create(map).await;
        let secret = json!({"metadata": {"name": "api-keys"},
            "stringData": {"reader": Digest::of(READER_API_KEY.as_bytes()).to_string()}});
        self.api::<Secret>().must_create(secret).await;
    }

    pub(crate) fn api<K>(&self) -> Api<K>
    where
        K: kube::Resource<DynamicType = (), Scope = k8s_openapi::NamespaceResourceScope>,
    {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    /// Starts an operator for this world's Kubernetes namespace only.
    pub(crate) async fn start_operator(&self, identity: &str) -> RunningOperator {
        let config = rbac::config(&self.namespace).await;
        self.start_operator_with_config(config, identity)
    }

    pub(crate) fn start_operator_with_config(&self, config: Config, identity: &str) -> RunningOperator {
        self.start_operator_in(&self.namespace, config, identity)
    }

    /// Starts an operator for another Kubernetes namespace, and grants it the host role in this one.
    pub(crate) async fn start_tenant_operator(&self, namespace: &str) -> RunningOperator {
        rbac::install(&self.client, namespace).await;
        rbac::grant_host_role_from(&self.client, &self.namespace, namespace).await;
        self.start_operator_in(namespace, rbac::config(namespace).await, "elsewhere")
    }

    fn start_operator_in(&self, namespace: &str, config: Config, identity: &str) -> RunningOperator {
        let observe = self.nodes.spare_address();
        let args = RunArgs {
            namespace: namespace.to_owned(),
            watch_namespace: Some(namespace.to_owned()),
            identity: identity.to_owned(),
            observe_address: observe,
            // Admission does not run in these tests, so that the nodes see input that it would deny.
            unguarded: true,
            nodes: vec![self.nodes.address_overrides(&self.namespace, CLUSTER)],
        };
        let stop = CancellationToken::new();
        let operating = confman_operator::cli::run::run_with_config(config, args, stop.clone());
        let operating = tokio::spawn(operating.inspect_err(|error| eprintln!("the operator exited: {error:#}")));
        RunningOperator {
            observe,
            stop,
            task: AbortOnDropHandle::new(operating),
        }
    }

    pub(crate) async fn debug_page(&self) -> Value {
        self.operator().debug_page().await
    }

    pub(crate) fn operator(&self) -> &RunningOperator {
        self.operator.as_ref().expect("an operator is running")
    }

    pub(crate) async fn restart_operator(&mut self) {
        self.restart_operator_as("again").await;
    }

    pub(crate) fn set_operator(&mut self, operator: RunningOperator) {
        self.operator = Some(operator);
    }

    /// Stops the operator of this world, if there is one, and starts one with this identity.
    pub(crate) async fn restart_operator_as(&mut self, identity: &str) {
        self.stop_operator().await;
        self.operator = Some(self.start_operator(identity).await);
    }

    /// Restarts the operator behind a new proxy in this `mode`.
    pub(crate) async fn restart_operator_behind(&mut self, mode: ProxyMode, identity: &str) -> Proxy {
        self.stop_operator().await;
        let proxy = self.proxy(mode).await;
        self.operator = Some(self.start_operator_with_config(proxy.config(), identity));
        proxy
    }

    /// Starts a proxy to the API server that uses the operator's permissions.
    pub(crate) async fn proxy(&self, mode: ProxyMode) -> Proxy {
        Proxy::start(rbac::config(&self.namespace).await, mode).await
    }

    pub(crate) async fn stop_operator(&mut self) {
        if let Some(operator) = self.operator.take() {
            operator.stop().await;
        }
    }

    /// Creates the cluster. Unless `overrides` has `tls`, it serves plain HTTP, over which the tests read.
    pub(crate) async fn create_cluster(&self, overrides: Value) -> ConfmanCluster {
        let mut spec = json!({"replicas": self.count, "image": "localhost/confman-node:dev", "rootAdmins": ["user:platform"],
            "auth": {"apiKeysSecretRef": {"name": "api-keys"}}, "tls": {"keepPlainHttp": true}});
        merge(&mut spec, overrides);
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": {"name": CLUSTER}, "spec": spec});
        self.api().must_create(object).await
    }

    pub(crate) async fn cluster(&self) -> ConfmanCluster {
        self.api().must_get(CLUSTER).await
    }

    /// Starts every node, regardless of which pods exist.
    pub(crate) async fn start_nodes(&self) {
        let uid = self.cluster_id().await;
        self.nodes.mount_secrets(&self.client, &self.namespace, CLUSTER).await;
        (0..self.count).for_each(|ordinal| self.nodes.start(ordinal, &uid));
    }

    /// Starts a fake kubelet, which from now on runs a node for each pod.
    pub(crate) fn start_kubelet(&self) -> Kubelet {
        let (client, namespace) = (self.client.clone(), self.namespace.clone());
        Kubelet::start(client, namespace, self.nodes.clone())
    }

    pub(crate) async fn cluster_id(&self) -> String {
        let cluster = self.cluster().await;
        confman_operator::names::cluster_id(&cluster)
    }

    pub(crate) async fn create_namespace(&self, name: &str, path: &str, author: &str) -> ConfigNamespace {
        self.create_namespace_with(name, path, author, json!({})).await
    }

    /// Creates the namespace `payments` at `/teams/payments` as platform, with `overrides` in its spec.
    pub(crate) async fn create_payments(&self, overrides: Value) {
        self.create_namespace_with("payments", "/teams/payments", "platform", overrides)
            .await;
    }

    /// Like `create_payments`, and waits until the namespace is ready.
    pub(crate) async fn declare_payments(&self, overrides: Value) {
        self.create_payments(overrides).await;
        self.wait_namespace("payments", "Ready").await;
    }

    pub(crate) async fn create_namespace_with(
        &self,
        name: &str,
        path: &str,
        author: &str,
        overrides: Value,
    ) -> ConfigNamespace {
        let mut object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": name},
            "spec": {"clusterRef": {"name": CLUSTER}, "path": path, "roles": {
                "viewer": ["key:reader"], "editor": ["user:ada"], "publisher": ["user:bob", "user:cleo"]},
                "workflow": {"minApprovers": 1}}});
        merge(&mut object["spec"], overrides);
        let mut object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
        let stamp = self.governance_stamp(&object, author).await;
        object
            .annotations_mut()
            .insert(confman_crds::GOVERNANCE_STAMP_ANNOTATION.to_owned(), stamp);
        self.api().must_create(object).await
    }

    /// Writes a new governance stamp on namespace `name`, as admission does when `author` requests one.
    pub(crate) async fn restamp(&self, name: &str, author: &str) {
        let api = self.api::<ConfigNamespace>();
        let object = api.must_get(name).await;
        let stamp = self.governance_stamp(&object, author).await;
        let patch = json!({"metadata": {"annotations": {confman_crds::GOVERNANCE_STAMP_ANNOTATION: stamp}}});
        let stamped = api.merge(name, &patch).await;
        stamped.expect("it can be annotated");
    }

    /// Changes the spec of the namespace `name`, stamped as written by `author`.
    pub(crate) async fn change_namespace(&self, name: &str, author: &str, overrides: Value) {
        let api = self.api::<ConfigNamespace>();
        eventually("the write does not conflict", async || {
            let mut object = api.must_get(name).await;
            let mut spec = serde_json::to_value(&object.spec).expect("a spec is JSON");
            merge(&mut spec, overrides.clone());
            object.spec = serde_json::from_value(spec).expect("a spec");
            let stamp = self.governance_stamp(&object, author).await;
            let annotations = object.annotations_mut();
            annotations.insert(confman_crds::GOVERNANCE_STAMP_ANNOTATION.to_owned(), stamp);
            api.replace(name, &PostParams::default(), &object).await
        })
        .await;
    }

    /// Changes the spec of the cluster, stamped as written by `author`.
    pub(crate) async fn change_cluster(&self, author: &str, overrides: Value) -> ConfmanCluster {
        let api = self.api::<ConfmanCluster>();
        eventually("the write does not conflict", async || {
            let mut object = api.must_get(CLUSTER).await;
            let mut spec = serde_json::to_value(&object.spec).expect("a spec is JSON");
            merge(&mut spec, overrides.clone());
            object.spec = serde_json::from_value(spec).expect("a spec");
            let stamp = self.stamper.cluster_governance(&object, author);
            let annotations = object.annotations_mut();
            annotations.insert(confman_crds::GOVERNANCE_STAMP_ANNOTATION.to_owned(), stamp);
            api.replace(CLUSTER, &PostParams::default(), &object).await
        })
        .await
    }

    async fn governance_stamp(&self, object: &ConfigNamespace, author: &str) -> String {
        let id = self.cluster_id().await;
        let status = object.status.as_ref();
        let in_force = status.and_then(|status| status.governance_stamp.clone());
        let name = object.name_any();
        self.stamper
            .governance(&id, &self.namespace, &name, &object.spec, author, in_force)
    }

    /// Submits request `name` as `requester`, to publish `value` at `api-version`.
    pub(crate) async fn create_request(&self, name: &str, requester: &str, value: &str) -> PublishRequest {
        self.submit(name, requester, request_spec(value)).await
    }

    /// Submits request `name` as `requester`, stamped as admission would.
    pub(crate) async fn submit(&self, name: &str, requester: &str, mut spec: PublishRequestSpec) -> PublishRequest {
        let id = self.cluster_id().await;
        spec.requested_by = Some(self.stamper.requester(&id, &self.namespace, name, &spec, requester));
        self.create_raw_request(name, spec).await.expect("it can be made")
    }

    pub(crate) async fn create_raw_request(
        &self,
        name: &str,
        spec: PublishRequestSpec,
    ) -> kube::Result<PublishRequest> {
        self.api()
            .create(&PostParams::default(), &PublishRequest::new(name, spec))
            .await
    }

    pub(crate) async fn request(&self, name: &str) -> PublishRequest {
        self.api::<PublishRequest>().must_get(name).await
    }

    /// Adds a stamped review, and panics if the API server rejects it.
    pub(crate) async fn decide(&self, name: &str, reviewer: &str, decision: Decision) {
        let stored = self.review(name, reviewer, decision).await;
        stored.expect("the review is stored");
    }

    /// Submits `value` for `api-version` as ada, and waits until the request is pending review.
    pub(crate) async fn submit_pending(&self, name: &str, value: &str) -> PublishRequest {
        self.create_request(name, "ada", value).await;
        self.wait_state(name, "PendingReview").await
    }

    /// Submits `value` as ada, approves it as bob, and waits until it is published.
    pub(crate) async fn publish(&self, name: &str, value: &str) {
        self.submit_pending(name, value).await;
        self.decide(name, "bob", Decision::Approve).await;
        self.wait_state(name, "Published").await;
    }

    /// Adds a review, stamped as admission would.
    pub(crate) async fn review(&self, name: &str, reviewer: &str, decision: Decision) -> kube::Result<PublishRequest> {
        let object = self.request(name).await;
        let stamp = self.stamper.review(&object, reviewer, decision);
        let review = json!({"reviewer": reviewer, "decision": decision.to_string(), "stamp": stamp});
        self.add_review(&object, review).await
    }

    /// Adds an arbitrary `review` to the status of `object`, filling in a missing `reviewedDigest`.
    pub(crate) async fn add_review(&self, object: &PublishRequest, mut review: Value) -> kube::Result<PublishRequest> {
        if review.get("reviewedDigest").is_none() {
            review["reviewedDigest"] = json!(object.status.as_ref().and_then(|status| status.digest.clone()));
        }
        let api = self.api::<PublishRequest>();
        api.add_review(&object.name_any(), review).await
    }

    pub(crate) async fn wait_state(&self, name: &str, state: &str) -> PublishRequest {
        let predicate =
            |object: &PublishRequest| object.status.as_ref().and_then(|status| status.state.as_deref()) == Some(state);
        self.api().wait_until(name, state, predicate).await
    }

    pub(crate) async fn wait_reason(&self, name: &str, reason: &str) -> String {
        self.api::<PublishRequest>().wait_reason(name, reason).await
    }

    pub(crate) async fn wait_cluster(&self, type_: &str, status: &str) -> ConfmanCluster {
        self.api().wait_condition(CLUSTER, type_, status).await
    }

    pub(crate) async fn wait_cluster_reason(&self, reason: &str) -> String {
        self.api::<ConfmanCluster>().wait_reason(CLUSTER, reason).await
    }

    pub(crate) async fn wait_namespace(&self, name: &str, type_: &str) -> ConfigNamespace {
        self.api().wait_condition(name, type_, "True").await
    }

    /// Returns a client for the nodes' internal API, with the operator's client certificate.
    pub(crate) async fn operator_client(&self) -> OperatorClient {
        let addresses = self.nodes.address_overrides(&self.namespace, CLUSTER);
        let node_clients = NodeClients::new(self.client.clone(), vec![addresses]);
        let cluster = self.cluster().await;
        node_clients.get(&cluster).await.expect("an operator client")
    }

    /// Returns the config namespaces as the nodes store them.
    pub(crate) async fn node_namespaces(&self) -> Vec<confman_api::internal::ConfigNamespace> {
        let client = self.operator_client().await;
        client.list_namespaces().await.expect("the nodes respond")
    }

    pub(crate) async fn wait_namespace_reason(&self, name: &str, type_: &str, reason: &str) -> String {
        let predicate = |found: &Condition| found.type_ == type_ && found.reason == reason;
        self.api::<ConfigNamespace>()
            .wait_message(name, reason, predicate)
            .await
    }

    pub(crate) async fn events(&self) -> Vec<Event> {
        let events = self.api().list(&ListParams::default()).await;
        events.expect("Events can be listed").items
    }
}

/// Builds a spec that sets `api-version` to `value`.
pub(crate) fn request_spec(value: &str) -> PublishRequestSpec {
    let spec = json!({"namespaceRef": {"name": "payments"}, "key": "api-version", "operation": "Put", "text": value,
        "reason": "a test"});
    serde_json::from_value(spec).expect("a spec")
}

/// Builds a spec that sets `key` to `v1`.
pub(crate) fn request_for(key: &str) -> PublishRequestSpec {
    let key = key.to_owned();
    PublishRequestSpec {
        key,
        ..request_spec("v1")
    }
}

/// Returns each recorded step with its actor.
pub(crate) fn steps(status: &PublishRequestStatus) -> Vec<(&str, &str)> {
    let recorded = status.recorded.iter();
    recorded.map(|step| (step.step.as_str(), step.actor.as_str())).collect()
}

pub(crate) fn merge(into: &mut Value, overrides: Value) {
    if let (Some(into), Value::Object(overrides)) = (into.as_object_mut(), overrides) {
        into.extend(overrides);
    }
}
