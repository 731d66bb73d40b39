//! Finds Key Vault references in imported values. Only some of Azure's exports mark them with a content type.

use super::json;
use crate::key_vault::{mentions_secret, secret_uri, sole_uri};
use crate::message::{Message, Report};
use crate::tree::{Node, Path, Value};

/// Longer text is no reference, and is not parsed.
const MAX_REFERENCE_BYTES: usize = 1024;
/// How an export to App Service starts a reference, in lower case.
const APP_SERVICE_MARKS: [&str; 2] = ["@microsoft.keyvault(", "@microsoft.appconfiguration("];

/// Returns the URI in `{"uri": …}`. Exports have that as an object, as JSON text, or as JSON text that is quoted again.
fn find_uri(node: &Node) -> Option<String> {
    if let Value::Text(text) = &node.value {
        if text.len() > MAX_REFERENCE_BYTES || !text.trim_start().starts_with(['{', '"']) {
            return None;
        }
        return find_uri(&json::read(text).ok()??);
    }
    sole_uri(node).map(str::to_owned)
}

/// Returns `true` if `node` has the shape of a reference, even of one that the nodes cannot serve.
fn is_reference(node: &Node) -> bool {
    find_uri(node).is_some_and(|uri| mentions_secret(&uri))
}

/// Returns the reference that the nodes serve as `uri`.
pub(super) fn from_uri(uri: &str) -> Option<String> {
    let (host, path) = uri.strip_prefix("https://")?.split_once('/')?;
    let host = host.trim_end_matches(":443").to_ascii_lowercase();
    let reference = format!("keyvault://{host}/{}", path.trim_end_matches('/'));
    secret_uri(&reference)?.is_ok().then_some(reference)
}

pub(super) fn describe(reference: &str) -> String {
    format!("read as the Key Vault reference {reference}, which Azure's clients resolve, and others get as text")
}

/// Converts `node`, the whole value of `key`, if it has the shape of a reference.
pub(crate) fn convert(key: &str, node: &mut Node, report: &mut Report) {
    if is_reference(node)
        && let Some(reference) = find_uri(node).as_deref().and_then(from_uri)
    {
        report.add(Message::warning(describe(&reference)).at_line(node.line).for_key(key));
        node.value = Value::Text(reference);
    }
}

/// Warns of each reference in `node` that is stored as ordinary data.
pub(crate) fn warn_of_unconverted(node: &Node, path: Path<'_>, report: &mut Report) {
    if let Some(line) = find_line(node) {
        let text = "this Azure reference is kept as it is, so no client fetches its value; for a secret, make \
                    keyvault://VAULT/SECRET the whole value of a key";
        let mut message = Message::warning(text).at_line(line).for_key(&path.to_name());
        if matches!(path, Path::Member(..)) && is_reference(node) {
            message = message.suggest("flatten", ":", "makes a key of each nested reference");
        }
        report.add(message);
    } else if let Value::Map(members) = &node.value {
        for (name, member) in members {
            warn_of_unconverted(member, Path::Member(&path, name), report);
        }
    } else if let Value::List(items) = &node.value {
        for (index, item) in items.iter().enumerate() {
            warn_of_unconverted(item, Path::Item(&path, index), report);
        }
    }
}

/// Returns the line on which `node` is a reference, or its text has one.
fn find_line(node: &Node) -> Option<usize> {
    if is_reference(node) {
        return Some(node.line);
    }
    let index = node.value.scalar_text()?.lines().position(has_reference)?;
    Some(node.line_in_file(index + 1).unwrap_or(node.line))
}

fn has_reference(line: &str) -> bool {
    let line = line.to_ascii_lowercase();
    let has_any = |marks: &[&str]| marks.iter().any(|mark| line.contains(*mark));
    has_any(&APP_SERVICE_MARKS) || (mentions_secret(&line) && has_any(&["\"uri", " uri:"]))
}
