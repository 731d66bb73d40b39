//! Reads past changes from the audit trail in the store.

use std::ops::Bound;

use confman_core::audit::AuditEvent;
use confman_core::ids::NamespacePath;
use confman_store::{AuditPosition, AuditRange, FilterAction, Order, Page, ReadError, SnapshotView};

/// Returns up to `limit` audit events of `namespace` and its descendants, oldest first.
pub(super) fn events(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    (from, to): (Bound<AuditPosition>, Bound<AuditPosition>),
    limit: usize,
) -> Result<Page<AuditEvent, AuditPosition>, ReadError> {
    let range = AuditRange {
        from,
        to,
        order: Order::OldestFirst,
        limit,
        walk: limit,
    };
    view.audit_below(namespace, range, |_| FilterAction::Keep)
}

/// 0 if nothing has been applied.
pub(super) fn applied_index(view: &SnapshotView<'_>) -> u64 {
    view.applied().map_or(0, |position| position.index)
}
