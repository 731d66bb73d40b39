//! The observe step: reads publications, `ConfigMap`s, workloads, pods and metrics for the planners.

use std::collections::BTreeMap;

use confman_api::client::{ClientError, OperatorClient};
use confman_api::cluster_version::STAGED_READS_VERSION;
use confman_api::ids::{NamespacePath, Period};
use confman_api::projection::{Projection as Files, Publication};
use confman_api::rollout::RolloutView;
use confman_crds::{ConfigNamespace, ConfmanCluster, Projection, RolloutStatus, WorkloadKind, WorkloadRef};
use confman_translate::rollout::Stage;
use futures::future::join_all;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::ListParams;

use super::contents::required_snapshots;
use super::facts::{Actions, Facts, MissingFacts, PodState, Workload};
use super::failed::LeftOut;
use super::observed::Observed;
use super::readers::{Canary, is_running};
use super::{diagnostics, failed, pod, workload};
use crate::controllers::config_map::plan::{content_digest, to_projection};
use crate::controllers::config_map::{self, snapshot_name, source};
use crate::controllers::delivery;
use crate::error::{Error, is_forbidden};
use crate::names::cluster_version;
use crate::reason::Cause;
use crate::rollout_phase::saturating_i64;
use crate::runtime::context::{Context, ROLLOUT_ROLE, role_binding_command};

/// The `ConfigNamespace` whose rollouts and watch are being reconciled, with the clients that the I/O steps need.
pub(super) struct RolloutOwner<'a> {
    /// The object. Its spec's `projections`, `watch`, `rollout` and `deletionPolicy` are replaced with the accepted ones from its
    /// status.
    pub(super) object: &'a ConfigNamespace,
    pub(super) path: NamespacePath,
    pub(super) cluster: &'a ConfmanCluster,
    pub(super) node_client: &'a OperatorClient,
    pub(super) context: &'a Context,
}

impl<'a> RolloutOwner<'a> {
    pub(super) fn namespace(&self) -> String {
        self.object.namespace().unwrap_or_default()
    }

    /// Reads the content, publications and `ConfigMap`s for the rollout of `projection`. The inner error is a permanent
    /// error from the nodes, to report in the status; the outer one is retried.
    pub(super) async fn observe_rollout(
        &self,
        projection: &'a Projection,
        stages: &'a [Stage],
        bake: Period,
        mut stored_status: Option<RolloutStatus>,
    ) -> Result<Result<Observed<'a>, Cause>, Error> {
        let name = &projection.config_map_name;
        let can_leave_out = cluster_version(self.cluster) >= STAGED_READS_VERSION;
        let mut left_out = LeftOut::default();
        if let Some(stored) = stored_status.as_ref().filter(|_| can_leave_out) {
            match self.list_publications(projection, stored).await {
                Ok(found) => left_out = LeftOut::choose(self.object, stored, &found),
                Err(error) => return source::classify_error(name, error).map(Err),
            }
        }
        let fetched =
            source::fetch_files_without(self.object, projection, &left_out.indexes(), self.node_client).await?;
        let (live_content, render_failure) = match (fetched, &stored_status) {
            (Ok(live_content), _) => (live_content, None),
            // Keep monitoring the previous change even though the newest cannot be rendered.
            (Err(failure), Some(stored_status)) => {
                let empty = Files {
                    index: stored_status.revision.unsigned_abs(),
                    ..Files::default()
                };
                (empty, Some(failure))
            }
            (Err(failure), None) => return Ok(Err(failure)),
        };
        let (mut held, mut publications) = (Vec::new(), Vec::new());
        if let Some(stored) = &mut stored_status {
            let all = match self.list_publications(projection, stored).await {
                Ok(found) => found,
                Err(error) => return source::classify_error(name, error).map(Err),
            };
            if can_leave_out && LeftOut::choose(self.object, stored, &all) != left_out {
                return Err(Error::Incomplete(
                    "content without the held changes, since a publish came between",
                ));
            }
            (held, publications) = left_out.split(stored, all);
        }
        let mut config_maps = BTreeMap::new();
        for stage in stages {
            let found = config_map::read(self.object, &stage.config_map, self.context).await?;
            config_maps.extend(found.map(|map| (stage.config_map.clone(), map)));
        }
        // Read every snapshot that the plan may need: for the stored status, the stages' current contents and the live
        // content.
        let mut names = stored_status.as_ref().map(required_snapshots).unwrap_or_default();
        let stage_digests = config_maps.values().map(|map| content_digest(&to_projection(map)));
        let digests = stage_digests.chain([content_digest(&live_content)]);
        names.extend(digests.map(|digest| snapshot_name(name, &digest)));
        for name in names {
            let found = config_map::read(self.object, &name, self.context).await?;
            config_maps.extend(found.map(|map| (name, map)));
        }
        Ok(Ok(Observed {
            owner: self.object,
            projection_name: name,
            stages,
            bake,
            live_content,
            render_failure,
            stored_status,
            publications,
            held,
            config_maps,
        }))
    }

    async fn list_publications(
        &self,
        projection: &Projection,
        status: &RolloutStatus,
    ) -> Result<Vec<Publication>, ClientError> {
        let (effective, after) = (
            projection.effective.unwrap_or(false),
            failed::publications_start(status),
        );
        let listed = self
            .node_client
            .list_all_publications(&self.path, effective, after.unsigned_abs(), u64::MAX);
        listed.await
    }

    /// Reads how far the descendants that the running stages select have got with the running changes.
    pub(super) async fn observe_canaries(&self, rollout: &RolloutView) -> Result<Vec<Canary>, Error> {
        let Some(attempt) = rollout.attempt.as_ref().filter(|it| !it.namespaces.is_empty()) else {
            return Ok(Vec::new());
        };
        let running = rollout.changes.iter().filter(|it| is_running(it));
        let (first, last) = (
            running.clone().map(|it| it.first_index.unwrap_or(it.index)).min(),
            running.clone().map(|it| it.index).max(),
        );
        let descendants = delivery::monitored_descendants(self.object, self.context.stores());
        let mut canaries = Vec::new();
        for selected in &attempt.namespaces {
            let is_selected = |path: &NamespacePath| path == selected || path.is_below(selected);
            let found: Vec<_> = descendants.iter().filter(|it| is_selected(&it.path)).collect();
            canaries.extend(found.is_empty().then(|| Canary::Unmonitored(selected.clone())));
            for descendant in found {
                let after = first.unwrap_or(1).saturating_sub(1);
                let listed = self
                    .node_client
                    .list_publications(&descendant.path, true, after, last.unwrap_or(0));
                let listed = listed.await.map_err(Error::node("list what a descendant inherits"))?;
                // A descendant that overrides the keys has nothing to test.
                let covers = |index| {
                    running
                        .clone()
                        .any(|it| (it.first_index.unwrap_or(it.index)..=it.index).contains(&index))
                };
                let inherited = listed.iter().filter(|it| covers(it.index));
                let reports = inherited.filter_map(|it| descendant.report(saturating_i64(it.index)));
                canaries.extend(reports.map(Canary::Reported));
            }
        }
        Ok(canaries)
    }

    /// Reads the workloads `names`, then runs `plan` repeatedly, reading the facts that it lacks, until it lacks none.
    pub(super) async fn plan_with_facts<S>(
        &self,
        names: &[WorkloadRef],
        plan: impl Fn(&Facts) -> (S, Actions),
    ) -> Result<(S, Actions), Error> {
        let mut facts = Facts::default();
        for name in names {
            let found = match self.get_workload(name).await {
                Ok(found) => found.map(Ok),
                Err(error) if is_forbidden(&error) => Some(Err(self.forbidden_message())),
                Err(error) => return Err(Error::kubernetes("read a workload")(error)),
            };
            facts.workloads.extend(found.map(|found| (name.clone(), found)));
        }
        facts.now = jiff::Timestamp::now();
        loop {
            let (status, actions) = plan(&facts);
            let MissingFacts { pods, queries } = &actions.missing;
            // Read pods first, since they determine which queries are due.
            if !pods.is_empty() {
                for name in pods {
                    self.add_pods(name, &mut facts).await?;
                }
            } else if queries.is_empty() {
                return Ok((status, actions));
            } else {
                let client = self.context.prometheus.get(self.cluster, &self.context.client).await;
                let results = queries.iter().map(async |query| client.clone()?.query(query).await);
                facts
                    .samples
                    .extend(queries.iter().cloned().zip(join_all(results).await));
            }
        }
    }

    async fn get_workload(&self, name: &WorkloadRef) -> kube::Result<Option<Workload>> {
        let (context, namespace) = (self.context, &self.namespace());
        Ok(match name.kind {
            WorkloadKind::Deployment => {
                let found = context.namespaced_api(namespace).get_opt(&name.name).await?;
                found.map(workload::from_deployment)
            }
            WorkloadKind::StatefulSet => {
                // Check that the rollout role is bound in this namespace by reading a `Deployment`. Reading the
                // `StatefulSet` would not show that, since the operator may read those everywhere.
                let deployments = context.namespaced_api::<Deployment>(namespace);
                deployments.get_metadata_opt(&name.name).await?;
                let found = context.namespaced_api(namespace).get_opt(&name.name).await?;
                found.map(workload::from_stateful_set)
            }
            WorkloadKind::DaemonSet => {
                let found = context.namespaced_api(namespace).get_opt(&name.name).await?;
                found.map(workload::from_daemon_set)
            }
        })
    }

    async fn add_pods(&self, name: &WorkloadRef, facts: &mut Facts) -> Result<(), Error> {
        let Some(Ok(found)) = facts.workloads.get_mut(name) else {
            return Err(Error::Incomplete("workload for these pods"));
        };
        let (namespace, params) = (self.namespace(), ListParams::default().labels(&found.selector));
        match self.context.namespaced_api::<Pod>(&namespace).list(&params).await {
            Ok(pods) => {
                let owned = pods.iter().filter_map(|it| pod::from_kubernetes(name, it, facts.now));
                let (evicted, others) = owned.partition(|pod| pod.state == PodState::Evicted);
                (found.evicted, found.pods) = (evicted, Some(others));
                diagnostics::add_causes_from_events(found, &self.context.namespaced_api(&namespace)).await;
            }
            Err(error) if is_forbidden(&error) => {
                drop(facts.workloads.insert(name.clone(), Err(self.forbidden_message())));
            }
            Err(error) => return Err(Error::kubernetes("list the pods of a workload")(error)),
        }
        Ok(())
    }

    fn forbidden_message(&self) -> String {
        let command = role_binding_command(&self.namespace(), &self.context.namespace, ROLLOUT_ROLE);
        format!("the operator may not watch or restart workloads here. Allow it: {command}")
    }
}
