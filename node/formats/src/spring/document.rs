//! Merges property sources into one file, for clients that request `{application}-{profiles}.yml` and its siblings.

use std::collections::BTreeSet;

use confman_api::spring::SpringFileFormat;
use serde_json::{Map, Value};

use super::flatten::Properties;
use super::{PropertySource, override_unit};
use crate::flatten::Flattening;
use crate::options::ArrayStyle;
use crate::write::properties::escape;

/// Names with more elements stay flat, because nesting recurses once for each.
const MAX_NESTING: usize = 32;

/// Renders the properties that Spring would bind from `sources`, which have the highest precedence first. They are in
/// the order in which Spring would bind them, or sorted by name if no source is a file.
pub fn render_file(sources: Vec<PropertySource>, format: SpringFileFormat) -> String {
    let has_file = sources.iter().any(|source| source.is_file);
    let (mut merged, mut provided) = (Properties::new(), BTreeSet::new());
    for PropertySource { mut source, .. } in sources {
        source.retain(|name, _| !provided.contains(&override_unit(name)));
        provided.extend(source.keys().map(|name| override_unit(name)));
        merged.extend(source);
    }
    if !has_file {
        merged.sort_keys();
    }
    match format {
        SpringFileFormat::Properties => to_properties(&merged),
        SpringFileFormat::Json => to_nested_json(&merged),
        SpringFileFormat::Yaml => {
            let json = to_nested_json(&merged);
            // JSON is valid YAML.
            confman_api::yaml::from_json(&json).unwrap_or(json)
        }
    }
}

fn to_properties(properties: &Properties) -> String {
    let mut file = String::new();
    for (name, value) in properties {
        escape(name, true, &mut file);
        file.push('=');
        escape(
            &value.as_str().map_or_else(|| value.to_string(), str::to_owned),
            false,
            &mut file,
        );
        file.push('\n');
    }
    file
}

fn to_nested_json(properties: &Properties) -> String {
    // A `Map` sorts its members, so this nests the position of each property in place of its value.
    let positions = properties.keys().cloned().zip((0_usize..).map(Value::from));
    let is_shallow = |(name, _): &(String, Value)| name.matches(['.', '[']).count() < MAX_NESTING;
    let (shallow, deep): (Map<_, _>, Map<_, _>) = positions.partition(is_shallow);
    let flattening = Flattening {
        separator: ".",
        arrays: ArrayStyle::Brackets,
    };
    let mut document = flattening.nest(&shallow);
    document.extend(deep);
    let (_, json) = write_in_order(&Value::Object(document), properties);
    json
}

/// Writes a tree of `positions` as JSON with the values of `properties`. Returns the tree's first position too, which
/// orders the members of an object.
fn write_in_order(positions: &Value, properties: &Properties) -> (Option<usize>, String) {
    let mut parts = Vec::new();
    let (open, close) = if let Value::Object(members) = positions {
        for (name, member) in members {
            let (first, json) = write_in_order(member, properties);
            parts.push((first, format!("{}:{json}", Value::from(name.as_str()))));
        }
        parts.sort();
        ('{', '}')
    } else if let Value::Array(items) = positions {
        parts.extend(items.iter().map(|item| write_in_order(item, properties)));
        ('[', ']')
    } else {
        let position = positions.as_u64().and_then(|number| usize::try_from(number).ok());
        let property = position.and_then(|position| properties.get_index(position));
        return (position, property.map_or(&Value::Null, |(_, value)| value).to_string());
    };
    let first = parts.iter().filter_map(|(first, _)| *first).min();
    let texts: Vec<String> = parts.into_iter().map(|(_, json)| json).collect();
    (first, format!("{open}{}{close}", texts.join(",")))
}
