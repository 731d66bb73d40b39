//! What the planner knows of the nodes' ledger and the `ConfigMap`s, and the questions that it asks about them.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::{NamespacePath, Period};
use confman_api::projection::{Projection as Files, Publication};
use confman_api::rollout::{AttemptView, RolloutChangeState, RolloutChangeView, RolloutReaderView, RolloutState};
use confman_api::safeguards::{DEFAULT_HEALTH_DEADLINE, DEFAULT_SOAK, RolloutPlan};
use confman_crds::{ConfigNamespace, RolloutStatus, WatchProgress, WorkloadRef};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;

use super::facts::{Pod, parse_time, to_duration, to_time};
use super::groups::Group;
use crate::controllers::config_map::adopted::awaits_adoption;
use crate::controllers::config_map::plan::content_digest;
use crate::controllers::delivery::InheritedReport;
use crate::reason::Cause;

pub(super) struct Observed<'a> {
    pub(super) owner: &'a ConfigNamespace,
    pub(super) plan: RolloutPlan,
    pub(super) groups: Vec<Group>,
    pub(super) state: RolloutState,
    pub(super) stored_progress: WatchProgress,
    pub(super) canaries: Vec<Canary>,
    /// More about the ledger's changes, if there are projections or a watch. Those that wait for an ancestor are left out.
    pub(super) publications: Vec<Publication>,
    pub(super) projections: Vec<StagedProjection>,
}

/// A descendant that a running stage selects.
pub(super) enum Canary {
    /// No `ConfigNamespace` at or below this path has a rollout or a watch.
    Unmonitored(NamespacePath),
    Reported(InheritedReport),
}

/// A projection whose `ConfigMap`s the rollout writes.
#[derive(Default)]
pub(super) struct StagedProjection {
    pub(super) name: String,
    pub(super) stored: Option<RolloutStatus>,
    /// Its `ConfigMap`s in the order of their stages, each as it exists or with the reason why it cannot be read.
    pub(super) config_maps: Vec<(String, Result<Option<ConfigMap>, Cause>)>,
    /// Its files for each set of changes that some stage gets.
    pub(super) contents: BTreeMap<BTreeSet<u64>, Result<Content, Cause>>,
}

pub(super) struct Content {
    pub(super) files: Files,
    pub(super) digest: String,
}

impl From<Files> for Content {
    fn from(files: Files) -> Self {
        Self {
            digest: content_digest(&files),
            files,
        }
    }
}

impl Content {
    /// Identifies the files among `visible`, or all files. A change of any other file needs no restart.
    pub(super) fn digest_of(&self, visible: Option<&BTreeSet<String>>) -> String {
        let Some(visible) = visible else {
            return self.digest.clone();
        };
        let mut files = self.files.clone();
        files.data.retain(|name, _| visible.contains(name));
        files.binary_data.retain(|name, _| visible.contains(name));
        content_digest(&files)
    }
}

pub(super) fn is_running(change: &RolloutChangeView) -> bool {
    matches!(
        change.state,
        RolloutChangeState::RollingOut | RolloutChangeState::Baking
    )
}

impl Observed<'_> {
    pub(super) const fn attempt(&self) -> Option<&AttemptView> {
        self.state.view.attempt.as_ref()
    }

    pub(super) fn is_urgent(&self) -> bool {
        self.attempt().is_some_and(|attempt| attempt.is_urgent)
    }

    /// The position of the running stage; [`Self::bake`] during the bake.
    pub(super) fn position(&self) -> Option<usize> {
        self.plan.position(self.attempt()?.stage.as_deref())
    }

    pub(super) const fn bake(&self) -> usize {
        self.plan.stages.len()
    }

    /// A position that no running change reaches.
    pub(super) const fn unreached(&self) -> usize {
        self.bake() + 1
    }

    pub(super) const fn is_watch(&self) -> bool {
        self.plan.stages.is_empty()
    }

    pub(super) fn reached_groups(&self) -> impl Iterator<Item = &Group> + Clone {
        self.groups
            .iter()
            .filter(|group| Some(group.position) <= self.position())
    }

    /// The shortest deadline of the stages so far.
    pub(super) fn deadline(&self) -> Period {
        let deadlines = self
            .reached_groups()
            .map(|group| group.health.deadline.unwrap_or(DEFAULT_HEALTH_DEADLINE));
        deadlines.min().unwrap_or(DEFAULT_HEALTH_DEADLINE)
    }

    /// Lists each workload once.
    pub(super) fn workloads(&self) -> Vec<WorkloadRef> {
        let mut seen = BTreeSet::new();
        let listed = self.groups.iter().flat_map(|group| &group.workloads);
        listed.filter(|name| seen.insert(*name)).cloned().collect()
    }

    pub(super) fn content<'p>(
        &self,
        projection: &'p StagedProjection,
        position: usize,
    ) -> Option<&'p Result<Content, Cause>> {
        projection.contents.get(&self.state.stage_views.get(position)?.changes)
    }

    /// Whether the `ConfigMap` `name` has consented to its adoption, and still has its deployer's content.
    pub(super) fn awaits_adoption(&self, name: &String) -> bool {
        let mut maps = self.projections.iter().flat_map(|projection| &projection.config_maps);
        maps.any(|(found, map)| found == name && matches!(map, Ok(Some(map)) if awaits_adoption(self.owner, map)))
    }

    pub(super) fn running(&self) -> impl DoubleEndedIterator<Item = &RolloutChangeView> + Clone {
        self.state.view.changes.iter().filter(|change| is_running(change))
    }

    /// The changes that the running stage or bake tests. It leaves out those whose bake waits for an urgent change.
    pub(super) fn tested(&self) -> impl Iterator<Item = &RolloutChangeView> {
        let is_bake = self.position() == Some(self.bake());
        self.running()
            .filter(move |change| is_bake || change.state == RolloutChangeState::RollingOut)
    }

    pub(super) fn tests_only_activations(&self) -> bool {
        self.attempt().is_some() && self.tested().all(|change| change.is_activation)
    }

    pub(super) fn publication(&self, change: &RolloutChangeView) -> Option<&Publication> {
        self.publications.iter().find(|found| found.index == change.index)
    }

    pub(super) fn published_at(&self, change: &RolloutChangeView) -> Option<Timestamp> {
        self.publication(change)?.time.map(to_time)
    }

    /// The changes that a failure of the watch is blamed on, oldest first and with their times: the newest, and each that
    /// had not been healthy for a default soak when the next was published.
    pub(super) fn watched(&self) -> Vec<(&RolloutChangeView, Timestamp)> {
        let mut watched: Vec<(_, Timestamp)> = Vec::new();
        for change in self.state.view.changes.iter().filter(|_| self.plan.watch.is_some()) {
            let Some(at) = self
                .published_at(change)
                .filter(|_| change.state != RolloutChangeState::Failed)
            else {
                continue;
            };
            let healthy_since = parse_time(self.stored_progress.healthy_since.as_ref());
            let proving_since = watched
                .last()
                .zip(healthy_since)
                .map(|((_, last), healthy)| healthy.max(*last));
            let are_earlier_proven =
                proving_since.is_some_and(|since| at.duration_since(since) >= to_duration(DEFAULT_SOAK));
            if are_earlier_proven || change.index <= self.stored_progress.suspects_after.unsigned_abs() + 1 {
                watched.clear();
            }
            watched.push((change, at));
        }
        watched
    }

    pub(super) fn is_selected(&self, pod: &Pod) -> bool {
        self.attempt()
            .is_some_and(|attempt| attempt.pods.iter().any(|selected| selected.uid == pod.uid))
    }

    /// Returns what the nodes have recorded of the reads of `pod`.
    pub(super) fn reads_of(&self, pod: &Pod) -> impl Iterator<Item = &RolloutReaderView> {
        self.state
            .view
            .readers
            .iter()
            .filter(|reader| match (&reader.pod_uid, reader.address) {
                (Some(uid), _) => *uid == pod.uid,
                // An earlier pod may have had the address.
                (None, Some(address)) => {
                    pod.addresses.contains(&address) && to_time(reader.last_read) >= pod.created_at
                }
                (None, None) => reader.pod.as_ref() == Some(&pod.name),
            })
    }
}
