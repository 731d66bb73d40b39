//! The keywords of JSON Schema, drafts 4 to 2020-12, that hold subschemas, and how they apply them.

use jsonschema::Draft;

/// How one subschema applies another, seen from the value that the first one judges.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Applies<'a> {
    /// To the same value: `allOf`, `$ref`.
    Always,
    /// To the same value, under a condition or as an alternative: `anyOf`, `if`, `not`, …
    Sometimes,
    /// To one property.
    Property(&'a str),
    /// To the properties whose names match: `patternProperties`.
    Matching(&'a str),
    /// To the properties that neither `properties` nor `patternProperties` name.
    Additional,
    /// To what no other keyword looked at: `unevaluatedProperties`, `unevaluatedItems`.
    Unevaluated,
    /// To the names of properties.
    Names,
    /// To one item.
    Item(usize),
    /// To items: `items`, `contains`.
    Items,
}

impl Applies<'_> {
    /// True where the same value is judged.
    pub(super) fn is_in_place(self) -> bool {
        matches!(self, Self::Always | Self::Sometimes)
    }
}

/// Where a keyword holds subschemas, and what each one applies to.
#[derive(Clone, Copy)]
pub(super) enum Applicator {
    /// The value is a schema.
    One(Applies<'static>),
    /// An array of schemas, by position.
    List(fn(usize) -> Applies<'static>),
    /// An object of schemas, by name; none where they apply only by reference.
    Map(fn(&str) -> Option<Applies<'_>>),
}

/// How `keyword` holds subschemas, and the first draft in which the validator reads it; none if it holds none.
pub(super) fn applicator(keyword: &str, is_array: bool) -> Option<(Applicator, Draft)> {
    use Applicator::{List, Map, One};
    use Draft::{Draft4, Draft6, Draft7, Draft201909, Draft202012};
    Some(match keyword {
        "allOf" => (List(|_| Applies::Always), Draft4),
        "anyOf" | "oneOf" => (List(|_| Applies::Sometimes), Draft4),
        "not" => (One(Applies::Sometimes), Draft4),
        "if" | "then" | "else" => (One(Applies::Sometimes), Draft7),
        "dependencies" => (Map(|_| Some(Applies::Sometimes)), Draft4),
        "dependentSchemas" => (Map(|_| Some(Applies::Sometimes)), Draft201909),
        "properties" => (Map(|name| Some(Applies::Property(name))), Draft4),
        "patternProperties" => (Map(|pattern| Some(Applies::Matching(pattern))), Draft4),
        "additionalProperties" => (One(Applies::Additional), Draft4),
        "unevaluatedProperties" | "unevaluatedItems" => (One(Applies::Unevaluated), Draft201909),
        "propertyNames" => (One(Applies::Names), Draft6),
        "prefixItems" => (List(Applies::Item), Draft202012),
        "items" if is_array => (List(Applies::Item), Draft4),
        "items" | "additionalItems" => (One(Applies::Items), Draft4),
        "contains" => (One(Applies::Items), Draft6),
        "contentSchema" => (One(Applies::Items), Draft201909),
        "$defs" | "definitions" => (Map(|_| None), Draft4),
        _ => return None,
    })
}

/// Keywords whose values are data or names, where anything may look like a keyword.
pub(super) const DATA_KEYWORDS: [&str; 5] = ["const", "default", "dependentRequired", "enum", "examples"];

/// Keywords of the namespace as a whole that may need more than one key to judge.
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
