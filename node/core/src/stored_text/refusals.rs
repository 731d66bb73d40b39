//! Why the nodes could not publish, take back or activate a request by themselves. Nobody waits for an answer then, so
//! the request keeps the reason. It names keys and rules but never a value, since webhooks receive it too.
//!
//! A caller who meets the same refusal may get other words: see `apply::refusal`.

use std::fmt::Display;

use super::StoredText;
use crate::ids::{ConfigKey, NamespacePath, Period, RequestId, Timestamp};
use crate::principal::Principal;

const REVERT: &str = "submit a revert for review instead";

// Approvals, schemas and limits.
sentences! {
    no_longer_allowed() = "it is no longer allowed";
    invalid_field(field: &str, detail: &StoredText) = "{field}: {detail}";
    violates_schema(violations: &StoredText) = "it violates the schema: {violations}";
    violation(keyword: &str, pointer: &str) = "{keyword} at {pointer:?}";
    warnings_denied(warnings: &StoredText) = "workflow.warnings is deny: {warnings}";
    breaks_readers(warnings: &StoredText) = "it would break readers: {warnings}";
    warning(code: &str, key: &ConfigKey) = "{code} for {key}";
    needs_admin() = "it needs the approval of an admin";
    needs_rule(rule: &impl Display) = "it needs {rule}";
    needs_native_approvals(missing: usize) = "it needs {missing} more of its approvals in Confman";
    too_few_approvals(counted: u8, required: u8) = "{counted} approvals count, {required} are needed";
    teams_not_confirmed() =
        "the forge has not confirmed lately that its approvers are still in their teams; try again when it answers, or \
         approve the request in Confman";
    key_is_final(key: &ConfigKey, ancestor: &NamespacePath) = "{key} is final in {ancestor}";
    key_became_secret(key: &ConfigKey) = "{key} has become a secret, and its value is not encrypted";
    path_became_namespace(path: &str) = "{path} has become a namespace";
    value_erased(key: &ConfigKey) = "the value of {key} was erased";
    standby_outdated(reason: &StoredText) = "standby: {reason}; submit it again";
    too_many_keys(keys: usize, limit: u16) = "it changes {keys} keys, and workflow.maxKeysPerRequest is {limit}";
    too_many_rules(limit: usize) =
        "more than {limit} different approver rules apply; split the change, or make it further down";
    too_many_descendants(limit: usize, path: &NamespacePath) =
        "more than {limit} namespaces inherit from {path}; set the key further down, or set inherit: false on some of \
         them";
}

// Undo.
sentences! {
    undone_by_operator(time: Timestamp) = "the operator undid it at {time}";
    undone_by(by: &Principal, time: Timestamp) = "{by} undid it at {time}";
    published_nothing(state: impl Display) = "it is {state} and has published no value";
    or_revert(cause: &StoredText) = "{cause}; {REVERT}";
    undo_window_ended_with(path: &NamespacePath) = "its undo window ended when {path} was deleted";
    no_undo_window() = "it was approved without an undoWindow";
    undo_window_ended(end: Timestamp) = "its undo window ended at {end}";
    changed_since(key: &ConfigKey, last: u64, way_out: &StoredText) =
        "{key} has changed since, to version {last}; {way_out}";
    submit_values() = "submit the values that you want for review";
    or_undo_first(way_out: &StoredText, id: &RequestId) =
        "{way_out}, or undo request {id} first with `kubectl confman undo {id}`";
    would_inherit_other_value(key: &ConfigKey) =
        "{key} would inherit another value than the one that the request replaced";
    keep_inherited_value(id: &RequestId) =
        "run `kubectl confman revert {id}` to keep the last good inherited value instead. In the way";
    namespace_path(path: &NamespacePath) = "{path}";
    namespace_below() = "a namespace below";
    unnamed_namespace() = "";
    final_key_overrides(namespace: &StoredText) =
        "the key is final and would override a value of {namespace}, which admins must approve";
    needs_more_approvals_in(namespace: &StoredText) =
        "it would change the values of {namespace}, which requires more approvals than the request got";
    new_approver_rule_in(namespace: &StoredText) =
        "it would change the values of {namespace}, which has an approver rule that the request did not need to meet";
    max_undo_window_passed_in(namespace: &StoredText) =
        "it would change the values of {namespace}, whose workflow.maxUndoWindow has passed";
}

// An unsettled change that is in the way.
sentences! {
    is_active_standby(change: &StoredText, path: &NamespacePath, end: Timestamp, id: &str) =
        "{change} in {path} is an active standby change until {end}; end it with `kubectl confman undo {id}`";
    is_temporary(change: &StoredText, path: &NamespacePath, end: Timestamp, id: &str) =
        "{change} in {path} is temporary until {end}; wait for that, or end it with `kubectl confman undo {id}`";
    has_failed_in(change: &StoredText, path: &NamespacePath, rollout: &NamespacePath, id: &str) =
        "{change} in {path} has failed in the rollout of {rollout}; undo or replace it, or run `kubectl confman \
         rollout retry {rollout} --request {id}`";
    has_not_finished(change: &StoredText, path: &NamespacePath, rollout: &NamespacePath, id: &str) =
        "{change} in {path} has not finished the rollout of {rollout}; wait for that, or run `kubectl confman rollout \
         promote {rollout} --request {id}`";
}

// What such a change prevents.
sentences! {
    would_inherit_unsettled(heir: &impl Display) = "{heir} would inherit a value that is not settled";
    final_would_hide_temporary(key: &ConfigKey) = "final would hide a temporary value of {key}";
    final_waits_for(key: &ConfigKey) = "final cannot be set or cleared until the value of {key} is settled";
    would_leave_rollout(path: &NamespacePath) = "{path} would leave a rollout that withholds one of its changes";
    would_lose_key(path: &NamespacePath, key: &ConfigKey) = "{path} would lose {key}, whose deletion is not settled";
    can_still_be_final(key: &ConfigKey, ancestor: &NamespacePath) = "{key} can still be final in {ancestor}";
    replacing_needs_review(key: &ConfigKey) = "only a reviewed change can replace {key}";
    overriding_needs_review(key: &ConfigKey) = "only a reviewed change can override {key}";
    newer_temporary_value(key: &ConfigKey) = "{key} has a temporary value that is newer than this request";
    carries_new_failure(key: &ConfigKey) =
        "{key} carries a value that has failed since the first approval, so submit the request again";
}

// Consul's folders.
sentences! {
    key_in_other_folder(key: &str, holder: &NamespacePath, owner: &NamespacePath, advice: &StoredText) =
        "the key {key} of {holder} is in a folder that belongs to the namespace {owner}; {advice}";
    leave_key_out() = "leave this key out";
    write_in_owner(key: &str, owner: &NamespacePath) = "write {key} in {owner} instead";
    hands_folder_to(folder: &str, child: &NamespacePath) = "this hands the folder {folder} to {child}";
    cannot_be_temporary(handover: &StoredText) =
        "{handover}, which cannot be temporary; submit a permanent change with an undo window";
    must_settle_first(handover: &StoredText) = "{handover}, so its values must be settled first";
    ask_team_to_settle() = "ask its team to finish their rollout and end their temporary changes";
    key_name(key: &str) = "{key}";
    some_key() = "a key";
    folder_differs(handover: &StoredText, key: &StoredText, child: &NamespacePath) =
        "{handover}, where {key} differs, and a rollout cannot stage that; first give {child} exactly the folder's \
         keys and values, then hand it over, and then change them there";
    folder_is_being_handed(folder: &str, child: &NamespacePath) =
        "the folder {folder} is being handed to {child}; to write here, first abort or revert the handover; to write \
         there, finish it";
    handover_waits_for_deletion(folder: &str, key: &str) =
        "the folder {folder} cannot be handed over until the deletion of {key} is settled";
    new_owner_has_changed(child: &NamespacePath, folder: &str) =
        "{child} has changed since it got the folder {folder}; submit the values that you want there, or undo its \
         later changes first";
    final_key_is_hidden(hiding: &NamespacePath, key: &ConfigKey) =
        "the namespace {hiding} hides {key} from Consul's readers; delete that namespace, or rename the key";
    would_hide_final_key(hiding: &NamespacePath, key: &ConfigKey, holder: &NamespacePath) =
        "{hiding} would hide the final key {key} of {holder} from Consul's readers";
    once_key_returns(problem: &StoredText) = "{problem} once that deleted key returns";
    delete_namespace_or_unmark() = "delete that namespace, or have that key made overridable";
    rename_or_unmark() = "choose another name, or have that key made overridable";
}

// Settings that have become invalid since their request was opened, through other changes or an upgrade.
sentences! {
    too_many_subjects(given: usize, limit: usize) = "{given} subjects given, the limit is {limit}";
    too_many_labels(given: usize, limit: usize) = "{given} given, the limit is {limit}";
    rules_need_workflow() = "approvers and pullRequests need a workflow";
    undo_window_too_long(max: Period) = "it must be at most maxUndoWindow ({max})";
    zero_approvers_need_no_approval() = "0 needs requireApproval: false in the same workflow";
    no_channel_left_in(path: &NamespacePath) = "none would be left open in {path}; change its channels first";
    already_declares(claim: &impl Display, path: &NamespacePath) = "{claim} already declares {path}";
    root_admin_count(given: usize, limit: usize) = "{given} admins of / given, 1 to {limit} are needed";
    owner_must_remain(owner: &Principal, person: &Principal) =
        "the owner {owner} must remain an admin of / until two people are; list {person} among the admins";
    owner_is_no_person(owner: &Principal) =
        "review needs two people, and the owner {owner} does not count as one; add a second personal account";
    object_has_review_off(claim: &impl Display) =
        "two people as admins of / turn review on, but ConfigNamespace {claim} declares / without approval; set \
         requireApproval: true and minApprovers: 1 in its workflow too";
    label_describes_no_rollouts(label: &str, error: &serde_json::Error) =
        "{label} does not describe rollouts: {error}";
    deploy_label_too_long(limit: usize) =
        "the files that accept deploys take more than {limit} bytes to list; use a folder";
    label_lists_no_config_maps(label: &str, error: &serde_json::Error) = "{label} does not list ConfigMaps: {error}";
    label_has_invalid_name(label: &str) = "{label} has a name that no ConfigMap can have";
    deploys_need_scope(config_map: &str) = "ConfigMap {config_map} needs a folder or files to accept deploys";
}
