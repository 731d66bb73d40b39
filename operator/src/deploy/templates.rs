//! Tells the pod templates that are new with a deploy from those that ran before it.

use std::collections::BTreeMap;

use confman_translate::adoption::deploys::{Deploy, Phase, Template};
use confman_translate::adoption::{deploy_copy_name, is_deploy_copy};
use confman_translate::users::User;
use k8s_openapi::api::core::v1::PodTemplateSpec;
use kube::ResourceExt as _;
use kube::api::{DynamicObject, ObjectMeta};
use serde::Deserialize as _;

use crate::canary::copied_values;
use crate::template_digest;

/// The labels by which a `ReplicaSet` is named, with the kind of its owner.
const REPLICA_SET_LABELS: [(&str, &str); 2] = [
    ("rollouts-pod-template-hash", "Rollout"),
    ("pod-template-hash", "Deployment"),
];
const REVISION_LABEL: &str = "controller-revision-hash";

/// The workload of a pod, and the hash of the template that it was made from.
pub(crate) struct Origin<'a> {
    pub kind: &'a str,
    pub name: &'a str,
    revision: Option<&'a String>,
}

impl<'a> Origin<'a> {
    /// `templates` tells the Jobs of a `CronJob` from others.
    pub(crate) fn of(pod: &'a ObjectMeta, templates: &BTreeMap<String, Template>) -> Option<Self> {
        let owner = pod
            .owner_references
            .iter()
            .flatten()
            .find(|owner| owner.controller == Some(true))?;
        let label = |name: &str| pod.labels.as_ref()?.get(name);
        let (parent, suffix) = owner.name.rsplit_once('-').unwrap_or_default();
        for (name, kind) in REPLICA_SET_LABELS {
            if owner.kind == "ReplicaSet" && label(name).is_some_and(|hash| hash == suffix) {
                return Some(Self {
                    kind,
                    name: parent,
                    revision: label(name),
                });
            }
        }
        let is_scheduled = owner.kind == "Job"
            && suffix.parse::<u64>().is_ok()
            && templates.contains_key(&format!("CronJob {parent}"));
        Some(Self {
            kind: if is_scheduled { "CronJob" } else { &owner.kind },
            name: if is_scheduled { parent } else { &owner.name },
            revision: label(REVISION_LABEL),
        })
    }

    pub(crate) fn key(&self) -> String {
        format!("{} {}", self.kind, self.name)
    }

    /// Whether the pod is of a template that `workload` has got since `deploy`.
    pub(crate) fn has_new_template(&self, deploy: &Deploy, workload: &DynamicObject) -> bool {
        let mut old_revisions = deploy
            .templates
            .get(&self.key())
            .into_iter()
            .flat_map(|old| &old.revisions);
        has_changed(deploy, &self.key(), workload) && !old_revisions.any(|old| Some(old) == self.revision)
    }
}

pub(crate) fn template_of(workload: &DynamicObject) -> PodTemplateSpec {
    let spec = workload
        .data
        .pointer("/spec/jobTemplate/spec")
        .unwrap_or(&workload.data["spec"]);
    PodTemplateSpec::deserialize(&spec["template"]).unwrap_or_default()
}

fn identify(workload: &DynamicObject) -> Template {
    let (uid, template) = (workload.uid().unwrap_or_default(), template_of(workload));
    Template {
        digest: format!("{uid:.8}-{}", template_digest::without_restarts(&template)),
        digest_with_restarts: template_digest::with_restarts_by_others(&template),
        revisions: [].into(),
    }
}

/// Pipelines restart pods to give them a new file, so a restart counts, but not for an edit that has failed.
fn has_changed(deploy: &Deploy, key: &str, workload: &DynamicObject) -> bool {
    let current = identify(workload);
    deploy.templates.get(key).is_some_and(|old| {
        old.digest != current.digest || (!deploy.has_failed && old.digest_with_restarts != current.digest_with_restarts)
    })
}

/// Whether a pod gets `deploy` if it has no workload from before it, as that of a hook.
pub(crate) fn reaches_new_workload(deploy: &Deploy, origin: Option<&Origin<'_>>) -> bool {
    !matches!(deploy.phase, Phase::Undone(_)) || origin.is_some_and(|origin| origin.revision.is_some())
}

pub(crate) fn key_of(user: &User) -> String {
    format!("{} {}", user.kind, user.object.name_any())
}

/// The numbers of pods that a workload's controller reports.
pub(crate) struct Replicas {
    is_observed: bool,
    pub desired: i64,
    total: i64,
    updated: i64,
    pub ready: i64,
}

impl Replicas {
    pub(crate) fn of(workload: &User) -> Self {
        let (spec, status) = (&workload.object.data["spec"], &workload.object.data["status"]);
        let count = |names: [&str; 2]| names.into_iter().find_map(|name| status[name].as_i64()).unwrap_or(0);
        // Argo Rollouts has the generation as text.
        let observed = &status["observedGeneration"];
        let observed = observed.as_i64().or_else(|| observed.as_str()?.parse().ok());
        Self {
            is_observed: observed >= workload.object.metadata.generation,
            desired: spec["replicas"]
                .as_i64()
                .or(status["desiredNumberScheduled"].as_i64())
                .unwrap_or(1),
            total: count(["replicas", "currentNumberScheduled"]),
            updated: count(["updatedReplicas", "updatedNumberScheduled"]),
            ready: count(["readyReplicas", "numberReady"]),
        }
    }

    pub(crate) const fn has_old_pods(&self) -> bool {
        !self.is_observed || self.updated < self.total
    }

    pub(crate) const fn is_down(&self) -> bool {
        self.desired > 0 && self.ready == 0
    }
}

/// Whether `workload` does not replace all of its pods by itself.
fn keeps_old_pods(workload: &User) -> bool {
    let spec = &workload.object.data["spec"];
    let strategy = &spec["updateStrategy"];
    spec["paused"] == true
        || strategy["type"] == "OnDelete"
        || strategy["rollingUpdate"]["partition"].as_i64() > Some(0)
}

/// How far Kubernetes has got with the templates that are new with a deploy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    NoNewTemplate,
    Updating,
    /// No pod needs the old content any more.
    Finished,
    /// A pod of a new template refers to the shared `ConfigMap`, because admission has missed it.
    Missed,
}

/// What uses one `ConfigMap` or a copy of it, and is not being deleted.
pub(crate) struct Users<'a> {
    config_map: &'a str,
    all: Vec<&'a User>,
}

impl<'a> Users<'a> {
    pub(crate) fn of(config_map: &'a str, users: &'a [User]) -> Self {
        let is_meant = |name: &String| {
            name == config_map || is_deploy_copy(config_map, name) || copied_values(config_map, name).is_some()
        };
        let live = users
            .iter()
            .filter(|user| user.object.metadata.deletion_timestamp.is_none());
        let all = live.filter(|user| user.config_maps.iter().any(is_meant)).collect();
        Self { config_map, all }
    }

    pub(crate) const fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    fn pods(&self) -> impl Iterator<Item = &'a User> {
        self.all.iter().copied().filter(|user| user.kind == "Pod")
    }

    /// The workloads that keep pods running.
    pub(crate) fn workloads(&self) -> impl Iterator<Item = &'a User> {
        self.all
            .iter()
            .copied()
            .filter(|user| !matches!(user.kind.as_str(), "Pod" | "Job" | "CronJob"))
    }

    /// Notes the present templates as those from before `deploy`.
    pub(crate) fn note_templates(&self, deploy: &mut Deploy) {
        let workloads = self.all.iter().filter(|user| user.kind != "Pod");
        deploy.templates = workloads.map(|user| (key_of(user), identify(&user.object))).collect();
        self.note_revisions(deploy);
    }

    /// Adds the hashes of the present pods, which change when the operator restarts a template.
    pub(crate) fn note_revisions(&self, deploy: &mut Deploy) {
        let copy = deploy_copy_name(self.config_map, &deploy.copy_id);
        for pod in self.pods().filter(|pod| !pod.config_maps.contains(&copy)) {
            if let Some(origin) = Origin::of(&pod.object.metadata, &deploy.templates)
                && let Some(template) = deploy.templates.get_mut(&origin.key())
            {
                template.revisions.extend(origin.revision.cloned());
            }
        }
    }

    /// Finds the owner of a pod whose template is not among those of `deploy`.
    pub(crate) fn find_unknown_owner(&self, deploy: &Deploy) -> Option<String> {
        let origins = self
            .pods()
            .filter_map(|pod| Origin::of(&pod.object.metadata, &deploy.templates));
        let mut keys = origins.filter(|origin| origin.kind != "Job").map(|origin| origin.key());
        keys.find(|key| !deploy.templates.contains_key(key))
    }

    pub(crate) fn progress(&self, deploy: &Deploy) -> Progress {
        let noted = self
            .workloads()
            .filter(|user| deploy.templates.contains_key(&key_of(user)));
        let (changed, unchanged): (Vec<_>, Vec<_>) =
            noted.partition(|user| has_changed(deploy, &key_of(user), &user.object));
        // Other workloads should not get a file on which no new pod runs.
        let is_done = |replicas: Replicas| !replicas.has_old_pods() && (unchanged.is_empty() || !replicas.is_down());
        if changed.is_empty() && !unchanged.is_empty() {
            Progress::NoNewTemplate
        } else if changed.iter().any(|workload| self.has_missed_pod(deploy, workload)) {
            Progress::Missed
        } else if changed
            .into_iter()
            .all(|workload| keeps_old_pods(workload) || is_done(Replicas::of(workload)))
        {
            Progress::Finished
        } else {
            Progress::Updating
        }
    }

    fn has_missed_pod(&self, deploy: &Deploy, workload: &User) -> bool {
        let sharing = self.pods().filter(|pod| pod.config_maps.contains(self.config_map));
        let mut origins = sharing.filter_map(|pod| Origin::of(&pod.object.metadata, &deploy.templates));
        origins.any(|origin| origin.key() == key_of(workload) && origin.has_new_template(deploy, &workload.object))
    }
}
