//! Changes what can authenticate a person: another admin of `/` must agree, whatever it is. A new alias takes a say away from
//! a login that was a person of its own, but it also gives the login every right of the person behind it.

use crate::access::{Action, Role};
use crate::apply::Accepted;
use crate::apply::context::{Context, Lineage, Step, check_may, invalid};
use crate::apply::governance::rules::has_person;
use crate::apply::governance::{change, identity};
use crate::apply::journal::Journal;
use crate::identity::Identity;
use crate::ids::NamespacePath;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::SetIdentity;
use crate::publish_request::GovernanceChange;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &SetIdentity) -> Step<Accepted, V> {
    let root = NamespacePath::root();
    let caller = context.authenticated(&command.actor, &root)?;
    let wanted = identity::wanted(context, &command.identity)?;
    let lineage = context.lineage(&root)?;
    check_may(&caller.actor, Action::Govern, &lineage, &root)?;
    let present = &context.cluster()?.identity;
    if *present == wanted {
        return Ok(Accepted::unchanged(Outcome::IdentitySet));
    }
    check_leaves_people(&lineage, present, &wanted)?;
    identity::check_stays_a_person(present, &wanted, &caller)?;
    let change = GovernanceChange::Identity(wanted);
    change::ask(context, Journal::new(context), &caller, &lineage, change)
}

/// Refuses an identity by which no admin of `/` is a person any more: nobody could agree to another one.
fn check_leaves_people(root: &Lineage, present: &Identity, wanted: &Identity) -> Result<(), Rejection> {
    let roles = root.first().map(|root| &root.settings.governance.roles);
    let admins = || roles.and_then(|roles| roles.get(&Role::Admin)).into_iter().flatten();
    if has_person(admins(), present) && !has_person(admins(), wanted) {
        let detail =
            "no admin of / would be a person, and nobody could approve changes there again: include one of them";
        return Err(invalid("humans", detail));
    }
    Ok(())
}
