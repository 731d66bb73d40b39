//! A Deployment with its controller, its `ReplicaSet`s and its disruption budget.

use confman_crds::{ROLLOUT_OPT_IN_ANNOTATION, ROLLOUT_RESTART_ANNOTATION};
use kube::api::DynamicObject;
use serde_json::{Value, json};

use super::pod::{Pod, Template};

#[derive(Clone, Debug)]
struct ReplicaSet {
    template: Template,
    hash: String,
    replicas: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Spec {
    pub template: Template,
    pub replicas: usize,
    pub is_recreate: bool,
    pub is_paused: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Deployment {
    pub name: String,
    pub uid: String,
    pub spec: Spec,
    pub generation: i64,
    pub pods: Vec<Pod>,
    /// The `minAvailable` of its `PodDisruptionBudget`.
    pub min_available: usize,
    /// Oldest revision first.
    sets: Vec<ReplicaSet>,
    status: Value,
}

impl Deployment {
    pub(super) fn new(name: &str, spec: Spec, serial: u32) -> Self {
        Self {
            name: name.to_owned(),
            uid: format!("{serial:08}-deployment"),
            spec,
            generation: 1,
            status: json!({}),
            ..Self::default()
        }
    }

    pub(super) fn edit(&mut self, change: impl FnOnce(&mut Spec)) {
        let before = self.spec.clone();
        change(&mut self.spec);
        self.generation += i64::from(self.spec != before);
    }

    /// Does what `kubectl rollout undo` does, with the revision that admission names if the operator has added some.
    pub(super) fn undo(&mut self) {
        let without_restart = |template: &Template| {
            let mut template = template.clone();
            template.annotations.remove(ROLLOUT_RESTART_ANNOTATION);
            template
        };
        let current = without_restart(&self.spec.template);
        let previous = self.sets.iter().rfind(|set| without_restart(&set.template) != current);
        if let Some(previous) = previous.cloned() {
            self.edit(|spec| spec.template = previous.template);
        }
    }

    pub(super) fn ready_pods(&self) -> usize {
        self.pods.iter().filter(|pod| pod.is_ready()).count()
    }

    /// Returns false if the disruption budget forbids it.
    pub(super) fn evict(&mut self, uid: &str) -> bool {
        let is_ready = self.pods.iter().any(|pod| pod.uid == uid && pod.is_ready());
        let is_allowed = self.ready_pods() >= self.min_available + usize::from(is_ready);
        self.pods.retain(|pod| !is_allowed || pod.uid != uid);
        is_allowed
    }

    fn count(&self, hash: &str, is_counted: fn(&Pod) -> bool) -> usize {
        let own = self.pods.iter().filter(|pod| pod.hash == hash);
        own.filter(|pod| is_counted(pod)).count()
    }

    /// Does the controllers' work of one second, and returns the template of each pod to create.
    pub(super) fn reconcile(&mut self) -> Vec<Template> {
        if self.spec.is_paused {
            let others: usize = self.sets.iter().rev().skip(1).map(|set| set.replicas).sum();
            if let Some(newest) = self.sets.last_mut().filter(|_| others == 0) {
                newest.replicas = self.spec.replicas;
            }
        } else {
            self.roll();
        }
        let mut missing = Vec::new();
        for set in self.sets.clone() {
            let present = self.count(&set.hash, |_| true);
            missing.extend((present..set.replicas).map(|_| set.template.clone()));
            for _ in set.replicas..present {
                // Unready pods go first, and then the youngest.
                let own = self.pods.iter().enumerate().filter(|(_, pod)| pod.hash == set.hash);
                let (position, _) = own.max_by_key(|(at, pod)| (!pod.is_ready(), *at)).expect("a pod");
                self.pods.remove(position);
            }
        }
        missing
    }

    fn roll(&mut self) {
        let position = self.sets.iter().position(|set| set.template == self.spec.template);
        let mut newest = match position {
            Some(position) => self.sets.remove(position),
            None => ReplicaSet {
                hash: self.spec.template.hash(),
                template: self.spec.template.clone(),
                replicas: 0,
            },
        };
        let desired = self.spec.replicas;
        if self.spec.is_recreate || desired == 0 {
            self.sets.iter_mut().for_each(|set| set.replicas = 0);
            let has_old_pods = self.pods.iter().any(|pod| pod.hash != newest.hash);
            newest.replicas = if has_old_pods { 0 } else { desired };
        } else {
            let old: usize = self.sets.iter().map(|set| set.replicas).sum();
            let room = (desired + desired.div_ceil(4)).saturating_sub(old);
            newest.replicas = newest.replicas.max(room).min(desired);
            self.scale_old_sets_down(self.count(&newest.hash, Pod::is_ready));
        }
        self.sets.push(newest);
    }

    /// Follows the default strategy, in which a quarter of the pods may be unavailable.
    fn scale_old_sets_down(&mut self, new_ready_pods: usize) {
        let min_available = self.spec.replicas - self.spec.replicas / 4;
        let old: usize = self.sets.iter().map(|set| set.replicas).sum();
        let mut allowed = (old + new_ready_pods).saturating_sub(min_available);
        for position in 0..self.sets.len() {
            let ready = self.count(&self.sets[position].hash, Pod::is_ready);
            let unhealthy = self.sets[position].replicas.saturating_sub(ready).min(allowed);
            self.sets[position].replicas -= unhealthy;
            allowed -= unhealthy;
        }
        let mut spare = self.ready_pods().saturating_sub(min_available).min(allowed);
        for set in &mut self.sets {
            let removed = set.replicas.min(spare);
            set.replicas -= removed;
            spare -= removed;
        }
    }

    pub(super) fn update_status(&mut self) {
        let current = self.sets.iter().find(|set| set.template == self.spec.template);
        self.status = json!({"observedGeneration": self.generation, "replicas": self.pods.len(),
            "updatedReplicas": current.map_or(0, |set| self.count(&set.hash, |_| true)),
            "readyReplicas": self.ready_pods(), "availableReplicas": self.ready_pods()});
    }

    pub(super) fn to_object(&self) -> DynamicObject {
        serde_json::from_value(self.to_json()).expect("an object")
    }

    pub(super) fn to_json(&self) -> Value {
        let strategy = if self.spec.is_recreate {
            json!({"type": "Recreate"})
        } else {
            json!({"type": "RollingUpdate", "rollingUpdate": {"maxSurge": "25%", "maxUnavailable": "25%"}})
        };
        json!({"metadata": {"name": self.name, "uid": self.uid, "generation": self.generation,
                "annotations": {ROLLOUT_OPT_IN_ANNOTATION: "shop"}},
            "spec": {"replicas": self.spec.replicas, "paused": self.spec.is_paused, "strategy": strategy,
                "selector": {}, "template": self.spec.template.to_json()},
            "status": self.status})
    }
}
