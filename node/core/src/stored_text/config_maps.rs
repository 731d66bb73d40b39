//! The audit comments on pauses and hand edits of `ConfigMap`s.

use super::marks::{CONFIG_MAP, FIELD_MANAGER, escape_name};
use super::{StoredText, join};
use crate::manual_change::RecordManualChange;

/// Spells `ConfigMap NAMESPACE/NAME ACTION, seen at TIME and N more times before, field manager NAME: KEYS`.
pub(crate) fn manual_change(change: &RecordManualChange) -> StoredText {
    let name = format!("{}/{}", change.kubernetes_namespace, change.config_map);
    let (name, action, time) = (escape_name(&name), change.action, change.seen_at);
    let manager = change.field_manager.as_deref().map(escape_name);
    let manager = manager.map_or_default(|manager| format!("{FIELD_MANAGER}{manager}"));
    let repeats = (change.repeats > 0).then(|| format!(" and {} more times before", change.repeats));
    let repeats = repeats.unwrap_or_default();
    let keys = (!change.keys.is_empty()).then(|| StoredText(join(&change.keys, ", ")));
    StoredText(format!("{CONFIG_MAP}{name} {action}, seen at {time}{repeats}{manager}")).followed_by(keys.as_ref())
}
