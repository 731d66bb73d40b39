//! The plan step: decides whether the latest edit needs a request, and which requests to withdraw or delete.
//!
//! An edit is one change of the spec, which admission stamps in `spec.edit` with the keys that it prunes. The sets of
//! one Git commit arrive one by one, so that list can turn out wrong, as when a key moves to another set. The operator
//! then renews the edit: it has admission stamp it again with another list, which gives it a new request. An edit that
//! prunes also waits for its suppliers, the sets that have yet to publish those keys. It is overtaken if someone else
//! writes one of its keys meanwhile.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_api::ids::Timestamp;
use confman_api::internal::RequestState;
use confman_crds::PublishRequest;
use confman_translate::config_set::{RenewalScope, renewal_scope};
use jiff::SignedDuration;
use kube::ResourceExt;

use super::model::{EditState, Observed, Ownership, Plan, RequestRef, is_final};
use crate::reason::Reason;
use crate::request_state;

/// How many finished requests of earlier edits are kept, in addition to those that can still be undone. Older ones
/// remain only in the audit log.
const REQUEST_HISTORY_LIMIT: usize = 3;
/// How long an edit that prunes waits for the other objects of its commit, which may take over its keys. No event marks
/// the end of a commit. The wait comes before the request, since the nodes publish an open one without the operator: if
/// it needs no review, has an approved pull request, or is approved over HTTP.
const COMMIT_GRACE: SignedDuration = SignedDuration::from_secs(5);

/// `may_renew` is false after admission has refused to renew the edit.
pub(super) fn plan(observed: &Observed, may_renew: bool) -> Plan {
    let ownership = Ownership::of(observed);
    let state = edit_state(observed, &ownership, may_renew);
    let (finished, open): (Vec<_>, Vec<_>) = observed.earlier_requests.iter().partition(|request| request.is_final());
    // Withdraw the current request if its values are already live, or if it must not be published.
    let is_obsolete = matches!(state, EditState::Live | EditState::PruneConflict(_));
    let obsolete = observed.current_request.iter().filter(|_| is_obsolete);
    let unneeded = observed.previous_request.iter().chain(obsolete);
    let unneeded_open = unneeded.filter(|request| !is_final(request));
    let open = open.into_iter().map(|request| request_ref(request.as_ref()));
    let finished = finished
        .into_iter()
        .skip(REQUEST_HISTORY_LIMIT)
        .filter(|request| !request.is_undoable(observed.now));
    Plan {
        withdraw: open.chain(unneeded_open.map(request_ref)).collect(),
        delete: finished.map(|request| request_ref(request.as_ref())).collect(),
        edit_state: state,
        ownership,
    }
}

fn request_ref(request: &impl ResourceExt) -> RequestRef {
    RequestRef {
        name: request.name_any(),
        uid: request.uid().unwrap_or_default(),
    }
}

/// Classifies the latest edit. The first case that applies wins.
///
/// A set that is invalid, cannot be compared or has no stamp comes first, and then a renewal, since that replaces the
/// request. After that, the set is `Live` if no key differs. An edit that was published but differs is never requested
/// again: its state only says why it differs. `ownership.dropped` has the set's live keys that no set lists any more.
fn edit_state(observed: &Observed, ownership: &Ownership, may_renew: bool) -> EditState {
    let keys = match (&observed.keys, &observed.comparison) {
        (Err(error), _) => return EditState::Stall(Reason::InvalidSpec.with(error.to_string())),
        (Ok(_), Err(cause)) => return EditState::Wait(cause.clone()),
        (Ok(keys), Ok(_)) => keys,
    };
    if observed.desired_request.is_none() && !keys.is_empty() {
        let message = "admission did not see who wrote these values; check that it runs, then resubmit";
        return EditState::Stall(Reason::NotStamped.with(message));
    }
    let differing = differing_keys(observed, ownership);
    if may_renew && let Some(deletes) = find_renewal(observed, ownership, &differing) {
        return EditState::NeedsRenewal(deletes);
    }

    // Only an empty set gets here without a desired request, and it has nothing to publish.
    let was_live = observed.was_live() || observed.desired_request.is_none();
    // Matching values count as `Live` only if a node accepted the request. Otherwise someone without read access could
    // guess values and watch `Ready` to confirm them.
    let was_accepted = observed.request_state().is_some();
    // A temporary edit needs its request even if its values are live, such as during an activation.
    if differing.is_empty() && (was_live || (was_accepted && !observed.is_temporary())) {
        EditState::Live
    } else if observed.desired_request.is_none() {
        EditState::Drifted(differing)
    } else if was_live && has_expired(observed) {
        EditState::Expired
    } else if let Some((earlier, now)) = observed.changed_path() {
        EditState::PathChanged(earlier.to_owned(), now.to_owned())
    } else if was_live && is_lost(observed, &differing) {
        EditState::Lost(differing)
    } else if was_live {
        EditState::Drifted(differing)
    } else {
        unpublished_state(observed, &differing)
    }
}

/// Returns the state of an edit that has not been published. Only one that prunes or was renewed can be held back
/// before its request is created.
fn unpublished_state(observed: &Observed, differing: &[String]) -> EditState {
    let moved = moved_keys(observed);
    if !moved.is_empty() {
        return EditState::PruneConflict(moved);
    } else if observed.current_request.is_some() {
        return EditState::Requested;
    } else if observed.is_request_gone() {
        return EditState::RequestDeleted;
    } else if !may_have_waited(observed) {
        return EditState::NeedsRequest;
    }

    // The nodes mark a request as outdated only if a key changes after it was opened. This edit may have waited without
    // a request, so a hotfix in that time must be found here.
    let overtaken = overtaken_keys(observed, differing);
    if !overtaken.is_empty() {
        EditState::Overtaken(overtaken)
    } else if observed.suppliers.iter().any(|supplier| supplier.is_needed) {
        // Readers would lack a key without these suppliers.
        EditState::AwaitsSuppliers
    } else if let Some(rest) = rest_of_grace(observed) {
        EditState::AwaitsCommit(rest)
    } else if !observed.suppliers.is_empty() {
        // These suppliers only change a key, or their status is not up to date yet.
        EditState::AwaitsSuppliers
    } else {
        EditState::NeedsRequest
    }
}

/// Whether the edit prunes or was renewed, which lets it wait.
fn may_have_waited(observed: &Observed) -> bool {
    let renewals = observed.set.spec.edit.as_ref().and_then(|edit| edit.renewals);
    !observed.deletes().is_empty() || renewals > Some(0)
}

/// A stamp from the future, by a wrong clock, does not make the wait longer.
fn rest_of_grace(observed: &Observed) -> Option<Duration> {
    let age = observed.now.duration_since(observed.edited_at()?).abs();
    let is_waiting = age < COMMIT_GRACE && !observed.live_deletes().is_empty();
    is_waiting.then(|| (COMMIT_GRACE - age).unsigned_abs())
}

/// The keys that the latest edit would prune, although another set lists them.
fn moved_keys(observed: &Observed) -> Vec<String> {
    // `renewals` is absent from a pruning edit that was stamped before release 0.9. Those releases held such an edit
    // back for a temporary sibling too, and an upgrade must not let it go ahead.
    let is_released = observed
        .set
        .spec
        .edit
        .as_ref()
        .is_some_and(|edit| edit.renewals.is_none());
    let others = observed
        .siblings
        .iter()
        .filter(|other| other.is_permanent() || is_released);
    let is_moved = |key: &&String| others.clone().any(|other| other.lists(key));
    observed.deletes().iter().filter(is_moved).cloned().collect()
}

fn overtaken_keys(observed: &Observed, differing: &[String]) -> Vec<String> {
    let mut keys = observed.overtaken_keys();
    keys.retain(|key| differing.binary_search(key).is_ok());
    keys
}

/// Whether a new request for the latest edit would take back nobody's decision, such as a rejection or a hotfix.
///
/// The edit must also still be for the same cluster and path. After a restore or a change of path, a person decides
/// whether to publish it again.
fn can_renew(observed: &Observed, differing: &[String]) -> bool {
    let stamp = observed.set.spec.edit.as_ref().map(|edit| &edit.requested_by);
    let is_closed = request_state::parse(observed.request_state()).is_some_and(RequestState::is_final);
    let was_turned_down = !observed.was_live() && (is_closed || observed.is_request_gone());
    !was_turned_down
        && stamp.map(|stamp| &stamp.cluster_id) == observed.recovery.cluster_id.as_ref()
        && observed.changed_path().is_none()
        && overtaken_keys(observed, differing).is_empty()
}

/// Returns what the latest edit should prune, if its stamp no longer fits what the other sets list and may be renewed.
///
/// `stamped` is what the edit prunes now, and `wanted` what it should prune. Only a recent edit may prune further keys
/// (`RenewalScope::AnyKeys`). A published edit is renewed only to prune further keys. An unpublished one is also
/// renewed if it prunes too much, if its request is open although a supplier must go first, or if `publishAt` has
/// passed. In the last two cases the list may stay the same: the renewal replaces the request, and drops a past
/// `publishAt`.
fn find_renewal(observed: &Observed, ownership: &Ownership, differing: &[String]) -> Option<Vec<String>> {
    let now = Timestamp::from_millis(observed.now.as_millisecond());
    let scope = renewal_scope(&observed.set.spec, now).filter(|_| can_renew(observed, differing))?;
    let stamped: BTreeSet<_> = observed.deletes().iter().collect();
    let allowed = ownership
        .dropped
        .iter()
        .filter(|key| observed.set.spec.prunes_key(key))
        .filter(|key| scope == RenewalScope::AnyKeys || stamped.contains(key));
    let wanted: BTreeSet<_> = allowed.collect();
    let is_added = |key: &String| wanted.contains(key) && !stamped.contains(key);

    let is_needed = if observed.was_live() {
        // The request lists all keys, so it would also take back any drift.
        !differing.is_empty() && differing.iter().all(is_added) && !observed.is_temporary()
    } else {
        let needs_to_wait = observed.suppliers.iter().any(|supplier| supplier.is_needed);
        let prunes_too_much = observed.live_deletes().iter().any(|key| !wanted.contains(key));
        differing.iter().any(is_added)
            || prunes_too_much
            || !moved_keys(observed).is_empty()
            || (needs_to_wait && observed.current_request.is_some())
            || has_missed_schedule(observed)
    };
    is_needed.then(|| wanted.into_iter().cloned().collect())
}

/// Whether `publishAt` has passed before the request could be opened. The nodes would refuse it.
fn has_missed_schedule(observed: &Observed) -> bool {
    let publish_at = observed
        .set
        .spec
        .edit
        .as_ref()
        .and_then(|edit| edit.options().publish_at);
    let publish_at = publish_at.and_then(|time| time.parse::<jiff::Timestamp>().ok());
    observed.request_state().is_none() && publish_at.is_some_and(|time| time <= observed.now)
}

/// Whether the keys differ because the cluster was restored or recreated. Drift that a backup has kept remains drift.
fn is_lost(observed: &Observed, differing: &[String]) -> bool {
    let published = observed.published_status();
    // A key that differs now, but was not reported as drifted, has lost its value. If all had drifted before, the edit
    // counts as lost only if the present cluster lacks its published request.
    let had_matched = published.is_some_and(|status| differing.iter().any(|key| !status.drifted_keys.contains(key)));
    observed.earlier_cluster_id().is_some() && (had_matched || !observed.recovery.has_published_request)
}

/// Whether the published edit was temporary and its time is over. Its request is not cleaned up before then.
fn has_expired(observed: &Observed) -> bool {
    let is_over = |request: &PublishRequest| {
        let end = request.status.as_ref().and_then(|status| status.expires_at.as_deref());
        let end = end.and_then(|end| end.parse::<jiff::Timestamp>().ok());
        end.is_some_and(|end| end <= observed.now)
    };
    observed.is_temporary() && observed.current_request.as_ref().is_none_or(is_over)
}

/// Returns the sorted keys whose value differs from the spec, including dropped ones if the set prunes. Unless the set is
/// temporary itself, a temporary value counts as the one that it returns to.
fn differing_keys(observed: &Observed, ownership: &Ownership) -> Vec<String> {
    let Ok(comparison) = &observed.comparison else {
        return Vec::new();
    };
    // A key that the edit has deleted must stay deleted, unless another set has taken it over since.
    let deletes: BTreeSet<_> = observed.deletes().iter().map(String::as_str).collect();
    let stays_deleted =
        |key: &str| deletes.contains(key) && !observed.is_listed_elsewhere(key) && !observed.is_recorded_elsewhere(key);
    let is_pruned =
        |key: &str| observed.set.spec.prunes_key(key) && (ownership.dropped.contains(key) || stays_deleted(key));

    let mut differing: BTreeSet<_> = comparison.differing.iter().collect();
    if !observed.is_temporary() {
        for (key, returns_to_spec) in &comparison.temporary {
            if *returns_to_spec {
                differing.remove(key);
            } else {
                differing.insert(key);
            }
        }
    }
    let keys = differing.into_iter().map(ToString::to_string);
    let mut keys: Vec<_> = keys.filter(|key| observed.has_key(key) || is_pruned(key)).collect();
    keys.sort();
    keys
}

#[cfg(test)]
mod tests {
    use confman_api::ids::ConfigKey;
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use serde_json::{Value, json};

    use super::*;
    use crate::controllers::config_set::model::Recovery;
    use crate::controllers::config_set::status::compute_status;
    use crate::runtime::conditions;

    /// Returns a set that lists the key `a` with `options`, and whose request has `status`.
    fn observed(mut options: Value, status: &Value, comparison: Value) -> Observed {
        options["namespaceRef"] = json!({"name": "payments"});
        let request = json!({"metadata": {"name": "edit-1"}, "spec": options, "status": status});
        let request: PublishRequest = serde_json::from_value(request).expect("a request");
        let mut set = json!({"metadata": {"name": "shop"}, "spec": options});
        options["requestedBy"] = json!({"username": "ada", "nonce": "n1", "clusterId": "old"});
        set["spec"]["edit"] = options;
        Observed {
            set: serde_json::from_value(set).expect("a set"),
            keys: Ok([ConfigKey::parse("a").expect("a key")].into()),
            desired_request: Some(request.clone()),
            current_request: Some(request),
            previous_request: None,
            earlier_requests: Vec::new(),
            comparison: Ok(serde_json::from_value(comparison).expect("a comparison")),
            siblings: Vec::new(),
            records: None,
            path: None,
            cluster: None,
            projections: Vec::new(),
            suppliers: Vec::new(),
            recovery: Recovery::default(),
            now: jiff::Timestamp::UNIX_EPOCH,
        }
    }

    fn edit_state(observed: &Observed) -> EditState {
        plan(observed, true).edit_state
    }

    #[test]
    fn temporary_value_counts_as_the_one_it_returns_to() {
        let state =
            |request: &str, comparison: Value| edit_state(&observed(json!({}), &json!({"state": request}), comparison));
        let returning = json!({"differing": ["a"], "temporary": {"a": true}});
        assert_eq!(state("Published", returning), EditState::Live);
        // An edit that makes a temporary value permanent keeps its request.
        let leaving = json!({"differing": [], "temporary": {"a": false}});
        assert_eq!(state("PendingReview", leaving), EditState::Requested);
    }

    #[test]
    fn activated_standby_edit_is_ready_and_keeps_its_request() {
        let ready = json!({"type": "Ready", "status": "True", "reason": "Standby", "message": "",
            "lastTransitionTime": "1970-01-01T00:00:00Z"});
        let request = json!({"state": "Approved", "conditions": [ready]});
        let active = json!({"differing": [], "temporary": {"a": false}});
        let seen = observed(json!({"standby": "off"}), &request, active);
        let planned = plan(&seen, true);
        assert!(planned.withdraw.is_empty(), "{planned:?}");
        let status = compute_status(&seen, &planned, &BTreeSet::new(), &Time(seen.now));
        assert!(conditions::is_true(&status.conditions, "Ready"), "{status:?}");
        assert_eq!(status.published_edit, None);
    }

    #[test]
    fn expired_edit_has_drifted_only_if_the_spec_is_permanent() {
        let request = json!({"state": "Published", "expiresAt": "1970-01-01T00:00:00Z"});
        let mut seen = observed(json!({"expiresAfter": "1h"}), &request, json!({"differing": ["a"]}));
        assert_eq!(edit_state(&seen), EditState::Expired);
        seen.set.spec.expires_after = None;
        assert_eq!(edit_state(&seen), EditState::Drifted(vec!["a".to_owned()]));
    }

    #[test]
    fn only_deletion_of_live_key_waits_for_the_rest_of_its_commit() {
        let state = |differing: &[&str], age_seconds: i64| {
            let mut seen = observed(json!({}), &Value::Null, json!({"differing": differing}));
            seen.current_request = None;
            let edit = seen.set.spec.edit.as_mut().expect("an edit");
            edit.deletes = vec!["moved".to_owned()];
            edit.requested_by.time = "1970-01-01T00:00:00Z".to_owned();
            seen.now = jiff::Timestamp::from_second(age_seconds).expect("a time");
            edit_state(&seen)
        };

        assert_eq!(state(&["moved"], 2), EditState::AwaitsCommit(Duration::from_secs(3)));
        assert_eq!(state(&["moved"], 5), EditState::NeedsRequest);
        assert_eq!(state(&["a"], 0), EditState::NeedsRequest);
    }

    /// Returns a set that had `status` before its cluster was restored, and whose request is cleaned up.
    fn restored(status: Value) -> Observed {
        let mut seen = observed(json!({}), &Value::Null, json!({"differing": []}));
        seen.set.status = serde_json::from_value(status).expect("a status");
        seen.current_request = None;
        seen.recovery.cluster_id = Some("new".to_owned());
        seen
    }

    /// Stores the next status, and returns the reason and message of `Ready`.
    fn reconcile(seen: &mut Observed, differing: &[&str]) -> String {
        seen.comparison = Ok(serde_json::from_value(json!({"differing": differing})).expect("a comparison"));
        let status = compute_status(seen, &plan(seen, true), &BTreeSet::new(), &Time(seen.now));
        let mut stored = seen.set.status.insert(status).conditions.iter();
        let ready = stored.find(|found| found.type_ == "Ready").expect("a condition");
        format!("{}: {}", ready.reason, ready.message)
    }

    #[test]
    fn lost_edit_is_no_drift_until_it_was_live_again() {
        let mut seen = restored(json!({"publishedEdit": "n1"}));
        let lost = reconcile(&mut seen, &["a"]);
        assert!(
            lost.contains("Leave Git as it is") && lost.ends_with("resubmit shop"),
            "{lost}"
        );
        seen.recovery.command = Some("kubectl confman recover".to_owned());
        let held = reconcile(&mut seen, &["a"]);
        assert!(
            held.starts_with("OfAnotherCluster") && held.ends_with("recover"),
            "{held}"
        );
        seen.recovery.command = None;
        assert!(reconcile(&mut seen, &[]).starts_with("Published"));
        assert!(reconcile(&mut seen, &["a"]).starts_with("Drifted: changed from elsewhere"));
    }

    #[test]
    fn earlier_drift_remains_drift_only_if_the_backup_has_the_edit() {
        let mut seen = restored(json!({"publishedEdit": "n1", "driftedKeys": ["a"]}));
        assert!(reconcile(&mut seen, &["a"]).contains("already differed"));
        seen.recovery.has_published_request = true;
        assert!(reconcile(&mut seen, &["a"]).starts_with("Drifted"));
    }
}
