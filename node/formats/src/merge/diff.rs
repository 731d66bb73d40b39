//! Compares sequences with Myers' algorithm. Libraries bound it by a clock if at all, whereas admission and the operator
//! must reach the same result, so this one counts steps.

use std::collections::HashMap;
use std::hash::Hash;
use std::ops::Range;

/// Enough for about 2,000 added or removed items that also occur on the other side. The rest cost nothing.
pub(super) const MAX_STEPS: usize = 2_000_000;

/// A part of the old sequence, and what the new one has in its place.
pub(super) struct Block {
    pub(super) old: Range<usize>,
    pub(super) new: Range<usize>,
    /// An equal block has one item.
    pub(super) is_equal: bool,
}

pub(super) fn split_lines(text: &str) -> Vec<&str> {
    text.split_inclusive('\n').collect()
}

/// Merges something that has no parts.
pub(super) fn pick_changed<T: Copy + PartialEq>([base, winner, other]: [T; 3]) -> T {
    if winner == base { other } else { winner }
}

/// Divides both sequences into blocks, with as many equal ones as possible. Returns `None` if that takes too long.
pub(super) fn compare_within<T: Eq + Hash>(old: &[T], new: &[T], steps: usize) -> Option<Vec<Block>> {
    let ids: HashMap<&T, usize> = old.iter().zip(0..).collect();
    let shared = new
        .iter()
        .enumerate()
        .filter_map(|(index, item)| Some((index, *ids.get(item)?)));
    let (new_indexes, new_ids): (Vec<usize>, Vec<usize>) = shared.unzip();
    let mut is_shared = vec![false; old.len()];
    for id in &new_ids {
        is_shared[*id] = true;
    }
    let shared = old
        .iter()
        .map(|item| ids[item])
        .enumerate()
        .filter(|(_, id)| is_shared[*id]);
    let (old_indexes, old_ids): (Vec<usize>, Vec<usize>) = shared.unzip();

    let pairs = longest_common(&old_ids, &new_ids, steps)?.into_iter();
    let pairs = pairs.map(|(left, right)| (old_indexes[left], new_indexes[right]));
    let mut blocks = Vec::new();
    let mut next = (0, 0);
    for (left, right) in pairs.chain([(old.len(), new.len())]) {
        if next != (left, right) {
            blocks.push(Block {
                old: next.0..left,
                new: next.1..right,
                is_equal: false,
            });
        }
        next = (left + 1, right + 1);
        if left < old.len() {
            blocks.push(Block {
                old: left..next.0,
                new: right..next.1,
                is_equal: true,
            });
        }
    }
    Some(blocks)
}

fn longest_common(old: &[usize], new: &[usize], mut budget: usize) -> Option<Vec<(usize, usize)>> {
    // `rows[edits][removals]` is how far into `old` a path gets with that many edits, of which that many are removals.
    let mut rows: Vec<Vec<usize>> = Vec::new();
    loop {
        let edits = rows.len();
        let mut row = Vec::with_capacity(edits + 1);
        for removals in 0..=edits {
            let (start, _) = extend_path(&rows, removals);
            let (mut left, mut right) = (start, start + edits - 2 * removals);
            while left < old.len() && old.get(left) == new.get(right) {
                left += 1;
                right += 1;
            }
            budget = budget.checked_sub(1 + left - start)?;
            row.push(left);
            if left >= old.len() && right >= new.len() {
                rows.push(row);
                return Some(trace_back(rows, removals));
            }
        }
        rows.push(row);
    }
}

/// Returns where in `old` the best path is after one more edit, and how many removals it had before.
fn extend_path(rows: &[Vec<usize>], removals: usize) -> (usize, usize) {
    let Some(row) = rows.last() else {
        return (0, 0);
    };
    let by_adding = row.get(removals).map(|reached| (*reached, removals));
    let by_removing = removals.checked_sub(1).map(|fewer| (row[fewer] + 1, fewer));
    by_adding.max(by_removing).unwrap_or_default()
}

fn trace_back(mut rows: Vec<Vec<usize>>, mut removals: usize) -> Vec<(usize, usize)> {
    let mut pairs = Vec::new();
    while let Some(row) = rows.pop() {
        let (start, before) = extend_path(&rows, removals);
        pairs.extend(
            (start..row[removals])
                .rev()
                .map(|left| (left, left + rows.len() - 2 * removals)),
        );
        removals = before;
    }
    pairs.reverse();
    pairs
}
