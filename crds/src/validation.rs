//! Validates specs with garde. schemars reads the same `length` and `range` attributes, so the CRD schemas and
//! admission enforce the same limits.
//!
//! Strings use `length(chars, …)`, because Kubernetes counts the length of a string in characters.

use garde::Validate;

/// Maximum number of field errors in one rejection message.
const MAX_ERRORS: usize = 8;

/// Validates `value`, found at the path `field` (such as `spec`) of an object. The error names up to `MAX_ERRORS`
/// invalid fields by their path in the manifest.
pub fn validate(field: &str, value: &impl Validate<Context = ()>) -> Result<(), String> {
    let errors = invalid_fields(field, value);
    if errors.is_empty() {
        return Ok(());
    }
    let errors: Vec<_> = errors
        .iter()
        .map(|(path, detail)| format!("{path}: {detail}"))
        .collect();
    Err(errors.join("; "))
}

/// Lists the fields that [`validate`] names, each with what is wrong with it.
pub fn invalid_fields(field: &str, value: &impl Validate<Context = ()>) -> Vec<(String, String)> {
    let Err(report) = value.validate() else {
        return Vec::new();
    };
    let mut errors = Vec::new();
    for (path, error) in report.iter().take(MAX_ERRORS) {
        let path = to_json_path(&path.to_string());
        errors.push((format!("{field}.{path}"), error.to_string()));
    }
    errors
}

/// Converts a path of Rust field names to their serialized names.
fn to_json_path(path: &str) -> String {
    let path = path.replace("schema.reference", "schema.ref");
    let mut words = path.split('_');
    let mut renamed = words.next().unwrap_or_default().to_owned();
    for mut chars in words.map(str::chars) {
        renamed.extend(chars.next().map(|first| first.to_ascii_uppercase()));
        renamed.extend(chars);
    }
    renamed
}

/// A garde rule that checks that `name` is a valid Kubernetes object name. Admission puts the name into a request URL
/// before the API server has checked it against the schema's pattern.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "the signature of a garde rule")]
pub(crate) fn check_object_name(name: &str, (): &()) -> garde::Result {
    let is_alphanumeric = |character: char| character.is_ascii_lowercase() || character.is_ascii_digit();
    let is_allowed = |character: char| is_alphanumeric(character) || matches!(character, '-' | '.');
    if name.starts_with(is_alphanumeric) && name.ends_with(is_alphanumeric) && name.chars().all(is_allowed) {
        return Ok(());
    }
    let name: String = name.chars().take(64).collect();
    Err(garde::Error::new(format!(
        "{name:?} is no name of an object: it has lower-case letters and digits, with - and . between them"
    )))
}

/// A garde adapter for strings that nodes limit in bytes. Unlike garde's default message, its error names the unit.
pub(crate) mod byte_limit {
    pub(crate) mod length {
        pub(crate) mod bytes {
            #[expect(clippy::ref_option, reason = "the signature of a garde rule")]
            pub(crate) fn apply(text: &Option<String>, (_, limit): (usize, usize)) -> garde::Result {
                match text.as_ref().map(String::len) {
                    Some(actual) if actual > limit => Err(garde::Error::new(format!(
                        "it has {actual} bytes, the limit is {limit}"
                    ))),
                    Some(_) | None => Ok(()),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;
    use serde_json::{Value, json};

    use super::*;
    use crate::{ConfigNamespaceSpec, ConfmanClusterSpec, PublishRequestSpec};

    fn check<T: DeserializeOwned + Validate<Context = ()>>(spec: Value) -> Result<(), String> {
        validate("spec", &serde_json::from_value::<T>(spec).expect("a spec"))
    }

    #[test]
    fn errors_use_manifest_field_paths() {
        for (field, value, path) in [
            (
                "historyRetention",
                json!({"versions": 1, "days": 0}),
                "historyRetention.versions",
            ),
            ("roles", json!({"admin": ["user:ada", ""]}), "roles.admin[1]"),
            (
                "projections",
                json!([{"configMapName": "", "format": "json"}]),
                "projections[0].configMapName",
            ),
            (
                "schema",
                json!({"ref": {"path": "/a", "revision": 0}}),
                "schema.ref.revision",
            ),
            ("clusterRef", json!({"name": "../demo"}), "clusterRef.name"),
            (
                "clusterRef",
                json!({"name": "demo", "namespace": "a/b"}),
                "clusterRef.namespace",
            ),
        ] {
            let mut spec = json!({"clusterRef": {"name": "demo"}, "path": "/a"});
            spec[field] = value;
            let error = check::<ConfigNamespaceSpec>(spec).expect_err(path);
            assert!(error.starts_with(&format!("spec.{path}: ")), "{error}");
        }
    }

    #[test]
    fn reason_limit_counts_bytes_others_count_chars() {
        let request = |reason: String, name: String| {
            check::<PublishRequestSpec>(json!({"namespaceRef": {"name": "a"}, "key": "k", "operation": "Delete",
                "reason": reason, "onBehalfOf": [name]}))
        };
        assert_eq!(request("ä".repeat(1024), "ä".repeat(256)), Ok(()));
        let rejected = request("ä".repeat(1025), "ada".to_owned());
        let expected = "spec.reason: it has 2050 bytes, the limit is 2048";
        assert_eq!(rejected, Err(expected.to_owned()));
        assert!(request(String::new(), "ä".repeat(257)).is_err());
    }

    #[test]
    fn cluster_spec_without_image_is_valid() {
        assert_eq!(check::<ConfmanClusterSpec>(json!({"rootAdmins": ["user:ada"]})), Ok(()));
    }
}
