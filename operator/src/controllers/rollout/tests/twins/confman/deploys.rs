//! Observes the model for the deploy planner, and executes its plans there.

use std::time::Duration;

use confman_api::deploy::{DeployProgress, DeployRequest, DeployVerdict};
use confman_api::rollout::RolloutChangeState;
use confman_crds::PROJECTION_OWNER_ANNOTATION;
use confman_testing::builders::path;
use confman_translate::adoption::deploys::{Deploys, Obstacle, Phase};
use confman_translate::adoption::{self, LAST_APPLIED_ANNOTATION, REPAIRED_ANNOTATION};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Resource as _, ResourceExt as _};
use serde_json::json;

use super::Confman;
use crate::controllers::config_map::plan::ConfigMapWrite;
use crate::controllers::config_map::{adopted, content, hold};
use crate::controllers::deploy::observe::{Observed, ObservedMap, Store};
use crate::controllers::deploy::plan::{NodeRequest, Planned, plan};
use crate::controllers::rollout::tests::nodes::OWN_PATH;
use crate::controllers::rollout::tests::twins::kubernetes::Kubernetes;
use crate::controllers::rollout::tests::workloads::at;
use crate::deploy;
use crate::deploy::templates::Users;

const DELETION_GRACE_SECONDS: i64 = 2;

impl Confman {
    pub(super) fn reconcile_deploys(&mut self, kubernetes: &mut Kubernetes) -> Option<Duration> {
        let observed = self.observe_deploys(kubernetes);
        let mut delays = Vec::new();
        for (found, planned) in observed.maps.iter().zip(plan(&observed)) {
            delays.extend(planned.requeue(observed.now));
            self.missing_since.remove(&found.map.name_any());
            if !found.is_left_alone() {
                self.execute_deploy(kubernetes, found, planned);
            }
        }
        for original in observed.deleted {
            delays.extend(self.recreate_if_used(kubernetes, original));
        }
        delays.into_iter().min()
    }

    fn observe_deploys(&self, kubernetes: &Kubernetes) -> Observed {
        let mut observed = Observed {
            now: at(self.now()),
            ..Observed::default()
        };
        for name in self.names() {
            match self.read(kubernetes, &name) {
                None => observed.deleted.extend(self.read_deleted(kubernetes, &name)),
                Some(map) if !adopted::is_adopted_by(&self.owner, &map.metadata) => {}
                Some(map) => {
                    let deploys = Deploys::read(&map);
                    let is_needed =
                        deploys.is_in_progress() || deploys.has_unrecorded() || deploy::is_overwritten(&map);
                    let staged = deploys.staged.as_ref().map(|staged| staged.deploy.id.as_str());
                    observed.maps.push(ObservedMap {
                        store: is_needed.then(|| self.read_store(&map, staged)).flatten(),
                        backup: Self::read_backup(kubernetes, &name),
                        accepts_deploys: true,
                        deploys,
                        map,
                    });
                }
            }
        }
        if observed.maps.iter().any(|found| found.deploys.is_in_progress()) {
            observed.users = kubernetes.users();
        }
        observed
    }

    fn read_store(&self, map: &ConfigMap, staged: Option<&str>) -> Option<Store> {
        let state = self.nodes.state(&self.nodes.plan());
        let views = state
            .stage_views
            .last_chunk::<2>()
            .expect("a bake and the last good view");
        let views = views.each_ref().map(|view| self.render(&map.name_any(), &view.changes));
        if !self.is_running("nodes") || hold::is_foreign_to(&self.owner, &map.metadata, &views[0]) {
            return None;
        }
        let mut changes = state.view.changes.iter();
        Some(Store {
            progress: staged.map_or(DeployProgress::Unknown, |id| self.nodes.deploy_progress(id)),
            permanent: views.iter().map(content::permanent_files).collect(),
            is_busy: changes.any(|change| change.state != RolloutChangeState::Failed),
            is_blocked: state.view.blocked.is_some(),
        })
    }

    fn execute_deploy(&mut self, kubernetes: &mut Kubernetes, found: &ObservedMap, planned: Planned) {
        let (mut map, mut deploys) = (found.map.clone(), planned.deploys);
        let name = map.name_any();
        self.store_deploys(kubernetes, &mut map, &mut deploys, planned.wrong_since);
        if let Some(cause) = planned.skipped_canary {
            self.note(format!("CanarySkipped {name}: {cause}"));
        }
        let mut copies = Vec::from_iter(kubernetes.config_maps.values().cloned());
        copies.retain(|copy| adoption::is_deploy_copy(&name, &copy.name_any()));
        for copy in &copies {
            self.write_deploy_copy(kubernetes, &name, &copy.name_any());
        }
        copies.sort_by_key(|copy| (copy.creation_timestamp(), copy.name_any()));
        copies.pop();
        for copy in copies {
            if deploys.pending.is_none() && copy.creation_timestamp().expect("a time").0 < at(self.now() - 30) {
                self.delete_unless_used(kubernetes, &copy.name_any());
            }
        }
        self.write_backup(kubernetes, &map);
        if let Some(request) = planned.request {
            self.ask_nodes(&name, request, &mut deploys);
            self.store_deploys(kubernetes, &mut map, &mut deploys, None);
        }
    }

    fn store_deploys(
        &mut self,
        kubernetes: &mut Kubernetes,
        map: &mut ConfigMap,
        deploys: &mut Deploys,
        wrong_since: Option<Timestamp>,
    ) {
        let mut next = map.clone();
        adoption::adopt(&mut next, "shop");
        next.annotations_mut()
            .extend(wrong_since.map(|since| (REPAIRED_ANNOTATION.to_owned(), format!("{since}/"))));
        deploy::store(deploys, &mut next);
        if next != *map {
            *map = self
                .write(kubernetes, ConfigMapWrite::Replace(Box::new(next), false))
                .expect("it is written");
        }
    }

    fn write_backup(&mut self, kubernetes: &mut Kubernetes, map: &ConfigMap) {
        let existing = Self::read_backup(kubernetes, &map.name_any()).0;
        let mut annotations = map.annotations().clone();
        annotations.remove(LAST_APPLIED_ANNOTATION);
        let metadata = json!({"name": map.name_any(), "labels": map.labels(), "annotations": annotations});
        let mut backup = existing.clone().unwrap_or_default();
        backup.metadata.name = Some(adoption::backup_name(&map.name_any()));
        backup.metadata.owner_references = self.owner.owner_ref(&()).map(|owner| vec![owner]);
        backup.annotations_mut().extend([
            ("confman.io/original-metadata".to_owned(), metadata.to_string()),
            (PROJECTION_OWNER_ANNOTATION.to_owned(), "shop".to_owned()),
        ]);
        backup.data.clone_from(&map.data);
        if existing.as_ref() != Some(&backup) {
            self.put(kubernetes, backup);
        }
    }

    fn ask_nodes(&mut self, name: &str, request: NodeRequest, deploys: &mut Deploys) {
        match request {
            NodeRequest::Withdraw(id) => {
                let result = self.nodes.withdraw_deploy(&id);
                self.note(format!("withdraw {id}: {result:?}"));
                deploys.staged.take_if(|_| result.is_ok());
            }
            NodeRequest::Record(record) => {
                let request = DeployRequest {
                    namespace: path(OWN_PATH),
                    config_map: name.to_owned(),
                    id: record.id,
                    user: record.user,
                    files: record.files,
                    is_applied: true,
                };
                match to_obstacle(self.publish_deploy(&request)) {
                    None => deploys.forget_unrecorded(),
                    obstacle => deploys.obstacle = obstacle,
                }
            }
            NodeRequest::Stage(mut pending) => {
                let request = deploy::to_request(path(OWN_PATH), name.to_owned(), &pending, deploys.files_of(&pending));
                pending.phase = match to_obstacle(self.publish_deploy(&request)) {
                    None => Phase::RollingOut,
                    obstacle => Phase::Waiting(obstacle),
                };
                deploys.pending = Some(*pending);
            }
        }
    }

    fn publish_deploy(&mut self, request: &DeployRequest) -> DeployVerdict {
        let verdict = self.nodes.publish_deploy(request);
        let verb = if request.is_applied { "record" } else { "stage" };
        self.note(format!("{verb} {} {:?}: {verdict:?}", request.id, request.files.keys()));
        verdict
    }

    fn recreate_if_used(&mut self, kubernetes: &mut Kubernetes, original: ConfigMap) -> Option<Duration> {
        let (name, now) = (original.name_any(), self.now());
        if Users::of(&name, &kubernetes.users()).is_empty() {
            for copy in Vec::from_iter(kubernetes.config_maps.keys().cloned()) {
                if adoption::is_deploy_copy(&name, &copy) {
                    self.delete_unless_used(kubernetes, &copy);
                }
            }
            return None;
        }
        if now < *self.missing_since.entry(name).or_insert(now) + DELETION_GRACE_SECONDS {
            return Some(Duration::from_secs(1));
        }
        self.write(kubernetes, ConfigMapWrite::Create(Box::new(original)));
        None
    }
}

fn to_obstacle(verdict: DeployVerdict) -> Option<Obstacle> {
    match verdict {
        DeployVerdict::Accepted | DeployVerdict::AcceptedWithWarning { .. } => None,
        DeployVerdict::Waiting { cause } | DeployVerdict::Frozen { cause } => Some(Obstacle::Temporary(cause)),
        DeployVerdict::Refused { cause } => Some(Obstacle::Refusal(cause)),
    }
}
