//! Observes the model for the deploy planner, and executes its plans there.

use std::time::Duration;

use confman_api::deploy::{DeployProgress, DeployRequest};
use confman_api::rollout::RolloutStep;
use confman_testing::builders::path;
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::deploys::{Deploys, Event, Obstacle};
use confman_translate::config_map::standing::Standing;
use confman_translate::config_map::templates::Users;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::Confman;
use crate::config_map::hold;
use crate::config_map::plan::plan_deploys;
use crate::controllers::deploy::observe::{Observed, ObservedMap, Store};
use crate::controllers::deploy::plan::{NodeRequest, Planned, plan};
use crate::controllers::rollout::tests::nodes::OWN_PATH;
use crate::controllers::rollout::tests::twins::kubernetes::Kubernetes;
use crate::controllers::rollout::tests::workloads::at;

impl Confman {
    pub(super) fn reconcile_deploys(&mut self, kubernetes: &mut Kubernetes) -> Option<Duration> {
        let observed = self.observe_deploys(kubernetes);
        let mut delays = Vec::new();
        for (found, planned) in observed.maps.iter().zip(plan(&observed)) {
            delays.extend(planned.requeue(observed.now));
            if !found.is_left_alone() {
                self.execute_deploy(kubernetes, found, planned);
            }
        }
        for original in observed.deleted {
            self.delete_copies_unless_used(kubernetes, &original.name_any());
        }
        delays.into_iter().min()
    }

    fn observe_deploys(&self, kubernetes: &Kubernetes) -> Observed {
        let mut observed = Observed {
            now: at(self.now()),
            ..Observed::default()
        };
        for name in self.names() {
            let Some(map) = self.read(kubernetes, &name) else {
                observed.deleted.extend(self.read_deleted(kubernetes, &name));
                continue;
            };
            let mut found = ObservedMap {
                deploys: Deploys::read(&map).expect("it is readable"),
                backup: Self::read_backup(kubernetes, &name),
                standing: Standing::of(&self.owner, &map),
                store: None,
                map,
            };
            if found.needs_store() {
                found.store = self.read_store(&found.map, found.deploys.staged_id());
            }
            observed.maps.extend(found.standing.is_adopted().then_some(found));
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
        let progress = staged.map_or(DeployProgress::Unknown, |id| self.nodes.deploy_progress(id));
        Some(Store::new(progress, Some(&state), &views))
    }

    fn execute_deploy(&mut self, kubernetes: &mut Kubernetes, found: &ObservedMap, planned: Planned) {
        let (mut map, mut deploys) = (found.map.clone(), planned.deploys);
        let name = map.name_any();
        self.store_deploys(kubernetes, &mut map, &mut deploys, planned.wrong_since);
        if let Some(cause) = planned.skipped_canary {
            self.note(format!("CanarySkipped {name}: {cause}"));
        }
        let mut copies: Vec<_> = kubernetes.config_maps.values().cloned().collect();
        copies.retain(|copy| CopyKind::Deploy.is_copy(&name, &copy.name_any()));
        for copy in &copies {
            self.write_deploy_copy(kubernetes, &name, &copy.name_any());
        }
        if let Some(pending) = deploys.pending() {
            self.write_deploy_copy(kubernetes, &name, &pending.copy_name(&name));
        }
        for copy in copies {
            if deploys.pending().is_none() && copy.creation_timestamp().expect("a time").0 < at(self.now() - 30) {
                self.delete_unless_used(kubernetes, &copy.name_any());
            }
        }
        self.write(kubernetes, found.backup.plan(&self.owner, &map));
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
        if let Some(stored) = self.write(kubernetes, plan_deploys(&self.owner, map, deploys, wrong_since)) {
            *map = stored;
        }
    }

    fn ask_nodes(&mut self, name: &str, request: NodeRequest, deploys: &mut Deploys) {
        match request {
            NodeRequest::EndBake(revision) => {
                let result = self
                    .nodes
                    .move_rollout(revision, RolloutStep::Finish { results: Vec::new() });
                self.note(format!("end the bake: {result:?}"));
            }
            NodeRequest::Withdraw(id, _) => {
                let result = self.nodes.withdraw_deploy(&id);
                self.note(format!("withdraw {id}: {result:?}"));
                if result.is_ok() {
                    deploys.on(Event::Withdrawn);
                }
            }
            NodeRequest::Record(record) => {
                let obstacle = self.publish_deploy(&record.into_request(path(OWN_PATH), name.to_owned()));
                deploys.on(obstacle.map_or(Event::Recorded, Event::RecordDelayed));
            }
            NodeRequest::Stage(pending, temporary) => {
                let request = deploys.to_request(&pending, temporary, path(OWN_PATH), name.to_owned());
                let obstacle = self.publish_deploy(&request);
                deploys.on(obstacle.map_or(Event::Published, Event::Delayed));
            }
        }
    }

    fn publish_deploy(&mut self, request: &DeployRequest) -> Option<Obstacle> {
        let verdict = self.nodes.publish_deploy(request);
        let verb = if request.is_applied { "record" } else { "stage" };
        self.note(format!("{verb} {} {:?}: {verdict:?}", request.id, request.files.keys()));
        Obstacle::of(verdict)
    }

    fn delete_copies_unless_used(&mut self, kubernetes: &mut Kubernetes, name: &str) {
        for copy in kubernetes.config_maps.keys().cloned().collect::<Vec<_>>() {
            if CopyKind::Deploy.is_copy(name, &copy) && Users::of(name, &kubernetes.users()).is_empty() {
                self.delete_unless_used(kubernetes, &copy);
            }
        }
    }
}
