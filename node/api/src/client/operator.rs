//! The operator's client for the internal API, `/internal/v1/*`, over mutual TLS.

use std::sync::Arc;
use std::time::Duration;

use confman_core::ids::{NamespacePath, RequestId};
use confman_core::outcome::Outcome;
use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use super::pod_ips::{PodIps, Resolver};
use super::public::not_found_as_none;
use super::transport::{ClientRequest, RequestKind, Transport, read_json, tls_config};
use super::{BuildError, ClientError};
use crate::cluster::{LeaderView, MembershipBody, MembershipView, TransferBody};
use crate::internal::{
    ClusterGovernanceStatus, CommandResponse, ConfigNamespace, DeclareNamespace, GovernCluster, InitialiseRequest,
    Items, NodeStatus, PublishRequestView, RegisterStampKey, ReleaseNamespace, RequestPage, RequestReference,
    RequestState, RetireStampKey, ReviewRequest, StampKey, SubmitRequest, SubmitResponse, WithdrawRequest,
};

/// Page size when listing publish requests. Each `RequestReference` is under a kilobyte.
const REFERENCE_PAGE_SIZE: usize = 1000;

/// Connection settings of an [`OperatorClient`].
#[derive(Clone)]
pub struct OperatorClientOptions {
    /// `https://host:8444` of every node, in ordinal order.
    pub endpoints: Vec<String>,
    /// The cluster's CA certificate, in PEM.
    pub ca_pem: Vec<u8>,
    /// The operator's client certificate chain, in PEM.
    pub certificate_pem: Vec<u8>,
    /// The private key of the client certificate, in PEM.
    pub key_pem: Vec<u8>,
    /// Timeout for one response. A node waits up to 10 s for a commit, so set about 15 s to receive the node's own
    /// timeout error.
    pub timeout: Duration,
}

/// A client for the internal API. Clones are cheap and share one connection pool.
#[derive(Clone, Debug)]
pub struct OperatorClient {
    transport: Transport,
}

impl OperatorClient {
    /// Creates a client with its own connection pool, without connecting yet.
    pub fn new(options: &OperatorClientOptions) -> Result<Self, BuildError> {
        Self::with_pod_ips(options, PodIps::default())
    }

    /// Like [`Self::new`], but prefers the addresses in `pod_ips` to DNS.
    pub fn with_pod_ips(options: &OperatorClientOptions, pod_ips: PodIps) -> Result<Self, BuildError> {
        let builder = reqwest::Client::builder().no_proxy();
        let builder = builder.dns_resolver(Arc::new(Resolver(pod_ips)));
        let identity = (options.certificate_pem.as_slice(), options.key_pem.as_slice());
        let tls = tls_config(Some(&options.ca_pem), Some(identity))?;
        Ok(Self {
            transport: Transport::from_builder(builder, &options.endpoints, tls, options.timeout)?,
        })
    }

    #[cfg(test)]
    pub(super) fn from_transport(transport: Transport) -> Self {
        Self { transport }
    }

    /// Returns a client that shares the identity and connection pool, but talks only to `endpoint`.
    pub fn for_endpoint(&self, endpoint: &str) -> Result<Self, BuildError> {
        Ok(Self {
            transport: self.transport.for_endpoint(endpoint)?,
        })
    }

    /// Returns the status of the first node that responds. Use [`Self::for_endpoint`] to query a specific node.
    pub async fn get_status(&self) -> Result<NodeStatus, ClientError> {
        self.get("/internal/v1/status").await
    }

    /// Bootstraps the cluster through the first endpoint, without failover. Idempotent.
    pub async fn initialise(&self, body: &InitialiseRequest) -> Result<CommandResponse<Outcome>, ClientError> {
        let first = self.transport.first_endpoint();
        let transport = self
            .transport
            .for_endpoint(&first)
            .map_err(|error| ClientError::Unreachable(error.to_string()))?;
        Self { transport }
            .write(Method::POST, "/internal/v1/initialise", body)
            .await
    }

    /// Adds or removes one member. A new member becomes a voter automatically once it has caught up; repeating the
    /// request reports its progress.
    pub async fn change_membership(&self, body: &MembershipBody) -> Result<MembershipView, ClientError> {
        self.write(Method::POST, "/internal/v1/membership", body).await
    }

    /// Transfers leadership and returns the new leader.
    pub async fn transfer_leader(&self, body: &TransferBody) -> Result<LeaderView, ClientError> {
        self.write(Method::POST, "/internal/v1/transfer-leader", body).await
    }

    /// Starts a backup on the responding node. The node's status later reports the result.
    pub async fn begin_backup(&self) -> Result<NodeStatus, ClientError> {
        self.write(Method::POST, "/internal/v1/backup", &()).await
    }

    /// Tells the responding node that a quorum is ready without it. If it is cut off, it closes its clients'
    /// connections, and is unready for ten seconds or until it has caught up. Use with [`Self::for_endpoint`].
    pub async fn leave_service(&self) -> Result<NodeStatus, ClientError> {
        self.write(Method::POST, "/internal/v1/leave-service", &()).await
    }

    /// Adds a stamp key that a current key has signed.
    pub async fn register_stamp_key(&self, body: &RegisterStampKey) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::POST, "/internal/v1/stamp-keys", body).await
    }

    /// Retires a stamp key. A current stamp key must have signed the retirement.
    pub async fn retire_stamp_key(&self, body: &RetireStampKey) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::POST, "/internal/v1/stamp-keys:retire", body).await
    }

    /// Lists all stamp keys of the cluster.
    pub async fn list_stamp_keys(&self) -> Result<Vec<StampKey>, ClientError> {
        self.list("/internal/v1/stamp-keys").await
    }

    /// Changes the cluster-wide governance: root admins, identity and delegations.
    pub async fn set_governance(&self, body: &GovernCluster) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::PUT, "/internal/v1/governance", body).await
    }

    /// Reads the cluster-wide governance and any pending change to it. Linearizable.
    pub async fn get_governance_status(&self) -> Result<ClusterGovernanceStatus, ClientError> {
        self.get("/internal/v1/governance").await
    }

    /// Creates or updates a namespace.
    pub async fn declare_namespace(&self, body: &DeclareNamespace) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::PUT, "/internal/v1/namespaces", body).await
    }

    /// Lists all namespaces. Linearizable.
    pub async fn list_namespaces(&self) -> Result<Vec<ConfigNamespace>, ClientError> {
        self.list("/internal/v1/namespaces").await
    }

    /// Lists the namespace at `path` and those claimed by the object `name` in `kubernetes_namespace`. Linearizable.
    pub async fn list_namespaces_for_object(
        &self,
        path: &NamespacePath,
        (kubernetes_namespace, name): (&str, &str),
    ) -> Result<Vec<ConfigNamespace>, ClientError> {
        let object = format!("{kubernetes_namespace}/{name}");
        self.list(format!("/internal/v1/namespaces?namespace={path}&object={object}"))
            .await
    }

    /// Releases a deleted object's claim on its namespace.
    pub async fn release_namespace(&self, body: &ReleaseNamespace) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::POST, "/internal/v1/namespaces:release", body).await
    }

    /// Submits a publish request. Idempotent by request ID.
    pub async fn submit(&self, body: &SubmitRequest) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::POST, "/internal/v1/publish-requests", body).await
    }

    /// Like [`Self::submit`], and also returns the warnings about an unreviewed request.
    pub async fn submit_with_warnings(&self, body: &SubmitRequest) -> Result<SubmitResponse, ClientError> {
        self.write(Method::POST, "/internal/v1/publish-requests", body).await
    }

    /// Reads a publish request with its review details, or `None` if it does not exist. Linearizable.
    pub async fn get_publish_request(&self, id: &RequestId) -> Result<Option<PublishRequestView>, ClientError> {
        not_found_as_none(self.get(format!("/internal/v1/publish-requests/{id}")).await)
    }

    /// Lists references to all publish requests in `state`, fetching every page. Each page is linearizable.
    pub async fn list_publish_requests(&self, state: RequestState) -> Result<Vec<RequestReference>, ClientError> {
        Ok(self.list_request_objects(state).await?.items)
    }

    /// Like [`Self::list_publish_requests`], with the requests of `ConfigNamespace` objects too, as one page.
    pub async fn list_request_objects(&self, state: RequestState) -> Result<RequestPage, ClientError> {
        let first_page = format!("/internal/v1/publish-requests?state={state}&limit={REFERENCE_PAGE_SIZE}");
        let mut all: RequestPage = self.get(first_page.clone()).await?;
        while let Some(last) = all.next {
            let RequestPage { items, releases, next } = self.get(format!("{first_page}&after={last}")).await?;
            all.items.extend(items);
            all.releases.extend(releases);
            all.next = next;
        }
        Ok(all)
    }

    /// Relays a stamped review of a request. The stamp contains the decision.
    pub async fn review(&self, body: &ReviewRequest) -> Result<CommandResponse<Outcome>, ClientError> {
        let path = format!("/internal/v1/publish-requests/{}:review", body.request_id);
        self.write(Method::POST, path, body).await
    }

    /// Withdraws a pending request, because its requester withdrew it or its object was deleted.
    pub async fn withdraw(&self, body: &WithdrawRequest) -> Result<CommandResponse<Outcome>, ClientError> {
        let path = format!("/internal/v1/publish-requests/{}:withdraw", body.request_id);
        self.write(Method::POST, path, body).await
    }

    pub(super) fn transport(&self) -> &Transport {
        &self.transport
    }

    pub(super) async fn get<T: DeserializeOwned>(&self, path: impl Into<String>) -> Result<T, ClientError> {
        let response = self.transport.send(&ClientRequest::read(path)).await?;
        read_json(response, RequestKind::Read).await
    }

    async fn list<T: DeserializeOwned>(&self, path: impl Into<String>) -> Result<Vec<T>, ClientError> {
        self.get::<Items<T>>(path).await.map(|list| list.items)
    }

    /// Sends a write with a new trace ID, which links this process's log, the node's log and the audit event.
    pub(super) async fn write<B: Serialize, T: DeserializeOwned>(
        &self,
        method: Method,
        path: impl Into<String>,
        body: &B,
    ) -> Result<T, ClientError> {
        let bytes = serde_json::to_vec(body).expect("commands serialise to memory");
        let mut request = ClientRequest::write(method, path, bytes);
        let (trace_id, span_id) = (Uuid::new_v4().simple(), Uuid::new_v4().as_u64_pair().1);
        let parent = format!("00-{trace_id}-{span_id:016x}-01");
        request.headers.push(("traceparent", parent));
        tracing::info!(%trace_id, method = %request.method, path = request.path, "asking a cluster to write");
        let response = self.transport.send(&request).await?;
        read_json(response, RequestKind::Write).await
    }
}
