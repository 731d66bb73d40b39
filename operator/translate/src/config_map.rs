//! The one model of a team's `ConfigMap`s, for admission, the controllers and the plugin (docs/adr/0047).
//!
//! [`standing`] says what a `ConfigMap` is to its `ConfigNamespace`, and [`copies`] how its copies are named. [`deploys`] is
//! what it remembers of its deploys, [`templates`] which pods get a pending one, and [`canary`] whether one may be pending at
//! all. Only what `adoption` exports is part of the crate's stable interface.

pub mod canary;
pub mod copies;
pub mod deploys;
pub mod standing;
pub mod templates;

use std::collections::BTreeMap;

use confman_api::digest::Digest;
use confman_crds::{
    ADOPT_ANNOTATION, PAUSED_ANNOTATION, PROJECTION_DIGEST_ANNOTATION, PROJECTION_LABEL, PROJECTION_OWNER_ANNOTATION,
};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;
use serde::Serialize;

/// The digests of the files at the adoption: `KEY:VALUE` with a short digest of each, separated by spaces.
pub(crate) const BASELINE_ANNOTATION: &str = "confman.io/adopted-content";
/// Names the `ConfigNamespace` that gets the `ConfigMap`, with its marks, once its owner no longer projects it.
pub const NEXT_OWNER_ANNOTATION: &str = "confman.io/adopt-next";
/// The manifest of a client-side apply. `kubectl apply --prune` deletes only objects that have it.
pub const LAST_APPLIED_ANNOTATION: &str = "kubectl.kubernetes.io/last-applied-configuration";

pub fn annotation<'a>(metadata: &'a ObjectMeta, name: &str) -> Option<&'a str> {
    metadata.annotations.as_ref()?.get(name).map(String::as_str)
}

/// Returns the name of the `ConfigNamespace` that has last written the `ConfigMap`.
pub fn owner_name(metadata: &ObjectMeta) -> Option<&str> {
    annotation(metadata, PROJECTION_OWNER_ANNOTATION)
}

/// Returns the name of the `ConfigNamespace` that may adopt the `ConfigMap`, or has adopted it.
pub fn consents_to(metadata: &ObjectMeta) -> Option<&str> {
    annotation(metadata, ADOPT_ANNOTATION)
}

/// Returns the name of the `ConfigNamespace` that has adopted the `ConfigMap`.
pub fn adopter(metadata: &ObjectMeta) -> Option<&str> {
    consents_to(metadata).filter(|_| annotation(metadata, BASELINE_ANNOTATION).is_some())
}

pub fn is_adopted(metadata: &ObjectMeta) -> bool {
    adopter(metadata).is_some()
}

pub fn is_paused(metadata: &ObjectMeta) -> bool {
    annotation(metadata, PAUSED_ANNOTATION) == Some("true")
}

/// Whether `map` has other content than admission or the operator last gave it.
pub fn is_edited(map: &ConfigMap) -> bool {
    annotation(&map.metadata, PROJECTION_DIGEST_ANNOTATION) != Some(&content_digest(map))
}

/// Whether an update that admission has missed has edited the adopted `map`, or replaced it as a whole.
pub fn is_overwritten(map: &ConfigMap) -> bool {
    !map.labels().contains_key(PROJECTION_LABEL) || is_edited(map)
}

/// Returns the command that submits the ignored changes of `config_map` for review, or its content if it is paused.
pub fn import_command(namespace: &str, owner: &str, config_map: &str) -> String {
    format!("kubectl confman -n {namespace} import {owner} --from-configmap {config_map}")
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

pub fn copy_content(source: &ConfigMap, target: &mut ConfigMap) {
    target.data.clone_from(&source.data);
    target.binary_data.clone_from(&source.binary_data);
}

/// Identifies the content of `map`, as the annotation `confman.io/digest` does.
pub fn content_digest(map: &ConfigMap) -> String {
    let (no_texts, no_binaries) = (BTreeMap::new(), BTreeMap::new());
    let texts = map.data.as_ref().unwrap_or(&no_texts);
    digest_of_files(texts, map.binary_data.as_ref().unwrap_or(&no_binaries))
}

/// `binaries` must serialise to base64.
pub fn digest_of_files(texts: &BTreeMap<String, String>, binaries: &BTreeMap<String, impl Serialize>) -> String {
    Digest::of_canonical(&(texts, binaries)).to_string()
}
