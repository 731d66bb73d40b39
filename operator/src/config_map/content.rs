//! Identifies and converts the content of a `ConfigMap`.
//!
//! `Projection` is here the files as the nodes render them. Its `permanent` map says what a file would be without
//! temporary values, such as an active switch. A deploy is unrecorded if its edit has reached the `ConfigMap`, but has
//! not been published on the nodes yet.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::deploy::FileContent;
use confman_api::projection::Projection;
use confman_translate::config_map::deploys::{Content, Deploys, Unreadable};
use confman_translate::config_map::digest_of_files;
use k8s_openapi::api::core::v1::ConfigMap;

use crate::reason::{Cause, Reason};

pub(crate) fn content_digest(files: &Projection) -> String {
    digest_of_files(&files.data, &files.binary_data)
}

pub(crate) fn to_projection(map: &ConfigMap) -> Projection {
    let binary = map.binary_data.iter().flatten();
    Projection {
        data: map.data.clone().unwrap_or_default(),
        binary_data: binary
            .map(|(name, bytes)| (name.clone(), STANDARD.encode(&bytes.0)))
            .collect(),
        ..Projection::default()
    }
}

fn all_files(files: &Projection) -> Content {
    let texts = files
        .data
        .iter()
        .map(|(name, text)| (name.clone(), FileContent::Text(text.clone())));
    let binaries = files
        .binary_data
        .iter()
        .map(|(name, encoded)| (name.clone(), FileContent::Binary(encoded.clone())));
    texts.chain(binaries).collect()
}

/// Returns what `files` would be without temporary values.
pub(crate) fn permanent_files(files: &Projection) -> Content {
    let mut content = all_files(files);
    for (name, file) in &files.permanent {
        content.remove(name);
        content.extend(file.clone().map(|file| (name.clone(), file)));
    }
    content
}

/// Returns those of `files` that have temporary values.
pub(crate) fn temporary_files(files: &Projection) -> Content {
    let mut content = all_files(files);
    content.retain(|name, file| files.permanent.get(name).is_some_and(|it| it.as_ref() != Some(file)));
    content
}

/// Merges the deploys that `map` has, and the nodes lack, into the published `files`, so that no write reverts them.
pub(crate) fn with_unrecorded_deploys(files: Projection, map: Option<&ConfigMap>) -> Result<Projection, Cause> {
    let Some(map) = map else { return Ok(files) };
    let deploys = Deploys::read_if_any(map).map_err(|cause| unreadable(map, &cause))?;
    Ok(match deploys.filter(Deploys::has_unrecorded) {
        Some(deploys) => merge_unrecorded(files, deploys),
        None => files,
    })
}

pub(super) fn unreadable(map: &ConfigMap, cause: &Unreadable) -> Cause {
    Reason::Unreadable.with(cause.describe(&map.metadata))
}

fn merge_unrecorded(mut files: Projection, mut deploys: Deploys) -> Projection {
    let permanent = deploys.with_unrecorded(permanent_files(&files));
    let published = all_files(&files);
    let mut merged = deploys.with_unrecorded(published.clone());
    for (name, file) in &mut files.permanent {
        // A kill switch that sets a flag to its published value changes no line, and must win all the same.
        if let Some(flag @ FileContent::Text(text)) = published.get(name)
            && text.lines().count() == 1
        {
            merged.insert(name.clone(), flag.clone());
        }
        *file = permanent.get(name).cloned();
    }
    files.data.clear();
    files.binary_data.clear();
    for (name, file) in merged {
        match file {
            FileContent::Text(text) => files.data.insert(name, text),
            FileContent::Binary(encoded) => files.binary_data.insert(name, encoded),
        };
    }
    files
}
