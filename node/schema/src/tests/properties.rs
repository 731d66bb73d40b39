//! Property tests: a change is rejected for exactly the violations that exist after it and did not exist before.

use std::collections::BTreeSet;

use confman_core::digest::Digest;
use proptest::prelude::*;
use serde_json::{Map, Value, json};

use super::super::findings;
use super::{NamespaceDocument, SchemaSet, compile, key, object, schema_set};

/// Schemas without the immutable and deprecated rules, which depend on the change rather than the state.
fn schemas() -> Vec<Value> {
    vec![
        json!({ "required": ["a", "b"], "additionalProperties": { "type": "number" } }),
        json!({ "properties": { "a": { "minimum": 2 }, "b": { "enum": [1, "x", [1]] } }, "minProperties": 2 }),
        json!({ "properties": { "a": { "items": { "maximum": 1 }, "uniqueItems": true } }, "maxProperties": 2 }),
        json!({ "dependentRequired": { "a": ["c"] }, "propertyNames": { "enum": ["a", "b"] } }),
        json!({ "if": { "required": ["a"] }, "then": { "properties": { "b": { "const": 1 } } }, "else": { "required": ["c"] } }),
        json!({ "anyOf": [{ "required": ["a"] }, { "properties": { "b": { "type": "string" } }, "required": ["b"] }] }),
        json!({ "properties": { "a": { "required": ["x", "y"], "properties": { "x": { "type": "string" } } } }, "unevaluatedProperties": { "type": "string" } }),
        json!({ "additionalProperties": { "x-confman-allowed-values": { "x": "", "1": "" } } }),
    ]
}

fn values() -> impl Strategy<Value = Value> {
    let scalars = prop_oneof![
        Just(json!(null)),
        Just(json!(true)),
        (0..4).prop_map(|number| json!(number)),
        "[xy]{1,2}".prop_map(Value::from),
    ];
    scalars.prop_recursive(2, 8, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            prop::collection::btree_map("[xyz]", inner, 0..3).prop_map(|members| json!(members)),
        ]
    })
}

fn objects() -> impl Strategy<Value = Map<String, Value>> {
    prop::collection::btree_map("[abcd]", values(), 0..4).prop_map(|members| members.into_iter().collect())
}

fn identities(schema_set: &SchemaSet, schema: &Value, object: &NamespaceDocument) -> BTreeSet<Digest> {
    let schema = compile(schema).expect("accepted");
    findings::fingerprints(&schema, object, &|key| schema_set.key_rules(key)).expect("a small document")
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(256) })]

    #[test]
    fn change_is_valid_iff_no_violation_is_new(
        before in objects(),
        name in "[abcd]",
        value in prop::option::of(values()),
        schema in prop::sample::select(schemas()),
    ) {
        let schema_set = schema_set([schema.clone()]);
        let mut changed = before.clone();
        match &value {
            Some(value) => changed.insert(name.clone(), value.clone()),
            None => changed.remove(&name),
        };
        let (before, after) = (object(&Value::Object(before)), object(&Value::Object(changed)));
        let validation = schema_set.validate_change(&before, &after, &key(&name));
        let (old, new) = (identities(&schema_set, &schema, &before), identities(&schema_set, &schema, &after));
        prop_assert_eq!(validation.is_empty(), new.is_subset(&old), "{:?}", validation);
        let left = schema_set.violations(&after);
        prop_assert!(validation.iter().all(|violation| left.contains(violation)), "only violations of the new state");
        prop_assert_eq!(left.is_empty(), new.is_empty());
    }

    #[test]
    fn property_only_result_ignores_other_keys(
        before in objects(),
        name in "[abcd]",
        value in prop::option::of(values()),
        schema in prop::sample::select(vec![
            json!({ "additionalProperties": { "type": ["number", "array"] }, "properties": { "a": { "maximum": 2 } } }),
            json!({ "patternProperties": { "[ab]": { "type": "string" } }, "additionalProperties": false }),
            json!({ "propertyNames": { "enum": ["a", "b"] }, "allOf": [{ "properties": { "c": { "items": { "type": "null" } } } }] }),
        ]),
    ) {
        let schema_set = schema_set([schema]);
        prop_assert!(schema_set.is_property_only());
        let alone: Map<String, Value> = before.iter().filter(|(key, _)| **key == name).map(|(key, value)| (key.clone(), value.clone())).collect();
        let validate = |before: &Map<String, Value>| {
            let before = object(&Value::Object(before.clone()));
            let after = before.with_change(&key(&name), value.as_ref().map(super::schema_value));
            schema_set.validate_change(&before, &after, &key(&name))
        };
        prop_assert_eq!(validate(&before), validate(&alone));
    }

    #[test]
    fn valid_for_any_previous_implies_valid_change(
        before in prop::option::of(values()),
        value in prop::option::of(values()),
        (schema, is_free) in prop::sample::select(vec![
            (json!({ "properties": { "a": { "type": ["string", "number"] } } }), true),
            (json!({ "properties": { "a": { "x-confman-immutable": true } } }), false),
            (json!({ "properties": { "a": { "x-confman-deprecated": "use b" } } }), false),
            (json!({ "properties": { "a": { "x-confman-secret-ref": true } } }), false),
        ]),
    ) {
        let (schemas, key) = (schema_set([schema]), key("a"));
        let of = |value: &Option<Value>| NamespaceDocument::default().with_change(&key, value.as_ref().map(super::schema_value));
        let after = of(&value);
        let validation = schemas.validate_change(&of(&before), &after, &key);
        if schemas.is_valid_for_any_previous(&after, &key) {
            prop_assert_eq!(validation, vec![]);
        } else {
            let is_wrong = !schemas.violations(&after).is_empty();
            prop_assert!(is_wrong || !is_free, "{value:?} should be valid");
        }
    }
}
