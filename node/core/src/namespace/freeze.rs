//! Change freezes: periods during which a namespace and its descendants publish nothing.

use serde::{Deserialize, Serialize};

use crate::ids::Timestamp;

/// A change freeze: approved requests wait, direct writes are rejected, and undo still works. Lifting it early needs
/// approval.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Freeze {
    /// Start of the freeze. Default: now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, format = DateTime))]
    pub from: Option<Timestamp>,
    /// End of the freeze. Default: when it is lifted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, format = DateTime))]
    pub until: Option<Timestamp>,
    /// Reason for the freeze: at most 256 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl Freeze {
    pub(crate) const MAX_REASON_BYTES: usize = 256;

    /// Returns whether the freeze is active at `time`.
    pub fn covers(&self, time: Timestamp) -> bool {
        self.from.is_none_or(|from| from <= time) && self.until.is_none_or(|until| time < until)
    }

    /// Returns whether replacing this freeze with `new` at `now` would unfreeze any current or future time.
    pub(crate) fn is_lifted_by(&self, new: Option<&Self>, now: Timestamp) -> bool {
        let Self { from, until, reason: _ } = self;
        let start = from.map_or(now, |from| from.max(now));
        let lasts = |new: &Self| new.until.is_none() || (until.is_some() && new.until >= *until);
        self.covers(start) && !new.is_some_and(|new| new.covers(start) && lasts(new))
    }
}
