//! Configuration values, which are typed and stored in canonical form. Input that has no faithful canonical form is
//! rejected rather than altered.

use std::borrow::Cow;
use std::fmt;
use std::sync::{Arc, OnceLock};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize, Serializer};
use sha2::{Digest as _, Sha256};

use crate::canonical_json;
use crate::digest::Digest;
use crate::text::ToSmolStr as _;

/// These two IDs mark a value whose bytes were removed. Neither is a valid name for an encryption key.
const ERASED_KEY_ID: &str = "(erased)";
const EXPIRED_KEY_ID: &str = "(expired)";

/// Kind of a value; part of its digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum ValueType {
    String,
    /// A number whose decimal value an IEEE 754 double carries exactly as written (RFC 7493).
    Number,
    Boolean,
    Null,
    /// A JSON object or array.
    Json,
    Binary,
    /// A reference to an external secret, like `vault://payments/stripe#key`. Stored and returned unresolved.
    SecretRef,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ValueError {
    #[error("not valid JSON: {0}")]
    Malformed(String),
    /// A number that a double would round (RFC 7493 section 2.2).
    #[error("the number {0} cannot be carried exactly; write it as a string")]
    InexactNumber(String),
    #[error("the object member {0:?} appears twice")]
    DuplicateMember(String),
    #[error("nested deeper than {limit} levels")]
    TooDeep { limit: usize },
    /// The value exceeds the size limit. Both sizes are in bytes.
    #[error("the value has {actual} bytes, the limit is {limit}")]
    TooLarge { actual: usize, limit: usize },
    #[error("not valid base64: {0}")]
    BadBase64(String),
    #[error(
        "a secret reference begins with vault://, keyvault://, k8s://secret/ or env:// and has at most {limit} visible ASCII characters"
    )]
    BadReference { limit: usize },
}

/// How a sensitive or encrypted value is protected in storage. Its digest is keyed, so that the value cannot be
/// brute-forced from it, and its bytes may be encrypted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Protection {
    /// ID of the encryption key, 1 to 64 characters.
    pub key_id: String,
    /// HMAC-SHA-256 of type and canonical bytes.
    pub digest: Digest,
    /// True if the stored bytes are an AES-256-GCM envelope rather than the value.
    pub is_sealed: bool,
}

/// A value in canonical form, so that equal values have equal bytes and equal digests. Clones share the bytes, and
/// hash them at most once between them.
///
/// Serializes as `{"type":"number","canonical":"1000"}`, with binary and encrypted bytes in base64.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "WireValue<String>")]
pub struct ConfigValue {
    value_type: ValueType,
    canonical: Arc<Content>,
    protection: Option<Box<Protection>>,
}

/// What the clones of a value share. Encryption and erasure replace it whole, so the digest cannot outlive its bytes.
struct Content {
    bytes: Box<[u8]>,
    /// Computed on first use, and never taken from storage or a peer. Stays empty in a protected value.
    digest: OnceLock<Digest>,
}

impl Content {
    fn new(bytes: Vec<u8>) -> Arc<Self> {
        Arc::new(Self {
            bytes: bytes.into_boxed_slice(),
            digest: OnceLock::new(),
        })
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

impl Eq for Content {}

impl fmt::Debug for Content {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.bytes, formatter)
    }
}

impl ConfigValue {
    pub const MAX_BYTES: usize = 1024 * 1024;
    pub const MAX_DEPTH: usize = canonical_json::MAX_DEPTH;
    pub(crate) const MAX_REFERENCE_BYTES: usize = 2048;
    /// Maximum bytes that encryption adds to a value.
    pub(crate) const MAX_ENVELOPE_BYTES: usize = 64;

    /// Parses JSON text. A JSON string becomes a string value, an object or array a `json` value, and so on.
    ///
    /// # Errors
    /// If the text is malformed, too large or too deeply nested, or has a duplicate member or a number that a double
    /// would round.
    pub fn from_json_text(text: &str) -> Result<Self, ValueError> {
        let canonical = canonical_json_text(text)?;
        let value_type = match canonical.as_bytes().first() {
            Some(b'"') => {
                let text: String =
                    serde_json::from_str(&canonical).map_err(|error| ValueError::Malformed(error.to_string()))?;
                return Self::from_text(&text);
            }
            Some(b'{' | b'[') => ValueType::Json,
            Some(b't' | b'f') => ValueType::Boolean,
            Some(b'n') => ValueType::Null,
            Some(_) | None => ValueType::Number,
        };
        Self::new_checked(value_type, canonical.into_bytes())
    }

    pub fn from_text(text: &str) -> Result<Self, ValueError> {
        Self::new_checked(ValueType::String, text.as_bytes().to_vec())
    }

    pub fn from_bytes(bytes: Vec<u8>) -> Result<Self, ValueError> {
        Self::new_checked(ValueType::Binary, bytes)
    }

    /// Decodes a binary value from padded base64 in the standard alphabet (RFC 4648, section 4).
    pub fn from_base64(text: &str) -> Result<Self, ValueError> {
        // Up to two bytes of the last group are padding.
        check_size((text.len() / 4 * 3).saturating_sub(2))?;
        Self::from_bytes(
            STANDARD
                .decode(text)
                .map_err(|error| ValueError::BadBase64(error.to_string()))?,
        )
    }

    pub fn from_reference(text: &str) -> Result<Self, ValueError> {
        let limit = Self::MAX_REFERENCE_BYTES;
        let schemes = ["vault://", "keyvault://", "k8s://secret/", "env://"];
        let location = schemes.iter().find_map(|location| text.strip_prefix(location));
        let is_valid =
            location.is_some_and(|rest| !rest.is_empty() && rest.bytes().all(|byte| byte.is_ascii_graphic()));
        if is_valid && text.len() <= limit {
            return Self::new_checked(ValueType::SecretRef, text.as_bytes().to_vec());
        }
        Err(ValueError::BadReference { limit })
    }

    /// Attaches a keyed digest, leaving the bytes in plain text.
    ///
    /// # Errors
    /// If the value is already protected.
    pub fn with_keyed_digest(self, key_id: &str, digest: Digest) -> Result<Self, ValueError> {
        let stored = self.canonical_bytes().to_vec();
        self.with_protection(stored, key_id, digest, false)
    }

    /// Replaces the value's bytes with their encrypted `envelope`, and attaches a keyed digest.
    ///
    /// # Errors
    /// If the value is already protected, or the envelope exceeds the size limit.
    pub fn with_envelope(self, envelope: Vec<u8>, key_id: &str, digest: Digest) -> Result<Self, ValueError> {
        self.with_protection(envelope, key_id, digest, true)
    }

    fn with_protection(
        self,
        stored: Vec<u8>,
        key_id: &str,
        digest: Digest,
        is_sealed: bool,
    ) -> Result<Self, ValueError> {
        if self.protection.is_some() {
            return Err(ValueError::Malformed("the value is protected already".to_owned()));
        }
        let (actual, limit) = (stored.len(), Self::MAX_BYTES + Self::MAX_ENVELOPE_BYTES);
        if actual > limit {
            return Err(ValueError::TooLarge { actual, limit });
        }
        Ok(Self {
            value_type: self.value_type,
            canonical: Content::new(stored),
            protection: Some(Box::new(Protection {
                key_id: key_id.to_owned(),
                digest,
                is_sealed,
            })),
        })
    }

    /// The keyed digest and encryption details of a secret, or `None` for an unprotected value.
    pub fn protection(&self) -> Option<&Protection> {
        self.protection.as_deref()
    }

    pub fn is_encrypted(&self) -> bool {
        self.protection.as_ref().is_some_and(|protection| protection.is_sealed)
    }

    /// Drops the bytes and keeps the type and digest. The value then counts as encrypted with a key that cannot exist,
    /// so whatever masks secrets masks it too.
    pub(crate) fn erase(&mut self) {
        self.drop_bytes(ERASED_KEY_ID);
    }

    /// Like [`Self::erase`], for retention.
    pub(crate) fn expire(&mut self) {
        self.drop_bytes(EXPIRED_KEY_ID);
    }

    fn drop_bytes(&mut self, key_id: &str) {
        let (key_id, digest) = (key_id.to_owned(), self.digest());
        self.canonical = Content::new(Vec::new());
        self.protection = Some(Box::new(Protection {
            key_id,
            digest,
            is_sealed: true,
        }));
    }

    /// Whether an erasure or retention has removed the bytes.
    pub fn is_erased(&self) -> bool {
        self.protection.as_ref().is_some_and(|it| it.key_id == ERASED_KEY_ID) || self.is_expired()
    }

    pub fn is_expired(&self) -> bool {
        self.protection.as_ref().is_some_and(|it| it.key_id == EXPIRED_KEY_ID)
    }

    /// Returns this encrypted value under the digest of `original`, which has the same plain text.
    #[must_use]
    pub fn with_digest_of(mut self, original: &Self) -> Self {
        if let Some(protection) = &mut self.protection {
            protection.digest = original.digest();
        }
        self
    }

    /// Rebuilds a value from its stored parts. Unless encrypted, the bytes must be canonical for the type.
    pub fn from_parts(
        value_type: ValueType,
        stored: Vec<u8>,
        protection: Option<Protection>,
    ) -> Result<Self, ValueError> {
        let Some(protection) = protection else {
            return Self::from_stored(value_type, stored);
        };
        let plain = if protection.is_sealed {
            Self::new_checked(value_type, Vec::new())?
        } else {
            Self::from_stored(value_type, stored.clone())?
        };
        plain.with_protection(stored, &protection.key_id, protection.digest, protection.is_sealed)
    }

    /// Rebuilds an unprotected value from its stored parts; the bytes must be canonical for the type.
    pub fn from_stored(value_type: ValueType, canonical: Vec<u8>) -> Result<Self, ValueError> {
        match value_type {
            ValueType::Binary => Self::from_bytes(canonical),
            ValueType::String => match String::from_utf8(canonical) {
                Ok(text) => Self::new_checked(value_type, text.into_bytes()),
                Err(_) => Err(ValueError::Malformed("text is not UTF-8".to_owned())),
            },
            ValueType::SecretRef => Self::from_reference(&String::from_utf8_lossy(&canonical)),
            ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => {
                Self::new_checked(value_type, canonical)
            }
        }
    }

    fn new_checked(value_type: ValueType, canonical: Vec<u8>) -> Result<Self, ValueError> {
        check_size(canonical.len())?;
        Ok(Self {
            value_type,
            canonical: Content::new(canonical),
            protection: None,
        })
    }

    pub fn value_type(&self) -> ValueType {
        self.value_type
    }

    /// The canonical bytes: raw text for a string or reference, raw bytes for binary, and canonical JSON (RFC 8785)
    /// otherwise. For an encrypted value, its envelope.
    pub fn canonical_bytes(&self) -> &[u8] {
        &self.canonical.bytes
    }

    /// The value as JSON text. Binary and encrypted values become base64 strings.
    pub fn to_json_text(&self) -> String {
        match self.json_string() {
            Some(text) => serde_json::to_string(&text).unwrap_or_default(),
            None => self.canonical_text().into_owned(),
        }
    }

    /// The string content, for values that appear in JSON as a string: text, references and base64.
    pub fn json_string(&self) -> Option<Cow<'_, str>> {
        if self.is_encrypted() {
            return Some(STANDARD.encode(self.canonical_bytes()).into());
        }
        match self.value_type {
            ValueType::String | ValueType::SecretRef => Some(self.canonical_text()),
            ValueType::Binary => Some(STANDARD.encode(self.canonical_bytes()).into()),
            ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => None,
        }
    }

    fn canonical_text(&self) -> Cow<'_, str> {
        let bytes = self.canonical_bytes();
        // `from_utf8` is many times faster.
        std::str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::Borrowed)
    }

    /// SHA-256 over the type and canonical bytes, or the keyed digest of a protected value.
    pub fn digest(&self) -> Digest {
        match &self.protection {
            Some(protection) => protection.digest,
            None => *self.canonical.digest.get_or_init(|| value_digest(self)),
        }
    }
}

fn check_size(actual: usize) -> Result<(), ValueError> {
    let limit = ConfigValue::MAX_BYTES;
    if actual > limit {
        Err(ValueError::TooLarge { actual, limit })
    } else {
        Ok(())
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct WireValue<T = String> {
    r#type: ValueType,
    canonical: T,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    protection: Option<Box<Protection>>,
}

impl Serialize for ConfigValue {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let in_base64 = self.is_encrypted() || self.value_type == ValueType::Binary;
        let canonical = if in_base64 {
            Cow::Owned(STANDARD.encode(self.canonical_bytes()))
        } else {
            self.canonical_text()
        };
        let wire: WireValue<Cow<'_, str>> = WireValue {
            r#type: self.value_type,
            canonical,
            protection: self.protection.clone(),
        };
        wire.serialize(serializer)
    }
}

impl TryFrom<WireValue> for ConfigValue {
    type Error = ValueError;
    fn try_from(wire: WireValue) -> Result<Self, ValueError> {
        if let Some(protection) = wire.protection {
            let in_base64 = protection.is_sealed || wire.r#type == ValueType::Binary;
            let stored = if in_base64 {
                let decoded = STANDARD.decode(&wire.canonical);
                decoded.map_err(|error| ValueError::BadBase64(error.to_string()))?
            } else {
                wire.canonical.into_bytes()
            };
            return Self::from_parts(wire.r#type, stored, Some(*protection));
        }
        let value = match wire.r#type {
            ValueType::Binary => return Self::from_base64(&wire.canonical),
            ValueType::String => return Self::new_checked(ValueType::String, wire.canonical.into_bytes()),
            ValueType::SecretRef => return Self::from_reference(&wire.canonical),
            ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => {
                Self::from_json_text(&wire.canonical)?
            }
        };
        if value.value_type == wire.r#type && value.canonical_bytes() == wire.canonical.as_bytes() {
            Ok(value)
        } else {
            Err(ValueError::Malformed(format!(
                "not the canonical form of a {}",
                wire.r#type
            )))
        }
    }
}

/// SHA-256 over a value's type and stored bytes. Unlike `ConfigValue::digest`, it ignores the keyed digest of a
/// protected value.
pub fn value_digest(value: &ConfigValue) -> Digest {
    let mut hasher = Sha256::new();
    hasher.update(value.value_type().to_smolstr().as_bytes());
    hasher.update([0]);
    hasher.update(value.canonical_bytes());
    Digest::from_bytes(hasher.finalize().into())
}

/// Canonicalizes externally supplied JSON text (RFC 8785).
///
/// # Errors
/// Rejects duplicate members, numbers that a double would round, lone surrogates and nesting beyond
/// [`ConfigValue::MAX_DEPTH`], rather than altering them.
pub fn canonical_json_text(text: &str) -> Result<String, ValueError> {
    Ok(canonical_json::canonicalize(text)?)
}

impl From<canonical_json::Error> for ValueError {
    fn from(error: canonical_json::Error) -> Self {
        match error {
            canonical_json::Error::Malformed(detail) => Self::Malformed(detail),
            canonical_json::Error::InexactNumber(number) => Self::InexactNumber(number),
            canonical_json::Error::DuplicateMember(name) => Self::DuplicateMember(name),
            canonical_json::Error::TooDeep => Self::TooDeep {
                limit: ConfigValue::MAX_DEPTH,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::{ConfigValue, value_digest};
    use crate::digest::Digest;

    fn value() -> ConfigValue {
        ConfigValue::from_text("a").expect("a value")
    }

    #[test]
    fn clones_share_digest_without_showing_it() {
        let original = value();
        let clone = original.clone();
        assert_eq!(original.digest(), value_digest(&value()));
        assert_eq!(clone.canonical.digest.get(), Some(&original.digest()));
        assert_eq!(clone, value());
        let expected = "ConfigValue { value_type: String, canonical: [97], protection: None }";
        assert_eq!(format!("{clone:?}"), expected);
    }

    #[test]
    fn protection_drops_unkeyed_digest() {
        let plain = value();
        let unkeyed = plain.digest();
        let keyed = plain.clone().with_keyed_digest("key", Digest::ZERO);
        let sealed = plain.clone().with_envelope(vec![1], "key", Digest::ZERO);
        for protected in [keyed, sealed] {
            let protected = protected.expect("a protected value");
            assert_eq!(protected.digest(), Digest::ZERO);
            assert_eq!(protected.canonical.digest.get(), None);
        }
        assert_eq!(plain.digest(), unkeyed);
    }

    #[test]
    fn erasure_releases_bytes_and_keeps_digest() {
        let original = value();
        let mut erased = original.clone();
        erased.erase();
        assert!(erased.canonical_bytes().is_empty());
        assert_eq!(erased.digest(), original.digest());
        assert_eq!(Arc::strong_count(&original.canonical), 1);
        assert_eq!(original, value());
    }
}
