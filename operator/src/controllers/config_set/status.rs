//! The status step for a `ConfigSet`. `Ready` is true while the live values equal the spec, apart from temporary ones,
//! and while the last edit is on standby or has expired.

use std::collections::BTreeSet;

use confman_api::ids::ConfigKey;
use confman_api::internal::RequestState;
use confman_crds::{ConfigSetStatus, PULL_REQUEST_VERIFIED, PublishRequest};
use confman_translate::config_set::not_pruned_message;
use confman_translate::text::truncate;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::ResourceExt as _;

use super::model::{EditState, Observed, Plan, changed_keys, find_condition, is_published, stored_state};
use crate::controllers::governance::resubmit_commands;
use crate::reason::{Cause, Reason};
use crate::request_state;
use crate::runtime::conditions::{self, ConditionSpec};
use crate::runtime::context::EventSpec;

const MAX_KEYS_IN_MESSAGE: usize = 20;
/// Limit on the undo message that a condition quotes, so that the advice after it is not truncated.
const MAX_UNDO_MESSAGE_BYTES: usize = 1024;

/// Computes the new status. `published_before_withdrawal` has the keys of requests that were published before they
/// could be withdrawn.
pub(super) fn compute_status(
    observed: &Observed,
    plan: &Plan,
    published_before_withdrawal: Vec<String>,
    now: &Time,
) -> ConfigSetStatus {
    let (set, edit_state) = (&observed.set, &plan.edit_state);
    let old = set.status.clone().unwrap_or_default();
    let mut next = old.clone();
    let mut verification = None;
    if !matches!(edit_state, EditState::Wait(..) | EditState::Stall(..)) {
        let name = observed.desired_request.as_ref().map(PublishRequest::name_any);
        let has_request =
            *edit_state == EditState::NeedsRequest || observed.current_request.is_some() || old.request == name;
        next.request = name.filter(|_| has_request);
        let last_state = old.request_state.clone().filter(|_| old.request == next.request);
        let current = observed.current_request.as_ref().and_then(stored_state);
        next.request_state = current.map(str::to_owned).or(last_state);
        let request_status = observed
            .current_request
            .as_ref()
            .and_then(|current| current.status.as_ref());
        next.warnings = request_status.map(|status| status.warnings.clone()).unwrap_or_default();
        next.effective = request_status
            .map(|status| status.effective.clone())
            .unwrap_or_default();
        // The evidence for the last edit outlives that edit's request.
        let kept = (old.request == next.request).then_some((&old.pull_requests, &old.conditions));
        let evidence = request_status.map(|it| (&it.pull_requests, &it.conditions)).or(kept);
        next.pull_requests = evidence.map(|(pulls, _)| pulls.clone()).unwrap_or_default();
        verification =
            evidence.and_then(|(_, conditions)| pull_request_condition(conditions, request_status.is_some()));
        next.published_keys = published_keys(observed, edit_state, &old, published_before_withdrawal);
        // Keep a drifted key listed until it matches again, even after a new edit, so that the next request's
        // `reason` can list the drifted keys that it overwrites.
        let differing = observed.comparison.iter().flat_map(|comparison| &comparison.differing);
        let differing: BTreeSet<_> = differing
            .map(ConfigKey::as_str)
            .filter(|_| !matches!(edit_state, EditState::Live | EditState::Expired))
            .collect();
        let outdated = observed.outdated_keys.iter().map(ToString::to_string);
        let drifted: BTreeSet<_> = outdated.chain(next.drifted_keys).collect();
        next.drifted_keys = drifted
            .into_iter()
            .filter(|key| differing.contains(key.as_str()))
            .collect();
    }
    let is_lost = matches!(edit_state, EditState::Lost(_));
    if is_lost || matches!(edit_state, EditState::Live | EditState::Expired | EditState::Drifted(_)) {
        let earlier = observed.earlier_cluster_id().filter(|_| is_lost);
        next.published_cluster_id = earlier.or(observed.recovery.cluster_id.as_ref()).cloned();
        next.published_path.clone_from(&observed.path);
        next.published_edit = set.spec.edit.as_ref().map(|edit| edit.requested_by.nonce.clone());
    }
    if let EditState::Drifted(keys) = edit_state {
        next.drifted_keys.clone_from(keys);
    }
    let mut desired = state_conditions(observed, edit_state, &next);
    desired.extend(conflict_condition(observed));
    desired.extend(pruned_condition(observed, &next));
    desired.extend(verification);
    next.observed_generation = set.metadata.generation;
    next.conditions = conditions::merge(&old.conditions, &desired, set.metadata.generation, now);
    next
}

/// Returns `status.publishedKeys`: the keys whose live value has come from this set or matched it, as long as it lists
/// them or has left them live.
fn published_keys(
    observed: &Observed,
    edit_state: &EditState,
    old: &ConfigSetStatus,
    published_before_withdrawal: Vec<String>,
) -> Vec<String> {
    let is_retained = |key: &&String| observed.has_key(key) || observed.is_left_live(key);
    let mut keys: BTreeSet<String> = old.published_keys.iter().filter(is_retained).cloned().collect();
    // A set that was renamed or recreated finds its values live already, and must still prune them.
    if *edit_state == EditState::Live && !observed.is_temporary() {
        let listed = observed.keys.iter().flatten().map(ToString::to_string);
        keys.extend(listed.filter(|key| !observed.keys_of_other_sets.contains_key(key)));
    }
    // Add the keys of each published request only once, so that a key that was deleted since does not reappear.
    let is_recorded = |request: &PublishRequest| {
        old.request == request.metadata.name && request_state::is_published(old.request_state.as_deref())
    };
    let requests = observed.previous_request.iter().chain(&observed.current_request);
    for request in requests.filter(|request| is_published(request) && !is_recorded(request)) {
        keys.extend(changed_keys(request));
    }
    keys.extend(published_before_withdrawal);
    keys.into_iter().collect()
}

fn state_conditions(observed: &Observed, edit_state: &EditState, status: &ConfigSetStatus) -> Vec<ConditionSpec> {
    let resubmit_hint = format!("edit the values, or run: {}", resubmit_command(observed));
    let request = status.request.as_deref().unwrap_or_default();
    let submitting = || {
        Reason::Submitting
            .with(format!("request {request} is being submitted"))
            .reconciling()
    };
    match (edit_state, &observed.current_request) {
        (EditState::Wait(cause), _) if let Some(advice) = recover_advice(observed) => {
            cause.reason.with(format!("{}. {advice}", cause.message)).reconciling()
        }
        (EditState::Wait(cause), _) => cause.reconciling(),
        (EditState::Stall(cause), _) => cause.stalled(),
        (EditState::Live | EditState::Expired, Some(current))
            if let Some(failed) =
                find_condition(current, "Stalled").filter(|stalled| stalled.reason == Reason::ExpiryFailed) =>
        {
            let message = format!("request {request}: {}", failed.message);
            Reason::ExpiryFailed.with(message).stalled()
        }
        (EditState::Live, _) => Reason::Published.with(live_message(observed)).ready(),
        (EditState::Expired, _) => {
            let message =
                format!("Expired: the time of request {request} is over. To publish it again, {resubmit_hint}");
            Reason::Expired.with(message).ready()
        }
        (EditState::PruneConflict(keys), _) => {
            let keys = format_key_list(keys.iter().cloned());
            let message = format!(
                "this edit would prune {keys}, which another ConfigSet lists. To continue without pruning, {resubmit_hint}"
            );
            Reason::PrunesClaimedKey.with(message).stalled()
        }
        (EditState::PathChanged(earlier, now), _) => {
            let (name, command) = (&observed.set.spec.namespace_ref.name, resubmit_command(observed));
            let message = format!(
                "the values were published to {earlier}, and ConfigNamespace {name} now has the path {now}. To publish them there, run: {command}"
            );
            Reason::PathChanged.with(message).stalled()
        }
        (EditState::Lost(keys), _) => Reason::OfAnotherCluster
            .with(lost_message(observed, keys, status))
            .stalled(),
        // The live values may be older than those of the applications, so they must not get into Git.
        (EditState::Drifted(keys), _) if let Some(advice) = recover_advice(observed) => {
            let keys = format_key_list(keys.iter().cloned());
            drifted_conditions(&Reason::ChangedElsewhere.with(format!("not as in the spec: {keys}. {advice}")))
        }
        (EditState::Drifted(keys), Some(current))
            if let Some(undone) =
                find_condition(current, "Stalled").filter(|stalled| stalled.reason == Reason::Undone) =>
        {
            let message = format!(
                "request {request} was {}. Not as in the spec: {}. To keep the live values, revert the edit. To try again, {resubmit_hint}",
                truncate(&undone.message, MAX_UNDO_MESSAGE_BYTES),
                format_key_list(keys.iter().cloned())
            );
            drifted_conditions(&Reason::Undone.with(message))
        }
        (EditState::Drifted(keys), _) if !keys.iter().any(|key| observed.has_key(key)) => {
            let message = format!(
                "still live, but not in the spec: {}. To prune, {resubmit_hint}",
                format_key_list(keys.iter().cloned())
            );
            Reason::NotPruned.with(message).stalled()
        }
        (EditState::Drifted(keys), _) => {
            let message = format!(
                "changed from elsewhere: {}. To keep the live values, copy them into the spec. To replace them, {resubmit_hint}",
                format_key_list(keys.iter().cloned())
            );
            drifted_conditions(&Reason::ChangedElsewhere.with(message))
        }
        (EditState::NeedsRequest, _) | (EditState::Requested, None) => submitting(),
        (EditState::RequestDeleted, _) => {
            let reason = match request_state::parse(status.request_state.as_deref()) {
                Some(RequestState::Rejected) => Reason::Rejected,
                Some(RequestState::Superseded) => Reason::Superseded,
                Some(_) | None => Reason::Withdrawn,
            };
            let message = format!("request {request} is gone and was not published; {resubmit_hint}");
            reason.with(message).stalled()
        }
        (EditState::Requested, Some(current)) => request_conditions(current, &resubmit_hint).unwrap_or_else(submitting),
    }
}

fn resubmit_command(observed: &Observed) -> String {
    resubmit_commands(&observed.set.namespace().unwrap_or_default(), &observed.set.name_any())
}

fn recover_advice(observed: &Observed) -> Option<String> {
    let command = observed.recovery.command.as_ref()?;
    Some(format!(
        "Leave Git as it is. Held ConfigMaps have what the cluster has lost; a root admin gets it back with: {command}"
    ))
}

fn lost_message(observed: &Observed, keys: &[String], status: &ConfigSetStatus) -> String {
    let keys = format_key_list(keys.iter().cloned());
    let mut sentences = vec![format!(
        "the cluster was restored or recreated, and has lost what was published for: {keys}"
    )];
    if !status.drifted_keys.is_empty() {
        let drifted = format_key_list(status.drifted_keys.iter().cloned());
        sentences.push(format!(
            "Check these first, which already differed from the spec, as after an undo: {drifted}"
        ));
    }
    if observed.is_temporary() {
        sentences.push("The edit was temporary, and may no longer be needed".to_owned());
    }
    sentences.push(recover_advice(observed).unwrap_or_else(|| {
        let command = resubmit_command(observed);
        format!("Leave Git as it is. To publish the spec again, run: {command}")
    }));
    sentences.join(". ")
}

fn live_message(observed: &Observed) -> String {
    let temporary = observed.comparison.iter().flat_map(|it| it.temporary.keys());
    let keys = format_key_list(temporary.map(ToString::to_string));
    if keys.is_empty() {
        "the live values equal the spec".to_owned()
    } else if observed.is_temporary() {
        format!("the live values equal the spec until these expire: {keys}")
    } else {
        format!("the live values equal the spec again once these expire: {keys}")
    }
}

fn drifted_conditions(cause: &Cause) -> Vec<ConditionSpec> {
    let mut desired = Reason::Drifted.with(&cause.message).stalled();
    desired.push(cause.condition("Drifted", "True"));
    desired
}

/// Derives the set's conditions from those of its unpublished `request`; `None` if the request has none yet.
fn request_conditions(request: &PublishRequest, resubmit_hint: &str) -> Option<Vec<ConditionSpec>> {
    let describe = |condition: &Condition| format!("request {}: {}", request.name_any(), condition.message);
    let approved = find_condition(request, "Approved");
    let outdated = approved.filter(|approved| approved.reason == Reason::Outdated);
    if let Some(stalled) = find_condition(request, "Stalled").or(outdated) {
        // These messages have their own advice.
        if matches!(
            Reason::from(stalled.reason.as_str()),
            Reason::RolloutRefused | Reason::Forbidden | Reason::PlainSecretInObject
        ) {
            return Some(Cause::from_code(&stalled.reason, describe(stalled)).stalled());
        }
        if stalled.reason == Reason::OfAnotherCluster {
            let name = request.name_any();
            let message =
                format!("the cluster was restored or recreated, and has lost request {name}; {resubmit_hint}");
            return Some(Reason::OfAnotherCluster.with(message).stalled());
        }
        // The request's message has the first violation.
        let violations = request.status.iter().flat_map(|status| &status.violations).skip(1);
        let violations: Vec<_> = violations
            .map(|violation| format!("{}: {}", violation.pointer, violation.message))
            .collect();
        let message = [format!("{}. To try again, {resubmit_hint}", describe(stalled))]
            .into_iter()
            .chain(violations);
        let message = message.collect::<Vec<_>>().join("; ");
        return Some(Cause::from_code(&stalled.reason, message).stalled());
    }
    if let Some(standby) = find_condition(request, "Ready").filter(|ready| ready.reason == Reason::Standby) {
        let cause = Reason::Standby.with(describe(standby));
        return Some(vec![
            cause.condition("Ready", "True"),
            cause.condition("Approved", "True"),
        ]);
    }
    let Some(approved) = approved else {
        return find_condition(request, "Reconciling")
            .map(|reconciling| Cause::from_code(&reconciling.reason, describe(reconciling)).reconciling());
    };
    // Do not report waiting for approval as `Reconciling`, because tools that wait on that condition would time out.
    let status = if approved.status == "True" { "True" } else { "Unknown" };
    let cause = Cause::from_code(&approved.reason, describe(approved));
    Some(vec![
        cause.condition("Ready", "False"),
        cause.condition("Approved", status),
    ])
}

/// Copies the `PullRequestVerified` condition. An unfinished check is dropped once the request is gone.
fn pull_request_condition(conditions: &[Condition], has_request: bool) -> Option<ConditionSpec> {
    let found = conditions.iter().find(|found| found.type_ == PULL_REQUEST_VERIFIED)?;
    let status = match found.status.as_str() {
        "True" => "True",
        "False" => "False",
        _ => has_request.then_some("Unknown")?,
    };
    Some(Cause::from_code(&found.reason, &found.message).condition(PULL_REQUEST_VERIFIED, status))
}

fn conflict_condition(observed: &Observed) -> Option<ConditionSpec> {
    let keys = observed.keys.iter().flatten();
    let shared_keys =
        keys.filter_map(|key| Some(format!("{key} (in {})", observed.keys_of_other_sets.get(key.as_str())?)));
    let shared_keys = Some(format_key_list(shared_keys)).filter(|shared_keys| !shared_keys.is_empty())?;
    let message = format!("other ConfigSets list these keys too: {shared_keys}. Remove each from all but one");
    Some(Reason::KeyClaimedTwice.with(message).condition("Conflict", "True"))
}

/// Names the dropped keys that a set without `prune` leaves live.
fn pruned_condition(observed: &Observed, status: &ConfigSetStatus) -> Option<ConditionSpec> {
    let published = status.published_keys.iter().filter(|_| !observed.set.spec.prune);
    let keys = format_key_list(published.filter(|key| observed.is_left_live(key)).cloned());
    (!keys.is_empty()).then(|| {
        Reason::NotPruned
            .with(not_pruned_message(&keys))
            .condition("Pruned", "False")
    })
}

fn format_key_list(mut keys: impl Iterator<Item = String>) -> String {
    let first: Vec<_> = keys.by_ref().take(MAX_KEYS_IN_MESSAGE).collect();
    match keys.count() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

/// Returns the Event for a new conflict or undo, or else for a new reason of `Ready`.
pub(super) fn status_event(old: Option<&ConfigSetStatus>, new: &ConfigSetStatus) -> Option<EventSpec> {
    let is_new = |found: &&Condition| {
        let mut before = old.iter().flat_map(|old| &old.conditions);
        !before.any(|before| before.type_ == found.type_ && before.reason == found.reason)
    };
    let changed = |type_: &str| new.conditions.iter().filter(is_new).find(|found| found.type_ == type_);
    let undone = changed("Drifted").filter(|drifted| drifted.reason == Reason::Undone);
    let reported = changed("Conflict").or(undone).or_else(|| changed("Ready"))?;
    Some(EventSpec {
        is_warning: reported.type_ == "Conflict" || conditions::is_true(&new.conditions, "Stalled"),
        reason: reported.reason.clone(),
        action: format!("Reconcile generation {}", new.observed_generation.unwrap_or_default()),
        note: reported.message.clone(),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::{Value, json};

    use super::*;
    use crate::controllers::config_set::model::Recovery;

    /// Returns the status of a live set whose last edit has the request `name`, which exists if it has a `status`.
    fn status_after(old: &ConfigSetStatus, name: &str, status: Option<Value>) -> ConfigSetStatus {
        let object = |status: Value| json!({"metadata": {"name": name}, "spec": {"namespaceRef": {"name": "payments"}}, "status": status});
        let request = |status| serde_json::from_value(object(status)).expect("a request");
        let observed = Observed {
            set: serde_json::from_value(object(json!(old))).expect("a set"),
            keys: Ok(BTreeSet::new()),
            desired_request: Some(request(Value::Null)),
            current_request: status.map(request),
            previous_request: None,
            earlier_requests: Vec::new(),
            comparison: Err(Reason::ClusterUnavailable.with("")),
            keys_of_other_sets: BTreeMap::new(),
            path: None,
            projections: Vec::new(),
            outdated_keys: Vec::new(),
            recovery: Recovery::default(),
            now: jiff::Timestamp::UNIX_EPOCH,
        };
        let plan = Plan {
            edit_state: EditState::Live,
            withdraw: BTreeSet::new(),
            delete: Vec::new(),
        };
        compute_status(&observed, &plan, Vec::new(), &Time(observed.now))
    }

    #[test]
    fn pull_requests_outlive_their_request_but_not_their_edit() {
        let pulls =
            json!([{"url": "https://git.example/a/b/pull/7", "repository": "a/b", "number": 7, "commit": "c0ffee"}]);
        let verified = json!({"type": PULL_REQUEST_VERIFIED, "status": "True", "reason": "Verified", "message": "",
            "lastTransitionTime": "1970-01-01T00:00:00Z"});
        let published = json!({"state": "Published", "pullRequests": pulls, "conditions": [verified]});
        let first = status_after(&ConfigSetStatus::default(), "edit-1", Some(published));
        assert_eq!(json!(first.pull_requests), pulls);
        assert!(conditions::is_true(&first.conditions, PULL_REQUEST_VERIFIED));
        assert_eq!(status_after(&first, "edit-1", None), first);
        let next = status_after(&first, "edit-2", None);
        assert!(next.pull_requests.is_empty() && !conditions::is_true(&next.conditions, PULL_REQUEST_VERIFIED));
    }
}
