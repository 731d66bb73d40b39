//! Plans what an adopted `ConfigMap` needs beyond its files.
//!
//! An adopted `ConfigMap` is still applied by its team's deployer, such as Helm. So a write by the operator must keep
//! its owner references, its field managers and the annotation with its deploys. If an update that admission has missed
//! has overwritten the content, writing the published values back is a repair. An annotation records the period of
//! wrong content as `FROM/UNTIL`, since pods that started then may have read it.

use confman_api::projection::Projection;
use confman_translate::adoption::{self, REPAIRED_ANNOTATION};
use confman_translate::config_map::deploys::{Deploys, Event, Stored};
use confman_translate::config_map::is_overwritten;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use super::content::{permanent_files, unreadable};
use crate::names::FIELD_MANAGER;
use crate::reason::{Cause, Reason};

/// Fails while `existing`, which awaits its adoption, must keep its content rather than get that of `desired`.
pub(super) fn check_adoptable(existing: &ConfigMap, desired: &ConfigMap) -> Result<(), Cause> {
    let name = existing.name_any();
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

/// Completes `desired`, which has `files` and is to replace `existing`.
pub(super) fn complete(desired: &mut ConfigMap, existing: &ConfigMap, files: &Projection) -> Result<(), Cause> {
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
    })
    .map_err(|cause| unreadable(existing, &cause))?;
    deploys.on(Event::Projected {
        map: desired,
        permanent: permanent_files(files),
    });
    if deploys.write(desired) == Stored::Nothing && (deploys.has_unrecorded() || deploys.pending().is_some()) {
        return Err(Reason::TooLarge.with(format!(
            "ConfigMap {} keeps its content, because its annotations have no room for the deploy that the \
             published values would replace. End the temporary change of that file, or publish the deployed file",
            existing.name_any()
        )));
    }
    if is_overwritten(existing) && adoption::entries(existing) != adoption::entries(desired) {
        adoption::record_ignored_changes(desired, existing);
        begin_repair(desired, overwritten_at(existing));
    }
    adoption::forget_published_changes(desired);
    adoption::disown_content(&mut desired.metadata);
    Ok(())
}

/// Gives up the fields that a write has taken from the managers `before` it, and returns whether there were any. A server-side
/// apply removes only the keys that its manager still has.
pub(crate) fn return_fields(written: &mut ObjectMeta, before: &[ManagedFieldsEntry]) -> bool {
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
pub(crate) fn overwritten_at(map: &ConfigMap) -> Timestamp {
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
        None => map.creation_timestamp().map_or_default(|time| time.0),
    }
}

pub(super) fn begin_repair(map: &mut ConfigMap, wrong_since: Timestamp) {
    map.annotations_mut()
        .insert(REPAIRED_ANNOTATION.to_owned(), format!("{wrong_since}/"));
}

/// Gives a planned repair its time, which the plan does not know.
pub(crate) fn date_repair(map: &mut ConfigMap, now: Timestamp) {
    if let Some(period) = map.annotations_mut().get_mut(REPAIRED_ANNOTATION)
        && period.ends_with('/')
    {
        period.push_str(&now.to_string());
    }
}

/// A period in which an adopted `ConfigMap` had content that was not published.
#[derive(Clone, Copy)]
pub(crate) struct Repair {
    pub from: Timestamp,
    pub until: Timestamp,
}

pub(crate) fn last_repair(map: &ConfigMap) -> Option<Repair> {
    let (from, until) = map.annotations().get(REPAIRED_ANNOTATION)?.split_once('/')?;
    Some(Repair {
        from: from.parse().ok()?,
        until: until.parse().ok()?,
    })
}
