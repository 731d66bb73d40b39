//! Finds standard keywords that the validator skips, because of the schema's draft or of the keywords beside them.

use std::iter::successors;

use jsonschema::Draft;
use serde_json::Value;

use super::checks::Argument;
use crate::analysis::unconditional_targets;
use crate::subschemas::{SchemaGraph, Subschema};

/// Keywords that have no effect without another one beside them.
const COMPANIONS: [(&str, &str); 4] = [
    ("else", "if"),
    ("maxContains", "contains"),
    ("minContains", "contains"),
    ("then", "if"),
];
/// If the target of a `$ref` has one of these, a `type` beside the `$ref` is taken to repeat it.
const TYPING_KEYWORDS: [&str; 7] = ["anyOf", "const", "enum", "items", "oneOf", "properties", "type"];
/// The drafts that added keywords or formats, oldest first.
const LATER_DRAFTS: [(Draft, &str); 4] = [
    (Draft::Draft6, "6"),
    (Draft::Draft7, "7"),
    (Draft::Draft201909, "2019-09"),
    (Draft::Draft202012, "2020-12"),
];

/// Says why the standard `keyword` of the subschema at `index` is skipped, unless that makes no difference.
pub(super) fn describe(graph: &SchemaGraph<'_>, index: usize, keyword: &str, value: &Value) -> Option<String> {
    // The content keywords have warnings of their own.
    if keyword == "$ref" || keyword.starts_with("content") || allows_everything(keyword, value) {
        return None;
    }

    let subschema = &graph.subschemas[index];
    if subschema.ref_overrides_siblings() {
        return (!repeats_target(graph, index, keyword, value))
            .then(|| format!("{keyword} is ignored next to $ref in this draft; put the $ref in allOf"));
    }
    describe_other_draft(subschema, keyword, value).or_else(|| describe_missing_companion(subschema, keyword))
}

/// Returns whether the keyword would accept every value even if it applied.
fn allows_everything(keyword: &str, value: &Value) -> bool {
    match (keyword, value) {
        ("const" | "contains" | "enum" | "not", _) => false,
        ("minItems" | "minLength" | "minProperties", _) => value.as_u64() == Some(0),
        ("uniqueItems", Value::Bool(is_required)) => !is_required,
        (_, Value::Bool(is_allowed)) => *is_allowed && Argument::of(keyword) == Some(Argument::Schema),
        (_, Value::Array(items)) => items.is_empty(),
        (_, Value::Object(members)) => members.is_empty(),
        _ => false,
    }
}

/// Returns whether the target of the `$ref` at `index` already checks what `keyword` would.
fn repeats_target(graph: &SchemaGraph<'_>, index: usize, keyword: &str, value: &Value) -> bool {
    // The graph has no cycle on one value, and such chains are short.
    let chain = successors(Some(index), |from| unconditional_targets(graph, *from).next());
    let targets = chain.skip(1).map(|target| &graph.subschemas[target]);
    let mut effective = targets.filter(|target| !target.ref_overrides_siblings());
    effective.any(|target| {
        let has_type = TYPING_KEYWORDS.iter().any(|typing| target.json.get(*typing).is_some());
        target.json.get(keyword) == Some(value) || (keyword == "type" && has_type)
    })
}

fn describe_other_draft(subschema: &Subschema<'_>, keyword: &str, value: &Value) -> Option<String> {
    let draft = subschema.draft;
    if draft == Draft::Draft202012 {
        let replacement = match keyword {
            "$recursiveRef" => "$dynamicRef",
            "additionalItems" if subschema.json.get("prefixItems").is_some() => "items",
            _ => return None,
        };
        return Some(format!("this draft ignores {keyword}; use {replacement}"));
    }

    if keyword == "format" {
        let format = value.as_str()?;
        let since = first_draft_of_format(format).filter(|since| draft < *since)?;
        let (_, name) = LATER_DRAFTS.iter().find(|(later, _)| *later == since)?;
        return Some(format!(
            "this draft ignores the format {format}; set $schema to draft {name} or later"
        ));
    }

    if draft.is_known_keyword(keyword) {
        return None;
    }
    let (_, name) = LATER_DRAFTS.iter().find(|(later, _)| later.is_known_keyword(keyword))?;
    Some(format!(
        "this draft ignores {keyword}; set $schema to draft {name} or later"
    ))
}

/// Returns the first draft in which the validator checks `format`, if that is not the oldest.
fn first_draft_of_format(format: &str) -> Option<Draft> {
    match format {
        "json-pointer" | "uri-reference" | "uri-template" => Some(Draft::Draft6),
        "iri" | "iri-reference" | "relative-json-pointer" => Some(Draft::Draft7),
        "duration" | "uuid" => Some(Draft::Draft201909),
        _ => None,
    }
}

fn describe_missing_companion(subschema: &Subschema<'_>, keyword: &str) -> Option<String> {
    let (_, companion) = COMPANIONS.iter().find(|(dependent, _)| *dependent == keyword)?;
    let is_missing = subschema.json.get(*companion).is_none();
    is_missing.then(|| format!("{keyword} is ignored without \"{companion}\" beside it; add that, or remove {keyword}"))
}
