//! The cluster versions at which governance rules changed.

/// From this cluster version on, rules apply to effective views rather than to a namespace's own keys.
pub const EFFECTIVE_VIEWS_VERSION: u16 = 3;
/// From this cluster version on, there are approver rules, forges and approvals through pull requests.
pub const REVIEW_RULES_VERSION: u16 = 3;
/// From this cluster version on, requests have comments, and a draft can be a deletion or have an expected version.
pub(crate) const COLLABORATION_VERSION: u16 = 3;
/// From this cluster version on, releasing a claim also withdraws the governance request of its object.
pub(crate) const RELEASE_WITHDRAWS_VERSION: u16 = 4;
/// From this cluster version on, settings change field by field, and deleting or recreating a namespace needs what the
/// direct change would need.
pub const COMPOSABLE_SETTINGS_VERSION: u16 = 4;
/// From this cluster version on, the old and new settings of each change are kept.
pub(crate) const SETTINGS_HISTORY_VERSION: u16 = 4;
/// From this cluster version on, approver rules match every spelling of a setting and apply as they are now, and a
/// request that lacks approvals returns to review.
pub const CURRENT_RULES_VERSION: u16 = 4;
/// From this cluster version on, a rollout can hold changes back from HTTP readers, and `workflow.autoUndo` exists.
pub const STAGED_READS_VERSION: u16 = 4;
/// From this cluster version on, a request can be urgent, expiring or on standby, and scheduled requests compose.
pub(crate) const TEMPORARY_CHANGES_VERSION: u16 = 4;
/// From this cluster version on, sweeps erase, expire and re-encrypt stored values.
pub(crate) const SWEEPS_VERSION: u16 = 4;
/// From this cluster version on, the contributors of a pull request are those who wrote its change, forges have bots
/// and teams, and the files can be Helm values files.
pub const CONTRIBUTION_VERSION: u16 = 4;
/// From this cluster version on, a request can be amended, and the revisions of a request are linked both ways.
pub(crate) const REVISIONS_VERSION: u16 = 4;
/// From this version on, no namespace may hide a final nested key.
pub(crate) const NESTED_KEYS_VERSION: u16 = 4;
