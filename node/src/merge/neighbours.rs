//! Resolves the conflicts of a three-way merge in which the two sides changed only neighbouring lines. Lines are
//! located by position, because another environment can have the same line in another section.

use std::collections::{BTreeMap, BTreeSet};

use diffy::{DiffOptions, Line, Patch};

use super::words::has_words_of_change;

/// What happens if both sides give one setting a new value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum SameSetting {
    Conflicts,
    /// Their side takes a change back. Our value stays, unless it still has part of that change.
    KeepsOurs,
}

/// Replaces the base's lines from `start` up to `end`.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Replacement<'t> {
    start: usize,
    end: usize,
    lines: Vec<&'t str>,
}

impl Replacement<'_> {
    fn keeps_length(&self) -> bool {
        self.end - self.start == self.lines.len()
    }

    /// Returns whether this replaces one line of `base`, and keeps the name of its setting.
    fn is_same_setting(&self, base: &[&str]) -> bool {
        let ([old], [new]) = (&base[self.start..self.end], self.lines.as_slice()) else {
            return false;
        };
        setting_name(old).is_some() && setting_name(old) == setting_name(new)
    }

    /// If both add or remove lines at one place, it is not clear what belongs where.
    fn conflicts_with(&self, next: &Self) -> bool {
        next.start < self.end || (next.start == self.end && !self.keeps_length() && !next.keeps_length())
    }
}

/// Returns `base` with every change of both sides, or `None` if two of them overlap.
pub(super) fn merge(base: &str, ours: &str, theirs: &str, same_setting: SameSetting) -> Option<String> {
    // With this much context, a single hunk has every line.
    let mut options = DiffOptions::new();
    options.set_context_len(base.len());
    let [ours, theirs] = [ours, theirs].map(|edited| options.create_patch(base, edited));
    let mut lines: Vec<&str> = base.split_inclusive('\n').collect();
    let mut all = replacements(&ours);
    let mut others = replacements(&theirs);
    if same_setting == SameSetting::KeepsOurs {
        let changed = changed_settings(&lines, &all);
        others.retain(|other| {
            let our_line = changed.get(&other.start).filter(|_| other.is_same_setting(&lines));
            our_line.is_none_or(|our_line| has_words_of_change(&other.lines.concat(), lines[other.start], our_line))
        });
    }
    all.extend(others);
    all.sort();
    all.dedup();
    if all
        .iter()
        .zip(all.iter().skip(1))
        .any(|(first, next)| first.conflicts_with(next))
    {
        return None;
    }
    for replacement in all.into_iter().rev() {
        lines.splice(replacement.start..replacement.end, replacement.lines);
    }
    let are_separate = lines.iter().rev().skip(1).all(|line| line.ends_with('\n'));
    are_separate.then(|| lines.concat())
}

/// Returns the first word of a line such as `pool: 5`, `pool=5` or `pool 5;`.
fn setting_name(line: &str) -> Option<&str> {
    let (name, _) = line.trim().split_once([':', '=', ' ', '\t'])?;
    name.contains(char::is_alphanumeric).then_some(name)
}

/// Maps the lines of `base` whose value is gone after `edits` to their new text. A value remains in a line that was moved,
/// indented or extended.
fn changed_settings(base: &[&str], edits: &[Replacement<'_>]) -> BTreeMap<usize, String> {
    let written: BTreeSet<&str> = edits
        .iter()
        .flat_map(|edit| &edit.lines)
        .map(|line| line.trim())
        .collect();
    let mut changed = BTreeMap::new();
    for edit in edits.iter().filter(|edit| edit.is_same_setting(base)) {
        let old = base[edit.start].trim();
        if !(written.contains(old) || edit.lines.iter().any(|new| new.contains(old))) {
            changed.insert(edit.start, edit.lines.concat());
        }
    }
    changed
}

/// Lists the changes in `patch`, line by line where their number stays the same.
fn replacements<'t>(patch: &'t Patch<'_, str>) -> Vec<Replacement<'t>> {
    let mut blocks = Vec::new();
    let mut open = Replacement::default();
    for hunk in patch.hunks() {
        for line in hunk.lines() {
            match *line {
                Line::Delete(_) => open.end += 1,
                Line::Insert(text) => open.lines.push(text),
                Line::Context(_) => {
                    let start = open.end + 1;
                    blocks.push(open);
                    open = Replacement {
                        start,
                        end: start,
                        lines: Vec::new(),
                    };
                }
            }
        }
    }
    blocks.push(open);
    let mut found = Vec::new();
    for block in blocks {
        if block.keeps_length() {
            for (start, line) in (block.start..block.end).zip(block.lines) {
                found.push(Replacement {
                    start,
                    end: start + 1,
                    lines: vec![line],
                });
            }
        } else {
            found.push(block);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::{SameSetting, merge};

    #[test]
    fn neighbours_merge_and_overlaps_conflict() {
        for (ours, theirs, expected) in [
            ("a\nB\n", "A\nb\n", Some("A\nB\n")),
            ("a\nB\n", "A\nB\n", Some("A\nB\n")),
            ("a\nnew\nb\n", "A\nb\n", Some("A\nnew\nb\n")),
            ("a\n", "A\nb\n", Some("A\n")),
            ("x\nB\n", "A\nb\n", None),
            ("a\nx\nb\n", "a\ny\nb\n", None),
            ("a\nb\nc\n", "a\n", None),
            ("a\nb\nc\n", "a\nb", None),
        ] {
            assert_eq!(
                merge("a\nb\n", ours, theirs, SameSetting::Conflicts).as_deref(),
                expected,
                "{ours:?} {theirs:?}"
            );
        }
    }
}
