//! Reads a projected `ConfigMap` back into named values, by reversing what the nodes render.

use std::collections::BTreeMap;

use confman_api::value::ConfigValue;
use confman_crds::{DotenvDialect, Projection, ProjectionFormat};
use confman_formats::options::{CredentialPolicy, Options, QuoteMode};
use confman_formats::{Format, SourceFile, import};
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::Value;

/// The values by the name of their file, member, property or variable.
pub(super) type Entries = BTreeMap<String, ConfigValue>;

/// Returns `None` if the content is malformed. A parser's error is not passed on, since it may quote a credential.
pub(super) fn read(projection: &Projection, map: &ConfigMap) -> Option<Entries> {
    match projection.format {
        ProjectionFormat::Keys => read_files(map),
        ProjectionFormat::Json => read_members(serde_json::from_str(only_file(map)?).ok()?),
        ProjectionFormat::Yaml => read_members(serde_yaml::from_str(only_file(map)?).ok()?),
        ProjectionFormat::Properties => read_properties(only_file(map)?),
        ProjectionFormat::Dotenv => read_dotenv(only_file(map)?, projection.dialect.unwrap_or(DotenvDialect::Sh)),
    }
}

pub(super) fn only_file(map: &ConfigMap) -> Option<&str> {
    let files = map.data.as_ref().filter(|files| files.len() == 1)?;
    files.values().next().map(String::as_str)
}

fn read_files(map: &ConfigMap) -> Option<Entries> {
    let mut entries = Entries::new();
    for (name, text) in map.data.iter().flatten() {
        entries.insert(name.clone(), ConfigValue::from_text(text).ok()?);
    }
    for (name, bytes) in map.binary_data.iter().flatten() {
        entries.insert(name.clone(), ConfigValue::from_bytes(bytes.0.clone()).ok()?);
    }
    Some(entries)
}

fn read_members(members: BTreeMap<String, Value>) -> Option<Entries> {
    members
        .into_iter()
        .map(|(name, json)| Some((name, ConfigValue::from_json_text(&json.to_string()).ok()?)))
        .collect()
}

fn read_properties(text: &str) -> Option<Entries> {
    if text.is_empty() {
        return Some(Entries::new());
    }
    let file = SourceFile {
        name: "config.properties",
        bytes: text.as_bytes(),
        key: None,
    };
    let options = Options {
        format: Some(Format::Properties),
        quotes: Some(QuoteMode::Keep),
        credentials: Some(CredentialPolicy::Allow),
        ..Options::default()
    };
    let imported = import(&[file], &options);
    if imported.has_errors() {
        return None;
    }
    let entries = imported.entries.into_iter();
    Some(
        entries
            .map(|(key, entry)| (key.as_str().to_owned(), entry.value))
            .collect(),
    )
}

/// The importer reads a mix of all dialects, which does not return each one's backslashes and line breaks unchanged.
fn read_dotenv(text: &str, dialect: DotenvDialect) -> Option<Entries> {
    let assignments = match dialect {
        DotenvDialect::Sh => shlex::split(text)?,
        DotenvDialect::Node => split_assignments(text, &['\'', '"', '`'])?,
        DotenvDialect::Docker => split_assignments(text, &[])?,
    };
    let mut entries = Entries::new();
    for assignment in assignments {
        let (name, value) = assignment.split_once('=')?;
        if !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
            return None;
        }
        entries.insert(name.to_owned(), ConfigValue::from_text(value).ok()?);
    }
    Some(entries)
}

/// Returns each `NAME=value` without its quotes. A value ends with its line, unless it begins with one of `quotes`.
fn split_assignments(text: &str, quotes: &[char]) -> Option<Vec<String>> {
    let (mut assignments, mut rest) = (Vec::new(), text);
    while !rest.is_empty() {
        if rest.starts_with(['#', '\n']) {
            rest = split_line(rest).1;
            continue;
        }
        let (name, written) = rest.split_once('=')?;
        let (value, after) = if written.starts_with(quotes) {
            let (mark, inside) = written.split_at(1);
            inside.split_once(mark)?
        } else {
            split_line(written)
        };
        assignments.push(format!("{name}={value}"));
        rest = after;
    }
    Some(assignments)
}

fn split_line(text: &str) -> (&str, &str) {
    text.split_once('\n').unwrap_or((text, ""))
}
