//! Keeps [`Deploys`] in one annotation, so that it changes together with the content, and not at all in a dry run.

use std::collections::BTreeSet;
use std::io::Read as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::digest::Digest;
use confman_crds::PROJECTION_DIGEST_ANNOTATION;
use flate2::Compression;
use flate2::read::{GzDecoder, GzEncoder};
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::ResourceExt as _;
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use super::files::{Edit, FileId, Files, content_of};
use super::{Deploy, Deploys, baseline};
use crate::config_map::{
    BASELINE_ANNOTATION, LAST_APPLIED_ANNOTATION, annotation, consents_to, content_digest, import_command,
    is_overwritten,
};

/// JSON, compressed with gzip and encoded in base64.
pub const DEPLOYS_ANNOTATION: &str = "confman.io/deploys";
pub(super) const HELM_NAMESPACE_ANNOTATION: &str = "meta.helm.sh/release-namespace";
/// Kubernetes limits all annotations together to 256 KiB, and a deploy must not fail for ours.
const MAX_ANNOTATIONS_BYTES: usize = 240 * 1024;
const MAX_JSON_BYTES: usize = 8 * 1024 * 1024;
/// Raise this with any change that an earlier release would misread. Release 0.7.0 wrote this format without a version.
const FORMAT_VERSION: u32 = 1;

#[derive(Serialize, Deserialize)]
struct Versioned<T> {
    #[serde(default)]
    version: u32,
    #[serde(flatten)]
    fields: T,
}

/// Why the annotation of the deploys cannot be read. Nothing may then change it, or the content that it describes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unreadable {
    #[error("it has version {0}, which a later release has written")]
    Newer(u32),
    #[error("it is damaged")]
    Damaged,
}

impl Unreadable {
    /// Says what is wrong with the `ConfigMap`, and the way out.
    pub fn describe(&self, map: &ObjectMeta) -> String {
        let [namespace, name] = [&map.namespace, &map.name].map(|it| it.as_deref().unwrap_or_default());
        let import = import_command(namespace, consents_to(map).unwrap_or_default(), name);
        let upgrade = if *self == Self::Damaged {
            ""
        } else {
            " Upgrade the operator again, or discard it."
        };
        format!(
            "ConfigMap {name} gets no published values, because its annotation {DEPLOYS_ANNOTATION} cannot be read: \
             {self}.{upgrade} To discard it, first publish any content that is missing with `{import}`, and then run: \
             kubectl -n {namespace} annotate configmap {name} {DEPLOYS_ANNOTATION}-"
        )
    }
}

fn decompress(text: &str) -> Option<Vec<u8>> {
    let (compressed, mut json) = (STANDARD.decode(text).ok()?, Vec::new());
    let mut decoder = GzDecoder::new(compressed.as_slice()).take(MAX_JSON_BYTES as u64);
    decoder.read_to_end(&mut json).ok()?;
    Some(json)
}

/// How much has fitted into the annotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stored {
    Everything,
    /// Files that both sides change may conflict as a whole.
    Partly,
    Nothing,
}

impl Deploys {
    /// Returns `None` if there is no annotation.
    pub(crate) fn decode(metadata: &ObjectMeta) -> Result<Option<Self>, Unreadable> {
        let Some(text) = annotation(metadata, DEPLOYS_ANNOTATION) else {
            return Ok(None);
        };
        let json = decompress(text).ok_or(Unreadable::Damaged)?;
        match serde_json::from_slice::<Versioned<IgnoredAny>>(&json) {
            Ok(Versioned { version, .. }) if version > FORMAT_VERSION => Err(Unreadable::Newer(version)),
            Ok(_) | Err(_) => serde_json::from_slice(&json).map(Some).map_err(|_| Unreadable::Damaged),
        }
    }

    fn encode(&self, files: &BTreeSet<&FileId>) -> Option<String> {
        let stored = Versioned {
            version: FORMAT_VERSION,
            fields: Self {
                known: self.known.only(files),
                ..self.clone()
            },
        };
        let json = serde_json::to_vec(&stored)
            .ok()
            .filter(|json| json.len() <= MAX_JSON_BYTES)?;
        let mut compressed = Vec::new();
        GzEncoder::new(json.as_slice(), Compression::default())
            .read_to_end(&mut compressed)
            .ok()?;
        Some(STANDARD.encode(compressed))
    }

    pub fn read(map: &ConfigMap) -> Result<Self, Unreadable> {
        let mut deploys = Self::decode(&map.metadata)?.unwrap_or_else(|| Self {
            manifest: baseline::read(&map.metadata),
            ..Self::default()
        });
        deploys.content = deploys.learn(map);
        Ok(deploys)
    }

    /// Returns the deploy that pods of new templates get, unless an update that admission has missed has replaced it.
    /// Without a readable one, they get the `ConfigMap` itself.
    pub fn find_pending(map: &ConfigMap) -> Option<Deploy> {
        Self::decode(&map.metadata)
            .ok()??
            .pending
            .filter(|_| !is_overwritten(map))
    }

    /// Like [`Self::read`], but spares a `ConfigMap` that has no deploys the digests of its files.
    pub fn read_if_any(map: &ConfigMap) -> Result<Option<Self>, Unreadable> {
        annotation(&map.metadata, DEPLOYS_ANNOTATION)
            .map(|_| Self::read(map))
            .transpose()
    }

    /// Removes the annotation. The manifest of the adoption may be outdated by now, so the next deploy applies as a whole.
    pub fn discard(metadata: &mut ObjectMeta) {
        let annotations = metadata.annotations.get_or_insert_default();
        annotations.remove(DEPLOYS_ANNOTATION);
        annotations.insert(BASELINE_ANNOTATION.to_owned(), baseline::UNKNOWN_BASELINE.to_owned());
    }

    /// Gives `map` the content and this state. Without room for the state, it stays marked as overwritten, so that the
    /// operator leaves the content alone.
    pub fn store(&mut self, map: &mut ConfigMap) -> Stored {
        self.fill(map);
        let stored = self.write(map);
        if stored != Stored::Nothing {
            let digest = content_digest(map);
            map.annotations_mut()
                .insert(PROJECTION_DIGEST_ANNOTATION.to_owned(), digest);
        }
        stored
    }

    /// Adds the files of `map` to those that are known.
    pub(super) fn learn(&mut self, map: &ConfigMap) -> Files {
        let files = self.known.add(content_of(map));
        if let Some(manifest) = &mut self.manifest {
            baseline::resolve(manifest, &files);
        }
        files
    }

    /// Stores this in the annotations of `map`, with as many of the files that it names as there is room for.
    pub fn write(&mut self, map: &mut ConfigMap) -> Stored {
        self.keep_helm_updating(&mut map.metadata);
        self.last_applied = last_applied_digest(&map.metadata).filter(|_| self.pending.is_some());
        let present = self.known.add(content_of(map));
        let annotations = map.metadata.annotations.get_or_insert_default();
        annotations.remove(DEPLOYS_ANNOTATION);
        let used: usize = annotations.iter().map(|(name, value)| name.len() + value.len()).sum();
        for (stored, files) in self.choices_of_files(&present) {
            if let Some(text) = self
                .encode(&files)
                .filter(|text| used + text.len() <= MAX_ANNOTATIONS_BYTES)
            {
                annotations.insert(DEPLOYS_ANNOTATION.to_owned(), text);
                return stored;
            }
        }
        Stored::Nothing
    }

    /// Lists ever smaller sets of files to store. The content has those that are `present`, until a deploy overwrites it.
    fn choices_of_files<'a>(&'a self, present: &'a Files) -> [(Stored, BTreeSet<&'a FileId>); 4] {
        let deploys = self
            .pending
            .iter()
            .chain(self.staged.iter().map(|staged| &staged.deploy));
        let mut edits: Vec<&Edit> = deploys.clone().map(|deploy| &deploy.edit).collect();
        edits.extend(self.unrecorded.iter().map(|deploy| &deploy.edit));
        edits.extend([&self.temporary, &self.ignored]);
        let changes = edits.into_iter().flat_map(Edit::values);
        let edited: BTreeSet<_> = changes
            .clone()
            .flat_map(|change| change.before.iter().chain(&change.after))
            .collect();
        let results: BTreeSet<_> = changes.flat_map(|change| &change.after).collect();
        let earlier = self.staged.iter().flat_map(|staged| &staged.manifest_before);
        let manifests = deploys
            .map(|deploy| &deploy.manifest)
            .chain(&self.manifest)
            .chain(earlier);
        let present: BTreeSet<_> = present.values().collect();
        let bases = &manifests.flat_map(Files::values).collect::<BTreeSet<_>>() - &present;
        [
            (Stored::Everything, &edited | &bases),
            (Stored::Partly, &(&edited - &present) | &bases),
            (Stored::Partly, &results - &present),
            (Stored::Partly, BTreeSet::new()),
        ]
    }

    /// Whether a deployer has applied a manifest since this was written. If that is a rollback, the content does not show it.
    pub fn has_missed_deploy(&self, metadata: &ObjectMeta) -> bool {
        let has_helm_written =
            self.helm_namespace.is_some() && annotation(metadata, HELM_NAMESPACE_ANNOTATION).is_some();
        let digests = self.last_applied.zip(last_applied_digest(metadata));
        has_helm_written || digests.is_some_and(|(seen, present)| seen != present)
    }

    /// Helm 3 sends no update if the object already matches its manifest, which would hide the rollback of a deploy that the
    /// content lacks. For that time, the object goes without an annotation that Helm always sets.
    fn keep_helm_updating(&mut self, metadata: &mut ObjectMeta) {
        let is_behind = self.pending.is_some() || !self.ignored.is_empty();
        let should_hide = is_behind && is_patched_by_helm(metadata);
        let annotations = metadata.annotations.get_or_insert_default();
        let value = annotations
            .remove(HELM_NAMESPACE_ANNOTATION)
            .or(self.helm_namespace.take());
        if should_hide {
            self.helm_namespace = value;
        } else {
            annotations.extend(value.map(|value| (HELM_NAMESPACE_ANNOTATION.to_owned(), value)));
        }
    }
}

/// Whether Helm writes the object, and not by server-side apply.
fn is_patched_by_helm(metadata: &ObjectMeta) -> bool {
    let owners = metadata.managed_fields.iter().flatten().filter(|entry| {
        let mut fields = entry.fields_v1.iter();
        fields.any(|fields| fields.0["f:metadata"]["f:annotations"]["f:meta.helm.sh/release-name"].is_object())
    });
    owners.map(|entry| entry.operation.as_deref() == Some("Update")).min() == Some(true)
}

pub(crate) fn restore_helm_annotation(metadata: &mut ObjectMeta) {
    if let Some(value) = Deploys::decode(metadata)
        .ok()
        .flatten()
        .and_then(|deploys| deploys.helm_namespace)
    {
        let annotations = metadata.annotations.get_or_insert_default();
        annotations.entry(HELM_NAMESPACE_ANNOTATION.to_owned()).or_insert(value);
    }
}

fn last_applied_digest(metadata: &ObjectMeta) -> Option<Digest> {
    annotation(metadata, LAST_APPLIED_ANNOTATION).map(|text| Digest::of(text.as_bytes()))
}
