//! Arguments that describe a change to one key, and their conversion to a `PublishRequest`. Shared by `submit` and
//! `render`.

use std::path::PathBuf;

use clap_complete::engine::ArgValueCandidates;
use confman_api::publish_request::spec_digest;
use confman_api::value::{ConfigValue, ValueType};
use confman_crds::{PublishRequest, PublishRequestSpec};
use confman_formats::export::to_json;
use confman_translate as translate;
use serde_json::{Value, json};

use crate::change::credentials::CredentialsFlag;
use crate::change::infer::{InputParser, ValueTypeFlags};
use crate::change::publishing::PublishingFlags;
use crate::client::connection::{Connection, Options};
use crate::client::location::ConfigLocation;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::text::sanitize;
use crate::{candidates, files};

/// The key to change, and its new value or deletion.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct ChangeArgs {
    /// The key to change.
    #[arg(add = ArgValueCandidates::new(candidates::keys))]
    pub(crate) key: String,
    /// The new value: JSON if it can be read as JSON, otherwise text.
    #[arg(allow_negative_numbers = true, required_unless_present_any = ["file", "delete"])]
    value: Option<String>,
    /// Read the value from a file; - for standard input. A file that is not text becomes a binary value.
    #[arg(short, long, conflicts_with = "value")]
    file: Option<PathBuf>,
    #[command(flatten)]
    value_type: ValueTypeFlags,
    /// Delete the key.
    #[arg(long, conflicts_with_all = ["value", "file", "said"])]
    pub(crate) delete: bool,
    #[command(flatten)]
    pub(crate) request: RequestArgs,
}

/// What a request has besides its values: reason, precondition, co-authors and publishing options.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct RequestArgs {
    /// Reason for the change, shown to reviewers and recorded in the audit log.
    #[arg(short, long)]
    pub(crate) reason: Option<String>,
    /// Fail unless this version is live; 0 if the key must not exist.
    #[arg(long, value_name = "VERSION")]
    pub(crate) expected_version: Option<u64>,
    /// A co-author of the change, who cannot approve it; can be repeated.
    #[arg(long, value_name = "USER")]
    pub(crate) on_behalf_of: Vec<String>,
    #[command(flatten)]
    pub(crate) publishing: PublishingFlags,
}

impl ChangeArgs {
    /// Builds the `PublishRequest` that gives the key at `path` this value. Contacts Kubernetes only if `path` is not
    /// `NAMESPACE/KEY`, as with an absolute path. Fails if the object would show a credential.
    pub(crate) async fn build_request(
        &self,
        options: &Options,
        path: &str,
        value: Option<&ConfigValue>,
        credentials: CredentialsFlag,
    ) -> Result<PublishRequest, Failure> {
        let by_object = path.split_once('/').filter(|(object, _)| !object.is_empty());
        let (object, key) = match by_object {
            Some((object, key)) => (object.to_owned(), key.to_owned()),
            None => object_name_and_key(&ConfigLocation::find(&Connection::open(options)?, path).await?)?,
        };
        credentials.find([(key.as_str(), value)]).refuse()?;

        let mut spec = operation_spec(value);
        spec["namespaceRef"] = json!({"name": object});
        spec["key"] = json!(key);
        self.request.build_request(spec)
    }

    /// Reads the new value, or `None` for a deletion, and prints warnings about it.
    pub(crate) fn read_value(&self) -> Result<Option<ConfigValue>, Failure> {
        let bytes = match (&self.value, &self.file) {
            _ if self.delete => return Ok(None),
            (Some(value), _) => value.clone().into_bytes(),
            (None, Some(file)) => files::read_file_or_stdin(file, u64::MAX)?,
            (None, None) => return Err(FailureKind::Usage.with_message("give a value, or a file with --file")),
        };
        let file = self.file.as_ref().map(|file| file.display().to_string());
        let mut inference = InputParser {
            flags: self.value_type,
            file: file.as_deref(),
            warnings: Vec::new(),
        };
        let value = inference.infer(&bytes)?;
        for warning in inference.warnings {
            print_notice(&sanitize(&warning));
        }
        Ok(Some(value))
    }
}

/// Reads a value as `submit` does without a flag for its type. `file` is where `bytes` came from.
pub(crate) fn infer_value(bytes: &[u8], file: Option<&str>) -> Result<ConfigValue, Failure> {
    let mut inference = InputParser {
        flags: ValueTypeFlags::default(),
        file,
        warnings: Vec::new(),
    };
    let value = inference.infer(bytes)?;
    for warning in inference.warnings {
        print_notice(&sanitize(&warning));
    }
    Ok(value)
}

/// Returns the spec fields that put `value`, or that delete the key.
pub(super) fn operation_spec(value: Option<&ConfigValue>) -> Value {
    let Some(value) = value else {
        return json!({"operation": "Delete"});
    };
    let mut spec = to_spec_field(value);
    spec["operation"] = json!("Put");
    spec
}

/// Returns a JSON object with the one spec field that represents `value` without loss.
pub(crate) fn to_spec_field(value: &ConfigValue) -> Value {
    let json = to_json(value);
    match value.value_type() {
        ValueType::Binary => json!({"binary": json}),
        ValueType::SecretRef => json!({"secretRef": json}),
        ValueType::String => json!({"text": json}),
        ValueType::Number | ValueType::Boolean | ValueType::Json if is_preserved_by_kubectl(&json) => {
            json!({"value": json})
        }
        ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => {
            json!({"json": value.to_json_text()})
        }
    }
}

/// Returns whether kubectl preserves `value` as a field of an object. It drops nulls and may round large numbers.
pub(crate) fn is_preserved_by_kubectl(value: &Value) -> bool {
    !translate::config_set::has_null(value) && !translate::has_large_number(value)
}

/// Returns the name of the `ConfigNamespace` that declares the location's namespace, and the location's key. Fails if
/// there is no such object or the location has no key.
pub(crate) fn object_name_and_key(location: &ConfigLocation) -> Result<(String, String), Failure> {
    let key = location.require_key()?.to_string();
    let Some((object, _)) = &location.object else {
        return Err(FailureKind::NotFound.with_message(format!(
            "{}: no ConfigNamespace in this Kubernetes namespace declares {}, so no request can be submitted here.\n\
             `{KUBECTL_CONFMAN} status` lists those that are; -n chooses another Kubernetes namespace",
            location.path(),
            location.namespace
        )));
    };
    Ok((object.clone(), key))
}

impl RequestArgs {
    /// Builds a `PublishRequest` from `spec` and these options. Its name is derived from its content, so equal changes
    /// get equal names.
    pub(crate) fn build_request(&self, mut spec: Value) -> Result<PublishRequest, Failure> {
        if let Some(reason) = &self.reason {
            spec["reason"] = json!(reason);
        }
        if let Some(version) = self.expected_version {
            spec["expectedVersion"] = json!(version);
        }
        if !self.on_behalf_of.is_empty() {
            spec["onBehalfOf"] = json!(self.on_behalf_of);
        }
        self.publishing.add_to_spec(&mut spec);
        let spec: PublishRequestSpec = serde_json::from_value(spec)
            .map_err(|error| FailureKind::Usage.with_message(format!("the request is not valid: {error}")))?;
        let content =
            translate::request_spec(&spec).map_err(|error| FailureKind::Usage.with_message(error.to_string()))?;
        let subject = if content.is_change_set() {
            &spec.namespace_ref.name
        } else {
            content.key.as_str()
        };
        let name = name_prefix(subject) + &spec_digest(&content).hex()[..8];
        Ok(PublishRequest::new(&name, spec))
    }
}

/// Converts a key to the prefix of an object name, using only lower-case letters, digits and `-`.
fn name_prefix(key: &str) -> String {
    let allowed = |letter: char| if letter.is_ascii_alphanumeric() { letter } else { '-' };
    let name: String = key.to_ascii_lowercase().chars().take(63).map(allowed).collect();
    match name.trim_matches('-') {
        "" => String::new(),
        name => format!("{name}-"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_altered_by_kubectl_use_json_text() {
        for (value, field) in [
            ("[1]", r#"{"value":[1]}"#),
            ("\"1\"", r#"{"text":"1"}"#),
            ("null", r#"{"json":"null"}"#),
            (r#"{"a":null}"#, r#"{"json":"{\"a\":null}"}"#),
        ] {
            assert_eq!(
                to_spec_field(&ConfigValue::from_json_text(value).expect("JSON")).to_string(),
                field
            );
        }
    }

    fn request_name(key: &str, value: i64, reason: Option<&str>) -> String {
        let request_args = RequestArgs {
            reason: reason.map(str::to_owned),
            ..RequestArgs::default()
        };
        let spec = json!({"namespaceRef": {"name": "payments"}, "key": key, "operation": "Put", "value": value});
        let request = request_args.build_request(spec).expect("a request");
        request.metadata.name.expect("a name")
    }

    #[test]
    fn request_name_derives_from_key_and_content() {
        let named = request_name("rate-limit", 1000, None);
        assert_eq!(named, request_name("rate-limit", 1000, None));
        assert!(
            named.starts_with("rate-limit-") && named.len() == "rate-limit-".len() + 8,
            "{named}"
        );
        assert_ne!(named, request_name("rate-limit", 2000, None));
        // The spec is immutable, so a different reason needs a different object.
        assert_ne!(named, request_name("rate-limit", 1000, Some("launch")));
        assert!(request_name("_DB.Url", 1, None).starts_with("db-url-"));
    }
}
