//! Tests which violations a change introduces, and their messages.

use confman_core::schema::{MAX_VIOLATIONS, TOO_MANY_VIOLATIONS_KEYWORD};
use serde_json::{Map, Value, json};

use super::{change, locations, object, schema_for_key_a, schema_set};

#[test]
fn required_keys_can_be_added_singly_but_not_deleted() {
    let both = schema_set([json!({ "required": ["a", "b"] })]);
    assert_eq!(change(&both, &json!({}), "a", Some(json!(1))), []);
    assert_eq!(change(&both, &json!({ "a": 1 }), "b", Some(json!(1))), []);
    let deleted = change(&both, &json!({ "a": 1, "b": 1 }), "a", None);
    assert_eq!(locations(&deleted), [("", "required")]);
    assert_eq!(deleted[0].message, "\"a\" is required");
    let second = change(&both, &json!({ "a": 1 }), "a", None);
    // Only the missing `a` is new; `b` was missing before.
    assert_eq!(locations(&second), [("", "required")]);
}

#[test]
fn existing_violation_does_not_block_other_changes() {
    let ports = schema_set([json!({ "additionalProperties": { "type": "number" } })]);
    let before = json!({ "old": "text", "new": 1 });
    assert_eq!(change(&ports, &before, "new", Some(json!(2))), []);
    assert_eq!(change(&ports, &before, "old", None), []);
    let violations = change(&ports, &before, "new", Some(json!("text")));
    assert_eq!(locations(&violations), [("/new", "type")]);
    let other = change(&ports, &before, "old", Some(json!("other text")));
    // A different invalid value is a new violation.
    assert_eq!(locations(&other), [("/old", "type")]);
}

#[test]
fn invalid_value_can_be_partly_repaired() {
    let parts = schema_for_key_a(
        &json!({ "required": ["x", "y"], "properties": { "n": { "type": "number" } }, "additionalProperties": false }),
    );
    let before = json!({ "a": { "n": "text", "z": 1 } });
    assert_eq!(change(&parts, &before, "a", Some(json!({ "n": 1, "z": 1 }))), []);
    assert_eq!(change(&parts, &before, "a", Some(json!({ "n": "text" }))), []);
    let worse = change(&parts, &before, "a", Some(json!({ "n": "text", "z": 1, "q": 1 })));
    assert_eq!(locations(&worse), [("/a/q", "additionalProperties")]);
}

#[test]
fn conditional_schema_reports_violation_in_other_key() {
    let tls = schema_set([json!({
        "if": { "properties": { "tls": { "const": true } }, "required": ["tls"] },
        "then": { "properties": { "port": { "const": 443 } } },
    })]);
    let violations = change(&tls, &json!({ "port": 80 }), "tls", Some(json!(true)));
    assert_eq!(locations(&violations), [("/port", "const")]);
    assert_eq!(change(&tls, &json!({ "port": 443 }), "tls", Some(json!(true))), []);
}

#[test]
fn all_inherited_schemas_apply() {
    let both = schema_set([
        json!({ "properties": { "a": { "minimum": 1 } } }),
        json!({ "properties": { "a": { "maximum": 5 } } }),
    ]);
    assert_eq!(change(&both, &json!({}), "a", Some(json!(3))), []);
    let violations = change(&both, &json!({}), "a", Some(json!(0)));
    assert_eq!(locations(&violations), [("/a", "minimum")]);
    let violations = change(&both, &json!({}), "a", Some(json!(6)));
    assert_eq!(locations(&violations), [("/a", "maximum")]);
}

/// Each row: a key's schema, an invalid value, the violation's pointer and keyword, and part of its message.
const MESSAGES: &str = r#"
{"type":"number"} | "hunter2" | /a | type | is not of type number
{"type":["number","null"]} | "hunter2" | /a | type | is not of type null or number
{"pattern":"^x"} | "hunter2" | /a | pattern | does not match "^x"
{"format":"ipv4"} | "hunter2" | /a | format | is not a valid ipv4
{"enum":["x",1]} | "hunter2" | /a | enum | is not one of ["x",1]
{"const":"x"} | "hunter2" | /a | const | is not "x"
{"maxLength":2} | "hunter2" | /a | maxLength | has more than 2 characters
{"minimum":5} | 4 | /a | minimum | is less than 5
{"exclusiveMaximum":5} | 5 | /a | exclusiveMaximum | is not less than 5
{"multipleOf":5} | 4 | /a | multipleOf | is not a multiple of 5
{"uniqueItems":true} | ["hunter2","hunter2"] | /a | uniqueItems | has an item twice
{"contains":{"const":1}} | ["hunter2"] | /a | contains | does not contain
{"minItems":2} | ["hunter2"] | /a | minItems | has fewer than 2 items
{"prefixItems":[true],"items":false} | [1,"hunter2"] | /a/1 | false | is not allowed here
{"unevaluatedItems":false} | ["hunter2"] | /a | unevaluatedItems | does not satisfy
{"not":{"type":"string"}} | "hunter2" | /a | not | excludes
{"anyOf":[{"type":"number"},false]} | "hunter2" | /a | anyOf | satisfies none of the alternatives
{"oneOf":[true,true]} | "hunter2" | /a | oneOf | satisfies several alternatives
{"properties":{"b/~":{"type":"null"}}} | {"b/~":"hunter2"} | /a/b~1~0 | type | is not of type null
{"dependentRequired":{"b":["c"]}} | {"b":"hunter2"} | /a | dependentRequired | "c" is required
{"propertyNames":{"pattern":"^x"}} | {"b":"hunter2"} | /a | propertyNames | the name "b" does not match
{"unevaluatedProperties":false} | {"b":"hunter2"} | /a/b | unevaluatedProperties | is not a property
{"additionalProperties":false} | {"b":"hunter2"} | /a/b | additionalProperties | is not a property
{"x-confman-allowed-values":{"x":""}} | "hunter2" | /a | x-confman-allowed-values | not one of the allowed values
"#;

#[test]
fn violation_has_pointer_and_keyword_but_no_value() -> Result<(), serde_json::Error> {
    for row in MESSAGES.trim().lines() {
        let cells: Vec<_> = row.split(" | ").collect();
        assert_eq!(cells.len(), 5, "{row}");
        let (pointer, keyword, message) = (cells[2], cells[3], cells[4]);
        let (schema, value): (Value, Value) = (serde_json::from_str(cells[0])?, serde_json::from_str(cells[1])?);
        let violations = change(&schema_for_key_a(&schema), &json!({}), "a", Some(value));
        assert_eq!(locations(&violations), [(pointer, keyword)], "{row}");
        let text = &violations[0].message;
        assert!(text.contains(message) && !text.contains("hunter2"), "{row}: {text}");
    }
    Ok(())
}

#[test]
fn violations_beyond_limit_are_counted() {
    let names: Vec<String> = (0..60).map(|at| format!("k{at:02}")).collect();
    let required = schema_set([json!({ "required": names })]);
    let violations = required.violations(&object(&json!({})));
    assert_eq!(violations.len(), MAX_VIOLATIONS + 1);
    assert_eq!(violations[MAX_VIOLATIONS].keyword, TOO_MANY_VIOLATIONS_KEYWORD);
    assert_eq!(violations[MAX_VIOLATIONS].message, "and 10 more");
}

#[test]
fn new_violation_is_found_among_many_old() {
    let numbers = schema_set([json!({ "additionalProperties": { "type": "number" } })]);
    let mut before: Map<String, Value> = (0..500).map(|at| (format!("k{at:03}"), json!("text"))).collect();
    before.insert("z".to_owned(), json!(1));
    let violations = change(&numbers, &Value::Object(before), "z", Some(json!("text")));
    assert_eq!(locations(&violations), [("/z", "type")]);
}

#[test]
fn overlong_message_and_pointer_are_truncated() {
    let long = "ä".repeat(2000);
    let schema = schema_for_key_a(&json!({ "properties": { long.clone(): { "const": long } } }));
    let violations = change(&schema, &json!({}), "a", Some(json!({ long: 1 })));
    assert!(violations[0].message.len() <= 512 && violations[0].message.ends_with('…'));
    assert!(violations[0].pointer.len() <= 512 && violations[0].pointer.ends_with('…'));
}

#[test]
fn each_forbidden_property_is_reported_separately() {
    let none = schema_set([json!({ "additionalProperties": false })]);
    let violations = change(&none, &json!({ "a": 1 }), "b", Some(json!(1)));
    assert_eq!(locations(&violations), [("/b", "additionalProperties")]);
    assert_eq!(change(&none, &json!({ "a": 1, "b": 1 }), "b", None), []);
}
