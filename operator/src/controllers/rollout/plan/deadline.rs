//! Decides how long a pod that has a change may take to become ready.

use confman_api::ids::Period;
use confman_api::rollout_settings::DEFAULT_HEALTH_DEADLINE;
use confman_crds::WorkloadKind;

use super::members::Member;
use super::values::Exposure;
use crate::controllers::rollout::model::facts::PodState;

const MIN_SECONDS: u32 = 60;
/// A canary may take this many times as long as its slowest sibling.
const MARGIN: u32 = 3;

pub(super) fn of(member: &Member<'_>) -> Period {
    member
        .group
        .health
        .deadline
        .or_else(|| from_siblings(member))
        .unwrap_or(DEFAULT_HEALTH_DEADLINE)
}

/// The siblings say nothing about a pod that has another template, or data of its own to load.
fn from_siblings(member: &Member<'_>) -> Option<Period> {
    let workload = member.workload.as_ref().ok()?;
    let is_restarted_canary = member.values.as_ref()?.exposure == Exposure::Selected;
    let has_same_template =
        member.status.template.as_ref() == Some(&workload.template_digest) && !member.status.was_updating;
    if !is_restarted_canary || !has_same_template || member.name.kind == WorkloadKind::StatefulSet {
        return None;
    }
    let mut slowest = None;
    for pod in workload.active_pods().filter(|pod| pod.state == PodState::Ready) {
        let began_at = if workload.has_init_containers {
            pod.created_at
        } else {
            pod.started_at?
        };
        slowest = slowest.max(Some(
            u32::try_from(pod.changed_at.duration_since(began_at).as_secs()).ok()?,
        ));
    }
    let seconds = slowest?
        .saturating_mul(MARGIN)
        .max(workload.declared_start_seconds)
        .max(MIN_SECONDS);
    Some(Period::from_secs(seconds).min(DEFAULT_HEALTH_DEADLINE))
}
