//! Tells a deploy of the unchanged manifest from one with new content, and keeps that content until it is published.
//!
//! This mainly concerns an adopted `ConfigMap` that does not accept deploys. If Helm or a person changes a file,
//! admission keeps the published content, and the change is *ignored*. It is noted in the annotation
//! `confman.io/ignored-edit`, from which `kubectl confman import` submits it for review. Removing that annotation
//! *dismisses* the change.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Deploys;
use super::baseline::short_digest;
use super::encoding::{DEPLOYS_ANNOTATION, room_for};
use super::files::{Edit, Winner, edit_between, set_file};
use crate::config_map::{annotation, entries};

/// The changes that were ignored, as JSON.
pub const IGNORED_ANNOTATION: &str = "confman.io/ignored-edit";

// Kubernetes limits all annotations together to 256 KiB, and a deploy must not fail for ours.
const MAX_IGNORED_KEYS: usize = 100;
const MAX_TEXT_BYTES: usize = 64 * 1024;
/// For the names and digests of the keys, here and in the annotation of the deploys.
const RESERVED_BYTES: usize = 40 * 1024;

/// What an ignored update would have done to one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IgnoredChange {
    /// A short digest of the new value; `None` if the key was to be removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
    /// The new value, unless it is binary or too large to keep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}

/// Returns the ignored changes that are not published yet, by key.
pub fn ignored_changes(metadata: &ObjectMeta) -> BTreeMap<String, IgnoredChange> {
    read_ignored_changes(metadata).unwrap_or_default()
}

/// Returns `None` if the annotation cannot be read, as after an edit by hand.
pub(super) fn read_ignored_changes(metadata: &ObjectMeta) -> Option<BTreeMap<String, IgnoredChange>> {
    serde_json::from_str(annotation(metadata, IGNORED_ANNOTATION).unwrap_or("{}")).ok()
}

/// Records in `map` what `attempted` has that is neither published nor known from the manifest. This replaces the record
/// of an earlier attempt.
pub fn record_ignored_changes(map: &mut ConfigMap, attempted: &ConfigMap) {
    let Ok(mut deploys) = Deploys::read(map) else { return };
    let wanted = deploys.learn(attempted);
    let manifest = deploys.manifest.get_or_insert_with(|| wanted.clone());
    deploys.ignored = edit_between(manifest, &wanted);
    // A file that is as published may just have been left alone, and says nothing of the manifest.
    let content = &deploys.content;
    deploys
        .ignored
        .retain(|key, change| change.after.as_ref() != content.get(key));
    accept_published(&mut deploys);
    let bytes = entries(attempted);
    let mut changes = BTreeMap::new();
    let room = room_for(&map.metadata, &[IGNORED_ANNOTATION, DEPLOYS_ANNOTATION]);
    let mut text_budget = MAX_TEXT_BYTES.min(room.saturating_sub(RESERVED_BYTES));
    for key in deploys.ignored.keys().take(MAX_IGNORED_KEYS) {
        let digest = bytes.get(key.as_str()).copied().map(short_digest);
        let mut text = attempted.data.as_ref().and_then(|data| data.get(key)).cloned();
        match text_budget.checked_sub(json!(text).to_string().len()) {
            Some(remaining) => text_budget = remaining,
            None => text = None,
        }
        changes.insert(key.clone(), IgnoredChange { digest, text });
    }
    write_ignored_changes(&mut map.metadata, &changes);
    deploys.write(map);
}

/// Forgets the ignored changes that `map` now has, so that the same manifest is not reported again.
pub fn forget_published_changes(map: &mut ConfigMap) {
    let (Some(mut changes), Ok(mut deploys)) = (read_ignored_changes(&map.metadata), Deploys::read(map)) else {
        return;
    };
    if changes.is_empty() && deploys.ignored.is_empty() {
        return;
    }
    // The others were dismissed.
    deploys.ignored.retain(|key, _| changes.contains_key(key));
    let merged = accept_published(&mut deploys);
    let published = entries(map);
    changes.retain(|key, change| {
        !merged.contains(key) && published.get(key.as_str()).copied().map(short_digest) != change.digest
    });
    write_ignored_changes(&mut map.metadata, &changes);
    deploys.write(map);
}

/// Moves the ignored changes whose lines the content has into the manifest, and returns their keys.
fn accept_published(deploys: &mut Deploys) -> Vec<String> {
    let merged = deploys
        .known
        .merge(&deploys.ignored, &deploys.content, Winner::Edit)
        .files;
    let (published, ignored): (Edit, Edit) =
        std::mem::take(&mut deploys.ignored)
            .into_iter()
            .partition(|(key, change)| {
                let file = deploys.content.get(key);
                let is_mergeable = deploys.known.text(change.after.as_ref()).is_some();
                file == change.after.as_ref() || (is_mergeable && file == merged.get(key))
            });
    deploys.ignored = ignored;
    for (key, change) in &published {
        set_file(deploys.manifest.get_or_insert_default(), key, change.after.as_ref());
    }
    published.into_keys().collect()
}

/// Returns the text that the manifest had for `key` before its ignored change, if that is known.
pub fn last_deployed(map: &ConfigMap, key: &str) -> Option<String> {
    let deploys = Deploys::read(map).ok()?;
    deploys
        .known
        .text(deploys.manifest.as_ref()?.get(key))
        .map(str::to_owned)
}

fn write_ignored_changes(metadata: &mut ObjectMeta, changes: &BTreeMap<String, IgnoredChange>) {
    let annotations = metadata.annotations.get_or_insert_default();
    annotations.remove(IGNORED_ANNOTATION);
    if !changes.is_empty() {
        annotations.insert(IGNORED_ANNOTATION.to_owned(), json!(changes).to_string());
    }
}
