//! The execute step: stores the progress of a rollout or watch, and then performs its steps.
//!
//! `next` is the new `status.watchProgress` and `old` the one before, `mirrors` are the new entries of
//! `status.rollouts`, and `progress` is what the API server has stored of both. `own` is `next.rollout`, the operator's
//! record of the ledger.

use std::collections::BTreeSet;

use confman_api::digest::Digest;
use confman_api::ids::RequestId;
use confman_api::projection::FailedRollout;
use confman_api::rollout::{MoveRollout, RolloutStep};
use confman_crds::{
    ROLLOUT_RESTART_ANNOTATION, ROLLOUT_RETRY_ANNOTATION, ReaderProgress, RolloutStatus, WatchProgress, WorkloadKind,
    WorkloadRef,
};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::rollout::config_maps_of;
use confman_translate::text::truncate;
use confman_translate::workload::resource;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{DynamicObject, Patch, PatchParams};
use kube::{Api, ResourceExt as _};
use serde_json::json;

use super::model::facts::Step;
use super::observe::RolloutOwner;
use super::plan::config_maps::record_blocked;
use super::plan::{blame, health};
use super::status::RolloutProgress;
use super::status::events;
use crate::config_map;
use crate::config_map::plan::ConfigMapWrite;
use crate::error::{Error, is_rbac_denial};
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::runtime::context::{Context, EVICT_ROLE, EventSpec, ROLLOUT_ROLE, role_binding_command};
use crate::runtime::deletion;

/// A field manager that owns only the restart annotation.
const RESTART_FIELD_MANAGER: &str = "confman-rollout";
/// Limit on the failure message that is sent with an undo. The nodes accept at most 2 KiB.
const MAX_CAUSE_BYTES: usize = 2000;

/// Deletes the `ConfigMap`s that are `previous` but neither `in_use` nor named in the spec.
pub(super) async fn delete_unused(
    owner: &RolloutOwner<'_>,
    previous: &BTreeSet<String>,
    mut in_use: BTreeSet<String>,
) -> Result<(), Error> {
    in_use.extend(owner.object.spec.projections.iter().flat_map(config_maps_of));
    if previous.is_subset(&in_use) {
        return Ok(());
    }
    let is_unused = |name: &str| previous.contains(name) && !in_use.contains(name);
    config_map::delete_unused(owner.object, is_unused, owner.context).await
}

/// Stores `next` and `mirrors`, and then performs `steps`. Returns whether to plan again at once.
///
/// The status is stored first, so that a restarted operator knows of every write that may have happened. It is stored
/// again after each step that has changed it, as with a denial or an answered undo.
pub(super) async fn execute(
    owner: &RolloutOwner<'_>,
    old: &WatchProgress,
    (mut next, mut mirrors): (WatchProgress, Vec<RolloutStatus>),
    steps: Vec<Step>,
    progress: &mut RolloutProgress,
) -> Result<bool, Error> {
    let (context, namespace) = (owner.context, owner.namespace());
    progress.store(&next, &mirrors, owner).await?;
    for event in events::watch_events(old, &next) {
        context.publish_event(owner.object, event).await;
    }

    let mut has_moved = false;
    let mut has_written = false;
    for step in steps {
        match step {
            Step::Write(write) => has_written |= write_config_map(owner, write, &mut mirrors).await?,
            Step::DeleteCopy(name) => {
                Box::pin(config_map::delete_unless_used(&namespace, &[&name], context)).await?;
            }

            Step::Restart {
                workload,
                uid,
                restart_annotation,
            } => {
                let patched = set_restart_annotation(&namespace, &workload, &uid, &restart_annotation, context).await;
                record_denial(&mut next, &workload, restart_denial(&workload.to_string(), patched)?);
            }
            Step::DeletePod { workload, name, uid } => {
                let deleted = delete_pod(&namespace, &name, uid, context).await;
                record_denial(&mut next, &workload, restart_denial(&format!("pod {name}"), deleted)?);
            }
            Step::Evict { workload, name, uid } => {
                record_denial(&mut next, &workload, evict(owner, &name, &uid).await?);
            }

            Step::Undo { id, digest, cause } => {
                let rejection = undo_request(owner, &id, digest, &cause).await?;
                // Whether accepted or refused, the undo leaves both lists from which the planner would send it again.
                blame::forget_untested(&mut next.workloads, id.as_str());
                blame::record_undo(
                    &mut next.pending_undos,
                    &mut next.failure,
                    id.as_str(),
                    &find_request_name(owner.context, &id),
                    rejection.as_deref(),
                );
            }

            // After one move, the others were planned for an earlier state.
            Step::Move(_) if has_moved => {}
            Step::Move(step) => {
                let passes = matches!(step, RolloutStep::Advance | RolloutStep::Finish { .. });
                has_moved = move_rollout(owner, step, next.rollout.get_or_insert_default()).await?;
                if passes && has_moved {
                    context.publish_event(owner.object, events::passed_event(&next)).await;
                }
            }
        }

        progress.store(&next, &mirrors, owner).await?;
    }

    // The next plan can act on either at once: pods are restarted only after their `ConfigMap` is seen to be written.
    Ok(has_moved || has_written)
}

/// Returns whether the write succeeded, and records a denial in the status of its projection.
async fn write_config_map(
    owner: &RolloutOwner<'_>,
    write: ConfigMapWrite,
    mirrors: &mut [RolloutStatus],
) -> Result<bool, Error> {
    let name = match &write {
        ConfigMapWrite::UpToDate => return Ok(false),
        ConfigMapWrite::Store { map, .. } | ConfigMapWrite::Recreate(map) => map.name_any(),
    };
    let Err(error) = config_map::write(owner.object, write, owner.context).await else {
        return Ok(true);
    };
    let cause = config_map::classify_denial(error, owner.object, owner.context)?;
    if let Some(mirror) = mirrors.iter_mut().find(|mirror| {
        mirror
            .stages
            .iter()
            .any(|stage| stage.config_map_name == name || CopyKind::Canary.is_copy(&stage.config_map_name, &name))
    }) {
        record_blocked(mirror, cause);
    }
    Ok(false)
}

fn record_denial(progress: &mut WatchProgress, workload: &WorkloadRef, denial: Option<String>) {
    let mut statuses = progress.workloads.iter_mut();
    if let Some(status) = statuses.find(|status| status.reference() == *workload) {
        health::record_denial(status, denial);
    }
}

/// Evicts a pod. Returns a message if its disruption budget, RBAC or a policy does not allow that.
async fn evict(owner: &RolloutOwner<'_>, name: &str, uid: &str) -> Result<Option<String>, Error> {
    let (context, namespace) = (owner.context, owner.namespace());
    let refusal = match deletion::evict(&context.namespaced_api::<Pod>(&namespace), name, uid).await {
        Ok(()) => return Ok(None),
        Err(kube::Error::Api(refusal)) => refusal,
        Err(error) => return Err(Error::kubernetes("evict a pod")(error)),
    };
    let fix = match refusal.code {
        404 | 409 => return Ok(None),
        403 if is_rbac_denial(&refusal.message) => format!(
            "Allow it: {}",
            role_binding_command(&namespace, &context.namespace, EVICT_ROLE)
        ),
        400 | 403 | 422 => "Allow it in the admission policy or webhook that denies it".to_owned(),
        429 => "It is retried; check that its PodDisruptionBudget allows one disruption, or for an unready pod has \
                unhealthyPodEvictionPolicy: AlwaysAllow"
            .to_owned(),
        _ => "It is retried; if several PodDisruptionBudgets select the pod, remove all but one".to_owned(),
    };
    let causes = refusal
        .details
        .iter()
        .flat_map(|details| &details.causes)
        .map(|cause| &cause.message);
    let sentences: Vec<_> = std::iter::once(&refusal.message)
        .chain(causes)
        .map(|text| text.trim_end_matches('.'))
        .collect();
    Ok(Some(format!(
        "pod {name} cannot be evicted: {}. {fix}",
        sentences.join(". ")
    )))
}

/// Asks the nodes to take `step`, and records the result in `own`. Returns whether to plan again at once.
///
/// The command names the revision of the ledger that was planned from. If it is refused and the ledger has changed
/// since, the plan was only outdated. Any other refusal is reported, and is not retried at once.
async fn move_rollout(owner: &RolloutOwner<'_>, step: RolloutStep, own: &mut ReaderProgress) -> Result<bool, Error> {
    let command = MoveRollout {
        namespace: owner.path.clone(),
        revision: own.revision.unsigned_abs(),
        step,
        // The Raft leader chooses the changes that start or keep running.
        batch: None,
    };
    let response = owner.node_client.move_rollout(&command).await;
    match (classify_response(response, "move a rollout")?, command.step) {
        // These only inform the nodes, and leave the rest of the plan valid.
        (CommandResult::Accepted(_), RolloutStep::Report { .. } | RolloutStep::AwaitPods { .. }) => Ok(false),
        // Copying the annotation's value marks it as handled.
        (CommandResult::Accepted(_), RolloutStep::Retry) => {
            own.retry_annotation = owner.object.annotations().get(ROLLOUT_RETRY_ANNOTATION).cloned();
            Ok(true)
        }
        (CommandResult::Accepted(_), _) => Ok(true),
        (CommandResult::Refused(_, why), step) => {
            let current = owner.node_client.get_rollout(&owner.path).await;
            let current = current.map_err(Error::node("read a rollout"))?;
            let is_starting = step == RolloutStep::Start;
            let is_outdated =
                current.is_none_or(|it| it.view.revision != command.revision || (is_starting && !it.can_start));
            if !is_outdated && step == RolloutStep::Retry {
                // A refused retry is not repeated: after a freeze, it would start at a time that nobody chose.
                own.retry_annotation = owner.object.annotations().get(ROLLOUT_RETRY_ANNOTATION).cloned();
                let event = EventSpec::warning("RetryRefused", format!("Retry {}", owner.path), why);
                owner.context.publish_event(owner.object, event).await;
                return Ok(true);
            }
            if !is_outdated {
                tracing::warn!(namespace = %owner.path, why, "the nodes refuse a step of a rollout");
                own.refusal = Some(why);
            }
            Ok(is_outdated)
        }
    }
}

/// Returns a message if the API server denied restarting `target`. A denial is not returned as an error, so that other
/// workloads and undos proceed.
fn restart_denial(target: &str, response: kube::Result<()>) -> Result<Option<String>, Error> {
    match response {
        Ok(()) => Ok(None),
        // The object was deleted or replaced meanwhile.
        Err(kube::Error::Api(response)) if matches!(response.code, 404 | 409) => Ok(None),
        Err(kube::Error::Api(response)) if matches!(response.code, 400 | 403 | 422) => {
            let message = format!(
                "{target} cannot be restarted: {}. Bind ClusterRole {ROLLOUT_ROLE} here, or allow this in the policy that denies it",
                response.message
            );
            Ok(Some(message))
        }
        Err(error) => Err(Error::kubernetes("restart a workload")(error)),
    }
}

/// Starts a rolling restart by setting the annotation of the pod template to `restart`, or removing it if that is
/// empty. Does nothing for an Argo `Rollout`.
async fn set_restart_annotation(
    namespace: &str,
    workload: &WorkloadRef,
    uid: &str,
    restart: &str,
    context: &Context,
) -> kube::Result<()> {
    // The planner evicts its pods instead.
    if workload.kind == WorkloadKind::Rollout {
        return Ok(());
    }
    let restart = Some(restart).filter(|restart| !restart.is_empty());
    let template = json!({"metadata": {"annotations": {ROLLOUT_RESTART_ANNOTATION: restart}}});
    let patch = Patch::Merge(json!({"metadata": {"uid": uid}, "spec": {"template": template}}));
    let params = PatchParams::apply(RESTART_FIELD_MANAGER);
    let api = Api::<DynamicObject>::namespaced_with(context.client.clone(), namespace, &resource(workload.kind));
    api.patch_metadata(&workload.name, &params, &patch).await.map(drop)
}

async fn delete_pod(namespace: &str, name: &str, uid: String, context: &Context) -> kube::Result<()> {
    let api = context.namespaced_api::<Pod>(namespace);
    api.delete(name, &deletion::with_uid(Some(uid))).await.map(drop)
}

fn find_request_name(context: &Context, id: &RequestId) -> String {
    let requests = &context.stores.requests;
    let request = requests.find(|summary| summary.metadata.uid.as_deref() == Some(id.as_str()));
    request.map_or_else(|| id.to_string(), |request| request.name_any())
}

/// Asks the nodes to undo a request, and publishes an Event. Returns the nodes' message if they reject the undo.
async fn undo_request(
    owner: &RolloutOwner<'_>,
    id: &RequestId,
    digest: Digest,
    cause: &str,
) -> Result<Option<String>, Error> {
    let context = owner.context;
    let failed = FailedRollout {
        namespace: owner.path.clone(),
        digest,
        cause: truncate(cause, MAX_CAUSE_BYTES),
    };
    let rejection = match classify_response(
        owner.node_client.undo_after_failed_rollout(id, failed).await,
        "undo a request",
    )? {
        CommandResult::Accepted(_) => None,
        CommandResult::Refused(_, message) => Some(message),
    };
    let requests = &context.stores.requests;
    let request = requests.find(|summary| summary.metadata.uid.as_deref() == Some(id.as_str()));
    let name = request.as_ref().map_or(id.to_string(), |request| request.name_any());
    let (reason, note) = match &rejection {
        None => ("AutoUndone", format!("request {name} was undone: {cause}")),
        Some(why) => (
            "AutoUndoRefused",
            format!("request {name} was not undone ({why}): {cause}"),
        ),
    };
    let event = EventSpec::warning(reason, format!("Undo {id}"), note);
    // After a successful undo, the request controller publishes the request's Event.
    if let Some(request) = request.filter(|_| rejection.is_some()) {
        context.publish_event(request.as_ref(), event.clone()).await;
    }
    context.publish_event(owner.object, event).await;
    Ok(rejection)
}
