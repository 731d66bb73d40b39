//! Credentials for the nodes other than the [Kubernetes login](crate::client::login): an explicit API key or token, the
//! kubeconfig's token, or anonymous access.

use std::sync::Once;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_api::client::Credential;
use confman_crds::ConfmanCluster;
use http::header::AUTHORIZATION;
use http::{HeaderValue, Request, Response};
use kube::Config;
use kube::client::{Body, ConfigExt as _};
use serde::Deserialize;
use tower::{BoxError, Layer as _, ServiceExt as _};

use crate::client::connection::{Connection, Options};
use crate::output::print_notice;

/// Returns the credential from `--api-key` or `--token`. It takes precedence over the Kubernetes login.
pub(crate) fn from_options(options: &Options) -> Option<Credential> {
    let key = options.api_key.clone().map(Credential::ApiKey);
    key.or_else(|| options.token.clone().map(Credential::Token))
}

/// Warns, once for all connections, that `--as` does not apply to an explicit credential.
pub(super) fn warn_if_impersonating(options: &Options) {
    static WARNING: Once = Once::new();
    if options.impersonate.is_some() {
        WARNING.call_once(|| {
            print_notice("warning: --as applies only to Kubernetes; the nodes see the owner of your token or API key");
        });
    }
}

/// Returns an alternative to the Kubernetes login that the cluster accepts: the kubeconfig's own token, or anonymous
/// access.
pub(crate) async fn find_fallback(connection: &Connection, cluster: &ConfmanCluster) -> Option<Credential> {
    let identity = cluster.spec.identity.as_ref()?;
    // Never send the caller's own token while impersonating another user.
    if !identity.issuers.is_empty()
        && connection.config.auth_info.impersonate.is_none()
        && let Some(token) = kubeconfig_token(&connection.config).await
        && accepts_token(cluster, &token)
    {
        return Some(Credential::Token(token));
    }
    identity.anonymous_reads.then_some(Credential::Anonymous)
}

/// Returns the bearer token that kube would send: from the kubeconfig, a token file or an exec plugin.
async fn kubeconfig_token(config: &Config) -> Option<String> {
    let layer = config.auth_layer().ok()??;
    let echo_header = tower::service_fn(|request: Request<Body>| {
        let header = request.headers().get(AUTHORIZATION).cloned();
        std::future::ready(Ok::<Response<Option<HeaderValue>>, BoxError>(Response::new(header)))
    });
    let response = layer.layer(echo_header).oneshot(Request::new(Body::empty())).await;
    let header = response.ok()?.into_body()?;
    header.to_str().ok()?.strip_prefix("Bearer ").map(str::to_owned)
}

#[derive(Deserialize)]
struct Claims {
    iss: String,
    aud: Audiences,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Audiences {
    One(String),
    Many(Vec<String>),
}

/// Returns whether the cluster's spec lists the token's issuer and audience. An API server token gives its holder the
/// user's full Kubernetes access, so it is sent to the nodes only if it is meant for them too.
fn accepts_token(cluster: &ConfmanCluster, token: &str) -> bool {
    let claims = token
        .split('.')
        .nth(1)
        .and_then(|part| URL_SAFE_NO_PAD.decode(part).ok());
    let Some(Claims { iss, aud }) = claims.and_then(|claims| serde_json::from_slice(&claims).ok()) else {
        return false;
    };
    let audiences = match aud {
        Audiences::One(audience) => vec![audience],
        Audiences::Many(audiences) => audiences,
    };
    let issuers = cluster.spec.identity.iter().flat_map(|identity| &identity.issuers);
    let mut issuers = issuers.filter(|issuer| issuer.url == iss);
    issuers.any(|issuer| issuer.audiences.iter().any(|audience| audiences.contains(audience)))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn token(claims: &Value) -> String {
        format!("e30.{}.c2ln", URL_SAFE_NO_PAD.encode(claims.to_string()))
    }

    fn cluster() -> ConfmanCluster {
        let identity =
            json!({"issuers": [{"realm": "corp", "url": "https://login.example.com", "audiences": ["kubernetes"]}]});
        let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "metadata": {"name": "demo"},
            "spec": {"image": "node", "rootAdmins": ["user:ada"], "identity": identity}});
        serde_json::from_value(cluster).expect("a cluster")
    }

    #[test]
    fn token_requires_listed_issuer_and_audience() {
        let accepted = |iss: &str, aud: Value| accepts_token(&cluster(), &token(&json!({"iss": iss, "aud": aud})));
        assert!(accepted("https://login.example.com", json!("kubernetes")));
        assert!(accepted("https://login.example.com", json!(["other", "kubernetes"])));
        assert!(!accepted("https://login.example.com", json!("other")));
        assert!(!accepted("https://kubernetes.default.svc", json!("kubernetes")));
        assert!(!accepts_token(&cluster(), "opaque"));
    }

    #[tokio::test]
    async fn kubeconfig_token_matches_api_server_token() {
        let mut config = Config::new("https://127.0.0.1:1".parse().expect("a URL"));
        assert_eq!(kubeconfig_token(&config).await, None);
        config.auth_info.token = Some("a.b.c".to_owned().into());
        assert_eq!(kubeconfig_token(&config).await.as_deref(), Some("a.b.c"));
    }
}
