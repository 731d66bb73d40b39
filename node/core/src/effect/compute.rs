//! Computes an [`Effect`]: what an edit of one namespace changes in its effective view, and in those of its
//! descendants. Each key is resolved from the root down, once with the stored values (`before`) and once with the edit
//! (`after`).
//!
//! A namespace's own value of a key *overrides* the one that it inherits, unless an ancestor has marked the key
//! `final`: then the ancestor's value wins. If `/shop` has `limit: 10` and `/shop/eu` has `limit: 5`, then `/shop/eu`
//! reads 5, or 10 if the key is final in `/shop`.
//!
//! An override thus *shields* `/shop/eu` from an edit of `limit` in `/shop`. The shield has a *gap* if the override can
//! still go away, because the change that created it is [unsettled](crate::unsettled::Unsettled). The edit then counts
//! as reaching `/shop/eu`, whose schema and approvers must accept it now.
//!
//! If `limit` is temporarily 20 with 10 beneath, a permanent 20 is a change, although `before` and `after` have equal
//! values. `differs_beneath` records that.
//!
//! The parameter `view` is always the node's stored state, whereas a `ViewEffect` describes one effective view.
//! `Effect::own` is that of the edited namespace, and its `base_keys` has a `KeyEffect` for each edited key, in key
//! order. An `index` is a position in that list. Descendants share the list, and keep in `overrides` the entries that
//! differ for them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::shields::Shields;
use super::{Edit, Effect, EffectiveValue, KeyEffect, Origin, ViewEffect, spring_may_merge};
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, effective_workflow, inheritance_chain, iter_lineage, schema_lineage};
use crate::state::StateView;
use crate::unsettled::Unsettled;
use crate::value::ConfigValue;
use crate::verdict::OverrideImpact;

/// The cost model for `load_stored_values`: listing this many keys costs about one lookup, and starting a listing costs
/// about this many lookups.
const LISTED_KEYS_PER_LOOKUP: usize = 8;

/// The descendants of `path` that inherit its values, in path order, so parents come before their children.
pub fn inheriting_descendants<V: StateView>(
    view: &V,
    path: &NamespacePath,
) -> Result<Vec<Arc<ConfigNamespace>>, V::Error> {
    Ok(Descendants::of(view, path)?.inheriting)
}

/// The namespaces below a path.
pub(crate) struct Descendants {
    /// See [`inheriting_descendants`].
    pub(crate) inheriting: Vec<Arc<ConfigNamespace>>,
    /// The topmost ones with `inherit: false`. Their subtrees have all the others.
    pub(crate) isolated: Vec<NamespacePath>,
}

impl Descendants {
    pub(crate) fn of<V: StateView>(view: &V, path: &NamespacePath) -> Result<Self, V::Error> {
        let mut inheriting = view.namespaces_below(path)?;
        let mut isolated = BTreeSet::<NamespacePath>::new();
        inheriting.retain(|it| {
            if !isolated.is_empty() && it.path.self_and_ancestor_strs().any(|above| isolated.contains(above)) {
                return false;
            }
            if !it.settings.governance.inherit {
                isolated.insert(it.path.clone());
            }
            it.settings.governance.inherit
        });
        Ok(Self {
            inheriting,
            isolated: isolated.into_iter().collect(),
        })
    }
}

impl Effect {
    /// Computes the effect of `edit` on the first namespace of `lineage` (nearest first) and its descendants. Returns
    /// `None` for an empty lineage.
    pub fn compute<V: StateView>(
        view: &V,
        lineage: &[Arc<ConfigNamespace>],
        edit: &Edit<'_>,
    ) -> Result<Option<Self>, V::Error> {
        Self::compute_for_request(view, lineage, edit, &BTreeSet::new())
    }

    /// Like `compute`, for a request that writes a new version of each of the keys in `written`, even with the published
    /// value. That is a change for the readers from whom the published value is withheld.
    pub(crate) fn compute_for_request<V: StateView>(
        view: &V,
        lineage: &[Arc<ConfigNamespace>],
        edit: &Edit<'_>,
        written: &BTreeSet<&ConfigKey>,
    ) -> Result<Option<Self>, V::Error> {
        let Some((namespace, ancestors)) = lineage.split_first() else {
            return Ok(None);
        };
        // `true` includes inherited values, which only the rules before cluster version 3 leave out.
        let (mut effect, becomes_final) = compute_own_effect(view, namespace, ancestors, edit, true)?;
        // A new namespace has no keys, so the views of its descendants do not change.
        if !matches!(edit, Edit::Create) {
            // `Shields` looks up unsettled changes. It is `None` before cluster version 5, where only published values
            // count.
            let mut shields = Shields::new(view, &namespace.path)?;
            if let Some(shields) = &mut shields {
                // This sets `differs_beneath` in `base_keys`, so it must run before the descendants share that list.
                shields.look_beneath(&mut effect, written)?;
            }
            effect.add_descendants(view, &becomes_final, shields.as_mut())?;
            if view.has(Feature::MergedKeys)? {
                effect.add_precedence_changes(view)?;
            }
            effect.merged_keys = effect.find_merged_keys(view, edit)?;
            if let Some(shields) = shields {
                // The leader tests for a Spring merge only with the published override. Where that is temporary or has
                // failed, this assumes a merge. It needs `merged_keys`, and the overrides that `find_gaps` has seen.
                shields.add_merged_descendants(&mut effect);
            }
        }
        Ok(Some(effect))
    }

    /// Like `compute`, but ignores descendants. If `inherits_values` is false, the view has only the namespace's own
    /// keys, which is what schemas validate before cluster version 3.
    pub fn compute_own_view<V: StateView>(
        view: &V,
        lineage: &[Arc<ConfigNamespace>],
        edit: &Edit<'_>,
        inherits_values: bool,
    ) -> Result<Option<Self>, V::Error> {
        let Some((namespace, ancestors)) = lineage.split_first() else {
            return Ok(None);
        };
        Ok(Some(
            compute_own_effect(view, namespace, ancestors, edit, inherits_values)?.0,
        ))
    }

    /// Lists the edited keys that a descendant overrides, and whose old or new value is an object or file.
    ///
    /// Spring merges such a value with the override, so the edit may reach the descendant all the same: a new setting
    /// in the `application.yml` of `/shop` also applies in `/shop/eu`, although that has its own file.
    fn find_merged_keys<V: StateView>(&self, view: &V, edit: &Edit<'_>) -> Result<Vec<ConfigKey>, V::Error> {
        let overridden = self.descendants.iter().flat_map(|it| it.overrides.keys());
        let overridden: BTreeSet<usize> = overridden.copied().collect();
        // A governance edit, such as one of `final` or `inherit`, writes no value.
        if overridden.is_empty() || self.is_governance {
            return Ok(Vec::new());
        }
        let new_values: BTreeMap<_, _> = edit.new_values().collect();
        let mut merged = Vec::new();
        for change in overridden.into_iter().filter_map(|index| self.own.base_keys.get(index)) {
            let mut is_merged = new_values
                .get(&change.key)
                .is_some_and(|new| spring_may_merge(&change.key, new));
            // Load the old value only if the new one has not decided it, and the edited namespace itself stored it.
            if let Some(old) = change
                .before()
                .filter(|it| !is_merged && it.namespace == *self.own.path())
            {
                let old = view.version(&old.namespace, &change.key, old.version)?;
                is_merged = old
                    .and_then(|it| it.value)
                    .is_some_and(|old| spring_may_merge(&change.key, &old));
            }
            merged.extend(is_merged.then(|| change.key.clone()));
        }
        Ok(merged)
    }

    /// Adds a `ViewEffect` for each inheriting descendant, parents first.
    ///
    /// A descendant starts with its parent's result. Each edited key for which it has a value of its own then goes one
    /// of two ways. If that override has a gap, it is ignored, and the key is listed in `unshielded`. Otherwise it is
    /// resolved against the parent's value, and the result goes into `overrides`.
    ///
    /// `becomes_final` has the keys that start to win over overrides. A descendant that loses its value to one of them
    /// is added to `override_impact.overridden`, which makes the edit need an admin's approval. `shields` is `None`
    /// before cluster version 5, where no override has a gap.
    fn add_descendants<V: StateView>(
        &mut self,
        view: &V,
        becomes_final: &BTreeSet<usize>,
        mut shields: Option<&mut Shields<'_, V>>,
    ) -> Result<(), V::Error> {
        let Descendants {
            inheriting: namespaces,
            isolated,
        } = Descendants::of(view, self.own.path())?;
        self.isolated = isolated;
        if namespaces.is_empty() {
            return Ok(());
        }

        let keys: Vec<&ConfigKey> = self.own.base_keys.iter().map(KeyEffect::key).collect();
        let holders = view.key_holders_below(self.own.path(), &keys);
        let mut parents = ParentFinder::default();
        self.descendants.reserve_exact(namespaces.len());
        for (position, namespace) in namespaces.iter().enumerate() {
            // The parent is the nearest ancestor among the descendants so far, or else the edited namespace.
            let parent = parents.visit(&namespace.path, position);
            let parent = parent.and_then(|it| self.descendants.get(it)).unwrap_or(&self.own);

            let mut overrides = Arc::clone(&parent.overrides);
            // Each pair is a key whose override is ignored, and an unsettled change whose end could take it away.
            let mut unshielded = parent.unshielded.clone();
            if let Some(shields) = &mut shields {
                // An override that the descendant has deleted by an unsettled change can come back. The loop below sees
                // only live values, but a key that becomes final defeats this one too.
                let final_keys = becomes_final.iter().filter_map(|index| keys.get(*index).copied());
                if shields.has_returning_override(&namespace.path, final_keys)? {
                    self.override_impact.overridden.insert(namespace.path.clone());
                }
            }

            let own_values = holders
                .may_include(&namespace.path)
                .then(|| load_stored_values(view, &namespace.path, &keys));
            for (index, own_value) in own_values.transpose()?.unwrap_or_default() {
                if becomes_final.contains(&index) {
                    self.override_impact.overridden.insert(namespace.path.clone());
                }
                // What the edit does to this key in the parent's effective view. `base_keys` has every index.
                if let Some(in_parent) = parent.overrides.get(&index).or(parent.base_keys.get(index)) {
                    // `find_gaps` lists the unsettled changes without which the override would not win: those that gave
                    // this descendant its value, or one that flipped `final` in the edited namespace. It lists none if
                    // the edit leaves the key as it is in the parent, or the key is final there before or after.
                    let gaps = shields
                        .as_mut()
                        .map(|shields| shields.find_gaps(&namespace.path, in_parent));
                    let gaps = gaps.transpose()?.unwrap_or_default();
                    // Ignore the override, so that this descendant gets the edit as its parent does.
                    if !gaps.is_empty() {
                        unshielded.extend(gaps.into_iter().map(|change| (in_parent.key.clone(), change)));
                        continue;
                    }
                    // An override without a gap shields this descendant, even if that of its parent has one.
                    unshielded.retain(|(key, _)| *key != in_parent.key);

                    // `differs_beneath` is about the inherited value. This descendant reads that value after the edit
                    // only if it is final. Otherwise it reads its own, and what lies beneath the other is irrelevant.
                    let key = KeyEffect {
                        differs_beneath: in_parent.differs_beneath && in_parent.is_final(),
                        key: in_parent.key.clone(),
                        before: resolve_override(in_parent.before.clone(), Some(own_value.clone())),
                        after: resolve_override(in_parent.after.clone(), Some(own_value)),
                    };
                    Arc::make_mut(&mut overrides).insert(index, key);
                }
            }

            let child = parent.child(namespace, overrides, unshielded);
            self.descendants.push(child);
        }
        Ok(())
    }
}

impl ViewEffect {
    /// The view of a `namespace` that inherits from this one. It has all of these schemas and sources of values, and
    /// adds itself. What it leaves as it is, it shares.
    fn child(
        &self,
        namespace: &Arc<ConfigNamespace>,
        overrides: Arc<BTreeMap<usize, KeyEffect>>,
        unshielded: Vec<(ConfigKey, Arc<Unsettled>)>,
    ) -> Self {
        let itself = || std::iter::once(namespace);
        let lineage: Vec<_> = itself().chain(&self.lineage).cloned().collect();
        let schema_owners = if namespace.settings.governance.schema.is_some() {
            itself().chain(self.schema_owners.iter()).cloned().collect()
        } else {
            Arc::clone(&self.schema_owners)
        };
        let workflow = if namespace.own_workflow().is_some() {
            effective_workflow(iter_lineage(&lineage))
        } else {
            self.workflow
        };
        Self {
            namespace: Arc::clone(namespace),
            lineage,
            layer_count: self.layer_count + 1,
            schema_owners,
            workflow,
            base_keys: Arc::clone(&self.base_keys),
            overrides,
            unshielded,
        }
    }
}

/// Finds the nearest ancestor of each path in a sorted list.
///
/// It holds the paths with whose text the last one starts, and their positions. They need not be its ancestors: `/a-b`
/// comes between `/a` and `/a/b`.
#[derive(Default)]
struct ParentFinder<'a>(Vec<(&'a NamespacePath, usize)>);

impl<'a> ParentFinder<'a> {
    /// Takes the list's next `path`, and returns the position of its nearest ancestor.
    fn visit(&mut self, path: &'a NamespacePath, position: usize) -> Option<usize> {
        let starts_path = |(earlier, _): &(&NamespacePath, usize)| path.as_str().starts_with(earlier.as_str());
        let kept = self.0.iter().rposition(starts_path).map_or(0, |last| last + 1);
        self.0.truncate(kept);
        let parent = self.0.iter().rfind(|(earlier, _)| path.is_below(earlier));
        let parent = parent.map(|(_, at)| *at);
        self.0.push((path, position));
        parent
    }
}

/// Chooses between an inherited value and a namespace's own: the own value wins, unless the inherited one is final.
fn resolve_override(inherited: Option<EffectiveValue>, own: Option<EffectiveValue>) -> Option<EffectiveValue> {
    match inherited {
        Some(inherited) if inherited.is_final => Some(inherited),
        inherited => own.or(inherited),
    }
}

/// Returns the effect on the edited namespace alone, and the indexes of the keys that become final.
///
/// `ancestors` is nearest first. If `inherits_values` is false, their values are ignored.
fn compute_own_effect<V: StateView>(
    view: &V,
    namespace: &Arc<ConfigNamespace>,
    ancestors: &[Arc<ConfigNamespace>],
    edit: &Edit<'_>,
    inherits_values: bool,
) -> Result<(Effect, BTreeSet<usize>), V::Error> {
    let edited = match edit {
        Edit::Settings(settings) => Arc::new(ConfigNamespace {
            settings: (*settings).clone(),
            ..ConfigNamespace::clone(namespace)
        }),
        Edit::Values(_) | Edit::Final(..) | Edit::Create => Arc::clone(namespace),
    };

    // A namespace that is being created has inherited nothing so far, so each inherited key is new to it.
    let inherits_before = namespace.settings.governance.inherit && !matches!(edit, Edit::Create);
    let inherits_after = edited.settings.governance.inherit;
    // The ancestors that pass values down are all those up to the nearest with `inherit: false`, inclusive.
    let provider_count = inheritance_chain(iter_lineage(ancestors))
        .filter(|_| inherits_values && (inherits_before || inherits_after))
        .count();
    let providers = ancestors.get(..provider_count).unwrap_or_default();
    let edits = key_edits(view, providers, edit)?;
    let keys: Vec<&ConfigKey> = edits.keys().collect();

    // Resolve what the namespace inherits for each key, starting with the farthest ancestor.
    let mut from_ancestors = BTreeMap::<usize, EffectiveValue>::new();
    for provider in providers.iter().rev() {
        for (index, own_value) in load_stored_values(view, &provider.path, &keys)? {
            let resolved = resolve_override(from_ancestors.remove(&index), Some(own_value));
            from_ancestors.extend(resolved.map(|resolved| (index, resolved)));
        }
    }

    let mut own_values = load_stored_values(view, &namespace.path, &keys)?;
    let (mut base_keys, mut inherited) = (Vec::new(), BTreeMap::new());
    let (mut final_keys, mut becomes_final) = (Vec::new(), BTreeSet::new());
    for (index, (key, key_edit)) in edits.into_iter().enumerate() {
        let (ancestor_value, own_before) = (from_ancestors.remove(&index), own_values.remove(&index));
        let change = key_edit.apply(view, &namespace.path, &key, own_before.as_ref())?;

        if change.becomes_final {
            becomes_final.insert(index);
        }
        if change.affects_final {
            final_keys.push(key.clone());
        }
        // `inherited` has the ancestor's value that a new override hides, or that a deletion reveals. Diffs show it in
        // place of the namespace's missing value.
        let is_added_or_deleted = own_before.is_some() != change.after.is_some();
        if let Some(ancestor_value) = ancestor_value.as_ref().filter(|_| is_added_or_deleted) {
            inherited.insert(key.clone(), Origin::clone(&ancestor_value.origin));
        }

        base_keys.push(KeyEffect {
            key,
            before: resolve_override(ancestor_value.clone().filter(|_| inherits_before), own_before),
            after: resolve_override(ancestor_value.filter(|_| inherits_after), change.after),
            differs_beneath: false,
        });
    }

    // `schema_owners` are the namespaces whose schemas apply, and follow the settings after the edit. `lineage` keeps
    // the settings before it, which decide who must approve.
    let after = std::iter::once(&edited).chain(ancestors);
    let owners: Vec<_> = schema_lineage(after.clone().map(Arc::as_ref))
        .map(|it| &it.path)
        .collect();
    let lineage: Vec<_> = std::iter::once(namespace).chain(ancestors).cloned().collect();
    let effect = Effect {
        own: ViewEffect {
            namespace: Arc::clone(namespace),
            workflow: effective_workflow(iter_lineage(&lineage)),
            lineage,
            schema_owners: after.filter(|it| owners.contains(&&it.path)).cloned().collect(),
            // How many namespaces at the start of `lineage` supply values after the edit: this one and its providers.
            layer_count: 1 + if inherits_after { providers.len() } else { 0 },
            base_keys: base_keys.into(),
            overrides: Arc::default(),
            unshielded: Vec::new(),
        },
        descendants: Vec::new(),
        isolated: Vec::new(),
        inherited,
        beneath: Vec::new(),
        final_keys,
        merged_keys: Vec::new(),
        override_impact: OverrideImpact::default(),
        is_governance: !matches!(edit, Edit::Values(_)),
        writes_structured_value: edit.new_values().any(|(key, value)| spring_may_merge(key, value)),
    };
    Ok((effect, becomes_final))
}

/// What an edit does to the namespace's own value of one key.
#[derive(Clone, Copy)]
enum KeyEdit {
    Put(Digest),
    Delete,
    SetFinal(bool),
    /// Leaves it alone. The effective value can still change, if the namespace starts or stops inheriting.
    Keep,
}

/// The namespace's own value of a key after a [`KeyEdit`].
struct KeyEditResult {
    after: Option<EffectiveValue>,
    /// True if the key starts to override the values that descendants have for it.
    becomes_final: bool,
    /// True if the edit writes a final key, or sets or clears `final` on a live key. Such keys go into `final_keys`,
    /// where the leader checks them against other spellings in descendants.
    affects_final: bool,
}

impl KeyEdit {
    /// Returns what becomes of `before`, the live value that `namespace` itself stores for `key`.
    fn apply<V: StateView>(
        self,
        view: &V,
        namespace: &NamespacePath,
        key: &ConfigKey,
        before: Option<&EffectiveValue>,
    ) -> Result<KeyEditResult, V::Error> {
        // `final` survives a deletion, and takes effect again with the next value.
        let was_final = || match before {
            Some(before) => Ok(before.is_final),
            None => is_final(view, namespace, key),
        };

        let (after, becomes_final, affects_final) = match self {
            Self::Put(digest) => {
                let origin = Arc::new(Origin {
                    namespace: namespace.clone(),
                    version: 0,
                    digest,
                });
                // Version 0 marks the value that the edit writes. A final key starts to override when it gets a value
                // again.
                let is_final = was_final()?;
                (
                    Some(EffectiveValue { origin, is_final }),
                    is_final && before.is_none(),
                    is_final,
                )
            }

            Self::SetFinal(is_final) => {
                let is_flipped = is_final != was_final()?;
                let after = before.cloned().map(|before| EffectiveValue { is_final, ..before });
                (after, is_final && is_flipped, is_flipped && before.is_some())
            }

            Self::Delete => (None, false, false),
            Self::Keep => (before.cloned(), false, false),
        };

        Ok(KeyEditResult {
            after,
            becomes_final,
            affects_final,
        })
    }
}

/// The keys that `edit` can change. For a change of inheritance, those are all keys of the `providers`.
fn key_edits<V: StateView>(
    view: &V,
    providers: &[Arc<ConfigNamespace>],
    edit: &Edit<'_>,
) -> Result<BTreeMap<ConfigKey, KeyEdit>, V::Error> {
    let mut edits = BTreeMap::new();
    match edit {
        Edit::Values(values) => {
            for &(key, value) in values {
                let edit = value.map(ConfigValue::digest).map_or(KeyEdit::Delete, KeyEdit::Put);
                edits.insert(key.clone(), edit);
            }
        }
        Edit::Final(key, is_final) => edits.extend([((*key).clone(), KeyEdit::SetFinal(*is_final))]),
        Edit::Settings(_) | Edit::Create => {
            for provider in providers {
                let keys = view.list_keys(&provider.path, usize::MAX)?;
                edits.extend(keys.into_iter().map(|key| (key, KeyEdit::Keep)));
            }
        }
    }
    Ok(edits)
}

/// Returns whether `namespace` itself marks `key` as `final`, even if the key is deleted.
fn is_final<V: StateView>(view: &V, namespace: &NamespacePath, key: &ConfigKey) -> Result<bool, V::Error> {
    Ok(view.described_entry(namespace, key)?.is_some_and(|it| it.meta.is_final))
}

/// Looks up the live values that `namespace` itself stores for the sorted `keys`, by their index in `keys`.
fn load_stored_values<V: StateView>(
    view: &V,
    namespace: &NamespacePath,
    keys: &[&ConfigKey],
) -> Result<BTreeMap<usize, EffectiveValue>, V::Error> {
    // For many keys, it is cheaper to list the namespace and look up only those that it has. A listing that reaches
    // `limit` may be incomplete, so every key is looked up after all.
    let limit = keys.len().saturating_mul(LISTED_KEYS_PER_LOOKUP);
    let listed = (keys.len() > LISTED_KEYS_PER_LOOKUP).then(|| view.list_keys(namespace, limit));
    let listed = listed.transpose()?.filter(|listed| listed.len() < limit);
    let unlisted = 0..if listed.is_some() { 0 } else { keys.len() };
    let candidates = listed.iter().flatten().filter_map(|key| keys.binary_search(&key).ok());
    let mut found = BTreeMap::new();
    for (index, key) in candidates.chain(unlisted).filter_map(|it| Some((it, *keys.get(it)?))) {
        let head = view.live_head(namespace, key)?;
        if let Some((version, digest)) = head.and_then(|head| Some((head.number, head.digest?))) {
            let origin = Arc::new(Origin {
                namespace: namespace.clone(),
                version,
                digest,
            });
            let is_final = is_final(view, namespace, key)?;
            found.insert(index, EffectiveValue { origin, is_final });
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parent_is_the_nearest_ancestor_in_every_subset_of_paths() {
        let texts = [
            "/a", "/a-b", "/a-b/c", "/a/b", "/a/b-c", "/a/b/c", "/a/c", "/ab", "/b/a",
        ];
        for subset in 0..1_usize << texts.len() {
            let chosen = texts.iter().enumerate().filter(|(bit, _)| subset & (1 << bit) != 0);
            let paths: Vec<_> = chosen
                .map(|(_, text)| NamespacePath::parse(text).expect("a path"))
                .collect();
            assert!(paths.is_sorted());
            let mut parents = ParentFinder::default();
            for (position, path) in paths.iter().enumerate() {
                let nearest = path.ancestors().find_map(|above| paths.binary_search(&above).ok());
                assert_eq!(parents.visit(path, position), nearest, "{path} in {paths:?}");
            }
        }
    }
}
