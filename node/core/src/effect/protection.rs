//! Implements `workflow.protectInherited`: the approvals and freezes that affected namespaces impose on
//! an edit in an ancestor.

use std::sync::Arc;

use super::{Effect, ViewEffect};
use crate::cluster::ClusterRecord;
use crate::hold::{Hold, freeze_at};
use crate::ids::Timestamp;
use crate::namespace::{ConfigNamespace, Workflow, effective_workflow, iter_lineage};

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

    /// Among the protected views frozen at `time`, the one whose freeze ends last.
    pub(crate) fn longest_freeze(&self, cluster: &ClusterRecord, time: Timestamp) -> Option<(&ViewEffect, Hold<'_>)> {
        let frozen = self
            .protected_views(cluster)
            .filter_map(|it| Some((it, it.freeze_at(time)?)));
        frozen.max_by_key(|(_, hold)| (hold.until().is_none(), hold.until()))
    }
}
