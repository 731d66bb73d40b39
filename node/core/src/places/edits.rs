//! Finds the places that a change has edited.
//!
//! A place is the path of a setting in a file, such as `db.pool`. Three values are involved: `before` and `after` the
//! change, and a `later` one. If a change sets `db.pool` from 10 to 50, the fate of that edit is `Kept` in a later
//! value with 50, `Dropped` with 10, and `Edited` with 20. Rollouts use this to tell a value that repeats a failed
//! change from one that may fix it.
//!
//! An outline is a value that has been read into its places. Where variables are called `was`, `became` and `is`, they
//! belong to `before`, `after` and `later`. `Rules::Legacy` replays the log of cluster version 7. The result decides
//! what apply does, so a change of the comparison needs new `Rules` and a new cluster version.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::fate::{self, Fate, tally};
use super::layout::{self, Line};
use super::moves::Moves;
use super::outline::{Content, Form, Outline};
use super::place::Place;
use super::rules::Rules;
use crate::ids::ConfigKey;
use crate::value::ConfigValue;

/// The places whose content differs between two values of a key. Removals, swaps, moves to another block and a new
/// order count. If only lines differ that no place explains, such as a comment or a brace, those lines are the edit.
#[derive(Clone)]
pub struct Edits {
    key: ConfigKey,
    before: Arc<Outline>,
    after: Arc<Outline>,
    scope: Scope,
    places: Vec<Place>,
}

/// The level at which the two values differ, which decides how a later value is compared with them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// No setting can be named, as when the key is deleted or a value is encrypted.
    WholeValue,
    /// Settings differ, or nothing does.
    Settings,
    /// The settings are the same, and only whitespace, punctuation or comments differ.
    Layout,
    /// All that counts of the layout under [`Rules::Legacy`].
    Comments,
}

impl Edits {
    /// `None` stands for a key without a value.
    pub fn between(key: &ConfigKey, before: Option<&ConfigValue>, after: Option<&ConfigValue>) -> Self {
        let [before, after] = [before, after].map(|value| Arc::new(Outline::of(key, value)));
        Self::between_outlines(key, before, after)
    }

    pub(crate) fn between_outlines(key: &ConfigKey, before: Arc<Outline>, after: Arc<Outline>) -> Self {
        // Renumber the unnamed list items of `after`, so that an item that has only moved keeps its place.
        let after = after.matched_to(&[&before]).map_or(after, Arc::new);
        let is_whole = before.form == Form::Opaque || matches!(after.form, Form::Opaque | Form::Absent);
        let mut places = if is_whole {
            Vec::new()
        } else {
            edited_places(&before, &after)
        };
        // If the values differ although no setting does, one stand-in place represents the difference.
        // `Place::default()` is the whole value.
        let scope = if !places.is_empty() || before.digest == after.digest {
            Scope::Settings
        } else if before.form != Form::Structured || after.form != Form::Structured {
            places.push(Place::default());
            Scope::WholeValue
        } else if before.rules == Rules::Legacy {
            places.extend((before.comments() != after.comments()).then(Place::default));
            Scope::Comments
        } else {
            places.push(Place::layout());
            Scope::Layout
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
    ///
    /// If `later` has dropped every setting of the change but keeps other lines of it, those are listed as edited: they
    /// deserve a warning, but a fix must not wait for a comment that it leaves.
    pub fn fates_in(&self, later: Option<&ConfigValue>) -> Vec<(Place, Fate)> {
        let later = self.read(later);
        let mut fates: Vec<_> = self.places.iter().cloned().zip(self.fates_in_matched(&later)).collect();
        if fates.iter().all(|(_, fate)| *fate == Fate::Dropped) && self.keeps_other_lines(&later) {
            fates.push((Place::layout(), Fate::Edited));
        }
        fates
    }

    /// Lists the lines that `later` has at some `places` of this change, counting from 1.
    pub fn lines_in(&self, later: &ConfigValue, places: &[Place]) -> BTreeSet<usize> {
        let later = self.read(Some(later));
        places.iter().flat_map(|place| later.lines_of(place)).collect()
    }

    /// The highest of [`Self::fates_in`]; `Dropped` if there are no edits.
    pub fn fate_in(&self, later: Option<&ConfigValue>) -> Fate {
        let fates = self.fates_in(later).into_iter().map(|(_, fate)| fate);
        fates.max().unwrap_or(Fate::Dropped)
    }

    /// Returns whether the places mean the same in `target`. An item or block without a name is the same one only if its
    /// other settings are as they were before the change.
    pub fn has_same_blocks_in(&self, target: &Outline) -> bool {
        let matched = target.matched_to(&[&self.before, &self.after]);
        let target = matched.as_ref().unwrap_or(target);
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

    pub(crate) fn rules(&self) -> Rules {
        self.before.rules
    }

    /// Leaves out the places that the change left as `other` has them.
    ///
    /// Callers pass the value from before a series of changes, so that an edit which only returns to it does not count.
    /// A place also stays if `other` lacks its whole block, which is not the same as having the block without the
    /// setting.
    pub(crate) fn beyond(mut self, other: &Outline) -> Self {
        if self.scope == Scope::Settings && other.form != Form::Opaque {
            let matched = other.matched_to(&[&self.after, &self.before]);
            let other = matched.as_ref().unwrap_or(other);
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
        let matched = later.matched_to(&[&self.after, &self.before]);
        self.fates_in_matched(matched.as_ref().unwrap_or(later))
    }

    fn read(&self, later: Option<&ConfigValue>) -> Outline {
        let later = Outline::under(self.rules(), &self.key, later);
        later.matched_to(&[&self.after, &self.before]).unwrap_or(later)
    }

    /// Returns the fate of each of `places`. The unnamed items of `later` must be numbered as in the change's two
    /// values, which `Outline::matched_to` does.
    fn fates_in_matched(&self, later: &Outline) -> Vec<Fate> {
        let (before, after) = (&*self.before, &*self.after);
        // The first four arms settle all places at once, whatever the scope. Encrypted or erased content counts as
        // kept, since nothing shows that it has dropped the change.
        let of_all = match self.scope {
            _ if later.digest == after.digest => Fate::Kept,
            _ if later.digest == before.digest => Fate::Dropped,
            _ if later.form == Form::Absent || after.form == Form::Absent => Fate::Edited,
            _ if !self.is_comparable_with(later) => Fate::Kept,
            Scope::WholeValue => Fate::Edited,
            // Another type or other padding makes another scalar.
            Scope::Settings if after.form == Form::Scalar && later.form == Form::Scalar => Fate::Edited,
            Scope::Comments => fate::of_values(before.comments(), after.comments(), later.comments()),
            Scope::Layout => {
                let fate = layout::fate([before, after, later].map(Outline::lines));
                return self.allow_for_correction(vec![fate], later);
            }
            Scope::Settings => return self.allow_for_correction(self.fates_of_settings(later), later),
        };
        vec![of_all; self.places.len()]
    }

    /// Judges each place by its values and by the order of its entries. The fate that is closer to `Kept` wins.
    fn fates_of_settings(&self, later: &Outline) -> Vec<Fate> {
        let sides = [&*self.before, &*self.after, later];
        let mut moves = None;
        let mut fates = Vec::new();
        for place in &self.places {
            let [was, became, is] = sides.map(|side| side.at(place));
            let mut found = fate::of_values(&was.values, &became.values, &is.values);
            // If `later` has renamed the block, an added setting looks dropped, and a removed one looks as if it stayed
            // removed. `Moves` looks for the setting in the other blocks.
            if fate::differ(&was.values, &became.values) && (found != Fate::Kept || !later.has_block_of(place)) {
                found = moves.get_or_insert_with(|| Moves::find(sides)).correct(place, found);
            }
            fates.push(fate::of_order(&was.order, &became.order, &is.order).map_or(found, |order| order.max(found)));
        }
        if later.rules == Rules::Current {
            self.join_fates_of_new_blocks(&mut fates, later);
        }
        fates
    }

    /// Judges the settings of each block that the change added by one another.
    fn join_fates_of_new_blocks(&self, fates: &mut [Fate], later: &Outline) {
        let (mut by_block, mut by_numbered_block) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
        for (index, place) in self.places.iter().enumerate() {
            let outwards = std::iter::successors(Some(place), |it| it.parent());
            let new_blocks: Vec<_> = outwards.take_while(|it| !self.before.has(it)).collect();
            if let Some(block) = new_blocks.last() {
                by_block.entry(*block).or_default().push(index);
            }
            if let Some(block) = new_blocks.iter().rfind(|it| self.after.at(it).is_numbered) {
                by_numbered_block.entry(*block).or_default().push(index);
            }
        }
        // If the block is gone with most of its settings, the others have not moved: they are common in this file.
        for (block, indexes) in by_block {
            let dropped = indexes.iter().filter(|index| fates[**index] == Fate::Dropped).count();
            if !later.has(block) && 2 * dropped > indexes.len() {
                for index in indexes {
                    fates[index] = Fate::Dropped;
                }
            }
        }
        // An item without a name is one value, as in a list of words. Editing any of it may be the fix.
        for indexes in by_numbered_block.into_values() {
            if indexes.iter().any(|index| fates[*index] != Fate::Kept) {
                for index in indexes {
                    fates[index] = fates[index].min(Fate::Edited);
                }
            }
        }
    }

    /// A version that corrects only the layout of the change's own lines, such as a missing brace, may be the fix.
    fn allow_for_correction(&self, fates: Vec<Fate>, later: &Outline) -> Vec<Fate> {
        if self.rules() == Rules::Legacy || !fates.contains(&Fate::Kept) {
            return fates;
        }
        let lines = [&*self.before, &*self.after, later].map(Outline::lines);
        let has_same_settings =
            later.comments() == self.after.comments() && edited_places(&self.after, later).is_empty();
        if has_same_settings && layout::corrects(lines) {
            return vec![Fate::Edited; fates.len()];
        }
        // A stray indentation can make the outline take the line above for a heading.
        if layout::restores_whitespace(lines) {
            return vec![Fate::Dropped; fates.len()];
        }
        fates
    }

    /// Returns whether `later` keeps a part of the change that is no setting, such as a comment that it added. It
    /// compares the three versions without the lines of the edited places.
    fn keeps_other_lines(&self, later: &Outline) -> bool {
        let sides = [&*self.before, &*self.after, later];
        if self.scope != Scope::Settings
            || self.rules() == Rules::Legacy
            || sides.iter().any(|side| side.form != Form::Structured)
        {
            return false;
        }
        let mut other_lines: [Vec<Option<Line>>; 3] =
            sides.map(|side| side.lines().iter().copied().map(Some).collect());
        for place in &self.places {
            let numbers = sides.map(|side| &side.at(place).lines);
            let text_of = |side: usize, number: usize| sides[side].lines()[number - 1].trimmed;
            // All entries of a list share its place. Those that the change left alone stay in the comparison.
            let entries = tally([0, 1].map(|side| numbers[side].iter().map(move |number| text_of(side, *number))));
            for (side, lines) in other_lines.iter_mut().enumerate() {
                for &number in numbers[side] {
                    if entries
                        .get(&text_of(side, number))
                        .is_none_or(|[was, became]| was != became)
                    {
                        lines[number - 1] = None;
                    }
                }
            }
        }
        let other_lines = other_lines.map(|lines| lines.into_iter().flatten().collect::<Vec<_>>());
        layout::keeps(other_lines.each_ref().map(Vec::as_slice))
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

/// Returns whether one place has other values, or has its entries in another order.
fn is_edited(before: &Content, after: &Content) -> bool {
    // Where a block is filled or emptied, the edits are those of its settings.
    // `db:` without entries has one value, and is no block. Gaining or losing that value is not a second edit.
    let is_filled = !before.is_block && after.is_block && after.values.is_empty() && before.values.len() == 1;
    let is_emptied = before.is_block && before.values.is_empty() && after.values == [""];
    (fate::differ(&before.values, &after.values) && !is_filled && !is_emptied)
        || fate::of_order(&before.order, &after.order, &[]).is_some()
}
