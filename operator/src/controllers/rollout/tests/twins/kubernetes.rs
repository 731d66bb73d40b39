//! One Kubernetes namespace, without admission.

use std::collections::BTreeMap;

use confman_translate::users::User;
use k8s_openapi::api::core::v1::ConfigMap;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::ResourceExt as _;
use serde_json::from_value;

use super::deployment::Deployment;
use super::pod::Pod;
use crate::controllers::rollout::tests::workloads::at;

#[derive(Default)]
pub(super) struct Kubernetes {
    pub now: i64,
    pub config_maps: BTreeMap<String, ConfigMap>,
    pub deployments: BTreeMap<String, Deployment>,
    /// Counts the changes of `ConfigMap`s, as a watch would see them.
    pub config_map_events: u32,
    last_serial: u32,
}

impl Kubernetes {
    pub(super) const fn next_serial(&mut self) -> u32 {
        self.last_serial += 1;
        self.last_serial
    }

    /// Creates or replaces `map`, whose managers are recorded already.
    pub(super) fn store(&mut self, mut map: ConfigMap) -> ConfigMap {
        map.data.take_if(|data| data.is_empty());
        map.metadata.labels.take_if(|labels| labels.is_empty());
        map.metadata.annotations.take_if(|annotations| annotations.is_empty());
        map.metadata.namespace = Some("apps".to_owned());
        let stored = self.config_maps.get(&map.name_any()).cloned();
        if let Some(stored) = &stored {
            map.metadata.uid = stored.uid();
            map.metadata.creation_timestamp = stored.creation_timestamp();
            map.metadata.resource_version = stored.resource_version();
        } else {
            map.metadata.uid = Some(format!("{}-map", self.next_serial()));
            map.metadata.creation_timestamp = Some(Time(at(self.now)));
        }
        if stored.as_ref() != Some(&map) {
            self.config_map_events += 1;
            map.metadata.resource_version = Some(self.config_map_events.to_string());
            self.config_maps.insert(map.name_any(), map.clone());
        }
        map
    }

    /// Returns whether the `ConfigMap` existed.
    pub(super) fn delete(&mut self, name: &str) -> bool {
        let has_existed = self.config_maps.remove(name).is_some();
        self.config_map_events += u32::from(has_existed);
        has_existed
    }

    pub(super) fn pods(&self) -> impl Iterator<Item = &Pod> {
        self.deployments.values().flat_map(|deployment| &deployment.pods)
    }

    pub(super) fn users(&self) -> Vec<User> {
        let deployments = self.deployments.values().map(|it| ("Deployment", it.to_json()));
        let objects = deployments.chain(self.pods().map(|pod| ("Pod", pod.to_json())));
        let users = objects.map(|(kind, object)| User::new(kind, from_value(object).expect("an object")));
        users.collect()
    }

    pub(super) fn is_used(&self, config_map: &str) -> bool {
        let own = self.deployments.values().map(|deployment| &deployment.spec.template);
        let mut templates = own.chain(self.pods().map(|pod| &pod.template));
        templates.any(|template| template.config_maps.iter().any(|name| name == config_map))
    }

    /// Lets a second pass. `admit` sees each new pod.
    pub(super) fn tick(&mut self, mut admit: impl FnMut(&mut Self, &mut Pod)) {
        self.now += 1;
        let mut missing = Vec::new();
        for deployment in self.deployments.values_mut() {
            for pod in &mut deployment.pods {
                pod.run(&self.config_maps, self.now);
            }
            let templates = deployment.reconcile().into_iter();
            missing.extend(templates.map(|template| (deployment.name.clone(), template)));
        }
        for (workload, template) in missing {
            let mut pod = Pod::new(&workload, &template, self.next_serial(), self.now);
            admit(self, &mut pod);
            self.deployments.get_mut(&workload).expect("it exists").pods.push(pod);
        }
        self.deployments.values_mut().for_each(Deployment::update_status);
    }
}
