//! Merges property sources into one file, for clients that request `{application}-{profiles}.yml` and its siblings.

use std::collections::BTreeSet;

use confman_api::spring::{SpringFileFormat, SpringPropertySource};
use serde_json::{Map, Value};

use super::override_unit;
use crate::flatten::Flattening;
use crate::options::ArrayStyle;
use crate::write::properties::escape;

/// Names with more elements stay flat, because nesting recurses once for each.
const MAX_NESTING: usize = 32;

/// Renders the properties that Spring would bind from `sources`, which have the highest precedence first.
pub fn render_file(sources: Vec<SpringPropertySource>, format: SpringFileFormat) -> String {
    let (mut merged, mut provided) = (Map::new(), BTreeSet::new());
    for SpringPropertySource { mut source, .. } in sources {
        source.retain(|name, _| !provided.contains(&override_unit(name)));
        provided.extend(source.keys().map(|name| override_unit(name)));
        merged.extend(source);
    }
    match format {
        SpringFileFormat::Properties => to_properties(&merged),
        SpringFileFormat::Json => to_nested_json(merged),
        SpringFileFormat::Yaml => {
            let json = to_nested_json(merged);
            // JSON is valid YAML.
            confman_api::yaml::from_json(&json).unwrap_or(json)
        }
    }
}

fn to_properties(properties: &Map<String, Value>) -> String {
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

fn to_nested_json(properties: Map<String, Value>) -> String {
    let is_shallow = |(name, _): &(String, Value)| name.matches(['.', '[']).count() < MAX_NESTING;
    let (shallow, deep): (Map<_, _>, Map<_, _>) = properties.into_iter().partition(is_shallow);
    let flattening = Flattening {
        separator: ".",
        arrays: ArrayStyle::Brackets,
    };
    let mut document = flattening.nest(&shallow);
    document.extend(deep);
    Value::Object(document).to_string()
}
