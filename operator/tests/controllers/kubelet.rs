//! What a kubelet does for the pods of one cluster: each runs a node, as a process, and is there for as long as that runs.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::nodes::LocalNodes;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod, PodSpec};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

use crate::world::CLUSTER;

const SYNC_INTERVAL: Duration = Duration::from_millis(50);
/// Keeps a pod that is deleted until its node has ended. The API server does so by itself where a pod has a place on a machine.
const RUNNING_FINALIZER: &str = "confman.io/runs";

/// Looks after the pods of a cluster until it is dropped.
pub(crate) struct Kubelet {
    /// Ordinals of the pods that it has started, in order.
    started: Arc<Mutex<Vec<u8>>>,
    stop: CancellationToken,
    thread: Option<JoinHandle<()>>,
}

/// Waits until it has let go of the nodes: those that a test process leaves to it would outlive that process.
impl Drop for Kubelet {
    fn drop(&mut self) {
        self.stop.cancel();
        if let Some(thread) = self.thread.take() {
            // If it panicked it has said so.
            let _ = thread.join();
        }
    }
}

/// Id of the cluster that the node in such a pod is of.
fn cluster_id_of(pod: &PodSpec) -> String {
    let mut variables = pod
        .containers
        .iter()
        .flat_map(|container| container.env.iter().flatten());
    let found = variables.find(|variable| variable.name == "CONFMAN_CLUSTER_ID");
    found
        .and_then(|variable| variable.value.clone())
        .expect("the node is told its cluster")
}

/// UIDs of a pod and of the claim of its volume.
type PodUids = (Option<String>, Option<String>);

impl Kubelet {
    /// For the cluster in this Kubernetes namespace.
    pub(crate) fn start(client: Client, namespace: String, nodes: LocalNodes) -> Self {
        let started = Arc::default();
        let log = Arc::clone(&started);
        let stop = CancellationToken::new();
        let stopped = stop.clone();
        let runtime = Handle::current();
        let run = async move || {
            let worker = Worker {
                pods: Api::namespaced(client.clone(), &namespace),
                claims: Api::namespaced(client.clone(), &namespace),
                client,
                namespace,
                nodes,
                started: log,
            };
            tokio::select! {
                // First: what is asked while the test ends gets no answer.
                biased;
                () = stopped.cancelled() => {}
                () = worker.run() => {}
            }
        };
        // A node that stops is waited for, which must hold up nobody else.
        let thread = std::thread::spawn(move || runtime.block_on(run()));
        Self {
            started,
            stop,
            thread: Some(thread),
        }
    }

    /// Ordinals of the pods that were started since it was asked last. A node that answers is among them.
    pub(crate) fn take_started(&self) -> Vec<u8> {
        std::mem::take(&mut self.started.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

struct Worker {
    client: Client,
    namespace: String,
    pods: Api<Pod>,
    claims: Api<PersistentVolumeClaim>,
    nodes: LocalNodes,
    started: Arc<Mutex<Vec<u8>>>,
}

impl Worker {
    async fn run(&self) {
        let mut all_uids = BTreeMap::new();
        loop {
            for ordinal in 0..self.nodes.count() {
                let uids = all_uids.entry(ordinal).or_default();
                if let Err(error) = Box::pin(self.sync_pod(ordinal, uids)).await {
                    eprintln!("the pod {CLUSTER}-{ordinal} is looked at again: {error}");
                }
            }
            tokio::time::sleep(SYNC_INTERVAL).await;
        }
    }

    async fn sync_pod(&self, ordinal: u8, uids: &mut PodUids) -> kube::Result<()> {
        let name = format!("{CLUSTER}-{ordinal}");
        let pod = self.pods.get_opt(&name).await?;
        let is_terminating = pod
            .as_ref()
            .is_some_and(|pod| pod.metadata.deletion_timestamp.is_some());
        let (uid, spec) = pod.map_or((None, None), |pod| (pod.uid(), pod.spec));
        if uid == uids.0 && !is_terminating {
            return Ok(());
        }
        self.nodes.stop(ordinal);
        uids.0 = None;
        let Some(spec) = spec else {
            return Ok(());
        };
        if is_terminating {
            return self.set_finalizer(&name, uid.as_ref(), false).await;
        }
        let claim = self.claims.get_opt(&format!("data-{name}")).await?;
        let Some(claim) = claim.and_then(|claim| claim.uid()) else {
            return Ok(());
        };
        self.set_finalizer(&name, uid.as_ref(), true).await?;
        if uids.1.as_ref() != Some(&claim) {
            self.nodes.wipe_volume(ordinal);
        }
        self.nodes.mount_secrets(&self.client, &self.namespace, CLUSTER).await;
        let cluster_id = cluster_id_of(&spec);
        for init_container in spec.init_containers.iter().flatten() {
            let arguments = init_container.args.as_deref().unwrap_or_default();
            if !self.nodes.run_init_container(ordinal, &cluster_id, arguments) {
                return Ok(());
            }
        }
        self.mark_running(&name).await?;
        *uids = (uid, Some(claim));
        // Before anybody can hear of the node.
        self.started
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(ordinal);
        self.nodes.start(ordinal, &cluster_id);
        Ok(())
    }

    /// Keeps the pod with this UID when it is deleted, or lets it go.
    async fn set_finalizer(&self, name: &str, uid: Option<&String>, is_set: bool) -> kube::Result<()> {
        let finalizers: &[&str] = if is_set { &[RUNNING_FINALIZER] } else { &[] };
        let patch = json!({"metadata": {"uid": uid, "finalizers": finalizers}});
        let patched = self.pods.merge(name, &patch).await;
        patched.map(drop)
    }

    async fn mark_running(&self, name: &str) -> kube::Result<()> {
        let container = json!({"name": "node", "image": "node", "imageID": "node", "ready": true, "restartCount": 0,
            "state": {"running": {}}});
        let status = json!({"status": {"phase": "Running", "containerStatuses": [container],
            "conditions": [{"type": "Ready", "status": "True"}]}});
        let patched = self.pods.merge_status(name, &status).await;
        patched.map(drop)
    }
}
