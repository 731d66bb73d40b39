//! The observe step: reads a cluster's Secrets, `StatefulSet`, pods, claims and stamp keys, and each node's status.

mod certificate;
mod node_loss;
mod obstacles;
mod pods;
mod secrets;
mod volumes;

use std::time::Duration;

use confman_api::client::OperatorClient;
use confman_api::cluster_version::MIN_SERVING_VERSION;
use confman_api::ids::ClusterId;
use confman_api::internal::NodeStatus;
use confman_crds::ConfmanCluster;
use confman_translate::workload::controller_of;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt as _;
use kube::api::DynamicObject;

use super::members::{self, has_quorum};
use super::model::{
    CLUSTER_ID_ANNOTATION, Observed, PublishedTls, ResourceInputs, SecretState, TOKEN_ENTRY, spec_replicas,
};
use super::previous_issuer::PreviousIssuer;
use super::resources::metadata::STATEFUL_SET_KIND;
use super::resources::{self, desired_resources, prune_protection, requests, settings, statefulset, tls};
use super::{client_tls, image, placement, plain_http};
use crate::error::{Error, with_causes};
use crate::names::{self, ClusterNames};
use crate::node_client::clients::{CA_ENTRY, NodeAddress, node_count};
use crate::runtime::context::Context;
use crate::runtime::service_accounts::TokenIssuer;
use crate::uid_map::Forget as _;
use crate::{floor, secret, stamp_keys};

/// Time limit for querying a node. It is short, because a node serves its status from memory.
pub(super) const NODE_QUERY_TIMEOUT: Duration = Duration::from_secs(2);

/// Reads the state of `cluster` from Kubernetes and from its nodes. An unreachable node is recorded in the result
/// rather than returned as an error.
pub(super) async fn observe(cluster: &ConfmanCluster, context: &Context) -> Result<Observed, Error> {
    let names = ClusterNames::for_cluster(cluster);
    let secrets = context.namespaced_api::<Secret>(&names.namespace);
    let secret = async |name: String| {
        let found = secrets.get_opt(&name).await;
        found.map_err(Error::kubernetes("read a Secret of the cluster"))
    };
    let (stored_ca, nodes, client_secret, bootstrap_secret) = (
        secret(names.ca_secret()).await?,
        secret(names.nodes_secret()).await?,
        secret(names.operator_client_secret()).await?,
        secret(names.bootstrap_secret()).await?,
    );

    let (uid, original_uid) = (cluster.uid().unwrap_or_default(), names::original_uid(cluster));
    let ca_secret = stored_ca.as_ref();
    let id = resolve_cluster_id(cluster, ca_secret);
    let stateful_set = get_stateful_set(&names, context).await?;
    let pod_count = node_count(cluster).max(stateful_set.as_ref().map_or(0, spec_replicas));
    let addresses = context.node_clients.addresses(cluster, pod_count);
    let (claims, has_claims) = volumes::observe(&names, addresses.len(), context).await?;

    let certificate_state = |secret: Option<&Secret>, nodes, hosts| {
        let subjects = resources::secrets::CertificateSubjects {
            cluster_id: &id,
            nodes,
            hosts,
        };
        resources::secrets::check_renewal(secret_state(secret, ca_secret, &original_uid), secret, &subjects)
    };

    let mut resolved = image::with_resolved_image(cluster, stateful_set.as_ref(), &context.node_image);
    let plain_http_by_default = plain_http::is_default(cluster, stateful_set.as_ref());
    plain_http::resolve(&mut resolved.spec, plain_http_by_default);
    let default_requests = requests::observe_defaults(cluster, &context.namespaced_api(&names.namespace)).await?;
    requests::resolve(&mut resolved.spec, &default_requests);
    let (serving_certificate, deferred_tls) =
        certificate::observe(&mut resolved, stateful_set.as_ref(), ca_secret, nodes.as_ref(), context).await?;
    let hosts = tls::managed_hosts(&resolved);

    let mut observed = Observed {
        cluster: resolved,
        recovery: ca_secret.and_then(secrets::recorded_recovery),
        ca_secret: secret_state(ca_secret, None, &original_uid),
        node_certificates: certificate_state(nodes.as_ref(), &addresses, &hosts),
        client_certificate: certificate_state(client_secret.as_ref(), &[], &[]),
        prunable_secrets: prune_protection::prunable_secrets([&stored_ca, &client_secret]),
        bootstrap_token: bootstrap_secret
            .as_ref()
            .and_then(|secret| read_bootstrap_token(secret, &id)),
        name_conflicts: conflicting_secrets([&stored_ca, &nodes, &client_secret, &bootstrap_secret]),
        resources_to_apply: None,
        bootstrap_stamp_key: None,
        stamp_keys_expiry: None,
        distrusts_admission: None,
        new_stamp_keys: Vec::new(),
        stamp_keys_to_retire: Vec::new(),
        admission_enforcement: context.guards.enforcement_in(&names.namespace),
        is_eks: false,
        previous_issuer: None,
        missing_secrets: secrets::find_missing(cluster, &secrets).await?,
        plain_http_by_default,
        default_requests,
        serving_certificate,
        published_tls: certificate::published(cluster, context).await?,
        desired_tls: PublishedTls::default(),
        deferred_tls,
        stateful_set,
        pods: pods::observe(&names, addresses.len(), context).await?,
        zones: None,
        claims,
        has_claims,
        unreachable_for: Vec::new(),
        node_losses: Vec::new(),
        node_statuses: Vec::new(),
        cluster_version: floor::reported_version(cluster),
        nodes: addresses,
        id,
    };

    observed.node_statuses = fetch_node_statuses(&observed, context).await?;
    observe_cluster_version(&mut observed, context).await;
    observed.desired_tls = client_tls::desired(&observed, jiff::Timestamp::now());
    observed.unreachable_for = context.unreachable_nodes.record(&uid, &observed.node_statuses);
    observed.node_losses = node_loss::observe(&observed, context).await?;
    observed.zones = placement::observe_zones(&observed, context).await;

    let issuer = context.token_issuers.get(&context.client).await;
    observed.is_eks = issuer.as_ref().is_some_and(TokenIssuer::is_eks);
    if let Some(issuer) = &issuer {
        observed.previous_issuer = PreviousIssuer::observe(&names, issuer, context).await?;
    }

    let assigns_ids = context.platform_assigns_pod_ids().await?;
    observed.resources_to_apply = resources_to_apply(&observed, issuer.as_ref(), assigns_ids, context)?;
    let conflicts = conflicting_resources(&observed, context).await?;
    observed.name_conflicts.extend(conflicts);

    if !observed.is_bootstrapped() {
        let key = stamp_keys::current_key(&context.client, &context.namespace).await;
        observed.bootstrap_stamp_key = Some(key.map_err(|error| with_causes(&error)));
    } else if has_quorum(&observed.node_statuses) {
        observe_stamp_keys(&mut observed, context).await;
    }
    Ok(observed)
}

/// Returns the cluster ID. Prefers the one on the CA Secret, because that Secret outlives the `ConfmanCluster` and its
/// status.
fn resolve_cluster_id(cluster: &ConfmanCluster, ca_secret: Option<&Secret>) -> String {
    let original_uid = names::original_uid(cluster);
    let recorded = ca_secret.and_then(|secret| secret.annotations().get(CLUSTER_ID_ANNOTATION));
    let recorded = recorded.filter(|id| names::incarnation_number(id, &original_uid).is_some());
    recorded.cloned().unwrap_or_else(|| names::cluster_id(cluster))
}

/// Builds the desired child resources; while paused, only the token issuer `ConfigMap`. Returns `None` if there are
/// none, if the same ones were applied recently, or while the `StatefulSet` is terminating.
fn resources_to_apply(
    observed: &Observed,
    token_issuer: Option<&TokenIssuer>,
    platform_assigns_ids: bool,
    context: &Context,
) -> Result<Option<Vec<DynamicObject>>, Error> {
    let (cluster, set) = (&observed.cluster, observed.stateful_set.as_ref());
    let is_terminating = set.is_some_and(|set| set.metadata.deletion_timestamp.is_some());
    if is_terminating {
        return Ok(None);
    }

    let with_previous_issuer = |mut desired: Vec<DynamicObject>| {
        if let Some(previous) = &observed.previous_issuer {
            previous.add_to(&ClusterNames::for_cluster(cluster), &mut desired);
        }
        desired
    };

    if cluster.spec.paused {
        let Some(issuer) = token_issuer.filter(|_| set.is_some()) else {
            return Ok(None);
        };
        let desired = with_previous_issuer(vec![resources::token_issuer_resource(cluster, issuer)?]);
        return Ok(context.applied.is_due(&observed.uid(), &desired).then_some(desired));
    }

    let storage = set.and_then(statefulset::template_storage);
    let inputs = ResourceInputs {
        replicas: members::required_pod_count(observed),
        // Keep the existing claim template, which is immutable. Changing it means recreating the `StatefulSet`.
        storage: storage.as_ref().unwrap_or(&cluster.spec.storage),
        operator_namespace: &context.namespace,
        token_issuer,
        platform_assigns_ids,
        cluster_id: &observed.id,
        recovery_source: observed.recovery_source(),
        server_ca: observed.desired_tls.ca.as_ref(),
        offers_https: observed.desired_tls.has_port,
    };
    let desired = with_previous_issuer(desired_resources(cluster, &inputs)?);
    let mut desired = tls::adjust_for_certificate(observed, desired);

    let is_stateful_set = |object: &DynamicObject| resources::is_kind(object, STATEFUL_SET_KIND);
    // A pod of an old release must come back as it was, so its template stays until the spec asks for another.
    let is_as_specified = |set: &StatefulSet| {
        settings::template_matches_spec(&cluster.spec, set)
            && usize::try_from(inputs.replicas) == Ok(spec_replicas(set))
    };
    if observed.is_below_floor() && set.is_some_and(is_as_specified) {
        desired.retain(|object| !is_stateful_set(object));
    }

    // Recreate a missing `StatefulSet` at once: without it the cluster loses its pods and stops serving reads.
    let is_missing = set.is_none() && desired.iter().any(is_stateful_set);
    Ok((is_missing || context.applied.is_due(&observed.uid(), &desired)).then_some(desired))
}

/// Classifies `secret` by the cluster that it belongs to, and by whether its CA matches the one in `ca_secret`.
fn secret_state(secret: Option<&Secret>, ca_secret: Option<&Secret>, original_uid: &str) -> SecretState {
    let Some(secret) = secret else {
        return SecretState::Missing;
    };
    let ca = |secret: &Secret| secret.data.as_ref().and_then(|data| data.get(CA_ENTRY).cloned());
    match secret.annotations().get(CLUSTER_ID_ANNOTATION) {
        None => SecretState::Unmanaged,
        Some(other) if names::incarnation_number(other, original_uid).is_none() => {
            SecretState::OtherCluster(other.clone())
        }
        Some(_) if ca_secret.is_some_and(|ca_secret| ca(ca_secret) != ca(secret)) => SecretState::WrongCa,
        Some(_) => SecretState::Current,
    }
}

/// Returns those `secrets` that exist but were not created by the operator, each as `Secret NAME`.
fn conflicting_secrets(secrets: [&Option<Secret>; 4]) -> Vec<String> {
    let existing = secrets.into_iter().flatten();
    existing
        .filter(|secret| !secret.annotations().contains_key(CLUSTER_ID_ANNOTATION))
        .map(|secret| format!("Secret {}", secret.name_any()))
        .collect()
}

/// Returns the existing objects that have the name of a resource to apply, but are not controlled by this cluster.
async fn conflicting_resources(observed: &Observed, context: &Context) -> Result<Vec<String>, Error> {
    let mut conflicts = Vec::new();
    for object in observed.resources_to_apply.iter().flatten() {
        let api = resources::api_for(object, &context.client)?;
        let found = api.get_metadata_opt(&object.name_any()).await;
        let Some(found) = found.map_err(Error::kubernetes("look for an object of the cluster"))? else {
            continue;
        };
        if controller_of(&found.metadata).is_none_or(|owner| owner.uid != observed.uid()) {
            let kind = object.types.as_ref().map_or("", |types| types.kind.as_str());
            conflicts.push(format!("{kind} {}", object.name_any()));
        }
    }
    Ok(conflicts)
}

/// Reads the cluster's stamp keys and the pending key updates. Best effort with a short timeout, so that the status is
/// not delayed.
async fn observe_stamp_keys(observed: &mut Observed, context: &Context) {
    let Ok(client) = context.node_clients.get(&observed.cluster).await else {
        return;
    };
    let response = tokio::time::timeout(NODE_QUERY_TIMEOUT, client.list_stamp_keys()).await;
    let (Ok(Ok(keys)), Ok(id)) = (response, ClusterId::parse(&observed.id)) else {
        return;
    };
    observed.stamp_keys_expiry = keys.iter().map(|key| key.not_after).max();
    match stamp_keys::pending_updates(&context.client, &context.namespace, &id, &keys).await {
        Ok(updates) => {
            observed.distrusts_admission = Some(updates.distrusts_admission);
            observed.new_stamp_keys = updates.to_register;
            if !observed.is_below_floor() {
                observed.stamp_keys_to_retire = updates.to_retire;
            }
        }
        Err(error) => {
            let (cluster, error) = (observed.cluster.name_any(), with_causes(&error));
            tracing::warn!(cluster, error, "cannot read new stamp keys; retrying");
        }
    }
}

/// Asks for the cluster version until it has reached the floor. From then on, the governance step keeps it up to date.
async fn observe_cluster_version(observed: &mut Observed, context: &Context) {
    if observed.cluster_version >= Some(MIN_SERVING_VERSION) || !has_quorum(&observed.node_statuses) {
        return;
    }
    let Ok(client) = context.node_clients.get(&observed.cluster).await else {
        return;
    };
    if let Ok(Ok(live)) = tokio::time::timeout(NODE_QUERY_TIMEOUT, client.get_governance_status()).await {
        observed.cluster_version = Some(live.cluster_version);
    }
}

/// Returns the bootstrap token, unless the Secret belongs to an earlier cluster and awaits garbage collection.
fn read_bootstrap_token(secret: &Secret, id: &str) -> Option<String> {
    let owner_id = secret.annotations().get(CLUSTER_ID_ANNOTATION)?;
    secret::entry_text(secret, TOKEN_ENTRY)
        .filter(|_| owner_id == id)
        .map(str::to_owned)
}

/// Asks the API server, since the cache and a running reconcile may still have a deleted cluster.
pub(super) async fn is_deleted(cluster: &ConfmanCluster, context: &Context) -> Result<bool, Error> {
    let api = context.namespaced_api::<ConfmanCluster>(&cluster.namespace().unwrap_or_default());
    let found = api.get_metadata_opt(&cluster.name_any()).await;
    let found = found.map_err(Error::kubernetes("read the ConfmanCluster"))?;
    Ok(found.is_none_or(|found| found.uid() != cluster.uid() || found.metadata.deletion_timestamp.is_some()))
}

async fn get_stateful_set(names: &ClusterNames, context: &Context) -> Result<Option<StatefulSet>, Error> {
    let api = context.namespaced_api::<StatefulSet>(&names.namespace);
    api.get_opt(&names.cluster)
        .await
        .map_err(Error::kubernetes("read the StatefulSet"))
}

/// Queries all nodes concurrently. An unreachable node yields `None` rather than an error, as it may be starting.
async fn fetch_node_statuses(observed: &Observed, context: &Context) -> Result<Vec<Option<NodeStatus>>, Error> {
    match observed.client_certificate {
        // Try an outdated client certificate too, since running nodes may still trust its CA.
        SecretState::Current | SecretState::RenewalDue | SecretState::WrongCa => {}
        SecretState::Missing | SecretState::OtherCluster(_) | SecretState::Unmanaged => {
            return Ok(vec![None; observed.nodes.len()]);
        }
    }
    let client = context.node_clients.get(&observed.cluster).await?;
    let requests = observed.nodes.iter().map(|node| fetch_node_status(&client, node));
    let statuses: Vec<_> = futures::future::join_all(requests).await;
    if statuses.iter().all(Option::is_none) {
        // The client certificate may have been reissued, so rebuild the client next time.
        context.node_clients.by_uid.forget(&observed.uid());
    }
    Ok(statuses)
}

pub(super) async fn fetch_node_status(client: &OperatorClient, node: &NodeAddress) -> Option<NodeStatus> {
    let node_client = client.for_endpoint(&node.internal_url).ok()?;
    let response = tokio::time::timeout(NODE_QUERY_TIMEOUT, node_client.get_status()).await;
    match response {
        Ok(Ok(status)) => Some(status),
        Ok(Err(error)) => {
            tracing::debug!(pod = node.pod, error = with_causes(&error), "a node does not answer");
            None
        }
        Err(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controllers::cluster::plan::change::tests::running_cluster;
    use crate::runtime::context::tests::context_with_unresponsive_api;

    #[tokio::test]
    async fn deleted_stateful_set_is_reapplied_immediately() {
        let (context, _api_server) = context_with_unresponsive_api();
        let mut observed = running_cluster(3, 3);
        let to_apply = |observed: &Observed| resources_to_apply(observed, None, false, &context).expect("objects");
        let objects = to_apply(&observed).expect("nothing was applied yet");
        context.applied.record(&observed.uid(), &objects);
        assert_eq!(to_apply(&observed), None);
        observed.stateful_set = None;
        assert_eq!(to_apply(&observed), Some(objects));
    }

    #[tokio::test]
    async fn old_cluster_keeps_its_pod_template_until_the_spec_changes() {
        let (context, _api_server) = context_with_unresponsive_api();
        let applies_stateful_set = |observed: &Observed| {
            let objects = resources_to_apply(observed, None, false, &context).expect("objects");
            let objects = objects.expect("nothing was applied yet");
            objects.iter().any(|it| resources::is_kind(it, STATEFUL_SET_KIND))
        };
        let mut observed = running_cluster(3, 3);
        let set = observed.stateful_set.as_mut().and_then(|set| set.spec.as_mut());
        set.expect("a spec").replicas = Some(3);
        assert!(applies_stateful_set(&observed));
        observed.cluster_version = Some(MIN_SERVING_VERSION - 1);
        assert!(!applies_stateful_set(&observed));
        observed.cluster.spec.image = "confman-node:2".to_owned();
        assert!(applies_stateful_set(&observed));
    }
}
