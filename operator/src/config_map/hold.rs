//! Decides whether a store may overwrite a `ConfigMap`, which it may only if the content is from its own history.
//!
//! A store that was restored or created anew knows less than the applications run on. Their `ConfigMap`s are held until
//! it would write the same content (docs/adr/0048).

use confman_api::projection::{Projection, StoreHistory};
use confman_crds::{
    ConfigNamespace, HeldConfigMap, PROJECTION_CLUSTER_ANNOTATION, PROJECTION_DIGEST_ANNOTATION,
    PROJECTION_PATH_ANNOTATION, PROJECTION_REVISION_ANNOTATION,
};
use confman_translate::config_map::annotation;
use confman_translate::config_map::standing::Standing;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use super::content::{content_digest, to_projection};
use crate::names::{ClusterNames, FIELD_MANAGER};
use crate::reason::{Cause, Reason};

/// Records on `map` which history its `files` are from.
pub(super) fn record_origin(map: &mut ConfigMap, owner: &ConfigNamespace, files: &Projection) {
    if let Some(store) = &files.store {
        map.annotations_mut().extend([
            (PROJECTION_CLUSTER_ANNOTATION.to_owned(), store.cluster_id.clone()),
            (PROJECTION_PATH_ANNOTATION.to_owned(), owner.spec.path.clone()),
        ]);
    }
}

/// Returns the entry of `status.heldConfigMaps` for `map`.
pub(crate) fn to_status(map: &ObjectMeta) -> HeldConfigMap {
    HeldConfigMap {
        name: map.name.clone().unwrap_or_default(),
        revision: annotation(map, PROJECTION_REVISION_ANNOTATION).and_then(|text| text.parse().ok()),
    }
}

pub(crate) fn listed<'a>(owner: &'a ConfigNamespace, name: &str) -> Option<&'a HeldConfigMap> {
    let held = &owner.status.as_ref()?.held_config_maps;
    held.iter().find(|held| held.name == name)
}

/// Whether `map` is a projection that was last written from another history than that of `store`.
pub(crate) fn is_foreign(owner: &ConfigNamespace, map: &ObjectMeta, store: &StoreHistory) -> bool {
    if !Standing::of_metadata(owner, map).was_projected {
        return false;
    }
    let found = to_status(map);
    // Only a write of the operator ends a hold. The store's log index passes the lost one sooner or later, and an edit
    // can remove the annotations.
    let is_still_held =
        listed(owner, &found.name).is_some_and(|held| found.revision.is_none() || found.revision == held.revision);
    let own_indexes = store.first_index..=store.last_index;
    let has_foreign_revision = found
        .revision
        .is_some_and(|index| !own_indexes.contains(&index.unsigned_abs()));
    let is_of_other_cluster = match annotation(map, PROJECTION_CLUSTER_ANNOTATION) {
        Some(cluster_id) => cluster_id != store.cluster_id,
        None => last_write_second(map, found.revision.is_some()) < store.since.as_millis() / 1000,
    };
    let is_of_other_path = annotation(map, PROJECTION_PATH_ANNOTATION).is_some_and(|path| path != owner.spec.path);
    is_still_held || has_foreign_revision || is_of_other_cluster || is_of_other_path
}

/// Dates a `ConfigMap` that names no cluster: by the write of an operator before 0.7.0, or else by the edit that has
/// removed its annotations. Returns 0 if that is unknown.
fn last_write_second(map: &ObjectMeta, is_by_operator: bool) -> i64 {
    let writes = map.managed_fields.iter().flatten();
    let writes = writes.filter(|write| !is_by_operator || write.manager.as_deref() == Some(FIELD_MANAGER));
    let times = writes.filter_map(|write| write.time.as_ref());
    times.map(|time| time.0.as_second()).max().unwrap_or(0)
}

/// Like [`is_foreign`], for the store that has rendered `files`.
pub(crate) fn is_foreign_to(owner: &ConfigNamespace, map: &ObjectMeta, files: &Projection) -> bool {
    files.store.as_ref().is_some_and(|store| is_foreign(owner, map, store))
}

/// Whether `existing` must not get `files`. It may if it has them already, or had them until an edit by hand.
pub(crate) fn is_held(owner: &ConfigNamespace, existing: &ConfigMap, files: &Projection) -> bool {
    if !is_foreign_to(owner, &existing.metadata, files) {
        return false;
    }
    let digest = content_digest(files);
    annotation(&existing.metadata, PROJECTION_DIGEST_ANNOTATION) != Some(&digest)
        && content_digest(&to_projection(existing)) != digest
}

/// Says that the `ConfigMap`s `names` are held, and how to go on.
pub(crate) fn describe(owner: &ConfigNamespace, names: &str) -> Cause {
    Reason::Held.with(format!(
        "the history of {} does not account for the content of ConfigMap {names}, as after a restore. It stays as it \
         is, and gets no changes; in an incident, pause and edit it. To submit its content for review, a root admin \
         runs: {}",
        owner.spec.path,
        ClusterNames::referred_to_by(owner).recover_command()
    ))
}
