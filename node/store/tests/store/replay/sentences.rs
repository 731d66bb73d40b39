//! Keeps the released sentences of `stored_text` as they are, including those that no recorded log reaches.

use std::collections::BTreeSet;
use std::fs;

use confman_testing::recording::{folder_of, recorded_releases};

const MODULE: &str = "../core/src/stored_text";
const FILE: &str = "stored-text.txt";

/// The string literals of the module, each after the name of the sentence or constant that it defines, if any.
fn current_sentences() -> BTreeSet<String> {
    let mut sentences = BTreeSet::new();
    for file in fs::read_dir(MODULE).expect("the module is a folder") {
        let source = fs::read_to_string(file.expect("a file").path()).expect("source is text");
        let lines = source
            .lines()
            .map(str::trim_start)
            .filter(|line| !line.starts_with("//"));
        let code = lines.collect::<Vec<_>>().join("\n").replace("\\\n", "");
        let parts: Vec<&str> = code.split('"').collect();
        for pair in parts.as_chunks::<2>().0 {
            sentences.insert(format!("{}\"{}\"", defined_name(pair[0]), pair[1]));
        }
    }
    sentences
}

/// Returns `name = ` if `code` ends with `name(arguments) =` or `NAME: &str =`.
fn defined_name(code: &str) -> String {
    let Some(definition) = code.trim_end().strip_suffix('=') else {
        return String::new();
    };
    let statement = definition.rsplit([';', '{']).next().unwrap_or_default();
    let name = statement.rsplit("const ").next().unwrap_or_default();
    format!("{} = ", name.split(['(', ':']).next().unwrap_or_default().trim())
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
