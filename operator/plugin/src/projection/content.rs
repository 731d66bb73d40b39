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
    let (mut entries, mut rest) = (Entries::new(), text);
    while !rest.is_empty() {
        if rest.starts_with(['#', '\n']) {
            rest = split_line(rest).1;
            continue;
        }
        let (name, written) = rest.split_once('=')?;
        let (value, after) = match dialect {
            DotenvDialect::Sh => split_shell_word(written)?,
            DotenvDialect::Node if written.starts_with(['\'', '"', '`']) => {
                let (quote, quoted) = written.split_at(1);
                let (value, after) = quoted.split_once(quote)?;
                (value.to_owned(), after)
            }
            DotenvDialect::Node | DotenvDialect::Docker => split_line(written),
        };
        if !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
            return None;
        }
        entries.insert(name.to_owned(), ConfigValue::from_text(&value).ok()?);
        rest = after;
    }
    Some(entries)
}

fn split_line(text: &str) -> (String, &str) {
    let (line, rest) = text.split_once('\n').unwrap_or((text, ""));
    (line.to_owned(), rest)
}

/// Returns the first word without its quotes, and the text after it.
fn split_shell_word(text: &str) -> Option<(String, &str)> {
    let (mut word, mut quote, mut characters) = (String::new(), None, text.chars());
    while let Some(character) = characters.next() {
        let is_escape =
            quote.is_none() || (quote == Some('"') && characters.as_str().starts_with(['\\', '"', '$', '`']));
        match character {
            '\n' | ' ' if quote.is_none() => break,
            '\'' | '"' if quote.is_none() => quote = Some(character),
            '\\' if is_escape => word.push(characters.next()?),
            _ if quote == Some(character) => quote = None,
            _ => word.push(character),
        }
    }
    quote.is_none().then_some((word, characters.as_str()))
}
