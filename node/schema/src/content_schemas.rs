//! Finds the subschemas that describe the content of text, and gathers each `contentSchema` into one index schema.
//!
//! The validator does not compile a `contentSchema`. The index has a property for each, which refers to it where it
//! stands, so that its own references resolve as usual and shared definitions are compiled once.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::json::pointer_token;
use confman_formats::content::ContentType;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Map, Value, json};

use super::documents::SchemaDocument;
use super::subschemas::{SchemaGraph, Subschema};

const INDEX_URI: &str = "json-schema:///x-confman-content";
const ESCAPED_IN_POINTER: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'~');

/// How a subschema says that text is to be read.
#[derive(Clone, Copy)]
pub(super) struct ContentFormat {
    pub(super) is_base64: bool,
    pub(super) content_type: Option<ContentType>,
}

impl ContentFormat {
    /// Returns `None` if the encoding is unknown, since the text then cannot be read at all.
    pub(super) fn from_keywords(keywords: &Map<String, Value>) -> Option<Self> {
        let text = |keyword: &str| keywords.get(keyword).and_then(Value::as_str);
        let is_base64 = match text("contentEncoding").map(str::to_ascii_lowercase).as_deref() {
            Some("base64") => true,
            None | Some("7bit" | "8bit" | "binary" | "utf-8") => false,
            Some(_) => return None,
        };
        let content_type = text("contentMediaType").and_then(ContentType::from_media_type);
        Some(Self {
            is_base64,
            content_type,
        })
    }

    pub(super) fn of(subschema: &Subschema<'_>) -> Option<Self> {
        Self::from_keywords(subschema.json.as_object()?)
    }
}

/// Returns the name of `subschema` in the index, or `None` if it has no content keyword that can be enforced.
pub(super) fn content_id(subschema: &Subschema<'_>) -> Option<String> {
    let format = ContentFormat::of(subschema)?;
    let is_enforced = (format.is_base64 || format.content_type.is_some()) && !subschema.ref_overrides_siblings();
    is_enforced.then(|| format!("{:016x}", std::ptr::from_ref(subschema.json).addr()))
}

/// Returns the position in `graph` of the `contentSchema` of `subschema`, if that can apply.
pub(super) fn content_schema(graph: &SchemaGraph<'_>, subschema: &Subschema<'_>) -> Option<usize> {
    let json = subschema.json.get("contentSchema")?;
    if ContentFormat::of(subschema)?.content_type?.is_syntax_only() {
        return None;
    }
    let edges = subschema.edges.iter().filter(|edge| !edge.is_ignored);
    edges
        .map(|edge| edge.target)
        .find(|target| std::ptr::eq(graph.subschemas[*target].json, json))
}

/// Builds the index, or returns `None` if no `reachable` subschema has a `contentSchema` that can apply.
pub(super) fn build_index(
    documents: &[SchemaDocument],
    graph: &SchemaGraph<'_>,
    reachable: &BTreeSet<usize>,
) -> Option<SchemaDocument> {
    let mut builder = IndexBuilder::default();
    for subschema in reachable.iter().map(|index| &graph.subschemas[*index]) {
        if let Some(target) = content_schema(graph, subschema)
            && let Some(id) = content_id(subschema)
        {
            builder
                .ids
                .insert(std::ptr::from_ref(graph.subschemas[target].json), id);
        }
    }
    if builder.ids.is_empty() {
        return None;
    }
    // The root's references are relative to its `$id`, if it has one.
    builder.visit(graph.subschemas[0].base_uri.as_str(), &documents[0].json);
    for stored in &documents[1..] {
        builder.visit(&stored.uri, &stored.json);
    }
    Some(SchemaDocument {
        uri: INDEX_URI.to_owned(),
        json: json!({ "properties": builder.properties }),
    })
}

/// Walks documents to find the URI of each `contentSchema`.
#[derive(Default)]
struct IndexBuilder {
    /// The name of each `contentSchema` in the index, by its address.
    ids: BTreeMap<*const Value, String>,
    /// The pointer of the value that is being visited.
    pointer: String,
    properties: Map<String, Value>,
}

impl IndexBuilder {
    fn visit(&mut self, uri: &str, value: &Value) {
        if let Some(id) = self.ids.remove(&std::ptr::from_ref(value)) {
            let fragment = utf8_percent_encode(&self.pointer, ESCAPED_IN_POINTER);
            let reference = format!("{}#{fragment}", uri.trim_end_matches('#'));
            self.properties.insert(id, json!({ "$ref": reference }));
        }
        for (position, item) in value.as_array().into_iter().flatten().enumerate() {
            self.visit_child(uri, &position.to_string(), item);
        }
        for (name, member) in value.as_object().into_iter().flatten() {
            self.visit_child(uri, name, member);
        }
    }

    fn visit_child(&mut self, uri: &str, token: &str, child: &Value) {
        let length = self.pointer.len();
        self.pointer.push_str(&pointer_token(token));
        self.visit(uri, child);
        self.pointer.truncate(length);
    }
}
