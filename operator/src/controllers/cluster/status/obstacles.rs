//! Summarises the startup problems of unreachable nodes, so that the status says why they are down and whether a user
//! must act.

use std::time::Duration;

use confman_translate::quantity::parse_quantity;

use crate::controllers::cluster::model::{
    Observed, ObservedPod, StartupProblem, UNREACHABLE_GRACE_PERIOD, spec_replicas,
};
use crate::names::ClusterNames;

/// Any startup problem counts as permanent once the node has been unreachable for this long.
const STARTUP_TIMEOUT: Duration = Duration::from_mins(10);
/// A pod that is neither running nor explained after this long is reported. Attaching a volume can take a while.
const SLOW_START: Duration = Duration::from_secs(30);
/// No container starts with less memory than this.
const MIN_MEMORY_BYTES: f64 = 1e6;

/// Returns a message with the startup problems of all unreachable nodes, and whether any is permanent.
pub(crate) fn summarise_startup_problems(observed: &Observed) -> Option<(String, bool)> {
    let unreachable = (0..observed.nodes.len()).filter(|ordinal| observed.node_statuses[*ordinal].is_none());
    let problems = unreachable.filter_map(|ordinal| {
        let downtime = observed.unreachable_for[ordinal].unwrap_or_default();
        let problem = match &observed.pods[ordinal] {
            Some(pod) => pod_problem(observed, ordinal, pod, downtime)?,
            None => missing_pod_problem(observed, ordinal).filter(|_| downtime >= UNREACHABLE_GRACE_PERIOD)?,
        };
        let message = format!("{}: {}", observed.nodes[ordinal].pod, problem.message);
        Some((message, problem.is_permanent || downtime >= STARTUP_TIMEOUT))
    });
    let (message, is_permanent): (Vec<_>, Vec<_>) = problems.unzip();
    (!message.is_empty()).then(|| (message.join("; "), is_permanent.contains(&true)))
}

/// Returns why `pod` does not run. A field of the spec that explains it is preferred to the words of Kubernetes.
fn pod_problem(observed: &Observed, ordinal: usize, pod: &ObservedPod, downtime: Duration) -> Option<StartupProblem> {
    if pod.is_running || pod.is_terminating || downtime < UNREACHABLE_GRACE_PERIOD {
        return pod.startup_problem.clone();
    }
    if let Some(message) = find_mistake_in_spec(observed, ordinal) {
        let is_permanent = true;
        return Some(StartupProblem { message, is_permanent });
    }
    let (namespace, name) = (
        ClusterNames::for_cluster(&observed.cluster).namespace,
        &observed.nodes[ordinal].pod,
    );
    let unexplained = (downtime >= SLOW_START).then(|| StartupProblem {
        message: format!("the pod has not started: kubectl -n {namespace} describe pod {name} says why"),
        is_permanent: false,
    });
    pod.startup_problem.clone().or(unexplained)
}

fn find_mistake_in_spec(observed: &Observed, ordinal: usize) -> Option<String> {
    let spec = &observed.cluster.spec;
    let claim = observed.claims[ordinal].as_ref();
    if claim.is_some_and(|claim| claim.storage_class.is_none() && claim.volume.is_none()) {
        // The class of a bootstrapped cluster is immutable.
        let alternative = if observed.is_bootstrapped() {
            ""
        } else {
            ", or set spec.storage.storageClassName"
        };
        return Some(format!(
            "its claim gets no volume, because Kubernetes has no default StorageClass: mark one as the default{alternative}"
        ));
    }
    let memory = &spec.resources.as_ref()?.limits.get("memory")?.0;
    (parse_quantity(memory)? < MIN_MEMORY_BYTES).then(|| {
        format!("spec.resources.limits.memory is {memory}, which is less than a megabyte: write a size such as 512Mi")
    })
}

/// Returns the problem for a pod that the `StatefulSet` has not created. Only the Events of the `StatefulSet` give the
/// cause.
fn missing_pod_problem(observed: &Observed, ordinal: usize) -> Option<StartupProblem> {
    let set = observed.stateful_set.as_ref()?;
    let ClusterNames { namespace, cluster } = ClusterNames::for_cluster(&observed.cluster);
    (ordinal < spec_replicas(set)).then(|| StartupProblem {
        message: format!(
            "the pod was not created, possibly because of a quota: kubectl -n {namespace} describe statefulset \
             {cluster} says why"
        ),
        is_permanent: false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::cluster::model::ObservedClaim;
    use crate::controllers::cluster::plan::change::tests::{modified, running_cluster};

    #[test]
    fn unreachable_node_problems_become_permanent_after_timeout() {
        let problem = |is_permanent| StartupProblem {
            message: "ImagePullBackOff".to_owned(),
            is_permanent,
        };
        let summary_after = |downtime: Duration, found: Option<StartupProblem>| {
            let observed = modified(running_cluster(3, 3), |observed| {
                observed.node_statuses[2] = None;
                observed.unreachable_for[2] = Some(downtime);
                observed.pods[2].as_mut().expect("a pod").startup_problem = found;
                observed.pods[1].as_mut().expect("a pod").startup_problem = Some(problem(true));
            });
            summarise_startup_problems(&observed)
        };
        let expected = |is_permanent| Some(("demo-2: ImagePullBackOff".to_owned(), is_permanent));
        assert_eq!(summary_after(UNREACHABLE_GRACE_PERIOD, None), None);
        for is_permanent in [false, true] {
            let summary = summary_after(UNREACHABLE_GRACE_PERIOD, Some(problem(is_permanent)));
            assert_eq!(summary, expected(is_permanent));
        }
        assert_eq!(summary_after(STARTUP_TIMEOUT, Some(problem(false))), expected(true));
    }

    #[test]
    fn pod_that_never_starts_names_the_field_to_correct() {
        let summary_for = |change: &dyn Fn(&mut Observed)| {
            let mut observed = running_cluster(3, 3);
            (observed.node_statuses[2], observed.unreachable_for[2]) = (None, Some(SLOW_START));
            observed.pods[2].as_mut().expect("a pod").is_running = false;
            change(&mut observed);
            summarise_startup_problems(&observed).expect("a problem")
        };
        let with_memory = |memory: &str| {
            let resources = serde_json::json!({"limits": {"memory": memory}});
            summary_for(&|observed| {
                observed.cluster.spec.resources = serde_json::from_value(resources.clone()).expect("resources");
            })
        };
        let without_class = summary_for(&|observed| {
            observed.claims[2] = Some(ObservedClaim {
                requested_size: "1Gi".to_owned(),
                storage_class: None,
                capacity: None,
                volume: None,
                is_lost: false,
                is_prunable: false,
            });
        });
        for ((message, is_permanent), expected, needs_user) in [
            (with_memory("512Mi"), "describe pod demo-2", false),
            (with_memory("512m"), "limits.memory is 512m", true),
            (without_class, "no default StorageClass", true),
        ] {
            assert!(message.contains(expected), "{message}");
            assert_eq!(is_permanent, needs_user, "{message}");
        }
    }

    #[test]
    fn missing_pod_is_reported_with_diagnostic_command() {
        let summary_after = |downtime: Duration| {
            let observed = modified(running_cluster(3, 3), |observed| {
                let set = observed.stateful_set.as_mut().and_then(|set| set.spec.as_mut());
                set.expect("a spec").replicas = Some(3);
                (observed.node_statuses[2], observed.pods[2]) = (None, None);
                observed.unreachable_for[2] = Some(downtime);
            });
            summarise_startup_problems(&observed).map(|(what, _)| what)
        };
        assert_eq!(summary_after(Duration::ZERO), None);
        let message = summary_after(UNREACHABLE_GRACE_PERIOD).expect("a summary");
        assert!(
            message.contains("kubectl -n apps describe statefulset demo"),
            "{message}"
        );
    }
}
