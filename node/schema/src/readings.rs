//! Presents a namespace to the validator under a schema's names for its keys.
//!
//! The first reading has each key under its own name. Further ones also put values under their aliases, as a client that
//! merges spellings would. Every reading must be valid, so an alias can never loosen a schema.
//!
//! For example, the schema lists `db.port` and the namespace has the key `DB.PORT`. The first reading has only
//! `DB.PORT`, and the second also has its value as `db.port`, where the schema's constraints reach it. The member
//! `port` of an object `db` is read as `db.port` in the same way. `key_names` decides on the names.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::canonical_json::canonical_json;
use confman_core::digest::Digest;
use confman_core::setting_name::to_shown;

use super::budget::{abort_run, charge, check_stack};
use super::compact::{CompactJson, Entry, JsonKind, JsonRef};
use super::fault::Fault;
use super::key_names::KeyNames;
use super::pointer::{join, split_key};

/// The cost of one entry: roughly the bytes that it and its origin take, excluding their text.
const STEPS_PER_ENTRY: u64 = 128;
const STEPS_PER_COPIED_BYTE: u64 = 8;

/// These keywords say which keys may exist, so they apply only to a key's own name, and not to its aliases.
const OWN_NAME_KEYWORDS: [&str; 4] = [
    "additionalProperties",
    "maxProperties",
    "propertyNames",
    "unevaluatedProperties",
];

/// Where a value really is, if it is read under another name than its key.
#[derive(Clone)]
struct Origin {
    pointer: String,
    is_alias: bool,
}

/// One object for the validator.
#[derive(Clone)]
pub(super) struct Reading<'o> {
    entries: Cow<'o, [Entry]>,
    origins: BTreeMap<String, Origin>,
    has_aliases: bool,
}

impl<'o> Reading<'o> {
    pub(super) fn as_stored(entries: &'o [Entry]) -> Self {
        Self {
            entries: Cow::Borrowed(entries),
            origins: BTreeMap::new(),
            has_aliases: false,
        }
    }

    /// Returns all readings of `entries`, and charges them to the current budget. If the keys are spelt as in the schema and
    /// none is nested, there is one, and nothing is copied.
    pub(super) fn find_all(entries: &'o [Entry], names: &KeyNames, is_property_only: bool) -> Vec<Self> {
        let mut own = Self::as_stored(entries);
        let mut aliased = AliasedValues::default();
        for (position, (key, value)) in entries.iter().enumerate() {
            let name = names.own_name(key);
            charge(names.lookup_steps(&name));
            for alias in names.aliases(&name) {
                aliased.add(alias, join("", key), Arc::clone(value));
            }
            if may_hold_listed(names, &name, value.root()) {
                aliased.add_members(names, &name, &join("", key), value.root());
            }
            if *name != **key {
                charge(STEPS_PER_ENTRY);
                own.entries.to_mut()[position].0 = Box::from(&*name);
                let origin = Origin {
                    pointer: join("", key),
                    is_alias: false,
                };
                own.origins.insert(name.into_owned(), origin);
            }
        }
        if let Cow::Owned(renamed) = &mut own.entries {
            renamed.sort_by(|one, other| one.0.cmp(&other.0));
        }
        let mut readings = vec![own];
        for round in aliased.rounds {
            // The other keys are needed only if the schema relates keys.
            let previous = readings.last().filter(|_| !is_property_only).cloned();
            readings.push(previous.unwrap_or_else(|| Self::as_stored(&[])).with_aliases(round));
        }
        readings
    }

    fn with_aliases(self, values: Vec<AliasedValue>) -> Self {
        for (name, _) in &*self.entries {
            charge(STEPS_PER_ENTRY + 3 * name.len() as u64);
        }
        let mut entries: BTreeMap<_, _> = self.entries.iter().cloned().collect();
        let mut origins = self.origins;
        for AliasedValue { alias, pointer, value } in values {
            entries.insert(Box::<str>::from(alias.as_str()), value);
            origins.insert(
                alias,
                Origin {
                    pointer,
                    is_alias: true,
                },
            );
        }
        Self {
            entries: Cow::Owned(entries.into_iter().collect()),
            origins,
            has_aliases: true,
        }
    }

    pub(super) fn json(&self) -> JsonRef<'_> {
        JsonRef::Document(&self.entries)
    }

    /// Returns the stored key that `pointer` leads into, or `None` for the namespace as a whole.
    pub(super) fn key_at(&self, pointer: &str) -> Option<String> {
        let (name, _) = split_key(pointer)?;
        match self.origins.get(&name) {
            Some(origin) => Some(split_key(&origin.pointer)?.0),
            None => Some(name),
        }
    }

    /// Returns whether `fault`, which is about the namespace as a whole, is left to the first reading.
    pub(super) fn ignores(&self, fault: &Fault) -> bool {
        self.has_aliases && OWN_NAME_KEYWORDS.contains(&fault.keyword.as_str())
    }

    /// Makes `fault`, which points to a name in this reading, point to the stored key that has the value.
    pub(super) fn locate(&self, mut fault: Fault) -> Fault {
        let Some((name, rest)) = split_key(&fault.pointer) else {
            // Messages show nested keys with slashes. A name that `propertyNames` refuses stays as the schema saw it,
            // because with slashes it might seem to satisfy the rule.
            if fault.keyword != "propertyNames" {
                fault.message = to_shown(&fault.message).into_owned();
            }
            return fault;
        };
        let Some(origin) = self.origins.get(&name) else {
            return fault;
        };
        charge(origin.pointer.len() as u64);
        fault.pointer = format!("{}{rest}", origin.pointer);
        if origin.is_alias {
            // The same bad value under one more spelling is a new violation.
            fault.fingerprint = Digest::of_canonical(&(&origin.pointer, fault.fingerprint));
            fault.message = format!("{} (the same setting as {})", fault.message, to_shown(&name));
        }
        fault
    }
}

struct AliasedValue {
    alias: String,
    pointer: String,
    value: Arc<CompactJson>,
}

/// Several values can have the same alias, so they are spread over rounds, each of which becomes a reading.
#[derive(Default)]
struct AliasedValues {
    rounds: Vec<Vec<AliasedValue>>,
    counts: BTreeMap<String, usize>,
}

impl AliasedValues {
    fn add(&mut self, alias: String, pointer: String, value: Arc<CompactJson>) {
        charge(STEPS_PER_ENTRY + (3 * alias.len() + pointer.len()) as u64);
        let count = self.counts.entry(alias.clone()).or_default();
        if *count == self.rounds.len() {
            // Each reading has a map of its own.
            charge(8 * STEPS_PER_ENTRY);
            self.rounds.push(Vec::new());
        }
        self.rounds[*count].push(AliasedValue { alias, pointer, value });
        *count += 1;
    }

    /// Adds the listed settings inside `value`, which is the setting `name` and is found at `pointer`.
    fn add_members(&mut self, names: &KeyNames, name: &str, pointer: &str, value: JsonRef<'_>) {
        check_stack();
        if let JsonKind::Array(items) = value.kind() {
            for (index, item) in items.enumerate() {
                self.add_member(names, &format!("{name}[{index}]"), &format!("{pointer}/{index}"), item);
            }
        }
        for (member, inner) in value.as_object().into_iter().flatten() {
            self.add_member(names, &format!("{name}.{member}"), &join(pointer, member), inner);
        }
    }

    fn add_member(&mut self, names: &KeyNames, name: &str, pointer: &str, value: JsonRef<'_>) {
        charge(STEPS_PER_COPIED_BYTE * name.len() as u64);
        for alias in names.listed_spellings(name) {
            let text = canonical_json(&value);
            charge(STEPS_PER_COPIED_BYTE * text.len() as u64);
            let Ok(copy) = serde_json::from_str::<CompactJson>(&text) else {
                abort_run();
            };
            self.add(alias, pointer.to_owned(), Arc::new(copy));
        }
        if may_hold_listed(names, name, value) {
            self.add_members(names, name, pointer, value);
        }
    }
}

fn may_hold_listed(names: &KeyNames, name: &str, value: JsonRef<'_>) -> bool {
    matches!(value.kind(), JsonKind::Object(_) | JsonKind::Array(_)) && names.may_hold_listed(name)
}
