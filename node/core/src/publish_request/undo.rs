//! The undo window of a published request, and the record of its undo.

use serde::{Deserialize, Serialize};

use super::{PublishRequest, RequestState, StepKind};
use crate::ids::{LogPosition, Period, Timestamp};
use crate::log_time::TimeResets;
use crate::namespace::ConfigNamespace;
use crate::principal::Principal;

/// Who undid a published request, and when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UndoRecord {
    /// Who undid the request: its requester, a publisher, the operator, or the nodes when it expired.
    pub by: Principal,
    /// Proposal time of the undo.
    pub at: Timestamp,
    pub position: LogPosition,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

impl PublishRequest {
    /// When the request was published, or `None` if it has created no version.
    pub fn published_at(&self) -> Option<Timestamp> {
        let has_published = self.state == RequestState::Published && self.inverse_changes().next().is_some();
        let step = self.steps.iter().find(|step| step.kind == StepKind::Published);
        step.filter(|_| has_published).map(|step| step.at)
    }

    /// The log index at which the request was published.
    pub fn published_index(&self) -> Option<u64> {
        let step = self.steps.iter().find(|step| step.kind == StepKind::Published);
        step.map(|step| step.position.index)
    }

    /// Returns whether the request was published in an earlier, since deleted namespace at the same path.
    pub fn predates_namespace(&self, namespace: &ConfigNamespace) -> bool {
        self.published_at().is_some_and(|time| time < namespace.created_at)
    }

    /// When the undo window ends, with its length capped at `longest`. `None` if the request has no window or is not
    /// published. An expiring request can be undone until it expires.
    pub fn undo_deadline(&self, longest: Period) -> Option<Timestamp> {
        if self.options.expires_after.is_some() {
            return self.expires_at();
        }
        Some(self.options.undo_window?.min(longest).end_from(self.published_at()?))
    }
}

impl TimeResets {
    /// Like [`PublishRequest::undo_deadline`], but a reset ends every undo window, so that none opens again.
    pub fn undo_deadline(&self, request: &PublishRequest, longest: Period) -> Option<Timestamp> {
        if let Some(end) = request.expires_at() {
            return Some(end);
        }
        Some(self.corrected(request.published_index()?, request.undo_deadline(longest)?))
    }
}
