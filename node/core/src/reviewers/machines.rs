//! Decides all that follows from approver rules for machines: whom they ask, whose approvals meet them, and when a request
//! does not wait for them.
//!
//! `PublishRequest::approvals` leaves out the approvals of machines, so no other count can see them.
//!
//! Such a rule has `machines: true`, and requires the approval of, for example, a linter's `ServiceAccount`. A rule is
//! met when enough machines have approved. It is passed when an urgent request goes ahead without them, which needs the
//! same admins as passing a freeze. A request waits for the rules that are neither met nor passed.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{
    UnmetRule, admins_missing_to_lift_freeze, contributors, is_by_person, resolve_step_authors, resolved_contributors,
};
use crate::identity::{Identity, is_spiffe_subject};
use crate::namespace::{ConfigNamespace, is_authorized, iter_lineage};
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::publish_request::{PublishRequest, RequestState, RequiredRule, Step, StepKind};
use crate::state::StateView;

/// The rules of `request` for which `login` may review it as a machine. There are none for a person.
pub fn rules_for_machine<'a>(
    request: &'a PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    login: &Actor,
) -> Vec<&'a RequiredRule> {
    if rules(request).next().is_none() || identity.check_person(&login.principal, &login.groups).is_ok() {
        return Vec::new();
    }
    let actor = identity.resolve_actor(login);
    rules(request)
        .filter(|required| may_meet(required, lineage, &actor))
        .collect()
}

fn rules(request: &PublishRequest) -> impl Iterator<Item = &RequiredRule> {
    request
        .requirements
        .rules
        .iter()
        .filter(|required| required.rule.machines)
}

/// Returns whether the rule names `actor`, who is a viewer of the request's namespace or of the descendant that sets it.
fn may_meet(required: &RequiredRule, lineage: &[Arc<ConfigNamespace>], actor: &Actor) -> bool {
    let action = required.rule.required_action();
    actor.is_among(&required.rule.subjects)
        && (actor.is_among(&required.reviewers) || is_authorized(iter_lineage(lineage), actor, action))
}

/// Returns who issued the API key `machine`. If another key did, its issuers are included.
pub(crate) fn key_issuers<V: StateView>(view: &V, machine: &Principal) -> Result<BTreeSet<Principal>, V::Error> {
    let mut issuers = BTreeSet::new();
    let mut current = machine.clone();
    while current.kind == PrincipalKind::ApiKey
        && let Some(key) = view.api_key(&current.name)?
        && issuers.insert(key.created_by.clone())
    {
        current.clone_from(&key.created_by);
    }
    Ok(issuers)
}

/// Returns whether `machine` is an API key that cannot approve `request`, because a contributor issued it.
pub fn is_key_of_contributor<V: StateView>(
    view: &V,
    request: &PublishRequest,
    identity: &Identity,
    machine: &Principal,
) -> Result<bool, V::Error> {
    let issuers = key_issuers(view, machine)?;
    Ok(!issuers.is_empty() && find_contributor(request, identity, &issuers).is_some())
}

/// Returns the first of `names` that is a contributor of `request`, or the SPIFFE ID of its requester.
pub(crate) fn find_contributor<'a>(
    request: &PublishRequest,
    identity: &Identity,
    names: &'a BTreeSet<Principal>,
) -> Option<&'a Principal> {
    let mut barred = resolved_contributors(request, identity);
    barred.extend(contributors(request, identity).cloned());
    barred.extend(request.steps.iter().take(1).flat_map(spiffe_ids).cloned());
    names
        .iter()
        .find(|name| barred.contains(*name) || barred.contains(&identity.resolve_person(name)))
}

fn spiffe_ids(step: &Step) -> impl Iterator<Item = &Principal> {
    step.groups.iter().filter(|group| is_spiffe_subject(group))
}

/// Every name of the machine behind `step`. Two logins that share a name are one machine.
pub(crate) fn machine_names(step: &Step, identity: &Identity) -> BTreeSet<Principal> {
    let mut names = resolve_step_authors(identity, step);
    names.extend(step.actor_and_login().chain(spiffe_ids(step)).cloned());
    names
}

/// The approvals of machines, including dismissed ones.
fn approvals(request: &PublishRequest) -> impl Iterator<Item = &Step> {
    request
        .steps
        .iter()
        .filter(|step| step.kind == StepKind::Approved && step.is_by_machine)
}

fn actor_of(step: &Step, identity: &Identity) -> Actor {
    Actor {
        groups: step.groups.clone(),
        ..Actor::new(identity.resolve_person(&step.actor))
    }
}

/// The distinct machines whose approvals count towards `required`, under the current roles and identity settings.
fn approvers(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    required: &RequiredRule,
) -> Vec<Principal> {
    let mut seen = BTreeSet::new();
    let mut counted = Vec::new();
    for step in approvals(request).filter(|step| step.dismissed_at.is_none()) {
        let actor = actor_of(step, identity);
        let names = machine_names(step, identity);
        let is_independent = find_contributor(request, identity, &(&names | &step.key_issuers)).is_none();
        let is_eligible = is_independent && !is_by_person(identity, step) && may_meet(required, lineage, &actor);
        if is_eligible && seen.is_disjoint(&names) {
            counted.push(actor.principal);
            seen.extend(names);
        }
    }
    counted
}

/// Returns whether the approval `step` would add an approver to any rule of `request`.
pub(crate) fn adds_approver(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    step: &Step,
) -> bool {
    let mut approved = request.clone();
    approved.steps.push(step.clone());
    rules(request).any(|required| {
        approvers(&approved, lineage, identity, required) != approvers(request, lineage, identity, required)
    })
}

fn unmet_rules(request: &PublishRequest, lineage: &[Arc<ConfigNamespace>], identity: &Identity) -> Vec<UnmetRule> {
    let counted = rules(request).map(|required| UnmetRule {
        required: required.clone(),
        approvers: approvers(request, lineage, identity, required),
    });
    counted
        .filter(|unmet| unmet.approvers.len() < usize::from(unmet.required.rule.count))
        .collect()
}

/// The unmet rules that `request` waits for.
pub(super) fn awaited_rules(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> Vec<UnmetRule> {
    let mut awaited = unmet_rules(request, lineage, identity);
    awaited.retain(|unmet| !is_passed(request, lineage, identity, &unmet.required));
    if request.is_standby() && request.state == RequestState::Approved {
        // An activation never waits for a machine's approval. So only a dismissed approval makes a rule count again
        // here; a rule that was added later, or a machine that lost its role, does not.
        let may_have_lost_pass = request.options.urgent && request.steps.iter().any(|step| step.dismissed_at.is_some());
        awaited.retain(|unmet| may_have_lost_pass || has_dismissal(request, identity, &unmet.required));
    }
    awaited
}

/// Returns whether the approval of a machine that the rule names was dismissed, and not given again.
fn has_dismissal(request: &PublishRequest, identity: &Identity, required: &RequiredRule) -> bool {
    let stands =
        |machine: &Principal| approvals(request).any(|step| step.actor == *machine && step.dismissed_at.is_none());
    approvals(request).any(|step| actor_of(step, identity).is_among(&required.rule.subjects) && !stands(&step.actor))
}

/// The unmet rules that `request` passes because it is urgent.
pub(crate) fn passed_rules(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
) -> Vec<UnmetRule> {
    let mut passed = unmet_rules(request, lineage, identity);
    passed.retain(|unmet| is_passed(request, lineage, identity, &unmet.required));
    passed
}

fn is_passed(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    required: &RequiredRule,
) -> bool {
    required.is_passed_below || admins_missing_to_pass(request, lineage, identity, required) == Some(0)
}

/// Measures how far `request` is from passing `required` as it would pass a freeze of the rule's namespace. Returns
/// `None` if no admins could make it pass.
pub(super) fn admins_missing_to_pass(
    request: &PublishRequest,
    lineage: &[Arc<ConfigNamespace>],
    identity: &Identity,
    required: &RequiredRule,
) -> Option<usize> {
    if !request.options.urgent || !required.rule.machines {
        return None;
    }
    let owner = lineage
        .iter()
        .position(|namespace| namespace.path == required.namespace);
    let [own, above] = admins_missing_to_lift_freeze(request, lineage.get(owner.unwrap_or(0)..)?, identity);
    // The admins of the request's namespace are admins of an inheriting descendant, and also of its parent.
    Some(if owner.is_some() { own + above } else { own })
}
