//! Reads one place in a Helm values file. A scalar is what it becomes on its way through Helm's YAML 1.1 parser,
//! `toYaml` and the API server.

use std::collections::{BTreeMap, BTreeSet};

use granit_parser::ScalarKind;
use serde_json::Value as Json;

use crate::config_set::document::{
    Location, ManifestError, ManifestFile, Source, decode_file, items, members, resolve_boolean_or_number,
};
use crate::tree::{Node, Value};

/// Helm 4 drops a last line that has no line break, if it exactly fills buffers of this size.
const LINE_BUFFER_BYTES: usize = 4096;
/// Helm holds every number as a double, which may round integers from here on.
const INEXACT_INTEGERS: f64 = 9_007_199_254_740_992.0;

pub(super) type Mapping<'a> = BTreeMap<String, Entry<'a>>;

pub(super) struct Entry<'a> {
    pub(super) at: Location<'a>,
    pub(super) content: Content<'a>,
    /// Whether an earlier file of overrides has something other than a mapping here.
    pub(super) follows_removal: bool,
}

pub(super) enum Content<'a> {
    /// A null that is written as nothing.
    Blank,
    /// A scalar or a list, which is replaced as a whole.
    Value(Json),
    Mapping(Mapping<'a>),
}

impl Entry<'_> {
    pub(super) const fn is_null(&self) -> bool {
        matches!(self.content, Content::Blank | Content::Value(Json::Null))
    }
}

/// Returns the root of `file`, with only what is on or below the path `keys`.
pub(super) fn read_values<'a>(file: &ManifestFile<'a>, keys: &[String]) -> Result<Mapping<'a>, ManifestError> {
    let (source, text) = decode_file(file)?;
    let stream = source.parse_stream(text)?;
    let lines: Vec<_> = text.lines().collect();
    if let Some(index) = lines.iter().position(|line| is_refused_by_helm_4(line)) {
        let reason = "Helm 4 cannot read a directive, or text after ---; remove it";
        return Err(source.at_line(index + 1).error(reason));
    }
    if let Some(second) = stream.documents.iter().skip(1).find(|it| it.value != Value::Null) {
        let reason = "Helm 3 ignores a second document, and Helm 4 merges it; remove the --- above, or split the file";
        return Err(source.at(second).error(reason));
    }
    let bytes = file.content.unwrap_or_default();
    let unended = bytes.iter().rev().take_while(|byte| **byte != b'\n').count();
    if unended > 0
        && (unended.is_multiple_of(LINE_BUFFER_BYTES)
            || source.parse_stream(&format!("{text}\n"))?.documents != stream.documents)
    {
        let reason = "Helm 3 and Helm 4 read this last line differently; end the file with a line break";
        return Err(source.at_line(lines.len()).error(reason));
    }
    let reader = Reader {
        source,
        lines,
        unquoted_keys: stream.unquoted_keys,
    };
    match stream.documents.first().filter(|root| root.value != Value::Null) {
        Some(root) if matches!(root.value, Value::Map(_)) => reader.read_mapping(root, keys),
        Some(root) => Err(source
            .at(root)
            .error("a values file must be a mapping; write key: value")),
        None => Ok(Mapping::new()),
    }
}

fn is_refused_by_helm_4(line: &str) -> bool {
    let after_separator = line.strip_prefix("---").unwrap_or_default().trim();
    line.starts_with('%') || !(after_separator.is_empty() || after_separator.starts_with('#'))
}

struct Reader<'a> {
    source: Source<'a>,
    lines: Vec<&'a str>,
    unquoted_keys: BTreeSet<(usize, String)>,
}

impl<'a> Reader<'a> {
    fn read_mapping(&self, node: &Node, keys: &[String]) -> Result<Mapping<'a>, ManifestError> {
        let mut mapping = Mapping::new();
        for (key, member) in members(node) {
            if keys.first().is_some_and(|wanted| wanted != key) {
                continue;
            }
            self.check_key(key, member)?;
            let content = if matches!(member.value, Value::Map(_)) {
                Content::Mapping(self.read_mapping(member, keys.get(1..).unwrap_or_default())?)
            } else if member.value == Value::Null && self.ends_with_colon(member.line) {
                Content::Blank
            } else {
                Content::Value(self.read_json(member)?)
            };
            let entry = Entry {
                at: self.source.at(member),
                content,
                follows_removal: false,
            };
            mapping.insert(key.clone(), entry);
        }
        Ok(mapping)
    }

    fn ends_with_colon(&self, line: usize) -> bool {
        let text = self.lines.get(line.saturating_sub(1)).copied().unwrap_or_default();
        let mut parts = text.split('#');
        parts.next().is_some_and(|code| code.trim_end().ends_with(':'))
    }

    /// Helm resolves an unquoted key like a value, and then prints it: `on` becomes `true`, and `1.10` becomes `1.1`.
    fn check_key(&self, key: &str, member: &Node) -> Result<(), ManifestError> {
        let at = self.source.at(member);
        check_characters(key).map_err(|reason| at.error(reason))?;
        let is_kept = resolve_plain(key).is_ok_and(|resolved| match resolved {
            Json::String(_) => true,
            Json::Bool(_) => matches!(key, "true" | "false"),
            Json::Number(number) => number.as_i64().map(|it| it.to_string()).as_deref() == Some(key),
            Json::Null | Json::Array(_) | Json::Object(_) => false,
        });
        if !is_kept && self.unquoted_keys.contains(&(member.line, key.to_owned())) {
            return Err(at.error("Helm reads this key as a boolean, a number or null, and renames it; quote it"));
        }
        Ok(())
    }

    fn read_json(&self, node: &Node) -> Result<Json, ManifestError> {
        let error = |reason: &str| self.source.at(node).error(reason);
        check_characters(node.value.scalar_text().unwrap_or_default()).map_err(error)?;
        if let Value::Styled(text, ScalarKind::Plain) = &node.value {
            resolve_plain(text).map_err(error)
        } else if let Value::Text(text) | Value::Styled(text, _) = &node.value {
            Ok(text.as_str().into())
        } else if matches!(node.value, Value::List(_)) {
            items(node).iter().map(|item| self.read_json(item)).collect()
        } else if let Value::Map(members) = &node.value {
            let members = members.iter().map(|(key, member)| {
                self.check_key(key, member)?;
                self.read_json(member).map(|value| (key, value))
            });
            members.collect()
        } else {
            Ok(Json::Null)
        }
    }
}

fn check_characters(text: &str) -> Result<(), &'static str> {
    let is_lost = |it: char| {
        matches!(
            it,
            '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{fffe}' | '\u{ffff}'
        )
    };
    if text.contains(is_lost) {
        return Err("toYaml alters or drops text with this control character; escape it in jsonValues");
    }
    Ok(())
}

fn resolve_plain(text: &str) -> Result<Json, &'static str> {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Ok(Json::Null),
        "yes" | "Yes" | "YES" | "on" | "On" | "ON" => Ok(true.into()),
        "no" | "No" | "NO" | "off" | "Off" | "OFF" => Ok(false.into()),
        "y" | "Y" | "n" | "N" => Err("Helm reads this letter as a boolean; quote it, or write true or false"),
        _ => {
            let resolved = resolve_boolean_or_number(text)?;
            if resolved.as_f64().is_some_and(|number| number.abs() >= INEXACT_INTEGERS) {
                return Err("Helm rounds a number this large; quote it, or use jsonValues");
            }
            Ok(resolved)
        }
    }
}
