//! Decides where a watch starts: after the client's resume position, or with a reset if this node cannot resume from
//! it.

use std::ops::Bound;

use confman_api::watch::ResetReason;
use confman_core::digest::Digest;
use confman_core::ids::NamespacePath;
use confman_core::state::StateView as _;
use confman_store::{AuditPosition, ReadError, SnapshotView};

use super::{change, history};

/// Parses `INDEX` (after all of that log entry) or `INDEX.SEQ` (after that change).
pub(crate) fn parse_position(text: &str) -> Option<AuditPosition> {
    // `parse` alone would accept a leading `+`.
    if !text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return None;
    }
    match text.split_once('.') {
        None => Some(end_of_entry(text.parse().ok()?)),
        Some((index, seq)) => Some(AuditPosition {
            index: index.parse().ok()?,
            seq: seq.parse().ok()?,
        }),
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WatchStart {
    After(AuditPosition),
    /// The watch sends a reset, since changes may have been missed, then continues after this log index.
    Reset(ResetReason, u64),
}

/// What the audit trail says about a requested position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct PositionInfo {
    /// Index of the last applied log entry.
    applied: u64,
    /// A change exists at exactly this position.
    exists: bool,
    /// The position's log entry was lost in a disaster recovery.
    lost: bool,
    /// The oldest retained change, if older ones have been pruned.
    oldest_kept: Option<AuditPosition>,
}

impl WatchStart {
    /// Decides where a watch that resumes after `requested` starts. `None` starts at the current position.
    pub(crate) fn resolve(view: &SnapshotView<'_>, requested: Option<AuditPosition>) -> Result<Self, ReadError> {
        let applied = history::applied_index(view);
        let Some(requested) = requested else {
            return Ok(Self::After(end_of_entry(applied)));
        };
        let root = NamespacePath::root();
        let first = |from, to| {
            let page = history::read_events(view, &root, (from, to), 1);
            page.map(|page| page.items.into_iter().next())
        };
        let cluster = view.cluster()?;
        let info = PositionInfo {
            applied,
            lost: cluster.is_some_and(|cluster| cluster.has_lost_entry(requested.index)),
            exists: first(Bound::Included(requested), Bound::Included(requested))?.is_some(),
            oldest_kept: first(Bound::Unbounded, Bound::Unbounded)?
                .filter(|oldest| oldest.previous_hash != Digest::ZERO)
                .map(|oldest| change::audit_position(&oldest)),
        };
        Ok(Self::from_position_info(requested, info))
    }

    fn from_position_info(requested: AuditPosition, info: PositionInfo) -> Self {
        let reset = |reason| Self::Reset(reason, info.applied);
        let names_a_change = requested.seq != u32::MAX;
        if requested.index > info.applied {
            reset(ResetReason::AheadOfLog)
        } else if info.lost {
            reset(ResetReason::Recovered)
        } else if !info.exists && info.oldest_kept.is_some_and(|oldest| requested < oldest) {
            reset(ResetReason::TooOld)
        } else if names_a_change && !info.exists {
            reset(ResetReason::Unknown)
        } else {
            Self::After(requested)
        }
    }

    /// The position after which changes are delivered.
    pub(crate) fn position(self) -> AuditPosition {
        match self {
            Self::After(position) => position,
            Self::Reset(_, index) => end_of_entry(index),
        }
    }
}

/// Returns the position after every change of log entry `index`.
pub(super) fn end_of_entry(index: u64) -> AuditPosition {
    AuditPosition { index, seq: u32::MAX }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(index: u64, seq: u32) -> AuditPosition {
        AuditPosition { index, seq }
    }

    #[test]
    fn position_parses_index_or_change_id() {
        assert_eq!(parse_position("0"), Some(at(0, u32::MAX)));
        assert_eq!(parse_position("17"), Some(at(17, u32::MAX)));
        assert_eq!(parse_position("17.2"), Some(at(17, 2)));
        for bad in [
            "",
            ".",
            "1.",
            ".1",
            "1.2.3",
            "+1",
            "-1",
            "1.+2",
            "x",
            "1 ",
            "99999999999999999999",
            "1.4294967296",
        ] {
            assert_eq!(parse_position(bad), None, "{bad:?}");
        }
    }

    #[test]
    fn unresumable_position_resets_with_reason() {
        let whole = PositionInfo {
            applied: 20,
            exists: false,
            lost: false,
            oldest_kept: None,
        };
        let pruned = PositionInfo {
            oldest_kept: Some(at(5, 0)),
            ..whole
        };
        let lost = PositionInfo { lost: true, ..whole };
        let found = |known| PositionInfo { exists: true, ..known };
        let cases = [
            (at(0, u32::MAX), whole, WatchStart::After(at(0, u32::MAX))),
            (at(20, u32::MAX), whole, WatchStart::After(at(20, u32::MAX))),
            (at(21, u32::MAX), whole, WatchStart::Reset(ResetReason::AheadOfLog, 20)),
            (at(21, 0), whole, WatchStart::Reset(ResetReason::AheadOfLog, 20)),
            (at(7, 0), whole, WatchStart::Reset(ResetReason::Unknown, 20)),
            (at(7, u32::MAX), lost, WatchStart::Reset(ResetReason::Recovered, 20)),
            (at(7, 1), lost, WatchStart::Reset(ResetReason::Recovered, 20)),
            (at(21, 1), lost, WatchStart::Reset(ResetReason::AheadOfLog, 20)),
            (at(7, 0), found(whole), WatchStart::After(at(7, 0))),
            (at(4, u32::MAX), pruned, WatchStart::Reset(ResetReason::TooOld, 20)),
            (at(4, 1), pruned, WatchStart::Reset(ResetReason::TooOld, 20)),
            (at(5, 0), found(pruned), WatchStart::After(at(5, 0))),
            (at(5, u32::MAX), pruned, WatchStart::After(at(5, u32::MAX))),
        ];
        for (requested, known, expected) in cases {
            let start = WatchStart::from_position_info(requested, known);
            assert_eq!(start, expected, "{requested:?} {known:?}");
        }
    }
}
