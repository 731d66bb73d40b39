//! Changes the identity settings. Every change needs the approval of a second root admin.
//!
//! That includes a new alias. It stops a login from approving as a separate person, but also gives that login all
//! rights of the person it maps to.

use crate::access::{Action, Role};
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, Lineage, authorize, invalid_field};
use crate::apply::governance::rules::has_person;
use crate::apply::governance::{identity, request};
use crate::apply::journal::Journal;
use crate::identity::Identity;
use crate::ids::NamespacePath;
use crate::outcome::{Outcome, Rejection};
use crate::ownership;
use crate::proposal::SetIdentity;
use crate::publish_request::GovernanceChange;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &SetIdentity) -> ApplyResult<StateUpdate, V> {
    let root = NamespacePath::root();
    let caller = context.authenticated_caller(&command.actor, &root)?;
    let desired = identity::resolve_desired(context, &command.identity)?;
    let lineage = context.lineage(&root)?;
    authorize(&caller.actor, Action::Govern, &lineage, &root)?;
    let current = &context.cluster()?.identity;
    if *current == desired {
        return Ok(StateUpdate::unchanged(Outcome::IdentitySet));
    }
    check_human_admin_remains(&lineage, current, &desired)?;
    identity::check_remains_person(current, &desired, &caller)?;
    let change = GovernanceChange::Identity(desired);
    request::open_governance_request(context, Journal::new(context), &caller, &lineage, change)
}

/// Rejects identity settings under which no root admin counts as a person, since nobody could approve another change.
fn check_human_admin_remains(root: &Lineage, current: &Identity, desired: &Identity) -> Result<(), Rejection> {
    let roles = root.first().map(|root| &root.settings.governance.roles);
    let admins = || roles.and_then(|roles| roles.get(&Role::Admin)).into_iter().flatten();
    if let Some(conflict) = ownership::find_conflict(&admins().collect::<Vec<_>>(), desired) {
        return Err(invalid_field("identity", conflict));
    }
    if has_person(admins(), current) && !has_person(admins(), desired) {
        let detail =
            "no admin of / would be a person, and nobody could approve changes there again: include one of them";
        return Err(invalid_field("humans", detail));
    }
    Ok(())
}
