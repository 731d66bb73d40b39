//! Decides what becomes of an update of an adopted `ConfigMap`, without I/O.
//!
//! `stored` is the object before the update, `attempted` is what the writer has sent, and `admitted` is what the API
//! server stores instead. The marks are Confman's labels and annotations, one of which holds the state of the deploys
//! (`Deploys`).
//!
//! If the `ConfigMap` is no longer projected, the update passes and ends the adoption (`release`). If its projection
//! has `acceptDeploys`, new content is a deploy (`accept`). Otherwise the published values stay, and new content is
//! only recorded for a later review, unless the `ConfigMap` is paused (`ignore`).

use confman_crds::ConfigNamespace;
use confman_translate::adoption;
use confman_translate::config_map::deploys::{
    DEPLOYS_ANNOTATION, Deploys, Event, PENDING_ANNOTATION, Phase, Unreadable,
};
use confman_translate::config_map::standing::{Standing, is_projected};
use confman_translate::config_map::{adopter, annotation, copy_content};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::deploy::{Admitted, Attempt, NewDeploy};
use crate::config_map::release::finish_deploy;
use crate::names::ClusterNames;

/// The field managers of the commands with which a person edits the stored object.
const EDITORS: [&str; 2] = ["kubectl-edit", "kubectl-patch"];

/// The `ConfigNamespace` that has adopted the `ConfigMap`.
#[derive(Clone, Copy)]
pub(crate) enum Owner<'a> {
    Found(&'a ConfigNamespace),
    Deleted,
    /// The lookup has failed.
    Unknown,
}

pub(crate) enum Planned<'a> {
    /// The outcome needs neither the workloads nor the nodes.
    Decided(Box<Admitted>),
    /// The manifest is that of the newest deploy, which is in effect or undone.
    RepeatedDeploy(Box<Admitted>),
    /// The workloads and the nodes decide how it arrives.
    NewDeploy(Box<NewDeploy<'a>>),
}

fn decided<'a>(map: ConfigMap, warning: Option<String>) -> Planned<'a> {
    Planned::Decided(Box::new(Admitted::new(map, warning)))
}

/// Keeps the field managers of the content, from which the operator tells a deploy from an edit by hand.
fn left_to_operator<'a>(map: ConfigMap) -> Planned<'a> {
    Planned::Decided(Box::new(Admitted { map, warning: None }))
}

/// Chooses between `release`, `accept` and `ignore`.
///
/// If the owner cannot be read, the annotation of the deploys says whether the `ConfigMap` accepts them. If it does,
/// the update passes unchanged, and otherwise its content is ignored.
pub(crate) fn plan<'a>(attempt: Attempt<'a>, owner: Owner<'a>) -> Planned<'a> {
    let Attempt { stored, attempted, .. } = attempt;
    let found = match owner {
        Owner::Found(owner) if is_projected(owner, &stored.name_any()) => {
            // Take `acceptDeploys` from the status, since the spec may be refused or await approval.
            Some((owner, Standing::as_accepted(owner, stored)))
        }
        Owner::Found(_) | Owner::Deleted => return release(attempt),
        Owner::Unknown => None,
    };
    let mut admitted = attempted.clone();
    // Start from the stored content and marks, with the update's other changes, such as the team's own labels.
    adoption::restore(&mut admitted, stored);
    let mut deploys = match Deploys::read(stored) {
        Ok(deploys) => deploys,
        Err(cause) => {
            let may_accept_deploys = found.is_none_or(|(_, standing)| standing.accepts_deploys);
            return leave_deploys_alone(attempt, admitted, may_accept_deploys, &cause);
        }
    };
    // Whatever gets past this match has its content ignored. `held_by` is the owner if the `ConfigMap` is held after a
    // restore, which only changes the warning.
    let held_by = match found {
        Some((owner, standing)) if standing.accepts_deploys => {
            return accept(attempt, owner, &standing, admitted, deploys);
        }
        Some((owner, standing)) => standing.is_held.then_some(owner),
        // The operator merges it, as when admission is down.
        None if deploys.is_accepted() => return left_to_operator(attempted.clone()),
        None => None,
    };
    // `interpret` returns `None` for an update of the metadata alone.
    let update = deploys.interpret(&stored.metadata, attempted, attempt.manager);
    let warning = update.map(|_| ignore(&mut admitted, attempt, held_by));
    decided(admitted, warning.filter(|_| attempt.has_other_content()))
}

/// Plans the update of a `ConfigMap` whose deploys are unreadable. Once they are readable again, the operator merges any new
/// content, as that of an update which admission has missed.
fn leave_deploys_alone<'a>(
    attempt: Attempt<'a>,
    mut admitted: ConfigMap,
    may_accept_deploys: bool,
    cause: &Unreadable,
) -> Planned<'a> {
    if may_accept_deploys || attempt.leaves_paused() {
        copy_content(attempt.attempted, &mut admitted);
    }
    // Removing only the unreadable annotation asks to discard it. A deployer that replaces the object drops all marks,
    // the adoption's included, and asks for no such thing.
    let attempted = &attempt.attempted.metadata;
    if adopter(attempted).is_some() && annotation(attempted, DEPLOYS_ANNOTATION).is_none() {
        Deploys::discard(&mut admitted.metadata);
        return decided(admitted, None);
    }
    let is_ignored = adoption::entries(&admitted) != adoption::entries(attempt.attempted);
    let outcome = if is_ignored { "Your content is ignored. " } else { "" };
    decided(
        admitted,
        Some(format!("{outcome}{}", cause.describe(&attempt.stored.metadata))),
    )
}

/// Ends the adoption of a `ConfigMap` that is projected no longer. Nothing but admission does so once its owner is deleted.
fn release(attempt: Attempt<'_>) -> Planned<'_> {
    let mut admitted = attempt.attempted.clone();
    let is_deploy = Deploys::read(attempt.stored).is_ok_and(|mut deploys| {
        let update = deploys.interpret(&attempt.stored.metadata, attempt.attempted, attempt.manager);
        update.is_some()
    });
    let (before, after) = (attempt.stored, attempt.attempted);
    // An update that changes no content, label or annotation does not end the adoption. Velero makes one when it
    // restores `managedFields`, before it restores the `ConfigNamespace`.
    if !is_deploy && before.labels() == after.labels() && before.annotations() == after.annotations() {
        return decided(admitted, None);
    }
    // Nothing will deliver a pending deploy after the release, so put it into the content now. An update with content
    // of its own replaces it instead.
    if !is_deploy {
        finish_deploy(&mut admitted);
    }
    // Remove the marks, except for the annotation that lets the same `ConfigNamespace` adopt it again.
    adoption::release_keeping_consent(&mut admitted.metadata);
    let (owner, name) = (
        adopter(&attempt.stored.metadata).unwrap_or_default(),
        attempt.stored.name_any(),
    );
    let warning =
        format!("ConfigNamespace {owner} no longer projects ConfigMap {name}, so this replaces the published values");
    decided(admitted, attempt.has_other_content().then_some(warning))
}

/// Plans the update of a `ConfigMap` that accepts deploys. `admitted` has the stored content and marks.
fn accept<'a>(
    attempt: Attempt<'a>,
    owner: &'a ConfigNamespace,
    standing: &Standing,
    mut admitted: ConfigMap,
    mut deploys: Deploys,
) -> Planned<'a> {
    let Attempt { stored, attempted, .. } = attempt;
    if standing.is_overwritten {
        // The operator has yet to merge an update that admission missed, and merges this one with it.
        copy_content(attempt.attempted, &mut admitted);
        return left_to_operator(admitted);
    }

    let update = deploys.interpret(&stored.metadata, attempted, attempt.manager);
    // The update has no edit of the content. It may still discard the pending deploy, by removing the annotation that
    // describes it.
    let Some(update) = update.filter(|update| !update.is_by_hand() || attempt.has_other_content()) else {
        let is_discarded = annotation(&stored.metadata, PENDING_ANNOTATION).is_some() && !attempt.keeps_note();
        if is_discarded {
            deploys.on(Event::Discarded);
        }
        deploys.write(&mut admitted);
        // A deploy that is reaching the pods of a new template cannot be discarded. Its annotation then returns, and is
        // also the warning.
        let kept = annotation(&admitted.metadata, PENDING_ANNOTATION).filter(|_| is_discarded);
        let warning = kept.map(str::to_owned);
        return decided(admitted, warning);
    };

    admitted.annotations_mut().remove(adoption::IGNORED_ANNOTATION);
    // The manifest of the newest deploy is no new deploy if that one is in effect, or if it was undone and its deployer
    // sends it again, as on every sync of Argo CD. So a repeat does not retry a failed edit.
    let is_undone = |phase: &Phase| update.is_by_deployer && matches!(phase, Phase::Undone(_));
    if update.is_repeat && deploys.pending().is_none_or(|pending| is_undone(&pending.phase)) {
        let warning = describe_repeat(attempt, &deploys);
        deploys.store(&mut admitted);
        return Planned::RepeatedDeploy(Box::new(Admitted::new(admitted, warning)));
    }

    Planned::NewDeploy(Box::new(NewDeploy {
        attempt,
        owner,
        is_detached: standing.is_held || attempt.leaves_paused(),
        admitted,
        deploys,
        update,
    }))
}

fn describe_repeat(attempt: Attempt<'_>, deploys: &Deploys) -> Option<String> {
    if deploys.pending().is_some() {
        return adoption::deploy_status(&attempt.stored.metadata).map(|status| status.message);
    }
    let name = attempt.stored.name_any();
    let warning = format!("ConfigMap {name} keeps the changes that were made through Confman");
    attempt.has_other_content().then_some(warning)
}

/// Keeps the new content for review, unless the `ConfigMap` is paused. Returns the warning.
fn ignore(admitted: &mut ConfigMap, attempt: Attempt<'_>, held_by: Option<&ConfigNamespace>) -> String {
    let (name, attempted) = (admitted.name_any(), attempt.attempted);
    adoption::record_ignored_changes(admitted, attempted);
    // A deploy of the unchanged manifest must not wipe out what was edited by hand.
    let is_edit = EDITORS.contains(&attempt.manager) || !adoption::ignored_changes(&admitted.metadata).is_empty();
    if attempt.leaves_paused() && is_edit {
        copy_content(attempt.attempted, admitted);
        format!("ConfigMap {name} is paused, so this takes effect without a review or a canary")
    } else if let Some(owner) = held_by {
        format!(
            "ConfigMap {name} is held, because Confman has lost its values. Your manifest is ignored, but keep it. A \
             root admin must run: {}",
            ClusterNames::referred_to_by(owner).recover_command()
        )
    } else {
        describe_ignored_update(admitted)
    }
}

fn describe_ignored_update(map: &ConfigMap) -> String {
    let name = map.name_any();
    let advice = if adoption::ignored_changes(&map.metadata).is_empty() {
        "The content in your manifest is ignored, and you can remove the ConfigMap from there".to_owned()
    } else {
        let owner = adopter(&map.metadata).unwrap_or_default();
        let command = adoption::import_command(&map.namespace().unwrap_or_default(), owner, &name);
        format!("Your change is ignored until you submit it for review: {command}")
    };
    format!("ConfigMap {name} keeps the published values of Confman. {advice}")
}
