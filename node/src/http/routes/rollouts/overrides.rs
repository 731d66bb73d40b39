//! Names the temporary values of descendants that keep a running change from the applications that should test it.
//!
//! For example, the rollout of `/shop` tries a new `timeout` while `/shop/eu` overrides that key for an hour. The
//! applications of `/shop/eu` get the new value only when the override expires, without having tested it.

use std::collections::BTreeMap;

use confman_api::rollout::RolloutView;
use confman_core::access::Action;
use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};
use confman_core::rollout::governing_rollout;
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};

use crate::auth::access::{is_allowed, iter_ancestry};
use crate::auth::caller::AuthenticatedCaller;

const MAX_NAMED: usize = 3;

/// When the override of each key ends in each descendant.
type Overrides = BTreeMap<ConfigKey, BTreeMap<NamespacePath, Timestamp>>;

/// Gives each running change that has such overrides a message.
pub(super) fn explain(
    state: &SnapshotView<'_>,
    caller: &AuthenticatedCaller,
    view: &mut RolloutView,
) -> Result<(), ReadError> {
    let Some(rollout) = state
        .stored_rollout(&view.namespace)?
        .filter(|rollout| rollout.attempt.is_some())
    else {
        return Ok(());
    };

    let overrides = find(state, &view.namespace)?;
    let mut messages = BTreeMap::new();
    for change in rollout.changes.iter().filter(|change| change.is_running()) {
        let mut named = Vec::new();
        for key in change.keys() {
            let ends = overrides.get(key).into_iter().flatten();
            for (path, end) in ends.filter(|(path, _)| path.is_below(&change.namespace)) {
                named.push(if is_allowed(state.namespaces(), caller, Action::ReadPublished, path) {
                    format!("{path} overrides {} until {end}", key.shown())
                } else {
                    "a descendant has a temporary override".to_owned()
                });
            }
        }

        if !named.is_empty() {
            let more = if named.len() > MAX_NAMED { ", and more" } else { "" };
            named.truncate(MAX_NAMED);
            let message = format!(
                "{}{more}; applications there get this change only afterwards, untested, unless you undo the override first",
                named.join(", ")
            );
            messages.insert(change.index, message);
        }
    }

    for change in view.changes.iter_mut().filter(|change| change.message.is_none()) {
        change.message = messages.remove(&change.index);
    }
    Ok(())
}

/// Finds the temporary overrides below `owner` after which a descendant returns to the inherited value.
///
/// A descendant with a rollout of its own is left out, since it tests the change itself. So is one with a permanent
/// value beneath the temporary one, which never gets the change.
fn find(state: &SnapshotView<'_>, owner: &NamespacePath) -> Result<Overrides, ReadError> {
    let mut overrides = Overrides::new();
    for id in state.expiring_ids_in_subtree(owner) {
        let Some(request) = state.request(&id)? else { continue };
        let path = &request.namespace;
        let governing = governing_rollout(iter_ancestry(state.namespaces(), path));
        if !path.is_below(owner) || governing.is_none_or(|(found, _)| found.path != *owner) {
            continue;
        }
        for key in request.keys() {
            if let Some(live) = state.live_head(path, key)?
                && let Some(temporary) = state.temporary_version(path, key, live.number)?
                && let Some(end) = temporary.expires_at()
                && state
                    .permanent_version(path, key, live.number)?
                    .is_none_or(|version| version.value.is_none())
            {
                overrides.entry(key.clone()).or_default().insert(path.clone(), end);
            }
        }
    }
    Ok(overrides)
}
