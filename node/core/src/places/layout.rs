//! Compares versions as plain text, for whatever the outline does not record: whitespace, punctuation and comments.
//!
//! A text is taken as its lines and its pairs of neighbouring lines. That shows their order too, and needs no diff.
//!
//! `sides` are always the text before a change, after it, and in a later version. For example, a change deletes a
//! closing brace, which alters no setting. A later version that still lacks the brace keeps the change, and one that
//! has it again drops it.

use std::collections::BTreeMap;

use super::fate::{Fate, tally};
use super::place::PathId;

#[derive(Clone, Copy)]
pub(super) struct Line {
    exact: PathId,
    /// Without the whitespace around it.
    pub(super) trimmed: PathId,
    is_blank: bool,
    /// How many brackets it opens, and how many it closes.
    brackets: [usize; 2],
}

/// A text that ends in a newline has a blank line after it.
pub(super) fn read_lines(text: &str) -> Vec<Line> {
    let line = |text: &str| Line {
        exact: PathId::ROOT.join(text),
        trimmed: PathId::ROOT.join(text.trim()),
        is_blank: text.trim().is_empty(),
        brackets: [['{', '['], ['}', ']']].map(|brackets| text.matches(brackets).count()),
    };
    text.split('\n').map(line).collect()
}

/// How often a line or a pair of lines occurs before a change, after it, and later.
type Counts = [usize; 3];

/// The fate of all that differs between the first two of `sides`.
pub(super) fn fate(sides: [&[Line]; 3]) -> Fate {
    let changed = count_changes(sides);
    if has_change(&changed, sides) {
        Fate::Kept
    } else if changed.iter().all(|[was, became, is]| became >= was || is >= was) {
        Fate::Dropped
    } else {
        Fate::Edited
    }
}

/// Returns whether the last of `sides` has a line or pair that the change introduced, or else all of the change.
pub(super) fn keeps(sides: [&[Line]; 3]) -> bool {
    has_change(&count_changes(sides), sides)
}

/// Counts the lines and pairs that differ between the first two of `sides`.
fn count_changes(sides: [&[Line]; 3]) -> Vec<Counts> {
    let all = count_lines(sides).into_values().chain(count_pairs(sides).into_values());
    all.filter(|[was, became, _]| was != became).collect()
}

/// Returns whether the later text has the change: it has a line or pair that the change introduced, has the same
/// unbalanced brackets, or agrees with the change on every `changed` line and pair.
fn has_change(changed: &[Counts], sides: [&[Line]; 3]) -> bool {
    let has_new_text = changed.iter().any(|&[was, _, is]| was == 0 && is > 0);
    // A new block can make up for the lines of a missing bracket, but not for the balance.
    let [was, became, is] = sides.map(bracket_balance);
    let is_unbalanced = was == 0 && became != 0 && is == became;
    has_new_text || is_unbalanced || (!changed.is_empty() && changed.iter().all(|[_, became, is]| is == became))
}

/// Returns whether the last of `sides` corrects only lines of the change, or adds a few beside them.
///
/// It must keep every line that the change left alone, differ in no more lines than the change did (two are always
/// allowed), and break up a pair of neighbours that the change created.
pub(super) fn corrects(sides: [&[Line]; 3]) -> bool {
    let filled = sides.map(|side| side.iter().copied().filter(|line| !line.is_blank).collect::<Vec<_>>());
    let sides = filled.each_ref().map(Vec::as_slice);
    let (mut changed, mut corrected) = (0, 0);
    for [was, became, is] in count_lines(sides).into_values() {
        if is < was.min(became) {
            return false;
        }
        changed += was.abs_diff(became);
        corrected += became.abs_diff(is);
    }
    let mut pairs = count_pairs(sides).into_values();
    // Replacing one line removes one and adds one.
    (1..=changed.max(2)).contains(&corrected) && pairs.any(|[was, became, is]| became > was.max(is))
}

/// Returns whether the change only has other whitespace around lines, and the last of `sides` has the original lines.
pub(super) fn restores_whitespace(sides: [&[Line]; 3]) -> bool {
    let [before, after, _] = sides.map(|side| side.iter().map(|line| line.trimmed));
    let is_restored = |[was, became, is]: Counts| was == became || is == was;
    before.eq(after) && count_lines(sides).into_values().all(is_restored) && !keeps(sides)
}

fn bracket_balance(lines: &[Line]) -> usize {
    let [opened, closed] = [0, 1].map(|kind| lines.iter().map(|line| line.brackets[kind]).sum::<usize>());
    opened.wrapping_sub(closed)
}

/// A blank line says nothing without its neighbours.
fn count_lines(sides: [&[Line]; 3]) -> BTreeMap<PathId, Counts> {
    tally(sides.map(|side| side.iter().filter(|line| !line.is_blank).map(|line| line.exact)))
}

/// `None` stands for the start or the end of the text.
fn count_pairs(sides: [&[Line]; 3]) -> BTreeMap<[Option<PathId>; 2], Counts> {
    tally(sides.map(|side| {
        let lines = || side.iter().map(|line| Some(line.exact));
        std::iter::once(None)
            .chain(lines())
            .zip(lines().chain([None]))
            .map(<[_; 2]>::from)
    }))
}
