//! Limits evictions to what a workload's own update strategy would take away. The Eviction API honours only budgets.
//!
//! For example, a Deployment of four replicas with `maxUnavailable: 1` must keep three pods serving, so one is *spare*
//! while all four are ready. A *lost pod* is on a node that has stopped reporting. `workload.replicas()` leaves those
//! out, and `lost_places` is how many it has left out.

use super::Restarts;
use crate::controllers::rollout::model::facts::{Pod, PodState};
use crate::controllers::rollout::plan::health::describe_pod;
use crate::controllers::rollout::plan::values::Source;

pub(super) fn is_serving(pod: &Pod) -> bool {
    pod.state == PodState::Ready && !pod.is_lost
}

impl Restarts<'_> {
    fn serving(&self) -> usize {
        self.workload.active_pods().filter(|pod| is_serving(pod)).count()
    }

    /// The number of replicas against which spare pods are counted, so that a lost pod counts as unavailable.
    ///
    /// It does not count for a program that reloads. Plain Kubernetes would give that a new file even while a node is
    /// lost, so the loss must not block the change.
    fn declared_replicas(&self) -> usize {
        self.workload.replicas() + if self.reloads() { 0 } else { self.workload.lost_places }
    }

    /// Whether this is an urgent change or an undo. A program that reloads needs no restart for an undo.
    pub(super) fn is_pressing(&self) -> bool {
        self.observed.is_urgent() || (self.status.returning && !self.reloads())
    }

    /// How many serving pods may be evicted now.
    ///
    /// An ordinary change may take as many as `maxUnavailable` allows, where 0 counts as 1, but never the last one. An
    /// urgent change or an undo may take all but one.
    pub(super) fn spare_pods(&self) -> usize {
        let declared = self.declared_replicas();
        let needed = if self.is_pressing() {
            // Only an eviction can replace the single pod of an Argo `Rollout`.
            usize::from(self.can_roll() || declared > 1)
        } else {
            let allowed = self.workload.max_unavailable.unwrap_or(declared).max(1);
            declared.saturating_sub(allowed).max(1)
        };
        self.serving().saturating_sub(needed)
    }

    /// Whether the canary should be the first pod of a rolling restart, which adds it before a healthy pod goes.
    ///
    /// This is for a workload with `maxUnavailable: 0` whose pods all serve. The restart also replaces the other pods,
    /// so it is not used for an urgent change, which has no time for that, or for a program that reloads and needs no
    /// restart.
    pub(super) fn should_surge(&self) -> bool {
        let workload = self.workload;
        // With a `maxSurge` above 1, Kubernetes would go on replacing pods beside an unready canary.
        let can_roll = self.can_roll() && workload.update_blocker.is_none() && workload.max_surge <= 1;
        // Only with copies do the other new pods keep the last good values.
        let can_surge = can_roll && self.values.source == Source::Copies;
        let is_whole = self.serving() >= self.declared_replicas();
        workload.max_unavailable == Some(0) && can_surge && is_whole && !self.observed.is_urgent() && !self.reloads()
    }

    /// Says why no pod is spare, and how to go on.
    pub(super) fn describe_shortage(&self) -> String {
        let advice = match (
            self.workload.lost.first(),
            self.workload.active_pods().find(|pod| !is_serving(pod)),
        ) {
            (Some(lost), _) => format!(
                "Pod {} is on a lost node. Restore that node, or delete the Node",
                lost.name
            ),
            (None, Some(unready)) => format!("It goes on once all are ready; {}", describe_pod(unready)),
            (None, None) => "Add a replica, or delete a pod yourself".to_owned(),
        };
        format!(
            "no pod can be replaced while {} of {} serve. {advice}",
            self.serving(),
            self.declared_replicas()
        )
    }
}
