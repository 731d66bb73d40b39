//! Lets settled rollouts rest, and wakes those whose inputs have changed. Instead of a reconcile each, they share two
//! metadata reads for each Kubernetes namespace.
//!
//! Pods are not listed: one that comes, goes or stops being ready changes the status of its workload, and so its resource
//! version. `ConfigMap`s and the `ConfigNamespace` have watches.
//!
//! A rollout is *settled* when its last reconcile had nothing to write or to wait for. Its `Rest` keeps the resource
//! versions of the objects that this reconcile read. A periodic *survey* reads those versions again, asks the nodes
//! whether the ledger has moved, and triggers a reconcile only if something differs.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use confman_api::ids::{NamespacePath, Timestamp};
use confman_api::rollout::{RolloutObservation, RolloutState};
use confman_crds::{ConfigNamespace, WatchProgress, WorkloadKind};
use futures::channel::mpsc::UnboundedSender;
use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{ApiResource, DynamicObject, ListParams};
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Api, Resource, ResourceExt as _};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

use super::IDLE_POLL_INTERVAL;
use crate::names::ClusterNames;
use crate::runtime::connect;
use crate::runtime::context::Context;
use crate::uid_map::{Forget as _, UidMap};

/// A rollout is reconciled this often even if nothing seems to change.
pub(super) const MAX_REST: Duration = Duration::from_hours(6);
/// The rollouts that a survey has not checked by then are woken.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(30);

/// By the UID of the `ConfigNamespace`.
pub(super) type Resting = UidMap<Arc<Rest>>;

/// What one API call reads.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source {
    Namespace,
    Webhooks,
    Workloads(WorkloadKind),
}

/// Resource versions by source and name; `None` for a missing object.
type VersionMap = BTreeMap<(Source, String), Option<String>>;
/// Resource versions by name, for each source and Kubernetes namespace; `None` if they cannot be read.
type Survey = BTreeMap<(Source, Option<String>), Option<BTreeMap<String, String>>>;

/// The versions of the unwatched objects that one reconcile has read.
#[derive(Default)]
pub(super) struct Versions(Mutex<VersionMap>);

impl Versions {
    pub(super) fn record<K: Resource>(&self, source: Source, name: &str, found: Option<&K>) {
        let version = found.and_then(|found| found.meta().resource_version.clone());
        self.0.lock().insert((source, name.to_owned()), version);
    }

    /// Whether every change to the workloads of `progress` would show in these versions. That needs each of them to
    /// exist and to use `ConfigMap`s, since a read over HTTP changes no Kubernetes object.
    pub(super) fn cover(&self, progress: &WatchProgress) -> bool {
        let versions = self.0.lock();
        versions.keys().any(|(source, _)| *source == Source::Namespace)
            && progress.workloads.iter().all(|workload| {
                let version = versions.get(&(Source::Workloads(workload.kind), workload.name.clone()));
                version.is_some_and(Option::is_some)
                    && workload.unread_since.is_none()
                    && workload.restart.iter().any(|restart| !restart.config_maps.is_empty())
            })
    }
}

/// What the last reconcile of a settled rollout saw.
pub(super) struct Rest {
    path: NamespacePath,
    versions: VersionMap,
    revisions: (u64, u64),
    observation: RolloutObservation,
}

impl Rest {
    pub(super) fn new(
        path: &NamespacePath,
        versions: &Versions,
        state: &RolloutState,
        observation: RolloutObservation,
    ) -> Self {
        Self {
            path: path.clone(),
            versions: versions.0.lock().clone(),
            revisions: (state.view.revision, state.content_revision),
            observation,
        }
    }

    /// Returns `None` if something has changed, or cannot be read. Otherwise repeats the observation, which the nodes keep
    /// only in memory. Nodes that are down change nothing, and the change stream reports what they do once they are back.
    async fn confirm(&self, object: &ConfigNamespace, survey: &mut Survey, context: &Context) -> Option<()> {
        let namespace = object.namespace()?;
        for ((source, name), version) in &self.versions {
            let scope = (*source != Source::Webhooks).then(|| namespace.clone());
            let current = match survey.entry((*source, scope)) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(read_versions(*source, &namespace, name, context).await),
            };
            if current.as_ref()?.get(name) != version.as_ref() {
                return None;
            }
        }
        let cluster = ClusterNames::referred_to_by(object);
        if context.waits_for(&cluster) {
            return Some(());
        }

        let nodes = connect::to_cluster(context, &cluster).await.ok()?.ok()?.client;
        let state = match nodes.get_rollout(&self.path).await {
            Err(error) if error.is_transient() => return Some(()),
            state => state.ok()??,
        };
        if state.can_start || (state.view.revision, state.content_revision) != self.revisions {
            return None;
        }
        let mut observation = self.observation.clone();
        observation.at = Timestamp::from_millis(jiff::Timestamp::now().as_millisecond());
        nodes.report_observation(&self.path, &observation).await.ok()
    }
}

/// Never returns.
pub(super) async fn wake_changed(
    resting: &Resting,
    store: &Store<ConfigNamespace>,
    wake: &UnboundedSender<ObjectRef<ConfigNamespace>>,
    context: &Context,
) {
    let mut ticks = tokio::time::interval(IDLE_POLL_INTERVAL);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let objects = store.state();
        resting.keep(&objects.iter().filter_map(|object| object.uid()).collect());
        let (mut survey, deadline) = (Survey::new(), Instant::now() + SURVEY_TIMEOUT);
        for object in objects {
            let Some(rest) = resting.get_with(&object.uid().unwrap_or_default(), Arc::clone) else {
                continue;
            };
            let confirming = Box::pin(rest.confirm(&object, &mut survey, context));
            if timeout_at(deadline, confirming).await != Ok(Some(())) {
                // Sending fails only if the controller has stopped.
                let _ = wake.unbounded_send(ObjectRef::from_obj(object.as_ref()));
            }
        }
    }
}

/// Lists the workloads of one kind in `namespace`, or reads the cluster-wide object `name`.
async fn read_versions(
    source: Source,
    namespace: &str,
    name: &str,
    context: &Context,
) -> Option<BTreeMap<String, String>> {
    let resource = match source {
        Source::Namespace => ApiResource::erase::<Namespace>(&()),
        Source::Webhooks => ApiResource::erase::<MutatingWebhookConfiguration>(&()),
        Source::Workloads(WorkloadKind::Deployment) => ApiResource::erase::<Deployment>(&()),
        Source::Workloads(WorkloadKind::StatefulSet) => ApiResource::erase::<StatefulSet>(&()),
        Source::Workloads(WorkloadKind::DaemonSet) => ApiResource::erase::<DaemonSet>(&()),
        Source::Workloads(WorkloadKind::Rollout) => return None,
    };
    let found = if matches!(source, Source::Workloads(_)) {
        let api = Api::<DynamicObject>::namespaced_with(context.client.clone(), namespace, &resource);
        api.list_metadata(&ListParams::default()).await.ok()?.items
    } else {
        let api = Api::<DynamicObject>::all_with(context.client.clone(), &resource);
        Vec::from_iter(api.get_metadata_opt(name).await.ok()?)
    };
    found
        .into_iter()
        .map(|it| it.metadata.name.zip(it.metadata.resource_version))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_existing_workloads_that_use_projections_rest() {
        for (exists, config_maps, rests) in [
            (true, vec!["web"], true),
            (false, vec!["web"], false),
            (true, vec![], false),
        ] {
            let workload = json!({"kind": "Deployment", "name": "web", "state": "RollingOut", "updated": 1, "desired": 1,
                "restart": {"values": "a", "configMaps": config_maps}});
            let progress = WatchProgress {
                workloads: vec![serde_json::from_value(workload).expect("a workload")],
                ..WatchProgress::default()
            };
            let (versions, mut found) = (Versions::default(), Deployment::default());
            found.metadata.resource_version = Some("7".to_owned());
            versions.record(
                Source::Workloads(WorkloadKind::Deployment),
                "web",
                exists.then_some(&found),
            );
            assert!(!versions.cover(&progress), "the label was not read");
            versions.record(Source::Namespace, "team", Some(&Namespace::default()));
            assert_eq!(versions.cover(&progress), rests);
        }
    }
}
