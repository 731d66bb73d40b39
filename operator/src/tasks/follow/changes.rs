//! Which objects some changes of a cluster are about.

use std::collections::BTreeSet;

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::watch::{AuditAction, ChangeKind, ChangeView};
use confman_crds::ConfigNamespace;

use crate::runtime::conditions::SCHEMA_VALID;

/// Changes that came together, each place and request once.
#[derive(Clone, Debug, Default)]
pub(super) struct Changes {
    /// Where something happened, and whether others may see it through inheritance.
    places: BTreeSet<(NamespacePath, bool)>,
    /// Ids of requests that have moved.
    requests: BTreeSet<String>,
    /// Keys that have another value, or none any more, with their namespaces.
    values: BTreeSet<(ConfigKey, NamespacePath)>,
    /// Namespaces with new settings, which may freeze their descendants too.
    governed: BTreeSet<NamespacePath>,
    /// Namespaces whose settings or `final` keys have changed, or that are gone.
    rules: BTreeSet<NamespacePath>,
    /// Whether what governs the cluster as a whole has changed: who declares what, among it.
    everywhere: bool,
}

impl Changes {
    /// One more.
    pub(super) fn add(&mut self, change: &ChangeView) {
        self.everywhere |= change.action == AuditAction::ClusterGoverned;
        if matches!(
            change.action,
            AuditAction::NamespaceCreated | AuditAction::NamespaceUpdated
        ) {
            self.governed.insert(change.namespace.clone());
        }
        if matches!(
            change.action,
            AuditAction::NamespaceCreated
                | AuditAction::NamespaceUpdated
                | AuditAction::NamespaceDeleted
                | AuditAction::EntryDescribed
        ) {
            self.rules.insert(change.namespace.clone());
        }
        let is_seen_below = ChangeKind::of(change.action) != ChangeKind::Workflow;
        self.places.insert((change.namespace.clone(), is_seen_below));
        if ChangeKind::of(change.action) == ChangeKind::Values {
            let key = change.key.clone();
            self.values.extend(key.map(|key| (key, change.namespace.clone())));
        }
        self.requests
            .extend(change.request.as_ref().map(|request| request.id.to_string()));
    }

    /// True if there are none.
    pub(super) fn is_empty(&self) -> bool {
        self.places.is_empty()
    }

    /// Whether the request with this UID has moved.
    pub(super) fn moved(&self, uid: Option<&str>) -> bool {
        uid.is_some_and(|uid| self.requests.contains(uid))
    }

    /// The namespaces in which `key` has another value than before: whatever else was asked for there is outdated.
    /// A change set has no `key`, and any key may be one of its own.
    pub(super) fn changed(&self, key: &str) -> impl Iterator<Item = &NamespacePath> {
        let of_key = self
            .values
            .iter()
            .filter(move |(changed, _)| key.is_empty() || changed.as_str() == key);
        of_key.map(|(_, namespace)| namespace)
    }

    /// Whether `key` has another value in `path`, an ancestor or a descendant. That changes what a request for it replaces,
    /// reveals or reaches.
    pub(super) fn alter_value(&self, key: &str, path: &str) -> bool {
        is_related(self.changed(key), path)
    }

    /// Whether `path`, an ancestor or a descendant has other rules. All of them can bind a request for `path`.
    pub(super) fn alter_rules(&self, path: &str) -> bool {
        is_related(self.rules.iter(), path)
    }

    /// Whether `path` or one of its ancestors has new settings.
    fn govern(&self, path: &str) -> bool {
        let covers = |governed: &NamespacePath| {
            NamespacePath::parse(path).is_ok_and(|path| path == *governed || path.is_below(governed))
        };
        self.governed.iter().any(covers)
    }

    /// Whether `object` shows something that has changed.
    pub(super) fn concern(&self, object: &ConfigNamespace) -> bool {
        if self.everywhere || self.govern(&object.spec.path) {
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
        let mut places = self.places.iter();
        places.any(|(place, is_seen_below)| *place == path || (inherits && *is_seen_below && path.is_below(place)))
    }
}

/// Whether one of `places` is `path`, an ancestor or a descendant of it.
fn is_related<'a>(mut places: impl Iterator<Item = &'a NamespacePath>, path: &str) -> bool {
    let path = NamespacePath::parse(path);
    path.is_ok_and(|path| places.any(|place| *place == path || place.is_below(&path) || path.is_below(place)))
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
    fn a_value_concerns_its_namespace_and_those_that_inherit_it() {
        let mut changes = Changes::default();
        assert!(changes.is_empty());
        changes.add(&change("config.published", "/teams", Some("pr-7")));
        for (path, effective, concerned) in [
            ("/teams", false, true),
            ("/teams/payments", true, true),
            ("/teams/payments", false, false),
            ("/teams-b", true, false),
            ("/", true, false),
        ] {
            assert_eq!(
                changes.concern(&object(path, effective)),
                concerned,
                "{path} {effective}"
            );
        }
        assert!(changes.changed("limit").map(NamespacePath::as_str).eq(["/teams"]));
        assert_eq!(changes.changed("colour").count(), 0);
        assert!(changes.moved(Some("pr-7")) && !changes.moved(Some("pr-8")) && !changes.moved(None));
    }

    #[test]
    fn new_settings_concern_all_descendants() {
        let mut changes = Changes::default();
        changes.add(&change("namespace.updated", "/teams", None));
        assert!(changes.concern(&object("/teams/payments", false)) && changes.govern("/teams"));
        assert!(!changes.govern("/teams-b") && !changes.govern("/"));
    }

    #[test]
    fn values_and_rules_concern_requests_above_and_below_but_not_beside() {
        let mut changes = Changes::default();
        changes.add(&change("config.published", "/teams/payments", None));
        assert!(!changes.alter_rules("/teams") && !changes.alter_value("colour", "/teams"));
        changes.add(&change("namespace.deleted", "/teams/payments", None));
        for (path, is_concerned) in [("/", true), ("/teams/payments/eu", true), ("/teams/orders", false)] {
            assert_eq!(changes.alter_value("limit", path), is_concerned, "{path}");
            assert_eq!(changes.alter_rules(path), is_concerned, "{path}");
        }
    }

    #[test]
    fn a_request_concerns_its_own_namespace_only() {
        let mut changes = Changes::default();
        changes.add(&change("request.submitted", "/teams", None));
        assert!(changes.concern(&object("/teams", true)));
        assert!(!changes.concern(&object("/teams/payments", true)));
        assert_eq!(changes.changed("limit").count(), 0);
        changes.add(&change("cluster.governed", "/", None));
        assert!(changes.concern(&object("/teams/payments", false)));
    }
}
