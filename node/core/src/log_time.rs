//! The log's time never goes back by itself. This says when it is ahead of a clock, and what earlier timestamps mean
//! once root admins have reset it.

use serde::{Deserialize, Serialize};

use crate::api_key::ApiKeyRecord;
use crate::ids::Timestamp;
use crate::principal::Actor;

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

    /// The age of `time`, which is the greatest possible if a reset has left it in the future. Without a reset it can be
    /// negative, because an entry without an audit event does not advance the log's time.
    pub(crate) fn age_ms(&self, time: Timestamp, now: Timestamp) -> i64 {
        if time > now && !self.done.is_empty() {
            return i64::MAX;
        }
        now.as_millis().saturating_sub(time.as_millis())
    }

    /// The latest time that the log has had since `key` was issued, so that an expired key stays expired.
    pub(crate) fn latest_time_for(&self, key: &ApiKeyRecord, now: Timestamp) -> Timestamp {
        let is_misdated = key.created_at > now;
        let later = self
            .done
            .iter()
            .filter(|reset| is_misdated || key.created_at < reset.to);
        later.fold(now, |time, reset| time.max(reset.from))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api_key::KeyScope;
    use crate::digest::Digest;
    use crate::principal::Principal;

    fn reset_from_900_to_100() -> TimeResets {
        let (from, to) = (Timestamp::from_millis(900), Timestamp::from_millis(100));
        TimeResets {
            done: vec![TimeReset { index: 7, from, to }],
            pending: None,
        }
    }

    #[test]
    fn future_time_counts_as_old_only_after_a_reset() {
        let (time, now) = (Timestamp::from_millis(205), Timestamp::from_millis(200));
        assert_eq!(TimeResets::default().age_ms(time, now), -5);
        assert_eq!(reset_from_900_to_100().age_ms(time, now), i64::MAX);
    }

    #[test]
    fn api_key_that_expired_before_a_reset_stays_expired() {
        for (issued, at, is_active) in [("before", 50, false), ("while ahead", 800, false), ("after", 150, true)] {
            let key = ApiKeyRecord {
                name: "writer".to_owned(),
                hash: Digest::ZERO,
                environment: "prod".to_owned(),
                scope: KeyScope::default(),
                created_by: Principal::user("ada"),
                created_at: Timestamp::from_millis(at),
                expires_at: Some(Timestamp::from_millis(850)),
                revoked_at: None,
            };
            let time = reset_from_900_to_100().latest_time_for(&key, Timestamp::from_millis(200));
            assert_eq!(key.check_active(time).is_ok(), is_active, "{issued}");
        }
    }
}
