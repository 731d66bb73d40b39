//! The plan step: decides whether the latest edit needs a request, and which requests to withdraw or delete.

use std::collections::BTreeSet;

use confman_api::projection::CompareResponse;
use confman_crds::PublishRequest;
use kube::ResourceExt;

use super::model::{EditState, Observed, Plan, RequestRef, is_final, is_published, stored_state};
use crate::reason::Reason;

/// How many finished requests of earlier edits are kept, in addition to those that can still be undone. Older ones
/// remain only in the audit log.
const REQUEST_HISTORY_LIMIT: usize = 3;

pub(super) fn plan(observed: &Observed) -> Plan {
    let state = edit_state(observed);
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
    }
}

fn request_ref(request: &impl ResourceExt) -> RequestRef {
    RequestRef {
        name: request.name_any(),
        uid: request.uid().unwrap_or_default(),
    }
}

fn edit_state(observed: &Observed) -> EditState {
    let set = &observed.set;
    let (keys, comparison) = match (&observed.keys, &observed.comparison) {
        (Err(error), _) => return EditState::Stall(Reason::InvalidSpec.with(error.to_string())),
        (Ok(_), Err(cause)) => return EditState::Wait(cause.clone()),
        (Ok(keys), Ok(comparison)) => (keys, comparison),
    };
    let differing = differing_keys(observed, comparison);
    let Some(desired) = &observed.desired_request else {
        return if !keys.is_empty() {
            let message = "admission did not see who wrote these values; check that it runs, then resubmit";
            EditState::Stall(Reason::NotStamped.with(message))
        } else if differing.is_empty() {
            EditState::Live
        } else {
            EditState::Drifted(differing)
        };
    };
    let status = set.status.clone().unwrap_or_default();
    let nonce = set.spec.edit.as_ref().map(|edit| &edit.requested_by.nonce);
    let was_live =
        status.published_edit.as_ref() == nonce || observed.current_request.as_ref().is_some_and(is_published);
    let deletes = set.spec.edit.iter().flat_map(|edit| &edit.deletes);
    let conflicting_prunes: Vec<_> = deletes
        .filter(|key| observed.keys_of_other_sets.contains_key(*key))
        .cloned()
        .collect();
    // Matching values count as `Live` only if a node accepted the request, which checks the editor's role. Otherwise
    // someone without read access could guess values and watch `Ready` to confirm them.
    let was_accepted = observed.current_request.as_ref().and_then(stored_state).is_some()
        || (status.request == desired.metadata.name && status.request_state.is_some());
    // A temporary edit needs its request even if its values are live, such as during an activation.
    if differing.is_empty() && (was_live || (was_accepted && !observed.is_temporary())) {
        EditState::Live
    } else if was_live && has_expired(observed) {
        EditState::Expired
    } else if let Some((earlier, now)) = observed.changed_path() {
        EditState::PathChanged(earlier.clone(), now.clone())
    } else if was_live && is_lost(observed, &differing) {
        EditState::Lost(differing)
    } else if was_live {
        EditState::Drifted(differing)
    } else if !conflicting_prunes.is_empty() {
        EditState::PruneConflict(conflicting_prunes)
    } else if observed.current_request.is_some() {
        EditState::Requested
    } else if status.request == desired.metadata.name {
        EditState::RequestDeleted
    } else {
        EditState::NeedsRequest
    }
}

/// Whether the keys differ because the cluster was restored or recreated. Drift that a backup has kept remains drift.
fn is_lost(observed: &Observed, differing: &[String]) -> bool {
    let published = observed.published_status();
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

/// Returns the keys whose value differs from the spec, including unlisted ones if the set prunes. Unless the set is
/// temporary itself, a temporary value counts as the one that it returns to.
fn differing_keys(observed: &Observed, comparison: &CompareResponse) -> Vec<String> {
    // A key that another set lists has moved to that set, and is not pruned.
    let is_pruned = |key: &str| observed.set.spec.prune && !observed.keys_of_other_sets.contains_key(key);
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
    keys.filter(|key| observed.has_key(key) || is_pruned(key)).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use confman_api::ids::ConfigKey;
    use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
    use serde_json::{Value, json};

    use super::*;
    use crate::controllers::config_set::model::Recovery;
    use crate::controllers::config_set::status::compute_status;
    use crate::runtime::conditions;

    /// Returns a set that lists the key `a` with `terms`, and whose request has `status`.
    fn observed(mut terms: Value, status: &Value, comparison: Value) -> Observed {
        terms["namespaceRef"] = json!({"name": "payments"});
        let request = json!({"metadata": {"name": "edit-1"}, "spec": terms, "status": status});
        let request: PublishRequest = serde_json::from_value(request).expect("a request");
        let mut set = json!({"metadata": {"name": "shop"}, "spec": terms});
        terms["requestedBy"] = json!({"username": "ada", "nonce": "n1", "clusterId": "old"});
        set["spec"]["edit"] = terms;
        Observed {
            set: serde_json::from_value(set).expect("a set"),
            keys: Ok([ConfigKey::parse("a").expect("a key")].into()),
            desired_request: Some(request.clone()),
            current_request: Some(request),
            previous_request: None,
            earlier_requests: Vec::new(),
            comparison: Ok(serde_json::from_value(comparison).expect("a comparison")),
            keys_of_other_sets: BTreeMap::new(),
            path: None,
            projections: Vec::new(),
            outdated_keys: Vec::new(),
            recovery: Recovery::default(),
            now: jiff::Timestamp::UNIX_EPOCH,
        }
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
        let planned = plan(&seen);
        assert!(planned.withdraw.is_empty(), "{planned:?}");
        let status = compute_status(&seen, &planned, Vec::new(), &Time(seen.now));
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
        let status = compute_status(seen, &plan(seen), Vec::new(), &Time(seen.now));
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
