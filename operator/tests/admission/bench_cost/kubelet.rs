//! A scripted kubelet: reports each new pod of the benchmark's workloads as ready, and runs nothing.

use confman_operator_testing::api::ApiExt as _;
use futures::StreamExt as _;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use kube::core::PartialObjectMeta;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};
use tokio_util::task::AbortOnDropHandle;

/// Its value is the name of the pod's workload.
pub(super) const LABEL: &str = "confman.test/workload";

pub(crate) fn start(client: Client) -> AbortOnDropHandle<()> {
    let config = watcher::Config::default().labels(LABEL).fields("status.phase=Pending");
    let events = watcher(Api::<PartialObjectMeta<Pod>>::all(client.clone()), config);
    let pods = events.default_backoff().applied_objects().boxed();
    AbortOnDropHandle::new(tokio::spawn(pods.for_each_concurrent(8, move |pod| {
        let client = client.clone();
        async move {
            if let Ok(pod) = pod {
                let api = Api::<Pod>::namespaced(client, &pod.namespace().unwrap_or_default());
                // The pod may be gone already.
                let _ = api.merge_status(&pod.name_any(), &status(true)).await;
            }
        }
    })))
}

/// Returns the patch for a pod that is ready, or else in a crash loop.
pub(super) fn status(is_ready: bool) -> Value {
    let now = Timestamp::now();
    let mut container = json!({"name": "app", "image": "app", "imageID": "app", "ready": is_ready, "started": is_ready,
        "restartCount": 0, "state": {"running": {"startedAt": now}}});
    if !is_ready {
        container["restartCount"] = json!(3);
        container["state"] = json!({"waiting": {"reason": "CrashLoopBackOff"}});
        container["lastState"] =
            json!({"terminated": {"exitCode": 1, "reason": "Error", "startedAt": now, "finishedAt": now}});
    }
    let ready = if is_ready { "True" } else { "False" };
    let conditions = [("PodScheduled", "True"), ("ContainersReady", ready), ("Ready", ready)]
        .map(|(type_, status)| json!({"type": type_, "status": status, "lastTransitionTime": now}));
    json!({"status": {"phase": "Running", "conditions": conditions, "containerStatuses": [container]}})
}
