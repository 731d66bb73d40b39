//! Computes how a change alters effective views: each key's value and origin, before and after, in the changed
//! namespace and in every descendant that inherits from it.
//!
//! Applications read effective views, so the governance rules apply to those. Validation, approval rules, diffs, impact
//! and warnings all start from [`Effect::compute`]. It works on digests rather than values, and takes time linear in
//! the descendants and their overrides.

mod approver_rules;
mod compute;
mod fingerprint;
pub(crate) mod instant_rollback;
mod precedence;
mod protection;
mod request;
mod shields;
mod subtree;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use crate::entry::Origin;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, NamespaceSettings, RoleClock, Workflow};
use crate::outcome::Rejection;
use crate::stored_text;
use crate::unsettled::Unsettled;
use crate::value::{ConfigValue, ValueType};
use crate::verdict::OverrideImpact;

pub(crate) use self::compute::Descendants;
pub use self::compute::inheriting_descendants;
pub(crate) use self::protection::find_deploy_heirs;
pub use self::protection::is_protected;

/// Maximum descendants that may inherit from a namespace whose values are changed.
pub const MAX_DESCENDANTS: usize = 20_000;

/// The message that reports a frozen descendant to a caller who may not see the descendant's path.
pub const FROZEN_DESCENDANT_MESSAGE: &str = "a namespace whose values it changes is frozen";

pub fn too_many_descendants(namespace: &NamespacePath) -> Rejection {
    Rejection::InvalidField {
        field: "namespace".to_owned(),
        detail: stored_text::too_many_descendants(MAX_DESCENDANTS, namespace).into(),
    }
}

/// True if Spring may merge this value with an override of the same key, instead of replacing it.
pub fn spring_may_merge(key: &ConfigKey, value: &ConfigValue) -> bool {
    let extension = key.as_str().rsplit_once('.').map_or("", |(_, extension)| extension);
    let is_file = ["yaml", "yml", "properties"]
        .iter()
        .any(|it| it.eq_ignore_ascii_case(extension));
    is_file || value.value_type() == ValueType::Json
}

/// A change to one namespace that can alter effective views. Deleting an empty namespace equals `inherit: false`.
#[derive(Clone, Debug)]
pub enum Edit<'a> {
    /// Sets new values; `None` deletes the key.
    Values(Vec<(&'a ConfigKey, Option<&'a ConfigValue>)>),
    /// Sets or clears `final` on a key.
    Final(&'a ConfigKey, bool),
    /// Replaces the settings. Only `inherit` affects values.
    Settings(&'a NamespaceSettings),
    Create,
}

impl<'a> Edit<'a> {
    pub fn single_value(key: &'a ConfigKey, value: Option<&'a ConfigValue>) -> Self {
        Self::Values(vec![(key, value)])
    }

    /// The keys that the edit writes, with their new values. Deleted keys are left out.
    pub fn new_values(&self) -> impl Iterator<Item = (&'a ConfigKey, &'a ConfigValue)> {
        let values = match self {
            Self::Values(values) => values.as_slice(),
            Self::Final(..) | Self::Settings(_) | Self::Create => &[],
        };
        new_values(values)
    }
}

/// Leaves out the deletions among `values`.
pub(crate) fn new_values<'a>(
    values: &[(&'a ConfigKey, Option<&'a ConfigValue>)],
) -> impl Iterator<Item = (&'a ConfigKey, &'a ConfigValue)> {
    values.iter().filter_map(|(key, value)| Some((*key, (*value)?)))
}

/// An effective value, as descendants inherit it.
#[derive(Clone, Debug)]
struct EffectiveValue {
    origin: Arc<Origin>,
    is_final: bool,
}

/// How an edit changes one key of an effective view.
#[derive(Clone, Debug)]
pub struct KeyEffect {
    key: ConfigKey,
    before: Option<EffectiveValue>,
    after: Option<EffectiveValue>,
    /// True if the new value differs from one beneath the key's unsettled changes, or may win or lose a contested place.
    differs_beneath: bool,
}

impl KeyEffect {
    pub const fn key(&self) -> &ConfigKey {
        &self.key
    }

    pub fn before(&self) -> Option<&Origin> {
        self.before.as_ref().map(|resolved| resolved.origin.as_ref())
    }

    pub fn after(&self) -> Option<&Origin> {
        self.after.as_ref().map(|resolved| resolved.origin.as_ref())
    }

    /// Returns whether the view shows another version afterwards, even one with an equal value. Unlike
    /// [`Self::changes_value`], the result is the same before and after the leader encrypts the new value.
    pub fn changes_origin(&self) -> bool {
        self.before() != self.after()
    }

    fn is_final(&self) -> bool {
        self.after.as_ref().is_some_and(|after| after.is_final)
    }

    fn was_final(&self) -> bool {
        self.before.as_ref().is_some_and(|before| before.is_final)
    }

    /// Returns whether applications read a different value afterwards, at once or when an unsettled change ends.
    pub fn changes_value(&self) -> bool {
        self.differs_beneath || self.before().map(|origin| origin.digest) != self.after().map(|origin| origin.digest)
    }
}

/// The effect on one namespace's effective view.
#[derive(Clone, Debug)]
pub struct ViewEffect {
    namespace: Arc<ConfigNamespace>,
    /// The namespace and its ancestors, nearest first, with the settings in force.
    lineage: Vec<Arc<ConfigNamespace>>,
    /// How many namespaces of `lineage` provide values after the edit.
    layer_count: usize,
    /// The namespaces whose schemas apply after the edit, with their settings after the edit.
    schema_owners: Arc<[Arc<ConfigNamespace>]>,
    /// The effective workflow of `lineage`.
    workflow: Workflow,
    /// The effect on each edited key in the edited namespace, in key order. All views share this list.
    base_keys: Arc<[KeyEffect]>,
    /// The keys that this namespace, or one between it and the edited namespace, overrides. Keyed by index into
    /// `base_keys`.
    overrides: Arc<BTreeMap<usize, KeyEffect>>,
    /// The keys whose override is left out of `overrides`, each with a change whose end would take the override away.
    unshielded: Vec<(ConfigKey, Arc<Unsettled>)>,
}

impl ViewEffect {
    pub fn path(&self) -> &NamespacePath {
        &self.namespace.path
    }

    /// The namespace and its ancestors, nearest first, with their settings before the edit. Those settings decide who
    /// must approve the edit.
    pub fn lineage(&self) -> &[Arc<ConfigNamespace>] {
        &self.lineage
    }

    /// The namespaces that provide this view's values after the edit, nearest first.
    pub fn layers(&self) -> impl DoubleEndedIterator<Item = &ConfigNamespace> + ExactSizeIterator {
        self.lineage.iter().take(self.layer_count).map(Arc::as_ref)
    }

    /// The namespaces whose schemas apply to this view after the edit, nearest first.
    pub fn schema_owners(&self) -> impl Iterator<Item = &ConfigNamespace> {
        self.schema_owners.iter().map(Arc::as_ref)
    }

    /// Every key of the edit, in key order.
    pub fn keys(&self) -> impl Iterator<Item = &KeyEffect> {
        let shared = self.base_keys.iter().enumerate();
        shared.map(|(index, shared)| self.overrides.get(&index).unwrap_or(shared))
    }

    /// The effect on `key`, or `None` if the edit does not touch it.
    pub fn key(&self, key: &ConfigKey) -> Option<&KeyEffect> {
        let index = self.base_keys.binary_search_by(|other| other.key.cmp(key)).ok()?;
        self.overrides.get(&index).or(self.base_keys.get(index))
    }

    /// The keys whose values change.
    pub fn changes(&self) -> impl Iterator<Item = &KeyEffect> {
        self.keys().filter(|key| key.changes_value())
    }

    /// The keys that this view gets from the edit only without an unsettled change, each with that change. The other
    /// methods describe the view as if those changes had ended.
    pub fn unshielded(&self) -> &[(ConfigKey, Arc<Unsettled>)] {
        &self.unshielded
    }

    /// The keys whose published values change.
    pub(crate) fn published_changes(&self) -> impl Iterator<Item = &KeyEffect> {
        self.changes()
            .filter(|change| self.unshielded.iter().all(|(key, _)| *key != change.key))
    }

    /// Returns whether no namespace below the edited one overrides an edited key in this view. The view then changes
    /// exactly as the edited namespace's does.
    pub fn has_no_overrides(&self) -> bool {
        self.overrides.is_empty()
    }
}

/// An edit's *effect*: how it changes the effective views of its namespace and of the descendants that inherit from it.
#[derive(Clone, Debug)]
pub struct Effect {
    own: ViewEffect,
    /// Every descendant that inherits from the namespace, affected or not, in path order.
    descendants: Vec<ViewEffect>,
    /// See [`Descendants::isolated`].
    isolated: Vec<NamespacePath>,
    /// The inherited value of each key that the edit adds to the namespace or removes from it.
    inherited: BTreeMap<ConfigKey, Origin>,
    /// For each key with temporary or failed changes, how the edit differs from the value beneath them.
    beneath: Vec<KeyEffect>,
    /// The edited keys that are live and final before or after the edit, except those that it deletes.
    final_keys: Vec<ConfigKey>,
    /// The changed keys that a descendant overrides, and that Spring may merge.
    merged_keys: Vec<ConfigKey>,
    /// The descendants that the edit affects even though they override the key.
    override_impact: OverrideImpact,
    is_governance: bool,
    /// Whether the edit writes an object, a list or a file.
    writes_structured_value: bool,
}

impl Effect {
    /// Judges the temporary roles of the descendants by `clock`. The state that apply reads them from has none.
    pub(crate) fn judge_roles_by(&mut self, clock: RoleClock) {
        let has_temporary_roles = |view: &ViewEffect| !view.namespace.settings.governance.temporary_roles.is_empty();
        if !self.descendants.iter().any(has_temporary_roles) {
            return;
        }
        let above = self.own.lineage.len();
        for view in &mut self.descendants {
            for namespace in view.lineage.iter_mut().rev().skip(above) {
                *namespace = Arc::clone(namespace).judged_by(clock);
            }
        }
    }

    pub const fn own_view(&self) -> &ViewEffect {
        &self.own
    }

    /// Every descendant that inherits from the edited namespace, affected or not, in path order.
    pub fn descendants(&self) -> &[ViewEffect] {
        &self.descendants
    }

    /// The view of the edited namespace, followed by those of [`Self::descendants`].
    pub fn views(&self) -> impl Iterator<Item = &ViewEffect> {
        std::iter::once(&self.own).chain(&self.descendants)
    }

    /// The descendants whose applications read different values afterwards.
    pub fn affected_descendants(&self) -> impl Iterator<Item = &ViewEffect> {
        self.descendants.iter().filter(|view| self.affects(view))
    }

    /// See [`Descendants::isolated`].
    pub(crate) fn isolated(&self) -> &[NamespacePath] {
        &self.isolated
    }

    /// Returns whether the edit does to `view` exactly what it does to the edited namespace's, as for most descendants.
    pub(crate) fn changes_like_own_view(&self, view: &ViewEffect) -> bool {
        view.has_no_overrides()
            && view.unshielded.is_empty()
            && self.overrides_reach(view) == self.overrides_reach(&self.own)
    }

    pub(crate) fn affects(&self, view: &ViewEffect) -> bool {
        view.changes().next().is_some() || self.overrides_reach(view)
    }

    /// Returns whether the edit affects `view` even though the view overrides the key.
    fn overrides_reach(&self, view: &ViewEffect) -> bool {
        self.override_impact.merged.contains(view.path())
            || view
                .layers()
                .any(|layer| self.override_impact.overridden.contains(&layer.path))
    }

    /// The inherited value that each new override replaces, and that each deletion reveals.
    pub const fn inherited(&self) -> &BTreeMap<ConfigKey, Origin> {
        &self.inherited
    }

    /// The edited keys that are final; empty if there are no descendants. In a descendant, such a key may override the
    /// same Spring property under another spelling. Only the leader can detect that, by parsing values.
    pub fn final_keys(&self) -> &[ConfigKey] {
        if self.descendants.is_empty() {
            &[]
        } else {
            &self.final_keys
        }
    }

    /// The descendants with a value of their own that a final key starts to override.
    pub(crate) const fn overridden_descendants(&self) -> &BTreeSet<NamespacePath> {
        &self.override_impact.overridden
    }

    /// The keys whose old or new value Spring may merge into a descendant's override. Only the leader can detect an
    /// actual merge, by parsing values.
    pub fn merged_keys(&self) -> &[ConfigKey] {
        &self.merged_keys
    }

    /// Adds the affected descendants that the leader found by parsing values.
    pub fn add_override_impact(&mut self, impact: &OverrideImpact) {
        self.override_impact.merge(impact);
    }

    /// Returns whether the edit changes governance, such as `final` or `inherit`, rather than values.
    pub const fn is_governance(&self) -> bool {
        self.is_governance
    }

    /// Returns whether the verdict must include validated views, because the edited namespace's own schemas are not
    /// enough.
    pub(crate) fn needs_validated_views(&self) -> bool {
        let binds_schema = |view: &ViewEffect| view.namespace.settings.governance.schema.is_some();
        self.descendants.iter().any(binds_schema)
            || !self.final_keys().is_empty()
            || !self.merged_keys.is_empty()
            || (self.is_governance && self.own.schema_owners().next().is_some())
    }
}
