//! Validates the rollouts and the watch of a `ConfigNamespace`, and fills in their defaults. Used by admission and by
//! the rollout controller.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::Period;
use confman_api::rollout_settings::{
    CheckRule, DEFAULT_BAKE, DEFAULT_HEALTH_DEADLINE, DEFAULT_SOAK, HealthRules, RolloutRules, RolloutSettings,
    StageRules, Threshold, WatchRules,
};
use confman_crds::{Check, ConfigNamespaceSpec, Projection, Watch, WorkloadRef};

use super::FieldError;
use super::publishing::parse_period;

/// Maximum length of a `ConfigMap` name.
const MAX_NAME_BYTES: usize = 253;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stage {
    /// Path of the stage in the manifest, such as `spec.projections[0].rollout.stages[1]`.
    pub field: String,
    pub name: String,
    /// Name of the `ConfigMap` that the stage's workloads use.
    pub config_map: String,
    pub workloads: Vec<WorkloadRef>,
    /// How long the workloads must stay healthy for the stage to pass.
    pub soak: Period,
    /// How long the workloads may be unready.
    pub deadline: Period,
    pub checks: BTreeMap<String, CheckRule>,
}

/// The validated `spec.watch`: health monitoring after a publish.
#[derive(Clone, Debug, PartialEq, Eq)]
struct WatchSettings {
    /// The workloads that must stay healthy.
    workloads: Vec<WorkloadRef>,
    checks: BTreeMap<String, CheckRule>,
    /// How long to watch after a publish.
    bake: Period,
    /// How long a pod may be unready.
    deadline: Period,
}

pub(crate) fn parse_deadline(parent_field: &str, text: Option<&str>) -> Result<Period, FieldError> {
    let field = format!("{parent_field}.deadline");
    match parse_period(&field, text)? {
        Some(Period::ZERO) => Err(FieldError::new(
            &field,
            "no pod starts in 0s; set the time that a restart may take, such as 10m",
        )),
        deadline => Ok(deadline.unwrap_or(DEFAULT_HEALTH_DEADLINE)),
    }
}

pub(crate) fn convert_checks(parent_field: &str, given: &[Check]) -> Result<BTreeMap<String, CheckRule>, FieldError> {
    let mut checks = BTreeMap::new();
    for (index, check) in given.iter().enumerate() {
        let field = format!("{parent_field}.checks[{index}]");
        let threshold = match (&check.max, &check.min) {
            (Some(max), None) => Threshold::Max(max.clone()),
            (None, Some(min)) => Threshold::Min(min.clone()),
            (Some(_), Some(_)) | (None, None) => return Err(FieldError::new(&field, "set exactly one of max and min")),
        };
        let query = check.query.trim().to_owned();
        if query.is_empty() {
            return Err(FieldError::new(&format!("{field}.query"), "it is empty"));
        }
        let rule = CheckRule { query, threshold };
        if checks.insert(check.name.clone(), rule).is_some() {
            let detail = format!("another check is also named {}; rename one of them", check.name);
            return Err(FieldError::new(&format!("{field}.name"), detail));
        }
    }
    Ok(checks)
}

/// Returns the bake time of the rollout of `projection`, or the default. `index` is its position in `spec.projections`,
/// for error messages.
fn bake_time(index: usize, projection: &Projection) -> Result<Period, FieldError> {
    let text = projection.rollout.as_ref().and_then(|rollout| rollout.bake.as_deref());
    Ok(parse_period(&format!("spec.projections[{index}].rollout.bake"), text)?.unwrap_or(DEFAULT_BAKE))
}

/// Validates `spec.watch` and fills in its defaults.
fn watch_settings(watch: &Watch) -> Result<WatchSettings, FieldError> {
    const FIELD: &str = "spec.watch";
    if watch.workloads.is_empty() && watch.checks.is_empty() {
        return Err(FieldError::new(FIELD, "name workloads, checks or both"));
    }
    let mut named = BTreeSet::new();
    if let Some(twice) = watch.workloads.iter().find(|workload| !named.insert(*workload)) {
        let detail = format!("{twice} is named twice; list each workload once");
        return Err(FieldError::new("spec.watch.workloads", detail));
    }
    let bake = parse_period("spec.watch.bake", watch.bake.as_deref())?.unwrap_or(DEFAULT_BAKE);
    if bake == Period::ZERO {
        let detail = "0s would watch nothing; set a period such as 10m, or remove spec.watch";
        return Err(FieldError::new("spec.watch.bake", detail));
    }
    Ok(WatchSettings {
        workloads: watch.workloads.clone(),
        checks: convert_checks(FIELD, &watch.checks)?,
        bake,
        deadline: parse_deadline(FIELD, watch.deadline.as_deref())?,
    })
}

/// Converts the rollouts of `projections` and `spec.watch` (`given`) to the `RolloutSettings` that the nodes treat as part
/// of the namespace's governance.
pub fn convert_rollout_settings(
    projections: &[Projection],
    given: Option<&Watch>,
) -> Result<RolloutSettings, FieldError> {
    let health = |workloads: &[WorkloadRef], checks, deadline| HealthRules {
        workloads: workloads.iter().map(WorkloadRef::to_string).collect(),
        checks,
        deadline,
    };

    let mut rollout_settings = RolloutSettings::default();
    for (index, projection) in projections.iter().enumerate() {
        let Some(rollout) = &projection.rollout else {
            continue;
        };

        let stages = resolve_stages(index, projection)?.into_iter().zip(&rollout.stages);
        let stages = stages.map(|(stage, given)| StageRules {
            name: stage.name,
            config_map: stage.config_map,
            soak: given.soak.as_ref().and(Some(stage.soak)),
            health: health(
                &stage.workloads,
                stage.checks,
                given.deadline.as_ref().and(Some(stage.deadline)),
            ),
        });

        let rules = RolloutRules {
            stages: stages.collect(),
            bake: rollout.bake.as_ref().and(Some(bake_time(index, projection)?)),
        };
        rollout_settings
            .rollouts
            .insert(projection.config_map_name.clone(), rules);
    }

    if let Some(given) = given {
        let watch = watch_settings(given)?;
        rollout_settings.watch = Some(WatchRules {
            bake: given.bake.as_ref().and(Some(watch.bake)),
            health: health(
                &watch.workloads,
                watch.checks,
                given.deadline.as_ref().and(Some(watch.deadline)),
            ),
        });
    }

    Ok(rollout_settings)
}

/// Validates the rollout stages of `projection` and fills in their defaults; empty without a rollout. `index` is its
/// position in `spec.projections`, for error messages.
pub fn resolve_stages(index: usize, projection: &Projection) -> Result<Vec<Stage>, FieldError> {
    let given = projection.rollout.as_ref().map_or(&[][..], |rollout| &rollout.stages);
    let mut stages = Vec::new();
    for (position, stage) in given.iter().enumerate() {
        let field = format!("spec.projections[{index}].rollout.stages[{position}]");
        let soak = parse_period(&format!("{field}.soak"), stage.soak.as_deref())?;
        let config_map = match &stage.config_map_name {
            Some(name) => name.clone(),
            None if position + 1 == given.len() => projection.config_map_name.clone(),
            None => format!("{}-{}", projection.config_map_name, stage.name),
        };
        if config_map.len() > MAX_NAME_BYTES {
            let detail = format!("the default name has more than {MAX_NAME_BYTES} characters; set a shorter one");
            return Err(FieldError::new(&format!("{field}.configMapName"), detail));
        }
        stages.push(Stage {
            name: stage.name.clone(),
            config_map,
            workloads: stage.workloads.clone(),
            soak: soak.unwrap_or(DEFAULT_SOAK),
            deadline: parse_deadline(&field, stage.deadline.as_deref())?,
            checks: convert_checks(&field, &stage.checks)?,
            field,
        });
    }
    Ok(stages)
}

/// Returns the `ConfigMap` of each stage in order, or the only one.
pub fn config_maps_of(projection: &Projection) -> Vec<String> {
    let stages = resolve_stages(0, projection).unwrap_or_default();
    if stages.is_empty() {
        return vec![projection.config_map_name.clone()];
    }
    stages.into_iter().map(|stage| stage.config_map).collect()
}

/// Returns the total soak time of the longest rollout, or `None` without a rollout.
///
/// # Errors
/// A stage is invalid, or uses the same name, `ConfigMap` or workload as another.
pub(crate) fn longest_soak(projections: &[Projection]) -> Result<Option<Period>, FieldError> {
    let (mut config_maps, mut workloads, mut longest) = (BTreeMap::new(), BTreeMap::new(), None);
    for (index, projection) in projections.iter().enumerate() {
        if projection.rollout.is_none() {
            config_maps.insert(projection.config_map_name.clone(), format!("spec.projections[{index}]"));
        }
    }
    for (index, projection) in projections.iter().enumerate() {
        let (mut names, mut soak) = (BTreeMap::new(), 0_u32);
        for stage in resolve_stages(index, projection)? {
            let (field, config_map) = (&stage.field, &stage.config_map);
            if let Some(other) = names.insert(stage.name.clone(), field.clone()) {
                let detail = format!("{other} is also named {}; rename one of them", stage.name);
                return Err(FieldError::new(&format!("{field}.name"), detail));
            }
            if let Some(other) = config_maps.insert(config_map.clone(), field.clone()) {
                let detail = format!("{other} also writes ConfigMap {config_map}; set another configMapName");
                return Err(FieldError::new(&format!("{field}.configMapName"), detail));
            }
            for (position, workload) in stage.workloads.iter().enumerate() {
                let field = format!("{field}.workloads[{position}]");
                if let Some(other) = workloads.insert(workload.clone(), field.clone()) {
                    let detail = format!("{other} also names {workload}; list each workload once");
                    return Err(FieldError::new(&field, detail));
                }
            }
            soak = soak.saturating_add(stage.soak.as_secs());
            longest = longest.max(Some(Period::from_secs(soak)));
        }
    }
    Ok(longest)
}

/// Returns a warning if the namespace's default undo window would expire during a rollout.
pub fn soak_warning(spec: &ConfigNamespaceSpec) -> Option<String> {
    let soak = longest_soak(&spec.projections).ok()??;
    let window = Period::parse(spec.workflow.as_ref()?.default_undo_window.as_deref()?).ok()?;
    (Period::ZERO < window && window <= soak).then(|| {
        format!(
            "spec.workflow.defaultUndoWindow: {window} would end during a rollout, whose stages soak for {soak}. \
             Lengthen it, or requests with autoUndo need their own undoWindow"
        )
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn projections(second: &Value) -> Vec<Projection> {
        let mut stage = json!({"name": "main", "soak": "5m", "workloads": [{"kind": "Deployment", "name": "shop"}]});
        for (name, value) in second.as_object().expect("fields") {
            stage[name] = value.clone();
        }
        let canary = json!({"name": "canary", "workloads": [{"kind": "Deployment", "name": "shop-canary"}]});
        let all = json!([{"configMapName": "shop", "format": "keys", "rollout": {"stages": [canary, stage]}},
            {"configMapName": "plain", "format": "json"}]);
        serde_json::from_value(all).expect("projections")
    }

    #[test]
    fn last_stage_uses_projection_config_map_and_soaks_sum() {
        let projections = projections(&json!({}));
        let stages = resolve_stages(0, &projections[0]).expect("they are valid");
        let names: Vec<_> = stages.iter().map(|stage| stage.config_map.as_str()).collect();
        assert_eq!(names, ["shop-canary", "shop"]);
        assert_eq!(longest_soak(&projections), Ok(Some(Period::from_secs(420))));
        assert_eq!(longest_soak(&projections[1..]), Ok(None));
    }

    #[test]
    fn default_undo_window_within_soak_warns() {
        for (window, is_short) in [("7m", true), ("8m", false), ("0s", false)] {
            let spec = json!({"clusterRef": {"name": "demo"}, "path": "/shop", "projections": projections(&json!({})),
                "workflow": {"minApprovers": 1, "defaultUndoWindow": window}});
            let warning = soak_warning(&serde_json::from_value(spec).expect("a spec"));
            assert_eq!(warning.is_some(), is_short, "{window}");
        }
    }

    #[test]
    fn empty_or_invalid_watch_is_rejected() {
        let api = json!({"kind": "Deployment", "name": "api"});
        for (given, field) in [
            (json!({}), "spec.watch"),
            (json!({"workloads": [api, api]}), "spec.watch.workloads"),
            (json!({"workloads": [api], "bake": "0s"}), "spec.watch.bake"),
            (json!({"workloads": [api], "deadline": "0s"}), "spec.watch.deadline"),
        ] {
            let error = watch_settings(&serde_json::from_value(given).expect("a watch")).expect_err(field);
            assert_eq!(error.field, field);
        }
    }

    #[test]
    fn invalid_stage_error_names_field() {
        let checks = |mut checks: Value| {
            for check in checks.as_array_mut().expect("a list") {
                check["name"] = json!("errors");
                check["query"] = check.get("query").cloned().unwrap_or(json!("up"));
            }
            json!({"checks": checks})
        };
        let twice = json!([{"kind": "Deployment", "name": "shop-canary"}]);
        for (stage, field, fix) in [
            (json!({"name": "canary"}), "name", "rename"),
            (json!({"configMapName": "shop-canary"}), "configMapName", "stages[0]"),
            (json!({"configMapName": "plain"}), "configMapName", "projections[1]"),
            (json!({"workloads": twice}), "workloads[0]", "Deployment shop-canary"),
            (json!({"deadline": "0s"}), "deadline", "such as 10m"),
            (json!({"soak": "99999999999d"}), "soak", ""),
            (checks(json!([{}])), "checks[0]", "exactly one"),
            (checks(json!([{"max": 1, "min": 0}])), "checks[0]", "exactly one"),
            (checks(json!([{"max": 1, "query": " \n"}])), "checks[0].query", "empty"),
            (checks(json!([{"max": 1}, {"min": 0.5}])), "checks[1].name", "rename"),
        ] {
            let error = longest_soak(&projections(&stage)).expect_err(field);
            assert_eq!(error.field, format!("spec.projections[0].rollout.stages[1].{field}"));
            assert!(error.detail.contains(fix), "{error}");
        }
    }
}
