//! Lints for the repository itself: dead files, file names, crate dependencies, imports, banned words, links,
//! scripts, the nightly list, rules that have one place, and code that rustfmt skips.
//! Run them with `cargo test --workspace --test tidy`.
//!
//! Each check is a function from the tracked files to findings, so its tests can supply a violation as text.

pub mod cited_tests;
pub mod dead_files;
pub mod dependencies;
pub mod formatting;
pub mod imports;
pub mod links;
pub mod names;
pub mod nightly;
pub mod scripts;
pub mod single_places;
mod source;
pub mod words;

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context as _;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrackedFile {
    /// Relative to the repository root, with `/` as the separator.
    pub path: String,
    pub executable: bool,
    /// Empty if the file is not UTF-8.
    pub text: String,
}

impl TrackedFile {
    /// Creates a non-executable file, for tests.
    pub fn new(path: &str, text: &str) -> Self {
        Self {
            path: path.to_owned(),
            executable: false,
            text: text.to_owned(),
        }
    }

    pub fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or(&self.path)
    }

    /// `extension` has no dot.
    pub fn has_extension(&self, extension: &str) -> bool {
        Path::new(&self.path)
            .extension()
            .is_some_and(|found| found == extension)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    pub path: String,
    /// Line number, from 1; 0 if the finding concerns the whole file.
    pub line: usize,
    /// The problem, and how to fix it.
    pub text: String,
}

impl Finding {
    pub fn new(path: &str, line: usize, text: impl Into<String>) -> Self {
        Self {
            path: path.to_owned(),
            line,
            text: text.into(),
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => write!(formatter, "{}: {}", self.path, self.text),
            line => write!(formatter, "{}:{line}: {}", self.path, self.text),
        }
    }
}

/// The checkout that this program runs in, which need not be the one that built it. Outside any, the current directory.
pub fn repository_root() -> PathBuf {
    let current = std::env::current_dir().unwrap_or_default();
    let root = current.ancestors().find(|folder| folder.join("e2e/tidy").is_dir());
    root.unwrap_or(&current).to_path_buf()
}

/// Reads every existing file that git tracks, as well as new files that are not ignored.
pub fn tracked_files(root: &Path) -> anyhow::Result<Vec<TrackedFile>> {
    let mut files = Vec::new();
    for (arguments, executables_known) in [
        (&["ls-files", "-z", "--stage"][..], true),
        (&["ls-files", "-z", "--others", "--exclude-standard"][..], false),
    ] {
        let output = Command::new("git").arg("-C").arg(root).args(arguments).output();
        let output = output.context("run git ls-files")?;
        anyhow::ensure!(output.status.success(), "git ls-files failed in {}", root.display());
        let listing = String::from_utf8(output.stdout).context("read the list of git ls-files")?;
        for record in listing.split('\0').filter(|record| !record.is_empty()) {
            let (mode, path) = if executables_known {
                record.split_once('\t').context("git ls-files --stage printed no tab")?
            } else {
                ("", record)
            };
            let Ok(bytes) = std::fs::read(root.join(path)) else {
                continue;
            };
            files.push(TrackedFile {
                path: path.to_owned(),
                executable: mode.starts_with("100755") || (!executables_known && bytes.starts_with(b"#!")),
                text: String::from_utf8(bytes).unwrap_or_default(),
            });
        }
    }
    files.sort_by(|left, right| left.path.cmp(&right.path));
    Ok(files)
}

/// Turns findings into a test result.
///
/// # Errors
/// If there are any findings; the error lists them, one per line.
pub fn expect_none(mut findings: Vec<Finding>) -> anyhow::Result<()> {
    findings.sort();
    let lines: Vec<_> = findings.iter().map(Finding::to_string).collect();
    anyhow::ensure!(lines.is_empty(), "{} findings:\n{}", lines.len(), lines.join("\n"));
    Ok(())
}
