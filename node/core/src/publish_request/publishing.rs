//! What reviewers approve besides the values: when a change is published, and how it may be undone.

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{Period, StandbyName, Timestamp};

/// A request's undo and scheduling options. They are part of its digest, so reviewers approve them with the values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct PublishingOptions {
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
    /// Whether the change goes ahead of others in a rollout, and passes a freeze that its approvers could lift.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub urgent: bool,
    /// How long after publication the leader takes the change back. For a standby change, the longest activation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_after: Option<Period>,
    /// The name under which the approved change waits for a publisher to activate it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub standby: Option<StandbyName>,
    /// How long after submission a standby change can be activated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub available_for: Option<Period>,
}

impl PublishingOptions {
    /// The longest that an urgent change soaks in a stage.
    pub const URGENT_SOAK: Period = Period::from_secs(5);
    /// The longest `expires_after`.
    pub const MAX_EXPIRY: Period = Period::from_secs(30 * 86_400);
    /// The longest `available_for`.
    pub const MAX_AVAILABILITY: Period = Period::from_secs(366 * 86_400);
    /// The default `expires_after` of a standby change.
    pub const DEFAULT_ACTIVATION: Period = Period::from_secs(3600);
    /// The default `available_for`.
    pub const DEFAULT_AVAILABILITY: Period = Period::from_secs(90 * 86_400);

    /// Whether one person may take the published change back, for some time.
    pub const fn allows_undo(&self) -> bool {
        self.undo_window.is_some() || self.expires_after.is_some()
    }

    /// Returns whether no option is set, as in every request at cluster version 1.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns `publish_at` if it is not after `now`.
    pub fn past_schedule(self, now: Timestamp) -> Option<Timestamp> {
        self.publish_at.filter(|at| *at <= now)
    }

    /// The options with which a `ConfigSet` requests its values at `now`. Its manifest outlasts its `publishAt`, and must
    /// stay valid for a later edit, a revert or a rebuild.
    #[must_use]
    pub fn without_past_schedule(self, now: Timestamp) -> Self {
        Self {
            publish_at: self.publish_at.filter(|at| *at > now),
            ..self
        }
    }

    /// Combines the `content` digest with these options. Empty options leave it unchanged.
    pub fn bind_to_digest(self, content: Digest) -> Digest {
        #[derive(Serialize)]
        struct OptionsDigestInput {
            content: Digest,
            #[serde(rename = "terms")]
            options: PublishingOptions,
        }
        if self.is_empty() {
            return content;
        }
        Digest::of_canonical(&OptionsDigestInput { content, options: self })
    }
}
