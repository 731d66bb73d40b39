//! Tests of nested keys, and of other spellings of the settings that a schema names.

use std::sync::Arc;

use confman_core::cluster_version::BindingVersion;
use serde_json::{Value, json};

use super::{SchemaSet, change, compile, locations, object, schema_set};

const NOW: BindingVersion = BindingVersion(Some(5));

fn bind(schema: &Value) -> SchemaSet {
    SchemaSet::from_bindings([(Arc::new(compile(schema).expect("a schema")), NOW)])
}

#[track_caller]
fn assert_violations(schemas: &SchemaSet, values: &Value, expected: &[(&str, &str)]) {
    assert_eq!(locations(&schemas.violations(&object(values))), expected, "{values}");
}

#[test]
fn either_separator_names_a_nested_key_in_every_keyword() {
    let schema = json!({
        "properties": {"db/port": {"maximum": 9}, "db0": {"required": ["a/b"]}},
        "patternProperties": {"^mq/": {"type": "string"}},
        "propertyNames": {"pattern": "^[a-z0/]+$"},
        "additionalProperties": false,
        "required": ["db/port"],
        "dependentRequired": {"mq/user": ["mq/host"]},
    });
    for separator in ["/", "¦"] {
        let text = schema.to_string().replace('/', separator);
        let schemas = bind(&serde_json::from_str(&text).expect("JSON"));
        let member = format!("a{separator}b");
        assert_violations(
            &schemas,
            &json!({"db¦port": 1, "db0": {member: 1}, "mq¦host": "a"}),
            &[],
        );
        let bad = json!({"db¦port": 10, "db¦x": 1, "mq¦user": 1});
        let expected = [
            ("", "dependentRequired"),
            ("/db¦port", "maximum"),
            ("/db¦x", "additionalProperties"),
            ("/mq¦user", "type"),
        ];
        assert_violations(&schemas, &bad, &expected);
        assert_eq!(
            schemas.violations(&object(&json!({})))[0].message,
            "\"db/port\" is required"
        );
    }
}

#[test]
fn schema_may_mix_the_separators() {
    let schemas = bind(&json!({
        "properties": {"a/b": {}, "c¦d": {}},
        "patternProperties": {"^a¦": {"maximum": 1}},
        "additionalProperties": false,
    }));
    assert_violations(&schemas, &json!({"a¦b": 2, "a¦c": 1, "c¦d": 1}), &[("/a¦b", "maximum")]);
    let twice = compile(&json!({"properties": {"a/b": {}}, "required": ["a¦b"]})).expect("a schema");
    assert_eq!(twice.warnings(NOW)[0].code, "IneffectiveKeyword");
}

#[test]
fn constraint_applies_to_each_spelling_and_member() {
    let schemas = bind(&json!({"properties": {"db.max-size": {"maximum": 9}}}));
    let values = json!({"Db:MaxSize": 10, "db": {"max_size": 10}, "db.max-size": 1, "db¦maxSize": 10, "size": 10});
    let expected = ["/Db:MaxSize", "/db/max_size", "/db¦maxSize"].map(|pointer| (pointer, "maximum"));
    assert_violations(&schemas, &values, &expected);
    assert_eq!(change(&schemas, &values, "DB.MAXSIZE", Some(json!(1))), []);
    let added = change(&schemas, &values, "DB.MAXSIZE", Some(json!(10)));
    assert_eq!(locations(&added), [("/DB.MAXSIZE", "maximum")]);
    assert_eq!(added[0].message, "is greater than 9 (the same setting as db.max-size)");
}

#[test]
fn other_spelling_never_loosens() {
    let closed = bind(&json!({"properties": {"a": {}}, "required": ["a"], "additionalProperties": false}));
    assert_violations(
        &closed,
        &json!({"A": 1}),
        &[("", "required"), ("/A", "additionalProperties")],
    );
    let secret = bind(&json!({"properties": {"a": {}}, "additionalProperties": {"x-confman-sensitive": true}}));
    assert!(secret.key_rules("A").sensitive && !secret.key_rules("a").sensitive);
}

#[test]
fn other_spelling_triggers_a_dependency_but_is_counted_once() {
    let schemas = bind(&json!({"dependentRequired": {"tls": ["cert"]}, "maxProperties": 2}));
    assert_violations(&schemas, &json!({"TLS": true}), &[("", "dependentRequired")]);
    assert_violations(&schemas, &json!({"TLS": true, "cert": "a"}), &[]);
}

#[test]
fn names_and_patterns_listed_separately_stay_separate() {
    let schemas = bind(&json!({
        "properties": {"db.pin": {"x-confman-sensitive": true, "type": "string"}, "db/pin": {}, "db": {}},
        "patternProperties": {"^x": {"type": "string"}, "^X": {"type": "integer"}},
    }));
    assert_violations(&schemas, &json!({"db¦pin": 1, "db": {"pin": 1}, "x": "a", "X": 1}), &[]);
    let marked = ["db¦pin", "db", "DB.PIN"].map(|name| schemas.key_rules(name).sensitive);
    assert_eq!(marked, [false, false, true]);
}

#[test]
fn secret_covers_spellings_holders_and_parts_only_in_a_new_binding() {
    let secret = json!({"x-confman-encrypted": true, "x-confman-rotation-days": 7});
    let schema = json!({
        "properties": {
            "db.password": secret,
            "api/keys": secret,
            "api": {"type": "object"},
            "token": {"type": "string", "x-confman-encrypted": true},
        },
        "patternProperties": {"^vault/": secret},
    });
    let new = bind(&schema);
    let old = schema_set([schema]);
    for name in "db¦password DB.Password Db:Password db api api.keys[0] vault¦a Vault.A vault".split(' ') {
        assert_eq!(new.key_rules(name), new.key_rules("db.password"), "{name}");
        assert!(
            new.key_rules(name).encrypted && !old.key_rules(name).encrypted,
            "{name}"
        );
    }
    for name in ["db.host", "password", "d", "token.ttl", "vaults"] {
        assert!(!new.key_rules(name).is_masked(), "{name}");
    }
}

#[test]
fn violation_in_the_holder_of_a_secret_stops_at_its_key() {
    let schemas = bind(&json!({"properties": {"db/pin": {"x-confman-sensitive": true, "minLength": 4}}}));
    assert_violations(&schemas, &json!({"db": {"pin": "1"}}), &[("/db", "minLength")]);
}

#[test]
fn immutable_setting_is_set_only_under_its_own_name() {
    let schemas = bind(&json!({"properties": {"db/id": {"x-confman-immutable": true}}}));
    assert_eq!(change(&schemas, &json!({}), "db¦id", Some(json!(1))), []);
    let refused = change(&schemas, &json!({}), "DB.ID", Some(json!(2)));
    assert_eq!(locations(&refused), [("/DB.ID", "x-confman-immutable")]);
    assert!(refused[0].message.ends_with("db/id"), "{refused:?}");
}

#[test]
fn old_binding_ignores_slashes_and_says_so() {
    let schema = json!({"properties": {"db/port": {"maximum": 9}}});
    let compiled = compile(&schema).expect("a schema");
    assert_eq!(compiled.warnings(BindingVersion::default())[0].code, "OldSchemaBinding");
    assert!(compiled.warnings(NOW).is_empty());
    assert_eq!(
        bind(&schema).value_warnings(&object(&json!({"db¦port": "10"}))).len(),
        1
    );
    assert_violations(&schema_set([schema]), &json!({"db¦port": 10}), &[]);
}

#[test]
fn entry_of_a_folder_is_no_setting() {
    let schemas = bind(&json!({"properties": {"db/pin": {"x-confman-sensitive": true}, "mq": {"type": "integer"}}}));
    assert!(!schemas.key_rules("db¦").is_masked());
    assert_violations(&schemas, &json!({"mq¦": ""}), &[]);
}
