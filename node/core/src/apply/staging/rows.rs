//! Reads and amends the rows that a command is about to write.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::ConfigNamespace;
use crate::rollout::Rollout;
use crate::state::Change;

pub(in crate::apply) fn put_rollout(namespace: &ConfigNamespace, mut rollout: Rollout) -> Change {
    // HTTP readers see `switched_at` as their index, and must not be woken by a rollout that does not concern them.
    if !rollout.scope.has_readers() {
        rollout.switched_at = namespace.rollout.as_ref().map_or(0, |stored| stored.switched_at);
    }
    Change::PutNamespace(Box::new(ConfigNamespace {
        rollout: Some(Arc::new(rollout)),
        ..namespace.clone()
    }))
}

pub(super) fn written_namespace<'c>(change: &'c Change, path: &NamespacePath) -> Option<&'c ConfigNamespace> {
    let Change::PutNamespace(namespace) = change else {
        return None;
    };
    (namespace.path == *path).then_some(namespace)
}

/// Keeps retention from dropping a version that applications are still served. A later publish drops it.
pub(super) fn retain_earlier_versions(changes: &mut Vec<Change>, oldest_served: &BTreeMap<ConfigKey, u64>) {
    changes.retain_mut(|change| {
        if let Change::PutEntry(entry) = change
            && let Some(oldest) = oldest_served.get(&entry.key)
        {
            entry.oldest_version = entry.oldest_version.min(*oldest);
        }
        !matches!(change, Change::DeleteVersion { key, number, .. }
            if oldest_served.get(key).is_some_and(|it| it <= number))
    });
}
