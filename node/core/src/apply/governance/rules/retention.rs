//! The limits of history retention, which copies it covers, and the changes that shorten it.

use crate::apply::context::{ApplyResult, Context, invalid_field};
use crate::cluster_version::Feature;
use crate::ids::NamespacePath;
use crate::namespace::{HistoryRetention, NamespaceSettings};
use crate::outcome::Rejection;
use crate::state::StateView;
use crate::stored_text::{self, StoredText};

pub(crate) fn check_retention(field: &str, retention: Option<HistoryRetention>) -> Result<(), Rejection> {
    let min = HistoryRetention::MIN_VERSIONS;
    if retention.is_some_and(|retention| retention.versions < min) {
        let field = format!("{field}.versions");
        return Err(invalid_field(&field, format!("it must be at least {min}")));
    }
    Ok(())
}

/// Returns the settings to use instead of `desired`, if their retention must be extended to all copies.
///
/// Only the retention that the namespace at `path` already has stays as it is, so that an upgrade alone removes nothing.
pub(crate) fn extend_retention<V: StateView>(
    context: &Context<'_, V>,
    path: &NamespacePath,
    desired: &NamespaceSettings,
) -> ApplyResult<Option<NamespaceSettings>, V> {
    if !context.has(Feature::RetainedCopies) {
        return Ok(None);
    }
    let current = context.namespace(path)?;
    let stored = current.and_then(|current| current.settings.governance.history_retention);
    if stored == desired.governance.history_retention {
        return Ok(None);
    }
    Ok(desired.with_all_copies())
}

/// Describes the change if it shortens the effective retention. `None` as a retention means forever.
pub(crate) fn retention_loosening(
    before: Option<HistoryRetention>,
    after: Option<HistoryRetention>,
) -> Option<StoredText> {
    let after = after?;
    let HistoryRetention {
        versions,
        days,
        all_copies,
    } = after;
    let is_shorter = before
        .is_none_or(|before| versions < before.versions || days < before.days || (all_copies && !before.all_copies));
    let mut description = stored_text::retention_shortened(versions, days);
    if all_copies {
        description = stored_text::with_all_copies(&description);
    }
    is_shorter.then_some(description)
}
