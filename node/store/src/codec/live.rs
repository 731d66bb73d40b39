//! The row that stores a key's live value, and variants of that row that avoid encoding or decoding the value.

use confman_core::cluster::FIRST_VERSION;
use confman_core::entry::{Version, VersionHead};

use super::field::{decode_optional_digest, encode_digest, required};
use super::proto::{LiveRowBody, LiveRowExpiryBody, LiveRowHeadBody, VersionExpiryBody, VersionHeadBody};
use super::writer::{Encode, fields};
use super::{CodecError, HEADER_BYTES, Kind, Record, encode_envelope};

/// The row for a key's live value: the version itself, or only the version number if the value is large.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LiveRow {
    /// A small version, duplicated from the history so that a read needs one lookup.
    Inline(Box<Version>),
    /// The number of a large version, which is stored only in the history.
    Stored(u64),
}

impl Record for LiveRow {
    const KIND: Kind = Kind::LiveRow;
    type Body = LiveRowBody;

    fn to_body(&self) -> impl Encode {
        fields(move |out| match self {
            Self::Inline(version) => out.message(1, &version.to_body()),
            Self::Stored(number) => out.optional_number(2, Some(*number)),
        })
    }

    fn from_body(body: LiveRowBody) -> Result<Self, CodecError> {
        match body.inline {
            Some(version) => Ok(Self::Inline(Box::new(Version::from_body(version)?))),
            None => Ok(Self::Stored(required(body.stored, "live.stored")?)),
        }
    }
}

/// Encodes a [`LiveRow::Inline`] from an already encoded [`Version`]. Protobuf encodes a nested message like bytes.
pub(crate) fn encode_inline_live_row(version: &[u8]) -> Vec<u8> {
    let body = fields(|out| out.optional_bytes(1, version.get(HEADER_BYTES..)));
    let mut bytes = Vec::new();
    encode_envelope(Kind::LiveRow, FIRST_VERSION, &body, &mut bytes);
    bytes
}

impl Record for VersionHead {
    const KIND: Kind = Kind::Version;
    type Body = VersionHeadBody;

    fn to_body(&self) -> VersionHeadBody {
        let Self {
            number,
            digest,
            position,
        } = self;
        VersionHeadBody {
            number: *number,
            digest: digest.map(encode_digest),
            position: Some((*position).into()),
        }
    }

    fn from_body(body: VersionHeadBody) -> Result<Self, CodecError> {
        Ok(Self {
            number: body.number,
            digest: decode_optional_digest(body.digest.as_deref(), "version.digest")?,
            position: required(body.position, "version.position")?.into(),
        })
    }
}

/// A [`LiveRow`] decoded without its value. It has only the version number, digest and position, which is all that
/// applying a command needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum LiveRowHead {
    Inline(VersionHead),
    /// The number of a large version, which is stored only in the history.
    Stored(u64),
}

impl LiveRowHead {
    pub(crate) fn version_number(&self) -> u64 {
        match self {
            Self::Inline(head) => head.number,
            Self::Stored(number) => *number,
        }
    }
}

impl Record for LiveRowHead {
    const KIND: Kind = Kind::LiveRow;
    type Body = LiveRowHeadBody;

    fn to_body(&self) -> LiveRowHeadBody {
        match self {
            Self::Inline(head) => LiveRowHeadBody {
                inline: Some(head.to_body()),
                stored: None,
            },
            Self::Stored(number) => LiveRowHeadBody {
                inline: None,
                stored: Some(*number),
            },
        }
    }

    fn from_body(body: LiveRowHeadBody) -> Result<Self, CodecError> {
        match body.inline {
            Some(head) => VersionHead::from_body(head).map(Self::Inline),
            None => Ok(Self::Stored(required(body.stored, "live.stored")?)),
        }
    }
}

/// A [`LiveRow`] decoded only to its version number, or to `None` unless the row shows that the version never expires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PermanentLiveVersion(pub(crate) Option<u64>);

impl Record for PermanentLiveVersion {
    const KIND: Kind = Kind::LiveRow;
    type Body = LiveRowExpiryBody;

    fn to_body(&self) -> LiveRowExpiryBody {
        let expires_at = None;
        let inline = self.0.map(|number| VersionExpiryBody { number, expires_at });
        LiveRowExpiryBody { inline }
    }

    fn from_body(body: LiveRowExpiryBody) -> Result<Self, CodecError> {
        let permanent = body.inline.filter(|version| version.expires_at.is_none());
        Ok(Self(permanent.map(|version| version.number)))
    }
}

#[cfg(test)]
mod tests {
    use confman_store_samples as samples;

    use super::*;
    use crate::codec::{decode_slice, encode};

    #[test]
    fn only_inline_version_without_expiry_is_known_to_be_permanent() {
        let permanent = samples::version("/a", "key", 7, "value");
        let expiry = Some(confman_core::entry::Expiry {
            at: permanent.published_at,
            returns_to: 6,
        });
        let temporary = Version {
            expiry,
            ..permanent.clone()
        };
        for (row, expected) in [
            (LiveRow::Inline(Box::new(permanent)), Some(7)),
            (LiveRow::Inline(Box::new(temporary)), None),
            (LiveRow::Stored(7), None),
        ] {
            assert_eq!(decode_slice(&encode(&row)), Ok(PermanentLiveVersion(expected)));
        }
    }

    #[test]
    fn row_head_matches_version_head() {
        let version = samples::version("/a", "key", 7, "value");
        let row = encode(&LiveRow::Inline(Box::new(version.clone())));
        assert_eq!(decode_slice(&row), Ok(LiveRowHead::Inline(version.head())));
        assert_eq!(decode_slice(&encode(&version)), Ok(version.head()));
        assert_eq!(decode_slice(&encode(&LiveRow::Stored(7))), Ok(LiveRowHead::Stored(7)));
    }
}
