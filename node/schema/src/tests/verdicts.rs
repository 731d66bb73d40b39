//! Tests the formats and regular expressions that the validator on its own would misjudge.

use std::sync::Arc;

use confman_core::cluster_version::BindingVersion;
use confman_core::digest::Digest;
use serde_json::{Value, json};

use super::{SchemaSet, compile, object, rejection};
use crate::SchemaCache;

const BEFORE: BindingVersion = BindingVersion(Some(8));
const NOW: BindingVersion = BindingVersion(Some(9));

fn bind(schema: &Value, bound_at: BindingVersion) -> SchemaSet {
    SchemaSet::from_bindings([(Arc::new(compile(schema).expect("a schema")), bound_at)])
}

fn accepts(set: &SchemaSet, text: &str) -> bool {
    set.violations(&object(&json!({ "a": text }))).is_empty()
}

fn with_pattern(pattern: &str) -> Value {
    json!({"properties": {"a": {"pattern": pattern}}})
}

#[test]
fn host_name_may_have_hyphens_in_third_and_fourth_place() {
    for (format, text, is_valid) in [
        ("hostname", "db--primary.shop.svc", true),
        ("hostname", "shop.db--primary", true),
        ("hostname", "xn--bcher-kva.example", true),
        ("hostname", "xn--X", false),
        ("hostname", "db--.shop", false),
        ("hostname", "-b--primary", false),
        ("hostname", "é--primary", false),
        ("email", "kim@db--primary.example", true),
        ("email", "kim@db--.example", false),
        ("email", "kim", false),
    ] {
        let set = bind(&json!({"properties": {"a": {"format": format}}}), BEFORE);
        assert_eq!(accepts(&set, text), is_valid, "{text}");
    }

    let draft_4 = json!({
        "$schema": "http://json-schema.org/draft-04/schema#",
        "properties": {"a": {"format": "hostname"}},
    });
    assert!(accepts(&bind(&draft_4, BEFORE), "xn--X"));
}

#[test]
fn plain_characters_in_patterns_are_read_as_in_javascript() {
    for (pattern, valid, invalid) in [
        (r"^\<[a-z]+\>$", "<name>", "name"),
        (r"^[\<\>]$", "<", "="),
        (r"^\\<$", r"\<", "<"),
        (r"^[\w-.]+$", "a-b.c", "a,b"),
        (r"^[+-\d]$", "-", ","),
        (r"^[\s-.-9]$", "9", "5"),
        (r"^\${.+}$", "${a}", "$a"),
        (r"^a\b{end}$", "a{end}", "a"),
        (r"^[\b]$", "\u{8}", "b"),
        (r"^[^\0]$", "0", "\0"),
        (r"^\p{Lu}{2}[a-c]\<$", "ÄBb<", "ÄB-<"),
    ] {
        let set = bind(&with_pattern(pattern), NOW);
        assert!(accepts(&set, valid) && !accepts(&set, invalid), "{pattern}");
    }
}

#[test]
fn patterns_apply_to_names_and_leave_data_alone() {
    let names = json!({"patternProperties": {r"^[\w-.]$": {"maxLength": 1, "x-confman-immutable": true}}});
    let set = bind(&names, NOW);
    assert!(accepts(&set, "x") && !accepts(&set, "xx") && set.key_rules("a").immutable);

    let data = json!({"pattern": r"\<"});
    let set = bind(&json!({"properties": {"a": {"const": data}, "enum": data}}), NOW);
    assert!(set.violations(&object(&json!({"a": data, "enum": "<"}))).is_empty());
}

#[test]
fn earlier_binding_keeps_its_word_boundaries() {
    let mut schema = with_pattern(r"^\<[a-z]+\>$");
    schema["patternProperties"] = json!({r"\<password\>": {"x-confman-sensitive": true}});
    let text = schema.to_string();
    let cache = SchemaCache::default();
    let compiled = cache.get(Digest::of(text.as_bytes()), &text).expect("a schema");
    assert_eq!(compiled.cluster_version(), 1);
    assert_eq!(compiled.warnings(BEFORE)[0].code, "OldSchemaBinding");
    assert!(compiled.warnings(NOW).is_empty());

    let [earlier, current] = [BEFORE, NOW].map(|at| SchemaSet::from_bindings([(Arc::clone(&compiled), at)]));
    for _ in 0..2 {
        assert!(accepts(&earlier, "name") && !accepts(&earlier, "<name>"));
        assert!(accepts(&current, "<name>") && !accepts(&current, "name"));

        // The second round builds both validators again.
        cache.clear();
    }
    assert!(earlier.key_rules("db-password").sensitive);
    assert!(!current.key_rules("db-password").sensitive);
}

#[test]
fn pattern_that_earlier_releases_refuse_needs_cluster_version_nine() {
    let version = |pattern: &str| compile(&with_pattern(pattern)).expect("a schema").cluster_version();
    assert_eq!(version(r"^[\w-.]+$"), 9);
    assert_eq!(version(r"^[\w.-]{1,3}$"), 1);
}

#[test]
fn refusal_of_a_pattern_names_only_its_own_cause() {
    let (_, why) = rejection(&with_pattern("(a").to_string());
    assert!(
        why.contains("syntax is invalid") && !why.contains("look-around"),
        "{why}"
    );
}
