//! The settings of a rollout to HTTP readers.
//!
//! This is `spec.rollout`. For example, a first stage with `pods: 1` gives a change to one pod, and a last stage that
//! selects nothing gives it to everyone. A loosening, such as a larger canary, needs the approval of a second admin.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{HealthRules, RolloutRules, StageRules};
use crate::ids::{NamespacePath, Period};
use crate::loosening::Loosening;
use crate::principal::Principal;
use crate::stored_text;

/// Staged delivery to HTTP readers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReaderRules {
    /// The stages, in order: at least one.
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub stages: Vec<ReaderStageRules>,
    /// How long a change can still fail after it has reached every reader. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$"))]
    pub bake: Option<Period>,
}

/// A stage, which adds to the readers of those before it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent settings")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReaderStageRules {
    /// Name of the stage, unique in its rollout: 1 to 63 bytes of printable text.
    pub name: String,
    /// How many pods of the stage's workloads get the change. Default: all, unless it has `readers` or `namespaces`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<crate::openapi::PodCountSchema>, inline))]
    pub pods: Option<PodCount>,
    /// Whether `pods` counts for each workload, rather than for all of them together.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub per_workload: bool,
    /// Whether the stage's workloads read only at start-up, so that their pods are replaced.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub restart: bool,
    /// Subjects that get the change, such as `key:canary`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub readers: BTreeSet<Principal>,
    /// Descendant namespaces that get the change.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub namespaces: BTreeSet<NamespacePath>,
    /// Whether the checks of those descendants count against the change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub accepts_checks: bool,
    /// How long the stage must stay healthy. Default: at least `2m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$"))]
    pub soak: Option<Period>,
    /// Whether the stage waits for a reviewer after its soak.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_manual: bool,
    /// What must stay healthy.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub health: HealthRules,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PodCount {
    Number(u16),
    Percent(u8),
}

impl PodCount {
    /// How many of `total` pods are selected. A percentage is rounded up, so that it never selects none.
    pub fn of(self, total: usize) -> usize {
        match self {
            Self::Number(number) => total.min(number.into()),
            Self::Percent(percent) => (total * usize::from(percent)).div_ceil(100).min(total),
        }
    }

    /// Returns whether this surely selects no more pods than `other`. The nodes do not know the number of pods, so of a
    /// number and a percentage, only a single pod is sure to be no more.
    const fn is_at_most(self, other: Self) -> bool {
        match (self, other) {
            (Self::Number(own), Self::Number(other)) => own <= other,
            (Self::Percent(own), Self::Percent(other)) => own <= other,
            (Self::Number(own), Self::Percent(_)) => own <= 1,
            (Self::Percent(_), Self::Number(_)) => false,
        }
    }
}

impl ReaderStageRules {
    /// How many pods the operator selects; `None` if the stage selects no single pods.
    pub fn pod_count(&self) -> Option<PodCount> {
        let has_only_workloads = self.readers.is_empty() && self.namespaces.is_empty();
        self.pods.or(has_only_workloads.then_some(PodCount::Percent(100)))
    }

    /// Whether only the operator can tell that the stage is healthy.
    pub(crate) fn needs_operator(&self) -> bool {
        !(self.health.workloads.is_empty() && self.health.checks.is_empty() && self.namespaces.is_empty())
    }

    /// Returns whether this stage may reach readers that it did not reach `before`.
    ///
    /// It may with a higher pod count, with another workload unless it selects a single pod, with a count above one
    /// that now applies to each workload, or with another subject.
    fn selects_more_than(&self, before: &Self) -> bool {
        let has_more_pods = match (self.pod_count(), before.pod_count()) {
            (Some(own), Some(before)) => !own.is_at_most(before),
            (own, _) => own.is_some(),
        };
        let has_more_workloads = self.pod_count().is_some_and(|it| !it.is_at_most(PodCount::Number(1)))
            && !self.health.workloads.is_subset(&before.health.workloads);
        let is_multiplied =
            self.per_workload && !before.per_workload && matches!(self.pods, Some(PodCount::Number(2..)));
        has_more_pods || has_more_workloads || is_multiplied || !self.readers.is_subset(&before.readers)
    }
}

impl ReaderRules {
    /// Whether every reader gets a change at the stage at `position`: the bake, or a last stage that selects nothing.
    pub fn is_for_everyone(&self, position: usize) -> bool {
        self.stages.get(position).is_none_or(|stage| {
            // Without `pods`, `pod_count` is set only if the stage has neither `readers` nor `namespaces`.
            position + 1 == self.stages.len() && stage.pods.is_none() && stage.pod_count().is_some()
        })
    }

    /// The position of the stage `name`; past the last stage for `None`, which is the bake.
    pub fn position(&self, name: Option<&str>) -> Option<usize> {
        name.map_or(Some(self.stages.len()), |name| {
            self.stages.iter().position(|stage| stage.name == name)
        })
    }

    /// The settings that it has in common with the rollout of a projection.
    pub(super) fn common_rules(&self) -> RolloutRules {
        let stages = self.stages.iter().map(|stage| StageRules {
            name: stage.name.clone(),
            config_map: String::new(),
            soak: stage.soak,
            health: stage.health.clone(),
        });
        RolloutRules {
            stages: stages.collect(),
            bake: self.bake,
        }
    }

    /// Lists the loosenings in replacing these rules with `next`. Stages are matched by name.
    ///
    /// The rules that projections have too cover removed or reordered stages, soak, bake and health. Beyond those, each
    /// stage is reported for its first loosening only.
    pub(super) fn find_loosenings(&self, next: &Self) -> Vec<Loosening> {
        // `common_rules` has the bake.
        let Self { stages, bake: _ } = next;
        let rollout = stored_text::the_rollout();
        let mut found = self.common_rules().find_loosenings(&next.common_rules(), &rollout);
        let previous = |stage: &ReaderStageRules| self.stages.iter().find(|it| it.name == stage.name);
        let last_kept = stages.iter().rposition(|stage| previous(stage).is_some());
        for (position, after) in stages.iter().enumerate() {
            let ReaderStageRules {
                name,
                per_workload,
                restart,
                namespaces,
                accepts_checks,
                is_manual,
                // `selects_more_than` compares these.
                pods: _,
                readers: _,
                // `common_rules` has these.
                soak: _,
                health: _,
            } = after;
            let stage = stored_text::stage_of(name, &rollout);
            let what = match previous(after) {
                // A new stage ahead of an existing one gives its readers a change before that one has tested it.
                None if Some(position) < last_kept => stored_text::stage_added_early(&stage),
                Some(before) if after.selects_more_than(before) => stored_text::stage_selects_more(&stage),
                Some(before) if *namespaces != before.namespaces => stored_text::stage_has_other_namespaces(&stage),
                Some(before) if before.is_manual && !*is_manual => stored_text::stage_no_longer_waits(&stage),
                Some(before) if before.accepts_checks && !*accepts_checks => {
                    stored_text::stage_no_longer_accepts_checks(&stage)
                }
                Some(before) if before.restart && !*restart => stored_text::stage_no_longer_restarts(&stage),
                Some(before) if before.per_workload && !*per_workload => {
                    stored_text::stage_no_longer_tries_each(&stage)
                }
                Some(_) | None => continue,
            };

            found.push(Loosening::with_content(what, after));
        }
        found
    }
}
