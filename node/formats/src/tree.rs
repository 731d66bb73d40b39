//! The common tree that every format is parsed into. It preserves line numbers, member order, duplicates and the
//! spelling of numbers.

use confman_core::ids::ConfigKey;
use granit_parser::ScalarKind;

use crate::limits;
use crate::message::excerpt;
use crate::syntax::ParseError;

/// What a value counts as in a budget of bytes, without its text.
pub(crate) const VALUE_BYTES: usize = 32;

/// A parsed value and its line number. For an object member this is the line of its name; 0 means that the value is a
/// whole file.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub(crate) line: usize,
    /// Where the value's text starts, if each of its lines is a line of the file. Otherwise 0.
    pub(crate) text_line: usize,
    pub(crate) value: Value,
}

pub(crate) type Members = Vec<(String, Node)>;

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    Null,
    Bool(bool),
    Number(Box<Number>),
    Text(String),
    /// `yes`, `no`, `on` or `off` as written, and the boolean that it means in YAML 1.1. In YAML 1.2 it is text.
    YamlBool(String, bool),
    /// An unquoted or folded YAML scalar, whose meaning is left to the caller.
    Styled(String, ScalarKind),
    /// A TOML date or time.
    Date(String),
    Bytes(Vec<u8>),
    List(Vec<Node>),
    Map(Members),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Number {
    /// The number exactly as the file spells it.
    pub(crate) source_text: String,
    /// The number as JSON text; `None` for infinity, NaN and other numbers that cannot be converted.
    pub(crate) json: Option<String>,
    pub(crate) spelling: NumberSpelling,
}

impl Number {
    /// Returns whether this is an integer of several digits that starts with a zero, such as `0644` or `089`.
    pub(crate) fn has_leading_zero(&self) -> bool {
        let digits = self.source_text.trim_start_matches(['+', '-']);
        let is_integer = digits.bytes().all(|byte| byte.is_ascii_digit() || byte == b'_');
        is_integer && digits.len() > 1 && digits.starts_with('0')
    }

    /// Returns the value that YAML 1.1 reads, if it takes the number for octal.
    pub(crate) fn octal_value(&self) -> Option<i64> {
        if !self.has_leading_zero() {
            return None;
        }
        i64::from_str_radix(&self.source_text.replace('_', ""), 8).ok()
    }
}

/// How to interpret a number that is not written in canonical form.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum NumberSpelling {
    /// The spelling carries no meaning: `1_000` in TOML.
    Irrelevant,
    /// Most likely meant as a number: `1.0`.
    Number,
    /// Equally likely meant as text: `1.10` and `0755` in YAML.
    Ambiguous,
    /// Text in YAML 1.2, but a number in YAML 1.1: `1_000`.
    Text,
}

impl PartialEq for Node {
    fn eq(&self, other: &Self) -> bool {
        self.value == other.value
    }
}

impl Node {
    pub(crate) fn new(line: usize, value: Value) -> Self {
        Self {
            line,
            text_line: 0,
            value,
        }
    }

    pub(crate) fn with_text_line(self, text_line: usize) -> Self {
        Self { text_line, ..self }
    }

    /// Records that the text starts on `line`, unless escapes in `written` have added or removed line breaks.
    pub(crate) fn written_at(self, line: usize, written: &str) -> Self {
        let text = self.value.scalar_text().unwrap_or_default();
        if text.matches('\n').count() == written.matches('\n').count() {
            self.with_text_line(line)
        } else {
            self
        }
    }

    /// Returns the line of the file that is line `number` of the value's text, if there is one.
    pub(crate) fn line_in_file(&self, number: usize) -> Option<usize> {
        match (self.line, self.text_line) {
            (0, _) => Some(number),
            (_, 0) => None,
            (_, first) => Some(first + number - 1),
        }
    }

    /// Returns `true` for an object that has no members but `names`, in any case.
    pub(crate) fn has_only(&self, names: &[&str]) -> bool {
        let is_known = |name: &str| names.iter().any(|known| known.eq_ignore_ascii_case(name));
        matches!(&self.value, Value::Map(members) if members.iter().all(|(name, _)| is_known(name)))
    }

    pub(crate) fn member(&self, name: &str) -> Option<&Self> {
        let Value::Map(members) = &self.value else {
            return None;
        };
        members.iter().find(|(known, _)| known == name).map(|(_, node)| node)
    }
}

impl Value {
    pub(crate) fn from_number(written: &str, json: Option<String>, spelling: NumberSpelling) -> Self {
        Self::Number(Box::new(Number {
            source_text: written.to_owned(),
            json,
            spelling,
        }))
    }

    /// Returns `Text` for UTF-8 without NUL bytes, and `Bytes` otherwise.
    pub(crate) fn from_bytes(bytes: Vec<u8>) -> Self {
        if bytes.contains(&0) {
            return Self::Bytes(bytes);
        }
        String::from_utf8(bytes).map_or_else(|error| Self::Bytes(error.into_bytes()), Self::Text)
    }

    /// Returns the text of a scalar (empty for null), or `None` for bytes and collections.
    pub(crate) fn scalar_text(&self) -> Option<&str> {
        match self {
            Self::Null => Some(""),
            Self::Bool(value) => Some(if *value { "true" } else { "false" }),
            Self::Number(number) => Some(&number.source_text),
            Self::Text(text) | Self::Styled(text, _) | Self::YamlBool(text, _) | Self::Date(text) => Some(text),
            Self::Bytes(_) | Self::List(_) | Self::Map(_) => None,
        }
    }
}

/// The full name of a nested value, such as `db.hosts[0]`. It is only formatted if a message needs it.
#[derive(Clone, Copy)]
pub(crate) enum Path<'a> {
    Root(&'a str),
    Member(&'a Path<'a>, &'a str),
    Item(&'a Path<'a>, usize),
}

impl Path<'_> {
    /// Formats the path, without the segments that a message has no room for.
    pub(crate) fn to_name(self) -> String {
        let mut name = match self {
            Self::Root(name) | Self::Member(Path::Root(""), name) => return excerpt(name),
            Self::Member(parent, _) | Self::Item(parent, _) => parent.to_name(),
        };
        match self {
            Self::Member(_, member) if name.len() <= ConfigKey::MAX_BYTES => name.extend([".", &excerpt(member)]),
            Self::Item(_, index) if name.len() <= ConfigKey::MAX_BYTES => name.extend(["[", &index.to_string(), "]"]),
            Self::Root(_) | Self::Member(..) | Self::Item(..) => {}
        }
        name
    }
}

/// Enforces the limits on a file's nesting depth and number of values.
#[derive(Default)]
pub(crate) struct ParseBudget(usize);

impl ParseBudget {
    /// Counts one more value at `depth`, and fails if that exceeds a limit.
    pub(crate) fn count_value(&mut self, line: usize, depth: usize) -> Result<(), ParseError> {
        self.0 += 1;
        let message = if depth > limits::MAX_DEPTH {
            format!("nested deeper than {} levels", limits::MAX_DEPTH)
        } else if self.0 > limits::MAX_VALUES {
            format!("more than {} values", limits::MAX_VALUES)
        } else {
            return Ok(());
        };
        Err(ParseError::limit(line, message))
    }
}
