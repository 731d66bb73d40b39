//! Reads pages of the audit log, for the whole cluster or for a namespace subtree.

use std::ops::Bound;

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
        let is_root = path.is_root();
        let prefix = if is_root {
            vec![keys::AUDIT_EVENTS_PREFIX]
        } else {
            keys::audit_subtree_index_prefix(path)
        };
        let key = |at: AuditPosition| {
            if is_root {
                keys::audit_event_key(at.index, at.seq)
            } else {
                keys::audit_subtree_index_key(path, at.index, at.seq)
            }
        };
        let mut scan = RangeScan::for_prefix(Family::Audit, prefix);
        scan.order = range.order;
        match range.from {
            Bound::Included(at) => scan.from = key(at),
            Bound::Excluded(at) => scan = scan.starting_after(Some(key(at))),
            Bound::Unbounded => {}
        }
        match range.to {
            Bound::Included(at) => scan.to = Some([key(at), vec![0]].concat()),
            Bound::Excluded(at) => scan.to = Some(key(at)),
            Bound::Unbounded => {}
        }
        let (mut items, mut last) = (Vec::new(), None);
        let mut budget = PageBudget {
            items: range.walk,
            bytes: PageBudget::DEFAULT_BYTES,
        };
        let more = self.scan(scan, &mut budget, |row_key, bytes| {
            let (event, length): (AuditEvent, usize) = if is_root {
                (decode_row(row_key, bytes)?, bytes.len())
            } else {
                (self.load_indexed_event(row_key)?, INDEXED_EVENT_BYTES)
            };
            last = Some(AuditPosition {
                index: event.position.index,
                seq: event.seq,
            });
            match filter(&event) {
                FilterAction::Keep => items.push(event),
                FilterAction::PassOver => return Ok(0),
                FilterAction::End => {
                    last = None;
                    return Ok(PAGE_IS_FULL);
                }
            }
            Ok(if items.len() < range.limit {
                length
            } else {
                PAGE_IS_FULL
            })
        })?;
        let next = last.filter(|_| more);
        Ok(Page { items, next })
    }

    /// Returns whether `filter` accepts the event of any undo beneath a temporary value. It reads no other events.
    pub fn has_undo_beneath(&self, filter: impl Fn(&AuditEvent) -> bool) -> Result<bool, ReadError> {
        let prefix = [keys::UNDOS_BENEATH_PREFIX];
        for row_key in self.0.list_row_keys(Family::Audit, &prefix, usize::MAX)? {
            if filter(&self.load_indexed_event(&row_key)?) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the old and new settings of an audit event, which are kept from cluster version 4 on.
    pub fn settings_record(&self, index: u64, seq: u32) -> Result<Option<SettingsRecord>, ReadError> {
        self.event_settings(index, seq)
    }

    fn load_indexed_event(&self, row_key: &[u8]) -> Result<AuditEvent, ReadError> {
        let missing = || ReadError::Missing {
            prefix: keys::AUDIT_EVENTS_PREFIX,
        };
        let (index, seq) = keys::parse_audit_position(row_key).ok_or_else(missing)?;
        let event = self.0.get_record(Family::Audit, &keys::audit_event_key(index, seq))?;
        event.ok_or_else(missing)
    }
}
