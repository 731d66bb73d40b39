//! Decides which requests need no approval: those under `minApprovers: 0`, instant rollbacks, and governance changes
//! while review is off.

use std::sync::Arc;

use crate::access::Action;
use crate::identity::Identity;
use crate::namespace::{ConfigNamespace, effective_workflow, is_authorized, iter_lineage};
use crate::principal::Actor;
use crate::publish_request::{PublishRequest, RequestState, Subject};

impl PublishRequest {
    /// Returns whether this request is published without any approval. A recovery of root admins does not count, since
    /// they can reject it.
    pub fn is_unreviewed(&self) -> bool {
        self.required_approvals == 0 && !self.is_admin_recovery()
    }

    /// Returns whether this request was submitted as an instant rollback, and has not returned to review since.
    pub(crate) fn is_instant_rollback(&self) -> bool {
        self.is_unreviewed() && self.requirements.restored_approvals.is_some()
    }

    /// Leaves it to the leader to publish this request like any whose hold has ended, so that no check has a second path.
    pub(crate) fn skip_review(&mut self) {
        self.required_approvals = 0;
        self.state = RequestState::Approved;
        self.is_held = !self.waits_for_publisher && !self.is_standby();
    }
}

/// Returns whether the requester may make this change alone, under the current policy and roles. Protected descendants
/// are not considered: they raise the request's required approvals.
pub(crate) fn needs_no_review(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> bool {
    let governs_alone = || {
        let root = lineage.last().map(std::slice::from_ref).unwrap_or_default();
        identity.owner.is_some() && may_requester(request, Action::Govern, root, identity)
    };
    let may_act_alone = match request.subject {
        Subject::Governance(_) => governs_alone(),
        Subject::Key(_) if request.is_instant_rollback() => {
            effective_workflow(iter_lineage(lineage)).allows_instant_rollback()
                && may_requester(request, Action::Rollback, lineage, identity)
        }
        Subject::Key(_) => {
            effective_workflow(iter_lineage(lineage)).min_approvers == 0
                && may_requester(request, Action::Publish, lineage, identity)
                && (!request.needs_admin() || governs_alone())
        }
    };
    may_act_alone && request.requirements.rules.is_empty()
}

fn may_requester(
    request: &PublishRequest,
    action: Action,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> bool {
    request.steps.first().is_some_and(|submission| {
        let login = Actor {
            groups: submission.groups.clone(),
            ..Actor::new(submission.login.as_ref().unwrap_or(&submission.actor).clone())
        };
        is_authorized(iter_lineage(lineage), &identity.resolve_actor(&login), action)
    })
}
