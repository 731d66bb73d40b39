//! Warns about a value that its program could not parse. The key's extension or a schema gives the format.

use confman_core::value::{ConfigValue, ValueType};
use confman_core::warning::Warning;
use confman_formats::content::{ContentType, find_unportable};
use confman_formats::spring::find_repeated_property;
use confman_formats::{check_file, decode};
use confman_schema::SchemaSet;

use super::WrittenValue;
use crate::large_work;

const UNPORTABLE: &str = "common parsers refuse or misread the value";
/// How much of a value's start can tell its format.
const SNIFFED_BYTES: usize = 256;

/// What is wrong with a value.
struct Problem {
    summary: String,
    /// The line and cause, which are left out for a secret.
    detail: String,
    /// The check gave up, so the value may be valid.
    is_limit: bool,
}

impl Problem {
    fn new(summary: &str, detail: String) -> Self {
        Self {
            summary: summary.to_owned(),
            detail,
            is_limit: false,
        }
    }

    fn into_warning(self, put: &WrittenValue<'_>, is_secret: bool) -> Warning {
        let Self { summary, detail, .. } = self;
        let message = if is_secret {
            summary
        } else {
            format!("{summary}: {detail}")
        };
        Warning::new(Warning::INVALID_SYNTAX, put.key, message)
    }
}

fn is_readable_file(value: &ConfigValue) -> bool {
    [ValueType::String, ValueType::Json, ValueType::Binary].contains(&value.value_type()) && !value.is_encrypted()
}

/// Returns whether the key's extension gives the value a format, without reading all of it.
pub(super) fn has_file_format(put: &WrittenValue<'_>) -> bool {
    let bytes = put.value.canonical_bytes();
    let start = String::from_utf8_lossy(&bytes[..bytes.len().min(SNIFFED_BYTES)]);
    ContentType::from_file(put.key.as_str(), &start).is_some()
}

/// Finds what is known to keep a program from parsing the new value, although it could parse the `old` one.
pub(super) fn broken_file_warning(
    put: &WrittenValue<'_>,
    old: &ConfigValue,
    checks_portability: bool,
    is_secret: bool,
) -> Option<Warning> {
    if !is_readable_file(&put.value) || !is_readable_file(old) {
        return None;
    }
    let (name, new, old) = (put.key.as_str(), put.value.canonical_bytes(), old.canonical_bytes());
    let find_new = |is_strict| {
        let problem = check_by_extension(name, new, is_strict).filter(|problem| !problem.is_limit);
        problem.filter(|_| check_by_extension(name, old, is_strict).is_none())
    };
    let mut problem = find_new(false);
    if problem.is_none() && checks_portability {
        problem = find_new(true).or_else(|| check_new_markers(new, old));
    }
    problem.map(|problem| problem.into_warning(put, is_secret))
}

pub(super) fn invalid_syntax_warning(
    put: &WrittenValue<'_>,
    schemas: Option<&SchemaSet>,
    checks_portability: bool,
    is_secret: bool,
) -> Option<Warning> {
    if !is_readable_file(&put.value) {
        return None;
    }
    let schemas = schemas.filter(|_| checks_portability);
    check_by_extension(put.key.as_str(), put.value.canonical_bytes(), checks_portability)
        .or_else(|| check_by_schema(put, schemas?))
        .map(|problem| problem.into_warning(put, is_secret))
}

/// Finds what a merge can leave in a text that still parses, or that has no parser. A kind of problem that the `old`
/// value has too is left out, so that such a file can still be edited.
pub(super) fn merge_remains_warning(
    put: &WrittenValue<'_>,
    old: Option<&ConfigValue>,
    is_secret: bool,
) -> Option<Warning> {
    if !is_readable_file(&put.value) {
        return None;
    }
    let (name, new) = (put.key.as_str(), put.value.canonical_bytes());
    let old = old.map_or_default(ConfigValue::canonical_bytes);
    check_new_markers(new, old)
        .or_else(|| check_repeats(name, new).filter(|_| check_repeats(name, old).is_none()))
        .map(|problem| problem.into_warning(put, is_secret))
}

fn check_new_markers(new: &[u8], old: &[u8]) -> Option<Problem> {
    let line = find_conflict(new).filter(|_| find_conflict(old).is_none())?;
    let detail = format!("line {line}: resolve the conflict, and remove its markers");
    Some(Problem::new("the value has merge conflict markers", detail))
}

fn check_repeats(name: &str, bytes: &[u8]) -> Option<Problem> {
    name.rsplit_once('.')
        .filter(|(_, extension)| extension.eq_ignore_ascii_case("properties"))?;
    let (first, second) = large_work::run(bytes.len(), || find_repeated_property(name, bytes))?;
    let detail = format!("line {second} overrides line {first}; remove one of them");
    Some(Problem::new("the value has a key twice", detail))
}

/// Returns the first line that opens or closes a conflict. A line of `=` alone may underline a heading.
fn find_conflict(bytes: &[u8]) -> Option<usize> {
    let mut lines = bytes.split(|byte| *byte == b'\n');
    let position = lines.position(|line| line.starts_with(b"<<<<<<< ") || line.starts_with(b">>>>>>> "))?;
    Some(position + 1)
}

fn check_by_schema(put: &WrittenValue<'_>, schemas: &SchemaSet) -> Option<Problem> {
    let detail = schemas.describe_unportable(put.key, &put.value)?;
    Some(Problem::new(UNPORTABLE, detail))
}

fn check_by_extension(name: &str, bytes: &[u8], checks_portability: bool) -> Option<Problem> {
    let (_, extension) = name.rsplit_once('.')?;
    // A file that was saved as UTF-16 is a binary value.
    let text = decode(bytes, None).ok().map(|decoded| decoded.text);
    let content_type = ContentType::from_file(name, text.as_deref().unwrap_or_default())?;
    large_work::run(bytes.len(), || {
        let mut is_limit = false;
        let (summary, error) = match text.as_deref().and_then(|text| check_file(name, text).err()) {
            Some(error) if error.is_limit() => {
                is_limit = true;
                ("the value exceeds a limit of the syntax check".to_owned(), error.into())
            }
            Some(error) => (
                format!("the value is not valid {}", format_name(extension)),
                error.into(),
            ),
            None if !checks_portability => return None,
            None => (UNPORTABLE.to_owned(), find_unportable(content_type, bytes)?),
        };
        let detail = error.to_string();
        Some(Problem {
            summary,
            detail,
            is_limit,
        })
    })
}

fn format_name(extension: &str) -> String {
    match extension.to_ascii_uppercase().as_str() {
        "YML" => "YAML".to_owned(),
        "CONFIG" => "XML".to_owned(),
        other => other.to_owned(),
    }
}
