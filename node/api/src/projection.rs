//! What the operator puts into `ConfigMap`s: the published values of a namespace, as files.

use std::collections::BTreeMap;

use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::principal::Principal;
use confman_core::schema::Violation;
use confman_core::webhook::TargetName;
use serde::{Deserialize, Serialize};
use strum::VariantArray;

use crate::namespaces::FreezeView;
use crate::publish_request::ObjectView;

pub use crate::compat::projection::*;
pub use confman_core::proposal::FailedRollout;

/// The form of a projection.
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
    /// One file a key.
    Keys,
    /// `config.json`: one object.
    Json,
    /// `config.yaml`: the same as YAML.
    Yaml,
    /// `config.env`: one variable a key.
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
    /// Every format.
    pub const ALL: [Self; 7] = *Self::VARIANTS.as_array().expect("one per variant");

    /// As on the wire and in objects.
    pub const fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }

    /// The format with this name.
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.name() == text)
    }
}

/// The label of a namespace that lists the formats it is projected in, separated by commas: with the keys that it inherits
/// (`effective`), or without. Nodes warn about changes that one of these cannot render.
pub const fn formats_label(effective: bool) -> &'static str {
    if effective {
        "confman.io/effective-projections"
    } else {
        "confman.io/projections"
    }
}

/// Which projection is asked for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProjectionQuery {
    /// The namespace.
    pub namespace: NamespacePath,
    /// The form.
    pub format: ProjectionFormat,
    /// Whether values show through that the namespace inherits.
    pub effective: bool,
}

/// The files of a projection, together at most [`crate::limits::PROJECTION`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Projection {
    /// Log index that the files are as new as, at least.
    pub index: u64,
    /// Files of text, by name.
    pub data: BTreeMap<String, String>,
    /// Other files, by name, in base64.
    pub binary_data: BTreeMap<String, String>,
    /// How many keys are left out because they are sensitive or encrypted.
    pub withheld: usize,
    /// The keys that are left out because the format cannot render them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub omitted: Vec<OmittedKey>,
}

/// A key that a format cannot render.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OmittedKey {
    /// The key.
    pub key: ConfigKey,
    /// Why, in a sentence that names the key and not its value.
    pub message: String,
}

/// A log entry that changed a key which a projection shows, or showed until then.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Publication {
    /// Its log index.
    pub index: u64,
    /// The namespace that it changed.
    pub namespace: NamespacePath,
    /// Its request; none for a direct write.
    pub request_id: Option<RequestId>,
    /// The object of that request.
    pub object: Option<ObjectView>,
    /// The digest of that request.
    pub digest: Option<Digest>,
    /// This entry is the undo of the request.
    pub is_undo: bool,
    /// It has been undone since.
    pub is_undone: bool,
    /// One of its keys has a later version now.
    pub is_replaced: bool,
    /// It was approved with `autoUndo`. Its undo window may have ended.
    pub auto_undo: bool,
    /// When it was published. Nodes before version 0.3 leave it out.
    #[serde(default)]
    pub time: Option<Timestamp>,
    /// How many of its keys a projection may hold.
    #[serde(default)]
    pub projected_keys: usize,
    /// How many of its keys are secrets, which no projection holds.
    #[serde(default)]
    pub withheld_keys: usize,
}

/// Asks which live values of a namespace differ from the expected ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CompareValues {
    /// The namespace.
    pub namespace: NamespacePath,
    /// The digest of each key's value; none for a key that should not exist.
    pub expected: BTreeMap<ConfigKey, Option<Digest>>,
}

/// The answer to [`CompareValues`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CompareResponse {
    /// The keys that are not as expected.
    pub differing: Vec<ConfigKey>,
}

/// How a namespace stands, in numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NamespaceStatus {
    /// Keys with a live value; counted up to [`Self::MAX_COUNT`].
    pub keys: usize,
    /// Publish requests that are not decided; counted up to [`Self::MAX_COUNT`].
    pub pending_requests: usize,
    /// Keys whose value is older than its schemas allow.
    pub rotation_due: Vec<ConfigKey>,
    /// What the live values break of the schemas that hold; none where no schema does, or where there is too much to look at.
    pub violations: Option<Vec<Violation>>,
    /// Settings that its object has asked for, and that wait for others to agree.
    #[serde(default)]
    pub governance: Option<PendingGovernance>,
    /// True if its object is in a Kubernetes namespace that may not declare it any more: what is in force stays.
    #[serde(default)]
    pub is_undelegated: bool,
    /// Webhooks that did not take the last delivery.
    #[serde(default)]
    pub failing_webhooks: Vec<FailingWebhook>,
    /// The freeze in force now, its own or an ancestor's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub freeze: Option<FreezeView>,
    /// When the next freeze of it or an ancestor starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_freeze: Option<Timestamp>,
}

/// A webhook that does not take what is sent to it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FailingWebhook {
    /// Its name.
    pub name: TargetName,
    /// What the last attempt ended with, in words.
    pub last_result: String,
}

/// A change of governance that is not in force yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PendingGovernance {
    /// The publish request that decides about it.
    pub request_id: RequestId,
    /// What reviewers agree to.
    pub digest: Digest,
    /// Who asked, as stamps of reviews name them.
    pub requested_by: String,
    /// In a line: what it loosens.
    pub loosens: String,
    /// Who has agreed so far.
    pub approved_by: Vec<Principal>,
    /// When each login last approved. Nodes of version 0.1 leave it out.
    #[serde(default)]
    pub approved_at: BTreeMap<Principal, Timestamp>,
}

impl NamespaceStatus {
    /// Nothing is counted further.
    pub const MAX_COUNT: usize = 10_000;
}
