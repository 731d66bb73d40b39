//! Test harness that runs a cluster of `confman-node` processes. Each node has its own loopback addresses, so that
//! concurrent tests never compete for a port.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use confman_api::client::{ClientError, OperatorClient, OperatorClientOptions};
use confman_api::internal::{CommandResponse, InitialiseRequest, MemberRole, NodeStatus, StampKey};
use confman_core::access::Role;
use confman_core::delegation::Delegations;
use confman_core::identity::Identity;
use confman_core::ids::{ClusterId, Timestamp};
use confman_core::namespace::Workflow;
use confman_core::outcome::Outcome;
use confman_core::principal::Principal;
use confman_launcher::node::{Addresses, DEFAULT_PORTS, LoopbackNetwork, NodeConfig};
use confman_launcher::processes::Process;
use confman_launcher::wait::eventually;
use confman_node::auth::api_keys::{api_key_digest, generate};
use confman_node::net::tls::CertificateRole;
use reqwest::Method;
use tempfile::TempDir;

use crate::harness::certificates::TestCa;
use crate::harness::http::{ApiClient, HttpRequest, retry_transient};
use crate::harness::people::Stamper;

pub(crate) const BOOTSTRAP_TOKEN: &str = "one-use-token";
const ENCRYPTION_KEYS: &str = "first:c2l4dGVlbiBieXRlcyBhbmQgc2l4dGVlbiBtb3JlLi4=\n";
pub(crate) const INTERNAL_PORT: u16 = DEFAULT_PORTS[1];
pub(crate) const PEER_PORT: u16 = DEFAULT_PORTS[2];
pub(crate) const NODE_BINARY: &str = env!("CARGO_BIN_EXE_confman-node");

#[derive(Clone)]
pub(crate) struct Settings {
    pub(crate) nodes: u8,
    /// Number of extra nodes that are not initial members.
    pub(crate) spares: u8,
    pub(crate) workflow: Workflow,
    pub(crate) snapshot_log_bytes: u64,
    pub(crate) keep_log_entries: u64,
    pub(crate) login_failures: u32,
    /// Makes followers wait about ten seconds for a silent leader, so that a busy machine causes no election.
    pub(crate) stable_leader: bool,
    /// Extra environment variables for every node.
    pub(crate) environment: Vec<(&'static str, String)>,
    /// A wrapper command, such as `unshare`, to which the node's command line is appended.
    pub(crate) launcher: &'static [&'static str],
}

impl Settings {
    pub(crate) fn nodes(nodes: u8) -> Self {
        Self {
            nodes,
            spares: 0,
            workflow: Workflow::REVIEWED,
            snapshot_log_bytes: 64 << 20,
            keep_log_entries: 10_000,
            // Effectively unlimited, since tests make many failed logins from one address.
            login_failures: 100_000,
            stable_leader: nodes > 1,
            environment: Vec::new(),
            launcher: &[],
        }
    }

    pub(crate) fn with_spares(self, spares: u8) -> Self {
        Self { spares, ..self }
    }

    pub(crate) fn with_env(mut self, variable: &'static str, value: impl Into<String>) -> Self {
        self.environment.push((variable, value.into()));
        self
    }

    /// Uses the node's default election timeout, for tests that wait for an election.
    pub(crate) fn fast_elections(self) -> Self {
        Self {
            stable_leader: false,
            ..self
        }
    }

    /// Disables required approval, so that publishers can write directly in every namespace.
    pub(crate) fn direct_writes(self) -> Self {
        let workflow = Workflow {
            require_approval: false,
            ..Workflow::REVIEWED
        };
        Self { workflow, ..self }
    }

    /// Takes a snapshot every 64 KiB of log and keeps only five entries before it.
    pub(crate) fn early_snapshots(self) -> Self {
        Self {
            snapshot_log_bytes: 64 << 10,
            keep_log_entries: 5,
            ..self
        }
    }
}

pub(crate) struct Cluster {
    pub(crate) id: ClusterId,
    pub(crate) authority: TestCa,
    pub(crate) stamper: Stamper,
    /// API key of `key:reader`, to which tests grant roles. `stranger_key` usually has none.
    pub(crate) reader_key: String,
    pub(crate) stranger_key: String,
    settings: Settings,
    binary: PathBuf,
    processes: Vec<Option<Process>>,
    network: LoopbackNetwork,
    dir: TempDir,
}

impl Cluster {
    /// Starts the nodes without bootstrapping them.
    pub(crate) fn start(settings: Settings) -> Self {
        let mut cluster = Self::prepare(settings);
        for index in 0..cluster.settings.nodes {
            cluster.start_node(index);
        }
        cluster
    }

    /// Creates the cluster's CA, keys and files without starting any node.
    pub(crate) fn prepare(settings: Settings) -> Self {
        Self::prepare_with_id(settings, &uuid::Uuid::new_v4().to_string())
    }

    /// Like `prepare`, but with a fixed cluster ID, for reusing existing volumes.
    pub(crate) fn prepare_with_id(settings: Settings, id: &str) -> Self {
        let id = ClusterId::parse(id).expect("a UUID is an id");
        let key = || generate("test").expect("a random key");
        let cluster = Self {
            stamper: Stamper::new(&id),
            id,
            authority: TestCa::new(),
            reader_key: key(),
            stranger_key: key(),
            network: LoopbackNetwork::reserve(),
            processes: (0..settings.nodes + settings.spares).map(|_| None).collect(),
            settings,
            binary: NODE_BINARY.into(),
            dir: tempfile::tempdir().expect("a temporary folder"),
        };
        let keys = cluster.path("keys");
        std::fs::create_dir_all(&keys).expect("the folder can be made");
        for (name, text) in [("reader", &cluster.reader_key), ("stranger", &cluster.stranger_key)] {
            std::fs::write(keys.join(name), api_key_digest(text).to_string()).expect("the key can be written");
        }
        std::fs::write(cluster.path("token"), BOOTSTRAP_TOKEN).expect("the token can be written");
        std::fs::write(cluster.path("sealing-keys"), ENCRYPTION_KEYS).expect("the keys can be written");
        cluster
    }

    /// Starts and bootstraps a cluster, and waits until every node is ready.
    pub(crate) async fn running(settings: Settings) -> Self {
        Self::start(settings).ready(|_| {}).await
    }

    /// Bootstraps the running nodes and waits until each is ready. `customize` can edit the bootstrap request.
    pub(crate) async fn ready(self, customize: impl FnOnce(&mut InitialiseRequest)) -> Self {
        let mut body = self.bootstrap_request();
        customize(&mut body);
        self.bootstrap(&body).await;
        for index in self.running_nodes() {
            self.wait_ready(index).await;
        }
        self
    }

    /// Retries until it succeeds, as the operator does.
    pub(crate) async fn bootstrap(&self, body: &InitialiseRequest) -> CommandResponse<Outcome> {
        let node_client = self.operator_client(0);
        eventually("the cluster is bootstrapped", async || {
            node_client.initialise(body).await
        })
        .await
    }

    /// Declares namespace `path` as the user `root`, through the Kubernetes object `name`. Returns the log index.
    pub(crate) async fn declare(&self, name: &str, path: &str, roles: &[(Role, &str)]) -> u64 {
        let body = self.stamper.declare(name, path, roles, None);
        let node_client = self.operator_client_for_all();
        let declared = retry_transient(async || node_client.declare_namespace(&body).await).await;
        declared.expect("root may declare a namespace").position.index
    }

    /// Returns a client for node `index` that authenticates with the reader key.
    pub(crate) fn api(&self, index: u8) -> ApiClient {
        ApiClient::anonymous(self.http_address(index)).with_key(&self.reader_key)
    }

    /// Builds a request for `/health{rest}` on node `index`. Like a probe, it is not retried.
    pub(crate) fn health(&self, index: u8, rest: &str) -> HttpRequest {
        let url = format!("http://{}/health{rest}", self.http_address(index));
        HttpRequest::new(Method::GET, url, None).once()
    }

    pub(crate) fn bootstrap_request(&self) -> InitialiseRequest {
        InitialiseRequest {
            token: BOOTSTRAP_TOKEN.to_owned(),
            cluster_id: self.id.clone(),
            kubernetes_namespace: "confman".to_owned(),
            name: "main".to_owned(),
            members: (0..self.settings.nodes).map(|index| self.peer_address(index)).collect(),
            root_admins: vec![Principal::user("root")],
            workflow: self.settings.workflow,
            history_retention: None,
            stamp_key: self.stamp_key(),
            identity: Identity::default(),
            delegations: Delegations::default(),
        }
    }

    fn stamp_key(&self) -> StampKey {
        let in_a_month = confman_node::time::now().as_millis() + 30 * 24 * 3_600_000;
        self.stamper.key(Timestamp::from_millis(in_a_month))
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn log(&self, index: u8) -> String {
        std::fs::read_to_string(self.path(&format!("log-{index}"))).expect("the log can be read")
    }

    pub(crate) fn data_dir(&self, index: u8) -> PathBuf {
        self.path(&format!("data-{index}"))
    }

    pub(crate) fn ip(&self, index: u8) -> IpAddr {
        self.network.ip(index).into()
    }

    /// The address on which node `index` serves what a pod serves on `port`.
    pub(crate) fn address(&self, index: u8, port: u16) -> SocketAddr {
        self.network.address(index, port)
    }

    fn addresses(&self, index: u8) -> Addresses {
        self.network.node_addresses(index, DEFAULT_PORTS)
    }

    pub(crate) fn peer_address(&self, index: u8) -> String {
        self.addresses(index).peer
    }

    pub(crate) fn http_address(&self, index: u8) -> String {
        self.addresses(index).http
    }

    pub(crate) fn metrics_address(&self, index: u8) -> String {
        self.addresses(index).metrics
    }

    pub(crate) fn internal_url(&self, index: u8) -> String {
        self.addresses(index).internal_url()
    }

    /// Reuses the node's volume if it has one.
    pub(crate) fn start_node(&mut self, index: u8) {
        let tls = self.path(&format!("tls-{index}"));
        if !tls.exists() {
            let identity = self.authority.issue(CertificateRole::Node, &self.id, self.ip(index));
            self.authority.write(&identity, &tls);
        }
        let command = self.node_command(index, tls);
        let log = self.path(&format!("log-{index}"));
        self.processes[usize::from(index)] = Some(Process::spawn(command, &log));
    }

    pub(crate) async fn start_ready(&mut self, index: u8) {
        self.start_node(index);
        self.wait_ready(index).await;
    }

    /// Path of the encryption key file. Nodes use it only if it exists when they start.
    pub(crate) fn encryption_keys_path(&self) -> PathBuf {
        self.path("sealing-keys")
    }

    /// Gives node `index` a private copy of the API key directory and returns its path. Call before starting the node.
    pub(crate) fn private_api_keys_dir(&self, index: u8) -> PathBuf {
        let own = self.path(&format!("keys-{index}"));
        std::fs::create_dir_all(&own).expect("the folder can be made");
        for entry in std::fs::read_dir(self.path("keys")).expect("the folder is there") {
            let entry = entry.expect("an entry");
            std::fs::copy(entry.path(), own.join(entry.file_name())).expect("the key can be copied");
        }
        own
    }

    /// Sets the binary and one extra environment variable for nodes started from now on.
    pub(crate) fn set_binary_and_env(&mut self, binary: &Path, variable: &'static str, value: &str) {
        binary.clone_into(&mut self.binary);
        self.settings.environment.push((variable, value.to_owned()));
    }

    fn node_command(&self, index: u8, tls_dir: PathBuf) -> Command {
        let own_keys = self.path(&format!("keys-{index}"));
        let config = NodeConfig {
            cluster_id: self.id.as_str(),
            addresses: &self.addresses(index),
            data_dir: self.data_dir(index),
            tls_dir,
            api_keys_dir: if own_keys.exists() { own_keys } else { self.path("keys") },
            bootstrap_token_file: self.path("token"),
        };
        let settings = &self.settings;
        let launcher = settings.launcher.iter().map(Path::new);
        let words: Vec<_> = launcher.chain([self.binary.as_path()]).collect();
        let mut command = Command::new(words[0]);
        if settings.stable_leader {
            command.env("CONFMAN_ELECTION_TIMEOUT_MILLISECONDS", "3000");
        }
        command
            .args(&words[1..])
            .arg("run")
            .envs(config.into_env())
            .env("CONFMAN_SNAPSHOT_LOG_BYTES", settings.snapshot_log_bytes.to_string())
            .env("CONFMAN_LOGIN_FAILURES", settings.login_failures.to_string())
            .env("CONFMAN_KEEP_LOG_ENTRIES", settings.keep_log_entries.to_string())
            // A scheduled backup would refuse the one that a test asks for at the same moment.
            .env("CONFMAN_BACKUP_INTERVAL_SECONDS", "0")
            .envs(settings.environment.iter().cloned());
        if self.encryption_keys_path().exists() {
            command.env("CONFMAN_SEALING_KEYS", self.encryption_keys_path());
        }
        command
    }

    pub(crate) fn process(&mut self, index: u8) -> &mut Process {
        self.processes[usize::from(index)].as_mut().expect("the node runs")
    }

    pub(crate) fn kill(&mut self, index: u8) {
        self.process(index).kill();
        self.processes[usize::from(index)] = None;
    }

    /// Kills the node and deletes its volume.
    pub(crate) fn lose_volume(&mut self, index: u8) {
        self.kill(index);
        std::fs::remove_dir_all(self.data_dir(index)).expect("the folder was there");
    }

    /// Copies the volume of the stopped node `index` to the new directory `to`.
    pub(crate) fn copy_volume(&self, index: u8, to: &Path) {
        let mut command = Command::new("cp");
        command.arg("-a").arg(self.data_dir(index)).arg(to);
        assert!(command.status().expect("cp runs").success());
    }

    pub(crate) fn operator_client(&self, index: u8) -> OperatorClient {
        self.operator_client_for(vec![self.internal_url(index)])
    }

    /// Returns an operator client with all initial nodes as endpoints, like the real operator's.
    pub(crate) fn operator_client_for_all(&self) -> OperatorClient {
        let endpoints = (0..self.settings.nodes).map(|index| self.internal_url(index));
        self.operator_client_for(endpoints.collect())
    }

    fn operator_client_for(&self, endpoints: Vec<String>) -> OperatorClient {
        let identity = self
            .authority
            .issue(CertificateRole::Operator, &self.id, IpAddr::V4(Ipv4Addr::LOCALHOST));
        let options = OperatorClientOptions {
            endpoints,
            ca_pem: self.authority.certificate().into_bytes(),
            certificate_pem: identity.certificate.into_bytes(),
            key_pem: identity.key.into_bytes(),
            timeout: Duration::from_secs(40),
        };
        OperatorClient::new(&options).expect("the client can be built")
    }

    pub(crate) async fn status(&self, index: u8) -> Result<NodeStatus, ClientError> {
        self.operator_client(index).get_status().await
    }

    /// Waits for a leader and returns its index.
    pub(crate) async fn leader(&self) -> u8 {
        self.leader_and_term().await.0
    }

    pub(crate) async fn leader_and_term(&self) -> (u8, u64) {
        eventually("a node leads", async || {
            for index in self.running_nodes() {
                if let Ok(status) = self.status(index).await
                    && status.role == MemberRole::Leader
                {
                    return Ok((index, status.term));
                }
            }
            Err("no leader")
        })
        .await
    }

    pub(crate) async fn follower(&self) -> u8 {
        let leader = self.leader().await;
        let mut nodes = self.running_nodes();
        nodes.find(|index| *index != leader).expect("more than one node runs")
    }

    pub(crate) fn running_nodes(&self) -> impl Iterator<Item = u8> {
        let all = 0..self.settings.nodes + self.settings.spares;
        all.filter(|index| self.processes[usize::from(*index)].is_some())
    }

    pub(crate) async fn wait_ready(&self, index: u8) {
        eventually(&format!("node {index} is ready"), async || {
            let response = self.health(index, "/ready").send().await?;
            (response.status == 200).then_some(()).ok_or(response.text)
        })
        .await;
    }

    pub(crate) async fn wait_applied(&self, index: u8, log_index: u64) {
        eventually(&format!("node {index} has applied {log_index}"), async || {
            let status = self.status(index).await.map_err(|error| error.to_string())?;
            let applied = status.last_applied_index;
            (applied >= log_index).then_some(()).ok_or(format!("applied {applied}"))
        })
        .await;
    }

    pub(crate) async fn wait_all_applied(&self, log_index: u64) {
        for index in self.running_nodes() {
            self.wait_applied(index, log_index).await;
        }
    }

    pub(crate) async fn wait_logged(&self, index: u8, text: &str) {
        eventually(&format!("node {index} logs {text}"), async || {
            let log = self.log(index);
            log.contains(text).then_some(()).ok_or(log)
        })
        .await;
    }
}
