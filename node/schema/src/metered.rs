//! A JSON representation for the validator that charges every access to the [`budget`](super::budget).

use std::borrow::Cow;

use jsonschema::json::{Array, Json, Node, NodeIdentity, Object, SerdeJson};
use jsonschema::{JsonType, Validator};
use serde_json::{Number, Value, json};

use super::budget::{charge, charge_if_collecting, check_stack, count_error};
use super::compact::{CompactJson, Items, JsonKind, JsonRef, Members};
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

    fn charge_for(self, value: JsonRef<'_>) {
        check_stack();
        charge(self.steps);
        charge_if_collecting(self.quoted_bytes);
        if let Some(text) = value.as_str() {
            charge(self.per_text_byte.saturating_mul(text.len() as u64));
        } else if let (Some(members), 1..) = (value.as_object(), self.per_name_byte) {
            let bytes: usize = members.map(|(name, _)| name.len()).sum();
            charge(self.per_name_byte.saturating_mul(bytes as u64));
        }
    }
}

/// Marker type that makes `jsonschema` build validators over [`MeteredNode`].
pub(super) struct MeteredJson;

pub(super) type PatternCompiler<'c> = &'c dyn Fn(&str) -> Option<Validator<MeteredJson>>;

/// A part of the value under validation. Each access to it is charged to the budget.
#[derive(Clone, Copy)]
pub(super) struct Metered<T> {
    json: T,
    /// Length of the node's JSON pointer in bytes. Every error about the node stores that pointer.
    pub(super) path_bytes: usize,
    /// True if the node is a property name, which has no pointer.
    is_name: bool,
    /// How many parsed files enclose the node, or `None` if this validation does not look inside text.
    pub(super) content_depth: Option<u8>,
}

pub(super) type MeteredNode<'a> = Metered<JsonRef<'a>>;

impl<T> Metered<T> {
    fn child<U>(&self, json: U, token_bytes: usize) -> Metered<U> {
        Metered {
            json,
            path_bytes: self.path_bytes + token_bytes,
            is_name: false,
            content_depth: self.content_depth,
        }
    }
}

impl<'a> MeteredNode<'a> {
    pub(super) fn root(json: JsonRef<'a>) -> Self {
        Self::at_content_depth(json, None)
    }

    pub(super) fn at_content_depth(json: JsonRef<'a>, content_depth: Option<u8>) -> Self {
        Self {
            json,
            path_bytes: 0,
            is_name: false,
            content_depth,
        }
    }

    /// Returns the JSON and charges one step.
    pub(super) fn read(&self) -> JsonRef<'a> {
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
            json: CompactJson::string(name).root(),
            path_bytes: name.len(),
            is_name: true,
            content_depth: None,
        })
    }
}

impl<'a> Node<'a, MeteredJson> for MeteredNode<'a> {
    type Object = Metered<Members<'a>>;
    type Array = Metered<Items<'a>>;
    type Number = Number;

    fn as_object(&self) -> Option<Self::Object> {
        let members = self.read().as_object()?;
        check_stack();
        Some(self.child(members, 0))
    }

    fn as_array(&self) -> Option<Self::Array> {
        let JsonKind::Array(items) = self.read().kind() else {
            return None;
        };
        Some(self.child(items, 0))
    }

    fn as_string(&self) -> Option<Cow<'a, str>> {
        let text = self.json.as_str();
        charge_bytes_read(text.map_or(0, str::len));
        text.map(Cow::Borrowed)
    }

    fn as_number(&self) -> Option<Number> {
        let JsonKind::Number(number) = self.read().kind() else {
            return None;
        };
        Some(number)
    }

    fn as_boolean(&self) -> Option<bool> {
        let JsonKind::Bool(flag) = self.read().kind() else {
            return None;
        };
        Some(flag)
    }

    fn is_null(&self) -> bool {
        matches!(self.read().kind(), JsonKind::Null)
    }

    fn json_type(&self) -> JsonType {
        match self.read().kind() {
            JsonKind::Null => JsonType::Null,
            JsonKind::Bool(_) => JsonType::Boolean,
            JsonKind::Number(_) => JsonType::Number,
            JsonKind::String(_) => JsonType::String,
            JsonKind::Array(_) => JsonType::Array,
            JsonKind::Object(_) => JsonType::Object,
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
        count_error();
        charge(ERROR_BYTES + self.path_bytes as u64);
        let name = self.json.as_str().filter(|_| self.is_name);
        name.map_or(Cow::Borrowed(&Value::Null), |name| Cow::Owned(name.into()))
    }

    fn identity(&self) -> Option<NodeIdentity> {
        Some(NodeIdentity::new(self.read().address()))
    }
}

impl<'a> Object<'a, MeteredJson> for Metered<Members<'a>> {
    type Node = MeteredNode<'a>;
    type MemberName = &'a str;
    type MembersIter = MeteredMembers<'a>;

    fn len(&self) -> usize {
        self.json.len()
    }

    fn get(&self, name: &String) -> Option<MeteredNode<'a>> {
        charge_bytes_read(name.len());
        Some(self.child(self.json.get(name)?, 1 + name.len()))
    }

    fn members(&self) -> MeteredMembers<'a> {
        MeteredMembers(self.child(self.json.clone(), 1))
    }
}

pub(super) struct MeteredMembers<'a>(Metered<Members<'a>>);

impl<'a> Iterator for MeteredMembers<'a> {
    type Item = (&'a str, MeteredNode<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        let (name, member) = self.0.json.next()?;
        charge_bytes_read(name.len());
        // An error about unexpected properties copies their names.
        charge_if_collecting(BYTES_PER_STEP + name.len() as u64);
        Some((name, self.0.child(member, name.len())))
    }
}

impl<'a> Array<'a, MeteredJson> for Metered<Items<'a>> {
    type Node = MeteredNode<'a>;
    type ElementsIter = MeteredItems<'a>;

    fn len(&self) -> usize {
        self.json.len()
    }

    fn elements(&self) -> MeteredItems<'a> {
        check_stack();
        MeteredItems(self.child(self.json.clone(), "/999999".len()))
    }

    fn is_unique(&self) -> bool {
        charge(self.json.clone().map(expanded_footprint).sum::<u64>() / BYTES_PER_STEP);
        self.json.are_unique()
    }
}

pub(super) struct MeteredItems<'a>(Metered<Items<'a>>);

impl<'a> Iterator for MeteredItems<'a> {
    type Item = MeteredNode<'a>;

    fn next(&mut self) -> Option<MeteredNode<'a>> {
        charge(1);
        let item = self.0.json.next()?;
        Some(self.0.child(item, 0))
    }
}
