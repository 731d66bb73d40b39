//! The JSON Schema keywords (drafts 4 to 2020-12) that contain subschemas, and how each applies them.

use jsonschema::Draft;

/// Which part of a value a subschema applies to, relative to its parent subschema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AppliesTo<'a> {
    /// The same value, unconditionally: `allOf`, `$ref`.
    SameValue,
    /// The same value, under a condition or as an alternative: `anyOf`, `if`, `not`, …
    SameValueConditionally,
    Property(&'a str),
    /// The properties whose names match the pattern: `patternProperties`.
    MatchingProperties(&'a str),
    /// The properties that neither `properties` nor `patternProperties` cover: `additionalProperties`.
    AdditionalProperties,
    /// The members that no other keyword evaluated: `unevaluatedProperties`, `unevaluatedItems`.
    Unevaluated,
    /// The names of an object's properties: `propertyNames`.
    PropertyNames,
    Item(usize),
    /// Any item of an array: `items`, `contains`.
    Items,
}

impl AppliesTo<'_> {
    /// Returns true if the subschema validates the same value as its parent.
    pub(super) fn is_in_place(self) -> bool {
        matches!(self, Self::SameValue | Self::SameValueConditionally)
    }
}

/// How a keyword contains its subschemas, and what each one applies to.
#[derive(Clone, Copy)]
pub(super) enum Applicator {
    One(AppliesTo<'static>),
    /// An array of schemas, by position.
    List(fn(usize) -> AppliesTo<'static>),
    /// An object of schemas, by name. The function returns `None` for schemas that apply only by reference, as in
    /// `$defs`.
    Map(fn(&str) -> Option<AppliesTo<'_>>),
}

/// Returns how `keyword` contains subschemas, and the first draft in which the validator reads it. Returns `None` for a
/// keyword without subschemas.
pub(super) fn lookup_applicator(keyword: &str, is_array: bool) -> Option<(Applicator, Draft)> {
    use Applicator::{List, Map, One};
    use Draft::{Draft4, Draft6, Draft7, Draft201909, Draft202012};
    Some(match keyword {
        "allOf" => (List(|_| AppliesTo::SameValue), Draft4),
        "anyOf" | "oneOf" => (List(|_| AppliesTo::SameValueConditionally), Draft4),
        "not" => (One(AppliesTo::SameValueConditionally), Draft4),
        "if" | "then" | "else" => (One(AppliesTo::SameValueConditionally), Draft7),
        "dependencies" => (Map(|_| Some(AppliesTo::SameValueConditionally)), Draft4),
        "dependentSchemas" => (Map(|_| Some(AppliesTo::SameValueConditionally)), Draft201909),
        "properties" => (Map(|name| Some(AppliesTo::Property(name))), Draft4),
        "patternProperties" => (Map(|pattern| Some(AppliesTo::MatchingProperties(pattern))), Draft4),
        "additionalProperties" => (One(AppliesTo::AdditionalProperties), Draft4),
        "unevaluatedProperties" | "unevaluatedItems" => (One(AppliesTo::Unevaluated), Draft201909),
        "propertyNames" => (One(AppliesTo::PropertyNames), Draft6),
        "prefixItems" => (List(AppliesTo::Item), Draft202012),
        "items" if is_array => (List(AppliesTo::Item), Draft4),
        "items" | "additionalItems" => (One(AppliesTo::Items), Draft4),
        "contains" => (One(AppliesTo::Items), Draft6),
        "contentSchema" => (One(AppliesTo::Items), Draft201909),
        "$defs" | "definitions" => (Map(|_| None), Draft4),
        _ => return None,
    })
}

/// An internal keyword that enforces its subschema's `contentEncoding`, `contentMediaType` and `contentSchema`.
pub(super) const CONTENT_KEYWORD: &str = "\0x-confman-content";

/// Keywords whose values are plain data or names, so nothing inside them is a keyword.
pub(super) const DATA_KEYWORDS: [&str; 5] = ["const", "default", "dependentRequired", "enum", "examples"];

/// Keywords that, at the schema root, may need more than one key to evaluate.
pub(super) const CROSS_KEY_KEYWORDS: [&str; 13] = [
    "anyOf",
    "const",
    "dependencies",
    "dependentRequired",
    "dependentSchemas",
    "enum",
    "if",
    "maxProperties",
    "minProperties",
    "not",
    "oneOf",
    "required",
    "unevaluatedProperties",
];

/// The keywords about a whole namespace that say nothing about a key which they do not name.
const NAMING_KEYWORDS: [&str; 11] = [
    "$comment",
    "$defs",
    "$id",
    "$ref",
    "$schema",
    "allOf",
    "definitions",
    "description",
    "properties",
    "required",
    "title",
];

/// Whether the `subschema` of a whole namespace concerns only the keys that it names.
pub(super) fn names_all_its_keys(subschema: &serde_json::Value) -> bool {
    let is_harmless = |(keyword, value): (&String, &serde_json::Value)| match keyword.as_str() {
        "type" => value == "object",
        "additionalProperties" => value == true,
        other => NAMING_KEYWORDS.contains(&other),
    };
    subschema
        .as_object()
        .is_some_and(|members| members.iter().all(is_harmless))
}
