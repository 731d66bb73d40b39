//! Writes a protobuf message straight from a domain type, for the records that every write produces. Filling a generated
//! message first would copy each of its strings, digests and values.
//!
//! The bytes must be those of the generated message, which decodes them: write the fields in the order of their numbers
//! in `proto/`, and use an `optional_*` method exactly where the field is `optional`. Other methods omit an empty value.

#[cfg(test)]
mod tests;

use confman_core::digest::Digest;
use confman_core::ids::Timestamp;
use prost::Message;
use prost::encoding::{WireType, encode_varint, encoded_len_varint};

/// The body of a record: a generated message, or the result of `fields`.
pub trait Encode {
    fn write(&self, out: &mut Writer<'_>);
}

impl<M: Message> Encode for M {
    fn write(&self, out: &mut Writer<'_>) {
        match out {
            Writer::Measure(length) => *length += self.encoded_len(),
            Writer::Append(bytes) => self.encode_raw(&mut **bytes),
        }
    }
}

struct Fields<F>(F);

impl<F: Fn(&mut Writer<'_>)> Encode for Fields<F> {
    fn write(&self, out: &mut Writer<'_>) {
        (self.0)(out);
    }
}

/// Returns the body that `write` writes. It is called more than once, so prepare JSON documents outside of it.
pub(super) fn fields(write: impl Fn(&mut Writer<'_>)) -> impl Encode {
    Fields(write)
}

/// Returns the encoded length of `body`.
pub(super) fn measure(body: &(impl Encode + ?Sized)) -> usize {
    let mut out = Writer::Measure(0);
    body.write(&mut out);
    match out {
        Writer::Measure(length) => length,
        Writer::Append(bytes) => bytes.len(),
    }
}

/// One of the two passes over a body. Its length comes first, so that the buffer is allocated once.
pub enum Writer<'b> {
    Measure(usize),
    Append(&'b mut Vec<u8>),
}

impl Writer<'_> {
    fn varint(&mut self, value: u64) {
        match self {
            Self::Measure(length) => *length += encoded_len_varint(value),
            Self::Append(bytes) => encode_varint(value, &mut **bytes),
        }
    }

    fn field_key(&mut self, field: u32, wire_type: WireType) {
        self.varint((u64::from(field) << 3) | wire_type as u64);
    }

    fn length_prefix(&mut self, field: u32, length: usize) {
        self.field_key(field, WireType::LengthDelimited);
        self.varint(length as u64);
    }

    /// Writes a `uint32`, `uint64` or `bool`.
    pub(super) fn number(&mut self, field: u32, value: impl Into<u64>) {
        let value: u64 = value.into();
        self.optional_number(field, (value != 0).then_some(value));
    }

    pub(super) fn optional_number(&mut self, field: u32, value: Option<impl Into<u64>>) {
        if let Some(value) = value {
            self.field_key(field, WireType::Varint);
            self.varint(value.into());
        }
    }

    pub(super) fn time(&mut self, field: u32, time: Timestamp) {
        self.number(field, time.as_millis().cast_unsigned());
    }

    pub(super) fn optional_time(&mut self, field: u32, time: Option<Timestamp>) {
        self.optional_number(field, time.map(|time| time.as_millis().cast_unsigned()));
    }

    pub(super) fn bytes(&mut self, field: u32, value: &[u8]) {
        self.optional_bytes(field, (!value.is_empty()).then_some(value));
    }

    pub(super) fn optional_bytes(&mut self, field: u32, value: Option<&[u8]>) {
        if let Some(value) = value {
            self.length_prefix(field, value.len());
            match self {
                Self::Measure(length) => *length += value.len(),
                Self::Append(bytes) => bytes.extend_from_slice(value),
            }
        }
    }

    pub(super) fn text(&mut self, field: u32, text: &str) {
        self.bytes(field, text.as_bytes());
    }

    pub(super) fn optional_text(&mut self, field: u32, text: Option<&str>) {
        self.optional_bytes(field, text.map(str::as_bytes));
    }

    pub(super) fn digest(&mut self, field: u32, digest: Digest) {
        self.bytes(field, digest.as_bytes());
    }

    pub(super) fn optional_digest(&mut self, field: u32, digest: Option<Digest>) {
        if let Some(digest) = digest {
            self.digest(field, digest);
        }
    }

    /// Writes a nested message, even an empty one.
    pub(super) fn message(&mut self, field: u32, body: &(impl Encode + ?Sized)) {
        let body_length = measure(body);
        self.length_prefix(field, body_length);
        match self {
            Self::Measure(length) => *length += body_length,
            Self::Append(_) => body.write(self),
        }
    }

    pub(super) fn optional_message(&mut self, field: u32, body: Option<&impl Encode>) {
        if let Some(body) = body {
            self.message(field, body);
        }
    }
}
