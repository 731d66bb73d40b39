//! Reads pages of the audit log, for the whole cluster or for a namespace subtree.
//!
//! For `/`, a scan reads the events themselves. For another path it reads the subtree index, where a row names one
//! event or a *run*: consecutive events of one log entry, by which an ancestor changed inherited values. A run's key
//! has its first sequence number, and its value the last.

use std::ops::{Bound, RangeBounds as _};

use confman_core::audit::AuditEvent;
use confman_core::ids::NamespacePath;
use confman_core::settings_diff::SettingsRecord;
use confman_core::state::StateView as _;

use super::SnapshotView;
use super::listing::{PAGE_IS_FULL, Page, PageBudget, RangeScan, ScanOrder};
use super::rows::RowSource as _;
use crate::generation::{ReadError, decode_row};
use crate::keys::{self, Family};

/// Size charged to the page budget for an event that is found through the subtree index.
const INDEXED_EVENT_BYTES: usize = 512;
const MISSING_EVENT: ReadError = ReadError::Missing {
    prefix: keys::AUDIT_EVENTS_PREFIX,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AuditPosition {
    /// Index of the log entry that produced the event.
    pub index: u64,
    /// Zero-based position among that entry's events.
    pub seq: u32,
}

/// A range of the audit log. For the next page, replace the bound at which reading starts (`from` when oldest first,
/// `to` when newest first) with an excluded [`Page::next`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditRange {
    /// The bound towards older events.
    pub from: Bound<AuditPosition>,
    /// The bound towards newer events.
    pub to: Bound<AuditPosition>,
    pub order: ScanOrder,
    pub limit: usize,
    /// Maximum number of events to scan. A page may therefore be short or empty without being the last.
    pub walk: usize,
}

/// A filter's decision on one audit event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FilterAction {
    /// Include the event in the page.
    Keep,
    /// Skip the event and continue.
    PassOver,
    /// Skip the event and stop; this is the last page.
    End,
}

impl SnapshotView<'_> {
    /// Returns a page of the audit events in the subtree at `path` that `filter` keeps. The next page starts after the
    /// last event scanned.
    pub fn audit_in_subtree(
        &self,
        path: &NamespacePath,
        range: AuditRange,
        mut filter: impl FnMut(&AuditEvent) -> FilterAction,
    ) -> Result<Page<AuditEvent, AuditPosition>, ReadError> {
        self.audit_events_with_inherited(path, range, |event| {
            if path.is_below(&event.resource.namespace) {
                FilterAction::PassOver
            } else {
                filter(event)
            }
        })
    }

    /// Like [`Self::audit_in_subtree`], but includes ancestors' events that changed the effective values of
    /// `path`.
    pub fn audit_events_with_inherited(
        &self,
        path: &NamespacePath,
        range: AuditRange,
        mut filter: impl FnMut(&AuditEvent) -> FilterAction,
    ) -> Result<Page<AuditEvent, AuditPosition>, ReadError> {
        let mut budget = PageBudget::for_items(range.walk);
        let (mut items, mut last) = (Vec::new(), None);
        let mut has_more = false;

        // One row can list several events, so the page's budget is counted per event below, not by the scan.
        let mut unlimited = PageBudget {
            items: usize::MAX,
            bytes: PAGE_IS_FULL,
        };
        self.scan(audit_scan(path, range), &mut unlimited, |row_key, bytes| {
            for position in listed_positions(path, row_key, bytes, range)? {
                if budget.is_used_up() {
                    has_more = true;
                    return Ok(PAGE_IS_FULL);
                }

                let (event, length): (AuditEvent, usize) = if path.is_root() {
                    (decode_row(row_key, bytes)?, bytes.len())
                } else {
                    (self.load_event(position)?, INDEXED_EVENT_BYTES)
                };
                last = Some(position);

                match filter(&event) {
                    FilterAction::Keep => {
                        items.push(event);
                        budget.consume(if items.len() < range.limit {
                            length
                        } else {
                            PAGE_IS_FULL
                        });
                    }
                    FilterAction::PassOver => budget.consume(0),
                    FilterAction::End => return Ok(PAGE_IS_FULL),
                }
            }
            Ok(0)
        })?;

        let next = last.filter(|_| has_more);
        Ok(Page { items, next })
    }

    /// Returns the old and new settings of an audit event, which are kept from cluster version 4 on.
    pub fn settings_record(&self, index: u64, seq: u32) -> Result<Option<SettingsRecord>, ReadError> {
        self.event_settings(index, seq)
    }

    fn load_event(&self, position: AuditPosition) -> Result<AuditEvent, ReadError> {
        let key = keys::audit_event_key(position.index, position.seq);
        self.0.get_record(Family::Audit, &key)?.ok_or(MISSING_EVENT)
    }
}

/// Selects the rows that can list an event of `range` for the subtree at `path`.
fn audit_scan(path: &NamespacePath, range: AuditRange) -> RangeScan {
    let key = |index: u64, seq: u32| {
        if path.is_root() {
            keys::audit_event_key(index, seq)
        } else {
            keys::audit_subtree_index_key(path, index, seq)
        }
    };
    let prefix = if path.is_root() {
        vec![keys::AUDIT_EVENTS_PREFIX]
    } else {
        keys::audit_subtree_index_prefix(path)
    };

    let mut scan = RangeScan::for_prefix(Family::Audit, prefix);
    scan.order = range.order;
    if let Bound::Included(at) | Bound::Excluded(at) = range.from {
        // A run that reaches into the range can begin earlier in the same log entry.
        scan.from = key(at.index, if path.is_root() { at.seq } else { 0 });
    }
    if let Bound::Included(at) | Bound::Excluded(at) = range.to {
        scan.to = Some([key(at.index, at.seq), vec![0]].concat());
    }
    scan
}

/// Returns the events of `range` that one row of [`audit_scan`] lists, in the order of the range.
fn listed_positions(
    path: &NamespacePath,
    row_key: &[u8],
    row: &[u8],
    range: AuditRange,
) -> Result<Vec<AuditPosition>, ReadError> {
    let first = parse_position(row_key)?;
    let last = match row.try_into() {
        Ok(last) if !path.is_root() => u32::from_be_bytes(last),
        Ok(_) | Err(_) => first.seq,
    };
    let all = (first.seq..=last).map(|seq| AuditPosition { seq, ..first });
    let mut positions: Vec<_> = all.filter(|at| (range.from, range.to).contains(at)).collect();
    if range.order == ScanOrder::NewestFirst {
        positions.reverse();
    }
    Ok(positions)
}

fn parse_position(row_key: &[u8]) -> Result<AuditPosition, ReadError> {
    let (index, seq) = keys::parse_audit_position(row_key).ok_or(MISSING_EVENT)?;
    Ok(AuditPosition { index, seq })
}

#[cfg(test)]
mod tests {
    use confman_core::state::Change;
    use confman_store_samples::{audit_event, path};

    use super::*;
    use crate::test_store::{temp_store, write};

    #[test]
    fn run_of_inherited_events_is_paged_like_single_ones() {
        let (_dir, store) = temp_store();
        let (namespace, index) = (path("/a/b"), 7);
        let mut changes: Vec<_> = (0..6).map(|seq| audit_event("/a", index, seq)).collect();
        changes.push(audit_event("/a/b", index, 6));
        let mut changes: Vec<_> = changes
            .into_iter()
            .map(|it| Change::AppendAudit(Box::new(it)))
            .collect();
        changes.push(Change::ListInheritedRun {
            namespace: namespace.clone(),
            index,
            first: 1,
            last: 4,
        });
        write(&store, index, changes);

        for (limit, walk) in [(1, 9), (2, 9), (9, 3), (9, 9)] {
            for order in [ScanOrder::OldestFirst, ScanOrder::NewestFirst] {
                let (from, to) = (Bound::Unbounded, Bound::Unbounded);
                let mut range = AuditRange {
                    from,
                    to,
                    order,
                    limit,
                    walk,
                };
                let mut listed = Vec::new();
                loop {
                    let keep_all = |_: &AuditEvent| FilterAction::Keep;
                    let page = store
                        .reader
                        .read(|view| view.audit_events_with_inherited(&namespace, range, keep_all));
                    let page = page.expect("a page");
                    assert!(page.items.len() <= limit.min(walk));
                    listed.extend(page.items.iter().map(|event| event.seq));
                    match (page.next, order) {
                        (None, _) => break,
                        (Some(next), ScanOrder::OldestFirst) => range.from = Bound::Excluded(next),
                        (Some(next), ScanOrder::NewestFirst) => range.to = Bound::Excluded(next),
                    }
                }
                if order == ScanOrder::NewestFirst {
                    listed.reverse();
                }
                assert_eq!(listed, [1, 2, 3, 4, 6], "{limit}, {walk}, {order:?}");
            }
        }
    }
}
