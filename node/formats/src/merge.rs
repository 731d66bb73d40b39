//! The three-way merge of text by line, in which edits of neighbouring lines do not conflict. [`merge_lines`] settles
//! every conflict, for deploys. [`try_merge_lines`] stops at one, for changes that a person can resolve.
//! [`merge_with_markers`] shows conflicts as Git does, and [`diff_lines`] is the diff that people see.

mod diff;
mod endings;
mod hunks;
mod marked;
mod outline;
mod settle;
mod strict;
#[cfg(test)]
mod tests;

use serde::de::IgnoredAny;

use self::endings::Endings;
pub use self::hunks::{Hunk, diff_lines};
pub use self::marked::merge_with_markers;
pub use self::settle::MergedLines;
pub use self::strict::try_merge_lines;

const MAX_LINES: usize = 100_000;

/// Returns `base` with the edits of both sides. Conflicting lines are the winner's.
///
/// Merging either side into the result again changes nothing, unless the loser of a conflict is made the winner. The
/// whole text is the winner's if the sides are too costly to compare, too ambiguous for that promise, or JSON that the
/// merge would break.
pub fn merge_lines(base: &str, winner: &str, other: &str) -> MergedLines {
    merge_repeatably(base, winner, other).unwrap_or_else(|| MergedLines {
        text: winner.to_owned(),
        has_conflicts: true,
    })
}

/// Among lines that repeat, an edit has several readings, and the result can suggest another one than its side did.
fn merge_repeatably(base: &str, winner: &str, other: &str) -> Option<MergedLines> {
    let MergedLines { text, has_conflicts } = merge_once(base, winner, other)?;
    let is_stable = |first: &str, second: &str| merge_once(base, first, second).is_some_and(|again| again.text == text);
    if !(is_stable(winner, &text) && is_stable(&text, winner) && is_stable(&text, other)) {
        return None;
    }
    let has_conflicts = has_conflicts || !is_stable(other, &text);
    Some(MergedLines { text, has_conflicts })
}

fn merge_once(base: &str, winner: &str, other: &str) -> Option<MergedLines> {
    if winner == other || base == winner || base == other {
        return Some(MergedLines {
            text: diff::pick_changed([base, winner, other]).to_owned(),
            has_conflicts: false,
        });
    }
    let sides = [base, winner, other];
    if sides.iter().any(|text| text.lines().count() > MAX_LINES) {
        return None;
    }
    let endings = Endings::merge(sides);
    let texts = sides.map(|text| endings.normalize(text));
    let lines = texts.each_ref().map(|text| diff::split_lines(text));
    let mut merged = settle::merge(&lines[0], &lines[1], &lines[2])?;
    merged.text = endings.restore(&merged.text);
    // If both sides append to one object, a comma is missing between their members.
    let is_json = |text: &str| serde_json::from_str::<IgnoredAny>(text).is_ok();
    let breaks_json = is_json(winner) && is_json(other) && !is_json(&merged.text);
    (!breaks_json).then_some(merged)
}
