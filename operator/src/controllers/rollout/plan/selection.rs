//! Chooses the pods that the nodes serve the running changes to, and tracks who has fetched them.
//!
//! This concerns pods that read over HTTP. A member's `quota` is how many of its pods the stages so far ask for. A pod
//! is *selected* once the nodes list it in the attempt. If the workload polls or watches, `member.live` is not `None`
//! and any running pod will do. If it reads only at start-up, the restart planner chooses new pods and lists them as
//! exposed, and this module passes those on.

use std::collections::BTreeMap;

use confman_api::principal::PrincipalKind;
use confman_api::rollout::{AttemptView, RolloutReaderView, SelectedPod};
use confman_api::rollout_settings::CheckRule;
use confman_crds::ReaderProgress;
use confman_translate::reader_rollout::PODS_PLACEHOLDER;
use jiff::{SignedDuration, Timestamp};

use super::members::Member;
use super::pod_names::pod_pattern;
use super::values::Exposure;
use crate::controllers::rollout::model::facts::{Pod, PodState};
use crate::controllers::rollout::model::groups::Group;
use crate::controllers::rollout::model::observed::Observed;

/// A terminating pod still runs, so it keeps its place for this long before another pod is chosen.
const MAX_TERMINATION: SignedDuration = SignedDuration::from_mins(1);
pub(super) const UNKNOWN_POD_HINT: &str = "A pod must poll or watch, or its stage needs restart: true. It must read with \
    its ServiceAccount token or from its own address. Behind a proxy or service mesh, use the token, or select readers \
    instead of pods. An Azure client must watch all keys, unless the change includes its sentinel key";

/// Returns the pods that the stages so far should have. Selected pods stay while they exist; new ones are healthy readers
/// if there are any, so that a failure can be blamed on the change.
pub(super) fn select(observed: &Observed<'_>, members: &[Member<'_>], now: Timestamp) -> Vec<SelectedPod> {
    let mut selected = Vec::new();
    for member in members {
        let is_candidate = |pod: &&Pod| match pod.state {
            // Only exposed pods need a selection here, and not even those if they get their values from a `ConfigMap`.
            _ if member.live == Exposure::None => member.is_exposed(pod) && !member.reads_config_map(),
            PodState::Terminating => {
                observed.is_selected(pod)
                    && !observed.is_urgent()
                    && now.duration_since(pod.changed_at) < MAX_TERMINATION
            }
            // It cannot run, so it may keep a place but gets no new one.
            PodState::Waiting => observed.is_selected(pod),
            PodState::Starting | PodState::Ready | PodState::LostReadiness | PodState::Crashing | PodState::Evicted => {
                true
            }
        };
        let mut pods: Vec<_> = member.pods().iter().filter(is_candidate).collect();
        // False sorts first: selected pods, then ready ones, then known readers, then those that have never restarted.
        pods.sort_by_cached_key(|pod| {
            let is_unknown = observed.reads_of(pod).next().is_none();
            (
                !observed.is_selected(pod),
                pod.state != PodState::Ready,
                is_unknown,
                pod.last_exit.is_some(),
                &pod.name,
            )
        });
        selected.extend(pods.into_iter().take(member.quota).map(|pod| SelectedPod {
            name: pod.name.clone(),
            uid: pod.uid.clone(),
            addresses: pod.addresses.clone(),
        }));
    }
    selected.sort_by(|one, other| one.name.cmp(&other.name));
    selected
}

/// Whether a selected pod has other addresses than those by which the nodes know it.
pub(super) fn has_new_address(attempt: &AttemptView, pod: &Pod) -> bool {
    let mut known = attempt.pods.iter().filter(|known| known.uid == pod.uid);
    !pod.addresses.is_empty() && known.any(|known| known.addresses != pod.addresses)
}

/// Records in `own` which readers have fetched the changes, because the nodes forget that when they restart. Returns
/// the readers that have not fetched them yet.
pub(super) fn record_fetches(
    observed: &Observed<'_>,
    attempt: &AttemptView,
    members: &[Member<'_>],
    own: &mut ReaderProgress,
) -> Vec<String> {
    let known = std::mem::take(&mut own.fetched);
    let mut unfetched = Vec::new();
    for member in members {
        // Whether the stage waits for this pod to read the changes.
        let is_due = |pod: &&Pod| {
            let polls = member.is_polling && (member.live == Exposure::All || observed.is_selected(pod));
            polls || (member.is_exposed(pod) && !member.reads_config_map())
        };
        for pod in member.pods().iter().filter(is_due) {
            // A selected pod with a new address must fetch again, since the nodes may no longer recognise it.
            let is_known = pod.is_in(&known) && (attempt.is_for_everyone || !has_new_address(attempt, pod));
            if is_known || observed.reads_of(pod).any(|read| read.has_changes) {
                own.fetched.push(pod.short_uid());
            } else if pod.state != PodState::Terminating && !pod.is_in(&own.excluded) {
                unfetched.push(format!("pod {}", pod.name));
            }
        }

        let selected = member
            .pods()
            .iter()
            .filter(|pod| observed.is_selected(pod) && pod.state != PodState::Terminating);
        // The activation of a standby change does not wait for a workload that was already down.
        let is_down = member.status.was_down && observed.tests_only_activations();
        if member.live == Exposure::Selected && selected.count() < member.quota && !is_down {
            unfetched.push("a pod that is not running yet".to_owned());
        }
    }

    // A stage can also select subjects, such as a `ServiceAccount` or a group. Each needs one read with the changes.
    let stage = observed
        .position()
        .and_then(|position| observed.plan.reader_stage(position));
    for subject in stage.iter().flat_map(|stage| &stage.readers) {
        let name = subject.to_string();
        // The nodes do not record a reader's groups. A reader that has the changes, but is not selected as a pod or by
        // name, is therefore taken to be a member of the group.
        let is_member = |reader: &RolloutReaderView| {
            let is_selected_pod = attempt.pods.iter().any(|pod| reader.pod.as_ref() == Some(&pod.name));
            subject.kind == PrincipalKind::Group && !is_selected_pod && !attempt.readers.contains(&reader.principal)
        };
        let mut readers = observed.state.view.readers.iter().filter(|reader| reader.has_changes);
        if known.contains(&name) || readers.any(|reader| reader.principal == name || is_member(reader)) {
            own.fetched.push(name);
        } else {
            unfetched.push(name);
        }
    }

    unfetched
}

/// Returns the checks of `groups`. In `spec.rollout`, `$pods` stands for the chosen pods of each workload that
/// `is_narrowed`, and for all pods of the others.
pub(super) fn resolve_checks<'g>(
    observed: &Observed<'_>,
    groups: impl Iterator<Item = &'g Group>,
    members: &[Member<'_>],
    is_narrowed: impl Fn(&Member<'_>) -> bool,
) -> BTreeMap<String, CheckRule> {
    let mut checks = BTreeMap::new();
    for group in groups {
        let mut patterns = Vec::new();
        for member in members.iter().filter(|member| group.workloads.contains(&member.name)) {
            if is_narrowed(member) {
                let chosen = member
                    .pods()
                    .iter()
                    .filter(|pod| observed.is_selected(pod) || member.is_exposed(pod));
                // Brackets escape a dot in every kind of PromQL string.
                patterns.extend(chosen.map(|pod| pod.name.replace('.', "[.]")));
            } else {
                patterns.push(pod_pattern(&member.name));
            }
        }
        for (name, rule) in &group.health.checks {
            let mut rule = rule.clone();
            if group.readers().is_some() {
                rule.query = rule.query.replace(PODS_PLACEHOLDER, &patterns.join("|"));
            }
            // Stages share a check with the same name and rule. Different rules of one name get the stage added to it.
            let names = [name.clone(), format!("{name} of {}", group.name)];
            let free = names
                .into_iter()
                .find(|name| checks.get(name).is_none_or(|earlier| *earlier == rule));
            checks.insert(free.unwrap_or_else(|| format!("{name} of {}", group.field)), rule);
        }
    }
    checks
}
