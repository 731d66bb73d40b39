//! Tracks the cluster, revision and freeze state of each `ConfigNamespace`, so that dependent objects are reconciled
//! only when one of those changes rather than on every status update.

use confman_crds::ConfigNamespace;
use confman_translate::publishing::FROZEN;
use kube::ResourceExt as _;

use crate::runtime::conditions::is_true;
use crate::uid_map::UidMap;

/// The cluster ID, revision and frozen flag from a `ConfigNamespace`'s status.
type Declaration = (Option<String>, Option<i64>, bool);

/// The last observed declaration of each `ConfigNamespace`, by UID. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct DeclarationCache {
    pub(crate) by_uid: UidMap<Declaration>,
}

/// How a namespace's declaration differs from the previous observation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DeclarationChange {
    None,
    /// First observation, a new revision, or a freeze has begun or ended.
    Declaration,
    /// The namespace now belongs to a different cluster ID, as after a restore.
    Cluster,
}

impl DeclarationCache {
    /// Stores the current declaration of `config_namespace`, and returns how it differs from the previous one.
    pub(crate) fn record(&self, config_namespace: &ConfigNamespace) -> DeclarationChange {
        let status = config_namespace.status.as_ref();
        let declared = status.map_or((None, None, false), |status| {
            let is_frozen = is_true(&status.conditions, FROZEN);
            (status.cluster_id.clone(), status.revision, is_frozen)
        });
        let uid = config_namespace.uid().unwrap_or_default();
        match self.by_uid.set(&uid, declared.clone()) {
            Some(before) if before == declared => DeclarationChange::None,
            Some((cluster, ..)) if declared.0.is_some() && cluster != declared.0 => DeclarationChange::Cluster,
            Some(_) | None => DeclarationChange::Declaration,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_declaration_changes_are_reported() {
        let revisions = DeclarationCache::default();
        let has_changed = |status: serde_json::Value| {
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
                "metadata": {"name": "payments", "uid": "uid-1"},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"}, "status": status});
            revisions.record(&serde_json::from_value(object).expect("a namespace")) != DeclarationChange::None
        };
        assert!(has_changed(json!({})));
        assert!(has_changed(json!({"clusterId": "one", "revision": 7})));
        assert!(!has_changed(
            json!({"clusterId": "one", "revision": 7, "observedGeneration": 3})
        ));
        assert!(has_changed(json!({"clusterId": "one", "revision": 8})));
        let frozen = json!([{"type": FROZEN, "status": "True", "reason": FROZEN, "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}]);
        assert!(has_changed(
            json!({"clusterId": "one", "revision": 8, "conditions": frozen})
        ));
    }
}
