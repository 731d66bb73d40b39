//! Asks the nodes whether their rules allow a deploy, and which keys are secrets. Admission calls them as an application
//! does, and its credential is a stamp that is good for this one question.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context as _, anyhow};
use confman_api::client::{Client, ClientOptions, Credential};
use confman_api::deploy::{DeployCheckStatement, DeployRequest, DeployVerdict, SecretCheck};
use confman_api::digest::Digest;
use confman_api::internal::RequestSpec;
use confman_api::stamp::Signed;
use confman_api::value::{ConfigValue, ValueType};
use confman_crds::ConfigNamespace;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, ResourceExt as _};
use parking_lot::Mutex;

use super::review::Denial;
use super::signer::now;
use super::state::Admission;
use crate::node_client::clients::CA_ENTRY;
use crate::runtime::conditions::format_list;

const TIMEOUT: Duration = Duration::from_secs(2);
/// Nodes that hang are not asked about secrets for this long, so that a sync of many objects does not wait for each.
const PAUSE_AFTER_TIMEOUT: Duration = Duration::from_secs(30);

/// When a question about secrets last timed out, by the nodes' URL.
static TIMEOUTS: Mutex<BTreeMap<String, Instant>> = Mutex::new(BTreeMap::new());

/// Returns `None` if no node with a quorum answers in time.
pub(super) async fn check_deploy(
    admission: &Admission,
    owner: &ConfigNamespace,
    request: &DeployRequest,
) -> Option<DeployVerdict> {
    let asking = async {
        let (client, stamp) = connect(admission, owner, Digest::of_canonical(request)).await?;
        Ok(client.admit_deploy(request, &stamp).await?)
    };
    answer_in_time(owner, Box::pin(asking)).await
}

/// Denies an object that has a plain value for a secret key, so that Kubernetes does not store it. If the nodes cannot be
/// asked, the object is let in, and they refuse it later.
pub(super) async fn check_no_plain_secret(
    admission: &Admission,
    kubernetes_namespace: &str,
    spec: &RequestSpec,
) -> Result<(), Denial> {
    let is_plain = |value: &ConfigValue| value.value_type() != ValueType::SecretRef;
    let plain = spec
        .changes()
        .filter(|change| change.value.as_ref().is_some_and(is_plain));
    let keys: Vec<_> = plain.map(|change| change.key).collect();
    if keys.is_empty() {
        return Ok(());
    }
    let lookup = &admission.lookup;
    let Ok(owner) = lookup
        .get_config_namespace(kubernetes_namespace, &spec.namespace_ref)
        .await
    else {
        return Ok(());
    };
    let url = owner.status.as_ref().and_then(|status| status.connection.as_ref());
    let Some(url) = url.map(|connection| &connection.url).filter(|url| !has_timed_out(url)) else {
        return Ok(());
    };

    let asking = async {
        let namespace = confman_translate::namespace_path(&owner.spec)?;
        let check = SecretCheck { namespace, keys };
        let (client, stamp) = connect(admission, &owner, Digest::of_canonical(&check)).await?;
        Ok(client.find_secret_keys(&check, &stamp).await?.keys)
    };
    let started = Instant::now();
    let secrets = answer_in_time(&owner, Box::pin(asking)).await.unwrap_or_default();
    if started.elapsed() >= TIMEOUT {
        TIMEOUTS.lock().insert(url.clone(), Instant::now());
    }
    if secrets.is_empty() {
        return Ok(());
    }
    let keys = format_list(secrets.iter().map(|key| key.shown().into_owned()));
    Err(Denial::invalid(format!(
        "a schema marks these keys as secret, so a Kubernetes object must not contain their values: {keys}. Give the address \
         of the secret as a reference, or use `kubectl confman submit --draft`. Kubernetes has not stored this object; if the \
         value is in Git, rotate the secret. To remove the mark, change the schema in an earlier commit"
    )))
}

fn has_timed_out(url: &str) -> bool {
    let mut timeouts = TIMEOUTS.lock();
    timeouts.retain(|_, at| at.elapsed() < PAUSE_AFTER_TIMEOUT);
    timeouts.contains_key(url)
}

async fn answer_in_time<T>(owner: &ConfigNamespace, asking: impl Future<Output = anyhow::Result<T>>) -> Option<T> {
    let answer = tokio::time::timeout(TIMEOUT, asking).await;
    match answer.unwrap_or_else(|elapsed| Err(elapsed.into())) {
        Ok(answer) => Some(answer),
        Err(error) => {
            tracing::warn!(
                path = owner.spec.path,
                error = format!("{error:#}"),
                "the nodes did not answer admission"
            );
            None
        }
    }
}

/// Returns a client for the nodes of `owner`, and the stamp for the question with this `digest`.
async fn connect(
    admission: &Admission,
    owner: &ConfigNamespace,
    digest: Digest,
) -> anyhow::Result<(Client, Signed<DeployCheckStatement>)> {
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
            deploy_digest: digest,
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
    Ok((client, stamp))
}
