//! Types for the `Idempotency-Key` header, with which a client can retry a write without applying it twice.
//!
//! Follows the IETF httpapi draft "The Idempotency-Key HTTP Header Field". The key identifies the write. A retry has
//! the same fingerprint and gets the first response again; reusing the key with another fingerprint is rejected.

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{LogPosition, Timestamp, text_conversions};
use crate::outcome::Outcome;
use crate::principal::Principal;

/// A client-chosen key of 1 to 128 visible ASCII characters, unique among the writes of one principal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct IdempotencyKey(String);

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdempotencyKeyError {
    #[error("the key is empty")]
    Empty,
    #[error("the key has {actual} characters, the limit is {limit}")]
    TooLong { actual: usize, limit: usize },
    #[error("the key has a character that is not visible ASCII")]
    NotVisibleAscii,
    /// A quote or backslash that the string syntax of RFC 8941 section 3.3.3 does not allow.
    #[error("the key is neither a string in double quotes nor free of quotes and backslashes")]
    BadQuotes,
}

impl IdempotencyKey {
    pub const MAX_BYTES: usize = 128;

    /// Parses the header value: a quoted string (RFC 8941), as the draft requires, or bare text, as most clients send
    /// it. Both forms give the same key.
    pub fn parse_header(value: &str) -> Result<Self, IdempotencyKeyError> {
        match value.strip_prefix('"') {
            None if value.contains(['"', '\\']) => Err(IdempotencyKeyError::BadQuotes),
            None => Self::parse(value),
            Some(rest) => {
                let inner = rest.strip_suffix('"').ok_or(IdempotencyKeyError::BadQuotes)?;
                Self::parse(&unescape(inner)?)
            }
        }
    }

    pub fn parse(text: &str) -> Result<Self, IdempotencyKeyError> {
        if text.is_empty() {
            return Err(IdempotencyKeyError::Empty);
        }
        if text.len() > Self::MAX_BYTES {
            return Err(IdempotencyKeyError::TooLong {
                actual: text.len(),
                limit: Self::MAX_BYTES,
            });
        }
        if !text.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(IdempotencyKeyError::NotVisibleAscii);
        }
        Ok(Self(text.to_owned()))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

fn unescape(inner: &str) -> Result<String, IdempotencyKeyError> {
    let mut text = String::with_capacity(inner.len());
    let mut chars = inner.chars();
    while let Some(character) = chars.next() {
        match character {
            '"' => return Err(IdempotencyKeyError::BadQuotes),
            '\\' => match chars.next() {
                Some(escaped @ ('"' | '\\')) => text.push(escaped),
                Some(_) | None => return Err(IdempotencyKeyError::BadQuotes),
            },
            plain => text.push(plain),
        }
    }
    Ok(text)
}

text_conversions!(IdempotencyKeyError: IdempotencyKey);

/// The digests in a proposal that distinguish a retry from a different write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Idempotency {
    /// Digest of the principal and the idempotency key, from [`key_digest`], so keys of different principals never
    /// collide.
    pub key: Digest,
    /// Digest of the HTTP request, from [`fingerprint`]. A retry has the same one.
    pub fingerprint: Digest,
}

/// The stored outcome of a write, returned to its retries. Rejected writes leave no record, so they are evaluated
/// again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct IdempotencyRecord {
    pub key: Digest,
    pub fingerprint: Digest,
    pub outcome: Outcome,
    pub position: LogPosition,
    /// The expiry time, [`IdempotencyRecord::TTL_MS`] after the original write.
    pub ends_at: Timestamp,
}

impl IdempotencyRecord {
    pub(crate) const TTL_MS: i64 = 24 * 60 * 60 * 1000;
}

pub fn key_digest(principal: &Principal, key: &IdempotencyKey) -> Digest {
    Digest::of_canonical(&(principal, key))
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct FingerprintInput<'a> {
    key: &'a IdempotencyKey,
    method: &'a str,
    path: &'a str,
    body: Digest,
    principal: &'a Principal,
}

/// Hashes everything that identifies a write. `path` includes the query; `body` comes from [`body_digest`].
///
/// `key` acts as a salt. Only its digest is stored, so someone who reads a volume or a backup, without knowing the
/// random key, cannot brute-force a secret in the body.
pub fn fingerprint(key: &IdempotencyKey, (method, path): (&str, &str), body: Digest, principal: &Principal) -> Digest {
    Digest::of_canonical(&FingerprintInput {
        key,
        method,
        path,
        body,
        principal,
    })
}

/// Hashes a body together with its media type, since `1` is a number as JSON and a string as plain text.
pub fn body_digest(media_type: &str, bytes: &[u8]) -> Digest {
    let parts = [media_type.as_bytes(), &[0], bytes];
    Digest::of(&parts.concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_and_bare_keys_are_equal() {
        for (header, expected) in [
            (
                "8e03978e-40d5-43e8-bc93-6894a57f9324",
                "8e03978e-40d5-43e8-bc93-6894a57f9324",
            ),
            ("\"8e03978e\"", "8e03978e"),
            ("\"a\\\"b\\\\c\"", "a\"b\\c"),
            ("~!#", "~!#"),
        ] {
            let key = IdempotencyKey::parse_header(header).expect(header);
            assert_eq!(key.as_str(), expected);
        }
    }

    #[test]
    fn invalid_keys_return_specific_errors() {
        let long = "k".repeat(129);
        let too_long = IdempotencyKeyError::TooLong {
            actual: 129,
            limit: 128,
        };
        for (header, error) in [
            ("", IdempotencyKeyError::Empty),
            ("\"\"", IdempotencyKeyError::Empty),
            ("a b", IdempotencyKeyError::NotVisibleAscii),
            ("\"a b\"", IdempotencyKeyError::NotVisibleAscii),
            ("\u{fc}", IdempotencyKeyError::NotVisibleAscii),
            ("a\tb", IdempotencyKeyError::NotVisibleAscii),
            ("\"a", IdempotencyKeyError::BadQuotes),
            ("\"", IdempotencyKeyError::BadQuotes),
            ("a\"", IdempotencyKeyError::BadQuotes),
            ("\"a\"b\"", IdempotencyKeyError::BadQuotes),
            ("\"a\\n\"", IdempotencyKeyError::BadQuotes),
            ("\"a\\\"", IdempotencyKeyError::BadQuotes),
            (long.as_str(), too_long),
        ] {
            assert_eq!(IdempotencyKey::parse_header(header), Err(error), "{header}");
        }
        assert!(IdempotencyKey::parse(&long[..128]).is_ok());
    }

    #[test]
    fn fingerprint_covers_every_request_part() {
        let ada = Principal::user("ada");
        let one = body_digest("application/json", b"1");
        let key = IdempotencyKey::parse("one").expect("a key");
        let put = ("PUT", "/api/v1/config/a");
        let base = fingerprint(&key, put, one, &ada);
        assert_eq!(base, fingerprint(&key, put, one, &ada));
        let others = [
            fingerprint(&IdempotencyKey::parse("two").expect("a key"), put, one, &ada),
            fingerprint(&key, ("POST", "/api/v1/config/a"), one, &ada),
            fingerprint(&key, ("PUT", "/api/v1/config/b"), one, &ada),
            fingerprint(&key, put, body_digest("application/json", b"2"), &ada),
            fingerprint(&key, put, body_digest("text/plain", b"1"), &ada),
            fingerprint(&key, put, one, &Principal::user("bob")),
            fingerprint(&key, put, one, &Principal::api_key("ada")),
        ];
        for other in others {
            assert_ne!(other, base);
        }
    }
}
