//! What reviewers approve besides the values: when a change is published, and how it may be undone.

use serde::{Deserialize, Serialize};

use super::{PublishRequest, RequestState, StepKind};
use crate::digest::Digest;
use crate::ids::{LogPosition, Period, Timestamp};
use crate::namespace::ConfigNamespace;
use crate::principal::Principal;

/// The terms of a request. They are part of its digest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Terms {
    /// How long after publication one person may undo it. In a spec, none is the namespace's default and zero opts out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undo_window: Option<Period>,
    /// Whether the operator may undo it when its rollout or watch fails.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub auto_undo: bool,
    /// It is not published before this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub publish_at: Option<Timestamp>,
}

impl Terms {
    /// True if it has none, like every request of cluster version 1.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The digest of a request with these terms whose changes have the digest `content`.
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

/// Who undid a published request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UndoRecord {
    /// Its requester, a publisher or the operator.
    pub by: Principal,
    /// Proposal time.
    pub at: Timestamp,
    /// Log position.
    pub position: LogPosition,
    /// Why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

impl PublishRequest {
    /// When it was published; none unless it gave a key a new version.
    pub fn published_at(&self) -> Option<Timestamp> {
        let has_published = self.state == RequestState::Published && self.inverse().next().is_some();
        let step = self.steps.iter().find(|step| step.kind == StepKind::Published);
        step.filter(|_| has_published).map(|step| step.at)
    }

    /// True if it was published in an earlier namespace at the path of `namespace`, which has been deleted since.
    pub fn predates(&self, namespace: &ConfigNamespace) -> bool {
        self.published_at().is_some_and(|time| time < namespace.created_at)
    }

    /// When its undo window ends in a namespace that now allows `longest`; none without one, and before publication.
    pub fn undo_until(&self, longest: Period) -> Option<Timestamp> {
        Some(self.terms.undo_window?.min(longest).after(self.published_at()?))
    }
}
