//! A Kubernetes namespace with adopted workloads, and what its team does.

use std::time::{Duration, Instant};

use confman_crds::{CANARY_LABEL, ConfigNamespace, DELIVERED, PublishRequest, ROLLOUT_OPT_IN_ANNOTATION};
use confman_operator_testing::api::{ApiExt as _, has_condition};
use confman_operator_testing::kubernetes::client;
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::{World, review_json};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace, Pod};
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use serde_json::{Value, json};

use super::kubelet::{self, LABEL};
use crate::bench_fanout::installation::OPERATOR;

const ADMISSION: &str = "system:serviceaccount:confman-system:confman-admission";
const REPLICAS: i32 = 5;

#[derive(Clone)]
pub(crate) struct Team {
    name: String,
    pods: Api<Pod>,
    maps: Api<ConfigMap>,
    deployments: Api<Deployment>,
    owners: Api<ConfigNamespace>,
    reviewer: Api<ConfigNamespace>,
    requester: Api<PublishRequest>,
    publisher: Api<PublishRequest>,
}

/// No scheduler has this name, so only the scripted kubelet writes the pod's status.
fn pod_spec(config_map: &str) -> Value {
    json!({"schedulerName": "none", "containers": [{"name": "app", "image": "app",
        "envFrom": [{"configMapRef": {"name": config_map}}], "readinessProbe": {"tcpSocket": {"port": 80}}}]})
}

fn is_ready(deployment: &Deployment) -> bool {
    deployment
        .status
        .iter()
        .any(|status| status.ready_replicas == Some(REPLICAS))
}

impl Team {
    pub(crate) async fn create(name: &str, is_onboarded: bool) -> Self {
        let namespaces = Api::<Namespace>::all(client("admin").await);
        namespaces.must_create(json!({"metadata": {"name": name}})).await;
        let world = World {
            namespace: name.to_owned(),
        };
        if is_onboarded {
            world.label(CANARY_LABEL, json!("true")).await;
            world.bind_role("confman-deploys", &[ADMISSION]).await;
            world.bind_role("confman-edit", &["ada", "bob"]).await;
            world.bind_role("confman-reviewer", &["bob"]).await;
            for role in ["confman-projector", "confman-rollout", "confman-evict"] {
                world.bind_role(role, &[OPERATOR]).await;
            }
        }
        Self {
            pods: world.api("admin").await,
            maps: world.api("admin").await,
            deployments: world.api("admin").await,
            owners: world.api("platform").await,
            reviewer: world.api("admin").await,
            requester: world.api("ada").await,
            publisher: world.api("bob").await,
            name: world.namespace,
        }
    }

    /// Starts a Deployment, and then has its `ConfigMap` adopted.
    pub(crate) async fn adopt(&self, number: usize, soak: &str, cluster_namespace: &str) -> Workload {
        let name = format!("app-{number}");
        let map =
            json!({"metadata": {"name": name, "annotations": {"confman.io/adopt": name}}, "data": {"colour": "first"}});
        self.maps.must_create(map).await;
        let deployment = json!({"metadata": {"name": name, "annotations": {ROLLOUT_OPT_IN_ANNOTATION: name}},
            "spec": {"replicas": REPLICAS, "selector": {"matchLabels": {LABEL: name}},
                "template": {"metadata": {"labels": {LABEL: name}}, "spec": pod_spec(&name)}}});
        self.deployments.must_create(deployment).await;
        self.deployments.wait_until(&name, "its pods are ready", is_ready).await;
        let stage = json!({"name": "canary", "workloads": [{"kind": "Deployment", "name": name}], "pods": 1,
            "restart": true, "soak": soak});
        let owner = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": name},
            "spec": {"clusterRef": {"name": "demo", "namespace": cluster_namespace}, "path": format!("/{}/{name}", self.name),
                "projections": [{"configMapName": name, "format": "keys", "files": ["colour"], "acceptDeploys": true}],
                "roles": {"editor": ["user:ada"], "publisher": ["user:bob"]},
                "workflow": {"minApprovers": 1, "autoUndo": true, "defaultUndoWindow": "1h"},
                "rollout": {"stages": [stage], "bake": "5s"}}});
        self.owners.must_create(owner).await;
        Box::pin(self.approve_governance(&name)).await;
        Workload {
            team: self.clone(),
            name,
        }
    }

    /// Accepting deploys needs a second admin.
    async fn approve_governance(&self, name: &str) {
        let digest = |owner: &ConfigNamespace| Some(owner.status.as_ref()?.governance.as_ref()?.digest.clone());
        let pending = self
            .owners
            .wait_until(name, "it awaits approval", |it| digest(it).is_some())
            .await;
        let patch =
            json!({"status": {"reviews": [review_json("admin", &json!({"reviewedDigest": digest(&pending)}))]}});
        self.reviewer
            .merge_status(name, &patch)
            .await
            .expect("a root admin may approve");
    }

    /// Times the creation of a pod that uses the first workload's `ConfigMap`.
    pub(super) async fn time_pod_creation(&self) -> Duration {
        let pod = json!({"metadata": {"generateName": "probe-"}, "spec": pod_spec("app-0")});
        let started = Instant::now();
        let name = self.pods.must_create(pod).await.name_any();
        let time = started.elapsed();
        self.pods.must_delete(&name).await;
        time
    }
}

/// A Deployment, with a `ConfigMap` and a `ConfigNamespace` of the same name.
pub(crate) struct Workload {
    team: Team,
    name: String,
}

impl Workload {
    pub(crate) async fn wait_settled(&self) {
        let is_settled = |owner: &ConfigNamespace| {
            let mut adopted = owner.status.iter().filter(|it| !it.adopted_config_maps.is_empty());
            adopted.any(|it| it.deploys.is_empty() && has_condition(&it.conditions, DELIVERED, "True"))
        };
        self.team
            .owners
            .wait_until(&self.name, "it is adopted and delivered", is_settled)
            .await;
    }

    fn request_name(&self, value: &str) -> String {
        format!("{}-{value}", self.name)
    }

    /// Submits and approves a request. A deploy would get no canary, because admission cannot reach the nodes' Service here.
    pub(super) async fn publish(&self, value: &str) {
        let (team, name) = (&self.team, self.request_name(value));
        let request = json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest", "metadata": {"name": name},
            "spec": {"namespaceRef": {"name": self.name}, "key": "colour", "operation": "Put", "text": value}});
        team.requester.must_create(request).await;
        let digest = |request: &PublishRequest| request.status.as_ref()?.digest.clone();
        let pending = team
            .requester
            .wait_until(&name, "it awaits approval", |it| digest(it).is_some())
            .await;
        let review = review_json("bob", &json!({"reviewedDigest": digest(&pending)}));
        team.publisher.add_review(&name, review).await.expect("bob may approve");
    }

    pub(super) async fn wait_rolled_out(&self, value: &str) {
        let has_value = |map: &ConfigMap| json!(map.data)["colour"] == value;
        self.team
            .maps
            .wait_until(&self.name, "it has the value", has_value)
            .await;
        Box::pin(self.wait_settled()).await;
    }

    /// Returns the name of the canary pod.
    pub(super) async fn wait_for_canary(&self) -> String {
        let params = ListParams::default()
            .labels(&format!("{LABEL}={}", self.name))
            .fields("status.phase=Running");
        eventually("a canary runs", async || {
            let pods = self.team.pods.list_metadata(&params).await.expect("a list");
            let canary = pods.iter().find(|pod| pod.annotations().contains_key(CANARY_LABEL));
            canary.and_then(|pod| pod.metadata.name.clone()).ok_or("there is none")
        })
        .await
    }

    /// Waits until the crashed canary has been replaced.
    pub(super) async fn wait_recovered(&self) {
        self.team
            .deployments
            .wait_until(&self.name, "its pods are ready again", is_ready)
            .await;
    }

    pub(super) async fn crash(&self, pod: &str) {
        self.team
            .pods
            .merge_status(pod, &kubelet::status(false))
            .await
            .expect("the pod exists");
    }

    pub(super) async fn wait_undone(&self, value: &str) {
        let is_undone = |request: &PublishRequest| {
            let mut conditions = request.status.iter().flat_map(|status| &status.conditions);
            conditions.any(|condition| condition.reason == "Undone")
        };
        self.team
            .requester
            .wait_until(&self.request_name(value), "it is undone", is_undone)
            .await;
    }
}
