//! Keeps the old and new settings for each audit event that changes them or asks to.
//!
//! It looks only at the rows that the command writes, so no way of changing settings can avoid it.

use super::context::{ApplyError, ApplyResult, Context};
use crate::audit::{AuditAction, AuditEvent};
use crate::cluster::ClusterGovernance;
use crate::cluster_version::Feature;
use crate::publish_request::Operation;
use crate::settings_diff::SettingsDiff;
use crate::state::{Change, StateView};

const SETTINGS_ACTIONS: [AuditAction; 6] = [
    AuditAction::NamespaceCreated,
    AuditAction::NamespaceUpdated,
    AuditAction::NamespaceDeleted,
    AuditAction::EntryDescribed,
    AuditAction::IdentityUpdated,
    AuditAction::ClusterGoverned,
];

pub(super) fn record_settings<V: StateView>(context: &Context<'_, V>, changes: &mut Vec<Change>) -> ApplyResult<(), V> {
    if !context.has(Feature::SettingsHistory) {
        return Ok(());
    }
    let mut records = Vec::new();
    for change in changes.iter() {
        if let Change::AppendAudit(event) = change
            && is_about_settings(event)
            && let Some(diff) = diff_of(context.view, changes, event).map_err(ApplyError::Storage)?
        {
            let record = diff.into_record(event.position.index, event.seq);
            records.push(Change::PutSettingsRecord(Box::new(record)));
        }
    }
    changes.extend(records);
    Ok(())
}

/// The steps of a rollout are `namespace.updated` too, but have no `change`.
fn is_about_settings(event: &AuditEvent) -> bool {
    if event.action == AuditAction::RequestSubmitted {
        return event.workflow.as_ref().and_then(|it| it.operation) == Some(Operation::Govern);
    }
    event.change.is_some() && SETTINGS_ACTIONS.contains(&event.action)
}

fn diff_of<V: StateView>(view: &V, changes: &[Change], event: &AuditEvent) -> Result<Option<SettingsDiff>, V::Error> {
    let path = &event.resource.namespace;
    let (old_namespace, old_cluster) = (view.namespace(path)?, view.cluster()?);

    // The view has the state before the command, and its changes have the state after it.
    let (mut namespace, mut cluster) = (old_namespace.as_deref(), old_cluster.as_deref());
    let (mut entry, mut request) = (None, None);
    for change in changes {
        if let Change::PutNamespace(it) = change
            && it.path == *path
        {
            namespace = Some(it.as_ref());
        } else if let Change::DeleteNamespace(it) = change
            && it == path
        {
            namespace = None;
        } else if let Change::PutCluster(it) = change {
            cluster = Some(it);
        } else if let Change::PutEntry(it) = change
            && event.resource.key.as_ref() == Some(&it.key)
        {
            entry = Some(it);
        } else if let Change::PutRequest(it) = change
            && !it.state.is_final()
        {
            request = Some(it.as_ref());
        }
    }

    if event.action == AuditAction::RequestSubmitted {
        let submitted = request.zip(namespace);
        return submitted.map_or(Ok(None), |(request, namespace)| {
            SettingsDiff::requested(view, request, namespace)
        });
    }

    Ok(if event.action == AuditAction::EntryDescribed {
        // An erasure has this action too, but no key.
        let Some(entry) = entry else { return Ok(None) };
        let before = view.entry(path, &entry.key)?.map(|it| it.meta);
        Some(SettingsDiff::between(before.as_ref(), Some(&entry.meta)))
    } else if event.action == AuditAction::IdentityUpdated {
        let [before, after] = [old_cluster.as_deref(), cluster].map(|side| side.map(|it| &it.identity));
        Some(SettingsDiff::between(before, after))
    } else if event.action == AuditAction::ClusterGoverned {
        let sides = [
            old_cluster.as_deref().zip(old_namespace.as_deref()),
            cluster.zip(namespace),
        ];
        let [before, after] = sides.map(|side| side.map(|(cluster, root)| ClusterGovernance::in_force(cluster, root)));
        Some(SettingsDiff::between(before.as_ref(), after.as_ref()))
    } else {
        let [before, after] = [old_namespace.as_deref(), namespace].map(|side| side.map(|it| &it.settings));
        Some(SettingsDiff::between(before, after))
    })
}
