//! Observes the model for the rollout planner, and executes its plans there.

use std::collections::BTreeSet;
use std::time::Duration;

use confman_api::rollout::{RolloutState, RolloutStep};
use confman_crds::{ROLLOUT_RESTART_ANNOTATION, WatchProgress};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::workload::Workload;
use serde_json::from_value;

use super::Confman;
use crate::config_map::content::with_unrecorded_deploys;
use crate::config_map::first_values::awaiting;
use crate::controllers::rollout::model::facts::{Facts, Step};
use crate::controllers::rollout::model::groups;
use crate::controllers::rollout::model::observed::{Observed, PodAdmission, StagedProjection, unfailed_changes};
use crate::controllers::rollout::observe::{pod, workload};
use crate::controllers::rollout::plan::{blame, health, plan};
use crate::controllers::rollout::status::in_cluster;
use crate::controllers::rollout::tests::twins::kubernetes::Kubernetes;
use crate::controllers::rollout::tests::workloads::at;

impl Confman {
    pub(super) fn reconcile_rollout(&mut self, kubernetes: &mut Kubernetes) -> Option<Duration> {
        let observed = self.observe_rollout(kubernetes);
        let (planned, actions) = plan(&observed, &self.gather_facts(kubernetes, &observed));
        let mut progress = planned.progress;
        let mut has_moved = false;
        for step in actions.steps {
            if !(has_moved && matches!(step, Step::Move(_))) {
                has_moved |= self.perform(kubernetes, step, &mut progress);
            }
        }
        let status = self.status_mut();
        (status.watch_progress, status.rollouts) = (Some(progress), planned.mirrors);
        actions.requeue
    }

    fn observe_rollout(&self, kubernetes: &Kubernetes) -> Observed<'_> {
        let plan = self.nodes.plan();
        let state = self.nodes.state(&plan);
        let stored = self.status().watch_progress.clone().unwrap_or_default();
        let mut stored_progress = in_cluster(stored, &self.owner, &self.store.cluster_id);
        stored_progress.rollout.get_or_insert_default().covers_all = true;
        let mut copies = kubernetes.config_maps.clone();
        copies.retain(|name, _| CopyKind::of(name) == Some(CopyKind::Canary));
        let names = self.names().into_iter();
        Observed {
            owner: &self.owner,
            groups: groups::from_plan(&plan, &self.owner.spec),
            selected_descendants: Vec::new(),
            publications: self.nodes.publications(),
            projections: names
                .map(|name| self.observe_projection(kubernetes, &name, &state))
                .collect(),
            pod_admission: PodAdmission::On,
            copies,
            plan,
            state,
            stored_progress,
        }
    }

    fn observe_projection(&self, kubernetes: &Kubernetes, name: &str, state: &RolloutState) -> StagedProjection {
        let shared = self.read(kubernetes, name);
        let mut mirrors = self.status().rollouts.iter();
        let mut found = StagedProjection {
            name: name.to_owned(),
            stored: mirrors.find(|mirror| mirror.config_map_name == name).cloned(),
            config_maps: vec![(name.to_owned(), Ok(shared.clone()))],
            ..StagedProjection::default()
        };
        found.read_deploys();
        let render = |found: &mut StagedProjection, changes: &BTreeSet<u64>| {
            let files = || with_unrecorded_deploys(self.render(name, changes), shared.as_ref());
            found
                .contents
                .entry(changes.clone())
                .or_insert_with(|| files().map(Into::into));
        };
        for view in &state.stage_views {
            render(&mut found, &view.changes);
        }
        if found.is_updating || found.has_foreign_config_map(&self.owner, state) {
            render(&mut found, &unfailed_changes(state));
        }
        if shared.is_none() && self.read_deleted(kubernetes, name).is_some() {
            found.awaited = Some(awaiting(name, "it was deleted"));
        }
        found
    }

    fn gather_facts(&self, kubernetes: &Kubernetes, observed: &Observed<'_>) -> Facts {
        let mut facts = Facts {
            now: at(self.now()),
            ..Facts::default()
        };
        for name in observed.workloads() {
            let Some(deployment) = kubernetes.deployments.get(&name.name) else {
                continue;
            };
            let mut found = workload::describe(&Workload {
                kind: name.kind,
                object: deployment.to_object(),
            });
            let pods = deployment
                .pods
                .iter()
                .map(|it| from_value(it.to_json()).expect("a pod"));
            found.pods = Some(
                pods.filter_map(|it| pod::from_kubernetes(&name, &it, facts.now))
                    .collect(),
            );
            facts.workloads.insert(name, Ok(found));
        }
        facts
    }

    /// Returns whether `step` has moved the ledger.
    fn perform(&mut self, kubernetes: &mut Kubernetes, step: Step, progress: &mut WatchProgress) -> bool {
        match step {
            Step::Write(write) => drop(self.write(kubernetes, write)),
            Step::DeleteCopy(name) => self.delete_unless_used(kubernetes, &name),
            Step::Restart {
                workload,
                restart_annotation,
                ..
            } => {
                self.note(format!("restart {workload} for {restart_annotation:?}"));
                let deployment = kubernetes.deployments.get_mut(&workload.name).expect("it exists");
                deployment.edit(|spec| {
                    let annotations = &mut spec.template.annotations;
                    annotations.insert(ROLLOUT_RESTART_ANNOTATION.to_owned(), restart_annotation);
                    annotations.retain(|_, value| !value.is_empty());
                });
            }
            Step::Evict { workload, name, uid } | Step::DeletePod { workload, name, uid } => {
                let is_evicted = kubernetes
                    .deployments
                    .get_mut(&workload.name)
                    .expect("it exists")
                    .evict(&uid);
                self.note(format!("evict {name}: {is_evicted}"));
                for status in progress.workloads.iter_mut().filter(|it| it.name == workload.name) {
                    health::record_denial(status, (!is_evicted).then(|| "its budget forbids it".to_owned()));
                }
            }
            Step::Undo { id, digest, cause } => {
                let result = self.nodes.undo_failed(id.clone(), digest, cause);
                let rejection = result.err().map(|rejection| rejection.to_string());
                self.note(format!("undo {id}: {rejection:?}"));
                blame::forget_untested(&mut progress.workloads, id.as_str());
                let (undos, failure) = (&mut progress.pending_undos, &mut progress.failure);
                blame::record_undo(undos, failure, id.as_str(), id.as_str(), rejection.as_deref());
            }
            Step::Move(step) => {
                let is_report = matches!(step, RolloutStep::Report { .. } | RolloutStep::AwaitPods { .. });
                let own = progress.rollout.get_or_insert_default();
                let description = format!("{step:?}");
                let result = self.nodes.move_rollout(own.revision.unsigned_abs(), step);
                self.note(format!("move {description:.200}: {result:?}"));
                return result.is_ok() && !is_report;
            }
        }
        false
    }
}
