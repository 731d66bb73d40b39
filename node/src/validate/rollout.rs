//! Validates the views that a rollout would serve. Each change was valid with all those before it, but a view may lack
//! some of them.

use std::collections::BTreeSet;

use confman_core::effect::{Edit, inheriting_descendants};
use confman_core::ids::NamespacePath;
use confman_core::namespace::iter_lineage;
use confman_core::outcome::Rejection;
use confman_core::proposal::UndoWrite;
use confman_core::rollout::{Batch, HeldChange, HeldValues, Rollout, governing_rollout};
use confman_core::state::StateView as _;
use confman_core::verdict::Verdict;
use confman_store::SnapshotView;

use super::view_object::ViewObject;
use super::violations::ValidationPurpose;
use super::{ValidationError, Validator};
use crate::auth::access::{inheritance_layers, iter_ancestry, lineage};

impl Validator {
    /// Chooses the first batch that could start in the rollout of `path` and leaves every served view valid. Returns
    /// `None` if none could start; the state machine then says why.
    pub(super) fn choose_batch(
        &self,
        view: &SnapshotView<'_>,
        path: &NamespacePath,
        is_retry: bool,
    ) -> Result<Option<Batch>, ValidationError> {
        let (lineage, mut first_violation) = (lineage(view.namespaces(), path), None);
        let Some(rollout) = view.stored_rollout(path)? else {
            return Ok(None);
        };
        let batches = rollout.batches(iter_lineage(&lineage), is_retry).into_iter();
        for changes in batches.filter(|it| rollout.can_start(it)) {
            let Some(violation) = self.find_invalid_view(view, path, &rollout, &changes)? else {
                let revision = rollout.revision;
                return Ok(Some(Batch { revision, changes }));
            };
            first_violation.get_or_insert(violation);
        }
        let Some(violation) = first_violation else {
            return Ok(None);
        };
        let detail = format!(
            "the next change would violate the schema without one that is held back: {violation}. Undo or revert the \
             held change, publish a fix, or retry it"
        );
        Err(Rejection::RolloutRefused { detail })?
    }

    fn find_invalid_view(
        &self,
        view: &SnapshotView<'_>,
        path: &NamespacePath,
        rollout: &Rollout,
        batch: &BTreeSet<u64>,
    ) -> Result<Option<String>, ValidationError> {
        let is_governed = |it: &&NamespacePath| {
            governing_rollout(iter_ancestry(view.namespaces(), it)).is_some_and(|(owner, _)| owner.path == *path)
        };
        let descendants = inheriting_descendants(view, path)?;
        let paths = descendants.iter().map(|it| &it.path).filter(is_governed);
        let is_baking = rollout.attempt.as_ref().is_some_and(|it| it.is_for_everyone);
        let audiences = [Some(false), rollout.attempt.as_ref().map(|_| true)];
        for namespace in [path].into_iter().chain(paths) {
            for is_selected in audiences.into_iter().flatten() {
                let has = |it: &HeldChange| (is_selected || is_baking) && it.is_running();
                let (before, after) = (
                    rollout.held_values(has),
                    rollout.held_values(|it| batch.contains(&it.index) || has(it)),
                );
                if let Some(violation) = self.first_new_violation(view, namespace, Some(before), after)? {
                    return Ok(Some(format!("in {namespace}, {violation}")));
                }
            }
        }
        Ok(None)
    }

    /// Describes a violation that the view of `namespace` has with `after`, but neither with `before` nor when live.
    pub(crate) fn first_new_violation(
        &self,
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
        before: Option<HeldValues>,
        after: HeldValues,
    ) -> Result<Option<String>, ValidationError> {
        let active = self.active_schemas(view, namespace)?;
        let (schemas, layers) = (&active.schema_set, inheritance_layers(view.namespaces(), namespace));
        if schemas.is_property_only() {
            return Ok(None);
        }
        self.defer_if(true)?;
        let violations = |held| {
            let validate = || Ok(schemas.violations(ViewObject::new(self, view).load(layers.iter())?));
            view.with_held_values::<Result<_, ValidationError>>(held, validate)
        };
        let mut found = violations(Some(after))?;
        for held in [before, None] {
            if !found.is_empty() {
                let known = violations(held)?;
                found.retain(|it| {
                    !known
                        .iter()
                        .any(|known| (&known.pointer, &known.keyword) == (&it.pointer, &it.keyword))
                });
            }
        }
        self.mask_violations(view, &layers, schemas, &mut found)?;
        let first = found.first();
        Ok(first.map(|it| format!("{} {}", it.pointer, it.message).trim().to_owned()))
    }

    /// Returns the verdict on restoring the value that a direct write replaced.
    pub(super) fn validate_undo_of_write(
        &self,
        view: &SnapshotView<'_>,
        undo: &UndoWrite,
    ) -> Result<Option<Verdict>, ValidationError> {
        let previous = view.permanent_version(&undo.namespace, &undo.key, undo.version.saturating_sub(1))?;
        let value = previous.and_then(|version| version.value);
        let edit = Edit::single_value(&undo.key, value.as_ref());
        self.build_verdict(view, &undo.namespace, &edit, ValidationPurpose::Undo, &|_| false)
    }
}
