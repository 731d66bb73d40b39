//! Tests that invalid or hostile schemas are rejected with a location and reason, and that hostile values stay cheap.

use confman_core::schema::{MAX_SCHEMA_BYTES_V2, Violation};
use serde_json::{Map, Value, json};

use super::{SchemaSet, compile, key, locations, object, rejection, schema_set};

fn key_schema(schema: &Value) -> Value {
    json!({ "properties": { "a": schema } })
}

/// Builds a schema in which each definition applies the next one twice. `link` wraps each reference.
fn exponential_schema(levels: usize, link: fn(Value) -> Value) -> Value {
    let reference = |level: usize| json!({ "$ref": format!("#/$defs/d{level}") });
    let mut definitions: Map<String, Value> = (0..levels)
        .map(|level| {
            let twice = json!({ "allOf": [link(reference(level + 1)), link(reference(level + 1))] });
            (format!("d{level}"), twice)
        })
        .collect();
    definitions.insert(format!("d{levels}"), json!({ "type": "string" }));
    json!({ "$defs": definitions, "properties": { "a": reference(0) } })
}

fn validate_new_key(schema_set: &SchemaSet, value: &Value) -> Vec<Violation> {
    schema_set.validate_change(&object(&json!({})), &object(&json!({ "a": value })), &key("a"))
}

fn nested(levels: usize) -> Value {
    (0..levels).fold(json!({}), |inner, _| json!({ "not": inner }))
}

/// Each row: a schema, the pointer of the error (`top` for the root), and part of the reason.
const REJECTED_CASES: &str = r##"
{ | top | not valid JSON
[] | top | must be an object, true or false
{"type":"object","type":"string"} | top | "type" appears twice
{"$ref":"https://example.com/a.json"} | /$ref | points outside the document
{"$ref":"file:///etc/passwd"} | /$ref | nothing is fetched
{"$ref":"other.json#/a"} | /$ref | points outside the document
{"$id":"https://example.com/a","$ref":"https://example.com/a"} | top | recurses infinitely
{"$ref":"a","$defs":{"x":{"$id":"a"},"y":{"$id":"a","type":"null"}}} | /$ref | ambiguous
{"$schema":"http://json-schema.org/draft-03/schema#"} | /$schema | draft 4, 6, 7
{"$schema":"https://json-schema.org/draft/2019-09/schema","anyOf":[{"$recursiveRef":"#"}]} | top | recurses infinitely
{"maximum":1e400} | top | 1e400
{"title":"t","$ref":"#/title"} | /$ref | does not resolve to a schema
{"$ref":""} | /$ref | is empty
{"$dynamicRef":"http://169.254.169.254/#x"} | /$dynamicRef | points outside the document
{"$ref":"#/$defs/none"} | /$ref | does not resolve to a schema
{"$ref":"#none"} | /$ref | does not resolve to a schema
{"$ref":"#/%zz"} | /$ref | does not resolve to a schema
{"$ref":"#"} | top | recurses infinitely
{"$defs":{"a":{"$ref":"#/$defs/b"},"b":{"allOf":[{"$ref":"#/$defs/a"}]}}} | /$defs/a | recurses infinitely
{"$dynamicAnchor":"top","not":{"$dynamicRef":"#top"}} | top | recurses infinitely
{"properties":{"a":{"pattern":"(?=a)b"}}} | /properties/a/pattern | no look-around
{"properties":{"a":{"pattern":"(a)\\1"}}} | /properties/a/pattern | no back-references
{"properties":{"a":{"pattern":"("}}} | /properties/a/pattern | is refused
{"properties":{"a":{"pattern":"(\\pL{100}){1000}"}}} | /properties/a/pattern | too large when compiled
{"patternProperties":{"(?!a)":true}} | /patternProperties/(?!a) | no look-around
{"properties":{"a":{"type":"text"}}} | /properties/a/type | type must be array, boolean, integer
{"properties":{"a":{"type":["string","int"]}}} | /properties/a/type | type must be array, boolean, integer
{"properties":{"a":{"minLength":-1}}} | /properties/a/minLength | minimum of 0
{"properties":[]} | /properties | "object"
{"allOf":{}} | /allOf | "array"
{"items":[true]} | /items | set $schema
"##;

#[test]
fn hostile_schemas_are_rejected_with_pointer_and_reason() {
    for row in REJECTED_CASES.trim().lines() {
        let cells: Vec<_> = row.split(" | ").collect();
        assert_eq!(cells.len(), 3, "{row}");
        let (at, why) = rejection(cells[0]);
        assert!(why.contains(cells[2]), "{row}: {why}");
        assert_eq!(at, cells[1].replace("top", ""), "{row}: {why}");
    }
}

#[test]
fn schema_over_limit_is_rejected_naming_limit() {
    let patterns: Map<String, Value> = (0..501).map(|at| (format!("^k{at:03}$"), json!(true))).collect();
    let deepest = "/not".repeat(33);
    let numbered =
        |value: Value| -> Map<String, Value> { (0..700).map(|at| (at.to_string(), value.clone())).collect() };
    let cases = [
        (
            json!({ "title": "x".repeat(MAX_SCHEMA_BYTES_V2) }),
            "",
            "the limit is 1048576",
        ),
        (nested(33), &deepest, "deeper than 32 levels"),
        (nested(65), "", "deeper than 32 levels"),
        (
            json!({ "anyOf": vec![true; 50_000] }),
            "/anyOf/49999",
            "more than 50000 subschemas",
        ),
        (
            json!({ "patternProperties": patterns }),
            "",
            "more than 500 different regular expressions",
        ),
        (
            key_schema(&json!({ "properties": { "x".repeat(10_000): { "anyOf": vec![true; 2000] } } })),
            "",
            "bytes in the paths",
        ),
        (
            json!({ "properties": { "x".repeat(300_000): { "anyOf": vec![true; 100] } } }),
            "",
            "bytes in the paths of all subschemas",
        ),
        (
            json!({ "properties": { "x".repeat(100_000): numbered(json!({ "x-confman-sensitive": true })) } }),
            "",
            "bytes in the paths of all keywords",
        ),
        (
            key_schema(&json!({ "$id": "x".repeat(100_000), "$defs": numbered(json!({ "$id": "#a" })) })),
            "",
            "bytes in the base URIs",
        ),
        (
            json!({ "pattern": "x".repeat(65_537) }),
            "/pattern",
            "more than 65536 bytes in one regular expression",
        ),
        (
            json!({ "pattern": r"\p{L}".repeat(513) }),
            "/pattern",
            "more than 512 Unicode classes",
        ),
        (
            exponential_schema(40, |reference| reference),
            "/$defs/d8",
            "more than 64 subschemas in a chain",
        ),
    ];
    for (schema, pointer, reason) in cases {
        let (at, why) = rejection(&schema.to_string());
        assert!(why.contains(reason), "{reason}: {why}");
        assert_eq!(at, pointer, "{why}");
    }
}

#[test]
fn exponential_compilation_is_rejected() {
    let with = |keyword: &str, value: Value| {
        let mut schema = exponential_schema(28, |reference| reference);
        schema["properties"]["a"][keyword] = value;
        schema
    };
    let alternatives = with("anyOf", json!(vec![json!({ "$ref": "#/$defs/d0" }); 3]));
    // Each sequence of resources is compiled separately, and there are a billion of them.
    let resource = |level: usize, side: &str| {
        let next = |side: &str| json!({ "$ref": format!("{side}{}", level + 1) });
        let mut resource =
            json!({ "$id": format!("{side}{level}"), "anyOf": vec![true; 50], "unevaluatedItems": true });
        if level < 30 {
            resource["properties"] = json!({ "l": next("l"), "r": next("r") });
        }
        (format!("{side}{level}"), resource)
    };
    let resources: Map<_, _> = (0..=30)
        .flat_map(|level| [resource(level, "l"), resource(level, "r")])
        .collect();
    let scopes = json!({ "$ref": "l0", "$defs": resources });
    for schema in [with("unevaluatedProperties", json!(false)), alternatives, scopes] {
        let (_, why) = rejection(&schema.to_string());
        assert!(why.contains("references multiply"), "{why}: {schema}");
    }
}

#[test]
fn exponential_validation_is_aborted() {
    let ending_in = |last: Value, keyword: &str| {
        let mut schema = exponential_schema(18, |reference| reference);
        schema["$defs"]["d18"] = last;
        serde_json::from_str(&schema.to_string().replace("allOf", keyword)).expect("JSON")
    };
    let deep = (0..28).fold(json!("leaf"), |inner, _| json!([inner]));
    for (schema, value) in [
        // These two never access the value.
        (ending_in(json!(true), "allOf"), json!(1)),
        (ending_in(json!(false), "anyOf"), json!(1)),
        (exponential_schema(28, |reference| json!({ "items": reference })), deep),
    ] {
        assert!(!schema_set([schema]).fits_quick_budget(&object(&json!({ "a": value }))));
    }
    let reading = schema_set([ending_in(json!({ "pattern": "a[ab]{900}c|^a" }), "allOf")]);
    let violations = validate_new_key(&reading, &json!("a".repeat(1000)));
    assert_eq!(locations(&violations), [("", "too-large-for-schema")]);
    let violations = validate_new_key(&schema_set([json!({ "required": ["a"] })]), &json!(1));
    assert_eq!(violations, [], "the next run has its own budget");
}

#[test]
fn recursive_schema_validates_deepest_value() {
    let rule = json!({ "oneOf": [
        { "type": "string" },
        { "type": "object", "properties": { "not": { "$ref": "#/$defs/rule" } }, "required": ["not"] },
        { "type": "object", "properties": { "left": { "$ref": "#/$defs/rule" }, "right": { "$ref": "#/$defs/rule" } },
          "required": ["left", "right"] },
    ] });
    let schema_set =
        schema_set([json!({ "properties": { "a": { "$ref": "#/$defs/rule" } }, "$defs": { "rule": rule } })]);
    let deepest = |innermost: Value| (0..60).fold(innermost, |inner, _| json!({ "not": inner }));
    let validate = |value: Value| validate_new_key(&schema_set, &value);
    assert_eq!(validate(deepest(json!("leaf"))), []);
    assert_eq!(locations(&validate(deepest(json!(1)))), [("/a", "oneOf")]);
}

#[test]
fn definition_chain_validates_on_small_stack() -> Result<(), Box<dyn std::error::Error>> {
    let definition =
        |level: usize| json!({ "properties": { "x": { "$ref": format!("#/$defs/d{}", (level + 1) % 900) } } });
    let definitions: Map<String, Value> = (0..900).map(|level| (format!("d{level}"), definition(level))).collect();
    let schema = json!({ "$defs": definitions, "properties": { "a": { "$ref": "#/$defs/d0" } } });
    let worker = std::thread::Builder::new().stack_size(1024 * 1024);
    let validation = worker.spawn(move || {
        let value = (0..60).fold(json!(1), |inner, _| json!({ "x": inner }));
        validate_new_key(&schema_set([schema]), &value).len()
    })?;
    assert_eq!(validation.join().ok(), Some(0));
    Ok(())
}

#[test]
fn longest_chain_on_deepest_value_fits_small_stack() -> Result<(), Box<dyn std::error::Error>> {
    let chain = (0..12).fold(
        json!({ "properties": { "x": { "$ref": "#/$defs/chain" } } }),
        |inner, _| json!({ "allOf": [inner] }),
    );
    let schema = json!({ "properties": { "a": { "$ref": "#/$defs/chain" } }, "$defs": { "chain": chain } });
    let worker = std::thread::Builder::new().stack_size(2 * 1024 * 1024);
    let validation = worker.spawn(move || {
        let value = (0..60).fold(json!({ "x": { "x": true } }), |inner, _| json!({ "x": inner }));
        validate_new_key(&schema_set([schema]), &value).len()
    })?;
    assert_eq!(validation.join().ok(), Some(0));
    Ok(())
}

#[test]
fn catastrophic_regex_runs_in_linear_time() {
    // A backtracking engine would never finish.
    let schema_set = schema_set([key_schema(&json!({ "pattern": "^(a+)+$", "format": "hostname" }))]);
    let value = json!(format!("{}!", "a".repeat(500_000)));
    let violations = validate_new_key(&schema_set, &value);
    assert_eq!(locations(&violations), [("/a", "format"), ("/a", "pattern")]);
}

#[test]
fn expensive_regex_is_budgeted_by_text_length() {
    let schema_set = schema_set([key_schema(&json!({ "pattern": "a[ab]{900}c" }))]);
    let validate = |letters: usize| {
        let after = object(&json!({ "a": "ab".repeat(letters / 2) }));
        let violations = schema_set.validate_change(&object(&json!({})), &after, &key("a"));
        (
            schema_set.fits_quick_budget(&after),
            locations(&violations).remove(0).1.to_owned(),
        )
    };
    assert_eq!(validate(100), (true, "pattern".to_owned()));
    assert_eq!(validate(1_000), (false, "pattern".to_owned()));
    assert_eq!(validate(200_000), (false, "too-large-for-schema".to_owned()));
}

#[test]
fn oversized_errors_collapse_into_one_violation() {
    let long = "x".repeat(100_000);
    for (schema, value) in [
        (json!({ "items": { "const": long } }), json!(vec![1; 2000])),
        (
            json!({ "additionalProperties": { "items": false } }),
            json!({ &long: vec![1; 2000] }),
        ),
    ] {
        let violations = validate_new_key(&schema_set([key_schema(&schema)]), &value);
        assert_eq!(locations(&violations), [("", "too-large-for-schema")]);
    }
}

#[test]
fn long_error_list_is_built_only_if_it_decides_the_outcome() {
    let schema_set = schema_set([json!({ "additionalProperties": { "items": { "type": "string" } } })]);
    let validate =
        |before: Value, after: Value| schema_set.validate_change(&object(&before), &object(&after), &key("a"));
    let many = vec![1; 60_000];
    // A new violation is certain if there was none, or if the first one is new.
    for before in [json!({}), json!({ "b": [1] })] {
        let violations = validate(before, json!({ "a": many, "b": [1] }));
        assert_eq!(locations(&violations), [("", "too-large-for-schema")]);
    }
    assert_eq!(validate(json!({ "a": many }), json!({ "a": many[1..] })), []);
    let violations = validate(json!({ "a": many[1..] }), json!({ "a": many }));
    assert_eq!(locations(&violations), [("/a/59999", "type")]);
}

#[test]
fn alternatives_do_not_copy_large_value() {
    let alternatives = vec![json!({ "type": "object" }); 500];
    let schema_set = schema_set([key_schema(&json!({ "anyOf": alternatives }))]);
    let value = json!(vec!["x".repeat(1000); 1000]);
    assert_eq!(locations(&validate_new_key(&schema_set, &value)), [("/a", "anyOf")]);
}

#[test]
fn large_enums_and_long_names_are_charged() {
    let is_quick = |schema: Value, value: Value| {
        schema_set([key_schema(&schema)]).fits_quick_budget(&object(&json!({ "a": value })))
    };
    let wide = json!({ "items": { "enum": (0..1000).map(|number| json!([number])).collect::<Vec<_>>() } });
    assert!(is_quick(wide.clone(), json!(vec![[0]; 1000])));
    assert!(!is_quick(wide, json!(vec![[999]; 1000])));
    let names = json!({ "patternProperties": { "a[ab]{900}c": true } });
    assert!(is_quick(names.clone(), json!({ "ab": 1 })));
    assert!(!is_quick(names, json!({ "ab".repeat(500): 1 })));
}

#[test]
fn schema_id_and_anchors_are_accepted() {
    let schema = json!({
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$id": "https://example.com/payments.json",
        "properties": { "a": { "$ref": "#/$defs/a%20b" }, "c": { "$ref": "#named" } },
        "$defs": { "a b": { "type": "string" }, "d/~": { "$anchor": "named", "type": "number" } },
    });
    let schema_set = schema_set([schema]);
    let violations = schema_set.violations(&object(&json!({ "a": 1, "c": "x" })));
    assert_eq!(locations(&violations), [("/a", "type"), ("/c", "type")]);
}

#[test]
fn boolean_schemas_are_accepted() {
    assert!(compile(&json!(true)).is_ok());
    let violations = schema_set([json!(false)]).violations(&object(&json!({})));
    assert_eq!(locations(&violations), [("", "false")]);
}
