//! A line diff that always has an answer, in `n log n` time. If the shortest one is too costly to find, the texts are cut
//! at lines that both have once, as in a patience diff, and each piece gets steps in proportion to its length.

use std::collections::HashMap;
use std::iter::successors;
use std::ops::Range;

use super::diff::{Block, MAX_STEPS, compare_within};

const STEPS_PER_LINE: usize = 16;

/// A run of old lines and the new ones in their place, counted from 0. One of the two can be empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hunk {
    pub old: Range<usize>,
    pub new: Range<usize>,
}

impl Hunk {
    pub(super) fn shifted(&self, in_old: usize, in_new: usize) -> Self {
        Self {
            old: self.old.start + in_old..self.old.end + in_old,
            new: self.new.start + in_new..self.new.end + in_new,
        }
    }
}

/// Lists what differs, in order. At least one equal line separates two hunks.
pub fn diff_lines(old: &[&str], new: &[&str]) -> Vec<Hunk> {
    let texts = Texts { old, new };
    let whole = texts.trim(0..old.len(), 0..new.len());
    let hunks = texts
        .shortest(&whole, MAX_STEPS)
        .unwrap_or_else(|| texts.piecewise(&whole));
    texts.align(&hunks)
}

struct Texts<'t> {
    old: &'t [&'t str],
    new: &'t [&'t str],
}

impl Texts<'_> {
    /// Leaves out the equal lines at both ends.
    fn trim(&self, mut old: Range<usize>, mut new: Range<usize>) -> Hunk {
        while !old.is_empty() && !new.is_empty() && self.old[old.start] == self.new[new.start] {
            old.start += 1;
            new.start += 1;
        }
        while !old.is_empty() && !new.is_empty() && self.old[old.end - 1] == self.new[new.end - 1] {
            old.end -= 1;
            new.end -= 1;
        }
        Hunk { old, new }
    }

    fn shortest(&self, piece: &Hunk, steps: usize) -> Option<Vec<Hunk>> {
        let blocks = compare_within(&self.old[piece.old.clone()], &self.new[piece.new.clone()], steps)?;
        let changed = blocks.into_iter().filter(|block| !block.is_equal);
        let hunks = changed.map(|Block { old, new, .. }| Hunk { old, new }.shifted(piece.old.start, piece.new.start));
        Some(hunks.collect())
    }

    fn piecewise(&self, whole: &Hunk) -> Vec<Hunk> {
        let anchors = longest_rising(&self.unique_pairs(whole));
        let mut hunks = Vec::new();
        let mut next = (whole.old.start, whole.new.start);
        for (old, new) in anchors.into_iter().chain([(whole.old.end, whole.new.end)]) {
            let piece = self.trim(next.0..old, next.1..new);
            let steps = MAX_STEPS.min(STEPS_PER_LINE * (piece.old.len() + piece.new.len()));
            if steps > 0 {
                hunks.extend(self.shortest(&piece, steps).unwrap_or_else(|| vec![piece]));
            }
            next = (old + 1, new + 1);
        }
        hunks
    }

    /// Returns both positions of each line that either side of `piece` has once, in the old order.
    fn unique_pairs(&self, piece: &Hunk) -> Vec<(usize, usize)> {
        let in_old = unique_positions(self.old, piece.old.clone());
        let in_new = unique_positions(self.new, piece.new.clone());
        let lines = self.old[piece.old.clone()].iter();
        lines.filter_map(|line| in_old[line].zip(*in_new.get(line)?)).collect()
    }

    /// Among repeated lines, a hunk has several possible positions. It joins the previous one if it can, and otherwise
    /// takes the last, so that a merge recognises an edit that both sides made.
    fn align(&self, hunks: &[Hunk]) -> Vec<Hunk> {
        let mut aligned: Vec<Hunk> = Vec::new();
        for (index, mut hunk) in hunks.iter().cloned().enumerate() {
            if let Some(previous) = aligned.pop_if(|previous| self.can_move_up(&hunk, previous.old.end)) {
                hunk.old = previous.old.start..previous.old.end + hunk.old.len();
                hunk.new = previous.new.start..previous.new.end + hunk.new.len();
            }
            let limit = hunks.get(index + 1).map_or(self.old.len(), |next| next.old.start);
            while hunk.old.end < limit && self.has_equal_ends(&hunk, 0) {
                hunk = hunk.shifted(1, 1);
            }
            aligned.push(hunk);
        }
        aligned
    }

    fn can_move_up(&self, hunk: &Hunk, old_start: usize) -> bool {
        (1..=hunk.old.start - old_start).all(|up| self.has_equal_ends(hunk, up))
    }

    /// Returns whether `hunk`, moved `up` lines, begins with the line that follows it.
    fn has_equal_ends(&self, hunk: &Hunk, up: usize) -> bool {
        self.old[hunk.old.start - up] == self.old[hunk.old.end - up]
            && self.new[hunk.new.start - up] == self.new[hunk.new.end - up]
    }
}

/// Maps each line in `range` to its position, or to `None` if it repeats.
fn unique_positions<'t>(lines: &[&'t str], range: Range<usize>) -> HashMap<&'t str, Option<usize>> {
    let mut positions = HashMap::new();
    for (line, index) in lines[range.clone()].iter().zip(range) {
        positions
            .entry(*line)
            .and_modify(|position| *position = None)
            .or_insert(Some(index));
    }
    positions
}

/// Keeps as many of `pairs` as possible such that their second members rise.
fn longest_rising(pairs: &[(usize, usize)]) -> Vec<(usize, usize)> {
    // `ends[n]` is the pair with the lowest second member that ends a chain of `n + 1`.
    let mut ends: Vec<usize> = Vec::new();
    let mut previous = Vec::with_capacity(pairs.len());
    for (index, pair) in pairs.iter().enumerate() {
        let length = ends.partition_point(|end| pairs[*end].1 < pair.1);
        previous.push(ends[..length].last().copied());
        if let Some(end) = ends.get_mut(length) {
            *end = index;
        } else {
            ends.push(index);
        }
    }
    let indexes = successors(ends.last().copied(), |index| previous[*index]);
    let mut chain: Vec<_> = indexes.map(|index| pairs[index]).collect();
    chain.reverse();
    chain
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::proptest;
    use proptest::sample::select;

    use super::*;

    const LINES: &[&str] = &["a", "a", "a", "b", "b", "c", "d", "e"];

    fn assert_transforms(old: &[&str], new: &[&str], hunks: &[Hunk]) {
        let mut next = (0, 0);
        for hunk in hunks {
            assert_eq!(old[next.0..hunk.old.start], new[next.1..hunk.new.start]);
            next = (hunk.old.end, hunk.new.end);
        }
        assert_eq!(old[next.0..], new[next.1..]);
        assert!(hunks.is_sorted_by(|one, later| one.old.end < later.old.start));
    }

    proptest! {
        #[test]
        fn hunks_hold_every_difference(old in vec(select(LINES), 0..14), new in vec(select(LINES), 0..14)) {
            assert_transforms(&old, &new, &diff_lines(&old, &new));
            let texts = Texts { old: &old, new: &new };
            let whole = texts.trim(0..old.len(), 0..new.len());
            assert_transforms(&old, &new, &texts.align(&texts.piecewise(&whole)));
        }
    }

    #[test]
    fn small_edit_is_found_beside_one_that_exhausts_the_steps() {
        let numbers: Vec<_> = (0..50_000).map(|number| number.to_string()).collect();
        let old: Vec<_> = numbers.iter().map(String::as_str).collect();
        let mut new = old.clone();
        new[4] = "edited";
        new[10_000..].reverse();
        let hunks = diff_lines(&old, &new);
        assert_eq!(hunks[0], Hunk { old: 4..5, new: 4..5 });
        assert_transforms(&old, &new, &hunks);
    }
}
