//! Decides whether the last edit needs a request, and which requests are no longer needed.

use confman_api::projection::CompareResponse;
use kube::ResourceExt;

use super::model::{Child, Observed, Plan, Stage, is_final, state};

/// Finished requests of earlier edits that stay, besides those that can be undone. The audit log keeps all.
const KEPT: usize = 3;

/// Decides.
pub(super) fn plan(observed: &Observed) -> Plan {
    let stage = stage(observed);
    let (finished, open): (Vec<_>, Vec<_>) = observed.earlier.iter().partition(|request| request.is_final());
    // Somebody else has published the same values, or it must not be published.
    let needless = observed
        .current
        .iter()
        .filter(|_| matches!(stage, Stage::Live | Stage::PrunesClaimed(_)));
    let known_open = observed
        .previous
        .iter()
        .chain(needless)
        .filter(|request| !is_final(request));
    let open = open.into_iter().map(|request| child(request.as_ref()));
    let finished = finished
        .into_iter()
        .skip(KEPT)
        .filter(|request| !request.is_undoable(observed.now));
    Plan {
        withdraw: open.chain(known_open.map(child)).collect(),
        delete: finished.map(|request| child(request.as_ref())).collect(),
        stage,
    }
}

fn child(request: &impl ResourceExt) -> Child {
    Child {
        name: request.name_any(),
        uid: request.uid().unwrap_or_default(),
    }
}

fn stage(observed: &Observed) -> Stage {
    let set = &observed.set;
    let (keys, live) = match (&observed.keys, &observed.live) {
        (Err(error), _) => return Stage::Stall("InvalidSpec", error.to_string()),
        (Ok(_), Err((reason, message))) => return Stage::Wait(reason, message.clone()),
        (Ok(keys), Ok(live)) => (keys, live),
    };
    let differing = differing(observed, live);
    let Some(wanted) = &observed.wanted else {
        return if !keys.is_empty() {
            let message = "admission did not see who wrote these values; check that it runs, then resubmit";
            Stage::Stall("NotStamped", message.to_owned())
        } else if differing.is_empty() {
            Stage::Live
        } else {
            Stage::Drifted(differing)
        };
    };
    let status = set.status.clone().unwrap_or_default();
    let nonce = set.spec.edit.as_ref().map(|edit| &edit.requested_by.nonce);
    let was_live = status.published_edit.as_ref() == nonce || observed.current.as_ref().map(state) == Some("Published");
    let deletes = set.spec.edit.iter().flat_map(|edit| &edit.deletes);
    let claimed: Vec<_> = deletes
        .filter(|key| observed.claimed.contains_key(*key))
        .cloned()
        .collect();
    // The node checks the editor's role when it takes the request. Before that, `Ready` would confirm a guessed value.
    let was_accepted = observed
        .current
        .as_ref()
        .is_some_and(|current| !state(current).is_empty())
        || (status.request == wanted.metadata.name && status.request_state.is_some());
    if differing.is_empty() && (was_live || was_accepted) {
        Stage::Live
    } else if was_live {
        Stage::Drifted(differing)
    } else if !claimed.is_empty() {
        Stage::PrunesClaimed(claimed)
    } else if observed.current.is_some() {
        Stage::Requested
    } else if status.request == wanted.metadata.name {
        Stage::Gone
    } else {
        Stage::Create
    }
}

/// The keys that keep the live values from equalling the spec.
fn differing(observed: &Observed, live: &CompareResponse) -> Vec<String> {
    // A key that another set lists has moved there.
    let is_pruned = |key: &str| observed.set.spec.prune && !observed.claimed.contains_key(key);
    let keys = live.differing.iter().map(ToString::to_string);
    keys.filter(|key| observed.lists(key) || is_pruned(key)).collect()
}
