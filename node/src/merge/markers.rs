//! Marks the conflicts that a merge by line does not see, such as a setting that stands elsewhere in the file.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::merge::{CONFLICT_END, CONFLICT_MIDDLE, CONFLICT_START};
use confman_core::ids::ConfigKey;
use confman_core::places::{Outline, Place};

/// Sets the lines of `places` in `ours` against those in `theirs`. If `ours` lacks one of them, nothing tells where it
/// belongs, so all that differs is one conflict.
pub(super) fn around(key: &ConfigKey, places: &BTreeSet<Place>, ours: &str, theirs: &str) -> String {
    let outlines = [ours, theirs].map(|text| Outline::of_text(key, text));
    let [ours, theirs] = [ours, theirs].map(|text| text.split_inclusive('\n').collect::<Vec<_>>());
    // For each of our line numbers that conflicts, their line numbers.
    let mut rivals = BTreeMap::<usize, Vec<usize>>::new();
    for place in places {
        let [own, mut other] = outlines.each_ref().map(|outline| outline.lines_of(place));
        if own.is_empty() {
            return around_difference(&ours, &theirs);
        }
        for number in own {
            rivals.entry(number).or_default().append(&mut other);
        }
    }
    if rivals.is_empty() {
        return around_difference(&ours, &theirs);
    }
    let (mut text, mut own, mut other) = (String::new(), Vec::new(), BTreeSet::<usize>::new());
    for (number, line) in (1_usize..).zip(ours) {
        let Some(numbers) = rivals.get(&number) else {
            text.push_str(line);
            continue;
        };
        own.push(line);
        other.extend(numbers);
        if !rivals.contains_key(&(number + 1)) {
            let lines: Vec<_> = other
                .iter()
                .filter_map(|number| theirs.get(number - 1).copied())
                .collect();
            text.push_str(&conflict(&own, &lines));
            own.clear();
            other.clear();
        }
    }
    text
}

fn around_difference(ours: &[&str], theirs: &[&str]) -> String {
    let start = ours.iter().zip(theirs).take_while(|(own, other)| own == other).count();
    let from_end = ours[start..].iter().rev().zip(theirs[start..].iter().rev());
    let common = from_end.take_while(|(own, other)| own == other).count();
    let end = ours.len() - common;
    [
        ours[..start].concat(),
        conflict(&ours[start..end], &theirs[start..theirs.len() - common]),
        ours[end..].concat(),
    ]
    .concat()
}

fn conflict(ours: &[&str], theirs: &[&str]) -> String {
    let [ours, theirs] = [ours.concat(), theirs.concat()].map(|mut side| {
        if !(side.is_empty() || side.ends_with('\n')) {
            side.push('\n');
        }
        side
    });
    format!("{CONFLICT_START}\n{ours}{CONFLICT_MIDDLE}\n{theirs}{CONFLICT_END}\n")
}

/// Resolves every conflict in `text` in favour of our side.
pub(super) fn take_ours(text: &str) -> String {
    let (mut kept, mut last_marker) = (String::new(), CONFLICT_END);
    for line in text.split_inclusive('\n') {
        match (last_marker, line.trim_end()) {
            (CONFLICT_END, CONFLICT_START) | (CONFLICT_START, CONFLICT_MIDDLE) | (CONFLICT_MIDDLE, CONFLICT_END) => {
                last_marker = line.trim_end();
            }
            (CONFLICT_MIDDLE, _) => {}
            _ => kept.push_str(line),
        }
    }
    kept
}
