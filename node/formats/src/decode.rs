//! Decodes bytes to text. Decoding is strict: a byte that is invalid in the encoding is an error, never replaced.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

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
    let (encoding, bom_length) = match Encoding::for_bom(bytes) {
        Some(marked) => marked,
        None => (charset.map_or(Ok(UTF_8), encoding_for_label)?, 0),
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

fn encoding_for_label(label: &str) -> Result<&'static Encoding, DecodeError> {
    match label.trim().to_ascii_lowercase().as_str() {
        // The standard would read other bytes as windows-1252, and so garble UTF-8.
        "ascii" | "us-ascii" => Ok(UTF_8),
        "latin-1" => Ok(encoding_rs::WINDOWS_1252),
        known => Encoding::for_label_no_replacement(known.as_bytes())
            .ok_or_else(|| DecodeError::UnknownCharset(label.to_owned())),
    }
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
            (b"h\0\xfc\0", Some("UTF-16LE")),
            (b"h\0\xfc\0", Some("utf-16")),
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
