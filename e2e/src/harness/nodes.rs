//! A Confman cluster of plain processes on the loopback address, bootstrapped the way the operator does it.

mod foundation;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use confman_api::client::OperatorClient;
use confman_api::internal::{Identity, InitialiseRequest, MemberRole};

use self::foundation::SERVICE_ACCOUNTS;
pub(crate) use self::foundation::{Addresses, Foundation};
use crate::harness::http::Connection;
use crate::harness::processes::{Process, beside_this_program, free_ports};

/// How long a node may take to answer, and a cluster to find its leader.
const START_TIMEOUT: Duration = Duration::from_mins(1);
/// Longest wait for an answer to the courier.
const COURIER_TIMEOUT: Duration = Duration::from_secs(15);
/// Pause between two looks at a condition.
const LOOK_AGAIN: Duration = Duration::from_millis(50);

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
    pub fn new(folder: &Path, nodes: usize) -> anyhow::Result<Self> {
        Ok(Self {
            program: beside_this_program("confman-node")?,
            folder: folder.to_owned(),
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
    folder: PathBuf,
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
        let foundation = Foundation::lay(&options.folder)?;
        let ports = free_ports(options.nodes * 4)?;
        let addresses: Vec<_> = ports.chunks_exact(4).map(addresses_of).collect();
        let (mut nodes, mut commands) = (Vec::new(), Vec::new());
        for (ordinal, address) in addresses.iter().enumerate() {
            let name = name_of(ordinal);
            let folder = options.folder.join(&name);
            std::fs::create_dir_all(&folder).with_context(|| format!("create {}", folder.display()))?;
            let (data, tls) = (folder.join("data"), folder.join("tls"));
            let mut command = foundation.node_command(&options.program, (&data, &tls), (address, "127.0.0.1"))?;
            nodes.push(Process::start(&name, &mut command, &options.folder)?);
            commands.push(command);
        }
        let mut started = Self {
            nodes,
            commands,
            folder: options.folder.clone(),
            http: addresses.iter().map(|address| address.http.clone()).collect(),
            api_key: foundation.api_key.clone(),
            watch_keys: foundation.watch_keys.clone(),
        };
        let courier = foundation.courier(&addresses, COURIER_TIMEOUT)?;
        let initialise = foundation.initialise(&addresses, &options.identity)?;
        bootstrap(&courier, &initialise, || started.expect_running()).await?;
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
        let folder = self.folder.join(SERVICE_ACCOUNTS);
        std::fs::create_dir_all(&folder).context("make the folder of the issuer")?;
        std::fs::write(folder.join("issuer"), issuer).context("write the issuer")?;
        std::fs::write(folder.join("jwks"), jwks).context("write its keys")
    }

    /// Kills a node, takes everything away that it has, and starts it again.
    pub fn empty(&mut self, ordinal: usize) -> anyhow::Result<()> {
        let name = name_of(ordinal);
        let node = self.nodes.get_mut(ordinal).context("no such node")?;
        node.end();
        std::fs::remove_dir_all(self.folder.join(&name).join("data")).context("empty the volume")?;
        *node = Process::start(&name, &mut self.commands[ordinal], &self.folder)?;
        Ok(())
    }

    /// Kills a node and starts it again; how long it takes until it can answer as the whole cluster does.
    pub async fn restart(&mut self, ordinal: usize) -> anyhow::Result<Duration> {
        let node = self.nodes.get_mut(ordinal).context("no such node")?;
        node.end();
        let started = Instant::now();
        *node = Process::start(&name_of(ordinal), &mut self.commands[ordinal], &self.folder)?;
        while let Err(error) = is_ready(&self.http[ordinal]).await {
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

fn name_of(ordinal: usize) -> String {
    format!("node-{ordinal}")
}

/// Succeeds once the node with this public HTTP port can answer as the whole cluster does.
pub(crate) async fn is_ready(http: &str) -> anyhow::Result<()> {
    let ask = async {
        let mut connection = Connection::open(http).await?;
        let request = "GET /health/ready?level=linearizable HTTP/1.1\r\nhost: confman\r\nconnection: close\r\n\r\n";
        let (status, body) = connection.send(request.as_bytes()).await?;
        anyhow::ensure!(status == 200, "{status}: {}", String::from_utf8_lossy(body));
        Ok(())
    };
    let answer = tokio::time::timeout(Duration::from_secs(5), ask).await;
    answer.context("no answer within 5 s")?
}

/// Tells the nodes who they are, and waits until one of them leads; ends early where `expect_running` fails.
pub(crate) async fn bootstrap(
    courier: &OperatorClient,
    initialise: &InitialiseRequest,
    mut expect_running: impl FnMut() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let deadline = Instant::now() + START_TIMEOUT;
    loop {
        expect_running()?;
        match courier.initialise(initialise).await {
            Ok(_) => break,
            Err(error) if error.is_transient() && Instant::now() < deadline => tokio::time::sleep(LOOK_AGAIN).await,
            Err(error) => return Err(error).context("bootstrap the nodes"),
        }
    }
    loop {
        expect_running()?;
        let status = courier.status().await;
        if status.is_ok_and(|status| status.members.iter().any(|member| member.role == MemberRole::Leader)) {
            return Ok(());
        }
        anyhow::ensure!(
            Instant::now() < deadline,
            "no leader within {} s",
            START_TIMEOUT.as_secs()
        );
        tokio::time::sleep(LOOK_AGAIN).await;
    }
}

fn addresses_of(ports: &[u16]) -> Addresses {
    let at = |index: usize| format!("127.0.0.1:{}", ports.get(index).copied().unwrap_or_default());
    Addresses {
        http: at(0),
        internal: at(1),
        peer: at(2),
        metrics: at(3),
    }
}
