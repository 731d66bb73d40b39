//! Checks an edit against the schema rules that relate several keys ("relations"), in each view that applications can
//! get.
//!
//! A view is given by the [unsettled](confman_core::unsettled::Unsettled) changes that it omits. The *published* view
//! omits none, and the last good view all those of the ledger.
//!
//! For example, a schema requires `cert` if `tls` is true, and `cert` was set by a change that expires in an hour.
//! Setting `tls` to true is valid in the published view, but is refused because of the view after the expiry. Only
//! violations that the edit adds count. `docs/adr/0043-unsettled-changes.md` has a table of the views that each kind of
//! edit must pass.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::effect::{Edit, KeyEffect, ViewEffect};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{inheritance_chain, iter_lineage};
use confman_core::outcome::Rejection;
use confman_core::rollout::{Rollout, WithheldChange, governing_rollout};
use confman_core::schema::{MAX_VIOLATIONS, Violation};
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::{Unsettled, View, Withheld};
use confman_core::value::ConfigValue;
use confman_schema::SchemaSet;

use super::ValidationError;
use super::endings::DecidingKeys;
use super::served::{Comparison, ServedViews, Unpublished};

/// Keyword of the violation that names the unsettled change behind the other violations.
const UNSETTLED_CHANGE: &str = "unsettled-change";
const MAX_NAMED_KEYS: usize = 10;

/// How an edit reaches the readers of a rollout.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Delivery<'a> {
    /// Through the stages, whose views are validated when they start.
    #[default]
    Ordinary,
    /// Through the stages too, but ahead of the changes that are already in the rollout.
    Urgent,
    /// The edit is the activation of a standby change, and waits for no other change.
    Activation,
    /// The edit is the undo or expiry of this change, and reaches readers at once.
    Ending(&'a WithheldChange),
}

/// What a command is about to do with an edit. The default is an ordinary publish of all its keys.
#[derive(Clone, Copy, Default)]
pub(super) struct Intent<'a> {
    pub(super) delivery: Delivery<'a>,
    /// The keys that a request lists, and does not write.
    pub(super) unchanged: &'a [&'a ConfigKey],
    /// For an edit that waits for unfinished changes, the values beneath them. Approver rules compare with these,
    /// because the last good value may be one of those changes.
    pub(super) bases: &'a [(&'a ConfigKey, ConfigValue)],
    /// For a deploy, the published changes without which its `ConfigMap` can get it.
    pub(super) missing: &'a [Arc<Unsettled>],
}

impl<'a> Intent<'a> {
    pub(super) const fn ending(change: &'a WithheldChange) -> Self {
        Self {
            delivery: Delivery::Ending(change),
            unchanged: &[],
            bases: &[],
            missing: &[],
        }
    }

    pub(super) const fn is_ordinary(self) -> bool {
        matches!(self.delivery, Delivery::Ordinary)
    }

    /// Returns the part of `edit` to apply on top of the stored values. That is nothing for an undo or expiry, which is
    /// validated by leaving the ended change out of the view.
    pub(super) fn unpublished(self, namespace: &'a NamespacePath, edit: &Edit<'a>) -> Unpublished<'a> {
        match self.delivery {
            Delivery::Ending(_) => Unpublished::default(),
            Delivery::Ordinary | Delivery::Urgent | Delivery::Activation => {
                Unpublished::new(namespace, edit, self.unchanged)
            }
        }
    }
}

/// What the checks of all namespaces have found out about rollouts.
#[derive(Default)]
pub(super) struct RolloutFindings {
    /// The rollouts on whose state the result depends. The verdict is outdated if one of them changes before it is
    /// applied.
    pub(super) read: BTreeSet<NamespacePath>,
    /// The rollouts in which the edit is accepted, but would make a view invalid.
    ///
    /// The state machine acts on this in `node/core/src/apply/staging`. For an activation or an ending, it returns the
    /// rollout's running and paused changes to the queue. An urgent change does not start by itself if the conflict is
    /// in its own rollout, and also enters the ledger of an ancestor's rollout if the conflict is there.
    pub(super) conflicts: BTreeSet<NamespacePath>,
    /// True if the edit is invalid in a view other than the published one. This also refuses an exact undo, which may
    /// otherwise ignore most violations.
    pub(super) has_hidden_violation: bool,
}

/// Checks one edit in the views of one namespace.
pub(super) struct Relations<'r, 'a, V> {
    pub(super) views: &'r mut ServedViews<'a, V>,
    pub(super) findings: &'r mut RolloutFindings,
    pub(super) schemas: &'r SchemaSet,
    /// What the edit does to the namespace that is checked, which is `source` or one of its descendants.
    pub(super) effect: &'r ViewEffect,
    /// The namespace that is edited.
    pub(super) source: &'r NamespacePath,
    pub(super) edit: &'r Unpublished<'r>,
    pub(super) delivery: Delivery<'r>,
    /// See [`Intent::missing`].
    pub(super) missing: &'r [Arc<Unsettled>],
    /// The changes to omit for the last good view: those of the ledgers, and those that may end. `check` fills it in,
    /// and leaves it empty unless the edit is compared with that view.
    pub(super) beyond_last_good: Vec<Arc<Unsettled>>,
}

impl<V: Snapshot> Relations<'_, '_, V> {
    /// Returns the violations that refuse the edit, or `None` if nothing is unsettled and there is only the published
    /// view.
    ///
    /// It checks the published view, then the views after changes have ended, then `kept_violations`, and stops at the
    /// first that has violations. An edit that does not queue like an ordinary one is then checked in the views of each
    /// ledger. A deploy is checked last.
    pub(super) fn check(
        &mut self,
        compares_with_last_good: bool,
    ) -> Result<Option<Vec<Violation>>, ValidationError<V::Error>> {
        let effect = self.effect;
        let may_end = self.changes_that_may_end()?;
        let withheld = Withheld::by(effect.lineage().iter().rev());

        // A namespace's `ConfigMap`s follow its own rollout, even if its HTTP readers follow the rollout of an
        // ancestor.
        let own = iter_lineage(effect.lineage())
            .next()
            .and_then(|own| Some((own, own.active_rollout()?)));
        let mut ledgers = Vec::from_iter(own.filter(|(_, rollout)| !rollout.scope.has_readers()));
        ledgers.extend(governing_rollout(iter_lineage(effect.lineage())));
        ledgers.retain(|(_, rollout)| rollout.entries().next().is_some());
        if may_end.is_empty() && ledgers.is_empty() {
            return Ok(None);
        }

        if compares_with_last_good && effect.keys().any(|key| self.edit.writes(key.key())) {
            self.beyond_last_good = [withheld.changes(), may_end.as_slice()].concat();
        }
        let mut published = self.violations_without(&[])?;
        if published.is_empty() {
            published = self.violations_after_endings(&[], &may_end)?;
        } else {
            published.extend(self.blame(&[], may_end.iter().chain(withheld.changes()))?);
        }
        let mut found = if published.is_empty() {
            self.kept_violations()?
        } else {
            published
        };

        for (owner, rollout) in ledgers {
            // A descendant's rollout validates an inherited change when it starts to roll it out. A change that has
            // failed in a descendant is no reason to refuse an ancestor's edit.
            let is_own = !owner.path.is_below(self.source);
            found = match self.delivery {
                Delivery::Urgent if is_own && found.is_empty() => self.check_urgent(&owner.path, rollout, &withheld)?,
                // Applications get the rollout's views, and only people read the published one. So for an activation,
                // the result in the last good view replaces the violations found so far. They stand if the namespace is
                // projected, because a `ConfigMap` can then have the published view.
                Delivery::Activation
                    if found.is_empty() || !effect.lineage().first().is_some_and(|own| own.is_projected()) =>
                {
                    let last_good = self.check_at_once(&owner.path, rollout, &may_end)?;
                    // A descendant's rollout cannot refuse an activation that is valid so far. The call above is then
                    // needed only for what it records in `findings`.
                    if is_own || !found.is_empty() {
                        last_good
                    } else {
                        Vec::new()
                    }
                }
                Delivery::Ending(_) if found.is_empty() => self.check_at_once(&owner.path, rollout, &may_end)?,
                Delivery::Ordinary | Delivery::Urgent | Delivery::Activation | Delivery::Ending(_) => found,
            };
        }

        if found.is_empty() {
            self.check_deploy(&may_end)?;
        }
        Ok(Some(found))
    }

    /// Refuses a deploy that is invalid with the values that pods have, since any deploy can reach its `ConfigMap`
    /// without a stage.
    ///
    /// It must be valid without all the `missing` changes, and without only those that no pod has yet. The refusal
    /// lasts only until another change has settled, and quotes no value.
    fn check_deploy(&mut self, may_end: &[Arc<Unsettled>]) -> Result<(), ValidationError<V::Error>> {
        let missing = self.missing;
        let Some(oldest) = missing.first() else { return Ok(()) };
        let withheld: Vec<_> = missing.iter().map(|unsettled| &unsettled.change).collect();
        let mut unserved = withheld.clone();
        unserved.retain(|change| !(change.is_running() || change.is_paused() || change.is_activation()));
        for omitted in [withheld, unserved] {
            let mut violations = self.violations_without(&omitted)?;
            if violations.is_empty() {
                violations = self.violations_after_endings(&omitted, may_end)?;
            } else {
                violations.extend(self.blame(&omitted, missing.iter())?);
            }
            if !violations.is_empty() {
                let named = violations.into_iter().find(|found| found.keyword == UNSETTLED_CHANGE);
                let way_out = named.unwrap_or_else(|| name_needed(oldest)).message;
                let detail = format!("with the values that pods have, it violates the schema. It is {way_out}");
                return Err(ValidationError::Refused(Rejection::RolloutRefused { detail }));
            }
        }
        Ok(())
    }

    /// Lists the temporary changes of this view, and the unsettled changes whose end would let the edit through to it.
    ///
    /// An override in a descendant normally shields it from an ancestor's edit of that key. If the override is
    /// temporary or still in a rollout, it can vanish, and the descendant then inherits the edit. `unshielded` lists
    /// the changes behind such overrides.
    fn changes_that_may_end(&mut self) -> Result<Vec<Arc<Unsettled>>, ValidationError<V::Error>> {
        let providers: Vec<_> = self.effect.layers().map(|layer| &layer.path).collect();
        let mut changes = self.views.temporary_changes(&providers)?;
        changes.extend(self.effect.unshielded().iter().map(|(_, change)| Arc::clone(change)));
        let mut seen = BTreeSet::new();
        changes.retain(|unsettled| seen.insert(unsettled.change.index));
        Ok(changes)
    }

    /// Returns the keys on which the edit's new violations can depend, so that the end of a temporary change of other
    /// keys need not be tried.
    ///
    /// These are the edit's own keys if the schemas judge each key on its own, as `required` does. Any key can matter
    /// if they do not, or if the edit changes which namespaces the view inherits from (its providers).
    fn deciding_keys(&self) -> DecidingKeys {
        let stored_providers = inheritance_chain(iter_lineage(self.effect.lineage())).map(|provider| &provider.path);
        let keeps_providers = stored_providers.eq(self.effect.layers().map(|provider| &provider.path));
        if !(keeps_providers && self.schemas.has_independent_keys()) {
            return DecidingKeys::All;
        }
        let mut keys: BTreeSet<ConfigKey> = self.effect.keys().map(KeyEffect::key).cloned().collect();
        keys.extend(self.edit.keys().cloned());
        if let Delivery::Ending(ended) = self.delivery {
            keys.extend(ended.keys().cloned());
        }
        DecidingKeys::Only(keys)
    }

    /// Refuses an urgent change that is invalid without the failed changes. If it is invalid in another view of the
    /// rollout, this only records a conflict, so that the change waits.
    fn check_urgent(
        &mut self,
        path: &NamespacePath,
        rollout: &Rollout,
        withheld: &Withheld,
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        self.findings.read.insert(path.clone());
        let failed = withheld
            .changes()
            .iter()
            .filter(|unsettled| unsettled.change.has_failed());
        let omitted: Vec<_> = failed.clone().map(|unsettled| &unsettled.change).collect();
        let mut violations = self.violations_without(&omitted)?;
        if !violations.is_empty() {
            violations.extend(self.blame(&omitted, failed)?);
            return Ok(violations);
        }
        // In its own rollout, the urgent change starts a new attempt, and is served with the changes that then stay
        // running or paused. An ancestor's rollout goes on as it is, so all its views count.
        let overtaken = rollout.after_starting(&BTreeSet::new());
        let views = if path == self.source {
            let mut selected = overtaken.views();
            selected.retain(|omitted| !omitted.iter().any(|change| change.is_running() || change.is_paused()));
            selected
        } else {
            rollout.views()
        };
        self.note_conflicts(path, &views)?;
        Ok(Vec::new())
    }

    /// An activation, undo or expiry waits for no other change, so it must be valid in the last good view. If it is
    /// invalid only together with the running changes, those are withheld again.
    fn check_at_once(
        &mut self,
        path: &NamespacePath,
        rollout: &Rollout,
        may_end: &[Arc<Unsettled>],
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        if !rollout.changes.is_empty() {
            self.findings.read.insert(path.clone());
        }
        let served = rollout.served();
        let lacks_served = |omitted: &Vec<&WithheldChange>| {
            served
                .iter()
                .all(|index| omitted.iter().any(|change| change.index == *index))
        };
        // The `lasting` views are the last good one, with and without the active standby changes. The `running` views
        // have a change that can be returned to the queue.
        let (lasting, running): (Vec<_>, Vec<_>) = rollout.views().into_iter().partition(lacks_served);
        for omitted in lasting {
            let mut violations = self.violations_without(&omitted)?;
            if violations.is_empty() {
                violations = self.violations_after_endings(&omitted, may_end)?;
            } else {
                let entries: Vec<_> = rollout
                    .entries()
                    .map(|change| Arc::new(Unsettled::in_rollout(path, change)))
                    .collect();
                violations.extend(self.blame(&omitted, may_end.iter().chain(&entries))?);
            }
            if !violations.is_empty() {
                self.findings.has_hidden_violation = true;
                return Ok(violations);
            }
        }
        self.note_conflicts(path, &running)?;
        Ok(Vec::new())
    }

    /// Records a conflict if the edit is invalid in one of `views`. That refuses nothing; see
    /// `RolloutFindings::conflicts`.
    fn note_conflicts(
        &mut self,
        path: &NamespacePath,
        views: &[Vec<&WithheldChange>],
    ) -> Result<(), ValidationError<V::Error>> {
        for omitted in views {
            if !self.violations_without(omitted)?.is_empty() {
                self.findings.conflicts.insert(path.clone());
            }
        }
        Ok(())
    }

    /// Returns the violations of the first view that becomes invalid when some of `may_end` have ended.
    fn violations_after_endings(
        &mut self,
        omitted: &[&WithheldChange],
        may_end: &[Arc<Unsettled>],
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        // A temporary change was approved only for its duration. So only the views that would be served now can block
        // its end, and not those after other changes have ended.
        if matches!(self.delivery, Delivery::Ending(ended) if ended.is_temporary()) {
            return Ok(Vec::new());
        }
        for ended in self.deciding_keys().combinations(&Vec::from_iter(may_end)) {
            let without = ended
                .iter()
                .map(|unsettled| &unsettled.change)
                .chain(omitted.iter().copied());
            let mut violations = self.violations_without(&without.collect::<Vec<_>>())?;
            if !violations.is_empty() {
                self.findings.has_hidden_violation = true;
                violations.extend(ended.iter().map(|unsettled| name_needed(unsettled)));
                return Ok(violations);
            }
        }
        Ok(Vec::new())
    }

    /// Names the changes that make the view without `omitted` invalid, by their presence or by their absence.
    ///
    /// It tries sets of `suspects`, smallest first, putting back those that are omitted and omitting the others. The
    /// first set that makes the view valid is named. The result only explains violations that were found already, and
    /// may be empty.
    fn blame<'u>(
        &mut self,
        omitted: &[&WithheldChange],
        suspects: impl Iterator<Item = &'u Arc<Unsettled>>,
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        let mut seen = BTreeSet::new();
        let suspects: Vec<_> = suspects
            .filter(|suspect| suspect.change.keys().next().is_some() && seen.insert(suspect.change.index))
            .collect();
        let is_omitted = |suspect: &Unsettled| omitted.iter().any(|change| change.index == suspect.change.index);
        for blamed in self.deciding_keys().combinations(&suspects) {
            let mut toggled = omitted.to_vec();
            toggled.retain(|change| blamed.iter().all(|suspect| suspect.change.index != change.index));
            toggled.extend(
                blamed
                    .iter()
                    .filter(|suspect| !is_omitted(suspect))
                    .map(|suspect| &suspect.change),
            );
            let is_ended = |suspect: &&Arc<Unsettled>| matches!(self.delivery, Delivery::Ending(ended) if ended.index == suspect.change.index);
            if !blamed.iter().any(is_ended) && self.violations_without(&toggled)?.is_empty() {
                let name = |suspect: &Arc<Unsettled>| {
                    if is_omitted(suspect) {
                        name_needed(suspect)
                    } else {
                        name_conflicting(suspect)
                    }
                };
                return Ok(blamed.into_iter().map(name).collect());
            }
        }
        Ok(Vec::new())
    }

    /// Returns the violations that the edit takes over from an unsettled value, and would bring to the last good view.
    ///
    /// For example, a failed change has a value that a later schema forbids, and the edit repeats that value. This adds
    /// nothing to the published view, which has the violation already, but applications do not have it yet.
    fn kept_violations(&mut self) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        if self.beyond_last_good.is_empty() {
            return Ok(Vec::new());
        }
        let changes = self.beyond_last_good.clone();
        let last_good: Vec<_> = changes.iter().map(|unsettled| &unsettled.change).collect();
        let alone = self.compare(&last_good, &last_good)?;
        self.keep_new(alone, &[], &[last_good])
    }

    /// Returns the violations that the edit adds to the view without `omitted`.
    ///
    /// A violation of the edited view is left out in two cases. First, the same view has it before the edit. Second, if
    /// `beyond_last_good` is set, both of these baselines have it: the last good view, and the `delivered` view, which
    /// keeps the temporary values that applications have. The second case lets an edit return to values that
    /// applications already run with, even if those violate a schema that was bound later.
    fn violations_without(&mut self, omitted: &[&WithheldChange]) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        let added = self.compare(omitted, omitted)?;
        if added.is_empty() || self.beyond_last_good.is_empty() {
            return Ok(added);
        }
        let changes = self.beyond_last_good.clone();
        let last_good: Vec<_> = changes.iter().map(|unsettled| &unsettled.change).collect();
        // While applications have a temporary value, the violations beneath it excuse nothing.
        let withheld = Withheld::by(self.effect.lineage().iter().rev());
        let mut delivered: Vec<_> = withheld.changes().iter().map(|unsettled| &unsettled.change).collect();
        delivered.extend(omitted.iter().copied());
        self.keep_new(added, omitted, &[last_good, delivered])
    }

    /// Keeps those of `found` that the edited view without `omitted` has, and one of `baselines` does not. Each baseline
    /// lists the changes that it leaves out.
    fn keep_new(
        &mut self,
        mut found: Vec<Violation>,
        omitted: &[&WithheldChange],
        baselines: &[Vec<&WithheldChange>],
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        if found.is_empty() {
            return Ok(found);
        }
        let mut new = BTreeSet::new();
        for baseline in baselines {
            new.extend(self.compare(baseline, omitted)?);
        }
        // A truncated list may lack a violation that the other has, so report all that are new to a baseline.
        if found.len().max(new.len()) > MAX_VIOLATIONS {
            return Ok(Vec::from_iter(new));
        }
        found.retain(|violation| new.contains(violation));
        Ok(found)
    }

    /// Returns the violations that the edited view without `omitted` adds to the stored one without `omitted_before`.
    fn compare(
        &mut self,
        omitted_before: &[&WithheldChange],
        omitted: &[&WithheldChange],
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        let before = View {
            providers: inheritance_chain(iter_lineage(self.effect.lineage()))
                .map(|provider| &provider.path)
                .collect(),
            omitted: omitted_before.to_vec(),
        };
        let mut after = View {
            providers: self.effect.layers().map(|provider| &provider.path).collect(),
            omitted: omitted.to_vec(),
        };
        if let Delivery::Ending(ended) = self.delivery {
            after.omitted.push(ended);
        }
        let keys: Vec<&ConfigKey> = self.effect.keys().map(KeyEffect::key).collect();
        self.views.new_violations(
            self.schemas,
            &Comparison {
                before,
                after,
                edit: self.edit,
                keys: &keys,
            },
        )
    }
}

/// Says that the edit is invalid without `unsettled`, and which keys it could include instead.
fn name_needed(unsettled: &Unsettled) -> Violation {
    let keys = list_keys(&unsettled.change);
    remark(format!(
        "valid only together with an unsettled change; include its keys ({keys}), or settle it first: {unsettled}"
    ))
}

fn name_conflicting(unsettled: &Unsettled) -> Violation {
    let keys = list_keys(&unsettled.change);
    let id = unsettled.change.request_id.as_ref();
    let undo = id.map_or_default(|id| format!(", or run `kubectl confman undo {id}` first"));
    remark(format!(
        "invalid only beside an unsettled change; replace its keys ({keys}){undo}: {unsettled}"
    ))
}

fn list_keys(change: &WithheldChange) -> String {
    let keys: Vec<_> = change.keys().take(MAX_NAMED_KEYS).map(ConfigKey::as_str).collect();
    keys.join(", ")
}

fn remark(message: String) -> Violation {
    Violation {
        pointer: String::new(),
        keyword: UNSETTLED_CHANGE.to_owned(),
        message,
        choices: BTreeMap::new(),
    }
}
