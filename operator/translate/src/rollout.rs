//! The stages of a projection's rollout, with their defaults filled in.

use std::collections::BTreeMap;

use confman_api::ids::Period;
use confman_crds::{ConfigNamespaceSpec, Projection, WorkloadRef};

use super::FieldError;

const DEFAULT_SOAK: Period = Period::from_secs(30);
const DEFAULT_DEADLINE: Period = Period::from_secs(600);
/// Longest name of a `ConfigMap`.
const MAX_NAME_BYTES: usize = 253;

/// One stage of a rollout.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stage {
    /// Its place in the manifest, such as `spec.projections[0].rollout.stages[1]`.
    pub field: String,
    /// Its name.
    pub name: String,
    /// The `ConfigMap` that its workloads use.
    pub config_map: String,
    /// The workloads that it restarts.
    pub workloads: Vec<WorkloadRef>,
    /// How long they must run before it passes.
    pub soak: Period,
    /// How long they may be unready.
    pub deadline: Period,
}

/// The stages of `projection`, which is at `index` of `spec.projections`; none without a rollout.
pub fn stages(index: usize, projection: &Projection) -> Result<Vec<Stage>, FieldError> {
    let given = projection.rollout.as_ref().map_or(&[][..], |rollout| &rollout.stages);
    let mut stages = Vec::new();
    for (place, stage) in given.iter().enumerate() {
        let field = format!("spec.projections[{index}].rollout.stages[{place}]");
        let period = |name: &str, text: Option<&str>, default| {
            let parsed = text.map_or(Ok(default), Period::parse);
            parsed.map_err(|error| FieldError::new(&format!("{field}.{name}"), error))
        };
        let soak = period("soak", stage.soak.as_deref(), DEFAULT_SOAK)?;
        let deadline = period("deadline", stage.deadline.as_deref(), DEFAULT_DEADLINE)?;
        if deadline == Period::ZERO {
            let detail = "no pod starts in 0s; set the time that a restart may take, such as 10m";
            return Err(FieldError::new(&format!("{field}.deadline"), detail));
        }
        let config_map = match &stage.config_map_name {
            Some(name) => name.clone(),
            None if place + 1 == given.len() => projection.config_map_name.clone(),
            None => format!("{}-{}", projection.config_map_name, stage.name),
        };
        if config_map.len() > MAX_NAME_BYTES {
            let detail = format!("the default name has more than {MAX_NAME_BYTES} characters; set a shorter one");
            return Err(FieldError::new(&format!("{field}.configMapName"), detail));
        }
        stages.push(Stage {
            field,
            name: stage.name.clone(),
            config_map,
            workloads: stage.workloads.clone(),
            soak,
            deadline,
        });
    }
    Ok(stages)
}

/// The total soak of the longest rollout; none without a rollout.
///
/// # Errors
/// A stage is invalid, or names a `ConfigMap` or workload that another one has.
pub(crate) fn longest_soak(projections: &[Projection]) -> Result<Option<Period>, FieldError> {
    let (mut config_maps, mut workloads, mut longest) = (BTreeMap::new(), BTreeMap::new(), None);
    for (index, projection) in projections.iter().enumerate() {
        if projection.rollout.is_none() {
            config_maps.insert(projection.config_map_name.clone(), format!("spec.projections[{index}]"));
        }
    }
    for (index, projection) in projections.iter().enumerate() {
        let (mut names, mut soak) = (BTreeMap::new(), 0_u32);
        for stage in stages(index, projection)? {
            let (field, config_map) = (&stage.field, &stage.config_map);
            if let Some(other) = names.insert(stage.name.clone(), field.clone()) {
                let detail = format!("{other} is also named {}; rename one of them", stage.name);
                return Err(FieldError::new(&format!("{field}.name"), detail));
            }
            if let Some(other) = config_maps.insert(config_map.clone(), field.clone()) {
                let detail = format!("{other} also writes ConfigMap {config_map}; set another configMapName");
                return Err(FieldError::new(&format!("{field}.configMapName"), detail));
            }
            for (place, workload) in stage.workloads.iter().enumerate() {
                let field = format!("{field}.workloads[{place}]");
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

/// Says so if the namespace's default undo window would end during a rollout.
pub fn soak_warning(spec: &ConfigNamespaceSpec) -> Option<String> {
    let soak = longest_soak(&spec.projections).ok()??;
    let window = Period::parse(spec.workflow.as_ref()?.default_undo_window.as_deref()?).ok()?;
    (Period::ZERO < window && window <= soak).then(|| {
        format!(
            "spec.workflow.defaultUndoWindow: {window} would end during a rollout, whose stages soak for {soak}. Lengthen it, or \
             requests with autoUndo need their own undoWindow"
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
    fn the_last_stage_has_the_projections_config_map_and_soaks_add_up() {
        let projections = projections(&json!({}));
        let stages = stages(0, &projections[0]).expect("they are valid");
        let names: Vec<_> = stages.iter().map(|stage| stage.config_map.as_str()).collect();
        assert_eq!(names, ["shop-canary", "shop"]);
        assert_eq!(longest_soak(&projections), Ok(Some(Period::from_secs(330))));
        assert_eq!(longest_soak(&projections[1..]), Ok(None));
    }

    #[test]
    fn a_default_undo_window_within_the_soak_is_warned_about() {
        for (window, is_short) in [("5m30s", true), ("6m", false), ("0s", false)] {
            let spec = json!({"clusterRef": {"name": "demo"}, "path": "/shop", "projections": projections(&json!({})),
                "workflow": {"minApprovers": 1, "defaultUndoWindow": window}});
            let warning = soak_warning(&serde_json::from_value(spec).expect("a spec"));
            assert_eq!(warning.is_some(), is_short, "{window}");
        }
    }

    #[test]
    fn an_invalid_stage_is_refused_with_its_field() {
        let twice = json!([{"kind": "Deployment", "name": "shop-canary"}]);
        for (stage, field, fix) in [
            (json!({"name": "canary"}), "name", "rename"),
            (json!({"configMapName": "shop-canary"}), "configMapName", "stages[0]"),
            (json!({"configMapName": "plain"}), "configMapName", "projections[1]"),
            (json!({"workloads": twice}), "workloads[0]", "Deployment shop-canary"),
            (json!({"deadline": "0s"}), "deadline", "such as 10m"),
            (json!({"soak": "99999999999d"}), "soak", ""),
        ] {
            let error = longest_soak(&projections(&stage)).expect_err(field);
            assert_eq!(error.field, format!("spec.projections[0].rollout.stages[1].{field}"));
            assert!(error.detail.contains(fix), "{error}");
        }
    }
}
