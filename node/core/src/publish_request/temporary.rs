//! Expiring requests, standby changes and their activations.
//!
//! An expiry is an undo by the leader. An activation is a new expiring request with the values and approvals of its
//! standby change, which itself is never published.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{PublishRequest, RequestState};
use crate::digest::Digest;
use crate::ids::{Period, RequestId, Timestamp};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct TemporaryState {
    /// For a standby change, the digest of the value that its reviewers saw each key replace.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub bases: Vec<Option<Digest>>,
    /// For a standby change, its last activation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub activation: Option<RequestId>,
    /// For an activation, its standby change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub activates: Option<RequestId>,
    /// Why the standby change cannot be activated, or the expired change cannot be taken back.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// For an activation that was extended, its new end. Its options keep the first duration.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub extended_until: Option<Timestamp>,
    /// For a standby change, whether it has ever lost its approval.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub was_reopened: bool,
}

/// How long before the end of its availability a standby change is reported.
const LAPSE_NOTICE: Period = Period::from_secs(14 * 86_400);

/// Why people cannot rely on a standby change that was approved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StandbyProblem<'a> {
    /// An activation would be refused, for this cause.
    Invalid(&'a str),
    BackInReview,
    /// Its availability ends soon, at this time.
    Lapsing(Timestamp),
}

impl fmt::Display for StandbyProblem<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Invalid(cause) => formatter.write_str(cause),
            Self::BackInReview => formatter
                .write_str("the standby change is back in review, and cannot be activated until it is approved again"),
            Self::Lapsing(end) => write!(
                formatter,
                "the standby change is available only until {end}; submit it again"
            ),
        }
    }
}

impl PublishRequest {
    /// For an activation, the ID of its standby change.
    pub fn activates(&self) -> Option<&RequestId> {
        self.temporary.as_ref()?.activates.as_ref()
    }

    /// For a standby change, the ID of its last activation, which may have ended.
    pub fn last_activation(&self) -> Option<&RequestId> {
        self.temporary.as_ref()?.activation.as_ref()
    }

    pub fn is_standby(&self) -> bool {
        self.options.standby.is_some() && self.activates().is_none()
    }

    /// Whether it goes ahead of other changes in a rollout.
    pub fn is_urgent(&self) -> bool {
        self.options.urgent || self.activates().is_some()
    }

    /// When a standby change can no longer be activated.
    pub fn available_until(&self) -> Option<Timestamp> {
        Some(self.options.available_for?.end_from(self.steps.first()?.at))
    }

    /// Returns `None` for any other request, and for a standby change that has never been approved.
    pub fn standby_problem(&self, now: Timestamp) -> Option<StandbyProblem<'_>> {
        if !self.is_standby() || self.state.is_final() {
            return None;
        }
        if self.state == RequestState::PendingReview {
            let state = self.temporary.as_ref()?;
            return (state.was_reopened || state.activation.is_some()).then_some(StandbyProblem::BackInReview);
        }
        if let Some(cause) = self.failure() {
            return Some(StandbyProblem::Invalid(cause));
        }
        let end = self.available_until()?;
        (end <= LAPSE_NOTICE.end_from(now)).then_some(StandbyProblem::Lapsing(end))
    }

    /// When the published change is or was to be taken back.
    pub fn expires_at(&self) -> Option<Timestamp> {
        let first = self.options.expires_after?.end_from(self.published_at()?);
        let extended = self.temporary.as_ref().and_then(|state| state.extended_until);
        Some(extended.unwrap_or(first))
    }

    /// Whether the leader has yet to take it back.
    pub fn awaits_expiry(&self) -> bool {
        self.undone.is_none() && self.expires_at().is_some()
    }

    /// Why an available standby change cannot be activated, or an expired change cannot be taken back.
    pub fn failure(&self) -> Option<&str> {
        let applies = self.state == RequestState::Approved || self.awaits_expiry();
        self.temporary.as_ref()?.failure.as_deref().filter(|_| applies)
    }
}
