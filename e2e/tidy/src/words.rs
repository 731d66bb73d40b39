//! Checks for banned text: markers of unfinished work, package registry hosts, machine-specific paths and merge
//! conflict markers.

use super::{Finding, TrackedFile};

// Each string is split in two, so that this file passes its own check.
const UNFINISHED_MARKERS: [&str; 4] = [
    concat!("TO", "DO"),
    concat!("FIX", "ME"),
    concat!("XX", "X"),
    concat!("HA", "CK"),
];
const BANNED_LOCATIONS: [&str; 13] = [
    concat!("index.", "crates.io"),
    concat!("static.", "crates.io"),
    concat!("proxy.", "golang.org"),
    concat!("sum.", "golang.org"),
    concat!("pypi", ".org"),
    concat!("registry.", "npmjs.org"),
    concat!("deb.", "debian.org"),
    concat!("arti", "factory"),
    concat!("/wo", "rk/"),
    concat!("/ro", "ot/"),
    concat!("/ho", "me/"),
    concat!("/Us", "ers/"),
    concat!("/tmp", "/w/"),
];
const CONFLICT_MARKERS: [&str; 3] = [
    concat!("<<<<", "<<< "),
    concat!("||||", "||| "),
    concat!(">>>>", ">>> "),
];

/// Lock files, which tools generate and which necessarily name registries.
const LOCK_FILES: [&str; 3] = ["Cargo.lock", "go.sum", "package-lock.json"];

/// The built console, which is mostly third-party code.
const CONSOLE_BUNDLE: &str = "node/console/dist/";

/// Reports every banned word with its line.
pub fn check(files: &[TrackedFile]) -> Vec<Finding> {
    let checked = files
        .iter()
        .filter(|file| !LOCK_FILES.contains(&file.name()) && !file.path.starts_with(CONSOLE_BUNDLE));
    checked.flat_map(check_file).collect()
}

fn check_file(file: &TrackedFile) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (number, line) in (1..).zip(file.text.lines()) {
        let mut report = |text: &str| findings.push(Finding::new(&file.path, number, text));
        for word in UNFINISHED_MARKERS.into_iter().filter(|word| contains_word(line, word)) {
            report(&format!("{word}: finish it, or write an issue"));
        }
        for text in BANNED_LOCATIONS.into_iter().filter(|text| line.contains(text)) {
            report(&format!("{text} is not for a repository"));
        }
        if CONFLICT_MARKERS.iter().any(|marker| line.starts_with(marker)) {
            report("left over from a merge");
        }
    }
    findings
}

fn contains_word(line: &str, word: &str) -> bool {
    let is_word_char = |letter: Option<char>| letter.is_some_and(|letter| letter.is_alphanumeric() || letter == '_');
    line.match_indices(word).any(|(start, _)| {
        !is_word_char(line[..start].chars().next_back()) && !is_word_char(line[start + word.len()..].chars().next())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<usize> {
        let findings = check(&[TrackedFile::new("docs/page.md", text)]);
        findings.iter().map(|finding| finding.line).collect()
    }

    #[test]
    fn each_banned_word_is_reported_with_line() {
        for word in UNFINISHED_MARKERS.into_iter().chain(BANNED_LOCATIONS) {
            assert_eq!(lines(&format!("fine\nbefore {word} after\n")), [2], "{word}");
        }
        for marker in CONFLICT_MARKERS {
            assert_eq!(lines(&format!("{marker}HEAD\n")), [1], "{marker}");
        }
    }

    #[test]
    fn banned_word_inside_longer_word_is_ignored() {
        assert_eq!(
            lines(&format!("a{}S b_{} \n", UNFINISHED_MARKERS[0], UNFINISHED_MARKERS[3])),
            Vec::<usize>::new()
        );
    }

    #[test]
    fn lock_files_may_name_registries() {
        let lock = TrackedFile::new("e2e/kube/go.sum", BANNED_LOCATIONS[2]);
        assert_eq!(check(&[lock]), []);
    }
}
