//! The limits of history retention, and the changes that shorten it.

use crate::apply::context::invalid_field;
use crate::namespace::HistoryRetention;
use crate::outcome::Rejection;
use crate::stored_text::{self, StoredText};

pub(crate) fn check_retention(field: &str, retention: Option<HistoryRetention>) -> Result<(), Rejection> {
    let min = HistoryRetention::MIN_VERSIONS;
    if retention.is_some_and(|retention| retention.versions < min) {
        let field = format!("{field}.versions");
        return Err(invalid_field(&field, format!("it must be at least {min}")));
    }
    Ok(())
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
