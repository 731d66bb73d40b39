//! Confman in the adopted twin. Admission and the planners are the real ones, and so is the nodes' state machine. What would
//! read and write over the network is imitated here and in the modules below.

mod admission;
mod deploys;
mod rollout;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_api::deploy::{DeployRequest, DeployedFile, FileContent};
use confman_api::digest::Digest;
use confman_api::ids::Timestamp;
use confman_api::projection::{Projection, StoreHistory};
use confman_crds::{ConfigNamespace, ConfigNamespaceStatus};
use confman_testing::builders::path;
use confman_translate::adoption;
use confman_translate::config_map::standing::{Standing, is_listed_as_adopted};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use super::application::{FILE, TYPO, with_line};
use super::fields;
use super::git::Git;
use super::kubernetes::Kubernetes;
use crate::config_map::backup::Backup;
use crate::config_map::plan::ConfigMapWrite;
use crate::config_map::release::{self, AbandonedCopy};
use crate::config_map::{adopted, hold};
use crate::controllers::delivery;
use crate::controllers::rollout::tests::nodes::{Nodes, OWN_PATH, Publish};
use crate::controllers::rollout::tests::workloads::at;
use crate::controllers::rollout::{IDLE_POLL_INTERVAL, RETRY_DELAY};
use crate::names::FIELD_MANAGER;
use crate::rollout_phase::saturating_i64;

const SWEEP_SECONDS: i64 = 10;
const RECONCILES_PER_SECOND: usize = 2;

pub(super) struct Confman {
    /// Each write of admission and the operator, between the steps of the history.
    pub writes: Vec<String>,
    owner: ConfigNamespace,
    is_owner_deleted: bool,
    nodes: Nodes,
    backup: Option<Nodes>,
    store: StoreHistory,
    /// The parts that are down, each with the time at which it stopped.
    outages: BTreeMap<String, i64>,
    /// How many pods have taken each offer of a canary.
    claims: BTreeMap<String, i32>,
    /// When admission is to refresh the copies of each `ConfigMap`.
    refreshes: Vec<(i64, String)>,
    /// The copies whose pods are to be evicted, since nothing monitors them.
    untested: BTreeSet<String>,
    due_at: i64,
    /// What the last reconcile saw of all that triggers one.
    seen: (u64, u32, i64),
}

impl Confman {
    /// Declares what `onboard --adopt` would, and publishes the files in `git`.
    pub(super) fn new(git: &Git, bake: &str) -> Self {
        let workloads = git
            .workloads
            .iter()
            .map(|name| json!({"kind": "Deployment", "name": name}));
        let stage = json!({"name": "canary", "workloads": workloads.collect::<Vec<_>>(), "pods": 1, "perWorkload": true,
            "restart": true, "soak": "10s"});
        let names = git.config_maps.keys();
        let projections =
            names.map(|name| json!({"configMapName": name, "folder": name, "format": "keys", "acceptDeploys": true}));
        let owner = json!({"metadata": {"name": "shop", "namespace": "apps", "uid": "shop"},
            "spec": {"clusterRef": {"name": "demo"}, "path": OWN_PATH, "projections": projections.collect::<Vec<_>>(),
                "rollout": {"stages": [stage], "bake": bake}, "workflow": {"autoUndo": true, "defaultUndoWindow": "1h"}}});
        let mut owner: ConfigNamespace = serde_json::from_value(owner).expect("a namespace");
        owner.status = Some(ConfigNamespaceStatus {
            rollout: owner.spec.rollout.clone(),
            projections: owner.spec.projections.clone(),
            ..ConfigNamespaceStatus::default()
        });
        let mut nodes = Nodes::new(confman_translate::namespace_settings(&owner.spec).expect("a valid spec"));
        nodes.approve_governance();
        for (position, (name, files)) in git.config_maps.iter().enumerate() {
            let to_deployed = |(key, text): (&String, &String)| {
                let content = Some(FileContent::Text(text.clone()));
                (key.clone(), DeployedFile { before: None, content })
            };
            let verdict = nodes.publish_deploy(&DeployRequest {
                namespace: path(OWN_PATH),
                config_map: name.clone(),
                id: format!("{position:012}"),
                user: None,
                files: files.iter().map(to_deployed).collect(),
                is_applied: true,
                has_other_readers: None,
            });
            assert_eq!(verdict, confman_api::deploy::DeployVerdict::Accepted);
        }
        Self {
            writes: Vec::new(),
            owner,
            is_owner_deleted: false,
            store: StoreHistory {
                cluster_id: "first".to_owned(),
                since: nodes.core.now,
                first_index: 0,
                last_index: u64::MAX,
            },
            nodes,
            backup: None,
            outages: BTreeMap::new(),
            claims: BTreeMap::new(),
            refreshes: Vec::new(),
            untested: BTreeSet::new(),
            due_at: 0,
            seen: (0, 0, 0),
        }
    }

    pub(super) fn now(&self) -> i64 {
        self.nodes.core.now.as_millis() / 1000
    }

    pub(super) fn note(&mut self, text: impl std::fmt::Display) {
        self.writes.push(format!("{:4} {text}", self.now() % 10_000));
    }

    pub(super) const fn has_owner(&self) -> bool {
        !self.is_owner_deleted
    }

    fn status(&self) -> &ConfigNamespaceStatus {
        self.owner.status.as_ref().expect("a status")
    }

    fn status_mut(&mut self) -> &mut ConfigNamespaceStatus {
        self.owner.status.as_mut().expect("a status")
    }

    fn names(&self) -> Vec<String> {
        let projections = self.owner.spec.projections.iter();
        projections.map(|it| it.config_map_name.clone()).collect()
    }

    fn is_running(&self, part: &str) -> bool {
        !self.outages.contains_key(part)
    }

    pub(super) fn set_running(&mut self, part: &str, is_running: bool) {
        self.outages.remove(part);
        self.outages
            .extend((!is_running).then(|| (part.to_owned(), self.nodes.core.now.as_millis() / 1000)));
        self.due_at = self.now();
    }

    /// Names the states of the deploys and the rollout. A history waits for these, and the oracle never reads them.
    pub(super) fn describe(&self, kubernetes: &Kubernetes) -> String {
        if self.is_owner_deleted {
            return String::new();
        }
        let maps = kubernetes.config_maps.values();
        let deploys = maps.filter_map(|map| Some(adoption::deploy_status(&map.metadata)?.state));
        let rollout = delivery::namespace_report(self.status()).map(|report| report.reason);
        format!("{:?} {rollout:?}", deploys.collect::<Vec<_>>())
    }

    /// Returns the ID of the request, unless the nodes are down or refuse it.
    pub(super) fn publish(&mut self, how: Publish, config_map: &str, file: &str, text: &str) -> Option<String> {
        if !self.is_running("nodes") {
            return None;
        }
        self.nodes.publish_file(how, config_map, file, text).ok()
    }

    /// Edits one line of the published file. Nobody would approve that file with a typo, or with a kill switch on.
    pub(super) fn publish_line(&mut self, how: Publish, line: &str, value: &str) -> Option<String> {
        let text = self.nodes.live_text("cfg", FILE)?;
        if text.contains(TYPO) || text.contains("switch=on") {
            return None;
        }
        self.publish(how, "cfg", FILE, &with_line(&text, line, value))
    }

    pub(super) fn end_switch(&mut self, id: &str) -> bool {
        self.is_running("nodes") && self.nodes.set_active(id, false).is_ok()
    }

    pub(super) fn back_up(&mut self) {
        self.backup = Some(self.nodes.clone());
    }

    /// Replaces the nodes with their backup, under a new cluster ID and with log indexes that jump ahead.
    pub(super) fn restore(&mut self) {
        let (now, first_index) = (self.nodes.core.now, self.nodes.index + 1000);
        self.nodes = self.backup.take().expect("a backup");
        (self.nodes.core.now, self.nodes.index) = (now, first_index);
        self.store.cluster_id = format!("restored-{first_index}");
        (self.store.since, self.store.first_index) = (now, first_index);
    }

    /// Publishes the content of each held `ConfigMap`, as `kubectl confman recover` and an approval do.
    pub(super) fn recover(&mut self, kubernetes: &Kubernetes) {
        self.take_inventory(kubernetes);
        for held in self.status().held_config_maps.clone() {
            let files = kubernetes.config_maps.get(&held.name).and_then(|map| map.data.as_ref());
            let mut removed = self.render(&held.name, &BTreeSet::new()).data;
            removed.retain(|file, _| files.is_some_and(|files| !files.contains_key(file)));
            for (file, text) in removed {
                let before = Some(Digest::of(text.as_bytes()));
                self.nodes.publish_deploy(&DeployRequest {
                    namespace: path(OWN_PATH),
                    config_map: held.name.clone(),
                    id: format!("{:012}", self.nodes.index),
                    user: None,
                    files: [(file, DeployedFile { before, content: None })].into(),
                    is_applied: true,
                    has_other_readers: None,
                });
            }
            for (file, text) in files.into_iter().flatten() {
                if self.nodes.live_text(&held.name, file).as_ref() != Some(text) {
                    self.publish(Publish::Ordinary, &held.name, file, text);
                }
            }
        }
    }

    /// Also collects the garbage that refers to the `ConfigNamespace`.
    pub(super) fn delete_owner(&mut self, kubernetes: &mut Kubernetes) {
        self.is_owner_deleted = true;
        kubernetes
            .config_maps
            .retain(|_, map| map.owner_references().is_empty());
    }

    /// Does the work of one second.
    pub(super) fn run(&mut self, kubernetes: &mut Kubernetes) {
        self.nodes.core.now = Timestamp::from_millis(kubernetes.now * 1000);
        self.refresh_copies(kubernetes);
        if !self.is_running("operator") {
            return;
        }
        if self.is_owner_deleted {
            if self.now() % SWEEP_SECONDS == 0 {
                self.release_copies(kubernetes);
            }
            return;
        }
        for _ in 0..RECONCILES_PER_SECOND {
            let generations = kubernetes.deployments.values().map(|it| it.generation).sum();
            let present = (self.nodes.index, kubernetes.config_map_events, generations);
            if self.seen == present && self.now() < self.due_at {
                return;
            }
            self.seen = present;
            let delay = self.reconcile(kubernetes);
            self.due_at = self.now() + saturating_i64(delay.as_secs());
        }
    }

    fn reconcile(&mut self, kubernetes: &mut Kubernetes) -> Duration {
        let before = self.owner.status.clone();
        let mut delays = Vec::from_iter(self.reconcile_deploys(kubernetes));
        if self.is_running("nodes") {
            delays.extend(self.reconcile_rollout(kubernetes));
            self.take_inventory(kubernetes);
        } else {
            delays.push(RETRY_DELAY);
        }
        delays.extend((self.owner.status != before).then_some(Duration::ZERO));
        delays.into_iter().fold(IDLE_POLL_INTERVAL, Duration::min)
    }

    /// Lists in the status which `ConfigMap`s are adopted, written and held, as the namespace controller does.
    fn take_inventory(&mut self, kubernetes: &Kubernetes) {
        let (mut adopted, mut held) = (Vec::new(), Vec::new());
        for name in self.names() {
            let found = kubernetes.config_maps.get(&name);
            let mut metadata = found.map_or_default(|map| map.metadata.clone());
            metadata.name = Some(name.clone());
            if found.is_none() {
                held.extend(hold::listed(&self.owner, &name).cloned());
            } else if hold::is_foreign(&self.owner, &metadata, &self.store) {
                held.push(hold::to_status(&metadata));
            }
            adopted.extend(
                Standing::of_metadata(&self.owner, &metadata)
                    .is_adopted()
                    .then_some(name),
            );
        }
        let status = self.status_mut();
        status.written_config_maps.clone_from(&adopted);
        (status.adopted_config_maps, status.held_config_maps) = (adopted, held);
    }

    fn render(&self, name: &str, changes: &BTreeSet<u64>) -> Projection {
        Projection {
            store: Some(self.store.clone()),
            ..self.nodes.render(name, changes)
        }
    }

    fn read_backup(kubernetes: &Kubernetes, name: &str) -> Backup {
        Backup(kubernetes.config_maps.get(&adoption::backup_name(name)).cloned())
    }

    fn read(&self, kubernetes: &Kubernetes, name: &str) -> Option<ConfigMap> {
        let mut map = kubernetes.config_maps.get(name)?.clone();
        if is_listed_as_adopted(&self.owner, name)
            && !adoption::is_adopted(&map.metadata)
            && let Some(original) = Self::read_backup(kubernetes, name).original(name)
        {
            adoption::restore_annotations(&mut map.metadata, &original.metadata);
        }
        Some(map)
    }

    fn read_deleted(&self, kubernetes: &Kubernetes, name: &str) -> Option<ConfigMap> {
        if !is_listed_as_adopted(&self.owner, name) || hold::listed(&self.owner, name).is_some() {
            return None;
        }
        Self::read_backup(kubernetes, name).original(name)
    }

    /// Returns the stored `ConfigMap`, if it was written.
    fn write(&mut self, kubernetes: &mut Kubernetes, write: ConfigMapWrite) -> Option<ConfigMap> {
        let mut map = write.into_map()?;
        adopted::date_repair(&mut map, at(self.now()));
        let managers = map.managed_fields().to_vec();
        let mut stored = self.put(kubernetes, map);
        if adoption::is_adopted(&stored.metadata) && adopted::return_fields(&mut stored.metadata, &managers) {
            stored = kubernetes.store(stored);
        }
        Some(stored)
    }

    fn put(&mut self, kubernetes: &mut Kubernetes, mut map: ConfigMap) -> ConfigMap {
        let stored = kubernetes.config_maps.get(&map.name_any()).cloned().unwrap_or_default();
        fields::record(&stored, &mut map, FIELD_MANAGER, None, self.now());
        self.note(format!("write {}", summarise(&map)));
        kubernetes.store(map)
    }

    fn delete_unless_used(&mut self, kubernetes: &mut Kubernetes, name: &str) {
        if !kubernetes.is_used(name) && kubernetes.delete(name) {
            self.note(format!("delete {name}"));
        }
    }

    /// Releases the copies of the deleted `ConfigNamespace`, and evicts one pod of each workload that has untested values.
    fn release_copies(&mut self, kubernetes: &mut Kubernetes) {
        let maps: Vec<_> = kubernetes
            .config_maps
            .values()
            .map(|map| map.metadata.clone())
            .collect();
        for AbandonedCopy { name, original, .. } in release::find_abandoned(&maps, &[]) {
            let mut original = kubernetes.config_maps.get(&original).cloned();
            if let Some(original) = &mut original
                && release::finish_deploy(original)
            {
                self.write(kubernetes, ConfigMapWrite::store(original.clone()));
            }
            self.delete_unless_used(kubernetes, &name);
            let Some((copy, original)) = kubernetes.config_maps.get(&name).cloned().zip(original) else {
                continue;
            };
            self.untested
                .extend(release::has_untested_values(&copy, &original).then(|| name.clone()));
            self.write(
                kubernetes,
                crate::config_map::plan::plan_copy(&original, &name, Some(copy)),
            );
        }
        for deployment in kubernetes.deployments.values_mut() {
            let mut pods = deployment.pods.iter();
            let canary = pods.find(|pod| pod.template.config_maps.iter().any(|name| self.untested.contains(name)));
            if let Some(pod) = canary.cloned()
                && deployment.evict(&pod.uid)
            {
                self.note(format!("evict {}", pod.name));
            }
        }
    }
}

/// Describes `map` in one line: its name, its edited settings and its deploy.
fn summarise(map: &ConfigMap) -> String {
    let name = map.name_any();
    let mut edited = super::application::read(std::slice::from_ref(&name), &[(name.clone(), map.clone())].into());
    let edited = edited.get_or_insert_default();
    edited.retain(|_, value| !["0", "1", "v0", "off"].contains(&value.as_str()));
    let state = adoption::deploy_status(&map.metadata).map(|status| status.state);
    format!("{name} {edited:?} {state:?}").replace('"', "")
}
