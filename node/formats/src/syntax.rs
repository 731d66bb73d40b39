//! Wraps the JSON, YAML, TOML and XML parsers with size limits and a common error type. Used by the readers and by
//! `check_file`.

pub(crate) mod hints;
pub(crate) mod wrappers;
pub(crate) mod xml;

use std::collections::BTreeSet;

use granit_parser::{ErrorKind, Event, Parser, Span};
use jsonc_parser::errors::ParseErrorKind;
use jsonc_parser::tokens::Token;
use jsonc_parser::{CollectOptions, ParseOptions, Scanner, ScannerOptions};
use toml::de::DeTable;
use toml_parser::lexer::TokenKind;

use crate::format::Format;
use crate::limits;
use crate::lines::LineIndex;
use crate::message::Message;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct SyntaxError {
    /// Line number, starting at 1.
    pub line: usize,
    /// The parser's message, which may quote a few characters of the text.
    pub message: String,
}

impl SyntaxError {
    pub(crate) fn new(line: usize, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { line, message }
    }
}

impl From<ParseError> for SyntaxError {
    fn from(error: ParseError) -> Self {
        Self::new(error.line, error.message)
    }
}

impl From<SyntaxError> for Message {
    fn from(error: SyntaxError) -> Self {
        Self::error(error.message).at_line(error.line)
    }
}

/// A [`SyntaxError`], or a limit that the text exceeds.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct ParseError {
    /// Line number, starting at 1.
    pub line: usize,
    /// The parser's message, which may quote a few characters of the text.
    pub message: String,
    is_limit: bool,
}

impl From<ParseError> for Message {
    fn from(error: ParseError) -> Self {
        SyntaxError::from(error).into()
    }
}

impl ParseError {
    pub(crate) fn new(line: usize, message: impl Into<String>) -> Self {
        let message = message.into();
        Self {
            line,
            message,
            is_limit: false,
        }
    }

    pub(crate) fn limit(line: usize, message: impl Into<String>) -> Self {
        Self {
            is_limit: true,
            ..Self::new(line, message)
        }
    }

    /// Returns `true` if the text may be valid, but is too large or too deep to parse.
    pub fn is_limit(&self) -> bool {
        self.is_limit
    }

    /// Blames a wrapper around `text` instead, if there is one.
    fn or_wrapper(self, text: &str) -> Self {
        wrappers::blame_wrapper(text, Some(self.line)).unwrap_or(self)
    }
}

/// Checks that `text` parses, if `file_name` ends in `.json`, `.jsonc`, `.yaml`, `.yml`, `.toml`, `.xml`, `.xsd`,
/// `.xsl` or `.xslt`, or ends in `.config` and `text` starts like XML.
///
/// Multiple YAML documents, custom tags, JSON comments and trailing commas are accepted. YAML aliases are not expanded,
/// and the size of JSON and TOML trees is limited, so time and memory are bounded.
pub fn check_syntax(file_name: &str, text: &str) -> Result<(), SyntaxError> {
    check_file(file_name, text).map_err(SyntaxError::from)
}

/// Like [`check_syntax`], but tells limits from errors.
pub fn check_file(file_name: &str, text: &str) -> Result<(), ParseError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    if xml::is_xml_file(file_name, text) {
        return xml::check(text);
    }
    match Format::from_extension(file_name) {
        Some(Format::Json) => parse_json(text)?
            .map(drop)
            .ok_or_else(|| ParseError::new(1, "there is no JSON value")),
        Some(Format::Yaml) => check_yaml(text),
        Some(Format::Toml) => parse_toml(text).map(drop),
        Some(Format::Dotenv | Format::Properties | Format::Ini | Format::Consul | Format::ConfigMap | Format::Raw)
        | None => Ok(()),
    }
}

/// Checks that `text` is valid YAML, which includes having no duplicate mapping keys.
fn check_yaml(text: &str) -> Result<(), ParseError> {
    // One entry per open collection. For a mapping: its keys so far, and whether a key comes next.
    let mut open_collections: Vec<Option<(BTreeSet<String>, bool)>> = Vec::new();
    for event in yaml_events(text) {
        let (event, span) = event?;
        if !event.is_node() {
            if matches!(event, Event::MappingEnd { .. } | Event::SequenceEnd { .. }) {
                open_collections.pop();
            }
            continue;
        }
        if let Some(Some((keys, is_key))) = open_collections.last_mut() {
            let key = event.scalar().filter(|(key, _)| *is_key && *key != "<<");
            if key.is_some_and(|(key, _)| !keys.insert(key.to_owned())) {
                return Err(ParseError::new(span.start.line(), "a mapping has this key twice"));
            }
            *is_key = !*is_key;
        }
        if matches!(event, Event::MappingStart { .. }) {
            open_collections.push(Some((BTreeSet::new(), true)));
        } else if matches!(event, Event::SequenceStart { .. }) {
            open_collections.push(None);
        }
    }
    Ok(())
}

/// Parses JSON, allowing comments and trailing commas. Returns `None` if `text` is empty or has only comments.
pub(crate) fn parse_json(text: &str) -> Result<Option<jsonc_parser::ast::Value<'_>>, ParseError> {
    check_json_size(text)?;
    let options = ParseOptions {
        allow_comments: true,
        allow_trailing_commas: true,
        allow_loose_object_property_names: false,
        allow_missing_commas: false,
        allow_single_quoted_strings: false,
        allow_hexadecimal_numbers: false,
        allow_unary_plus_numbers: false,
        allow_bare_decimal_point_numbers: false,
        allow_non_finite_numbers: false,
        allow_extended_string_escapes: false,
    };
    match jsonc_parser::parse_to_ast(text, &CollectOptions::default(), &options) {
        Ok(parsed) => Ok(parsed.value),
        Err(error) => {
            let mut message = error.kind().to_string();
            if let Some(first) = message.get_mut(..1) {
                first.make_ascii_lowercase();
            }
            let start = error.range().start;
            let hint = hints::pasted_character(text, start..start).or_else(|| hints::foreign_literal(text, start));
            let line = LineIndex::new(text).line_at(start);
            if matches!(error.kind(), ParseErrorKind::NestingDepthExceeded) {
                return Err(ParseError::limit(line, message));
            }
            Err(ParseError::new(line, hint.unwrap_or(message)).or_wrapper(text))
        }
    }
}

/// Enforces the limit on the number of values before the parser builds a tree, which can take 100 times as much memory
/// as the text.
fn check_json_size(text: &str) -> Result<(), ParseError> {
    let (mut scanner, mut values) = (Scanner::new(text, &ScannerOptions::default()), 0_usize);
    // Scan errors are left for the parser to report.
    while let Ok(Some(token)) = scanner.scan() {
        match token {
            // The preceding string was a member name, not a value.
            Token::Colon => values = values.saturating_sub(1),
            Token::CloseBrace | Token::CloseBracket | Token::Comma | Token::CommentLine(_) | Token::CommentBlock(_) => {
            }
            Token::OpenBrace
            | Token::OpenBracket
            | Token::String(_)
            | Token::Word(_)
            | Token::Boolean(_)
            | Token::Number(_)
            | Token::Null => values += 1,
        }
        if values > limits::MAX_VALUES {
            let line = LineIndex::new(text).line_at(scanner.token_start());
            return Err(ParseError::limit(
                line,
                format!("more than {} values", limits::MAX_VALUES),
            ));
        }
    }
    Ok(())
}

/// Returns the events of a YAML stream. The caller must stop at the first error.
pub(crate) fn yaml_events(text: &str) -> impl Iterator<Item = Result<(Event<'_>, Span), ParseError>> {
    parser_events(text).map(move |event| event.map_err(|error| explain_yaml_error(text, error).or_wrapper(text)))
}

/// Blames an unusual space on or before the line of `error`, if the parser gets further with plain spaces.
fn explain_yaml_error(text: &str, error: ParseError) -> ParseError {
    let spaces = hints::misplaced_yaml_spaces(text).take_while(|space| space.line <= error.line);
    let cause = spaces.last().filter(|_| {
        let plain = text.replace(hints::is_unusual_space, " ");
        parser_events(&plain)
            .find_map(Result::err)
            .is_none_or(|next| next.line > error.line)
    });
    cause.unwrap_or(error)
}

fn parser_events(text: &str) -> impl Iterator<Item = Result<(Event<'_>, Span), ParseError>> {
    let mut options = granit_parser::Options::default();
    options.set_emit_comments(false);
    // The parsers of Spring, Go and Python add no line break to a block that ends the file without one.
    options.block_scalar_eof_without_line_feed = true;
    let events = Parser::new_from_str_with_options(text, options);
    events.map(|event| {
        event.map_err(|error| ParseError {
            is_limit: matches!(error.kind(), ErrorKind::RecursionLimitExceeded),
            ..ParseError::new(error.marker().line(), error.info())
        })
    })
}

pub(crate) fn parse_toml(text: &str) -> Result<DeTable<'_>, ParseError> {
    check_toml_size(text)?;
    DeTable::parse(text).map(toml::Spanned::into_inner).map_err(|error| {
        let offset = error.span().map_or(0, |span| span.start);
        let hint = error.span().and_then(|span| hints::pasted_character(text, span));
        let line = LineIndex::new(text).line_at(offset);
        // The parser's errors have no kinds.
        if error.message().contains("recursion") {
            return ParseError::limit(line, "tables or arrays are nested too deeply");
        }
        ParseError::new(line, hint.as_deref().unwrap_or(error.message())).or_wrapper(text)
    })
}

/// Enforces the limits on tables and tokens before the parser builds a tree, which can take 500 times as much memory as
/// the text.
fn check_toml_size(text: &str) -> Result<(), ParseError> {
    let mut tables = 0;
    for (count, token) in toml_parser::Source::new(text).lex().enumerate() {
        tables += usize::from(matches!(
            token.kind(),
            TokenKind::Dot | TokenKind::LeftCurlyBracket | TokenKind::LeftSquareBracket
        ));
        let message = if tables > limits::MAX_TOML_TABLES {
            format!("more than {} tables, arrays and dots", limits::MAX_TOML_TABLES)
        } else if count > limits::MAX_TOML_TOKENS {
            format!("more than {} tokens", limits::MAX_TOML_TOKENS)
        } else {
            continue;
        };
        let line = LineIndex::new(text).line_at(token.span().start());
        return Err(ParseError::limit(line, message));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn valid_or_unchecked_files_pass() {
        for (name, text) in [
            ("app.yaml", "a: !Ref b\n---\nc: &c [1]\nd: *c\n"),
            ("app.yml", ""),
            ("app.yml", "a: {a: a, b: [a, a]}\nb: a\nc:\n- a:\n- a: 2\n---\na: 1\n"),
            ("APP.JSON", "\u{feff}// limits\n{\"a\": [1,],}"),
            ("app.toml", "[a]\nb = 1979-05-27\n"),
            ("app.conf", "{"),
            ("json", "{"),
        ] {
            assert_eq!(check_file(name, text), Ok(()), "{name}");
        }
    }

    #[test]
    fn syntax_error_reports_line_number() {
        for (name, text, line) in [
            ("app.yaml", "a: 1\nb: c: d\n", 2),
            ("app.yaml", "a: 1\n---\nb: *c\n", 3),
            ("app.json", "{\r\n\"a\": 1\r\n\"b\": 2}", 2),
            ("app.yaml", "a: {b: [1]}\nc:\na: 2\n", 3),
            ("app.json", "", 1),
            ("app.toml", "a = 1\na = 2\n", 2),
        ] {
            assert_eq!(check_file(name, text).expect_err(text).line, line, "{text}");
        }
    }

    #[test]
    fn oversized_text_is_rejected_before_parsing() {
        // None of these is closed, which only the parser would find.
        for (name, start, item, count, expected) in [
            (
                "a.toml",
                "a = [",
                "{a.b=1},",
                limits::MAX_TOML_TABLES / 2,
                "25000 tables",
            ),
            ("a.toml", "a = [", "1,", limits::MAX_TOML_TOKENS / 2, "500000 tokens"),
            ("a.json", "[", "[[]],", limits::MAX_VALUES / 2, "200000 values"),
        ] {
            let error = check_file(name, &(start.to_owned() + &item.repeat(count))).expect_err("too large");
            assert!(error.is_limit() && error.message.contains(expected), "{error}");
        }
        let text = format!("a = '{0}' # {0}", ".".repeat(limits::MAX_TOML_TABLES + 1));
        assert_eq!(check_file("a.toml", &text), Ok(()));
    }

    #[test]
    fn deep_nesting_is_rejected() {
        for (name, start, level) in [
            ("a.json", "", "["),
            ("a.json", "", "{\"a\":"),
            ("a.yaml", "", "["),
            ("a.yaml", "", "- "),
            ("a.toml", "a = ", "["),
        ] {
            assert!(check_file(name, &(start.to_owned() + &level.repeat(100_000))).is_err());
        }
    }
}
