//! Validates rollout settings that are being written. The types themselves accept more, because stored labels and old log
//! entries must keep their meaning.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{PodCount, RolloutSettings, SAFEGUARDS_LABEL, StageRules};
use crate::text::is_invisible;

const MAX_STAGE_NAME_BYTES: usize = 63;

/// A mistake in rollout rules.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field} is invalid: {detail}")]
pub struct InvalidRolloutSettings {
    /// The path from the namespace's settings, such as `rollout.stages[0].name`.
    pub field: String,
    pub detail: String,
}

impl InvalidRolloutSettings {
    pub(crate) fn new(field: impl Into<String>, detail: impl Into<String>) -> Self {
        Self {
            field: field.into(),
            detail: detail.into(),
        }
    }
}

/// The members that a part of the JSON may have. Parsing checks their types.
enum Shape {
    Any,
    Object(&'static [(&'static str, Shape)]),
    List(&'static Shape),
    Map(&'static Shape),
}

const CHECK: Shape = Shape::Object(&[("query", Shape::Any), ("threshold", Shape::Any)]);
const HEALTH: Shape = Shape::Object(&[
    ("workloads", Shape::Any),
    ("checks", Shape::Map(&CHECK)),
    ("deadline", Shape::Any),
]);
const READER_STAGE: Shape = Shape::Object(&[
    ("name", Shape::Any),
    ("pods", Shape::Any),
    ("perWorkload", Shape::Any),
    ("restart", Shape::Any),
    ("readers", Shape::Any),
    ("namespaces", Shape::Any),
    ("acceptsChecks", Shape::Any),
    ("soak", Shape::Any),
    ("isManual", Shape::Any),
    ("health", HEALTH),
]);
const PROJECTION_STAGE: Shape = Shape::Object(&[
    ("name", Shape::Any),
    ("configMap", Shape::Any),
    ("soak", Shape::Any),
    ("health", HEALTH),
]);
const READER_ROLLOUT: Shape = Shape::Object(&[("stages", Shape::List(&READER_STAGE)), ("bake", Shape::Any)]);
const PROJECTION_ROLLOUT: Shape = Shape::Object(&[("stages", Shape::List(&PROJECTION_STAGE)), ("bake", Shape::Any)]);
const WATCH: Shape = Shape::Object(&[("bake", Shape::Any), ("health", HEALTH)]);

impl Shape {
    fn check(&self, field: &str, json: &Value) -> Result<(), InvalidRolloutSettings> {
        match (self, json) {
            (Self::Object(known), Value::Object(members)) => {
                for (name, member) in members {
                    let field = format!("{field}.{name}");
                    let Some((_, shape)) = known.iter().find(|(other, _)| *other == name.as_str()) else {
                        let names: Vec<_> = known.iter().map(|(other, _)| *other).collect();
                        let detail = format!("it is unknown; expected one of {}", names.join(", "));
                        return Err(InvalidRolloutSettings::new(field, detail));
                    };
                    shape.check(&field, member)?;
                }
            }
            // Serde would take the items for the members, in order.
            (Self::Object(_), Value::Array(_)) => {
                return Err(InvalidRolloutSettings::new(field, "it must be an object"));
            }
            (Self::List(shape), Value::Array(items)) => {
                for (index, item) in items.iter().enumerate() {
                    shape.check(&format!("{field}[{index}]"), item)?;
                }
            }
            (Self::Map(shape), Value::Object(members)) => {
                for (name, member) in members {
                    shape.check(&format!("{field}.{name}"), member)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn parse<T: DeserializeOwned + Default>(&self, field: &str, json: &Value) -> Result<T, InvalidRolloutSettings> {
        if json.is_null() {
            return Ok(T::default());
        }
        self.check(field, json)?;
        T::deserialize(json).map_err(|error| InvalidRolloutSettings::new(field, error.to_string()))
    }
}

/// The members of the label, which have not been checked yet.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct UncheckedRolloutSettings {
    pub(crate) rollouts: Value,
    pub(crate) watch: Value,
    pub(crate) rollout: Value,
}

impl UncheckedRolloutSettings {
    /// Rejects unknown members and wrong types.
    pub(crate) fn parse(&self) -> Result<RolloutSettings, InvalidRolloutSettings> {
        Ok(RolloutSettings {
            rollouts: Shape::Map(&PROJECTION_ROLLOUT).parse("rollouts", &self.rollouts)?,
            watch: WATCH.parse("watch", &self.watch)?,
            rollout: READER_ROLLOUT.parse("rollout", &self.rollout)?,
        })
    }
}

/// Checks that the rules in `label` are understood in full, and that their stages can run.
pub(crate) fn validate_label(label: &str) -> Result<(), InvalidRolloutSettings> {
    let unchecked: UncheckedRolloutSettings = serde_json::from_str(label).map_err(|error| {
        let detail = format!("{SAFEGUARDS_LABEL} does not describe rollouts: {error}");
        InvalidRolloutSettings::new("labels", detail)
    })?;
    let rollout_settings = unchecked.parse()?;
    for (name, rollout) in &rollout_settings.rollouts {
        check_stages(&format!("rollouts.{name}.stages"), &rollout.stages)?;
    }
    let Some(rollout) = &rollout_settings.rollout else {
        return Ok(());
    };
    check_stages("rollout.stages", &rollout.common_rules().stages)?;
    for (index, stage) in rollout.stages.iter().enumerate() {
        if matches!(stage.pods, Some(PodCount::Number(0) | PodCount::Percent(0 | 101..))) {
            let detail = "give a number of at least 1, or a percent from 1 to 100";
            return Err(InvalidRolloutSettings::new(
                format!("rollout.stages[{index}].pods"),
                detail,
            ));
        }
    }
    Ok(())
}

fn check_stages(field: &str, stages: &[StageRules]) -> Result<(), InvalidRolloutSettings> {
    if stages.is_empty() {
        return Err(InvalidRolloutSettings::new(field, "give at least one stage"));
    }
    let mut names = BTreeSet::new();
    for (index, StageRules { name, .. }) in stages.iter().enumerate() {
        let field = format!("{field}[{index}].name");
        let is_unprintable = name.chars().any(|letter| letter.is_control() || is_invisible(letter));
        if is_unprintable || name.trim().is_empty() || name.len() > MAX_STAGE_NAME_BYTES {
            let detail = format!("it must be 1 to {MAX_STAGE_NAME_BYTES} bytes of printable text");
            return Err(InvalidRolloutSettings::new(field, detail));
        }
        if !names.insert(name) {
            let detail = format!("another stage is also named {name}; rename one of them");
            return Err(InvalidRolloutSettings::new(field, detail));
        }
    }
    Ok(())
}
