//! A model of the nodes and of Kubernetes' workload controllers, in which the plan can be stopped after any write.

use std::collections::BTreeMap;

use confman_api::digest::Digest;
use confman_api::ids::{NamespacePath, RequestId};
use confman_api::projection::{Projection as Files, Publication};
use confman_crds::{ConfigNamespace, RolloutStatus, WorkloadKind, WorkloadRef};
use confman_translate::rollout::{Stage, stages};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use super::model::{Observed, Plan, Pod, Step, Workload, snapshots};
use super::observe::with_turn;
use super::plan::{delivered_revision, plan, record_restart, record_undo};
use crate::controllers::namespace::projection::plan::Write;

pub(super) const OWN: &str = "/teams/shop";
pub(super) const PARENT: &str = "/teams";
/// Seconds that each stage soaks, and may be unready.
pub(super) const SOAK: usize = 10;
pub(super) const DEADLINE: usize = 30;
/// Values at which every pod crashes, only those of the main stage do, and pods never become ready.
pub(super) const BAD: &str = "bad";
pub(super) const BAD_IN_MAIN: &str = "bad-in-main";
pub(super) const HANGS: &str = "hangs";

type Values = BTreeMap<String, String>;

struct Entry {
    publication: Publication,
    key: &'static str,
    value: Option<&'static str>,
}

pub(super) struct FakePod {
    uid: usize,
    restart: Option<String>,
    pub(super) values: Values,
    pub(super) age: usize,
}

pub(super) struct Fake {
    name: WorkloadRef,
    config_map: &'static str,
    /// All but the counts and the pods.
    pub(super) spec: Workload,
    pub(super) pods: Vec<FakePod>,
    pub(super) restarts: usize,
    /// Its pods crash whatever their values are.
    pub(super) is_broken: bool,
    /// Pods with its newest annotation find no node.
    pub(super) lacks_nodes: bool,
    /// A policy denies its restart.
    pub(super) is_denied: bool,
}

impl Fake {
    fn view(&self, pod: &FakePod) -> Pod {
        let has = |value: &str| pod.values.values().any(|found| found == value);
        let crashes = self.is_broken || has(BAD) || (has(BAD_IN_MAIN) && self.config_map == "shop");
        let is_pending = self.lacks_nodes && pod.restart == self.spec.restart;
        let crashes = crashes && !is_pending;
        Pod {
            is_young: pod.age == 0,
            lacks_node_or_image: is_pending,
            name: format!("{}-{}", self.name.name, pod.uid),
            uid: pod.uid.to_string(),
            restart: pod.restart.clone(),
            // Without a readiness probe, a pod that crashes is ready for a moment.
            unready: (pod.age == 0 || is_pending || has(HANGS) || (crashes && pod.age > 1))
                .then(|| "not ready".to_owned()),
            crash: (crashes && pod.age > 3).then(|| "crash-looping".to_owned()),
        }
    }

    fn observed(&self, with_pods: bool) -> Workload {
        let pods: Vec<_> = self.pods.iter().map(|pod| self.view(pod)).collect();
        let count = |is_so: &dyn Fn(&Pod) -> bool| pods.iter().map(|pod| i32::from(is_so(pod))).sum();
        Workload {
            total: count(&|_| true),
            updated: count(&|pod| pod.restart == self.spec.restart),
            available: count(&|pod| pod.unready.is_none()),
            pods: with_pods.then_some(pods),
            ..self.spec.clone()
        }
    }

    /// One step of its controller. A StatefulSet waits for every pod, and a `Deployment` only for the new ones.
    fn tick(&mut self, values: &Values, uids: &mut usize) {
        self.pods.iter_mut().for_each(|pod| pod.age += 1);
        self.spec.is_observed = true;
        let is_ordered = self.name.kind == WorkloadKind::StatefulSet;
        let is_old = |pod: &FakePod| pod.restart != self.spec.restart;
        let is_unready = |pod: &FakePod| self.view(pod).unready.is_some();
        let waits = self
            .pods
            .iter()
            .any(|pod| is_unready(pod) && (is_ordered || !is_old(pod)));
        let desired = usize::try_from(self.spec.desired).expect("a count");
        if self.pods.len() == desired && !waits && self.spec.hold.is_none() {
            let old = self.pods.iter().position(is_old);
            old.map(|place| self.pods.remove(place));
        }
        self.pods.truncate(desired);
        if self.pods.len() < desired {
            *uids += 1;
            self.pods.push(FakePod {
                uid: *uids,
                restart: self.spec.restart.clone(),
                values: values.clone(),
                age: 0,
            });
        }
    }
}

/// A canary `Deployment`, and then a main workload.
pub(super) struct World {
    owner: ConfigNamespace,
    pub(super) stages: Vec<Stage>,
    log: Vec<Entry>,
    pub(super) status: Option<RolloutStatus>,
    pub(super) config_maps: BTreeMap<String, ConfigMap>,
    pub(super) workloads: [Fake; 2],
    /// The index of each request that the operator has undone, with the cause.
    pub(super) undone: BTreeMap<u64, String>,
    /// Whether the nodes refuse every undo.
    pub(super) is_window_over: bool,
    /// Writes after which the operator is killed in each second.
    pub(super) lifetime: usize,
    now: Timestamp,
    uids: usize,
}

impl World {
    /// Everything runs the first values, and the rollout is adopted.
    pub(super) fn new(main: WorkloadKind, lifetime: usize) -> Self {
        let stage = |name: &str, kind: WorkloadKind| {
            json!({"name": name, "soak": format!("{SOAK}s"), "deadline": format!("{DEADLINE}s"),
                "workloads": [{"kind": kind, "name": name}]})
        };
        let rollout = json!({"stages": [stage("canary", WorkloadKind::Deployment), stage("main", main)]});
        let owner = json!({"metadata": {"name": "shop", "namespace": "apps"}, "spec": {"clusterRef": {"name": "demo"},
            "path": OWN, "projections": [{"configMapName": "shop", "format": "keys", "rollout": rollout}]}});
        let owner: ConfigNamespace = serde_json::from_value(owner).expect("a namespace");
        let stages = stages(0, &owner.spec.projections[0]).expect("they are valid");
        let workloads = [(0, "shop-canary"), (1, "shop")].map(|(place, config_map)| Fake {
            name: stages[place].workloads[0].clone(),
            config_map,
            spec: Workload {
                opt_in: Some("shop".to_owned()),
                config_maps: [config_map.to_owned()].into(),
                desired: 2,
                ..Workload::default()
            },
            pods: Vec::new(),
            restarts: 0,
            is_broken: false,
            lacks_nodes: false,
            is_denied: false,
        });
        let mut world = Self {
            owner,
            stages,
            log: Vec::new(),
            status: None,
            config_maps: BTreeMap::new(),
            workloads,
            undone: BTreeMap::new(),
            is_window_over: false,
            lifetime: usize::MAX,
            now: Timestamp::UNIX_EPOCH,
            uids: 0,
        };
        world.publish(OWN, "colour", "blue");
        world.run(5);
        world.lifetime = lifetime;
        world
    }

    /// Publishes a request that has `autoUndo`, and gives its index.
    pub(super) fn publish(&mut self, namespace: &str, key: &'static str, value: &'static str) -> u64 {
        let index = self.live().index + 1;
        let publication = Publication {
            index,
            namespace: NamespacePath::parse(namespace).expect("a path"),
            request_id: RequestId::parse(&format!("pr-{index}")).ok(),
            object: None,
            digest: Some(Digest::of(value.as_bytes())),
            is_undo: false,
            is_undone: false,
            is_replaced: false,
            auto_undo: true,
        };
        self.append(publication, key, Some(value));
        index
    }

    fn append(&mut self, publication: Publication, key: &'static str, value: Option<&'static str>) {
        for earlier in self.log.iter_mut().filter(|earlier| earlier.key == key) {
            earlier.publication.is_replaced = true;
        }
        self.log.push(Entry {
            publication,
            key,
            value,
        });
    }

    /// Undoes the request at `index`, as the nodes do. True if it is undone afterwards.
    pub(super) fn undo(&mut self, index: u64) -> bool {
        let place = usize::try_from(index - 1).expect("an index");
        let Entry { publication, key, .. } = &self.log[place];
        if publication.is_replaced || self.is_window_over {
            return publication.is_undone;
        }
        let before = self.log[..place].iter().rfind(|earlier| earlier.key == *key);
        let undo = Publication {
            index: self.live().index + 1,
            is_undo: true,
            ..publication.clone()
        };
        self.append(undo, key, before.and_then(|before| before.value));
        self.log[place].publication.is_undone = true;
        true
    }

    pub(super) fn live(&self) -> Files {
        let newest: BTreeMap<_, _> = self.log.iter().map(|entry| (entry.key, entry.value)).collect();
        let set = newest
            .into_iter()
            .filter_map(|(key, value)| Some((key.to_owned(), value?.to_owned())));
        Files {
            index: self.log.last().map_or(0, |last| last.publication.index),
            data: set.collect(),
            ..Files::default()
        }
    }

    /// What the `ConfigMap` `name` holds.
    pub(super) fn values(&self, name: &str) -> Values {
        self.config_maps
            .get(name)
            .and_then(|map| map.data.clone())
            .unwrap_or_default()
    }

    pub(super) fn plan(&self) -> Plan {
        let (live, after) = (self.live(), self.status.as_ref().map_or(i64::MAX, delivered_revision));
        let publications = self.log.iter().map(|entry| entry.publication.clone());
        let workloads = self.workloads.iter();
        let mut observed = Observed {
            owner: &self.owner,
            name: "shop",
            stages: &self.stages,
            live: &live,
            old: self.status.clone(),
            publications: publications
                .filter(|found| found.index > after.unsigned_abs())
                .collect(),
            config_maps: self.config_maps.clone(),
            workloads: workloads
                .map(|fake| (fake.name.clone(), Ok(fake.observed(false))))
                .collect(),
            now: self.now,
        };
        for _ in &self.stages {
            let listed = with_turn(&observed, &plan(&observed).status);
            let fakes = self.workloads.iter().filter(|fake| listed.contains(&fake.name));
            observed
                .workloads
                .extend(fakes.map(|fake| (fake.name.clone(), Ok(fake.observed(true)))));
        }
        plan(&observed)
    }

    /// One reconcile, as far as the operator lives.
    pub(super) fn reconcile(&mut self) {
        let Plan { mut status, steps, .. } = self.plan();
        let mut writes = usize::from(self.status.as_ref() != Some(&status));
        self.status = Some(status.clone());
        for step in steps {
            if writes >= self.lifetime {
                return;
            }
            writes += 1;
            match step {
                Step::Write(Write::Nothing) => {}
                Step::Write(Write::Create(map) | Write::Replace(map, _) | Write::Renew(map)) => {
                    self.config_maps.insert(map.name_any(), *map);
                }
                Step::Restart { workload, .. }
                    if self
                        .workloads
                        .iter()
                        .any(|fake| fake.name == workload && fake.is_denied) =>
                {
                    record_restart(&mut status, &workload, Some("denied"));
                    self.status = Some(status.clone());
                }
                Step::Restart { workload, restart, .. } => {
                    let fake = self.workloads.iter_mut().find(|fake| fake.name == workload);
                    let fake = fake.expect("it exists");
                    (fake.spec.restart, fake.spec.is_observed) = (Some(restart), false);
                    fake.restarts += 1;
                }
                Step::DeletePod { uid, .. } => self.workloads[1].pods.retain(|pod| pod.uid.to_string() != uid),
                Step::Undo { id, cause, .. } => {
                    let index = id.as_str().trim_start_matches("pr-").parse().expect("an index");
                    let is_undone = self.undo(index);
                    let is_repeated = is_undone && self.undone.insert(index, cause).is_some();
                    // Killed between the undo and its record, the operator sends it again.
                    if writes < self.lifetime || is_repeated || !is_undone {
                        record_undo(&mut status, id.as_str(), (!is_undone).then_some("too late"));
                        self.status = Some(status.clone());
                    }
                }
            }
        }
        let kept = snapshots(&status);
        self.config_maps
            .retain(|name, _| !name.contains("-rev-") || kept.contains(name));
    }

    /// One second without the operator.
    pub(super) fn tick(&mut self) {
        self.now += SignedDuration::from_secs(1);
        for place in 0..self.workloads.len() {
            let values = self.values(self.workloads[place].config_map);
            self.workloads[place].tick(&values, &mut self.uids);
        }
    }

    /// Lets `seconds` pass. The main stage never holds a value that crashes the canary.
    pub(super) fn run(&mut self, seconds: usize) {
        for _ in 0..seconds {
            self.reconcile();
            let main = self.values("shop");
            assert!(
                main.values().all(|value| value != BAD && value != HANGS),
                "{:#?}",
                self.status
            );
            self.tick();
        }
    }

    /// Runs until `is_so`, and gives the seconds that it took.
    #[track_caller]
    pub(super) fn until(&mut self, is_so: impl Fn(&Self) -> bool) -> usize {
        for seconds in 0..300 {
            if is_so(self) {
                return seconds;
            }
            self.run(1);
        }
        unreachable!("it never came to that: {:#?}", self.status)
    }

    /// Whether every pod is ready and runs what is published.
    pub(super) fn runs_live(&self) -> bool {
        let live = self.live().data;
        self.workloads.iter().all(|fake| {
            fake.observed(false).available == fake.spec.desired && fake.pods.iter().all(|pod| pod.values == live)
        })
    }

    pub(super) fn restarts(&self) -> [usize; 2] {
        [0, 1].map(|place| self.workloads[place].restarts)
    }
}
