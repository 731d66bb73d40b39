//! Finds in the audit log what one log entry has written.

use std::ops::Bound;

use confman_api::limits;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_store::{AuditPosition, AuditRange, FilterAction, ReadError, ScanOrder, SnapshotView};

/// Lists the keys of `namespace` that the log entry at `index` wrote, each with its new version.
pub(super) fn written_at(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    index: u64,
) -> Result<Vec<(ConfigKey, u64)>, ReadError> {
    let at = |seq| Bound::Included(AuditPosition { index, seq });
    let mut range = AuditRange {
        from: at(0),
        to: at(u32::MAX),
        order: ScanOrder::OldestFirst,
        limit: limits::PAGE_SIZE.value,
        walk: usize::MAX,
    };
    let mut written = Vec::new();
    loop {
        let page = view.audit_in_subtree(namespace, range, |_| FilterAction::Keep)?;
        let events = page.items.into_iter().filter(|it| it.resource.namespace == *namespace);
        written.extend(events.filter_map(|it| it.resource.key.zip(it.change?.new_version)));
        match page.next {
            Some(last) => range.from = Bound::Excluded(last),
            None => return Ok(written),
        }
    }
}
