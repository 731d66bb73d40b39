//! Reads what there is to promote, and how far it got at its source.
//!
//! This is the first step of promoting to another environment; `plan` then merges the result into the target. For
//! values, it reports the delivery of each key, such as "delivered" or "rolling out". For a request, it also returns
//! each key's value before and after, and refuses a request that was temporary, undone or reverted, or has failed.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::delivery::{DeliveryState, DeliveryView};
use confman_api::problem::{Problem, ProblemType};
use confman_api::promotion::{KeyProgressView, PromotedEdit, PromotedValue, PromotionSourceBody, PromotionSourceView};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::places::{Edits, Fate};
use confman_core::publish_request::{PublishRequest, RequestState, RequestedChange};
use confman_core::snapshot::inheritance_layers;
use confman_core::state::StateView as _;
use confman_core::unsettled::History;
use confman_store::{ReadError, SnapshotView};
use confman_validate::baseline::permanent_values_of;

use crate::edits::{changes_of, replaced_version};
use crate::page_history::PageHistory;
use crate::permissions::Permissions;
use crate::reverted::find_revert;
use crate::{Gate, delivery, failures};

const PROMOTE_OTHERS: &str = "edit that key in the target, and promote any others by name";
const DROPPED: &str = "taken back since: the source no longer has all of this change";

/// What there is to promote, or else why there is nothing.
type Source = Result<PromotionSourceView, String>;

/// Reads the request that `query` names, or else the values of its keys.
pub fn read(
    gate: &Gate<'_, '_>,
    caller: &dyn Permissions,
    query: &PromotionSourceBody,
) -> Result<Result<PromotionSourceView, Problem>, ReadError> {
    let source = match &query.request {
        Some(id) => of_request(gate, caller, query, id)?,
        None => Ok(of_values(gate.view, caller, query)?),
    };
    Ok(source.map_err(|detail| Problem::new(ProblemType::Conflict, detail).field("request")))
}

/// Reports how far the permanent value of each requested key has got. A key without a value is left out.
fn of_values(
    view: &SnapshotView<'_>,
    caller: &dyn Permissions,
    query: &PromotionSourceBody,
) -> Result<PromotionSourceView, ReadError> {
    let layers = inheritance_layers(view.namespaces(), &query.namespace);
    // Within `with_earlier_values`, this makes `view` show the values without temporary changes.
    let permanent = permanent_values_of(view, &query.namespace)?;
    let mut page = PageHistory::new(view);
    let mut progress = Vec::new();
    for key in query.keys.iter().collect::<BTreeSet<_>>() {
        if let Some(version) =
            view.with_earlier_values(Some(permanent.clone()), || view.effective_version(&layers, key))?
            && let Some(delivery) = delivery_of(&mut page, caller, &version)?
        {
            progress.push(KeyProgressView {
                key: key.clone(),
                delivery,
            });
        }
    }
    Ok(PromotionSourceView {
        summary: summarize(&progress),
        progress,
        edits: Vec::new(),
        reason: None,
    })
}

/// Describes how far the change that wrote `version` has reached applications.
fn delivery_of(
    page: &mut PageHistory<'_, '_>,
    caller: &dyn Permissions,
    version: &Version,
) -> Result<Option<DeliveryView>, ReadError> {
    if failures::find(page.view, caller, version)?.is_some() {
        return Ok(Some(delivery::plain(DeliveryState::Failed)));
    }
    let (owner, key) = (&version.namespace, &version.key);
    // After an undo or expiry, the change that first wrote the value counts.
    let layer = page.history.at(owner, key, version.number)?;
    let found = delivery::of_change(
        page,
        caller,
        owner,
        layer.index,
        &[(key, layer.original)],
        &BTreeSet::new(),
    )?;
    note_if_unmonitored(page.view, owner, layer.index, found)
}

/// Keeps the target's reviewers from taking "delivered" for a test that has passed.
fn note_if_unmonitored(
    view: &SnapshotView<'_>,
    owner: &NamespacePath,
    index: u64,
    mut found: Option<DeliveryView>,
) -> Result<Option<DeliveryView>, ReadError> {
    if let Some(progress) = &mut found
        && progress.state == DeliveryState::Delivered
        && !delivery::was_monitored(view, owner, index)?
    {
        "published, not monitored".clone_into(&mut progress.message);
    }
    Ok(found)
}

/// Reads the edits of request `id`, limited to `query.keys` if that has any. `gate` tells which values are secret.
///
/// A recorded revert of one of those keys refuses the promotion. An edit that a later value has merely dropped is still
/// returned, and marked in `progress`.
fn of_request(
    gate: &Gate<'_, '_>,
    caller: &dyn Permissions,
    query: &PromotionSourceBody,
    id: &RequestId,
) -> Result<Source, ReadError> {
    let namespace = &query.namespace;
    let Some(request) = gate.view.request(id)?.filter(|request| request.namespace == *namespace) else {
        return Ok(Err(format!(
            "{namespace} has no publish request {id}; promote from the request's own namespace"
        )));
    };

    let delivery = delivery::of_request(&mut PageHistory::new(gate.view), caller, &request)?;
    if let Some(why) = refusal(&request, delivery.as_ref()) {
        return Ok(Err(format!("publish request {id} {why}")));
    }
    let delivery = note_if_unmonitored(gate.view, namespace, request.published_index().unwrap_or(0), delivery)?;

    let mut changes = changes_of(&mut History::new(gate.view), &request)?;
    let known: BTreeSet<&ConfigKey> = changes.iter().map(|change| change.key).collect();
    if let Some(key) = query.keys.iter().find(|key| !known.contains(key)) {
        return Ok(Err(format!(
            "publish request {id} did not change {key}; leave that key out"
        )));
    }
    changes.retain(|change| query.keys.is_empty() || query.keys.contains(change.key));

    if let Some((key, revert)) = find_revert(gate.view, &request, changes.iter().map(|change| change.key))? {
        return Ok(Err(format!(
            "publish request {id} was reverted in {key} by {revert}; {PROMOTE_OTHERS}"
        )));
    }

    let mut source = PromotionSourceView {
        reason: request.reason().map(str::to_owned),
        ..PromotionSourceView::default()
    };
    let mut has_dropped = false;
    for change in changes {
        let key = change.key;
        let Some(edit) = edit_of(gate, &request, &change)? else {
            return Ok(Err(format!(
                "what publish request {id} did to {key} is no longer stored; promote the key's current value"
            )));
        };

        let is_gone = !edit.sensitive && is_partly_dropped(gate, &request, &change)?;
        source.edits.push(edit);
        let dropped = is_gone.then(|| DeliveryView {
            message: DROPPED.to_owned(),
            ..delivery::plain(DeliveryState::Replaced)
        });
        has_dropped |= is_gone;
        if let Some(delivery) = dropped.or_else(|| delivery.clone()) {
            source.progress.push(KeyProgressView {
                key: key.clone(),
                delivery,
            });
        }
    }

    source.summary = summarize(&source.progress);
    if has_dropped {
        source.summary = format!("{}, {DROPPED}", source.summary);
    }
    Ok(Ok(source))
}

/// Says why `request` must not be promoted. One that was only replaced can be, so that several can follow in order.
fn refusal(request: &PublishRequest, delivery: Option<&DeliveryView>) -> Option<&'static str> {
    if request.state != RequestState::Published || request.inverse_changes().next().is_none() {
        Some("has not published any value; choose one that has")
    } else if request.options.expires_after.is_some() || request.activates().is_some() {
        Some("is a temporary change; submit one with its own expiry in the target")
    } else if request.undone.is_some() {
        Some("was undone; resubmit it, and promote the new request")
    } else if delivery.is_some_and(|delivery| delivery.state == DeliveryState::Failed) {
        Some("has failed or was aborted in a rollout; retry or fix it first")
    } else {
        None
    }
}

/// Returns whether any place is as before `change` again, as after a rollback or a revert that left no record.
fn is_partly_dropped(
    gate: &Gate<'_, '_>,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
) -> Result<bool, ReadError> {
    let (view, namespace, key) = (gate.view, &request.namespace, change.key);
    let mut history = History::new(view);
    let top = history.top(namespace, key)?;
    // `own` is the key's current state in the request's namespace, without temporary and failed changes. Its
    // `digest` is `None` if the key has no value.
    let own = history.last_good_at(namespace, key, top.number)?;
    // No later change counts for this key, so none can have dropped anything.
    if Some(own.index) <= request.published_index() {
        return Ok(false);
    }
    // The key has been deleted since. That drops the change only if the request had created the key.
    if own.digest.is_none() {
        let own_before = history.permanent_at(namespace, key, change.base_version)?;
        return Ok(own_before.digest.is_none() && change.value.is_some());
    }
    let before = replaced_version(view, &mut history, request, change)?.and_then(|version| version.value);
    // A secret is not compared, and a value that is no longer stored cannot be, so neither counts as dropped.
    let current = view.version(namespace, key, own.number)?;
    let Some(current) = current
        .filter(|version| !gate.is_secret(version))
        .and_then(|version| version.value)
    else {
        return Ok(false);
    };
    let fates = Edits::between(key, before.as_ref(), change.value).fates_in(Some(&current));
    Ok(fates.iter().any(|(_, fate)| *fate == Fate::Dropped))
}

/// Returns `None` if retention or an erasure has removed one of the two values.
fn edit_of(
    gate: &Gate<'_, '_>,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
) -> Result<Option<PromotedEdit>, ReadError> {
    let (namespace, key) = (&request.namespace, change.key);
    let mut history = History::new(gate.view);
    let replaced = replaced_version(gate.view, &mut history, request, change)?;
    let own = history.last_good_as_of(namespace, key, change.base_version, request.published_index())?;
    let was_inherited = request
        .inheritance
        .as_ref()
        .is_some_and(|recorded| recorded.inherited.contains_key(key));
    let before = replaced.as_ref().and_then(|version| version.value.as_ref());
    // A missing `replaced` usually means that the request created the key. If the key did have a value before, its own
    // or an inherited one, that version is no longer stored.
    let is_dropped = replaced.is_none() && (own.is_lost || own.digest.is_some() || was_inherited);
    if is_dropped
        || before
            .into_iter()
            .chain(change.value)
            .any(|value| value.is_erased() || value.is_expired())
    {
        return Ok(None);
    }
    let sensitive = change.is_masked() || gate.is_secret_key(namespace, key) || gate.has_secrets(&replaced);
    Ok(Some(PromotedEdit {
        key: key.clone(),
        before: before.filter(|_| !sensitive).map(PromotedValue::new),
        after: change.value.filter(|_| !sensitive).map(PromotedValue::new),
        sensitive,
    }))
}

/// Counts the keys in each state, as in `delivered (2 keys), rolling out (1 key)`.
fn summarize(progress: &[KeyProgressView]) -> String {
    let mut counts = BTreeMap::<String, usize>::new();
    for item in progress {
        // The messages of other states can name a rollout.
        let state = if item.delivery.state == DeliveryState::Delivered {
            item.delivery.message.clone()
        } else {
            delivery::plain(item.delivery.state).message
        };
        *counts.entry(state).or_default() += 1;
    }
    let mut parts = Vec::new();
    for (state, count) in counts {
        let noun = if count == 1 { "key" } else { "keys" };
        parts.push(format!("{state} ({count} {noun})"));
    }
    parts.join(", ")
}
