//! Finds the places that a change has edited.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::fate::{self, Fate};
use super::moves::Moves;
use super::outline::{Content, Form, Outline};
use super::place::Place;
use crate::ids::ConfigKey;
use crate::value::ConfigValue;

/// The places whose content differs between two values of a key. Removals, swaps and moves to another block count.
/// Indentation and blank lines do not, and comments only in a change that has nothing else.
#[derive(Clone)]
pub struct Edits {
    key: ConfigKey,
    before: Arc<Outline>,
    after: Arc<Outline>,
    scope: Scope,
    places: Vec<Place>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    WholeValue,
    Settings,
    Comments,
}

impl Edits {
    /// `None` stands for a key without a value.
    pub fn between(key: &ConfigKey, before: Option<&ConfigValue>, after: Option<&ConfigValue>) -> Self {
        let [before, after] = [before, after].map(|value| Arc::new(Outline::of(key, value)));
        Self::between_outlines(key, before, after)
    }

    pub(crate) fn between_outlines(key: &ConfigKey, before: Arc<Outline>, after: Arc<Outline>) -> Self {
        let is_whole = before.form == Form::Opaque || matches!(after.form, Form::Opaque | Form::Absent);
        let mut places = if is_whole {
            Vec::new()
        } else {
            edited_places(&before, &after)
        };
        let scope = if !places.is_empty() || before.digest == after.digest {
            Scope::Settings
        } else if before.form == Form::Structured && after.form == Form::Structured {
            places.extend((before.comments != after.comments).then(Place::default));
            Scope::Comments
        } else {
            places.push(Place::default());
            Scope::WholeValue
        };
        Self {
            key: key.clone(),
            before,
            after,
            scope,
            places,
        }
    }

    /// Lists the places in the order of their lines.
    pub fn places(&self) -> impl Iterator<Item = &Place> {
        self.places.iter()
    }

    pub const fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// Tells what `later` has made of each edit. What cannot be compared, because it is encrypted or erased, is kept.
    pub fn fates_in(&self, later: Option<&ConfigValue>) -> Vec<(Place, Fate)> {
        let fates = self.fates_in_outline(&Outline::of(&self.key, later));
        self.places.iter().cloned().zip(fates).collect()
    }

    /// The highest of [`Self::fates_in`]; `Dropped` if there are no edits.
    pub fn fate_in(&self, later: Option<&ConfigValue>) -> Fate {
        let fates = self.fates_in(later).into_iter().map(|(_, fate)| fate);
        fates.max().unwrap_or(Fate::Dropped)
    }

    /// Returns whether the places mean the same in `target`. An item or block without a name is the same one only if its
    /// other settings are as they were before the change.
    pub fn has_same_blocks_in(&self, target: &Outline) -> bool {
        let sides = [&*self.before, target];
        let blocks_of = |place: &Place| sides.map(|side| side.unnamed_block_of(place).map(Place::id));
        let blocks: BTreeSet<_> = self.places().flat_map(blocks_of).flatten().collect();
        let own: BTreeSet<_> = self.places().collect();
        let differing = edited_places(&self.before, target);
        let others = differing.iter().filter(|place| !own.contains(place));
        !others
            .flat_map(blocks_of)
            .flatten()
            .any(|block| blocks.contains(&block))
    }

    /// Leaves out the places that the change left as `other` has them.
    pub(crate) fn beyond(mut self, other: &Outline) -> Self {
        if self.scope == Scope::Settings && other.form != Form::Opaque {
            self.places.retain(|place| {
                is_edited(other.at(place), self.after.at(place))
                    || !other.has_block_of(place) && self.after.has_block_of(place)
            });
        }
        self
    }

    /// Returns whether the fates in `later` are known rather than assumed.
    pub(crate) fn is_comparable_with(&self, later: &Outline) -> bool {
        ![self.before.form, self.after.form, later.form].contains(&Form::Opaque)
    }

    pub(crate) fn fates_in_outline(&self, later: &Outline) -> Vec<Fate> {
        let (before, after) = (&*self.before, &*self.after);
        let of_all = match self.scope {
            _ if later.digest == after.digest => Fate::Kept,
            _ if later.digest == before.digest => Fate::Dropped,
            _ if later.form == Form::Absent || after.form == Form::Absent => Fate::Edited,
            _ if !self.is_comparable_with(later) => Fate::Kept,
            Scope::WholeValue => Fate::Edited,
            // Another type or other padding makes another scalar.
            Scope::Settings if after.form == Form::Scalar && later.form == Form::Scalar => Fate::Edited,
            Scope::Comments => fate::of_values(&before.comments, &after.comments, &later.comments),
            Scope::Settings => return self.fates_of_settings(later),
        };
        vec![of_all; self.places.len()]
    }

    fn fates_of_settings(&self, later: &Outline) -> Vec<Fate> {
        let sides = [&*self.before, &*self.after, later];
        let mut moves = None;
        let mut fates = Vec::new();
        for place in &self.places {
            let [was, became, is] = sides.map(|side| side.at(place));
            let mut found = fate::of_values(&was.values, &became.values, &is.values);
            if fate::differ(&was.values, &became.values) && (found != Fate::Kept || !later.has_block_of(place)) {
                found = moves.get_or_insert_with(|| Moves::find(sides)).correct(place, found);
            }
            fates.push(fate::of_order(&was.order, &became.order, &is.order).map_or(found, |order| order.max(found)));
        }
        fates
    }
}

fn edited_places(before: &Outline, after: &Outline) -> Vec<Place> {
    let removed = before
        .contents
        .iter()
        .filter(|(place, _)| !after.contents.contains_key(*place));
    let all = after.contents.iter().chain(removed);
    let mut edited: Vec<_> = all
        .filter(|(place, _)| is_edited(before.at(place), after.at(place)))
        .collect();
    edited.sort_by_key(|&(place, content)| (content.lines.first(), place.name()));
    edited.into_iter().map(|(place, _)| place.clone()).collect()
}

fn is_edited(before: &Content, after: &Content) -> bool {
    // Where a block is filled or emptied, the edits are those of its settings.
    let is_filled = !before.is_block && after.is_block && after.values.is_empty() && before.values.len() == 1;
    let is_emptied = before.is_block && before.values.is_empty() && after.values == [""];
    (fate::differ(&before.values, &after.values) && !is_filled && !is_emptied)
        || fate::of_order(&before.order, &after.order, &[]).is_some()
}
