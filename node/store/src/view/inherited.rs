//! Finds the ancestors' audit events that have reached a namespace, by merging the rows of its path and those above.
//!
//! Each row belongs to a record of `confman_core::inherited`, and the nearest row of a record decides. The namespace
//! need not exist any more, and gets only the events of the times when it did.

use std::collections::BTreeSet;
use std::ops::{Bound, RangeBounds as _, RangeInclusive};

use confman_core::ids::NamespacePath;
use rocksdb::DBRawIterator;

use super::SnapshotView;
use super::listing::{AuditPosition, AuditRange, PageBudget, RangeScan, ScanOrder};
use crate::codec::event_runs;
use crate::generation::ReadError;
use crate::keys::{self, Family};

const DAMAGED_ROW: ReadError = ReadError::Missing {
    prefix: keys::INHERITED_EVENTS_PREFIX,
};

/// Stepping over this many log entries counts as scanning one event.
const MISSED_ENTRIES_PER_EVENT: usize = 32;

/// The next event of a scan.
#[derive(Clone, Copy)]
pub(super) enum Step {
    /// An event in the namespace's log.
    Listed(AuditPosition),
    /// An ancestor's event that did not reach the namespace. It stands for many, so that a scan can end among them.
    Missed(AuditPosition),
}

/// Yields the inherited events of a range, in its order.
pub(super) struct InheritedPositions<'v> {
    range: AuditRange,
    /// The log entries at whose start the namespace existed, oldest first.
    lifetimes: Vec<RangeInclusive<u64>>,
    /// The unread rows of each path, nearest first.
    rows: Vec<DBRawIterator<'v>>,
    /// The remaining events of the log entry that was read last. The next one is at the end.
    ready: Vec<AuditPosition>,
    /// The log entries that were stepped over since the last [`Step::Missed`].
    missed_entries: usize,
}

impl<'v> InheritedPositions<'v> {
    pub(super) const fn none(range: AuditRange) -> Self {
        Self {
            range,
            lifetimes: Vec::new(),
            rows: Vec::new(),
            ready: Vec::new(),
            missed_entries: 0,
        }
    }

    pub(super) fn of(view: &'v SnapshotView<'_>, path: &NamespacePath, range: AuditRange) -> Result<Self, ReadError> {
        let mut positions = Self::none(range);
        if path.is_root() {
            return Ok(positions);
        }
        positions.lifetimes = load_lifetimes(view, path)?;
        let (Some(oldest), Some(newest)) = (positions.lifetimes.first(), positions.lifetimes.last()) else {
            return Ok(positions);
        };
        let first = index_of(range.from).unwrap_or(0).max(*oldest.start());
        let last = index_of(range.to).unwrap_or(u64::MAX).min(*newest.end());
        if first > last {
            return Ok(positions);
        }

        for above in path.self_and_ancestors() {
            let mut scan = RangeScan::for_prefix(Family::Audit, keys::inherited_events_key(&above, first, 0));
            scan.to = keys::prefix_upper_bound(&keys::inherited_events_key(&above, last, u32::MAX));
            scan.order = range.order;
            positions.rows.push(view.open_rows(scan));
        }
        Ok(positions)
    }

    /// Returns the next event that comes before `listed`, which the caller has found elsewhere, and never `listed`
    /// itself. Reads no further than the log entry of `listed`.
    pub(super) fn next_before(&mut self, listed: Option<AuditPosition>) -> Result<Option<Step>, ReadError> {
        let AuditRange { from, to, order, .. } = self.range;
        while self.ready.is_empty() {
            let is_due = |index: &u64| listed.is_none_or(|listed| !order.precedes(&listed.index, index));
            let Some(index) = self.next_index()?.filter(is_due) else {
                return Ok(None);
            };
            let any_event = self.read_entry(index)?;

            if self.ready.is_empty() && listed.is_none_or(|listed| listed.index != index) {
                self.missed_entries += 1;
                if self.missed_entries >= MISSED_ENTRIES_PER_EVENT
                    && let Some(missed) = any_event.filter(|at| (from, to).contains(at))
                {
                    self.missed_entries = 0;
                    return Ok(Some(Step::Missed(missed)));
                }
            }
        }
        let next = self
            .ready
            .pop_if(|next| listed.is_none_or(|listed| !order.precedes(&listed, &*next)));
        Ok(next.filter(|next| Some(*next) != listed).map(Step::Listed))
    }

    /// The log index of the first unread row.
    fn next_index(&self) -> Result<Option<u64>, ReadError> {
        let mut first = None;
        for rows in &self.rows {
            let Some(key) = rows.key() else {
                rows.status()?;
                continue;
            };
            let (index, _) = keys::parse_audit_position(key).ok_or(DAMAGED_ROW)?;
            if first.is_none_or(|first| self.range.order.precedes(&index, &first)) {
                first = Some(index);
            }
        }
        Ok(first)
    }

    /// Moves past the rows of the log entry `index`, and puts its events into `ready`. Returns one of the events that
    /// the rows name, whether or not it has reached the namespace.
    fn read_entry(&mut self, index: u64) -> Result<Option<AuditPosition>, ReadError> {
        let AuditRange { from, to, order, .. } = self.range;
        let (mut decided_records, mut events) = (BTreeSet::new(), BTreeSet::<u32>::new());
        let mut any_seq: Option<u32> = None;
        for rows in &mut self.rows {
            while let Some((key, value)) = rows.item() {
                let (row_index, record) = keys::parse_audit_position(key).ok_or(DAMAGED_ROW)?;
                if row_index != index {
                    break;
                }
                let runs = event_runs::decode(value).ok_or(DAMAGED_ROW)?;
                any_seq = runs.first().map(|run| *run.start()).or(any_seq);
                if decided_records.insert(record) {
                    events.extend(runs.into_iter().flatten());
                }
                order.advance(rows);
            }
            // A row that could not be read may have been the nearest.
            rows.status()?;
        }

        if self.lifetimes.iter().any(|lifetime| lifetime.contains(&index)) {
            let positions = events.into_iter().map(|seq| AuditPosition { index, seq });
            self.ready = positions.filter(|at| (from, to).contains(at)).collect();
            if order == ScanOrder::OldestFirst {
                self.ready.reverse();
            }
        }
        Ok(any_seq.map(|seq| AuditPosition { index, seq }))
    }
}

const fn index_of(bound: Bound<AuditPosition>) -> Option<u64> {
    match bound {
        Bound::Included(at) | Bound::Excluded(at) => Some(at.index),
        Bound::Unbounded => None,
    }
}

/// Returns the log entries at whose start a namespace existed at `path`. One that was created before cluster version 10
/// has no row for that, but is also older than every record of inherited events.
fn load_lifetimes(view: &SnapshotView<'_>, path: &NamespacePath) -> Result<Vec<RangeInclusive<u64>>, ReadError> {
    let mut lifetimes = Vec::new();
    let (mut since, mut exists) = (0, view.namespaces().contains_key(path));
    let scan = RangeScan::for_prefix(Family::Audit, keys::lifetime_prefix(path));
    view.scan(scan, &mut PageBudget::for_items(usize::MAX), |key, _| {
        let (index, is_created) = keys::parse_lifetime_key(key).ok_or(DAMAGED_ROW)?;
        if is_created {
            since = index + 1;
        } else {
            lifetimes.push(since..=index);
        }
        exists = is_created;
        Ok(0)
    })?;
    lifetimes.extend(exists.then_some(since..=u64::MAX));
    Ok(lifetimes)
}
