//! Plans the changes for `ConfigMap`s in each format.

use confman_formats::write::properties;
use serde_json::{Value, json};

use super::*;

fn key(name: &str) -> ConfigKey {
    ConfigKey::parse_typed(name).expect("a key")
}

fn values(members: &Value) -> BTreeMap<ConfigKey, ConfigValue> {
    let members = members.as_object().expect("an object").iter();
    members
        .map(|(name, json)| {
            (
                key(name),
                ConfigValue::from_json_text(&json.to_string()).expect("a value"),
            )
        })
        .collect()
}

/// `null` stands for a deletion.
fn changes(members: &Value) -> Changes {
    let all = values(members).into_iter();
    all.map(|(key, value)| (key, (value.value_type() != ValueType::Null).then_some(value)))
        .collect()
}

fn store(own: &Value) -> Store {
    Store {
        own: values(own),
        ..Store::default()
    }
}

fn projection(mut spec: Value) -> Projection {
    spec["configMapName"] = json!("app");
    serde_json::from_value(spec).expect("a projection")
}

fn map(name: &str, data: &Value) -> ConfigMap {
    serde_json::from_value(json!({"metadata": {"name": name}, "data": data})).expect("a ConfigMap")
}

fn plan_one(store: &Store, spec: Value, data: &Value) -> Plan {
    plan(store, &[], &[], vec![(&projection(spec), map("app", data))]).expect("a plan")
}

#[test]
fn every_format_returns_awkward_text_unchanged() {
    for text in [
        "",
        " a ",
        "no",
        "007",
        r"it's \\ $HOME",
        "\"q\"",
        r"end\",
        "a\nb=c",
        "a\r\n",
        "é😀 #x",
    ] {
        let members = json!({"A": text, "B": "last"});
        let wanted = values(&members);
        let yaml = confman_api::yaml::from_json(&members.to_string()).expect("JSON");
        let mut files = vec![
            (json!({"format": "json"}), members.to_string()),
            (json!({"format": "yaml"}), yaml),
            (json!({"format": "properties"}), properties::render(&wanted)),
        ];
        for dialect in ["sh", "docker", "node"] {
            if let Ok(file) = dotenv::render(&wanted, dialect.parse().expect("a dialect")).into_complete() {
                files.push((json!({"format": "dotenv", "dialect": dialect}), file));
            }
        }
        for (spec, file) in files {
            let found = plan_one(&Store::default(), spec, &json!({"file": file}));
            assert_eq!((found.changes, found.warnings.len()), (changes(&members), 0), "{file}");
        }
    }
}

#[test]
fn known_keys_keep_their_names_and_types() {
    let live = store(&json!({"web/a:b": 1, "web/same": true, "web/zip": 1, "web/gone": 1, "web/é": 1, "other": 1}));
    let hints = Vec::from_iter(values(&json!({"web/c:d": [1], "web/same": "true"})));
    let web = projection(json!({"format": "keys", "folder": "web"}));
    let held = map(
        "app",
        &json!({"a__b": "2", "same": "true", "zip": "1.0", "c__d": "[1]", "new": "3"}),
    );
    let found = plan(&live, &[], &hints, vec![(&web, held)]).expect("a plan");
    let wanted = json!({"web/a:b": 2, "web/zip": "1.0", "web/c:d": [1], "web/new": "3", "web/gone": null});
    assert_eq!(found.changes, changes(&wanted));
}

#[test]
fn keys_outside_the_projection_are_not_deleted() {
    let live = store(&json!({"web/a": "two\nlines"}));
    let siblings = [projection(json!({"format": "keys", "folder": "web"}))];
    for (spec, data) in [
        (json!({"format": "keys"}), json!({})),
        (json!({"format": "keys", "folder": "web", "files": ["b"]}), json!({})),
        (json!({"format": "dotenv", "dialect": "docker"}), json!({"file": ""})),
    ] {
        let found = plan(&live, &siblings, &[], vec![(&projection(spec), map("app", &data))]);
        assert_eq!(found.expect("a plan").changes, Changes::new());
    }
}

#[test]
fn inherited_and_sensitive_differences_are_reported() {
    let live = Store {
        inherited: values(&json!({"same": 1, "changed": 1, "gone": 1})),
        secrets: BTreeSet::from([key("pin"), key("absent")]),
        ..Store::default()
    };
    let data = json!({"same": "1", "changed": "2", "pin": "1234"});
    let found = plan_one(&live, json!({"format": "keys", "effective": true}), &data);
    assert_eq!(
        (found.changes, found.warnings.len()),
        (changes(&json!({"changed": 2})), 3)
    );
}

#[test]
fn typed_config_map_names_the_keys_and_wins_a_conflict() {
    let [files, typed] = ["keys", "json"].map(|format| projection(json!({"format": format})));
    let wanted = json!({"a:b": 1, "c": 2});
    let maps = vec![
        (&files, map("files", &json!({"a__b": "1", "c": "3"}))),
        (&typed, map("typed", &json!({"file": wanted.to_string()}))),
    ];
    let found = plan(&Store::default(), &[], &[], maps).expect("a plan");
    assert_eq!(found.changes, changes(&wanted));
    assert_eq!(
        Vec::from_iter(found.warnings),
        ["ConfigMaps typed and files differ in c; typed is used"]
    );
}

#[test]
fn dotenv_order_that_needs_a_lost_name_is_reported() {
    let found = plan_one(
        &store(&json!({"a.c": 1})),
        json!({"format": "dotenv"}),
        &json!({"file": "a_b=1\na_c=1\n"}),
    );
    assert_eq!(found.warnings.len(), 1);
}

#[test]
fn last_keys_are_those_of_a_projection_that_would_be_empty() {
    let projections = ["old", "new"].map(|folder| projection(json!({"format": "keys", "folder": folder})));
    let live = store(&json!({"old/a": 1, "old/b": 1, "new/a": 1}));
    let deleted = BTreeSet::from([key("old/b"), key("new/a")]);
    assert_eq!(live.last_keys(&projections, &deleted), BTreeSet::from([key("new/a")]));
}

#[test]
fn final_key_is_not_overridden() {
    let live = Store {
        inherited: values(&json!({"region": "eu"})),
        final_in: BTreeMap::from([(key("region"), NamespacePath::parse("/teams").expect("a path"))]),
        ..Store::default()
    };
    let planned = plan_one(
        &live,
        json!({"format": "keys", "effective": true}),
        &json!({"region": "us"}),
    );
    assert!(planned.changes.is_empty());
    assert_eq!(planned.warnings.len(), 1);
    assert!(planned.warnings.iter().all(|it| it.contains("final in /teams")));
}
