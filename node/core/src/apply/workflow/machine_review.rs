//! Prepares the review of a machine that an approver rule asks, and records that a request went ahead without one.
//! `reviewers::machines` decides what counts.
//!
//! An approver rule can ask for machines, such as the `ServiceAccount` of a CI job. As with people, a machine cannot
//! approve a request to which it has contributed. Nor can an API key that a contributor issued. A *namesake* is a name
//! that differs only in spelling, and counts as the same reviewer from cluster version 9 on.

use std::collections::BTreeSet;

use crate::access::Action;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, granting_groups};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::steps::new_step;
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::reviewers::{Namesake, find_namesake};
use crate::stored_text;

use crate::identity::{Identity, is_spiffe_subject};
use crate::ids::NamespacePath;
use crate::outcome::Rejection;
use crate::principal::{Actor, Principal, PrincipalKind};
use crate::publish_request::{PublishRequest, Step, StepKind};
use crate::reviewers::machines::{
    adds_approver, find_contributor, key_issuers, machine_names, passed_rules, rules_for_machine,
};
use crate::stamp::ReviewStatement;
use crate::state::StateView;

pub(super) struct MachineReview {
    /// The machine's approval, without its comment.
    pub(super) approval: Step,
    /// Whether an earlier approval already counts wherever this one would.
    pub(super) is_duplicate: bool,
    /// Why the machine may not approve.
    pub(super) conflict: Option<Rejection>,
}

impl MachineReview {
    /// Returns `None` unless a current rule for machines asks `caller` to review `request`.
    pub(super) fn load<V: StateView>(
        context: &Context<'_, V>,
        request: &PublishRequest,
        lineage: &Lineage,
        caller: &Caller,
    ) -> ApplyResult<Option<Self>, V> {
        let identity = &context.cluster()?.identity;
        let request = request
            .with_current_rules(context.view, lineage)
            .map_err(ApplyError::Storage)?;
        // `caller.actor` has its aliases resolved, so restore the name with which the machine logged in.
        let login = Actor {
            principal: caller.login.clone(),
            ..caller.actor.clone()
        };
        let rules = rules_for_machine(&request, lineage, identity, &login);
        if rules.is_empty() {
            return Ok(None);
        }

        // Approvals are counted again later, when only this step is known. So it keeps the groups that give the machine
        // its role, mark it as a machine, or make it a subject of a rule.
        let mut groups = granting_groups(&caller.actor, Action::ReadPublished, lineage);
        groups.extend(login.groups.iter().filter(|group| is_spiffe_subject(group)).cloned());
        for required in rules {
            groups.extend(&login.groups & &required.rule.subjects);
            groups.extend(&login.groups & &required.reviewers);
        }
        let approval = Step {
            login: (caller.login != *caller.principal()).then(|| caller.login.clone()),
            groups,
            is_by_machine: true,
            key_issuers: key_issuers(context.view, &caller.login).map_err(ApplyError::Storage)?,
            ..new_step(context, StepKind::Approved, caller.principal(), None)
        };

        let has_namesakes = context.has(Feature::Namesakes);
        let conflict = find_conflict(&request, identity, &approval, has_namesakes);
        let earlier = request
            .steps
            .iter()
            .filter(|step| step.is_by_machine && step.dismissed_at.is_none());
        let is_respelt = has_namesakes
            && identity
                .find_namesake(&caller.login, earlier.map(|it| &it.actor))
                .is_some();
        // A duplicate succeeds without any change, so an approval with a conflict must not count as one.
        let is_duplicate = conflict.is_none() && (is_respelt || !adds_approver(&request, lineage, identity, &approval));

        Ok(Some(Self {
            approval,
            is_duplicate,
            conflict,
        }))
    }
}

/// Returns the rejection if the machine, or whoever issued its API key, has contributed to `request`.
fn find_conflict(
    request: &PublishRequest,
    identity: &Identity,
    approval: &Step,
    has_namesakes: bool,
) -> Option<Rejection> {
    let is_respelt = |name: &&Principal| {
        has_namesakes && matches!(find_namesake(request, identity, name), Some(Namesake::Contributor(_)))
    };
    let find_among = |names: &BTreeSet<Principal>| {
        let exact = find_contributor(request, identity, names);
        exact.or_else(|| names.iter().find(is_respelt)).cloned()
    };
    if let Some(principal) = find_among(&machine_names(approval, identity)) {
        return Some(Rejection::SelfApproval { principal });
    }
    let issuer = find_among(&approval.key_issuers)?;
    Some(Rejection::KeyNotAccepted {
        principal: approval.actor.clone(),
        detail: format!(
            "{issuer} issued it and contributed to this change; name a ServiceAccount in the rule, or a key that \
             someone else issued"
        ),
    })
}

/// Returns the namespace that the scope of the reviewer's API key must cover. That is the request's own, unless the key
/// belongs to a descendant whose rule asks it.
pub(super) fn reviewed_namespace<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    login: &Actor,
) -> ApplyResult<NamespacePath, V> {
    if login.principal.kind == PrincipalKind::ApiKey
        && let Some(key) = context
            .view
            .api_key(&login.principal.name)
            .map_err(ApplyError::Storage)?
        && !key.scope.covers(&request.namespace)
    {
        let lineage = context.existing_lineage(&request.namespace)?;
        let current = request
            .with_current_rules(context.view, &lineage)
            .map_err(ApplyError::Storage)?;
        let rules = rules_for_machine(&current, &lineage, &context.cluster()?.identity, login);
        if let Some(required) = rules.iter().find(|required| key.scope.covers(&required.namespace)) {
            return Ok(required.namespace.clone());
        }
    }
    Ok(request.namespace.clone())
}

/// Records each rule for machines that the urgent `request` passes without meeting it.
pub(super) fn record_passed_rules(
    journal: &mut Journal,
    request: &PublishRequest,
    lineage: &Lineage,
    identity: &Identity,
) {
    for passed in passed_rules(request, lineage, identity) {
        let note = stored_text::passed_without(&passed.required.rule).truncated(ReviewStatement::MAX_COMMENT_BYTES);
        let event = AuditEventBuilder::new(AuditAction::RequestCommented, &Principal::nodes(), &request.namespace);
        journal.record_event(event.for_request(request).comment(note));
    }
}
