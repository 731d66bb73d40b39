//! Identifies pod templates.

use confman_api::digest::Digest;
use confman_crds::ROLLOUT_RESTART_ANNOTATION;
use k8s_openapi::api::core::v1::PodTemplateSpec;

use crate::text::short_digest;

/// Prefixes of pod template annotations that only force a restart or describe the platform; the digest ignores them.
const IGNORED_ANNOTATIONS: [&str; 4] = [
    ROLLOUT_RESTART_ANNOTATION,
    "kubectl.kubernetes.io/restartedAt",
    "reloader.stakater.com/",
    "autopilot.gke.io/",
];
/// Prefix of the environment variables that Stakater Reloader sets to restart pods.
const RELOADER_VARIABLE_PREFIX: &str = "STAKATER_";

pub fn without_restarts(template: &PodTemplateSpec) -> String {
    let mut metadata = template.metadata.clone().unwrap_or_default();
    let is_ignored = |name: &str| IGNORED_ANNOTATIONS.iter().any(|prefix| name.starts_with(prefix));
    let annotations = metadata.annotations.get_or_insert_default();
    annotations.retain(|name, _| !is_ignored(name));
    let mut spec = template.spec.clone();
    if let Some(spec) = &mut spec {
        let init_containers = spec.init_containers.iter_mut().flatten();
        for container in spec.containers.iter_mut().chain(init_containers) {
            let mut env = container.env.take().unwrap_or_default();
            env.retain(|variable| !variable.name.starts_with(RELOADER_VARIABLE_PREFIX));
            container.env = Some(env).filter(|env| !env.is_empty());
        }
    }
    short_digest(&Digest::of_canonical(&(metadata, spec)).to_string())
}

pub(crate) fn with_restarts_by_others(template: &PodTemplateSpec) -> String {
    let mut metadata = template.metadata.clone().unwrap_or_default();
    metadata
        .annotations
        .get_or_insert_default()
        .remove(ROLLOUT_RESTART_ANNOTATION);
    short_digest(&Digest::of_canonical(&(metadata, &template.spec)).to_string())
}
