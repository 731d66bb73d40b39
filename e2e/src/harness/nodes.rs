//! A Confman cluster of plain processes on the loopback address, bootstrapped the way the operator does it.

mod fixture;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_api::client::OperatorClient;
use confman_api::internal::{Identity, InitialiseRequest, MemberRole};

use self::fixture::SERVICE_ACCOUNTS_DIR;
pub(crate) use self::fixture::{Addresses, ClusterFixture};
use crate::harness::http::Connection;
use crate::harness::processes::{Process, free_ports, workspace_binary};

/// How long a node may take to answer, and a cluster to find its leader.
const START_TIMEOUT: Duration = Duration::from_mins(1);
/// Longest wait for an answer to the courier.
const OPERATOR_CLIENT_TIMEOUT: Duration = Duration::from_secs(15);
/// Pause between two looks at a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// What to start.
#[derive(Clone, Debug)]
pub struct Options {
    /// The `confman-node` program.
    pub program: PathBuf,
    /// Where data, certificates and logs go; made when missing, never removed here.
    pub folder: PathBuf,
    /// How many nodes: 1 to 7.
    pub nodes: usize,
    /// Who can log in besides the API keys.
    pub identity: Identity,
}

impl Options {
    /// So many nodes of this build below `folder`, which know API keys only.
    pub fn new(dir: &Path, nodes: usize) -> anyhow::Result<Self> {
        Ok(Self {
            program: workspace_binary("confman-node")?,
            folder: dir.to_owned(),
            nodes,
            identity: Identity::default(),
        })
    }
}

/// Running nodes; dropping them ends the processes.
#[derive(Debug)]
pub struct LocalNodes {
    nodes: Vec<Process>,
    /// How each was started.
    commands: Vec<Command>,
    dir: PathBuf,
    /// `127.0.0.1:port` of each node's public HTTP port.
    pub http: Vec<String>,
    /// An API key that holds the admin role on `/`; direct writes are allowed there.
    pub api_key: String,
    /// More such keys, for those who watch.
    pub watch_keys: Vec<String>,
}

impl LocalNodes {
    /// Starts the nodes, bootstraps them and waits for a leader.
    pub async fn start(options: &Options) -> anyhow::Result<Self> {
        let fixture = ClusterFixture::create(&options.folder)?;
        let ports = free_ports(options.nodes * 4)?;
        let addresses: Vec<_> = ports.chunks_exact(4).map(addresses_from_ports).collect();
        let (mut nodes, mut commands) = (Vec::new(), Vec::new());
        for (ordinal, address) in addresses.iter().enumerate() {
            let name = node_name(ordinal);
            let dir = options.folder.join(&name);
            std::fs::create_dir_all(&dir).with_context(|| format!("create {}", dir.display()))?;
            let (data, tls) = (dir.join("data"), dir.join("tls"));
            let mut command = fixture.node_command(&options.program, (&data, &tls), (address, "127.0.0.1"))?;
            nodes.push(Process::start(&name, &mut command, &options.folder)?);
            commands.push(command);
        }
        let mut started = Self {
            nodes,
            commands,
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

    /// Fails when a node has ended, with the end of its log.
    pub fn expect_running(&mut self) -> anyhow::Result<()> {
        self.nodes.iter_mut().try_for_each(Process::expect_running)
    }

    /// The processes.
    pub fn processes(&self) -> &[Process] {
        &self.nodes
    }

    /// Ends the nodes as Kubernetes does: a program that counts what it does writes that only then.
    pub fn stop(mut self) -> anyhow::Result<()> {
        self.nodes.iter().try_for_each(|node| node.signal("TERM"))?;
        for node in &mut self.nodes {
            let status = node.wait()?;
            anyhow::ensure!(status.success(), "a node ended with {status}: {}", node.log().display());
        }
        Ok(())
    }

    /// Has the nodes trust the service accounts of a Kubernetes, as the operator does: by `ConfigMap` entries in a folder.
    pub fn trust_service_accounts(&self, issuer: &str, jwks: &str) -> anyhow::Result<()> {
        let dir = self.dir.join(SERVICE_ACCOUNTS_DIR);
        std::fs::create_dir_all(&dir).context("make the folder of the issuer")?;
        std::fs::write(dir.join("issuer"), issuer).context("write the issuer")?;
        std::fs::write(dir.join("jwks"), jwks).context("write its keys")
    }

    /// Kills a node, takes everything away that it has, and starts it again.
    pub fn wipe_and_restart(&mut self, ordinal: usize) -> anyhow::Result<()> {
        let name = node_name(ordinal);
        let node = self.nodes.get_mut(ordinal).context("no such node")?;
        node.kill();
        std::fs::remove_dir_all(self.dir.join(&name).join("data")).context("empty the volume")?;
        *node = Process::start(&name, &mut self.commands[ordinal], &self.dir)?;
        Ok(())
    }

    /// Kills a node and starts it again; how long it takes until it can answer as the whole cluster does.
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

/// Succeeds once the node with this public HTTP port can answer as the whole cluster does.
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

/// Tells the nodes who they are, and waits until one of them leads; ends early where `expect_running` fails.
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
        let status = client.status().await;
        if status.is_ok_and(|status| status.members.iter().any(|member| member.role == MemberRole::Leader)) {
            return Ok(());
        }
        anyhow::ensure!(
            Instant::now() < deadline,
            "no leader within {} s",
            START_TIMEOUT.as_secs()
        );
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn addresses_from_ports(ports: &[u16]) -> Addresses {
    let at = |index: usize| format!("127.0.0.1:{}", ports.get(index).copied().unwrap_or_default());
    Addresses {
        http: at(0),
        internal: at(1),
        peer: at(2),
        metrics: at(3),
    }
}
