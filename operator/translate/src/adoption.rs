//! The marks of an adopted `ConfigMap`, which a deployer has created and the operator now writes.
//!
//! Admission merges or ignores what deployers change, the operator repairs what admission has missed, and the plugin
//! submits what was ignored. All that they need to know is kept in the metadata of the `ConfigMap`.

pub mod moving;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use confman_crds::{
    ADOPT_ANNOTATION, PAUSED_ANNOTATION, PROJECTION_CLUSTER_ANNOTATION, PROJECTION_DIGEST_ANNOTATION, PROJECTION_LABEL,
    PROJECTION_OWNER_ANNOTATION, PROJECTION_PATH_ANNOTATION, PROJECTION_REVISION_ANNOTATION,
};
use confman_formats::adds_credential;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde_json::Value;

use crate::config_map::copies::CopyKind;
pub use crate::config_map::deploys::edits::{
    IGNORED_ANNOTATION, IgnoredChange, forget_published_changes, ignored_changes, last_deployed, record_ignored_changes,
};
pub use crate::config_map::deploys::note::list_keys;
pub use crate::config_map::deploys::report::{DeployPreview, deploy_status, preview_deploy};
use crate::config_map::deploys::{self, Deploys, baseline};
use crate::config_map::{BASELINE_ANNOTATION, annotation, copy_content};
pub use crate::config_map::{
    LAST_APPLIED_ANNOTATION, NEXT_OWNER_ANNOTATION, consents_to, content_digest, entries, import_command, is_adopted,
    is_paused,
};

/// Selects the `ConfigMap`s whose updates admission sees.
const ADOPTED_LABEL: &str = "confman.io/adopted";
/// Lists the options of `PRUNE_PROTECTION` that the `ConfigMap` did not have by itself.
const ADDED_ANNOTATION: &str = "confman.io/added-options";
/// The period in which the `ConfigMap` last had content that was not published, as `FROM/UNTIL`.
pub const REPAIRED_ANNOTATION: &str = "confman.io/repaired";
const ARGO_CD_PREFIX: &str = "argocd.argoproj.io/";

/// The annotations that keep each deployer from deleting an object. Those of Argo CD are comma-separated lists.
const PRUNE_PROTECTION: [(&str, &str); 4] = [
    ("helm.sh/resource-policy", "keep"),
    ("kustomize.toolkit.fluxcd.io/prune", "disabled"),
    ("argocd.argoproj.io/sync-options", "Prune=false"),
    ("argocd.argoproj.io/compare-options", "IgnoreExtraneous"),
];

/// The annotations that a deploy must neither change nor remove.
const OWN_ANNOTATIONS: [&str; 11] = [
    deploys::DEPLOYS_ANNOTATION,
    deploys::PENDING_ANNOTATION,
    PROJECTION_PATH_ANNOTATION,
    PROJECTION_CLUSTER_ANNOTATION,
    ADOPT_ANNOTATION,
    ADDED_ANNOTATION,
    REPAIRED_ANNOTATION,
    BASELINE_ANNOTATION,
    PROJECTION_OWNER_ANNOTATION,
    PROJECTION_DIGEST_ANNOTATION,
    PROJECTION_REVISION_ANNOTATION,
];

/// Names the `ConfigMap` from which the operator restores `config_map` after a deployer has deleted or replaced it.
pub fn backup_name(config_map: &str) -> String {
    CopyKind::Backup.name(config_map, "")
}

/// Lists the keys in which `deployed` seems to have a credential that `stored` lacks.
pub fn find_new_credentials(stored: &ConfigMap, deployed: &ConfigMap) -> Vec<String> {
    let stored = entries(stored);
    let mut keys = Vec::new();
    for (key, after) in entries(deployed) {
        let before = stored.get(key).copied().unwrap_or_default();
        if before != after && adds_credential(key, &String::from_utf8_lossy(before), &String::from_utf8_lossy(after)) {
            keys.push(key.to_owned());
        }
    }
    keys
}

/// Marks `map` as adopted by the `ConfigNamespace` `owner`. The first call takes its content for that of the deployer's
/// manifest, and later calls only restore missing marks.
pub fn adopt(map: &mut ConfigMap, owner: &str) {
    baseline::record(map);
    let labels = map.metadata.labels.get_or_insert_default();
    labels.extend([PROJECTION_LABEL, ADOPTED_LABEL].map(|name| (name.to_owned(), "true".to_owned())));
    let annotations = map.metadata.annotations.get_or_insert_default();
    annotations.extend([ADOPT_ANNOTATION, PROJECTION_OWNER_ANNOTATION].map(|name| (name.to_owned(), owner.to_owned())));
    for (name, option) in PRUNE_PROTECTION {
        if !has_option(annotations, name, option) {
            if !name.starts_with(ARGO_CD_PREFIX) {
                annotations.remove(name);
            }
            set_option(annotations, name, option, true);
            set_option(annotations, ADDED_ANNOTATION, option, true);
        }
    }
}

/// Gives `updated` the content and the marks of the adopted `ConfigMap` `stored`, and keeps its other changes.
pub fn restore(updated: &mut ConfigMap, stored: &ConfigMap) {
    copy_content(stored, updated);
    updated.immutable = stored.immutable;
    restore_annotations(&mut updated.metadata, &stored.metadata);
    adopt(updated, consents_to(&stored.metadata).unwrap_or_default());
}

/// Gives `updated` exactly those of Confman's annotations that `stored` has.
pub fn restore_annotations(updated: &mut ObjectMeta, stored: &ObjectMeta) {
    let annotations = updated.annotations.get_or_insert_default();
    for name in OWN_ANNOTATIONS {
        annotations.remove(name);
        annotations.extend(annotation(stored, name).map(|value| (name.to_owned(), value.to_owned())));
    }
}

/// Removes all marks of a projection, and leaves the content. If Argo CD has applied the `ConfigMap`, its prune protection
/// stays: unlike Helm and Flux, it would at once delete an object that has left Git in the meantime.
pub fn release(metadata: &mut ObjectMeta) {
    deploys::restore_helm_signal(metadata);
    let is_readable = Deploys::decode(metadata).is_ok();
    let mut managers = metadata
        .managed_fields
        .iter()
        .flatten()
        .filter_map(|entry| entry.manager.as_ref());
    let is_of_argo_cd = annotation(metadata, "argocd.argoproj.io/tracking-id").is_some()
        || managers.any(|name| name.starts_with("argocd"));
    let labels = metadata.labels.get_or_insert_default();
    labels.retain(|name, _| name != PROJECTION_LABEL && name != ADOPTED_LABEL);
    let annotations = metadata.annotations.get_or_insert_default();
    for (name, option) in PRUNE_PROTECTION {
        let stays = is_of_argo_cd && name.starts_with(ARGO_CD_PREFIX);
        if has_option(annotations, ADDED_ANNOTATION, option) && !stays {
            set_option(annotations, name, option, false);
        }
    }
    for name in OWN_ANNOTATIONS
        .into_iter()
        .filter(|name| is_readable || *name != deploys::DEPLOYS_ANNOTATION)
        .chain([PAUSED_ANNOTATION, IGNORED_ANNOTATION, NEXT_OWNER_ANNOTATION])
    {
        annotations.remove(name);
    }
}

/// Like [`release`], but the same `ConfigNamespace` can adopt the `ConfigMap` again, as after a mistake in its spec.
pub fn release_keeping_consent(metadata: &mut ObjectMeta) {
    let consent = consents_to(metadata).map(|owner| (ADOPT_ANNOTATION.to_owned(), owner.to_owned()));
    release(metadata);
    metadata.annotations.get_or_insert_default().extend(consent);
}

/// Takes the content and the prune protection out of the `managedFields` of plain updates, and returns whether they were
/// in. Otherwise a server-side apply without force, as by Helm 4, fails with a conflict before admission sees it.
pub fn disown_content(metadata: &mut ObjectMeta) -> bool {
    let mut has_changed = false;
    let entries = metadata.managed_fields.iter_mut().flatten();
    for entry in entries.filter(|entry| entry.operation.as_deref() == Some("Update")) {
        let Some(fields) = entry.fields_v1.as_mut().map(|fields| &mut fields.0) else {
            continue;
        };
        let content = ["data", "binaryData"].map(|name| ("", name));
        let protection = PRUNE_PROTECTION.map(|(name, _)| ("/f:metadata/f:annotations", name));
        // Flux would remove it as a field of kubectl.
        let pause = ("/f:metadata/f:annotations", PAUSED_ANNOTATION);
        for (parent, name) in content.into_iter().chain(protection).chain([pause]) {
            if let Some(Value::Object(members)) = fields.pointer_mut(parent) {
                has_changed |= members.remove(&format!("f:{name}")).is_some();
            }
        }
    }
    has_changed
}

fn has_option(annotations: &BTreeMap<String, String>, name: &str, option: &str) -> bool {
    let list = annotations.get(name);
    list.is_some_and(|list| list.split(',').any(|listed| listed.trim() == option))
}

fn set_option(annotations: &mut BTreeMap<String, String>, name: &str, option: &str, is_listed: bool) {
    if has_option(annotations, name, option) == is_listed {
        return;
    }
    let list = annotations.remove(name).unwrap_or_default();
    let mut options: Vec<_> = list
        .split_terminator(',')
        .filter(|listed| listed.trim() != option)
        .collect();
    options.extend(is_listed.then_some(option));
    if !options.is_empty() {
        annotations.insert(name.to_owned(), options.join(","));
    }
}
