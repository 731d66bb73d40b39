//! Enforces `contentEncoding`, `contentMediaType` and `contentSchema`: decodes text, parses it as a file, and validates
//! each of its documents. All of that is charged to the budget of the enclosing validation.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_core::digest::Digest;
use confman_formats::content::{Content, ContentError, ContentType, Document, parse};
use jsonschema::{Keyword, ValidationError, Validator};
use serde_json::{Map, Value};

use super::budget::{abort_run, charge};
use super::compact::{CompactJson, Entry, JsonRef};
use super::content_schemas::ContentFormat;
use super::error::SchemaError;
use super::fault::Fault;
use super::metered::{MeteredJson, MeteredNode};
use super::portability;

/// How many files may be nested. A YAML word parses to itself, so a recursive schema would otherwise never end.
const MAX_CONTENT_DEPTH: u8 = 8;
const STEPS_PER_FILE: u64 = 200;
/// This is charged before parsing, so that a large file is not parsed within the quick budget.
const STEPS_PER_READ_BYTE: u64 = 8;
const STEPS_PER_BUILT_BYTE: u64 = 2;
pub(super) const PARSER_STACK_BYTES: usize = 1 << 20;

/// The compiled index of [`content_schemas`](super::content_schemas). It stays unset if the schema has none.
pub(super) type ContentIndex = OnceLock<Result<Validator<MeteredJson>, SchemaError>>;

/// The content keywords of one subschema.
pub(super) struct ContentKeyword {
    format: Option<ContentFormat>,
    /// The name of its `contentSchema` in the index.
    id: Option<String>,
    /// The index has such keywords itself, so a strong reference would be a cycle.
    index: Weak<ContentIndex>,
}

/// How much a caller wants to know about a file that violates its `contentSchema`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    Verdict,
    AllFaults,
}

impl ContentKeyword {
    pub(super) fn new(keywords: &Map<String, Value>, id: &Value, index: Weak<ContentIndex>) -> Self {
        let id = id.as_str().filter(|_| keywords.contains_key("contentSchema"));
        Self {
            format: ContentFormat::from_keywords(keywords),
            id: id.map(str::to_owned),
            index,
        }
    }

    /// Returns whether the `type` in the `contentSchema` refuses a fraction.
    fn refuses_fractions(&self) -> bool {
        let (Some(id), Some(index)) = (&self.id, self.index.upgrade()) else {
            return false;
        };
        let (Some(Ok(index)), Ok(fraction)) = (index.get(), parse(ContentType::Json, b"0.5")) else {
            return false;
        };
        let faults = validate_documents(index, id, fraction.documents(), 0, Detail::AllFaults);
        faults.iter().any(|fault| fault.keyword == "type")
    }

    fn find_faults(&self, instance: MeteredNode<'_>, detail: Detail) -> Vec<Fault> {
        let (Some(depth), Some(format)) = (instance.content_depth, self.format) else {
            return Vec::new();
        };
        let value = instance.read();
        let Some(text) = value.as_str() else {
            return Vec::new();
        };
        if depth == MAX_CONTENT_DEPTH {
            abort_run();
        }
        let Some(bytes) = decode(text, format.is_base64 || value.is_binary()) else {
            return vec![Fault::new("contentEncoding", "is not valid base64", text.as_bytes())];
        };
        let Some(content_type) = format.content_type else {
            return Vec::new();
        };
        let content = match parse_within_budget(content_type, &bytes) {
            Ok(content) => content,
            Err(error) => return vec![syntax_fault(&bytes, &error)],
        };
        // A mere verdict may decide an `if`, which must take the same branch as in a validation.
        if detail == Detail::AllFaults
            && let Some(fault) = portability::find_fault(content_type, &bytes, || self.refuses_fractions())
        {
            return vec![fault];
        }
        let (Some(id), Some(index)) = (&self.id, self.index.upgrade()) else {
            return Vec::new();
        };
        match index.get() {
            None => Vec::new(),
            Some(Ok(index)) => validate_documents(index, id, content.documents(), depth + 1, detail),
            Some(Err(error)) => {
                let message = format!("cannot be checked until the schema is corrected: {error}");
                vec![Fault::new("contentSchema", &message, &bytes)]
            }
        }
    }
}

impl<'i> Keyword<'i, MeteredJson> for ContentKeyword {
    fn validate(&self, instance: MeteredNode<'i>) -> Result<(), ValidationError<'i>> {
        self.iter_errors(instance).next().map_or(Ok(()), Err)
    }

    fn is_valid(&self, instance: MeteredNode<'i>) -> bool {
        self.find_faults(instance, Detail::Verdict).is_empty()
    }

    fn iter_errors(&self, instance: MeteredNode<'i>) -> Box<dyn Iterator<Item = ValidationError<'i>> + 'i> {
        let mut errors: Vec<ValidationError<'i>> = Vec::new();
        for fault in self.find_faults(instance, Detail::AllFaults) {
            // The validator copies the pointer of the text into each error.
            charge(instance.path_bytes as u64);
            errors.push(fault.to_error());
        }
        Box::new(errors.into_iter())
    }
}

/// Returns the bytes of `text`. Base64 may be wrapped into lines, as the `base64` command writes it.
pub(super) fn decode(text: &str, is_base64: bool) -> Option<Cow<'_, [u8]>> {
    if !is_base64 {
        return Some(Cow::Borrowed(text.as_bytes()));
    }
    charge(STEPS_PER_FILE + text.len() as u64);
    let unwrapped: String = text.split_ascii_whitespace().collect();
    STANDARD.decode(unwrapped).ok().map(Cow::Owned)
}

pub(super) fn parse_within_budget(content_type: ContentType, bytes: &[u8]) -> Result<Content, ContentError> {
    charge(STEPS_PER_FILE + STEPS_PER_READ_BYTE * bytes.len() as u64);
    let parsed = stacker::maybe_grow(PARSER_STACK_BYTES, 4 * PARSER_STACK_BYTES, || {
        parse(content_type, bytes)
    });
    let built_bytes = parsed.as_ref().map_or_else(ContentError::size, Content::size);
    charge(STEPS_PER_BUILT_BYTE * built_bytes as u64);
    parsed
}

/// The message may quote a name from the file, and is replaced for a secret. The fault stays the same for as long as the
/// text of its line does.
fn syntax_fault(bytes: &[u8], error: &ContentError) -> Fault {
    let line = error.line();
    let text = bytes.split(|byte| *byte == b'\n').nth(line.saturating_sub(1));
    let message = error.describe();
    Fault {
        line: Some(line),
        ..Fault::new("contentMediaType", &message, text.unwrap_or(bytes).trim_ascii_end())
    }
}

/// Validates each of `documents` against the schema that `index` has under `id`.
fn validate_documents(
    index: &Validator<MeteredJson>,
    id: &str,
    documents: &[Document],
    depth: u8,
    detail: Detail,
) -> Vec<Fault> {
    let without_id = |pointer: &str| pointer.get(1 + id.len()..).unwrap_or_default().to_owned();
    let mut faults = Vec::new();
    // Documents can move, so equal faults are told apart by their count rather than by their document.
    let mut counts = BTreeMap::<Digest, u32>::new();
    for document in documents {
        let entries: [Entry; 1] = [(id.into(), Arc::new(CompactJson::from(document.value())))];
        let json = JsonRef::Document(&entries);
        let root = MeteredNode::at_content_depth(json, Some(depth));
        if detail == Detail::Verdict {
            if index.is_valid(root) {
                continue;
            }
            return vec![Fault::new("contentSchema", "does not satisfy contentSchema", &[])];
        }
        for error in index.iter_errors(root) {
            for mut fault in Fault::from_error(json, &error) {
                let count = counts.entry(fault.fingerprint).or_default();
                *count += 1;
                fault.fingerprint = Digest::of_canonical(&(fault.fingerprint, *count));
                fault.pointer = without_id(&fault.pointer);
                fault.line = Some(document.line(&fault.pointer));
                faults.push(fault);
            }
        }
    }
    faults
}
