//! Keeps a namespace's projected `ConfigMap`s equal to the published values. The rollout controller writes those of a
//! projection with a rollout, and all of them if a stage of `spec.rollout` has `restart`; they are only reported on here.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_api::client::OperatorClient;
use confman_api::projection::OmittedKey;
use confman_api::rollout_settings::RolloutSettings;
use confman_crds::{ConfigNamespace, Projection as Spec};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::config_map::standing::accepted_projections;
use confman_translate::reader_rollout::has_restart_stage;
use confman_translate::rollout::resolve_stages;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;

use crate::config_map::first_values::is_pending;
use crate::config_map::{self, source, sync};
use crate::error::Error;
use crate::reason::{Cause, Reason};
use crate::runtime::caches::projections::{ActiveProjections, SyncedConfigMaps};
use crate::runtime::conditions::ConditionSpec;
use crate::runtime::context::Context;
use crate::uid_map::Forget as _;

pub(super) const PROJECTED: &str = "Projected";
/// How many omitted keys of one `ConfigMap` a message names; any further ones are only counted.
const MAX_KEYS_IN_MESSAGE: usize = 10;

/// Writes the projected `ConfigMap`s of `object`, and returns the `Projected` condition; `None` if there are no
/// projections.
pub(super) async fn sync_projections(
    object: &ConfigNamespace,
    cluster_id: &str,
    client: &OperatorClient,
    context: &Context,
) -> Result<Option<ConditionSpec>, Error> {
    let mut synced = context.projections.lock(object).await;
    // A rollout that awaits approval can take effect at any time, which only a reconcile checks for.
    let latest = context.stores.namespaces.get(&ObjectRef::from_obj(object));
    let is_unstaged = |projection: &&Spec| {
        !is_staged(object, projection) && !has_stage(latest.as_deref().unwrap_or(object), &projection.config_map_name)
    };
    let active = ActiveProjections {
        cluster_id: cluster_id.to_owned(),
        generation: object.metadata.generation,
        projections: object
            .resolved_projections()
            .iter()
            .filter(is_unstaged)
            .cloned()
            .collect(),
        deletion_policy: object.spec.deletion_policy,
    };
    context
        .projections
        .active
        .set(&object.uid().unwrap_or_default(), Arc::new(active));
    let conditions = object.status.iter().flat_map(|status| &status.conditions);
    let had_projections = conditions.into_iter().any(|condition| condition.type_ == PROJECTED);
    if object.spec.projections.is_empty() && !had_projections && synced.is_empty() {
        return Ok(None);
    }
    Box::pin(write_projections(object, &mut synced, client, context))
        .await
        .or_else(|error| {
            let cause = config_map::classify_denial(error, object, context)?;
            Ok(Some(cause.condition(PROJECTED, "False")))
        })
}

/// Like `sync_projections`, but uses the last accepted projections, from the status. For use while the spec is rejected
/// or awaits approval.
pub(super) async fn sync_accepted_projections(
    object: &ConfigNamespace,
    cluster_id: &str,
    client: &OperatorClient,
    context: &Context,
) -> Result<Option<ConditionSpec>, Error> {
    if accepted_projections(object).is_empty() {
        context.projections.active.forget(&object.uid().unwrap_or_default());
        return Ok(None);
    }
    sync_projections(&with_accepted_spec(object), cluster_id, client, context).await
}

/// Returns `object` with the last accepted settings that concern its projections.
fn with_accepted_spec(object: &ConfigNamespace) -> Box<ConfigNamespace> {
    let mut accepted_object = Box::new(object.clone());
    accepted_object.spec.projections = accepted_projections(object).to_vec();
    accepted_object.spec.rollout = object.status.as_ref().and_then(|status| status.rollout.clone());
    // A rejected spec's `deletionPolicy` must not cause the `ConfigMap`s to be deleted with the object.
    accepted_object.spec.deletion_policy = None;
    accepted_object
}

async fn write_projections(
    object: &ConfigNamespace,
    synced: &mut SyncedConfigMaps,
    client: &OperatorClient,
    context: &Context,
) -> Result<Option<ConditionSpec>, Error> {
    let projections = &object.spec.projections;
    let (mut desired_names, mut secret_key_count, mut problems, mut starting_rollout) =
        (BTreeSet::new(), 0, Vec::new(), None);
    for (index, projection) in projections.iter().enumerate() {
        let name = &projection.config_map_name;
        let stages = resolve_stages(index, projection).map_err(|_| Error::Incomplete("valid rollout"))?;
        desired_names.extend(stages.iter().map(|stage| stage.config_map.clone()));
        desired_names.extend(stages.is_empty().then(|| name.clone()));

        let files = match source::fetch_files(object, projection, client).await? {
            Ok(files) => files,
            Err(cause) => {
                problems.push(cause);
                continue;
            }
        };
        secret_key_count = secret_key_count.max(files.withheld);

        // The rollout controller writes staged `ConfigMap`s, so only its problem is reported here.
        let problem = if is_staged(object, projection) {
            let mut rollouts = object.status.iter().flat_map(|status| &status.rollouts);
            let rollout = rollouts.find(|rollout| rollout.config_map_name == *name);
            starting_rollout = starting_rollout.or(rollout.is_none().then_some(name));
            let stored = rollout.and_then(|rollout| rollout.problem.as_ref());
            stored.map(|problem| Cause::from_code(&problem.reason, &problem.message))
        } else if has_new_rollout(object, name, client, context).await? {
            starting_rollout = starting_rollout.or(Some(name));
            continue;
        } else {
            Box::pin(sync::sync_config_map(
                object, projection, &files, synced, client, context,
            ))
            .await?
        };
        problems.extend(problem.or_else(|| omitted_keys_problem(name, &files.omitted)));
    }

    if projections.iter().any(|projection| is_staged(object, projection)) {
        problems.extend(restart_denial(object));
    }

    if !is_fully_projected(object) {
        let with_rollout = || projections.iter().filter(|projection| projection.rollout.is_some());
        let is_unused = |name: &str| {
            let is_copy = desired_names
                .iter()
                .any(|desired| CopyKind::Canary.is_copy(desired, name));
            !is_copy
                && !desired_names.contains(name)
                && !with_rollout().any(|it| CopyKind::Snapshot.is_copy(&it.config_map_name, name))
        };
        if may_have_unused(object, synced, is_unused, context) {
            config_map::delete_unused(object, is_unused, context).await?;
            synced.retain(|name, _| !is_unused(name));
        }
    }

    Ok(match starting_rollout.filter(|_| problems.is_empty()) {
        Some(name) => {
            let message = format!("the ConfigMaps of rollout {name} are being created");
            Some(Reason::Projecting.with(message).condition(PROJECTED, "Unknown"))
        }
        None => {
            (!desired_names.is_empty()).then(|| projected_condition(desired_names.len(), secret_key_count, &problems))
        }
    })
}

/// Whether the rollout controller writes `projection` under the spec of `object`.
fn is_staged(object: &ConfigNamespace, projection: &Spec) -> bool {
    projection.rollout.is_some() || has_restart_stage(&object.spec)
}

/// Whether a stage of a rollout in the spec of `object` writes the `ConfigMap` `name`.
fn has_stage(object: &ConfigNamespace, name: &str) -> bool {
    let projections = object.spec.projections.iter().enumerate();
    let mut stages = projections.flat_map(|(index, projection)| resolve_stages(index, projection).unwrap_or_default());
    has_restart_stage(&object.spec) || stages.any(|stage| stage.config_map == name)
}

/// Like `has_stage`, for the settings that the nodes have accepted.
fn has_accepted_stage(rollout_settings: &RolloutSettings, name: &str) -> bool {
    let plan = rollout_settings
        .scope()
        .map(|scope| rollout_settings.clone().into_plan(scope));
    let mut stages = rollout_settings.rollouts.values().flat_map(|rollout| &rollout.stages);
    plan.is_some_and(|plan| plan.has_restart_stage()) || stages.any(|stage| stage.config_map == name)
}

/// Whether a rollout of the `ConfigMap` `name` was added to the spec, or approved, since this reconcile began. Call this
/// after fetching the files: if there is none yet, they hold no value that must be staged.
async fn has_new_rollout(
    object: &ConfigNamespace,
    name: &str,
    client: &OperatorClient,
    context: &Context,
) -> Result<bool, Error> {
    let Some(latest) = context.stores.namespaces.get(&ObjectRef::from_obj(object)) else {
        return Ok(false);
    };
    if !has_stage(&latest, name) {
        return Ok(false);
    }
    if latest.metadata.generation != object.metadata.generation {
        return Ok(true);
    }
    // The same spec has the stage, so the nodes had not accepted it when this reconcile began. Ask them, because a
    // rejected spec must not keep `name` from being updated.
    let path = confman_translate::namespace_path(&object.spec).map_err(|_| Error::Incomplete("valid path"))?;
    let declared = source::fetch_namespace(object, &path, client).await?;
    Ok(declared.is_some_and(|declared| has_accepted_stage(&declared.settings.rollout_settings(), name)))
}

/// Whether it is worth listing the `ConfigMap`s, which for many new objects would take quadratic time. After an edit of
/// the projections it always is, because the watch may lag.
fn may_have_unused(
    object: &ConfigNamespace,
    synced: &SyncedConfigMaps,
    is_unused: impl Fn(&str) -> bool,
    context: &Context,
) -> bool {
    let (accepted, owned) = (accepted_projections(object), context.projections.owned_names(object));
    (!accepted.is_empty() && accepted != object.resolved_projections())
        || owned.is_none_or(|owned| owned.iter().chain(synced.keys()).any(|name| is_unused(name)))
}

/// Returns why the API server denies the restart of a workload that uses a projection, if it does.
fn restart_denial(object: &ConfigNamespace) -> Option<Cause> {
    let status = object.status.as_ref()?;
    let workloads = status.watch_progress.iter().flat_map(|progress| &progress.workloads);
    let mut projected = workloads.filter(|workload| {
        let restart = workload.restart.as_ref();
        // A refused eviction blocks its stage, but says nothing against the projection.
        restart.is_some_and(|restart| !restart.config_maps.is_empty() && restart.evicting.is_empty())
    });
    projected.find_map(|workload| Some(Reason::RestartDenied.with(workload.denial.clone()?)))
}

/// Reports the keys that could not be rendered into the `ConfigMap` `name`, with the cause for the first few.
fn omitted_keys_problem(name: &str, omitted: &[OmittedKey]) -> Option<Cause> {
    let listed = omitted
        .iter()
        .take(MAX_KEYS_IN_MESSAGE)
        .map(|it| format!("{} ({})", it.key, it.message));
    let listed = Some(listed.collect::<Vec<_>>().join(", ")).filter(|listed| !listed.is_empty())?;
    let message = match omitted.len().saturating_sub(MAX_KEYS_IN_MESSAGE) {
        0 => format!("ConfigMap {name} is up to date, but lacks {listed}"),
        more => format!("ConfigMap {name} is up to date, but lacks {listed} and {more} more"),
    };
    Some(Reason::NotRenderable.with(message))
}

fn projected_condition(count: usize, secret_key_count: usize, problems: &[Cause]) -> ConditionSpec {
    if let Some(cause) = Cause::combine(problems.iter().filter(|cause| !is_pending(&cause.reason))) {
        return cause.condition(PROJECTED, "False");
    }
    if let Some(cause) = Cause::combine(problems) {
        return cause.condition(PROJECTED, "Unknown");
    }
    let secrets_note = match secret_key_count {
        0 => String::new(),
        count => format!("; {count} sensitive or encrypted keys are left out"),
    };
    let message = format!("what is published is in {count} ConfigMaps{secrets_note}");
    Reason::Projected.with(message).condition(PROJECTED, "True")
}

/// Whether the current spec's projections have all been written successfully, so that no cleanup is left.
fn is_fully_projected(object: &ConfigNamespace) -> bool {
    let mut conditions = object.status.iter().flat_map(|status| &status.conditions);
    accepted_projections(object) == object.resolved_projections()
        && conditions.any(|condition| {
            condition.type_ == PROJECTED
                && condition.status == "True"
                && condition.observed_generation == object.metadata.generation
        })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn projected_condition_of_old_generation_does_not_count() {
        // While the cluster is unreachable, the status has the new generation but this condition still has the old one.
        let projected = |generation: i64| {
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
                "metadata": {"name": "payments", "generation": 2},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"},
                "status": {"observedGeneration": 2, "conditions": [{"type": PROJECTED, "status": "True", "reason": PROJECTED,
                    "message": "", "observedGeneration": generation, "lastTransitionTime": "2026-01-01T00:00:00Z"}]}});
            is_fully_projected(&serde_json::from_value(object).expect("a namespace"))
        };
        assert_eq!((projected(1), projected(2)), (false, true));
    }

    #[test]
    fn accepted_restart_stage_decides_who_writes_a_projection() {
        let workloads = json!([{"kind": "Deployment", "name": "shop"}]);
        let rollout =
            |restart: bool| json!({"stages": [{"name": "canary", "workloads": workloads, "restart": restart}]});
        let projections = json!([{"configMapName": "shop", "format": "keys"}]);
        for (accepted, pending) in [(true, false), (false, true)] {
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/a", "projections": projections, "rollout": rollout(pending)},
                "status": {"projections": projections, "rollout": rollout(accepted)}});
            let object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
            assert_eq!(
                is_staged(&with_accepted_spec(&object), &object.spec.projections[0]),
                accepted
            );
            assert_eq!(has_stage(&object, "shop"), pending);
            let approved = confman_translate::reader_rollout::rollout_settings(&object.spec).expect("it is valid");
            assert_eq!(has_accepted_stage(&approved, "shop"), pending);
        }
    }
}
