//! Errors from compiling a schema. Each names the location in the schema and any exceeded limit.

use confman_core::schema as limits;
use confman_core::value::ValueError;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("schema{}: {defect}", location_suffix(pointer))]
pub struct SchemaError {
    /// JSON pointer (RFC 6901) into the schema; empty for the schema as a whole.
    pub pointer: String,
    /// What is wrong with the schema.
    pub defect: SchemaErrorKind,
}

fn location_suffix(pointer: &str) -> String {
    if pointer.is_empty() {
        String::new()
    } else {
        let shown = &pointer[..pointer.floor_char_boundary(1_024)];
        format!(" at {shown}{}", if shown.len() < pointer.len() { "…" } else { "" })
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SchemaErrorKind {
    /// The text is malformed JSON, or has a duplicate member.
    #[error("{0}")]
    Json(ValueError),
    #[error("the schema has {actual} bytes, the limit is {}", limits::MAX_SCHEMA_BYTES_V2)]
    TooLarge { actual: usize },
    #[error("nested deeper than {} levels", limits::MAX_SCHEMA_DEPTH)]
    TooDeep,
    #[error("more than {limit} {what}")]
    TooMany {
        /// What was counted, in the plural.
        what: &'static str,
        limit: usize,
    },
    /// `$schema` names no supported draft.
    #[error("$schema must name draft 4, 6, 7, 2019-09 or 2020-12 of json-schema.org, or be left out for 2020-12")]
    Dialect,
    #[error("unknown keyword {0:?}; the supported keywords are {SUPPORTED_KEYWORDS}")]
    UnknownKeyword(String),
    /// The value of a keyword has the wrong type or range.
    #[error("{keyword} must be {wanted}")]
    Shape { keyword: String, wanted: &'static str },
    /// An `x-confman-*` keyword is at a location where it could not take effect.
    #[error("{keyword} {why}")]
    Misplaced { keyword: String, why: &'static str },
    /// A keyword is not supported; `instead` names the alternative.
    #[error("{keyword} is not supported: {instead}")]
    Unsupported { keyword: String, instead: &'static str },
    /// A reference does not resolve, or points outside the document.
    #[error("the reference {reference:?} {why}")]
    Reference {
        /// The reference, truncated to 128 characters.
        reference: String,
        why: &'static str,
    },
    /// Subschemas reference each other in a cycle without descending into the value, so validation would never end.
    #[error("recurses infinitely on the same value: a recursive schema must go through properties or items")]
    Endless,
    /// A regular expression is invalid, too large, or unsupported by the linear-time engine.
    #[error("the regular expression {pattern:?} is refused: {why}")]
    Pattern {
        /// The expression, truncated to 128 characters.
        pattern: String,
        why: String,
    },
    /// Any other error, as a message.
    #[error("{0}")]
    Invalid(String),
}

const SUPPORTED_KEYWORDS: &str = "x-confman-allowed-values, x-confman-deprecated, x-confman-encrypted, x-confman-immutable, \
     x-confman-rotation-days, x-confman-secret-ref, x-confman-sensitive";

impl SchemaError {
    pub(super) fn new(pointer: impl Into<String>, defect: SchemaErrorKind) -> Self {
        Self {
            pointer: pointer.into(),
            defect,
        }
    }

    pub(super) fn too_many(pointer: impl Into<String>, what: &'static str, limit: usize) -> Self {
        Self::new(pointer, SchemaErrorKind::TooMany { what, limit })
    }
}

pub(super) fn truncate_for_error(text: &str) -> String {
    text.chars().take(128).collect()
}
