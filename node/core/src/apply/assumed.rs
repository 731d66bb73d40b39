//! Runs the state machine as if stamps were signed, their users had every role, and all reviews had been given. Nothing
//! is staged for a rollout. This serves offline validation: no log entry leads here.

use super::caller::Caller;
use super::context::{ApplyError, ApplyResult, Context};
use super::inheritance::effect_of_request;
use super::journal::Journal;
use super::workflow::publication::publish_automatically;
use super::{StateUpdate, Transition, commands, to_transition};
use crate::access::Role;
use crate::ids::{LogPosition, NamespacePath, Timestamp};
use crate::outcome::Outcome;
use crate::principal::Actor;
use crate::proposal::{Command, Proposal};
use crate::publish_request::PublishRequest;
use crate::stamp::StampedUser;
use crate::state::{Change, StateView};
use crate::verdict::Verdict;

/// Applies `proposal`, and takes the stamp of a `ConfigNamespace` or `PublishRequest` object on trust.
pub fn apply<V: StateView>(view: &V, position: LogPosition, proposal: &Proposal) -> Result<Transition, V::Error> {
    let context = Context::new(view, position, proposal)?;
    to_transition(dispatch(&context, &proposal.command))
}

/// Publishes the open `request` without counting its approvals or waiting for a hold.
pub fn publish<V: StateView>(
    view: &V,
    position: LogPosition,
    now: Timestamp,
    request: PublishRequest,
    verdict: Option<&Verdict>,
) -> Result<Transition, V::Error> {
    let mut context = Context::for_reading(view, now)?;
    context.position = position;
    to_transition(publish_unreviewed(&context, request, verdict))
}

/// Gives `actor` the role of a root admin, without changing any settings.
pub fn with_root_role<V: StateView>(view: &V, mut actor: Actor) -> Result<Actor, V::Error> {
    if let Some(root) = view.namespace(&NamespacePath::root())?
        && let Some(admins) = root.settings.governance.roles.get(&Role::Admin)
    {
        actor.groups.extend(admins.first().cloned());
    }
    Ok(actor)
}

#[expect(clippy::wildcard_enum_match_arm, reason = "few commands come from manifests")]
fn dispatch<V: StateView>(context: &Context<'_, V>, command: &Command) -> ApplyResult<StateUpdate, V> {
    match command {
        Command::DeclareNamespace(declare) => {
            let stamp = &declare.governance;
            let caller = trusted_caller(context, &stamp.statement.user, &stamp.key_id)?;
            commands::declare_namespace_as(context, declare, &caller)
        }
        Command::SubmitRequest(submit) => {
            let stamp = &submit.requester;
            let caller = trusted_caller(context, &stamp.statement.user, &stamp.key_id)?;
            commands::submit_request_as(context, submit, &caller)
        }
        _ => commands::dispatch(context, command),
    }
}

fn trusted_caller<V: StateView>(context: &Context<'_, V>, user: &StampedUser, key_id: &str) -> ApplyResult<Caller, V> {
    let mut caller = context.stamped_caller(user, key_id)?;
    caller.actor = with_root_role(context.view, caller.actor).map_err(ApplyError::Storage)?;
    Ok(caller)
}

pub(super) fn publish_unreviewed<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    verdict: Option<&Verdict>,
) -> ApplyResult<StateUpdate, V> {
    let lineage = context.existing_lineage(&request.namespace)?;
    let effect = effect_of_request(context, &request, &lineage, verdict)?;
    let mut journal = Journal::new(context);
    publish_automatically(
        context,
        &mut journal,
        &mut request,
        &lineage,
        Vec::new(),
        verdict,
        effect.as_ref(),
    )?;
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}
