//! Implements `workflow.protectInherited`: the approvals and freezes that affected namespaces impose on
//! an edit in an ancestor.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::compute::inheriting_descendants;
use super::{Effect, ViewEffect};
use crate::cluster::ClusterRecord;
use crate::deploy_scope::DeployScopes;
use crate::hold::{Hold, freeze_at};
use crate::ids::{NamespacePath, Timestamp};
use crate::namespace::{ConfigNamespace, Workflow, effective_workflow, inheritance_chain, iter_lineage};
use crate::state::StateView;

/// True if the approvals and freezes of the first namespace of `lineage` also apply to the values that it inherits.
pub fn is_protected(lineage: &[Arc<ConfigNamespace>], cluster: &ClusterRecord) -> bool {
    is_protected_by(effective_workflow(iter_lineage(lineage)), lineage, cluster)
}

/// `workflow` is the effective one of `lineage`.
fn is_protected_by(workflow: Workflow, lineage: &[Arc<ConfigNamespace>], cluster: &ClusterRecord) -> bool {
    let keeps_old_default = workflow.protect_inherited.is_none()
        && lineage
            .first()
            .is_some_and(|own| cluster.unprotected_paths.contains(&own.path))
        && inheritance_chain(iter_lineage(lineage)).skip(1).any(accepts_deploys);
    cluster.protects_inherited(workflow) && !keeps_old_default
}

/// See [`ViewEffect::required_approvals`].
pub(super) fn required_approvals(lineage: &[Arc<ConfigNamespace>]) -> u8 {
    approvals_required_by(effective_workflow(iter_lineage(lineage)))
}

const fn approvals_required_by(workflow: Workflow) -> u8 {
    if workflow.require_approval {
        workflow.min_approvers
    } else {
        0
    }
}

/// The namespaces that inherit from one that accepts deploys, and so could block those if they were protected.
pub(crate) fn find_deploy_heirs<V: StateView>(view: &V) -> Result<BTreeSet<NamespacePath>, V::Error> {
    let root = NamespacePath::root();
    let mut heirs = BTreeSet::new();
    for namespace in view.namespace(&root)?.into_iter().chain(view.namespaces_below(&root)?) {
        if accepts_deploys(&namespace) {
            let descendants = inheriting_descendants(view, &namespace.path)?;
            heirs.extend(descendants.iter().map(|it| it.path.clone()));
        }
    }
    Ok(heirs)
}

fn accepts_deploys(namespace: &ConfigNamespace) -> bool {
    !DeployScopes::from_labels(&namespace.settings.labels).0.is_empty()
}

impl ViewEffect {
    pub(crate) const fn workflow(&self) -> Workflow {
        self.workflow
    }

    /// Approvals required for a change of this namespace's values; 0 if direct writes are allowed.
    pub const fn required_approvals(&self) -> u8 {
        approvals_required_by(self.workflow)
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
            .filter(|view| is_protected_by(view.workflow, &view.lineage, cluster))
    }

    /// Approvals that the strictest protected view requires; 0 if none requires any.
    pub(crate) fn required_approvals(&self, cluster: &ClusterRecord) -> u8 {
        let required = self.protected_views(cluster).map(ViewEffect::required_approvals);
        required.max().unwrap_or(0)
    }

    /// Among the protected views frozen at `time`, the one whose freeze ends last.
    pub(crate) fn longest_freeze(&self, cluster: &ClusterRecord, time: Timestamp) -> Option<(&ViewEffect, Hold<'_>)> {
        let frozen = self
            .protected_views(cluster)
            .filter_map(|it| Some((it, it.freeze_at(time)?)));
        frozen.max_by_key(|(_, hold)| (hold.until().is_none(), hold.until()))
    }
}
