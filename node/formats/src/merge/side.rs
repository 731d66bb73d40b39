//! One version of a file in a merge, and its edits.
//!
//! A three-way merge has three of these: the base, our side and their side. A `Hunk` is a range of lines in the base
//! (`old`) with the range that replaces it in this side (`new`). The key of a line identifies its setting, regardless
//! of the value. Finer edits conflict less: if we change one of two adjacent settings and they change the other, both
//! apply.

use std::ops::Range;

use confman_core::places::{LineKey, Settings};

use super::diff::split_lines;
use super::hunks::{Hunk, diff_lines};

pub(super) struct Side<'t> {
    pub(super) lines: Vec<&'t str>,
    pub(super) settings: Settings,
}

impl<'t> Side<'t> {
    pub(super) fn read(file_name: &str, text: &'t str) -> Self {
        Self {
            lines: split_lines(text),
            settings: Settings::of(file_name, text),
        }
    }

    /// Returns the key of each of these lines, counted from 0. The lines `port: 80` and `port: 81` of one setting have
    /// the same key, so a diff of keys pairs them.
    pub(super) fn keys(&self, lines: Range<usize>) -> Vec<LineKey> {
        let key = |index: usize| self.settings.key_of_line(index + 1, self.lines[index]);
        lines.map(key).collect()
    }

    /// Splits the edits within `whole` as finely as possible, by pairing the lines of each setting with those in `base`.
    pub(super) fn split_edits(&self, base: &Self, whole: &Hunk) -> Vec<Hunk> {
        let keys = [base.keys(whole.old.clone()), self.keys(whole.new.clone())];
        let [old, new] = keys
            .each_ref()
            .map(|side| side.iter().map(|key| key.text.as_str()).collect::<Vec<_>>());
        // An empty last hunk makes the loop handle the lines after the last real one.
        let end = Hunk {
            old: old.len()..old.len(),
            new: new.len()..new.len(),
        };
        let (mut edits, mut next) = (Vec::new(), (0, 0));
        for hunk in diff_lines(&old, &new).into_iter().chain([end]) {
            // The lines between two hunks have equal keys, but may have other values. Pairs that are equal as text are
            // filtered out at the end.
            edits.extend(line_by_line(next.0..hunk.old.start, next.1));
            next = (hunk.old.end, hunk.new.end);
            let has_no_block = keys[0][hunk.old.clone()]
                .iter()
                .all(|key| key.has_place && !key.opens_block);
            // Where keys differ, as many new lines as old ones are paired in order, and removed settings go one by one.
            // Anything else stays one edit, such as the removal of a block, which must not apply in part.
            if hunk.old.len() == hunk.new.len() {
                edits.extend(line_by_line(hunk.old, hunk.new.start));
            } else if hunk.new.is_empty() && has_no_block {
                edits.extend(hunk.old.map(|line| Hunk {
                    old: line..line + 1,
                    new: hunk.new.clone(),
                }));
            } else {
                edits.push(hunk);
            }
        }
        let edits = edits
            .into_iter()
            .map(|edit| edit.shifted(whole.old.start, whole.new.start));
        edits
            .filter(|edit| base.lines[edit.old.clone()] != self.lines[edit.new.clone()])
            .collect()
    }

    /// Returns whether a line can be a heading that the outline misses: an opening tag, or a section of OpenSSH.
    pub(super) fn may_be_heading(&self, index: usize) -> bool {
        let line = self.lines[index].trim();
        let is_opening_tag = line.starts_with('<') && !line.contains("</") && !line.ends_with("/>");
        is_opening_tag || line.starts_with("Host ") || line.starts_with("Match ")
    }
}

fn line_by_line(old: Range<usize>, new_start: usize) -> impl Iterator<Item = Hunk> {
    old.zip(new_start..).map(|(old, new)| Hunk {
        old: old..old + 1,
        new: new..new + 1,
    })
}
