//! Writes INI: objects become sections, strings are written verbatim, and other values as JSON.

use serde_json::{Map, Value};

use super::{ExportError, Values, to_json};
use crate::flatten::separator_offsets;
use crate::message::Report;
use crate::options::QuoteMode;
use crate::read::ini::read;
use crate::tree::{self, Node};

/// Renders `document` as INI. INI has no escapes, so anything that would parse back differently is rejected.
pub fn to_ini(document: &Map<String, Value>) -> Result<String, ExportError> {
    let mut out = String::new();
    for (name, value) in document.iter().filter(|(_, value)| !value.is_object()) {
        out.push_str(&render_entry(name, value)?);
    }
    for (name, value) in document {
        if let Value::Object(members) = value {
            let header = check_round_trip(format!("\n[{name}]\n"), name, tree::Value::Map(Vec::new()))?;
            out.push_str(if out.is_empty() { &header[1..] } else { &header });
            for (name, value) in members {
                out.push_str(&render_entry(name, value)?);
            }
        }
    }
    Ok(out)
}

/// Renders flattened keys as INI. It has one level of sections, so only the first `separator` of a key ends one.
pub fn to_ini_sections(values: &Values, separator: &str) -> Result<String, ExportError> {
    // A name before the first section may also be that of a section.
    let (mut top_level, mut sections) = (Map::new(), Map::new());
    for (key, value) in values {
        let (text, first) = (
            key.as_str(),
            separator_offsets(key.as_str(), separator).first().copied(),
        );
        match first.map(|at| (&text[..at], &text[at + separator.len()..])) {
            // A line that starts with a bracket would be a section.
            Some((section, name)) if !section.is_empty() && !name.is_empty() && !name.starts_with('[') => {
                sections.entry(section).or_insert(Value::Null)[name] = to_json(value);
            }
            Some(_) | None => top_level.extend([(key.to_string(), to_json(value))]),
        }
    }
    let mut parts = vec![to_ini(&top_level)?, to_ini(&sections)?];
    parts.retain(|part| !part.is_empty());
    Ok(parts.join("\n"))
}

fn render_entry(name: &str, value: &Value) -> Result<String, ExportError> {
    if value.is_null() {
        return check_round_trip(format!("{name}\n"), name, tree::Value::Null);
    }
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let line = format!("{name} = {}", text.replace('\n', "\n    "));
    check_round_trip(format!("{}\n", line.trim_end()), name, tree::Value::Text(text))
}

/// Returns `written` if it parses back as the member `name` with `value`.
fn check_round_trip(written: String, name: &str, value: tree::Value) -> Result<String, ExportError> {
    let expected = tree::Value::Map(vec![(name.to_owned(), Node::new(1, value))]);
    let read = read(&written, Some(QuoteMode::Keep), &mut Report::default());
    if read.is_ok_and(|read| read.value == expected) && !written.contains(['\r', '\0', '\u{feff}']) {
        return Ok(written);
    }
    let reason = "INI cannot hold this name or value, for example white space at the end of a line";
    Err(ExportError::new(name, reason))
}
