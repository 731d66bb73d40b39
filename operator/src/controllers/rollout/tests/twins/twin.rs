//! One twin: a Kubernetes namespace with or without Confman, and the clients that write to it.

use std::collections::BTreeMap;

use confman_translate::adoption::LAST_APPLIED_ANNOTATION;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use super::confman::Confman;
use super::deployment::{Deployment, Spec};
use super::fields;
use super::kubernetes::Kubernetes;

/// How a pipeline sends its manifests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Deployer {
    Apply,
    ServerSideApply,
    Helm3,
    Replace,
}

#[derive(Default)]
pub(super) struct Twin {
    pub kubernetes: Kubernetes,
    pub confman: Option<Confman>,
    /// The number of commands that have failed.
    pub failures: usize,
    pub seconds_without_ready_pod: usize,
    /// The manifests of Helm's last release.
    release: BTreeMap<String, ConfigMap>,
}

impl Twin {
    pub(super) fn tick(&mut self) {
        if let Some(confman) = &mut self.confman {
            confman.run(&mut self.kubernetes);
            self.kubernetes
                .tick(|kubernetes, pod| confman.admit_pod(kubernetes, pod));
        } else {
            self.kubernetes.tick(|_, _| {});
        }
        let mut deployments = self.kubernetes.deployments.values();
        let is_down = deployments.any(|it| it.spec.replicas > 0 && it.ready_pods() == 0);
        self.seconds_without_ready_pod += usize::from(is_down);
    }

    /// Creates or updates `attempted`. A server-side apply also gives its manifest.
    fn send(&mut self, mut attempted: ConfigMap, manager: &str, applied: Option<&ConfigMap>) {
        let stored = self.kubernetes.config_maps.get(&attempted.name_any()).cloned();
        let now = self.kubernetes.now;
        fields::record(
            &stored.clone().unwrap_or_default(),
            &mut attempted,
            manager,
            applied,
            now,
        );
        if let Some((stored, confman)) = stored.zip(self.confman.as_mut()) {
            attempted.metadata.uid = stored.uid();
            attempted = confman.admit_update(&self.kubernetes, &stored, attempted, manager);
        }
        self.kubernetes.store(attempted);
    }

    pub(super) fn create(&mut self, manifest: ConfigMap) {
        if self.kubernetes.config_maps.contains_key(&manifest.name_any()) {
            self.failures += 1;
        } else {
            self.send(manifest, "kubectl-create", None);
        }
    }

    pub(super) fn deploy_config_map(&mut self, deployer: Deployer, mut manifest: ConfigMap) {
        let name = manifest.name_any();
        let stored = self.kubernetes.config_maps.get(&name).cloned();
        let stored = stored.unwrap_or_else(|| {
            let mut empty = ConfigMap::default();
            empty.metadata.name = Some(name.clone());
            empty
        });
        let (manager, earlier) = match deployer {
            Deployer::Replace => return self.send(manifest, "kubectl-replace", None),
            Deployer::ServerSideApply => {
                let merged = fields::server_side_merge(&stored, "kubectl", &manifest);
                return self.send(merged, "kubectl", Some(&manifest));
            }
            Deployer::Apply => {
                note_last_applied(&mut manifest);
                let earlier = stored.annotations().get(LAST_APPLIED_ANNOTATION);
                let earlier = earlier.map(|text| serde_json::from_str(text).expect("a manifest"));
                ("kubectl-client-side-apply", earlier)
            }
            Deployer::Helm3 => {
                let marks = ["name", "namespace"].map(|it| (format!("meta.helm.sh/release-{it}"), "apps".to_owned()));
                manifest.annotations_mut().extend(marks);
                manifest
                    .labels_mut()
                    .insert("helm.sh/chart".to_owned(), "shop-1".to_owned());
                ("helm", self.release.insert(name, manifest.clone()))
            }
        };
        // These clients compute a patch, and do not send an empty one.
        let merged = fields::three_way_merge(&stored, &earlier.unwrap_or_default(), &manifest);
        if merged != stored {
            self.send(merged, manager, None);
        }
    }

    /// Reads the `ConfigMap` `name`, and writes it back with a change.
    pub(super) fn edit_config_map(&mut self, name: &str, manager: &str, change: impl FnOnce(&mut ConfigMap)) {
        let Some(stored) = self.kubernetes.config_maps.get(name) else {
            self.failures += 1;
            return;
        };
        let mut edited = stored.clone();
        change(&mut edited);
        if manager == "kubectl-edit" && edited == *stored {
            return;
        }
        let has_last_applied = edited.annotations_mut().remove(LAST_APPLIED_ANNOTATION).is_some();
        if manager == "kubectl-client-side-apply" || (manager == "kubectl-replace" && has_last_applied) {
            note_last_applied(&mut edited);
        } else if let Some(text) = stored.annotations().get(LAST_APPLIED_ANNOTATION) {
            edited
                .annotations_mut()
                .insert(LAST_APPLIED_ANNOTATION.to_owned(), text.clone());
        }
        self.send(edited, manager, None);
    }

    /// Sets the fields that the manifest has, and leaves the annotations of restarts.
    pub(super) fn deploy_workload(&mut self, name: &str, manifest: Spec) {
        if let Some(deployment) = self.kubernetes.deployments.get_mut(name) {
            deployment.edit(|spec| (spec.replicas, spec.template.image) = (manifest.replicas, manifest.template.image));
        } else {
            let deployment = Deployment::new(name, manifest, self.kubernetes.next_serial());
            self.kubernetes.deployments.insert(name.to_owned(), deployment);
        }
    }
}

fn note_last_applied(map: &mut ConfigMap) {
    let text =
        json!({"metadata": {"name": map.name_any(), "annotations": map.annotations()}, "data": map.data}).to_string();
    map.annotations_mut().insert(LAST_APPLIED_ANNOTATION.to_owned(), text);
}
