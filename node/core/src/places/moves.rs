//! Follows an edit whose block a later value has renamed. Under the legacy rules, it also guesses at shifted blocks.
//!
//! For example, a change adds `deny all` to `location /admin`, and a later value renames that block to
//! `location /internal`. The edit's own place is gone, so it looks dropped. But the same setting and value have arrived
//! in a new block, so it is kept.
//!
//! The kind of a place is its path without the names and numbers of blocks, so both blocks above are of one kind. Under
//! the legacy rules, blocks without a name are known only by position, and inserting one shifts the others.

use std::collections::{BTreeMap, BTreeSet};

use super::fate::{Fate, tally};
use super::outline::Outline;
use super::place::{PathId, Place};

/// What a later value has in places where neither side of a change had it.
pub(super) struct Moves<'o> {
    /// The value before the change, after it, and later.
    sides: [&'o Outline; 3],
    /// The values that a place has only in the later value, by the setting's name and the value. Each comes with
    /// whether it is in a new block.
    arrivals: BTreeMap<(PathId, &'o str), bool>,
    /// The same settings by kind and value, each with whether its block has only a position.
    arrivals_by_kind: BTreeMap<(PathId, &'o str), bool>,
    /// The kinds of places that the change created, and that the later value has under yet another name.
    renamed_again: BTreeSet<PathId>,
    /// How many values each side has in each kind of place.
    totals: BTreeMap<PathId, [usize; 3]>,
    /// How many blocks of each kind each side has.
    blocks: BTreeMap<PathId, [usize; 3]>,
}

impl<'o> Moves<'o> {
    pub(super) fn find(sides: [&'o Outline; 3]) -> Self {
        let [before, after, later] = sides;
        let mut moves = Self {
            sides,
            arrivals: BTreeMap::new(),
            arrivals_by_kind: BTreeMap::new(),
            renamed_again: BTreeSet::new(),
            totals: BTreeMap::new(),
            blocks: BTreeMap::new(),
        };
        for (side, outline) in sides.into_iter().enumerate() {
            for (place, content) in &outline.contents {
                moves.totals.entry(place.kind()).or_default()[side] += content.values.len();
                moves.blocks.entry(place.kind()).or_default()[side] += usize::from(content.is_block);
            }
        }
        // The places that the change created, and that the later value no longer has.
        let passing = after
            .contents
            .keys()
            .filter(|place| !later.has(place) && !before.has(place));
        let passing: BTreeSet<_> = passing.map(Place::kind).collect();
        for (place, content) in later
            .contents
            .iter()
            .filter(|(place, it)| it.values != after.at(place).values)
        {
            if !before.has(place) && !after.has(place) && passing.contains(&place.kind()) {
                moves.renamed_again.insert(place.kind());
            }
            let name = place.name_id();
            for (value, [was, became, is]) in moves.tally_at(place) {
                if is > was.max(became) {
                    *moves.arrivals.entry((name, value)).or_default() |= !after.has_block_of(place);
                    *moves.arrivals_by_kind.entry((place.kind(), value)).or_default() |= content.is_positional;
                }
            }
        }
        moves
    }

    /// Corrects the `fate` that an edit has if one looks only at its own `place`.
    pub(super) fn correct(&self, place: &Place, fate: Fate) -> Fate {
        let [before, after, later] = self.sides;
        let (counts, name) = (self.tally_at(place), place.name_id());
        // A setting that the change removed has no new value to look for.
        if after.at(place).values.is_empty() {
            return self.correct_removal(place, fate);
        }
        // Renaming a block that the change itself has named may be the fix.
        let is_block_gone = before.has_block_of(place) && !later.has_block_of(place);
        // Look elsewhere in `later` for each value that the change added. It is kept if it has arrived in a sibling
        // that is known only by position, or in a new block while its own block is gone. If it has arrived anywhere
        // else and its own place is gone, it counts as edited at least.
        let mut corrected = fate;
        for (value, _) in counts.into_iter().filter(|(_, [was, became, _])| became > was) {
            let in_new_block = self.arrivals.get(&(name, value));
            let in_sibling = self.arrivals_by_kind.get(&(place.kind(), value));
            let is_shifted = in_sibling.is_some_and(|is_positional| *is_positional || after.at(place).is_positional);
            if is_shifted || (is_block_gone && in_new_block == Some(&true)) {
                return Fate::Kept;
            }
            if in_new_block.is_some() && !later.has(place) {
                corrected = corrected.max(Fate::Edited);
            }
        }
        corrected
    }

    /// Like `correct`, for a change that removed the setting. If its block was renamed, the setting may be back under
    /// the new name, and the removal then counts as edited at most.
    fn correct_removal(&self, place: &Place, fate: Fate) -> Fate {
        let [before, after, later] = self.sides;
        let [was, became, is] = self.totals.get(&place.kind()).copied().unwrap_or_default();
        if (before.at(place).is_positional || later.at(place).is_positional) && became < was {
            // Another block may have taken the position, so no more blocks may lack the setting than before.
            // `had` and `has` count the blocks, and `was` and `is` the values in them. The test is
            // `has - is > had - was`, arranged so that it cannot underflow.
            let [had, _, has] = self.blocks_around(place);
            if is + had < was + has {
                return Fate::Kept;
            }
        }
        let name = place.name_id();
        let is_back = |value: &String| self.arrivals.get(&(name, value.as_str())) == Some(&true);
        let is_block_gone = after.has_block_of(place) && !later.has_block_of(place);
        if self.renamed_again.contains(&place.kind()) || (is_block_gone && before.at(place).values.iter().all(is_back))
        {
            return fate.min(Fate::Edited);
        }
        fate
    }

    /// Counts, for each side, the blocks of the same kind as the one that encloses `place`.
    fn blocks_around(&self, place: &Place) -> [usize; 3] {
        let counts = place.parent().and_then(|block| self.blocks.get(&block.kind()));
        counts.copied().unwrap_or_default()
    }

    fn tally_at(&self, place: &Place) -> BTreeMap<&'o str, [usize; 3]> {
        tally(self.sides.map(|side| side.at(place).values.iter().map(String::as_str)))
    }
}
