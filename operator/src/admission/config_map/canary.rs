//! Decides whether a `ConfigMap` can keep its content for a while without splitting the deploy that changes it.

use confman_crds::{CANARY_LABEL, ConfigNamespace, WorkloadStatus};
use confman_translate::adoption::deploys::Deploy;
use confman_translate::users::{self, User};
use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::Namespace;
use kube::{Api, ResourceExt as _};

use crate::admission::lookup::ApiServerLookup;
use crate::admission::review::AdmissionRequest;
use crate::deploy::templates::{Progress, Replicas, Users, key_of, template_of};
use crate::error::is_forbidden;
use crate::runtime::lease;
use crate::template_digest;

pub(crate) struct Surroundings {
    pub users: Vec<User>,
    pub is_operator_running: bool,
    pub has_canary_label: bool,
}

impl Surroundings {
    /// The request's names must be those of a projection, which makes them safe in a path.
    pub(super) async fn read(lookup: &ApiServerLookup, request: &AdmissionRequest<'_>) -> Result<Self, String> {
        let (client, namespace) = (&lookup.client, &request.namespace);
        let leases = Api::<Lease>::namespaced(client.clone(), &lookup.own_namespace);
        let namespaces = Api::<Namespace>::all(client.clone());
        let read = tokio::try_join!(
            leases.get_opt(lease::NAME),
            namespaces.get_metadata(namespace),
            users::list(client, namespace),
        );
        match read {
            Ok((lease, namespace, users)) => Ok(Self {
                users,
                is_operator_running: lease.is_some_and(|lease| lease::is_held(&lease, Timestamp::now())),
                has_canary_label: namespace
                    .labels()
                    .get(CANARY_LABEL)
                    .is_some_and(|value| value == "true"),
            }),
            Err(error) if is_forbidden(&error) => Err(format!(
                "admission may not read it or its workloads, and so has checked no rule either. Allow it: kubectl -n {namespace} create rolebinding confman-deploys \
                 --clusterrole=confman-deploys --serviceaccount={}:confman-admission",
                lookup.own_namespace
            )),
            Err(error) => Err(format!("its workloads could not be listed: {error}")),
        }
    }

    /// Notes in `deploy` which templates must keep the old content, or returns why that is unknown or of no use. `earlier`
    /// is the pending deploy that it replaces.
    pub(super) fn note_templates(
        &self,
        owner: &ConfigNamespace,
        config_map: &str,
        earlier: Option<&Deploy>,
        deploy: &mut Deploy,
    ) -> Result<(), String> {
        let progress = owner.status.as_ref().and_then(|status| status.watch_progress.as_ref());
        let statuses = progress.map_or(&[][..], |progress| &progress.workloads);
        let users = Users::of(config_map, &self.users);
        let can_test = |user: &User| {
            find_status(statuses, user).is_some_and(|status| status.restart.is_some()) && Replicas::of(user).desired > 0
        };
        let has_pod_webhook = progress
            .iter()
            .flat_map(|progress| &progress.rollout)
            .any(|own| own.had_pod_admission);
        if !self.is_operator_running {
            return Err("the operator is not running".to_owned());
        }
        if !users.workloads().any(can_test) {
            return Err("no stage of the rollout restarts a pod that uses it".to_owned());
        }
        if !self.has_canary_label || !has_pod_webhook {
            return Err(format!(
                "pod admission needs the namespace label {CANARY_LABEL}=true, and the chart's admission.pods"
            ));
        }
        if let Some(earlier) = earlier.filter(|earlier| users.progress(earlier) == Progress::Updating) {
            deploy.templates.clone_from(&earlier.templates);
            return Ok(());
        }
        for workload in users.workloads() {
            let replicas = Replicas::of(workload);
            // Its new template may be part of this deploy, and have been applied first.
            if replicas.has_old_pods() && !is_only_restarting(statuses, workload) {
                return Err(format!("{} is already being updated", key_of(workload)));
            }
            if replicas.is_down() {
                return Err(format!("{} has no ready pod", key_of(workload)));
            }
        }
        users.note_templates(deploy);
        match users.find_unknown_owner(deploy) {
            Some(unknown) => Err(format!("Confman cannot see the pod template of {unknown}")),
            None => Ok(()),
        }
    }
}

fn find_status<'a>(statuses: &'a [WorkloadStatus], workload: &User) -> Option<&'a WorkloadStatus> {
    statuses
        .iter()
        .find(|status| format!("{:?} {}", status.kind, status.name) == key_of(workload))
}

/// Whether the operator is restarting `workload`, and its template has not changed otherwise.
fn is_only_restarting(statuses: &[WorkloadStatus], workload: &User) -> bool {
    let digest = template_digest::without_restarts(&template_of(&workload.object));
    find_status(statuses, workload).is_some_and(|status| {
        let is_restarting = status.restart.iter().any(|restart| restart.annotation.is_some());
        is_restarting && !status.was_updating && status.template == Some(digest)
    })
}
