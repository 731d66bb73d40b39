//! Publishes an approved request at its `publishAt` or after a freeze. Base, approvers and schemas are checked again.
//!
//! A request that fails them ends. Left open, it would be published at a time that nobody chose, once it fits again.

use crate::apply::Accepted;
use crate::apply::context::{Context, Lineage, Step, Stop};
use crate::apply::inheritance::{effect_of_request, is_frozen};
use crate::apply::journal::{Journal, Transition};
use crate::apply::steps::step;
use crate::apply::workflow::decide::{check_base, enough_approvers};
use crate::apply::workflow::go_live::{GoingLive, Publisher, go_live};
use crate::audit::AuditAction;
use crate::hold::Hold;
use crate::namespace::{each, effective_workflow};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::proposal::PublishHeld;
use crate::publish_request::{PublishRequest, RequestState, StepKind};
use crate::stamp::ReviewStatement;
use crate::state::{Change, StateView};
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &PublishHeld) -> Step<Accepted, V> {
    let request = context.request(&command.request_id)?;
    let lineage = context.existing_lineage(&request.namespace)?;
    let is_held = request.state == RequestState::Approved && request.is_held;
    let is_for_values = request.spec().is_some();
    if !is_held || (is_for_values && Hold::of(request.terms.publish_at, &lineage, context.time).is_some()) {
        return Ok(Accepted::unchanged(Outcome::Request(Box::new(request))));
    }
    match publish_if_due(context, request.clone(), &lineage, command) {
        // After an outdated verdict the leader validates again.
        published @ (Ok(_) | Err(Stop::Fault(_) | Stop::Rejected(Rejection::VerdictOutdated))) => published,
        Err(Stop::Rejected(rejection)) => end(context, request, &lineage, &cause(&rejection)),
    }
}

fn publish_if_due<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    lineage: &Lineage,
    command: &PublishHeld,
) -> Step<Accepted, V> {
    let verdict = command.verdict.as_ref();
    let effect = effect_of_request(context, &request, lineage, verdict)?;
    let effect = effect.as_ref();
    let is_frozen = is_frozen(context, effect)?;
    if let Some(frozen) = effect.filter(|_| is_frozen) {
        // Only the verdict may know of the frozen namespace. Once recorded, reviewers see it and the leader waits for it.
        let before = request.clone();
        request.raise_requirements(frozen, context.cluster()?);
        let mut journal = Journal::new(context);
        journal.put_all((request != before).then(|| Change::PutRequest(Box::new(request.clone()))));
        return Ok(journal.accept(Outcome::Request(Box::new(request))));
    }
    let is_manual = request.spec().is_some() && effective_workflow(each(lineage)).waits_for_publisher();
    let refusal = is_manual.then_some("workflow.publish has become manual");
    if let Some(cause) = refusal.or(command.refusal.as_deref()) {
        return end(context, request, lineage, cause);
    }
    if let Some(note) = check_base(context, &request, effect)? {
        return end(context, request, lineage, &note);
    }
    let approvers = enough_approvers(context, &mut request, lineage, effect)?;
    let publisher = approvers.last().unwrap_or(&request.requested_by).clone();
    let mut journal = Journal::new(context);
    let going = GoingLive {
        request: &mut request,
        lineage,
        publisher: Publisher::LastApprover(&publisher),
        approvers,
        verdict,
        effect,
    };
    go_live(context, &mut journal, going)?;
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.accept(Outcome::Request(Box::new(request))))
}

/// Names keys and rules but no value, since webhooks get it too. It is stored, so it does not use the rejection's own
/// message, which a later release may reword.
#[expect(clippy::wildcard_enum_match_arm, reason = "publishing is refused in few ways")]
fn cause(rejection: &Rejection) -> String {
    let list = |found: Vec<String>| found.join(", ");
    match rejection {
        Rejection::ValidationFailed { violations } => {
            let found = violations
                .iter()
                .map(|it| format!("{} at {:?}", it.keyword, it.pointer));
            format!("it violates the schema: {}", list(found.collect()))
        }
        Rejection::WarningsDenied { warnings } => {
            let found = warnings.iter().map(|it| format!("{} for {}", it.code, it.key));
            format!("workflow.warnings is deny: {}", list(found.collect()))
        }
        Rejection::NotEnoughApprovals { needs_admin: true, .. } => "it needs the approval of an admin".to_owned(),
        Rejection::NotEnoughApprovals { counted, required, .. } => {
            format!("{counted} approvals count, {required} are needed")
        }
        Rejection::FinalKey { key, ancestor } => format!("{key} is final in {ancestor}"),
        Rejection::NotSealed { key, .. } => format!("{key} has become a secret, and its value is not encrypted"),
        Rejection::NameTaken { path } => format!("{path} has become a namespace"),
        Rejection::InvalidField { field, detail } => format!("{field}: {detail}"),
        _ => "it is no longer allowed".to_owned(),
    }
}

fn end<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    lineage: &Lineage,
    cause: &str,
) -> Step<Accepted, V> {
    let mut note = format!("not published when due: {cause}");
    note.truncate(note.floor_char_boundary(ReviewStatement::MAX_COMMENT_BYTES));
    let system = Principal::courier();
    request.state = RequestState::Superseded;
    request
        .steps
        .push(step(context, StepKind::Superseded, &system, Some(&note)));
    let mut journal = Journal::new(context);
    let transition = Transition::new(AuditAction::RequestSuperseded, &system, &request.namespace);
    journal.record(transition.of_request(&request).comment(Some(&note)));
    // Nobody is waiting for an answer, so this is how people learn of it.
    journal.tell(context, lineage, WebhookEvent::Rejected)?;
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.accept(Outcome::Request(Box::new(request))))
}
