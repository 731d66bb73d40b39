//! Warns about a Consul folder that holds an ancestor's keys and is also a namespace, and shows the reviewers of its
//! handover what readers will get.
//!
//! [`confman_core::folder_owner`] has the rules for a folder, its holder and the handover.

use std::collections::BTreeSet;

use confman_core::folder_owner::{self, Overlap, find_overlaps};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::publish_request::PublishRequest;
use confman_core::setting_name::to_shown;
use confman_core::snapshot::{Snapshot, inheritance_layers};
use confman_core::unsettled::{History, Withheld};
use confman_core::warning::Warning;

use super::super::{Gate, MayRead};
use super::summarise_names;

/// Lists the folders that the namespace `path` shares with a descendant, or waits for an ancestor to hand over.
pub fn shared_folder_warnings<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let mut warnings = Vec::new();
    for (holder, overlap) in awaited_folders(view, path, may_read)? {
        warnings.extend(overlap_warning(&holder, &overlap));
    }
    if !view.namespaces_below(path)?.is_empty() {
        for overlap in live_overlaps(view, path)? {
            warnings.extend(overlap_warning(path, &overlap));
        }
    }
    warnings.truncate(Warning::MAX_LISTED);
    Ok(warnings)
}

fn live_overlaps<V: Snapshot>(view: &V, holder: &NamespacePath) -> Result<Vec<Overlap>, V::Error> {
    find_overlaps(view, holder, &view.list_keys(holder, usize::MAX)?)
}

/// Lists the readable ancestors that have yet to hand over the folder of `path`, with their keys in it.
fn awaited_folders<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    may_read: MayRead<'_>,
) -> Result<Vec<(NamespacePath, Overlap)>, V::Error> {
    let mut awaited = folder_owner::awaited_folders(view, path)?;
    awaited.retain(|(holder, _)| inheritance_layers(view.namespaces(), path).contains(holder) || may_read(holder));
    Ok(awaited)
}

/// `doctor` shows what follows the last semicolon as the fix.
fn overlap_warning(holder: &NamespacePath, overlap: &Overlap) -> Option<Warning> {
    let child = &overlap.folder.namespace.path;
    let keys = name_keys(&overlap.keys);
    let message = if overlap.folder.namespace.created_over_keys {
        format!(
            "{holder} still answers Consul's readers of {child}, because it has {keys}; to hand the folder over, publish \
             its keys in {child}, then delete them all from {holder} in one request, and let any rollout deliver that"
        )
    } else {
        format!(
            "{child} hides {keys} of {holder} from Consul's readers of that folder; publish what is still needed in \
             {child} and delete those keys from {holder}, or delete {child}"
        )
    };
    Some(Warning::new(Warning::SHARED_FOLDER, overlap.keys.first()?, message))
}

/// Warns about a request that prepares a handover, or makes one.
pub(super) fn request_warnings<V: Snapshot>(
    gate: &Gate<'_, V>,
    request: &PublishRequest,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let mut warnings = preparation_warnings(gate, request, may_read)?;
    let holder = &request.namespace;
    let deletions = request.effective_changes().filter(|change| change.value.is_none());
    let deleted: BTreeSet<&ConfigKey> = deletions.map(|change| change.key).collect();
    for overlap in find_overlaps(gate.view, holder, deleted.iter().copied())? {
        let folder = &overlap.folder;
        let Some(first) = overlap.keys.first().filter(|_| folder.namespace.created_over_keys) else {
            continue;
        };
        let mut remaining = gate.view.live_keys(holder, &folder.prefix, usize::MAX)?;
        remaining.extend(request.effective_changes().map(|change| change.key.clone()));
        remaining.retain(|key| key.as_str().starts_with(&folder.prefix) && !deleted.contains(key));
        let messages = if remaining.is_empty() {
            describe_handover(gate, holder, &overlap, may_read)?
        } else {
            vec![format!(
                "Consul's readers lose {}: {} gets the folder only if this request also deletes {}",
                name_keys(&overlap.keys),
                folder.namespace.path,
                name_keys(&remaining)
            )]
        };
        for message in messages {
            warnings.push(Warning::new(Warning::SHARED_FOLDER, first, message));
        }
    }
    Ok(warnings)
}

/// Tells the writers of a namespace that waits for its folder that Consul's readers do not get their values yet, and
/// which of those are secrets in the ancestor.
fn preparation_warnings<V: Snapshot>(
    gate: &Gate<'_, V>,
    request: &PublishRequest,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let mut warnings = Vec::new();
    for (holder, overlap) in awaited_folders(gate.view, &request.namespace, may_read)? {
        if let Some((warning, first)) = overlap_warning(&holder, &overlap).zip(request.changes().next()) {
            warnings.push(Warning {
                key: first.key.clone(),
                ..warning
            });
        }
        for change in request.effective_changes().filter(|change| change.value.is_some()) {
            let Ok(outer) = ConfigKey::parse(&format!("{}{}", overlap.folder.prefix, change.key.as_str())) else {
                continue;
            };
            let original = gate.view.get_live_version(&holder, &outer)?;
            if gate.has_secrets(&original) && !gate.is_secret_key(&request.namespace, change.key) {
                let message = format!("this is a secret in {holder}, but not here; first bind a schema that marks it");
                warnings.push(Warning::new(Warning::SHARED_FOLDER, change.key, message));
            }
        }
    }
    Ok(warnings)
}

fn describe_handover<V: Snapshot>(
    gate: &Gate<'_, V>,
    holder: &NamespacePath,
    overlap: &Overlap,
    may_read: MayRead<'_>,
) -> Result<Vec<String>, V::Error> {
    let child = &overlap.folder.namespace.path;
    let mut messages = vec![format!(
        "this hands the folder {} to {child}: Consul's readers of it get the values of that namespace, rules and schemas \
         for the old key names no longer apply, and a listing of {holder} no longer has the folder",
        to_shown(&overlap.folder.prefix)
    )];

    if !inheritance_layers(gate.view.namespaces(), child).contains(holder) {
        messages.push(format!(
            "{child} does not inherit from {holder}, so readers need a role there"
        ));
    }
    if !may_read(child) {
        messages.push(format!(
            "you may not read {child}, so ask its team whether it has all of these keys"
        ));
        return Ok(messages);
    }

    let mut history = History::new(gate.view);
    let withheld = Withheld::around(gate.view, child)?;
    let mut missing = Vec::new();
    let mut unsettled = Vec::new();
    let mut different = Vec::new();
    let mut unprotected = Vec::new();

    for key in &overlap.keys {
        let Some((inner, original)) = overlap
            .folder
            .inner_key(key)
            .zip(gate.view.get_live_version(holder, key)?)
        else {
            continue;
        };
        let Some(copy) = gate.view.get_live_version(child, &inner)? else {
            missing.push(inner);
            continue;
        };

        if history.stack(child, &inner, &withheld)?.is_some() {
            unsettled.push(inner.clone());
        }
        // Secrets are not compared, since the result would confirm a guess.
        if gate.is_secret(&copy) {
            continue;
        }
        if gate.is_secret(&original) {
            unprotected.push(inner);
        } else if original.digest != copy.digest {
            different.push(inner);
        }
    }

    for (keys, problem) in [
        (missing, "has not published"),
        (unsettled, "has a temporary or withheld change of"),
        (different, "has another value for"),
        (unprotected, "does not protect the secret in"),
    ] {
        if !keys.is_empty() {
            messages.push(format!("{child} {problem} {}", name_keys(&keys)));
        }
    }
    Ok(messages)
}

fn name_keys(keys: &[ConfigKey]) -> String {
    summarise_names(keys.iter().map(|key| key.shown().into_owned()))
}
