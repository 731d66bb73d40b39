//! Request and response types of change sets: publish requests that change several keys of a namespace atomically.

use std::collections::BTreeSet;

use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::publish_request::{Operation, PublishingOptions, RequestedChange};
use confman_core::value::{ConfigValue, ValueType};
use garde::Validate;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::diff::present;
use crate::merge::ConflictedFile;
use crate::publishing::with_options;

with_options! {
    body:
    /// Submits a change set: one review publishes all of its keys or none. Give `changes`, `reverts` or `restoreTo`.
    #[derive(Clone, Debug, Serialize, Deserialize, ToSchema, Validate)]
    #[serde(rename_all = "camelCase", deny_unknown_fields)]
    #[garde(allow_unvalidated)]
    pub struct ChangeSetBody {
        /// Config namespace of the keys.
        #[schema(value_type = String)]
        pub namespace: NamespacePath,
        /// 1 to 2000 changes, each of a different key.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub changes: Option<Vec<KeyChangeBody>>,
        /// ID of a published request to revert. Later edits are kept; if they conflict, the problem lists `conflicts`.
        /// With `changes`, as a dry run returned them, it only records what they revert.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>)]
        pub reverts: Option<RequestId>,
        /// With `reverts`: the `conflicts` of an earlier attempt, each with the text to publish.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub resolved: Vec<ConflictedFile>,
        /// Restores the values that the namespace had at this time, and deletes the keys added since.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>, format = DateTime)]
        pub restore_to: Option<Timestamp>,
        /// The content revision that the namespace must have at submission and at publication, as returned by a dry run of
        /// `restoreTo`. `restoreTo` sets it automatically.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub expected_revision: Option<u64>,
        /// Reason for the change: at most 2 KiB.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub reason: Option<String>,
        /// ID of the rejected, withdrawn or superseded request that this one resubmits.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>)]
        pub resubmits: Option<RequestId>,
        /// ID of the unpublished request of which this is the next revision. If it is open, it is withdrawn.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schema(value_type = Option<String>)]
        pub amends: Option<RequestId>,
        /// Subjects on whose behalf the request is submitted. They cannot approve it.
        #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
        pub on_behalf_of: BTreeSet<String>,
    }
}

impl ChangeSetBody {
    /// Creates a body for `namespace` with no changes and all optional fields unset.
    pub fn new(namespace: NamespacePath) -> Self {
        Self {
            namespace,
            changes: None,
            reverts: None,
            resolved: Vec::new(),
            restore_to: None,
            expected_revision: None,
            reason: None,
            resubmits: None,
            amends: None,
            on_behalf_of: BTreeSet::new(),
            undo_window: None,
            auto_undo: false,
            publish_at: None,
            urgent: false,
            expires_after: None,
            standby: None,
            available_for: None,
        }
    }
}

/// The change of one key. A `Put` without a value publishes the key's draft.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct KeyChangeBody {
    /// The key to change.
    #[schema(value_type = String)]
    #[serde(deserialize_with = "ConfigKey::deserialize_typed")]
    pub key: ConfigKey,
    /// The operation on the key: `Put` (default), `Delete` or `Rollback`.
    #[serde(default = "put")]
    #[schema(value_type = String, example = "Put")]
    pub operation: Operation,
    /// The new value, any JSON; `null` is a value too.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Box<RawValue>>,
    /// The new value as text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// The new value as bytes in standard base64.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binary: Option<String>,
    /// The new value as a reference to an external secret, such as `vault://payments/stripe#key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_ref: Option<String>,
    /// Digest of the draft to publish.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub draft: Option<Digest>,
    /// The version that a `Rollback` restores.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
    /// The live version that the change is based on; 0 if the key must not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_version: Option<u64>,
}

impl KeyChangeBody {
    /// Creates a `Put` of `value`, or a `Delete` if it is `None`.
    pub fn put_or_delete(key: ConfigKey, value: Option<&ConfigValue>) -> Self {
        let string_if_type = |kind| {
            let value = value.filter(|value| value.value_type() == kind)?;
            value.json_string().map(String::from)
        };
        let json = value.filter(|value| value.json_string().is_none());
        Self {
            key,
            operation: value.map_or(Operation::Delete, |_| Operation::Put),
            value: json.and_then(|value| RawValue::from_string(value.to_json_text()).ok()),
            text: string_if_type(ValueType::String),
            binary: string_if_type(ValueType::Binary),
            secret_ref: string_if_type(ValueType::SecretRef),
            draft: None,
            to_version: None,
            expected_version: None,
        }
    }
}

/// The serde default of `operation`.
pub(crate) fn put() -> Operation {
    Operation::Put
}

/// One key of a submitted change set.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeyChangeView {
    /// The key to change.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The operation on the key: `Put`, `Delete` or `Rollback`.
    #[schema(value_type = String, example = "Put")]
    pub operation: Operation,
    /// The proposed value, any JSON; binary as a base64 string. Absent for a deletion and for secrets.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Box<RawValue>>,
    /// Type of the proposed value.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub value_type: Option<ValueType>,
    /// The version that a rollback restores.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
    /// The live version that the requester expected; 0 if the key must not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_version: Option<u64>,
    /// The key's last version at submission; 0 if it had none.
    pub base_version: u64,
    /// The version that the request published or, if the key was unchanged, the version that was already live.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published_version: Option<u64>,
    /// True if the value is a secret and so is not shown.
    pub sensitive: bool,
    /// True if the key already had the requested state, and so gets no new version.
    pub unchanged: bool,
}

impl KeyChangeView {
    /// Builds the view of `change`, hiding secrets. Returns `None` if the value is not JSON, which means a corrupt
    /// record.
    pub fn from_change(change: RequestedChange<'_>) -> Option<Self> {
        let sensitive = change.is_masked();
        let shown = change.value.filter(|_| !sensitive);
        let value = shown.map(|value| RawValue::from_string(value.to_json_text()));
        Some(Self {
            key: change.key.clone(),
            operation: change.operation,
            value: value.transpose().ok()?,
            value_type: change.value.map(ConfigValue::value_type),
            to_version: change.to_version,
            expected_version: change.expected_version,
            base_version: change.base_version,
            published_version: change.published_version,
            sensitive,
            unchanged: change.is_unchanged,
        })
    }
}
