//! Why a pod does not run, according to its status.

use k8s_openapi::api::core::v1::{ContainerStateWaiting, ContainerStatus, Pod};
use kube::ResourceExt as _;

use crate::controllers::cluster::model::Obstacle;

/// What containers wait for in every pod that starts.
const USUAL: [&str; 2] = ["ContainerCreating", "PodInitializing"];
/// What waiting does not help against.
const LASTING: [&str; 3] = ["ErrImageNeverPull", "InvalidImageName", "CreateContainerConfigError"];
/// A container that ended is started again, each time later.
const CRASHES: &str = "CrashLoopBackOff";

/// What Kubernetes says of a pod that has no place, or whose containers wait for more than usual.
pub(crate) fn of(pod: &Pod) -> Option<Obstacle> {
    let status = pod.status.as_ref()?;
    let mut conditions = status.conditions.iter().flatten();
    let unplaced = conditions.find(|condition| condition.type_ == "PodScheduled" && condition.status == "False");
    if let Some(condition) = unplaced {
        return Some(Obstacle {
            what: said(condition.reason.as_deref(), condition.message.as_deref()),
            is_lasting: false,
        });
    }
    let first = status.init_container_statuses.iter().flatten();
    let mut containers = first.chain(status.container_statuses.iter().flatten());
    containers.find_map(|container| {
        let state = container.state.as_ref()?;
        match &state.waiting {
            Some(waiting) => waits_for(pod, container, waiting),
            // Between two pauses it runs for a moment.
            None => (!container.ready && container.restart_count > 1).then(|| crashes(pod, container)),
        }
    })
}

fn crashes(pod: &Pod, container: &ContainerStatus) -> Obstacle {
    let (namespace, pod, name) = (pod.namespace().unwrap_or_default(), pod.name_any(), &container.name);
    Obstacle {
        what: format!(
            "container {name} is crash-looping: kubectl -n {namespace} logs {pod} -c {name} --previous says why"
        ),
        is_lasting: false,
    }
}

fn waits_for(pod: &Pod, container: &ContainerStatus, waiting: &ContainerStateWaiting) -> Option<Obstacle> {
    let reason = waiting.reason.as_deref().filter(|reason| !USUAL.contains(reason))?;
    if reason == CRASHES {
        return Some(crashes(pod, container));
    }
    Some(Obstacle {
        what: said(Some(reason), waiting.message.as_deref()),
        is_lasting: LASTING.contains(&reason),
    })
}

fn said(reason: Option<&str>, message: Option<&str>) -> String {
    let said: Vec<_> = [reason, message].into_iter().flatten().collect();
    said.join(": ")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn seen(status: &Value) -> Option<Obstacle> {
        let pod = json!({"metadata": {"name": "demo-0", "namespace": "apps"}, "status": status});
        of(&serde_json::from_value(pod).expect("a pod"))
    }

    fn waiting(list: &str, reason: &str, message: &str) -> Option<Obstacle> {
        let container = json!({"name": "node", "image": "x", "imageID": "", "ready": false, "restartCount": 3,
            "state": {"waiting": {"reason": reason, "message": message}}});
        seen(&json!({ list: [container] }))
    }

    #[test]
    fn what_kubernetes_says_of_a_pod_that_does_not_run_is_repeated() {
        let unplaced = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable",
            "message": "0/3 nodes are available: 3 Insufficient memory."});
        let lines = [
            seen(&json!({"conditions": [unplaced]})),
            waiting("containerStatuses", "ImagePullBackOff", "Back-off pulling image \"x\""),
            waiting(
                "containerStatuses",
                "InvalidImageName",
                "couldn't parse image name \"X:\"",
            ),
            waiting("containerStatuses", "CrashLoopBackOff", "back-off 5m0s"),
            waiting("initContainerStatuses", "CrashLoopBackOff", "back-off 5m0s"),
            waiting("containerStatuses", "ContainerCreating", ""),
            seen(
                &json!({"containerStatuses": [{"name": "node", "image": "x", "imageID": "", "ready": false, "restartCount": 3,
                "state": {"running": {}}}]}),
            ),
            seen(&json!({"conditions": [{"type": "PodScheduled", "status": "True"}]})),
        ];
        let line = |found: &Option<Obstacle>| match found {
            Some(Obstacle { what, is_lasting: true }) => format!("lasting: {what}"),
            Some(Obstacle {
                what,
                is_lasting: false,
            }) => what.clone(),
            None => "nothing".to_owned(),
        };
        insta::assert_snapshot!(lines.iter().map(line).collect::<Vec<_>>().join("\n"));
    }
}
