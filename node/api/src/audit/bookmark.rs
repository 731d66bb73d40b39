//! The value of the `after` parameter.

use std::fmt;
use std::str::FromStr;

use confman_core::audit::AuditEvent;
use serde::{Deserialize, Serialize};

/// How far the audit log has been read: up to an event, written as its ID, or up to the end of a log entry, written as
/// its index. The default is the start of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct AuditBookmark {
    /// Index of the log entry.
    pub index: u64,
    /// The last event of that entry that has been read; `u32::MAX` for all of them.
    pub seq: u32,
}

/// The text is no [`AuditBookmark`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("must be the ID of an event, such as evt_42_0, or a log index")]
pub struct InvalidBookmark;

impl AuditBookmark {
    /// Returns the bookmark after every event of the log entry at `index`.
    pub const fn end_of_entry(index: u64) -> Self {
        Self { index, seq: u32::MAX }
    }
}

impl Default for AuditBookmark {
    fn default() -> Self {
        Self::end_of_entry(0)
    }
}

impl FromStr for AuditBookmark {
    type Err = InvalidBookmark;

    fn from_str(text: &str) -> Result<Self, InvalidBookmark> {
        let event = || {
            let (index, seq) = text.strip_prefix("evt_")?.split_once('_')?;
            Some(Self {
                index: index.parse().ok()?,
                seq: seq.parse().ok()?,
            })
        };
        let entry = text.parse().ok().map(Self::end_of_entry);
        entry.or_else(event).ok_or(InvalidBookmark)
    }
}

impl fmt::Display for AuditBookmark {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.seq {
            u32::MAX => write!(formatter, "{}", self.index),
            seq => formatter.write_str(&AuditEvent::format_id(self.index, seq)),
        }
    }
}

impl From<AuditBookmark> for String {
    fn from(bookmark: AuditBookmark) -> Self {
        bookmark.to_string()
    }
}

impl TryFrom<String> for AuditBookmark {
    type Error = InvalidBookmark;

    fn try_from(text: String) -> Result<Self, InvalidBookmark> {
        text.parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bookmarks_round_trip_and_sort_in_log_order() {
        let texts = ["0", "evt_9_0", "evt_9_10", "9", "evt_10_0"];
        let bookmarks = texts.map(|text| text.parse::<AuditBookmark>().expect("a bookmark"));
        assert!(bookmarks.is_sorted());
        assert_eq!(bookmarks.map(String::from), texts);
        for text in ["", "evt_9", "evt_9_", "evt_9_0_0", "9.0", "-1", "evt_9_4294967296"] {
            assert_eq!(text.parse::<AuditBookmark>(), Err(InvalidBookmark), "{text}");
        }
    }
}
