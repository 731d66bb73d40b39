//! Turns the restarts and evictions in a workload's status into the writes that are safe now.
//!
//! `status.annotation` is the value that the pod template should have during a rolling restart, and `good_annotation`
//! the one from when the pods last had only good values. `status.evicting` lists single pods to replace.
//! `status.outdated` lists the pods of an Argo `Rollout`, which is restarted by evictions alone (`can_roll` is false).

use std::cmp::Reverse;

use confman_crds::WorkloadKind;

use super::capacity::is_serving;
use super::{EVICTION_DIVISOR, Restarts};
use crate::controllers::rollout::model::facts::{Pod, PodState, Step};
use crate::controllers::rollout::plan::health::is_failing;
use crate::controllers::rollout::plan::values::Source;

impl Restarts<'_> {
    /// Returns the patch of the pod template if that is due, and otherwise the deletion of a stuck pod and the
    /// evictions. Pods wait for the patch, since their replacements would have the old template.
    pub(super) fn steps(&self) -> Vec<Step> {
        if let Some(annotation) = &self.status.annotation
            && self.workload.restart_annotation.as_ref() != Some(annotation)
        {
            return vec![Step::Restart {
                workload: self.name.clone(),
                uid: self.workload.uid.clone(),
                restart_annotation: annotation.clone(),
            }];
        }
        let deletion = self.find_stuck_pod().map(|pod| Step::DeletePod {
            workload: self.name.clone(),
            name: pod.name.clone(),
            uid: pod.uid.clone(),
        });
        let evictions = self
            .pods_to_evict(self.spare_pods())
            .into_iter()
            .map(|pod| Step::Evict {
                workload: self.name.clone(),
                name: pod.name.clone(),
                uid: pod.uid.clone(),
            });
        deletion.into_iter().chain(evictions).collect()
    }

    /// Says why evictions that are due must wait, unless a pod is on its way.
    pub(super) fn find_shortage(&self) -> Option<String> {
        let is_changing =
            |pod: &Pod| matches!(pod.state, PodState::Starting | PodState::Terminating) && !is_failing(pod, self.now);
        let is_short = self.spare_pods() == 0 && !self.pods_to_evict(1).is_empty();
        (is_short && !self.workload.pods().iter().any(is_changing)).then(|| self.describe_shortage())
    }

    /// Whether `pod` is a replacement that was scheduled onto a lost node, where it holds up a restart or canary.
    fn is_stranded(&self, pod: &Pod) -> bool {
        let is_awaited = self.is_rolling() || pod.is_in(&self.status.exposed);
        pod.is_lost
            && pod.started_at.is_none()
            && is_awaited
            && self.replaces_lost_pods()
            && self.observed.plan.has_restart_stage()
    }

    /// Whether evicting a lost pod gets it replaced. Such a pod never finishes terminating, and only a `ReplicaSet`
    /// does not wait for that.
    pub(super) fn replaces_lost_pods(&self) -> bool {
        matches!(self.name.kind, WorkloadKind::Deployment | WorkloadKind::Rollout)
    }

    /// Whether the workload would create `pod` again at once, which an ordered `StatefulSet` does only while all lower
    /// ordinals are ready.
    pub(super) fn is_recreated(&self, pod: &Pod) -> bool {
        let mut unready = self
            .workload
            .pods()
            .iter()
            .filter(|other| !other.is_ready)
            .chain(&self.workload.lost);
        !self.workload.is_ordered || unready.all(|other| other.ordinal() >= pod.ordinal())
    }

    /// Whether a replacement gets the new restart annotation. Until the workload's controller has observed the new
    /// template, it would recreate a pod unchanged.
    fn is_rolling(&self) -> bool {
        self.status.annotation.is_some()
            && self.workload.is_generation_observed
            && self.workload.update_blocker.is_none()
    }

    /// Returns the pods to evict now: every due pod that serves no traffic, and at most `max_serving` of those that do.
    ///
    /// A pod is due if the status lists it for replacement, or if it stops a rolling restart or a canary from going on.
    /// Ready pods are evicted only as fast as their replacements start or, if those get new values, become ready.
    fn pods_to_evict(&self, max_serving: usize) -> Vec<&Pod> {
        let workload = self.workload;
        // One lost pod can use up all that these kinds may have unavailable, which stops their rolling restart.
        let is_stalled = self.is_rolling() && !workload.lost.is_empty() && self.name.kind != WorkloadKind::Deployment;
        let is_outdated = |pod: &Pod| {
            let is_left_over = is_stalled && !pod.is_lost && pod.restart_annotation != self.status.annotation;
            pod.is_in(&self.status.outdated) || (is_left_over && self.is_recreated(pod))
        };

        // A `StatefulSet` rolls no further while a pod is unready, even if new values would cure that pod.
        let holds_up = |pod: &Pod| {
            let is_unwell = is_failing(pod, self.now)
                || pod.state == PodState::LostReadiness
                || (!pod.is_ready && self.values.copied_for(pod).is_some());
            // A container that crashes gets shared values by itself. Only a stage with `restart` has the role to evict.
            let needs_eviction = self.values.source == Source::Copies
                || (self.observed.plan.has_restart_stage() && pod.state != PodState::Crashing);
            let is_old = self.is_rolling() && pod.restart_annotation != self.status.annotation;
            is_old
                && is_unwell
                && self.name.kind == WorkloadKind::StatefulSet
                && needs_eviction
                && self.find_stuck_pod().is_none()
        };

        // Pace the evictions: at most a tenth of the replicas, rounded up, may be missing or starting at a time. While
        // outdated pods remain, their replacements get new values, so an unready or crashing pod counts as missing too.
        let needs_readiness = workload.active_pods().any(is_outdated);
        let is_starting = |pod: &Pod| match pod.state {
            PodState::Waiting | PodState::Starting => self.is_recent(pod.created_at),
            PodState::LostReadiness | PodState::Crashing => needs_readiness,
            PodState::Ready | PodState::Evicted | PodState::Terminating => false,
        };
        let mut present = workload.active_pods().filter(|pod| !is_starting(pod)).count();
        if !self.can_roll() {
            // The pods beyond its replicas may be a preview, which serves no traffic.
            present = present.min(workload.replicas().saturating_sub(workload.pods().len() - present));
        }
        let mut spare = (present + workload.replicas().div_ceil(EVICTION_DIVISOR)).saturating_sub(workload.replicas());
        spare = spare.min(max_serving);

        // Unready pods go first, and then those with the highest ordinals.
        let mut due: Vec<_> = workload
            .undeleted_pods()
            .filter(|pod| {
                pod.is_in(&self.status.evicting) || is_outdated(pod) || holds_up(pod) || self.is_stranded(pod)
            })
            .collect();
        due.sort_by_key(|pod| (pod.is_ready, Reverse(pod.ordinal())));

        let mut evicted = Vec::new();
        for pod in due {
            // A pod that does not serve always goes, but uses up the allowance of those that do, unless it is lost.
            if !is_serving(pod) || spare > 0 {
                spare = spare.saturating_sub(usize::from(!pod.is_lost));
                evicted.push(pod);
            }
        }
        evicted
    }

    /// Finds an unready pod of an abandoned restart, for which its `StatefulSet` would wait forever.
    fn find_stuck_pod(&self) -> Option<&Pod> {
        let status = &*self.status;
        // Its annotation is neither empty, nor that of this restart, nor that of the last good values.
        let is_abandoned = |pod: &Pod| {
            ![&Some(String::new()), &status.annotation, &status.good_annotation].contains(&&pod.restart_annotation)
        };
        let stuck = self
            .workload
            .active_pods()
            .find(|pod| !pod.is_ready && is_abandoned(pod));
        stuck.filter(|_| self.is_rolling() && self.name.kind == WorkloadKind::StatefulSet)
    }
}
