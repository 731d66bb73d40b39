//! What the operator reads of namespaces, and how it learns that they have changed.

use reqwest::Method;

use super::transport::Call;
use super::watch::Watch;
use super::{ClientError, CourierClient};
use crate::projection::{CompareValues, Compared, NamespaceStanding, Projection, ProjectionQuery};

impl CourierClient {
    /// How the namespace at `path` stands, linearizable.
    pub async fn standing(&self, path: &confman_core::ids::NamespacePath) -> Result<NamespaceStanding, ClientError> {
        self.get(format!("/internal/v1/namespace-standing?namespace={path}"))
            .await
    }

    /// The published values of a namespace that is projected, linearizable. Refused with status 403 where it is not, and 413
    /// where they are too many for a `ConfigMap`. Nodes of version 0.1 answer 406 where the format cannot render a key.
    pub async fn projection(&self, query: &ProjectionQuery) -> Result<Projection, ClientError> {
        let ProjectionQuery {
            namespace,
            format,
            effective,
        } = query;
        self.get(format!(
            "/internal/v1/projection?namespace={namespace}&format={format}&effective={effective}"
        ))
        .await
    }

    /// Which live values differ from the expected ones, linearizable.
    pub async fn compare(&self, body: &CompareValues) -> Result<Compared, ClientError> {
        self.write(Method::POST, "/internal/v1/compare", body).await
    }

    /// Every change of the cluster, without values: after the event `from`, or from now on.
    pub fn watch(&self, from: Option<String>) -> Watch {
        Watch::over(self.transport().clone(), Call::read("/internal/v1/watch"), from)
    }
}
