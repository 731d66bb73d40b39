//! `AdmissionReview` v1 as this service reads and answers it. Objects stay raw text until their depth is known.

use std::collections::BTreeMap;

use kube::core::admission::Operation;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// What the API server sends.
#[derive(Debug, Deserialize)]
pub struct AdmissionReview<'a> {
    /// The question.
    #[serde(borrow)]
    pub request: AdmissionRequest<'a>,
}

/// One question.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AdmissionRequest<'a> {
    /// Id of the question; the answer carries it.
    pub uid: String,
    /// Which resource.
    pub resource: Resource,
    /// `status`, or empty for the object itself.
    #[serde(default)]
    pub sub_resource: String,
    /// Kubernetes namespace of the object.
    #[serde(default)]
    pub namespace: String,
    /// Name of the object; empty with `generateName`.
    #[serde(default)]
    pub name: String,
    /// What is done to it.
    pub operation: Operation,
    /// Who asks.
    pub user_info: UserInfo,
    /// The object as it would be stored.
    #[serde(borrow, default)]
    pub object: Option<&'a RawValue>,
    /// The object as it is stored.
    #[serde(borrow, default)]
    pub old_object: Option<&'a RawValue>,
    /// Nothing will be stored; nothing is signed.
    #[serde(default)]
    pub dry_run: bool,
}

/// Which resource.
#[derive(Debug, Deserialize)]
pub struct Resource {
    /// Plural name, such as `publishrequests`.
    pub resource: String,
}

/// Who asks, as the API server authenticated them.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct UserInfo {
    /// User name.
    #[serde(default)]
    pub username: String,
    /// User id.
    #[serde(default)]
    pub uid: Option<String>,
    /// Groups.
    #[serde(default)]
    pub groups: Vec<String>,
    /// What else the authenticator knows; the authorizers of cloud providers decide by it.
    #[serde(default)]
    pub extra: Option<BTreeMap<String, Vec<String>>>,
}

/// Status of what [`Denial::conflict`] refuses.
const CONFLICT_CODE: u16 = 409;
/// Status of what [`Denial::internal`] refuses.
const INTERNAL_ERROR_CODE: u16 = 500;

/// Why a request is refused, in words for the person who made it.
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

    /// The person has not the right.
    pub fn forbidden(message: impl Into<String>) -> Self {
        Self::new(403, "Forbidden", message.into())
    }

    /// The object is wrong.
    pub fn invalid(message: impl Into<String>) -> Self {
        Self::new(422, "Invalid", message.into())
    }

    /// Something that this needs is not there yet; trying again later helps.
    pub fn conflict(message: impl Into<String>) -> Self {
        Self::new(CONFLICT_CODE, "Conflict", message.into())
    }

    /// This service could not decide; trying again helps.
    pub fn internal(message: impl Into<String>) -> Self {
        Self::new(INTERNAL_ERROR_CODE, "InternalError", message.into())
    }

    /// Whether it says nothing about the request, but of this service at the moment.
    pub(super) fn is_internal(&self) -> bool {
        self.code == INTERNAL_ERROR_CODE
    }

    pub(super) fn is_conflict(&self) -> bool {
        self.code == CONFLICT_CODE
    }

    pub(super) fn status(&self) -> http::StatusCode {
        http::StatusCode::from_u16(self.code).unwrap_or(http::StatusCode::INTERNAL_SERVER_ERROR)
    }

    /// What the person reads.
    pub fn message(&self) -> &str {
        &self.message
    }
}

/// The object or the old object of a request, which must be there.
pub(super) fn require_object(raw: Option<&RawValue>) -> Result<&RawValue, Denial> {
    raw.ok_or_else(|| Denial::internal("the review has no object"))
}

/// Refuses an object that is too deep to parse, `metadata.managedFields` included.
pub(super) fn check_object_depth(raw: &RawValue) -> Result<(), Denial> {
    const MAX_DEPTH: usize = 100;
    match confman_translate::nesting_depth(raw.get().as_bytes()) {
        deep if deep > MAX_DEPTH => Err(Denial::invalid(format!(
            "the object is nested {deep} levels deep, the limit is {MAX_DEPTH}"
        ))),
        _ => Ok(()),
    }
}

/// Reads an object; what has the wrong type is named with its field.
pub(super) fn parse<T: DeserializeOwned>(raw: &RawValue) -> Result<T, Denial> {
    let mut text = serde_json::Deserializer::from_str(raw.get());
    serde_path_to_error::deserialize(&mut text).map_err(|error| {
        let (field, cause) = (error.path().to_string(), error.into_inner().to_string());
        // Line and column are those of the API server's text, not of the person's.
        let cause = cause.split(" at line ").next().unwrap_or_default();
        Denial::invalid(format!("{field}: {cause}"))
    })
}

/// Refuses `value`, which is at `field` of the object, if it breaks a limit of its type.
pub(super) fn validate(field: &str, value: &impl garde::Validate<Context = ()>) -> Result<(), Denial> {
    confman_crds::validate(field, value).map_err(Denial::invalid)
}

/// One operation of a JSON patch (RFC 6902): adds `value` at `path`, or replaces what is there.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct PatchOp {
    op: &'static str,
    path: String,
    value: Value,
}

impl PatchOp {
    /// Puts `value` at the JSON pointer `path`.
    pub fn set(path: impl Into<String>, value: Value) -> Self {
        Self {
            op: "add",
            path: path.into(),
            value,
        }
    }

    /// Removes what is at the JSON pointer `path` instead.
    pub(super) fn remove(path: String) -> Self {
        Self {
            op: "remove",
            path,
            value: Value::Null,
        }
    }
}

/// What comes of a review: additions to the object, or a refusal.
pub type AdmissionResult = Result<Vec<PatchOp>, Denial>;

/// The answer as the API server reads it. `kubectl` shows `warnings` to whoever made the object.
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
