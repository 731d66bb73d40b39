//! What a kubelet does for the pods of one cluster: each runs a node, as a process, and is there for as long as that runs.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use confman_operator_testing::api::ApiExt as _;
use confman_operator_testing::nodes::Nodes;
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod, PodSpec};
use kube::{Api, Client, ResourceExt as _};
use serde_json::json;
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;

use crate::world::CLUSTER;

const PAUSE: Duration = Duration::from_millis(50);
/// Keeps a pod that is deleted until its node has ended. The API server does so by itself where a pod has a place on a machine.
const RUNS: &str = "confman.io/runs";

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
fn cluster_of(pod: &PodSpec) -> String {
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
type Place = (Option<String>, Option<String>);

impl Kubelet {
    /// For the cluster in this Kubernetes namespace.
    pub(crate) fn start(client: Client, namespace: String, nodes: Nodes) -> Self {
        let started = Arc::default();
        let log = Arc::clone(&started);
        let stop = CancellationToken::new();
        let stopped = stop.clone();
        let runtime = Handle::current();
        let look_after = async move || {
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
                () = worker.look_after_all() => {}
            }
        };
        // A node that stops is waited for, which must hold up nobody else.
        let thread = std::thread::spawn(move || runtime.block_on(look_after()));
        Self {
            started,
            stop,
            thread: Some(thread),
        }
    }

    /// Ordinals of the pods that were started since it was asked last. A node that answers is among them.
    pub(crate) fn started(&self) -> Vec<u8> {
        std::mem::take(&mut self.started.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

struct Worker {
    client: Client,
    namespace: String,
    pods: Api<Pod>,
    claims: Api<PersistentVolumeClaim>,
    nodes: Nodes,
    started: Arc<Mutex<Vec<u8>>>,
}

impl Worker {
    async fn look_after_all(&self) {
        let mut places = BTreeMap::new();
        loop {
            for ordinal in 0..self.nodes.count() {
                let place = places.entry(ordinal).or_default();
                if let Err(error) = Box::pin(self.look(ordinal, place)).await {
                    eprintln!("the pod {CLUSTER}-{ordinal} is looked at again: {error}");
                }
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn look(&self, ordinal: u8, place: &mut Place) -> kube::Result<()> {
        let name = format!("{CLUSTER}-{ordinal}");
        let pod = self.pods.get_opt(&name).await?;
        let is_going = pod
            .as_ref()
            .is_some_and(|pod| pod.metadata.deletion_timestamp.is_some());
        let (uid, spec) = pod.map_or((None, None), |pod| (pod.uid(), pod.spec));
        if uid == place.0 && !is_going {
            return Ok(());
        }
        self.nodes.stop(ordinal);
        place.0 = None;
        let Some(spec) = spec else {
            return Ok(());
        };
        if is_going {
            return self.keep(&name, uid.as_ref(), false).await;
        }
        let claim = self.claims.get_opt(&format!("data-{name}")).await?;
        let Some(claim) = claim.and_then(|claim| claim.uid()) else {
            return Ok(());
        };
        self.keep(&name, uid.as_ref(), true).await?;
        if place.1.as_ref() != Some(&claim) {
            self.nodes.lose_volume(ordinal);
        }
        self.nodes.mount_secrets(&self.client, &self.namespace, CLUSTER).await;
        let cluster_id = cluster_of(&spec);
        for first in spec.init_containers.iter().flatten() {
            let arguments = first.args.as_deref().unwrap_or_default();
            if !self.nodes.prepare(ordinal, &cluster_id, arguments) {
                return Ok(());
            }
        }
        self.say_running(&name).await?;
        *place = (uid, Some(claim));
        // Before anybody can hear of the node.
        self.started
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .push(ordinal);
        self.nodes.start(ordinal, &cluster_id);
        Ok(())
    }

    /// Keeps the pod with this UID when it is deleted, or lets it go.
    async fn keep(&self, name: &str, uid: Option<&String>, is_kept: bool) -> kube::Result<()> {
        let finalizers: &[&str] = if is_kept { &[RUNS] } else { &[] };
        let patch = json!({"metadata": {"uid": uid, "finalizers": finalizers}});
        let patched = self.pods.merge(name, &patch).await;
        patched.map(drop)
    }

    async fn say_running(&self, name: &str) -> kube::Result<()> {
        let container = json!({"name": "node", "image": "node", "imageID": "node", "ready": true, "restartCount": 0,
            "state": {"running": {}}});
        let status = json!({"status": {"phase": "Running", "containerStatuses": [container],
            "conditions": [{"type": "Ready", "status": "True"}]}});
        let patched = self.pods.merge_status(name, &status).await;
        patched.map(drop)
    }
}
