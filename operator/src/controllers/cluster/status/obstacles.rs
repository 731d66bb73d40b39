//! Summarises the startup problems of unreachable nodes, so that the status says why they are down and whether a user
//! must act.

use std::time::Duration;

use crate::controllers::cluster::model::{Observed, StartupProblem, UNREACHABLE_GRACE_PERIOD, spec_replicas};
use crate::names::ClusterNames;

/// Any startup problem counts as permanent once the node has been unreachable for this long.
const STARTUP_TIMEOUT: Duration = Duration::from_mins(10);

/// Returns a message with the startup problems of all unreachable nodes, and whether any is permanent.
pub(crate) fn summarise_startup_problems(observed: &Observed) -> Option<(String, bool)> {
    let unreachable = (0..observed.nodes.len()).filter(|ordinal| observed.node_statuses[*ordinal].is_none());
    let problems = unreachable.filter_map(|ordinal| {
        let downtime = observed.unreachable_for[ordinal].unwrap_or_default();
        let problem = match &observed.pods[ordinal] {
            Some(pod) => pod.startup_problem.clone()?,
            None => missing_pod_problem(observed, ordinal).filter(|_| downtime >= UNREACHABLE_GRACE_PERIOD)?,
        };
        let message = format!("{}: {}", observed.nodes[ordinal].pod, problem.message);
        Some((message, problem.is_permanent || downtime >= STARTUP_TIMEOUT))
    });
    let (message, is_permanent): (Vec<_>, Vec<_>) = problems.unzip();
    (!message.is_empty()).then(|| (message.join("; "), is_permanent.contains(&true)))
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
