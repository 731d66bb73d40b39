//! The spec of a `PublishRequest`: each operation has its fields, and no others.

use std::collections::BTreeSet;

use confman_api::digest::Digest;
use confman_api::ids::ConfigKey;
use confman_api::internal::{Operation, RequestSpec};
use confman_api::value::ConfigValue;
use confman_crds::PublishRequestSpec;

use super::{FieldError, check_depth, parsed};

/// The spec of a request without `requestedBy`: what the requester's stamp binds.
pub fn request_spec(spec: &PublishRequestSpec) -> Result<RequestSpec, FieldError> {
    let operation = operation(&spec.operation)?;
    let on_behalf_of: BTreeSet<_> = spec.on_behalf_of.iter().cloned().collect();
    let (value, draft) = content(spec, operation)?;
    Ok(RequestSpec {
        namespace_ref: spec.namespace_ref.name.clone(),
        key: ConfigKey::parse(&spec.key).map_err(|error| FieldError::new("spec.key", error))?,
        operation,
        value,
        expected_version: version("spec.expectedVersion", spec.expected_version)?,
        reason: spec.reason.clone(),
        on_behalf_of,
        to_version: to_version(spec, operation)?,
        draft,
    })
}

fn operation(text: &str) -> Result<Operation, FieldError> {
    match text {
        "Put" => Ok(Operation::Put),
        "Delete" => Ok(Operation::Delete),
        "Rollback" => Ok(Operation::Rollback),
        _ => Err(FieldError::new("spec.operation", "must be Put, Delete or Rollback")),
    }
}

fn version(field: &str, number: Option<i64>) -> Result<Option<u64>, FieldError> {
    let convert = |number| u64::try_from(number).map_err(|_| FieldError::new(field, "must not be negative"));
    number.map(convert).transpose()
}

fn to_version(spec: &PublishRequestSpec, operation: Operation) -> Result<Option<u64>, FieldError> {
    const FIELD: &str = "spec.toVersion";
    match (operation, version(FIELD, spec.to_version)?) {
        (Operation::Rollback, None | Some(0)) => {
            let detail = "operation Rollback needs the version to go back to, 1 or more";
            Err(FieldError::new(FIELD, detail))
        }
        (Operation::Rollback, version @ Some(_)) => Ok(version),
        (Operation::Put | Operation::Delete | Operation::Govern, None) => Ok(None),
        (Operation::Put | Operation::Delete | Operation::Govern, Some(_)) => {
            let detail = format!("operation {operation:?} goes back to no version; leave it out");
            Err(FieldError::new(FIELD, detail))
        }
    }
}

/// The value or the draft that a `Put` publishes; every other operation has neither.
fn content(
    spec: &PublishRequestSpec,
    operation: Operation,
) -> Result<(Option<ConfigValue>, Option<Digest>), FieldError> {
    let given = [
        ("spec.value", spec.value.is_some()),
        ("spec.json", spec.json.is_some()),
        ("spec.text", spec.text.is_some()),
        ("spec.binary", spec.binary.is_some()),
        ("spec.secretRef", spec.secret_ref.is_some()),
        ("spec.draft", spec.draft.is_some()),
    ];
    let given: Vec<_> = given
        .iter()
        .filter(|(_, is_given)| *is_given)
        .map(|(field, _)| *field)
        .collect();
    match (operation, given.as_slice()) {
        (Operation::Put, []) => Err(FieldError::new(
            "spec",
            "operation Put needs one of value, json, text, binary, secretRef and draft (null is written as json: \"null\")",
        )),
        (Operation::Put, [_]) => match &spec.draft {
            Some(draft) => {
                let digest = parsed("spec.draft.digest", Digest::parse(&draft.digest))?;
                Ok((None, Some(digest)))
            }
            None => Ok((Some(value(spec)?), None)),
        },
        (Operation::Put, [_, second, ..]) => Err(FieldError::new(
            second,
            format!(
                "give exactly one of value, json, text, binary, secretRef and draft, not {} too",
                given[0]
            ),
        )),
        (Operation::Delete | Operation::Rollback | Operation::Govern, []) => Ok((None, None)),
        (Operation::Delete | Operation::Rollback | Operation::Govern, [first, ..]) => {
            let detail = format!("operation {operation:?} publishes no value of yours; leave it out");
            Err(FieldError::new(first, detail))
        }
    }
}

/// The one value that is given.
fn value(spec: &PublishRequestSpec) -> Result<ConfigValue, FieldError> {
    let (field, value) = if let Some(json) = &spec.json {
        ("spec.json", json_value("spec.json", json)?)
    } else if let Some(text) = &spec.text {
        ("spec.text", parsed("spec.text", ConfigValue::from_text(text))?)
    } else if let Some(binary) = &spec.binary {
        ("spec.binary", parsed("spec.binary", ConfigValue::from_base64(binary))?)
    } else if let Some(address) = &spec.secret_ref {
        (
            "spec.secretRef",
            parsed("spec.secretRef", ConfigValue::from_reference(address))?,
        )
    } else {
        let value = spec.value.as_ref().map(ToString::to_string).unwrap_or_default();
        ("spec.value", json_value("spec.value", &value)?)
    };
    let (actual, limit) = (value.canonical_bytes().len(), RequestSpec::MAX_VALUE_BYTES);
    if actual > limit {
        let detail = format!(
            "the value has {actual} bytes, the limit is {limit}; write it as a draft over HTTP and give draft.digest instead"
        );
        return Err(FieldError::new(field, detail));
    }
    Ok(value)
}

fn json_value(field: &str, text: &str) -> Result<ConfigValue, FieldError> {
    check_depth(field, text)?;
    ConfigValue::from_json_text(text).map_err(|error| FieldError::new(field, error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_operation_has_its_fields_and_no_others() {
        let refused = |fields: &str| {
            let json = format!(r#"{{"namespaceRef":{{"name":"n"}},"key":"k",{fields}}}"#);
            let spec: PublishRequestSpec = serde_json::from_str(&json).expect("a spec");
            request_spec(&spec).err().map(|error| error.field)
        };
        let digest = format!(r#"{{"digest":"sha256:{}"}}"#, "a".repeat(64));
        for allowed in [
            r#""operation":"Put","text":"1""#.to_owned(),
            format!(r#""operation":"Put","draft":{digest}"#),
            r#""operation":"Put","secretRef":"env://TOKEN""#.to_owned(),
            r#""operation":"Delete""#.to_owned(),
            r#""operation":"Rollback","toVersion":3"#.to_owned(),
        ] {
            assert_eq!(refused(&allowed), None, "{allowed}");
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
        ] {
            assert_eq!(refused(fields).as_deref(), Some(named), "{fields}");
        }
    }

    #[test]
    fn a_value_means_the_same_in_each_form() {
        let spec = |form: &str| {
            let json = format!(r#"{{"namespaceRef":{{"name":"n"}},"key":"k","operation":"Put",{form}}}"#);
            let spec = serde_json::from_str(&json).expect("a spec");
            request_spec(&spec).expect("a valid spec").value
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
