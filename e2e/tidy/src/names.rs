//! Checks file names, that each Rust file starts with a module comment, and the entries at the top level of the
//! repository.

use super::{Finding, TrackedFile};

const VAGUE_NAMES: [&str; 8] = [
    "utils", "util", "helpers", "helper", "common", "manager", "misc", "stuff",
];

const ALLOWED_TOP_LEVEL: &[&str] = &[
    ".ci",
    ".config",
    ".dockerignore",
    ".gitattributes",
    ".github",
    ".gitignore",
    ".python-version",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "Cargo.lock",
    "Cargo.toml",
    "Containerfile",
    "LICENSE",
    "Makefile",
    "README.md",
    "SECURITY.md",
    "charts",
    "crds",
    "deny.toml",
    "docs",
    "e2e",
    "manifests",
    "node",
    "operator",
    "rust-toolchain.toml",
    "rustfmt.toml",
];

/// Reports vague file names, `mod.rs` files, missing module comments and stray top-level entries.
pub fn check(files: &[TrackedFile]) -> Vec<Finding> {
    files.iter().flat_map(check_file).collect()
}

fn check_file(file: &TrackedFile) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut report = |line, text: &str| findings.push(Finding::new(&file.path, line, text));
    let top = file.path.split('/').next().unwrap_or(&file.path);
    if !ALLOWED_TOP_LEVEL.contains(&top) {
        report(0, "does not belong at the top of the repository");
    }
    let mut stems = file.path.split('/').map(|part| part.split('.').next().unwrap_or(part));
    // `common.proto` is the conventional name for shared messages.
    if let Some(vague) = stems.find(|stem| VAGUE_NAMES.contains(stem) && !file.has_extension("proto")) {
        report(0, &format!("{vague:?} says nothing: name it after its job"));
    }
    if !file.has_extension("rs") {
        return findings;
    }
    if file.name() == "mod.rs" {
        report(0, "use foo.rs beside foo/, not foo/mod.rs");
    }
    if !file.text.starts_with("//! ") {
        report(1, "the first line says the file's job: `//! …`");
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    fn findings(path: &str, text: &str) -> Vec<String> {
        let files = [TrackedFile::new(path, text)];
        check(&files).iter().map(Finding::to_string).collect()
    }

    #[test]
    fn conforming_file_passes() {
        assert_eq!(findings("node/src/propose.rs", "//! The one write path.\n"), [""; 0]);
    }

    #[test]
    fn missing_module_comment_is_reported() {
        assert_eq!(
            findings("node/src/propose.rs", "use std::fmt;\n"),
            ["node/src/propose.rs:1: the first line says the file's job: `//! …`"]
        );
    }

    #[test]
    fn vague_file_name_is_reported() {
        for path in ["node/src/utils.rs", "operator/src/common/names.rs", "e2e/helpers.sh"] {
            assert_eq!(findings(path, "//! Things.\n").len(), 1, "{path}");
        }
    }

    #[test]
    fn mod_rs_file_is_reported() {
        assert_eq!(
            findings("node/src/http/mod.rs", "//! Routes.\n"),
            ["node/src/http/mod.rs: use foo.rs beside foo/, not foo/mod.rs"]
        );
    }

    #[test]
    fn stray_top_level_file_is_reported() {
        assert_eq!(
            findings("notes.txt", "")[0],
            "notes.txt: does not belong at the top of the repository"
        );
    }
}
