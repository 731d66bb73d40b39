//! Client methods for direct writes, key metadata, drafts and rollbacks.

use confman_core::entry::EntryMeta;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::proposal::Precondition;
use reqwest::{Method, StatusCode};
use serde_json::value::RawValue;

use super::transport::{ClientRequest, JSON_MEDIA_TYPE, RequestKind, read_json};
use super::{Client, ClientError, GovernedResult};
use crate::config::{MetaPatch, WrittenView};
use crate::draft::DraftWrittenView;
use crate::publish_request::{PublishRequestView, RollbackBody};
use crate::target::{META_SUFFIX, key_path, suffixed_path};

/// A value to write, which determines the request's media type.
#[derive(Clone, Debug)]
pub enum NewValue {
    /// Any JSON, sent verbatim.
    Json(Box<RawValue>),
    /// A UTF-8 string.
    Text(String),
    /// Arbitrary bytes.
    Binary(Vec<u8>),
    /// A reference to an external secret, such as `vault://payments/stripe#key`.
    SecretRef(String),
}

/// The result of a rollback.
#[derive(Clone, Debug)]
pub enum RollbackResult {
    /// The old value is live again.
    Live(WrittenView),
    /// The rollback awaits approval as this publish request.
    Pending(Box<PublishRequestView>),
}

impl Client {
    /// Writes a key directly. Fails if its namespace requires approval.
    pub async fn write_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: NewValue,
        expected: Precondition,
    ) -> Result<WrittenView, ClientError> {
        let request = self.put_value_request("config", namespace, key, value);
        self.send_write(&request.with_precondition(expected)).await
    }

    /// Deletes a key directly. Fails if its namespace requires approval.
    pub async fn delete_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        expected: Precondition,
    ) -> Result<WrittenView, ClientError> {
        let request = self.write_request(Method::DELETE, format!("/api/v1/config{}", key_path(namespace, key)));
        self.send_write(&request.with_precondition(expected)).await
    }

    /// Updates a key's metadata. Clearing `final` or a pin awaits approval.
    pub async fn update_metadata(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        changes: &MetaPatch,
    ) -> Result<GovernedResult<EntryMeta>, ClientError> {
        let path = format!("/api/v1/config{}", suffixed_path(namespace, key, META_SUFFIX));
        let request = self.json_request(Method::PATCH, path, changes)?;
        self.send_governed(&request).await
    }

    /// Writes the draft of a key.
    pub async fn write_draft(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: NewValue,
        expected: Precondition,
    ) -> Result<DraftWrittenView, ClientError> {
        let request = self.put_value_request("drafts", namespace, key, value);
        self.send_write(&request.with_precondition(expected)).await
    }

    /// Deletes the draft of a key.
    pub async fn delete_draft(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        expected: Precondition,
    ) -> Result<(), ClientError> {
        let request = self.write_request(Method::DELETE, format!("/api/v1/drafts{}", key_path(namespace, key)));
        self.transport
            .send(&request.with_precondition(expected))
            .await
            .map(drop)
    }

    /// Rolls a key back to an earlier version: immediately, or through a publish request if the namespace requires it.
    pub async fn roll_back(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        body: &RollbackBody,
    ) -> Result<RollbackResult, ClientError> {
        let path = format!("/api/v1/rollback{}", key_path(namespace, key));
        let rollback = self.json_request(Method::POST, path, body)?;
        let response = self.transport.send(&rollback).await?;
        if response.status() == StatusCode::ACCEPTED {
            let request = read_json(response, RequestKind::Write).await?;
            return Ok(RollbackResult::Pending(Box::new(request)));
        }
        read_json(response, RequestKind::Write).await.map(RollbackResult::Live)
    }

    fn put_value_request(
        &self,
        resource: &str,
        namespace: &NamespacePath,
        key: &ConfigKey,
        value: NewValue,
    ) -> ClientRequest {
        let (media_type, query, body) = match value {
            NewValue::Json(json) => (JSON_MEDIA_TYPE, "", json.get().as_bytes().to_vec()),
            // Nodes drop a byte-order mark from the start of a body, so send such text as a JSON string to preserve it.
            NewValue::Text(text) if text.starts_with('\u{feff}') => (
                JSON_MEDIA_TYPE,
                "",
                serde_json::Value::from(text).to_string().into_bytes(),
            ),
            NewValue::Text(text) => ("text/plain", "", text.into_bytes()),
            NewValue::Binary(bytes) => ("application/octet-stream", "", bytes),
            NewValue::SecretRef(reference) => ("text/plain", "?type=secret-ref", reference.into_bytes()),
        };
        let path = format!("/api/v1/{resource}{}{query}", key_path(namespace, key));
        ClientRequest {
            media_type,
            body: Some(body),
            ..self.write_request(Method::PUT, path)
        }
    }
}
