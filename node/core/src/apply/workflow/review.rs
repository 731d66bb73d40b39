//! Loads a review together with its request, and checks that the reviewer may approve, reject, publish or undo it.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::Action;
use crate::apply::caller::{Caller, can_channel_manage, check_channel};
use crate::apply::context::invalid_field;
use crate::apply::context::{
    ApplyError, ApplyResult, Context, authorize, check_digest_matches, check_length, check_stamp_field,
    granting_groups, invalid_stamp,
};
use crate::apply::governance::identity::check_remains_person;
use crate::apply::steps::new_step;
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::identity::Identity;
use crate::namespace::{Channel, ConfigNamespace, effective_channels, is_authorized, iter_lineage};
use crate::outcome::Rejection;
use crate::principal::{Actor, Principal};
use crate::proposal::{AuthenticatedReview, Review as ProposedReview, ReviewRequest};
use crate::publish_request::{Decision, PublishRequest, RequestState, Step as RequestStep, StepKind, Subject};
use crate::reviewers::{
    Namesake, can_review, check_distinguishable, find_contributor_name, find_namesake, floor_to_approve, has_approved,
    is_asked_from_below, resolve_step_authors, review_action,
};
use crate::stamp::{ReviewStatement, Signed};
use crate::state::StateView;
use crate::stored_text::StoredText;

use super::machine_review::{MachineReview, reviewed_namespace};
use super::publishing::reject_hold;

/// A review and the request that it refers to, loaded and matched by `Review::load`.
pub(crate) struct Review<'a> {
    pub(crate) request: PublishRequest,
    pub(crate) reviewer: Caller,
    digest: Digest,
    pub(crate) comment: Option<StoredText>,
    /// The request's namespace and its ancestors, nearest first.
    pub(crate) lineage: Vec<Arc<ConfigNamespace>>,
    identity: &'a Identity,
    /// The reviewer has no role to review here, but a descendant's rule asks for their approval. This holds the groups
    /// that let them review in that descendant.
    asked_from_below: Option<BTreeSet<Principal>>,
    /// Whether the reviewer is a machine, and the cluster version lets machines make this decision at all.
    is_admitted_machine: bool,
    /// Set if a rule for machines asks the reviewer.
    machine: Option<MachineReview>,
    /// Whether the cluster version takes names that differ only in spelling for one person.
    refuses_namesakes: bool,
    /// Whether a Kubernetes login reviews a request that has no object, which counts as either channel.
    is_login_without_object: bool,
}

type ReviewCheck = fn(&Review<'_>) -> Result<(), Rejection>;

/// The checks that an approval must pass. They run in order, and the first failure is returned.
const APPROVAL_CHECKS: &[ReviewCheck] = &[
    check_request_is_open,
    check_reviewer_is_human,
    check_reviewer_is_not_contributor,
    check_reviewer_has_no_namesake,
    check_reviewer_is_distinguishable,
    check_reviewed_digest,
    check_reviewer_has_role,
    check_review_channel,
    check_reviewer_under_new_identity,
];

/// The checks that a rejection must pass. Rejecting publishes nothing, so it is allowed through a closed channel, with
/// an unmapped identity, and for a contributor (since others can name anyone as one).
const REJECTION_CHECKS: &[ReviewCheck] = &[
    check_request_is_open,
    check_reviewer_may_object,
    check_reviewer_is_not_requester,
    check_reviewed_digest,
    check_reviewer_has_role,
];

impl<'a> Review<'a> {
    /// Loads the request, and verifies that the review refers to it and carries `decision`.
    pub(crate) fn load<V: StateView>(
        context: &'a Context<'_, V>,
        command: &'a ReviewRequest,
        decision: Decision,
    ) -> ApplyResult<Self, V> {
        let identity = &context.cluster()?.identity;
        let mut request = context.load_request(&command.request_id)?;
        if !request.state.is_final() {
            request
                .raise_subtree_requirements(context.view)
                .map_err(ApplyError::Storage)?;
        }

        let admits_machines =
            context.has(Feature::MachineReviews) && matches!(decision, Decision::Approve | Decision::Reject);
        let (reviewer, digest, comment) = match &command.review {
            ProposedReview::Stamped(signed) => {
                verify_review_stamp(context, signed, &request, decision)?;
                let statement = &signed.statement;
                let reviewer = context.stamped_caller(&statement.user, &signed.key_id)?;
                (reviewer, statement.digest, StoredText::comment_of(statement))
            }
            ProposedReview::Authenticated(review) => {
                let AuthenticatedReview {
                    actor,
                    digest,
                    comment,
                    is_kubernetes_login: _,
                } = review;
                check_length("comment", comment.as_deref(), ReviewStatement::MAX_COMMENT_BYTES)?;
                let namespace = if admits_machines {
                    reviewed_namespace(context, &request, actor)?
                } else {
                    request.namespace.clone()
                };
                let reviewer = context.authenticated_caller(actor, &namespace)?;
                (reviewer, *digest, StoredText::comment_of(review))
            }
        };

        let lineage = context.existing_lineage(&request.namespace)?;
        let mut asked_from_below = None;
        if !can_review(&request, &lineage, &reviewer.actor) {
            asked_from_below = groups_if_asked_from_below(context, &request, &reviewer.actor)?;
        }
        let is_admitted_machine = admits_machines && !reviewer.is_person(identity);
        let machine = if is_admitted_machine {
            MachineReview::load(context, &request, &lineage, &reviewer)?
        } else {
            None
        };

        let is_login = matches!(&command.review, ProposedReview::Authenticated(it) if it.is_kubernetes_login);
        Ok(Self {
            is_login_without_object: is_login && request.review_stamp_binding().is_none(),
            request,
            reviewer,
            digest,
            comment,
            lineage,
            identity,
            asked_from_below,
            is_admitted_machine,
            machine,
            refuses_namesakes: context.has(Feature::Namesakes),
        })
    }

    pub(crate) fn check_approver(&self) -> Result<(), Rejection> {
        if let Some(machine) = &self.machine {
            check_request_is_open(self)?;
            machine.conflict.clone().map_or(Ok(()), Err)?;
            check_reviewed_digest(self)?;
            // An API key or a certificate has no way through Kubernetes, so only `workflow.channels` closes HTTP to it.
            return self.check_channel(true);
        }
        APPROVAL_CHECKS.iter().try_for_each(|check| check(self))
    }

    fn check_channel(&self, open_by_default: bool) -> Result<(), Rejection> {
        if self.is_login_without_object && effective_channels(iter_lineage(&self.lineage)).kubernetes {
            return Ok(());
        }
        check_channel(&self.lineage, &self.reviewer, open_by_default)
    }

    pub(crate) fn check_rejecter(&self) -> Result<(), Rejection> {
        if self.request.is_admin_recovery() {
            // Any root admin may cancel a recovery, even one that is a machine.
            return check_request_is_open(self).and_then(|()| check_reviewer_has_role(self));
        }
        REJECTION_CHECKS.iter().try_for_each(|check| check(self))
    }

    /// Returns whether the reviewer is a machine that an approver rule asks.
    pub(crate) const fn is_for_machine_rule(&self) -> bool {
        self.machine.is_some()
    }

    pub(crate) fn check_digest(&self) -> Result<(), Rejection> {
        check_reviewed_digest(self)
    }

    /// Checks the request's state, the digest and the channel for a manual publish. Machines may publish.
    pub(crate) fn check_publisher(&self) -> Result<(), Rejection> {
        match self.request.state {
            RequestState::Approved => {}
            state @ (RequestState::PendingReview
            | RequestState::Published
            | RequestState::Rejected
            | RequestState::Withdrawn
            | RequestState::Superseded
            | RequestState::Unknown) => return Err(Rejection::RequestNotPending { state }),
        }
        check_reviewed_digest(self)?;
        check_review_channel(self)
    }

    /// Rejects publishing values during a freeze or before `publishAt`.
    pub(crate) fn check_not_delayed<V: StateView>(&self, context: &Context<'_, V>) -> Result<(), Rejection> {
        match self.request.subject {
            Subject::Key(_) if self.request.is_standby() => Err(invalid_field(
                "standby",
                "a standby change is not published, but activated: kubectl confman activate NAME",
            )),
            Subject::Key(_) => {
                reject_hold(context.find_hold(|now| self.request.current_hold(&self.lineage, self.identity, now)))
            }
            Subject::Governance(_) if self.request.is_admin_recovery() => Err(Rejection::Frozen {
                detail: "only the nodes publish a recovery of root admins, once its delay has passed".to_owned(),
            }),
            Subject::Governance(_) => Ok(()),
        }
    }

    /// Authorizes an undo by a publisher, or by the requester if they may still submit. Machines may undo. Returns the
    /// groups that grant the right.
    pub(crate) fn authorize_undo(&self) -> Result<BTreeSet<Principal>, Rejection> {
        let actor = &self.reviewer.actor;
        let is_requester = self.identity.resolve_person(&self.request.requested_by) == actor.principal;
        let action = if is_requester { Action::Submit } else { Action::Rollback };
        authorize(actor, action, &self.lineage, &self.request.namespace)?;
        check_reviewed_digest(self)?;
        self.check_channel(true)?;
        Ok(granting_groups(actor, action, &self.lineage))
    }

    pub(crate) fn required_action(&self) -> Action {
        review_action(&self.request)
    }

    /// The reviewer's groups that grant the right to review.
    pub(crate) fn authorizing_groups(&self) -> BTreeSet<Principal> {
        if let Some(machine) = &self.machine {
            return machine.approval.groups.clone();
        }
        let own = || {
            let as_new_admin = &self.reviewer.actor.groups & &self.request.requirements.new_root_admins;
            &granting_groups(&self.reviewer.actor, self.required_action(), &self.lineage) | &as_new_admin
        };
        self.asked_from_below.clone().unwrap_or_else(own)
    }

    /// Builds the history step for this review. The step records the reviewer's groups that grant the right to review,
    /// those that count as people, and those that an approver rule names.
    pub(crate) fn to_step<V: StateView>(&self, context: &Context<'_, V>, kind: StepKind) -> RequestStep {
        if let Some(machine) = &self.machine {
            return RequestStep {
                kind,
                comment: self.comment.clone().map(String::from),
                ..machine.approval.clone()
            };
        }
        let reviewer = self.reviewer.principal();
        let login = &self.reviewer.login;
        let mut groups = self.authorizing_groups();
        groups.extend(self.identity.people_groups(&self.reviewer.actor.groups).cloned());
        if let Some(floor) = floor_to_approve(&self.request, &self.lineage) {
            groups.extend(granting_groups(&self.reviewer.actor, Action::Govern, floor));
        }
        let rules = &self.request.requirements.rules;
        let is_in_rule = |group: &&Principal| rules.iter().any(|required| required.rule.subjects.contains(group));
        groups.extend(self.reviewer.actor.groups.iter().filter(is_in_rule).cloned());
        RequestStep {
            login: (login != reviewer).then(|| login.clone()),
            groups,
            ..new_step(context, kind, reviewer, self.comment.clone())
        }
    }

    /// Returns whether this person has already approved, so that approving again is a no-op.
    pub(crate) fn is_duplicate_approval(&self) -> bool {
        if self.request.state.is_final() {
            return self.has_step_by_reviewer(StepKind::Approved);
        }
        if let Some(machine) = &self.machine {
            return machine.is_duplicate;
        }
        let person = self.reviewer.principal();
        if self.asked_from_below.is_some() {
            let mut approvals = self.request.approvals();
            return approvals.any(|step| resolve_step_authors(self.identity, step).contains(person));
        }
        has_approved(&self.request, &self.lineage, self.identity, person)
    }

    /// Rejects an approval that was stamped before this person's approval was dismissed. The old stamp stays in the
    /// status of the Kubernetes object, and must not count again.
    pub(crate) fn check_not_dismissed(&self, review: &ProposedReview) -> Result<(), Rejection> {
        let ProposedReview::Stamped(signed) = review else {
            return Ok(());
        };
        let is_own =
            |step: &&RequestStep| resolve_step_authors(self.identity, step).contains(self.reviewer.principal());
        let dismissed_at = self
            .request
            .steps
            .iter()
            .filter(is_own)
            .filter_map(|step| step.dismissed_at);
        match dismissed_at.max().filter(|at| signed.statement.time <= *at) {
            Some(at) => Err(invalid_stamp(format!(
                "this approval was dismissed at {at}; approve again"
            ))),
            None => Ok(()),
        }
    }

    /// Returns whether the request already has a step of `kind` by this reviewer.
    pub(crate) fn has_step_by_reviewer(&self, kind: StepKind) -> bool {
        let reviewer = self.reviewer.principal();
        let mut steps = self.request.steps.iter().filter(|step| step.kind == kind);
        steps.any(|step| resolve_step_authors(self.identity, step).contains(reviewer))
    }
}

/// If a descendant's rule asks `actor` to approve `request`, returns the groups that let them review there.
pub(crate) fn groups_if_asked_from_below<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    actor: &Actor,
) -> ApplyResult<Option<BTreeSet<Principal>>, V> {
    let own = context.lineage(&request.namespace)?;
    let request = &request
        .with_current_rules(context.view, &own)
        .map_err(ApplyError::Storage)?;
    let mut groups = None::<BTreeSet<Principal>>;
    for required in &request.requirements.rules {
        let lineage = context.lineage(&required.namespace)?;
        let may_review_in =
            |path: &_| *path == required.namespace && is_authorized(iter_lineage(&lineage), actor, Action::Review);
        if is_asked_from_below(request, actor, may_review_in) {
            let granting = granting_groups(actor, Action::Review, &lineage);
            groups.get_or_insert_default().extend(granting);
        }
    }
    Ok(groups)
}

/// Verifies the review stamp's signature, and that it refers to `request` and carries `decision`.
pub(crate) fn verify_review_stamp<V: StateView>(
    context: &Context<'_, V>,
    signed: &Signed<ReviewStatement>,
    request: &PublishRequest,
    decision: Decision,
) -> ApplyResult<(), V> {
    context.verify_stamp(signed, |statement| &statement.cluster_id)?;
    let statement = &signed.statement;
    let Some((uid, requester)) = request.review_stamp_binding() else {
        Err(invalid_stamp("the request has no object".to_owned()))?
    };
    check_stamp_field("the object with uid", statement.object_uid.as_str(), uid)?;
    check_stamp_field("a request by", &statement.requester, &requester)?;
    check_length(
        "comment",
        statement.comment.as_deref(),
        ReviewStatement::MAX_COMMENT_BYTES,
    )?;
    if statement.decision != decision {
        let decision = statement.decision.to_string();
        Err(Rejection::WrongDecision { decision })?;
    }
    Ok(())
}

/// Rejects a review of a closed request. An approved request stays open until it is published.
fn check_request_is_open(review: &Review<'_>) -> Result<(), Rejection> {
    match review.request.state {
        RequestState::PendingReview | RequestState::Approved => Ok(()),
        state @ (RequestState::Published
        | RequestState::Rejected
        | RequestState::Withdrawn
        | RequestState::Superseded
        | RequestState::Unknown) => Err(Rejection::RequestNotPending { state }),
    }
}

fn check_reviewer_is_human(review: &Review<'_>) -> Result<(), Rejection> {
    let Caller { login, actor, .. } = &review.reviewer;
    let checked = review.identity.check_person(login, &actor.groups);
    let mut rules = review.request.requirements.rules.iter();
    let hint = if rules.any(|required| required.rule.machines) {
        ". To meet a rule for machines, it must be among the rule's subjects and have the role viewer"
    } else {
        ""
    };
    checked.map_err(|reason| Rejection::NotHuman {
        principal: login.clone(),
        detail: format!("{reason}{hint}"),
    })
}

/// Besides people, a machine may reject for its rule, and a change of values if it is a publisher.
fn check_reviewer_may_object(review: &Review<'_>) -> Result<(), Rejection> {
    let is_publisher = review.is_admitted_machine
        && review.request.spec().is_some()
        && can_review(&review.request, &review.lineage, &review.reviewer.actor);
    if is_publisher || review.machine.is_some() {
        return Ok(());
    }
    check_reviewer_is_human(review)
}

/// Checks that under the proposed identity settings the reviewer is still a person, distinct from everyone else
/// involved.
fn check_reviewer_under_new_identity(review: &Review<'_>) -> Result<(), Rejection> {
    let desired = match &review.request.subject {
        Subject::Governance(change) => change.identity(),
        Subject::Key(_) => None,
    };
    let Some(desired) = desired.filter(|desired| desired.preset.is_some() && *desired != review.identity) else {
        return Ok(());
    };
    let desired = &desired.in_place_of(review.identity);
    check_remains_person(review.identity, desired, &review.reviewer)?;
    let (login, person) = (&review.reviewer.login, review.reviewer.principal());
    if let Some(principal) = find_contributor_name(&review.request, desired, login) {
        return Err(Rejection::SelfApproval { principal });
    }
    let principal = desired.resolve_person(login);
    let mut others = review.request.approvals().filter(|step| step.actor != *person);
    if others.any(|step| resolve_step_authors(desired, step).contains(&principal)) {
        return Err(Rejection::AlreadyReviewed { principal });
    }
    check_distinguishable(&review.request, desired, login)
        .map_err(|principal| Rejection::UnmappedIdentity { principal })
}

/// Enforces the four-eyes rule: a contributor cannot approve. No role or setting overrides this.
fn check_reviewer_is_not_contributor(review: &Review<'_>) -> Result<(), Rejection> {
    match find_contributor_name(&review.request, review.identity, &review.reviewer.login) {
        Some(principal) => Err(Rejection::SelfApproval { principal }),
        None => Ok(()),
    }
}

/// Refuses an approval that may be a contributor's, or someone's second, under another spelling of their name.
fn check_reviewer_has_no_namesake(review: &Review<'_>) -> Result<(), Rejection> {
    let namesake = find_namesake(&review.request, review.identity, &review.reviewer.login);
    match namesake.filter(|_| review.refuses_namesakes) {
        Some(Namesake::Contributor(name)) => Err(Rejection::SelfApproval {
            principal: name.clone(),
        }),
        Some(Namesake::Approver(name)) => Err(Rejection::AlreadyReviewed {
            principal: name.clone(),
        }),
        None => Ok(()),
    }
}

/// Stops the requester from rejecting their own request; they must withdraw it instead.
fn check_reviewer_is_not_requester(review: &Review<'_>) -> Result<(), Rejection> {
    let principal = review.identity.resolve_person(&review.request.requested_by);
    if principal == *review.reviewer.principal() {
        return Err(Rejection::SelfApproval { principal });
    }
    Ok(())
}

fn check_reviewer_is_distinguishable(review: &Review<'_>) -> Result<(), Rejection> {
    check_distinguishable(&review.request, review.identity, &review.reviewer.login)
        .map_err(|principal| Rejection::UnmappedIdentity { principal })
}

fn check_reviewed_digest(review: &Review<'_>) -> Result<(), Rejection> {
    check_digest_matches(review.request.digest, review.digest)
}

fn check_reviewer_has_role(review: &Review<'_>) -> Result<(), Rejection> {
    let is_asked = review.machine.is_some() || review.asked_from_below.is_some();
    if is_asked || can_review(&review.request, &review.lineage, &review.reviewer.actor) {
        return Ok(());
    }
    Err(Rejection::Forbidden {
        principal: review.reviewer.principal().clone(),
        action: review.required_action(),
        namespace: review.request.namespace.clone(),
    })
}

/// Checks that the reviewer's channel is open. A governance request may be reviewed over HTTP even if an object manages
/// the namespace, unless the workflow closes HTTP explicitly.
fn check_review_channel(review: &Review<'_>) -> Result<(), Rejection> {
    if review.request.erasure().is_some() || (review.request.is_admin_recovery() && review.request.awaits_new_admins())
    {
        // These can be reviewed only over HTTP, so that channel is always open for them.
        return Ok(());
    }
    let is_governance = match review.request.subject {
        Subject::Governance(_) => true,
        Subject::Key(_) => false,
    };
    let open_by_default = match review.reviewer.channel {
        Channel::Kubernetes => review.request.review_stamp_binding().is_some(),
        Channel::Http => is_governance || can_channel_manage(&review.lineage, &review.reviewer),
    };
    review.check_channel(open_by_default)
}
