//! Remembers what an import has skipped in a directory, so that the keys which may have come from there are not deleted.

use std::path::{Path, PathBuf};

use confman_api::ids::ConfigKey;

#[derive(Debug, Default)]
pub(crate) struct SkippedFiles {
    /// The key that each skipped entry would have had as a file.
    names: Vec<String>,
    /// The names of those that may be directories.
    folders: Vec<String>,
    /// The separator of `--flatten`.
    separator: Option<String>,
    /// The first skipped entry that could have held any key, because its content would have been parsed.
    unparsed: Option<PathBuf>,
}

impl SkippedFiles {
    pub(super) fn new(separator: Option<String>) -> Self {
        Self {
            separator,
            ..Self::default()
        }
    }

    /// Records an entry whose files would have become keys under their own names.
    pub(super) fn add_named(&mut self, path: &Path, name: String) {
        // A broken link may have led to a directory.
        if !path.is_file() {
            self.folders.push(name.clone());
        }
        self.names.push(name);
    }

    /// Records an entry whose content would have named its keys.
    pub(super) fn add_unparsed(&mut self, path: &Path) {
        let is_empty_file = path.metadata().is_ok_and(|file| file.is_file() && file.len() == 0);
        if !is_empty_file && self.unparsed.is_none() {
            self.unparsed = Some(path.to_owned());
        }
    }

    pub(crate) fn unparsed(&self) -> Option<&Path> {
        self.unparsed.as_deref()
    }

    /// Returns whether `key` is named after a skipped file, or after a file in a skipped directory.
    pub(crate) fn covers(&self, key: &ConfigKey) -> bool {
        let key = key.as_str();
        let mut after_folders = self
            .folders
            .iter()
            .filter_map(|folder| key.strip_prefix(folder.as_str()));
        self.names.iter().any(|name| name == key) || after_folders.any(|rest| self.starts_with_separator(rest))
    }

    fn starts_with_separator(&self, text: &str) -> bool {
        match &self.separator {
            Some(separator) => text.starts_with(separator.as_str()),
            // An earlier import may have used any separator.
            None => text.starts_with(|first: char| !first.is_alphanumeric()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;
    use std::os::unix::net::UnixListener;

    use clap::Parser;

    use super::*;
    use crate::files::Files;

    #[derive(Parser)]
    struct Arguments {
        #[command(flatten)]
        files: Files,
    }

    fn skipped_in(directory: &Path, flags: &[&str]) -> SkippedFiles {
        let start = ["import", "--from-file", directory.to_str().expect("UTF-8")];
        let arguments = Arguments::try_parse_from(start.iter().chain(flags)).expect("valid arguments");
        let (_, skipped) = arguments.files.load_paths().expect("the directory can be read");
        skipped
    }

    #[test]
    fn every_skipped_entry_covers_its_keys() {
        let directory = tempfile::tempdir().expect("a directory");
        let root = directory.path();
        for folder in ["sub", ".git"] {
            fs::create_dir(root.join(folder)).expect("a directory");
        }
        for file in [".htaccess", "index.html", "sub/.hidden"] {
            fs::write(root.join(file), "x").expect("a file");
        }
        symlink("nowhere", root.join("link")).expect("a link");
        let _socket = UnixListener::bind(root.join("socket")).expect("a socket");

        let keys = ".htaccess .htaccess.old .git:config link link:a socket sub¦a sub:.hidden sub:gone subway gone";
        let covered = |flags: &[&str]| {
            let skipped = skipped_in(root, flags);
            let is_covered = |key: &&str| skipped.covers(&ConfigKey::parse(key).expect("a key"));
            keys.split(' ').filter(is_covered).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(
            covered(&[]),
            ".htaccess .git:config link link:a socket sub¦a sub:.hidden sub:gone"
        );
        assert_eq!(
            covered(&["--flatten", ":"]),
            ".htaccess .git:config link link:a socket sub:.hidden"
        );
    }

    #[test]
    fn skipped_file_that_would_be_parsed_may_hold_any_key() {
        let directory = tempfile::tempdir().expect("a directory");
        let (root, hidden) = (directory.path(), directory.path().join(".env"));
        fs::write(root.join(".gitkeep"), "").expect("a file");
        fs::write(&hidden, "A=1\n").expect("a file");

        assert_eq!(
            skipped_in(root, &["--format", "dotenv"]).unparsed(),
            Some(hidden.as_path())
        );
        assert_eq!(skipped_in(root, &["--format", "raw"]).unparsed(), None);
        let named = ["--format", "dotenv", "--from-file", hidden.to_str().expect("UTF-8")];
        assert_eq!(skipped_in(root, &named).unparsed(), None);
    }
}
