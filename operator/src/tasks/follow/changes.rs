//! Accumulates events from a cluster's change stream, and decides which Kubernetes objects they affect.

use std::collections::BTreeSet;

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::watch::{AuditAction, ChangeKind, ChangeView};
use confman_crds::ConfigNamespace;

use crate::runtime::conditions::SCHEMA_VALID;

/// A deduplicated batch of changes from one cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct ChangeBatch {
    /// Paths of the changed namespaces, each with whether descendants can inherit the change.
    paths: BTreeSet<(NamespacePath, bool)>,
    /// IDs of the publish requests that changed.
    requests: BTreeSet<String>,
    /// Keys whose value was changed or deleted, with their namespaces.
    values: BTreeSet<(ConfigKey, NamespacePath)>,
    /// Namespaces with new settings, which may also freeze their descendants.
    settings_changed: BTreeSet<NamespacePath>,
    /// Namespaces that were created or deleted, or whose settings or `final` keys changed.
    rules_changed: BTreeSet<NamespacePath>,
    /// Whether cluster-wide governance changed, including who may declare which namespace.
    is_cluster_wide: bool,
}

impl ChangeBatch {
    pub(super) fn add(&mut self, change: &ChangeView) {
        self.is_cluster_wide |= change.action == AuditAction::ClusterGoverned;
        if matches!(
            change.action,
            AuditAction::NamespaceCreated | AuditAction::NamespaceUpdated
        ) {
            self.settings_changed.insert(change.namespace.clone());
        }
        if matches!(
            change.action,
            AuditAction::NamespaceCreated
                | AuditAction::NamespaceUpdated
                | AuditAction::NamespaceDeleted
                | AuditAction::EntryDescribed
        ) {
            self.rules_changed.insert(change.namespace.clone());
        }
        let is_inherited = ChangeKind::from_action(change.action) != ChangeKind::Workflow;
        self.paths.insert((change.namespace.clone(), is_inherited));
        if ChangeKind::from_action(change.action) == ChangeKind::Values {
            let key = change.key.clone();
            self.values.extend(key.map(|key| (key, change.namespace.clone())));
        }
        self.requests
            .extend(change.request.as_ref().map(|request| request.id.to_string()));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.paths.is_empty()
    }

    pub(super) fn affects_request(&self, uid: Option<&str>) -> bool {
        uid.is_some_and(|uid| self.requests.contains(uid))
    }

    /// Returns the namespaces in which the value of `key` changed, which makes open requests for it outdated. An empty
    /// `key`, as in a change set, matches every key.
    pub(super) fn paths_with_changed_value(&self, key: &str) -> impl Iterator<Item = &NamespacePath> {
        let matching = self
            .values
            .iter()
            .filter(move |(changed, _)| key.is_empty() || changed.as_str() == key);
        matching.map(|(_, namespace)| namespace)
    }

    /// Whether `key` changed in `path`, an ancestor or a descendant. Such a change can alter which value a request for
    /// the key would replace or expose, and which namespaces would inherit the new value.
    pub(super) fn affects_value(&self, key: &str, path: &str) -> bool {
        any_path_overlaps(self.paths_with_changed_value(key), path)
    }

    /// Whether the rules of `path`, an ancestor or a descendant changed. The rules of any of these can apply to a
    /// request for `path`.
    pub(super) fn affects_rules(&self, path: &str) -> bool {
        any_path_overlaps(self.rules_changed.iter(), path)
    }

    /// Whether `path` or one of its ancestors has new settings.
    fn affects_settings(&self, path: &str) -> bool {
        let covers = |changed: &NamespacePath| {
            NamespacePath::parse(path).is_ok_and(|path| path == *changed || path.is_below(changed))
        };
        self.settings_changed.iter().any(covers)
    }

    /// Whether the status or the projections of `object` may need an update.
    pub(super) fn affects_namespace(&self, object: &ConfigNamespace) -> bool {
        if self.is_cluster_wide || self.affects_settings(&object.spec.path) {
            return true;
        }
        let Ok(path) = NamespacePath::parse(&object.spec.path) else {
            return false;
        };
        let mut projections = object.spec.projections.iter();
        let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
        let inherits = object.status.as_ref().is_some_and(|status| status.watch.is_some())
            || projections.any(|projection| projection.effective == Some(true))
            || conditions.any(|condition| condition.type_ == SCHEMA_VALID);
        let mut paths = self.paths.iter();
        paths.any(|(changed, is_inherited)| *changed == path || (inherits && *is_inherited && path.is_below(changed)))
    }
}

/// Whether any of `paths` is `path` itself, an ancestor or a descendant.
fn any_path_overlaps<'a>(mut paths: impl Iterator<Item = &'a NamespacePath>, path: &str) -> bool {
    let path = NamespacePath::parse(path);
    path.is_ok_and(|path| paths.any(|other| *other == path || other.is_below(&path) || path.is_below(other)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn change(action: &str, namespace: &str, request: Option<&str>) -> ChangeView {
        let request = request.map(|id| json!({"id": id, "state": "PendingReview"}));
        let json = json!({"action": action, "namespace": namespace, "key": "limit", "request": request,
            "time": "2026-01-01T00:00:00.000Z"});
        serde_json::from_value(json).expect("a change")
    }

    fn object(path: &str, effective: bool) -> ConfigNamespace {
        let json = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": "n"},
            "spec": {"clusterRef": {"name": "demo"}, "path": path,
                "projections": [{"configMapName": "n", "format": "json", "effective": effective}]}});
        serde_json::from_value(json).expect("a namespace")
    }

    #[test]
    fn value_change_affects_namespace_and_inheritors() {
        let mut changes = ChangeBatch::default();
        assert!(changes.is_empty());
        changes.add(&change("config.published", "/teams", Some("pr-7")));
        for (path, effective, is_affected) in [
            ("/teams", false, true),
            ("/teams/payments", true, true),
            ("/teams/payments", false, false),
            ("/teams-b", true, false),
            ("/", true, false),
        ] {
            let object = object(path, effective);
            assert_eq!(changes.affects_namespace(&object), is_affected, "{path} {effective}");
        }
        let paths = changes.paths_with_changed_value("limit");
        assert!(paths.map(NamespacePath::as_str).eq(["/teams"]));
        assert_eq!(changes.paths_with_changed_value("colour").count(), 0);
        let affected = [Some("pr-7"), Some("pr-8"), None].map(|uid| changes.affects_request(uid));
        assert_eq!(affected, [true, false, false]);
    }

    #[test]
    fn settings_change_affects_all_descendants() {
        let mut changes = ChangeBatch::default();
        changes.add(&change("namespace.updated", "/teams", None));
        assert!(changes.affects_namespace(&object("/teams/payments", false)) && changes.affects_settings("/teams"));
        assert!(!changes.affects_settings("/teams-b") && !changes.affects_settings("/"));
    }

    #[test]
    fn changes_affect_ancestor_and_descendant_requests_not_siblings() {
        let mut changes = ChangeBatch::default();
        changes.add(&change("config.published", "/teams/payments", None));
        assert!(!changes.affects_rules("/teams") && !changes.affects_value("colour", "/teams"));
        changes.add(&change("namespace.deleted", "/teams/payments", None));
        for (path, is_affected) in [("/", true), ("/teams/payments/eu", true), ("/teams/orders", false)] {
            assert_eq!(changes.affects_value("limit", path), is_affected, "{path}");
            assert_eq!(changes.affects_rules(path), is_affected, "{path}");
        }
    }

    #[test]
    fn request_change_affects_only_its_namespace() {
        let mut changes = ChangeBatch::default();
        changes.add(&change("request.submitted", "/teams", None));
        assert!(changes.affects_namespace(&object("/teams", true)));
        assert!(!changes.affects_namespace(&object("/teams/payments", true)));
        assert_eq!(changes.paths_with_changed_value("limit").count(), 0);
        changes.add(&change("cluster.governed", "/", None));
        assert!(changes.affects_namespace(&object("/teams/payments", false)));
    }
}
