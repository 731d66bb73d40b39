//! Resolves the compiled schemas for each effective view that an edit affects. Many namespaces usually share few
//! schemas, so each distinct set is built once.
//!
//! A view's schemas are those that its namespace and its ancestors bind, each as its `owner`. Its *applications* are
//! the segments of its path, as Spring application names: in `/shop/orders`, schemas also check the settings inside
//! `orders.yml`. A view is a *bystander* if no schema below the edited namespace concerns an edited key, and it then
//! gets only the schemas from the edited namespace upwards.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use confman_core::cluster_version::BindingVersion;
use confman_core::effect::{Effect, ViewEffect};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::{ConfigNamespace, SchemaBinding, SchemaReference};
use confman_core::schema::KeyRules;
use confman_core::snapshot::Snapshot;
use confman_formats::spring::{file_stem, is_named_after};
use confman_schema::{CompiledSchema, SchemaSet};

use super::binding_summaries::OnMiss;
use super::{ValidationError, Validator, own_schema_text};

/// A borrowed schema binding, usable as a map key without hashing its text.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Binding<'e> {
    Inline(&'e str),
    Stored(&'e SchemaReference),
}

/// The schema set of each effective view that an edit affects.
pub(super) struct ViewSchemas<'e> {
    /// The distinct schema sets. The first belongs to the edited namespace.
    sets: Vec<SchemaSet>,
    /// Each view that the edit affects, paired with the index of its schema set in `sets`.
    set_by_view: Vec<(&'e ViewEffect, usize)>,
    /// The namespaces that bind a schema with constraints across keys.
    pub(super) cross_key_owners: Vec<&'e NamespacePath>,
}

impl<'e> ViewSchemas<'e> {
    pub(super) fn new<V: Snapshot>(
        validator: &Validator,
        state: &V,
        effect: &'e Effect,
    ) -> Result<Self, ValidationError<V::Error>> {
        let mut schemas = Self {
            sets: Vec::new(),
            set_by_view: Vec::new(),
            cross_key_owners: Vec::new(),
        };

        let mut compiled = Vec::<(Arc<CompiledSchema>, BindingVersion)>::new();
        // `by_binding` and `by_owner` give an index in `compiled`. A view's `members` are the indexes of its schemas
        // there, and `by_members` gives the index in `sets`. `schema_bound_at` is part of a binding's identity, because
        // a schema keeps the meaning that it had at the cluster version at which it was bound.
        let (mut by_binding, mut by_owner, mut by_members) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        let mut bystanders = Bystanders::default();

        for view in effect.views() {
            let mut members = Vec::new();
            let is_bystander = bystanders.includes(validator, state, effect, view)?;
            for owner in view.schema_owners() {
                if is_bystander && owner.path.is_below(effect.own_view().path()) {
                    continue;
                }
                if let Some(index) = by_owner.get(&owner.path) {
                    members.push(*index);
                    continue;
                }

                // Owners with the same binding share one compiled schema.
                let index = match by_binding.entry((schema_binding(owner), owner.schema_bound_at)) {
                    Entry::Occupied(occupied) => *occupied.get(),
                    Entry::Vacant(vacant) => {
                        let Some(text) = own_schema_text(state, owner)? else {
                            continue;
                        };
                        compiled.push((validator.compile_schema(state, &text)?, owner.schema_bound_at));
                        *vacant.insert(compiled.len() - 1)
                    }
                };
                if compiled
                    .get(index)
                    .is_some_and(|(schema, _)| !schema.is_property_only())
                {
                    schemas.cross_key_owners.push(&owner.path);
                }
                by_owner.insert(&owner.path, index);
                members.push(index);
            }

            // Views with the same schemas and the same edited applications share one set.
            let applications = if members.is_empty() {
                Vec::new()
            } else {
                edited_applications(view)
            };
            let entry = by_members.entry((members, applications));
            let set = *entry.or_insert_with_key(|(members, applications): &(Vec<usize>, Vec<&str>)| {
                let members = members.iter().filter_map(|index| compiled.get(*index).cloned());
                let set = SchemaSet::from_bindings(members).for_applications(applications.iter().copied());
                schemas.sets.push(set);
                schemas.sets.len() - 1
            });
            schemas.set_by_view.push((view, set));
        }

        // The verdict lists every owner whose schema relates keys, including those whose schema was not compiled.
        let unlisted = bystanders.cross_key_owners.into_iter();
        let unlisted = unlisted.filter(|owner| !by_owner.contains_key(owner));
        schemas.cross_key_owners.extend(unlisted);
        Ok(schemas)
    }

    /// Yields each view with its schema set and that set's index. Views with the same schemas get the same index.
    pub(super) fn views(&self) -> impl Iterator<Item = (&'e ViewEffect, &SchemaSet, usize)> {
        let views = self.set_by_view.iter();
        views.filter_map(|(view, set)| Some((*view, self.sets.get(*set)?, *set)))
    }

    /// Returns the rules for `key` under the edited namespace's own schemas, ignoring those of descendants.
    pub(super) fn own_rules(&self, key: &ConfigKey) -> KeyRules {
        let own = self.sets.first().map(|own| own.key_rules(key.as_str()));
        own.unwrap_or_default()
    }

    /// Returns the rules for each of `keys`. A key is secret if any descendant's schema says so, even one that
    /// overrides the key, because the override may be deleted.
    pub(super) fn key_rules<'k>(
        &self,
        keys: impl Iterator<Item = &'k ConfigKey>,
    ) -> impl Iterator<Item = (&'k ConfigKey, KeyRules)> {
        let descendant_sets: Vec<_> = self.sets.iter().skip(1).filter(|set| set.has_secrets()).collect();
        keys.map(move |key| {
            let mut rules = self.own_rules(key);
            for other in descendant_sets.iter().map(|set| set.key_rules(key.as_str())) {
                rules.encrypted |= other.encrypted;
                rules.sensitive |= other.sensitive;
            }
            (key, rules)
        })
    }
}

/// Finds the views whose schemas below the edited namespace have nothing to say about the edited keys. Those schemas
/// need not be compiled.
#[derive(Default)]
struct Bystanders<'e> {
    is_unconcerned: BTreeMap<&'e NamespacePath, bool>,
    /// The unconcerned namespaces whose schema has constraints across keys.
    cross_key_owners: Vec<&'e NamespacePath>,
}

impl<'e> Bystanders<'e> {
    /// Returns whether `view` is a bystander, from the cached summaries of its schemas.
    fn includes<V: Snapshot>(
        &mut self,
        validator: &Validator,
        state: &V,
        effect: &Effect,
        view: &'e ViewEffect,
    ) -> Result<bool, ValidationError<V::Error>> {
        // The shortcut is only for edits of values, not for a change of `final` or `inherit`.
        if effect.is_governance() {
            return Ok(false);
        }
        let edited = effect.own_view();
        for owner in view.schema_owners().filter(|owner| owner.path.is_below(edited.path())) {
            if !self.is_unconcerned.contains_key(&owner.path) {
                // `reach` describes the keys that the schema can concern, and is `None` if those can be any. After the
                // filter, it is `Some` only if the schema concerns none of the edited keys.
                let reach = validator.binding_summary(state, owner, OnMiss::Load)?.reach;
                let reach = reach.filter(|reach| !edited.keys().any(|it| reach.may_concern(it.key().as_str())));
                if reach.as_ref().is_some_and(|reach| !reach.is_property_only()) {
                    self.cross_key_owners.push(&owner.path);
                }
                self.is_unconcerned.insert(&owner.path, reach.is_some());
            }
            if self.is_unconcerned.get(&owner.path) != Some(&true) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Returns the applications of `view` that have a Spring file among the edited keys. Leaving out the others lets views
/// share their set.
fn edited_applications(view: &ViewEffect) -> Vec<&str> {
    let stems: Vec<&str> = view
        .keys()
        .filter_map(|edited| file_stem(edited.key().as_str()))
        .collect();
    let mut applications: Vec<&str> = view.path().segments().collect();
    applications.retain(|application| stems.iter().any(|stem| is_named_after(stem, application)));
    applications
}

fn schema_binding(owner: &ConfigNamespace) -> Option<Binding<'_>> {
    owner.settings.governance.schema.as_ref().map(|binding| match binding {
        SchemaBinding::Inline(text) => Binding::Inline(text),
        SchemaBinding::Stored(reference) => Binding::Stored(reference),
    })
}
