//! Tells who writes a `ConfigMap`: a deployer, or another controller.

use confman_translate::config_map::deploys::{helm, is_deployer};
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry;
use kube::ResourceExt as _;

use super::write::{is_applied_by_argo_cd, is_applied_by_gitops, is_applied_from_manifest};

/// Labels and annotations of `ConfigMap`s that a controller fills without an owner reference.
const CONTROLLER_MARKS: [(&str, &str); 7] = [
    ("service.beta.openshift.io/inject-cabundle", "OpenShift"),
    ("service.alpha.openshift.io/inject-cabundle", "OpenShift"),
    ("config.openshift.io/inject-trusted-cabundle", "OpenShift"),
    ("reflector.v1.k8s.emberstack.com/reflects", "Reflector"),
    ("replicator.v1.mittwald.de/replicate-from", "kubernetes-replicator"),
    ("replicator.v1.mittwald.de/replicated-at", "kubernetes-replicator"),
    ("kubed.appscode.com/origin", "Config Syncer"),
];

/// Parts of the field managers of deployers, some of which are controllers too.
const DEPLOYERS: [&str; 9] = [
    "argocd",
    "flux",
    "hashicorp",
    "helm",
    "kapp",
    "kustomize",
    "pulumi",
    "spinnaker",
    "terraform",
];

/// Parts of the field managers of controllers. Any script can be a manager, so an unknown name proves nothing.
const CONTROLLERS: [&str; 8] = [
    "controller",
    "injector",
    "kyverno",
    "manager",
    "operator",
    "pilot-discovery",
    "reflector",
    "replicator",
];

pub(super) fn has_deployer(map: &ConfigMap) -> bool {
    is_applied_by_gitops(map)
        || is_applied_by_argo_cd(map)
        || is_applied_from_manifest(map)
        || content_managers(map).any(|manager| contains_any(manager, &DEPLOYERS))
}

/// Returns why no deploy of `map` gets a canary, if that is due to its deployer.
pub(crate) fn deployer_obstacle(map: &ConfigMap) -> Option<String> {
    if helm::lacks_signal(&map.metadata) {
        return Some(helm::NO_SIGNAL.to_owned());
    }
    // An adoption takes the content out of the entries of plain updates, so all entries count.
    let mut managers = map.managed_fields().iter().filter_map(|entry| entry.manager.as_deref());
    if managers.clone().any(is_deployer) {
        return None;
    }
    let other = managers.find(|manager| contains_any(manager, &DEPLOYERS))?;
    let advice = if contains_any(other, &["pulumi"]) {
        ". Set enableConfigMapMutable in Pulumi's provider, or it replaces a ConfigMap that has changed"
    } else {
        ""
    };
    Some(format!(
        "{other} writes it, and only kubectl apply, Helm, Flux and Argo CD get one. Its edits take effect at once, and \
         are recorded{advice}"
    ))
}

/// Names the controller that writes the content of `map`, if there is a sign of one.
pub(super) fn other_controller(map: &ConfigMap) -> Option<String> {
    for (mark, controller) in CONTROLLER_MARKS {
        let value = map.annotations().get(mark).or_else(|| map.labels().get(mark));
        if value.is_some_and(|value| value != "false") {
            return Some(format!("{controller} ({mark})"));
        }
    }
    let mut others = content_managers(map).filter(|it| !it.starts_with("confman") && !contains_any(it, &DEPLOYERS));
    let manager = others.find(|it| contains_any(it, &CONTROLLERS))?;
    Some(format!("the field manager {manager}"))
}

fn content_managers(map: &ConfigMap) -> impl Iterator<Item = &str> {
    let entries = map.managed_fields().iter().filter(|entry| has_content(entry));
    entries.filter_map(|entry| entry.manager.as_deref())
}

fn has_content(entry: &ManagedFieldsEntry) -> bool {
    let fields = entry.fields_v1.as_ref();
    fields.is_some_and(|fields| fields.0["f:data"].is_object() || fields.0["f:binaryData"].is_object())
}

fn contains_any(manager: &str, parts: &[&str]) -> bool {
    let manager = manager.to_lowercase();
    parts.iter().any(|part| manager.contains(part))
}
