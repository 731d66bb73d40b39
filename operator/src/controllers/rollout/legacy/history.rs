//! Queries over the publications (changes and undos) between two log indexes.

use crate::rollout_phase::saturating_i64;
use confman_api::projection::Publication;

/// Limit on each list of log indexes in a status.
pub(super) const MAX_CHANGES: usize = 64;

/// Adds the log indexes of `changes` to `indexes`, keeping the newest `MAX_CHANGES`.
pub(super) fn record_indexes<'a>(indexes: &mut Vec<i64>, changes: impl Iterator<Item = &'a Publication>) {
    indexes.extend(changes.map(|publication| saturating_i64(publication.index)));
    indexes.sort_unstable();
    indexes.dedup();
    indexes.drain(..indexes.len().saturating_sub(MAX_CHANGES));
}

/// The publications in a range of the log, oldest first.
pub(super) struct History<'a>(Vec<&'a Publication>);

impl<'a> History<'a> {
    /// Selects the publications with an index in `(after, up_to]`.
    pub(super) fn between(all: &'a [Publication], after: i64, up_to: i64) -> Self {
        let is_within = |publication: &&Publication| {
            after < saturating_i64(publication.index) && saturating_i64(publication.index) <= up_to
        };
        Self(all.iter().filter(is_within).collect())
    }

    pub(super) fn iter(&self) -> impl DoubleEndedIterator<Item = &'a Publication> {
        self.0.iter().copied()
    }

    /// Whether the range contains both the change of `publication`'s request and its undo. `Publication::is_undone`
    /// cannot be used for this: it also counts an undo after the range, which the content at the end of the range does
    /// not reflect.
    fn has_change_and_undo(&self, publication: &Publication) -> bool {
        let is_counterpart =
            |other: &Publication| other.is_undo != publication.is_undo && other.request_id == publication.request_id;
        publication.request_id.is_some() && self.iter().any(is_counterpart)
    }

    /// Returns the changes that are not undone within the range.
    pub(super) fn changes(&self) -> impl DoubleEndedIterator<Item = &'a Publication> {
        self.iter()
            .filter(|publication| !publication.is_undo && !self.has_change_and_undo(publication))
    }

    /// Whether the range is not empty, and has no change that remains in effect.
    pub(super) fn has_only_undos(&self) -> bool {
        !self.0.is_empty() && self.changes().next().is_none()
    }

    /// Whether the range undoes a change that was published before it.
    pub(super) fn undoes_earlier_change(&self) -> bool {
        self.iter()
            .any(|publication| publication.is_undo && !self.has_change_and_undo(publication))
    }
}
