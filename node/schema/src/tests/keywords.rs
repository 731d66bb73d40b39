//! Tests how the `x-confman-*` keywords affect changes, and that violations do not leak secrets.

use std::collections::BTreeMap;

use serde_json::json;

use super::{
    NamespaceDocument, SchemaValue, change, key, locations, object, schema_for_key_a, schema_set, schema_value,
};

#[test]
fn allowed_values_are_enforced_at_any_depth() {
    let regions = json!({ "x-confman-allowed-values": { "eu": "Frankfurt", "1": "one", "true": "yes" } });
    let schema = json!({
        "properties": { "a": { "$ref": "#/$defs/region" }, "list": { "items": { "$ref": "#r" } } },
        "$defs": { "region": { "$anchor": "r", "allOf": [regions] } },
    });
    let regions = schema_set([schema]);
    for allowed in [json!("eu"), json!(1), json!("1"), json!(true)] {
        assert_eq!(change(&regions, &json!({}), "a", Some(allowed)), []);
    }
    let tiny = schema_for_key_a(&json!({ "x-confman-allowed-values": { "0.000001": "as it is shown" } }));
    assert_eq!(change(&tiny, &json!({}), "a", Some(json!(0.000_001))), []);
    let described = [("eu", "Frankfurt"), ("1", "one"), ("true", "yes")];
    let described = BTreeMap::from(described.map(|(value, text)| (value.to_owned(), text.to_owned())));
    for rejected in [json!("us"), json!(2), json!(null), json!({ "eu": 1 })] {
        let violations = change(&regions, &json!({}), "a", Some(rejected));
        assert_eq!(locations(&violations), [("/a", "x-confman-allowed-values")]);
        assert_eq!(violations[0].choices, described);
    }
    let nested = change(&regions, &json!({}), "list", Some(json!(["eu", "us"])));
    assert_eq!(locations(&nested), [("/list/1", "x-confman-allowed-values")]);
    assert_eq!(nested[0].choices, described);
}

#[test]
fn immutable_key_is_set_only_once() {
    let fixed = schema_for_key_a(&json!({ "x-confman-immutable": true }));
    assert_eq!(change(&fixed, &json!({}), "a", Some(json!(1))), []);
    assert_eq!(change(&fixed, &json!({ "a": 1 }), "a", Some(json!(1))), []);
    let violations = change(&fixed, &json!({ "a": 1 }), "a", Some(json!(2)));
    assert_eq!(locations(&violations), [("/a", "x-confman-immutable")]);
    let violations = change(&fixed, &json!({ "a": 1 }), "a", None);
    assert_eq!(locations(&violations), [("/a", "x-confman-immutable")]);
    let before = object(&json!({ "a": "env://A" }));
    let after = before.with_change(&key("a"), Some(SchemaValue::from_secret_ref("env://A")));
    let violations = fixed.validate_change(&before, &after, &key("a"));
    assert_eq!(violations.len(), 1, "a reference differs from its text");
}

#[test]
fn deprecated_key_rejects_writes_but_allows_deletion() {
    let old = schema_for_key_a(&json!({ "x-confman-deprecated": "use b" }));
    let violations = change(&old, &json!({}), "a", Some(json!(1)));
    assert_eq!(locations(&violations), [("/a", "x-confman-deprecated")]);
    assert!(violations[0].message.ends_with("use b"));
    assert_eq!(change(&old, &json!({ "a": 1 }), "a", Some(json!(2))).len(), 1);
    assert_eq!(change(&old, &json!({ "a": 1 }), "a", None), []);
    assert_eq!(change(&old, &json!({ "a": 1 }), "b", Some(json!(1))), []);
}

#[test]
fn secret_ref_key_accepts_only_references() {
    let schema = json!({ "type": "string", "minLength": 100, "x-confman-secret-ref": true });
    let secret = schema_for_key_a(&schema);
    let validate = |value: SchemaValue| {
        let before = NamespaceDocument::default();
        secret.validate_change(&before, &before.with_change(&key("a"), Some(value)), &key("a"))
    };
    assert_eq!(validate(SchemaValue::from_secret_ref("vault://a/b")), []);
    let violations = validate(schema_value(&json!("x".repeat(100))));
    assert_eq!(locations(&violations), [("/a", "x-confman-secret-ref")]);
    let plain = validate(schema_value(&json!("vault://a/b")));
    let expected = [("/a", "minLength"), ("/a", "x-confman-secret-ref")];
    assert_eq!(locations(&plain), expected, "text is not a reference");
    let violations = validate(SchemaValue::encrypted_placeholder("sha256:1"));
    assert_eq!(locations(&violations), [("/a", "x-confman-secret-ref")]);
}

#[test]
fn placeholders_of_encrypted_key_skip_shape_checks() {
    let encrypted = schema_set([json!({
        "properties": { "a": { "type": "number", "x-confman-encrypted": true }, "plain": { "type": "number" }, "never": false },
        "required": ["a"],
    })]);
    let validate = |name: &str, value: SchemaValue| {
        let before = NamespaceDocument::default();
        encrypted.validate_change(&before, &before.with_change(&key(name), Some(value)), &key(name))
    };
    assert_eq!(validate("a", SchemaValue::from_secret_ref("env://A")), []);
    assert_eq!(validate("a", SchemaValue::encrypted_placeholder("sha256:1")), []);
    assert_eq!(validate("a", schema_value(&json!(5))), []);
    // A value is validated before it is encrypted.
    let violations = validate("a", schema_value(&json!("five")));
    assert_eq!(locations(&violations), [("/a", "type")]);
    let violations = validate("plain", SchemaValue::from_secret_ref("env://A"));
    assert_eq!(locations(&violations), [("/plain", "type")]);
    let violations = validate("never", SchemaValue::from_secret_ref("env://A"));
    assert_eq!(locations(&violations), [("/never", "false")]);
}

#[test]
fn violations_of_hidden_keys_reveal_no_contents() {
    for mark in ["x-confman-sensitive", "x-confman-encrypted"] {
        let marked = json!({ "properties": { "a": { mark: true } } });
        let shape = json!({ "properties": { "a": { "additionalProperties": false, "properties": { "b": { "const": "right" } } } } });
        let value = json!({ "hunter2": 1, "b": "hunter3" });
        let violations = change(&schema_set([marked, shape]), &json!({}), "a", Some(value));
        let expected = [("/a", "additionalProperties"), ("/a", "const")];
        assert_eq!(locations(&violations), expected);
        let text = format!("{violations:?}");
        assert!(!text.contains("hunter") && !text.contains("right"), "{text}");
    }
}
