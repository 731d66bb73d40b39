//! Simulates the nodes, Prometheus and the operator around the planners. The operator can be killed after any write.

use std::collections::BTreeMap;

use confman_api::digest::Digest;
use confman_api::ids::{NamespacePath, Period, RequestId};
use confman_api::projection::{Projection as Files, Publication};
use confman_crds::{ConfigNamespace, ConfigNamespaceStatus, RolloutStatus, WatchProgress, WorkloadKind};
use confman_translate::rollout::{self as settings, Stage, WatchSettings};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use super::workloads::{BAD, ERRORS, FakeWorkload, HANGS, Values, at};
use crate::config_map::plan::ConfigMapWrite;
use crate::controllers::delivery::{self, PublishedChange, ValueOrigin};
use crate::controllers::rollout::legacy::contents::required_snapshots;
use crate::controllers::rollout::legacy::failed::LeftOut;
use crate::controllers::rollout::legacy::observed::Observed;
use crate::controllers::rollout::legacy::plan::{plan, record_restart, record_undo};
use crate::controllers::rollout::legacy::{failed, outcomes, watch};
use crate::controllers::rollout::model::facts::{Actions, Facts, MissingFacts, Step, Workload};
use crate::controllers::rollout::plan::blame;
use crate::reason::Reason;
use crate::rollout_phase::saturating_i64;
use crate::runtime::prometheus::Query;

pub(super) const OWN_PATH: &str = "/teams/shop";
pub(super) const PARENT_PATH: &str = "/teams";
/// A secret key, which is never projected.
pub(super) const SECRET_KEY: &str = "secret";
/// Soak, readiness deadline and bake, in seconds.
pub(super) const SOAK: usize = 10;
pub(super) const DEADLINE: usize = 30;
pub(super) const BAKE: usize = 45;

struct LogEntry {
    publication: Publication,
    key: &'static str,
    value: Option<&'static str>,
}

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
    pub(super) stages: Vec<Stage>,
    pub(super) bake: Period,
    log: Vec<LogEntry>,
    pub(super) status: Option<RolloutStatus>,
    /// If set, this watch is reconciled instead of the rollout.
    pub(super) watch: Option<(WatchSettings, WatchProgress)>,
    pub(super) config_maps: BTreeMap<String, ConfigMap>,
    pub(super) workloads: [FakeWorkload; 2],
    /// Content that has no publication, such as a key that a parent has made final.
    pub(super) overrides: Values,
    /// Whether the nodes refuse to render the published content.
    pub(super) is_too_large: bool,
    pub(super) is_installed: bool,
    pub(super) prometheus: Prometheus,
    /// For each second, whether each workload's error rate was high.
    pub(super) errors: Vec<[bool; 2]>,
    /// The cause of each automatic undo, by the request's log index.
    pub(super) undone: BTreeMap<u64, String>,
    pub(super) is_undo_window_expired: bool,
    /// Writes per reconcile before the operator is killed.
    pub(super) write_limit: usize,
    pub(super) now: i64,
}

impl World {
    /// Returns a world in which every pod runs the initial values and the rollout has its first status.
    pub(super) fn new(main: WorkloadKind, write_limit: usize) -> Self {
        let stage = |name: &str, kind: WorkloadKind| {
            json!({"name": name, "soak": format!("{SOAK}s"), "deadline": format!("{DEADLINE}s"),
                "workloads": [{"kind": kind, "name": name}]})
        };
        let rollout = json!({"stages": [stage("canary", WorkloadKind::Deployment), stage("main", main)]});
        let owner = json!({"metadata": {"name": "shop", "namespace": "apps"}, "spec": {"clusterRef": {"name": "demo"},
            "path": OWN_PATH, "projections": [{"configMapName": "shop", "format": "keys", "rollout": rollout}]}});
        let owner: ConfigNamespace = serde_json::from_value(owner).expect("a namespace");
        let stages = settings::resolve_stages(0, &owner.spec.projections[0]).expect("they are valid");
        let workloads = [(0, "shop-canary"), (1, "shop")];
        let mut world = Self {
            owner,
            workloads: workloads.map(|(index, map)| FakeWorkload::new(stages[index].workloads[0].clone(), map)),
            stages,
            bake: seconds(BAKE),
            log: Vec::new(),
            status: None,
            watch: None,
            config_maps: BTreeMap::new(),
            overrides: Values::new(),
            is_too_large: false,
            is_installed: true,
            prometheus: Prometheus::Up,
            errors: Vec::new(),
            undone: BTreeMap::new(),
            is_undo_window_expired: false,
            write_limit: usize::MAX,
            now: 0,
        };
        world.publish(OWN_PATH, "colour", "blue");
        world.run(6);
        world.write_limit = write_limit;
        world
    }

    fn watch_settings(workload: &str) -> WatchSettings {
        let watch = json!({"workloads": [{"kind": "Deployment", "name": workload}], "deadline": format!("{DEADLINE}s"),
            "checks": [{"name": "errors", "query": workload, "max": 0.5}]});
        settings::watch_settings(&serde_json::from_value(watch).expect("a watch")).expect("it is valid")
    }

    /// Gives each stage a check of its workload's error rate.
    pub(super) fn with_checks(mut self) -> Self {
        for stage in &mut self.stages {
            stage.checks = Self::watch_settings(&stage.name).checks;
        }
        self
    }

    /// Returns a world without a rollout, whose canary reads over HTTP and is watched with the default bake.
    pub(super) fn watching() -> Self {
        let mut world = Self::new(WorkloadKind::Deployment, usize::MAX);
        world.watch = Some((Self::watch_settings("canary"), watch::initial_progress("c", 1)));
        (world.status, world.workloads[0].reads_live) = (None, true);
        world.run(1);
        world
    }

    /// Publishes a request with `autoUndo`, and returns its log index.
    pub(super) fn publish(&mut self, namespace: &str, key: &'static str, value: &'static str) -> u64 {
        let index = self.live().index + 1;
        let publication = Publication {
            keys: Vec::new(),
            index,
            namespace: NamespacePath::parse(namespace).expect("a path"),
            request_id: RequestId::parse(&format!("pr-{index}")).ok(),
            object: None,
            digest: Some(Digest::of(value.as_bytes())),
            is_undo: false,
            is_undone: false,
            is_replaced: false,
            replaced_keys: 0,
            waits_for_ancestor: false,
            deleted_keys: Vec::new(),
            hidden_keys: 0,
            is_urgent: false,
            is_activation: false,
            auto_undo: true,
            time: None,
            projected_keys: usize::from(key != SECRET_KEY),
            withheld_keys: usize::from(key == SECRET_KEY),
        };
        self.append(publication, key, Some(value));
        index
    }

    pub(super) fn publish_urgently(&mut self, key: &'static str, value: &'static str) -> u64 {
        let index = self.publish(OWN_PATH, key, value);
        self.log.last_mut().expect("it is published").publication.is_urgent = true;
        index
    }

    pub(super) fn activate(&mut self, key: &'static str, value: &'static str) {
        self.publish_urgently(key, value);
        let publication = &mut self.log.last_mut().expect("it is published").publication;
        publication.is_activation = true;
        publication.auto_undo = false;
    }

    pub(super) fn publish_without_auto_undo(&mut self, key: &'static str, value: &'static str) -> u64 {
        let index = self.publish(OWN_PATH, key, value);
        self.log.last_mut().expect("it is published").publication.auto_undo = false;
        index
    }

    fn append(&mut self, mut publication: Publication, key: &'static str, value: Option<&'static str>) {
        for earlier in self.log.iter_mut().filter(|earlier| earlier.key == key) {
            (earlier.publication.is_replaced, earlier.publication.replaced_keys) = (true, 1);
        }
        publication.time = Some(confman_api::ids::Timestamp::from_millis(self.now * 1000));
        self.log.push(LogEntry {
            publication,
            key,
            value,
        });
    }

    /// Undoes the request at `index` as the nodes would. Returns whether it is undone afterwards.
    pub(super) fn undo(&mut self, index: u64) -> bool {
        let position = usize::try_from(index - 1).expect("an index");
        let LogEntry { publication, key, .. } = &self.log[position];
        if publication.is_replaced || self.is_undo_window_expired {
            return publication.is_undone;
        }
        let before = self.log[..position].iter().rfind(|earlier| earlier.key == *key);
        let undo = Publication {
            index: self.live().index + 1,
            is_undo: true,
            is_activation: false,
            ..publication.clone()
        };
        self.append(undo, key, before.and_then(|before| before.value));
        self.log[position].publication.is_undone = true;
        true
    }

    /// Returns the key, value and publish time of the change at `index`.
    pub(super) fn change(&self, index: u64) -> (&'static str, &'static str, i64) {
        let entry = &self.log[usize::try_from(index - 1).expect("an index")];
        let time = entry.publication.time.expect("a time").as_millis() / 1000;
        (entry.key, entry.value.expect("a value"), time)
    }

    pub(super) fn live(&self) -> Files {
        self.live_without(&[])
    }

    fn live_without(&self, held: &[i64]) -> Files {
        let is_held = |entry: &LogEntry| held.contains(&saturating_i64(entry.publication.index));
        let restores_held = |entry: &LogEntry| {
            let mut held = self.log.iter().filter(|it| is_held(it));
            entry.publication.is_undo && held.any(|it| (it.key, it.value) == (entry.key, entry.value))
        };
        let mut newest = BTreeMap::new();
        for entry in &self.log {
            if restores_held(entry) {
                let first = self
                    .log
                    .iter()
                    .position(|it| is_held(it) && it.key == entry.key)
                    .unwrap_or(0);
                let before = self.log[..first].iter().rfind(|it| it.key == entry.key);
                newest.insert(entry.key, before.and_then(|it| it.value));
            } else if !is_held(entry) {
                newest.insert(entry.key, entry.value);
            }
        }
        let projected = newest.into_iter().filter(|(key, _)| *key != SECRET_KEY);
        let values = projected.filter_map(|(key, value)| Some((key.to_owned(), value?.to_owned())));
        Files {
            index: self.log.last().map_or(0, |last| last.publication.index),
            data: values.chain(self.overrides.clone()).collect(),
            ..Files::default()
        }
    }

    pub(super) fn publications(&self, after: i64) -> Vec<Publication> {
        let all = self.log.iter().map(|entry| entry.publication.clone());
        all.filter(|found| saturating_i64(found.index) > after).collect()
    }

    pub(super) fn values(&self, name: &str) -> Values {
        let map = self.config_maps.get(name);
        map.and_then(|map| map.data.clone()).unwrap_or_default()
    }

    fn query(&self, query: &Query) -> Result<Vec<f64>, String> {
        let workload = usize::from(query.promql == "main");
        let [start, end] = [query.start, query.end].map(|time| usize::try_from(time.as_second() - 1).unwrap_or(0));
        let rates = self.errors[start..=end]
            .iter()
            .map(|high| f64::from(u8::from(high[workload])));
        match self.prometheus {
            Prometheus::Up | Prometheus::Alarming => Ok(rates.collect()),
            Prometheus::Empty => Ok(vec![f64::NAN]),
            Prometheus::Down => Err("connection refused".to_owned()),
        }
    }

    /// Runs `plan`, supplying only the facts that it asks for.
    fn with_facts<S>(&self, plan: impl Fn(&Facts) -> (S, Actions)) -> (S, Actions) {
        let existing = self.workloads.iter().filter(|_| self.is_installed);
        let all: BTreeMap<_, _> = existing.map(|it| (it.name.clone(), it.observed(self.now))).collect();
        let unlisted = |found: &Workload| Workload {
            pods: None,
            ..found.clone()
        };
        let mut facts = Facts {
            workloads: all.iter().map(|(name, it)| (name.clone(), Ok(unlisted(it)))).collect(),
            now: at(self.now),
            ..Facts::default()
        };
        loop {
            let (status, actions) = plan(&facts);
            let MissingFacts { pods, queries } = &actions.missing;
            if pods.is_empty() && queries.is_empty() {
                return (status, actions);
            }
            let listed = pods.iter().map(|name| (name.clone(), Ok(all[name].clone())));
            facts.workloads.extend(listed);
            let samples = queries.iter().map(|query| (query.clone(), self.query(query)));
            facts.samples.extend(samples);
        }
    }

    pub(super) fn plan(&self) -> (RolloutStatus, Actions) {
        let all = self.publications(self.status.as_ref().map_or(i64::MAX, failed::publications_start));
        let mut stored_status = self.status.clone();
        let left_out = stored_status.as_ref().map(|it| LeftOut::choose(&self.owner, it, &all));
        let left_out = left_out.unwrap_or_default();
        let indexes: Vec<_> = left_out.indexes().into_iter().map(saturating_i64).collect();
        let split = stored_status.as_mut().map(|it| left_out.split(it, all));
        let (held, publications) = split.unwrap_or_default();
        let observed = Observed {
            owner: &self.owner,
            projection_name: "shop",
            stages: &self.stages,
            bake: self.bake,
            live_content: self.live_without(&indexes),
            render_failure: self.is_too_large.then(|| Reason::TooLarge.with("over 1 MiB")),
            stored_status,
            publications,
            held,
            config_maps: self.config_maps.clone(),
        };
        let (mut status, actions) = self.with_facts(|facts| plan(&observed, facts));
        if let Some(old) = &self.status {
            let publications = observed.held.iter().chain(&observed.publications);
            outcomes::queue_for_rollout(old, &mut status, publications, at(self.now));
        }
        (status, actions)
    }

    /// Runs one reconcile, stopping early at `write_limit`.
    pub(super) fn reconcile(&mut self) {
        if self.watch.is_some() {
            return self.reconcile_watch();
        }
        let (mut status, actions) = self.plan();
        let mut writes = usize::from(self.status.as_ref() != Some(&status));
        self.status = Some(status.clone());
        for step in actions.steps {
            if writes >= self.write_limit {
                return;
            }
            writes += 1;
            match step {
                Step::Write(ConfigMapWrite::UpToDate) | Step::Move(_) | Step::Evict { .. } | Step::DeleteCopy(_) => {}
                Step::Write(ConfigMapWrite::Store { map, .. } | ConfigMapWrite::Recreate(map)) => {
                    self.config_maps.insert(map.name_any(), *map);
                }
                Step::Restart {
                    workload,
                    restart_annotation,
                    ..
                } => {
                    let fake = self.workloads.iter_mut().find(|fake| fake.name == workload);
                    let fake = fake.expect("it exists");
                    record_restart(&mut status, &workload, fake.is_denied.then_some("denied"));
                    if !fake.is_denied {
                        (fake.spec.restart_annotation, fake.spec.is_generation_observed) =
                            (Some(restart_annotation), false);
                        fake.restarts += 1;
                    }
                }
                Step::DeletePod { uid, .. } => self.workloads[1].pods.retain(|pod| pod.uid.to_string() != uid),
                Step::Undo { id, cause, .. } => {
                    let is_repeated = self.undone.contains_key(&index_of(&id));
                    let rejection = self.auto_undo(&id, cause);
                    // If killed between the undo and recording it, the operator sends the undo again.
                    if writes < self.write_limit || is_repeated || rejection.is_some() {
                        record_undo(&mut status, id.as_str(), rejection);
                    }
                }
            }
            self.status = Some(status.clone());
        }
        let kept = required_snapshots(&status);
        self.config_maps
            .retain(|name, _| !name.contains("-rev-") || kept.contains(name));
    }

    fn reconcile_watch(&mut self) {
        let (settings, stored_progress) = self.watch.clone().expect("a watch");
        let observed = watch::Observed {
            path: OWN_PATH,
            settings: &settings,
            publications: self.publications(stored_progress.delivered_revision),
            stored_progress,
        };
        let (mut next, actions) = self.with_facts(|facts| watch::plan(&observed, facts));
        outcomes::queue_for_watch(
            &observed.stored_progress,
            &mut next,
            &observed.publications,
            at(self.now),
        );
        for step in actions.steps {
            let Step::Undo { id, cause, .. } = step else {
                unreachable!("a watch only undoes: {step:?}")
            };
            let rejection = self.auto_undo(&id, cause);
            blame::record_undo(
                &mut next.pending_undos,
                &mut next.failure,
                id.as_str(),
                id.as_str(),
                rejection,
            );
        }
        self.watch = Some((settings, next));
    }

    /// Undoes a request, and returns the nodes' rejection if there is one.
    fn auto_undo(&mut self, id: &RequestId, cause: String) -> Option<&'static str> {
        if !self.undo(index_of(id)) {
            return Some("too late");
        }
        self.undone.insert(index_of(id), cause);
        None
    }

    /// Advances one second without a reconcile.
    pub(super) fn tick(&mut self) {
        self.now += 1;
        for index in 0..self.workloads.len() {
            let values = match &self.workloads[index] {
                fake if fake.reads_live => self.live().data,
                fake => self.values(fake.config_map),
            };
            self.workloads[index].tick(&values, self.now);
        }
        let is_alarming = self.prometheus == Prometheus::Alarming;
        let has_errors = |fake: &FakeWorkload| is_alarming || fake.pods.iter().any(|pod| pod.has(ERRORS));
        self.errors.push(self.workloads.each_ref().map(has_errors));
    }

    /// Reconciles once a second, asserting that the main stage never gets a value that breaks the canary immediately.
    pub(super) fn run(&mut self, seconds: usize) {
        for _ in 0..seconds {
            self.reconcile();
            let main = self.values("shop");
            let is_safe = main.values().all(|value| value != BAD && value != HANGS);
            assert!(is_safe, "{:#?}", self.status);
            self.tick();
        }
    }

    #[track_caller]
    pub(super) fn run_until(&mut self, predicate: impl Fn(&Self) -> bool) -> usize {
        for seconds in 0..700 {
            if predicate(self) {
                return seconds;
            }
            self.run(1);
        }
        let (status, watch) = (&self.status, &self.watch);
        unreachable!("timed out: {} {status:#?} {watch:#?}", self.delivery())
    }

    fn namespace_status(&self) -> ConfigNamespaceStatus {
        ConfigNamespaceStatus {
            rollouts: Vec::from_iter(self.status.clone()),
            watch_progress: self.watch.as_ref().map(|(_, progress)| progress.clone()),
            ..ConfigNamespaceStatus::default()
        }
    }

    pub(super) fn delivery(&self) -> String {
        let report = delivery::namespace_report(&self.namespace_status()).expect("it is adopted");
        format!("{:?}: {}", report.reason, report.message)
    }

    pub(super) fn delivery_of(&self, index: u64) -> String {
        let change = PublishedChange {
            revision: saturating_i64(index),
            origin: ValueOrigin::Own,
        };
        let report = delivery::change_report(&self.namespace_status(), change).expect("it is adopted");
        format!("{:?}: {}", report.reason, report.message)
    }

    /// Whether the rollout is over, and every pod is ready with the published values.
    pub(super) fn is_delivered(&self) -> bool {
        let live = self.live().data;
        let runs_live = self.workloads.iter().all(|fake| {
            fake.observed(self.now).available == fake.spec.desired && fake.pods.iter().all(|pod| pod.values == live)
        });
        let is_over = |summary: String| summary.starts_with("Delivered") || summary.starts_with("Untested");
        runs_live && is_over(self.delivery()) && self.plan().1.steps.is_empty()
    }

    pub(super) fn restarts(&self) -> [usize; 2] {
        self.workloads.each_ref().map(|fake| fake.restarts)
    }

    pub(super) fn undone(&self) -> Vec<u64> {
        self.undone.keys().copied().collect()
    }

    #[track_caller]
    pub(super) fn assert_delivery(&self, reason: &str, part: &str) {
        let summary = self.delivery();
        assert!(summary.starts_with(reason) && summary.contains(part), "{summary}");
    }
}

pub(super) fn seconds(count: usize) -> Period {
    Period::from_secs(u32::try_from(count).expect("a period"))
}

fn index_of(id: &RequestId) -> u64 {
    id.as_str().trim_start_matches("pr-").parse().expect("an index")
}
