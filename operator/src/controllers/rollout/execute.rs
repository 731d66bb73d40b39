//! Stores the progress of a rollout or watch, and then takes its steps.

use confman_api::digest::Digest;
use confman_api::ids::RequestId;
use confman_api::projection::FailedRollout;
use confman_crds::{ROLLOUT_RESTART, RolloutStatus, WatchProgress, WorkloadKind, WorkloadRef};
use confman_translate::text::cut;
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use serde_json::json;

use super::contents::snapshots;
use super::facts::Step;
use super::observe::Owner;
use super::observed::Observed;
use super::plan::{record_restart, record_undo};
use super::progress::Progress;
use super::{blame, events};
use crate::controllers::config_map::{self, is_snapshot};
use crate::error::Error;
use crate::node_client::verdict::{Verdict, verdict};
use crate::runtime::context::{Context, Happened, ROLLOUT};

/// Owner of the restart annotation, and of nothing else.
const RESTARTER: &str = "confman-rollout";
/// The nodes take 2 KiB.
const MAX_CAUSE_BYTES: usize = 2000;

/// Stores `status`, and takes the `steps` of a rollout.
pub(super) async fn rollout(
    owner: &Owner<'_>,
    observed: &Observed<'_>,
    mut status: RolloutStatus,
    steps: Vec<Step>,
    progress: &mut Progress,
) -> Result<(), Error> {
    let (context, namespace) = (owner.context, owner.namespace());
    progress.store_rollout(&status, owner).await?;
    for event in observed
        .stored
        .iter()
        .flat_map(|old| events::of_rollout(old, &status))
        .collect::<Vec<_>>()
    {
        context.tell(owner.object, event).await;
    }
    for step in steps {
        match step {
            Step::Write(write) => config_map::write(owner.object, write, context).await?,
            Step::Restart { workload, uid, restart } => {
                let patched = annotate(&namespace, (&workload, &uid), &restart, context).await;
                record_restart(
                    &mut status,
                    &workload,
                    denial(&workload.to_string(), patched)?.as_deref(),
                );
            }
            Step::DeletePod { workload, name, uid } => {
                let deleted = delete_pod(&namespace, &name, uid, context).await;
                record_restart(
                    &mut status,
                    &workload,
                    denial(&format!("pod {name}"), deleted)?.as_deref(),
                );
            }
            Step::Undo { id, digest, cause } => {
                let refusal = undo(owner, &id, digest, &cause).await?;
                record_undo(&mut status, id.as_str(), refusal.as_deref());
            }
        }
        progress.store_rollout(&status, owner).await?;
    }
    let kept = snapshots(&status);
    if observed
        .stored
        .as_ref()
        .is_some_and(|old| !snapshots(old).is_subset(&kept))
    {
        let is_unused = |name: &str| is_snapshot(observed.name, name) && !kept.contains(name);
        config_map::delete_own(owner.object, is_unused, context).await?;
    }
    Ok(())
}

/// Stores `next`, and takes the `steps` of a watch, which restarts nothing.
pub(super) async fn watch(
    owner: &Owner<'_>,
    old: &WatchProgress,
    mut next: WatchProgress,
    steps: Vec<Step>,
    progress: &mut Progress,
) -> Result<(), Error> {
    progress.store_watch(&next, owner).await?;
    if let Some(event) = events::of_watch(old, &next) {
        owner.context.tell(owner.object, event).await;
    }
    for step in steps {
        if let Step::Undo { id, digest, cause } = step {
            let refusal = undo(owner, &id, digest, &cause).await?;
            blame::record_undo(
                &mut next.pending_undos,
                &mut next.failure,
                id.as_str(),
                refusal.as_deref(),
            );
            progress.store_watch(&next, owner).await?;
        }
    }
    Ok(())
}

/// Why the API server does not let `what` be restarted. That holds up neither other workloads nor an undo.
fn denial(what: &str, answer: kube::Result<()>) -> Result<Option<String>, Error> {
    match answer {
        Ok(()) => Ok(None),
        // It was replaced meanwhile.
        Err(kube::Error::Api(answer)) if matches!(answer.code, 404 | 409) => Ok(None),
        Err(kube::Error::Api(answer)) if matches!(answer.code, 400 | 403 | 422) => {
            let message = format!(
                "{what} cannot be restarted: {}. Bind ClusterRole {ROLLOUT} here, or allow this in the policy that denies it",
                answer.message
            );
            Ok(Some(message))
        }
        Err(error) => Err(Error::kubernetes("restart a workload")(error)),
    }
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
async fn undo(owner: &Owner<'_>, id: &RequestId, digest: Digest, cause: &str) -> Result<Option<String>, Error> {
    let context = owner.context;
    let failed = FailedRollout {
        namespace: owner.path.clone(),
        digest,
        cause: cut(cause, MAX_CAUSE_BYTES),
    };
    let refusal = match verdict(owner.nodes.undo_rollout(id, failed).await, "undo a request")? {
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
    context.tell(owner.object, happened).await;
    Ok(refusal)
}
