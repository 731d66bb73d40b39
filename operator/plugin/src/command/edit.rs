//! `edit`: opens one key or a namespace's own values in an editor, and submits the changes as one request.

mod key;

use std::collections::{BTreeMap, BTreeSet};

use clap_complete::engine::ArgValueCandidates;
use confman_api::ids::ConfigKey;
use confman_api::setting_name::to_shown;
use confman_api::value::{ConfigValue, ValueType};
use confman_formats::{find_respelled_numbers, find_wrapper};
use confman_translate::changes::render_between;
use serde_json::value::{RawValue, to_raw_value};

use super::submit::ChangeSetArgs;
use crate::backend::{Backend, Target};
use crate::candidates;
use crate::change::credentials::CredentialsFlag;
use crate::change::editor::Editor;
use crate::change::merge;
use crate::change::proposal::Proposal;
use crate::change::sensitive::SensitiveKeys;
use crate::change::view::EffectiveView;
use crate::client::connection::Options;
use crate::client::nodes::parse_value;
use crate::failure::{Failure, FailureKind};
use crate::output::suggestion::{KUBECTL_CONFMAN, shell_quote};
use crate::output::{print_notice, warnings};
use crate::request::{colorize_diff, named};

/// Arguments of `edit`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Edit {
    /// A key to open as a file, or a namespace to open as YAML.
    #[arg(value_name = "KEY|NAMESPACE", add = ArgValueCandidates::new(candidates::keys))]
    name: String,
    /// Instead of opening an editor, delete all nested keys in this folder, including sensitive and binary ones.
    #[arg(long, value_name = "FOLDER")]
    delete_folder: Option<String>,
    #[command(flatten)]
    credentials: CredentialsFlag,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

type Values = BTreeMap<ConfigKey, ConfigValue>;

pub(crate) async fn run(options: &Options, args: &Edit) -> Result<(), Failure> {
    let (backend, location) = if args.name.contains('/') && args.delete_folder.is_none() {
        Box::pin(key::find(options, &args.name)).await?
    } else {
        (Backend::select(options, Target::Location(&args.name)).await?, None)
    };
    let mut editor = Editor::default();
    let result = match location {
        Some(location) => Box::pin(key::edit(options, &backend, &location, args, &mut editor)).await,
        None => Box::pin(edit_namespace(options, &backend, args, &mut editor)).await,
    };
    editor.finish(result)
}

async fn edit_namespace(options: &Options, backend: &Backend, args: &Edit, editor: &mut Editor) -> Result<(), Failure> {
    let view = backend.read_to_change(&args.name, args.change_set.wait).await?;
    view.print_temporary_keys();
    let failed = named::failure_warnings(&view.nodes, view.own_values()).await;
    warnings::print_all(&failed);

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

    let text = editor.edit_text("values.yaml", &render_document(&view, &hidden_keys, &failed)?)?;
    if is_blank(&text) && view.own_values().next().is_some() {
        print_notice(&format!(
            "nothing was changed, because an empty file cancels. To delete every key:\n  {KUBECTL_CONFMAN} delete {} --all",
            shell_quote(&args.name)
        ));
        return Ok(());
    }

    let mut changes =
        parse_changes(&before, &text, &hidden_keys).map_err(|error| FailureKind::Usage.with_message(error))?;
    warnings::print_all(&number_warnings(&text));
    if changes.is_empty() {
        print_notice("nothing was changed");
        return Ok(());
    }

    // The namespace may have changed while the editor was open.
    let live = backend.read(&args.name).await?;
    for (key, value) in &mut changes {
        let base = view.own_value(key).map_or(0, |edited| edited.version);
        if let Some(conflict) = merge::onto_live(&live, key, base, value).await? {
            let message = format!("{}This conflicts with your edit; edit again", conflict.description);
            return Err(FailureKind::Rejected.with_message(message));
        }
    }

    Box::pin(submit(options, backend, args, &live, &changes)).await
}

/// Checks the edited values for credentials, shows them, and submits them.
async fn submit(
    options: &Options,
    backend: &Backend,
    args: &Edit,
    live: &EffectiveView,
    changes: &BTreeMap<ConfigKey, Option<ConfigValue>>,
) -> Result<(), Failure> {
    let (proposal, request_args) = (Proposal::Values(live, changes), args.change_set.to_request_args(None));
    let values = changes.iter().map(|(key, value)| (key.as_str(), value.as_ref()));
    let found = args.credentials.find(values);
    if backend.kubernetes().is_some() {
        found.refuse()?;
    } else {
        let body = proposal.to_body(&request_args)?;
        found.refuse_unless_secret(&live.nodes, &body).await?;
    }

    Box::pin(print_diff(options, &args.change_set, live, changes)).await?;
    Box::pin(backend.submit(options, &proposal, &request_args, args.change_set.wait)).await
}

/// Shows what is about to be submitted, after any merge.
async fn print_diff(
    options: &Options,
    args: &ChangeSetArgs,
    live: &EffectiveView,
    changes: &BTreeMap<ConfigKey, Option<ConfigValue>>,
) -> Result<(), Failure> {
    if options.output.is_machine_readable() {
        return Ok(());
    }
    let sensitive = Box::pin(SensitiveKeys::find(live, changes, &args.to_request_args(None))).await?;
    for (key, after) in changes {
        let current = live.values.get(key);
        let may_be_secret = sensitive.marked.contains(key) || sensitive.unknown.contains(key);
        let lines = if may_be_secret || current.is_some_and(|current| current.sensitive) {
            " not shown, because it may be a secret".to_owned()
        } else {
            let before = current.map(|current| parse_value(current.value.get(), current.value_type));
            render_between(before.transpose()?.as_ref(), after.as_ref())
        };
        print_notice(colorize_diff(&format!("@ {}\n{lines}", key.shown())).trim_end());
    }
    Ok(())
}

/// Warns about each number that [`parse_changes`] does not keep as it is written.
pub(super) fn number_warnings(text: &str) -> Vec<String> {
    let describe = |(line, written): (usize, String)| {
        let parsed = serde_yaml::from_str::<serde_yaml::Value>(&written).ok();
        let json = serde_json::to_string(&parsed.filter(serde_yaml::Value::is_number)?).ok()?;
        let stored = ConfigValue::from_json_text(&json).ok()?.to_json_text();
        Some(format!(
            "warning: line {line}: {written} is read as the number {stored}; quote it if it is text"
        ))
    };
    find_respelled_numbers(text).into_iter().filter_map(describe).collect()
}

/// Returns whether a YAML document has nothing but comments.
pub(super) fn is_blank(text: &str) -> bool {
    text.lines().all(|line| line.trim().is_empty() || line.starts_with('#'))
}

/// If all lines of `value` end with CRLF, which a YAML block cannot hold, returns its text with LF instead.
fn without_crlf(value: &ConfigValue) -> Option<String> {
    let text = value.json_string()?;
    let plain = text.replace('\r', "");
    (plain.contains('\n') && plain.replace('\n', "\r\n") == *text).then_some(plain)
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

fn render_document(
    view: &EffectiveView,
    hidden_keys: &BTreeSet<ConfigKey>,
    failed: &[String],
) -> Result<String, Failure> {
    let mut shown = BTreeMap::new();
    for own in view.own_values().filter(|value| !hidden_keys.contains(&value.key)) {
        let plain = without_crlf(&parse_value(own.value.get(), own.value_type)?);
        let json = plain.and_then(|text| to_raw_value(&text).ok());
        shown.insert(own.key.shown(), json.unwrap_or_else(|| own.value.clone()));
    }
    let json = serde_json::to_string(&shown).ok().filter(|_| !shown.is_empty());
    let yaml = json.map_or(Some(String::new()), |json| {
        confman_api::yaml::from_json_with_block_scalars(&json)
    });
    let yaml = yaml.ok_or_else(|| FailureKind::Runtime.with_message("the values are nested too deeply for YAML"))?;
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

    // Every old key counts as deleted until the text turns out to have it.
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
        // A YAML block cannot hold CRLF, so such a value was shown with LF. It gets its line endings back.
        if old.and_then(without_crlf).is_some() {
            let plain = new.json_string().filter(|text| !text.contains('\r')).map(String::from);
            if let Some(text) = plain {
                new = ConfigValue::from_text(&text.replace('\n', "\r\n")).map_err(|error| invalid(&error))?;
            }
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

    #[test]
    fn number_that_loses_its_spelling_warns() {
        let expected = "warning: line 2: 1.10 is read as the number 1.1; quote it if it is text";
        assert_eq!(number_warnings("a: 1.5\nchart: 1.10\n"), [expected]);
        assert_eq!(number_warnings("a:\n  charts: [1.10]\n"), [expected]);
        assert_eq!(number_warnings("a: '1.10'\nb: |\n  chart: 1.10\n"), [""; 0]);
    }
}
