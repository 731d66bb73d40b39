//! Validates whole namespaces, against either their current schemas or one that is about to be bound.
//!
//! To try a schema, `lineage_with_schema` binds it in a copy of the lineage.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::access::Action;
use confman_core::effect::{Edit, Effect, KeyEffect};
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::namespace::{ConfigNamespace, Governance, SchemaBinding, grants_new_right};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::Command;
use confman_core::rollout::WithheldChange;
use confman_core::schema::{MAX_VIOLATIONS, Violation};
use confman_core::secret_access::grants_new_secret_access;
use confman_core::snapshot::{Snapshot, inheritance_layers, lineage};
use confman_core::unsettled::combinations;
use confman_core::warning::Warning;
use confman_schema::{SchemaSet, limit_violations};

use super::plain_secrets::{self, PlainSecret};
use super::served::ServedViews;
use super::view_object::ViewObject;
use super::view_schemas::ViewSchemas;
use super::violations::{ValidationPurpose, ViolationFinder};
use super::{MAX_REQUESTS_CHECKED, ValidationError, Validator};

type InvalidatedRequest = (RequestId, ConfigKey, Vec<Violation>);

/// The live values and open requests that a proposed schema would invalidate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaImpact {
    pub live: Vec<Violation>,
    /// Open requests that could no longer be published, each with its first key and its violations.
    pub requests: Vec<InvalidatedRequest>,
}

impl Validator {
    /// Returns what would become invalid if the namespace at `path` bound `schema`.
    pub fn schema_impact_in<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        schema: Option<&SchemaBinding>,
    ) -> Result<SchemaImpact, ValidationError<V::Error>> {
        let lineage = lineage_with_schema(view, path, schema, self.host.cluster_version())?;
        let schema_set = self.compile_schema_set(view, &lineage)?;
        let mut live = self.live_violations(view, path, &schema_set)?;
        let remaining = MAX_VIOLATIONS.saturating_sub(live.len());
        live.extend(
            self.returning_violations(view, path, &schema_set)?
                .into_iter()
                .take(remaining),
        );
        Ok(SchemaImpact {
            live,
            requests: self.invalidated_requests(view, path, &lineage)?,
        })
    }

    /// Returns the violations of `schema_set` that the view of `path` gains when temporary changes end.
    ///
    /// The end of a temporary change brings back the value that it has covered, which must fit the schema too. Changes
    /// can end in different orders, so this tries combinations of them.
    fn returning_violations<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        schema_set: &SchemaSet,
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        let layers = inheritance_layers(view.namespaces(), path);
        let mut served = ServedViews::new(self, view);
        let temporary = served.temporary_changes(&Vec::from_iter(&layers))?;
        let changes: Vec<_> = temporary.iter().map(|unsettled| &unsettled.change).collect();
        // A shortcut avoids the combinations. If no two changes share a key and the schemas judge each key alone, the
        // view without all of them has every value that can return. If that adds no violation, none does.
        let mut keys = BTreeSet::new();
        if changes.len() > 1
            && schema_set.has_independent_keys()
            && changes
                .iter()
                .copied()
                .flat_map(WithheldChange::keys)
                .all(|key| keys.insert(key))
            && served.added_violations(schema_set, &layers, &[], &changes)?.is_empty()
        {
            return Ok(Vec::new());
        }
        let mut seen = BTreeSet::new();
        let mut violations = Vec::new();
        for ended in combinations(&changes) {
            let mut found = served.added_violations(schema_set, &layers, &[], &ended)?;
            self.mask_violations(view, &layers, schema_set, &mut found)?;
            found.retain(|violation| seen.insert(violation.clone()));
            let names: Vec<_> = ended.into_iter().map(WithheldChange::id).collect();
            for violation in found {
                let message = format!("after the end of {}: {}", names.join(" and "), violation.message);
                violations.push(Violation { message, ..violation });
            }
        }
        Ok(violations)
    }

    /// Returns the open requests that would add a violation to the namespace's own effective view under the schemas of
    /// `lineage`.
    fn invalidated_requests<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        lineage: &[Arc<ConfigNamespace>],
    ) -> Result<Vec<InvalidatedRequest>, ValidationError<V::Error>> {
        let mut broken = Vec::new();
        for request in view.list_open_requests(path, MAX_REQUESTS_CHECKED)? {
            let Some(first) = request.changes().next() else {
                continue;
            };
            let violations = self.violations_under(view, lineage, &request.to_value_edit())?;
            if !violations.is_empty() {
                broken.push((request.id.clone(), first.key.clone(), limit_violations(violations)));
            }
        }
        Ok(broken)
    }

    /// Returns the violations that `edit` would add to the view of the first namespace of `lineage`, under its schemas.
    pub(super) fn violations_under<V: Snapshot>(
        &self,
        view: &V,
        lineage: &[Arc<ConfigNamespace>],
        edit: &Edit<'_>,
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        let Some(effect) = Effect::compute_own_view(view, lineage, edit, true)? else {
            return Ok(Vec::new());
        };
        let schemas = ViewSchemas::new(self, view, &effect)?;
        let mut violations = ViolationFinder::new(self, view, edit, ValidationPurpose::Write)
            .run(&schemas, &|_| false)?
            .violations;
        // A value that was submitted in plain text cannot be published once these schemas make its key a secret.
        let plain = edit
            .new_values()
            .filter(|(key, value)| !schemas.own_rules(key).is_protected(value));
        let changed = plain.filter(|(key, _)| effect.own_view().key(key).is_some_and(KeyEffect::changes_value));
        violations.extend(changed.map(|(key, _)| plain_secrets::request_violation(key)));
        Ok(violations)
    }

    /// Returns the violations of `schema_set` in the view of `path`, including secrets stored in plain text.
    fn live_violations<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        schema_set: &SchemaSet,
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        let layers = inheritance_layers(view.namespaces(), path);
        let mut violations = schema_set.violations(ViewObject::new(self, view).load(layers.iter())?);
        self.mask_violations(view, &layers, schema_set, &mut violations)?;
        let remaining = MAX_VIOLATIONS.saturating_sub(violations.len());
        let plain = plain_secrets::find(view, &layers, schema_set)?;
        violations.extend(plain.iter().take(remaining).map(PlainSecret::to_violation));
        Ok(violations)
    }

    /// Warns about each plain-text value in the view of `path` whose key would be encrypted under `schema`.
    pub fn plain_secret_warnings<V: Snapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        schema: Option<&SchemaBinding>,
    ) -> Result<Vec<Warning>, ValidationError<V::Error>> {
        let lineage = lineage_with_schema(view, path, schema, self.host.cluster_version())?;
        let layers = inheritance_layers(view.namespaces(), path);
        let plain = plain_secrets::find(view, &layers, &self.compile_schema_set(view, &lineage)?)?;
        Ok(plain.iter().map(PlainSecret::to_warning).collect())
    }

    /// Rejects a new namespace whose roles would let new subjects read an inherited secret that was stored before a
    /// schema marked it as secret. The state machine requires a second admin for values stored as secrets, but cannot
    /// recognise these older values.
    pub(super) fn check_secret_exposure<V: Snapshot>(
        &self,
        view: &V,
        command: &Command,
        path: &NamespacePath,
        governance: &Governance,
    ) -> Result<(), ValidationError<V::Error>> {
        let ancestors = lineage(view.namespaces(), path);
        // If the lineage begins with `path` itself, the namespace exists already, and this check is only for new ones.
        let Some(parent) = ancestors.first().filter(|nearest| nearest.path != *path) else {
            return Ok(());
        };

        // Offline, the check of each view reports such secrets. Looking here would read all siblings of each new namespace.
        if self.host.is_offline() || !governance.inherit {
            return Ok(());
        }
        let (cluster, roles) = (view.cluster()?, &governance.roles_at(self.host.now()));
        if !grants_new_right(roles, &ancestors, Action::ReadPublished)
            && !cluster.is_some_and(|cluster| grants_new_secret_access(&cluster, &ancestors, roles))
        {
            return Ok(());
        }

        let (layers, mut exposed) = (inheritance_layers(view.namespaces(), &parent.path), Vec::new());
        for owner in &layers {
            let marked = self.marked_keys_in(view, owner)?;
            if marked.is_empty() {
                continue;
            }
            self.defer_if(true)?;
            let keys = plain_secrets::find_unprotected(view, &layers, owner, |key| Some(marked.key_rules(key)))?;
            exposed.extend(keys.into_iter().map(|key| (owner, key)));
        }

        // A command that the state machine would not apply anyway keeps its own outcome.
        if let Some((owner, key)) = exposed.first()
            && let Ok(Outcome::NamespaceDeclared { .. }) = self.dry_run(view, command.clone())?
        {
            Err(Rejection::LooseningNeedsApproval {
                detail: format!(
                    "{path} would show the secret {} to new subjects; create it without roles, then request them",
                    owner.join(key)
                ),
            })?;
        }
        Ok(())
    }

    pub fn schema_set_in<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
    ) -> Result<SchemaSet, ValidationError<V::Error>> {
        Ok(self.active_schemas(view, namespace)?.schema_set.clone())
    }

    /// Returns the schema violations of the namespace's effective values, or `None` if no schema applies.
    pub fn find_violations_in<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
    ) -> Result<Option<Vec<Violation>>, ValidationError<V::Error>> {
        let schema_set = self.schema_set_in(view, namespace)?;
        if schema_set.is_empty() {
            return Ok(None);
        }
        self.live_violations(view, namespace, &schema_set).map(Some)
    }
}

/// Returns the lineage of `path` as if it bound `schema`.
pub(super) fn lineage_with_schema<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    schema: Option<&SchemaBinding>,
    cluster_version: u16,
) -> Result<Vec<Arc<ConfigNamespace>>, Rejection> {
    let mut lineage = lineage(view.namespaces(), path);
    let own = lineage.first_mut().ok_or_else(|| Rejection::NamespaceNotFound {
        namespace: path.to_string(),
    })?;
    let own = Arc::make_mut(own);
    own.schema_bound_at = own.binding_version(schema, cluster_version);
    own.settings.governance.schema = schema.cloned();
    Ok(lineage)
}
