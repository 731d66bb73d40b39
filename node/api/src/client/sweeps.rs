//! Client methods that erase and re-encrypt stored values.

use confman_core::ids::NamespacePath;
use reqwest::Method;
use serde::de::DeserializeOwned;

use super::transport::{ClientRequest, RequestKind, TimeoutMode, read_json};
use super::{Client, ClientError};
use crate::encryption::{EncryptionKeysView, ReencryptionBody};
use crate::erasure::{ErasureBody, ErasureSearchBody, ErasureSearchView, ErasureView};
use crate::limits;

impl Client {
    /// Finds the places that contain a text, and changes nothing.
    pub async fn search_erasable(&self, body: &ErasureSearchBody) -> Result<ErasureSearchView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/erasures:search".to_owned(), body)?;
        self.scan(request).await
    }

    /// Lists the copies that an erasure would remove, and changes nothing.
    pub async fn plan_erasure(&self, body: &ErasureBody) -> Result<ErasureView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/erasures?dryRun=true".to_owned(), body)?;
        self.scan(request).await
    }

    /// Opens the request for an erasure, which a second admin approves like any other.
    pub async fn request_erasure(&self, body: &ErasureBody) -> Result<ErasureView, ClientError> {
        let request = self.json_request(Method::POST, "/api/v1/erasures".to_owned(), body)?;
        self.send_write(&request).await
    }

    /// Counts the values of the subtree `namespace` by encryption key. The node reads its whole history for that.
    pub async fn list_encryption_keys(&self, namespace: &NamespacePath) -> Result<EncryptionKeysView, ClientError> {
        let path = format!("/api/v1/admin/encryption-keys?consistency=linearizable&namespace={namespace}");
        self.scan(self.read_request(path)).await
    }

    async fn scan<T: DeserializeOwned>(&self, mut request: ClientRequest) -> Result<T, ClientError> {
        request.kind = RequestKind::Read;
        request.timeout_mode = TimeoutMode::LongPoll(limits::SCAN_TIMEOUT.duration());
        read_json(self.transport.send(&request).await?, RequestKind::Read).await
    }

    /// Starts re-encrypting the subtree `namespace`, and returns at once.
    pub async fn reencrypt(&self, namespace: &NamespacePath) -> Result<ReencryptionBody, ClientError> {
        let body = ReencryptionBody {
            namespace: namespace.clone(),
        };
        let path = "/api/v1/admin/encryption-keys:reencrypt".to_owned();
        self.send_write(&self.json_request(Method::POST, path, &body)?).await
    }
}
