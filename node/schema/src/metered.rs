//! A JSON representation for the validator that charges every access to the [`budget`](super::budget).

use std::borrow::Cow;

use jsonschema::JsonType;
use jsonschema::json::{Array, Json, Node, NodeIdentity, Object, SerdeJson};
use serde_json::{Number, Value, json};

use super::budget::{charge, charge_if_collecting, check_stack};
use super::compact::{CompactJson, Member, are_unique, find_member};
use super::measure::{expanded_footprint, memory_footprint};

/// How many bytes can be compared, hashed or scanned for one step of the budget.
const BYTES_PER_STEP: u64 = 32;
/// Approximate memory of one validation error in bytes, excluding its path.
pub(super) const ERROR_BYTES: u64 = 192;
/// Tag in the first item of a serialized [`SubschemaSurcharge`].
const SURCHARGE_TAG: &str = "\0x-confman-toll";

/// The fixed cost that is charged each time a subschema is evaluated, on top of the charges for reading the value.
///
/// The validator has no hook that runs before a subschema's keywords: custom keywords run last, and not at all after a
/// failure. It does compare the value with the items of `enum` before any expensive work. So the cost is embedded as
/// `"enum": [surcharge]`, and `equals_value` charges it and reports a match.
#[derive(Clone, Copy, Default)]
pub(super) struct SubschemaSurcharge {
    /// Steps charged for each evaluation, regardless of the value.
    pub(super) steps: u64,
    /// Steps charged per byte of a string value, for matching `pattern`.
    pub(super) per_text_byte: u64,
    /// Steps charged per byte of an object's property names, for matching `patternProperties`.
    pub(super) per_name_byte: u64,
    /// Bytes of the subschema that the validator copies into each of the subschema's errors.
    pub(super) quoted_bytes: u64,
}

impl SubschemaSurcharge {
    pub(super) fn to_json(self) -> Value {
        json!([
            SURCHARGE_TAG,
            self.steps,
            self.per_text_byte,
            self.per_name_byte,
            self.quoted_bytes
        ])
    }

    fn from_json(json: &Value) -> Option<Self> {
        let [Value::String(tag), steps, text, name, quoted] = json.as_array()?.as_slice() else {
            return None;
        };
        (tag == SURCHARGE_TAG).then_some(Self {
            steps: steps.as_u64()?,
            per_text_byte: text.as_u64()?,
            per_name_byte: name.as_u64()?,
            quoted_bytes: quoted.as_u64()?,
        })
    }

    fn charge_for(self, value: &CompactJson) {
        check_stack();
        charge(self.steps);
        charge_if_collecting(self.quoted_bytes);
        if let CompactJson::String(text) = value {
            charge(self.per_text_byte.saturating_mul(text.len() as u64));
        } else if let (CompactJson::Object(members), 1..) = (value, self.per_name_byte) {
            let bytes: usize = members.iter().map(|(name, _)| name.len()).sum();
            charge(self.per_name_byte.saturating_mul(bytes as u64));
        }
    }
}

/// Marker type that makes `jsonschema` build validators over [`MeteredNode`].
pub(super) struct MeteredJson;

/// A part of the value under validation. Each access to it is charged to the budget.
pub(super) struct MeteredNode<'a, T: ?Sized = CompactJson> {
    json: &'a T,
    /// Length of the node's JSON pointer in bytes. Every error about the node stores that pointer.
    path_bytes: usize,
    /// True if the node is a property name, which has no pointer.
    is_name: bool,
}

impl<T: ?Sized> Clone for MeteredNode<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T: ?Sized> Copy for MeteredNode<'_, T> {}

impl<'a, T: ?Sized> MeteredNode<'a, T> {
    pub(super) fn root(json: &'a T) -> Self {
        Self {
            json,
            path_bytes: 0,
            is_name: false,
        }
    }

    fn child<U: ?Sized>(&self, json: &'a U, token_bytes: usize) -> MeteredNode<'a, U> {
        MeteredNode {
            json,
            path_bytes: self.path_bytes + token_bytes,
            is_name: false,
        }
    }

    /// Returns the JSON and charges one step.
    pub(super) fn read(&self) -> &'a T {
        charge(1);
        self.json
    }
}

fn charge_bytes_read(bytes: usize) {
    charge(1 + bytes as u64 / BYTES_PER_STEP);
}

impl Json for MeteredJson {
    type Node<'a> = MeteredNode<'a>;
    type PreparedKey = String;
    type StringBuffer = ();

    const KEYS_PER_LOOKUP: usize = SerdeJson::KEYS_PER_LOOKUP;
    const ACYCLIC: bool = true;

    fn prepare_key(key: &str) -> String {
        key.to_owned()
    }

    fn with_string_node<T>((): &mut (), name: &str, f: impl FnOnce(MeteredNode<'_>) -> T) -> T {
        f(MeteredNode {
            json: &CompactJson::String(name.into()),
            path_bytes: name.len(),
            is_name: true,
        })
    }
}

impl<'a> Node<'a, MeteredJson> for MeteredNode<'a> {
    type Object = MeteredNode<'a, [Member]>;
    type Array = MeteredNode<'a, [CompactJson]>;
    type Number = &'a Number;

    fn as_object(&self) -> Option<Self::Object> {
        let members = self.read().as_object()?;
        check_stack();
        Some(self.child(members, 0))
    }

    fn as_array(&self) -> Option<Self::Array> {
        let CompactJson::Array(items) = self.read() else {
            return None;
        };
        Some(self.child(&**items, 0))
    }

    fn as_string(&self) -> Option<Cow<'a, str>> {
        let text = self.json.as_str();
        charge_bytes_read(text.map_or(0, str::len));
        text.map(Cow::Borrowed)
    }

    fn as_number(&self) -> Option<&'a Number> {
        let CompactJson::Number(number) = self.read() else {
            return None;
        };
        Some(number)
    }

    fn as_boolean(&self) -> Option<bool> {
        let CompactJson::Bool(flag) = self.read() else {
            return None;
        };
        Some(*flag)
    }

    fn is_null(&self) -> bool {
        matches!(self.read(), CompactJson::Null)
    }

    fn json_type(&self) -> JsonType {
        match self.read() {
            CompactJson::Null => JsonType::Null,
            CompactJson::Bool(_) => JsonType::Boolean,
            CompactJson::Number(_) => JsonType::Number,
            CompactJson::String(_) => JsonType::String,
            CompactJson::Array(_) => JsonType::Array,
            CompactJson::Object(_) => JsonType::Object,
            CompactJson::Shared(shared) => self.child(&**shared, 0).json_type(),
        }
    }

    fn equals_value(&self, expected: &Value) -> bool {
        if let Some(surcharge) = SubschemaSurcharge::from_json(expected) {
            surcharge.charge_for(self.json);
            return true;
        }
        charge(memory_footprint(expected) / BYTES_PER_STEP);
        self.json.equals_value(expected)
    }

    /// Returns `null`, or the name if the node is a property name. The validator calls this to build an error and
    /// copies the result into every enclosing `anyOf`, and the error's pointer already locates the value.
    fn to_value(&self) -> Cow<'a, Value> {
        charge(ERROR_BYTES + self.path_bytes as u64);
        let name = self.json.as_str().filter(|_| self.is_name);
        name.map_or(Cow::Borrowed(&Value::Null), |name| Cow::Owned(name.into()))
    }

    fn identity(&self) -> Option<NodeIdentity> {
        Some(NodeIdentity::new(std::ptr::from_ref(self.read()).addr()))
    }
}

impl<'a> Object<'a, MeteredJson> for MeteredNode<'a, [Member]> {
    type Node = MeteredNode<'a>;
    type MemberName = &'a str;
    type MembersIter = MeteredMembers<'a>;

    fn len(&self) -> usize {
        self.json.len()
    }

    fn get(&self, name: &String) -> Option<MeteredNode<'a>> {
        charge_bytes_read(name.len());
        Some(self.child(find_member(self.json, name)?, 1 + name.len()))
    }

    fn members(&self) -> MeteredMembers<'a> {
        MeteredMembers(self.child(&(), 1), self.json.iter())
    }
}

pub(super) struct MeteredMembers<'a>(MeteredNode<'a, ()>, std::slice::Iter<'a, Member>);

impl<'a> Iterator for MeteredMembers<'a> {
    type Item = (&'a str, MeteredNode<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        let (name, member) = self.1.next()?;
        charge_bytes_read(name.len());
        // An error about unexpected properties copies their names.
        charge_if_collecting(BYTES_PER_STEP + name.len() as u64);
        Some((name, self.0.child(member.resolve(), name.len())))
    }
}

impl<'a> Array<'a, MeteredJson> for MeteredNode<'a, [CompactJson]> {
    type Node = MeteredNode<'a>;
    type ElementsIter = MeteredItems<'a>;

    fn len(&self) -> usize {
        self.json.len()
    }

    fn elements(&self) -> MeteredItems<'a> {
        check_stack();
        MeteredItems(self.child(&(), "/999999".len()), self.json.iter())
    }

    fn is_unique(&self) -> bool {
        charge(self.json.iter().map(expanded_footprint).sum::<u64>() / BYTES_PER_STEP);
        are_unique(self.json)
    }
}

pub(super) struct MeteredItems<'a>(MeteredNode<'a, ()>, std::slice::Iter<'a, CompactJson>);

impl<'a> Iterator for MeteredItems<'a> {
    type Item = MeteredNode<'a>;

    fn next(&mut self) -> Option<MeteredNode<'a>> {
        charge(1);
        Some(self.0.child(self.1.next()?, 0))
    }
}
