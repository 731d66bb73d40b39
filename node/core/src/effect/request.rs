//! The effect of a publish request: computing it, recording it at submission, and comparing it with what was recorded.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Edit, Effect, KeyEffect};
use crate::cluster::ClusterRecord;
use crate::digest::Digest;
use crate::entry::Origin;
use crate::ids::ConfigKey;
use crate::namespace::{ConfigNamespace, approver_rules};
use crate::publish_request::{GovernanceChange, Inheritance, PublishRequest, Subject};
use crate::reviewers::is_submitted_by_machine;
use crate::state::StateView;
use crate::value::ConfigValue;

impl PublishRequest {
    /// The edit that publishing this request in `namespace` would make, or `None` if it cannot alter a view.
    pub fn to_edit(&self, namespace: &ConfigNamespace) -> Option<Edit<'_>> {
        match &self.subject {
            Subject::Key(_) => Some(self.to_value_edit()),
            Subject::Governance(change) => match change.as_ref() {
                GovernanceChange::Entry { key, meta } => Some(Edit::Final(key, meta.is_final)),
                GovernanceChange::Settings(change) => {
                    let is_flipped = change.settings.governance.inherit != namespace.settings.governance.inherit;
                    is_flipped.then_some(Edit::Settings(&change.settings))
                }
                GovernanceChange::Identity(_) | GovernanceChange::StampKey(_) | GovernanceChange::Cluster(_) => None,
            },
        }
    }

    /// The edit of the request's keys, including those that already have the requested value.
    pub fn to_value_edit(&self) -> Edit<'_> {
        Edit::Values(self.changes().map(|change| (change.key, change.value)).collect())
    }

    /// The values that an undo restores; `None` for a key that the undo deletes.
    pub fn replaced_values<V: StateView>(&self, view: &V) -> Result<Vec<(&ConfigKey, Option<ConfigValue>)>, V::Error> {
        let bases = self.effective_changes().map(|change| {
            let base = view.version(&self.namespace, change.key, change.base_version)?;
            Ok((change.key, base.and_then(|base| base.value)))
        });
        bases.collect()
    }

    /// Computes the effect of publishing this request now, or returns `None` if it cannot alter a view. `lineage` is
    /// the lineage of the request's namespace.
    pub fn compute_effect<V: StateView>(
        &self,
        view: &V,
        lineage: &[Arc<ConfigNamespace>],
    ) -> Result<Option<Effect>, V::Error> {
        let Some(edit) = lineage.first().and_then(|own| self.to_edit(own)) else {
            return Ok(None);
        };
        let mut effect = Effect::compute(view, lineage, &edit)?;
        if let Some((effect, recorded)) = effect.as_mut().zip(self.inheritance.as_ref()) {
            effect.add_override_impact(&recorded.reach);
        }
        Ok(effect)
    }

    /// Records, at submission, the inherited values that `effect` depends on and the approvals that it requires.
    pub(crate) fn record_effect(&mut self, effect: &Effect, cluster: &ClusterRecord) {
        self.inheritance = Some(Box::new(Inheritance {
            inherited: effect.inherited().clone(),
            revealed: effect.revealed_digest(),
            ..Inheritance::default()
        }));
        self.raise_requirements(effect, cluster);
    }

    /// Raises the request's required approvals to what the namespaces changed by `effect` need, and records the
    /// affected descendants. Requirements never drop while a request is open.
    pub fn raise_requirements(&mut self, effect: &Effect, cluster: &ClusterRecord) {
        let required = self.required_approvals_for(effect, cluster);
        if required > self.required_approvals && self.spec().is_none() {
            self.inheritance.get_or_insert_default().counts_publishers = true;
        }
        self.required_approvals = self.required_approvals.max(required);
        self.raise_review_rules(effect, cluster);
        if !effect.override_impact.is_empty() {
            self.inheritance
                .get_or_insert_default()
                .reach
                .merge(&effect.override_impact);
        }
    }

    /// Adds the approver rules and `minNativeApprovals` of the request's lineage and of the protected namespaces that
    /// `effect` changes.
    pub(crate) fn raise_review_rules(&mut self, effect: &Effect, cluster: &ClusterRecord) {
        let mut requirements = std::mem::take(&mut self.requirements);
        for (namespace, rule) in approver_rules(effect.own.lineage()) {
            if self.effective_changes().any(|change| rule.matches(change.key)) {
                requirements.add(namespace, rule);
            }
        }
        for protected in effect.protected_rules(cluster) {
            requirements.add(protected.namespace, protected.rule);
        }
        if self.spec().is_some() {
            let views = std::iter::once(&effect.own).chain(effect.protected_views(cluster));
            let sources =
                views.filter_map(|view| view.namespace.settings.governance.review_rules.pull_requests.as_ref());
            let minimums = sources.map(|source| source.min_native_approvals);
            requirements.min_native_approvals = minimums.fold(requirements.min_native_approvals, u8::max);
        } else if !requirements.rules.is_empty() {
            // A rule's subjects need not be admins.
            self.inheritance.get_or_insert_default().counts_publishers = true;
        }
        self.requirements = requirements;
    }

    /// The approvals that the protected namespaces changed by `effect` require. If they require any, a request
    /// submitted by a machine needs one more.
    pub(crate) fn required_approvals_for(&self, effect: &Effect, cluster: &ClusterRecord) -> u8 {
        let required = effect.required_approvals(cluster);
        required + u8::from(required > 0 && is_submitted_by_machine(self, &cluster.identity))
    }

    /// The keys that this request deletes and that would now inherit a different value than at submission.
    pub fn keys_with_outdated_inheritance<'a>(&'a self, effect: &'a Effect) -> impl Iterator<Item = &'a ConfigKey> {
        let is_outdated_below = self.reveals_other_values(effect);
        let deleted = self.effective_changes().filter(|change| change.value.is_none());
        deleted.map(|change| change.key).filter(move |key| {
            let was_final = || effect.own_view().key(key).is_some_and(KeyEffect::was_final);
            self.inherits_other_value(key, effect) || (is_outdated_below && was_final())
        })
    }

    /// True if `key`, which `effect` deletes, would inherit another value than the recorded one.
    pub(crate) fn inherits_other_value(&self, key: &ConfigKey, effect: &Effect) -> bool {
        let digest = |origins: &BTreeMap<ConfigKey, Origin>| origins.get(key).map(|origin| origin.digest);
        let recorded = self.inheritance.as_ref();
        recorded.is_some_and(|recorded| digest(&recorded.inherited) != digest(effect.inherited()))
    }

    /// Returns whether the values that a change of `final` or `inherit` would reveal differ from those at submission.
    pub(crate) fn reveals_other_values(&self, effect: &Effect) -> bool {
        let recorded = self.inheritance.as_ref();
        recorded.is_some_and(|recorded| recorded.revealed != effect.revealed_digest())
    }
}

impl Effect {
    /// Digest of the stored values that become visible in any view because a final key is deleted, or `final` or
    /// `inherit` changes.
    fn revealed_digest(&self) -> Option<Digest> {
        // A final key may override only other spellings of itself. Its own value then changes in no view, so count it
        // anyway.
        let is_revealed = |key: &&KeyEffect| key.changes_value() || !self.final_keys().is_empty();
        let own = self.own.keys().filter(|_| self.is_governance).filter(is_revealed);
        let overrides = self.descendants.iter().flat_map(|view| view.overrides.values());
        let keys = own.chain(overrides.filter(|key| key.changes_value()));
        let stored = keys.filter_map(|key| Some((&key.key, key.after().filter(|it| !it.is_new())?.digest)));
        let revealed: BTreeSet<_> = stored.collect();
        (!revealed.is_empty()).then(|| Digest::of_canonical(&revealed))
    }
}
