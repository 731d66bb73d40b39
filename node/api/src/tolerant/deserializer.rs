//! The `Deserializer` behind [`super::decode`]. It walks objects, lists and enums, and leaves scalars to `serde_json`.
//!
//! A visitor cannot go on after an error. A value that turns out to be unknown is therefore noted, and decoding starts
//! again without it.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt;

use serde::de::value::{CharDeserializer, StrDeserializer};
use serde::de::{self, DeserializeSeed, Deserializer, EnumAccess, MapAccess, SeqAccess, VariantAccess, Visitor};
use serde_json::value::RawValue;

/// The paths of values that are never left out: the response itself, and the items of a listing.
const ESSENTIAL_PATHS: [&str; 2] = ["", "/items/*"];
/// Free-form JSON below a path of this length goes to `serde_json`, which limits recursion.
const MAX_PATH_BYTES: usize = 128;

#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("unknown field `{0}`")]
    UnknownField(String),
    #[error("unknown value `{0}`")]
    UnknownVariant(String),
    #[error("missing field `{0}`")]
    MissingField(&'static str),
    #[error("a value was left out, so decoding must start again")]
    Retry,
    #[error(transparent)]
    Invalid(#[from] serde_json::Error),
}

impl de::Error for Error {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::Invalid(de::Error::custom(message))
    }

    fn unknown_field(name: &str, _: &'static [&'static str]) -> Self {
        Self::UnknownField(name.to_owned())
    }

    fn unknown_variant(name: &str, _: &'static [&'static str]) -> Self {
        Self::UnknownVariant(name.to_owned())
    }

    fn missing_field(name: &'static str) -> Self {
        Self::MissingField(name)
    }
}

/// What the attempts to decode one response have found so far.
#[derive(Default)]
pub(super) struct Findings<'de> {
    pub(super) unknown: RefCell<BTreeSet<String>>,
    /// The path and text of each value to leave out. Paths have no indexes, so one retry serves a whole list.
    omitted: RefCell<BTreeSet<(String, &'de str)>>,
}

/// One JSON value of the response.
pub(super) struct Node<'de, 'f> {
    json: &'de str,
    path: String,
    is_key: bool,
    findings: &'f Findings<'de>,
}

struct Member<'de, 'f> {
    name: String,
    key: Node<'de, 'f>,
    value: Node<'de, 'f>,
}

impl<'de, 'f> Node<'de, 'f> {
    pub(super) fn root(json: &'de RawValue, findings: &'f Findings<'de>) -> Self {
        Self {
            json: json.get(),
            path: String::new(),
            is_key: false,
            findings,
        }
    }

    fn child(&self, name: &str, json: &'de RawValue) -> Self {
        Self {
            path: format!("{}/{name}", self.path),
            ..Self::root(json, self.findings)
        }
    }

    fn members(&self) -> Result<Vec<Member<'de, 'f>>, Error> {
        let mut members = Vec::new();
        for (key, value) in parser(self.json).deserialize_map(RawMembers)? {
            let name: String = serde_json::from_str(key.get())?;
            let key = Self {
                is_key: true,
                ..self.child(&name, key)
            };
            let value = self.child(&name, value);
            members.push(Member { name, key, value });
        }
        Ok(members)
    }

    fn member(&self, name: &str) -> Option<Self> {
        let found = self.members().ok()?.into_iter().find(|member| member.name == name)?;
        Some(found.value)
    }

    /// Returns the members to decode. `fields` names those that the type knows, if it is a struct.
    fn entries(&self, fields: Option<&[&str]>) -> Result<Entries<'de, 'f>, Error> {
        let mut kept = Vec::new();
        for member in self.members()? {
            if fields.is_some_and(|fields| !fields.contains(&member.name.as_str())) {
                member.value.note_unknown();
            } else if !member.key.is_omitted() && !member.value.is_omitted() {
                kept.push(member);
            }
        }
        Ok(Entries {
            members: kept.into_iter(),
            value: None,
        })
    }

    fn elements(&self) -> Result<Elements<'de, 'f>, Error> {
        let texts: Vec<&'de RawValue> = serde_json::from_str(self.json)?;
        let mut elements: Vec<_> = texts.into_iter().map(|json| self.child("*", json)).collect();
        elements.retain(|element| !element.is_omitted());
        Ok(Elements(elements.into_iter()))
    }

    /// Reads an externally tagged enum, which is either a name or an object with a member of that name.
    fn variant(&self, variants: &[&str]) -> Result<Variant<'de, 'f>, Error> {
        let mut variant = Variant {
            name: String::new(),
            content: None,
        };
        if self.json.starts_with('{') {
            for member in self.members()? {
                if variant.content.is_none() && variants.contains(&member.name.as_str()) {
                    variant.name = member.name;
                    variant.content = Some(member.value);
                } else {
                    member.value.note_unknown();
                }
            }
        } else {
            variant.name = serde_json::from_str(self.json)?;
        }
        if !variants.contains(&variant.name.as_str()) {
            self.note_unknown();
            if let Some(&fallback) = variants.iter().find(|name| name.eq_ignore_ascii_case("unknown")) {
                fallback.clone_into(&mut variant.name);
            }
        }
        Ok(variant)
    }

    fn text(&self) -> &'de str {
        self.json
    }

    /// JSON puts quotes around a number that is the key of a map.
    fn number(&self) -> &'de str {
        if self.is_key {
            self.json.trim_matches('"')
        } else {
            self.json
        }
    }

    fn note_unknown(&self) {
        self.findings.unknown.borrow_mut().insert(self.path.clone());
    }

    fn is_omitted(&self) -> bool {
        self.findings.omitted.borrow().contains(&(self.path.clone(), self.json))
    }

    /// Leaves this value out of the next attempt, or fails if the response cannot do without it.
    fn omit(&self, unknown: &str) -> Error {
        if ESSENTIAL_PATHS.contains(&self.path.as_str()) || self.is_omitted() {
            return de::Error::custom(format!(
                "this release does not understand `{unknown}`; upgrade the client"
            ));
        }
        self.note_unknown();
        self.findings
            .omitted
            .borrow_mut()
            .insert((self.path.clone(), self.json));
        Error::Retry
    }

    /// Decides what to leave out after this value failed to decode. Returns `Retry` or `Invalid`.
    pub(super) fn recover(&self, error: Error) -> Error {
        match &error {
            // An internally tagged enum does not list its fields, so they are found only by failing.
            Error::UnknownField(name) => match self.member(name) {
                Some(member) if !member.is_omitted() => member.omit(name),
                Some(_) | None => self.omit(name),
            },
            Error::UnknownVariant(name) => self.omit(name),
            Error::MissingField(name) if self.member(name).is_some_and(|member| member.is_omitted()) => self.omit(name),
            Error::MissingField(name) => de::Error::custom(format!("missing field `{}/{name}`", self.path)),
            Error::Retry | Error::Invalid(_) => error,
        }
    }

    fn decode<S: DeserializeSeed<'de>>(&self, seed: S) -> Result<S::Value, Error> {
        seed.deserialize(self).map_err(|error| self.recover(error))
    }
}

fn parser(json: &str) -> serde_json::Deserializer<serde_json::de::SliceRead<'_>> {
    serde_json::Deserializer::from_slice(json.as_bytes())
}

macro_rules! forward_to_parser {
    ($source:ident: $($method:ident)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
            Ok(parser(self.$source()).$method(visitor)?)
        }
    )*};
}

impl<'de> Deserializer<'de> for &Node<'de, '_> {
    type Error = Error;

    forward_to_parser!(text: deserialize_bool deserialize_char deserialize_str deserialize_string deserialize_bytes
        deserialize_byte_buf deserialize_unit deserialize_ignored_any);
    forward_to_parser!(number: deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64 deserialize_i128
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 deserialize_u128 deserialize_f32 deserialize_f64);

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.json.starts_with('{') && self.path.len() < MAX_PATH_BYTES {
            return self.deserialize_map(visitor);
        }
        Ok(parser(self.json).deserialize_any(visitor)?)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_string(serde_json::from_str(self.json)?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if self.json == "null" {
            visitor.visit_none()
        } else {
            visitor.visit_some(self)
        }
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, name: &'static str, visitor: V) -> Result<V::Value, Error> {
        // `RawValue` identifies itself to `serde_json` by a name that no Rust type can have.
        if name.starts_with('$') {
            return Ok(parser(self.json).deserialize_newtype_struct(name, visitor)?);
        }
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.elements()?)
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_seq(visitor)
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(self.entries(None)?)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_map(self.entries(Some(fields))?)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_enum(self.variant(variants)?)
    }
}

/// Splits an object into the texts of its keys and values.
struct RawMembers;

impl<'de> Visitor<'de> for RawMembers {
    type Value = Vec<(&'de RawValue, &'de RawValue)>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut members = Vec::new();
        while let Some(member) = map.next_entry()? {
            members.push(member);
        }
        Ok(members)
    }
}

struct Entries<'de, 'f> {
    members: std::vec::IntoIter<Member<'de, 'f>>,
    /// The value of the key that was read last.
    value: Option<Node<'de, 'f>>,
}

impl<'de> MapAccess<'de> for Entries<'de, '_> {
    type Error = Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        let Some(member) = self.members.next() else {
            return Ok(None);
        };
        self.value = Some(member.value);
        member.key.decode(seed).map(Some)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Error> {
        self.value.take().ok_or_else(missing_value)?.decode(seed)
    }
}

struct Elements<'de, 'f>(std::vec::IntoIter<Node<'de, 'f>>);

impl<'de> SeqAccess<'de> for Elements<'de, '_> {
    type Error = Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Error> {
        self.0.next().map(|element| element.decode(seed)).transpose()
    }
}

struct Variant<'de, 'f> {
    name: String,
    content: Option<Node<'de, 'f>>,
}

impl<'de> EnumAccess<'de> for Variant<'de, '_> {
    type Error = Error;
    type Variant = Self;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Error> {
        let tag = seed.deserialize(StrDeserializer::<Error>::new(&self.name))?;
        Ok((tag, self))
    }
}

impl<'de, 'f> Variant<'de, 'f> {
    /// Returns the variant's data. A variant whose data had to be left out is itself unknown.
    fn into_content(self) -> Result<Node<'de, 'f>, Error> {
        let content = self.content.ok_or_else(missing_value)?;
        if content.is_omitted() {
            return Err(Error::UnknownVariant(self.name));
        }
        Ok(content)
    }
}

impl<'de> VariantAccess<'de> for Variant<'de, '_> {
    type Error = Error;

    fn unit_variant(self) -> Result<(), Error> {
        if let Some(content) = self.content {
            content.note_unknown();
        }
        Ok(())
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, Error> {
        if self.content.is_none() && self.name.eq_ignore_ascii_case("unknown") {
            // The core's guard asks for a `char`, which strict decoding never produces.
            return seed.deserialize(CharDeserializer::<Error>::new('?'));
        }
        self.into_content()?.decode(seed)
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_seq(self.into_content()?.elements()?)
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: &'static [&'static str], visitor: V) -> Result<V::Value, Error> {
        let content = self.into_content()?;
        let entries = content.entries(Some(fields))?;
        visitor.visit_map(entries).map_err(|error| content.recover(error))
    }
}

fn missing_value() -> Error {
    de::Error::custom("a name has no value")
}
