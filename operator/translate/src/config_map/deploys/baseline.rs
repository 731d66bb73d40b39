//! The digests of a `ConfigMap`'s files at its adoption. They stand in for the deployer's manifest until more is recorded,
//! and are all that release 0.6.0 recorded.

use confman_api::digest::Digest;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;

use super::files::{Files, hex_prefix};
use crate::config_map::{BASELINE_ANNOTATION, annotation, entries};

/// The baseline of a `ConfigMap` that the operator has had to create from nothing, or whose deploys were discarded.
/// The next deploy supplies one.
pub(super) const UNKNOWN_BASELINE: &str = "unknown";
const MAX_KEYS: usize = 4000;
const SHORT_DIGEST_CHARS: usize = 8;
/// Precedes the digest of a key whose name is not known. No key can have it.
const UNKNOWN_KEY_PREFIX: char = '#';

pub(super) fn short_digest(bytes: &[u8]) -> String {
    hex_prefix(Digest::of(bytes), SHORT_DIGEST_CHARS)
}

pub(crate) fn record(map: &mut ConfigMap) {
    if annotation(&map.metadata, BASELINE_ANNOTATION).is_some() {
        return;
    }
    let mut pairs = Vec::new();
    for (key, value) in entries(map).into_iter().take(MAX_KEYS) {
        pairs.push(format!("{}:{}", short_digest(key.as_bytes()), short_digest(value)));
    }
    if pairs.is_empty() && map.metadata.uid.is_none() {
        pairs.push(UNKNOWN_BASELINE.to_owned());
    }
    let annotations = map.metadata.annotations.get_or_insert_default();
    annotations.insert(BASELINE_ANNOTATION.to_owned(), pairs.join(" "));
}

pub(super) fn read(metadata: &ObjectMeta) -> Option<Files> {
    let text = annotation(metadata, BASELINE_ANNOTATION).filter(|text| *text != UNKNOWN_BASELINE)?;
    let pairs = text.split(' ').filter_map(|pair| pair.split_once(':'));
    Some(
        pairs
            .map(|(key, value)| (format!("{UNKNOWN_KEY_PREFIX}{key}"), value.to_owned()))
            .collect(),
    )
}

/// Replaces the short digests in `manifest` with the keys and IDs of `files` that they stand for.
pub(super) fn resolve(manifest: &mut Files, files: &Files) {
    for (key, id) in files {
        if let Some(file) = manifest.remove(&format!("{UNKNOWN_KEY_PREFIX}{}", short_digest(key.as_bytes()))) {
            manifest.insert(key.clone(), file);
        }
        if let Some(file) = manifest.get_mut(key).filter(|file| id.starts_with(file.as_str())) {
            file.clone_from(id);
        }
    }
}
