//! Finds by comparison what no longer exists: requests and namespaces in a cluster whose objects are gone. No finalizer
//! holds an object back, and a deletion that nobody watched is found too.

use std::time::Duration;

use confman_api::client::OperatorClient;
use confman_api::internal::{
    self, Claim, ReleaseNamespace, RequestReference, RequestState, WithdrawCause, WithdrawRequest,
};
use confman_crds::{ConfigNamespace, ConfmanCluster};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Resource, ResourceExt as _};
use tokio_util::sync::CancellationToken;

use super::{expiry, port_forward};
use crate::error::{Error, with_causes};
use crate::names::{Names, has_recorded_id};
use crate::node_client::verdict::{Verdict, verdict};
use crate::rollout_phase::worst_phase;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::conditions;
use crate::runtime::context::{Context, Shared};
use crate::telemetry::metrics::{Kind, Standing};

/// Time between two comparisons.
const INTERVAL: Duration = Duration::from_secs(10);

/// Compares until `stop`.
pub async fn run(context: Shared, stop: CancellationToken) {
    // Until everything was listed, whatever is there looks gone.
    if stop.run_until_cancelled(context.known.is_complete()).await != Some(true) {
        return;
    }
    while stop.run_until_cancelled(tokio::time::sleep(INTERVAL)).await.is_some() {
        context.forget_all_gone();
        count(&context);
        // Who may delete an object is for the policies to say: without them a deletion is no word of anybody.
        if context.guards.wrong().is_some() {
            continue;
        }
        for cluster in context.known.clusters.state() {
            if !has_recorded_id(&cluster) || cluster.meta().deletion_timestamp.is_some() {
                continue;
            }
            sweep(&context, &cluster).await;
        }
    }
}

/// Counts what waits, and how objects stand. How a request stands is for who made it.
fn count(context: &Context) {
    let (known, metrics) = (&context.known, &context.metrics);
    metrics.waiting(context.turns.queued());
    let clusters = standings(context, &known.clusters, |cluster| {
        Some(&cluster.status.as_ref()?.conditions)
    });
    metrics.objects(Kind::ConfmanCluster, &clusters);
    let namespaces = standings(context, &known.namespaces, |namespace| {
        Some(&namespace.status.as_ref()?.conditions)
    });
    metrics.objects(Kind::ConfigNamespace, &namespaces);
    let all = known.namespaces.state();
    let phases = all.iter().filter_map(|it| worst_phase(it.status.as_ref()?));
    metrics.rollouts(&phases.collect::<Vec<_>>());
}

fn standings<K>(
    context: &Context,
    seen: &Store<K>,
    conditions_of: impl Fn(&K) -> Option<&Vec<Condition>>,
) -> Vec<Standing>
where
    K: Resource<DynamicType = ()> + Clone + 'static,
{
    let standing = |object: &K| {
        let is = |type_| conditions_of(object).is_some_and(|conditions| conditions::is_true(conditions, type_));
        if is("Stalled") || context.backoffs.is_failing(&object.uid().unwrap_or_default()) {
            Standing::Stalled
        } else if is("Ready") {
            Standing::Ready
        } else {
            Standing::Pending
        }
    };
    seen.state().iter().map(|object| standing(object)).collect()
}

/// Looks for each sort by itself: trouble with one must not keep the others.
async fn sweep(context: &Shared, cluster: &ConfmanCluster) {
    let failed = |what: &str, error: Error| {
        let (cluster, error) = (cluster.name_any(), with_causes(&error));
        tracing::warn!(cluster, error, "{what} could not be listed");
    };
    let courier = match context.couriers.get(cluster).await {
        Ok(courier) => courier,
        Err(error) => return failed("deleted objects", error.into()),
    };
    if let Err(error) = withdraw(context, &courier).await {
        failed("deleted requests", error);
    }
    match courier.namespaces().await {
        Ok(namespaces) => {
            if let Err(error) = port_forward::grant(context, cluster, &namespaces).await {
                failed("role holders", error);
            }
            if let Err(error) = release(context, cluster, &courier, namespaces).await {
                failed("deleted namespaces", error);
            }
        }
        Err(error) => failed("deleted namespaces", Error::node("list namespaces")(error)),
    }
    if let Err(error) = expiry::remove(context, cluster).await {
        failed("expired requests", error);
    }
}

async fn withdraw(context: &Shared, courier: &OperatorClient) -> Result<(), Error> {
    let mut open = Vec::new();
    for state in RequestState::ALL.into_iter().filter(|state| !state.is_final()) {
        let listed = courier.publish_requests(state).await;
        open.extend(listed.map_err(Error::node("list open requests"))?);
    }
    for request in open {
        let uid = request.id.to_string();
        let object = ObjectRef::new(&request.name).within(&request.kubernetes_namespace);
        let is_seen = context
            .known
            .requests
            .get(&object)
            .is_some_and(|seen| seen.uid().as_ref() == Some(&uid));
        // What is not seen may just be new: only the API server knows.
        if is_seen || exists(context, &request, &uid).await? {
            continue;
        }
        let command = WithdrawRequest {
            request_id: request.id,
            cause: WithdrawCause::ObjectDeleted,
        };
        match verdict(courier.withdraw(&command).await, "withdraw a request")? {
            Verdict::Accepted(_) => tracing::info!(request = uid, name = request.name, "withdrawn: its object is gone"),
            Verdict::Refused(reason, message) => {
                tracing::warn!(request = uid, reason, message, "its object is gone, and it stays open");
            }
        }
    }
    Ok(())
}

async fn release(
    context: &Shared,
    cluster: &ConfmanCluster,
    courier: &OperatorClient,
    namespaces: Vec<internal::ConfigNamespace>,
) -> Result<(), Error> {
    for namespace in namespaces {
        let Some(claim) = namespace.claim else {
            continue;
        };
        let Claim {
            kubernetes_namespace,
            name,
            uid: _,
        } = &claim;
        // Another object under the same name takes the path over, or gives it up, when it is reconciled.
        let object = ObjectRef::new(name).within(kubernetes_namespace);
        let seen = context.known.namespaces.get(&object);
        if seen.is_some_and(|object| is_of(&object, cluster)) {
            continue;
        }
        let api = context.api::<ConfigNamespace>(kubernetes_namespace);
        let found = api
            .get_opt(name)
            .await
            .map_err(Error::kubernetes("look for a ConfigNamespace"))?;
        if found.is_some_and(|object| is_of(&object, cluster)) {
            continue;
        }
        let path = namespace.path;
        let command = ReleaseNamespace { path, claim };
        let answer = courier.release_namespace(&command).await;
        let ReleaseNamespace { path, claim } = &command;
        match verdict(answer, "release a namespace")? {
            Verdict::Accepted(_) => tracing::info!(%path, %claim, "released: its object is gone"),
            Verdict::Refused(reason, message) => {
                tracing::warn!(%path, %claim, reason, message, "its object is gone, and it stays claimed");
            }
        }
    }
    Ok(())
}

/// Whether an object is about this cluster. One that was restored under another name beside the old one has claims of objects that are
/// about the old one, and always will be.
fn is_of(object: &ConfigNamespace, cluster: &ConfmanCluster) -> bool {
    Names::referred_to_by(object) == Names::of(cluster)
}

async fn exists(context: &Shared, request: &RequestReference, uid: &str) -> Result<bool, Error> {
    let api = context.api::<RequestSummary>(&request.kubernetes_namespace);
    let found = api
        .get_opt(&request.name)
        .await
        .map_err(Error::kubernetes("look for a PublishRequest"))?;
    Ok(found.is_some_and(|object| object.uid().as_deref() == Some(uid)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_object_claims_nothing_in_a_cluster_that_was_restored_beside_its_own() {
        let cluster = |name: &str| -> ConfmanCluster {
            let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster",
                "metadata": {"name": name, "namespace": "config"}, "spec": {"image": "node", "rootAdmins": ["user:ada"]}});
            serde_json::from_value(cluster).expect("a cluster")
        };
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
            "metadata": {"name": "payments", "namespace": "apps"},
            "spec": {"clusterRef": {"name": "demo", "namespace": "config"}, "path": "/payments"}});
        let object = serde_json::from_value(object).expect("a namespace");
        assert!(is_of(&object, &cluster("demo")));
        assert!(!is_of(&object, &cluster("restored")));
    }
}
