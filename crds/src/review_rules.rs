//! Workflow settings that say whose approvals a change needs and where they may be given, and the pull requests that a
//! status shows.

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Requires approvals from given people or machines for changes of given keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
pub struct ApproverRule {
    /// 1 to 16 key patterns, such as `db.*` or `db/*`; `*` matches any text.
    #[garde(length(min = 1, max = 16), inner(length(chars, min = 1, max = 256)))]
    pub keys: Vec<String>,
    /// 1 to 32 subjects, such as `group:dba`. A rule grants no role, so people also need the role `publisher`.
    #[garde(length(min = 1, max = 32), inner(length(chars, min = 1, max = 320)))]
    pub subjects: Vec<String>,
    /// How many of the change's approvers must be among `subjects`. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 1, max = 16))]
    pub count: Option<i32>,
    /// Whether machines meet the rule instead of people, such as `serviceaccount:ci/lint` or `key:lint`. They need only
    /// the role `viewer`, and never count towards `minApprovers`. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[garde(skip)]
    pub machines: bool,
}

/// The files in Git that define a namespace's values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct PullRequestSource {
    /// Name of a forge in the cluster's `identity.forges`.
    #[garde(length(chars, min = 1, max = 63))]
    pub forge: String,
    /// The repository, as `OWNER/NAME`.
    #[garde(length(chars, min = 3, max = 256))]
    pub repository: String,
    /// The repository's numeric ID, which is `id` in the forge's API. It pins the repository, whose name someone else
    /// could take after a rename or deletion. Default: the ID that the nodes find when they first verify a pull
    /// request.
    #[serde(default, skip_serializing_if = "is_zero")]
    #[garde(range(min = 0))]
    pub repository_id: i64,
    /// The branch that pull requests are merged into, such as `main`.
    #[garde(length(chars, min = 1, max = 256))]
    pub branch: String,
    /// 1 to 16 paths from the repository's root: a `ConfigSet` manifest, followed by its patches, or with `valuesPath`
    /// a chart's `values.yaml`, followed by other values files. Later files take precedence.
    #[garde(length(min = 1, max = 16), inner(length(chars, min = 1, max = 256)))]
    pub files: Vec<String>,
    /// Name of the `ConfigSet` in the first file. Default: the only one in that file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 253))]
    pub config_set: Option<String>,
    /// Makes `files` Helm values files, and names the mapping in them that holds the values, such as `confman.values`.
    /// Write a dot in a key as `\.`. If the path ends in `.values`, the keys beside that one are the rest of the
    /// `ConfigSet`'s spec. Excludes `configSet`. Default: `files` are manifests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 256))]
    pub values_path: Option<String>,
    /// How many approvals must be given in Confman, however many the pull requests got. Lowering it needs approval.
    /// Default: 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(range(min = 0, max = 16))]
    pub min_native_approvals: Option<i32>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
const fn is_zero(number: &i64) -> bool {
    *number == 0
}

/// A merged pull request that made a part of a request's change, as the nodes verified it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PullRequestStatus {
    /// URL of the pull request's page.
    pub url: String,
    /// The repository, as `OWNER/NAME`.
    pub repository: String,
    /// The pull request's number.
    pub number: i64,
    /// The pull request's last commit.
    pub commit: String,
    /// The people whose approvals of the pull request counted when it was verified.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approvers: Vec<String>,
    /// Why a review does not count, or why the author is not established: at most 16 sentences.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}
