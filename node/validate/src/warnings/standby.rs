//! Advisory warnings about a change after which a standby change cannot be activated, or no longer reaches a namespace.
//!
//! Such a change *disarms* the standby change. For example, a kill switch was approved to take `rate-limit` from 1000
//! to 10. Publishing 2000 replaces the value that its reviewers saw (its base), so it must be submitted again. A new
//! override of `rate-limit` in a descendant leaves it usable, but keeps it from that descendant.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_api::names::request_name;
use confman_core::effect::{Edit, inheriting_descendants, spring_may_merge};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{ConfigNamespace, NamespaceSettings};
use confman_core::proposal::PublishDeploy;
use confman_core::publish_request::{GovernanceChange, PublishRequest, RequestState, Subject};
use confman_core::reviewers::count_approvals;
use confman_core::snapshot::{Snapshot, descendant_namespaces, inheritance_layers, iter_ancestry, lineage};
use confman_core::unsettled::History;
use confman_core::value::ConfigValue;
use confman_core::warning::Warning;

use super::super::namespaces::lineage_with_schema;
use super::super::{Gate, MayRead, ValidationError, Validator};
use super::switch::Switch;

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
        return existing_override_warnings(gate, request, may_read);
    }
    let mut values: Values<'_> = request
        .effective_changes()
        .map(|change| (change.key, change.value))
        .collect();
    let mut warnings = overridden_activations(view, path, &values)?;
    if request.options.expires_after.is_none() {
        warnings.extend(value_warnings(gate, path, &values, may_read)?);
    } else {
        // A temporary file or object does not show by its name that it covers a switch.
        values.retain(|key, value| value.is_some_and(|value| spring_may_merge(key, value)));
        warnings.extend(new_override_warnings(gate, path, &values, may_read)?);
    }
    Ok(warnings)
}

/// Returns false only if [`value_warnings`] has none for `key`. Reads no row unless an ancestor has a standby change.
pub(super) fn may_disarm<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    key: &ConfigKey,
    value: Option<&ConfigValue>,
) -> Result<bool, V::Error> {
    // A standby change in `path` itself can always be affected. An ancestor's is affected only by a new override: a key
    // that `path` does not have yet, or a setting inside an object or file.
    let has_settings = value.is_some_and(|value| spring_may_merge(key, value));
    for owner in iter_ancestry(view.namespaces(), path) {
        if !view.standby_ids(&owner.path)?.is_empty()
            && (has_settings || owner.path == *path || view.live_head(path, key)?.is_none())
        {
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
    warnings.extend(new_override_warnings(gate, path, values, may_read)?);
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

impl Validator {
    /// Warns about the standby changes whose values a new schema in the `settings` of `path` forbids.
    pub fn standby_warnings_for_schema<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        settings: &NamespaceSettings,
        may_read: MayRead<'_>,
    ) -> Result<Vec<Warning>, V::Error> {
        let (Some(own), Some(schema), Ok(field)) = (
            view.namespace(path)?,
            &settings.governance.schema,
            ConfigKey::parse("schema"),
        ) else {
            return Ok(Vec::new());
        };
        let mut warnings = Vec::new();
        if own.settings.governance.schema.as_ref() == Some(schema) {
            return Ok(warnings);
        }
        let Ok(bound) = lineage_with_schema(view, path, Some(schema), self.host.cluster_version()) else {
            return Ok(warnings);
        };

        let consequence = "cannot be activated under this schema; allow its values, or submit it with others";
        for owner in related_namespaces(view, path)? {
            for standby in list_usable(view, &owner)? {
                let mut after = lineage(view.namespaces(), &owner);
                after.retain(|namespace| namespace.path.is_below(path));
                after.extend(bound.iter().cloned());
                match self.violations_under(view, &after, &edit_reaching(view, &standby, path)?) {
                    Ok(violations) if !violations.is_empty() => {
                        warnings.push(warning(&field, &standby, consequence, may_read));
                    }
                    Err(ValidationError::State(error)) => return Err(error),
                    // The write itself reports a schema that does not compile.
                    Ok(_) | Err(_) => {}
                }
            }
        }

        warnings.truncate(Warning::MAX_LISTED);
        Ok(warnings)
    }
}

/// Returns the edit of `standby`. If that is an ancestor's, it has only the values that `path` would inherit.
fn edit_reaching<'s, V: Snapshot>(
    view: &V,
    standby: &'s PublishRequest,
    path: &NamespacePath,
) -> Result<Edit<'s>, V::Error> {
    if !path.is_below(&standby.namespace) {
        return Ok(standby.to_value_edit());
    }
    let mut values = Vec::new();
    for change in standby.changes() {
        if view.live_head(path, change.key)?.is_none()
            && !is_overridden_between(view, path, &standby.namespace, change.key)?
        {
            values.push((change.key, change.value));
        }
    }
    Ok(Edit::Values(values))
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

/// Lists `path`, the namespaces that it inherits from, and those that inherit from it.
fn related_namespaces<V: Snapshot>(view: &V, path: &NamespacePath) -> Result<Vec<NamespacePath>, V::Error> {
    let mut related = inheritance_layers(view.namespaces(), path);
    related.extend(
        inheriting_descendants(view, path)?
            .iter()
            .map(|below| below.path.clone()),
    );
    Ok(related)
}

/// Warns about the keys of other names that already override a setting of `standby`.
fn existing_override_warnings<V: Snapshot>(
    gate: &Gate<'_, V>,
    standby: &PublishRequest,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let switch = Switch::load(gate, standby)?;
    let mut warnings = Vec::new();
    for path in related_namespaces(gate.view, &standby.namespace)? {
        // Even an unnamed match would tell what a file has.
        if path != standby.namespace && !may_read(&path) {
            continue;
        }
        for (key, other) in switch.overrides_in(gate, &path)? {
            let message = format!(
                "{other} in {path} overrides this setting, so an activation may not reach the clients that read it; \
                 remove the setting there, or switch it there too"
            );
            warnings.push(Warning::new(Warning::DISARMS_STANDBY, key, message));
        }
    }
    Ok(warnings)
}

/// Warns about each standby change with a setting that `values` start to override.
fn new_override_warnings<V: Snapshot>(
    gate: &Gate<'_, V>,
    path: &NamespacePath,
    values: &Values<'_>,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let mut warnings = Vec::new();
    for owner in related_namespaces(gate.view, path)? {
        for standby in list_usable(gate.view, &owner)? {
            let Some(key) = find_new_override(gate, path, &standby, values)? else {
                continue;
            };
            let consequence = if path.is_below(&owner) {
                format!("will no longer set this in {path}; submit one there too")
            } else {
                "has a setting that this overrides for Spring; leave the setting out, or switch it here too".to_owned()
            };
            warnings.push(warning(key, &standby, &consequence, &|named| {
                named == path || may_read(named)
            }));
        }
    }
    Ok(warnings)
}

fn find_new_override<'a, V: Snapshot>(
    gate: &Gate<'_, V>,
    path: &NamespacePath,
    standby: &PublishRequest,
    values: &Values<'a>,
) -> Result<Option<&'a ConfigKey>, V::Error> {
    let switch = Switch::load(gate, standby)?;
    for (&key, &value) in values {
        let Some(value) = value else { continue };
        for overridden in switch.newly_overridden(gate, path, key, value)? {
            if !is_overridden_between(gate.view, path, &standby.namespace, overridden)? {
                return Ok(Some(key));
            }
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
        // A deletion reveals the inherited value. An object or file for a key without an own value may repeat parts of
        // it.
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
    let object = standby.object.as_ref().map(|object| object.name.as_str());
    let (request, path) = (request_name(&standby.id, object), &standby.namespace);
    let message = match standby.options.standby.filter(|_| may_read(path)) {
        Some(name) => format!("the standby change {name} in {path} ({request}) {consequence}"),
        None => format!("a standby change in another namespace {consequence}"),
    };
    Warning::new(Warning::DISARMS_STANDBY, key, message)
}
