//! What an erasure is for. A [sweep](crate::sweep) carries it out.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath, RequestId};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    tag = "kind",
    rename_all = "camelCase",
    rename_all_fields = "camelCase",
    deny_unknown_fields
)]
pub enum ErasureTarget {
    Version {
        namespace: NamespacePath,
        key: ConfigKey,
        version: u64,
    },
    /// The values of a closed request, or that of one of its keys.
    Values {
        request_id: RequestId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        key: Option<ConfigKey>,
    },
    Reason {
        request_id: RequestId,
    },
    Comment {
        request_id: RequestId,
        number: u64,
    },
    /// The comment on a decision. `index` counts the request's steps from 0.
    Step {
        request_id: RequestId,
        index: usize,
    },
    /// The comment of an audit event.
    Event {
        id: String,
    },
}

impl std::fmt::Display for ErasureTarget {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Version {
                namespace,
                key,
                version,
            } => write!(formatter, "version {version} of {}", namespace.join(key)),
            Self::Values { request_id, key: None } => write!(formatter, "the values of request {request_id}"),
            Self::Values {
                request_id,
                key: Some(key),
            } => write!(formatter, "the value of {key} in request {request_id}"),
            Self::Reason { request_id } => write!(formatter, "the reason of request {request_id}"),
            Self::Comment { request_id, number } => write!(formatter, "comment {number} on request {request_id}"),
            Self::Step { request_id, index } => {
                write!(formatter, "the comment on step {index} of request {request_id}")
            }
            Self::Event { id } => write!(formatter, "the comment of audit event {id}"),
        }
    }
}

/// The subject of a request to erase. It names values and texts by digest, so that it is no copy itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Erasure {
    pub targets: Vec<ErasureTarget>,
    pub summary: String,
    /// By digest, where the targets have each value.
    pub(crate) values: BTreeMap<Digest, BTreeSet<(NamespacePath, ConfigKey)>>,
    pub(crate) texts: Vec<ErasedText>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct ErasedText {
    pub(crate) digest: Digest,
    pub(crate) request_id: Option<RequestId>,
}

pub(crate) fn text_digest(text: &str) -> Digest {
    Digest::of(text.as_bytes())
}

impl Erasure {
    pub const MAX_TARGETS: usize = 32;
    pub(crate) const SUMMARY_START: &str = "erase every copy of ";
    /// The audit log's comment, and the node's on the request, once every copy is erased.
    pub const FINISHED: &str = "the erasure has finished";
}
