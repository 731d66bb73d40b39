//! The log's time never goes back by itself. This says when it is ahead of a clock, and what earlier timestamps mean
//! once root admins have reset it.

use serde::{Deserialize, Serialize};

use crate::api_key::ApiKeyRecord;
use crate::ids::{Period, Timestamp};
use crate::principal::Actor;
use crate::publish_request::PublishRequest;

/// Leaders' clocks may differ by this much.
const TOLERANCE_SECONDS: u64 = 60;

/// Returns how far `time` is ahead of `clock`, unless clock skew explains that.
pub fn seconds_ahead(time: Timestamp, clock: Timestamp) -> Option<u64> {
    let millis = u64::try_from(time.as_millis().saturating_sub(clock.as_millis())).ok()?;
    Some(millis / 1000).filter(|seconds| *seconds > TOLERANCE_SECONDS)
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct TimeResets {
    /// Oldest first.
    pub done: Vec<TimeReset>,
    pub(crate) pending: Option<PendingReset>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TimeReset {
    /// Log index of the reset and its audit event.
    pub index: u64,
    pub(crate) from: Timestamp,
    pub(crate) to: Timestamp,
}

/// A reset that one root admin has asked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct PendingReset {
    pub(crate) by: Actor,
    /// By the leader's clock.
    pub(crate) until: Timestamp,
}

impl TimeResets {
    pub const fn is_unused(&self) -> bool {
        self.done.is_empty() && self.pending.is_none()
    }

    /// Caps a `time` from the log entry at `index` by the resets that followed it. The corrected times of audit events
    /// never decrease.
    pub fn corrected(&self, index: u64, time: Timestamp) -> Timestamp {
        let later = self.done.iter().filter(|reset| reset.index > index);
        later.fold(time, |time, reset| time.min(reset.to))
    }

    /// Like [`PublishRequest::undo_deadline`], but a reset ends every undo window, so that none opens again.
    pub fn undo_deadline(&self, request: &PublishRequest, longest: Period) -> Option<Timestamp> {
        if let Some(end) = request.expires_at() {
            return Some(end);
        }
        Some(self.corrected(request.published_index()?, request.undo_deadline(longest)?))
    }

    /// The latest time that the log has had since `key` was issued, so that an expired key stays expired.
    pub(crate) fn latest_time_for(&self, key: &ApiKeyRecord, now: Timestamp) -> Timestamp {
        let later = self.done.iter().filter(|reset| key.created_at < reset.to);
        later.fold(now, |time, reset| time.max(reset.from))
    }
}
