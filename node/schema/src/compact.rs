//! A compact form of the values under validation. It takes at most 6 times the size of their text, whereas
//! `serde_json::Value` takes over 100 times for small objects.

mod build;
mod equality;

use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize as _, Serialize, Serializer};
use serde_json::{Number, Value};

/// One JSON value in two allocations.
#[derive(Debug, Default)]
pub(crate) struct CompactJson {
    root: Slot,
    /// The children of all arrays and objects. Those of one parent are adjacent.
    slots: Vec<Slot>,
    /// All strings and member names.
    text: String,
    /// Whether this is a binary value, whose root is a base64 string.
    pub(crate) is_binary: bool,
}

/// A node of a [`CompactJson`]. Numbers are stored as bytes, because their alignment would make it a third larger.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Slot {
    #[default]
    Null,
    Bool(bool),
    Unsigned([u8; 8]),
    Signed([u8; 8]),
    Float([u8; 8]),
    String(Span),
    Array(Span),
    /// Names alternate with their values, and are sorted.
    Object(Span),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    start: u32,
    end: u32,
}

impl Span {
    fn range(self) -> Range<usize> {
        self.start as usize..self.end as usize
    }
}

/// A key of a document and its value, which documents share.
pub(crate) type Entry = (Box<str>, Arc<CompactJson>);

/// Returns the position of `key` in sorted `entries`, or the position at which to insert it.
pub(crate) fn search(entries: &[Entry], key: &str) -> Result<usize, usize> {
    entries.binary_search_by(|(other, _)| (**other).cmp(key))
}

impl CompactJson {
    pub(crate) fn string(text: &str) -> Self {
        u32::try_from(text.len()).map_or_else(
            |_| Self::default(),
            |end| Self {
                root: Slot::String(Span { start: 0, end }),
                slots: Vec::new(),
                text: text.to_owned(),
                is_binary: false,
            },
        )
    }

    pub(crate) fn root(&self) -> JsonRef<'_> {
        JsonRef::Value(self, &self.root)
    }

    fn name(&self, slot: Slot) -> &str {
        let Slot::String(span) = slot else { return "" };
        &self.text[span.range()]
    }
}

impl From<&Value> for CompactJson {
    fn from(value: &Value) -> Self {
        // Fails only beyond 4 GiB.
        Self::deserialize(value).unwrap_or_default()
    }
}

/// A document or a part of one.
#[derive(Clone, Copy)]
pub(crate) enum JsonRef<'a> {
    /// An object of sorted entries.
    Document(&'a [Entry]),
    Value(&'a CompactJson, &'a Slot),
}

/// The type and content of a [`JsonRef`].
pub(crate) enum JsonKind<'a> {
    Null,
    Bool(bool),
    Number(Number),
    String(&'a str),
    Array(Items<'a>),
    Object(Members<'a>),
}

impl<'a> JsonRef<'a> {
    pub(crate) fn kind(self) -> JsonKind<'a> {
        let (json, slot) = match self {
            Self::Document(entries) => return JsonKind::Object(Members::Document(entries)),
            Self::Value(json, slot) => (json, *slot),
        };
        match slot {
            Slot::Null => JsonKind::Null,
            Slot::Bool(flag) => JsonKind::Bool(flag),
            Slot::Unsigned(bytes) => JsonKind::Number(u64::from_ne_bytes(bytes).into()),
            Slot::Signed(bytes) => JsonKind::Number(i64::from_ne_bytes(bytes).into()),
            Slot::Float(bytes) => Number::from_f64(f64::from_ne_bytes(bytes)).map_or(JsonKind::Null, JsonKind::Number),
            Slot::String(span) => JsonKind::String(&json.text[span.range()]),
            Slot::Array(span) => JsonKind::Array(Items {
                json,
                slots: &json.slots[span.range()],
            }),
            Slot::Object(span) => JsonKind::Object(Members::Value(json, json.slots[span.range()].as_chunks().0)),
        }
    }

    pub(crate) fn as_object(self) -> Option<Members<'a>> {
        let JsonKind::Object(members) = self.kind() else {
            return None;
        };
        Some(members)
    }

    pub(crate) fn as_str(self) -> Option<&'a str> {
        let JsonKind::String(text) = self.kind() else {
            return None;
        };
        Some(text)
    }

    pub(crate) fn is_binary(self) -> bool {
        matches!(self, Self::Value(json, _) if json.is_binary)
    }

    /// An address that no other node of the document has.
    pub(crate) fn address(self) -> usize {
        match self {
            Self::Document(entries) => entries.as_ptr().addr(),
            Self::Value(_, slot) => std::ptr::from_ref(slot).addr(),
        }
    }

    /// Looks up a JSON pointer (RFC 6901).
    pub(crate) fn pointer(self, pointer: &str) -> Option<Self> {
        pointer.split('/').skip(1).try_fold(self, |parent, token| {
            if let JsonKind::Array(Items { json, slots }) = parent.kind() {
                return Some(Self::Value(json, slots.get(token.parse::<usize>().ok()?)?));
            }
            parent.as_object()?.get(&token.replace("~1", "/").replace("~0", "~"))
        })
    }
}

impl Serialize for JsonRef<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.kind() {
            JsonKind::Null => serializer.serialize_unit(),
            JsonKind::Bool(flag) => flag.serialize(serializer),
            JsonKind::Number(number) => number.serialize(serializer),
            JsonKind::String(text) => text.serialize(serializer),
            JsonKind::Array(items) => serializer.collect_seq(items),
            JsonKind::Object(members) => serializer.collect_map(members),
        }
    }
}

/// The items of an array.
#[derive(Clone)]
pub(crate) struct Items<'a> {
    json: &'a CompactJson,
    slots: &'a [Slot],
}

impl<'a> Iterator for Items<'a> {
    type Item = JsonRef<'a>;

    fn next(&mut self) -> Option<Self::Item> {
        Some(JsonRef::Value(self.json, self.slots.split_off_first()?))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.slots.iter().size_hint()
    }
}

impl ExactSizeIterator for Items<'_> {}

/// The members of an object, sorted by name.
#[derive(Clone)]
pub(crate) enum Members<'a> {
    Document(&'a [Entry]),
    Value(&'a CompactJson, &'a [[Slot; 2]]),
}

impl<'a> Members<'a> {
    pub(crate) fn get(&self, name: &str) -> Option<JsonRef<'a>> {
        match *self {
            Self::Document(entries) => Some(entries[search(entries, name).ok()?].1.root()),
            Self::Value(json, members) => {
                let at = members.binary_search_by_key(&name, |[name, _]| json.name(*name)).ok()?;
                Some(JsonRef::Value(json, &members[at][1]))
            }
        }
    }
}

impl<'a> Iterator for Members<'a> {
    type Item = (&'a str, JsonRef<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            Self::Document(entries) => entries.split_off_first().map(|(key, value)| (&**key, value.root())),
            Self::Value(json, members) => {
                let [name, value] = members.split_off_first()?;
                Some((json.name(*name), JsonRef::Value(json, value)))
            }
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        match self {
            Self::Document(entries) => entries.iter().size_hint(),
            Self::Value(_, members) => members.iter().size_hint(),
        }
    }
}

impl ExactSizeIterator for Members<'_> {}

#[cfg(test)]
mod tests {
    use jsonschema::json::{cmp, unique};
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

    #[test]
    fn members_are_found_whatever_their_order_in_the_text() {
        let json: CompactJson = serde_json::from_str(r#"{"c":[1],"a":{"z":2,"":3},"b":"x"}"#).expect("JSON");
        let found = ["/c/0", "/a/z", "/a/", "/b", "/d"].map(|pointer| json.root().pointer(pointer));
        assert_eq!(json!(found), json!([1, 2, 3, "x", null]));
    }

    proptest! {
        #[test]
        fn behaves_like_serde_json(values in prop::collection::vec(values(), 1..8), pointer in "(/(a|~0|~1|0|1)){0,2}") {
            let parsed: CompactJson = serde_json::from_str(&json!(values).to_string())?;
            prop_assert_eq!(&parsed, &CompactJson::from(&json!(values)));
            let JsonKind::Array(items) = parsed.root().kind() else { return Err(TestCaseError::fail("not an array")) };
            prop_assert_eq!(items.are_unique(), unique::is_unique(&values));
            for (compact, value) in items.zip(&values) {
                prop_assert_eq!(CompactJson::from(value) == CompactJson::from(&values[0]), *value == values[0]);
                prop_assert_eq!(compact.equals_value(&values[0]), cmp::equal(value, &values[0]));
                prop_assert_eq!(compact.pointer(&pointer).map(|it| json!(it)), value.pointer(&pointer).cloned());
            }
        }
    }
}
