//! Reports which `ConfigMap`s a namespace has adopted, and what has become of their deploys.
//!
//! No deploy changes `Ready` or `Stalled`, and the health rules of Argo CD and Flux know none of these reasons. Otherwise
//! they could hold back the rest of a release, or the commit that fixes it.

use confman_crds::{ConfigNamespace, DELIVERED, DeployState, DeployStatus};
use confman_translate::adoption::deploy_status;
use confman_translate::config_map::standing::Standing;
use confman_translate::text::{escape_unprintable, truncate};
use kube::ResourceExt as _;

use super::inventory::Inventory;
use crate::reason::{Cause, Reason};
use crate::runtime::conditions::ConditionSpec;
use crate::runtime::context::EventSpec;

/// Condition type: `True` while a deployer's manifest has content that is not published, and absent otherwise.
pub(super) const DRIFTED: &str = "Drifted";
const MAX_MESSAGE_BYTES: usize = 3072;

#[derive(Clone, Debug, Default)]
pub(super) struct Adoptions {
    pub config_maps: Vec<String>,
    pub deploys: Vec<DeployStatus>,
}

impl Adoptions {
    pub(super) fn drifted(&self) -> Option<ConditionSpec> {
        let failures: Vec<_> = self.deploys.iter().filter_map(failure_of).collect();
        Cause::combine(&failures).map(|cause| cause.condition(DRIFTED, "True"))
    }

    /// Corrects the rollout's `Delivered` condition, which knows nothing of a deploy until it is published.
    pub(super) fn delivered(&self, of_rollout: &ConditionSpec) -> ConditionSpec {
        let running = self.deploys.iter().filter(|deploy| deploy.state.is_in_progress());
        let causes: Vec<_> = running.map(|deploy| Reason::Deploying.with(&deploy.message)).collect();
        match Cause::combine(&causes) {
            Some(cause) if of_rollout.status == "True" => cause.condition(DELIVERED, "False"),
            Some(_) | None => of_rollout.clone(),
        }
    }
}

/// Reads the marks of the projections in effect: those of the spec, or else those of the status.
pub(super) fn describe(object: &ConfigNamespace, is_spec_in_effect: bool, inventory: &Inventory) -> Adoptions {
    let projections = match &object.status {
        Some(status) if !is_spec_in_effect => &status.projections,
        Some(_) | None => &object.spec.projections,
    };
    let mut adoptions = Adoptions::default();
    for name in projections.iter().map(|projection| &projection.config_map_name) {
        let mut metadata = inventory.metadata.get(name).cloned().unwrap_or_default();
        metadata.name = Some(name.clone());
        metadata.namespace = object.namespace();
        if Standing::of_metadata(object, &metadata).is_adopted() {
            adoptions.config_maps.push(name.clone());
            adoptions.deploys.extend(deploy_status(&metadata));
        }
    }
    for deploy in &mut adoptions.deploys {
        deploy.message = truncate(&escape_unprintable(&deploy.message), MAX_MESSAGE_BYTES);
    }
    adoptions
}

/// Returns a warning for each failed deploy that `before` does not list.
pub(super) fn failure_events(before: &[DeployStatus], after: &[DeployStatus]) -> Vec<EventSpec> {
    let changed = after.iter().filter(|deploy| !before.contains(deploy));
    let events = changed.filter_map(|deploy| {
        let Cause { reason, message } = failure_of(deploy)?;
        let action = format!("Deploy {}", deploy.config_map_name);
        Some(EventSpec::warning(&reason.to_string(), action, message))
    });
    events.collect()
}

fn failure_of(deploy: &DeployStatus) -> Option<Cause> {
    let reason = match deploy.state {
        DeployState::Ignored => Reason::EditIgnored,
        DeployState::Undone => Reason::DeployUndone,
        DeployState::Refused => Reason::DeployRefused,
        DeployState::Pending | DeployState::RollingOut | DeployState::Updating | DeployState::Unrecorded => {
            return None;
        }
    };
    Some(reason.with(&deploy.message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_deploy_state_has_its_conditions_and_warns_once() {
        let finished = Reason::Delivered.with("").condition(DELIVERED, "True");
        let blocked = Reason::RolloutBlocked.with("").condition(DELIVERED, "False");
        for (state, drift, delivery) in [
            (DeployState::Pending, None, "False"),
            (DeployState::RollingOut, None, "False"),
            (DeployState::Updating, None, "False"),
            (DeployState::Unrecorded, None, "True"),
            (DeployState::Undone, Some("DeployUndone"), "True"),
            (DeployState::Refused, Some("DeployRefused"), "True"),
            (DeployState::Ignored, Some("EditIgnored"), "True"),
        ] {
            let adoptions = Adoptions {
                config_maps: Vec::new(),
                deploys: vec![DeployStatus {
                    config_map_name: "web".to_owned(),
                    state,
                    message: String::new(),
                }],
            };
            assert_eq!(adoptions.drifted().map(|found| found.reason).as_deref(), drift);
            assert_eq!(adoptions.delivered(&finished).status, delivery);
            assert_eq!(adoptions.delivered(&blocked), blocked);
            assert_eq!(
                failure_events(&[], &adoptions.deploys).len(),
                usize::from(state.has_failed())
            );
            assert!(failure_events(&adoptions.deploys, &adoptions.deploys).is_empty());
        }
    }
}
