//! Reads pages of the audit log, for the whole cluster or for a namespace subtree.
//!
//! For `/`, a scan reads the events themselves. For another path it reads the subtree index, and merges in the events
//! that `inherited` finds. Before cluster version 10 those went into the index too, where a row can name a *run*:
//! consecutive events of one log entry. A run's key has its first sequence number, and its value the last.

use std::ops::{Bound, RangeBounds as _};

use confman_core::audit::AuditEvent;
use confman_core::ids::NamespacePath;
use confman_core::settings_diff::SettingsRecord;
use confman_core::state::StateView as _;

use super::SnapshotView;
use super::inherited::{InheritedPositions, Step};
use super::listing::{AuditPosition, AuditRange, PAGE_IS_FULL, Page, PageBudget, RangeScan, ScanOrder};
use super::rows::RowSource as _;
use crate::generation::{ReadError, decode_row};
use crate::keys::{self, Family};

/// Size charged to the page budget for an event that is found through the subtree index.
const INDEXED_EVENT_BYTES: usize = 512;
const MISSING_EVENT: ReadError = ReadError::Missing {
    prefix: keys::AUDIT_EVENTS_PREFIX,
};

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
        self.read_audit_page(path, range, InheritedPositions::none(range), |event| {
            if path.is_below(&event.resource.namespace) {
                FilterAction::PassOver
            } else {
                filter(event)
            }
        })
    }

    /// Like [`Self::audit_in_subtree`], but includes ancestors' events that changed the effective values of
    /// `path`.
    ///
    /// Ancestors' events that did not reach it count against `walk` too. `filter` is shown a few of them, so that it can
    /// end the scan, and the cursor can name one. They are never kept.
    pub fn audit_events_with_inherited(
        &self,
        path: &NamespacePath,
        range: AuditRange,
        filter: impl FnMut(&AuditEvent) -> FilterAction,
    ) -> Result<Page<AuditEvent, AuditPosition>, ReadError> {
        let inherited = InheritedPositions::of(self, path, range)?;
        self.read_audit_page(path, range, inherited, filter)
    }

    fn read_audit_page(
        &self,
        path: &NamespacePath,
        range: AuditRange,
        mut inherited: InheritedPositions<'_>,
        mut filter: impl FnMut(&AuditEvent) -> FilterAction,
    ) -> Result<Page<AuditEvent, AuditPosition>, ReadError> {
        let mut budget = PageBudget::for_items(range.walk);
        let (mut items, mut last) = (Vec::new(), None);
        let mut has_more = false;

        // Offers one event to the page, with its own row if the scan has that. Returns false once the page has ended.
        let mut offer = |step: Step, row: Option<(&[u8], &[u8])>| -> Result<bool, ReadError> {
            if budget.is_used_up() {
                has_more = true;
                return Ok(false);
            }

            let (Step::Listed(position) | Step::Missed(position)) = step;
            let (event, length): (AuditEvent, usize) = match row {
                Some((row_key, bytes)) => (decode_row(row_key, bytes)?, bytes.len()),
                None => (self.load_event(position)?, INDEXED_EVENT_BYTES),
            };
            last = Some(position);

            match filter(&event) {
                FilterAction::Keep if matches!(step, Step::Listed(_)) => {
                    items.push(event);
                    budget.consume(if items.len() < range.limit {
                        length
                    } else {
                        PAGE_IS_FULL
                    });
                }
                FilterAction::Keep | FilterAction::PassOver => budget.consume(0),
                FilterAction::End => return Ok(false),
            }
            Ok(true)
        };

        // One row can list several events, so the page's budget is counted per event, not by the scan.
        let mut unlimited = PageBudget {
            items: usize::MAX,
            bytes: PAGE_IS_FULL,
        };
        let mut is_open = true;
        self.scan(audit_scan(path, range), &mut unlimited, |row_key, bytes| {
            for position in listed_positions(path, row_key, bytes, range)? {
                while is_open && let Some(earlier) = inherited.next_before(Some(position))? {
                    is_open = offer(earlier, None)?;
                }
                is_open = is_open && offer(Step::Listed(position), path.is_root().then_some((row_key, bytes)))?;
            }
            Ok(if is_open { 0 } else { PAGE_IS_FULL })
        })?;
        while is_open && let Some(step) = self.0.raise_fault_if_corrupt(inherited.next_before(None))? {
            is_open = self.0.raise_fault_if_corrupt(offer(step, None))?;
        }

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
            keys::audit_event_key(index, seq).to_vec()
        } else {
            keys::audit_subtree_index_key(path, index, seq).to_vec()
        }
    };
    let prefix = if path.is_root() {
        vec![keys::AUDIT_EVENTS_PREFIX]
    } else {
        keys::audit_subtree_index_prefix(path).to_vec()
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
    use confman_core::inherited::{EventRuns, InheritedEvents};
    use confman_core::state::Change;
    use confman_store_samples::{audit_event, path};

    use super::*;
    use crate::test_store::{temp_store, write};

    /// Log entry 1 creates `/a/b`, and `/a` changes a key in each of the next 499. Only entry 250 reaches `/a/b`.
    fn mostly_overridden_changes() -> Vec<Change> {
        let mut changes = vec![Change::MarkLifetime {
            path: path("/a/b"),
            index: 1,
            is_created: true,
        }];
        for index in 2..=500 {
            let reached: EventRuns = std::iter::once(0..=0).collect();
            let overridden = (index != 250).then(|| (path("/a/b"), EventRuns::new()));
            changes.push(Change::AppendAudit(Box::new(audit_event("/a", index, 0))));
            changes.push(Change::PutInheritedEvents(InheritedEvents {
                index,
                number: 0,
                source: path("/a"),
                subtrees: overridden.into_iter().chain([(path("/a"), reached)]).collect(),
            }));
        }
        changes
    }

    #[test]
    fn events_that_miss_a_namespace_count_against_the_walk() {
        let (_dir, store) = temp_store();
        write(&store, 500, mostly_overridden_changes());
        let read = |range: AuditRange, action: FilterAction| {
            let page = store
                .reader
                .read(|view| view.audit_events_with_inherited(&path("/a/b"), range, |_| action));
            page.expect("a page")
        };

        for order in [ScanOrder::OldestFirst, ScanOrder::NewestFirst] {
            let mut range = AuditRange {
                from: Bound::Unbounded,
                to: Bound::Unbounded,
                order,
                limit: 100,
                walk: 2,
            };
            assert_eq!(read(range, FilterAction::End).next, None, "{order:?}");

            let (mut found, mut pages) = (Vec::<u64>::new(), 0);
            loop {
                let page = read(range, FilterAction::Keep);
                found.extend(page.items.iter().map(|event| event.position.index));
                pages += 1;
                match (page.next, order) {
                    (None, _) => break,
                    (Some(next), ScanOrder::OldestFirst) => range.from = Bound::Excluded(next),
                    (Some(next), ScanOrder::NewestFirst) => range.to = Bound::Excluded(next),
                }
            }
            assert_eq!(found, [250], "{order:?}");
            assert!((5..20).contains(&pages), "{pages} pages, {order:?}");
        }
    }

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
