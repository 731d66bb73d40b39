//! The operator's client: `/internal/v1/*` over mutual TLS.

use std::time::Duration;

use confman_core::ids::{NamespacePath, RequestId};
use confman_core::outcome::Outcome;
use reqwest::Method;
use serde::Serialize;
use serde::de::DeserializeOwned;
use uuid::Uuid;

use super::transport::{ClientRequest, RequestKind, Transport, read_json, tls_config};
use super::{BuildError, ClientError};
use crate::cluster::{LeaderView, MembershipBody, MembershipView, TransferBody};
use crate::internal::{
    ClusterGovernanceStatus, CommandResponse, ConfigNamespace, DeclareNamespace, GovernCluster, InitialiseRequest,
    Items, NodeStatus, PublishRequestView, RegisterStampKey, ReleaseNamespace, RequestPage, RequestReference,
    RequestState, RetireStampKey, ReviewRequest, StampKey, SubmitRequest, WithdrawRequest,
};

/// Names on a page; each is under a kilobyte.
const REFERENCE_PAGE_SIZE: usize = 1000;

/// What a courier needs to reach a cluster.
#[derive(Clone)]
pub struct OperatorClientOptions {
    /// `https://host:8444` of every node, in ordinal order.
    pub endpoints: Vec<String>,
    /// CA of the cluster, PEM.
    pub ca_pem: Vec<u8>,
    /// Certificate of the courier, PEM chain.
    pub certificate_pem: Vec<u8>,
    /// Its key, PEM.
    pub key_pem: Vec<u8>,
    /// Longest wait for one answer. A node itself waits up to 10 s for a commit; 15 s leaves it room to say so.
    pub timeout: Duration,
}

/// A client for the courier's routes; cheap to clone, keeps its connections.
#[derive(Clone, Debug)]
pub struct OperatorClient {
    transport: Transport,
}

impl OperatorClient {
    /// A client with its own connections; nothing is sent yet.
    pub fn new(options: &OperatorClientOptions) -> Result<Self, BuildError> {
        let identity = (options.certificate_pem.as_slice(), options.key_pem.as_slice());
        let tls = tls_config(Some(&options.ca_pem), Some(identity))?;
        Ok(Self {
            transport: Transport::new(&options.endpoints, tls, options.timeout, None)?,
        })
    }

    /// Over connections that a test has made.
    #[cfg(test)]
    pub(super) fn from_transport(transport: Transport) -> Self {
        Self { transport }
    }

    /// The same identity and connections for one endpoint only, for calls that mean that node.
    pub fn for_endpoint(&self, endpoint: &str) -> Result<Self, BuildError> {
        Ok(Self {
            transport: self.transport.for_endpoint(endpoint)?,
        })
    }

    /// How the node behind the first endpoint that answers sees the cluster; see [`Self::for_endpoint`] for one node.
    pub async fn status(&self) -> Result<NodeStatus, ClientError> {
        self.get("/internal/v1/status").await
    }

    /// Bootstraps the cluster through the first endpoint and no other. Repeating it is harmless.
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

    /// Adds or removes one member. One that was added votes by itself once it has caught up; asked again, the answer says
    /// how far that is.
    pub async fn change_membership(&self, body: &MembershipBody) -> Result<MembershipView, ClientError> {
        self.write(Method::POST, "/internal/v1/membership", body).await
    }

    /// Hands the leadership over, and says who leads.
    pub async fn transfer_leader(&self, body: &TransferBody) -> Result<LeaderView, ClientError> {
        self.write(Method::POST, "/internal/v1/transfer-leader", body).await
    }

    /// Lets the node begin to take a backup; its status tells how that ended.
    pub async fn begin_backup(&self) -> Result<NodeStatus, ClientError> {
        self.write(Method::POST, "/internal/v1/backup", &()).await
    }

    /// Adds a stamp key that a current one has signed.
    pub async fn register_stamp_key(&self, body: &RegisterStampKey) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::POST, "/internal/v1/stamp-keys", body).await
    }

    /// Ends a stamp key on the order of a current one.
    pub async fn retire_stamp_key(&self, body: &RetireStampKey) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::POST, "/internal/v1/stamp-keys:retire", body).await
    }

    /// Every stamp key that the cluster knows.
    pub async fn stamp_keys(&self) -> Result<Vec<StampKey>, ClientError> {
        self.list("/internal/v1/stamp-keys").await
    }

    /// Changes what governs the cluster as a whole.
    pub async fn set_governance(&self, body: &GovernCluster) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::PUT, "/internal/v1/governance", body).await
    }

    /// What governs the cluster as a whole, linearizable.
    pub async fn governance_status(&self) -> Result<ClusterGovernanceStatus, ClientError> {
        self.get("/internal/v1/governance").await
    }

    /// Creates or updates a namespace.
    pub async fn declare_namespace(&self, body: &DeclareNamespace) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::PUT, "/internal/v1/namespaces", body).await
    }

    /// Every namespace, linearizable.
    pub async fn namespaces(&self) -> Result<Vec<ConfigNamespace>, ClientError> {
        self.list("/internal/v1/namespaces").await
    }

    /// The namespace at `path` and those that the object `name` in `kubernetes_namespace` has claimed, linearizable.
    pub async fn namespaces_of(
        &self,
        path: &NamespacePath,
        (kubernetes_namespace, name): (&str, &str),
    ) -> Result<Vec<ConfigNamespace>, ClientError> {
        let object = format!("{kubernetes_namespace}/{name}");
        self.list(format!("/internal/v1/namespaces?namespace={path}&object={object}"))
            .await
    }

    /// Frees the claim of a deleted object.
    pub async fn release_namespace(&self, body: &ReleaseNamespace) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::POST, "/internal/v1/namespaces:release", body).await
    }

    /// Opens a publish request; idempotent by its id.
    pub async fn submit(&self, body: &SubmitRequest) -> Result<CommandResponse<Outcome>, ClientError> {
        self.write(Method::POST, "/internal/v1/publish-requests", body).await
    }

    /// One publish request as its reviewers see it, linearizable; none when the cluster does not know it.
    pub async fn publish_request(&self, id: &RequestId) -> Result<Option<PublishRequestView>, ClientError> {
        match self.get(format!("/internal/v1/publish-requests/{id}")).await {
            Ok(request) => Ok(Some(request)),
            Err(error) if error.is_not_found() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The names of every publish request in `state`, page by page, each page linearizable.
    pub async fn publish_requests(&self, state: RequestState) -> Result<Vec<RequestReference>, ClientError> {
        let first = format!("/internal/v1/publish-requests?state={state}&limit={REFERENCE_PAGE_SIZE}");
        let mut path = first.clone();
        let mut found = Vec::new();
        loop {
            let RequestPage { items, next } = self.get(path).await?;
            found.extend(items);
            match next {
                Some(last) => path = format!("{first}&after={last}"),
                None => return Ok(found),
            }
        }
    }

    /// Relays a stamped approval or rejection.
    pub async fn review(&self, body: &ReviewRequest) -> Result<CommandResponse<Outcome>, ClientError> {
        let path = format!("/internal/v1/publish-requests/{}:review", body.request_id);
        self.write(Method::POST, path, body).await
    }

    /// Ends a pending request: taken back by its requester, or its object is gone.
    pub async fn withdraw(&self, body: &WithdrawRequest) -> Result<CommandResponse<Outcome>, ClientError> {
        let path = format!("/internal/v1/publish-requests/{}:withdraw", body.request_id);
        self.write(Method::POST, path, body).await
    }

    /// The transport, for what is no command.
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

    /// Each write has a trace id of its own: in the log of this process, in that of the node, and in the audit event.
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
