//! Limits the queued changes, temporary values and standby changes that one namespace can pile up.
//!
//! The leader checks a new write or submission before it validates it. Apply checks nothing, so a request that was
//! admitted can always be published, and concurrent submissions may exceed a limit.

use std::collections::BTreeSet;

use crate::access::Action;
use crate::idempotency::Idempotency;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, is_authorized};
use crate::outcome::Rejection;
use crate::proposal::Command;
use crate::publish_request::{PublishRequest, RequestSpec};
use crate::rollout::{Rollout, WithheldChange};
use crate::snapshot::{Snapshot, descendant_namespaces, iter_ancestry};
use crate::unsettled::History;
use crate::value::ConfigValue;

pub const MAX_QUEUED_CHANGES: usize = 200;
pub const MAX_QUEUED_VALUES: usize = 20_000;
pub const MAX_TEMPORARY_VALUES: usize = 500;
pub const MAX_STANDBY_CHANGES: usize = 1_000;

impl PublishRequest {
    /// What this request counts towards [`MAX_TEMPORARY_VALUES`], from its submission until it ends.
    pub fn temporary_value_count(&self) -> usize {
        let is_temporary = self.options.expires_after.is_some() && !self.is_standby() && self.activates().is_none();
        if is_temporary && (!self.state.is_final() || self.awaits_expiry()) {
            self.effective_changes().count()
        } else {
            0
        }
    }
}

/// Returns the refusal of `command` if it adds to a backlog that has reached its limit.
#[expect(clippy::wildcard_enum_match_arm, reason = "no other command is ever limited")]
pub fn find_refusal<V: Snapshot>(
    view: &V,
    command: &Command,
    idempotency: Option<&Idempotency>,
) -> Result<Option<Rejection>, V::Error> {
    let (cause, caller) = match command {
        Command::PutEntry(put) => (
            check_write(view, &put.namespace, &put.key, Some(&put.value))?,
            Some((&put.actor, &put.namespace)),
        ),
        Command::DeleteEntry(delete) => (
            check_write(view, &delete.namespace, &delete.key, None)?,
            Some((&delete.actor, &delete.namespace)),
        ),
        Command::OpenRequest(open) => (
            check_submission(view, &open.namespace, &open.spec)?,
            Some((&open.actor, &open.namespace)),
        ),
        Command::SubmitRequest(submit) if view.request(&submit.request_id)?.is_none() => {
            let object = &submit.requester.statement;
            let Some(path) = view.claimed_path(&object.kubernetes_namespace, &submit.spec.namespace_ref)? else {
                return Ok(None);
            };
            (check_submission(view, &path, &submit.spec)?, None)
        }
        _ => return Ok(None),
    };

    let Some(detail) = cause else { return Ok(None) };
    let Some(cluster) = view.cluster()? else {
        return Ok(None);
    };

    // Apply refuses a stranger without describing the namespace, and answers a retry with its first outcome.
    let is_stranger = caller.is_some_and(|(actor, path)| {
        let actor = cluster.identity.resolve_actor(actor);
        !is_authorized(iter_ancestry(view.namespaces(), path), &actor, Action::ReadPublished)
    });
    let first_attempt = idempotency
        .map(|sent| view.idempotency(sent.key))
        .transpose()?
        .flatten();
    if is_stranger || first_attempt.is_some() {
        return Ok(None);
    }

    // The operator keeps trying after this kind of rejection.
    Ok(Some(Rejection::RolloutRefused { detail }))
}

fn check_write<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    key: &ConfigKey,
    value: Option<&ConfigValue>,
) -> Result<Option<String>, V::Error> {
    let Some(cause) = describe_full_queue(view, path) else {
        return Ok(None);
    };
    Ok((!replaces_failure(view, path, [(key, value)])?).then_some(cause))
}

fn check_submission<V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    spec: &RequestSpec,
) -> Result<Option<String>, V::Error> {
    let is_standby = spec.options.standby.is_some();
    let cause = if is_standby {
        describe_full_standby(view, path)?
    } else if spec.options.urgent {
        None
    } else if spec.options.expires_after.is_some() {
        describe_full_temporary(view, path)?
    } else {
        describe_full_queue(view, path)
    };
    if cause.is_none() || replaces_open_request(view, spec)? {
        return Ok(None);
    }
    let values = spec.change_refs().map(|change| (change.key, change.value));
    let is_fix = !is_standby && replaces_failure(view, path, values)?;
    Ok(cause.filter(|_| !is_fix))
}

fn describe_full_standby<V: Snapshot>(view: &V, path: &NamespacePath) -> Result<Option<String>, V::Error> {
    let count = view.standby_ids(path)?.len();
    Ok((count >= MAX_STANDBY_CHANGES).then(|| {
        format!(
            "{path} has {count} standby changes, and the limit standby-changes is {MAX_STANDBY_CHANGES}; amend one, or \
             remove one with `kubectl confman withdraw`"
        )
    }))
}

fn describe_full_temporary<V: Snapshot>(view: &V, path: &NamespacePath) -> Result<Option<String>, V::Error> {
    let count = view.temporary_value_count(path)?;
    Ok((count >= MAX_TEMPORARY_VALUES).then(|| {
        format!(
            "{path} has {count} temporary values, including those in open requests, and the limit temporary-values is \
             {MAX_TEMPORARY_VALUES}; wait until some expire, or end some with `kubectl confman undo` or `kubectl \
             confman withdraw`. Urgent requests are still accepted"
        )
    }))
}

/// Counts only what was published in `path`, and ignores its descendants' rollouts, so that no team blocks another.
fn describe_full_queue<V: Snapshot>(view: &V, path: &NamespacePath) -> Option<String> {
    for rollout in iter_ancestry(view.namespaces(), path).filter_map(ConfigNamespace::active_rollout) {
        let (mut changes, mut values) = (0, 0);
        for change in &rollout.changes {
            if change.namespace == *path && !change.is_temporary() {
                changes += 1;
                values += change.versions.len();
            }
        }
        let (count, unit, limit) = if changes >= MAX_QUEUED_CHANGES {
            (changes, "changes", MAX_QUEUED_CHANGES)
        } else {
            (values, "values", MAX_QUEUED_VALUES)
        };
        if count >= limit {
            return Some(format!(
                "{path} has {count} {unit} that have not finished their rollout, and the limit queued-{unit} is {limit}; \
                 see what they wait for with `kubectl confman rollout status {path}`, then promote or undo them. Urgent \
                 requests and fixes of failed values are still accepted"
            ));
        }
    }
    None
}

/// Whether `spec` amends an open request of its own kind, and so takes its place.
fn replaces_open_request<V: Snapshot>(view: &V, spec: &RequestSpec) -> Result<bool, V::Error> {
    let amended = spec.amends.as_ref().map(|id| view.request(id)).transpose()?.flatten();
    let Some(amended) = amended.filter(|request| !request.state.is_final()) else {
        return Ok(false);
    };
    if spec.options.standby.is_some() {
        return Ok(amended.is_standby());
    }
    Ok(!amended.is_standby() && amended.options.expires_after.is_some() == spec.options.expires_after.is_some())
}

/// Whether one of `values` changes a key that has failed in any rollout. A deletion, rollback or draft has no value.
fn replaces_failure<'a, V: Snapshot>(
    view: &V,
    path: &NamespacePath,
    values: impl IntoIterator<Item = (&'a ConfigKey, Option<&'a ConfigValue>)>,
) -> Result<bool, V::Error> {
    let below = descendant_namespaces(view.namespaces(), path).map(|(_, namespace)| &**namespace);
    let failed_keys: BTreeSet<_> = iter_ancestry(view.namespaces(), path)
        .chain(below)
        .filter_map(ConfigNamespace::rollout_or_watch)
        .flat_map(Rollout::entries)
        .filter(|change| change.has_failed() && change.namespace == *path)
        .flat_map(WithheldChange::keys)
        .collect();
    let mut history = History::new(view);
    for (key, value) in values {
        if !failed_keys.contains(key) && history.outcomes(path, key)?.failures().is_empty() {
            continue;
        }
        let live = history.top(path, key)?;
        let is_changed = value.is_none_or(|value| Some(value.digest()) != live.digest);
        if is_changed && (failed_keys.contains(key) || history.failure_in(path, key, &live)?.is_some()) {
            return Ok(true);
        }
    }
    Ok(false)
}
