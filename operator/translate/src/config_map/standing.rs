//! What a `ConfigMap` is to a `ConfigNamespace`, from the marks of the one and the status of the other.
//!
//! Confman marks the `ConfigMap` with labels and annotations. A `ConfigMap` that Helm or another deployer has created
//! *consents* to its adoption with an annotation that names a `ConfigNamespace`. A `Standing` answers two separate
//! questions: `Claim` says who may write the `ConfigMap`, and `Adoption` how far its adoption has come.

use confman_crds::{ConfigNamespace, ConfigNamespaceStatus, PROJECTION_LABEL, Projection};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use super::{NEXT_OWNER_ANNOTATION, adopter, annotation, consents_to, is_overwritten, is_paused, owner_name};
use crate::workload::controller_of;

/// The field manager of the operator.
pub const FIELD_MANAGER: &str = "confman-operator";

#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Standing {
    pub claim: Claim,
    pub adoption: Adoption,
    /// Whether it has been a projection of this `ConfigNamespace`, or of one that was deleted.
    pub was_projected: bool,
    /// Whether the status lists it as held: the nodes do not account for its content, as after a restore.
    pub is_held: bool,
    pub is_paused: bool,
    /// Whether it is adopted, and an update that admission has missed has changed it since the last write.
    pub is_overwritten: bool,
    pub accepts_deploys: bool,
}

/// The part of a [`Standing`] that a `ConfigMap` tells by itself. It serves callers that have yet to find or create the
/// `ConfigNamespace`. Each name is that of a `ConfigNamespace`.
#[derive(Clone, Copy, Debug)]
pub struct Marks<'a> {
    /// The one that has last written it.
    pub writer: Option<&'a str>,
    /// The one that may adopt it, or has adopted it.
    pub consent: Option<&'a str>,
    /// The one that has adopted it.
    pub adopter: Option<&'a str>,
    pub is_paused: bool,
}

impl<'a> Marks<'a> {
    pub fn of(map: &'a ObjectMeta) -> Self {
        Self {
            writer: owner_name(map),
            consent: consents_to(map),
            adopter: adopter(map),
            is_paused: is_paused(map),
        }
    }

    /// The one that writes it, or will once it has adopted it.
    pub fn claimant(self) -> Option<&'a str> {
        self.writer.or(self.consent)
    }

    pub const fn is_adopted(self) -> bool {
        self.adopter.is_some()
    }
}

/// Whose a `ConfigMap` is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Claim {
    Own,
    /// A controller owner reference names this kind and object.
    Controller(String),
    /// This other `ConfigNamespace` has it, and will hand it over.
    Promised(String),
    /// This other `ConfigNamespace` has it.
    Other(String),
    /// Somebody else has made it.
    Foreign,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Adoption {
    None,
    /// It has consented, and is still its deployer's.
    Awaited,
    /// It has consented, and the operator writes it already.
    Consented,
    Done,
}

impl Standing {
    /// The spec of `owner` must be the one in effect.
    pub fn of(owner: &ConfigNamespace, map: &ConfigMap) -> Self {
        let mut standing = Self::of_metadata(owner, &map.metadata);
        standing.is_overwritten = standing.is_adopted() && is_overwritten(map);
        standing
    }

    /// Like [`Self::of`], for an `owner` whose spec may be refused or await approval.
    pub fn as_accepted(owner: &ConfigNamespace, map: &ConfigMap) -> Self {
        Self {
            accepts_deploys: accepts_deploys(accepted_projections(owner), &map.name_any()),
            ..Self::of(owner, map)
        }
    }

    /// Like [`Self::of`], but cannot tell whether it is overwritten.
    pub fn of_metadata(owner: &ConfigNamespace, map: &ObjectMeta) -> Self {
        let (own_name, name) = (owner.name_any(), map.name.as_deref().unwrap_or_default());
        let marks = Marks::of(map);
        let has_consented = marks.consent == Some(&own_name);
        let is_handed_over = marks.writer.is_some_and(|writer| writer != own_name);
        let adoption = if (is_listed_as_adopted(owner, name) && !is_handed_over) || marks.adopter == Some(&own_name) {
            Adoption::Done
        } else if !has_consented {
            Adoption::None
        } else if marks.writer.is_none() {
            Adoption::Awaited
        } else {
            Adoption::Consented
        };
        let has_label = map.labels.iter().any(|labels| labels.contains_key(PROJECTION_LABEL));
        let mut held = owner.status.iter().flat_map(|status| &status.held_config_maps);
        Self {
            claim: find_claim(&own_name, map, adoption, has_label),
            adoption,
            was_projected: marks
                .writer
                .map_or(has_label || adoption == Adoption::Done, |writer| writer == own_name),
            is_held: held.any(|held| held.name == name),
            is_paused: marks.is_paused,
            is_overwritten: false,
            accepts_deploys: accepts_deploys(&owner.spec.projections, name),
        }
    }

    pub fn is_adopted(&self) -> bool {
        self.adoption == Adoption::Done
    }

    /// Whether it has the content of a deploy that is yet to be merged.
    pub const fn has_unmerged_deploy(&self) -> bool {
        self.accepts_deploys && self.is_overwritten
    }
}

/// Without any mark, the operator must have written the `ConfigMap` with the projection label. The label is required because
/// the operator also writes `ConfigMap`s that are not projections.
fn find_claim(own_name: &str, map: &ObjectMeta, adoption: Adoption, has_label: bool) -> Claim {
    if let Some(controller) = controller_of(map) {
        return Claim::Controller(format!("{} {}", controller.kind, controller.name));
    }
    let mut managers = map.managed_fields.iter().flatten();
    let is_generated = has_label && managers.any(|entry| entry.manager.as_deref() == Some(FIELD_MANAGER));
    match Marks::of(map).claimant() {
        Some(name) if name == own_name => Claim::Own,
        Some(other) if annotation(map, NEXT_OWNER_ANNOTATION) == Some(own_name) => Claim::Promised(other.to_owned()),
        Some(other) => Claim::Other(other.to_owned()),
        None if adoption == Adoption::Done || is_generated => Claim::Own,
        None => Claim::Foreign,
    }
}

/// The status remembers an adoption, since a deploy can remove all marks while admission is down.
pub fn is_listed_as_adopted(owner: &ConfigNamespace, name: &str) -> bool {
    let mut listed = owner.status.iter().flat_map(|status| &status.adopted_config_maps);
    listed.any(|found| found == name)
}

/// The projections that the nodes have last accepted.
pub fn accepted_projections(owner: &ConfigNamespace) -> &[Projection] {
    owner.status.as_ref().map_or(&[], |status| &status.projections)
}

/// Whether the spec of `owner` projects the `ConfigMap` `name`, or the last accepted one does.
pub fn is_projected(owner: &ConfigNamespace, name: &str) -> bool {
    let mut projections = owner.spec.projections.iter().chain(accepted_projections(owner));
    projections.any(|projection| projection.config_map_name == name)
}

pub fn accepts_deploys(projections: &[Projection], name: &str) -> bool {
    let mut named = projections
        .iter()
        .filter(|projection| projection.config_map_name == name);
    named.any(|projection| projection.accept_deploys == Some(true))
}

/// Whether a deployer may write any `ConfigMap` of the namespace.
pub fn has_deployer(status: &ConfigNamespaceStatus) -> bool {
    let mut projections = status.projections.iter();
    !status.adopted_config_maps.is_empty() || projections.any(|projection| projection.accept_deploys == Some(true))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn status_and_spec_decide_on_each_config_map_by_name() {
        let projection = |name: &str| json!({"configMapName": name, "format": "keys", "acceptDeploys": true});
        let owner = json!({"metadata": {"name": "shop"},
            "spec": {"clusterRef": {"name": "demo"}, "path": "/shop", "projections": [projection("jobs")]},
            "status": {"heldConfigMaps": [{"name": "web"}], "projections": [projection("web")]}});
        let owner = serde_json::from_value(owner).expect("a namespace");
        for (name, expected) in [
            ("web", [true; 3]),
            ("jobs", [true, false, false]),
            ("other", [false; 3]),
        ] {
            let map = serde_json::from_value(json!({"metadata": {"name": name}})).expect("a ConfigMap");
            let standing = Standing::as_accepted(&owner, &map);
            let found = [is_projected(&owner, name), standing.is_held, standing.accepts_deploys];
            assert_eq!(found, expected, "{name}");
        }
    }
}
