//! Decodes responses, which may come from a newer node. Request bodies and stored rows use `serde_json` directly, so
//! the same types stay strict there.
//!
//! - An unknown member is left out, even with `deny_unknown_fields`.
//! - An unknown value of an enum becomes its variant `Unknown`. If the enum is also stored or accepted in requests,
//!   that variant needs the guard in the core's `unknown` module.
//! - If the enum has no such variant, the nearest optional member or list element around the value is left out. An
//!   item of a listing is never left out, because it would look deleted; decoding fails instead.
//!
//! Malformed data is still an error, and a `RawValue` keeps its exact text.

mod deserializer;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::value::RawValue;

use self::deserializer::{Error, Findings, Node};

/// A response, and the places where it says more than this release understands.
#[derive(Debug)]
pub struct Decoded<T> {
    /// The part that this release understands.
    pub value: T,
    /// The paths of unknown members and values, with `*` for a list element, such as `/steps/*/kind`.
    pub unknown: BTreeSet<String>,
}

/// Decodes a response, ignoring what this release does not know.
pub fn from_slice<'de, T: Deserialize<'de>>(bytes: &'de [u8]) -> serde_json::Result<T> {
    // Most responses hold nothing unknown, and the strict decoder is faster.
    serde_json::from_slice(bytes).or_else(|_| decode::<T>(bytes).map(|decoded| decoded.value))
}

/// Like [`from_slice`], but also reports what was unknown.
pub fn decode<'de, T: Deserialize<'de>>(bytes: &'de [u8]) -> serde_json::Result<Decoded<T>> {
    let json: &RawValue = serde_json::from_slice(bytes)?;
    let findings = Findings::default();
    let root = Node::root(json, &findings);
    loop {
        match T::deserialize(&root).map_err(|error| root.recover(error)) {
            Ok(value) => {
                let unknown = findings.unknown.take();
                return Ok(Decoded { value, unknown });
            }
            // Each attempt leaves out more than the one before, so the loop ends.
            Err(Error::Retry) => {}
            Err(error) => return Err(serde::de::Error::custom(error)),
        }
    }
}
