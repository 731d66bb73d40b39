//! A pod template, and a pod with its kubelet.

use std::collections::BTreeMap;

use confman_api::digest::Digest;
use k8s_openapi::api::core::v1::ConfigMap;
use serde_json::{Value, json};

use super::application::{self, Settings};
use crate::controllers::rollout::tests::workloads::at;

const BACK_OFF_SECONDS: i64 = 10;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Template {
    pub image: String,
    pub config_maps: Vec<String>,
    /// Whether the `ConfigMap`s are directories, and not variables.
    pub is_mounted: bool,
    pub annotations: BTreeMap<String, String>,
}

impl Template {
    pub(super) fn hash(&self) -> String {
        Digest::of_canonical(&self.to_json()).hex()[..8].to_owned()
    }

    pub(super) fn to_json(&self) -> Value {
        let each = |to_json: fn((usize, &String)) -> Value| -> Value {
            self.config_maps.iter().enumerate().map(to_json).collect()
        };
        let mut spec = json!({"nodeName": "node", "containers": [{"name": "app", "image": self.image}]});
        if self.is_mounted {
            spec["volumes"] = each(|(at, name)| json!({"name": format!("v{at}"), "configMap": {"name": name}}));
            spec["containers"][0]["volumeMounts"] =
                each(|(at, _)| json!({"name": format!("v{at}"), "mountPath": format!("/{at}")}));
        } else {
            spec["containers"][0]["envFrom"] = each(|(_, name)| json!({"configMapRef": {"name": name}}));
        }
        json!({"metadata": {"annotations": self.annotations}, "spec": spec})
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Container {
    Creating,
    BackingOff,
    Starting { since: i64 },
    Ready { since: i64 },
}

#[derive(Clone, Debug)]
pub(super) struct Pod {
    pub name: String,
    pub uid: String,
    pub workload: String,
    /// Identifies its `ReplicaSet`.
    pub hash: String,
    /// That of its `ReplicaSet`, as admission has changed it.
    pub template: Template,
    /// What its container read when it last started.
    pub settings: Option<Settings>,
    created_at: i64,
    container: Container,
    crashes: u32,
    crashed_at: Option<i64>,
}

impl Pod {
    pub(super) fn new(workload: &str, template: &Template, serial: u32, now: i64) -> Self {
        let hash = template.hash();
        Self {
            name: format!("{workload}-{hash}-{serial}"),
            uid: format!("{serial:08}-pod"),
            workload: workload.to_owned(),
            hash,
            template: template.clone(),
            settings: None,
            created_at: now,
            container: Container::Creating,
            crashes: 0,
            crashed_at: None,
        }
    }

    pub(super) const fn is_ready(&self) -> bool {
        matches!(self.container, Container::Ready { .. })
    }

    /// Does the kubelet's work of one second.
    pub(super) fn run(&mut self, config_maps: &BTreeMap<String, ConfigMap>, now: i64) {
        match self.container {
            Container::Ready { .. } => {}
            Container::Starting { since } => self.container = Container::Ready { since },
            Container::BackingOff if self.crashed_at > Some(now - BACK_OFF_SECONDS) => {}
            Container::Creating | Container::BackingOff => {
                let Some(settings) = application::read(&self.template.config_maps, config_maps) else {
                    return;
                };
                if application::can_run(&self.template.image, &settings) {
                    self.container = Container::Starting { since: now };
                } else {
                    (self.container, self.crashed_at) = (Container::BackingOff, Some(now));
                    self.crashes += 1;
                }
                self.settings = Some(settings);
            }
        }
    }

    pub(super) fn to_json(&self) -> Value {
        let mut pod = self.template.to_json();
        let owner = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "controller": true, "uid": self.hash,
            "name": format!("{}-{}", self.workload, self.hash)});
        pod["metadata"] = json!({"name": self.name, "uid": self.uid, "creationTimestamp": at(self.created_at),
            "annotations": self.template.annotations, "labels": {"pod-template-hash": self.hash},
            "ownerReferences": [owner]});
        pod["spec"]["nodeName"] = json!("node");
        let (state, changed_at) = match self.container {
            Container::Creating => (json!({"waiting": {"reason": "ContainerCreating"}}), self.created_at),
            Container::BackingOff => (json!({"waiting": {"reason": "CrashLoopBackOff"}}), self.created_at),
            Container::Starting { since } => (json!({"running": {"startedAt": at(since)}}), self.created_at),
            Container::Ready { since } => (json!({"running": {"startedAt": at(since)}}), since + 1),
        };
        let (status, reason) = if self.is_ready() {
            ("True", None)
        } else {
            ("False", Some("ContainersNotReady"))
        };
        let conditions = ["Ready", "ContainersReady"].map(
            |name| json!({"type": name, "status": status, "reason": reason, "lastTransitionTime": at(changed_at)}),
        );
        let exit = self
            .crashed_at
            .map(|time| json!({"exitCode": 1, "startedAt": at(time), "finishedAt": at(time)}));
        pod["status"] = json!({"phase": "Running", "startTime": at(self.created_at), "conditions": conditions,
            "containerStatuses": [{"name": "app", "image": self.template.image, "imageID": "", "ready": self.is_ready(),
                "restartCount": self.crashes, "state": state, "lastState": {"terminated": exit}}]});
        pod
    }
}
