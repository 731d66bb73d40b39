//! The `PublishRequest` CRD: a change of one or more keys, its reviews and its outcome.

use std::collections::BTreeMap;

use garde::Validate;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::publishing::{PublishingOptions, with_options};
use crate::review_rules::PullRequestStatus;
use crate::rollout_status::Delivery;
use crate::schema;
use crate::summary::StatusSummary;
use crate::validation::{byte_limit, check_object_name};

with_options! {
    request:
    /// The requested change. Immutable.
    #[derive(CustomResource, Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema, Validate)]
    #[kube(
        group = "confman.io",
        version = "v1alpha1",
        kind = "PublishRequest",
        doc = "A request to publish a change of one key, or of several atomically. Creating it submits it; reviewers approve it in its status.",
        namespaced,
        status = "PublishRequestStatus",
        shortname = "cpr",
        category = "confman",
        selectable = ".spec.namespaceRef.name",
        selectable = ".status.archived",
        printcolumn = r#"{"name":"Namespace","type":"string","jsonPath":".spec.namespaceRef.name"}"#,
        printcolumn = r#"{"name":"Key","type":"string","jsonPath":".spec.key"}"#,
        printcolumn = r#"{"name":"State","type":"string","jsonPath":".status.summary.state"}"#,
        printcolumn = r#"{"name":"Approvals","type":"integer","jsonPath":".status.countedApprovals"}"#,
        printcolumn = r#"{"name":"Needed","type":"integer","jsonPath":".status.requiredApprovals"}"#,
        printcolumn = r#"{"name":"Version","type":"integer","jsonPath":".status.publishedVersion"}"#,
        printcolumn = r#"{"name":"Requested by","type":"string","jsonPath":".spec.requestedBy.username"}"#,
        printcolumn = r#"{"name":"Reason","type":"string","jsonPath":".status.summary.reason"}"#,
        printcolumn = r#"{"name":"Delivery","type":"string","jsonPath":".status.conditions[?(@.type==\"Delivered\")].reason"}"#,
        printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#
    )]
    #[serde(rename_all = "camelCase")]
    #[schemars(extend("x-kubernetes-validations" = [
        {"rule": "self == oldSelf", "message": "spec is immutable: what people review must not change; make a new request, or keep the value in a ConfigSet"},
        {"rule": "has(self.changes) ? !has(self.key) && !has(self.operation) && !has(self.expectedVersion) : has(self.key)",
         "message": "give either key or changes"},
        {"rule": "[has(self.text), has(self.json), has(self.binary), has(self.secretRef), has(self.draft)].filter(given, given).size() <= (has(self.key) && (!has(self.operation) || self.operation == 'Put') ? 1 : 0)",
         "message": "operation Put takes exactly one of value, json, text, binary, secretRef and draft; Delete and Rollback take none of them"},
        {"rule": "has(self.toVersion) == (has(self.operation) && self.operation == 'Rollback')",
         "message": "toVersion is the version that operation Rollback goes back to; no other operation has one"}
    ]))]
    #[garde(allow_unvalidated)]
    pub struct PublishRequestSpec {
        /// The `ConfigNamespace` in the same Kubernetes namespace.
        #[garde(dive)]
        pub namespace_ref: NamespaceRef,
        /// The key to change: up to 253 bytes of visible characters and inner spaces. A nested key has slashes.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        #[garde(length(chars, max = 253))]
        pub key: String,
        /// `Put` a new value, `Delete` the key, or `Rollback` to an earlier version. Default: `Put`.
        #[schemars(extend("enum" = ["Put", "Delete", "Rollback"]))]
        #[serde(default, skip_serializing_if = "String::is_empty")]
        pub operation: String,
        /// The new value, as any JSON.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(schema_with = "schema::any_json")]
        pub value: Option<serde_json::Value>,
        /// The value as JSON text, kept exactly as written: at most 1 MiB.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(length(chars, min = 1, max = 1_048_576))]
        pub json: Option<String>,
        /// The value as a string: at most 1 MiB.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(length(chars, max = 1_048_576))]
        pub text: Option<String>,
        /// The value as bytes in base64: at most 1 MiB decoded.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(length(chars, max = 1_398_104))]
        pub binary: Option<String>,
        /// The value as a reference to an external secret, such as `vault://payments/stripe#key`: at most 2048 bytes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(regex(pattern = r"^(vault://|keyvault://|k8s://secret/|env://)[!-~]+$"))]
        #[garde(length(chars, max = 2048))]
        pub secret_ref: Option<String>,
        /// Publishes a draft that was written over HTTP. Use it for values that are too large for a Kubernetes object.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(dive)]
        pub draft: Option<DraftRef>,
        /// The version to roll back to. Only for `Rollback`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(range(min = 1))]
        pub to_version: Option<i64>,
        /// The live version that the change is based on; 0 if the key must not exist. It can also be the version that
        /// deleted the key. Default: the live version at submission.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(range(min = 0))]
        pub expected_version: Option<i64>,
        /// The content revision that the config namespace must still have: a later change of any of its keys supersedes
        /// the request. `kubectl confman restore` sets it. Default: only the request's keys are checked.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(range(min = 0))]
        pub expected_revision: Option<i64>,
        /// A change set: 1 to 2000 keys that are published atomically. Use it instead of `key`, `operation` and the value
        /// fields.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(extend("minItems" = 1))]
        #[garde(length(max = 2000), dive)]
        pub changes: Vec<KeyChange>,
        /// Reason for the change: at most 2048 bytes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(adapt(byte_limit), length(bytes, max = 2048))]
        pub reason: Option<String>,
        /// ID of the unpublished request of which this is the next revision: the UID of its object. If it is open, it
        /// is withdrawn. `kubectl confman amend` sets it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(length(chars, min = 1, max = 64))]
        pub amends: Option<String>,
        /// ID of the published request that this one takes back. `kubectl confman revert` sets it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(length(chars, min = 1, max = 64))]
        pub reverts: Option<String>,
        /// User names of the people on whose behalf the request is submitted. They cannot approve it.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[schemars(extend("x-kubernetes-list-type" = "set"))]
        #[garde(length(max = 16), inner(length(chars, min = 1, max = 256)))]
        pub on_behalf_of: Vec<String>,
    }
    after_options {
        /// The requester, as the API server authenticated them. Written by admission only.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub requested_by: Option<RequestedBy>,
        /// The `ConfigSet` whose edit this request publishes. Only the operator creates such requests.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(dive)]
        pub config_set_ref: Option<ConfigSetRef>,
    }
}

impl PublishRequestSpec {
    /// Creates the spec of a change set, with all optional fields unset.
    ///
    /// ```
    /// use confman_crds::{KeyChange, NamespaceRef, PublishRequest, PublishRequestSpec};
    ///
    /// let change = KeyChange { key: "rate-limit".to_owned(), value: Some(100.into()), ..KeyChange::default() };
    /// let mut spec = PublishRequestSpec::from_changes(NamespaceRef { name: "payments".to_owned() }, vec![change]);
    /// spec.undo_window = Some("1h".to_owned());
    /// let request = PublishRequest::new("raise-rate-limit", spec);
    /// assert!(request.spec.keys().eq(["rate-limit"]));
    /// ```
    pub fn from_changes(namespace_ref: NamespaceRef, changes: Vec<KeyChange>) -> Self {
        Self {
            namespace_ref,
            changes,
            ..Self::default()
        }
    }

    /// Returns the changed keys: `key` for a single-key request, or those in `changes` for a change set.
    pub fn keys(&self) -> impl Iterator<Item = &str> {
        let single = Some(self.key.as_str()).filter(|key| !key.is_empty());
        single
            .into_iter()
            .chain(self.changes.iter().map(|change| change.key.as_str()))
    }
}

/// The change of one key in a change set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct KeyChange {
    /// The key to change.
    #[garde(length(chars, min = 1, max = 253))]
    pub key: String,
    /// The operation on the key: `Put`, `Delete` or `Rollback`. Default: `Put`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(extend("enum" = ["Put", "Delete", "Rollback"]))]
    pub operation: String,
    /// The new value, as any JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "schema::any_json")]
    pub value: Option<serde_json::Value>,
    /// The value as JSON text, kept exactly as written: at most 1 MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 1_048_576))]
    pub json: Option<String>,
    /// The value as a string: at most 1 MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, max = 1_048_576))]
    pub text: Option<String>,
    /// The value as bytes in base64: at most 1 MiB decoded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, max = 1_398_104))]
    pub binary: Option<String>,
    /// The value as a reference to an external secret, such as `vault://payments/stripe#key`: at most 2048 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^(vault://|keyvault://|k8s://secret/|env://)[!-~]+$"))]
    #[garde(length(chars, max = 2048))]
    pub secret_ref: Option<String>,
    /// Publishes a draft that was written over HTTP. Use it for values that are too large for a Kubernetes object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub draft: Option<DraftRef>,
    /// The version to roll back to. Only for `Rollback`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 1))]
    pub to_version: Option<i64>,
    /// The live version that the change is based on; 0 if the key must not exist. It can also be the version that
    /// deleted the key. Default: the live version at submission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 0))]
    pub expected_version: Option<i64>,
}

/// A `ConfigNamespace` in the same Kubernetes namespace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct NamespaceRef {
    /// Name of the `ConfigNamespace`.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 253), custom(check_object_name))]
    pub name: String,
}

/// A `ConfigSet` in the same Kubernetes namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
pub struct ConfigSetRef {
    /// Name of the `ConfigSet`.
    #[garde(length(chars, min = 1, max = 253), custom(check_object_name))]
    pub name: String,
}

/// A reference to the draft of the key that is being changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct DraftRef {
    /// Digest of the draft's value, as the node returned it: `sha256:` and 64 hex digits. It no longer matches once the
    /// draft changes.
    #[schemars(regex(pattern = r"^sha256:[0-9a-f]{64}$"))]
    #[garde(length(chars, max = 71))]
    pub digest: String,
}

/// The requester's identity, with admission's MAC over that identity, the spec and the object's name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RequestedBy {
    /// User name.
    #[schemars(length(min = 1, max = 256))]
    pub username: String,
    /// User UID, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 256))]
    pub uid: Option<String>,
    /// The user's groups that match the cluster's `identity.groups`, which by default excludes only `system:*`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200), inner(length(max = 256)))]
    pub groups: Vec<String>,
    /// ID of the cluster that the stamp is valid for.
    #[serde(default)]
    #[schemars(length(max = 64))]
    pub cluster_id: String,
    /// Digest of the spec, excluding `requestedBy`.
    #[serde(default)]
    #[schemars(length(max = 71))]
    pub spec_digest: String,
    /// Nonce that prevents replay: 32 hex digits.
    #[serde(default)]
    #[schemars(length(max = 32))]
    pub nonce: String,
    /// Time of submission.
    #[serde(default)]
    #[schemars(length(max = 32))]
    pub time: String,
    /// ID of the stamp key that admission used.
    #[serde(default)]
    #[schemars(length(max = 64))]
    pub key_id: String,
    /// MAC over this stamp, in base64. Admission exchanges the MAC for a signature once the object is stored.
    #[serde(default)]
    #[schemars(length(max = 88))]
    pub signature: String,
}

/// The observed state of a request: its reviews, and its progress as recorded in the Raft log.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = [
    {"rule": "!has(oldSelf.reviews) || (has(self.reviews) && oldSelf.reviews.all(o, self.reviews.exists(n, n.reviewer == o.reviewer)))",
     "message": "a review cannot be removed; with kubectl apply, each reviewer needs a --field-manager of their own"},
    {"rule": "!has(oldSelf.state) || !(oldSelf.state in ['Published', 'Rejected', 'Withdrawn', 'Superseded']) || !has(oldSelf.reviews) || (has(self.reviews) && (self.reviews == oldSelf.reviews || (has(oldSelf.undoUntil) && !has(oldSelf.undone) && self.reviews.all(n, n.decision == 'Undo' || n in oldSelf.reviews))))",
     "message": "the request is decided; its reviews stay as they are, except for an Undo within its undo window"}
]))]
pub struct PublishRequestStatus {
    /// The `metadata.generation` that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Conditions: `Ready` (the change is published or on standby), `Reconciling`, `Stalled`, `PullRequestVerified` (with
    /// `workflow.pullRequests`) and, with rollouts or a watch, `Delivered`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "schema::conditions")]
    pub conditions: Vec<Condition>,
    /// What `kubectl get` shows. It is derived from the conditions, which programs should read instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<StatusSummary>,
    /// `PendingReview`, `Approved`, `Published`, `Rejected`, `Withdrawn` or `Superseded`. Unset until the nodes accept
    /// the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub state: Option<String>,
    /// True once nothing more is expected to happen to the request, so that the operator no longer watches it. The
    /// field selector `status.archived!=true` lists the others.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub archived: bool,
    /// Digest of the cluster, path, key, operation, value, base version, and publishing options. A review
    /// must give it as `reviewedDigest`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 71))]
    pub digest: Option<String>,
    /// Number of approvals required; 0 for an unreviewed request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub required_approvals: Option<i32>,
    /// Number of valid approvals so far, including those of pull requests. An open request with several pull requests
    /// shows that of the one that lacks the most.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub counted_approvals: Option<i32>,
    /// The version of the key that the request published.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published_version: Option<i64>,
    /// The undo window that reviewers approve: `spec.undoWindow`, or the namespace's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub undo_window: Option<String>,
    /// Whether reviewers approve an automatic undo: `spec.autoUndo`, or the namespace's default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auto_undo: Option<bool>,
    /// End of the undo window of a published request. The undo becomes impossible earlier if one of the request's keys
    /// gets a newer version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub undo_until: Option<String>,
    /// When a published request with `spec.expiresAfter` is or was to be taken back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub expires_at: Option<String>,
    /// When a standby change can no longer be activated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub available_until: Option<String>,
    /// Details of the undo, once the change is undone. `state` stays `Published`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undone: Option<Undone>,
    /// For a change set: map of each changed key to the version that its change is based on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("maxProperties" = 2000))]
    pub base_versions: Option<BTreeMap<String, i64>>,
    /// The change of the effective values as a diff: lines begin with `-` (removed), `+` (added) or a space. Secrets
    /// are masked. Truncated at 16 KiB, with a note on the last line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16_384))]
    pub diff: Option<String>,
    /// The keys whose old or new value is inherited, such as `timeout: 30 (from /environments) → 3`. Secrets are masked.
    /// Also the keys for which pods may have a temporary or canary value. After 50 keys, a last line counts the rest.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 51), inner(length(max = 2048)))]
    pub effective: Vec<String>,
    /// True while the request is open and a `final` value in it would override a descendant's own value. The approvers
    /// must then include an admin of both the config namespace and its parent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_admin: bool,
    /// Subjects whose role lets them approve the request, such as `group:leads` or `user:bob`: the first 64. Empty once
    /// the request is decided.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 600)))]
    pub eligible_approvers: Vec<String>,
    /// What the rules in `workflow.approvers` still require, such as `1 approval from group:dba for db.*`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 1024)))]
    pub unmet_rules: Vec<String>,
    /// How many of `unmetRules` wait for machines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unmet_machine_rules: Option<i32>,
    /// How many more approvals `minNativeApprovals` needs in Confman, besides those of the pull requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub native_approvals_missing: Option<i32>,
    /// The merged pull requests that made this change, oldest first. Each needs enough approvals by itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub pull_requests: Vec<PullRequestStatus>,
    /// The schema violations that block the request: the first 50.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    pub violations: Vec<Violation>,
    /// Likely mistakes, such as a `.yaml` key that does not parse. A finished request keeps its last warnings.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    pub warnings: Vec<Warning>,
    /// Progress of the change in each workload, if the namespace has rollouts. The `Delivered` condition summarizes it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub delivery: Vec<Delivery>,
    /// The request's history with Raft log positions, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub recorded: Vec<RecordedStep>,
    /// Reviews. Each reviewer adds one entry in their own name.
    #[serde(default)]
    #[schemars(length(max = 32), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["reviewer"]))]
    pub reviews: Vec<Review>,
    /// Reviews that the nodes did not accept, with the reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["reviewer"]))]
    pub refused_reviews: Vec<RefusedReview>,
}

/// The undo of a published request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Undone {
    /// Who undid the change: a person, or the operator after a failed rollout.
    pub by: String,
    /// Time of the undo.
    pub time: String,
    /// Reason given for the undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// A step in the request's history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RecordedStep {
    /// Kind of step: `Submitted`, `Approved`, `Rejected`, `Withdrawn`, `Published` or `Superseded`.
    pub step: String,
    /// The principal that performed the step.
    pub actor: String,
    /// Time of the step.
    pub time: String,
    /// Raft term of the step's log entry.
    pub term: i64,
    /// Index of the step's Raft log entry.
    pub index: i64,
}

/// A schema violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Violation {
    /// JSON pointer to the invalid value, starting with the key. Empty if the violation concerns the whole namespace.
    #[schemars(length(max = 1024))]
    pub pointer: String,
    /// Human-readable description of the violation.
    #[schemars(length(max = 1024))]
    pub message: String,
}

/// A likely mistake in the change of one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Warning {
    /// Warning code: `InvalidSyntax`, `TypeChanged`, `NotRenderable`, `UnprotectedDescendant`, `UndoViolatesSchema`,
    /// `PlainSecret`, `SecretInDescendant`, `OverriddenByFinal`, `AutoUndoWithoutTrigger`, `UndoWindowTooShort`,
    /// `MixedList`, `InvalidReference` or `TooManyWarnings`.
    #[schemars(length(max = 64))]
    pub code: String,
    /// The key that the warning is about.
    #[schemars(length(max = 253))]
    pub key: String,
    /// Human-readable description of the likely mistake.
    #[schemars(length(max = 1024))]
    pub message: String,
}

/// One person's review.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
// Server-side apply must replace the whole entry. A merge would keep the comment of an earlier review, and its stamp,
// so that repeating a review would do nothing.
#[schemars(extend("x-kubernetes-map-type" = "atomic"))]
#[garde(allow_unvalidated)]
pub struct Review {
    /// The reviewer's own Kubernetes user name.
    #[schemars(length(min = 1, max = 256))]
    pub reviewer: String,
    /// `Approve`, `Reject`, `Publish` (an approved request, under `workflow.publish: manual`), `Withdraw` (requester
    /// only) or `Undo` (a published request, within its undo window).
    #[schemars(extend("enum" = ["Approve", "Reject", "Publish", "Withdraw", "Undo"]))]
    pub decision: String,
    /// Digest of the reviewed change: `status.digest`, or `status.governance.digest` for a governance change.
    #[schemars(length(min = 1, max = 71))]
    pub reviewed_digest: String,
    /// Review comment: at most 2048 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(adapt(byte_limit), length(bytes, max = 2048))]
    pub comment: Option<String>,
    /// Attestation of the reviewer's identity and of this review. Written by admission only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stamp: Option<ReviewStamp>,
}

/// The reviewer's identity as the API server authenticated it, with admission's MAC over that identity and the whole
/// review.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReviewStamp {
    /// User name.
    #[schemars(length(min = 1, max = 256))]
    pub username: String,
    /// User UID, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 256))]
    pub uid: Option<String>,
    /// The user's groups that match the cluster's `identity.groups`, which by default excludes only `system:*`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 200), inner(length(max = 256)))]
    pub groups: Vec<String>,
    /// ID of the cluster that the stamp is valid for.
    #[schemars(length(max = 64))]
    pub cluster_id: String,
    /// UID of the reviewed object.
    #[schemars(length(max = 64))]
    pub object_uid: String,
    /// Requester of the reviewed change.
    #[schemars(length(max = 256))]
    pub requester: String,
    /// Time of the review.
    #[schemars(length(max = 32))]
    pub time: String,
    /// ID of the stamp key that admission used.
    #[schemars(length(max = 64))]
    pub key_id: String,
    /// MAC over this stamp, in base64. Admission exchanges the MAC for a signature once the object is stored.
    #[schemars(length(max = 88))]
    pub signature: String,
}

/// A review that the nodes did not accept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RefusedReview {
    /// The reviewer's user name.
    #[schemars(length(max = 256))]
    pub reviewer: String,
    /// The `decision` of the review that was not accepted.
    #[schemars(length(max = 32))]
    pub decision: String,
    /// Machine-readable reason, such as `SelfApproval`.
    #[schemars(length(max = 64))]
    pub reason: String,
    /// Human-readable explanation.
    #[schemars(length(max = 1024))]
    pub message: String,
    /// Time of the review's stamp, which distinguishes a repeated review from the earlier one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub reviewed_at: Option<String>,
}
