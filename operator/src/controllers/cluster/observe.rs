//! What is there: the Secrets, the StatefulSet, the stamp keys, and each node's own view of the cluster.

mod certificate;
mod lost;
mod obstacles;
mod pods;
mod secrets;
mod volumes;

use std::time::Duration;

use confman_api::client::OperatorClient;
use confman_api::ids::ClusterId;
use confman_api::internal::{NodeStatus, RetireStampKey};
use confman_crds::ConfmanCluster;
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::ResourceExt as _;
use kube::api::DynamicObject;

use super::image;
use super::members::{self, is_available};
use super::model::{CLUSTER_ID, Kept, Observed, Shown, Surroundings, TOKEN, replicas};
use super::resources::{self, children, statefulset, tls, unowned};
use crate::error::{Error, with_causes};
use crate::names::{self, Names};
use crate::node_client::courier::{CA, NodeAddress, nodes_of};
use crate::runtime::context::Context;
use crate::runtime::service_accounts::TokenIssuer;
use crate::uid_map::Forget as _;
use crate::{secret, stamp_keys};

/// A node answers from memory.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// Looks.
pub(super) async fn observe(cluster: &ConfmanCluster, context: &Context) -> Result<Observed, Error> {
    let names = Names::of(cluster);
    let secrets = context.api::<Secret>(&names.namespace);
    let secret = async |name: String| {
        let found = secrets.get_opt(&name).await;
        found.map_err(Error::kubernetes("read a Secret of the cluster"))
    };
    let (authority, nodes, courier, bootstrap) = (
        secret(names.authority_secret()).await?,
        secret(names.nodes_secret()).await?,
        secret(names.courier_secret()).await?,
        secret(names.bootstrap_secret()).await?,
    );
    let (uid, first) = (cluster.uid().unwrap_or_default(), names::first_uid(cluster));
    let signer = authority.as_ref();
    let id = id(cluster, signer);
    let stateful_set = stateful_set(&names, context).await?;
    let count = nodes_of(cluster).max(stateful_set.as_ref().map_or(0, replicas));
    let addresses = context.couriers.addresses(cluster, count);
    let leaves = |secret: Option<&Secret>, nodes, hosts| {
        let wanted = resources::secrets::For {
            cluster_id: &id,
            nodes,
            hosts,
        };
        resources::secrets::with_renewal(kept(secret, signer, &first), secret, &wanted)
    };
    let mut resolved = image::resolve(cluster, stateful_set.as_ref(), &context.node_image);
    let (shown, deferred_tls) =
        certificate::observe(&mut resolved, stateful_set.as_ref(), (signer, nodes.as_ref()), context).await?;
    let hosts = tls::managed_hosts(&resolved);
    let mut observed = Observed {
        cluster: resolved,
        recovery: signer.and_then(secrets::recovery),
        authority: kept(signer, None, &first),
        nodes_certificate: leaves(nodes.as_ref(), &addresses, &hosts),
        courier_certificate: leaves(courier.as_ref(), &[], &[]),
        tracked_secrets: unowned::secrets([&authority, &courier]),
        token: bootstrap.as_ref().and_then(|secret| token(secret, &id)),
        taken: foreign_secrets([&authority, &nodes, &courier, &bootstrap]),
        due: None,
        stamp_key: None,
        stamp_keys_end: None,
        new_stamp_keys: Vec::new(),
        stamp_keys_to_retire: Vec::new(),
        admission: context.guards.standing_in(&names.namespace),
        is_eks: false,
        missing: secrets::missing(cluster, &secrets).await?,
        shown,
        deferred_tls,
        stateful_set,
        pods: pods::observe(&names, addresses.len(), context).await?,
        claims: volumes::observe(&names, addresses.len(), context).await?,
        silent: Vec::new(),
        lost: Vec::new(),
        answers: Vec::new(),
        nodes: addresses,
        id,
    };
    observed.answers = answers(&observed, context).await?;
    observed.silent = context.silences.note(&uid, &observed.answers);
    observed.lost = lost::observe(&observed, context).await?;
    let issuer = context.token_issuers.get(&context.client).await;
    observed.is_eks = issuer.as_ref().is_some_and(TokenIssuer::is_eks);
    observed.due = due(&observed, issuer.as_ref(), context.chooses_ids().await?, context)?;
    let others = foreign_children(&observed, context).await?;
    observed.taken.extend(others);
    if !observed.is_bootstrapped() {
        let key = stamp_keys::current_key(&context.client, &context.namespace).await;
        observed.stamp_key = Some(key.map_err(|error| with_causes(&error)));
    } else if is_available(&observed.answers) {
        look_at_stamp_keys(&mut observed, context).await;
    }
    Ok(observed)
}

/// Written down with the CA, which is there as long as anything of the cluster.
fn id(cluster: &ConfmanCluster, authority: Option<&Secret>) -> String {
    let first = names::first_uid(cluster);
    let written = authority.and_then(|secret| secret.annotations().get(CLUSTER_ID));
    let written = written.filter(|id| names::number(id, &first).is_some());
    written.cloned().unwrap_or_else(|| names::cluster_id(cluster))
}

/// The objects of the cluster as they should be, unless they are as they were applied a moment ago.
fn due(
    observed: &Observed,
    token_issuer: Option<&TokenIssuer>,
    chooses_ids: bool,
    context: &Context,
) -> Result<Option<Vec<DynamicObject>>, Error> {
    let (cluster, set) = (&observed.cluster, observed.stateful_set.as_ref());
    let is_going = set.is_some_and(|set| set.metadata.deletion_timestamp.is_some());
    if is_going {
        return Ok(None);
    }
    if cluster.spec.paused {
        let Some(issuer) = token_issuer.filter(|_| set.is_some()) else {
            return Ok(None);
        };
        let due = vec![resources::signing_keys(cluster, issuer)?];
        return Ok(context.applied.is_due(&observed.uid(), &due).then_some(due));
    }
    let storage = set.and_then(statefulset::storage);
    let surroundings = Surroundings {
        pods: members::pods(observed),
        // The template of claims cannot be changed: where it has to, the StatefulSet is made again.
        storage: storage.as_ref().unwrap_or(&cluster.spec.storage),
        operator_namespace: &context.namespace,
        token_issuer,
        chooses_ids,
        cluster_id: &observed.id,
        recovered: observed.recovered(),
        server_ca: match &observed.shown {
            Shown::Certificate(authority) => authority.as_deref(),
            Shown::Nothing | Shown::Missing(_) | Shown::NoCertManager => None,
        },
    };
    let due = tls::applicable(observed, children(cluster, &surroundings)?);
    // Without its StatefulSet a cluster loses its pods, and reads end.
    let is_missing = set.is_none() && due.iter().any(|object| resources::is_kind(object, statefulset::KIND));
    Ok((is_missing || context.applied.is_due(&observed.uid(), &due)).then_some(due))
}

/// Whose a Secret is; a leaf is outdated when `signer` is another CA than it was signed by.
fn kept(secret: Option<&Secret>, signer: Option<&Secret>, first: &str) -> Kept {
    let Some(secret) = secret else {
        return Kept::Missing;
    };
    let authority = |secret: &Secret| secret.data.as_ref().and_then(|data| data.get(CA).cloned());
    match secret.annotations().get(CLUSTER_ID) {
        None => Kept::Foreign,
        Some(other) if names::number(other, first).is_none() => Kept::Anothers(other.clone()),
        Some(_) if signer.is_some_and(|signer| authority(signer) != authority(secret)) => Kept::Outdated,
        Some(_) => Kept::Ours,
    }
}

fn foreign_secrets(secrets: [&Option<Secret>; 4]) -> Vec<String> {
    let foreign = secrets.into_iter().flatten();
    foreign
        .filter(|secret| !secret.annotations().contains_key(CLUSTER_ID))
        .map(|secret| format!("Secret {}", secret.name_any()))
        .collect()
}

/// Those objects, under the names of what is to be applied, that no controller owner reference makes this cluster's.
async fn foreign_children(observed: &Observed, context: &Context) -> Result<Vec<String>, Error> {
    let mut foreign = Vec::new();
    for object in observed.due.iter().flatten() {
        let api = resources::api(object, &context.client)?;
        let found = api.get_metadata_opt(&object.name_any()).await;
        let Some(found) = found.map_err(Error::kubernetes("look for an object of the cluster"))? else {
            continue;
        };
        let is_ours = |owner: &OwnerReference| owner.controller == Some(true) && owner.uid == observed.uid();
        if !found.owner_references().iter().any(is_ours) {
            let kind = object.types.as_ref().map_or("", |types| types.kind.as_str());
            foreign.push(format!("{kind} {}", object.name_any()));
        }
    }
    Ok(foreign)
}

/// Asked only of a cluster that is available, and only for as long as a node may take: a status must not wait for it.
async fn look_at_stamp_keys(observed: &mut Observed, context: &Context) {
    let Ok(courier) = context.couriers.get(&observed.cluster).await else {
        return;
    };
    let asked = tokio::time::timeout(STATUS_TIMEOUT, courier.stamp_keys()).await;
    let (Ok(Ok(keys)), Ok(id)) = (asked, ClusterId::parse(&observed.id)) else {
        return;
    };
    observed.stamp_keys_end = keys.iter().map(|key| key.not_after).max();
    match stamp_keys::updates(&context.client, &context.namespace, &id, &keys).await {
        Ok(updates) => {
            observed.new_stamp_keys = updates.to_learn;
            if !updates.to_retire.is_empty() && can_retire_keys(&courier).await {
                observed.stamp_keys_to_retire = updates.to_retire;
            }
        }
        Err(error) => {
            let (cluster, error) = (observed.cluster.name_any(), with_causes(&error));
            tracing::warn!(cluster, error, "cannot read new stamp keys; retrying");
        }
    }
}

/// Whether the cluster version allows it.
async fn can_retire_keys(courier: &OperatorClient) -> bool {
    let asked = tokio::time::timeout(STATUS_TIMEOUT, courier.governance_status()).await;
    matches!(asked, Ok(Ok(standing)) if standing.cluster_version >= RetireStampKey::CLUSTER_VERSION)
}

/// The token of this cluster, not of an earlier one whose Secret is still being collected.
fn token(secret: &Secret, id: &str) -> Option<String> {
    let made_for = secret.annotations().get(CLUSTER_ID)?;
    secret::text(secret, TOKEN)
        .filter(|_| made_for == id)
        .map(str::to_owned)
}

async fn stateful_set(names: &Names, context: &Context) -> Result<Option<StatefulSet>, Error> {
    let api = context.api::<StatefulSet>(&names.namespace);
    api.get_opt(&names.cluster)
        .await
        .map_err(Error::kubernetes("read the StatefulSet"))
}

/// Asks every node at once. One that does not answer is no error: it may be starting.
async fn answers(observed: &Observed, context: &Context) -> Result<Vec<Option<NodeStatus>>, Error> {
    match observed.courier_certificate {
        // Nodes that run may know an outdated one.
        Kept::Ours | Kept::Due | Kept::Outdated => {}
        Kept::Missing | Kept::Anothers(_) | Kept::Foreign => return Ok(vec![None; observed.nodes.len()]),
    }
    let courier = context.couriers.get(&observed.cluster).await?;
    let asked = observed.nodes.iter().map(|node| ask(&courier, node));
    let answers: Vec<_> = futures::future::join_all(asked).await;
    if answers.iter().all(Option::is_none) {
        // The credential may have been made again.
        context.couriers.known.forget(&observed.uid());
    }
    Ok(answers)
}

async fn ask(courier: &OperatorClient, node: &NodeAddress) -> Option<NodeStatus> {
    let only = courier.for_endpoint(&node.courier_url).ok()?;
    let answered = tokio::time::timeout(STATUS_TIMEOUT, only.status()).await;
    match answered {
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
    use crate::controllers::cluster::plan::change::tests::cluster;
    use crate::runtime::context::tests::unanswered;

    #[tokio::test]
    async fn a_deleted_stateful_set_is_applied_again_at_once() {
        let (context, _api_server) = unanswered();
        let mut observed = cluster(3, 3);
        let due = |observed: &Observed| due(observed, None, false, &context).expect("objects");
        let objects = due(&observed).expect("nothing was applied yet");
        context.applied.done(&observed.uid(), &objects);
        assert_eq!(due(&observed), None);
        observed.stateful_set = None;
        assert_eq!(due(&observed), Some(objects));
    }
}
