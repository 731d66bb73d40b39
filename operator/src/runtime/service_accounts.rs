//! Discovers the issuer and keys of `ServiceAccount` tokens from the API server. Nodes have no Kubernetes credentials,
//! so the cluster controller passes the result to them in a `ConfigMap`.

use std::sync::Arc;
use std::time::{Duration, Instant};

use kube::Client;
use serde::Deserialize;
use tokio::sync::Mutex;

use crate::error::with_causes;

/// How long the discovered issuer is cached. Short, because EKS rotates its keys weekly and tokens signed by a new key
/// may fail until the nodes have that key. A new cluster or a starting operator waits only for the first response.
const REFRESH_INTERVAL: Duration = Duration::from_secs(30);

/// An OIDC issuer of `ServiceAccount` tokens, with its public keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TokenIssuer {
    /// The `iss` claim of the tokens.
    pub issuer: String,
    pub jwks: String,
}

impl TokenIssuer {
    /// Whether the issuer is hosted by Amazon EKS.
    pub(crate) fn is_eks(&self) -> bool {
        let host = self.issuer.strip_prefix("https://").unwrap_or_default();
        host.starts_with("oidc.eks.") || host.starts_with("oidc-eks.")
    }
}

/// Caches the issuer that the API server last reported. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct TokenIssuerCache {
    state: Arc<Mutex<CacheState>>,
}

#[derive(Default)]
struct CacheState {
    fetched_at: Option<Instant>,
    issuer: Option<TokenIssuer>,
    has_warned: bool,
}

impl TokenIssuerCache {
    /// Returns the issuer, refreshing it when stale. Returns `None` rather than an error if discovery has never
    /// succeeded, so that a cluster can still be reconciled.
    pub(crate) async fn get(&self, client: &Client) -> Option<TokenIssuer> {
        let mut state = self.state.lock().await;
        if state.fetched_at.is_some_and(|at| at.elapsed() < REFRESH_INTERVAL) {
            return state.issuer.clone();
        }
        match discover_issuer(client).await {
            Ok(issuer) => {
                state.issuer = Some(issuer);
                state.has_warned = false;
            }
            Err(error) => {
                if !state.has_warned {
                    let error = with_causes(&error);
                    tracing::warn!(
                        error,
                        "the API server does not name the issuer of ServiceAccount tokens; nodes trust the one they know"
                    );
                }
                state.has_warned = true;
            }
        }
        state.fetched_at = Some(Instant::now());
        state.issuer.clone()
    }
}

#[derive(Deserialize)]
struct Discovery {
    issuer: String,
}

async fn discover_issuer(client: &Client) -> kube::Result<TokenIssuer> {
    let get = |path| {
        http::Request::get(path)
            .body(Vec::new())
            .map_err(kube::Error::HttpError)
    };
    let discovery: Discovery = client.request(get("/.well-known/openid-configuration")?).await?;
    Ok(TokenIssuer {
        issuer: discovery.issuer,
        jwks: client.request_text(get("/openid/v1/jwks")?).await?,
    })
}
