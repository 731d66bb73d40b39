//! `edit`: opens a namespace's own values in an editor, and submits the changes as one request.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use confman_api::ids::ConfigKey;
use confman_api::setting_name::to_shown;
use confman_api::value::{ConfigValue, ValueType};
use confman_formats::find_wrapper;
use serde_json::value::RawValue;

use super::submit::ChangeSetArgs;
use crate::backend::{Backend, Target};
use crate::change::merge;
use crate::change::proposal::Proposal;
use crate::change::view::EffectiveView;
use crate::client::connection::Options;
use crate::client::nodes::parse_value;
use crate::failure::{Failure, FailureKind};
use crate::output::{print_notice, warnings};

/// Arguments of `edit`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Edit {
    /// Name of the `ConfigNamespace`, or the path of a namespace.
    #[arg(value_name = "NAMESPACE")]
    name: String,
    /// Instead of opening an editor, delete all nested keys in this folder, including sensitive and binary ones.
    #[arg(long, value_name = "FOLDER")]
    delete_folder: Option<String>,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

type Values = BTreeMap<ConfigKey, ConfigValue>;

/// Opens the namespace's own values in an editor and submits the changes. Keeps the edited file if that fails.
pub(crate) async fn run(options: &Options, args: &Edit) -> Result<(), Failure> {
    let backend = Backend::select(options, Target::Location(&args.name)).await?;
    let view = backend.read_to_change(&args.name, args.change_set.wait).await?;
    view.print_temporary_keys();
    warnings::print_all(&warnings::from_failures(view.own_values()));
    if let Some(folder) = &args.delete_folder {
        let changes = folder_deletions(&view, folder)?;
        let proposal = Proposal::Values(&view, &changes);
        let request_args = args.change_set.to_request_args(None);
        return Box::pin(backend.submit(options, &proposal, &request_args, args.change_set.wait)).await;
    }
    let (mut before, mut hidden_keys) = (Values::new(), BTreeSet::new());
    for value in view.own_values() {
        if value.sensitive || value.value_type == ValueType::Binary {
            hidden_keys.insert(value.key.clone());
        } else {
            before.insert(value.key.clone(), parse_value(value.value.get(), value.value_type)?);
        }
    }
    let file = write_temp_file(&render_document(&view, &hidden_keys)?)?;
    let submitted = async {
        open_editor(&file)?;
        let text =
            std::fs::read_to_string(&file).map_err(|error| FailureKind::Usage.with_message(error.to_string()))?;
        let mut changes =
            parse_changes(&before, &text, &hidden_keys).map_err(|error| FailureKind::Usage.with_message(error))?;
        if changes.is_empty() {
            print_notice("nothing was changed");
            return Ok(());
        }
        let live = backend.read(&args.name).await?;
        for (key, value) in &mut changes {
            let base = view.own_value(key).map_or(0, |edited| edited.version);
            if let Some(conflict) = merge::onto_live(&live, key, base, value).await? {
                let message = format!("{}This conflicts with your edit; edit again", conflict.description);
                return Err(FailureKind::Rejected.with_message(message));
            }
        }
        let request_args = args.change_set.to_request_args(None);
        backend
            .submit(
                options,
                &Proposal::Values(&live, &changes),
                &request_args,
                args.change_set.wait,
            )
            .await
    };
    if let Err(failure) = submitted.await {
        let message = format!("{}\nYour edit is kept in {}", failure.message, file.display());
        return Err(failure.kind.with_message(message));
    }
    // A leftover file in the temporary directory is harmless.
    let _ = std::fs::remove_file(file);
    Ok(())
}

fn folder_deletions(view: &EffectiveView, folder: &str) -> Result<BTreeMap<ConfigKey, Option<ConfigValue>>, Failure> {
    let prefix = format!("{}/", to_shown(folder).trim_end_matches('/'));
    let inside = view.own_values().filter(|value| value.key.shown().starts_with(&prefix));
    let deletions: BTreeMap<_, _> = inside.map(|value| (value.key.clone(), None)).collect();
    if deletions.is_empty() {
        return Err(FailureKind::NotFound.with_message(format!(
            "no key of {} begins with {prefix}; name the folder without its namespace, such as db for db/url",
            view.path
        )));
    }
    Ok(deletions)
}

fn render_document(view: &EffectiveView, hidden_keys: &BTreeSet<ConfigKey>) -> Result<String, Failure> {
    let shown = view.own_values().filter(|value| !hidden_keys.contains(&value.key));
    let shown: BTreeMap<_, &RawValue> = shown.map(|value| (value.key.shown(), &*value.value)).collect();
    let json = serde_json::to_string(&shown).ok().filter(|_| !shown.is_empty());
    let yaml = json.map_or(Some(String::new()), |json| confman_api::yaml::from_json(&json));
    let yaml = yaml.ok_or_else(|| FailureKind::Runtime.with_message("the values are nested too deeply for YAML"))?;
    let failed = warnings::from_failures(view.own_values());
    let notes: Vec<_> = hidden_keys
        .iter()
        .map(|key| format!("# Not shown, sensitive or binary: {}\n", key.shown()))
        .chain(failed.iter().map(|line| format!("# {line}\n")))
        .collect();
    Ok(format!(
        "# The own values of {}, as YAML 1.2. Removing a key deletes it; an empty file cancels.\n{}{yaml}",
        view.path,
        notes.concat()
    ))
}

/// Writes `text` to a new temporary file that only the current user can read, and returns its path.
pub(super) fn write_temp_file(text: &str) -> Result<PathBuf, Failure> {
    let file = tempfile::Builder::new()
        .prefix("confman-edit-")
        .suffix(".yaml")
        .tempfile();
    let path = file.and_then(|file| Ok(file.into_temp_path().keep()?));
    let written = path.and_then(|path| std::fs::write(&path, text).map(|()| path));
    written.map_err(|error| FailureKind::Runtime.with_message(format!("cannot write a temporary file: {error}")))
}

/// Opens `file` in `KUBE_EDITOR` or `EDITOR` and waits for it to exit. As in kubectl, the editor command may have
/// arguments, such as `code --wait`.
pub(super) fn open_editor(file: &Path) -> Result<(), Failure> {
    let named = ["KUBE_EDITOR", "EDITOR"]
        .into_iter()
        .filter_map(|name| std::env::var(name).ok());
    let editor = named.into_iter().find(|editor| !editor.trim().is_empty());
    let status = if cfg!(windows) {
        let mut words = editor.as_deref().unwrap_or("notepad").split_whitespace();
        Command::new(words.next().unwrap_or_default())
            .args(words)
            .arg(file)
            .status()
    } else {
        let line = format!("{} \"$1\"", editor.as_deref().unwrap_or("vi"));
        Command::new("sh").args(["-c", &line, "sh"]).arg(file).status()
    };
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(FailureKind::Usage.with_message(format!("the editor exited with {status}"))),
        Err(error) => Err(FailureKind::Usage.with_message(format!("cannot start the editor: {error}; set EDITOR"))),
    }
}

fn is_json_compatible(value: &serde_yaml::Value) -> bool {
    use serde_yaml::Value;
    match value {
        Value::Tagged(_) => false,
        Value::Number(number) => number.is_finite(),
        Value::Sequence(items) => items.iter().all(is_json_compatible),
        Value::Mapping(members) => members.values().all(is_json_compatible),
        Value::Null | Value::Bool(_) | Value::String(_) => true,
    }
}

/// Returns the new value of each key that the edited `text` changes; `None` means a deletion.
pub(super) fn parse_changes(
    before: &Values,
    text: &str,
    hidden_keys: &BTreeSet<ConfigKey>,
) -> Result<BTreeMap<ConfigKey, Option<ConfigValue>>, String> {
    // Parse as a YAML value first: unlike a JSON value, it rejects duplicate keys.
    let document = serde_yaml::from_str::<serde_yaml::Value>(text).map_err(|error| {
        let wrapper = find_wrapper(text, error.location().map(|location| location.line()));
        wrapper.map_or_else(|| error.to_string(), |wrapper| wrapper.to_string())
    })?;
    if document.is_null() {
        return Ok(BTreeMap::new());
    }
    if !is_json_compatible(&document) {
        return Err("JSON has no tags, .inf or .nan; quote the value if it is text".to_owned());
    }
    let json = serde_json::to_string(&document).map_err(|error| error.to_string())?;
    let after = serde_json::from_str::<BTreeMap<String, Box<RawValue>>>(&json);
    let mut changes: BTreeMap<_, _> = before.keys().map(|key| (key.clone(), None)).collect();
    let mut seen = BTreeSet::new();
    for (name, json) in after.map_err(|_| "the file must be a map of keys to values".to_owned())? {
        let invalid = |error: &dyn std::error::Error| format!("{name}: {error}");
        let key = ConfigKey::parse_typed(&name).map_err(|error| invalid(&error))?;
        if !seen.insert(key.clone()) {
            return Err(format!("{} is listed twice; remove one", key.shown()));
        }
        if hidden_keys.contains(&key) {
            return Err(format!(
                "{} is sensitive or binary; change it with `submit`",
                key.shown()
            ));
        }
        let (old, mut new) = (
            before.get(&key),
            ConfigValue::from_json_text(json.get()).map_err(|error| invalid(&error))?,
        );
        // A secret reference is displayed as a string, but must remain a reference.
        if old.is_some_and(|old| old.value_type() == ValueType::SecretRef) {
            new =
                ConfigValue::from_reference(&new.json_string().unwrap_or_default()).map_err(|error| invalid(&error))?;
        }
        if old == Some(&new) {
            changes.remove(&key);
        } else {
            changes.insert(key, Some(new));
        }
    }
    Ok(changes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_edited_keys_become_changes() {
        let key = |name| ConfigKey::parse(name).expect("a key");
        let json = |text| ConfigValue::from_json_text(text).expect("JSON");
        let secret = ConfigValue::from_reference("vault://a#b").expect("a reference");
        let before = Values::from([(key("a"), json("1")), (key("b"), json("\"no\"")), (key("s"), secret)]);
        let edited = |text| parse_changes(&before, text, &[key("hidden")].into());
        let expected = BTreeMap::from([(key("a"), None), (key("c"), Some(json("[true]")))]);
        assert_eq!(edited("b: no\nc: [true]\ns: vault://a#b"), Ok(expected));
        assert_eq!(edited("# nothing\n"), Ok(BTreeMap::new()));
        for (text, error) in [
            ("a: 1\na: 2", "duplicate"),
            ("x/y: 1\nx¦y: 2", "x/y is listed twice"),
            ("- a", "a map"),
            ("hidden: 1", "sensitive"),
            ("s: plain", "vault://"),
            ("a: [", "line"),
            ("a: [.inf]", "quote"),
            ("a: !abc", "quote"),
        ] {
            assert!(edited(text).is_err_and(|found| found.contains(error)), "{text}");
        }
    }
}
