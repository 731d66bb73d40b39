//! Extracts from a pod's status why the pod does not run.

use k8s_openapi::api::core::v1::{ContainerStateWaiting, ContainerStatus, Pod};
use kube::ResourceExt as _;

use crate::controllers::cluster::model::StartupProblem;

/// Waiting reasons that every starting pod goes through.
const NORMAL_WAITING_REASONS: [&str; 2] = ["ContainerCreating", "PodInitializing"];
/// Waiting reasons that never resolve without a user's action.
const PERMANENT_WAITING_REASONS: [&str; 3] = ["ErrImageNeverPull", "InvalidImageName", "CreateContainerConfigError"];
const CRASH_LOOP_REASON: &str = "CrashLoopBackOff";

/// Returns the problem if the pod is unschedulable, or a container is crash-looping or waiting for an abnormal reason.
pub(crate) fn from_pod(pod: &Pod) -> Option<StartupProblem> {
    let status = pod.status.as_ref()?;
    let mut conditions = status.conditions.iter().flatten();
    let unscheduled = conditions.find(|condition| condition.type_ == "PodScheduled" && condition.status == "False");
    if let Some(condition) = unscheduled {
        return Some(StartupProblem {
            message: join_reason_and_message(condition.reason.as_deref(), condition.message.as_deref()),
            is_permanent: false,
        });
    }
    let init_containers = status.init_container_statuses.iter().flatten();
    let mut containers = init_containers.chain(status.container_statuses.iter().flatten());
    containers.find_map(|container| {
        let state = container.state.as_ref()?;
        match &state.waiting {
            Some(waiting) => waiting_problem(pod, container, waiting),
            // Detect a crash loop by the restart count too, because the container runs briefly between backoffs.
            None => (!container.ready && container.restart_count > 1).then(|| crash_loop_problem(pod, container)),
        }
    })
}

fn crash_loop_problem(pod: &Pod, container: &ContainerStatus) -> StartupProblem {
    let (namespace, pod, name) = (pod.namespace().unwrap_or_default(), pod.name_any(), &container.name);
    StartupProblem {
        message: format!(
            "container {name} is crash-looping: kubectl -n {namespace} logs {pod} -c {name} --previous says why"
        ),
        is_permanent: false,
    }
}

fn waiting_problem(pod: &Pod, container: &ContainerStatus, waiting: &ContainerStateWaiting) -> Option<StartupProblem> {
    let reason = waiting
        .reason
        .as_deref()
        .filter(|reason| !NORMAL_WAITING_REASONS.contains(reason))?;
    if reason == CRASH_LOOP_REASON {
        return Some(crash_loop_problem(pod, container));
    }
    Some(StartupProblem {
        message: join_reason_and_message(Some(reason), waiting.message.as_deref()),
        is_permanent: PERMANENT_WAITING_REASONS.contains(&reason),
    })
}

fn join_reason_and_message(reason: Option<&str>, message: Option<&str>) -> String {
    let parts: Vec<_> = [reason, message].into_iter().flatten().collect();
    parts.join(": ")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn problem_for_status(status: &Value) -> Option<StartupProblem> {
        let pod = json!({"metadata": {"name": "demo-0", "namespace": "apps"}, "status": status});
        from_pod(&serde_json::from_value(pod).expect("a pod"))
    }

    fn waiting(list: &str, reason: &str, message: &str) -> Option<StartupProblem> {
        let container = json!({"name": "node", "image": "x", "imageID": "", "ready": false, "restartCount": 3,
            "state": {"waiting": {"reason": reason, "message": message}}});
        problem_for_status(&json!({ list: [container] }))
    }

    #[test]
    fn pod_status_yields_startup_problem() {
        let unscheduled = json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable",
            "message": "0/3 nodes are available: 3 Insufficient memory."});
        let lines = [
            problem_for_status(&json!({"conditions": [unscheduled]})),
            waiting("containerStatuses", "ImagePullBackOff", "Back-off pulling image \"x\""),
            waiting(
                "containerStatuses",
                "InvalidImageName",
                "couldn't parse image name \"X:\"",
            ),
            waiting("containerStatuses", "CrashLoopBackOff", "back-off 5m0s"),
            waiting("initContainerStatuses", "CrashLoopBackOff", "back-off 5m0s"),
            waiting("containerStatuses", "ContainerCreating", ""),
            problem_for_status(
                &json!({"containerStatuses": [{"name": "node", "image": "x", "imageID": "", "ready": false, "restartCount": 3,
                "state": {"running": {}}}]}),
            ),
            problem_for_status(&json!({"conditions": [{"type": "PodScheduled", "status": "True"}]})),
        ];
        let line = |found: &Option<StartupProblem>| match found {
            Some(problem) if problem.is_permanent => format!("lasting: {}", problem.message),
            Some(problem) => problem.message.clone(),
            None => "nothing".to_owned(),
        };
        insta::assert_snapshot!(lines.iter().map(line).collect::<Vec<_>>().join("\n"));
    }
}
