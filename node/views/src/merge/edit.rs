//! Merges an edit of an earlier version of a key with its permanent value.
//!
//! For example, Ada edits version 3 of a file while Bob publishes version 4. Her client posts the edit with its base
//! version to `/api/v1/merge`, and gets a value with both changes, or the conflicts. Nothing is stored.
//!
//! Three values take part: `before` is the base version's, `ours` is the edit, and `live` is what the edit is merged
//! with.

use confman_api::diff::DiffView;
use confman_api::merge::{MergeBody, MergeOutcome, MergeView};
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_core::value::ConfigValue;
use confman_store::ReadError;
use confman_validate::baseline::{permanent_layer, superseding_version};
use confman_validate::large_work::diff;
use serde_json::value::RawValue;

use super::merge;
use crate::Gate;

/// Merges the edited value, `ours`, with what has been published since its base version.
///
/// The outcome is `Current` if the edit can be submitted as it is, and `Merged` if the result has both changes. A
/// secret or a deletion is never merged, so it is a `Conflict` as a whole if the value has permanently changed since.
pub fn merge_view(gate: &Gate<'_, '_>, edit: &MergeBody, ours: Option<&ConfigValue>) -> Result<MergeView, ReadError> {
    let (view, namespace, key) = (gate.view, &edit.namespace, &edit.key);
    // The version with which the key has permanently changed since the base, if any. Temporary changes do not count.
    let later = superseding_version(view, namespace, key, edit.base_version)?;
    // Merge with the permanent value, unless the edit is based on the live one. This never adds a temporary value to an
    // edit. If the edit is based on a temporary change that has ended, the merge removes that change's lines.
    let mut target = History::new(view).top(namespace, key)?;
    // A value can have two version numbers: `original` first wrote it, and `number` may be a copy that an undo or
    // expiry has restored. An edit of either is based on the live value.
    if ![target.original, target.number].contains(&edit.base_version) {
        target = permanent_layer(view, namespace, key)?;
    }

    let base = view.version(namespace, key, edit.base_version)?;
    let last = view.version(namespace, key, target.number)?;
    // Version 0 stands for a key that had no value. Any other base may no longer be stored.
    let is_base_known = base.is_some() || edit.base_version == 0;

    // A secret is not even compared with the edit, since the outcome would confirm a guess.
    let is_secret = gate.is_secret_key(namespace, key) || gate.has_secrets(base.iter().chain(&last));
    let [before, live] = [&base, &last].map(|version| version.as_ref()?.value.as_ref());
    let is_current = is_base_known && before.map(ConfigValue::digest) == live.map(ConfigValue::digest);
    // There is nothing to merge if the value is unchanged, if it is secret, or if either side has no value.
    let sides = ours.zip(live).filter(|_| !is_current && !is_secret);
    let merged = sides.and_then(|(ours, live)| merge(key, before, ours, live));

    // Only a permanent change can conflict, and one must be assumed if the base is no longer stored. Without one, a
    // merge that has conflicts is dropped, and the edit counts as current.
    let may_conflict = later.is_some() || !is_base_known;
    let merged = merged.filter(|merged| may_conflict || merged.conflicts.is_empty());
    let (outcome, conflicts) = match &merged {
        None if is_current || !may_conflict => (MergeOutcome::Current, Vec::new()),
        // The empty JSON Pointer names the whole value.
        None => (MergeOutcome::Conflict, vec![String::new()]),
        Some(merged) if merged.conflicts.is_empty() => (MergeOutcome::Merged, Vec::new()),
        Some(merged) => (MergeOutcome::Conflict, merged.conflicts.clone()),
    };

    // The response names the request and the author of the version that came in between.
    let winner = view.version(namespace, key, later.unwrap_or(target.number))?;
    let id = winner.as_ref().and_then(|version| version.request_id.clone());
    let request = id.as_ref().map(|id| view.request(id)).transpose()?.flatten();
    let publisher = winner.map(|version| version.published_by);

    Ok(MergeView {
        outcome,
        live_version: view.live_head(namespace, key)?.map_or(0, |head| head.number),
        reason: merged
            .as_ref()
            .and_then(|merged| merged.reason.as_ref())
            .map(ToString::to_string),
        value: merged.and_then(|merged| RawValue::from_string(merged.value.to_json_text()).ok()),
        conflicts,
        diff: DiffView::from_diff(diff(before, live, is_secret), is_secret),
        changed_by: request.map(|request| request.requested_by).or(publisher),
        request: id,
    })
}

#[cfg(test)]
mod tests {
    use confman_testing::builders::{key, path, request_id, value};

    use super::*;
    use crate::fixture::{FILE, ask, world_with_edited_file};

    fn merge_edit_of(base_version: u64, text: &str) -> MergeView {
        let edit = MergeBody {
            namespace: path("/payments"),
            key: key(FILE),
            base_version,
            value: None,
        };
        ask(&world_with_edited_file(), |gate| {
            merge_view(gate, &edit, Some(&value(text)))
        })
    }

    #[test]
    fn edit_of_an_earlier_version_gets_the_change_in_between() {
        let merged = merge_edit_of(1, "a=1\nb=1\nc=3\n");
        assert_eq!((merged.outcome, merged.live_version), (MergeOutcome::Merged, 2));
        assert_eq!(merged.value.expect("a value").get(), r#""a=2\nb=1\nc=3\n""#);
        assert_eq!(merged.request, Some(request_id("r2")));
    }

    #[test]
    fn edit_of_the_same_line_conflicts_unless_it_has_seen_that_change() {
        assert_eq!(merge_edit_of(1, "a=3\nb=1\nc=1\n").outcome, MergeOutcome::Conflict);
        assert_eq!(merge_edit_of(2, "a=3\nb=1\nc=1\n").outcome, MergeOutcome::Current);
    }
}
