//! Applies the edits of two sides only if nothing about them is in doubt. Lines are located by position, because another
//! environment can have the same line in another section.

use std::collections::{BTreeMap, BTreeSet};

use super::diff::{compare, split_lines};
use super::outline::first_word;

/// Replaces the base's lines from `start` up to `end`.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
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
        first_word(old).is_some() && first_word(old) == first_word(new)
    }

    /// If both add or remove lines at one place, it is not clear what belongs where.
    fn conflicts_with(&self, next: &Self) -> bool {
        next.start < self.end || (next.start == self.end && !self.keeps_length() && !next.keeps_length())
    }
}

/// Returns `base` with every change of both sides, or `None` if two of them overlap.
///
/// If both give one setting a new value, `keeps_ours` gets the three lines in the same order, and can let ours stay.
pub fn try_merge_lines(base: &str, ours: &str, theirs: &str, keeps_ours: impl Fn([&str; 3]) -> bool) -> Option<String> {
    let lines = split_lines(base);
    let mut all = replacements(&lines, ours)?;
    let mut others = replacements(&lines, theirs)?;
    let changed = changed_settings(&lines, &all);
    others.retain(|other| {
        let our_line = changed.get(&other.start).filter(|_| other.is_same_setting(&lines));
        our_line.is_none_or(|our_line| !keeps_ours([lines[other.start], our_line.as_str(), other.lines[0]]))
    });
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
    let (mut merged, mut next) = (Vec::new(), 0);
    for replacement in all {
        merged.extend_from_slice(&lines[next..replacement.start]);
        merged.extend(replacement.lines);
        next = replacement.end;
    }
    merged.extend_from_slice(&lines[next..]);
    let are_separate = merged.iter().rev().skip(1).all(|line| line.ends_with('\n'));
    are_separate.then(|| merged.concat())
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

/// Lists the changes in `edited`, line by line where their number stays the same.
fn replacements<'t>(base: &[&'t str], edited: &'t str) -> Option<Vec<Replacement<'t>>> {
    let edited = split_lines(edited);
    let mut found = Vec::new();
    for block in compare(base, &edited)?.into_iter().filter(|block| !block.is_equal) {
        let block = Replacement {
            start: block.old.start,
            end: block.old.end,
            lines: edited[block.new].to_vec(),
        };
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
    Some(found)
}

#[cfg(test)]
mod tests {
    use super::try_merge_lines;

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
                try_merge_lines("a\nb\n", ours, theirs, |_| false).as_deref(),
                expected,
                "{ours:?} {theirs:?}"
            );
        }
    }
}
