//! Plans the `ConfigSet`. It gains the keys that it lacks, and a value that it has is never changed.
//!
//! Every edit requests the whole spec, so one that has drifted is left alone, and new keys go to another.
//!
//! A set has *drifted* if a value in its spec was changed outside it, as by a hotfix. The team's sets are named `NAME`,
//! `NAME-2` and so on, which `Input::fills` recognizes.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::setting_name::to_shown;
use confman_api::value::ConfigValue;
use confman_crds::{ConfigSet, ConfigSetSpec, NamespaceRef};
use confman_formats::options::{CredentialPolicy, Options};
use confman_formats::{Message, Severity};
use confman_translate::adoption;
use confman_translate::config_set::desired_values;
use kube::ResourceExt as _;
use serde_json::json;

use super::config_namespace::Undo;
use super::input::{Input, is_timed};
use super::observe::State;
use super::sources::Sources;
use super::workload::Workload;
use super::write::{LAST_APPLIED_ANNOTATION, is_applied_by_gitops};
use crate::failure::{Failure, FailureKind};
use crate::files::{LoadedFile, describe_message, import_files};
use crate::objects::json_patch::{JsonPatch, add};
use crate::text::comma_separated;

/// Returns the `ConfigSet` with the entries of `sources` that the team does not list yet.
///
/// They go to the first of the team's sets that has not drifted, and is not temporary, scheduled or on standby. If
/// there is no such set, they go to a new one.
pub(super) fn desired(
    input: &Input,
    state: &State,
    workload: &Workload,
    sources: &Sources<'_>,
    notes: &mut Vec<String>,
) -> Result<ConfigSet, Failure> {
    if let Some(first) = &state.config_set {
        require_own(input, first)?;
    }

    let (mut listed, mut usable) = (BTreeMap::new(), None);
    for (stored, _) in state.config_sets().filter(|(it, _)| input.fills(it)) {
        listed.extend(listed_values(&stored.spec)?);
        if usable.is_none() && !is_timed(stored) && !has_drifted(input, stored)? {
            usable = Some(stored);
        }
    }
    require_same_values(input, state, sources, &listed)?;

    let has_new_keys = sources.entries.keys().any(|key| !listed.contains_key(*key));
    let first = state.config_set.as_ref();
    // Without new keys nothing is edited, so even a drifted first set will do, and no empty one is created.
    let mut set = if let Some(stored) = usable.or(first.filter(|_| !has_new_keys)) {
        stored.clone()
    } else {
        let name = unused_name(input, state, &[]);
        notes.extend(first.filter(|it| !is_timed(it)).map(|it| drift_note(it, &name)));
        empty(input, state, &name, notes)
    };

    let missing = sources.entries.iter().filter(|(key, _)| !listed.contains_key(**key));
    let mut files = Vec::new();
    // Values are copied verbatim. The importer only checks them, since it would strip a byte-order mark.
    for (key, (bytes, map)) in missing {
        files.push(LoadedFile::from_config_map(&map.name_any(), key, bytes));
        if let Some(text) = map.data.as_ref().and_then(|data| data.get(*key)) {
            set.spec.values.insert((*key).to_owned(), json!(text));
        } else {
            notes.push(format!(
                "{key} is binaryData: it goes to spec.binaryValues, and reviewers cannot read it"
            ));
            set.spec.binary_values.insert((*key).to_owned(), STANDARD.encode(bytes));
        }
    }

    if !files.is_empty() {
        check_entries(input, &files, notes)?;
        let added: Vec<_> = sources
            .entries
            .keys()
            .filter(|key| !listed.contains_key(**key))
            .collect();
        require_no_other_change(input, &set)?;
        require_same_live_values(input, &set.spec, &listed)?;
        // The projection exists already, so other workloads of the team may use it.
        if state.config_set.is_some() && state.config_maps.contains_key(&input.projection_name()) {
            notes.push(format!(
                "the workloads that use ConfigMap {} restart too; a path below {} would keep the values apart. Those \
                 that take all keys, through envFrom or a volume without `items`, also get: {}",
                input.projection_name(),
                input.args.path,
                comma_separated(added)
            ));
        }
        set.spec.reason = Some(move_reason(workload));
    }

    Ok(set)
}

/// Whether a value of `set` was changed elsewhere. The nodes know that before its status does.
pub(super) fn has_drifted(input: &Input, set: &ConfigSet) -> Result<bool, Failure> {
    let listed = listed_values(&set.spec)?;
    let differs = listed
        .iter()
        .any(|(key, value)| input.live_digests.get(key).is_some_and(|live| *live != value.digest()));
    // A difference is no drift while the set's own edit awaits publishing.
    Ok(!drifted_keys(set).is_empty() || (differs && unpublished_author(set).is_none()))
}

fn drifted_keys(set: &ConfigSet) -> &[String] {
    set.status.as_ref().map_or(&[][..], |status| &status.drifted_keys)
}

pub(super) fn drift_note(drifted: &ConfigSet, other: &str) -> String {
    format!(
        "values of ConfigSet {} were changed elsewhere. To keep those, the new keys go to ConfigSet {other}",
        drifted.name_any()
    )
}

/// Returns the first of `NAME`, `NAME-2` and so on that is neither stored nor `planned`.
pub(super) fn unused_name(input: &Input, state: &State, planned: &[String]) -> String {
    let (mut name, mut number) = (input.name.clone(), 1);
    while planned.contains(&name) || state.config_sets().any(|(set, _)| set.name_any() == name) {
        number += 1;
        name = format!("{}-{number}", input.name);
    }
    name
}

/// Returns a new `ConfigSet` without values. It prunes only if the team's sets list every live key of the path.
pub(super) fn empty(input: &Input, state: &State, name: &str, notes: &mut Vec<String>) -> ConfigSet {
    // The new set may continue a deleted one, and onboarding must delete nothing.
    let specs = state
        .config_sets()
        .filter(|(set, _)| input.fills(set))
        .map(|(set, _)| &set.spec);
    let listed: BTreeMap<_, _> = specs.flat_map(listed_values).flatten().collect();
    let prune = input.live_digests.keys().all(|key| listed.contains_key(key));
    if !prune {
        notes.push(format!(
            "{} has keys that no ConfigSet lists, so {name} does not prune. Once it is Ready, check its column \
             NOTE, and remove spec.prune",
            input.args.path
        ));
    }

    let spec = ConfigSetSpec {
        namespace_ref: NamespaceRef {
            name: input.name.clone(),
        },
        prune: (!prune).then_some(false),
        ..ConfigSetSpec::default()
    };
    let mut set = ConfigSet::new(name, spec);
    set.metadata.namespace = Some(input.namespace.clone());
    set
}

pub(super) fn require_own(input: &Input, set: &ConfigSet) -> Result<(), Failure> {
    if set.spec.namespace_ref.name == input.name {
        return Ok(());
    }
    Err(FailureKind::Rejected.with_message(format!(
        "ConfigSet {} belongs to ConfigNamespace {}.\nChoose another name with --name",
        set.name_any(),
        set.spec.namespace_ref.name
    )))
}

/// Prepares `set` for the team's own edits, and returns the same change as a patch: it loses the reason for the move,
/// and gets automatic undo if `undo` says so.
pub(super) fn finish(
    workload: &Workload,
    set: &mut ConfigSet,
    undo: Undo,
    notes: &mut Vec<String>,
) -> Option<JsonPatch> {
    // Editing a drifted set would request its old values.
    if !drifted_keys(set).is_empty() {
        return None;
    }
    let has_manifest = is_applied_by_gitops(set) || set.annotations().contains_key(LAST_APPLIED_ANNOTATION);
    let (name, spec, mut operations) = (set.name_any(), &mut set.spec, Vec::new());
    if spec.reason.take_if(|reason| *reason == move_reason(workload)).is_some() {
        operations.push(json!({"op": "remove", "path": "/spec/reason"}));
    }
    if let Undo::ConfigSet(window) = undo
        && spec.undo_window.is_none()
        && !spec.auto_undo
    {
        (spec.undo_window, spec.auto_undo) = (Some(window.to_string()), true);
        operations.extend([add("/spec/undoWindow", &spec.undo_window), add("/spec/autoUndo", true)]);
        notes.extend(has_manifest.then(|| {
            format!(
                "ConfigSet {name} comes from a manifest. Once the workload is switched, that needs `autoUndo: true` \
                 and `undoWindow: {window}`"
            )
        }));
    }
    // Options that the manifest lacks would keep its pull requests from counting as approvals.
    JsonPatch::new(set, operations).filter(|_| !has_manifest)
}

/// Returns who made the last edit, unless it is published.
pub(super) fn unpublished_author(set: &ConfigSet) -> Option<&str> {
    let edit = &set.spec.edit.as_ref()?.requested_by;
    let published = set.status.as_ref().and_then(|status| status.published_edit.as_ref());
    (published != Some(&edit.nonce)).then_some(&edit.username)
}

pub(super) fn move_reason(workload: &Workload) -> String {
    format!("Move {workload} from its ConfigMaps")
}

pub(super) fn listed_values(spec: &ConfigSetSpec) -> Result<BTreeMap<String, ConfigValue>, Failure> {
    let values = desired_values(spec).map_err(|error| {
        FailureKind::Usage.with_message(format!(
            "the values do not fit into a ConfigSet: {error}.\nChoose the ConfigMaps to move with --configmap"
        ))
    })?;
    let values = values.iter();
    Ok(values.map(|(key, value)| (key.to_string(), value.clone())).collect())
}

/// Fails if moving would change a value, either for the workload or for those who already read the path.
fn require_same_values(
    input: &Input,
    state: &State,
    sources: &Sources<'_>,
    listed: &BTreeMap<String, ConfigValue>,
) -> Result<(), Failure> {
    let projected = state.config_maps.get(&input.projection_name());
    let projected = projected.map_or_default(adoption::entries);
    let differing = sources.entries.iter().filter_map(|(key, (bytes, map))| {
        // A key is compared with the set that lists it. If none does, or it has drifted, the projected value counts.
        let is_current = !state
            .config_sets()
            .any(|(set, _)| input.fills(set) && drifted_keys(set).iter().any(|it| it == *key));
        let (other, place) = match listed.get(*key).filter(|_| is_current) {
            Some(value) => (value.canonical_bytes(), format!("ConfigSet {}", input.name)),
            None => (*projected.get(key)?, input.args.path.to_string()),
        };
        (other != *bytes).then(|| format!("{key} differs between ConfigMap {} and {place}", map.name_any()))
    });
    refuse_differences(input, differing)
}

/// Fails if a key that `spec` gains is already live with another value or type, which no projection may show yet.
pub(super) fn require_same_live_values(
    input: &Input,
    spec: &ConfigSetSpec,
    listed: &BTreeMap<String, ConfigValue>,
) -> Result<(), Failure> {
    let added = listed_values(spec)?
        .into_iter()
        .filter(|(key, _)| !listed.contains_key(key));
    let differing =
        added.filter(|(key, value)| input.live_digests.get(key).is_some_and(|live| *live != value.digest()));
    refuse_differences(
        input,
        differing.map(|(key, _)| format!("{} has another value or type in {}", to_shown(&key), input.args.path)),
    )
}

/// Fails if an edit would also request something else, since every edit requests the whole spec.
pub(super) fn require_no_other_change(input: &Input, set: &ConfigSet) -> Result<(), Failure> {
    // A new set has no status, and no earlier edit.
    if set.status.is_none() {
        return Ok(());
    }
    let name = set.name_any();
    match unpublished_author(set).filter(|author| !input.user.is_same_user(author)) {
        Some(author) => Err(FailureKind::Rejected.with_message(format!(
            "ConfigSet {name} has an unpublished edit by {author}, and adding keys would request it in your \
             name.\nHave it published or reverted first; `kubectl get publishrequests` lists the requests"
        ))),
        None => Ok(()),
    }
}

pub(super) fn refuse_differences(input: &Input, differing: impl Iterator<Item = String>) -> Result<(), Failure> {
    let differing: Vec<_> = differing.collect();
    if differing.is_empty() {
        return Ok(());
    }
    Err(FailureKind::Rejected.with_message(format!(
        "{}.\nOnboarding changes no value. Edit either side to match and run this again, or choose another path, such \
         as one below {}",
        differing.join("; "),
        input.args.path
    )))
}

/// Runs the checks of `import` on `files`, such as for credentials. Errors fail, and other messages become notes.
pub(super) fn check_entries(input: &Input, files: &[LoadedFile], notes: &mut Vec<String>) -> Result<(), Failure> {
    let options = Options {
        credentials: input.args.allow_credentials.then_some(CredentialPolicy::Allow),
        ..Options::default()
    };
    let messages = import_files(files, &options).messages;
    let has_credential = |message: &Message| message.fixes.iter().any(|fix| fix.option == "credentials");
    let (errors, others): (Vec<_>, Vec<_>) = messages.into_iter().partition(|it| it.severity == Severity::Error);
    let advice = if errors.iter().any(has_credential) {
        "Move credentials to a Secret first, or pass --allow-credentials. --configmap chooses the ConfigMaps to move"
    } else {
        "Change these entries, or choose the ConfigMaps to move with --configmap"
    };
    // The importer's fixes are flags of `import`, and the caller prints the severity.
    if errors.is_empty() {
        notes.extend(others.iter().map(describe_message));
        return Ok(());
    }
    let lines: Vec<_> = errors.iter().map(describe_message).collect();
    Err(FailureKind::Usage.with_message(format!("{}\n{advice}", lines.join("\n"))))
}
