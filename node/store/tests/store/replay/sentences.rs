//! Keeps the released sentences of `stored_text` as they are, including those that no recorded log reaches.

use std::collections::BTreeSet;
use std::fs;

use confman_testing::recording::{folder_of, recorded_releases};

const MODULE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../core/src/stored_text");
const FILE: &str = "stored-text.txt";

/// The string literals of the module, without the names in their placeholders.
fn current_sentences() -> BTreeSet<String> {
    let mut sentences = BTreeSet::new();
    for file in fs::read_dir(MODULE).expect("the module is a folder") {
        let source = fs::read_to_string(file.expect("a file").path()).expect("source is text");
        let lines = source
            .lines()
            .map(str::trim_start)
            .filter(|line| !line.starts_with("//"));
        let code = lines.collect::<Vec<_>>().join("\n").replace("\\\n", "");
        sentences.extend(code.split('"').skip(1).step_by(2).map(without_placeholder_names));
    }
    sentences
}

fn without_placeholder_names(literal: &str) -> String {
    let parts: Vec<&str> = literal.split(['{', '}']).step_by(2).collect();
    format!("\"{}\"", parts.join("{}"))
}

pub(super) fn record_sentences(release: &str) {
    let lines: Vec<String> = current_sentences().into_iter().collect();
    fs::create_dir_all(folder_of(release)).expect("the release's folder can be created");
    fs::write(folder_of(release).join(FILE), lines.join("\n") + "\n").expect("the file is writable");
}

#[test]
fn released_sentences_are_unchanged() {
    let current = current_sentences();
    for (release, _) in recorded_releases() {
        let released = fs::read_to_string(folder_of(release).join(FILE)).expect("the release has recorded them");
        let lost: Vec<&str> = released.lines().filter(|line| !current.contains(*line)).collect();
        assert!(
            lost.is_empty(),
            "{release} stores these, so they must stay: {}",
            lost.join(", ")
        );
    }
}
