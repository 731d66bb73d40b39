//! Repeats a change in another value, for a promotion, or takes it out of a later value, for a revert.
//!
//! Both are three-way merges. For a change from `before` to `after`, a promotion merges `after` and the target with
//! `before` as the base. A revert merges `before` and the later value with `after` as the base.
//!
//! Lines can merge cleanly and still be wrong, for example if they end up in another block of the file. The results are
//! therefore also checked against the file's outline, which tells which setting each line is.

use confman_core::ids::ConfigKey;
use confman_core::places::{Edits, Fate, Outline};
use confman_core::value::{ConfigValue, ValueType};
use confman_formats::merge::{Conflict, FileMerge};

use super::{merge, merge_files};

/// A change of a value that is no secret.
pub(crate) struct ValueEdit<'a> {
    key: &'a ConfigKey,
    before: &'a ConfigValue,
    after: &'a ConfigValue,
}

/// A file for a person to resolve. `ours` is its current text, and `theirs` the proposed one.
pub(crate) struct MarkedFile {
    pub(crate) text: String,
    /// Why the first conflict is one.
    pub(crate) reason: Conflict,
}

impl MarkedFile {
    fn of(merged: &FileMerge) -> Self {
        Self {
            text: merged.marked_text(),
            reason: merged.conflicts().next().cloned().unwrap_or(Conflict::Overlap),
        }
    }
}

impl<'a> ValueEdit<'a> {
    pub(crate) const fn new(key: &'a ConfigKey, before: &'a ConfigValue, after: &'a ConfigValue) -> Self {
        Self { key, before, after }
    }

    /// Returns `target`, which is from another environment, with this change. On a conflict, returns the marked file if
    /// the values are files that can be merged.
    pub(crate) fn apply_to(&self, target: &ConfigValue) -> Result<ConfigValue, Option<MarkedFile>> {
        let Some(mut merged) = merge_files(self.key, [self.before, target, self.after]) else {
            let merged = merge(self.key, Some(self.before), self.after, target);
            return merged
                .filter(|it| it.conflicts.is_empty())
                .map(|it| it.value)
                .ok_or(None);
        };
        if !self.edits().has_same_blocks_in(&Outline::of(self.key, Some(target))) {
            merged.reject_all(&Conflict::OtherItem);
        }
        if merged.leaves_edits_out() {
            return Err(Some(MarkedFile::of(&merged)));
        }
        ConfigValue::from_text(&merged.text()).map_err(|_| None)
    }

    /// Returns `later` without this change, or `None` on a conflict. A setting that was edited since can stay as it is.
    pub(crate) fn take_out_of(&self, later: &ConfigValue) -> Option<ConfigValue> {
        let reverted = if let Some(merged) = merge_files(self.key, [self.after, later, self.before]) {
            let can_stay = |conflict: &Conflict| matches!(conflict, Conflict::SameSetting | Conflict::Duplicate);
            let text = merged.conflicts().all(can_stay).then(|| merged.text())?;
            ConfigValue::from_text(&text).ok()?
        } else {
            let merged = merge(self.key, Some(self.after), later, self.before)?;
            (merged.conflicts.is_empty() || later.value_type() == ValueType::Json).then_some(merged.value)?
        };
        // A result that still has one of the edits is no revert, however cleanly it has merged.
        (self.edits().fate_in(Some(&reverted)) != Fate::Kept).then_some(reverted)
    }

    /// Marks why this change cannot be taken out of `later`. `None` unless the values are files that can be merged.
    pub(crate) fn mark_revert_in(&self, later: &ConfigValue) -> Option<MarkedFile> {
        let mut merged = merge_files(self.key, [self.after, later, self.before])?;
        if merged.conflicts().next().is_none() {
            // The lines merge, but the change has moved to another block.
            let edits = self.edits();
            let kept = edits
                .fates_in(Some(later))
                .into_iter()
                .find(|(_, fate)| *fate == Fate::Kept);
            merged.reject_all(&kept.map_or(Conflict::Overlap, |(place, _)| Conflict::Elsewhere(place)));
        }
        Some(MarkedFile::of(&merged))
    }

    fn edits(&self) -> Edits {
        Edits::between(self.key, Some(self.before), Some(self.after))
    }
}
