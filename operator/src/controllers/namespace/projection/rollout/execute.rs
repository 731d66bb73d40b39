//! Stores the progress of a rollout, and then takes its steps.

use confman_api::client::CourierClient;
use confman_api::digest::Digest;
use confman_api::ids::RequestId;
use confman_api::projection::FailedRollout;
use confman_crds::{ConfigNamespace, ROLLOUT_RESTART, RolloutStatus, WorkloadKind, WorkloadRef};
use confman_translate::text::cut;
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use serde_json::json;

use super::model::{Observed, Plan, Step};
use super::plan::{record_restart, record_undo};
use crate::controllers::namespace::model::Trouble;
use crate::controllers::namespace::projection::config_maps;
use crate::error::Error;
use crate::names::FIELD_MANAGER;
use crate::node_client::verdict::{Verdict, verdict};
use crate::runtime::context::{Context, Happened, ROLLOUT};

/// Owner of the restart annotation, and of nothing else.
const RESTARTER: &str = "confman-rollout";
/// The nodes take 2 KiB.
const MAX_CAUSE_BYTES: usize = 2000;

/// `status.rollouts` as the API server has it. A cached copy could repeat a turn that has passed.
#[derive(Default)]
pub(in crate::controllers::namespace) struct Progress {
    pub(in crate::controllers::namespace) rollouts: Vec<RolloutStatus>,
    version: Option<String>,
}

impl Progress {
    /// Reads that of `owner`, if it has rollouts or had some.
    pub(in crate::controllers::namespace) async fn read(
        owner: &ConfigNamespace,
        context: &Context,
    ) -> Result<Self, Error> {
        let has_some = owner.spec.projections.iter().any(|found| found.rollout.is_some());
        if !has_some && owner.status.as_ref().is_none_or(|status| status.rollouts.is_empty()) {
            return Ok(Self::default());
        }
        let api = context.api::<ConfigNamespace>(&owner.namespace().unwrap_or_default());
        let stored = api.get_status(&owner.name_any()).await;
        let stored = stored.map_err(Error::kubernetes("read the progress of rollouts"))?;
        if stored.uid() != owner.uid() {
            return Err(Error::Incomplete("status of its own"));
        }
        Ok(Self {
            version: stored.resource_version(),
            rollouts: stored.status.unwrap_or_default().rollouts,
        })
    }

    /// That of the projection `name`.
    pub(super) fn of(&self, name: &str) -> Option<&RolloutStatus> {
        self.rollouts.iter().find(|found| found.config_map_name == name)
    }

    /// Forgets the rollouts that `owner` no longer has.
    pub(in crate::controllers::namespace) async fn prune(
        &mut self,
        owner: &ConfigNamespace,
        context: &Context,
    ) -> Result<(), Error> {
        let mut rollouts = self.rollouts.clone();
        rollouts.retain(|status| {
            let mut projections = owner.spec.projections.iter();
            projections.any(|found| found.rollout.is_some() && found.config_map_name == status.config_map_name)
        });
        self.store(rollouts, owner, context).await
    }

    /// Records what keeps the rollout of the projection `name` from being planned.
    pub(in crate::controllers::namespace) async fn block(
        &mut self,
        (name, trouble): (&str, &Trouble),
        owner: &ConfigNamespace,
        context: &Context,
    ) -> Result<(), Error> {
        let Some(mut status) = self.of(name).cloned() else {
            return Ok(());
        };
        status.blocked = Some(trouble.1.clone());
        self.set(&status, owner, context).await
    }

    async fn set(&mut self, status: &RolloutStatus, owner: &ConfigNamespace, context: &Context) -> Result<(), Error> {
        let mut rollouts = self.rollouts.clone();
        match rollouts
            .iter_mut()
            .find(|old| old.config_map_name == status.config_map_name)
        {
            Some(old) => old.clone_from(status),
            None => rollouts.push(status.clone()),
        }
        self.store(rollouts, owner, context).await
    }

    async fn store(
        &mut self,
        rollouts: Vec<RolloutStatus>,
        owner: &ConfigNamespace,
        context: &Context,
    ) -> Result<(), Error> {
        if rollouts == self.rollouts {
            return Ok(());
        }
        let listed = Some(&rollouts).filter(|all| !all.is_empty());
        let patch = json!({"metadata": {"resourceVersion": self.version}, "status": {"rollouts": listed}});
        let api = context.api::<ConfigNamespace>(&owner.namespace().unwrap_or_default());
        let (name, params) = (owner.name_any(), PatchParams::apply(FIELD_MANAGER));
        let stored = api.patch_status(&name, &params, &Patch::Merge(&patch)).await;
        let stored = stored.map_err(Error::kubernetes("store the progress of a rollout"))?;
        (self.version, self.rollouts) = (stored.resource_version(), rollouts);
        Ok(())
    }
}

/// Does it, and gives what is wrong with the `ConfigMap`s or was denied.
pub(super) async fn execute(
    plan: Plan,
    observed: &Observed<'_>,
    progress: &mut Progress,
    courier: &CourierClient,
    context: &Context,
) -> Result<Vec<Trouble>, Error> {
    let (owner, mut status, mut troubles) = (observed.owner, plan.status, plan.troubles);
    let namespace = owner.namespace().unwrap_or_default();
    progress.set(&status, owner, context).await?;
    for happened in events(observed.old.as_ref(), &status) {
        context.tell(owner, happened).await;
    }
    for step in plan.steps {
        let (workload, denied) = match step {
            Step::Write(write) => {
                config_maps::write(owner, write, context).await?;
                continue;
            }
            Step::Restart { workload, uid, restart } => {
                let patched = annotate(&namespace, (&workload, &uid), &restart, context).await;
                let denied = denial(&workload.to_string(), patched)?;
                (workload, denied)
            }
            Step::DeletePod { workload, name, uid } => {
                let deleted = delete_pod(&namespace, &name, uid, context).await;
                (workload, denial(&format!("pod {name}"), deleted)?)
            }
            Step::Undo { id, digest, cause } => {
                let refusal = undo(owner, (&id, digest), &cause, courier, context).await?;
                record_undo(&mut status, id.as_str(), refusal.as_deref());
                progress.set(&status, owner, context).await?;
                continue;
            }
        };
        record_restart(&mut status, &workload, denied.as_ref().map(|(_, why)| why.as_str()));
        progress.set(&status, owner, context).await?;
        troubles.extend(denied);
    }
    Ok(troubles)
}

/// Why the API server does not let `what` be restarted. That holds up neither other workloads nor an undo.
fn denial(what: &str, answer: kube::Result<()>) -> Result<Option<Trouble>, Error> {
    match answer {
        Ok(()) => Ok(None),
        // It was replaced meanwhile.
        Err(kube::Error::Api(answer)) if matches!(answer.code, 404 | 409) => Ok(None),
        Err(kube::Error::Api(answer)) if matches!(answer.code, 400 | 403 | 422) => {
            let message = format!(
                "{what} cannot be restarted: {}. Bind ClusterRole {ROLLOUT} here, or allow this in the policy that denies it",
                answer.message
            );
            Ok(Some(("RestartDenied", message)))
        }
        Err(error) => Err(Error::kubernetes("restart a workload")(error)),
    }
}

/// An Event for each stage that has begun, failed or passed.
fn events(old: Option<&RolloutStatus>, new: &RolloutStatus) -> Vec<Happened> {
    let mut events = Vec::new();
    for stage in &new.stages {
        let mut stored = old.iter().flat_map(|old| &old.stages);
        let Some(before) = stored.find(|before| before.config_map_name == stage.config_map_name) else {
            continue;
        };
        let about = format!(
            "stage {} of {} at revision {}",
            stage.name, new.config_map_name, stage.revision
        );
        let (reason, note) = match (&stage.failure, &stage.restart) {
            (Some(failure), _) if before.failure.is_none() => ("RolloutFailed", failure.clone()),
            (_, Some(_)) if before.restart != stage.restart => ("StageStarted", format!("restarting {about}")),
            (_, None) if before.restart.is_some() => ("StagePassed", format!("{about} has passed")),
            _ => continue,
        };
        events.push(Happened {
            is_warning: stage.failure.is_some(),
            reason: reason.to_owned(),
            action: format!("Roll out revision {} to {}", stage.revision, stage.config_map_name),
            note,
        });
    }
    events
}

async fn annotate(
    namespace: &str,
    (workload, uid): (&WorkloadRef, &str),
    restart: &str,
    context: &Context,
) -> kube::Result<()> {
    let template = json!({"metadata": {"annotations": {ROLLOUT_RESTART: restart}}});
    let patch = Patch::Merge(json!({"metadata": {"uid": uid}, "spec": {"template": template}}));
    let (name, params) = (&workload.name, PatchParams::apply(RESTARTER));
    match workload.kind {
        WorkloadKind::Deployment => {
            let api = context.api::<Deployment>(namespace);
            api.patch_metadata(name, &params, &patch).await.map(drop)
        }
        WorkloadKind::StatefulSet => {
            let api = context.api::<StatefulSet>(namespace);
            api.patch_metadata(name, &params, &patch).await.map(drop)
        }
        WorkloadKind::DaemonSet => {
            let api = context.api::<DaemonSet>(namespace);
            api.patch_metadata(name, &params, &patch).await.map(drop)
        }
    }
}

async fn delete_pod(namespace: &str, name: &str, uid: String, context: &Context) -> kube::Result<()> {
    let params = DeleteParams::default().preconditions(Preconditions {
        uid: Some(uid),
        resource_version: None,
    });
    context.api::<Pod>(namespace).delete(name, &params).await.map(drop)
}

/// Undoes a request, and says so on `owner`. Gives the nodes' reason if they refuse.
async fn undo(
    owner: &ConfigNamespace,
    (id, digest): (&RequestId, Digest),
    cause: &str,
    courier: &CourierClient,
    context: &Context,
) -> Result<Option<String>, Error> {
    let failed = FailedRollout {
        namespace: confman_translate::path(&owner.spec).map_err(|_| Error::Incomplete("valid path"))?,
        digest,
        cause: cut(cause, MAX_CAUSE_BYTES),
    };
    let refusal = match verdict(courier.undo_rollout(id, failed).await, "undo a request")? {
        Verdict::Accepted(_) => None,
        Verdict::Refused(_, message) => Some(message),
    };
    let request = context
        .known
        .requests
        .find(|seen| seen.metadata.uid.as_deref() == Some(id.as_str()));
    let name = request.as_ref().map_or(id.to_string(), |request| request.name_any());
    let (reason, note) = match &refusal {
        None => ("AutoUndone", format!("request {name} was undone: {cause}")),
        Some(why) => (
            "AutoUndoRefused",
            format!("request {name} was not undone ({why}): {cause}"),
        ),
    };
    let happened = Happened {
        is_warning: true,
        reason: reason.to_owned(),
        action: format!("Undo {id}"),
        note,
    };
    // A request that is undone gets its Event from its own controller.
    if let Some(request) = request.filter(|_| refusal.is_some()) {
        context.tell(request.as_ref(), happened.clone()).await;
    }
    context.tell(owner, happened).await;
    Ok(refusal)
}
