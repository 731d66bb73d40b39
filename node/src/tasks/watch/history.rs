//! Reads past changes from the audit trail in the store.

use std::ops::Bound;

use confman_core::audit::AuditEvent;
use confman_core::ids::NamespacePath;
use confman_store::{AuditPosition, AuditRange, FilterAction, Page, ReadError, ScanOrder, SnapshotView};

/// Returns up to `limit` audit events of `namespace` and its descendants, oldest first.
pub(super) fn read_events(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    (from, to): (Bound<AuditPosition>, Bound<AuditPosition>),
    limit: usize,
) -> Result<Page<AuditEvent, AuditPosition>, ReadError> {
    let range = AuditRange {
        from,
        to,
        order: ScanOrder::OldestFirst,
        limit,
        walk: limit,
    };
    view.audit_in_subtree(namespace, range, |_| FilterAction::Keep)
}

/// The index of the last applied log entry, or 0 if there is none.
pub(super) fn applied_index(view: &SnapshotView<'_>) -> u64 {
    view.applied_position().map_or(0, |position| position.index)
}
