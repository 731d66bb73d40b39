//! Approval through pull requests: the facts that the leader reads from a forge, and the rules that decide what they
//! prove.
//!
//! Nothing here depends on how a pull request was merged. A request is *covered* if it equals the files at the tip of
//! the branch, and the diffs that reviewers saw lead, key by key, from the live values to the requested ones
//! (`coverage`). `reviews` then decides whose approvals count. The leader puts the facts into the log, and every replica
//! applies these rules to them.

mod coverage;
mod directory;
mod facts;
mod reviews;
mod uncovered;

pub use coverage::{Baseline, Coverage};
pub use directory::{Directory, Team, TeamUse};
pub use facts::{
    ForgeReview, ForgeUser, Manifest, ManifestChange, ManifestOptions, MergedPullRequest, ReviewDecision, ValueChange,
    Writers,
};
pub(crate) use reviews::{ReviewContext, describe_way_out};
pub use uncovered::{LastChange, Uncovered};

/// The most pull requests that one request may rest on.
pub const MAX_PULL_REQUESTS: usize = 32;
