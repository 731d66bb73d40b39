//! Computes an [`Effect`]: resolves each key from the root down, once with the stored values and once with the edit.
//!
//! The namespace's own view comes first. Each descendant then starts from its parent's view, and records only the keys
//! that it overrides. Keys are referred to by their index in the sorted list of edited keys, `base_keys`.
//!
//! An override *shields* a descendant from the edit, unless the key is `final`. It has a *gap* if it can still go away,
//! because it is temporary or has not finished its rollout. The edit then counts as reaching that descendant.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::shields::Shields;
use super::{Edit, Effect, EffectiveValue, KeyEffect, Origin, ViewEffect, spring_may_merge};
use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, inheritance_chain, iter_lineage, schema_lineage};
use crate::state::StateView;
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
    let mut descendants = view.namespaces_below(path)?;
    let isolated = descendants.iter().filter(|it| !it.settings.governance.inherit);
    let isolated: BTreeSet<NamespacePath> = isolated.map(|it| it.path.clone()).collect();
    if !isolated.is_empty() {
        descendants.retain(|it| !it.path.self_and_ancestor_strs().any(|above| isolated.contains(above)));
    }
    Ok(descendants)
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
            let mut shields = Shields::new(view, &namespace.path)?;
            if let Some(shields) = &mut shields {
                // Also compare the edit with the values that temporary or failed changes have replaced.
                shields.look_beneath(&mut effect, written)?;
            }
            effect.add_descendants(view, &becomes_final, shields.as_mut())?;
            effect.merged_keys = effect.find_merged_keys(view, edit)?;
            if let Some(shields) = shields {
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

    /// Lists the overridden keys whose old or new value is an object or file. Spring merges those with the override, so
    /// the edit may reach the descendant all the same.
    fn find_merged_keys<V: StateView>(&self, view: &V, edit: &Edit<'_>) -> Result<Vec<ConfigKey>, V::Error> {
        let overridden = self.descendants.iter().flat_map(|it| it.overrides.keys());
        let overridden: BTreeSet<usize> = overridden.copied().collect();
        if overridden.is_empty() || self.is_governance {
            return Ok(Vec::new());
        }
        let new_values: BTreeMap<_, _> = edit.new_values().collect();
        let mut merged = Vec::new();
        for change in overridden.into_iter().filter_map(|index| self.own.base_keys.get(index)) {
            let mut is_merged = new_values
                .get(&change.key)
                .is_some_and(|new| spring_may_merge(&change.key, new));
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

    /// Adds the view of each inheriting descendant. `becomes_final` has the keys that start to win over overrides, and
    /// `shields` is `None` before cluster version 5.
    fn add_descendants<V: StateView>(
        &mut self,
        view: &V,
        becomes_final: &BTreeSet<usize>,
        mut shields: Option<&mut Shields<'_, V>>,
    ) -> Result<(), V::Error> {
        let namespaces = inheriting_descendants(view, self.own.path())?;
        if namespaces.is_empty() {
            return Ok(());
        }

        let keys: Vec<&ConfigKey> = self.own.base_keys.iter().map(KeyEffect::key).collect();
        let mut positions = BTreeMap::<&str, usize>::new();
        for namespace in &namespaces {
            // The parent is the nearest ancestor among the descendants so far, or else the edited namespace.
            let position = namespace
                .path
                .self_and_ancestor_strs()
                .skip(1)
                .find_map(|above| positions.get(above));
            let parent = position.and_then(|it| self.descendants.get(*it)).unwrap_or(&self.own);

            let mut overrides = Arc::clone(&parent.overrides);
            let mut unshielded = parent.unshielded.clone();
            if let Some(shields) = &mut shields {
                // A final key also overrides a value that the descendant has deleted, if that deletion can be taken
                // back.
                let final_keys = becomes_final.iter().filter_map(|index| keys.get(*index).copied());
                if shields.has_returning_override(&namespace.path, final_keys)? {
                    self.override_impact.overridden.insert(namespace.path.clone());
                }
            }

            for (index, own) in load_stored_values(view, &namespace.path, &keys)? {
                if becomes_final.contains(&index) {
                    self.override_impact.overridden.insert(namespace.path.clone());
                }
                if let Some(above) = parent.overrides.get(&index).or(parent.base_keys.get(index)) {
                    let gaps = shields
                        .as_mut()
                        .map(|shields| shields.find_gaps(&namespace.path, above));
                    let gaps = gaps.transpose()?.unwrap_or_default();
                    // Leave the override out, so that this view shows the edit, and note which changes hide it for now.
                    if !gaps.is_empty() {
                        unshielded.extend(gaps.into_iter().map(|change| (above.key.clone(), change)));
                        continue;
                    }
                    // A lasting override shields this view even if its parent's has a gap.
                    unshielded.retain(|(key, _)| *key != above.key);

                    let key = KeyEffect {
                        differs_beneath: above.differs_beneath && above.is_final(),
                        key: above.key.clone(),
                        before: resolve_override(above.before.clone(), Some(own.clone())),
                        after: resolve_override(above.after.clone(), Some(own)),
                    };
                    Arc::make_mut(&mut overrides).insert(index, key);
                }
            }

            let own_schema = Some(namespace).filter(|it| it.settings.governance.schema.is_some());
            let child = ViewEffect {
                schema_owners: own_schema.into_iter().chain(&parent.schema_owners).cloned().collect(),
                namespace: Arc::clone(namespace),
                lineage: std::iter::once(namespace).chain(&parent.lineage).cloned().collect(),
                layer_count: parent.layer_count + 1,
                base_keys: Arc::clone(&parent.base_keys),
                overrides,
                unshielded,
            };
            positions.insert(namespace.path.as_str(), self.descendants.len());
            self.descendants.push(child);
        }
        Ok(())
    }
}

/// Chooses between an inherited value and a namespace's own: the own value wins, unless the inherited one is final.
fn resolve_override(inherited: Option<EffectiveValue>, own: Option<EffectiveValue>) -> Option<EffectiveValue> {
    match inherited {
        Some(inherited) if inherited.is_final => Some(inherited),
        inherited => own.or(inherited),
    }
}

/// The effect on the edited namespace alone, and the indexes of the keys that become final.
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

    let inherits_before = namespace.settings.governance.inherit && !matches!(edit, Edit::Create);
    let inherits_after = edited.settings.governance.inherit;
    let providers =
        inheritance_chain(iter_lineage(ancestors)).filter(|_| inherits_values && (inherits_before || inherits_after));
    let providers: Vec<&ConfigNamespace> = providers.collect();
    let edits = key_edits(view, &providers, edit)?;
    let keys: Vec<&ConfigKey> = edits.keys().collect();

    // Resolve what the namespace inherits for each key, starting with the farthest ancestor.
    let mut above = BTreeMap::<usize, EffectiveValue>::new();
    for provider in providers.iter().rev() {
        for (index, own) in load_stored_values(view, &provider.path, &keys)? {
            let resolved = resolve_override(above.remove(&index), Some(own));
            above.extend(resolved.map(|resolved| (index, resolved)));
        }
    }

    let mut own: BTreeMap<usize, EffectiveValue> =
        load_stored_values(view, &namespace.path, &keys)?.into_iter().collect();
    let (mut shared, mut inherited) = (Vec::new(), BTreeMap::new());
    let (mut final_keys, mut becomes_final) = (Vec::new(), BTreeSet::new());
    for (index, (key, key_edit)) in edits.into_iter().enumerate() {
        let (above, before) = (above.remove(&index), own.remove(&index));
        let change = key_edit.apply(view, &namespace.path, &key, before.as_ref())?;

        if change.becomes_final {
            becomes_final.insert(index);
        }
        if change.affects_final {
            final_keys.push(key.clone());
        }
        if let Some(above) = above.as_ref().filter(|_| before.is_some() != change.after.is_some()) {
            inherited.insert(key.clone(), Origin::clone(&above.origin));
        }

        shared.push(KeyEffect {
            key,
            before: resolve_override(above.clone().filter(|_| inherits_before), before),
            after: resolve_override(above.filter(|_| inherits_after), change.after),
            differs_beneath: false,
        });
    }

    let after = std::iter::once(&edited).chain(ancestors);
    let owners: Vec<_> = schema_lineage(after.clone().map(Arc::as_ref))
        .map(|it| &it.path)
        .collect();
    let effect = Effect {
        own: ViewEffect {
            namespace: Arc::clone(namespace),
            lineage: std::iter::once(namespace).chain(ancestors).cloned().collect(),
            schema_owners: after.filter(|it| owners.contains(&&it.path)).cloned().collect(),
            layer_count: 1 + if inherits_after { providers.len() } else { 0 },
            base_keys: shared.into(),
            overrides: Arc::default(),
            unshielded: Vec::new(),
        },
        descendants: Vec::new(),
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

#[derive(Clone, Copy)]
enum KeyEdit {
    Put(Digest),
    Delete,
    SetFinal(bool),
    Keep,
}

/// The namespace's own value of a key after a [`KeyEdit`].
struct KeyEditResult {
    after: Option<EffectiveValue>,
    /// True if the key starts to override the values that descendants have for it.
    becomes_final: bool,
    /// True if the edit changes the value of a live, final key, or sets or clears `final` on a live key.
    affects_final: bool,
}

impl KeyEdit {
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
    providers: &[&ConfigNamespace],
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

fn is_final<V: StateView>(view: &V, namespace: &NamespacePath, key: &ConfigKey) -> Result<bool, V::Error> {
    Ok(view.described_entry(namespace, key)?.is_some_and(|it| it.meta.is_final))
}

/// Looks up the live values that `namespace` itself stores for the sorted `keys`, each with its index in `keys`.
fn load_stored_values<V: StateView>(
    view: &V,
    namespace: &NamespacePath,
    keys: &[&ConfigKey],
) -> Result<Vec<(usize, EffectiveValue)>, V::Error> {
    let limit = keys.len().saturating_mul(LISTED_KEYS_PER_LOOKUP);
    let listed = (keys.len() > LISTED_KEYS_PER_LOOKUP).then(|| view.list_keys(namespace, limit));
    let candidates: Vec<usize> = match listed.transpose()? {
        Some(listed) if listed.len() < limit => listed.iter().filter_map(|key| keys.binary_search(&key).ok()).collect(),
        Some(_) | None => (0..keys.len()).collect(),
    };
    let mut found = Vec::new();
    for (index, key) in candidates.into_iter().filter_map(|it| Some((it, *keys.get(it)?))) {
        let head = view.live_head(namespace, key)?;
        if let Some((version, digest)) = head.and_then(|head| Some((head.number, head.digest?))) {
            let origin = Arc::new(Origin {
                namespace: namespace.clone(),
                version,
                digest,
            });
            let is_final = is_final(view, namespace, key)?;
            found.push((index, EffectiveValue { origin, is_final }));
        }
    }
    Ok(found)
}
