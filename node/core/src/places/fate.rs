//! Compares what one place had before a change, after it, and later.
//!
//! Throughout `places`, `was`, `became` and `is` stand for these three states, often as the number of times that each
//! has some value. A place has several values if it is a list or a repeated directive.

use std::collections::BTreeMap;

use super::place::PathId;

/// What a later value has made of an edit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fate {
    /// The place is as it was before the change.
    Dropped,
    /// It is neither as before nor as after the change. This may be the fix, so it warns and never blocks.
    Edited,
    /// It is as the change left it, or cannot be shown not to be.
    Kept,
}

/// Counts how often each of `sides` has each value.
pub(super) fn tally<T: Ord, const N: usize>(sides: [impl IntoIterator<Item = T>; N]) -> BTreeMap<T, [usize; N]> {
    let mut counts = BTreeMap::new();
    for (side, values) in sides.into_iter().enumerate() {
        for value in values {
            counts.entry(value).or_insert([0; N])[side] += 1;
        }
    }
    counts
}

/// Compares values regardless of their order.
pub(super) fn differ(one: &[String], other: &[String]) -> bool {
    one != other && tally([one, other]).values().any(|[one, other]| one != other)
}

/// The fate of the values that a change added and removed.
///
/// The edit is kept if `later` has a value that the change added, or still lacks one that it removed and has no
/// replacement for it. It is edited if another value stands in its place, and otherwise dropped.
pub(super) fn of_values(before: &[String], after: &[String], later: &[String]) -> Fate {
    // `missing` counts the removed values that have not come back, and `novel` the values that only `later` has.
    let (mut has_added, mut missing, mut novel) = (false, 0, 0);
    for [was, became, is] in tally([before, after, later]).into_values() {
        if became > was && is > was {
            return Fate::Kept;
        }
        has_added |= became > was;
        missing += was.saturating_sub(became.max(is));
        novel += is.saturating_sub(was.max(became));
    }
    // A single setting is replaced by any other value. An entry of a list is not replaced by just any new entry.
    let is_replaced = if before.len() == 1 {
        has_added || novel > 0
    } else {
        has_added && novel >= missing
    };
    if missing > 0 && !is_replaced {
        Fate::Kept
    } else if missing > 0 || (has_added && novel > 0) {
        Fate::Edited
    } else {
        Fate::Dropped
    }
}

/// The fate of a reordering, or `None` if the change reordered nothing.
///
/// It is kept if two neighbours that the change swapped are still in their new order. It is dropped if the entries that
/// `later` still has show the original order again, and otherwise edited.
pub(super) fn of_order(before: &[PathId], after: &[PathId], later: &[PathId]) -> Option<Fate> {
    if before == after || before.len() < 2 {
        return None;
    }
    let [before, after, later] = [before, after, later].map(positions);
    // Equal entries cannot be told apart once one of them has come or gone.
    let is_traceable =
        |(entry, was): &(&PathId, &Vec<usize>)| after.get(*entry).is_some_and(|it| it.len() == was.len());
    // The positions of each entry: after the change, before it, and in `later` if it is still there.
    let mut entries = Vec::new();
    for (entry, was) in before.iter().filter(is_traceable) {
        for (nth, (was, became)) in was.iter().zip(&after[entry]).enumerate() {
            entries.push((*became, *was, later.get(entry).and_then(|it| it.get(nth)).copied()));
        }
    }
    entries.sort_unstable();
    if entries.is_sorted_by_key(|(_, was, _)| *was) {
        return None;
    }
    let mut remaining: Vec<_> = entries
        .into_iter()
        .filter_map(|(_, was, is)| Some((was, is?)))
        .collect();
    let mut swapped = remaining.windows(2).filter(|pair| pair[0].0 > pair[1].0).peekable();
    let is_comparable = swapped.peek().is_some();
    if swapped.any(|pair| pair[0].1 < pair[1].1) {
        return Some(Fate::Kept);
    }
    remaining.sort_unstable();
    let is_restored = is_comparable && remaining.is_sorted_by_key(|(_, is)| *is);
    Some(if is_restored { Fate::Dropped } else { Fate::Edited })
}

fn positions(entries: &[PathId]) -> BTreeMap<PathId, Vec<usize>> {
    let mut positions = BTreeMap::<_, Vec<_>>::new();
    for (position, entry) in entries.iter().enumerate() {
        positions.entry(*entry).or_default().push(position);
    }
    positions
}
