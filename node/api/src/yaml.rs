//! Converts JSON to block-style YAML that keeps the member order and reads the same in YAML 1.1 and 1.2.
//!
//! A string is left unquoted only if it is a short plain word: it begins with a letter, `/` or `_`, has only letters,
//! digits and `._/-`, and is not a boolean or null in either version. Any other string is double-quoted, so `no`,
//! `1e3`, `0x1`, `2001-01-01` and `~` stay strings; control characters, Unicode line separators and noncharacters are
//! escaped. Numbers are written in a form that both versions parse as a number.

use std::fmt::Write as _;

use confman_core::json::{Json, JsonNode};

/// Longest key, in bytes after quoting, that is written as `key: value`. Longer keys use the explicit `? key` form,
/// because YAML parsers stop looking for `:` after 1024 characters.
const MAX_IMPLICIT_KEY_BYTES: usize = 256;

/// From this indentation on, collections use flow style, so that deep nesting cannot multiply a document's size.
const MAX_BLOCK_INDENT: usize = 16;

/// Converts JSON text to YAML. Returns `None` if `json` is not valid JSON.
pub fn from_json(json: &str) -> Option<String> {
    convert_to_yaml(json, MultilineStyle::Quoted)
}

/// Like [`from_json`], but writes multi-line strings as block scalars, so that a diff of two files shows the changed
/// line.
pub fn from_json_with_block_scalars(json: &str) -> Option<String> {
    convert_to_yaml(json, MultilineStyle::Block)
}

/// How text with line breaks is written.
#[derive(Clone, Copy, PartialEq, Eq)]
enum MultilineStyle {
    Quoted,
    Block,
}

fn convert_to_yaml(json: &str, multiline: MultilineStyle) -> Option<String> {
    let json = Json::parse(json)?;
    let mut out = String::with_capacity(json.text.len() + 64);
    if is_inline(&json) {
        write_inline(&json, &mut out);
        out.push('\n');
    } else {
        write_block(&json, 0, multiline, &mut out);
    }
    Some(out)
}

/// Returns `true` for scalars and empty collections, which go on the same line as their key.
fn is_inline(json: &Json<'_>) -> bool {
    match &json.node {
        JsonNode::Plain | JsonNode::Text(_) => true,
        JsonNode::Array(items) => items.is_empty(),
        JsonNode::Object(members) => members.is_empty(),
    }
}

fn write_inline(json: &Json<'_>, out: &mut String) {
    match &json.node {
        JsonNode::Plain => write_plain(json.text, out),
        JsonNode::Text(text) => write_string(text, out),
        JsonNode::Array(_) => out.push_str("[]"),
        JsonNode::Object(_) => out.push_str("{}"),
    }
}

/// Writes a non-empty collection in block style: the first line at the current position, the others indented.
fn write_block(json: &Json<'_>, indent: usize, multiline: MultilineStyle, out: &mut String) {
    match &json.node {
        JsonNode::Array(items) => {
            for (position, item) in items.iter().enumerate() {
                begin_line(position, indent, out);
                out.push_str("- ");
                write_child(item, indent, multiline, out);
            }
        }
        JsonNode::Object(members) => {
            for (position, (name, value)) in members.iter().enumerate() {
                begin_line(position, indent, out);
                let mut key_text = String::new();
                write_string(name, &mut key_text);
                if key_text.len() > MAX_IMPLICIT_KEY_BYTES {
                    out.push_str("? ");
                    out.push_str(&key_text);
                    out.push('\n');
                    begin_line(1, indent, out);
                    out.push_str(": ");
                    write_child(value, indent, multiline, out);
                } else {
                    out.push_str(&key_text);
                    write_member(value, indent, multiline, out);
                }
            }
        }
        JsonNode::Plain | JsonNode::Text(_) => {
            write_inline(json, out);
            out.push('\n');
        }
    }
}

/// Writes the indentation for a collection's child at `position`. The first child needs none, because the parent has
/// already begun its line.
fn begin_line(position: usize, indent: usize, out: &mut String) {
    if position > 0 {
        out.extend(std::iter::repeat_n(' ', indent));
    }
}

/// Writes a value on one line, in flow style.
fn write_flow(json: &Json<'_>, out: &mut String) {
    match &json.node {
        JsonNode::Array(items) => {
            out.push('[');
            for (position, item) in items.iter().enumerate() {
                out.push_str(if position > 0 { ", " } else { "" });
                write_flow(item, out);
            }
            out.push(']');
        }
        JsonNode::Object(members) => {
            out.push('{');
            for (position, (name, value)) in members.iter().enumerate() {
                out.push_str(if position > 0 { ", " } else { "" });
                let mut key_text = String::new();
                write_string(name, &mut key_text);
                let is_explicit = key_text.len() > MAX_IMPLICIT_KEY_BYTES;
                let (before, after) = if is_explicit { ("? ", " : ") } else { ("", ": ") };
                out.extend([before, &key_text, after]);
                write_flow(value, out);
            }
            out.push('}');
        }
        JsonNode::Plain | JsonNode::Text(_) => write_inline(json, out),
    }
}

/// Writes the value that follows `- ` or an explicit `: `, indented by two more columns.
fn write_child(json: &Json<'_>, indent: usize, multiline: MultilineStyle, out: &mut String) {
    if let Some(text) = as_block_scalar(json, multiline) {
        write_block_scalar(text, indent + 2, out);
    } else if is_inline(json) || indent >= MAX_BLOCK_INDENT {
        write_flow(json, out);
        out.push('\n');
    } else {
        write_block(json, indent + 2, multiline, out);
    }
}

/// Writes the colon and value that follow a key.
fn write_member(json: &Json<'_>, indent: usize, multiline: MultilineStyle, out: &mut String) {
    if let Some(text) = as_block_scalar(json, multiline) {
        out.push_str(": ");
        write_block_scalar(text, indent + 2, out);
    } else if is_inline(json) || indent >= MAX_BLOCK_INDENT {
        out.push_str(": ");
        write_flow(json, out);
        out.push('\n');
    } else {
        out.push_str(":\n");
        begin_line(1, indent + 2, out);
        write_block(json, indent + 2, multiline, out);
    }
}

/// Returns the string in `json` if it should be written as a block scalar. Block scalars have no escapes, so every
/// character must be printable.
fn as_block_scalar<'j>(json: &'j Json<'_>, multiline: MultilineStyle) -> Option<&'j str> {
    let JsonNode::Text(text) = &json.node else {
        return None;
    };
    let is_literal = |character| matches!(character, '\n' | '\t') || is_printable(character);
    let is_multiline = multiline == MultilineStyle::Block && text.contains('\n') && !text.trim().is_empty();
    (is_multiline && text.chars().all(is_literal)).then_some(text)
}

fn write_block_scalar(text: &str, indent: usize, out: &mut String) {
    let body = text.strip_suffix('\n');
    let indentation = if text.starts_with([' ', '\t', '\n']) { "2" } else { "" };
    let chomping = body.map_or("-", |body| if body.ends_with('\n') { "+" } else { "" });
    out.extend(["|", indentation, chomping, "\n"]);
    for line in body.unwrap_or(text).split('\n') {
        out.extend(std::iter::repeat_n(' ', if line.is_empty() { 0 } else { indent }));
        out.extend([line, "\n"]);
    }
}

/// Writes a number, boolean or null. YAML 1.1 needs a decimal point before an exponent, and a sign after the `e`.
fn write_plain(text: &str, out: &mut String) {
    let is_number = text.starts_with(|first: char| first == '-' || first.is_ascii_digit());
    let Some((mantissa, exponent)) = text.split_once(['e', 'E']).filter(|_| is_number) else {
        out.push_str(text);
        return;
    };
    out.push_str(mantissa);
    if !mantissa.contains('.') {
        out.push_str(".0");
    }
    out.push('e');
    if !exponent.starts_with(['+', '-']) {
        out.push('+');
    }
    out.push_str(exponent);
}

/// Words, in lower case, that some YAML version does not read as a string.
const RESERVED_WORDS: [&str; 10] = ["true", "false", "yes", "no", "on", "off", "y", "n", "null", "nan"];

fn is_plain_word(text: &str) -> bool {
    let mut letters = text.bytes();
    let first = letters.next();
    first.is_some_and(|byte| byte.is_ascii_alphabetic() || matches!(byte, b'/' | b'_'))
        && letters.all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'/' | b'-'))
        && text.len() <= MAX_IMPLICIT_KEY_BYTES
        && !RESERVED_WORDS.iter().any(|word| text.eq_ignore_ascii_case(word))
}

fn write_string(text: &str, out: &mut String) {
    if is_plain_word(text) {
        out.push_str(text);
        return;
    }
    out.push('"');
    for character in text.chars() {
        match character {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            plain if is_printable(plain) => out.push(plain),
            other => {
                let code = u32::from(other);
                let result = if code <= 0xffff {
                    write!(out, "\\u{code:04x}")
                } else {
                    write!(out, "\\U{code:08x}")
                };
                result.expect("writing to a string does not fail");
            }
        }
    }
    out.push('"');
}

/// Returns `true` if YAML 1.2 (section 5.1) allows the character, and it is not a YAML 1.1 line break, byte order mark
/// or noncharacter.
fn is_printable(character: char) -> bool {
    let code = u32::from(character);
    let is_line_break_or_bom = matches!(code, 0x85 | 0x2028 | 0x2029 | 0xfeff);
    !character.is_control() && !is_line_break_or_bom && code & 0xfffe != 0xfffe
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;

    fn yaml(value: &Value) -> String {
        from_json(&value.to_string()).expect("valid JSON")
    }

    /// Parses with an independent YAML implementation.
    fn read_back(yaml: &str) -> Value {
        serde_yaml::from_str(yaml).unwrap_or_else(|error| unreachable!("{error}: {yaml}"))
    }

    #[test]
    fn document_uses_block_style_and_keeps_order() {
        let json = "{\"namespace\":\"/teams/payments\",\"value\":{\"b\":[1,{\"c\":[],\"d\":[[true]]}],\"a\":{}},\
                    \"type\":\"json\",\"requestId\":null}";
        let expected = "\
namespace: /teams/payments
value:
  b:
    - 1
    - c: []
      d:
        - - true
  a: {}
type: json
requestId: null
";
        assert_eq!(from_json(json).as_deref(), Some(expected));
    }

    #[test]
    fn ambiguous_strings_are_quoted() {
        let keywords = ["", "no", "NO", "On", "y", "true", "False", "null", "Null", "~"];
        let numbers = [
            "1", "1e3", "0x1", "0o7", "0b1", "1_000", "-1", "+1", ".5", ".nan", ".inf", "-.inf", "NaN",
        ];
        let times = ["2001-01-01", "2001-01-01T00:00:00Z", "12:30:45"];
        let syntax = [
            "=", "<<", "*a", "&a", "!a", "|", ">", "@a", "`a", "%a", "- a", "-", "?", ":", "a: b", "a #b", "#a", "[a",
            "{a", "'a'", "\"a\"", " a", "a ", "a\nb", "\ta", "---", "...", "a,b",
        ];
        let unprintable = ["\u{feff}", "\u{85}", "\u{2028}", "\u{7f}", "\0"];
        let high = ["\u{1f600}", "\u{fffe}", "\u{1ffff}"];
        for text in [&keywords[..], &numbers, &times, &syntax, &unprintable, &high].concat() {
            let written = yaml(&json!(text));
            assert!(written.starts_with('"'), "{text:?} is written {written}");
            assert_eq!(read_back(&written), json!(text), "{written}");
        }
        for text in ["a", "no-one", "/teams/payments", "user_1", "v1.2.3", "LOG_LEVEL"] {
            assert_eq!(yaml(&json!(text)), format!("{text}\n"));
        }
    }

    #[test]
    fn numbers_are_valid_in_both_yaml_versions() {
        for (json, yaml) in [
            ("1000", "1000\n"),
            ("-0.5", "-0.5\n"),
            ("1e+21", "1.0e+21\n"),
            ("5e-324", "5.0e-324\n"),
            ("1.5E300", "1.5e+300\n"),
            ("true", "true\n"),
            ("false", "false\n"),
            ("null", "null\n"),
            ("18446744073709551615", "18446744073709551615\n"),
        ] {
            assert_eq!(from_json(json).as_deref(), Some(yaml));
        }
    }

    #[test]
    fn long_key_uses_explicit_key_syntax() {
        let document = json!({"n".repeat(5_000): {"inner": [1, 2]}, "é".repeat(300): [[1], {}], "short": 1});
        let written = yaml(&document);
        assert!(written.starts_with("? "), "{}", &written[..10]);
        assert_eq!(read_back(&written), document);
    }

    #[test]
    fn deep_nesting_does_not_inflate_output() {
        let (deep, items) = (60, vec!["1"; 10_000].join(","));
        let json = format!("{}{items}{}", "[".repeat(deep), "]".repeat(deep));
        let written = from_json(&json).expect("valid JSON");
        let (input, output) = (json.len(), written.len());
        assert!(output < 2 * input, "{output} bytes of {input}");
        assert_eq!(read_back(&written), serde_json::from_str::<Value>(&json).expect("JSON"));
        let members = json!({"n".repeat(3_000): 1, "a b": [{}, []], "c": {"d": "no"}});
        let nested = (0..12).fold(members, |inner, _| json!([inner]));
        assert_eq!(read_back(&yaml(&nested)), nested);
    }

    #[test]
    fn invalid_json_returns_none() {
        assert_eq!(from_json("{"), None);
    }

    fn documents() -> impl Strategy<Value = Value> {
        let text = prop_oneof![
            "\\PC{0,8}",
            ".{0,8}",
            "[-+:#?~!&*|>'\"%@`,.0-9exobn {}\\[\\]\r\n\t]{0,6}"
        ];
        let leaf = prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            text.clone().prop_map(Value::from),
        ];
        leaf.prop_recursive(14, 96, 4, move |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
                prop::collection::btree_map(text.clone(), inner, 0..4)
                    .prop_map(|members| Value::Object(members.into_iter().collect())),
            ]
        })
    }

    proptest! {
        #[test]
        fn output_round_trips_through_independent_parser(document in documents()) {
            let written = yaml(&document);
            prop_assert_eq!(read_back(&written), document, "{}", written);
        }
    }
}
