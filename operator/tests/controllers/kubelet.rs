//! A fake kubelet for one cluster: runs a node process for each pod, and keeps the pod object until the process has
//! exited.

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

const SYNC_INTERVAL: Duration = Duration::from_millis(200);
/// Keeps a deleted pod until its node has exited. The API server does that by itself only for pods scheduled to a
/// machine.
const RUNNING_FINALIZER: &str = "confman.io/runs";

/// Runs the pods of a cluster until dropped.
pub(crate) struct Kubelet {
    /// Ordinals of the pods started so far, in order.
    started: Arc<Mutex<Vec<u8>>>,
    stop: CancellationToken,
    thread: Option<JoinHandle<()>>,
}

/// Waits until the thread has released the nodes, which could otherwise outlive the test process.
impl Drop for Kubelet {
    fn drop(&mut self) {
        self.stop.cancel();
        if let Some(thread) = self.thread.take() {
            // A panic has already been printed.
            let _ = thread.join();
        }
    }
}

fn cluster_id_of(pod: &PodSpec) -> String {
    let mut variables = pod
        .containers
        .iter()
        .flat_map(|container| container.env.iter().flatten());
    let found = variables.find(|variable| variable.name == "CONFMAN_CLUSTER_ID");
    found
        .and_then(|variable| variable.value.clone())
        .expect("the pod has CONFMAN_CLUSTER_ID")
}

/// UIDs of a running pod and of its volume claim.
type PodUids = (Option<String>, Option<String>);

impl Kubelet {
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
                // Check for cancellation first, because requests made while the test shuts down get no response.
                biased;
                () = stopped.cancelled() => {}
                () = worker.run() => {}
            }
        };
        // Use a dedicated thread, because stopping a node blocks until it exits.
        let thread = std::thread::spawn(move || runtime.block_on(run()));
        Self {
            started,
            stop,
            thread: Some(thread),
        }
    }

    /// Returns and clears the ordinals of the pods started since the last call. A node is listed before it can respond.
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
                    eprintln!("the pod {CLUSTER}-{ordinal} will be synced again: {error}");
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
            if !self.nodes.run_init_container(ordinal, &cluster_id, init_container) {
                return Ok(());
            }
        }
        self.mark_running(&name).await?;
        *uids = (uid, Some(claim));
        // Record the start before anyone can reach the node.
        self.started
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(ordinal);
        self.nodes.start_container(ordinal, &cluster_id, &spec.containers[0]);
        Ok(())
    }

    /// Adds or removes the finalizer of the pod with this UID.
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
