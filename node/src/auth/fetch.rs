//! Fetches issuers' discovery documents and public keys over HTTPS, with time and size limits and no redirects. The
//! forge client shares the TLS, proxy and size handling.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use confman_core::causes::with_causes;
use http::StatusCode;
use http::header::ACCEPT;
use reqwest::redirect::Policy;
use reqwest::{Client, NoProxy, Proxy, Response, Url};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, RootCertStore};

use crate::egress::{EgressProxy, NODE_USER_AGENT};

/// Timeout for a whole request, from the DNS lookup to the last byte.
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_DOCUMENT_BYTES: usize = 256 * 1024;

#[derive(Debug, thiserror::Error)]
pub(crate) enum FetchError {
    /// The URL is invalid or does not use https.
    #[error("{0} is not an https URL")]
    Url(String),
    /// TLS cannot be set up with the configured CA.
    #[error("the CA cannot be used: {0}")]
    Ca(String),
    /// DNS, connection, TLS or HTTP failure.
    #[error("{url} cannot be reached: {reason}")]
    Unreachable { url: String, reason: String },
    #[error("{url} answered {status}")]
    Status { url: String, status: StatusCode },
    #[error("{url} did not answer within {} s", FETCH_TIMEOUT.as_secs())]
    Timeout { url: String },
    /// The body is too large or not the expected document.
    #[error("{url} answered something else: {reason}")]
    InvalidResponse { url: String, reason: String },
}

/// Builds a TLS configuration that trusts only `ca_pem`, or the system roots if it is `None`.
pub(crate) fn tls_config(ca_pem: Option<&str>) -> Result<ClientConfig, FetchError> {
    let mut roots = RootCertStore::empty();
    let failed = |error: &dyn std::fmt::Display| FetchError::Ca(error.to_string());
    match ca_pem {
        Some(pem) => {
            for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
                let certificate = certificate.map_err(|error| failed(&error))?;
                roots.add(certificate).map_err(|error| failed(&error))?;
            }
        }
        None => {
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        }
    }
    let provider = Arc::new(confman_api::client::crypto_provider());
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|error| failed(&error))?;
    Ok(builder.with_root_certificates(roots).with_no_client_auth())
}

/// Fetches `url` and returns its body.
pub(super) async fn get(url: &str, tls: &ClientConfig, proxy: Option<&EgressProxy>) -> Result<String, FetchError> {
    let parsed = Url::parse(url).ok().filter(|parsed| parsed.scheme() == "https");
    let parsed = parsed.ok_or_else(|| FetchError::Url(url.to_owned()))?;
    let to_fetch_error = |error: reqwest::Error| {
        let url = url.to_owned();
        if error.is_timeout() {
            return FetchError::Timeout { url };
        }
        let reason = with_causes(&error.without_url());
        FetchError::Unreachable { url, reason }
    };
    let invalid_response = |reason: &str| FetchError::InvalidResponse {
        url: url.to_owned(),
        reason: reason.to_owned(),
    };
    let client = build_client(&parsed, tls, proxy, FETCH_TIMEOUT).map_err(to_fetch_error)?;
    let response = client.get(parsed).header(ACCEPT, "application/json").send().await;
    let response = response.map_err(to_fetch_error)?;
    if response.status() != StatusCode::OK {
        let (url, status) = (url.to_owned(), response.status());
        return Err(FetchError::Status { url, status });
    }
    let body = read_body(response, MAX_DOCUMENT_BYTES).await.map_err(to_fetch_error)?;
    let body = body.ok_or_else(|| invalid_response("length limit exceeded"))?;
    String::from_utf8(body).map_err(|_| invalid_response("it is no text"))
}

/// Builds a client for the host of `url`. If `proxy` is `None`, the `HTTPS_PROXY` and `NO_PROXY` variables apply, except
/// to loopback addresses.
pub(crate) fn build_client(
    url: &Url,
    tls: &ClientConfig,
    proxy: Option<&EgressProxy>,
    timeout: Duration,
) -> reqwest::Result<Client> {
    let mut client = Client::builder()
        .tls_backend_preconfigured(tls.clone())
        .https_only(true)
        .http1_only()
        .user_agent(NODE_USER_AGENT)
        .redirect(Policy::none())
        .timeout(timeout);
    if let Some(proxy) = proxy {
        client = client.proxy(Proxy::all(proxy.url())?.no_proxy(NoProxy::from_string(proxy.no_proxy())));
    } else if url.host_str().is_some_and(is_loopback) {
        client = client.no_proxy();
    }
    client.build()
}

/// Returns `None` as soon as the body exceeds `limit` bytes.
pub(crate) async fn read_body(mut response: Response, limit: usize) -> reqwest::Result<Option<Vec<u8>>> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        if body.len() + chunk.len() > limit {
            return Ok(None);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Some(body))
}

fn is_loopback(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    host == "localhost" || address.is_ok_and(|address| address.is_loopback())
}

#[cfg(test)]
mod tests {
    use confman_oidc_testing::{Behavior, Server};

    use super::*;

    #[tokio::test]
    async fn redirects_large_documents_and_plain_http_are_rejected() {
        let server = Server::start(&[]).await;
        let tls = tls_config(Some(&server.ca_pem)).expect("a CA");
        let url = format!("{}/keys", server.url());
        assert_eq!(get(&url, &tls, None).await.expect("the keys"), r#"{"keys":[]}"#);
        assert!(server.last_request().contains("user-agent: confman-node/"));
        let plain = get(&url.replace("https", "http"), &tls, None).await;
        assert!(matches!(plain, Err(FetchError::Url(_))), "{plain:?}");
        server.set_behavior(Behavior::OversizedBody);
        let oversized = get(&url, &tls, None).await;
        assert!(matches!(oversized, Err(FetchError::InvalidResponse { .. })));
        server.set_behavior(Behavior::Redirecting);
        let moved = get(&url, &tls, None).await;
        let is_found = matches!(moved, Err(FetchError::Status { status, .. }) if status == StatusCode::FOUND);
        assert!(is_found, "{moved:?}");
    }
}
