//! The rollout settings of a namespace: its rollout stages, metric checks and health watch.
//!
//! The operator enforces them. The nodes keep a copy, so that weakening them needs a second admin like any other
//! loosening. The copy is stored as JSON in a label, and `SettingsDocument` shows it as fields of the settings.

mod cache;
mod plan;
mod readers;
mod validate;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Number;

pub use self::cache::RolloutSettingsCache;
pub use self::plan::{PlannedStage, RolloutPlan, RolloutScope};
pub use self::readers::{PodCount, ReaderRules, ReaderStageRules};
pub use self::validate::InvalidRolloutSettings;
pub(crate) use self::validate::{UncheckedRolloutSettings, validate_label};
use crate::ids::Period;
use crate::loosening::Loosening;
use crate::stored_text::{self, StoredText};

pub const SAFEGUARDS_LABEL: &str = "confman.io/safeguards";
pub const MAX_ROLLOUT_SETTINGS_BYTES: usize = 128 * 1024;
/// The default soak time of a rollout stage. The operator lengthens it for workloads with slow liveness probes.
pub const DEFAULT_SOAK: Period = Period::from_secs(120);
/// The longest default soak time that the nodes assume, since they do not know the workloads' probes.
const MAX_DEFAULT_SOAK: Period = Period::from_secs(600);
/// The default health deadline: how long a pod may stay unready before the change counts as failed.
pub const DEFAULT_HEALTH_DEADLINE: Period = Period::from_secs(600);
/// The default bake time: how long the operator keeps checking workload health after a change has reached every pod.
pub const DEFAULT_BAKE: Period = Period::from_secs(600);

/// A namespace's rollout and health watch settings, as the user wrote them. Defaults are not filled in, so a release
/// with other defaults does not change the label.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RolloutSettings {
    /// The staged rollouts, keyed by the projection's `configMapName`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub rollouts: BTreeMap<String, RolloutRules>,
    /// The health watch that runs after a publish, without restarting any pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub watch: Option<WatchRules>,
    /// The staged delivery to HTTP readers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rollout: Option<ReaderRules>,
}

/// Staged delivery of a projection.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RolloutRules {
    /// The stages, in order: at least one.
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub stages: Vec<StageRules>,
    /// How long a change can still fail after it has reached every reader. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$"))]
    pub bake: Option<Period>,
}

/// A stage of a projection's rollout.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StageRules {
    /// Name of the stage, unique in its rollout: 1 to 63 bytes of printable text.
    pub name: String,
    /// Name of the `ConfigMap` that the stage's workloads use.
    pub config_map: String,
    /// How long the stage must stay healthy. Default: at least `2m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$"))]
    pub soak: Option<Period>,
    /// What must stay healthy.
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub health: HealthRules,
}

/// The health watch after a publish.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct WatchRules {
    /// How long a change can still fail after it has reached every reader. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$"))]
    pub bake: Option<Period>,
    /// What must stay healthy.
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub health: HealthRules,
}

/// The workloads and metrics whose failure can undo a change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HealthRules {
    /// Workloads, each as kind and name, such as `Deployment shop`.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub workloads: BTreeSet<String>,
    /// Metric checks, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub checks: BTreeMap<String, CheckRule>,
    /// How long a pod may stay unready. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$"))]
    pub deadline: Option<Period>,
}

/// A metric check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct CheckRule {
    /// A Prometheus query.
    pub query: String,
    /// The limit of its result.
    #[cfg_attr(feature = "openapi", schema(value_type = crate::openapi::ThresholdSchema, inline))]
    pub threshold: Threshold,
}

/// The highest or lowest value that passes a check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Threshold {
    Max(Number),
    Min(Number),
}

impl std::fmt::Display for Threshold {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Max(max) => stored_text::at_most(max).fmt(formatter),
            Self::Min(min) => stored_text::at_least(min).fmt(formatter),
        }
    }
}

impl Threshold {
    pub fn is_breached_by(&self, value: f64) -> bool {
        match self {
            Self::Max(max) => max.as_f64().is_some_and(|max| value > max),
            Self::Min(min) => min.as_f64().is_some_and(|min| value < min),
        }
    }

    fn is_at_least_as_strict_as(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Max(own), Self::Max(_)) | (Self::Min(own), Self::Min(_)) => {
                own.as_f64().is_some_and(|own| !other.is_breached_by(own))
            }
            (Self::Max(_), Self::Min(_)) | (Self::Min(_), Self::Max(_)) => false,
        }
    }
}

impl RolloutSettings {
    pub(crate) fn parse(text: &str) -> serde_json::Result<Self> {
        serde_json::from_str(text)
    }

    pub fn is_empty(&self) -> bool {
        self.rollouts.is_empty() && self.watch.is_none() && self.rollout.is_none()
    }

    /// Returns whether a governance stamp must cover these rollout settings, which is the case if they have checks or a
    /// watch. Stages alone are left out of the stamp's digest, so that stamps from before cluster version 3 stay valid.
    pub fn is_bound_by_stamp(&self) -> bool {
        let mut stages = self.rollouts.values().flat_map(|rollout| &rollout.stages);
        self.watch.is_some() || self.rollout.is_some() || stages.any(|stage| !stage.health.checks.is_empty())
    }

    /// Returns whether `next` may replace these rollout settings without a new stamp from an admin. It may if it is equal, or
    /// if it only adds the stages of an object from before cluster version 3.
    pub fn allows_unstamped_change(&self, next: &Self) -> bool {
        self == next || (self.is_empty() && !next.is_bound_by_stamp())
    }

    /// The longest time from a publish until health checking ends, over all rollouts and the watch. Counts soak and
    /// bake times, but not the time that pods take to restart.
    pub fn longest_monitoring_period(&self) -> Period {
        let for_readers = self.rollout.as_ref().map(ReaderRules::common_rules);
        let rollouts = self.rollouts.values().chain(&for_readers).map(|rollout| {
            let soaks = rollout.stages.iter().map(|stage| stage.soak.unwrap_or(DEFAULT_SOAK));
            let periods = soaks.chain([rollout.bake.unwrap_or(DEFAULT_BAKE)]);
            Period::from_secs(periods.map(Period::as_secs).fold(0, u32::saturating_add))
        });
        let watch = self.watch.as_ref().map(|watch| watch.bake.unwrap_or(DEFAULT_BAKE));
        rollouts.chain(watch).max().unwrap_or(Period::ZERO)
    }

    /// Lists the loosenings in replacing these rollout settings with `next`.
    pub(crate) fn find_loosenings(&self, next: &Self) -> Vec<Loosening> {
        let Self {
            rollouts,
            watch,
            rollout,
        } = self;
        let mut found = Vec::new();
        for (name, before) in rollouts {
            match next.rollouts.get(name) {
                Some(after) => found.extend(before.find_loosenings(after, &stored_text::projection_name(name))),
                None => found.push(removal(&stored_text::rollout_of(name))),
            }
        }
        match (watch, &next.watch) {
            (Some(WatchRules { bake, health }), Some(after)) => {
                let watch = stored_text::the_watch();
                found.extend(period_loosening(
                    &stored_text::bake_of(&watch),
                    *bake,
                    after.bake,
                    DEFAULT_BAKE,
                ));
                found.extend(health.find_loosenings(&after.health, &watch));
            }
            (Some(_), None) => found.push(removal(&stored_text::the_watch())),
            (None, _) => {}
        }
        match (rollout, &next.rollout) {
            (Some(before), Some(after)) => found.extend(before.find_loosenings(after)),
            (Some(_), None) => found.push(removal(&stored_text::the_rollout())),
            (None, _) => {}
        }
        found
    }
}

impl RolloutRules {
    fn find_loosenings(&self, next: &Self, name: &StoredText) -> Vec<Loosening> {
        let Self { stages, bake } = self;
        let mut found = Vec::from_iter(period_loosening(
            &stored_text::bake_of(name),
            *bake,
            next.bake,
            DEFAULT_BAKE,
        ));

        let mut positions = Vec::new();
        for before in stages {
            let StageRules {
                name: stage_name,
                config_map,
                soak,
                health,
            } = before;
            let stage = stored_text::stage_of(stage_name, name);
            let mut stages = next.stages.iter().enumerate();
            let Some((position, after)) = stages.find(|(_, after)| after.name == *stage_name) else {
                found.push(removal(&stage));
                continue;
            };
            positions.push(position);

            // Moving a stage is a loosening: its workloads would keep the old `ConfigMap`, which a projection without
            // stages could then write.
            if after.config_map != *config_map {
                let (from, to) = (config_map, &after.config_map);
                found.push(Loosening::new(stored_text::stage_moves(&stage, from, to)));
            }

            let what = stored_text::soak_of(&stage);
            found.extend(match (*soak, after.soak) {
                (None, Some(to)) if to < MAX_DEFAULT_SOAK => {
                    Some(Loosening::new(stored_text::goes_from_default_to(&what, to)))
                }
                (before, after) => period_loosening(&what, before, after, DEFAULT_SOAK),
            });
            found.extend(health.find_loosenings(&after.health, &stage));
        }

        if !positions.is_sorted() {
            let order = next.stages.iter().map(|stage| stage.name.as_str());
            found.push(Loosening::new(stored_text::stages_reordered(name, order)));
        }
        found
    }
}

impl HealthRules {
    fn find_loosenings(&self, next: &Self, owner: &StoredText) -> Vec<Loosening> {
        let Self {
            workloads,
            checks,
            deadline,
        } = self;
        let removed = workloads.difference(&next.workloads);
        let mut found: Vec<_> = removed
            .map(|workload| Loosening::new(stored_text::workload_removed(workload, owner)))
            .collect();
        let [from, to] = [*deadline, next.deadline].map(|deadline| deadline.unwrap_or(DEFAULT_HEALTH_DEADLINE));
        if to > from {
            let deadline = stored_text::deadline_of(owner);
            found.push(Loosening::new(stored_text::goes_from_to(&deadline, &from, &to)));
        }
        for (name, CheckRule { query, threshold }) in checks {
            let check = stored_text::check_of(name, owner);
            match next.checks.get(name) {
                None => found.push(removal(&check)),
                Some(after) if after.query != *query => {
                    found.push(Loosening::with_content(stored_text::query_changes(&check), after));
                }
                Some(after) if !after.threshold.is_at_least_as_strict_as(threshold) => {
                    let (from, to) = (threshold, &after.threshold);
                    found.push(Loosening::new(stored_text::goes_from_to(&check, from, to)));
                }
                Some(_) => {}
            }
        }
        found
    }
}

fn removal(part: &StoredText) -> Loosening {
    Loosening::new(stored_text::is_removed(part))
}

fn period_loosening(
    what: &StoredText,
    before: Option<Period>,
    after: Option<Period>,
    default: Period,
) -> Option<Loosening> {
    let (from, to) = (before.unwrap_or(default), after.unwrap_or(default));
    (to < from).then(|| Loosening::new(stored_text::goes_from_to(what, &from, &to)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn example() -> Value {
        let checks = json!({"errors": {"query": "errors", "threshold": {"max": 0.5}}});
        let health = json!({"workloads": ["Deployment shop"], "checks": checks});
        let stage = |name: &str| json!({"name": name, "configMap": name, "soak": "5m", "health": health});
        json!({"rollouts": {"shop": {"stages": [stage("canary"), stage("main")], "bake": null}},
            "watch": {"health": health, "bake": null}})
    }

    fn loosenings(edit: impl FnOnce(&mut Value)) -> String {
        let mut after = example();
        edit(&mut after);
        let [before, after] =
            [example(), after].map(|json| RolloutSettings::parse(&json.to_string()).expect("safeguards"));
        Loosening::summarize(&before.find_loosenings(&after)).into()
    }

    #[test]
    fn only_weaker_settings_are_reported_as_loosenings() {
        let canary = |field: &str| format!("/rollouts/shop/stages/0/{field}");
        let check = |field: &str| format!("/watch/health/checks/errors/{field}");
        let stages = &example()["rollouts"]["shop"]["stages"];
        let first = json!({"name": "first", "configMap": "first", "health": {}});
        for (pointer, value, expected) in [
            ("/rollouts".to_owned(), json!({}), "the rollout of shop is removed"),
            ("/watch".to_owned(), Value::Null, "the watch is removed"),
            (
                "/watch/bake".to_owned(),
                json!("1m"),
                "bake of the watch goes from 10m to 1m",
            ),
            (
                "/rollouts/shop/bake".to_owned(),
                json!("0s"),
                "bake of shop goes from 10m to 0s",
            ),
            ("/rollouts/shop/bake".to_owned(), json!("1h"), ""),
            (
                "/rollouts/shop/stages".to_owned(),
                json!([stages[1]]),
                "stage canary of shop is removed",
            ),
            (
                "/rollouts/shop/stages".to_owned(),
                json!([stages[1], stages[0]]),
                "the stages of shop are reordered: main, canary",
            ),
            (
                "/rollouts/shop/stages".to_owned(),
                json!([first, stages[0], stages[1]]),
                "",
            ),
            (
                canary("soak"),
                Value::Null,
                "soak of stage canary of shop goes from 5m to 2m",
            ),
            (canary("soak"), json!("6m"), ""),
            (
                canary("configMap"),
                json!("other"),
                "stage canary of shop moves from ConfigMap canary to other",
            ),
            (
                canary("health/workloads"),
                json!(["Deployment other"]),
                "Deployment shop is removed from stage canary of shop",
            ),
            (
                canary("health/checks"),
                json!({}),
                "check errors of stage canary of shop is removed",
            ),
            (
                check("query"),
                json!("vector(0)"),
                "check errors of the watch has another query",
            ),
            (
                check("threshold"),
                json!({"max": 9}),
                "check errors of the watch goes from max 0.5 to max 9",
            ),
            (
                check("threshold"),
                json!({"min": 0}),
                "check errors of the watch goes from max 0.5 to min 0",
            ),
            (check("threshold"), json!({"max": 0.1}), ""),
        ] {
            let edit = |json: &mut Value| *json.pointer_mut(&pointer).expect("a field") = value;
            assert_eq!(loosenings(edit), expected, "{pointer}");
        }
        let deadline = |period: &str| loosenings(|json| json["watch"]["health"]["deadline"] = json!(period));
        assert_eq!(deadline("1h"), "deadline of the watch goes from 10m to 1h");
        assert_eq!(deadline("1m"), "");
    }

    #[test]
    fn fixed_soak_below_max_default_is_loosening() {
        let with = |soak: Value| {
            let mut json = example();
            json["rollouts"]["shop"]["stages"][0]["soak"] = soak;
            RolloutSettings::parse(&json.to_string()).expect("safeguards")
        };
        let weakened =
            |soak: &str| Loosening::summarize(&with(Value::Null).find_loosenings(&with(json!(soak)))).to_string();
        assert_eq!(
            weakened("2m"),
            "soak of stage canary of shop goes from its default to 2m"
        );
        assert_eq!(weakened("10m"), "");
    }
}
