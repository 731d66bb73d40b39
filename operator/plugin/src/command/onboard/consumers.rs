//! Finds all that uses a `ConfigMap`, and says what an onboarding means for it.

use confman_translate::users::{self, User};
use kube::ResourceExt as _;

use super::workload::Workload;
use crate::client::connection::Connection;
use crate::failure::{Failure, kube_failure};
use crate::objects::workloads::is_uninstalled;
use crate::text::comma_separated;

/// The annotations by which Reloader restarts a workload when a `ConfigMap` changes.
const RELOADER_ANNOTATIONS: [&str; 4] = [
    "reloader.stakater.com/auto",
    "reloader.stakater.com/search",
    "configmap.reloader.stakater.com/auto",
    "configmap.reloader.stakater.com/reload",
];

/// The owners whose Jobs and pods a listed workload stands for.
const KNOWN_OWNERS: [&str; 5] = ["CronJob", "DaemonSet", "Job", "ReplicaSet", "StatefulSet"];

/// The consumers in the team's Kubernetes namespace.
#[derive(Default)]
pub(super) struct Consumers {
    found: Vec<User>,
    /// Like `found`, but each `Rollout` that refers to a Deployment has its pod template.
    resolved: Vec<User>,
    /// Those `Rollout`s.
    rollouts: Vec<Workload>,
    /// The resources that the user may not list.
    forbidden: Vec<String>,
}

impl Consumers {
    pub(super) async fn list(connection: &Connection) -> Result<Self, Failure> {
        let mut consumers = Self::default();
        for (resource, listed) in users::list_by_kind(&connection.client, &connection.namespace).await {
            if listed.is_err() && is_uninstalled(&connection.client, &resource).await {
                continue;
            }
            match listed {
                Ok(found) => {
                    for user in found {
                        consumers.add(user);
                    }
                }
                Err(kube::Error::Api(status)) if status.code == 403 => consumers.forbidden.push(resource.plural),
                Err(error) => return Err(kube_failure(&format!("list {}", resource.plural), &error)),
            }
        }
        consumers.resolve_rollouts();
        Ok(consumers)
    }

    /// The approver may list only the kinds among which the first admin has found a sharer.
    pub(super) fn ignore_forbidden(&mut self) {
        self.forbidden.clear();
    }

    pub(super) fn add(&mut self, user: User) {
        let has_known_owner = user
            .object
            .owner_references()
            .iter()
            .any(|owner| KNOWN_OWNERS.contains(&owner.kind.as_str()));
        if !has_known_owner || !matches!(user.kind.as_str(), "Job" | "Pod") {
            self.found.push(user);
        }
    }

    /// Leaves out the Jobs and pods that a workload stands for.
    pub(super) fn users(&self) -> &[User] {
        &self.resolved
    }

    pub(super) fn workloads(&self) -> impl Iterator<Item = Workload> {
        self.found.iter().filter_map(User::to_workload)
    }

    pub(super) fn resolve_rollouts(&mut self) {
        self.resolved.clone_from(&self.found);
        users::inline_templates(&mut self.resolved);
        self.rollouts = self.resolved.iter().filter_map(User::to_workload).collect();
        self.rollouts
            .retain(|it| it.template_owner().is_some() && !it.lacks_template());
    }

    /// Returns the `Rollout` with its pod template, if `workload` is at either end of a `workloadRef`.
    pub(super) fn rollout_for(&self, workload: &Workload) -> Option<&Workload> {
        let reference = workload.reference();
        self.rollouts
            .iter()
            .find(|it| it.reference() == reference || it.template_owner().as_ref() == Some(&reference))
    }

    /// Returns the workloads other than `workload` that use one of `config_maps`. A `Rollout` stands for its Deployment.
    pub(super) fn sharers(&self, workload: &Workload, config_maps: &[String]) -> Vec<Workload> {
        let mut sharers: Vec<_> = self.workloads().filter(|it| self.rollout_for(it).is_none()).collect();
        sharers.extend_from_slice(&self.rollouts);
        sharers.retain(|other| other.reference() != workload.reference() && other.uses_any(config_maps));
        sharers
    }

    /// Names all that use the `config_maps` that are about to be adopted.
    pub(super) fn notes_for_adoption(&self, config_maps: &[String]) -> Vec<String> {
        let mut notes = Vec::new();
        for name in config_maps {
            let users = self.users_of(name);
            if !users.is_empty() {
                notes.push(format!("ConfigMap {name} is used by {}", comma_separated(&users)));
            }
            for user in users {
                match user.to_workload() {
                    Some(workload) => notes.extend(reloader_note(&workload)),
                    None => notes.push(format!(
                        "{user} is in no rollout: its pods get what the ConfigMaps have when they start"
                    )),
                }
            }
            notes.extend(self.forbidden_note());
        }
        notes
    }

    /// Names all that stay behind when `workload` gives up `config_maps`.
    pub(super) fn notes_for_move(&self, workload: &Workload, config_maps: &[String]) -> Vec<String> {
        let mut notes = Vec::new();
        for name in config_maps {
            let mut users = self.users_of(name);
            users.retain(|user| {
                user.to_workload()
                    .is_none_or(|it| it.reference() != workload.reference())
            });
            if !users.is_empty() {
                notes.push(format!(
                    "these keep the old ConfigMap {name}, and get no published value: {}. With --adopt, they follow",
                    comma_separated(users)
                ));
            }
        }
        notes.extend(reloader_note(workload));
        notes.extend(self.forbidden_note());
        notes
    }

    fn users_of(&self, config_map: &str) -> Vec<&User> {
        self.found
            .iter()
            .filter(|it| it.config_maps.contains(config_map))
            .collect()
    }

    fn forbidden_note(&self) -> Option<String> {
        (!self.forbidden.is_empty()).then(|| {
            format!(
                "you cannot list {}, so any that share the ConfigMaps are missed. To find them, have someone who can \
                 run this",
                comma_separated(&self.forbidden)
            )
        })
    }
}

fn reloader_note(workload: &Workload) -> Option<String> {
    let of_pods = &workload.spec()["template"]["metadata"]["annotations"];
    let is_set = |name: &&str| {
        let own = workload.object.annotations().get(*name).map(String::as_str);
        own.or_else(|| of_pods[*name].as_str())
            .is_some_and(|value| value != "false")
    };
    let annotation = RELOADER_ANNOTATIONS.into_iter().find(is_set)?;
    Some(format!(
        "Reloader watches {workload}, and would restart all its pods ahead of the canary. Remove the annotation \
         {annotation} from its manifest; `secret.reloader.stakater.com/auto: \"true\"` still reloads Secrets"
    ))
}
