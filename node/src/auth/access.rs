//! Role and scope checks against the store's in-memory namespaces.
//!
//! A scope restricts a credential further than its roles do: an API key can be limited to a subtree, or to reads.
//! `caller.login` is the identity in the credential, and `caller.person` the same after aliases are resolved.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::access::{Action, Role, allows};
use confman_core::cluster::ClusterRecord;
use confman_core::ids::NamespacePath;
use confman_core::namespace::ConfigNamespace;
use confman_core::publish_request::PublishRequest;
use confman_core::reviewers::{floor_to_approve, is_asked_from_below, rules_for_machine};
pub(crate) use confman_core::snapshot::iter_ancestry;
pub(crate) use confman_core::snapshot::{inheritance_layers, lineage};
use confman_core::state::StateView as _;
use confman_store::SnapshotView;
use confman_views::permissions::Permissions;

use super::caller::AuthenticatedCaller;
use super::notes::note_denial;

/// All config namespaces, by path.
pub type Namespaces = BTreeMap<NamespacePath, Arc<ConfigNamespace>>;

impl Permissions for AuthenticatedCaller {
    fn is_allowed(&self, namespaces: &Namespaces, action: Action, path: &NamespacePath) -> bool {
        is_allowed(namespaces, self, action, path)
    }

    fn may_read_request(&self, view: &SnapshotView<'_>, request: &PublishRequest) -> bool {
        may_read_request(view, self, request)
    }
}

/// Returns `true` if both the caller's role at `path` (own or inherited) and their credential's scope allow `action`.
///
/// Root admins have every role everywhere. A path that is not a namespace uses its nearest existing ancestor.
pub fn is_allowed(namespaces: &Namespaces, caller: &AuthenticatedCaller, action: Action, path: &NamespacePath) -> bool {
    let in_scope = !caller.scope.read_only || is_read_only(action);
    let allowed = in_scope && strongest_role(namespaces, caller, path).is_some_and(|role| allows(role, action));
    if !allowed {
        // The refusal may be answered as a 404, so leave a note for the access log.
        note_denial(path);
    }
    allowed
}

/// Returns `true` if the caller gets the secrets in the view of `path`, within their credential's scope.
pub(crate) fn may_read_secrets(
    cluster: &ClusterRecord,
    namespaces: &Namespaces,
    caller: &AuthenticatedCaller,
    path: &NamespacePath,
) -> bool {
    let lineage = iter_ancestry(namespaces, path);
    caller.scope.covers(path)
        && confman_core::secret_access::may_read_secrets(cluster, lineage, &caller.login, &caller.person)
}

/// Returns `true` if the caller may read `request`: with a role in its namespace, or because it asks for their
/// approval.
///
/// A request can ask four kinds of callers who have no role there: someone whom it would make a root admin, an approver
/// whom a descendant's rule names, an admin of the floor, and a machine that a descendant's rule names. The floor is
/// the highest ancestor that requires approval. Its admin must approve a request that lets deploys change more keys.
pub(crate) fn may_read_request(
    view: &SnapshotView<'_>,
    caller: &AuthenticatedCaller,
    request: &PublishRequest,
) -> bool {
    let namespaces = view.namespaces();
    let may_review_in = |path: &NamespacePath| is_allowed(namespaces, caller, Action::Review, path);
    let may_read = |path: &NamespacePath| is_allowed(namespaces, caller, Action::ReadPublished, path);
    // Someone whom the request would make a root admin may read it only while it is open.
    let is_new_admin = caller.person.is_among(&request.requirements.new_root_admins);
    if may_read(&request.namespace)
        || (is_new_admin && !request.state.is_final() && caller.scope.covers(&request.namespace))
    {
        return true;
    }
    let current = with_rules_naming(view, caller, request);
    // A descendant's rule names the caller, who must also be a reviewer in that descendant.
    if is_asked_from_below(&current, &caller.person, may_review_in) {
        return true;
    }
    // Without the identity settings, a machine cannot be recognized. Access is then denied.
    let Ok(Some(cluster)) = view.cluster() else {
        return false;
    };
    let lineage = lineage(namespaces, &request.namespace);
    let floor = floor_to_approve(request, &lineage).and_then(<[_]>::first);
    if floor.is_some_and(|ancestor| is_allowed(namespaces, caller, Action::Govern, &ancestor.path)) {
        return true;
    }
    // This is empty for a person. A machine must be able to read the descendant whose rule names it.
    let rules = rules_for_machine(&current, &lineage, &cluster.identity, &caller.login);
    rules
        .iter()
        .any(|required| required.namespace.is_below(&request.namespace) && may_read(&required.namespace))
}

/// Returns `request` with today's approver rules if a descendant's rule or one for machines names the caller, since that
/// rule may be newer than the request. If they cannot be read, the stored ones apply.
pub(crate) fn with_rules_naming<'r>(
    view: &SnapshotView<'_>,
    caller: &AuthenticatedCaller,
    request: &'r PublishRequest,
) -> Cow<'r, PublishRequest> {
    let names_caller = |namespace: &Arc<ConfigNamespace>| {
        let mut rules = namespace.settings.governance.review_rules.approvers.iter();
        let path = &namespace.path;
        let is_in_lineage = || *path == request.namespace || request.namespace.is_below(path);
        rules.any(|rule| {
            caller.person.is_among(&rule.subjects)
                && (path.is_below(&request.namespace) || (rule.machines && is_in_lineage()))
        })
    };
    let naming = view.namespaces_with_rules_naming(&caller.person);
    let mut naming = naming.filter_map(|path| view.namespaces().get(path));
    let is_named = !request.state.is_final() && naming.any(names_caller);
    let current = is_named.then(|| request.with_current_rules(view, &lineage(view.namespaces(), &request.namespace)));
    current.and_then(Result::ok).map_or(Cow::Borrowed(request), Cow::Owned)
}

/// Returns the caller's strongest own or inherited role at `path`, or `None` if they have no role there or `path` is
/// outside their credential's scope.
pub(crate) fn strongest_role(
    namespaces: &Namespaces,
    caller: &AuthenticatedCaller,
    path: &NamespacePath,
) -> Option<Role> {
    if !caller.scope.covers(path) {
        return None;
    }
    confman_core::namespace::strongest_role(iter_ancestry(namespaces, path), &caller.person)
}

fn is_read_only(action: Action) -> bool {
    match action {
        Action::ReadPublished | Action::ReadDrafts => true,
        Action::EditDraft
        | Action::Submit
        | Action::Review
        | Action::Publish
        | Action::Rollback
        | Action::Govern
        | Action::DeleteNamespace => false,
    }
}

#[cfg(test)]
mod tests {
    use confman_core::api_key::KeyScope;
    use confman_core::namespace::Governance;
    use confman_core::principal::{Actor, Principal};
    use confman_testing::builders;

    use super::*;

    fn namespace(path: &str, inherit: bool, role: Role, subject: &str) -> ConfigNamespace {
        let governance = Governance {
            inherit,
            ..builders::governance(&[(role, &[subject])])
        };
        builders::stored_namespace(builders::path(path), governance)
    }

    fn namespaces(list: Vec<ConfigNamespace>) -> Namespaces {
        list.into_iter()
            .map(|namespace| (namespace.path.clone(), Arc::new(namespace)))
            .collect()
    }

    fn role_at(namespaces: &Namespaces, subject: &str, path: &str) -> Option<Role> {
        let actor = Actor::new(Principal::parse(subject).expect("a valid subject"));
        strongest_role(
            namespaces,
            &AuthenticatedCaller::unrestricted(actor),
            &builders::path(path),
        )
    }

    #[test]
    fn roles_are_inherited_unless_inheritance_is_disabled() {
        let all = namespaces(vec![
            namespace("/", true, Role::Admin, "user:root"),
            namespace("/teams", true, Role::Publisher, "key:bot"),
            namespace("/teams/open", true, Role::Viewer, "key:bot"),
            namespace("/teams/closed", false, Role::Viewer, "key:reader"),
        ]);
        for (subject, path, expected) in [
            ("key:bot", "/teams/open", Some(Role::Publisher)),
            ("key:bot", "/teams/open/new", Some(Role::Publisher)),
            ("key:bot", "/teams/closed", None),
            ("key:reader", "/teams/closed", Some(Role::Viewer)),
            ("key:reader", "/teams", None),
            // Root admins keep their role despite `inherit: false`.
            ("user:root", "/teams/closed", Some(Role::Admin)),
            ("key:nobody", "/", None),
        ] {
            assert_eq!(role_at(&all, subject, path), expected, "{subject} at {path}");
        }
    }

    #[test]
    fn key_scope_narrows_but_never_widens_roles() {
        let all = namespaces(vec![
            namespace("/", true, Role::Admin, "key:bot"),
            namespace("/teams", true, Role::Viewer, "key:other"),
        ]);
        let scoped = |name: &str, read_only| AuthenticatedCaller {
            scope: KeyScope {
                namespace: Some(builders::path("/teams")),
                read_only,
            },
            ..AuthenticatedCaller::unrestricted(Actor::new(Principal::api_key(name)))
        };
        let (bot, reader, other) = (scoped("bot", false), scoped("bot", true), scoped("other", false));
        let allowed = |caller, action, path: &str| is_allowed(&all, caller, action, &builders::path(path));
        assert!(allowed(&bot, Action::Publish, "/teams/a"));
        assert!(!allowed(&bot, Action::ReadPublished, "/"), "out of scope");
        assert!(allowed(&reader, Action::ReadDrafts, "/teams"));
        assert!(!allowed(&reader, Action::EditDraft, "/teams"), "read-only key");
        assert!(!allowed(&other, Action::EditDraft, "/teams"), "only a viewer");
    }

    #[test]
    fn nobody_has_roles_before_bootstrap() {
        assert_eq!(role_at(&Namespaces::new(), "user:root", "/"), None);
    }
}
