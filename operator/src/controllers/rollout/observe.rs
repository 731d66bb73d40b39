//! The observe step: reads publications, `ConfigMap`s, workloads, pods and metrics for the planner.
//!
//! The nodes *render* a stage's view into the files of a projection. `model/observed.rs` defines the other terms.

mod diagnostics;
pub(super) mod pod;
pub(super) mod workload;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use confman_api::client::OperatorClient;
use confman_api::ids::NamespacePath;
use confman_api::rollout::{RolloutState, RolloutView};
use confman_api::rollout_settings::RolloutPlan;
use confman_crds::{
    CANARY_LABEL, ConfigNamespace, ConfmanCluster, Projection, RolloutStatus, WatchProgress, WorkloadKind, WorkloadRef,
};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::reader_rollout::has_restart_stage;
use confman_translate::users;
use futures::future::join_all;
use k8s_openapi::api::admissionregistration::v1::MutatingWebhookConfiguration;
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::{ConfigMap, Namespace, Pod};
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use super::model::facts::{Actions, Facts, MissingFacts, PodState, Workload};
use super::model::groups;
use super::model::observed::{
    Observed, PodAdmission, SelectedDescendant, StagedProjection, is_running, unfailed_changes,
};
use super::resting::{Source, Versions};
use crate::config_map::content::with_unrecorded_deploys;
use crate::config_map::first_values::{FirstValues, awaiting};
use crate::config_map::{self, source};
use crate::controllers::delivery;
use crate::error::{Error, is_forbidden};
use crate::rollout_phase::saturating_i64;
use crate::runtime::context::{Context, ROLLOUT_ROLE, role_binding_command};
use crate::runtime::guards::WORKLOAD_WEBHOOK_CONFIGURATION;

const POD_WEBHOOK: &str = "pod.confman.io";

/// The `ConfigNamespace` whose rollouts and watch are being reconciled, with the clients that the I/O steps need.
pub(super) struct RolloutOwner<'a> {
    /// The object. Its spec's `projections`, `watch`, `rollout` and `deletionPolicy` are replaced with the accepted ones from its
    /// status.
    pub(super) object: &'a ConfigNamespace,
    pub(super) path: NamespacePath,
    pub(super) cluster: &'a ConfmanCluster,
    pub(super) cluster_id: &'a str,
    pub(super) node_client: &'a OperatorClient,
    pub(super) context: &'a Context,
    /// The resource versions of the unwatched objects that were read, by which `resting` notices a change later.
    pub(super) versions: Versions,
}

impl<'a> RolloutOwner<'a> {
    pub(super) fn namespace(&self) -> String {
        self.object.namespace().unwrap_or_default()
    }

    /// Reads what the planner needs, apart from workloads and metrics. `None` while the object's status lacks a projection
    /// that the nodes already know of.
    pub(super) async fn observe_ledger(
        &self,
        plan: RolloutPlan,
        state: RolloutState,
        stored_progress: WatchProgress,
        stored_rollouts: &[RolloutStatus],
    ) -> Result<Option<Observed<'a>>, Error> {
        let mut observed = Observed {
            owner: self.object,
            groups: groups::from_plan(&plan, &self.object.spec),
            selected_descendants: self.observe_selected_descendants(&state.view).await?,
            publications: Vec::new(),
            projections: Vec::new(),
            pod_admission: Box::pin(self.read_pod_admission()).await?,
            copies: Box::pin(self.read_copies(&stored_progress)).await?,
            plan,
            state,
            stored_progress,
        };

        // The plan comes from the nodes, and may not match the object yet.
        let declared = &self.object.spec.projections;
        let mut planned = observed.plan.stages.iter().flat_map(|stage| stage.config_maps.keys());
        if !planned.all(|name| {
            declared
                .iter()
                .any(|found| found.config_map_name == *name && found.rollout.is_some())
        }) {
            return Ok(None);
        }
        let has_restart_stage = has_restart_stage(&self.object.spec);
        if has_restart_stage != observed.plan.has_restart_stage() {
            return Ok(None);
        }

        for projection in declared {
            let name = &projection.config_map_name;
            let stages = observed
                .plan
                .stages
                .iter()
                .filter_map(|stage| stage.config_maps.get(name));
            let mut config_maps: Vec<_> = stages.map(|stage| stage.config_map.clone()).collect();
            // A projection without stages of its own has one `ConfigMap`. The rollout writes it only if a stage of
            // `spec.rollout` has `restart`.
            config_maps.extend((projection.rollout.is_none() && has_restart_stage).then(|| name.clone()));
            if !config_maps.is_empty() {
                let stored = stored_rollouts.iter().find(|stored| stored.config_map_name == *name);
                let found = Box::pin(self.observe_projection(projection, config_maps, stored, &observed.state)).await?;
                observed.projections.push(found);
            }
        }

        if let Some(oldest) = observed.state.view.changes.first()
            && observed.needs_publications()
        {
            // The list begins after this index. The argument `true` includes the publishes of ancestors.
            let after = oldest.first_index.unwrap_or(oldest.index).saturating_sub(1);
            let listed = self
                .node_client
                .list_publications(&self.path, true, after, u64::MAX)
                .await;
            observed.publications = listed.map_err(Error::node("list what was published"))?;
        }

        Ok(Some(observed))
    }

    /// Finds out whether admission can point new pods at a copy. That needs the label `confman.io/canary=true` on the
    /// Kubernetes namespace, and the pod webhook.
    async fn read_pod_admission(&self) -> Result<PodAdmission, Error> {
        // Only a stage with `restart` uses copies, and only of projections.
        if self.object.spec.projections.is_empty() || !has_restart_stage(&self.object.spec) {
            return Ok(PodAdmission::Off);
        }
        let client = &self.context.client;
        let read = async {
            let namespace = Api::<Namespace>::all(client.clone())
                .get_metadata(&self.namespace())
                .await?;
            self.versions
                .record(Source::Namespace, &self.namespace(), Some(&namespace));
            match namespace.labels().get(CANARY_LABEL).map(String::as_str) {
                None => return Ok(PodAdmission::Unlabelled),
                Some("true") => {}
                Some(_) => return Ok(PodAdmission::Off),
            }
            let api = Api::<MutatingWebhookConfiguration>::all(client.clone());
            let found = api.get_opt(WORKLOAD_WEBHOOK_CONFIGURATION).await?;
            self.versions
                .record(Source::Webhooks, WORKLOAD_WEBHOOK_CONFIGURATION, found.as_ref());
            let webhooks = found.and_then(|found| found.webhooks);
            let has_webhook = webhooks.iter().flatten().any(|webhook| webhook.name == POD_WEBHOOK);
            Ok(if has_webhook {
                PodAdmission::On
            } else {
                PodAdmission::Off
            })
        };
        match read.await {
            Err(error) if is_forbidden(&error) => Ok(PodAdmission::Off),
            result => result.map_err(Error::kubernetes("check whether pod admission is on")),
        }
    }

    async fn read_copies(&self, stored: &WatchProgress) -> Result<BTreeMap<String, ConfigMap>, Error> {
        let mut copies = BTreeMap::new();
        // A `ConfigMap` that was handed over brings copies that the status does not list.
        let mut names = self.context.projections.owned_names(self.object).unwrap_or_default();
        names.retain(|name| {
            let mut projections = self.object.spec.projections.iter();
            projections.any(|it| CopyKind::Canary.is_copy(&it.config_map_name, name))
        });
        names.extend(stored.rollout.iter().flat_map(|own| &own.copies).cloned());
        names.sort();
        names.dedup();
        for name in &names {
            let found = config_map::read(self.object, name, self.context).await?;
            copies.extend(found.map(|map| (name.clone(), map)));
        }
        Ok(copies)
    }

    /// Reads the `ConfigMap`s `names` of `projection`, and has the nodes render each distinct view of the stages.
    async fn observe_projection(
        &self,
        projection: &Projection,
        names: Vec<String>,
        stored: Option<&RolloutStatus>,
        state: &RolloutState,
    ) -> Result<StagedProjection, Error> {
        let mut found = StagedProjection {
            name: projection.config_map_name.clone(),
            stored: stored.cloned(),
            ..StagedProjection::default()
        };
        for name in names {
            let existing = match config_map::read(self.object, &name, self.context).await {
                Ok(existing) => Ok(existing),
                Err(error) => Err(config_map::classify_denial(error, self.object, self.context)?),
            };
            found.config_maps.push((name, existing));
        }
        found.read_deploys();

        for view in &state.stage_views {
            self.render(projection, state, view.changes.clone(), &mut found).await?;
        }
        let is_new = found.is_new(self.object);
        // In these cases, the planner also needs the files as they will be once the queued changes are delivered: to
        // await first values, to keep changes queued during a deploy, or to tell whether a hold will end.
        if is_new || found.is_updating || found.has_foreign_config_map(self.object, state) {
            self.render(projection, state, unfailed_changes(state), &mut found)
                .await?;
        }

        // None of the `ConfigMap`s exists. Decide whether to create them now, or to wait for their first values.
        if let Some(last_good) = found.last_good(state)
            && found.is_missing()
        {
            let first_values = FirstValues {
                owner: self.object,
                projection,
                files: &last_good.files,
                is_new,
            };
            let is_rolling_out = is_new
                && found
                    .upcoming(state)
                    .is_some_and(|upcoming| upcoming.digest != last_good.digest);
            found.awaited = if is_rolling_out {
                Some(awaiting(&found.name, "they are published, and are passing the rollout"))
            } else {
                first_values.find_awaited(self.node_client, self.context).await?
            };
        }

        Ok(found)
    }

    /// Adds the files with the last good values and `changes` to `found`, unless it has them.
    async fn render(
        &self,
        projection: &Projection,
        state: &RolloutState,
        changes: BTreeSet<u64>,
        found: &mut StagedProjection,
    ) -> Result<(), Error> {
        if let Entry::Vacant(entry) = found.contents.entry(changes) {
            let files =
                source::fetch_stage_files(self.object, projection, &state.view, entry.key(), self.node_client).await?;
            // The last stage's `ConfigMap` may have deploys that the nodes lack so far. They are merged into every
            // view, so that no write reverts them.
            let shared = found
                .config_maps
                .last()
                .and_then(|(_, map)| map.as_ref().ok()?.as_ref());
            entry.insert(
                files
                    .and_then(|files| with_unrecorded_deploys(files, shared))
                    .map(Into::into),
            );
        }
        Ok(())
    }

    /// Reads how far the descendants that the running stages select have got with the running changes.
    pub(super) async fn observe_selected_descendants(
        &self,
        rollout: &RolloutView,
    ) -> Result<Vec<SelectedDescendant>, Error> {
        let Some(attempt) = rollout.attempt.as_ref().filter(|it| !it.namespaces.is_empty()) else {
            return Ok(Vec::new());
        };
        let running = rollout.changes.iter().filter(|it| is_running(it));
        let (first, last) = (
            running.clone().map(|it| it.first_index.unwrap_or(it.index)).min(),
            running.clone().map(|it| it.index).max(),
        );
        let descendants = delivery::monitored_descendants(self.object, &self.context.stores);
        let mut observed = Vec::new();
        for selected in &attempt.namespaces {
            let is_selected = |path: &NamespacePath| path == selected || path.is_below(selected);
            let found: Vec<_> = descendants.iter().filter(|it| is_selected(&it.path)).collect();
            observed.extend(
                found
                    .is_empty()
                    .then(|| SelectedDescendant::Unmonitored(selected.clone())),
            );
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
                observed.extend(reports.map(SelectedDescendant::Reported));
            }
        }
        Ok(observed)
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
        // No listed workload exists. Running pods that use the `ConfigMap`s tell a wrong name from a first install.
        if !names.is_empty() && facts.workloads.is_empty() && !self.object.spec.projections.is_empty() {
            facts.used_config_maps = self.list_used_config_maps().await?;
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

    async fn list_used_config_maps(&self) -> Result<BTreeSet<String>, Error> {
        let params = ListParams::default().fields("status.phase=Running");
        let pods = self
            .context
            .namespaced_api::<Pod>(&self.namespace())
            .list(&params)
            .await;
        let pods = pods.map_err(Error::kubernetes("list the pods that may use a ConfigMap"))?;
        Ok(pods
            .iter()
            .filter_map(|pod| pod.spec.as_ref())
            .flat_map(pod::referenced_config_maps)
            .collect())
    }

    async fn get_workload(&self, name: &WorkloadRef) -> kube::Result<Option<Workload>> {
        let (context, namespace) = (self.context, &self.namespace());
        if name.kind == WorkloadKind::StatefulSet {
            // Check that the rollout role is bound in this namespace by reading a `Deployment`. Reading the
            // `StatefulSet` would not show that, since the operator may read those everywhere.
            let deployments = context.namespaced_api::<Deployment>(namespace);
            deployments.get_metadata_opt(&name.name).await?;
        }
        let found = Box::pin(users::get_workload(&context.client, namespace, name)).await?;
        // The version of a `Rollout` does not cover the Deployment that it may refer to.
        if name.kind != WorkloadKind::Rollout {
            let object = found.as_ref().map(|found| &found.object);
            self.versions.record(Source::Workloads(name.kind), &name.name, object);
        }
        Ok(found.as_ref().map(workload::describe))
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
