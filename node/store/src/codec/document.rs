//! Settings and rare commands as their canonical JSON inside of a message.
//!
//! The JSON form of these types is what digests are made of and what people write, so it is as stable as a tag: fields are
//! only added, and unknown ones are refused. What is written often has a message of its own.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::CodecError;
use super::proto::DocumentBody;

impl DocumentBody {
    /// The body of `value`.
    pub(super) fn from_value(value: &impl Serialize) -> Self {
        Self {
            json: confman_core::canonical_json::canonical_json(value),
        }
    }

    /// The value.
    pub(super) fn read<T: DeserializeOwned>(&self, field: &'static str) -> Result<T, CodecError> {
        super::field::map_field_error(serde_json::from_str(&self.json), field)
    }
}

/// The value of an optional body.
pub(super) fn read_optional<T: DeserializeOwned>(
    body: Option<&DocumentBody>,
    field: &'static str,
) -> Result<Option<T>, CodecError> {
    body.map(|body| body.read(field)).transpose()
}
