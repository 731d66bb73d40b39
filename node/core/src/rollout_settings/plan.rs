//! Joins `spec.rollout`, the rollouts of projections and the watch into one sequence of stages.
//!
//! Their first stages run together, then their second stages, and so on. The stages that complete a rollout run last, so
//! that no kind of reader gets a change in full while another kind's canary is still testing it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{DEFAULT_BAKE, HealthRules, ReaderRules, ReaderStageRules, RolloutRules, RolloutSettings, StageRules};
use crate::ids::Period;
use crate::stored_text::{self, StoredText};

/// Which of a namespace's rollout settings its ledger runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RolloutScope {
    /// Only `spec.rollout`.
    #[default]
    Readers,
    /// `spec.rollout` and the rollouts of projections.
    ReadersAndConfigMaps,
    /// The rollouts of projections, and the watch if there is one. Nothing is withheld from HTTP readers.
    ConfigMaps,
    /// Only the watch, which withholds nothing.
    Watch,
}

impl RolloutScope {
    /// Whether the ledger decides what HTTP readers and descendants get.
    pub const fn has_readers(self) -> bool {
        matches!(self, Self::Readers | Self::ReadersAndConfigMaps)
    }

    pub(crate) const fn has_config_maps(self) -> bool {
        matches!(self, Self::ReadersAndConfigMaps | Self::ConfigMaps)
    }
}

/// The stages through which a namespace's ledger takes each change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RolloutPlan {
    pub stages: Vec<PlannedStage>,
    /// The longest bake of the joined rollouts.
    pub bake: Period,
    /// The workloads that get every change when it is published, and their checks.
    pub watch: Option<HealthRules>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlannedStage {
    /// Unique in the plan. The name from `spec.rollout` has precedence.
    pub name: String,
    /// The stage of `spec.rollout`.
    pub readers: Option<ReaderStageRules>,
    /// The stage of each projection, by the projection's `configMapName`.
    pub config_maps: BTreeMap<String, StageRules>,
    is_for_everyone: bool,
}

impl RolloutSettings {
    /// The scope of a ledger that runs all of these settings; `None` if they need no ledger.
    pub fn scope(&self) -> Option<RolloutScope> {
        match (self.rollout.is_some(), !self.rollouts.is_empty()) {
            (true, true) => Some(RolloutScope::ReadersAndConfigMaps),
            (true, false) => Some(RolloutScope::Readers),
            (false, true) => Some(RolloutScope::ConfigMaps),
            (false, false) => self.watch.as_ref().map(|_| RolloutScope::Watch),
        }
    }

    /// Whether the operator has yet to hand some of these settings over to the namespace's ledger, which has the scope
    /// `ledger` if it exists. Until then the operator runs them itself.
    pub fn awaits_handover(&self, ledger: Option<RolloutScope>) -> bool {
        self.scope() != ledger
    }

    /// Joins the settings that `scope` covers.
    pub fn into_plan(self, scope: RolloutScope) -> RolloutPlan {
        let mut plan = RolloutPlan {
            stages: Vec::new(),
            bake: Period::ZERO,
            watch: None,
        };
        let mut last = PlannedStage::default();
        if let Some(rules) = self.rollout {
            plan.add_readers(rules, &mut last);
        }
        for (projection, rules) in self.rollouts.into_iter().filter(|_| scope.has_config_maps()) {
            plan.add_projection(&projection, rules, &mut last);
        }
        if let Some(watch) = self.watch.filter(|_| !scope.has_readers()) {
            plan.bake = plan.bake.max(watch.bake.unwrap_or(DEFAULT_BAKE));
            plan.watch = Some(watch.health);
        }
        if last != PlannedStage::default() {
            plan.stages.push(last);
        }
        plan.name_stages();
        plan
    }
}

impl From<ReaderRules> for RolloutPlan {
    fn from(rules: ReaderRules) -> Self {
        let rollout_settings = RolloutSettings {
            rollout: Some(rules),
            ..RolloutSettings::default()
        };
        rollout_settings.into_plan(RolloutScope::Readers)
    }
}

impl RolloutPlan {
    fn add_readers(&mut self, rules: ReaderRules, last: &mut PlannedStage) {
        self.bake = rules.bake.unwrap_or(DEFAULT_BAKE);
        let complete_at = (0..rules.stages.len()).find(|position| rules.is_for_everyone(*position));
        for (position, stage) in rules.stages.into_iter().enumerate() {
            let planned = PlannedStage {
                name: stage.name.clone(),
                readers: Some(stage),
                config_maps: BTreeMap::new(),
                is_for_everyone: complete_at == Some(position),
            };
            if planned.is_for_everyone {
                *last = planned;
            } else {
                self.stages.push(planned);
            }
        }
    }

    fn add_projection(&mut self, projection: &str, mut rules: RolloutRules, last: &mut PlannedStage) {
        self.bake = self.bake.max(rules.bake.unwrap_or(DEFAULT_BAKE));
        last.config_maps
            .extend(rules.stages.pop().map(|stage| (projection.to_owned(), stage)));
        self.stages
            .resize_with(self.stages.len().max(rules.stages.len()), PlannedStage::default);
        for (planned, stage) in self.stages.iter_mut().zip(rules.stages) {
            planned.config_maps.insert(projection.to_owned(), stage);
        }
    }

    /// Names each stage that `spec.rollout` has no part in after the stage of its first projection.
    fn name_stages(&mut self) {
        let mut taken: Vec<_> = self.stages.iter().map(|stage| stage.name.clone()).collect();
        for planned in self.stages.iter_mut().filter(|planned| planned.readers.is_none()) {
            let Some((projection, stage)) = planned.config_maps.first_key_value() else {
                continue;
            };
            planned.name.clone_from(&stage.name);
            if taken.contains(&stage.name) {
                planned.name = format!("{}.{projection}", stage.name);
            }
            taken.push(planned.name.clone());
        }
    }

    /// The position of the stage `name`; past the last stage for `None`, which is the bake.
    pub fn position(&self, name: Option<&str>) -> Option<usize> {
        match name {
            Some(name) => self.stages.iter().position(|stage| stage.name == name),
            None => Some(self.stages.len()),
        }
    }

    /// Whether every reader gets a change at `position`: in the bake, or in a last stage of `spec.rollout` that selects
    /// nothing.
    pub fn is_for_everyone(&self, position: usize) -> bool {
        self.stages.get(position).is_none_or(|stage| stage.is_for_everyone)
    }

    /// The stage of `spec.rollout` at `position`.
    pub fn reader_stage(&self, position: usize) -> Option<&ReaderStageRules> {
        self.stages.get(position)?.readers.as_ref()
    }

    /// The stages of `spec.rollout` up to and including `position`.
    pub fn reader_stages(&self, position: usize) -> impl Iterator<Item = &ReaderStageRules> + Clone {
        let reached = self.stages.iter().take(position.saturating_add(1));
        reached.filter_map(|stage| stage.readers.as_ref())
    }

    /// Whether a stage of `spec.rollout` has `restart`. The rollout then also writes the projections that have none of
    /// their own.
    pub fn has_restart_stage(&self) -> bool {
        self.reader_stages(usize::MAX).any(|stage| stage.restart)
    }

    /// Whether `spec.rollout` has stages for readers that it does not restart, and that therefore read over HTTP.
    pub(crate) fn stages_http_readers(&self) -> bool {
        let is_restarted = |workload: &String| {
            self.reader_stages(usize::MAX)
                .any(|stage| stage.restart && stage.health.workloads.contains(workload))
        };
        self.reader_stages(usize::MAX).any(|stage| {
            let selects_clients = !(stage.readers.is_empty() && stage.namespaces.is_empty());
            selects_clients || !self.has_restart_stage() || !stage.health.workloads.iter().all(is_restarted)
        })
    }

    /// Whether the operator replaces pods to deliver a change.
    pub fn restarts_pods(&self) -> bool {
        self.has_restart_stage() || self.stages.iter().any(|stage| !stage.config_maps.is_empty())
    }

    /// Whether only the operator can tell that the stages up to `position` are healthy.
    pub(crate) fn needs_operator(&self, position: usize) -> bool {
        let mut reached = self.stages.iter().take(position + 1);
        self.watch.is_some()
            || reached.any(|stage| !stage.config_maps.is_empty())
            || self.reader_stages(position).any(ReaderStageRules::needs_operator)
    }

    /// Names the joined rollouts for the audit log.
    pub(crate) fn target(&self, scope: RolloutScope) -> StoredText {
        let mut names = Vec::from_iter(scope.has_readers().then(stored_text::http_readers));
        let projections = self
            .stages
            .last()
            .into_iter()
            .flat_map(|stage| stage.config_maps.keys());
        names.extend(projections.map(|name| stored_text::projection(name)));
        names.extend(self.watch.as_ref().map(|_| stored_text::watch()));
        stored_text::joined_rollouts(names)
    }
}
