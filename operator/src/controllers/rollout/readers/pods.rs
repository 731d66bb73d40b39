//! Chooses the pods of a stage, and tells which pods have a change.

use std::collections::BTreeMap;

use confman_api::rollout::{AttemptView, RolloutReaderView, SelectedPod};
use confman_api::safeguards::CheckRule;
use confman_crds::{ReaderProgress, WatchProgress, WorkloadRef, WorkloadStatus};
use confman_translate::reader_rollout::PODS_PLACEHOLDER;
use jiff::{SignedDuration, Timestamp};

use super::Observed;
use crate::controllers::rollout::facts::{Actions, Facts, Pod, PodState, Workload};
use crate::controllers::rollout::health;

/// A terminating pod still runs, so it keeps its place for this long before another pod is chosen.
const MAX_TERMINATION: SignedDuration = SignedDuration::from_mins(1);
/// A pod that has been ready for this long should have read.
const FIRST_READ_GRACE_PERIOD: SignedDuration = SignedDuration::from_mins(2);
/// Enough to tell the pods of one rollout apart, and keeps the status of a large one small.
const SHORT_UID_BYTES: usize = 8;
pub(super) const UNKNOWN_POD_HINT: &str = "A pod must poll or watch, with its ServiceAccount token or from its own \
    address. Behind a proxy or service mesh, use the token, or select readers instead of pods";

pub(super) fn to_time(time: confman_api::ids::Timestamp) -> Timestamp {
    Timestamp::from_millisecond(time.as_millis()).unwrap_or_default()
}

pub(super) fn short_uid(pod: &Pod) -> &str {
    pod.uid.get(..SHORT_UID_BYTES).unwrap_or(&pod.uid)
}

pub(super) fn is_listed(uids: &[String], pod: &Pod) -> bool {
    uids.iter().any(|uid| uid == short_uid(pod))
}

/// Which pods of a workload get the running changes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Exposure {
    None,
    Selected,
    All,
}

/// The workloads of a rollout, each with its pods or why it cannot be read.
pub(super) struct Members<'a> {
    pub(super) observed: &'a Observed<'a>,
    pub(super) facts: &'a Facts,
    pub(super) workloads: Vec<(WorkloadRef, Result<&'a Workload, String>)>,
}

impl<'a> Members<'a> {
    pub(super) fn new(observed: &'a Observed<'a>, facts: &'a Facts, actions: &mut Actions) -> Self {
        let workloads = super::workloads(observed.spec).into_iter().map(|name| {
            let workload = match facts.workloads.get(&name) {
                Some(Ok(workload)) => {
                    actions.request_pods(&name, workload);
                    Ok(workload)
                }
                Some(Err(why)) => Err(why.clone()),
                None if facts.workloads.is_empty() => Ok(&*health::NOT_INSTALLED_WORKLOAD),
                None => Err(format!("there is no {name}. Create it, or remove it from spec.rollout")),
            };
            (name, workload)
        });
        Self {
            observed,
            facts,
            workloads: workloads.collect(),
        }
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &WorkloadRef> {
        self.workloads.iter().map(|(name, _)| name)
    }

    /// The readable workloads of the stage at `position`.
    pub(super) fn of_stage(&self, position: usize) -> impl Iterator<Item = &'a Workload> + Clone {
        let names = self
            .observed
            .spec
            .stages
            .get(position)
            .map_or(&[][..], |it| &it.workloads);
        let own = self.workloads.iter().filter(move |(name, _)| names.contains(name));
        own.filter_map(|(_, workload)| workload.as_ref().ok().copied())
    }

    /// Whether a stage selects single pods of `name`, so that the nodes must be able to tell them apart.
    pub(super) fn is_selected_by_pod(&self, name: &WorkloadRef) -> bool {
        let (spec, rules) = (self.observed.spec, self.observed.rules);
        let mut stages = spec.stages.iter().zip(&rules.stages).enumerate();
        stages.any(|(at, (spec, stage))| {
            spec.workloads.contains(name) && stage.pod_count().is_some() && !rules.is_for_everyone(at)
        })
    }

    pub(super) fn exposure(&self, name: &WorkloadRef, attempt: &AttemptView, position: usize) -> Exposure {
        let stages = self.observed.spec.stages.iter().zip(&self.observed.rules.stages);
        let mut reached = stages
            .take(position + 1)
            .filter(|(it, _)| it.workloads.contains(name))
            .peekable();
        if attempt.is_for_everyone {
            Exposure::All
        } else if reached.peek().is_none() {
            Exposure::None
        } else if reached.all(|(_, stage)| stage.pod_count().is_some()) {
            Exposure::Selected
        } else {
            Exposure::All
        }
    }

    /// Returns what the nodes have recorded of the reads of `pod`.
    pub(super) fn reads_of<'p>(&self, pod: &'p Pod) -> impl Iterator<Item = &'a RolloutReaderView> + use<'a, 'p> {
        self.observed
            .state
            .view
            .readers
            .iter()
            .filter(|reader| match reader.address {
                // An earlier pod may have had the address.
                Some(address) => pod.addresses.contains(&address) && to_time(reader.last_read) >= pod.created_at,
                None => reader.pod.as_ref() == Some(&pod.name),
            })
    }

    /// Returns the pods that the stages up to `position` should have. Selected pods stay while they exist; new ones are
    /// healthy readers if there are any, so that a failure can be blamed on the change.
    pub(super) fn select(&self, attempt: &AttemptView, position: usize) -> Vec<SelectedPod> {
        let mut selected: Vec<&Pod> = Vec::new();
        let is_present = |pod: &&Pod| {
            pod.state != PodState::Terminating || self.facts.now.duration_since(pod.changed_at) < MAX_TERMINATION
        };
        for (at, stage) in self.observed.rules.stages.iter().enumerate().take(position + 1) {
            let Some(count) = stage.pod_count() else { continue };
            let total: i32 = self.of_stage(at).map(|workload| workload.desired).sum();
            let has = |pod: &Pod| selected.iter().any(|it| it.uid == pod.uid);
            let had = |pod: &Pod| attempt.pods.iter().any(|it| it.uid == pod.uid);
            let mut pods: Vec<_> = self.of_stage(at).flat_map(Workload::pods).filter(is_present).collect();
            pods.retain(|pod| had(pod) || !matches!(pod.state, PodState::Waiting | PodState::Terminating));
            pods.sort_by_cached_key(|pod| {
                let (is_unready, is_unknown) = (pod.state != PodState::Ready, self.reads_of(pod).next().is_none());
                (
                    !has(pod),
                    !had(pod),
                    is_unready,
                    is_unknown,
                    pod.last_exit.is_some(),
                    &pod.name,
                )
            });
            pods.truncate(count.of(usize::try_from(total).unwrap_or(0)));
            pods.retain(|pod| !has(pod));
            selected.extend(pods);
        }
        selected.sort_by_key(|pod| &pod.name);
        let to_selected = |pod: &Pod| SelectedPod {
            name: pod.name.clone(),
            uid: pod.uid.clone(),
            addresses: pod.addresses.clone(),
        };
        selected.into_iter().map(to_selected).collect()
    }

    /// Returns the checks of the stages up to `position`. `$pods` stands for the `selected` pods of the stage's
    /// workloads, or for all of them.
    pub(super) fn checks(&self, position: usize, selected: Option<&AttemptView>) -> BTreeMap<String, CheckRule> {
        let mut checks = BTreeMap::<String, CheckRule>::new();
        let stages = self.observed.spec.stages.iter().zip(&self.observed.rules.stages);
        for (at, (spec, stage)) in stages.enumerate().take(position.saturating_add(1)) {
            // Brackets escape a dot in every kind of PromQL string.
            let escape = |name: &str| name.replace('.', "[.]");
            let patterns: Vec<_> = match selected.filter(|it| !it.is_for_everyone && stage.pod_count().is_some()) {
                Some(attempt) => {
                    let pods = self.of_stage(at).flat_map(Workload::pods);
                    let pods = pods.filter(|pod| attempt.pods.iter().any(|it| it.uid == pod.uid));
                    pods.map(|pod| escape(&pod.name)).collect()
                }
                None => spec
                    .workloads
                    .iter()
                    .map(|it| escape(&it.name) + pod_suffix(it))
                    .collect(),
            };
            for (name, rule) in &stage.health.checks {
                let query = rule.query.replace(PODS_PLACEHOLDER, &patterns.join("|"));
                let rule = CheckRule { query, ..rule.clone() };
                let is_taken = checks.get(name).is_some_and(|earlier| *earlier != rule);
                let name = if is_taken {
                    format!("{name} of {}", stage.name)
                } else {
                    name.clone()
                };
                checks.insert(name, rule);
            }
        }
        checks
    }

    /// Records how the pods that do not have the changes are doing, against which they are judged once they get them.
    pub(super) fn record_baseline(
        &self,
        (status, workload): (&mut WorkloadStatus, &Workload),
        has_change: impl Fn(&Pod) -> bool,
        own: &mut ReaderProgress,
    ) {
        if !workload.pods().iter().any(&has_change) {
            status.was_down = health::is_down(workload);
        }
        (status.was_healthy, status.was_updating) = (!status.was_down, false);
        status.template = Some(workload.template_digest.clone());
        for pod in workload.pods().iter().filter(|pod| !has_change(pod)) {
            own.excluded.retain(|uid| uid != short_uid(pod));
            let is_failing = !status.was_down && health::is_failing(pod, self.facts.now);
            own.excluded.extend(is_failing.then(|| short_uid(pod).to_owned()));
        }
    }

    /// Sets the status while no attempt is running, and reports pods that would block the next one.
    pub(super) fn set_idle_status(&self, progress: &mut WatchProgress, own: &mut ReaderProgress) {
        own.excluded.clear();
        for (status, (name, workload)) in progress.workloads.iter_mut().zip(&self.workloads) {
            health::set_idle_status(status, workload.as_ref().copied());
            let Ok(workload) = workload else { continue };
            self.record_baseline((status, workload), |_| false, own);
            let is_settled = |pod: &Pod| {
                pod.state == PodState::Ready && self.facts.now.duration_since(pod.changed_at) > FIRST_READ_GRACE_PERIOD
            };
            let mut pods = workload.pods().iter();
            if self.is_selected_by_pod(name)
                && pods.clone().any(is_settled)
                && pods.all(|pod| self.reads_of(pod).next().is_none())
            {
                progress.blocked = Some(format!(
                    "the nodes have seen no read by a pod of {name}. {UNKNOWN_POD_HINT}"
                ));
            }
        }
    }
}

/// A regular expression for what Kubernetes appends to the name of `workload` to name a pod.
const fn pod_suffix(workload: &WorkloadRef) -> &'static str {
    match workload.kind {
        confman_crds::WorkloadKind::Deployment => "-[a-z0-9]+-[a-z0-9]+",
        confman_crds::WorkloadKind::StatefulSet => "-[0-9]+",
        confman_crds::WorkloadKind::DaemonSet => "-[a-z0-9]+",
    }
}
