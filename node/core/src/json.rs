//! A JSON parser that keeps numbers and member order exactly as written, for comparing and rendering values.

use std::borrow::Cow;

/// One node of a document: its text and, for objects and arrays, its children in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Json<'t> {
    /// The node's source text, without surrounding white space.
    pub text: &'t str,
    pub node: JsonNode<'t>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JsonNode<'t> {
    /// null, a boolean or a number.
    Plain,
    /// A string, decoded.
    Text(Cow<'t, str>),
    Array(Vec<Json<'t>>),
    /// An object; names are decoded and in the order of the text.
    Object(Vec<JsonMember<'t>>),
}

/// Name and value of a member of an object.
pub type JsonMember<'t> = (Cow<'t, str>, Json<'t>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JsonParseError {
    Malformed,
    TooDeep,
}

/// Maximum nesting depth. It exceeds [`crate::value::ConfigValue::MAX_DEPTH`] to leave space for a document around a
/// value.
pub const MAX_DEPTH: usize = 96;

impl<'t> Json<'t> {
    /// Parses `text`, or returns `None` if it is invalid or nested deeper than [`MAX_DEPTH`].
    pub fn parse(text: &'t str) -> Option<Self> {
        Self::try_parse(text).ok()
    }

    /// Like `parse`, but the error says whether `text` is malformed or nested too deeply.
    pub fn try_parse(text: &'t str) -> Result<Self, JsonParseError> {
        Parser::run(text, |parser| parser.parse_node(0))
    }
}

/// Reads the parts of a JSON text. Its methods return `None` if the text is invalid.
pub(crate) struct Parser<'t> {
    text: &'t str,
    offset: usize,
    is_too_deep: bool,
}

impl<'t> Parser<'t> {
    /// Runs `parse_value`, which must consume all of `text` but the white space around it.
    pub(crate) fn run<T>(text: &'t str, parse_value: impl FnOnce(&mut Self) -> Option<T>) -> Result<T, JsonParseError> {
        let mut parser = Self {
            text,
            offset: 0,
            is_too_deep: false,
        };
        parser.skip_space();
        let value = parse_value(&mut parser);
        parser.skip_space();
        match value.filter(|_| parser.offset == text.len()) {
            Some(value) => Ok(value),
            None if parser.is_too_deep => Err(JsonParseError::TooDeep),
            None => Err(JsonParseError::Malformed),
        }
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.offset).copied()
    }

    fn skip_space(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.offset += 1;
        }
    }

    /// Consumes `byte` and the white space around it. Returns false if the next byte is another one.
    fn consume(&mut self, byte: u8) -> bool {
        self.skip_space();
        if self.peek() != Some(byte) {
            return false;
        }
        self.offset += 1;
        self.skip_space();
        true
    }

    /// Returns the first byte of the next value, which is at `depth`.
    pub(crate) fn peek_value(&mut self, depth: usize) -> Option<u8> {
        if depth > MAX_DEPTH {
            self.is_too_deep = true;
            return None;
        }
        self.peek()
    }

    fn parse_node(&mut self, depth: usize) -> Option<Json<'t>> {
        let start = self.offset;
        let node = match self.peek_value(depth)? {
            b'{' => JsonNode::Object(self.collect_list(b'}', |parser| {
                Some((parser.parse_name()?, parser.parse_node(depth + 1)?))
            })?),
            b'[' => JsonNode::Array(self.collect_list(b']', |parser| parser.parse_node(depth + 1))?),
            b'"' => JsonNode::Text(self.parse_string()?),
            _ => self.parse_literal().map(|_| JsonNode::Plain)?,
        };
        let text = self.text.get(start..self.offset)?.trim_end();
        Some(Json { text, node })
    }

    fn collect_list<T>(&mut self, closing: u8, parse_element: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let mut elements = Vec::new();
        self.parse_list(closing, |parser| {
            // The default first capacity of four would quadruple the memory of deeply nested values.
            elements.reserve_exact(usize::from(elements.is_empty()));
            elements.push(parse_element(parser)?);
            Some(())
        })?;
        Some(elements)
    }

    /// Parses an array or an object, from its opening bracket, which must be the next byte, to `closing`.
    pub(crate) fn parse_list(
        &mut self,
        closing: u8,
        mut parse_element: impl FnMut(&mut Self) -> Option<()>,
    ) -> Option<()> {
        self.offset += 1;
        self.skip_space();
        if self.consume_closing(closing) {
            return Some(());
        }
        loop {
            parse_element(self)?;
            if !self.consume(b',') {
                return self.consume_closing(closing).then_some(());
            }
        }
    }

    /// Parses a member's name and the colon after it.
    pub(crate) fn parse_name(&mut self) -> Option<Cow<'t, str>> {
        let name = self.parse_string()?;
        self.consume(b':').then_some(name)
    }

    fn consume_closing(&mut self, byte: u8) -> bool {
        let closes = self.peek() == Some(byte);
        self.offset += usize::from(closes);
        closes
    }

    pub(crate) fn parse_string(&mut self) -> Option<Cow<'t, str>> {
        let start = self.offset;
        if self.peek() != Some(b'"') {
            return None;
        }
        let (mut at, mut escaped) = (start + 1, false);
        loop {
            match self.text.as_bytes().get(at)? {
                b'"' => break,
                b'\\' => {
                    escaped = true;
                    at += 2;
                }
                0..0x20 => return None,
                _ => at += 1,
            }
        }
        self.offset = at + 1;
        if escaped {
            serde_json::from_str(self.text.get(start..self.offset)?)
                .ok()
                .map(Cow::Owned)
        } else {
            self.text.get(start + 1..at).map(Cow::Borrowed)
        }
    }

    pub(crate) fn parse_literal(&mut self) -> Option<&'t str> {
        let start = self.offset;
        while self
            .peek()
            .is_some_and(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'+' | b'.'))
        {
            self.offset += 1;
        }
        let text = self.text.get(start..self.offset)?;
        let is_valid = matches!(text, "null" | "true" | "false") || is_number(text);
        is_valid.then_some(text)
    }
}

/// Returns whether `text` matches the number grammar of RFC 8259 section 6.
fn is_number(text: &str) -> bool {
    let digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let text = text.strip_prefix('-').unwrap_or(text);
    let (mantissa, exponent) = text
        .split_once(['e', 'E'])
        .map_or((text, None), |(mantissa, exponent)| (mantissa, Some(exponent)));
    let (whole, fraction) = mantissa
        .split_once('.')
        .map_or((mantissa, None), |(whole, fraction)| (whole, Some(fraction)));
    let exponent = exponent.map(|text| text.strip_prefix(['+', '-']).unwrap_or(text));
    digits(whole)
        && (whole == "0" || !whole.starts_with('0'))
        && fraction.is_none_or(digits)
        && exponent.is_none_or(digits)
}

/// Formats `name` as a JSON pointer token (RFC 6901): prefixed with `/`, and with `~` and `/` escaped.
pub fn pointer_token(name: &str) -> String {
    format!("/{}", name.replace('~', "~0").replace('/', "~1"))
}

/// Resolves the JSON escapes in any text, or returns `None` if it has no backslash. Unlike a JSON parser, it leaves a
/// malformed escape as it is.
pub fn unescape(mut text: &str) -> Option<String> {
    if !text.contains('\\') {
        return None;
    }
    let mut units = Vec::with_capacity(text.len());
    while let Some((before, after)) = text.split_once('\\') {
        units.extend(before.encode_utf16());
        let (unit, rest) = parse_escape(after).unwrap_or((u16::from(b'\\'), after));
        units.push(unit);
        text = rest;
    }
    units.extend(text.encode_utf16());
    Some(String::from_utf16_lossy(&units))
}

/// Parses what follows a backslash into a UTF-16 code unit and the remaining text.
fn parse_escape(text: &str) -> Option<(u16, &str)> {
    let byte = match text.bytes().next()? {
        b'u' => return Some((u16::from_str_radix(text.get(1..5)?, 16).ok()?, text.get(5..)?)),
        b'b' => 0x08,
        b'f' => 0x0c,
        b'n' => b'\n',
        b'r' => b'\r',
        b't' => b'\t',
        literal @ (b'"' | b'\\' | b'/') => literal,
        _ => return None,
    };
    Some((u16::from(byte), text.get(1..)?))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn numbers_and_member_order_are_kept_as_written() {
        let text = "{\"b\": 1.50e+3, \"a\" : [ true , \"x\\n\" ] }";
        let spaced = format!(" {text}\n");
        let json = Json::parse(&spaced).expect("JSON");
        let JsonNode::Object(members) = &json.node else {
            unreachable!("an object was parsed");
        };
        assert_eq!((members[0].0.as_ref(), members[0].1.text), ("b", "1.50e+3"));
        assert_eq!(members[1].1.text, "[ true , \"x\\n\" ]");
        assert_eq!(json.text, text);
    }

    #[test]
    fn invalid_json_is_rejected() {
        let deep = "[".repeat(MAX_DEPTH + 2) + &"]".repeat(MAX_DEPTH + 2);
        for bad in [
            "",
            "{",
            "[1,]",
            "{\"a\":}",
            "{\"a\" 1}",
            "01",
            "1.",
            ".5",
            "-",
            "1e",
            "+1",
            "nul",
            "\"",
            "\"\\",
            "\"\\x\"",
            "\"\n\"",
            "1 2",
            "[1 2]",
            "{1:2}",
            "NaN",
            "\"\\ud800\"",
            &deep,
        ] {
            assert_eq!(Json::parse(bad), None, "{bad}");
        }
    }

    #[test]
    fn escapes_are_resolved_once() {
        for (json, expected) in [
            (r#"{"a\"b":"C:\\new\n\u001b"}"#, Some("{\"a\"b\":\"C:\\new\n\u{1b}\"}")),
            (r"\ud83d\uDE00", Some("😀")),
            (r#"{"a":1}"#, None),
            (r"\ü \u12\", Some(r"\ü \u12\")),
        ] {
            assert_eq!(unescape(json).as_deref(), expected, "{json}");
        }
    }

    #[test]
    fn pointers_escape_tilde_and_slash() {
        assert_eq!(pointer_token("a/b~c"), "/a~1b~0c");
    }

    proptest! {
        #[test]
        fn parser_agrees_with_serde_json(text in "[\\[\\]{},:\"\\\\ 0-9eE.+\\-a-c]{0,12}|true|null|\"\\PC{0,8}\"") {
            let known = serde_json::from_str::<&serde_json::value::RawValue>(&text).is_ok();
            // `RawValue` skips strings without decoding them, so it accepts bad escapes that this parser rejects.
            prop_assert!(known || Json::parse(&text).is_none(), "{text}");
            if serde_json::from_str::<serde_json::Value>(&text).is_ok() {
                prop_assert!(Json::parse(&text).is_some(), "{text}");
            }
        }
    }
}
