//! What reviewers approve besides the values: when a change is published, and how it may be undone.

use serde::{Deserialize, Serialize};

use super::{PublishRequest, RequestState, StepKind};
use crate::digest::Digest;
use crate::ids::{LogPosition, Period, Timestamp};
use crate::namespace::ConfigNamespace;
use crate::principal::Principal;

/// A request's undo and scheduling options. They are part of its digest, so reviewers approve them with the values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Terms {
    /// How long after publication one person may undo the request. In a spec, `None` uses the namespace's default and
    /// zero opts out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undo_window: Option<Period>,
    /// Whether the operator may undo the request when its rollout or watch fails.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub auto_undo: bool,
    /// The earliest time to publish.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub publish_at: Option<Timestamp>,
}

impl Terms {
    /// Returns whether no term is set, as in every request at cluster version 1.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Combines the `content` digest with these terms. Empty terms leave it unchanged.
    pub fn bind(self, content: Digest) -> Digest {
        #[derive(Serialize)]
        struct TermsDigestInput {
            content: Digest,
            terms: Terms,
        }
        if self.is_empty() {
            return content;
        }
        Digest::of_canonical(&TermsDigestInput { content, terms: self })
    }
}

/// Who undid a published request, and when.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UndoRecord {
    /// The requester, a publisher or the operator.
    pub by: Principal,
    /// Proposal time.
    pub at: Timestamp,
    pub position: LogPosition,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

impl PublishRequest {
    /// When the request was published, or `None` if it has created no version.
    pub fn published_at(&self) -> Option<Timestamp> {
        let has_published = self.state == RequestState::Published && self.inverse().next().is_some();
        let step = self.steps.iter().find(|step| step.kind == StepKind::Published);
        step.filter(|_| has_published).map(|step| step.at)
    }

    /// Returns whether the request was published in an earlier, since deleted namespace at the same path.
    pub fn predates(&self, namespace: &ConfigNamespace) -> bool {
        self.published_at().is_some_and(|time| time < namespace.created_at)
    }

    /// When the undo window expires, if capped at `longest`. `None` without a window or before publication.
    pub fn undo_until(&self, longest: Period) -> Option<Timestamp> {
        Some(self.terms.undo_window?.min(longest).after(self.published_at()?))
    }
}
