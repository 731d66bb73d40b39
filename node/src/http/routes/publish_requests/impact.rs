//! What a request changes beyond its own keys: the descendants that it reaches, and the values that `final` or `inherit` change.

use confman_api::effective_change::EffectiveChangeView;
use confman_api::publish_request::ImpactView;
use confman_core::effect::Effect;
use confman_store::{ReadError, SnapshotView};

use crate::changes;
use crate::raft::validate::{Judge, MayRead};

/// Most values that are listed for a governance change.
const MAX_LISTED: usize = 200;

/// Names the affected descendants that the caller may read, and counts the others.
pub(super) fn of(effect: &Effect, may_read: MayRead<'_>) -> ImpactView {
    let paths = effect.affected_descendants().map(|view| view.path().clone());
    let (namespaces, hidden): (Vec<_>, Vec<_>) = paths.partition(|path| may_read(path));
    ImpactView {
        namespaces,
        hidden: hidden.len(),
    }
}

/// The values that a change of `final` or `inherit` changes. A descendant is listed only where it differs from the namespace.
pub(super) fn of_governance(
    judge: &Judge,
    state: &SnapshotView<'_>,
    effect: &Effect,
    may_read: MayRead<'_>,
) -> Result<Vec<EffectiveChangeView>, ReadError> {
    let own = effect.own();
    let current = crate::auth::access::layers(state.namespaces(), own.path());
    // Before `inherit` is on, the ancestors' keys are not for this namespace's readers.
    let is_visible = |path: &_| current.contains(path) || may_read(path);
    let mut listed = Vec::new();
    for view in effect.views().filter(|view| is_visible(view.path())) {
        let is_own = view.path() == own.path();
        let schemas = view
            .changes()
            .next()
            .and_then(|_| judge.schemas_in(state, view.path()).ok());
        for change in view.changes() {
            let same = own.key(change.key());
            let is_repeat = same.is_some_and(|it| it.before() == change.before() && it.after() == change.after());
            if (is_repeat && !is_own) || change.after().is_some_and(|after| !is_visible(&after.namespace)) {
                continue;
            }
            if listed.len() == MAX_LISTED {
                return Ok(listed);
            }
            let is_secret = schemas
                .as_ref()
                .is_none_or(|it| it.key_rules(change.key().as_str()).hidden());
            listed.push(changes::of_stored(state, change)?.mask_if(is_secret).view(view.path()));
        }
    }
    Ok(listed)
}
