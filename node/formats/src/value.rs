//! Applies the checks of an import to a single value from a file or a command line: for input that would be stored
//! inexactly, and for credentials.

use confman_core::value::{ConfigValue, ValueType, canonical_json_text};

use crate::credentials::{Finding, Findings, is_translation};
use crate::message::{Message, Report, Severity};
use crate::options::Options;
use crate::read::{json, yaml};
use crate::resolve::{ValueResolver, check_order, deduplicate};
use crate::syntax::SyntaxError;
use crate::tree::{Node, Path, Value};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JsonError {
    Syntax(SyntaxError),
    /// The text parses, but cannot be stored exactly: it has a duplicate member, or a number that would be rounded.
    Lossy(String),
}

/// Parses JSON with comments and trailing commas. Returns the value, and warnings about anything that is not kept.
pub fn parse_json_value(text: &str) -> Result<(ConfigValue, Vec<Message>), JsonError> {
    let document = json::read(text)
        .map_err(SyntaxError::from)
        .and_then(|it| it.ok_or_else(|| SyntaxError::new(1, "there is no JSON value")));
    let mut document = document.map_err(JsonError::Syntax)?;
    let (options, mut report) = (Options::default(), Report::default());
    check_numbers(&document)?;
    deduplicate(&mut document, Path::Root(""), &options, &mut report);
    if serde_json::from_str::<serde::de::IgnoredAny>(text).is_err() {
        report.add(Message::warning(
            "comments and trailing commas are dropped, and line breaks in strings are escaped",
        ));
    }
    report.add_if_some(check_order(&document));
    let mut resolver = ValueResolver {
        key: "",
        credentials: &Findings::default(),
        options: &options,
        report: &mut report,
    };
    let value = resolver.resolve(&document);
    let value = value.map_err(|error| JsonError::Lossy(error.to_string()))?;
    let messages = report.finish();
    match messages.iter().find(|message| message.severity == Severity::Error) {
        Some(Message { key, text, .. }) => Err(JsonError::Lossy(format!("{}: {text}", key.as_deref().unwrap_or("")))),
        None => Ok((value, messages)),
    }
}

/// Returns where the value of the key `name` has a credential at which an import would stop, such as `db.password` or
/// `app.yaml, line 3`.
pub fn locate_credential(name: &str, value: &ConfigValue) -> Option<String> {
    let as_file = || Node::new(0, Value::from_bytes(value.canonical_bytes().to_vec()));
    let node = match value.value_type() {
        ValueType::SecretRef => return None,
        ValueType::String | ValueType::Binary => as_file(),
        // JSON beyond the limits of an import is scanned as text.
        ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => {
            json::read(&value.to_json_text()).ok().flatten().unwrap_or_else(as_file)
        }
    };

    let members = vec![(name.to_owned(), node)];
    let (_, node) = members.first()?;
    let findings = Findings::scan(name, node, is_translation(&members));
    findings.credentials.first().map(Finding::place)
}

/// Lists the numbers in the YAML `text` that would not be stored as they are written, such as `1.10`, with their lines.
pub fn find_respelled_numbers(text: &str) -> Vec<(usize, String)> {
    let mut pending = yaml::read(text).unwrap_or_default();
    let mut found = Vec::new();
    while let Some(Node { line, value, .. }) = pending.pop() {
        if let Value::Number(number) = value {
            if !canonical_json_text(&number.source_text).is_ok_and(|stored| stored == number.source_text) {
                found.push((line, number.source_text));
            }
        } else if let Value::List(items) = value {
            pending.extend(items);
        } else if let Value::Map(members) = value {
            pending.extend(members.into_iter().map(|(_, member)| member));
        }
    }
    found.reverse();
    found
}

/// Rejects numbers that would be rounded. An import keeps them as text, but inside a JSON value that would change their
/// type.
fn check_numbers(node: &Node) -> Result<(), JsonError> {
    if let Value::Number(number) = &node.value {
        canonical_json_text(&number.source_text).map_err(|error| JsonError::Lossy(error.to_string()))?;
    } else if let Value::List(items) = &node.value {
        items.iter().try_for_each(check_numbers)?;
    } else if let Value::Map(members) = &node.value {
        members.iter().try_for_each(|(_, member)| check_numbers(member))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{SourceFile, import};

    #[test]
    fn credential_is_located_exactly_if_an_import_stops() {
        for (name, json, expected) in [
            ("db-password", r#""Tr0ub4dor-3xyz9""#, Some("db-password")),
            ("PGPASSWORD", "123456", Some("PGPASSWORD")),
            ("url", r#""postgres://shop:hunter2@db/shop""#, Some("url")),
            ("app", r#""user: shop\npassword: hunter2""#, Some("app, line 2")),
            ("db", r#"{"password": "hunter2"}"#, Some("db.password")),
            ("env", r#"[{"name": "TOKEN", "value": "a1b2c3"}]"#, Some("env[0].value")),
            ("password", r#""changeme""#, None),
            ("password", r#""${DB_PASSWORD}""#, None),
            ("rate-limit", "1000", None),
        ] {
            let value = ConfigValue::from_json_text(json).expect("JSON");
            assert_eq!(locate_credential(name, &value).as_deref(), expected, "{json}");

            let file = format!(r#"{{"{name}": {json}}}"#);
            let source = SourceFile {
                name: "a.json",
                bytes: file.as_bytes(),
                key: None,
            };
            let imported = import(&[source], &Options::default());
            assert_eq!(imported.has_errors(), expected.is_some(), "{file}");
        }
    }

    #[test]
    fn credential_is_located_in_binary_text_but_not_in_a_reference() {
        let latin1 = ConfigValue::from_bytes(b"user=J\xfcrgen\npassword=hunter2\n".to_vec()).expect("bytes");
        assert_eq!(locate_credential("app", &latin1).as_deref(), Some("app, line 2"));
        let reference = ConfigValue::from_reference("vault://shop/db?token=a1b2c3").expect("a reference");
        assert_eq!(locate_credential("password", &reference), None);
    }
}
