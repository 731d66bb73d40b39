//! Types of the internal routes from which the operator reads projections (published values rendered as `ConfigMap`
//! files), recent publications and namespace status.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::principal::Principal;
use confman_core::schema::Violation;
use confman_core::warning::Warning;
use confman_core::webhook::TargetName;
use serde::{Deserialize, Serialize};
use strum::VariantArray;

use crate::deploy::FileContent;
use crate::namespaces::FreezeView;
use crate::publish_request::ObjectView;

pub use confman_core::proposal::FailedRollout;

/// The file format of a projection.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    strum::Display,
    strum::VariantNames,
    VariantArray,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
pub enum ProjectionFormat {
    /// One file per key.
    Keys,
    /// `config.json`: all keys in one object.
    Json,
    /// `config.yaml`: all keys in one mapping.
    Yaml,
    /// `config.env`: one variable per key, quoted for a POSIX shell.
    Dotenv,
    /// `config.env` for `docker --env-file` and kustomize.
    #[serde(rename = "dotenv-docker")]
    DotenvDocker,
    /// `config.env` for Node's dotenv package and `node --env-file`.
    #[serde(rename = "dotenv-node")]
    DotenvNode,
    /// `config.properties`: Java properties.
    Properties,
}

impl ProjectionFormat {
    /// All formats, in declaration order.
    pub const ALL: [Self; 7] = *Self::VARIANTS.as_array().expect("one per variant");

    /// Returns the name used in query strings and Kubernetes objects.
    pub const fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }

    /// Parses a format's name, or returns `None` if it is unknown.
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.name() == text)
    }
}

/// Returns the name of the namespace label that lists the projected formats, comma-separated. Projections with
/// inherited keys (`effective`) and without them use separate labels. Nodes warn about changes that a listed format
/// cannot render.
pub const fn formats_label(effective: bool) -> &'static str {
    if effective {
        confman_core::rollout::EFFECTIVE_PROJECTIONS_LABEL
    } else {
        "confman.io/projections"
    }
}

/// The query parameters that select a projection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProjectionQuery {
    /// The projected namespace.
    pub namespace: NamespacePath,
    /// The file format to render.
    pub format: ProjectionFormat,
    /// Whether to include inherited values.
    pub effective: bool,
    /// Renders only the nested keys below this folder, without its name. It consists of `[-._a-zA-Z0-9]`.
    pub folder: Option<String>,
}

/// The files of a projection. Their total size is at most [`crate::limits::PROJECTION`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Projection {
    /// The files reflect the log at least up to this index.
    pub index: u64,
    /// Text files, by name.
    pub data: BTreeMap<String, String>,
    /// Binary files in base64, by name.
    pub binary_data: BTreeMap<String, String>,
    /// Number of keys that are omitted because they are sensitive or encrypted.
    pub withheld: usize,
    /// The keys that are left out because the format cannot render them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub omitted: Vec<OmittedKey>,
    /// For the format `keys`: by full key, each file name that differs from its key without the projected folder.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub renamed: BTreeMap<ConfigKey, String>,
    /// For the format `keys`: what each file with a temporary value or deletion would be in this view without temporary
    /// changes. `None` if it would be absent or a secret.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub permanent: BTreeMap<String, Option<FileContent>>,
    /// The store that has answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<StoreHistory>,
}

/// The part of a store's history under its present cluster ID. A restore or a quorum recovery begins a new one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StoreHistory {
    /// The cluster ID.
    pub cluster_id: String,
    /// When the cluster got that ID.
    pub since: Timestamp,
    /// The first log index under that ID.
    pub first_index: u64,
    /// The log index at the time of the response.
    pub last_index: u64,
}

/// A key that a format cannot render.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OmittedKey {
    /// The omitted key.
    pub key: ConfigKey,
    /// The reason, which names the key but never its value.
    pub message: String,
}

/// A log entry that changed a projected key, including a change that removed the key from the projection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Publication {
    /// Index of the log entry.
    pub index: u64,
    /// The namespace that the entry changed.
    pub namespace: NamespacePath,
    /// ID of the publish request; `None` for a direct write.
    pub request_id: Option<RequestId>,
    /// The request's Kubernetes object, if it has one.
    pub object: Option<ObjectView>,
    /// The request's digest.
    pub digest: Option<Digest>,
    /// Whether this entry is the undo of the request.
    pub is_undo: bool,
    /// Whether the change has since been undone.
    pub is_undone: bool,
    /// Whether one of the changed keys now has a later version.
    pub is_replaced: bool,
    /// How many of the changed keys now have a later version.
    #[serde(default)]
    pub replaced_keys: usize,
    /// How many of the replaced keys get its value back when temporary changes end.
    #[serde(default)]
    pub hidden_keys: usize,
    /// Whether it goes ahead of other changes, and soaks only briefly.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_urgent: bool,
    /// Whether it activates a standby change, which the operator never takes back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_activation: bool,
    /// Whether an ancestor's rollout still keeps it out of the projection.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub waits_for_ancestor: bool,
    /// Whether the request was approved with `autoUndo`. Its undo window may have expired.
    pub auto_undo: bool,
    /// Time of publication.
    #[serde(default)]
    pub time: Option<Timestamp>,
    /// Number of changed keys that are not secrets, and so can be projected.
    #[serde(default)]
    pub projected_keys: usize,
    /// Number of changed keys that are secrets, which are never projected.
    #[serde(default)]
    pub withheld_keys: usize,
    /// The changed keys that are neither secrets nor deleted by this entry.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<ConfigKey>,
    /// The keys that this entry deletes, except secrets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deleted_keys: Vec<ConfigKey>,
}

/// Request to find out which live values of a namespace differ from the expected ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CompareRequest {
    /// The namespace whose keys are compared.
    pub namespace: NamespacePath,
    /// The expected digest of each key's value; `None` for a key that should not exist.
    pub expected: BTreeMap<ConfigKey, Option<Digest>>,
}

/// The response to a [`CompareRequest`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CompareResponse {
    /// The keys whose live value differs from the expected one.
    pub differing: Vec<ConfigKey>,
    /// For each key with a temporary value or deletion, whether it returns to what is expected.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub temporary: BTreeMap<ConfigKey, bool>,
    /// The differing keys that have no value.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub absent: BTreeSet<ConfigKey>,
    /// The last write of each differing key, unless that was temporary.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub last_writes: BTreeMap<ConfigKey, LastWrite>,
}

/// When a key was last written or deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LastWrite {
    /// The time of the log entry.
    pub at: Timestamp,
    /// The request that asked for it. `None` for a direct write or an undo.
    pub request_id: Option<RequestId>,
    /// For a key that should not exist, when it was last deleted for good, as far as its recent versions tell.
    pub deleted_at: Option<Timestamp>,
}

/// Counts and health of a namespace, from which the operator builds the status of its `ConfigNamespace`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NamespaceStatus {
    /// Number of keys with a live value, capped at [`Self::MAX_COUNT`].
    pub keys: usize,
    /// Number of open publish requests, capped at [`Self::MAX_COUNT`].
    pub pending_requests: usize,
    /// Keys whose value is older than its schemas allow.
    pub rotation_due: Vec<ConfigKey>,
    /// The schema violations of the live values; `None` if no schema applies or there is too much to validate.
    pub violations: Option<Vec<Violation>>,
    /// The keywords of the schemas that do not apply.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schema_warnings: Vec<Warning>,
    /// A governance change that the namespace's object has requested, and that awaits approval.
    #[serde(default)]
    pub governance: Option<PendingGovernance>,
    /// True if the object's Kubernetes namespace has lost its delegation for this path. The current settings stay in
    /// effect.
    #[serde(default)]
    pub is_undelegated: bool,
    /// True if a recursive deletion has ended the path, and it has not been created again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_deleted: bool,
    /// The webhooks whose last delivery attempt failed.
    #[serde(default)]
    pub failing_webhooks: Vec<FailingWebhook>,
    /// The freeze now in effect, whether the namespace's own or an ancestor's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub freeze: Option<FreezeView>,
    /// Start of the next freeze of the namespace or an ancestor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_freeze: Option<Timestamp>,
    /// With `deletionPolicy: Delete`, the content that would keep the namespace from being deleted with its object.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deletion_obstacles: Vec<String>,
    /// The descendants that block the namespace's deploys, or will once review is on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deploy_warnings: Vec<Warning>,
    /// The store that has answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub store: Option<StoreHistory>,
}

/// A webhook whose deliveries are failing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FailingWebhook {
    /// Name of the webhook.
    pub name: TargetName,
    /// Human-readable result of the last attempt.
    pub last_result: String,
}

/// A governance change that awaits approval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PendingGovernance {
    /// ID of the publish request for the change.
    pub request_id: RequestId,
    /// Digest of the change, which reviewers approve.
    pub digest: Digest,
    /// The requester's name, in the form that a review's stamp must repeat.
    pub requested_by: String,
    /// One-line summary of the settings that the change loosens.
    pub loosens: String,
    /// The principals that have approved so far.
    pub approved_by: Vec<Principal>,
    /// Time of the last approval by each login.
    #[serde(default)]
    pub approved_at: BTreeMap<Principal, Timestamp>,
    /// Who must still approve, if the change waits for that to turn review on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub awaited_admins: Option<String>,
}

impl NamespaceStatus {
    /// The cap on `keys` and `pending_requests`; counting stops there.
    pub const MAX_COUNT: usize = 10_000;
}
