//! Tests the allowed values and locations of the `x-confman-*` keywords, and the rules that they define.

use confman_core::schema::KeyRules;
use serde_json::{Value, json};

use super::{compile, rejection, schema_set};

fn rejection_of(schema: &Value) -> (String, String) {
    rejection(&schema.to_string())
}

fn sensitive() -> KeyRules {
    KeyRules {
        sensitive: true,
        ..KeyRules::default()
    }
}

#[test]
fn misspelt_keyword_is_rejected_at_any_location() {
    let misspelt = json!({ "x-confman-sensitiv": true });
    let cases = [
        ("/properties/a", json!({ "properties": { "a": misspelt } })),
        ("/$defs/unused", json!({ "$defs": { "unused": misspelt } })),
        (
            "/properties/a/items",
            json!({ "properties": { "a": { "items": misspelt } } }),
        ),
        ("/anyOf/0/not", json!({ "anyOf": [{ "not": misspelt }] })),
        ("", misspelt.clone()),
    ];
    for (pointer, schema) in cases {
        let (at, why) = rejection_of(&schema);
        assert_eq!(at, format!("{pointer}/x-confman-sensitiv"), "{schema}");
        assert!(
            why.contains("the supported keywords are x-confman-allowed-values"),
            "{why}"
        );
    }
    for name in [
        "X-Confman-Sensitive",
        "x_confman_sensitive",
        "x-confman",
        "x-confman-",
        "x-confmann-sensitive",
    ] {
        let (at, why) = rejection_of(&json!({ "properties": { "a": { name: true } } }));
        assert_eq!(at, format!("/properties/a/{name}"));
        assert!(why.contains("unknown keyword"), "{why}");
    }
    let (at, _) = rejection_of(&json!({ "x-confman-a/b~c": true }));
    assert_eq!(at, "/x-confman-a~1b~0c", "the pointer is escaped");
}

#[test]
fn confman_keyword_under_unknown_keyword_is_rejected() {
    let (at, why) = rejection_of(&json!({ "propertes": { "a": { "x-confman-sensitive": true } } }));
    assert_eq!(at, "/propertes/a");
    assert!(why.contains("it would be ignored"), "{why}");
    let (_, why) = rejection_of(&json!({ "x-ui": [{ "deep": { "x-confman-immutable": true } }] }));
    assert!(why.contains("it would be ignored"), "{why}");
}

#[test]
fn keyword_names_in_data_are_accepted() {
    let schema = json!({ "properties": { "x-confman-sensitive": { "const": { "x-confman-what": 1 } } }, "x-ui": { "order": 1 } });
    assert_eq!(rejection_of(&schema).1, "accepted");
}

#[test]
fn keyword_with_invalid_value_is_rejected() {
    let many: serde_json::Map<String, Value> = (0..501).map(|at| (at.to_string(), json!(""))).collect();
    let (text, choices) = ("a string of 1 to 1024 bytes", "an object of 1 to 500 values");
    let cases = [
        ("x-confman-encrypted", json!("true"), "true or false"),
        ("x-confman-sensitive", json!(1), "true or false"),
        ("x-confman-secret-ref", json!(null), "true or false"),
        ("x-confman-immutable", json!({}), "true or false"),
        ("x-confman-deprecated", json!(true), text),
        ("x-confman-deprecated", json!(""), text),
        ("x-confman-deprecated", json!("x".repeat(1025)), text),
        ("x-confman-rotation-days", json!(0), "from 1 to 36500"),
        ("x-confman-rotation-days", json!(36501), "from 1 to 36500"),
        ("x-confman-rotation-days", json!(1.5), "from 1 to 36500"),
        ("x-confman-rotation-days", json!("90"), "from 1 to 36500"),
        ("x-confman-allowed-values", json!(["a"]), choices),
        ("x-confman-allowed-values", json!({}), choices),
        ("x-confman-allowed-values", json!({ "a": 1 }), choices),
        ("x-confman-allowed-values", Value::Object(many), choices),
    ];
    for (keyword, value, expected) in cases {
        let (at, why) = rejection_of(&json!({ "properties": { "a": { keyword: value } } }));
        assert_eq!(at, format!("/properties/a/{keyword}"));
        assert!(why.starts_with(keyword) && why.contains(expected), "{keyword}: {why}");
    }
}

#[test]
fn key_rule_must_be_unconditional_and_on_key() {
    let mark = json!({ "x-confman-sensitive": true });
    let at_root = vec![mark.clone(), json!({ "allOf": [mark] })];
    let nested = vec![
        json!({ "properties": { "a": { "properties": { "b": mark } } } }),
        json!({ "properties": { "a": { "items": mark } } }),
        json!({ "propertyNames": mark }),
        json!({ "$defs": { "m": mark }, "properties": { "a": { "items": { "$ref": "#/$defs/m" } } } }),
    ];
    let conditional = vec![
        json!({ "properties": { "a": { "anyOf": [mark] } } }),
        json!({ "properties": { "a": { "if": true, "then": mark } } }),
        json!({ "if": true, "then": { "properties": { "a": mark } } }),
        json!({ "dependentSchemas": { "b": { "properties": { "a": mark } } } }),
        json!({ "unevaluatedProperties": mark }),
    ];
    for (schemas, reason) in [
        (at_root, "is at the schema's root"),
        (nested, "inside the value of a key"),
        (conditional, "under a condition"),
    ] {
        for schema in schemas {
            let (at, why) = rejection_of(&schema);
            assert!(at.ends_with("/x-confman-sensitive"), "{schema}: {at}");
            assert!(why.contains(reason), "{schema}: {why}");
        }
    }
}

#[test]
fn allowed_values_are_accepted_at_any_depth() {
    let choices = json!({ "x-confman-allowed-values": { "eu": "Frankfurt" } });
    for schema in [
        json!({ "properties": { "a": { "items": choices } } }),
        json!({ "properties": { "a": { "anyOf": [choices, { "type": "number" }] } } }),
        json!({ "if": { "properties": { "a": choices } }, "then": true }),
    ] {
        assert_eq!(rejection_of(&schema).1, "accepted", "{schema}");
    }
    let (_, why) = rejection_of(&json!({ "x-confman-allowed-values": { "eu": "Frankfurt" } }));
    assert!(why.contains("is at the schema's root"), "{why}");
}

#[test]
fn key_rules_combine_all_unconditional_subschemas() {
    let schema = json!({
        "$ref": "#/$defs/base",
        "properties": { "named": { "$ref": "#/$defs/secret", "x-confman-rotation-days": 90 } },
        "allOf": [{
            "properties": { "named": { "x-confman-rotation-days": 30 } },
            "patternProperties": { "^TOKEN_": { "x-confman-sensitive": true } },
            "additionalProperties": { "x-confman-deprecated": "use named" },
        }],
        "$defs": {
            "base": { "properties": { "fixed": { "x-confman-immutable": true } } },
            "secret": { "allOf": [{ "x-confman-encrypted": true }, { "$ref": "#ref" }] },
            "ref": { "$anchor": "ref", "x-confman-secret-ref": true },
        },
    });
    let schema = compile(&schema).expect("accepted");
    let named = KeyRules {
        encrypted: true,
        secret_ref: true,
        rotation_days: Some(30),
        ..KeyRules::default()
    };
    let other = KeyRules {
        deprecated: Some("use named".to_owned()),
        ..KeyRules::default()
    };
    assert_eq!(schema.key_rules("named"), named);
    assert_eq!(schema.key_rules("TOKEN_A"), sensitive());
    let fixed = KeyRules {
        immutable: true,
        ..other.clone()
    };
    assert_eq!(schema.key_rules("fixed"), fixed);
    assert_eq!(schema.key_rules("whatever"), other);
}

#[test]
fn rules_of_inherited_schemas_are_combined() {
    let schemas = schema_set([
        json!({ "properties": { "a": { "x-confman-sensitive": true, "x-confman-rotation-days": 10 } } }),
        json!({ "properties": { "a": { "x-confman-sensitive": false, "x-confman-rotation-days": 20 } } }),
    ]);
    let expected = KeyRules {
        rotation_days: Some(10),
        ..sensitive()
    };
    assert_eq!(schemas.key_rules("a"), expected);
    assert_eq!(schemas.key_rules("b"), KeyRules::default());
}

#[test]
fn cross_key_keywords_disable_property_only() {
    let per_key = [
        json!(true),
        json!({ "type": "object", "title": "t", "properties": { "a": { "required": ["x"] } } }),
        json!({ "additionalProperties": false, "patternProperties": { "^a": true }, "propertyNames": { "maxLength": 9 } }),
        json!({ "$ref": "#/$defs/d", "$defs": { "d": { "allOf": [{ "properties": {} }] }, "unused": { "required": ["a"] } } }),
    ];
    for schema in per_key {
        assert!(schema_set([schema.clone()]).is_property_only(), "{schema}");
    }
    let cross_key = [
        json!({ "required": ["a"] }),
        json!({ "minProperties": 1 }),
        json!({ "maxProperties": 1 }),
        json!({ "dependentRequired": { "a": ["b"] } }),
        json!({ "dependentSchemas": { "a": true } }),
        json!({ "anyOf": [true] }),
        json!({ "oneOf": [true] }),
        json!({ "not": false }),
        json!({ "if": true }),
        json!({ "const": {} }),
        json!({ "enum": [{}] }),
        json!({ "unevaluatedProperties": false }),
        json!({ "allOf": [{ "$ref": "#/$defs/d" }], "$defs": { "d": { "required": ["a"] } } }),
    ];
    for schema in cross_key {
        assert!(!schema_set([schema.clone()]).is_property_only(), "{schema}");
    }
    assert!(!schema_set([json!({ "required": ["a"] }), json!({})]).is_property_only());
    assert!(schema_set([]).is_property_only());
}
