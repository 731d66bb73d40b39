//! The fast path for canonical JSON of Confman's own types: one pass that sorts each object's members as soon as it
//! ends. Every replica hashes every audit event this way, so it is on the path of every write.
//!
//! Types map to JSON exactly as in `serde_json`. Any error means that the caller must take the slow path.

use std::cell::Cell;
use std::fmt::{self, Write as _};

use serde::{Serialize, ser};

/// A thread keeps its buffers for the next value, unless their text has grown beyond this.
const MAX_KEPT_BYTES: usize = 16 << 10;

thread_local! {
    /// Empty buffers. Only their capacity outlives a call, so no result depends on an earlier one.
    static SPARE_WRITER: Cell<Writer> = Cell::default();
}

/// Lends `read` the canonical JSON of `value`. Returns `None` if sorting members is not enough to produce it. That is
/// the case for floats, raw JSON fragments, and member names that are escaped or not ASCII.
pub(super) fn try_read<T>(value: &impl Serialize, read: impl FnOnce(&[u8]) -> T) -> Option<T> {
    let mut writer = SPARE_WRITER.take();
    value.serialize(&mut writer).ok()?;
    let result = read(&writer.text);
    if writer.text.capacity() <= MAX_KEPT_BYTES {
        writer.text.clear();
        writer.unsorted.clear();
        writer.displayed.clear();
        SPARE_WRITER.set(writer);
    }
    Some(result)
}

/// Like [`try_read`], and returns a copy.
pub(super) fn try_serialize(value: &impl Serialize) -> Option<String> {
    String::from_utf8(try_read(value, <[u8]>::to_vec)?).ok()
}

/// The byte offsets of `"name":value,` in the output.
struct MemberSpan {
    begin: usize,
    name_end: usize,
    end: usize,
}

impl MemberSpan {
    fn name<'t>(&self, text: &'t [u8]) -> &'t [u8] {
        &text[self.begin + 1..self.name_end]
    }
}

#[derive(Default)]
struct Writer {
    text: Vec<u8>,
    /// The members of all open objects.
    members: Vec<MemberSpan>,
    /// Scratch space for the text of the object that is being sorted, or of the map key that is being checked.
    unsorted: Vec<u8>,
    /// Scratch space for a value that serializes through `Display`.
    displayed: String,
}

impl Writer {
    /// Writes a value for which the output of `serde_json` is canonical.
    fn delegate<T: ?Sized + Serialize>(&mut self, value: &T) -> fmt::Result {
        serde_json::to_writer(&mut self.text, value).map_err(|_| fmt::Error)
    }

    fn write_string(&mut self, text: &str) -> fmt::Result {
        if needs_escapes(text.as_bytes()) {
            return self.delegate(text);
        }
        self.text.push(b'"');
        self.text.extend_from_slice(text.as_bytes());
        self.text.push(b'"');
        Ok(())
    }

    /// Writes a value and a comma. Members that all end in a comma can be moved freely; `close` removes the last one.
    fn write_item<T: ?Sized + Serialize>(&mut self, value: &T) -> fmt::Result {
        value.serialize(&mut *self)?;
        self.text.push(b',');
        Ok(())
    }

    fn close(&mut self, bracket: u8) {
        if self.text.last() == Some(&b',') {
            self.text.pop();
        }
        self.text.push(bracket);
    }

    /// Writes `{"variant":`.
    fn open_variant(&mut self, variant: &str) -> fmt::Result {
        self.text.push(b'{');
        self.write_string(variant)?;
        self.text.push(b':');
        Ok(())
    }

    fn open_array(&mut self) -> &mut Self {
        self.text.push(b'[');
        self
    }

    fn open_object(&mut self) -> Object<'_> {
        self.text.push(b'{');
        Object {
            begin: self.text.len(),
            first_member: self.members.len(),
            writer: self,
        }
    }
}

/// Has no branch and no early exit, so that the compiler checks many bytes with each instruction.
fn needs_escapes(text: &[u8]) -> bool {
    let mut found = 0_u8;
    for &byte in text {
        found |= u8::from(byte < b' ') | u8::from(byte == b'"') | u8::from(byte == b'\\');
    }
    found != 0
}

/// An object that is being written.
struct Object<'w> {
    writer: &'w mut Writer,
    /// The offset after its opening brace.
    begin: usize,
    /// The index of its first member in `Writer::members`.
    first_member: usize,
}

impl Object<'_> {
    /// Fails for a name whose bytes would not sort like its UTF-16 code units.
    fn write_name(&mut self, name: &[u8]) -> fmt::Result {
        if !name.is_ascii() || needs_escapes(name) {
            return Err(fmt::Error);
        }
        let text = &mut self.writer.text;
        let begin = text.len();
        text.push(b'"');
        text.extend_from_slice(name);
        let name_end = text.len();
        text.push(b'"');
        text.push(b':');
        let end = text.len();
        self.writer.members.push(MemberSpan { begin, name_end, end });
        Ok(())
    }

    fn write_value<T: ?Sized + Serialize>(&mut self, value: &T) -> fmt::Result {
        self.writer.write_item(value)?;
        let member = self.writer.members.last_mut().ok_or(fmt::Error)?;
        member.end = self.writer.text.len();
        Ok(())
    }

    /// Sorts the members and ends the object. Fails if a name appears twice.
    fn finish(&mut self) -> fmt::Result {
        let writer = &mut *self.writer;
        let members = &mut writer.members[self.first_member..];
        let text = writer.text.as_slice();
        let in_order = |one: &MemberSpan, next: &MemberSpan| one.name(text) < next.name(text);
        if !members.is_sorted_by(in_order) {
            members.sort_unstable_by_key(|member| member.name(text));
            if !members.is_sorted_by(in_order) {
                return Err(fmt::Error);
            }
            writer.unsorted.clear();
            writer.unsorted.extend_from_slice(&text[self.begin..]);
            writer.text.truncate(self.begin);
            for member in members {
                let range = member.begin - self.begin..member.end - self.begin;
                writer.text.extend_from_slice(&writer.unsorted[range]);
            }
        }
        writer.members.truncate(self.first_member);
        writer.close(b'}');
        Ok(())
    }
}

macro_rules! delegate_scalars {
    ($($method:ident: $scalar:ty),+) => {$(
        fn $method(self, value: $scalar) -> fmt::Result {
            self.delegate(&value)
        }
    )+};
}

impl<'w> ser::Serializer for &'w mut Writer {
    type Ok = ();
    type Error = fmt::Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Object<'w>;
    type SerializeStruct = Object<'w>;
    type SerializeStructVariant = Object<'w>;

    delegate_scalars!(serialize_bool: bool, serialize_char: char);
    delegate_scalars!(serialize_i8: i8, serialize_i16: i16, serialize_i32: i32, serialize_i64: i64, serialize_i128: i128);
    delegate_scalars!(serialize_u8: u8, serialize_u16: u16, serialize_u32: u32, serialize_u64: u64, serialize_u128: u128);

    fn serialize_f32(self, _: f32) -> fmt::Result {
        Err(fmt::Error)
    }

    fn serialize_f64(self, _: f64) -> fmt::Result {
        Err(fmt::Error)
    }

    fn serialize_bytes(self, value: &[u8]) -> fmt::Result {
        self.delegate(value)
    }

    fn serialize_str(self, value: &str) -> fmt::Result {
        self.write_string(value)
    }

    fn collect_str<T: ?Sized + fmt::Display>(self, value: &T) -> fmt::Result {
        let mut displayed = std::mem::take(&mut self.displayed);
        displayed.clear();
        write!(displayed, "{value}")?;
        self.write_string(&displayed)?;
        self.displayed = displayed;
        Ok(())
    }

    fn serialize_none(self) -> fmt::Result {
        self.delegate(&())
    }

    fn serialize_some<T: ?Sized + Serialize>(self, value: &T) -> fmt::Result {
        value.serialize(self)
    }

    fn serialize_unit(self) -> fmt::Result {
        self.delegate(&())
    }

    fn serialize_unit_struct(self, _: &'static str) -> fmt::Result {
        self.delegate(&())
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> fmt::Result {
        self.write_string(variant)
    }

    fn serialize_newtype_struct<T: ?Sized + Serialize>(self, _: &'static str, value: &T) -> fmt::Result {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: ?Sized + Serialize>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> fmt::Result {
        self.open_variant(variant)?;
        self.write_item(value)?;
        self.close(b'}');
        Ok(())
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Self, fmt::Error> {
        Ok(self.open_array())
    }

    fn serialize_tuple(self, _: usize) -> Result<Self, fmt::Error> {
        Ok(self.open_array())
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Self, fmt::Error> {
        Ok(self.open_array())
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Self, fmt::Error> {
        self.open_variant(variant)?;
        Ok(self.open_array())
    }

    fn serialize_map(self, _: Option<usize>) -> Result<Object<'w>, fmt::Error> {
        Ok(self.open_object())
    }

    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Object<'w>, fmt::Error> {
        // `serde_json` passes a raw fragment as a struct whose name no Rust type can have.
        if name.starts_with('$') {
            return Err(fmt::Error);
        }
        Ok(self.open_object())
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<Object<'w>, fmt::Error> {
        self.open_variant(variant)?;
        Ok(self.open_object())
    }
}

impl ser::SerializeSeq for &mut Writer {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_element<T: ?Sized + Serialize>(&mut self, value: &T) -> fmt::Result {
        self.write_item(value)
    }

    fn end(self) -> fmt::Result {
        self.close(b']');
        Ok(())
    }
}

impl ser::SerializeTuple for &mut Writer {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_element<T: ?Sized + Serialize>(&mut self, value: &T) -> fmt::Result {
        self.write_item(value)
    }

    fn end(self) -> fmt::Result {
        self.close(b']');
        Ok(())
    }
}

impl ser::SerializeTupleStruct for &mut Writer {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_field<T: ?Sized + Serialize>(&mut self, value: &T) -> fmt::Result {
        self.write_item(value)
    }

    fn end(self) -> fmt::Result {
        self.close(b']');
        Ok(())
    }
}

impl ser::SerializeTupleVariant for &mut Writer {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_field<T: ?Sized + Serialize>(&mut self, value: &T) -> fmt::Result {
        self.write_item(value)
    }

    fn end(self) -> fmt::Result {
        self.close(b']');
        self.close(b'}');
        Ok(())
    }
}

impl ser::SerializeMap for Object<'_> {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_key<T: ?Sized + Serialize>(&mut self, key: &T) -> fmt::Result {
        // The key is first written like a value, to see whether it is a string or an integer.
        let begin = self.writer.text.len();
        key.serialize(&mut *self.writer)?;
        let mut written = std::mem::take(&mut self.writer.unsorted);
        written.clear();
        written.extend_from_slice(&self.writer.text[begin..]);
        self.writer.text.truncate(begin);
        match written.as_slice() {
            [b'"', name @ .., b'"'] => self.write_name(name)?,
            [b'-' | b'0'..=b'9', ..] => self.write_name(&written)?,
            _ => return Err(fmt::Error),
        }
        self.writer.unsorted = written;
        Ok(())
    }

    fn serialize_value<T: ?Sized + Serialize>(&mut self, value: &T) -> fmt::Result {
        self.write_value(value)
    }

    fn end(mut self) -> fmt::Result {
        self.finish()
    }
}

impl ser::SerializeStruct for Object<'_> {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_field<T: ?Sized + Serialize>(&mut self, name: &'static str, value: &T) -> fmt::Result {
        self.write_name(name.as_bytes())?;
        self.write_value(value)
    }

    fn end(mut self) -> fmt::Result {
        self.finish()
    }
}

impl ser::SerializeStructVariant for Object<'_> {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_field<T: ?Sized + Serialize>(&mut self, name: &'static str, value: &T) -> fmt::Result {
        self.write_name(name.as_bytes())?;
        self.write_value(value)
    }

    fn end(mut self) -> fmt::Result {
        self.finish()?;
        self.writer.close(b'}');
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Serialize;
    use serde_json::json;
    use serde_json::value::RawValue;

    use super::try_serialize;

    #[derive(Serialize)]
    struct Pair(i64, char);

    #[derive(Serialize)]
    enum Shape {
        Unit,
        Newtype(Pair),
        Tuple(bool, Option<u8>),
        Struct {
            rest: Vec<Shape>,
            by_number: BTreeMap<i8, u8>,
        },
    }

    #[derive(Serialize)]
    struct Flattened {
        name: u8,
        #[serde(flatten)]
        rest: serde_json::Value,
    }

    fn assert_canonical(value: &impl Serialize) {
        let plain = serde_json::to_value(value).expect("JSON");
        let expected = serde_json_canonicalizer::to_string(&plain).expect("I-JSON");
        assert_eq!(try_serialize(value), Some(expected));
    }

    #[test]
    fn every_shape_matches_independent_implementation() {
        let empty = Shape::Struct {
            rest: Vec::new(),
            by_number: BTreeMap::new(),
        };
        let nested = Shape::Struct {
            rest: vec![
                Shape::Unit,
                Shape::Newtype(Pair(-1, ',')),
                Shape::Tuple(true, None),
                empty,
            ],
            by_number: BTreeMap::from([(-1, 0), (2, 1), (10, 2)]),
        };
        let rest = json!({"": ",", "name ": [], "z": {}});
        assert_canonical(&(nested, Some(1_u8), Flattened { name: 1, rest }));
    }

    #[test]
    fn escapes_match_independent_implementation() {
        for character in '\0'..='\u{ff}' {
            assert_canonical(&format!("{character:>40}"));
            assert_canonical(&format_args!("{character}a"));
        }
    }

    #[test]
    fn raw_fragments_and_repeated_names_use_slow_path() {
        let raw = RawValue::from_string("[ ]".to_owned()).expect("JSON");
        assert_eq!(try_serialize(&raw), None);
        let rest = json!({"name": 2});
        assert_eq!(try_serialize(&Flattened { name: 1, rest }), None);
    }

    #[test]
    fn members_are_sorted_at_every_depth() {
        let value = json!({"b": [{"z": 1, "a b": true, "a": null}], "a": {}, "ab": {"y": -1, "x": "\u{e9}\n"}});
        let written = try_serialize(&value);
        let expected = r#"{"a":{},"ab":{"x":"é\n","y":-1},"b":[{"a":null,"a b":true,"z":1}]}"#;
        assert_eq!(written.as_deref(), Some(expected));
    }

    #[test]
    fn earlier_value_leaves_nothing_in_the_next() {
        for earlier in [json!({"b": {"d": 1, "c": 2}, "a": 3}), json!({"a": {"b": 0.5}})] {
            try_serialize(&earlier);
            assert_canonical(&json!({"z": 1, "y": [2]}));
        }
    }

    #[test]
    fn floats_and_unusual_names_use_slow_path() {
        for value in [json!({"a": 0.5}), json!({"\u{e9}": 1}), json!({"a\"b": 1})] {
            assert_eq!(try_serialize(&value), None, "{value}");
        }
    }
}
