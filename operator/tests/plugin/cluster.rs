//! A cluster of one node with the config namespace `/teams/payments`, declared and governed through Kubernetes.

use confman_api::digest::Digest;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::nodes::LocalNodes;
use confman_operator_testing::wait::eventually;
use confman_operator_testing::world::World;
use k8s_openapi::api::core::v1::{Pod, Secret};
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio_util::task::AbortOnDropHandle;

use crate::terminal::Terminal;

const NAME: &str = "demo";
/// The API key `ops`, which may read everything.
pub(crate) const OPS_API_KEY: &str = "confman_test_0123456789abcdef0123456789abcdef";

pub(crate) struct Cluster {
    pub(crate) world: World,
    pub(crate) nodes: LocalNodes,
    operator: Mutex<AbortOnDropHandle<anyhow::Result<()>>>,
}

impl Cluster {
    pub(crate) async fn serving() -> Self {
        Self::with_identity(Value::Null).await
    }

    pub(crate) async fn with_identity(identity: Value) -> Self {
        Box::pin(Self::start(identity, Value::Null, None)).await
    }

    pub(crate) async fn with_defaults(defaults: Value) -> Self {
        Box::pin(Self::start(Value::Null, defaults, None)).await
    }

    /// Starts a cluster whose Secret `sealing` has the encryption `keys`.
    pub(crate) async fn with_encryption_keys(keys: &str) -> Self {
        Box::pin(Self::start(Value::Null, Value::Null, Some(keys))).await
    }

    /// Starts a cluster that the user `owner` runs alone. It has no config namespace.
    pub(crate) async fn owned_by(owner: &str) -> Self {
        let cluster = Box::pin(Self::starting_for(owner)).await;
        Box::pin(cluster.serve()).await;
        let clusters = cluster.world.api::<ConfmanCluster>("admin").await;
        clusters.wait_condition(NAME, "ReviewOff", "True").await;
        cluster
    }

    /// Like `owned_by`, but the node starts only with `serve`.
    pub(crate) async fn starting_for(owner: &str) -> Self {
        Box::pin(Self::starting_with(json!({"owner": format!("user:{owner}")}))).await
    }

    /// Like `starting_for`, with the governance in `spec`.
    pub(crate) async fn starting_with(mut spec: Value) -> Self {
        let (world, nodes) = (World::empty().await, LocalNodes::new(1));
        let operator = world.run_operator(&nodes, true).await;
        spec["replicas"] = json!(1);
        spec["image"] = json!("localhost/confman-node:dev");
        spec["tls"] = json!({"keepPlainHttp": true});
        let created = world.create("platform", "confmanclusters", NAME, spec).await;
        created.expect("platform may make clusters");
        Self {
            world,
            nodes,
            operator: Mutex::new(operator),
        }
    }

    pub(crate) async fn serve(&self) {
        self.world.start_node(&self.nodes).await;
        mark_pod_ready(&self.world).await;
        let clusters = self.world.api::<ConfmanCluster>("admin").await;
        clusters.wait_condition(NAME, "Ready", "True").await;
    }

    /// Ends the operator wherever it is, as a crash would, and starts another.
    pub(crate) async fn restart_operator(&self) {
        self.without_operator(async {}).await;
    }

    /// Runs `work` between the crash of the operator and the start of another.
    pub(crate) async fn without_operator(&self, work: impl Future<Output = ()>) {
        let mut operator = self.operator.lock().await;
        operator.abort();
        work.await;
        *operator = self.world.run_operator_for(&self.world, &self.nodes, true).await;
    }

    pub(crate) fn terminal(&self) -> Terminal {
        Terminal::new(&self.world.namespace, self.nodes.http_url(0))
    }

    pub(crate) async fn start(identity: Value, defaults: Value, encryption_keys: Option<&str>) -> Self {
        let spec =
            json!({"rootAdmins": ["user:platform", "user:bob", "key:ops"], "identity": identity, "defaults": defaults});
        Box::pin(Self::with_spec(spec, encryption_keys)).await
    }

    /// Starts a cluster whose governance is in `spec`. It must make `user:platform` a root admin.
    pub(crate) async fn with_spec(mut spec: Value, encryption_keys: Option<&str>) -> Self {
        let world = World::empty().await;
        world.bind_role("confman-view", &["ada", "bob"]).await;
        world.bind_role("confman-governor", &["bob"]).await;
        let nodes = LocalNodes::new(1);
        // The test setup exempts some Kubernetes namespaces from admission, so the operator must skip its installation
        // check.
        let operator = world.run_operator(&nodes, true).await;
        let keys = json!({"metadata": {"name": "api-keys"}, "stringData": {"ops": Digest::of(OPS_API_KEY.as_bytes()).to_string()}});
        world.api::<Secret>("admin").await.must_create(keys).await;
        spec["replicas"] = json!(1);
        spec["image"] = json!("localhost/confman-node:dev");
        spec["tls"] = json!({"keepPlainHttp": true});
        spec["auth"] = json!({"apiKeysSecretRef": {"name": "api-keys"}});
        if let Some(keys) = encryption_keys {
            let secret = json!({"metadata": {"name": "sealing"}, "stringData": {"keys": keys}});
            world.api::<Secret>("admin").await.must_create(secret).await;
            spec["encryptionKeySecretRef"] = json!({"name": "sealing"});
        }
        let created = world.create("platform", "confmanclusters", NAME, spec).await;
        created.expect("platform may make clusters");
        let cluster = world.api::<ConfmanCluster>("admin").await;
        world.start_node(&nodes).await;
        mark_pod_ready(&world).await;
        world.create_payments().await;
        let namespaces = world.api::<ConfigNamespace>("admin").await;
        namespaces.wait_condition("payments", "Ready", "True").await;
        eventually("the node counts as ready", async || {
            let status = cluster.must_get(NAME).await.status.unwrap_or_default();
            let is_counted = status.ready_replicas == Some(1);
            if is_counted { Ok(()) } else { Err(status) }
        })
        .await;
        Self {
            world,
            nodes,
            operator: Mutex::new(operator),
        }
    }
}

/// Marks the pod as ready, as a kubelet would. The node process stands in for it.
pub(crate) async fn mark_pod_ready(world: &World) {
    let pods = world.api::<Pod>("admin").await;
    let ready = json!({"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}});
    eventually("there is a pod", async || {
        let pod = format!("{NAME}-0");
        pods.merge_status(&pod, &ready).await
    })
    .await;
}
