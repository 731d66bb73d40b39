//! Decides which rollbacks `workflow.rollback: instant` spares their review, for the rollback route and for requests.

use std::sync::Arc;

use super::{Effect, ViewEffect, is_protected};
use crate::cluster::ClusterRecord;
use crate::entry::Version;
use crate::ids::ConfigKey;
use crate::namespace::{ConfigNamespace, approver_rules, effective_workflow, iter_lineage};

/// Returns whether a publisher may roll back to `version` alone, which would have `effect`.
pub(crate) fn is_instant(
    version: &Version,
    lineage: &[Arc<ConfigNamespace>],
    effect: Option<&Effect>,
    cluster: &ClusterRecord,
) -> bool {
    // Nobody has approved a temporary value for good.
    version.expiry.is_none()
        && is_enabled_for(&version.key, lineage)
        && !effect.is_some_and(|effect| effect_needs_review(effect, version.approvers.len(), cluster))
}

/// Returns whether the workflow allows instant rollbacks, and no approver rule names `key`.
pub(crate) fn is_enabled_for(key: &ConfigKey, lineage: &[Arc<ConfigNamespace>]) -> bool {
    effective_workflow(iter_lineage(lineage)).allows_instant_rollback()
        && !approver_rules(lineage).any(|(_, rule)| rule.matches(key))
}

/// A rollback may restore only values that every protected namespace it changes has approved. So it needs review if it
/// reveals an inherited value, if the restored version had too few `approvals`, if an approver rule applies, or if a
/// final key would override a descendant's value.
pub(super) fn effect_needs_review(effect: &Effect, approvals: usize, cluster: &ClusterRecord) -> bool {
    let reveals_inherited_value =
        |view: &ViewEffect| view.changes().any(|it| it.after().is_some_and(|after| !after.is_new()));
    let own = effect.own_view();
    let needs_review = |view: &ViewEffect| {
        let required = usize::from(view.required_approvals());
        required > 0
            && (!view.workflow().allows_instant_rollback() || approvals < required || reveals_inherited_value(view))
    };
    !effect.overridden_descendants().is_empty()
        || (own.required_approvals() > 0 && is_protected(own.lineage(), cluster) && reveals_inherited_value(own))
        || effect.protected_views(cluster).any(needs_review)
        || effect.all_rules(cluster).next().is_some()
}
