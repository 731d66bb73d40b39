//! Reads and stores the fields of a `ConfigNamespace`'s status that the rollout controller owns.
//!
//! These are `status.watchProgress`, which has the progress of the nodes' ledger for rollouts and the watch alike, and
//! `status.rollouts`, with one entry for each projection that is rolled out. `watchProgress.rollout` exists only if the
//! ledger is in use.

pub(super) mod events;

use confman_crds::{
    ConfigNamespace, ConfigNamespaceStatus, ROLLOUT_RETRY_ANNOTATION, ReaderProgress, RolloutStatus, WatchProgress,
};
use confman_translate::reader_rollout::has_restart_stage;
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

/// Returns the progress from which the ledger of the cluster `cluster_id` goes on. Log indexes mean nothing in another
/// cluster, but the record of which files the pods have stays true, and spares them a restart.
pub(super) fn in_cluster(mut stored: WatchProgress, object: &ConfigNamespace, cluster_id: &str) -> WatchProgress {
    let mut copies = Vec::new();
    if stored.cluster_id != cluster_id {
        copies = stored.rollout.map_or_default(|own| own.copies);
        let mut workloads = stored.workloads;
        workloads.retain(|workload| workload.restart.iter().any(|restart| !restart.config_maps.is_empty()));
        stored = WatchProgress {
            cluster_id: cluster_id.to_owned(),
            workloads,
            ..WatchProgress::default()
        };
    }
    stored.rollout.get_or_insert_with(|| ReaderProgress {
        retry_annotation: object.annotations().get(ROLLOUT_RETRY_ANNOTATION).cloned(),
        copies,
        ..ReaderProgress::default()
    });
    stored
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

    /// Replaces or adds the entry of a projection, without storing it.
    pub(super) fn set_rollout(&mut self, status: RolloutStatus) {
        let mut stored = self.rollouts.iter_mut();
        match stored.find(|old| old.config_map_name == status.config_map_name) {
            Some(old) => *old = status,
            None => self.rollouts.push(status),
        }
    }

    /// Stores `watch`, and replaces or adds each of `rollouts`.
    pub(super) async fn store(
        &mut self,
        watch: &WatchProgress,
        rollouts: &[RolloutStatus],
        owner: &RolloutOwner<'_>,
    ) -> Result<(), Error> {
        let mut next = self.clone();
        next.watch_progress = Some(watch.clone());
        for status in rollouts {
            next.set_rollout(status.clone());
        }
        self.replace(next, owner).await
    }

    /// Whether the nodes' ledger runs the projections' rollouts and the watch too.
    pub(super) fn covers_all(&self) -> bool {
        self.watch_progress
            .iter()
            .flat_map(|progress| &progress.rollout)
            .any(|own| own.covers_all)
    }

    /// Removes the progress of rollouts and a watch that `owner` no longer configures.
    pub(super) async fn prune(&mut self, owner: &RolloutOwner<'_>) -> Result<(), Error> {
        let spec = &owner.object.spec;
        let has_restart_stage = has_restart_stage(spec);
        let has_other_kind = spec.watch.is_some() || spec.projections.iter().any(|found| found.rollout.is_some());
        let mut next = self.clone();
        next.watch_progress.take_if(|progress| match &progress.rollout {
            Some(own) if own.covers_all && has_other_kind => false,
            Some(_) => spec.rollout.is_none(),
            None => !has_other_kind,
        });
        next.rollouts.retain(|status| {
            let mut projections = spec.projections.iter();
            projections.any(|found| {
                (found.rollout.is_some() || has_restart_stage) && found.config_map_name == status.config_map_name
            })
        });
        self.replace(next, owner).await
    }

    /// Stores `next`, unless it is the same.
    pub(super) async fn replace(&mut self, next: Self, owner: &RolloutOwner<'_>) -> Result<(), Error> {
        let api = owner
            .context
            .namespaced_api::<ConfigNamespace>(&owner.object.namespace().unwrap_or_default());
        patch::patch_status(&api, owner.object, Some(&*self), &next).await?;
        *self = next;
        Ok(())
    }
}
