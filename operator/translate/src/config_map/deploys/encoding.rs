//! Keeps [`Deploys`] in one annotation, so that it changes together with the content, and not at all in a dry run.
//!
//! `Deploys` refers to files by digest, but a later merge needs their text too: the last manifest, and both sides of
//! each edit. These are the *named files*. Those that the `ConfigMap` has now are *present*. Annotations are limited in
//! size, so `encode_within` stores less of the named files the less room there is.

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

use super::files::{Content, Edit, FileId, Files, KnownFiles, content_of};
use super::helm::Signal;
use super::manifest::{CLIENT_SIDE_APPLY, HELM};
use super::note::{PENDING_ANNOTATION, describe_pending_edit};
use super::{Deploy, Deploys, baseline};
use crate::config_map::{
    BASELINE_ANNOTATION, LAST_APPLIED_ANNOTATION, annotation, consents_to, content_digest, import_command,
    is_overwritten,
};

/// JSON, compressed with gzip and encoded in base64.
pub const DEPLOYS_ANNOTATION: &str = "confman.io/deploys";
/// Kubernetes limits all annotations together to 256 KiB, and a deploy must not fail for ours.
const MAX_ANNOTATIONS_BYTES: usize = 254 * 1024;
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
    /// It has every edit, but a file that both sides change may conflict as a whole.
    Partly,
    /// The `ConfigMap` is left as it was.
    Nothing,
}

/// The versions of files that the deploys name, each with its key.
type NamedFiles<'a> = BTreeSet<(&'a String, &'a FileId)>;

/// Returns how many bytes the annotations of `metadata` can grow, if `replaced` goes.
pub(super) fn room_for(metadata: &ObjectMeta, replaced: &[&str]) -> usize {
    let others = metadata.annotations.iter().flatten();
    let others = others.filter(|(name, _)| !replaced.contains(&name.as_str()));
    MAX_ANNOTATIONS_BYTES.saturating_sub(others.map(|(name, value)| name.len() + value.len()).sum())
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

    /// Keeps each of `files` whole, or as a patch of the file with its key among `bases`.
    fn encode(&self, files: &NamedFiles<'_>, bases: &Files) -> Option<String> {
        let mut fields = Self {
            known: KnownFiles::default(),
            patches: Vec::new(),
            ..self.clone()
        };
        for (key, id) in files.iter().filter(|(key, id)| bases.get(*key) != Some(*id)) {
            match bases.get(*key).and_then(|base| self.known.to_patch(id, base)) {
                Some(patch) => fields.patches.push(patch),
                None => fields.known.copy_from(&self.known, id),
            }
        }
        let stored = Versioned {
            version: FORMAT_VERSION,
            fields,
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

    /// Reads the state and the content of `map`. Without the annotation, the last manifest is the content at the
    /// adoption.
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
        annotations.remove(PENDING_ANNOTATION);
        annotations.insert(BASELINE_ANNOTATION.to_owned(), baseline::UNKNOWN_BASELINE.to_owned());
    }

    /// Gives `map` the content and this state.
    pub fn store(&mut self, map: &mut ConfigMap) -> Stored {
        let mut next = map.clone();
        self.fill(&mut next);
        let stored = self.write(&mut next);
        if stored != Stored::Nothing {
            let digest = content_digest(&next);
            next.annotations_mut()
                .insert(PROJECTION_DIGEST_ANNOTATION.to_owned(), digest);
            *map = next;
        } else if !self.temporary.is_empty() && self.has_unrecorded() {
            // There is no room to keep the deploy beneath the temporary values, so it replaces them as in plain Kubernetes.
            self.content = self.permanent();
            self.temporary.clear();
            return self.store(map);
        }
        stored
    }

    /// Adds the files of `map` to those that are known.
    pub(super) fn learn(&mut self, map: &ConfigMap) -> Files {
        let files = self.learn_content(content_of(map));
        if let Some(manifest) = &mut self.manifest {
            baseline::resolve(manifest, &files);
        }
        files
    }

    /// Adds `content` to the known files, and restores each file that was stored as a patch of one of them.
    pub(super) fn learn_content(&mut self, content: Content) -> Files {
        let files = self.known.add(content);
        self.patches.retain(|patch| !self.known.add_patched(patch));
        files
    }

    /// Stores this in the annotations of `map`, with as many of the files that it names as there is room for.
    ///
    /// Unlike `store`, it leaves the content of `map` and its digest annotation alone.
    pub fn write(&mut self, map: &mut ConfigMap) -> Stored {
        let mut metadata = map.metadata.clone();
        // While the content lacks an edit, one of Helm's labels or annotations is kept off the object, so that Helm
        // sends a rollback; see `helm`. Put it back first, since it may no longer need to be hidden.
        std::mem::take(&mut self.helm).restore(&mut metadata);
        if self.pending.is_some() || !self.ignored.is_empty() {
            self.helm = Signal::hide(&mut metadata);
        }
        // Lets `find_missed_deployer` notice a `kubectl apply` that admission does not see.
        self.last_applied = last_applied_digest(&metadata).filter(|_| self.pending.is_some());
        let note = self.pending.as_ref().map(|it| describe_pending_edit(it, &metadata));
        let annotations = metadata.annotations.get_or_insert_default();
        annotations.remove(PENDING_ANNOTATION);
        annotations.extend(note.map(|note| (PENDING_ANNOTATION.to_owned(), note)));
        let present = self.known.add(content_of(map));
        let Some((stored, text)) = self.encode_within(room_for(&metadata, &[DEPLOYS_ANNOTATION]), &present) else {
            return Stored::Nothing;
        };
        map.metadata = metadata;
        map.annotations_mut().insert(DEPLOYS_ANNOTATION.to_owned(), text);
        stored
    }

    /// Returns the most complete encoding that fits into `room` bytes, or `None` if none does.
    ///
    /// It first tries all named files whole, because they outlast an update that admission misses. Next come patches of
    /// the `present` files, which can be read after such an update only with the backup `ConfigMap`. Last, it joins the
    /// unrecorded deploys into one, and keeps only the files that this and the pending deploy lead to.
    fn encode_within(&mut self, room: usize, present: &Files) -> Option<(Stored, String)> {
        let fits = |text: &String| text.len() <= room;
        let all = self.named_files(present);
        let whole = self.encode(&all, &Files::new()).filter(fits);
        if let Some(text) = whole.or_else(|| self.encode(&all, present).filter(fits)) {
            return Some((Stored::Everything, text));
        }
        while self.unrecorded.len() > 1 {
            self.join_unrecorded(0);
        }
        let unpublished = self.unrecorded.iter().map(|deploy| &deploy.edit);
        let changes = unpublished.chain(self.pending.iter().map(|it| &it.edit)).flatten();
        let results = changes.filter_map(|(key, change)| Some((key, change.after.as_ref()?)));
        let text = self.encode(&results.collect(), present).filter(fits)?;
        Some((Stored::Partly, text))
    }

    /// Lists both sides of each edit, and the files of the manifests that are not `present`.
    fn named_files(&self, present: &Files) -> NamedFiles<'_> {
        let staged = self.staged.iter();
        let deploys = self.pending.iter().chain(staged.clone().map(|staged| &staged.deploy));
        let mut manifests: Vec<&Files> = deploys.clone().map(|deploy| &deploy.manifest).collect();
        manifests.extend(staged.flat_map(|staged| &staged.manifest_before).chain(&self.manifest));
        let mut files: NamedFiles<'_> = manifests.into_iter().flatten().collect();
        files.retain(|(key, id)| present.get(*key) != Some(*id));
        let mut edits: Vec<&Edit> = deploys.map(|deploy| &deploy.edit).collect();
        edits.extend(self.unrecorded.iter().map(|deploy| &deploy.edit));
        edits.extend([&self.temporary, &self.ignored]);
        for (key, change) in edits.into_iter().flatten() {
            files.extend(change.before.iter().chain(&change.after).map(|id| (key, id)));
        }
        files
    }

    /// Names the deployer that has applied a manifest since this was written. If that is a rollback, the content does not show it.
    pub fn find_missed_deployer(&self, metadata: &ObjectMeta) -> Option<&'static str> {
        let digests = self.last_applied.zip(last_applied_digest(metadata));
        let has_applied = digests.is_some_and(|(seen, present)| seen != present);
        (self.helm.is_back(metadata).then_some(HELM)).or(has_applied.then_some(CLIENT_SIDE_APPLY))
    }
}

pub(crate) fn restore_helm_signal(metadata: &mut ObjectMeta) {
    if let Ok(Some(deploys)) = Deploys::decode(metadata) {
        deploys.helm.restore(metadata);
    }
}

fn last_applied_digest(metadata: &ObjectMeta) -> Option<Digest> {
    annotation(metadata, LAST_APPLIED_ANNOTATION).map(|text| Digest::of(text.as_bytes()))
}
