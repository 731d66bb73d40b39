//! Describes a request's effects beyond its own keys: the descendants that it affects, and values changed through
//! `final` or `inherit`.

use std::collections::BTreeMap;

use confman_api::effective_change::EffectiveChangeView;
use confman_api::publish_request::ImpactView;
use confman_core::effect::Effect;
use confman_core::ids::NamespacePath;
use confman_core::publish_request::PublishRequest;
use confman_core::rollout_settings::RolloutScope;
use confman_core::snapshot::{NamespaceMap, inheritance_layers};
use confman_store::ReadError;
use confman_validate::{MayRead, changes};

use crate::Gate;
use crate::delivery::receiving_rollouts;

/// Maximum number of indirect changes in a response.
const MAX_INDIRECT_CHANGES: usize = 200;

/// Names the affected descendants that the caller may read, and counts the others.
pub fn impact_view(effect: &Effect, may_read: MayRead<'_>) -> ImpactView {
    let paths = effect.affected_descendants().map(|view| view.path().clone());
    let (namespaces, hidden): (Vec<_>, Vec<_>) = paths.partition(|path| may_read(path));
    ImpactView {
        namespaces,
        hidden: hidden.len(),
    }
}

/// Names the readable namespaces whose rollouts would withhold the values of `effect` at first. A watch withholds nothing.
pub fn rollouts(namespaces: &NamespaceMap, effect: &Effect, may_read: MayRead<'_>) -> Vec<NamespacePath> {
    if effect.is_governance() {
        return Vec::new();
    }
    let source = effect.own_view().path();
    let is_reached = |path: &NamespacePath| path == source || effect.affected_descendants().any(|it| it.path() == path);
    receiving_rollouts(namespaces, source)
        .into_iter()
        .filter(|(path, rollout)| rollout.scope != RolloutScope::Watch && is_reached(path) && may_read(path))
        .map(|(path, _)| path.clone())
        .collect()
}

/// Lists the effective values that `request` changes through `final` or `inherit`. A descendant's change is listed only
/// if it differs from the change in the request's own namespace.
pub fn indirect_changes(
    gate: &Gate<'_, '_>,
    request: &PublishRequest,
    effect: &Effect,
    may_read: MayRead<'_>,
) -> Result<Vec<EffectiveChangeView>, ReadError> {
    let own = effect.own_view();
    let current_layers = inheritance_layers(gate.view.namespaces(), own.path());
    // Until `inherit` is enabled, this namespace's readers may not see the ancestors' keys.
    let is_visible = |path: &_| current_layers.contains(path) || may_read(path);
    let mut listed = Vec::new();
    let requested: BTreeMap<_, _> = request.changes().map(|change| (change.key, change)).collect();
    let views = effect.is_governance().then_some(own).into_iter();
    let views = views.chain(effect.descendants().iter().filter(|view| !view.has_no_overrides()));
    for view in views.filter(|view| is_visible(view.path())) {
        let is_own = view.path() == own.path();
        for change in view.changes() {
            let own_change = own.key(change.key());
            let is_duplicate =
                own_change.is_some_and(|it| it.before() == change.before() && it.after() == change.after());
            if (is_duplicate && !is_own) || change.after().is_some_and(|after| !is_visible(&after.namespace)) {
                continue;
            }
            if listed.len() == MAX_INDIRECT_CHANGES {
                return Ok(listed);
            }
            let diff = changes::diff_for_effect(gate, view.path(), change, requested.get(change.key()))?;
            listed.push(diff.to_view(view.path()));
        }
    }
    Ok(listed)
}
