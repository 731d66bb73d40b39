//! Tells a deploy of the unchanged manifest from one with new content, and keeps that content until it is published.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::digest::Digest;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::annotation;

/// What the deployer's manifest is known to contain, as `KEY:VALUE` with a short digest of each, separated by spaces.
pub(super) const BASELINE_ANNOTATION: &str = "confman.io/adopted-content";
/// The baseline of a `ConfigMap` that the operator has had to create again. The next deploy supplies one.
const UNKNOWN_BASELINE: &str = "unknown";
/// The changes that were ignored, as JSON.
pub const IGNORED_ANNOTATION: &str = "confman.io/ignored-edit";

// Kubernetes limits all annotations together to 256 KiB, and a deploy must not fail for ours.
const MAX_BASELINE_KEYS: usize = 4000;
const MAX_IGNORED_KEYS: usize = 100;
const MAX_TEXT_BYTES: usize = 64 * 1024;
const SHORT_DIGEST_CHARS: usize = 8;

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

/// Returns the bytes of each key, whether text or binary.
pub fn entries(map: &ConfigMap) -> BTreeMap<&str, &[u8]> {
    let texts = map
        .data
        .iter()
        .flatten()
        .map(|(key, text)| (key.as_str(), text.as_bytes()));
    let binaries = map.binary_data.iter().flatten();
    texts
        .chain(binaries.map(|(key, bytes)| (key.as_str(), bytes.0.as_slice())))
        .collect()
}

/// Returns the ignored changes that are not published yet, by key.
pub fn ignored_changes(metadata: &ObjectMeta) -> BTreeMap<String, IgnoredChange> {
    let stored = annotation(metadata, IGNORED_ANNOTATION);
    stored
        .and_then(|text| serde_json::from_str(text).ok())
        .unwrap_or_default()
}

/// Records in `map` what `attempted` has that is neither published nor known from the manifest. This replaces the record
/// of an earlier attempt.
pub fn record_ignored_changes(map: &mut ConfigMap, attempted: &ConfigMap) {
    if annotation(&map.metadata, BASELINE_ANNOTATION) == Some(UNKNOWN_BASELINE) {
        write_baseline(&mut map.metadata, &digests(attempted));
    }
    let baseline = read_baseline(&map.metadata);
    let published = entries(map);
    let wanted = entries(attempted);
    let mut changes = BTreeMap::new();
    let mut text_budget = MAX_TEXT_BYTES;
    for key in published.keys().chain(wanted.keys()).copied().collect::<BTreeSet<_>>() {
        let digest = wanted.get(key).copied().map(short_digest);
        let is_known =
            wanted.get(key) == published.get(key) || digest.as_ref() == baseline.get(&short_digest(key.as_bytes()));
        if is_known || changes.len() == MAX_IGNORED_KEYS {
            continue;
        }
        let mut text = attempted.data.as_ref().and_then(|data| data.get(key)).cloned();
        match text_budget.checked_sub(json!(text).to_string().len()) {
            Some(remaining) => text_budget = remaining,
            None => text = None,
        }
        changes.insert(key.to_owned(), IgnoredChange { digest, text });
    }
    write_ignored_changes(&mut map.metadata, &changes);
}

/// Moves the ignored changes that `map` now has to the baseline, so that the same manifest is not reported again.
pub fn forget_published_changes(map: &mut ConfigMap) {
    let mut changes = ignored_changes(&map.metadata);
    if changes.is_empty() {
        return;
    }
    let mut baseline = read_baseline(&map.metadata);
    let published = entries(map);
    for (key, change) in changes.clone() {
        if published.get(key.as_str()).copied().map(short_digest) == change.digest {
            changes.remove(&key);
            let key = short_digest(key.as_bytes());
            baseline.remove(&key);
            baseline.extend(change.digest.map(|digest| (key, digest)));
        }
    }
    write_baseline(&mut map.metadata, &baseline);
    write_ignored_changes(&mut map.metadata, &changes);
}

pub(super) fn record_baseline(map: &mut ConfigMap) {
    if annotation(&map.metadata, BASELINE_ANNOTATION).is_some() {
        return;
    }
    let baseline = digests(map);
    if baseline.is_empty() && map.metadata.uid.is_none() {
        let annotations = map.metadata.annotations.get_or_insert_default();
        annotations.insert(BASELINE_ANNOTATION.to_owned(), UNKNOWN_BASELINE.to_owned());
    } else {
        write_baseline(&mut map.metadata, &baseline);
    }
}

fn digests(map: &ConfigMap) -> BTreeMap<String, String> {
    let entries = entries(map).into_iter();
    entries
        .map(|(key, value)| (short_digest(key.as_bytes()), short_digest(value)))
        .collect()
}

fn short_digest(bytes: &[u8]) -> String {
    let digest = Digest::of(bytes).to_string();
    digest
        .trim_start_matches("sha256:")
        .chars()
        .take(SHORT_DIGEST_CHARS)
        .collect()
}

fn read_baseline(metadata: &ObjectMeta) -> BTreeMap<String, String> {
    let pairs = annotation(metadata, BASELINE_ANNOTATION).unwrap_or_default().split(' ');
    let pairs = pairs.filter_map(|pair| pair.split_once(':'));
    pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

fn write_baseline(metadata: &mut ObjectMeta, baseline: &BTreeMap<String, String>) {
    let pairs = baseline.iter().take(MAX_BASELINE_KEYS);
    let pairs: Vec<_> = pairs.map(|(key, value)| format!("{key}:{value}")).collect();
    let annotations = metadata.annotations.get_or_insert_default();
    annotations.insert(BASELINE_ANNOTATION.to_owned(), pairs.join(" "));
}

fn write_ignored_changes(metadata: &mut ObjectMeta, changes: &BTreeMap<String, IgnoredChange>) {
    let annotations = metadata.annotations.get_or_insert_default();
    annotations.remove(IGNORED_ANNOTATION);
    if !changes.is_empty() {
        annotations.insert(IGNORED_ANNOTATION.to_owned(), json!(changes).to_string());
    }
}
