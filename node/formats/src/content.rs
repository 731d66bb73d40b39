//! Parses a value that holds a file, so that a schema can see inside it.
//!
//! The result does not depend on how the file was saved: with a byte-order mark, as UTF-16, with CRLF, or without a
//! final newline. The [`limits`] of an import apply.

mod document;
mod portability;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

pub use self::document::Document;
pub use self::portability::find_unportable;
use crate::decode::{DecodeError, decode};
use crate::format::Format;
use crate::limits;
use crate::lines::LineIndex;
use crate::message::Report;
use crate::read::{dotenv, json, properties, toml, yaml};
use crate::syntax::wrappers::{blame_wrapper, wrapper_read_as_key};
use crate::syntax::{ParseError, xml};
use crate::tree::{Members, Node, Value};

/// A format that [`parse`] reads. It is displayed as its usual name, such as `YAML`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[strum(serialize_all = "UPPERCASE")]
pub enum ContentType {
    Json,
    /// JSON with comments and trailing commas.
    Jsonc,
    Yaml,
    Toml,
    #[strum(serialize = "properties")]
    Properties,
    #[strum(serialize = "dotenv")]
    Dotenv,
    Xml,
}

impl ContentType {
    /// Recognises a media type in any case, with or without `x-`, or by a suffix such as `+json`. Ignores parameters.
    pub fn from_media_type(media_type: &str) -> Option<Self> {
        let essence = media_type.split(';').next()?.trim().to_ascii_lowercase();
        let (top_level, subtype) = essence.split_once('/')?;
        let name = match subtype.rsplit_once('+') {
            Some((_, suffix)) => suffix,
            None if matches!(top_level, "application" | "text") => subtype.strip_prefix("x-").unwrap_or(subtype),
            None => return None,
        };
        match name {
            "json" => Some(Self::Json),
            "jsonc" => Some(Self::Jsonc),
            "yaml" | "yml" => Some(Self::Yaml),
            "toml" => Some(Self::Toml),
            "java-properties" | "properties" => Some(Self::Properties),
            "dotenv" | "env" => Some(Self::Dotenv),
            "xml" => Some(Self::Xml),
            _ => None,
        }
    }

    /// Recognises a file by the extension of its `name`. For `.config`, the start of its `text` decides.
    pub fn from_file(name: &str, text: &str) -> Option<Self> {
        if xml::is_xml_file(name, text) {
            return Some(Self::Xml);
        }
        let (stem, extension) = name.rsplit_once('.')?;
        match Format::from_extension(name)? {
            // Visual Studio saves `appsettings.json` with a byte-order mark, which .NET accepts.
            Format::Json if extension.eq_ignore_ascii_case("jsonc") || stem.contains("appsettings") => {
                Some(Self::Jsonc)
            }
            Format::Json => Some(Self::Json),
            Format::Yaml => Some(Self::Yaml),
            Format::Toml => Some(Self::Toml),
            Format::Properties => Some(Self::Properties),
            Format::Dotenv => Some(Self::Dotenv),
            Format::Ini | Format::Consul | Format::ConfigMap | Format::Raw => None,
        }
    }

    /// Returns `true` if each document is a flat object whose members are all text, even `port=80`.
    pub fn is_flat_text(self) -> bool {
        matches!(self, Self::Properties | Self::Dotenv)
    }

    /// Returns `true` if [`parse`] checks the syntax, but yields no document for a schema.
    pub fn is_syntax_only(self) -> bool {
        self == Self::Xml
    }
}

/// A parsed file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Content {
    documents: Vec<Document>,
    size: usize,
}

impl Content {
    /// Returns at least one document, except for XML. YAML and properties can have several; empty ones are left out.
    ///
    /// An empty file is `{}` in TOML, properties and dotenv. In YAML it is both `null` and `{}`, since programs read it
    /// as either. Empty JSON and XML do not parse.
    pub fn documents(&self) -> &[Document] {
        &self.documents
    }

    /// Returns the bytes to charge to a budget: those of the file, of what its YAML aliases copy, and 32 for
    /// each value.
    pub fn size(&self) -> usize {
        self.size
    }
}

/// Why a value does not parse. Its `Display` form quotes nothing from the value, so it is safe for a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {verdict} {content_type}")]
pub struct ContentError {
    content_type: ContentType,
    line: usize,
    verdict: &'static str,
    detail: String,
    size: usize,
}

impl ContentError {
    /// Returns the line number, starting at 1.
    pub fn line(&self) -> usize {
        self.line
    }

    /// Says whether the file is invalid or over a limit, and why. Like [`Self::detail`], this is not for a secret.
    pub fn describe(&self) -> String {
        format!("is {} {}: {}", self.verdict, self.content_type, self.detail)
    }

    /// Returns the parser's message. It may quote the value, so it must not be shown for a secret.
    pub fn detail(&self) -> &str {
        &self.detail
    }

    /// Like [`Content::size`], for the work that was done before the error. A small file can fail after much work.
    pub fn size(&self) -> usize {
        self.size
    }
}

/// Parses `bytes` as a file of `content_type`.
pub fn parse(content_type: ContentType, bytes: &[u8]) -> Result<Content, ContentError> {
    let mut built_bytes = 0;
    let documents = read_documents(content_type, bytes, &mut built_bytes);
    let size = bytes.len() + built_bytes;
    match documents {
        Ok(documents) => Ok(Content { documents, size }),
        Err(error) => Err(ContentError {
            content_type,
            line: error.line,
            verdict: if error.is_limit() {
                "over a limit for checking"
            } else {
                "not valid"
            },
            detail: error.message,
            size,
        }),
    }
}

fn read_documents(
    content_type: ContentType,
    bytes: &[u8],
    built_bytes: &mut usize,
) -> Result<Vec<Document>, ParseError> {
    let text = read_text(content_type, bytes)?;
    let trees = read_trees(content_type, &text, built_bytes).map_err(|mut error| {
        // Parsers report an unexpected end on the line after the last.
        error.line = error.line.min(text.lines().count()).max(1);
        error
    })?;
    trees
        .into_iter()
        .map(|tree| Document::from_tree(tree, content_type.is_flat_text(), built_bytes))
        .collect()
}

/// Decodes a file, and ends each of its lines with LF.
fn read_text(content_type: ContentType, bytes: &[u8]) -> Result<String, ParseError> {
    if bytes.len() > limits::MAX_FILE_BYTES {
        return Err(ParseError::limit(
            1,
            format!("more than {} bytes", limits::MAX_FILE_BYTES),
        ));
    }
    let mut text = decode_text(content_type, bytes)?
        .replace("\r\n", "\n")
        .replace('\r', "\n");
    if let Some(offset) = text.find('\0') {
        let line = LineIndex::new(&text).line_at(offset);
        return Err(ParseError::new(line, "a NUL byte is not text; save the file as UTF-8"));
    }
    // In YAML, the final line break can be part of a value.
    if content_type != ContentType::Yaml && !text.ends_with('\n') {
        text.push('\n');
    }
    Ok(text)
}

/// Decodes Unicode. Failing that, properties are Latin-1 as in Java, and XML is in the encoding that it declares.
pub(crate) fn decode_text(content_type: ContentType, bytes: &[u8]) -> Result<Cow<'_, str>, ParseError> {
    let fallback = match content_type {
        ContentType::Properties => Some("latin-1"),
        ContentType::Xml => xml::declared_encoding(bytes),
        ContentType::Json | ContentType::Jsonc | ContentType::Yaml | ContentType::Toml | ContentType::Dotenv => None,
    };
    let decoded = decode(bytes, None).or_else(|_| decode(bytes, fallback));
    decoded.map(|decoded| decoded.text).map_err(|error| {
        let line = match error {
            DecodeError::UnknownCharset(_) => 1,
            DecodeError::Malformed { line, .. } => line,
        };
        ParseError::new(line, format!("{error}; save the file as UTF-8"))
    })
}

fn read_trees(content_type: ContentType, text: &str, copied_bytes: &mut usize) -> Result<Vec<Node>, ParseError> {
    Ok(match content_type {
        ContentType::Json => vec![read_strict_json(text)?],
        ContentType::Jsonc => vec![read_json(text)?],
        ContentType::Yaml => or_if_empty(
            yaml::read_any_tags(text, copied_bytes)?,
            [Value::Null, Value::Map(Members::new())],
        ),
        ContentType::Toml => vec![toml::read(text)?],
        ContentType::Properties => or_if_empty(read_properties(text)?, [Value::Map(Members::new())]),
        ContentType::Dotenv => vec![read_dotenv(text)?],
        ContentType::Xml => {
            xml::check(text)?;
            Vec::new()
        }
    })
}

/// Gives an empty file a document for each of its `readings`, because a schema would otherwise have nothing to refuse.
fn or_if_empty(mut trees: Vec<Node>, readings: impl IntoIterator<Item = Value>) -> Vec<Node> {
    if trees.is_empty() {
        trees.extend(readings.into_iter().map(|value| Node::new(1, value)));
    }
    trees
}

fn read_json(text: &str) -> Result<Node, ParseError> {
    json::read(text)?.ok_or_else(|| ParseError::new(1, "there is no JSON value"))
}

/// Refuses comments and trailing commas, as most programs that read JSON do.
fn read_strict_json(text: &str) -> Result<Node, ParseError> {
    let tree = read_json(text)?;
    let reason = "JSON has no comments, trailing commas or unescaped control characters; the media type \
                  application/jsonc allows the first two";
    serde_json::from_str::<serde::de::IgnoredAny>(text).map_err(|error| ParseError::new(error.line(), reason))?;
    Ok(tree)
}

fn read_properties(text: &str) -> Result<Vec<Node>, ParseError> {
    match wrapper_read_as_key(text) {
        Some(wrapper) => Err(wrapper),
        None => properties::read(text, None, &mut Report::default()),
    }
}

fn read_dotenv(text: &str) -> Result<Node, ParseError> {
    dotenv::read(text, None, &mut Report::default()).map_err(|error| {
        blame_wrapper(text, error.line).unwrap_or_else(|| ParseError::new(error.line.unwrap_or(1), error.text))
    })
}
