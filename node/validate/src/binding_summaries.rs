//! Keeps a small summary of every bound schema, since the compiled schemas of a large company do not all fit in memory.

use std::collections::HashMap;
use std::sync::Arc;

use confman_core::ids::NamespacePath;
use confman_core::namespace::{ConfigNamespace, schema_lineage};
use confman_core::snapshot::{Snapshot, iter_ancestry};
use confman_schema::{KeyReach, SchemaSet, SecretMarks};
use parking_lot::RwLock;

use super::{ValidationError, Validator, own_schema_text};

/// What other namespaces need to know about the schema that one namespace itself binds.
#[derive(Clone, Default)]
pub(super) struct BindingSummary {
    /// `None` if it marks no key as secret.
    pub(super) marks: Option<Arc<SecretMarks>>,
    /// `None` if it can concern any key.
    pub(super) reach: Option<Arc<KeyReach>>,
    has_rotation_rules: bool,
}

/// Each summary has the revision of its namespace.
pub(super) type BindingSummaries = RwLock<HashMap<NamespacePath, (u64, BindingSummary)>>;

/// What a lookup does about a summary that is not cached.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OnMiss {
    Load,
    /// Fails with `TakesLong`.
    GiveUp,
}

impl OnMiss {
    pub(super) fn require_loading<E>(self) -> Result<(), ValidationError<E>> {
        match self {
            Self::Load => Ok(()),
            Self::GiveUp => Err(ValidationError::TakesLong),
        }
    }
}

impl Validator {
    /// Returns false only if no schema that applies to `path` has a rotation period.
    pub fn may_have_rotation_rules<V: Snapshot>(&self, view: &V, path: &NamespacePath) -> bool {
        schema_lineage(iter_ancestry(view.namespaces(), path)).any(|namespace| {
            let summary = self.binding_summary(view, namespace, OnMiss::Load).ok();
            summary.is_none_or(|summary| summary.has_rotation_rules)
        })
    }

    /// `namespace` must be as `view` has it.
    pub(super) fn binding_summary<V: Snapshot>(
        &self,
        view: &V,
        namespace: &ConfigNamespace,
        on_miss: OnMiss,
    ) -> Result<BindingSummary, ValidationError<V::Error>> {
        if let Some((revision, summary)) = self.summaries.read().get(&namespace.path)
            && *revision == namespace.revision
        {
            return Ok(summary.clone());
        }
        on_miss.require_loading()?;
        let Some(text) = own_schema_text(view, namespace)? else {
            return Ok(BindingSummary::default());
        };
        let schema = self.compile_schema(view, &text)?;
        let reach = schema.key_reach();
        let set = SchemaSet::from_bindings([(schema, namespace.schema_bound_at)]);
        let summary = BindingSummary {
            marks: set.secret_marks().pop(),
            reach,
            has_rotation_rules: set.has_rotation_rules(),
        };

        let (mut summaries, existing) = (self.summaries.write(), view.namespaces());
        if summaries.len() > 2 * existing.len() {
            summaries.retain(|path, _| existing.contains_key(path));
        }
        summaries.insert(namespace.path.clone(), (namespace.revision, summary.clone()));
        Ok(summary)
    }
}
