//! Fetches admission's answers from the model.

use confman_api::deploy::DeployVerdict;
use confman_crds::CANARY_LABEL;
use confman_translate::config_map::adopter;
use confman_translate::config_map::canary::Surroundings;
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::deploys::Deploys;
use confman_translate::config_map::templates::{find_earlier_owner, reaches_pod};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::from_value;

use super::{Confman, summarise};
use crate::admission::config_map::deploy::{Admitted, Attempt, NewDeploy};
use crate::admission::config_map::plan::{self, Owner, Planned};
use crate::admission::pod::find_offer;
use crate::config_map::plan::plan_copy;
use crate::controllers::rollout::tests::twins::kubernetes::Kubernetes;
use crate::controllers::rollout::tests::twins::pod::Pod;
use crate::controllers::rollout::tests::workloads::at;

/// For this long after the operator has stopped, its lease still counts.
const LEASE_SECONDS: i64 = 15;
const REFRESH_DELAY_SECONDS: i64 = 3;

impl Confman {
    /// Returns what the API server stores.
    pub(crate) fn admit_update(
        &mut self,
        kubernetes: &Kubernetes,
        stored: &ConfigMap,
        attempted: ConfigMap,
        manager: &str,
    ) -> ConfigMap {
        if !self.is_running("admission") || adopter(&stored.metadata).is_none() {
            return attempted;
        }
        let attempt = Attempt {
            stored,
            attempted: &attempted,
            manager,
            user: "ci",
            is_dry_run: false,
        };
        let owner = self.owner.clone();
        let owner = if self.is_owner_deleted {
            Owner::Deleted
        } else {
            Owner::Found(&owner)
        };
        let Admitted { map, warning } = match plan::plan(attempt, owner) {
            Planned::Decided(admitted) | Planned::RepeatedDeploy(admitted) => *admitted,
            Planned::NewDeploy(deploy) => {
                self.refreshes
                    .push((self.now() + REFRESH_DELAY_SECONDS, stored.name_any()));
                self.admit_deploy(kubernetes, *deploy)
            }
        };
        self.note(format!("admit {} {}", summarise(&map), warning.unwrap_or_default()));
        map
    }

    /// No history has a rule that forbids a deploy, or a quota.
    fn admit_deploy(&self, kubernetes: &Kubernetes, deploy: NewDeploy<'_>) -> Admitted {
        let stopped_at = self.outages.get("operator");
        let surroundings = deploy.check_follows_nodes().map(|()| Surroundings {
            users: kubernetes.users(),
            is_operator_running: stopped_at.is_none_or(|time| self.now() < time + LEASE_SECONDS),
            has_canary_label: true,
        });
        let mut merged = deploy.merge(surroundings, at(kubernetes.now));
        if self.is_running("nodes") && merged.question_for_nodes().is_some() {
            merged.follow_verdict(DeployVerdict::Accepted).expect("it is accepted");
        }
        merged.admit()
    }

    pub(crate) fn admit_pod(&mut self, kubernetes: &mut Kubernetes, pod: &mut Pod) {
        if !self.is_running("admission") || self.is_owner_deleted {
            return;
        }
        let object: DynamicObject = from_value(pod.to_json()).expect("a pod");
        for name in &mut pod.template.config_maps {
            if let Some(copy) = find_deploy_copy(kubernetes, name, &object) {
                self.write_deploy_copy(kubernetes, name, &copy);
                *name = copy;
            }
        }
        let progress = self.status().watch_progress.clone().unwrap_or_default();
        for workload in &progress.workloads {
            let Some((offer, values)) = find_offer(workload, &object, at(kubernetes.now)) else {
                continue;
            };
            let mut offered = pod
                .template
                .config_maps
                .iter_mut()
                .filter(|name| offer.config_maps.contains(name))
                .peekable();
            let taken = self
                .claims
                .entry(format!("{} {}", workload.name, offer.expires_at))
                .or_default();
            if offered.peek().is_some() && *taken < offer.pods {
                *taken += 1;
                offered.for_each(|name| *name = CopyKind::Canary.name(name, values));
                pod.template
                    .annotations
                    .insert(CANARY_LABEL.to_owned(), values.to_owned());
            }
        }
        self.note(format!("admit pod {} {}", pod.name, pod.template.config_maps.join(" ")));
    }

    pub(super) fn write_deploy_copy(&mut self, kubernetes: &mut Kubernetes, shared: &str, name: &str) {
        let existing = kubernetes.config_maps.get(name).cloned();
        let write = plan_copy(&kubernetes.config_maps[shared], name, existing);
        self.write(kubernetes, write);
    }

    pub(super) fn refresh_copies(&mut self, kubernetes: &mut Kubernetes) {
        let due: Vec<_> = self
            .refreshes
            .extract_if(.., |(time, _)| *time <= kubernetes.now)
            .collect();
        for (_, shared) in due {
            for name in kubernetes.config_maps.keys().cloned().collect::<Vec<_>>() {
                let is_needed = CopyKind::Deploy.is_copy(&shared, &name) && kubernetes.is_used(&name);
                if is_needed && self.is_running("admission") && kubernetes.config_maps.contains_key(&shared) {
                    self.write_deploy_copy(kubernetes, &shared, &name);
                }
            }
        }
    }
}

fn find_deploy_copy(kubernetes: &Kubernetes, config_map: &str, pod: &DynamicObject) -> Option<String> {
    let pending = Deploys::find_pending(kubernetes.config_maps.get(config_map)?)?;
    let owner = find_earlier_owner(&pending, &pod.metadata).map(|owner| kubernetes.deployments[owner.name].to_object());
    reaches_pod(&pending, &pod.metadata, owner.as_ref()).then(|| pending.copy_name(config_map))
}
