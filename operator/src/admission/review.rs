//! The subset of `AdmissionReview` v1 that the webhook reads and writes. Objects stay raw JSON until their nesting
//! depth has been checked.

use std::collections::BTreeMap;

use confman_api::access_log::{self, Entry, Event};
use confman_api::principal::Principal;
use kube::core::admission::Operation;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

#[derive(Debug, Deserialize)]
pub(crate) struct AdmissionReview<'a> {
    #[serde(borrow)]
    pub request: AdmissionRequest<'a>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct AdmissionRequest<'a> {
    /// Identifies this admission call; the response must carry the same UID.
    pub uid: String,
    pub resource: Resource,
    /// The subresource: `status`, or empty for the object itself.
    #[serde(default)]
    pub sub_resource: String,
    #[serde(default)]
    pub namespace: String,
    /// Name of the object; empty if it is being created with `generateName`.
    #[serde(default)]
    pub name: String,
    pub operation: Operation,
    pub user_info: UserInfo,
    #[serde(borrow, default)]
    pub object: Option<&'a RawValue>,
    /// The stored object before the update; `None` on create.
    #[serde(borrow, default)]
    pub old_object: Option<&'a RawValue>,
    /// Whether this is a dry run. Nothing will be stored then, so stamps get only a placeholder signature.
    #[serde(default)]
    pub dry_run: bool,
    /// The options of the write, such as its `fieldManager`.
    #[serde(default)]
    pub options: Value,
    /// The warnings for the response that its handler has found.
    #[serde(skip)]
    pub(super) warnings: Mutex<Vec<String>>,
}

impl AdmissionRequest<'_> {
    /// The tool that writes, such as `helm`, if it names itself.
    pub(super) fn field_manager(&self) -> Option<&str> {
        self.options["fieldManager"].as_str()
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct Resource {
    /// Plural name, such as `publishrequests`.
    pub resource: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
pub struct UserInfo {
    #[serde(default)]
    pub username: String,
    #[serde(default)]
    pub uid: Option<String>,
    #[serde(default)]
    pub groups: Vec<String>,
    /// Extra attributes from the authenticator. The authorizers of cloud providers depend on them.
    #[serde(default)]
    pub extra: Option<BTreeMap<String, Vec<String>>>,
}

const FORBIDDEN_CODE: u16 = 403;
const CONFLICT_CODE: u16 = 409;
const INTERNAL_ERROR_CODE: u16 = 500;

/// A denied admission request, with the HTTP status code, reason and message that the user sees.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Denial {
    code: u16,
    reason: &'static str,
    message: String,
}

impl Denial {
    fn new(code: u16, reason: &'static str, message: String) -> Self {
        Self { code, reason, message }
    }

    pub(crate) fn forbidden(message: impl Into<String>) -> Self {
        Self::new(FORBIDDEN_CODE, "Forbidden", message.into())
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(422, "Invalid", message.into())
    }

    /// A prerequisite or the current state does not allow the request; a later retry may succeed (409).
    pub(crate) fn conflict(message: impl Into<String>) -> Self {
        Self::new(CONFLICT_CODE, "Conflict", message.into())
    }

    /// Admission itself failed; a retry may succeed (500).
    pub fn internal(message: impl Into<String>) -> Self {
        Self::new(INTERNAL_ERROR_CODE, "InternalError", message.into())
    }

    pub(super) fn into_invalid(self) -> Self {
        Self::invalid(self.message)
    }

    pub(super) fn is_internal(&self) -> bool {
        self.code == INTERNAL_ERROR_CODE
    }

    pub(super) fn is_forbidden(&self) -> bool {
        self.code == FORBIDDEN_CODE
    }

    pub(super) fn is_conflict(&self) -> bool {
        self.code == CONFLICT_CODE
    }

    pub(super) fn status(&self) -> http::StatusCode {
        http::StatusCode::from_u16(self.code).unwrap_or(http::StatusCode::INTERNAL_SERVER_ERROR)
    }

    /// Writes this denial of `request` to the access log, unless admission itself failed.
    pub(super) fn log(&self, request: &AdmissionRequest<'_>) {
        let entry = self.access_entry(request);
        if self.is_internal() {
            tracing::warn!(
                request = entry.request.as_deref(),
                error = self.message(),
                "a review failed"
            );
        } else {
            access_log::record(Event::Refused, entry);
        }
    }

    fn access_entry(&self, request: &AdmissionRequest<'_>) -> Entry {
        let AdmissionRequest {
            operation,
            namespace,
            name,
            ..
        } = request;
        let resource = format!("{}/{}", request.resource.resource, request.sub_resource);
        let resource = resource.trim_end_matches('/');
        Entry {
            principal: Some(Principal::from_kubernetes_username(&request.user_info.username).to_string()),
            request: Some(format!("{operation:?} {resource} {namespace}/{name}")),
            reason: Some(self.reason.to_lowercase()),
            // Other messages can quote a value from the object.
            detail: self.is_forbidden().then(|| self.message.clone()),
            ..Entry::default()
        }
    }

    pub fn message(&self) -> &str {
        &self.message
    }
}

pub(super) fn require_object(raw: Option<&RawValue>) -> Result<&RawValue, Denial> {
    raw.ok_or_else(|| Denial::internal("the review has no object"))
}

/// Denies an object that is nested too deeply to parse, counting `metadata.managedFields`.
pub(super) fn check_object_depth(raw: &RawValue) -> Result<(), Denial> {
    const MAX_DEPTH: usize = 100;
    match confman_translate::nesting_depth(raw.get().as_bytes()) {
        depth if depth > MAX_DEPTH => Err(Denial::invalid(format!(
            "the object is nested {depth} levels deep, the limit is {MAX_DEPTH}"
        ))),
        _ => Ok(()),
    }
}

/// Deserializes `raw`. On failure, the denial names the offending field.
pub(super) fn parse<T: DeserializeOwned>(raw: &RawValue) -> Result<T, Denial> {
    let mut deserializer = serde_json::Deserializer::from_str(raw.get());
    serde_path_to_error::deserialize(&mut deserializer).map_err(|error| {
        let (field, cause) = (error.path().to_string(), error.into_inner().to_string());
        // Drop the line and column: they refer to the API server's JSON, not to the user's manifest.
        let cause = cause.split(" at line ").next().unwrap_or_default();
        Denial::invalid(format!("{field}: {cause}"))
    })
}

/// Checks `value` against its `garde` rules. `field` is the path of `value` in the object, for the error message.
pub(super) fn validate(field: &str, value: &impl garde::Validate<Context = ()>) -> Result<(), Denial> {
    confman_crds::validate(field, value).map_err(Denial::invalid)
}

/// One `add` or `remove` operation of a JSON patch (RFC 6902).
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct PatchOp {
    op: &'static str,
    path: String,
    value: Value,
}

impl PatchOp {
    /// Sets the JSON pointer `path` to `value`, replacing any existing value.
    pub(crate) fn set(path: impl Into<String>, value: Value) -> Self {
        Self {
            op: "add",
            path: path.into(),
            value,
        }
    }

    pub(super) fn remove(path: String) -> Self {
        Self {
            op: "remove",
            path,
            value: Value::Null,
        }
    }
}

/// The patch to apply to an allowed object (possibly empty), or the denial.
pub(crate) type AdmissionResult = Result<Vec<PatchOp>, Denial>;

/// What admission does to an object of a team that it allows.
#[derive(Default)]
pub(super) struct Mutation {
    pub(super) patch: Vec<PatchOp>,
    pub(super) warning: Option<String>,
}

/// Builds the `AdmissionReview` response for `result`. `kubectl` prints `warnings` to the user.
pub(super) fn response_json(uid: &str, result: &AdmissionResult, warnings: &[&str]) -> Value {
    let response = match result {
        Ok(patch) if patch.is_empty() => json!({"uid": uid, "allowed": true, "warnings": warnings}),
        Ok(patch) => {
            let patch = serde_json::to_vec(patch).unwrap_or_default();
            json!({"uid": uid, "allowed": true, "warnings": warnings, "patchType": "JSONPatch",
                "patch": STANDARD.encode(patch)})
        }
        Err(Denial { code, reason, message }) => json!({
            "uid": uid,
            "allowed": false,
            "status": {"code": code, "reason": reason, "message": message}
        }),
    };
    json!({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn access_log_names_the_user_and_omits_messages_that_quote_values() {
        let text = r#"{"uid": "1", "resource": {"resource": "configsets"}, "namespace": "shop", "name": "web",
            "operation": "UPDATE", "userInfo": {"username": "ada"}}"#;
        let request: AdmissionRequest<'_> = serde_json::from_str(text).expect("a request");
        let entry = Denial::forbidden("not yours").access_entry(&request);
        assert_eq!(entry.principal.as_deref(), Some("user:ada"));
        assert_eq!(entry.request.as_deref(), Some("Update configsets shop/web"));
        assert_eq!(entry.detail.as_deref(), Some("not yours"));
        assert_eq!(Denial::invalid("hunter2").access_entry(&request).detail, None);
    }
}
