//! The status of a `ConfigSet`. `Ready` is true only while the live values equal the spec.

use std::collections::BTreeSet;

use confman_api::ids::ConfigKey;
use confman_crds::{ConfigSetStatus, PublishRequest};
use confman_translate::terms::UNDONE;
use confman_translate::text::cut;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::ResourceExt as _;

use super::model::{Observed, Plan, Stage, changed_keys, condition, state};
use crate::runtime::conditions::{self, Wanted};
use crate::runtime::context::Happened;

/// Keys that a message names.
const MAX_NAMED: usize = 20;
/// Bytes that a message quotes about an undo, so that its advice is not cut off.
const MAX_UNDO_BYTES: usize = 1024;

/// The status after `plan` was executed, in which `published` keys were found.
pub(super) fn status(observed: &Observed, plan: &Plan, published: Vec<String>, now: &Time) -> ConfigSetStatus {
    let (set, stage) = (&observed.set, &plan.stage);
    let old = set.status.clone().unwrap_or_default();
    let mut next = old.clone();
    if !matches!(stage, Stage::Wait(..) | Stage::Stall(..)) {
        let name = observed.wanted.as_ref().map(PublishRequest::name_any);
        let has_request = *stage == Stage::Create || observed.current.is_some() || old.request == name;
        next.request = name.filter(|_| has_request);
        let last_state = old.request_state.clone().filter(|_| old.request == next.request);
        let current = observed.current.as_ref().map(state).filter(|state| !state.is_empty());
        next.request_state = current.map(str::to_owned).or(last_state);
        let request_status = observed.current.as_ref().and_then(|current| current.status.as_ref());
        next.warnings = request_status.map(|status| status.warnings.clone()).unwrap_or_default();
        next.effective = request_status
            .map(|status| status.effective.clone())
            .unwrap_or_default();
        next.published_keys = published_keys(observed, &old, published);
        // They stay listed while a request for them waits, for the reason of the next edit.
        let differing = observed.live.iter().flat_map(|live| &live.differing);
        let differing: BTreeSet<_> = differing
            .map(ConfigKey::as_str)
            .filter(|_| *stage != Stage::Live)
            .collect();
        next.drifted_keys.retain(|key| differing.contains(key.as_str()));
    }
    if matches!(stage, Stage::Live | Stage::Drifted(_)) {
        next.published_edit = set.spec.edit.as_ref().map(|edit| edit.requested_by.nonce.clone());
    }
    if let Stage::Drifted(keys) = stage {
        next.drifted_keys.clone_from(keys);
    }
    let mut wanted = of_stage(observed, stage, &next);
    wanted.extend(conflict(observed));
    next.observed_generation = set.metadata.generation;
    next.conditions = conditions::merge(&old.conditions, &wanted, set.metadata.generation, now);
    next
}

fn published_keys(observed: &Observed, old: &ConfigSetStatus, found: Vec<String>) -> Vec<String> {
    let live = observed.live.iter().flat_map(|live| &live.differing);
    let live: BTreeSet<&str> = live.map(ConfigKey::as_str).collect();
    let stays =
        |key: &&String| observed.lists(key) || (live.contains(key.as_str()) && !observed.claimed.contains_key(*key));
    let mut keys: BTreeSet<String> = old.published_keys.iter().filter(stays).cloned().collect();
    // Each request once, so that a key that was deleted since does not return.
    let is_recorded = |request: &PublishRequest| {
        old.request == request.metadata.name && old.request_state.as_deref() == Some("Published")
    };
    let requests = observed.previous.iter().chain(&observed.current);
    for request in requests.filter(|request| state(request) == "Published" && !is_recorded(request)) {
        keys.extend(changed_keys(request));
    }
    keys.extend(found);
    keys.into_iter().collect()
}

fn of_stage(observed: &Observed, stage: &Stage, status: &ConfigSetStatus) -> Vec<Wanted> {
    let (namespace, name) = (observed.set.namespace().unwrap_or_default(), observed.set.name_any());
    let resubmit = format!("edit the values, or run: kubectl confman -n {namespace} resubmit {name}");
    let request = status.request.as_deref().unwrap_or_default();
    let submitting = || conditions::reconciling("Submitting", format!("request {request} is being submitted"));
    match (stage, &observed.current) {
        (Stage::Wait(reason, message), _) => conditions::reconciling(reason, message),
        (Stage::Stall(reason, message), _) => conditions::stalled(reason, message),
        (Stage::Live, _) => conditions::ready("Published", "the live values equal the spec"),
        (Stage::PrunesClaimed(keys), _) => {
            let keys = named(keys.iter().cloned());
            let message = format!(
                "this edit would prune {keys}, which another ConfigSet lists. To continue without pruning, {resubmit}"
            );
            conditions::stalled("PrunesClaimedKey", message)
        }
        (Stage::Drifted(keys), Some(current))
            if let Some(undone) = condition(current, "Stalled").filter(|stalled| stalled.reason == UNDONE) =>
        {
            let message = format!(
                "request {request} was {}. Not as in the spec: {}. To keep the live values, revert the edit. To try again, {resubmit}",
                cut(&undone.message, MAX_UNDO_BYTES),
                named(keys.iter().cloned())
            );
            drifted(UNDONE, message)
        }
        (Stage::Drifted(keys), _) if !keys.iter().any(|key| observed.lists(key)) => {
            let message = format!(
                "still live, but not in the spec: {}. To prune, {resubmit}",
                named(keys.iter().cloned())
            );
            conditions::stalled("NotPruned", message)
        }
        (Stage::Drifted(keys), _) => {
            let message = format!(
                "changed from elsewhere: {}. To keep the live values, copy them into the spec. To replace them, {resubmit}",
                named(keys.iter().cloned())
            );
            drifted("ChangedElsewhere", message)
        }
        (Stage::Create, _) | (Stage::Requested, None) => submitting(),
        (Stage::Gone, _) => {
            let last = status.request_state.as_deref();
            let reason = last.filter(|last| ["Rejected", "Superseded"].contains(last));
            let message = format!("request {request} is gone and was not published; {resubmit}");
            conditions::stalled(reason.unwrap_or("Withdrawn"), message)
        }
        (Stage::Requested, Some(current)) => of_request(current, &resubmit).unwrap_or_else(submitting),
    }
}

fn drifted(cause: &str, message: String) -> Vec<Wanted> {
    let mut wanted = conditions::stalled("Drifted", &message);
    wanted.push(Wanted::new("Drifted", "True", cause, message));
    wanted
}

fn of_request(request: &PublishRequest, resubmit: &str) -> Option<Vec<Wanted>> {
    let about = |condition: &Condition| format!("request {}: {}", request.name_any(), condition.message);
    let approved = condition(request, "Approved");
    let outdated = approved.filter(|approved| approved.reason == "Outdated");
    if let Some(stalled) = condition(request, "Stalled").or(outdated) {
        let violations = request.status.iter().flat_map(|status| &status.violations);
        let violations: Vec<_> = violations.map(|it| format!("{}: {}", it.pointer, it.message)).collect();
        let message = [format!("{}. To try again, {resubmit}", about(stalled))]
            .into_iter()
            .chain(violations);
        return Some(conditions::stalled(
            &stalled.reason,
            message.collect::<Vec<_>>().join("; "),
        ));
    }
    let Some(approved) = approved else {
        return condition(request, "Reconciling").map(|waits| conditions::reconciling(&waits.reason, about(waits)));
    };
    // Waiting for people is not `Reconciling`.
    let status = if approved.status == "True" { "True" } else { "Unknown" };
    Some(vec![
        Wanted::new("Ready", "False", &approved.reason, about(approved)),
        Wanted::new("Approved", status, &approved.reason, about(approved)),
    ])
}

fn conflict(observed: &Observed) -> Option<Wanted> {
    let keys = observed.keys.iter().flatten();
    let shared = keys.filter_map(|key| Some(format!("{key} (in {})", observed.claimed.get(key.as_str())?)));
    let shared = Some(named(shared)).filter(|shared| !shared.is_empty())?;
    let message = format!("other ConfigSets list these keys too: {shared}. Remove each from all but one");
    Some(Wanted::new("Conflict", "True", "KeyClaimedTwice", message))
}

fn named(mut keys: impl Iterator<Item = String>) -> String {
    let first: Vec<_> = keys.by_ref().take(MAX_NAMED).collect();
    match keys.count() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

/// The Event for a new conflict or undo, or else for a new reason of `Ready`.
pub(super) fn event(old: Option<&ConfigSetStatus>, new: &ConfigSetStatus) -> Option<Happened> {
    let is_new = |found: &&Condition| {
        let mut before = old.iter().flat_map(|old| &old.conditions);
        !before.any(|before| before.type_ == found.type_ && before.reason == found.reason)
    };
    let changed = |type_: &str| new.conditions.iter().filter(is_new).find(|found| found.type_ == type_);
    let undone = changed("Drifted").filter(|drifted| drifted.reason == UNDONE);
    let told = changed("Conflict").or(undone).or_else(|| changed("Ready"))?;
    Some(Happened {
        is_warning: told.type_ == "Conflict" || conditions::is_true(&new.conditions, "Stalled"),
        reason: told.reason.clone(),
        action: format!("Reconcile generation {}", new.observed_generation.unwrap_or_default()),
        note: told.message.clone(),
    })
}
