//! The status step for a `ConfigSet`. `Ready` is true while the live values equal the spec, apart from temporary ones,
//! and while the last edit is on standby or has expired.
//!
//! An edit is one change of the spec. It becomes one request, and the nonce of its stamp identifies it. `model.rs`
//! explains each `EditState`. The status is also the controller's memory: `publishedEdit`, `publishedPath` and
//! `publishedClusterId` say which edit was published and where, even after its request is deleted. Admission reads
//! `publishedKeys` to find what the next edit prunes, and other sets read `pendingKeys`.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::ConfigKey;
use confman_api::internal::RequestState;
use confman_crds::{ConfigSetStatus, PULL_REQUEST_VERIFIED, PendingKey, PublishRequest};
use confman_translate::config_set::{abandoned_message, no_safe_order_message, not_pruned_message};
use confman_translate::text::truncate;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::ResourceExt as _;

use super::model::{EditState, Observed, Ownership, Plan, find_condition, stored_state};
use super::order::Supplier;
use crate::controllers::governance::resubmit_commands;
use crate::reason::{Cause, Reason};
use crate::request_state;
use crate::runtime::conditions::{self, ConditionSpec, format_list};
use crate::runtime::context::EventSpec;

/// Limit on the undo message that a condition quotes, so that the advice after it is not truncated.
const MAX_UNDO_MESSAGE_BYTES: usize = 1024;

/// Computes the new status. `managed_keys` are the keys that the set manages after this reconcile, and may prune later.
pub(super) fn compute_status(
    observed: &Observed,
    plan: &Plan,
    managed_keys: &BTreeSet<String>,
    now: &Time,
) -> ConfigSetStatus {
    let (set, edit_state) = (&observed.set, &plan.edit_state);
    let old = set.status.clone().unwrap_or_default();
    let mut next = old.clone();
    let mut verification = None;

    // While the set waits for its cluster or is invalid, the fields about its request and its keys keep their values.
    if !matches!(edit_state, EditState::Wait(..) | EditState::Stall(..)) {
        let name = observed.desired_request.as_ref().map(PublishRequest::name_any);
        // Name the request if this reconcile has created it, if it exists, or if it was named before. The last case is
        // how later reconciles tell a deleted request from one that was never created.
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
        next.warnings = request_status.map_or_default(|status| status.warnings.clone());
        next.effective = request_status.map_or_default(|status| status.effective.clone());

        // The pull requests of the last edit, and their verification, stay in the status after its request is deleted.
        let kept = (old.request == next.request).then_some((&old.pull_requests, &old.conditions));
        let evidence = request_status.map(|it| (&it.pull_requests, &it.conditions)).or(kept);
        next.pull_requests = evidence.map_or_default(|(pulls, _)| pulls.clone());
        verification =
            evidence.and_then(|(_, conditions)| pull_request_condition(conditions, request_status.is_some()));

        // Admission prunes these keys, so leave out those that are being handed over.
        let is_own = |key: &&String| observed.has_key(key) || !observed.is_listed_elsewhere(key);
        next.published_keys = managed_keys.iter().filter(is_own).cloned().collect();

        // Keep a drifted key listed until it matches again, even after a new edit, so that the next request's
        // `reason` can list the drifted keys that it overwrites.
        let differing = observed.comparison.iter().flat_map(|comparison| &comparison.differing);
        let differing: BTreeSet<_> = differing
            .map(ConfigKey::as_str)
            .filter(|_| !matches!(edit_state, EditState::Live | EditState::Expired))
            .collect();
        // Keys that someone else has written while the edit's request is unpublished count as drifted too.
        let is_open = next.request_state.is_some() && !observed.was_live();
        let overtaken = observed.overtaken_keys().into_iter();
        let overtaken = overtaken.filter(|key| is_open && (observed.has_key(key) || observed.deletes().contains(key)));
        let drifted: BTreeSet<_> = overtaken.chain(next.drifted_keys).collect();
        next.drifted_keys = drifted
            .into_iter()
            .filter(|key| differing.contains(key.as_str()))
            .collect();
    }

    // In these states the edit has been published. A lost edit keeps the ID of the earlier cluster, so that the next
    // reconcile still finds it lost, rather than drifted.
    let is_lost = matches!(edit_state, EditState::Lost(_));
    if is_lost || matches!(edit_state, EditState::Live | EditState::Expired | EditState::Drifted(_)) {
        let earlier = observed.earlier_cluster_id().filter(|_| is_lost);
        next.published_cluster_id = earlier.or(observed.recovery.cluster_id.as_ref()).cloned();
        next.published_path = observed.path.as_ref().map(ToString::to_string);
        next.published_edit = set.spec.edit.as_ref().map(|edit| edit.requested_by.nonce.clone());
    }
    if let EditState::Drifted(keys) | EditState::Overtaken(keys) = edit_state {
        next.drifted_keys.clone_from(keys);
    }

    let mut desired = state_conditions(observed, edit_state, &next);
    let is_stalled = desired.iter().any(|condition| condition.type_ == "Stalled");
    next.pending_keys = pending_keys(observed, &next, is_stalled);
    desired.extend(conflict_condition(observed));
    desired.extend(pruned_condition(observed, &plan.ownership));
    desired.extend(verification);

    next.observed_generation = set.metadata.generation;
    next.conditions = conditions::merge(&old.conditions, &desired, set.metadata.generation, now);
    next
}

/// Returns `status.pendingKeys`, by which other sets know whether to wait for this one.
///
/// A listed key without a value is `Add`. Any other key that an edit in progress changes or deletes is `Change`. A
/// stalled edit is not in progress, so only its missing keys make others wait.
fn pending_keys(observed: &Observed, status: &ConfigSetStatus, is_stalled: bool) -> BTreeMap<String, PendingKey> {
    let nonce = observed.set.spec.edit.as_ref().map(|edit| &edit.requested_by.nonce);
    let is_under_way = status.published_edit.as_ref() != nonce && !is_stalled;
    // Until a node has checked the editor's role, the status must not tell whether a value was guessed right.
    let comparison = observed.comparison.as_ref().ok();
    let shown = comparison.filter(|_| observed.request_state().is_some());
    let differing: Option<BTreeSet<_>> = shown.map(|it| it.differing.iter().map(ConfigKey::as_str).collect());
    let is_absent = |key: &ConfigKey| match comparison {
        Some(comparison) => comparison.absent.contains(key),
        // Without a comparison, assume that a key which the set has never published has no value.
        None => is_under_way && status.published_keys.binary_search(&key.to_string()).is_err(),
    };

    let listed = || observed.keys.iter().flatten();
    let edited = listed()
        .map(ConfigKey::as_str)
        .chain(observed.deletes().iter().map(String::as_str));
    let changed = edited.filter(|key| is_under_way && differing.as_ref().is_none_or(|keys| keys.contains(key)));
    let mut pending: BTreeMap<_, _> = changed.map(|key| (key.to_owned(), PendingKey::Change)).collect();
    pending.extend(
        listed()
            .filter(|key| is_absent(key))
            .map(|key| (key.to_string(), PendingKey::Add)),
    );
    pending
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
            let keys = format_list(keys.iter().cloned());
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
            let keys = format_list(keys.iter().cloned());
            drifted_conditions(&Reason::ChangedElsewhere.with(format!("not as in the spec: {keys}. {advice}")))
        }
        (EditState::Drifted(keys), Some(current))
            if let Some(undone) =
                find_condition(current, "Stalled").filter(|stalled| stalled.reason == Reason::Undone) =>
        {
            let message = format!(
                "request {request} was {}. Not as in the spec: {}. To keep the live values, revert the edit. To try again, {resubmit_hint}",
                truncate(&undone.message, MAX_UNDO_MESSAGE_BYTES),
                format_list(keys.iter().cloned())
            );
            drifted_conditions(&Reason::Undone.with(message))
        }
        (EditState::Drifted(keys), _) if !keys.iter().any(|key| observed.has_key(key)) => {
            let message = format!(
                "still live, but not in the spec: {}. To prune, {resubmit_hint}",
                format_list(keys.iter().cloned())
            );
            Reason::NotPruned.with(message).stalled()
        }
        (EditState::Drifted(keys), _) => {
            let message = format!(
                "changed from elsewhere: {}. To keep the live values, copy them into the spec. To replace them, {resubmit_hint}",
                format_list(keys.iter().cloned())
            );
            drifted_conditions(&Reason::ChangedElsewhere.with(message))
        }

        (EditState::NeedsRequest | EditState::NeedsRenewal(_), _) | (EditState::Requested, None) => submitting(),
        (EditState::AwaitsCommit(_), _) => {
            let message = "this edit prunes, so it waits a few seconds for the rest of its commit";
            Reason::Submitting.with(message).reconciling()
        }
        (EditState::AwaitsSuppliers, _) => supplier_conditions(&observed.suppliers),

        (EditState::Overtaken(keys), _) => {
            let message = format!(
                "changed from elsewhere while this edit waited: {}. To replace the live values, {resubmit_hint}",
                format_list(keys.iter().cloned())
            );
            Reason::Outdated.with(message).stalled()
        }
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

fn supplier_conditions(suppliers: &[Supplier]) -> Vec<ConditionSpec> {
    let describe = |supplier: &Supplier| match &supplier.name {
        Some(name) => format!("{} (in {name})", supplier.key),
        None => format!("{} (in another Kubernetes namespace)", supplier.key),
    };
    let deadlocked = format_list(suppliers.iter().filter(|it| it.is_deadlocked).map(describe));
    if !deadlocked.is_empty() {
        return Reason::NoSafeOrder.with(no_safe_order_message(&deadlocked)).stalled();
    }

    let message = format!(
        "this edit prunes keys that a ConfigSet above or below has yet to publish: {}. Its request opens after that. If that \
         set is stuck, as on a final key, list the key here again or delete it with a PublishRequest",
        format_list(suppliers.iter().map(describe))
    );
    // As during a review, tools must not time out while people decide.
    let cause = Reason::WaitingForKeys.with(message);
    vec![
        cause.condition("Ready", "False"),
        cause.condition("Approved", "Unknown"),
    ]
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
    let keys = format_list(keys.iter().cloned());
    let mut sentences = vec![format!(
        "the cluster was restored or recreated, and has lost what was published for: {keys}"
    )];
    if !status.drifted_keys.is_empty() {
        let drifted = format_list(status.drifted_keys.iter().cloned());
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
    let keys = format_list(temporary.map(ToString::to_string));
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
    let shared_keys = keys.filter_map(|key| {
        let rival = observed.siblings.iter().rfind(|other| other.lists(key.as_str()))?;
        Some(format!("{key} (in {})", rival.name_any()))
    });
    let shared_keys = Some(format_list(shared_keys)).filter(|shared_keys| !shared_keys.is_empty())?;
    let message = format!("other ConfigSets list these keys too: {shared_keys}. Remove each from all but one");
    Some(Reason::KeyClaimedTwice.with(message).condition("Conflict", "True"))
}

/// Names the keys that stay live although no set lists them.
fn pruned_condition(observed: &Observed, ownership: &Ownership) -> Option<ConditionSpec> {
    let spared = ownership
        .dropped
        .iter()
        .filter(|key| !observed.set.spec.prunes_key(key));
    let dropped = format_list(spared.cloned());
    let mut causes =
        Vec::from_iter((!dropped.is_empty()).then(|| Reason::NotPruned.with(not_pruned_message(&dropped))));
    for (set, keys) in &ownership.abandoned {
        let keys = format_list(keys.iter().cloned());
        causes.push(Reason::SetDeleted.with(abandoned_message(set, &keys)));
    }
    Some(Cause::combine(&causes)?.condition("Pruned", "False"))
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
            siblings: Vec::new(),
            records: None,
            path: None,
            cluster: None,
            projections: Vec::new(),
            suppliers: Vec::new(),
            recovery: Recovery::default(),
            now: jiff::Timestamp::UNIX_EPOCH,
        };
        let plan = Plan {
            edit_state: EditState::Live,
            ownership: Ownership::default(),
            withdraw: BTreeSet::new(),
            delete: Vec::new(),
        };
        compute_status(&observed, &plan, &BTreeSet::new(), &Time(observed.now))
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
