//! The failure of a version, as listings and history show it.

use confman_core::entry::VersionFailure;
use confman_core::ids::{NamespacePath, RequestId, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// That a version has failed in a rollout, or was aborted. The timeline of its request has the cause.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct FailureView {
    /// The version that failed.
    pub version: u64,
    /// When it failed.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// ID of its request. Absent for a direct write, and if the caller may not read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request_id: Option<RequestId>,
    /// The namespace in whose rollout it failed, if the caller may read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "/shop")]
    pub rollout: Option<NamespacePath>,
}

impl FailureView {
    /// Shows the `failure` of a version that `owner` stores.
    pub fn new(owner: &NamespacePath, failure: &VersionFailure, may_read: impl Fn(&NamespacePath) -> bool) -> Self {
        Self {
            version: failure.version,
            at: failure.at,
            request_id: failure.request_id.clone().filter(|_| may_read(owner)),
            rollout: may_read(&failure.rollout).then(|| failure.rollout.clone()),
        }
    }
}
