//! What the planner knows of the nodes' ledger and the `ConfigMap`s, and the questions that it asks about them.
//!
//! Positions go beyond the stages: with two stages, 0 and 1 are the stages, 2 is the bake, and 3 (`unreached`) stands
//! for the last good values. A *stage's view* is the last good values plus the running changes that have reached its
//! position. A *publication* is the nodes' description of one publish, with details that the ledger lacks.
//!
//! A projection has one `content`, or set of files, for each distinct view. A *copy* is a `ConfigMap` that pod
//! admission gives to canary pods instead of the *shared* one that the pod template names. An activation of a standby
//! change counts as urgent.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::{NamespacePath, Period};
use confman_api::projection::{Projection as Files, Publication};
use confman_api::rollout::{AttemptView, RolloutChangeState, RolloutChangeView, RolloutReaderView, RolloutState};
use confman_api::rollout_settings::{DEFAULT_HEALTH_DEADLINE, DEFAULT_SOAK, RolloutPlan};
use confman_crds::{ConfigNamespace, RolloutStatus, WatchProgress, WorkloadRef};
use confman_translate::config_map::deploys::{Deploys, Phase};
use confman_translate::config_map::standing::{Adoption, Standing};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;

use super::facts::{Pod, parse_time, to_duration, to_time};
use super::groups::Group;
use crate::config_map::first_values::was_written;
use crate::config_map::hold;
use crate::config_map::plan::content_digest;
use crate::controllers::delivery::InheritedReport;
use crate::reason::Cause;

/// The planner's input for one `ConfigNamespace`, apart from workloads and metrics.
pub(crate) struct Observed<'a> {
    pub(crate) owner: &'a ConfigNamespace,
    /// The stages and the bake time, from the settings that the nodes store.
    pub(crate) plan: RolloutPlan,
    /// The workloads and checks of each stage, and of the watch.
    pub(crate) groups: Vec<Group>,
    /// The ledger.
    pub(crate) state: RolloutState,
    /// `status.watchProgress`, as the previous run of the planner has left it.
    pub(crate) stored_progress: WatchProgress,
    /// Descendant namespaces that test the running changes.
    pub(crate) selected_descendants: Vec<SelectedDescendant>,
    /// More about the ledger's changes, if [`Self::needs_publications`]. Those that wait for an ancestor are left out.
    pub(crate) publications: Vec<Publication>,
    pub(crate) projections: Vec<StagedProjection>,
    pub(crate) pod_admission: PodAdmission,
    /// Those of the canaries' copies in the status that exist, by name.
    pub(crate) copies: BTreeMap<String, ConfigMap>,
}

/// Whether admission is set up to see the new pods of a Kubernetes namespace.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum PodAdmission {
    On,
    Off,
    /// The Kubernetes namespace has no label `confman.io/canary` at all. If it had one before, ordinary changes wait.
    Unlabelled,
}

/// A descendant that a running stage selects.
pub(crate) enum SelectedDescendant {
    /// No `ConfigNamespace` at or below this path has a rollout or a watch.
    Unmonitored(NamespacePath),
    Reported(InheritedReport),
}

/// A projection whose `ConfigMap`s the rollout writes.
#[derive(Default)]
pub(crate) struct StagedProjection {
    pub(crate) name: String,
    pub(crate) stored: Option<RolloutStatus>,
    /// Its `ConfigMap`s in the order of their stages, each as it exists or with the reason why it cannot be read.
    pub(crate) config_maps: Vec<(String, Result<Option<ConfigMap>, Cause>)>,
    /// Its files for each set of changes that some stage gets.
    pub(crate) contents: BTreeMap<BTreeSet<u64>, Result<Content, Cause>>,
    /// Why its `ConfigMap`s are not to be created yet.
    pub(crate) awaited: Option<Cause>,
    /// Whether Kubernetes is giving a deploy to the pods of a new template, none of which can be a canary.
    pub(crate) is_updating: bool,
    /// The ID of the last deploy that must restart nothing.
    pub(crate) applied_deploy: Option<String>,
}

impl StagedProjection {
    pub(crate) fn read_deploys(&mut self) {
        // If they are unreadable, so are its contents.
        let deploys = self
            .existing()
            .find_map(|map| Deploys::read_if_any(map).ok()?)
            .unwrap_or_default();
        self.is_updating = deploys
            .pending()
            .is_some_and(|pending| pending.phase == Phase::Updating);
        self.applied_deploy = deploys.applied().map(|applied| applied.id.clone());
    }

    pub(crate) fn is_missing(&self) -> bool {
        self.config_maps.iter().all(|(_, map)| matches!(map, Ok(None)))
    }

    /// Whether none of its `ConfigMap`s has ever existed.
    pub(crate) fn is_new(&self, owner: &ConfigNamespace) -> bool {
        self.is_missing() && !self.config_maps.iter().any(|(name, _)| was_written(owner, name))
    }

    fn existing(&self) -> impl Iterator<Item = &ConfigMap> {
        self.config_maps
            .iter()
            .filter_map(|(_, map)| map.as_ref().ok()?.as_ref())
    }

    pub(crate) fn last_good(&self, state: &RolloutState) -> Option<&Content> {
        self.contents.get(&state.stage_views.last()?.changes)?.as_ref().ok()
    }

    /// Its files once the queued and running changes are delivered. They are read only for a new, held or updating projection.
    pub(crate) fn upcoming(&self, state: &RolloutState) -> Option<&Content> {
        self.contents.get(&unfailed_changes(state))?.as_ref().ok()
    }

    /// Whether one of its `ConfigMap`s may have to be held, as after a restore; see `hold::is_foreign_to`.
    pub(crate) fn has_foreign_config_map(&self, owner: &ConfigNamespace, state: &RolloutState) -> bool {
        let Some(content) = self.last_good(state) else {
            return false;
        };
        self.existing()
            .any(|map| hold::is_foreign_to(owner, &map.metadata, &content.files))
    }
}

pub(crate) fn unfailed_changes(state: &RolloutState) -> BTreeSet<u64> {
    let changes = state.view.changes.iter().chain(&state.view.covered);
    let unfailed = changes.filter(|change| change.state != RolloutChangeState::Failed);
    unfailed.map(|change| change.index).collect()
}

pub(crate) struct Content {
    pub(crate) files: Files,
    pub(crate) digest: String,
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
    pub(crate) fn digest_of(&self, visible: Option<&BTreeSet<String>>) -> String {
        let Some(visible) = visible else {
            return self.digest.clone();
        };
        let mut files = self.files.clone();
        files.data.retain(|name, _| visible.contains(name));
        files.binary_data.retain(|name, _| visible.contains(name));
        content_digest(&files)
    }
}

pub(crate) fn is_running(change: &RolloutChangeView) -> bool {
    matches!(
        change.state,
        RolloutChangeState::RollingOut | RolloutChangeState::Baking
    )
}

impl Observed<'_> {
    pub(crate) const fn attempt(&self) -> Option<&AttemptView> {
        self.state.view.attempt.as_ref()
    }

    /// Whether canaries get copies, while the shared `ConfigMap`s keep the last good values.
    pub(crate) fn uses_copies(&self) -> bool {
        let stored = &self.stored_progress;
        // An attempt keeps the choice that it began with, since giving up the copies would hand an untested change to
        // every pod.
        let is_chosen = match stored.rollout.as_ref().filter(|own| own.attempt > 0) {
            Some(own)
                if self
                    .attempt()
                    .is_some_and(|attempt| attempt.id == own.attempt.unsigned_abs()) =>
            {
                own.uses_copies
            }
            // The stored attempt has ended or was replaced. Copies can be given up here, but begin only after a run
            // that has stored no attempt.
            Some(own) => own.uses_copies && self.pod_admission == PodAdmission::On,
            None => self.pod_admission == PodAdmission::On,
        };
        // An urgent change does not wait for admission to return. More than one try under an open offer means that
        // admission has failed to give a replacement pod its copy, so the shared `ConfigMap`s get the change instead.
        let mut restarts = stored.workloads.iter().flat_map(|workload| &workload.restart);
        let is_missed = self.is_urgent() && restarts.any(|restart| restart.offer.is_some() && restart.tries > 1);
        is_chosen && !is_missed
    }

    pub(crate) fn is_urgent(&self) -> bool {
        self.attempt().is_some_and(|attempt| attempt.is_urgent)
    }

    /// The position of the running stage; [`Self::bake`] during the bake.
    pub(crate) fn position(&self) -> Option<usize> {
        self.plan.position(self.attempt()?.stage.as_deref())
    }

    pub(crate) const fn bake(&self) -> usize {
        self.plan.stages.len()
    }

    /// A position that no running change reaches.
    pub(crate) const fn unreached(&self) -> usize {
        self.bake() + 1
    }

    /// Whether the namespace has only `spec.watch`, and no stages.
    pub(crate) const fn is_watch(&self) -> bool {
        self.plan.stages.is_empty()
    }

    /// The groups of the running stage and of those before it. All are reached in the bake, and none without an
    /// attempt.
    pub(crate) fn reached_groups(&self) -> impl Iterator<Item = &Group> + Clone {
        self.groups
            .iter()
            .filter(|group| Some(group.position) <= self.position())
    }

    /// The shortest deadline of the stages so far.
    pub(crate) fn deadline(&self) -> Period {
        let deadlines = self
            .reached_groups()
            .map(|group| group.health.deadline.unwrap_or(DEFAULT_HEALTH_DEADLINE));
        deadlines.min().unwrap_or(DEFAULT_HEALTH_DEADLINE)
    }

    /// Lists each workload once.
    pub(crate) fn workloads(&self) -> Vec<WorkloadRef> {
        let mut seen = BTreeSet::new();
        let listed = self.groups.iter().flat_map(|group| &group.workloads);
        listed.filter(|name| seen.insert(*name)).cloned().collect()
    }

    /// The files of `projection` in the view of `position`, or why they cannot be rendered. `None` if the nodes have
    /// reported no such view.
    pub(crate) fn content<'p>(
        &self,
        projection: &'p StagedProjection,
        position: usize,
    ) -> Option<&'p Result<Content, Cause>> {
        projection.contents.get(&self.state.stage_views.get(position)?.changes)
    }

    /// Whether the `ConfigMap` `name` has consented to its adoption, and still has its deployer's content.
    pub(crate) fn awaits_adoption(&self, name: &String) -> bool {
        let mut maps = self.projections.iter().flat_map(|projection| &projection.config_maps);
        let is_awaited =
            |map: &ConfigMap| Standing::of_metadata(self.owner, &map.metadata).adoption == Adoption::Awaited;
        maps.any(|(found, map)| found == name && matches!(map, Ok(Some(map)) if is_awaited(map)))
    }

    pub(crate) fn running(&self) -> impl DoubleEndedIterator<Item = &RolloutChangeView> + Clone {
        self.state.view.changes.iter().filter(|change| is_running(change))
    }

    /// The changes that the running stage or bake tests. It leaves out those whose bake waits for an urgent change.
    pub(crate) fn tested(&self) -> impl Iterator<Item = &RolloutChangeView> {
        let is_bake = self.position() == Some(self.bake());
        self.running()
            .filter(move |change| is_bake || change.state == RolloutChangeState::RollingOut)
    }

    pub(crate) fn tests_only_activations(&self) -> bool {
        self.attempt().is_some() && self.tested().all(|change| change.is_activation)
    }

    pub(crate) fn needs_publications(&self) -> bool {
        self.has_watch_or_projections() || self.running().any(|change| self.is_beneath_baking_changes(change))
    }

    fn has_watch_or_projections(&self) -> bool {
        self.plan.watch.is_some() || !self.projections.is_empty()
    }

    /// The publication of `change`; always `None` without a watch or projections.
    ///
    /// Publications are then listed only while a change may be hidden, and the status must not depend on whether they
    /// happen to be listed.
    pub(crate) fn publication(&self, change: &RolloutChangeView) -> Option<&Publication> {
        self.listed_publication(change)
            .filter(|_| self.has_watch_or_projections())
    }

    fn listed_publication(&self, change: &RolloutChangeView) -> Option<&Publication> {
        self.publications.iter().find(|found| found.index == change.index)
    }

    /// Whether a key of `change` has a later version that is not being tested with it.
    pub(crate) fn is_replaced_by_waiting_change(&self, change: &RolloutChangeView) -> bool {
        let may_share_key = |later: &RolloutChangeView| {
            // The ledger lists only the first keys of a change, so a full list may share any key.
            let is_cut_short = later.keys.len().max(change.keys.len()) >= RolloutChangeView::MAX_KEYS;
            is_cut_short || later.keys.iter().any(|key| change.keys.contains(key))
        };
        let changes = self.state.view.changes.iter();
        let mut waiting = changes.filter(|later| later.index > change.index && !is_running(later));
        self.publication(change).is_some_and(|found| found.is_replaced) && waiting.any(may_share_key)
    }

    /// Whether every reader has later changes of all keys of `change`.
    pub(crate) fn is_fixed(&self, change: &RolloutChangeView) -> bool {
        let changes = self.state.view.changes.iter();
        let baking = changes.filter(|later| later.index > change.index && later.state == RolloutChangeState::Baking);
        let keys = baking
            .filter(|later| !later.is_activation)
            .flat_map(|later| &later.keys);
        // A view lists only the first keys of a large change.
        let is_replaced = self
            .publication(change)
            .is_none_or(|found| found.replaced_keys >= found.projected_keys + found.withheld_keys);
        is_replaced && !change.keys.is_empty() && change.keys.iter().all(|key| keys.clone().any(|later| later == key))
    }

    /// Whether every reader has temporary values for all keys of `change`.
    pub(crate) fn is_hidden_from_everyone(&self, change: &RolloutChangeView) -> bool {
        let is_hidden = self.listed_publication(change).is_some_and(|found| {
            found.hidden_keys > 0 && found.hidden_keys >= found.projected_keys + found.withheld_keys
        });
        is_hidden && self.is_beneath_baking_changes(change)
    }

    /// Whether each key of `change` is also set by a later change that is in its bake.
    fn is_beneath_baking_changes(&self, change: &RolloutChangeView) -> bool {
        let baking = self
            .running()
            .filter(|later| later.index > change.index && later.state == RolloutChangeState::Baking);
        let keys: BTreeSet<_> = baking.flat_map(|later| &later.keys).collect();
        change.keys.iter().all(|key| keys.contains(key))
    }

    pub(crate) fn published_at(&self, change: &RolloutChangeView) -> Option<Timestamp> {
        self.publication(change)?.time.map(to_time)
    }

    /// The changes that a failure of the watch is blamed on, oldest first and with their times: the newest, and each that
    /// had not been healthy for a default soak when the next was published.
    pub(crate) fn watched(&self) -> Vec<(&RolloutChangeView, Timestamp)> {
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
            // `suspects_after` remembers an earlier run's verdict: the changes up to that index are no longer suspects.
            if are_earlier_proven || change.index <= self.stored_progress.suspects_after.unsigned_abs() + 1 {
                watched.clear();
            }
            watched.push((change, at));
        }
        watched
    }

    /// Whether the ledger lists `pod` among those to which the nodes serve the running changes over HTTP.
    pub(crate) fn is_selected(&self, pod: &Pod) -> bool {
        self.attempt()
            .is_some_and(|attempt| attempt.pods.iter().any(|selected| selected.uid == pod.uid))
    }

    /// Returns what the nodes have recorded of the reads of `pod`.
    pub(crate) fn reads_of(&self, pod: &Pod) -> impl Iterator<Item = &RolloutReaderView> {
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
