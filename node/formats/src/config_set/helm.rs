//! Merges Helm values files as Helm 3 and Helm 4 do, and reads a `ConfigSet`'s spec from one place in the result.
//!
//! Helm merges in two steps: the files of `--values` with each other, and then the result with the chart's
//! `values.yaml`. A null deletes only in the second step.

#[cfg(test)]
mod tests;
mod values_file;

use std::collections::BTreeMap;

use confman_core::pull_request::Manifest;
use serde_json::Value as Json;

use self::values_file::{Content, Entry, Mapping, read_values};
use super::document::{ManifestError, ManifestFile};
use super::spec::{Origins, Spec};

const VALUES: &str = "values";

/// Reads the values at the path `keys`. The first of `files` is the chart's `values.yaml`.
///
/// If the path ends in `.values`, the mapping around that key is the whole spec. If the files lack the place, the
/// result is the default manifest.
pub fn render_helm_values(files: &[ManifestFile<'_>], keys: &[String]) -> Result<Manifest, ManifestError> {
    let (keys, is_spec) = match keys.split_last() {
        Some((last, parents)) if last == VALUES && !parents.is_empty() => (parents, true),
        Some(_) | None => (keys, false),
    };
    let mut files = files.iter().map(|file| read_values(file, keys));
    let mut merged = files.next().transpose()?.unwrap_or_default();
    let mut overrides = Mapping::new();
    for file in files {
        merge_overrides(&mut overrides, file?)?;
    }
    apply_overrides(&mut merged, overrides)?;
    let Some(place) = take_place(merged, keys)? else {
        return Ok(Manifest::default());
    };
    let start = place.at;
    let mut fields = if is_spec {
        into_mapping(place)?
    } else {
        BTreeMap::from([(VALUES.to_owned(), place)])
    };
    // The API server drops a field that is null.
    fields.retain(|_, field| !field.is_null());
    let mut origins = Origins::new();
    for (name, field) in &fields {
        origins.insert(vec![name.clone()], field.at);
        if let Content::Mapping(entries) = &field.content {
            origins.extend(entries.iter().map(|(key, it)| (vec![name.clone(), key.clone()], it.at)));
        }
    }
    Spec::from_json(into_json(fields)?, origins, start).to_manifest()
}

/// The first step: merges a `later` file of `--values` into the earlier ones. Mappings merge by key, and anything else,
/// including a null, replaces the earlier entry.
fn merge_overrides<'a>(merged: &mut Mapping<'a>, later: Mapping<'a>) -> Result<(), ManifestError> {
    for (key, mut entry) in later {
        if let Some(earlier) = merged.remove(&key) {
            check_deletion(&earlier, &entry)?;
            entry.follows_removal = earlier.follows_removal;
            if let (Content::Mapping(mut entries), Content::Mapping(added)) = (earlier.content, &mut entry.content) {
                merge_overrides(&mut entries, std::mem::take(added))?;
                *added = entries;
            } else {
                entry.follows_removal = true;
            }
        }
        merged.insert(key, entry);
    }
    Ok(())
}

/// The second step: merges the combined `overrides` into the chart's `defaults`. Here a null deletes the default.
fn apply_overrides<'a>(defaults: &mut Mapping<'a>, overrides: Mapping<'a>) -> Result<(), ManifestError> {
    for (key, mut entry) in overrides {
        // Helm 3 and 4 disagree on a null over a null, so that one stays, and is refused later.
        if let Some(default) = defaults.remove(&key).filter(|default| !default.is_null()) {
            check_deletion(&default, &entry)?;
            if entry.is_null() {
                continue;
            }
            if let (Content::Mapping(mut entries), Content::Mapping(added)) = (default.content, &mut entry.content) {
                if entry.follows_removal && !entries.is_empty() {
                    return Err(entry.at.error(
                        "an earlier file removes this mapping, but Helm brings the chart's defaults back here; set \
                         each unwanted key to null instead",
                    ));
                }
                apply_overrides(&mut entries, std::mem::take(added))?;
                *added = entries;
            }
        }
        defaults.insert(key, entry);
    }
    Ok(())
}

/// Refuses a `later` key without a value that would delete what `earlier` has.
///
/// Someone who removes the last override below a key leaves `key:` behind. That looks like no override at all, but Helm
/// reads it as a null.
fn check_deletion(earlier: &Entry<'_>, later: &Entry<'_>) -> Result<(), ManifestError> {
    let is_empty = earlier.is_null() || matches!(&earlier.content, Content::Mapping(entries) if entries.is_empty());
    if matches!(later.content, Content::Blank) && !is_empty {
        let reason = "a key without a value deletes what earlier files set; remove the key, or write null";
        return Err(later.at.error(reason));
    }
    Ok(())
}

/// Returns the entry at the path `keys`, or `None` if it is missing or null.
fn take_place<'a>(mut mapping: Mapping<'a>, keys: &[String]) -> Result<Option<Entry<'a>>, ManifestError> {
    let Some((key, rest)) = keys.split_first() else {
        return Ok(None);
    };
    match mapping.remove(key).filter(|entry| !entry.is_null()) {
        Some(entry) if !rest.is_empty() => take_place(into_mapping(entry)?, rest),
        found => Ok(found),
    }
}

fn into_mapping(entry: Entry<'_>) -> Result<Mapping<'_>, ManifestError> {
    let Content::Mapping(entries) = entry.content else {
        let reason = "this is not a mapping; correct it, or workflow.pullRequests.valuesPath";
        return Err(entry.at.error(reason));
    };
    Ok(entries)
}

fn into_json(mapping: Mapping<'_>) -> Result<Json, ManifestError> {
    let members = mapping.into_iter().map(|(key, entry)| match entry.content {
        Content::Blank | Content::Value(Json::Null) => Err(entry.at.error(
            "this null deletes no value of the chart's values.yaml, and Helm may keep it; remove the key, or use \
             jsonValues",
        )),
        Content::Value(value) => Ok((key, value)),
        Content::Mapping(entries) => Ok((key, into_json(entries)?)),
    });
    members.collect()
}
