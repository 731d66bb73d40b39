//! Converts an effective value to a key-value of Azure App Configuration.

use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::Timestamp;
use confman_core::value::{ConfigValue, ValueType};
use confman_formats::dotnet::Remainder;
use confman_formats::key_vault::secret_uri;
use confman_formats::write::to_flat_text;
use serde::Serialize;
use serde_json::{Map, Value, json};

const KEY_VAULT_REFERENCE: &str = "application/vnd.microsoft.appconfig.keyvaultref+json;charset=utf-8";

#[derive(Serialize)]
pub(super) struct KeyValue {
    pub(super) etag: Digest,
    key: String,
    label: Option<String>,
    content_type: Option<&'static str>,
    value: String,
    tags: Map<String, Value>,
    locked: bool,
    last_modified: Timestamp,
}

impl KeyValue {
    /// Converts the `remainder` of a decrypted version. Returns `None` if there is none.
    pub(super) fn new(key: String, version: &Version, remainder: Remainder, label: &str) -> Option<Self> {
        let mut identity = format!("{} {} {label} {key}", version.position.index, version.digest?);
        let (content_type, value) = match remainder {
            Remainder::Whole => encode(version.value.as_ref()?),
            Remainder::Part(part) => {
                // Together with the keyed digest above, this lets nobody test guesses of a secret.
                identity += &part.digest().to_string();
                encode(&part)
            }
            Remainder::Nothing => return None,
        };
        Some(Self {
            etag: Digest::of(identity.as_bytes()),
            key,
            label: (!label.is_empty()).then(|| label.to_owned()),
            content_type,
            value,
            tags: Map::new(),
            locked: true,
            last_modified: version.published_at,
        })
    }
}

/// Returns the content type and text of a value. Clients parse JSON, and resolve Key Vault references.
fn encode(value: &ConfigValue) -> (Option<&'static str>, String) {
    let text = to_flat_text(value);
    match value.value_type() {
        ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => (Some("application/json"), text),
        ValueType::String | ValueType::SecretRef | ValueType::Binary => match secret_uri(&text) {
            Some(Ok(uri)) => (Some(KEY_VAULT_REFERENCE), json!({"uri": uri}).to_string()),
            Some(Err(_)) | None => (None, text),
        },
    }
}
