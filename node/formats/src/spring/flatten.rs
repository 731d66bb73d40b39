//! Flattens values and documents into Spring properties: `a.b` for object members and `a[0]` for list items.

use confman_core::ids::ConfigKey;
use confman_core::setting_name::FOLDER_SEPARATOR;
use confman_core::value::{ConfigValue, ValueType};
use indexmap::IndexMap;
use serde_json::Value as Json;

use super::property_name;
use crate::documents::ON_PROFILE_PROPERTY;
use crate::read;
use crate::syntax::ParseError;
use crate::tree::{Node, Number, Value};
use crate::write::to_flat_text;

/// Properties in the order in which they are written. Spring keeps that order when it binds a map.
pub(super) type Properties = IndexMap<String, Json>;

#[derive(Debug)]
pub(super) enum FlattenError {
    /// The content is malformed at this line.
    MalformedLine(usize),
    TooLarge,
}

impl From<ParseError> for FlattenError {
    fn from(error: ParseError) -> Self {
        Self::MalformedLine(error.line)
    }
}

/// Flattens values into properties within a byte budget. The budget is needed because every property name repeats its
/// parents' names, so a small value can become very large.
pub(super) struct Flattener {
    bytes_left: usize,
}

impl Flattener {
    pub(super) fn new(bytes: usize) -> Self {
        Self { bytes_left: bytes }
    }

    pub(super) fn flatten_key(&mut self, key: &ConfigKey, value: &ConfigValue) -> Result<Properties, FlattenError> {
        let tree = match value.value_type() {
            ValueType::String | ValueType::Binary | ValueType::SecretRef => Value::Text(to_flat_text(value)),
            ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => {
                // Stored JSON is valid, so parsing can only fail on a limit.
                let node = read::json::read(&to_flat_text(value)).map_err(|_| FlattenError::TooLarge)?;
                node.map_or(Value::Null, |node| node.value)
            }
        };
        let mut properties = Properties::new();
        self.add_properties(key.as_str().replace(FOLDER_SEPARATOR, "."), tree, &mut properties)?;
        // A key imported from a profile-specific document may still have this property, but its namespace now selects
        // the profile. Remove the property, or the client would disable the whole source.
        take_list_property(&mut properties, ON_PROFILE_PROPERTY);
        Ok(properties)
    }

    pub(super) fn flatten_document(&mut self, document: Node) -> Result<Properties, FlattenError> {
        let Value::Map(members) = document.value else {
            return Err(FlattenError::MalformedLine(document.line));
        };
        let mut properties = Properties::new();
        for (name, member) in members {
            self.add_properties(name, member.value, &mut properties)?;
        }
        Ok(properties)
    }

    fn add_properties(&mut self, name: String, value: Value, properties: &mut Properties) -> Result<(), FlattenError> {
        let bytes = name.len() + value.scalar_text().map_or(0, str::len);
        self.bytes_left = self.bytes_left.checked_sub(bytes).ok_or(FlattenError::TooLarge)?;
        let leaf = match value {
            Value::Map(members) => {
                return members.into_iter().try_for_each(|(inner, member)| {
                    self.add_properties(member_name(&name, &inner), member.value, properties)
                });
            }
            Value::List(items) if !items.is_empty() => {
                let mut items = items.into_iter().enumerate();
                return items
                    .try_for_each(|(at, item)| self.add_properties(format!("{name}[{at}]"), item.value, properties));
            }
            // Use an empty string, because Spring ignores a null property and falls back to the next source.
            Value::Null | Value::List(_) | Value::Bytes(_) => Json::from(""),
            // Spring reads YAML 1.1, in which `yes`, `no`, `on` and `off` are booleans.
            Value::Bool(flag) | Value::YamlBool(_, flag) => flag.into(),
            Value::Number(number) => number_to_json(*number),
            Value::Text(text) | Value::Styled(text, _) | Value::Date(text) => text.into(),
        };
        properties.insert(name, leaf);
        Ok(())
    }
}

pub(super) fn member_name(parent: &str, member: &str) -> String {
    let separator = if member.starts_with('[') { "" } else { "." };
    format!("{parent}{separator}{member}")
}

/// Returns a JSON number if that is exact, and otherwise the text. A leading zero means octal, as in YAML 1.1.
pub(super) fn number_to_json(number: Number) -> Json {
    if let Some(value) = number.octal_value() {
        return value.into();
    }
    if number.has_leading_zero() {
        return number.source_text.into();
    }
    let json = number.json.unwrap_or_default();
    let is_integer = !json.contains(['.', 'e', 'E']);
    match json.parse::<serde_json::Number>() {
        Ok(value) if !(is_integer && value.is_f64()) => value.into(),
        Ok(_) | Err(_) => number.source_text.into(),
    }
}

/// Removes the property `name`, whether a single value or a list, and returns its comma-separated items.
pub(super) fn take_list_property(properties: &mut Properties, name: &str) -> Vec<String> {
    let target_name = property_name(name);
    let mut items = Vec::new();
    properties.retain(|name, value| {
        if !name.starts_with("spring.") || property_name(name).override_unit() != target_name.as_str() {
            return true;
        }
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        let parts = text.split(',').map(str::trim).filter(|item| !item.is_empty());
        items.extend(parts.map(str::to_owned));
        false
    });
    items
}
