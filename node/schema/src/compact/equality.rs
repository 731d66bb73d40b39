//! Compares JSON values, either exactly or as JSON Schema does, under which `1` equals `1.0`.

use std::hash::{BuildHasher as _, DefaultHasher, Hash as _, Hasher as _, RandomState};

use jsonschema::json::cmp;
use serde_json::{Number, Value};

use super::{CompactJson, Items, JsonKind, JsonRef};

impl PartialEq for CompactJson {
    fn eq(&self, other: &Self) -> bool {
        self.root().equals(other.root(), Number::eq)
    }
}

impl Eq for CompactJson {}

impl JsonRef<'_> {
    /// Equality as JSON Schema defines it.
    pub(crate) fn equals_value(self, expected: &Value) -> bool {
        match (self.kind(), expected) {
            (JsonKind::Null, Value::Null) => true,
            (JsonKind::Bool(one), Value::Bool(other)) => one == *other,
            (JsonKind::Number(one), Value::Number(other)) => cmp::equal_numbers(&&one, other),
            (JsonKind::String(one), Value::String(other)) => one == other,
            (JsonKind::Array(one), Value::Array(other)) => {
                one.len() == other.len() && one.zip(other).all(|(one, other)| one.equals_value(other))
            }
            (JsonKind::Object(mut one), Value::Object(other)) => {
                one.len() == other.len()
                    && one.all(|(name, one)| other.get(name).is_some_and(|it| one.equals_value(it)))
            }
            _ => false,
        }
    }

    fn equals(self, other: JsonRef<'_>, equal_numbers: fn(&Number, &Number) -> bool) -> bool {
        match (self.kind(), other.kind()) {
            (JsonKind::Null, JsonKind::Null) => true,
            (JsonKind::Bool(one), JsonKind::Bool(other)) => one == other,
            (JsonKind::Number(one), JsonKind::Number(other)) => equal_numbers(&one, &other),
            (JsonKind::String(one), JsonKind::String(other)) => one == other,
            (JsonKind::Array(one), JsonKind::Array(other)) => {
                one.len() == other.len() && one.zip(other).all(|(one, other)| one.equals(other, equal_numbers))
            }
            (JsonKind::Object(one), JsonKind::Object(other)) => {
                one.len() == other.len()
                    && one
                        .zip(other)
                        .all(|(one, other)| one.0 == other.0 && one.1.equals(other.1, equal_numbers))
            }
            _ => false,
        }
    }

    /// Values that are equal under JSON Schema hash alike.
    fn hash_into(self, hasher: &mut DefaultHasher) {
        let kind = self.kind();
        std::mem::discriminant(&kind).hash(hasher);
        match kind {
            JsonKind::Null => {}
            JsonKind::Bool(flag) => flag.hash(hasher),
            // Adding zero turns -0.0 into 0.0.
            JsonKind::Number(number) => number.as_f64().map(|number| (number + 0.0).to_bits()).hash(hasher),
            JsonKind::String(text) => text.hash(hasher),
            JsonKind::Array(items) => {
                items.len().hash(hasher);
                items.for_each(|item| item.hash_into(hasher));
            }
            JsonKind::Object(members) => {
                members.len().hash(hasher);
                for (name, member) in members {
                    name.hash(hasher);
                    member.hash_into(hasher);
                }
            }
        }
    }
}

impl Items<'_> {
    /// Returns true if no two items are equal as JSON Schema defines it.
    pub(crate) fn are_unique(&self) -> bool {
        let (state, item) = (RandomState::new(), |slot| JsonRef::Value(self.json, slot));
        let hash = |slot| {
            let mut hasher = state.build_hasher();
            item(slot).hash_into(&mut hasher);
            hasher.finish()
        };
        let mut hashed: Vec<_> = self.slots.iter().map(|slot| (hash(slot), slot)).collect();
        hashed.sort_unstable_by_key(|(hash, _)| *hash);
        let are_equal = |one, other| item(one).equals(item(other), |one, other| cmp::equal_numbers(&one, other));
        hashed.chunk_by(|one, next| one.0 == next.0).all(|colliding| {
            let mut slots = colliding.iter().enumerate();
            slots.all(|(at, &(_, slot))| !colliding[..at].iter().any(|&(_, earlier)| are_equal(earlier, slot)))
        })
    }
}
