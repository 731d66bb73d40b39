//! Methods of the operator's client for namespace status, projections, rollouts and the cluster-wide watch.

use std::collections::BTreeSet;

use confman_core::ids::{NamespacePath, RequestId};
use reqwest::Method;

use super::transport::ClientRequest;
use super::watch::Watch;
use super::{ClientError, OperatorClient};
use crate::internal::{CommandResponse, Items, ManagedKeys, Outcome, RecordManagedKeys, RecordManualChange};
use crate::projection::{
    CompareRequest, CompareResponse, FailedRollout, NamespaceStatus, Projection, ProjectionQuery, Publication,
};

fn projection_path(query: &ProjectionQuery) -> String {
    let ProjectionQuery {
        namespace,
        format,
        effective,
        folder,
    } = query;
    let folder = folder
        .as_ref()
        .map_or_else(String::new, |name| format!("&folder={name}"));
    format!("/internal/v1/projection?namespace={namespace}&format={format}&effective={effective}{folder}")
}

impl OperatorClient {
    /// Reads the counts and health of the namespace at `path`. Linearizable.
    pub async fn get_namespace_status(&self, path: &NamespacePath) -> Result<NamespaceStatus, ClientError> {
        self.get(format!("/internal/v1/namespace-standing?namespace={path}"))
            .await
    }

    /// Reads the published values of a projected namespace as files. Linearizable.
    ///
    /// Fails with 403 if the namespace is not projected, and with 413 if the values do not fit in a `ConfigMap`.
    pub async fn get_projection(&self, query: &ProjectionQuery) -> Result<Projection, ClientError> {
        self.get(projection_path(query)).await
    }

    /// Like [`Self::get_projection`], for a stage of the namespace's own rollout: the last good view plus `changes`.
    /// Returns `None` if the rollout is no longer at `rollout_revision`.
    pub async fn get_stage_projection(
        &self,
        query: &ProjectionQuery,
        rollout_revision: u64,
        changes: &BTreeSet<u64>,
    ) -> Result<Option<Projection>, ClientError> {
        let path = projection_path(query);
        let changes = changes.iter().map(u64::to_string).collect::<Vec<_>>().join(",");
        self.get(format!("{path}&revision={rollout_revision}&changes={changes}"))
            .await
    }

    /// Lists the log entries in `after < index <= up_to` that changed the projected content of `namespace`, oldest
    /// first. Linearizable. Fails with 403 unless the namespace is projected or watched.
    pub async fn list_publications(
        &self,
        namespace: &NamespacePath,
        effective: bool,
        after: u64,
        up_to: u64,
    ) -> Result<Vec<Publication>, ClientError> {
        let mut found = self.list_all_publications(namespace, effective, after, up_to).await?;
        found.retain(|it| !it.waits_for_ancestor);
        Ok(found)
    }

    /// Like [`Self::list_publications`], with those that wait for an ancestor's rollout.
    pub async fn list_all_publications(
        &self,
        namespace: &NamespacePath,
        effective: bool,
        after: u64,
        up_to: u64,
    ) -> Result<Vec<Publication>, ClientError> {
        let query = format!("namespace={namespace}&effective={effective}&after={after}&upTo={up_to}");
        self.query_publications(&query).await
    }

    /// Lists the log entries after `after` that changed a key of the request `id` in `namespace`, oldest first.
    pub async fn list_publications_for_request_keys(
        &self,
        namespace: &NamespacePath,
        id: &RequestId,
        after: u64,
    ) -> Result<Vec<Publication>, ClientError> {
        let query = format!("namespace={namespace}&keysOf={id}&after={after}&upTo={}", u64::MAX);
        self.query_publications(&query).await
    }

    async fn query_publications(&self, query: &str) -> Result<Vec<Publication>, ClientError> {
        let list: Items<Publication> = self.get(format!("/internal/v1/publications?{query}")).await?;
        Ok(list.items)
    }

    /// Reports a failed rollout, which undoes the request if it was approved with `autoUndo`. Idempotent.
    pub async fn undo_after_failed_rollout(
        &self,
        id: &RequestId,
        rollout: FailedRollout,
    ) -> Result<CommandResponse<Outcome>, ClientError> {
        let path = format!("/internal/v1/publish-requests/{id}:undo");
        self.write(Method::POST, path, &rollout).await
    }

    /// Returns the keys whose live values differ from the expected ones. Linearizable.
    pub async fn compare_values(&self, body: &CompareRequest) -> Result<CompareResponse, ClientError> {
        self.write(Method::POST, "/internal/v1/compare", body).await
    }

    /// Lists the keys that each `ConfigSet` of `namespace` manages. Linearizable.
    pub async fn list_managed_keys(&self, namespace: &NamespacePath) -> Result<Vec<ManagedKeys>, ClientError> {
        let list: Items<ManagedKeys> = self
            .get(format!("/internal/v1/managed-keys?namespace={namespace}"))
            .await?;
        Ok(list.items)
    }

    /// Idempotent.
    pub async fn record_managed_keys(&self, body: &RecordManagedKeys) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::PUT, "/internal/v1/managed-keys", body).await
    }

    /// Audits a pause or hand edit of a `ConfigMap`. Idempotent.
    pub async fn record_manual_change(
        &self,
        body: &RecordManualChange,
    ) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::POST, "/internal/v1/manual-changes", body).await
    }

    /// Watches every change in the cluster, without values, starting after the event `from` or else now.
    pub fn watch(&self, from: Option<String>) -> Watch {
        let request = ClientRequest::read("/internal/v1/watch");
        Watch::new(self.transport().clone(), request, from)
    }
}
