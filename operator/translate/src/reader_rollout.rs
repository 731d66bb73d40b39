//! Validates `spec.rollout`, the staged delivery to applications.

use std::collections::BTreeSet;

use confman_api::ids::NamespacePath;
use confman_api::rollout_settings::{HealthRules, PodCount, ReaderRules, ReaderStageRules, RolloutSettings};
use confman_crds::{ConfigNamespaceSpec, PromoteMode, ReaderRollout, ReaderStage, WorkloadRef};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::FieldError;
use super::publishing::parse_period;
use super::rollout::{convert_checks, convert_rollout_settings, parse_deadline};
use super::subject::parse_subjects;

/// The placeholder in a query for the pods that have the change.
pub const PODS_PLACEHOLDER: &str = "$pods";
const MAX_PODS: u16 = 1000;

/// Converts the rollouts and the watch of `spec` to the `RolloutSettings` that the nodes treat as part of its governance.
pub fn rollout_settings(spec: &ConfigNamespaceSpec) -> Result<RolloutSettings, FieldError> {
    if spec.rollout.is_some() && spec.watch.is_some() {
        let detail = "spec.rollout watches workloads too; move those of spec.watch into its last stage";
        return Err(FieldError::new("spec.watch", detail));
    }
    check_restarted_once(spec)?;
    let rollout = spec.rollout.as_ref().map(|given| convert(given, &spec.path));
    Ok(RolloutSettings {
        rollout: rollout.transpose()?,
        ..convert_rollout_settings(&spec.projections, spec.watch.as_ref())?
    })
}

/// Whether a stage of `spec.rollout` has `restart`. That rollout then also writes the projections without one of their own.
pub fn has_restart_stage(spec: &ConfigNamespaceSpec) -> bool {
    let mut stages = spec.rollout.iter().flat_map(|rollout| &rollout.stages);
    stages.any(|stage| stage.restart)
}

/// Validates the rollout of the namespace at `path`.
pub fn convert(given: &ReaderRollout, path: &str) -> Result<ReaderRules, FieldError> {
    let mut stages: Vec<ReaderStageRules> = Vec::new();
    for (position, stage) in given.stages.iter().enumerate() {
        let field = format!("spec.rollout.stages[{position}]");
        if stages.iter().any(|other| other.name == stage.name) {
            let detail = format!("another stage is also named {}; rename one of them", stage.name);
            return Err(FieldError::new(&format!("{field}.name"), detail));
        }
        check_pod_options(&field, stage)?;
        check_selection(&field, stage, position + 1 == given.stages.len())?;
        let deadline = parse_deadline(&field, stage.deadline.as_deref())?;
        let pods = stage.pods.as_ref().map(|it| parse_pods(&format!("{field}.pods"), it));
        stages.push(ReaderStageRules {
            name: stage.name.clone(),
            pods: pods.transpose()?,
            per_workload: stage.per_workload,
            restart: stage.restart,
            readers: parse_subjects(&format!("{field}.readers"), &stage.readers)?
                .into_iter()
                .collect(),
            namespaces: parse_descendants(&format!("{field}.namespaces"), &stage.namespaces, path)?,
            soak: parse_period(&format!("{field}.soak"), stage.soak.as_deref())?,
            accepts_checks: stage.accept_checks,
            is_manual: stage.promote == Some(PromoteMode::Manual),
            health: HealthRules {
                workloads: stage.workloads.iter().map(WorkloadRef::to_string).collect(),
                checks: convert_checks(&field, &stage.checks)?,
                deadline: stage.deadline.as_ref().and(Some(deadline)),
            },
        });
    }
    Ok(ReaderRules {
        stages,
        bake: parse_period("spec.rollout.bake", given.bake.as_deref())?,
    })
}

/// Returns a warning if a stage has fewer `pods` than workloads, unless other stages give each of them a canary.
pub fn untried_warning(given: &ReaderRollout) -> Option<String> {
    let mut tried = BTreeSet::<&WorkloadRef>::new();
    for (position, stage) in given.stages.iter().enumerate() {
        let is_canary = stage.pods.is_some() || position + 1 < given.stages.len();
        if is_canary && too_few_pods(stage).is_none() && stage.readers.is_empty() && stage.namespaces.is_empty() {
            tried.extend(&stage.workloads);
        }
    }
    for (position, stage) in given.stages.iter().enumerate() {
        if let Some(pods) = too_few_pods(stage)
            && !stage.workloads.iter().all(|workload| tried.contains(workload))
        {
            let count = stage.workloads.len();
            return Some(format!(
                "spec.rollout.stages[{position}].pods: {pods} counts for all {count} workloads together, so some get a \
                 change untried. Set perWorkload: true to give each its own canary"
            ));
        }
    }
    None
}

/// Returns the number of `pods` of `stage` if it cannot include a pod of each workload.
fn too_few_pods(stage: &ReaderStage) -> Option<usize> {
    let Some(IntOrString::Int(number)) = &stage.pods else {
        return None;
    };
    let pods = usize::try_from(*number).ok()?;
    (!stage.per_workload && pods < stage.workloads.len()).then_some(pods)
}

/// Rejects a workload that both `spec.rollout` and the rollout of a projection would restart.
fn check_restarted_once(spec: &ConfigNamespaceSpec) -> Result<(), FieldError> {
    let stages = spec.rollout.iter().flat_map(|rollout| &rollout.stages).enumerate();
    for (position, stage) in stages.filter(|(_, stage)| stage.restart) {
        for (index, projection) in spec.projections.iter().enumerate() {
            let others = projection.rollout.iter().flat_map(|rollout| &rollout.stages);
            let mut restarted = others.flat_map(|other| &other.workloads);
            if let Some(workload) = restarted.find(|workload| stage.workloads.contains(workload)) {
                let field = format!("spec.rollout.stages[{position}].workloads");
                let detail =
                    format!("spec.projections[{index}].rollout also restarts {workload}; list it in only one of them");
                return Err(FieldError::new(&field, detail));
            }
        }
    }
    Ok(())
}

/// Checks that a stage with `restart` or `perWorkload` selects pods.
fn check_pod_options(field: &str, stage: &ReaderStage) -> Result<(), FieldError> {
    let member = match (stage.restart, stage.per_workload) {
        (true, _) => "restart",
        (false, true) => "perWorkload",
        (false, false) => return Ok(()),
    };
    let detail = if !stage.readers.is_empty() || !stage.namespaces.is_empty() {
        "it applies to pods; move readers and namespaces to a stage of their own"
    } else if stage.workloads.is_empty() {
        "it applies to the pods of workloads; name some"
    } else {
        return Ok(());
    };
    Err(FieldError::new(&format!("{field}.{member}"), detail))
}

fn check_selection(field: &str, stage: &ReaderStage, is_last: bool) -> Result<(), FieldError> {
    let ways = [
        stage.pods.is_some(),
        !stage.readers.is_empty(),
        !stage.namespaces.is_empty(),
    ];
    let (ways, has_workloads) = (ways.into_iter().filter(|it| *it).count(), !stage.workloads.is_empty());
    let names_pods = stage.checks.iter().position(|it| it.query.contains(PODS_PLACEHOLDER));
    let (member, detail) = if ways > 1 {
        (
            String::new(),
            "set only one of pods, readers and namespaces; use a stage for each",
        )
    } else if stage.pods.is_some() && !has_workloads {
        (".workloads".to_owned(), "name the workloads whose pods to select")
    } else if ways == 0 && !has_workloads && !is_last {
        (String::new(), "it selects nobody; set workloads, readers or namespaces")
    } else if stage.accept_checks && stage.namespaces.is_empty() {
        (
            ".acceptChecks".to_owned(),
            "it applies to the checks of namespaces; name some",
        )
    } else if let Some(index) = names_pods.filter(|_| !has_workloads) {
        (format!(".checks[{index}].query"), "$pods needs workloads in this stage")
    } else if BTreeSet::from_iter(&stage.workloads).len() < stage.workloads.len() {
        (".workloads".to_owned(), "list each workload once")
    } else {
        return Ok(());
    };
    Err(FieldError::new(&format!("{field}{member}"), detail))
}

fn parse_pods(field: &str, given: &IntOrString) -> Result<PodCount, FieldError> {
    let count = match given {
        IntOrString::Int(number) => {
            let number = u16::try_from(*number).ok();
            number.filter(|it| (1..=MAX_PODS).contains(it)).map(PodCount::Number)
        }
        IntOrString::String(text) => {
            let percent = text.strip_suffix('%').and_then(|it| it.parse().ok());
            percent.filter(|it| (1..=100).contains(it)).map(PodCount::Percent)
        }
    };
    let detail = || format!("give a number from 1 to {MAX_PODS}, or a percentage from 1% to 100%");
    count.ok_or_else(|| FieldError::new(field, detail()))
}

fn parse_descendants(field: &str, given: &[String], own: &str) -> Result<BTreeSet<NamespacePath>, FieldError> {
    let own = NamespacePath::parse(own).map_err(|error| FieldError::new("spec.path", error))?;
    let parse = |(index, text): (usize, &String)| {
        let field = format!("{field}[{index}]");
        let path = NamespacePath::parse(text).map_err(|error| FieldError::new(&field, error))?;
        let detail = || FieldError::new(&field, format!("{path} is not below {own}"));
        path.is_below(&own).then(|| path.clone()).ok_or_else(detail)
    };
    given.iter().enumerate().map(parse).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn convert_stages(stages: &Value) -> Result<ReaderRules, FieldError> {
        convert(
            &serde_json::from_value(json!({"stages": stages})).expect("a rollout"),
            "/teams",
        )
    }

    #[test]
    fn invalid_stage_names_its_field() {
        let api = json!([{"kind": "Deployment", "name": "api"}]);
        let check = json!([{"name": "up", "query": "up{pod=~\"$pods\"}", "min": 1}]);
        for (stage, field) in [
            (json!({"pods": 1}), ".workloads"),
            (json!({"workloads": api, "pods": 0}), ".pods"),
            (json!({"workloads": api, "pods": "1"}), ".pods"),
            (json!({"workloads": api, "pods": "101%"}), ".pods"),
            (json!({"workloads": api, "pods": 1, "readers": ["key:a"]}), ""),
            (json!({"readers": ["canary"]}), ".readers[0]"),
            (json!({"readers": ["key:a"], "checks": check}), ".checks[0].query"),
            (json!({"namespaces": ["/teams"]}), ".namespaces[0]"),
            (json!({"namespaces": ["/teams-b/a"]}), ".namespaces[0]"),
            (json!({"readers": ["key:a"], "acceptChecks": true}), ".acceptChecks"),
            (json!({"restart": true}), ".restart"),
            (json!({"perWorkload": true}), ".perWorkload"),
            (
                json!({"workloads": api, "restart": true, "readers": ["key:a"]}),
                ".restart",
            ),
            (
                json!({"workloads": api, "perWorkload": true, "namespaces": ["/teams/a"]}),
                ".perWorkload",
            ),
            (json!({}), ""),
        ] {
            let mut stage = stage;
            stage["name"] = json!("canary");
            let error = convert_stages(&json!([stage, {"name": "rest"}]))
                .expect_err(field)
                .to_string();
            assert!(
                error.starts_with(&format!("spec.rollout.stages[0]{field}: ")),
                "{stage}: {error}"
            );
        }
    }

    #[test]
    fn percentage_never_selects_no_pod() {
        let stage = json!([{"name": "canary", "workloads": [{"kind": "Deployment", "name": "api"}], "pods": "10%"}]);
        let count = convert_stages(&stage).expect("it is valid").stages[0]
            .pods
            .expect("a count");
        assert_eq!([0, 4, 10, 11].map(|total| count.of(total)), [0, 1, 1, 2]);
    }

    /// Returns a spec with one stage for a workload of each kind.
    fn spec(pods: i32, restart: bool, per_workload: bool) -> ConfigNamespaceSpec {
        let workloads = ["Deployment", "StatefulSet", "DaemonSet"].map(|kind| json!({"kind": kind, "name": "api"}));
        let stage = json!({"name": "canary", "workloads": workloads, "pods": pods, "restart": restart,
            "perWorkload": per_workload});
        let spec = json!({"clusterRef": {"name": "demo"}, "path": "/a", "rollout": {"stages": [stage]}});
        serde_json::from_value(spec).expect("a spec")
    }

    #[test]
    fn workload_is_restarted_by_only_one_rollout() {
        let stage = json!({"name": "main", "workloads": [{"kind": "Deployment", "name": "api"}]});
        for (restart, field) in [(false, None), (true, Some("spec.rollout.stages[0].workloads"))] {
            let mut spec = spec(1, restart, false);
            let projections = json!([{"configMapName": "api", "format": "keys", "rollout": {"stages": [stage]}}]);
            spec.projections = serde_json::from_value(projections).expect("projections");
            assert_eq!(rollout_settings(&spec).err().map(|error| error.field).as_deref(), field);
        }
    }

    #[test]
    fn workload_without_a_canary_warns() {
        let rollout = |pods, per_workload| spec(pods, false, per_workload).rollout.expect("a rollout");
        assert_eq!(untried_warning(&rollout(3, false)), None);
        assert_eq!(untried_warning(&rollout(1, true)), None);
        let mut short = rollout(2, false);
        assert!(untried_warning(&short).expect("a warning").contains("perWorkload"));
        short.stages.extend(rollout(1, true).stages);
        assert_eq!(untried_warning(&short), None);
    }

    #[test]
    fn stamp_binds_restart_and_per_workload_only_if_set() {
        let specs = [spec(1, false, false), spec(1, true, false), spec(1, false, true)];
        let stamped = json!(rollout_settings(&specs[0]).expect("it is valid")).to_string();
        assert!(
            !stamped.contains("restart") && !stamped.contains("perWorkload"),
            "{stamped}"
        );
        let digests = specs.map(|spec| crate::governance_digest(&spec).expect("it is valid"));
        assert_eq!(BTreeSet::from(digests).len(), 3);
    }
}
