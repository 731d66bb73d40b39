//! What a request records about inheritance, so that it publishes the result that its reviewers saw.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::PublishRequest;
use crate::digest::Digest;
use crate::entry::Origin;
use crate::ids::ConfigKey;
use crate::verdict::OverrideImpact;

/// The inherited values and descendants that a request depends on. Recorded from cluster version 3 on, for each request
/// that can alter an effective view.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Inheritance {
    /// The inherited value that each deletion reveals and each new override replaces. Recorded at submission, and
    /// updated at publication.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub inherited: BTreeMap<ConfigKey, Origin>,
    /// Digest of the values that the request would reveal, as of submission, by changing `final` or `inherit` or
    /// deleting a final key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revealed: Option<Digest>,
    /// The descendants that the request affects even though they override the key, accumulated over its submission and
    /// reviews.
    #[serde(skip_serializing_if = "OverrideImpact::is_empty")]
    pub reach: OverrideImpact,
    /// True if a governance change needs extra approvals because of the values that it changes. Publishers may give the
    /// extra ones.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub counts_publishers: bool,
}

impl PublishRequest {
    /// The inherited value that the request replaces or reveals for `key`.
    pub(crate) fn inherited_origin(&self, key: &ConfigKey) -> Option<&Origin> {
        self.inheritance.as_ref()?.inherited.get(key)
    }

    /// Returns whether the approvers must include admins, although publishers may approve too. That is the case if a
    /// final value would override a descendant's value, or if a governance change alters values that need extra
    /// approvals.
    pub fn needs_admin(&self) -> bool {
        self.inheritance.as_ref().is_some_and(|recorded| {
            recorded.counts_publishers || (self.spec().is_some() && !recorded.reach.overridden.is_empty())
        })
    }
}
