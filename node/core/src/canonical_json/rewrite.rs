//! Rewrites JSON text into its canonical form while parsing it. Every stored value passes through here when it is
//! decoded, and a tree of it would take up to 40 times its size.

use std::borrow::Cow;
use std::ops::Range;

use super::{Error, MAX_DEPTH, NumberWriter};
use crate::json::{JsonParseError, Parser};

/// Integers with at most this many digits are exact as doubles.
const MAX_EXACT_DIGITS: usize = 15;

/// The outer error means that `text` is not JSON; the inner one, that it has no canonical form.
pub(super) fn rewrite(text: &str, write_number: NumberWriter) -> Result<Result<String, Error>, JsonParseError> {
    let mut writer = Writer {
        out: String::with_capacity(text.len()),
        members: Vec::new(),
        write_number,
        first_error: None,
    };
    Parser::run(text, |parser| writer.write_value(parser, 0))?;
    Ok(writer.first_error.map_or(Ok(writer.out), Err))
}

struct Writer<'t> {
    out: String,
    /// The members of the unfinished objects: each one's name, and its position in `out`.
    members: Vec<(Cow<'t, str>, Range<usize>)>,
    write_number: NumberWriter,
    /// Parsing continues after an error, because a syntax error takes precedence.
    first_error: Option<Error>,
}

impl<'t> Writer<'t> {
    fn write_value(&mut self, parser: &mut Parser<'t>, depth: usize) -> Option<()> {
        if depth > MAX_DEPTH {
            self.first_error.get_or_insert(Error::TooDeep);
        }
        match parser.peek_value(depth)? {
            b'{' => self.write_object(parser, depth)?,
            b'[' => self.write_array(parser, depth)?,
            b'"' => self.write_string(&parser.parse_string()?),
            _ => self.write_literal(parser.parse_literal()?),
        }
        Some(())
    }

    fn write_array(&mut self, parser: &mut Parser<'t>, depth: usize) -> Option<()> {
        self.out.push('[');
        let start = self.out.len();
        parser.parse_list(b']', |parser| {
            self.write_separator(start);
            self.write_value(parser, depth + 1)
        })?;
        self.out.push(']');
        Some(())
    }

    fn write_object(&mut self, parser: &mut Parser<'t>, depth: usize) -> Option<()> {
        self.out.push('{');
        let (start, first_member) = (self.out.len(), self.members.len());
        parser.parse_list(b'}', |parser| {
            self.write_separator(start);
            let (name, member_start) = (parser.parse_name()?, self.out.len());
            self.write_string(&name);
            self.out.push(':');
            self.write_value(parser, depth + 1)?;
            self.members.push((name, member_start..self.out.len()));
            Some(())
        })?;
        self.sort_members(start, first_member);
        self.members.truncate(first_member);
        self.out.push('}');
        Some(())
    }

    /// Writes a comma, unless the list that began at `start` is still empty.
    fn write_separator(&mut self, start: usize) {
        if self.out.len() > start {
            self.out.push(',');
        }
    }

    /// Sorts the members that were written since `start` by the UTF-16 code units of their names (RFC 8785 section
    /// 3.2.3).
    fn sort_members(&mut self, start: usize, first_member: usize) {
        let members = &mut self.members[first_member..];
        if members.is_sorted_by(|(one, _), (next, _)| one.encode_utf16().lt(next.encode_utf16())) {
            return;
        }
        members.sort_unstable_by(|(one, _), (other, _)| one.encode_utf16().cmp(other.encode_utf16()));
        if let Some([(name, _), _]) = members.array_windows().find(|[(one, _), (next, _)]| one == next) {
            self.first_error
                .get_or_insert_with(|| Error::DuplicateMember(name.chars().take(64).collect()));
        }
        let unsorted = self.out.split_off(start);
        for (_, range) in members {
            if self.out.len() > start {
                self.out.push(',');
            }
            self.out.push_str(&unsorted[range.start - start..range.end - start]);
        }
    }

    #[expect(
        clippy::ptr_arg,
        reason = "the `Cow` variant tells whether the string needs escaping"
    )]
    fn write_string(&mut self, text: &Cow<'_, str>) {
        match text {
            // A borrowed string had no escapes in the source, so it needs none.
            Cow::Borrowed(text) => self.out.extend(["\"", text, "\""]),
            // `serde_json` escapes exactly what RFC 8785 section 3.2.2.2 requires.
            Cow::Owned(text) => self.out.push_str(&serde_json::Value::from(text.as_str()).to_string()),
        }
    }

    fn write_literal(&mut self, text: &str) {
        let digits = text.strip_prefix('-').unwrap_or(text);
        let is_number = digits.starts_with(|first: char| first.is_ascii_digit());
        let is_short_integer = digits.len() <= MAX_EXACT_DIGITS && digits.bytes().all(|byte| byte.is_ascii_digit());
        if !is_number || (is_short_integer && text != "-0") {
            self.out.push_str(text);
        } else if let Err(error) = (self.write_number)(text, &mut self.out) {
            self.first_error.get_or_insert(error);
        }
    }
}
