//! At a reset of the log's time, moves the future timestamps of namespaces and unfinished requests to the present.
//!
//! History is too large to rewrite, so rules read its timestamps through [`StateView::corrected_time`].
//!
//! The log's time never goes back by itself, so a leader whose clock was a year ahead leaves timestamps a year in the
//! future. `reset_time` calls this module to cap them at the leader's corrected clock. Otherwise a temporary change
//! would last a year longer, and every new stamp would look older than the settings that it replaces.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::journal::Journal;
use crate::apply::workflow::extension::write_end;
use crate::cluster::ClusterRecord;
use crate::ids::{NamespacePath, Timestamp};
use crate::namespace::ConfigNamespace;
use crate::publish_request::PublishRequest;
use crate::state::{Change, StateView};
use crate::unsettled::History;

/// Writes `cluster`, and every other row that changes.
pub(super) fn redate_rows<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    mut cluster: ClusterRecord,
) -> ApplyResult<(), V> {
    let (view, now, root) = (context.view, context.clock, NamespacePath::root());
    cluster.identity_set_at = cluster.identity_set_at.min(Some(now));
    cluster.sweeps.purged_at = cluster.sweeps.purged_at.min(Some(now));
    journal.put(Change::PutCluster(cluster));

    let below = view.namespaces_below(&root).map_err(ApplyError::Storage)?;
    for stored in context.namespace(&root)?.into_iter().chain(below) {
        let namespace = redated_namespace(&stored, now);
        if namespace != *stored {
            journal.put(Change::PutNamespace(Box::new(namespace)));
        }
    }

    let open = view.open_requests().map_err(ApplyError::Storage)?;
    let expiring = view.expiring_requests().map_err(ApplyError::Storage)?;
    for id in open.into_iter().chain(expiring).collect::<BTreeSet<_>>() {
        let stored = context.load_request(&id)?;
        let request = redated_request(context, &stored)?;
        if let Some(end) = request.expires_at().filter(|end| Some(*end) != stored.expires_at()) {
            show_end(context, journal, &request, end)?;
        }
        if request != stored {
            journal.put(Change::PutRequest(Box::new(request)));
        }
    }
    Ok(())
}

fn redated_namespace(stored: &ConfigNamespace, now: Timestamp) -> ConfigNamespace {
    let mut namespace = stored.clone();
    namespace.created_at = stored.created_at.min(now);
    namespace.updated_at = stored.updated_at.min(now);
    namespace.pull_requests_merged_after = stored.pull_requests_merged_after.min(Some(now));
    if let Some(ledger) = namespace.pull_request_ledger.as_mut().map(Arc::make_mut) {
        ledger.enabled_at = ledger.enabled_at.min(Some(now));
        for rejected in &mut ledger.rejected {
            rejected.at = rejected.at.min(now);
        }
    }
    if let Some(released) = namespace.released.as_mut().map(Arc::make_mut) {
        released.grants_end_at = released.grants_end_at.min(Some(now));
    }
    if let Some(rollout) = namespace.rollout.as_mut().map(Arc::make_mut)
        && let Some(attempt) = &mut rollout.attempt
    {
        attempt.since = attempt.since.min(now);
    }
    namespace
}

/// Caps the times of the request's steps, from which its expiry and availability count. An extended activation is
/// capped at the longest period that its standby change allows, counted from now.
fn redated_request<V: StateView>(context: &Context<'_, V>, stored: &PublishRequest) -> ApplyResult<PublishRequest, V> {
    let mut request = stored.clone();
    for step in &mut request.steps {
        step.at = step.at.min(context.clock);
    }
    if let Some(standby) = stored.activates()
        && let Some(longest) = context.load_request(standby)?.options.expires_after
        && let Some(state) = &mut request.temporary
    {
        state.extended_until = state.extended_until.min(Some(longest.end_from(context.clock)));
    }
    Ok(request)
}

/// Writes the new `end` of the temporary `request` into the versions from which readers learn it: those that it
/// published, and a newest version that restores one of them.
fn show_end<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    request: &PublishRequest,
    end: Timestamp,
) -> ApplyResult<(), V> {
    let mut history = History::new(context.view);
    let mut versions = BTreeSet::new();
    for change in request.effective_changes() {
        let Some(published) = change.published_version else {
            continue;
        };
        versions.insert((change.key.clone(), published));
        let top = history
            .top(&request.namespace, change.key)
            .map_err(ApplyError::Storage)?;
        if top.original == published {
            versions.insert((change.key.clone(), top.number));
        }
    }
    write_end(context, journal, &request.namespace, versions, end)
}
