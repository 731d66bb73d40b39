//! Computes the effective values before and after a publish request, for reviewers and webhooks. Secrets are
//! masked.
//!
//! The old side of a diff is the last good value (`baseline.rs`). If `pool` was 20 and 999 has failed, a request for 30
//! is shown as 20 → 30. `unsettled_changes` lists the temporary changes and those in a rollout separately.

use std::collections::BTreeSet;

use confman_api::diff::{DiffEntryView, DiffView};
use confman_api::effective_change::{EffectiveChangeView, EffectiveValue};
use confman_api::publish_request::UnsettledView;
use confman_core::effect::{Effect, KeyEffect, Origin};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::json::pointer_token;
use confman_core::publish_request::{PublishRequest, RequestedChange};
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::{History, Layer, Stack, Unsettled};
use confman_core::value::ValueType;

use crate::baseline::Baseline;
use crate::large_work::diff;
use crate::remains::{at_places, has_places};
use crate::warnings::summarise_names;
use crate::{Gate, MayRead};

/// Maximum number of unsettled changes in a response.
const MAX_UNSETTLED_CHANGES: usize = 50;
/// Maximum number of lines that are attributed to one of them.
const MAX_MARKED_LINES: usize = 1_000;

/// The effective value of one key before and after a change; `None` where the key has no value.
pub struct KeyDiff<'r> {
    pub key: &'r ConfigKey,
    pub before: Option<EffectiveValue>,
    pub after: Option<EffectiveValue>,
}

impl KeyDiff<'_> {
    fn present_values(&self) -> impl Iterator<Item = &EffectiveValue> {
        self.before.iter().chain(&self.after)
    }

    /// Returns `true` if the old or new value is a secret. Both values are then masked, because one hints at the other.
    pub fn is_secret(&self) -> bool {
        self.present_values().any(|side| side.is_secret)
    }

    /// Returns `false` if history retention has dropped the old or new value.
    pub fn is_complete(&self) -> bool {
        self.present_values().all(|side| side.value.is_some())
    }

    pub fn involves_inheritance(&self, namespace: &NamespacePath) -> bool {
        self.present_values().any(|side| side.namespace != *namespace)
    }

    pub fn to_view(&self, namespace: &NamespacePath) -> EffectiveChangeView {
        EffectiveChangeView::new(namespace, self.key, self.before.as_ref(), self.after.as_ref())
    }

    /// Masks both values if either is secret, or `is_secret`.
    fn mask_if(mut self, is_secret: bool) -> Self {
        let is_secret = is_secret || self.is_secret();
        for side in self.before.iter_mut().chain(&mut self.after) {
            side.is_secret = is_secret;
        }
        self
    }
}

/// Returns the diff for one `change` of `request` against the last good value, in the request's own namespace.
///
/// `effect` may be given for an open request. Its new override is compared with the value that is inherited now.
pub fn diff_for_request<'r, V: Snapshot>(
    baseline: &mut Baseline<'_, V>,
    request: &'r PublishRequest,
    change: &RequestedChange<'r>,
    effect: Option<&Effect>,
) -> Result<KeyDiff<'r>, V::Error> {
    let (gate, key) = (baseline.gate, change.key);
    let old = baseline.old_layer(request, change)?;
    // Without a value of its own, the key had the inherited one. A closed request shows the one that it has recorded,
    // since the ancestor may have changed later.
    let before = match load_layer(gate, &request.namespace, key, &old)? {
        Some(own) => Some(own),
        None if request.state.is_final() => load_recorded(gate, request, key)?,
        None => {
            let inherited = baseline.last_good_inherited(key)?;
            inherited.map(|origin| load_value(gate, key, &origin)).transpose()?
        }
    };
    diff_from(gate, request, change, effect, before)
}

/// Returns the diff for the undo or expiry of one `change` of `request`, which may uncover a temporary value.
pub fn diff_for_ending<'r, V: Snapshot>(
    gate: &Gate<'_, V>,
    request: &'r PublishRequest,
    change: &RequestedChange<'r>,
) -> Result<KeyDiff<'r>, V::Error> {
    let (key, namespace) = (change.key, &request.namespace);
    let layer = History::new(gate.view).restored(namespace, key, change.base_version)?;
    let restored = match load_layer(gate, namespace, key, &layer)? {
        Some(own) => Some(own),
        None => load_recorded(gate, request, key)?,
    };
    let mut diff = diff_from(gate, request, change, None, restored)?;
    std::mem::swap(&mut diff.before, &mut diff.after);
    Ok(diff)
}

/// Pairs `before` with the result of `change`. A deletion shows the inherited value recorded at submission, if there is
/// one, because it cannot be published with any other.
fn diff_from<'r, V: Snapshot>(
    gate: &Gate<'_, V>,
    request: &'r PublishRequest,
    change: &RequestedChange<'r>,
    effect: Option<&Effect>,
    before: Option<EffectiveValue>,
) -> Result<KeyDiff<'r>, V::Error> {
    let (key, namespace) = (change.key, &request.namespace);
    let after = match change.value {
        Some(value) => Some(EffectiveValue {
            namespace: namespace.clone(),
            version: change.published_version,
            value: Some(value.clone()),
            is_secret: false,
        }),
        None if request.inheritance.is_some() => load_recorded(gate, request, key)?,
        None => {
            let inherited = effect.and_then(|effect| effect.inherited().get(key));
            inherited.map(|origin| load_value(gate, key, origin)).transpose()?
        }
    };
    let mut is_secret = change.is_masked() || gate.is_secret_key(namespace, key);
    if before
        .as_ref()
        .is_none_or(|old| old.namespace != *namespace || old.version != Some(change.base_version))
    {
        // The old side is not the version that the request builds on. If that version is a secret, the new value may
        // repeat it, and must be masked too.
        let base = gate.view.version(namespace, key, change.base_version)?;
        is_secret |= base.is_some_and(|base| gate.is_secret(&base) && !gate.is_only_erased(&base));
    }
    Ok(KeyDiff { key, before, after }.mask_if(is_secret))
}

/// Lists where readers can have another value than the old side of the diff of an open `request`.
pub fn unsettled_changes<V: Snapshot>(
    baseline: &mut Baseline<'_, V>,
    request: &PublishRequest,
    may_read: MayRead<'_>,
) -> Result<Vec<UnsettledView>, V::Error> {
    let mut listed = Vec::new();
    if request.state.is_final() {
        return Ok(listed);
    }
    for change in request.changes() {
        for stack in baseline.stacks(change.key)? {
            // Each change is shown as the step from the next older layer to its own.
            for ((layer, unsettled), beneath) in stack.unsettled.iter().zip(stack.layers().skip(1)) {
                if listed.len() == MAX_UNSETTLED_CHANGES {
                    return Ok(listed);
                }
                let (gate, key, owner) = (baseline.gate, change.key, &unsettled.change.namespace);
                let before = load_layer(gate, owner, key, beneath)?;
                let after = load_layer(gate, owner, key, layer)?;
                let is_secret = change.is_masked() || gate.is_secret_key(&request.namespace, key);
                let diff = KeyDiff { key, before, after }.mask_if(is_secret);
                let summary = diff.to_view(&request.namespace).summary;
                let cause = baseline.describe(unsettled, may_read);
                let (places, lines) = if diff.is_secret() || baseline.has_secrets(key, &stack)? {
                    (String::new(), Vec::new())
                } else {
                    locate(baseline, &change, &stack, layer, unsettled)?
                };
                let (reach, marked) = (describe_reach(unsettled), describe_lines(&lines));
                listed.push(UnsettledView {
                    key: key.clone(),
                    request_id: unsettled.change.id(),
                    message: format!("{reach} the change {summary}{places}{marked}: {cause}"),
                    lines,
                });
            }
        }
    }
    Ok(listed)
}

/// Names the places that `unsettled` has edited in a file or object. If it is still in its rollout, also lists the lines of
/// `change` that come from it, which the diff does not show.
fn locate<V: Snapshot>(
    baseline: &mut Baseline<'_, V>,
    change: &RequestedChange<'_>,
    stack: &Stack,
    layer: &Layer,
    unsettled: &Unsettled,
) -> Result<(String, Vec<usize>), V::Error> {
    let Some(value) = change.value.filter(|value| has_places(value)) else {
        return Ok((String::new(), Vec::new()));
    };
    let (edits, remains) = baseline.compare_with_layer(change.key, stack, layer, Some(value))?;
    let mut lines = BTreeSet::new();
    // `is_passing` is true for a temporary or failed change.
    if !unsettled.is_passing() && value.value_type() == ValueType::String {
        lines = edits.lines_in(value, &remains.kept);
    }
    Ok((
        at_places(edits.places()),
        lines.into_iter().take(MAX_MARKED_LINES).collect(),
    ))
}

fn describe_lines(lines: &[usize]) -> String {
    let names = summarise_names(lines.iter().map(usize::to_string));
    match lines {
        [] => String::new(),
        [_] => format!(", from which this request has line {names}"),
        [_, _, ..] => format!(", from which this request has lines {names}"),
    }
}

const fn describe_reach(unsettled: &Unsettled) -> &'static str {
    if unsettled.change.has_failed() {
        "a rollout withholds"
    } else if unsettled.change.is_temporary() {
        "readers temporarily get"
    } else {
        "readers may still lack or lose"
    }
}

/// Returns the diff for a `change` in the effective view of `namespace`, which a request affects. `requested` is what the
/// request does to the key, if anything.
pub fn diff_for_effect<'r, V: Snapshot>(
    gate: &Gate<'_, V>,
    namespace: &NamespacePath,
    change: &'r KeyEffect,
    requested: Option<&RequestedChange<'_>>,
) -> Result<KeyDiff<'r>, V::Error> {
    let key = change.key();
    let load_side = |origin: Option<&Origin>| match origin {
        Some(origin) if origin.is_new() => Ok(Some(EffectiveValue {
            namespace: origin.namespace.clone(),
            version: None,
            value: requested.and_then(|it| it.value).cloned(),
            is_secret: gate.is_secret_key(&origin.namespace, key),
        })),
        origin => origin.map(|stored| load_value(gate, key, stored)).transpose(),
    };
    let (before, after) = (load_side(change.before())?, load_side(change.after())?);
    let is_secret = requested.is_some_and(RequestedChange::is_masked) || gate.is_secret_key(namespace, key);
    Ok(KeyDiff { key, before, after }.mask_if(is_secret))
}

fn load_value<V: Snapshot>(gate: &Gate<'_, V>, key: &ConfigKey, origin: &Origin) -> Result<EffectiveValue, V::Error> {
    let version = gate.view.version(&origin.namespace, key, origin.version)?;
    Ok(stored_value(gate, &origin.namespace, origin.version, version))
}

/// `version` is `None` if retention has dropped version `number`. An erased value is just as unknown, but no secret.
fn stored_value<V: Snapshot>(
    gate: &Gate<'_, V>,
    namespace: &NamespacePath,
    number: u64,
    version: Option<Version>,
) -> EffectiveValue {
    let version = version.filter(|version| !gate.is_only_erased(version));
    EffectiveValue {
        namespace: namespace.clone(),
        version: Some(number),
        is_secret: gate.has_secrets(&version),
        value: version.and_then(|version| version.value),
    }
}

/// Returns `None` if the key has no value in `layer`.
fn load_layer<V: Snapshot>(
    gate: &Gate<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    layer: &Layer,
) -> Result<Option<EffectiveValue>, V::Error> {
    let version = gate.view.version(namespace, key, layer.number)?;
    // Number 0 is the state before the key's first version. A version that retention has dropped counts as a value
    // whose content is unknown, and one without a value is a deletion.
    let has_value = layer.number > 0 && version.as_ref().is_none_or(|version| version.value.is_some());
    Ok(has_value.then(|| stored_value(gate, namespace, layer.number, version)))
}

/// Loads the inherited value that `request` has recorded for `key` or, if that was temporary or failed, the one beneath it.
fn load_recorded<V: Snapshot>(
    gate: &Gate<'_, V>,
    request: &PublishRequest,
    key: &ConfigKey,
) -> Result<Option<EffectiveValue>, V::Error> {
    let Some(origin) = request
        .inheritance
        .as_ref()
        .and_then(|recorded| recorded.inherited.get(key))
    else {
        return Ok(None);
    };
    let good =
        History::new(gate.view).last_good_as_of(&origin.namespace, key, origin.version, request.published_index())?;
    load_layer(gate, &origin.namespace, key, &good)
}

/// Diffs each key's effective value before and after the request. Returns `None` if history retention has dropped one
/// of the values. A change set is diffed as one object with a member per key.
pub fn diff_keys(request: &PublishRequest, key_diffs: &[KeyDiff<'_>]) -> Option<DiffView> {
    let mut combined = DiffView {
        entries: Vec::new(),
        truncated: false,
        masked: false,
    };
    for change in key_diffs {
        if !change.is_complete() {
            return None;
        }
        let [before, after] = [&change.before, &change.after].map(|side| side.as_ref()?.value.as_ref());
        let key_diff = DiffView::from_diff(diff(before, after, change.is_secret()), change.is_secret());
        if !request.is_change_set() {
            return Some(key_diff);
        }
        combined.truncated |= key_diff.truncated;
        let token = pointer_token(change.key.as_str());
        combined
            .entries
            .extend(key_diff.entries.into_iter().map(|entry| DiffEntryView {
                pointer: format!("{token}{}", entry.pointer),
                ..entry
            }));
    }
    Some(combined)
}
