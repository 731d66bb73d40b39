//! Why nodes do not answer, as Kubernetes says it of their pods: nobody should wait for one that cannot start.

use std::time::Duration;

use crate::controllers::cluster::model::{Observed, Obstacle, SILENT, replicas};
use crate::names::Names;

/// After so long, waiting does not help against anything else either.
const PATIENCE: Duration = Duration::from_mins(10);

/// What keeps nodes from answering, and whether it stays until somebody changes something; none where nothing is known.
pub(crate) fn in_the_way(observed: &Observed) -> Option<(String, bool)> {
    let silent = (0..observed.nodes.len()).filter(|ordinal| observed.answers[*ordinal].is_none());
    let found = silent.filter_map(|ordinal| {
        let silence = observed.silent[ordinal].unwrap_or_default();
        let obstacle = match &observed.pods[ordinal] {
            Some(pod) => pod.obstacle.clone()?,
            None => not_made(observed, ordinal).filter(|_| silence >= SILENT)?,
        };
        let what = format!("{}: {}", observed.nodes[ordinal].pod, obstacle.what);
        Some((what, obstacle.is_lasting || silence >= PATIENCE))
    });
    let (what, is_lasting): (Vec<_>, Vec<_>) = found.unzip();
    (!what.is_empty()).then(|| (what.join("; "), is_lasting.contains(&true)))
}

/// A pod that should be there: only Events tell why it is not.
fn not_made(observed: &Observed, ordinal: usize) -> Option<Obstacle> {
    let set = observed.stateful_set.as_ref()?;
    let Names { namespace, cluster } = Names::of(&observed.cluster);
    (ordinal < replicas(set)).then(|| Obstacle {
        what: format!(
            "the pod was not created, possibly because of a quota: kubectl -n {namespace} describe statefulset {cluster} says why"
        ),
        is_lasting: false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::cluster::plan::change::tests::{cluster, with};

    #[test]
    fn only_nodes_that_do_not_answer_have_something_in_the_way_and_after_a_while_it_lasts() {
        let obstacle = |is_lasting| Obstacle {
            what: "ImagePullBackOff".to_owned(),
            is_lasting,
        };
        let silent = |silence: Duration, found: Option<Obstacle>| {
            let observed = with(cluster(3, 3), |observed| {
                observed.answers[2] = None;
                observed.silent[2] = Some(silence);
                observed.pods[2].as_mut().expect("a pod").obstacle = found;
                observed.pods[1].as_mut().expect("a pod").obstacle = Some(obstacle(true));
            });
            in_the_way(&observed)
        };
        let said = |is_lasting| Some(("demo-2: ImagePullBackOff".to_owned(), is_lasting));
        assert_eq!(silent(SILENT, None), None);
        assert_eq!(silent(SILENT, Some(obstacle(false))), said(false));
        assert_eq!(silent(SILENT, Some(obstacle(true))), said(true));
        assert_eq!(silent(PATIENCE, Some(obstacle(false))), said(true));
    }

    #[test]
    fn a_pod_that_is_not_made_is_told_with_the_command_that_says_why() {
        let without = |silence: Duration| {
            let observed = with(cluster(3, 3), |observed| {
                let set = observed.stateful_set.as_mut().and_then(|set| set.spec.as_mut());
                set.expect("a spec").replicas = Some(3);
                (observed.answers[2], observed.pods[2]) = (None, None);
                observed.silent[2] = Some(silence);
            });
            in_the_way(&observed).map(|(what, _)| what)
        };
        assert_eq!(without(Duration::ZERO), None);
        let told = without(SILENT).expect("it is told");
        assert!(told.contains("kubectl -n apps describe statefulset demo"), "{told}");
    }
}
