//! What schemas say about whole namespaces: as they are, and under a schema that somebody wants to bind.

use std::sync::Arc;

use confman_core::access::Action;
use confman_core::effect::{Effect, KeyEffect};
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::namespace::{
    ConfigNamespace, Governance, SchemaBinding, grants_new_right, iter_lineage, schema_lineage,
};
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::Command;
use confman_core::schema::{KeyRules, MAX_VIOLATIONS, Violation};
use confman_core::warning::Warning;
use confman_schema::{SchemaSet, limit_violations};
use confman_store::SnapshotView;

use super::plain_secrets::{self, PlainSecret};
use super::verdict::validates_effective_views;
use super::view_object::ViewObject;
use super::view_schemas::ViewSchemas;
use super::violations::{Purpose, Validator};
use super::{Judge, JudgeError, MOST_REQUESTS};
use crate::auth::access::{layers, lineage};

/// What a schema would break.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken {
    /// Violations of the live values.
    pub live: Vec<Violation>,
    /// Requests that could not be published: id, key, and why.
    pub requests: Vec<(RequestId, ConfigKey, Vec<Violation>)>,
}

impl Judge {
    /// What would break in the namespace at `path` if `schema` were its own.
    pub fn would_break(&self, path: &NamespacePath, schema: Option<&SchemaBinding>) -> Result<Broken, JudgeError> {
        self.state.read(|view| {
            let lineage = with_schema(view, path, schema)?;
            let owners: Vec<_> = schema_lineage(iter_lineage(&lineage)).collect();
            Ok(Broken {
                live: self.live_violations(view, path, &self.holding(view, &owners)?)?,
                requests: self.broken_requests(view, path, &lineage)?,
            })
        })
    }

    /// The open requests of the first namespace of `lineage` that would add a violation to its own view.
    fn broken_requests(
        &self,
        view: &SnapshotView<'_>,
        path: &NamespacePath,
        lineage: &[Arc<ConfigNamespace>],
    ) -> Result<Vec<(RequestId, ConfigKey, Vec<Violation>)>, JudgeError> {
        let mut broken = Vec::new();
        for request in view.open_requests(path, MOST_REQUESTS)? {
            let Some(first) = request.changes().next() else {
                continue;
            };
            let edit = request.value_edit();
            let Some(effect) = Effect::on_own_view(view, lineage, &edit, validates_effective_views(view)?)? else {
                continue;
            };
            let schemas = ViewSchemas::of(self, view, &effect)?;
            let mut violations = Validator::new(self, view, &edit, Purpose::Write)
                .run(&schemas, &|_| false)?
                .violations;
            let plain = edit
                .new_values()
                .filter(|(key, value)| !schemas.own_rules(key).is_protected(value));
            let changed = plain.filter(|(key, _)| effect.own().key(key).is_some_and(KeyEffect::changes_value));
            violations.extend(changed.map(|(key, _)| plain_secrets::in_request(key)));
            if !violations.is_empty() {
                broken.push((request.id.clone(), first.key.clone(), limit_violations(violations)));
            }
        }
        Ok(broken)
    }

    /// Every violation of `holding` by the view of `path`.
    fn live_violations(
        &self,
        view: &SnapshotView<'_>,
        path: &NamespacePath,
        holding: &SchemaSet,
    ) -> Result<Vec<Violation>, JudgeError> {
        let layers = validated_layers(view, path)?;
        let mut violations = holding.violations(ViewObject::new(self, view).of(layers.iter())?);
        let room = MAX_VIOLATIONS.saturating_sub(violations.len());
        let plain = plain_secrets::find(view, &layers, holding)?;
        violations.extend(plain.iter().take(room).map(PlainSecret::violation));
        Ok(violations)
    }

    /// A warning for each plain value in the view of `path` that is to be encrypted with `schema` as its own.
    pub(crate) fn plain_secret_warnings(
        &self,
        view: &SnapshotView<'_>,
        path: &NamespacePath,
        schema: Option<&SchemaBinding>,
    ) -> Result<Vec<Warning>, JudgeError> {
        let lineage = with_schema(view, path, schema)?;
        let owners: Vec<_> = schema_lineage(iter_lineage(&lineage)).collect();
        let plain = plain_secrets::find(view, &validated_layers(view, path)?, &self.holding(view, &owners)?)?;
        Ok(plain.iter().map(PlainSecret::warning).collect())
    }

    /// Refuses to create a namespace that shows new subjects a secret which was stored before a schema marked it. Apply asks a
    /// second admin for values that are stored as secrets, but cannot tell these.
    pub(super) fn check_new_readers(
        &self,
        view: &SnapshotView<'_>,
        command: &Command,
        path: &NamespacePath,
        governance: &Governance,
    ) -> Result<(), JudgeError> {
        let ancestors = lineage(view.namespaces(), path);
        let Some(parent) = ancestors.first().filter(|nearest| nearest.path != *path) else {
            return Ok(());
        };
        if !governance.inherit
            || !validates_effective_views(view)?
            || !grants_new_right(&governance.roles, &ancestors, Action::ReadPublished)
        {
            return Ok(());
        }
        let holding = self.schemas_in(view, &parent.path)?;
        if holding.has_secrets() && self.is_hurried {
            return Err(JudgeError::TakesLong);
        }
        let layers = layers(view.namespaces(), &parent.path);
        if let Some((owner, key)) = plain_secrets::unprotected(view, &layers, &holding, KeyRules::is_hidden)?.first()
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

    /// Every schema that holds in `namespace` now.
    pub fn schemas(&self, namespace: &NamespacePath) -> Result<SchemaSet, JudgeError> {
        self.state.read(|view| self.schemas_in(view, namespace))
    }

    pub(crate) fn schemas_in(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
    ) -> Result<SchemaSet, JudgeError> {
        Ok(self.in_force(view, namespace)?.holding.clone())
    }

    /// What the effective values of `namespace` break of the schemas that hold; none where none does.
    pub fn violations(&self, namespace: &NamespacePath) -> Result<Option<Vec<Violation>>, JudgeError> {
        self.state.read(|view| {
            let holding = self.schemas_in(view, namespace)?;
            if holding.is_empty() {
                return Ok(None);
            }
            self.live_violations(view, namespace, &holding).map(Some)
        })
    }
}

/// The lineage of `path` if `schema` were its own.
fn with_schema(
    view: &SnapshotView<'_>,
    path: &NamespacePath,
    schema: Option<&SchemaBinding>,
) -> Result<Vec<Arc<ConfigNamespace>>, Rejection> {
    let mut lineage = lineage(view.namespaces(), path);
    let own = lineage.first_mut().ok_or_else(|| Rejection::NamespaceNotFound {
        namespace: path.to_string(),
    })?;
    Arc::make_mut(own).settings.governance.schema = schema.cloned();
    Ok(lineage)
}

/// The namespaces whose values the schemas of `path` see, nearest first.
fn validated_layers(view: &SnapshotView<'_>, path: &NamespacePath) -> Result<Vec<NamespacePath>, JudgeError> {
    Ok(if validates_effective_views(view)? {
        layers(view.namespaces(), path)
    } else {
        vec![path.clone()]
    })
}
