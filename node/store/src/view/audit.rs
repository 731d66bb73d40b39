//! Pages of the audit: of everything, or of a namespace and those below it.

use std::ops::Bound;

use confman_core::audit::AuditEvent;
use confman_core::ids::NamespacePath;

use super::SnapshotView;
use super::listing::{Order, PAGE_IS_FULL, Page, PageBudget, Scan};
use super::rows::Rows as _;
use crate::generation::{ReadError, decode_row};
use crate::keys::{self, Family};

/// About how many bytes an event has that is found through the index.
const INDEXED_EVENT_BYTES: usize = 512;

/// Place of an audit event in the whole audit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct AuditPosition {
    /// Log index.
    pub index: u64,
    /// 0, 1, … among the events of one log entry.
    pub seq: u32,
}

/// A part of the audit. To go on, put [`Page::next`] as an excluded bound at the end that was being read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditRange {
    /// Oldest event.
    pub from: Bound<AuditPosition>,
    /// Newest event.
    pub to: Bound<AuditPosition>,
    /// Which comes first.
    pub order: Order,
    /// Most events on the page.
    pub limit: usize,
    /// Most events that are looked at for the page: it may end before it is full, or even empty.
    pub walk: usize,
}

/// What becomes of an event on its way to a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FilterAction {
    /// It is put on the page.
    Keep,
    /// It is left out.
    PassOver,
    /// It is left out, and so is everything behind it: this is the last page.
    End,
}

impl SnapshotView<'_> {
    /// Audit events of `path` and every namespace below it, of all for `/`, as far as `take` keeps them. The next page
    /// begins behind the last event that was looked at.
    pub fn audit_below(
        &self,
        path: &NamespacePath,
        range: AuditRange,
        mut filter: impl FnMut(&AuditEvent) -> FilterAction,
    ) -> Result<Page<AuditEvent, AuditPosition>, ReadError> {
        self.audit_with_inherited(path, range, |event| {
            if path.is_below(&event.resource.namespace) {
                FilterAction::PassOver
            } else {
                filter(event)
            }
        })
    }

    /// As [`Self::audit_below`], with the events of ancestors that changed the effective values of `path`.
    pub fn audit_with_inherited(
        &self,
        path: &NamespacePath,
        range: AuditRange,
        mut filter: impl FnMut(&AuditEvent) -> FilterAction,
    ) -> Result<Page<AuditEvent, AuditPosition>, ReadError> {
        let is_root = path.is_root();
        let prefix = if is_root {
            vec![keys::AUDIT_EVENTS]
        } else {
            keys::audit_of_subtree(path)
        };
        let key = |at: AuditPosition| {
            if is_root {
                keys::audit_event(at.index, at.seq)
            } else {
                keys::audit_in_subtree(path, at.index, at.seq)
            }
        };
        let mut scan = Scan::prefix(Family::Audit, prefix);
        scan.order = range.order;
        match range.from {
            Bound::Included(at) => scan.from = key(at),
            Bound::Excluded(at) => scan = scan.after(Some(key(at))),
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
            bytes: PageBudget::BYTES,
        };
        let more = self.scan(scan, &mut budget, |row_key, bytes| {
            let (event, length): (AuditEvent, usize) = if is_root {
                (decode_row(row_key, bytes)?, bytes.len())
            } else {
                (self.indexed_event(row_key)?, INDEXED_EVENT_BYTES)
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

    fn indexed_event(&self, row_key: &[u8]) -> Result<AuditEvent, ReadError> {
        let missing = || ReadError::Missing {
            prefix: keys::AUDIT_EVENTS,
        };
        let (index, seq) = keys::audit_position(row_key).ok_or_else(missing)?;
        let event = self.0.record(Family::Audit, &keys::audit_event(index, seq))?;
        event.ok_or_else(missing)
    }
}
