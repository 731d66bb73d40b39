//! The data that the authenticator reads: identity settings, API keys, stamp keys and requests from the replicated state,
//! plus the mounted `ServiceAccount` issuer.

use std::sync::Arc;

use arc_swap::ArcSwap;
use confman_core::causes::with_causes;
use confman_core::cluster::{ClusterRecord, StampKey};
use confman_store::StateReader;

use confman_core::api_key::ApiKeyRecord;
use confman_core::digest::Digest;
use confman_core::identity::{Identity, Issuer};
use confman_core::ids::{ClusterId, NamespacePath, RequestId};
use confman_core::login;
use confman_core::snapshot::lineage;
use confman_core::state::StateView as _;

use super::service_accounts::{Mounted, ServiceAccountIssuer};

/// The authenticator's source of settings and keys. It is queried on every request, so implementations must use only
/// memory or a few local reads.
pub trait AuthSource: Send + Sync {
    /// Returns the current identity settings. The `Arc` stays pointer-equal until they change.
    fn identity(&self) -> Arc<Identity>;
    /// Returns the replicated API key with this hash, even if it has expired or was revoked.
    fn api_key(&self, hash: &Digest) -> Option<Arc<ApiKeyRecord>>;
    /// Returns the issuer whose inline keys may be extended by OIDC discovery, if any. This must not be an issuer from
    /// the cluster's identity settings, because admins have pinned its keys.
    fn discoverable_issuer(&self) -> Option<Arc<Issuer>> {
        None
    }
    /// Returns the cluster's ID, or `None` before bootstrap.
    fn cluster_id(&self) -> Option<ClusterId> {
        None
    }
    /// Returns the stamp key with this ID, even if it has expired.
    fn stamp_key(&self, _key_id: &str) -> Option<StampKey> {
        None
    }
    /// Returns whether this request exists, and has no Kubernetes object that could take a review of it.
    fn is_request_without_object(&self, _id: &RequestId) -> bool {
        false
    }
    /// Returns whether a login may submit a request in `namespace` without a Kubernetes object.
    fn takes_requests_from_logins(&self, _namespace: &NamespacePath) -> bool {
        false
    }
}

/// The `AuthSource` of a running node: its replicated state and the mounted `ServiceAccount` issuer.
pub(crate) struct StateAuthSource {
    state: StateReader,
    service_accounts: ServiceAccountIssuer,
    cached: ArcSwap<CachedIdentity>,
}

/// Identity settings merged from the cluster record and the mounted issuer. They are reused while both inputs are the
/// same `Arc`s, compared by pointer.
#[derive(Default)]
struct CachedIdentity {
    /// The cluster record that was merged. Holding it keeps its address from being reused, which would fool the pointer
    /// comparison.
    cluster: Option<Arc<ClusterRecord>>,
    /// The mounted issuer that was merged, held to keep its address from being reused.
    mounted: Option<Arc<Mounted>>,
    identity: Arc<Identity>,
}

impl StateAuthSource {
    pub(crate) fn new(state: StateReader, service_accounts: ServiceAccountIssuer) -> Self {
        Self {
            state,
            service_accounts,
            cached: ArcSwap::default(),
        }
    }
}

impl AuthSource for StateAuthSource {
    fn identity(&self) -> Arc<Identity> {
        let (cluster, mounted) = (self.state.cluster(), self.service_accounts.mounted());
        let cached = self.cached.load();
        if is_same_allocation(cluster.as_ref(), cached.cluster.as_ref())
            && is_same_allocation(mounted.as_ref(), cached.mounted.as_ref())
        {
            return Arc::clone(&cached.identity);
        }
        let approved = cluster.as_ref().map_or_default(|cluster| cluster.identity.clone());
        let merged = match &mounted {
            Some(mounted) => mounted.add_to(approved),
            None => approved,
        };
        // Installing a snapshot may reallocate equal settings; keep the old `Arc` in that case.
        let identity = if merged == *cached.identity {
            Arc::clone(&cached.identity)
        } else {
            Arc::new(merged)
        };
        self.cached.store(Arc::new(CachedIdentity {
            cluster,
            mounted,
            identity: Arc::clone(&identity),
        }));
        identity
    }

    fn discoverable_issuer(&self) -> Option<Arc<Issuer>> {
        self.service_accounts.discoverable_issuer()
    }

    fn api_key(&self, hash: &Digest) -> Option<Arc<ApiKeyRecord>> {
        self.state.api_key_by_hash(*hash).unwrap_or_else(|error| {
            let error = with_causes(&error);
            tracing::error!(error, "an API key cannot be read; authentication is refused");
            None
        })
    }

    fn cluster_id(&self) -> Option<ClusterId> {
        self.state.cluster().map(|cluster| cluster.cluster_id.clone())
    }

    fn stamp_key(&self, key_id: &str) -> Option<StampKey> {
        self.state.read(|view| view.stamp_key(key_id)).unwrap_or_else(|error| {
            let error = with_causes(&error);
            tracing::error!(error, "a stamp key cannot be read; the login is refused");
            None
        })
    }

    fn is_request_without_object(&self, id: &RequestId) -> bool {
        let request = self.state.get_request(id).unwrap_or_else(|error| {
            let error = with_causes(&error);
            tracing::error!(error, "a request cannot be read; the review is refused");
            None
        });
        request.is_some_and(|request| request.review_stamp_binding().is_none())
    }

    fn takes_requests_from_logins(&self, namespace: &NamespacePath) -> bool {
        login::allows_submission(&lineage(&self.state.namespaces(), namespace))
    }
}

fn is_same_allocation<T>(one: Option<&Arc<T>>, other: Option<&Arc<T>>) -> bool {
    one.map(Arc::as_ptr) == other.map(Arc::as_ptr)
}

#[cfg(test)]
#[derive(Clone, Default)]
pub(crate) struct FixedAuthSource {
    identity: Arc<Identity>,
    keys: Vec<Arc<ApiKeyRecord>>,
}

#[cfg(test)]
impl FixedAuthSource {
    pub(crate) fn new(identity: Identity, keys: impl IntoIterator<Item = ApiKeyRecord>) -> Self {
        Self {
            identity: Arc::new(identity),
            keys: keys.into_iter().map(Arc::new).collect(),
        }
    }
}

#[cfg(test)]
impl AuthSource for FixedAuthSource {
    fn identity(&self) -> Arc<Identity> {
        Arc::clone(&self.identity)
    }

    fn api_key(&self, hash: &Digest) -> Option<Arc<ApiKeyRecord>> {
        self.keys.iter().find(|key| key.hash == *hash).cloned()
    }
}
