//! Creates or updates a config namespace for a caller authenticated over HTTP.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, authorize};
use crate::apply::governance::change::{self, DesiredNamespace};
use crate::apply::governance::creation::create_namespace;
use crate::apply::governance::rules::{check_new_rollout_settings, check_settings, extend_retention};
use crate::apply::governance::update::update_namespace;
use crate::cluster_version::Feature;
use crate::outcome::Rejection;
use crate::proposal::PutNamespace;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &PutNamespace) -> ApplyResult<StateUpdate, V> {
    let caller = context.authenticated_caller(&command.actor, &command.path)?;
    check_settings(context, &command.settings)?;
    check_new_rollout_settings(context, &command.path, &command.settings)?;

    let extended = extend_retention(context, &command.path, &command.settings)?.map(|settings| PutNamespace {
        settings,
        ..command.clone()
    });
    let command = extended.as_ref().unwrap_or(command);

    let lineage = context.lineage(&command.path)?;
    let current = lineage.first().filter(|nearest| nearest.path == command.path);
    let revision = current.map_or(0, |namespace| namespace.revision);
    check_revision(&command.path.to_string(), revision, command.expected_revision)?;
    let desired = DesiredNamespace {
        path: &command.path,
        settings: &command.settings,
        claim: None,
        caller: &caller,
        is_partial: context.has(Feature::ComposableSettings),
    };
    let Some(current) = current else {
        return create_namespace(context, &desired, &lineage);
    };
    if let Some(claim) = &current.claim {
        Err(Rejection::ManagedByKubernetes {
            path: command.path.clone(),
            owner: claim.to_string(),
        })?;
    }
    // Before cluster version 4, resubmitting the current settings withdraws the governance request on record.
    if current.settings == command.settings && (desired.is_partial || current.governance_request.is_none()) {
        authorize(&caller.actor, Action::Govern, &lineage, &command.path)?;
        return Ok(StateUpdate::unchanged(change::declared_outcome(current)));
    }
    update_namespace(context, &desired, &lineage)
}

/// Rejects a write if the `actual` revision is not the `expected` one. `resource` names the target in the rejection.
pub(crate) fn check_revision(resource: &str, actual: u64, expected: Option<u64>) -> Result<(), Rejection> {
    match expected {
        Some(expected) if expected != actual => Err(Rejection::RevisionMismatch {
            what: resource.to_owned(),
            actual,
            expected,
        }),
        Some(_) | None => Ok(()),
    }
}
