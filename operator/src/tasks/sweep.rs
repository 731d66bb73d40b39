//! Periodic garbage collection. Compares each cluster's open requests and claimed namespaces with the Kubernetes
//! objects, and withdraws or releases those whose object is gone. This needs no finalizers, and also catches deletions
//! that the operator did not observe.
//!
//! The same loop ends the roles of deleted objects, updates the object metrics, grants port-forward access, and
//! releases the copies of `ConfigMap`s that are projected no longer. Finished requests are checked and expired beside it.

use std::sync::Arc;
use std::time::Duration;

use confman_api::client::OperatorClient;
use confman_api::internal::{self, ReleaseNamespace, RequestReference, RequestState, WithdrawCause, WithdrawRequest};
use confman_api::supervisor::Round;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use confman_translate::namespace_path;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Resource, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use super::abandoned_copies::AbandonedCopies;
use super::deleted_paths::DeletedPaths;
use super::{ending_grants, finished_requests, port_forward};
use crate::controllers::request::archive;
use crate::error::{Error, with_causes};
use crate::floor;
use crate::grace::with_grace;
use crate::names::{ClusterNames, has_recorded_id};
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::rollout_phase::{ledger_progress, missing_workloads, worst_phase};
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::conditions;
use crate::runtime::context::{Context, SharedContext};
use crate::runtime::signal::sleep_unless_stopped;
use crate::telemetry::metrics::{ControllerKind, HeldLabels, ObjectHealth};

const SWEEP_INTERVAL: Duration = Duration::from_secs(10);
/// A sweep counts as hung after this. It may have to release every namespace of several clusters.
const SWEEP_LIMIT: Duration = Duration::from_hours(1);

pub(crate) async fn run(context: SharedContext, stop: CancellationToken) {
    // Until the caches have synced, every object would look deleted.
    if stop.run_until_cancelled(context.stores.wait_until_ready()).await != Some(true) {
        return;
    }
    tokio::select! {
        () = Box::pin(keep_sweeping(&context, &stop)) => {}
        () = finished_requests::run(&context) => {}
    }
}

async fn keep_sweeping(context: &SharedContext, stop: &CancellationToken) {
    let mut copies = AbandonedCopies::default();
    let mut deleted = DeletedPaths::default();
    let mut grants = port_forward::Grants::new();
    while sleep_unless_stopped(SWEEP_INTERVAL, stop).await {
        let _round = Round::with_limit(SWEEP_LIMIT);
        context.evict_deleted_objects();
        update_metrics(context);
        // The admission policies control who may delete an object. Without them, a deletion is not authorized.
        if context.guards.violation().is_some() {
            continue;
        }
        for cluster in context.stores.clusters.state() {
            let is_deleting = cluster.meta().deletion_timestamp.is_some();
            if !has_recorded_id(&cluster) || is_deleting || floor::is_reported_below(&cluster) {
                continue;
            }
            sweep_cluster(context, &cluster, &mut copies, &mut deleted, &mut grants).await;
        }
        copies.sweep(context).await;
    }
}

/// Updates the gauges for the request queue, object health, stamp keys and rollouts. Object health leaves out publish
/// requests, whose state is a matter for their requesters.
fn update_metrics(context: &Context) {
    let (stores, metrics) = (&context.stores, &context.metrics);
    metrics.set_queued_requests(context.request_queue.queued_count());
    let clusters = health_of_objects(context, &stores.clusters, |cluster| {
        Some(&cluster.status.as_ref()?.conditions)
    });
    metrics.set_object_health(ControllerKind::ConfmanCluster, &clusters);
    metrics.set_expiring_stamp_keys(count_expiring_stamp_keys(&stores.clusters));
    let namespaces = health_of_objects(context, &stores.namespaces, |namespace| {
        Some(&namespace.status.as_ref()?.conditions)
    });
    metrics.set_object_health(ControllerKind::ConfigNamespace, &namespaces);
    let all = stores.namespaces.state();
    let phases = all.iter().filter_map(|it| worst_phase(it.status.as_ref()?));
    metrics.set_rollout_phases(&phases.collect::<Vec<_>>());
    let statuses = all.iter().filter_map(|namespace| namespace.status.as_ref());
    let ledgers = statuses.clone().filter_map(ledger_progress);
    metrics.set_disconnected_workloads(ledgers.map(|ledger| ledger.disconnected.len()).sum());
    metrics.set_missing_workloads(statuses.flat_map(missing_workloads).count());
    let held = all.iter().flat_map(|object| held_config_maps(object));
    metrics.set_held_config_maps(held.collect());
}

fn held_config_maps(object: &ConfigNamespace) -> Vec<HeldLabels> {
    let held = object.status.iter().flat_map(|status| &status.held_config_maps);
    let labels = held.map(|map| HeldLabels {
        cluster_namespace: ClusterNames::referred_to_by(object).namespace,
        team_namespace: object.namespace().unwrap_or_default(),
        config_map: map.name.clone(),
    });
    labels.collect()
}

fn count_expiring_stamp_keys(store: &Store<ConfmanCluster>) -> usize {
    let clusters = store.state();
    let statuses = clusters.iter().filter_map(|cluster| cluster.status.as_ref());
    let expiring = statuses.filter(|status| conditions::is_true(&status.conditions, conditions::STAMP_KEY_EXPIRES));
    expiring.count()
}

fn health_of_objects<K>(
    context: &Context,
    store: &Store<K>,
    conditions_of: impl Fn(&K) -> Option<&Vec<Condition>>,
) -> Vec<ObjectHealth>
where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    let health = |object: &K| {
        let is_true = |type_| conditions_of(object).is_some_and(|conditions| conditions::is_true(conditions, type_));
        if is_true("Stalled") || context.backoffs.is_failing(&object.uid().unwrap_or_default()) {
            ObjectHealth::Stalled
        } else if is_true("Ready") {
            ObjectHealth::Ready
        } else {
            ObjectHealth::Pending
        }
    };
    store.state().iter().map(|object| health(object)).collect()
}

/// Runs each step of the sweep for one cluster. A failure in one step is logged and does not block the others.
async fn sweep_cluster(
    context: &SharedContext,
    cluster: &ConfmanCluster,
    copies: &mut AbandonedCopies,
    deleted: &mut DeletedPaths,
    grants: &mut port_forward::Grants,
) {
    let log_failure = |action: &str, error: Error| {
        let (cluster, error) = (cluster.name_any(), with_causes(&error));
        tracing::warn!(cluster, error, "cannot {action}");
    };
    let client = match context.node_clients.get(cluster).await {
        Ok(client) => client,
        Err(error) => return log_failure("connect to the nodes to look for deleted objects", error.into()),
    };
    if let Err(error) = withdraw_orphaned_requests(context, cluster, &client).await {
        log_failure("withdraw the requests of deleted objects", error);
    }
    match client.list_namespaces().await {
        Ok(namespaces) => {
            if let Err(error) = port_forward::grant_access(context, cluster, &namespaces, grants).await {
                log_failure("grant port-forward access", error);
            }
            if let Err(error) = Box::pin(deleted.sweep(context, cluster, &client, &namespaces)).await {
                log_failure("remove the ConfigMaps of deleted namespaces", error);
            }
            let has_all_objects = has_all_objects(context, cluster, &namespaces);
            if let Err(error) = release_orphaned_namespaces(context, cluster, &client, namespaces, copies).await {
                log_failure("release the namespaces of deleted objects", error);
            }
            if let Err(error) = Box::pin(ending_grants::settle(context, cluster, &client, has_all_objects)).await {
                log_failure("end the roles of deleted objects", error);
            }
        }
        Err(error) => log_failure("look for deleted objects", Error::node("list namespaces")(error)),
    }
}

/// Whether the policies on who may delete an object are in force, by a recent check.
async fn is_deletion_guarded(context: &Context) -> bool {
    context.guards.refresh(&context.client).await.is_ok() && context.guards.violation().is_none()
}

/// Withdraws open requests whose `PublishRequest` or `ConfigNamespace` object has been deleted.
async fn withdraw_orphaned_requests(
    context: &SharedContext,
    cluster: &ConfmanCluster,
    client: &OperatorClient,
) -> Result<(), Error> {
    let (mut open, mut releases) = (Vec::new(), Vec::new());
    for state in RequestState::ALL.into_iter().filter(|state| !state.is_final()) {
        let listed = client.list_request_objects(state).await;
        let listed = listed.map_err(Error::node("list open requests"))?;
        open.extend(listed.items);
        releases.extend(listed.releases);
    }

    for command in releases {
        // A new object for the same path replaces the request when it is reconciled.
        let has_path = |object: &ConfigNamespace| namespace_path(&object.spec).is_ok_and(|path| path == command.path);
        release_unless_found(context, cluster, client, &command, |object| {
            refers_to(object, cluster) && has_path(object)
        })
        .await?;
    }

    for request in open {
        let uid = request.id.to_string();
        let object = ObjectRef::new(&request.name).within(&request.kubernetes_namespace);
        let cached = context.stores.requests.get(&object);
        let is_cached = cached.is_some_and(|cached| cached.uid().as_ref() == Some(&uid));
        if is_cached {
            continue;
        }

        // An object missing from the cache may just be new. It may also be archived, if the nodes have lost its outcome.
        if let Some(object) = find_request_object(context, &request, &uid).await? {
            if object.status.archived {
                archive::reopen(&object, context).await?;
            }
            continue;
        }

        if !is_deletion_guarded(context).await {
            continue;
        }

        let command = WithdrawRequest {
            request_id: request.id,
            cause: WithdrawCause::ObjectDeleted,
        };
        match classify_response(client.withdraw(&command).await, "withdraw a request")? {
            CommandResult::Accepted(_) => {
                tracing::info!(request = uid, name = request.name, "withdrawn: its object is gone");
            }
            CommandResult::Refused(reason, message) => {
                tracing::warn!(request = uid, reason, message, "its object is gone, and it stays open");
            }
        }
    }

    Ok(())
}

/// Releases the claims of `ConfigNamespace` objects that have been deleted.
async fn release_orphaned_namespaces(
    context: &SharedContext,
    cluster: &ConfmanCluster,
    client: &OperatorClient,
    namespaces: Vec<internal::ConfigNamespace>,
    copies: &mut AbandonedCopies,
) -> Result<(), Error> {
    for namespace in namespaces {
        let Some(claim) = namespace.claim else {
            continue;
        };
        // A new object with the same name takes over or releases the path when it is reconciled.
        let path = namespace.path;
        let command = ReleaseNamespace {
            path,
            claim,
            grace: None,
        };
        if release_unless_found(context, cluster, client, &command, |object| refers_to(object, cluster)).await? {
            copies.note_deletion_in(command.claim.kubernetes_namespace);
        }
    }
    Ok(())
}

/// Sends `command`, unless a `ConfigNamespace` object with the name in its claim exists and satisfies `is_owner`.
/// Returns whether it was sent.
async fn release_unless_found(
    context: &SharedContext,
    cluster: &ConfmanCluster,
    client: &OperatorClient,
    command: &ReleaseNamespace,
    is_owner: impl Fn(&ConfigNamespace) -> bool,
) -> Result<bool, Error> {
    let ReleaseNamespace { path, claim, grace: _ } = command;
    if cached_object(context, claim).is_some_and(|object| is_owner(&object)) {
        return Ok(false);
    }
    let api = context.namespaced_api::<ConfigNamespace>(&claim.kubernetes_namespace);
    let found = api.get_opt(&claim.name).await;
    let found = found.map_err(Error::kubernetes("look for a ConfigNamespace"))?;
    if found.is_some_and(|object| is_owner(&object)) {
        return Ok(false);
    }
    if !is_deletion_guarded(context).await {
        return Ok(false);
    }
    let command = Box::pin(with_grace(command, cluster, client, context)).await?;
    match classify_response(client.release_namespace(&command).await, "release a namespace")? {
        CommandResult::Accepted(_) => tracing::info!(%path, %claim, "released: its object is gone"),
        CommandResult::Refused(reason, message) => {
            tracing::warn!(%path, %claim, reason, message, "its object is gone, and it stays claimed");
        }
    }
    Ok(true)
}

fn cached_object(context: &Context, claim: &internal::Claim) -> Option<Arc<ConfigNamespace>> {
    let object = ObjectRef::new(&claim.name).within(&claim.kubernetes_namespace);
    context.stores.namespaces.get(&object)
}

/// Whether every claim in `namespaces` has an object that refers to `cluster`.
fn has_all_objects(context: &Context, cluster: &ConfmanCluster, namespaces: &[internal::ConfigNamespace]) -> bool {
    let mut claims = namespaces.iter().filter_map(|namespace| namespace.claim.as_ref());
    claims.all(|claim| cached_object(context, claim).is_some_and(|object| refers_to(&object, cluster)))
}

/// Returns whether `object` refers to `cluster`. A matching claim alone is not enough: a cluster restored under a new
/// name, next to the original, holds claims of objects that still refer to the original.
fn refers_to(object: &ConfigNamespace, cluster: &ConfmanCluster) -> bool {
    ClusterNames::referred_to_by(object) == ClusterNames::for_cluster(cluster)
}

async fn find_request_object(
    context: &SharedContext,
    request: &RequestReference,
    uid: &str,
) -> Result<Option<RequestSummary>, Error> {
    let api = context.namespaced_api::<RequestSummary>(&request.kubernetes_namespace);
    let found = api.get_opt(&request.name).await;
    let found = found.map_err(Error::kubernetes("look for a PublishRequest"))?;
    Ok(found.filter(|object| object.uid().as_deref() == Some(uid)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn object_does_not_refer_to_restored_cluster_copy() {
        let cluster = |name: &str| -> ConfmanCluster {
            let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster",
                "metadata": {"name": name, "namespace": "config"}, "spec": {"image": "node", "rootAdmins": ["user:ada"]}});
            serde_json::from_value(cluster).expect("a cluster")
        };
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
            "metadata": {"name": "payments", "namespace": "apps"},
            "spec": {"clusterRef": {"name": "demo", "namespace": "config"}, "path": "/payments"}});
        let object = serde_json::from_value(object).expect("a namespace");
        assert!(refers_to(&object, &cluster("demo")));
        assert!(!refers_to(&object, &cluster("restored")));
    }
}
