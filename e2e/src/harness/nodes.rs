//! Runs a Confman cluster as local processes on the loopback address, bootstrapped as the operator would do it.

mod fixture;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_api::client::OperatorClient;
use confman_api::internal::{Identity, InitialiseRequest, MemberRole};
use confman_launcher::node::Addresses;
use confman_launcher::ports::ReservedPort;

pub(crate) use self::fixture::ClusterFixture;
use self::fixture::SERVICE_ACCOUNTS_DIR;
use crate::harness::http::Connection;
use confman_launcher::processes::{Process, workspace_binary};

/// How long a node may take to start, and a cluster to elect a leader.
const START_TIMEOUT: Duration = Duration::from_mins(1);
const OPERATOR_CLIENT_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Clone, Debug)]
pub struct Options {
    pub program: PathBuf,
    /// Directory for data, certificates and logs; created if missing, and never removed by the harness.
    pub folder: PathBuf,
    /// Number of nodes: 1 to 7.
    pub nodes: usize,
    /// Login methods in addition to API keys.
    pub identity: Identity,
}

impl Options {
    pub fn new(dir: &Path, nodes: usize) -> anyhow::Result<Self> {
        Ok(Self {
            program: workspace_binary("confman-node")?,
            folder: dir.to_owned(),
            nodes,
            identity: Identity::default(),
        })
    }
}

/// A running local cluster; dropping it kills the processes.
#[derive(Debug)]
pub struct LocalNodes {
    nodes: Vec<Process>,
    /// Kept for restarts.
    commands: Vec<Command>,
    _ports: Vec<ReservedPort>,
    dir: PathBuf,
    /// `127.0.0.1:port` of each node's public HTTP port.
    pub http: Vec<String>,
    /// An API key with the admin role on `/`, where direct writes are allowed.
    pub api_key: String,
    /// More admin keys, for watch clients.
    pub watch_keys: Vec<String>,
}

impl LocalNodes {
    pub async fn start(options: &Options) -> anyhow::Result<Self> {
        let fixture = ClusterFixture::create(&options.folder)?;
        let ports = ReservedPort::several(options.nodes * 4)?;
        let numbers: Vec<_> = ports.iter().map(ReservedPort::number).collect();
        let (numbers, _) = numbers.as_chunks();
        let addresses: Vec<_> = numbers
            .iter()
            .map(|ports| Addresses::new("127.0.0.1", *ports))
            .collect();
        let (mut nodes, mut commands) = (Vec::new(), Vec::new());
        for (ordinal, address) in addresses.iter().enumerate() {
            let name = node_name(ordinal);
            let dir = options.folder.join(&name);
            std::fs::create_dir_all(&dir).with_context(|| format!("create {}", dir.display()))?;
            let (data, tls) = (dir.join("data"), dir.join("tls"));
            let mut command = fixture.node_command(&options.program, data, tls, address, "127.0.0.1")?;
            nodes.push(Process::start(&name, &mut command, &options.folder)?);
            commands.push(command);
        }
        let mut started = Self {
            nodes,
            commands,
            _ports: ports,
            dir: options.folder.clone(),
            http: addresses.iter().map(|address| address.http.clone()).collect(),
            api_key: fixture.api_key.clone(),
            watch_keys: fixture.watch_keys.clone(),
        };
        let client = fixture.operator_client(&addresses, OPERATOR_CLIENT_TIMEOUT)?;
        let initialise = fixture.bootstrap_request(&addresses, &options.identity)?;
        bootstrap(&client, &initialise, || started.expect_running()).await?;
        Ok(started)
    }

    /// The error includes the tail of the exited node's log.
    pub fn expect_running(&mut self) -> anyhow::Result<()> {
        self.nodes.iter_mut().try_for_each(Process::expect_running)
    }

    pub fn processes(&self) -> &[Process] {
        &self.nodes
    }

    /// Stops the nodes with SIGTERM, like Kubernetes. An instrumented binary writes its profile only on a clean exit.
    pub(crate) fn stop(mut self) -> anyhow::Result<()> {
        self.nodes.iter().try_for_each(|node| node.signal("TERM"))?;
        for node in &mut self.nodes {
            let status = node.wait()?;
            anyhow::ensure!(status.success(), "a node ended with {status}: {}", node.log().display());
        }
        Ok(())
    }

    /// Makes the nodes trust a Kubernetes cluster's service account tokens, by writing the files that the operator
    /// would mount from a `ConfigMap`.
    pub fn trust_service_accounts(&self, issuer: &str, jwks: &str) -> anyhow::Result<()> {
        let dir = self.dir.join(SERVICE_ACCOUNTS_DIR);
        std::fs::create_dir_all(&dir).context("make the folder of the issuer")?;
        std::fs::write(dir.join("issuer"), issuer).context("write the issuer")?;
        std::fs::write(dir.join("jwks"), jwks).context("write its keys")
    }

    /// Kills a node, deletes its data, and starts it again.
    pub(crate) fn wipe_and_restart(&mut self, ordinal: usize) -> anyhow::Result<()> {
        let name = node_name(ordinal);
        let node = self.nodes.get_mut(ordinal).context("no such node")?;
        node.kill();
        std::fs::remove_dir_all(self.dir.join(&name).join("data")).context("empty the volume")?;
        *node = Process::start(&name, &mut self.commands[ordinal], &self.dir)?;
        Ok(())
    }

    /// Kills and restarts a node; returns the time until it can serve linearizable reads.
    pub async fn restart(&mut self, ordinal: usize) -> anyhow::Result<Duration> {
        let node = self.nodes.get_mut(ordinal).context("no such node")?;
        node.kill();
        let started = Instant::now();
        *node = Process::start(&node_name(ordinal), &mut self.commands[ordinal], &self.dir)?;
        while let Err(error) = check_ready(&self.http[ordinal]).await {
            node.expect_running()?;
            let waited = started.elapsed();
            anyhow::ensure!(
                waited < START_TIMEOUT,
                "the node is not ready after {waited:?}: {error:#}"
            );
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        Ok(started.elapsed())
    }
}

fn node_name(ordinal: usize) -> String {
    format!("node-{ordinal}")
}

/// Succeeds if the node at the public address `http` can serve linearizable reads.
pub(crate) async fn check_ready(http: &str) -> anyhow::Result<()> {
    let probe = async {
        let mut connection = Connection::open(http).await?;
        let request = "GET /health/ready?level=linearizable HTTP/1.1\r\nhost: confman\r\nconnection: close\r\n\r\n";
        let (status, body) = connection.send(request.as_bytes()).await?;
        anyhow::ensure!(status == 200, "{status}: {}", String::from_utf8_lossy(body));
        Ok(())
    };
    let response = tokio::time::timeout(Duration::from_secs(5), probe).await;
    response.context("no answer within 5 s")?
}

/// Initialises the cluster and waits for a leader; returns early if `expect_running` fails.
pub(crate) async fn bootstrap(
    client: &OperatorClient,
    initialise: &InitialiseRequest,
    mut expect_running: impl FnMut() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let deadline = Instant::now() + START_TIMEOUT;
    loop {
        expect_running()?;
        match client.initialise(initialise).await {
            Ok(_) => break,
            Err(error) if error.is_transient() && Instant::now() < deadline => tokio::time::sleep(POLL_INTERVAL).await,
            Err(error) => return Err(error).context("bootstrap the nodes"),
        }
    }
    loop {
        expect_running()?;
        let status = client.get_status().await;
        if status.is_ok_and(|status| status.members.iter().any(|member| member.role == MemberRole::Leader)) {
            return Ok(());
        }
        let seconds = START_TIMEOUT.as_secs();
        anyhow::ensure!(Instant::now() < deadline, "no leader within {seconds} s");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
