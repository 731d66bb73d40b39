//! Types of the routes through which a deploy's edit of an adopted `ConfigMap` is checked, published and followed.

use std::collections::BTreeMap;

pub use confman_core::deploy::{DEPLOYS_LABEL, DeployProgress, DeployScope, DeployScopes};
use confman_core::digest::Digest;
use confman_core::ids::{ClusterId, ConfigKey, NamespacePath, Timestamp};
use confman_core::stamp::Statement;
use serde::{Deserialize, Serialize};

/// The files that one deploy changes in one `ConfigMap`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeployRequest {
    /// The namespace that the `ConfigMap` projects.
    pub namespace: NamespacePath,
    /// Name of the `ConfigMap`.
    pub config_map: String,
    /// 12 hex digits, unique for each attempt. Repeating an accepted ID changes nothing.
    pub id: String,
    /// The Kubernetes user that deployed, if known. The nodes cannot verify it.
    pub user: Option<String>,
    /// The changed files, by their key in the `ConfigMap`.
    pub files: BTreeMap<String, DeployedFile>,
    /// True if the pods have the files already, so that a rollout delivers them only to other readers.
    pub is_applied: bool,
    /// True if a stage restarts a workload that gets the files over HTTP, or from another `ConfigMap`. The nodes know
    /// the other readers of every stage without `restart`.
    ///
    /// Without it, no deploy is staged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub has_other_readers: Option<bool>,
}

/// One file of a deploy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeployedFile {
    /// Digest of the bytes of the last good permanent file that the deploy was merged into; `None` if there was none.
    pub before: Option<Digest>,
    /// `None` removes the file.
    pub content: Option<FileContent>,
}

/// The content of a file in a `ConfigMap`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum FileContent {
    /// An entry of `data`.
    Text(String),
    /// An entry of `binaryData`, in base64.
    Binary(String),
}

/// The nodes' answer to a deploy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "verdict", rename_all = "camelCase")]
pub enum DeployVerdict {
    /// It is published, or in a dry run, the rules allow it.
    Accepted,
    /// Only in a dry run: the rules allow it, but it disarms a standby change.
    AcceptedWithWarning {
        /// The standby change and the way out.
        warning: String,
    },
    /// Another change of its files is in the way. Merge again and retry.
    Waiting {
        /// The change that is in the way.
        cause: String,
    },
    /// Only a freeze forbids it.
    Frozen {
        /// The freeze and its end.
        cause: String,
    },
    /// A rule forbids it.
    Refused {
        /// The rule and the way out.
        cause: String,
    },
}

/// Takes back a deploy that its rollout has not delivered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeployWithdrawal {
    /// The namespace of the deploy.
    pub namespace: NamespacePath,
    /// The deploy's ID.
    pub id: String,
    /// The reason, for the audit log.
    pub cause: String,
}

/// Admission's question, before Kubernetes stores an object, whether its plain values are for keys that a schema marks as
/// secret. The nodes answer with the same type, which then lists only those keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SecretCheck {
    /// The namespace that the object changes.
    pub namespace: NamespacePath,
    /// The keys, without their values.
    pub keys: Vec<ConfigKey>,
}

/// The header with admission's only credential: a signed [`DeployCheckStatement`], as JSON.
pub const STAMP_HEADER: &str = "confman-deploy-stamp";

/// Allows the dry run of one deploy, or one [`SecretCheck`], for a short time, and nothing else.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeployCheckStatement {
    /// The cluster that is asked.
    pub cluster_id: ClusterId,
    /// The canonical digest of the [`DeployRequest`] or [`SecretCheck`].
    pub deploy_digest: Digest,
    /// When it was signed.
    pub time: Timestamp,
}

impl Statement for DeployCheckStatement {
    const KIND: &'static str = "confman.io/deploy-check/v1";
}
