//! The fast path for canonical JSON of Confman's own types: one pass that sorts each object's members as soon as it
//! ends. Every replica hashes every audit event this way, so it is on the path of every write.

use std::cell::RefCell;
use std::io;

use serde::Serialize;
use serde_json::Serializer;
use serde_json::ser::Formatter;

const INITIAL_BUFFER_BYTES: usize = 1_024;
const INITIAL_MEMBER_CAPACITY: usize = 32;

/// Returns the canonical JSON of `value`, or `None` if sorting members is not enough to produce it. That is the case
/// for floats, raw JSON fragments, and member names that are escaped or not ASCII.
pub(super) fn try_serialize(value: &impl Serialize) -> Option<String> {
    let text = RefCell::new(Vec::with_capacity(INITIAL_BUFFER_BYTES));
    let formatter = SortingFormatter {
        text: &text,
        member_starts: Vec::with_capacity(INITIAL_MEMBER_CAPACITY),
        open_objects: Vec::with_capacity(INITIAL_MEMBER_CAPACITY),
        members: Vec::with_capacity(INITIAL_MEMBER_CAPACITY),
        sorted_text: Vec::with_capacity(INITIAL_BUFFER_BYTES),
    };
    let mut serializer = Serializer::with_formatter(SharedBuffer(&text), formatter);
    value.serialize(&mut serializer).ok()?;
    String::from_utf8(text.into_inner()).ok()
}

/// The output buffer, shared with the formatter so that it can reorder members in place.
struct SharedBuffer<'t>(&'t RefCell<Vec<u8>>);

impl io::Write for SharedBuffer<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.borrow_mut().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The byte offsets of one object member in the output.
struct MemberSpan {
    begin: usize,
    name_end: usize,
    end: usize,
}

impl MemberSpan {
    /// Parses the member in `text[begin..end]`. Fails if its name is escaped or not ASCII.
    fn parse(text: &[u8], begin: usize, end: usize) -> io::Result<Self> {
        // Skip the opening quote.
        let name = text[begin + 1..end].iter().position(|byte| *byte == b'"');
        let member = Self {
            begin,
            name_end: begin + 1 + name.unwrap_or_default(),
            end,
        };
        let name = member.name(text);
        if name.is_ascii() && !name.contains(&b'\\') {
            Ok(member)
        } else {
            Err(slow_path_error())
        }
    }

    fn name<'t>(&self, text: &'t [u8]) -> &'t [u8] {
        &text[self.begin + 1..self.name_end]
    }
}

struct SortingFormatter<'t> {
    text: &'t RefCell<Vec<u8>>,
    /// Start offsets of the members of all open objects.
    member_starts: Vec<usize>,
    /// For each open object, the length of `member_starts` when it was opened.
    open_objects: Vec<usize>,
    /// Scratch space for the members of the object that is being sorted.
    members: Vec<MemberSpan>,
    /// Scratch space for the text of that object's members, in sorted order.
    sorted_text: Vec<u8>,
}

impl SortingFormatter<'_> {
    fn sort_members(&mut self) -> io::Result<()> {
        let before = self.open_objects.pop().unwrap_or_default();
        let mut text = self.text.borrow_mut();
        let begins = &self.member_starts[before..];
        let Some(begin) = begins.first().copied() else {
            return Ok(());
        };
        let ends = begins[1..].iter().map(|next| next - 1).chain([text.len()]);
        self.members.clear();
        for (begin, end) in begins.iter().zip(ends) {
            self.members.push(MemberSpan::parse(&text, *begin, end)?);
        }
        self.member_starts.truncate(before);
        let in_order = |one: &MemberSpan, next: &MemberSpan| one.name(&text) < next.name(&text);
        if self.members.is_sorted_by(in_order) {
            return Ok(());
        }
        self.members.sort_unstable_by_key(|member| member.name(&text));
        if !self.members.is_sorted_by(in_order) {
            return Err(slow_path_error());
        }
        self.sorted_text.clear();
        for member in &self.members {
            if !self.sorted_text.is_empty() {
                self.sorted_text.push(b',');
            }
            self.sorted_text.extend_from_slice(&text[member.begin..member.end]);
        }
        text.truncate(begin);
        text.extend_from_slice(&self.sorted_text);
        Ok(())
    }
}

/// The error that makes the caller fall back to the slow path.
fn slow_path_error() -> io::Error {
    io::ErrorKind::Unsupported.into()
}

impl Formatter for SortingFormatter<'_> {
    fn begin_object<W: ?Sized + io::Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.open_objects.push(self.member_starts.len());
        writer.write_all(b"{")
    }

    fn begin_object_key<W: ?Sized + io::Write>(&mut self, writer: &mut W, first: bool) -> io::Result<()> {
        if !first {
            writer.write_all(b",")?;
        }
        self.member_starts.push(self.text.borrow().len());
        Ok(())
    }

    fn end_object<W: ?Sized + io::Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.sort_members()?;
        writer.write_all(b"}")
    }

    fn write_f32<W: ?Sized + io::Write>(&mut self, _: &mut W, _: f32) -> io::Result<()> {
        Err(slow_path_error())
    }

    fn write_f64<W: ?Sized + io::Write>(&mut self, _: &mut W, _: f64) -> io::Result<()> {
        Err(slow_path_error())
    }

    fn write_raw_fragment<W: ?Sized + io::Write>(&mut self, _: &mut W, _: &str) -> io::Result<()> {
        Err(slow_path_error())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::try_serialize;

    #[test]
    fn members_are_sorted_at_every_depth() {
        let value = json!({"b": [{"z": 1, "a b": true, "a": null}], "a": {}, "ab": {"y": -1, "x": "\u{e9}\n"}});
        let written = try_serialize(&value);
        let expected = r#"{"a":{},"ab":{"x":"é\n","y":-1},"b":[{"a":null,"a b":true,"z":1}]}"#;
        assert_eq!(written.as_deref(), Some(expected));
    }

    #[test]
    fn floats_and_unusual_names_use_slow_path() {
        for value in [json!({"a": 0.5}), json!({"\u{e9}": 1}), json!({"a\"b": 1})] {
            assert_eq!(try_serialize(&value), None, "{value}");
        }
    }
}
