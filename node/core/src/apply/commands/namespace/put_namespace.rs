//! Creates or updates a config namespace in the name of an authenticated caller.

use crate::access::Action;
use crate::apply::Accepted;
use crate::apply::context::{Context, Step, check_may};
use crate::apply::governance::change::{self, Wanted};
use crate::apply::governance::rules::check_settings;
use crate::outcome::Rejection;
use crate::proposal::PutNamespace;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &PutNamespace) -> Step<Accepted, V> {
    let caller = context.authenticated(&command.actor, &command.path)?;
    check_settings(context, &command.settings)?;
    let lineage = context.lineage(&command.path)?;
    let present = lineage.first().filter(|nearest| nearest.path == command.path);
    let revision = present.map_or(0, |namespace| namespace.revision);
    check_revision(&command.path.to_string(), revision, command.expected_revision)?;
    let wanted = Wanted {
        path: &command.path,
        settings: &command.settings,
        claim: None,
        caller: &caller,
    };
    let Some(present) = present else {
        return change::create(context, &wanted, &lineage);
    };
    if let Some(claim) = &present.claim {
        Err(Rejection::ManagedByKubernetes {
            path: command.path.clone(),
            owner: claim.to_string(),
        })?;
    }
    // To ask for what is in force takes back what was asked for and not granted.
    if present.settings == command.settings && present.governance_request.is_none() {
        check_may(&caller.actor, Action::Govern, &lineage, &command.path)?;
        return Ok(Accepted::unchanged(change::declared(present)));
    }
    change::update(context, &wanted, &lineage)
}

/// Refuses a change whose caller saw another revision than `actual`.
pub(crate) fn check_revision(what: &str, actual: u64, expected: Option<u64>) -> Result<(), Rejection> {
    match expected {
        Some(expected) if expected != actual => Err(Rejection::RevisionMismatch {
            what: what.to_owned(),
            actual,
            expected,
        }),
        Some(_) | None => Ok(()),
    }
}
