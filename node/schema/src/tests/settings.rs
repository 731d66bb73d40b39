//! Tests of settings as Spring reads them: dotted, in any spelling, and in keys as well as files.

use std::sync::Arc;

use confman_core::cluster_version::BindingVersion;
use serde_json::{Value, json};

use super::{SchemaSet, change, compile, key, locations, object};

fn bind_at(version: u16, schema: &Value) -> SchemaSet {
    SchemaSet::from_bindings([(
        Arc::new(compile(schema).expect("a schema")),
        BindingVersion(Some(version)),
    )])
}

fn server_file(name: &str) -> Value {
    let server = json!({"properties": {"port": {"type": "integer", "maximum": 65_535}}});
    let content = json!({"properties": {"server": server}});
    json!({"properties": {name: {"contentMediaType": "application/yaml", "contentSchema": content}}})
}

/// Each case has a key, its text, and the keywords that it violates.
#[track_caller]
fn assert_keywords(schemas: &SchemaSet, cases: &[(&str, &str, &str)]) {
    for &(name, text, expected) in cases {
        let violations = schemas.violations(&object(&json!({name: text})));
        let keywords: Vec<_> = violations.iter().map(|found| found.keyword.as_str()).collect();
        assert_eq!(keywords.join(" "), expected, "{name}: {text}");
    }
}

#[test]
fn content_schema_covers_dotted_names_other_files_and_keys() {
    let schemas = bind_at(6, &server_file("application.yml"));
    assert_keywords(
        &schemas,
        &[
            ("application.yml", "server.port: 80", ""),
            ("application.yml", "server.port: 99999", "maximum"),
            ("application.yml", "server: {port: 99999}", "maximum"),
            ("application.yml", "Server: {PORT: 99999}", "maximum"),
            ("application-prod.yaml", "server: {port: 99999}", "maximum"),
            ("application.properties", "server.port=80", ""),
            ("application.properties", "server.port=http", "type"),
            ("application.properties", "server.port=${PORT}", ""),
            ("application.properties", "server.port=${PORT:99999}", "maximum"),
            ("server.port", "99999", "maximum"),
            ("server¦port", "99999", "maximum"),
            ("prometheus.yml", "server.port: 99999", ""),
        ],
    );
    let member = schemas.violations(&object(&json!({"server": {"port": 99_999}})));
    assert_eq!(locations(&member), [("/server/port", "maximum")]);
}

#[test]
fn schema_of_one_profile_spares_the_others() {
    assert_keywords(
        &bind_at(6, &server_file("application-prod.yml")),
        &[
            ("application-prod.yml", "server.port: 99999", "maximum"),
            ("application-dev.yml", "server.port: 99999", ""),
            ("server.port", "99999", ""),
        ],
    );
}

#[test]
fn constraints_of_keys_apply_inside_files() {
    let queue = json!({"type": "object", "required": ["host"], "properties": {"size": {"maximum": 9}}});
    let schema = json!({
        "properties": {
            "db.max-pool": {"maximum": 50},
            "debug": {"type": "boolean"},
            "pin": {"type": "string", "maxLength": 2},
            "mq": {"anyOf": [queue, {"type": "null"}]},
            "ports": {"type": "array", "items": {"maximum": 9}},
            "level": {"additionalProperties": {"enum": ["INFO"]}},
            "tls": {"if": {"required": ["on"]}, "else": {"properties": {"port": {"const": 80}}}},
        },
        "patternProperties": {"^limits/": {"maximum": 9}},
    });
    assert_keywords(
        &bind_at(6, &schema),
        &[
            ("application.yml", "db: {maxPool: 50}\npin: 12\nmq.size: 9", ""),
            ("application.yml", "tls: {'on': true, port: 443}", ""),
            ("application.yml", "db: {maxPool: 999}", "maximum"),
            ("application.properties", "debug=1", ""),
            ("application.properties", "debug=2", "type"),
            ("application.yml", "pin: 123", "maxLength"),
            ("application.yml", "mq.size: 10", "anyOf"),
            ("application.yml", "ports: [1, 10]", "maximum"),
            ("application.yml", "limits: {a: 10}", "maximum"),
            ("application.properties", "ports=1, 10", "maximum"),
            ("application.properties", "level.org.example=ALL", "enum"),
        ],
    );
}

#[test]
fn violation_in_any_document_has_its_line_and_blocks_only_when_new() {
    let schemas = bind_at(6, &server_file("application.yml"));
    let text = "server.port: 80\n---\nspring.config.activate.on-profile: prod\nserver.port: 99999\n";
    let before = json!({"application.yml": text});
    let found = schemas.violations(&object(&before));
    assert_eq!(locations(&found), [("/application.yml/server.port", "maximum")]);
    assert_eq!(found[0].message, "line 4: is greater than 65535");
    let write = |text: String| change(&schemas, &before, "application.yml", Some(Value::from(text))).len();
    assert_eq!(write(format!("name: shop\n{text}")), 0);
    assert_eq!(write(text.replace("80", "99999")), 1);
}

#[test]
fn file_cannot_evade_the_marks_of_a_setting() {
    let schemas = bind_at(
        6,
        &json!({"properties": {
            "db.password": {"x-confman-encrypted": true},
            "id": {"x-confman-immutable": true},
            "application-vault.yml": {"x-confman-encrypted": true},
        }}),
    );
    assert!(!schemas.key_rules("application.yml").is_masked());
    assert_keywords(
        &schemas,
        &[
            ("application.yml", "db: {password: hunter2}", "x-confman-encrypted"),
            (
                "application.properties",
                "DB.Password=${A:hunter2}",
                "x-confman-encrypted",
            ),
            ("application.yml", "db.password: ${DB_PASSWORD}", ""),
            ("application-vault.yml", "db: {password: hunter2}", ""),
            ("application.yml", "id: 2", "x-confman-immutable-in-file"),
        ],
    );
}

#[test]
fn old_binding_accepts_the_setting_and_warns() {
    let schema = server_file("application.yml");
    let old = bind_at(5, &schema);
    assert_keywords(&old, &[("application.yml", "server.port: 99999", "")]);
    let keys = ["application.yml", "server.port", "other"].map(key);
    let warnings = old.old_binding_warnings(&keys);
    let warned: Vec<_> = warnings.iter().map(|warning| warning.key.as_str()).collect();
    assert_eq!(warned, ["application.yml", "server.port"]);
    assert!(bind_at(6, &schema).old_binding_warnings(&keys).is_empty());
}

#[test]
fn any_spelling_satisfies_required_in_a_spring_file() {
    let content = json!({"required": ["db"], "properties": {"db": {"required": ["url", "max-pool"]}}});
    let file = json!({"contentMediaType": "application/yaml", "contentSchema": content});
    let schema = json!({"properties": {"application.yml": file, "other.yml": file}});
    let dotted = "db.url: a\ndb.maxPool: 5";
    assert_keywords(
        &bind_at(6, &schema),
        &[
            ("application.yml", dotted, ""),
            ("application.yml", "db: {url: a}\ndb.max-pool: 5", ""),
            ("application.yml", "db.url: a", "required"),
            ("application.yml", "dbs.url: a", "required"),
            ("other.yml", dotted, "required"),
        ],
    );
    assert_keywords(&bind_at(5, &schema), &[("application.yml", dotted, "required")]);
}

#[test]
fn reference_or_ciphertext_is_no_literal_secret() {
    for mark in ["x-confman-encrypted", "x-confman-sensitive", "x-confman-secret-ref"] {
        assert_keywords(
            &bind_at(6, &json!({"properties": {"pw": {mark: true}}})),
            &[
                ("application.yml", "pw: ${sm://name}", ""),
                ("application.yml", "pw: ${PW:${vault://secret/db#pw}}", ""),
                ("application.yml", "pw: '{cipher}682bc583'", ""),
                ("application.properties", "pw=ENC(682bc583)", ""),
                ("application.yml", "pw: ${sm://name:hunter2}", mark),
                ("application.yml", "pw: ${pw:postgres://hunter2@db}", mark),
            ],
        );
    }
}

#[test]
fn nested_placeholder_counts_as_its_default() {
    let schema = server_file("application.yml");
    let nested = "server:\n  port: ${PORT:80}";
    assert_keywords(
        &bind_at(6, &schema),
        &[
            ("application.yml", nested, ""),
            ("application.yml", "server:\n  port: ${PORT}", ""),
            ("application.yml", "server:\n  port: ${PORT:99999}", "maximum"),
            ("application.yml", "server:\n  port: ${PORT:http}", "type"),
            ("application.yml", "server:\n  port: ${PORT", "type"),
        ],
    );
    assert_keywords(&bind_at(5, &schema), &[("application.yml", nested, "type")]);
    assert_keywords(&bind_at(6, &server_file("other.yml")), &[("other.yml", nested, "type")]);
}

#[test]
fn nested_and_dotted_settings_are_judged_as_spring_converts_them() {
    let app = json!({"properties": {
        "country": {"type": "string", "pattern": "^[A-Z]{2}$"},
        "cache": {"type": "boolean"},
        "port": {"type": "integer", "maximum": 65_535},
        "level": {"type": "string", "enum": ["OFF", "INFO"]},
    }});
    let file = json!({"contentMediaType": "application/yaml", "contentSchema": {"properties": {"app": app}}});
    let schemas = bind_at(6, &json!({"properties": {"application.yml": file}}));
    for (setting, is_valid) in [
        ("country: SE", true),
        ("country: 'NO'", true),
        ("country: NO", false),
        ("cache: yes", true),
        ("cache: maybe", false),
        ("port: '8080'", true),
        ("port: '99999'", false),
        ("port: '8_080'", false),
        ("port: 99_999", false),
        ("level: OFF", true),
    ] {
        for text in [format!("app:\n  {setting}"), format!("app.{setting}")] {
            let violations = schemas.violations(&object(&json!({"application.yml": text})));
            assert_eq!(violations.is_empty(), is_valid, "{text}: {violations:?}");
        }
    }
}

#[test]
fn closed_object_allows_other_spellings_of_its_members() {
    let closed = |members: Value| json!({"type": "object", "properties": members, "additionalProperties": false});
    let db = closed(json!({"max-pool": {"type": "integer", "maximum": 9}}));
    let content = closed(json!({"db": db, "mq": {"anyOf": [db, {"type": "null"}]}, "open": {"type": "object"}}));
    let file = json!({"contentMediaType": "application/yaml", "contentSchema": content});
    let schema = json!({"properties": {"application.yml": file, "other.yml": file}});
    let (dotted, unknown) = ("db.max-pool: 5", "additionalProperties");
    assert_keywords(
        &bind_at(6, &schema),
        &[
            ("application.yml", dotted, ""),
            ("application.yml", "db: {maxPool: 5}", ""),
            ("application.yml", "mq: {maxPool: 5}", ""),
            ("application.yml", "open.any.name: 5", ""),
            ("application.yml", "db.max-pool: 10", "maximum"),
            ("application.yml", "db.typo: 5", unknown),
            ("application.yml", "db: {typo: '${A}'}", unknown),
            ("application.yml", "db.max-pool.size: 5", unknown),
            ("application.yml", "DB: {max-pool: 5, typo: 5}", unknown),
            ("other.yml", dotted, unknown),
        ],
    );
    assert_keywords(&bind_at(5, &schema), &[("application.yml", dotted, unknown)]);
}

#[test]
fn file_in_a_folder_is_a_spring_file() {
    let schema = json!({"properties": {"db.password": {"x-confman-encrypted": true}, "db.pool": {"maximum": 50}}});
    assert_keywords(
        &bind_at(6, &schema).for_applications(["orders"]),
        &[
            ("web¦application.yml", "db: {password: hunter2}", "x-confman-encrypted"),
            ("web¦application.yml", "db.password: ${DB_PASSWORD}", ""),
            ("eu¦web¦Application-prod.properties", "db.pool=999", "maximum"),
            ("web¦orders.yml", "db.pool: 999", "maximum"),
            ("web¦applications.yml", "db.pool: 999", ""),
            ("orders-config¦prometheus.yml", "db.pool: 999", ""),
        ],
    );
}

#[test]
fn pattern_for_the_files_of_a_folder_does_not_describe_their_settings() {
    assert_keywords(
        &bind_at(6, &json!({"patternProperties": {"^web/": {"minLength": 5}}})),
        &[("web¦application.yml", "web.port: 80", "")],
    );
}

#[test]
fn content_schema_in_a_folder_covers_the_spring_files_of_that_folder() {
    assert_keywords(
        &bind_at(6, &server_file("web/application.yml")),
        &[
            ("web¦application.yml", "server.port: 99999", "maximum"),
            ("web¦application.yml", "server: {port: 99999}", "maximum"),
            ("web¦application.yml", "server:\n  port: ${PORT:80}", ""),
            ("web¦application-prod.yml", "server: {port: 99999}", "maximum"),
            ("api¦application.yml", "server.port: 99999", ""),
        ],
    );
}
