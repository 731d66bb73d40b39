//! Monitors the first pods that run a change which was delivered while their workload had no replicas.

use confman_api::ids::RequestId;
use confman_api::rollout::RolloutChangeView;
use confman_api::rollout_settings::DEFAULT_SOAK;
use confman_crds::{UntestedChanges, UntestedUndo};

use super::health::{self, SOAK_POLL_INTERVAL, describe_pod};
use super::members::Member;
use super::pass::Pass;
use super::values::Exposure;
use super::{deadline, unused};
use crate::controllers::rollout::model::facts::{Pod, PodState, STALLED_POLL_INTERVAL, Step, to_duration};

const MAX_UNDOS: usize = 16;

impl Pass<'_> {
    /// Notes the changes that finish now in each workload that has no pod to test them.
    pub(super) fn remember_untested(&mut self) {
        let observed = self.observed;
        // A change that other pods have run is not undone beneath them.
        let has_tested = |change: &RolloutChangeView, member: &Member<'_>| {
            member.replicas() > 0
                && member.exposure() != Exposure::None
                && unused::may_reach(&self.own, change, &member.name)
        };
        let changes: Vec<_> = observed
            .running()
            .filter(|change| !self.members.iter().any(|member| has_tested(change, member)))
            .collect();

        for member in self
            .members
            .iter_mut()
            .filter(|member| member.exposure() != Exposure::None)
        {
            let is_installed = self.facts.workloads.contains_key(&member.name);
            let Some(workload) = member
                .workload
                .as_ref()
                .ok()
                .filter(|workload| is_installed && workload.desired == 0)
            else {
                member.status.untested = None;
                continue;
            };

            member
                .status
                .untested
                .take_if(|untested| untested.template != workload.template_digest);
            let untested = member.status.untested.get_or_insert_with(|| UntestedChanges {
                template: workload.template_digest.clone(),
                undos: Vec::new(),
            });

            for change in changes
                .iter()
                .filter(|change| unused::may_reach(&self.own, change, &member.name))
            {
                for undo in observed.state.undos.iter().filter(|undo| undo.index == change.index) {
                    let (id, digest) = (undo.id.to_string(), undo.digest.to_string());
                    untested.undos.retain(|known| known.id != id);
                    untested.undos.insert(0, UntestedUndo { id, digest });
                }
            }
            untested.undos.truncate(MAX_UNDOS);
        }
    }

    /// Reports the pods that fail on untested changes, and returns the undos of those.
    pub(super) fn monitor_untested(&mut self) -> Vec<Step> {
        let now = self.facts.now;
        let mut steps = Vec::new();
        for member in self
            .members
            .iter_mut()
            .filter(|member| member.exposure() == Exposure::None && member.status.untested.is_some())
        {
            let Ok(workload) = &member.workload else { continue };
            let soak = to_duration(member.group.soak.unwrap_or(DEFAULT_SOAK));
            let has_soaked = |pod: &Pod| pod.state == PodState::Ready && now.duration_since(pod.changed_at) >= soak;
            if workload.active_pods().any(has_soaked) {
                member.status.untested = None;
                continue;
            }

            self.actions.requeue_within(if workload.desired > 0 {
                SOAK_POLL_INTERVAL
            } else {
                STALLED_POLL_INTERVAL
            });

            let deadline = to_duration(deadline::of(member));
            let has_failed = |pod: &Pod| {
                pod.state == PodState::Crashing
                    || (health::is_unready(pod) && now.duration_since(pod.changed_at) > deadline)
            };
            let Some(failing) = workload
                .active_pods()
                .filter(|pod| has_failed(pod) || health::is_failing(pod, now))
                .min_by_key(|pod| pod.changed_at)
            else {
                continue;
            };

            let cause = format!(
                "{} failed when it first ran an untested change: {}",
                member.name,
                describe_pod(failing)
            );

            // If the pod template has changed since, the failure may be its fault.
            let is_blamed = member
                .status
                .untested
                .iter()
                .any(|untested| untested.template == workload.template_digest);
            member.status.crash_loop = Some(describe_pod(failing));
            if workload.active_pods().any(has_failed) && is_blamed && health::is_down(workload) {
                steps.extend(undo_steps(member, &cause));
            }
        }
        steps
    }
}

fn undo_steps(member: &Member<'_>, cause: &str) -> Vec<Step> {
    let undos = member.status.untested.iter().flat_map(|untested| &untested.undos);
    let to_step = |undo: &UntestedUndo| {
        Some(Step::Undo {
            id: RequestId::parse(&undo.id).ok()?,
            digest: undo.digest.clone().try_into().ok()?,
            cause: cause.to_owned(),
        })
    };
    undos.filter_map(to_step).collect()
}
