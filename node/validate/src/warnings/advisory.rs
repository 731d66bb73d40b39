//! Advisory warnings about a change's effect on clients, other namespaces or a later undo. They only inform
//! reviewers: `workflow.warnings: deny` ignores them.
//!
//! `advisory_warnings` is for a request, and `write_warnings` for a direct write. `may_warn_about_write` lets most
//! direct writes skip the latter, so a new warning there needs a condition in both. `may_read` decides which other
//! namespaces a message may name.

use confman_core::effect::{Edit, Effect, KeyEffect, Origin, ViewEffect, inheriting_descendants, is_protected};
use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};
use confman_core::namespace::{ConfigNamespace, SOAK_LABEL, effective_workflow, iter_lineage};
use confman_core::publish_request::PublishRequest;
use confman_core::rollout::{Rollout, WithheldChange};
use confman_core::setting_name::Naming;
use confman_core::snapshot::{Snapshot, inheritance_layers, iter_ancestry, lineage};
use confman_core::value::{ConfigValue, ValueType};
use confman_core::verdict::OverrideImpact;
use confman_core::warning::Warning;
use confman_formats::key_vault::secret_uri;
use confman_formats::spring::FinalLocks;
use confman_schema::Stopwatch;

use super::super::baseline::Baseline;
use super::super::view_schemas::ViewSchemas;
use super::super::violations::{ValidationPurpose, ViolationFinder, forbids_undo};
use super::super::{Gate, ValidationError, Validator};
use super::failures::{failure_warnings, has_past_failures};
use super::lists::{mixed_list_warnings, written_list};
use super::spellings::other_spelling_warnings;
use super::{MayRead, display_name, standby, summarise_names};
use crate::large_work;

/// Warns if `effect` changes inherited values in descendants without `workflow.protectInherited` that are frozen or
/// require more than `approvals` approvals.
///
/// A warning belongs to a key, so this takes the first changed key that the reader may know of. Without one, it takes a
/// key that Spring may merge into a descendant's override, or else does not warn.
pub(super) fn unprotected_descendant_warning<V: Snapshot>(
    state: &V,
    effect: &Effect,
    approvals: u8,
    time: Timestamp,
    may_read: MayRead<'_>,
) -> Result<Option<Warning>, V::Error> {
    let Some(cluster) = state.cluster()? else {
        return Ok(None);
    };
    let is_stricter = |view: &ViewEffect| view.required_approvals() > approvals || view.freeze_at(time).is_some();
    let bypassed = effect.indirectly_changed_views();
    let bypassed = bypassed.filter(|view| !is_protected(view.lineage(), &cluster) && is_stricter(view));
    let bypassed: Vec<_> = bypassed.collect();
    // Until `inherit` is enabled, this namespace's readers must not learn the ancestors' keys.
    let layers = inheritance_layers(state.namespaces(), effect.own_view().path());
    let is_visible = |origin: &Origin| layers.contains(&origin.namespace) || may_read(&origin.namespace);
    let is_visible_key =
        |key: &&KeyEffect| !effect.is_governance() || key.before().into_iter().chain(key.after()).any(is_visible);
    let key = bypassed
        .iter()
        .find_map(|view| view.changes().find(is_visible_key))
        .map(KeyEffect::key);
    let key = key.or(effect.merged_keys().first().filter(|_| !bypassed.is_empty()));
    let names = bypassed.iter().map(|view| display_name(view, effect, may_read));
    Ok(key.map(|key| {
        let message = format!(
            "this changes the values of {}, bypassing stricter approval rules or a freeze there; set \
             workflow.protectInherited to enforce them",
            summarise_names(names)
        );
        Warning::new(Warning::UNPROTECTED_DESCENDANT, key, message)
    }))
}

impl Validator {
    /// Returns the advisory warnings about the values of `request`. `earlier` has the warnings found so far, so that
    /// one mistake in a key's name is not reported twice.
    pub(super) fn advisory_warnings<V: Snapshot>(
        &self,
        state: &V,
        request: &PublishRequest,
        edit: &Edit<'_>,
        effect: &Effect,
        may_read: MayRead<'_>,
        earlier: &[Warning],
    ) -> Result<Vec<Warning>, ValidationError<V::Error>> {
        let mut warnings = self.final_key_warnings(state, edit, effect)?;
        let mut spellings = other_spelling_warnings(&Gate::new(state, self), edit, effect, may_read, earlier)?;
        // The warning about a final key already says that there is another spelling.
        spellings.retain(|spelling| warnings.iter().all(|warning| warning.key != spelling.key));
        warnings.extend(spellings);
        warnings.extend(self.typo_warnings(state, edit, effect, &[earlier, &warnings].concat())?);
        warnings.extend(self.client_warnings(state, edit, effect, may_read)?);
        warnings.extend(self.escaping_edit_warnings(state, &request.namespace, edit));

        let has_undo = request.options.allows_undo();
        // The rest needs the descendants' schemas, which are costly to load. It concerns only a request that can be
        // undone or expires, and a secret that descendants inherit.
        if !has_undo && (effect.descendants().is_empty() || !request.has_masked_values()) {
            return Ok(warnings);
        }

        let schemas = ViewSchemas::new(self, state, effect)?;
        let keys = || request.effective_changes().map(|change| change.key);
        warnings.extend(secret_in_descendant_warnings(&schemas, keys()));
        if !has_undo {
            return Ok(warnings);
        }

        // The remaining warnings are about a later undo or expiry.
        let (ending, refusal) = if request.options.expires_after.is_some() {
            (
                "its expiry",
                "this change can never expire, and an undo will be refused",
            )
        } else {
            ("an undo", "an undo will be refused")
        };

        // Secrets stay out of `ConfigMap`s, so a rollout of those tests the change only if one of its keys is no
        // secret.
        let is_projected = schemas.key_rules(keys()).any(|(_, rules)| !rules.is_masked());
        warnings.extend(auto_undo_warning(request, effect, is_projected));

        for (key, rules) in schemas.key_rules(keys()).filter(|(_, rules)| rules.is_masked()) {
            let live = state
                .get_live_version(&request.namespace, key)?
                .and_then(|live| live.value);
            if live.is_some_and(|value| !rules.is_protected(&value)) {
                let message = format!("{refusal}: it would store the old value of this secret in plain text");
                warnings.push(Warning::new(Warning::UNDO_VIOLATES_SCHEMA, key, message));
                return Ok(warnings);
            }
        }

        // Validate the reverse of the edit. An undo may restore most violations, but not those that `forbids_undo`
        // names, such as a change of an immutable key.
        let report = ViolationFinder::new(self, state, edit, ValidationPurpose::LaterUndo).run(&schemas, may_read)?;
        let forbidding = report.violations.iter().find(|it| forbids_undo(it));
        let worst = forbidding.or(report.violations.first());
        if let Some((violation, first)) = worst.zip(keys().next()) {
            let consequence = if report.forbids_undo {
                format!("{refusal}, since it would violate the schema")
            } else {
                format!("{ending} would restore a schema violation")
            };
            let detail = format!("{} {}", violation.pointer, violation.message);
            let key = key_for_pointer(request, &violation.pointer).unwrap_or(first);
            let message = format!("{consequence}: {}", detail.trim());
            warnings.push(Warning::new(Warning::UNDO_VIOLATES_SCHEMA, key, message));
        }
        Ok(warnings)
    }

    /// Returns warnings about the effect of a direct write on clients and descendant namespaces, and about the failed
    /// changes that it repeats.
    pub fn write_warnings<V: Snapshot>(
        &self,
        state: &V,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
        may_read: MayRead<'_>,
    ) -> Result<Vec<Warning>, ValidationError<V::Error>> {
        let Some(mut effect) = Effect::compute(state, &lineage(state.namespaces(), namespace), edit)? else {
            return Ok(Vec::new());
        };
        effect.add_override_impact(&OverrideImpact {
            merged: self.merged_descendants(state, &effect, edit, Stopwatch::start())?,
            ..OverrideImpact::default()
        });

        let schemas = ViewSchemas::new(self, state, &effect)?;
        // A direct write has 0 approvals.
        let mut warnings = Vec::from_iter(unprotected_descendant_warning(
            state,
            &effect,
            0,
            self.host.now(),
            may_read,
        )?);
        warnings.extend(secret_in_descendant_warnings(
            &schemas,
            edit.new_values().map(|(key, _)| key),
        ));
        warnings.extend(self.client_warnings(state, edit, &effect, may_read)?);

        if let Edit::Values(values) = edit {
            let gate = Gate::new(state, self);
            warnings.extend(standby::value_warnings(
                &gate,
                namespace,
                &values.iter().copied().collect(),
                may_read,
            )?);
            let mut baseline = Baseline::new(&gate, namespace)?;
            for &(key, value) in values {
                // A new secret is not protected yet.
                let is_stored = value.is_some_and(|value| value.protection().is_some());
                warnings.extend(failure_warnings(&mut baseline, key, value, is_stored, may_read)?);
            }
        }

        Ok(warnings)
    }

    /// Warns about lists and references that clients would not read as intended.
    fn client_warnings<V: Snapshot>(
        &self,
        state: &V,
        edit: &Edit<'_>,
        effect: &Effect,
        may_read: MayRead<'_>,
    ) -> Result<Vec<Warning>, V::Error> {
        let mut warnings = mixed_list_warnings(state, edit, effect, may_read)?;
        warnings.extend(edit.new_values().filter_map(|(key, value)| {
            let plain = self.host.decrypt_or_original(effect.own_view().path(), key, value);
            invalid_reference_warning(key, &plain)
                .or_else(|| inherited_reference_warning(key, &plain, effect, may_read))
        }));
        Ok(warnings)
    }

    /// Warns about keys that spell the same setting as an ancestor's final key. Setting the identical key is
    /// rejected elsewhere, but a different spelling is accepted, because only some clients treat it as the same key.
    fn final_key_warnings<V: Snapshot>(
        &self,
        state: &V,
        edit: &Edit<'_>,
        effect: &Effect,
    ) -> Result<Vec<Warning>, V::Error> {
        let (mut warnings, namespace) = (Vec::new(), effect.own_view().path());
        for ancestor in effect.own_view().layers().skip(1).map(|layer| &layer.path) {
            let locks = self.load_final_locks(state, ancestor, state.final_keys(ancestor)?.iter())?;
            for (key, value) in edit.new_values().filter(|_| !locks.is_empty()) {
                let plain = self.host.decrypt_or_original(namespace, key, value);
                let find = || locks.naming_that_locks_more(&FinalLocks::default(), key, &plain);
                let naming = large_work::run_on([value], find);
                warnings.extend(naming.map(|naming| overridden_by_final_warning(key, ancestor, naming)));
            }
        }
        Ok(warnings)
    }
}

/// Whether [`Validator::write_warnings`] could return anything for a write to `namespace`. Loads no value.
pub fn may_warn_about_write<V: Snapshot>(
    state: &V,
    namespace: &NamespacePath,
    key: &ConfigKey,
    value: Option<&ConfigValue>,
) -> Result<bool, V::Error> {
    // The conditions cover, in order: lists, Key Vault references (which an encrypted value may be), failed changes,
    // standby changes, and descendants that have a schema or lack `workflow.protectInherited`.
    let is_suspect = |value: &ConfigValue| value.is_encrypted() || key_vault_reference(value).is_some();
    if written_list(key, value).is_some() || value.is_some_and(is_suspect) || has_past_failures(state, namespace, key)?
    {
        return Ok(true);
    }
    let descendants = inheriting_descendants(state, namespace)?;
    if iter_ancestry(state.namespaces(), namespace).any(has_failed_change)
        || standby::may_disarm(state, namespace, key, value)?
        || descendants.iter().any(|descendant| has_failed_change(descendant))
    {
        return Ok(true);
    }
    let Some(cluster) = state.cluster()?.filter(|_| !descendants.is_empty()) else {
        return Ok(false);
    };
    Ok(descendants.iter().any(|it| {
        it.settings.governance.schema.is_some() || !is_protected(&lineage(state.namespaces(), &it.path), &cluster)
    }))
}

fn has_failed_change(namespace: &ConfigNamespace) -> bool {
    let mut changes = namespace.active_rollout().into_iter().flat_map(Rollout::entries);
    changes.any(WithheldChange::has_failed)
}

/// Warns if no rollout or watch can trigger `autoUndo`, or if the undo window expires while the change is still
/// watched. Rollouts cannot trigger an undo of secrets, which are not projected.
fn auto_undo_warning(request: &PublishRequest, effect: &Effect, is_projected: bool) -> Option<Warning> {
    request.options.undo_window.filter(|_| request.options.auto_undo)?;
    let (key, namespace) = (
        request.effective_changes().next()?.key,
        effect.own_view().lineage().first()?,
    );

    let (rollout_settings, path) = (namespace.settings.rollout_settings(), &namespace.path);
    // The operator runs rollouts and watches only for namespaces managed by a `ConfigNamespace` object.
    let is_managed = namespace.claim.is_some();
    // The operator sets `SOAK_LABEL` if there is any rollout, even one of only projections, which never sees a secret.
    // `has_watch` is `spec.watch` or `spec.rollout`, which monitor any change.
    let has_rollout = is_managed && namespace.settings.labels.contains_key(SOAK_LABEL);
    let has_watch = is_managed && (rollout_settings.watch.is_some() || rollout_settings.rollout.is_some());

    let (code, message) = if has_watch || (has_rollout && is_projected) {
        // An automatic undo outlasts the request's own window, so the namespace's maximum is the limit.
        let window = effective_workflow(iter_lineage(effect.own_view().lineage())).effective_max_undo_window();
        let watched = Some(rollout_settings.longest_monitoring_period()).filter(|watched| window <= *watched)?;
        let message = format!(
            "workflow.maxUndoWindow of {window} ends while the change is still watched, for at least {watched}; a \
             later failure undoes nothing"
        );
        (Warning::UNDO_WINDOW_TOO_SHORT, message)
    } else {
        // Warn only if the requester asked for `autoUndo`. The default from `workflow.autoUndo` also reaches namespaces
        // that nothing monitors.
        request.spec().filter(|spec| spec.options.auto_undo)?;
        let why = if has_rollout {
            "rollouts do not project secrets".to_owned()
        } else {
            format!("{path} has no rollout or watch")
        };
        let message =
            format!("nothing can trigger autoUndo, since {why}; set spec.rollout or spec.watch in its ConfigNamespace");
        (Warning::AUTO_UNDO_WITHOUT_TRIGGER, message)
    };

    Some(Warning::new(code, key, message))
}

fn secret_in_descendant_warnings<'k>(
    schemas: &ViewSchemas<'_>,
    keys: impl Iterator<Item = &'k ConfigKey>,
) -> Vec<Warning> {
    let message = "the schema of a namespace below makes this key a secret, so no projection will have it";
    let secrets = schemas
        .key_rules(keys)
        .filter(|(key, rules)| rules.is_masked() && !schemas.own_rules(key).is_masked());
    secrets
        .map(|(key, _)| Warning::new(Warning::SECRET_IN_DESCENDANT, key, message.to_owned()))
        .collect()
}

/// Returns whether `value` is a valid `keyvault://` reference, or `None` if it is not meant as one.
fn key_vault_reference(value: &ConfigValue) -> Option<Result<(), String>> {
    let is_text = [ValueType::String, ValueType::SecretRef].contains(&value.value_type());
    let text = std::str::from_utf8(is_text.then(|| value.canonical_bytes())?).ok()?;
    Some(secret_uri(text)?.map(drop).map_err(|error| error.to_string()))
}

pub(super) fn invalid_reference_warning(key: &ConfigKey, value: &ConfigValue) -> Option<Warning> {
    let cause = key_vault_reference(value)?.err()?;
    let message = format!("Azure clients cannot resolve this reference: {cause}");
    Some(Warning::new(Warning::INVALID_REFERENCE, key, message))
}

/// Warns about a Key Vault reference that descendants inherit. The .NET provider resolves every reference that it loads,
/// and fails the whole load if it cannot.
fn inherited_reference_warning(
    key: &ConfigKey,
    value: &ConfigValue,
    effect: &Effect,
    may_read: MayRead<'_>,
) -> Option<Warning> {
    key_vault_reference(value)?.ok()?;
    let inherits = |view: &&ViewEffect| view.key(key).is_some_and(KeyEffect::changes_value);
    let mut heirs = effect.descendants().iter().filter(inherits).peekable();
    heirs.peek()?;
    let message = format!(
        "{} will inherit this Key Vault reference; a .NET application there fails to load any setting unless it has \
         access to the vault. Set it only in the namespaces that need it",
        summarise_names(heirs.map(|view| display_name(view, effect, may_read)))
    );
    Some(Warning::new(Warning::INHERITED_REFERENCE, key, message))
}

fn overridden_by_final_warning(key: &ConfigKey, ancestor: &NamespacePath, naming: Naming) -> Warning {
    let (setting, protocol) = match naming {
        Naming::Spring => ("Spring property", "Spring Cloud Config"),
        Naming::DotNet => (".NET setting", "the Azure App Configuration protocol"),
    };
    let message = format!("a final key of {ancestor} sets the same {setting}, so {protocol} omits this value");
    Warning::new(Warning::OVERRIDDEN_BY_FINAL, key, message)
}

/// Returns the key of `request` that a schema violation's JSON pointer refers to.
fn key_for_pointer<'r>(request: &'r PublishRequest, pointer: &str) -> Option<&'r ConfigKey> {
    let mut keys = request.changes().map(|change| change.key);
    keys.find(|key| {
        let rest = pointer.strip_prefix(&confman_core::json::pointer_token(key.as_str()));
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    })
}
