//! The three-way merge that leaves conflicts to a person. As in Git, edits conflict unless an unchanged line separates them.

use std::ops::Range;

use confman_api::merge::{CONFLICT_END, CONFLICT_MIDDLE, CONFLICT_START};

use super::MergedLines;
use super::diff::{pick_changed, split_lines};
use super::hunks::{Hunk, diff_lines};

/// Returns `base` with the edits of both sides, and with conflict markers where they disagree.
pub fn merge_with_markers(base: &str, ours: &str, theirs: &str) -> MergedLines {
    let base = split_lines(base);
    let sides = [ours, theirs].map(|text| {
        let lines = split_lines(text);
        let hunks = diff_lines(&base, &lines);
        Side { lines, hunks }
    });
    let (mut text, mut has_conflicts, mut next) = (String::new(), false, 0);
    for region in changed_regions(&sides) {
        text += &base[next..region.start].concat();
        next = region.end;
        let [ours, theirs] = sides.each_ref().map(|side| side.text_of(&region));
        let original = base[region].concat();
        if ours == theirs || original == ours || original == theirs {
            text.push_str(pick_changed([original.as_str(), ours.as_str(), theirs.as_str()]));
            continue;
        }
        has_conflicts = true;
        for part in [
            CONFLICT_START,
            ours.as_str(),
            CONFLICT_MIDDLE,
            theirs.as_str(),
            CONFLICT_END,
        ] {
            text.push_str(part);
            if !text.ends_with('\n') {
                text.push('\n');
            }
        }
    }
    text += &base[next..].concat();
    MergedLines { text, has_conflicts }
}

struct Side<'t> {
    lines: Vec<&'t str>,
    hunks: Vec<Hunk>,
}

impl Side<'_> {
    /// Returns what this side has in place of a changed `region` of the base.
    fn text_of(&self, region: &Range<usize>) -> String {
        let position = |line: usize, passed: usize| {
            self.hunks[..passed]
                .last()
                .map_or(line, |hunk| hunk.new.end + line - hunk.old.end)
        };
        let before = self.hunks.partition_point(|hunk| hunk.old.end < region.start);
        let through = self.hunks.partition_point(|hunk| hunk.old.end <= region.end);
        self.lines[position(region.start, before)..position(region.end, through)].concat()
    }
}

/// Joins the hunks of both sides that overlap or touch in the base.
fn changed_regions(sides: &[Side<'_>]) -> Vec<Range<usize>> {
    let mut hunks: Vec<_> = sides.iter().flat_map(|side| &side.hunks).collect();
    hunks.sort_by_key(|hunk| hunk.old.start);
    let mut regions: Vec<Range<usize>> = Vec::new();
    for hunk in hunks {
        if let Some(last) = regions.last_mut().filter(|last| hunk.old.start <= last.end) {
            last.end = last.end.max(hunk.old.end);
        } else {
            regions.push(hunk.old.clone());
        }
    }
    regions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn separate_edits_merge_and_touching_ones_are_marked() {
        let file = |letters: &str| {
            let lines: String = letters.chars().flat_map(|letter| [letter, '\n']).collect();
            lines
                .replace('<', CONFLICT_START)
                .replace('=', CONFLICT_MIDDLE)
                .replace('>', CONFLICT_END)
        };
        for [base, ours, theirs, expected] in [
            ["abc", "Abc", "abC", "AbC"],
            ["abc", "Abc", "aBc", "<Ab=aB>c"],
            ["abc", "ac", "aBc", "a<=B>c"],
            ["ab", "axb", "ayb", "a<x=y>b"],
            ["abxxc", "Abxxxc", "abxxxc", "Abxxxc"],
            ["xxxxx", "Axxxx", "xxBxx", "AxBxx"],
        ] {
            let merged = merge_with_markers(&file(base), &file(ours), &file(theirs));
            assert_eq!(merged.text, file(expected));
            assert_eq!(merged.has_conflicts, expected.contains('<'));
        }
    }
}
