//! Decides whether a projection may take an existing `ConfigMap` over, and plans what an adopted one needs beyond its files.

use confman_api::projection::Projection;
use confman_crds::{ConfigNamespace, PROJECTION_OWNER_ANNOTATION};
use confman_translate::adoption::deploys::Deploys;
use confman_translate::adoption::{self, REPAIRED_ANNOTATION};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use super::content::permanent_files;
use crate::deploy::{self, is_overwritten};
use crate::names::FIELD_MANAGER;
use crate::reason::{Cause, Reason};

/// Whether `owner` has adopted the `ConfigMap`. Its status remembers that, since a deploy can remove all marks while
/// admission is down.
pub(in crate::controllers) fn is_adopted_by(owner: &ConfigNamespace, map: &ObjectMeta) -> bool {
    let marked = map
        .annotations
        .as_ref()
        .and_then(|all| all.get(PROJECTION_OWNER_ANNOTATION));
    let is_handed_over = marked.is_some_and(|name| *name != owner.name_any());
    (is_listed(owner, map.name.as_deref().unwrap_or_default()) && !is_handed_over)
        || (has_consented(owner, map) && adoption::is_adopted(map))
}

pub(in crate::controllers) fn is_listed(owner: &ConfigNamespace, name: &str) -> bool {
    let mut listed = owner.status.iter().flat_map(|status| &status.adopted_config_maps);
    listed.any(|found| found == name)
}

pub(super) fn has_consented(owner: &ConfigNamespace, map: &ObjectMeta) -> bool {
    adoption::consents_to(map) == Some(owner.name_any().as_str())
}

/// Whether `map` has consented, and is still its deployer's.
pub(in crate::controllers) fn awaits_adoption(owner: &ConfigNamespace, map: &ConfigMap) -> bool {
    has_consented(owner, &map.metadata)
        && !is_adopted_by(owner, &map.metadata)
        && !map.annotations().contains_key(PROJECTION_OWNER_ANNOTATION)
}

/// Fails while `existing` must keep its content rather than get that of `desired`.
pub(super) fn check_writable(owner: &ConfigNamespace, existing: &ConfigMap, desired: &ConfigMap) -> Result<(), Cause> {
    let name = existing.name_any();
    if !awaits_adoption(owner, existing) {
        return Ok(());
    }
    if existing.immutable == Some(true) {
        let message =
            format!("ConfigMap {name} is immutable, and cannot be adopted: create it again without `immutable`");
        return Err(Reason::NameTaken.with(message));
    }
    let present = adoption::entries(existing);
    let published = adoption::entries(desired);
    let mut keys = present.keys().chain(published.keys());
    match keys.find(|key| present.get(*key) != published.get(*key)) {
        None => Ok(()),
        Some(key) => Err(Reason::AdoptionPending.with(format!(
            "ConfigMap {name} is adopted once exactly its content is published, and {key} differs. Approve its values, \
             or edit either side to match"
        ))),
    }
}

/// Whether `existing` has the content of a deploy that is yet to be merged.
pub(super) fn has_unmerged_deploy(owner: &ConfigNamespace, existing: &ConfigMap) -> bool {
    deploy::is_accepted(&owner.spec.projections, &existing.name_any())
        && is_adopted_by(owner, &existing.metadata)
        && is_overwritten(existing)
}

/// Completes `desired`, which has `files` and is to replace `existing`.
pub(super) fn complete(desired: &mut ConfigMap, existing: &ConfigMap, files: &Projection) {
    desired
        .metadata
        .owner_references
        .clone_from(&existing.metadata.owner_references);
    desired
        .metadata
        .managed_fields
        .clone_from(&existing.metadata.managed_fields);
    let mut deploys = Deploys::read(&ConfigMap {
        metadata: desired.metadata.clone(),
        ..existing.clone()
    });
    deploys.follow(desired, permanent_files(files));
    deploys.write(desired);
    if is_overwritten(existing) && adoption::entries(existing) != adoption::entries(desired) {
        adoption::record_ignored_changes(desired, existing);
        let period = format!("{}/", overwritten_at(existing));
        desired.annotations_mut().insert(REPAIRED_ANNOTATION.to_owned(), period);
    }
    adoption::forget_published_changes(desired);
    adoption::disown_content(&mut desired.metadata);
}

/// Gives up the fields that a write has taken from the managers `before` it, and returns whether there were any. A server-side
/// apply removes only the keys that its manager still has.
pub(in crate::controllers) fn return_fields(written: &mut ObjectMeta, before: &[ManagedFieldsEntry]) -> bool {
    let is_apply = |entry: &ManagedFieldsEntry| entry.operation.as_deref() == Some("Apply");
    let appliers: Vec<_> = before.iter().filter(|entry| is_apply(entry)).cloned().collect();
    let entries = written.managed_fields.get_or_insert_default();
    let has_taken = appliers.iter().any(|applier| !entries.contains(applier));
    if has_taken {
        entries.retain(|entry| !is_apply(entry));
        entries.extend(appliers);
    }
    adoption::disown_content(written) || has_taken
}

/// Returns the time of the first write by someone else after the operator's last one, or else an earlier time.
pub(in crate::controllers) fn overwritten_at(map: &ConfigMap) -> Timestamp {
    let times = |is_own: bool| {
        let entries = map.managed_fields().iter();
        let entries = entries.filter(move |entry| (entry.manager.as_deref() == Some(FIELD_MANAGER)) == is_own);
        entries.filter_map(|entry| Some(entry.time.as_ref()?.0))
    };
    match times(true).max() {
        Some(written_at) => times(false)
            .filter(|time| *time >= written_at)
            .min()
            .unwrap_or(written_at),
        None => map.creation_timestamp().map(|time| time.0).unwrap_or_default(),
    }
}

/// Gives a planned repair its time, which the plan does not know.
pub(in crate::controllers) fn date_repair(map: &mut ConfigMap, now: Timestamp) {
    if let Some(period) = map.annotations_mut().get_mut(REPAIRED_ANNOTATION)
        && period.ends_with('/')
    {
        period.push_str(&now.to_string());
    }
}

/// A period in which an adopted `ConfigMap` had content that was not published.
#[derive(Clone, Copy)]
pub(in crate::controllers) struct Repair {
    pub from: Timestamp,
    pub until: Timestamp,
}

pub(in crate::controllers) fn last_repair(map: &ConfigMap) -> Option<Repair> {
    let (from, until) = map.annotations().get(REPAIRED_ANNOTATION)?.split_once('/')?;
    Some(Repair {
        from: from.parse().ok()?,
        until: until.parse().ok()?,
    })
}
