//! Questions about what was published between two log indexes.

use confman_api::projection::Publication;

use super::facts::to_revision;

/// How many log indexes a status lists.
pub(super) const MAX_CHANGES: usize = 64;

/// Adds the log indexes of `changes` to `indexes`, of which the newest stay.
pub(super) fn record_indexes<'a>(indexes: &mut Vec<i64>, changes: impl Iterator<Item = &'a Publication>) {
    indexes.extend(changes.map(|found| to_revision(found.index)));
    indexes.sort_unstable();
    indexes.dedup();
    indexes.drain(..indexes.len().saturating_sub(MAX_CHANGES));
}

/// The publications in a range of the log, oldest first.
pub(super) struct History<'a>(Vec<&'a Publication>);

impl<'a> History<'a> {
    /// Those of `all` after the index `after`, up to and including `up_to`.
    pub(super) fn between(all: &'a [Publication], after: i64, up_to: i64) -> Self {
        let is_within = |found: &&Publication| after < to_revision(found.index) && to_revision(found.index) <= up_to;
        Self(all.iter().filter(is_within).collect())
    }

    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = &'a Publication> {
        self.0.iter().copied()
    }

    /// Whether the range has both the change of `publication`'s request and its undo. `is_undone` would not do: it also
    /// counts an undo after the range, which the content at its end does not reflect.
    fn has_change_and_undo(&self, publication: &Publication) -> bool {
        let is_other_half =
            |other: &Publication| other.is_undo != publication.is_undo && other.request_id == publication.request_id;
        publication.request_id.is_some() && self.iter().any(is_other_half)
    }

    /// The changes that are not undone within the range.
    pub(super) fn changes(&self) -> impl DoubleEndedIterator<Item = &'a Publication> {
        self.iter()
            .filter(|found| !found.is_undo && !self.has_change_and_undo(found))
    }

    /// Whether the range has undos, and nothing new.
    pub(super) fn has_only_undos(&self) -> bool {
        !self.0.is_empty() && self.changes().next().is_none()
    }

    /// Whether it undoes a change from before the range.
    pub(super) fn undoes_earlier_change(&self) -> bool {
        self.iter()
            .any(|found| found.is_undo && !self.has_change_and_undo(found))
    }
}
