//! Finds and reads the files that may have manifests, in bounded memory and without following a link to a directory.

use std::fs::{DirEntry, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::failure::Failure;
use crate::files::{read_error, read_file_or_stdin};

pub(crate) const API_VERSION_PREFIX: &str = "confman.io/v1";
const MAX_FILE_MIB: u64 = 64;
const MAX_FILE_BYTES: u64 = MAX_FILE_MIB * 1024 * 1024;
/// A file of up to this size is searched, to tell whether it matters.
const MAX_SEARCHED_MIB: u64 = 256;
const CHUNK_BYTES: u64 = 64 * 1024;

#[derive(Default)]
pub(crate) struct Listing {
    pub(crate) files: Vec<PathBuf>,
    /// The entries that may have manifests but are not to be read, each with the reason.
    pub(crate) skipped: Vec<(PathBuf, String)>,
}

/// Lists the file `path`, or the YAML and JSON files below it. A link to a directory within `all_paths` hides nothing.
pub(crate) fn list_files(path: &Path, all_paths: &[PathBuf]) -> Result<Listing, Failure> {
    let mut listing = Listing::default();
    if path.is_dir() {
        listing.add_directory(path, all_paths)?;
    } else {
        listing.files.push(path.to_owned());
    }
    Ok(listing)
}

impl Listing {
    fn add_directory(&mut self, directory: &Path, all_paths: &[PathBuf]) -> Result<(), Failure> {
        for entry in sorted_entries(directory).map_err(|error| read_error(directory, &error))? {
            let path = entry.path();
            if is_hidden(&path) {
                if !path.ends_with(".git") && has_unread_manifest(&path, all_paths) {
                    self.skip(
                        path,
                        "a hidden file or directory is not read, and this one may have Confman manifests; add it with \
                         -f, or move it",
                    );
                }
            } else if path.is_dir() {
                if !path.is_symlink() {
                    self.add_directory(&path, all_paths)?;
                } else if !all_paths.iter().any(|root| is_searched_from(root, &path)) {
                    self.skip(path, "a symlink to a directory is not followed; add it with -f");
                }
            } else {
                self.add_file(path);
            }
        }
        Ok(())
    }

    fn add_file(&mut self, path: PathBuf) {
        let is_manifest = has_manifest_name(&path);
        match path.metadata() {
            Ok(_) if is_manifest && is_too_large_to_search(&path) => {
                let reason = format!(
                    "it is over {MAX_SEARCHED_MIB} MiB, and is not searched for Confman objects; move it, or give narrower paths"
                );
                self.skip(path, &reason);
            }
            Ok(metadata) if is_manifest && metadata.is_file() => self.files.push(path),
            // Reading a pipe or a device may never end.
            Ok(_) if is_manifest => self.skip(path, "it is not a regular file, and is not read; remove it"),
            // A name without an extension may stand for a directory.
            Err(error) if is_manifest || path.extension().is_none() => {
                let what = if path.is_symlink() {
                    "the symlink's target"
                } else {
                    "it"
                };
                self.skip(path, &format!("{what} cannot be read: {error}; repair or remove it"));
            }
            Ok(_) | Err(_) => {}
        }
    }

    fn skip(&mut self, path: PathBuf, reason: &str) {
        self.skipped.push((path, reason.to_owned()));
    }
}

/// Returns whether there is a Confman manifest at or below `path` that no search of `all_paths` reaches.
fn has_unread_manifest(path: &Path, all_paths: &[PathBuf]) -> bool {
    if path.is_dir() {
        let entries = sorted_entries(path).unwrap_or_default();
        return entries.iter().map(DirEntry::path).any(|below| {
            let may_loop = below.is_symlink() && below.is_dir();
            !may_loop && has_unread_manifest(&below, all_paths)
        });
    }
    has_manifest_name(path)
        && path.is_file()
        && may_mention_our_api(path).unwrap_or(false)
        && !all_paths.iter().any(|root| is_searched_from(root, path))
}

fn is_too_large_to_search(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|metadata| metadata.len() > MAX_SEARCHED_MIB * 1024 * 1024)
}

fn may_mention_our_api(path: &Path) -> io::Result<bool> {
    Ok(is_too_large_to_search(path) || mentions_our_api(File::open(path)?)?)
}

fn sorted_entries(directory: &Path) -> io::Result<Vec<DirEntry>> {
    let mut entries = directory.read_dir()?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(DirEntry::file_name);
    Ok(entries)
}

fn is_hidden(path: &Path) -> bool {
    path.file_name()
        .is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

fn has_manifest_name(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default();
    matches!(extension.to_str(), Some("yaml" | "yml" | "json")) || path.ends_with("Kustomization")
}

/// Returns whether a search of `root` reaches `path`, or its target if it is a link.
fn is_searched_from(root: &Path, path: &Path) -> bool {
    let (Ok(root), Ok(target)) = (root.canonicalize(), path.canonicalize()) else {
        return false;
    };
    target
        .strip_prefix(root)
        .is_ok_and(|below| !below.ancestors().any(is_hidden))
}

/// Reads a file or standard input. A file over the limit counts as empty, unless it may mention Confman's API.
pub(crate) fn read_manifests(path: &Path) -> Result<Vec<u8>, Failure> {
    if path.metadata().is_ok_and(|metadata| metadata.len() > MAX_FILE_BYTES) {
        if !may_mention_our_api(path).map_err(|error| read_error(path, &error))? {
            return Ok(Vec::new());
        }
    } else {
        let bytes = read_file_or_stdin(path, MAX_FILE_BYTES + 1)?;
        if bytes.len() as u64 <= MAX_FILE_BYTES {
            return Ok(bytes);
        }
    }
    Err(read_error(
        path,
        &format!("it is over the limit of {MAX_FILE_MIB} MiB; split it into several files"),
    ))
}

/// Searches `source` for Confman's `apiVersion`, one chunk at a time.
pub(crate) fn mentions_our_api(mut source: impl Read) -> io::Result<bool> {
    let mut chunk: Vec<u8> = Vec::new();
    while source.by_ref().take(CHUNK_BYTES).read_to_end(&mut chunk)? > 0 {
        // Drop zero bytes so that the search also works in UTF-16 files.
        if chunk.contains(&0) {
            chunk.retain(|byte| *byte != 0);
        }
        if String::from_utf8_lossy(&chunk).contains(API_VERSION_PREFIX) {
            return Ok(true);
        }
        // A match may start at the end of this chunk.
        let searched = chunk.len().saturating_sub(API_VERSION_PREFIX.len());
        chunk.drain(..searched);
    }
    Ok(false)
}
