//! The Kubernetes objects of a cluster, as they should be.

pub(crate) mod metadata;
pub(crate) mod pod;
mod policies;
pub(crate) mod secrets;
mod services;
pub(crate) mod settings;
pub(crate) mod statefulset;
pub(crate) mod tls;
pub(crate) mod unowned;

use confman_crds::ConfmanCluster;
use kube::api::DynamicObject;
use kube::core::{ApiResource, GroupVersionKind};
use kube::{Api, Client, ResourceExt as _};
use serde_json::{Value, json};

use self::metadata::{owned, selector};
use self::policies::network_policy;
use self::services::{client_service, peers_service};
use self::statefulset::stateful_set;
use super::model::Surroundings;
use crate::error::Error;
use crate::names::Names;
use crate::runtime::service_accounts::TokenIssuer;

/// Everything but Secrets.
pub(crate) fn children(cluster: &ConfmanCluster, surroundings: &Surroundings<'_>) -> Vec<DynamicObject> {
    let names = Names::of(cluster);
    let objects = [
        json!({"apiVersion": "v1", "kind": "ServiceAccount", "automountServiceAccountToken": false,
            "metadata": {"name": names.cluster, "annotations": cluster.spec.service_account_annotations}}),
        peers_service(&names),
        client_service(cluster, &names),
        json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": names.cluster},
            "spec": {"maxUnavailable": 1, "selector": {"matchLabels": selector(&names)}}}),
        network_policy(&names, surroundings.operator_namespace),
        stateful_set(cluster, &names, surroundings),
    ];
    tls::objects(cluster, &names, surroundings.server_ca)
        .into_iter()
        .chain(surroundings.token_issuer.map(|issuer| service_accounts(&names, issuer)))
        .chain(objects)
        .map(|object| owned(cluster, &names, object))
        .collect()
}

/// Where an object of a cluster is read and written.
pub(crate) fn api(object: &DynamicObject, client: &Client) -> Result<Api<DynamicObject>, Error> {
    let types = object.types.clone().unwrap_or_default();
    let kind = GroupVersionKind::try_from(&types).map_err(|_| Error::Incomplete("kind"))?;
    let namespace = object.namespace().unwrap_or_default();
    Ok(Api::namespaced_with(
        client.clone(),
        &namespace,
        &ApiResource::from_gvk(&kind),
    ))
}

fn service_accounts(names: &Names, TokenIssuer { issuer, jwks }: &TokenIssuer) -> Value {
    json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": names.service_accounts()},
        "data": {"issuer": issuer, "jwks": jwks}})
}
