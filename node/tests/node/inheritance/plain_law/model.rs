//! What a tree stores, and which of its values have a claim to a place. It shares no code with the node.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

/// A key, with `/` between its parts.
pub(super) type Key = &'static str;
/// The names of the members that lead to a value.
pub(super) type Place = Vec<String>;
pub(super) type Leaves = BTreeMap<Place, Value>;

#[derive(Debug)]
pub(super) struct Change {
    /// An index of `Model::namespaces`.
    pub(super) namespace: usize,
    pub(super) action: Action,
}

/// A null value deletes its key.
#[derive(Debug)]
pub(super) enum Action {
    Write(Key, Value),
    Request(BTreeMap<Key, Value>),
    Final(Key, bool),
    Freeze(bool),
}

impl Change {
    pub(super) fn values(&self) -> BTreeMap<Key, Value> {
        match &self.action {
            Action::Write(key, value) => BTreeMap::from([(*key, value.clone())]),
            Action::Request(values) => values.clone(),
            Action::Final(..) | Action::Freeze(_) => BTreeMap::new(),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Namespace {
    /// The path below the root of the tree.
    pub(super) path: &'static str,
    pub(super) is_reviewed: bool,
    pub(super) is_frozen: bool,
    pub(super) values: BTreeMap<Key, Value>,
    /// The flag outlives a deletion.
    pub(super) finals: BTreeSet<Key>,
    /// Every version of each key, with null for a deletion.
    pub(super) versions: BTreeMap<Key, Vec<Value>>,
}

#[derive(Clone, Debug)]
pub(super) struct Model {
    /// A parent comes before its children.
    pub(super) namespaces: Vec<Namespace>,
    pub(super) only_warns: bool,
    pub(super) has_retention: bool,
}

/// Whether a change is to be refused as a collision.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Refusal {
    Never,
    Possible,
    Required,
}

impl Model {
    pub(super) fn new(paths: &[&'static str]) -> Self {
        let empty = |path| Namespace {
            path,
            ..Namespace::default()
        };
        Self {
            namespaces: paths.iter().copied().map(empty).collect(),
            only_warns: false,
            has_retention: false,
        }
    }

    /// The same namespaces, without values or any rule that refuses one.
    pub(super) fn empty_twin(&self) -> Self {
        let paths: Vec<_> = self.namespaces.iter().map(|it| it.path).collect();
        Self {
            only_warns: true,
            ..Self::new(&paths)
        }
    }

    pub(super) fn after(&self, change: &Change) -> Self {
        let mut next = self.clone();
        let namespace = &mut next.namespaces[change.namespace];
        match change.action {
            Action::Write(..) | Action::Request(_) => {
                for (key, value) in change.values() {
                    namespace.versions.entry(key).or_default().push(value.clone());
                    namespace.values.insert(key, value);
                }
                namespace.values.retain(|_, value| !value.is_null());
            }
            Action::Final(key, true) => namespace.finals.extend([key]),
            Action::Final(key, false) => namespace.finals.retain(|it| *it != key),
            Action::Freeze(is_on) => namespace.is_frozen = is_on,
        }
        next
    }

    pub(super) fn view(&self, namespace: usize) -> View {
        let path = self.namespaces[namespace].path;
        let mut winners: BTreeMap<Key, Entry> = BTreeMap::new();
        for (origin, ancestor) in self.namespaces.iter().enumerate() {
            if !path.starts_with(ancestor.path) {
                continue;
            }
            for (&key, value) in &ancestor.values {
                if winners.get(key).is_none_or(|above| !above.is_final) {
                    let entry = Entry {
                        key,
                        origin,
                        is_final: ancestor.finals.contains(key),
                        leaves: leaves(&split_key(key), value),
                    };
                    winners.insert(key, entry);
                }
            }
        }
        let mut entries: Vec<_> = winners.into_values().collect();
        entries.sort_by_key(|it| {
            let final_origin = if it.is_final { it.origin } else { usize::MAX };
            (final_origin, Reverse(it.origin), it.key.matches('/').count())
        });
        View { entries }
    }

    /// Whether a freeze, a review or a `final` key could stop a change.
    pub(super) fn has_obstacle(&self) -> bool {
        let is_obstacle = |it: &Namespace| it.is_frozen || it.is_reviewed || !it.finals.is_empty();
        self.namespaces.iter().any(is_obstacle)
    }

    pub(super) fn refusal(&self, change: &Change) -> Refusal {
        let (proposed, values, mut refusal) = (self.after(change), change.values(), Refusal::Never);
        if self.only_warns {
            return refusal;
        }
        let is_written = |entry: &Entry| entry.origin == change.namespace && values.contains_key(entry.key);
        for namespace in 0..self.namespaces.len() {
            let (old, new) = (self.view(namespace), proposed.view(namespace));
            for (winner, loser) in new.pairs() {
                if old.has_pair(winner.key, loser.key) {
                    continue;
                }
                let (written, other) = match (is_written(winner), is_written(loser)) {
                    (true, false) => (winner, loser),
                    (false, true) => (loser, winner),
                    (true, true) | (false, false) => continue,
                };
                let mut found = self.refusal_of_value(change.namespace, written.key, &values[written.key]);
                // The request changes the other key too, but this view gets that key from another namespace.
                if values.contains_key(other.key) {
                    found = found.min(Refusal::Possible);
                }
                refusal = refusal.max(found);
            }
        }
        refusal
    }

    /// A key can return to an earlier value, unless retention may have dropped it.
    fn refusal_of_value(&self, namespace: usize, key: Key, value: &Value) -> Refusal {
        let versions = self.namespaces[namespace].versions.get(key).into_iter().flatten();
        match versions.rev().position(|it| it == value) {
            None => Refusal::Required,
            Some(2..) if self.has_retention => Refusal::Possible,
            Some(_) => Refusal::Never,
        }
    }
}

/// The value that wins for one key.
#[derive(PartialEq)]
pub(super) struct Entry {
    pub(super) key: Key,
    pub(super) origin: usize,
    pub(super) is_final: bool,
    pub(super) leaves: Leaves,
}

impl Entry {
    /// Whether this has a non-object on the way to the key of `other`.
    fn blocks(&self, other: &Self) -> bool {
        let target = split_key(other.key);
        let is_on_the_way = |place: &Place| place.len() < target.len() && target.starts_with(place);
        self.leaves.keys().any(is_on_the_way)
    }

    fn cannot_merge_with(&self, other: &Self) -> bool {
        self.blocks(other) || other.blocks(self)
    }

    /// Whether this has a leaf at, above or below `place`.
    fn claims(&self, place: &[String]) -> bool {
        let overlaps = |own: &Place| own.starts_with(place) || place.starts_with(own);
        self.leaves.keys().any(overlaps)
    }
}

#[derive(PartialEq)]
pub(super) struct View {
    /// The highest precedence comes first.
    pub(super) entries: Vec<Entry>,
}

impl View {
    fn above(&self, entry: &Entry) -> impl Iterator<Item = &Entry> {
        let key = entry.key;
        self.entries.iter().take_while(move |it| it.key != key)
    }

    /// The pairs that cannot merge. The first entry of each has precedence.
    pub(super) fn pairs(&self) -> Vec<(&Entry, &Entry)> {
        let mut pairs = Vec::new();
        for loser in &self.entries {
            let winners = self.above(loser).filter(|it| it.cannot_merge_with(loser));
            pairs.extend(winners.map(|winner| (winner, loser)));
        }
        pairs
    }

    pub(super) fn has_pair(&self, one: Key, two: Key) -> bool {
        let find = |key: Key| self.entries.iter().find(|it| it.key == key);
        find(one).zip(find(two)).is_some_and(|(a, b)| a.cannot_merge_with(b))
    }

    /// Whether `entry` loses a pair, and so belongs under a flat name.
    pub(super) fn displaces(&self, entry: &Entry) -> bool {
        self.above(entry).any(|it| it.cannot_merge_with(entry))
    }

    /// The entries that claim `place` and have precedence over `entry`.
    pub(super) fn rivals(&self, entry: &Entry, place: &[String]) -> Vec<&Entry> {
        self.above(entry).filter(|it| it.claims(place)).collect()
    }

    /// The leaves of `entry` that must be at their places.
    pub(super) fn due(&self, entry: &Entry) -> Leaves {
        let mut due = entry.leaves.clone();
        due.retain(|place, _| !self.displaces(entry) && self.rivals(entry, place).is_empty());
        due
    }
}

fn split_key(key: &str) -> Place {
    key.split('/').map(str::to_owned).collect()
}

/// Everything in `value` that has no members, if `value` is at `place`. A list is one leaf.
pub(super) fn leaves(place: &[String], value: &Value) -> Leaves {
    let Some(members) = value.as_object().filter(|it| place.is_empty() || !it.is_empty()) else {
        return Leaves::from([(place.to_vec(), value.clone())]);
    };
    let mut found = Leaves::new();
    for (name, member) in members {
        let mut inner = place.to_vec();
        inner.push(name.clone());
        found.extend(leaves(&inner, member));
    }
    found
}
