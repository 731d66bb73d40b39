//! `edit KEY`: opens one value as a file, and merges the edit with what was published meanwhile.

use std::collections::BTreeMap;

use confman_api::client::ClientError;
use confman_api::ids::ConfigKey;
use confman_api::merge::has_conflict_markers;
use confman_api::value::{ConfigValue, ValueType};
use confman_formats::export::to_json;

use super::Edit;
use crate::backend::{Backend, Target};
use crate::change::editor::Editor;
use crate::change::merge::{self, Conflict};
use crate::change::view::EffectiveView;
use crate::client::connection::Options;
use crate::client::location::ConfigLocation;
use crate::client::nodes::parse_value;
use crate::command::key_path::{self, Purpose};
use crate::failure::{Failure, FailureKind};
use crate::output::{can_prompt, confirm, print_notice, warnings};
use crate::request::named;
use crate::text::sanitize;

/// Returns the backend for `text`, and the key that it means; `None` if it means a namespace.
pub(super) async fn find(options: &Options, text: &str) -> Result<(Backend, Option<ConfigLocation>), Failure> {
    let look_up = async |backend: &Backend, path: &str| -> Result<(Backend, Option<ConfigLocation>), Failure> {
        let (nodes, location) = backend.connect(Some(path)).await?;
        let Some(key) = &location.key else {
            return Ok((backend.clone(), None));
        };
        let found = Box::pin(nodes.client.get_masked_value(&location.namespace, key)).await;
        match found {
            // `key_path::run` may call this again with another way to divide `text` into a namespace and a key.
            Ok(Some(_)) if path == text => Ok((backend.clone(), Some(location))),
            // Unlike the namespace that was tried first, this one may take its requests through Kubernetes.
            Ok(Some(_)) => Ok((Backend::select(options, Target::Location(path)).await?, Some(location))),
            Ok(None) => Err(missing(&location)),
            // The path of a namespace returns a page of its view.
            Err(ClientError::Unreadable(_)) if location.as_namespace().is_ok() => Ok((backend.clone(), None)),
            Err(error) => Err(nodes.to_failure(&format!("read {}", location.path()), &error)),
        }
    };
    Box::pin(key_path::run(options, text, Purpose::Edit, look_up)).await
}

fn missing(location: &ConfigLocation) -> Failure {
    FailureKind::NotFound.with_message(format!(
        "{} has no permanent value, or you may not read it; `submit` creates a key",
        location.path()
    ))
}

/// Lets the user edit the key at `location`, and submits the result. `base` is always the view that `value` is based
/// on.
pub(super) async fn edit(
    options: &Options,
    backend: &Backend,
    location: &ConfigLocation,
    args: &Edit,
    editor: &mut Editor,
) -> Result<(), Failure> {
    let key = location.require_key()?;
    let namespace = location
        .object
        .as_ref()
        .map_or(location.namespace.as_str(), |(name, _)| name.as_str());
    let mut base = Box::pin(backend.read_to_change(namespace, args.change_set.wait)).await?;
    let original = Box::pin(starting_value(&base, location)).await?;
    let mut value = edit_value(editor, key, &original)?;
    if value.is_none() {
        print_notice("nothing was changed, because an empty file cancels; `submit --delete` deletes a key");
        return Ok(());
    }
    if value.as_ref() == Some(&original) {
        print_notice("nothing was changed");
        return Ok(());
    }
    // The key can change again while the user resolves a conflict, so this repeats until a merge is clean.
    loop {
        let live = Box::pin(backend.read_to_change(namespace, args.change_set.wait)).await?;
        let conflict = Box::pin(merge_with_live(&base, &live, key, &mut value)).await?;
        base = live;
        let Some(conflict) = conflict else { break };
        value = Some(resolve(editor, key, &conflict)?);
    }
    let changes = BTreeMap::from([(key.clone(), value)]);
    Box::pin(super::submit(options, backend, args, &base, &changes)).await
}

/// Returns the value to open, and prints what the user should know about it.
async fn starting_value(view: &EffectiveView, location: &ConfigLocation) -> Result<ConfigValue, Failure> {
    let key = location.require_key()?;
    let current = view.values.get(key).ok_or_else(|| missing(location))?;
    if current.sensitive {
        return Err(FailureKind::Usage.with_message(format!(
            "{} is sensitive, so it is not written to a file; change it with `submit --draft`",
            location.path()
        )));
    }
    if view.temporary_keys().contains(key) {
        view.print_temporary_keys();
    }
    warnings::print_all(&named::failure_warnings(&view.nodes, [current]).await);
    if current.origin != view.path {
        print_notice(&sanitize(&format!(
            "note: {} is inherited from {}; an edit overrides it in {}",
            key.shown(),
            current.origin,
            view.path
        )));
    }
    parse_value(current.value.get(), current.value_type)
}

/// Opens text and bytes as they are, and other values as JSON. Returns `None` if the file was emptied.
fn edit_value(editor: &mut Editor, key: &ConfigKey, value: &ConfigValue) -> Result<Option<ConfigValue>, Failure> {
    let text = value.json_string().unwrap_or_default();
    let parsed = match value.value_type() {
        ValueType::Binary => {
            let saved = editor.edit_bytes(key.as_str(), value.canonical_bytes())?;
            (!saved.is_empty()).then(|| ConfigValue::from_bytes(saved))
        }
        ValueType::String => {
            let saved = editor.edit_text(key.as_str(), &text)?;
            (!saved.trim().is_empty()).then(|| ConfigValue::from_text(&saved))
        }
        ValueType::SecretRef => {
            let saved = editor.edit_text(key.as_str(), &text)?;
            (!saved.trim().is_empty()).then(|| ConfigValue::from_reference(&saved))
        }
        ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => {
            let name = format!("{}.json", key.as_str().trim_end_matches(".json"));
            let saved = editor.edit_text(&name, &format!("{:#}\n", to_json(value)))?;
            (!saved.trim().is_empty()).then(|| ConfigValue::from_json_text(&saved))
        }
    };
    parsed
        .transpose()
        .map_err(|error| FailureKind::Usage.with_message(format!("{}: {error}", key.shown())))
}

/// Merges `value`, an edit of what `base` had, with the changes up to `live`, including those of an inherited value.
async fn merge_with_live(
    base: &EffectiveView,
    live: &EffectiveView,
    key: &ConfigKey,
    value: &mut Option<ConfigValue>,
) -> Result<Option<Conflict>, Failure> {
    // The key was inherited and still is, but its value has changed. Its versions are then those of the ancestor, so
    // the merge happens there.
    if let Some((old, new)) = base.values.get(key).zip(live.values.get(key))
        && old.origin != live.path
        && new.origin != live.path
        && old.digest != new.digest
    {
        let ancestor = Box::pin(EffectiveView::from_nodes(&live.nodes, new.origin.clone())).await?;
        // Version 0 means no earlier value: the ancestor that has the key now is another one.
        let version = if old.origin == new.origin { old.version } else { 0 };
        return merge::onto_live(&ancestor, key, version, value).await;
    }
    let version = base.own_value(key).map_or(0, |own| own.version);
    merge::onto_live(live, key, version, value).await
}

/// Lets a person at a terminal choose between the conflicting lines. A script could overwrite them unseen, so it fails.
fn resolve(editor: &mut Editor, key: &ConfigKey, conflict: &Conflict) -> Result<ConfigValue, Failure> {
    let is_marked = |value: &ConfigValue| value.json_string().is_some_and(|text| has_conflict_markers(&text));
    let refuse =
        |advice: &str| FailureKind::Rejected.with_message(format!("that change conflicts with your edit; {advice}"));
    print_notice(conflict.description.trim_end());
    let Some(marked) = conflict.partial.as_ref().filter(|value| is_marked(value)) else {
        return Err(refuse("edit again"));
    };
    if !(can_prompt() && confirm("This conflicts with your edit. Resolve it in the editor?", "")?) {
        let file = editor.save(key.as_str(), marked.json_string().unwrap_or_default().as_bytes())?;
        return Err(refuse(&format!(
            "resolve the conflict markers in {}, and pass it to `submit --file`",
            file.display()
        )));
    }
    let resolved = edit_value(editor, key, marked)?.filter(|value| !is_marked(value));
    resolved.ok_or_else(|| refuse("the file is empty or still has conflict markers"))
}
