//! Embeds settings and infrequent commands in a protobuf message as canonical JSON.
//!
//! Digests are computed from this JSON and users write it, so the JSON format must be as stable as protobuf tags:
//! fields are only added, and unknown fields are rejected. Frequently written types have dedicated messages instead.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::CodecError;
use super::proto::DocumentBody;

impl DocumentBody {
    /// Serializes `value` as canonical JSON.
    pub(super) fn from_value(value: &impl Serialize) -> Self {
        Self {
            json: confman_core::canonical_json::canonical_json(value),
        }
    }

    /// Deserializes the embedded JSON. `field` is the field name to report in an error.
    pub(super) fn read<T: DeserializeOwned>(&self, field: &'static str) -> Result<T, CodecError> {
        super::field::map_field_error(serde_json::from_str(&self.json), field)
    }
}

pub(super) fn decode_optional_json<T: DeserializeOwned>(
    body: Option<&DocumentBody>,
    field: &'static str,
) -> Result<Option<T>, CodecError> {
    body.map(|body| body.read(field)).transpose()
}

pub(super) fn decode_json_list<T: DeserializeOwned>(
    bodies: &[DocumentBody],
    field: &'static str,
) -> Result<Vec<T>, CodecError> {
    bodies.iter().map(|body| body.read(field)).collect()
}
