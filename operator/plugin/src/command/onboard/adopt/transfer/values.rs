//! Plans the requests that give the new path the origin's values, with their types.

use confman_api::digest::Digest;
use confman_crds::{KeyChange, NamespaceRef, PublishRequest, PublishRequestSpec};
use kube::ResourceExt as _;
use serde_json::json;

use crate::change::value::to_spec_field;
use crate::client::nodes::parse_value;
use crate::command::onboard::adopt::capacity::Size;
use crate::command::onboard::adopt::first_values::split;
use crate::command::onboard::input::Input;
use crate::command::onboard::observe::origin::{Origin, Stored};
use crate::command::onboard::plan::Plan;
use crate::command::onboard::write::Write;
use crate::failure::{Failure, FailureKind};
use crate::request;

/// A request is named after its changes, so a run after a deploy or a hotfix replaces it.
pub(super) fn copy(input: &Input, origin: &Origin, plan: &mut Plan) -> Result<(), Failure> {
    let prefix = format!("{}-moved-values-", input.name);
    let mut earlier: Vec<_> = origin.requests.iter().collect();
    earlier.retain(|it| it.spec.namespace_ref.name == input.name && it.name_any().starts_with(&prefix));
    let mut creations = Vec::new();
    for changes in split(differences(&origin.stored)?) {
        let name = format!("{prefix}{:.10}", Digest::of_canonical(&changes).hex());
        if let Some(index) = earlier.iter().position(|it| it.name_any() == name) {
            plan.awaited_requests.push(earlier.remove(index).clone());
            continue;
        }
        let target = NamespaceRef {
            name: input.name.clone(),
        };
        let mut object = PublishRequest::new(&name, PublishRequestSpec::from_changes(target, changes));
        object.metadata.namespace = Some(input.namespace.clone());
        object.spec.reason = Some(format!("Move these values from {}", origin.object.spec.path));
        creations.extend(Write::between(None, &object));
    }
    if !creations.is_empty() {
        earlier.retain(|it| !request::is_final(it) && it.metadata.deletion_timestamp.is_none());
        plan.setup.extend(earlier.into_iter().map(Write::delete));
    }
    plan.setup.extend(creations);
    Ok(())
}

fn differences(stored: &Stored) -> Result<Vec<(Size, KeyChange)>, Failure> {
    let removed = stored.copies.keys().filter(|key| !stored.values.contains_key(*key));
    let mut changes = Vec::new();
    for key in stored.values.keys().chain(removed) {
        let (live, copy) = (stored.values.get(key), stored.copies.get(key));
        if live.map(|it| it.digest) == copy.map(|it| it.digest) {
            continue;
        }
        let value = live.map(|it| parse_value(it.value.get(), it.value_type)).transpose()?;
        let (mut change, bytes) = match &value {
            Some(value) => (to_spec_field(value), value.canonical_bytes()),
            None => (json!({"operation": "Delete"}), &[][..]),
        };
        change["key"] = json!(key);
        change["expectedVersion"] = json!(copy.map_or(0, |it| it.version));
        let size = Size::of_entry(key.as_str(), bytes, &change);
        let change = serde_json::from_value(change)
            .map_err(|error| FailureKind::Runtime.with_message(format!("cannot copy {}: {error}", key.shown())))?;
        changes.push((size, change));
    }
    Ok(changes)
}
