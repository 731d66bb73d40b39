//! Exports keys as a document, a Consul export or a `ConfigMap` manifest: the inverse of an import.

mod ini;
mod toml;

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_core::ids::ConfigKey;
use confman_core::setting_name::FOLDER_SEPARATOR;
use confman_core::value::{ConfigValue, ValueType};
use serde_json::{Map, Value, json};

pub use self::ini::{to_ini, to_ini_sections};
pub use self::toml::to_toml;
use crate::flatten::{Flattening, separator_offsets};
use crate::read::consul::normalize_folder;
use crate::write::to_flat_text;

pub type Values = BTreeMap<ConfigKey, ConfigValue>;

/// Stands for a secret in an export with masks. An import refuses it.
pub const SECRET_MASK: &str = "<confman-masked-secret>";

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {reason}")]
pub struct ExportError {
    /// Name of the key or nested member that cannot be exported.
    pub key: String,
    pub reason: &'static str,
}

impl ExportError {
    fn new(key: &str, reason: &'static str) -> Self {
        let key = key.to_owned();
        Self { key, reason }
    }
}

/// Converts a config value to JSON. A binary value becomes a base64 string.
pub fn to_json(value: &ConfigValue) -> Value {
    let text = value.to_json_text();
    // Canonical JSON always parses.
    serde_json::from_str(&text).unwrap_or(Value::String(text))
}

/// Builds one object with a member for each key. With `flattening`, joined names are split back into nested objects.
pub fn to_document(values: &Values, flattening: Option<Flattening<'_>>) -> Result<Map<String, Value>, ExportError> {
    let flat = values.iter().map(|(key, value)| (key.to_string(), to_json(value)));
    match flattening {
        None => Ok(flat.collect()),
        Some(flattening) => Ok(flattening.nest(&flat.collect())),
    }
}

/// Builds the input of `consul kv import`, with keys in the Consul folder `prefix`. A `separator` in a key starts a
/// subfolder, unless it is between brackets, or a folder or the key would then have no name. [`FOLDER_SEPARATOR`]
/// always does.
pub fn to_consul(values: &Values, prefix: &str, separator: Option<&str>) -> Value {
    let folder = normalize_folder(prefix);
    let entries = values.iter().map(|(key, value)| {
        let mut name = key.to_string();
        if let Some(separator) = separator {
            for at in separator_offsets(key.as_str(), separator).into_iter().rev() {
                name.replace_range(at..at + separator.len(), "/");
            }
        }
        if name.split('/').any(str::is_empty) {
            name = key.to_string();
        }
        let name = name.replace(FOLDER_SEPARATOR, "/");
        json!({"key": format!("{folder}{name}"), "flags": 0, "value": STANDARD.encode(value.canonical_bytes())})
    });
    entries.collect()
}

pub fn to_config_map(values: &Values, name: &str) -> Result<Value, ExportError> {
    let mut manifest = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}});
    for (key, value) in values {
        let key = key.as_str();
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        if key.starts_with("..") || !key.bytes().all(is_allowed) {
            let reason = "a ConfigMap key has only letters, digits, -, _ and .";
            return Err(ExportError::new(key, reason));
        }
        let is_binary = value.value_type() == ValueType::Binary;
        let field = if is_binary { "binaryData" } else { "data" };
        manifest[field][key] = to_flat_text(value).into();
    }
    Ok(manifest)
}
