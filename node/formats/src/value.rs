//! Parses a single JSON value from a file or a command line, rejecting input that would be stored inexactly.

use confman_core::value::{ConfigValue, canonical_json_text};

use crate::credentials::Findings;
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
