//! Lists the settings of a Spring file with their positions, so that a schema can check each of them.

use std::collections::BTreeMap;

use confman_core::json::pointer_token;

use super::files::{parse_documents, split_extension};
use super::flatten::{member_name, number_to_json};
use crate::tree::{Node, Value};

/// One scalar under its full name.
pub struct Setting<'a> {
    /// The name as Spring flattens it, such as `db.hosts[0]`.
    pub name: &'a str,
    /// Where the setting is written in its document or value, as a JSON pointer.
    pub pointer: &'a str,
    /// The line, if the setting is in a file.
    pub line: Option<usize>,
    /// The value as text, from which Spring converts it. `None` for a null, an object or a list.
    pub text: Option<&'a str>,
    /// What Spring makes of an unquoted `yes`, `no`, `on` or `off`, whose `text` is as written.
    pub boolean: Option<bool>,
}

/// Visits every value in every document of the file `key`, whatever its profile. Objects and lists are visited too, so
/// that the caller can limit the work. A file that does not parse has no settings.
pub fn visit_file_settings(key: &str, bytes: &[u8], visit: &mut dyn FnMut(&Setting<'_>)) {
    let documents = split_extension(key).and_then(|(_, extension)| parse_documents(bytes, extension).ok());
    for document in documents.into_iter().flatten() {
        let Value::Map(members) = document.value else {
            continue;
        };
        for (name, member) in members {
            visit_node(&name, &pointer_token(&name), member, visit);
        }
    }
}

/// Returns the two lines on which one document of the file `key` has the same top-level name.
pub fn find_repeated_property(key: &str, bytes: &[u8]) -> Option<(usize, usize)> {
    let (_, extension) = split_extension(key)?;
    parse_documents(bytes, extension)
        .ok()?
        .into_iter()
        .find_map(|document| {
            let Value::Map(members) = document.value else {
                return None;
            };
            let mut lines = BTreeMap::new();
            members
                .into_iter()
                .find_map(|(name, member)| Some((lines.insert(name, member.line)?, member.line)))
        })
}

fn visit_node(name: &str, pointer: &str, node: Node, visit: &mut dyn FnMut(&Setting<'_>)) {
    let text = to_text(&node.value);
    visit(&Setting {
        name,
        pointer,
        line: Some(node.line),
        text: text.as_deref(),
        boolean: if let Value::YamlBool(_, boolean) = node.value {
            Some(boolean)
        } else {
            None
        },
    });
    if let Value::Map(members) = node.value {
        for (inner, member) in members {
            let below = format!("{pointer}{}", pointer_token(&inner));
            visit_node(&member_name(name, &inner), &below, member, visit);
        }
    } else if let Value::List(items) = node.value {
        for (index, item) in items.into_iter().enumerate() {
            visit_node(&format!("{name}[{index}]"), &format!("{pointer}/{index}"), item, visit);
        }
    }
}

fn to_text(value: &Value) -> Option<String> {
    if let Value::Number(number) = value {
        let json = number_to_json(number.as_ref().clone());
        return Some(json.as_str().map_or_else(|| json.to_string(), str::to_owned));
    }
    value.scalar_text().filter(|_| *value != Value::Null).map(str::to_owned)
}
