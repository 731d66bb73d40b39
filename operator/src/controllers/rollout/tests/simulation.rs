//! Simulates the operator around the planner. It reconciles only when the real one would, and can be killed after any
//! write. A failing test prints the last steps and statuses.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::projection::Projection as Files;
use confman_api::rollout::{RolloutState, RolloutStep};
use confman_crds::{ConfigNamespace, ConfigNamespaceStatus, ROLLOUT_RETRY_ANNOTATION, WatchProgress, WorkloadRef};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::nodes::{Nodes, OWN_PATH, Publish, Values};
use super::workloads::{FakePod, FakeWorkload, Fault, at};
use crate::config_map::adopted::date_repair;
use crate::config_map::plan::ConfigMapWrite;
use crate::controllers::delivery::{self, PublishedChange, ValueOrigin};
use crate::controllers::rollout::IDLE_POLL_INTERVAL;
use crate::controllers::rollout::model::facts::{Actions, Facts, Step};
use crate::controllers::rollout::model::groups;
use crate::controllers::rollout::model::observed::{Observed, PodAdmission, StagedProjection, unfailed_changes};
use crate::controllers::rollout::plan::{Planned, plan};
use crate::controllers::rollout::plan::{blame, health};
use crate::controllers::rollout::status::in_cluster;
use crate::rollout_phase::saturating_i64;
use crate::runtime::prometheus::Query;

const TIMEOUT_SECONDS: usize = 900;
const TRACE_LINES: usize = 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Prometheus {
    Up,
    Down,
    Empty,
    /// Reports a high error rate regardless of what the pods run.
    Alarming,
}

pub(super) struct World {
    pub(super) owner: ConfigNamespace,
    status: ConfigNamespaceStatus,
    pub(super) nodes: Nodes,
    pub(super) config_maps: BTreeMap<String, ConfigMap>,
    pub(super) workloads: Vec<FakeWorkload>,
    pub(super) prometheus: Prometheus,
    pub(super) pod_admission: PodAdmission,
    /// The cause of each automatic undo, by the log index of its change.
    pub(super) undone: BTreeMap<u64, String>,
    /// The reason and message of the namespace's `Delivered` condition.
    pub(super) delivery: String,
    /// Writes per reconcile before the operator is killed.
    pub(super) write_limit: usize,
    /// Whether it was killed before its first step. It then gets one step further, so that it cannot starve.
    was_starved: bool,
    due_at: i64,
    seen_index: u64,
    pub(super) now: i64,
    pub(super) seed: Option<u64>,
    trace: Vec<String>,
}

impl Drop for World {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            return;
        }
        let recent = &self.trace[self.trace.len().saturating_sub(TRACE_LINES)..];
        eprintln!(
            "seed {:?}, write limit {}\n{}",
            self.seed,
            self.write_limit,
            recent.join("\n")
        );
        for workload in &self.workloads {
            eprintln!("{} {:?}, fault {:?}", workload.name, workload.reads, workload.fault);
            for pod in &workload.pods {
                eprintln!("  {} {:?} {:?}", pod.seen.name, pod.seen.state, pod.values);
            }
        }
        eprintln!("{}", json!(self.status.watch_progress));
    }
}

impl World {
    /// Returns a world at rest, in which every pod runs `colour: blue`.
    pub(super) fn new(mut spec: Value, workloads: Vec<FakeWorkload>) -> Self {
        spec["clusterRef"] = json!({"name": "demo"});
        spec["path"] = json!(OWN_PATH);
        let owner = json!({"metadata": {"name": "shop", "namespace": "apps"}, "spec": spec});
        let owner: ConfigNamespace = serde_json::from_value(owner).expect("a namespace");
        let nodes = Nodes::new(confman_translate::namespace_settings(&owner.spec).expect("a valid spec"));
        let mut progress = WatchProgress::default();
        progress.rollout.get_or_insert_default().covers_all = true;
        let mut world = Self {
            status: ConfigNamespaceStatus {
                rollout: owner.spec.rollout.clone(),
                watch: owner.spec.watch.clone(),
                projections: owner.spec.projections.clone(),
                watch_progress: Some(progress),
                ..ConfigNamespaceStatus::default()
            },
            owner,
            now: nodes.core.now.as_millis() / 1000,
            nodes,
            config_maps: BTreeMap::new(),
            workloads,
            prometheus: Prometheus::Up,
            pod_admission: PodAdmission::Off,
            undone: BTreeMap::new(),
            delivery: String::new(),
            write_limit: usize::MAX,
            was_starved: false,
            due_at: 0,
            seen_index: 0,
            seed: None,
            trace: Vec::new(),
        };
        world.reconcile();
        world.run_without_operator(8);
        world.run(2);
        world
    }

    /// Replaces the nodes with `backup`, under a new cluster ID.
    pub(super) fn restore(&mut self, backup: Nodes) {
        self.note("* restore");
        let now = self.nodes.core.now;
        self.nodes = backup;
        self.nodes.core.now = now;
        let mut progress = in_cluster(
            self.progress().clone(),
            &self.owner,
            &format!("restored at {}", self.now),
        );
        progress.rollout.get_or_insert_default().covers_all = true;
        self.status.watch_progress = Some(progress);
        self.due_at = self.now;
    }

    pub(super) fn killed_after(mut self, writes: usize) -> Self {
        self.write_limit = writes;
        self
    }

    pub(super) fn note(&mut self, text: &str) {
        self.trace.push(format!("{:4} {text:.260}", self.now % 10_000));
    }

    pub(super) fn publish(&mut self, key: &str, value: &str) -> u64 {
        self.publish_as(Publish::Ordinary, key, value)
    }

    pub(super) fn publish_as(&mut self, how: Publish, key: &str, value: &str) -> u64 {
        let index = self.nodes.publish(how, key, value);
        self.note(&format!("* {index}: {how:?} {key}={value}"));
        index
    }

    pub(super) fn progress(&self) -> &WatchProgress {
        self.status.watch_progress.as_ref().expect("a status")
    }

    /// Narrows `values` to the files that `config_map` projects.
    fn files_of(&self, config_map: Option<&String>, mut values: Values) -> Values {
        let mut specs = self.owner.spec.projections.iter();
        if let Some(spec) = specs.find(|spec| Some(&spec.config_map_name) == config_map && !spec.files.is_empty()) {
            values.retain(|key, _| spec.files.contains(key));
        }
        values
    }

    fn observe_projection(&self, position: usize, state: &RolloutState) -> StagedProjection {
        let spec = &self.owner.spec.projections[position];
        let shared = &spec.config_map_name;
        let mut found = StagedProjection {
            name: shared.clone(),
            stored: self.status.rollouts.get(position).cloned(),
            ..StagedProjection::default()
        };
        for name in spec.rollout.iter().map(|_| "shop-canary").chain([shared.as_str()]) {
            found
                .config_maps
                .push((name.to_owned(), Ok(self.config_maps.get(name).cloned())));
        }
        let views = state.stage_views.iter().map(|view| view.changes.clone());
        for changes in views.chain([unfailed_changes(state)]) {
            let render = || Files {
                index: state.content_revision,
                data: self.files_of(Some(shared), self.nodes.values(&changes)),
                store: Some(confman_api::projection::StoreHistory {
                    cluster_id: self.progress().cluster_id.clone(),
                    since: confman_api::ids::Timestamp::from_millis(0),
                    first_index: 0,
                    last_index: u64::MAX,
                }),
                ..Files::default()
            };
            found
                .contents
                .entry(changes.clone())
                .or_insert_with(|| Ok(render().into()));
        }
        found
    }

    fn observe(&self) -> Observed<'_> {
        let plan = self.nodes.plan();
        let state = self.nodes.state(&plan);
        let projections = &self.owner.spec.projections;
        let mut copies = self.config_maps.clone();
        copies.retain(|name, _| self.progress().rollout.iter().any(|own| own.copies.contains(name)));
        let mut observed = Observed {
            copies,
            pod_admission: self.pod_admission,
            owner: &self.owner,
            groups: groups::from_plan(&plan, &self.owner.spec),
            stored_progress: self.progress().clone(),
            selected_descendants: Vec::new(),
            publications: Vec::new(),
            projections: (0..projections.len())
                .map(|position| self.observe_projection(position, &state))
                .collect(),
            plan,
            state,
        };
        if observed.needs_publications() {
            let changes = self.nodes.ledger.changes.iter();
            observed.publications = changes.map(|change| self.nodes.publication(change)).collect();
        }
        observed
    }

    fn query(&self, query: &Query) -> Result<Vec<f64>, String> {
        let workload = self
            .workloads
            .iter()
            .find(|workload| workload.name.name == query.promql)
            .expect("a workload");
        let rate = |second: i64| f64::from(u8::from(workload.errors.contains(&second)));
        match self.prometheus {
            Prometheus::Up | Prometheus::Alarming => {
                Ok((query.start.as_second()..=query.end.as_second()).map(rate).collect())
            }
            Prometheus::Empty => Ok(vec![f64::NAN]),
            Prometheus::Down => Err("connection refused".to_owned()),
        }
    }

    pub(super) fn plan(&self) -> (Planned, Actions) {
        let observed = self.observe();
        let mut facts = Facts {
            now: at(self.now),
            ..Facts::default()
        };
        let listed = observed.workloads();
        for workload in &self.workloads {
            if listed.contains(&workload.name) {
                facts
                    .workloads
                    .insert(workload.name.clone(), Ok(workload.observed(self.now)));
            } else {
                facts.used_config_maps.extend(workload.spec.config_maps.clone());
            }
        }
        loop {
            let (planned, actions) = plan(&observed, &facts);
            if actions.missing.queries.is_empty() {
                return (planned, actions);
            }
            for query in &actions.missing.queries {
                facts.samples.insert(query.clone(), self.query(query));
            }
        }
    }

    /// Stores the status and then performs the steps, until the operator is killed.
    pub(super) fn reconcile(&mut self) {
        let (
            Planned {
                mut progress, mirrors, ..
            },
            actions,
        ) = self.plan();
        let has_new_status = *self.progress() != progress || self.status.rollouts != mirrors;
        self.status.rollouts = mirrors;
        self.store(&progress);
        let mut writes = usize::from(has_new_status && !self.was_starved);
        self.was_starved = writes >= self.write_limit && !actions.steps.is_empty();
        let mut has_moved = false;
        for step in actions.steps {
            if writes >= self.write_limit || (has_moved && matches!(step, Step::Move(_))) {
                continue;
            }
            if let Step::Move(step) = &step {
                has_moved = !matches!(step, RolloutStep::Report { .. } | RolloutStep::AwaitPods { .. });
            }
            writes += usize::from(self.perform(step, &mut progress));
            if writes < self.write_limit {
                self.store(&progress);
            }
        }
        let delay = saturating_i64(actions.requeue.unwrap_or(IDLE_POLL_INTERVAL).as_secs());
        self.due_at = if has_new_status || has_moved || writes > 0 {
            self.now
        } else {
            self.now + delay
        };
        self.seen_index = self.nodes.index;
    }

    fn store(&mut self, progress: &WatchProgress) {
        self.status.watch_progress = Some(progress.clone());
        for workload in &mut self.workloads {
            let status = health::stored_or_new_status(&progress.workloads, &workload.name);
            workload.stored = status.restart.unwrap_or_default();
        }
        let report = delivery::namespace_report(&self.status);
        let delivery = report.map_or_default(|report| format!("{:?}: {}", report.reason, report.message));
        if delivery != self.delivery {
            self.note(&delivery);
            self.delivery = delivery;
        }
    }

    /// Returns whether `step` has changed anything.
    fn perform(&mut self, step: Step, progress: &mut WatchProgress) -> bool {
        let now = self.now;
        let is_eviction = matches!(step, Step::Evict { .. });
        match step {
            Step::DeleteCopy(name) => return self.config_maps.remove(&name).is_some(),
            Step::Write(ConfigMapWrite::UpToDate) => return false,
            Step::Write(ConfigMapWrite::Store { mut map, .. } | ConfigMapWrite::Recreate(mut map)) => {
                date_repair(&mut map, at(now));
                self.note(&format!("> write {} {:?}", map.name_any(), map.data));
                self.config_maps.insert(map.name_any(), *map);
            }
            Step::Restart {
                workload,
                restart_annotation,
                ..
            } => {
                let Some(fake) = self.disrupt(&workload, progress) else {
                    return false;
                };
                fake.spec.restart_annotation = Some(restart_annotation).filter(|text| !text.is_empty());
                fake.spec.is_generation_observed = false;
                fake.restarts += 1;
                self.note(&format!("> restart {workload}"));
            }
            Step::Evict { workload, name, uid } | Step::DeletePod { workload, name, uid } => {
                let Some(fake) = self.disrupt(&workload, progress) else {
                    return false;
                };
                let Some(position) = fake.pods.iter().position(|pod| pod.seen.uid == uid) else {
                    return false;
                };
                if is_eviction && !fake.may_evict(position) {
                    let status = progress
                        .workloads
                        .iter_mut()
                        .find(|status| status.name == workload.name);
                    health::record_denial(status.expect("it is listed"), Some("budget".to_owned()));
                    return false;
                }
                fake.evict(position, now);
                self.note(&format!("> evict {name}"));
            }
            Step::Undo { id, digest, cause } => {
                let index = self.nodes.index_of(&id);
                let result = self.nodes.undo_automatically(id.clone(), digest, cause.clone());
                let rejection = result.err().map(|rejection| rejection.to_string());
                self.note(&format!("> undo {id}, rejection {rejection:?}"));
                blame::forget_untested(&mut progress.workloads, id.as_str());
                blame::record_undo(
                    &mut progress.pending_undos,
                    &mut progress.failure,
                    id.as_str(),
                    id.as_str(),
                    rejection.as_deref(),
                );
                if rejection.is_some() {
                    return false;
                }
                self.undone.insert(index, cause);
            }
            Step::Move(step) => {
                if !matches!(step, RolloutStep::Report { .. }) {
                    self.note(&format!("> {step:?}"));
                }
                let own = progress.rollout.get_or_insert_default();
                if step == RolloutStep::Retry {
                    own.retry_annotation = self.owner.annotations().get(ROLLOUT_RETRY_ANNOTATION).cloned();
                }
                let revision = own.revision.unsigned_abs();
                return revision == self.nodes.ledger.revision
                    && self
                        .nodes
                        .move_rollout(revision, step)
                        .expect("the nodes accept the move");
            }
        }
        true
    }

    /// Returns the workload `name` if its pods may be replaced, and otherwise records the denial.
    fn disrupt(&mut self, name: &WorkloadRef, progress: &mut WatchProgress) -> Option<&mut FakeWorkload> {
        let fake = self.workloads.iter_mut().find(|fake| fake.name == *name)?;
        let status = progress.workloads.iter_mut().find(|status| status.name == name.name)?;
        let is_denied = fake.fault == Some(Fault::Denied);
        health::record_denial(status, is_denied.then(|| "denied".to_owned()));
        (!is_denied).then_some(fake)
    }

    pub(super) fn run_without_operator(&mut self, seconds: usize) {
        for _ in 0..seconds {
            self.now += 1;
            self.nodes.core.now = confman_api::ids::Timestamp::from_millis(self.now * 1000);
            for workload in &mut self.workloads {
                workload.tick(&mut self.nodes, &self.config_maps, self.now);
                workload
                    .errors
                    .extend((self.prometheus == Prometheus::Alarming).then_some(self.now));
            }
        }
    }

    pub(super) fn run(&mut self, seconds: usize) {
        for _ in 0..seconds {
            if self.now >= self.due_at || self.seen_index != self.nodes.index {
                self.reconcile();
            }
            self.run_without_operator(1);
        }
    }

    /// Returns the seconds that it took.
    #[track_caller]
    pub(super) fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) -> usize {
        let mut seconds = 0;
        while !is_done(self) {
            assert!(seconds < TIMEOUT_SECONDS, "timed out: {}", self.delivery);
            self.run(1);
            seconds += 1;
        }
        seconds
    }

    #[track_caller]
    pub(super) fn run_until_status(&mut self, reason: &str, part: &str) -> usize {
        self.run_until(|world| world.delivery.starts_with(reason) && world.delivery.contains(part))
    }

    /// Runs until the published values are delivered, and asserts which changes the operator has `undone`.
    #[track_caller]
    pub(super) fn deliver(&mut self, undone: &[u64]) {
        self.run_until(Self::is_delivered);
        assert!(
            self.undone.keys().eq(undone),
            "expected {undone:?}, undone {:?}",
            self.undone
        );
    }

    pub(super) fn is_delivered(&self) -> bool {
        self.nodes.ledger.changes.is_empty()
            && self.delivery.starts_with("Delivered")
            && self.all_run(&self.nodes.values(&BTreeSet::new()))
    }

    pub(super) fn delivery_of(&self, index: u64) -> String {
        let change = PublishedChange {
            revision: saturating_i64(index),
            origin: ValueOrigin::Own,
        };
        format!(
            "{:?}",
            delivery::change_report(&self.status, change).expect("a report").reason
        )
    }

    pub(super) fn pods(&self) -> impl Iterator<Item = &FakePod> {
        self.workloads
            .iter()
            .flat_map(|workload| &workload.pods)
            .filter(|pod| !pod.seen.is_lost)
    }

    /// Whether every workload has its pods, and each is ready with exactly its part of `values`.
    pub(super) fn all_run(&self, values: &Values) -> bool {
        self.workloads.iter().all(|workload| {
            let files = self.files_of(workload.spec.config_maps.first(), values.clone());
            let mut pods = workload.pods.iter().filter(|pod| !pod.seen.is_lost);
            workload.pods.len() == workload.spec.replicas()
                && pods.all(|pod| pod.seen.is_ready && pod.values.as_ref() == Some(&files))
        })
    }

    pub(super) fn all_have(&self, value: &str) -> bool {
        self.pods().all(|pod| pod.has(value))
    }

    /// For each workload, how many pods have ever run `value`.
    pub(super) fn reached(&self, value: &str) -> Vec<usize> {
        self.workloads.iter().map(|workload| workload.reached(value)).collect()
    }

    /// The number of rolling restarts of each workload.
    pub(super) fn restarts(&self) -> Vec<usize> {
        self.workloads.iter().map(|workload| workload.restarts).collect()
    }

    pub(super) fn colour_in(&self, config_map: &str) -> &str {
        &self.config_maps[config_map].data.as_ref().expect("files")["colour"]
    }
}
