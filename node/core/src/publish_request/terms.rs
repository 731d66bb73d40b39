//! What reviewers approve besides the values: when a change is published, and how it may be undone.

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{Period, Timestamp};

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

    /// The terms that are set, each with the cluster version that introduced it.
    pub(super) fn features(self) -> impl Iterator<Item = (u16, &'static str)> {
        // No `..`, so that a new term does not compile until it has a row.
        let Self {
            undo_window,
            auto_undo,
            publish_at,
        } = self;
        let features = [
            undo_window.map(|_| (2, "undoWindow")),
            auto_undo.then_some((2, "autoUndo")),
            publish_at.map(|_| (2, "publishAt")),
        ];
        features.into_iter().flatten()
    }

    /// Returns `publish_at` if it is not after `now`.
    pub fn past_schedule(self, now: Timestamp) -> Option<Timestamp> {
        self.publish_at.filter(|at| *at <= now)
    }

    /// Combines the `content` digest with these terms. Empty terms leave it unchanged.
    pub fn bind_to_digest(self, content: Digest) -> Digest {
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
