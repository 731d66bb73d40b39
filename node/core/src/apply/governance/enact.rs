//! Writes the state changes of a governance change that was approved or needs no approval, with one function for each
//! kind of change.
//!
//! A namespace's `governance_stamp` identifies the spec in force. The state may have changed during the review, so most
//! functions check the change again. The caller records the returned audit event.

use std::sync::Arc;

use crate::access::Role;
use crate::apply::context::{ApplyError, ApplyResult, Context, load_retained_version};
use crate::apply::journal::Journal;
use crate::audit::{AuditAction, AuditChange};
use crate::cluster::{ClusterGovernance, ClusterRecord, StampKey};
use crate::digest::Digest;
use crate::entry::{ConfigEntry, EntryMeta};
use crate::identity::Identity;
use crate::ids::{ConfigKey, RequestId, Timestamp};
use crate::namespace::{ConfigNamespace, NamespaceSettings, UsedPullRequests};
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::publish_request::{ClusterChange, PublishRequest, SettingsChange};
use crate::state::{Change, StateView};
use crate::sweep::{Erasure, Sweep, Usage};

use super::change::{GovernanceAudit, write_namespace};
use super::delegation::check_may_declare;
use super::deletion::write_deletion;
use super::rules::{self, check_workflow_in_hierarchy};
use super::stamp_key::is_registered;
use super::update::check_update;
use crate::cluster_version::Feature;

/// Writes the approved settings of `namespace`, after checking them against the current state. The author of
/// `request` is recorded as theirs.
pub(crate) fn apply_settings<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    namespace: &ConfigNamespace,
    request: &PublishRequest,
    change: &SettingsChange,
) -> ApplyResult<GovernanceAudit, V> {
    if request.deletes_namespace() {
        return Ok(write_deletion(context, journal, namespace));
    }

    let lineage = context.lineage(&namespace.path)?;
    let settings = change.applied_to(&namespace.settings);
    let governance = &settings.governance;
    let ancestors = lineage.get(1..).unwrap_or(&[]);

    if context.has(Feature::ComposableSettings) {
        // Other fields may have changed since the request was opened.
        rules::check_settings(context, &settings)?;
        // A recovery of root admins that names a successor removes the cluster's owner from the admins, which
        // `check_update` would refuse.
        if request.requirements.successor.is_none() {
            check_update(context, namespace, &settings, ancestors)?;
        }
    } else {
        check_workflow_in_hierarchy(context, &namespace.path, None, governance.workflow, ancestors)?;
    }
    rules::check_schema_exists(context, governance)?;
    if let Some(claim) = &change.claim {
        // The object may have been recreated for another path since the request was opened.
        check_may_declare(context, claim, &namespace.path)?;
    }

    let (enabled_at, pull_request_ledger) = follow_source(context, namespace, &settings);
    // Replace the stamp too: the previous one covered only the previous settings. After a recovery the object keeps
    // both, so that its next stamp can follow this one.
    let (claim, governance_stamp) = if request.is_admin_recovery() {
        (namespace.claim.clone(), namespace.governance_stamp)
    } else {
        (change.claim.clone(), change.governance_stamp)
    };

    // The link to the last governance request stays only if that is another request, and this one changes single
    // fields.
    let other_request = namespace.governance_request.clone();
    write_namespace(
        journal,
        ConfigNamespace {
            pull_requests_merged_after: namespace.pull_requests_merged_after.max(enabled_at),
            pull_request_ledger,
            schema_bound_at: namespace.binding_version(governance.schema.as_ref(), context.cluster()?.version),
            claim,
            settings: NamespaceSettings::clone(&settings),
            governance_stamp,
            updated_at: context.time,
            updated_by: request.requested_by.clone(),
            revision: context.position.index,
            governance_request: other_request.filter(|id| *id != request.id && change.scope.fields().is_some()),
            ..namespace.clone()
        },
    );

    Ok(GovernanceAudit {
        action: AuditAction::NamespaceUpdated,
        change: rules::settings_audit_change(Some(&namespace.settings), &settings),
    })
}

pub(crate) fn apply_entry_meta<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    namespace: &ConfigNamespace,
    key: &ConfigKey,
    meta: &EntryMeta,
) -> ApplyResult<GovernanceAudit, V> {
    let entry = context.entry(&namespace.path, key)?;
    let entry = entry.ok_or_else(|| Rejection::KeyNotFound {
        namespace: namespace.path.clone(),
        key: key.clone(),
    })?;
    check_entry_meta(context, &entry, meta)?;
    let audit_change = write_entry_meta(context, journal, entry, meta);
    Ok(GovernanceAudit {
        action: AuditAction::EntryDescribed,
        change: audit_change,
    })
}

/// Rejects a new pin on a version that retention has already dropped, and `final` on a hidden key.
pub(crate) fn check_entry_meta<V: StateView>(
    context: &Context<'_, V>,
    entry: &ConfigEntry,
    meta: &EntryMeta,
) -> ApplyResult<(), V> {
    if meta.is_final && !entry.meta.is_final {
        super::final_folders::check_new_final_key(context, entry)?;
    }
    let mut pinned = meta.pins.difference(&entry.meta.pins);
    pinned.try_for_each(|number| load_retained_version(context, &entry.namespace, &entry.key, *number).map(drop))
}

/// Writes a key's metadata. Deletes each version that loses its pin and is already past retention.
pub(crate) fn write_entry_meta<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    entry: ConfigEntry,
    meta: &EntryMeta,
) -> AuditChange {
    let change = AuditChange::from_digests(
        Some(Digest::of_canonical(&entry.meta)),
        Some(Digest::of_canonical(meta)),
    );
    for number in entry.meta.pins.difference(&meta.pins) {
        if *number < entry.oldest_version {
            journal.put(Change::DeleteVersion {
                namespace: entry.namespace.clone(),
                key: entry.key.clone(),
                number: *number,
            });
        }
    }
    if entry.meta.is_final != meta.is_final {
        // Descendants may now resolve the key to another value.
        journal.put(Change::PutContentRevision {
            path: entry.namespace.clone(),
            revision: context.position.index,
        });
    }
    journal.put(Change::PutEntry(ConfigEntry {
        meta: meta.clone(),
        ..entry
    }));
    change
}

pub(crate) fn apply_identity<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    identity: &Identity,
) -> ApplyResult<GovernanceAudit, V> {
    let mut cluster = context.cluster()?.clone();
    let change = AuditChange::from_digests(
        Some(Digest::of_canonical(&cluster.identity)),
        Some(Digest::of_canonical(identity)),
    );
    cluster.identity = identity.in_place_of(&cluster.identity);
    cluster.identity_set_at = Some(context.time);
    journal.put(Change::PutCluster(cluster));
    Ok(GovernanceAudit {
        action: AuditAction::IdentityUpdated,
        change,
    })
}

pub(crate) fn apply_cluster_governance<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    root: &ConfigNamespace,
    requested_by: &Principal,
    change: &ClusterChange,
) -> ApplyResult<GovernanceAudit, V> {
    let (cluster, governance) = (context.cluster()?, &change.governance);
    let before = ClusterGovernance::in_force(cluster, root);
    let mut identity = governance.identity.in_place_of(&cluster.identity);
    let kept = &mut identity.rules.kept_admins;
    kept.retain(|admin| governance.root_admins.contains(admin));
    journal.put(Change::PutCluster(ClusterRecord {
        identity,
        delegations: governance.delegations.clone(),
        governance_stamp: Some(change.governance_stamp),
        governance_request: None,
        ..cluster.clone()
    }));
    if before.root_admins != governance.root_admins {
        write_root_admins(context, journal, root, requested_by, governance);
    }
    Ok(GovernanceAudit {
        action: AuditAction::ClusterGoverned,
        change: AuditChange::from_digests(Some(before.digest()), Some(governance.digest())),
    })
}

/// Writes the root admins of `governance` into `root`, and returns the result.
pub(crate) fn write_root_admins<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    root: &ConfigNamespace,
    requested_by: &Principal,
    governance: &ClusterGovernance,
) -> ConfigNamespace {
    let updated = ConfigNamespace {
        settings: with_root_admins(root, governance),
        // The settings of `/` no longer come from the stamp of a `ConfigNamespace`.
        governance_stamp: None,
        updated_at: context.time,
        updated_by: requested_by.clone(),
        revision: context.position.index,
        ..root.clone()
    };
    write_namespace(journal, updated.clone());
    updated
}

/// Stores an approved stamp key, after checking that it is still valid and that no other key has taken its ID.
pub(crate) fn apply_stamp_key<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    key: &StampKey,
) -> ApplyResult<GovernanceAudit, V> {
    // Only its errors matter here. Storing the same key again is harmless.
    is_registered(context, key)?;
    journal.put(Change::PutStampKey(key.clone()));
    Ok(GovernanceAudit {
        action: AuditAction::StampKeyRegistered,
        change: AuditChange::from_digests(None, Some(Digest::of_canonical(key))),
    })
}

/// Leaves an approved erasure for the leader to carry out.
pub(crate) fn start_erasure<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    id: &RequestId,
    erasure: &Erasure,
) -> ApplyResult<GovernanceAudit, V> {
    check_erasable(context, erasure)?;
    let mut cluster = context.cluster()?.clone();
    cluster.sweeps.pending.insert(Sweep::Erasure(id.clone()));
    journal.put(Change::PutCluster(cluster));
    Ok(GovernanceAudit {
        action: AuditAction::EntryDescribed,
        change: AuditChange::from_digests(None, Some(Digest::of_canonical(erasure))),
    })
}

/// Rejects an erasure of a value that is in use at the key that names it.
pub(crate) fn check_erasable<V: StateView>(context: &Context<'_, V>, erasure: &Erasure) -> ApplyResult<(), V> {
    let mut usage = Usage::new(context.view);
    for (digest, places) in &erasure.values {
        for (namespace, key) in places {
            if let Some(detail) = usage.find(namespace, key, *digest).map_err(ApplyError::Storage)? {
                Err(Rejection::ValueInUse { detail })?;
            }
        }
    }
    Ok(())
}

/// The settings of `root`, with its admins replaced by the root admins in `desired`.
pub(crate) fn with_root_admins(root: &ConfigNamespace, desired: &ClusterGovernance) -> NamespaceSettings {
    let mut settings = root.settings.clone();
    settings
        .governance
        .roles
        .insert(Role::Admin, desired.root_admins.clone());
    settings
}

/// Decides which merged pull requests can still approve requests once `settings` apply. Returns a new cut-off time, if
/// any, and the namespace's record of pinned IDs and rejected values.
///
/// Turning `workflow.pullRequests` on, or pointing it at another repository or branch, starts afresh: only pull
/// requests that are merged from now on count. Changing only its files keeps the cut-off time and the record, from
/// cluster version 4 on.
fn follow_source<V: StateView>(
    context: &Context<'_, V>,
    namespace: &ConfigNamespace,
    settings: &NamespaceSettings,
) -> (Option<Timestamp>, Option<Arc<UsedPullRequests>>) {
    let [before, after] = [&namespace.settings, settings].map(|it| it.governance.review_rules.pull_requests.as_ref());
    let Some(after) = after.filter(|after| before.is_none_or(|before| !before.has_same_files(after))) else {
        return (None, namespace.pull_request_ledger.clone());
    };
    let enabled_at = Some(context.time);
    if !context.has(Feature::Contribution) {
        return (enabled_at, None);
    }
    if before.is_some_and(|before| before.has_same_branch(after)) {
        return (None, namespace.pull_request_ledger.clone());
    }
    let ledger = UsedPullRequests {
        enabled_at,
        ..UsedPullRequests::default()
    };
    (enabled_at, Some(Arc::new(ledger)))
}
