//! Compares Confman with etcd and a bare HTTP server: the same workload and client counts, in alternating rounds.

use std::fmt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context as _;
use clap::Args;

use super::clients::{assign_nodes, fill, open_clients, open_http2_clients, open_publishers};
use super::drive::{Client, Measurement, Plan, drive};
use super::etcd::{self, LocalEtcd};
use super::http::{ConfmanClient, Operation, RequestGenerator};
use super::namespaces::DIRECT_NAMESPACE;
use super::report::{self, Memory, Report, Row};
use super::{Workload, bare};
pub use crate::compat::load_compare::*;
use crate::harness::nodes::{self, LocalNodes};
use crate::harness::people::{AUTHOR, REVIEWER, TokenIssuer};
use crate::harness::processes::{MemoryUsage, Process};

const WARM_UP: Duration = Duration::from_secs(1);
const MAX_OPERATIONS: u64 = 5_000_000;
/// Number of clients that write every key once before the measurement.
pub(super) const FILL_CLIENTS: usize = 256;

/// The parameters of a benchmark run.
#[derive(Clone, Debug, Args)]
pub struct LoadOptions {
    /// Client counts to measure. Default: a list that depends on the operation.
    #[arg(long, value_delimiter = ',', value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub clients: Vec<u16>,
    /// Duration of each measurement, in seconds.
    #[arg(long, default_value_t = 8, value_parser = clap::value_parser!(u64).range(1..=120))]
    pub seconds: u64,
    /// Number of rounds; each round measures every system in turn.
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..=10))]
    pub rounds: u32,
    /// Size of a value, in bytes.
    #[arg(long, default_value_t = 256, value_parser = clap::value_parser!(u32).range(16..=1_048_576))]
    pub value_bytes: u32,
    /// Number of keys.
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    pub keys: u64,
    /// Number of nodes in each cluster.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=7))]
    pub nodes: u8,
    /// Operations to start per second, regardless of responses. Default: each client waits for its previous response.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub rate: Option<u32>,
    /// Path of the etcd binary.
    #[arg(long, default_value_os_t = etcd::default_binary())]
    pub etcd: PathBuf,
}

/// One benchmark, with its default client counts.
#[derive(Clone, Copy, Debug)]
pub enum Task {
    /// A single-key operation, its name in the report, and the client counts.
    Each(Operation, &'static str, &'static [u16]),
    /// Like `Each`, with clients that share HTTP/2 connections; Confman only.
    OverHttp2(Operation, &'static str, &'static [u16]),
    /// Publish requests that one user submits and another approves.
    Publish(&'static [u16]),
}

/// Direct writes.
pub const WRITES: Task = Task::Each(Operation::Put, "put", &[1, 64, 256, 1024]);
/// Stale reads, served from a node's local state.
pub const STALE_READS: Task = Task::Each(Operation::GetStale, "get stale", &[64, 256]);
/// All benchmarks of the comparison.
pub const TASKS: [Task; 7] = [
    WRITES,
    Task::OverHttp2(Operation::Put, "put", &[1, 64, 256, 1024]),
    STALE_READS,
    Task::OverHttp2(Operation::GetStale, "get stale", &[64, 256]),
    Task::Each(Operation::GetLinearizable, "get linearizable", &[64, 256]),
    Task::OverHttp2(Operation::GetLinearizable, "get linearizable", &[64, 256]),
    Task::Publish(&[256]),
];

impl fmt::Display for LoadOptions {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            seconds,
            rounds,
            value_bytes,
            keys,
            nodes,
            ..
        } = self;
        write!(
            formatter,
            "{nodes} nodes, {keys} keys, values of {value_bytes} bytes; {rounds} rounds of {seconds} s for each line."
        )
    }
}

impl LoadOptions {
    pub(super) fn work(&self, operation: Operation) -> Workload {
        Workload {
            operation,
            keys: self.keys,
            value_bytes: usize::try_from(self.value_bytes).unwrap_or(usize::MAX),
        }
    }

    fn plan(&self, clients: usize) -> Plan {
        Plan {
            clients,
            warm_up: WARM_UP,
            duration: Duration::from_secs(self.seconds),
            most_operations: MAX_OPERATIONS,
            rate: self.rate,
        }
    }

    fn client_counts(&self, default_clients: &'static [u16]) -> impl Iterator<Item = usize> {
        let chosen: &[u16] = if self.clients.is_empty() {
            default_clients
        } else {
            &self.clients
        };
        chosen.iter().copied().map(usize::from)
    }
}

/// The plan for filling a cluster with `writes` values.
pub(super) fn fill_plan(writes: u64) -> Plan {
    Plan::fixed_count(FILL_CLIENTS, writes, Duration::from_hours(2))
}

/// The running nodes to benchmark, and the credentials for them.
pub struct Target<'a> {
    /// `host:port` of each public HTTP port.
    pub http: &'a [String],
    /// An API key of an admin of `/`.
    pub api_key: &'a str,
    /// The issuer for the author's and reviewer's tokens; `None` if the nodes do not trust it.
    pub people: Option<&'a TokenIssuer>,
    /// The node processes, for memory figures; empty if the tool did not start them.
    pub processes: &'a [Process],
}

/// A system under test.
#[derive(Clone, Copy, Debug)]
pub enum System {
    /// A local Confman cluster.
    Confman,
    /// A local etcd cluster of the same size.
    Etcd,
    /// An HTTP server that returns a constant.
    Bare,
}

/// Runs the benchmarks and accumulates their results.
#[derive(Debug)]
pub struct Findings {
    report: Report,
    sequence: u64,
    progress: fn(&str),
}

impl Findings {
    /// Creates an empty set of results; `progress` prints progress lines.
    pub fn new(progress: fn(&str)) -> Self {
        Self {
            report: Report::default(),
            sequence: 0,
            progress,
        }
    }

    /// Runs `tasks` on each system in turn, for the rounds of `load`, with data under `dir`.
    pub async fn measure(
        &mut self,
        load: &LoadOptions,
        tasks: &[Task],
        systems: &[System],
        dir: &Path,
    ) -> anyhow::Result<()> {
        for round in 0..load.rounds {
            for system in systems {
                // Removed after each measurement, so that the next system does not get a full disk.
                let dir = tempfile::tempdir_in(dir).context("create a folder for a round")?;
                let measured = match system {
                    System::Confman => self.measure_local_confman(load, tasks, dir.path()).await,
                    System::Etcd => self.measure_etcd(load, tasks, dir.path()).await,
                    System::Bare => self.measure_bare(load, dir.path()).await,
                };
                measured.with_context(|| format!("round {}", round + 1))?;
            }
        }
        Ok(())
    }

    pub fn report(&self) -> &Report {
        &self.report
    }

    async fn measure_local_confman(&mut self, load: &LoadOptions, tasks: &[Task], dir: &Path) -> anyhow::Result<()> {
        let issuer = TokenIssuer::new();
        let options = nodes::Options {
            identity: issuer.identity()?,
            ..nodes::Options::new(dir, usize::from(load.nodes))?
        };
        let cluster = LocalNodes::start(&options).await?;
        let target = Target {
            http: &cluster.http,
            api_key: &cluster.api_key,
            people: Some(&issuer),
            processes: cluster.processes(),
        };
        self.measure_confman(load, tasks, &target).await?;
        cluster.stop()
    }

    /// Runs `tasks` against running nodes.
    pub async fn measure_confman(
        &mut self,
        load: &LoadOptions,
        tasks: &[Task],
        target: &Target<'_>,
    ) -> anyhow::Result<()> {
        let idle_kib = max_memory_kib(target.processes, |memory| memory.now_kib);
        fill(load, load.keys, target).await?;
        for task in tasks.iter().copied() {
            match task {
                Task::Each(operation, name, default_clients) => {
                    for clients in load.client_counts(default_clients) {
                        let opened = open_clients(target, clients, load.work(operation)).await?;
                        self.run(report::CONFMAN, name, load.plan(clients), opened).await?;
                    }
                }
                Task::OverHttp2(operation, name, default_clients) => {
                    for clients in load.client_counts(default_clients) {
                        let opened = open_http2_clients(target, clients, load.work(operation)).await?;
                        self.run(report::CONFMAN_HTTP2, name, load.plan(clients), opened)
                            .await?;
                    }
                }
                Task::Publish(default_clients) => {
                    let Some(issuer) = target.people else {
                        continue;
                    };
                    let tokens = [AUTHOR, REVIEWER].map(|name| issuer.token(name));
                    for clients in load.client_counts(default_clients) {
                        let opened = open_publishers(load, target, &tokens, clients).await?;
                        let name = "submit, approve, publish";
                        self.run(report::CONFMAN, name, load.plan(clients), opened).await?;
                    }
                }
            }
        }
        let peak_kib = max_memory_kib(target.processes, |memory| memory.peak_kib);
        self.report.record_memory(Memory {
            system: report::CONFMAN,
            idle_kib,
            loaded_kib: peak_kib,
        });
        Ok(())
    }

    async fn measure_etcd(&mut self, load: &LoadOptions, tasks: &[Task], dir: &Path) -> anyhow::Result<()> {
        let nodes = usize::from(load.nodes);
        let cluster = LocalEtcd::start(&load.etcd, dir, nodes).await?;
        let idle_kib = max_memory_kib(cluster.processes(), |memory| memory.now_kib);
        let open = |clients: usize, operation| -> Vec<Vec<_>> {
            let connect = |(client, client_nodes): (usize, Vec<usize>)| {
                // Connections are assigned to nodes round-robin; the clients of a node share its connections.
                let connection = |node| cluster.client(client / nodes * nodes + node, load.work(operation));
                client_nodes.into_iter().map(connection).collect()
            };
            assign_nodes(clients, nodes)
                .into_iter()
                .enumerate()
                .map(connect)
                .collect()
        };
        let fillers = open(FILL_CLIENTS, Operation::Put);
        drive(fill_plan(load.keys), fillers, 0).await.context("fill etcd")?;
        for task in tasks.iter().copied() {
            let Task::Each(operation, name, default_clients) = task else {
                continue;
            };
            for clients in load.client_counts(default_clients) {
                let opened = open(clients, operation);
                self.run(report::ETCD, name, load.plan(clients), opened).await?;
            }
        }
        let peak_kib = max_memory_kib(cluster.processes(), |memory| memory.peak_kib);
        self.report.record_memory(Memory {
            system: report::ETCD,
            idle_kib,
            loaded_kib: peak_kib,
        });
        Ok(())
    }

    async fn measure_bare(&mut self, load: &LoadOptions, dir: &Path) -> anyhow::Result<()> {
        let Task::Each(operation, _, default_clients) = STALE_READS else {
            return Ok(());
        };
        let (address, _server) = bare::start(load.work(operation).value_bytes, dir).await?;
        for clients in load.client_counts(default_clients) {
            let mut opened = Vec::new();
            for _ in 0..clients {
                let calls = RequestGenerator::new("", DIRECT_NAMESPACE, load.work(operation));
                opened.push(ConfmanClient::open(&address, calls).await?);
            }
            self.run(report::BARE, "get", load.plan(clients), opened).await?;
        }
        Ok(())
    }

    async fn run<C: Client>(
        &mut self,
        system: &'static str,
        operation: &'static str,
        plan: Plan,
        clients: Vec<C>,
    ) -> anyhow::Result<()> {
        self.sequence += MAX_OPERATIONS;
        let count = plan.clients;
        let measured: Measurement = drive(plan, clients, self.sequence)
            .await
            .with_context(|| format!("{system}: {operation} with {count} clients"))?;
        let speed = measured.per_second();
        (self.progress)(&format!("{system}: {operation} with {count} clients: {speed:.0}/s\n"));
        self.report.add(Row {
            system,
            operation,
            clients: count,
            measured,
        })
    }
}

/// The maximum of `kib` over the memory use of `processes`.
pub fn max_memory_kib(processes: &[Process], kib: impl Fn(MemoryUsage) -> u64) -> u64 {
    processes.iter().map(|process| kib(process.memory())).max().unwrap_or(0)
}
