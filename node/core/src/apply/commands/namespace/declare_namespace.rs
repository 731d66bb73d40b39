//! Creates or updates a config namespace: the stamped person must hold the right, and what loosens waits for others.

use crate::apply::Accepted;
use crate::apply::context::{Context, Lineage, Step, Stop, bound, check_kubernetes_name, check_user};
use crate::apply::governance::change::{self, Wanted};
use crate::apply::governance::delegation::check_may_declare;
use crate::apply::governance::rules::{self, check_settings};
use crate::apply::journal::{Journal, Transition};
use crate::audit::AuditAction;
use crate::digest::Digest;
use crate::namespace::{Claim, ConfigNamespace, governance_digest};
use crate::outcome::Rejection;
use crate::principal::Principal;
use crate::proposal::{DeclareNamespace, RetireStampKey};
use crate::stamp::stamp_digest;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DeclareNamespace) -> Step<Accepted, V> {
    check_stamp(context, command)?;
    check_claim(command)?;
    check_settings(context, &command.settings)?;
    check_may_declare(context, &command.claim, &command.path)?;
    let lineage = context.lineage(&command.path)?;
    let statement = &command.governance.statement;
    let caller = context.stamped(&statement.user, &command.governance.key_id)?;
    let wanted = Wanted {
        path: &command.path,
        settings: &command.settings,
        claim: Some((&command.claim, &command.governance)),
        caller: &caller,
    };
    match lineage.first() {
        Some(nearest) if nearest.path == command.path => change(context, command, &wanted, &lineage),
        Some(_) | None => change::create(context, &wanted, &lineage),
    }
}

fn check_stamp<V: StateView>(context: &Context<'_, V>, command: &DeclareNamespace) -> Step<(), V> {
    let present = context.namespace(&command.path)?;
    let in_force = present.as_ref().and_then(|present| present.governance_stamp);
    // The stamp in force was verified when it came; its key may have ended since, and the rest of the object may still change.
    if in_force != Some(stamp_digest(&command.governance)) && !awaits_review(context, command, present.as_deref())? {
        context.verify(&command.governance, |statement| &statement.cluster_id)?;
    }
    let statement = &command.governance.statement;
    check_user(&statement.user, context.cluster()?.version)?;
    let claim = &command.claim;
    bound(
        "Kubernetes namespace",
        &statement.kubernetes_namespace,
        &claim.kubernetes_namespace,
    )?;
    bound("the object", &statement.name, &claim.name)?;
    bound("path", &statement.path, &command.path)?;
    let digest = governance_digest(&command.settings);
    bound("governance fields with digest", &statement.governance_digest, &digest)?;
    Ok(())
}

/// Whether the stamp opened the request that is waiting for reviews, and so was verified then. Repeating it changes nothing, and
/// must not fail because its key was retired meanwhile.
fn awaits_review<V: StateView>(
    context: &Context<'_, V>,
    command: &DeclareNamespace,
    present: Option<&ConfigNamespace>,
) -> Step<bool, V> {
    if context.cluster()?.version < RetireStampKey::CLUSTER_VERSION {
        return Ok(false);
    }
    let last = present.and_then(|present| present.governance_request.as_ref());
    match change::pending(context, last, &command.governance) {
        Err(Stop::Rejected(_)) => Ok(false),
        pending => Ok(pending?.is_some()),
    }
}

fn check_claim(command: &DeclareNamespace) -> Result<(), Rejection> {
    let Claim {
        kubernetes_namespace,
        name,
        uid,
    } = &command.claim;
    check_kubernetes_name("metadata.namespace", kubernetes_namespace)?;
    check_kubernetes_name("metadata.name", name)?;
    check_kubernetes_name("metadata.uid", uid)
}

fn change<V: StateView>(
    context: &Context<'_, V>,
    command: &DeclareNamespace,
    wanted: &Wanted<'_>,
    lineage: &Lineage,
) -> Step<Accepted, V> {
    let present = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    check_claim_is_free(present, command)?;
    let stamp = stamp_digest(&command.governance);
    let last = present.governance_request.as_ref();
    if let Some(pending) = change::pending(context, last, &command.governance)? {
        return Ok(Accepted::unchanged(pending));
    }
    if present.governance_stamp != Some(stamp) {
        check_follows(present, command)?;
        return change::update(context, wanted, lineage);
    }
    if present.claim.as_ref() == Some(&command.claim) && present.settings == command.settings {
        return Ok(Accepted::unchanged(change::declared(present)));
    }
    let [in_force, declared] =
        [&present.settings, &command.settings].map(|settings| rules::safeguards(context, settings));
    if !in_force.admits_unstamped(&declared) {
        Err(Rejection::StaleGovernanceStamp)?;
    }
    Ok(describe(context, command, present))
}

/// No word of a person: another object under the same name, or fields that no stamp covers.
fn describe<V: StateView>(context: &Context<'_, V>, command: &DeclareNamespace, present: &ConfigNamespace) -> Accepted {
    let courier = Principal::courier();
    let transition = Transition::new(AuditAction::NamespaceUpdated, &courier, &command.path);
    let change = rules::change(Some(&present.settings), &command.settings);
    let namespace = ConfigNamespace {
        claim: Some(command.claim.clone()),
        settings: command.settings.clone(),
        updated_at: context.time,
        updated_by: courier,
        revision: context.at.index,
        ..present.clone()
    };
    let mut journal = Journal::new(context);
    let outcome = change::declared(&namespace);
    change::put(&mut journal, namespace);
    journal.record(transition.change(change));
    journal.accept(outcome)
}

/// A claim is (Kubernetes namespace, name): an object made again under the same name adopts its path.
fn check_claim_is_free(present: &ConfigNamespace, command: &DeclareNamespace) -> Result<(), Rejection> {
    let claim = &command.claim;
    match &present.claim {
        Some(other) if (&other.kubernetes_namespace, &other.name) != (&claim.kubernetes_namespace, &claim.name) => {
            Err(Rejection::PathClaimed {
                path: command.path.clone(),
                owner: other.to_string(),
            })
        }
        Some(_) | None => Ok(()),
    }
}

/// The last word counts: an older one, perhaps laxer, cannot be said again by whoever has kept it.
///
/// - Where a stamp is in force, the next one names it. Whatever else changes the settings ends it: nothing names it any more.
/// - An object that is new to the path does not know the stamp in force, or there is none: its first stamp names none, and is later
///   than the settings that it changes.
/// - Of `/` as the bootstrap has left it nobody has said anything yet, so that an object which was there before is not too old.
///   A path that does not exist is created, and follows nothing.
fn check_follows(present: &ConfigNamespace, command: &DeclareNamespace) -> Result<(), Rejection> {
    let statement = &command.governance.statement;
    let in_force: Option<Digest> = present.governance_stamp;
    if in_force.is_some() && statement.previous == in_force {
        return Ok(());
    }
    let claim = present.claim.as_ref();
    let object_is_new = claim.is_none_or(|claim| claim.uid != command.claim.uid);
    let is_later = change::is_later(statement.time, present);
    if object_is_new && statement.previous.is_none() && is_later {
        return Ok(());
    }
    Err(Rejection::StaleGovernanceStamp)
}
