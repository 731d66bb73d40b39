//! The standard keywords that check a value, and the kind of argument that each takes.

use serde_json::Value;

const TYPE_NAMES: [&str; 7] = ["array", "boolean", "integer", "null", "number", "object", "string"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Argument {
    Any,
    Flag,
    List,
    Map,
    Number,
    Reference,
    Schema,
    Text,
    Types,
}

pub(super) const CHECKS: [(&str, Argument); 46] = [
    ("$dynamicRef", Argument::Reference),
    ("$recursiveRef", Argument::Reference),
    ("$ref", Argument::Reference),
    ("additionalItems", Argument::Schema),
    ("additionalProperties", Argument::Schema),
    ("allOf", Argument::List),
    ("anyOf", Argument::List),
    ("const", Argument::Any),
    ("contains", Argument::Schema),
    ("contentEncoding", Argument::Text),
    ("contentMediaType", Argument::Text),
    ("contentSchema", Argument::Schema),
    ("dependencies", Argument::Map),
    ("dependentRequired", Argument::Map),
    ("dependentSchemas", Argument::Map),
    ("else", Argument::Schema),
    ("enum", Argument::List),
    ("exclusiveMaximum", Argument::Number),
    ("exclusiveMinimum", Argument::Number),
    ("format", Argument::Text),
    ("if", Argument::Schema),
    ("items", Argument::Schema),
    ("maxContains", Argument::Number),
    ("maxItems", Argument::Number),
    ("maxLength", Argument::Number),
    ("maxProperties", Argument::Number),
    ("maximum", Argument::Number),
    ("minContains", Argument::Number),
    ("minItems", Argument::Number),
    ("minLength", Argument::Number),
    ("minProperties", Argument::Number),
    ("minimum", Argument::Number),
    ("multipleOf", Argument::Number),
    ("not", Argument::Schema),
    ("oneOf", Argument::List),
    ("pattern", Argument::Text),
    ("patternProperties", Argument::Map),
    ("prefixItems", Argument::List),
    ("properties", Argument::Map),
    ("propertyNames", Argument::Schema),
    ("required", Argument::List),
    ("then", Argument::Schema),
    ("type", Argument::Types),
    ("unevaluatedItems", Argument::Schema),
    ("unevaluatedProperties", Argument::Schema),
    ("uniqueItems", Argument::Flag),
];

impl Argument {
    /// Returns `None` unless `keyword` is a standard keyword that checks a value.
    pub(super) fn of(keyword: &str) -> Option<Self> {
        let found = CHECKS.iter().find(|(name, _)| *name == keyword);
        found.map(|(_, argument)| *argument)
    }

    /// Returns whether `value` looks like an argument of this kind.
    pub(super) fn fits(self, value: &Value) -> bool {
        match (self, value) {
            (Self::Any, _)
            | (Self::Flag, Value::Bool(_))
            | (Self::List, Value::Array(_))
            | (Self::Map | Self::Schema, Value::Object(_))
            | (Self::Number, Value::Number(_))
            | (Self::Schema, Value::Bool(false))
            | (Self::Text, Value::String(_)) => true,
            (Self::Reference, Value::String(target)) => target.contains('#') || target.starts_with("confman:"),
            (Self::Types, Value::Array(names)) => !names.is_empty() && names.iter().all(is_type_name),
            (Self::Types, name) => is_type_name(name),
            _ => false,
        }
    }
}

pub(super) fn is_type_name(value: &Value) -> bool {
    value.as_str().is_some_and(|name| TYPE_NAMES.contains(&name))
}
