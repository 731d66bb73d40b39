//! Client methods for API keys, authentication settings, `whoami`, health probes and the `OpenAPI` document.

use confman_core::identity::Identity;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Method, StatusCode};

use super::transport::{JSON_MEDIA_TYPE, RequestKind, read_json, read_text};
use super::{Client, ClientError, GovernedResult};
use crate::api_keys::{ApiKeyView, IssueKeyBody, KeyIssuedView};
use crate::listing::{Page, Paging};
use crate::whoami::{HealthView, WhoamiView};

impl Client {
    /// Returns the caller's identity and roles.
    pub async fn whoami(&self) -> Result<WhoamiView, ClientError> {
        self.get("/api/v1/whoami".to_owned()).await
    }

    /// Issues an API key. Only this response contains the secret key.
    pub async fn issue_key(&self, body: &IssueKeyBody) -> Result<KeyIssuedView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/keys".to_owned(), body)?;
        self.send_write(&request).await
    }

    /// Lists one page of the API keys that the caller administers.
    pub async fn list_api_keys(&self, paging: &Paging) -> Result<Page<ApiKeyView>, ClientError> {
        self.get(self.read_query().with_paging(paging).into_path("/api/v1/keys"))
            .await
    }

    /// Revokes an API key.
    pub async fn revoke_key(&self, name: &str) -> Result<(), ClientError> {
        let request = self.write_request(Method::DELETE, format!("/api/v1/keys/{name}"));
        self.transport.send(&request).await.map(drop)
    }

    /// Reads the cluster's authentication settings.
    pub async fn get_identity(&self) -> Result<Identity, ClientError> {
        self.get(self.read_query().into_path("/api/v1/admin/identity")).await
    }

    /// Changes the authentication settings, or submits the change for approval.
    pub async fn set_identity(&self, identity: &Identity) -> Result<GovernedResult<Identity>, ClientError> {
        let request = self
            .replacement("/api/v1/admin/identity".to_owned(), "", identity)
            .await?;
        self.send_governed(&request).await
    }

    /// Queries the liveness probe of the responding node.
    pub async fn check_liveness(&self) -> Result<HealthView, ClientError> {
        self.get("/health".to_owned()).await
    }

    /// Queries the readiness probe of the responding node. With `quorum`, a quorum must also confirm the leader.
    pub async fn check_readiness(&self, quorum: bool) -> Result<HealthView, ClientError> {
        let level = if quorum { "linearizable" } else { "local" };
        let mut request = self.read_request(format!("/health/ready?level={level}"));
        // A 503 with plain JSON is the probe's "not ready" result. Real problems have a different media type.
        request.is_expected_error = |response| {
            let media_type = response.headers().get(CONTENT_TYPE);
            response.status() == StatusCode::SERVICE_UNAVAILABLE
                && media_type.is_some_and(|kind| kind.as_bytes() == JSON_MEDIA_TYPE.as_bytes())
        };
        read_json(self.transport.send(&request).await?, RequestKind::Read).await
    }

    /// Fetches the `OpenAPI` 3.1 document as text.
    pub async fn get_openapi_document(&self) -> Result<String, ClientError> {
        let request = self.read_request("/api/v1/openapi.json".to_owned());
        read_text(self.transport.send(&request).await?, RequestKind::Read).await
    }
}
