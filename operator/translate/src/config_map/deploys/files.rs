//! Names the files of a `ConfigMap` by their digests, and merges edits of them.

use std::collections::BTreeMap;
use std::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::deploy::FileContent;
use confman_api::digest::Digest;
use confman_formats::merge::{describe_lost_lines, diff_lines, merge_for_winner};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::ConfigMap;
use serde::{Deserialize, Serialize};

const FILE_ID_CHARS: usize = 16;

/// The first hex digits of the digest of a file's bytes.
pub(super) type FileId = String;
/// A version of a `ConfigMap`'s content, by key.
pub(super) type Files = BTreeMap<String, FileId>;
/// The same with the files themselves.
pub type Content = BTreeMap<String, FileContent>;

pub(super) fn hex_prefix(digest: Digest, chars: usize) -> String {
    let text = digest.to_string();
    text.trim_start_matches("sha256:").chars().take(chars).collect()
}

pub(super) fn digest_of(file: &FileContent) -> Digest {
    match file {
        FileContent::Text(text) => Digest::of(text.as_bytes()),
        FileContent::Binary(encoded) => Digest::of(&STANDARD.decode(encoded).unwrap_or_default()),
    }
}

pub(super) fn content_of(map: &ConfigMap) -> Content {
    let mut content = Content::new();
    for (key, text) in map.data.iter().flatten() {
        content.insert(key.clone(), FileContent::Text(text.clone()));
    }
    for (key, bytes) in map.binary_data.iter().flatten() {
        content.insert(key.clone(), FileContent::Binary(STANDARD.encode(&bytes.0)));
    }
    content
}

pub(super) fn set_content(map: &mut ConfigMap, content: Content) {
    map.data = None;
    map.binary_data = None;
    for (key, file) in content {
        match file {
            FileContent::Text(text) => {
                map.data.get_or_insert_default().insert(key, text);
            }
            FileContent::Binary(encoded) => {
                let bytes = ByteString(STANDARD.decode(encoded).unwrap_or_default());
                map.binary_data.get_or_insert_default().insert(key, bytes);
            }
        }
    }
}

pub(super) fn set_file(files: &mut Files, key: &str, file: Option<&FileId>) {
    files.remove(key);
    files.extend(file.map(|file| (key.to_owned(), file.clone())));
}

/// Two versions of one file. `None` means that its key is absent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Change {
    pub before: Option<FileId>,
    pub after: Option<FileId>,
}

/// The files that differ between two versions of the content, by key.
pub(super) type Edit = BTreeMap<String, Change>;

pub(super) fn edit_between(before: &Files, after: &Files) -> Edit {
    let mut edit = Edit::new();
    for key in before.keys().chain(after.keys()) {
        let change = Change {
            before: before.get(key).cloned(),
            after: after.get(key).cloned(),
        };
        if change.before != change.after {
            edit.insert(key.clone(), change);
        }
    }
    edit
}

/// Whether `second` starts from the files that `first` has led to.
pub(super) fn follows(first: &Edit, second: &Edit) -> bool {
    second
        .iter()
        .all(|(key, change)| first.get(key).is_none_or(|earlier| earlier.after == change.before))
}

/// Returns the edit that leads from before `first` to after `second`.
pub(super) fn join(first: &Edit, second: &Edit) -> Edit {
    let mut joined = first.clone();
    for (key, change) in second {
        let entry = joined.entry(key.clone()).or_insert_with(|| change.clone());
        entry.after.clone_from(&change.after);
    }
    joined
}

/// Whose lines stay where both sides have changed them.
#[derive(Clone, Copy)]
pub(super) enum Winner {
    Edit,
    Target,
}

pub(super) struct Merged {
    pub files: Files,
    /// The keys in which the loser has lost lines.
    pub conflicts: Vec<String>,
}

/// A text as its difference from another, which takes little room for an edit of a large file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Patch {
    base: FileId,
    /// Each replaces these lines of the base.
    hunks: Vec<(Range<usize>, String)>,
}

impl Patch {
    fn apply(&self, base: &str) -> Option<String> {
        let lines: Vec<_> = base.split_inclusive('\n').collect();
        let (mut text, mut position) = (String::new(), 0);
        for (replaced, replacement) in &self.hunks {
            text.push_str(&lines.get(position..replaced.start)?.concat());
            text.push_str(replacement);
            position = replaced.end;
        }
        text.push_str(&lines.get(position..)?.concat());
        Some(text)
    }
}

/// The files whose content is known. Any other can be compared, but not merged by line.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct KnownFiles(BTreeMap<FileId, FileContent>);

impl KnownFiles {
    fn add_file(&mut self, file: FileContent) -> FileId {
        let id = hex_prefix(digest_of(&file), FILE_ID_CHARS);
        self.0.insert(id.clone(), file);
        id
    }

    pub(super) fn add(&mut self, content: Content) -> Files {
        content
            .into_iter()
            .map(|(key, file)| (key, self.add_file(file)))
            .collect()
    }

    pub(super) fn get(&self, id: Option<&FileId>) -> Option<&FileContent> {
        self.0.get(id?)
    }

    pub(super) fn text(&self, id: Option<&FileId>) -> Option<&str> {
        match self.get(id)? {
            FileContent::Text(text) => Some(text),
            FileContent::Binary(_) => None,
        }
    }

    pub(super) fn copy_from(&mut self, other: &Self, id: &FileId) {
        self.0.extend(other.0.get(id).map(|file| (id.clone(), file.clone())));
    }

    /// Returns `None` unless both are known texts.
    pub(super) fn to_patch(&self, id: &FileId, base: &FileId) -> Option<Patch> {
        let old: Vec<_> = self.text(Some(base))?.split_inclusive('\n').collect();
        let new: Vec<_> = self.text(Some(id))?.split_inclusive('\n').collect();
        let mut hunks = Vec::new();
        for hunk in diff_lines(&old, &new) {
            hunks.push((hunk.old, new.get(hunk.new)?.concat()));
        }
        let base = base.clone();
        Some(Patch { base, hunks })
    }

    /// Adds the text of `patch`. Returns false if its base is not known.
    pub(super) fn add_patched(&mut self, patch: &Patch) -> bool {
        let text = self.text(Some(&patch.base)).and_then(|base| patch.apply(base));
        text.map(|text| self.add_file(FileContent::Text(text))).is_some()
    }

    pub(super) fn content(&self, files: &Files) -> Content {
        let known = files.iter().filter_map(|(key, id)| Some((key, self.0.get(id)?)));
        known.map(|(key, file)| (key.clone(), file.clone())).collect()
    }

    /// Makes `edit` in `target`. A file that is not known replaces none.
    pub(super) fn merge(&mut self, edit: &Edit, target: &Files, winner: Winner) -> Merged {
        let mut merged = Merged {
            files: target.clone(),
            conflicts: Vec::new(),
        };
        for (key, change) in edit {
            let (file, is_conflict) = self.merge_file(key, change, target.get(key), winner);
            if file.iter().all(|id| self.0.contains_key(id)) {
                set_file(&mut merged.files, key, file.as_ref());
            }
            merged.conflicts.extend(is_conflict.then(|| key.clone()));
        }
        merged
    }

    /// Quotes the lines of `key` that `loser` has changed since `base`, and that `merged` lacks.
    pub(super) fn describe_loss(&self, key: &str, [base, loser, merged]: [&Files; 3]) -> String {
        let [base, loser, merged] = [base, loser, merged].map(|files| self.text(files.get(key)).unwrap_or_default());
        describe_lost_lines(base, loser, merged)
    }

    /// Returns the merged file, and whether there was a conflict.
    fn merge_file(
        &mut self,
        key: &str,
        change: &Change,
        target: Option<&FileId>,
        winner: Winner,
    ) -> (Option<FileId>, bool) {
        let (before, after) = (change.before.as_ref(), change.after.as_ref());
        if target == before || target == after {
            return (after.cloned(), false);
        }
        let (winning, losing) = match winner {
            Winner::Edit => (after, target),
            Winner::Target => (target, after),
        };
        let [Some(base), Some(winning_text), Some(losing_text)] = [before, winning, losing].map(|id| self.text(id))
        else {
            return (winning.cloned(), true);
        };
        let merged = merge_for_winner(key, base, winning_text, losing_text);
        (
            Some(self.add_file(FileContent::Text(merged.text))),
            merged.has_conflicts,
        )
    }
}
