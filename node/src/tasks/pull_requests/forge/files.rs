//! Reads the manifest at a commit.
//!
//! Files are found through Git trees and blobs. The endpoints that take a path answer 404 for a missing commit as for a
//! missing file, and on Gitea they prefer a branch that is named like the commit, which any writer can create.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_core::pull_request::Manifest;
use confman_core::review_rules::PullRequestSource;
use confman_formats::config_set::{ManifestFile, render, render_helm_values};
use serde::{Deserialize, Serialize};

use super::api::{Api, MAX_PAGES};
use super::model::{ChangedFile, ObjectId};
use crate::tasks::pull_requests::error::{CheckError, Result};

/// The limit for all files of a manifest together.
const MAX_MIB: u64 = 2;
const SYMLINK_MODE: &str = "120000";

#[derive(Serialize, Deserialize)]
struct Tree {
    tree: Option<Vec<Entry>>,
    truncated: bool,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    path: String,
    mode: String,
    #[serde(rename = "type")]
    kind: String,
    sha: ObjectId,
    #[serde(default)]
    size: u64,
}

#[derive(Serialize, Deserialize)]
struct Blob {
    content: String,
}

/// A file that is missing is read from the path that it has before `renames`.
pub(super) async fn read_manifest(
    api: &Api<'_>,
    source: &PullRequestSource,
    commit: &ObjectId,
    renames: &[ChangedFile],
) -> Result<Manifest> {
    let mut entries = Vec::new();
    for path in &source.files {
        let previous = renames.iter().find_map(|file| file.renamed_to(path));
        entries.push(match (find_file(api, commit, path).await?, previous) {
            (None, Some(previous)) => find_file(api, commit, previous).await?,
            (entry, _) => entry,
        });
    }

    let sizes = entries.iter().flatten().map(|entry| entry.size);
    if sizes.fold(0, u64::saturating_add) > MAX_MIB << 20 {
        let reason = format!("the files of workflow.pullRequests are larger than {MAX_MIB} MiB");
        return Err(CheckError::NotCovered(reason));
    }

    let rendering = async {
        let mut contents = Vec::new();
        for entry in &entries {
            contents.push(match entry {
                Some(entry) => Some(read_blob(api, entry).await?),
                None => None,
            });
        }

        let source = source.clone();
        let task = tokio::task::spawn_blocking(move || {
            let files = source.files.iter().zip(contents.iter().map(Option::as_deref));
            let files: Vec<_> = files.map(|(path, content)| ManifestFile { path, content }).collect();
            let manifest = match source.values_keys() {
                Some(keys) => render_helm_values(&files, &keys),
                None => render(&files, source.config_set.as_deref()),
            };
            manifest.map_err(|error| error.to_string())
        });
        Ok(task
            .await
            .unwrap_or_else(|_| Err("the files cannot be read".to_owned())))
    };

    let blobs: Vec<_> = entries.iter().map(|it| it.as_ref().map(|entry| &entry.sha)).collect();
    let key = format!(
        "manifest {:?}",
        (&source.config_set, &source.values_path, &source.files, blobs)
    );
    api.memoize(&key, rendering).await?.map_err(CheckError::NotCovered)
}

pub(super) async fn has_file(api: &Api<'_>, commit: &ObjectId, path: &str) -> Result<bool> {
    Ok(find_file(api, commit, path).await?.is_some())
}

async fn find_file(api: &Api<'_>, commit: &ObjectId, path: &str) -> Result<Option<Entry>> {
    let (mut names, mut found) = (path.split('/').peekable(), None::<Entry>);
    while let Some(name) = names.next() {
        let tree = found.as_ref().map_or(commit, |parent| &parent.sha);
        let Some(entry) = find_entry(api, tree, name).await? else {
            return Ok(None);
        };
        let expected = if names.peek().is_some() { "tree" } else { "blob" };
        if entry.kind != expected || entry.mode == SYMLINK_MODE {
            return Err(CheckError::NotCovered(format!(
                "{path} is not a regular file; workflow.pullRequests.files cannot name directories, or follow symbolic \
                 links or submodules"
            )));
        }
        found = Some(entry);
    }
    Ok(found)
}

async fn find_entry(api: &Api<'_>, tree: &ObjectId, name: &str) -> Result<Option<Entry>> {
    let path = format!("git/trees/{tree}");
    let pages = if api.conventions().has_tree_pages { MAX_PAGES } else { 1 };
    let truncated = || CheckError::unavailable("sent a truncated list of a directory's files");
    for page in 1..=pages {
        let number = page.to_string();
        let query = Vec::from_iter((page > 1).then_some(("page", number.as_str())));
        // Only a complete answer may be cached, and on GitHub a truncated one has no further pages.
        let reading = async {
            let listing: Tree = api.get_once(&path, &query).await?;
            (pages > 1 || !listing.truncated)
                .then_some(listing)
                .ok_or_else(truncated)
        };
        let listing = api.memoize(&format!("{path} {page}"), reading).await?;
        let entries = listing.tree.unwrap_or_default();
        let is_last = !listing.truncated || (page > 1 && entries.is_empty());
        let entry = entries.into_iter().find(|entry| entry.path == name);
        if entry.is_some() || is_last {
            return Ok(entry);
        }
    }
    let reason = format!("a directory above the files of workflow.pullRequests has more than {pages} pages of entries");
    Err(CheckError::NotCovered(reason))
}

async fn read_blob(api: &Api<'_>, entry: &Entry) -> Result<Vec<u8>> {
    let mut blob: Blob = api.get_once(&format!("git/blobs/{}", entry.sha), &[]).await?;
    blob.content.retain(|letter| !letter.is_ascii_whitespace());
    let content = STANDARD.decode(blob.content).ok();
    let content = content.filter(|content| content.len() as u64 == entry.size);
    content.ok_or_else(|| CheckError::unavailable("sent a truncated file"))
}
