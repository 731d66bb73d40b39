//! Decodes bytes to text. Decoding is strict: a byte that is invalid in the encoding is an error, never replaced.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

use crate::lines::LineIndex;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecodedText<'b> {
    /// The text, without a byte-order mark.
    pub text: Cow<'b, str>,
    pub encoding: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    #[error("unknown charset {0:?}")]
    UnknownCharset(String),
    #[error("not valid {encoding}")]
    Malformed {
        encoding: &'static str,
        /// Number of the first invalid line, starting at 1.
        line: usize,
    },
}

/// Decodes `bytes` in the encoding that their byte-order mark indicates, else in `charset`, else as UTF-8.
///
/// `charset` is a label of the WHATWG Encoding Standard, so `iso-8859-1` selects its superset windows-1252.
pub fn decode<'b>(bytes: &'b [u8], charset: Option<&str>) -> Result<DecodedText<'b>, DecodeError> {
    let labelled = charset.map(|label| encoding_for_label(label, bytes)).transpose();
    // Check for UTF-32LE first, because its byte-order mark starts with that of UTF-16LE.
    if let Some(rest) = bytes.strip_prefix(b"\xff\xfe\0\0") {
        return decode_utf32(rest, "UTF-32LE", u32::from_le_bytes);
    }
    if let Some(rest) = bytes.strip_prefix(b"\0\0\xfe\xff") {
        return decode_utf32(rest, "UTF-32BE", u32::from_be_bytes);
    }
    let (encoding, bom_length) = match Encoding::for_bom(bytes) {
        Some(marked) => marked,
        None => (labelled?.unwrap_or(UTF_8), 0),
    };
    let bytes = &bytes[bom_length..];
    let name = encoding.name();
    let text = encoding.decode_without_bom_handling_and_without_replacement(bytes);
    text.map(|text| DecodedText { text, encoding: name }).ok_or_else(|| {
        let (lossy, _) = encoding.decode_without_bom_handling(bytes);
        let line = LineIndex::new(&lossy).line_at(lossy.find('\u{fffd}').unwrap_or_default());
        DecodeError::Malformed { encoding: name, line }
    })
}

/// Guesses the charset of bytes that seem to be text in an encoding other than UTF-8.
pub fn guess_charset(bytes: &[u8]) -> Option<&'static str> {
    let zeros = |parity| bytes.iter().skip(parity).step_by(2).filter(|byte| **byte == 0).count();
    let is_mostly_zero = |parity| zeros(parity) * 4 > bytes.len();
    // If there are also valid multi-byte UTF-8 sequences, the file is damaged UTF-8 rather than Latin-1.
    let is_latin1 = || !bytes.is_ascii() && bytes.utf8_chunks().all(|chunk| chunk.valid().is_ascii());
    let charset = match bytes {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => "UTF-32",
        [0xff, 0xfe, ..] => "UTF-16LE",
        [0xfe, 0xff, ..] => "UTF-16BE",
        _ if is_mostly_zero(1) => "UTF-16LE",
        _ if is_mostly_zero(0) => "UTF-16BE",
        _ if is_latin1() => "Latin-1",
        _ => return None,
    };
    let is_binary = |character: char| character.is_control() && !character.is_whitespace();
    let text = decode(bytes, Some(charset)).ok()?.text;
    (!text.contains(is_binary)).then_some(charset)
}

fn encoding_for_label(label: &str, bytes: &[u8]) -> Result<&'static Encoding, DecodeError> {
    match label.trim().to_ascii_lowercase().as_str() {
        // Senders that declare ASCII but send other bytes mean UTF-8.
        "ascii" | "us-ascii" => Ok(UTF_8),
        "latin-1" => Ok(encoding_rs::WINDOWS_1252),
        // The byte order is ambiguous (RFC 2781 says big-endian, Windows sends little-endian), so guess it from the
        // first character.
        "utf-16" => Ok(if bytes.get(1) == Some(&0) { UTF_16LE } else { UTF_16BE }),
        known => Encoding::for_label_no_replacement(known.as_bytes())
            .ok_or_else(|| DecodeError::UnknownCharset(label.to_owned())),
    }
}

fn decode_utf32(
    bytes: &[u8],
    encoding: &'static str,
    to_code_point: fn([u8; 4]) -> u32,
) -> Result<DecodedText<'static>, DecodeError> {
    let mut text = String::new();
    for chunk in bytes.chunks(4) {
        let Some(character) = chunk.try_into().ok().map(to_code_point).and_then(char::from_u32) else {
            let line = LineIndex::new(&text).line_at(text.len());
            return Err(DecodeError::Malformed { encoding, line });
        };
        text.push(character);
    }
    let text = text.into();
    Ok(DecodedText { text, encoding })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_order_mark_overrides_charset_label() {
        for (bytes, charset) in [
            (&b"h\xc3\xbc"[..], None),
            (b"\xef\xbb\xbfh\xc3\xbc", Some("latin1")),
            (b"\xff\xfeh\0\xfc\0", None),
            (b"\xfe\xff\0h\0\xfc", Some("utf-8")),
            (b"\xff\xfe\0\0h\0\0\0\xfc\0\0\0", None),
            (b"h\0\xfc\0", Some("UTF-16LE")),
            (b"h\0\xfc\0", Some("utf-16")),
            (b"\0h\0\xfc", Some("utf-16")),
            (b"h\xfc", Some("ISO-8859-1")),
        ] {
            assert_eq!(decode(bytes, charset).expect("text").text, "hü", "{bytes:?}");
        }
    }

    #[test]
    fn invalid_bytes_are_rejected_with_line_number() {
        let (encoding, line) = ("UTF-8", 2);
        assert_eq!(
            decode(b"a\r\nb\xfc", None),
            Err(DecodeError::Malformed { encoding, line })
        );
        assert_eq!(decode(b"a", Some("x")), Err(DecodeError::UnknownCharset("x".into())));
    }
}
