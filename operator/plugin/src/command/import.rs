//! `import`: submits the keys of a file, a directory or a `ConfigMap` as one request.
//!
//! `run` reads the files, compares them with the permanent values (the live ones without temporary changes), prints the
//! diff and submits it. A *skipped* key is one that the sources have but the importer left out, such as a credential;
//! it is neither written nor deleted. A `ConfigMap` that this namespace has adopted, or projects and has paused, is
//! read through `adopted`, which extracts the edit that is not published yet.

mod adopted;
mod rebase;

use std::collections::BTreeMap;
use std::path::PathBuf;

use confman_api::effective::EffectiveValueView;
use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::internal::RequestSpec;
use confman_api::publish_request::PublishRequestView;
use confman_api::rollout::RolloutChangeState;
use confman_api::value::{ConfigValue, ValueType};
use confman_formats::write::to_flat_text;
use confman_formats::{ImportResult, LiveValue, find_credential};
use confman_translate::{changes, inheritance};
use serde_json::json;

use self::adopted::AdoptedEdit;
use super::submit::ChangeSetArgs;
use crate::backend::{Backend, Target};
use crate::change::proposal::Proposal;
use crate::change::sensitive::SensitiveKeys;
use crate::change::view::EffectiveView;
use crate::client::connection::Options;
use crate::client::nodes::parse_value;
use crate::failure::{Failure, FailureKind};
use crate::files::skipped::SkippedFiles;
use crate::files::{Files, print_messages};
use crate::output::suggestion::{KUBECTL_CONFMAN, key_arguments, shell_quote};
use crate::output::{print_notice, warnings, write};
use crate::projection::plan::Changes;
use crate::request::{colorize_diff, format_effective_changes};
use crate::text::{sanitize, shown_keys};

/// A rollout lists at most this many keys of a change. If the list is full, the change may include any other key too.
const MAX_ROLLOUT_KEYS: usize = 10;
const REPUBLISHED_NOTE: &str = " published again, although a rollout withholds this value\n";

/// Arguments of `import`.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Import {
    /// Name of the `ConfigNamespace`, or the path of a namespace.
    #[arg(value_name = "NAMESPACE")]
    name: String,
    #[command(flatten)]
    files: Files,
    /// Submit what deploying these manifests would change in the adopted `ConfigMap`; - for standard input.
    #[arg(long, value_name = "FILE", requires = "from_configmap", conflicts_with = "prune")]
    rendered: Option<PathBuf>,
    /// Also delete the namespace's own keys that are neither imported nor skipped; for a projected `ConfigMap`,
    /// only in its folder.
    #[arg(long)]
    prune: bool,
    /// Show the diff, and submit nothing. Exits as the import would.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    change_set: ChangeSetArgs,
}

pub(crate) async fn run(options: &Options, args: &Import) -> Result<(), Failure> {
    if !args.files.has_source() {
        return Err(FailureKind::Usage.with_message("give --from-file or --from-configmap"));
    }

    let mut adopted = Box::pin(AdoptedEdit::find(options, &args.files, &args.name)).await?;
    if let Some(path) = &args.rendered {
        let edit = adopted.as_mut().filter(|edit| edit.is_adopted()).ok_or_else(|| {
            FailureKind::Usage.with_message(
                "--rendered needs a ConfigMap that this namespace has adopted.\nImport other manifests with \
                 --from-file",
            )
        })?;
        edit.read_rendered(path)?;
    }

    let adopted = adopted.as_ref();
    let (mut imported, skipped) = match adopted {
        Some(edit) => (edit.import(&args.files, &args.name)?, SkippedFiles::default()),
        None => args.files.import(options).await?,
    };
    // An edit that is not complete has only the changed files, and `--prune` then spares the other keys anyway.
    if args.prune && adopted.is_none_or(AdoptedEdit::is_complete) && imported.entries.is_empty() {
        return Err(FailureKind::Usage.with_message(format!(
            "there are no keys to import, so --prune would delete all keys.\nTo empty the whole namespace:\n  \
             {KUBECTL_CONFMAN} delete {} --all",
            shell_quote(&args.name)
        )));
    }

    let backend = Backend::select(options, Target::Namespace(&args.name)).await?;
    let view = backend.read_to_change(&args.name, args.change_set.wait).await;
    let view = view.map_err(|mut failure| {
        if failure.kind == FailureKind::NotFound && backend.kubernetes().is_none() {
            let advice =
                ".\nimport creates no namespace: an admin creates it in the console, or with a ConfigNamespace";
            failure.message.push_str(advice);
        }
        failure
    })?;

    if let Some(edit) = adopted {
        // This merges the edit into the permanent values, so that it neither reverts a hotfix nor keeps a temporary
        // change.
        Box::pin(edit.rebase(&view, &mut imported)).await?;
    }
    keep_skipped_keys(&view, &skipped, args.prune, &mut imported)?;
    keep_live_types(&view, &mut imported);
    let Some(changes) = Box::pin(plan_changes(options, &backend, args, &view, &mut imported, adopted)).await? else {
        return Ok(());
    };

    check_fits_object(&backend, &view, &changes)?;
    let request_args = args.change_set.to_request_args(None);
    backend
        .submit(
            options,
            &Proposal::Values(&view, &changes),
            &request_args,
            args.change_set.wait,
        )
        .await
}

/// Keeps the keys of skipped files from being deleted. Fails if `--prune` cannot tell which keys those are.
fn keep_skipped_keys(
    view: &EffectiveView,
    skipped: &SkippedFiles,
    prune: bool,
    imported: &mut ImportResult,
) -> Result<(), Failure> {
    let own = view.own_values().map(|live| &live.key);
    let absent = own.filter(|key| is_absent(imported, key));
    let (kept, others): (Vec<&ConfigKey>, Vec<&ConfigKey>) = absent.partition(|key| skipped.covers(key));

    if prune
        && !others.is_empty()
        && let Some(path) = skipped.unparsed()
    {
        return Err(FailureKind::Usage.with_message(format!(
            "--prune cannot tell which keys are in {}, which was skipped; nothing was submitted.\nName each file with \
             --from-file, or leave out --prune",
            path.display()
        )));
    }
    if prune && !kept.is_empty() {
        let keys = shown_keys(kept.iter().copied());
        print_notice(&sanitize(&format!(
            "note: --prune keeps the keys of what was skipped: {keys}"
        )));
    }

    imported.skipped.extend(kept.into_iter().cloned());
    Ok(())
}

/// Gives imported text the type of the live value. The nodes check the result against the schemas.
fn keep_live_types(view: &EffectiveView, imported: &mut ImportResult) {
    let live_value = |key: &ConfigKey| {
        let live = view.values.get(key)?;
        Some(LiveValue {
            value_type: live.value_type,
            value: parse_live_value(live).ok().filter(|_| !live.sensitive),
        })
    };
    print_messages(&imported.apply_known_types(live_value, |_, _| 0));
}

/// Returns whether the sources lack `key`, which is not so if it was only skipped.
fn is_absent(imported: &ImportResult, key: &ConfigKey) -> bool {
    !imported.entries.contains_key(key) && !imported.skipped.contains(key)
}

/// With Kubernetes, rejects values that are too large for an object.
fn check_fits_object(backend: &Backend, view: &EffectiveView, changes: &Changes) -> Result<(), Failure> {
    if backend.kubernetes().is_none() {
        return Ok(());
    }
    check_sizes(&view.path, changes)
}

async fn dry_run(
    backend: &Backend,
    args: &ChangeSetArgs,
    view: &EffectiveView,
    changes: &Changes,
) -> Result<Option<PublishRequestView>, Failure> {
    check_fits_object(backend, view, changes)?;
    let proposal = Proposal::Values(view, changes);
    backend
        .dry_run(&view.nodes, &proposal, &args.to_request_args(None), args.wait)
        .await
}

/// Prints the warnings of a dry run, and describes the keys whose old or new value is inherited. Only the nodes know
/// which value a deletion reveals.
fn preview_effective(view: &EffectiveView, imported: &ImportResult, mut planned: PublishRequestView) -> Vec<String> {
    warnings::print_all(&warnings::from_response(&planned.warnings));
    if let Some(review) = &mut planned.review {
        let is_shown = |key: &ConfigKey| !is_sensitive_or_credential(view, imported, key);
        review.effective.retain(|change| is_shown(&change.key));
        review.unsettled.retain(|change| is_shown(&change.key));
    }
    inheritance::effective_lines(&planned)
}

/// Rejects values that do not fit into a `PublishRequest` object, with advice on how else to submit them.
fn check_sizes(path: &NamespacePath, changes: &Changes) -> Result<(), Failure> {
    let sizes = changes
        .iter()
        .filter_map(|(key, value)| Some((key, value.as_ref()?.canonical_bytes().len())));
    let total: usize = sizes.clone().map(|(_, size)| size).sum();
    let limit = RequestSpec::MAX_OBJECT_BYTES;
    let Some((key, _)) = sizes.max_by_key(|(_, size)| *size).filter(|_| total > limit) else {
        return Ok(());
    };
    Err(FailureKind::Usage.with_message(format!(
        "the values have {total} bytes, and the limit through Kubernetes is {limit}; nothing was submitted.\n\
         Import into {path} with --url and --token instead, or leave the largest value out and submit it alone:\n  \
         {KUBECTL_CONFMAN} submit {} --draft --file FILE",
        key_arguments(&path.to_string(), key)
    )))
}

/// Computes the changes against the permanent values and prints them. Returns `None` if nothing is to be submitted: in a
/// dry run, or if nothing changes.
async fn plan_changes(
    options: &Options,
    backend: &Backend,
    args: &Import,
    view: &EffectiveView,
    imported: &mut ImportResult,
    adopted: Option<&AdoptedEdit>,
) -> Result<Option<Changes>, Failure> {
    view.print_temporary_keys();
    // This moves each placeholder that would replace a real credential from `imported.entries` to `imported.skipped`.
    print_messages(&imported.keep_live_credentials(|key| {
        let live = view.values.get(key)?;
        // The mask of a secret is JSON's null, whatever its type.
        let value_type = if live.sensitive {
            ValueType::Null
        } else {
            live.value_type
        };
        Some((parse_value(live.value.get(), value_type).ok()?, live.sensitive))
    }));

    let secrets = Box::pin(read_replaced_secrets(view, imported)).await;
    let live = |key: &ConfigKey| match view.own_value(key) {
        Some(own) if own.sensitive => Ok(secrets.get(key).cloned()),
        own => own.map(parse_live_value).transpose(),
    };
    let mut changes = Changes::new();
    for (key, entry) in &imported.entries {
        // An unchanged key is left out, unless the request is scheduled or on standby, or the live value expires.
        let is_same = live(key)?.is_some_and(|live| live == entry.value);
        if !is_same || !view.own_value(key).is_some_and(|own| args.change_set.may_skip(own)) {
            changes.insert(key.clone(), Some(entry.value.clone()));
        }
    }
    let mut unchanged = imported.entries.len() - changes.len();
    let deleted = keys_to_delete(view, imported, adopted, args.prune);
    changes.extend(deleted.into_iter().map(|key| (key.clone(), None)));

    // `changes` has the keys that differ, and `listed` is what gets submitted: those, and the unchanged keys of the
    // import that are still in a rollout.
    let mut listed = changes.clone();
    let republished = if changes.is_empty() {
        view.warn_about_mixed_lists();
        Vec::new()
    } else {
        let is_urgent = args.change_set.publishing.urgent;
        Box::pin(add_withheld_values(view, imported, is_urgent, &mut listed)).await?
    };

    let request_args = args.change_set.to_request_args(None);
    let sensitive = Box::pin(SensitiveKeys::find(view, &listed, &request_args)).await?;

    let (mut diff, mut keys) = (String::new(), BTreeMap::<&str, Vec<&ConfigKey>>::new());
    for (key, after) in &changes {
        let lines = if sensitive.marked.contains(key) || is_sensitive_or_credential(view, imported, key) {
            " a secret value, which is not shown here\n".to_owned()
        } else if sensitive.unknown.contains(key) {
            " a new value, which is not shown because the nodes did not say whether it is secret\n".to_owned()
        } else {
            let effective = view.values.get(key).map(parse_live_value).transpose()?;
            // Overriding an inherited value with the same one adds a key.
            let replaced = effective.filter(|effective| Some(effective) != after.as_ref());
            changes::render_between(replaced.as_ref(), after.as_ref())
        };
        diff.extend(["@ ", &*key.shown(), "\n", &lines]);
        let kind = match (view.own_value(key), after) {
            (None, _) => "added",
            (Some(_), Some(_)) => "changed",
            (Some(_), None) => "deleted",
        };
        keys.entry(kind).or_default().push(key);
    }

    for key in republished {
        let lines = changes::render_between(None, live(key)?.as_ref());
        diff.extend(["@ ", &*key.shown(), "\n", REPUBLISHED_NOTE, &lines]);
        keys.entry("changed").or_default().push(key);
        unchanged -= 1;
    }

    let is_submitted = !args.dry_run && !changes.is_empty();
    // Preview the inherited values only in a dry run; a submitted request reports them itself.
    let mut effective = Vec::new();
    // A refusal is returned only at the end, so that the diff is still printed.
    let mut refusal = None;
    if args.dry_run && !listed.is_empty() {
        match dry_run(backend, &args.change_set, view, &listed).await {
            Ok(Some(planned)) => effective = preview_effective(view, imported, planned),
            Ok(None) => {}
            Err(failure) => refusal = Some(failure),
        }
    }

    if !options.output.is_machine_readable() {
        write(&(colorize_diff(&diff) + &format_effective_changes(&effective)))?;
    } else if !is_submitted {
        // A submission prints the request as JSON or YAML itself.
        let summary = json!({"namespace": view.path, "keys": keys, "diff": diff, "effective": effective});
        options.output.print(&summary, String::new)?;
    }

    let count = |kind| keys.get(kind).map_or(0, Vec::len);
    print_notice(&format!(
        "{}: {} added, {} changed, {} deleted, {unchanged} unchanged{}",
        view.path,
        count("added"),
        count("changed"),
        count("deleted"),
        if is_submitted { "" } else { "; nothing was submitted" }
    ));
    match refusal {
        Some(failure) => Err(failure),
        None => Ok(is_submitted.then_some(listed)),
    }
}

/// Reads the own secrets that the import has too, so that an unchanged one is left out. One that the caller may not read
/// is missing from the result, and counts as changed.
async fn read_replaced_secrets(view: &EffectiveView, imported: &ImportResult) -> BTreeMap<ConfigKey, ConfigValue> {
    let mut secrets = BTreeMap::new();
    for own in view.own_values() {
        if own.sensitive
            && imported.entries.contains_key(&own.key)
            && let Ok(Some(found)) = view
                .nodes
                .client
                .get_value_at_version(&view.path, &own.key, own.version)
                .await
            && let Ok(value) = parse_value(found.value.get(), found.value_type)
        {
            secrets.insert(own.key.clone(), value);
        }
    }
    secrets
}

/// Returns the own keys to delete: those that an adopted edit removes, with `prune` all that the sources lack, and
/// otherwise only the leftover items of lists that the import replaces.
fn keys_to_delete<'v>(
    view: &'v EffectiveView,
    imported: &ImportResult,
    adopted: Option<&AdoptedEdit>,
    prune: bool,
) -> Vec<&'v ConfigKey> {
    let own = view.own_values().map(|live| &live.key);
    let is_secret = |key: &ConfigKey| {
        view.own_value(key)
            .is_some_and(|live| live.sensitive || live.value_type == ValueType::SecretRef)
    };
    if let Some(edit) = adopted {
        // A projection leaves secrets out, so their absence is no deletion.
        return own
            .filter(|key| is_absent(imported, key))
            .filter(|key| edit.deletes(key, prune && !is_secret(key)))
            .collect();
    }
    if prune {
        return own.filter(|key| is_absent(imported, key)).collect();
    }
    let (deleted, messages) = imported.replace_lists(own, is_secret);
    print_messages(&messages);
    deleted.into_iter().collect()
}

/// Adds the unchanged keys of the import that a rollout has not finished with. Readers could otherwise get a mix of the
/// imported values and older ones. Returns those that the request writes again: the failed ones, or all if it is urgent.
async fn add_withheld_values<'v>(
    view: &'v EffectiveView,
    imported: &ImportResult,
    is_urgent: bool,
    changes: &mut Changes,
) -> Result<Vec<&'v ConfigKey>, Failure> {
    let rollout = match view.nodes.client.rollout(&view.path).await {
        Ok(rollout) => rollout,
        // The namespace has no rollout, or the caller may not read it.
        Err(error) if error.problem().is_some_and(|problem| problem.status < 500) => return Ok(Vec::new()),
        Err(error) => {
            return Err(view
                .nodes
                .to_failure(&format!("read the rollout of {}", view.path), &error));
        }
    };
    let mut republished = Vec::new();
    // Listing a key would end its temporary change.
    let temporary = view.temporary_keys();
    for own in view.own_values().filter(|own| !temporary.contains(&own.key)) {
        let key = &own.key;
        let mut unfinished = rollout.changes.iter().filter(|change| change.namespace == view.path);
        // Find the newest unfinished change that may have written this key. A key that the import lacks or changes
        // anyway is not added, nor is a secret, which the request and the diff would show.
        if let Some(newest) =
            unfinished.rfind(|change| change.keys.contains(key) || change.keys.len() >= MAX_ROLLOUT_KEYS)
            && imported.entries.contains_key(key)
            && !changes.contains_key(key)
            && !is_sensitive_or_credential(view, imported, key)
        {
            let value = parse_live_value(own)?;
            changes.insert(key.clone(), Some(value));
            if is_urgent || newest.state == RolloutChangeState::Failed {
                republished.push(key);
            }
        }
    }
    Ok(republished)
}

fn parse_live_value(live: &EffectiveValueView) -> Result<ConfigValue, Failure> {
    parse_value(live.value.get(), live.value_type)
}

/// Returns whether the live value of `key` is sensitive, or its new or live value looks like a credential.
fn is_sensitive_or_credential(view: &EffectiveView, imported: &ImportResult, key: &ConfigKey) -> bool {
    let live = view.values.get(key).and_then(|live| parse_live_value(live).ok());
    view.values.get(key).is_some_and(|value| value.sensitive)
        || imported.entries.get(key).is_some_and(|it| it.is_credential)
        || live.is_some_and(|live| find_credential(key.as_str(), &to_flat_text(&live)).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_value_may_have_a_mebibyte() {
        let value = ConfigValue::from_text(&"x".repeat(1024 * 1024)).expect("text");
        let changes = Changes::from([(ConfigKey::parse("big").expect("a key"), Some(value))]);
        assert_eq!(check_sizes(&NamespacePath::root(), &changes), Ok(()));
    }

    #[test]
    fn oversized_import_error_suggests_draft_command() {
        let check = |size: usize| {
            let value = ConfigValue::from_text(&"x".repeat(size)).expect("text");
            let changes = ["$a", "$big one"].map(|name| (ConfigKey::parse(name).expect("a key"), Some(value.clone())));
            check_sizes(&NamespacePath::root(), &Changes::from(changes))
        };
        assert_eq!(check(RequestSpec::MAX_OBJECT_BYTES / 2), Ok(()));
        let message = check(RequestSpec::MAX_OBJECT_BYTES / 2 + 1)
            .expect_err("too large")
            .message;
        assert!(message.contains("submit '/$big one' --draft"), "{message}");
    }
}
