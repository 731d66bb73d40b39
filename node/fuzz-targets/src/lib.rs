//! The fuzz targets. Each takes arbitrary bytes and panics if an invariant of its parser is violated.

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
use confman_formats::content::{ContentType, find_unportable, parse};
use confman_formats::options::{CredentialPolicy, DuplicatePolicy, NumberMode, Options};
use confman_formats::{Format, SourceFile, check_syntax, import};
use confman_schema::{CompiledSchema, NamespaceDocument, SchemaSet, SchemaValue};

pub type Target = (&'static str, fn(&[u8]));

pub const ALL: &[Target] = &[
    ("audit_line", audit_line),
    ("body", body),
    ("command", command),
    ("content", content),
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

/// Checks that paths and keys round-trip unchanged, and that no path segment is empty, `.` or `..`.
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
    if let Ok(parsed) = target::parse_key(text) {
        let path = target::key_path(&parsed.namespace, &parsed.key);
        assert_eq!(target::parse_key(&path), Ok(parsed));
    }
    let namespace = target::parse_namespace(target::strip_route_prefix(text, "/api/v1/config"));
    let error = namespace.err().or(target::parse_request_id(text).err());
    assert!(error.is_none_or(|problem| problem.field.is_some() && problem.limit.is_some()));
}

/// Checks that an accepted value has a stable canonical form, round-trips through it, and converts to YAML.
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

/// Imports the input in every format. Each import must yield keys or a message, and re-encoding UTF-8 input as UTF-16
/// with a byte-order mark must not change the result.
pub fn file(bytes: &[u8]) {
    use Format::{Dotenv, Ini, Json, Properties, Toml, Yaml};
    let plain = Some(text(bytes)).filter(|text| !text.is_empty() && !text.contains(['\0', '\u{feff}']));
    let utf16 = plain.map(|text| {
        let marked = format!("\u{feff}{text}");
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect::<Vec<_>>()
    });
    for format in [Dotenv, Properties, Ini, Json, Yaml, Toml] {
        let options = Options {
            format: Some(format),
            flatten: Some(".".to_owned()),
            duplicates: Some(DuplicatePolicy::Last),
            numbers: Some(NumberMode::Text),
            credentials: Some(CredentialPolicy::Allow),
            ..Options::default()
        };
        let read = |bytes, options: &Options| {
            let (name, key) = ("file", None);
            import(&[SourceFile { name, bytes, key }], options)
        };
        let imported = read(bytes, &options);
        assert!(!imported.entries.is_empty() || !imported.messages.is_empty());
        assert!(imported.entries.is_empty() || !imported.has_errors());
        let mut lines = imported.messages.iter().filter_map(|message| message.line);
        assert!(lines.all(|line| line <= bytes.len() + 1));
        if let Some(utf16) = &utf16 {
            let charset = Some("utf-16be".to_owned());
            assert_eq!(read(utf16, &Options { charset, ..options }), imported);
        }
    }
}

/// Reads the input as a file inside a value, in every format. Each error must name a line of the file, all bytes must
/// be charged, and a byte-order mark must not change the documents.
pub fn content(bytes: &[u8]) {
    let lines = 1..=bytes.len() + 2;
    for name in [
        "a.json",
        "a.jsonc",
        "a.yaml",
        "a.toml",
        "a.properties",
        "a.env",
        "a.xml",
    ] {
        let content_type = ContentType::from_file(name, "").expect("a known extension");
        let errors = [
            check_syntax(name, text(bytes)).err(),
            find_unportable(content_type, bytes),
        ];
        assert!(errors.iter().flatten().all(|error| lines.contains(&error.line)));
        match parse(content_type, bytes) {
            Err(error) => assert!(lines.contains(&error.line()) && error.size() >= bytes.len()),
            Ok(parsed) => {
                assert!(parsed.size() >= bytes.len());
                assert_eq!(parsed.documents().is_empty(), content_type.is_syntax_only());
                if bytes.is_ascii() {
                    let marked = parse(content_type, format!("\u{feff}{}", text(bytes)).as_bytes());
                    assert_eq!(marked.expect("the same file").documents(), parsed.documents());
                }
            }
        }
    }
}

/// Diffs two values, split at the first zero byte. The diff must be bounded, be empty only for equal values, and reveal
/// nothing when masked.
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

/// Checks that a cursor round-trips, and is valid only for the query that it was issued for.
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

/// Checks that a well-formed API key is visible ASCII and long enough to hold its random part.
pub fn token(bytes: &[u8]) {
    let text = text(bytes);
    if key_form::is_well_formed(text) {
        assert!(text.bytes().all(|byte| byte.is_ascii_graphic()));
        assert!(text.len() > key_form::RANDOM_BYTES);
    }
}

/// Checks that an accepted idempotency key parses the same in its bare and quoted forms.
pub fn idempotency_key(bytes: &[u8]) {
    if let Ok(key) = IdempotencyKey::parse_header(text(bytes)) {
        let escaped = key.as_str().replace('\\', "\\\\").replace('"', "\\\"");
        let quoted = IdempotencyKey::parse_header(&format!("\"{escaped}\""));
        assert_eq!(quoted.as_ref(), Ok(&key));
        assert_eq!(IdempotencyKey::parse(key.as_str()), Ok(key));
    }
}

/// Checks that the components of an accepted webhook URL are consistent with its text.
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

/// Checks that a parsed audit event round-trips through JSON and has a deterministic hash.
pub fn audit_line(bytes: &[u8]) {
    if let Ok(event) = serde_json::from_slice::<AuditEvent>(bytes) {
        let line = serde_json::to_string(&event).expect("an event serialises");
        assert_eq!(serde_json::from_str::<AuditEvent>(&line).ok().as_ref(), Some(&event));
        assert_eq!(event.compute_hash(), event.compute_hash());
    }
}

/// Checks that a parsed command round-trips through JSON.
pub fn command(bytes: &[u8]) {
    if let Ok(command) = serde_json::from_slice::<Command>(bytes) {
        let line = serde_json::to_string(&command).expect("a command serialises");
        assert_eq!(serde_json::from_str::<Command>(&line).ok(), Some(command));
    }
}

/// Compiles a schema and validates a change against it. The input has four parts, split at zero bytes: the schema, a
/// key's old value, its new value, and another key's value.
///
/// An accepted schema must compile the same from its canonical form. A rejection must point into the schema.
pub fn schema(bytes: &[u8]) {
    let mut parts = bytes.split(|byte| *byte == 0).map(text);
    let source = parts.next().unwrap_or_default();
    let compiled = match CompiledSchema::compile(source) {
        Ok(compiled) => compiled,
        Err(error) => {
            let document = serde_json::from_str::<serde_json::Value>(source);
            let is_elsewhere = !error.pointer.starts_with('/');
            let has_pointer = |document: serde_json::Value| document.pointer(&error.pointer).is_some();
            assert!(is_elsewhere || document.ok().is_none_or(has_pointer));
            return;
        }
    };
    let recompiled = CompiledSchema::compile(&compiled.document().to_string()).expect("the canonical form compiles");
    assert_eq!(recompiled.digest(), compiled.digest());
    assert_eq!(recompiled.is_property_only(), compiled.is_property_only());
    assert_eq!(recompiled.key_rules("a"), compiled.key_rules("a"));

    let [key, other] = ["a", "b"].map(|key| ConfigKey::parse(key).expect("a key"));
    let mut value = || {
        let value = ConfigValue::from_json_text(parts.next()?).ok()?;
        Some(SchemaValue::from_value(&value))
    };
    let alone = NamespaceDocument::default().with_change(&key, value());
    let (new_value, other_value) = (value(), value());
    let with_other = alone.with_change(&other, other_value);
    let schemas = SchemaSet::new(vec![Arc::new(compiled)]);
    check_violations(&schemas, &key, &alone, &with_other, new_value);
}

/// Checks that violations are bounded, do not expose hidden values, and match the state after the change. For a
/// property-only schema, other keys must not affect the result.
fn check_violations(
    schemas: &SchemaSet,
    key: &ConfigKey,
    alone: &NamespaceDocument,
    with_other: &NamespaceDocument,
    new_value: Option<SchemaValue>,
) {
    let after = with_other.with_change(key, new_value.clone());
    let found = schemas.validate_change(with_other, &after, key);
    let remaining = schemas.violations(&after);
    let rules = schemas.key_rules(key.as_str());
    let is_short = |text: &str| text.len() <= MAX_VIOLATION_TEXT_BYTES;
    for list in [&found, &remaining] {
        assert!(list.len() <= MAX_VIOLATIONS + 1);
        let is_bounded = |violation: &Violation| is_short(&violation.pointer) && is_short(&violation.message);
        assert!(list.iter().all(is_bounded));
        let inside = |violation: &Violation| violation.pointer.starts_with("/a/");
        assert!(!rules.is_masked() || !list.iter().any(inside));
    }
    // The immutable and deprecated rules apply to a change, not to the resulting state.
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
