//! Tests that a schema says nothing about a key outside its reach.

use confman_core::cluster_version::BindingVersion;
use confman_core::schema::KeyRules;
use confman_core::setting_name::to_stored;

use super::*;

const NAMES: [&str; 14] = [
    "db",
    "db.port",
    "db/port",
    "db:port",
    "DB_PORT",
    "db.port.max",
    "db.url",
    "dbPort",
    "db-port",
    "db/",
    "list[0]",
    "list",
    "application.yml",
    "region",
];

#[test]
fn key_outside_the_reach_has_no_rule_and_no_violation() {
    let values = [
        json!("x"),
        json!({"port": "x", "url": "x"}),
        json!(["x"]),
        json!("db:\n  port: x"),
    ];
    let strict = [json!(false), json!({"type": "integer", "x-confman-sensitive": true})];
    let mut outside = 0;
    for (listed, subschema) in NAMES.iter().flat_map(|name| strict.iter().map(move |it| (name, it))) {
        let schema = compile(&json!({"properties": {*listed: subschema}, "required": [listed]})).expect("a schema");
        let reach = schema.key_reach().expect("it names its keys");
        let set = SchemaSet::from_bindings([(Arc::new(schema), BindingVersion(Some(9)))]);

        for name in NAMES.map(to_stored).iter().filter(|name| !reach.may_concern(name)) {
            outside += 1;
            assert_eq!(set.key_rules(name), KeyRules::default(), "{name} beside {listed}");
            for value in &values {
                assert_eq!(
                    change(&set, &json!({}), name, Some(value.clone())),
                    [],
                    "{name} beside {listed}"
                );
                assert_eq!(
                    change(&set, &json!({&**name: value}), name, None),
                    [],
                    "{name} beside {listed}"
                );
            }
        }
    }
    assert!(outside > 100, "{outside}");
}

#[test]
fn schema_with_a_keyword_about_unnamed_keys_reaches_all() {
    let about_all = [
        json!({"additionalProperties": false}),
        json!({"patternProperties": {"^a": false}}),
        json!({"propertyNames": {"maxLength": 3}}),
        json!({"maxProperties": 3}),
        json!({"anyOf": [{"required": ["a"]}]}),
        json!(false),
    ];
    for schema in about_all {
        let nested = json!({"allOf": [{"$ref": "#/$defs/a"}], "$defs": {"a": schema}});
        assert!(compile(&nested).expect("a schema").key_reach().is_none(), "{schema}");
    }
}
