//! What a governance request says that it loosens. Its digest covers these words.

use std::fmt::Display;

use super::marks::MORE_LOOSENINGS;
use super::{StoredText, join};
use crate::access::Role;
use crate::ids::{NamespacePath, Period, Timestamp};
use crate::principal::Principal;

const MAX_IN_SUMMARY: usize = 8;

/// Joins the first few `loosenings` into one line, which is empty if there are none.
pub(crate) fn summary_of_loosenings(loosenings: &[StoredText]) -> StoredText {
    let named = join(loosenings.iter().take(MAX_IN_SUMMARY), "; ");
    StoredText(match loosenings.len().saturating_sub(MAX_IN_SUMMARY) {
        0 => named,
        more => format!("{named}; and {more} more, {MORE_LOOSENINGS}"),
    })
}

// Why a new namespace waits for approval.
sentences! {
    namespace_is_new(path: &NamespacePath) = "{path} is new";
    namespace_existed(path: &NamespacePath) = "{path} existed before";
    namespace_is_late_parent(path: &NamespacePath) = "{path} is new above existing namespaces";
    namespace_may_be_profile(path: &NamespacePath) = "{path} may be read as a Spring profile";
    new_namespace_inherits_secrets(path: &NamespacePath) = "{path} is new, and it inherits secrets";
    new_namespace_overrides_parent(path: &NamespacePath) =
        "{path} is new, and as a Spring profile it would override the values that its parent's readers get";
}

// Namespaces, roles and the cluster.
sentences! {
    namespace_deleted(path: &NamespacePath) = "{path} is deleted";
    subtree_deleted(path: &NamespacePath, namespaces: usize, keys: usize, api_keys: usize) =
        "{path} is deleted with everything below it (namespaces: {namespaces}, keys: {keys}, API keys: {api_keys})";
    readers_lose_inherited_values() = "its readers lose the inherited values";
    inherit_changes(from: bool, to: bool) = "inherit changes from {from} to {to}";
    role_granted(subject: &Principal, role: Role) = "{subject} becomes {role}";
    inherit_roles_changes(from: bool, to: bool) = "inheritRoles changes from {from} to {to}";
    role_granted_until(subject: &Principal, role: Role, until: Timestamp) = "{subject} becomes {role} until {until}";
    root_admin_added(admin: &Principal) = "{admin} becomes admin of /";
    too_few_root_admins_remain() = "fewer than two people remain admins of /";
    identity_changes() = "identity says anew who can log in as whom";
    path_delegated(namespace: &str, path: &NamespacePath) = "Kubernetes namespace {namespace} may declare {path}";
    schema_replaced() = "schema is another one";
    schema_removed() = "schema is taken away";
    /// Stands for a schema in the history of settings.
    fingerprint(hex: &str) = "({hex:.6})";
    too_large_to_keep(fingerprint: &StoredText) = "too large to keep {fingerprint}";
    freeze_shortened() = "freeze is shortened";
    freeze_lifted() = "freeze is lifted early";
    retention_removed() = "historyRetention is taken away";
    retention_shortened(versions: u32, days: u32) =
        "historyRetention drops all but {versions} versions after {days} days";
    with_all_copies(retention: &StoredText) =
        "{retention}, and with allCopies also those of idle and deleted keys, the values of closed requests, and all \
         that deleted namespaces have left, whatever their own retention was";
    deploys_accepted(config_map: &str) = "deploys of ConfigMap {config_map} are published without review";
    deploys_widened(config_map: &str) = "deploys of ConfigMap {config_map} can change more keys without review";
}

// The workflow.
sentences! {
    workflow_removed() = "workflow is taken away";
    max_keys_raised(max: u16) = "workflow.maxKeysPerRequest rises to {max}";
    max_keys_removed() = "workflow.maxKeysPerRequest is removed";
    approval_turned_off() = "workflow.requireApproval is switched off";
    min_approvers_lowered(from: u8, to: u8) = "workflow.minApprovers goes from {from} to {to}";
    publishing_becomes_automatic() = "workflow.publish becomes automatic";
    rollback_becomes_instant() = "workflow.rollback becomes instant";
    rollback_may_be_instant_below() = "workflow.rollback may be instant below";
    warnings_allowed() = "workflow.warnings becomes warn";
    warnings_no_longer_denied() = "workflow.warnings is no longer deny";
    max_undo_window_raised(window: Period) = "workflow.maxUndoWindow rises to {window}";
    protection_turned_off() = "workflow.protectInherited is turned off";
    auto_undo_shortened(window: Period) = "workflow.autoUndo ends after {window}";
    auto_undo_turned_off() = "workflow.autoUndo is turned off";
    kubernetes_channel_opened() = "workflow.channels opens kubernetes";
    http_channel_opened() = "workflow.channels opens http";
    approver_rule_dropped(rule: &impl Display) = "workflow.approvers no longer requires {rule}";
    pull_requests_turned_on(source: &StoredText) = "workflow.pullRequests is turned on, for {source}";
    pull_requests_change(source: &StoredText) = "workflow.pullRequests changes, for {source}";
    native_approvals_lowered(source: &StoredText) = "workflow.pullRequests needs fewer native approvals, for {source}";
    native_approvals_removed() = "workflow.pullRequests.minNativeApprovals is removed";
    branch_of(branch: &str, repository: &str, forge: &str) = "branch {branch} of {repository} on {forge}";
    with_helm_values(source: &StoredText, path: &str) = "{source}, with the Helm values at {path}";
}

// The parts of rollouts.
sentences! {
    the_rollout() = "the rollout";
    the_watch() = "the watch";
    projection_name(name: &str) = "{name}";
    rollout_of(projection: &str) = "the rollout of {projection}";
    stage_of(stage: &str, rollout: &StoredText) = "stage {stage} of {rollout}";
    bake_of(rollout: &StoredText) = "bake of {rollout}";
    soak_of(stage: &StoredText) = "soak of {stage}";
    deadline_of(owner: &StoredText) = "deadline of {owner}";
    check_of(check: &str, owner: &StoredText) = "check {check} of {owner}";
    at_most(max: &impl Display) = "max {max}";
    at_least(min: &impl Display) = "min {min}";
}

// What happens to those parts.
sentences! {
    is_removed(part: &StoredText) = "{part} is removed";
    goes_from_to(part: &StoredText, from: &impl Display, to: &impl Display) = "{part} goes from {from} to {to}";
    goes_from_default_to(part: &StoredText, to: Period) = "{part} goes from its default to {to}";
    workload_removed(workload: &str, owner: &StoredText) = "{workload} is removed from {owner}";
    query_changes(check: &StoredText) = "{check} has another query";
    stage_moves(stage: &StoredText, from: &str, to: &str) = "{stage} moves from ConfigMap {from} to {to}";
    stage_added_early(stage: &StoredText) = "{stage} is added before another";
    stage_selects_more(stage: &StoredText) = "{stage} selects more readers";
    stage_has_other_namespaces(stage: &StoredText) = "{stage} has other namespaces";
    stage_no_longer_waits(stage: &StoredText) = "{stage} no longer waits for promote";
    stage_no_longer_accepts_checks(stage: &StoredText) = "{stage} no longer accepts checks";
    stage_no_longer_restarts(stage: &StoredText) = "{stage} no longer restarts pods";
    stage_no_longer_tries_each(stage: &StoredText) = "{stage} no longer tries each workload";
}

pub(crate) fn stages_reordered<'a>(rollout: &StoredText, order: impl IntoIterator<Item = &'a str>) -> StoredText {
    StoredText(format!("the stages of {rollout} are reordered: {}", join(order, ", ")))
}
