//! Tests schemas written by other tools: every draft, local and stored references, and the required cluster version.

use std::sync::Arc;

use confman_core::namespace::SchemaReference;
use confman_core::schema::MAX_SCHEMA_BYTES;
use confman_core::schema_text::{StoredSchemaTexts, canonical_text};
use serde_json::{Value, json};

use super::{CompiledSchema, SchemaSet, compile, locations, object, rejection, schema_set};

/// Each row: a schema that 0.1.0 rejects, a valid value for the key `a`, an invalid one, and the violated keyword.
const VERSION_TWO_CASES: &str = r##"
{"$schema":"http://json-schema.org/draft-04/schema#","properties":{"a":{"minimum":1,"exclusiveMinimum":true}}} | 2 | 1 | exclusiveMinimum
{"$schema":"http://json-schema.org/draft-04/schema#","id":"https://example.com/s","properties":{"a":{"$ref":"s#n"}},"definitions":{"n":{"id":"#n","type":"null"}}} | null | 1 | type
{"$schema":"http://json-schema.org/draft-06/schema#","properties":{"a":{"items":[true],"additionalItems":false}}} | [1] | [1,2] | additionalItems
{"$schema":"http://json-schema.org/draft-07/schema#","properties":{"a":{"type":"integer"}}} | 80 | "80" | type
{"$schema":"https://json-schema.org/draft-07/schema","properties":{"a":{"dependencies":{"x":["y"]}}}} | {} | {"x":1} | dependencies
{"$schema":"http://json-schema.org/draft-07/schema#","properties":{"a":{"$ref":"#/definitions/n","maximum":0}},"definitions":{"n":{"type":"number"}}} | 1 | "1" | type
{"$schema":"http://json-schema.org/draft-07/schema#","properties":{"a":{"type":"string","contentEncoding":"base64","contentMediaType":"application/json"}}} | "?" | 1 | type
{"$schema":"http://json-schema.org/draft-07/schema#","properties":{"a":{"x-confman-allowed-values":{"eu":""}}}} | "eu" | "us" | x-confman-allowed-values
{"$schema":"https://json-schema.org/draft/2019-09/schema","$recursiveAnchor":true,"type":"object","properties":{"a":{"$recursiveRef":"#"}}} | {"a":{}} | {"a":1} | type
{"$schema":"http://json-schema.org/schema#","properties":{"a":{"type":"boolean","form":true}}} | true | 1 | type
{"properties":{"a":{"type":"integer","format":"uint32"}}} | -1 | 0.5 | type
{"properties":{"a":{"maximum":9223372036854775807}}} | 9007199254740992 | 1e19 | maximum
{"properties":{"a":{"minimum":-9223372036854775808,"maximum":18446744073709551615}}} | 1e19 | -1e19 | minimum
{"properties":{"a":{"maximum":3.40282346638528859811704183484516925440e38}}} | 1e38 | 1e39 | maximum
{"properties":{"a":{"maximum":0.10000000000000001}}} | 0.1 | 0.2 | maximum
{"definitions":{"net":{"port":{"type":"integer"}}},"properties":{"a":{"$ref":"#/definitions/net/port"}}} | 80 | "80" | type
{"$defs":{"List<a b>":{"type":"null"}},"properties":{"a":{"$ref":"#/$defs/List<a b>"}}} | null | 1 | type
{"properties":{"a":{"pattern":"^[^\\s@]{1,64}@[^\\s@]{1,255}$"}}} | "a@b" | "a" | pattern
{"components":[{"enum":["x"],"pattern":"x"}],"properties":{"a":{"$ref":"#/components/0"}}} | "x" | "xx" | enum
{"properties":{"a":{"$id":"https://example.com/a","$ref":"#/$defs/n","$defs":{"n":{"type":"null"}}}}} | null | 1 | type
{"$id":"https://example.com/s.json","properties":{"a":{"$ref":"https://example.com/s.json#/$defs/n"}},"$defs":{"n":{"type":"null"}}} | null | 1 | type
{"properties":{"a":{"$ref":"http://json-schema.org/draft-07/schema#"}}} | {"minimum":1} | {"minimum":"1"} | type
{"properties":{"a":{"type":"null"}},"$defs":{"unused":{"$ref":"https://example.com/other.json"}}} | null | 1 | type
{"properties":{"a":{"$ref":"#/$defs/r"}},"$defs":{"r":{"oneOf":[{"type":"string"},{"type":"object","properties":{"op":{"const":"and"},"of":{"items":{"$ref":"#/$defs/r"}}}},{"type":"object","properties":{"op":{"const":"or"},"of":{"items":{"$ref":"#/$defs/r"}}}}]}}} | {"op":"and","of":["x",{"op":"or","of":["y"]}]} | {"op":"and","of":[{"op":"or","of":[1]}]} | oneOf
"##;

fn violated_keywords(schema_set: &SchemaSet, value: &Value) -> Vec<String> {
    let violations = schema_set.violations(&object(&json!({ "a": value })));
    violations.into_iter().map(|violation| violation.keyword).collect()
}

#[test]
fn other_drafts_validate_and_need_cluster_version_two() -> Result<(), Box<dyn std::error::Error>> {
    for row in VERSION_TWO_CASES.trim().lines() {
        let cells: Vec<_> = row.split(" | ").collect();
        let schema = CompiledSchema::compile(cells[0]).map_err(|error| format!("{row}: {error}"))?;
        assert_eq!(schema.cluster_version(), 2, "{row}");
        let schema_set = SchemaSet::new(vec![Arc::new(schema)]);
        let (valid, invalid): (Value, Value) = (serde_json::from_str(cells[1])?, serde_json::from_str(cells[2])?);
        assert!(violated_keywords(&schema_set, &valid).is_empty(), "{row}");
        assert_eq!(violated_keywords(&schema_set, &invalid), [cells[3]], "{row}");
    }
    Ok(())
}

#[test]
fn exceeding_released_limits_needs_cluster_version_two() {
    let version = |text: &str| CompiledSchema::compile(text).expect("accepted").cluster_version();
    let chain = |links: usize| (1..links).fold(json!({}), |inner, _| json!({ "not": inner }));
    let fan_out = |times: usize| json!({"allOf": vec![json!({"$ref": "#/$defs/e"}); times], "$defs": {"e": {"allOf": vec![true; 96]}}});
    let titled = |bytes: usize| json!({ "title": "x".repeat(bytes - r#"{"title":""}"#.len()) });
    let patterns = |count: usize| json!({ "anyOf": vec![json!({"pattern": "^a"}); count] });
    let pattern = |bytes: usize| json!({ "pattern": "x".repeat(bytes) });
    let subschemas = |count: usize| json!({ "anyOf": vec![true; count - 1] });
    let limits: [(&dyn Fn(usize) -> Value, usize); 6] = [
        (&chain, 24),
        (&fan_out, 99),
        (&titled, MAX_SCHEMA_BYTES),
        (&patterns, 200),
        (&pattern, 1024),
        (&subschemas, 2000),
    ];
    for (schema, limit) in limits {
        assert_eq!(version(&schema(limit).to_string()), 1, "{limit}");
        assert_eq!(version(&schema(limit + 1).to_string()), 2, "{limit}");
    }
    let invalid_id = r##"{"$id":"not a URI","$ref":"#/$defs/a","$defs":{"a":true}}"##;
    assert_eq!(version(invalid_id), 1);
    assert_eq!(version("\u{feff}{}"), 2);
}

#[test]
fn canonical_text_drops_bom_and_keeps_64_bit_bounds() {
    let text =
        "\u{feff}{\"minimum\": -9223372036854775808,\r\n \"maximum\": 18446744073709551615, \"multipleOf\": 1.0}";
    let canonical = r#"{"maximum":18446744073709551615,"minimum":-9223372036854775808,"multipleOf":1}"#;
    assert_eq!(canonical_text(text).as_deref(), Ok(canonical));
}

#[test]
fn confman_keywords_apply_or_fail_in_older_drafts() {
    let draft = |number: u8, key: Value| {
        json!({
            "$schema": format!("http://json-schema.org/draft-0{number}/schema#"),
            "properties": { "a": key },
            "definitions": { "group": { "secret": { "type": "string", "x-confman-sensitive": true } } },
        })
    };
    let secret = "#/definitions/group/secret";
    for number in [4, 6, 7] {
        let schema = draft(number, json!({ "$ref": secret, "x-confman-encrypted": true }));
        let rules = compile(&schema).expect("accepted").key_rules("a");
        assert!(rules.encrypted && rules.sensitive, "{schema}");
    }
    let choices = json!({ "x-confman-allowed-values": { "eu": "" } });
    let choices_beside_ref = json!({ "$ref": secret, "x-confman-allowed-values": { "eu": "" } });
    let all_of_beside_ref = json!({ "$ref": secret, "allOf": [{ "x-confman-encrypted": true }] });
    let conditional = json!({ "allOf": [{ "$ref": secret }], "if": true, "then": choices });
    let dependent = json!({ "dependencies": { "b": { "$ref": secret } } });
    for (number, key, reason) in [
        (7, choices_beside_ref, "put the $ref in allOf"),
        (7, all_of_beside_ref, "would be ignored"),
        (6, conditional, "would be ignored"),
        (7, dependent, "under a condition"),
        (7, json!({ "items": [{ "$ref": secret }] }), "inside the value"),
    ] {
        let (_, why) = rejection(&draft(number, key).to_string());
        assert!(why.contains(reason), "{reason}: {why}");
    }
    let pair = json!({ "$schema": "http://json-schema.org/draft-07/schema#", "dependencies": { "a": ["b"] } });
    assert!(!schema_set([pair]).is_property_only());
}

#[test]
fn stored_schemas_keep_own_draft_and_may_share_id() {
    let types = |limit: u8| {
        json!({
            "$schema": "http://json-schema.org/draft-04/schema#",
            "id": "https://example.com/types.json",
            "definitions": {
                "port": { "allOf": [{ "$ref": "#/definitions/small" }], "x-confman-immutable": true },
                "small": { "maximum": limit, "exclusiveMaximum": true },
                "broken": { "$ref": "#/definitions/none" },
            },
        })
    };
    let stored: StoredSchemaTexts = [1, 2]
        .map(|revision| {
            let reference = SchemaReference::from_uri(&format!("confman:/shared/types?revision={revision}"));
            (reference.expect("a reference"), types(10 * revision).to_string())
        })
        .into();
    let compile = |a: &str| {
        let b = "confman:/shared/types?revision=2#/definitions/port";
        let schema = json!({ "properties": { "a": { "$ref": a }, "b": { "$ref": b } } });
        CompiledSchema::compile_with_stored(&schema.to_string(), &stored)
    };
    let schema = compile("confman:/shared/types?revision=1#/definitions/port").expect("accepted");
    assert_eq!(schema.cluster_version(), 2);
    assert!(schema.key_rules("a").immutable);
    let violations = SchemaSet::new(vec![Arc::new(schema)]).violations(&object(&json!({ "a": 10, "b": 10 })));
    assert_eq!(locations(&violations), [("/a", "exclusiveMaximum")]);

    let unpinned = compile("confman:/shared/types").err().expect("rejected");
    assert!(unpinned.to_string().contains("confman:/PATH?revision=N"), "{unpinned}");
    let broken = "confman:/shared/types?revision=1#/definitions/broken";
    let error = compile(broken).err().expect("rejected");
    assert_eq!(error.pointer, format!("{broken}/$ref"));
}

#[test]
fn stored_schema_id_cannot_replace_another_document() {
    const TYPES: &str = "confman:/types?revision=1";
    const OTHER: &str = "confman:/other?revision=1";
    let secret = json!({ "password": { "x-confman-sensitive": true } });
    let stored = |uri: &str, schema: Value| (SchemaReference::from_uri(uri).expect("a reference"), schema.to_string());
    for (id, document) in [(TYPES, TYPES), ("json-schema:///", "")] {
        let other = json!({ "$defs": { "copy": { "$id": id, "$defs": { "password": {} } } } });
        let stored = StoredSchemaTexts::from([stored(TYPES, json!({ "$defs": secret })), stored(OTHER, other)]);
        let schema = json!({
            "$defs": secret,
            "properties": { "a": { "$ref": format!("{document}#/$defs/password") }, "b": { "$ref": OTHER } },
        });
        let error = CompiledSchema::compile_with_stored(&schema.to_string(), &stored).err();
        let error = error.expect("rejected").to_string();
        assert!(error.contains("is ambiguous"), "{id}: {error}");
    }
}
