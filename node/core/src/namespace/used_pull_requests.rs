//! What a namespace remembers about the branch in its `workflow.pullRequests`, from cluster version 4.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ConfigKey, Timestamp};

const MAX_REJECTED: usize = 128;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct UsedPullRequests {
    /// When the setting was turned on, or pointed at this branch.
    pub(crate) enabled_at: Option<Timestamp>,
    pub(crate) rejected: Vec<RejectedValue>,
    /// The IDs that the repository and each team had when they were first used. Names can change hands.
    pub(crate) repository_id: Option<u64>,
    pub(crate) team_ids: BTreeMap<String, u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct RejectedValue {
    pub(crate) key: ConfigKey,
    /// `None` for a deletion.
    pub(crate) value: Option<Digest>,
    pub(crate) at: Timestamp,
}

impl UsedPullRequests {
    /// Adds `values`, and forgets the rejections that concern only pull requests which no longer count, being from before
    /// `merged_after`. `None` if there are too many.
    pub(crate) fn with_rejected(
        mut self,
        values: impl Iterator<Item = RejectedValue>,
        merged_after: Option<Timestamp>,
    ) -> Option<Self> {
        self.rejected.retain(|it| Some(it.at) > merged_after);
        self.rejected.extend(values);
        (self.rejected.len() <= MAX_REJECTED).then_some(self)
    }
}
