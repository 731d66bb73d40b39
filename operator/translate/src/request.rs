//! Converts a `PublishRequest` spec to the state machine's `RequestSpec`, checking that each operation has exactly the
//! fields it needs.

use confman_api::digest::Digest;
use confman_api::ids::{ConfigKey, RequestId};
use confman_api::internal::{Operation, RequestSpec};
use confman_api::publish_request::KeyChange;
use confman_api::setting_name::show_keys;
use confman_api::value::ConfigValue;
use confman_crds::{KeyChange as ChangeSpec, PublishRequestSpec};

use super::{FieldError, check_depth, collect_or_combine_errors, in_field};

/// Converts and validates `spec`. The result omits `requestedBy`, and is the content that the requester's stamp covers.
pub fn request_spec(spec: &PublishRequestSpec) -> Result<RequestSpec, FieldError> {
    let single_change = ChangeSpec {
        key: spec.key.clone(),
        operation: spec.operation.clone(),
        value: spec.value.clone(),
        json: spec.json.clone(),
        text: spec.text.clone(),
        binary: spec.binary.clone(),
        secret_ref: spec.secret_ref.clone(),
        draft: spec.draft.clone(),
        to_version: spec.to_version,
        expected_version: spec.expected_version,
    };

    let changes = if spec.changes.is_empty() {
        vec![convert_key_change("spec", &single_change)?]
    } else if single_change == ChangeSpec::default() {
        convert_key_changes(&spec.changes)?
    } else {
        let detail = "give either key or changes";
        return Err(FieldError::new("spec.changes", detail));
    };

    let changes = RequestSpec::from_changes(spec.namespace_ref.name.clone(), changes);
    let changes = changes.ok_or_else(|| FieldError::new("spec.changes", "it is empty"))?;
    let duplicates: Vec<&str> = changes.duplicate_keys().into_iter().map(ConfigKey::as_str).collect();
    if !duplicates.is_empty() {
        let detail = format!("duplicate keys: {}", show_keys(duplicates.join(", ")));
        return Err(FieldError::new("spec.changes", detail));
    }

    Ok(RequestSpec {
        reason: spec.reason.clone(),
        on_behalf_of: spec.on_behalf_of.iter().cloned().collect(),
        options: super::publishing::from_request(spec)?,
        expected_revision: convert_version("spec.expectedRevision", spec.expected_revision)?,
        amends: in_field("spec.amends", spec.amends.as_deref().map(RequestId::parse).transpose())?,
        reverts: in_field(
            "spec.reverts",
            spec.reverts.as_deref().map(RequestId::parse).transpose(),
        )?,
        ..changes
    })
}

fn convert_key_changes(given: &[ChangeSpec]) -> Result<Vec<KeyChange>, FieldError> {
    let numbered = given.iter().enumerate();
    let changes = numbered.map(|(index, change)| convert_key_change(&format!("spec.changes[{index}]"), change));
    let changes = collect_or_combine_errors(changes)?;
    check_total_size("spec.changes", &changes)?;
    Ok(changes)
}

/// Limit on the total size of all key names in one object. The status repeats them, and etcd stores at most 1.5 MiB.
const MAX_TOTAL_KEY_BYTES: usize = 128 * 1024;

/// Rejects keys or values that together are too large for one Kubernetes object.
pub(crate) fn check_total_size(field: &str, changes: &[KeyChange]) -> Result<(), FieldError> {
    let key_bytes: usize = changes.iter().map(|change| change.key.as_str().len()).sum();
    if key_bytes > MAX_TOTAL_KEY_BYTES {
        let detail = format!("the keys have {key_bytes} bytes, the limit is {MAX_TOTAL_KEY_BYTES}; split the change");
        return Err(FieldError::new(field, detail));
    }
    let values = changes.iter().filter_map(|change| change.value.as_ref());
    let actual: usize = values.map(|value| value.canonical_bytes().len()).sum();
    let limit = RequestSpec::MAX_OBJECT_BYTES;
    if actual > limit {
        let detail = format!("the values have {actual} bytes, the limit is {limit}; publish the large ones as drafts");
        return Err(FieldError::new(field, detail));
    }
    Ok(())
}

/// Converts and validates the change of one key. `field_path` locates the change in the object, for error messages.
pub(crate) fn convert_key_change(field_path: &str, spec: &ChangeSpec) -> Result<KeyChange, FieldError> {
    let operation = match spec.operation.as_str() {
        "Put" | "" => Operation::Put,
        "Delete" => Operation::Delete,
        "Rollback" => Operation::Rollback,
        _ => {
            let detail = "must be Put, Delete or Rollback";
            return Err(FieldError::new(&format!("{field_path}.operation"), detail));
        }
    };
    let key = in_field(&format!("{field_path}.key"), ConfigKey::parse_typed(&spec.key))?;
    let (value, draft) = parse_value_or_draft(field_path, spec, operation)?;
    Ok(KeyChange {
        key,
        operation,
        value,
        expected_version: convert_version(&format!("{field_path}.expectedVersion"), spec.expected_version)?,
        to_version: convert_rollback_version(field_path, spec, operation)?,
        draft,
    })
}

fn convert_version(field: &str, number: Option<i64>) -> Result<Option<u64>, FieldError> {
    let convert = |number| u64::try_from(number).map_err(|_| FieldError::new(field, "must not be negative"));
    number.map(convert).transpose()
}

fn convert_rollback_version(
    field_path: &str,
    spec: &ChangeSpec,
    operation: Operation,
) -> Result<Option<u64>, FieldError> {
    let field = &format!("{field_path}.toVersion");
    match (operation, convert_version(field, spec.to_version)?) {
        (Operation::Rollback, None | Some(0)) => {
            let detail = "operation Rollback needs the version to go back to, 1 or more";
            Err(FieldError::new(field, detail))
        }
        (Operation::Rollback, version @ Some(_)) => Ok(version),
        (Operation::Put | Operation::Delete | Operation::Govern | Operation::Unknown, None) => Ok(None),
        (Operation::Put | Operation::Delete | Operation::Govern | Operation::Unknown, Some(_)) => {
            let detail = format!("operation {operation:?} goes back to no version; leave it out");
            Err(FieldError::new(field, detail))
        }
    }
}

/// Returns the value or draft digest that a `Put` publishes. Other operations must have neither.
fn parse_value_or_draft(
    field_path: &str,
    spec: &ChangeSpec,
    operation: Operation,
) -> Result<(Option<ConfigValue>, Option<Digest>), FieldError> {
    let given = [
        ("value", spec.value.is_some()),
        ("json", spec.json.is_some()),
        ("text", spec.text.is_some()),
        ("binary", spec.binary.is_some()),
        ("secretRef", spec.secret_ref.is_some()),
        ("draft", spec.draft.is_some()),
    ];
    let given = given.into_iter().filter(|(_, is_given)| *is_given);
    let given: Vec<_> = given.map(|(field, _)| field).collect();

    match (operation, given.as_slice()) {
        (Operation::Put, []) => Err(FieldError::new(
            field_path,
            "operation Put needs one of value, json, text, binary, secretRef and draft (null is written as json: \"null\")",
        )),
        (Operation::Put, [_]) => match &spec.draft {
            Some(draft) => {
                let digest = in_field(&format!("{field_path}.draft.digest"), Digest::parse(&draft.digest))?;
                Ok((None, Some(digest)))
            }
            None => Ok((Some(parse_value(field_path, spec)?), None)),
        },
        (Operation::Put, [_, second, ..]) => Err(FieldError::new(
            &format!("{field_path}.{second}"),
            format!(
                "give exactly one of value, json, text, binary, secretRef and draft, not {field_path}.{} too",
                given[0]
            ),
        )),

        (Operation::Delete | Operation::Rollback | Operation::Govern | Operation::Unknown, []) => Ok((None, None)),
        (Operation::Delete | Operation::Rollback | Operation::Govern | Operation::Unknown, [first, ..]) => {
            let detail = format!("operation {operation:?} publishes no value of yours; leave it out");
            Err(FieldError::new(&format!("{field_path}.{first}"), detail))
        }
    }
}

/// Parses whichever value field is set, and checks its size.
fn parse_value(field_path: &str, spec: &ChangeSpec) -> Result<ConfigValue, FieldError> {
    let field = |name: &str| format!("{field_path}.{name}");
    if let Some(json) = &spec.json {
        parse_json_value(&field("json"), json)
    } else if let Some(text) = &spec.text {
        in_field(&field("text"), ConfigValue::from_text(text))
    } else if let Some(binary) = &spec.binary {
        in_field(&field("binary"), ConfigValue::from_base64(binary))
    } else if let Some(address) = &spec.secret_ref {
        in_field(&field("secretRef"), ConfigValue::from_reference(address))
    } else {
        let value = spec.value.as_ref().map_or_default(ToString::to_string);
        parse_json_value(&field("value"), &value)
    }
}

fn parse_json_value(field: &str, text: &str) -> Result<ConfigValue, FieldError> {
    check_depth(field, text)?;
    ConfigValue::from_json_text(text).map_err(|error| FieldError::new(field, error))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Converts a request for one key that has these further JSON members.
    fn convert(fields: &str) -> Result<RequestSpec, FieldError> {
        let json = format!(r#"{{"namespaceRef":{{"name":"n"}},"key":"k",{fields}}}"#);
        request_spec(&serde_json::from_str(&json).expect("a spec"))
    }

    #[test]
    fn each_operation_accepts_only_its_own_fields() {
        let invalid_field = |fields: &str| convert(fields).err().map(|error| error.field);
        let digest = format!(r#"{{"digest":"sha256:{}"}}"#, "a".repeat(64));
        for allowed in [
            r#""operation":"Put","text":"1""#.to_owned(),
            format!(r#""operation":"Put","draft":{digest}"#),
            r#""operation":"Put","secretRef":"env://TOKEN""#.to_owned(),
            r#""operation":"Delete""#.to_owned(),
            r#""operation":"Rollback","toVersion":3"#.to_owned(),
        ] {
            assert_eq!(invalid_field(&allowed), None, "{allowed}");
        }
        for (fields, named) in [
            (r#""operation":"Put""#, "spec"),
            (r#""operation":"Put","text":"1","value":1"#, "spec.text"),
            (r#""operation":"Put","text":"1","draft":{"digest":"x"}"#, "spec.draft"),
            (r#""operation":"Put","draft":{"digest":"x"}"#, "spec.draft.digest"),
            (r#""operation":"Put","secretRef":"open-sesame""#, "spec.secretRef"),
            (
                r#""operation":"Put","text":"1","secretRef":"env://A""#,
                "spec.secretRef",
            ),
            (r#""operation":"Put","text":"1","toVersion":1"#, "spec.toVersion"),
            (r#""operation":"Delete","json":"1""#, "spec.json"),
            (r#""operation":"Rollback","toVersion":1,"binary":"AA==""#, "spec.binary"),
            (r#""operation":"Rollback""#, "spec.toVersion"),
            (r#""operation":"Rollback","toVersion":0"#, "spec.toVersion"),
            (r#""operation":"Govern""#, "spec.operation"),
            (r#""operation":"Delete","expectedRevision":-1"#, "spec.expectedRevision"),
            (r#""operation":"Delete","undoWindow":"soon""#, "spec.undoWindow"),
            (r#""operation":"Delete","undoWindow":"8d""#, "spec.undoWindow"),
            (
                r#""operation":"Delete","undoWindow":"0s","autoUndo":true"#,
                "spec.autoUndo",
            ),
            (
                r#""operation":"Delete","publishAt":"2027-03-01T06:00:00""#,
                "spec.publishAt",
            ),
        ] {
            assert_eq!(invalid_field(fields).as_deref(), Some(named), "{fields}");
        }
    }

    #[test]
    fn expected_revision_is_stamped_only_when_set() {
        let stamped = |more: &str| {
            let spec = convert(&format!(r#""operation":"Delete"{more}"#));
            serde_json::to_value(spec.expect("a valid spec")).expect("JSON")
        };
        assert_eq!(stamped("").get("expectedRevision"), None);
        assert_eq!(stamped(r#","expectedRevision":0"#)["expectedRevision"], 0);
    }

    #[test]
    fn equivalent_value_forms_convert_equally() {
        let spec = |form: &str| {
            let spec = convert(&format!(r#""operation":"Put",{form}"#));
            spec.expect("a valid spec").value
        };
        assert_eq!(
            spec(r#""value":{"b":1.0,"a":-0.0}"#),
            spec(r#""json":"{ \"a\": 0, \"b\": 1 }""#)
        );
        assert_eq!(spec(r#""value":"x""#), spec(r#""text":"x""#));
        assert_ne!(spec(r#""value":1"#), spec(r#""text":"1""#));
        assert_ne!(spec(r#""secretRef":"env://A""#), spec(r#""text":"env://A""#));
    }
}
