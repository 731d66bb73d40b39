//! What the cluster's state says about authentication, and the folder with the issuer of service accounts, as the authenticator asks
//! for it.

use std::sync::Arc;

use arc_swap::ArcSwap;
use confman_core::causes::with_causes;
use confman_core::cluster::{ClusterRecord, StampKey};
use confman_store::StateReader;

use confman_core::api_key::ApiKeyRecord;
use confman_core::digest::Digest;
use confman_core::identity::{Identity, Issuer};
use confman_core::ids::ClusterId;
use confman_core::state::StateView as _;

use super::service_accounts::{ServiceAccountIssuer, add_mounted_issuer};
pub use crate::compat::auth_source::*;

/// Looked at for every request, so an answer comes from memory, or from a look-up or two on this machine.
pub trait AuthSource: Send + Sync {
    /// What is in force now; the same allocation as long as nothing changed.
    fn identity(&self) -> Arc<Identity>;
    /// The key with this hash, also when it is expired or revoked.
    fn api_key(&self, hash: &Digest) -> Option<Arc<ApiKeyRecord>>;
    /// The issuer that may be asked about keys beyond its inline ones. Never one of the cluster's identity: admins pinned those keys.
    fn discoverable_issuer(&self) -> Option<Arc<Issuer>> {
        None
    }
    /// The cluster's id; none before bootstrap.
    fn cluster_id(&self) -> Option<ClusterId> {
        None
    }
    /// The stamp key with this id, also when it has expired.
    fn stamp_key(&self, _key_id: &str) -> Option<StampKey> {
        None
    }
}

/// The state as this node has applied it.
pub struct StateAuthSource {
    state: StateReader,
    service_accounts: ServiceAccountIssuer,
    cached: ArcSwap<CachedIdentity>,
}

/// The identity of a cluster record with the mounted issuer, in an allocation of its own.
#[derive(Default)]
struct CachedIdentity {
    /// Kept, so that no other record gets its address.
    cluster: Option<Arc<ClusterRecord>>,
    /// Likewise.
    mounted: Option<Arc<Issuer>>,
    identity: Arc<Identity>,
}

impl StateAuthSource {
    /// Of what `state` reads and `service_accounts` names.
    pub fn new(state: StateReader, service_accounts: ServiceAccountIssuer) -> Self {
        Self {
            state,
            service_accounts,
            cached: ArcSwap::default(),
        }
    }
}

impl AuthSource for StateAuthSource {
    fn identity(&self) -> Arc<Identity> {
        let (cluster, mounted) = (self.state.cluster(), self.service_accounts.issuer());
        let cached = self.cached.load();
        if is_same_allocation(cluster.as_ref(), cached.cluster.as_ref())
            && is_same_allocation(mounted.as_ref(), cached.mounted.as_ref())
        {
            return Arc::clone(&cached.identity);
        }
        let merged = cluster.as_ref().map(|cluster| cluster.identity.clone());
        let merged = add_mounted_issuer(merged.unwrap_or_default(), mounted.as_deref());
        // A snapshot may bring the same one in another place.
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
        match self.state.api_key_by_hash(*hash) {
            Ok(found) => found,
            Err(error) => {
                tracing::error!(
                    error = with_causes(&error),
                    "an API key cannot be read; authentication is refused"
                );
                None
            }
        }
    }

    fn cluster_id(&self) -> Option<ClusterId> {
        self.state.cluster().map(|cluster| cluster.cluster_id.clone())
    }

    fn stamp_key(&self, key_id: &str) -> Option<StampKey> {
        self.state.read(|view| view.stamp_key(key_id)).unwrap_or_else(|error| {
            tracing::error!(
                error = with_causes(&error),
                "a stamp key cannot be read; the login is refused"
            );
            None
        })
    }
}

fn is_same_allocation<T>(one: Option<&Arc<T>>, other: Option<&Arc<T>>) -> bool {
    one.map(Arc::as_ptr) == other.map(Arc::as_ptr)
}

/// A directory that never changes.
#[cfg(test)]
#[derive(Clone, Default)]
pub struct FixedAuthSource {
    identity: Arc<Identity>,
    keys: Vec<Arc<ApiKeyRecord>>,
}

#[cfg(test)]
impl FixedAuthSource {
    /// Of these settings and keys.
    pub fn new(identity: Identity, keys: impl IntoIterator<Item = ApiKeyRecord>) -> Self {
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
