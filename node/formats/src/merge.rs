//! The three-way merge of text files, for deploys, imports, edits, reverts and promotions. It makes the edits of their
//! side in ours, line by line, and checks the result by place. An edit that conflicts is left out: [`FileMerge`] can mark
//! it for a person, and [`merge_for_winner`] lets our side win. [`diff_lines`] is the diff that people see.

mod check;
mod conflict;
mod diff;
mod endings;
mod file_merge;
#[cfg(test)]
mod git_tests;
mod hunks;
mod losses;
mod replacements;
mod side;
#[cfg(test)]
mod tests;

pub use self::conflict::Conflict;
pub use self::file_merge::FileMerge;
pub use self::hunks::{Hunk, diff_lines};
pub use self::losses::describe_lost_lines;
use self::replacements::Additions;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergedLines {
    pub text: String,
    /// Whether an edit of the other side has given way to the winner.
    pub has_conflicts: bool,
}

/// Returns `winner` with every edit of `other` that does not conflict. If both add lines at one position, both stay.
///
/// Merging `winner` into the result changes nothing, which deploys rely on: they are merged again at each reconcile.
pub fn merge_for_winner(file_name: &str, base: &str, winner: &str, other: &str) -> MergedLines {
    let merge = |theirs: &str, is_stable: &dyn Fn(&str) -> bool| {
        FileMerge::with(Additions::KeepBoth, file_name, [base, winner, theirs], is_stable)
    };
    let merged = merge(other, &|text| text == other || merge(text, &|_| true).text() == text);
    MergedLines {
        text: merged.text(),
        has_conflicts: merged.leaves_edits_out(),
    }
}
