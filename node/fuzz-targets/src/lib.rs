//! One function for each target: takes any bytes, and panics if a promise of the parser is broken.

#![expect(clippy::missing_panics_doc, reason = "a panic is how a target reports a bug")]

use std::sync::Arc;

use confman_api::{cursor as cursor_form, key_form, target, yaml};
use confman_core::audit::AuditEvent;
use confman_core::diff::{self, MAX_ENTRIES, MAX_POINTER_BYTES};
use confman_core::idempotency::IdempotencyKey;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::json::Json;
use confman_core::proposal::Command;
use confman_core::schema::{MAX_VIOLATION_TEXT_BYTES, MAX_VIOLATIONS, Violation};
use confman_core::value::{ConfigValue, canonical_json_text};
use confman_core::webhook::WebhookUrl;
use confman_formats::options::{Credentials, Duplicates, Numbers, Options};
use confman_formats::{Format, Source, import};
use confman_schema::{CompiledSchema, NamespaceObject, SchemaSet, SchemaValue};

/// A target: its name and its body.
pub type Target = (&'static str, fn(&[u8]));

/// Every target.
pub const ALL: &[Target] = &[
    ("audit_line", audit_line),
    ("body", body),
    ("command", command),
    ("cursor", cursor),
    ("diff", diff),
    ("file", file),
    ("idempotency_key", idempotency_key),
    ("path", path),
    ("schema", schema),
    ("token", token),
    ("webhook_url", webhook_url),
];

fn text(bytes: &[u8]) -> &str {
    std::str::from_utf8(bytes).unwrap_or_default()
}

/// A path is one thing to every reader: what is parsed has the text it was parsed from, and no part of it is empty or dots.
pub fn path(bytes: &[u8]) {
    let text = text(bytes);
    if let Ok(path) = NamespacePath::parse(text) {
        assert_eq!(path.to_string(), text);
        let mut segments = text.split('/').skip(1);
        assert!(text == "/" || segments.all(|segment| !matches!(segment, "" | "." | "..") && segment.is_ascii()));
        assert!(text.len() <= NamespacePath::MAX_BYTES);
    }
    if let Ok(key) = ConfigKey::parse(text) {
        assert_eq!(key.as_str(), text);
        assert!(!text.contains('/') && text.len() <= ConfigKey::MAX_BYTES);
    }
    if let Ok(parsed) = target::key(text) {
        let path = target::key_path(&parsed.namespace, &parsed.key);
        assert_eq!(target::key(&path), Ok(parsed));
    }
    let namespace = target::namespace(target::strip_route_prefix(text, "/api/v1/config"));
    let error = namespace.err().or(target::request_id(text).err());
    assert!(error.is_none_or(|problem| problem.field.is_some() && problem.limit.is_some()));
}

/// A value that is accepted has one canonical form, which is accepted again as the same value, and a form in YAML.
pub fn body(bytes: &[u8]) {
    let text = text(bytes);
    let Ok(canonical) = canonical_json_text(text) else {
        assert!(ConfigValue::from_json_text(text).is_err());
        return;
    };
    assert_eq!(canonical_json_text(&canonical).as_deref(), Ok(canonical.as_str()));
    assert_eq!(Json::parse(&canonical).map(|json| json.text), Some(canonical.as_str()));
    assert!(yaml::from_json(&canonical).is_some());
    if let Ok(value) = ConfigValue::from_json_text(text) {
        let reparsed = ConfigValue::from_json_text(&value.to_json_text());
        assert_eq!(reparsed.as_ref(), Ok(&value));
        let stored = ConfigValue::from_stored(value.value_type(), value.canonical_bytes().to_vec());
        assert_eq!(stored.map(|stored| stored.digest()), Ok(value.digest()));
    }
}

/// A file in every format: it gives keys or a message, and if it is UTF-8, a byte-order mark or UTF-16 changes nothing.
pub fn file(bytes: &[u8]) {
    use Format::{Dotenv, Ini, Json, Properties, Toml, Yaml};
    let plain = Some(text(bytes)).filter(|text| !text.is_empty() && !text.contains(['\0', '\u{feff}']));
    let utf16 = plain.map(|text| {
        format!("\u{feff}{text}")
            .encode_utf16()
            .flat_map(u16::to_be_bytes)
            .collect::<Vec<_>>()
    });
    for format in [Dotenv, Properties, Ini, Json, Yaml, Toml] {
        let options = Options {
            format: Some(format),
            flatten: Some(".".to_owned()),
            duplicates: Some(Duplicates::Last),
            numbers: Some(Numbers::Text),
            credentials: Some(Credentials::Allow),
            ..Options::default()
        };
        let read = |bytes, options: &Options| {
            let (name, key) = ("file", None);
            import(&[Source { name, bytes, key }], options)
        };
        let imported = read(bytes, &options);
        assert!(!imported.entries.is_empty() || !imported.messages.is_empty());
        assert!(imported.entries.is_empty() || !imported.has_errors());
        let mut lines = imported.messages.iter().filter_map(|message| message.line);
        assert!(lines.all(|line| line <= bytes.len() + 1));
        if let Some(utf16) = &utf16 {
            let charset = Some("utf-16".to_owned());
            assert_eq!(read(utf16, &Options { charset, ..options }), imported);
        }
    }
}

/// Two values, split at the first zero byte: the diff is bounded, empty only for equal ones, and masked tells nothing.
pub fn diff(bytes: &[u8]) {
    let split = bytes.iter().position(|byte| *byte == 0).unwrap_or(bytes.len());
    let (before, after) = bytes.split_at(split);
    let value = |bytes: &[u8]| ConfigValue::from_json_text(text(bytes)).ok();
    let (before, after) = (value(before), value(after.get(1..).unwrap_or_default()));
    let unmasked = diff::diff(before.as_ref(), after.as_ref(), false);
    assert_eq!(unmasked.entries.is_empty(), before == after);
    assert!(unmasked.entries.len() <= MAX_ENTRIES);
    let pointers = unmasked.entries.iter().map(|entry| entry.pointer.len());
    assert!(pointers.sum::<usize>() <= MAX_POINTER_BYTES);
    let masked = diff::diff(before.as_ref(), after.as_ref(), true);
    let is_redacted =
        |entry: &diff::DiffEntry| entry.pointer.is_empty() && entry.before.is_none() && entry.after.is_none();
    assert!(masked.entries.len() <= 1 && masked.entries.iter().all(is_redacted));
}

/// A cursor names a place only to the query it is bound to.
pub fn cursor(bytes: &[u8]) {
    const QUERY: &str = "fingerprint1";
    let text = text(bytes);
    if let Some(position) = cursor_form::decode(text, QUERY) {
        assert_eq!(cursor_form::encode(QUERY, &position), text);
        assert_eq!(cursor_form::decode(text, "fingerprint2"), None);
    }
    let written = cursor_form::encode(QUERY, text);
    assert_eq!(cursor_form::decode(&written, QUERY).as_deref(), Some(text));
}

/// A key of the right form is short, visible ASCII and has room for its randomness.
pub fn token(bytes: &[u8]) {
    let text = text(bytes);
    if key_form::is_well_formed(text) {
        assert!(text.bytes().all(|byte| byte.is_ascii_graphic()));
        assert!(text.len() > key_form::RANDOM_BYTES);
    }
}

/// A key that is accepted is named by its bare and by its quoted form.
pub fn idempotency_key(bytes: &[u8]) {
    if let Ok(key) = IdempotencyKey::parse_header(text(bytes)) {
        let escaped = key.as_str().replace('\\', "\\\\").replace('"', "\\\"");
        assert_eq!(
            IdempotencyKey::parse_header(&format!("\"{escaped}\"")).as_ref(),
            Ok(&key)
        );
        assert_eq!(IdempotencyKey::parse(key.as_str()), Ok(key));
    }
}

/// A URL that is accepted can be taken apart, and its parts are those of its text.
pub fn webhook_url(bytes: &[u8]) {
    let text = text(bytes);
    if let Ok(url) = WebhookUrl::parse(text) {
        assert_eq!(url.as_str(), text);
        assert!(text.is_ascii() && text.len() <= WebhookUrl::MAX_BYTES);
        assert!(text.contains(url.authority()) && !url.authority().contains(['@', '\\', '#', ' ']));
        assert!(url.path_and_query().starts_with(['/', '?']) && url.port() > 0);
        let _ = url.host();
    }
}

/// An event that is read is written as the same event, and has a hash.
pub fn audit_line(bytes: &[u8]) {
    if let Ok(event) = serde_json::from_slice::<AuditEvent>(bytes) {
        let line = serde_json::to_string(&event).expect("an event serialises");
        assert_eq!(serde_json::from_str::<AuditEvent>(&line).ok().as_ref(), Some(&event));
        assert_eq!(event.computed_hash(), event.computed_hash());
    }
}

/// A command that is read is written as the same command.
pub fn command(bytes: &[u8]) {
    if let Ok(command) = serde_json::from_slice::<Command>(bytes) {
        let line = serde_json::to_string(&command).expect("a command serialises");
        assert_eq!(serde_json::from_str::<Command>(&line).ok(), Some(command));
    }
}

/// A schema, a value of a key, what becomes of it, and the value of another key, split at zero bytes: a schema that is
/// accepted is the same one in its canonical form, and a refused one is refused at a place that it has.
pub fn schema(bytes: &[u8]) {
    let mut parts = bytes.split(|byte| *byte == 0).map(text);
    let source = parts.next().unwrap_or_default();
    let compiled = match CompiledSchema::compile(source) {
        Ok(compiled) => compiled,
        Err(error) => {
            let document = serde_json::from_str::<serde_json::Value>(source);
            let is_elsewhere = !error.pointer.starts_with('/');
            assert!(
                is_elsewhere
                    || document
                        .ok()
                        .is_none_or(|document| document.pointer(&error.pointer).is_some())
            );
            return;
        }
    };
    let recompiled =
        CompiledSchema::compile(&compiled.document().to_string()).expect("an accepted schema is one again");
    assert_eq!(recompiled.digest(), compiled.digest());
    assert_eq!(recompiled.is_property_only(), compiled.is_property_only());
    assert_eq!(recompiled.key_rules("a"), compiled.key_rules("a"));

    let [key, other] = ["a", "b"].map(|key| ConfigKey::parse(key).expect("a key"));
    let mut value = || {
        Some(SchemaValue::from_value(
            &ConfigValue::from_json_text(parts.next()?).ok()?,
        ))
    };
    let alone = NamespaceObject::default().with_change(&key, value());
    let (new_value, other_value) = (value(), value());
    check_violations(
        &SchemaSet::new(vec![Arc::new(compiled)]),
        &key,
        &alone,
        &alone.with_change(&other, other_value),
        new_value,
    );
}

/// What is judged is bounded, hides what must be hidden, is true of the state after the change, and where keys are judged
/// alone the same beside other keys.
fn check_violations(
    schemas: &SchemaSet,
    key: &ConfigKey,
    alone: &NamespaceObject,
    with_other: &NamespaceObject,
    new_value: Option<SchemaValue>,
) {
    let after = with_other.with_change(key, new_value.clone());
    let found = schemas.validate_change(with_other, &after, key);
    let remaining = schemas.violations(&after);
    let rules = schemas.key_rules(key.as_str());
    let is_short = |text: &str| text.len() <= MAX_VIOLATION_TEXT_BYTES;
    for list in [&found, &remaining] {
        assert!(list.len() <= MAX_VIOLATIONS + 1);
        assert!(
            list.iter()
                .all(|violation| is_short(&violation.pointer) && is_short(&violation.message))
        );
        let inside = |violation: &Violation| violation.pointer.starts_with("/a/");
        assert!(!rules.is_hidden() || !list.iter().any(inside));
    }
    // Such rules look at the change, not at the state.
    let has_only_state_rules = !rules.immutable && rules.deprecated.is_none();
    if has_only_state_rules && remaining.len() <= MAX_VIOLATIONS {
        assert!(found.iter().all(|violation| remaining.contains(violation)));
    }
    let exceeded_budget = |list: &[Violation]| list.iter().any(|violation| violation.keyword == "too-large-for-schema");
    if schemas.is_property_only() {
        let found_alone = schemas.validate_change(alone, &alone.with_change(key, new_value), key);
        assert!(found_alone == found || exceeded_budget(&found_alone) || exceeded_budget(&found));
    }
}
