//! `amend`: submits the next revision of a request, edited and merged with what was published since.
//!
//! A revision is a whole new request that names the earlier one in `amends`. For example, a request edits version 3 of
//! `app.yaml`, and someone else publishes version 4. `amend` merges the edit into version 4, and submits the result.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use clap_complete::engine::ArgValueCandidates;
use confman_api::change_set::{ChangeSetBody, KeyChangeBody};
use confman_api::ids::ConfigKey;
use confman_api::internal::Operation;
use confman_api::merge::has_conflict_markers;
use confman_api::publish_request::PublishRequestView;
use confman_api::value::{ConfigValue, ValueType};
use confman_crds::PublishRequest;
use confman_formats::export::to_json;

use super::edit::{is_blank, number_warnings, parse_changes};
use super::ui::kubernetes::build_object;
use crate::backend::lookup::connect_to_request;
use crate::backend::{Backend, Target, http_api, kubernetes};
use crate::change::credentials::CredentialsFlag;
use crate::change::editor::Editor;
use crate::change::merge;
use crate::change::publishing::PublishingFlags;
use crate::change::value::infer_value;
use crate::change::view::EffectiveView;
use crate::client::connection::{Connection, Options};
use crate::client::nodes::{NodeConnection, parse_value};
use crate::failure::{Failure, FailureKind};
use crate::output::{print_notice, warnings};
use crate::request::outcome::WaitArgs;
use crate::text::sanitize;
use crate::{candidates, files};

/// Arguments of `amend`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Amend {
    /// Name or ID of the publish request.
    #[arg(value_name = "REQUEST", add = ArgValueCandidates::new(candidates::review_targets))]
    name: String,
    /// Set a key: to JSON if the value can be read as JSON, otherwise to text. Can be repeated.
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_pair)]
    set: Vec<(ConfigKey, String)>,
    /// Set a key to the content of a file. Can be repeated.
    #[arg(long, value_name = "KEY=FILE", value_parser = parse_pair)]
    set_file: Vec<(ConfigKey, String)>,
    /// Leave a key out of the request. Can be repeated.
    #[arg(long, value_name = "KEY", value_parser = ConfigKey::parse_typed)]
    drop: Vec<ConfigKey>,
    /// Do not open an editor. Implied by --set, --set-file and --drop.
    #[arg(long)]
    no_edit: bool,
    /// On a conflict, replace the live value with yours.
    #[arg(long)]
    overwrite: bool,
    /// Reason for the change. Default: that of the request.
    #[arg(short, long)]
    reason: Option<String>,
    #[command(flatten)]
    credentials: CredentialsFlag,
    #[command(flatten)]
    publishing: PublishingFlags,
    #[command(flatten)]
    wait: WaitArgs,
}

impl Amend {
    /// The arguments that submit request `name` again as it is.
    pub(super) fn unedited(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            set: Vec::new(),
            set_file: Vec::new(),
            drop: Vec::new(),
            no_edit: true,
            overwrite: false,
            reason: None,
            credentials: CredentialsFlag::default(),
            publishing: PublishingFlags::default(),
            wait: WaitArgs {
                wait: None,
                timeout: None,
            },
        }
    }
}

fn parse_pair(text: &str) -> Result<(ConfigKey, String), String> {
    let (key, value) = text.split_once('=').ok_or("it has no =")?;
    Ok((
        ConfigKey::parse_typed(key).map_err(|error| error.to_string())?,
        value.to_owned(),
    ))
}

/// The change of one key in the new revision.
struct Change {
    /// The version of the namespace's own value on which the edit is based, or 0 if it had none.
    base: u64,
    /// `None` for a deletion, a rollback or a secret.
    value: Option<ConfigValue>,
    operation: Operation,
    /// The version that a rollback returns to.
    to_version: Option<u64>,
    /// Whether the user gave or edited the value in this run. Any other is in the earlier revision already.
    is_typed: bool,
}

impl Change {
    fn put(base: u64, value: ConfigValue) -> Self {
        Self {
            base,
            value: Some(value),
            operation: Operation::Put,
            to_version: None,
            is_typed: true,
        }
    }
}

type Changes = BTreeMap<ConfigKey, Change>;

pub(crate) async fn run(options: &Options, args: &Amend) -> Result<(), Failure> {
    let (nodes, id) = connect_to_request(options, &args.name).await?;
    let request = http_api::get_request(&nodes, id.as_str()).await?;
    Box::pin(revise(options, args, &nodes, &request)).await
}

/// Like [`run`], for a `request` that was just read from `nodes`.
pub(super) async fn revise(
    options: &Options,
    args: &Amend,
    nodes: &NodeConnection,
    request: &PublishRequestView,
) -> Result<(), Failure> {
    if request.operation == Operation::Govern {
        return Err(FailureKind::Usage.with_message("a governance change has no revisions; change the settings again"));
    }
    // The revision is built from what the plugin has read, so it would lose anything else.
    crate::request::unknown::refuse(&args.name, &request.unknown_content)?;

    // A request that has no `PublishRequest` object came over HTTP, and so does its revision.
    let backend = if request.object.is_some() {
        Backend::select(options, Target::Request(&args.name)).await?
    } else {
        Backend::Direct(Box::new(nodes.clone()))
    };
    backend.check_wait(args.wait)?;

    let live = Box::pin(read_live(&backend, &args.name, request)).await?;
    let mut changes = requested_changes(request, &live, args)?;
    let has_editor = !args.no_edit && args.set.is_empty() && args.set_file.is_empty() && args.drop.is_empty();
    // This replaces the values in `changes` with the merged ones. Conflicting text gets conflict markers, which only
    // the editor can resolve.
    let conflicts = merge_all(&live, &mut changes, args.overwrite).await?;
    if !has_editor && !conflicts.is_empty() {
        return Err(FailureKind::Rejected.with_message(format!(
            "{conflicts}This conflicts with the request. Run `amend {}` without options to resolve it in an editor, or \
             add --overwrite to take that change back",
            args.name
        )));
    }

    // The block below lets every error reach `editor.finish`, which then keeps the edited file and names it.
    let mut editor = Editor::default();
    let submitted = Box::pin(async {
        if has_editor {
            let text = editor.edit_text("values.yaml", &render_document(&changes, &conflicts)?)?;
            apply_document(&text, &live, &mut changes)?;
        }

        let typed = changes.iter().filter(|(_, change)| change.is_typed);
        let values = typed.map(|(key, change)| (key.as_str(), change.value.as_ref()));
        let credentials = args.credentials.find(values);

        let body = ChangeSetBody {
            changes: Some(to_bodies(&live, changes).await?),
            reason: args.reason.clone().or_else(|| request.reason.clone()),
            // A published request has no revisions, so an undone one begins anew.
            amends: request.undone.is_none().then(|| request.id.clone()),
            ..ChangeSetBody::new(live.path.clone()).with_options(args.publishing.or(request.options()))
        };

        let failed = |error| nodes.to_failure(&format!("amend {}", args.name), &error);
        let Some(connection) = backend.kubernetes() else {
            credentials.refuse_unless_secret(nodes, &body).await?;
            let opened = nodes.client.open_change_set(&body).await.map_err(failed)?;
            return http_api::report_submission(options, nodes, opened, args.wait).await;
        };
        credentials.refuse()?;
        // The dry run tells `build_object` which keys are secrets, whose values must not be stored in an object.
        let plan = nodes.client.plan_change_set(&body).await.map_err(failed)?;
        let object = build_object(live.require_object_name()?, &body, &plan);
        let object = object.map_err(|problem| FailureKind::Rejected.with_message(problem.detail))?;
        kubernetes::submit(connection, object, args.wait).await
    });

    let result = submitted.await;
    editor.finish(result)
}

/// Reads the namespace of `request`. If `name` is its object, that names the `ConfigNamespace`, and saves a search.
async fn read_live(backend: &Backend, name: &str, request: &PublishRequestView) -> Result<EffectiveView, Failure> {
    let path = request.namespace.as_str();
    if let Some(connection) = backend.kubernetes()
        && let Some(object) = Box::pin(find_declaring_name(connection, name, path)).await
    {
        return backend.read(&object).await;
    }
    backend.read(path).await
}

/// Returns the `ConfigNamespace` to which the `PublishRequest` called `name` refers, if that still declares `path`.
async fn find_declaring_name(connection: &Connection, name: &str, path: &str) -> Option<String> {
    let request = connection.recall::<PublishRequest>(name).await.ok()??;
    let object = request.spec.namespace_ref.name;
    let declared = connection.get_config_namespace(&object).await.ok()?;
    (declared.spec.path == path).then_some(object)
}

/// Returns the changes of `request`, with those of the command line.
fn requested_changes(request: &PublishRequestView, live: &EffectiveView, args: &Amend) -> Result<Changes, Failure> {
    let mut changes = Changes::new();
    for change in request.key_changes().into_iter().filter(|change| !change.unchanged) {
        let (operation, to_version) = (change.operation, change.to_version);
        let shown = change
            .value
            .zip(change.value_type)
            .filter(|_| operation == Operation::Put);
        let value = shown.map(|(json, kind)| parse_value(json.get(), kind)).transpose()?;
        let base = change.base_version;
        changes.insert(
            change.key,
            Change {
                base,
                value,
                operation,
                to_version,
                is_typed: false,
            },
        );
    }
    let mut given = Vec::new();
    for (key, text) in &args.set {
        given.push((key, infer_value(text.as_bytes(), None)?));
    }
    for (key, file) in &args.set_file {
        let bytes = files::read_file_or_stdin(Path::new(file), u64::MAX)?;
        given.push((key, infer_value(&bytes, Some(file.as_str()))?));
    }
    for (key, value) in given {
        let base = changes.get(key).map_or_else(|| live.own_version(key), |it| it.base);
        changes.insert(key.clone(), Change::put(base, value));
    }
    for key in &args.drop {
        let unknown = || FailureKind::Usage.with_message(format!("the request does not change {}", key.shown()));
        changes.remove(key).ok_or_else(unknown)?;
    }
    Ok(changes)
}

/// Merges each change with the live value, and describes the conflicts that are left.
async fn merge_all(live: &EffectiveView, changes: &mut Changes, overwrites: bool) -> Result<String, Failure> {
    let mut conflicts = String::new();
    for (key, change) in changes {
        // If the key was published since `base`, this has the nodes merge, and updates `change.value` if that succeeds.
        let Some(conflict) = merge::onto_live(live, key, change.base, &mut change.value).await? else {
            continue;
        };
        if overwrites {
            print_notice(&format!(
                "warning: {}The new revision replaces that",
                conflict.description
            ));
        } else {
            conflicts += &conflict.description;
            change.value = conflict.partial.or(change.value.take());
        }
    }
    Ok(conflicts)
}

fn editable_values(changes: &Changes) -> impl Iterator<Item = (&ConfigKey, &ConfigValue)> {
    let values = changes
        .iter()
        .filter_map(|(key, change)| Some((key, change.value.as_ref()?)));
    values.filter(|(_, value)| value.value_type() != ValueType::Binary)
}

fn render_document(changes: &Changes, conflicts: &str) -> Result<String, Failure> {
    let shown: BTreeMap<_, _> = editable_values(changes)
        .map(|(key, value)| (key.shown(), to_json(value)))
        .collect();
    let mut notes =
        vec!["The request's values, as YAML 1.2. Removing a key leaves it out; an empty file cancels.".to_owned()];
    let hidden = changes.iter().filter(|(key, _)| !shown.contains_key(&key.shown()));
    notes.extend(hidden.map(|(key, change)| format!("Kept, and not shown: {:?} {}", change.operation, key.shown())));
    if !conflicts.is_empty() {
        notes.push("CONFLICT: what you save replaces these changes. Remove any conflict markers.".to_owned());
        notes.extend(conflicts.lines().map(str::to_owned));
    }
    // This writes text as a block, so that conflict markers get lines of their own.
    let yaml = serde_yaml::to_string(&shown).map_err(|error| FailureKind::Runtime.with_message(error.to_string()))?;
    Ok(format!("# {}\n{yaml}", notes.join("\n# ")))
}

/// Applies what was saved in the editor to `changes`.
fn apply_document(text: &str, live: &EffectiveView, changes: &mut Changes) -> Result<(), Failure> {
    let usage = |message: String| FailureKind::Usage.with_message(message);
    if is_blank(text) {
        return Err(usage("the file has no values, so nothing was submitted".to_owned()));
    }
    let before = editable_values(changes).map(|(key, value)| (key.clone(), value.clone()));
    let edited = parse_changes(&before.collect(), text, &BTreeSet::new()).map_err(usage)?;
    warnings::print_all(&number_warnings(text));
    // `edited` has only what the user changed. A key that was removed from the file leaves the request; it is not
    // deleted from the namespace.
    for (key, value) in edited {
        changes.remove(&key);
        changes.extend(value.map(|value| (key.clone(), Change::put(live.own_version(&key), value))));
    }
    let marked =
        editable_values(changes).find(|(_, value)| value.json_string().is_some_and(|text| has_conflict_markers(&text)));
    marked.map_or(Ok(()), |(key, _)| {
        Err(usage(format!("{} still has conflict markers", key.shown())))
    })
}

/// A secret, which the nodes do not show, is taken from the key's draft.
async fn to_bodies(live: &EffectiveView, changes: Changes) -> Result<Vec<KeyChangeBody>, Failure> {
    let mut bodies = Vec::new();
    for (key, change) in changes {
        let mut digest = None;
        if change.operation == Operation::Put && change.value.is_none() {
            let draft = live.nodes.client.get_draft(&live.path, &key).await;
            let draft = draft.map_err(|error| {
                live.nodes
                    .to_failure(&format!("read the draft of {}", key.shown()), &error)
            })?;
            let draft = draft.ok_or_else(|| {
                let message = format!(
                    "{} is a secret or was erased, and has no draft; give it again, or --drop it",
                    key.shown()
                );
                FailureKind::Usage.with_message(message)
            })?;
            print_notice(&sanitize(&format!(
                "{}: using the draft that {} saved",
                key.shown(),
                draft.updated_by
            )));
            digest = Some(draft.digest);
        }
        bodies.push(KeyChangeBody {
            operation: change.operation,
            to_version: change.to_version,
            draft: digest,
            // Every change has been merged with the live version, or is meant to replace it.
            expected_version: Some(live.own_version(&key)),
            ..KeyChangeBody::put_or_delete(key.clone(), change.value.as_ref())
        });
    }
    Ok(bodies)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_edited_by_line_and_survives_unedited() {
        let texts = ["<<<<<<< ours\na: 1\n=======\n", " a\r\n\tb \n\n", "no", "1.10", ""];
        let change = |(index, text): (usize, &str)| {
            let key = ConfigKey::parse(&index.to_string()).expect("a key");
            (key, Change::put(1, ConfigValue::from_text(text).expect("text")))
        };
        let changes: Changes = texts.into_iter().enumerate().map(change).collect();
        let document = render_document(&changes, "").expect("a document");
        assert!(document.contains("\n  <<<<<<< ours\n  a: 1\n"), "{document}");
        let before = editable_values(&changes).map(|(key, value)| (key.clone(), value.clone()));
        assert_eq!(
            parse_changes(&before.collect(), &document, &BTreeSet::new()),
            Ok(BTreeMap::new())
        );
    }
}
