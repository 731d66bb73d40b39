//! Tells which edits of one version a later version lacks.
//!
//! There are three versions: `base`, `edited` and `later`. An added line is lost if `later` lacks it, and a removal is
//! lost if `later` has the line again. For example, if `edited` removes `debug: true`, a `later` with `debug: false` in
//! that position has lost the removal too, since the line starts with the same word.

use std::collections::BTreeSet;

use super::hunks::{Hunk, diff_lines};

const MAX_QUOTED_LINES: usize = 3;
const MAX_QUOTED_CHARS: usize = 60;

/// Quotes the edits from `base` to `loser` that `merged` lacks, as in `"pool: 50", the removal of "debug: true"`.
pub fn describe_lost_lines(base: &str, loser: &str, merged: &str) -> String {
    let [base, loser, merged] = [base, loser, merged].map(|text| text.lines().collect::<Vec<_>>());
    let mut lost = Comparison::new([&base, &loser, &merged]).losses();
    lost.retain(|(_, line)| !line.trim().is_empty());
    let mut quotes = Vec::new();
    for (loss, line) in lost.iter().take(MAX_QUOTED_LINES) {
        let start: String = line.trim().chars().take(MAX_QUOTED_CHARS).collect();
        quotes.push(match loss {
            Loss::Addition => format!("{start:?}"),
            Loss::Removal => format!("the removal of {start:?}"),
        });
    }
    if lost.len() > MAX_QUOTED_LINES {
        quotes.push(format!("and {} more", lost.len() - MAX_QUOTED_LINES));
    }
    quotes.join(", ")
}

/// Returns whether the last of `versions` has all edits from the first to the second. Among repeated lines, its own diff
/// from the first may not show them.
pub(super) fn has_all_edits(versions: [&[&str]; 3]) -> bool {
    let comparison = Comparison::new(versions);
    let edits_removed_line = comparison
        .later_edits
        .iter()
        .any(|hunk| !comparison.edits_of_removed(hunk).is_empty());
    let has_no_loss = || !comparison.moves_lines() && comparison.losses().is_empty();
    !edits_removed_line && (comparison.is_shortest_way() || has_no_loss())
}

enum Loss {
    Addition,
    Removal,
}

struct Comparison<'c, 't> {
    base: &'c [&'t str],
    edited: &'c [&'t str],
    later: &'c [&'t str],
    edits: Vec<Hunk>,
    later_edits: Vec<Hunk>,
    removed: BTreeSet<&'t str>,
}

impl<'c, 't> Comparison<'c, 't> {
    fn new([base, edited, later]: [&'c [&'t str]; 3]) -> Self {
        let edits = diff_lines(base, edited);
        Self {
            removed: edits.iter().flat_map(|hunk| &base[hunk.old.clone()]).copied().collect(),
            later_edits: diff_lines(edited, later),
            base,
            edited,
            later,
            edits,
        }
    }

    fn added_positions(&self) -> impl Iterator<Item = usize> {
        self.edits.iter().flat_map(|hunk| hunk.new.clone())
    }

    fn losses(&self) -> Vec<(Loss, &'t str)> {
        let added: BTreeSet<_> = self.added_positions().collect();
        let mut losses = Vec::new();
        for hunk in &self.later_edits {
            let gone: Vec<_> = hunk.old.clone().filter(|position| added.contains(position)).collect();
            if gone.is_empty() {
                let mut back = self.edits_of_removed(hunk);
                if back.is_empty() {
                    back.extend(
                        self.later[hunk.new.clone()]
                            .iter()
                            .filter(|line| self.removed.contains(*line)),
                    );
                }
                losses.extend(back.into_iter().map(|line| (Loss::Removal, line)));
            }
            losses.extend(gone.into_iter().map(|position| (Loss::Addition, self.edited[position])));
        }
        losses
    }

    /// Lists the removed lines in whose position the `later` edit writes a line with the same first word.
    fn edits_of_removed(&self, later: &Hunk) -> Vec<&'t str> {
        let first_word = |line: &'t str| {
            line.trim()
                .split([' ', '\t', '=', ':'])
                .next()
                .filter(|it| !it.is_empty())
        };
        let words: BTreeSet<_> = self.later[later.new.clone()]
            .iter()
            .copied()
            .filter_map(first_word)
            .collect();
        let from = self.edits.partition_point(|edit| edit.new.end < later.old.start);
        let touched = self.edits[from..]
            .iter()
            .take_while(|edit| edit.new.start <= later.old.end);
        let removals = touched.filter(|edit| edit.new.is_empty());
        let lines = removals.flat_map(|edit| &self.base[edit.old.clone()]).copied();
        lines
            .filter(|line| first_word(line).is_some_and(|word| words.contains(word)))
            .collect()
    }

    /// A diff can show the undoing of a move as a move of other lines.
    fn moves_lines(&self) -> bool {
        self.added_positions()
            .any(|position| self.removed.contains(self.edited[position]))
    }

    /// Returns whether going from `base` through `edited` to `later` changes no more lines than going there directly.
    /// If so, `later` has taken back none of the edits.
    fn is_shortest_way(&self) -> bool {
        let length = |hunks: &[Hunk]| hunks.iter().map(|hunk| hunk.old.len() + hunk.new.len()).sum::<usize>();
        length(&self.edits) + length(&self.later_edits) == length(&diff_lines(self.base, self.later))
    }
}
