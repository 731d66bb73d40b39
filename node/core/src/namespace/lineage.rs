//! Resolves the settings that apply to a namespace through its ancestors: roles, workflow floor, schemas, retention and
//! channels. A *lineage* is a namespace followed by its existing ancestors, nearest first.

use std::sync::Arc;

use super::OmittedFields;
use super::{Channels, ConfigNamespace, Governance, HistoryRetention, RoleAssignments, Workflow};
use crate::access::{Action, Role, allows};
use crate::ids::{NamespacePath, Timestamp};
use crate::principal::{Actor, Principal};
use crate::review_rules::ApproverRule;

pub fn iter_lineage(lineage: &[Arc<ConfigNamespace>]) -> impl Iterator<Item = &ConfigNamespace> + Clone {
    lineage.iter().map(Arc::as_ref)
}

/// The strongest role of `actor` in the first namespace of `lineage`. Roles accumulate down the tree; `inherit: false`
/// and `inheritRoles: false` block all inherited roles except admin of `/`.
pub fn strongest_role<'a>(lineage: impl IntoIterator<Item = &'a ConfigNamespace>, actor: &Actor) -> Option<Role> {
    strongest_inherited(lineage, |namespace| namespace.own_role(actor))
}

fn strongest_inherited<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
    own_role: impl Fn(&ConfigNamespace) -> Option<Role>,
) -> Option<Role> {
    let mut strongest = None;
    let mut inheritance_ended = false;
    for namespace in lineage {
        let own = own_role(namespace);
        if !inheritance_ended || (namespace.path.is_root() && own == Some(Role::Admin)) {
            strongest = strongest.max(own);
        }
        inheritance_ended |= !namespace.settings.governance.gets_roles_from_above();
    }
    strongest
}

/// When `actor` loses `role` in the first namespace of `lineage`. `None` unless only temporary roles give it.
pub fn role_end<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
    actor: &Actor,
    role: Role,
) -> Option<Timestamp> {
    let mut end = None;
    for namespace in role_chain(lineage) {
        if namespace.assigns_permanently(role, actor) {
            return None;
        }
        let grants = namespace.temporary_roles_of(actor).filter(|grant| grant.role == role);
        end = end.max(grants.map(|grant| grant.until).max());
    }
    end
}

/// Like [`is_authorized`], without temporary roles: for decisions whose effect would outlast them.
pub(crate) fn is_authorized_permanently(lineage: &[Arc<ConfigNamespace>], actor: &Actor, action: Action) -> bool {
    let strongest = strongest_inherited(iter_lineage(lineage), |namespace| namespace.own_permanent_role(actor));
    strongest.is_some_and(|role| allows(role, action))
}

/// When `actor` stops being an admin of the first namespace of `lineage`. `None` unless they are one only temporarily.
pub(crate) fn admin_end(lineage: &[Arc<ConfigNamespace>], actor: &Actor) -> Option<Timestamp> {
    let end = role_end(iter_lineage(lineage), actor, Role::Admin)?;
    (!is_authorized_permanently(lineage, actor, Action::Govern)).then_some(end)
}

/// The lineage whose admins approve for the ancestor at `position`: its own, or that of `/` if `inheritRoles: false` has
/// taken the first namespace of `lineage` away from them. `None` if there is no such ancestor.
pub(crate) fn overseeing_lineage(lineage: &[Arc<ConfigNamespace>], position: usize) -> Option<&[Arc<ConfigNamespace>]> {
    let (below, above) = lineage.split_at_checked(position)?;
    let root = above.last()?;
    let is_theirs = below
        .iter()
        .all(|namespace| namespace.settings.governance.inherit_roles);
    Some(if is_theirs { above } else { std::slice::from_ref(root) })
}

pub fn is_authorized<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
    actor: &Actor,
    action: Action,
) -> bool {
    strongest_role(lineage, actor).is_some_and(|role| allows(role, action))
}

/// Returns whether `role` would newly allow `subject` to perform `action` in the first namespace of `lineage`. The
/// operator's viewer role does not count: it only reads for projections, which leave secrets out.
pub(crate) fn is_new_right(lineage: &[Arc<ConfigNamespace>], role: Role, subject: &Principal, action: Action) -> bool {
    let is_operator = role == Role::Viewer && *subject == Principal::operator();
    !is_operator && allows(role, action) && !is_authorized_permanently(lineage, &Actor::new(subject.clone()), action)
}

/// Returns whether `roles` would newly allow any subject to perform `action` in the first namespace of `lineage`.
pub fn grants_new_right(roles: &RoleAssignments, lineage: &[Arc<ConfigNamespace>], action: Action) -> bool {
    let mut roles = roles.iter();
    roles.any(|(role, subjects)| subjects.iter().any(|it| is_new_right(lineage, *role, it, action)))
}

/// The workflow that applies in the first namespace of `lineage`: the strictest of all, regardless of `inherit`.
pub fn effective_workflow<'a>(lineage: impl IntoIterator<Item = &'a ConfigNamespace>) -> Workflow {
    let (mut strictest, mut nearest_count) = (None::<Workflow>, None);
    for namespace in lineage {
        let Some(own) = namespace.own_workflow() else { continue };
        strictest = Some(strictest.map_or(own, |nearer| nearer.merge_strictest(own)));
        let stated = namespace.settings.governance.workflow;
        if stated.is_some_and(|stated| stated.omitted == OmittedFields::None) {
            nearest_count.get_or_insert(own.min_approvers);
        }
    }
    let mut workflow = strictest.unwrap_or(Workflow::REVIEWED);
    // Where direct writes are allowed, one approver is only a default, which the nearest setting overrides.
    if nearest_count == Some(0) && !workflow.require_approval && workflow.min_approvers == 1 {
        workflow.min_approvers = 0;
    }
    workflow
}

/// The approver rules that apply in the first namespace of `lineage`, regardless of `inherit`, each with the namespace
/// that sets it.
pub fn approver_rules(lineage: &[Arc<ConfigNamespace>]) -> impl Iterator<Item = (&NamespacePath, &ApproverRule)> {
    lineage.iter().flat_map(|namespace| {
        let rules = &namespace.settings.governance.review_rules.approvers;
        rules.iter().map(|rule| (&namespace.path, rule))
    })
}

/// The first namespace of `lineage` and the ancestors that it inherits from, ending with the first that has
/// `inherit: false`.
pub fn inheritance_chain<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
) -> impl Iterator<Item = &'a ConfigNamespace> {
    chain_while(lineage, |governance| governance.inherit)
}

/// The first namespace of `lineage` and the ancestors whose roles apply in it. Root admins have theirs regardless.
pub fn role_chain<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
) -> impl Iterator<Item = &'a ConfigNamespace> {
    chain_while(lineage, Governance::gets_roles_from_above)
}

fn chain_while<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
    inherits: fn(&Governance) -> bool,
) -> impl Iterator<Item = &'a ConfigNamespace> {
    let mut inheritance_ended = false;
    lineage.into_iter().take_while(move |namespace| {
        let reached = !inheritance_ended;
        inheritance_ended |= !inherits(&namespace.settings.governance);
        reached
    })
}

/// The namespaces of `lineage` whose schemas apply to the first one.
pub fn schema_lineage<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
) -> impl Iterator<Item = &'a ConfigNamespace> {
    inheritance_chain(lineage).filter(|namespace| namespace.settings.governance.schema.is_some())
}

/// The nearest retention setting in `lineage`. `None` keeps versions forever.
pub(crate) fn effective_retention<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
) -> Option<HistoryRetention> {
    lineage
        .into_iter()
        .find_map(|namespace| namespace.settings.governance.history_retention)
}

/// The channels open in the first namespace of `lineage`: the configured ones, or else only the one that manages it.
pub fn effective_channels<'a>(lineage: impl IntoIterator<Item = &'a ConfigNamespace> + Clone) -> Channels {
    let configured = effective_workflow(lineage.clone()).channels;
    configured.unwrap_or_else(|| {
        let managed = lineage
            .into_iter()
            .next()
            .is_some_and(ConfigNamespace::defaults_to_kubernetes);
        Channels {
            kubernetes: managed,
            http: !managed,
        }
    })
}
