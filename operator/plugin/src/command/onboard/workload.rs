//! What only an onboarding asks of a workload, and which one the user means.

use confman_crds::WorkloadKind;
pub(super) use confman_translate::workload::Workload;
use confman_translate::workload::{UpdateBlocker, resource};
use kube::ResourceExt as _;
use serde_json::Value;

use super::input::WorkloadName;
use super::write::{INSTANCE_LABEL, is_applied_by_gitops, is_applied_from_manifest};
use crate::failure::{Failure, FailureKind};
use crate::objects::json_patch::JsonPatch;

pub(super) fn to_patch(workload: &Workload, operations: Vec<Value>) -> Option<JsonPatch> {
    JsonPatch::for_resource(resource(workload.kind), &workload.object, operations)
}

/// Returns why Kubernetes does not replace all pods when the template changes, and what to do about it. A pause is left out,
/// since it is meant to end.
pub(super) fn restart_obstacle(workload: &Workload) -> Option<&'static str> {
    match workload.update_blocker()? {
        UpdateBlocker::Paused => None,
        UpdateBlocker::OnDelete => Some("its updateStrategy is OnDelete, so a pod changes only when you delete it"),
        UpdateBlocker::Partition => {
            Some("updateStrategy.rollingUpdate.partition keeps some pods as they are until you lower it to 0")
        }
    }
}

/// Recommends `--adopt` if any deployer, including kubectl, applies the workload.
pub(super) fn adoption_advice(workload: &Workload) -> Option<String> {
    (gitops_note(workload).is_some() || is_applied_from_manifest(&workload.object)).then(|| {
        format!(
            "{workload} is deployed from a manifest, so its next deploy fails or brings the old ConfigMaps back. Use \
             --adopt, which keeps their names and changes no pod template"
        )
    })
}

/// Returns a warning if a tool applies the workload, and would revert a patch.
pub(super) fn gitops_note(workload: &Workload) -> Option<String> {
    if is_applied_by_gitops(&workload.object) {
        return Some(format!(
            "Helm, Argo CD or Flux applies {workload}, and reverts the switch unless you also make it in the manifest"
        ));
    }
    // Argo CD labels only the workload, whereas a chart gives its pods the same label.
    let instance = workload.object.labels().get(INSTANCE_LABEL)?;
    let of_pods = workload.spec()["template"]["metadata"]["labels"][INSTANCE_LABEL].as_str();
    (of_pods != Some(instance.as_str())).then(|| {
        format!(
            "the label {INSTANCE_LABEL} suggests that the Argo CD application {instance} applies {workload}. If so, it \
             reverts the switch unless you also make it in the manifest"
        )
    })
}

/// Returns the one that `wanted` means among `found`, the workloads of any kind with that name.
pub(super) fn select<'w>(
    wanted: &WorkloadName,
    found: &'w [Workload],
    namespace: &str,
    adopts: bool,
) -> Result<&'w Workload, Failure> {
    let name = &wanted.name;
    let mut matching = found.iter().filter(|it| wanted.covers(it.kind, adopts));
    let message = match (matching.next(), matching.next(), found.first().map(|it| it.kind)) {
        (Some(only), None, _) => return Ok(only),
        (Some(first), Some(second), _) if second.template_owner() == Some(first.reference()) => return Ok(second),
        (Some(first), Some(second), _) => {
            let (first, second) = (first.kind, second.kind);
            let choices = format!("{first:?}/{name} or {second:?}/{name}").to_lowercase();
            format!("{name} is both a {first:?} and a {second:?}.\nChoose {choices}")
        }
        (None, _, Some(kind @ (WorkloadKind::DaemonSet | WorkloadKind::Rollout))) if !adopts => format!(
            "{name} is a {kind:?}, and onboard switches only Deployments and StatefulSets.\nAdd --adopt to take its \
             ConfigMaps over under their own names"
        ),
        (None, _, Some(kind)) => format!(
            "{name} is a {kind:?}.\nName it as {}/{name}",
            resource(kind).kind.to_lowercase()
        ),
        (None, _, None) => {
            let kind = wanted
                .kind
                .map_or_else(|| "Deployment or StatefulSet".to_owned(), |kind| resource(kind).kind);
            return Err(FailureKind::NotFound.with_message(format!(
                "there is no {kind} {name} in namespace {namespace}.\n`kubectl -n {namespace} get \
                 deployments,statefulsets` lists them"
            )));
        }
    };
    Err(FailureKind::Usage.with_message(message))
}
