//! The plan step: decides whether the latest edit needs a request, and which requests to withdraw or delete.

use confman_api::projection::CompareResponse;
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
    if differing.is_empty() && (was_live || was_accepted) {
        EditState::Live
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

/// Returns the keys whose live value differs from the spec, including unlisted ones if the set prunes.
fn differing_keys(observed: &Observed, comparison: &CompareResponse) -> Vec<String> {
    // A key that another set lists has moved to that set, and is not pruned.
    let is_pruned = |key: &str| observed.set.spec.prune && !observed.keys_of_other_sets.contains_key(key);
    let keys = comparison.differing.iter().map(ToString::to_string);
    keys.filter(|key| observed.has_key(key) || is_pruned(key)).collect()
}
