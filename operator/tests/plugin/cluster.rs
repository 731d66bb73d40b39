//! A cluster of one node with the config namespace `/teams/payments`, declared and governed through Kubernetes.

use confman_api::digest::Digest;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use confman_operator::args::RunArgs;
use confman_operator_testing::nodes::Nodes;
use confman_operator_testing::service::account;
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::World;
use k8s_openapi::api::core::v1::{Pod, Secret};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use kube::api::{Patch, PatchParams, PostParams};
use serde_json::json;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

const NAME: &str = "demo";
/// The API key `ops`, which may look at everything.
pub(crate) const KEY: &str = "confman_test_0123456789abcdef0123456789abcdef";

pub(crate) struct Cluster {
    pub(crate) world: World,
    pub(crate) nodes: Nodes,
    operator: JoinHandle<anyhow::Result<()>>,
}

impl Cluster {
    /// Waits until the config namespace is ready.
    pub(crate) async fn serving() -> Self {
        let world = World::empty().await;
        let operator = "system:serviceaccount:confman-system:confman-operator";
        world.bind("confman-cluster-host", &[operator]).await;
        world.bind("confman-view", &["ada", "bob"]).await;
        world.bind("confman-governor", &["bob"]).await;
        let nodes = Nodes::new(1);
        let operator = start_operator(&world, &nodes).await;
        let client = confman_operator_testing::kubernetes::client("admin").await;
        let keys =
            json!({"metadata": {"name": "api-keys"}, "stringData": {"ops": Digest::of(KEY.as_bytes()).to_string()}});
        let keys: Secret = serde_json::from_value(keys).expect("a Secret");
        let made = world.api("admin").await.create(&PostParams::default(), &keys).await;
        made.expect("it can be made");
        let spec = json!({"replicas": 1, "image": "localhost/confman-node:dev", "rootAdmins": ["user:platform", "user:bob", "key:ops"],
            "auth": {"apiKeysSecretRef": {"name": "api-keys"}}});
        let made = world.create("platform", "confmanclusters", NAME, spec).await;
        made.expect("platform may make clusters");
        let cluster = world.api::<ConfmanCluster>("admin").await;
        let uid = cluster
            .get(NAME)
            .await
            .expect("it is there")
            .uid()
            .expect("it is stored");
        nodes.mount_secrets(&client, &world.namespace, NAME).await;
        nodes.start(0, &uid);
        say_ready(&world).await;
        let made = world
            .create("platform", "confignamespaces", "payments", World::payments())
            .await;
        made.expect("platform governs");
        let namespaces = world.api::<ConfigNamespace>("admin").await;
        eventually("the config namespace is ready", async || {
            let object = namespaces.get("payments").await.expect("it is there");
            let conditions = object.status.unwrap_or_default().conditions;
            let is_ready = |condition: &Condition| condition.type_ == "Ready" && condition.status == "True";
            if conditions.iter().any(is_ready) {
                Ok(())
            } else {
                Err(conditions)
            }
        })
        .await;
        eventually("the node counts as ready", async || {
            let status = cluster.get(NAME).await.expect("it is there").status.unwrap_or_default();
            let is_counted = status.ready_replicas == Some(1);
            if is_counted { Ok(()) } else { Err(status) }
        })
        .await;
        Self { world, nodes, operator }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.operator.abort();
    }
}

/// Says of the pod what a kubelet would: the node runs in its place.
async fn say_ready(world: &World) {
    let pods = world.api::<Pod>("admin").await;
    let ready =
        Patch::Merge(json!({"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}));
    eventually("there is a pod", async || {
        let pod = format!("{NAME}-0");
        pods.patch_status(&pod, &PatchParams::default(), &ready).await
    })
    .await;
}

async fn start_operator(world: &World, nodes: &Nodes) -> JoinHandle<anyhow::Result<()>> {
    let args = RunArgs {
        namespace: "confman-system".to_owned(),
        watch_namespace: Some(world.namespace.clone()),
        identity: "one".to_owned(),
        observe_address: ([127, 0, 0, 1], 0).into(),
        // The tests of admission leave out some Kubernetes namespaces, so the guards are not as installed.
        unguarded: true,
        nodes: vec![nodes.elsewhere(&world.namespace, NAME)],
    };
    let config = account("confman-operator").await;
    tokio::spawn(confman_operator::run::operate(config, args, CancellationToken::new()))
}
