//! Decides what becomes of an update of an adopted `ConfigMap`, without I/O.

use confman_crds::ConfigNamespace;
use confman_translate::adoption;
use confman_translate::adoption::deploys::{Deploys, Phase, Update};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::deploy::{Admitted, Attempt, NewDeploy};
use crate::deploy::{self, is_accepted};
use crate::names::ClusterNames;

/// The `ConfigNamespace` that has adopted the `ConfigMap`.
#[derive(Clone, Copy)]
pub(crate) enum Owner<'a> {
    Found(&'a ConfigNamespace),
    Deleted,
    /// The lookup has failed.
    Unknown,
}

pub(crate) enum Planned<'a> {
    Decided(Box<Admitted>),
    /// The manifest is that of the newest deploy.
    RepeatedDeploy(Box<Admitted>),
    /// The workloads and the nodes decide how it arrives.
    NewDeploy(Box<NewDeploy<'a>>),
}

fn decided<'a>(map: ConfigMap, warning: Option<String>) -> Planned<'a> {
    Planned::Decided(Box::new(Admitted::new(map, warning)))
}

/// Names the `ConfigNamespace` that has adopted `stored`.
pub(crate) fn adopter(stored: &ConfigMap) -> Option<&str> {
    adoption::consents_to(&stored.metadata).filter(|_| adoption::is_adopted(&stored.metadata))
}

pub(crate) fn plan<'a>(attempt: Attempt<'a>, owner: Owner<'a>) -> Planned<'a> {
    let Attempt { stored, attempted, .. } = attempt;
    let name = stored.name_any();
    let standing = match owner {
        Owner::Found(owner) => standing_with(owner, &name),
        Owner::Deleted => Standing::Abandoned,
        Owner::Unknown => Standing::Projected,
    };
    if matches!(standing, Standing::Abandoned) {
        return release(attempt);
    }
    let mut admitted = attempted.clone();
    adoption::restore(&mut admitted, stored);
    match owner {
        Owner::Found(owner) if owner.status.iter().any(|it| is_accepted(&it.projections, &name)) => {
            let is_detached = adoption::is_paused(&attempted.metadata) || matches!(standing, Standing::Held(_));
            accept(attempt, owner, is_detached, admitted)
        }
        // The operator merges it, as when admission is down.
        Owner::Unknown if Deploys::read(stored).is_accepted => Planned::Decided(Box::new(Admitted {
            map: attempted.clone(),
            warning: None,
        })),
        Owner::Found(_) | Owner::Deleted | Owner::Unknown => {
            let update = Deploys::read(stored).interpret(&stored.metadata, attempted, attempt.manager);
            let warning = update.map(|update| ignore(&mut admitted, attempted, &update, &standing));
            decided(admitted, warning.filter(|_| attempt.has_other_content()))
        }
    }
}

/// Ends the adoption of a `ConfigMap` that is projected no longer. Nothing but admission does so once its owner is deleted.
fn release(attempt: Attempt<'_>) -> Planned<'_> {
    let mut admitted = attempt.attempted.clone();
    adoption::release_keeping_consent(&mut admitted.metadata);
    let (owner, name) = (adopter(attempt.stored).unwrap_or_default(), attempt.stored.name_any());
    let warning =
        format!("ConfigNamespace {owner} no longer projects ConfigMap {name}, so this replaces the published values");
    decided(admitted, attempt.has_other_content().then_some(warning))
}

/// Plans the update of a `ConfigMap` that accepts deploys. `admitted` has the stored content and marks.
fn accept<'a>(
    attempt: Attempt<'a>,
    owner: &'a ConfigNamespace,
    is_detached: bool,
    mut admitted: ConfigMap,
) -> Planned<'a> {
    let Attempt { stored, attempted, .. } = attempt;
    if deploy::is_overwritten(stored) {
        // The operator has yet to merge an update that admission missed, and merges this one with it.
        admitted.data.clone_from(&attempted.data);
        admitted.binary_data.clone_from(&attempted.binary_data);
        return decided(admitted, None);
    }
    let mut deploys = Deploys::read(stored);
    let Some(update) = deploys.interpret(&stored.metadata, attempted, attempt.manager) else {
        deploys.write(&mut admitted);
        return decided(admitted, None);
    };
    admitted.annotations_mut().remove(adoption::IGNORED_ANNOTATION);
    if update.is_repeat {
        let warning = describe_repeat(attempt, &deploys);
        deploy::store(&mut deploys, &mut admitted);
        return Planned::RepeatedDeploy(Box::new(Admitted::new(admitted, warning)));
    }
    Planned::NewDeploy(Box::new(NewDeploy {
        attempt,
        owner,
        is_detached,
        admitted,
        deploys,
        update,
    }))
}

fn describe_repeat(attempt: Attempt<'_>, deploys: &Deploys) -> Option<String> {
    if let Some(pending) = &deploys.pending {
        let status = adoption::deploy_status(&attempt.stored.metadata)?;
        return matches!(pending.phase, Phase::Undone(_)).then_some(status.message);
    }
    let name = attempt.stored.name_any();
    let warning = format!("ConfigMap {name} keeps the changes that were made through Confman");
    attempt.has_other_content().then_some(warning)
}

/// Keeps the new content of `attempted` for review, unless the `ConfigMap` is paused. Returns the warning.
fn ignore(admitted: &mut ConfigMap, attempted: &ConfigMap, update: &Update, standing: &Standing) -> String {
    let name = admitted.name_any();
    adoption::record_ignored_changes(admitted, attempted);
    // A deploy of the unchanged manifest must not wipe out what was edited by hand.
    let is_edit = update.is_by_hand() || !adoption::ignored_changes(&admitted.metadata).is_empty();
    if adoption::is_paused(&attempted.metadata) && is_edit {
        admitted.data.clone_from(&attempted.data);
        admitted.binary_data.clone_from(&attempted.binary_data);
        format!("ConfigMap {name} is paused, so this takes effect without a review or a canary")
    } else if let Standing::Held(cluster) = standing {
        format!(
            "ConfigMap {name} is held, because Confman has lost its values. Your manifest is ignored, but keep it. A \
             root admin must run: {}",
            cluster.recover_command()
        )
    } else {
        describe_ignored_update(admitted)
    }
}

/// What a `ConfigMap` is to the `ConfigNamespace` that has adopted it.
#[derive(Debug)]
enum Standing {
    /// Also assumed if the lookup fails.
    Projected,
    /// This cluster lacks its content.
    Held(ClusterNames),
    /// It is projected no longer.
    Abandoned,
}

fn standing_with(owner: &ConfigNamespace, name: &str) -> Standing {
    let accepted = owner.status.iter().flat_map(|status| &status.projections);
    let mut projections = owner.spec.projections.iter().chain(accepted);
    let mut held = owner.status.iter().flat_map(|status| &status.held_config_maps);
    if !projections.any(|projection| projection.config_map_name == name) {
        Standing::Abandoned
    } else if held.any(|map| map.name == name) {
        Standing::Held(ClusterNames::referred_to_by(owner))
    } else {
        Standing::Projected
    }
}

fn describe_ignored_update(map: &ConfigMap) -> String {
    let name = map.name_any();
    let advice = if adoption::ignored_changes(&map.metadata).is_empty() {
        "The content in your manifest is ignored, and you can remove the ConfigMap from there".to_owned()
    } else {
        let owner = adopter(map).unwrap_or_default();
        let command = adoption::import_command(&map.namespace().unwrap_or_default(), owner, &name);
        format!("Your change is ignored until you submit it for review: {command}")
    };
    format!("ConfigMap {name} keeps the published values of Confman. {advice}")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_listed_config_map_is_held() {
        let projections = ["web", "jobs"].map(|name| json!({"configMapName": name, "format": "keys"}));
        let owner = json!({"metadata": {"name": "shop"}, "status": {"heldConfigMaps": [{"name": "web"}]},
            "spec": {"clusterRef": {"name": "demo"}, "path": "/shop", "projections": projections}});
        let owner = serde_json::from_value(owner).expect("a namespace");
        assert!(matches!(standing_with(&owner, "web"), Standing::Held(_)));
        assert!(matches!(standing_with(&owner, "jobs"), Standing::Projected));
        assert!(matches!(standing_with(&owner, "other"), Standing::Abandoned));
    }
}
