//! Keeps restarts off where they mean downtime, and plans `--reload` for a program that needs no restart.

use confman_crds::{RELOAD_ANNOTATION, WorkloadKind};
use confman_translate::pod_template::Reference;
use kube::ResourceExt as _;
use serde_json::Value;

use super::input::Input;
use super::workload::Workload;
use crate::failure::{Failure, FailureKind};
use crate::objects::json_patch::set_annotation;

/// Returns where `workload` uses one of `config_maps`, or the team's projection.
pub(super) fn managed_references(input: &Input, workload: &Workload, config_maps: &[String]) -> Vec<Reference> {
    let mut references = workload.config_maps();
    references.retain(|it| it.name == input.projection_name() || config_maps.contains(&it.name));
    references
}

/// Refuses `--reload` unless `workload` mounts a directory, and returns notes on its limits.
pub(super) fn check_reload(input: &Input, workload: &Workload, config_maps: &[String]) -> Result<Vec<String>, Failure> {
    let references = managed_references(input, workload, config_maps);
    if !references.iter().any(|it| it.is_refreshed) {
        return Err(FailureKind::Usage.with_message(format!(
            "{workload} mounts no directory from these ConfigMaps, and variables and subPath files change only with a \
             restart.\nLeave out --reload, or mount a ConfigMap without subPath"
        )));
    }
    Ok(vec![
        format!("a change of a variable or a subPath file still restarts {workload}"),
        format!(
            "if {workload} refuses a reload, it stays ready and the change passes. To catch that, add a check of its \
             reload metric to its stage in spec.rollout"
        ),
    ])
}

/// Annotates `workload`, and returns the same change as an operation; `None` if it has the annotation.
pub(super) fn mark_as_reloading(workload: &mut Workload) -> Option<Value> {
    if workload.reloads() {
        return None;
    }
    let operation = set_annotation(&workload.object, RELOAD_ANNOTATION, "true");
    workload
        .object
        .annotations_mut()
        .insert(RELOAD_ANNOTATION.to_owned(), "true".to_owned());
    Some(operation)
}

/// Decides whether `workload` may join a rollout, and notes any downtime. `is_named` is false if it only shares a `ConfigMap`
/// with the workload that the flags are for.
pub(super) fn may_join(
    input: &Input,
    workload: &Workload,
    is_named: bool,
    config_maps: &[String],
    notes: &mut Vec<String>,
) -> bool {
    let references = managed_references(input, workload, config_maps);
    let has_only_directories = !references.is_empty() && references.iter().all(|it| it.is_refreshed);
    // A program that reloads its files needs no restart if it uses the ConfigMaps only as mounted directories, which
    // the kubelet keeps up to date.
    let needs_restarts = input.args.restarts() && !(workload.reloads() && has_only_directories);
    let Some(cause) = downtime_cause(workload).filter(|_| needs_restarts) else {
        return true;
    };
    if is_named && input.args.restart {
        notes.push(format!(
            "each change that restarts {workload} means downtime, because {cause}"
        ));
        return true;
    }
    let reload = if has_only_directories {
        ", or with --adopt --reload if its program reloads its files"
    } else {
        ""
    };
    notes.push(format!(
        "a restart of {workload} means downtime, because {cause}. So it joins no rollout: Confman never restarts \
         it, and it gets each change as in plain Kubernetes. For a canary, onboard it again with two replicas and a \
         rolling update{reload}, or with --restart to accept the downtime"
    ));
    false
}

fn downtime_cause(workload: &Workload) -> Option<&'static str> {
    let replicas = workload.spec()["replicas"].as_i64().unwrap_or(1);
    let strategy = &workload.spec()["strategy"];
    let surge = &strategy["rollingUpdate"]["maxSurge"];
    let lacks_surge = surge.as_i64() == Some(0) || surge.as_str() == Some("0%");
    match workload.kind {
        WorkloadKind::Deployment if replicas > 0 && strategy["type"] == "Recreate" => Some("its strategy is Recreate"),
        WorkloadKind::Deployment => (replicas == 1 && lacks_surge).then_some("it has one replica and maxSurge is 0"),
        WorkloadKind::StatefulSet => (replicas == 1).then_some("it has one replica"),
        WorkloadKind::DaemonSet | WorkloadKind::Rollout => None,
    }
}
