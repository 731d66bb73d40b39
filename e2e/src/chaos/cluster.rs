//! The cluster under test: real node processes, each with its own network namespace and volume.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use confman_api::client::OperatorClient;
use confman_api::internal::{MemberRole, NodeStatus};
use confman_launcher::node::{Addresses, DEFAULT_PORTS};
use confman_launcher::wait::poll;

use super::network::{Network, node_ip};
use super::volume::Volume;
use crate::harness::nodes::{ClusterFixture, bootstrap, check_ready};
use crate::harness::people::TokenIssuer;
use confman_launcher::processes::{Process, workspace_binary};

/// Timeout for any expected condition; long enough for a slow, busy machine.
pub(crate) const WAIT_TIMEOUT: Duration = Duration::from_mins(1);
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
/// Frequent snapshots and a short retained log, so that nodes that were down must catch up from a snapshot.
const SNAPSHOT_ENV: [(&str, &str); 2] = [
    ("CONFMAN_SNAPSHOT_LOG_BYTES", "262144"),
    ("CONFMAN_KEEP_LOG_ENTRIES", "200"),
];

/// Fakes only the wall clock, as a clock correction would; the monotonic clock stays accurate.
const FAKETIME_ENV: [(&str, &str); 3] = [
    ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
    ("FAKETIME_CACHE_DURATION", "1"),
    ("NO_FAKE_STAT", "1"),
];

/// Per node, the number of starts plus stops; odd while the node is running.
pub(crate) type StartCounters = Arc<Vec<AtomicU32>>;

pub struct Cluster {
    fixture: ClusterFixture,
    token_issuer: TokenIssuer,
    pub network: Network,
    nodes: Vec<Node>,
    starts: StartCounters,
    /// Preloaded into each node to skew its clock.
    faketime_library: PathBuf,
    binary: PathBuf,
    logs: PathBuf,
    dir: PathBuf,
}

struct Node {
    addresses: Addresses,
    client: OperatorClient,
    // Declared before `volume`, so that the process is killed before the volume is unmounted.
    process: Option<Process>,
    volume: Volume,
}

impl Cluster {
    /// Starts `count` nodes with their files in `dir` and their logs in `logs`, and waits until all are ready.
    pub(crate) async fn launch(count: usize, dir: &Path, logs: &Path) -> anyhow::Result<Self> {
        let fixture = ClusterFixture::create(dir)?;
        let network = Network::create(count)?;
        let node_addresses = |node| Addresses::new(node_ip(node), DEFAULT_PORTS);
        let addresses: Vec<_> = (0..count).map(node_addresses).collect();
        let mut nodes = Vec::new();
        for (number, addresses) in addresses.iter().enumerate() {
            nodes.push(Node {
                addresses: addresses.clone(),
                client: fixture.operator_client(std::slice::from_ref(addresses), STATUS_TIMEOUT)?,
                process: None,
                volume: Volume::create(dir, &format!("node-{number}"))?,
            });
        }
        let mut cluster = Self {
            network,
            nodes,
            starts: Arc::new((0..count).map(|_| AtomicU32::new(0)).collect()),
            faketime_library: find_faketime_library()?,
            binary: workspace_binary("confman-node")?,
            token_issuer: TokenIssuer::new(),
            logs: logs.to_owned(),
            dir: dir.to_owned(),
            fixture,
        };
        for node in cluster.node_indices() {
            cluster.set_clock(node, 0)?;
            cluster.start_node(node)?;
        }
        let client = cluster.fixture.operator_client(&addresses, Duration::from_secs(15))?;
        let identity = cluster.token_issuer.identity()?;
        let initialise = cluster.fixture.bootstrap_request(&addresses, &identity)?;
        bootstrap(&client, &initialise, || cluster.expect_running()).await?;
        cluster.wait_ready().await?;
        Ok(cluster)
    }

    pub(crate) fn node_indices(&self) -> std::ops::Range<usize> {
        0..self.nodes.len()
    }

    /// An API key with full access.
    pub fn api_key(&self) -> &str {
        &self.fixture.api_key
    }

    pub(crate) fn token_issuer(&self) -> &TokenIssuer {
        &self.token_issuer
    }

    pub(crate) fn http_addresses(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.addresses.http.clone()).collect()
    }

    /// Distinguishes one incarnation of a node from the next.
    pub(crate) fn starts(&self) -> StartCounters {
        Arc::clone(&self.starts)
    }

    pub(crate) fn operator_clients(&self) -> Vec<OperatorClient> {
        self.nodes.iter().map(|node| node.client.clone()).collect()
    }

    pub(crate) fn logs(&self) -> &Path {
        &self.logs
    }

    pub(crate) fn volume(&self, node: usize) -> &Volume {
        &self.nodes[node].volume
    }

    pub fn process(&mut self, node: usize) -> anyhow::Result<&mut Process> {
        self.nodes[node].process.as_mut().context("the node does not run")
    }

    pub(crate) fn start_node(&mut self, node: usize) -> anyhow::Result<()> {
        let tls = self.dir.join(format!("tls-{node}"));
        let Node { addresses, volume, .. } = &self.nodes[node];
        let (data, ip) = (volume.data_dir(), node_ip(node));
        let command = self.fixture.node_command(&self.binary, data, tls, addresses, &ip)?;
        let incarnation = self.starts[node].fetch_add(1, Ordering::SeqCst);
        let mut command = Network::wrap_command(node, &command);
        command.envs(SNAPSHOT_ENV).envs(FAKETIME_ENV);
        command
            .env("LD_PRELOAD", &self.faketime_library)
            .env("FAKETIME_TIMESTAMP_FILE", self.clock_file(node));
        let name = format!("node-{node}.{}", incarnation / 2);
        self.nodes[node].process = Some(Process::start(&name, &mut command, &self.logs)?);
        Ok(())
    }

    /// Offsets the clock of `node` by `seconds`; takes effect within a second.
    pub(crate) fn set_clock(&self, node: usize, seconds: i64) -> anyhow::Result<()> {
        let (file, temp_file) = (self.clock_file(node), self.dir.join("clock"));
        std::fs::write(&temp_file, format!("{seconds:+}\n")).context("write how far a clock is off")?;
        std::fs::rename(temp_file, file).context("set a clock")
    }

    fn clock_file(&self, node: usize) -> PathBuf {
        self.dir.join(format!("clock-{node}"))
    }

    pub(crate) fn kill(&mut self, node: usize) {
        if let Some(process) = self.nodes[node].process.take() {
            drop(process);
            self.starts[node].fetch_add(1, Ordering::SeqCst);
        }
    }

    /// Stops all nodes with SIGTERM and waits for them to exit, so that they flush their in-memory state.
    pub(crate) fn stop(&mut self) -> anyhow::Result<()> {
        for node in self.node_indices() {
            self.process(node)?.signal("TERM")?;
        }
        for node in self.node_indices() {
            self.process(node)?.wait()?;
            self.kill(node);
        }
        Ok(())
    }

    pub fn expect_running(&mut self) -> anyhow::Result<()> {
        let mut processes = self.nodes.iter_mut().filter_map(|node| node.process.as_mut());
        processes.try_for_each(Process::expect_running)
    }

    pub async fn status(&self, node: usize) -> anyhow::Result<NodeStatus> {
        Ok(self.nodes[node].client.get_status().await?)
    }

    /// Waits for a leader, and returns the one with the highest term together with that term.
    pub(crate) async fn leader(&self) -> anyhow::Result<(usize, u64)> {
        eventually("a node leads", async || {
            let mut leaders = Vec::new();
            for node in self.node_indices().filter(|node| self.nodes[*node].process.is_some()) {
                if let Ok(status) = self.status(node).await
                    && status.role == MemberRole::Leader
                {
                    leaders.push((status.term, node));
                }
            }
            let (term, leader) = leaders.into_iter().max().context("nobody does")?;
            Ok((leader, term))
        })
        .await
    }

    pub(crate) async fn wait_ready(&mut self) -> anyhow::Result<()> {
        for node in self.node_indices() {
            let http = self.nodes[node].addresses.http.clone();
            let process = self.process(node)?;
            eventually(&format!("node {node} is ready"), async || {
                process.expect_running()?;
                check_ready(&http).await
            })
            .await?;
        }
        Ok(())
    }
}

/// libfaketime comes from the Debian package `faketime`.
fn find_faketime_library() -> anyhow::Result<PathBuf> {
    let entries = std::fs::read_dir("/usr/lib").context("list /usr/lib")?;
    let mut libraries = entries.filter_map(|entry| Some(entry.ok()?.path().join("faketime/libfaketimeMT.so.1")));
    let library = libraries.find(|library| library.exists());
    library.context("libfaketimeMT.so.1 is not below /usr/lib: install the Debian package libfaketime")
}

/// Polls `check` until it succeeds; after `WAIT_TIMEOUT`, fails with its last error.
pub async fn eventually<T>(what: &str, check: impl AsyncFnMut() -> anyhow::Result<T>) -> anyhow::Result<T> {
    let result = poll(WAIT_TIMEOUT, check).await;
    result.with_context(|| format!("{what}: not within {} s", WAIT_TIMEOUT.as_secs()))
}
