//! Validates the views that a rollout would serve. Each change was valid with all those before it, but a view may lack
//! some of them.
//!
//! For example, one change adds `cert`, and a later one turns on `tls`, which the schema allows only with `cert`. If
//! the first has failed, starting the second would serve `tls` alone. The leader therefore attaches a `Batch` to each
//! command that starts or withdraws changes: the log indexes of those that it found valid together. `relations.rs`
//! defines the terms, and checks a change when it is published.
//!
//! A view is given by the changes that it omits, and the last good view omits all. Nothing here alters the rollout:
//! `after_starting` and `after_aborting` return a copy as it would be. A `Batch` has the rollout's revision, so that
//! the state machine can tell whether it is outdated.

use std::collections::BTreeSet;

use confman_core::deploy::written_together;
use confman_core::effect::{Edit, inheriting_descendants};
use confman_core::folder_owner::refuse_partial_handover;
use confman_core::ids::NamespacePath;
use confman_core::namespace::iter_lineage;
use confman_core::outcome::Rejection;
use confman_core::proposal::{DecideRollout, RolloutDecision, UndoWrite};
use confman_core::rollout::{Batch, Choice, EarlierValues, Rollout, WithheldChange, governing_rollout};
use confman_core::rollout_settings::RolloutScope;
use confman_core::schema::Violation;
use confman_core::snapshot::{RolloutSnapshot, Snapshot, inheritance_layers, iter_ancestry, lineage};
use confman_core::unsettled::{History, Unsettled, View, Withheld};
use confman_core::verdict::Verdict;

use super::endings::DecidingKeys;
use super::relations::Intent;
use super::served::{Comparison, ServedViews, Unpublished};
use super::view_object::ViewObject;
use super::violations::ValidationPurpose;
use super::{ValidationError, Validator};

/// The most changes that a refusal names.
const MAX_NAMED_CHANGES: usize = 5;

impl Validator {
    /// Returns the changes that a promotion may start, or that may keep running after an abort.
    pub(super) fn validate_decision<V: RolloutSnapshot>(
        &self,
        view: &V,
        command: &DecideRollout,
    ) -> Result<Option<Batch>, ValidationError<V::Error>> {
        let (path, named) = (&command.namespace, command.request_id.as_ref());
        let Some(rollout) = view.stored_rollout(path)? else {
            return Ok(None);
        };
        let is_running = named.is_none_or(|id| rollout.find(id).is_some_and(WithheldChange::is_running));
        match command.decision {
            // Promoting the running attempt starts no further change, but may end the bake.
            RolloutDecision::Promote { .. } if rollout.attempt.is_some() && is_running => {
                self.validate_end_of_bake(view, path)
            }
            // Otherwise it starts queued or failed changes. With `is_manual`, those include a change that no stage can
            // test because a temporary value hides it.
            RolloutDecision::Promote { is_retry, .. } => self.choose_batch(
                view,
                path,
                Choice {
                    is_retry,
                    is_manual: true,
                    named,
                },
            ),

            RolloutDecision::Abort => self.validate_withdrawal(view, path, &rollout.changes_to_abort(named)),
        }
    }

    /// Checks the baking changes without those whose values a temporary change hides from readers.
    ///
    /// Returns the changes that may keep running, which are none if their view is invalid. `None` if there is nothing
    /// to check.
    pub(super) fn validate_end_of_bake<V: RolloutSnapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
    ) -> Result<Option<Batch>, ValidationError<V::Error>> {
        let Some(rollout) = view.stored_rollout(path)? else {
            return Ok(None);
        };
        let is_baking = rollout.attempt.as_ref().is_some_and(|attempt| attempt.stage.is_none());
        let hidden = rollout.hidden(path);
        // If no served change remains, readers get only the last good view and the activations, which were validated in
        // that view.
        if !is_baking || hidden.is_empty() || rollout.after_aborting(&hidden).served().is_empty() {
            return Ok(None);
        }
        self.validate_withdrawal(view, path, &hidden)
    }

    /// Returns the changes that may keep running once `withdrawn` have failed.
    ///
    /// These are all the remaining served changes, or none if one of their views would be invalid. `withdrawn` has log
    /// indexes. The result is `None` only if `path` has no rollout.
    pub(super) fn validate_withdrawal<V: RolloutSnapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        withdrawn: &BTreeSet<u64>,
    ) -> Result<Option<Batch>, ValidationError<V::Error>> {
        let Some(rollout) = view.stored_rollout(path)? else {
            return Ok(None);
        };
        let next = rollout.after_aborting(withdrawn);
        let mut changes = next.served();
        // No new view arises if nothing stays served, or if none of the withdrawn changes was served.
        let is_unaffected = changes.is_empty() || changes == rollout.served();
        // Nothing may stop an abort or a failure, so what cannot be validated counts as invalid. Only two errors are
        // passed on: `TakesLong`, after which the caller repeats the call, and a failure to read the state.
        match (!is_unaffected).then(|| self.find_invalid_view(view, path, &next)) {
            None | Some(Ok(None)) => {}
            Some(Err(error @ (ValidationError::TakesLong | ValidationError::State(_)))) => return Err(error),
            Some(Ok(Some(_)) | Err(_)) => changes.clear(),
        }
        Ok(Some(Batch {
            revision: rollout.revision,
            changes,
        }))
    }

    /// Chooses the first batch that could start in the rollout of `path` and leaves every served view valid. Returns
    /// `None` if none could start; the state machine then says why.
    ///
    /// `batches_for` lists the candidates, best first. `choice` narrows them for a reviewer's command, and its default
    /// is the operator's automatic start. If every candidate is invalid, the command is refused with the first
    /// violation.
    pub(super) fn choose_batch<V: RolloutSnapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        choice: Choice<'_>,
    ) -> Result<Option<Batch>, ValidationError<V::Error>> {
        let (lineage, mut first_violation) = (lineage(view.namespaces(), path), None);
        let Some(rollout) = view.stored_rollout(path)? else {
            return Ok(None);
        };
        let batches = rollout.batches_for(iter_lineage(&lineage), choice).into_iter();
        for changes in batches.filter(|it| rollout.can_start(it)) {
            let mut violation = if rollout.has_only_undos(&changes) {
                self.find_view_broken_by_undos(view, path, &rollout, &changes)?
            } else {
                self.find_invalid_view(view, path, &rollout.after_starting(&changes))?
            };
            if violation.is_none() {
                violation = self.check_retry(view, path, &rollout, &changes)?;
            }
            let Some(violation) = violation else {
                let revision = rollout.revision;
                return Ok(Some(Batch { revision, changes }));
            };
            first_violation.get_or_insert(violation);
        }
        let Some(violation) = first_violation else {
            return Ok(None);
        };
        let detail = format!("the next change would violate the schema: {violation}");
        Err(Rejection::RolloutRefused { detail })?
    }

    /// Describes a violation that retrying a failed change in `batch` would add, for example under a schema that was
    /// bound after it failed.
    ///
    /// It also rejects the retry of a Consul folder's handover that would no longer be complete (see
    /// `confman_core::folder_owner`).
    fn check_retry<V: Snapshot>(
        &self,
        state: &V,
        path: &NamespacePath,
        rollout: &Rollout,
        batch: &BTreeSet<u64>,
    ) -> Result<Option<String>, ValidationError<V::Error>> {
        let started: Vec<_> = rollout
            .entries()
            .filter(|change| batch.contains(&change.index))
            .collect();
        let mut retried = started.clone();
        retried.retain(|change| change.has_failed() && !change.is_activation());
        if retried.is_empty() || rollout.scope == RolloutScope::Watch {
            return Ok(None);
        }

        for change in retried {
            if let Some(refusal) = refuse_partial_handover(state, change)? {
                Err(refusal)?;
            }
        }

        let served = rollout.after_starting(batch).served();
        let withheld: Vec<_> = rollout
            .entries()
            .filter(|change| !served.contains(&change.index))
            .collect();

        let mut views = ServedViews::new(self, state);
        for namespace in governed_namespaces(state, path)? {
            let schemas = &self.active_schemas(state, &namespace)?.schema_set;
            if schemas.is_empty() {
                continue;
            }

            let layers = inheritance_layers(state.namespaces(), &namespace);
            // Compare the view that omits the batch with the one that has it. Both omit what stays withheld.
            let before = [withheld.as_slice(), started.as_slice()].concat();
            let mut found = views.added_violations(schemas, &layers, &before, &withheld)?;
            self.mask_violations(state, &layers, schemas, &mut found)?;
            if let Some(first) = found.first() {
                let problem = describe(first);
                return Ok(Some(format!(
                    "in {namespace}, {problem}. Publish a fix, or revert the failed change"
                )));
            }
        }
        Ok(None)
    }

    /// Describes a violation in a view that the rollout of `path` could serve in the state `next`, and that its last good
    /// view does not have.
    fn find_invalid_view<V: Snapshot>(
        &self,
        state: &V,
        path: &NamespacePath,
        next: &Rollout,
    ) -> Result<Option<String>, ValidationError<V::Error>> {
        // A watch withholds nothing, so readers get only the published view.
        if next.scope == RolloutScope::Watch {
            return Ok(None);
        }

        let mut views = ServedViews::new(self, state);
        for namespace in governed_namespaces(state, path)? {
            let schemas = &self.active_schemas(state, &namespace)?.schema_set;
            // If no keyword relates keys, leaving out one change cannot make another invalid.
            if schemas.is_property_only() {
                continue;
            }

            let layers = inheritance_layers(state.namespaces(), &namespace);
            let providers: Vec<_> = layers.iter().collect();
            let temporary = views.temporary_changes(&providers)?;
            // What an ancestor has not accepted can still fail there, and is then taken from this rollout's readers too.
            let above = Withheld::by(lineage(state.namespaces(), path).iter().skip(1).rev());
            let may_fail = above.changes().iter().filter(|unsettled| {
                unsettled.change.is_running() && next.entries().all(|own| own.index != unsettled.change.index)
            });
            let may_end: Vec<_> = temporary.iter().chain(may_fail).collect();

            // If each violation depends on one key, only the keys in which the views differ matter. `combinations` then
            // skips the endings that touch none of them.
            let deciding = if schemas.has_independent_keys() {
                DecidingKeys::Only(views.staged_keys(next, &providers, &temporary)?)
            } else {
                DecidingKeys::All
            };

            // This returns what the view without `omitted` adds to the last good view, when both also lack the `ended`
            // changes.
            let mut violations_without = |omitted: &[&WithheldChange], ended: &[&WithheldChange]| {
                let view_without = |omitted| View {
                    providers: providers.clone(),
                    omitted,
                };
                let comparison = Comparison {
                    before: view_without(next.entries().chain(ended.iter().copied()).collect()),
                    after: view_without([omitted, ended].concat()),
                    edit: &Unpublished::default(),
                    keys: &[],
                };
                views.new_violations(schemas, &comparison)
            };

            // These are the violations of the published view without its temporary values. Such a violation is older
            // than its schema, and does not hold up the rollout.
            let known = violations_without(
                &[],
                &temporary.iter().map(|unsettled| &unsettled.change).collect::<Vec<_>>(),
            )?;

            // Check each view as it is now, and after each set of changes has ended. The first view is the last good
            // one, with which the others are compared.
            let next_views = next.views();
            for ended in std::iter::once(Vec::new()).chain(deciding.combinations(&may_end)) {
                let ended_changes: Vec<_> = ended.iter().map(|unsettled| &unsettled.change).collect();
                for omitted in next_views.iter().skip(1) {
                    let mut found = violations_without(omitted, &ended_changes)?;
                    remove_known(&mut found, &known);
                    self.mask_violations(state, &layers, schemas, &mut found)?;
                    let Some(first) = found.first() else { continue };

                    let withheld = omitted.iter().filter(|change| change.keys().next().is_some());
                    let withheld = withheld.map(|change| Unsettled::in_rollout(path, change).to_string());
                    let others: Vec<_> = withheld
                        .chain(may_end.iter().map(ToString::to_string))
                        .take(MAX_NAMED_CHANGES)
                        .collect();
                    return Ok(Some(format!(
                        "in {namespace}, {}. Publish a fix, or settle another change first: {}",
                        describe(first),
                        others.join(". Also, ")
                    )));
                }
            }
        }
        Ok(None)
    }

    /// Like `find_invalid_view`, for a batch of only undos. It compares the values of the readers outside and inside
    /// the current stage, with and without `batch`.
    fn find_view_broken_by_undos<V: RolloutSnapshot>(
        &self,
        view: &V,
        path: &NamespacePath,
        rollout: &Rollout,
        batch: &BTreeSet<u64>,
    ) -> Result<Option<String>, ValidationError<V::Error>> {
        let is_baking = rollout.attempt.as_ref().is_some_and(|it| it.is_for_everyone);
        // `false` stands for the readers outside the current stage, and `true` for those in it, who exist only during
        // an attempt. `earlier_values` takes the changes that a reader has, and returns the earlier versions that it
        // sees in place of the others.
        let audiences = [Some(false), rollout.attempt.as_ref().map(|_| true)];
        for namespace in &governed_namespaces(view, path)? {
            for is_selected in audiences.into_iter().flatten() {
                let has = |it: &WithheldChange| (is_selected || is_baking) && it.is_running();
                let (before, after) = (
                    rollout.earlier_values(has),
                    rollout.earlier_values(|it| batch.contains(&it.index) || has(it)),
                );
                if let Some(violation) = self.first_new_violation(view, namespace, before, after)? {
                    return Ok(Some(format!(
                        "in {namespace}, {violation}. Undo or revert the withheld change, publish a fix, or retry it"
                    )));
                }
            }
        }
        Ok(None)
    }

    /// Describes a violation that the view of `namespace` has with `after`, but neither with `before` nor when live.
    fn first_new_violation<V: RolloutSnapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
        before: EarlierValues,
        after: EarlierValues,
    ) -> Result<Option<String>, ValidationError<V::Error>> {
        let active = self.active_schemas(view, namespace)?;
        let (schemas, layers) = (&active.schema_set, inheritance_layers(view.namespaces(), namespace));
        if schemas.is_property_only() {
            return Ok(None);
        }
        self.defer_if(true)?;
        let violations = |earlier| {
            let validate = || Ok(schemas.violations(ViewObject::new(self, view).load(layers.iter())?));
            view.with_earlier_values::<Result<_, ValidationError<V::Error>>>(earlier, validate)
        };
        let mut found = violations(Some(after))?;
        for earlier in [Some(before), None] {
            if !found.is_empty() {
                remove_known(&mut found, &violations(earlier)?);
            }
        }
        self.mask_violations(view, &layers, schemas, &mut found)?;
        Ok(found.first().map(describe))
    }

    /// Returns the verdict on restoring the value that a direct write replaced.
    pub(super) fn validate_undo_of_write<V: Snapshot>(
        &self,
        view: &V,
        undo: &UndoWrite,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        match view.version(&undo.namespace, &undo.key, undo.version)? {
            Some(written) => self.validate_end_of_write(view, &written_together(view, &written)?),
            None => Ok(None),
        }
    }

    /// Returns the verdict on undoing the direct write or deploy `ended`, whose `versions` has each key's version from
    /// before that write. The violations name no descendant.
    pub(super) fn validate_end_of_write<V: Snapshot>(
        &self,
        view: &V,
        ended: &WithheldChange,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        let namespace = &ended.namespace;
        let mut history = History::new(view);
        let mut values = Vec::new();
        for (key, base) in &ended.versions {
            let restored = view.version(namespace, key, history.restored(namespace, key, *base)?.number)?;
            values.push(restored.and_then(|version| version.value));
        }
        let edit = Edit::Values(ended.versions.keys().zip(values.iter().map(Option::as_ref)).collect());
        self.build_verdict(
            view,
            namespace,
            &edit,
            ValidationPurpose::Undo,
            Intent::ending(ended),
            &|_| false,
        )
    }
}

/// Lists `path` and the descendants whose readers its rollout serves.
fn governed_namespaces<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
) -> Result<Vec<NamespacePath>, ValidationError<V::Error>> {
    let mut governed = vec![path.clone()];
    for descendant in inheriting_descendants(view, path)? {
        let governing = governing_rollout(iter_ancestry(view.namespaces(), &descendant.path));
        governed.extend(
            governing
                .filter(|(owner, _)| owner.path == *path)
                .map(|_| descendant.path.clone()),
        );
    }
    Ok(governed)
}

fn remove_known(found: &mut Vec<Violation>, known: &[Violation]) {
    found.retain(|new| {
        !known
            .iter()
            .any(|old| old.pointer == new.pointer && old.keyword == new.keyword)
    });
}

fn describe(violation: &Violation) -> String {
    format!("{} {}", violation.pointer, violation.message).trim().to_owned()
}
