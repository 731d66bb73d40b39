//! `workflow.protectInherited`: what the namespaces whose values an edit changes require of it.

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
    /// The workflow that applies in the namespace.
    pub fn workflow(&self) -> Workflow {
        effective_workflow(iter_lineage(&self.lineage))
    }

    /// Approvals that a change of its values needs from people; 0 if it may be written directly.
    pub fn required_approvals(&self) -> u8 {
        let workflow = self.workflow();
        if workflow.require_approval {
            workflow.min_approvers
        } else {
            0
        }
    }

    /// Its freeze at `time`, or an ancestor's.
    pub fn freeze(&self, time: Timestamp) -> Option<Hold<'_>> {
        freeze_at(&self.lineage, time).map(|(path, freeze)| Hold::Frozen(path, freeze))
    }
}

impl Effect {
    /// The views whose values change without going through their own workflow. A change of `final` or `inherit` bypasses that
    /// of the edited namespace too.
    pub fn indirectly_changed(&self) -> impl Iterator<Item = &ViewEffect> {
        let own = Some(&self.own).filter(|own| self.is_governance && self.affects(own));
        own.into_iter().chain(self.affected_descendants())
    }

    /// Those of them that are protected.
    pub fn protected(&self, cluster: &ClusterRecord) -> impl Iterator<Item = &ViewEffect> {
        self.indirectly_changed()
            .filter(|view| is_protected(&view.lineage, cluster))
    }

    /// Approvals that the strictest protected view requires; 0 if none requires any.
    pub fn required_approvals(&self, cluster: &ClusterRecord) -> u8 {
        let required = self.protected(cluster).map(ViewEffect::required_approvals);
        required.max().unwrap_or(0)
    }

    /// Of the protected views that are frozen at `time`, the one that thaws last, with its freeze.
    pub fn freeze(&self, cluster: &ClusterRecord, time: Timestamp) -> Option<(&ViewEffect, Hold<'_>)> {
        let frozen = self.protected(cluster).filter_map(|it| Some((it, it.freeze(time)?)));
        frozen.max_by_key(|(_, hold)| (hold.until().is_none(), hold.until()))
    }
}
