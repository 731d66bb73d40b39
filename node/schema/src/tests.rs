//! Tests of schema compilation and validation, and their shared helpers.

mod cache;
mod changes;
mod content;
mod drafts;
mod hostile;
mod ineffective;
mod keywords;
mod properties;
mod public;
mod reach;
mod released;
mod rules;
mod settings;
mod spellings;
mod verdicts;

use std::sync::Arc;

use confman_core::ids::ConfigKey;
use confman_core::schema::Violation;
use confman_core::value::ConfigValue;
use serde_json::{Value, json};

use super::{CompiledSchema, NamespaceDocument, SchemaError, SchemaSet, SchemaValue};

fn compile(schema: &Value) -> Result<CompiledSchema, SchemaError> {
    CompiledSchema::compile(&schema.to_string())
}

/// Returns the pointer and reason of the rejection, or "accepted" as the reason if `text` compiles.
fn rejection(text: &str) -> (String, String) {
    match CompiledSchema::compile(text) {
        Ok(_) => (String::new(), "accepted".to_owned()),
        Err(error) => (error.pointer.clone(), error.defect.to_string()),
    }
}

#[expect(clippy::needless_pass_by_value, reason = "tests pass schema literals inline")]
fn schema_set<const N: usize>(schemas: [Value; N]) -> SchemaSet {
    let compiled = schemas.iter().map(|schema| compile(schema).expect("a valid schema"));
    SchemaSet::new(compiled.map(Arc::new).collect())
}

fn key(text: &str) -> ConfigKey {
    ConfigKey::parse(text).expect("a key")
}

fn schema_value(json: &Value) -> SchemaValue {
    SchemaValue::from_value(&ConfigValue::from_json_text(&json.to_string()).expect("a value"))
}

fn object(json: &Value) -> NamespaceDocument {
    let members = json.as_object().expect("an object");
    members
        .iter()
        .map(|(name, value)| (key(name), schema_value(value)))
        .collect()
}

/// Pointer and keyword of each violation.
fn locations(violations: &[Violation]) -> Vec<(&str, &str)> {
    violations
        .iter()
        .map(|violation| (violation.pointer.as_str(), violation.keyword.as_str()))
        .collect()
}

/// A `value` of `None` deletes the key.
#[expect(clippy::needless_pass_by_value, reason = "tests pass value literals inline")]
fn change(schema_set: &SchemaSet, before: &Value, name: &str, value: Option<Value>) -> Vec<Violation> {
    let before = object(before);
    let after = before.with_change(&key(name), value.as_ref().map(schema_value));
    schema_set.validate_change(&before, &after, &key(name))
}

fn schema_for_key_a(schema: &Value) -> SchemaSet {
    schema_set([json!({ "properties": { "a": schema } })])
}
