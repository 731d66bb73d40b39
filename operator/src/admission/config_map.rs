//! Admission for an adopted `ConfigMap`: keeps its marks and, unless it accepts deploys, its published values.

use std::time::Duration;

use confman_crds::ConfigNamespace;
use confman_translate::adoption;
use confman_translate::adoption::deploys::{Deploys, Update};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use super::deploy::Review;
use super::review::{AdmissionRequest, Denial, Mutation, PatchOp, parse, require_object};
use super::state::Admission;
use crate::deploy::is_accepted;
use crate::names::ClusterNames;

/// The API server waits for ten seconds, and then lets the update pass unchanged.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
/// The parts of a `ConfigMap` that admission may change.
const MUTABLE_PATHS: [&str; 6] = [
    "/data",
    "/binaryData",
    "/immutable",
    "/metadata/labels",
    "/metadata/annotations",
    "/metadata/managedFields",
];

/// Handles an update by anyone but the operator, whose writes the webhook does not match.
pub(super) async fn on_update(admission: &Admission, request: &AdmissionRequest<'_>) -> Result<Mutation, Denial> {
    let attempted: ConfigMap = parse(require_object(request.object)?)?;
    let stored: ConfigMap = parse(require_object(request.old_object)?)?;
    let Some(owner) = adoption::consents_to(&stored.metadata).filter(|_| adoption::is_adopted(&stored.metadata)) else {
        return Ok(Mutation::default());
    };
    let name = &request.name;
    let mut admitted = attempted.clone();
    adoption::restore(&mut admitted, &stored);
    let has_other_content = adoption::entries(&attempted) != adoption::entries(&stored);
    let lookup = admission
        .lookup
        .get_object::<ConfigNamespace>(&request.namespace, owner);
    let found = tokio::time::timeout(LOOKUP_TIMEOUT, lookup)
        .await
        .ok()
        .and_then(Result::ok);
    let standing = match &found {
        None => Standing::Projected,
        Some(None) => Standing::Abandoned,
        Some(Some(owner)) => standing_with(owner, name),
    };
    let accepts_deploys = match &found {
        None => Deploys::read(&stored).is_accepted,
        Some(owner) => owner
            .iter()
            .flat_map(|owner| &owner.status)
            .any(|status| is_accepted(&status.projections, name)),
    };
    let warning = if matches!(standing, Standing::Abandoned) {
        admitted.clone_from(&attempted);
        adoption::release_keeping_consent(&mut admitted.metadata);
        has_other_content.then(|| {
            format!(
                "ConfigNamespace {owner} no longer projects ConfigMap {name}, so this replaces the published values"
            )
        })
    } else if accepts_deploys {
        let Some(owner) = found.flatten() else {
            // The operator merges it, as when admission is down.
            return Ok(Mutation::default());
        };
        let review = Review {
            admission,
            request,
            owner: &owner,
            stored: &stored,
            attempted: &attempted,
            is_detached: adoption::is_paused(&attempted.metadata) || matches!(standing, Standing::Held(_)),
        };
        Box::pin(review.admit(&mut admitted)).await?
    } else {
        let manager = request.options["fieldManager"].as_str().unwrap_or_default();
        let update = Deploys::read(&stored).interpret(&stored.metadata, &attempted, manager);
        let warning = update.map(|update| ignore(&mut admitted, &attempted, &update, &standing));
        warning.filter(|_| has_other_content)
    };
    adoption::disown_content(&mut admitted.metadata);
    let patch = patch_between(&attempted, &admitted);
    Ok(Mutation { patch, warning })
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
            "ConfigMap {name} is held, because Confman has lost its values. Your manifest is ignored, but keep it. A root admin must run: {}",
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
    /// It is projected no longer. Nothing but admission hands it back once its owner is deleted.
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
        let owner = adoption::consents_to(&map.metadata).unwrap_or_default();
        let command = adoption::import_command(&map.namespace().unwrap_or_default(), owner, &name);
        format!("Your change is ignored until you submit it for review: {command}")
    };
    format!("ConfigMap {name} keeps the published values of Confman. {advice}")
}

fn patch_between(attempted: &ConfigMap, admitted: &ConfigMap) -> Vec<PatchOp> {
    let before = json!(attempted);
    let after = json!(admitted);
    let changed = MUTABLE_PATHS
        .into_iter()
        .filter(|path| before.pointer(path) != after.pointer(path));
    let operations = changed.map(|path| match after.pointer(path) {
        Some(value) => PatchOp::set(path, value.clone()),
        None => PatchOp::remove(path.to_owned()),
    });
    operations.collect()
}

#[cfg(test)]
mod tests {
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
