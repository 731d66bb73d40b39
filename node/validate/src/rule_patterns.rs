//! Finds the patterns of approver rules that match a changed setting inside an object or a Spring file, such as `db.*`
//! for `url` in the object `db`. `confman_core` cannot, because it neither parses nor decrypts values.
//!
//! The leader therefore lists the matching patterns in the verdict, and the state machine requires the approvers of
//! those rules. For example, changing `db` from `{url: a, pool: 5}` to `{url: a, pool: 9}` matches `db.pool`, but not
//! `db.url`. A missed pattern lets a change skip an approver, so in doubt a pattern matches.
//!
//! `Effect::replacements` lists the origins before and after the edit, for the edited namespace and for its
//! descendants. A key with temporary or failed changes appears once more, with the older version that those changes
//! cover.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::effect::{Edit, Effect, ViewEffect, spring_may_merge};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::ConfigNamespace;
use confman_core::setting_name::Spellings;
use confman_core::snapshot::{Snapshot, lineage};
use confman_core::unsettled::{Cause, History, Withheld};
use confman_core::value::ConfigValue;
use confman_formats::spring::changed_property_names;
use confman_schema::Stopwatch;

use super::deadline::check_deadline;
use super::relations::Intent;
use super::{MAX_INLINE_KEYS, ValidationError, Validator};
use crate::baseline::replaced_values;
use crate::large_work;

/// Like [`Effect::may_match_rules_inside`], and also true if the published value is a temporary or failed scalar, and
/// the older value that it covers is an object or file.
fn may_match_inside<V: Snapshot>(state: &V, effect: &Effect) -> Result<bool, V::Error> {
    if effect.rule_patterns().is_empty() {
        return Ok(false);
    }
    // The first replacement of a key has its published version. A later one with another version is the covered value.
    let mut newest = BTreeMap::new();
    for change in effect.replacements() {
        let key = change.key();
        if let Some(origin) = change.before()
            && *newest.entry((key, &origin.namespace)).or_insert(origin.version) != origin.version
            && let Some(value) = History::new(state).value(&origin.namespace, key, origin.version)?
            && spring_may_merge(key, &value)
        {
            return Ok(true);
        }
    }
    effect.may_match_rules_inside(state, state.cluster()?.map_or(0, |cluster| cluster.version))
}

/// Lists the rollouts in which a failure would change the last good value of an edited key, and so outdate the patterns.
pub(super) fn rollouts_with_edited_keys<V: Snapshot>(
    state: &V,
    effect: &Effect,
) -> Result<BTreeSet<NamespacePath>, V::Error> {
    let own = effect.own_view();
    let withheld = Withheld::around(state, own.path())?;
    let mut paths = BTreeSet::new();
    for unsettled in withheld.changes() {
        let mut keys = unsettled.change.keys().chain(unsettled.change.bases.keys());
        if let Cause::Rollout(path) = &unsettled.cause
            && keys.any(|key| own.key(key).is_some())
        {
            paths.insert(path.clone());
        }
    }
    Ok(paths)
}

impl Validator {
    /// Returns whether the verdict on `edit` must list the patterns. Costs little where there are no rules.
    pub(super) fn may_match_rules_inside<V: Snapshot>(
        &self,
        state: &V,
        namespace: &NamespacePath,
        edit: &Edit<'_>,
        descendants: &[Arc<ConfigNamespace>],
    ) -> Result<bool, ValidationError<V::Error>> {
        let has_rules = |it: &Arc<ConfigNamespace>| !it.settings.governance.review_rules.approvers.is_empty();
        let mut above = namespace
            .self_and_ancestor_strs()
            .filter_map(|it| state.namespaces().get(it));
        if !above.any(has_rules) && !descendants.iter().any(has_rules) {
            return Ok(false);
        }
        let is_small = matches!(edit, Edit::Values(values) if values.len() <= MAX_INLINE_KEYS);
        self.defer_if(!is_small || !descendants.is_empty())?;
        match Effect::compute(state, &lineage(state.namespaces(), namespace), edit)? {
            Some(effect) => Ok(may_match_inside(state, &effect)?),
            None => Ok(false),
        }
    }

    /// Returns the patterns that match inside the values of `effect`, or `None` if none could.
    ///
    /// Each new value is compared with every value that it replaces, and the names of the settings that differ are
    /// matched in all spellings. `started` is when the validation began, for its limit of CPU time.
    pub(super) fn patterns_matched_inside<V: Snapshot>(
        &self,
        state: &V,
        effect: &Effect,
        edit: &Edit<'_>,
        intent: Intent<'_>,
        started: Stopwatch,
    ) -> Result<Option<BTreeSet<String>>, ValidationError<V::Error>> {
        if !may_match_inside(state, effect)? {
            return Ok(None);
        }
        self.defer_if(true)?;

        let new_values: BTreeMap<_, _> = edit.new_values().collect();
        let patterns = effect.rule_patterns().into_iter();
        let mut unmatched: Vec<_> = patterns.map(|it| (it, Spellings::of_pattern(it))).collect();
        let (mut matched, mut seen) = (BTreeSet::new(), BTreeSet::new());
        let mut history = History::new(state);

        for change in effect.replacements() {
            let (key, sides) = (change.key(), [change.before(), change.after()]);
            let [old_source, new_source] = sides.map(|side| side.map(|origin| &origin.namespace));
            // One comparison for each pair of namespaces is enough, since `replaced_values` finds the covered versions
            // itself.
            if !seen.insert((key, old_source, new_source)) {
                continue;
            }

            let new = match change.after() {
                // The edit's own value is not stored yet.
                Some(origin) if origin.is_new() => new_values.get(key).copied().cloned(),
                Some(origin) => history.value(&origin.namespace, key, origin.version)?,
                None => None,
            };
            let new = self.structured_value(new_source, key, new);

            // An override pins every setting that it has, and `final` locks every one, even where the value stays.
            let all = old_source != new_source || effect.is_governance();
            // A deploy that waits for unfinished changes is compared only with the file that it was merged into
            // (`bases`). Any other edit is compared with the published value and, as `replaced_values` decides, with
            // the last good one and the temporary ones that it ends.
            let old_values = match intent.bases.iter().find(|(listed, _)| *listed == key) {
                Some((_, base)) if old_source == new_source => vec![Some(base.clone())],
                Some(_) | None => replaced_values(&mut history, key, change.before(), intent)?,
            };

            for old in old_values {
                check_deadline(started)?;
                let old = self.structured_value(old_source, key, old);
                let (values, namespaces) = ([old.as_ref(), new.as_ref()], || effect.views().map(ViewEffect::path));
                let names = large_work::run_on(values.into_iter().flatten(), || {
                    changed_property_names(key, values, all, namespaces())
                });

                // A value has too many settings to list, so every rule applies.
                let Some(names) = names else {
                    matched.extend(unmatched.drain(..).map(|(text, _)| text.to_owned()));
                    continue;
                };
                for name in &names {
                    check_deadline(started)?;
                    let name = Spellings::of_name(name);
                    let found = unmatched.extract_if(.., |(_, pattern)| pattern.matches(&name));
                    matched.extend(found.map(|(text, _)| text.to_owned()));
                }
            }
        }

        Ok(Some(matched))
    }

    /// Returns `value` decrypted, if it can have settings inside.
    fn structured_value(
        &self,
        owner: Option<&NamespacePath>,
        key: &ConfigKey,
        value: Option<ConfigValue>,
    ) -> Option<ConfigValue> {
        let value = value.filter(|value| spring_may_merge(key, value))?;
        Some(self.host.decrypt_or_original(owner?, key, &value).into_owned())
    }
}
