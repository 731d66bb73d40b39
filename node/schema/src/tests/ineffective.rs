//! Tests the warnings about keywords that are misspelt, misplaced or ignored by the schema's draft.

use confman_core::cluster_version::BindingVersion;
use serde_json::{Map, Value, json};

use super::compile;

/// Each row: the draft, the schema of the key `a`, and the end of its only warning.
const WARNED: &str = r##"
2020 | {"maximun":9} | at /properties/a: "maximun" is not a keyword, so it checks nothing; write maximum
2020 | {"minimun":1} | write minimum
2020 | {"format":"datetime"} | write date-time, or remove it
2020 | {"format":"idn-hostname"} | write hostname, or remove it
2020 | {"min":1} | write minimum
2020 | {"propertes":{"b":{"type":"null"}}} | write properties
2020 | {"tpye":"string"} | write type
2020 | {"max_length":3} | write maxLength
2020 | {"minLenght":3} | write minLength
2020 | {"Required":["b"]} | write required
2020 | {"additonalPropertes":false} | write additionalProperties
2020 | {"ref":"#/definitions/port"} | write $ref
2020 | {"type":"object","host":{"type":"string"}} | put it under "properties"
2020 | {"then":{"type":"null"}} | then is ignored without "if" beside it; add that, or remove then
2020 | {"prefixItems":[true],"additionalItems":false} | this draft ignores additionalItems; use items
7 | {"$ref":"#/definitions/port","maximum":9000} | maximum is ignored next to $ref in this draft; put the $ref in allOf
7 | {"unevaluatedProperties":false} | ignores unevaluatedProperties; set $schema to draft 2019-09 or later
7 | {"dependentRequired":{"b":["c"]}} | ignores dependentRequired; set $schema to draft 2019-09 or later
7 | {"prefixItems":[{"type":"null"}]} | ignores prefixItems; set $schema to draft 2020-12 or later
7 | {"format":"uuid"} | ignores the format uuid; set $schema to draft 2019-09 or later
4 | {"const":1} | ignores const; set $schema to draft 6 or later
"##;

/// Each row: the draft, and a schema of the key `a` that deserves no warning.
const QUIET: &str = r##"
2020 | {"$ref":"#/definitions/port","maximum":9000}
2020 | {"markdownDescription":"x","enumDescriptions":["x"],"form":true,"note":"x","hidden":true,"nullable":true}
2020 | {"x-ui":{"type":"string"},"default":{"type":"string"},"example":{"type":"string"}}
2020 | {"format":"int32"}
2020 | {"properties":{"maximun":{"type":"integer"}}}
2020 | {"$ref":"#/properties/a/shared/port","shared":{"port":{"type":"integer"}}}
7 | {"$ref":"#/definitions/port","description":"x","default":1,"type":"integer","minimum":1}
7 | {"$ref":"#/definitions/port","additionalProperties":true,"required":[]}
7 | {"$defs":{"unused":{"maximun":1}},"deprecated":true}
"##;

fn messages(schema: &Value) -> Vec<String> {
    let warnings = compile(schema).expect("a schema").warnings(BindingVersion(Some(9)));
    assert!(warnings.iter().all(|warning| warning.code == "IneffectiveKeyword"));
    warnings.into_iter().map(|warning| warning.message).collect()
}

fn messages_for_key(draft: &str, key_schema: &str) -> Vec<String> {
    let key_schema: Value = serde_json::from_str(key_schema).expect("JSON");
    let mut schema = json!({
        "definitions": {"port": {"type": "integer", "minimum": 1}},
        "properties": {"a": key_schema},
    });
    if draft != "2020" {
        schema["$schema"] = json!(format!("http://json-schema.org/draft-0{draft}/schema#"));
    }
    messages(&schema)
}

#[test]
fn skipped_keyword_gets_a_warning_with_its_fix() {
    for row in WARNED.trim().lines() {
        let cells: Vec<_> = row.split(" | ").collect();
        let found = messages_for_key(cells[0], cells[1]);
        assert!(found.len() == 1 && found[0].ends_with(cells[2]), "{row}: {found:?}");
    }
}

#[test]
fn annotations_and_harmless_keywords_get_no_warning() {
    for row in QUIET.trim().lines() {
        let (draft, schema) = row.split_once(" | ").expect("two cells");
        let found = messages_for_key(draft, schema);
        assert!(found.is_empty(), "{row}: {found:?}");
    }
}

#[test]
fn root_without_properties_gets_a_warning() {
    for port in [
        json!({"type": "integer"}),
        json!({"http": {"maximum": 9}}),
        json!("integer"),
    ] {
        let found = messages(&json!({ "port": port }));
        assert_eq!(found.len(), 1, "{port}");
        assert!(
            found[0].starts_with("at the root: \"port\" is not a keyword"),
            "{found:?}"
        );
        assert!(found[0].contains("under \"properties\""), "{found:?}");
    }
}

#[test]
fn recurring_problem_takes_one_warning_and_warnings_are_limited() {
    let fifty = |schema: Value| -> Map<String, Value> {
        (0..50)
            .map(|number| (format!("k{number:02}"), schema.clone()))
            .collect()
    };

    let found = messages(&json!({"properties": fifty(json!({"maximun": 1}))}));
    assert_eq!(found.len(), 1);
    assert!(
        found[0].starts_with("at /properties/k00 and 49 more places: "),
        "{found:?}"
    );

    assert_eq!(messages(&Value::Object(fifty(json!({"type": "null"})))).len(), 10);
}
