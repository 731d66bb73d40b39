//! Guards the `Unknown` variants of enums that are both stored and sent in responses.
//!
//! A client reads a value from a newer node as `Unknown`. No request body or stored row may hold that variant, so it
//! is declared with `#[serde(deserialize_with = "crate::unknown::only_in_response")]`.

use serde::de::{Deserializer, Error, Visitor};

/// Accepts only a `char`. The clients' decoder supplies one, and JSON has no such type.
pub(crate) fn only_in_response<'de, D: Deserializer<'de>>(deserializer: D) -> Result<(), D::Error> {
    deserializer.deserialize_any(Marker)
}

struct Marker;

impl Visitor<'_> for Marker {
    type Value = ();

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("a value other than Unknown")
    }

    fn visit_char<E: Error>(self, _: char) -> Result<(), E> {
        Ok(())
    }
}
