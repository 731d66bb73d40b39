//! Keeps the text of a schema, compressed if it is large, so that an evicted validator can be rebuilt.

use std::borrow::Cow;
use std::io::{self, Read as _};

use confman_core::schema_text::StoredSchemaTexts;
use flate2::Compression;
use flate2::bufread::{DeflateDecoder, DeflateEncoder};

use super::documents::ROOT_URI;
use super::error::{SchemaError, SchemaErrorKind};

const MIN_BYTES_TO_COMPRESS: usize = 4 << 10;

/// The URI and text of a schema, followed by those of the stored schemas that it references.
#[derive(Clone)]
pub(super) struct SchemaSource {
    documents: Vec<(String, Text)>,
    /// The total size of the texts before compression.
    pub(super) text_bytes: usize,
    /// Whether the regular expressions go through `patterns` before they are compiled.
    pub(super) translates_patterns: bool,
}

#[derive(Clone)]
enum Text {
    Plain(String),
    Compressed(Box<[u8]>),
}

impl SchemaSource {
    pub(super) fn new(text: &str, stored: &StoredSchemaTexts) -> Self {
        let mut documents = vec![(ROOT_URI.to_owned(), Text::new(text))];
        documents.extend(
            stored
                .iter()
                .map(|(reference, text)| (reference.uri(), Text::new(text))),
        );
        Self {
            documents,
            text_bytes: text.len() + stored.values().map(String::len).sum::<usize>(),
            translates_patterns: false,
        }
    }

    /// Returns the URI and text of each document.
    pub(super) fn texts(&self) -> Result<Vec<(&str, Cow<'_, str>)>, SchemaError> {
        let texts = self
            .documents
            .iter()
            .map(|(uri, text)| Ok((uri.as_str(), text.read()?)));
        let texts: io::Result<_> = texts.collect();
        texts.map_err(|error| SchemaError::new("", SchemaErrorKind::Invalid(error.to_string())))
    }

    pub(super) fn memory_bytes(&self) -> usize {
        let sizes = self.documents.iter().map(|(_, text)| match text {
            Text::Plain(text) => text.len(),
            Text::Compressed(bytes) => bytes.len(),
        });
        sizes.sum()
    }
}

impl Text {
    fn new(text: &str) -> Self {
        let mut compressed = Vec::new();
        let encoder = || DeflateEncoder::new(text.as_bytes(), Compression::fast());
        if text.len() >= MIN_BYTES_TO_COMPRESS && encoder().read_to_end(&mut compressed).is_ok() {
            return Self::Compressed(compressed.into());
        }
        Self::Plain(text.to_owned())
    }

    fn read(&self) -> io::Result<Cow<'_, str>> {
        match self {
            Self::Plain(text) => Ok(Cow::Borrowed(text)),
            Self::Compressed(bytes) => io::read_to_string(DeflateDecoder::new(&**bytes)).map(Cow::Owned),
        }
    }
}
