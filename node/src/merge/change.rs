//! Makes a change in another value, or takes it out of a later one. A merge by line proposes the result, and it counts
//! only if exactly the places of the change differ in it.

use std::collections::BTreeSet;

use confman_core::ids::ConfigKey;
use confman_core::places::{Edits, Fate, Outline, Place};
use confman_core::value::{ConfigValue, ValueType};
use confman_formats::merge::try_merge_lines;

use super::{markers, merge};
use crate::budget::large_work;

/// A change of a value that is no secret.
pub(crate) struct ValueEdit<'a> {
    key: &'a ConfigKey,
    before: &'a ConfigValue,
    after: &'a ConfigValue,
    edits: Edits,
}

impl<'a> ValueEdit<'a> {
    pub(crate) fn new(key: &'a ConfigKey, before: &'a ConfigValue, after: &'a ConfigValue) -> Self {
        Self {
            key,
            before,
            after,
            edits: Edits::between(key, Some(before), Some(after)),
        }
    }

    /// Returns `target` with this change, or `None` on a conflict.
    pub(crate) fn apply_to(&self, target: &ConfigValue) -> Option<ConfigValue> {
        if target.value_type() == ValueType::Json {
            // Objects are merged by place already.
            let merged = merge(Some(self.before), self.after, target)?;
            return merged.conflicts.is_empty().then_some(merged.value);
        }
        let outline = Outline::of(self.key, Some(target));
        if !self.edits.has_same_blocks_in(&outline) {
            return None;
        }
        let missing = self.missing_in(target);
        if !self.places_in(target, |fate| fate == Fate::Edited).is_subset(&missing) {
            return None;
        }
        // A target that lacks a removed place may have the same line in another block.
        if missing.is_empty() && self.edits.places().any(|place| !outline.lines_of(place).is_empty()) {
            return Some(target.clone());
        }
        let merged = propose([self.before, self.after, target], false)?;
        let is_complete =
            self.places_in(&merged, |fate| fate == Fate::Edited).is_empty() && self.missing_in(&merged).is_empty();
        (is_complete && self.differs_only_at(&missing, target, &merged)).then_some(merged)
    }

    /// Returns `later` without this change, or `None` on a conflict. A place that was edited since can stay as it is.
    pub(crate) fn take_out_of(&self, later: &ConfigValue) -> Option<ConfigValue> {
        let merged = propose([self.after, later, self.before], true)?;
        let is_complete = self.edits.fate_in(Some(&merged)) != Fate::Kept;
        let remaining = self.places_in(later, |fate| fate != Fate::Dropped);
        (is_complete && self.differs_only_at(&remaining, later, &merged)).then_some(merged)
    }

    /// Returns the text of `current` with at least one conflict, in which `theirs` has this change. `None` unless the
    /// values are files that can be merged.
    pub(crate) fn mark_conflicts(&self, current: &ConfigValue) -> Option<String> {
        if current.value_type() != ValueType::String {
            return None;
        }
        let merged = merge(Some(self.before), current, self.after)?;
        let text = merged.value.json_string()?;
        let mut places = self.missing_in(current);
        places.extend(self.places_in(current, |fate| fate == Fate::Edited));
        if !merged.conflicts.is_empty() && self.edits.has_same_blocks_in(&Outline::of(self.key, Some(current))) {
            // Nobody would look for a misplaced line outside the markers.
            let unmarked = ConfigValue::from_text(&markers::take_ours(&text)).ok()?;
            if self.differs_only_at(&places, current, &unmarked) {
                return Some(String::from(text));
            }
        }
        Some(markers::around(
            self.key,
            &places,
            &current.json_string()?,
            &self.after.json_string()?,
        ))
    }

    /// Lists the places at which the change has yet to be made. A list can have part of it, beside entries of its own.
    fn missing_in(&self, value: &ConfigValue) -> BTreeSet<Place> {
        let mut places = Self::new(self.key, self.after, self.before).places_in(value, |fate| fate == Fate::Kept);
        places.extend(self.places_in(value, |fate| fate == Fate::Dropped));
        // The same line in a block of another name counts as kept, but is not this setting.
        let [wanted, present] = [self.after, value].map(|side| Outline::of(self.key, Some(side)));
        let is_absent = |place: &&Place| !wanted.lines_of(place).is_empty() && present.lines_of(place).is_empty();
        places.extend(self.edits.places().filter(is_absent).cloned());
        places
    }

    fn places_in(&self, value: &ConfigValue, counts: fn(Fate) -> bool) -> BTreeSet<Place> {
        let fates = self.edits.fates_in(Some(value)).into_iter();
        fates
            .filter_map(|(place, fate)| counts(fate).then_some(place))
            .collect()
    }

    fn differs_only_at(&self, places: &BTreeSet<Place>, old: &ConfigValue, new: &ConfigValue) -> bool {
        Edits::between(self.key, Some(old), Some(new))
            .places()
            .all(|place| places.contains(place))
    }
}

/// Like [`merge`], but neighbouring lines do not conflict. If `prefers_ours`, neither do two new values of one setting.
fn propose(sides: [&ConfigValue; 3], prefers_ours: bool) -> Option<ConfigValue> {
    let merged = merge(Some(sides[0]), sides[1], sides[2])?;
    if merged.conflicts.is_empty() || (prefers_ours && sides[1].value_type() == ValueType::Json) {
        return Some(merged.value);
    }
    large_work::run_on(sides, || {
        let [base, ours, theirs] = sides.map(ConfigValue::json_string);
        let (base, ours, theirs) = (base?, ours?, theirs?);
        ConfigValue::from_text(&try_merge_lines(&base, &ours, &theirs, |_| prefers_ours)?).ok()
    })
}
