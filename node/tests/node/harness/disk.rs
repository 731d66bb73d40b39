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

fn list_files(dir: &Path) -> Vec<PathBuf> {
    // A running node deletes files meanwhile.
    let paths = fs::read_dir(dir).into_iter().flatten().flatten().map(|it| it.path());
    paths
        .flat_map(|path| if path.is_dir() { list_files(&path) } else { vec![path] })
        .collect()
}

/// Lists the files below `dir` that have one of `markers`. Half of one is enough, since a block may end within it.
pub(crate) fn files_with(dir: &Path, markers: &[String]) -> Vec<PathBuf> {
    let forms = markers.iter().flat_map(|marker| {
        let (first, second) = marker.split_at(HALF);
        [first.to_owned(), second.to_owned(), STANDARD.encode(first)]
    });
    let forms: Vec<String> = forms.collect();
    let has_marker = |path: &PathBuf| {
        let bytes = fs::read(path).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        forms.iter().any(|form| text.contains(form.as_str()))
    };
    list_files(dir).into_iter().filter(has_marker).collect()
}
