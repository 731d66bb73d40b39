//! Reads and stores the fields of a `ConfigNamespace`'s status that the rollout controller owns.

use confman_crds::{ConfigNamespace, ConfigNamespaceStatus, RolloutStatus, WatchProgress};
use kube::ResourceExt as _;
use serde::Serialize;

use super::observe::RolloutOwner;
use crate::error::Error;
use crate::runtime::patch;

/// The status fields that the rollout controller owns. They are always read from the API server, because a stale cached
/// copy could repeat a stage that has passed.
#[derive(Clone, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RolloutProgress {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) rollouts: Vec<RolloutStatus>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) watch_progress: Option<WatchProgress>,
}

impl RolloutProgress {
    pub(super) fn from_status(status: &ConfigNamespaceStatus) -> Self {
        Self {
            rollouts: status.rollouts.clone(),
            watch_progress: status.watch_progress.clone(),
        }
    }

    pub(super) fn rollout(&self, name: &str) -> Option<&RolloutStatus> {
        self.rollouts.iter().find(|found| found.config_map_name == name)
    }

    pub(super) async fn store_rollout(
        &mut self,
        status: &RolloutStatus,
        owner: &RolloutOwner<'_>,
    ) -> Result<(), Error> {
        let edit = |next: &mut Self| {
            let mut all = next.rollouts.iter_mut();
            match all.find(|old| old.config_map_name == status.config_map_name) {
                Some(old) => old.clone_from(status),
                None => next.rollouts.push(status.clone()),
            }
        };
        self.update_and_store(edit, owner).await
    }

    pub(super) async fn store_watch(
        &mut self,
        progress: &WatchProgress,
        owner: &RolloutOwner<'_>,
    ) -> Result<(), Error> {
        self.update_and_store(|next| next.watch_progress = Some(progress.clone()), owner)
            .await
    }

    /// Removes the progress of rollouts and a watch that `owner` no longer configures.
    pub(super) async fn prune(&mut self, owner: &RolloutOwner<'_>) -> Result<(), Error> {
        let spec = &owner.object.spec;
        let edit = |next: &mut Self| {
            next.watch_progress.take_if(|it| match it.rollout {
                Some(_) => spec.rollout.is_none(),
                None => spec.watch.is_none(),
            });
            next.rollouts.retain(|status| {
                let mut projections = spec.projections.iter();
                projections.any(|found| found.rollout.is_some() && found.config_map_name == status.config_map_name)
            });
        };
        self.update_and_store(edit, owner).await
    }

    async fn update_and_store(&mut self, edit: impl FnOnce(&mut Self), owner: &RolloutOwner<'_>) -> Result<(), Error> {
        let mut next = self.clone();
        edit(&mut next);
        let api = owner
            .context
            .namespaced_api::<ConfigNamespace>(&owner.object.namespace().unwrap_or_default());
        patch::patch_status(&api, owner.object, Some(&*self), &next).await?;
        *self = next;
        Ok(())
    }
}
