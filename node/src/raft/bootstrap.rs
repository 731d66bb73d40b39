//! Initialises a cluster exactly once.
//!
//! The operator calls the first member with the single-use token. That node starts Raft only after every other member
//! has confirmed that it is empty and has the same token. No timeout lets it proceed without them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_api::internal::InitialiseRequest;
use confman_api::limits;
use confman_api::problem::{Problem, ProblemType};
use confman_core::causes::with_causes;
use confman_core::cluster::ClusterRecord;
use confman_core::cluster_version::MIN_SERVING_VERSION;
use confman_core::ids::ClusterId;
use confman_core::outcome::Rejection;
use confman_core::proposal::{Command, InitialiseCluster};
use confman_replication::progress::matched_index;
use confman_replication::write::{ProposeError, WriteResult};
use confman_store::codec::SUPPORTED_CLUSTER_VERSION;
use confman_store::types::NodeId;
use confman_store::{IdentityFile, Member, StateReader};
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::{InitializeError, RaftError};
use sha2::{Digest as _, Sha256};
use subtle::ConstantTimeEq as _;
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status};

use super::Raft;
use super::peers::{Peers, send_hello};
use super::propose::{Proposer, WriteOrigin};
use super::wire::{Frame, HelloRequest, HelloResponse};

/// How long to wait for a new cluster's first election; long enough for a busy machine.
const FIRST_LEADER_TIMEOUT: Duration = Duration::from_secs(15);

/// Bootstraps the cluster on the first member, and answers `Hello` RPCs on every node. Cheap to clone.
#[derive(Clone)]
pub struct Bootstrap {
    inner: Arc<Inner>,
}

struct Inner {
    options: BootstrapOptions,
    parts: BootstrapParts,
    /// Serialises concurrent bootstrap requests.
    init_lock: Mutex<()>,
}

#[derive(Clone, Debug)]
pub struct BootstrapOptions {
    pub cluster_id: ClusterId,
    /// The `host:port` at which peers reach this node.
    pub advertised: String,
    /// File with the single-use token. May be `None` or missing once the cluster exists.
    pub token_file: Option<PathBuf>,
}

/// The node components that `Bootstrap` depends on.
pub struct BootstrapParts {
    pub raft: Raft,
    pub peers: Peers,
    pub proposer: Proposer,
    pub state: StateReader,
    /// The volume's node and cluster IDs.
    pub identity: IdentityFile,
    /// Whether the volume had a log, a vote or a membership at startup.
    pub was_used: bool,
}

impl Bootstrap {
    pub fn new(options: BootstrapOptions, parts: BootstrapParts) -> Self {
        Self {
            inner: Arc::new(Inner {
                options,
                parts,
                init_lock: Mutex::new(()),
            }),
        }
    }

    /// Writes the cluster ID to the identity file once the state has one, so that the volume can never serve another
    /// cluster.
    pub(crate) async fn persist_cluster_id(self, stop: CancellationToken) {
        let BootstrapParts { state, identity, .. } = &self.inner.parts;
        let mut applied = state.watch_applied_position();
        loop {
            if let Some(cluster) = state.cluster() {
                if let Err(error) = identity.set_cluster_id(&cluster.cluster_id) {
                    tracing::error!(
                        error = with_causes(&error),
                        "the cluster id cannot be written beside the node id"
                    );
                }
                return;
            }
            tokio::select! {
                changed = applied.changed() => if changed.is_err() { return },
                () = stop.cancelled() => return,
            }
        }
    }

    /// Bootstraps the cluster. Repeating the request once the cluster exists returns the same result. The outer error
    /// means that the cluster record was not proposed.
    pub(crate) async fn create_cluster(
        &self,
        mut body: InitialiseRequest,
        origin: WriteOrigin,
    ) -> Result<Result<WriteResult, ProposeError>, Problem> {
        let _guard = self.inner.init_lock.lock().await;
        let existing = self.inner.parts.state.cluster();
        self.check_cluster_id(&body, existing.as_deref())?;

        // Bootstrap is complete once the cluster record exists, not when Raft has started: the record carries this
        // request's settings.
        let mut initial_version = None;
        if existing.is_none() {
            self.check_token(&body.token).await?;
            self.validate_member_list(&body.members)?;
            let raft_started = self.is_raft_initialised().await?;
            // An earlier attempt has started Raft, but failed before it wrote the cluster record.
            if raft_started {
                self.check_same_members(&body.members)?;
            }
            let (members, version) = self.discover_members(&body, raft_started).await?;
            body.identity = body.identity.with_defaults();
            initial_version = Some(version);

            if !raft_started {
                self.initialise_raft(members).await?;
            }
        }

        Ok(self.propose_cluster_record(body, initial_version, origin).await)
    }

    fn check_cluster_id(&self, body: &InitialiseRequest, existing: Option<&ClusterRecord>) -> Result<(), Problem> {
        if let Some(cluster) = existing
            && cluster.cluster_id != body.cluster_id
        {
            let cluster_id = cluster.cluster_id.clone();
            return Err(Problem::from_rejection(Rejection::ClusterAlreadyInitialised {
                cluster_id,
            }));
        }
        let own = &self.inner.options.cluster_id;
        if body.cluster_id != *own {
            let detail = format!("this node was made for cluster {own}");
            return Err(Problem::new(ProblemType::Conflict, detail).field("clusterId"));
        }
        Ok(())
    }

    async fn check_token(&self, given: &str) -> Result<(), Problem> {
        let forbidden = |detail: &str| Problem::new(ProblemType::Forbidden, detail).field("token");
        let expected = self.token_digest().await?;
        let expected = expected.ok_or_else(|| forbidden("this node was started without a bootstrap token"))?;
        if bool::from(expected.ct_eq(&sha256(given.trim().as_bytes()))) {
            return Ok(());
        }
        Err(forbidden("the token is not the one this node was started with"))
    }

    /// Hashes the token file, or returns `None` if there is no token. The file is read on every call, because the
    /// operator may write it after the pod has started.
    async fn token_digest(&self) -> Result<Option<[u8; 32]>, Problem> {
        let Some(path) = &self.inner.options.token_file else {
            return Ok(None);
        };
        match tokio::fs::read_to_string(path).await {
            Ok(text) if !text.trim().is_empty() => Ok(Some(sha256(text.trim().as_bytes()))),
            Ok(_) => Ok(None),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(internal_problem(&error)),
        }
    }

    fn validate_member_list(&self, members: &[String]) -> Result<(), Problem> {
        let invalid = |detail: String| Problem::new(ProblemType::InvalidBody, detail).field("members");
        if members.is_empty() || members.len() > limits::MEMBERS.value {
            let problem = invalid(format!("{} members", members.len()));
            return Err(problem.limit(format!("1 to {}", limits::MEMBERS.format_value())));
        }
        if members.iter().collect::<BTreeSet<_>>().len() != members.len() {
            return Err(invalid("an address is named twice".to_owned()));
        }
        match members.first() {
            Some(first) if *first == self.inner.options.advertised => Ok(()),
            Some(first) => Err(invalid(format!(
                "only the first member bootstraps: that is {first}, this is {}",
                self.inner.options.advertised
            ))),
            None => Err(invalid("no member".to_owned())),
        }
    }

    /// Checks that `members` equals Raft's membership. If an earlier attempt started Raft but wrote no cluster record,
    /// the retry must name the same members.
    fn check_same_members(&self, members: &[String]) -> Result<(), Problem> {
        let metrics = self.inner.parts.raft.server_metrics();
        let metrics = metrics.borrow_watched();
        let nodes = metrics.membership_config.membership().nodes();
        let current: BTreeSet<&String> = nodes.map(|(_, member)| &member.address).collect();
        if current == members.iter().collect() {
            return Ok(());
        }
        let current = Vec::from_iter(current);
        let detail = format!("this cluster has begun with other members: {current:?}");
        Err(Problem::new(ProblemType::Conflict, detail).field("members"))
    }

    /// Checks that every other member is ready to bootstrap. Returns all members, including this one, and the highest
    /// cluster version that they all support.
    async fn discover_members(
        &self,
        body: &InitialiseRequest,
        raft_started: bool,
    ) -> Result<(BTreeMap<NodeId, Member>, u16), Problem> {
        let token_sha256 = Bytes::copy_from_slice(&sha256(body.token.trim().as_bytes()));
        let others = body.members.iter().skip(1);
        let requests = others.map(|address| send_hello(&self.inner.parts.peers, address, token_sha256.clone()));
        let responses = futures::future::join_all(requests).await;
        let own = Member {
            address: self.inner.options.advertised.clone(),
        };
        let mut members = BTreeMap::from([(self.inner.parts.identity.get().node_id, own)]);
        let mut version = SUPPORTED_CLUSTER_VERSION;
        for (address, response) in body.members.iter().skip(1).zip(responses) {
            let hello = check_hello(address, response, raft_started)?;
            let id = hello.node_id;
            version = version.min(hello.supported_version());
            let member = Member {
                address: address.clone(),
            };
            if members.insert(id, member).is_some() {
                let detail = format!("{address} is a member that another address names too");
                return Err(Problem::new(ProblemType::InvalidBody, detail).field("members"));
            }
        }
        Ok((members, version))
    }

    async fn initialise_raft(&self, members: BTreeMap<NodeId, Member>) -> Result<(), Problem> {
        tracing::info!(
            members = members.len(),
            "every member is empty and has the token; initialising Raft"
        );
        match self.inner.parts.raft.initialize(members).await {
            Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
            Err(error) => Err(internal_problem(&error)),
        }
    }

    /// Proposes the cluster record. Safe to retry: the state machine returns the same result for an identical command.
    async fn propose_cluster_record(
        &self,
        body: InitialiseRequest,
        initial_version: Option<u16>,
        origin: WriteOrigin,
    ) -> Result<WriteResult, ProposeError> {
        let leader = self.inner.parts.raft.wait(Some(FIRST_LEADER_TIMEOUT));
        // If there is still no leader after the timeout, the proposal reports it.
        let _ = leader
            .metrics(|metrics| metrics.current_leader.is_some(), "a first leader")
            .await;
        let InitialiseRequest {
            token: _,
            cluster_id,
            kubernetes_namespace,
            name,
            members: _,
            root_admins,
            workflow,
            history_retention,
            stamp_key,
            identity,
            delegations,
        } = body;
        let command = Command::InitialiseCluster(InitialiseCluster {
            cluster_id,
            kubernetes_namespace,
            name,
            root_admins,
            workflow,
            history_retention,
            stamp_key: Some(stamp_key),
            identity,
            delegations,
            initial_version,
        });
        self.inner.parts.proposer.propose(command, origin).await
    }

    async fn is_raft_initialised(&self) -> Result<bool, Problem> {
        let result = self.inner.parts.raft.is_initialized().await;
        result.map_err(|error| internal_problem(&error))
    }

    /// The highest committed index that member `id` is known to have stored, as recorded by the last consistency check
    /// or observed while this node was the leader.
    fn acked_index(&self, id: NodeId) -> u64 {
        let BootstrapParts { state, peers, .. } = &self.inner.parts;
        state.durable_index_of(id).max(peers.acked_index(id))
    }
}

#[tonic::async_trait]
impl super::service::bootstrap_server::Bootstrap for Bootstrap {
    /// Describes this node to a caller that need not be a member.
    ///
    /// Bootstrap uses `empty` and `same_token`, and the leader uses `empty` and `voted_for` to decide whether this node
    /// may join. A starting member compares `matched_index` and `kept_index`, which say how much of the log it is known
    /// to have had, with its own log (`log_integrity`).
    async fn hello(&self, request: Request<Frame>) -> Result<Response<Frame>, Status> {
        let request: HelloRequest = request.into_inner().into_message()?;
        let unavailable = |problem: Problem| Status::unavailable(problem.detail);
        let own = self.token_digest().await.map_err(unavailable)?;
        let same_token = own.is_some_and(|own| bool::from(own.as_slice().ct_eq(&request.token_sha256)));
        // Check `was_used` first: Raft does not respond until it runs, and nodes that start together query each other
        // before that.
        let is_used = self.inner.parts.was_used || self.is_raft_initialised().await.map_err(unavailable)?;
        let metrics = self.inner.parts.raft.metrics().borrow_watched().clone();
        let response = HelloResponse {
            node_id: self.inner.parts.identity.get().node_id,
            empty: !is_used,
            same_token,
            matched_index: matched_index(&metrics, request.node_id).unwrap_or(0),
            term: metrics.current_term,
            cluster_version: SUPPORTED_CLUSTER_VERSION.into(),
            kept_index: self.acked_index(request.node_id),
            voted_for: (metrics.current_term > 0).then_some(metrics.vote.leader_id.node_id),
        };
        Ok(Response::new(Frame::from_message(&response)))
    }
}

/// Returns the peer's response if it may become a founding member.
fn check_hello(
    address: &str,
    response: Result<HelloResponse, String>,
    raft_started: bool,
) -> Result<HelloResponse, Problem> {
    match response {
        Err(reason) => {
            let detail = format!("waiting for {address}: {reason}");
            Err(Problem::new(ProblemType::NotInitialised, detail))
        }
        Ok(HelloResponse { same_token: false, .. }) => {
            let detail = format!("waiting for {address}: it was not started with this token");
            Err(Problem::new(ProblemType::NotInitialised, detail).field("token"))
        }
        Ok(hello) if hello.supported_version() < MIN_SERVING_VERSION => {
            let detail = format!("{address} runs a release that is too old; run the same release on every member");
            Err(Problem::new(ProblemType::Conflict, detail).field("members"))
        }
        Ok(HelloResponse { empty: false, .. }) if !raft_started => {
            let detail = format!("{address} belongs to a cluster already; a new one needs empty volumes");
            Err(Problem::new(ProblemType::Conflict, detail).field("members"))
        }
        Ok(hello) => Ok(hello),
    }
}

fn internal_problem(error: &dyn std::error::Error) -> Problem {
    tracing::error!(error = with_causes(error), "bootstrap failed");
    Problem::new(ProblemType::Internal, "the node failed; its log says why")
}

fn sha256(bytes: &[u8]) -> [u8; 32] {
    Sha256::digest(bytes).into()
}
