//! Tests of the content keywords, and of the warnings about keywords that cannot apply.

use confman_core::cluster_version::BindingVersion;
use confman_core::ids::NamespacePath;
use confman_core::namespace::SchemaReference;
use confman_core::schema_text::StoredSchemaTexts;

use super::*;

const JSON: &str = "application/json";
const YAML: &str = "application/yaml";
const PROPERTIES: &str = "text/x-java-properties";
const NOW: BindingVersion = BindingVersion(Some(5));

fn file(media_type: &str, schema: &Value) -> Value {
    json!({"type": "string", "contentMediaType": media_type, "contentSchema": schema})
}

fn port_file(media_type: &str) -> Value {
    let port = json!({"type": "integer", "maximum": 65_535});
    let port = if media_type.starts_with("text/") {
        file(JSON, &port)
    } else {
        port
    };
    file(media_type, &json!({"type": "object", "properties": {"port": port}}))
}

fn bind(schema: &Value) -> SchemaSet {
    SchemaSet::from_bindings([(Arc::new(compile(schema).expect("a schema")), NOW)])
}

fn bind_key(schema: &Value) -> SchemaSet {
    bind(&json!({"properties": {"a": schema}}))
}

/// Describes the violations of `text` as the value of the key `a`.
fn report(set: &SchemaSet, text: &str) -> String {
    let violations = set.violations(&object(&json!({"a": text})));
    let lines: Vec<_> = violations
        .iter()
        .map(|found| format!("{} {}", found.pointer, found.message))
        .collect();
    lines.join("\n")
}

#[test]
fn violation_has_line_and_path_however_the_file_is_saved() {
    for (media_type, text) in [
        (JSON, "{\n\"port\": 99999}\n"),
        (YAML, "name: x\nport: 99999\n"),
        ("application/toml", "name = 'x'\nport = 99999\n"),
        (PROPERTIES, "name=x\nport=99999\n"),
        ("text/x-dotenv", "name=x\nport=99999\n"),
    ] {
        let set = bind_key(&port_file(media_type));
        for saved in [text.to_owned(), format!("\u{feff}{text}").replace('\n', "\r\n")] {
            let found = report(&set, &saved);
            assert!(
                found.starts_with("/a/port line 2: ") && found.ends_with("65535"),
                "{media_type}: {found}"
            );
            assert_eq!(report(&set, &saved.replace("99999", "80")), "");
        }
    }
}

#[test]
fn empty_and_broken_files_are_refused() {
    assert_eq!(
        report(&bind_key(&port_file(YAML)), ""),
        "/a line 1: is not of type object"
    );
    let required = bind_key(&file(YAML, &json!({"required": ["port"]})));
    for empty in ["", "# port: 80\n", "---\n"] {
        assert!(report(&required, empty).contains("port"), "{empty}");
        assert_eq!(report(&bind_key(&file(YAML, &json!({}))), empty), "");
    }
    let xml = bind_key(&json!({"contentMediaType": "application/xml"}));
    assert_eq!(
        report(&xml, "<a>\n</b>"),
        "/a line 2: is not valid XML: expected 'a' tag, not 'b'"
    );
    assert_eq!(report(&xml, "<a/>"), "");
}

#[test]
fn syntax_error_names_its_cause_unless_secret() {
    let set = bind_key(&port_file(YAML));
    assert!(report(&set, "pool: 5\npool: 6\n").contains("is not valid YAML: line 1 has this key too"));
    let deep = format!("{}{}", "[".repeat(66), "]".repeat(66));
    assert!(report(&set, &deep).contains("is over a limit for checking YAML: nested deeper"));
    let secret = bind_key(&json!({"contentMediaType": "application/xml", "x-confman-sensitive": true}));
    let expected = "/a line 1: does not satisfy contentMediaType; the value is hidden";
    assert_eq!(report(&secret, "<a>&hunter2;</a>"), expected);
}

#[test]
fn unportable_text_is_found_but_is_no_violation() {
    let integer = file(JSON, &json!({"allOf": [{"type": "integer"}]}));
    for (schema, text, line) in [
        (&integer, "4", None),
        (&integer, "4.0", Some("line 1")),
        (&integer, "4\n", Some("line 1")),
        (&file(JSON, &json!({"type": "number"})), "4.0", None),
        (&port_file(JSON), "{}\n", None),
        (&port_file(JSON), "\u{feff}{}", Some("line 1")),
        (&port_file(YAML), "port: 5\n\t\nlevel: info\n", Some("line 2")),
        (&port_file(PROPERTIES), "name=x\nport=8e1\n", Some("line 2")),
    ] {
        let set = bind_key(schema);
        let found = set.describe_unportable(&key("a"), &ConfigValue::from_text(text).expect("a value"));
        assert_eq!(
            found.as_deref().and_then(|found| found.split(':').next()),
            line,
            "{text}"
        );
        assert_eq!(report(&set, text), "");
    }
}

#[test]
fn pasted_schema_is_refused_with_advice_that_works() {
    let pasted = json!({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "$id": "https://schemas.example/app.json",
        "$ref": "#/definitions/app",
        "definitions": {"app": {"properties": {"port": {"maximum": 65_535}}}},
    });
    let around = |inner: &Value| json!({"properties": {"a": file(YAML, inner)}}).to_string();
    let error = CompiledSchema::compile(&around(&pasted))
        .map(drop)
        .expect_err("unresolved");
    assert!(error.to_string().contains("confman:/PATH"), "{error}");
    let path = NamespacePath::parse("/shared").expect("a path");
    let reference = SchemaReference { path, revision: 1 };
    let text = around(&json!({"$ref": reference.uri()}));
    let stored = StoredSchemaTexts::from([(reference, pasted.to_string())]);
    let compiled = CompiledSchema::compile_with_stored(&text, &stored).expect("a schema");
    let set = SchemaSet::from_bindings([(Arc::new(compiled), NOW)]);
    assert!(report(&set, "port: 99999").ends_with("65535"));
}

#[test]
fn references_resolve_from_inside_a_content_schema() {
    let defs = json!({"file 100%": file(JSON, &json!({"$ref": "#/$defs/n"})), "n": {"type": "integer"}});
    let local = json!({"$defs": defs, "properties": {"a": {"$ref": "#/$defs/file%20100%25"}}});
    let path = NamespacePath::parse("/shared").expect("a path");
    let reference = SchemaReference { path, revision: 1 };
    let text = json!({"$ref": reference.uri()}).to_string();
    let stored = StoredSchemaTexts::from([(reference, local.to_string())]);
    let compiled = CompiledSchema::compile_with_stored(&text, &stored).expect("a schema");
    let embedded = json!({"$id": "https://example.com/n", "$ref": "#/$defs/n", "$defs": {"n": {"type": "integer"}}});
    for set in [
        bind(&local),
        SchemaSet::from_bindings([(Arc::new(compiled), NOW)]),
        bind_key(&file(JSON, &embedded)),
    ] {
        assert_eq!(report(&set, "true"), "/a line 1: is not of type integer");
        assert_eq!(report(&set, "1"), "");
    }
}

#[test]
fn base64_text_and_binary_values_are_decoded_once() {
    let mut encoded = port_file(YAML);
    encoded["contentEncoding"] = json!("base64");
    assert_eq!(report(&bind_key(&encoded), "cG9ydDog\nODA=\n"), "");
    assert_eq!(report(&bind_key(&encoded), "port: 80"), "/a is not valid base64");
    let binary = ConfigValue::from_bytes(b"port: 99999".to_vec()).expect("a value");
    let values = NamespaceDocument::default().with_change(&key("a"), Some(SchemaValue::from_value(&binary)));
    for schema in [encoded, port_file(YAML)] {
        assert_eq!(
            locations(&bind_key(&schema).violations(&values)),
            [("/a/port", "maximum")]
        );
    }
}

#[test]
fn violation_that_only_moves_is_not_new() {
    let set = bind_key(&port_file(YAML));
    for (before, after, new) in [
        ("port: 99999", "# moved\nname: x\nport: 99999", 0),
        ("port: 99999", "port: 1\n---\nport: 99999", 0),
        ("port: 99999", "port: 99999\n---\nport: 99999", 1),
        ("port: 99999", "port: 99998", 1),
        ("port: 99999", "port: ]", 1),
        ("port: ]", "# moved\nport: ]", 0),
        ("port: ]", "name: ]", 1),
    ] {
        let found = change(&set, &json!({"a": before}), "a", Some(json!(after)));
        assert_eq!(found.len(), new, "{after}: {found:?}");
    }
}

#[test]
fn secret_shows_only_its_line_and_keyword() {
    let mut schema = file(YAML, &json!({"additionalProperties": false}));
    schema["x-confman-encrypted"] = json!(true);
    let set = bind_key(&schema);
    let expected = "/a line 2: does not satisfy additionalProperties; the value is hidden";
    assert_eq!(report(&set, "\nhunter2: x"), expected);
    let sealed = NamespaceDocument::default().with_change(&key("a"), Some(SchemaValue::encrypted_placeholder("]")));
    assert!(set.violations(&sealed).is_empty());
}

#[test]
fn parsing_is_bounded() {
    let endless = bind_key(&file(YAML, &json!({"$ref": "#/properties/a"})));
    let found = endless.violations(&object(&json!({"a": "word"})));
    assert_eq!(locations(&found), [("", "too-large-for-schema")]);
    let large = object(&json!({"a": format!("name: {}", "x".repeat(30_000))}));
    let set = bind_key(&port_file(YAML));
    assert!(!set.fits_quick_budget(&large) && set.violations(&large).is_empty());
}

#[test]
fn old_binding_keeps_its_meaning_even_under_not() {
    let schema = port_file(YAML);
    assert_eq!(report(&schema_for_key_a(&schema), "port: 99999"), "");
    let negated = json!({"not": schema});
    assert_ne!(report(&schema_for_key_a(&negated), "port: 99999"), "");
    assert_eq!(report(&bind_key(&negated), "port: 99999"), "");
    let compiled = compile(&json!({"properties": {"a": schema}})).expect("a schema");
    assert_eq!(compiled.warnings(BindingVersion::default())[0].code, "OldSchemaBinding");
    assert!(compiled.warnings(NOW).is_empty());
}

#[test]
fn content_schema_that_does_not_compile_spares_old_bindings() {
    let schema = file(YAML, &json!({"pattern": "(?=a)"}));
    assert_eq!(report(&schema_for_key_a(&schema), "a"), "");
    assert!(report(&bind_key(&schema), "a").contains("until the schema is corrected"));
}

#[test]
fn keyword_that_never_applies_gets_a_warning() {
    let flat = |port: Value| file(PROPERTIES, &json!({"properties": {"port": port}}));
    for (schema, expected) in [
        (json!({"type": "string", "maximum": 1}), "maximum never applies"),
        (json!({"contentSchema": {}}), "without a known contentMediaType"),
        (json!({"contentMediaType": "application/yam"}), "is not checked"),
        (json!({"contentEncoding": "base32"}), "use base64"),
        (file("application/xml", &json!({})), "only the syntax"),
        (flat(json!({"maximum": 1})), "port: maximum never applies"),
        (flat(json!({"type": "integer"})), "port: type is never met"),
    ] {
        let warnings = compile(&json!({"properties": {"a": schema}}))
            .expect("a schema")
            .warnings(NOW);
        assert!(
            warnings.len() == 1 && warnings[0].message.contains(expected),
            "{warnings:?}"
        );
    }
}

#[test]
fn value_that_escapes_its_keyword_gets_a_warning() {
    let set = bind(&json!({
        "properties": {"file": {"contentMediaType": JSON, "contentSchema": {}}, "max-typed": {"type": "integer"}},
        "patternProperties": {"^max-": {"maximum": 100}},
    }));
    let values = json!({"file": 1, "max-number": 1, "max-text": "1", "max-typed": "1", "other": "1"});
    let warnings = set.value_warnings(&object(&values));
    let keys: Vec<_> = warnings.iter().map(|warning| warning.key.as_str()).collect();
    assert_eq!(keys, ["file", "max-text"]);
}
