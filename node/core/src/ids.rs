//! Validated identifiers and timestamps. They are parsed once at the boundary and trusted from then on.
//!
//! A publish copies paths, keys and request IDs for every row and ledger, so a clone never allocates: short text is
//! inline, and long text is shared.

use std::borrow::{Borrow, Cow};
use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::text::{SmolStr, is_invisible};

pub(crate) mod nested;
mod period;
mod standby_name;

pub use period::Period;
pub use standby_name::StandbyName;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdError {
    #[error("a config namespace path begins with \"/\"")]
    NotAbsolute,
    #[error("{what} has {actual} bytes, the limit is {limit}")]
    TooLong {
        /// The kind of identifier, for the message.
        what: &'static str,
        actual: usize,
        limit: usize,
    },
    #[error("the path has {actual} segments, the limit is {limit}")]
    TooDeep { actual: usize, limit: usize },
    #[error("{what} {given:?} must be {shape}")]
    Shape {
        /// The kind of identifier, for the message.
        what: &'static str,
        /// The offending text, cut to 64 characters.
        given: String,
        /// The required form, in words.
        shape: &'static str,
    },
    #[error("the key {given:?} {reason}")]
    Key {
        /// The key, cut to 64 characters.
        given: String,
        /// Why the key is invalid, naming the offending character.
        reason: String,
    },
}

const SEGMENT_FORMAT: &str =
    "1 to 63 lower-case letters, digits, dots, dashes or underscores, with a letter or digit at each end";
const ID_FORMAT: &str = "1 to 64 letters, digits, dashes or underscores";

fn format_error(what: &'static str, given: &str, shape: &'static str) -> IdError {
    IdError::Shape {
        what,
        given: given.chars().take(64).collect(),
        shape,
    }
}

/// Path of a config namespace: `/` or `/teams/payments`. At most 16 segments and 512 bytes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(try_from = "String")]
pub struct NamespacePath(SmolStr);

/// Lets a map keyed by path be queried with a path prefix without allocating. Order and hash are those of the string.
impl Borrow<str> for NamespacePath {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl NamespacePath {
    pub const MAX_BYTES: usize = 512;
    pub const MAX_SEGMENTS: usize = 16;

    pub fn root() -> Self {
        Self(SmolStr::new_inline("/"))
    }

    /// Parses `/` or `/segment/segment…`; no trailing slash, no empty segment, no `.` or `..`.
    pub fn parse(text: &str) -> Result<Self, IdError> {
        if text.len() > Self::MAX_BYTES {
            return Err(IdError::TooLong {
                what: "the path",
                actual: text.len(),
                limit: Self::MAX_BYTES,
            });
        }
        let rest = text.strip_prefix('/').ok_or(IdError::NotAbsolute)?;
        if rest.is_empty() {
            return Ok(Self::root());
        }
        let segments = rest.split('/').count();
        if segments > Self::MAX_SEGMENTS {
            return Err(IdError::TooDeep {
                actual: segments,
                limit: Self::MAX_SEGMENTS,
            });
        }
        match rest.split('/').find(|segment| !is_segment(segment)) {
            Some(bad) => Err(format_error("path segment", bad, SEGMENT_FORMAT)),
            None => Ok(Self(SmolStr::new(text))),
        }
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    pub fn is_root(&self) -> bool {
        self.as_str() == "/"
    }

    /// The segments of the path, from the root down. Yields nothing for `/`.
    pub fn segments(&self) -> impl Iterator<Item = &str> {
        self.0.split('/').filter(|segment| !segment.is_empty())
    }

    /// The path one segment up, whether or not that namespace exists; `None` for `/`.
    pub fn parent(&self) -> Option<Self> {
        let cut = self.0.rfind('/')?;
        match (self.is_root(), cut) {
            (true, _) => None,
            (false, 0) => Some(Self::root()),
            (false, cut) => Some(Self(SmolStr::new(&self.0[..cut]))),
        }
    }

    /// Every path above this one, nearest first, ending with `/`.
    pub fn ancestors(&self) -> impl Iterator<Item = Self> {
        std::iter::successors(self.parent(), Self::parent)
    }

    /// This path and every one above it, nearest first, ending with `/`.
    pub fn self_and_ancestors(&self) -> impl Iterator<Item = Self> {
        std::iter::successors(Some(self.clone()), Self::parent)
    }

    /// Like `self_and_ancestors`, but yields string slices without allocating.
    pub fn self_and_ancestor_strs(&self) -> impl Iterator<Item = &str> {
        std::iter::successors(Some(self.as_str()), |path| match path.rfind('/')? {
            0 => (path.len() > 1).then_some("/"),
            cut => Some(&path[..cut]),
        })
    }

    /// True if `self` is strictly below `other`.
    pub fn is_below(&self, other: &Self) -> bool {
        self != other
            && (other.is_root()
                || (self.0.starts_with(other.as_str()) && self.0.as_bytes().get(other.0.len()) == Some(&b'/')))
    }

    /// The full path of `key` in this namespace.
    pub fn join(&self, key: &ConfigKey) -> String {
        let separator = if self.is_root() { "" } else { "/" };
        [self.as_str(), separator, key.as_str()].concat()
    }

    /// Splits into the parent and the last segment; `None` for `/`. The segment may name a key: see
    /// [`ConfigKey::parse`].
    pub fn split_last(&self) -> Option<(Self, &str)> {
        let parent = self.parent()?;
        let name = self.0.rsplit('/').next()?;
        Some((parent, name))
    }
}

/// The name of a value: 1 to 253 bytes of visible characters and inner spaces, without `/`, and neither `.` nor `..`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(try_from = "String")]
pub struct ConfigKey(SmolStr);

impl ConfigKey {
    pub const MAX_BYTES: usize = 253;
    pub const FORMAT_DESCRIPTION: &str = "1 to 253 bytes of visible characters and inner spaces, without /";

    pub fn parse(text: &str) -> Result<Self, IdError> {
        if text.len() > Self::MAX_BYTES {
            return Err(IdError::TooLong {
                what: "the key",
                actual: text.len(),
                limit: Self::MAX_BYTES,
            });
        }
        match invalid_key_reason(text) {
            None => Ok(Self(SmolStr::new(text))),
            Some(reason) => Err(IdError::Key {
                given: nested::to_shown(text).chars().take(64).collect(),
                reason,
            }),
        }
    }

    /// Parses a key as a person writes it, where `db/url` and `db¦url` are the same nested key.
    pub fn parse_typed(text: &str) -> Result<Self, IdError> {
        let stored = nested::to_stored(text);
        if stored.len() > Self::MAX_BYTES && text.contains('/') {
            return Err(IdError::TooLong {
                what: "the key, in which each slash counts twice,",
                actual: stored.len(),
                limit: Self::MAX_BYTES,
            });
        }
        Self::parse(&stored)
    }

    /// Deserializes a field that people write, by [`Self::parse_typed`].
    pub fn deserialize_typed<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::parse_typed(&String::deserialize(deserializer)?).map_err(de::Error::custom)
    }

    /// Like [`Self::deserialize_typed`], for an optional field.
    pub fn deserialize_typed_option<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Self>, D::Error> {
        let text = Option::<String>::deserialize(deserializer)?;
        let key = text.as_deref().map(Self::parse_typed).transpose();
        key.map_err(de::Error::custom)
    }

    /// The key as a person reads it, with slashes.
    pub fn shown(&self) -> Cow<'_, str> {
        nested::to_shown(&self.0)
    }

    /// The folders of a nested key, outermost first: `db` and `db¦pool` for `db¦pool¦size`.
    pub fn folders(&self) -> impl Iterator<Item = &str> {
        let (key, separator) = (self.as_str(), nested::FOLDER_SEPARATOR);
        key.match_indices(separator).filter_map(|(end, _)| key.get(..end))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Length of a Kubernetes UID, which is a UUID in text form (RFC 9562).
const UID_LENGTH: usize = 36;

/// Id of a cluster: the UID of its `ConfmanCluster`. 1 to 64 characters of `[A-Za-z0-9_-]`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct ClusterId(String);

impl ClusterId {
    pub fn parse(text: &str) -> Result<Self, IdError> {
        if is_id(text) {
            Ok(Self(text.to_owned()))
        } else {
            Err(format_error("cluster id", text, ID_FORMAT))
        }
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The UID of the `ConfmanCluster`, without the numeric suffix that a recovery appends, as in `UID-2`.
    pub fn object_uid(&self) -> &str {
        let (uid, number) = self.0.rsplit_once('-').unwrap_or((&self.0, ""));
        let is_recovered = uid.len() == UID_LENGTH && number.bytes().all(|byte| byte.is_ascii_digit());
        if is_recovered { uid } else { &self.0 }
    }
}

/// ID of a publish request: the UID of its object, or `pr-` and a log index if it has none. 1 to 64 characters of
/// `[A-Za-z0-9_-]`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(try_from = "String")]
pub struct RequestId(SmolStr);

impl RequestId {
    pub fn parse(text: &str) -> Result<Self, IdError> {
        if is_id(text) {
            Ok(Self(SmolStr::new(text)))
        } else {
            Err(format_error("publish request id", text, ID_FORMAT))
        }
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

macro_rules! serialize_as_text {
    ($($name:ident),+) => {$(
        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.as_str())
            }
        }
    )+};
}

serialize_as_text!(NamespacePath, ConfigKey, RequestId);

macro_rules! text_conversions {
    ($error:ty: $($name:ident),+) => {$(
        impl std::fmt::Display for $name {
            fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                formatter.write_str(&self.0)
            }
        }
        impl From<$name> for String {
            fn from(name: $name) -> Self {
                Self::from(&name.0[..])
            }
        }
        impl TryFrom<String> for $name {
            type Error = $error;
            fn try_from(text: String) -> Result<Self, $error> {
                Self::parse(&text)
            }
        }
    )+};
}
pub(crate) use text_conversions;

text_conversions!(IdError: NamespacePath, ConfigKey, ClusterId, RequestId);

fn is_segment(text: &str) -> bool {
    let edge = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    matches_label_format(text, edge, |byte| edge(byte) || matches!(byte, b'.' | b'_' | b'-'))
}

fn invalid_key_reason(text: &str) -> Option<String> {
    let code = |character: char| format!("U+{:04X}", u32::from(character));
    let reason_for = |character: char| match character {
        '/' => Some("contains \"/\", which separates namespaces".to_owned()),
        ' '..='~' => None,
        '\u{fffc}'..='\u{ffff}' => Some(format!(
            "contains {}; check the encoding of its source",
            code(character)
        )),
        _ if character.is_control() => Some(format!("contains the control character {}", code(character))),
        _ if character.is_whitespace() || is_invisible(character) => {
            Some(format!("contains the invisible character {}", code(character)))
        }
        _ => None,
    };
    match text {
        "" => Some("is empty".to_owned()),
        "." | ".." => Some("is reserved, because URLs cannot name it".to_owned()),
        _ if text.starts_with(' ') || text.ends_with(' ') => Some("begins or ends with a space".to_owned()),
        _ => text.chars().find_map(reason_for),
    }
}

/// Returns whether `text` has 1 to 63 bytes, with `edge` accepting the first and last and `inner` the others.
fn matches_label_format(text: &str, edge: impl Fn(u8) -> bool, inner: impl Fn(u8) -> bool) -> bool {
    match text.as_bytes() {
        [] => false,
        [only] => edge(*only),
        [first, middle @ .., last] => {
            text.len() <= 63 && edge(*first) && edge(*last) && middle.iter().all(|byte| inner(*byte))
        }
    }
}

fn is_id(text: &str) -> bool {
    (1..=64).contains(&text.len())
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-'))
}

/// Position in the Raft log; totally ordered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LogPosition {
    pub term: u64,
    pub index: u64,
}

/// Milliseconds since 1970-01-01T00:00:00Z; RFC 3339 with milliseconds in JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Deserialize)]
#[serde(try_from = "String")]
pub struct Timestamp(i64);

impl Timestamp {
    /// Converts milliseconds since the Unix epoch, clamping them to the range that can be formatted: the years 1970
    /// to 9999.
    pub fn from_millis(millis: i64) -> Self {
        Self(millis.clamp(0, jiff::Timestamp::MAX.as_second() * 1000))
    }

    pub fn as_millis(self) -> i64 {
        self.0
    }

    /// Parses RFC 3339, truncating to milliseconds.
    pub fn parse(text: &str) -> Result<Self, IdError> {
        text.parse::<jiff::Timestamp>()
            .map(|time| Self::from_millis(time.as_millisecond()))
            .map_err(|_| format_error("time", text, "in RFC 3339 form, such as 2026-01-31T12:00:00Z"))
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = jiff::Timestamp::from_millisecond(self.0).unwrap_or_default();
        write!(formatter, "{time:.3}")
    }
}

impl Serialize for Timestamp {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl TryFrom<String> for Timestamp {
    type Error = IdError;
    fn try_from(text: String) -> Result<Self, IdError> {
        Self::parse(&text)
    }
}
