//! What approving, rejecting and publishing share: the facts about a review, and the list of checks on them.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::Action;
use crate::apply::caller::{Caller, check_channel, is_managed_from};
use crate::apply::context::{
    Context, Step, bound, check_length, check_may, granting_groups, invalid_stamp, same_digest,
};
use crate::apply::governance::identity::check_stays_a_person;
use crate::apply::steps::step;
use crate::digest::Digest;
use crate::identity::Identity;
use crate::ids::Timestamp;
use crate::namespace::{Channel, ConfigNamespace};
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::proposal::{AuthenticatedReview, Review as Given, ReviewRequest};
use crate::publish_request::{Decision, PublishRequest, RequestState, Step as RequestStep, StepKind, Subject};
use crate::reviewers::{contributed_as, has_approved, may_review, persons_of, review_action, told_from_the_others};
use crate::stamp::{ReviewStatement, Signed};
use crate::state::StateView;

use super::terms::check_not_held;

/// One review of one request, verified to be about it.
pub(crate) struct Review<'a> {
    pub(crate) request: PublishRequest,
    pub(crate) reviewer: Caller,
    /// Digest that the reviewer saw.
    digest: Digest,
    pub(crate) comment: Option<&'a str>,
    /// The request's namespace and its ancestors, nearest first.
    pub(crate) lineage: Vec<Arc<ConfigNamespace>>,
    /// What tells people from each other.
    identity: &'a Identity,
}

type Check = fn(&Review<'_>) -> Result<(), Rejection>;

/// What must hold before an approval counts; the first refusal wins.
const APPROVAL_CHECKS: &[Check] = &[
    request_is_open,
    reviewer_is_human,
    reviewer_did_not_contribute,
    reviewer_can_be_told_from_the_others,
    digest_is_the_requests,
    reviewer_may_review,
    channel_is_open,
    new_identity_keeps_the_reviewer,
];

/// The same of a rejection. It publishes nothing, so neither a hand in the change, which others may have said of the reviewer, nor
/// anything that was closed or forgotten since takes the say away.
const REJECTION_CHECKS: &[Check] = &[
    request_is_open,
    reviewer_is_human,
    reviewer_did_not_ask,
    digest_is_the_requests,
    reviewer_may_review,
];

impl<'a> Review<'a> {
    /// Reads the request and verifies that the review is about it and says `decision`.
    pub(crate) fn of<V: StateView>(
        context: &'a Context<'_, V>,
        command: &'a ReviewRequest,
        decision: Decision,
    ) -> Step<Self, V> {
        let identity = &context.cluster()?.identity;
        let request = context.request(&command.request_id)?;
        let (reviewer, digest, comment) = match &command.review {
            Given::Stamped(signed) => {
                verify_review(context, signed, &request, decision)?;
                let statement = &signed.statement;
                let reviewer = context.stamped(&statement.user, &signed.key_id)?;
                (reviewer, statement.digest, statement.comment.as_deref())
            }
            Given::Authenticated(AuthenticatedReview { actor, digest, comment }) => {
                check_length("comment", comment.as_deref(), ReviewStatement::MAX_COMMENT_BYTES)?;
                let reviewer = context.authenticated(actor, &request.namespace)?;
                (reviewer, *digest, comment.as_deref())
            }
        };
        Ok(Self {
            lineage: context.existing_lineage(&request.namespace)?,
            request,
            reviewer,
            digest,
            comment,
            identity,
        })
    }

    /// Runs the checks on someone who approves.
    pub(crate) fn check_approver(&self) -> Result<(), Rejection> {
        APPROVAL_CHECKS.iter().try_for_each(|check| check(self))
    }

    /// Runs the checks on someone who rejects.
    pub(crate) fn check_rejecter(&self) -> Result<(), Rejection> {
        REJECTION_CHECKS.iter().try_for_each(|check| check(self))
    }

    /// Refuses a review of other content, whatever else it is.
    pub(crate) fn check_digest(&self) -> Result<(), Rejection> {
        digest_is_the_requests(self)
    }

    /// Runs the checks on someone who publishes what others have approved; machines may.
    pub(crate) fn check_publisher(&self) -> Result<(), Rejection> {
        match self.request.state {
            RequestState::Approved => {}
            state @ (RequestState::PendingReview
            | RequestState::Published
            | RequestState::Rejected
            | RequestState::Withdrawn
            | RequestState::Superseded) => return Err(Rejection::RequestNotPending { state }),
        }
        digest_is_the_requests(self)?;
        channel_is_open(self)
    }

    /// Refuses to publish values during a freeze or before their time.
    pub(crate) fn check_not_held(&self, now: Timestamp) -> Result<(), Rejection> {
        match self.request.subject {
            Subject::Key(_) => check_not_held(self.request.terms.publish_at, &self.lineage, now),
            Subject::Governance(_) => Ok(()),
        }
    }

    /// Runs the checks on someone who undoes: a publisher, or the requester while they may still submit. Machines may. Returns
    /// the groups that give them the right.
    pub(crate) fn check_undoer(&self) -> Result<BTreeSet<Principal>, Rejection> {
        let actor = &self.reviewer.actor;
        let is_requester = self.identity.canonical(&self.request.requested_by) == actor.principal;
        let action = if is_requester { Action::Submit } else { Action::Rollback };
        check_may(actor, action, &self.lineage, &self.request.namespace)?;
        digest_is_the_requests(self)?;
        check_channel(&self.lineage, &self.reviewer, true)?;
        Ok(granting_groups(actor, action, &self.lineage))
    }

    /// What a reviewer of this request must be allowed to do.
    pub(crate) fn action(&self) -> Action {
        review_action(&self.request)
    }

    /// The groups that gave the right to review.
    pub(crate) fn groups(&self) -> BTreeSet<Principal> {
        granting_groups(&self.reviewer.actor, self.action(), &self.lineage)
    }

    /// The step of this review, with the groups that gave the right to it or make the reviewer a person.
    pub(crate) fn step<V: StateView>(&self, context: &Context<'_, V>, kind: StepKind) -> RequestStep {
        let reviewer = self.reviewer.principal();
        let login = &self.reviewer.login;
        let mut groups = self.groups();
        groups.extend(self.identity.people_groups(&self.reviewer.actor.groups).cloned());
        RequestStep {
            login: (login != reviewer).then(|| login.clone()),
            groups,
            ..step(context, kind, reviewer, self.comment)
        }
    }

    /// True if this person has approved and saying it again changes nothing.
    pub(crate) fn repeats_an_approval(&self) -> bool {
        if self.request.state.is_final() {
            return self.is_recorded(StepKind::Approved);
        }
        has_approved(&self.request, &self.lineage, self.identity, self.reviewer.principal())
    }

    /// True if this person's step of `kind` is recorded.
    pub(crate) fn is_recorded(&self, kind: StepKind) -> bool {
        let reviewer = self.reviewer.principal();
        let mut steps = self.request.steps.iter().filter(|step| step.kind == kind);
        steps.any(|step| persons_of(self.identity, step).contains(reviewer))
    }
}

/// Verifies that `signed` holds, is about `request`, and says `decision`.
pub(crate) fn verify_review<V: StateView>(
    context: &Context<'_, V>,
    signed: &Signed<ReviewStatement>,
    request: &PublishRequest,
    decision: Decision,
) -> Step<(), V> {
    context.verify(signed, |statement| &statement.cluster_id)?;
    let statement = &signed.statement;
    let Some((uid, requester)) = request.named_by_stamps() else {
        Err(invalid_stamp("the request has no object".to_owned()))?
    };
    bound("the object with uid", statement.object_uid.as_str(), uid)?;
    bound("a request by", &statement.requester, &requester)?;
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

/// Open means that people may still say something: also what waits for its publisher.
fn request_is_open(review: &Review<'_>) -> Result<(), Rejection> {
    match review.request.state {
        RequestState::PendingReview | RequestState::Approved => Ok(()),
        state @ (RequestState::Published
        | RequestState::Rejected
        | RequestState::Withdrawn
        | RequestState::Superseded) => Err(Rejection::RequestNotPending { state }),
    }
}

fn reviewer_is_human(review: &Review<'_>) -> Result<(), Rejection> {
    let Caller { login, actor, .. } = &review.reviewer;
    let checked = review.identity.check_person(login, &actor.groups);
    checked.map_err(|reason| Rejection::NotHuman {
        principal: login.clone(),
        detail: reason.to_string(),
    })
}

/// New identity rules must leave the reviewer a person, and a different one from everybody else involved.
fn new_identity_keeps_the_reviewer(review: &Review<'_>) -> Result<(), Rejection> {
    let wanted = match &review.request.subject {
        Subject::Governance(change) => change.identity(),
        Subject::Key(_) => None,
    };
    let Some(wanted) = wanted.filter(|wanted| wanted.preset.is_some() && *wanted != review.identity) else {
        return Ok(());
    };
    check_stays_a_person(review.identity, wanted, &review.reviewer)?;
    let (login, person) = (&review.reviewer.login, review.reviewer.principal());
    if let Some(principal) = contributed_as(&review.request, wanted, login) {
        return Err(Rejection::SelfApproval { principal });
    }
    let principal = wanted.canonical(login);
    let mut others = review.request.approvals().filter(|step| step.actor != *person);
    if others.any(|step| persons_of(wanted, step).contains(&principal)) {
        return Err(Rejection::AlreadyReviewed { principal });
    }
    told_from_the_others(&review.request, wanted, login).map_err(|principal| Rejection::UnmappedIdentity { principal })
}

/// Four eyes: no role and no flag lifts this.
fn reviewer_did_not_contribute(review: &Review<'_>) -> Result<(), Rejection> {
    match contributed_as(&review.request, review.identity, &review.reviewer.login) {
        Some(principal) => Err(Rejection::SelfApproval { principal }),
        None => Ok(()),
    }
}

/// Who asked takes it back instead.
fn reviewer_did_not_ask(review: &Review<'_>) -> Result<(), Rejection> {
    let principal = review.identity.canonical(&review.request.requested_by);
    if principal == *review.reviewer.principal() {
        return Err(Rejection::SelfApproval { principal });
    }
    Ok(())
}

fn reviewer_can_be_told_from_the_others(review: &Review<'_>) -> Result<(), Rejection> {
    told_from_the_others(&review.request, review.identity, &review.reviewer.login)
        .map_err(|principal| Rejection::UnmappedIdentity { principal })
}

fn digest_is_the_requests(review: &Review<'_>) -> Result<(), Rejection> {
    same_digest(review.request.digest, review.digest)
}

fn reviewer_may_review(review: &Review<'_>) -> Result<(), Rejection> {
    if may_review(&review.request, &review.lineage, &review.reviewer.actor) {
        return Ok(());
    }
    Err(Rejection::Forbidden {
        principal: review.reviewer.principal().clone(),
        action: review.action(),
        namespace: review.request.namespace.clone(),
    })
}

/// Changes of governance are decided over HTTP also where an object manages the namespace, unless that is closed.
fn channel_is_open(review: &Review<'_>) -> Result<(), Rejection> {
    let is_governance = match review.request.subject {
        Subject::Governance(_) => true,
        Subject::Key(_) => false,
    };
    let from_here = match review.reviewer.channel {
        Channel::Kubernetes => review.request.named_by_stamps().is_some(),
        Channel::Http => is_governance || is_managed_from(&review.lineage, &review.reviewer),
    };
    check_channel(&review.lineage, &review.reviewer, from_here)
}
