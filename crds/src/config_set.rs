//! The `ConfigSet` CRD: the desired values of a set of keys. Each edit becomes one `PublishRequest`.

use std::collections::BTreeMap;

use garde::Validate;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::publish_request::{NamespaceRef, RequestedBy, Warning};
use crate::publishing::{PublishingOptions, with_options};
use crate::review_rules::PullRequestStatus;
use crate::rollout_status::Delivery;
use crate::schema;
use crate::summary::StatusSummary;
use crate::validation::byte_limit;

with_options! {
    config_set:
    /// The desired values of a set of keys in one config namespace.
    #[derive(CustomResource, Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema, Validate)]
    #[kube(
        group = "confman.io",
        version = "v1alpha1",
        kind = "ConfigSet",
        doc = "The desired values of up to 2000 keys of a config namespace. Each edit creates one PublishRequest, which others approve.",
        namespaced,
        status = "ConfigSetStatus",
        shortname = "cset",
        category = "confman",
        selectable = ".spec.namespaceRef.name",
        printcolumn = r#"{"name":"Namespace","type":"string","jsonPath":".spec.namespaceRef.name"}"#,
        printcolumn = r#"{"name":"Ready","type":"string","jsonPath":".status.summary.ready"}"#,
        printcolumn = r#"{"name":"Reason","type":"string","jsonPath":".status.summary.reason"}"#,
        printcolumn = r#"{"name":"Request","type":"string","jsonPath":".status.request"}"#,
        printcolumn = r#"{"name":"Edited by","type":"string","jsonPath":".spec.edit.requestedBy.username","priority":1}"#,
        printcolumn = r#"{"name":"Delivery","type":"string","jsonPath":".status.conditions[?(@.type==\"Delivered\")].reason"}"#,
        printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#,
        printcolumn = r#"{"name":"Note","type":"string","jsonPath":".status.conditions[?(@.type==\"Pruned\")].message"}"#
    )]
    #[serde(rename_all = "camelCase")]
    #[schemars(extend("x-kubernetes-validations" = [
        {"rule": "self.namespaceRef == oldSelf.namespaceRef", "message": "namespaceRef is immutable; create another ConfigSet"}
    ]))]
    #[garde(allow_unvalidated)]
    pub struct ConfigSetSpec {
        /// The `ConfigNamespace` in the same Kubernetes namespace. Immutable.
        #[garde(dive)]
        pub namespace_ref: NamespaceRef,
        /// Map of key to a JSON value that contains no `null`. At most 1 MiB for all values together.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        #[schemars(schema_with = "schema::any_object")]
        pub values: BTreeMap<String, serde_json::Value>,
        /// Map of key to JSON text. Use it for content that Kubernetes would alter in `values`: `null` and very large
        /// numbers.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub json_values: BTreeMap<String, String>,
        /// Map of key to a reference to an external secret, such as `vault://payments/stripe#key`.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub secret_refs: BTreeMap<String, String>,
        /// Map of key to bytes in base64.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub binary_values: BTreeMap<String, String>,
        /// Reason for the last edit: at most 2048 bytes. Changing only this field creates no request.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[garde(adapt(byte_limit), length(bytes, max = 2048))]
        pub reason: Option<String>,
        /// User names of the authors of the last edit, who cannot approve it. Adding a name replaces the open request
        /// with a new one.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        #[garde(length(max = 16), inner(length(chars, min = 1, max = 256)))]
        pub on_behalf_of: Vec<String>,
        /// Request the deletion of keys that this set has listed and no set lists any more. `false` leaves them live. Default: true.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub prune: Option<bool>,
    }
    after_options {
        /// Metadata of the last edit of the values. Written by admission only.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub edit: Option<ConfigSetEdit>,
    }
}

with_options! {
    edit:
    /// Metadata of one edit of a `ConfigSet`, which the edit's `PublishRequest` carries along with the values.
    #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
    #[serde(rename_all = "camelCase")]
    pub struct ConfigSetEdit {
        /// The user who made the edit, as the API server authenticated them.
        pub requested_by: RequestedBy,
        /// `spec.reason` at the time of the edit.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub reason: Option<String>,
        /// `spec.onBehalfOf` at the time of the edit, plus the authors of earlier unpublished edits. They cannot approve.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub contributors: Vec<String>,
        /// For each author of unpublished edits, the digests of the values that they replaced, by key. An author stops being a
        /// contributor once those values are back.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub replaced: BTreeMap<String, BTreeMap<String, String>>,
        /// The keys that the edit prunes.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub deletes: Vec<String>,
        /// The keys that the set dropped before 0.10 and left live. Only an explicit `prune: true` prunes them.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub leftovers: Vec<String>,
        /// How often the operator has had this edit stamped again with other `deletes`, as when a key moves to another set.
        /// Absent if it may not, because the edit does not prune or was made before 0.9.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub renewals: Option<i32>,
    }
}

impl ConfigSetSpec {
    /// Whether a new edit requests the deletion of the keys that it drops.
    pub fn prunes(&self) -> bool {
        self.prune != Some(false)
    }

    /// Whether the set dropped `key`, if it does not list it, at a time when it did not prune by default.
    pub fn is_leftover(&self, key: &str) -> bool {
        let spares = |edit: &ConfigSetEdit| {
            let names = |keys: &[String]| keys.iter().any(|name| name == key);
            names(&edit.leftovers) || (edit.renewals.is_none() && !names(&edit.deletes))
        };
        self.prune.is_none() && self.edit.as_ref().is_none_or(spares)
    }

    /// Whether the set asks for the deletion of `key` once no set lists it.
    pub fn prunes_key(&self, key: &str) -> bool {
        self.prunes() && !self.is_leftover(key)
    }
}

/// What a `ConfigSet` still has to do to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum PendingKey {
    /// The key has no value yet.
    Add,
    /// The key has another value, or is to be deleted.
    Change,
}

/// The observed state of a `ConfigSet`: how the live values compare with its spec.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConfigSetStatus {
    /// The `metadata.generation` that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Conditions: `Ready` (the live values equal the spec, apart from temporary ones; or the edit is on standby or has
    /// expired), `Approved`, `Drifted`, `Conflict`, `Pruned` (`False` while a dropped key stays live), `Reconciling`,
    /// `Stalled`, `PullRequestVerified` (with `workflow.pullRequests`) and, with rollouts or a watch, `Delivered`.
    /// `Succeeded` is `True` once the spec is approved, live and delivered, `False` if that has failed, and else `Unknown`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "schema::conditions")]
    pub conditions: Vec<Condition>,
    /// What `kubectl get` shows. It is derived from the conditions, which programs should read instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<StatusSummary>,
    /// Name of the `PublishRequest` for the last edit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// Last known state of the `PublishRequest` for the last edit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_state: Option<String>,
    /// The merged pull requests that made the last edit, oldest first. Copied from the edit's request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    pub pull_requests: Vec<PullRequestStatus>,
    /// Identifies the last edit that was published, or whose values were already live, by its
    /// `spec.edit.requestedBy.nonce`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published_edit: Option<String>,
    /// ID of the last cluster that was seen to have `publishedEdit`. A restored cluster has another.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published_cluster_id: Option<String>,
    /// Path of the config namespace that was seen to have `publishedEdit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published_path: Option<String>,
    /// The live keys that Git manages through this object, including those of a deleted set that it continues. Only these are
    /// pruned.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub published_keys: Vec<String>,
    /// The keys that may not yet be as in the spec: `Add` or `Change`. Other sets wait for these before they prune the same key.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub pending_keys: BTreeMap<String, PendingKey>,
    /// The keys whose live value was changed outside this `ConfigSet`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub drifted_keys: Vec<String>,
    /// Progress of the change in each workload, if the namespace has rollouts. The `Delivered` condition summarizes it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub delivery: Vec<Delivery>,
    /// The keys of the last edit whose old or new value is inherited. Copied from `status.effective` of the edit's
    /// request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 51), inner(length(max = 2048)))]
    pub effective: Vec<String>,
    /// The warnings of the request for the last edit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 50))]
    pub warnings: Vec<Warning>,
}
