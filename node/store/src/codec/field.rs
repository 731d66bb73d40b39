//! Helpers that convert single protobuf fields to domain types, and assign numbers to enum variants.

use confman_core::digest::Digest;
use confman_core::ids::{ClusterId, ConfigKey, IdError, LogPosition, NamespacePath, RequestId, StandbyName, Timestamp};

use super::CodecError;
use super::proto::PositionBody;

pub(super) fn required<T>(value: Option<T>, field: &'static str) -> Result<T, CodecError> {
    value.ok_or_else(|| CodecError::Field {
        field,
        detail: "it is missing".to_owned(),
    })
}

pub(super) fn map_field_error<T, E: std::fmt::Display>(
    result: Result<T, E>,
    field: &'static str,
) -> Result<T, CodecError> {
    result.map_err(|error| CodecError::Field {
        field,
        detail: error.to_string(),
    })
}

pub(super) fn decode_optional<M, T: TryFrom<M, Error = CodecError>>(value: Option<M>) -> Result<Option<T>, CodecError> {
    value.map(T::try_from).transpose()
}

pub(super) fn decode_repeated<M, T: TryFrom<M, Error = CodecError>, C: FromIterator<T>>(
    values: Vec<M>,
) -> Result<C, CodecError> {
    values.into_iter().map(T::try_from).collect()
}

/// An ID type that is stored as a string.
pub(super) trait TextId: Sized {
    fn parse_text(text: &str) -> Result<Self, IdError>;
}

macro_rules! text_id {
    ($($name:ident),+) => {$(
        impl TextId for $name {
            fn parse_text(text: &str) -> Result<Self, IdError> {
                $name::parse(text)
            }
        }
    )+};
}
text_id!(NamespacePath, ConfigKey, ClusterId, RequestId, StandbyName);

pub(super) fn parse_id<T: TextId>(text: &str, field: &'static str) -> Result<T, CodecError> {
    map_field_error(T::parse_text(text), field)
}

pub(super) fn parse_optional_id<T: TextId>(text: Option<&str>, field: &'static str) -> Result<Option<T>, CodecError> {
    text.map(|text| parse_id(text, field)).transpose()
}

/// Decodes a digest, which must be exactly 32 bytes.
pub(super) fn decode_digest(bytes: &[u8], field: &'static str) -> Result<Digest, CodecError> {
    let bytes = <[u8; 32]>::try_from(bytes).map_err(|_| CodecError::Field {
        field,
        detail: format!("a digest has 32 bytes, not {}", bytes.len()),
    })?;
    Ok(Digest::from_bytes(bytes))
}

pub(super) fn decode_optional_digest(bytes: Option<&[u8]>, field: &'static str) -> Result<Option<Digest>, CodecError> {
    bytes.map(|bytes| decode_digest(bytes, field)).transpose()
}

pub(super) fn encode_digest(digest: Digest) -> Vec<u8> {
    digest.as_bytes().to_vec()
}

pub(super) fn decode_time(millis: i64) -> Timestamp {
    Timestamp::from_millis(millis)
}

/// Decodes a `u8` field, which protobuf carries as `u32`.
pub(super) fn decode_u8(value: u32, field: &'static str) -> Result<u8, CodecError> {
    map_field_error(u8::try_from(value), field)
}

pub(super) fn decode_optional_u16(value: Option<u32>, field: &'static str) -> Result<Option<u16>, CodecError> {
    map_field_error(value.map(u16::try_from).transpose(), field)
}

pub(super) fn unknown_variant_error(what: &'static str, found: u32) -> CodecError {
    CodecError::UnknownVariant { what, found }
}

impl From<LogPosition> for PositionBody {
    fn from(LogPosition { term, index }: LogPosition) -> Self {
        Self { term, index }
    }
}

impl From<PositionBody> for LogPosition {
    fn from(PositionBody { term, index }: PositionBody) -> Self {
        Self { term, index }
    }
}

/// A domain enum with a stable number for each variant. No variant is 0, so a missing field is detected.
pub(super) trait Tagged: Sized + Copy {
    fn tag(self) -> u32;
    fn from_tag(tag: u32) -> Result<Self, CodecError>;
}

/// Implements `Tagged`. The match is exhaustive, so a new variant does not compile until it has a number.
macro_rules! tags {
    ($type:ident, $what:literal: $($variant:ident = $tag:literal),+ $(,)? $(; $unstored:ident)?) => {
        impl $crate::codec::field::Tagged for $type {
            fn tag(self) -> u32 {
                match self {
                    $(Self::$variant => $tag,)+
                    // Only clients produce this variant, and no row decodes to it.
                    $(Self::$unstored => 0,)?
                }
            }
            fn from_tag(tag: u32) -> Result<Self, $crate::codec::CodecError> {
                match tag {
                    $($tag => Ok(Self::$variant),)+
                    found => Err($crate::codec::CodecError::UnknownVariant { what: $what, found }),
                }
            }
        }
    };
}
pub(super) use tags;
