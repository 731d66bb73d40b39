//! Decides whether an edit of a `ConfigMap` can get a canary. For that, the `ConfigMap` must keep its content for a while,
//! without splitting the deploy that changes it. Admission acts on the answer, and `onboard` and `doctor` report it.
//!
//! While an edit waits for its canary, it is kept in an annotation, and only pods of new templates get it, through a
//! copy of the `ConfigMap`. No pod may get its new template without its new file, or the reverse. If there is any doubt
//! about that, the edit gets no canary and reaches the `ConfigMap` at once.

use confman_crds::{CANARY_LABEL, ConfigNamespace, WatchProgress, WorkloadRef, WorkloadStatus};

use super::deploys::{Deploy, Templates};
use super::templates::{Progress, Users};
use crate::users::User;
use crate::workload::{Workload, template_digest};

/// What decides on a canary, beside the `ConfigNamespace`.
pub struct Surroundings {
    /// All that uses any `ConfigMap` of the Kubernetes namespace.
    pub users: Vec<User>,
    pub is_operator_running: bool,
    pub has_canary_label: bool,
}

/// Why an edit gets no canary.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoCanary {
    #[error("the operator is not running")]
    OperatorDown,
    #[error("no stage of the rollout restarts a pod that uses it")]
    NoRestartingStage,
    #[error(
        "pod admission needs the namespace label {}=true, and the chart's admission.pods",
        CANARY_LABEL
    )]
    NoPodAdmission,
    #[error("{0} is already being updated")]
    Updating(WorkloadRef),
    #[error("{0} is paused, or has a partition or OnDelete, so a restart would not reach all of its pods")]
    NotReplacing(WorkloadRef),
    #[error("{0} has no ready pod")]
    NoReadyPod(WorkloadRef),
    #[error("Confman cannot see the pod template of {0}")]
    UnknownOwner(String),
}

impl NoCanary {
    /// Whether it ends once the pods have settled.
    pub const fn is_transient(&self) -> bool {
        matches!(self, Self::Updating(_) | Self::NoReadyPod(_))
    }
}

impl Surroundings {
    /// Returns why the next edit of `config_map` would get no canary, if so.
    pub fn find_obstacle(&self, owner: &ConfigNamespace, config_map: &str) -> Option<NoCanary> {
        // There is no deploy yet, so there is no copy either.
        self.check(owner, config_map, None, "").err()
    }

    /// Returns the templates that must keep the old content while the deploy with `copy_id` is pending. `earlier` is the
    /// pending deploy that it replaces.
    ///
    /// `copy_id` names the deploy's copy, whose pods do not count as old ones. A canary needs a running operator, a
    /// stage that restarts a workload with replicas, and pod admission. Every workload that uses the `ConfigMap` must
    /// also be settled on a known template.
    pub fn check(
        &self,
        owner: &ConfigNamespace,
        config_map: &str,
        earlier: Option<&Deploy>,
        copy_id: &str,
    ) -> Result<Templates, NoCanary> {
        let users = Users::of(config_map, &self.users);
        let can_test = |workload: &Workload| is_restarted(owner, workload) && workload.replicas().desired > 0;
        if !self.is_operator_running {
            return Err(NoCanary::OperatorDown);
        }
        if !users.workloads.iter().any(can_test) {
            return Err(NoCanary::NoRestartingStage);
        }
        if !self.has_canary_label || !has_pod_webhook(owner) {
            return Err(NoCanary::NoPodAdmission);
        }
        // Kubernetes is still replacing pods for the earlier deploy, so this one takes over its templates.
        if let Some(earlier) = earlier.filter(|earlier| users.progress(earlier) == Progress::Updating) {
            return Ok(earlier.templates.clone());
        }
        for workload in &users.workloads {
            if workload.update_blocker().is_some() {
                return Err(NoCanary::NotReplacing(workload.reference()));
            }
            // Its new template may be part of this deploy, and have been applied first.
            if workload.replicas().is_updating() && !is_only_restarting(owner, workload) {
                return Err(NoCanary::Updating(workload.reference()));
            }
            if workload.replicas().is_down() {
                return Err(NoCanary::NoReadyPod(workload.reference()));
            }
        }
        let templates = users.templates(copy_id);
        match users.find_unknown_owner(&templates) {
            Some(unknown) => Err(NoCanary::UnknownOwner(unknown)),
            None => Ok(templates),
        }
    }
}

/// Whether the operator has set up the canary of `workload`.
pub fn is_set_up(owner: &ConfigNamespace, workload: &Workload) -> bool {
    has_pod_webhook(owner) && is_restarted(owner, workload)
}

fn progress_of(owner: &ConfigNamespace) -> Option<&WatchProgress> {
    owner.status.as_ref()?.watch_progress.as_ref()
}

fn has_pod_webhook(owner: &ConfigNamespace) -> bool {
    let ledger = progress_of(owner).and_then(|progress| progress.rollout.as_ref());
    ledger.is_some_and(|ledger| ledger.had_pod_admission)
}

fn find_status<'a>(owner: &'a ConfigNamespace, workload: &Workload) -> Option<&'a WorkloadStatus> {
    let mut statuses = progress_of(owner)?.workloads.iter();
    statuses.find(|status| status.reference() == workload.reference())
}

/// Whether a stage of the rollout restarts `workload` for its changes, not whether it is restarting now.
fn is_restarted(owner: &ConfigNamespace, workload: &Workload) -> bool {
    find_status(owner, workload).is_some_and(|status| status.restart.is_some())
}

/// Whether the operator is restarting `workload`, and its template has not changed otherwise.
fn is_only_restarting(owner: &ConfigNamespace, workload: &Workload) -> bool {
    let digest = template_digest::without_restarts(&workload.template());
    find_status(owner, workload).is_some_and(|status| {
        let is_restarting = status.restart.iter().any(|restart| restart.annotation.is_some());
        is_restarting && !status.was_updating && status.template == Some(digest)
    })
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use k8s_openapi::api::core::v1::ConfigMap;
    use serde_json::{Value, from_value, json};

    use super::*;
    use crate::config_map::deploys::{Deploys, Event};
    use crate::users::inline_templates;

    fn owner() -> ConfigNamespace {
        let mut progress = WatchProgress::default();
        progress.rollout.get_or_insert_default().had_pod_admission = true;
        let status = json!({"kind": "Rollout", "name": "web", "state": "Delivered", "updated": 2, "desired": 2,
            "restart": {"values": ""}});
        progress.workloads.push(from_value(status).expect("a status"));
        let owner = json!({"metadata": {}, "spec": {"clusterRef": {"name": "demo"}, "path": "/shop"},
            "status": {"watchProgress": progress}});
        from_value(owner).expect("a namespace")
    }

    /// A `Rollout` that has observed the first generation of its Deployment, which now has `image`.
    fn referring_rollout(image: &str, generation: i64) -> Surroundings {
        let spec =
            json!({"containers": [{"name": "a", "image": image, "envFrom": [{"configMapRef": {"name": "web"}}]}]});
        let deployment = json!({"metadata": {"name": "template", "generation": generation},
            "spec": {"replicas": 0, "template": {"spec": spec}}, "status": {"observedGeneration": generation}});
        let rollout = json!({"metadata": {"name": "web", "generation": 1},
            "spec": {"replicas": 2, "workloadRef": {"kind": "Deployment", "name": "template"}},
            "status": {"observedGeneration": "1", "workloadObservedGeneration": "1", "replicas": 2,
                "updatedReplicas": 2, "readyReplicas": 2}});
        let to_user = |(kind, object): (&str, Value)| User::new(kind, from_value(object).expect("an object"));
        let mut users = [("Deployment", deployment), ("Rollout", rollout)].map(to_user);
        inline_templates(&mut users);
        Surroundings {
            users: users.into(),
            is_operator_running: true,
            has_canary_label: true,
        }
    }

    #[test]
    fn rollout_with_a_workload_ref_gets_a_canary_unless_its_template_is_new() {
        let settled = referring_rollout("app:1", 1);
        let templates = settled.check(&owner(), "web", None, "").expect("it gets a canary");
        let (mut deploys, map) = (Deploys::default(), ConfigMap::default());
        let update = deploys.read_update(&map, "helm");
        let (deploy, _) = deploys.prepare(&update, None, Timestamp::UNIX_EPOCH);
        deploys.on(Event::Postponed(deploy, templates));
        let pending = deploys.pending().expect("it is pending");
        assert_eq!(
            Users::of("web", &settled.users).progress(pending),
            Progress::NoNewTemplate
        );

        // Argo Rollouts has yet to notice, so its numbers are still those of the old template.
        let changed = referring_rollout("app:2", 2);
        assert_eq!(Users::of("web", &changed.users).progress(pending), Progress::Updating);
        assert!(matches!(
            changed.find_obstacle(&owner(), "web"),
            Some(NoCanary::Updating(_))
        ));
    }
}
