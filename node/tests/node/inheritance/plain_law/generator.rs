//! Chooses trees and their changes. Most keys are below `db`, so that their places overlap. No key is named like a
//! namespace, and no two have the same dotenv name. Each text is written once, so it tells which key it came from.

use std::collections::BTreeMap;

use confman_testing::seeds::seeded_rng;
use proptest::prelude::RngExt as _;
use proptest::test_runner::TestRng;
use serde_json::{Map, Value, json};

use super::model::{Action, Change, Key, Model, Namespace};

const SHAPES: [&[&str]; 3] = [&["", "/a", "/a/c"], &["", "/a", "/b"], &["", "/a", "/a/c", "/b"]];
const KEYS: [Key; 10] = [
    "db",
    "db",
    "db",
    "db/host",
    "db/host",
    "db/pool",
    "db/pool",
    "db/pool/size",
    "db/user",
    "log",
];

pub(super) struct Generator {
    seed: u64,
    random: TestRng,
    texts: u32,
}

impl Generator {
    pub(super) fn new(seed: u64) -> Self {
        let random = seeded_rng(seed);
        Self { seed, random, texts: 0 }
    }

    fn below(&mut self, limit: usize) -> usize {
        self.random.random_range(0..limit)
    }

    fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.below(options.len())]
    }

    /// The rules follow from the seed, so that any six seeds in a row have each of them.
    pub(super) fn tree(&mut self) -> Model {
        let mut model = Model::new(self.pick(&SHAPES));
        model.has_retention = self.seed.is_multiple_of(2);
        model.only_warns = self.seed % 3 == 1;
        if self.seed % 3 == 2 {
            let child = 1 + self.below(model.namespaces.len() - 1);
            let reviewed = model.namespaces[child].path;
            for namespace in &mut model.namespaces {
                namespace.is_reviewed = namespace.path.starts_with(reviewed);
            }
        }
        model
    }

    pub(super) fn change(&mut self, model: &Model) -> Change {
        let frozen = model.namespaces.iter().position(|it| it.is_frozen);
        // A long freeze would leave little to test.
        if let Some(namespace) = frozen
            && self.below(3) == 0
        {
            let action = Action::Freeze(false);
            return Change { namespace, action };
        }
        loop {
            let namespace = self.below(model.namespaces.len());
            let own = &model.namespaces[namespace];
            let action = match self.below(20) {
                0..2 => (frozen.is_none() && namespace > 0).then_some(Action::Freeze(true)),
                2..6 => self
                    .live_key(own)
                    .map(|key| Action::Final(key, !own.finals.contains(key))),
                6..8 => self.two_edits(own),
                _ => self.edit(own).map(|(key, value)| {
                    let requests_in_four = if own.is_reviewed { 3 } else { 1 };
                    if self.below(4) < requests_in_four {
                        Action::Request(BTreeMap::from([(key, value)]))
                    } else {
                        Action::Write(key, value)
                    }
                }),
            };
            if let Some(action) = action {
                return Change { namespace, action };
            }
        }
    }

    /// The changes that give an empty tree the live values and flags of `model`.
    pub(super) fn rebuild(&mut self, model: &Model) -> Vec<Change> {
        let (mut changes, mut flags) = (Vec::new(), Vec::new());
        // Children get their flags first, while no ancestor's flag forbids that.
        for (namespace, own) in model.namespaces.iter().enumerate().rev() {
            for (&key, value) in &own.values {
                let (action, position) = (Action::Write(key, value.clone()), self.below(changes.len() + 1));
                changes.insert(position, Change { namespace, action });
                if own.finals.contains(key) {
                    let action = Action::Final(key, true);
                    flags.push(Change { namespace, action });
                }
            }
        }
        changes.extend(flags);
        changes
    }

    fn live_key(&mut self, own: &Namespace) -> Option<Key> {
        let keys: Vec<_> = own.values.keys().copied().collect();
        (!keys.is_empty()).then(|| self.pick(&keys))
    }

    fn two_edits(&mut self, own: &Namespace) -> Option<Action> {
        Some(Action::Request(BTreeMap::from([self.edit(own)?, self.edit(own)?])))
    }

    /// A deletion, a return to an earlier version or a new value, unless it would change nothing.
    fn edit(&mut self, own: &Namespace) -> Option<(Key, Value)> {
        let key = self.pick(&KEYS);
        let (key, value) = match self.below(10) {
            0..2 => (self.live_key(own)?, Value::Null),
            2..5 => {
                let versions = own.versions.get(key)?;
                (key, versions[self.below(versions.len())].clone())
            }
            _ => (key, self.value(key)),
        };
        (*own.values.get(key).unwrap_or(&Value::Null) != value).then_some((key, value))
    }

    fn value(&mut self, place: &str) -> Value {
        let names: &[&str] = match place {
            "db" => &["host", "pool", "port"],
            "db/pool" => &["size", "max"],
            _ => &[],
        };
        let mut members = Map::new();
        if self.below(4) > 0 {
            for name in names {
                if self.below(4) > 0 {
                    members.insert((*name).to_owned(), self.value(&format!("{place}/{name}")));
                }
            }
        }
        if !members.is_empty() {
            return Value::Object(members);
        }
        self.texts += 1;
        let text = format!("v{}", self.texts);
        match self.below(12) {
            0 => json!([]),
            1 => json!([text]),
            2 => json!(self.texts),
            _ => json!(text),
        }
    }
}
