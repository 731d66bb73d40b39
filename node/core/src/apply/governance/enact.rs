//! Puts in force what was approved of a change of governance.

use crate::access::Role;
use crate::apply::context::{Context, Step, retained};
use crate::apply::journal::Journal;
use crate::audit::{AuditAction, AuditChange};
use crate::cluster::{ClusterGovernance, ClusterRecord, StampKey};
use crate::digest::Digest;
use crate::entry::{ConfigEntry, EntryMeta};
use crate::identity::Identity;
use crate::ids::ConfigKey;
use crate::namespace::{ConfigNamespace, NamespaceSettings};
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::publish_request::{ClusterChange, SettingsChange};
use crate::state::{Change, StateView};

use super::change::put;
use super::delegation::check_may_declare;
use super::rules::{self, check_workflow_fits};
use super::stamp_key::is_known;

/// What an approved change of governance comes to in the audit.
pub(crate) struct Enacted {
    pub(crate) action: AuditAction,
    pub(crate) change: AuditChange,
}

/// Puts approved settings in force, as updated by the one who asked for them.
pub(crate) fn settings<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    namespace: &ConfigNamespace,
    requested_by: &Principal,
    change: &SettingsChange,
) -> Step<Enacted, V> {
    let lineage = context.lineage(&namespace.path)?;
    let governance = &change.settings.governance;
    let ancestors = lineage.get(1..).unwrap_or(&[]);
    check_workflow_fits(context, &namespace.path, governance.workflow, ancestors)?;
    rules::check_schema(context, governance)?;
    if let Some(claim) = &change.claim {
        // The object may have been made again for another path since.
        check_may_declare(context, claim, &namespace.path)?;
    }
    put(
        journal,
        ConfigNamespace {
            claim: change.claim.clone(),
            settings: change.settings.clone(),
            // A stamp is in force only while the settings are the ones that it speaks of.
            governance_stamp: change.governance_stamp,
            updated_at: context.time,
            updated_by: requested_by.clone(),
            revision: context.at.index,
            governance_request: None,
            ..namespace.clone()
        },
    );
    Ok(Enacted {
        action: AuditAction::NamespaceUpdated,
        change: rules::change(Some(&namespace.settings), &change.settings),
    })
}

/// Describes a key as approved.
pub(crate) fn entry<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    namespace: &ConfigNamespace,
    key: &ConfigKey,
    meta: &EntryMeta,
) -> Step<Enacted, V> {
    let entry = context.entry(&namespace.path, key)?;
    let entry = entry.ok_or_else(|| Rejection::KeyNotFound {
        namespace: namespace.path.clone(),
        key: key.clone(),
    })?;
    check_pins(context, &entry, meta)?;
    let described = describe(context, journal, entry, meta);
    Ok(Enacted {
        action: AuditAction::EntryDescribed,
        change: described,
    })
}

/// Refuses to pin what the retention has dropped.
pub(crate) fn check_pins<V: StateView>(context: &Context<'_, V>, entry: &ConfigEntry, meta: &EntryMeta) -> Step<(), V> {
    let mut pinned = meta.pins.difference(&entry.meta.pins);
    pinned.try_for_each(|number| retained(context, &entry.namespace, &entry.key, *number).map(drop))
}

/// Writes what is said about a key. A version that is no longer pinned goes if the retention has passed it already.
pub(crate) fn describe<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    entry: ConfigEntry,
    meta: &EntryMeta,
) -> AuditChange {
    let change = AuditChange {
        previous_version: None,
        new_version: None,
        previous_digest: Some(Digest::of_canonical(&entry.meta)),
        new_digest: Some(Digest::of_canonical(meta)),
    };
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
        // The namespaces below may see another value of the key now.
        journal.put(Change::PutContentRevision {
            path: entry.namespace.clone(),
            revision: context.at.index,
        });
    }
    journal.put(Change::PutEntry(ConfigEntry {
        meta: meta.clone(),
        ..entry
    }));
    change
}

/// Puts the approved identity in force.
pub(crate) fn identity<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    identity: &Identity,
) -> Step<Enacted, V> {
    let mut cluster = context.cluster()?.clone();
    let change = AuditChange {
        previous_version: None,
        new_version: None,
        previous_digest: Some(Digest::of_canonical(&cluster.identity)),
        new_digest: Some(Digest::of_canonical(identity)),
    };
    cluster.identity = identity.clone();
    cluster.identity_set_at = Some(context.time);
    journal.put(Change::PutCluster(cluster));
    Ok(Enacted {
        action: AuditAction::IdentityUpdated,
        change,
    })
}

/// Puts in force what a `ConfmanCluster` says, as asked for by `requested_by`.
pub(crate) fn cluster<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    root: &ConfigNamespace,
    requested_by: &Principal,
    change: &ClusterChange,
) -> Step<Enacted, V> {
    let (cluster, governance) = (context.cluster()?, &change.governance);
    let before = ClusterGovernance::in_force(cluster, root);
    journal.put(Change::PutCluster(ClusterRecord {
        identity: governance.identity.clone(),
        delegations: governance.delegations.clone(),
        governance_stamp: Some(change.governance_stamp),
        governance_request: None,
        ..cluster.clone()
    }));
    if before.root_admins != governance.root_admins {
        put(
            journal,
            ConfigNamespace {
                settings: with_admins(root, governance),
                governance_stamp: None,
                updated_at: context.time,
                updated_by: requested_by.clone(),
                revision: context.at.index,
                ..root.clone()
            },
        );
    }
    Ok(Enacted {
        action: AuditAction::ClusterGoverned,
        change: AuditChange {
            previous_version: None,
            new_version: None,
            previous_digest: Some(before.digest()),
            new_digest: Some(governance.digest()),
        },
    })
}

/// Adds the approved stamp key, if it may still be added.
pub(crate) fn stamp_key<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    key: &StampKey,
) -> Step<Enacted, V> {
    is_known(context, key)?;
    journal.put(Change::PutStampKey(key.clone()));
    Ok(Enacted {
        action: AuditAction::StampKeyRegistered,
        change: AuditChange {
            previous_version: None,
            new_version: None,
            previous_digest: None,
            new_digest: Some(Digest::of_canonical(key)),
        },
    })
}

/// The settings of `/` with the admins of `wanted`.
pub(crate) fn with_admins(root: &ConfigNamespace, wanted: &ClusterGovernance) -> NamespaceSettings {
    let mut settings = root.settings.clone();
    settings
        .governance
        .roles
        .insert(Role::Admin, wanted.root_admins.clone());
    settings
}
