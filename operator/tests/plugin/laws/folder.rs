//! A Git folder with a parent namespace, two children and their `ConfigSet`s, and the commits that change it.

use std::collections::BTreeMap;

use rand::RngExt as _;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, IteratorRandom as _};

pub(super) const PARENT: &str = "top";
pub(super) const PLACES: [&str; 3] = [PARENT, "eu", "us"];
const KEYS: [&str; 5] = ["db", "debug", "ttl", "color", "zone"];

pub(super) type Values = BTreeMap<String, u32>;

#[derive(Clone, Debug)]
pub(super) struct Folder {
    pub(super) prune: bool,
    /// By name. The name is that of the set's place, followed by digits.
    pub(super) sets: BTreeMap<String, Values>,
    /// The sets that are deleted before this commit is applied.
    pub(super) recreated: Vec<String>,
    /// Whether the `ConfigNamespace`s are deleted too.
    pub(super) is_rebuilt: bool,
}

pub(super) fn place_of(set: &str) -> &str {
    set.trim_end_matches(|it: char| it.is_ascii_digit())
}

impl Folder {
    pub(super) fn random(rng: &mut StdRng) -> Self {
        let values = |place: &&str| {
            let keys = KEYS.sample(rng, 2).map(|key| ((*key).to_owned(), 1));
            ((*place).to_owned(), keys.collect())
        };
        Self {
            sets: PLACES.iter().map(values).collect(),
            prune: rng.random_bool(0.75),
            recreated: Vec::new(),
            is_rebuilt: false,
        }
    }

    /// The values that the sets of `place` list.
    pub(super) fn own(&self, place: &str) -> Values {
        let sets = self.sets.iter().filter(|(name, _)| place_of(name) == place);
        sets.flat_map(|(_, values)| values.clone()).collect()
    }

    pub(super) fn unchanged(&self) -> Self {
        Self {
            recreated: Vec::new(),
            is_rebuilt: false,
            ..self.clone()
        }
    }

    /// Returns the next commit and its description, or `None` if the chosen step does not fit this folder.
    pub(super) fn commit(&self, rng: &mut StdRng) -> Option<(Self, String)> {
        let mut next = self.unchanged();
        let (name, values) = self.sets.iter().choose(rng)?;
        let (place, key) = (place_of(name), values.keys().choose(rng));
        let fresh = format!("{place}{}", rng.random_range(2..100));
        let value = rng.random_range(2..100);
        // A deleted set is continued by one that keeps at least one of its keys.
        let removed = key.filter(|_| values.len() > 1 && rng.random_bool(0.5));

        let step = match rng.random_range(0..16) {
            0 | 1 => {
                let added = KEYS
                    .iter()
                    .filter(|key| !self.own(place).contains_key(**key))
                    .choose(rng)?;
                next.set(name).insert((*added).to_owned(), value);
                format!("add {added} to {name}")
            }
            2 => {
                next.set(name).insert(key?.clone(), value);
                format!("edit {} in {name}", key?)
            }
            3 | 4 => {
                next.set(name).remove(key?);
                format!("remove {} from {name}", key?)
            }
            5 if key.is_some() && !self.sets.contains_key(&fresh) => {
                next.merge(name, &fresh, removed);
                format!("rename {name} to {fresh} without {removed:?}")
            }
            6 => {
                next.set(name).retain(|other, _| Some(other) != removed);
                next.recreated.push(name.clone());
                format!("recreate {name} without {removed:?}")
            }
            7 | 8 if !self.sets.contains_key(&fresh) => {
                let moved = next.set(name).remove_entry(key?);
                next.set(&fresh).extend(moved);
                format!("split {} from {name} into {fresh}", key?)
            }
            9 | 10 if key.is_some() => {
                let other = self
                    .sets
                    .keys()
                    .find(|other| *other != name && place_of(other) == place)?;
                next.merge(name, other, removed);
                format!("merge {name} into {other} without {removed:?}")
            }
            11..=13 => {
                let moved = if rng.random_bool(0.7) { values[key?] } else { value };
                next.move_between_levels(place, key?, moved);
                format!("move {} away from {place}", key?)
            }
            14 => {
                next.set(name).retain(|other, _| Some(other) != removed);
                (next.recreated, next.is_rebuilt) = (self.sets.keys().cloned().collect(), true);
                format!("rebuild without {removed:?} in {name}")
            }
            15 => {
                next.prune = !self.prune;
                format!("prune {}", next.prune)
            }
            _ => return None,
        };
        Some((next, step))
    }

    pub(super) fn set(&mut self, name: &str) -> &mut Values {
        self.sets.entry(name.to_owned()).or_default()
    }

    fn merge(&mut self, name: &str, other: &str, removed: Option<&String>) {
        let values = self.sets.remove(name).unwrap_or_default();
        self.set(other)
            .extend(values.into_iter().filter(|(key, _)| Some(key) != removed));
    }

    /// Moves `key` from the parent to both children, or from the children to the parent.
    fn move_between_levels(&mut self, from: &str, key: &str, value: u32) {
        for (name, values) in &mut self.sets {
            if (place_of(name) == PARENT) == (from == PARENT) {
                values.remove(key);
            }
        }
        for place in PLACES
            .into_iter()
            .filter(|place| (*place == PARENT) != (from == PARENT))
        {
            let sets = self.sets.iter_mut().filter(|(name, _)| place_of(name) == place);
            let holder = sets.max_by_key(|(_, values)| values.contains_key(key));
            holder.expect("each place has a set").1.insert(key.to_owned(), value);
        }
    }
}
