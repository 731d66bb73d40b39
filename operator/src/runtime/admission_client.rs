//! The operator's client for admission's `/sign` endpoint. Like the API server, it takes the address and CA from the
//! webhook configuration.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use http::StatusCode;
use k8s_openapi::api::admissionregistration::v1::{MutatingWebhookConfiguration, WebhookClientConfig};
use kube::{Api, Client};
use parking_lot::Mutex;
use reqwest::Url;
use rustls::{ClientConfig, RootCertStore};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;

use super::guards::WEBHOOK_CONFIGURATION;
use crate::node_client::command_result::CommandResult;
use crate::signing_api::{PATH, SignRequest, SignResponse};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout of one signing request. Longer than the eight seconds after which admission gives up on the API server.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Requests signatures from admission, caching the endpoint until a request fails. Cheap to clone.
#[derive(Clone)]
pub struct AdmissionClient {
    kubernetes: Client,
    endpoint: Arc<Mutex<Option<Endpoint>>>,
}

#[derive(Clone)]
struct Endpoint {
    http: reqwest::Client,
    url: Url,
}

impl AdmissionClient {
    pub fn new(kubernetes: Client) -> Self {
        Self {
            kubernetes,
            endpoint: Arc::default(),
        }
    }

    /// Requests admission's signature for a stored stamp. A rejection is final for that stamp; an error may be retried.
    pub async fn sign(&self, request: &SignRequest) -> anyhow::Result<CommandResult<SignResponse>> {
        let cached = self.endpoint.lock().clone();
        if let Some(endpoint) = cached {
            if let Ok(result) = endpoint.sign(request).await {
                return Ok(result);
            }
            // The replica may be gone or its certificate renewed, so rediscover the endpoint.
            *self.endpoint.lock() = None;
        }
        let endpoint = self.discover_endpoint().await?;
        let result = endpoint.sign(request).await?;
        *self.endpoint.lock() = Some(endpoint);
        Ok(result)
    }

    async fn discover_endpoint(&self) -> anyhow::Result<Endpoint> {
        let api = Api::<MutatingWebhookConfiguration>::all(self.kubernetes.clone());
        let found = api
            .get(WEBHOOK_CONFIGURATION)
            .await
            .context("read the webhook configuration")?;
        let first = found.webhooks.into_iter().flatten().next();
        Endpoint::from_client_config(&first.context("the webhook configuration is empty")?.client_config)
    }
}

impl Endpoint {
    fn from_client_config(config: &WebhookClientConfig) -> anyhow::Result<Self> {
        let bundle = config.ca_bundle.as_ref();
        let bundle = bundle.context("admission has not written its CA into the webhook configuration yet")?;
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(&bundle.0) {
            roots.add(certificate?)?;
        }
        let tls = ClientConfig::builder_with_provider(Arc::new(confman_api::client::crypto_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let http = reqwest::Client::builder()
            .tls_backend_preconfigured(tls)
            .no_proxy()
            .redirect(reqwest::redirect::Policy::none())
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(REQUEST_TIMEOUT)
            .build()?;
        Ok(Self {
            http,
            url: signing_url(config)?,
        })
    }

    async fn sign(&self, request: &SignRequest) -> anyhow::Result<CommandResult<SignResponse>> {
        let response = self.http.post(self.url.clone()).json(request).send().await?;
        let status = response.status();
        if status.is_success() {
            return Ok(CommandResult::Accepted(response.json().await?));
        }
        let message = response.text().await?;
        anyhow::ensure!(status == StatusCode::UNPROCESSABLE_ENTITY, "{status}: {message}");
        Ok(CommandResult::Refused("InvalidStamp".to_owned(), message))
    }
}

fn signing_url(config: &WebhookClientConfig) -> anyhow::Result<Url> {
    let service_url = config.service.as_ref().map(|service| {
        let port = service.port.unwrap_or(443);
        format!("https://{}.{}.svc:{port}", service.name, service.namespace)
    });
    let webhook = service_url.or_else(|| config.url.clone());
    Ok(Url::parse(&webhook.context("the webhook has no address")?)?.join(PATH)?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn signing_url_uses_service_name_from_certificate() {
        let service = json!({"service": {"name": "confman-admission", "namespace": "tools", "path": "/review"}});
        let found = signing_url(&serde_json::from_value(service).expect("a client config")).expect("a URL");
        assert_eq!(found.as_str(), "https://confman-admission.tools.svc/sign");
    }
}
