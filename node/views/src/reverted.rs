//! Reads the record of reverts: which request one takes back, and what it leaves of that request.
//!
//! A revert is an ordinary request whose `reverts` names another. It may leave a part of that one in place, for example
//! if a person kept a line while resolving a conflict. Its reviewers get a warning about each such leftover.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::places::{Edits, Fate, Place};
use confman_core::publish_request::PublishRequest;
use confman_core::request_names::RequestNames;
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_core::warning::Warning;
use confman_store::{ReadError, SnapshotView};

use crate::Gate;
use crate::edits::{changes_of, replaced_version};

/// How many earlier revisions of a request are searched.
const MAX_REVISIONS: usize = 8;
/// Keeps a warning within the length of a message.
const PLACES_PER_WARNING: usize = 8;
const MAX_NAME_BYTES: usize = 100;

/// Returns the request that `request` takes back. A revert that is amended or resubmitted remains one.
pub(crate) fn target_of(view: &SnapshotView<'_>, request: &PublishRequest) -> Result<Option<RequestId>, ReadError> {
    let links = |revision: &PublishRequest| {
        (
            revision.spec().and_then(|spec| spec.reverts.clone()),
            revision.resubmits.clone(),
        )
    };
    let (mut target, mut previous) = links(request);
    for _ in 0..MAX_REVISIONS {
        let Some(id) = previous.filter(|_| target.is_none()) else {
            break;
        };
        (target, previous) = view.request(&id)?.as_ref().map_or_default(links);
    }
    Ok(target)
}

/// Finds a revert of `request` in one of `keys` that is permanent, and has not failed, been undone or been reverted.
pub(crate) fn find_revert<'k>(
    view: &SnapshotView<'_>,
    request: &PublishRequest,
    keys: impl Iterator<Item = &'k ConfigKey>,
) -> Result<Option<(&'k ConfigKey, RequestId)>, ReadError> {
    let namespace = &request.namespace;
    let mut history = History::new(view);
    let mut targets = BTreeMap::<RequestId, Option<RequestId>>::new();
    for key in keys {
        // Walk from the newest change back to `request`. A revert that was itself reverted is in `taken_back` by its
        // turn, and is skipped.
        let mut taken_back = BTreeSet::<RequestId>::new();
        let mut number = view.entry(namespace, key)?.map_or(0, |entry| entry.last_version);
        while number > 0 {
            let layer = history.last_good_at(namespace, key, number)?;
            if Some(layer.index) <= request.published_index() {
                break;
            }
            number = layer.original.saturating_sub(1);
            let Some(id) = layer.request_id.filter(|id| !taken_back.contains(id)) else {
                continue;
            };
            let target = match targets.get(&id) {
                Some(known) => known.clone(),
                None => view.request(&id)?.map_or(Ok(None), |later| target_of(view, &later))?,
            };
            if target.as_ref() == Some(&request.id) {
                return Ok(Some((key, id)));
            }
            taken_back.extend(target.clone());
            targets.insert(id, target);
        }
    }
    Ok(None)
}

/// Warns of each place of request `id` that the open `revert` does not restore. It reads the submitted values, so it
/// also covers conflicts that a person has resolved.
pub fn leftovers(
    gate: &Gate<'_, '_>,
    revert: &PublishRequest,
    id: &RequestId,
    may_read: &dyn Fn(&NamespacePath) -> bool,
    names: &dyn RequestNames,
) -> Result<Vec<Warning>, ReadError> {
    let (view, namespace) = (gate.view, &revert.namespace);
    let is_reachable = |source: &NamespacePath| source == namespace || (namespace.is_below(source) && may_read(source));
    let Some(request) = view
        .request(id)?
        .filter(|found| found.published_at().is_some() && is_reachable(&found.namespace))
    else {
        return Ok(Vec::new());
    };

    let name = names.name(id);
    let is_own = request.namespace == *namespace;
    let proposed: BTreeMap<_, _> = revert.changes().map(|change| (change.key, change)).collect();
    let mut history = History::new(view);
    let mut warnings = Vec::new();

    for change in changes_of(&mut history, &request)? {
        let (key, given) = (change.key, proposed.get(change.key));
        let replaced = replaced_version(view, &mut history, &request, &change)?;
        let last = view.entry(namespace, key)?.map_or(0, |entry| entry.last_version);
        let current = view.version(namespace, key, history.last_good_at(namespace, key, last)?.number)?;

        let is_secret = change.is_masked()
            || matches!(given, Some(given) if given.is_masked())
            || gate.is_secret_key(&request.namespace, key)
            || gate.has_secrets(replaced.iter().chain(&current));
        if is_secret {
            if is_own && given.is_none() {
                let message = format!("this secret of request {name} is not reverted, and secrets are not compared");
                warnings.push(Warning::new(Warning::NOT_REVERTED, key, message));
            }
            continue;
        }

        let [before, current] = [&replaced, &current].map(|version| version.as_ref()?.value.as_ref());
        let result = given.map_or(current, |given| given.value);
        let was_inherited = !is_own || replaced.as_ref().is_some_and(|version| version.namespace != *namespace);
        if result == before || (result.is_none() && was_inherited) {
            continue;
        }

        let mut fates = Edits::between(key, before, change.value).fates_in(result);
        // In a descendant, only a copy of the request's edits is a leftover. Any other value is the descendant's own.
        fates.retain(|(_, fate)| is_own || *fate == Fate::Kept);
        warnings.extend(describe(key, &name, &fates));
    }
    Ok(warnings)
}

fn describe(key: &ConfigKey, request: &str, fates: &[(Place, Fate)]) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for (wanted, how) in [(Fate::Kept, "as changed by"), (Fate::Edited, "as edited since")] {
        let places = fates.iter().filter(|(_, fate)| *fate == wanted);
        let listed = places.take(PLACES_PER_WARNING * (Warning::MAX_LISTED + 1));
        let names: Vec<_> = listed.map(|(place, _)| short_name(place)).collect();
        for names in names.chunks(PLACES_PER_WARNING) {
            let names = names.join(", ");
            let what = if names.is_empty() { "the value" } else { &names };
            let message = format!("this revert leaves {what} {how} request {request}; amend it if that must go too");
            warnings.push(Warning::new(Warning::NOT_REVERTED, key, message));
        }
    }
    warnings
}

/// Keeps the end of a long path, which tells the settings of one block apart.
fn short_name(place: &Place) -> String {
    let name = place.to_string();
    match name.floor_char_boundary(name.len().saturating_sub(MAX_NAME_BYTES)) {
        0 => name,
        start => format!("…{}", &name[start..]),
    }
}

/// Appends `leftovers`, within the limit on warnings.
pub fn add_warnings(warnings: &mut Vec<Warning>, leftovers: Vec<Warning>) {
    warnings.extend(leftovers);
    if let Some(key) = warnings.get(Warning::MAX_LISTED).map(|omitted| omitted.key.clone()) {
        warnings.truncate(Warning::MAX_LISTED - 1);
        let message = "this revert leaves more than can be listed; compare its diff with that of the reverted request";
        warnings.push(Warning::new(Warning::TOO_MANY, &key, message.to_owned()));
    }
}
