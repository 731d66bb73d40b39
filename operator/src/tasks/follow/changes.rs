//! Accumulates events from a cluster's change stream, and decides which Kubernetes objects they affect.

use std::collections::BTreeSet;

use confman_api::ids::{ConfigKey, NamespacePath, RequestId};
use confman_api::internal::RequestState;
use confman_api::principal::Principal;
use confman_api::setting_name::to_stored;
use confman_api::watch::{AuditAction, ChangeKind, ChangeView};
use confman_crds::ConfigNamespace;

use crate::reason::Reason;
use crate::runtime::conditions::SCHEMA_VALID;

/// A deduplicated batch of changes from one cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct ChangeBatch {
    /// Paths of the namespaces with a change other than their creation.
    paths: BTreeSet<String>,
    /// Paths of the new namespaces.
    created: BTreeSet<String>,
    /// Namespaces with new values.
    published: BTreeSet<NamespacePath>,
    /// Namespaces with any other change that descendants can inherit.
    governance_changed: BTreeSet<NamespacePath>,
    /// IDs of the publish requests that changed.
    requests: BTreeSet<String>,
    /// Keys whose value was changed or deleted, with their namespaces.
    values: BTreeSet<(ConfigKey, NamespacePath)>,
    /// Namespaces with new settings, which may also freeze their descendants.
    settings_changed: BTreeSet<NamespacePath>,
    /// Namespaces that were created or deleted, or whose settings or `final` keys changed.
    rules_changed: BTreeSet<NamespacePath>,
    /// Whether something changed that a request for any path can depend on: who is who, or a shared schema.
    is_shared_changed: bool,
    /// Whether cluster-wide governance changed, including who may declare which namespace.
    is_cluster_wide: bool,
}

/// How a batch of changes concerns a `ConfigNamespace`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Impact {
    /// Its own namespace changed.
    Own,
    /// Its own namespace was created, usually by its own reconcile, and has not changed since.
    Created,
    /// The governance of an ancestor or of the cluster changed, or that of a descendant that may block its deploys.
    InheritedGovernance,
    /// Only values that it inherits changed.
    InheritedValues,
}

impl ChangeBatch {
    pub(super) fn add(&mut self, change: &ChangeView) {
        // An action of a newer node may have changed anything.
        self.is_cluster_wide |= matches!(change.action, AuditAction::ClusterGoverned | AuditAction::Unknown);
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
        self.is_shared_changed |= matches!(change.action, AuditAction::IdentityUpdated | AuditAction::SchemaStored);
        let path = change.namespace.as_str().to_owned();
        if change.action == AuditAction::NamespaceCreated {
            self.created.insert(path);
        } else {
            self.paths.insert(path);
        }
        match ChangeKind::from_action(change.action) {
            ChangeKind::Values => {
                self.published.insert(change.namespace.clone());
                let key = change.key.clone();
                self.values.extend(key.map(|key| (key, change.namespace.clone())));
            }
            ChangeKind::Governance => drop(self.governance_changed.insert(change.namespace.clone())),
            ChangeKind::Workflow => {}
        }
        self.requests
            .extend(change.request.as_ref().map(|request| request.id.to_string()));
    }

    /// Adds a change that concerns no other namespace and no request.
    pub(super) fn add_description(&mut self, change: &ChangeView) {
        self.paths.insert(change.namespace.as_str().to_owned());
    }

    /// Whether the nodes might now accept what they have refused for `path`. A missing role comes only with new rules. Other
    /// refusals also depend on the namespace's drafts and requests, and on the values above and below it.
    pub(super) fn may_clear(&self, refusal: &Reason, path: &str) -> bool {
        let has_new_rules = self.is_cluster_wide || self.is_shared_changed || self.affects_rules(path);
        let has_new_content = self.paths.contains(path) || any_path_overlaps(self.published.iter(), path);
        has_new_rules || (has_new_content && *refusal != Reason::Forbidden)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.paths.is_empty() && self.created.is_empty()
    }

    pub(super) fn affects_request(&self, uid: Option<&str>) -> bool {
        uid.is_some_and(|uid| self.requests.contains(uid))
    }

    /// Returns the namespaces in which the value of `key` changed, which makes open requests for it outdated. An empty
    /// `key`, as in a change set, matches every key.
    pub(super) fn paths_with_changed_value(&self, key: &str) -> impl Iterator<Item = &NamespacePath> {
        let key = to_stored(key);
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

    /// Returns why the status or the projections of `object` may need an update, if they do.
    pub(super) fn impact_on(&self, object: &ConfigNamespace) -> Option<Impact> {
        let path = &object.spec.path;
        let has_ancestor = |paths: &BTreeSet<NamespacePath>| paths.iter().any(|changed| is_below(path, changed));
        let inherits = inherits_values(object);
        let accepts_deploys = object.spec.projections.iter().any(|it| it.accept_deploys == Some(true));
        if self.paths.contains(path) {
            Some(Impact::Own)
        } else if self.created.contains(path) {
            Some(Impact::Created)
        } else if self.is_cluster_wide
            || has_ancestor(&self.settings_changed)
            || (inherits && has_ancestor(&self.governance_changed))
            || (accepts_deploys && self.affects_rules(path))
        {
            Some(Impact::InheritedGovernance)
        } else {
            (inherits && has_ancestor(&self.published)).then_some(Impact::InheritedValues)
        }
    }
}

/// Whether the request was opened over HTTP. Such requests have IDs of the form `pr-…`; requests from Kubernetes use
/// their object's UID.
pub(super) fn is_http_request(id: &RequestId) -> bool {
    id.as_str().starts_with("pr-")
}

/// The nodes report on an erasure by commenting on its request. The stream lacks the text, so a few other comments match.
pub(super) fn may_report_erasure(change: &ChangeView) -> bool {
    change.action == AuditAction::RequestCommented
        && change.key.is_none()
        && change.actor == Some(Principal::nodes())
        && change
            .request
            .as_ref()
            .is_some_and(|request| request.state == RequestState::Published && is_http_request(&request.id))
}

/// Whether the projections, the watch or the status of `object` depend on the values of its ancestors.
pub(super) fn inherits_values(object: &ConfigNamespace) -> bool {
    let accepted = object.status.iter().flat_map(|status| &status.projections);
    let mut projections = object.spec.projections.iter().chain(accepted);
    let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
    object
        .status
        .as_ref()
        .is_some_and(|status| status.watch.is_some() || status.rollout.is_some())
        || projections.any(|projection| object.is_effective(projection))
        || conditions.any(|condition| condition.type_ == SCHEMA_VALID)
}

/// Whether `path` is a descendant of `ancestor`. Checks the prefix first, to avoid parsing most paths.
pub(super) fn is_below(path: &str, ancestor: &NamespacePath) -> bool {
    path.starts_with(ancestor.as_str()) && NamespacePath::parse(path).is_ok_and(|path| path.is_below(ancestor))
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
            assert_eq!(changes.impact_on(&object).is_some(), is_affected, "{path} {effective}");
        }
        let paths = changes.paths_with_changed_value("limit");
        assert!(paths.map(NamespacePath::as_str).eq(["/teams"]));
        assert_eq!(changes.paths_with_changed_value("colour").count(), 0);
        let affected = [Some("pr-7"), Some("pr-8"), None].map(|uid| changes.affects_request(uid));
        assert_eq!(affected, [true, false, false]);
    }

    #[test]
    fn creation_does_not_hide_another_change() {
        let mut changes = ChangeBatch::default();
        changes.add(&change("namespace.created", "/teams", None));
        assert!(!changes.is_empty());
        let impacts = ["/teams", "/teams/payments"].map(|path| changes.impact_on(&object(path, false)));
        assert_eq!(impacts, [Some(Impact::Created), Some(Impact::InheritedGovernance)]);
        changes.add(&change("config.published", "/teams", None));
        assert_eq!(changes.impact_on(&object("/teams", false)), Some(Impact::Own));
    }

    #[test]
    fn settings_change_affects_all_descendants() {
        let mut changes = ChangeBatch::default();
        changes.add(&change("namespace.updated", "/teams", None));
        let impacts =
            ["/teams", "/teams/payments", "/teams-b", "/"].map(|path| changes.impact_on(&object(path, false)));
        assert_eq!(
            impacts,
            [Some(Impact::Own), Some(Impact::InheritedGovernance), None, None]
        );
    }

    #[test]
    fn new_child_affects_only_a_parent_that_accepts_deploys() {
        let (mut changes, mut parent) = (ChangeBatch::default(), object("/shop", false));
        changes.add(&change("namespace.created", "/shop/api", None));
        assert_eq!(changes.impact_on(&parent), None);
        parent.spec.projections[0].accept_deploys = Some(true);
        assert_eq!(changes.impact_on(&parent), Some(Impact::InheritedGovernance));
    }

    #[test]
    fn accepted_projection_inherits_while_spec_is_rejected() {
        let (mut changes, mut edited) = (ChangeBatch::default(), object("/teams/payments", true));
        changes.add(&change("config.published", "/teams", None));
        edited.status.get_or_insert_default().projections = std::mem::take(&mut edited.spec.projections);
        assert_eq!(changes.impact_on(&edited), Some(Impact::InheritedValues));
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
        assert!(changes.impact_on(&object("/teams", true)).is_some());
        assert!(changes.impact_on(&object("/teams/payments", true)).is_none());
        assert_eq!(changes.paths_with_changed_value("limit").count(), 0);
        changes.add(&change("cluster.governed", "/", None));
        assert!(changes.impact_on(&object("/teams/payments", false)).is_some());
    }

    #[test]
    fn inherited_value_may_clear_a_violation_but_grants_no_role() {
        let mut changes = ChangeBatch::default();
        changes.add(&change("config.published", "/teams", None));
        assert!(changes.may_clear(&Reason::ValidationFailed, "/teams/payments"));
        assert!(!changes.may_clear(&Reason::ValidationFailed, "/apps"));
        assert!(!changes.may_clear(&Reason::Forbidden, "/teams/payments"));
    }
}
