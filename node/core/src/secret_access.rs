//! Decides who may read secrets. That is a grant of its own: the roles that change or review values do not include it.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::Role;
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::identity::{ANONYMOUS_REALM, CERTIFICATE_REALM, Identity};
use crate::namespace::{ConfigNamespace, RoleAssignments, iter_lineage, role_chain};
use crate::principal::{Actor, Principal, PrincipalKind};

/// Returns whether a caller gets the secrets in the view of the first namespace of `lineage`: with `secretReader`, or as
/// a machine with `viewer` itself. `person` is `login` after its alias is resolved.
pub fn may_read_secrets<'a>(
    cluster: &ClusterRecord,
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
    login: &Actor,
    person: &Actor,
) -> bool {
    if login.principal.realm == ANONYMOUS_REALM {
        return false;
    }
    let is_machine = || cluster.identity.is_machine(&login.principal, &login.groups);
    role_chain(lineage)
        .any(|it| assigns(it, Role::SecretReader, person) || (assigns(it, Role::Viewer, person) && is_machine()))
}

/// Returns whether `actor` has exactly `role` in the first namespace of `lineage`, by name or group, own or inherited.
pub fn is_granted<'a>(lineage: impl IntoIterator<Item = &'a ConfigNamespace>, actor: &Actor, role: Role) -> bool {
    role_chain(lineage).any(|namespace| assigns(namespace, role, actor))
}

fn assigns(namespace: &ConfigNamespace, role: Role, actor: &Actor) -> bool {
    namespace.assigns_permanently(role, actor) || namespace.temporary_roles_of(actor).any(|grant| grant.role == role)
}

/// Returns whether granting `role` to `subject` can let someone read secrets. Any group may have a machine in it. The
/// operator only reads for projections, which leave secrets out.
pub(crate) fn grants_secrets(cluster: &ClusterRecord, role: Role, subject: &Principal) -> bool {
    let opens_secrets = match role {
        Role::SecretReader => true,
        Role::Viewer => *subject != Principal::operator() && may_be_machine(&cluster.identity, subject),
        Role::Editor | Role::Publisher | Role::Admin => false,
    };
    opens_secrets && cluster.has(Feature::SecretReaders)
}

/// A certificate with a SPIFFE ID is a machine whatever the rules say of its name.
fn may_be_machine(identity: &Identity, subject: &Principal) -> bool {
    subject.kind == PrincipalKind::Group
        || subject.realm == CERTIFICATE_REALM
        || identity.is_machine(subject, &BTreeSet::new())
}

/// Returns whether granting `role` to `subject` opens secrets that it cannot read in the first namespace of `lineage`.
pub(crate) fn is_new_secret_access(
    cluster: &ClusterRecord,
    lineage: &[Arc<ConfigNamespace>],
    role: Role,
    subject: &Principal,
) -> bool {
    let actor = Actor::new(subject.clone());
    let has = |wanted: Role| role_chain(iter_lineage(lineage)).any(|it| it.assigns_permanently(wanted, &actor));
    grants_secrets(cluster, role, subject) && !has(role) && !has(Role::SecretReader)
}

/// Returns whether `roles` open secrets to a subject that cannot read them in the first namespace of `lineage`.
pub fn grants_new_secret_access(
    cluster: &ClusterRecord,
    lineage: &[Arc<ConfigNamespace>],
    roles: &RoleAssignments,
) -> bool {
    let mut roles = roles.iter();
    roles.any(|(role, subjects)| {
        subjects
            .iter()
            .any(|it| is_new_secret_access(cluster, lineage, *role, it))
    })
}
