//! Carries a deploy's files over to the permanent values, so that importing them neither reverts a hotfix nor makes a
//! kill switch permanent.
//!
//! A manifest has whole files, which lack whatever was published in Confman since the last deploy. So only the
//! difference between the last manifest and the new one is applied, in a three-way merge. Conversely, the live content
//! of a `ConfigMap` includes any temporary change, such as an activated standby change, which must be taken out before
//! it is submitted.

use confman_api::ids::ConfigKey;
use confman_api::value::{ConfigValue, ValueType};
use confman_crds::Projection;
use confman_formats::ImportResult;
use confman_formats::merge::{describe_lost_lines, merge_for_winner};
use confman_formats::write::to_flat_text;
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;

use crate::change::view::EffectiveView;
use crate::client::nodes::parse_value;
use crate::failure::{Failure, FailureKind};
use crate::output::print_notice;
use crate::projection;
use crate::text::sanitize;

/// Merges what `edit` changes in the last manifest into the last good permanent values.
pub(super) fn merge_edit(
    view: &EffectiveView,
    projection: &Projection,
    stored: &ConfigMap,
    edit: &ConfigMap,
    imported: &mut ImportResult,
) -> Result<(), Failure> {
    let temporary = view.temporary_keys();
    for (file, deployed) in edit.data.iter().flatten() {
        let key = projection::key_of(projection, file)?;
        let (Some(entry), Some(mut current)) = (imported.entries.get_mut(&key), text_of(view, &key)) else {
            continue;
        };
        if view.values.get(&key).is_some_and(|value| value.failure.is_some()) {
            if temporary.contains(&key) {
                return Err(FailureKind::Rejected.with_message(format!(
                    "{} has a temporary change over a failed one, so its last good value is unknown.\nImport it once \
                     the temporary change has ended, or submit the whole file",
                    key.shown()
                )));
            }
            // The shared ConfigMap does not keep a failed value.
            let shared = stored.data.as_ref().and_then(|data| data.get(file));
            current.clone_from(shared.unwrap_or(deployed));
        }
        if let Some(base) = adoption::last_deployed(stored, file) {
            let loss = "the deploy conflicts with lines that were changed in Confman, and replaces them";
            entry.value = merge(&key, [&base, deployed, &current], loss)?;
        } else if current != *deployed {
            warn(
                &key,
                "the previous manifest is unknown, so this replaces the whole file, with any changes made in Confman",
            );
        }
    }
    Ok(())
}

/// Takes the temporary changes out of the present content of a `ConfigMap`, and leaves inherited values inherited.
pub(super) async fn remove_temporary(view: &EffectiveView, imported: &mut ImportResult) -> Result<(), Failure> {
    let live = EffectiveView::from_nodes(&view.nodes, view.path.clone()).await?;
    let temporary = view.temporary_keys();
    for (key, mut entry) in std::mem::take(&mut imported.entries) {
        let present = to_flat_text(&entry.value);
        let is_published = [view, &live]
            .into_iter()
            .filter_map(|view| value_of(view, &key))
            .any(|value| to_flat_text(&value) == present);
        if is_published {
            imported.skipped.insert(key);
            continue;
        }
        if temporary.contains(&key)
            && entry.value.value_type() == ValueType::String
            && let Some(switched) = text_of(&live, &key)
        {
            let permanent = text_of(view, &key).unwrap_or_default();
            let loss = "lines of the deploy that conflict with the temporary change are left out";
            entry.value = merge(&key, [&switched, &permanent, &present], loss)?;
        }
        imported.entries.insert(key, entry);
    }
    // `--prune` must not make a temporary deletion permanent.
    imported.skipped.extend(temporary);
    Ok(())
}

/// Leaves secrets out, because a merge would copy their lines into the request.
fn value_of(view: &EffectiveView, key: &ConfigKey) -> Option<ConfigValue> {
    let found = view.values.get(key).filter(|value| !value.sensitive)?;
    parse_value(found.value.get(), found.value_type).ok()
}

fn text_of(view: &EffectiveView, key: &ConfigKey) -> Option<String> {
    let value = value_of(view, key)?;
    (!matches!(value.value_type(), ValueType::Binary | ValueType::SecretRef)).then(|| to_flat_text(&value))
}

/// Merges the edits that `winner` and `other` have made to `base`. In a conflict `winner` prevails, and a warning gives
/// `loss` with the lines that `other` has lost.
fn merge(key: &ConfigKey, [base, winner, other]: [&str; 3], loss: &str) -> Result<ConfigValue, Failure> {
    let merged = merge_for_winner(key.as_str(), base, winner, other);
    if merged.has_conflicts {
        let lines = describe_lost_lines(base, other, &merged.text);
        warn(
            key,
            &if lines.is_empty() {
                loss.to_owned()
            } else {
                format!("{loss}: {lines}")
            },
        );
    }
    ConfigValue::from_text(&merged.text).map_err(|error| {
        FailureKind::Usage.with_message(format!(
            "cannot merge {}: {error}.\nSubmit the whole file instead",
            key.shown()
        ))
    })
}

fn warn(key: &ConfigKey, message: &str) {
    print_notice(&sanitize(&format!("warning: {}: {message}", key.shown())));
}
