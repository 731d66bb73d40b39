//! Builds the `Verdict` on an edit: the schema violations in every affected view, and the state that they were computed
//! from.
//!
//! The leader validates a command before it enters the log, and other commands may be applied in between. So the
//! verdict records what was read, and the state machine does not accept it if any of that has changed. A new check that
//! reads more state must record that too, in the `ReadSet`. Recording too much makes unrelated writes outdate each
//! other.
//!
//! A schema is *property-only* if none of its keywords relates several keys.

use std::sync::Arc;

use confman_core::effect::{self, Edit, Effect, MAX_DESCENDANTS, inheriting_descendants, spring_may_merge};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::ConfigNamespace;
use confman_core::schema::KeyRules;
use confman_core::snapshot::{Snapshot, lineage};
use confman_core::validation_error::TakesLong;
use confman_core::verdict::{OverrideImpact, ReadSet, ValidatedViews, Verdict};
use confman_schema::{NamespaceDocument, PinnedValidators, SchemaSet, Stopwatch};

use super::relations::Intent;
use super::rule_patterns::rollouts_with_edited_keys;
use super::view_schemas::ViewSchemas;
use super::violations::{ValidationPurpose, ViolationFinder};
use super::{MAX_INLINE_KEYS, MayRead, ValidationError, Validator};
use crate::large_work::InputMeter;

/// Maximum descendants that inline validation handles.
const MAX_INLINE_DESCENDANTS: usize = 8;

impl Validator {
    /// Returns the verdict on `edit` in `namespace`, or `None` if no schema or final key is involved.
    ///
    /// A simple edit takes a short path, whose verdict depends only on the revisions of the namespaces that bind a
    /// schema. Any other is checked in every view of its effect. `purpose` tells a write from an undo, and `intent`
    /// says how the edit passes a rollout. `may_read` decides which descendants the violations may name.
    pub(super) fn build_verdict<V: Snapshot>(
        &self,
        state: &V,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
        purpose: ValidationPurpose,
        intent: Intent<'_>,
        may_read: MayRead<'_>,
    ) -> Result<Option<Verdict>, ValidationError<V::Error>> {
        let descendants = inheriting_descendants(state, namespace)?;
        if descendants.len() > MAX_DESCENDANTS {
            Err(effect::too_many_descendants(namespace))?;
        }

        let active = self.active_schemas(state, namespace)?;
        let mut verdict = Verdict {
            namespaces: active.revisions.clone(),
            ..Verdict::default()
        };

        // A simple edit needs no effect: either no schema applies, or its value is valid whatever it replaces.
        if let Edit::Values(values) = edit
            && !self.depends_on_descendants(state, namespace, edit, &descendants)?
            && !self.may_match_rules_inside(state, namespace, edit, &descendants)?
        {
            let schema_set = &active.schema_set;
            if schema_set.is_empty() {
                return Ok(None);
            }
            if self.is_valid_from_any_state(schema_set, namespace, edit)? {
                let rules = values.iter().map(|(key, _)| (*key, schema_set.key_rules(key.as_str())));
                set_key_rules(&mut verdict, rules.collect());
                return Ok(Some(verdict));
            }
        }

        let is_small = matches!(edit, Edit::Values(values) if values.len() <= MAX_INLINE_KEYS);
        self.defer_if(!is_small || descendants.len() > MAX_INLINE_DESCENDANTS)?;

        // The lineage has only existing namespaces, so it begins with an ancestor if `namespace` is missing.
        let lineage = lineage(state.namespaces(), namespace);
        let effect = match lineage.first().filter(|nearest| nearest.path == *namespace) {
            Some(_) => Effect::compute(state, &lineage, edit)?,
            None => None,
        };
        let Some(effect) = effect else {
            // The namespace does not exist in this node's state yet. If it exists at apply time, the state machine
            // treats a verdict without its schemas as outdated.
            return Ok(None);
        };

        let schemas = ViewSchemas::new(self, state, &effect)?;
        if let Edit::Values(values) = edit {
            let rules = schemas.key_rules(values.iter().map(|(key, _)| *key));
            set_key_rules(&mut verdict, rules.collect());
        }

        let started = Stopwatch::start();
        let mut finder = ViolationFinder::new(self, state, edit, purpose);
        // Also check what applications get while a rollout withholds other changes, or after a temporary one has ended.
        finder.include_unsettled(effect.own_view(), edit, intent);
        let report = finder.run(&schemas, may_read)?;
        verdict.violations = report.violations;

        // The state machine does not parse values, so it takes these findings from the verdict (`reach`). They are
        // the descendants in which a final key overrides another spelling of a setting, and the patterns of
        // approver rules that match a setting inside an object or file. `None` means that the search was not
        // needed, and so read nothing. An empty set means that it found nothing, which holds only while the state
        // that it read is unchanged.
        let overridden = self.overridden_descendants(state, &effect, edit, started)?;
        let patterns = self.patterns_matched_inside(state, &effect, edit, intent, started)?;
        let mut rollouts = report.rollouts.read;
        if patterns.is_some() {
            rollouts.extend(rollouts_with_edited_keys(state, &effect)?);
        }
        let read_set = ReadSet {
            cross_key_schemas: schemas.cross_key_owners.iter().copied().cloned().collect(),
            all_descendants: overridden.is_some(),
            approver_rules: patterns.is_some(),
            rollouts,
        };

        verdict.views = Some(Box::new(ValidatedViews {
            fingerprint: effect.fingerprint(state, &read_set)?,
            read: read_set,
            reach: OverrideImpact {
                overridden: overridden.unwrap_or_default(),
                merged: self.merged_descendants(state, &effect, edit, started)?,
                patterns: patterns.unwrap_or_default(),
            },
            forbids_undo: report.forbids_undo,
            conflicts: report.rollouts.conflicts,
        }));

        Ok(Some(verdict))
    }

    /// Returns `true` if a descendant binds a schema, or if a descendant's values may be overridden by a final key or
    /// merged with a changed value.
    fn depends_on_descendants<V: Snapshot>(
        &self,
        state: &V,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
        descendants: &[Arc<ConfigNamespace>],
    ) -> Result<bool, ValidationError<V::Error>> {
        if descendants.is_empty() {
            return Ok(false);
        }
        if descendants.iter().any(|it| it.settings.governance.schema.is_some()) {
            return Ok(true);
        }
        let Edit::Values(values) = edit else { return Ok(true) };
        self.defer_if(values.len() > MAX_INLINE_KEYS)?;
        for &(key, new) in values {
            let old = state.get_live_version(namespace, key)?.and_then(|live| live.value);
            if old.iter().chain(new).any(|value| spring_may_merge(key, value))
                || state
                    .described_entry(namespace, key)?
                    .is_some_and(|it| it.meta.is_final)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns `true` if `edit` writes one value that is valid whatever it replaces. Concurrent writers of that key
    /// then do not invalidate each other's verdicts.
    fn is_valid_from_any_state(
        &self,
        schema_set: &SchemaSet,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
    ) -> Result<bool, TakesLong> {
        // Edits without a value do not qualify: besides a deletion, that may be a rollback to a version that this node
        // has not applied yet.
        let Edit::Values(values) = edit else { return Ok(false) };
        let ([(key, Some(value))], true) = (values.as_slice(), schema_set.is_property_only()) else {
            return Ok(false);
        };
        let mut meter = InputMeter::default();
        let mut after = NamespaceDocument::default();
        after.replace(key, Some(self.schema_value(namespace, key, value, &mut meter)?));
        let mut pinned = PinnedValidators::new(self.limits.pinned_schema_bytes);
        if self.is_inline {
            // Otherwise each validator is used only once, and may be evicted for the next.
            self.pin_validators(&mut pinned, schema_set)?;
        }
        self.defer_if_slow(schema_set, &after)?;
        Ok(schema_set.is_valid_for_any_previous(&after, key))
    }
}

/// Records what the schemas say about each edited key, such as that it is encrypted. A single key uses `rules`, and a
/// change set `key_rules`. `Verdict::rules_for` reads both.
fn set_key_rules(verdict: &mut Verdict, mut rules: Vec<(&ConfigKey, KeyRules)>) {
    if rules.len() == 1 {
        verdict.rules = rules.pop().map_or_default(|(_, rules)| rules);
        return;
    }
    let marked = rules.into_iter().filter(|(_, rules)| *rules != KeyRules::default());
    verdict.key_rules = marked.map(|(key, rules)| (key.clone(), rules)).collect();
}
