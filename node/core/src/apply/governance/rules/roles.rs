//! Checks root admins and approver rules, and finds the changes of roles that need approval.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use crate::access::Role;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, invalid_field};
use crate::apply::refusal::Refusal;
use crate::cluster::{ClusterGovernance, ClusterRecord};
use crate::cluster_version::Feature;
use crate::identity::Identity;
use crate::ids::Timestamp;
use crate::loosening::Loosening;
use crate::namespace::{Governance, RoleAssignments, TemporaryRole, join_roles};
use crate::obstacles::{MIN_ROOT_ADMINS, People, can_be_met};
use crate::ownership;
use crate::principal::{Principal, PrincipalKind};
use crate::secret_access::grants_secrets;
use crate::setting_name::explain_unsupported_pattern;
use crate::state::StateView;
use crate::stored_text::{self, StoredText};

/// Describes each subject that gains a role or secrets, strongest role first. Empty if roles only shrink.
pub(super) fn role_loosenings(
    cluster: &ClusterRecord,
    before: &RoleAssignments,
    after: &RoleAssignments,
) -> Vec<StoredText> {
    let strongest = strongest_role_by_subject(before);
    let gains = |(subject, role): &(&Principal, Role)| strongest.get(subject).is_none_or(|previous| previous < role);
    let mut wider: Vec<_> = strongest_role_by_subject(after).into_iter().filter(gains).collect();

    // A weaker role than the subject has can still open secrets.
    for (role, subjects) in after {
        for subject in subjects {
            let had_secrets = is_listed(before, *role, subject) || is_listed(before, Role::SecretReader, subject);
            if !had_secrets && grants_secrets(cluster, *role, subject) && !wider.contains(&(subject, *role)) {
                wider.push((subject, *role));
            }
        }
    }

    wider.sort_by_key(|(_, role)| Reverse(*role));
    let lines = wider
        .into_iter()
        .map(|(subject, role)| stored_text::role_granted(subject, role));
    lines.collect()
}

/// Describes each temporary role in `after` that gives more, or for longer, than `before` did. One that has ended by `now`
/// gives nothing.
pub(super) fn temporary_role_loosenings(
    cluster: &ClusterRecord,
    before: &Governance,
    after: &BTreeSet<TemporaryRole>,
    now: Timestamp,
) -> Vec<StoredText> {
    let gives_more = |grant: &&TemporaryRole| {
        let lasting = before.temporary_roles.iter().filter(|old| old.until >= grant.until);
        let kept = join_roles(&before.roles, lasting);
        let given = join_roles(&RoleAssignments::new(), [*grant]);
        !grant.has_ended(now) && !role_loosenings(cluster, &kept, &given).is_empty()
    };
    let wider = after.difference(&before.temporary_roles).filter(gives_more);
    let lines = wider.map(|grant| stored_text::role_granted_until(&grant.subject, grant.role, grant.until));
    lines.collect()
}

pub(crate) fn is_listed(roles: &RoleAssignments, role: Role, subject: &Principal) -> bool {
    roles.get(&role).is_some_and(|subjects| subjects.contains(subject))
}

pub(crate) fn strongest_role_by_subject(roles: &RoleAssignments) -> BTreeMap<&Principal, Role> {
    let mut strongest = BTreeMap::new();
    // Roles iterate weakest first, so the strongest one overwrites the others.
    for (role, subjects) in roles {
        strongest.extend(subjects.iter().map(|subject| (subject, *role)));
    }
    strongest
}

/// Leaving a single person as root admin needs approval, since that person could then decide nothing on `/`.
pub(crate) fn root_admins_loosening(
    cluster: &ClusterRecord,
    before: &BTreeSet<Principal>,
    after: &BTreeSet<Principal>,
) -> Option<Loosening> {
    let [before, after] = [before, after].map(|admins| People::at_version_of(cluster).count(admins));
    (cluster.has(Feature::ComposableSettings) && after < before.min(MIN_ROOT_ADMINS))
        .then(|| Loosening::new(stored_text::too_few_root_admins_remain()))
}

/// Rejects an approver rule that the first namespace of `lineage` has and did not have `before`, if it has a pattern that
/// would silently match nothing, or if nobody can meet it there or in any descendant.
pub(crate) fn check_new_approver_rules<V: StateView>(
    context: &Context<'_, V>,
    before: Option<&Governance>,
    lineage: &Lineage,
) -> ApplyResult<(), V> {
    let cluster = context.cluster()?;
    let Some(own) = lineage.first().filter(|_| cluster.has(Feature::CurrentRules)) else {
        return Ok(());
    };

    let stored = before.map_or(&[][..], |before| &before.review_rules.approvers);
    let rules = own.settings.governance.review_rules.approvers.iter().enumerate();
    for (index, rule) in rules.filter(|(_, rule)| !stored.contains(rule)) {
        let is_new = |pattern: &&String| stored.iter().all(|old| !old.keys.contains(pattern));
        if let Some(cause) = rule
            .keys
            .iter()
            .filter(is_new)
            .find_map(|it| explain_unsupported_pattern(it))
        {
            Err(invalid_field(&format!("workflow.approvers[{index}].keys"), cause))?;
        }

        // A rule that nobody can meet here is still valid if the roles of a descendant can meet it.
        if can_be_met(rule, lineage, People::at_version_of(cluster)) {
            continue;
        }
        let mut is_met_below = false;
        for descendant in context.view.namespaces_below(&own.path).map_err(ApplyError::Storage)? {
            let mut below = context.lineage(&descendant.path)?;
            below.retain(|it| it.path.is_below(&own.path));
            is_met_below |= can_be_met(rule, &[&below, lineage].concat(), People::at_version_of(cluster));
        }

        if !is_met_below {
            let who = if rule.machines { "machines" } else { "people" };
            let role = rule.required_action().minimum_role();
            let detail = format!(
                "nobody can give {rule}: too few of them are {who} with the role {role} in {}; correct the \
                 subjects, or grant the role",
                own.path
            );
            Err(invalid_field(&format!("workflow.approvers[{index}].subjects"), detail))?;
        }
    }
    Ok(())
}

/// Checks the number of root admins, and that at least one of them could approve a change.
pub(crate) fn check_root_admins<'a>(
    field: &str,
    admins: impl IntoIterator<Item = &'a Principal>,
    identity: &Identity,
) -> Result<(), Refusal> {
    let admins: Vec<_> = admins.into_iter().collect();
    let given = admins.len();
    let limit = ClusterGovernance::MAX_ROOT_ADMINS;
    if !(1..=limit).contains(&given) {
        return Err(Refusal::invalid_field(
            field,
            stored_text::root_admin_count(given, limit),
        ));
    }
    if let Some(conflict) = ownership::find_conflict(&admins, identity) {
        return Err(Refusal::invalid_field(field, conflict));
    }
    if !has_person(admins.iter().copied(), identity) {
        let detail = "only machines given, which cannot approve: add a person or a group of people";
        let reason = identity.preset.and_then(|_| identity.explain_non_person(admins));
        let reason = reason.map_or_default(|reason| format!(". {reason}"));
        Err(invalid_field(field, format!("{detail}{reason}")))?;
    }
    Ok(())
}

/// Returns whether any of `admins` may be a person. Groups count, since their members are not known here.
pub(crate) fn has_person<'a>(admins: impl IntoIterator<Item = &'a Principal>, identity: &Identity) -> bool {
    let mut admins = admins.into_iter();
    admins.any(|admin| {
        (admin.kind == PrincipalKind::Group && identity.may_have_people(admin)) || identity.may_be_human(admin)
    })
}
