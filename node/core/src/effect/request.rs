//! The effect of a publish request: computing it, recording it at submission, and comparing it with what was recorded.
//!
//! A view is *protected* if it has `workflow.protectInherited`, so that its own approvals and freezes apply to the
//! values that it inherits. A request *reveals* a stored value if readers get it only afterwards, as when an override
//! is deleted or `final` is cleared. Reviewers approve those values too, so the request records them in `inheritance`,
//! and is outdated if they change. `spec()` is `None` for a governance request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Edit, Effect, KeyEffect, ViewEffect, instant_rollback};
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::entry::Origin;
use crate::hold::{Hold, frozen_lineages};
use crate::ids::{ConfigKey, Timestamp};
use crate::namespace::{ConfigNamespace, SettingsField};
use crate::obstacles::authorized_subjects;
use crate::publish_request::{GovernanceChange, Inheritance, PublishRequest, RequestState, RequiredRule, Subject};
use crate::reviewers::{could_lift_freeze, is_submitted_by_machine};
use crate::state::StateView;

impl PublishRequest {
    /// The edit that publishing this request in `namespace` would make, or `None` if it cannot alter a view.
    pub fn to_edit(&self, namespace: &ConfigNamespace) -> Option<Edit<'_>> {
        match &self.subject {
            Subject::Key(_) => Some(self.to_value_edit()),
            // No view remains to be validated; see `raise_subtree_requirements` for its approvals.
            Subject::Governance(_) if self.subtree().is_some() => None,
            Subject::Governance(change) => match change.as_ref() {
                GovernanceChange::Entry { key, meta } => Some(Edit::Final(key, meta.is_final)),
                GovernanceChange::Settings(change) => {
                    let is_flipped = change.settings.governance.inherit != namespace.settings.governance.inherit;
                    (is_flipped && change.scope.replaces(&SettingsField::Inherit))
                        .then_some(Edit::Settings(&change.settings))
                }
                GovernanceChange::Identity(_)
                | GovernanceChange::StampKey(_)
                | GovernanceChange::Erasure(_)
                | GovernanceChange::Cluster(_) => None,
            },
        }
    }

    /// The edit of the request's keys, including those that already have the requested value.
    pub fn to_value_edit(&self) -> Edit<'_> {
        Edit::Values(self.changes().map(|change| (change.key, change.value)).collect())
    }

    /// Among the protected views of `effect`, the one whose freeze holds this request back longest at `time`.
    pub fn freeze_below<'e>(
        &self,
        effect: &'e Effect,
        cluster: &ClusterRecord,
        time: Timestamp,
    ) -> Option<(&'e ViewEffect, Hold<'e>)> {
        let views = effect.protected_views(cluster);
        let frozen = views.filter_map(|it| Some((it, self.freeze(it.lineage(), &cluster.identity, time)?)));
        frozen.max_by_key(|(_, hold)| (hold.until().is_none(), hold.until()))
    }

    /// The lineages of the frozen namespaces that this request passes with enough admins, because it is urgent: its
    /// own and those above, and those of the protected views of `effect`.
    pub fn freezes_to_pass<'a>(
        &self,
        lineage: &'a [Arc<ConfigNamespace>],
        effect: Option<&'a Effect>,
        cluster: &ClusterRecord,
        now: Timestamp,
    ) -> Vec<&'a [Arc<ConfigNamespace>]> {
        if !self.options.urgent {
            return Vec::new();
        }
        let time = self.options.publish_at.map_or(now, |later| later.max(now));
        let protected = effect.into_iter().flat_map(|it| it.protected_views(cluster));
        let lineages = protected.map(ViewEffect::lineage).chain([lineage]);
        let frozen = lineages.flat_map(|lineage| frozen_lineages(lineage, time));
        frozen.map(|(lineage, _)| lineage).collect()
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
        let written = self.effective_changes().map(|change| change.key).collect();
        let mut effect = Effect::compute_for_request(view, lineage, &edit, &written)?;
        // `reach` has the affected descendants that only the leader can find, by parsing values. Keep those found so
        // far.
        if let Some((effect, recorded)) = effect.as_mut().zip(self.inheritance.as_ref()) {
            effect.add_override_impact(&recorded.reach);
        }
        Ok(effect)
    }

    /// This request with the approver rules that apply now. The stored ones are those of its last decision.
    pub fn with_current_rules<V: StateView>(
        &self,
        view: &V,
        lineage: &[Arc<ConfigNamespace>],
    ) -> Result<Self, V::Error> {
        let mut request = self.clone();
        let cluster = view
            .cluster()?
            .filter(|it| it.has(Feature::CurrentRules) && !self.state.is_final());
        if let Some(cluster) = cluster
            && let Some(effect) = self.compute_effect(view, lineage)?
        {
            request.raise_review_rules(&effect, &cluster);
        }
        if !self.state.is_final() {
            request.raise_subtree_requirements(view)?;
        }
        Ok(request)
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

    /// Returns whether the rules ask for no review of this new request. Its `effect` must be recorded already.
    pub(crate) fn may_skip_review(
        &self,
        are_authors_exempt: bool,
        effect: Option<&Effect>,
        cluster: &ClusterRecord,
    ) -> bool {
        self.state == RequestState::PendingReview
            && are_authors_exempt
            && effect.is_none_or(|effect| effect.required_approvals(cluster) == 0)
    }

    /// Raises the request's required approvals to what the namespaces changed by `effect` need, and records the
    /// affected descendants. The number never drops while a request is open.
    pub fn raise_requirements(&mut self, effect: &Effect, cluster: &ClusterRecord) {
        // An instant rollback whose effect has come to need a review continues as an ordinary request.
        self.requirements
            .restored_approvals
            .take_if(|approvals| instant_rollback::effect_needs_review(effect, *approvals, cluster));
        let required = if self.is_instant_rollback() {
            0
        } else {
            self.required_approvals_for(effect, cluster)
        };
        // A governance request needs these further approvals only for the values that it changes, so publishers may
        // give them.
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

    /// Collects the approver rules and `minNativeApprovals` of the request's lineage and of the protected namespaces that
    /// `effect` changes.
    pub(crate) fn raise_review_rules(&mut self, effect: &Effect, cluster: &ClusterRecord) {
        let mut requirements = std::mem::take(&mut self.requirements);
        let is_current = cluster.has(Feature::CurrentRules);
        if is_current {
            // Removing a rule needed approval itself, and may be the only way to publish the request.
            requirements.rules.clear();
        }
        let keys = self.effective_changes().map(|change| change.key);
        let mut seen = BTreeSet::new();
        let rules = effect.own_rules(keys, cluster).chain(effect.protected_rules(cluster));
        for matched in rules.filter(|it| seen.insert((it.namespace, it.rule))) {
            // If a descendant sets the rule, `below` is that descendant's lineage, and otherwise it is empty. Its
            // reviewers are recorded, because they can meet the rule without a role in the request's namespace.
            let lineage = matched.view.lineage();
            let owner = lineage.iter().position(|it| it.path == *matched.namespace);
            let owner = owner.filter(|_| is_current && matched.namespace.is_below(&self.namespace));
            let below = owner.and_then(|position| lineage.get(position..)).unwrap_or_default();
            let reviewers = authorized_subjects(below, matched.rule.required_action());
            // An urgent request bypasses a descendant's rule for machines if it could also pass a freeze there.
            let may_be_passed = matched.rule.machines && self.options.urgent && !below.is_empty();
            requirements.add(RequiredRule {
                is_passed_below: may_be_passed && could_lift_freeze(self, below, &cluster.identity),
                ..RequiredRule::new(matched.namespace, matched.rule, reviewers)
            });
        }
        requirements.any_spelling = is_current && !requirements.rules.is_empty();
        // Only requests for values can be approved through pull requests, so only they need a minimum of native
        // approvals.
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
