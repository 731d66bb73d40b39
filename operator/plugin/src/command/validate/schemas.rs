//! Finds the text of a namespace's schema: in a `ConfigMap` of the input, or among the files of `--schema`.

use std::path::PathBuf;

use confman_api::digest::Digest;
use confman_api::ids::NamespacePath;
use confman_api::namespace::{SchemaBinding, SchemaReference};
use confman_api::schema_text::{canonical_text, find_references};
use confman_translate as translate;

use super::finding::{Finding, Severity};
use super::manifest::{Kind, Manifest, Namespace, Revision};
use super::references;
use crate::failure::{Failure, FailureKind};
use crate::files::read_file_or_stdin;

pub(super) type StoredSchemas = Vec<(SchemaReference, String)>;

pub(super) fn parse_argument(text: &str) -> Result<(SchemaReference, PathBuf), String> {
    const USAGE: &str = "write PATH@REVISION=FILE, such as /shared/types@3=types.json";
    let (name, file) = text.split_once('=').ok_or(USAGE)?;
    let (path, revision) = name.split_once('@').ok_or(USAGE)?;
    let reference = SchemaReference {
        path: NamespacePath::parse(path).map_err(|error| error.to_string())?,
        revision: revision.parse().map_err(|_| USAGE)?,
    };
    Ok((reference, file.into()))
}

pub(super) fn read_stored(arguments: &[(SchemaReference, PathBuf)]) -> Result<StoredSchemas, Failure> {
    let mut stored = StoredSchemas::new();
    for (reference, file) in arguments {
        let invalid =
            |error: &dyn std::fmt::Display| FailureKind::Usage.with_message(format!("{}: {error}", file.display()));
        let bytes = read_file_or_stdin(file, u64::MAX)?;
        let decoded = confman_formats::decode(&bytes, None).map_err(|error| invalid(&error))?;
        stored.push((
            reference.clone(),
            canonical_text(&decoded.text).map_err(|error| invalid(&error))?,
        ));
    }
    Ok(stored)
}

/// Returns the schema that `namespace` binds, or why it cannot be used.
pub(super) fn resolve(
    manifest: &Manifest,
    namespace: &Namespace,
    revision: &Revision,
    stored: &StoredSchemas,
) -> Result<Option<SchemaBinding>, Finding> {
    let binding =
        from_config_map(manifest, namespace, revision)?.or_else(|| namespace.settings.governance.schema.clone());
    let needed = match &binding {
        Some(SchemaBinding::Inline(text)) => find_references(text),
        Some(SchemaBinding::Stored(reference)) => vec![reference.clone()],
        None => Vec::new(),
    };
    for reference in needed {
        if !stored.iter().any(|(given, _)| *given == reference) {
            let name = format!("{}@{}", reference.path, reference.revision);
            let message = format!(
                "the schema is not checked, because {name} is stored in the cluster; pass --schema {name}=FILE"
            );
            return Err(manifest.at(Severity::Skipped, "/spec/schema", message));
        }
    }
    Ok(binding)
}

fn from_config_map(
    manifest: &Manifest,
    namespace: &Namespace,
    revision: &Revision,
) -> Result<Option<SchemaBinding>, Finding> {
    let source = translate::schema_in_config_map(&namespace.spec).map_err(|error| manifest.field_error(&error))?;
    let Some((reference, pinned)) = source else {
        return Ok(None);
    };
    let name = &reference.name;
    let id = manifest.id.sibling(Kind::ConfigMap, name);
    let Some(map) = revision.config_maps.get(&id) else {
        let advice = references::advice(revision, &id);
        let message =
            format!("the schema is not checked, because the input has no readable ConfigMap {name}; {advice}");
        return Err(manifest.at(Severity::Skipped, "/spec/schema/configMapRef", message));
    };
    let Some(text) = map.object.json["data"][&reference.key].as_str() else {
        let message = format!("ConfigMap {name} has no entry {}", reference.key);
        return Err(manifest.at(Severity::Error, "/spec/schema/configMapRef/key", message));
    };
    let actual = Digest::of(text.as_bytes());
    if actual != pinned {
        let message = format!("the schema in ConfigMap {name} has another digest; to apply it, write {actual}");
        return Err(manifest.at(Severity::Error, "/spec/schema/configMapRef/digest", message));
    }
    translate::check_depth("spec.schema.configMapRef", text).map_err(|error| manifest.field_error(&error))?;
    Ok(Some(SchemaBinding::Inline(text.to_owned())))
}
