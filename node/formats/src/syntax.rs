//! The parsers of JSON, YAML and TOML, and their errors in one form.

use granit_parser::{Event, Parser, Span};
use jsonc_parser::{CollectOptions, ParseOptions};
use toml::de::DeTable;

use crate::format::Format;
use crate::lines::Lines;

/// Where and why a text does not parse.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct SyntaxError {
    /// The line, from 1.
    pub line: usize,
    /// What is wrong. It may quote a few characters of the text.
    pub message: String,
}

impl SyntaxError {
    pub(crate) fn new(line: usize, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { line, message }
    }
}

/// Checks that `text` parses, if `file_name` ends in `.json`, `.yaml`, `.yml` or `.toml`.
///
/// Several YAML documents, custom tags, JSON comments and trailing commas are fine. Aliases are not expanded and nesting is
/// limited, so time and memory are linear in the text.
pub fn check_syntax(file_name: &str, text: &str) -> Result<(), SyntaxError> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    match Format::of_extension(file_name) {
        Some(Format::Json) => json(text)?
            .map(drop)
            .ok_or_else(|| SyntaxError::new(1, "there is no JSON value")),
        Some(Format::Yaml) => yaml(text).try_for_each(|event| event.map(drop)),
        Some(Format::Toml) => toml(text).map(drop),
        Some(Format::Dotenv | Format::Properties | Format::Ini | Format::Consul | Format::ConfigMap | Format::Raw)
        | None => Ok(()),
    }
}

/// The value of JSON with comments and trailing commas; none if there are only comments.
pub(crate) fn json(text: &str) -> Result<Option<jsonc_parser::ast::Value<'_>>, SyntaxError> {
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
            Err(SyntaxError::new(Lines::of(text).at(error.range().start), message))
        }
    }
}

/// The events of a YAML stream. Stop at the first error.
pub(crate) fn yaml(text: &str) -> impl Iterator<Item = Result<(Event<'_>, Span), SyntaxError>> {
    let mut options = granit_parser::Options::default();
    options.set_emit_comments(false);
    let events = Parser::new_from_str_with_options(text, options);
    events.map(|event| event.map_err(|error| SyntaxError::new(error.marker().line(), error.info())))
}

pub(crate) fn toml(text: &str) -> Result<DeTable<'_>, SyntaxError> {
    DeTable::parse(text).map(toml::Spanned::into_inner).map_err(|error| {
        let offset = error.span().map_or(0, |span| span.start);
        SyntaxError::new(Lines::of(text).at(offset), error.message())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_applications_read_passes() {
        for (name, text) in [
            ("app.yaml", "a: !Ref b\n---\nc: &c [1]\nd: *c\n"),
            ("app.yml", ""),
            ("APP.JSON", "\u{feff}// limits\n{\"a\": [1,],}"),
            ("app.toml", "[a]\nb = 1979-05-27\n"),
            ("app.conf", "{"),
            ("json", "{"),
        ] {
            assert_eq!(check_syntax(name, text), Ok(()), "{name}");
        }
    }

    #[test]
    fn an_error_has_its_line() {
        for (name, text, line) in [
            ("app.yaml", "a: 1\nb: c: d\n", 2),
            ("app.yaml", "a: 1\n---\nb: *c\n", 3),
            ("app.json", "{\r\n\"a\": 1\r\n\"b\": 2}", 2),
            ("app.json", "", 1),
            ("app.toml", "a = 1\na = 2\n", 2),
        ] {
            assert_eq!(
                check_syntax(name, text).map_err(|error| error.line),
                Err(line),
                "{text}"
            );
        }
    }

    #[test]
    fn deep_nesting_is_an_error() {
        for (name, start, level) in [
            ("a.json", "", "["),
            ("a.json", "", "{\"a\":"),
            ("a.yaml", "", "["),
            ("a.yaml", "", "- "),
            ("a.toml", "a = ", "["),
        ] {
            assert!(check_syntax(name, &(start.to_owned() + &level.repeat(100_000))).is_err());
        }
    }
}
