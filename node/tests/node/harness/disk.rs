//! Searches the bytes of a node's files for a marker.

use std::fs;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use sha2::{Digest as _, Sha256};

/// A multiple of three, so that the base64 form of half a marker starts that of the whole.
const HALF: usize = 18;

/// Returns a text without repetitions, which LZ4 keeps as it is.
pub(crate) fn marker(name: &str) -> String {
    let mut text = URL_SAFE_NO_PAD.encode(Sha256::digest(name));
    text.truncate(2 * HALF);
    text
}

fn list_files(path: &Path) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path.to_owned()];
    }
    // A running node deletes files meanwhile.
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    entries.flat_map(|entry| list_files(&entry.path())).collect()
}

fn has_any(file: &Path, texts: &[impl AsRef<str>]) -> bool {
    let bytes = fs::read(file).unwrap_or_default();
    let content = String::from_utf8_lossy(&bytes);
    texts.iter().any(|text| content.contains(text.as_ref()))
}

/// Whether the file at `path`, or one below it, has `text`.
pub(crate) fn is_on_disk(path: &Path, text: &str) -> bool {
    list_files(path).iter().any(|file| has_any(file, &[text]))
}

/// Lists the files below `dir` that have one of `markers`. Half of one is enough, since a block may end within it.
pub(crate) fn files_with(dir: &Path, markers: &[String]) -> Vec<PathBuf> {
    let forms = markers.iter().flat_map(|marker| {
        let (first, second) = marker.split_at(HALF);
        [first.to_owned(), second.to_owned(), STANDARD.encode(first)]
    });
    let forms: Vec<String> = forms.collect();
    list_files(dir)
        .into_iter()
        .filter(|file| has_any(file, &forms))
        .collect()
}
