//! Plans the pod replacements of a cluster below the floor, and says what such a cluster waits for.
//!
//! A new node serves nothing until every member supports the floor, so a rolling update would only lose readers one node
//! at a time. Instead, a rolling update replaces one pod, which shows whether the image runs and is new enough. The others
//! then follow at once, but only when every pod answers: the version cannot rise without one, and the old nodes serve
//! readers meanwhile. Nothing is recorded, so each reconcile continues from the pods and their nodes' releases.

use confman_api::cluster_version::MIN_SERVING_VERSION;

use super::{pods, recovery};
use crate::controllers::cluster::members::has_quorum;
use crate::controllers::cluster::model::{ClusterPhase, NodeLoss, Observed, PendingChange};
use crate::controllers::cluster::resources::settings;
use crate::floor;
use crate::reason::{Cause, Reason};

/// Returns the change to the running pods of a cluster below the floor. `rolling_update` is what would apply above it.
pub(super) fn replace_pods(observed: &Observed, rolling_update: Option<PendingChange>) -> Option<PendingChange> {
    match updated_release(observed) {
        Some(release) if floor::is_supported_by(release) => replace_remaining_pods(observed, release),
        // These nodes raise the version by themselves, and a new one would serve nothing until then.
        _ if oldest_release(observed).is_none_or(floor::is_supported_by) => None,
        // The image is another old release, which must not reach more pods.
        Some(release) if is_newer_than_a_node(release, observed) => None,
        // The first pod, a reverted image, or other settings for the old release, such as those for a backup.
        Some(_) | None => rolling_update,
    }
}

/// Replaces the outdated pods, now that a pod with the current settings runs `release`, which supports the floor.
fn replace_remaining_pods(observed: &Observed, release: &str) -> Option<PendingChange> {
    let (terminating, outdated) = pods::outdated_pods(observed);
    if (outdated.is_empty() && terminating.is_empty()) || recovery::quorum_loss_phase(observed).is_some() {
        return None;
    }
    let change = |operations, detail: &str| {
        let message = format!("spec.image runs release {release}; {detail}");
        Some(PendingChange::new(Reason::ColdStart, operations, message))
    };
    if !pods::is_template_current(observed) {
        return change(Vec::new(), "the StatefulSet is being updated");
    }

    let is_up = |ordinal: usize| {
        let is_present = observed.pods[ordinal].as_ref().is_some_and(|pod| !pod.is_terminating);
        is_present && observed.node_statuses[ordinal].is_some()
    };
    // A lost volume is replaced only with a quorum, which old and new nodes may be unable to form together.
    let is_awaited = |ordinal: &usize| !is_up(*ordinal) && observed.node_losses[*ordinal] != Some(NodeLoss::VolumeLost);
    let awaited = (0..observed.nodes.len()).filter(is_awaited);
    let awaited: Vec<_> = awaited.map(|ordinal| observed.nodes[ordinal].pod.as_str()).collect();

    let is_mixed = oldest_release(observed).is_some_and(|oldest| !floor::is_supported_by(oldest));
    let spares_serving_pods = !is_mixed || !awaited.is_empty();
    // `pods::replace_idle_pods` takes those that do not run.
    let running = outdated.iter().filter(|(_, pod)| pod.is_running);
    let replaced = running.filter(|(ordinal, _)| !(spares_serving_pods && is_up(*ordinal)));
    let operations = replaced.map(|(ordinal, pod)| pods::replace_operation(observed, *ordinal, pod));
    if !awaited.is_empty() {
        change(operations.collect(), &format!("waiting for {}", awaited.join(", ")))
    } else if is_mixed {
        let detail = "the other pods are replaced at once, and nothing can be read until they are back";
        change(operations.collect(), detail)
    } else {
        None
    }
}

/// Returns why a bootstrapped cluster is not known to have reached the floor.
pub(crate) fn phase(observed: &Observed) -> Option<ClusterPhase> {
    if !observed.is_below_floor() {
        let is_unknown = observed.cluster_version.is_none() && has_quorum(&observed.node_statuses);
        let cause = Reason::NodesStarting.with("the nodes do not report their cluster version yet");
        return is_unknown.then_some(ClusterPhase::Changing(cause));
    }
    if let Some(cause) = old_image_cause(observed) {
        return Some(ClusterPhase::Stalled(cause));
    }
    let oldest = oldest_release(observed)?;
    let message = if floor::is_supported_by(oldest) {
        format!(
            "the cluster version is below {MIN_SERVING_VERSION}. The nodes raise it once every member answers, and those \
             of an earlier release only after their rollback window, an hour by default. Until then, no changes are \
             delivered, and no healthy pod is replaced"
        )
    } else {
        format!(
            "nodes of release {oldest} do not support cluster version {MIN_SERVING_VERSION}, so no changes are \
             delivered until their pods are replaced"
        )
    };
    Some(ClusterPhase::Changing(Reason::ClusterVersionTooOld.with(message)))
}

/// Returns the step for a user to take, if a pod shows that `spec.image` does not support the floor.
pub(super) fn old_image_cause(observed: &Observed) -> Option<Cause> {
    let release = updated_release(observed).filter(|release| !floor::is_supported_by(release))?;
    let own = env!("CARGO_PKG_VERSION");
    let problem = format!("the nodes' image is release {release}, which lacks cluster version {MIN_SERVING_VERSION}");
    Some(Reason::ClusterVersionTooOld.with(if observed.is_bootstrapped() {
        format!(
            "{problem}. Applications can still read, but no changes are delivered. Take a backup, \
             then set spec.image to release {own}; reads stop while the pods restart together: \
             docs/operations/upgrading.md"
        )
    } else {
        format!("{problem}. Set spec.image to release {own}")
    }))
}

/// Returns the newest release among the nodes whose pod has the current settings.
fn updated_release(observed: &Observed) -> Option<&str> {
    let digest = Some(settings::digest(&observed.cluster.spec));
    let nodes = observed.pods.iter().zip(&observed.node_statuses);
    let releases = nodes.filter_map(|(pod, status)| {
        let is_updated = pod.as_ref()?.settings_digest == digest;
        is_updated.then_some(status.as_ref()?.version.as_str())
    });
    releases.max_by_key(|release| floor::parse_release(release))
}

fn oldest_release(observed: &Observed) -> Option<&str> {
    observed.releases().min_by_key(|release| floor::parse_release(release))
}

fn is_newer_than_a_node(release: &str, observed: &Observed) -> bool {
    let release = floor::parse_release(release);
    observed.releases().any(|other| floor::parse_release(other) < release)
}

#[cfg(test)]
mod tests;
