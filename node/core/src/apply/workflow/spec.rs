//! Validates the shape and size of a request's spec.

use crate::apply::context::{Lineage, check_length, invalid_field};
use crate::apply::refusal::Refusal;
use crate::ids::ConfigKey;
use crate::namespace::{effective_workflow, iter_lineage};
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::publish_request::{KeyChangeRef, Operation, RequestSpec};
use crate::stored_text;

/// Validates the keys, operations and sizes in `spec`. `max_bytes` limits each value.
pub(crate) fn check_spec(spec: &RequestSpec, max_bytes: usize) -> Result<(), Rejection> {
    let (given, limit) = (spec.keys().count(), RequestSpec::MAX_KEYS);
    if given > limit {
        return Err(invalid_field(
            "changes",
            format!("{given} keys given, the limit is {limit}"),
        ));
    }
    let duplicates: Vec<&str> = spec.duplicate_keys().into_iter().map(ConfigKey::as_str).collect();
    if !duplicates.is_empty() {
        return Err(invalid_field(
            "changes",
            format!("duplicate keys: {}", duplicates.join(", ")),
        ));
    }
    for (index, change) in spec.change_refs().enumerate() {
        check_change(&change, max_bytes).map_err(|(field, detail)| {
            let prefix = if spec.is_change_set() {
                format!("changes[{index}].")
            } else {
                String::new()
            };
            invalid_field(&format!("{prefix}{field}"), detail)
        })?;
    }
    check_length("reason", spec.reason.as_deref(), RequestSpec::MAX_REASON_BYTES)?;
    let (given, limit) = (spec.on_behalf_of.len(), RequestSpec::MAX_ON_BEHALF_OF);
    if given > limit {
        return Err(invalid_field(
            "onBehalfOf",
            format!("{given} people given, the limit is {limit}"),
        ));
    }
    let mut names = spec.on_behalf_of.iter();
    names.try_for_each(|name| check_length("onBehalfOf", Some(name), Principal::MAX_NAME_BYTES))
}

/// Validates one key's change. The error is the name of the invalid field and the reason.
fn check_change(change: &KeyChangeRef<'_>, max_bytes: usize) -> Result<(), (&'static str, String)> {
    let (operation, to_version) = (change.operation, change.to_version);
    let (has_value, has_draft) = (change.value.is_some(), change.draft.is_some());
    let invalid = |field, detail: &str| Err((field, format!("operation {operation:?} {detail}")));
    match operation {
        Operation::Put if has_value == has_draft => invalid("value", "needs a value or a draft, and not both"),
        Operation::Put | Operation::Delete if to_version.is_some() => {
            invalid("toVersion", "has no version to go back to")
        }
        Operation::Delete | Operation::Rollback if has_value || has_draft => invalid("value", "has no value"),
        Operation::Rollback if to_version.is_none() => invalid("toVersion", "needs the version to go back to"),
        Operation::Unknown => invalid("operation", "is not supported"),
        Operation::Govern => invalid("operation", "is requested by changing the namespace"),
        Operation::Put | Operation::Delete | Operation::Rollback => Ok(()),
    }?;
    match change.value.map(|value| value.canonical_bytes().len()) {
        Some(actual) if actual > max_bytes => {
            Err(("value", format!("it has {actual} bytes, the limit is {max_bytes}")))
        }
        Some(_) | None => Ok(()),
    }
}

pub(crate) fn check_key_count(lineage: &Lineage, keys: usize) -> Result<(), Refusal> {
    match effective_workflow(iter_lineage(lineage)).max_keys_per_request {
        Some(limit) if keys > usize::from(limit) => Err(Refusal::invalid_field(
            "changes",
            stored_text::too_many_keys(keys, limit),
        )),
        Some(_) | None => Ok(()),
    }
}
