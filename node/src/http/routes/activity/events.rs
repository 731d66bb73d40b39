//! Merges the audit indexes of the subtrees that a caller may read, so that other teams' events cost nothing.

use std::collections::BTreeMap;
use std::ops::Bound;

use confman_core::audit::AuditEvent;
use confman_core::ids::{NamespacePath, Timestamp};
use confman_store::{AuditPosition, AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView};

use crate::http::routes::audit::inherited_by;
use crate::http::routes::scan::Scan;

/// Number of events to read ahead, shared among the subtrees.
const READ_AHEAD: usize = 128;

pub(super) struct MergedEvents<'a, 'r> {
    scan: &'a Scan<'a, 'r>,
    /// The events read ahead, and whether the caller may see each.
    buffer: BTreeMap<AuditPosition, (AuditEvent, bool)>,
    /// The subtrees that have older events, by their oldest buffered one.
    unfinished: BTreeMap<AuditPosition, Vec<&'a NamespacePath>>,
}

impl<'a, 'r> MergedEvents<'a, 'r> {
    pub(super) fn new(scan: &'a Scan<'a, 'r>, before: Option<AuditPosition>) -> Result<Self, ReadError> {
        let mut events = Self {
            scan,
            buffer: BTreeMap::new(),
            unfinished: BTreeMap::new(),
        };
        for root in &scan.subtree.roots {
            events.read_ahead(root, before)?;
        }
        Ok(events)
    }

    /// Returns the next event, and whether the caller may see it.
    pub(super) fn pop_newest(&mut self) -> Result<Option<(AuditEvent, bool)>, ReadError> {
        let Some((position, newest)) = self.buffer.pop_last() else {
            return Ok(None);
        };
        for root in self.unfinished.remove(&position).unwrap_or_default() {
            self.read_ahead(root, Some(position))?;
        }
        Ok(Some(newest))
    }

    fn read_ahead(&mut self, root: &'a NamespacePath, before: Option<AuditPosition>) -> Result<(), ReadError> {
        let scan = self.scan;
        let range = newest_before(before, READ_AHEAD.div_ceil(scan.subtree.roots.len()));
        let mut last_of_ancestor: Option<AuditEvent> = None;
        let page = scan.view.audit_events_with_inherited(root, range, |event| {
            last_of_ancestor = root.is_below(&event.resource.namespace).then(|| event.clone());
            FilterAction::Keep
        })?;
        let resets = scan.view.time_resets();
        let is_inherited = inherited_by(scan.view.namespaces(), root, &resets);
        for event in page.items {
            let is_visible = scan.may_read(&event.resource.namespace) || is_inherited(&event);
            let position = AuditPosition {
                index: event.position.index,
                seq: event.seq,
            };
            self.buffer.entry(position).or_insert((event, false)).1 |= is_visible;
        }
        if let Some(oldest) = page.next {
            // The page may end at an event that did not reach `root`, and reading goes on only from a buffered one.
            if let Some(event) = last_of_ancestor {
                self.buffer.entry(oldest).or_insert((event, false));
            }
            self.unfinished.entry(oldest).or_default().push(root);
        }
        Ok(())
    }
}

fn newest_before(before: Option<AuditPosition>, count: usize) -> AuditRange {
    AuditRange {
        from: Bound::Unbounded,
        to: before.map_or(Bound::Unbounded, Bound::Excluded),
        order: ScanOrder::NewestFirst,
        limit: count,
        walk: count,
    }
}

/// Returns the position that separates the events before `time` from the rest. Corrected times never decrease, so this
/// is a binary search over log indexes.
pub(super) fn first_position_at(view: &SnapshotView<'_>, time: Timestamp) -> Result<AuditPosition, ReadError> {
    let (mut low, mut high) = (0, view.applied_position().map_or(0, |applied| applied.index + 1));
    let resets = view.time_resets();
    while low < high {
        let index = u64::midpoint(low, high);
        let range = newest_before(Some(AuditPosition { index, seq: u32::MAX }), 1);
        let page = view.audit_in_subtree(&NamespacePath::root(), range, |_| FilterAction::Keep)?;
        if page
            .items
            .first()
            .is_some_and(|event| resets.corrected(event.position.index, event.time) >= time)
        {
            high = index;
        } else {
            low = index + 1;
        }
    }
    Ok(AuditPosition { index: low, seq: 0 })
}
