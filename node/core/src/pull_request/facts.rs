//! What the leader reports about a branch and its merged pull requests. Values appear only as digests.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ConfigKey, Timestamp};
use crate::publish_request::PublishingOptions;

/// A `ConfigSet` at one commit, with its patches applied. The default stands for a manifest that does not exist.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Manifest {
    pub values: BTreeMap<ConfigKey, Digest>,
    #[serde(rename = "terms")]
    pub options: ManifestOptions,
}

/// Everything besides the values that decides what a manifest's request does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ManifestOptions {
    pub request: PublishingOptions,
    pub prune: bool,
}

/// The difference between the manifests at a commit and at its merge base, which is what a reviewer sees.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ManifestChange {
    pub values: BTreeMap<ConfigKey, ValueChange>,
    #[serde(rename = "termsBefore")]
    pub options_before: ManifestOptions,
    #[serde(rename = "termsAfter")]
    pub options_after: ManifestOptions,
}

/// `None` stands for a key that the manifest does not list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ValueChange {
    pub before: Option<Digest>,
    pub after: Option<Digest>,
}

impl ManifestChange {
    pub fn between(before: &Manifest, after: &Manifest) -> Self {
        let keys: BTreeSet<_> = before.values.keys().chain(after.values.keys()).collect();
        let values = keys.into_iter().filter_map(|key| {
            let [before, after] = [before, after].map(|manifest| manifest.values.get(key).copied());
            (before != after).then(|| (key.clone(), ValueChange { before, after }))
        });
        Self {
            values: values.collect(),
            options_before: before.options,
            options_after: after.options,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.values.is_empty() && self.options_before == self.options_after
    }

    pub fn digest(&self) -> Digest {
        Digest::of_canonical(self)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct MergedPullRequest {
    pub number: u32,
    /// The last commit of the pull request when it was merged.
    pub commit: String,
    pub merge_commit: String,
    pub merged_at: Timestamp,
    /// The change at `commit`.
    pub change: ManifestChange,
    pub author: ForgeUser,
    /// Everyone who pushed to its branch. `None` if the forge cannot tell, as for a fork.
    pub pushers: Option<Vec<ForgeUser>>,
    /// The accounts that its commits name as author or committer. Anyone can name anyone there, so they only ever
    /// disqualify a reviewer.
    pub committers: Vec<ForgeUser>,
    /// True if `pushers` and `committers` have only those who wrote `change`. Opening it then makes nobody a contributor.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_by_content: bool,
    /// When its base branch last changed. That alters the diff without a new commit.
    pub retargeted_at: Option<Timestamp>,
    /// Oldest first, without plain comments.
    pub reviews: Vec<ForgeReview>,
}

/// Who put the values of a request on the branch, with or without pull requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Writers {
    /// The [`crate::review_rules::PullRequestSource::digest`] of the settings that the leader used.
    pub source: Digest,
    pub pushers: Vec<ForgeUser>,
    /// Those who may have written it too, such as the authors that commits name.
    pub named: Vec<ForgeUser>,
    /// True if `pushers` account for everything that the request changes.
    pub is_complete: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ForgeUser {
    /// Gitea gives its system accounts negative IDs.
    pub id: i64,
    /// Used only in messages.
    pub name: String,
    pub is_bot: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ForgeReview {
    pub user: ForgeUser,
    pub decision: ReviewDecision,
    pub submitted_at: Timestamp,
    /// The [`ManifestChange::digest`] at the reviewed commit. `None` if that commit or its base cannot be read.
    pub change: Option<Digest>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ReviewDecision {
    Approved,
    ChangesRequested,
    Dismissed,
}
