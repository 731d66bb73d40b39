//! Tells applications how to reach the nodes: finds the URL for `status.connection`, and copies the cluster's CAs into
//! the object's Kubernetes namespace, and into those of the `ServiceAccount`s among its viewers.
//!
//! The `ConfigNamespace`s of one cluster share the copy. It has no owner, because pods that mount it must still start
//! after those objects or their CRD are deleted. Another cluster can then take it over.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use confman_api::principal::{Principal, PrincipalKind};
use confman_crds::{CA_CLUSTER_ANNOTATION, ConfigNamespace, ConfmanCluster, Connection};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{DynamicObject, ObjectMeta, Patch, PatchParams, PostParams};
use kube::{Resource as _, ResourceExt as _};
use serde_json::json;

use crate::config_map::classify_denial;
use crate::error::Error;
use crate::names::{ClusterNames, FIELD_MANAGER, SHARED_CA_CONFIG_MAP, is_valid_object_name};
use crate::node_client::clients::CA_ENTRY;
use crate::reason::{Cause, Reason};
use crate::runtime::caches::ca_copies::CheckedCopy;
use crate::runtime::conditions::ConditionSpec;
use crate::runtime::context::Context;

/// Condition type: `False` if the CAs cannot be copied, and absent otherwise. It does not affect `Ready`, because not
/// every namespace has readers.
pub(super) const CA_PUBLISHED: &str = "CaPublished";
/// Concurrent reconciles conflict when they update the copy, but one of them wins each time.
const MAX_ATTEMPTS: usize = 32;
const FOLLOW_INTERVAL: Duration = Duration::from_secs(2);

/// What a cluster offers to readers, according to its status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Offer {
    url: String,
    /// Digest of the CAs that verify `url`; `None` if there are none to copy.
    ca_digest: Option<String>,
}

impl Offer {
    pub(super) fn of(cluster: &ConfmanCluster) -> Option<Self> {
        let status = cluster.status.as_ref()?;
        let url = status.tls_endpoint.as_ref().or(status.endpoint.as_ref())?;
        Some(Self {
            url: url.clone(),
            ca_digest: status.server_ca_digest.clone().filter(|_| url.starts_with("https:")),
        })
    }
}

fn stored_connection(object: &ConfigNamespace) -> Option<&Connection> {
    object.status.as_ref()?.connection.as_ref()
}

/// Queues a cluster's accepted `ConfigNamespace`s whenever its [`Offer`] changes. This polls the cache that the
/// reconciles read, because a separate Kubernetes watch could trigger them before that cache has the change.
pub(super) async fn follow_offers(context: &Context) {
    let mut seen = BTreeMap::<ClusterNames, Offer>::new();
    loop {
        tokio::time::sleep(FOLLOW_INTERVAL).await;
        let clusters = context.stores.clusters.state();
        let offers: BTreeMap<_, _> = clusters
            .iter()
            .filter_map(|cluster| Some((ClusterNames::for_cluster(cluster), Offer::of(cluster)?)))
            .collect();
        for (names, offer) in offers.iter().filter(|(names, offer)| seen.get(*names) != Some(*offer)) {
            let is_affected = |object: &ConfigNamespace| {
                let is_outdated = |stored: &Connection| seen.contains_key(names) || stored.url != offer.url;
                stored_connection(object).is_some_and(is_outdated) && ClusterNames::referred_to_by(object) == *names
            };
            for object in context.stores.namespaces.state_filter(is_affected) {
                context.backlog.push(&object);
            }
        }
        seen = offers;
    }
}

/// Copies the CAs if `offer` has any. Returns the connection for the status, and a condition if the copy failed.
pub(super) async fn sync(
    object: &ConfigNamespace,
    viewers: Option<&BTreeSet<Principal>>,
    offer: Option<&Offer>,
    context: &Context,
) -> Result<(Option<Connection>, Option<ConditionSpec>), Error> {
    let Some(offer) = offer else {
        return Ok((None, None));
    };

    let connection = |ca_config_map| {
        let (url, path) = (&offer.url, object.spec.path.trim_end_matches('/'));
        Some(Connection {
            url: url.clone(),
            values_url: Some(format!("{url}/api/v1/effective{path}?plain=true")),
            ca_config_map,
        })
    };
    let Some(digest) = &offer.ca_digest else {
        return Ok((connection(None), None));
    };

    let mut readers: BTreeSet<&str> = viewers
        .into_iter()
        .flatten()
        .filter_map(kubernetes_namespace_of)
        .collect();
    readers.remove(object.metadata.namespace.as_deref().unwrap_or_default());

    // Every publish causes a reconcile, so skip a copy that was checked a moment ago.
    let uid = object.uid().unwrap_or_default();
    let fingerprint = |name: &str| {
        [DynamicObject {
            types: None,
            metadata: ObjectMeta::default(),
            data: json!({"name": name, "digest": digest, "readers": readers}),
        }]
    };
    let in_use = stored_connection(object).and_then(|stored| stored.ca_config_map.as_deref());
    if let Some(name) = in_use.filter(|name| !context.applied.is_due(&uid, &fingerprint(name))) {
        return Ok((connection(Some(name.to_owned())), None));
    }

    // New objects of one Kubernetes namespace take turns, and the lock holds the copy that was last checked, so that
    // the next one can reuse it. An object that already uses the copy rarely writes it, and must not wait behind new
    // ones.
    let mut turn = match in_use {
        Some(_) => None,
        None => Some(context.ca_copies.lock(object).await),
    };
    if let Some(Some(full)) = turn.as_deref()
        && full.is_current(digest)
        && readers.is_empty()
    {
        context.applied.record(&uid, &fingerprint(&full.name));
        return Ok((connection(Some(full.name.clone())), None));
    }

    let Some(pem) = read_source(object, context).await? else {
        return Ok((connection(in_use.map(str::to_owned)), None));
    };

    let cause = match publish(object, in_use, &pem, context).await {
        Ok(Ok(name)) => {
            if let Some(full) = turn.as_deref_mut() {
                *full = Some(CheckedCopy {
                    name: name.clone(),
                    ca_digest: digest.clone(),
                    checked_at: Instant::now(),
                });
            }
            drop(turn);
            let failure = publish_to_readers(object, &readers, &pem, context).await;
            if failure.is_none() {
                context.applied.record(&uid, &fingerprint(&name));
            }
            return Ok((
                connection(Some(name)),
                failure.map(|cause| cause.condition(CA_PUBLISHED, "False")),
            ));
        }
        Ok(Err(cause)) => cause,
        Err(error) => classify_denial(error, object, context)?,
    };
    Ok((connection(None), Some(cause.condition(CA_PUBLISHED, "False"))))
}

async fn read_source(object: &ConfigNamespace, context: &Context) -> Result<Option<String>, Error> {
    let cluster = ClusterNames::referred_to_by(object);
    let api = context.namespaced_api::<ConfigMap>(&cluster.namespace);
    let found = api.get_opt(&cluster.server_ca_config_map()).await;
    let found = found.map_err(Error::kubernetes("read the CA for clients"))?;
    Ok(found.and_then(|map| map.data?.remove(CA_ENTRY)))
}

/// Writes the copy under the first name that is free or already the cluster's, and returns that name.
/// Pods mount the name `in_use`, so it goes first.
async fn publish(
    object: &ConfigNamespace,
    in_use: Option<&str>,
    pem: &str,
    context: &Context,
) -> Result<Result<String, Cause>, Error> {
    let namespace = object.namespace().unwrap_or_default();
    let fallback = ClusterNames::referred_to_by(object).ca_copy_config_map();
    let mut names = [SHARED_CA_CONFIG_MAP, fallback.as_str()];
    names.sort_by_key(|name| Some(*name) != in_use);
    for name in names {
        let written = write_copy(&namespace, object, name, pem, context).await;
        if written.map_err(Error::kubernetes("copy the CA for clients"))? {
            return Ok(Ok(name.to_owned()));
        }
    }
    Ok(Err(Reason::NameTaken.with(format!(
        "the cluster's CA is not copied, because ConfigMaps {SHARED_CA_CONFIG_MAP} and {fallback} belong to others: \
         delete one of them"
    ))))
}

/// Writes the copy into the Kubernetes namespaces of `readers`, and returns the first failure. The operator may write only
/// the shared name there.
async fn publish_to_readers(
    object: &ConfigNamespace,
    readers: &BTreeSet<&str>,
    pem: &str,
    context: &Context,
) -> Option<Cause> {
    let mut first_failure = None;
    for namespace in readers {
        let (reason, detail) = match write_copy(namespace, object, SHARED_CA_CONFIG_MAP, pem, context).await {
            Ok(true) => continue,
            Ok(false) => {
                let detail = format!(
                    "its ConfigMap {SHARED_CA_CONFIG_MAP} belongs to others; delete it if no pod needs it, or copy the \
                     one that status.connection names there under another name"
                );
                (Reason::NameTaken, detail)
            }
            Err(kube::Error::Api(status)) => (Reason::WriteDenied, status.message),
            Err(error) => (Reason::WriteDenied, error.to_string()),
        };
        let message = format!("the viewers in Kubernetes namespace {namespace} do not have the CA yet: {detail}");
        first_failure.get_or_insert(reason.with(message));
    }
    first_failure
}

/// The Kubernetes namespace of a `ServiceAccount`, or of the group of all its `ServiceAccount`s.
fn kubernetes_namespace_of(subject: &Principal) -> Option<&str> {
    let namespace = match subject.kind {
        PrincipalKind::ServiceAccount => subject.name.split_once('/')?.0,
        PrincipalKind::Group => subject.name.strip_prefix("system:serviceaccounts:")?,
        PrincipalKind::User | PrincipalKind::ApiKey => return None,
    };
    is_valid_object_name(namespace).then_some(namespace)
}

/// Whether `object` needs a copy in the Kubernetes namespace `namespace`.
fn needs_copy_in(object: &ConfigNamespace, namespace: &str) -> bool {
    let roles = object.spec.roles.iter();
    let viewers = roles.flat_map(|roles| roles.viewer.iter().chain(&roles.secret_reader));
    let mut viewers = viewers.filter_map(|subject| Principal::parse(subject).ok());
    object.metadata.namespace.as_deref() == Some(namespace)
        || viewers.any(|viewer| kubernetes_namespace_of(&viewer) == Some(namespace))
}

/// Returns false if the `ConfigMap` `name` in `namespace` belongs to someone else.
async fn write_copy(
    namespace: &str,
    object: &ConfigNamespace,
    name: &str,
    pem: &str,
    context: &Context,
) -> kube::Result<bool> {
    for _ in 1..MAX_ATTEMPTS {
        match try_write_copy(namespace, object, name, pem, context).await {
            Err(kube::Error::Api(status)) if status.code == 409 => {}
            written => return written,
        }
    }
    try_write_copy(namespace, object, name, pem, context).await
}

async fn try_write_copy(
    namespace: &str,
    object: &ConfigNamespace,
    name: &str,
    pem: &str,
    context: &Context,
) -> kube::Result<bool> {
    let api = context.namespaced_api::<ConfigMap>(namespace);
    let existing = api.get_opt(name).await?;
    let is_in_use = |cluster: &str| {
        let is_user = |other: &ConfigNamespace| cluster_of(other) == cluster && needs_copy_in(other, namespace);
        // Pods may still mount an unused copy, so only an object beside it may take it over.
        object.metadata.namespace.as_deref() != Some(namespace) || context.stores.namespaces.find(is_user).is_some()
    };
    let Some(desired) = plan_copy(object, name, pem, existing.as_ref(), is_in_use) else {
        return Ok(false);
    };
    if existing.is_none() {
        // RBAC can limit an apply to one name, but not a create. Without force, and with a manager of its own, the apply
        // conflicts with whatever another writer has created meanwhile.
        let manager = format!("{FIELD_MANAGER}-{}", object.uid().unwrap_or_default());
        api.patch(name, &PatchParams::apply(&manager), &Patch::Apply(&desired))
            .await?;
    } else if existing.as_ref() != Some(&desired) {
        let params = PostParams {
            field_manager: Some(FIELD_MANAGER.to_owned()),
            ..PostParams::default()
        };
        api.replace(name, &params, &desired).await?;
    }
    Ok(true)
}

fn cluster_of(object: &ConfigNamespace) -> String {
    let ClusterNames { namespace, cluster } = ClusterNames::referred_to_by(object);
    format!("{namespace}/{cluster}")
}

/// Returns the copy as it should be; `None` if `existing` is no copy, or that of another cluster which `is_in_use`.
fn plan_copy(
    object: &ConfigNamespace,
    name: &str,
    pem: &str,
    existing: Option<&ConfigMap>,
    is_in_use: impl Fn(&str) -> bool,
) -> Option<ConfigMap> {
    let cluster = cluster_of(object);
    if let Some(existing) = existing {
        let holder = existing.annotations().get(CA_CLUSTER_ANNOTATION)?;
        if *holder != cluster && is_in_use(holder) {
            return None;
        }
    }
    let mut copy = existing.cloned().unwrap_or_default();
    copy.metadata.name = Some(name.to_owned());
    copy.annotations_mut().insert(CA_CLUSTER_ANNOTATION.to_owned(), cluster);
    copy.data = Some([(CA_ENTRY.to_owned(), pem.to_owned())].into());
    // Earlier releases made the objects its owners.
    if let Some(owners) = &mut copy.metadata.owner_references {
        owners.retain(|owner| owner.kind != ConfigNamespace::kind(&()));
    }
    Some(copy)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(uid: &str, cluster: &str) -> ConfigNamespace {
        let object = json!({"metadata": {"name": uid, "namespace": "team", "uid": uid},
            "spec": {"clusterRef": {"name": cluster, "namespace": "config"}, "path": "/a"}});
        serde_json::from_value(object).expect("a namespace")
    }

    #[test]
    fn copy_is_shared_within_a_cluster_and_not_taken_over_while_in_use() {
        let plan = |uid, cluster, pem, existing: Option<&ConfigMap>| {
            plan_copy(&object(uid, cluster), "ca", pem, existing, |_| true)
        };
        let first = plan("a", "demo", "old", None).expect("the name is free");
        assert_eq!(plan("a", "demo", "old", Some(&first)).as_ref(), Some(&first));
        let second = plan("b", "demo", "new", Some(&first)).expect("it is shared");
        assert_eq!(json!(second.data), json!({"ca.crt": "new"}));
        assert!(plan_copy(&object("c", "other"), "ca", "new", Some(&second), |_| false).is_some());
        assert_eq!(plan("c", "other", "new", Some(&second)), None);
        assert_eq!(plan("a", "demo", "new", Some(&ConfigMap::default())), None);
    }

    #[test]
    fn copy_of_an_earlier_release_loses_its_owners() {
        let owner = object("a", "demo");
        let mut old = plan_copy(&owner, "ca", "pem", None, |_| true).expect("the name is free");
        old.owner_references_mut().extend(owner.owner_ref(&()));
        let new = plan_copy(&owner, "ca", "pem", Some(&old), |_| true).expect("it is the cluster's");
        assert_eq!(json!(new.owner_references()), json!([]));
    }
}
