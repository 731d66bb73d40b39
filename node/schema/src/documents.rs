//! Parses a schema and the stored schemas that it references, and builds the registry that resolves references.

use std::error::Error;

use confman_core::schema::{MAX_SCHEMA_BYTES_V2, MAX_SCHEMA_DEPTH};
use confman_core::schema_text::canonical_text;
use confman_core::value::ValueError;
use jsonschema::{Draft, ReferencingError, Registry, Retrieve, Uri};
use serde_json::Value;

use super::error::{SchemaError, SchemaErrorKind, truncate_for_error};
use super::pointer::join;

/// Base URI of the schema being compiled.
pub(super) const ROOT_URI: &str = "json-schema:///";
/// Limit on [`base_uri_bytes`] over all documents. The registry stores a full URI for each `$id` and each reference.
const MAX_BASE_URI_BYTES: usize = 16 * 1024 * 1024;

pub(super) struct SchemaDocument {
    pub(super) uri: String,
    pub(super) json: Value,
}

impl SchemaDocument {
    /// Parses `text`. Returns the document and its canonical text.
    pub(super) fn parse(uri: String, text: &str) -> Result<(Self, String), SchemaError> {
        let error_at_root = |defect| SchemaError::new("", defect);
        if text.len() > MAX_SCHEMA_BYTES_V2 {
            return Err(error_at_root(SchemaErrorKind::TooLarge { actual: text.len() }));
        }
        let canonical = canonical_text(text).map_err(|error| {
            let is_too_deep = matches!(error, ValueError::TooDeep { .. });
            error_at_root(if is_too_deep {
                SchemaErrorKind::TooDeep
            } else {
                SchemaErrorKind::Json(error)
            })
        })?;
        let json = serde_json::from_str(&canonical)
            .map_err(|error| error_at_root(SchemaErrorKind::Json(ValueError::Malformed(error.to_string()))))?;
        match find_too_deep(&json, 0) {
            Some(pointer) => Err(SchemaError::new(pointer, SchemaErrorKind::TooDeep)),
            None => Ok((Self { uri, json }, canonical)),
        }
    }

    /// Returns the document's JSON Schema draft: 2020-12, unless `$schema` names another.
    pub(super) fn draft(&self) -> Draft {
        Draft::Draft202012.detect(&self.json)
    }

    pub(super) fn remove_id(&mut self) {
        let draft = self.draft();
        if let Value::Object(members) = &mut self.json {
            members.remove(draft.id_keyword());
        }
    }
}

/// Returns the JSON pointer of the first part of `value` that is nested too deeply.
fn find_too_deep(value: &Value, depth: usize) -> Option<String> {
    if depth > MAX_SCHEMA_DEPTH {
        return Some(String::new());
    }
    let items = value.as_array().into_iter().flatten().enumerate();
    let mut in_items = items.filter_map(|(at, item)| find_too_deep(item, depth + 1).map(|rest| format!("/{at}{rest}")));
    let members = value.as_object().into_iter().flatten();
    let mut in_members =
        members.filter_map(|(name, member)| find_too_deep(member, depth + 1).map(|rest| join("", name) + &rest));
    in_items.next().or_else(|| in_members.next())
}

/// An upper bound on the bytes of the base URIs of all objects in `value`, whose own base URI has `inherited` bytes.
fn base_uri_bytes(value: &Value, inherited: usize) -> usize {
    match value {
        Value::Object(members) => {
            let ids = ["$id", "id"]
                .into_iter()
                .filter_map(|keyword| members.get(keyword)?.as_str());
            let base = inherited + ids.filter(|id| !id.starts_with('#')).map(str::len).sum::<usize>();
            let below = members.values().map(|member| base_uri_bytes(member, base));
            below.fold(base, usize::saturating_add)
        }
        Value::Array(items) => {
            let below = items.iter().map(|item| base_uri_bytes(item, inherited));
            below.fold(0, usize::saturating_add)
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => 0,
    }
}

/// A retriever that never fetches. It returns `null`, which is not a schema, so an external reference fails only where
/// it is used.
pub(super) struct OfflineRetriever;

impl Retrieve for OfflineRetriever {
    fn retrieve(&self, _: &Uri<String>) -> Result<Value, Box<dyn Error + Send + Sync>> {
        Ok(Value::Null)
    }
}

pub(super) fn build_registry(documents: &[SchemaDocument]) -> Result<Registry<'_>, SchemaError> {
    let bytes = documents.iter().map(|document| base_uri_bytes(&document.json, 0));
    if bytes.fold(0, usize::saturating_add) > MAX_BASE_URI_BYTES {
        let what = "bytes in the base URIs ($id) of all subschemas";
        return Err(SchemaError::too_many("", what, MAX_BASE_URI_BYTES));
    }
    let resources = documents
        .iter()
        .map(|document| (&document.uri, document.draft().create_resource_ref(&document.json)));
    referencing::SPECIFICATIONS
        .extend(resources)
        .and_then(|builder| {
            builder
                .retriever(OfflineRetriever)
                .retrieve_known_draft_meta_schemas(false)
                .prepare()
        })
        .map_err(|error| {
            if matches!(error, ReferencingError::UnknownSpecification { .. }) {
                return SchemaError::new("/$schema", SchemaErrorKind::Dialect);
            }
            SchemaError::new("", SchemaErrorKind::Invalid(truncate_for_error(&error.to_string())))
        })
}
