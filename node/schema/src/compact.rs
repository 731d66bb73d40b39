//! A compact JSON tree for the values under validation. It takes at most 16 times the size of its text, whereas
//! `serde_json::Value` takes over 100 times for small objects.

use std::fmt;
use std::hash::{BuildHasher as _, Hash, Hasher, RandomState};
use std::sync::Arc;

use jsonschema::json::cmp;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Number, Value};

pub(super) type Member = (Box<str>, CompactJson);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum CompactJson {
    Null,
    Bool(bool),
    Number(Number),
    String(Box<str>),
    Array(Box<[Self]>),
    /// Sorted by name.
    Object(Vec<Member>),
    /// A key's whole value, which documents share. Occurs only directly under a document's root.
    Shared(Arc<Self>),
}

/// Returns the position of `name` in sorted `members`, or the position at which to insert it.
pub(super) fn search(members: &[Member], name: &str) -> Result<usize, usize> {
    members.binary_search_by(|(other, _)| (**other).cmp(name))
}

pub(super) fn find_member<'m>(members: &'m [Member], name: &str) -> Option<&'m CompactJson> {
    Some(members[search(members, name).ok()?].1.resolve())
}

impl CompactJson {
    fn from_members(mut members: Vec<Member>) -> Self {
        members.shrink_to_fit();
        members.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
        Self::Object(members)
    }

    /// Looks through [`Self::Shared`].
    pub(super) fn resolve(&self) -> &Self {
        if let Self::Shared(shared) = self { shared } else { self }
    }

    pub(super) fn as_object(&self) -> Option<&[Member]> {
        let Self::Object(members) = self else { return None };
        Some(members)
    }

    pub(super) fn as_str(&self) -> Option<&str> {
        let Self::String(text) = self else { return None };
        Some(text)
    }

    /// Looks up a JSON pointer (RFC 6901).
    pub(super) fn pointer(&self, pointer: &str) -> Option<&Self> {
        pointer.split('/').skip(1).try_fold(self, |json, token| {
            if let Self::Array(items) = json {
                return items.get(token.parse::<usize>().ok()?);
            }
            find_member(json.as_object()?, &token.replace("~1", "/").replace("~0", "~"))
        })
    }

    /// Equality as JSON Schema defines it, under which `1` equals `1.0`.
    pub(super) fn equals_value(&self, expected: &Value) -> bool {
        match (self.resolve(), expected) {
            (Self::Null, Value::Null) => true,
            (Self::Bool(one), Value::Bool(other)) => one == other,
            (Self::Number(one), Value::Number(other)) => cmp::equal_numbers(&one, other),
            (Self::String(one), Value::String(other)) => **one == **other,
            (Self::Array(one), Value::Array(other)) => {
                one.len() == other.len() && one.iter().zip(other).all(|(one, other)| one.equals_value(other))
            }
            (Self::Object(one), Value::Object(other)) => {
                let is_in_other = |(name, one): &Member| other.get(&**name).is_some_and(|it| one.equals_value(it));
                one.len() == other.len() && one.iter().all(is_in_other)
            }
            _ => false,
        }
    }

    /// Like [`Self::equals_value`].
    fn equals(&self, other: &Self) -> bool {
        match (self.resolve(), other.resolve()) {
            (Self::Number(one), Self::Number(other)) => cmp::equal_numbers(&one, other),
            (Self::Array(one), Self::Array(other)) => {
                one.len() == other.len() && one.iter().zip(other).all(|(one, other)| one.equals(other))
            }
            (Self::Object(one), Self::Object(other)) => {
                let mut pairs = one.iter().zip(other);
                one.len() == other.len() && pairs.all(|(one, other)| one.0 == other.0 && one.1.equals(&other.1))
            }
            (one, other) => one == other,
        }
    }
}

/// Returns true if no two of `items` are equal as JSON Schema defines it.
pub(super) fn are_unique(items: &[CompactJson]) -> bool {
    let state = RandomState::new();
    let mut hashed: Vec<_> = items.iter().map(|item| (state.hash_one(item), item)).collect();
    hashed.sort_unstable_by_key(|(hash, _)| *hash);
    hashed.chunk_by(|one, next| one.0 == next.0).all(|colliding| {
        let mut items = colliding.iter().enumerate();
        items.all(|(at, (_, item))| !colliding[..at].iter().any(|(_, earlier)| earlier.equals(item)))
    })
}

impl Hash for CompactJson {
    fn hash<H: Hasher>(&self, state: &mut H) {
        std::mem::discriminant(self).hash(state);
        match self {
            Self::Null => {}
            Self::Bool(flag) => flag.hash(state),
            // Adding zero turns -0.0 into 0.0.
            Self::Number(number) => number.as_f64().map(|number| (number + 0.0).to_bits()).hash(state),
            Self::String(text) => text.hash(state),
            Self::Array(items) => items.hash(state),
            Self::Object(members) => members.hash(state),
            Self::Shared(shared) => shared.hash(state),
        }
    }
}

impl From<Value> for CompactJson {
    fn from(value: Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Bool(flag) => Self::Bool(flag),
            Value::Number(number) => Self::Number(number),
            Value::String(text) => Self::String(text.into()),
            Value::Array(items) => Self::Array(items.into_iter().map(Self::from).collect()),
            Value::Object(members) => {
                let members = members.into_iter().map(|(name, member)| (name.into(), member.into()));
                Self::from_members(members.collect())
            }
        }
    }
}

impl Serialize for CompactJson {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_unit(),
            Self::Bool(flag) => flag.serialize(serializer),
            Self::Number(number) => number.serialize(serializer),
            Self::String(text) => text.serialize(serializer),
            Self::Array(items) => items.serialize(serializer),
            Self::Object(members) => serializer.collect_map(members.iter().map(|(name, member)| (name, member))),
            Self::Shared(shared) => (**shared).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for CompactJson {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(JsonVisitor)
    }
}

struct JsonVisitor;

impl<'de> Visitor<'de> for JsonVisitor {
    type Value = CompactJson;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<CompactJson, E> {
        Ok(CompactJson::Null)
    }

    fn visit_bool<E>(self, flag: bool) -> Result<CompactJson, E> {
        Ok(CompactJson::Bool(flag))
    }

    fn visit_i64<E>(self, number: i64) -> Result<CompactJson, E> {
        Ok(CompactJson::Number(number.into()))
    }

    fn visit_u64<E>(self, number: u64) -> Result<CompactJson, E> {
        Ok(CompactJson::Number(number.into()))
    }

    fn visit_f64<E>(self, number: f64) -> Result<CompactJson, E> {
        Ok(Value::from(number).into())
    }

    fn visit_str<E>(self, text: &str) -> Result<CompactJson, E> {
        Ok(CompactJson::String(text.into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<CompactJson, A::Error> {
        let mut items = Vec::with_capacity(1);
        while let Some(item) = access.next_element()? {
            items.push(item);
        }
        Ok(CompactJson::Array(items.into()))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<CompactJson, A::Error> {
        let mut members = Vec::with_capacity(1);
        while let Some(member) = access.next_entry()? {
            members.push(member);
        }
        Ok(CompactJson::from_members(members))
    }
}

#[cfg(test)]
mod tests {
    use jsonschema::json::unique;
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    fn values() -> impl Strategy<Value = Value> {
        let leaves = json!([null, true, 0, -0.0, 1, 1.0, -1, 0.5, u64::MAX, u64::MAX - 1, "", "1"]);
        prop::sample::select(leaves.as_array().cloned().unwrap_or_default()).prop_recursive(2, 6, 2, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
                prop::collection::btree_map("[a/~]", inner, 0..3).prop_map(Value::from_iter),
            ]
        })
    }

    proptest! {
        #[test]
        fn behaves_like_serde_json(values in prop::collection::vec(values(), 1..8), pointer in "(/(a|~0|~1|0|1)){0,2}") {
            let parsed: Vec<CompactJson> = serde_json::from_str(&json!(values).to_string())?;
            prop_assert_eq!(are_unique(&parsed), unique::is_unique(&values));
            for (compact, value) in parsed.iter().zip(&values) {
                prop_assert_eq!(compact, &CompactJson::from(value.clone()));
                prop_assert_eq!(compact.equals_value(&values[0]), cmp::equal(value, &values[0]));
                prop_assert_eq!(compact.pointer(&pointer).map(|it| json!(it)), value.pointer(&pointer).cloned());
            }
        }
    }
}
