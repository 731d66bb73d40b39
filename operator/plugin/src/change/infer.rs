//! Infers the value type (JSON, text, binary or secret reference) of the input to `submit KEY VALUE` or `--file`.

use confman_api::value::{ConfigValue, ValueError};
use confman_formats::{Format, JsonError, Severity, check_syntax, decode, parse_json_value};

use crate::failure::{Failure, FailureKind};

/// Flags that set the value type explicitly.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
#[group(id = "said", multiple = false)]
pub(crate) struct ValueTypeFlags {
    /// Treat the value as a string.
    #[arg(long)]
    text: bool,
    /// Parse the value as JSON.
    #[arg(long)]
    json: bool,
    /// Treat the value as a reference to an external secret, such as `vault://payments/stripe#key`.
    #[arg(long)]
    secret_ref: bool,
}

/// Converts input bytes to a value, and collects warnings along the way.
pub(crate) struct InputParser<'a> {
    pub(crate) flags: ValueTypeFlags,
    pub(crate) file: Option<&'a str>,
    pub(crate) warnings: Vec<String>,
}

impl InputParser<'_> {
    /// Converts `bytes` to the type that the flags select. Without a flag, returns a JSON value if `bytes` are JSON,
    /// otherwise text or binary.
    pub(crate) fn infer(&mut self, bytes: &[u8]) -> Result<ConfigValue, Failure> {
        let ValueTypeFlags { text, json, secret_ref } = self.flags;
        let is_explicit = text || json || secret_ref;
        if bytes.is_empty() && self.file.is_some() {
            self.warn(None, "the file is empty");
        }
        match std::str::from_utf8(bytes) {
            Ok(utf8) if text => or_usage_error(ConfigValue::from_text(utf8)),
            Ok(utf8) if !utf8.contains('\0') => self.parse_text(utf8),
            Ok(_) | Err(_) if is_explicit => {
                let decoded = decode(bytes, None).ok().filter(|decoded| !decoded.text.contains('\0'));
                let message = "the value is not UTF-8 text. Convert it, use `import --charset`, or leave out --text, \
                               --json and --secret-ref to keep it binary";
                self.parse_text(&decoded.ok_or_else(|| FailureKind::Usage.with_message(message))?.text)
            }
            Ok(_) | Err(_) => {
                if self.file.and_then(Format::from_file_name).is_some() {
                    let kept = "it is kept as binary, which reviewers cannot read. `import --charset` converts it";
                    self.warn(None, &format!("this is not UTF-8 text; {kept}"));
                }
                or_usage_error(ConfigValue::from_bytes(bytes.to_vec()))
            }
        }
    }

    fn warn(&mut self, line: Option<usize>, text: &str) {
        let location = match (self.file, line) {
            (Some(file), Some(line)) => format!("{file}:{line}: "),
            (Some(file), None) => format!("{file}: "),
            (None, _) => String::new(),
        };
        self.warnings.push(format!("warning: {location}{text}"));
    }

    fn parse_text(&mut self, whole: &str) -> Result<ConfigValue, Failure> {
        let text = whole.strip_prefix('\u{feff}').unwrap_or(whole);
        if self.flags.text {
            return or_usage_error(ConfigValue::from_text(text));
        }
        if self.flags.secret_ref {
            // Files usually end with a newline, which is never part of a reference.
            return or_usage_error(ConfigValue::from_reference(text.trim_end()));
        }
        let format = self.file.and_then(Format::from_file_name);
        let is_json = self.flags.json || (format == Some(Format::Json) && !text.trim().is_empty());
        let is_json_intended = is_json || (format.is_none() && looks_like_json(text));
        let is_strict = serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok();
        if is_json_intended || is_strict {
            return self.parse_json(text, is_json);
        }
        let file = self.file.filter(|_| !text.is_empty());
        if let Some(Err(error)) = file.map(|file| check_syntax(file, text)) {
            self.warn(Some(error.line), &format!("the file does not parse: {}", error.message));
        }
        // Keep the byte-order mark if the format is unknown: some files, such as CSV for Excel, need it.
        or_usage_error(ConfigValue::from_text(if format.is_some() { text } else { whole }))
    }

    fn parse_json(&mut self, text: &str, is_json: bool) -> Result<ConfigValue, Failure> {
        let (value, messages) = parse_json_value(text).map_err(|error| {
            FailureKind::Usage.with_message(match error {
                JsonError::Lossy(why) => {
                    format!("the value would not stay as it is: {why}. --text publishes all of it as text")
                }
                JsonError::Syntax(error) if self.flags.json => format!("the value is not JSON: {error}"),
                JsonError::Syntax(error) if is_json => {
                    format!("the file is not JSON: {error}. Correct it, or say --text")
                }
                JsonError::Syntax(error) => {
                    format!(
                        "the value looks like JSON and is not: {error}. Correct it, or say --text if a text is meant"
                    )
                }
            })
        })?;
        let (written, stored) = (text.trim(), value.to_json_text());
        // A number such as 1.10 is more likely a version string.
        if !self.flags.json && written.parse::<f64>().is_ok() && written != stored {
            return Err(FailureKind::Usage.with_message(format!(
                "{written} could be a text or the number {stored}: say --text or --json"
            )));
        }
        for message in messages {
            let (line, text) = (message.line, &message.text);
            let is_number = message.fixes.iter().any(|fix| fix.option == "numbers");
            if is_number && !self.flags.json {
                let advice = "quote it if it is text, or say --json to accept that";
                self.warn(line, &format!("{text}; {advice}"));
            } else if !is_number && (self.file.is_some() || message.severity > Severity::Note) {
                self.warn(line, &format!("{text}; --text keeps it as it is"));
            }
        }
        Ok(value)
    }
}

fn or_usage_error(value: Result<ConfigValue, ValueError>) -> Result<ConfigValue, Failure> {
    value.map_err(|error| FailureKind::Usage.with_message(error.to_string()))
}

/// Returns whether `text` resembles a JSON object or array. Malformed JSON must not be published as text to a service
/// that expects structure.
fn looks_like_json(text: &str) -> bool {
    let mut text = text.trim();
    while let Some((_, rest)) = (text.strip_prefix("//").and_then(|comment| comment.split_once('\n')))
        .or_else(|| text.strip_prefix("/*")?.split_once("*/"))
    {
        text = rest.trim_start();
    }
    let Some(inside) = text.strip_prefix('[') else {
        return text.starts_with('{');
    };
    // Text that starts with `[` may also be an INI or TOML file, whose first line is a section such as `[server]`, or a
    // message such as `[WARN] disk full`.
    let header = text
        .split_once('\n')
        .and_then(|(first, _)| first.split(['#', ';']).next());
    let is_section = header.is_some_and(|header| header.trim_end().ends_with(']') && !header.contains(['{', ',']));
    let is_unclosed = text.matches('[').count() > text.matches(']').count();
    !is_section && (text.ends_with(']') || is_unclosed || inside.trim_start().starts_with(['{', '"']))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the value's type and JSON (or the error), followed by the warnings.
    fn inferred(file: &str, bytes: impl AsRef<[u8]>, flag: &str) -> String {
        let flags = ValueTypeFlags {
            text: flag == "--text",
            json: flag == "--json",
            secret_ref: flag == "--secret-ref",
        };
        let (file, warnings) = (Some(file).filter(|file| !file.is_empty()), Vec::new());
        let mut inference = InputParser { flags, file, warnings };
        let first = match inference.infer(bytes.as_ref()) {
            Ok(value) => format!("{} {}", value.value_type(), value.to_json_text()),
            Err(failure) => format!("error: {}", failure.message),
        };
        [vec![first], inference.warnings].concat().join("\n")
    }

    #[test]
    fn value_is_json_unless_conversion_is_lossy() {
        for (value, flag, expected) in [
            ("1000", "", "number 1000"),
            ("-0.5", "", "number -0.5"),
            ("true", "", "boolean true"),
            ("null", "", "null null"),
            (r#"{"b": 1, "a": [1]}"#, "", r#"json {"a":[1],"b":1}"#),
            ("\"1000\"", "", r#"string "1000""#),
            ("2024-01-01", "", r#"string "2024-01-01""#),
            (
                "1.10",
                "",
                "error: 1.10 could be a text or the number 1.1: say --text or --json",
            ),
            (
                "1.0",
                "",
                "error: 1.0 could be a text or the number 1: say --text or --json",
            ),
            ("1.10", "--text", r#"string "1.10""#),
            ("1.0", "--json", "number 1"),
            ("env://TOKEN\n", "--secret-ref", r#"secret-ref "env://TOKEN""#),
        ] {
            assert_eq!(inferred("", value, flag), expected);
        }
        for lossy in [
            "1234567890123456789",
            r#"{"a":18446744073709551617}"#,
            r#"[{"a":1,"a":2}]"#,
        ] {
            for flag in ["", "--json"] {
                let result = inferred("", lossy, flag);
                assert!(
                    result.starts_with("error") && result.contains("--text") && !result.contains("--json"),
                    "{result}"
                );
            }
        }
        assert!(inferred("", "open-sesame", "--secret-ref").contains("vault://"));
    }

    #[test]
    fn malformed_json_requires_text_flag() {
        for malformed in [
            r#"{"a": 1"#,
            "{perMinute: 1000}",
            "[a, b]",
            "[1, 2",
            "[{\"id\": 1}, {\"id\": 2}\n",
            "// c\n{a}",
        ] {
            let result = inferred("", malformed, "");
            assert!(result.starts_with("error") && result.contains("--text"), "{result}");
            assert!(inferred("", malformed, "--text").starts_with("string"));
        }
        assert!(inferred("a.json", "limit: 1", "").starts_with("error"));
        for text in [
            "[server]\nhosts = [\"a\"]\n",
            "[[a]] # c\nb = [1]",
            "[INFO] up",
            "[::1]:80",
            "//host/share",
        ] {
            assert!(inferred("", text, "").starts_with("string"), "{text}");
        }
        assert_eq!(inferred("a.yaml", "{a: [b]}", ""), r#"string "{a: [b]}""#);
    }

    #[test]
    fn ambiguous_file_content_produces_warning() {
        let utf16 = b"\xff\xfe[\x001\x00]\x00";
        assert_eq!(
            inferred("a", "\u{feff}{\"limit\": 1000}\r\n", ""),
            r#"json {"limit":1000}"#
        );
        assert_eq!(inferred("a.yaml", "\u{feff}a: 1", ""), r#"string "a: 1""#);
        assert_eq!(inferred("a.json", utf16, "--json"), "json [1]");
        for (file, bytes, flag, value, warning) in [
            (
                "a",
                &b"// c\n{\"limit\": 1000,}"[..],
                "",
                r#"json {"limit":1000}"#,
                "a: comments and trailing commas",
            ),
            ("a.json", b"", "", r#"string """#, "a.json: the file is empty"),
            ("a.json", utf16, "", r#"binary "//5bADEAXQA=""#, "not UTF-8"),
            ("a.properties", b"a=\xfc", "", r#"binary "YT38""#, "--charset"),
            (
                "a.json",
                br#"{"/b": 1, "/*": 2}"#,
                "",
                r#"json {"/*":2,"/b":1}"#,
                "in order; --text keeps",
            ),
            (
                "a.json",
                b"[1.0,\n1.10]",
                "",
                "json [1,1.1]",
                "a.json:2: 1.10 is read as the number 1.1",
            ),
            (
                "a.yaml",
                b"a: b: c",
                "",
                r#"string "a: b: c""#,
                "a.yaml:1: the file does not parse",
            ),
        ] {
            let result = inferred(file, bytes, flag);
            assert!(
                result.starts_with(&format!("{value}\nwarning: ")) && result.contains(warning),
                "{result}"
            );
        }
    }
}
