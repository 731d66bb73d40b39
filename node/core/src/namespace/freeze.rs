//! Change freezes: periods during which a namespace and its descendants publish nothing.

use serde::{Deserialize, Serialize};

use crate::ids::Timestamp;

/// A change freeze. Approved requests wait for its end and direct writes are rejected, but undo still works.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Freeze {
    /// When the freeze starts. `None` starts it immediately.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<Timestamp>,
    /// When the freeze ends. With `None`, it lasts until it is lifted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub until: Option<Timestamp>,
    /// The reason for the freeze, shown to users whose changes it blocks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl Freeze {
    pub const MAX_REASON_BYTES: usize = 256;

    /// Returns whether the freeze is active at `time`.
    pub fn covers(&self, time: Timestamp) -> bool {
        self.from.is_none_or(|from| from <= time) && self.until.is_none_or(|until| time < until)
    }

    /// Returns whether replacing this freeze with `new` at `now` would unfreeze any current or future time.
    pub(crate) fn is_lifted_by(&self, new: Option<&Self>, now: Timestamp) -> bool {
        let start = self.from.map_or(now, |from| from.max(now));
        let lasts = |new: &Self| new.until.is_none() || (self.until.is_some() && new.until >= self.until);
        self.covers(start) && !new.is_some_and(|new| new.covers(start) && lasts(new))
    }
}
