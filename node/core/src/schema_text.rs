//! The text of a schema: its canonical form, and the stored schemas that it refers to.

use std::collections::BTreeMap;

use crate::canonical_json;
use crate::ids::NamespacePath;
use crate::json::{Json, JsonNode};
use crate::namespace::SchemaReference;
use crate::outcome::Rejection;
use crate::schema::{MAX_REFERENCED_SCHEMAS, MAX_SCHEMA_BYTES_V2};
use crate::value::ValueError;

pub type StoredSchemaTexts = BTreeMap<SchemaReference, String>;

/// Returns the canonical JSON of a schema. Unlike a value, a schema may start with a byte-order mark and contain any
/// finite number: 64-bit integers keep their digits, and other numbers become the nearest double.
pub fn canonical_text(text: &str) -> Result<String, ValueError> {
    Ok(canonical_json::canonicalize_schema(without_bom(text))?)
}

/// Returns whether release 0.1.0 can read `text` as JSON: it has no byte-order mark, and no number that a double would
/// round.
pub fn is_exact_json(text: &str) -> bool {
    canonical_json::has_exact_canonical_form(text)
}

fn without_bom(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text)
}

impl SchemaReference {
    /// The URI of this revision in a `$ref`, such as `confman:/shared/types?revision=3`.
    pub fn uri(&self) -> String {
        format!("confman:{}?revision={}", self.path, self.revision)
    }

    /// The inverse of [`Self::uri`]; a fragment is ignored.
    pub fn from_uri(uri: &str) -> Option<Self> {
        let uri = uri.split_once('#').map_or(uri, |(document, _)| document);
        let (path, revision) = uri.strip_prefix("confman:")?.split_once("?revision=")?;
        let reference = Self {
            path: NamespacePath::parse(path).ok()?,
            revision: revision.parse().ok()?,
        };
        (reference.uri() == uri).then_some(reference)
    }
}

/// Loads the stored schemas that `text` refers to, directly or indirectly. `read` returns `None` for a schema that is
/// missing or hidden from the caller.
///
/// # Errors
/// The outer error comes from `read`. The inner one names a missing schema or an exceeded limit.
pub fn load_referenced<E>(
    text: &str,
    mut read: impl FnMut(&SchemaReference) -> Result<Option<String>, E>,
) -> Result<Result<StoredSchemaTexts, Rejection>, E> {
    let (mut found, mut bytes) = (StoredSchemaTexts::new(), 0);
    let mut pending = find_references(text);
    while let Some(reference) = pending.pop() {
        if found.contains_key(&reference) {
            continue;
        }
        let Some(text) = read(&reference)? else {
            let SchemaReference { path, revision } = reference;
            return Ok(Err(Rejection::SchemaNotFound { path, revision }));
        };
        bytes += text.len();
        if found.len() == MAX_REFERENCED_SCHEMAS || bytes > MAX_SCHEMA_BYTES_V2 {
            return Ok(Err(Rejection::InvalidField {
                field: "schema".to_owned(),
                detail: format!(
                    "it may refer to at most {MAX_REFERENCED_SCHEMAS} stored schemas of {MAX_SCHEMA_BYTES_V2} bytes in all"
                ),
            }));
        }
        pending.extend(find_references(&text));
        found.insert(reference, text);
    }
    Ok(Ok(found))
}

/// Every stored schema that a `$ref` or `$dynamicRef` anywhere in `text` names.
pub fn find_references(text: &str) -> Vec<SchemaReference> {
    // Most schemas have no such reference, and need no parsing. Only a Unicode escape could hide the scheme.
    if !text.contains("confman:") && !text.contains("\\u") {
        return Vec::new();
    }
    let document = Json::parse(without_bom(text));
    let mut found = Vec::new();
    let mut pending: Vec<&Json<'_>> = document.iter().collect();
    while let Some(json) = pending.pop() {
        match &json.node {
            JsonNode::Plain | JsonNode::Text(_) => {}
            JsonNode::Array(items) => pending.extend(items),
            JsonNode::Object(members) => {
                for (name, member) in members {
                    if let ("$ref" | "$dynamicRef", JsonNode::Text(uri)) = (name.as_ref(), &member.node) {
                        found.extend(SchemaReference::from_uri(uri));
                    }
                    pending.push(member);
                }
            }
        }
    }
    found
}
