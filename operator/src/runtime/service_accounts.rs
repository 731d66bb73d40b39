//! Who issues the tokens of `ServiceAccount`s here, as the API server says it. Nodes have no credential to ask with, so the operator
//! writes it down for them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use kube::Client;
use serde::Deserialize;
use tokio::sync::Mutex;

pub use crate::compat::in_runtime_service_accounts::*;
use crate::error::with_causes;

/// EKS rotates its keys weekly, and tokens of a new key may fail until nodes have it. A cluster that is made or an operator that starts waits for the first answer only.
const REFRESH_INTERVAL: Duration = Duration::from_secs(30);

/// An issuer and its public keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenIssuer {
    /// `iss` of its tokens.
    pub issuer: String,
    /// Its keys, as a JWKS.
    pub jwks: String,
}

impl TokenIssuer {
    /// Whether Amazon EKS hosts it.
    pub(crate) fn is_eks(&self) -> bool {
        let host = self.issuer.strip_prefix("https://").unwrap_or_default();
        host.starts_with("oidc.eks.") || host.starts_with("oidc-eks.")
    }
}

/// The issuer that the API server named last. Cheap to clone.
#[derive(Clone, Default)]
pub struct TokenIssuerCache {
    state: Arc<Mutex<CacheState>>,
}

#[derive(Default)]
struct CacheState {
    fetched_at: Option<Instant>,
    issuer: Option<TokenIssuer>,
    has_warned: bool,
}

impl TokenIssuerCache {
    /// The issuer; none while the API server has never named one, which is no reason for a cluster to wait.
    pub async fn get(&self, client: &Client) -> Option<TokenIssuer> {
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
