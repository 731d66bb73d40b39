//! Implements `workflow.protectInherited`: the approvals, approver rules and freezes that affected namespaces impose on
//! an edit in an ancestor.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Effect, KeyEffect, ViewEffect};
use crate::cluster::ClusterRecord;
use crate::hold::{Hold, freeze_at};
use crate::identity::glob_matches;
use crate::ids::{ConfigKey, NamespacePath, Timestamp};
use crate::namespace::{ConfigNamespace, Workflow, approver_rules, effective_workflow, iter_lineage};
use crate::review_rules::ApproverRule;

/// An approver rule that matches a key whose value changes in a protected view.
pub(crate) struct ProtectedRule<'a> {
    pub(crate) view: &'a ViewEffect,
    /// The namespace that sets the rule.
    pub(crate) namespace: &'a NamespacePath,
    pub(crate) rule: &'a ApproverRule,
}

/// True if the approvals and freezes of the first namespace of `lineage` also apply to the values that it inherits.
pub fn is_protected(lineage: &[Arc<ConfigNamespace>], cluster: &ClusterRecord) -> bool {
    cluster.protects_inherited(effective_workflow(iter_lineage(lineage)))
}

impl ViewEffect {
    pub(crate) fn workflow(&self) -> Workflow {
        effective_workflow(iter_lineage(&self.lineage))
    }

    /// Approvals required for a change of this namespace's values; 0 if direct writes are allowed.
    pub fn required_approvals(&self) -> u8 {
        let workflow = self.workflow();
        if workflow.require_approval {
            workflow.min_approvers
        } else {
            0
        }
    }

    /// The freeze of this namespace or an ancestor that covers `time`.
    pub fn freeze_at(&self, time: Timestamp) -> Option<Hold<'_>> {
        freeze_at(&self.lineage, time).map(|(path, freeze)| Hold::Frozen(path, freeze))
    }
}

impl Effect {
    /// The views whose values change without passing their own namespace's workflow: the affected descendants and, for
    /// a change of `final` or `inherit`, the edited namespace too.
    pub fn indirectly_changed_views(&self) -> impl Iterator<Item = &ViewEffect> {
        let own = Some(&self.own).filter(|own| self.is_governance && self.affects(own));
        own.into_iter().chain(self.affected_descendants())
    }

    /// The indirectly changed views that have `protectInherited` in effect.
    pub(crate) fn protected_views(&self, cluster: &ClusterRecord) -> impl Iterator<Item = &ViewEffect> {
        self.indirectly_changed_views()
            .filter(|view| is_protected(&view.lineage, cluster))
    }

    /// Approvals that the strictest protected view requires; 0 if none requires any.
    pub(crate) fn required_approvals(&self, cluster: &ClusterRecord) -> u8 {
        let required = self.protected_views(cluster).map(ViewEffect::required_approvals);
        required.max().unwrap_or(0)
    }

    /// The approver rules that the protected views impose. A rule appears once for each view that it applies to.
    pub(crate) fn protected_rules<'a>(&'a self, cluster: &'a ClusterRecord) -> impl Iterator<Item = ProtectedRule<'a>> {
        let rules = self.protected_views(cluster).flat_map(|view| {
            approver_rules(&view.lineage).map(move |(namespace, rule)| ProtectedRule { view, namespace, rule })
        });
        // All views have the same edited keys, so each pattern is matched against them only once.
        let mut keys_by_pattern = BTreeMap::<&str, Vec<&ConfigKey>>::new();
        rules.filter(move |ProtectedRule { view, rule, .. }| {
            // A merge or another spelling affects a view without changing the value of any key in it.
            let is_changed =
                |key: &&ConfigKey| self.overrides_reach(view) || view.key(key).is_some_and(KeyEffect::changes_value);
            rule.keys.iter().any(|pattern| {
                let keys = keys_by_pattern.entry(pattern).or_insert_with(|| {
                    let edited = self.own.keys().filter(|key| self.is_governance || key.changes_origin());
                    edited
                        .map(KeyEffect::key)
                        .filter(|key| glob_matches(pattern, key.as_str()))
                        .collect()
                });
                keys.iter().any(is_changed)
            })
        })
    }

    /// Among the protected views frozen at `time`, the one whose freeze ends last.
    pub fn longest_freeze(&self, cluster: &ClusterRecord, time: Timestamp) -> Option<(&ViewEffect, Hold<'_>)> {
        let frozen = self
            .protected_views(cluster)
            .filter_map(|it| Some((it, it.freeze_at(time)?)));
        frozen.max_by_key(|(_, hold)| (hold.until().is_none(), hold.until()))
    }
}
