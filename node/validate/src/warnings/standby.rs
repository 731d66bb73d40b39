//! Advisory warnings about a change after which a standby change cannot be activated, or no longer reaches a namespace.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::effect::{inheriting_descendants, spring_may_merge};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{ConfigNamespace, NamespaceSettings};
use confman_core::proposal::PublishDeploy;
use confman_core::publish_request::{GovernanceChange, PublishRequest, RequestState, Subject};
use confman_core::reviewers::count_approvals;
use confman_core::snapshot::{Snapshot, descendant_namespaces, inheritance_layers, iter_ancestry, lineage};
use confman_core::unsettled::History;
use confman_core::value::ConfigValue;
use confman_core::warning::Warning;

use super::super::{Gate, MayRead};
use super::spellings::setting_name;

/// The written keys; `None` deletes one.
type Values<'a> = BTreeMap<&'a ConfigKey, Option<&'a ConfigValue>>;

const SUBMIT_AGAIN: &str = "cannot be activated after this change; submit it again once this is published";

pub(super) fn request_warnings<V: Snapshot>(
    gate: &Gate<'_, V>,
    request: &PublishRequest,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let (view, path) = (gate.view, &request.namespace);
    if let Some(change) = request.settings_change()
        && let Some(own) = view.namespaces().get(path)
    {
        return standby_warnings_for_settings(view, path, &change.applied_to(&own.settings), may_read);
    }
    if let Subject::Governance(change) = &request.subject
        && let GovernanceChange::Entry { key, meta } = change.as_ref()
        && meta.is_final
    {
        return standby_warnings_for_final(view, path, key, may_read);
    }
    // Approving a standby change publishes nothing.
    if request.is_standby() {
        return Ok(Vec::new());
    }
    let values: Values<'_> = request
        .effective_changes()
        .map(|change| (change.key, change.value))
        .collect();
    let mut warnings = overridden_activations(view, path, &values)?;
    if request.terms.expires_after.is_none() {
        warnings.extend(value_warnings(gate, path, &values, may_read)?);
    }
    Ok(warnings)
}

/// Returns false only if [`value_warnings`] has none for `key`. Reads no row unless an ancestor has a standby change.
pub(super) fn may_disarm<V: Snapshot>(view: &V, path: &NamespacePath, key: &ConfigKey) -> Result<bool, V::Error> {
    for owner in iter_ancestry(view.namespaces(), path) {
        if !view.standby_ids(&owner.path)?.is_empty() && (owner.path == *path || view.live_head(path, key)?.is_none()) {
            return Ok(true);
        }
    }
    for (below, _) in descendant_namespaces(view.namespaces(), path) {
        if !view.standby_ids(below)?.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Warns about publishing `values` for good.
pub(super) fn value_warnings<V: Snapshot>(
    gate: &Gate<'_, V>,
    path: &NamespacePath,
    values: &Values<'_>,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let view = gate.view;
    let mut warnings = Vec::new();
    for standby in list_usable(view, path)? {
        let key = find_replaced_base(gate, &standby, values)?;
        warnings.extend(key.map(|key| warning(key, &standby, SUBMIT_AGAIN, &|_| true)));
    }
    for ancestor in inheritance_layers(view.namespaces(), path).iter().skip(1) {
        for standby in list_usable(view, ancestor)? {
            let key = find_new_override(view, path, &standby, values)?;
            let consequence = format!("will no longer set this in {path}; submit one there too");
            warnings.extend(key.map(|key| warning(key, &standby, &consequence, may_read)));
        }
    }
    for descendant in inheriting_descendants(view, path)? {
        for standby in list_usable(view, &descendant.path)? {
            let key = find_replaced_inheritance(view, path, &standby, values)?;
            warnings.extend(key.map(|key| warning(key, &standby, SUBMIT_AGAIN, may_read)));
        }
    }
    Ok(warnings)
}

/// Warns about the standby changes that `deploy` disarms. Names only those of its own namespace.
pub fn standby_warnings_for_deploy<V: Snapshot>(
    gate: &Gate<'_, V>,
    deploy: &PublishDeploy,
) -> Result<Vec<Warning>, V::Error> {
    let is_own = |path: &NamespacePath| *path == deploy.namespace;
    value_warnings(gate, &deploy.namespace, &deploy.values().collect(), &is_own)
}

/// Warns about the standby changes below `path` that cannot be activated once `key` is final there.
pub fn standby_warnings_for_final<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    key: &ConfigKey,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let mut warnings = Vec::new();
    for descendant in inheriting_descendants(view, path)? {
        for standby in list_usable(view, &descendant.path)? {
            if standby.keys().any(|listed| listed == key) {
                warnings.push(warning(
                    key,
                    &standby,
                    "cannot be activated while this key is final",
                    may_read,
                ));
            }
        }
    }
    warnings.truncate(Warning::MAX_LISTED);
    Ok(warnings)
}

/// Warns about the standby changes at and below `path` whose approvals are not enough once it has `settings`.
pub fn standby_warnings_for_settings<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    settings: &NamespaceSettings,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let (Some(own), Some(cluster), Ok(field)) = (view.namespace(path)?, view.cluster()?, ConfigKey::parse("settings"))
    else {
        return Ok(Vec::new());
    };
    let changed = Arc::new(ConfigNamespace {
        settings: settings.clone(),
        ..ConfigNamespace::clone(&own)
    });
    let mut warnings = Vec::new();
    for owner in [own].into_iter().chain(view.namespaces_below(path)?) {
        for standby in list_usable(view, &owner.path)? {
            let mut after = lineage(view.namespaces(), &owner.path);
            for namespace in after.iter_mut().filter(|namespace| namespace.path == *path) {
                *namespace = Arc::clone(&changed);
            }
            let current = standby.with_current_rules(view, &after)?;
            if !count_approvals(&current, &after, &cluster.identity).are_enough() {
                let consequence = "lacks approvals under these settings, and cannot be activated until it gets them";
                warnings.push(warning(&field, &standby, consequence, may_read));
            }
        }
    }
    warnings.truncate(Warning::MAX_LISTED);
    Ok(warnings)
}

fn overridden_activations<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    values: &Values<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let lineage = lineage(view.namespaces(), path);
    let mut history = History::new(view);
    let mut warnings = Vec::new();
    for (key, value) in values {
        if value.is_some()
            && view.live_head(path, key)?.is_none()
            && let Some(activation) = history.inherited_activation(&lineage, key)?
        {
            let message = format!("this overrides a temporary value, so {path} no longer gets it: {activation}");
            warnings.push(Warning::new(Warning::REPLACES_ACTIVATION, key, message));
        }
    }
    Ok(warnings)
}

/// Finds a key that gets another value than the one that the reviewers of `standby` saw.
fn find_replaced_base<'s, V: Snapshot>(
    gate: &Gate<'_, V>,
    standby: &'s PublishRequest,
    values: &Values<'_>,
) -> Result<Option<&'s ConfigKey>, V::Error> {
    let bases = standby.temporary.iter().flat_map(|state| &state.bases);
    for (change, base) in standby.changes().zip(bases) {
        let Some(&value) = values.get(change.key) else {
            continue;
        };
        // A missing warning must not confirm the guess of a secret.
        let reviewed = gate
            .view
            .permanent_version(&standby.namespace, change.key, change.base_version)?;
        let is_secret = gate.is_secret_key(&standby.namespace, change.key) || gate.has_secrets(&reviewed);
        if is_secret || value.map(ConfigValue::digest) != *base {
            return Ok(Some(change.key));
        }
    }
    Ok(None)
}

/// Finds a new key of `path` that overrides a key of an ancestor's `standby`, in any spelling.
fn find_new_override<'a, V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    standby: &PublishRequest,
    values: &Values<'a>,
) -> Result<Option<&'a ConfigKey>, V::Error> {
    let normalize = |key: &ConfigKey| setting_name(key.as_str()).as_str().to_owned();
    let listed: BTreeMap<_, _> = standby.keys().map(|key| (normalize(key), key)).collect();
    for (&key, value) in values {
        if let Some(inherited) = listed.get(&normalize(key))
            && value.is_some()
            && view.live_head(path, key)?.is_none()
            && !is_overridden_between(view, path, &standby.namespace, inherited)?
        {
            return Ok(Some(key));
        }
    }
    Ok(None)
}

/// Finds a written key of `path` whose old value a descendant's `standby` reveals, or repeats in an object or file.
fn find_replaced_inheritance<'s, V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    standby: &'s PublishRequest,
    values: &Values<'_>,
) -> Result<Option<&'s ConfigKey>, V::Error> {
    let bases = standby.temporary.iter().flat_map(|state| &state.bases);
    for (change, base) in standby.changes().zip(bases) {
        let key = change.key;
        let rests_on_inherited = change
            .value
            .is_none_or(|value| base.is_none() && spring_may_merge(key, value));
        if rests_on_inherited
            && values.contains_key(key)
            && !is_overridden_between(view, &standby.namespace, path, key)?
        {
            return Ok(Some(key));
        }
    }
    Ok(None)
}

fn is_overridden_between<V: Snapshot>(
    view: &V,
    lower: &NamespacePath,
    upper: &NamespacePath,
    key: &ConfigKey,
) -> Result<bool, V::Error> {
    for between in lower.ancestors().filter(|ancestor| ancestor.is_below(upper)) {
        if view.live_head(&between, key)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

fn list_usable<V: Snapshot>(view: &V, path: &NamespacePath) -> Result<Vec<PublishRequest>, V::Error> {
    let mut usable = Vec::new();
    for id in view.standby_ids(path)? {
        let standby = view.request(&id)?;
        usable.extend(standby.filter(|standby| standby.state == RequestState::Approved && standby.failure().is_none()));
    }
    Ok(usable)
}

fn warning(key: &ConfigKey, standby: &PublishRequest, consequence: &str, may_read: MayRead<'_>) -> Warning {
    let (id, path) = (&standby.id, &standby.namespace);
    let message = match standby.terms.standby.filter(|_| may_read(path)) {
        Some(name) => format!("the standby change {name} in {path} ({id}) {consequence}"),
        None => format!("a standby change in another namespace {consequence}"),
    };
    Warning::new(Warning::DISARMS_STANDBY, key, message)
}
