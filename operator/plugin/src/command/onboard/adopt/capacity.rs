//! Measures values against the limits of one `ConfigSet`.

use confman_api::internal::RequestSpec;
use confman_crds::ConfigSetSpec;
use confman_translate::object_size::encoded_length;
use serde_json::{Value, json};

use crate::command::onboard::config_set::listed_values;
use crate::failure::Failure;

/// Admission's limit for all keys of a request.
const MAX_KEY_BYTES: usize = 128 * 1024;
/// Holds 1 MiB in base64, and leaves the rest of etcd's 1.5 MiB for the metadata and the status.
const MAX_ENCODED_BYTES: usize = 1_400_000;
/// A key also appears in `managedFields` and in the status, and its request wraps it in an object.
const COPIES_OF_KEY: usize = 4;
const BYTES_AROUND_KEY: usize = 128;

#[derive(Clone, Copy, Default)]
pub(super) struct Size {
    count: usize,
    key_bytes: usize,
    value_bytes: usize,
    encoded_bytes: usize,
}

impl Size {
    /// `written` is the form that `bytes` have in the object.
    pub(super) fn of_entry(stored_key: &str, bytes: &[u8], written: &Value) -> Self {
        Self {
            count: 1,
            key_bytes: stored_key.len(),
            value_bytes: bytes.len(),
            encoded_bytes: encoded_length(written),
        }
    }

    pub(super) fn of_spec(spec: &ConfigSetSpec) -> Result<Self, Failure> {
        let listed = listed_values(spec)?;
        Ok(Self {
            count: listed.len(),
            key_bytes: listed.keys().map(String::len).sum(),
            value_bytes: listed.values().map(|value| value.canonical_bytes().len()).sum(),
            encoded_bytes: encoded_length(&json!(spec)),
        })
    }

    pub(super) fn plus(self, other: Self) -> Self {
        Self {
            count: self.count + other.count,
            key_bytes: self.key_bytes + other.key_bytes,
            value_bytes: self.value_bytes + other.value_bytes,
            encoded_bytes: self.encoded_bytes + other.encoded_bytes,
        }
    }

    pub(super) fn fits(self) -> bool {
        let overhead = self.key_bytes * COPIES_OF_KEY + self.count * BYTES_AROUND_KEY;
        self.count <= RequestSpec::MAX_KEYS
            && self.key_bytes <= MAX_KEY_BYTES
            && self.value_bytes <= RequestSpec::MAX_OBJECT_BYTES
            && self.encoded_bytes + overhead <= MAX_ENCODED_BYTES
    }

    /// Whether it may exceed the 256 KiB of annotations, in which a client-side apply keeps a copy of the object.
    pub(super) fn needs_server_side_apply(self) -> bool {
        self.encoded_bytes + self.key_bytes > 240 * 1024
    }
}
