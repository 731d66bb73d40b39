//! Asks the nodes whether their rules allow a deploy. Admission calls them as an application does, and its credential is
//! a stamp that is good for this one question.

use std::time::Duration;

use anyhow::{Context as _, anyhow};
use confman_api::client::{Client, ClientOptions, Credential};
use confman_api::deploy::{DeployCheckStatement, DeployRequest, DeployVerdict};
use confman_api::digest::Digest;
use confman_crds::ConfigNamespace;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, ResourceExt as _};

use super::signer::now;
use super::state::Admission;
use crate::node_client::clients::CA_ENTRY;

const TIMEOUT: Duration = Duration::from_secs(2);

/// Returns `None` if no node with a quorum answers in time.
pub(super) async fn check_deploy(
    admission: &Admission,
    owner: &ConfigNamespace,
    request: &DeployRequest,
) -> Option<DeployVerdict> {
    let answer = tokio::time::timeout(TIMEOUT, Box::pin(ask(admission, owner, request))).await;
    match answer.unwrap_or_else(|elapsed| Err(elapsed.into())) {
        Ok(verdict) => Some(verdict),
        Err(error) => {
            tracing::warn!(path = %request.namespace, error = format!("{error:#}"), "the nodes did not check a deploy");
            None
        }
    }
}

async fn ask(admission: &Admission, owner: &ConfigNamespace, request: &DeployRequest) -> anyhow::Result<DeployVerdict> {
    let namespace = owner.namespace().unwrap_or_default();
    let connection = owner.status.as_ref().and_then(|status| status.connection.as_ref());
    let connection = connection.context("the ConfigNamespace has no status.connection")?;
    let mut ca_pem = None;
    if let Some(name) = &connection.ca_config_map {
        let maps = Api::<ConfigMap>::namespaced(admission.lookup.client.clone(), &namespace);
        let map = maps.get(name).await.context("read the nodes' CA")?;
        ca_pem = map.data.unwrap_or_default().remove(CA_ENTRY).map(String::into_bytes);
    }
    let cluster = admission
        .lookup
        .resolve_cluster(&namespace, &owner.spec.cluster_ref)
        .await;
    let stamp = cluster.and_then(|cluster| {
        let statement = DeployCheckStatement {
            cluster_id: cluster.id,
            deploy_digest: Digest::of_canonical(request),
            time: now(),
        };
        admission.signer.sign(statement, false)
    });
    let stamp = stamp.map_err(|denial| anyhow!("cannot stamp the question: {denial:?}"))?;
    let client = Client::new(&ClientOptions {
        endpoints: vec![connection.url.clone()],
        credential: Credential::Anonymous,
        ca_pem,
        timeout: TIMEOUT,
    })?;
    Ok(client.admit_deploy(request, &stamp).await?)
}
